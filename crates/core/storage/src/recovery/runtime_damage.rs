//! Treats damage that is found in an open log like the damage that a start finds.

use std::io;
use std::path::{Path, PathBuf};

use config_types::log::LogConfig;
use deletion::{DirKind, Reason, delete_file};

use super::context::RecoveryContext;
use super::{quarantine, stored_damage};
use crate::files;
use crate::log_dir::LogDir;
use crate::segment::{Damage, Segment};

/// Copies the damaged bytes of a sealed segment to the directory `quarantine`, and stores their positions durably for
/// the next start.
pub(crate) fn store_damage(dir: &LogDir, config: &LogConfig, segment: &Segment, found: &[Damage]) -> io::Result<()> {
    stored_damage::store(RecoveryContext::new(dir, segment.files(), config), segment, found)
}

/// Returns a free path in the directory `quarantine` for the segment's file of batches. Creates that directory durably.
pub(crate) fn quarantine_path(dir: &LogDir, config: &LogConfig, segment: &Segment) -> io::Result<PathBuf> {
    let opened = RecoveryContext::new(dir, segment.files(), config);
    quarantine::free_name(opened, segment.base_offset)
}

/// Moves the segment's file of batches durably to `kept`, a path in the directory `quarantine`, and removes the list of
/// its damage. The next start must find another file of batches that takes its place.
pub(crate) fn set_aside(dir: &LogDir, segment: &Segment, kept: &Path) -> io::Result<()> {
    let (disk, path) = (dir.disk(), |extension| files::path(segment.files().dir(), segment.base_offset, extension));
    if disk.exists(&path(files::LOG))? {
        disk.rename(&path(files::LOG), kept)?;
    }
    // The new name is durable before the caller syncs the old directory, so the file always has a name.
    disk.sync_dir(kept.parent().expect("the path is one in a directory"))?;
    delete_file(disk, DirKind::Log, &path(files::DAMAGE), &Reason::Outdated)
}

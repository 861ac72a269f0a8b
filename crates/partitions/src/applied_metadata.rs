//! Notes in the log directories how much metadata the broker has applied, so that its next registration shows a
//! [rollback](metadata::rollback).

use std::io;

use metadata::rollback::AppliedPosition;
use metadata::{Image, LogEnd};
use record::Uuid;
use storage::LogDir;

use crate::log_dirs::LogDirs;

/// Returns the latest position in the metadata of `cluster` that one of `dirs` has noted.
pub fn read(dirs: &LogDirs, cluster: Uuid) -> Option<AppliedPosition> {
    let notes = dirs.working().filter_map(|(_, dir)| dir.applied_metadata());
    let positions = notes.filter_map(|note| AppliedPosition::parse(note.strip_prefix(&cluster.to_string())?));
    positions.max_by_key(|position| position.end.offset)
}

/// Notes `position` of the metadata of `cluster` in `dir`.
pub fn store(dir: &LogDir, cluster: Uuid, position: AppliedPosition) -> io::Result<()> {
    dir.store_applied_metadata(&format!("{cluster} {position}\n"))
}

/// The writer of the note in one log directory.
#[derive(Debug, Default)]
pub(crate) struct AppliedMetadataNote {
    stored: Option<LogEnd>,
}

impl AppliedMetadataNote {
    /// Notes `image` if it is new. It must have the registration of this process, which has used the former note.
    pub(crate) fn update(&mut self, dir: &LogDir, image: &Image) {
        if self.stored == Some(image.end()) || dir.failed() {
            return;
        }
        match store(dir, image.cluster_id(), AppliedPosition::of(image)) {
            Ok(()) => self.stored = Some(image.end()),
            Err(error) => {
                tracing::debug!(%error, "the position in the metadata was not stored; the broker tries again")
            }
        }
    }
}

//! The file `partition.moved`, which marks the log that counts if two log directories have one of the same name.
//!
//! A move writes it. So does opening a log while another log directory is missing, because that directory may have a
//! log of the same name.
//!
//! The log in the missing directory may be the newer one, with the mark of a move that a crash interrupted. Once
//! records are appended here, each of the two logs has records that the other lacks. Then both have the mark, and a
//! start refuses to choose between them.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use deletion::{DirKind, Reason, delete_file};
use host::{Disk, OpenMode};

use super::root::LogDirRoot;
use crate::files;

/// The name of the file that marks a log as the one that counts if another log directory has a log of the same name.
/// [`MoveMarkers::was_moved_here`] looks for it.
pub(crate) const MOVED: &str = "partition.moved";
/// The content of the file [`MOVED`] if a move wrote it: this log then has all records of the other one with its name.
/// An empty file has another cause: the log was opened while another log directory was missing, for example.
pub(crate) const COPIED: &[u8] = b"copied\n";

/// The files `partition.moved` of the logs in a log directory.
#[derive(Debug)]
pub struct MoveMarkers {
    root: Arc<LogDirRoot>,
    /// `true` if each log that is opened gets the marker.
    claims_logs: AtomicBool,
}

impl MoveMarkers {
    pub(super) fn new(root: Arc<LogDirRoot>) -> MoveMarkers {
        MoveMarkers { root, claims_logs: AtomicBool::new(false) }
    }

    /// Gives each log that is opened in this log directory from now on a durable mark: it counts even if another log
    /// directory has a log of the same name. Made for starts while another log directory is missing.
    /// [`MoveMarkers::was_moved_here`] reports the mark.
    pub fn claim_logs(&self) {
        self.claims_logs.store(true, Ordering::Release);
    }

    /// Returns whether each log that is opened in this log directory gets the mark that it counts even if another log
    /// directory has a log of the same name. See [`MoveMarkers::claim_logs`].
    pub fn claims_logs(&self) -> bool {
        self.claims_logs.load(Ordering::Acquire)
    }

    /// Returns whether the log `name` has the marker of a move, or of [`MoveMarkers::claim_logs`].
    /// A marked log wins over a log of the same name in another log directory.
    pub fn was_moved_here(&self, name: &str) -> io::Result<bool> {
        self.root.disk().exists(&self.root.path().join(name).join(MOVED))
    }

    /// Removes the mark that the log `name` in this log directory is the one that counts, durably, because no other log
    /// directory has a log of that name any more.
    pub fn forget_move(&self, name: &str) -> io::Result<()> {
        let path = self.root.path().join(name);
        if !self.was_moved_here(name)? {
            return Ok(());
        }
        self.root.watch(remove_and_sync(self.root.disk(), &path))
    }

    /// Returns whether a move has copied the log `name` to this log directory, so that the copy here has all records of
    /// the log that may still exist in the old directory.
    pub fn was_copied_here(&self, name: &str) -> io::Result<bool> {
        let mark = files::read_if_there(self.root.disk(), &self.root.path().join(name).join(MOVED))?;
        Ok(mark.is_some_and(|mark| mark == COPIED))
    }

    /// Marks the log `name` as the one that counts if another log directory has a log of the same name. Does nothing
    /// unless [`MoveMarkers::claim_logs`] was called, or if the log has the mark.
    pub(crate) fn claim_if_asked(&self, name: &str) -> io::Result<()> {
        if !self.claims_logs() || self.was_moved_here(name)? {
            return Ok(());
        }
        self.claim(name)
    }

    /// Marks the log `name`, durably, as the one that counts if another log directory has a log of the same name.
    pub(crate) fn claim(&self, name: &str) -> io::Result<()> {
        let log = self.root.path().join(name);
        // The mark is an empty file, so only its name needs a sync.
        self.root.watch(self.root.disk().open(&log.join(MOVED), OpenMode::Create))?;
        self.root.watch_sync(self.root.disk().sync_dir(&log))
    }
}

fn remove_and_sync(disk: &Disk, log: &Path) -> io::Result<()> {
    delete_file(disk, DirKind::Log, &log.join(MOVED), &Reason::Outdated)?;
    disk.sync_dir(log)
}

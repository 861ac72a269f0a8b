//! Notes in the log directories how much metadata the broker has applied, so that its next registration shows a
//! [rollback](metadata::rollback).

use std::io;
use std::time::Duration;

use metadata::rollback::AppliedPosition;
use metadata::{Image, LogEnd};
use record::Uuid;
use storage::LogDir;

use crate::log_dirs::LogDirs;

/// The time after which a broker beside others writes the same note again. A disk without busy logs would otherwise
/// hang unnoticed, and block the thread `hosting` when it gets a new one.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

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
    /// The time of the last write on the monotonic clock.
    stored_at: Duration,
}

impl AppliedMetadataNote {
    /// Notes `image` if it is new. It must have the registration of this process, which has used the former note.
    pub(crate) fn update(&mut self, dir: &LogDir, image: &Image, now: Duration) {
        let is_probe_due = image.brokers().nth(1).is_some() && now >= self.stored_at + PROBE_INTERVAL;
        if (self.stored == Some(image.end()) && !is_probe_due) || dir.failed() {
            return;
        }
        match store(dir, image.cluster_id(), AppliedPosition::of(image)) {
            Ok(()) => (self.stored, self.stored_at) = (Some(image.end()), now),
            Err(error) => {
                tracing::debug!(%error, "the position in the metadata was not stored; the broker tries again")
            }
        }
    }
}

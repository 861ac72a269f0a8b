//! Handles the kept logs of topics of which the metadata has lost both the creation and the deletion.
//!
//! Such a log is a stray that stays under its name, because later metadata may have its topic for an undelete.

use std::collections::HashSet;
use std::io;

use host::Clock;
use metadata::rollback;
use storage::{LeftoverPartitionDir, LogDir, LogDirContents};

use super::stray_logs::KnownTopics;
use crate::log_dirs::Stray;

/// The kept logs in one log directory whose topics the metadata doesn't know.
#[derive(Default)]
pub struct LostDeletions {
    pub strays: Vec<Stray>,
    /// The logs whose time is over, which the caller removes.
    pub expired: Vec<LeftoverPartitionDir>,
}

impl LostDeletions {
    /// Takes the logs out of the `contents` of `dir`, which has the index `at`. Only expired topics stay among the kept
    /// ones there, so that their files are removed like those of known topics.
    pub fn take(
        (at, dir): (usize, &LogDir),
        contents: &mut LogDirContents,
        known: &KnownTopics<'_>,
        clock: &Clock,
    ) -> io::Result<LostDeletions> {
        let mut lost = LostDeletions::default();
        for id in Vec::from_iter(contents.kept.extract_if(.., |id| !known.contains(*id))) {
            let Some(topic) = dir.kept_logs().stored_kept_topic(id)? else { continue };
            let names: HashSet<_> = topic.logs.iter().map(|log| &log.dir_name).collect();
            let logs = contents.leftovers.extract_if(.., |leftover| names.contains(&leftover.name));
            if topic.until.0 <= clock.expiry_ms() && !rollback::is_pending(known.image()) {
                lost.expired.extend(logs);
                contents.kept.push(id);
            } else {
                lost.strays.extend(logs.map(|log| Stray::read_kept((at, dir), &log, id)));
            }
        }
        if let logs @ 1.. = lost.strays.len() {
            tracing::warn!(logs, dir = %dir.path().display(),
                "keeping the logs of deleted topics that the cluster metadata lacks; see `ottla topic list --strays`");
        }
        Ok(lost)
    }
}

//! Sorts the entries of the log directories by the cluster metadata, before a start opens the first log.

use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use deletion::Reason;
use record::Uuid;
use storage::{LeftoverPartitionDir, LeftoverPartitionDirKind, LogDir, StagedLog};

use super::kept_topics::KeptTopics;
use super::lost_deletions::LostDeletions;
use super::stray_logs::{self, KnownTopics, LogMetadataMatch};
use super::unknown_entries::{is_unknown_leftover, is_unknown_log};
use super::{HostedLogs, erased_topics};
use crate::log_dirs::{DuplicateLogError, LogsFoundAtStartup, Stray, store_clock_note};

impl HostedLogs {
    /// Compares the logs on disk with the metadata: removes logs of deleted topics and of partitions that have moved to
    /// other brokers, renames logs that belong to no partition, and restores logs that an earlier start renamed and
    /// whose topic exists again. Must run before the first [`HostedLogs::open`], which then need not list the
    /// directories again. Before this, a start has changed nothing in the log directories, so that it can be given up
    /// without any trace.
    ///
    /// # Errors
    /// A log lies in two directories, and neither is known to be the older one.
    pub fn compare_with_metadata(&mut self, known: &KnownTopics<'_>, now: Duration) -> Result<(), DuplicateLogError> {
        let dirs = Arc::clone(&self.opener.dirs);
        for (_, dir) in dirs.working() {
            // An error fails the directory, whose partitions are offline then.
            let _ = dir.begin_session();
            store_clock_note(dir, &self.opener.clock);
            if let Err(error) = dir.losses().read_loss_notes() {
                tracing::error!(dir = %dir.path().display(), %error, "cannot read the notes about lost records");
            }
        }
        if known.image().broker(self.broker).is_some_and(|own| own.is_rolled_back) {
            dirs.lost.set_rolled_back(true);
        }
        let mut listed = LogsFoundAtStartup(dirs.all().iter().map(|_| Vec::new()).collect());
        let (mut leftovers, mut kept) = (Vec::new(), HashSet::new());
        for (index, dir) in dirs.working() {
            let mut beside_logs = Vec::new();
            match self.sort_logs(index, known, &mut beside_logs, &mut kept) {
                Ok(logs) => listed.0[index] = logs,
                Err(error) => {
                    let dir = dir.path().display();
                    tracing::error!(
                        %dir,
                        %error,
                        "cannot read the log directory to compare its logs with the cluster metadata; the next start \
                         tries again"
                    );
                }
            }
            leftovers.extend(beside_logs.into_iter().map(|leftover| (index, leftover)));
        }
        // Before the leftovers are handled, because the older one of two logs becomes a leftover.
        let older = dirs.resolve_duplicates()?;
        dirs.adopt_moved(&listed, &self.opener.stops);
        // Renaming the older logs has made the list outdated.
        self.listed = if older.is_empty() { listed } else { LogsFoundAtStartup::default() };
        leftovers.extend(older);
        erased_topics::at_start(&dirs, known, &leftovers);
        let (removed, strays) = stray_logs::handle_leftovers(&dirs, known, &kept, leftovers);
        self.strays.extend(strays);
        self.strays.iter_mut().for_each(|stray| stray.is_deleted |= known.is_deleted(stray.topic_id));
        removed.into_iter().for_each(|(path, reason)| self.trash.add_log(path, reason, now));
        self.place_staged(known.image());
        // The controller refuses a copy with the logs that an earlier process has staged.
        let is_unused = |log: &StagedLog| known.image().topic_by_id(log.topic_id).is_none();
        let unused = dirs.all().iter().flat_map(|dir| dir.staged_logs().take_staged(is_unused));
        unused.for_each(|log| self.trash.add_log(log.holder, Reason::StagedLogUnused, now));
        self.is_compared = true;
        Ok(())
    }

    /// Returns the names of the logs in the log directory `index` that belong to partitions, with their topic ids.
    /// Renames this cluster's other logs, and adds them to `leftovers`, together with the deleted logs, unfinished
    /// copies and strays that the directory had before. Kept and staged logs are no leftovers. Names all other entries.
    /// Adds the topics with logs that were kept for an undelete to `kept_topics`.
    fn sort_logs(
        &mut self,
        index: usize,
        known: &KnownTopics<'_>,
        leftovers: &mut Vec<LeftoverPartitionDir>,
        kept_topics: &mut HashSet<Uuid>,
    ) -> io::Result<Vec<(String, Uuid)>> {
        let (dir, stop) = (&*self.opener.dirs.all()[index], self.opener.stops[index]);
        let mut contents = dir.root().contents()?;
        let lost = LostDeletions::take((index, dir), &mut contents, known, &self.opener.clock)?;
        self.strays.extend(lost.strays);
        kept_topics.extend(&contents.kept);
        // A link with the name of a partition is its log.
        let mut unknown: Vec<String> = contents.unknown.iter().filter(|name| !known.hosts(name)).cloned().collect();
        let (logs, mut deleted) = (&contents.logs, Vec::new());
        let ids = dir.settled_topic_ids(logs, |id| known.contains(id), self.opener.threads);
        let (mut served, mut gone, mut strays) = (Vec::with_capacity(logs.len()), Vec::new(), Vec::new());
        for (name, id) in logs.iter().zip(ids) {
            // Another program's directory may be closed to this user.
            let is_closed = id.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied);
            if is_closed && !known.hosts(name) {
                unknown.push(name.clone());
                continue;
            }
            let Some(id) = id? else {
                // The log belongs to the partition of its name. If that is gone, a crash has interrupted the creation
                // of the log.
                match known.hosts(name) {
                    true => {}
                    false if dir.root().is_unfinished_log(name, known.topic_of(name).is_some())? => {
                        gone.push(name.as_str())
                    }
                    false => unknown.push(name.clone()),
                }
                continue;
            };
            match known.owner(name, id) {
                LogMetadataMatch::Partition => served.push((name.clone(), id)),
                owner if is_unknown_log(dir, known, name, id)? => {
                    // A crash may have come before the first checkpoint of a log whose topic the metadata has lost.
                    let is_stray = owner != LogMetadataMatch::DeletedTopic;
                    self.strays.extend(is_stray.then(|| Stray::read((index, dir), name, name, id)));
                    unknown.push(name.clone());
                }
                LogMetadataMatch::DeletedTopic => deleted.push((name.as_str(), id)),
                LogMetadataMatch::OtherBrokers if known.is_as_new_as(name, dir.root().stored_epoch(name)?) => {
                    gone.push(name.as_str())
                }
                // Never deleted: the metadata may be older than the log, for example after a restore from a backup.
                LogMetadataMatch::OtherBrokers | LogMetadataMatch::Unknown => {
                    stray_logs::keep_start(dir, known, name, id);
                    strays.push(name.as_str());
                }
            }
        }
        report_removal(dir, gone.len() + deleted.len());
        let kept = KeptTopics::new(known.image(), &self.opener.clock);
        for leftover in kept.resume((dir, stop), &contents, &deleted)? {
            match is_unknown_leftover(dir, known, &leftover)? {
                true => unknown.push(leftover.name),
                false => leftovers.push(leftover),
            }
        }
        deletion::report_unknown(dir.path(), &unknown);
        leftovers.extend(lost.expired);
        leftovers.extend(dir.set_all_aside(&gone, LeftoverPartitionDirKind::Deleted)?);
        leftovers.extend(dir.set_all_aside(&strays, LeftoverPartitionDirKind::Stray)?);
        Ok(served)
    }
}

fn report_removal(dir: &LogDir, logs: usize) {
    if logs > 0 {
        tracing::info!(logs, dir = %dir.path().display(),
            "removing the logs of deleted topics and of partitions that have moved to other brokers");
    }
}

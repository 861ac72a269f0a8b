//! Tells whether the replicas of this broker still have the records that they had when they were in sync.
//!
//! A partition without a replica in sync relies on those that were in sync last. Such a replica is *doubtful* if the
//! last stop can have lost records of it, or if its log is shorter than before. A killed process on a machine that kept
//! running has lost none, and a power failure takes none from a topic with `flush.messages=1`.
//!
//! The next process must not vouch for a doubtful replica either, so each log directory has a note with the doubts. The
//! note also has the broker's epoch: the controllers rely on a crashed broker only if it names the epoch of its last
//! registration.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use metadata::Image;
use metadata::decide::{RefutedElection, ReplicaLogs, may_have_moved};
use parking_lot::{Mutex, MutexGuard};
use record::{BrokerId, Offset, PartitionIndex, TopicId};
use replica::Assignment;
use storage::{FlushEveryMessageTopics, LastShutdown, LogDir, ReplicaDurabilityMarker};

use crate::view::{View, ViewMark};

type PartitionKey = (TopicId, PartitionIndex);

/// The doubtful replicas of this broker. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct PossiblyIncompleteReplicas(Arc<Mutex<BTreeSet<PartitionKey>>>);

impl PossiblyIncompleteReplicas {
    /// Describes the logs of `broker` in `view` that the controller needs: those of partitions without a leader, and
    /// those that are newer than the metadata. Looks only at the topics that have changed `since`. Returns none while
    /// the broker is fenced.
    pub fn logs_to_report(&self, view: &View, since: &ViewMark, broker: BrokerId) -> ReplicaLogs {
        let mut logs = ReplicaLogs::new();
        let Some(registered) = view.image().broker(broker).filter(|registered| !registered.fenced) else { return logs };
        for hosted in view.topics_since(since) {
            let Some(topic) = view.image().topic_by_id(hosted.id) else { continue };
            for (index, partition) in topic.partitions() {
                let Some(open) = hosted.open_partition(index) else { continue };
                let is_compared = partition.leader.is_none() && partition.replicas.len() > 1;
                if !is_compared && !open.leads_in_outdated_epoch() {
                    continue;
                }
                let is_intact = !self.lock().contains(&(topic.id, index));
                let log = open.describe_log(registered, is_intact);
                // The view is published before its partitions stop following the former leader.
                let log = log.filter(|log| log.leader_epoch == partition.leader_epoch);
                tracing::debug!(topic = &*topic.name, partition = index.0, ?log, "a log is described for an election");
                logs.extend(log.map(|log| ((topic.id, index), vec![log])));
            }
        }
        logs
    }

    fn lock(&self) -> MutexGuard<'_, BTreeSet<PartitionKey>> {
        self.0.lock()
    }
}

/// Returns the elections that count as clean in `view`, although their leaders lack records of this broker. Looks
/// only at the topics that have changed `since`.
pub fn refuted_elections(view: &View, since: &ViewMark) -> Vec<RefutedElection> {
    let partitions = view.topics_since(since).into_iter().flat_map(|topic| topic.open_partitions());
    partitions.filter_map(|open| open.refuted_election()).filter(|election| election.is_update(view.image())).collect()
}

/// The keeper of a broker's doubtful replicas, and of the notes about them in its log directories.
pub struct ReplicaDataLossTracker {
    broker: BrokerId,
    dirs: Vec<PreviousLogDirState>,
    doubts: PossiblyIncompleteReplicas,
    /// The note that all directories have; `None` while they have none, or different ones.
    noted: Option<ReplicaDurabilityMarker>,
    /// The offset up to which each log must reach when it is opened, for the replicas that partitions rely on.
    expected: HashMap<PartitionKey, (String, Offset)>,
}

/// A log directory as the last process left it.
struct PreviousLogDirState {
    dir: Arc<LogDir>,
    stop: LastShutdown,
    note: Option<ReplicaDurabilityMarker>,
}

impl ReplicaDataLossTracker {
    /// Reads the notes in the log directories of `broker`, each of which comes with the way in which the last process
    /// stopped.
    pub fn read(
        broker: BrokerId,
        dirs: impl IntoIterator<Item = (Arc<LogDir>, LastShutdown)>,
    ) -> ReplicaDataLossTracker {
        let read = |(dir, stop): (Arc<LogDir>, LastShutdown)| PreviousLogDirState {
            note: dir.session().replicas_note(),
            dir,
            stop,
        };
        let dirs: Vec<PreviousLogDirState> = dirs.into_iter().map(read).collect();
        let noted = dirs.first().and_then(|first| first.note.clone());
        // Notes that differ, after a crash between two of them or with a new directory, prove no epoch.
        let noted = noted.filter(|note| dirs.iter().all(|other| other.note.as_ref() == Some(note)));
        ReplicaDataLossTracker {
            broker,
            dirs,
            doubts: PossiblyIncompleteReplicas::default(),
            noted,
            expected: HashMap::new(),
        }
    }

    /// Returns the epoch that all log directories have noted, for the broker's registration; -1 if there is none.
    pub fn continued_epoch(&self) -> i64 {
        self.noted.as_ref().map_or(-1, |note| note.broker_epoch)
    }

    /// Returns a handle to the doubtful replicas.
    pub fn doubts(&self) -> PossiblyIncompleteReplicas {
        self.doubts.clone()
    }

    /// Finds the replicas of which the last stop can have lost records. Must be called before the logs are opened, with
    /// metadata that have the registration of this process: once the logs are verified, a crash looks like one that
    /// lost nothing.
    pub fn before_opening(&mut self, image: &Image) {
        for topic in image.topics().iter() {
            for (index, partition) in topic.partitions() {
                if self.may_have_left(image, partition) {
                    let (name, key) = (format!("{}-{index}", topic.name), (topic.id, index));
                    if !self.dirs.iter().any(|last| last.has_undoubted(&name, key)) {
                        self.doubts.lock().insert(key);
                    }
                }
                if !self.is_relied_on(partition) {
                    continue;
                }
                let name = format!("{}-{index}", topic.name);
                let place = self.dirs.iter().find(|last| !last.dir.failed() && last.dir.has(&name).unwrap_or(false));
                match place.filter(|last| last.has_kept((topic.id, index))) {
                    Some(last) => {
                        let committed = last.dir.checkpoints().high_watermark(&name).ok().flatten().unwrap_or_default();
                        self.expected.insert((topic.id, index), (name, committed));
                    }
                    None if place.is_none() && self.never_had(&name, (topic.id, index)) => {
                        self.expected.insert((topic.id, index), (name, Offset(0)));
                    }
                    None => drop(self.doubts.lock().insert((topic.id, index))),
                }
            }
        }
        // Stored before recovery changes the logs, so that another crash doesn't erase the doubts.
        self.note(image, self.noted_synced());
    }

    /// Returns whether the last process ended before it created the missing log `name`. Such a replica has lost
    /// nothing: no record could be committed without it.
    fn never_had(&self, name: &str, key: PartitionKey) -> bool {
        self.dirs.iter().all(|last| {
            let has_no_trace = || {
                matches!(last.dir.checkpoints().checkpointed_end(name), Ok(None))
                    && matches!(last.dir.checkpoints().new_logs().was_just_created(name, key.0), Ok(false))
            };
            !last.dir.failed() && last.has_kept(key) && has_no_trace()
        })
    }

    /// Finds the replicas whose logs were opened shorter than they were, or not at all. `view` is the first one with
    /// the logs.
    pub fn after_opening(&mut self, view: &View) {
        if self.expected.is_empty() {
            return;
        }
        for (key @ (topic, index), (name, committed)) in std::mem::take(&mut self.expected) {
            let open = view.topic_by_id(topic).and_then(|hosted| hosted.open_partition(index));
            let is_shorter = |dir: &LogDir| dir.session().has_cut(&name) || dir.losses().has_lost_end(&name);
            if open.is_none_or(|open| is_shorter(open.dir()) || open.reader().end().offset < committed) {
                self.doubts.lock().insert(key);
            }
        }
        self.note(view.image(), self.noted_synced());
    }

    /// Notes that topics outside of `synced` may get records that are not on disk. Must be called before their settings
    /// change.
    pub fn before_settings(&mut self, synced: &FlushEveryMessageTopics) {
        if let Some(noted) = &self.noted {
            // The intersection: a topic that becomes synced counts only once its log has been flushed.
            self.store(ReplicaDurabilityMarker { synced: noted.synced.intersection(synced), ..noted.clone() });
        }
    }

    /// Forgets the doubts that no partition of `image` depends on any more, and renews the notes. `synced` are the
    /// topics whose logs are on disk up to their high watermarks.
    pub fn update(&mut self, image: &Image, synced: FlushEveryMessageTopics) {
        let is_relied_on = |(topic, index): &PartitionKey| {
            let partition = image.topic_by_id(*topic).and_then(|topic| topic.partition(*index));
            partition.is_some_and(|partition| self.is_relied_on(partition) || self.may_have_left(image, partition))
        };
        self.doubts.lock().retain(is_relied_on);
        self.note(image, synced);
    }

    fn is_relied_on(&self, partition: &metadata::Partition) -> bool {
        Assignment { own: self.broker, partition }.is_relied_on()
    }

    /// Returns whether `partition` waits for the log of this broker, which a lost decision may have moved away.
    fn may_have_left(&self, image: &Image, partition: &metadata::Partition) -> bool {
        let is_compared = partition.leader.is_none() && partition.replicas.len() > 1;
        is_compared && partition.replicas.contains(&self.broker) && may_have_moved(image, partition)
    }

    fn noted_synced(&self) -> FlushEveryMessageTopics {
        self.noted.as_ref().map(|note| note.synced.clone()).unwrap_or_default()
    }

    fn note(&mut self, image: &Image, synced: FlushEveryMessageTopics) {
        // A single broker has nobody to compare its logs with, and saves the syncs.
        let has_others = image.brokers().nth(1).is_some();
        if let Some(own) = image.broker(self.broker).filter(|_| has_others) {
            let doubtful = self.doubts.lock().clone();
            self.store(ReplicaDurabilityMarker { broker_epoch: own.epoch, synced, doubtful });
        }
    }

    fn store(&mut self, note: ReplicaDurabilityMarker) {
        if self.noted.as_ref() != Some(&note) {
            self.dirs.iter().for_each(|last| last.dir.session().store_replicas_note(&note));
            self.noted = Some(note);
        }
    }
}

impl PreviousLogDirState {
    /// Returns whether the directory has the log `name`, and the last process had no doubt about that log.
    fn has_undoubted(&self, name: &str, key: PartitionKey) -> bool {
        self.dir.has(name).unwrap_or(false) && self.note.as_ref().is_none_or(|note| !note.doubtful.contains(&key))
    }

    /// Returns whether the directory has all records of a partition that it had when the replica was in sync.
    fn has_kept(&self, key @ (topic, _): PartitionKey) -> bool {
        match (self.stop, &self.note) {
            // A doubt of an earlier process stays, however cleanly the last one stopped.
            (_, Some(note)) if note.broker_epoch < 0 || note.doubtful.contains(&key) => false,
            // The page cache outlives a killed process.
            (LastShutdown::Clean, _) | (LastShutdown::ProcessCrash, Some(_)) => true,
            // Only these topics had all acknowledged records on disk.
            (LastShutdown::PowerFailure, Some(note)) => note.synced.contains(topic),
            (LastShutdown::Unknown, _) | (_, None) => false,
        }
    }
}

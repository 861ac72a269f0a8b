//! Opens a log for each partition of which the cluster metadata assigns a replica to this node, applies changes of
//! leaders, and takes the logs of deleted topics and of replicas that have moved to other brokers out of service.
//!
//! Crate `replica` decides on each of these steps, and [`LocalReplicas`] has their order.

mod erased_topics;
mod kept_topics;
mod local_replicas;
mod log_dir_move;
mod log_dir_shutdown;
mod log_opener;
mod logs_open_flag;
mod lost_deletions;
mod only_replicas;
mod replica_integrity;
mod retirement;
mod roles;
mod settings;
mod staged_logs;
mod startup_comparison;
mod stray_logs;
mod unknown_entries;

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use config::{ThrottledRates, TopicConfig};
use deletion::Reason;
use host::Pool;
use metadata::decide::may_have_moved;
use metadata::{Image, Topic};
use record::planted::{self, Bug};
use record::{BrokerId, PartitionIndex, TopicId};
use replica::{Assignment, Placement};
use storage::{Log, LogDirMoveResult};

use crate::log_dirs::{LogDirs, LogsFoundAtStartup, Stray, Trash, in_parallel, log_name};
use crate::partition::{FlushQueue, IsrChangeQueue, OutOfServiceLog, Partition, TopicSettings};
use crate::remote_store::RemoteStore;
use crate::replica_fetcher::ReplicaFetchers;
use crate::replication_throttle::ReplicationThrottles;
use crate::view::{HostedPartition, HostedTopic, View};
use crate::wake_signal::WakeSignal;
use kept_topics::KeptTopics;
pub use local_replicas::{LocalReplicas, ViewChange};
pub use log_dir_move::{FinishedFutureLog, LogDirMove};
use log_dir_shutdown::LogDirShutdown;
pub use log_opener::LogOpener;
use log_opener::{LogToOpen, LogUnavailableError};
pub use logs_open_flag::LogsLoadedFlag;
use only_replicas::OnlyReplica;
pub use replica_integrity::{PossiblyIncompleteReplicas, ReplicaDataLossTracker, refuted_elections};
use staged_logs::{inherited_end, place_staged_logs};
pub use stray_logs::KnownTopics;

/// The parts of a node that replicate its partitions.
pub struct ReplicationContext {
    /// The threads that copy partitions from other brokers.
    pub followers: ReplicaFetchers,
    /// The queue of partitions whose ISR should change.
    pub alterations: IsrChangeQueue<Partition>,
    /// The limits on the copying of throttled replicas.
    pub throttles: Arc<ReplicationThrottles>,
    /// The limits from the configuration file, which stored configs override.
    pub rates: ThrottledRates,
    pub remote_store: Arc<RemoteStore>,
    /// The signal with which partitions wake the scrubber for a check or a repair.
    pub scrubber: Arc<WakeSignal>,
}

/// The part of the thread `hosting` that opens the logs of this node's partitions, and takes them out of service.
pub struct HostedLogs {
    opener: LogOpener,
    broker: BrokerId,
    /// The topic settings from the configuration file. They apply to topics that do not set a key themselves.
    static_defaults: TopicConfig,
    /// The topic settings that apply to topics without own values: the configuration file, overridden by changes at run
    /// time.
    defaults: TopicConfig,
    /// The topics that set `flush.messages` themselves; `true` for those that set it to 1.
    syncs_by_own_config: HashMap<TopicId, bool>,
    /// The value of `cordoned.log.dirs` from the configuration file: the log directories that take no new partitions.
    static_cordoned: Vec<String>,
    /// The threads that flush logs: a pool for each log directory, so that a slow disk delays only its own logs. They
    /// end when all logs are closed and this value is dropped.
    flush_pools: Vec<Arc<Pool>>,
    /// One queue for each log directory.
    flush_queues: Vec<FlushQueue<Partition>>,
    replication: ReplicationContext,
    trash: Trash,
    /// `true` once [`HostedLogs::compare_with_metadata`] has sorted the logs on disk. No log may be opened before.
    is_compared: bool,
    /// The strays that the start has found, and that nobody has adopted since.
    pub strays: Vec<Stray>,
    /// `true` once the partitions that existed at the start are open. Partitions that come later are new and have no
    /// log yet.
    is_started: bool,
    /// The logs on disk that [`HostedLogs::compare_with_metadata`] has found, for the first [`HostedLogs::open`], which
    /// then need not search for them.
    listed: LogsFoundAtStartup,
}

impl HostedLogs {
    /// Creates the part of the thread `hosting` that opens the logs of `broker`; no log is open yet. `defaults` and
    /// `cordoned` come from the configuration file. `flush_pools` has a pool for each log directory.
    pub fn new(
        opener: LogOpener,
        broker: BrokerId,
        defaults: TopicConfig,
        cordoned: Vec<String>,
        flush_pools: Vec<Arc<Pool>>,
        trash: Trash,
        replication: ReplicationContext,
    ) -> HostedLogs {
        let queue = |pool| FlushQueue::new(pool, Arc::clone(&opener.metrics), Partition::FLUSH_STEPS);
        let flush_queues = flush_pools.iter().map(queue).collect();
        HostedLogs {
            opener,
            broker,
            static_defaults: defaults.clone(),
            defaults,
            syncs_by_own_config: HashMap::new(),
            static_cordoned: cordoned,
            flush_pools,
            flush_queues,
            replication,
            trash,
            is_compared: false,
            strays: Vec::new(),
            is_started: false,
            listed: LogsFoundAtStartup::default(),
        }
    }

    /// Replaces the log of a partition by its copy in another log directory. Returns the topic with the partition in
    /// its new directory; `None` when the move was cancelled, or the partition is no longer open in `view`, the present
    /// view of the cluster.
    pub fn replace_log(&mut self, view: &View, finished: FinishedFutureLog, now: Duration) -> Option<HostedTopic> {
        let FinishedFutureLog { log_dir_move, copy, truncations } = finished;
        let (partition, index) = (&log_dir_move.partition, log_dir_move.partition.index());
        let hosted = view.topic_by_id(log_dir_move.topic_id).filter(|_| log_dir_move.is_wanted());
        let is_open =
            |hosted: &&HostedTopic| hosted.open_partition(index).is_some_and(|one| Arc::ptr_eq(one, partition));
        let topic = view.image().topic_by_id(log_dir_move.topic_id);
        let (Some(hosted), Some(topic)) = (hosted.filter(is_open), topic) else {
            copy.abandon();
            return None;
        };
        // From here on the log takes no append and no truncation, so the count below is final and the copy can catch
        // up.
        let Some(log) = partition.retire_to_move() else {
            tracing::error!(
                topic = &*hosted.name,
                partition = index.0,
                "the partition cannot be moved to another log directory: its log is out of service since an append \
                 to it panicked"
            );
            copy.abandon();
            return None;
        };
        let settings = TopicSettings::new(self.topic_config(topic));
        let LogDirMoveResult { log, error, set_aside } = if partition.truncations() == truncations {
            copy.replace_log(log, settings.log())
        } else {
            // The copy has records that the leader doesn't have.
            copy.abandon();
            let error = io::Error::other("its leader has changed the end of its log in the last moment");
            LogDirMoveResult { log: Ok(log), error: Some(error), set_aside: None }
        };
        if let Some(path) = set_aside {
            // Delayed, because responses on their way may still read the old files.
            self.trash.add_log(path, Reason::LogMoved, now + partition.file_delete_delay());
        }
        match error {
            Some(error) => {
                tracing::error!(
                    topic = &*hosted.name,
                    partition = index.0,
                    %error,
                    "the partition cannot be moved to another log directory"
                );
            }
            None => tracing::info!(
                topic = &*hosted.name,
                partition = index.0,
                "the partition was moved to another log directory"
            ),
        }
        // Also after a failed move: the old partition is retired, so a new one must serve whichever log came back.
        self.serve_moved_log(view, partition, log.map_err(LogUnavailableError::from))
    }

    /// Returns the topic of the retired partition `moved` in `view`, with a new partition in its place that serves
    /// `log`.
    fn serve_moved_log(
        &self,
        view: &View,
        moved: &Arc<Partition>,
        log: Result<Log, LogUnavailableError>,
    ) -> Option<HostedTopic> {
        let hosted = view.topic_by_id(moved.topic_id())?;
        let topic = view.image().topic_by_id(moved.topic_id())?;
        let metadata = topic.partition(moved.index())?;
        let settings = TopicSettings::new(self.topic_config(topic));
        let next = self.partition((view.image(), topic), moved.index(), metadata, &settings, log, Some(moved));

        let replaced = |partition: &HostedPartition| match partition {
            HostedPartition::Open(open) if Arc::ptr_eq(open, moved) => next.clone(),
            other => other.clone(),
        };
        let partitions = hosted.partitions.iter().map(replaced).collect();
        Some(HostedTopic { name: Arc::clone(&hosted.name), id: hosted.id, partitions })
    }

    /// Opens the replicas that `image`, the newest cluster metadata, assigns to this node and that are not open in
    /// `view`, which request handlers use. Returns the topics that are new or whose replicas have changed, for the next
    /// view. Partitions that are open stay as they are.
    ///
    /// # Panics
    /// [`HostedLogs::compare_with_metadata`] has not run. An older image could name another topic than the log on disk
    /// belongs to, and the log would be taken for a stray.
    pub fn open(&mut self, view: &View, image: &Image) -> Vec<HostedTopic> {
        assert!(self.is_compared, "the logs on disk are compared with the metadata before one is opened");
        self.place_staged(image);
        self.restore_adopted(view, image);
        let changed = image.changed_topics(view.image()).into_iter().map(|one| (&**one, view.topic_by_id(one.id)));
        let lacks = changed.filter(|(topic, hosted)| !hosted.is_some_and(|hosted| self.hosts_all(hosted, topic)));
        let lacks = lacks.collect();
        let is_new = self.is_started;
        // Valid for this call only, which creates and renames logs.
        let listed = std::mem::take(&mut self.listed);
        let opened = self.open_topics(view, image, lacks, is_new, &listed);
        self.is_started = true;
        self.opener.dirs.lost.set_rolled_back(false);
        opened
    }

    /// Gives the logs that are staged for topics in `image` their names.
    fn place_staged(&self, image: &Image) {
        let left_over = place_staged_logs(&self.opener.dirs, image, self.broker);
        let now = self.opener.clock.monotonic();
        left_over.into_iter().for_each(|path| self.trash.add_log(path, Reason::StagedLogUnused, now));
    }

    fn restore_adopted(&mut self, view: &View, image: &Image) {
        // The start has decided on its strays, and keeps one that could hide a newer log in a missing directory.
        if self.is_started && !self.opener.dirs.may_hide_logs() {
            self.strays = stray_logs::restore_adopted(&self.opener.dirs, &self.strays, view, image, self.broker);
        }
        let missed = self.strays.iter().filter(|stray| stray.is_missed(image)).count();
        self.opener.metrics.stray_logs.store(missed as u64, Ordering::Relaxed);
    }

    /// Returns whether `hosted` has a replica of exactly those partitions that the metadata of `topic` assigns to this
    /// node, open or not.
    fn hosts_all(&self, hosted: &HostedTopic, topic: &Topic) -> bool {
        let is_here = hosted.partitions.iter().map(|one| !matches!(one, HostedPartition::Elsewhere));
        is_here.eq(topic.partitions.iter().map(|partition| self.assignment(partition).has_replica()))
    }

    fn assignment<'p>(&self, partition: &'p metadata::Partition) -> Assignment<'p> {
        Assignment { own: self.broker, partition }
    }

    /// Returns the time on the monotonic clock.
    fn now(&self) -> Duration {
        self.opener.clock.monotonic()
    }

    /// Tries again to open partitions that could not be opened before, for example for lack of file descriptors or disk
    /// space. Returns the topics of these partitions for the next view of the cluster.
    pub fn open_offline(&mut self, view: &View) -> Vec<HostedTopic> {
        if self.opener.dirs.working().next().is_none() {
            return Vec::new();
        }
        self.place_staged(view.image());
        self.restore_adopted(view, view.image());
        let offline = view.topics().filter(|topic| topic.has_offline());
        let metadata_of = |hosted: &'_ Arc<HostedTopic>| view.image().topic_by_id(hosted.id).map(Arc::clone);
        let topics: Vec<_> = offline.filter_map(|hosted| Some((metadata_of(hosted)?, Arc::clone(hosted)))).collect();
        let topics = topics.iter().map(|(topic, hosted)| (&**topic, Some(&**hosted))).collect();
        self.open_topics(view, view.image(), topics, false, &LogsFoundAtStartup::default())
    }

    /// Opens those replicas of this node in `topics` that are not open yet. Each topic comes with its partitions in
    /// `view`, the view of the cluster that request handlers use, or with `None` if `view` lacks the topic. With
    /// `is_new`, the replicas that `view` lacks were assigned to this node just now, so they have no logs yet.
    fn open_topics(
        &self,
        view: &View,
        image: &Image,
        topics: Vec<(&Topic, Option<&HostedTopic>)>,
        is_new: bool,
        listed: &LogsFoundAtStartup,
    ) -> Vec<HostedTopic> {
        let settings: Vec<_> = topics.iter().map(|(topic, _)| TopicSettings::new(self.topic_config(topic))).collect();
        let adopted: HashSet<_> = self.strays.iter().filter_map(|one| one.adopted_name(image, self.broker)).collect();
        let mut needed = Vec::new();
        for ((topic, hosted), settings) in topics.iter().zip(&settings) {
            for (index, partition) in topic.partitions() {
                if Placement::decide(self.broker, in_service(*hosted, index).is_some(), Some(partition))
                    != Placement::Open
                {
                    continue;
                }
                let name = log_name(&topic.name, index);
                needed.push(LogToOpen {
                    topic_id: topic.id,
                    config: Arc::clone(settings.log()),
                    // An offline partition may have its log in a failed directory, and must not get an empty one.
                    is_new: is_new && !hosted.is_some_and(|hosted| hosted.is_offline(index)),
                    must_exist: staged_logs::is_relied_on(topic, index, self.broker),
                    has_stray: adopted.contains(&name),
                    is_replicated: self.assignment(partition).has_other_copy(),
                    only_replica: (partition.replicas.len() == 1).then(|| OnlyReplica {
                        index,
                        directory: partition.directory(self.broker),
                        may_have_moved: may_have_moved(image, partition),
                    }),
                    name,
                });
            }
        }

        let counts = self.log_counts(view, &needed);
        let mut logs = self.opener.open_all(needed, counts, listed).into_iter();

        let mut opened = Vec::with_capacity(topics.len());
        for ((topic, hosted), settings) in topics.iter().zip(&settings) {
            let partitions = topic.partitions().map(|(index, partition)| {
                let open = in_service(*hosted, index);
                if Placement::decide(self.broker, open.is_some(), Some(partition)) != Placement::Open {
                    return open.cloned().map_or(HostedPartition::Elsewhere, HostedPartition::Open);
                }
                // The results are in the order of `needed`, which was built by the same walk.
                let log = logs.next().expect("the opener returns one result for each needed log");
                self.partition((image, topic), index, partition, settings, log, None)
            });
            opened.push(HostedTopic { name: Arc::clone(&topic.name), id: topic.id, partitions: partitions.collect() });
        }
        opened
    }

    /// Returns the number of open logs in each log directory, to choose those for the logs that are `needed`.
    fn log_counts(&self, view: &View, needed: &[LogToOpen]) -> Vec<usize> {
        let dirs = &self.opener.dirs;
        let mut counts = vec![0; dirs.all().len()];
        if counts.len() == 1 || needed.is_empty() {
            // The numbers only matter for the choice between directories, and counting many partitions takes time.
            return counts;
        }
        let open = view.topics().flat_map(|topic| topic.open_partitions());
        open.for_each(|partition| counts[dirs.index_of(partition.dir())] += 1);
        counts
    }

    /// Puts an opened log in service as a partition. Logs the error when the log could not be opened; the partition is
    /// offline then. `moved` is the partition that had the log in another log directory until now.
    fn partition(
        &self,
        (image, topic): (&Image, &Topic),
        index: PartitionIndex,
        partition: &metadata::Partition,
        settings: &Arc<TopicSettings>,
        log: Result<Log, LogUnavailableError>,
        moved: Option<&Partition>,
    ) -> HostedPartition {
        let log = log.inspect_err(|error| match error {
            // The start has logged this error already. Later attempts repeat it every 30 s.
            LogUnavailableError::Missing if self.is_started => {}
            LogUnavailableError::Lost => {}
            _ => {
                tracing::error!(
                    topic = &*topic.name,
                    partition = index.0,
                    %error,
                    "the partition is offline because its log cannot be opened; the broker tries again every 30 s"
                );
            }
        });
        let open = |mut log: Log| {
            log.set_inherited_end(inherited_end(topic, index));
            let flush_queue = self.flush_queues[self.opener.dirs.index_of(log.dir())].clone();
            let (alterations, scrubber) =
                (self.replication.alterations.clone(), Arc::clone(&self.replication.scrubber));
            let open = Partition::new(index, topic.id, Arc::clone(settings), log, flush_queue, alterations, scrubber);
            let open = Arc::new(open);
            open.set_remote_log(image.remote_logs().of_topic(topic.id), &self.replication.remote_store);
            // Before the role, which would otherwise start the replication without the followers' progress.
            if let Some(moved) = moved
                && !planted::is(Bug::MovedLogsForgetFollowers)
            {
                open.continue_from(moved);
            }
            open.set_offset_floor(image.links().offset_floor(topic.id, index).unwrap_or_default());
            open.apply_assignment(self.assignment(partition), self.now());
            HostedPartition::Open(open)
        };
        log.map_or(HostedPartition::Offline, open)
    }

    /// Makes the records durable that the node recovered at its start, with one sync of the filesystem for each log
    /// directory. Clients use the logs meanwhile. Without such a sync, the next checkpoint flushes each log.
    pub fn flush_recovered(&self, view: &View) {
        for (at, dir) in self.opener.dirs.working() {
            if !dir.can_sync_filesystem() {
                continue;
            }

            let partitions = view.topics().flat_map(|topic| topic.open_partitions());
            let here = partitions.filter(|partition| Arc::ptr_eq(partition.dir(), dir));
            // Begun before the sync, so that only records that the sync covers count as durable.
            let begun = here.filter_map(|partition| Some((Arc::clone(partition), partition.begin_common_flush()?)));
            let begun: Vec<_> = begun.collect();
            if begun.is_empty() {
                continue;
            }
            let dir = Arc::clone(dir);
            self.flush_pools[at].run(Box::new(move || match dir.sync_all() {
                Ok(()) => begun.into_iter().for_each(|(partition, flush)| partition.end_flush(flush)),
                Err(error) => {
                    tracing::warn!(
                        %error,
                        "the recovered records could not be synced to the disk at once; each log is flushed later"
                    );
                }
            }));
        }
    }

    /// Closes the logs of all partitions in `view`. A log directory gets the mark of a clean shutdown if all of its
    /// logs were closed without an error.
    pub fn close(&mut self, view: &View) {
        let dirs: &LogDirs = &self.opener.dirs;
        let mut closing: Vec<LogDirShutdown<'_>> = dirs.all().iter().map(|dir| LogDirShutdown::new(dir)).collect();
        for topic in view.topics() {
            for (index, hosted) in (0..).map(PartitionIndex).zip(&topic.partitions) {
                let partition = match hosted {
                    HostedPartition::Open(partition) => partition,
                    HostedPartition::Offline => {
                        // The log of an offline partition was never opened, and may need recovery.
                        let name = log_name(&topic.name, index);
                        closing.iter_mut().for_each(|one| one.is_clean &= !one.dir.has(&name).unwrap_or(true));
                        continue;
                    }
                    HostedPartition::Elsewhere => continue,
                };
                let closing = &mut closing[dirs.index_of(partition.dir())];
                // Before the partition retires, because only a log in use notes its high watermark.
                partition.note_high_watermark();
                partition.note_remote_records();
                match partition.retire() {
                    OutOfServiceLog::Log(log) => closing.logs.push(log),
                    OutOfServiceLog::Already => {}
                    OutOfServiceLog::Broken => closing.is_clean = false,
                }
            }
        }
        let threads = self.opener.threads;
        if let Some(own) = view.image().broker(self.broker) {
            // Before the mark of a clean shutdown, which stores the epoch for the next registration (KIP-966).
            dirs.all().iter().for_each(|dir| dir.session().set_broker_epoch(own.epoch));
        }
        in_parallel(closing, |one| one.run(threads));
        deletion::report_sums(self.opener.clock.monotonic());
    }
}

/// Returns the open replica of a partition of `hosted`, unless it was retired because it has moved to other brokers.
fn in_service(hosted: Option<&HostedTopic>, index: PartitionIndex) -> Option<&Arc<Partition>> {
    hosted?.open_partition(index).filter(|partition| !partition.is_retired())
}

#[cfg(test)]
mod tests;

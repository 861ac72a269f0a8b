//! Opens a log for each partition of which the cluster metadata assigns a replica to this node, applies changes of
//! leaders, and takes the logs of deleted topics and of replicas that have moved to other brokers out of service.

mod erased_topics;
mod kept_topics;
mod log_dir_move;
mod log_dir_shutdown;
mod log_opener;
mod logs_open_flag;
mod lost_deletions;
mod only_replicas;
mod replica_integrity;
mod staged_logs;
mod startup_comparison;
mod stray_logs;
mod unknown_entries;

use std::collections::{HashMap, HashSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use config::{ThrottledRates, TopicConfig, cordoned_log_dirs, effective_settings};
use deletion::Reason;
use host::Pool;
use metadata::decide::may_have_moved;
use metadata::image::Links;
use metadata::topic_copy::check_support;
use metadata::{Configs, Image, Topic};
use record::{BrokerId, PartitionIndex, TopicId};
use storage::{FlushEveryMessageTopics, Log, LogDirMoveResult};

use crate::internal_topics::{SHARE_STATE_TOPIC, is_internal};
use crate::log_dirs::{LogDirs, LogsFoundAtStartup, Stray, Trash, in_parallel, log_name};
use crate::partition::{FlushQueue, IsrChangeQueue, OutOfServiceLog, Partition, TopicSettings};
use crate::remote_store::RemoteStore;
use crate::replica_fetcher::{FollowedPartition, ReplicaFetchers};
use crate::replication_throttle::ReplicationThrottles;
use crate::view::{HostedPartition, HostedTopic, View};
use crate::wake_signal::WakeSignal;
pub use kept_topics::KeptTopics;
pub use log_dir_move::{FinishedFutureLog, LogDirMove};
use log_dir_shutdown::LogDirShutdown;
pub use log_opener::LogOpener;
use log_opener::{LogToOpen, LogUnavailableError};
pub use logs_open_flag::LogsLoadedFlag;
use only_replicas::OnlyReplica;
pub use replica_integrity::{PossiblyIncompleteReplicas, ReplicaDataLossTracker, refuted_elections};
pub use staged_logs::{inherited_end, place_staged_logs};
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
        let Some(log) = partition.hosting().retire_to_move() else {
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
            self.trash.add_log(path, Reason::LogMoved, now + partition.upkeep().file_delete_delay());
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
        let (_, metadata) =
            topic.partitions().find(|(one, _)| *one == index).expect("the metadata has every partition of the view");
        // Also after a failed move: the old partition is retired, so a new one must serve whichever log came back.
        let next = self.partition(
            (view.image(), topic),
            index,
            metadata,
            &settings,
            log.map_err(LogUnavailableError::from),
            Some(partition),
        );
        let replaced = |one: &HostedPartition| match one {
            HostedPartition::Open(one) if Arc::ptr_eq(one, partition) => next.clone(),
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
        is_here.eq(topic.partitions.iter().map(|partition| self.has_replica(partition)))
    }

    fn has_replica(&self, partition: &metadata::Partition) -> bool {
        partition.replicas.contains(&self.broker)
    }

    /// Applies the leaders, epochs and replicas in `next`, the view that was just published in place of `before`, to
    /// the open partitions, and has this node copy those that other brokers lead. Wakes the requests that wait for a
    /// partition with a new leader; they find the leader's address in `next`. Looks only at partitions of topics that
    /// have changed.
    pub fn follow_leaders(&self, before: &View, next: &View) {
        let mut followed = Vec::new();
        for hosted in next.topics_since(&next.mark()) {
            let known = before.topic_by_id(hosted.id);
            let Some(topic) = next.image().topic_by_id(hosted.id) else { continue };
            let metadata_before = before.image().topic_by_id(hosted.id);
            for partition in hosted.open_partitions() {
                let index = partition.index();
                let Some(metadata) = topic.partition(index) else { continue };
                let open_before = known.and_then(|known| known.open_partition(index));
                let before = metadata_before.filter(|_| open_before.is_some()).and_then(|topic| topic.partition(index));
                let earlier = before.filter(|_| open_before.is_some_and(|open| Arc::ptr_eq(open, partition)));
                if earlier == Some(metadata) {
                    continue;
                }
                let is_new_epoch = |before: &metadata::Partition| before.leader_epoch != metadata.leader_epoch;
                // Before `follow`, which raises the high watermark by this rule.
                partition.hosting().count_like_controllers(metadata, next.image());
                partition.hosting().follow(metadata, self.broker, self.opener.clock.monotonic());
                // The leader may know the end of a log that has only moved to another directory, and relies on it for
                // the whole epoch.
                if before.is_none_or(is_new_epoch) {
                    let due = self.opener.clock.monotonic() + partition.upkeep().file_delete_delay();
                    let damaged = partition.following().drop_damage(metadata, self.broker);
                    damaged.into_iter().for_each(|path| self.trash.add(path, due));
                }
                if earlier.is_none_or(is_new_epoch) || partition.following().is_withdrawn() {
                    let leader = metadata.leader.filter(|leader| *leader != self.broker);
                    let copied =
                        |leader| FollowedPartition::new(&hosted.name, partition, leader, metadata.leader_epoch);
                    followed.extend(leader.map(copied));
                }
            }
        }
        // Last, so that a fetcher finds its partitions in the new epoch and without their damaged ends.
        self.replication.followers.follow(followed);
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
        // A replica that has moved to other brokers is retired.
        let open_partition = |hosted: Option<&HostedTopic>, index| {
            hosted.and_then(|hosted| hosted.open_partition(index)).filter(|partition| !partition.is_retired()).cloned()
        };
        let adopted: HashSet<_> = self.strays.iter().filter_map(|one| one.adopted_name(image, self.broker)).collect();
        let mut needed = Vec::new();
        for ((topic, hosted), settings) in topics.iter().zip(&settings) {
            let here = topic.partitions().filter(|(_, partition)| self.has_replica(partition));
            let closed = here.filter(|(index, _)| open_partition(*hosted, *index).is_none());
            needed.extend(closed.map(|(index, partition)| {
                LogToOpen {
                    name: log_name(&topic.name, index),
                    topic_id: topic.id,
                    config: Arc::clone(settings.log()),
                    // An offline partition may have its log in a failed directory, and must not get an empty one.
                    is_new: is_new && !hosted.is_some_and(|hosted| hosted.is_offline(index)),
                    must_exist: staged_logs::is_relied_on(topic, index, self.broker),
                    has_stray: adopted.contains(&log_name(&topic.name, index)),
                    is_replicated: partition.replicas.len() > 1 + partition.adding_replicas().len(),
                    only_replica: (partition.replicas.len() == 1).then(|| OnlyReplica {
                        index,
                        directory: partition.directory(self.broker),
                        may_have_moved: may_have_moved(image, partition),
                    }),
                }
            }));
        }
        let counts = self.log_counts(view, &needed);
        let mut logs = self.opener.open_all(needed, counts, listed).into_iter();
        let mut open = |topic: &Topic, hosted: Option<&HostedTopic>, settings: &Arc<TopicSettings>| {
            let partition = |(index, partition): (PartitionIndex, &metadata::Partition)| {
                if let Some(open) = open_partition(hosted, index) {
                    return HostedPartition::Open(open);
                }
                if !self.has_replica(partition) {
                    return HostedPartition::Elsewhere;
                }
                // The results are in the order of `needed`, which was built by the same walk.
                let log = logs.next().expect("the opener returns one result for each needed log");
                self.partition((image, topic), index, partition, settings, log, None)
            };
            let partitions = topic.partitions().map(partition).collect();
            HostedTopic { name: Arc::clone(&topic.name), id: topic.id, partitions }
        };
        topics.iter().zip(&settings).map(|((topic, hosted), settings)| open(topic, *hosted, settings)).collect()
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
            open.tiering().set_remote_log(image.remote_logs().of_topic(topic.id), &self.replication.remote_store);
            // Before `follow`, which would otherwise start the replication without the followers' progress.
            moved.into_iter().for_each(|moved| open.hosting().continue_from(moved));
            open.importing().set_offset_floor(image.links().offset_floor(topic.id, index).unwrap_or_default());
            open.hosting().follow(partition, self.broker, self.opener.clock.monotonic());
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
            let begun =
                here.filter_map(|partition| Some((Arc::clone(partition), partition.upkeep().begin_common_flush()?)));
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

    /// Applies the topic settings and cordoned directories of the metadata `image` to the open partitions of `view`.
    /// Returns whether the settings of any partition changed.
    pub fn configure(&mut self, view: &View, image: &Image) -> bool {
        let own = image.broker_configs(self.broker).and_then(|configs| configs.value(cordoned_log_dirs::KEY));
        let entries = own.map_or_else(|| self.static_cordoned.clone(), cordoned_log_dirs::entries);
        self.opener.dirs.cordon(&entries);
        let ReplicationContext { throttles, rates, remote_store, .. } = &self.replication;
        remote_store.configure(image, self.broker);
        throttles.set_rates(effective_settings::throttled_rates(*rates, image, self.broker));
        let defaults = self.defaults_of(image);
        let defaults_changed = defaults != self.defaults;
        self.defaults = defaults;
        let topics = match defaults_changed || !Arc::ptr_eq(view.image().links(), image.links()) {
            true => image.topics().iter().collect(),
            false => image.changed_topics(view.image()),
        };
        let mut changed = false;
        for topic in topics {
            let (Some(hosted), Some(before)) = (view.topic_by_id(topic.id), view.image().topic_by_id(topic.id)) else {
                continue;
            };
            // Before the settings, which may let producers in.
            update_offset_floors(hosted, view.image().links(), image.links());
            let remote_log = image.remote_logs().of_topic(topic.id);
            let has_other_log = remote_log != view.image().remote_logs().of_topic(topic.id);
            if defaults_changed || has_other_log || topic.configs != before.configs {
                hosted
                    .open_partitions()
                    .for_each(|partition| partition.tiering().set_remote_log(remote_log, remote_store));
                let settings = TopicSettings::new(self.topic_config(topic));
                hosted.open_partitions().for_each(|partition| partition.hosting().set_config(Arc::clone(&settings)));
                changed = true;
            }
        }
        changed
    }

    /// Returns the topics that have `flush.messages=1` in the metadata `image`, which follows that of `view`. Returns
    /// no topics in a cluster of one broker, whose logs are never compared.
    pub fn synced_topics(&mut self, view: &View, image: &Image) -> FlushEveryMessageTopics {
        for topic in image.topics().deleted_since(view.image().topics()) {
            self.syncs_by_own_config.remove(&topic.id);
        }
        for topic in image.topics().changed_since(view.image().topics()) {
            match topic.configs.value("flush.messages") {
                Some(value) => self.syncs_by_own_config.insert(topic.id, value.trim().parse() == Ok(1)),
                None => self.syncs_by_own_config.remove(&topic.id),
            };
        }
        if image.brokers().nth(1).is_none() {
            return FlushEveryMessageTopics::default();
        }
        let by_default = self.defaults_of(image).log_config().flush_messages == 1;
        let exceptions = self.syncs_by_own_config.iter().filter(|(_, syncs)| **syncs != by_default);
        FlushEveryMessageTopics { by_default, exceptions: exceptions.map(|(id, _)| *id).collect() }
    }

    /// Returns the settings for topics without own values: the configuration file, overridden by the dynamic configs of
    /// all brokers, overridden by those of this broker.
    fn defaults_of(&self, image: &Image) -> TopicConfig {
        let own = image.broker_configs(self.broker).map(|configs| &**configs);
        let defaults = effective_settings::topic_defaults(&self.static_defaults, pairs(image.default_broker_configs()));
        own.map_or(defaults.clone(), |own| effective_settings::topic_defaults(&defaults, pairs(own)))
    }

    /// Returns the settings of a topic: its own values, and the defaults for all other keys.
    fn topic_config(&self, topic: &Topic) -> TopicConfig {
        let (mut config, invalid) = self.defaults.with_stored(pairs(&topic.configs));
        // The records of consumer groups never expire, whoever created `__consumer_offsets` and with whatever configs.
        config.cleanup.deletes &= !is_internal(&topic.name);
        // An update of a share partition doesn't replace earlier records with its key.
        config.cleanup.compacts &= &*topic.name != SHARE_STATE_TOPIC;
        for reason in invalid {
            tracing::warn!(
                topic = &*topic.name,
                reason = reason.to_string(),
                "this version does not understand a stored config of the topic"
            );
        }
        config
    }

    /// Takes partitions in `view` out of service that this node no longer hosts in the metadata `image`: those of
    /// deleted topics, and those that now have other replicas.
    ///
    /// # Panics
    /// `image` is older than that of `view`. The topics that it lacks would be new ones, and their logs have live data.
    pub fn retire(&mut self, view: &View, image: &Image, now: Duration) {
        assert!(!view.is_newer_than(image), "only newer metadata says that a topic was deleted");
        let mut retired = Vec::new();
        let deleted = image.topics().deleted_since(view.image().topics());
        for hosted in deleted.into_iter().filter_map(|topic| view.topic_by_id(topic.id)) {
            if let partitions @ 1.. = hosted.open_partitions().count() {
                let is_kept = image.deleted_topics().by_id(hosted.id).is_some();
                tracing::info!(topic = &*hosted.name, partitions, is_kept, "removing the logs of a deleted topic");
            }
            retired.extend(hosted.open_partitions().map(|partition| (hosted, partition, partition.hosting().retire())));
        }
        for topic in image.topics().changed_since(view.image().topics()) {
            let Some(hosted) = view.topic_by_id(topic.id) else { continue };
            // Without any replica in the metadata, this log may be all that is left of the partition.
            let has_moved = |partition: &&Arc<Partition>| {
                let metadata = topic.partition(partition.index());
                metadata.is_some_and(|metadata| !metadata.replicas.is_empty() && !self.has_replica(metadata))
            };
            let moved = hosted.open_partitions().filter(has_moved);
            retired.extend(moved.map(|partition| (hosted, partition, partition.hosting().retire_replica())));
        }
        erased_topics::after_change(&self.opener.dirs, view.image(), image, self.opener.clock.expiry_ms());
        if !Arc::ptr_eq(view.image().deleted_topics(), image.deleted_topics()) {
            self.retire_kept(image, now);
        }
        self.retire_strays(view.image(), image, now);
        self.delete(retired, image, now);
    }

    /// Gives up the kept logs of the topics that `image` no longer lists. That happens at once, because after a stop
    /// older metadata would take the logs for wanted.
    fn retire_kept(&self, image: &Image, now: Duration) {
        for dir in self.opener.dirs.all() {
            dir.kept_logs().keep_only(|id| image.deleted_topics().by_id(id).is_some());
            // After an error the periodic tasks try again, and report it.
            let logs = dir.kept_logs().give_up_unwanted().unwrap_or_default();
            logs.into_iter().for_each(|path| self.trash.add_log(path, Reason::TopicDeleted, now));
        }
    }

    /// Applies the deletions of topics between `before` and `image` to their strays, which stay as long as kept logs.
    fn retire_strays(&mut self, before: &Image, image: &Image, now: Duration) {
        self.strays.retain_mut(|stray| {
            let id = stray.topic_id;
            let was_known = before.topic_by_id(id).is_some() || before.deleted_topics().by_id(id).is_some();
            let is_deleted = was_known && image.topic_by_id(id).is_none();
            stray.is_deleted |= is_deleted;
            if !is_deleted || image.is_kept_or_undeleted(id) {
                return true;
            }
            // After an error the next start tries again.
            let Ok(Some(path)) = stray.retire(&self.opener.dirs.all()[stray.dir]) else { return true };
            self.trash.add_log(path, Reason::TopicDeleted, now);
            false
        });
    }

    /// Keeps the logs of those `partitions` whose topics `image` lists for an undelete. Returns the paths that the
    /// logs get when they are deleted.
    fn keep(&self, partitions: &mut [RetiredPartition<'_>], image: &Image) -> HashSet<PathBuf> {
        let (dirs, kept) = (&self.opener.dirs, KeptTopics::new(image, &self.opener.clock));
        let mut shares: Vec<Vec<_>> = dirs.all().iter().map(|_| Vec::new()).collect();
        for (topic, partition, retired) in partitions.iter_mut().filter(|(topic, ..)| kept.contains(topic.id)) {
            let dir = partition.dir();
            let described = match retired {
                OutOfServiceLog::Log(log) => log.describe_to_keep(topic.id, partition.high_watermark().offset),
                OutOfServiceLog::Broken => dir.describe_to_keep(&log_name(&topic.name, partition.index()), topic.id),
                OutOfServiceLog::Already => continue,
            };
            shares[dirs.index_of(dir)].push((topic.id, described));
        }
        dirs.all().iter().zip(shares).flat_map(|(dir, logs)| kept.keep(dir, logs)).collect()
    }

    /// Renames the logs of these partitions, which are out of service in the metadata `image`. The files of those that
    /// are not kept are removed after `file.delete.delay.ms`, or at once if their topic was deleted with `--now`.
    fn delete(&mut self, mut partitions: Vec<RetiredPartition<'_>>, image: &Image, now: Duration) {
        let dirs = Arc::clone(&self.opener.dirs);
        let kept = self.keep(&mut partitions, image);
        // In such a cluster the controller lists a deleted topic unless nothing of it is to be kept.
        let lists_deleted = !partitions.is_empty() && check_support(image).is_ok();
        let mut shares: Vec<(Vec<Log>, Vec<_>)> = dirs.all().iter().map(|_| Default::default()).collect();
        let mut set_aside = Vec::new();
        for (topic, partition, retired) in partitions {
            match retired {
                OutOfServiceLog::Log(log) => {
                    let (logs, owners) = &mut shares[dirs.index_of(log.dir())];
                    logs.push(log);
                    owners.push((topic, partition));
                }
                OutOfServiceLog::Broken => {
                    let renamed = partition.dir().set_aside(&log_name(&topic.name, partition.index()));
                    set_aside.push(((topic, partition), renamed));
                }
                OutOfServiceLog::Already => {}
            }
        }
        for (dir, (logs, owners)) in dirs.all().iter().zip(shares) {
            set_aside.extend(owners.into_iter().zip(dir.delete_logs(logs)));
        }
        for ((topic, partition), set_aside) in set_aside {
            let is_deleted = image.topic_by_id(topic.id).is_none();
            let reason = if is_deleted { Reason::TopicDeleted } else { Reason::ReplicaMoved };
            match set_aside {
                Ok(path) if kept.contains(&path) => {
                    // The trash has these files under the old name of their directory.
                    let expired = partition.dir().retired_files_in(&path).unwrap_or_default();
                    expired.into_iter().for_each(|file| self.trash.add(file, now));
                }
                Ok(path) if lists_deleted && is_deleted => self.trash.add_log(path, reason, now),
                Ok(path) => self.trash.add_log(path, reason, now + partition.upkeep().file_delete_delay()),
                Err(error) => {
                    let partition = partition.index().0;
                    tracing::error!(
                        topic = &*topic.name,
                        partition,
                        %error,
                        "the log of a deleted or moved partition cannot be renamed; the next start deals with it"
                    );
                }
            }
        }
        // With `file.delete.delay.ms=0` the disk space is free at once, without waiting for a tasks thread.
        self.trash.remove_due(now);
    }

    /// Returns the settings that apply to topics which don't set values themselves.
    pub fn defaults(&self) -> &TopicConfig {
        &self.defaults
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
                partition.tiering().note_remote_records();
                match partition.hosting().retire() {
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

/// A partition that was taken out of service, with its topic and its log.
type RetiredPartition<'v> = (&'v HostedTopic, &'v Arc<Partition>, OutOfServiceLog);

fn pairs(configs: &Configs) -> impl Iterator<Item = (&str, &str)> {
    configs.iter().map(|(key, value)| (&**key, &**value))
}

/// Gives the partitions of a topic that is or was a mirror the lowest offsets for producers.
fn update_offset_floors(topic: &HostedTopic, before: &Arc<Links>, links: &Arc<Links>) {
    let has_floors = |links: &Links| links.mirror(topic.id).is_some_and(|mirror| !mirror.ends.is_empty());
    if Arc::ptr_eq(before, links) || !has_floors(before) && !has_floors(links) {
        return;
    }
    // A gap takes a sync in every partition, for which the changes of leaders on this thread must not wait.
    let link_leaves_gap = links.filling(topic.id).is_some_and(|link| link.gap > 0);
    for open in topic.open_partitions() {
        let floor = links.offset_floor(topic.id, open.index()).unwrap_or_default();
        open.importing().set_offset_floor(floor);
        if !link_leaves_gap && open.is_led_here() && open.reader().end().offset < floor {
            // After a failure, each append tries again and reports the error.
            let _ = open.importing().reach_offset_floor();
        }
    }
}

#[cfg(test)]
mod tests;

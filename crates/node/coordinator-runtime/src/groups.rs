//! The group coordinators of this node: they keep the state of groups as records in `__consumer_offsets`.
//!
//! The hash of a group's name selects a partition of that topic, and the leader of the partition coordinates the group.
//! Crate `coordinator` decides, and [`crate::shards`] loads, writes and commits. This module adds what only groups
//! need: settings that change at run time, changes of topics, metrics, and a wait for members to leave when the node
//! stops.

pub(crate) mod initialization_queue;
mod shutdown_wait_for_members;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Weak};

use arc_swap::ArcSwap;
use config::{GroupCoordinatorConfig, effective_settings};
use coordinator::records::share::{ShareGroupPart, ShareRecord};
use coordinator::records::streams::StreamsRecord;
use coordinator::{LostRecords, Now, Record, Shard};
use host::Pool;
use metadata::Image;
use metrics::Metrics;
use metrics::groups::GroupCounters;
use record::{BrokerId, PartitionIndex, Timestamp, Uuid};
use replica_runtime::view::View;
use tokio::sync::Notify;
use wire::ErrorCode;

use crate::noticed_losses::NoticedLosses;
use crate::shards::{DeletedTopic, HostedShard, HostedShards, ShardContext, ShardObserver, TimersThread};
use initialization_queue::{InitializationQueue, InitializingGroups};
use shutdown_wait_for_members::MembersLeftSignal;

/// The topic that stores the committed offsets and the members of groups.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The group coordinators of this node: the partitions of `__consumer_offsets` that it leads, with the groups in them.
pub struct GroupCoordinators {
    shards: HostedShards,
    departures: Arc<MembersLeftSignal>,
    initializations: Arc<InitializationQueue>,
    /// Wakes the task that compares committed offsets with their logs.
    comparison: Arc<Notify>,
    losses: Arc<NoticedLosses>,
    config: GroupCoordinatorConfig,
}

/// Tells the metrics, a node that is stopping, and the background tasks of changes of groups.
struct GroupChangeObserver {
    departures: Arc<MembersLeftSignal>,
    initializations: Arc<InitializationQueue>,
    counters: Arc<GroupCounters>,
    comparison: Arc<Notify>,
    losses: Arc<NoticedLosses>,
    published: Arc<ArcSwap<View>>,
}

impl ShardObserver<Shard> for GroupChangeObserver {
    fn appended(&self, _partition: PartitionIndex, records: &[Record]) {
        let count = |is: fn(&Record) -> bool| records.iter().filter(|record| is(record)).count() as u64;
        let commits = count(|record| matches!(record, Record::OffsetCommit { value: Some(_), .. }));
        self.counters.appended(commits, count(is_assignment));
        self.departures.groups_changed();
        for record in records {
            if let Record::Share(ShareRecord { group, part: ShareGroupPart::StatePartitionMetadata(Some(topics)) }) =
                record
                && topics.values().any(|topic| !topic.initializing.is_empty())
            {
                self.initializations.add(InitializingGroups::Named(Arc::clone(group)));
            }
        }
    }

    fn loaded(&self, partition: PartitionIndex) {
        self.counters.loaded();
        // The previous coordinator may have left partitions that are not initialized yet.
        self.initializations.add(InitializingGroups::OfShard(partition));
        self.comparison.notify_one();
    }

    fn noticed_loss(&self, lost: &LostRecords, now: Now) {
        tracing::warn!(
            group = &*lost.group,
            topic = self.published.load().topic_by_id(lost.topic).map(|topic| &*topic.name),
            partition = lost.index.0,
            from = lost.offsets.start.0,
            to = lost.offsets.end.0,
            "the log has lost records that a group had read; the group gets the new ones at these offsets"
        );
        self.losses.add(lost, now.monotonic);
    }
}

/// The numbers of shards, groups and members that this node coordinates, for the metrics.
#[derive(Debug, Default)]
pub struct GroupCounts {
    /// The number of shards in service.
    pub shards: usize,
    /// The number of groups for each pair of group type and state.
    pub groups: BTreeMap<(&'static str, &'static str), usize>,
    /// The number of members of all groups.
    pub members: usize,
}

/// The parts of the node that the group coordinators use.
pub struct CoordinatorDependencies {
    /// The latest view of the cluster: the metadata and the open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The threads that load shards: they read the groups from `__consumer_offsets`.
    pub pool: Weak<Pool>,
    /// The metrics of the node, with its clock.
    pub metrics: Arc<Metrics>,
    /// The settings of groups, and of the topic `__consumer_offsets` that stores them.
    pub config: GroupCoordinatorConfig,
    /// The id of this node.
    pub broker: BrokerId,
}

/// The running threads of the group coordinators. This value is used to stop them.
pub struct GroupCoordinatorThreads {
    coordinators: Arc<GroupCoordinators>,
    thread: TimersThread<HostedShard>,
    /// The threads that load shards.
    pool: Arc<Pool>,
}

impl GroupCoordinatorThreads {
    /// Starts the thread that runs the timers of groups. The threads of `pool` load groups from `__consumer_offsets`;
    /// they live until [`GroupCoordinatorThreads::stop`].
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(
        coordinators: &Arc<GroupCoordinators>,
        pool: Arc<Pool>,
        metrics: &Arc<Metrics>,
    ) -> io::Result<GroupCoordinatorThreads> {
        let thread = TimersThread::start(&coordinators.shards.context().timers, metrics, on_timer)?;
        Ok(GroupCoordinatorThreads { coordinators: Arc::clone(coordinators), thread, pool })
    }

    /// Waits up to two seconds for group members to leave, so the node must keep serving requests until this returns.
    /// Then waiting group requests fail with NOT_COORDINATOR, and the threads end.
    pub fn stop(self) {
        let GroupCoordinators { shards, departures, .. } = &*self.coordinators;
        // Members can leave only while their shards are in service.
        departures.wait(&shards.context().clock, || self.coordinators.member_count());
        shards.unload();
        self.thread.stop();
        // This waits for the pool's threads. They end soon, because unloading has cancelled their loads.
        drop(self.pool);
    }
}

/// Returns whether `record` holds the assignment of a classic group, or the target assignment of any other kind.
fn is_assignment(record: &Record) -> bool {
    match record {
        Record::GroupMetadata { value: Some(group), .. } => !group.members.is_empty(),
        Record::ConsumerGroupTargetAssignmentMetadata { value: Some(_), .. } => true,
        Record::Share(record) => matches!(record.part, ShareGroupPart::TargetAssignmentMetadata(Some(_))),
        Record::Streams(StreamsRecord::TargetEpoch { value: Some(_), .. }) => true,
        _ => false,
    }
}

impl GroupCoordinators {
    /// Creates group coordinators without shards. [`GroupCoordinators::published`] opens them.
    pub fn new(dependencies: CoordinatorDependencies) -> GroupCoordinators {
        let CoordinatorDependencies { published, pool, metrics, config, broker } = dependencies;
        let departures = Arc::<MembersLeftSignal>::default();
        let initializations = Arc::<InitializationQueue>::default();
        let (comparison, losses) = (Arc::<Notify>::default(), Arc::<NoticedLosses>::default());
        let observer = GroupChangeObserver {
            departures: Arc::clone(&departures),
            initializations: Arc::clone(&initializations),
            counters: Arc::clone(&metrics.groups),
            comparison: Arc::clone(&comparison),
            losses: Arc::clone(&losses),
            published: Arc::clone(&published),
        };
        let context = ShardContext {
            broker,
            clock: metrics.clock.clone(),
            published,
            pool,
            timers: Arc::default(),
            observer: Box::new(observer),
            settings: ArcSwap::from_pointee(config.settings.clone()),
            codec: config.codec,
            commit_timeout: config.commit_timeout,
        };
        let shards = HostedShards::new(Arc::new(context));
        GroupCoordinators { shards, departures, initializations, comparison, losses, config }
    }

    /// Returns the shard that holds a group: the partition of `__consumer_offsets` that the group's name selects.
    ///
    /// # Errors
    /// NOT_COORDINATOR when this node does not have the shard.
    pub fn shard_of_group(&self, group: &str) -> Result<Arc<HostedShard>, ErrorCode> {
        self.shards.shard_of(group)
    }

    /// Returns the partition of `__consumer_offsets` that stores the group with this name, whichever broker leads it;
    /// `None` while the topic doesn't exist.
    pub fn partition_of(&self, group: &str) -> Option<PartitionIndex> {
        self.shards.partition_of(group)
    }

    /// Returns whether this node coordinates the group with this name.
    pub fn has_coordinator(&self, group: &str) -> bool {
        self.shard_of_group(group).is_ok()
    }

    /// Returns all shards of this node.
    pub fn shards(&self) -> Vec<Arc<HostedShard>> {
        self.shards.all()
    }

    fn member_count(&self) -> usize {
        let mut members = 0;
        self.shards().iter().for_each(|shard| shard.if_active(|state| members += state.member_count()));
        members
    }

    /// Counts the groups and members that this node coordinates, for the metrics.
    pub fn count_groups(&self) -> GroupCounts {
        let mut counts = GroupCounts::default();
        for shard in self.shards() {
            shard.count_unless_stalled(|state| {
                counts.shards += 1;
                counts.members += state.member_count();
                for group in state.list_groups(&[], &[]) {
                    *counts.groups.entry((group.group_type, group.state)).or_insert(0) += 1;
                }
            });
        }
        counts
    }

    /// Adapts the shards to a new view of the cluster: opens and unloads shards, changes settings, and removes the
    /// offsets of deleted topics. The thread `hosting` calls it after it has published `next` in place of `before`.
    pub fn published(&self, before: &View, next: &View) {
        self.shards.host(next.topic(OFFSETS_TOPIC));
        // A shard may be loaded before `host` has published it.
        let hosted = |view: &View| view.topic(OFFSETS_TOPIC).map(std::ptr::from_ref);
        if hosted(before) != hosted(next) {
            self.compare_offsets_soon();
        }
        // After `host`, because the limit on records comes from the partition of a shard.
        self.configure(next.image());
        // A view also changes without new metadata, for example when a log moves to another directory.
        if before.image().end() == next.image().end() {
            return;
        }
        let changes = TopicChanges::between(before.image(), next.image());
        if !changes.names.is_empty() {
            self.compare_offsets_soon();
        }
        let has_kept_changed = !Arc::ptr_eq(before.image().deleted_topics(), next.image().deleted_topics());
        for shard in self.shards() {
            shard.contain_panic(|shard| {
                if !changes.deleted.is_empty() {
                    shard.topics_deleted(&changes.deleted);
                }
                if !changes.names.is_empty() {
                    // A step, so that the timers run which groups set. A shard that is out of service will see the
                    // topics when it is loaded.
                    let _ = shard.run(Uuid::ZERO, |state, _| {
                        state.topics_changed(&changes.names);
                        // An adopted topic may have kept offsets.
                        if next.is_rolled_back() {
                            state.kept_topics_changed();
                        }
                    });
                }
                if has_kept_changed {
                    // `run` sets the timer of the shard, but refuses a shard whose log takes no records at the moment.
                    shard.if_active(|state| {
                        state.kept_topics_changed();
                        state.check_undeleted_share_topics(next.image());
                    });
                    // A discarded topic that stays in the record of a share group has no effect.
                    let unkept = if shard.check_writable().is_ok() { &changes.no_longer_kept[..] } else { &[] };
                    let _ = shard.run(Uuid::ZERO, |state, step| state.share_topics_deleted(step, unkept));
                }
            });
        }
    }

    /// Applies the settings of groups in the metadata `image` to all shards.
    fn configure(&self, image: &Image) {
        let mut settings = effective_settings::group_settings(&self.config.settings, image, self.broker());
        // Operators raise `max.message.bytes` of the topic for large groups.
        if let Some(shard) = self.shards().first() {
            let rules = shard.partition().rules(Timestamp::NONE);
            settings.record_bytes_max = rules.max_message_bytes.min(rules.max_segment_bytes) as usize;
        }
        let in_use = &self.shards.context().settings;
        if settings != **in_use.load() {
            // Stored first: a shard that is still loading takes the settings from here when it has finished.
            in_use.store(Arc::new(settings));
            self.shards().iter().for_each(|shard| shard.contain_panic(|shard| shard.configure()));
        }
    }

    /// Returns the shard of a partition of `__consumer_offsets`, if this node leads it.
    pub fn shard(&self, partition: PartitionIndex) -> Option<Arc<HostedShard>> {
        self.shards.shard(partition)
    }

    /// Returns the settings of groups, and those with which `__consumer_offsets` is created.
    pub fn config(&self) -> &GroupCoordinatorConfig {
        &self.config
    }

    /// Returns the losses of records that the groups and queues of this node have shown.
    pub fn losses(&self) -> &Arc<NoticedLosses> {
        &self.losses
    }

    /// Has the committed offsets compared with their logs, as far as these may have lost records.
    pub fn compare_offsets_soon(&self) {
        self.comparison.notify_one();
    }

    pub(crate) async fn comparison_requested(&self) {
        self.comparison.notified().await;
    }

    pub(crate) fn context(&self) -> &Arc<ShardContext<Shard>> {
        self.shards.context()
    }

    pub(crate) fn broker(&self) -> BrokerId {
        self.context().broker
    }

    pub(crate) fn initializations(&self) -> &InitializationQueue {
        &self.initializations
    }
}

/// Does the work of a shard whose timer has expired, such as the removal of members whose session is over. After a
/// panic only this shard loses its state and loads it again.
fn on_timer(shard: &Arc<HostedShard>) {
    shard.contain_panic(HostedShard::timer_expired);
}

/// The topics that were created, deleted or got more partitions between two images of the cluster metadata. Groups
/// must react to them.
#[derive(Default)]
struct TopicChanges {
    deleted: Vec<DeletedTopic>,
    /// The deleted topics that were undeleted or discarded.
    no_longer_kept: Vec<DeletedTopic>,
    /// The names of topics that are new, deleted, or have other or changed partitions.
    names: BTreeSet<Arc<str>>,
}

impl TopicChanges {
    fn between(before: &Image, next: &Image) -> TopicChanges {
        let mut changes = TopicChanges::default();
        // By id, so that a topic that was deleted and created again under its name counts as deleted.
        for topic in next.topics().deleted_since(before.topics()) {
            changes.deleted.push((Arc::clone(&topic.name), topic.id));
            changes.names.insert(Arc::clone(&topic.name));
        }
        let no_longer_kept = before.deleted_topics().missing_from(next.deleted_topics());
        changes.no_longer_kept.extend(no_longer_kept.map(|kept| (Arc::clone(&kept.name), kept.topic_id)));
        for topic in next.topics().changed_since(before.topics()) {
            if before.topic_by_id(topic.id).is_none_or(|old| old.partitions != topic.partitions) {
                changes.names.insert(Arc::clone(&topic.name));
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests;

//! The replicas of a simulated broker: the real partitions, handlers and followers, without threads and sockets.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use api::node::Node;
use api::turn::RequestService;
use config::{ReplicationConfig, TopicConfig};
use controller_runtime::peers::replica_reports::isr_changes;
use controller_runtime::peers::{IsrChange, IsrChangeResults as Alterations, Peers};
use host::{Clock, Rng};
use metadata::decide::{AlterPartitions, AlteredPartition, ReplicaLogs};
use metadata::{Image, Refusal, Topic};
use net::SimConnection;
use record::planted::{self, Bug};
use record::{BrokerId, PartitionIndex, Uuid};
use replica_runtime::hosting::{ReplicaDataLossTracker, inherited_end};
use replica_runtime::log_dirs::Trash;
use replica_runtime::maintenance::scrubber::{RepairRoute, Scrubber, SimulatedExchange};
use replica_runtime::partition::{FlushQueue, IsrChangeQueue, OutOfServiceLog, Partition, TopicSettings};
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::replica_fetcher::{FollowedPartition, FollowerAppender, PartitionKey};
use replica_runtime::view::{HostedPartition, HostedTopic, View};
use storage::{FlushEveryMessageTopics, LastShutdown, Log, LogConfig, LogDir};
use tier_runtime::Tiering;
use wire::messages::fetch::FetchRequest;

use super::follower::SimulatedFetchers;
use super::follower_fetch::FollowerFetchResponse;
use super::{log_writes, node};
use crate::threads::log_maintenance::scrubber;

/// A connection to the real handlers of a simulated broker.
pub type SimulatedConnection = SimConnection<RequestService>;

/// The real handlers of a simulated broker.
#[derive(Clone)]
pub struct SimulatedListener(Arc<Node>);

impl SimulatedListener {
    /// Returns a new connection that has received these request `frames`, and has not served them yet.
    pub fn connect(&self, frames: &[u8]) -> SimulatedConnection {
        let mut connection = SimConnection::open(RequestService::new(&self.0, handlers::table::TABLE), node::ADDRESS);
        connection.receive(frames);
        connection
    }
}

/// The replicas on one simulated broker.
pub struct SimulatedReplicas {
    node: Arc<Node>,
    /// The view that `node` has published.
    view: Arc<View>,
    appender: FollowerAppender,
    integrity: ReplicaDataLossTracker,
    /// `true` once the logs were opened for the first time.
    is_open: bool,
    flush_queue: FlushQueue<Partition>,
    alterations: IsrChangeQueue<Partition>,
    /// The changes of ISRs that are requested at the moment.
    requested: Vec<IsrChange>,
    /// The time of the next search for followers that have fallen behind.
    next_check: Duration,
    leaders: SimulatedFetchers,
    /// The store of tiered storage, if the simulation has one.
    store: Option<Arc<RemoteStore>>,
}

/// The shortest time between two searches for followers that have fallen behind.
const PAUSE: Duration = Duration::from_millis(200);

impl SimulatedReplicas {
    /// Creates the replicas of the broker `this`, which has none yet. A follower that has not caught up for `max_lag`
    /// is out of sync. `dir` is the log directory, with the way in which the last process stopped.
    pub fn new(this: BrokerId, dir: (Arc<LogDir>, LastShutdown), clock: Clock, max_lag: Duration) -> SimulatedReplicas {
        let node = node::assemble(this, Arc::clone(&dir.0), clock);
        let (metrics, settings) = (Arc::clone(&node.metrics), ReplicationConfig { max_lag, ..Default::default() });
        let flush_queue = FlushQueue::new(&node.pools.general, Arc::clone(&metrics), Partition::FLUSH_STEPS);
        let (trash, throttles) = (node.partitions.trash.clone(), Arc::clone(&node.partitions.throttles));
        SimulatedReplicas {
            node,
            view: Arc::default(),
            appender: FollowerAppender { this, settings, trash, throttles, metrics },
            integrity: ReplicaDataLossTracker::read(this, [dir]),
            is_open: false,
            flush_queue,
            alterations: IsrChangeQueue::default(),
            requested: Vec::new(),
            next_check: Duration::ZERO,
            leaders: SimulatedFetchers::default(),
            store: None,
        }
    }

    /// Sets the broker's store for tiered topics. Must be called before the broker opens its logs.
    /// Returns the `Tiering` with which the simulator runs uploads and the other background work.
    pub fn use_store(&mut self, store: RemoteStore, rng: Rng) -> Tiering {
        Tiering {
            store: Arc::clone(self.store.insert(Arc::new(store))),
            published: Arc::clone(&self.node.partitions.published),
            freshness: Arc::clone(self.peers().freshness()),
            trash: self.appender.trash.clone(),
            rng,
            unknown_holders: Default::default(),
        }
    }

    /// Applies newer cluster metadata. `settings` returns the settings of a topic, and `open` the log of a partition
    /// that this broker doesn't have yet. Returns the logs of the partitions that are deleted, or have moved to other
    /// brokers.
    ///
    /// # Errors
    /// Those of `open`, after which the broker must not continue.
    pub fn follow<E>(
        &mut self,
        image: &Arc<Image>,
        settings: impl Fn(&Topic) -> TopicConfig,
        mut open: impl FnMut(PartitionKey, &str, Arc<LogConfig>) -> Result<Log, E>,
    ) -> Result<Vec<(PartitionKey, Log)>, E> {
        if !std::mem::replace(&mut self.is_open, true) {
            self.integrity.before_opening(image);
        }
        let durable = image.topics().iter().filter(|topic| settings(topic).flush_messages == 1);
        let synced = FlushEveryMessageTopics { by_default: false, exceptions: durable.map(|topic| topic.id).collect() };
        self.integrity.before_settings(&synced);
        self.store.iter().for_each(|store| store.configure(image, self.appender.this));
        let before = Arc::clone(&self.view);
        let mut changed = Vec::new();
        for topic in image.topics().iter() {
            let known = before.image().topic_by_id(topic.id);
            if known.is_some_and(|known| Arc::ptr_eq(known, topic)) {
                continue;
            }
            let settings = TopicSettings::new(settings(topic));
            let mut partitions = Vec::new();
            for (index, partition) in topic.partitions() {
                let open_already = before.topic_by_id(topic.id).and_then(|hosted| hosted.open_partition(index));
                partitions.push(match open_already {
                    _ if !partition.replicas.contains(&self.appender.this) => HostedPartition::Elsewhere,
                    Some(open) => HostedPartition::Open(Arc::clone(open)),
                    None => {
                        let log = open((topic.id, index), &topic.name, Arc::clone(settings.log()))?;
                        HostedPartition::Open(self.open(topic, index, Arc::clone(&settings), log))
                    }
                });
            }
            let hosted = HostedTopic { name: Arc::clone(&topic.name), id: topic.id, partitions };
            for partition in hosted.open_partitions() {
                self.store.iter().for_each(|store| {
                    partition.tiering().set_remote_log(image.remote_logs().of_topic(topic.id), store)
                });
                partition.hosting().set_config(Arc::clone(&settings));
            }
            changed.push(hosted);
        }
        let ids: Vec<Uuid> = changed.iter().map(|topic| topic.id).collect();
        self.publish(before.next(Arc::clone(image), changed));
        self.integrity.after_opening(&self.view);
        ids.into_iter().for_each(|id| self.follow_leaders(&before, id));
        self.integrity.update(image, synced);
        self.node.partitions.logs_open.set();
        // A broker may have become active, whose followers can join now.
        self.next_check = self.next_check.min(self.now() + PAUSE);
        let is_gone = |open: &Arc<Partition>| self.partition((open.topic_id(), open.index())).is_none();
        Ok(retired(open_partitions(&before).filter(is_gone)))
    }

    /// Applies the leaders, epochs and replicas of a topic's partitions, and begins to copy those that have a new
    /// leader elsewhere.
    fn follow_leaders(&mut self, before: &View, topic: Uuid) {
        let (this, now) = (self.appender.this, self.now());
        let (Some(hosted), Some(next)) = (self.view.topic_by_id(topic), self.view.image().topic_by_id(topic)) else {
            return;
        };
        let before = before.image().topic_by_id(topic);
        for partition in hosted.open_partitions() {
            let Some(metadata) = next.partition(partition.index()) else { continue };
            let earlier = before.and_then(|topic| topic.partition(partition.index()));
            let earlier = earlier.filter(|earlier| earlier.replicas.contains(&this));
            if earlier == Some(metadata) {
                continue;
            }
            partition.hosting().count_like_controllers(metadata, self.view.image());
            partition.hosting().follow(metadata, this, now);
            let is_new = earlier.is_none_or(|earlier| earlier.leader_epoch != metadata.leader_epoch);
            let is_fetched_anew = is_new || partition.following().is_withdrawn();
            if let Some(leader) = metadata.leader.filter(|leader| is_fetched_anew && *leader != this) {
                let damaged = if is_new { partition.following().drop_damage(metadata, this) } else { Vec::new() };
                damaged.into_iter().for_each(|path| self.appender.trash.add(path, now));
                self.leaders.follow(FollowedPartition::new(&hosted.name, partition, leader, metadata.leader_epoch));
            }
        }
    }

    /// Returns a partition of which this broker has a replica.
    pub fn partition(&self, key: PartitionKey) -> Option<&Arc<Partition>> {
        self.view.topic_by_id(key.0)?.open_partition(key.1)
    }

    /// Returns all partitions of which this broker has a replica, by topic id and index.
    pub fn partitions(&self) -> BTreeMap<PartitionKey, Arc<Partition>> {
        open_partitions(&self.view).map(|partition| ((partition.topic_id(), partition.index()), partition)).collect()
    }

    /// Returns the epoch with which the broker vouches for its logs when it registers; -1 if it can't.
    pub fn continued_epoch(&self) -> i64 {
        if planted::is(Bug::KilledProcessesVouchForNothing) { -1 } else { self.integrity.continued_epoch() }
    }

    /// Describes the logs of the partitions without a leader.
    pub fn leaderless_logs(&self) -> ReplicaLogs {
        self.integrity.doubts().logs_to_report(&self.view, &Default::default(), self.appender.this)
    }

    /// Puts new partitions in the place of those that this broker leads, as the end of a move to another log directory
    /// does. `settings` returns the settings of a topic.
    pub fn move_logs(&mut self, settings: impl Fn(&Topic) -> TopicConfig) {
        let image = Arc::clone(self.view.image());
        let replace = |topic: &Topic, open: &Arc<Partition>| {
            let log = open.is_led_here().then(|| open.hosting().retire_to_move())??;
            let moved = self.open(topic, open.index(), TopicSettings::new(settings(topic)), log);
            if !planted::is(Bug::MovedLogsForgetFollowers) {
                moved.hosting().continue_from(open);
            }
            moved.hosting().follow(topic.partition(open.index())?, self.appender.this, self.now());
            Some(HostedPartition::Open(moved))
        };
        let moved = self.view.topics().filter_map(|hosted| {
            let topic = image.topic_by_id(hosted.id)?;
            let partitions = hosted.partitions.iter().map(|one| match one {
                HostedPartition::Open(open) => replace(topic, open).unwrap_or_else(|| one.clone()),
                other => other.clone(),
            });
            Some(HostedTopic { name: Arc::clone(&hosted.name), id: hosted.id, partitions: partitions.collect() })
        });
        self.publish(self.view.next(Arc::clone(&image), moved.collect()));
    }

    fn publish(&mut self, next: View) {
        self.view = Arc::new(next);
        self.node.partitions.published.store(Arc::clone(&self.view));
    }

    fn open(&self, topic: &Topic, index: PartitionIndex, settings: Arc<TopicSettings>, mut log: Log) -> Arc<Partition> {
        log.set_inherited_end(inherited_end(topic, index));
        let (flush_queue, alterations) = (self.flush_queue.clone(), self.alterations.clone());
        let scrubber = Arc::clone(&self.node.partitions.scrubber);
        Arc::new(Partition::new(index, topic.id, settings, log, flush_queue, alterations, scrubber))
    }

    /// Returns the scrubber of this broker, which checks each segment once in `interval`, and reaches the others by
    /// `exchange`.
    pub fn scrubber(&self, interval: Duration, exchange: SimulatedExchange) -> Scrubber {
        Scrubber { interval, ..scrubber(&self.node, RepairRoute::Simulated(exchange)) }
    }

    /// Compacts the dirtiest log. Returns `false` if no log needs that.
    pub fn compact(&self, rng: &Rng) -> bool {
        log_writes::compact(&self.view, &self.appender, rng)
    }

    /// Returns the files that have left their logs, and wait for their removal.
    pub fn trash(&self) -> &Trash {
        &self.appender.trash
    }

    /// Returns the cluster metadata that are in force, with the open partitions.
    pub fn view(&self) -> &View {
        &self.view
    }

    /// Returns the cluster metadata that are in force.
    pub fn image(&self) -> &Image {
        self.view.image()
    }

    /// Returns the fetches that are due, with their leaders and numbers. `new_number` returns the number of a request.
    pub fn next_fetches(&mut self, new_number: impl FnMut() -> u64) -> Vec<(BrokerId, u64, FetchRequest<'static>)> {
        let epoch = self.broker_epoch();
        self.leaders.next_fetches(&self.appender, epoch, new_number)
    }

    /// Applies the response to a fetch. One that is no longer awaited changes nothing.
    pub fn fetched(&mut self, number: u64, answer: &FollowerFetchResponse) {
        self.leaders.fetched(&self.appender, number, answer);
    }

    /// Returns a new connection that has received these request `frames`, and has not served them yet.
    pub fn connect(&self, frames: &[u8]) -> SimulatedConnection {
        self.listener().connect(frames)
    }

    /// Returns the place at which others connect to this broker.
    pub fn listener(&self) -> SimulatedListener {
        SimulatedListener(Arc::clone(&self.node))
    }

    /// Returns the part of the node that has the lease and the session of its broker.
    pub fn peers(&self) -> &Peers {
        &self.node.cluster.peers
    }

    /// Returns the next request to change ISRs. Only one is under way at a time; pass its result to
    /// [`SimulatedReplicas::altered`].
    pub fn next_alterations(&mut self) -> Option<AlterPartitions> {
        if !self.requested.is_empty() {
            return None;
        }
        let mut partitions = match pin!(self.alterations.take()).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(queued) => queued,
            Poll::Pending if self.now() >= self.next_check => {
                self.next_check = self.now() + (self.appender.settings.max_lag / 2).max(PAUSE);
                open_partitions(&self.view).filter(|partition| partition.is_led_here()).collect()
            }
            Poll::Pending => return None,
        };
        partitions.sort_by_key(|partition| (partition.topic_id(), partition.index()));
        self.requested = isr_changes::wanted(partitions, self.view.image(), self.appender.settings.max_lag, self.now());
        (!self.requested.is_empty())
            .then(|| isr_changes::intent(&self.requested, self.appender.this, self.broker_epoch()))
    }

    /// Tells the leaders the results of their latest request; `None` if no controller has answered.
    pub fn altered(&mut self, results: Option<Vec<Result<AlteredPartition, Refusal>>>) {
        let wanted = std::mem::take(&mut self.requested);
        let outcomes =
            results.map_or_else(Alterations::new, |results| isr_changes::outcomes_of_reply(results, &wanted));
        if !isr_changes::settle(&wanted, outcomes, &self.alterations) {
            self.next_check = self.next_check.min(self.now() + PAUSE);
        }
    }

    /// Stores the high watermarks for the next checkpoint of the log directory, and lists the segments.
    pub fn prepare_checkpoints(&self) {
        open_partitions(&self.view).for_each(|partition| partition.note_high_watermark());
        open_partitions(&self.view).for_each(|partition| partition.upkeep().update_inventory());
    }

    /// Takes all partitions out of service, and returns their logs to be closed.
    pub fn close(self) -> Vec<Log> {
        self.prepare_checkpoints();
        retired(open_partitions(&self.view)).into_iter().map(|(_, log)| log).collect()
    }

    /// Returns the epoch of this broker's registration; -1 if the metadata don't have it.
    fn broker_epoch(&self) -> i64 {
        self.view.image().broker(self.appender.this).map_or(-1, |broker| broker.epoch)
    }

    fn now(&self) -> Duration {
        self.appender.clock().monotonic()
    }
}

fn open_partitions(view: &View) -> impl Iterator<Item = Arc<Partition>> {
    view.topics().flat_map(|topic| topic.open_partitions()).map(Arc::clone)
}

/// Takes partitions out of service. Returns their logs, by topic id and index.
fn retired(partitions: impl Iterator<Item = Arc<Partition>>) -> Vec<(PartitionKey, Log)> {
    let mut logs: Vec<_> = partitions
        .filter_map(|partition| match partition.hosting().retire() {
            OutOfServiceLog::Log(log) => Some(((partition.topic_id(), partition.index()), log)),
            OutOfServiceLog::Already | OutOfServiceLog::Broken => None,
        })
        .collect();
    logs.sort_by_key(|(key, _)| *key);
    logs
}

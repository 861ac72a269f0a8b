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
use metadata::{Image, Refusal};
use net::SimConnection;
use record::planted::{self, Bug};
use record::{BrokerId, Uuid};
use replica_runtime::hosting::{HostedLogs, LocalReplicas, LogOpener, ReplicaDataLossTracker, ViewChange};
use replica_runtime::log_dirs::Trash;
use replica_runtime::maintenance::scrubber::{RepairRoute, Scrubber, SimulatedExchange};
use replica_runtime::partition::{IsrChangeQueue, Partition};
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::replica_fetcher::{FollowerAppender, PartitionKey};
use replica_runtime::topic_copies::TopicCopies;
use replica_runtime::view::View;
use storage::{LastShutdown, LogDir};
use tier_runtime::Tiering;
use wire::messages::fetch::FetchRequest;

use super::follower::SimulatedFetchers;
use super::follower_fetch::FollowerFetchResponse;
use super::{log_writes, node};
use crate::threads::log_maintenance::scrubber;

/// The shortest time between two searches for followers that have fallen behind.
const PAUSE: Duration = Duration::from_millis(200);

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

/// The settings and the disk with which the process of a simulated broker starts.
pub struct SimulatedBrokerOptions {
    pub id: BrokerId,
    /// The one log directory of the broker.
    pub dir: Arc<LogDir>,
    /// The way in which the last process has left `dir`.
    pub stop: LastShutdown,
    pub clock: Clock,
    /// The time after which a follower that has not caught up is out of sync.
    pub max_lag: Duration,
    /// The settings of topics without own values.
    pub topic_defaults: TopicConfig,
    /// The store for tiered topics, if the simulation has one.
    pub store: Option<RemoteStore>,
}

/// The replicas on one simulated broker.
pub struct SimulatedReplicas {
    node: Arc<Node>,
    local: LocalReplicas,
    /// The view that `node` has published.
    view: Arc<View>,
    appender: FollowerAppender,
    alterations: IsrChangeQueue<Partition>,
    /// The changes of ISRs that are requested at the moment.
    requested: Vec<IsrChange>,
    /// The time of the next search for followers that have fallen behind.
    next_check: Duration,
    leaders: SimulatedFetchers,
}

impl SimulatedReplicas {
    /// Creates the replicas of a broker. Its logs stay closed until [`SimulatedReplicas::apply`].
    pub fn new(options: SimulatedBrokerOptions) -> SimulatedReplicas {
        let SimulatedBrokerOptions { id, dir, stop, clock, max_lag, topic_defaults, store } = options;
        let (node, replication) = node::assemble(id, Arc::clone(&dir), clock.clone(), store);
        let partitions = &node.partitions;
        let alterations = replication.alterations.clone();

        let metrics = Arc::clone(&node.metrics);
        let opener =
            LogOpener { dirs: Arc::clone(&partitions.log_dirs), stops: vec![stop], threads: 1, clock, metrics };
        let pools = vec![Arc::clone(&node.pools.general)];
        let local = LocalReplicas {
            logs: HostedLogs::new(opener, id, topic_defaults, Vec::new(), pools, partitions.trash.clone(), replication),
            integrity: ReplicaDataLossTracker::read(id, [(dir, stop)]),
            published: Arc::clone(&partitions.published),
        };
        let appender = FollowerAppender {
            this: id,
            settings: ReplicationConfig { max_lag, ..Default::default() },
            trash: partitions.trash.clone(),
            throttles: Arc::clone(&partitions.throttles),
            metrics: Arc::clone(&node.metrics),
        };

        SimulatedReplicas {
            node,
            local,
            view: Arc::default(),
            appender,
            alterations,
            requested: Vec::new(),
            next_check: Duration::ZERO,
            leaders: SimulatedFetchers::default(),
        }
    }

    /// Returns the `Tiering` with which the simulator runs uploads and the other background work.
    pub fn tiering(&self, rng: Rng) -> Tiering {
        Tiering {
            store: Arc::clone(&self.node.partitions.remote_store),
            published: Arc::clone(&self.node.partitions.published),
            freshness: Arc::clone(self.peers().freshness()),
            trash: self.appender.trash.clone(),
            rng,
            unknown_holders: Default::default(),
        }
    }

    /// Replaces the settings of topics without own values, from the next metadata on.
    pub fn set_topic_defaults(&mut self, defaults: TopicConfig) {
        self.local.logs.set_static_defaults(defaults);
    }

    /// Does the work of the thread `hosting` for newer cluster metadata. The logs open with the first `image` that has
    /// the registration of the process `incarnation`.
    pub fn apply(&mut self, image: &Arc<Image>, incarnation: Uuid) {
        let is_open = self.is_open();
        let announce = announce_to(&mut self.view, &mut self.leaders);
        if is_open {
            self.local.apply(image, announce);
        } else if let Some(opened) = self.local.open(image, incarnation, [], announce) {
            opened.expect("only several log directories can have a log twice");
            self.node.partitions.logs_open.set();
        }
        // A broker may have become active, whose followers can join now.
        self.next_check = self.next_check.min(self.now() + PAUSE);
    }

    /// Returns whether the broker has opened its logs.
    pub fn is_open(&self) -> bool {
        self.node.partitions.logs_open.is_open()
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
        if planted::is(Bug::KilledProcessesVouchForNothing) { -1 } else { self.local.integrity.continued_epoch() }
    }

    /// Describes the logs of the partitions without a leader.
    pub fn leaderless_logs(&self) -> ReplicaLogs {
        self.local.integrity.doubts().logs_to_report(&self.view, &Default::default(), self.appender.this)
    }

    /// Puts new partitions in the place of those that this broker leads, as the end of a move to another log directory
    /// does.
    pub fn move_logs(&mut self) {
        for partition in self.partitions().into_values().filter(|partition| partition.is_led_here()) {
            if let Some(log) = partition.retire_to_move() {
                self.local.serve_moved_log(&partition, log, announce_to(&mut self.view, &mut self.leaders));
            }
        }
    }

    /// Returns the part of the broker that inspects and stages logs for forks and undeletes.
    pub fn topic_copies(&self) -> TopicCopies {
        TopicCopies::new(Arc::clone(&self.node.partitions.log_dirs), self.appender.clock().clone())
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

    /// Does the periodic work before a checkpoint of the log directory: opens offline replicas, removes deleted files,
    /// notes the high watermarks, and lists the segments.
    pub fn prepare_checkpoints(&mut self) {
        if self.view.offline_replicas() > 0 {
            self.local.open_offline(announce_to(&mut self.view, &mut self.leaders));
        }
        self.trash().remove_due(self.now());
        for partition in self.partitions().values() {
            partition.note_high_watermark();
            partition.update_inventory();
        }
    }

    /// Closes all logs, and marks the shutdown as a clean one if that succeeds.
    pub fn close(mut self) {
        self.local.close();
    }

    /// Returns the epoch of this broker's registration; -1 if the metadata don't have it.
    fn broker_epoch(&self) -> i64 {
        self.view.image().broker(self.appender.this).map_or(-1, |broker| broker.epoch)
    }

    fn now(&self) -> Duration {
        self.appender.clock().monotonic()
    }
}

/// Returns the function that passes a new view to the parts of a simulated broker.
fn announce_to(view: &mut Arc<View>, fetchers: &mut SimulatedFetchers) -> impl FnOnce(ViewChange<'_>) {
    |change| {
        *view = Arc::clone(change.next);
        for followed in change.followed {
            fetchers.follow(followed);
        }
    }
}

fn open_partitions(view: &View) -> impl Iterator<Item = Arc<Partition>> {
    view.topics().flat_map(|topic| topic.open_partitions()).map(Arc::clone)
}

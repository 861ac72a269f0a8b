//! The connections from this node to the other nodes of the cluster, and everything that runs over them.
//!
//! All of it runs on the thread `peers`. A single node has no such thread.

mod all_controllers;
mod broker_lifecycle;
mod clock_comparison;
mod forwarded_config_changes;
mod forwarding;
mod last_quorum_contact;
mod liveness_probes;
mod metadata_fetcher;
mod quorum_health;
mod raft_transport;
pub mod replica_reports;
mod stall_reports;
mod thread;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::Duration;

use config::ClusterTimeouts;
use host::Clock;
use metadata::records::RegisterControllerRecord;
use metadata::{Image, Voter};
use net::outgoing::{Address, ClientSecurity, ConnectOptions, Links};
use parking_lot::Mutex;
use record::{BrokerId, Uuid};
use replica_runtime::leadership_lease::BrokerLease;
use replica_runtime::metadata_freshness::MetadataFreshness;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use wire::messages::api_versions::ApiVersion;

use crate::control::{MetadataControlHandle, QuorumState};
use crate::membership::accidental_bootstrap_detection::ForeignClusterCalls;
use crate::membership::fatal_error::ClusterError;
use crate::membership::first_nodes::FirstNodes;
use crate::membership::first_write_hold::FirstWriteHold;
use crate::membership::quorum_roster_exchange::{QuorumRosterExchange, RosterExchangeContext};
pub use all_controllers::NoAnswer;
pub use broker_lifecycle::{BrokerLifecycleContext, LifecycleEnd};
use clock_comparison::ClockReports;
pub use forwarding::{ForwardedClient, decision};
use last_quorum_contact::LastQuorumContactTimes;
pub use last_quorum_contact::QuorumHealth;
pub use metadata_fetcher::MetadataFetcher;
pub use raft_transport::PROTOCOL_VERSION;
use raft_transport::RaftTransport;
pub use replica_reports::{IsrChange, IsrChangeResults, IsrUpdateContext, ReplicaDirs};
pub use stall_reports::StallReporter;

/// The largest response that another node may send, in bytes.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// The words in the client ids of nodes that name the purpose of a connection, as in `ottla-node-1`.
const PURPOSES: [&str; 7] = ["node", "follower", "transactions", "queues", "scrubber", "audit", "watchdog"];

/// Returns whether a node connects to others with this client id. Anybody can use it, so it proves nothing.
pub fn is_client_id(client_id: &str) -> bool {
    let purpose = client_id.strip_prefix("ottla-").and_then(|rest| rest.split_once('-'));
    purpose.is_some_and(|(purpose, _)| PURPOSES.contains(&purpose))
}

/// The other nodes of the cluster. Clones are handles to the same connections.
#[derive(Clone)]
pub struct Peers(Arc<SharedPeerState>);

struct SharedPeerState {
    node: BrokerId,
    cluster: Uuid,
    /// The settings of connections to other nodes. Their time-outs are short, so that a frozen controller is noticed
    /// before the sessions of brokers expire.
    connect: ConnectOptions,
    /// The name of the listener at which this node connects to others, where they have it.
    listener: Arc<str>,
    /// The pause after the first failed attempt to connect to another node.
    retry_backoff: Duration,
    /// The longest time that a client's request waits for the response of the active controller.
    client_timeout: Duration,
    quorum: watch::Receiver<Arc<QuorumState>>,
    /// The active controller, and the addresses at which it takes requests of other nodes.
    active: watch::Sender<Option<ActiveController>>,
    control: Arc<OnceLock<MetadataControlHandle>>,
    /// The part of this node in the quorum, with its present addresses.
    own: OnceLock<Voter>,
    roster_exchange: OnceLock<Arc<QuorumRosterExchange>>,
    foreign_calls: ForeignClusterCalls,
    first_nodes: FirstNodes,
    first_write_hold: FirstWriteHold,
    /// The registration of this node's controller; empty if the node has none.
    controller: OnceLock<RegisterControllerRecord>,
    /// The lifecycle that keeps the broker registered, until the thread `peers` takes them.
    lifecycle: Mutex<Option<BrokerLifecycleContext>>,
    /// The end of the broker's lifecycle; `None` while it lives.
    end: watch::Sender<Option<LifecycleEnd>>,
    /// The reason why this node can't serve in its cluster any longer; `None` while it can.
    cluster_error: watch::Sender<Option<ClusterError>>,
    /// The APIs of the active controller with their versions; empty on the node that has it.
    controllers_apis: watch::Sender<Vec<ApiVersion>>,
    /// The time in milliseconds on the monotonic clock from which the broker counts as fenced, unless another heartbeat
    /// is accepted.
    fenced_from: AtomicU64,
    lease: Arc<BrokerLease>,
    freshness: Arc<MetadataFreshness>,
    /// `false` if the operator has chosen a session timeout, which then is the only limit for silence.
    suspects_silent: bool,
    /// The times at which this node has heard from the quorum.
    contact: Mutex<LastQuorumContactTimes>,
    clocks: ClockReports,
    stopping: watch::Sender<bool>,
    thread: Mutex<Option<PeersThread>>,
    running: OnceLock<PeerRuntime>,
}

/// The way in which a node connects to others.
pub struct PeerConnectOptions {
    /// The protection of the connections.
    pub protection: ClientSecurity,
    /// The name of the listener for nodes, which all nodes have.
    pub listener: String,
}

/// The active controller, as this node knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ActiveController {
    pub node: BrokerId,
    /// The addresses at which the controller takes requests of other nodes.
    pub addresses: Vec<Address>,
}

/// The parts that exist once the thread `peers` runs.
struct PeerRuntime {
    runtime: Handle,
    /// The connections for this broker's own requests to the active controller.
    controllers: Links,
    /// The connections for heartbeats, which must not wait behind requests that need a decision.
    heartbeats: Links,
    /// The connections for requests of clients to the active controller. They may take long, and a node responds in the
    /// order of the requests, so heartbeats must not wait behind them.
    forwarding: Links,
    transport: RaftTransport,
}

struct PeersThread {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl Peers {
    /// Creates the handle of the node `node`, without any connection yet.
    pub fn new(
        node: BrokerId,
        cluster: Uuid,
        connecting: PeerConnectOptions,
        times: &ClusterTimeouts,
        quorum: watch::Receiver<Arc<QuorumState>>,
    ) -> Peers {
        let connect = ConnectOptions {
            client_id: format!("ottla-node-{node}"),
            software: "ottla",
            connect_timeout: times.metadata_request_timeout,
            request_timeout: times.metadata_request_timeout,
            max_response_bytes: RESPONSE_BYTES_MAX,
            protection: connecting.protection,
        };
        Peers(Arc::new(SharedPeerState {
            node,
            cluster,
            connect,
            listener: connecting.listener.into(),
            retry_backoff: times.metadata_retry_backoff,
            client_timeout: times.request_timeout,
            quorum,
            active: watch::Sender::new(None),
            control: Arc::default(),
            own: OnceLock::new(),
            roster_exchange: OnceLock::new(),
            foreign_calls: ForeignClusterCalls::default(),
            first_nodes: FirstNodes::default(),
            first_write_hold: FirstWriteHold::default(),
            controller: OnceLock::new(),
            lifecycle: Mutex::default(),
            end: watch::Sender::new(None),
            cluster_error: watch::Sender::new(None),
            controllers_apis: watch::Sender::new(Vec::new()),
            fenced_from: AtomicU64::new(u64::MAX),
            lease: Arc::default(),
            freshness: Arc::default(),
            suspects_silent: times.suspects_silent,
            contact: Mutex::default(),
            clocks: ClockReports::default(),
            stopping: watch::Sender::new(false),
            thread: Mutex::default(),
            running: OnceLock::new(),
        }))
    }

    /// Returns whether this node logs in at other nodes.
    pub fn log_in(&self) -> bool {
        self.0.connect.protection.sasl.is_some()
    }

    /// Returns whether this node connects to other nodes by TLS.
    pub fn use_tls(&self) -> bool {
        self.0.connect.protection.tls.is_some()
    }

    /// Sets the handle to this node's own controller. Must be called before messages arrive.
    pub fn set_control(&self, control: MetadataControlHandle) {
        // Locked so that a start at the same time either finds the handle or has ended.
        let _thread = self.0.thread.lock();
        let _ = self.0.control.set(control);
        self.begin_probes();
    }

    /// Sets the part of this node in the quorum. Must be called before [`Peers::start`].
    pub fn set_own(&self, own: Voter, origin: RosterExchangeContext) {
        let SharedPeerState { cluster, listener, quorum, control, cluster_error, .. } = &*self.0;
        let _ = self.0.own.set(own.clone());
        let _ = self.0.roster_exchange.set(Arc::new(QuorumRosterExchange {
            origin,
            cluster: *cluster,
            own,
            listener: Arc::clone(listener),
            quorum: quorum.clone(),
            control: Arc::clone(control),
            errors: cluster_error.clone(),
            has_vacated: Default::default(),
            cluster_acls: Mutex::default(),
        }));
    }

    /// Returns the side of this node in exchanges of rosters; `None` if its controllers are those of Apache Kafka.
    pub fn roster_exchange(&self) -> Option<&Arc<QuorumRosterExchange>> {
        self.0.roster_exchange.get()
    }

    /// Returns the nodes that have waited for this one to bootstrap the cluster.
    pub fn first_nodes(&self) -> &FirstNodes {
        &self.0.first_nodes
    }

    /// Returns the hold of the first writes of clients, which lets the nodes of another cluster call first.
    #[inline]
    pub fn first_write_hold(&self) -> &FirstWriteHold {
        &self.0.first_write_hold
    }

    /// Returns the calls of nodes that belong to another cluster.
    #[inline]
    pub fn foreign_calls(&self) -> &ForeignClusterCalls {
        &self.0.foreign_calls
    }

    /// Sets the registration of this node's controller. Must be called before [`Peers::start`].
    pub fn set_controller(&self, controller: RegisterControllerRecord) {
        let _ = self.0.controller.set(controller);
    }

    /// Sets the lifecycle that keeps the broker registered, from [`Peers::start`] on. The thread `peers` may run
    /// already, because a controller that starts again answers the others at once.
    pub fn set_lifecycle(&self, lifecycle: BrokerLifecycleContext) {
        // Locked so that a start at the same time either finds the lifecycle or has ended.
        let _thread = self.0.thread.lock();
        match self.0.running.get() {
            Some(_) => self.keep_registered(lifecycle),
            None => *self.0.lifecycle.lock() = Some(lifecycle),
        }
    }

    /// Waits until this node's broker is in service: registered by the process with the id `incarnation`, and not
    /// fenced. `images` receives the cluster metadata that the node has applied. Returns at once on a node without
    /// other nodes.
    pub async fn in_service(&self, incarnation: Uuid, mut images: watch::Receiver<Arc<Image>>) {
        let node = self.0.node;
        let is_in_service = |image: &Arc<Image>| {
            image.broker(node).is_some_and(|broker| broker.incarnation == incarnation && !broker.fenced)
        };
        if self.0.running.get().is_some() {
            // Fails when the node stops, which its owner notices.
            let _ = images.wait_for(is_in_service).await;
        }
    }

    /// Returns whether the session of this node's broker has ended, because no controller accepts its heartbeats. `now`
    /// is the time on the monotonic clock. A node that the others can't reach doesn't learn from its metadata that it
    /// is fenced.
    pub fn has_lost_session(&self, now: Duration) -> bool {
        now.as_millis() >= u128::from(self.0.fenced_from.load(Ordering::Relaxed))
    }

    /// Sets the time on the monotonic clock at which the broker's session ends, unless another heartbeat is accepted.
    pub fn set_session_end(&self, fenced_from: Duration) {
        self.0.fenced_from.store(fenced_from.as_millis() as u64, Ordering::Relaxed);
    }

    /// Takes the time in a heartbeat that this node's controller has accepted from `broker`, and checks `clock`, that
    /// of this node. Returns the middle times of the nodes, for the response.
    pub fn compare_clocks(&self, broker: BrokerId, clock_ms: i64, clock: &Clock, image: &Image) -> [i64; 2] {
        self.0.clocks.report((broker, clock_ms), (self.0.node, clock), image)
    }

    /// Returns the lease of this node's broker.
    pub fn lease(&self) -> &Arc<BrokerLease> {
        &self.0.lease
    }

    /// Returns the age of this node's metadata, which heartbeats measure.
    pub fn freshness(&self) -> &Arc<MetadataFreshness> {
        &self.0.freshness
    }

    /// Waits until the lifecycle of this node's broker has ended: the node stops, or the controllers don't accept the
    /// broker.
    pub async fn lifecycle_ended(&self) -> LifecycleEnd {
        let mut end = self.0.end.subscribe();
        let ended = end.wait_for(Option::is_some).await.expect("the sender lives as long as this handle");
        ended.expect("the wait ended with an end")
    }

    /// Ends the thread `peers` and all its connections.
    pub fn stop(&self) {
        let thread = self.0.thread.lock().take();
        let Some(PeersThread { stop, thread }) = thread else { return };
        let _ = stop.send(());
        if thread.join().is_err() {
            tracing::error!("the thread for connections to other nodes panicked");
        }
    }

    /// Sends messages to the controllers of other nodes. Doesn't wait.
    pub fn send(&self, messages: Vec<quorum::RaftMessage>) {
        if self.start_or_log() {
            self.running().transport.send(messages);
        }
    }

    /// Starts the thread `peers` like [`Peers::start`]. Returns whether it runs, and logs the reason otherwise.
    pub fn start_or_log(&self) -> bool {
        let log = |error: &_| tracing::error!(%error, "cannot start the thread for connections to other nodes");
        self.start().inspect_err(log).is_ok()
    }

    /// Returns the runtime of the thread `peers`, which must run.
    pub fn runtime(&self) -> &Handle {
        &self.running().runtime
    }

    /// Replaces the active controller, which the node has learned from its quorum or by fetching the metadata log.
    fn set_active(&self, active: Option<ActiveController>) {
        // The links first: a request that the change wakes looks its link up at once.
        if let Some(ActiveController { node, addresses }) = &active {
            let running = self.running();
            for links in [&running.controllers, &running.heartbeats, &running.forwarding] {
                links.replace_nodes([(node.0, addresses.clone())]);
            }
        }
        self.0.active.send_if_modified(|known| {
            let is_new = *known != active;
            *known = active;
            is_new
        });
    }

    fn running(&self) -> &PeerRuntime {
        self.0.running.get().expect("the thread `peers` runs")
    }

    fn control(&self) -> &MetadataControlHandle {
        self.0.control.get().expect("the control handle is set before the first connection")
    }
}

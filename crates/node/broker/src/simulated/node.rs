//! Assembles a real [`Node`] around simulated replicas, so that the real handlers of Produce and Fetch serve them.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, LazyLock};

use api::clients::Clients;
use api::log_levels::LogLevels;
use api::node::Node;
use api::thread_pools::ThreadPools;
use arc_swap::ArcSwap;
use config::{Config, StartupConfigSources};
use controller_runtime::Cluster;
use controller_runtime::control::{MetadataApplierInbox, MetadataControlHandle, QuorumState, QuorumWatch};
use controller_runtime::log_dir_moves::LogDirMoves;
use controller_runtime::membership::peer_admission::PeerAdmission;
use controller_runtime::peers::{PeerConnectOptions, Peers};
use host::{Clock, Disk, Rng, SimClock, SimDisk};
use metrics::Metrics;
use net::outgoing::ClientSecurity;
use record::{BrokerId, Uuid};
use registry_runtime::RegistryRuntime;
use replica_runtime::Partitions;
use replica_runtime::fetch::FetchSessions;
use replica_runtime::hosting::ReplicationContext;
use replica_runtime::log_dirs::{LogDirs, Trash};
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::view::View;
use security::NodeSecurityState;
use security::quotas::Quotas;
use storage::LogDir;
use tokio::sync::watch;

use crate::start::connection_security::{NodeSecurity, NodeSecuritySources};
use crate::start::coordinators::{CoordinatorParts, StartedCoordinators, start_coordinators};
use crate::start::discovery::cluster_search::ClusterPlacement;
use crate::start::replication::replication_parts;

/// The address of the one listener, and that of all clients. No socket has it.
pub(super) const ADDRESS: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 9092);

/// The settings of a node without a configuration.
static DEFAULTS: LazyLock<Config> =
    LazyLock::new(|| Config::load(&StartupConfigSources::default()).expect("the defaults are valid").config);

/// Coordinators without shards, which a [`Node`] must have. All simulated nodes share them, because they have threads.
static IDLE_COORDINATORS: LazyLock<StartedCoordinators> = LazyLock::new(|| {
    let (config, published, pools) = (DEFAULTS.clone(), Arc::default(), ThreadPools::inline());
    let metrics = Metrics::new(Clock::sim(SimClock::at(0)));
    let trash = Trash::new(Disk::sim(SimDisk::new()), Arc::clone(&pools.general));
    let (_, routes) =
        replication_parts((&config, record::Uuid::ZERO), &ClientSecurity::default(), &published, &trash, &metrics);
    let parts =
        CoordinatorParts { to_coordinators: routes.to_coordinators, to_queues: routes.to_queues, pools: &pools };
    let (dirs, peers) = (Arc::new(LogDirs::none()), peers(&config, watch::channel(Arc::default()).1));
    start_coordinators(&config, &published, &metrics, (&trash, &dirs), &peers, parts).expect("threads can be started")
});

/// Returns a node without partitions and without a lease, whose one log directory is `dir`. Also returns the parts with
/// which it opens its logs.
pub(super) fn assemble(
    id: BrokerId,
    dir: Arc<LogDir>,
    clock: Clock,
    store: Option<RemoteStore>,
) -> (Arc<Node>, ReplicationContext) {
    let mut config = DEFAULTS.clone();
    (config.node_id, config.cluster.takes_nodes) = (id, true);
    let (published, pools, metrics) = (Arc::default(), ThreadPools::inline(), Metrics::new(clock.clone()));
    let (rng, trash) =
        (Rng::seeded(clock.now_ms().cast_unsigned()), Trash::new(dir.disk().clone(), Arc::clone(&pools.general)));
    let (mut replication, routes) =
        replication_parts((&config, record::Uuid::ZERO), &ClientSecurity::default(), &published, &trash, &metrics);
    if let Some(store) = store {
        replication.remote_store = Arc::new(store);
    }
    let security = security(&config, dir.disk(), (&clock, &rng), &published);
    let log_dirs = Arc::new(LogDirs::new(vec![dir], None, false));
    let cluster = cluster(&config, &log_dirs, &published);
    cluster.peers.lease().end();
    let partitions = Partitions {
        published,
        log_dirs,
        trash,
        logs_open: Arc::default(),
        may_be_replaced: AtomicBool::new(false),
        to_brokers: routes.to_brokers,
        fetch_sessions: FetchSessions::new(config.fetch_sessions_max),
        replica_fetchers: replication.followers.clone(),
        remote_store: Arc::clone(&replication.remote_store),
        throttles: Arc::clone(&replication.throttles),
        scrubber: Arc::clone(&replication.scrubber),
        cleaner: Arc::default(),
    };
    let node = Arc::new(Node {
        clients: Clients::new(&config, &clock),
        coordinators: IDLE_COORDINATORS.handles.clone(),
        queues: IDLE_COORDINATORS.queues.clone(),
        registry: Arc::new(RegistryRuntime::default()),
        links: Default::default(),
        log_levels: LogLevels::default(),
        config,
        clock,
        rng,
        pools,
        partitions,
        cluster,
        security,
        metrics,
    });
    (node, replication)
}

/// Returns the protection of a listener without encryption and logins.
fn security(
    config: &Config,
    disk: &Disk,
    (clock, rng): (&Clock, &Rng),
    published: &Arc<ArcSwap<View>>,
) -> NodeSecurityState {
    let placement = ClusterPlacement {
        node: config.node_id,
        cluster: None,
        directory: Uuid::ZERO,
        controllers: Vec::new(),
        names_others: false,
        waiting_nodes: 0,
        only_follows: false,
        continues_kafka: false,
    };
    let sources = NodeSecuritySources {
        disk,
        config,
        serve: None,
        login: None,
        authority: None,
        placement: &placement,
        addresses: &[ADDRESS],
        clock,
        rng,
        image: Arc::default(),
        published,
    };
    let NodeSecurity { authentication, certificates, .. } =
        NodeSecurity::open(&sources).expect("a plain listener reads no files");
    NodeSecurityState { authentication, certificates, audit: None, quotas: Quotas::new(clock.clone(), config.quotas) }
}

/// Returns a place in a cluster without a controller and without connections: the simulator has both.
fn cluster(config: &Config, log_dirs: &Arc<LogDirs>, published: &Arc<ArcSwap<View>>) -> Cluster {
    let control = MetadataControlHandle::without_controller(MetadataApplierInbox::default());
    let quorum: watch::Receiver<Arc<QuorumState>> = watch::channel(Arc::default()).1;
    let peer_admission = PeerAdmission::new(config, &[ADDRESS], true, &quorum.borrow().status);
    Cluster {
        events: Default::default(),
        stalled_disks: Default::default(),
        id: Uuid::ZERO,
        directory_id: Uuid::ZERO,
        log_dir_moves: LogDirMoves::new(log_dirs, published, control.clone()).expect("one directory needs no thread"),
        control,
        quorum: QuorumWatch::new(quorum.clone()),
        metadata_log: Default::default(),
        peers: peers(config, quorum),
        peer_admission,
        pending_nodes: Default::default(),
        producer_ids: Default::default(),
    }
}

fn peers(config: &Config, quorum: watch::Receiver<Arc<QuorumState>>) -> Peers {
    let connecting = PeerConnectOptions { protection: ClientSecurity::default(), listener: String::new() };
    Peers::new(config.node_id, Uuid::ZERO, connecting, &config.cluster.times, quorum)
}

//! Starts a node: reads the configuration, locks and identifies the data directories, opens the logs, and only then
//! serves clients.

pub mod bootstrap_decision;
mod config_files_and_initial_users;
pub mod connection_security;
pub mod coordinators;
pub mod directories;
pub mod discovery;
pub mod error;
pub mod kafka_data_dir_takeover;
pub mod meta_properties;
pub mod metadata_source;
mod removed_node;
pub mod replication;
mod sockets;
pub mod threads;

use std::convert::Infallible;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use api::clients::Clients;
use api::links::LinkService;
use api::log_levels::LogLevels;
use api::node::{Node, random_id};
use api::thread_pools::ThreadPools;
use api::turn::RequestService;
use arc_swap::ArcSwap;
use config::{AuthorizerMode, Config, StartupConfigSources};
use controller_runtime::Cluster;
use controller_runtime::control::{ControllerThread, QuorumWatch};
use controller_runtime::events::EventFilesThread;
use controller_runtime::features;
use controller_runtime::log_dir_moves::LogDirMoves;
use controller_runtime::membership::advertised_addresses::endpoints;
use controller_runtime::membership::joining_node_ids::UnregisteredJoinedNodes;
use controller_runtime::membership::peer_admission::PeerAdmission;
use controller_runtime::peers::{BrokerLifecycleContext, LifecycleEnd, MetadataFetcher, ReplicaDirs};
use controller_runtime::producer_ids::ProducerIdAllocator;
use controller_runtime::stalled_disks::StalledDisk;
use controller_runtime::stalled_disks::StalledDisks;
use coordinator_runtime::group_lag::LagMeter;
use host::{Clock, Disk, Rng};
use metadata::Image;
use metadata::decide::RegisterBroker;
use metrics::Metrics;
use net::http::HttpServer;
use record::Uuid;
use registry_runtime::RegistryRuntime;
use replica_runtime::Partitions;
use replica_runtime::fetch::FetchSessions;
use replica_runtime::log_dirs::Trash;
use replica_runtime::view::View;
use security::NodeSecurityState;
use tokio::sync::watch;

use crate::console::ConsolePlan;
use crate::monitoring::{MonitoredNode, MonitoredServices, history_sampler, http_endpoints};
use crate::running_node::{CoordinatorThreads, RunningNode};
use crate::threads::audit::{AuditThreads, UnstartedAuditLog};
use crate::threads::hosting::LogHostingThread;
use crate::threads::log_maintenance::LogMaintenanceThreads;
use crate::threads::watchdog::WatchdogThread;
use connection_security::{NodeSecurity, NodeSecuritySources};
use coordinators::CoordinatorParts;
use directories::DataDirectories;
use discovery::certificate_request::{CertificateRequestOptions, get_certificate};
use discovery::cluster_search::{ClusterDiscoveryContext, ClusterPlacement};
use error::StartError;
use kafka_data_dir_takeover::ReplacedKafkaNodeRole;
use replication::{BrokerRoutes, replication_parts};
use security::authentication::{DelegationTokenSecrets, InterNodeCredentials, JwksThread, ScramUser};
use security::encryption::{CertificateRenewalThread, EncryptedListener, Encryption, ServeCertificateOptions};
use security::listeners::insecure::{self, ListenerSecurityLevel};
use security::quotas::Quotas;
use sockets::ListeningSockets;
use threads::{RunningNodeThreads, ThreadParts, start_threads};

/// The longest time for which a start waits until the controllers know the log directories of its replicas.
const DIRECTORIES_MAX: Duration = Duration::from_secs(5);

/// The time between two warnings of a starting node that hears no active controller.
const UNHEARD_WARNING_EVERY: Duration = Duration::from_secs(15);

/// A function that returns the links of a node. The receiver changes with each view of the cluster.
pub type StartLinks = fn(&Arc<Node>, watch::Receiver<Arc<Image>>) -> Arc<dyn LinkService>;

/// The options with which `ottla serve` starts a node. Without `Debug`, because they may have passwords.
#[derive(Clone, Default)]
pub struct ServeOptions {
    /// The path of a `server.properties` (`--config`); `None` for the defaults.
    pub config_file: Option<PathBuf>,
    /// The names and values of all environment variables.
    pub environment: Vec<(String, String)>,
    /// `true` if variables such as `KAFKA_LOG_DIRS` override the configuration file (`--env`).
    pub reads_environment: bool,
    /// `true` to read variables, and to use the defaults and mounted files of Kafka's images (`--container`).
    pub is_container: bool,
    /// The keys and values that override all other settings, in order (`--set key=value`). A later value of the same
    /// key replaces an earlier one.
    pub overrides: Vec<(String, String)>,
    /// The log directories, which replace `log.dirs` (`--data`); empty without this option.
    pub data_dirs: Vec<PathBuf>,
    /// The address on which the node accepts clients, which replaces `listeners` (`--listen HOST:PORT`); `None` without
    /// this option.
    pub listen: Option<String>,
    /// The addresses of nodes through which the node joins their cluster (`--join HOST:PORT`); empty without this
    /// option.
    pub join: Vec<String>,
    /// The file with the certificate authority that signed the certificates of the nodes in `join` (`--ca`); `None` for
    /// the node's own CA, or for the ones that the system trusts.
    pub join_authority: Option<PathBuf>,
    /// The file with the invitation (`--cert`) with which a new node gets its certificate from the private CA of its
    /// cluster; `None` if the node needs none.
    pub invitation: Option<PathBuf>,
    /// `true` to continue as the stopped node of Apache Kafka that has used the data directories last
    /// (`--replace-kafka`).
    pub replaces_kafka: bool,
    /// `true` to set the data directories aside and join as a new node if the cluster has removed this one
    /// (`--rejoin`).
    pub rejoins: bool,
    /// `true` to take other nodes on a network address (`--cluster`).
    pub takes_nodes: bool,
    /// `true` to acknowledge records only when they are on disk (`--durable`).
    pub durable: bool,
    /// `true` if the node's data ends with its process (`--temporary`).
    pub is_temporary: bool,
    /// The certificate with which the broker encrypts all listeners whose protocol is PLAINTEXT (`--tls`,
    /// `--tls-cert`); `None` leaves the listeners as configured.
    pub tls: Option<ServeCertificateOptions>,
    /// `true` to demand a login by SASL at all listeners (`--login`).
    pub authenticate: bool,
    /// The user and the password with which this node logs in at others, and others at it (`--as`, `--password-file`);
    /// `None` without the options.
    pub login: Option<InterNodeCredentials>,
    /// The users of SCRAM that a new cluster begins with (`--add-scram`). Without effect if the cluster exists.
    pub add_scram: Vec<ScramUser>,
    /// The address for metrics and health checks over HTTP (`--metrics HOST:PORT`); `None` to serve none.
    pub metrics: Option<String>,
    /// The number of partitions on the node up to which each partition has metrics of its own (`--metrics-partitions`).
    /// With more partitions, only topics have metrics. `None` means [`PARTITION_SERIES_MAX`].
    pub metrics_partitions: Option<usize>,
    /// The handle through which clients change the log levels of the process at run time. With the default, such
    /// changes have no effect.
    pub log_levels: LogLevels,
    /// The function that gives the node its links to other clusters; `None` for a node that runs none.
    pub links: Option<StartLinks>,
}

/// The default of `--metrics-partitions`: the number of partitions on the node up to which each partition has metrics
/// of its own. Prometheus handles so many easily.
pub const PARTITION_SERIES_MAX: usize = 4000;

/// Starts a node with these options. It serves clients when this function returns.
pub fn start(options: &ServeOptions) -> Result<RunningNode, StartError> {
    match start_once(options) {
        Err(error) if options.rejoins && removed_node::is_removal(&error) => {
            let disk = Disk::real();
            removed_node::set_aside(&disk, &Config::load(&sources(&disk, options)?)?.config)?;
            start_once(options)
        }
        started => started,
    }
}

fn start_once(options: &ServeOptions) -> Result<RunningNode, StartError> {
    let disk = Disk::real();
    let mut config = load_config(&disk, options)?;
    ConsolePlan::before_start(&config, options.tls.as_ref())?;
    // First, because the locks keep a second process out before this one writes a file or binds a port.
    let mut directories = DataDirectories::take(&disk, &config, options.replaces_kafka)?;
    let (locks, data_dirs) = (std::mem::take(&mut directories.locks), config.log_dirs.clone());
    // Bound before the logs are opened, so that a port in use is reported at once. No connection is accepted yet.
    let sockets = ListeningSockets::open(&mut config)?;
    let handles = sockets.handles().map_err(StartError::Listen)?;
    let ListeningSockets { listeners: sockets, addresses } = sockets;
    let observed = Arc::new(observed(&config, options));
    // Serves while the node waits for others and recovers its logs, so that no supervisor takes it for dead.
    let endpoint = options.metrics.as_ref().map(|address| metrics_server(address, &observed)).transpose()?;
    // Before the node joins, because the cluster connects to it at once.
    get_certificate(&disk, &config, &addresses, &invited(options))?;
    let placement = discovery::cluster_search::find(ClusterDiscoveryContext {
        disk: &disk,
        config: &config,
        addresses: &addresses,
        listeners: handles,
        authority: options.join_authority.as_deref(),
        serve: options.tls.as_ref(),
        continues_kafka: directories.replaced == Some(ReplacedKafkaNodeRole::Controller),
        login: options.login.as_ref(),
    })?;
    // Only now is the id certain: it may come from the data directory, or from the cluster.
    config.node_id = placement.node;
    let bound = BoundNode { disk, config, placement: &placement, directories, addresses: &addresses };
    let PreparedNode { node, controller, mut hosting, coordinators, tasks, audit, encryption, follower, lifecycle } =
        prepare(bound, &observed, options)?;
    api::topic_creation::create_wanted_topics(&node);
    let protected = encryption.listeners.clone();
    let listeners = with_tls(sockets, &protected);
    let service = RequestService::new(&node, handlers::table::TABLE);
    let server = service.start(net_config(&node.config), listeners).map_err(StartError::Threads)?;
    let renewal = CertificateRenewalThread::start(Arc::clone(&node.security.certificates), encryption.authority)
        .map_err(StartError::Threads)?;
    let jwks = JwksThread::start(node.security.authentication.jwks()).map_err(StartError::Threads)?;
    // Clients wait until the logs are open. Other nodes are served at once, because this node may need them.
    let (incarnation, images) = (lifecycle.registration.incarnation, lifecycle.images.clone());
    begin_lifecycle(&node, follower, lifecycle, placement.names_others).map_err(StartError::Threads)?;
    let durability = wait_until_in_service(&node, &mut hosting, incarnation, images.clone())?;
    insecure::warn(&node.config, &ListenerSecurityLevel::all(&node.config, &addresses, &protected));
    node.security.authentication.warn(node.partitions.published.load().image());
    log_metadata_warnings(&node);
    let (events, watchdog) = begin_background_work(&node, &server, &images, options).map_err(StartError::Threads)?;
    observed.serve(serving(&node, &server, &protected));
    Ok(RunningNode {
        server,
        controller,
        hosting,
        coordinators,
        tasks,
        node,
        addresses,
        protected,
        renewal,
        jwks,
        audit,
        events,
        watchdog,
        images,
        data_dirs,
        durability,
        observed,
        endpoint,
        _locks: locks,
    })
}

/// Loads the node's configuration, and logs the warnings about it.
fn load_config(disk: &Disk, options: &ServeOptions) -> Result<Config, StartError> {
    let loaded = Config::load(&sources(disk, options)?)?;
    loaded.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    Ok(loaded.config)
}

/// Returns whether the node bootstraps a cluster where the nodes of another one could call it as their member. Nobody
/// knows a port that the system has just chosen, and the data of a temporary node is lost in any case.
fn may_replace_member(config: &Config, placement: &ClusterPlacement, options: &ServeOptions) -> bool {
    let bootstraps = placement.cluster.is_none();
    let has_fixed_port = config.listeners.iter().any(|listener| listener.bind.port != 0);
    bootstraps && has_fixed_port && !options.is_temporary
}

/// Starts the work that a node does only once it is in service.
fn begin_background_work(
    node: &Arc<Node>,
    server: &net::Server,
    images: &watch::Receiver<Arc<Image>>,
    options: &ServeOptions,
) -> io::Result<(EventFilesThread, WatchdogThread)> {
    history_sampler::start(node);
    api::schema_ids::begin_backfill(node, images.clone());
    api::login::end_connections_of_removed_users(node, images.clone());
    if let Some(start) = options.links {
        node.links.get_or_init(|| start(node, images.clone()));
    }
    let events = EventFilesThread::start(&node.cluster.events, &Disk::real(), &node.config.metadata_dir)?;
    Ok((events, WatchdogThread::start(node, server.disconnector())?))
}

/// Logs the settings that the cluster metadata ignores or overrides, and the features that are off.
fn log_metadata_warnings(node: &Node) {
    let ignored = config::dynamic::ignored_protection(&node.config, node.view().image().as_ref());
    ignored.iter().for_each(|warning| tracing::warn!("{warning}"));
    handlers::cluster::node_status::warn_of_overridden(node);
    handlers::cluster::node_status::log_unused_features(node);
}

fn with_tls(sockets: Vec<net::Listener>, protected: &[Option<Arc<EncryptedListener>>]) -> Vec<net::Listener> {
    let tls = protected.iter().map(|listener| listener.as_ref().map(|listener| Arc::clone(&listener.tls)));
    sockets.into_iter().zip(tls).map(|(socket, tls)| net::Listener { tls, ..socket }).collect()
}

/// Returns the parts of the node that health checks and metrics observe once it serves clients.
fn serving(node: &Node, server: &net::Server, protected: &[Option<Arc<EncryptedListener>>]) -> MonitoredServices {
    MonitoredServices {
        broker: node.config.broker_id(),
        published: Arc::clone(&node.partitions.published),
        peers: node.cluster.peers.clone(),
        control: Some(node.cluster.control.clone()),
        loops: server.observers(),
        coordinators: Some(Arc::clone(&node.coordinators.groups)),
        lag: Some(LagMeter::new(&node.coordinators, node.pools.lag_searches.clone(), node.config.lag_series_max)),
        transactions: Some(Arc::clone(&node.coordinators.transactions)),
        connections: Some(Arc::clone(&node.clients.connections)),
        queues: Some(node.queues.clone()),
        registry: Some(Arc::clone(&node.registry)),
        remote_store: Some(Arc::clone(&node.partitions.remote_store)),
        links: node.links.get().cloned(),
        encrypted: protected.iter().flatten().cloned().collect(),
        logins: node.security.authentication.listeners.iter().flatten().cloned().collect(),
        sums: http_endpoints::sums_for_names(&node.config, protected),
    }
}

fn invited(options: &ServeOptions) -> CertificateRequestOptions<'_> {
    CertificateRequestOptions {
        serve: options.tls.as_ref(),
        invitation: options.invitation.as_deref(),
        login: options.login.as_ref(),
        must_join: !options.join.is_empty() && options.join_authority.is_none(),
    }
}

fn observed(config: &Config, options: &ServeOptions) -> MonitoredNode {
    MonitoredNode {
        metrics: Metrics::new(Clock::real().checked()),
        data_dirs: config.log_dirs.clone(),
        partitions_max: options.metrics_partitions.unwrap_or(PARTITION_SERIES_MAX),
        dirs: OnceLock::new(),
        serving: OnceLock::new(),
        stopping: AtomicBool::new(false),
        has_caught_up: AtomicBool::new(false),
    }
}

/// Starts the HTTP server for metrics and health checks on `address`, which is `HOST:PORT`.
fn metrics_server(address: &str, observed: &Arc<MonitoredNode>) -> Result<HttpServer, StartError> {
    let failed = |source| StartError::Address { address: address.to_owned(), source };
    let resolved = address.to_socket_addrs().map_err(failed)?.next();
    let resolved = resolved.ok_or_else(|| failed(io::Error::from(io::ErrorKind::AddrNotAvailable)))?;
    let listener = net::bind(resolved).map_err(|error| StartError::Metrics(error.to_string()))?;
    let server =
        HttpServer::start(listener, http_endpoints::handler(Arc::clone(observed))).map_err(StartError::Threads)?;
    tracing::info!("serving metrics and health checks on http://{}/metrics, /health and /ready", server.local_addr());
    Ok(server)
}

/// Reads the configuration file, and collects the settings from all options.
pub fn sources(disk: &Disk, options: &ServeOptions) -> Result<StartupConfigSources, StartError> {
    let read = |path: &PathBuf| {
        let bytes = disk.read(path).map_err(|source| StartError::ConfigFile { path: path.clone(), source })?;
        let name = path.display().to_string();
        let text = config::read_text(&name, &bytes)?;
        Ok::<_, StartError>((name, text))
    };
    Ok(StartupConfigSources {
        file: options.config_file.as_ref().map(read).transpose()?,
        environment: options.environment.clone(),
        reads_environment: options.reads_environment,
        is_container: options.is_container,
        files: config_files_and_initial_users::files(disk),
        overrides: options.overrides.clone(),
        data_dirs: options.data_dirs.clone(),
        listen: options.listen.clone(),
        join: options.join.clone(),
        takes_nodes: options.takes_nodes,
        durable: options.durable,
        encrypt: options.tls.is_some(),
        authenticate: options.authenticate,
    })
}

/// Begins the lifecycle of the node's broker in its cluster. A node that decides alone has registered its broker
/// already, and one that is only a controller has none.
fn begin_lifecycle(
    node: &Node,
    follower: Option<MetadataFetcher>,
    lifecycle: BrokerLifecycleContext,
    names_others: bool,
) -> io::Result<()> {
    // The fetcher registers the broker itself, once the first image shows that the node can serve in the cluster.
    if let Some(follower) = follower {
        node.cluster.peers.start()?;
        node.cluster.peers.follow(follower, lifecycle);
        return Ok(());
    }
    if !node.config.cluster.roles.broker {
        node.cluster.peers.start()?;
        node.cluster.peers.retire_broker(lifecycle.images);
        return Ok(());
    }
    node.cluster.peers.set_lifecycle(lifecycle);
    // Nodes that the settings name may know that this one is an old backup.
    if node.cluster.quorum.state().is_alone() && !names_others { Ok(()) } else { node.cluster.peers.start() }
}

/// Waits until the logs of the node are open, and until its broker is in service as the process with the id
/// `incarnation`. Returns what an acknowledgement guarantees.
fn wait_until_in_service(
    node: &Node,
    hosting: &mut LogHostingThread,
    incarnation: Uuid,
    images: watch::Receiver<Arc<Image>>,
) -> Result<String, StartError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().map_err(StartError::Threads)?;
    let ended = node.cluster.peers.cluster_error(&node.config.authorization, images.clone());
    runtime.block_on(async {
        let in_service = async {
            let durability = hosting.opened().await.ok_or(StartError::Stopped)??;
            node.cluster.peers.first_write_hold().logs_opened(node.clock.monotonic());
            // Only open logs tell in which directories the replicas are.
            node.cluster.peers.start_reports().map_err(StartError::Threads)?;
            node.cluster.peers.first_nodes().watch(node.config.node_id, images.clone()).await;
            if !node.config.cluster.roles.broker {
                return Ok("as a controller without partitions, each decision is on disk".to_owned());
            }
            node.cluster.peers.in_service(incarnation, images.clone()).await;
            until_replicas_are_known(node, images).await;
            Ok(durability)
        };
        tokio::select! {
            // In this order, so that no node is ready that can't serve.
            biased;
            error = ended => Err(StartError::Cluster(error)),
            durability = in_service => durability,
            end = node.cluster.peers.lifecycle_ended() => Err(StartError::NotTaken(refusal(end))),
            never = warn_while_unheard(node) => match never {},
        }
    })
}

/// Says from time to time that a starting node hears no active controller. Its own calls may work all the while.
async fn warn_while_unheard(node: &Node) -> Infallible {
    loop {
        tokio::time::sleep(UNHEARD_WARNING_EVERY).await;
        if node.cluster.quorum.state().status.leader.is_some() || !node.cluster.control.has_controller() {
            continue;
        }
        if let Some(StalledDisk { broker, path, .. }) = node.cluster.stalled_disks.at(node.clock.monotonic()).pop() {
            tracing::warn!("no active controller is elected yet; the disk of node {broker} with {path} is slow");
        } else {
            let advertised = node.cluster.peers.roster_exchange().map(|exchange| exchange.roster().own.endpoints);
            let advertised: Vec<_> = advertised.iter().flatten().map(|at| format!("{}:{}", at.host, at.port)).collect();
            tracing::warn!(
                "this node has no contact with an active controller; check that most controllers run, that their \
                 disks work, and that they can reach {}, its address in advertised.listeners",
                advertised.join(" or ")
            );
        }
    }
}

/// Waits until the controllers know in which log directories the replicas of this node are, and the leader epochs in
/// their logs. After a directory got another id, its partitions have no leader before.
async fn until_replicas_are_known(node: &Node, mut images: watch::Receiver<Arc<Image>>) {
    let replicas =
        ReplicaDirs { dirs: Arc::clone(&node.partitions.log_dirs), published: Arc::clone(&node.partitions.published) };
    let has_updates = || replicas.has_unreported(node.config.node_id) || node.view().leads_in_outdated_epoch();
    let known = async { while has_updates() && images.changed().await.is_ok() {} };
    // Clients of other partitions must not wait for a report that the controllers refuse.
    let _ = tokio::time::timeout(DIRECTORIES_MAX, known).await;
}

fn refusal(end: LifecycleEnd) -> String {
    match end {
        LifecycleEnd::Refused(refusal) => refusal.to_string(),
        LifecycleEnd::Stopped { .. } => "the node was stopped during its start".to_owned(),
    }
}

/// A starting node that has its directories, its listening sockets and its place in the cluster.
struct BoundNode<'a> {
    disk: Disk,
    config: Config,
    placement: &'a ClusterPlacement,
    directories: DataDirectories,
    /// The addresses on which the node listens, in the order of `config.listeners`.
    addresses: &'a [SocketAddr],
}

/// Opens the metadata log and starts the threads of the node, which open the logs of all partitions. Only the listeners
/// are missing then.
fn prepare(bound: BoundNode<'_>, observed: &MonitoredNode, options: &ServeOptions) -> Result<PreparedNode, StartError> {
    let BoundNode { disk, config, placement, mut directories, addresses } = bound;
    let (metrics, clock, rng) = (Arc::clone(&observed.metrics), observed.metrics.clock.clone(), Rng::os());
    let joined = metadata_source::open((&disk, &config, &rng, &clock), placement, &mut directories, addresses)?;
    let (cluster, directory, stored) = (joined.cluster, joined.directory, joined.source.image());
    let registration = registration(&config, addresses, cluster, directories.log_dir_ids(), &rng);
    let published = Arc::new(ArcSwap::from_pointee(first_view(&config, &stored)));
    let NodeSecurity { encryption, certificates, authentication, between_brokers, to_controllers: protection } =
        open_credentials((&disk, &config, &rng, &clock), options, placement, addresses, stored, &published)?;
    let pools = ThreadPools::start().map_err(StartError::Threads)?;
    let trash = Trash::new(disk.clone(), Arc::clone(&pools.general));
    let (replication, BrokerRoutes { to_coordinators, to_queues, to_replicas, to_audit_topic, to_brokers }) =
        replication_parts((&config, cluster), &between_brokers, &published, &trash, &metrics);
    let (replica_fetchers, throttles) = (replication.followers.clone(), Arc::clone(&replication.throttles));
    let (remote_store, scrubber) = (Arc::clone(&replication.remote_store), Arc::clone(&replication.scrubber));
    let (first_users, view) = (first_users(options, &config, placement, &rng), Arc::clone(&published));
    let coordinators = CoordinatorParts { to_coordinators, to_queues, pools: &pools };
    let parts =
        ThreadParts { joined, protection, first_users, registration, directories, view, replication, coordinators };
    let audit = open_audit_log(&disk, &config, &metrics)?;
    let started = start_threads(&disk, &config, observed, &trash, parts)?;
    let cluster = cluster_of(&config, &started, (cluster, directory), (addresses, placement), &published)?;
    if may_replace_member(&config, placement, options) {
        cluster.peers.first_write_hold().begin();
    }
    let partitions = Partitions {
        published,
        log_dirs: started.log_dirs,
        trash,
        logs_open: started.logs_open,
        may_be_replaced: AtomicBool::new(false),
        to_brokers,
        fetch_sessions: FetchSessions::new(config.fetch_sessions_max),
        replica_fetchers,
        throttles,
        remote_store,
        scrubber,
        cleaner: Arc::default(),
    };
    let (clients, quotas) = (Clients::new(&config, &clock), Quotas::new(clock.clone(), config.quotas));
    let node = Arc::new(Node {
        clock,
        rng,
        pools,
        partitions,
        coordinators: started.coordinators.handles,
        queues: started.coordinators.queues,
        registry: Arc::new(RegistryRuntime::default()),
        links: Default::default(),
        cluster,
        security: NodeSecurityState { authentication, certificates, audit: audit.log.clone(), quotas },
        clients,
        metrics,
        log_levels: options.log_levels.clone(),
        config,
    });
    let tasks =
        LogMaintenanceThreads::start(&node, started.signals.into_iter(), to_replicas).map_err(StartError::Threads)?;
    Ok(PreparedNode {
        audit: audit.start(&node, to_audit_topic).map_err(StartError::Threads)?,
        node,
        controller: started.source.thread,
        hosting: started.hosting,
        coordinators: started.coordinators.threads,
        tasks,
        encryption,
        follower: started.source.follower,
        lifecycle: started.lifecycle,
    })
}

/// Returns the place in the cluster with the id `id` of a node whose threads have `started`.
fn cluster_of(
    config: &Config,
    started: &RunningNodeThreads,
    (id, directory_id): (Uuid, Uuid),
    (addresses, placement): (&[SocketAddr], &ClusterPlacement),
    published: &Arc<ArcSwap<View>>,
) -> Result<Cluster, StartError> {
    let control = &started.source.control;
    started.peers.first_nodes().expect(placement.waiting_nodes);
    Ok(Cluster {
        stalled_disks: StalledDisks::default(),
        id,
        events: started.lifecycle.led.events.clone(),
        directory_id,
        log_dir_moves: LogDirMoves::new(&started.log_dirs, published, control.clone()).map_err(StartError::Threads)?,
        control: control.clone(),
        quorum: QuorumWatch::new(started.quorum.clone()),
        metadata_log: started.source.metadata_log.clone(),
        peers: started.peers.clone(),
        peer_admission: PeerAdmission::new(config, addresses, placement.names_others, &started.quorum.borrow().status),
        pending_nodes: UnregisteredJoinedNodes::default(),
        producer_ids: ProducerIdAllocator::default(),
    })
}

/// Returns the view of a node whose logs aren't open yet. Other nodes are served already, with the ACLs in the `stored`
/// metadata.
fn first_view(config: &Config, stored: &Image) -> View {
    let delegation = DelegationTokenSecrets::of(config).map(|delegation| delegation.with_tokens(stored.tokens()));
    let view = match &config.authorization {
        AuthorizerMode::On(settings) => View::restricted(settings.clone(), stored.acls()),
        AuthorizerMode::Unset | AuthorizerMode::Off => View::default(),
    };
    view.with_delegation(delegation)
}

fn open_audit_log(disk: &Disk, config: &Config, metrics: &Metrics) -> Result<UnstartedAuditLog, StartError> {
    UnstartedAuditLog::open(disk, config, metrics).map_err(|source| {
        let path = config.audit.file.clone().unwrap_or_default();
        StartError::Audit { path, source }
    })
}

/// Opens the certificates of the listeners, and the logins at them. `image` has the cluster metadata that the node has
/// stored.
fn open_credentials(
    (disk, config, rng, clock): (&Disk, &Config, &Rng, &Clock),
    options: &ServeOptions,
    placement: &ClusterPlacement,
    addresses: &[SocketAddr],
    image: Arc<Image>,
    published: &Arc<ArcSwap<View>>,
) -> Result<NodeSecurity, StartError> {
    NodeSecurity::open(&NodeSecuritySources {
        disk,
        config,
        serve: options.tls.as_ref(),
        login: options.login.as_ref(),
        authority: options.join_authority.as_deref(),
        placement,
        addresses,
        clock,
        rng,
        image,
        published,
    })
}

pub fn registration(
    config: &Config,
    addresses: &[SocketAddr],
    cluster_id: Uuid,
    log_dirs: Vec<Uuid>,
    rng: &Rng,
) -> RegisterBroker {
    RegisterBroker {
        id: config.node_id,
        cluster_id,
        incarnation: random_id(rng),
        endpoints: endpoints(&config.listeners, addresses),
        features: features::announced(config),
        log_dirs,
        // `start_threads` sets both epochs, when it has read the log directories.
        previous_epoch: -1,
        rack: config.rack.as_deref().map(Into::into),
        continued_epoch: -1,
        applied: None,
        rollback_noticed_ms: None,
        // The lock on the data directory proves it.
        previous_is_gone: true,
        is_other_controller: false,
    }
}

/// The parts of a node that lacks only its listeners.
struct PreparedNode {
    node: Arc<Node>,
    /// The thread that changes the cluster metadata; `None` if this node has no controller.
    controller: Option<ControllerThread>,
    hosting: LogHostingThread,
    coordinators: CoordinatorThreads,
    tasks: LogMaintenanceThreads,
    audit: AuditThreads,
    encryption: Encryption,
    /// The fetcher of the metadata log; `None` if this node has a controller.
    follower: Option<MetadataFetcher>,
    /// The lifecycle that keeps the broker registered once there are other nodes.
    lifecycle: BrokerLifecycleContext,
}

/// Returns the users of SCRAM that a new cluster begins with. A cluster that exists keeps its users.
fn first_users(options: &ServeOptions, config: &Config, placement: &ClusterPlacement, rng: &Rng) -> Vec<ScramUser> {
    if placement.cluster.is_none() {
        let mut users = config_files_and_initial_users::users_of_variables(config, rng);
        // The command line wins over the environment.
        users.retain(|user| !options.add_scram.iter().any(|added| added.name == user.name && added.hash == user.hash));
        return [users, options.add_scram.clone()].concat();
    }
    if !options.add_scram.is_empty() {
        tracing::info!("--add-scram has no effect, because the cluster exists: add users with `ottla user add`");
    }
    Vec::new()
}

fn net_config(config: &Config) -> net::Config {
    net::Config {
        loops: config.loops,
        max_frame_bytes: config.max_request_bytes,
        login_frame_bytes: config.login_bytes_max,
        budget_bytes: config.request_budget_bytes,
        idle: config.connections_max_idle,
        // As in Kafka, the key also limits the time of the handshake.
        handshake: config.connections_max_idle.min(net::Config::default().handshake),
        ..net::Config::default()
    }
}

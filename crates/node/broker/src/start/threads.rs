//! Starts the threads of a node that decide on the cluster metadata, open its logs, and run the timers of its groups.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender};

use arc_swap::ArcSwap;
use config::{AuthorizerMode, Config};
use controller::MetadataLogReader;
use controller_runtime::control::{
    ControllerDriver, ControllerThread, MetadataApplierInbox, MetadataControlHandle, QuorumState,
};
use controller_runtime::events::EventJournal;
use controller_runtime::membership::advertised_addresses::listener_for_nodes;
use controller_runtime::membership::fatal_error::ClusterError;
use controller_runtime::membership::quorum_roster_exchange::RosterExchangeContext;
use controller_runtime::peers::{
    BrokerLifecycleContext, IsrUpdateContext, MetadataFetcher, PeerConnectOptions, Peers, ReplicaDirs,
};
use host::{Clock, Disk, Pool};
use metadata::decide::RegisterBroker;
use metadata::features::ONLY_CONTROLLER;
use metadata::records::{FeatureRange, RegisterControllerRecord};
use metadata::rollback::AppliedPosition;
use metrics::Metrics;
use net::outgoing::ClientSecurity;
use observer::BrokerLifecycleTimeouts;
use replica_runtime::hosting::{
    HostedLogs, LocalReplicas, LogOpener, LogsLoadedFlag, ReplicaDataLossTracker, ReplicationContext,
};
use replica_runtime::log_dirs::{LogDirs, Trash};
use replica_runtime::maintenance::periodic_tasks::{PeriodicTasksSignal, signal_channel};
use replica_runtime::partition::{FLUSHES_MAX, IsrChangeQueue, Partition};
use replica_runtime::view::View;
use security::authentication::ScramUser;
use tokio::sync::watch;

use super::coordinators::{CoordinatorParts, StartedCoordinators, start_coordinators};
use super::directories::DataDirectories;
use super::error::StartError;
use super::metadata_source::{JoinedCluster, MetadataSource};
use crate::monitoring::MonitoredNode;
use crate::threads::hosting::{LogHostingThread, MetadataApplier, ViewListeners};

/// The parts of a starting node that go to its threads for metadata, partitions and groups.
pub struct ThreadParts<'p> {
    /// The cluster of the node, with the source of its metadata.
    pub joined: JoinedCluster,
    /// The protection of connections to other nodes.
    pub protection: ClientSecurity,
    /// The users of SCRAM that a new cluster begins with.
    pub first_users: Vec<ScramUser>,
    /// The registration of the node's broker.
    pub registration: RegisterBroker,
    /// The data directories of the node, which are not open yet.
    pub directories: DataDirectories,
    /// The view of the cluster that request handlers read.
    pub view: Arc<ArcSwap<View>>,
    /// The parts that replicate partitions.
    pub replication: ReplicationContext,
    pub coordinators: CoordinatorParts<'p>,
}

/// The running threads for metadata, partitions and groups, with the handles to them.
pub struct RunningNodeThreads {
    /// The source of the cluster metadata.
    pub source: RunningMetadataSource,
    /// The thread that hosts partitions.
    pub hosting: LogHostingThread,
    /// The coordinators, with their threads.
    pub coordinators: StartedCoordinators,
    /// The log directories of the node.
    pub log_dirs: Arc<LogDirs>,
    /// The channel to the thread for periodic tasks of each log directory.
    /// [`LogMaintenanceThreads`](crate::threads::log_maintenance::LogMaintenanceThreads) starts those threads.
    pub signals: Vec<(SyncSender<PeriodicTasksSignal>, Receiver<PeriodicTasksSignal>)>,
    /// The lifecycle that keeps the broker registered once there are other nodes.
    pub lifecycle: BrokerLifecycleContext,
    /// The handle to the connections between nodes, of which none is open yet.
    pub peers: Peers,
    /// The state of the metadata quorum.
    pub quorum: watch::Receiver<Arc<QuorumState>>,
    /// Tells whether the logs are open.
    pub logs_open: Arc<LogsLoadedFlag>,
}

/// The running source of the cluster metadata: the thread of this node's controller, or the fetcher from controllers on
/// other nodes.
pub struct RunningMetadataSource {
    /// The handle that sends orders to the threads.
    pub control: MetadataControlHandle,
    /// The thread that changes the cluster metadata; `None` if this node has no controller.
    pub thread: Option<ControllerThread>,
    /// The readable metadata log, which is empty without a controller.
    pub metadata_log: MetadataLogReader,
    /// The fetcher of the metadata log, which begins once the thread `peers` runs; `None` if this node has a
    /// controller.
    pub follower: Option<MetadataFetcher>,
}

/// Starts the threads that change the cluster metadata, host partitions and run the timers of groups.
pub fn start_threads(
    disk: &Disk,
    config: &Config,
    observed: &MonitoredNode,
    trash: &Trash,
    parts: ThreadParts<'_>,
) -> Result<RunningNodeThreads, StartError> {
    let ThreadParts { joined, protection, first_users, registration, directories, replication, .. } = parts;
    let (published, metrics) = (parts.view, &observed.metrics);
    let led = isr_updates(config, replication.alterations.clone(), &published, &metrics.clock);
    let origin = RosterExchangeContext::new(disk, config, directories.metadata_id());
    let fetchers = replication.followers.clone();
    let (log_dirs, hosting, integrity) = hosting(disk, config, directories, observed, (trash, replication))?;
    // By the epoch of its last process the controller reports whether the broker may have lost records (KIP-966).
    let (previous_epoch, continued_epoch) = (log_dirs.last_broker_epoch(), integrity.continued_epoch());
    let noted = replica_runtime::applied_metadata::read(&log_dirs, joined.cluster);
    let applied = config.reports_rollback.then_some(AppliedPosition::LOST).or(noted).map(Box::new);
    let (registration, doubts) =
        (RegisterBroker { previous_epoch, continued_epoch, applied, ..registration }, integrity.doubts());
    let replicas = ReplicaDirs { dirs: Arc::clone(&log_dirs), published: Arc::clone(&published) };
    let signals: Vec<_> = log_dirs.all().iter().map(|_| signal_channel()).collect();
    let (state, quorum) = watch::channel(Arc::default());
    let listener = config.listeners.get(listener_for_nodes(config)).map(|listener| listener.name.clone());
    let connecting = PeerConnectOptions { protection, listener: listener.unwrap_or_default() };
    let peers = Peers::new(config.node_id, joined.cluster, connecting, &config.cluster.times, quorum.clone());
    let coordinators = start_coordinators(config, &published, metrics, (trash, &log_dirs), &peers, parts.coordinators)?;
    let (logs_open, inbox) = (Arc::new(LogsLoadedFlag::default()), MetadataApplierInbox::default());
    let (images, image_receiver) = watch::channel(Arc::default());
    let listeners = ViewListeners {
        fetchers,
        coordinators: coordinators.handles.clone(),
        queues: coordinators.queues.clone(),
        tasks: signals.iter().map(|(signals, _)| signals.clone()).collect(),
        images,
    };
    let applier = MetadataApplier {
        replicas: LocalReplicas { logs: hosting, integrity, published },
        listeners,
        metrics: Arc::clone(metrics),
        incarnation: registration.incarnation,
        logs_open: Arc::clone(&logs_open),
    };
    let lifecycle = BrokerLifecycleContext {
        registration: registration.clone(),
        timing: timing(config),
        clock: metrics.clock.clone(),
        images: image_receiver,
        logs_open: logs_open.subscribe(),
        replicas,
        led,
        doubts,
    };
    let parts = MetadataSourceContext {
        peers: &peers,
        events: lifecycle.led.events.clone(),
        origin,
        log_dirs: &log_dirs,
        logs_open: &logs_open,
        metrics,
        state,
        has_broker: config.cluster.roles.broker,
        first_users,
        authorization: &config.authorization,
    };
    let source = start_source(joined, parts, registration, &inbox)?;
    peers.set_control(source.control.clone());
    let hosting = LogHostingThread::start(applier, inbox).map_err(StartError::Threads)?;
    Ok(RunningNodeThreads { source, hosting, coordinators, log_dirs, signals, lifecycle, peers, quorum, logs_open })
}

/// The parts of a node that the source of the cluster metadata uses.
struct MetadataSourceContext<'p> {
    peers: &'p Peers,
    events: EventJournal,
    origin: RosterExchangeContext,
    log_dirs: &'p Arc<LogDirs>,
    logs_open: &'p Arc<LogsLoadedFlag>,
    metrics: &'p Arc<Metrics>,
    /// The state of the quorum, which the source replaces.
    state: watch::Sender<Arc<QuorumState>>,
    /// `false` if the node is only a controller.
    has_broker: bool,
    /// The users of SCRAM that a new cluster begins with.
    first_users: Vec<ScramUser>,
    authorization: &'p AuthorizerMode,
}

/// Starts the source of the cluster metadata, which sends them to the thread `hosting`. A node that decides alone
/// registers its broker before. A metadata fetcher begins later.
fn start_source(
    joined: JoinedCluster,
    parts: MetadataSourceContext<'_>,
    registration: RegisterBroker,
    hosting: &MetadataApplierInbox,
) -> Result<RunningMetadataSource, StartError> {
    let MetadataSourceContext {
        peers,
        events,
        origin,
        log_dirs,
        logs_open,
        metrics,
        state,
        has_broker,
        first_users,
        authorization,
    } = parts;
    let (controller, own, end_points) = match joined.source {
        MetadataSource::Controller { controller, own, endpoints } => (*controller, own, endpoints),
        MetadataSource::Elsewhere(observer) => {
            let follower = MetadataFetcher {
                observer: *observer,
                directory: joined.directory,
                authorization: authorization.clone(),
                hosting: hosting.clone(),
                state,
            };
            return Ok(RunningMetadataSource {
                control: MetadataControlHandle::without_controller(hosting.clone()),
                thread: None,
                metadata_log: MetadataLogReader::default(),
                follower: Some(follower),
            });
        }
    };
    let role = (!has_broker).then(|| FeatureRange { name: ONLY_CONTROLLER.into(), ..FeatureRange::default() });
    peers.set_controller(RegisterControllerRecord {
        controller_id: own.node,
        incarnation_id: registration.incarnation,
        zk_migration_ready: false,
        end_points,
        features: registration.features.iter().cloned().chain(role).collect(),
    });
    peers.set_own(own, origin);
    let (outgoing, leaving, metadata_log) = (peers.clone(), peers.clone(), controller.log());
    let mut driver = ControllerDriver {
        controller,
        logs_open: Arc::clone(logs_open),
        broker: registration.id,
        dirs: Arc::clone(log_dirs),
        clock: metrics.clock.clone(),
        metrics: Arc::clone(metrics),
        events,
        state,
        outgoing: Box::new(move |messages| outgoing.send(messages)),
        leave: Box::new(move |reason| leaving.report(ClusterError::MetadataLog(reason))),
    };
    driver.publish_state();
    // A sole voter commits without the network, so the first image has the registration that lets the logs open.
    if driver.state.borrow().is_alone() {
        begin_alone(&mut driver, registration, has_broker, first_users)?;
    }
    driver.send_image(hosting);
    let (control, thread) = ControllerThread::start(driver, hosting.clone()).map_err(StartError::Threads)?;
    Ok(RunningMetadataSource { control, thread: Some(thread), metadata_log, follower: None })
}

/// Makes the first decisions of a sole voter.
fn begin_alone(
    driver: &mut ControllerDriver,
    registration: RegisterBroker,
    has_broker: bool,
    first_users: Vec<ScramUser>,
) -> Result<(), StartError> {
    // No heartbeat will tell a node without others the time.
    if driver.controller.quorum().image().brokers().all(|broker| broker.id == registration.id) {
        driver.clock.compare(None);
    }
    if has_broker {
        driver.register(registration)?;
    } else {
        driver.begin_sessions()?;
    }
    Ok(driver.add_users(first_users)?)
}

/// Returns the times of the broker's heartbeats and registrations.
pub fn timing(config: &Config) -> BrokerLifecycleTimeouts {
    let times = &config.cluster.times;
    BrokerLifecycleTimeouts {
        heartbeat_interval: times.heartbeat_interval,
        session_timeout: times.session_timeout,
        registration_timeout: times.registration_timeout,
        awaits_controller: times.awaits_controller,
        ..BrokerLifecycleTimeouts::default()
    }
}

/// Opens the log directories, and creates the part of the thread `hosting` that will open the logs in them.
fn hosting(
    disk: &Disk,
    config: &Config,
    directories: DataDirectories,
    observed: &MonitoredNode,
    (trash, replication): (&Trash, ReplicationContext),
) -> Result<(Arc<LogDirs>, HostedLogs, ReplicaDataLossTracker), StartError> {
    let (log_dirs, stops) = match config.cluster.roles.broker {
        true => directories.open(disk, open_files_max(), config.slow_disk)?,
        false => (LogDirs::none(), Vec::new()),
    };
    let log_dirs = Arc::new(log_dirs);
    let _ = observed.dirs.set(Arc::clone(&log_dirs));
    if let Some(note) = log_dirs.working().find_map(|(_, dir)| dir.clock_note()) {
        observed.metrics.clock.resume(&note);
    }
    let integrity =
        ReplicaDataLossTracker::read(config.broker_id(), log_dirs.all().iter().cloned().zip(stops.iter().copied()));
    let opener = LogOpener {
        dirs: Arc::clone(&log_dirs),
        stops,
        threads: config.recovery_threads,
        clock: observed.metrics.clock.clone(),
        metrics: Arc::clone(&observed.metrics),
    };
    let pools = log_dirs.all().iter().map(|_| Pool::new("flush", FLUSHES_MAX).map(Arc::new));
    let pools = pools.collect::<io::Result<Vec<_>>>().map_err(StartError::Threads)?;
    let (defaults, cordoned) = (config.topic_defaults.clone(), config.cordoned_log_dirs.clone());
    let hosting = HostedLogs::new(opener, config.broker_id(), defaults, cordoned, pools, trash.clone(), replication);
    Ok((log_dirs, hosting, integrity))
}

fn isr_updates(
    config: &Config,
    queue: IsrChangeQueue<Partition>,
    published: &Arc<ArcSwap<View>>,
    clock: &Clock,
) -> IsrUpdateContext {
    let config::ReplicationConfig { max_lag, drops_stuck_followers, max_wait, .. } = config.replication;
    let (published, clock) = (Arc::clone(published), clock.clone());
    IsrUpdateContext {
        queue,
        published,
        max_lag,
        drops_stuck_followers,
        max_wait,
        clock,
        events: EventJournal::default(),
    }
}

/// Returns the number of log files that may be open: five eighths of the process's file descriptors. The rest is for
/// connections.
fn open_files_max() -> usize {
    const UNLIMITED: u64 = 1 << 16;
    // Shells often pass on a lower limit than the operating system allows.
    let limit = host::raise_open_files_limit().unwrap_or_else(|error| {
        tracing::warn!(
            %error,
            "the limit of open files cannot be raised; with many partitions or connections the broker may run out of \
             file descriptors"
        );
        Some(1024)
    });
    usize::try_from(limit.unwrap_or(UNLIMITED).min(UNLIMITED) * 5 / 8).unwrap_or(usize::MAX)
}

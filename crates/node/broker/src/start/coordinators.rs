//! Creates the coordinators of groups, transactions and share partitions, and starts their threads. Also creates the
//! queues, which depend on them.

use std::sync::Arc;

use api::thread_pools::ThreadPools;
use arc_swap::ArcSwap;
use config::Config;
use controller_runtime::peers::Peers;
use coordinator_runtime::Coordinators;
use coordinator_runtime::background::BackgroundThread;
use coordinator_runtime::groups::{CoordinatorDependencies, GroupCoordinatorThreads, GroupCoordinators};
use coordinator_runtime::offset_comparison::OffsetComparison;
use coordinator_runtime::share_groups::ShareGroupOperations;
use coordinator_runtime::share_state::{ShareCoordinatorDependencies, ShareCoordinatorThread};
use coordinator_runtime::transactions::TransactionCoordinatorThreads;
use host::{Clock, Pool};
use metrics::Metrics;
use replica_runtime::broker_connections::BrokerConnectOptions;
use replica_runtime::log_dirs::{LogDirs, Trash};
use replica_runtime::view::View;
use share_runtime::dead_letters::{DeadLetterContext, DeadLetterWriter};
use share_runtime::{Queues, QueuesContext};

use super::error::StartError;
use crate::running_node::CoordinatorThreads;

/// The coordinators of a node, which have no shards yet.
pub struct StartedCoordinators {
    /// The coordinators, as request handlers use them.
    pub handles: Coordinators,
    /// The share partitions and share sessions, of which there are none yet.
    pub queues: Queues,
    pub threads: CoordinatorThreads,
}

/// The parts of a starting node that only its coordinators use.
pub struct CoordinatorParts<'p> {
    /// The route of transaction coordinators to other brokers.
    pub to_coordinators: BrokerConnectOptions,
    /// The route to other brokers for the work of share groups.
    pub to_queues: BrokerConnectOptions,
    /// The threads for work that blocks on the disk.
    pub pools: &'p ThreadPools,
}

/// Creates the coordinators, and starts their threads.
pub fn start_coordinators(
    config: &Config,
    published: &Arc<ArcSwap<View>>,
    metrics: &Arc<Metrics>,
    (trash, log_dirs): (&Trash, &Arc<LogDirs>),
    peers: &Peers,
    parts: CoordinatorParts<'_>,
) -> Result<StartedCoordinators, StartError> {
    // A pool of its own, because a load takes long and must not delay other blocking work.
    let loads = Pool::new("loads", 1).map(Arc::new).map_err(StartError::Threads)?;
    let (background, background_thread) = BackgroundThread::start(parts.to_queues).map_err(StartError::Threads)?;
    let dependencies = ShareCoordinatorDependencies {
        published: Arc::clone(published),
        loads: Arc::downgrade(&loads),
        blocking_work: parts.pools.blocking_work.clone(),
        trash: trash.clone(),
        metrics: Arc::clone(metrics),
        settings: config.share_state.clone(),
        broker: config.broker_id(),
        background: Arc::clone(&background),
    };
    let (share_state, share_state_client, share_state_thread) =
        ShareCoordinatorThread::start(dependencies).map_err(StartError::Threads)?;
    let groups = Arc::new(GroupCoordinators::new(CoordinatorDependencies {
        published: Arc::clone(published),
        pool: Arc::downgrade(&loads),
        metrics: Arc::clone(metrics),
        config: config.groups.clone(),
        broker: config.broker_id(),
    }));
    let dependencies = coordinator_runtime::transactions::CoordinatorDependencies {
        published: Arc::clone(published),
        pool: Arc::downgrade(&loads),
        metrics: Arc::clone(metrics),
        config: config.transactions.clone(),
        broker: config.broker_id(),
        groups: Arc::clone(&groups),
        route: parts.to_coordinators,
    };
    let (transactions, transactions_thread) =
        TransactionCoordinatorThreads::start(dependencies).map_err(StartError::Threads)?;
    let threads = CoordinatorThreads {
        groups: GroupCoordinatorThreads::start(&groups, Arc::clone(&loads), metrics).map_err(StartError::Threads)?,
        transactions: transactions_thread,
        share_state: share_state_thread,
        background: background_thread,
        loads,
    };
    let share_groups = ShareGroupOperations::start(&groups, share_state_client.clone(), &background, peers.freshness());
    OffsetComparison::start(&groups, &background);
    let handles = Coordinators { groups, transactions, share_state, share_state_client, share_groups, background };
    let queues = create_queues(config, published, &metrics.clock, log_dirs, parts.pools, &handles, peers);
    Ok(StartedCoordinators { handles, queues, threads })
}

/// Creates the queues, which store their state through `coordinators`.
fn create_queues(
    config: &Config,
    published: &Arc<ArcSwap<View>>,
    clock: &Clock,
    log_dirs: &Arc<LogDirs>,
    pools: &ThreadPools,
    coordinators: &Coordinators,
    peers: &Peers,
) -> Queues {
    let dead_letters = DeadLetterWriter::new(DeadLetterContext {
        published: Arc::clone(published),
        background: Arc::clone(&coordinators.background),
        pool: Arc::clone(&pools.general),
        clock: clock.clone(),
        config,
    });
    Queues::new(QueuesContext {
        settings: config.queues.clone(),
        clock: clock.clone(),
        published: Arc::clone(published),
        lease: Arc::clone(peers.lease()),
        freshness: Arc::clone(peers.freshness()),
        log_dirs: Arc::clone(log_dirs),
        disk_lookups: pools.disk_lookups.clone(),
        state: coordinators.share_state_client.clone(),
        background: Arc::clone(&coordinators.background),
        dead_letters: Arc::new(dead_letters),
        losses: Arc::clone(coordinators.groups.losses()),
        dropped_jobs: share_runtime::DroppedJobs::default(),
    })
}

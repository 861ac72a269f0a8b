//! Creates the coordinators of groups and transactions, and starts their threads.

use std::sync::Arc;

use arc_swap::ArcSwap;
use config::Config;
use coordinator_runtime::groups::{CoordinatorDependencies, GroupCoordinatorThreads, GroupCoordinators};
use coordinator_runtime::transactions::{TransactionCoordinatorThreads, TransactionCoordinators};
use host::Pool;
use metrics::Metrics;
use partitions::broker_connections::BrokerConnectOptions;
use partitions::view::View;

use super::error::StartError;
use crate::running_node::CoordinatorThreads;

/// The coordinators of a node, which have no groups and transactions yet.
pub struct StartedCoordinators {
    /// The group coordinators.
    pub groups: Arc<GroupCoordinators>,
    /// The transaction coordinators.
    pub transactions: Arc<TransactionCoordinators>,
    /// The threads of both.
    pub threads: CoordinatorThreads,
}

/// Creates the coordinators of groups and transactions, and starts their threads. `route` leads to other brokers.
pub fn start_coordinators(
    config: &Config,
    published: &Arc<ArcSwap<View>>,
    metrics: &Arc<Metrics>,
    route: BrokerConnectOptions,
) -> Result<StartedCoordinators, StartError> {
    // A pool of its own, because a load takes long and must not delay other blocking work.
    let loads = Pool::new("loads", 1).map(Arc::new).map_err(StartError::Threads)?;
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
        route,
    };
    let (transactions, transactions_thread) =
        TransactionCoordinatorThreads::start(dependencies).map_err(StartError::Threads)?;
    let groups_thread = GroupCoordinatorThreads::start(&groups, loads, metrics).map_err(StartError::Threads)?;
    let threads = CoordinatorThreads { groups: groups_thread, transactions: transactions_thread };
    Ok(StartedCoordinators { groups, transactions, threads })
}

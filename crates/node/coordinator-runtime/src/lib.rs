//! Runs the state machines of crate `coordinator` on the partitions of Kafka's internal topics, as Kafka's
//! `CoordinatorRuntime` does.
//!
//! [`shards`] has what all coordinators share: it replays a partition into a state, appends the records of each step,
//! and holds a response back until its records are committed. [`groups`], [`transactions`] and [`share_state`] are the
//! three kinds of coordinators. [`background`] runs the work for share groups that no request waits for.
//! [`group_lag`] measures the lag of groups for the metrics. [`offset_comparison`] sets back the offsets of lost
//! records, which [`noticed_losses`] reports.

pub mod background;
pub mod group_lag;
pub mod groups;
mod leader_offsets;
pub mod noticed_losses;
pub mod offset_comparison;
pub mod shards;
pub mod share_groups;
pub mod share_state;
pub mod transactions;

use std::sync::Arc;

/// The coordinators of a node. A clone has handles to the same ones.
#[derive(Clone)]
pub struct Coordinators {
    /// The coordinators of the consumer groups whose shards this node leads.
    pub groups: Arc<groups::GroupCoordinators>,
    /// The coordinators of the transactions whose shards this node leads.
    pub transactions: Arc<transactions::TransactionCoordinators>,
    /// The coordinators of the share partitions whose shards this node leads.
    pub share_state: Arc<share_state::ShareCoordinators>,
    /// The way to the coordinator of any share partition, on this node or another.
    pub share_state_client: share_state::ShareStateClient,
    /// The operations on share groups that involve more than their group coordinator.
    pub share_groups: Arc<share_groups::ShareGroupOperations>,
    /// The runtime and the connections for the work of share groups that outlives a request.
    pub background: Arc<background::Background>,
}

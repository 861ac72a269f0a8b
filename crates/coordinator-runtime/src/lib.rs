//! Runs the state machines of crate `coordinator` on the partitions of Kafka's internal topics, as Kafka's
//! `CoordinatorRuntime` does.
//!
//! [`shards`] has what all coordinators share: it replays a partition into a state, appends the records of each step,
//! and holds a response back until its records are committed. [`groups`] and [`transactions`] are the two kinds of
//! coordinators.

pub mod groups;
pub mod shards;
pub mod share_groups;
pub mod transactions;

use std::sync::Arc;

/// The coordinators of a node.
pub struct Coordinators {
    /// The coordinators of the consumer groups whose shards this node leads.
    pub groups: Arc<groups::GroupCoordinators>,
    /// The coordinators of the transactions whose shards this node leads.
    pub transactions: Arc<transactions::TransactionCoordinators>,
}

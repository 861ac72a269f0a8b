//! The transaction coordinators of this node, and what this node does for those of others.
//!
//! The hash of a transactional id selects a partition of `__transaction_state`, whose leader coordinates the
//! transactions of the id. It keeps them in [`crate::shards`], as a group coordinator keeps its groups. Crate
//! `coordinator` decides without I/O.
//!
//! - `thread` creates the coordinators, and starts and stops their threads.
//! - `verification` asks the coordinator of a producer before the first batch of a transaction enters a partition.
//! - `state_changes` changes a transactional id for a request, and waits until the change is committed.
//! - `lost_results` keeps a producer out of partitions in which its earlier transaction hangs; `inherited` has these.
//! - `completion` ends the transactions whose result is decided: all their partitions get a marker. `completion_queue`
//!   has the shards with such transactions, and `markers` writes to the partitions of this node.

mod completion;
mod completion_queue;
mod inherited;
mod lost_results;
mod markers;
mod remote_leader;
mod remote_markers;
mod state_changes;
mod thread;
mod verification;

use std::sync::Arc;

use arc_swap::ArcSwap;
use config::TransactionCoordinatorConfig;
use coordinator::transactions::TransactionalIdStates;
use record::{BrokerId, PartitionIndex};
use replica_runtime::broker_connections::PerProducerConnections;
use replica_runtime::view::View;
use tokio::sync::Notify;
use wire::ErrorCode;

use crate::groups::GroupCoordinators;
use crate::shards::{HostedShard, HostedShards};
use completion_queue::TxnCompletionQueue;
use inherited::InheritedTransactions;
pub use markers::{WrittenTxnMarker, mark};
pub use remote_markers::{RemoteMarkers, marked_in};
pub use thread::{CoordinatorDependencies, TransactionCoordinatorThreads};
pub use verification::{PartitionToVerify, TransactionVerification};

/// The topic that stores the transactions of all transactional ids.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// The shard of a partition of `__transaction_state`.
pub type TransactionShard = HostedShard<TransactionalIdStates>;

/// The transaction coordinators of this node: the partitions of `__transaction_state` that it leads.
pub struct TransactionCoordinators {
    shards: HostedShards<TransactionalIdStates>,
    /// The coordinators of groups, whose offsets may belong to a transaction.
    groups: Arc<GroupCoordinators>,
    /// The connections for verifications at the coordinators on other brokers.
    verification_connections: PerProducerConnections,
    /// The connections for markers. A verification waits for the markers of the previous transaction, and a broker
    /// handles the requests of a connection in order. So no marker may follow a verification on its connection.
    marker_connections: PerProducerConnections,
    published: Arc<ArcSwap<View>>,
    config: TransactionCoordinatorConfig,
    broker: BrokerId,
    /// Tells the thread `transactions` which shards have transactions to end.
    completion_queue: Arc<TxnCompletionQueue>,
    /// Wakes the requests that wait for the end of a transaction.
    ended: Notify,
    inherited: InheritedTransactions,
}

impl TransactionCoordinators {
    /// Returns the shard that coordinates a transactional id.
    ///
    /// # Errors
    /// NOT_COORDINATOR when this node doesn't have the shard.
    pub fn shard_of(&self, transactional_id: &str) -> Result<Arc<TransactionShard>, ErrorCode> {
        self.shards.shard_of(transactional_id)
    }

    /// Returns the partition of `__transaction_state` that stores a transactional id; `None` while the topic doesn't
    /// exist.
    pub fn partition_of(&self, transactional_id: &str) -> Option<PartitionIndex> {
        self.shards.partition_of(transactional_id)
    }

    /// Returns the shard of a partition of `__transaction_state`, if this node leads it.
    pub fn shard(&self, partition: PartitionIndex) -> Option<Arc<TransactionShard>> {
        self.shards.shard(partition)
    }

    /// Returns all shards of this node.
    pub fn shards(&self) -> Vec<Arc<TransactionShard>> {
        self.shards.all()
    }

    /// Returns the settings of transactions, and those with which `__transaction_state` is created.
    pub fn config(&self) -> &TransactionCoordinatorConfig {
        &self.config
    }

    /// Adapts the shards to a new view of the cluster: opens and unloads them.
    pub fn published(&self, next: &View) {
        self.shards.host(next.topic(TRANSACTIONS_TOPIC));
        self.inherited.forget_outdated(next.image());
        // A shard may have been loaded before it could be found.
        for shard in self.shards.all() {
            self.completion_queue.add(shard.partition().index());
        }
    }

    /// Counts the transactional ids of this node and those with an open transaction, for the metrics. The third value
    /// is the time at which the oldest open one began.
    pub fn counts(&self) -> (usize, usize, Option<i64>) {
        let mut counts = (0, 0, None);
        for shard in self.shards.all() {
            shard.count_unless_stalled(|state| {
                let (all, starts) = state.counts();
                counts = (counts.0 + all, counts.1 + starts.len(), starts.into_iter().chain(counts.2).min());
            });
        }
        counts
    }
}

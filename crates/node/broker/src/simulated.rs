//! A simulated broker: the real code of its start and of its replicas, without threads and sockets.
//!
//! The cluster simulator (`tests/simulator`) carries the requests and responses between brokers, and decides when each
//! broker works. Nothing else uses this module.
//!
//! | file | purpose |
//! |---|---|
//! | `simulated/startup.rs` | bootstraps or joins a cluster, and opens the controller |
//! | `simulated/rejoin.rs` | finds out whether the cluster has continued without a node |
//! | `simulated/replicas.rs` | the partitions of the broker, which follow the cluster metadata |
//! | `simulated/node.rs` | the node in which the real handlers of Produce, Fetch and WriteTxnMarkers run |
//! | `simulated/frames.rs`, `simulated/follower_fetch.rs` | their requests and responses |
//! | `simulated/markers.rs` | the requests with which a coordinator ends a transaction |
//! | `simulated/log_writes.rs` | the verification of transactions, and the cleaner |
//! | `simulated/follower.rs` | copies partitions from their leaders |
//! | `simulated/tests.rs` | tests that interleave the threads of the data path |

mod follower;
mod follower_fetch;
pub mod frames;
mod log_writes;
mod markers;
mod node;
mod rejoin;
mod replicas;
mod startup;
#[cfg(test)]
mod tests;

pub use crate::start::bootstrap_decision::{BootstrapStep, NO_ANSWER, SeedNodeState, StoredClusterMembership};
pub use controller_runtime::membership::join_decision::ClusterJoinError;
pub use follower_fetch::FollowerFetchResponse;
pub use log_writes::confirm_transaction;
pub use markers::{MarkerAttempt, MarkerStep};
pub use rejoin::{RejoinOutcome, SimulatedRosterContext, peers_to_query};
pub use replica_runtime::leadership_lease::QUICK_LEASE;
pub use replica_runtime::maintenance::scrubber::{ScrubProgress, Scrubber};
pub use replica_runtime::partition::{Partition, SalvageOrder, SalvageOutcome};
pub use replica_runtime::remote_store::RemoteStore;
pub use replica_runtime::replica_fetcher::PartitionKey;
pub use replicas::{SimulatedBrokerOptions, SimulatedConnection, SimulatedListener, SimulatedReplicas};
pub use startup::{AdmittedNodes, ClusterJoinRequest, SimulatedStartedNode, SimulatedStartingNode};
pub use tier_runtime::{CleanupStep, Tiering};

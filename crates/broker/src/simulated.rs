//! A simulated broker: the real code of its start and of its replicas, without threads and sockets.
//!
//! The cluster simulator (`tests/simulator`) carries the requests and responses between brokers, and decides when each
//! broker works. Nothing else uses this module.
//!
//! | file | purpose |
//! |---|---|
//! | `simulated/startup.rs` | founds or joins a cluster, and opens the controller |
//! | `simulated/rejoin.rs` | finds out whether the cluster has gone on without a node |
//! | `simulated/replicas.rs` | the partitions of the broker, which follow the cluster metadata |
//! | `simulated/log_writes.rs` | batches of producers, markers of transactions, compactions |
//! | `simulated/leader.rs` | fetches of followers, which wait for records |
//! | `simulated/follower.rs` | copies partitions from their leaders |
//! | `simulated/topic_copies.rs` | the kept and staged logs of forks and undeletes |

mod follower;
mod leader;
mod log_writes;
mod rejoin;
mod replicas;
mod startup;
mod topic_copies;

pub use crate::start::bootstrap_decision::{BootstrapStep, NO_ANSWER, SeedNodeState, StoredClusterMembership};
pub use cluster::membership::join_decision::ClusterJoinError;
pub use leader::{FollowerFetchResponse, ParkedFetch};
pub use log_writes::UnacknowledgedBatch;
pub use partitions::partition::Partition;
pub use partitions::replica_fetcher::PartitionKey;
pub use rejoin::{RejoinOutcome, SimulatedRosterContext, worth_asking};
pub use replicas::SimulatedReplicas;
pub use startup::{AdmittedNodes, ClusterJoinRequest, SimulatedStartedNode, SimulatedStartingNode};
pub use topic_copies::SimulatedTopicCopies;

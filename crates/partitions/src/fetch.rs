//! Partition reads for fetches, and fetch sessions (KIP-227).
//!
//! The node keeps the sessions, so these files know neither the node nor its handlers. The Fetch handler builds on them.

mod client;
mod limits;
mod partition_read;
mod session;
mod session_cache;
mod session_partitions;

pub use client::{FetchClient, FollowerBroker, LeaderSide, is_from_follower};
pub use limits::{FetchLimits, READ_COMMITTED, READ_UNCOMMITTED};
pub use partition_read::{AttemptOptions, FetchedTopic, PartitionRead, PartitionRequest, ReadTotals, TOPIC_IDS_FROM};
pub use session::{FINAL_EPOCH, FetchSession, INITIAL_EPOCH, UpdatedSession};
pub use session_cache::{FetchSessions, SessionOwner};
pub use session_partitions::{NewSessionPartition, PartitionChange, SessionPartitions};

//! Shards: partitions of an internal topic with the state that their records describe, for any kind of coordinator.
//!
//! A node loads a shard when it begins to lead the partition, and drops it when another broker does. A request locks
//! the shard on the thread of its connection, takes a *step* (one change of the state), and appends the records of the
//! step before it unlocks the shard. The response leaves when the records that it depends on are committed.
//!
//! - `hosted_shards` has the shards of one topic, and `shard` one of them.
//! - `read_write_operations` is what request handlers call. They wait with `durability_wait` and `deferred_response`.
//! - `append` writes the log, and `log_replay` reads it.
//! - `timers` runs the work that is due without a request.

pub(crate) mod append;
mod deferred_response;
mod durability_wait;
mod hosted_shards;
mod local_logs;
mod log_replay;
mod read_write_operations;
mod shard;
mod timers;

pub use durability_wait::PendingCommit;
pub use hosted_shards::HostedShards;
pub use read_write_operations::{CoordinatorStepResult, PendingResponse};
pub use shard::{DeletedTopic, HostedShard, ShardContext, ShardObserver};
pub use timers::TimersThread;

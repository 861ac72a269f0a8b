//! Shards: partitions of an internal topic with the state that their records describe, for any kind of coordinator.
//!
//! A node loads a shard when it begins to lead the partition, and drops it when another broker does. A request locks
//! the shard on the thread of its connection, takes a *step* (one change of the state), and appends the records of the
//! step before it unlocks the shard. The response leaves when the records that it depends on are committed.
//!
//! - `hosted_shards` has the shards of one topic, and `shard` one of them.
//! - `handler_interface` is what request handlers call. They wait with `durability_wait` and `response_slot`.
//! - `append` writes the log, and `log_replay` reads it.
//! - `timers` runs the work that is due without a request.

pub(crate) mod append;
mod durability_wait;
mod handler_interface;
mod hosted_shards;
mod log_replay;
mod response_slot;
mod shard;
mod timers;

pub use durability_wait::PendingCommit;
pub use handler_interface::{CoordinatorStepResult, PendingResponse};
pub use hosted_shards::HostedShards;
pub use shard::{DeletedTopic, HostedShard, ShardContext, ShardObserver};
pub use timers::TimersThread;

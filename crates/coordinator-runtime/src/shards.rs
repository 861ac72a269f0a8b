//! Shards: partitions of an internal topic with the state that their records describe, for any kind of coordinator.

pub(crate) mod append;
mod commit;
mod hosted;
mod log_replay;
mod response_slot;
mod shard;
mod steps;
mod timers;

pub use commit::PendingCommit;
pub use hosted::HostedShards;
pub use shard::{DeletedTopic, HostedShard, ShardContext, ShardObserver};
pub use steps::{PendingResponse, StepOutcome};
pub use timers::TimersThread;

//! One module for each command of `ottla-bench`. README.md describes them.

pub mod balance_plan;
pub mod cluster;
pub mod compaction;
pub mod compare;
pub mod connections;
pub mod console;
pub mod durable_writes;
pub mod everyday;
pub mod headline;
pub mod idle;
pub mod link;
pub mod memory_limit;
pub mod operations;
pub mod queue;
pub mod rebalances;
pub mod recovery;
pub mod registry;
pub mod shortcuts;
pub mod slow_disk;
pub mod tiering;
pub mod transactions;

//! The measurements, one module for each command of `ottla-bench`. README.md describes them.

pub mod backup;
pub mod balance_plan;
pub mod cluster;
pub mod cold_reads;
pub mod compaction;
pub mod console;
pub mod durable_writes;
pub mod encryption;
pub mod everyday;
pub mod fetch_sessions;
pub mod fork;
pub mod groups;
pub mod headline;
pub mod idle;
pub mod lookups;
pub mod metadata;
pub mod queue;
pub mod recovery;
pub mod registry;
pub mod scale;
pub mod security;
pub mod soak;
pub mod speed;
pub mod transactions;
pub mod unfinished_handshakes;

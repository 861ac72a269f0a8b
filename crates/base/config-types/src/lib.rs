//! The typed values of configs, with Kafka's defaults. Crate `config` fills them, and the crates in `core/` read them.
//!
//! Both sides depend on this crate and not on each other. So a new key doesn't rebuild the core, and the tools read
//! the tables of keys without it.

pub mod automatic_min_isr;
pub mod dynamic;
pub mod groups;
pub mod keys;
pub mod log;
mod password;
pub mod share_partitions;
pub mod share_state;
pub mod transactions;

pub use password::Password;

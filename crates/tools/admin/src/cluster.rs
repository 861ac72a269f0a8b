//! The state of a cluster as `ottla cluster` and the console show it, and the changes that both can make.
//!
//! [`status_poll`] comes first: it asks all nodes at once, and finds one that is in contact with the quorum.
//! [`overview`] adds topics and disks, and lists what is wrong.

pub mod balance;
pub mod current_overview;
pub mod data_risks;
mod deleted_schemas;
pub mod disks;
pub mod drain;
mod drain_progress;
pub mod feature_levels;
pub mod finding;
pub mod hanging_transactions;
pub mod kept_logs;
mod links;
mod mirrors;
pub mod move_progress;
pub mod node_statuses;
pub mod node_summary;
pub mod overview;
pub mod placement;
pub mod problems;
pub mod replication_summary;
pub mod status_poll;
mod unfinished_restores;

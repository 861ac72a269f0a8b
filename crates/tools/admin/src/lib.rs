//! The parts that the command line and the console share, so that both say and do the same.
//!
//! Nothing here prints or renders. Modules ask a cluster through the client library, and return findings and plans as
//! values.

pub mod access;
pub mod clients;
pub mod cluster;
pub mod config_keys;
pub mod datetime;
pub mod dead_letters;
pub mod escape;
pub mod events;
pub mod follower_lag;
pub mod formatting;
pub mod groups;
pub mod invalid_input;
pub mod json_layout;
pub mod key_value;
pub mod links;
pub mod min_isr_warning;
pub mod moves;
pub mod records;
pub mod results;
pub mod schemas;
pub mod time_cut;
pub mod topics;
pub mod transactions;

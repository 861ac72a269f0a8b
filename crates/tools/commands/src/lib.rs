//! The commands of `ottla` that are clients of a cluster. `crates/cli` adds those that run a node or open its files.
//!
//! Each command has a module with its arguments and its function `run`.
//!
//! | module | holds |
//! |---|---|
//! | `administration/` | `topic`, `group`, `cluster`, `events` and the others that show or change a running cluster |
//! | `backup_and_restore/` | `backup` and `restore` |
//! | `records/` | `produce` and `consume` |
//! | `profile` | `profile`, which keeps the options for a connection under a name |
//! | `partition_reassignment/` | the placement, reassignment and lag of replicas, for `topic` and `cluster` |
//! | `connection/` | the options for addresses, TLS and the login |
//! | `input/` | values of arguments, files, confirmations and signals |
//! | `output` | tables for people, and JSON for scripts |
//! | `command_error` | error messages with their exit codes |

mod administration;
mod backup_and_restore;
mod client_command;
pub mod command_error;
pub mod connection;
pub mod input;
pub mod output;
mod partition_reassignment;
mod profile;
pub mod records;

pub use administration::apply::new_cluster::FilesToApply;
pub use administration::cluster::recover_quorum::RecoverQuorumArgs;
pub use client_command::ClientCommand;

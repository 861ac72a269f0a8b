//! Starts and stops a node, and watches it. The other crates of the node have its parts; this one puts them together.
//!
//! - [`start()`] finds the node's cluster, opens its directories and starts its threads. [`RunningNode`] stops them in
//!   order.
//! - [`monitoring`] serves health checks and metrics over HTTP, and [`doctor`] finds problems before a start.
//! - [`console`] decides whether the node has a console, and checks the logins there.
//! - [`quorum_recovery`] lets one controller continue alone, and [`simulated`] gives the simulator a node without
//!   threads.

pub mod console;
pub mod doctor;
pub mod monitoring;
mod planned_listeners;
pub mod quorum_recovery;
mod running_node;
pub mod simulated;
mod start;
mod threads;

pub use api::log_levels::{LogLevels, LoggerLevel};
pub use controller_runtime::membership::fatal_error::ClusterError;
pub use net::notify;
pub use running_node::RunningNode;
pub use security::authentication::{InterNodeCredentials, LoginSecret, ScramUser};
pub use security::encryption::{CertificateFiles, ServeCertificateOptions};
pub use start::error::StartError;
pub use start::{PARTITION_SERIES_MAX, ServeOptions, StartLinks, start};

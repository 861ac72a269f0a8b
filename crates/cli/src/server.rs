//! The commands that run a node or a console, or work on a node's machine and its files.

pub mod cert;
pub mod doctor;
pub mod fault;
pub mod health;
pub mod log_dump;
mod node_console;
mod node_errors;
mod node_links;
pub mod recover_quorum;
pub mod run;
pub mod serve;
pub mod standalone_console;
mod temporary;

//! Serves Kafka's protocol: takes the requests of a connection, and calls their handlers.
//!
//! Follow one request: [`turn`] finds its API in the table. The handler, in [`data_path`] or in crate
//! `handlers`, gets a [`call`] with the [`node`], whose parts come from the runtimes and from crate `security`. `lanes`
//! keeps requests that may wait for a disk away from others.
//!
//! Not in this crate: sockets (`net`), the encoding of messages (`wire`), and the start of a node (`broker`).

pub mod call;
pub mod clients;
pub mod cluster_authorization;
pub mod data_path;
mod lanes;
pub mod link_commits;
pub mod links;
pub mod listener_view;
pub mod listings;
pub mod log_levels;
pub mod login;
pub mod node;
pub mod refused_request;
pub mod registered_ids;
pub mod schema_ids;
pub mod thread_pools;
pub mod topic_creation;
pub mod topic_rules;
pub mod turn;

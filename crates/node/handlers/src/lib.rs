//! One handler for each of Kafka's APIs, grouped by subject, and the [`table`] that lists them.
//!
//! Each API has one file, which begins with the versions of the API and their differences. Crate `api` calls the
//! handlers, and itself has the four through which records pass.

pub mod clients;
pub mod cluster;
pub mod configs;
pub mod groups;
pub mod links;
pub mod quorum;
pub mod records;
pub mod replicas;
pub mod schemas;
pub mod security;
pub mod share_groups;
pub mod share_state;
pub mod streams_groups;
pub mod table;
pub mod tiering;
pub mod topics;
pub mod transactions;
mod unconfirmed_leader;

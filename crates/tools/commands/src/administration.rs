//! The commands that show and change a running cluster through Kafka's admin requests, one module for each.

pub mod acl;
pub mod apply;
pub mod clients;
pub mod cluster;
pub mod config;
mod coordinators;
pub mod erase;
pub mod events;
pub mod export;
pub mod group;
pub mod link;
pub mod quota;
mod rollback_guards;
pub mod schema;
pub mod tier;
pub mod top;
pub mod topic;
pub mod txn;
pub mod user;

//! Finds the cluster of a starting node, by asking the nodes that its settings name.

pub mod certificate_request;
pub mod cluster_search;
pub mod controller_credentials;
mod peer_requests;
mod pre_join_service;
mod rejoin;
pub mod rejoin_decision;
mod seed_nodes;

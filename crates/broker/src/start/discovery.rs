//! Finds the cluster of a starting node, by asking the nodes that its settings name.

pub mod cluster_search;
pub mod controller_credentials;
mod interim_service;
pub mod invitation;
mod peer_requests;
mod rejoin;
pub mod rejoin_decision;
mod seed_nodes;

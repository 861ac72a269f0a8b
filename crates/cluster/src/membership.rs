//! Decides which nodes belong to the cluster: who may connect as a peer, who may join, and whether this node still is a
//! member.

pub mod fatal_error;
pub mod foreign_cluster;
pub mod join_decision;
pub mod joining_node_ids;
pub mod outdated_marker;
pub mod own_addresses;
pub mod peer_addresses;
pub mod peer_admission;
pub mod roster_exchange;
pub mod roster_request;

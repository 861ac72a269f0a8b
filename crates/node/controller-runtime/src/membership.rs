//! Decides which nodes belong to the cluster: who may connect as a peer, who may join, and whether this node still is a
//! member.

pub mod accidental_bootstrap_detection;
pub mod advertised_addresses;
pub mod cluster_acls;
pub mod fatal_error;
pub mod first_nodes;
pub mod first_write_hold;
pub mod join_decision;
pub mod joining_node_ids;
pub mod peer_addresses;
pub mod peer_admission;
pub mod quorum_roster_exchange;
pub mod quorum_roster_request;
pub mod stale_node_marker_file;

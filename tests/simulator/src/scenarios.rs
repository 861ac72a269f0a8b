//! The courses that a simulation takes: random faults, the operations of an operator, or balancing.

pub(crate) mod balanced_cluster;
pub(crate) mod cluster_formation;
pub(crate) mod operated_cluster;
pub(crate) mod operation;
pub(crate) mod partial_faults;
pub(crate) mod random_faults;
pub(crate) mod topic_copies;
pub(crate) mod unclean_election;

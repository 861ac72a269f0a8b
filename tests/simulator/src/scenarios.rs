//! The courses that a simulation takes: random faults, or the operations of an operator.

pub(crate) mod cluster_formation;
pub(crate) mod operated_cluster;
pub(crate) mod operation;
pub(crate) mod partial_faults;
pub(crate) mod random_faults;
pub(crate) mod unclean_election;

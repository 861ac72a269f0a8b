//! The invariants that hold at every moment, with the records and metadata against which the nodes are checked.

pub(crate) mod balancer_moves;
pub(crate) mod committed_records;
pub(crate) mod compacted_records;
pub(crate) mod metadata_history;
pub(crate) mod process_order;
pub(crate) mod replaced_leaders;
pub(crate) mod unclean_stops;
pub(crate) mod violation;
pub(crate) mod watched_replica;

//! The parts that `ottla topic` and `ottla cluster` share: the placement, reassignment and lag of replicas.

pub mod follower_lag;
pub mod min_insync_replicas;
pub mod placement;
pub mod reassignment;

//! The parts that `ottla topic` and `ottla cluster` share: the placement, reassignment and lag of replicas.

pub mod follower_lag;
pub mod min_isr_warning;
pub mod placement;
pub mod start_and_progress;

//! The background work of tiered storage on one node (ADR 44).
//!
//! Each tiered replica has a `round` from time to time, which does whatever is due: the leader uploads and deletes, and
//! every replica frees its own disk. A round keeps nothing that a crash could lose, and one with nothing to do makes no
//! request. `schedule` gives rounds their threads, `cleanup` removes the objects of deleted topics, `branches` writes
//! the manifests of forks and attached topics, and `status` describes it all.
//!
//! Not in this crate: the objects (`tier`), and reads by clients (`replica-runtime`).

pub mod branches;
mod cleanup;
mod context;
mod round;
mod schedule;
pub mod status;

pub use cleanup::CleanupStep;
pub use context::Tiering;
pub use schedule::Schedule;
pub use tier::claim::{CHECK_INTERVAL_MAX, Claimant};

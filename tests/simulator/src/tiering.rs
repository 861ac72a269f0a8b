//! Simulates one tiered partition whose store fails, while leaders change and nodes die.
//!
//! The logs, the replication, retention and all of tiered storage are the real ones. The controller is a model, so that
//! a simulation can afford many elections and hundreds of segments.
//!
//! | file | purpose |
//! |---|---|
//! | `tiering/scenario.rs` | the course of a simulation, and the checks at its end |
//! | `tiering/steps.rs` | runs the rounds, and lets the cluster continue while a request of theirs hangs |
//! | `tiering/cluster.rs` | the nodes, their faults and their elections |
//! | `tiering/process.rs` | one running broker with its store |
//! | `tiering/bucket.rs`, `tiering/faulty_store.rs` | the objects; the faults of requests |
//! | `tiering/promises.rs` | the records that must be readable |

mod bucket;
mod cluster;
mod faulty_store;
mod process;
mod promises;
pub(crate) mod scenario;
mod steps;

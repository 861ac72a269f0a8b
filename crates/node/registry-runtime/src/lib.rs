//! Runs the schema registry on the broker that leads partition 0 of its topic (ADR 30).
//!
//! Crate `registry` decides on each request. This crate gives it the state and stores its records:
//!
//! - `runtime` takes a request, finds out whether this node leads, and serves lookups on the event loop.
//! - `slow_path` serves the requests that have to wait: for a thread, for the log, or for another node.
//! - `tenures` keeps a `leader`, the state with its locks, while this node leads. `replay` builds the state.
//! - `verdict` asks the registry for a decision, with the permissions of the client.
//! - `other_registry` finds out whether another registry writes to the topic.
//! - `reserved_ids` stores the highest id in the cluster metadata.
//!
//! No id is given twice, because the state changes only by committed records, and a batch is appended only at the
//! offset up to which its decision has seen the log. The controller reserves each new id first, so that holds also
//! after the topic has lost its records.

mod errors;
mod late_changes;
mod leader;
mod other_registry;
mod own_ids;
mod replay;
mod reserved_ids;
mod runtime;
mod slow_path;
mod tenures;
mod threads;
mod verdict;

pub use runtime::RegistryRuntime;

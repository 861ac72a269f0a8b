//! Tries every order of events in a cluster with one partition on three brokers, with `stateright`.
//!
//! All decisions are those of the product: crate `replica` has those of leader and follower, and `metadata::decide`
//! those of the controller. This crate only carries them out, on logs in memory, as the runtimes do on disks.
//!
//! | module | purpose |
//! |---|---|
//! | `search` | the [`Bounds`], the events that are possible in a state, and the promises |
//! | `cluster` | one state of the cluster, and the effect of each event on it |
//! | `node`, `log` | a broker with its replica |
//! | `controller` | the cluster metadata, and the requests that change them |
//! | `interned`, `memo` | values and results that many states share |
//!
//! A message arrives at once, is lost, or is *late*: the network keeps it, and may deliver it at any later time. Its
//! sender may repeat it meanwhile, or die. `docs/internals/testing.md` lists what the search leaves out.

#![forbid(unsafe_code)]

mod cluster;
mod controller;
mod interned;
mod log;
mod memo;
mod node;
mod search;

pub use record::planted::Bug;
pub use search::{Bounds, Message, Promise, SearchResult, search};

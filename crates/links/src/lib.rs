//! Links between clusters: copies topics of another cluster into read-only mirrors, at the same offsets (ADR 45).
//!
//! ```text
//! source --- Fetch, read_committed ---> each leader of a mirror partition ---> its followers
//!        --- topics, cuts, ACLs ------> the link's coordinator --- CommitLink ---> the controller
//!                                                              --- SyncLink -----> leaders and group coordinators
//! ```
//!
//! The crate is a part of the node and a client of the source, so it lies above `node/` and `tools/`. Its tasks run on
//! the thread `links`, which starts with the first link. Appends run on blocking threads beside it.
//!
//! | module | holds |
//! |---|---|
//! | `decide/` | the decisions, without I/O: which batches, topics, offsets and ACLs are copied, and when a mirror stops |
//! | `copy/` | the fetches and appends for the partitions that this broker leads |
//! | `coordinator/` | the work of one broker for each link: topics, checkpoints, and the end of a promotion or failover |
//! | `compaction` | the offsets up to which the replicas of mirrors may be compacted |
//! | `service` | the thread, and the tasks that it runs for each link |
//! | `actions` | the requests of operators |
//! | `brokers`, `local_part` | both sides of SyncLink |
//! | `commits` | changes of the cluster metadata |
//! | `source` | the client for a link's source |
//! | `context`, `progress` | what the tasks share |
//!
//! The cluster metadata and the logs are the only durable state, so any task may be dropped at any time.

mod actions;
mod brokers;
mod commits;
mod compaction;
mod context;
mod coordinator;
mod copy;
mod decide;
mod error;
mod local_groups;
mod local_part;
mod progress;
mod service;
mod source;

pub use context::ReadProfile;
pub use service::start;

//! The consensus on the metadata log: a thin adapter for the `raft` crate, the Raft engine of TiKV.
//!
//! A [`Quorum`] is synchronous and has no threads, timers or sockets. One control thread owns it. The thread proposes batches of
//! records, reports ticks and messages from other nodes, and calls [`Quorum::ready`]. That method makes changes durable, applies
//! committed batches and returns the messages to send. A single node is a quorum of one and uses the same code; it commits a
//! batch with one `propose`, one `ready` and one sync.
//!
//! ```text
//! cluster-metadata/journal    entries, terms and votes since the state                                 (journal.rs)
//! cluster-metadata/state      the identity of this member, the members, and the cluster metadata       (state.rs)
//! cluster-metadata/snapshot   a guard that keeps older versions from opening the directory             (format1.rs)
//! ```
//!
//! The Raft log and the metadata log differ. An entry of the Raft log that changes the cluster metadata is one finished record batch
//! in Kafka's format, with its base offset, epoch and timestamp. The metadata log consists of these batches alone, so it has equal
//! bytes on all members. [`Quorum::committed_from`] returns them to a caller that stores the metadata log for others to read.

mod awaited;
mod change;
mod codec;
mod error;
mod exchange;
mod format1;
mod journal;
mod logger;
mod lost;
mod meeting;
mod member;
mod message;
mod node;
mod open;
mod presence;
mod recover;
mod removed;
mod roster;
mod state;
mod status;
mod store;
mod stored_roster;
mod timing;

pub use change::Change;
pub use error::{ChangeError, OpenError, ProposeError, QuorumError, RecoverError, SnapshotError, StepError};
pub use member::{MemberId, is_same_place};
pub use message::Message;
pub use node::{Committed, Progress, Quorum};
pub use open::{Options, Start, VOTERS_MAX, has_member};
pub use recover::{Recovered, begin_anew, recover};
pub use roster::{Roster, Verdict};
pub use status::{Replica, Standing, Status};

#[cfg(test)]
mod tests;

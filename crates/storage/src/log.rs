//! The writer of one partition's log.
//!
//! [`Log`] is the only writer of a log. `writer` has its state, and each other file adds one operation: appends of a
//! leader and of a follower, flushes, raising the log start offset, truncation, opening and closing. `bulk_operations`
//! does that for many logs with few syncs.
//!
//! A follower keeps the records that it removes: in `quarantine` if they may have been committed, and as
//! `previous_segments` until it has copied the log again. `snapshot_schedule` decides on producer snapshots between two
//! rolls, and `unflushed` knows which changes may not be durable yet.

mod append;
mod append_as_follower;
pub(crate) mod bulk_operations;
mod close;
mod flush;
mod open;
mod previous_segments;
mod quarantine;
mod snapshot_schedule;
mod start_offset;
mod transactions;
mod truncate;
mod unflushed;
mod writer;

pub use append::{AppendError, AppendOutcome, AppendOutcomes};
pub use append_as_follower::AppendAsFollowerError;
pub use flush::{CloseError, Flush};
pub use previous_segments::PreviousSegments;
pub use transactions::EndTransactionError;
pub use writer::Log;

//! The writer of one partition's log.
//!
//! [`Log`] is the only writer of a log. `writer` has its state, and each other file adds one operation: appends of a
//! leader and of a follower, flushes, raising the log start offset, truncation, opening and closing. `bulk_operations`
//! does that for many logs with few syncs. Other crates delete records only through `record_deletion`.
//!
//! A follower keeps the records that it removes: in `quarantine` if they may have been committed, and as
//! `set_aside_segments` until it has copied the log again. `snapshot_schedule` decides on producer snapshots between
//! two rolls, and `flush_tracking` knows which changes may not be durable yet. `epoch_reader` shows the leader
//! epochs to other threads. `keep` prepares the log of a deleted topic to be kept, and opens a kept one. `prepend`
//! puts a segment from tiered storage in front of the log. `rebuilt_transactions` stores what a repair has made again
//! from the batches.

mod append;
mod append_as_follower;
pub(crate) mod bulk_operations;
mod close;
mod doubtful_epoch;
mod epoch_reader;
mod flush;
mod flush_tracking;
mod keep;
mod open;
mod prepend;
mod quarantine;
mod rebuilt_transactions;
mod record_deletion;
mod reuse_previous;
mod rules;
mod set_aside_segments;
mod snapshot_schedule;
mod start_offset;
mod transactions;
mod truncate;
mod writer;

pub use append::{AppendError, AppendOutcome, AppendOutcomes};
pub use append_as_follower::AppendAsFollowerError;
pub use epoch_reader::EpochReader;
pub use flush::{CloseError, Flush};
pub use prepend::EarlierSegment;
pub use record_deletion::LogDeletion;
pub use set_aside_segments::SegmentsBeforeRecopy;
pub use transactions::EndTransactionError;
pub use writer::Log;

//! The writer of one partition's log.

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

pub use append::{AppendError, AppendOutcome, Outcomes};
pub use append_as_follower::AppendFinishedError;
pub use flush::{CloseError, Flush};
pub use previous_segments::Previous;
pub use transactions::EndTransactionError;
pub use writer::Log;

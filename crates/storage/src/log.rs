//! The writer of one partition's log.

mod append;
mod append_finished;
mod close;
mod committed;
mod flush;
mod open;
mod previous;
mod snapshots;
mod start;
mod transactions;
mod truncate;
mod unflushed;
mod writer;

pub use append::{AppendError, AppendOutcome, Outcomes};
pub use append_finished::AppendFinishedError;
pub use flush::{CloseError, Flush};
pub use previous::Previous;
pub use transactions::EndTransactionError;
pub use writer::Log;

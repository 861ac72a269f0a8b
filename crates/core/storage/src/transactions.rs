//! The transactions in a log (KIP-98): those that hold back the last stable offset, those that were aborted, and the
//! producers that may begin one.

mod aborted_index;
mod end_marker;
mod index_checksum;
mod journal;
mod last_stable_offset;
mod verification;

pub use aborted_index::AbortedTransaction;
pub(crate) use aborted_index::{TransactionIndex, encode as encode_aborted, is_loss, pick};
pub use end_marker::{SeenLogEnd, StaleMarkerError, TransactionEnd};
pub(crate) use index_checksum::TxnIndexChecksum;
pub(crate) use journal::{JournalEntry, TransactionJournal};
pub(crate) use last_stable_offset::UnstableTransactions;
pub(crate) use verification::TransactionVerifications;
pub use verification::TxnVerificationGuard;

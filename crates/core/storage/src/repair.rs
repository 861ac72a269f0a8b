//! Writes damaged segments again (ADR 49).
//!
//! ```text
//! this log         0 1 [2 3 4 5 6] 7      [a hole]
//! another replica  0 1  2 3 4 5 6  7      patch:    0 1 2 3 4 5 6 7
//! another replica  0 1  2 [3 4 5] 6 7     salvage:  0 1 2     M 6 7     M: markers that name the lost offsets
//! ```
//!
//! A `patch` copies the batches of a hole from other replicas, byte for byte. A `salvage` also leaves offsets unused
//! that no replica has. Both read the segment as `pieces`, and end in a `rewrite`:
//!
//! - No intact batch is removed, and the damaged file moves to `quarantine/`.
//! - The index of aborted transactions is made from the new batches, and so is all that depends on them behind the
//!   segment (`transaction_rebuild`).
//! - The files are replaced as by a compaction, so a crash leaves the damaged segment or the repaired one.
//! - Leader epochs that were lost with the oldest segments are read from the new batches (`first_epochs`).
//!
//! Nothing here merges the batches of compacted replicas: each has removed other tombstones and markers. Such a log is
//! copied as a whole instead.

mod error;
mod first_epochs;
mod lost_markers;
mod patch;
mod pieces;
mod rewrite;
mod salvage;
mod sources;
mod transaction_rebuild;

use crate::compaction::IoThrottle;

pub use error::RepairError;
pub use first_epochs::FirstEpochs;
pub use lost_markers::{TransactionAtGap, TransactionResults, Verdict};
pub use salvage::SalvagePlan;
pub use sources::RepairSource;
pub use transaction_rebuild::TransactionRebuild;

/// The size of each read and write of a repair in bytes.
const BUFFER_BYTES: u32 = 256 << 10;

/// The circumstances of one repair.
#[derive(Clone, Copy)]
pub struct RepairOptions<'a> {
    /// The places that may have the lost batches, the most likely one first.
    pub sources: &'a [RepairSource<'a>],
    /// The function that makes the repair wait for its budget of I/O, or ends it.
    pub pace: IoThrottle<'a>,
    /// The function that locks the log and calls [`crate::Log::rebuild_transactions`].
    pub rebuild_transactions: &'a dyn Fn(TransactionRebuild) -> Result<(), RepairError>,
}

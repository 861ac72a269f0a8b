//! Describes one repair: its settings, and the way to the records of another replica.

use std::io;
use std::ops::Range;

use record::{GivenUpAnnouncement, Offset, Timestamp};

use super::error::SegmentRepairError;
use super::salvaged_batches::SalvagedBatches;
use super::transaction_audit::TransactionAudit;
use crate::compaction::{CompactionMemory, IoThrottle};
use crate::transactions::AbortedTransaction;

/// The circumstances of one repair.
#[derive(Clone, Copy)]
pub struct SegmentRepairOptions<'a> {
    /// The function that reads the records of another replica.
    pub replica: ReadReplica<'a>,
    /// The offset below which all records are committed. In a compacted log all transactions must have ended, too.
    /// Nothing above it is repaired yet.
    pub stable: Offset,
    /// `true` if the topic is compacted, so that the other replica may lack records.
    pub is_compacted: bool,
    /// `delete.retention.ms`, the time in milliseconds for which restored tombstones stay.
    pub delete_retention_ms: i64,
    /// The memory that the repair may use.
    pub memory: CompactionMemory,
    /// The present time, from which the delete horizons of restored tombstones count.
    pub now: Timestamp,
    /// `true` if the clock is in doubt, so that no tombstone expires by `now`.
    pub is_clock_in_doubt: bool,
    /// Random bytes, so that nobody can choose keys that count as the same one.
    pub secret: [u8; 16],
    /// The function that makes the repair wait for its budget of I/O, or ends it.
    pub pace: IoThrottle<'a>,
    /// The function that learns of the markers for given-up records that the repair copies, before the log has them.
    pub expect_markers: AnnounceLoss<'a>,
    /// The function that learns of given-up offsets whose records are about to come back to a compacted log that lacks
    /// their commit marker. A follower calls [`crate::Log::revoke_markers`].
    pub expect_records: &'a dyn Fn(&Range<Offset>) -> Result<(), SegmentRepairError>,
    /// The function that calls [`crate::Log::correct_transactions`].
    pub correct_transactions: &'a dyn Fn(TransactionAudit) -> Result<(), SegmentRepairError>,
}

/// Records that another replica has sent.
#[derive(Clone, Debug, Default)]
pub struct RepairSourceRecords {
    /// Batches from the one with the requested offset on, or from the next one if none has it. The last one may be
    /// incomplete. Empty if the replica has no more records.
    pub batches: Vec<u8>,
    /// The aborted transactions with records among the batches. Only their producers and first offsets count.
    pub aborted: Vec<AbortedTransaction>,
    /// The offset up to which the replica sends records.
    pub end: Offset,
}

/// A function that reads the records of another replica from an offset on. Its error `Interrupted` ends the repair.
/// After any other error the caller may try another replica.
pub type ReadReplica<'a> = &'a dyn Fn(Offset) -> io::Result<RepairSourceRecords>;

/// A function that returns the earliest result of [`crate::LogScrub::salvage`] among all other replicas.
pub type SalvageReplicas<'a> = &'a dyn Fn(&Range<Offset>) -> io::Result<SalvagedBatches>;

/// A function that gets the announcements of the markers that a repair is about to write. Its error ends the repair.
pub type AnnounceLoss<'a> = &'a dyn Fn(&[GivenUpAnnouncement]) -> Result<(), SegmentRepairError>;

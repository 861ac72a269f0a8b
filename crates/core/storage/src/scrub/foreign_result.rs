//! Asks other replicas for the result of a transaction, which this log has lost with its index.

use std::ops::Range;

use record::{Batch, Offset, ProducerId, TransactionResult};

use super::error::SegmentRepairError;
use super::repair::SegmentRepair;
use super::repair_options::SalvageReplicas;
use super::replica_reader::ReplicaBatchReader;

/// The knowledge of other replicas about a transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ForeignResult {
    Committed,
    /// The transaction was aborted, or later records have replaced all of its own.
    Needless,
    Unknown,
}

/// Returns the result of the last transaction of `producer` that has batches at `offsets`.
pub(super) fn ask(
    (repair, salvage): (&SegmentRepair<'_>, SalvageReplicas<'_>),
    producer: ProducerId,
    mut offsets: Range<Offset>,
) -> Result<ForeignResult, SegmentRepairError> {
    let mut found = ForeignResult::Needless;
    while !offsets.is_empty() {
        let mut served = ReplicaBatchReader::new(repair.run.replica, offsets.clone()).only_aborts(Some(&[]));
        // Other logs are read without the results of transactions.
        match if repair.run.is_compacted { served.next() } else { Err(SegmentRepairError::Nowhere) } {
            Ok(None) => break,
            Ok(Some(batches)) => {
                batches.iter().for_each(|batch| found.see(&batch, producer, Some(TransactionResult::Commit)));
                offsets.start = served.next_offset();
            }
            Err(SegmentRepairError::Nowhere) => {
                let salvaged = salvage(&offsets).map_err(SegmentRepairError::of_replica)?;
                let batches = Vec::from_iter(record::batches(&salvaged.bytes).map_while(Result::ok));
                if found == ForeignResult::Needless {
                    found = ForeignResult::Unknown;
                }
                batches.iter().for_each(|batch| found.see(batch, producer, salvaged.result_of(batch.header())));
                let end = batches.last().map(|last| last.header().next_offset()).filter(|end| *end > offsets.start);
                offsets.start = end.unwrap_or(offsets.end);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(found)
}

impl ForeignResult {
    /// Takes note of the next `batch` of a replica that knows this `result` for it.
    fn see(&mut self, batch: &Batch<'_>, producer: ProducerId, result: Option<TransactionResult>) {
        let header = batch.header();
        // A compaction keeps the last batch of a producer without its records, also an aborted one.
        if header.producer_id != producer || !header.attributes.is_transactional() || header.record_count == 0 {
            return;
        }
        *self = match result {
            _ if header.attributes.is_control() => ForeignResult::Needless,
            Some(TransactionResult::Commit) => ForeignResult::Committed,
            Some(TransactionResult::Abort) => ForeignResult::Needless,
            None => ForeignResult::Unknown,
        };
    }
}

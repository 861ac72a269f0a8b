//! Makes again what a log has noted about its transactions, from a repaired segment on.
//!
//! The snapshots of the producers and the indexes of aborted transactions come from the batches that the log had when
//! they were made. If those were damaged, aborted records would be served, or committed ones hidden. So the batches
//! behind the repaired segment are read up to the first snapshot that agrees with them. Nearly always that is the next
//! one, and nothing is read.

use std::collections::BTreeMap;

use record::Offset;
use record::planted::{self, Bug};

use super::{BUFFER_BYTES, RepairError, RepairOptions};
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::compaction::{CompactionError, IoThrottle};
use crate::producers::{ProducerStates, snapshot};
use crate::reader::LogReader;
use crate::reader::transaction_replay::{TransactionReplay, producers_up_to};
use crate::scrub::{DamagedSegment, LogScrub};
use crate::segment::Segment;
use crate::transactions::AbortedTransaction;

/// The new indexes and snapshots of a log, which [`crate::Log::rebuild_transactions`] completes and stores.
pub struct TransactionRebuild {
    /// The transactions at the offset `next`.
    pub(crate) replay: TransactionReplay,
    /// The base offset of the next segment to read; `None` if the rest of the log needs no rebuild now.
    pub(crate) next: Option<Offset>,
    /// The base offset of the repaired segment.
    pub(crate) repaired: Offset,
    /// The number of truncations of the log before the repair began.
    pub(crate) truncations: u64,
    /// The new indexes by the base offsets of their segments.
    pub(crate) indexes: BTreeMap<Offset, Vec<AbortedTransaction>>,
    /// The new snapshots by their offsets.
    pub(crate) snapshots: BTreeMap<Offset, ProducerStates>,
}

impl LogScrub {
    /// Returns the transactions that are open in front of `damaged`.
    pub(super) fn transactions_before(
        &self,
        damaged: &DamagedSegment,
        pace: IoThrottle<'_>,
    ) -> Result<TransactionReplay, RepairError> {
        let (producers, from) = producers_up_to(damaged.segment.files(), damaged.base_offset())?;
        // A snapshot may have a transaction whose marker a compaction has removed since, or retention.
        let list = self.reader.segment_list();
        let is_usable = from >= self.compacted_end()?.max(list.all()[0].base_offset);
        let (producers, from) = if is_usable { (producers, from) } else { (ProducerStates::default(), Offset(0)) };
        let (mut replay, first_needed) =
            (TransactionReplay::new(producers), list.from(damaged.log_start)[0].base_offset);
        for segment in list.from(from).iter().take_while(|segment| segment.base_offset < damaged.base_offset()) {
            match read(segment, from, &mut replay, pace) {
                // The records so far are deleted, and need no results.
                Err(CompactionError::Damaged { .. }) if segment.base_offset < first_needed => {
                    replay = TransactionReplay::default();
                }
                read => _ = read?,
            }
        }
        Ok(replay)
    }
}

impl TransactionRebuild {
    /// Begins at the end of `repaired`, where its new batches have left `replay`.
    pub(super) fn behind(repaired: &DamagedSegment, replay: TransactionReplay) -> TransactionRebuild {
        TransactionRebuild {
            replay,
            next: Some(repaired.end),
            repaired: repaired.base_offset(),
            truncations: repaired.truncations,
            indexes: BTreeMap::new(),
            snapshots: BTreeMap::new(),
        }
    }

    /// Reads as much as it can without the lock of the log, and takes that only if something has to change.
    pub(super) fn run(mut self, reader: &LogReader, options: &RepairOptions<'_>) -> Result<(), RepairError> {
        self.advance(reader, options.pace)?;
        if self.snapshots.is_empty() || planted::is(Bug::RepairsKeepOldTransactions) {
            return Ok(());
        }
        (options.rebuild_transactions)(self)
    }

    /// Continues up to the active segment. Ends at a damaged one, whose own repair goes on from there.
    pub(crate) fn advance(&mut self, reader: &LogReader, pace: IoThrottle<'_>) -> Result<(), RepairError> {
        let list = reader.segment_list();
        while let Some(base_offset) = self.next {
            let (segment, later) = list.from(base_offset).split_first().expect("a log has a segment");
            if segment.base_offset != base_offset {
                return Err(RepairError::Interrupted);
            }
            let stored = snapshot::load(segment.files().disk(), segment.files().dir(), base_offset)?;
            let (stored, found) = (stored.map(|snapshot| snapshot.producers), self.replay.producers());
            if stored.as_ref().is_some_and(|stored| stored.transaction_starts().eq(found.transaction_starts())) {
                self.next = None;
                break;
            }
            let right = stored.map_or_else(|| found.clone(), |stored| stored.with_transactions_of(found));
            self.snapshots.insert(base_offset, right);
            let Some(following) = later.first() else { break };
            self.next = match read(segment, base_offset, &mut self.replay, pace) {
                Err(CompactionError::Damaged { .. }) => None,
                aborted => {
                    self.indexes.insert(base_offset, aborted?);
                    Some(following.base_offset)
                }
            };
        }
        Ok(())
    }
}

/// Passes the batches of the sealed `segment` from the offset `from` on to `replay`, and returns the aborted
/// transactions that end in them.
fn read(
    segment: &Segment,
    from: Offset,
    replay: &mut TransactionReplay,
    pace: IoThrottle<'_>,
) -> Result<Vec<AbortedTransaction>, CompactionError> {
    segment.look_for_file();
    if segment.is_removed() {
        return Err(CompactionError::Damaged { segment: segment.base_offset, position: 0 });
    }
    let (mut batches, mut aborted) = (SegmentBatchReader::open(segment, 0, BUFFER_BYTES, pace)?, Vec::new());
    while let Some(batch) = batches.next()? {
        if batch.header().base_offset >= from {
            aborted.extend(replay.see_batch(&batch));
        }
    }
    Ok(aborted)
}

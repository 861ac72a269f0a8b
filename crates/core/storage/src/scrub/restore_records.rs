//! Brings back the lost records of a segment from another replica.
//!
//! Where this log was never compacted, it gets the other replica's batches byte for byte. In its compacted part, such a
//! copy could bring back a deleted key: the other replica may still have an old value whose tombstone this log has
//! removed already. So the batches are compacted on the way: by the keys of everything that the other replica has up to
//! the end of this log's compacted part.
//!
//! The other replica may be compacted meanwhile. That does no harm, because the lost records are read again after the
//! keys: whatever is still there then has no later record, unless its key was seen.

use std::ops::Range;

use record::{Batch, BatchHeader, GivenUpAnnouncement, Offset};

use super::error::SegmentRepairError;
use super::needed_markers::NeededMarkers;
use super::repair::SegmentRepair;
use super::repair_options::SegmentRepairOptions;
use super::replica_reader::{KeyedRecord, ReplicaBatchReader, unreadable};
use crate::compaction::key_map::{OffsetMap, OffsetMapLimits};
use crate::compaction::record_filter::{BatchRetentionDecision, CompactionRecordFilter, FilledOffsetMap};
use crate::compaction::segment_writer::CleanedSegmentWriter;
use crate::compaction::transactions::CompactionTransactionTracker;
use crate::producers::LastProducerBatches;
use crate::transactions::AbortedTransaction;

/// Writes lost records to the repaired segment.
pub(super) struct LostRecordRestorer<'a> {
    pub(super) repair: &'a SegmentRepair<'a>,
    /// The result of [`SegmentRepair::known_aborts`].
    pub(super) known_aborts: Option<&'a [AbortedTransaction]>,
    /// The markers that the other replica may lack.
    pub(super) markers: NeededMarkers<'a>,
    /// `true` if no tombstone may expire on the way.
    pub(super) keeps_deletions: bool,
    /// `true` if some of the lost offsets have no records now.
    pub(super) has_gaps: bool,
    /// `true` if the other replica has markers for given-up records at the lost offsets.
    pub(super) has_given_up: bool,
    /// The announcements in these markers.
    pub(super) repairs: Vec<GivenUpAnnouncement>,
}

impl LostRecordRestorer<'_> {
    /// Adds the records of the other replica at the offsets `lost`. Deleted records are left out.
    pub(super) fn write(
        &mut self,
        lost: &Range<Offset>,
        output: &mut CleanedSegmentWriter<'_>,
    ) -> Result<(), SegmentRepairError> {
        let SegmentRepair { run, last_batches, reader, compacted_to, .. } = *self.repair;
        let wanted = lost.start.max(reader.log_start_offset())..lost.end;
        let mapped = (wanted.start < compacted_to.min(wanted.end)).then(|| self.map_keys(&wanted)).transpose()?;
        let mut filter = mapped.as_ref().map(|mapped| filter(run, last_batches, mapped, self.keeps_deletions));
        let (mut written_to, mut read_to) = (wanted.start, wanted.start);
        let mut source = ReplicaBatchReader::new(run.replica, wanted.clone()).only_aborts(self.known_aborts);
        self.markers.skip_to(wanted.start);
        while let Some(batches) = source.next()? {
            if let Some(filter) = &mut filter {
                filter.transactions = batches.transactions();
            }
            for batch in batches.iter() {
                let header = batch.header();
                check_place(header, lost)?;
                let verdict =
                    filter.as_mut().map_or(Ok(BatchRetentionDecision::Keep), |filter| evaluate(filter, &batch))?;
                let note = GivenUpAnnouncement::of_marker(&batch);
                self.markers.write_in(read_to..header.base_offset, note.as_ref(), output)?;
                read_to = header.next_offset();
                self.has_given_up |= record::given_up_offsets(&batch).is_some();
                self.repairs.extend(note.clone());
                if self.markers.replace(&batch, note.as_ref(), output)? {
                    continue;
                }
                match verdict {
                    BatchRetentionDecision::Keep => output.keep(&batch)?,
                    BatchRetentionDecision::Replace(bytes) => output.replace(&bytes)?,
                    BatchRetentionDecision::Drop => continue,
                }
                self.has_gaps |= header.base_offset > written_to;
                written_to = header.next_offset();
            }
        }
        self.has_gaps |= written_to < wanted.end;
        self.markers.write_in(read_to..wanted.end, source.note_behind.as_ref(), output)
    }

    /// Returns the last offset of each key that the other replica has at the offsets `lost`, up to the end of this
    /// log's compacted part.
    fn map_keys(&self, lost: &Range<Offset>) -> Result<FilledOffsetMap, SegmentRepairError> {
        let (memory, end) = (self.repair.run.memory, self.repair.compacted_to);
        let limits = OffsetMapLimits { bytes: memory.map_bytes, load_factor: memory.load_factor };
        let count = u64::try_from(lost.end - lost.start).unwrap_or_default();
        let mut keys = OffsetMap::new(limits, count, &self.repair.run.secret);
        ReplicaBatchReader::new(self.repair.run.replica, lost.start..end).visit_keys(
            |KeyedRecord { offset, key, .. }| {
                let key = keys.hash(key);
                let counts = offset < end && (offset < lost.end || keys.get(key).is_some());
                if counts && !keys.put(key, offset) { Err(SegmentRepairError::TooManyKeys) } else { Ok(()) }
            },
        )?;
        Ok(FilledOffsetMap { keys, end })
    }
}

/// Checks that the batch with `header` doesn't overlap the intact ones around the `lost` offsets.
fn check_place(header: &BatchHeader, lost: &Range<Offset>) -> Result<(), SegmentRepairError> {
    let (from, to) = (header.base_offset, header.next_offset());
    if from < lost.start || to > lost.end {
        return Err(SegmentRepairError::Replica(format!("its batch from offset {from} to {to} belongs elsewhere")));
    }
    Ok(())
}

/// Returns the rules for lost records in the compacted part of the log.
fn filter<'m>(
    run: &SegmentRepairOptions<'_>,
    last_batches: &'m LastProducerBatches,
    mapped: &'m FilledOffsetMap,
    keeps_deletions: bool,
) -> CompactionRecordFilter<'m> {
    CompactionRecordFilter {
        mapped,
        now: run.now,
        delete_retention_ms: run.delete_retention_ms,
        keeps_deletions,
        last_batches,
        end: Offset(i64::MAX),
        transactions: CompactionTransactionTracker::default(),
    }
}

/// Decides on a batch in the compacted part of the log.
fn evaluate(
    filter: &mut CompactionRecordFilter<'_>,
    batch: &Batch<'_>,
) -> Result<BatchRetentionDecision, SegmentRepairError> {
    if !batch.header().attributes.is_control() {
        return Ok(filter.evaluate(batch)?);
    }
    // The marker may end a transaction whose records are elsewhere in this log.
    let seen = filter.transactions.see_control(batch);
    seen.map(|_| BatchRetentionDecision::Keep).map_err(unreadable)
}

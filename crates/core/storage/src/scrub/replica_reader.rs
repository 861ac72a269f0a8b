//! Reads the batches of another replica, and checks them.

use std::ops::Range;

use record::{Batch, GivenUpAnnouncement, Offset, RecordError, ReplicatedBatches, batches};

use super::error::SegmentRepairError;
use super::repair_options::{ReadReplica, RepairSourceRecords};
use crate::compaction::segment_reader::RECORD_BYTES_MAX;
use crate::compaction::transactions::CompactionTransactionTracker;
use crate::reader::batch_listing;
use crate::transactions::AbortedTransaction;

/// The batches that another replica has at a range of offsets, a few at a time.
pub(super) struct ReplicaBatchReader<'a> {
    replica: ReadReplica<'a>,
    /// The offsets that are not read yet.
    rest: Range<Offset>,
    /// The only aborted transactions whose batches are wanted; `None` for all.
    wanted_aborts: Option<&'a [AbortedTransaction]>,
    /// The note of the first batch behind the range, if that was read and is a marker for given-up offsets.
    pub(super) note_behind: Option<GivenUpAnnouncement>,
}

/// Batches of another replica whose checksums and offsets are right.
pub(super) struct VerifiedReplicaBatches(RepairSourceRecords);

/// A committed record with a key.
#[derive(Clone, Copy)]
pub(super) struct KeyedRecord<'a> {
    pub(super) offset: Offset,
    pub(super) key: &'a [u8],
    pub(super) is_tombstone: bool,
}

impl<'a> ReplicaBatchReader<'a> {
    /// Begins with the batch that has the first of `offsets`.
    pub(super) fn new(replica: ReadReplica<'a>, offsets: Range<Offset>) -> ReplicaBatchReader<'a> {
        ReplicaBatchReader { replica, rest: offsets, wanted_aborts: None, note_behind: None }
    }

    /// Leaves out the batches of aborted transactions that are not among the `known` ones, unless that is `None`.
    pub(super) fn only_aborts(self, known: Option<&'a [AbortedTransaction]>) -> ReplicaBatchReader<'a> {
        ReplicaBatchReader { wanted_aborts: known, ..self }
    }

    /// Returns the offset behind the batches that were read, whether they were left out or not.
    pub(super) fn next_offset(&self) -> Offset {
        self.rest.start
    }

    /// Returns the next batches that begin within the range, or `None` if no batch is left.
    pub(super) fn next(&mut self) -> Result<Option<VerifiedReplicaBatches>, SegmentRepairError> {
        let Range { start: next, end } = self.rest;
        if next >= end {
            return Ok(None);
        }
        let mut records = (self.replica)(next).map_err(SegmentRepairError::of_replica)?;
        let found = ReplicatedBatches::check(&records.batches)
            .map_err(|error| SegmentRepairError::Replica(error.to_string()))?;
        let Some(last) = found.last() else {
            // A compaction may have left nothing up to its end.
            let is_end = records.batches.is_empty() && records.end >= end;
            let missing = || SegmentRepairError::Replica(format!("it sends no records from offset {next} on"));
            return if is_end { Ok(None) } else { Err(missing()) };
        };
        // Without progress the caller would ask for the same offset forever.
        if last.next_offset() <= next {
            return Err(SegmentRepairError::Replica(format!(
                "it sends other records than those from offset {next} on"
            )));
        }
        self.rest.start = last.next_offset();
        let behind = found.iter().find(|batch| batch.header().base_offset >= end);
        self.note_behind = behind.and_then(|batch| GivenUpAnnouncement::of_marker(&batch));
        let len =
            found.iter().take_while(|batch| batch.header().base_offset < end).map(|batch| batch.bytes().len()).sum();
        records.batches.truncate(len);
        let mut verified = VerifiedReplicaBatches(records);
        if let Some(known) = self.wanted_aborts.filter(|_| !verified.0.aborted.is_empty()) {
            verified.0.batches = verified.without_aborts_besides(known)?;
        }
        Ok(Some(verified))
    }

    /// Calls `visit` with each committed record of the remaining batches that has a key.
    pub(super) fn visit_keys(
        mut self,
        mut visit: impl FnMut(KeyedRecord<'_>) -> Result<(), SegmentRepairError>,
    ) -> Result<(), SegmentRepairError> {
        while let Some(batches) = self.next()? {
            batches.visit_keys(&mut visit)?;
        }
        Ok(())
    }
}

impl VerifiedReplicaBatches {
    /// Returns the batches in the order of their offsets.
    pub(super) fn iter(&self) -> impl Iterator<Item = Batch<'_>> {
        batches(&self.0.batches).map(|batch| batch.expect("the batches were checked"))
    }

    /// Returns the state of transactions before the first batch.
    pub(super) fn transactions(&self) -> CompactionTransactionTracker {
        CompactionTransactionTracker::new(self.0.aborted.clone())
    }

    /// Calls `visit` with each committed record that has a key.
    pub(super) fn visit_keys(
        &self,
        mut visit: impl FnMut(KeyedRecord<'_>) -> Result<(), SegmentRepairError>,
    ) -> Result<(), SegmentRepairError> {
        self.visit_batches(|batch, is_aborted| match is_aborted || batch.header().attributes.is_control() {
            true => Ok(()),
            false => visit_keys(batch, &mut visit),
        })
    }

    fn without_aborts_besides(&self, known: &[AbortedTransaction]) -> Result<Vec<u8>, SegmentRepairError> {
        let mut kept = Vec::new();
        self.visit_batches(|batch, is_aborted| {
            if !is_aborted || batch_listing::is_aborted(batch.header(), known) {
                kept.extend_from_slice(batch.bytes());
            }
            Ok(())
        })?;
        Ok(kept)
    }

    /// Calls `visit` with each batch, and whether it has aborted records.
    fn visit_batches(
        &self,
        mut visit: impl FnMut(&Batch<'_>, bool) -> Result<(), SegmentRepairError>,
    ) -> Result<(), SegmentRepairError> {
        let mut transactions = self.transactions();
        self.iter().try_for_each(|batch| {
            let is_aborted = match batch.header().attributes.is_control() {
                true => transactions.see_control(&batch).map(|_| false).map_err(unreadable)?,
                false => transactions.see_data(&batch),
            };
            visit(&batch, is_aborted)
        })
    }
}

/// Calls `visit` with each record of a batch that has a key.
pub(super) fn visit_keys(
    batch: &Batch<'_>,
    mut visit: impl FnMut(KeyedRecord<'_>) -> Result<(), SegmentRepairError>,
) -> Result<(), SegmentRepairError> {
    let mut pieces = batch.record_pieces(RECORD_BYTES_MAX).map_err(unreadable)?;
    while let Some(piece) = pieces.next_piece().map_err(unreadable)? {
        for record in piece {
            let record = record.map_err(unreadable)?;
            if let Some(key) = record.key {
                visit(KeyedRecord { offset: record.offset, key, is_tombstone: record.value.is_none() })?;
            }
        }
    }
    Ok(())
}

/// Returns the error for records that can't be read although the checksum of their batch is right.
pub(super) fn unreadable(error: RecordError) -> SegmentRepairError {
    SegmentRepairError::Replica(error.to_string())
}

//! Decides which records of a batch a compaction keeps. The rules are those of Kafka's `Cleaner`.

use record::{Batch, BatchHeader, Offset, RecordError, Timestamp, emptied, retain_records};
use siphasher::sip128::Hash128;

use super::error::CompactionError;
use super::key_map::OffsetMap;
use super::segment_reader::RECORD_BYTES_MAX;
use super::transactions::CompactionTransactionTracker;
use crate::producers::LastProducerBatches;

/// The last offset of each key in a part of a log. Records of that part and below it are kept only if they are the last
/// ones of their keys.
#[derive(Debug)]
pub(crate) struct FilledOffsetMap {
    pub(crate) keys: OffsetMap,
    /// The offset up to which the log was read. Later records are kept, whatever their keys are.
    pub(crate) end: Offset,
}

/// The decision on a batch.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BatchRetentionDecision {
    /// The batch loses nothing and is copied byte for byte.
    Keep,
    /// The batch is rewritten with these bytes.
    Replace(Vec<u8>),
    /// The batch goes.
    Drop,
}

struct CompactionRecordSummary {
    offset: Offset,
    /// The hash of the key; `None` without a key.
    key: Option<Hash128>,
    is_tombstone: bool,
}

/// The rules and the state that decide which records a compaction keeps.
pub(crate) struct CompactionRecordFilter<'a> {
    pub(crate) mapped: &'a FilledOffsetMap,
    pub(crate) now: Timestamp,
    /// `delete.retention.ms`: the time in milliseconds for which tombstones and markers stay after the first
    /// compaction.
    pub(crate) delete_retention_ms: i64,
    /// `true` if tombstones and markers stay even after their delete horizons.
    pub(crate) keeps_deletions: bool,
    /// The last batch of each producer, which stays without its records so that the log still tells the producer's
    /// state.
    pub(crate) last_batches: &'a LastProducerBatches,
    /// The end of the part of the log that may be compacted. The batch before it stays, so that consumers get there.
    pub(crate) end: Offset,
    pub(crate) transactions: CompactionTransactionTracker,
}

impl CompactionRecordFilter<'_> {
    /// Decides on the next batch of the log.
    pub(crate) fn evaluate(&mut self, batch: &Batch<'_>) -> Result<BatchRetentionDecision, CompactionError> {
        let header = batch.header();
        let base_offset = header.base_offset;
        let judged = match header.attributes.is_control() {
            true => self.evaluate_control(batch),
            false if self.transactions.see_data(batch) => Ok(self.without_records(header)),
            // Nothing is known of these keys yet.
            false if base_offset >= self.mapped.end && header.record_count > 0 => Ok(BatchRetentionDecision::Keep),
            false => self.evaluate_data(batch),
        };
        self.transactions.check()?;
        judged.map_err(|error| CompactionError::Records { base_offset, error })
    }

    /// Decides on the marker of a transaction. Its key is no key of an application and is never compared with one
    /// (KAFKA-8522). The marker gets a delete horizon once all batches of the transaction are gone, and goes at that
    /// time.
    fn evaluate_control(&mut self, batch: &Batch<'_>) -> Result<BatchRetentionDecision, RecordError> {
        let header = batch.header();
        let is_needed = !self.transactions.see_control(batch)?;
        match header.delete_horizon() {
            _ if header.record_count == 0 => Ok(self.without_records(header)),
            // Consumers need the marker as long as the log has a batch of its transaction.
            _ if is_needed => Ok(BatchRetentionDecision::Keep),
            // Later links and backups must learn of the loss too.
            _ if record::given_up_offsets(batch).is_some() => Ok(BatchRetentionDecision::Keep),
            Some(horizon) if self.has_passed(horizon) => Ok(self.without_records(header)),
            Some(_) => Ok(BatchRetentionDecision::Keep),
            // The first compaction only sets the horizon, so that consumers have `delete.retention.ms` to read the
            // marker.
            None => {
                let (pieces, all) = (batch.record_pieces(RECORD_BYTES_MAX)?, vec![true; header.record_count as usize]);
                retain_records(pieces, &all, Some(self.new_horizon())).map(BatchRetentionDecision::Replace)
            }
        }
    }

    fn evaluate_data(&mut self, batch: &Batch<'_>) -> Result<BatchRetentionDecision, RecordError> {
        let header = batch.header();
        let keeps_tombstones = header.delete_horizon().is_none_or(|horizon| !self.has_passed(horizon));
        // A follower may have copied a delete horizon together with earlier records of the key.
        let is_expired = |record: &CompactionRecordSummary| {
            record.is_tombstone && !keeps_tombstones && record.offset < self.mapped.end
        };
        let (mut found, mut keeps, mut has_tombstone) = (Vec::new(), Vec::new(), false);
        let mut pieces = batch.record_pieces(RECORD_BYTES_MAX)?;
        while let Some(piece) = pieces.next_piece()? {
            for record in piece {
                let record = record?;
                let key = record.key.map(|key| self.mapped.keys.hash(key));
                found.push(CompactionRecordSummary {
                    offset: record.offset,
                    key,
                    is_tombstone: record.value.is_none(),
                });
            }
            self.mapped.keys.touch(found.iter().filter_map(|record| record.key));
            for record in found.drain(..) {
                let is_kept = self.is_last_of_key(&record) && !is_expired(&record);
                has_tombstone |= is_kept && record.is_tombstone;
                keeps.push(is_kept);
            }
        }
        if !keeps.contains(&true) {
            return Ok(self.without_records(header));
        }
        // Earlier records of these keys may still be there if not all of the batch was mapped.
        let is_mapped = header.last_offset() < self.mapped.end;
        let needs_horizon = has_tombstone && is_mapped && header.delete_horizon().is_none();
        match needs_horizon {
            false if !keeps.contains(&false) => Ok(BatchRetentionDecision::Keep),
            _ => retain_records(pieces, &keeps, needs_horizon.then(|| self.new_horizon()))
                .map(BatchRetentionDecision::Replace),
        }
    }

    /// Returns whether no later record has the same key, as far as that is known. A record without a key is the last
    /// one of none.
    fn is_last_of_key(&self, record: &CompactionRecordSummary) -> bool {
        let is_last = |key| self.mapped.keys.get(key).is_none_or(|last| record.offset >= last);
        record.offset >= self.mapped.end || record.key.is_some_and(is_last)
    }

    /// Decides on a batch that has no records any more. It stays, empty, if the state of its producer or the end of the
    /// compacted part depends on it.
    fn without_records(&self, header: &BatchHeader) -> BatchRetentionDecision {
        let stays = self.last_batches.has(header) || header.next_offset() == self.end;
        match stays {
            true if header.record_count == 0 => BatchRetentionDecision::Keep,
            true => BatchRetentionDecision::Replace(emptied(header)),
            false => BatchRetentionDecision::Drop,
        }
    }

    fn has_passed(&self, horizon: Timestamp) -> bool {
        horizon <= self.now && !self.keeps_deletions
    }

    fn new_horizon(&self) -> Timestamp {
        Timestamp(self.now.0.saturating_add(self.delete_retention_ms))
    }
}

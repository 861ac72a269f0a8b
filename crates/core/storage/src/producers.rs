//! The state of idempotent producers (KIP-98): it reports whether a batch is the next one of its producer, or was
//! appended before.
//!
//! Nothing here does I/O.

pub(crate) mod producer_id_limit;
pub(crate) mod replay;
pub(crate) mod snapshot;

use std::collections::BTreeMap;

use record::planted::{self, Bug};
use record::{BatchHeader, LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionMarker};

use crate::transactions::{StaleMarkerError, TransactionEnd};

/// The state of all idempotent producers of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ProducerStates(BTreeMap<ProducerId, ProducerState>);

/// The result of checking a batch's sequence number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SequenceCheckResult {
    /// The batch is the next one of its producer, or its producer is not idempotent.
    Next,
    /// The batch was appended before, with this base offset and largest timestamp.
    Duplicate {
        base_offset: Offset,
        timestamp: Timestamp,
    },
    Rejected(SequenceError),
}

/// The reason why the batch of an idempotent producer is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SequenceError {
    /// Earlier batches of the producer are missing in the log, or the batch was appended so long ago that the log no
    /// longer knows it.
    #[error("out of order sequence number of producer {producer_id}: got {base_sequence}, expected {expected}")]
    OutOfOrder {
        /// The id of the producer that sent the batch.
        producer_id: ProducerId,
        /// The first sequence number of the batch.
        base_sequence: i32,
        /// The sequence number with which the batch would have been accepted.
        expected: i32,
    },
    /// The batch is from an old instance of its producer: one with a newer epoch has appended.
    #[error("epoch {epoch} of producer {producer_id} is older than its epoch {current}")]
    StaleEpoch {
        /// The id of the producer that sent the batch.
        producer_id: ProducerId,
        /// The producer epoch of the rejected batch.
        epoch: ProducerEpoch,
        /// The newest epoch of the producer in the log.
        current: ProducerEpoch,
    },
    /// The batch belongs to a transaction, but the producer's coordinator has not confirmed that the transaction has
    /// records in this log.
    #[error("producer {producer_id} has no transaction in this partition")]
    NotVerified {
        /// The id of the producer that sent the batch.
        producer_id: ProducerId,
    },
    /// The batch has the sequence numbers of one whose transaction has ended. Nobody waits for a late retry of that
    /// one. But after an abort librdkafka may use the numbers again, and an acknowledgement would lose its new records.
    #[error("producer {producer_id} repeats sequence numbers of a transaction that has ended; abort, and try again")]
    OfEndedTransaction {
        /// The id of the producer that sent the batch.
        producer_id: ProducerId,
    },
    /// The batch belongs to no transaction, but its producer has one that is open.
    #[error("producer {producer_id} sent records outside of its open transaction")]
    OutsideTransaction {
        /// The id of the producer that sent the batch.
        producer_id: ProducerId,
    },
}

/// The effect of a batch on the transaction of its producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TransactionChange {
    None,
    /// The batch is the first one of a transaction.
    Begun,
    /// The batch is the marker of the transaction that began at this offset.
    Ended(Offset),
}

/// The state of one idempotent producer in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    pub id: ProducerId,
    /// The newest epoch of the producer in the log.
    pub epoch: ProducerEpoch,
    /// The last sequence number of the producer in its newest epoch, or -1 if there is none.
    pub last_sequence: i32,
    /// The largest timestamp of the producer's last batch.
    pub timestamp: Timestamp,
    /// The epoch of the transaction coordinator that wrote the producer's last transaction marker, or -1.
    pub coordinator_epoch: i32,
    /// The first offset of the producer's open transaction, if there is one.
    pub transaction_start: Option<Offset>,
}

/// The state of one idempotent producer in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ProducerState {
    epoch: ProducerEpoch,
    /// The largest timestamp of the producer's last batch.
    timestamp: Timestamp,
    /// The epoch of the transaction coordinator that wrote the producer's last transaction marker, or -1.
    coordinator_epoch: i32,
    /// The first offset of the producer's open transaction, if there is one.
    transaction_start: Option<Offset>,
    window: RecentProducerBatches,
}

/// The last batches of a producer's newest epoch, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct RecentProducerBatches(Vec<ProducerBatchMetadata>);

/// A batch of an idempotent producer in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ProducerBatchMetadata {
    last_sequence: i32,
    last_offset: Offset,
    /// The number of records in the batch, less one.
    offset_delta: i32,
    timestamp: Timestamp,
}

/// The last batch of each producer in a log. A compaction keeps it, because it tells the producer's epoch and sequence
/// number.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastProducerBatches(BTreeMap<ProducerId, LastProducerBatch>);

/// The facts by which the last batch of a producer is recognised.
#[derive(Clone, Copy, Debug)]
enum LastProducerBatch {
    /// The batch with the producer's last sequence number, which ends at this offset.
    Sequenced(Offset),
    /// The last marker of a producer without sequence numbers in its newest epoch, such as one that commits only
    /// offsets of groups. Snapshots don't have the offset of a marker, but its time.
    Marker(ProducerEpoch, Timestamp),
}

impl LastProducerBatches {
    /// Returns whether the batch with this header is the last one of its producer. Markers of the same millisecond all
    /// count as the last.
    pub(crate) fn has(&self, header: &BatchHeader) -> bool {
        match self.0.get(&header.producer_id) {
            Some(&LastProducerBatch::Sequenced(last_offset)) => header.last_offset() == last_offset,
            Some(&LastProducerBatch::Marker(epoch, time)) => {
                header.attributes.is_control() && header.producer_epoch == epoch && header.max_timestamp >= time
            }
            None => false,
        }
    }
}

/// The number of batches per producer that are recognised when they are sent again. A producer has up to five requests
/// in flight and may repeat any of them.
const WINDOW_BATCHES: usize = 5;

impl ProducerStates {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Checks by the producer and sequence number in `header` whether the batch may be appended now.
    pub(crate) fn check(&self, header: &BatchHeader) -> SequenceCheckResult {
        match self.0.get(&header.producer_id) {
            Some(producer) if !header.attributes.is_control() => producer.check(header),
            // Outside transactions, Kafka accepts any sequence number from a producer that the log doesn't know
            // (KIP-360). `log/transactions.rs` checks the first batch of a transaction. Markers have none.
            _ => SequenceCheckResult::Next,
        }
    }

    /// Checks whether the marker `end` may be written now, by the leader of `leader_epoch`.
    pub(crate) fn check_end(&self, end: &TransactionEnd, leader_epoch: LeaderEpoch) -> Result<(), StaleMarkerError> {
        let Some(producer) = self.0.get(&end.producer_id) else { return Ok(()) };
        let (producer_id, epoch, current) = (end.producer_id, end.producer_epoch, producer.epoch);
        // With an epoch for each transaction, a marker of the present epoch can only be for one that has ended already.
        let is_repeated = producer.transaction_start.is_none() || epoch == ProducerEpoch(i16::MAX);
        if epoch < current || end.has_own_epoch && epoch == current && !is_repeated {
            return Err(StaleMarkerError::Epoch { producer_id, epoch, current });
        }
        let (epoch, current) = (end.marker.coordinator_epoch, producer.coordinator_epoch);
        // A coordinator that has been replaced must not end the transactions of its successor.
        if epoch < current {
            return Err(StaleMarkerError::Coordinator { epoch, current });
        }

        // Another leader may have other records at the offsets that the coordinator has seen.
        if let (Some(seen), Some(start)) = (end.seen_end, producer.transaction_start)
            && (seen.leader_epoch != leader_epoch || start >= seen.offset)
            && !planted::is(Bug::LateMarkersCount)
        {
            return Err(StaleMarkerError::Late { producer_id });
        }
        Ok(())
    }

    /// Returns the newest epoch of a producer, if the log knows it.
    pub(crate) fn epoch(&self, id: ProducerId) -> Option<ProducerEpoch> {
        self.0.get(&id).map(|producer| producer.epoch)
    }

    /// Returns whether a producer has an open transaction in `epoch`.
    pub(crate) fn has_open_transaction(&self, id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.0.get(&id).is_some_and(|producer| producer.epoch == epoch && producer.transaction_start.is_some())
    }

    /// Returns the first offsets of all open transactions.
    pub(crate) fn open_transactions(&self) -> impl Iterator<Item = Offset> {
        self.0.values().filter_map(|producer| producer.transaction_start)
    }

    /// Returns the producers with an open transaction, each with its first offset.
    pub(crate) fn transaction_starts(&self) -> impl Iterator<Item = (ProducerId, Offset)> {
        self.0.iter().filter_map(|(id, producer)| Some((*id, producer.transaction_start?)))
    }

    /// Returns a header for the first batch of each open transaction, with only its producer and its offset.
    pub(crate) fn transaction_headers(&self) -> BTreeMap<ProducerId, BatchHeader> {
        let attributes = record::Attributes::new(record::Compression::None, true, false);
        let blank = BatchHeader { attributes, base_sequence: -1, ..BatchHeader::decode(&[0; record::HEADER_LEN]) };
        let header = |(&producer_id, producer): (&ProducerId, &ProducerState)| {
            let (base_offset, producer_epoch) = (producer.transaction_start?, producer.epoch);
            let max_timestamp = producer.timestamp;
            Some((producer_id, BatchHeader { base_offset, producer_id, producer_epoch, max_timestamp, ..blank }))
        };
        self.0.iter().filter_map(header).collect()
    }

    /// Returns these producers with the open transactions of `found`, which comes from the batches up to one offset.
    pub(crate) fn with_transactions_of(mut self, found: &ProducerStates) -> ProducerStates {
        let age = |producer: &ProducerState| (producer.epoch, producer.last_offset());
        self.0.values_mut().for_each(|producer| producer.transaction_start = None);
        for (id, right) in found.0.iter().filter(|(_, producer)| producer.transaction_start.is_some()) {
            match self.0.get_mut(id).filter(|known| age(known) >= age(right)) {
                Some(known) => known.transaction_start = right.transaction_start,
                None => _ = self.0.insert(*id, right.clone()),
            }
        }
        self
    }

    /// Returns whether a transaction of one of the producers has ended in the log.
    pub(crate) fn had_transactions(&self) -> bool {
        self.0.values().any(|producer| producer.coordinator_epoch >= 0)
    }

    /// Notes the epoch of the coordinator that wrote the latest marker of a producer.
    pub(crate) fn note_coordinator(&mut self, id: ProducerId, epoch: i32) {
        if let Some(producer) = self.0.get_mut(&id) {
            producer.coordinator_epoch = epoch;
        }
    }

    /// Updates the state of the producer for its batch at `base_offset`, which was appended or found in the log.
    /// Returns the effect on the producer's transaction.
    pub(crate) fn update(&mut self, header: &BatchHeader, base_offset: Offset) -> TransactionChange {
        if header.producer_id < ProducerId(0) {
            return TransactionChange::None;
        }
        let producer = self.0.entry(header.producer_id).or_insert_with(|| ProducerState::new(header.producer_epoch));
        // Sequence numbers begin again in each epoch. An open transaction stays until its marker, which may have the
        // new epoch.
        if header.producer_epoch > producer.epoch {
            let ProducerState { transaction_start, coordinator_epoch, .. } = *producer;
            *producer =
                ProducerState { transaction_start, coordinator_epoch, ..ProducerState::new(header.producer_epoch) };
        }
        producer.update(header, base_offset)
    }

    /// Updates the state of the producer for its batch at `base_offset`, which was found in the log, like
    /// [`ProducerStates::update`]. Keeps not many more than [`producer_id_limit::LOG_IDS_MAX`] producers.
    pub(crate) fn replay(&mut self, header: &BatchHeader, base_offset: Offset) -> TransactionChange {
        let len_before = self.len();
        let change = self.update(header, base_offset);
        if self.len() > len_before && self.len().is_multiple_of(producer_id_limit::LOG_IDS_MAX / 8) {
            self.forget_idle(producer_id_limit::LOG_IDS_MAX);
        }
        change
    }

    /// Updates the state of the producer for a batch of the log, which may have a `marker`.
    pub(crate) fn replay_with(&mut self, header: &BatchHeader, marker: Option<TransactionMarker>) {
        self.replay(header, header.base_offset);
        if let Some(marker) = marker {
            self.note_coordinator(header.producer_id, marker.coordinator_epoch);
        }
    }

    /// Returns the state of all idempotent producers, ordered by id.
    pub(crate) fn active(&self) -> impl Iterator<Item = ActiveProducer> {
        self.0.iter().map(|(&id, producer)| ActiveProducer {
            id,
            epoch: producer.epoch,
            last_sequence: producer.window.0.last().map_or(-1, |batch| batch.last_sequence),
            timestamp: producer.timestamp,
            coordinator_epoch: producer.coordinator_epoch,
            transaction_start: producer.transaction_start,
        })
    }

    pub(crate) fn last_batches(&self) -> LastProducerBatches {
        LastProducerBatches(self.0.iter().map(|(id, producer)| (*id, producer.last_batch())).collect())
    }

    /// Copies from `other` the state of each producer that is missing in `self` or has a later batch in `other`.
    pub(crate) fn adopt(&mut self, other: ProducerStates) {
        for (id, producer) in other.0 {
            match self.0.get(&id) {
                Some(known) if known.last_offset() >= producer.last_offset() => {}
                _ => _ = self.0.insert(id, producer),
            }
        }
    }

    /// Removes the producers that appended nothing for `after_ms` milliseconds, except those with an open transaction.
    pub(crate) fn expire(&mut self, now: Timestamp, after_ms: i64) {
        // A transaction that nobody remembers would get no entry in the index when it is aborted.
        self.0.retain(|_, producer| {
            producer.transaction_start.is_some() || now.0.saturating_sub(producer.timestamp.0) < after_ms
        });
    }

    /// Forgets the batches below `end`, and the producers that have no others. Producers whose open transaction began
    /// there stay as they are.
    pub(crate) fn forget_below(&mut self, end: Offset) {
        if end <= Offset(0) {
            return;
        }
        self.0.retain(|_, producer| {
            if producer.window.0.is_empty() || producer.transaction_start.is_some_and(|start| start < end) {
                return true;
            }
            producer.window.0.retain(|batch| batch.last_offset >= end);
            !producer.window.0.is_empty() || producer.transaction_start.is_some()
        });
    }

    /// If there are more than `max` producers, removes those that appended nothing for the longest time, except those
    /// with an open transaction. Makes room for `max / 8` new ones, and returns the number of removed ones.
    pub(crate) fn forget_idle(&mut self, max: usize) -> usize {
        let len_before = self.len();
        if len_before <= max {
            return 0;
        }
        let idle = self.0.iter().filter(|(_, producer)| producer.transaction_start.is_none());
        let mut idle: Vec<_> = idle.map(|(id, producer)| producer.last_use(*id)).collect();
        let excess = (len_before - (max - max / 8)).min(idle.len());
        if let Some(last) = excess.checked_sub(1) {
            let last_removed = *idle.select_nth_unstable(last).1;
            self.0.retain(|id, producer| producer.transaction_start.is_some() || producer.last_use(*id) > last_removed);
        }
        len_before - self.len()
    }
}

impl ProducerState {
    fn new(epoch: ProducerEpoch) -> ProducerState {
        let (timestamp, window) = (Timestamp::NONE, RecentProducerBatches::default());
        ProducerState { epoch, timestamp, coordinator_epoch: -1, transaction_start: None, window }
    }

    fn last_offset(&self) -> Option<Offset> {
        self.window.0.last().map(|batch| batch.last_offset)
    }

    fn last_batch(&self) -> LastProducerBatch {
        self.last_offset().map_or(LastProducerBatch::Marker(self.epoch, self.timestamp), LastProducerBatch::Sequenced)
    }

    /// Returns a value by which the producers of a log are ordered, the one that was idle the longest first. Timestamps
    /// would not do: clients choose them. A producer that has only a marker in its epoch is last, because its
    /// transactional id is in use.
    fn last_use(&self, id: ProducerId) -> (Offset, ProducerId) {
        (self.last_offset().unwrap_or(Offset(i64::MAX)), id)
    }

    fn check(&self, header: &BatchHeader) -> SequenceCheckResult {
        let BatchHeader { producer_id, producer_epoch: epoch, base_sequence, .. } = *header;
        if epoch < self.epoch {
            return SequenceCheckResult::Rejected(SequenceError::StaleEpoch {
                producer_id,
                epoch,
                current: self.epoch,
            });
        }
        // The broker itself writes offsets of groups for a producer, without sequence numbers.
        if base_sequence < 0 {
            return SequenceCheckResult::Next;
        }
        // A producer begins each new epoch with sequence number 0.
        let expected = if epoch == self.epoch { self.window.next_sequence() } else { 0 };
        let appended = self.window.find(header).filter(|_| epoch == self.epoch);
        let is_open = |offset| self.transaction_start.is_some_and(|start| start <= offset);
        match appended {
            Some(appended) if header.attributes.is_transactional() && !is_open(appended.last_offset) => {
                SequenceCheckResult::Rejected(SequenceError::OfEndedTransaction { producer_id })
            }
            // A retry gets the offset of its first attempt, although its sequence number isn't the next one.
            Some(appended) => {
                SequenceCheckResult::Duplicate { base_offset: appended.base_offset(), timestamp: appended.timestamp }
            }
            None if self.transaction_start.is_some() && !header.attributes.is_transactional() => {
                SequenceCheckResult::Rejected(SequenceError::OutsideTransaction { producer_id })
            }
            None if base_sequence == expected => SequenceCheckResult::Next,
            None if header.attributes.is_transactional()
                && self.transaction_start.is_none()
                && base_sequence < expected =>
            {
                SequenceCheckResult::Rejected(SequenceError::OfEndedTransaction { producer_id })
            }
            None => SequenceCheckResult::Rejected(SequenceError::OutOfOrder { producer_id, base_sequence, expected }),
        }
    }

    fn update(&mut self, header: &BatchHeader, base_offset: Offset) -> TransactionChange {
        self.timestamp = header.max_timestamp;
        if header.attributes.is_control() {
            return self.transaction_start.take().map_or(TransactionChange::None, TransactionChange::Ended);
        }
        if header.base_sequence >= 0 {
            self.window.push(ProducerBatchMetadata {
                last_sequence: header.last_sequence(),
                last_offset: base_offset + i64::from(header.last_offset_delta),
                offset_delta: header.last_offset_delta,
                timestamp: header.max_timestamp,
            });
        }
        if self.transaction_start.is_some() || !header.attributes.is_transactional() {
            return TransactionChange::None;
        }
        self.transaction_start = Some(base_offset);
        TransactionChange::Begun
    }
}

impl RecentProducerBatches {
    fn push(&mut self, batch: ProducerBatchMetadata) {
        if self.0.len() >= window_batches() {
            self.0.remove(0);
        }
        // Many producers append one batch and never return.
        self.0.reserve_exact(1);
        self.0.push(batch);
    }

    fn find(&self, header: &BatchHeader) -> Option<&ProducerBatchMetadata> {
        self.0.iter().find(|batch| {
            batch.last_sequence == header.last_sequence() && batch.offset_delta == header.last_offset_delta
        })
    }

    /// Returns whether both lists of a producer's last batches end with the same batch, so that they describe the same
    /// state of the producer.
    fn has_same_end(&self, other: &RecentProducerBatches) -> bool {
        let end =
            |window: &RecentProducerBatches| window.0.last().map(|batch| (batch.last_sequence, batch.last_offset));
        end(self) == end(other)
    }

    fn next_sequence(&self) -> i32 {
        // The sequence number after `i32::MAX` is 0.
        self.0.last().map_or(0, |batch| batch.last_sequence.wrapping_add(1) & i32::MAX)
    }
}

impl ProducerBatchMetadata {
    fn base_offset(&self) -> Offset {
        self.last_offset + -i64::from(self.offset_delta)
    }
}

fn window_batches() -> usize {
    #[cfg(test)]
    if crate::planted_bugs::is(crate::planted_bugs::PlantedBug::DedupWindowOffByOne) {
        return WINDOW_BATCHES - 1;
    }
    WINDOW_BATCHES
}

#[cfg(test)]
mod tests;

//! Transaction markers: the control batches that end the transaction of a producer in a partition (KIP-98).
//!
//! A marker is one record. Its key has a version and the type, its value a version and the epoch of the coordinator
//! that wrote it. Nothing in Kafka's markers says which of them belong to one transaction, unless each transaction has
//! an epoch of its own (KIP-890). Ottla gives the others a common base timestamp, which no reader sees.

use super::Batch;
use super::builder::BatchBuilder;
use crate::codec::{Compression, DecompressionLimits};
use crate::ids::{ProducerEpoch, ProducerId, Timestamp};

/// The two ways in which a transaction ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TransactionResult {
    /// All records of the transaction count.
    Commit,
    /// Consumers that read committed records skip those of the transaction.
    Abort,
}

/// The content of a transaction marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionMarker {
    /// The way in which the transaction has ended.
    pub result: TransactionResult,
    /// The leader epoch of the partition of `__transaction_state` whose leader decided the end. Partitions refuse
    /// markers with an older one.
    pub coordinator_epoch: i32,
}

const ABORT: i16 = 0;
const COMMIT: i16 = 1;

/// The limits for reading a control batch, which is never compressed.
pub(super) const LIMITS: DecompressionLimits =
    DecompressionLimits { max_decompressed_bytes: 1 << 10, max_ratio: 1, ratio_free_bytes: 1 << 10 };

impl TransactionMarker {
    /// Returns the control batch that ends the transaction of the producer `id` in `epoch`.
    pub fn to_batch(self, id: ProducerId, epoch: ProducerEpoch, now: Timestamp) -> Vec<u8> {
        self.to_batch_from(Timestamp::NONE, id, epoch, now)
    }

    /// Returns the same batch with the base timestamp `base`, unless that is [`Timestamp::NONE`].
    pub fn to_batch_from(self, base: Timestamp, id: ProducerId, epoch: ProducerEpoch, now: Timestamp) -> Vec<u8> {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.producer(id, epoch, -1).transactional(true).base_timestamp(base);
        self.add_to(&mut builder, 0, now);
        builder.build()
    }

    /// Makes the empty batch in `builder` a control batch with this marker.
    pub(super) fn add_to(self, builder: &mut BatchBuilder, key_version: i16, timestamp: Timestamp) {
        let kind = match self.result {
            TransactionResult::Abort => ABORT,
            TransactionResult::Commit => COMMIT,
        };
        let (mut key, mut value) = ([0; 4], [0; 6]);
        key[..2].copy_from_slice(&key_version.to_be_bytes());
        key[2..].copy_from_slice(&kind.to_be_bytes());
        value[2..].copy_from_slice(&self.coordinator_epoch.to_be_bytes());
        builder.control(true).append(timestamp, Some(&key), Some(&value), &[]);
    }

    /// Returns the marker in `batch`. Returns `None` if the batch has data, another control record, or lost its record
    /// to compaction.
    pub fn read(batch: &Batch<'_>) -> Option<TransactionMarker> {
        if !batch.header().attributes.is_control() {
            return None;
        }
        let mut scratch = Vec::new();
        let record = batch.records(&LIMITS, &mut scratch).ok()?.next()?.ok()?;
        let result = match i16::from_be_bytes(*record.key?.get(2..)?.first_chunk()?) {
            ABORT => TransactionResult::Abort,
            COMMIT => TransactionResult::Commit,
            _ => return None,
        };
        let coordinator_epoch = i32::from_be_bytes(*record.value?.get(2..)?.first_chunk()?);
        Some(TransactionMarker { result, coordinator_epoch })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_is_read_from_its_batch() {
        for result in [TransactionResult::Commit, TransactionResult::Abort] {
            let marker = TransactionMarker { result, coordinator_epoch: 7 };
            let bytes = marker.to_batch(ProducerId(9), ProducerEpoch(3), Timestamp(1_000));
            let batch = Batch::parse(&bytes).unwrap();
            let header = batch.header();
            assert!(batch.crc_ok() && header.attributes.is_control() && header.attributes.is_transactional());
            assert_eq!(
                (header.producer_id, header.producer_epoch, header.base_sequence),
                (ProducerId(9), ProducerEpoch(3), -1)
            );
            assert_eq!(TransactionMarker::read(&batch), Some(marker));
        }
    }

    #[test]
    fn the_base_timestamp_does_not_change_the_time_of_a_marker() {
        let marker = TransactionMarker { result: TransactionResult::Commit, coordinator_epoch: 7 };
        for base in [Timestamp(5), Timestamp(9_000)] {
            let bytes = marker.to_batch_from(base, ProducerId(9), ProducerEpoch(3), Timestamp(1_000));
            let (batch, mut scratch) = (Batch::parse(&bytes).unwrap(), Vec::new());
            let time = batch.records(&LIMITS, &mut scratch).unwrap().next().unwrap().unwrap().timestamp;
            assert_eq!((batch.header().base_timestamp, batch.header().max_timestamp), (base, time));
            assert_eq!(time, Timestamp(1_000));
        }
    }

    #[test]
    fn other_batches_have_no_marker() {
        let mut data = BatchBuilder::new(Compression::None);
        data.append(Timestamp(0), Some(&[0, 0, 0, 1]), Some(&[0; 6]), &[]);
        let mut leader_change = BatchBuilder::new(Compression::None);
        leader_change.control(true).append(Timestamp(0), Some(&[0, 0, 0, 2]), Some(&[0; 6]), &[]);
        for bytes in [data.build(), leader_change.build()] {
            assert_eq!(TransactionMarker::read(&Batch::parse(&bytes).unwrap()), None);
        }
    }
}

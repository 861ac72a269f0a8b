//! Batches for a log that is restored from a backup, in a cluster that doesn't know their producers.

use super::builder::BatchBuilder;
use super::header::{Attributes, BatchHeader, CRC_COVERS_FROM, HEADER_LEN, LOG_OVERHEAD, MAGIC};
use super::transaction_marker::{TransactionMarker, TransactionResult};
use crate::codec::Compression;
use crate::crc::crc32c;
use crate::ids::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

/// Removes the producer, the transaction, the leader epoch and the delete horizon from the header of `batch`, and
/// computes the checksum again. The records, their offsets and their timestamps stay. Check the old checksum first.
///
/// Without a delete horizon, tombstones stay for a whole `delete.retention.ms` again.
///
/// # Panics
/// If `batch` is shorter than a header.
pub fn detach_from_cluster(batch: &mut [u8]) {
    let old = BatchHeader::decode(batch.first_chunk().expect("a batch has a header"));
    let codec = old.attributes.compression();
    // An unknown codec keeps all attributes, so that the batch is refused instead of being read as uncompressed.
    let plain = codec.map_or(old.attributes, |codec| Attributes::new(codec, false, old.attributes.is_control()));
    let attributes = if old.attributes.is_log_append_time() { plain.with_log_append_time() } else { plain };
    let header = BatchHeader {
        partition_leader_epoch: LeaderEpoch::NONE,
        attributes,
        producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch::NONE,
        base_sequence: -1,
        ..old
    };
    seal(header, batch);
}

/// Returns a commit marker without a producer that takes the offset `offset`. A log that ends with the marker has the
/// log end offset `offset + 1`. The marker ends no transaction, and consumers skip it.
pub fn placeholder_marker(offset: Offset) -> Vec<u8> {
    placeholder_with_version(offset, 0)
}

/// Returns a [`placeholder_marker`] whose key has this `version`.
pub(super) fn placeholder_with_version(offset: Offset, version: i16) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    // Not transactional: Kafka's cleaner refuses to rewrite a transactional batch without a producer id. No timestamp:
    // the marker must not change the time at which the records of its segment expire.
    TransactionMarker { result: TransactionResult::Commit, coordinator_epoch: 0 }.add_to(
        &mut builder,
        version,
        Timestamp::NONE,
    );
    let mut batch = builder.build();
    let header = BatchHeader::decode(batch.first_chunk().expect("a batch has a header"));
    seal(BatchHeader { base_offset: offset, ..header }, &mut batch);
    batch
}

/// Returns a batch without records that takes the offset `offset`. kafkajs never gets past such a batch if a fetch
/// returns nothing else, so a [`placeholder_marker`] is better at the end of a log.
pub fn placeholder_batch(offset: Offset) -> [u8; HEADER_LEN] {
    let header = BatchHeader {
        base_offset: offset,
        batch_length: (HEADER_LEN - LOG_OVERHEAD) as i32,
        partition_leader_epoch: LeaderEpoch::NONE,
        magic: MAGIC,
        crc: 0,
        attributes: Attributes::new(Compression::None, false, false),
        last_offset_delta: 0,
        base_timestamp: Timestamp::NONE,
        max_timestamp: Timestamp::NONE,
        producer_id: ProducerId::NONE,
        producer_epoch: ProducerEpoch::NONE,
        base_sequence: -1,
        record_count: 0,
    };
    let mut batch = [0; HEADER_LEN];
    seal(header, &mut batch);
    batch
}

/// Writes `header`, with the checksum of the resulting batch, to the start of `batch`.
pub(super) fn seal(mut header: BatchHeader, batch: &mut [u8]) {
    // The checksum covers most of the header, so the header is written before and after it.
    batch[..HEADER_LEN].copy_from_slice(&header.encode());
    header.crc = crc32c(&batch[CRC_COVERS_FROM..]);
    batch[..HEADER_LEN].copy_from_slice(&header.encode());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::Batch;

    #[test]
    fn a_detached_batch_has_its_records_and_no_producer() {
        let mut builder = BatchBuilder::new(Compression::Gzip);
        builder.producer(ProducerId(7), ProducerEpoch(2), 40).transactional(true);
        builder.append(Timestamp(1_000), Some(b"key"), Some(b"value"), &[]);
        let original = builder.build();
        let mut bytes = original.clone();
        detach_from_cluster(&mut bytes);
        let batch = Batch::parse(&bytes).unwrap();
        let header = batch.header();
        assert!(batch.crc_ok() && !header.attributes.is_transactional());
        assert_eq!((header.producer_id, header.base_sequence), (ProducerId::NONE, -1));
        assert_eq!(header.attributes.compression(), Ok(Compression::Gzip));
        assert_eq!(batch.body(), &original[HEADER_LEN..]);
    }

    #[test]
    fn a_placeholder_takes_one_offset() {
        for (bytes, records) in [(placeholder_batch(Offset(41)).to_vec(), 0), (placeholder_marker(Offset(41)), 1)] {
            let batch = Batch::parse(&bytes).unwrap();
            let header = batch.header();
            assert!(batch.crc_ok() && !header.attributes.is_transactional());
            assert_eq!((header.next_offset(), header.producer_id), (Offset(42), ProducerId::NONE));
            assert_eq!((header.record_count, TransactionMarker::read(&batch).is_some()), (records, records == 1));
        }
    }
}

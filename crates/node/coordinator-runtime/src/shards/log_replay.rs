//! Reads the log of a shard from its start to its end.

use record::{
    BatchError, DecompressionLimits, Offset, ProducerId, Record, RecordError, TransactionMarker, TransactionResult,
};
use replica_runtime::partition::Partition;
use storage::{ReadError, ReadOptions};

/// The number of bytes to read at once. A larger batch is read whole.
const READ_BYTES: u32 = 1 << 20;
/// The limits for decompressing batches that the broker itself wrote. They allow any compression ratio: a batch of
/// zeros must not make a shard unreadable.
const OWN_BATCHES: DecompressionLimits =
    DecompressionLimits { max_decompressed_bytes: 1 << 30, max_ratio: usize::MAX, ratio_free_bytes: 1 << 30 };

/// The reason why a shard cannot be loaded from its log.
#[derive(Debug, thiserror::Error)]
pub enum ShardLoadError {
    /// The log refused the read, for example because of a damaged batch.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A segment file could not be read.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// The bytes at an offset are no valid batch.
    #[error("offset {at}: {error}")]
    Batch {
        /// The offset at which the log has no valid batch.
        at: Offset,
        /// The reason why the batch is invalid.
        error: BatchError,
    },
    /// The checksum of a batch does not match its bytes.
    #[error("offset {at}: the checksum does not match")]
    Checksum {
        /// The offset of the damaged batch.
        at: Offset,
    },
    /// A record cannot be decoded.
    #[error("offset {at}: {error}")]
    Record {
        /// The offset of the batch that contains the record.
        at: Offset,
        /// The reason why the record cannot be decoded.
        error: RecordError,
    },
    /// The partition went out of service while its log was read, or the caller cancelled the load.
    #[error("the partition was taken away")]
    Retired,
}

/// A part of a shard's log.
pub enum ReplayedShardLogEntry<'r> {
    /// A record that has a key.
    Record {
        /// The key of the record.
        key: &'r [u8],
        /// The record itself.
        record: &'r Record<'r>,
        /// The producer whose transaction the record belongs to; `None` if it counts at once.
        producer: Option<ProducerId>,
    },
    /// The marker that ends the transaction of a producer.
    End {
        /// The producer whose transaction ends.
        producer: ProducerId,
        result: TransactionResult,
    },
}

/// Reads the log of `partition`, and calls `take` with each record that has a key and each transaction marker, in
/// order, until `is_wanted` returns false. Blocks.
///
/// # Errors
/// Part of the log cannot be read. `take` got the records before it.
pub fn read_all(
    partition: &Partition,
    is_wanted: impl Fn() -> bool,
    mut take: impl FnMut(ReplayedShardLogEntry<'_>),
) -> Result<(), ShardLoadError> {
    let reader = partition.reader();
    // Up to the log end, not the high watermark: a new leader keeps all of its records, and they will be committed.
    let (mut at, end) = (partition.log_start_offset(), reader.end());
    let (mut bytes, mut scratch) = (Vec::new(), Vec::new());
    while at < end.offset {
        if partition.is_retired() || !is_wanted() {
            return Err(ShardLoadError::Retired);
        }
        let Some(slice) = reader.read(at, ReadOptions { max_bytes: READ_BYTES, ..ReadOptions::up_to(end) })? else {
            break;
        };
        bytes.clear();
        slice.read_into(&mut bytes)?;
        at = take_batches(&bytes, at, &mut scratch, &mut take).inspect_err(|error| {
            if matches!(error, ShardLoadError::Checksum { .. } | ShardLoadError::Batch { .. }) {
                reader.suspect(at);
            }
        })?;
    }
    Ok(())
}

/// Calls `take` for each record with a key in `bytes`, which hold whole batches from the offset `at` on.
/// Returns the offset after the last batch. `scratch` is a buffer that the batches use one after the other.
fn take_batches(
    bytes: &[u8],
    mut at: Offset,
    scratch: &mut Vec<u8>,
    take: &mut impl FnMut(ReplayedShardLogEntry<'_>),
) -> Result<Offset, ShardLoadError> {
    let from = at;
    for batch in record::batches(bytes) {
        let batch = batch.map_err(|error| ShardLoadError::Batch { at, error })?;
        let header = batch.header();
        if !batch.crc_ok() {
            return Err(ShardLoadError::Checksum { at });
        }
        // From the header, because compaction may have removed the last records of the batch.
        let next = Offset(header.base_offset.0.saturating_add(i64::from(header.last_offset_delta)).saturating_add(1));
        let producer = header.producer_id;
        if let Some(marker) = TransactionMarker::read(&batch) {
            take(ReplayedShardLogEntry::End { producer, result: marker.result });
        } else if !header.attributes.is_control() {
            let producer = header.attributes.is_transactional().then_some(producer);
            let failed = |error| ShardLoadError::Record { at, error };
            for record in batch.records(&OWN_BATCHES, scratch).map_err(failed)? {
                let record = record.map_err(failed)?;
                // A read returns whole batches, so the first one may have records below the log start offset.
                if let (Some(key), true) = (record.key, record.offset >= from) {
                    take(ReplayedShardLogEntry::Record { key, record: &record, producer });
                }
            }
        }
        at = next;
    }
    // Without progress the same bytes would be read for ever.
    if at > from { Ok(at) } else { Err(ShardLoadError::Read(ReadError::Deleted)) }
}

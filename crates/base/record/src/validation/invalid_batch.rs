//! The reasons for which a broker rejects a produced batch.

use crate::batch::header::{HEADER_LEN, LOG_OVERHEAD, MIN_BATCH_LENGTH};
use crate::batch::malformed_record::MalformedRecord;
use crate::codec::CodecError;
use crate::framing::Side;
use crate::ids::{Offset, ProducerId, Timestamp};

/// The reason for which a broker rejects a produced batch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidBatch {
    /// The Produce request contains no complete batch for the partition.
    #[error("a produce request must have one whole record batch per partition")]
    NoBatch,
    /// The batch is rejected because its records have the message format v0 or v1. Produce requests from version 3 on
    /// may contain only v2.
    #[error("record batches must have magic version 2, not {magic}")]
    OldMagic {
        /// The message format of the records, 0 or 1.
        magic: i8,
    },
    /// The batch names a message format that does not exist.
    #[error("Invalid magic found in record: {magic}")]
    UnknownMagic {
        /// The message format in the records, below 0 or above 2.
        magic: i8,
    },
    /// The batch length in the header is below the minimum of all message formats.
    #[error("Record size {batch_length} is less than the minimum record overhead ({MIN_BATCH_LENGTH})")]
    BatchLength {
        /// The batch length in the header, in bytes.
        batch_length: i32,
    },
    /// The batch length in the header is too small: the header alone is longer.
    #[error("record batch length {batch_length} is less than the minimum of {}", HEADER_LEN - LOG_OVERHEAD)]
    NoHeader {
        /// The batch length in the header, in bytes.
        batch_length: i32,
    },
    /// More than 16 bytes follow the batch, but they don't begin like another batch.
    #[error("the bytes after the record batch are no record batch")]
    AfterBatch,
    /// The Produce request contains more than one batch for the partition.
    #[error("a produce request must have exactly one record batch per partition")]
    MoreThanOneBatch,
    /// The base offset of the batch is not 0, as it must be when a producer sends it.
    #[error("the base offset of a produced record batch must be 0, not {base_offset}")]
    BaseOffset {
        /// The base offset in the batch header.
        base_offset: Offset,
    },
    /// The batch is larger than `max.message.bytes` allows.
    #[error("the record batch of {size} bytes exceeds the maximum of {max} (max.message.bytes)")]
    MessageTooLarge {
        /// The size of the batch, in bytes.
        size: usize,
        /// The value of `max.message.bytes`, in bytes.
        max: u32,
    },
    /// The checksum of the batch does not match, so the batch was damaged on its way.
    #[error("record batch is corrupt: its stored CRC is {stored:#010x}, the computed CRC {computed:#010x}")]
    Checksum {
        /// The CRC-32C in the batch header.
        stored: u32,
        /// The CRC-32C of the received batch.
        computed: u32,
    },
    /// The attributes of the batch contain the id of an unknown codec.
    #[error("unknown compression type id {id}")]
    UnknownCodec {
        /// The id of the unknown codec: 5, 6 or 7.
        id: u8,
    },
    /// The last offset delta in the batch header is negative.
    #[error("the last offset delta {last_offset_delta} is negative")]
    LastOffsetDelta {
        /// The last offset delta in the batch header.
        last_offset_delta: i32,
    },
    /// The number of records in the batch header is not positive.
    #[error("the record count {record_count} is not positive")]
    RecordCount {
        /// The number of records in the batch header.
        record_count: i32,
    },
    /// The last offset delta in the header does not match the number of records.
    #[error("the last offset delta {last_offset_delta} does not fit {record_count} records")]
    OffsetRange {
        /// The last offset delta in the batch header.
        last_offset_delta: i32,
        /// The number of records in the batch header.
        record_count: i32,
    },
    /// The batch is a control batch, which only brokers may write.
    #[error("clients are not allowed to write control records")]
    Control,
    /// The batch of an idempotent producer has no sequence number.
    #[error("invalid sequence number {base_sequence} in the record batch of producer id {producer_id}")]
    Sequence {
        /// The id of the producer that sent the batch.
        producer_id: ProducerId,
        /// The first sequence number in the batch header. The batch is refused because this number is negative.
        base_sequence: i32,
    },
    /// The batch has a delete horizon, the time after which compaction may remove tombstones. Only compaction may set
    /// it.
    #[error("clients are not allowed to set a delete horizon")]
    DeleteHorizon,
    /// The batch claims that its timestamps are those of the append. A producer must not claim this if the topic uses
    /// the time of the append, or if the batch has no `max_timestamp`.
    #[error("a producer must not set the timestamp type to LogAppendTime")]
    LogAppendTime,
    /// The timestamp of a record is too old or too far in the future for the topic.
    #[error("timestamp {timestamp} of record {index} is out of range: it must lie within [{min}, {max}]")]
    RecordTimestamp {
        /// The index in the batch of the record with this timestamp, from 0.
        index: i32,
        timestamp: Timestamp,
        /// The earliest timestamp that the topic allows.
        min: Timestamp,
        /// The latest timestamp that the topic allows.
        max: Timestamp,
    },
    /// A record has no key although the topic is compacted.
    #[error("record {index} has no key, but the topic is compacted")]
    NoKey {
        /// The index in the batch of the first record without a key, from 0.
        index: i32,
    },
    /// A key or a value names no schema although the topic requires that.
    #[error(
        "the {0} of record {index} in the batch has no schema id, which confluent.{0}.schema.validation demands",
        side.name()
    )]
    NoSchemaId {
        /// The part of the record that lacks the id.
        side: Side,
        /// The index of the record in the batch, from 0.
        index: i32,
    },
    /// The header that names the schema of a key or a value has no id, although the topic requires one.
    #[error("the header {} of record {index} in the batch is no schema id", side.header())]
    MalformedSchemaIdHeader {
        /// The part of the record whose schema the header should name.
        side: Side,
        /// The index of the record in the batch, from 0.
        index: i32,
    },
    /// The records name more schemas than a broker looks up for one batch.
    #[error("the {} of record {index} in the batch has another schema id after {max} different ones", side.name())]
    TooManySchemaIds {
        /// The part of the record that has the id.
        side: Side,
        /// The index of the record in the batch, from 0.
        index: i32,
        /// The largest number of different ids in a batch.
        max: usize,
    },
    /// A record of a compressed batch is larger than `max.decompressed.message.bytes` allows.
    #[error(
        "record {index} of {size} bytes exceeds the maximum of {max} (max.decompressed.message.bytes, or \
         socket.request.max.bytes if that is lower)"
    )]
    RecordTooLarge {
        /// The index of the record in the batch, from 0.
        index: i32,
        /// The size of the decompressed record, in bytes.
        size: usize,
        /// The size of the largest allowed record, in bytes.
        max: u32,
    },
    /// A record violates the record format.
    #[error("invalid record {index} in the record batch: {reason}")]
    Record {
        /// The index in the batch of the malformed record, from 0.
        index: i32,
        /// The way in which the record violates the format.
        reason: MalformedRecord,
    },
    /// The offset delta of a record is not its index in the batch.
    #[error("record {index} of the record batch has the offset delta {offset_delta}")]
    OffsetDelta {
        /// The index of the record in the batch, from 0, which the offset delta should be.
        index: i32,
        /// The wrong offset delta of the record.
        offset_delta: i32,
    },
    /// The compressed records of the batch cannot be decompressed.
    #[error(transparent)]
    Compressed(#[from] CodecError),
    /// The batch is larger than a segment of the log may be.
    #[error("the record batch of {size} bytes exceeds the maximum segment size of {max}")]
    RecordListTooLarge {
        /// The size of the batch, in bytes.
        size: usize,
        /// The value of `segment.bytes`, in bytes.
        max: u32,
    },
}

/// The Kafka error that a broker returns for an [`InvalidBatch`] batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InvalidBatchKind {
    /// `CORRUPT_MESSAGE`: the bytes were damaged on their way. The producer may send the batch again.
    CorruptMessage,
    /// `INVALID_RECORD`: the batch violates a rule. The producer must not send it again.
    InvalidRecord,
    /// `INVALID_TIMESTAMP`: a timestamp is outside the topic's bounds, or the batch wrongly claims that its timestamps
    /// are the times of the append.
    InvalidTimestamp,
    /// `MESSAGE_TOO_LARGE`: the producer may split the batch.
    MessageTooLarge,
    /// `RECORD_LIST_TOO_LARGE`: the batch does not fit into a segment.
    RecordListTooLarge,
}

impl InvalidBatch {
    /// Returns the Kafka error with which a broker answers a batch that was rejected for this reason.
    pub fn kind(&self) -> InvalidBatchKind {
        match self {
            InvalidBatch::UnknownMagic { .. }
            | InvalidBatch::BatchLength { .. }
            | InvalidBatch::NoHeader { .. }
            | InvalidBatch::AfterBatch
            | InvalidBatch::Checksum { .. }
            | InvalidBatch::Compressed(CodecError::Corrupt { .. }) => InvalidBatchKind::CorruptMessage,
            InvalidBatch::LogAppendTime | InvalidBatch::RecordTimestamp { .. } => InvalidBatchKind::InvalidTimestamp,
            InvalidBatch::MessageTooLarge { .. } => InvalidBatchKind::MessageTooLarge,
            InvalidBatch::RecordListTooLarge { .. } => InvalidBatchKind::RecordListTooLarge,
            _ => InvalidBatchKind::InvalidRecord,
        }
    }
}

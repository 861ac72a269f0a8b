//! The header of a record batch, format v2 (KIP-98). All integers are big-endian.
//!
//! ```text
//!  0        8      12      16 17    21  23    27       35       43       51  53     57     61
//!  +--------+-------+-------+-+-----+---+-----+--------+--------+--------+---+------+------+--------
//!  |base    |batch  |part.  |m|crc  |at-|last |base    |max     |producer|pr.|base  |record|records
//!  |offset  |length |leader |a|     |tri|off. |time-   |time-   |id      |ep.|sequ. |count |(maybe
//!  |        |       |epoch  |g|     |b. |delta|stamp   |stamp   |        |   |      |      |compressed)
//!  +--------+-------+-------+-+-----+---+-----+--------+--------+--------+---+------+------+--------
//!  |<---- the stamp: 16 --->|       |<------------------ covered by the CRC-32C ------------------->
//!                   |<----------------------------- batch length ---------------------------------->
//! ```
//!
//! The stamp lies before the checksummed part, so a broker gives a batch its place in the log without touching, or
//! checksumming, what the producer built.

use crate::codec::Compression;
use crate::ids::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

/// The size in bytes of the first two fields of a batch, base offset and batch length. The value of the batch length
/// doesn't include them.
pub const LOG_OVERHEAD: usize = 12;
/// The size of a batch header, in bytes.
pub const HEADER_LEN: usize = 61;
/// The size in bytes of the stamp: the first part of a batch header, which a broker replaces when it appends the batch.
pub const STAMP_LEN: usize = 16;
/// The magic byte of message format v2, the only one that this crate supports.
pub const MAGIC: i8 = 2;

/// The position in a batch of the first byte that the checksum covers.
pub(crate) const CRC_COVERS_FROM: usize = 21;

/// The smallest valid value of a header's batch length, in any message format. It is that of an empty message in format
/// v0.
pub(crate) const MIN_BATCH_LENGTH: i32 = 14;

const CODEC_MASK: i16 = 0x07;
const LOG_APPEND_TIME: i16 = 0x08;
const TRANSACTIONAL: i16 = 0x10;
const CONTROL: i16 = 0x20;
const DELETE_HORIZON: i16 = 0x40;

/// The decoded header of a batch. Decoding checks nothing, so the fields can have any value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchHeader {
    /// The offset of the batch's first record. A producer sends 0.
    pub base_offset: Offset,
    /// The size of the batch after this field, in bytes: that of the whole batch less 12.
    pub batch_length: i32,
    /// The epoch of the leader that appended the batch. A producer sends -1.
    pub partition_leader_epoch: LeaderEpoch,
    /// The message format of the batch, which is 2 for this layout.
    pub magic: i8,
    /// The CRC-32C of the bytes from `attributes` to the end of the batch.
    pub crc: u32,
    /// The codec and the flags of the batch.
    pub attributes: Attributes,
    /// The difference between the offsets of the last record and `base_offset`. It is `record_count - 1`, or more after
    /// compaction.
    pub last_offset_delta: i32,
    /// The timestamp to which the timestamp deltas of the records are added.
    pub base_timestamp: Timestamp,
    /// The largest timestamp of the batch's records, or the time of the append if the attributes state so.
    pub max_timestamp: Timestamp,
    /// The id of the idempotent producer that sent the batch; -1 if there is none.
    pub producer_id: ProducerId,
    /// The epoch of the idempotent producer that sent the batch; -1 if there is none.
    pub producer_epoch: ProducerEpoch,
    /// The sequence number of the batch's first record; -1 without an idempotent producer.
    pub base_sequence: i32,
    /// The number of records in the batch.
    pub record_count: i32,
}

impl BatchHeader {
    /// Decodes the fields of a batch header without checking them.
    pub fn decode(bytes: &[u8; HEADER_LEN]) -> BatchHeader {
        BatchHeader {
            base_offset: Offset(i64::from_be_bytes(field::<0, 8>(bytes))),
            batch_length: i32::from_be_bytes(field::<8, 4>(bytes)),
            partition_leader_epoch: LeaderEpoch(i32::from_be_bytes(field::<12, 4>(bytes))),
            magic: i8::from_be_bytes(field::<16, 1>(bytes)),
            crc: u32::from_be_bytes(field::<17, 4>(bytes)),
            attributes: Attributes(i16::from_be_bytes(field::<21, 2>(bytes))),
            last_offset_delta: i32::from_be_bytes(field::<23, 4>(bytes)),
            base_timestamp: Timestamp(i64::from_be_bytes(field::<27, 8>(bytes))),
            max_timestamp: Timestamp(i64::from_be_bytes(field::<35, 8>(bytes))),
            producer_id: ProducerId(i64::from_be_bytes(field::<43, 8>(bytes))),
            producer_epoch: ProducerEpoch(i16::from_be_bytes(field::<51, 2>(bytes))),
            base_sequence: i32::from_be_bytes(field::<53, 4>(bytes)),
            record_count: i32::from_be_bytes(field::<57, 4>(bytes)),
        }
    }

    /// Encodes the fields of the batch header. The checksum is written as it is, not computed.
    pub fn encode(&self) -> [u8; HEADER_LEN] {
        let mut bytes = [0; HEADER_LEN];
        bytes[..STAMP_LEN].copy_from_slice(&stamp(self, self.base_offset, self.partition_leader_epoch));
        bytes[16] = self.magic.to_be_bytes()[0];
        bytes[17..21].copy_from_slice(&self.crc.to_be_bytes());
        bytes[21..23].copy_from_slice(&self.attributes.0.to_be_bytes());
        bytes[23..27].copy_from_slice(&self.last_offset_delta.to_be_bytes());
        bytes[27..35].copy_from_slice(&self.base_timestamp.0.to_be_bytes());
        bytes[35..43].copy_from_slice(&self.max_timestamp.0.to_be_bytes());
        bytes[43..51].copy_from_slice(&self.producer_id.0.to_be_bytes());
        bytes[51..53].copy_from_slice(&self.producer_epoch.0.to_be_bytes());
        bytes[53..57].copy_from_slice(&self.base_sequence.to_be_bytes());
        bytes[57..61].copy_from_slice(&self.record_count.to_be_bytes());
        bytes
    }

    /// Returns the size of the whole batch in bytes, which is `12 + batch_length`. A negative length counts as 0.
    pub fn total_len(&self) -> usize {
        LOG_OVERHEAD + usize::try_from(self.batch_length).unwrap_or(0)
    }

    /// Returns the offset of the batch's last record, even if compaction has removed that, or `i64::MAX` on overflow.
    pub fn last_offset(&self) -> Offset {
        Offset(self.base_offset.0.saturating_add(i64::from(self.last_offset_delta)))
    }

    /// Returns the offset after the batch, or `i64::MAX` on overflow.
    pub fn next_offset(&self) -> Offset {
        Offset(self.last_offset().0.saturating_add(1))
    }

    /// Returns the time from which on compaction may remove the tombstones or the transaction marker of the batch
    /// (KIP-534); `None` if no compaction has set it yet.
    pub fn delete_horizon(&self) -> Option<Timestamp> {
        self.attributes.has_delete_horizon().then_some(self.base_timestamp)
    }

    /// Returns the sequence number of the batch's last record. The number after `i32::MAX` is 0. Returns -1 without an
    /// idempotent producer.
    pub fn last_sequence(&self) -> i32 {
        match self.base_sequence {
            ..0 => -1,
            first => first.wrapping_add(self.last_offset_delta) & i32::MAX,
        }
    }
}

/// Returns the 16 bytes that replace the start of a batch when it is appended: base offset, batch length, partition
/// leader epoch.
///
/// The checksum does not cover them. So a batch is written as `[stamp, bytes[16..]]` with one vectored write, and the
/// received buffer is never modified.
pub fn stamp(header: &BatchHeader, base_offset: Offset, epoch: LeaderEpoch) -> [u8; STAMP_LEN] {
    let mut bytes = [0; STAMP_LEN];
    bytes[..8].copy_from_slice(&base_offset.0.to_be_bytes());
    bytes[8..12].copy_from_slice(&header.batch_length.to_be_bytes());
    bytes[12..].copy_from_slice(&epoch.0.to_be_bytes());
    bytes
}

/// The attributes of a batch: the codec in bits 0 to 2, then flags.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Attributes(pub i16);

impl Attributes {
    /// Returns the codec that compresses the records of the batch, or its id as the error if there is no such codec.
    pub fn compression(self) -> Result<Compression, u8> {
        let id = (self.0 & CODEC_MASK) as u8;
        Compression::from_id(id).ok_or(id)
    }

    /// Returns whether all records of the batch have the time of the append as timestamp, which is `max_timestamp` (bit
    /// 3).
    pub fn is_log_append_time(self) -> bool {
        self.0 & LOG_APPEND_TIME != 0
    }

    /// Returns whether the batch is part of a transaction (bit 4, KIP-98).
    pub fn is_transactional(self) -> bool {
        self.0 & TRANSACTIONAL != 0
    }

    /// Returns whether the batch has a control record, such as a transaction marker, and no data of applications (bit
    /// 5, KIP-98).
    pub fn is_control(self) -> bool {
        self.0 & CONTROL != 0
    }

    /// Returns whether `base_timestamp` is the time after which compaction may remove the tombstones (bit 6, KIP-534).
    pub fn has_delete_horizon(self) -> bool {
        self.0 & DELETE_HORIZON != 0
    }

    /// Returns the attributes of a batch with `compression` in place of its codec.
    pub(crate) fn with_compression(self, compression: Compression) -> Attributes {
        Attributes(self.0 & !CODEC_MASK | i16::from(compression.id()))
    }

    /// Returns the attributes with the flag that all records have the time of the append as timestamp.
    pub(crate) fn with_log_append_time(self) -> Attributes {
        Attributes(self.0 | LOG_APPEND_TIME)
    }

    /// Returns the attributes without the flag that all records have the time of the append as timestamp.
    pub(crate) fn without_log_append_time(self) -> Attributes {
        Attributes(self.0 & !LOG_APPEND_TIME)
    }

    /// Returns the attributes with the flag that `base_timestamp` is the delete horizon.
    pub(crate) fn with_delete_horizon(self) -> Attributes {
        Attributes(self.0 | DELETE_HORIZON)
    }

    /// Returns the attributes without the flag that `base_timestamp` is the delete horizon.
    pub(crate) fn without_delete_horizon(self) -> Attributes {
        Attributes(self.0 & !DELETE_HORIZON)
    }

    /// Returns the attributes of a batch whose records have the timestamps of their producer.
    pub fn new(compression: Compression, transactional: bool, control: bool) -> Attributes {
        let flag = |on: bool, bit: i16| if on { bit } else { 0 };
        Attributes(i16::from(compression.id()) | flag(transactional, TRANSACTIONAL) | flag(control, CONTROL))
    }
}

/// Returns the `N` bytes of a batch header at position `AT`. Both are constants, so the compiler checks the bounds.
fn field<const AT: usize, const N: usize>(bytes: &[u8; HEADER_LEN]) -> [u8; N] {
    let mut field = [0; N];
    field.copy_from_slice(&bytes[AT..AT + N]);
    field
}

#[cfg(test)]
mod tests;

//! DescribeDamage: asks a replica for the records that it lacks, before another one is repaired. The API is an
//! extension of Ottla. ApiVersions does not list it, and Apache Kafka's brokers close the connection.

use std::ops::Range;

use record::{Offset, Uuid};

use crate::{Array, ErrorCode, Message};

/// A request for the known damage of the responding node's replica.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20038, versions = 0..=0, flexible = 0..)]
pub struct DescribeDamageRequest {
    pub topic_id: Uuid,
    pub partition_index: i32,
}

/// The known damage of a replica.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20038, versions = 0..=0, flexible = 0..)]
pub struct DescribeDamageResponse<'a> {
    /// The reason why the replica is not described; `NONE` means success.
    pub error_code: ErrorCode,
    /// `true` if the replica has a segment that needs a repair.
    pub is_damaged: bool,
    /// `true` if a reader has met damage whose extent the replica doesn't know yet.
    pub awaits_check: bool,
    /// `true` if the replica has begun to copy the log from the start, or to leave the ISR for that.
    pub is_copying: bool,
    /// The offsets outside of the replica's log and those of its known damage, in ascending order.
    pub lacking: Array<'a, OffsetRange>,
}

/// Successive offsets of a partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct OffsetRange {
    pub start_offset: i64,
    /// The offset behind the last one.
    pub end_offset: i64,
}

impl From<&Range<Offset>> for OffsetRange {
    fn from(offsets: &Range<Offset>) -> OffsetRange {
        OffsetRange { start_offset: offsets.start.0, end_offset: offsets.end.0 }
    }
}

impl From<OffsetRange> for Range<Offset> {
    fn from(OffsetRange { start_offset, end_offset }: OffsetRange) -> Self {
        Offset(start_offset)..Offset(end_offset)
    }
}

//! The content of a `.meta` object: all that a reader or a new replica needs of an uploaded segment but its batches.

use std::ops::Range;
use std::sync::Arc;

use record::{Offset, ProducerId, Timestamp};
use storage::AbortedTransaction;
use wire::Message;

use crate::manifest::{EpochStart, Extent};

/// The index of one uploaded segment.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct SegmentIndex {
    /// The segment's entry in the manifest, and its epochs. A lost manifest is rebuilt from them.
    pub extent: Extent,
    pub epochs: Vec<EpochStart>,
    pub chunks: Vec<ChunkEntry>,
    /// Every aborted transaction that overlaps the segment, so that no read needs a second index (KAFKA-16780).
    pub(crate) aborted: Vec<AbortedEntry>,
    /// The state of the producers at the segment's end.
    pub(crate) producers: Arc<[u8]>,
}

/// Whole batches that one request downloads.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct ChunkEntry {
    pub start: Offset,
    pub end: Offset,
    pub(crate) max_timestamp: Timestamp,
    pub range: ChunkRange,
    /// The state of the producers whose transactions are open before the chunk.
    pub(crate) open: Arc<[u8]>,
}

/// The bytes of a chunk among the objects of its segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Message)]
pub struct ChunkRange {
    pub(crate) object: i32,
    pub(crate) position: i32,
    pub len: i32,
    /// The CRC-32C of the bytes. The checksum of a batch covers neither its offset nor its epoch.
    pub(crate) crc: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Message)]
pub(crate) struct AbortedEntry {
    producer_id: ProducerId,
    first_offset: Offset,
    last_offset: Offset,
    last_stable_offset: Offset,
}

impl SegmentIndex {
    /// Returns the chunks with any of these offsets.
    pub fn chunks_in(&self, offsets: Range<Offset>) -> impl Iterator<Item = &ChunkEntry> {
        let first = self.chunks.partition_point(|chunk| chunk.end <= offsets.start);
        self.chunks[first..].iter().take_while(move |chunk| chunk.start < offsets.end)
    }

    /// Returns the aborted transactions that overlap `offsets`, in the order of their markers.
    pub fn aborted_in(&self, offsets: Range<Offset>) -> Vec<AbortedTransaction> {
        let mut found = Vec::new();
        for entry in &self.aborted[self.aborted.partition_point(|one| one.last_offset < offsets.start)..] {
            let AbortedEntry { producer_id, first_offset, last_offset, last_stable_offset } = *entry;
            if first_offset < offsets.end {
                found.push(AbortedTransaction { producer_id, first_offset, last_offset, last_stable_offset });
            }
            if last_stable_offset >= offsets.end {
                break;
            }
        }
        found
    }
}

impl From<&AbortedTransaction> for AbortedEntry {
    fn from(aborted: &AbortedTransaction) -> AbortedEntry {
        let AbortedTransaction { producer_id, first_offset, last_offset, last_stable_offset } = *aborted;
        AbortedEntry { producer_id, first_offset, last_offset, last_stable_offset }
    }
}

impl ChunkRange {
    pub(crate) fn bytes(&self) -> Range<u64> {
        let start = u64::from(self.position as u32);
        start..start + u64::from(self.len as u32)
    }
}

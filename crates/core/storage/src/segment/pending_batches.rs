//! Collects the batches of one append that a single write stores in a segment.

use std::io::IoSlice;

use record::{BatchHeader, LeaderEpoch, Offset, ProducedBatch, STAMP_LEN, stamp};
use smallvec::SmallVec;

/// The batches of one append that have their offsets and are not written to the segment yet.
#[derive(Default)]
pub(crate) struct PendingBatches<'b> {
    placed: SmallVec<BatchWithAssignedOffsets<'b>, INLINE>,
    len: u32,
}

/// The number of batches that a group holds without an allocation. Most appends have no more.
const INLINE: usize = 16;

struct BatchWithAssignedOffsets<'b> {
    /// The header of the batch as it will be in the log.
    header: BatchHeader,
    stamp: [u8; STAMP_LEN],
    batch: &'b ProducedBatch<'b>,
}

impl<'b> PendingBatches<'b> {
    pub(crate) fn push(&mut self, batch: &'b ProducedBatch<'b>, base_offset: Offset, epoch: LeaderEpoch) {
        let header = BatchHeader { base_offset, partition_leader_epoch: epoch, ..*batch.header() };
        self.len += header.total_len() as u32;
        self.placed.push(BatchWithAssignedOffsets { header, stamp: stamp(batch.header(), base_offset, epoch), batch });
    }

    /// Returns the size of all batches in the group, in bytes.
    pub(crate) fn len(&self) -> u32 {
        self.len
    }

    pub(crate) fn headers(&self) -> impl Iterator<Item = BatchHeader> + Clone {
        self.placed.iter().map(|placed| placed.header)
    }

    /// Returns the slices to write to the segment: for each batch the 16 bytes with its offset and leader epoch, then
    /// the rest of the batch.
    pub(crate) fn slices(&self) -> SmallVec<IoSlice<'_>, { 2 * INLINE }> {
        let parts = self.placed.iter().flat_map(|placed| {
            let [header, body] = placed.batch.after_stamp();
            [&placed.stamp[..], header, body]
        });
        parts.filter(|part| !part.is_empty()).map(IoSlice::new).collect()
    }

    pub(crate) fn clear(&mut self) {
        self.placed.clear();
        self.len = 0;
    }
}

//! Reports the damage that a log knows of, without a check.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use rangemap::RangeSet;
use record::Offset;

use crate::reader::LogReader;
use crate::segment::Segment;

/// A segment that takes no more batches, and whose records are all on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SealedSegment {
    /// The first offset that the segment may have.
    pub base_offset: Offset,
    /// The size of the segment's file of batches in bytes.
    pub bytes: u32,
    /// `true` if the segment is known to need a repair.
    pub is_damaged: bool,
}

impl LogReader {
    /// Returns the sealed segments of the log whose records are on disk and were not deleted.
    pub fn sealed_segments(&self) -> Vec<SealedSegment> {
        let (list, durable_end) = (self.segment_list(), self.durable_end().offset);
        let pairs = list.from(self.log_start_offset()).windows(2);
        let durable = pairs.take_while(|pair| pair[1].base_offset <= durable_end).map(|pair| &pair[0]);
        let describe = |segment: &Arc<Segment>| SealedSegment {
            base_offset: segment.base_offset,
            bytes: segment.sealed_size().unwrap_or_default(),
            is_damaged: segment.needs_repair(),
        };
        durable.map(describe).collect()
    }

    /// Marks the sealed segments as damaged whose files somebody has removed. Blocks, but reads no file.
    pub fn look_for_files(&self) {
        self.segment_list().from(self.log_start_offset()).iter().for_each(|segment| segment.look_for_file());
    }

    /// Returns whether the segment with `offset` is known to need a repair.
    pub fn has_known_damage(&self, offset: Offset) -> bool {
        self.segment_list().from(offset)[0].needs_repair()
    }

    /// Returns the number of segments that are known to need a repair.
    pub fn damaged_segments(&self) -> usize {
        self.shared().segments.load().all().iter().filter(|segment| segment.needs_repair()).count()
    }

    /// Returns all offsets for which the log has no records to send: those outside of it, and those of known damage.
    /// The ranges ascend, and none touches another. Blocks.
    pub fn lacking_offsets(&self) -> io::Result<Vec<Range<Offset>>> {
        let (end, list) = (self.end(), self.segment_list());
        let mut lacking = vec![Offset(0)..self.log_start_offset(), end.offset..Offset(i64::MAX)];
        let ends = list.all()[1..].iter().map(|next| next.base_offset).chain([end.offset]);
        for (segment, segment_end) in list.all().iter().zip(ends) {
            if segment.is_removed() {
                lacking.push(segment.base_offset..segment_end);
                continue;
            }
            for damage in segment.losses() {
                let behind = segment.scan(damage.end(), segment.bytes_before(end)).next().ok().flatten();
                let hole_end = behind.map_or(segment_end, |batch| batch.header.base_offset);
                lacking.push(segment.offset_before(damage.position)?..hole_end);
            }
        }
        Ok(RangeSet::from_iter(lacking.into_iter().filter(|offsets| !offsets.is_empty())).into_iter().collect())
    }
}

//! Reads the committed records of a damaged log that can still be read.

use std::collections::BTreeMap;
use std::iter::once;
use std::ops::Range;

use record::{BatchHeader, Offset, ProducerId};

use super::error::SegmentRepairError;
use super::repair_options::SegmentRepairOptions;
use super::replica_reader::{KeyedRecord, visit_keys};
use crate::compaction::CompactionError;
use crate::compaction::segment_reader::SegmentBatchReader;
use crate::reader::LogReader;
use crate::reader::transaction_replay::producers_up_to;
use crate::segment::Segment;

/// The committed records of a log outside of its known damage.
pub(super) struct IntactRecords<'a> {
    reader: &'a LogReader,
    run: &'a SegmentRepairOptions<'a>,
    /// The offset of the marker of each aborted transaction, by its producer and its first offset. The marker itself
    /// may be lost.
    aborted: BTreeMap<(ProducerId, Offset), Offset>,
    /// The places at which transactions may be aborted although the log doesn't know it.
    doubts: Vec<LostResults>,
}

/// The transactions that may have ended in a segment which has lost its index of aborted ones.
struct LostResults {
    /// The offsets from the last snapshot in front of the segment to its end.
    offsets: Range<Offset>,
    /// The first offset of each transaction that is open in that snapshot.
    open: BTreeMap<ProducerId, Offset>,
}

impl<'a> IntactRecords<'a> {
    /// Reads the indexes of the log's aborted transactions.
    pub(super) fn of(
        reader: &'a LogReader,
        run: &'a SegmentRepairOptions<'a>,
    ) -> Result<IntactRecords<'a>, CompactionError> {
        let start = reader.log_start_offset();
        let aborted = reader.known_aborted(&(start..run.stable))?;
        let aborted = aborted.iter().map(|one| ((one.producer_id, one.first_offset), one.last_offset)).collect();
        let mut doubts = Vec::new();
        for lacking in reader.lacking_aborts()? {
            let (producers, from) = producers_up_to(reader.segment_list().all()[0].files(), lacking.start)?;
            doubts.push(LostResults { offsets: from..lacking.end, open: producers.transaction_starts().collect() });
        }
        Ok(IntactRecords { reader, run, aborted, doubts })
    }

    pub(super) fn start(&self) -> Offset {
        self.reader.log_start_offset()
    }

    /// Calls `visit` with each committed record at `offsets` that has a key, until `visit` returns `false`. Returns the
    /// offset at which a later call can continue: the one after that last record, or the end of `offsets`.
    /// `visit` also gets whether the record may be aborted after all.
    pub(super) fn visit_keys(
        &self,
        offsets: Range<Offset>,
        mut visit: impl FnMut(KeyedRecord<'_>, bool) -> Result<bool, SegmentRepairError>,
    ) -> Result<Offset, SegmentRepairError> {
        let (log_end, list) = (self.reader.end(), self.reader.segment_list());
        let mut end = offsets.end;
        for segment in list.from(offsets.start).iter().filter(|segment| !segment.is_removed()) {
            for positions in intact_parts(segment, segment.bytes_before(log_end)) {
                let mut source =
                    SegmentBatchReader::part(segment, positions, self.run.memory.buffer_bytes, self.run.pace)?;
                while let Some(batch) = source.next()? {
                    if batch.header().base_offset >= end {
                        return Ok(end);
                    }
                    if batch.header().next_offset() <= offsets.start || !self.is_committed(batch.header()) {
                        continue;
                    }
                    let may_be_aborted = self.may_be_aborted(batch.header());
                    visit_keys(&batch, |record| {
                        if (offsets.start..end).contains(&record.offset) && !visit(record, may_be_aborted)? {
                            end = record.offset + 1;
                        }
                        Ok(())
                    })?;
                }
            }
        }
        Ok(end)
    }

    fn may_be_aborted(&self, header: &BatchHeader) -> bool {
        let concerns = |LostResults { offsets, open }: &LostResults| {
            (*open.get(&header.producer_id).unwrap_or(&offsets.start)..offsets.end).contains(&header.base_offset)
        };
        header.attributes.is_transactional() && self.doubts.iter().any(concerns)
    }

    /// Returns whether consumers of committed records get the records of a batch.
    fn is_committed(&self, header: &BatchHeader) -> bool {
        let BatchHeader { producer_id, base_offset, attributes, .. } = *header;
        let latest = self.aborted.range((producer_id, Offset(i64::MIN))..=(producer_id, base_offset)).next_back();
        let is_aborted = attributes.is_transactional() && latest.is_some_and(|(_, marker)| base_offset < *marker);
        !attributes.is_control() && !is_aborted
    }
}

/// Returns the positions in the first `size` bytes of a segment that lie before, between and behind its known damage.
fn intact_parts(segment: &Segment, size: u32) -> impl Iterator<Item = Range<u32>> {
    let starts = once(0).chain(segment.damage().iter().map(|damage| damage.end()));
    let ends = segment.damage().iter().map(|damage| damage.position).chain(once(size));
    starts.zip(ends).map(|(start, end)| start..end).filter(|positions| !positions.is_empty())
}

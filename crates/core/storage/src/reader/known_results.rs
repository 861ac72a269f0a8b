//! Finds out which results of transactions a log knows in spite of its damage.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use record::{BatchHeader, Offset, ProducerId, TransactionResult};

use super::LogReader;
use super::batch_listing::has_transactional_records;
use super::returned_transactions::returned_from;
use super::transaction_replay::{TransactionReplay, producers_from};
use crate::files::open_files::ReadMode;
use crate::segment::Segment;
use crate::segment::header_scan::LocatedBatch;
use crate::segment::verified_parts::SegmentPart;
use crate::shared_log::SegmentList;
use crate::transactions::TransactionResults;

impl LogReader {
    /// Returns the results for the batches at `offsets`. The transactions with these first offsets are `open` at the
    /// `end` of the log. Blocks.
    pub(crate) fn known_results(
        &self,
        offsets: &Range<Offset>,
        (open, end): (&BTreeMap<ProducerId, Offset>, Offset),
    ) -> io::Result<TransactionResults> {
        let (mut results, list) = (TransactionResults::default(), self.segment_list());
        let (aborted, lacking) = (self.known_aborted(offsets).map_err(io::Error::other)?, self.lacking_aborts()?);
        for one in aborted {
            // An entry from damaged batches may include an earlier transaction whose commit is lost.
            match lacking.iter().any(|segment| segment.contains(&one.last_offset)) {
                true => results.add_unknown(one.producer_id, one.first_offset..one.last_offset),
                false => results.add_aborted(one.producer_id, one.first_offset..one.last_offset),
            }
        }
        open.iter().for_each(|(producer, first)| results.add_unknown(*producer, *first..end));
        for index in list.all().len() - list.from(offsets.start).len()..list.all().len() {
            add_doubts(&list, index, (offsets.end, end), &mut results)?;
        }
        Ok(results)
    }
}

/// Adds the transactions whose aborts the segment with the number `index` may lack. Only batches below `wanted_end`
/// matter, and the log ends at `log_end`.
fn add_doubts(
    list: &SegmentList,
    index: usize,
    (wanted_end, log_end): (Offset, Offset),
    results: &mut TransactionResults,
) -> io::Result<()> {
    let (segment, next) = (&list.all()[index], list.all().get(index + 1));
    let end = next.map_or(log_end, |next| next.base_offset);
    if !segment.is_suspect() && !segment.is_refused() {
        return Ok(());
    }
    // The index of an active segment comes from its batches.
    let lacks_aborts = next.is_none() || segment.is_refused() || segment.may_lack_aborts(end)?;
    let has_returned = returned_from(list, index, ReadMode::MayBlock)?.is_some();
    let is_usable = segment.base_offset < wanted_end && !segment.is_refused() && !segment.is_overwritten();
    let size = segment.sealed_size().filter(|_| is_usable);
    if lacks_aborts && size.is_none_or(|size| add_by_markers(segment, (size, end), results).is_err()) {
        results.add_unknown(ProducerId::NONE, segment.base_offset..end);
    }
    if lacks_aborts || has_returned {
        let behind = producers_from(segment.files(), end)?;
        for (producer, first) in TransactionReplay::open_after(&list.all()[..index], segment)? {
            if has_returned || behind.transaction_start(producer) != Some(first) {
                results.add_unknown(producer, first..segment.base_offset);
            }
        }
    }
    Ok(())
}

/// Adds the results of the batches in `segment`, which has `size` bytes and ends at the offset `end`. A marker gives
/// its result to the batches of its producer back to the last damage. No compaction removes it before them.
fn add_by_markers(segment: &Segment, (size, end): (u32, Offset), results: &mut TransactionResults) -> io::Result<()> {
    let mut open = BTreeMap::new();
    segment.verify_parts(size, |part| match part {
        SegmentPart::Damage(lost) => {
            std::mem::take(&mut open).into_iter().for_each(|(id, first)| results.add_unknown(id, first..lost.start));
            results.add_unknown(ProducerId::NONE, lost.start..lost.end.min(end));
        }
        SegmentPart::Batch(LocatedBatch { header, .. }) if has_transactional_records(&header) => {
            open.entry(header.producer_id).or_insert(header.base_offset);
        }
        SegmentPart::Batch(batch) if batch.header.attributes.is_control() => {
            let BatchHeader { producer_id, base_offset, .. } = batch.header;
            let Some(first) = open.remove(&producer_id) else { return };
            match batch.marker(segment).ok().flatten().map(|marker| marker.result) {
                Some(TransactionResult::Commit) => {}
                Some(TransactionResult::Abort) => results.add_aborted(producer_id, first..base_offset),
                None => results.add_unknown(producer_id, first..base_offset),
            }
        }
        SegmentPart::Batch(_) => {}
    })?;
    // Otherwise the markers are in later segments.
    if segment.missing().is_some() {
        open.into_iter().for_each(|(id, first)| results.add_unknown(id, first..end));
    }
    Ok(())
}

//! Finds out which results of transactions a log knows in spite of its damage.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use record::{Offset, ProducerId};

use super::LogReader;
use super::returned_transactions::returned_from;
use super::transaction_replay::{TransactionReplay, producers_from};
use crate::files::open_files::ReadMode;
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
        let lacking = self.lacking_aborts()?;
        for one in self.known_aborted(offsets).map_err(io::Error::other)? {
            // An entry from damaged batches may include an earlier transaction whose commit is lost.
            match lacking.iter().any(|segment| segment.contains(&one.last_offset)) {
                true => results.add_unknown(one.producer_id, one.first_offset..one.last_offset),
                false => results.add_aborted(one.producer_id, one.first_offset..one.last_offset),
            }
        }
        open.iter().for_each(|(producer, first)| results.add_unknown(*producer, *first..end));
        for index in list.all().len() - list.from(offsets.start).len()..list.all().len() {
            add_doubts(&list, index, end, &mut results)?;
        }
        Ok(results)
    }
}

/// Adds the transactions whose aborts the segment with the number `index` may lack. The log ends at `log_end`.
fn add_doubts(list: &SegmentList, index: usize, log_end: Offset, results: &mut TransactionResults) -> io::Result<()> {
    let (segment, next) = (&list.all()[index], list.all().get(index + 1));
    let end = next.map_or(log_end, |next| next.base_offset);
    if !segment.is_damaged() && !segment.is_refused() {
        return Ok(());
    }
    // The index of an active segment comes from its batches.
    let lacks_aborts = next.is_none() || segment.is_refused() || segment.may_lack_aborts(end)?;
    let has_returned = returned_from(list, index, ReadMode::MayBlock)?.is_some();
    if lacks_aborts {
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

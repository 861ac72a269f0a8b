//! Decides whether aborted transactions that were found in the batches of a segment can be trusted.
//!
//! A damaged abort marker leaves no entry, and a damaged commit marker adds its transaction to the producer's next one.
//! Consumers of committed records stop at such a *doubtful* index, until a repair writes the segment again.

use std::io;
use std::ops::Range;

use record::Offset;

use super::Segment;
use super::batch_scan::find_batches;
use crate::files::inventory::Inventory;
use crate::files::offset_gaps;
use crate::transactions::{AbortedTransaction, encode_aborted};

impl Segment {
    /// Replaces the index of aborted transactions by the `entries` that were found in the first `size` bytes.
    pub(crate) fn replace_aborts(&self, entries: &[AbortedTransaction], size: u32) -> io::Result<()> {
        self.judge_aborts(entries, size)?;
        self.transactions.replace(entries)
    }

    /// Verifies the first `size` bytes, and makes the index doubtful if damage may have changed these `entries`.
    pub(crate) fn judge_aborts(&self, entries: &[AbortedTransaction], size: u32) -> io::Result<()> {
        let damaged = self.damaged_offsets(size)?;
        let touches = |one: &AbortedTransaction| {
            damaged.iter().any(|offsets| one.first_offset < offsets.end && offsets.start <= one.last_offset)
        };
        // Such an entry would also make up for a missing one.
        if !damaged.is_empty() && (entries.iter().any(touches) || !self.had_as_many(entries, size)?) {
            self.transactions.doubt();
        }
        Ok(())
    }

    /// Returns the offsets that the invalid ones among the first `size` bytes may have had.
    fn damaged_offsets(&self, size: u32) -> io::Result<Vec<Range<Offset>>> {
        let (mut damaged, mut end, mut next) = (Vec::new(), 0, self.base_offset);
        let has_gaps = offset_gaps::are_allowed(self.files.disk(), self.files.dir())?;
        find_batches(&*self.log()?, 0, size, self.base_offset..self.offset_limit(), has_gaps, |header, position| {
            damaged.extend((position > end).then_some(next..header.base_offset));
            (end, next) = (position + header.total_len() as u32, header.next_offset());
        })?;
        damaged.extend((size > end).then_some(next..self.offset_limit()));
        Ok(damaged)
    }

    /// Returns whether the inventory shows that the segment of `size` bytes had as many aborts as `entries`.
    fn had_as_many(&self, entries: &[AbortedTransaction], size: u32) -> io::Result<bool> {
        let inventory = Inventory::load(self.files.disk(), self.files.dir())?;
        let listed = inventory.within(&(self.base_offset..self.base_offset + 1)).first();
        Ok(listed.is_some_and(|had| had.size == size && had.aborted_bytes == encode_aborted(entries).len() as u64))
    }
}

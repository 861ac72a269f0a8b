//! Decides whether aborted transactions that were found in the batches of a segment can be trusted.
//!
//! A damaged abort marker leaves no entry, and a damaged commit marker adds its transaction to the producer's next one.
//! Such an index is *doubtful* until a repair writes the segment again. Consumers of committed records then stop at the
//! transactions that are open at the damage.

use std::io;
use std::ops::Range;

use record::Offset;

use super::Segment;
use super::verified_parts::SegmentPart;
use crate::files::inventory::Inventory;
use crate::transactions::{AbortedTransaction, encode_aborted};

impl Segment {
    /// Replaces the index of aborted transactions by the `entries` that were found in the first `size` bytes.
    pub(crate) fn replace_aborts(&self, entries: &[AbortedTransaction], size: u32) -> io::Result<()> {
        self.judge_aborts(entries, size)?;
        self.transactions.replace(entries)
    }

    /// Verifies the first `size` bytes, and makes the index doubtful if damage may have changed these `entries`.
    pub(crate) fn judge_aborts(&self, entries: &[AbortedTransaction], size: u32) -> io::Result<()> {
        let damaged = if self.transactions.is_doubtful() { Vec::new() } else { self.damaged_offsets(size)? };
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
    pub(crate) fn damaged_offsets(&self, size: u32) -> io::Result<Vec<Range<Offset>>> {
        let mut damaged = Vec::new();
        self.verify_parts(size, |part| {
            if let SegmentPart::Damage(offsets) = part {
                damaged.push(offsets);
            }
        })?;
        Ok(damaged)
    }

    /// Returns whether the inventory shows that the segment of `size` bytes had as many aborts as `entries`.
    fn had_as_many(&self, entries: &[AbortedTransaction], size: u32) -> io::Result<bool> {
        let inventory = Inventory::load(self.files.disk(), self.files.dir())?;
        let listed = inventory.within(&(self.base_offset..self.base_offset + 1)).first();
        Ok(listed.is_some_and(|had| had.size == size && had.aborted_bytes == encode_aborted(entries).len() as u64))
    }
}

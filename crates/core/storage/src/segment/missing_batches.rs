//! Batches that a sealed segment has lost without any damaged bytes.
//!
//! Such a segment counts as damaged, and is repaired like one. Consumers stop there only if another replica may have
//! the records. Otherwise they continue with the next segment, as in Kafka, whose operators remove files.

use std::io;

use record::Offset;
use record::planted::{self, Bug};

use super::{Damage, MissingBatches, Segment};
use crate::files;
use crate::files::inventory::{Inventory, InventoryEntry};
use crate::files::io_errors::is_unreadable;
use crate::read_error::ReadError;
use crate::transactions::{TransactionIndex, is_loss};

/// The use of the batches of a read. It decides whether the read passes missing ones in an only replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadPurpose {
    /// A consumer continues with the next segment.
    Consume,
    /// A follower stops at damage, because it would never get the markers of the repair.
    Replicate,
    /// A backup, a link or an upload also stops at removed oldest files, because its copy would count as complete.
    Copy,
}

impl Segment {
    /// Returns what the segment is known to lack.
    pub(crate) fn missing(&self) -> Option<MissingBatches> {
        self.missing.get().copied().flatten()
    }

    /// Returns whether the segment's file is known to be gone.
    pub(crate) fn is_removed(&self) -> bool {
        matches!(self.missing.get(), Some(None | Some(MissingBatches::File)))
    }

    /// Returns whether the segment is known to have damaged bytes, or to lack batches.
    pub(crate) fn is_damaged(&self) -> bool {
        !self.damage.is_empty() || self.missing().is_some()
    }

    /// Returns whether the segment is damaged, or its index of aborted transactions has been made from damaged batches.
    pub(crate) fn needs_repair(&self) -> bool {
        self.is_damaged() || self.transactions.is_doubtful()
    }

    /// Returns the damaged bytes, and then a damage without bytes if batches are missing at the end.
    pub(crate) fn losses(&self) -> impl Iterator<Item = Damage> {
        let end = self.sealed_size().filter(|_| self.missing() == Some(MissingBatches::AtEnd));
        self.damage.iter().copied().chain(end.map(|position| Damage { segment: self.base_offset, position, len: 0 }))
    }

    /// Notes that batches are missing between this segment and the next one.
    pub(crate) fn note_missing_end(&self) {
        self.missing.get_or_init(|| Some(MissingBatches::AtEnd));
    }

    /// Checks whether the file of the sealed segment was removed. Blocks. For the oldest files of an only copy that
    /// is no damage: the log begins behind them from the next start on.
    pub(crate) fn look_for_file(&self) {
        if self.missing.get().is_none()
            && self.sealed_size().is_some()
            && self.log.len().is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
            && let Ok(present) = files::offsets(self.files.disk(), self.files.dir(), files::LOG)
            // Checked last, because the broker sets these before it renames a file.
            && !self.is_given_up()
            && !self.log.is_pinned()
        {
            let has_earlier = present.iter().any(|base| *base < self.base_offset);
            let is_loss = has_earlier || self.files.stops_at_missing_batches();
            self.missing.get_or_init(|| is_loss.then_some(MissingBatches::File));
        }
    }

    /// Returns whether the segment lacks batches that another replica may have.
    pub(crate) fn awaits_replica(&self) -> bool {
        self.missing().is_some()
            && self.files.stops_at_missing_batches()
            && !planted::is(Bug::ReadersPassMissingBatches)
    }

    /// Returns whether entries of aborted transactions may be gone with batches of this damaged segment. The next one
    /// begins at `end`.
    pub(crate) fn may_lack_aborts(&self, end: Offset) -> io::Result<bool> {
        let inventory = Inventory::load(self.files.disk(), self.files.dir())?;
        let is_listed = inventory.covering(&(self.base_offset..end)).is_some();
        let checked = inventory.within(&(self.base_offset..end)).iter().try_for_each(|entry| self.check_index(entry));
        match checked.and_then(|()| self.transactions.has_any()) {
            Err(error) if is_loss(&error) || is_unreadable(&error) => Ok(true),
            checked => checked.map(|_| self.transactions.is_doubtful() || !is_listed && self.missing().is_some()),
        }
    }

    /// Checks that the index of aborted transactions which `entry` describes is complete.
    fn check_index(&self, entry: &InventoryEntry) -> io::Result<()> {
        let path = files::path(self.files.dir(), entry.base, files::TXN_INDEX);
        if entry.aborted_bytes > 0 && self.files.disk().metadata_len(&path)? < entry.aborted_bytes {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        TransactionIndex::new(&self.files, entry.base).has_any().map(drop)
    }

    /// Checks that a reader may continue with the next segment.
    pub(crate) fn check_passable(&self, purpose: ReadPurpose) -> Result<(), ReadError> {
        let position = match self.missing() {
            None if purpose == ReadPurpose::Copy && self.is_removed() => 0,
            None => return Ok(()),
            Some(MissingBatches::AtEnd) => self.sealed_size().unwrap_or_default(),
            Some(MissingBatches::File) => 0,
        };
        // No operator empties a file to get on.
        if purpose != ReadPurpose::Consume || self.awaits_replica() || self.sealed_size() == Some(0) {
            return Err(self.corrupt(position));
        }
        Ok(())
    }
}

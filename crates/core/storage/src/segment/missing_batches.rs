//! Batches that a sealed segment has lost without any damaged bytes.
//!
//! Such a segment counts as damaged: readers stop there, and it is repaired like one. The exception are the oldest
//! files of an only replica, which operators remove to free a disk, as in Kafka.

use std::io;
use std::sync::Arc;

use host::File;
use record::Offset;
use record::planted::{self, Bug};

use super::{Damage, MissingBatches, Segment};
use crate::files;
use crate::files::inventory::{Inventory, InventoryEntry};
use crate::files::io_errors::is_unreadable;
use crate::read_error::ReadError;
use crate::transactions::{TransactionIndex, is_loss};

/// The use of the batches of a read. It decides whether the read passes the removed oldest files of an only replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadPurpose {
    /// A consumer or a follower continues with the first segment that exists.
    Consume,
    /// A backup, a link or an upload stops, because its copy would count as complete.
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

    /// Returns whether the segment's file is known to be gone as one of the oldest of an only replica.
    pub(crate) fn is_removed_by_operator(&self) -> bool {
        self.missing.get() == Some(&None)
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
            let is_loss = has_earlier || self.files.has_other_copy();
            self.missing.get_or_init(|| is_loss.then_some(MissingBatches::File));
        }
    }

    /// Gives the active segment a new file with `size` zeros in the place of its removed one, so that appends continue.
    /// The zeros are damage like any other.
    pub(super) fn replace_removed_file(&self, size: u32) -> io::Result<Arc<File>> {
        let file = self.log.create()?;
        if size > 0 {
            file.write_all_at(&[0], u64::from(size - 1))?;
            self.suspect();
        }
        Ok(file)
    }

    /// Returns whether the segment lacks batches that a repair or a salvage has yet to deal with.
    pub(crate) fn lacks_batches(&self) -> bool {
        self.missing().is_some() && !planted::is(Bug::ReadersPassMissingBatches)
    }

    /// Returns whether the segment lacks batches that another replica may have.
    pub(crate) fn awaits_replica(&self) -> bool {
        self.lacks_batches() && self.files.has_other_copy()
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
        let stops = match purpose {
            ReadPurpose::Consume => self.lacks_batches(),
            ReadPurpose::Copy => self.missing().is_some() || self.is_removed(),
        };
        if !stops {
            return Ok(());
        }
        Err(self.corrupt(if self.is_removed() { 0 } else { self.sealed_size().unwrap_or_default() }))
    }
}

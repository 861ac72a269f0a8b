//! Lists the files in a log's directory by kind, for recovery.

use std::io;

use deletion::DirKind;
use record::Offset;

use super::context::RecoveryContext;
use crate::files::inventory::Inventory;
use crate::files::{self, last_abort, offset_gaps};

/// The files of a log by their kind, each in ascending order. Unknown files are left alone.
#[derive(Debug, Default)]
pub(super) struct LogFileListing {
    pub(super) logs: Vec<Offset>,
    /// The segments with an offset index.
    pub(super) indexes: Vec<Offset>,
    pub(super) snapshots: Vec<Offset>,
    pub(super) windows: Vec<Offset>,
    pub(super) damage: Vec<Offset>,
    /// The segments with an index of aborted transactions.
    pub(super) aborted: Vec<Offset>,
    /// The segments with a note about such an index.
    pub(super) noted: Vec<Offset>,
    /// The segments with a journal of transactions.
    pub(super) journals: Vec<Offset>,
    /// `true` if the log has the file `offset-gaps`: there may be gaps between its batches.
    pub(super) has_gaps: bool,
    /// `true` if the file `offset-gaps` is empty or damaged, so that any two segments may have a gap.
    pub(super) has_gaps_anywhere: bool,
    pub(super) inventory: Inventory,
    /// The base offset of the newest segment that is known to have had aborted transactions.
    pub(super) last_abort: Option<Offset>,
    /// The offset below which a compaction may have removed batches. All others there were synced before.
    pub(super) compacted_below: Offset,
    /// The names of files that an interrupted operation left in the log's directory.
    pub(super) unfinished: Vec<String>,
    /// The names of entries that no broker writes into the directory of a log.
    pub(super) unknown: Vec<String>,
}

impl LogFileListing {
    pub(super) fn read(opening: RecoveryContext<'_>) -> io::Result<LogFileListing> {
        let mut listing = LogFileListing::default();
        for entry in opening.disk().read_dir(opening.path)? {
            if !DirKind::Log.has(&entry) {
                listing.unknown.push(entry.name);
            } else if entry.name == files::INVENTORY {
                listing.inventory = Inventory::load(opening.disk(), opening.path)?;
            } else if entry.name == files::LAST_ABORT {
                listing.last_abort = last_abort::load(opening.disk(), opening.path)?;
            } else if !entry.is_dir {
                listing.add(entry.name);
            }
        }
        if listing.has_gaps {
            let noted = offset_gaps::noted_offset(opening.disk(), opening.path)?;
            (listing.compacted_below, listing.has_gaps_anywhere) = (noted.unwrap_or_default(), noted.is_none());
        }
        Ok(listing)
    }

    /// Adds a file of the log's directory to its kind. The names come sorted, and the numbers in them have leading
    /// zeros, so the offsets ascend.
    fn add(&mut self, name: String) {
        let kinds = [
            (files::LOG, &mut self.logs),
            (files::OFFSET_INDEX, &mut self.indexes),
            (files::SNAPSHOT, &mut self.snapshots),
            (files::WINDOWS, &mut self.windows),
            (files::DAMAGE, &mut self.damage),
            (files::TXN_INDEX, &mut self.aborted),
            (files::TXN_NOTE, &mut self.noted),
            (files::TXN_JOURNAL, &mut self.journals),
        ];
        for (extension, offsets) in kinds {
            if let Some(offset) = files::offset_of(&name, extension) {
                return offsets.push(offset);
            }
        }
        self.has_gaps |= name == files::OFFSET_GAPS;
        if [".tmp", ".cleaned", ".swap", files::DELETED].iter().any(|end| name.ends_with(end)) {
            self.unfinished.push(name);
        }
    }

    /// Returns whether the inventory has another size than `size` bytes for the segment at `base_offset`.
    pub(super) fn has_other_size(&self, base_offset: Offset, size: u32) -> bool {
        // Without gaps, the offsets tell whether a segment is whole.
        let written = self.inventory.written_at(base_offset, self.compacted_below).filter(|_| self.has_gaps);
        written.is_some_and(|entry| entry.size != size)
    }

    /// Returns whether a segment has an index of aborted transactions, or a note about one.
    pub(super) fn has_transaction_index(&self, base_offset: Offset) -> bool {
        [&self.aborted, &self.noted].iter().any(|bases| bases.binary_search(&base_offset).is_ok())
    }

    pub(super) fn has_damage_file(&self, base_offset: Offset) -> bool {
        self.damage.binary_search(&base_offset).is_ok()
    }
}

//! Corrects what a log has noted about its transactions, before a repair brings batches that it has never seen.

use std::collections::BTreeSet;
use std::io;

use deletion::Reason;
use record::Offset;

use super::Log;
use crate::files::{self, Durable};
use crate::producers::snapshot;
use crate::scrub::{SegmentRepairError, TransactionAudit};

impl Log {
    /// Continues `audit` with the latest batches, and stores its corrections durably. They also hold for the damaged
    /// segment, so the repair may still fail.
    ///
    /// # Errors
    /// The log has changed in another way than by appends, or can't be read or written. Another audit finds the
    /// corrections that are left.
    pub fn correct_transactions(&mut self, mut audit: TransactionAudit) -> Result<(), SegmentRepairError> {
        if !self.shared.sealed().may_finish(self.files(), audit.truncations) {
            return Err(SegmentRepairError::GivenUp);
        }
        if audit.next.is_some() {
            // Then a snapshot has the state of the producers, and no journal an outdated one.
            self.seal().map_err(io::Error::other)?;
            audit.advance(&self.reader(), &|_| Ok(()))?;
        }
        // A start rebuilds the indexes above the recovery point, and the log may still have the old batches then.
        self.flush().map_err(io::Error::other)?;
        self.dir.write_checkpoints()?;
        self.dir.watch(self.store_corrections(&audit))?;
        if audit.next.is_some() {
            self.correct_open_transactions(&audit);
        }
        Ok(())
    }

    fn store_corrections(&self, audit: &TransactionAudit) -> io::Result<()> {
        let (disk, path, mut sealed) = (self.dir.disk(), self.path(), self.shared.sealed());
        let list = self.shared.segments.load();
        for segment in list.all() {
            let Some(entries) = audit.indexes.get(&segment.base_offset) else { continue };
            tracing::info!(
                log = self.name(),
                segment = segment.base_offset.0,
                "the index of aborted transactions is adjusted to the batches that a repair brings"
            );
            // The inventory has the size of the index. The repair renews the entry of its own segment.
            if segment.base_offset != audit.repaired {
                self.shared.store_inventory_without(&mut sealed, segment.base_offset..segment.base_offset + 1)?;
            }
            segment.transactions.replace(entries)?;
            segment.transactions.take_unsynced()?.map_or(Ok(()), |file| self.dir.watch_sync(file.sync_data()))?;
        }
        // Snapshots within segments only save time.
        let last = audit.snapshots.keys().next_back().copied().unwrap_or(audit.repaired);
        let end = list.from(last).get(1).map_or(self.next_offset, |next| next.base_offset);
        for offset in files::offsets(disk, &path, files::SNAPSHOT)? {
            if (audit.repaired..end).contains(&offset) && list.from(offset)[0].base_offset != offset {
                files::delete(disk, &path, offset, &[files::SNAPSHOT, files::WINDOWS], &Reason::Outdated)?;
            }
        }
        self.dir.watch_sync(disk.sync_dir(&path))?;
        // The newest one first, because another audit ends at the first one that is right.
        for (offset, producers) in audit.snapshots.iter().rev() {
            snapshot::store(producers, disk, &path, *offset, Durable::Yes)?;
        }
        self.shared.store_inventory(&mut sealed).map(drop)
    }

    fn correct_open_transactions(&mut self, audit: &TransactionAudit) {
        let before: BTreeSet<Offset> = self.producers.open_transactions().collect();
        self.producers.correct_transactions(&audit.trace);
        let after: BTreeSet<Offset> = self.producers.open_transactions().collect();
        after.difference(&before).for_each(|start| self.shared.unstable.begin(self.transaction_position(*start)));
        before.difference(&after).for_each(|start| _ = self.shared.unstable.end(*start, *start));
    }
}

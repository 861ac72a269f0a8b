//! Stores the indexes and snapshots that a repair has made again from the batches.

use std::collections::BTreeSet;
use std::io;

use deletion::Reason;
use record::Offset;

use super::Log;
use crate::files::{self, Durable};
use crate::producers::{ProducerStates, snapshot};
use crate::repair::{RepairError, TransactionRebuild};

impl Log {
    /// Continues `rebuild` with the latest batches, and stores its results durably.
    ///
    /// # Errors
    /// The log has changed in another way than by appends, or can't be read or written. Another rebuild finds what is
    /// left to do.
    pub fn rebuild_transactions(&mut self, mut rebuild: TransactionRebuild) -> Result<(), RepairError> {
        if !self.shared.sealed().may_finish(self.files(), rebuild.truncations) {
            return Err(RepairError::Interrupted);
        }
        if rebuild.next.is_some() {
            // Then a snapshot has the state of the producers, and no journal an outdated one.
            self.seal().map_err(io::Error::other)?;
            rebuild.advance(&self.reader(), &|_| Ok(()))?;
        }
        // A start rebuilds the indexes above the recovery point, and the log may still have the damaged batches then.
        self.flush().map_err(io::Error::other)?;
        self.dir.checkpoints().write_checkpoints()?;
        self.dir.watch(self.store_rebuilt(&rebuild))?;
        if let Some(reached) = rebuild.next {
            assert_eq!(reached, self.active.segment().base_offset, "a rebuild that finds no end reads the whole log");
            self.take_open_transactions(rebuild.replay.producers());
        }
        Ok(())
    }

    fn store_rebuilt(&self, rebuild: &TransactionRebuild) -> io::Result<()> {
        let (disk, path, mut sealed) = (self.dir.disk(), self.path(), self.shared.sealed());
        let list = self.shared.segments.load();
        for segment in list.all() {
            let Some(entries) = rebuild.indexes.get(&segment.base_offset) else { continue };
            if !entries.is_empty() || segment.transactions.has_had_any()? {
                // The inventory has the size of the index.
                self.shared.store_inventory_without(&mut sealed, segment.base_offset..segment.base_offset + 1)?;
                segment.transactions.replace(entries)?;
                segment.transactions.take_unsynced()?.map_or(Ok(()), |file| self.dir.watch_sync(file.sync_data()))?;
            }
        }
        // Snapshots within segments only save time.
        for offset in files::offsets(disk, &path, files::SNAPSHOT)? {
            let segment = list.from(offset)[0].base_offset;
            if offset != segment && (segment == rebuild.repaired || rebuild.snapshots.contains_key(&segment)) {
                files::delete(disk, &path, offset, &[files::SNAPSHOT, files::WINDOWS], &Reason::Outdated)?;
            }
        }
        self.dir.watch_sync(disk.sync_dir(&path))?;
        // The newest one first, because another rebuild ends at the first one that is right.
        for (offset, producers) in rebuild.snapshots.iter().rev() {
            snapshot::store(producers, disk, &path, *offset, Durable::Yes)?;
        }
        self.shared.store_inventory(&mut sealed).map(drop)
    }

    fn take_open_transactions(&mut self, found: &ProducerStates) {
        let before: BTreeSet<Offset> = self.producers.open_transactions().collect();
        self.producers = std::mem::take(&mut self.producers).with_transactions_of(found);
        let after: BTreeSet<Offset> = self.producers.open_transactions().collect();
        // The others stay, because an ended transaction counts until its marker is committed.
        after.difference(&before).for_each(|start| self.shared.unstable.begin(self.transaction_position(*start)));
        before.difference(&after).for_each(|start| _ = self.shared.unstable.end(*start, *start));
    }
}

//! The simulated page cache: the visible state, the durable state, and the changes in between.

use super::directory_tree::DirectoryTree;
use super::operations::{DiskOperation, FilesystemChange, Inode};
use super::surviving_changes::PowerLossOutcome;

/// The guarantees that a simulated disk gives after a power failure, besides keeping synced contents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashModel {
    /// The guarantees of POSIX: a name is durable only after a sync of its directory. Before that, any of the name
    /// changes may survive.
    Posix,
    /// The guarantees of ext4's journal: name changes become durable in the order in which they were made. Syncing a
    /// file or directory makes the name changes durable that concern it, and all before them.
    Ext4,
}

#[derive(Clone, Debug)]
pub(super) struct SimPageCache {
    model: CrashModel,
    visible: DirectoryTree,
    durable: DirectoryTree,
    pending: Vec<FilesystemChange>,
    next_inode: u64,
    /// The number of power failures of this disk so far. It identifies the page cache.
    boots: u64,
}

impl SimPageCache {
    pub(super) fn new(model: CrashModel) -> SimPageCache {
        let Inode(root) = DirectoryTree::ROOT.inode;
        let next_inode = root + 1;
        SimPageCache {
            model,
            visible: DirectoryTree::default(),
            durable: DirectoryTree::default(),
            pending: Vec::new(),
            next_inode,
            boots: 0,
        }
    }

    pub(super) fn visible(&self) -> &DirectoryTree {
        &self.visible
    }

    /// Returns the changes of the simulated disk that no sync has covered, the oldest first.
    pub(super) fn pending(&self) -> &[FilesystemChange] {
        &self.pending
    }

    /// Returns an unused number for a new file, directory or hard link.
    pub(super) fn next_inode(&self) -> Inode {
        Inode(self.next_inode)
    }

    pub(super) fn boots(&self) -> u64 {
        self.boots
    }

    pub(super) fn apply(&mut self, op: &DiskOperation) {
        match op {
            DiskOperation::Change(change) => self.change(change),
            DiskOperation::Sync(inode) => {
                let covered = self.take_covered(*inode);
                covered.iter().for_each(|change| self.durable.apply(change));
            }
            // Linux marks the pages as clean after a failed write-back, so no later sync writes them.
            DiskOperation::FailedSync(inode) => drop(self.take_covered(*inode)),
            DiskOperation::SyncAll => {
                let covered = std::mem::take(&mut self.pending);
                covered.iter().for_each(|change| self.durable.apply(change));
            }
            DiskOperation::FailedSyncAll => self.pending.clear(),
        }
    }

    fn change(&mut self, change: &FilesystemChange) {
        if let FilesystemChange::Link { entry, .. } = change {
            self.next_inode = self.next_inode.max(entry.inode.0.max(entry.link) + 1);
        }
        self.visible.apply(change);
        self.pending.push(change.clone());
    }

    /// Removes and returns the pending changes that a sync of `inode` makes durable.
    fn take_covered(&mut self, inode: Inode) -> Vec<FilesystemChange> {
        let journal_end = self.journal_end(inode);
        // A file that has moved here had its earlier names first. A later sync must not give them back to it.
        let arrival = |(index, change): (usize, &FilesystemChange)| match change {
            FilesystemChange::Rename { from, entry, .. } if from.dir != inode && change.is_in(inode) => {
                Some((index, entry.inode))
            }
            _ => None,
        };
        let arrivals: Vec<_> = self.pending.iter().enumerate().filter_map(arrival).collect();
        let mut index = 0;
        let covered = self.pending.extract_if(.., |change| {
            index += 1;
            change.is_in(inode)
                || (index <= journal_end && change.is_naming())
                || arrivals.iter().any(|(at, moved)| index <= *at && change.names(*moved))
        });
        covered.collect()
    }

    /// Returns the number of pending changes up to the last one that gives `inode` a name or changes a name in the
    /// directory `inode`. With ext4's journal, a sync of `inode` makes all name changes among them durable. Returns 0
    /// for [`CrashModel::Posix`], which has no journal.
    fn journal_end(&self, inode: Inode) -> usize {
        let concerns = |change: &FilesystemChange| change.is_naming() && (change.is_in(inode) || change.names(inode));
        match self.model {
            CrashModel::Posix => 0,
            CrashModel::Ext4 => self.pending.iter().rposition(concerns).map_or(0, |last| last + 1),
        }
    }

    pub(super) fn power_failure(&self, subset: PowerLossOutcome) -> SimPageCache {
        let mut tree = self.durable.clone();
        let in_order = self.model == CrashModel::Ext4;
        subset.survivors(&self.pending, in_order).iter().for_each(|change| tree.apply(change));
        SimPageCache { visible: tree.clone(), durable: tree, pending: Vec::new(), boots: self.boots + 1, ..*self }
    }
}

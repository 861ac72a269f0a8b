//! Chooses the pending changes that survive a power failure.

use std::sync::Arc;

use super::operations::{FilesystemChange, Inode};
use crate::Rng;

/// The choice of the changes that survive a power failure, out of those that no sync has covered. They are numbered
/// from 0, the oldest first.
///
/// With [`super::CrashModel::Ext4`] a lost name change takes all later ones with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SurvivingChanges {
    /// No pending change survives the power failure.
    None,
    /// All pending changes survive the power failure.
    All,
    /// Only the pending change with this number survives the power failure.
    Only(usize),
    /// Only the pending change with this number is lost in the power failure.
    AllBut(usize),
    /// The seed decides for each pending change whether the change survives the power failure. A write may also survive
    /// in part: its first bytes, some of its 512-byte sectors, or only the new length of the file, with zeros as
    /// content.
    Random(u64),
}

impl SurvivingChanges {
    pub(super) fn menu(pending: usize, random: u64) -> impl Iterator<Item = SurvivingChanges> + use<> {
        let both = [SurvivingChanges::None, SurvivingChanges::All].into_iter();
        let singles = (0..pending).flat_map(|index| [SurvivingChanges::Only(index), SurvivingChanges::AllBut(index)]);
        both.chain(singles).chain((0..random).map(SurvivingChanges::Random))
    }

    /// Returns those of the `pending` changes that survive the power failure. If `in_order` is `true`, a lost name
    /// change takes all later name changes with it.
    pub(super) fn survivors(self, pending: &[FilesystemChange], in_order: bool) -> Vec<FilesystemChange> {
        let rule = SurvivalRule::new(self);
        let mut naming_lost = false;
        let mut survivors = Vec::new();
        for (index, change) in pending.iter().enumerate() {
            let survival = rule.survival_of(index, change);
            naming_lost |= change.is_naming() && survival == Survival::Lost;
            // A journal commits changes of names in order, so nothing behind a lost one survives.
            if !(in_order && change.is_naming() && naming_lost) {
                rule.keep(change, survival, &mut survivors);
            }
        }
        survivors
    }
}

/// The part of a change that survives a power failure.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Survival {
    Lost,
    Whole,
    Cut,
    Sectors,
    LengthOnly,
}

struct SurvivalRule {
    subset: SurvivingChanges,
    rng: Rng,
}

impl SurvivalRule {
    fn new(subset: SurvivingChanges) -> SurvivalRule {
        let seed = if let SurvivingChanges::Random(seed) = subset { seed } else { 0 };
        SurvivalRule { subset, rng: Rng::seeded(seed) }
    }

    fn survival_of(&self, index: usize, change: &FilesystemChange) -> Survival {
        let whole = match self.subset {
            SurvivingChanges::None => false,
            SurvivingChanges::All => true,
            SurvivingChanges::Only(only) => index == only,
            SurvivingChanges::AllBut(lost) => index != lost,
            SurvivingChanges::Random(_) => return self.random_survival(change),
        };
        if whole { Survival::Whole } else { Survival::Lost }
    }

    /// Chooses at random how much of `change` survives. Half of the writes that are not lost survive as a whole.
    fn random_survival(&self, change: &FilesystemChange) -> Survival {
        let is_write = matches!(change, FilesystemChange::Write { .. });
        match self.rng.below(if is_write { 9 } else { 6 }) {
            0..3 => Survival::Lost,
            3..6 => Survival::Whole,
            6 => Survival::Cut,
            7 => Survival::Sectors,
            _ => Survival::LengthOnly,
        }
    }

    fn keep(&self, change: &FilesystemChange, survival: Survival, survivors: &mut Vec<FilesystemChange>) {
        match (survival, change) {
            (Survival::Lost, _) => {}
            (Survival::Whole, _) => survivors.push(change.clone()),
            (_, FilesystemChange::Write { inode, position, bytes }) => {
                let write = TornWrite { inode: *inode, position: *position, bytes };
                match survival {
                    Survival::Cut => survivors.push(write.part(0, self.rng.below(bytes.len() as u64) as usize)),
                    Survival::Sectors => self.keep_sectors(write, survivors),
                    _ => survivors.push(write.grow()),
                }
            }
            _ => unreachable!("only writes are torn"),
        }
    }

    fn keep_sectors(&self, write: TornWrite<'_>, survivors: &mut Vec<FilesystemChange>) {
        if self.rng.below(2) == 0 {
            survivors.push(write.grow());
        }
        let mut start = 0;
        while start < write.bytes.len() {
            // Sectors are aligned in the file, not in the write.
            let sector_left = SECTOR_BYTES - ((write.position + start as u64) % SECTOR_BYTES as u64) as usize;
            let end = (start + sector_left).min(write.bytes.len());
            if self.rng.below(2) == 0 {
                survivors.push(write.part(start, end));
            }
            start = end;
        }
    }
}

/// The number of bytes that a disk writes as a whole or not at all.
const SECTOR_BYTES: usize = 512;

/// A write of which a power failure may keep only a part.
#[derive(Clone, Copy)]
struct TornWrite<'a> {
    inode: Inode,
    position: u64,
    bytes: &'a [u8],
}

impl TornWrite<'_> {
    fn part(self, start: usize, end: usize) -> FilesystemChange {
        let bytes = Arc::from(&self.bytes[start..end]);
        FilesystemChange::Write { inode: self.inode, position: self.position + start as u64, bytes }
    }

    fn grow(self) -> FilesystemChange {
        FilesystemChange::Grow { inode: self.inode, len: self.position + self.bytes.len() as u64 }
    }
}

//! The leader epochs of a log and the offsets at which they begin: the file `leader-epoch-checkpoint` and its copy in
//! memory.
//!
//! An epoch is written to the file before its first batch is written to the log, so the file never lacks an epoch.
//! Neither write is synced: otherwise the first append after a start would wait for the disk in each of thousands of
//! logs. After a power failure the file may therefore be older than the log, which recovery notices from the batches. A
//! missing or damaged file is rebuilt from the batch headers. A log without batches needs none.

use std::io;
use std::path::Path;

use host::{Disk, OpenMode};
use record::{LeaderEpoch, Offset};

use crate::files::Durable;
use crate::files::{self, checkpoint};

/// The leader epochs of one log, ascending in both epoch and start offset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LeaderEpochs(Vec<EpochStart>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct EpochStart {
    pub(crate) epoch: LeaderEpoch,
    pub(crate) start_offset: Offset,
}

impl LeaderEpochs {
    /// Returns the leader epochs that begin at `starts`, or `None` if these don't ascend.
    pub(crate) fn of(starts: Vec<EpochStart>) -> Option<LeaderEpochs> {
        Some(LeaderEpochs(starts)).filter(LeaderEpochs::is_ascending)
    }

    /// Reads the checkpoint of leader epochs in `dir`, the directory of a log. Returns `None` if it is missing or
    /// malformed.
    pub(crate) fn load(disk: &Disk, dir: &Path) -> io::Result<Option<LeaderEpochs>> {
        let bytes = files::read_if_there(disk, &dir.join(files::EPOCHS))?;
        let starts = bytes.and_then(|bytes| checkpoint::decode(&bytes, EpochStart::parse));
        Ok(starts.map(LeaderEpochs).filter(LeaderEpochs::is_ascending))
    }

    /// Replaces the checkpoint of leader epochs in `dir`, the directory of a log.
    pub(crate) fn store(&self, disk: &Disk, dir: &Path, durable: Durable) -> io::Result<()> {
        let text = checkpoint::encode(self.0.iter().map(|start| format!("{} {}", start.epoch, start.start_offset)));
        files::replace(disk, &dir.join(files::EPOCHS), &text, durable)
    }

    /// Makes the checkpoint of leader epochs in `dir` durable if it exists. The file's name needs a sync of `dir`.
    pub(crate) fn sync(disk: &Disk, dir: &Path) -> io::Result<()> {
        match disk.open(&dir.join(files::EPOCHS), OpenMode::ReadWrite) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            file => file?.sync_data(),
        }
    }

    pub(crate) fn starts(&self) -> &[EpochStart] {
        &self.0
    }

    /// Returns the leader epoch of the record at `offset`, or [`LeaderEpoch::NONE`] if the offset is below all known
    /// epochs.
    pub fn at(&self, offset: Offset) -> LeaderEpoch {
        let after = self.0.partition_point(|start| start.start_offset <= offset);
        after.checked_sub(1).map_or(LeaderEpoch::NONE, |index| self.0[index].epoch)
    }

    pub(crate) fn latest(&self) -> LeaderEpoch {
        self.0.last().map_or(LeaderEpoch::NONE, |start| start.epoch)
    }

    /// Notes that the batch at `offset` has the leader epoch `epoch`. Returns whether the epoch is new in this log.
    ///
    /// Removes the epochs that begin at or above `offset`: they were noted for batches that were never written.
    pub fn assign(&mut self, epoch: LeaderEpoch, offset: Offset) -> bool {
        if epoch <= self.latest() {
            return false;
        }
        self.truncate_from(offset);
        self.0.push(EpochStart { epoch, start_offset: offset });
        true
    }

    /// Removes the leader epochs that begin at or above the offset `end`. Returns whether there were any.
    pub(crate) fn truncate_from(&mut self, end: Offset) -> bool {
        let kept = self.0.partition_point(|start| start.start_offset < end);
        let shorter = kept < self.0.len();
        self.0.truncate(kept);
        shorter
    }

    /// Removes the leader epochs of which no record is left at or above the log start offset. The first remaining epoch
    /// then begins at that offset.
    pub(crate) fn truncate_below(&mut self, log_start_offset: Offset) {
        let below = self.0.partition_point(|start| start.start_offset <= log_start_offset);
        if let Some(last) = below.checked_sub(1) {
            self.0.drain(..last);
            self.0[0].start_offset = log_start_offset;
        }
    }

    /// Returns the epoch with which a follower in `epoch` should compare its log, and the end offset of that epoch in a
    /// log that ends at `log_end_offset` (KIP-101, KIP-279; Kafka's `LeaderEpochFileCache.endOffsetFor`). An epoch
    /// below all epochs of the log ends where the log begins. Returns `None` if `epoch` is above all epochs of the log.
    pub fn end_of(&self, epoch: LeaderEpoch, log_end_offset: Offset) -> Option<(LeaderEpoch, Offset)> {
        if epoch == LeaderEpoch::NONE {
            return None;
        }
        let after = self.0.partition_point(|start| start.epoch <= epoch);
        let floor = after.checked_sub(1).map(|index| self.0[index].epoch);
        match self.0.get(after) {
            Some(next) => Some((floor.unwrap_or(epoch), next.start_offset)),
            // Only the latest epoch ends with the log. For a newer one Kafka has no answer either.
            None => floor.filter(|floor| *floor == epoch).map(|floor| (floor, log_end_offset)),
        }
    }

    /// Returns the result of [`LeaderEpochs::end_of`], or the latest epoch with the end of the log if `epoch` is above
    /// all epochs of the log. Returns `None` if the log has no epochs.
    pub fn end_of_nearest(&self, epoch: LeaderEpoch, log_end_offset: Offset) -> Option<(LeaderEpoch, Offset)> {
        self.end_of(epoch, log_end_offset).or_else(|| self.end_of(self.latest(), log_end_offset))
    }

    fn is_ascending(&self) -> bool {
        self.0.is_sorted_by(|a, b| a.epoch < b.epoch && a.start_offset < b.start_offset)
    }
}

impl EpochStart {
    fn parse(line: &str) -> Option<EpochStart> {
        let (epoch, start_offset) = line.split_once(' ')?;
        let (epoch, start_offset) = (checkpoint::number(epoch)?, checkpoint::number(start_offset)?);
        Some(EpochStart { epoch: LeaderEpoch(epoch), start_offset: Offset(start_offset) })
    }
}

#[cfg(test)]
mod tests;

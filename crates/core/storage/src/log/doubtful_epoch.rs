//! Corrects the leader epoch of a log's last batch, on which a recovery could not decide.
//!
//! After a power failure, a last batch with a later epoch than the checkpoint has two explanations. The checkpoint was
//! not synced, or the disk has changed the epoch, which no checksum covers. The cluster metadata rules out the
//! first one only if no leader has had that epoch.

use record::{LeaderEpoch, Offset};

use super::Log;
use crate::files::Durable;

impl Log {
    /// Returns the offset of the last batch if the recovery has doubted its leader epoch.
    pub fn doubtful_epoch_start(&self) -> Option<Offset> {
        self.overruled_epoch.filter(|(_, end)| *end == self.next_offset)?;
        self.epoch_starts().next_back().map(|(_, start)| start)
    }

    /// Takes the checkpoint's leader epoch for the last batch if the recovery has doubted the batch's own, and that is
    /// above `highest`, the latest of any leader. Returns whether it did. A repair then corrects the batch.
    pub fn refute_epoch_above(&mut self, highest: LeaderEpoch) -> bool {
        let overruled = self.overruled_epoch.take().filter(|(_, end)| *end == self.next_offset);
        let impossible = self.epoch_starts().next_back().filter(|(epoch, _)| *epoch > highest);
        let Some(((noted, _), (_, start))) = overruled.zip(impossible) else { return false };
        self.epochs.truncate_from(start);
        self.epochs.assign(noted, start);
        self.epoch_reader.publish(&self.epochs);
        // After a failure, closing the log stores the epochs.
        let _ = self.dir.watch(self.epochs.store(self.dir.disk(), &self.path(), Durable::Yes));
        true
    }
}

//! Batches that a sealed segment has lost without any damaged bytes.
//!
//! Such a segment counts as damaged, and is repaired like one. Readers stop there only if another replica may have the
//! records. Otherwise they continue with the next segment, as in Kafka, whose operators remove files to get on.

use std::io;
use std::sync::atomic::Ordering::Relaxed;

use super::{Damage, MissingBatches, Segment};
use crate::files;
use crate::read_error::ReadError;

impl Segment {
    /// Returns what the segment is known to lack.
    pub(crate) fn missing(&self) -> Option<MissingBatches> {
        self.missing.get().copied().flatten()
    }

    /// Returns whether the segment's file is known to be gone.
    pub(crate) fn is_removed(&self) -> bool {
        self.missing.get().is_some_and(|missing| *missing != Some(MissingBatches::AtEnd))
    }

    /// Returns whether the segment is known to have damaged bytes, or to lack batches.
    pub(crate) fn is_damaged(&self) -> bool {
        !self.damage.is_empty() || self.missing().is_some()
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

    /// Checks whether the file of the sealed segment was removed. Blocks. Without an earlier file that is no damage:
    /// somebody has deleted the oldest records, and the log begins behind them from the next start on.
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
            self.missing.get_or_init(|| has_earlier.then_some(MissingBatches::File));
        }
    }

    /// Notes that no other replica has the batches that the segment lacks now.
    pub(crate) fn note_only_replica(&self) {
        self.is_lost_everywhere.fetch_or(self.missing().is_some(), Relaxed);
    }

    /// Checks that a reader may continue with the next segment.
    pub(crate) fn check_passable(&self) -> Result<(), ReadError> {
        let position = match self.missing() {
            None => return Ok(()),
            Some(MissingBatches::AtEnd) => self.sealed_size().unwrap_or_default(),
            Some(MissingBatches::File) => 0,
        };
        if self.files.stops_at_missing_batches() && !self.is_lost_everywhere.load(Relaxed) {
            return Err(ReadError::Corrupt { segment: self.base_offset, position });
        }
        Ok(())
    }
}

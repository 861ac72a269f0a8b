//! A follower takes the leader's manifest, and skips the records that the leader no longer has on its disk.

use record::Offset;
use replica::{MovedRecords, MovedRecordsAction, RestartAfterUploads};
use tier::{Manifest, TierError};

use super::{Round, Step};

impl Round<'_> {
    pub(super) fn follow_manifest(&mut self) -> Step {
        let (stored, own) = (&self.stored.manifest, self.tiered.records().manifest);
        // A manifest from an older backup of the bucket may lack records that have left this disk.
        if stored.is_newer_than(&own) && stored.end >= own.end.min(self.partition.local_start()) {
            self.partition.adopt_manifest(self.tiered, stored)?;
        }
        let Some(leaders_local_start) = self.tiered.work().leaders_local_start else { return Ok(()) };

        let manifest = self.tiered.records().manifest;
        let moved = MovedRecords {
            end: self.partition.reader().end().offset,
            leaders_local_start,
            uploaded_end: manifest.end,
            skips_all: self.tiering.store.settings().followers_skip_uploaded,
        };
        match moved.action() {
            MovedRecordsAction::Continue => {}
            MovedRecordsAction::AwaitManifest => return Err(TierError::Interrupted),
            MovedRecordsAction::RestartAt(offset) => self.restart_at(&manifest, offset, false)?,
        }
        self.tiered.work().leaders_local_start = None;
        Ok(())
    }

    /// Restarts the log at `offset`, or at the end of the uploaded segment around it, where the producers are known.
    pub(super) fn restart_at(&self, manifest: &Manifest, offset: Offset, is_contradicted: bool) -> Step {
        let reader = self.objects.reader(manifest);
        let (offset, producers) = match reader.segment_before(offset)?.filter(|segment| segment.end >= offset) {
            Some(segment) => (segment.end, reader.producers_at(&segment, segment.end)?),
            None => (offset, Default::default()),
        };
        self.tiered.write_note(self.partition.reader(), Offset(0))?;
        self.check_role()?;
        self.tiered.work().downloaded_at = None;

        let restart = RestartAfterUploads { epoch: self.epoch, offset, is_contradicted };
        self.discard(self.partition.restart_after_remote(restart, producers).map_err(TierError::local)?);
        Ok(())
    }
}

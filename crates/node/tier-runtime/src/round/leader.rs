//! The leader takes over the manifest, after a check that its log continues the uploaded records.

use std::time::Duration;

use record::{LeaderEpoch, Offset};
use storage::{ListedBatch, ReadError, ReadOptions};
use store::StoreError;
use tier::{Extent, Manifest, StoredConfig, TierError};

use super::{Round, Step};

/// The time within which a node with current metadata hears of a new leader.
const SUCCESSION_TIME: Duration = Duration::from_secs(5);

impl Round<'_> {
    /// Makes the manifest that was just read this leader's, with the present log start offset.
    pub(super) fn own_manifest(&mut self) -> Step {
        let mut next = self.newest_manifest()?;
        if next.owner > self.epoch {
            // Usually this node is about to hear of its successor.
            let (now, mut work) = (self.monotonic(), self.tiered.work());
            let since = work.fenced.filter(|(epoch, _)| *epoch == self.epoch).map_or(now, |(_, since)| since);
            (work.compared_in, work.owned_in, work.fenced) = (None, None, Some((self.epoch, since)));
            let is_lasting = now >= since + SUCCESSION_TIME && self.tiering.has_current_metadata();
            return Err(if is_lasting { TierError::Fenced(next.owner) } else { TierError::Interrupted });
        }
        let is_deferred = self.tiered.work().is_deferred;
        let shared_end = next.end.min(self.partition.reader().end().offset);
        let differs = !self.agrees(&next, shared_end)?;
        let must_restart = differs || shared_end < next.end;
        self.tiered.work().compared_in = (!must_restart).then_some(self.epoch);
        if must_restart && !is_deferred {
            return Err(TierError::Diverged(next.end));
        }
        if !must_restart {
            next = self.updated(&next);
        }
        // Before the log continues, so that no earlier leader can add anything after the comparison.
        self.commit(Manifest { owner: self.epoch, ..next })?;
        if must_restart {
            let (log, offset) = (self.partition.reader().log_name(), self.stored.manifest.end.0);
            tracing::info!(log, offset, "the new leader continues after the uploaded records");
            self.restart_at(&self.stored.manifest, self.stored.manifest.end, differs)?;
        }
        self.partition.assume_deferred(self.tiered, self.epoch);
        let mut work = self.tiered.work();
        if work.owned_in.replace(self.epoch) != Some(self.epoch) {
            // An earlier leader may have left an upload or a deletion unfinished.
            work.reconcile_at = self.monotonic();
        }
        Ok(())
    }

    /// Returns the manifest of the store, or a better one if that is lost or was replaced by an older one.
    fn newest_manifest(&self) -> Result<Manifest, TierError> {
        let (stored, own) = (&self.stored.manifest, self.tiered.records().manifest);
        let is_lost = own.is_newer_than(stored) || !stored.exists();
        // The topic may be deleted, and its objects removed.
        if is_lost && !self.tiering.has_current_metadata() {
            return Err(TierError::Interrupted);
        }
        let (mut newest, log) = (Manifest::clone(if is_lost { &own } else { stored }), self.partition.reader());
        if is_lost && own.exists() {
            // Other objects may have gone with it.
            let mut work = self.tiered.work();
            work.reconcile_at = self.monotonic();
            if work.problem.is_none() {
                tracing::warn!(log = log.log_name(), "the manifest in the store is lost or outdated");
            }
        }
        let (start, local_start) = (self.partition.log_start_offset(), self.partition.local_start());
        if is_lost || newest.end.max(start) < local_start {
            let gaps_below = if log.end().offset == Offset(0) { Offset(i64::MAX) } else { local_start };
            self.objects.add_unlisted(&mut newest, gaps_below)?;
        }
        if !newest.exists() {
            newest.raise_start(newest.extents.first().map_or(local_start, |first| first.start.min(local_start)));
        }
        if newest.end.max(start) < local_start {
            let (from, before) = (newest.end.0, local_start.0);
            tracing::error!(log = log.log_name(), from, before, "neither the store nor the leader has these offsets");
            newest.mark_lost_up_to(local_start);
            self.tiered.work().reconcile_at = self.monotonic();
        } else if newest.end < local_start {
            // Retention has overtaken the uploads.
            newest.raise_start(start);
        }
        Ok(newest)
    }

    /// Returns whether the local records below `end` are those of `manifest`. The same epoch at one offset means the
    /// same records up to there (KIP-101).
    pub(super) fn agrees(&self, manifest: &Manifest, end: Offset) -> Result<bool, TierError> {
        let end = end.min(manifest.extents.last().map_or(Offset(0), |last| last.end));
        if end <= self.partition.local_start().max(manifest.start) {
            return Ok(true);
        }
        let last = manifest.extents.iter().rfind(|extent| extent.end <= end);
        // A log that has lost its oldest files may not know their epochs until it is repaired from the store.
        let epoch = self.partition.epoch_at(end + -1);
        let has_same_epoch = epoch == LeaderEpoch::NONE || epoch == manifest.epoch_at(end + -1);
        Ok(has_same_epoch && last.map_or(Ok(true), |last| self.has_last_batch_of(last))?)
    }

    /// Compares one batch if the local log has its offset. A node from a disk snapshot gives old epochs to new records.
    pub(super) fn has_last_batch_of(&self, extent: &Extent) -> Result<bool, TierError> {
        let (log, end) = (self.partition.reader(), extent.last_batch_end);
        let is_it = |batch: &ListedBatch| batch.offsets.end == end && batch.header.crc as i32 == extent.last_batch_crc;
        match log.list_batches(end + -1..end, ReadOptions::up_to(log.end()), false) {
            Ok(listing) if end <= extent.end => {
                Ok(listing.batches.first().is_none_or(|one| one.offsets.start >= end || is_it(one)))
            }
            Ok(_) | Err(ReadError::Corrupt { .. } | ReadError::OffsetOutOfRange { .. }) => Ok(true),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns `manifest` with the present log start offset and the present metadata of the topic.
    pub(super) fn updated(&self, manifest: &Manifest) -> Manifest {
        let mut next = manifest.clone();
        next.raise_start(self.partition.log_start_offset());
        if let Some(topic) = self.tiering.published.load().image().topic_by_id(self.partition.topic_id()) {
            let configs =
                topic.configs.iter().map(|(name, value)| StoredConfig { name: name.clone(), value: value.clone() });
            (next.topic, next.partitions) = (topic.name.clone(), topic.partitions.len() as i32);
            (next.topic_id, next.configs) = (topic.id, configs.collect());
        }
        next
    }

    /// Makes `next` the manifest of the store, and then that of the readers.
    pub(super) fn commit(&mut self, next: Manifest) -> Step {
        self.check_role()?;
        if next != self.stored.manifest {
            self.check_claim()?;
            match self.objects.write_manifest(&mut self.stored, next, &self.tiering.rng) {
                // The next round reads what the other writer has left.
                Err(TierError::Store { error: StoreError::Conflict, .. }) => return Err(TierError::Interrupted),
                written => written?,
            }
        }
        Ok(self.partition.adopt_manifest(self.tiered, &self.stored.manifest)?)
    }
}

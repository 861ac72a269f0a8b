//! Each replica frees its own disk, or fills it again.
//!
//! A segment leaves the disk only right after this replica has itself seen that the store has the same records. So
//! nothing leaves while the store is away, however full the disk is.

use std::io;

use record::Offset;
use record::planted::{self, Bug};
use tier::{Extent, Manifest, TierError};

use super::{Round, Step};

impl Round<'_> {
    /// Returns the end of the segments whose local retention is over. Seals the active one if it is among them.
    pub(super) fn release_end(&self) -> Result<Offset, TierError> {
        let (log, settings) = (self.partition.reader(), &self.settings);
        if settings.is_downloading {
            return Ok(Offset(0));
        }
        self.tiered.work().downloaded_at = None;
        let mut end =
            log.end_of_old_segments(self.now(), settings.local_retention_ms, settings.local_retention_bytes)?;
        if end > log.end().segment && !settings.is_copy_disabled {
            // On a full disk the other segments must still go.
            let _ = self.partition.seal();
        }
        if self.partition.dir().is_low_on_space()? {
            end = log.end().offset;
        }
        Ok(log.segment_around(end.min(self.partition.last_stable().offset)).0)
    }

    /// Removes the local segments below `limit` that the store has.
    pub(super) fn release(&mut self, limit: Offset) -> Step {
        if self.monotonic() < self.tiered.work().start_kept_until {
            return Ok(());
        }
        let manifest = self.tiered.records().manifest;
        let mut end = self.partition.local_start();
        let mut verified = end.max(manifest.start);
        let checked = self.repeat(|round| {
            let next = round.partition.reader().segment_around(end).1;
            let is_listed = |next| next <= manifest.end || planted::is(Bug::SegmentsGoBeforeUpload);
            let Some(next) = next.filter(|next| *next <= limit && is_listed(*next)) else { return Ok(None) };
            if !planted::is(Bug::SegmentsGoBeforeUpload) {
                verified = round.verify_up_to(&manifest, verified, next)?;
            }
            let bytes = round.partition.reader().bytes_in(end..next)?;
            end = next;
            Ok(Some(bytes as i64))
        });
        // All at once, because each removal rewrites the list of the log's segments.
        if end > self.partition.local_start() {
            self.check_role()?;
            self.discard(self.partition.release_local(self.tiered, end).map_err(TierError::local)?);
        }
        checked
    }

    /// Checks that the store has the local records from `verified` up to `end`. Returns the end of the checked ones.
    fn verify_up_to(&self, manifest: &Manifest, mut verified: Offset, end: Offset) -> Result<Offset, TierError> {
        if !self.agrees(manifest, end)? {
            return Err(TierError::Diverged(end));
        }
        while verified < end {
            let segment = self.objects.reader(manifest).segment_before(verified + 1)?;
            let segment = segment.filter(|segment| segment.end > verified).ok_or(TierError::Diverged(end))?;
            self.verify(manifest, &segment)?;
            verified = segment.end;
        }
        Ok(verified)
    }

    /// Checks that the store has all objects of `segment`, and writes lost ones again if the local log can.
    pub(super) fn verify(&self, manifest: &Manifest, segment: &Extent) -> Step {
        let (reader, log) = (self.objects.reader(manifest), self.partition.reader());
        let home = tier::PartitionObjects { place: reader.home(segment), ..self.objects };
        let is_committed = segment.is_whole() && segment.end <= self.partition.last_stable().offset;
        // A leader that has lost a segment's file uploads less than its followers have.
        let local_bytes = if is_committed { log.bytes_in(segment.start..segment.end)? as i64 } else { 0 };
        let has_records = is_committed && local_bytes == segment.bytes && !segment.is_placeholder();
        let can_repair = has_records && home.place == self.objects.place && self.agrees(manifest, segment.end)?;
        if local_bytes > segment.bytes || !self.has_last_batch_of(segment)? {
            return Err(TierError::Diverged(segment.end));
        }
        // One replica reads all bytes that have lain in the store for a while. Others would only multiply the traffic.
        let checked = match self.leads && self.uploaded_from.is_none_or(|from| segment.start < from) {
            true => self.tiering.store.at_low_priority(|| self.check_bytes(manifest, segment)),
            false => home.check_presence(segment),
        };
        match checked {
            Err(error) if error.is_loss() && can_repair && self.tiering.has_current_metadata() => {
                self.tiering.store.checked_objects()?;
                tracing::warn!(log = log.log_name(), %error, "the store has lost an object, which is uploaded again");
                self.write_segment(segment.name).map(drop)
            }
            checked => checked,
        }
    }

    fn check_bytes(&self, manifest: &Manifest, segment: &Extent) -> Step {
        let reader = self.objects.reader(manifest);
        reader.index(segment)?.chunks.iter().try_for_each(|entry| {
            self.check_role()?;
            reader.chunk_part(segment, entry).check(self.objects.store)
        })
    }

    /// Gets records back from the store, the newest first, if the topic has `ottla.tier.download`.
    pub(super) fn download(&mut self) -> Step {
        if self.settings.is_downloading { self.repeat(|round| round.download_previous()) } else { Ok(()) }
    }

    fn download_previous(&self) -> Result<Option<i64>, TierError> {
        let (manifest, store) = (self.tiered.records().manifest, &self.tiering.store);
        let (start, end, reader) =
            (self.partition.log_start_offset(), self.partition.local_start(), self.objects.reader(&manifest));
        let segment =
            if start < end { reader.segment_before(end)?.filter(|segment| segment.end > start) } else { None };
        let since = self.tiered.work().downloaded_at.unwrap_or(self.monotonic());
        self.tiered.work().downloaded_at = (segment.is_none() && end <= manifest.end.max(start)).then_some(since);
        let Some(segment) = segment else { return Ok(None) };
        if self.partition.dir().is_low_on_space()? {
            return Err(TierError::local("the download waits, because the disk is low on space"));
        }
        // A crash may have left a segment below the start.
        self.discard(self.partition.release_local(self.tiered, end).map_err(TierError::local)?);
        let (index, offsets) = (reader.index(&segment)?, segment.start..segment.end.min(end));
        // The log start offset may have been within a batch.
        let base =
            reader.read(offsets.clone(), 0)?.map_or(offsets.start, |first| first.offsets().start.min(offsets.start));
        let pieces = index.chunks_in(offsets.clone()).map(|entry| {
            store.pace(&store.downloads, entry.range.len as u64).and_then(|()| self.check_role())?;
            Ok::<_, TierError>(reader.chunk(&segment, entry)?.bytes_in(&offsets)?)
        });
        let mut aborted = index.aborted_in(offsets.clone());
        aborted.retain(|one| one.last_offset < offsets.end);
        let mut earlier = self.partition.earlier_segment(base..end).map_err(TierError::local)?;
        let written = earlier.write(pieces.map(|piece| piece.map_err(io::Error::other)), &aborted);
        self.check_role().and(written.map_err(TierError::local))?;
        self.partition.prepend(&earlier, &reader.producers_at(&segment, base)?).map_err(TierError::local)?;
        if self.partition.local_start() < end { Ok(Some(segment.bytes)) } else { Err(TierError::Interrupted) }
    }
}

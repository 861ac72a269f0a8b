//! The leader uploads sealed segments, and a branch copies the objects that it has borrowed.

use record::Offset;
use tier::{ObjectName, SegmentIndex, SegmentUpload, TierError};

use super::{Round, Step};

impl Round<'_> {
    /// Returns the end of the segments that are due for their upload, if there are any. Those below `release_end` don't
    /// wait for `remote.copy.lag.*`.
    pub(super) fn upload_end(&self, release_end: Offset) -> Result<Option<Offset>, TierError> {
        let (log, settings) = (self.partition.reader(), &self.settings);
        let old_enough = match (settings.copy_lag_ms, settings.copy_lag_bytes) {
            _ if !self.leads || settings.is_copy_disabled || settings.is_downloading => Offset(0),
            (0, _) | (_, 0) => log.end().offset,
            (ms, bytes) => log.end_of_old_segments(self.now(), ms, bytes)?.max(release_end),
        };
        // An open transaction may still be aborted, and an uncommitted record may be truncated.
        let (end, _) = log.segment_around(old_enough.min(self.partition.last_stable().offset));
        let end = Some(end).filter(|end| *end > self.tiered.records().manifest.end.max(self.partition.local_start()));
        let mut work = self.tiered.work();
        work.behind_since = end.map(|_| work.behind_since.unwrap_or(self.monotonic()));
        Ok(end)
    }

    pub(super) fn upload(&mut self, end: Offset) -> Step {
        // After a power failure, the log must not end before the uploaded records.
        self.partition.await_rolled();
        self.uploaded_from = Some(self.stored.manifest.end);
        let uploaded = self.repeat(|round| round.upload_next(end));
        if uploaded.is_err() {
            self.tiered.work().reconcile_at = self.monotonic();
        }
        uploaded
    }

    fn upload_next(&mut self, limit: Offset) -> Result<Option<i64>, TierError> {
        // Replicas roll at different offsets, so a new leader begins within a segment.
        let (start, log) = (self.stored.manifest.end, self.partition.reader());
        let Some(end) = log.segment_around(start).1.filter(|end| *end <= limit.min(log.durable_end().offset)) else {
            self.tiered.work().behind_since.take_if(|_| start >= limit);
            return Ok(None);
        };
        let unfinished =
            self.tiered.work().unfinished.filter(|name| (name.start, name.end, name.epoch) == (start, end, self.epoch));
        let name = unfinished.unwrap_or_else(|| ObjectName::new(start..end, self.epoch, &self.tiering.rng));
        self.tiered.work().unfinished = Some(name);
        let written = self.write_segment(name);
        // A slow upload may outlast the cleanup of its topic.
        if self.tiering.is_given_up(self.objects.place) {
            self.objects.discard_upload(name)?;
            return Err(TierError::Interrupted);
        }
        let index = written?;
        let mut next = self.stored.manifest.clone();
        next.push(index.extent, &index.epochs);
        self.commit(next)?;
        // An earlier leader may have begun the same offsets, and its objects can go only now.
        let mut work = self.tiered.work();
        if work.unlisted_end.take_if(|unlisted| *unlisted <= end).is_some() {
            work.reconcile_at = self.monotonic();
        }
        Ok(Some(index.extent.bytes))
    }

    pub(super) fn write_segment(&self, name: ObjectName) -> Result<SegmentIndex, TierError> {
        self.check_claim()?;
        let store = &self.tiering.store;
        let pace = |bytes| {
            host::yield_if_due();
            store.pace(&store.uploads, bytes).and_then(|()| self.check_role())
        };
        let written = store
            .at_low_priority(|| SegmentUpload::of_log(self.objects, name, self.partition.reader(), self.now(), &pace));
        if let Err(TierError::LocalDamage(offset)) = written {
            self.partition.reader().suspect(offset);
        }
        written
    }

    pub(super) fn copy_borrowed(&mut self) -> Step {
        self.repeat(|round| {
            if !round.leads || !round.stored.manifest.has_source() {
                return Ok(None);
            }
            round.check_claim()?;
            let mut next = round.stored.manifest.clone();
            let bytes = round.objects.copy_borrowed(&mut next)?;
            if !next.has_source() {
                // The source may have lacked objects.
                round.tiered.work().reconcile_at = round.monotonic();
            }
            round.commit(next).map(|()| Some(bytes))
        })
    }
}

//! The changes of a tiered partition's two starts: the log start offset, and the first offset on this disk.
//!
//! The log in `storage` has only the local records. Its start passes the log start offset only after the file
//! `remote-log` durably has a manifest with the records in between.

use crate::partition::Tiering;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::task::Wake;
use std::time::Duration;

use config::TopicTiering;
use deletion::Reason;
use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, Offset, Timestamp, Uuid};
use storage::{AppendError, EarlierSegment, LogConfig, ProducerReplay, ReadError};
use tier::{Manifest, Place};

use super::leadership::Leadership;
use super::tiered_replica::{RemoteRecords, TieredReplica};
use super::{Partition, PartitionAppendError};
use crate::remote_store::RemoteStore;

struct FetchWaker(Weak<Partition>);

impl Wake for FetchWaker {
    fn wake(self: Arc<Self>) {
        self.0.upgrade().inspect(|partition| partition.fetch_waiters.notify_all());
    }
}

impl Tiering<'_> {
    pub fn tiering_settings(self) -> TopicTiering {
        self.0.settings.load().topic.effective_tiering()
    }

    /// Applies the id of the topic's remote log in the metadata. For a log that was just opened, this must be called
    /// before [`Hosting::follow`].
    pub fn set_remote_log(self, log: Option<Uuid>, store: &Arc<RemoteStore>) {
        let before = self.0.tiered();
        if before.as_ref().map(|tiered| tiered.place.log) == log {
            return before.iter().for_each(|tiered| tiered.hurry());
        }
        let next = log.map(|log| {
            let place = Place { cluster: store.cluster, log, index: self.0.index };
            let mut known = RemoteRecords::load(&self.0.reader, log);
            if !known.is_known && self.0.leadership.load() != Leadership::UNKNOWN {
                known = RemoteRecords::none_of(&self.0.reader);
            }
            let waker = Arc::new(FetchWaker(Arc::downgrade(self.0))).into();
            Arc::new(TieredReplica::new(place, Arc::clone(store), known, waker))
        });
        {
            // Held so that a round of the old remote log publishes no start afterwards.
            let _known = before.as_ref().map(|tiered| tiered.known());
            self.0.remote_start.store(next.as_ref().map_or(i64::MAX, |next| next.known().start.0), Ordering::Release);
            self.0.tiered.store(next);
        }
        before.inspect(|tiered| self.assume_deferred(tiered, self.0.leader_epoch()));
        self.0.wake_fetches();
    }

    /// Returns whether tiered storage has not been turned off since the partition had the state `tiered`.
    pub fn has_remote_log_of(self, tiered: &TieredReplica) -> bool {
        self.0.is_tiered_as(tiered)
    }

    /// Has readers use `manifest`, which the store has, and makes it durable.
    pub fn adopt_manifest(self, tiered: &TieredReplica, manifest: &Manifest) -> std::io::Result<()> {
        if *tiered.records().manifest != *manifest {
            let manifest = Arc::new(manifest.clone());
            self.0.change_remote(tiered, |known| {
                *known = RemoteRecords { start: known.start.max(manifest.start), is_known: true, manifest };
            });
            self.0.wake_fetches();
        }
        tiered.write_note(&self.0.reader, Offset(0))
    }

    /// Brings the file `remote-log` of a tiered partition up to date, if the disk has room. A new, empty log stays
    /// without the file until it leads, so that it is known as new after a restart too.
    pub fn note_remote_records(self) {
        if let Some(tiered) =
            self.0.tiered().filter(|_| self.0.leadership.has_led() || self.0.reader.end().offset > Offset(0))
        {
            // The steps that need the file write it themselves, and fail without it.
            let _ = tiered.write_note(&self.0.reader, Offset(0));
        }
    }

    /// Removes the local segments below `end`, which the caller has found in the store. Returns their files.
    pub fn release_local(self, tiered: &TieredReplica, end: Offset) -> Result<Vec<PathBuf>, PartitionAppendError> {
        let is_listed = end <= tiered.known().manifest.end.max(self.0.local_start());
        assert!(is_listed || planted::is(Bug::SegmentsGoBeforeUpload), "only uploaded segments leave the disk");
        tiered.write_note(&self.0.reader, Offset(0)).map_err(AppendError::from)?;
        self.0.expire_below(end, &Reason::InStore)
    }

    /// Restarts the log at `offset`, up to which the adopted manifest has all records, unless the replica leads or has
    /// left `epoch`. With `keeps_own` its records go to quarantine. Returns the files that are no longer needed.
    pub fn restart_after_remote(
        self,
        epoch: LeaderEpoch,
        (offset, producers): (Offset, ProducerReplay),
        keeps_own: bool,
    ) -> Result<Vec<PathBuf>, PartitionAppendError> {
        let files = self.0.log.with(|log| {
            let is_behind = keeps_own || self.0.reader.end().offset < offset;
            if self.0.leadership.load() != (Leadership { epoch, is_here: false }) || !is_behind {
                return Ok(Vec::new());
            }
            self.0.truncations.fetch_add(1, Ordering::SeqCst);
            let mut files = Vec::new();
            if keeps_own {
                let kept;
                (kept, files) = log.delete_for(&Reason::InStore).truncate_to_quarantine(self.0.local_start())?;
                tracing::warn!(log = log.name(), kept = %kept.display(),
                    "tiered storage has other records than this replica, which has moved its own to quarantine");
            }
            files.extend(log.delete_for(&Reason::InStore).restart_with(offset, producers)?);
            Ok::<_, AppendError>(files)
        });
        self.0.leaders_high_watermark(Offset(0));
        self.0.wake_fetches();
        Ok(files??)
    }

    /// Begins a segment with `offsets` for [`Tiering::prepend`].
    pub fn earlier_segment(self, offsets: Range<Offset>) -> Result<EarlierSegment, PartitionAppendError> {
        self.0.log.with(|log| log.earlier_segment(offsets))
    }

    /// Puts a segment from the store in front of the local log.
    pub fn prepend(self, earlier: &EarlierSegment, open: &ProducerReplay) -> Result<(), PartitionAppendError> {
        Ok(self.0.log.with(|log| log.prepend(earlier, open, self.0.log_start_offset()))?.map_err(AppendError::from)?)
    }

    /// Returns the leader epoch, and whether this broker is elected in it, even if it doesn't serve clients yet.
    pub fn elected(self, tiered: &TieredReplica) -> (LeaderEpoch, bool) {
        let deferred = tiered.deferred.lock();
        let Leadership { epoch, is_here } = self.0.leadership.load();
        (epoch, is_here || deferred.is_some())
    }

    /// Begins to lead in `epoch`, after the log was compared with the store.
    pub fn assume_deferred(self, tiered: &TieredReplica, epoch: LeaderEpoch) {
        let mut deferred = tiered.deferred.lock();
        if let Some((assignment, this)) = deferred.take_if(|(assignment, _)| assignment.leader_epoch == epoch) {
            self.0.assume(Leadership::of(&assignment, this), &assignment, this, tiered.store.clock.monotonic());
            tiered.work().is_deferred = false;
        }
    }
}

impl Partition {
    /// Returns the state of tiered storage; `None` unless the partition is tiered.
    pub fn tiered(&self) -> Option<Arc<TieredReplica>> {
        self.tiered.load_full()
    }

    /// Returns the first offset on this node's disk. Only tiered storage has records below it.
    pub fn local_start(&self) -> Offset {
        self.reader.log_start_offset()
    }

    fn is_tiered_as(&self, tiered: &TieredReplica) -> bool {
        self.tiered.load().as_ref().is_some_and(|present| present.place == tiered.place)
    }

    fn change_remote(&self, tiered: &TieredReplica, change: impl FnOnce(&mut RemoteRecords)) {
        let mut known = tiered.known();
        change(&mut known);
        if self.is_tiered_as(tiered) {
            self.remote_start.store(known.start.0, Ordering::Release);
        }
    }

    /// Raises the log start offset among the records in the store.
    pub(super) fn raise_remote_start(&self, start: Offset) {
        let Some(tiered) = self.tiered().filter(|tiered| tiered.known().start < start) else { return };
        self.change_remote(&tiered, |known| known.start = known.start.max(start));
        // After a crash, deleted records that were never uploaded would count as lost. A full disk needs its room more.
        if start > tiered.records().manifest.end {
            let _ = tiered.write_note(&self.reader, Offset(0));
        }
    }

    /// Lowers the log start offset to the end of a truncated log, because other records get the offsets from there on.
    pub(super) fn limit_remote_start(&self, end: Offset) -> Result<(), AppendError> {
        let Some(tiered) = self.tiered().filter(|tiered| tiered.known().start > end) else { return Ok(()) };
        self.change_remote(&tiered, |known| known.start = end);
        Ok(tiered.write_note(&self.reader, Offset(0))?)
    }

    /// Returns the log start offset that retention asks for in both tiers. `of_local` is that of the local log alone.
    pub(super) fn retained_with_remote(
        &self,
        of_local: Offset,
        config: &LogConfig,
        now: Timestamp,
    ) -> Result<Offset, ReadError> {
        let Some(RemoteRecords { start, manifest, .. }) = self.tiered().map(|tiered| tiered.records()) else {
            return Ok(of_local);
        };
        // Uploaded records count once, although the disk may still have them (KAFKA-20732).
        let bytes = manifest.bytes_from(start) + self.reader.bytes_in(manifest.end..Offset(i64::MAX))? as i64;
        let surplus = if config.retention_bytes < 0 { -1 } else { bytes - config.retention_bytes };
        let cutoff = if config.retention_ms < 0 { Timestamp(i64::MIN) } else { config.expired_before(now) };
        let of_remote = manifest.retained_from(start, cutoff, surplus).min(self.high_watermark().offset);
        Ok(if of_remote >= self.local_start() { of_remote.max(of_local) } else { of_remote })
    }

    /// Applies the role `next` like [`Hosting::follow`]. A new leader whose log may end before the uploaded records
    /// would give their offsets to other records, so it serves nobody until [`Tiering::assume_deferred`].
    pub(super) fn follow_tiered(
        self: &Arc<Self>,
        tiered: &TieredReplica,
        assignment: &metadata::Partition,
        this: BrokerId,
        now: Duration,
    ) {
        let mut deferred = tiered.deferred.lock();
        let (before, next) = (self.leadership.load(), Leadership::of(assignment, this));
        let waits =
            next.is_here && !before.is_here && (deferred.is_some() || self.may_lack_uploads(tiered, assignment));
        *deferred = waits.then(|| (assignment.clone(), this));
        tiered.work().is_deferred = waits;
        self.assume(Leadership { is_here: next.is_here && !waits, ..next }, assignment, this, now);
        if before != next {
            tiered.work().leaders_local_start = None;
            tiered.hurry();
        }
    }

    fn may_lack_uploads(&self, tiered: &TieredReplica, assignment: &metadata::Partition) -> bool {
        let (manifest, end) = (tiered.records().manifest, self.reader.end().offset);
        let Ok((latest, inherited_end)) = self.log.with(|log| (log.latest_epoch(), log.inherited_end())) else {
            return false;
        };
        // Whoever has written records or the manifest after a doubtful election has compared them before.
        let is_doubtful = assignment.doubtful_election().leader_epoch > latest.max(manifest.owner);
        let is_new_log = end == Offset(0) && !matches!(self.reader.remote_log_file(), Ok(Some(_)));
        let may_be_lost = is_new_log && assignment.replicas.len() == 1 && assignment.leader_epoch > LeaderEpoch(0);
        (end < manifest.end.max(inherited_end) || is_doubtful || may_be_lost)
            && !planted::is(Bug::ElectionsIgnoreTheStore)
    }
}

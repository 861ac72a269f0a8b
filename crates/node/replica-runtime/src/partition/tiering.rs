//! The changes of a tiered partition's two starts: the log start offset, and the first offset on this disk.
//!
//! The log in `storage` has only the local records. Its start passes the log start offset only after the file
//! `remote-log` durably has a manifest with the records in between.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::task::Wake;
use std::time::Duration;

use config::TopicTiering;
use deletion::Reason;
use record::planted::{self, Bug};
use record::{LeaderEpoch, Offset, Timestamp, Uuid};
use replica::{Assignment, Leadership, RestartAfterUploads, TieredLog};
use storage::{AppendError, EarlierSegment, LogConfig, ProducerReplay, ReadError};
use tier::{Manifest, Place};

use super::tiered_replica::{RemoteRecords, TieredReplica};
use super::{Partition, PartitionAppendError};
use crate::remote_store::RemoteStore;

struct FetchWaker(Weak<Partition>);

impl Wake for FetchWaker {
    fn wake(self: Arc<Self>) {
        self.0.upgrade().inspect(|partition| partition.fetch_waiters.notify_all());
    }
}

impl Partition {
    pub fn tiering_settings(&self) -> TopicTiering {
        self.settings.load().topic.effective_tiering()
    }

    /// Applies the id of the topic's remote log in the metadata. For a log that was just opened, this must be called
    /// before [`Partition::apply_assignment`].
    pub fn set_remote_log(self: &Arc<Self>, log: Option<Uuid>, store: &Arc<RemoteStore>) {
        let before = self.tiered();
        if before.as_ref().map(|tiered| tiered.place.log) == log {
            return before.iter().for_each(|tiered| tiered.hurry());
        }
        let next = log.map(|log| {
            let place = Place { cluster: store.cluster, log, index: self.index };
            let mut known = RemoteRecords::load(&self.reader, log);
            if !known.is_known && self.role.leadership() != Leadership::UNKNOWN {
                known = RemoteRecords::none_of(&self.reader);
            }
            let waker = Arc::new(FetchWaker(Arc::downgrade(self))).into();
            Arc::new(TieredReplica::new(place, Arc::clone(store), known, waker))
        });
        {
            // Held so that a round of the old remote log publishes no start afterwards.
            let _known = before.as_ref().map(|tiered| tiered.known());
            self.remote.start.store(next.as_ref().map_or(i64::MAX, |next| next.known().start.0), Ordering::Release);
            self.remote.replica.store(next);
        }
        before.inspect(|tiered| self.assume_deferred(tiered, self.leader_epoch()));
        self.wake_fetches();
    }

    /// Has readers use `manifest`, which the store has, and makes it durable.
    pub fn adopt_manifest(&self, tiered: &TieredReplica, manifest: &Manifest) -> std::io::Result<()> {
        if *tiered.records().manifest != *manifest {
            let manifest = Arc::new(manifest.clone());
            self.change_remote(tiered, |known| {
                *known = RemoteRecords { start: known.start.max(manifest.start), is_known: true, manifest };
            });
            self.wake_fetches();
        }
        tiered.write_note(&self.reader, Offset(0))
    }

    /// Brings the file `remote-log` of a tiered partition up to date, if the disk has room. A new, empty log stays
    /// without the file until it leads, so that it is known as new after a restart too.
    pub fn note_remote_records(&self) {
        if let Some(tiered) = self.tiered().filter(|_| self.role.has_led() || self.reader.end().offset > Offset(0)) {
            // The steps that need the file write it themselves, and fail without it.
            let _ = tiered.write_note(&self.reader, Offset(0));
        }
    }

    /// Removes the local segments below `end`, which the caller has found in the store. Returns their files.
    pub fn release_local(&self, tiered: &TieredReplica, end: Offset) -> Result<Vec<PathBuf>, PartitionAppendError> {
        let is_listed = end <= tiered.known().manifest.end.max(self.local_start());
        assert!(is_listed || planted::is(Bug::SegmentsGoBeforeUpload), "only uploaded segments leave the disk");
        tiered.write_note(&self.reader, Offset(0)).map_err(AppendError::from)?;
        self.expire_below(end, &Reason::InStore)
    }

    /// Carries out `restart` if that is still due. The adopted manifest must have all records up to its offset, where
    /// the log has these `producers`. Returns the files that are no longer needed.
    pub fn restart_after_remote(
        &self,
        restart: RestartAfterUploads,
        producers: ProducerReplay,
    ) -> Result<Vec<PathBuf>, PartitionAppendError> {
        let files = self.log.with(|log| {
            if !restart.is_due(self.role.leadership(), self.reader.end().offset) {
                return Ok(Vec::new());
            }
            self.log.count_truncation();
            let mut files = Vec::new();
            if restart.is_contradicted {
                let kept;
                (kept, files) = log.delete_for(&Reason::InStore).truncate_to_quarantine(self.local_start())?;
                tracing::warn!(log = log.name(), kept = %kept.display(),
                    "tiered storage has other records than this replica, which has moved its own to quarantine");
            }
            files.extend(log.delete_for(&Reason::InStore).restart_with(restart.offset, producers)?);
            Ok::<_, AppendError>(files)
        });
        self.follow_high_watermark(Offset(0));
        self.wake_fetches();
        Ok(files??)
    }

    /// Begins a segment with `offsets` for [`Partition::prepend`].
    pub fn earlier_segment(&self, offsets: Range<Offset>) -> Result<EarlierSegment, PartitionAppendError> {
        self.log.with(|log| log.earlier_segment(offsets))
    }

    /// Puts a segment from the store in front of the local log.
    pub fn prepend(&self, earlier: &EarlierSegment, open: &ProducerReplay) -> Result<(), PartitionAppendError> {
        Ok(self.log.with(|log| log.prepend(earlier, open, self.log_start_offset()))?.map_err(AppendError::from)?)
    }

    /// Returns the leader epoch, and whether this broker is elected in it, even if it doesn't serve clients yet.
    pub fn elected(&self, tiered: &TieredReplica) -> (LeaderEpoch, bool) {
        let deferred = tiered.deferred.lock();
        let Leadership { epoch, is_here } = self.role.leadership();
        (epoch, is_here || deferred.is_some())
    }

    /// Begins to lead in `epoch`, after the log was compared with the store.
    pub fn assume_deferred(self: &Arc<Self>, tiered: &TieredReplica, epoch: LeaderEpoch) {
        let mut deferred = tiered.deferred.lock();
        if let Some((partition, own)) = deferred.take_if(|(partition, _)| partition.leader_epoch == epoch) {
            let assignment = Assignment { own, partition: &partition };
            self.take_role(assignment, assignment.leadership(), tiered.store.clock.monotonic());
            tiered.work().is_deferred = false;
        }
    }

    /// Returns the state of tiered storage; `None` unless the partition is tiered.
    pub fn tiered(&self) -> Option<Arc<TieredReplica>> {
        self.remote.replica.load_full()
    }

    /// Returns the first offset on this node's disk. Only tiered storage has records below it.
    pub fn local_start(&self) -> Offset {
        self.reader.log_start_offset()
    }

    /// Returns whether tiered storage has not been turned off since the partition had the state `tiered`.
    pub fn has_remote_log_of(&self, tiered: &TieredReplica) -> bool {
        self.remote.replica.load().as_ref().is_some_and(|present| present.place == tiered.place)
    }

    fn change_remote(&self, tiered: &TieredReplica, change: impl FnOnce(&mut RemoteRecords)) {
        let mut known = tiered.known();
        change(&mut known);
        if self.has_remote_log_of(tiered) {
            self.remote.start.store(known.start.0, Ordering::Release);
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

    /// Applies `assignment` to a tiered replica. A new leader that may lack uploaded records serves nobody until
    /// [`Partition::assume_deferred`].
    pub(super) fn apply_tiered_assignment(
        self: &Arc<Self>,
        tiered: &TieredReplica,
        assignment: Assignment<'_>,
        now: Duration,
    ) {
        let mut deferred = tiered.deferred.lock();
        let before = self.role.leadership();
        let next = assignment.leadership();

        let waits = assignment.defers_leading(before, deferred.is_some(), || self.tiered_log(tiered));
        *deferred = waits.then(|| (assignment.partition.clone(), assignment.own));
        tiered.work().is_deferred = waits;

        self.take_role(assignment, Leadership { is_here: next.is_here && !waits, ..next }, now);
        if before != next {
            tiered.work().leaders_local_start = None;
            tiered.hurry();
        }
    }

    /// Collects the facts about the log of a tiered replica; `None` if the log is out of service.
    fn tiered_log(&self, tiered: &TieredReplica) -> Option<TieredLog> {
        let manifest = tiered.records().manifest;
        let end = self.reader.end().offset;
        let is_new = end == Offset(0) && !matches!(self.reader.remote_log_file(), Ok(Some(_)));
        let facts = self.log.with(|log| TieredLog {
            end,
            known_end: manifest.end.max(log.inherited_end()),
            last_written_epoch: log.latest_epoch().max(manifest.owner),
            is_new,
        });
        facts.ok()
    }
}

//! Appends batches to a log: checks sequence numbers, assigns offsets, writes the batches, and begins a new segment if
//! one is full.

use std::io;
use std::sync::Arc;

use deletion::Reason;
use record::{Batch, BatchHeader, LeaderEpoch, Offset, ProducedBatch, Timestamp, TransactionMarker, invariant};
use smallvec::SmallVec;

use super::Log;
use super::flush::CloseError;
use crate::files::io_errors::is_storage_full;
use crate::files::{self, Durable};
use crate::log_dir::LogDirFailed;
use crate::log_position::LogPosition;
use crate::producers::{SequenceCheckResult, SequenceError, snapshot};
use crate::segment::Segment;
use crate::segment::active::ActiveSegment;
use crate::segment::pending_batches::PendingBatches;

/// The result of appending one batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AppendOutcome {
    /// The batch was appended.
    Appended {
        /// The offset that the batch's first record got.
        base_offset: Offset,
    },
    /// The producer sent the batch again. The log already has it, and nothing was appended.
    Duplicate {
        /// The offset that the batch's first record got the first time.
        base_offset: Offset,
        /// The batch's largest timestamp. With `message.timestamp.type=LogAppendTime` that is the time of the first
        /// append.
        timestamp: Timestamp,
    },
    /// The batch doesn't follow the last one of its producer, and was not appended.
    Rejected(SequenceError),
}

impl AppendOutcome {
    /// Returns whether the batch was written, and so was neither refused nor a duplicate.
    pub fn is_appended(&self) -> bool {
        matches!(self, AppendOutcome::Appended { .. })
    }
}

/// The results of one append, one for each batch and in their order. Up to four need no allocation; most appends have
/// no more batches.
pub type AppendOutcomes = SmallVec<AppendOutcome, 4>;

/// The error of an operation that changes a log. Records that were acknowledged before are not affected.
#[derive(Debug, thiserror::Error)]
pub enum AppendError {
    /// The log directory failed earlier and accepts no writes.
    #[error(transparent)]
    Failed(#[from] LogDirFailed),
    /// The disk has no space. The log is unchanged, and the operation succeeds again once there is room.
    #[error("the disk has no space left")]
    StorageFull,
    /// An I/O error. The log directory has failed and accepts no more writes.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl From<CloseError> for AppendError {
    fn from(error: CloseError) -> AppendError {
        match error {
            CloseError::Failed(error) => AppendError::Failed(error),
            CloseError::Io(error) => AppendError::Io(error),
        }
    }
}

impl Log {
    /// Appends `batches` in order, with one write per segment, and pushes an outcome for each batch. When this returns,
    /// the bytes are in the page cache and readers see them. Nothing is synced: see [`Log::flush_due`] and
    /// [`crate::LogConfig::durable_before_ack`].
    ///
    /// After an error no outcome was pushed, and none of the batches may be acknowledged. After a crash some of them
    /// may be in the log all the same.
    pub fn append(
        &mut self,
        batches: &[ProducedBatch<'_>],
        epoch: LeaderEpoch,
        now: Timestamp,
        outcomes: &mut AppendOutcomes,
    ) -> Result<(), AppendError> {
        self.dir.check()?;
        // Metadata from a backup may have an earlier epoch than the log, and followers refuse epochs that fall.
        let epoch = epoch.max(self.epochs.latest());
        // As a follower, the log may have copied inherited batches since it was opened.
        if self.inherited_end > Offset(0) && epoch > self.epochs.latest() {
            self.producers.forget_below(self.inherited_end);
        }
        if let Some(first) = batches.first() {
            let needed = batches.iter().map(|batch| batch.header().total_len() as u64).sum();
            let reserved = self.reserve(needed, first.header(), self.next_offset, now);
            self.refusable(reserved)?;
        }
        let (outcomes_before, end) = (outcomes.len(), self.next_offset);
        if let Err(error) = self.append_all(batches, epoch, now, outcomes) {
            // Some batches may be written, and the producers know them, but no reader has seen any.
            outcomes.truncate(outcomes_before);
            let undone = self.undo_to(end, error);
            return self.refusable(undone);
        }
        // Readers see the batches only now, when all of them are written and can't be undone.
        invariant!(outcomes.len() - outcomes_before == batches.len(), "each batch has one outcome");
        self.publish_appended(end, now);
        Ok(())
    }

    /// Shows readers what was written since the log ended at the offset `before`.
    pub(super) fn publish_appended(&mut self, before: Offset, now: Timestamp) {
        invariant!(self.next_offset >= self.shared.end.load().offset, "an append never shortens {}", self.name());
        self.shared.end.store(self.active.end(self.next_offset));
        if self.next_offset > before {
            self.unflushed.appended(now);
            self.start_write_back();
            self.limit_producers(now);
            if let Some(journal) = &mut self.journal {
                journal.write();
            }
            if self.last_snapshot.is_due(self.active.end(self.next_offset).position) {
                self.take_snapshot();
            }
        }
        self.check_rules();
    }

    /// Has the background thread of the log directory begin to write what is due of the active segment to the disk.
    fn start_write_back(&mut self) {
        let Some(positions) = self.active.take_write_back() else { return };
        let segment = Arc::downgrade(self.active.segment());
        self.dir.in_background(move |dir| {
            // A segment that has left its log needs no write-back, and the kernel covers one that can't be opened.
            let Some(Ok(file)) = segment.upgrade().map(|segment| segment.log()) else { return };
            let _ = dir.watch(file.start_write_back(positions));
        });
    }

    /// Reserves disk space in the log for batches of `needed` bytes. The first of them has the header `first` and gets
    /// the offset `base_offset`. A full disk is noticed here, before anything has changed.
    pub(super) fn reserve(
        &mut self,
        needed: u64,
        first: &BatchHeader,
        base_offset: Offset,
        now: Timestamp,
    ) -> io::Result<()> {
        let rolls = !self.active.has_space_for(needed, &self.config)
            || self.active.is_full_for(0, first, base_offset, &self.config, now);
        // A roll writes several small files. They must fit, too, before anything changes.
        if rolls {
            self.dir.take_space(needed + ROLL_BYTES)?;
        }
        let dir = &self.dir;
        self.active.reserve(needed, self.config.segment_bytes, |bytes| dir.take_space(bytes))
    }

    /// Converts the error of an operation that a full disk may refuse. The log directory stays in use after such a
    /// refusal, and fails after any other error except a lack of file descriptors.
    pub(super) fn refusable<T>(&self, result: io::Result<T>) -> Result<T, AppendError> {
        match result {
            Err(error) if is_storage_full(&error) && !self.dir.failed() => {
                self.dir.enter_full();
                Err(AppendError::StorageFull)
            }
            result => Ok(self.dir.watch_sync(result)?),
        }
    }

    fn append_all(
        &mut self,
        batches: &[ProducedBatch<'_>],
        epoch: LeaderEpoch,
        now: Timestamp,
        outcomes: &mut AppendOutcomes,
    ) -> io::Result<()> {
        let mut group = PendingBatches::default();
        for batch in batches {
            // Each batch is checked against the state after the one before, although that isn't written yet.
            outcomes.push(match self.check(batch.header()) {
                SequenceCheckResult::Next => {
                    let base_offset = self.place(batch, epoch, now, &mut group)?;
                    AppendOutcome::Appended { base_offset }
                }
                SequenceCheckResult::Duplicate { base_offset, timestamp } => {
                    AppendOutcome::Duplicate { base_offset, timestamp }
                }
                SequenceCheckResult::Rejected(error) => AppendOutcome::Rejected(error),
            });
        }
        self.write(&mut group, now)
    }

    /// Assigns the next offset to `batch` and adds it to `group`, the batches to write next. Begins a new segment first
    /// if the batch doesn't fit into the present one.
    fn place<'b>(
        &mut self,
        batch: &'b ProducedBatch<'b>,
        epoch: LeaderEpoch,
        now: Timestamp,
        group: &mut PendingBatches<'b>,
    ) -> io::Result<Offset> {
        assert!(batch.header().last_offset_delta >= 0, "each batch takes an offset");
        let base_offset = self.next_offset;
        if self.active.is_full_for(group.len(), batch.header(), base_offset, &self.config, now) {
            // The batches so far belong to the old segment, and the snapshot of the roll covers them.
            self.write(group, now)?;
            self.roll(Durable::No)?;
        }
        // Before the batch is written: the death of the process must not leave a batch whose epoch is unknown.
        self.assign_epoch(epoch, base_offset)?;
        let end = self.active.end(base_offset);
        self.track(batch.header(), marker(batch), LogPosition { position: end.position + group.len(), ..end })?;
        group.push(batch, base_offset, epoch);
        self.next_offset = base_offset + i64::from(batch.header().last_offset_delta) + 1;
        Ok(base_offset)
    }

    /// Writes the batches of `group` to the active segment, and empties the group.
    fn write(&mut self, group: &mut PendingBatches<'_>, now: Timestamp) -> io::Result<()> {
        self.active.write(group.headers(), &mut group.slices(), &self.config, now)?;
        group.clear();
        Ok(())
    }

    /// Writes the leader epoch of the batch at `base_offset` to the checkpoint of epochs if the epoch is new. Must be
    /// called before the batch is written to the log.
    pub(super) fn assign_epoch(&mut self, epoch: LeaderEpoch, base_offset: Offset) -> io::Result<()> {
        assert!(epoch >= self.epochs.latest(), "the leader epochs of a log rise between truncations");
        if epoch == self.epochs.latest() {
            return Ok(());
        }
        // A copy, so that a failed write leaves the epochs in memory as they are in the file.
        let mut epochs = self.epochs.clone();
        epochs.assign(epoch, base_offset);
        epochs.store(self.dir.disk(), &self.path(), Durable::No)?;
        self.epochs = epochs;
        self.epoch_reader.publish(&self.epochs);
        self.unflushed.epochs = true;
        Ok(())
    }

    /// Writes the index entries that the active segment holds in memory to its `.index` and `.timeindex` files.
    /// Appends write entries only in groups, so the files of an idle log lack the last entries until then.
    ///
    /// # Errors
    /// The log directory has failed, now or earlier. On a full disk the entries are dropped without an error.
    pub fn write_indexes(&mut self) -> Result<(), AppendError> {
        self.dir.check()?;
        let written = self.active.write_indexes();
        self.refusable(written)
    }

    /// Seals the active segment unless it is empty, so that a fork can share all records so far without a copy.
    ///
    /// # Errors
    /// `StorageFull` if there is no room for a new segment. The log is then unchanged.
    pub fn seal(&mut self) -> Result<(), AppendError> {
        self.dir.check()?;
        if self.active.is_empty() {
            return Ok(());
        }
        let rolled = self.dir.take_space(ROLL_BYTES).and_then(|()| self.roll(Durable::No));
        self.refusable(rolled)?;
        // A compaction may replace the sealed segment, so the published end must not stay in it.
        self.shared.end.store(self.active.end(self.next_offset));
        Ok(())
    }

    /// Seals the active segment like [`Log::seal`] if its first batch is older than `age_ms` at the time `now`.
    pub fn seal_if_older_than(&mut self, age_ms: i64, now: Timestamp) -> Result<(), AppendError> {
        if self.active.is_older_than(age_ms, now) { self.seal() } else { Ok(()) }
    }

    /// Seals the log's active segment and begins a new one.
    ///
    /// The directory is synced first if the name of the active segment is not durable yet: a power failure must not
    /// take a segment out of the middle of the log. The new name becomes durable with the next flush.
    ///
    /// With `flush.messages` = 1 the sealed segment is synced, too. Otherwise a power failure may take its end; the
    /// next start then ends the log there and removes the segments behind it.
    ///
    /// After an error no file of the new segment is left, or the next start finds an empty segment.
    pub(super) fn roll(&mut self, durable: Durable) -> io::Result<()> {
        invariant!(self.next_offset > self.active.segment().base_offset, "a new segment has a name of its own");
        // Otherwise a power failure could keep the name of the next segment and take that of this one.
        self.sync_names()?;
        self.active.finish()?;
        // Records in the next segment may be acknowledged as durable, so no power failure may leave a gap before them.
        let is_synced = self.dir.flush_journal().release([self.name()])?;
        if self.config.syncs_before_roll() && !is_synced {
            self.dir.watch_sync(self.active.segment().log()?.sync_data())?;
        }
        let (disk, path) = (self.dir.disk(), self.path());
        // The segment comes last, so that the death of the process leaves no segment without its snapshot.
        let created = self
            .note_aborted()
            .and_then(|()| snapshot::store(&self.producers, disk, &path, self.next_offset, durable))
            .and_then(|()| Segment::create(self.active.segment().files(), self.next_offset));
        let segment = match created {
            Ok(segment) => Arc::new(segment),
            Err(error) => {
                for extension in [files::SNAPSHOT, files::WINDOWS, files::OFFSET_INDEX, files::TIME_INDEX, files::LOG] {
                    // If a file can't be removed, the next start finds an empty segment.
                    let _ = files::delete(disk, &path, self.next_offset, &[extension], &Reason::Unfinished);
                }
                return Err(error);
            }
        };
        // Before the next segment is published: readers take the size of every earlier segment from the seal.
        self.active.seal();
        self.start_write_back();
        self.unflushed.names = true;
        // A compaction may replace earlier segments at the same time.
        self.shared.segments.rcu(|list| list.with(Arc::clone(&segment)));
        self.active = ActiveSegment::empty(segment, &self.config);
        self.last_snapshot.rolled(self.next_offset);
        // A recovery removes the file if this fails.
        let _ = self.remove_journal();
        Ok(())
    }

    /// Takes a snapshot of the producers' state. If that fails, a start reads more batch headers.
    pub(super) fn take_snapshot(&mut self) {
        let (dir, path) = (Arc::clone(&self.dir), self.path());
        let disk = dir.disk();
        let stored = self
            .note_aborted()
            .and_then(|()| snapshot::store(&self.producers, disk, &path, self.next_offset, Durable::No))
            .and_then(|()| self.remove_journal());
        // The old snapshot goes only when the new one is there.
        if stored.is_ok()
            && let Some(replaced) = self.last_snapshot.replace(self.next_offset)
            && replaced != self.next_offset
        {
            // A recovery removes the files if this fails.
            let _ = files::delete(disk, &path, replaced, &[files::SNAPSHOT, files::WINDOWS], &Reason::Outdated);
        }
    }

    /// Makes the names of files in the log's directory durable, unless they are.
    pub(super) fn sync_names(&mut self) -> io::Result<()> {
        if self.unflushed.names {
            self.dir.watch_sync(self.dir.disk().sync_dir(&self.path()))?;
            self.unflushed.names = false;
        }
        Ok(())
    }
}

/// The upper limit for the disk space in bytes that a new segment's files need besides the batches.
const ROLL_BYTES: u64 = 64 << 10;

/// Returns the transaction marker in `batch`; `None` if it has data.
fn marker(batch: &ProducedBatch<'_>) -> Option<TransactionMarker> {
    // Only the broker itself builds control batches.
    let is_control = batch.header().attributes.is_control();
    is_control.then(|| Batch::parse(batch.bytes()).ok())?.as_ref().and_then(TransactionMarker::read)
}

//! Truncates the end of a log. A follower does that if its batches differ from those of its leader, and an append that
//! found no room is undone that way.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use deletion::{DirKind, Reason, delete_file};
use record::{Offset, invariant};

use super::{AppendError, Log};
use crate::files::inventory::Inventory;
use crate::files::io_errors::{is_out_of_descriptors, is_storage_full};
use crate::files::offset_gaps;
use crate::files::{self, Durable};
use crate::log_position::LogPosition;
use crate::producers::ProducerStates;
use crate::producers::snapshot::NewestProducerSnapshot;
use crate::read_error::BatchHeaderScanError;
use crate::reader::timestamp_lookup;
use crate::reader::transaction_replay;
use crate::retention::append_times::AppendTimes;
use crate::segment::active::{ActiveSegment, unless_dispensable};
use crate::segment::header_replay::replay;
use crate::segment::header_scan::LocatedBatch;
use crate::segment::index::TimeIndexEntry;
use crate::segment::indexer::SegmentIndexer;
use crate::segment::rebuilt_aborts::replace_aborts;
use crate::segment::removed_batches::TruncatedBatchesDir;
use crate::segment::rename_for_deletion::{RetiredSegmentRange, retire_keeping};
use crate::segment::{Damage, Segment};
use crate::shared_log::{CompactionPause, SegmentList};
use crate::transactions::is_loss;

/// The place at which a log is truncated. `index` is the number of the segment that is cut, from 0 for the oldest one.
/// `end` is the new end of the log: its offset, and its position in bytes in that segment.
struct TruncationPoint {
    index: usize,
    end: LogPosition,
    /// Taken before the place was searched: a compaction or a repair would change the number and the position.
    pause: CompactionPause,
}

impl Log {
    /// Removes all records at and above `offset` from the log, durably. Returns the renamed files of whole segments, as
    /// [`Log::advance_start`] does. Does nothing if the log ends at or below `offset`.
    ///
    /// A batch that holds `offset` goes as a whole. The log then ends where its last remaining batch does, which is
    /// below `offset` if there were no records in between. An `offset` below the log start offset leaves nothing: see
    /// [`Log::truncate_fully_and_start_at`]. The state of the producers is then that at the new end, and includes all
    /// of their batches that are still in the log.
    ///
    /// # Errors
    /// `StorageFull` if there was no room for the checkpoints, or to copy a segment that a fork shares; nothing
    /// was removed then. Any later error fails the log directory.
    pub(crate) fn truncate_to(&mut self, offset: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.truncate_keeping(offset, None)
    }

    /// Truncates the log as [`Log::truncate_to`] does. The batches are durable in `keep` before they leave the log.
    pub(super) fn truncate_keeping(
        &mut self,
        offset: Offset,
        keep: Option<&TruncatedBatchesDir>,
    ) -> Result<Vec<PathBuf>, AppendError> {
        self.dir.check()?;
        if offset >= self.next_offset {
            return Ok(Vec::new());
        }
        // Whole segments are kept without a copy, and so without room.
        let start = self.shared.log_start_offset();
        if offset < start || offset == start && keep.is_some() {
            return self.restart_keeping(offset, keep);
        }
        let cut = self.locate(offset).and_then(|cut| self.without_gap(cut));
        let (cut, takes_damage) = self.refusable(cut)?;
        if takes_damage && keep.is_none() {
            // Nobody has asked to delete these bytes, and they may be the only copy of their records.
            let (kept, retired) = self.truncate_to_quarantine(offset)?;
            tracing::warn!(log = self.name(), kept = %kept.display(), "the log was cut within damage, which is kept");
            return Ok(retired);
        }
        if cut.end.offset < start {
            return self.restart_keeping(if takes_damage { start } else { offset }, keep);
        }
        self.truncate_at(cut, keep)
    }

    /// Removes everything from the first damaged bytes on, durably, so that a follower can copy the lost records again.
    /// Returns the renamed files of whole segments. Does nothing if recovery has found no damage.
    ///
    /// The leader may lack intact records behind the damage, so they stay in the directory `previous` until
    /// [`Log::settle_previous`] finds them in the log again.
    ///
    /// # Errors
    /// Those of [`Log::truncate_to`].
    pub(crate) fn truncate_damage(&mut self) -> Result<Vec<PathBuf>, AppendError> {
        self.dir.check()?;
        // Each new leader epoch gets here, and a pause would end a running compaction.
        if first_loss(&self.shared.segments.load()).is_none() {
            return Ok(Vec::new());
        }
        let pause = CompactionPause::of(&self.shared);
        let list = self.shared.segments.load_full();
        let Some((index, Damage { segment, position, .. })) = first_loss(&list) else { return Ok(Vec::new()) };
        let (offset, start) =
            (self.refusable(list.all()[index].offset_before(position))?, self.shared.log_start_offset());
        self.keeping_previous(offset, |log, keep| match offset < start {
            true => log.restart_keeping(start, Some(keep)),
            false => log.truncate_at(
                TruncationPoint { index, end: LogPosition { offset, segment, position }, pause },
                Some(keep),
            ),
        })
    }

    fn truncate_at(
        &mut self,
        cut: TruncationPoint,
        keep: Option<&TruncatedBatchesDir>,
    ) -> Result<Vec<PathBuf>, AppendError> {
        let end = cut.end.offset;
        assert!(end <= self.next_offset && cut.end.segment <= end, "a log is cut within one of its segments");
        self.refusable(self.dir.check_space_for_change())?;
        self.leave_flush_journal()?;
        self.unshare(cut.index)?;
        // The copy is durable before anything is removed, so a crash loses no batch.
        if let Some(keep) = keep {
            self.copy_behind(&cut, keep)?;
        }
        // Everything that vouches for the removed offsets falls first, durably: new records get these offsets.
        self.lower_recovery_point(cut.end)?;
        self.refusable(offset_gaps::truncate(self.dir.disk(), &self.path(), cut.end.offset))?;
        self.dir.watch(AppendTimes::truncate_file(self.dir.disk(), &self.path(), cut.end.offset, Durable::Yes))?;
        let had_damage = !self.shared.segments.load().all()[cut.index].damage().is_empty();
        let (segment, had_journal) = (cut.end.segment, self.journal.is_some());
        let retired = Arc::clone(&self.dir).change_whole(|| {
            let retired = self.cut(cut, keep)?;
            self.shared.store_inventory(&mut self.shared.sealed())?;
            // Durable before the next append. Otherwise a power failure could mix removed batches with new ones.
            self.make_cut_durable()?;
            if had_damage && self.damage().iter().all(|damage| damage.segment != segment) {
                self.forget_damage(segment)?;
            }
            if had_journal && !self.active.is_empty() {
                self.take_snapshot();
            }
            invariant!(self.next_offset == end, "{} ends where it was cut", self.name());
            self.check_rules();
            Ok(retired)
        });
        Ok(retired?)
    }

    /// Voids the log's entries in the flush journal, whose replay would bring removed batches back.
    fn leave_flush_journal(&self) -> io::Result<()> {
        #[cfg(test)]
        if crate::planted_bugs::is(crate::planted_bugs::PlantedBug::TruncationStaysInJournal) {
            return Ok(());
        }
        self.dir.flush_journal().release([self.name()]).map(drop)
    }

    /// Gives the segment with the number `index` files of its own, while a full disk can still refuse the truncation.
    fn unshare(&self, index: usize) -> Result<(), AppendError> {
        // A compaction must not replace the files meanwhile.
        let _sealed = self.shared.sealed();
        let list = self.shared.segments.load();
        let Some(segment) = list.all().get(index) else { return Ok(()) };
        let unshared = segment.shared_bytes().and_then(|bytes| match bytes {
            0 => segment.unshare(),
            _ => self.dir.take_space(bytes).and_then(|()| segment.unshare()),
        });
        match unshared {
            // Appends need less space, so the disk doesn't count as full.
            Err(error) if is_storage_full(&error) => Err(AppendError::StorageFull),
            unshared => self.refusable(unshared),
        }
    }

    /// Copies the batches behind `cut` in the segment that is cut to `keep`.
    fn copy_behind(&self, cut: &TruncationPoint, keep: &TruncatedBatchesDir) -> Result<(), AppendError> {
        let list = self.shared.segments.load();
        let segment = &list.all()[cut.index];
        let size = segment.sealed_size().unwrap_or_else(|| self.active.end(self.next_offset).position);
        let copied = segment.log().and_then(|file| {
            // The file may have been cut short since it was sealed.
            let behind = cut.end.position..(file.len()?.min(size.into()) as u32).max(cut.end.position);
            self.dir.take_space(behind.len() as u64)?;
            keep.copy(self.dir.disk(), &file, cut.end.offset, behind)
        });
        match copied {
            // Appends need less space, so the disk doesn't count as full.
            Err(error) if is_storage_full(&error) => Err(AppendError::StorageFull),
            copied => self.refusable(copied),
        }
    }

    /// Removes all records of the log and restarts it at `offset`, durably. `offset` may be below the log start offset
    /// or above the log end offset. Producers and leader epochs are forgotten.
    ///
    /// # Errors
    /// `StorageFull` if the disk has under 512 KiB free; the log is unchanged. A later error fails the log directory.
    pub(crate) fn truncate_fully_and_start_at(&mut self, offset: Offset) -> Result<Vec<PathBuf>, AppendError> {
        self.restart_keeping(offset, None)
    }

    /// Restarts the log at `offset` as [`Log::truncate_fully_and_start_at`] does, and moves its segments to `keep`.
    pub(super) fn restart_keeping(
        &mut self,
        offset: Offset,
        keep: Option<&TruncatedBatchesDir>,
    ) -> Result<Vec<PathBuf>, AppendError> {
        self.dir.check()?;
        self.refusable(self.dir.check_space_for_change())?;
        Ok(Arc::clone(&self.dir).change_whole(|| self.restart_at(offset, keep, ProducerStates::default()))?)
    }

    /// Restarts the log at `offset` as [`Log::truncate_fully_and_start_at`] does, with the `producers` at that offset.
    pub(super) fn restart_with(
        &mut self,
        offset: Offset,
        producers: ProducerStates,
    ) -> Result<Vec<PathBuf>, AppendError> {
        self.dir.check()?;
        self.refusable(self.dir.check_space_for_change())?;
        Ok(Arc::clone(&self.dir).change_whole(|| self.restart_at(offset, None, producers))?)
    }

    /// Removes the list of a segment's damage. Otherwise the next start would look for it in the batches that come now.
    fn forget_damage(&self, segment: Offset) -> io::Result<()> {
        files::delete(self.dir.disk(), &self.path(), segment, &[files::DAMAGE], &Reason::Outdated)?;
        self.dir.disk().sync_dir(&self.path())
    }

    /// Undoes an append that failed with `error`, and returns `error`. If the cause was a lack of room or descriptors,
    /// the log is as before and accepts appends again later. Any other error fails the log directory.
    pub(super) fn undo_to(&mut self, end: Offset, error: io::Error) -> io::Result<()> {
        if !(is_storage_full(&error) || is_out_of_descriptors(&error)) || self.dir.failed() {
            return self.dir.watch_sync(Err(error));
        }
        assert!(end >= self.shared.end.load().offset, "no batch is undone that a reader may have seen");
        // The removed batches were never published or acknowledged, so it does no harm if a crash brings them back.
        Arc::clone(&self.dir).change_whole(|| {
            let retired = self.cut(self.locate(end)?, None)?;
            retired.iter().try_for_each(|path| delete_file(self.dir.disk(), DirKind::Log, path, &Reason::Unfinished))
        })?;
        match self.shorten() {
            // The next append overwrites the bytes after the end.
            Err(refused) if is_storage_full(&refused) || is_out_of_descriptors(&refused) => {}
            shortened => self.dir.watch_sync(shortened)?,
        }
        Err(error)
    }

    /// Lowers the log's recovery point, below which all records are durable, to `end` before a truncation removes
    /// records. The ones that are appended in their place are not durable. Neither are they compacted or committed.
    fn lower_recovery_point(&mut self, end: LogPosition) -> Result<(), AppendError> {
        // After a restart the durable end may lie below the noted recovery point.
        let noted = self.refusable(self.dir.checkpoints().recovery_point(self.name()))?.unwrap_or_default();
        let was_compacted = self.refusable(self.dir.checkpoints().lower_compacted_to(self.name(), end.offset))?;
        let was_committed = self.refusable(self.dir.checkpoints().lower_high_watermark(self.name(), end.offset))?;
        self.owes_checkpoints |=
            self.shared.durable_end.load().offset.max(noted) > end.offset || was_compacted || was_committed;
        if !self.owes_checkpoints {
            return Ok(());
        }
        let noted = self
            .dir
            .checkpoints()
            .note_recovery_point(self.name(), end.offset.min(noted))
            .and_then(|()| self.dir.checkpoints().write_checkpoints());
        self.owes_checkpoints = noted.is_err();
        self.refusable(noted)
    }

    /// Returns the position at which the log must be cut to remove the record at `offset`: the start of the batch that
    /// holds it.
    fn locate(&self, offset: Offset) -> io::Result<TruncationPoint> {
        let pause = CompactionPause::of(&self.shared);
        let list = self.shared.segments.load();
        let index = list.all().partition_point(|segment| segment.base_offset <= offset).saturating_sub(1);
        let segment = &list.all()[index];
        let size = segment.sealed_size().unwrap_or_else(|| self.active.end(offset).position);
        let (end, position) = match segment.find(offset, size) {
            Ok(Some(batch)) => (offset.min(batch.header.base_offset), batch.position),
            Ok(None) => (offset, size),
            Err(BatchHeaderScanError::NoBatch { position }) => (offset, position),
            Err(BatchHeaderScanError::Io(error)) => return Err(error),
        };
        Ok(TruncationPoint { index, end: LogPosition { offset: end, segment: segment.base_offset, position }, pause })
    }

    /// Moves `cut` to the end of the last intact batch before it, which recovery finds too. Also returns whether
    /// damaged bytes lie in between.
    fn without_gap(&self, cut: TruncationPoint) -> io::Result<(TruncationPoint, bool)> {
        let list = self.shared.segments.load();
        let segment = &list.all()[cut.index];
        let in_front =
            |at, damage: &Damage| if (damage.position..=damage.end()).contains(&at) { damage.position } else { at };
        let position = segment.damage().iter().rfold(cut.end.position, in_front);
        let offset = segment.offset_before(position)?.min(cut.end.offset);
        let takes_damage = position < cut.end.position;
        Ok((TruncationPoint { end: LogPosition { offset, position, ..cut.end }, ..cut }, takes_damage))
    }

    /// Truncates the log at `cut`. Readers first see the lower end, then the shorter list of segments; only then do the
    /// files change.
    fn cut(&mut self, cut: TruncationPoint, keep: Option<&TruncatedBatchesDir>) -> io::Result<Vec<PathBuf>> {
        let TruncationPoint { index, end, pause: _pause } = cut;
        let (dir, path, shared) = (Arc::clone(&self.dir), self.path(), Arc::clone(&self.shared));
        // Held to the end. A running compaction sees the new count, and gives up before it replaces a segment.
        let mut sealed = shared.sealed();
        sealed.truncations += 1;
        let list = self.shared.segments.load_full();
        let old = &list.all()[index];
        // Under the lock, because a fork may link the files until the segment is no longer sealed.
        old.unshare()?;
        // Before the files are opened again, so that the batches that stay keep their entries.
        self.active.write_indexes()?;
        // Damage without bytes lies where batches are missing, between two others.
        let is_kept = |damage: &&Damage| damage.position < end.position && damage.end() <= end.position;
        let damage = old.damage().iter().filter(is_kept).copied();
        let damage: Vec<Damage> = damage.collect();
        // A new value, because the old one may be sealed, and readers may still use it.
        let segment = Arc::new(Segment::open(old.files(), old.base_offset)?.with_damage(damage));
        let kept = list.all()[..index].iter().cloned().chain([Arc::clone(&segment)]).collect();
        // The end falls first, so that no new read reaches the bytes that go.
        self.publish_lower(end);
        self.shared.segments.store(Arc::new(SegmentList::new(kept)));
        // These snapshots must be gone before the producers are rebuilt, and before other batches get their offsets.
        self.remove_snapshots_above(end.offset)?;
        self.remove_journal()?;
        list.all()[index + 1..].iter().for_each(|segment| segment.mark_retired());
        // The newest segment goes first, so that a crash leaves a log without a hole.
        let retired = retire_keeping(dir.disk(), &path, RetiredSegmentRange::From(end.segment + 1), keep)?;
        shorten_indexes(self.shared.segments.load().all(), &segment, end)?;
        let first_timestamp = match self.active.segment().base_offset == end.segment {
            true => self.active.first_timestamp().filter(|_| end.position > 0),
            false => segment.first_timestamp(end.position),
        };
        let indexer = resume(&segment, end.position, self.config.index_interval_bytes)?;
        self.active = ActiveSegment::new(segment, end.position, indexer, first_timestamp);
        self.next_offset = end.offset;
        self.producers = self.producers_at_end()?;
        self.producers.forget_below(self.inherited_end);
        self.restore_transactions();
        if self.epochs.truncate_from(end.offset) {
            self.epoch_reader.publish(&self.epochs);
            // On a full disk the old checkpoint stays: epochs that begin above the end are ignored wherever it is read.
            let stored = self.epochs.store(dir.disk(), &path, Durable::Yes);
            stored.or_else(|error| if is_storage_full(&error) { Ok(()) } else { Err(error) })?;
        }
        Ok(retired)
    }

    fn publish_lower(&mut self, end: LogPosition) {
        // A flush that is running must not raise the durable end afterwards.
        self.unflushed.truncations += 1;
        if self.shared.end.load().offset > end.offset {
            self.shared.end.store(end);
        }
        if self.shared.durable_end.load().offset > end.offset {
            self.publish_durable(end);
        }
    }

    /// Removes the producer snapshots that cover batches above `end`, before other batches get their offsets.
    fn remove_snapshots_above(&self, end: Offset) -> io::Result<()> {
        let (disk, path) = (self.dir.disk(), self.path());
        for extension in [files::SNAPSHOT, files::WINDOWS] {
            for offset in files::offsets(disk, &path, extension)?.into_iter().filter(|offset| *offset > end) {
                files::delete(disk, &path, offset, &[extension], &Reason::Outdated)?;
            }
        }
        Ok(())
    }

    /// Returns the state of the producers at the end of the log, from the newest snapshot and the batch headers after
    /// it.
    fn producers_at_end(&self) -> io::Result<ProducerStates> {
        let (disk, path) = (self.dir.disk(), self.path());
        let list = self.shared.segments.load();
        let snapshots = files::offsets(disk, &path, files::SNAPSHOT)?.into_iter();
        let NewestProducerSnapshot { mut producers, from, without_windows } =
            NewestProducerSnapshot::load(disk, &path, snapshots)?;
        replay(list.all(), self.active.end(from).position, from, |segment, batch| {
            batch.replay_into(&mut producers, segment)
        })?;
        producers.adopt(without_windows);
        Ok(producers)
    }

    fn shorten(&self) -> io::Result<()> {
        let end = self.active.end(self.next_offset);
        self.active.segment().log()?.set_len(u64::from(end.position))
    }

    fn make_cut_durable(&mut self) -> io::Result<()> {
        self.shorten()?;
        self.active.segment().log()?.sync_data()?;
        self.unflushed.names = true;
        self.sync_names()
    }

    /// Removes all segments of the log and begins a new one at `offset`.
    ///
    /// The old segments are gone, durably, before the checkpoint has the new log start offset. The checkpoint is
    /// written before the new segment exists: if there is no segment, the next start creates one at the offset in the
    /// checkpoint.
    fn restart_at(
        &mut self,
        offset: Offset,
        keep: Option<&TruncatedBatchesDir>,
        mut producers: ProducerStates,
    ) -> io::Result<Vec<PathBuf>> {
        self.leave_flush_journal()?;
        self.remove_journal()?;
        let (disk, path, shared) = (self.dir.disk(), self.path(), Arc::clone(&self.shared));
        let end = LogPosition { offset, segment: offset, position: 0 };
        // Held to the end. A running compaction sees the new count, and gives up before it replaces a segment.
        let mut sealed = shared.sealed();
        sealed.truncations += 1;
        offset_gaps::truncate(disk, &path, offset)?;
        Inventory::remove(disk, &path)?;
        sealed.inventory = None;
        self.unflushed.truncations += 1;
        self.remove_snapshots_above(Offset(-1))?;
        self.shared.segments.load().all().iter().for_each(|segment| segment.mark_retired());
        let retired = retire_keeping(disk, &path, RetiredSegmentRange::From(Offset(0)), keep)?;
        AppendTimes::remove(disk, &path)?;
        producers.forget_below(self.inherited_end);
        if offset == self.inherited_end {
            // Their ids may be those of another cluster.
            producers = ProducerStates::default();
        }
        if !producers.is_empty() {
            crate::producers::snapshot::store(&producers, disk, &path, offset, Durable::Yes)?;
        }
        // The old segments are gone durably before the checkpoints change. Otherwise a crash could bring them back.
        disk.sync_dir(&path)?;
        self.dir.checkpoints().note_log_start_offset(self.name(), offset)?;
        self.dir.checkpoints().note_recovery_point(self.name(), offset)?;
        self.dir.checkpoints().lower_compacted_to(self.name(), offset)?;
        self.dir.checkpoints().lower_high_watermark(self.name(), offset)?;
        // Before the segment exists: a start that finds none creates one at the offset in the checkpoint.
        self.dir.checkpoints().write_checkpoints()?;
        self.durable_start = offset;
        let segment = Arc::new(Segment::create(self.active.segment().files(), offset)?);
        // The recovery point lies in this segment, so its name must be durable.
        disk.sync_dir(&path)?;
        self.unflushed.names = false;
        (self.producers, self.epochs) = (producers, crate::leader_epochs::LeaderEpochs::default());
        self.epoch_reader.publish(&self.epochs);
        self.shared.unstable.replace(self.producers.open_transactions().map(|offset| LogPosition { offset, ..end }));
        self.epochs.store(disk, &path, Durable::Yes)?;
        // Readers see the new log only when all of it is on disk.
        self.shared.set_log_start_offset(offset);
        self.shared.end.store(end);
        self.shared.segments.store(Arc::new(SegmentList::new(vec![Arc::clone(&segment)])));
        self.active = ActiveSegment::empty(segment, &self.config);
        self.next_offset = offset;
        self.publish_durable(end);
        Ok(retired)
    }
}

/// Returns the first damage of a log, and the number of its segment. Leaves removed oldest files to the scrubber:
/// all replicas may lack them, and then no copy could get past them.
fn first_loss(list: &SegmentList) -> Option<(usize, Damage)> {
    let is_gone =
        |segment: &Segment| segment.is_removed() || segment.missing().is_some() && segment.sealed_size() == Some(0);
    let mut rest = list.all().iter().enumerate().skip_while(|(_, segment)| is_gone(segment));
    rest.find_map(|(index, segment)| Some((index, segment.losses().next()?)))
}

/// Removes the index entries of `segment` for batches from `end` on. `segments` are all segments of the log up to this
/// one.
fn shorten_indexes(segments: &[Arc<Segment>], segment: &Segment, end: LogPosition) -> io::Result<()> {
    let is_below = |relative_offset: u32| segment.base_offset + i64::from(relative_offset) < end.offset;
    segment.offset_index.truncate(|entry| is_below(entry.relative_offset) && entry.position < end.position)?;
    segment.time_index.truncate(|entry| is_below(entry.relative_offset))?;
    match segment.transactions.truncate(end.offset) {
        Err(error) if is_loss(&error) => {
            replace_aborts(segments, &transaction_replay::in_last(segments, end.position)?, end.position)
        }
        truncated => truncated,
    }
}

/// Returns the indexer that chooses the next index entries of `segment`. The batches of the segment end at the position
/// `end`. Rebuilds the indexes if they don't agree with the batches.
fn resume(segment: &Segment, end: u32, interval_bytes: u32) -> io::Result<SegmentIndexer> {
    let indexer = SegmentIndexer::new(segment.base_offset, interval_bytes);
    let last = segment.offset_index.last()?;
    let from = last.map_or(0, |entry| entry.position);
    let fits = match last {
        Some(entry) => segment.agrees(entry, end)?,
        None => true,
    };
    let largest = match timestamp_lookup::find_largest(segment, Offset(i64::MAX), end) {
        Ok(Some(largest)) => segment.scan(largest.position, end).next(),
        Ok(None) => Ok(None),
        Err(error) => Err(error),
    };
    let indexed = segment.time_index.last()?.map_or(record::Timestamp::NONE, |entry| entry.timestamp);
    match largest {
        Ok(Some(batch)) if fits && batch.header.max_timestamp >= indexed => {
            let relative_offset = u32::try_from(batch.header.last_offset() - segment.base_offset).unwrap_or(u32::MAX);
            let largest = TimeIndexEntry { timestamp: batch.header.max_timestamp, relative_offset };
            Ok(indexer.resume(end - from, largest, indexed))
        }
        Err(BatchHeaderScanError::Io(error)) => Err(error),
        _ => index_again(segment, end, indexer),
    }
}

fn index_again(segment: &Segment, end: u32, mut indexer: SegmentIndexer) -> io::Result<SegmentIndexer> {
    let (mut offsets, mut times) = (Vec::new(), Vec::new());
    scan(segment, end, |batch| {
        let (offset, time) = indexer.pass(&batch.header, batch.position);
        offsets.extend(offset);
        times.extend(time);
        Ok(())
    })?;
    // The undoing of an append gets here on a full disk.
    unless_dispensable(segment.offset_index.replace(&offsets))?;
    unless_dispensable(segment.time_index.replace(&times).inspect_err(|_| indexer.time_entry_was_lost()))?;
    Ok(indexer)
}

/// Calls `see` for each batch of the segment before the position `end`, up to the first invalid header.
fn scan(segment: &Segment, end: u32, mut see: impl FnMut(&LocatedBatch) -> io::Result<()>) -> io::Result<()> {
    let mut scan = segment.scan(0, end);
    loop {
        match scan.next() {
            Ok(Some(batch)) if batch.header.last_offset() < segment.offset_limit() => see(&batch)?,
            Ok(_) | Err(BatchHeaderScanError::NoBatch { .. }) => return Ok(()),
            Err(BatchHeaderScanError::Io(error)) => return Err(error),
        }
    }
}

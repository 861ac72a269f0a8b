//! Compacts a log (`cleanup.policy=compact`): of each key only the last record stays.
//!
//! ```text
//! |<------ compacted before ------>|<----- dirty ----->|<- not to be touched yet ->|
//!                                   keys and their last     the active segment, records that are not
//!                                   offsets: OffsetMap      committed, stable, durable or old enough
//! ```
//!
//! A compaction reads the dirty part twice: first for its keys, then, together with everything before, to write
//! segments without the records that are no longer the last ones of their keys. If there are more keys than the memory
//! holds, it ends at the last one that fits, and the next compaction continues there.
//!
//! - Batches that lose nothing are copied byte for byte, and segments that lose nothing stay as they are.
//! - A batch that loses records keeps its offsets and the sequence numbers of its producer.
//! - Tombstones and the markers of transactions stay for `delete.retention.ms` after the first compaction that has read
//!   them (KIP-534).
//! - No compacted segment replaces others before it is durable, and no record goes because of one that is not durable.
//!
//! Everything here runs without the lock on the log. Appends and readers don't wait for it ([`segment_swap`]).
//!
//! `dirty_range` decides what to compact, `key_map` holds the keys, and `record_filter` decides on each batch.
//! `segment_reader` and `segment_writer` copy what stays, and `segment_swap` puts the new segment in the place of the
//! old ones.

mod dirty_range;
mod error;
mod key_map;
mod record_filter;
mod segment_groups;
pub(crate) mod segment_reader;
pub(crate) mod segment_swap;
pub(crate) mod segment_writer;
mod transactions;
mod uncleanable_segment;

use std::io;
use std::sync::Arc;

use config_types::log::{CompactionSettings, LogConfig};
use host::OpenMode;
use record::{Offset, Timestamp, TransactionResult};

use crate::files;
use crate::files::open_files::{LogFiles, ReadMode};
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::LogDir;
use crate::producers::LastProducerBatches;
use crate::read_error::BatchHeaderScanError;
use crate::reader::LogReader;
use crate::reader::{aborted_transactions, transaction_replay};
use crate::segment::{ClosedSegmentSizes, Segment};
use crate::shared_log::SegmentList;
use crate::transactions::AbortedTransaction;
use key_map::{OffsetMap, OffsetMapLimits};
use record_filter::{BatchRetentionDecision, CompactionRecordFilter, FilledOffsetMap};
use segment_groups::SegmentSizes;
use segment_reader::SegmentBatchReader;
use segment_writer::CleanedSegmentWriter;
use transactions::CompactionTransactionTracker;

pub use dirty_range::DirtyLogRange;
pub use error::CompactionError;
pub use segment_reader::IoThrottle;
pub use uncleanable_segment::UncleanableSegment;

/// The memory of one thread that compacts logs.
#[derive(Clone, Copy, Debug)]
pub struct CompactionMemory {
    /// The largest size in bytes of the map from keys to offsets (`log.cleaner.dedupe.buffer.size`).
    pub map_bytes: usize,
    /// The part of the map that may be filled, between 0 and 1 (`log.cleaner.io.buffer.load.factor`).
    pub load_factor: f64,
    /// The number of bytes that one read or write should have (`log.cleaner.io.buffer.size`).
    pub buffer_bytes: u32,
}

/// A log that is to be compacted. [`crate::Log::compaction`] creates it.
#[derive(Debug)]
pub struct Compaction {
    pub(crate) reader: LogReader,
    pub(crate) dir: Arc<LogDir>,
    pub(crate) config: Arc<LogConfig>,
    pub(crate) last_batches: LastProducerBatches,
    pub(crate) keeps_deletions: bool,
}

/// The circumstances of one compaction.
#[derive(Clone, Copy)]
pub struct CompactionOptions<'a> {
    /// The part of the log that is to be read for its keys.
    pub part: DirtyLogRange,
    /// The settings of the topic.
    pub rules: CompactionSettings,
    /// The memory that the compaction may use.
    pub memory: CompactionMemory,
    /// The present time, from which the delete horizons of tombstones count.
    pub now: Timestamp,
    /// Random bytes, so that nobody can choose keys that count as the same one.
    pub secret: [u8; 16],
    /// The function that makes the compaction wait for its budget of I/O, or ends it.
    pub pace: IoThrottle<'a>,
}

/// The result of a compaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompactionOutcome {
    /// The offset up to which the log is compacted now.
    pub compacted_to: Offset,
    /// The number of bytes in the segments that were looked at.
    pub bytes_before: u64,
    /// The number of bytes that are left of them.
    pub bytes_after: u64,
}

impl Compaction {
    /// Sets whether tombstones and the markers of transactions stay even after `delete.retention.ms`, because a
    /// follower still has to copy them, or because the clock is in doubt.
    #[must_use]
    pub fn keeping_deletions(self, keeps_deletions: bool) -> Compaction {
        Compaction { keeps_deletions, ..self }
    }

    /// Compacts the log. Afterwards [`Checkpoints::compacted_to`] returns the offset up to which that was done; the
    /// next [`Checkpoints::write_checkpoints`] stores it.
    ///
    /// # Errors
    /// The log is complete after any error, and the next compaction begins where this one did. After an error of a
    /// write the log directory has failed.
    pub fn run(&self, run: &CompactionOptions<'_>) -> Result<CompactionOutcome, CompactionError> {
        match self.run_with(run, Self::listed_aborted) {
            // An index has lost an abort, so aborted records would count as committed. The batches have the truth.
            Err(CompactionError::UnlistedAbort { .. }) => self.run_with(run, Self::find_aborted),
            ran => ran,
        }
    }

    /// Compacts the log. `aborted` returns all aborted transactions with records below an offset.
    fn run_with(
        &self,
        run: &CompactionOptions<'_>,
        aborted: fn(&Self, Offset) -> Result<Vec<AbortedTransaction>, CompactionError>,
    ) -> Result<CompactionOutcome, CompactionError> {
        let truncations = self.begin(run.part.end)?;
        let aborted = aborted(self, run.part.end)?;
        let mapped = self.map_keys(&aborted, run)?;
        self.allow_gaps(run.part.end, truncations)?;
        let list = self.reader.segment_list();
        let segments = list.from(self.reader.log_start_offset());
        let end = segments.partition_point(|segment| segment.base_offset < mapped.end);
        let mergeable: Vec<SegmentSizes> =
            segments.windows(2).take(end).map(|pair| mergeable(&pair[0], &pair[1])).collect();
        let mut filter = CompactionRecordFilter {
            mapped: &mapped,
            now: run.now,
            delete_retention_ms: run.rules.delete_retention_ms,
            keeps_deletions: self.keeps_deletions,
            last_batches: &self.last_batches,
            end: run.part.end,
            transactions: CompactionTransactionTracker::new(aborted),
        };
        let mut outcome = CompactionOutcome { compacted_to: mapped.end, bytes_before: 0, bytes_after: 0 };
        let mut rest = segments;
        for count in segment_groups::sizes(&mergeable, &self.config) {
            let (group, behind) = rest.split_at(count);
            let before: u64 = group.iter().map(|segment| u64::from(segment.sealed_size().unwrap_or_default())).sum();
            outcome.bytes_before += before;
            outcome.bytes_after += self.compact(group, &mut filter, run, truncations)?.unwrap_or(before);
            rest = behind;
        }
        // Only now: after a crash before this line, the next compaction maps the same keys again.
        self.end(&mapped, truncations)?;
        Ok(outcome)
    }

    /// Makes durable what the log's records will no longer tell once some are gone: the leader epochs, and the
    /// producers at `end`. Returns the number of truncations of the log so far.
    fn begin(&self, end: Offset) -> Result<u64, CompactionError> {
        let (disk, files) = (self.dir.disk(), self.files());
        // Recovery rebuilds epochs and producers from the batches, which is impossible once batches are gone.
        self.dir.watch_sync(LeaderEpochs::sync(disk, files.dir()))?;
        for extension in [files::WINDOWS, files::SNAPSHOT] {
            match disk.open(&files::path(files.dir(), end, extension), OpenMode::ReadWrite) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                file => self.dir.watch_sync(file?.sync_data())?,
            }
        }
        let sealed = self.reader.shared().sealed();
        if self.dir.failed() || !sealed.may_compact(&files) {
            return Err(CompactionError::GivenUp);
        }
        Ok(sealed.truncations)
    }

    /// Notes that the log may have gaps below `end`.
    fn allow_gaps(&self, end: Offset, truncations: u64) -> Result<(), CompactionError> {
        // Under this lock no deletion or move takes the directory between the check and the write.
        let mut sealed = self.reader.shared().sealed();
        if self.dir.failed() || !sealed.may_finish(&self.files(), truncations) {
            return Err(CompactionError::GivenUp);
        }
        // Durable before the first gap exists. Otherwise recovery would take the gap for a lost write.
        Ok(self.dir.watch(self.reader.shared().allow_gaps_below(&mut sealed, end))?)
    }

    /// Notes that the log is compacted up to the end of the mapped part.
    fn end(&self, mapped: &FilledOffsetMap, truncations: u64) -> Result<(), CompactionError> {
        let files = self.files();
        let mut sealed = self.reader.shared().sealed();
        // After a truncation, records that were never mapped may have offsets below `mapped.end`.
        if self.dir.failed() || !sealed.may_finish(&files, truncations) {
            return Err(CompactionError::GivenUp);
        }
        self.dir.checkpoints().note_compacted_to(files.name(), mapped.end)?;
        if !sealed.unlisted.is_empty() {
            // The compaction is done, and the next checkpoint tries again.
            let _ = self.dir.watch(self.reader.shared().store_inventory(&mut sealed));
        }
        Ok(())
    }

    fn files(&self) -> Arc<LogFiles> {
        Arc::clone(self.reader.segment_list().all()[0].files())
    }

    /// Returns the offset of the first batch that a compaction may rewrite. It is below the log start offset if that
    /// lies inside of a segment, and the transactions in between count like all others.
    fn first_offset(&self, list: &SegmentList) -> Offset {
        list.from(self.reader.log_start_offset())[0].base_offset
    }

    /// Returns the aborted transactions with records below `end` from the indexes. Their markers may be behind.
    fn listed_aborted(&self, end: Offset) -> Result<Vec<AbortedTransaction>, CompactionError> {
        let list = self.reader.segment_list();
        let start = self.first_offset(&list);
        Ok(self.reader.aborted_in(&list, start, &(start..end), ReadMode::MayBlock)?)
    }

    /// Returns the aborted transactions with records below `end` from the batches, because an index lacks one. The
    /// indexes of sealed segments then count as these batches say, and the next start rebuilds the files.
    fn find_aborted(&self, end: Offset) -> Result<Vec<AbortedTransaction>, CompactionError> {
        let list = self.reader.segment_list();
        let start = self.first_offset(&list);
        let (all, first) = (list.all(), list.all().len() - list.from(start).len());
        let last_size = all[all.len() - 1].bytes_before(self.reader.end());
        // A damaged commit marker would add its records to the next abort, which removes them.
        for segment in &all[first..] {
            if segment.has_damage_from(start, segment.sealed_size().unwrap_or(last_size))? {
                return Err(CompactionError::Damaged { segment: segment.base_offset, position: 0 });
            }
        }
        let mut found = transaction_replay::in_batches(all, first, last_size)?;
        let aborted = found.values().flatten().filter(|one| one.first_offset < end && one.last_offset >= start);
        let aborted = aborted.copied().collect();
        for segment in all[first..].iter().filter(|segment| segment.sealed_size().is_some()) {
            let entries = found.remove(&segment.base_offset).unwrap_or_default();
            if segment.transactions.has_exactly(entries.len()) {
                continue;
            }
            if segment.transactions.note_loss() {
                aborted_transactions::report(segment);
            }
            let sealed = self.reader.shared().sealed();
            if self.dir.failed() || !sealed.may_compact(segment.files()) {
                return Err(CompactionError::GivenUp);
            }
            self.dir.watch(segment.transactions.remember_and_note(entries))?;
        }
        Ok(aborted)
    }

    /// Reads the dirty part of the log for the last offset of each key, as far as the memory holds them.
    fn map_keys(
        &self,
        aborted: &[AbortedTransaction],
        run: &CompactionOptions<'_>,
    ) -> Result<FilledOffsetMap, CompactionError> {
        let ends_behind_start = |transaction: &&AbortedTransaction| transaction.last_offset >= run.part.start;
        let mut transactions =
            CompactionTransactionTracker::new(aborted.iter().filter(ends_behind_start).copied().collect());
        let mapped = self.read_keys(&mut transactions, run)?;
        // The keys of a transaction count only if it was committed, and its marker may lie behind the mapped part.
        self.check_markers(&transactions, mapped.end)?;
        Ok(mapped)
    }

    /// Checks that the transactions that count as committed, and whose markers are at the offset `from` or later, were
    /// not aborted.
    ///
    /// # Errors
    /// `UnlistedAbort` if the index of aborted transactions lacks one.
    fn check_markers(&self, transactions: &CompactionTransactionTracker, from: Offset) -> Result<(), CompactionError> {
        let (mut open, list, end) = (transactions.committing().clone(), self.reader.segment_list(), self.reader.end());
        for segment in list.from(from) {
            let size = segment.bytes_before(end);
            let mut scan = segment.scan(segment.start_for(from, size)?, size);
            while !open.is_empty() {
                let batch = match scan.next() {
                    Ok(Some(batch)) => batch,
                    Ok(None) | Err(BatchHeaderScanError::NoBatch { .. }) => break,
                    Err(BatchHeaderScanError::Io(error)) => return Err(segment.read_error(error).into()),
                };
                let header = &batch.header;
                let is_end = header.attributes.is_control() && header.base_offset >= from;
                if is_end
                    && open.remove(&header.producer_id)
                    && batch.marker(segment)?.is_some_and(|marker| marker.result == TransactionResult::Abort)
                {
                    return Err(CompactionError::UnlistedAbort { marker: header.base_offset });
                }
            }
            if open.is_empty() {
                break;
            }
        }
        Ok(())
    }

    fn read_keys(
        &self,
        transactions: &mut CompactionTransactionTracker,
        run: &CompactionOptions<'_>,
    ) -> Result<FilledOffsetMap, CompactionError> {
        let DirtyLogRange { start, end, .. } = run.part;
        let limits = OffsetMapLimits { bytes: run.memory.map_bytes, load_factor: run.memory.load_factor };
        let records = u64::try_from(end - start).unwrap_or_default();
        let mut keys = OffsetMap::new(limits, records, &run.secret);
        let list = self.reader.segment_list();
        for segment in list.from(start).iter().take_while(|segment| segment.base_offset < end) {
            let position = segment.start_for(start, segment.sealed_size().unwrap_or_default())?;
            let mut source = self.batches_of(segment, position, run)?;
            while let Some(batch) = source.next()? {
                // The index leads to a batch before `start`. `transactions` doesn't know those that have ended there.
                if batch.header().last_offset() < start {
                    continue;
                }
                let base_offset = batch.header().base_offset;
                let records = |error| CompactionError::Records { base_offset, error };
                if batch.header().attributes.is_control() {
                    transactions.see_control(&batch).map_err(records)?;
                    transactions.check()?;
                    continue;
                }
                // An aborted record must not replace the committed one of its key.
                if transactions.see_data(&batch) {
                    continue;
                }
                // The map is full. The next compaction begins at the first record that didn't fit.
                if let Some(first_left) = keys.put_batch(&batch, start).map_err(records)? {
                    return Ok(FilledOffsetMap { keys, end: first_left });
                }
            }
        }
        Ok(FilledOffsetMap { keys, end })
    }

    /// Returns the batches of the sealed `segment` from `position` on.
    fn batches_of<'s>(
        &self,
        segment: &'s Segment,
        position: u32,
        run: &CompactionOptions<'s>,
    ) -> Result<SegmentBatchReader<'s>, CompactionError> {
        let list = self.reader.segment_list();
        let next = list.from(segment.base_offset).iter().find(|next| next.base_offset > segment.base_offset);
        let end = next.ok_or(CompactionError::GivenUp)?.base_offset;
        Ok(SegmentBatchReader::open(segment, position, run.memory.buffer_bytes, run.pace)?.ending_at(end))
    }

    /// Writes a segment with what is left of those in `group`, and puts it in their place. Returns its size; `None` if
    /// the group is a single segment that loses nothing.
    fn compact(
        &self,
        group: &[Arc<Segment>],
        filter: &mut CompactionRecordFilter<'_>,
        run: &CompactionOptions<'_>,
        truncations: u64,
    ) -> Result<Option<u64>, CompactionError> {
        let compacted = self.write(group, filter, run).and_then(|compacted| {
            let Some(compacted) = compacted else { return Ok(None) };
            segment_swap::replace(&self.dir, self.reader.shared(), group, &compacted, truncations, || Ok(()))?;
            Ok(Some(u64::from(compacted.size)))
        });
        compacted.inspect_err(|_| segment_writer::discard(&self.dir, self.reader.shared(), &group[0]))
    }

    fn write(
        &self,
        group: &[Arc<Segment>],
        filter: &mut CompactionRecordFilter<'_>,
        run: &CompactionOptions<'_>,
    ) -> Result<Option<ClosedSegmentSizes>, CompactionError> {
        let (buffer_bytes, interval) = (run.memory.buffer_bytes, self.config.index_interval_bytes);
        let mut output =
            CleanedSegmentWriter::new(&self.dir, self.reader.shared(), &group[0], buffer_bytes, interval, run.pace);
        for (index, segment) in group.iter().enumerate() {
            // A merge changes the first segment even if no record goes.
            if index > 0 {
                output.differ()?;
            }
            let mut source = self.batches_of(segment, 0, run)?;
            while let Some(batch) = source.next()? {
                match filter.evaluate(&batch)? {
                    BatchRetentionDecision::Keep => output.keep(&batch)?,
                    BatchRetentionDecision::Replace(bytes) => output.replace(&bytes)?,
                    BatchRetentionDecision::Drop => output.differ()?,
                }
            }
        }
        output.finish(&filter.transactions.take_with_batches())
    }
}

fn mergeable(segment: &Segment, next: &Segment) -> SegmentSizes {
    SegmentSizes {
        base_offset: segment.base_offset,
        end: next.base_offset,
        bytes: segment.sealed_size().unwrap_or_default(),
        index_bytes: segment.index_bytes(),
    }
}

//! Puts a segment in front of a log, which gets its records back from tiered storage.
//!
//! The files are written with `.cleaned` in their names, which a start removes. After their renaming they lie below the
//! start in the checkpoint, and would expire. So only the last step, the lower start, makes them a part of the log.
//!
//! A repair of the oldest segments puts only their leader epochs in front.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use record::{LeaderEpoch, Offset};

use super::writer::Log;
use crate::compaction::CompactionError;
use crate::compaction::segment_writer::{self, CleanedSegmentWriter, EXTENSIONS, cleaned_path};
use crate::files::{self, Durable, offset_gaps};
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::LogDir;
use crate::producers::replay::ProducerReplay;
use crate::producers::snapshot;
use crate::repair::FirstEpochs;
use crate::segment::{ClosedSegmentSizes, Segment};
use crate::shared_log::{SegmentList, SharedLog};
use crate::transactions::AbortedTransaction;

const BUFFER_BYTES: u32 = 1 << 20;

/// A segment that is written without the lock of its log, and that [`Log::prepend`] then puts in front.
pub struct EarlierSegment {
    dir: Arc<LogDir>,
    shared: Arc<SharedLog>,
    segment: Arc<Segment>,
    index_interval_bytes: u32,
    end: Offset,
    sizes: ClosedSegmentSizes,
    epochs: Vec<(LeaderEpoch, Offset)>,
    has_gaps: bool,
}

impl EarlierSegment {
    /// Writes the files. Each of `pieces` has whole, checked batches. `aborted` has those whose markers are among them.
    pub fn write(
        &mut self,
        pieces: impl Iterator<Item = io::Result<Vec<u8>>>,
        aborted: &[AbortedTransaction],
    ) -> Result<(), CompactionError> {
        let (interval, mut next) = (self.index_interval_bytes, self.segment.base_offset);
        let mut writer =
            CleanedSegmentWriter::new(&self.dir, &self.shared, &self.segment, BUFFER_BYTES, interval, &|_| Ok(()));
        writer.differ()?;
        for piece in pieces {
            for batch in record::batches(&piece?).map(|batch| batch.expect("the batches were checked")) {
                let header = batch.header();
                if header.base_offset < next || header.next_offset() > self.end.min(self.segment.offset_limit()) {
                    return Err(io::Error::other("the batches don't fit in front of the log").into());
                }
                if self.epochs.last().is_none_or(|(epoch, _)| *epoch < header.partition_leader_epoch) {
                    self.epochs.push((header.partition_leader_epoch, header.base_offset));
                }
                self.has_gaps |= std::mem::replace(&mut next, header.next_offset()) < header.base_offset;
                writer.keep(&batch)?;
            }
        }
        self.has_gaps |= next < self.end;
        self.sizes = writer.finish(aborted)?.expect("the file was created");
        Ok(())
    }
}

impl Drop for EarlierSegment {
    fn drop(&mut self) {
        segment_writer::discard(&self.dir, &self.shared, &self.segment);
    }
}

impl Log {
    /// Puts the leader epochs of repaired batches in front of those that the log knows, durably. Does nothing if the
    /// log was truncated since they were read.
    pub fn restore_first_epochs(&mut self, first: FirstEpochs) -> io::Result<()> {
        if !self.shared.sealed().may_finish(self.files(), first.truncations) {
            return Ok(());
        }

        let mut epochs = first.epochs;
        for start in self.epochs.starts() {
            epochs.assign(start.epoch, start.start_offset);
        }
        epochs.truncate_below(self.shared.log_start_offset());
        // No checksum covers the epoch of a batch.
        if self.epochs.starts().iter().any(|start| epochs.at(start.start_offset) != start.epoch) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "a repaired batch has a later leader epoch"));
        }

        self.dir.watch(epochs.store(self.dir.disk(), &self.path(), Durable::Yes))?;
        self.epochs = epochs;
        self.epoch_reader.publish(&self.epochs);
        Ok(())
    }

    /// Begins a segment for `offsets`, which end where the log's first segment begins.
    pub fn earlier_segment(&self, offsets: Range<Offset>) -> EarlierSegment {
        let sizes = ClosedSegmentSizes::unindexed(offsets.start, 0);
        EarlierSegment {
            dir: Arc::clone(&self.dir),
            shared: Arc::clone(&self.shared),
            segment: Arc::new(Segment::closed(self.files(), &sizes)),
            index_interval_bytes: self.config.index_interval_bytes,
            end: offsets.end,
            sizes,
            epochs: Vec::new(),
            has_gaps: false,
        }
    }

    /// Puts `earlier` in front of the log, and lowers the log's start to `start` or to that of `earlier`, durably.
    /// `producers` has the transactions that are open at its beginning. Does nothing if the log's start has moved.
    pub fn prepend(&mut self, earlier: &EarlierSegment, producers: &ProducerReplay, start: Offset) -> io::Result<()> {
        let (shared, base) = (Arc::clone(&self.shared), earlier.sizes.base_offset);
        let (sealed, list) = (shared.sealed(), shared.segments.load_full());
        let fits = list.all()[0].base_offset == earlier.end && shared.log_start_offset() == earlier.end;
        if !fits || start >= earlier.end || !sealed.may_compact(self.files()) {
            return Ok(());
        }
        let (disk, path, start) = (self.dir.disk(), self.path(), start.max(base));
        if earlier.has_gaps {
            offset_gaps::allow_below(disk, &path, earlier.end)?;
        }
        let mut epochs = LeaderEpochs::default();
        let own = self.epochs.starts().iter().map(|one| (one.epoch, one.start_offset));
        earlier.epochs.iter().copied().chain(own).for_each(|(epoch, offset)| _ = epochs.assign(epoch, offset));
        epochs.truncate_below(start);
        self.dir.watch(epochs.store(disk, &path, Durable::Yes))?;
        self.dir.watch(snapshot::store(&producers.0, disk, &path, base, Durable::Yes))?;
        for extension in EXTENSIONS {
            let written = cleaned_path(&path, base, extension);
            if extension == files::LOG || disk.exists(&written)? {
                disk.rename(&written, &files::path(&path, base, extension))?;
            }
        }
        self.dir.watch_sync(disk.sync_dir(&path))?;
        self.dir.checkpoints().note_log_start_offset(self.name(), start)?;
        self.dir.checkpoints().write_checkpoints()?;
        (self.epochs, self.durable_start) = (epochs, start);
        self.epoch_reader.publish(&self.epochs);
        let first = Arc::new(Segment::compacted(self.files(), &earlier.sizes));
        shared.segments.store(Arc::new(SegmentList::new([&[first], list.all()].concat())));
        shared.set_log_start_offset(start);
        Ok(())
    }
}

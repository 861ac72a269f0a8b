//! Checks old segments for damage.
//!
//! A check reads the disk, not the page cache, and marks the holes that it finds: reading them is an error, and
//! everything around them is served. Its result is a [`DamagedSegment`], which [`crate::repair`] writes again. Only
//! sealed segments on the disk are repaired, so an `active_segment` is sealed if it is damaged.
//!
//! Everything here runs without the lock on the log. Appends, readers, retention and moves don't wait for it.

mod active_segment;
mod damaged_ranges;
mod known_damage;
mod progress_checkpoint;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use config_types::log::LogConfig;
use host::DirectFile;
use record::{Offset, ProducerId};

use crate::compaction::IoThrottle;
use crate::files::{self, offset_gaps};
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::LogDir;
use crate::reader::LogReader;
use crate::recovery;
use crate::segment::{Damage, MissingBatches, Segment};
use damaged_ranges::SegmentDamageReport;

pub(crate) use damaged_ranges::Hole;
pub use known_damage::SealedSegment;

/// A log whose old segments are to be checked and repaired. [`crate::Log::scrub`] creates it.
#[derive(Debug)]
pub struct LogScrub {
    pub(crate) reader: LogReader,
    pub(crate) dir: Arc<LogDir>,
    pub(crate) config: Arc<LogConfig>,
    pub(crate) epochs: LeaderEpochs,
    /// The first offset of each producer's open transaction.
    pub(crate) open_transactions: BTreeMap<ProducerId, Offset>,
    /// The end of the log at the time of `open_transactions`.
    pub(crate) end: Offset,
}

/// A sealed segment in which a check has found damage.
#[derive(Debug)]
pub struct DamagedSegment {
    pub(crate) segment: Arc<Segment>,
    /// The base offset of the next segment.
    pub(crate) end: Offset,
    /// The parts that neither the disk nor the page cache has, in ascending order.
    pub(crate) holes: Vec<Hole>,
    /// The base offset of an intact batch with a damaged leader epoch.
    pub(crate) wrong_epoch: Option<Offset>,
    /// The log start offset at the time of the check.
    pub(crate) log_start: Offset,
    /// The number of truncations of the log before the check began.
    pub(crate) truncations: u64,
}

impl DamagedSegment {
    /// Returns the first offset that the segment may have.
    pub fn base_offset(&self) -> Offset {
        self.segment.base_offset
    }

    /// Returns the offsets of the records that the segment has lost, unless they are deleted anyway.
    pub fn lost_offsets(&self) -> impl Iterator<Item = Range<Offset>> {
        let needed = self.holes.iter().map(|hole| hole.offsets.start.max(self.log_start)..hole.offsets.end);
        needed.filter(|offsets| !offsets.is_empty())
    }
}

impl LogScrub {
    /// Reads the segment at `base_offset` from the disk, and verifies its batches. Returns `None` if it needs no
    /// repair, or has left the log. From then on, reading lost records fails with [`crate::ReadError::Corrupt`].
    pub fn check(&self, base_offset: Offset, pace: IoThrottle<'_>) -> io::Result<Option<DamagedSegment>> {
        // Read first, so that a repair notices any truncation since.
        let truncations = self.reader.shared().sealed().truncations;
        let Some((segment, end)) = self.find(base_offset) else { return Ok(None) };
        let Some(SegmentDamageReport { on_disk, holes, wrong_epoch }) = self.survey(&segment, end, pace)? else {
            return Ok(None);
        };
        let log_start = self.reader.log_start_offset();
        let is_intact = on_disk.iter().all(|hole| hole.offsets.end <= log_start) && wrong_epoch.is_none();
        if is_intact && !segment.needs_repair() {
            return Ok(None);
        }
        let marked = self.mark(segment, &holes);
        Ok(marked.map(|segment| DamagedSegment { segment, end, holes, wrong_epoch, log_start, truncations }))
    }

    /// Returns the sealed segment at `base_offset` with the base offset of the next one, if all its records are on
    /// disk.
    fn find(&self, base_offset: Offset) -> Option<(Arc<Segment>, Offset)> {
        let list = self.reader.segment_list();
        let pair = list.all().windows(2).find(|pair| pair[0].base_offset == base_offset)?;
        let end = pair[1].base_offset;
        (end <= self.reader.durable_end().offset).then(|| (Arc::clone(&pair[0]), end))
    }

    /// Finds the damaged parts of a segment that ends at the offset `end`. Returns `None` if the segment has left the
    /// log.
    fn survey(
        &self,
        segment: &Arc<Segment>,
        end: Offset,
        pace: IoThrottle<'_>,
    ) -> io::Result<Option<SegmentDamageReport>> {
        let (disk, log) = (self.dir.disk(), segment.files().dir());
        let file = {
            // A compaction may give the name to another file.
            let _sealed = self.reader.shared().sealed();
            if !self.reader.segment_list().has(segment) {
                return Ok(None);
            }
            match DirectFile::open(disk, &files::path(log, segment.base_offset, files::LOG)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    segment.look_for_file();
                    None
                }
                file => Some(file?),
            }
        };
        if file.is_none() && segment.missing() != Some(MissingBatches::File) {
            return Ok(None);
        }
        let may_have_gaps = offset_gaps::are_allowed(disk, log)?;
        SegmentDamageReport::of(segment, end, file.as_ref(), may_have_gaps, &self.epochs, pace).map(Some)
    }

    /// Notes the holes of a segment, for readers and for the next start. Returns the segment's new value; `None` if it
    /// has left the log meanwhile, so that its bytes may have changed while they were read.
    fn mark(&self, segment: Arc<Segment>, holes: &[Hole]) -> Option<Arc<Segment>> {
        let damage = |Hole { positions, .. }: &Hole| Damage {
            segment: segment.base_offset,
            position: positions.start,
            len: positions.end - positions.start,
        };
        // Missing batches that are known have their own rule for readers.
        let is_new = |hole: &&Hole| !hole.positions.is_empty() || segment.missing().is_none();
        let damage: Vec<Damage> = holes.iter().filter(is_new).map(damage).collect();
        if segment.missing() == Some(MissingBatches::File) || segment.damage() == damage {
            return self.reader.segment_list().has(&segment).then_some(segment);
        }
        if !damage.is_empty()
            && let Err(error) = recovery::store_damage(&self.dir, &self.config, &segment, &damage)
        {
            tracing::warn!(log = self.reader.log_name(), %error,
                "the list of damaged bytes could not be stored for the next start");
        }
        // A new value, because readers use the damage of a segment without a lock.
        let (shared, marked) = (self.reader.shared(), Arc::new(segment.with_other_damage(damage)));
        // Held until the list is replaced, so that no compaction or retention takes the segment in between.
        let sealed = shared.sealed();
        if !sealed.may_compact(segment.files()) || !shared.segments.load().has(&segment) {
            return None;
        }
        shared.segments.rcu(|list| {
            // Only a roll may change the list meanwhile. It adds a segment at the end.
            let replaced = std::slice::from_ref(&segment);
            list.replacing(replaced, &marked).expect("no segment leaves the list while its names are locked")
        });
        Some(marked)
    }
}

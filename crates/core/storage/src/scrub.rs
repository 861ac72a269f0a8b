//! Checks old segments for damage, and repairs them with the records of another replica.
//!
//! ```text
//! check    00.log on the disk, not in the page cache ---> damage? ---> the lost records are marked: reading them is
//!                                                                      an error, and everything around them is served
//! repair   the valid batches of 00.log   --\
//!          the batches of another replica --+--> 00.log.cleaned --> 00.log; the damaged file goes to quarantine/
//! ```
//!
//! - Only sealed segments are repaired, and only if they are on disk. An [`active_segment`] is sealed if it is damaged.
//! - Nothing that can be read is given up, and no damaged file is deleted.
//! - Only an [`unclean_repair`] continues without the records that no replica has.
//! - Replicas are compared by offsets, not by bytes, because each of them is compacted on its own
//!   ([`restore_records`]).
//! - No deleted key comes back, even if no replica has its tombstone any more ([`lost_tombstones`]).
//! - Transactions get the results that the repaired batches give them ([`transaction_audit`]).
//! - The files are replaced as by a compaction ([`crate::compaction::segment_swap`]), so a crash leaves the damaged
//!   segment or the repaired one.
//!
//! Everything here runs without the lock on the log. Appends, readers, retention and moves don't wait for it.

mod active_segment;
mod clean_repair;
mod damaged_ranges;
mod error;
mod foreign_result;
mod intact_records;
mod lost_markers;
mod lost_tombstones;
mod needed_markers;
mod overwritten_file;
mod progress_checkpoint;
mod repair;
mod repair_options;
mod replica_reader;
mod restore_records;
mod salvage;
mod salvaged_batches;
mod salvaged_transactions;
mod transaction_audit;
mod transaction_evidence;
mod unclean_repair;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use config_types::log::LogConfig;
use host::DirectFile;
use record::{Offset, ProducerId};

use crate::compaction::IoThrottle;
use crate::files::open_files::ReadMode;
use crate::files::{self, offset_gaps, repair_list};
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::LogDir;
use crate::producers::LastProducerBatches;
use crate::reader::LogReader;
use crate::recovery;
use crate::segment::{Damage, MissingBatches, Segment};
use damaged_ranges::SegmentDamageReport;
use repair::SegmentRepair;

pub use damaged_ranges::LostRecords;
pub use error::SegmentRepairError;
pub use repair_options::{AnnounceLoss, ReadReplica, RepairSourceRecords, SalvageReplicas, SegmentRepairOptions};
pub use salvaged_batches::SalvagedBatches;
pub use transaction_audit::TransactionAudit;

/// A log whose old segments are to be checked and repaired. [`crate::Log::scrub`] creates it.
#[derive(Debug)]
pub struct LogScrub {
    pub(crate) reader: LogReader,
    pub(crate) dir: Arc<LogDir>,
    pub(crate) config: Arc<LogConfig>,
    pub(crate) last_batches: LastProducerBatches,
    pub(crate) epochs: LeaderEpochs,
    /// The first offset of each producer's open transaction.
    pub(crate) open_transactions: BTreeMap<ProducerId, Offset>,
    /// The end of the log at the time of `open_transactions`.
    pub(crate) end: Offset,
    /// `true` if any producer has an open transaction, or has ended one.
    pub(crate) has_transactions: bool,
}

/// A segment that takes no more batches, and whose records are all on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SealedSegment {
    /// The first offset that the segment may have.
    pub base_offset: Offset,
    /// The size of the segment's file of batches in bytes.
    pub bytes: u32,
    /// `true` if the segment is known to be damaged.
    pub is_damaged: bool,
    /// `true` if a search for aborted transactions has met damage in the segment, which no check has located yet.
    pub needs_check: bool,
}

impl LogReader {
    /// Returns the sealed segments of the log whose records are on disk and were not deleted.
    pub fn sealed_segments(&self) -> Vec<SealedSegment> {
        let (list, durable_end) = (self.segment_list(), self.durable_end().offset);
        let pairs = list.from(self.log_start_offset()).windows(2);
        let durable = pairs.take_while(|pair| pair[1].base_offset <= durable_end).map(|pair| &pair[0]);
        let describe = |segment: &Arc<Segment>| SealedSegment {
            base_offset: segment.base_offset,
            bytes: segment.sealed_size().unwrap_or_default(),
            is_damaged: segment.is_damaged(),
            needs_check: segment.is_suspect() && !segment.is_damaged(),
        };
        durable.map(describe).collect()
    }

    /// Marks the sealed segments as damaged whose files somebody has removed. Blocks, but reads no file.
    pub fn look_for_files(&self) {
        self.segment_list().from(self.log_start_offset()).iter().for_each(|segment| segment.look_for_file());
    }

    /// Returns whether the segment that takes the appends is known to be damaged.
    pub fn has_damaged_active_segment(&self) -> bool {
        self.segment_list().all().last().is_some_and(|active| !active.damage().is_empty())
    }

    /// Returns whether the active segment must be sealed, because it is like one that [`SealedSegment::needs_check`].
    pub fn active_segment_needs_check(&self) -> bool {
        self.segment_list().all().last().is_some_and(|active| active.is_suspect() && !active.is_damaged())
    }

    /// Returns whether the segment with `offset` is known to be damaged.
    pub fn has_known_damage(&self, offset: Offset) -> bool {
        self.segment_list().from(offset).first().is_some_and(|segment| segment.is_damaged())
    }

    /// Returns whether the file of the segment with `offset` is known to be overwritten with another version.
    pub fn is_overwritten(&self, offset: Offset) -> bool {
        self.segment_list().from(offset).first().is_some_and(|segment| segment.is_overwritten())
    }

    /// Returns whether the overwritten segment at `base_offset` has a file of the right size again. Blocks.
    pub fn has_right_file_again(&self, base_offset: Offset) -> bool {
        let list = self.segment_list();
        let [segment, next, ..] = list.from(base_offset) else { return false };
        segment.is_overwritten() && segment.has_listed_size(next.base_offset).unwrap_or(false)
    }

    /// Returns the number of segments that are known to be damaged, or whose files readers refuse.
    pub fn damaged_segments(&self) -> usize {
        let list = self.shared().segments.load();
        list.all().iter().filter(|segment| segment.is_suspect() || segment.is_refused()).count()
    }
}

impl LogScrub {
    /// Returns the offset below which this value knows the transactions of the log.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// Marks the segments as overwritten whose files readers have refused, unless the right ones are back. Also notes
    /// the new sizes of those that were overwritten again. Blocks.
    pub fn mark_changed_files(&self) {
        let list = self.reader.segment_list();
        for pair in list.all().windows(2).filter(|pair| pair[0].is_refused() || pair[0].is_overwritten()) {
            // Another file may have got the name. After an error the segment stays as it is until the next call.
            pair[0].close_files();
            if pair[0].is_overwritten() || pair[0].checked_len(ReadMode::MayBlock).is_err() {
                let _ = self.mark_if_overwritten(&pair[0], pair[1].base_offset);
            }
        }
    }

    /// Reads the segment at `base_offset` from the disk, and verifies its batches. Returns `None` if they are valid, or
    /// if the segment has left the log.
    ///
    /// From then on, reading lost records fails with [`crate::ReadError::Corrupt`]. The list of them is empty if the
    /// page cache still has what the disk has lost. In any case [`LogScrub::repair`] is the next step.
    pub fn check(&self, base_offset: Offset, pace: IoThrottle<'_>) -> io::Result<Option<Vec<LostRecords>>> {
        let Some((segment, end)) = self.find(base_offset) else { return Ok(None) };
        if segment.is_overwritten() || self.mark_if_overwritten(&segment, end)? {
            return Ok(Some(vec![LostRecords::all_of(&segment, end)]));
        }
        let Some(SegmentDamageReport { mut on_disk, lost, wrong_epoch }) = self.survey(&segment, end, pace)? else {
            return Ok(None);
        };
        if segment.missing() == Some(MissingBatches::File) {
            return Ok(Some(lost));
        }
        let start = self.reader.log_start_offset();
        on_disk.retain(|records| records.offsets.end > start);
        let needs_repair = !on_disk.is_empty() || wrong_epoch.is_some() || segment.transactions.is_doubtful();
        Ok((needs_repair && self.mark(&segment, &lost)).then_some(lost))
    }

    /// Writes the segment at `base_offset` again: with all batches that can still be read, and those of another replica
    /// in place of the lost ones. Returns the path of the damaged file, which is kept in the directory `quarantine`.
    ///
    /// # Errors
    /// The segment is as before after any error. After an error of a write the log directory has failed.
    pub fn repair(&self, base_offset: Offset, run: &SegmentRepairOptions<'_>) -> Result<PathBuf, SegmentRepairError> {
        // Records that are not committed may differ between the replicas.
        self.with_repair(base_offset, run, !self.reader.is_overwritten(base_offset), |repair| {
            if self.reader.has_right_file_again(base_offset) {
                match repair.accept_file() {
                    Err(SegmentRepairError::MoreDamage { .. }) => {}
                    accepted => return accepted,
                }
            }
            match repair.lost.last() {
                Some(lost) if lost.offsets.end > run.stable => Err(SegmentRepairError::Unstable),
                _ => repair.run(),
            }
        })
    }

    /// Repairs like [`LogScrub::repair`], but calls `salvage` where `run.replica` fails with `NotFound`, and leaves
    /// out what that doesn't find. Also returns those offsets. The records need not be committed, because their damage
    /// may hold up the followers. Accepts the batches of an overwritten file where no other replica has any.
    ///
    /// # Errors
    /// A replica fails in another way, the segment has changed, or the disk fails. The segment is then as before.
    pub fn repair_uncleanly(
        &self,
        base_offset: Offset,
        run: &SegmentRepairOptions<'_>,
        salvage: SalvageReplicas<'_>,
        announce: AnnounceLoss<'_>,
    ) -> Result<(PathBuf, Vec<Range<Offset>>), SegmentRepairError> {
        self.with_repair(base_offset, run, true, |repair| {
            let with_own_file = |offsets: &_| {
                let others = salvage(offsets)?;
                Ok(SalvagedBatches {
                    bytes: overwritten_file::earliest(others.bytes, self.salvage(offsets)?.bytes),
                    ..others
                })
            };
            let salvage = if repair.segment.is_overwritten() { &with_own_file } else { salvage };
            unclean_repair::run(repair, (salvage, announce))
        })
    }

    /// Calls `work` with a repair. Unless that `uses_file`, all records of the segment count as lost.
    fn with_repair<T>(
        &self,
        base_offset: Offset,
        run: &SegmentRepairOptions<'_>,
        uses_file: bool,
        work: impl FnOnce(&SegmentRepair<'_>) -> Result<T, SegmentRepairError>,
    ) -> Result<T, SegmentRepairError> {
        let (segment, end) = self.find(base_offset).ok_or(SegmentRepairError::GivenUp)?;
        // The check may have seen the file while somebody was writing it.
        if self.mark_if_overwritten(&segment, end)? {
            return Err(SegmentRepairError::GivenUp);
        }
        let shared = self.reader.shared();
        // Read before the survey, so that the swap notices any truncation during the repair.
        let truncations = {
            let sealed = shared.sealed();
            if self.dir.failed() || !sealed.may_compact(segment.files()) {
                return Err(SegmentRepairError::GivenUp);
            }
            sealed.truncations
        };
        let (lost, wrong_epoch) = if uses_file {
            // The result of the check may be old, and the damage may have grown.
            let survey = self.survey(&segment, end, run.pace)?.ok_or(SegmentRepairError::GivenUp)?;
            (survey.lost, survey.wrong_epoch)
        } else {
            (vec![LostRecords::all_of(&segment, end)], None)
        };
        let segment = if uses_file { self.with_all_marked(segment, &lost)? } else { segment };
        let LogScrub { reader, dir, config, last_batches, epochs, .. } = self;
        let compacted_to = dir.compacted_to(&reader.log_name())?.unwrap_or_default();
        let given_up = &repair_list::offsets(dir.disk(), segment.files().dir())?;
        let (segment, lost) = (&segment, &lost[..]);
        work(&SegmentRepair {
            reader,
            dir,
            config,
            last_batches,
            epochs,
            run,
            segment,
            end,
            lost,
            given_up,
            wrong_epoch,
            compacted_to,
            truncations,
            has_transactions: self.has_transactions,
            still_open: &self.open_transactions,
        })
    }

    /// Returns `segment`, or its new value if some of the `lost` records were not marked yet. No check reads a segment
    /// that is known to be damaged, and a repair would stop at such bytes.
    fn with_all_marked(&self, segment: Arc<Segment>, lost: &[LostRecords]) -> Result<Arc<Segment>, SegmentRepairError> {
        let is_marked = |LostRecords { positions, .. }: &LostRecords| {
            positions.is_empty()
                || segment
                    .damage()
                    .iter()
                    .any(|known| known.position <= positions.start && positions.end <= known.end())
        };
        if segment.is_overwritten() || segment.is_removed() || lost.iter().all(is_marked) {
            return Ok(segment);
        }
        let marked = self.mark(&segment, lost).then(|| self.find(segment.base_offset)).flatten();
        marked.map(|(marked, _)| marked).ok_or(SegmentRepairError::GivenUp)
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
            if !self.reader.segment_list().all().iter().any(|one| Arc::ptr_eq(one, segment)) {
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

    /// Notes which records of a segment are lost, for readers and for the next start. Returns `false` if the segment
    /// has left the log meanwhile, so that its bytes may have changed while they were read.
    fn mark(&self, segment: &Arc<Segment>, lost: &[LostRecords]) -> bool {
        let damage = |LostRecords { positions, .. }: &LostRecords| Damage {
            segment: segment.base_offset,
            position: positions.start,
            len: positions.end - positions.start,
        };
        let damage: Vec<Damage> = lost.iter().map(damage).collect();
        if !damage.is_empty()
            && let Err(error) = recovery::store_damage(&self.dir, &self.config, segment, &damage)
        {
            tracing::warn!(log = self.reader.log_name(), %error,
                "the list of damaged bytes could not be stored for the next start");
        }
        self.publish(segment, segment.with_other_damage(damage))
    }

    /// Marks `segment`, which ends at the offset `end`, if its file was overwritten while the log was open.
    fn mark_if_overwritten(&self, segment: &Arc<Segment>, end: Offset) -> io::Result<bool> {
        let (disk, log) = (self.dir.disk(), segment.files().dir());
        // The survey reports a file that can't be read.
        let found = disk.metadata_len(&files::path(log, segment.base_offset, files::LOG)).ok();
        let Some(found) = found.and_then(|len| u32::try_from(len).ok()) else { return Ok(false) };
        if segment.is_overwritten() {
            return Ok(Some(found) != segment.sealed_size() && self.publish(segment, segment.as_overwritten(found)));
        }
        // If a compaction has changed the file, the segment has left the log.
        let is_marked = segment.if_overwritten_since(found, end)?.is_some_and(|marked| self.publish(segment, marked));
        if is_marked {
            segment.report_overwritten();
        }
        Ok(is_marked)
    }

    /// Puts `marked` in the place of `segment`, because readers use the damage of a segment without a lock. Returns
    /// `false` if the segment has left the log.
    fn publish(&self, segment: &Arc<Segment>, marked: Segment) -> bool {
        let (shared, replaced, marked) = (self.reader.shared(), std::slice::from_ref(segment), Arc::new(marked));
        // Held until the list is replaced, so that no compaction or retention takes the segment in between.
        let sealed = shared.sealed();
        if !sealed.may_compact(segment.files()) || shared.segments.load().replacing(replaced, &marked).is_none() {
            return false;
        }
        shared.segments.rcu(|list| {
            // Only a roll may change the list meanwhile. It adds a segment at the end.
            list.replacing(replaced, &marked).expect("no segment leaves the list while its names are locked")
        });
        true
    }
}

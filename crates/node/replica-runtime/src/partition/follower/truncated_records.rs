//! Decides what becomes of the records that a follower removes from its log.
//!
//! | records | what happens |
//! |---|---|
//! | The leader lacks them, and they are known not to be committed | deleted |
//! | The leader lacks them, and they may be committed | moved to `quarantine/` |
//! | The same, if they are committed or older than a doubtful election | also noted as a loss, for the operator |
//! | The follower copies them again, because of damage or compaction | kept in `previous/` until that is done |
//! | The leader has deleted them, by retention or DeleteRecords | deleted |

use std::path::PathBuf;
use std::sync::Arc;

use deletion::Reason;
use record::planted::{self, Bug};
use record::{LeaderEpoch, Offset, ReplicatedBatches, Timestamp};
use replica::{InitialReplicaCopy, has_gap};
use storage::{AppendError, CompactionSettings, Log, LossKind, LossNote, ReadOptions, SegmentsBeforeRecopy};

use crate::partition::replication::FollowerState;

/// The files that leave a follower's log by one change.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct RemovedSegmentFiles {
    /// The renamed files of whole segments, which the caller removes after `file.delete.delay.ms`.
    pub files: Vec<PathBuf>,
    /// The directory that has got records which may be committed, and which the leader lacks.
    pub quarantined: Option<PathBuf>,
    /// `true` if the log has started over, to copy all records again.
    pub is_recopied: bool,
    /// The leader epoch of the first record, if the records count as a loss. A later election was unclean then.
    pub lost_epoch: Option<LeaderEpoch>,
}

impl RemovedSegmentFiles {
    pub(super) fn deleted(files: Vec<PathBuf>) -> RemovedSegmentFiles {
        RemovedSegmentFiles { files, ..RemovedSegmentFiles::default() }
    }
}

/// Removes the records from `to` on, which the leader lacks. `high_watermark` is that of the follower.
pub fn truncate(
    log: &mut Log,
    copy: &mut FollowerState,
    to: Offset,
    high_watermark: Offset,
) -> Result<RemovedSegmentFiles, AppendError> {
    let (reader, noted) = (log.reader(), log.may_be_committed()?);
    let (start, end) = (reader.log_start_offset(), reader.end().offset);
    // The high watermark alone may be too low: after a crash it comes from an old checkpoint.
    let committed = high_watermark.max(copy.may_be_committed).max(noted).min(end);
    let was_compacted =
        start < end && log.dir().checkpoints().compacted_to(log.name())?.is_some_and(|compacted| compacted > to);
    let reason = Reason::LeaderLacks(copy.leader);
    // Records that may have been acknowledged are never deleted: this replica may have their last copy.
    let mut removed = if (to.max(start) < committed || was_compacted) && !planted::is(Bug::NothingIsQuarantined) {
        let (first, epoch) = (to.max(start), log.epoch_at(to.max(start)));
        // A leader that was in sync has all committed records, so only these others can have lost any.
        let is_loss = first < high_watermark.min(end) || first < committed && epoch < copy.doubtful_epoch;
        let (dir, files) = if is_loss {
            // After an earlier truncation, more than this batch is lost.
            let is_first = !log.dir().losses().has_loss_note(log.name());
            copy.lost_batch = only_batch(log, first).filter(|_| is_first);
            let note = LossNote { log: log.name().to_owned(), kind: LossKind::Truncated, end };
            Arc::clone(log.dir()).losses().note_loss(note, || log.delete_for(&reason).truncate_to_quarantine(to))?
        } else {
            log.delete_for(&reason).truncate_to_quarantine(to)?
        };
        RemovedSegmentFiles { files, quarantined: Some(dir), is_recopied: false, lost_epoch: is_loss.then_some(epoch) }
    } else {
        RemovedSegmentFiles::deleted(log.delete_for(&reason).truncate_to(to)?)
    };
    let end = reader.end().offset;
    (copy.may_be_committed, copy.is_noted) = (copy.may_be_committed.min(end), false);
    if noted > end {
        // With the higher offset, a later truncation only keeps more than it must.
        let _ = log.note_may_be_committed(end);
    }
    // The removed records have replaced older ones, which are the last ones of their keys again.
    if was_compacted && end > start {
        removed.files.extend(start_recopy(log, copy, start)?.files);
        removed.is_recopied = true;
    }
    Ok(removed)
}

/// Returns the end offset and the checksum of the batch at `offset` if it is the last one of the log.
fn only_batch(log: &Log, offset: Offset) -> Option<(Offset, u32)> {
    let (reader, finds_aborted) = (log.reader(), false);
    let listing = reader.list_batches(offset..offset + 1, ReadOptions::up_to(reader.end()), finds_aborted).ok()?;
    let header = listing.batches.first()?.header;
    (header.next_offset() == reader.end().offset).then_some((header.next_offset(), header.crc))
}

/// Withdraws the note about a lost batch if the leader's `batches` begin with the same records. Returns whether it did.
/// The logs then differed only in the leader epoch of that batch, which no checksum protects from damage.
pub fn withdraw_loss(log: &Log, copy: &mut FollowerState, batches: &ReplicatedBatches<'_>) -> bool {
    let Some((end, crc)) = copy.lost_batch.take_if(|_| !batches.is_empty()) else { return false };
    let is_back = batches.iter().next().is_some_and(|one| (one.header().next_offset(), one.header().crc) == (end, crc));
    is_back
        && log
            .dir()
            .losses()
            .withdraw_loss(&LossNote { log: log.name().to_owned(), kind: LossKind::Truncated, end })
            .is_ok()
}

/// Returns whether the follower of a compacted topic must copy its log again instead of appending `batches`, because it
/// may have missed tombstones or markers. `epoch` is the present leader epoch.
pub fn may_miss_deletions(
    log: &Log,
    copy: &mut FollowerState,
    batches: &ReplicatedBatches<'_>,
    (epoch, rules): (LeaderEpoch, &CompactionSettings),
    now: Timestamp,
) -> bool {
    if batches.is_empty() || planted::is(Bug::CompactionOutrunsReplicas) {
        return false;
    }
    let reader = log.reader();
    let end = reader.end().offset;
    copy.fresh = match end == reader.log_start_offset() {
        true => Some(InitialReplicaCopy::new(epoch, now)),
        false if copy.is_in_sync => None,
        false => copy.fresh.map(|fresh| fresh.advance(now)),
    };
    let may_pass = copy.fresh.is_some_and(|fresh| fresh.may_pass_gaps(epoch, rules.delete_retention_ms));
    // The leader's salvage may have given up more than this, and the follower may still have that.
    !may_pass && (has_gap(end, batches.iter().map(|batch| *batch.header())) || has_salvage_marker(batches))
}

/// Returns whether one of `batches` stands in the place of records that a salvage has given up.
pub fn has_salvage_marker(batches: &ReplicatedBatches<'_>) -> bool {
    batches.iter().any(|batch| record::given_up_offsets(&batch).is_some())
}

/// Empties the log, so that the follower copies it again from `start` on.
pub fn start_recopy(
    log: &mut Log,
    copy: &mut FollowerState,
    start: Offset,
) -> Result<RemovedSegmentFiles, AppendError> {
    // Set first, because a failure may leave old segments behind.
    copy.may_have_previous = true;
    let files = log.delete_for(&Reason::CopyAgain(copy.leader)).start_recopy(start)?;
    // The replica lacks committed records, whatever its cluster metadata says so far.
    let FollowerState { leader, doubtful_epoch, withdrawal, .. } = *copy;
    *copy = FollowerState { leader, doubtful_epoch, withdrawal, ..FollowerState::new(Offset(0)) };
    Ok(RemovedSegmentFiles { files, is_recopied: true, ..RemovedSegmentFiles::default() })
}

/// Gives up the old segments of a log that is copied again, if they are no longer needed. `has_all` says that the
/// leader has no more records.
pub fn settle(log: &mut Log, copy: &mut FollowerState, has_all: bool) -> Result<RemovedSegmentFiles, AppendError> {
    if !copy.may_have_previous {
        return Ok(RemovedSegmentFiles::default());
    }
    let previous = log.settle_previous(has_all)?;
    copy.may_have_previous = previous == SegmentsBeforeRecopy::Needed;
    Ok(match previous {
        SegmentsBeforeRecopy::Needed => RemovedSegmentFiles::default(),
        SegmentsBeforeRecopy::Gone(files) => RemovedSegmentFiles::deleted(files),
        SegmentsBeforeRecopy::Quarantined(dir) => {
            RemovedSegmentFiles { quarantined: Some(dir), ..RemovedSegmentFiles::default() }
        }
    })
}

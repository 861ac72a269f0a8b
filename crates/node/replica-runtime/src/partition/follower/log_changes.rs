//! Carries out the changes by which a follower removes records from its log.

use std::path::PathBuf;
use std::sync::Arc;

use deletion::Reason;
use record::{BrokerId, Offset};
use replica::{BatchFingerprint, Fate, Follower, LogChange};
use storage::{AppendError, Log, LossKind, LossNote, ReadOptions};

use crate::partition::Partition;

/// The removal of records from the end of a follower's log.
#[derive(Debug, PartialEq, Eq)]
pub struct Truncation {
    /// The end of the log before.
    pub from: Offset,
    /// The end of the log now.
    pub to: Offset,
    /// `true` if records below the high watermark were removed.
    pub lost_committed: bool,
    /// The files that have left the log.
    pub removed: RemovedSegmentFiles,
}

/// The files that leave a follower's log by one change.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct RemovedSegmentFiles {
    /// The renamed files of whole segments, which the caller removes after `file.delete.delay.ms`.
    pub files: Vec<PathBuf>,
    /// The directory that has got records which may be committed, and which the leader lacks.
    pub quarantined: Option<PathBuf>,
    /// `true` if the log has started over, to copy all records again.
    pub is_recopied: bool,
}

impl Truncation {
    /// Returns the result for a log that still ends at `end`.
    pub(super) fn none(end: Offset) -> Truncation {
        Truncation { from: end, to: end, lost_committed: false, removed: RemovedSegmentFiles::default() }
    }
}

impl RemovedSegmentFiles {
    pub(super) fn deleted(files: Vec<PathBuf>) -> RemovedSegmentFiles {
        RemovedSegmentFiles { files, quarantined: None, is_recopied: false }
    }

    pub(super) fn quarantined(dir: PathBuf, files: Vec<PathBuf>) -> RemovedSegmentFiles {
        RemovedSegmentFiles { files, quarantined: Some(dir), is_recopied: false }
    }
}

impl Partition {
    /// Makes `change`, and the change that the `follower` wants after it. The caller holds the lock of the `log`.
    pub(super) fn change_log(
        &self,
        log: &mut Log,
        follower: &mut Follower,
        change: LogChange,
    ) -> Result<Truncation, AppendError> {
        let before = self.log_offsets();
        let removed = self.make_changes(log, follower, change);
        let end = self.reader.end().offset;

        // Also after an error, because a failed change may have removed a part.
        if end != before.end || matches!(change, LogChange::Recopy { .. }) {
            self.log.count_truncation();
        }
        if end < before.end {
            self.limit_remote_start(end)?;
        }
        Ok(Truncation { from: before.end, to: end, lost_committed: end < before.high_watermark, removed: removed? })
    }

    fn make_changes(
        &self,
        log: &mut Log,
        follower: &mut Follower,
        change: LogChange,
    ) -> Result<RemovedSegmentFiles, AppendError> {
        let before = self.log_offsets();
        let single_loss = single_loss(log, change);
        let mut removed = self.make_change(log, follower.leader(), change)?;

        let next = follower.handle_changed(change, before, self.log_offsets());
        if let Some(batch) = single_loss {
            follower.handle_single_loss(batch);
        }

        if let Some(next) = next {
            let more = self.make_changes(log, follower, next)?;
            removed.files.extend(more.files);
            removed.is_recopied |= more.is_recopied;
        }
        Ok(removed)
    }

    fn make_change(
        &self,
        log: &mut Log,
        leader: BrokerId,
        change: LogChange,
    ) -> Result<RemovedSegmentFiles, AppendError> {
        match change {
            LogChange::Truncate { to, fate, .. } => truncate(log, to, fate, &Reason::LeaderLacks(leader)),
            LogChange::TruncateDamage => {
                Ok(RemovedSegmentFiles::deleted(log.delete_for(&Reason::CopyAgain(leader)).truncate_damage()?))
            }
            LogChange::Recopy { from, .. } => {
                let files = log.delete_for(&Reason::CopyAgain(leader)).start_recopy(from)?;
                Ok(RemovedSegmentFiles { files, quarantined: None, is_recopied: true })
            }
            LogChange::RestartAt(offset) => {
                self.raise_remote_start(offset);
                let files = log.delete_for(&Reason::LeaderDeleted(leader)).truncate_fully_and_start_at(offset)?;
                Ok(RemovedSegmentFiles::deleted(files))
            }
        }
    }
}

fn truncate(log: &mut Log, to: Offset, fate: Fate, reason: &Reason) -> Result<RemovedSegmentFiles, AppendError> {
    let stored_committed_end = log.may_be_committed()?;
    let removed = match fate {
        Fate::Uncommitted => RemovedSegmentFiles::deleted(log.delete_for(reason).truncate_to(to)?),
        Fate::Quarantined => quarantine(log, to, reason)?,
        Fate::Lost { .. } => {
            let note =
                LossNote { log: log.name().to_owned(), kind: LossKind::Truncated, end: log.reader().end().offset };
            Arc::clone(log.dir()).losses().note_loss(note, || quarantine(log, to, reason))?
        }
    };

    let end = log.reader().end().offset;
    if stored_committed_end > end {
        // With the higher offset, a later truncation only keeps more than it must.
        let _ = log.note_may_be_committed(end);
    }
    Ok(removed)
}

fn quarantine(log: &mut Log, to: Offset, reason: &Reason) -> Result<RemovedSegmentFiles, AppendError> {
    let (dir, files) = log.delete_for(reason).truncate_to_quarantine(to)?;
    Ok(RemovedSegmentFiles::quarantined(dir, files))
}

/// Returns the batch that `change` will remove as lost, if that is the last one of the `log` and its first loss.
fn single_loss(log: &Log, change: LogChange) -> Option<BatchFingerprint> {
    let LogChange::Truncate { fate: Fate::Lost { first, .. }, .. } = change else { return None };
    if log.dir().losses().has_loss_note(log.name()) {
        return None;
    }

    let reader = log.reader();
    let finds_aborted = false;
    let listing = reader.list_batches(first..first + 1, ReadOptions::up_to(reader.end()), finds_aborted).ok()?;
    let batch = BatchFingerprint::from(&listing.batches.first()?.header);
    (batch.end == reader.end().offset).then_some(batch)
}

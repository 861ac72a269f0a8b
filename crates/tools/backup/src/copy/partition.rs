//! Copies the new committed batches of one partition.

use std::ops::Range;
use std::sync::Arc;

use client::{
    Admin, BatchRange, BatchTransfer, CommittedBatches, ConfigResource, FetchedBatches, IdentifiedPartition, OffsetSpec,
};
use host::Clock;
use record::{BatchHeader, LeaderEpoch, Offset, Timestamp};

use super::continuation::{Restart, has_outgrown, is_same_log, may_lack_tombstones};
use super::file_writer::FileWriter;
use super::late_commits::LateCommits;
use super::warning::CopyWarning;
use crate::error::BackupError;
use crate::manifest::{LastBatch, PartitionCopy, has_policy};
use crate::progress::Progress;
use crate::repository::Repository;

/// The maximum number of bytes that one fetch requests.
const FETCH_BYTES: i32 = 4 << 20;

/// The state that the jobs of all partitions share during one run.
pub struct RunContext {
    pub admin: Admin,
    pub repository: Arc<Repository>,
    pub clock: Clock,
    pub progress: Progress,
    pub number: u32,
}

/// The work of one run for one partition.
pub struct PartitionJob {
    pub run: Arc<RunContext>,
    pub partition: IdentifiedPartition,
    /// The log start offset and the end of the stable records in the cut of the run.
    pub bounds: Range<Offset>,
    /// The high watermark before the cut. A transaction with a marker below it is whole in the cut.
    pub early_mark: Offset,
    /// The copy to continue, with the start time of the run that last read the partition.
    pub earlier: Option<(PartitionCopy, Timestamp)>,
    /// `true` if the log begins at the start of `bounds` because its broker has lost the older records.
    pub is_log_lost: bool,
    /// `true` for a repartition topic of Kafka Streams, whose copy needs no records from before the start of `bounds`.
    pub deletes_only_processed: bool,
    /// The topic's `delete.retention.ms`; `None` if the topic is not compacted.
    pub tombstone_retention_ms: Option<i64>,
}

/// The copy of a partition after a run.
#[derive(Default)]
pub struct CopiedPartition {
    pub copy: PartitionCopy,
    /// The reason why the earlier copy was not continued.
    pub restart: Option<Restart>,
    /// The number of records that this run has fetched for the copy.
    pub records: u64,
    /// The size of the batches that this run has fetched for the copy.
    pub bytes: u64,
    pub warnings: Vec<CopyWarning>,
}

impl PartitionJob {
    /// Returns whether all records of the earlier copy have left the cluster, although the last run has seen some.
    pub fn finds_all_expired(&self) -> bool {
        self.earlier.as_ref().is_some_and(|(copy, _)| copy.start < copy.end && copy.end <= self.bounds.start)
    }

    /// Copies the partition. The inner error fails only the topic. The outer error is an I/O error, and ends the run.
    pub async fn run(
        mut self,
        mut transfer: BatchTransfer,
    ) -> Result<(Result<CopiedPartition, BackupError>, BatchTransfer), BackupError> {
        match self.continue_or_restart(&mut transfer).await {
            Err(error @ (BackupError::Io { .. } | BackupError::Store { .. } | BackupError::TakenOver(_))) => Err(error),
            result => Ok((result, transfer)),
        }
    }

    async fn continue_or_restart(&mut self, transfer: &mut BatchTransfer) -> Result<CopiedPartition, BackupError> {
        let mut restart = None;
        if let Some((earlier, complete_at)) = self.earlier.take() {
            restart = self.check(&earlier, transfer).await?;
            if restart.is_none() {
                match self.extend(earlier, Some(complete_at), transfer).await? {
                    Ok(copied) => return Ok(copied),
                    Err(reason) => restart = Some(reason),
                }
            }
        }
        let empty = PartitionCopy { start: self.bounds.start, end: self.bounds.start, ..PartitionCopy::default() };
        let copied = self.extend(empty, None, transfer).await?;
        Ok(CopiedPartition { restart, ..copied.map_err(|_| BackupError::LogChanged(self.partition.name.clone()))? })
    }

    /// Returns the reason why `earlier` can't be continued, if one is known before new records are fetched.
    async fn check(
        &self,
        earlier: &PartitionCopy,
        transfer: &mut BatchTransfer,
    ) -> Result<Option<Restart>, BackupError> {
        if self.bounds.end < earlier.end || self.is_log_lost {
            return Ok(Some(Restart::Truncated));
        }
        // Leader epochs don't show everything: a cluster that is put back to a snapshot gives the same ones again.
        // Its log may have grown to the same end since, so a partition without new offsets is compared too.
        if let Some(last) = earlier.last_batch.filter(|last| last.start >= self.bounds.start) {
            let range = BatchRange { from: last.start, last_epoch: LeaderEpoch::NONE, until: last.end, max_bytes: 1 };
            if let FetchedBatches::Batches(found) = transfer.fetch(&self.partition, range).await?
                && !is_same_log(last, found.last, self.tombstone_retention_ms.is_some())
            {
                return Ok(Some(Restart::Truncated));
            }
        }
        Ok(earlier.may_lack_tombstones.then_some(Restart::Compacted))
    }

    /// Adds the batches up to the end of the bounds to `copy`, or returns the reason why the copy must start over.
    /// `complete_at` is the time of the run that made `copy`; `None` for a new copy.
    async fn extend(
        &self,
        mut copy: PartitionCopy,
        complete_at: Option<Timestamp>,
        transfer: &mut BatchTransfer,
    ) -> Result<Result<CopiedPartition, Restart>, BackupError> {
        let warnings = Vec::from_iter(self.lower_start(&mut copy));
        let files = std::mem::take(&mut copy.files);
        copy.markers_from.get_or_insert(copy.end);
        let is_outgrown = has_outgrown(&files);
        let (mut has_records, begun) = (!files.is_empty(), Timestamp(self.run.clock.now_ms()));
        let mut writer =
            FileWriter::new(Arc::clone(&self.run.repository), self.partition.clone(), self.run.number, files);
        let mut copied = CopiedPartition { copy, warnings, ..CopiedPartition::default() };
        self.raise_start(&mut copied, self.bounds.start);
        let mut late_commits = LateCommits::new(self.early_mark);
        while copied.copy.end < self.bounds.end {
            let read = match self.fetch_next(&mut copied, transfer).await? {
                Ok(read) => read,
                Err(restart) => return writer.abandon().await.map(|()| Err(restart)),
            };
            if let Some(retention_ms) = self.tombstone_retention_ms.filter(|_| read.has_gap && has_records) {
                let now = Timestamp(self.run.clock.now_ms());
                let may_lack = may_lack_tombstones(complete_at.unwrap_or(begun), now, retention_ms);
                if complete_at.is_some() && (may_lack || is_outgrown) {
                    return writer.abandon().await.map(|()| Err(Restart::Compacted));
                }
                copied.copy.may_lack_tombstones |= may_lack;
            }
            if let Some(offsets) = read.skipped.clone().filter(|_| self.tombstone_retention_ms.is_none()) {
                self.note_gap(&mut copied, offsets).await?;
            }
            note_given_up(&mut copied.copy, transfer.given_up());
            has_records |= !read.batches.is_empty();
            self.store(&read, &mut copied, &mut writer, &mut late_commits).await?;
        }
        // The marker of a transaction that an earlier run has copied may still lie behind an open one.
        let is_still_late = copied.copy.has_late_commit && self.bounds.end < self.early_mark;
        copied.copy.has_late_commit = is_still_late || late_commits.any();
        if copied.copy.may_lack_tombstones {
            copied.warnings.push(CopyWarning::SlowCopy(self.partition.name.clone()));
        }
        copied.copy.files = writer.finish().await?;
        Ok(Ok(copied))
    }

    /// Fetches the batches at the end of the copy. Skips records that the cluster has deleted meanwhile.
    async fn fetch_next(
        &self,
        copied: &mut CopiedPartition,
        transfer: &mut BatchTransfer,
    ) -> Result<Result<Box<CommittedBatches>, Restart>, BackupError> {
        loop {
            let PartitionCopy { end: from, last_batch, .. } = copied.copy;
            let last_epoch =
                last_batch.filter(|last| last.end == from).map_or(LeaderEpoch::NONE, |last| last.leader_epoch);
            let range = BatchRange { from, last_epoch, until: self.bounds.end, max_bytes: FETCH_BYTES };
            match transfer.fetch(&self.partition, range).await? {
                FetchedBatches::Batches(read) => return Ok(Ok(read)),
                FetchedBatches::Deleted => return Err(BackupError::NotInCluster(self.partition.name.topic.clone())),
                FetchedBatches::Diverged => return Ok(Err(Restart::Truncated)),
                FetchedBatches::OutOfRange => {}
            }
            let wanted = [(self.partition.name.clone(), OffsetSpec::Earliest)];
            let found = self.run.admin.list_offsets(&wanted).await?.pop().map(|(_, found)| found).transpose()?;
            match found.and_then(|found| found.offset) {
                Some(start) if start > from => self.raise_start(copied, start),
                _ => return Ok(Err(Restart::Truncated)),
            }
        }
    }

    /// Follows a log start offset that has fallen, as when files were put back. Warns if `copy` lacks their records.
    fn lower_start(&self, copy: &mut PartitionCopy) -> Option<CopyWarning> {
        let start = Some(self.bounds.start).filter(|start| *start < copy.start && !self.deletes_only_processed)?;
        let first = copy.files.first().map_or(copy.start, |file| file.start.min(copy.start));
        copy.start = start;
        if start < first {
            copy.missed_end = copy.missed_end.max(first);
        }
        (start < copy.missed_end).then(|| CopyWarning::Returned(self.partition.name.clone()))
    }

    /// Raises the log start offset of the copy to `start`, and warns of records that were deleted before their copy.
    fn raise_start(&self, copied: &mut CopiedPartition, start: Offset) {
        let copy = &mut copied.copy;
        // The cut has the results of the records that were processed before it, but not of those that were since.
        let is_processed = self.deletes_only_processed && start <= self.bounds.start;
        if start > copy.end && !is_processed {
            let partition = self.partition.name.clone();
            copied.warnings.push(CopyWarning::Missed { partition, offsets: copy.end..start });
            copy.missed_end = start;
        }
        (copy.start, copy.end) = (copy.start.max(start), copy.end.max(start));
    }

    /// Notes `offsets` without records as missed. Nothing tells a lost segment from a compaction long ago.
    async fn note_gap(&self, copied: &mut CopiedPartition, offsets: Range<Offset>) -> Result<(), BackupError> {
        copied.copy.missed_end = offsets.end;
        if copied.warnings.iter().any(|warning| matches!(warning, CopyWarning::Gap { .. })) {
            return Ok(());
        }
        let partition = self.partition.name.clone();
        let configs = self.run.admin.describe_configs(&ConfigResource::Topic(partition.topic.clone())).await?;
        let policy = configs.iter().find(|config| config.key == "cleanup.policy");
        if has_policy(policy.and_then(|config| config.value.as_deref()), "compact") {
            return Err(BackupError::BecameCompacted(partition.topic));
        }
        copied.warnings.push(CopyWarning::Gap { partition, offsets });
        Ok(())
    }

    async fn store(
        &self,
        read: &CommittedBatches,
        copied: &mut CopiedPartition,
        writer: &mut FileWriter,
        late_commits: &mut LateCommits,
    ) -> Result<(), BackupError> {
        let mut batches: Vec<&[u8]> = read.batches.iter().chain(&read.commit_markers).map(|one| &one[..]).collect();
        let header = |batch: &[u8]| batch.first_chunk().map(BatchHeader::decode);
        batches.sort_by_key(|batch| header(batch).map(|header| header.base_offset));
        let mut bytes = 0;
        for batch in batches {
            header(batch).iter().for_each(|header| late_commits.add(header));
            writer.add(batch).await?;
            bytes += batch.len() as u64;
        }
        self.run.progress.advance(read.next.0.abs_diff(copied.copy.end.0), bytes);
        (copied.records, copied.bytes) = (copied.records + read.records, copied.bytes + bytes);
        copied.copy.last_batch = read.last.as_ref().map(LastBatch::of).or(copied.copy.last_batch);
        copied.copy.end = read.next;
        Ok(())
    }
}

/// Adds the `found` offsets of the next batches to those that `copy` lacks because the cluster has given them up.
fn note_given_up(copy: &mut PartitionCopy, found: &[Range<Offset>]) {
    // The copy may have records that the cluster has given up since.
    let read_end = copy.last_batch.map_or(copy.start, |last| last.end);
    for offsets in found {
        if copy.given_up.last().is_none_or(|noted| noted.end < offsets.end) {
            copy.given_up.push(offsets.start.max(read_end)..offsets.end);
        }
    }
}

//! Appends the batches of one partition's copy to a topic that is being restored.
//!
//! The log in the cluster is the only record of the progress. Each request names the offset at which the log must end,
//! so a repeated request appends nothing twice, and records that a leader has lost are sent again.

use std::ops::Range;
use std::sync::Arc;

use client::{Admin, BatchTransfer, DeleteBefore, IdentifiedPartition};
use host::Clock;
use record::{Batch, Offset, Timestamp, TopicId};
use tokio::task::{JoinHandle, spawn_blocking};

use super::schema_ids;
use super::transactions::OpenTransactions;
use crate::error::BackupError;
use crate::manifest::{DataFile, PartitionCopy};
use crate::progress::Progress;
use crate::repository::Repository;
use crate::transfers::joined;

/// The size in bytes from which a request takes no more batches.
const REQUEST_BYTES: usize = 4 << 20;
/// The number of times that the log may end elsewhere than expected before the restore gives up.
const ATTEMPTS: usize = 10;

/// The restore of one partition.
pub struct PartitionRestore {
    pub admin: Admin,
    pub repository: Arc<Repository>,
    pub progress: Progress,
    /// The id of the topic in the backup.
    pub copied_topic: TopicId,
    pub copy: PartitionCopy,
    /// `true` if the log ends with a further record, by which the schema registry skips ids.
    pub skips_schema_ids: bool,
    /// The transactions whose batches are left out.
    pub open: OpenTransactions,
    pub target: IdentifiedPartition,
}

impl PartitionRestore {
    /// Restores the records and the log start offset of the partition. Continues where an earlier attempt has stopped.
    pub async fn run(self, mut transfer: BatchTransfer) -> Result<((), BatchTransfer), BackupError> {
        let mut end = transfer.restore(&self.target, Offset(-1), &[], false).await?;
        let restored = &self.copy.files[..self.copy.files.len() - self.copy.files_from(end).len()];
        self.progress.advance(restored.iter().map(DataFile::record_bytes).sum(), 0);
        for _ in 0..ATTEMPTS {
            end = match self.append_files(end, &mut transfer).await? {
                Ok(end) => self.append_end(end, &mut transfer).await?,
                Err(unexpected) => {
                    end = unexpected;
                    continue;
                }
            };
            if end == self.copy.end + i64::from(self.skips_schema_ids) {
                if self.copy.start > Offset(0) {
                    self.admin.delete_records(&self.target.name, DeleteBefore::Offset(self.copy.start)).await?;
                }
                return Ok(((), transfer));
            }
        }
        Err(BackupError::LogChanged(self.target.name))
    }

    /// Appends all batches that follow `end`, the end of the log, and returns the new end. If the log ends at an
    /// unexpected offset, as after a change of the leader, the inner error has that offset.
    async fn append_files(
        &self,
        mut end: Offset,
        transfer: &mut BatchTransfer,
    ) -> Result<Result<Offset, Offset>, BackupError> {
        let from = end.max(self.copy.start);
        let mut files = self.copy.files_from(from).iter();
        let mut reading = files.next().map(|file| self.begin_read(*file));
        while let Some(read) = reading {
            let bytes = joined(read.await)?;
            // The next file is read while this one is sent.
            reading = files.next().map(|file| self.begin_read(*file));
            for (batches, expected) in requests(&bytes, from..self.copy.end) {
                let first = Batch::parse(batches).map_or(expected, |first| first.header().base_offset);
                end = self.append_start(end, first, transfer).await?;
                end = transfer.restore(&self.target, end, batches, false).await?;
                if end != expected {
                    return Ok(Err(end));
                }
                self.progress.advance(batches.len() as u64, batches.len() as u64);
            }
        }
        Ok(Ok(end))
    }

    /// Extends the log from `end` to the end of the copy, and makes the leader sync it. Returns the log end offset.
    async fn append_end(&self, end: Offset, transfer: &mut BatchTransfer) -> Result<Offset, BackupError> {
        let (mut end, last) = (end, self.copy.end + -1);
        // The last offsets may be those of markers or of deleted records. New records must not get them again.
        if end <= last {
            end = self.append_start(end, last, transfer).await?;
            end = transfer.restore(&self.target, end, &record::placeholder_marker(last), false).await?;
        }
        if self.skips_schema_ids && end == self.copy.end {
            let batch =
                schema_ids::skipping_batch(self.highest_schema_id().await?, end, Timestamp(Clock::real().now_ms()));
            end = transfer.restore(&self.target, end, &batch, false).await?;
        }
        Ok(transfer.restore(&self.target, end, &[], true).await?)
    }

    /// Reads all files again, because an earlier attempt may have restored some.
    async fn highest_schema_id(&self) -> Result<i32, BackupError> {
        let mut highest = 0;
        for file in &self.copy.files {
            highest = schema_ids::highest_id(&joined(self.begin_read(*file).await)?).max(highest);
        }
        Ok(highest)
    }

    /// Appends a placeholder to a log that ends at `end`, if a batch at `next` would make it start with a gap.
    /// Retention raises the log start offset over such a gap, and a group with an offset in the gap would be reset.
    async fn append_start(
        &self,
        end: Offset,
        next: Offset,
        transfer: &mut BatchTransfer,
    ) -> Result<Offset, BackupError> {
        let start = self.copy.start;
        if end > start || start >= next {
            return Ok(end);
        }
        // No marker: kafka-go takes those for records, and a compacted topic starts with a gap without having any.
        Ok(transfer.restore(&self.target, end, &record::placeholder_batch(start), false).await?)
    }

    /// Begins to read a data file. The result has the batches to restore, without producers and transactions.
    fn begin_read(&self, file: DataFile) -> JoinHandle<Result<Vec<u8>, BackupError>> {
        let (repository, topic, partition) =
            (Arc::clone(&self.repository), self.copied_topic, self.target.name.partition);
        let open = self.open.clone();
        spawn_blocking(move || {
            let mut bytes = repository.read_file(topic, partition, &file)?;
            let (mut read, mut kept) = (0, 0);
            while let Ok(header) = Batch::parse(&bytes[read..]).map(|batch| *batch.header()) {
                let len = header.total_len();
                if !header.attributes.is_control() && !open.has(&header) {
                    if kept < read {
                        bytes.copy_within(read..read + len, kept);
                    }
                    record::detach_from_cluster(&mut bytes[kept..kept + len]);
                    kept += len;
                }
                read += len;
            }
            bytes.truncate(kept);
            Ok(bytes)
        })
    }
}

/// Divides the batches in `bytes` that have offsets in `range` among requests. Returns each request's batches with the
/// offset after them.
fn requests(bytes: &[u8], range: Range<Offset>) -> Vec<(&[u8], Offset)> {
    let (mut requests, mut start, mut position) = (Vec::new(), 0, 0);
    let batches = record::batches(bytes).map_while(Result::ok);
    let mut batches = batches.take_while(|batch| batch.header().base_offset < range.end).peekable();
    while let Some(batch) = batches.next() {
        position += batch.bytes().len();
        let end = batch.header().next_offset();
        if end <= range.start {
            start = position;
        } else if position - start >= REQUEST_BYTES || batches.peek().is_none() {
            requests.push((&bytes[start..position], end));
            start = position;
        }
    }
    requests
}

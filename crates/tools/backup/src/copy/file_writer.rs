//! Gathers the batches of a partition into data files, and writes one file while the next one fills.

use std::sync::Arc;

use client::IdentifiedPartition;
use tokio::task::{JoinHandle, spawn_blocking};

use crate::error::BackupError;
use crate::manifest::DataFile;
use crate::repository::Repository;
use crate::transfers::joined;

/// The size in bytes from which a data file takes no more batches.
const FILE_BYTES: usize = 32 << 20;
/// The size in bytes below which the last file of a partition is rewritten with the next run's batches. Frequent runs
/// would otherwise leave countless small files.
const SMALL_FILE_BYTES: u32 = 1 << 20;

/// The result of writing a data file: its description, and the emptied buffer for reuse.
type WriteResult = Result<(DataFile, Vec<u8>), BackupError>;

/// The writer of one partition's data files in one run.
pub struct FileWriter {
    repository: Arc<Repository>,
    partition: IdentifiedPartition,
    run: u32,
    /// The data files of the partition that are on disk, from earlier runs and from this run.
    files: Vec<DataFile>,
    filling: Vec<u8>,
    /// The write that is under way, which returns its buffer for reuse.
    writing: Option<JoinHandle<WriteResult>>,
}

impl FileWriter {
    /// Returns a writer that adds to `files`, the data files of earlier runs.
    pub fn new(
        repository: Arc<Repository>,
        partition: IdentifiedPartition,
        run: u32,
        files: Vec<DataFile>,
    ) -> FileWriter {
        FileWriter { repository, partition, run, files, filling: Vec::new(), writing: None }
    }

    /// Adds a whole batch whose offsets are above the offsets of all earlier batches.
    pub async fn add(&mut self, batch: &[u8]) -> Result<(), BackupError> {
        if self.filling.is_empty()
            && self.writing.is_none()
            && let Some(small) = self.files.pop_if(|file| file.bytes < SMALL_FILE_BYTES)
        {
            let (repository, topic, index) =
                (Arc::clone(&self.repository), self.partition.topic_id, self.partition.name.partition);
            self.filling = joined(spawn_blocking(move || repository.read_file(topic, index, &small)).await)?;
        }
        if self.filling.len() >= SMALL_FILE_BYTES as usize && self.filling.capacity() < FILE_BYTES {
            // Growth by steps would copy the batches several times. Room costs nothing until it is used.
            self.filling.reserve_exact(FILE_BYTES + SMALL_FILE_BYTES as usize - self.filling.len());
        }
        self.filling.extend_from_slice(batch);
        if self.filling.len() >= FILE_BYTES { self.begin_write().await } else { Ok(()) }
    }

    /// Writes the remaining batches, and returns all files of the partition when they are on disk.
    pub async fn finish(mut self) -> Result<Vec<DataFile>, BackupError> {
        if !self.filling.is_empty() {
            self.begin_write().await?;
        }
        self.end_write().await?;
        Ok(self.files)
    }

    /// Discards the batches that are not written yet. Returns when nothing writes to the directory any more.
    pub async fn abandon(mut self) -> Result<(), BackupError> {
        self.end_write().await.map(drop)
    }

    async fn begin_write(&mut self) -> Result<(), BackupError> {
        let spare = self.end_write().await?;
        let mut bytes = std::mem::replace(&mut self.filling, spare);
        let (repository, partition, run) = (Arc::clone(&self.repository), self.partition.clone(), self.run);
        let previous_end = self.files.last().map(|file| file.end);
        self.writing = Some(spawn_blocking(move || {
            let file = DataFile::describe(run, &bytes).filter(|file| Some(file.start) >= previous_end);
            let file = file.ok_or_else(|| BackupError::LogChanged(partition.name.clone()))?;
            repository.write_file(partition.topic_id, partition.name.partition, &file, &bytes)?;
            bytes.clear();
            Ok((file, bytes))
        }));
        Ok(())
    }

    /// Waits for the write that is under way, and returns an empty buffer.
    async fn end_write(&mut self) -> Result<Vec<u8>, BackupError> {
        let Some(writing) = self.writing.take() else { return Ok(Vec::new()) };
        let (file, buffer) = joined(writing.await)?;
        self.files.push(file);
        Ok(buffer)
    }
}

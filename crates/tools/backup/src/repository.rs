//! [`Repository`]: the files of a backup, in a directory or in a bucket.

use std::path::{Path, PathBuf};

use host::Disk;
use record::{BatchHeader, PartitionIndex, TopicId};
use store::{Location, Store};

use crate::bucket::{self, BackupBucket};
use crate::directory::{self, BackupDir};
use crate::error::BackupError;
use crate::manifest::{DataFile, Manifest, TopicCopy};
use crate::names;
use crate::transfers::TRANSFERS;

/// The files of a backup, locked against other processes. All methods block.
pub enum Repository {
    Directory(BackupDir),
    Bucket(Box<BackupBucket>),
}

/// Returns the manifest of the backup in `path`. Takes no lock, so it also works while a run is under way.
///
/// # Errors
/// There is no backup, or the manifest is damaged or can't be read.
pub fn read_manifest(disk: &Disk, path: &Path) -> Result<Manifest, BackupError> {
    match bucket_at(disk, path)? {
        None => directory::read_manifest(disk, path),
        Some(store) => bucket::read_manifest(&store),
    }
}

/// Returns whether `path` is the URL of a bucket.
pub fn is_in_bucket(path: &Path) -> bool {
    matches!(Location::parse(path), Ok(Location::Bucket(_)))
}

/// Returns the store if `path` is the URL of a bucket; `None` for a directory.
fn bucket_at(disk: &Disk, path: &Path) -> Result<Option<Store>, BackupError> {
    match Location::parse(path).map_err(BackupError::StoreSettings)? {
        Location::Directory(_) => Ok(None),
        bucket => Store::open(disk, &bucket).map(Some).map_err(BackupError::StoreSettings),
    }
}

impl Repository {
    /// Locks the backup in `path`, and reads its manifest. With `is_read_only`, a backup that this process can't write
    /// to is used without the lock.
    pub fn open(disk: &Disk, path: &Path, is_read_only: bool) -> Result<(Repository, Manifest), BackupError> {
        match bucket_at(disk, path)? {
            None => BackupDir::open(disk, path, is_read_only).map(in_directory),
            Some(store) => BackupBucket::open(store, is_read_only).map(in_bucket),
        }
    }

    /// Begins a backup of the cluster `cluster_id` in `path`, which is empty or missing.
    pub fn create(disk: &Disk, path: &Path, cluster_id: &str) -> Result<(Repository, Manifest), BackupError> {
        match bucket_at(disk, path)? {
            None => BackupDir::create(disk, path, cluster_id).map(in_directory),
            Some(store) => BackupBucket::create(store, cluster_id).map(in_bucket),
        }
    }

    /// Removes the files of interrupted runs, and returns the number of the run that continues `earlier`.
    pub fn begin_run(&self, earlier: &Manifest) -> Result<u32, BackupError> {
        match self {
            Repository::Directory(dir) => dir.remove_unused_files(earlier).map(|()| earlier.run + 1),
            Repository::Bucket(bucket) => bucket.begin_run(earlier),
        }
    }

    /// Removes the files of the run that continues `earlier`, and has failed before its commit.
    pub fn abandon_run(&self, earlier: &Manifest) -> Result<(), BackupError> {
        match self {
            Repository::Directory(dir) => dir.remove_unused_files(earlier),
            Repository::Bucket(bucket) => bucket.abandon_run(earlier),
        }
    }

    /// Writes a new data file with the content `bytes`.
    pub fn write_file(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
        bytes: &[u8],
    ) -> Result<(), BackupError> {
        match self {
            Repository::Directory(dir) => dir.write_file(topic, partition, file, bytes),
            Repository::Bucket(bucket) => bucket.write_file(topic, partition, file, bytes),
        }
    }

    /// Stores the state of the run that made `manifest`. The file counts once a manifest lists that run.
    pub fn write_run(&self, manifest: &Manifest) -> Result<(), BackupError> {
        match self {
            Repository::Directory(dir) => dir.write_run(manifest),
            Repository::Bucket(bucket) => bucket.write_run(manifest),
        }
    }

    /// Makes `manifest` the content of the backup, durably, and then removes the files that it doesn't name.
    pub fn commit(&self, manifest: &Manifest) -> Result<(), BackupError> {
        match self {
            Repository::Directory(dir) => dir.commit(manifest),
            Repository::Bucket(bucket) => bucket.commit(manifest),
        }
    }

    /// Commits `pruned`, which names fewer files than the stored manifest, or the same ones if `is_unchanged`.
    pub fn commit_pruned(&self, pruned: &Manifest, is_unchanged: bool) -> Result<(), BackupError> {
        match self {
            // A full disk has no space to write the same manifest again.
            Repository::Directory(dir) if is_unchanged => dir.remove_unused_files(pruned),
            Repository::Directory(dir) => dir.commit_pruned(pruned),
            Repository::Bucket(bucket) => bucket.commit(pruned),
        }
    }

    /// Returns the manifest of the earlier run with the number `run`, which lists no data files.
    pub fn read_run(&self, run: u32) -> Result<Manifest, BackupError> {
        match self {
            Repository::Directory(dir) => dir.read_run(run),
            Repository::Bucket(bucket) => bucket.read_run(run),
        }
    }

    /// Returns the size in bytes of the file of the earlier run with the number `run`; 0 if the file is missing.
    pub fn run_bytes(&self, run: u32) -> u64 {
        match self {
            Repository::Directory(dir) => dir.run_bytes(run),
            Repository::Bucket(bucket) => bucket.run_bytes(run),
        }
    }

    /// Returns the content of a data file. Fails if the content doesn't match `file`.
    pub fn read_file(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
    ) -> Result<Vec<u8>, BackupError> {
        match self {
            Repository::Directory(dir) => dir.read_file(topic, partition, file),
            Repository::Bucket(bucket) => bucket.read_file(topic, partition, file),
        }
    }

    /// Returns the number of files that are best read at a time.
    pub fn parallel_reads(&self) -> usize {
        match self {
            Repository::Directory(_) => 1,
            Repository::Bucket(_) => TRANSFERS,
        }
    }

    /// Checks that all data files of `topic` exist and have the right sizes, without reading them.
    pub fn check_sizes(&self, topic: &TopicCopy) -> Result<(), BackupError> {
        match self {
            Repository::Directory(dir) => dir.check_sizes(topic),
            Repository::Bucket(bucket) => bucket.check_sizes(topic),
        }
    }

    /// Returns the files that are not the backup's own.
    pub fn foreign_files(&self, manifest: &Manifest) -> Result<Vec<PathBuf>, BackupError> {
        match self {
            Repository::Directory(dir) => dir.foreign_files(manifest),
            Repository::Bucket(bucket) => bucket.foreign_files(),
        }
    }

    /// Returns the headers of the batches in a data file. Checks no checksum, and ends early at an error.
    pub fn headers(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
    ) -> Box<dyn Iterator<Item = BatchHeader> + '_> {
        match self {
            Repository::Directory(dir) => Box::new(dir.headers(topic, partition, file)),
            Repository::Bucket(bucket) => {
                Box::new(bucket.headers.of(names::key_of_data_file(topic, partition, file), file.bytes.into()))
            }
        }
    }

    /// Fails if a failed request has ended [`Repository::headers`] early. A plan could then split transactions.
    pub fn check_headers(&self) -> Result<(), BackupError> {
        match self {
            Repository::Directory(_) => Ok(()),
            Repository::Bucket(bucket) => bucket.headers.check(),
        }
    }

    /// Prepares for reading the first header of each partition of `copies`, one after the other.
    pub fn read_headers_ahead<'a>(&self, copies: impl Iterator<Item = &'a TopicCopy>) -> Result<(), BackupError> {
        let Repository::Bucket(bucket) = self else { return Ok(()) };
        let first_files = copies.flat_map(|copy| {
            let partitions = (0..).map(PartitionIndex).zip(&copy.partitions);
            partitions.filter_map(|(index, of)| Some(names::key_of_data_file(copy.id, index, of.files.first()?)))
        });
        bucket.headers.read_ahead(first_files.collect())
    }
}

fn in_directory((dir, manifest): (BackupDir, Manifest)) -> (Repository, Manifest) {
    (Repository::Directory(dir), manifest)
}

fn in_bucket((bucket, manifest): (BackupBucket, Manifest)) -> (Repository, Manifest) {
    (Repository::Bucket(Box::new(bucket)), manifest)
}

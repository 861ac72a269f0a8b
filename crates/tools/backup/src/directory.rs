//! The files of a backup: `manifest.json`, `topics/TOPIC_ID/PARTITION-OFFSET-RUN.batches`, and `runs/RUN.json`.

mod removal;

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use host::{DirLock, Disk, OpenMode};
use record::{BatchHeader, HEADER_LEN, PartitionIndex, TopicId};

use crate::error::BackupError;
use crate::manifest::{DataFile, Manifest, TopicCopy};
use crate::names::{self, HARMLESS, MANIFEST, RUNS, TOPICS};
use removal::Entries;

/// The unit in bytes in which common filesystems give space to files.
const BLOCK_BYTES: u64 = 4096;

/// The directory of a backup, locked against other processes. Only its owner can read the files that it creates.
#[derive(Debug)]
pub struct BackupDir {
    disk: Disk,
    path: PathBuf,
    /// The lock; `None` in a directory that this process can only read.
    _lock: Option<DirLock>,
}

/// Returns the manifest of the backup in `path`. Takes no lock, so it also works while a run is under way.
///
/// # Errors
/// The directory has no backup, or the manifest is damaged or can't be read.
pub fn read_manifest(disk: &Disk, path: &Path) -> Result<Manifest, BackupError> {
    read_manifest_file(disk, &path.join(MANIFEST))?.ok_or_else(|| BackupError::NoBackup(path.to_owned()))
}

/// Returns the manifest in `file`; `None` if the file is missing.
fn read_manifest_file(disk: &Disk, file: &Path) -> Result<Option<Manifest>, BackupError> {
    match disk.metadata_len(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Ok(len) if len > Manifest::BYTES_MAX => Err(BackupError::damaged(file, "it is too large")),
        _ => Manifest::decode(&disk.read(file).map_err(BackupError::at(file))?, file).map(Some),
    }
}

impl BackupDir {
    /// Locks the backup in `path`, and reads its manifest. With `is_read_only`, a directory that this process can't
    /// write to is used without the lock.
    pub fn open(disk: &Disk, path: &Path, is_read_only: bool) -> Result<(BackupDir, Manifest), BackupError> {
        // Before the lock, whose file must not appear in a directory that has no backup.
        if !disk.exists(&path.join(MANIFEST)).map_err(BackupError::at(path))? {
            return Err(BackupError::NoBackup(path.to_owned()));
        }
        let (dir, mut manifest) = (BackupDir::lock(disk, path, is_read_only)?, read_manifest(disk, path)?);
        if manifest.may_lack_earlier_runs() {
            let states = (1..manifest.run).filter_map(|run| dir.read_run(run).ok());
            manifest.earlier_runs = states.map(|state| state.latest_run()).collect();
        }
        Ok((dir, manifest))
    }

    /// Begins a backup of the cluster `cluster_id` in `path`, which is empty or missing.
    pub fn create(disk: &Disk, path: &Path, cluster_id: &str) -> Result<(BackupDir, Manifest), BackupError> {
        let check_empty = || {
            let entries = disk.read_dir(path).map_err(BackupError::at(path))?;
            let is_empty = entries.iter().all(|entry| HARMLESS.contains(&entry.name.as_str()));
            is_empty.then_some(()).ok_or_else(|| BackupError::NotEmpty(path.to_owned()))
        };
        let missing = path.ancestors().take_while(|dir| dir.file_name().is_some() && !disk.exists(dir).unwrap_or(true));
        let parents: Vec<PathBuf> = missing.map(parent_of).collect();
        disk.private().create_dir_all(path).map_err(BackupError::at(path))?;
        parents.iter().try_for_each(|parent| disk.sync_dir(parent).map_err(BackupError::at(parent)))?;
        check_empty()?;
        let dir = BackupDir::lock(disk, path, false)?;
        // Again, because another process may have made a backup before this one got the lock.
        check_empty()?;
        // A manifest precedes all data files. So files without one are never taken for leftovers and removed.
        let manifest = Manifest { cluster_id: cluster_id.to_owned(), ..Manifest::default() };
        dir.write_manifest(&manifest)?;
        Ok((dir, manifest))
    }

    fn lock(disk: &Disk, path: &Path, is_read_only: bool) -> Result<BackupDir, BackupError> {
        let lock = match disk.lock_dir(path) {
            Ok(lock) => Some(lock),
            Err(error) => match error.kind() {
                ErrorKind::WouldBlock => return Err(BackupError::Locked(path.to_owned())),
                ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem if is_read_only => None,
                _ => return Err(BackupError::at(path)(error)),
            },
        };
        Ok(BackupDir { disk: disk.private(), path: path.to_owned(), _lock: lock })
    }

    /// Writes a new data file with the content `bytes`, and syncs it. [`BackupDir::commit`] makes its name durable.
    pub fn write_file(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
        bytes: &[u8],
    ) -> Result<(), BackupError> {
        self.write_new(&self.file_path(topic, partition, file), bytes)
    }

    /// Stores the state of the run that made `manifest`, durably. The file counts once a manifest lists that run.
    pub fn write_run(&self, manifest: &Manifest) -> Result<(), BackupError> {
        self.write_new(&self.run_path(manifest.run), &manifest.encode_state())?;
        let dirs = [self.path.join(RUNS), self.path.clone()];
        dirs.iter().try_for_each(|dir| self.disk.sync_dir(dir).map_err(BackupError::at(dir)))
    }

    fn write_new(&self, path: &Path, bytes: &[u8]) -> Result<(), BackupError> {
        let write = || {
            self.disk.create_dir_all(&parent_of(path))?;
            // The present run may have written the name already, before it began to copy the partition again.
            if self.disk.exists(path)? {
                removal::remove_outdated(&self.disk, path)?;
            }
            let opened = self.disk.open(path, OpenMode::CreatePrivate)?;
            opened.write_all_at(bytes, 0)?;
            opened.sync_data()
        };
        write().map_err(BackupError::at(path))
    }

    /// Returns the manifest of the earlier run with the number `run`, which lists no data files.
    pub fn read_run(&self, run: u32) -> Result<Manifest, BackupError> {
        let path = self.run_path(run);
        match read_manifest_file(&self.disk, &path)? {
            Some(state) if state.run == run => Ok(state),
            Some(_) => Err(BackupError::damaged(&path, "it is of another run")),
            None => Err(BackupError::damaged(&path, "it is missing")),
        }
    }

    /// Returns the size in bytes of the file of the earlier run with the number `run`; 0 if the file is missing.
    pub fn run_bytes(&self, run: u32) -> u64 {
        self.disk.metadata_len(&self.run_path(run)).unwrap_or(0)
    }

    /// Returns the headers of the batches in a data file, and reads each only when it is needed. Checks no checksum,
    /// and ends early at an error, so the result is only good for estimates.
    pub fn headers(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
    ) -> impl Iterator<Item = BatchHeader> + use<> {
        let (opened, mut position) = (self.disk.open(&self.file_path(topic, partition, file), OpenMode::Read).ok(), 0);
        std::iter::from_fn(move || {
            let mut bytes = [0; HEADER_LEN];
            opened.as_ref()?.read_exact_at(&mut bytes, position).ok()?;
            let header = Some(BatchHeader::decode(&bytes)).filter(|header| header.batch_length > 0)?;
            position += header.total_len() as u64;
            Some(header)
        })
    }

    /// Returns the content of a data file. Fails if the content doesn't match `file`, its description in the manifest.
    pub fn read_file(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
    ) -> Result<Vec<u8>, BackupError> {
        let path = self.file_path(topic, partition, file);
        self.check_size(&path, file)?;
        let bytes = self.disk.read(&path).map_err(BackupError::at(&path))?;
        file.check_content(&bytes, &path).map(|()| bytes)
    }

    /// Checks that all data files of `topic` exist and have the right sizes, without reading them.
    pub fn check_sizes(&self, topic: &TopicCopy) -> Result<(), BackupError> {
        topic
            .files()
            .try_for_each(|(partition, file)| self.check_size(&self.file_path(topic.id, partition, file), file))
    }

    fn check_size(&self, path: &Path, file: &DataFile) -> Result<(), BackupError> {
        match self.disk.metadata_len(path) {
            Ok(len) => file.check_size(Some(len), path),
            Err(error) if error.kind() == ErrorKind::NotFound => file.check_size(None, path),
            Err(error) => Err(BackupError::at(path)(error)),
        }
    }

    /// Makes `manifest` the content of the backup, durably, and then removes the files that it doesn't name.
    pub fn commit(&self, manifest: &Manifest) -> Result<(), BackupError> {
        let has_new_files = |topic: &&TopicCopy| topic.files().any(|(_, file)| file.run == manifest.run);
        let mut changed: Vec<_> =
            manifest.topics.iter().filter(has_new_files).map(|of| self.topic_dir(of.id)).collect();
        if !changed.is_empty() {
            changed.extend([self.path.join(TOPICS), self.path.clone()]);
        }
        // The names of the new files must survive a power failure if the manifest does.
        changed.iter().try_for_each(|dir| self.disk.sync_dir(dir).map_err(BackupError::at(dir)))?;
        self.write_manifest(manifest)?;
        self.remove_unused_files(manifest)
    }

    fn write_manifest(&self, manifest: &Manifest) -> Result<(), BackupError> {
        let path = self.path.join(MANIFEST);
        let bytes = manifest.encode_checked(None, &path)?;
        self.disk.write_private(&path, &bytes).map_err(BackupError::at(&path))
    }

    /// Commits `pruned`, which differs from the stored manifest only in that it names fewer files. If the disk has no
    /// space for a second manifest, removes the files first. After a crash, the stored manifest then names missing
    /// files until the same files are pruned again.
    pub fn commit_pruned(&self, pruned: &Manifest) -> Result<(), BackupError> {
        let is_full = |error: &io::Error| matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded);
        match self.write_manifest(pruned) {
            Err(BackupError::Io { source, .. }) if is_full(&source) && self.frees_space(pruned)? => {
                self.remove_unused_files(pruned)?;
                // Some filesystems give the space of removed files back only with the next commit of their journal.
                self.disk.sync_dir(&self.path).map_err(BackupError::at(&self.path))?;
                self.write_manifest(pruned)
            }
            written => written.and_then(|()| self.remove_unused_files(pruned)),
        }
    }

    /// Returns whether the removal of the files that `manifest` doesn't name frees enough space to store `manifest`.
    fn frees_space(&self, manifest: &Manifest) -> Result<bool, BackupError> {
        let mut blocks = 0;
        for path in self.entries(manifest)?.unused {
            // A snapshot by `cp -al` keeps the space of a file in use.
            if self.disk.link_count(&path).map_err(BackupError::at(&path))? == 1 {
                blocks += self.disk.metadata_len(&path).map_err(BackupError::at(&path))?.div_ceil(BLOCK_BYTES);
            }
        }
        Ok(blocks * BLOCK_BYTES >= manifest.encode().len() as u64)
    }

    /// Removes the files of the backup that `manifest` doesn't name, and no other files.
    pub fn remove_unused_files(&self, manifest: &Manifest) -> Result<(), BackupError> {
        // If a process died before its manifest was durable, a power failure could bring back an older manifest.
        self.disk.sync_dir(&self.path).map_err(BackupError::at(&self.path))?;
        self.entries(manifest)?.remove_unused(&self.disk)
    }

    /// Returns the paths of the files and directories that are not the backup's own.
    pub fn foreign_files(&self, manifest: &Manifest) -> Result<Vec<PathBuf>, BackupError> {
        Ok(self.entries(manifest)?.foreign)
    }

    fn entries(&self, manifest: &Manifest) -> Result<Entries, BackupError> {
        Entries::list(&self.disk, &self.path, manifest).map_err(BackupError::at(&self.path))
    }

    fn topic_dir(&self, topic: TopicId) -> PathBuf {
        names::topic_dir(&self.path, topic)
    }

    fn file_path(&self, topic: TopicId, partition: PartitionIndex, file: &DataFile) -> PathBuf {
        self.topic_dir(topic).join(names::of_data_file(partition, file))
    }

    fn run_path(&self, run: u32) -> PathBuf {
        self.path.join(RUNS).join(names::of_run_file(run))
    }
}

fn parent_of(path: &Path) -> PathBuf {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")).to_owned()
}

#[cfg(test)]
mod tests;

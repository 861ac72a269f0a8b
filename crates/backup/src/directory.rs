//! The files of a backup: `manifest.json`, and `topics/TOPIC_ID/PARTITION-OFFSET-RUN.batches`.

use std::collections::HashSet;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use host::{DirLock, Disk, OpenMode};
use record::{PartitionIndex, TopicId};

use crate::error::BackupError;
use crate::manifest::{DataFile, Manifest, TopicCopy};

const MANIFEST: &str = "manifest.json";
const TOPICS: &str = "topics";
const EXTENSION: &str = ".batches";
/// The names of the entries that a directory may contain and still count as empty.
const HARMLESS: [&str; 3] = [".lock", "manifest.json.tmp", "lost+found"];
/// The largest size of a manifest in bytes, which is enough for several million data files.
const MANIFEST_BYTES_MAX: u64 = 1 << 30;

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
    let file = path.join(MANIFEST);
    match disk.metadata_len(&file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Err(BackupError::NoBackup(path.to_owned())),
        Ok(len) if len > MANIFEST_BYTES_MAX => Err(BackupError::damaged(&file, "it is too large")),
        _ => Manifest::decode(&disk.read(&file).map_err(BackupError::at(&file))?, &file),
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
        Ok((BackupDir::lock(disk, path, is_read_only)?, read_manifest(disk, path)?))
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
        let path = self.file_path(topic, partition, file);
        let write = || {
            self.disk.create_dir_all(&self.topic_dir(topic))?;
            // The present run may have written the name already, before it began to copy the partition anew.
            if self.disk.exists(&path)? {
                self.disk.remove_file(&path)?;
            }
            let opened = self.disk.open(&path, OpenMode::CreatePrivate)?;
            opened.write_all_at(bytes, 0)?;
            opened.sync_data()
        };
        write().map_err(BackupError::at(&path))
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
        if DataFile::describe(file.run, &bytes) != Some(*file) {
            return Err(BackupError::damaged(&path, "its content does not match the checksum in the manifest"));
        }
        Ok(bytes)
    }

    /// Checks that all data files of `topic` exist and have the right sizes, without reading them.
    pub fn check_sizes(&self, topic: &TopicCopy) -> Result<(), BackupError> {
        topic
            .files()
            .try_for_each(|(partition, file)| self.check_size(&self.file_path(topic.id, partition, file), file))
    }

    fn check_size(&self, path: &Path, file: &DataFile) -> Result<(), BackupError> {
        match self.disk.metadata_len(path) {
            Ok(len) if len == u64::from(file.bytes) => Ok(()),
            Ok(len) => Err(BackupError::damaged(path, format!("it has {len} bytes instead of {}", file.bytes))),
            Err(error) if error.kind() == ErrorKind::NotFound => Err(BackupError::damaged(path, "it is missing")),
            Err(error) => Err(BackupError::at(path)(error)),
        }
    }

    /// Makes `manifest` the content of the backup, durably, and then removes the data files that it doesn't name.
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
        let (path, bytes) = (self.path.join(MANIFEST), manifest.encode());
        // A manifest that can't be read must not replace one that can.
        if bytes.len() as u64 > MANIFEST_BYTES_MAX {
            return Err(BackupError::at(&path)(ErrorKind::FileTooLarge.into()));
        }
        Manifest::decode(&bytes, &path)?;
        self.disk.write_private(&path, &bytes).map_err(BackupError::at(&path))
    }

    /// Removes the data files that `manifest` doesn't name, and no other files. `manifest` must be the stored manifest.
    pub fn remove_unused_files(&self, manifest: &Manifest) -> Result<(), BackupError> {
        let of_topics = manifest.topics.iter().flat_map(|topic| topic.files().map(|file| (topic.id, file)));
        let used: HashSet<PathBuf> = of_topics.map(|(id, (index, file))| self.file_path(id, index, file)).collect();
        let remove = || {
            // If a process died before its manifest was durable, a power failure could bring back an older manifest.
            self.disk.sync_dir(&self.path)?;
            if !self.subdirectories(&self.path)?.iter().any(|name| name == TOPICS) {
                return Ok(());
            }
            let names = self.subdirectories(&self.path.join(TOPICS))?;
            let mut ids = names.iter().filter_map(|name| name.parse::<TopicId>().ok());
            ids.try_for_each(|id| self.remove_unused_in(&self.topic_dir(id), &used))
        };
        remove().map_err(BackupError::at(&self.path))
    }

    /// Returns the names of the directories in `path`, without links, which could lead out of the backup.
    fn subdirectories(&self, path: &Path) -> io::Result<Vec<String>> {
        Ok(self.disk.read_dir(path)?.into_iter().filter(|entry| entry.is_dir).map(|entry| entry.name).collect())
    }

    fn remove_unused_in(&self, dir: &Path, used: &HashSet<PathBuf>) -> io::Result<()> {
        let mut is_empty = true;
        for entry in self.disk.read_dir(dir)? {
            let path = dir.join(&entry.name);
            if !entry.is_dir && entry.name.ends_with(EXTENSION) && !used.contains(&path) {
                self.disk.remove_file(&path)?;
            } else {
                is_empty = false;
            }
        }
        if is_empty { self.disk.remove_dir_all(dir) } else { Ok(()) }
    }

    fn topic_dir(&self, topic: TopicId) -> PathBuf {
        self.path.join(TOPICS).join(topic.to_string())
    }

    fn file_path(&self, topic: TopicId, partition: PartitionIndex, file: &DataFile) -> PathBuf {
        self.topic_dir(topic).join(format!("{partition}-{:020}-{}{EXTENSION}", file.start.0, file.run))
    }
}

fn parent_of(path: &Path) -> PathBuf {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")).to_owned()
}

#[cfg(test)]
mod tests;

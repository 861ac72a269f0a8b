//! A store whose objects are files. A write is a lock, a comparison and a synced rename.

use std::hash::{DefaultHasher, Hasher as _};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use host::{Disk, OpenMode};

use crate::error::StoreError;
use crate::object::{Condition, Object, PIECE_BYTES, Version, Visitor};

const LOCK_PAUSE: Duration = Duration::from_millis(5);
const LOCK_ATTEMPTS: u32 = 2_000;

/// The directory of a store. Like a bucket it must exist: a missing one may be a disk that is not mounted.
pub struct Directory {
    pub disk: Disk,
    root: PathBuf,
}

impl Directory {
    pub fn new(disk: &Disk, root: &Path) -> Directory {
        Directory { disk: disk.private(), root: root.to_owned() }
    }

    pub fn get(&self, key: &str, bytes_max: u64) -> Result<Object, StoreError> {
        let file = self.open(key)?;
        let len = Some(file.len()?).filter(|len| *len <= bytes_max).ok_or(StoreError::TooLarge)?;
        let bytes = read(&file, 0..len)?;
        Ok(Object { version: version_of(&bytes), bytes })
    }

    pub fn stream(&self, key: &str, range: Range<u64>, take: &mut dyn FnMut(&[u8])) -> Result<(), StoreError> {
        let file = self.open(key)?;
        if file.len()? < range.end {
            return Err(StoreError::TooShort);
        }
        for start in range.clone().step_by(PIECE_BYTES) {
            take(&read(&file, start..range.end.min(start + PIECE_BYTES as u64))?);
        }
        Ok(())
    }

    fn open(&self, key: &str) -> Result<host::File, StoreError> {
        match self.disk.open(&self.root.join(key), OpenMode::Read) {
            Err(error) if error.kind() == ErrorKind::NotFound && self.disk.exists(&self.root)? => {
                Err(StoreError::Missing)
            }
            opened => Ok(opened?),
        }
    }

    pub fn put(&self, key: &str, bytes: &[u8], condition: Condition<'_>) -> Result<Version, StoreError> {
        let _lock = if matches!(condition, Condition::Always) { None } else { Some(self.lock()?) };
        let path = self.root.join(key);
        let holds = match condition {
            Condition::Always => true,
            Condition::Absent => !self.disk.exists(&path)?,
            Condition::Unchanged(version) => self.disk.exists(&path)? && self.get(key, u64::MAX)?.version == *version,
        };
        if !holds {
            return Err(StoreError::Conflict);
        }
        self.create_folders(key)?;
        self.disk.write_private(&path, bytes)?;
        Ok(version_of(bytes))
    }

    /// Waits for the lock that all conditional writers of the directory share.
    fn lock(&self) -> Result<host::DirLock, StoreError> {
        for _ in 0..LOCK_ATTEMPTS {
            match self.disk.lock_dir(&self.root) {
                #[expect(clippy::disallowed_methods, reason = "a blocking lock could not time out")]
                Err(error) if error.kind() == ErrorKind::WouldBlock => std::thread::sleep(LOCK_PAUSE),
                locked => return Ok(locked?),
            }
        }
        Err(StoreError::Disk("another process is using the directory".to_owned()))
    }

    fn create_folders(&self, key: &str) -> io::Result<()> {
        if !self.disk.exists(&self.root)? {
            return Err(io::Error::new(ErrorKind::NotFound, "the directory does not exist"));
        }
        let path = self.root.join(key);
        self.disk.create_dir_all(path.parent().unwrap_or(&self.root))?;
        path.ancestors().skip(2).take(key.matches('/').count()).try_for_each(|dir| self.disk.sync_dir(dir))
    }

    pub fn copy(&self, from: &str, to: &str) -> Result<(), StoreError> {
        self.create_folders(to)?;
        let path = self.root.join(to);
        match self.disk.hard_link(&self.root.join(from), &path) {
            Ok(()) => Ok(self.disk.sync_dir(path.parent().unwrap_or(&self.root))?),
            Err(_) => self.put(to, &self.get(from, u64::MAX)?.bytes, Condition::Always).map(drop),
        }
    }

    pub fn list(&self, prefix: &str, visit: Visitor<'_>) -> Result<(), StoreError> {
        let mut folders = vec![prefix[..prefix.rfind('/').map_or(0, |slash| slash + 1)].to_owned()];
        while let Some(folder) = folders.pop() {
            for entry in self.entries(&folder)? {
                let key = format!("{folder}{}{}", entry.name, if entry.is_dir { "/" } else { "" });
                if !key.starts_with(prefix) {
                    continue;
                }
                if entry.is_dir {
                    folders.push(key);
                    continue;
                }
                match self.disk.metadata_len(&self.root.join(&key)) {
                    Ok(bytes) if visit(&key, bytes).is_break() => return Ok(()),
                    Err(error) if error.kind() != ErrorKind::NotFound => return Err(error.into()),
                    _ => {}
                }
            }
        }
        Ok(())
    }

    pub fn entries(&self, folder: &str) -> io::Result<Vec<host::DirEntry>> {
        match self.disk.read_dir(&self.root.join(folder)) {
            Err(error) if error.kind() == ErrorKind::NotFound && self.disk.exists(&self.root)? => Ok(Vec::new()),
            entries => entries,
        }
    }
}

fn read(file: &host::File, range: Range<u64>) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; (range.end - range.start) as usize];
    file.read_exact_at(&mut bytes, range.start).map(|()| bytes)
}

/// Returns a hash of `bytes`. A version never leaves its process, so the hash may differ between releases.
fn version_of(bytes: &[u8]) -> Version {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    Version(hasher.finish().to_string())
}

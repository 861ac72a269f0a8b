//! A store whose objects are files. A write is a lock, a comparison and a synced rename.

use std::hash::{DefaultHasher, Hasher as _};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};

use host::{Disk, OpenMode};

use crate::error::StoreError;
use crate::object::{Condition, Object, Version, Visitor};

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

    pub fn range(&self, key: &str, range: Range<u64>) -> Result<Vec<u8>, StoreError> {
        Ok(read(&self.open(key)?, range)?)
    }

    fn open(&self, key: &str) -> Result<host::File, StoreError> {
        match self.disk.open(&self.root.join(key), OpenMode::Read) {
            Err(error) if error.kind() == ErrorKind::NotFound && self.disk.exists(&self.root)? => {
                Err(StoreError::Missing)
            }
            opened => Ok(opened?),
        }
    }

    /// Stores an object if `condition` holds. Fails while another writer has the lock on the directory.
    pub fn put(&self, key: &str, bytes: &[u8], condition: Condition<'_>) -> Result<Version, StoreError> {
        let _lock = self.disk.lock_dir(&self.root).map_err(|error| match error.kind() {
            ErrorKind::WouldBlock => StoreError::Disk("another command is using the directory".to_owned()),
            _ => error.into(),
        })?;
        let path = self.root.join(key);
        let holds = match condition {
            Condition::Always => true,
            Condition::Absent => !self.disk.exists(&path)?,
            Condition::Unchanged(version) => self.disk.exists(&path)? && self.get(key, u64::MAX)?.version == *version,
        };
        if !holds {
            return Err(StoreError::Conflict);
        }
        self.disk.create_dir_all(path.parent().unwrap_or(&self.root))?;
        path.ancestors().skip(2).take(key.matches('/').count()).try_for_each(|dir| self.disk.sync_dir(dir))?;
        self.disk.write_private(&path, bytes)?;
        Ok(version_of(bytes))
    }

    pub fn list(&self, prefix: &str, visit: Visitor<'_>) -> Result<(), StoreError> {
        let mut folders = vec![String::new()];
        while let Some(folder) = folders.pop() {
            for entry in self.disk.read_dir(&self.root.join(&folder))? {
                let key = format!("{folder}{}{}", entry.name, if entry.is_dir { "/" } else { "" });
                let is_wanted = key.starts_with(prefix);
                if entry.is_dir {
                    folders.extend((is_wanted || prefix.starts_with(&key)).then_some(key));
                } else if is_wanted && visit(&key, self.disk.metadata_len(&self.root.join(&key))?).is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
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

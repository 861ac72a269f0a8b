//! [`Store`]: the operations that buckets and directories share.

use std::ops::{ControlFlow, Range};
use std::path::PathBuf;
use std::time::Duration;

use deletion::{DirKind, Reason};
use host::Disk;

use crate::directory::Directory;
use crate::error::StoreError;
use crate::location::Location;
use crate::object::{Condition, Object, Version};
use crate::s3::{Bucket, TIMEOUT};

/// The size of the largest object with which the conditions of writes are checked.
const CHECKED_BYTES_MAX: u64 = 4096;

/// The objects at one [`Location`]. Keys are relative to the location, with slashes between their parts.
pub struct Store {
    root: PathBuf,
    pub(crate) backend: Backend,
}

pub(crate) enum Backend {
    Directory(Directory),
    Bucket(Bucket),
}

impl Store {
    /// Opens the store without a request. The settings of a bucket come from the environment and from `~/.aws`.
    pub fn open(disk: &Disk, location: &Location) -> Result<Store, StoreError> {
        let (root, backend) = match location {
            Location::Directory(path) => (path.clone(), Backend::Directory(Directory::new(disk, path))),
            Location::Bucket(place) => (place.to_string().into(), Backend::Bucket(Bucket::open(disk, place)?)),
        };
        Ok(Store { root, backend })
    }

    /// Returns the URL or the path of an object, for messages.
    pub fn name_of(&self, key: &str) -> PathBuf {
        // Another program's key may begin with a slash, with which `join` would drop the root.
        let mut name = self.root.join("").into_os_string();
        name.push(key);
        if key.is_empty() { self.root.clone() } else { name.into() }
    }

    /// Returns the time after which a small request counts as stalled.
    pub fn timeout(&self) -> Duration {
        match &self.backend {
            Backend::Directory(_) => TIMEOUT,
            Backend::Bucket(bucket) => bucket.timeout,
        }
    }

    /// Returns an object of at most `bytes_max` bytes. The deadline grows with that size.
    pub fn get(&self, key: &str, bytes_max: u64) -> Result<Object, StoreError> {
        match &self.backend {
            Backend::Directory(directory) => directory.get(key, bytes_max),
            Backend::Bucket(bucket) => bucket.get(key, bytes_max),
        }
    }

    /// Returns exactly the bytes in `range`, which is not empty and lies within the object.
    pub fn range(&self, key: &str, range: Range<u64>) -> Result<Vec<u8>, StoreError> {
        let mut bytes = Vec::new();
        self.stream(key, range, &mut |piece| bytes.extend_from_slice(piece)).map(|()| bytes)
    }

    /// Passes the bytes of [`Store::range`] to `take`, in pieces as they arrive. They count only if the call succeeds.
    /// The object must never change, because a retry continues where the failed attempt has ended.
    pub fn stream(&self, key: &str, range: Range<u64>, take: &mut dyn FnMut(&[u8])) -> Result<(), StoreError> {
        match &self.backend {
            Backend::Directory(directory) => directory.stream(key, range, take),
            Backend::Bucket(bucket) => bucket.stream(key, range, take),
        }
    }

    /// Stores an object if `condition` holds. Also succeeds if the object has this content already, so writers that
    /// compete must write different bytes.
    ///
    /// # Errors
    /// After [`StoreError::NoResponse`] or [`StoreError::Unavailable`], the write may happen at any later time.
    pub fn put(&self, key: &str, bytes: &[u8], condition: Condition<'_>) -> Result<Version, StoreError> {
        let written = match &self.backend {
            Backend::Directory(directory) => directory.put(key, bytes, condition),
            Backend::Bucket(bucket) => bucket.put(key, bytes, condition),
        };
        if written != Err(StoreError::Conflict) {
            return written;
        }
        // After a lost response, the retry conflicts with the first attempt. A proxy may have retried, too.
        match self.get(key, bytes.len() as u64) {
            Ok(stored) if stored.bytes == bytes => Ok(stored.version),
            Ok(_) | Err(StoreError::Missing | StoreError::TooLarge) => written,
            Err(error) => Err(error),
        }
    }

    /// Checks that the store takes a write whose condition holds, and refuses those whose conditions don't. The object
    /// `key` must be small, and not empty. Returns its new version. A store that fails the check may empty the object.
    pub fn check_conditions(&self, key: &str) -> Result<Version, StoreError> {
        let Object { bytes, version } = self.get(key, CHECKED_BYTES_MAX)?;
        let version = self.put(key, &bytes, Condition::Unchanged(&version))?;
        let other = Version(format!("\"{:032}\"", 0));
        for condition in [Condition::Absent, Condition::Unchanged(&other)] {
            match self.put(key, b"", condition) {
                Ok(_) => return Err(StoreError::NoConditions),
                Err(StoreError::Conflict) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(version)
    }

    /// Calls `visit` with the key and the size in bytes of each object whose key begins with `prefix`. The marker of a
    /// folder, which some tools create in a bucket, appears as an empty object with the name of the folder.
    pub fn list(&self, prefix: &str, mut visit: impl FnMut(&str, u64) -> ControlFlow<()>) -> Result<(), StoreError> {
        match &self.backend {
            Backend::Directory(directory) => directory.list(prefix, &mut visit),
            Backend::Bucket(bucket) => bucket.list(prefix, &mut visit),
        }
    }

    /// Returns the names of the folders directly below `prefix`, which is empty or ends with a slash.
    /// The result may include folders without objects.
    pub fn folders(&self, prefix: &str) -> Result<Vec<String>, StoreError> {
        match &self.backend {
            Backend::Directory(directory) => Ok(directory
                .entries(prefix)?
                .into_iter()
                .filter(|entry| entry.is_dir)
                .map(|entry| entry.name)
                .collect()),
            Backend::Bucket(bucket) => bucket.folders(prefix),
        }
    }

    /// Copies an object within the store, without a download.
    pub fn copy(&self, from: &str, to: &str) -> Result<(), StoreError> {
        match &self.backend {
            Backend::Directory(directory) => directory.copy(from, to),
            Backend::Bucket(bucket) => bucket.copy(from, to),
        }
    }

    /// Removes the folder `prefix` of a directory if it is empty. A bucket has no folders of their own.
    pub fn discard_empty_folder(&self, prefix: &str) {
        if let Backend::Directory(directory) = &self.backend {
            // A folder that stays does no harm.
            let _ = deletion::delete_empty_dir(&directory.disk, &self.name_of(prefix));
        }
    }

    /// Removes an object, if Ottla writes its name into directories of this `kind`. A missing object is no error. A
    /// delayed attempt may arrive at any later time, so the key must never be used again.
    pub fn discard(&self, kind: DirKind, key: &str, reason: &Reason) -> Result<(), StoreError> {
        let name = self.name_of(key);
        match &self.backend {
            Backend::Directory(directory) => Ok(deletion::delete_file(&directory.disk, kind, &name, reason)?),
            Backend::Bucket(bucket) => deletion::delete_object(kind, &name, reason, || bucket.remove_object(key)),
        }
    }
}

//! The boundary to the store, at which the simulator puts its faults.

use std::ops::{ControlFlow, Range};

use deletion::{DirKind, Reason};
use store::{Condition, Object, Store, StoreError, Version};

use crate::error::TierError;

/// The requests of tiered storage. Each does what the method of [`Store`] with its name does.
pub trait ObjectStore: Send + Sync {
    fn name_of(&self, key: &str) -> String;
    fn get(&self, key: &str, bytes_max: u64) -> Result<Object, StoreError>;
    fn stream(&self, key: &str, range: Range<u64>, take: &mut dyn FnMut(&[u8])) -> Result<(), StoreError>;
    fn put(&self, key: &str, bytes: &[u8], condition: Condition<'_>) -> Result<Version, StoreError>;
    fn check_conditions(&self, key: &str) -> Result<(), StoreError>;
    fn copy(&self, from: &str, to: &str) -> Result<(), StoreError>;
    fn list(&self, prefix: &str, visit: &mut dyn FnMut(&str) -> ControlFlow<()>) -> Result<(), StoreError>;
    fn folders(&self, prefix: &str) -> Result<Vec<String>, StoreError>;
    fn discard(&self, key: &str, reason: &Reason) -> Result<(), StoreError>;
    fn discard_empty_folder(&self, prefix: &str);
}

impl dyn ObjectStore + '_ {
    /// Makes a `request` for the object or the prefix `key`, which an error then names.
    pub fn at<T>(&self, key: &str, request: impl FnOnce(&Self, &str) -> Result<T, StoreError>) -> Result<T, TierError> {
        request(self, key).map_err(|error| {
            let object = self.name_of(key);
            match error {
                StoreError::Missing => TierError::Missing { object },
                StoreError::TooShort | StoreError::TooLarge => TierError::Damaged { object },
                error => TierError::Store { object, error },
            }
        })
    }

    /// Returns the ids or numbers that are the names of folders directly below `prefix`, ascending.
    pub fn ids_below<T: std::str::FromStr + Ord>(&self, prefix: &str) -> Result<Vec<T>, TierError> {
        let folders = self.at(prefix, |store, prefix| store.folders(prefix))?;
        let mut ids: Vec<T> = folders.iter().filter_map(|name| name.parse().ok()).collect();
        ids.sort();
        Ok(ids)
    }
}

impl ObjectStore for Store {
    fn name_of(&self, key: &str) -> String {
        self.name_of(key).display().to_string()
    }

    fn get(&self, key: &str, bytes_max: u64) -> Result<Object, StoreError> {
        self.get(key, bytes_max)
    }

    fn stream(&self, key: &str, range: Range<u64>, take: &mut dyn FnMut(&[u8])) -> Result<(), StoreError> {
        self.stream(key, range, take)
    }

    fn put(&self, key: &str, bytes: &[u8], condition: Condition<'_>) -> Result<Version, StoreError> {
        self.put(key, bytes, condition)
    }

    fn check_conditions(&self, key: &str) -> Result<(), StoreError> {
        self.check_conditions(key).map(drop)
    }

    fn copy(&self, from: &str, to: &str) -> Result<(), StoreError> {
        self.copy(from, to)
    }

    fn list(&self, prefix: &str, visit: &mut dyn FnMut(&str) -> ControlFlow<()>) -> Result<(), StoreError> {
        self.list(prefix, |key, _| visit(key))
    }

    fn folders(&self, prefix: &str) -> Result<Vec<String>, StoreError> {
        self.folders(prefix)
    }

    fn discard(&self, key: &str, reason: &Reason) -> Result<(), StoreError> {
        self.discard(DirKind::Tier, key, reason)
    }

    fn discard_empty_folder(&self, prefix: &str) {
        self.discard_empty_folder(prefix);
    }
}

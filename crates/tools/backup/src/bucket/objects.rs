//! Reads objects of unknown size, and names the object in each error.

use store::{Object, Store, StoreError};

use crate::error::BackupError;
use crate::manifest::Manifest;
use crate::names::MANIFEST;

/// The number of requests without a large body that are sent at a time.
pub const SMALL_REQUESTS: usize = 16;

/// Returns the manifest of the backup in `store`, without the lease.
pub fn read_manifest(store: &Store) -> Result<Manifest, BackupError> {
    match read_document(store, MANIFEST) {
        Err(StoreError::Missing) => Err(BackupError::NoBackup(store.name_of(""))),
        read => Manifest::decode(&read.map_err(failure(store, MANIFEST))?.bytes, &store.name_of(MANIFEST)),
    }
}

/// Returns an object of unknown size. The allowed size rises in steps, because the deadline rises with it.
pub fn read_document(store: &Store, key: &str) -> Result<Object, StoreError> {
    let mut attempts = [2 << 20, 48 << 20, Manifest::BYTES_MAX].into_iter().map(|bytes_max| store.get(key, bytes_max));
    attempts.find(|read| !matches!(read, Err(StoreError::TooLarge))).unwrap_or(Err(StoreError::TooLarge))
}

/// Returns a function that adds the URL of the object `key` to an error of the store.
pub fn failure<'a>(store: &'a Store, key: &'a str) -> impl FnOnce(StoreError) -> BackupError + 'a {
    move |source| match source {
        StoreError::Missing => BackupError::damaged(&store.name_of(key), "it is missing"),
        StoreError::TooLarge => BackupError::damaged(&store.name_of(key), "it is too large"),
        StoreError::Conflict => BackupError::TakenOver(store.name_of("")),
        source => BackupError::Store { url: store.name_of(key), source },
    }
}

//! Reads the headers of the batches in a bucket's data files with few requests, for the plan of a restore.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use record::{BatchHeader, HEADER_LEN};
use store::{Store, StoreError};

use super::objects::{SMALL_REQUESTS, failure};
use crate::error::BackupError;
use crate::transfers::on_threads;

/// The sizes of the first and of each later range of a file, in bytes. Most readers stop after a few batches.
const FIRST_RANGE_BYTES: u64 = 64 << 10;
const RANGE_BYTES: u64 = 4 << 20;

/// A reader of batch headers that remembers its first failure.
pub struct HeaderReader {
    store: Arc<Store>,
    /// The first header of some files, by key.
    first_headers: OnceLock<HashMap<String, Vec<u8>>>,
    /// The key and the error of the first failed request.
    failed: OnceLock<(String, StoreError)>,
}

impl HeaderReader {
    pub fn new(store: &Arc<Store>) -> HeaderReader {
        HeaderReader { store: Arc::clone(store), first_headers: OnceLock::new(), failed: OnceLock::new() }
    }

    /// Reads the first header of each of the files `keys`, many at a time.
    pub fn read_ahead(&self, keys: Vec<String>) -> Result<(), BackupError> {
        let read = |key: &String| self.store.range(key, 0..HEADER_LEN as u64).map_err(failure(&self.store, key));
        let headers = on_threads(SMALL_REQUESTS, &keys, read)?;
        self.first_headers.get_or_init(|| keys.into_iter().zip(headers).collect());
        Ok(())
    }

    /// Returns the headers in the file `key` of `len` bytes. Ends early at an error, which [`Self::check`] returns.
    pub fn of(&self, key: String, len: u64) -> impl Iterator<Item = BatchHeader> {
        let mut window = self.first_headers.get().and_then(|all| all.get(&key)).cloned().unwrap_or_default();
        let (mut window_start, mut position, mut range_bytes) = (0, 0, FIRST_RANGE_BYTES);
        std::iter::from_fn(move || {
            let header_end =
                Some(position + HEADER_LEN as u64).filter(|end| *end <= len && self.failed.get().is_none())?;
            if header_end > window_start + window.len() as u64 {
                let read = self.store.range(&key, position..len.min(position + range_bytes));
                window = read.map_err(|error| self.failed.set((key.clone(), error))).ok()?;
                (window_start, range_bytes) = (position, RANGE_BYTES);
            }
            let bytes = window[(position - window_start) as usize..].first_chunk::<HEADER_LEN>()?;
            let header = Some(BatchHeader::decode(bytes)).filter(|header| header.batch_length > 0)?;
            position += header.total_len() as u64;
            Some(header)
        })
    }

    /// Fails if a request for headers has failed.
    pub fn check(&self) -> Result<(), BackupError> {
        self.failed.get().map_or(Ok(()), |(key, error)| Err(failure(&self.store, key)(error.clone())))
    }
}

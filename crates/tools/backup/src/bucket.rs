//! A backup in a bucket, with the same names and contents as in a directory (ADR 43).
//!
//! The lease only keeps commands from wasting each other's work. A process may stall for any time, and its request may
//! arrive after another process has finished. These rules make that harmless:
//!
//! 1. Each write of the manifest is conditional, and no two writes have the same content.
//! 2. A run first writes a [`Claim`] into the manifest. After that no earlier run can commit.
//! 3. Each claim takes a new run number, so no two processes write a data file of the same name.
//! 4. A process removes only files that its own manifest doesn't name, of runs that can't commit any more. No later
//!    manifest names such a file.

mod headers;
mod lease;
mod listing;
mod objects;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use deletion::{DirKind, Reason};
use host::Rng;
use parking_lot::Mutex;
use record::{PartitionIndex, TopicId};
use store::{Condition, Store, StoreError, Version};

use crate::error::BackupError;
use crate::manifest::{Claim, DataFile, Manifest, TopicCopy};
use crate::names::{self, MANIFEST};
use crate::transfers::on_threads;
use headers::HeaderReader;
use lease::Lease;
use listing::Listing;
pub use objects::read_manifest;
use objects::{SMALL_REQUESTS, failure, read_document};

/// A backup in a bucket, with the lease on it.
pub struct BackupBucket {
    store: Arc<Store>,
    /// The lease; `None` in a bucket that this process can only read.
    lease: Option<Lease>,
    /// The version and the claim of the manifest that this process has read or written last.
    stored: Mutex<(Version, Claim)>,
    /// The sizes of the files by key when the backup was opened. One listing replaces a request for each file.
    sizes: HashMap<String, u64>,
    pub headers: HeaderReader,
}

impl BackupBucket {
    /// Opens the backup in `store`: takes its lease and reads its manifest.
    /// Continues without the lease if `is_read_only` is set and the bucket refuses writes.
    pub fn open(store: Store, is_read_only: bool) -> Result<(BackupBucket, Manifest), BackupError> {
        // Before the lease, whose object must not appear under a prefix that has no backup.
        match store.get(MANIFEST, 0) {
            Ok(_) | Err(StoreError::TooLarge) => {}
            Err(StoreError::Missing) => return Err(BackupError::NoBackup(store.name_of(""))),
            Err(error) => return Err(failure(&store, MANIFEST)(error)),
        }
        let store = Arc::new(store);
        let lease = if is_read_only { Lease::for_reading(&store)? } else { Some(Lease::for_writing(&store)?) };
        let object = read_document(&store, MANIFEST).map_err(failure(&store, MANIFEST))?;
        let (mut manifest, claimed_run) = Manifest::decode_claimed(&object.bytes, &store.name_of(MANIFEST))?;
        let stored = Mutex::new((object.version, Claim { run: claimed_run, writer: Rng::os().next_u64() }));
        let (Listing { sizes, runs, .. }, headers) = (Listing::read(&store)?, HeaderReader::new(&store));
        let bucket = BackupBucket { store, lease, stored, sizes, headers };
        if manifest.may_lack_earlier_runs() {
            for run in runs.range(..manifest.run) {
                match bucket.read_run(*run) {
                    Err(BackupError::Damaged { .. }) => {}
                    state => manifest.earlier_runs.push(state?.latest_run()),
                }
            }
        }
        Ok((bucket, manifest))
    }

    /// Begins a backup of the cluster `cluster_id` in `store`, which is empty.
    pub fn create(store: Store, cluster_id: &str) -> Result<(BackupBucket, Manifest), BackupError> {
        listing::check_empty(&store)?;
        let store = Arc::new(store);
        let lease = Some(Lease::for_writing(&store)?);
        let manifest = Manifest { cluster_id: cluster_id.to_owned(), ..Manifest::default() };
        let claim = Claim { run: 0, writer: Rng::os().next_u64() };
        let bytes = manifest.encode_checked(Some(claim), &store.name_of(MANIFEST))?;
        let version = store.put(MANIFEST, &bytes, Condition::Absent).map_err(failure(&store, MANIFEST))?;
        let (stored, headers) = (Mutex::new((version, claim)), HeaderReader::new(&store));
        Ok((BackupBucket { store, lease, stored, sizes: HashMap::new(), headers }, manifest))
    }

    /// Claims a number for the run that continues `earlier`, and returns it. Removes the files of interrupted runs.
    pub fn begin_run(&self, earlier: &Manifest) -> Result<u32, BackupError> {
        let last = self.claimed_run();
        self.write_manifest(earlier, last + 1)?;
        self.remove_unused(earlier, last).map(|()| last + 1)
    }

    /// Makes `manifest` the content of the backup, and then removes the files that it doesn't name.
    pub fn commit(&self, manifest: &Manifest) -> Result<(), BackupError> {
        self.write_manifest(manifest, self.claimed_run())?;
        self.remove_unused(manifest, self.claimed_run())
    }

    /// Removes the files of the run that this process has begun after `earlier`, and has not tried to commit.
    pub fn abandon_run(&self, earlier: &Manifest) -> Result<(), BackupError> {
        self.remove_unused(earlier, self.claimed_run())
    }

    fn write_manifest(&self, manifest: &Manifest, run: u32) -> Result<(), BackupError> {
        self.check_lease()?;
        let mut stored = self.stored.lock();
        let claim = Claim { run, ..stored.1 };
        let bytes = manifest.encode_checked(Some(claim), &self.store.name_of(MANIFEST))?;
        let written = self.store.put(MANIFEST, &bytes, Condition::Unchanged(&stored.0));
        *stored = (written.map_err(failure(&self.store, MANIFEST))?, claim);
        Ok(())
    }

    /// Removes the files of the runs up to `last_run` that `manifest` doesn't name. This process must have written
    /// `manifest`.
    fn remove_unused(&self, manifest: &Manifest, last_run: u32) -> Result<(), BackupError> {
        let remove = |key: &String| {
            self.store.discard(DirKind::Backup, key, &Reason::BackupOutdated).map_err(failure(&self.store, key))
        };
        on_threads(SMALL_REQUESTS, &Listing::read(&self.store)?.unused(manifest, last_run), remove).map(drop)
    }

    /// Returns the URLs of the objects that are not the backup's own.
    pub fn foreign_files(&self) -> Result<Vec<PathBuf>, BackupError> {
        let keys = Listing::read(&self.store)?.foreign(self.claimed_run());
        Ok(keys.iter().map(|key| self.store.name_of(key)).collect())
    }

    pub fn write_file(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
        bytes: &[u8],
    ) -> Result<(), BackupError> {
        self.check_lease()?;
        let (store, key) = (&self.store, names::key_of_data_file(topic, partition, file));
        // A run writes a name twice if it begins a partition again. A delayed first write must not undo the second.
        let written = match store.put(&key, bytes, Condition::Absent) {
            Err(StoreError::Conflict) => {
                read_document(store, &key).and_then(|old| store.put(&key, bytes, Condition::Unchanged(&old.version)))
            }
            written => written,
        };
        written.map(drop).map_err(failure(store, &key))
    }

    /// Stores the state of the run that made `manifest`. A delayed write is harmless: it has the state of the same run.
    pub fn write_run(&self, manifest: &Manifest) -> Result<(), BackupError> {
        let key = names::key_of_run_file(manifest.run);
        self.store.put(&key, &manifest.encode_state(), Condition::Always).map(drop).map_err(failure(&self.store, &key))
    }

    pub fn read_run(&self, run: u32) -> Result<Manifest, BackupError> {
        let key = names::key_of_run_file(run);
        let (object, name) = (read_document(&self.store, &key), self.store.name_of(&key));
        let state = Manifest::decode(&object.map_err(failure(&self.store, &key))?.bytes, &name)?;
        if state.run == run { Ok(state) } else { Err(BackupError::damaged(&name, "it is of another run")) }
    }

    pub fn run_bytes(&self, run: u32) -> u64 {
        self.sizes.get(&names::key_of_run_file(run)).copied().unwrap_or(0)
    }

    pub fn read_file(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        file: &DataFile,
    ) -> Result<Vec<u8>, BackupError> {
        let key = names::key_of_data_file(topic, partition, file);
        let bytes = self.store.get(&key, file.bytes.into()).map_err(failure(&self.store, &key))?.bytes;
        file.check_content(&bytes, &self.store.name_of(&key)).map(|()| bytes)
    }

    pub fn check_sizes(&self, topic: &TopicCopy) -> Result<(), BackupError> {
        topic.files().try_for_each(|(partition, file)| {
            let key = names::key_of_data_file(topic.id, partition, file);
            file.check_size(self.sizes.get(&key).copied(), &self.store.name_of(&key))
        })
    }

    fn check_lease(&self) -> Result<(), BackupError> {
        let is_held = self.lease.as_ref().is_some_and(Lease::is_held);
        is_held.then_some(()).ok_or_else(|| BackupError::TakenOver(self.store.name_of("")))
    }

    fn claimed_run(&self) -> u32 {
        self.stored.lock().1.run
    }
}

//! The lease on a backup in a bucket: the object `.lock`, which is empty or has `DURATION_MS HOLDER RENEWALS`.
//!
//! The holder rewrites the object several times within the duration. Another process takes the lease once it has itself
//! seen no change for that long. So no clocks are compared.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use host::{Clock, Rng};
use store::{Condition, Store, StoreError, Version};

use super::objects::failure;
use crate::error::BackupError;
use crate::names::LOCK;

const RENEWALS_PER_DURATION: u32 = 6;
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const DURATION_MAX: Duration = Duration::from_secs(3_600);
const BYTES_MAX: u64 = 4096;

/// A lease that a thread renews. Dropping the value releases the lease.
pub struct Lease {
    stop: SyncSender<()>,
    renewer: Option<JoinHandle<()>>,
}

impl Lease {
    /// Takes the lease, and refuses a store that ignores the conditions of writes.
    pub fn for_writing(store: &Arc<Store>) -> Result<Lease, BackupError> {
        let (holder, version) = acquire(store)?;
        // Before the renewals begin, because the check gives the object another version.
        let checked = store.check_conditions(LOCK).inspect_err(|_| release(store, &version));
        Lease::keep(store, holder, checked.map_err(failure(store, ""))?)
    }

    /// Takes the lease; returns `None` if the store refuses the write. A restore must work from a store that is
    /// read-only, full or partly down, and it checks all that it reads.
    pub fn for_reading(store: &Arc<Store>) -> Result<Option<Lease>, BackupError> {
        match acquire(store) {
            Err(BackupError::Store { .. }) => Ok(None),
            taken => taken.and_then(|(holder, version)| Lease::keep(store, holder, version)).map(Some),
        }
    }

    fn keep(store: &Arc<Store>, holder: String, version: Version) -> Result<Lease, BackupError> {
        let ((stop, stopped), shared) = (sync_channel(1), Arc::clone(store));
        let renewer =
            thread::Builder::new().name("lease".into()).spawn(move || hold(&shared, &holder, version, &stopped));
        Ok(Lease { stop, renewer: Some(renewer.map_err(BackupError::at(&store.name_of(LOCK)))?) })
    }

    /// Returns `false` once this process has noticed that another one has taken the lease.
    pub fn is_held(&self) -> bool {
        self.renewer.as_ref().is_some_and(|renewer| !renewer.is_finished())
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let _ = self.stop.send(());
        let _ = self.renewer.take().map(JoinHandle::join);
    }
}

/// Takes the lease. Returns the beginning of its object's content, and the version of that object.
fn acquire(store: &Store) -> Result<(String, Version), BackupError> {
    let holder = format!("{} {:016x}", store.timeout().as_millis(), Rng::os().next_u64());
    let taken = await_free(store).and_then(|free| {
        let condition = free.as_ref().map_or(Condition::Absent, Condition::Unchanged);
        store.put(LOCK, format!("{holder} 0\n").as_bytes(), condition)
    });
    taken.map(|version| (holder, version)).map_err(|error| match error {
        StoreError::Conflict => BackupError::Locked(store.name_of("")),
        error => failure(store, LOCK)(error),
    })
}

/// Waits until the lease is released or has expired, and returns the version of its object, if there is one. Fails
/// with a conflict if the holder renews the lease.
fn await_free(store: &Store) -> Result<Option<Version>, StoreError> {
    let (clock, mut first_seen) = (Clock::real(), None);
    loop {
        let asked_at = clock.monotonic();
        let object = match store.get(LOCK, BYTES_MAX) {
            Err(StoreError::Missing) => return Ok(None),
            read => read?,
        };
        let Some(duration) = duration_in(&object.bytes) else { return Ok(Some(object.version)) };
        let (version, since) = first_seen.get_or_insert_with(|| {
            tracing::warn!("the backup is locked; waiting up to {duration:?} to see whether that command still runs");
            (object.version.clone(), clock.monotonic())
        });
        if *version != object.version {
            return Err(StoreError::Conflict);
        }
        if asked_at >= *since + duration {
            return Ok(Some(object.version));
        }
        #[expect(clippy::disallowed_methods, reason = "a store reports no changes")]
        thread::sleep(POLL_INTERVAL);
    }
}

/// Returns the duration of the lease whose object has `bytes`; `None` if nobody holds it.
fn duration_in(bytes: &[u8]) -> Option<Duration> {
    let (ms, _) = str::from_utf8(bytes).ok()?.split_once(' ')?;
    Some(Duration::from_millis(ms.parse().ok()?).min(DURATION_MAX))
}

/// Renews the lease until `stopped` gets a message, and then releases it. Returns early if the lease is lost.
fn hold(store: &Store, holder: &str, mut version: Version, stopped: &Receiver<()>) {
    let mut renewals = 1_u64;
    while stopped.recv_timeout(store.timeout() / RENEWALS_PER_DURATION) == Err(RecvTimeoutError::Timeout) {
        match store.put(LOCK, format!("{holder} {renewals}\n").as_bytes(), Condition::Unchanged(&version)) {
            Ok(renewed) => (version, renewals) = (renewed, renewals + 1),
            Err(StoreError::Conflict) => return,
            // The next renewal has the same content, and so succeeds whether or not this one has arrived.
            Err(_) => {}
        }
    }
    release(store, &version);
}

fn release(store: &Store, version: &Version) {
    // After a failure the lease expires.
    let _ = store.put(LOCK, b"", Condition::Unchanged(version));
}

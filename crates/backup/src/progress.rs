//! The progress of a job that takes time.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// The progress of a backup, a verification or a restore, which another task can read. Clones share the counters.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<Counters>);

/// The unit of `total` and `done` is that in which a job knows its size in advance: offsets or bytes.
#[derive(Debug, Default)]
struct Counters {
    total: AtomicU64,
    done: AtomicU64,
    bytes: AtomicU64,
}

impl Progress {
    /// Returns the part of the records that is done, between 0 and 1. It is an estimate while a backup is made.
    pub fn fraction(&self) -> f64 {
        (self.0.done.load(Relaxed) as f64 / self.0.total.load(Relaxed).max(1) as f64).min(1.0)
    }

    /// Returns the size of the batches that the job has moved or checked so far, in bytes.
    pub fn bytes(&self) -> u64 {
        self.0.bytes.load(Relaxed)
    }

    pub(crate) fn expect(&self, units: u64) {
        self.0.total.fetch_add(units, Relaxed);
    }

    pub(crate) fn advance(&self, units: u64, bytes: u64) {
        self.0.done.fetch_add(units, Relaxed);
        self.0.bytes.fetch_add(bytes, Relaxed);
    }
}

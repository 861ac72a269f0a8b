//! The store as one process sees it. Requests fail, hang, arrive late or lose their responses, and the process dies.

use std::cell::Cell;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use deletion::Reason;
use host::{Rng, SimDisk};
use store::{Condition, Object, Store, StoreError, Version};
use tier::ObjectStore;

use super::bucket::Bucket;

/// The largest number of ticks by which a request is late.
const LATE_MAX: u64 = 25;

/// An event during a request that concerns the whole cluster.
#[derive(Clone, Copy, Debug)]
pub(super) enum Interruption {
    Hang,
    Death,
}

type Handler = Box<dyn Fn(Interruption)>;

thread_local! {
    /// The handler of the round that runs. It can't be a field, because a store must be `Send` and a cluster is not.
    static HANDLER: Cell<Option<Handler>> = const { Cell::new(None) };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Fails,
    LosesResponse,
    ArrivesLate,
    Hangs,
    ResponseHangs,
    NodeDiesBefore,
    NodeDiesAfter,
}

/// The access of one process to the bucket.
pub(super) struct FaultyStore {
    bucket: Arc<Bucket>,
    rng: Rng,
    disk: SimDisk,
    /// The number of operations on `disk` whose effects others may have seen.
    seen_operations: AtomicUsize,
    is_dead: AtomicBool,
}

impl FaultyStore {
    pub(super) fn new(bucket: Arc<Bucket>, disk: SimDisk, rng: Rng) -> FaultyStore {
        FaultyStore { bucket, rng, disk, seen_operations: 0.into(), is_dead: false.into() }
    }

    /// Runs `work`, whose requests may call `handler`. Requests at other times only fail.
    pub(super) fn interruptible<T>(&self, handler: Handler, work: impl FnOnce() -> T) -> T {
        self.note_seen();
        HANDLER.set(Some(handler));
        let result = work();
        HANDLER.set(None);
        result
    }

    /// Lets all further requests fail. The round of a dead process runs to its end, on a disk that nobody uses.
    pub(super) fn disconnect(&self) {
        self.is_dead.store(true, Relaxed);
    }

    pub(super) fn is_dead(&self) -> bool {
        self.is_dead.load(Relaxed)
    }

    /// Returns the number of the round's disk operations since its latest request.
    pub(super) fn unseen_operations(&self) -> usize {
        self.disk.op_count() - self.seen_operations.load(Relaxed)
    }

    fn note_seen(&self) {
        self.seen_operations.store(self.disk.op_count(), Relaxed);
    }

    /// Chooses the fault of a request. One of every `rarity` chosen faults strikes.
    fn fault(&self, step: &str, rarity: u64) -> Option<Fault> {
        let mut faults = self.bucket.faults();
        if self.is_dead() || faults.outage > 0 {
            return Some(Fault::Fails);
        }
        if self.rng.below(100 * rarity) >= faults.percent {
            return None;
        }
        let handler = HANDLER.take();
        let fault = match self.rng.below(if handler.is_some() { 12 } else { 1 }) {
            0..2 => Fault::Fails,
            2..4 => Fault::LosesResponse,
            4..6 => Fault::ArrivesLate,
            6..8 => Fault::Hangs,
            8..10 => Fault::ResponseHangs,
            10 => Fault::NodeDiesBefore,
            _ => Fault::NodeDiesAfter,
        };
        HANDLER.set(handler);
        faults.report.count(format!("{step}: {fault:?}"));
        Some(fault)
    }

    fn read<T>(&self, request: impl FnOnce(&Store) -> Result<T, StoreError>) -> Result<T, StoreError> {
        self.send(self.fault("read", 8), request)
    }

    fn change<T>(
        &self,
        step: &str,
        request: impl Fn(&Store) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let fault = self.fault(step, 1);
        let result = self.send(fault, &request);
        if fault == Some(Fault::ArrivesLate) {
            self.bucket.faults().late.push((self.rng.below(LATE_MAX), Box::new(move |store| drop(request(store)))));
        }
        result
    }

    fn send<T>(
        &self,
        fault: Option<Fault>,
        request: impl FnOnce(&Store) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        match fault {
            Some(Fault::Hangs) => self.interrupt(Interruption::Hang),
            Some(Fault::NodeDiesBefore) => self.interrupt(Interruption::Death),
            _ => {}
        }
        self.note_seen();
        let arrives = !matches!(fault, Some(Fault::Fails | Fault::ArrivesLate | Fault::NodeDiesBefore));
        let response = arrives.then(|| request(&self.bucket.store));
        match fault {
            Some(Fault::ResponseHangs) => self.interrupt(Interruption::Hang),
            Some(Fault::NodeDiesAfter) => self.interrupt(Interruption::Death),
            _ => {}
        }
        let response = response.filter(|_| fault != Some(Fault::LosesResponse) && !self.is_dead());
        response.unwrap_or_else(|| Err(StoreError::Unavailable("no response".to_owned())))
    }

    fn interrupt(&self, interruption: Interruption) {
        let handler = HANDLER.take().expect("only rounds are interrupted");
        handler(interruption);
        HANDLER.set(Some(handler));
        self.note_seen();
    }
}

impl ObjectStore for FaultyStore {
    fn name_of(&self, key: &str) -> String {
        key.to_owned()
    }

    fn get(&self, key: &str, bytes_max: u64) -> Result<Object, StoreError> {
        self.read(|store| store.get(key, bytes_max))
    }

    fn stream(&self, key: &str, range: Range<u64>, take: &mut dyn FnMut(&[u8])) -> Result<(), StoreError> {
        self.read(|store| store.stream(key, range, take))
    }

    fn put(&self, key: &str, bytes: &[u8], condition: Condition<'_>) -> Result<Version, StoreError> {
        let step = match key.rsplit(['.', '/']).next() {
            Some("log") => "write of batches",
            Some("meta" | "page") => "write of an index or a page",
            _ => "write of the manifest or the marker",
        };
        let (version, otherwise) = match condition {
            Condition::Always => (None, Condition::Always),
            Condition::Absent => (None, Condition::Absent),
            Condition::Unchanged(version) => (Some(version.clone()), Condition::Absent),
        };
        let (key, bytes) = (key.to_owned(), bytes.to_vec());
        self.change(step, move |store| {
            store.put(&key, &bytes, version.as_ref().map_or(otherwise, Condition::Unchanged))
        })
    }

    fn check_conditions(&self, key: &str) -> Result<(), StoreError> {
        self.read(|store| store.check_conditions(key).map(drop))
    }

    fn copy(&self, from: &str, to: &str) -> Result<(), StoreError> {
        let (from, to) = (from.to_owned(), to.to_owned());
        self.change("copy", move |store| store.copy(&from, &to))
    }

    fn list(&self, prefix: &str, visit: &mut dyn FnMut(&str) -> ControlFlow<()>) -> Result<(), StoreError> {
        self.read(|store| ObjectStore::list(store, prefix, visit))
    }

    fn folders(&self, prefix: &str) -> Result<Vec<String>, StoreError> {
        self.read(|store| store.folders(prefix))
    }

    fn discard(&self, key: &str, reason: &Reason) -> Result<(), StoreError> {
        let (key, reason) = (key.to_owned(), reason.clone());
        self.change("deletion", move |store| ObjectStore::discard(store, &key, &reason))
    }

    fn discard_empty_folder(&self, prefix: &str) {
        self.bucket.store.discard_empty_folder(prefix);
    }
}

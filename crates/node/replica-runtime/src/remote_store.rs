//! The store of tiered storage as one node sees it: its settings, its health, and the downloads for readers.
//!
//! Nothing here starts a thread or makes a request before a topic is tiered.

mod cache;
mod lazy_pool;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::task::Waker;
use std::thread;
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use config::{Config, TieringConfig, effective_settings};
use host::{Clock, Disk};
use metadata::Image;
use parking_lot::Mutex;
use record::{BrokerId, Uuid};
use storage::LogDir;
use store::{Location, Store};
use tier::claim::{Claim, Claimant};
use tier::{Loaded, ObjectStore, Part, TierError, marker};
use tokio::sync::Notify;

use crate::replication_throttle::Throttle;
use crate::stop_signal::StopSignal;
pub use cache::Demand;
use cache::{Cache, Request};
pub use lazy_pool::LazyPool;

/// The memory for the indexes and pages that readers use.
const INDEX_CACHE_BYTES: usize = 32 << 20;
/// The memory for chunks while their disk is low on space, or has no files without names.
const MEMORY_CACHE_BYTES: usize = 128 << 20;
/// The largest number of chunks in the cache. Each has an open file, and up to 300 KiB of headers in memory.
const CHUNKS_MAX: usize = 512;
/// The largest number of chunk downloads at a time. Reading ahead leaves some of them to readers who wait.
const CHUNK_DOWNLOADS_MAX: usize = 24;
const INDEX_DOWNLOADS_MAX: usize = 10;
/// The duration of a check from which the store counts as slow.
const SLOW_CHECK: Duration = Duration::from_secs(5);

/// The node's access to the store.
pub struct RemoteStore {
    pub cluster: Uuid,
    pub clock: Clock,
    /// The URL or the path of the store.
    pub location: PathBuf,
    /// The signal that the metadata has remote logs or may have lost some, or that a replica has urgent work.
    pub wanted: Notify,
    pub stop: StopSignal,
    /// The threads for requests of clients that need the store, such as forks.
    pub requests: LazyPool,
    pub uploads: Transfers,
    pub downloads: Transfers,
    /// The reason why objects without a topic are left after this node's latest cleanup.
    pub cleanup_problem: ArcSwapOption<String>,
    at_startup: TieringConfig,
    settings: ArcSwap<TieringConfig>,
    /// The id that the marker must have.
    id: ArcSwapOption<Uuid>,
    objects: OnceLock<Arc<dyn ObjectStore>>,
    health: Mutex<Health>,
    claim: ArcSwap<Claim>,
    indexes: Cache,
    chunks: Cache,
}

/// The transfers in one direction.
#[derive(Default)]
pub struct Transfers {
    throttle: Throttle,
    pub bytes: AtomicU64,
}

#[derive(Default)]
struct Health {
    /// The result of the latest check of the marker; `None` before the first one.
    result: Option<Result<(), TierError>>,
    checking_since: Option<Duration>,
}

impl RemoteStore {
    pub fn new(config: &Config, cluster: Uuid, clock: Clock) -> RemoteStore {
        let embedded = || config.log_dirs.first().map(|dir| dir.join("tier")).unwrap_or_default();
        let pool = |name, threads| LazyPool::new(name, host::memory_budget(threads).max(2));
        RemoteStore {
            cluster,
            location: config.tiering.url.as_ref().map_or_else(embedded, PathBuf::from),
            wanted: Notify::new(),
            stop: StopSignal::default(),
            requests: LazyPool::new("tier-request", 8),
            uploads: Transfers::default(),
            downloads: Transfers::default(),
            cleanup_problem: ArcSwapOption::empty(),
            at_startup: config.tiering.clone(),
            settings: ArcSwap::from_pointee(config.tiering.clone()),
            id: ArcSwapOption::empty(),
            objects: OnceLock::new(),
            health: Mutex::default(),
            claim: ArcSwap::default(),
            indexes: Cache::new(
                pool("tier-index", INDEX_DOWNLOADS_MAX),
                host::memory_budget(INDEX_CACHE_BYTES) as u64,
                clock.clone(),
            ),
            chunks: Cache::new(pool("tier-read", CHUNK_DOWNLOADS_MAX), config.tiering.cache_bytes, clock.clone()),
            clock,
        }
    }

    /// Returns the access to the simulated store `objects`. Its downloads run on the calling thread.
    pub fn simulated(config: &Config, cluster: Uuid, clock: Clock, objects: Arc<dyn ObjectStore>) -> RemoteStore {
        let cache = || Cache::new(LazyPool::inline(), config.tiering.cache_bytes, clock.clone());
        let (indexes, chunks, claim) = (cache(), cache(), ArcSwap::from_pointee(Claim::Granted));
        RemoteStore { objects: objects.into(), indexes, chunks, claim, ..RemoteStore::new(config, cluster, clock) }
    }

    /// Applies newer metadata on the broker `this`.
    pub fn configure(&self, image: &Image, this: BrokerId) {
        self.id.store(image.remote_logs().store.map(Arc::new));
        if image.remote_logs().is_empty() {
            *self.health.lock() = Health::default();
            if metadata::rollback::is_pending(image) {
                self.wanted.notify_one();
            }
            return;
        }
        let settings = effective_settings::tiering(&self.at_startup, image, this);
        self.uploads.throttle.set_rate(settings.upload_bytes_per_second);
        self.downloads.throttle.set_rate(settings.download_bytes_per_second);
        self.settings.store(Arc::new(settings));
        self.wanted.notify_one();
    }

    pub fn settings(&self) -> Arc<TieringConfig> {
        self.settings.load_full()
    }

    /// Returns the store, and opens it on first use.
    pub fn objects(&self) -> Result<&dyn ObjectStore, TierError> {
        if let Some(objects) = self.objects.get() {
            return Ok(&**objects);
        }
        let opened = Location::parse(&self.location).and_then(|location| Store::open(&Disk::real(), &location));
        let store = opened.map_err(|error| TierError::Store { object: "ottla.tier.url".to_owned(), error })?;
        Ok(&**self.objects.get_or_init(|| Arc::new(store)))
    }

    /// Returns the store after a check that it is the one of the cluster. Blocks.
    pub fn checked_objects(&self) -> Result<&dyn ObjectStore, TierError> {
        let (objects, id) = (self.objects()?, self.id.load_full().ok_or(TierError::Interrupted)?);
        marker::check(objects, self.cluster, *id).map(|()| objects)
    }

    /// Checks the store, and keeps the result. If the cluster has no store yet, writes a marker with the id `new`, and
    /// returns the id that the controller must record. Blocks.
    pub fn check(&self, new: Uuid) -> Option<Uuid> {
        self.health.lock().checking_since = Some(self.clock.monotonic());
        let result = match self.is_in_use() {
            true => self.checked_objects().map(|_| None),
            false => self.create_marker(new).map(Some),
        };
        let before = std::mem::replace(
            &mut *self.health.lock(),
            Health { result: Some(result.clone().map(drop)), checking_since: None },
        );
        match (&result, before.result.is_some_and(|before| before.is_err())) {
            (Err(error), false) => tracing::error!(%error, "the store of tiered storage can't be used"),
            (Ok(_), true) => tracing::info!("the store of tiered storage works again"),
            _ => {}
        }
        result.ok().flatten()
    }

    fn create_marker(&self, new: Uuid) -> Result<Uuid, TierError> {
        if self.at_startup.url.is_none() && self.clock.simulated().is_none() {
            tracing::warn!(dir = %self.location.display(), "without ottla.tier.url, tiered storage saves no disk space");
            Disk::real().create_dir_all(&self.location)?;
            Disk::real().sync_dir(self.location.parent().unwrap_or(Path::new(".")))?;
        }
        marker::create(self.objects()?, self.cluster, new)
    }

    /// Checks the claim of this process, after [`RemoteStore::check`]. Blocks.
    pub fn check_claim(&self, claimant: &Claimant) {
        let (before, now) = (self.claim(), || self.clock.monotonic());
        self.health.lock().checking_since = Some(now());
        let next = match self.objects() {
            Ok(objects) if self.works() => claimant.check(objects, before.clone(), now),
            _ => before.clone().after_outage(now()),
        };
        self.health.lock().checking_since = None;
        if let Some(problem) = next.problem().filter(|_| before.problem().is_none()) {
            tracing::error!("{problem}");
        }
        self.claim.store(Arc::new(next));
    }

    pub fn claim(&self) -> Claim {
        Claim::clone(&self.claim.load())
    }

    /// Returns the fault that leaves objects as they are, although readers may be served.
    pub fn upkeep_problem(&self) -> Option<String> {
        self.claim().problem().filter(|_| self.is_in_use()).or_else(|| self.cleanup_problem.load().as_deref().cloned())
    }

    /// Returns whether the cluster has a store.
    pub fn is_in_use(&self) -> bool {
        self.id.load().is_some()
    }

    /// Returns whether the store is the default directory, which only the first tiered topic would create.
    pub fn is_unused_default(&self) -> bool {
        self.at_startup.url.is_none() && !self.is_in_use()
    }

    /// Returns whether the cluster has a store, and the latest check has found it.
    pub fn works(&self) -> bool {
        self.is_in_use() && self.health.lock().result == Some(Ok(()))
    }

    /// Returns the reason why the store can't be used, if one is known.
    pub fn problem(&self) -> Option<String> {
        let health = self.health.lock();
        let waited = health.checking_since.map_or(Duration::ZERO, |since| self.clock.monotonic().saturating_sub(since));
        let silent = || format!("{} has not responded for {} s", self.location.display(), waited.as_secs());
        match &health.result {
            Some(Err(error)) if self.at_startup.url.is_none() => {
                Some(format!("{error}; this broker has no ottla.tier.url, which several brokers need"))
            }
            Some(Err(error)) => Some(error.to_string()),
            _ => (waited >= SLOW_CHECK).then(silent),
        }
    }

    /// Waits until the rate of `transfers` allows more, and counts `bytes`.
    pub fn pace(&self, transfers: &Transfers, bytes: u64) -> Result<(), TierError> {
        while let Some(pause) = transfers.throttle.pause(self.clock.monotonic()) {
            if self.stop.wait(pause) {
                return Err(TierError::Interrupted);
            }
        }
        transfers.throttle.spend(bytes, self.clock.monotonic());
        transfers.bytes.fetch_add(bytes, Relaxed);
        Ok(())
    }

    /// Runs `transfer` on a thread that yields to the event loops, and waits for its result. The calling thread keeps
    /// its priority, because it also takes locks that the event loops need.
    pub fn at_low_priority<T: Send>(
        &self,
        transfer: impl FnOnce() -> Result<T, TierError> + Send,
    ) -> Result<T, TierError> {
        if self.clock.simulated().is_some() {
            return transfer();
        }
        thread::scope(|scope| {
            let thread = thread::Builder::new().name("tier-transfer".to_owned()).spawn_scoped(scope, || {
                host::lower_thread_priority();
                transfer()
            })?;
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }

    /// Returns `part` from the cache, without blocking. A chunk is downloaded to the disk of `dir`.
    ///
    /// # Errors
    /// [`TierError::Pending`] until `waker` is woken, or the error of the latest download.
    pub fn load(
        self: &Arc<Self>,
        part: Part,
        demand: Demand,
        dir: &Arc<LogDir>,
        waker: &Waker,
    ) -> Result<Loaded, TierError> {
        let cache = self.cache_of(part);
        // The indexes of partitions that must wait would push out those of the others.
        if demand == Demand::Spare && self.chunks.is_crowded() && !cache.has(part) {
            return Err(TierError::Pending);
        }
        if cache.request(part, demand, waker) == Request::New {
            let (this, dir) = (Arc::clone(self), Arc::clone(dir));
            if let Err(error) = cache.pool.spawn(move || this.download(part, &dir)) {
                cache.finish(part, Err(error.into()));
            }
        }
        cache.result(part)
    }

    fn download(&self, part: Part, dir: &LogDir) {
        let has_room = !dir.failed() && dir.is_low_on_space().is_ok_and(|is_low| !is_low);
        let dir = Some(dir.path()).filter(|path| has_room && Disk::real().unnamed_file(Some(path)).is_ok());
        let cache = self.cache_of(part);
        cache.await_room(part, self.weight(part, dir.is_some()));
        let transfer = || part.download(self.objects()?, dir);
        let download = |()| if matches!(part, Part::Chunk(..)) { self.at_low_priority(transfer) } else { transfer() };
        let result = match self.pace(&self.downloads, part.bytes()).and_then(download) {
            // A store that is not mounted lacks all objects, and has lost none.
            Err(error) if error.is_loss() => self.checked_objects().and(Err(error)),
            result => result,
        };
        cache.finish(part, result);
    }

    /// Returns the share of its cache that `part` takes.
    fn weight(&self, part: Part, is_on_disk: bool) -> u64 {
        let capacity = self.at_startup.cache_bytes;
        let factor = if is_on_disk { 1 } else { capacity.div_ceil(host::memory_budget(MEMORY_CACHE_BYTES) as u64) };
        match part {
            Part::Chunk(..) => {
                part.bytes().saturating_mul(factor).max(capacity / host::memory_budget(CHUNKS_MAX) as u64)
            }
            Part::Page(..) | Part::Index(..) => 2 * part.bytes() + 1024,
        }
    }

    /// Notes that a reader has reached the end of the chunk `part`, so that others may take its place.
    pub fn note_consumed(&self, part: Part) {
        self.chunks.note_consumed(part);
    }

    /// Returns whether the chunk `part` was downloaded before a reader needed it.
    pub fn was_read_ahead(&self, part: Part) -> bool {
        self.chunks.was_read_ahead(part)
    }

    /// Frees what no reader has used for a while.
    pub fn trim_cache(&self) {
        self.indexes.trim();
        self.chunks.trim();
    }

    /// Returns the size of the chunks in the cache.
    pub fn cached_bytes(&self) -> u64 {
        self.chunks.bytes()
    }

    fn cache_of(&self, part: Part) -> &Cache {
        if matches!(part, Part::Chunk(..)) { &self.chunks } else { &self.indexes }
    }
}

//! The parts of a node that its share partitions use.

use std::future::Future;
use std::sync::Arc;

use arc_swap::ArcSwap;
use coordinator_runtime::background::Background;
use coordinator_runtime::noticed_losses::NoticedLosses;
use coordinator_runtime::share_state::ShareStateClient;
use host::Clock;
use net::BlockingPool;
use record::Timestamp;
use replica_runtime::leadership_lease::BrokerLease;
use replica_runtime::log_dirs::LogDirs;
use replica_runtime::metadata_freshness::MetadataFreshness;
use replica_runtime::view::View;
use share::Now;
use tokio::runtime::Handle;

use crate::dead_letters::DeadLetterWriter;
use crate::dropped_jobs::DroppedJobs;

/// The parts of a node that its share partitions use.
pub struct QueuesContext {
    /// The broker's settings for share partitions.
    pub settings: share::Settings,
    /// The clock for locks, back-offs and delays.
    pub clock: Clock,
    /// The latest view of the cluster.
    pub published: Arc<ArcSwap<View>>,
    /// The lease, without which another node may have taken over a partition.
    pub lease: Arc<BrokerLease>,
    /// The age of the metadata, whose configs decide where a group begins.
    pub freshness: Arc<MetadataFreshness>,
    /// The log directories, which tell whether an append may have to wait for a disk.
    pub log_dirs: Arc<LogDirs>,
    /// The threads that read batch headers which the page cache lacks.
    pub disk_lookups: BlockingPool,
    /// The way to the share coordinators.
    pub state: ShareStateClient,
    /// The thread for timers, loads and dead letters.
    pub background: Arc<Background>,
    pub dead_letters: Arc<DeadLetterWriter>,
    /// The losses of records that this node reports.
    pub losses: Arc<NoticedLosses>,
    /// The jobs without dead letters that this node reports.
    pub dropped_jobs: DroppedJobs,
}

impl QueuesContext {
    pub(crate) fn now(&self) -> Now {
        Now { monotonic: self.clock.monotonic(), wall: Timestamp(self.clock.now_ms()) }
    }

    /// Starts a task that writes to a share coordinator. On an event loop it runs there, after the connections that are
    /// ready now, so their acknowledgements share one write. While a disk is slow no event loop may append (ADR 22).
    pub(crate) fn spawn_write(&self, write: impl Future<Output = ()> + Send + 'static) {
        let is_any_slow = self.log_dirs.all().iter().any(|dir| dir.is_slow());
        let here = Handle::try_current().ok().filter(|_| !is_any_slow);
        here.as_ref().unwrap_or(self.background.runtime()).spawn(write);
    }
}

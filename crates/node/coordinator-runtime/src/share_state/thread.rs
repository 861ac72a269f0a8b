//! Creates the share coordinators and their client, and starts and stops their work.

use std::io;
use std::sync::{Arc, Weak};

use arc_swap::ArcSwap;
use coordinator::share_state::{Settings, ShareStates};
use host::Pool;
use metrics::Metrics;
use net::BlockingPool;
use record::BrokerId;
use replica_runtime::log_dirs::Trash;
use replica_runtime::view::View;

use super::client::ShareStateClient;
use super::coordinators::ShareCoordinators;
use super::pruning::{GrowthSignal, Pruner};
use crate::background::Background;
use crate::shards::{HostedShard, HostedShards, ShardContext, TimersThread};

/// The parts of the node that the share coordinators and their client use.
pub struct ShareCoordinatorDependencies {
    /// The latest view of the cluster: the metadata and the open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The threads that load shards.
    pub loads: Weak<Pool>,
    /// The threads that write snapshots and delete old records.
    pub blocking_work: BlockingPool,
    /// The files that are removed after a delay.
    pub trash: Trash,
    /// The metrics of the node, with its clock.
    pub metrics: Arc<Metrics>,
    pub settings: Settings,
    /// The id of this node.
    pub broker: BrokerId,
    /// The thread for retries and for requests to other brokers.
    pub background: Arc<Background>,
}

/// The running thread of the share coordinators, which loads a shard again after a failure.
pub struct ShareCoordinatorThread {
    coordinators: Arc<ShareCoordinators>,
    timers: TimersThread<HostedShard<ShareStates>>,
}

impl ShareCoordinatorThread {
    /// Creates the share coordinators, without shards yet, and their client.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(
        dependencies: ShareCoordinatorDependencies,
    ) -> io::Result<(Arc<ShareCoordinators>, ShareStateClient, ShareCoordinatorThread)> {
        let ShareCoordinatorDependencies {
            published,
            loads,
            blocking_work,
            trash,
            metrics,
            settings,
            broker,
            background,
        } = dependencies;
        let (growth, clock) = (Arc::<GrowthSignal>::default(), metrics.clock.clone());
        let interval = settings.prune_interval.min(settings.cold_snapshot_interval);
        let context = Arc::new(ShardContext {
            broker,
            clock: clock.clone(),
            published,
            pool: loads,
            timers: Arc::default(),
            observer: Box::new(Arc::clone(&growth)),
            codec: settings.codec,
            commit_timeout: settings.write_timeout,
            settings: ArcSwap::from_pointee(settings),
        });
        let timers = TimersThread::start(&context.timers, &metrics, |shard: &Arc<HostedShard<ShareStates>>| {
            shard.contain_panic(HostedShard::timer_expired);
        })?;
        let coordinators = Arc::new(ShareCoordinators { shards: HostedShards::new(context) });
        let pruner =
            Pruner { coordinators: Arc::clone(&coordinators), growth, interval, pool: blocking_work, trash, clock };
        background.runtime().spawn(pruner.run());
        let client = ShareStateClient::new(Arc::clone(&coordinators), broker, background);
        Ok((Arc::clone(&coordinators), client, ShareCoordinatorThread { coordinators, timers }))
    }

    /// Takes the shards out of service and ends the thread.
    pub fn stop(self) {
        self.coordinators.shards.unload();
        self.timers.stop();
    }
}

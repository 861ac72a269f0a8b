//! Starts and stops the threads that work on logs beside requests: periodic tasks, the log cleaner, and the scrubber.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender};

use api::node::Node;
use parking_lot::Mutex;
use replica_runtime::broker_connections::BrokerConnectOptions;
use replica_runtime::maintenance::cleaner::{Cleaner, CleanerThreads};
use replica_runtime::maintenance::periodic_tasks::{
    PeriodicTasks, PeriodicTasksSignal, PeriodicTasksThread, SharedTaskDeadline,
};
use replica_runtime::maintenance::scrubber::{RepairRoute, Scrubber, ScrubberThread};
use replica_runtime::replication_throttle::Throttle;
use replica_runtime::stop_signal::StopSignal;
use storage::LogDir;

/// The running threads that work on logs beside requests.
pub struct LogMaintenanceThreads {
    tasks: Vec<PeriodicTasksThread>,
    cleaner: CleanerThreads,
    scrubber: ScrubberThread,
}

impl LogMaintenanceThreads {
    /// Starts the threads. `channels` has the two ends of the channel to the periodic tasks of each log directory.
    /// `route` leads to other brokers, which may have what a disk of this one has lost.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(
        node: &Node,
        channels: impl Iterator<Item = (SyncSender<PeriodicTasksSignal>, Receiver<PeriodicTasksSignal>)>,
        route: BrokerConnectOptions,
    ) -> io::Result<LogMaintenanceThreads> {
        let (tasks, cleaner) = (tasks_threads(node, channels)?, cleaner_threads(node)?);
        Ok(LogMaintenanceThreads {
            tasks,
            cleaner,
            scrubber: ScrubberThread::start(scrubber(node, RepairRoute::Network(Box::new(route))))?,
        })
    }

    /// Ends the threads. Must be called before the logs are closed.
    pub fn stop(self) {
        self.tasks.into_iter().for_each(PeriodicTasksThread::stop);
        self.cleaner.stop();
        self.scrubber.stop();
    }
}

/// Starts a thread for periodic tasks, such as retention, for each log directory.
fn tasks_threads(
    node: &Node,
    channels: impl Iterator<Item = (SyncSender<PeriodicTasksSignal>, Receiver<PeriodicTasksSignal>)>,
) -> io::Result<Vec<PeriodicTasksThread>> {
    let open_offline = Arc::new(SharedTaskDeadline::default());
    let start = |(dir, (signals, received)): (&Arc<LogDir>, _)| {
        let control = node.cluster.control.clone();
        let tasks = PeriodicTasks {
            dir: Arc::clone(dir),
            open_offline: Arc::clone(&open_offline),
            published: Arc::clone(&node.partitions.published),
            freshness: Arc::clone(node.cluster.peers.freshness()),
            trash: node.partitions.trash.clone(),
            logs_open: Arc::clone(&node.partitions.logs_open),
            reopen_offline: Box::new(move || control.open_offline()),
            clock: node.clock.clone(),
            metrics: Arc::clone(&node.metrics),
        };
        PeriodicTasksThread::start(tasks, &node.config.tasks, signals, received)
    };
    node.partitions.log_dirs.all().iter().zip(channels).map(start).collect()
}

/// Starts the threads that compact logs.
fn cleaner_threads(node: &Node) -> io::Result<CleanerThreads> {
    CleanerThreads::start(Cleaner {
        settings: node.config.cleaner.clone(),
        broker: node.config.broker_id(),
        published: Arc::clone(&node.partitions.published),
        clock: node.clock.clone(),
        rng: node.rng.clone(),
        metrics: Arc::clone(&node.metrics),
        freshness: Arc::clone(node.cluster.peers.freshness()),
        throttle: Throttle::default(),
        stop: StopSignal::default(),
        wake: Arc::clone(&node.partitions.cleaner),
        threads: Mutex::default(),
    })
}

/// Returns the parts of `node` with which old segments are checked for damage.
pub(crate) fn scrubber(node: &Node, route: RepairRoute) -> Scrubber {
    Scrubber {
        interval: node.config.scrub_interval,
        broker: node.config.broker_id(),
        dirs: Arc::clone(&node.partitions.log_dirs),
        trash: node.partitions.trash.clone(),
        published: Arc::clone(&node.partitions.published),
        route,
        clock: node.clock.clone(),
        metrics: Arc::clone(&node.metrics),
        checks: Throttle::default(),
        repairs: Throttle::default(),
        wake: Arc::clone(&node.partitions.scrubber),
        stop: StopSignal::default(),
    }
}

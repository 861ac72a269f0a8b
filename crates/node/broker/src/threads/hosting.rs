//! The thread `hosting`: puts each new state of the cluster metadata in force on this node. It is the only thread that
//! opens, closes and deletes logs.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::thread::{self, JoinHandle};

use controller_runtime::control::{MetadataApplierInbox, MetadataApplierOrders, MetadataApplierReceiver};
use coordinator_runtime::Coordinators;
use metadata::Image;
use metrics::{Metrics, ThreadExitFlagGuard};
use record::Uuid;
use replica_runtime::hosting::{LocalReplicas, LogsLoadedFlag, ViewChange};
use replica_runtime::log_dirs::DuplicateLogError;
use replica_runtime::maintenance::periodic_tasks::{PeriodicTasksSignal, signal_changed_settings};
use replica_runtime::replica_fetcher::ReplicaFetchers;
use share_runtime::Queues;
use tokio::sync::{mpsc, watch};

/// The state of the thread `hosting`, which makes this node match the cluster metadata.
pub struct MetadataApplier {
    pub replicas: LocalReplicas,
    pub listeners: ViewListeners,
    pub metrics: Arc<Metrics>,
    /// The random id of this process. The logs open when the metadata has the registration with this id: older metadata
    /// may lack partitions that this node has.
    pub incarnation: Uuid,
    /// Tells requests and the lifecycle of the broker that the logs are open.
    pub logs_open: Arc<LogsLoadedFlag>,
}

/// The parts of a node that learn of each new view of the cluster.
pub struct ViewListeners {
    pub fetchers: ReplicaFetchers,
    pub coordinators: Coordinators,
    pub queues: Queues,
    /// The channels to the threads for periodic tasks, which are notified of changed topic settings.
    pub tasks: Vec<SyncSender<PeriodicTasksSignal>>,
    /// The newest metadata that has reached the thread `hosting`. There is a new version, too, when a view with them is
    /// published.
    pub images: watch::Sender<Arc<Image>>,
}

/// The result of opening the logs of the node: a text that tells operators which failures acknowledged records survive.
pub type OpenedLogs = Result<String, DuplicateLogError>;

/// The running thread `hosting`, as a handle to stop it.
pub struct LogHostingThread {
    inbox: MetadataApplierInbox,
    opened: mpsc::Receiver<OpenedLogs>,
    thread: JoinHandle<()>,
}

impl LogHostingThread {
    /// Starts the thread, which takes its orders from `inbox`.
    pub fn start(applier: MetadataApplier, inbox: MetadataApplierInbox) -> std::io::Result<LogHostingThread> {
        let received = inbox.receiver();
        let (report, opened) = mpsc::channel(1);
        let thread = thread::Builder::new().name("hosting".to_owned()).spawn(move || {
            let _guard =
                ThreadExitFlagGuard { metrics: Arc::clone(&applier.metrics), flag: |metrics| &metrics.control_ended };
            host::with_clients_waiting(|| applier.run(&received, &report));
        })?;
        Ok(LogHostingThread { inbox, opened, thread })
    }

    /// Waits until the logs of the node are open. Returns `None` if the thread has ended before.
    pub async fn opened(&mut self) -> Option<OpenedLogs> {
        self.opened.recv().await
    }

    /// Waits until the thread has carried out the orders that were sent before, closed all logs, and ended.
    pub fn stop(self) {
        self.inbox.add(|orders| orders.stops = true);
        if self.thread.join().is_err() {
            tracing::error!(
                "the thread that hosts partitions panicked, so the logs were not closed; the next start recovers them"
            );
        }
    }
}

impl MetadataApplier {
    fn run(mut self, inbox: &MetadataApplierReceiver, opened: &mpsc::Sender<OpenedLogs>) {
        // The logs are compared with these when they open, which may be several images later.
        let mut deleted = HashSet::new();
        loop {
            let MetadataApplierOrders { image, removed_topics, answers, opens_offline, copies, stops } = inbox.take();
            deleted.extend(removed_topics);
            if let Some(image) = image {
                // A starting broker must see its registration while its logs open. One that serves gets a lease for
                // the offset in its heartbeats, so the leaderships that the image takes from it must end first.
                if !self.logs_open.is_open() {
                    self.listeners.images.send_replace(Arc::clone(&image));
                }
                self.take(&image, &deleted, opened);
                self.listeners.images.send_replace(image);
            }
            if self.logs_open.is_open() {
                deleted.clear();
            }
            // After the image, so that a client can use at once what its answer reports.
            drop(answers);
            for (finished, done) in copies {
                self.replicas.replace_log(*finished, |change| self.listeners.announce(change));
                let _ = done.send(());
            }
            if opens_offline {
                self.replicas.open_offline(|change| self.listeners.announce(change));
            }
            // Last, because orders that came before the stop are merged with it.
            if stops {
                break;
            }
        }
        if self.logs_open.is_open() {
            self.replicas.close();
        }
    }

    /// Puts new metadata in force. Opens the logs first, if this is the first metadata with the registration of this
    /// process.
    fn take(&mut self, image: &Arc<Image>, removed_topics: &HashSet<Uuid>, opened: &mpsc::Sender<OpenedLogs>) {
        let announce = |change: ViewChange<'_>| self.listeners.announce(change);
        if self.logs_open.is_open() {
            return self.replicas.apply(image, announce);
        }

        let began = self.metrics.clock.monotonic();
        let Some(result) = self.replicas.open(image, self.incarnation, removed_topics.iter().copied(), announce) else {
            return;
        };
        if result.is_ok() {
            self.metrics.note_recovered(self.metrics.clock.monotonic().saturating_sub(began));
            host::release_unused_memory();
            self.logs_open.set();
        }
        // Fails when the start was given up.
        let _ = opened.try_send(result.map(|()| self.replicas.logs.defaults().durability()));
    }
}

impl ViewListeners {
    fn announce(&self, change: ViewChange<'_>) {
        let ViewChange { before, next, followed, has_new_settings } = change;
        self.fetchers.follow(followed);
        self.coordinators.share_state.published(before, next);
        self.coordinators.groups.published(before, next);
        self.coordinators.transactions.published(next);
        self.queues.published(next);
        // The view changes also without new metadata, when a partition has moved to another log directory.
        self.images.send_modify(|_| {});
        if has_new_settings {
            signal_changed_settings(&self.tasks);
        }
    }
}

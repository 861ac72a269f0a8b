//! The thread `hosting`: puts each new state of the cluster metadata in force on this node. It is the only thread that
//! opens, closes and deletes logs.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::thread::{self, JoinHandle};

use arc_swap::ArcSwap;
use controller_runtime::control::{MetadataApplierInbox, MetadataApplierOrders, MetadataApplierReceiver};
use coordinator_runtime::Coordinators;
use host::Clock;
use metadata::Image;
use metrics::{Metrics, ThreadExitFlagGuard};
use record::{BrokerId, Uuid};
use replica_runtime::hosting::{FinishedFutureLog, HostedLogs, KnownTopics, LogsLoadedFlag, ReplicaDataLossTracker};
use replica_runtime::log_dirs::DuplicateLogError;
use replica_runtime::maintenance::periodic_tasks::{PeriodicTasksSignal, signal_changed_settings};
use replica_runtime::view::View;
use share_runtime::Queues;
use tokio::sync::{mpsc, watch};

/// The state of the thread `hosting`, which makes this node match the cluster metadata.
pub struct MetadataApplier {
    /// The part that opens the logs of this node's partitions, and takes them out of service.
    pub hosting: HostedLogs,
    /// The knowledge of which replicas may have lost records.
    pub integrity: ReplicaDataLossTracker,
    /// The latest view of the cluster: the metadata and the open partitions. The thread replaces it, and request
    /// handlers read it.
    pub published: Arc<ArcSwap<View>>,
    /// The clock that decides when deleted files are removed.
    pub clock: Clock,
    /// The channels to the threads for periodic tasks, which are notified of changed topic settings.
    pub tasks: Vec<SyncSender<PeriodicTasksSignal>>,
    pub metrics: Arc<Metrics>,
    /// The coordinators, which are notified of each new view of the cluster.
    pub coordinators: Coordinators,
    /// The share partitions, which are notified of each new view too.
    pub queues: Queues,
    /// The random id of this process. The logs open when the metadata has the registration with this id: older metadata
    /// may lack partitions that this node has.
    pub incarnation: Uuid,
    /// The id of this node's broker; [`BrokerId::NONE`] if the node is only a controller.
    pub broker: BrokerId,
    /// The newest metadata that has reached this thread. There is a new version, too, when a view with them is
    /// published.
    pub images: watch::Sender<Arc<Image>>,
    /// Tells requests and the lifecycle of the broker that the logs are open.
    pub logs_open: Arc<LogsLoadedFlag>,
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
                    self.images.send_replace(Arc::clone(&image));
                }
                self.take(Arc::clone(&image), &deleted, opened);
                self.images.send_replace(image);
            }
            if self.logs_open.is_open() {
                deleted.clear();
            }
            // After the image, so that a client can use at once what its answer reports.
            drop(answers);
            for (finished, done) in copies {
                self.replace_log(*finished);
                let _ = done.send(());
            }
            if opens_offline {
                self.open_offline();
            }
            // Last, because orders that came before the stop are merged with it.
            if stops {
                break;
            }
        }
        if self.logs_open.is_open() {
            self.hosting.close(&self.published.load());
        }
    }

    /// Puts new metadata in force. Opens the logs first, if this is the first metadata with the registration of this
    /// process.
    fn take(&mut self, image: Arc<Image>, removed_topics: &HashSet<Uuid>, opened: &mpsc::Sender<OpenedLogs>) {
        if self.logs_open.is_open() {
            return self.publish(image);
        }
        let Some(result) = self.open(image, removed_topics) else { return };
        if result.is_ok() {
            self.logs_open.set();
        }
        // Fails when the start was given up.
        let _ = opened.try_send(result.map(|()| self.hosting.defaults().durability()));
    }

    /// Opens the logs of all partitions of this node in the metadata `image`, and publishes the first view. Returns
    /// `None` if the image is older than the registration of this process.
    fn open(&mut self, image: Arc<Image>, removed_topics: &HashSet<Uuid>) -> Option<Result<(), DuplicateLogError>> {
        let began = self.clock.monotonic();
        let removed = removed_topics.iter().copied();
        let known = match self.broker {
            BrokerId::NONE => KnownTopics::without_logs(&image)?,
            broker => KnownTopics::new(&image, broker, self.incarnation, removed)?,
        };
        if let Err(error) = self.hosting.compare_with_metadata(&known, began) {
            return Some(Err(error));
        }
        drop(known);
        self.integrity.before_opening(&image);
        self.publish(image);
        self.metrics.note_recovered(self.clock.monotonic().saturating_sub(began));
        self.hosting.flush_recovered(&self.published.load());
        host::release_unused_memory();
        Some(Ok(()))
    }

    /// Puts the metadata in force on this node: applies its settings, closes the logs of deleted topics, opens new
    /// logs, then gives the new view of the cluster to the request handlers.
    fn publish(&mut self, image: Arc<Image>) {
        let view = self.published.load_full();
        if view.is_newer_than(&image) {
            return;
        }
        let synced = self.hosting.synced_topics(&view, &image);
        self.integrity.before_settings(&synced);
        let has_new_settings = self.hosting.configure(&view, &image);
        // Before the new logs open: a topic that was created again uses the directory names of the deleted one.
        // Nothing would repeat it, so that a log would be neither kept for an undelete nor removed.
        host::awaiting_descriptors(|| self.hosting.retire(&view, &image, self.clock.monotonic()));
        let opened = self.hosting.open(&view, &image);
        let next = view.next(Arc::clone(&image), opened);
        self.integrity.after_opening(&next);
        self.publish_view(&view, next);
        if has_new_settings {
            signal_changed_settings(&self.tasks);
        }
        self.integrity.update(&image, synced);
    }

    fn open_offline(&mut self) {
        let view = self.published.load_full();
        let opened = self.hosting.open_offline(&view);
        self.publish_view(&view, view.next(Arc::clone(view.image()), opened));
    }

    fn replace_log(&mut self, finished: FinishedFutureLog) {
        let view = self.published.load_full();
        if let Some(topic) = self.hosting.replace_log(&view, finished, self.clock.monotonic()) {
            self.publish_view(&view, view.next(Arc::clone(view.image()), vec![topic]));
        }
    }

    fn publish_view(&self, view: &View, next: View) {
        let next = Arc::new(next.with_strays(&self.hosting.strays));
        self.published.store(Arc::clone(&next));
        self.hosting.follow_leaders(view, &next);
        self.coordinators.share_state.published(view, &next);
        self.coordinators.groups.published(view, &next);
        self.coordinators.transactions.published(&next);
        self.queues.published(&next);
        // The view changes also without new metadata, when a partition has moved to another log directory.
        self.images.send_modify(|_| {});
    }
}

//! The inbox of the thread `hosting`. It merges what waits: only the newest cluster metadata count, so a slow disk
//! never delays the thread `controller`, and the inbox stays small.

use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::time::Duration;

use metadata::Image;
use parking_lot::{Condvar, Mutex, MutexGuard};
use record::Uuid;
use replica_runtime::hosting::FinishedFutureLog;

use super::reply::AnswerHold;

/// The orders that wait for the thread `hosting`, merged.
#[derive(Default)]
pub struct MetadataApplierOrders {
    /// The newest cluster metadata to put in force; `None` if they have not changed.
    pub image: Option<Arc<Image>>,
    /// The ids of deleted topics, as long as the logs of the node are not open.
    pub removed_topics: Vec<Uuid>,
    /// The answers that wait until `image` is in force.
    pub answers: Vec<AnswerHold>,
    /// `true` to try again to open the partitions that are offline.
    pub opens_offline: bool,
    /// Copies that replace the logs of partitions. The thread sends to the channel when it has finished, also after a
    /// failure.
    pub copies: Vec<(Box<FinishedFutureLog>, SyncSender<()>)>,
    /// `true` to close all logs and end the thread.
    pub stops: bool,
}

/// The sending side of the inbox. Clones send to the same thread.
#[derive(Clone, Default)]
pub struct MetadataApplierInbox(Arc<SharedMetadataApplierInbox>);

/// The receiving side of the inbox. When it is dropped, orders that wait and later ones are dropped, too.
pub struct MetadataApplierReceiver(Arc<SharedMetadataApplierInbox>);

#[derive(Default)]
struct SharedMetadataApplierInbox {
    waiting: Mutex<PendingApplierOrders>,
    arrived: Condvar,
}

#[derive(Default)]
struct PendingApplierOrders {
    orders: Option<MetadataApplierOrders>,
    is_closed: bool,
    /// The time on the coarse clock at which the thread took the orders that it is carrying out.
    busy_since_ms: Option<u64>,
    /// The latest metadata that the thread has taken.
    taken_image: Option<Arc<Image>>,
}

impl MetadataApplierInbox {
    /// Returns the receiving side of the inbox. There must be only one.
    pub fn receiver(&self) -> MetadataApplierReceiver {
        MetadataApplierReceiver(Arc::clone(&self.0))
    }

    /// Returns the time that the thread has spent on its present orders.
    pub fn present_wait(&self) -> Duration {
        let since = self.0.lock().busy_since_ms;
        Duration::from_millis(since.map_or(0, |since| host::coarse_monotonic_ms().saturating_sub(since)))
    }

    /// Returns the newest metadata that were sent to the thread.
    pub fn newest_image(&self) -> Option<Arc<Image>> {
        let waiting = self.0.lock();
        waiting.orders.as_ref().and_then(|orders| orders.image.clone()).or_else(|| waiting.taken_image.clone())
    }

    /// Adds to the waiting orders. Does nothing if the thread has ended.
    pub fn add(&self, change: impl FnOnce(&mut MetadataApplierOrders)) {
        let mut waiting = self.0.lock();
        if !waiting.is_closed {
            change(waiting.orders.get_or_insert_default());
            self.0.arrived.notify_one();
        }
    }
}

impl MetadataApplierReceiver {
    /// Waits for orders and takes all of them.
    pub fn take(&self) -> MetadataApplierOrders {
        let mut waiting = self.0.lock();
        waiting.busy_since_ms = None;
        loop {
            if let Some(orders) = waiting.orders.take() {
                waiting.busy_since_ms = Some(host::coarse_monotonic_ms());
                waiting.taken_image = orders.image.clone().or(waiting.taken_image.take());
                return orders;
            }
            self.0.arrived.wait(&mut waiting);
        }
    }
}

impl Drop for MetadataApplierReceiver {
    fn drop(&mut self) {
        let mut waiting = self.0.lock();
        waiting.is_closed = true;
        let dropped = waiting.orders.take();
        // Dropping the orders wakes those who wait for answers, so it happens outside the lock.
        drop(waiting);
        drop(dropped);
    }
}

impl SharedMetadataApplierInbox {
    fn lock(&self) -> MutexGuard<'_, PendingApplierOrders> {
        self.waiting.lock()
    }
}

//! Observation of an event loop from other threads.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::RuntimeMetrics;
use tokio::sync::oneshot;

use crate::LoopStats;
use crate::loop_inbox::LoopInbox;

/// An observer of one event loop, for other threads. It may outlive the event loop.
#[derive(Clone, Debug)]
pub struct LoopObserver {
    pub(crate) inbox: Arc<LoopInbox>,
    pub(crate) metrics: RuntimeMetrics,
    pub(crate) stats: Arc<LoopStats>,
}

impl LoopObserver {
    /// Returns the counters of the event loop.
    pub fn stats(&self) -> &LoopStats {
        &self.stats
    }

    /// Returns the total time that the event loop has worked, without the time spent waiting for events.
    pub fn busy(&self) -> Duration {
        self.metrics.worker_total_busy_duration(0)
    }

    /// Returns how many times the event loop has waited for events.
    pub fn parks(&self) -> u64 {
        self.metrics.worker_park_count(0)
    }

    /// Sends a ping to the event loop, even before the returned future is polled. The future returns `true` when the
    /// loop has replied, and `false` when the loop has ended.
    pub fn ping(&self) -> impl Future<Output = bool> + use<> {
        let (ping, pong) = oneshot::channel();
        self.inbox.post(|messages| messages.pings.push(ping));
        async { pong.await.is_ok() }
    }
}

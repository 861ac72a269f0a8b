//! The real scrubber of a simulated broker.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use broker::simulated::{ScrubProgress, Scrubber, SimulatedListener, SimulatedReplicas};
use record::BrokerId;

/// The brokers that a scrubber reaches. They respond at once.
pub(crate) type ReachableBrokers = BTreeMap<BrokerId, SimulatedListener>;

/// A scrubber, with the state of the loop in its thread.
pub(crate) struct ScrubberThread {
    scrubber: Scrubber,
    progress: ScrubProgress,
    /// The time of the next search on the monotonic clock.
    next_search: Duration,
    is_woken: bool,
    /// The other brokers during a search. It is empty otherwise, so that no process outlives its end.
    reachable: Arc<Mutex<ReachableBrokers>>,
}

impl ScrubberThread {
    /// Creates the scrubber of `replicas`, which checks each segment once in `interval`.
    pub(crate) fn new(replicas: &SimulatedReplicas, interval: Duration) -> ScrubberThread {
        let reachable = Arc::<Mutex<ReachableBrokers>>::default();
        let listeners = Arc::clone(&reachable);
        let exchange = move |to, frame: &[u8]| {
            let listener = listeners.lock().expect("there is one thread").get(&to)?.clone();
            // A broker that has not opened its logs yet holds the request.
            Some(listener.connect(frame).work().expect("the request is valid")).filter(|frame| !frame.is_empty())
        };

        let scrubber = replicas.scrubber(interval, Arc::new(exchange));
        ScrubberThread { progress: scrubber.begin(), scrubber, next_search: Duration::ZERO, is_woken: false, reachable }
    }

    /// Returns whether the thread would search for work at `now`.
    pub(crate) fn is_due(&mut self, now: Duration) -> bool {
        self.is_woken |= self.scrubber.wake.wait(Duration::ZERO);
        self.is_woken || now >= self.next_search
    }

    /// Does all work that is due at `now`. Returns the number of segments that it has repaired.
    pub(crate) fn search(&mut self, reachable: ReachableBrokers, now: Duration) -> u64 {
        let repaired_before = self.repaired_segments();
        *self.reachable.lock().expect("there is one thread") = reachable;
        self.scrubber.search(&mut self.progress, std::mem::take(&mut self.is_woken));
        self.reachable.lock().expect("there is one thread").clear();

        self.next_search = now + self.scrubber.pause(&self.progress);
        self.repaired_segments() - repaired_before
    }

    fn repaired_segments(&self) -> u64 {
        self.scrubber.metrics.repaired_segments.load(std::sync::atomic::Ordering::Relaxed)
    }
}

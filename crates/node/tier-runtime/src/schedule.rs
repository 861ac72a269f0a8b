//! Gives the rounds that are due to threads.

use std::sync::Arc;

use replica_runtime::partition::TieredReplica;
use replica_runtime::remote_store::LazyPool;

use crate::context::{Tiering, tiered_replicas};
use crate::round::is_urgent;

/// The largest number of uploads at a time. Each needs about 35 MiB of memory.
const UPLOADS_MAX: usize = 4;

/// The threads for rounds.
pub struct Schedule {
    tiering: Arc<Tiering>,
    usual: LazyPool,
    /// The threads for the short rounds for which clients wait, so that these never stand behind uploads.
    urgent: LazyPool,
}

/// A round that is running. Its end lets the next one begin, also after a panic.
struct Turn(Arc<TieredReplica>);

impl Drop for Turn {
    fn drop(&mut self) {
        let mut work = self.0.work();
        work.is_running = false;
        if work.due_at.is_zero() {
            self.0.store.wanted.notify_one();
        }
    }
}

impl Schedule {
    pub fn new(tiering: Arc<Tiering>) -> Schedule {
        let usual = LazyPool::new("tier-upload", host::memory_budget(UPLOADS_MAX).max(1));
        Schedule { tiering, usual, urgent: LazyPool::new("tier-join", 4) }
    }

    /// Starts the rounds that are due. Doesn't block.
    pub fn start_due(&self) {
        let (view, now) = (self.tiering.published.load_full(), self.tiering.store.clock.monotonic());
        for (_, partition, tiered) in tiered_replicas(&view) {
            let is_urgent = is_urgent(partition, &tiered);
            let mut work = tiered.work();
            // An urgent round overtakes one that is still queued.
            if work.is_running || work.due_at > now || work.is_queued[usize::from(is_urgent)] {
                continue;
            }
            work.is_queued[usize::from(is_urgent)] = true;
            drop(work);
            let (tiering, partition, replica) = (Arc::clone(&self.tiering), Arc::clone(partition), Arc::clone(&tiered));
            let round = move || {
                replica.work().is_queued[usize::from(is_urgent)] = false;
                let is_free = !std::mem::replace(&mut replica.work().is_running, true);
                if is_free {
                    let _turn = Turn(replica);
                    tiering.run_round(&partition);
                }
            };
            if (if is_urgent { &self.urgent } else { &self.usual }).spawn(round).is_err() {
                tiered.work().is_queued[usize::from(is_urgent)] = false;
            }
        }
    }
}

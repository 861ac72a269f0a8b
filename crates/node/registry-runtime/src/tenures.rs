//! Keeps a [`Leader`] for as long as this node leads the registry's topic.

use std::sync::Arc;
use std::time::Duration;

use api::node::Node;
use parking_lot::Mutex;
use record::PartitionIndex;
use tokio::time::sleep;
use wire::KafkaError;

use crate::errors::{not_leader, unavailable};
use crate::leader::Leader;
use crate::threads::LazyThreads;

/// The time between two checks of the topic while no request comes.
const TICK: Duration = Duration::from_secs(1);
/// The number of ticks after which a state with damage is read again, because a repair may have brought records back.
const DAMAGED_TICKS_MAX: u32 = 60;

/// The registry's state and threads on one node. Both are missing until they are needed.
#[derive(Default)]
pub struct Tenures {
    /// The threads, which all tenures share.
    pub threads: LazyThreads,
    latest: Mutex<Option<Arc<Leader>>>,
}

impl Tenures {
    /// Returns the state for the present tenure, and begins one if necessary; `None` if the topic doesn't exist.
    ///
    /// # Errors
    /// This node doesn't lead the registry's topic, or that topic is being restored from a backup.
    pub fn leader(self: &Arc<Self>, node: &Node) -> Result<Option<Arc<Leader>>, KafkaError> {
        let (view, name) = (node.view(), &node.config.registry.topic);
        let Some(topic) = view.topic(name) else { return Ok(None) };
        let partition = topic.open_partition(PartitionIndex(0)).filter(|partition| partition.is_served());
        let partition = partition.ok_or_else(not_leader)?;
        if partition.is_being_restored() {
            return Err(unavailable(format!("the topic `{name}` is being restored from a backup")));
        }
        let mut latest = self.latest.lock();
        if let Some(leader) = latest.as_ref().filter(|one| Arc::ptr_eq(one.partition(), partition) && one.is_current())
        {
            return Ok(Some(Arc::clone(leader)));
        }
        let leader = Arc::new(Leader::new(Arc::clone(partition), self.threads.started()?, node.clock.clone()));
        latest.replace(Arc::clone(&leader)).inspect(|previous| previous.dismiss());
        node.coordinators.background.runtime().spawn(Arc::clone(self).watch(Arc::clone(&leader)));
        Ok(Some(leader))
    }

    /// Returns the state of the present tenure; `None` if no request has begun one.
    pub fn current(&self) -> Option<Arc<Leader>> {
        self.latest.lock().clone().filter(|leader| leader.is_current())
    }

    /// Ends the present tenure and the threads. Waits for the work that has begun.
    pub fn stop(&self) {
        let latest = self.latest.lock().take();
        latest.inspect(|leader| leader.dismiss());
        self.threads.stop();
    }

    /// Follows the log during the tenure of `leader`, so that the state misses no tombstone that compaction removes.
    /// Frees the state afterwards.
    async fn watch(self: Arc<Self>, leader: Arc<Leader>) {
        let mut damaged_ticks = 0;
        while leader.is_current() && damaged_ticks < DAMAGED_TICKS_MAX {
            sleep(TICK).await;
            // The next request meets the same error, and reports it.
            let _ = leader.catch_up().await;
            damaged_ticks += u32::from(leader.has_damage());
        }
        leader.dismiss();
        self.latest.lock().take_if(|latest| Arc::ptr_eq(latest, &leader));
        // On another thread, because many schemas take long to free.
        let queue = leader.threads().checks.clone();
        let _ = queue.run(move || drop(leader)).await;
    }
}

//! The parts of a node that the background work needs.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use host::Rng;
use parking_lot::Mutex;
use record::Uuid;
use replica_runtime::log_dirs::Trash;
use replica_runtime::metadata_freshness::MetadataFreshness;
use replica_runtime::partition::{Partition, TieredReplica};
use replica_runtime::remote_store::RemoteStore;
use replica_runtime::view::{HostedTopic, View};
use tier::{Place, TierError};

/// The time after which a fork or an attach that has not created its topic never will.
const BRANCH_TIME_MAX: Duration = Duration::from_secs(20 * 60);

/// The background work of tiered storage. Its methods block.
pub struct Tiering {
    pub store: Arc<RemoteStore>,
    pub published: Arc<ArcSwap<View>>,
    pub freshness: Arc<MetadataFreshness>,
    pub trash: Trash,
    pub rng: Rng,
    /// The remote logs that have a hold and that the metadata lacks, with the time at which that was first seen.
    pub unknown_holders: Mutex<HashMap<Uuid, Duration>>,
}

impl Tiering {
    /// Returns whether the metadata is good enough for what can't be undone.
    pub(crate) fn has_current_metadata(&self) -> bool {
        let now = self.store.clock.monotonic();
        self.freshness.allows_deletion(now) && self.freshness.is_recent(now) && !self.published.load().is_rolled_back()
    }

    /// Returns whether a `place` that this process has used belongs to no topic any more, not even to a kept one.
    pub(crate) fn is_given_up(&self, place: Place) -> bool {
        !self.published.load().image().uses_remote_log(place.log) && self.has_current_metadata()
    }

    /// Returns whether the branch `holder` has failed.
    ///
    /// # Errors
    /// A branch of another cluster has had its hold for long. Only an operator knows whether it still needs it.
    pub(crate) fn is_gone(&self, holder: Place) -> Result<bool, TierError> {
        if self.published.load().image().remote_logs().by_id(holder.log).is_some() {
            return Ok(false);
        }
        let now = self.store.clock.monotonic();
        let since = *self.unknown_holders.lock().entry(holder.log).or_insert(now);
        match now >= since + BRANCH_TIME_MAX {
            true if holder.cluster != self.store.cluster => Err(TierError::Held(holder.hold_name())),
            is_old => Ok(is_old),
        }
    }
}

/// Returns the open replicas of all tiered topics.
pub fn tiered_replicas(view: &View) -> impl Iterator<Item = (&HostedTopic, &Arc<Partition>, Arc<TieredReplica>)> {
    let topics = view.image().remote_logs().iter().filter_map(|log| view.topic_by_id(log.topic_id));
    topics.flat_map(|topic| topic.open_partitions().filter_map(move |open| Some((topic, open, open.tiered()?))))
}

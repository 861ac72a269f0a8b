//! The promise of the lease: a leader that was replaced longer ago than a lease lasts acknowledges no record.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use broker::simulated::{PartitionKey, QUICK_LEASE};
use metadata::Image;
use record::BrokerId;

use super::violation::Violation;

/// The leaders in the newest metadata, and the records that have reached their predecessors too late.
#[derive(Debug, Default)]
pub(crate) struct ReplacedLeaders {
    /// The latest leader of each partition, with the time of its election.
    leaders: BTreeMap<PartitionKey, (BrokerId, Duration)>,
    /// The numbers of the requests that must not be acknowledged.
    too_late: BTreeSet<u64>,
}

impl ReplacedLeaders {
    /// Takes metadata that have become the newest ones `now`.
    pub(crate) fn update(&mut self, image: &Image, now: Duration) {
        for topic in image.topics().iter() {
            for (index, leader) in topic.partitions().filter_map(|(index, of)| Some((index, of.leader?))) {
                let known = self.leaders.entry((topic.id, index)).or_insert((leader, now));
                if known.0 != leader {
                    *known = (leader, now);
                }
            }
        }
    }

    /// Notes that the Produce request `id` reaches `broker`, which takes itself for the leader of `partition`.
    pub(crate) fn arrives(&mut self, id: u64, partition: PartitionKey, broker: BrokerId, now: Duration) {
        if self.leaders.get(&partition).is_some_and(|(leader, since)| *leader != broker && now > *since + QUICK_LEASE) {
            self.too_late.insert(id);
        }
    }

    /// Checks that the request `id` may be acknowledged.
    pub(crate) fn check_acknowledged(&self, id: u64) -> Result<(), Violation> {
        if self.too_late.contains(&id) {
            return Err(Violation(format!(
                "a leader acknowledges a record over {QUICK_LEASE:?} after its replacement"
            )));
        }
        Ok(())
    }
}

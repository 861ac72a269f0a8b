//! Asks the leader about markers of unclean repairs that a follower has without their announcement (ADR 47).
//!
//! The leader may not have sent or written the announcement yet. Or it has returned from a snapshot with the records.

use std::collections::HashSet;

use record::{Batch, BrokerId, LeaderEpoch, Offset, ReplicatedBatches};

use super::Scrubber;
use super::failed_repairs::{SegmentKey, key};
use super::remote_replicas::RepairReplicas;
use crate::partition::Partition;

/// The first offsets of the markers that the leader of an epoch is known to have too.
pub type ConfirmedMarkers = HashSet<(SegmentKey, LeaderEpoch)>;

impl Scrubber {
    /// Disowns the unannounced markers that their leaders lack. Returns `false` if a leader must be asked again.
    pub(super) fn compare_markers(&self, confirmed: &mut ConfirmedMarkers) -> bool {
        let (before, mut is_complete) = (std::mem::take(confirmed), true);
        for partition in self.partitions() {
            let epoch = partition.leader_epoch();
            for offsets in partition.unannounced_markers() {
                let marker = (key(&partition, offsets.start), epoch);
                let is_shared = before.contains(&marker).then_some(true);
                match is_shared.or_else(|| self.leader_has_marker(&partition, epoch, offsets.start)) {
                    Some(true) => _ = confirmed.insert(marker),
                    Some(false) => partition.revoke_markers(&offsets, epoch),
                    None => is_complete = false,
                }
            }
        }
        is_complete
    }

    /// Returns whether the leader of `epoch` has given up the record at `offset`; `None` if it doesn't tell.
    fn leader_has_marker(&self, partition: &Partition, epoch: LeaderEpoch, offset: Offset) -> Option<bool> {
        let (leader, replicas) =
            (self.leader_of(partition, epoch)?, RepairReplicas::new(&self.route, &self.stop).ok()?);
        let records = replicas.read(leader, (partition.topic_id(), partition.index()), offset).ok()?;
        // The leader may not know its damage yet.
        let first = Batch::parse(&records.batches).ok().filter(|one| ReplicatedBatches::check(one.bytes()).is_ok())?;
        Some(record::given_up_offsets(&first).is_some())
    }

    fn leader_of(&self, partition: &Partition, epoch: LeaderEpoch) -> Option<BrokerId> {
        let view = self.published.load();
        let assigned = view.image().topic_by_id(partition.topic_id())?.partition(partition.index())?;
        assigned.leader.filter(|_| assigned.leader_epoch == epoch)
    }
}

//! Gives the open replicas the roles that they have in a new view.

use std::sync::Arc;

use metadata::Image;
use replica::{Assignment, FetchChange};

use super::HostedLogs;
use crate::partition::Partition;
use crate::replica_fetcher::FollowedPartition;
use crate::view::View;

/// An open replica in the view before a change.
struct EarlierReplica<'v> {
    metadata: &'v metadata::Partition,
    /// `true` if another [`Partition`] served the replica then, because its log lay in another log directory.
    has_moved: bool,
}

impl HostedLogs {
    /// Applies the leaders, epochs and replicas in `next`, the view that was just published in place of `before`. Looks
    /// only at the topics that have changed. Returns the partitions that this node must begin to fetch.
    pub fn assign_roles(&self, before: &View, next: &View) -> Vec<FollowedPartition> {
        let mut followed = Vec::new();
        for hosted in next.topics_since(&next.mark()) {
            let Some(topic) = next.image().topic_by_id(hosted.id) else { continue };
            for partition in hosted.open_partitions() {
                let Some(metadata) = topic.partition(partition.index()) else { continue };
                let earlier = EarlierReplica::find(before, partition);
                if earlier.as_ref().is_some_and(|earlier| earlier.metadata == metadata && !earlier.has_moved) {
                    continue;
                }

                let assignment = Assignment { own: self.broker, partition: metadata };
                if let Some(leader) = self.assign_role(partition, assignment, earlier, next.image()).fetches_from {
                    followed.push(FollowedPartition::new(&hosted.name, partition, leader, metadata.leader_epoch));
                }
            }
        }
        followed
    }

    fn assign_role(
        &self,
        partition: &Arc<Partition>,
        assignment: Assignment<'_>,
        earlier: Option<EarlierReplica<'_>>,
        image: &Image,
    ) -> FetchChange {
        partition.count_like_controllers(assignment, image);
        partition.apply_assignment(assignment, self.now());

        let has_moved = earlier.as_ref().is_some_and(|earlier| earlier.has_moved);
        let is_withdrawn = partition.follower_status().is_withdrawn();
        let change = assignment.fetch_change(earlier.map(|earlier| earlier.metadata), has_moved, is_withdrawn);
        if change.begins_epoch {
            let due = self.now() + partition.file_delete_delay();
            for path in partition.begin_following(assignment) {
                self.trash.add(path, due);
            }
        }
        change
    }
}

impl<'v> EarlierReplica<'v> {
    /// Finds the replica of `partition` in `view`; `None` if it was not open.
    fn find(view: &'v View, partition: &Arc<Partition>) -> Option<EarlierReplica<'v>> {
        let open = view.topic_by_id(partition.topic_id())?.open_partition(partition.index())?;
        let metadata = view.image().topic_by_id(partition.topic_id())?.partition(partition.index())?;
        Some(EarlierReplica { metadata, has_moved: !Arc::ptr_eq(open, partition) })
    }
}

//! Decides which log directories of replicas this node's broker reports to the controllers (KIP-858). They elect no
//! leader whose directory has failed.
//!
//! The broker chooses the directories itself. So the metadata are wrong after a partition was created or moved, and
//! after a directory got another id. Nothing depends on a report in time: until it arrives, a replica without a known
//! directory counts as working.

use std::sync::Arc;

use arc_swap::ArcSwap;
use metadata::decide::DirAssignment;
use metadata::reserved_directory_ids;
use record::{BrokerId, Uuid};
use replica_runtime::log_dirs::LogDirs;
use replica_runtime::view::{View, ViewMark};

/// The replicas of this node's broker, with the log directories that they lie in.
#[derive(Clone)]
pub struct ReplicaDirs {
    /// The log directories of the node.
    pub dirs: Arc<LogDirs>,
    /// The latest view of the cluster, with the open partitions.
    pub published: Arc<ArcSwap<View>>,
}

impl ReplicaDirs {
    /// Returns whether the cluster metadata should have another log directory for any replica of `broker`.
    pub fn has_unreported(&self, broker: BrokerId) -> bool {
        !self.unreported(&self.published.load(), &ViewMark::default(), broker).is_empty()
    }

    /// Returns the log directory of each replica of `broker` for which the metadata of `view` should have another one.
    /// Looks only at the topics that have changed `since`.
    pub(super) fn unreported(&self, view: &View, since: &ViewMark, broker: BrokerId) -> Vec<DirAssignment> {
        let image = view.image();
        let Some(registered) = image.broker(broker) else { return Vec::new() };
        let is_choice_known = self.dirs.all().len() == 1 || image.brokers().count() == 1;
        let mut unreported = Vec::new();
        for hosted in view.topics_since(since).into_iter().filter(|hosted| hosted.has_replicas()) {
            let Some(topic) = image.topic_by_id(hosted.id) else { continue };
            for (index, partition) in topic.partitions() {
                let Some(known) = partition.directory(broker) else { continue };
                let place = match hosted.open_partition(index) {
                    Some(open) if open.follower_status().is_withdrawn() => ReplicaLocation::Nowhere,
                    Some(open) => self.dirs.id_of(open.dir()).map_or(ReplicaLocation::Unknown, ReplicaLocation::In),
                    None if hosted.is_offline(index) && partition.replicas.len() > 1 => ReplicaLocation::Nowhere,
                    None => ReplicaLocation::Unknown,
                };
                let directory = place.to_report(known, registered.has_online_dir(known), is_choice_known);
                unreported.extend(directory.map(|directory| DirAssignment { topic_id: topic.id, index, directory }));
            }
        }
        unreported
    }
}

/// Returns whether a replica of a topic that has changed `since` is withdrawn. Nothing but its own progress ends that.
pub(super) fn has_withdrawn(view: &View, since: &ViewMark) -> bool {
    let mut partitions = view.topics_since(since).into_iter().flat_map(|topic| topic.open_partitions());
    partitions.any(|open| open.follower_status().is_withdrawn())
}

/// The place of a replica's log on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReplicaLocation {
    /// The log is open, and lies in the directory with this id.
    In(Uuid),
    /// The log can't be opened or must be copied again, and other brokers have replicas that could take over.
    Nowhere,
    /// Nothing is known that the controllers need.
    Unknown,
}

impl ReplicaLocation {
    /// Returns the directory that the metadata should have in place of `known`; `None` if `known` can stay. `is_online`
    /// says that the controllers take the replica in `known` for a working one. With `is_choice_known`, they need no
    /// report of the broker's choice: there is only one directory, or no other broker that could lead.
    fn to_report(self, known: Uuid, is_online: bool, is_choice_known: bool) -> Option<Uuid> {
        let is_unchosen = matches!(known, reserved_directory_ids::UNASSIGNED | reserved_directory_ids::MIGRATING);
        match self {
            ReplicaLocation::In(id) if id != known && !(is_unchosen && is_choice_known) => Some(id),
            ReplicaLocation::Nowhere if is_online => Some(reserved_directory_ids::LOST),
            ReplicaLocation::In(_) | ReplicaLocation::Nowhere | ReplicaLocation::Unknown => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_directories_that_the_controllers_need_are_reported() {
        let (one, other) = (Uuid([1; 16]), Uuid([2; 16]));
        let (online, offline, needed, choice_known) = (true, false, false, true);
        for (place, known, is_online, is_choice_known, reported) in [
            (ReplicaLocation::In(one), one, online, needed, None),
            (ReplicaLocation::In(one), reserved_directory_ids::UNASSIGNED, online, needed, Some(one)),
            (ReplicaLocation::In(one), reserved_directory_ids::MIGRATING, online, needed, Some(one)),
            (ReplicaLocation::In(one), reserved_directory_ids::UNASSIGNED, online, choice_known, None),
            // The partition was moved, or its directory got another id. Without the report nobody leads the partition.
            (ReplicaLocation::In(one), other, online, choice_known, Some(one)),
            (ReplicaLocation::In(one), other, offline, choice_known, Some(one)),
            (ReplicaLocation::In(one), reserved_directory_ids::LOST, offline, choice_known, Some(one)),
            (
                ReplicaLocation::Nowhere,
                reserved_directory_ids::UNASSIGNED,
                online,
                choice_known,
                Some(reserved_directory_ids::LOST),
            ),
            // The directory comes back one day, and the replica with it.
            (ReplicaLocation::Nowhere, other, offline, needed, None),
            (ReplicaLocation::Unknown, other, online, needed, None),
        ] {
            let found = place.to_report(known, is_online, is_choice_known);
            assert_eq!(found, reported, "{place:?}, {known} in the metadata");
        }
    }
}

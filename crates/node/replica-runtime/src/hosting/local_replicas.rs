//! The order in which a node applies new cluster metadata to its replicas. The thread `hosting` and the simulator both
//! run this code.

use std::sync::Arc;

use arc_swap::ArcSwap;
use metadata::Image;
use record::{BrokerId, Uuid};
use storage::Log;

use super::{FinishedFutureLog, HostedLogs, KnownTopics, ReplicaDataLossTracker};
use crate::log_dirs::DuplicateLogError;
use crate::partition::Partition;
use crate::replica_fetcher::FollowedPartition;
use crate::view::{HostedTopic, View};

/// The replicas of a node, which one thread keeps in line with the cluster metadata.
///
/// Each method that publishes a new view calls `announce` as soon as the replicas have their new roles.
pub struct LocalReplicas {
    /// The part that opens the logs of this node's partitions, and takes them out of service.
    pub logs: HostedLogs,
    /// The knowledge of which replicas may have lost records.
    pub integrity: ReplicaDataLossTracker,
    /// The latest view of the cluster, which request handlers read.
    pub published: Arc<ArcSwap<View>>,
}

/// A new view of the cluster that was just published.
pub struct ViewChange<'a> {
    pub before: &'a View,
    pub next: &'a Arc<View>,
    /// The partitions that the node must begin to fetch from their leaders.
    pub followed: Vec<FollowedPartition>,
    /// `true` if the settings of an open partition have changed.
    pub has_new_settings: bool,
}

impl LocalReplicas {
    /// Opens the logs of this node's partitions in `image`, and publishes the first view. `removed_topics` are the ids
    /// of the topics whose deletion the node has seen.
    ///
    /// Returns `None`, and changes nothing, if `image` lacks the registration of this process, which has the id
    /// `incarnation`.
    ///
    /// # Errors
    /// A log lies in two directories, and neither is known to be the older one.
    pub fn open(
        &mut self,
        image: &Arc<Image>,
        incarnation: Uuid,
        removed_topics: impl IntoIterator<Item = Uuid>,
        announce: impl FnOnce(ViewChange<'_>),
    ) -> Option<Result<(), DuplicateLogError>> {
        let known = match self.logs.broker {
            BrokerId::NONE => KnownTopics::without_logs(image)?,
            broker => KnownTopics::new(image, broker, incarnation, removed_topics)?,
        };
        if let Err(error) = self.logs.compare_with_metadata(&known, self.logs.now()) {
            return Some(Err(error));
        }
        drop(known);

        self.integrity.before_opening(image);
        self.apply(image, announce);
        self.logs.flush_recovered(&self.published.load());
        Some(Ok(()))
    }

    /// Puts `image` in force after [`LocalReplicas::open`], unless the present view has newer metadata: applies its
    /// settings, retires and opens replicas, and gives each its role.
    pub fn apply(&mut self, image: &Arc<Image>, announce: impl FnOnce(ViewChange<'_>)) {
        let view = self.published.load_full();
        if view.is_newer_than(image) {
            return;
        }

        let synced = self.logs.synced_topics(&view, image);
        self.integrity.before_settings(&synced);
        let has_new_settings = self.logs.configure(&view, image);

        // Before the new logs open: a topic that was created again uses the directory names of the deleted one.
        // Nothing would repeat it, so that a log would be neither kept for an undelete nor removed.
        host::awaiting_descriptors(|| self.logs.retire(&view, image, self.logs.now()));
        let opened = self.logs.open(&view, image);
        let next = view.next(Arc::clone(image), opened);
        self.integrity.after_opening(&next);

        self.publish(&view, next, |change| announce(ViewChange { has_new_settings, ..change }));
        self.integrity.update(image, synced);
    }

    /// Tries again to open the replicas that are offline.
    pub fn open_offline(&mut self, announce: impl FnOnce(ViewChange<'_>)) {
        let view = self.published.load_full();
        let opened = self.logs.open_offline(&view);
        self.publish_topics(&view, opened, announce);
    }

    /// Replaces the log of a partition by its `finished` copy in another log directory, unless the move was cancelled.
    pub fn replace_log(&mut self, finished: FinishedFutureLog, announce: impl FnOnce(ViewChange<'_>)) {
        let view = self.published.load_full();
        if let Some(topic) = self.logs.replace_log(&view, finished, self.logs.now()) {
            self.publish_topics(&view, vec![topic], announce);
        }
    }

    /// Takes the last step of [`LocalReplicas::replace_log`] alone: serves `log` in the place of the partition `moved`,
    /// which has given it up.
    pub fn serve_moved_log(&mut self, moved: &Arc<Partition>, log: Log, announce: impl FnOnce(ViewChange<'_>)) {
        let view = self.published.load_full();
        if let Some(topic) = self.logs.serve_moved_log(&view, moved, Ok(log)) {
            self.publish_topics(&view, vec![topic], announce);
        }
    }

    /// Closes all logs.
    pub fn close(&mut self) {
        self.logs.close(&self.published.load());
    }

    /// Publishes a view with the metadata of `view`, in which `topics` have other replicas.
    fn publish_topics(&self, view: &View, topics: Vec<HostedTopic>, announce: impl FnOnce(ViewChange<'_>)) {
        self.publish(view, view.next(Arc::clone(view.image()), topics), announce);
    }

    fn publish(&self, before: &View, next: View, announce: impl FnOnce(ViewChange<'_>)) {
        let next = Arc::new(next.with_strays(&self.logs.strays));
        // First, so that the requests which a new role wakes find the address of the leader.
        self.published.store(Arc::clone(&next));
        let followed = self.logs.assign_roles(before, &next);
        announce(ViewChange { before, next: &next, followed, has_new_settings: false });
    }
}

//! Stores the highest schema id in the cluster metadata, where it outlasts the registry's topic.
//!
//! A change reserves its new id before it is appended. [`IdBackfill`] reserves the ids that have reached the topic in
//! other ways: from an earlier release, another registry, a producer or a restore.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use api::node::Node;
use api::schema_ids::reserve_schema_ids;
use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId};
use tokio::sync::Mutex;
use tokio::time::timeout;
use wire::KafkaError;

use crate::errors::unavailable;
use crate::replay::ReplayedLog;
use crate::tenures::Tenures;

/// The longest wait for the active controller.
const CONTROLLER_WAIT_MAX: Duration = Duration::from_secs(10);

/// Reserves the ids up to `id`. Returns the highest id that was reserved before. A controller of Apache Kafka reserves
/// nothing, and this node's metadata then gives the result.
///
/// # Errors
/// No controller has decided in time.
pub async fn reserve(node: &Node, id: i32) -> Result<i32, KafkaError> {
    // A controller has lost the highest id if it has loaded a checkpoint of Apache Kafka.
    let known = node.view().image().highest_schema_id();
    let failed = |reason: &dyn std::fmt::Display| unavailable(format!("no controller has reserved the id: {reason}"));
    match timeout(CONTROLLER_WAIT_MAX, reserve_schema_ids(node, id)).await {
        Ok(Ok(previous)) => Ok(previous.map_or(known, |previous| previous.max(known))),
        Ok(Err(error)) => Err(failed(&error)),
        Err(elapsed) => Err(failed(&elapsed)),
    }
}

/// The reservation of all ids that this node knows of.
#[derive(Default)]
pub struct IdBackfill(Mutex<BackfillProgress>);

#[derive(Default)]
struct BackfillProgress {
    /// The highest id that this node has found.
    highest_id: i32,
    /// The deleted topics of the registry whose kept logs this node has read.
    read_topics: HashSet<TopicId>,
    /// The id that was last reserved, and the leadership of the controller that was asked.
    reserved: Option<(i32, Option<BrokerId>, LeaderEpoch)>,
}

impl IdBackfill {
    /// Reserves the ids in the topic if this node leads it, those in its kept logs of deleted topics of that name, and
    /// those in its metadata, which a new controller may lack. The next call tries again after a failure.
    pub async fn run(&self, node: &Node, tenures: &Arc<Tenures>) {
        let mut progress = self.0.lock().await;
        progress.read_kept_logs(node).await;
        if let Ok(Some(leader)) = tenures.leader(node) {
            // The next request meets the same error, and reports it.
            let _ = leader.catch_up().await;
            progress.highest_id = progress.highest_id.max(leader.highest_id());
        }
        let (stored, quorum) = (node.view().image().highest_schema_id(), node.cluster.quorum.state());
        let (id, controller) = (progress.highest_id.max(stored), (quorum.status.leader, quorum.status.epoch));
        // The controller that this node has asked before has also written all that the metadata has got since.
        let is_done = progress
            .reserved
            .is_some_and(|(reserved, leader, epoch)| (leader, epoch) == controller && id <= reserved.max(stored));
        if id > 0 && !is_done && reserve(node, id).await.is_ok() {
            progress.reserved = Some((id, controller.0, controller.1));
        }
    }
}

impl BackfillProgress {
    async fn read_kept_logs(&mut self, node: &Node) {
        let (view, name) = (node.partitions.published.load_full(), node.config.registry.topic.as_str().into());
        for kept in view.image().deleted_topics().named(&name) {
            let is_here = kept.partitions.first().is_some_and(|first| first.replicas.contains(&node.config.node_id));
            if !is_here || self.read_topics.contains(&kept.topic_id) {
                continue;
            }
            let (dirs, id) = (Arc::clone(&node.partitions.log_dirs), kept.topic_id);
            let read = node.pools.blocking_work.run(move || {
                let log = dirs.working().find_map(|(_, dir)| dir.open_kept(id, PartitionIndex(0)).ok()?)?;
                let mut state = ReplayedLog::default();
                state.read_up_to(log.reader(), log.reader().end(), &|| true);
                Some(state.registry.highest_id())
            });
            if let Ok(Some(highest_id)) = read.await {
                self.highest_id = self.highest_id.max(highest_id);
                self.read_topics.insert(id);
            }
        }
    }
}

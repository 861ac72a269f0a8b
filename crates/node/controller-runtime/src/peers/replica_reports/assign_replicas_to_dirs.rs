//! Reports the log directories of this broker's replicas to the active controller, which may be this node's own.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use metadata::decide::{AssignReplicasToDirs, DirAssignment};
use metadata::{Image, MetadataOp};
use replica_runtime::view::ViewMark;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use wire::messages::assign_replicas_to_dirs::AssignReplicasToDirsRequest;
use wire::messages::assign_replicas_to_dirs::request::{DirectoryData, PartitionData, TopicData};

use super::replica_dirs::{ReplicaDirs, has_withdrawn};
use crate::peers::Peers;

/// The largest number of replicas in one request, as in Apache Kafka.
const REPLICAS_MAX: usize = 2250;
/// The time between two reports, so that one report covers many new partitions.
const PAUSE: Duration = Duration::from_millis(500);

impl Peers {
    /// Starts the thread `peers` on a node that decides alone, if a replica needs a report: the metadata have a wrong
    /// log directory for it, an earlier leader epoch than its log, or other brokers whose logs are compared with it. To
    /// be called when the logs are open.
    ///
    /// # Errors
    /// The operating system refuses the thread.
    pub fn start_reports(&self) -> io::Result<()> {
        // The thread has taken the broker's lifecycle if it runs. It then reports by itself.
        let lifecycle = self.0.lifecycle.lock();
        let replicas = lifecycle.as_ref().map(|lifecycle| lifecycle.replicas.clone());
        // `start` takes this lock, too.
        drop(lifecycle);
        let Some(replicas) = replicas else { return Ok(()) };
        let view = replicas.published.load_full();
        let has_others = view.image().brokers().nth(1).is_some();
        let is_needed = has_others || view.leads_in_outdated_epoch() || replicas.has_unreported(self.0.node);
        if is_needed { self.start() } else { Ok(()) }
    }

    /// Reports the log directories of replicas whenever the metadata lack them. `images` has a new version after each
    /// change of the published view. Ends when the node stops.
    pub(in crate::peers) async fn report_directories(
        self,
        replicas: ReplicaDirs,
        mut images: watch::Receiver<Arc<Image>>,
    ) {
        let mut reported = ViewMark::default();
        loop {
            // Before the view is read, so that a change during the report isn't missed.
            images.borrow_and_update();
            let view = replicas.published.load_full();
            let unreported = replicas.unreported(&view, &reported, self.0.node);
            let done = (unreported.is_empty() && !has_withdrawn(&view, &reported)).then(|| view.mark());
            // The wait may be long, and an old view keeps retired partitions alive.
            drop(view);
            for assignments in unreported.chunks(REPLICAS_MAX) {
                self.assign(&replicas, assignments).await;
            }
            // A report that didn't arrive is repeated.
            if let Some(mark) = done {
                reported = mark;
                tokio::select! {
                    changed = images.changed() => if changed.is_err() { return },
                    () = replicas.dirs.withdrawals.notified() => {
                        reported = ViewMark::default();
                        continue;
                    }
                }
            }
            // A replica is withdrawn without a change of the view.
            if timeout(PAUSE, replicas.dirs.withdrawals.notified()).await.is_ok() {
                reported = ViewMark::default();
            }
        }
    }

    /// Has the active controller store the log directories of replicas.
    async fn assign(&self, replicas: &ReplicaDirs, assignments: &[DirAssignment]) {
        let broker = self.0.node;
        let epoch = replicas.published.load().image().broker(broker).map(|broker| broker.epoch);
        let Some(broker_epoch) = epoch else { return };
        if self.0.quorum.borrow().is_active {
            let intent = AssignReplicasToDirs { broker, broker_epoch, assignments: assignments.to_vec() };
            let _ = self.control().ask(MetadataOp::AssignReplicasToDirs(intent)).await;
            return;
        }
        let directories = by_directory(assignments).into();
        let request = AssignReplicasToDirsRequest { broker_id: broker.0, broker_epoch, directories };
        let _ = self.call_active_unless_late(&request, Instant::now() + self.0.connect.request_timeout).await;
    }
}

/// Groups the replicas by directory and topic, as the request needs them.
fn by_directory(assignments: &[DirAssignment]) -> Vec<DirectoryData<'static>> {
    let mut sorted = assignments.to_vec();
    sorted.sort_unstable_by_key(|one| (one.directory, one.topic_id, one.index));
    let of_topic = |chunk: &[DirAssignment]| TopicData {
        topic_id: chunk[0].topic_id,
        partitions: chunk.iter().map(|one| PartitionData { partition_index: one.index.0 }).collect(),
    };
    let of_directory = |chunk: &[DirAssignment]| DirectoryData {
        id: chunk[0].directory,
        topics: chunk.chunk_by(|one, next| one.topic_id == next.topic_id).map(of_topic).collect(),
    };
    sorted.chunk_by(|one, next| one.directory == next.directory).map(of_directory).collect()
}

#[cfg(test)]
mod tests {
    use record::{PartitionIndex, Uuid};

    use super::*;

    #[test]
    fn a_request_names_each_directory_and_topic_once() {
        let assignment = |directory: u8, topic: u8, index: i32| DirAssignment {
            topic_id: Uuid([topic; 16]),
            index: PartitionIndex(index),
            directory: Uuid([directory; 16]),
        };
        let grouped =
            by_directory(&[assignment(2, 5, 0), assignment(1, 5, 1), assignment(2, 6, 0), assignment(2, 5, 2)]);
        let shape: Vec<_> = grouped
            .iter()
            .map(|dir| {
                (dir.id.0[0], dir.topics.iter().map(|topic| topic.partitions.iter().count()).collect::<Vec<_>>())
            })
            .collect();
        assert_eq!(shape, [(1, vec![1]), (2, vec![2, 1])]);
    }
}

//! Reports this broker's logs of partitions without a leader to the active controller, which may be this node's own.
//! Also reports logs that are newer than the metadata, and the elections whose leaders have turned out to lack records
//! of this broker.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use metadata::decide::{RecoverPartitions, ReplicaLog, ReplicaLogs};
use metadata::{Image, MetadataOp};
use record::{PartitionIndex, TopicId, Uuid};
use replica_runtime::hosting::{PossiblyIncompleteReplicas, refuted_elections};
use replica_runtime::view::{View, ViewMark};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use wire::messages::report_logs::{ReportLogsRequest, ReportedElection, ReportedEpoch, ReportedLog};

use crate::peers::Peers;

/// The shortest time between two checks of the partitions.
const PAUSE: Duration = Duration::from_millis(10);
/// The time after which a report is repeated, because the controller may have changed or has waited for a broker that
/// died.
const REPEAT: Duration = Duration::from_millis(500);

impl Peers {
    /// Reports the logs of partitions without a leader until the node stops. `images` has a new version after each
    /// change of the published view.
    pub(in crate::peers) async fn report_logs(
        self,
        incarnation: Uuid,
        published: Arc<ArcSwap<View>>,
        doubts: PossiblyIncompleteReplicas,
        mut images: watch::Receiver<Arc<Image>>,
    ) {
        // From then on the metadata has every leader epoch of the time before this start.
        self.in_service(incarnation, images.clone()).await;
        published.load().refute_damaged_epochs();
        let mut reported = ViewMark::default();
        loop {
            // Before the view is read, so that a change during the report isn't missed.
            images.borrow_and_update();
            let view = published.load_full();
            let logs = doubts.logs_to_report(&view, &reported, self.0.node);
            let is_compared = self.has_comparing_controller(view.image());
            // A follower that has refuted an election continues to join the ISR, which changes the view.
            let mut refuted = if is_compared { refuted_elections(&view, &reported) } else { Vec::new() };
            let is_waiting = !logs.is_empty() || !refuted.is_empty();
            if !is_waiting && is_compared {
                reported = view.mark();
            } else if is_compared {
                self.send_logs(logs).await;
                // The next report has the rest.
                refuted.truncate(RecoverPartitions::LOGS_MAX);
                if !refuted.is_empty() {
                    self.send_report(RecoverPartitions { refuted, ..Default::default() }).await;
                }
            }
            // The wait may be long, and an old view keeps retired partitions alive.
            drop(view);
            let changed = match is_waiting {
                true => timeout(REPEAT, images.changed()).await.unwrap_or(Ok(())),
                false => images.changed().await,
            };
            if changed.is_err() {
                return;
            }
            sleep(PAUSE).await;
        }
    }

    /// Returns whether the active controller takes reports. Those of Apache Kafka close the connection.
    fn has_comparing_controller(&self, image: &Image) -> bool {
        let active = self.0.active.borrow().as_ref().map(|active| active.node);
        self.0.quorum.borrow().is_active || active.is_some_and(|node| image.has_ottla_controller(node))
    }

    async fn send_logs(&self, logs: ReplicaLogs) {
        let mut rest = logs.into_iter().peekable();
        while rest.peek().is_some() {
            let logs: ReplicaLogs = rest.by_ref().take(RecoverPartitions::LOGS_MAX).collect();
            self.send_report(RecoverPartitions { logs, ..Default::default() }).await;
        }
    }

    async fn send_report(&self, report: RecoverPartitions) {
        if self.0.quorum.borrow().is_active {
            let _ = self.control().ask(MetadataOp::RecoverPartitions(report)).await;
        } else {
            let _ = self.call_active(&request(&report), Instant::now() + self.0.connect.request_timeout).await;
        }
    }
}

/// Returns the request for the `report` of one broker.
fn request(report: &RecoverPartitions) -> ReportLogsRequest<'static> {
    let refuted = report.refuted.iter().map(|election| ReportedElection {
        topic_id: election.topic_id,
        partition_index: election.index.0,
        leader_epoch: election.leader_epoch.0,
    });
    let all = || report.logs.iter().flat_map(|(key, logs)| logs.iter().map(|log| (*key, log)));
    let (broker_id, broker_epoch) = all().next().map_or((-1, -1), |(_, log)| (log.broker.0, log.broker_epoch));
    ReportLogsRequest { broker_id, broker_epoch, logs: all().map(reported).collect(), refuted: refuted.collect() }
}

fn reported(((topic_id, index), log): ((TopicId, PartitionIndex), &ReplicaLog)) -> ReportedLog<'static> {
    let epochs = log.epochs.iter().map(|range| ReportedEpoch { epoch: range.epoch.0, start_offset: range.start.0 });
    ReportedLog {
        topic_id,
        partition_index: index.0,
        leader_epoch: log.leader_epoch.0,
        log_start_offset: log.start.0,
        log_end_offset: log.end.0,
        high_watermark: log.high_watermark.0,
        epochs: epochs.collect(),
        is_intact: log.is_intact,
        is_damaged: log.is_damaged,
    }
}

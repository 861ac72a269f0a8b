//! Reports the sizes of this broker's logs and disks to the balancer of the active controller, while it wants them.

use std::sync::Arc;
use std::time::Duration;

use controller::{LogSize, SizeReport};
use metadata::Image;
use metadata::balance::{DiskSpace, marks};
use record::{BrokerId, PartitionIndex, TopicId};
use storage::LogDir;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use wire::messages::report_sizes::{ReportSizesRequest, ReportedSize};

use super::replica_dirs::ReplicaDirs;
use crate::peers::Peers;

/// The shortest time between two reports.
const PAUSE: Duration = Duration::from_millis(100);
/// The time that each log adds to the pause, so that reports take a small share of the thread and the network.
const PAUSE_PER_LOG: Duration = Duration::from_micros(50);

impl Peers {
    /// Reports sizes whenever the cluster metadata ask for that, until the node stops. `images` has a new version after
    /// each change of the published view.
    pub(in crate::peers) async fn report_sizes(self, replicas: ReplicaDirs, mut images: watch::Receiver<Arc<Image>>) {
        loop {
            let interval = marks::report_interval(&images.borrow_and_update());
            if let Some(report) = interval.and_then(|_| measure(&replicas, self.0.node)) {
                let pause = PAUSE + PAUSE_PER_LOG * u32::try_from(report.logs.len()).unwrap_or(u32::MAX);
                self.send_sizes(report).await;
                sleep(pause).await;
            }
            // A change may be the end of a move, after which the balancer waits for new reports.
            let changed = match interval {
                Some(interval) => timeout(interval, images.changed()).await.unwrap_or(Ok(())),
                None => images.changed().await,
            };
            if changed.is_err() {
                return;
            }
        }
    }

    /// Sends a report once. The balancer asks for frequent ones as long as it lacks any.
    async fn send_sizes(&self, report: SizeReport) {
        if self.0.quorum.borrow().is_active {
            let _ = self.control().report_sizes(report).await;
        } else {
            let _ = self.call_active(&request(&report), Instant::now() + self.0.connect.request_timeout).await;
        }
    }
}

/// Returns the report of `broker`; `None` if the broker is fenced, or if a controller might not know the request.
fn measure(replicas: &ReplicaDirs, broker: BrokerId) -> Option<SizeReport> {
    let view = replicas.published.load();
    let image = view.image();
    let epoch = image.broker(broker).filter(|known| !known.fenced)?.epoch;
    if image.kafka_node().is_some() {
        return None;
    }
    let logs = view.topics().flat_map(|topic| {
        topic.open_partitions().map(|partition| {
            let reader = partition.reader();
            ((topic.id, partition.index()), LogSize { bytes: reader.size_bytes(), end: reader.end().offset })
        })
    });
    let space = |dir: &Arc<LogDir>| {
        let (total_bytes, usable_bytes) = (dir.disk().total_bytes(dir.path()), dir.disk().available_bytes(dir.path()));
        Some(DiskSpace { total_bytes: total_bytes.ok()?, usable_bytes: usable_bytes.ok()? })
    };
    let takers = replicas.dirs.working().map(|(_, dir)| dir).filter(|dir| !replicas.dirs.is_cordoned(dir));
    let disk = DiskSpace::sum(takers.filter_map(space));
    Some(SizeReport { broker, epoch, metadata_offset: image.end().offset, disk, logs: logs.collect() })
}

fn request(report: &SizeReport) -> ReportSizesRequest<'static> {
    let signed = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
    let log = |(&(topic_id, index), log): (&(TopicId, PartitionIndex), &LogSize)| ReportedSize {
        topic_id,
        partition_index: index.0,
        bytes: signed(log.bytes),
        log_end_offset: log.end.0,
    };
    ReportSizesRequest {
        broker_id: report.broker.0,
        broker_epoch: report.epoch,
        metadata_offset: report.metadata_offset.0,
        total_bytes: report.disk.map_or(-1, |disk| signed(disk.total_bytes)),
        usable_bytes: report.disk.map_or(-1, |disk| signed(disk.usable_bytes)),
        logs: report.logs.iter().map(log).collect(),
    }
}

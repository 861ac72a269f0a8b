//! Returns the figures of share partitions for metrics: true ones, or none.
//!
//! A group without members can be reset or deleted without its leader's knowledge. So a share partition is reported
//! only if its share coordinator has just confirmed its state, by a write or by a read that the report asks for.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use coordinator::share_state::SharePartitionKey;
use net::wake::Wake;
use record::{Offset, Timestamp};
use share::{DeliveryTotals, RecordCounts, StateVersion};
use storage::{LogPosition, ReadError, ReadMode, ReadOptions};
use tokio::time::{Instant, timeout_at};

use super::HostedSharePartition;

/// The longest time for which a report waits for share coordinators, and then for disks.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The figures of one share partition.
#[derive(Clone, Debug)]
pub struct SharePartitionReport {
    /// The group, the topic id and the partition.
    pub key: SharePartitionKey,
    pub topic: Arc<str>,
    /// The numbers of unfinished records.
    pub counts: RecordCounts,
    /// The age of the first record that waits or is held; zero if there is none, and `None` if it is unknown.
    pub oldest_age: Option<Duration>,
    /// The numbers of records that have passed each step since this node loaded the share partition.
    pub totals: DeliveryTotals,
}

/// Returns the figures of those share partitions whose state is confirmed in time, ordered by their keys.
pub async fn report(mut all: Vec<Arc<HostedSharePartition>>) -> Vec<SharePartitionReport> {
    all.sort_unstable_by(|one, other| one.key.cmp(&other.key));
    let Some(began_at) = all.first().map(|hosted| hosted.context.clock.monotonic()) else { return Vec::new() };
    all.iter().for_each(|hosted| hosted.update(|state| state.wants_read = true));
    let (deadline, mut reports) = (Instant::now() + WAIT_MAX, Vec::new());
    for hosted in all {
        if timeout_at(deadline, poll_fn(|cx| hosted.poll_confirmed(began_at, cx))).await.is_ok()
            && let Some((mut report, first, end)) = hosted.figures()
        {
            if first < end.offset {
                report.oldest_age = timeout_at(deadline + WAIT_MAX, hosted.age_of(first, end)).await.ok().flatten();
            }
            reports.push(report);
        }
    }
    reports
}

impl HostedSharePartition {
    fn poll_confirmed(self: &Arc<Self>, since: Duration, cx: &Context<'_>) -> Poll<()> {
        self.update(|state| {
            if state.closed.is_some() || state.confirmed_at >= since {
                return Poll::Ready(());
            }
            state.store_waiters.push((StateVersion::default(), Wake::of(cx)));
            Poll::Pending
        })
    }

    /// Returns the report without an age, the offset of the oldest record, and the end of the log for the group.
    fn figures(self: &Arc<Self>) -> Option<(SharePartitionReport, Offset, LogPosition)> {
        // A new leader's high watermark may be too low for a while.
        self.partition.latest_offset(replica_runtime::partition::ReadUpperBound::HighWatermark).ok()?;
        self.change_records(|records| records.follow_log_start(self.partition.log_start_offset()));
        self.update(|state| {
            let records = state.records.as_ref()?;
            let end = self.read_end(records);
            let report = SharePartitionReport {
                key: self.key.clone(),
                topic: Arc::clone(&self.topic_name),
                counts: records.counts(end.offset),
                oldest_age: Some(Duration::ZERO),
                totals: records.totals,
            };
            Some((report, records.first_undone().max(self.partition.log_start_offset()), end))
        })
    }

    /// Returns the time since the largest timestamp of the batch at `offset`; `None` if it has none or can't be read.
    async fn age_of(&self, offset: Offset, upper: LogPosition) -> Option<Duration> {
        let timestamp = match self.partition.estimate_remote(offset).ok()? {
            Some((_, estimate)) => estimate,
            None => self.local_timestamp(offset.max(self.partition.local_start()), upper).await?,
        };
        let age_ms = u64::try_from(self.context.clock.now_ms() - timestamp.0).unwrap_or(0);
        (timestamp > Timestamp::NONE).then(|| Duration::from_millis(age_ms))
    }

    async fn local_timestamp(&self, offset: Offset, upper: LogPosition) -> Option<Timestamp> {
        let reader = self.partition.reader().clone();
        let list = move |mode| {
            reader.list_batches(offset..offset + 1, ReadOptions { mode, ..ReadOptions::up_to(upper) }, false)
        };
        let listed = match list(ReadMode::CachedOnly) {
            Err(ReadError::NotCached) => self.context.disk_lookups.run(move || list(ReadMode::MayBlock)).await.ok()?,
            listed => listed,
        };
        Some(listed.ok()?.batches.first()?.header.max_timestamp)
    }
}

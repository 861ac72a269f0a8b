//! Deletes the records of `__share_group_state` that snapshots have replaced, so that a shard loads quickly.
//!
//! A shard writes snapshots of all its share partitions, idle ones too. When these are committed and on disk, the log
//! start offset moves to the first of them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use coordinator::records::DecodeError;
use coordinator::share_state::{ShareStateRecord, ShareStateStep, ShareStates};
use host::Clock;
use net::BlockingPool;
use record::{Offset, PartitionIndex, Uuid};
use replica_runtime::error_codes::append_failure;
use replica_runtime::log_dirs::Trash;
use replica_runtime::partition::Partition;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};
use wire::ErrorCode;

use super::coordinators::ShareCoordinators;
use crate::shards::{HostedShard, ShardObserver};

/// The number of needless records from which a log is pruned before its time. A busy queue writes millions of records
/// in an interval, and its next coordinator would have to replay them all.
const NEEDLESS_RECORDS_MAX: u64 = 100_000;

/// Wakes the [`Pruner`] whenever the shards together have appended [`NEEDLESS_RECORDS_MAX`] further records.
#[derive(Default)]
pub(super) struct GrowthSignal {
    appended: AtomicU64,
    grown: Notify,
}

impl ShardObserver<ShareStates> for Arc<GrowthSignal> {
    fn appended(&self, _partition: PartitionIndex, records: &[ShareStateRecord]) {
        let count = records.len() as u64;
        if self.appended.fetch_add(count, Ordering::Relaxed) % NEEDLESS_RECORDS_MAX + count >= NEEDLESS_RECORDS_MAX {
            self.grown.notify_one();
        }
    }

    fn loaded(&self, _partition: PartitionIndex) {}
}

/// The task that prunes the logs of all shards.
pub(super) struct Pruner {
    pub coordinators: Arc<ShareCoordinators>,
    pub growth: Arc<GrowthSignal>,
    /// The time between two rounds in which every log with a needless record is pruned.
    pub interval: Duration,
    pub pool: BlockingPool,
    pub trash: Trash,
    pub clock: Clock,
}

impl Pruner {
    /// Prunes the logs until the task is dropped.
    pub async fn run(self) {
        let mut due = Instant::now() + self.interval;
        loop {
            let is_due = tokio::select! {
                () = sleep_until(due) => true,
                () = self.growth.grown.notified() => false,
            };
            for shard in self.coordinators.shards.all() {
                // The next round tries again, here or at the next coordinator.
                if let Err(error) = self.prune(&shard, is_due).await {
                    let log = shard.partition().reader().log_name();
                    tracing::debug!(log, %error, "old records of share partitions were not deleted");
                }
            }
            if is_due {
                due = Instant::now() + self.interval;
            }
        }
    }

    async fn prune(&self, shard: &Arc<HostedShard<ShareStates>>, is_due: bool) -> Result<(), ErrorCode> {
        shard.check_writable()?;
        let (locked, partition) = (Arc::clone(shard), Arc::clone(shard.partition()));
        let snapshots =
            move || locked.run(Uuid::ZERO, |states, step| write_snapshots(locked.partition(), states, step, is_due));
        let written = self.pool.run(snapshots).await.map_err(|_| ErrorCode::NOT_COORDINATOR)??;
        let start = match written.value {
            Ok(Some(start)) => start,
            Ok(None) => return Ok(()),
            Err(error) => {
                let log = partition.reader().log_name();
                tracing::warn!(log, %error, "a log keeps its old records: this version cannot read one of them");
                return Ok(());
            }
        };
        let _ = written.committed().await?;
        let (trash, clock) = (self.trash.clone(), self.clock.clone());
        let deleted = self.pool.run(move || delete_below(&partition, start, &trash, &clock)).await;
        deleted.map_err(|_| ErrorCode::NOT_COORDINATOR)?
    }
}

/// Writes snapshots of all share partitions, if the log has enough needless records. Returns the offset of the first.
fn write_snapshots(
    partition: &Partition,
    states: &mut ShareStates,
    step: &mut ShareStateStep<'_>,
    is_due: bool,
) -> Result<Option<Offset>, DecodeError> {
    // The shard is locked, so the records of this step will begin here.
    let end = partition.reader().end().offset;
    let (partitions, ranges) = states.counts();
    let needless = u64::try_from(end - partition.log_start_offset()).unwrap_or(0).saturating_sub(partitions as u64);
    // Before its time, a log is pruned only if the snapshots cost less than the records that they replace.
    let needless_min = if is_due { 1 } else { NEEDLESS_RECORDS_MAX.max((partitions + ranges) as u64) };
    if needless < needless_min {
        return Ok(None);
    }
    states.snapshot_all(step).map(|()| Some(end))
}

/// Deletes the records below `start`. Blocks.
fn delete_below(partition: &Partition, start: Offset, trash: &Trash, clock: &Clock) -> Result<(), ErrorCode> {
    // A power failure must not keep the deletion and lose the snapshots.
    let end = partition.reader().end().offset;
    partition.flush();
    if partition.reader().durable_end().offset < end {
        return Err(ErrorCode::KAFKA_STORAGE_ERROR);
    }
    // Another leader may have truncated the log since the commit, after an unclean election.
    if !partition.is_served() {
        return Err(ErrorCode::NOT_COORDINATOR);
    }
    let files = partition.advance_start(start, &deletion::Reason::Snapshot);
    let due = clock.monotonic().saturating_add(partition.file_delete_delay());
    files.map_err(|error| append_failure(&error).code)?.into_iter().for_each(|file| trash.add(file, due));
    Ok(())
}

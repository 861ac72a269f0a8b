//! The work of one broker for a fork or an undelete: describes its logs of the source, and stages those of the copy.
//!
//! The source is a topic that exists, or a deleted one whose logs are kept. The logs are staged before the controller
//! creates the copy, so that whatever can fail does so before anything has changed (ADR 27).

use std::collections::HashSet;
use std::sync::Arc;

use host::Clock;
use metadata::topic_copy::{CopyEnd, CutTransaction, LogCut, SourceLog, StagedLog};
use record::{Offset, PartitionIndex, ProducerEpoch, Timestamp, TopicId, TransactionResult};
use storage::{LogPrefix, LogSource, LogSummary, ReadError, ReadMode, StageError, StagedContent, StagingTarget};
use wire::{ErrorCode, KafkaError};

use crate::error_codes::{append_failure, read_failure, stage_failure};
use crate::log_dirs::{LogDirs, in_parallel};
use crate::partition::ReadUpperBound;
use crate::partition::RemoteRecords;
use crate::view::View;

/// The largest number of threads that stage the logs of one request. They mostly wait for syncs.
const STAGING_THREADS_MAX: usize = 8;
/// The largest number of attempts to stage a log whose source is truncated or moved meanwhile.
const ATTEMPTS: usize = 3;

/// The logs of one broker as the sources of forks and undeletes. All methods block on the disk.
#[derive(Clone)]
pub struct TopicCopies {
    dirs: Arc<LogDirs>,
    clock: Clock,
}

impl TopicCopies {
    /// Returns the sources in `dirs`. The staged logs belong to the log directories, so the value may be short-lived.
    pub fn new(dirs: Arc<LogDirs>, clock: Clock) -> TopicCopies {
        TopicCopies { dirs, clock }
    }

    /// Seals the active segments of all replicas of the topic `source` on this broker. A fork whose end is chosen soon
    /// afterwards shares nearly all bytes. A segment that can't be sealed is copied instead.
    pub fn seal(&self, view: &View, source: TopicId) {
        for partition in view.topic_by_id(source).into_iter().flat_map(|topic| topic.open_partitions()) {
            let _ = partition.seal();
        }
    }

    /// Describes the records that a copy can take from a partition of `source`. The records end at the last stable
    /// offset if the topic exists, and at the log end offset if it is deleted. With `until` the records end before the
    /// first batch that has a later timestamp.
    ///
    /// # Errors
    /// This broker doesn't lead the partition or keeps no log of it, or the log has lost records.
    pub fn inspect(
        &self,
        view: &View,
        source: TopicId,
        index: PartitionIndex,
        end: CopyEnd,
    ) -> Result<SourceLog, KafkaError> {
        // The offset is read before the log is taken, so that the log has all records below it.
        let stable = match view.topic_by_id(source) {
            Some(topic) => topic.partition(index)?.latest_offset(ReadUpperBound::LastStable)?,
            None => Offset(i64::MAX),
        };
        let log = self.source(view, source, index)?;
        let summary = log.summary();
        if summary.has_lost_end {
            let text = "a power failure may have taken the last records of the kept log";
            return Err(KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, text));
        }
        if summary.is_damaged {
            return Err(stage_failure(&StageError::Damaged));
        }
        let local = describe(&log, &summary, stable, end)
            .map_err(|error| KafkaError::new(read_failure(&error), error.to_string()))?;
        let Some(remote_log) = view.image().remote_logs().of_topic(source) else { return Ok(local) };
        let (start, newest) = match view.topic_by_id(source) {
            Some(topic) => (topic.partition(index)?.log_start_offset(), local.newest),
            None => {
                let RemoteRecords { start, manifest, .. } = RemoteRecords::load(log.reader(), remote_log);
                (
                    start,
                    manifest.from(start).iter().map(|extent| extent.max_timestamp).fold(local.newest, Timestamp::max),
                )
            }
        };
        Ok(SourceLog { remote_offsets: (local.start - start).max(0), newest, ..local })
    }

    /// Returns the partitions of the deleted `topics` whose logs this broker keeps, each with the id of its topic.
    /// Leaves out logs that are about to be removed because their disk is low on space, and unreadable ones.
    pub fn kept_partitions(&self, topics: &[TopicId]) -> HashSet<(TopicId, PartitionIndex)> {
        self.dirs.working().flat_map(|(_, dir)| dir.kept_logs().kept_partitions(topics).unwrap_or_default()).collect()
    }

    /// Builds the logs of the new topic `target` from this broker's logs of `source`, durably. Returns the results in
    /// the order of `cuts`. `time` is the timestamp of the markers, and must be the same on all brokers.
    pub fn stage(
        &self,
        view: &View,
        source: TopicId,
        target: TopicId,
        cuts: &[(PartitionIndex, LogCut)],
        time: Timestamp,
    ) -> Vec<Result<StagedLog, KafkaError>> {
        let stage = |(index, cut): &(PartitionIndex, LogCut)| {
            let target =
                StagingTarget { topic_id: target, index: *index, marker_epoch: cut.marker_epoch, marker_time: time };
            self.stage_one(view, source, target, &prefix_of(cut))
        };
        let shares = cuts.chunks(cuts.len().div_ceil(STAGING_THREADS_MAX).max(1)).collect();
        in_parallel(shares, |share| share.iter().map(stage).collect::<Vec<_>>()).into_iter().flatten().collect()
    }

    /// Removes the logs that were staged for `target`, a topic that will never be created.
    pub fn unstage(&self, target: TopicId) {
        self.remove_staged(|log| log.topic_id == target);
    }

    fn stage_one(
        &self,
        view: &View,
        source: TopicId,
        target: StagingTarget,
        prefix: &LogPrefix,
    ) -> Result<StagedLog, KafkaError> {
        // A request may be repeated.
        self.remove_staged(|log| (log.topic_id, log.index) == (target.topic_id, target.index));
        let live = view.topic_by_id(source).and_then(|topic| topic.open_partition(target.index));
        // A segment with later records is copied anyway, and so is one that can't be sealed.
        if let Some(partition) = live.filter(|partition| partition.reader().end().offset <= prefix.end) {
            let _ = partition.seal();
        }
        for _ in 0..ATTEMPTS {
            match self.source(view, source, target.index)?.stage(target, prefix, self.clock.monotonic()) {
                Ok(StagedContent::Complete) => return Ok(StagedLog::Complete),
                Ok(StagedContent::Partial) => return Ok(StagedLog::Partial),
                Err(StageError::Changed) => {}
                Err(error) => return Err(stage_failure(&error)),
            }
        }
        Err(stage_failure(&StageError::Changed))
    }

    /// Returns this broker's log of a partition of `topic`: the open one if the topic exists, otherwise the kept one.
    fn source(&self, view: &View, topic: TopicId, index: PartitionIndex) -> Result<LogSource, KafkaError> {
        if let Some(topic) = view.topic_by_id(topic) {
            if topic.is_offline(index) {
                return Err(KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, "the log is missing, or can't be opened"));
            }
            return topic.replica(index)?.copy_source().map_err(|error| append_failure(&error));
        }
        let kept = self.dirs.working().find_map(|(_, dir)| dir.open_kept(topic, index).transpose());
        let missing = "the broker keeps no log of the partition: it is a stray (see `ottla doctor`), or is gone, \
                       for example because the disk was low on space";
        let kept = kept.ok_or_else(|| KafkaError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, missing))?;
        kept.map_err(|error| KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, error.to_string()))
    }

    fn remove_staged(&self, is_removed: impl Fn(&storage::StagedLog) -> bool) {
        for dir in self.dirs.all() {
            for log in dir.staged_logs().take_staged(&is_removed) {
                if let Err(error) = dir.root().delete_dir(&log.holder, &deletion::Reason::StagedLogUnused) {
                    tracing::warn!(path = %log.holder.display(), %error,
                        "an unused log of a fork or an undelete could not be removed; the next start tries again");
                }
            }
        }
    }
}

/// Describes the records of `log` that lie below `upper` and before `copy_end`.
fn describe(log: &LogSource, summary: &LogSummary, upper: Offset, copy_end: CopyEnd) -> Result<SourceLog, ReadError> {
    let reader = log.reader();
    let wanted_end = match copy_end {
        CopyEnd::All | CopyEnd::Time(Timestamp(i64::MAX)) => upper,
        CopyEnd::Time(until) => {
            let first_later = reader.offset_for_timestamp(Timestamp(until.0 + 1), upper.min(summary.end))?;
            first_later.map_or(upper, |(offset, _)| offset)
        }
        CopyEnd::Offset(end) => end.min(upper),
    };
    let LogPrefix { start, end, last_epoch, transactions } = log.prefix(wanted_end)?;
    let transactions = transactions.into_iter().map(|cut| CutTransaction {
        producer_id: cut.producer_id,
        producer_epoch: cut.producer_epoch.0,
        is_committed: cut.result == TransactionResult::Commit,
    });
    Ok(SourceLog {
        start,
        remote_offsets: 0,
        end,
        last_epoch,
        high_watermark: summary.high_watermark,
        bytes: if end > start { reader.bytes_before(reader.position_of(end, ReadMode::MayBlock)?) } else { 0 },
        newest: reader.max_timestamp(end)?.map_or(Timestamp::NONE, |(_, timestamp)| timestamp),
        transactions: transactions.collect(),
    })
}

fn prefix_of(cut: &LogCut) -> LogPrefix {
    let transactions = cut.transactions.iter().map(|cut| storage::CutTransaction {
        producer_id: cut.producer_id,
        producer_epoch: ProducerEpoch(cut.producer_epoch),
        result: if cut.is_committed { TransactionResult::Commit } else { TransactionResult::Abort },
    });
    LogPrefix { start: cut.start, end: cut.end, last_epoch: cut.last_epoch, transactions: transactions.collect() }
}

//! Takes the records that a log has lost out of the stored state of a share partition.
//!
//! After a power cut or an unclean election, new records get the offsets of lost ones. A state in which those offsets
//! are finished would make the group skip the new records. Each write names the partition's leader epoch, so a later
//! leader finds the lost offsets as a follower does: they lie beyond the end of that epoch in its log.

use std::sync::Arc;

use coordinator::LostRecords;
use coordinator::share_state::{SharePartitionKey, StateBatch, StateUpdate, StoredState};
use record::{LeaderEpoch, Offset};
use wire::{ErrorCode, KafkaError};

use super::HostedSharePartition;

/// A stored state with a start offset.
pub(super) struct ReadState {
    pub stored: StoredState,
    pub start: Offset,
}

impl ReadState {
    /// Returns the offset after the last one of which the state says anything.
    fn end(&self) -> Offset {
        self.stored.batches.iter().map(|batch| Offset(batch.last.0.saturating_add(1))).fold(self.start, Offset::max)
    }

    /// Forgets everything about the offsets from `end` on.
    fn truncate(&mut self, end: Offset) {
        self.start = self.start.min(end);
        self.stored.start = Some(self.start);
        self.stored.batches.retain(|batch| batch.first < end);
        self.stored.batches.iter_mut().for_each(|batch| batch.last = batch.last.min(end + -1));
    }
}

impl HostedSharePartition {
    /// Returns `read` without the offsets whose records the log has lost. If there are any, stores the result first.
    pub(super) async fn without_lost_records(&self, mut read: ReadState) -> Result<ReadState, KafkaError> {
        let Some(intact_end) = self.intact_end(&read.stored)?.filter(|end| *end < read.end()) else { return Ok(read) };
        // The state may be that of a successor, whose log is longer.
        if self.is_outdated() {
            return Err(ErrorCode::FENCED_LEADER_EPOCH.into());
        }
        tracing::warn!(
            share_partition = %self.key,
            from = intact_end.0,
            to = read.end().0,
            "the log has lost records that a share group had received; the group gets the new ones at these offsets"
        );
        let SharePartitionKey { ref group, topic, partition: index } = self.key;
        let lost = LostRecords { group: Arc::clone(group), topic, index, offsets: intact_end..read.end() };
        self.context.losses.add(&lost, self.context.clock.monotonic());
        read.truncate(intact_end);
        // Only an initialization removes stored ranges. A crash right after it delivers finished records again.
        let state_epoch = read.stored.state_epoch;
        self.context.state.initialize(&self.key, state_epoch, Some(read.start)).await?;
        let update = StateUpdate {
            delivery_complete_count: StateBatch::finished_count(&read.stored.batches),
            batches: read.stored.batches.clone(),
            ..self.empty_update(state_epoch, read.start)
        };
        self.context.state.write(&self.key, update).await?;
        Ok(read)
    }

    /// Stores the leader epoch with a state that has only a start offset, as a new or a reset group has. Otherwise a
    /// loss of the records below that offset would look like a start that is ahead of the records on purpose.
    pub(super) async fn note_log_epoch(&self, read: &ReadState) -> Result<(), KafkaError> {
        let ReadState { stored, start } = read;
        let is_in_log = self.partition.log_start_offset() < *start && *start <= self.partition.reader().end().offset;
        if stored.log_epoch == LeaderEpoch::NONE && stored.batches.is_empty() && is_in_log {
            self.context.state.write(&self.key, self.empty_update(stored.state_epoch, *start)).await?;
        }
        Ok(())
    }

    /// Returns the offset up to which the log has the records that it had when `stored` was written. Returns `None` for
    /// a state that may come from a reset, which can name any offset.
    fn intact_end(&self, stored: &StoredState) -> Result<Option<Offset>, KafkaError> {
        let end = self.partition.end_of_epoch(stored.log_epoch).map_err(|_| ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        // Without an epoch, only ranges beyond the present end show a loss.
        let log_end = (!stored.batches.is_empty()).then(|| self.partition.reader().end().offset);
        Ok(end.map(|found| found.end).or(log_end))
    }
}

//! Reads the stored state of a share partition: to load it, and to notice that the group's offsets were reset.
//!
//! Nobody tells a leader of a reset. It needs an empty group, so nearly every member comes with a new fetcher, which
//! waits for a read that began after it came. A session that outlives the reset learns of it when a write is fenced, or
//! from the periodic read of idle share partitions.

use std::sync::{Arc, Weak};
use std::time::Duration;

use record::{Offset, Timestamp};
use replica_runtime::error_codes::read_failure;
use replica_runtime::partition::ReadUpperBound;
use replica_runtime::partition::until_downloaded;
use share::{GroupSettings, OffsetReset, SharePartition, StateVersion};
use wire::{ErrorCode, KafkaError};

use super::HostedSharePartition;
use super::lost_records::ReadState;
use super::state::HostedState;
use crate::waiting::Fetcher;

/// The pause after a failed read. The client of the share coordinator has retried already.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The facts about a share partition at the time when a read of its state began.
struct BegunRead {
    at: Duration,
    generation: u64,
    /// The version of the records, if all their changes were stored.
    stored_version: Option<StateVersion>,
    /// The state epoch of the records, if they were loaded.
    loaded_epoch: Option<i32>,
    fetchers: Vec<Weak<Fetcher>>,
}

impl HostedSharePartition {
    /// Reads the stored state once, and admits the fetchers that have waited for that.
    pub(super) async fn read_state(self: Arc<Self>) {
        let begun = self.update(|state| {
            state.wants_read = false;
            let records = state.records.as_ref();
            BegunRead {
                at: self.context.clock.monotonic(),
                generation: state.generation,
                stored_version: records
                    .map(SharePartition::version)
                    .filter(|version| records.is_some_and(|records| records.is_stored(*version))),
                loaded_epoch: records.map(|_| state.state_epoch),
                fetchers: std::mem::take(&mut state.unadmitted),
            }
        });
        let read = self.read_with_start(begun.loaded_epoch).await;
        let has_failed = read.is_err();
        self.update(|state| self.end_read(state, begun, read));
        if has_failed && !self.is_closed() {
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        self.update(|state| state.running.read = false);
    }

    /// Reads the stored state. If it has no start offset, chooses one and stores it: otherwise the next load would
    /// choose a later one, and the records in between would never be delivered.
    async fn read_with_start(&self, loaded_epoch: Option<i32>) -> Result<ReadState, KafkaError> {
        let stored = self.context.state.read(&self.key, self.leader_epoch).await?;
        if let Some(start) = stored.start {
            let read = self.without_lost_records(ReadState { stored, start }).await?;
            // Not for the loaded state, whose later writes this one could overtake.
            if loaded_epoch != Some(read.stored.state_epoch) {
                self.note_log_epoch(&read).await?;
            }
            return Ok(read);
        }
        let start = self.first_offset().await?;
        self.context.state.write(&self.key, self.empty_update(stored.state_epoch, start)).await?;
        Ok(ReadState { stored, start })
    }

    /// Returns the offset at which the group begins, by `share.auto.offset.reset`.
    async fn first_offset(&self) -> Result<Offset, KafkaError> {
        // Before the wait, so that the group gets the records that arrive during it.
        let latest = self.partition.latest_offset(ReadUpperBound::HighWatermark);
        self.context.freshness.catch_up(self.context.clock.monotonic()).await;
        match self.present_settings().offset_reset {
            OffsetReset::Earliest => Ok(self.partition.log_start_offset()),
            OffsetReset::Latest => Ok(latest?),
            OffsetReset::ByDuration(age) => {
                let age_ms = i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
                let since = Timestamp(self.context.clock.now_ms().saturating_sub(age_ms).max(0));
                let latest = latest?;
                let look_up = || {
                    let partition = Arc::clone(&self.partition);
                    self.context.disk_lookups.run(move || partition.offset_for_timestamp(since, latest))
                };
                let found = until_downloaded(look_up).await;
                let found = found.map_err(|_| ErrorCode::KAFKA_STORAGE_ERROR)?.map_err(|error| read_failure(&error))?;
                Ok(found.map_or(latest, |(offset, _)| offset))
            }
        }
    }

    fn present_settings(&self) -> GroupSettings {
        GroupSettings::of(&self.key.group, self.context.published.load().image(), &self.context.settings)
    }

    fn end_read(&self, state: &mut HostedState, begun: BegunRead, read: Result<ReadState, KafkaError>) {
        state.load_permit = None;
        let is_current = state.generation == begun.generation;
        match &read {
            // Records in a closed share partition would take the locks that it keeps for its successor.
            _ if state.closed.is_some() => {}
            Ok(read) if is_current => self.take_over(state, &begun, read),
            Ok(_) => {}
            Err(error) => self.read_failed(state, error),
        }
        let fetchers = begun.fetchers.iter().filter_map(Weak::upgrade);
        if state.closed.is_some() || (is_current && read.is_ok()) {
            fetchers.for_each(|fetcher| fetcher.admit());
        } else {
            state.unadmitted.extend(fetchers.map(|fetcher| Arc::downgrade(&fetcher)));
            state.wants_read |= state.records.is_none();
        }
        state.wake_store_waiters();
        self.call_fetcher(state);
    }

    /// Replaces the records by the stored ones, unless those are only an earlier version of them.
    fn take_over(&self, state: &mut HostedState, begun: &BegunRead, read: &ReadState) {
        let ReadState { stored, start } = read;
        state.confirmed_at = state.confirmed_at.max(begun.at);
        // The epoch alone doesn't tell: a group that was deleted and created again may have the same one.
        let is_same = state.records.as_ref().is_some_and(|records| {
            (state.state_epoch == stored.state_epoch && stored.start.is_some())
                && (begun.stored_version != Some(records.version()) || records.agrees_with(*start, &stored.batches))
        });
        if is_same {
            return;
        }
        if state.records.is_some() {
            tracing::info!(share_partition = %self.key, start = start.0, "the offsets of a share group were reset");
        }
        let log_end = self.partition.reader().end().offset;
        if *start > log_end {
            tracing::warn!(
                share_partition = %self.key,
                start = start.0,
                log_end = log_end.0,
                "a share group starts beyond the end of the log, so it skips the new records up to there; \
                 `ottla group reset` changes that"
            );
        }
        state.drop_records();
        let mut records = SharePartition::load(*start, &stored.batches, self.present_settings());
        records.totals = state.earlier_totals;
        if let Some(kept) = state.kept_locks.take().filter(|kept| kept.state_epoch == stored.state_epoch) {
            records.restore_locks(kept.locks);
            state.deliveries = kept.deliveries;
            // The copy of the log has other positions.
            state.deliveries.last_sent = None;
        }
        (state.records, state.state_epoch) = (Some(records), stored.state_epoch);
    }

    fn read_failed(&self, state: &mut HostedState, error: &KafkaError) {
        // The codes are Kafka's. Its Java client takes any other one for fatal.
        match error.code {
            ErrorCode::FENCED_LEADER_EPOCH => self.close_with(state, ErrorCode::NOT_LEADER_OR_FOLLOWER.into()),
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => self.close_with(state, error.code.into()),
            ErrorCode::INVALID_REQUEST | ErrorCode::GROUP_ID_NOT_FOUND => {
                let message = "The group has no state for the partition: no member was assigned it, or the state \
                               is lost and the group needs a reset.";
                self.close_with(state, KafkaError::new(ErrorCode::UNKNOWN_SERVER_ERROR, message));
            }
            // Both pass within moments: a reset that overtook the first write, and the election of this leader.
            ErrorCode::FENCED_STATE_EPOCH | ErrorCode::OFFSET_NOT_AVAILABLE => {}
            _ => {
                tracing::warn!(share_partition = %self.key, %error, "the stored state cannot be read; new members wait")
            }
        }
        self.close_if_unused(state);
    }
}

//! The share partitions in one partition of `__share_group_state`, and the checks of operations on them.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use config_types::share_state::Settings;
use metadata::Image;
use metadata::late_requests::RecentChanges;
use record::{LeaderEpoch, Offset, ProducerId, TopicId, TransactionResult};
use wire::{ErrorCode, KafkaError};

use super::delivery_state::{StateUpdate, StoredState};
use super::key::SharePartitionKey;
use super::operation::{StateOperation, StateOutcome};
use super::partition_state::PartitionState;
use super::records::{ShareStateRecord, ShareUpdate};
use crate::records::DecodeError;
use crate::runtime::operation_input_and_result::CoordinatorStep;
use crate::runtime::state_machine::CoordinatorStateMachine;

/// The step of a change of share partitions. Their coordinator answers every request at once.
pub type ShareStateStep<'s> = CoordinatorStep<'s, ShareStateRecord, Infallible>;

/// The share partitions in one partition of `__share_group_state`.
pub struct ShareStates {
    settings: Arc<Settings>,
    partitions: BTreeMap<SharePartitionKey, PartitionState>,
    /// The reason why a record of the log could not be read; `None` if all were.
    unreadable: Option<DecodeError>,
    /// The latest initializations and deletions; `None` before the first operation.
    recent_changes: Option<RecentChanges<SharePartitionKey>>,
}

impl ShareStates {
    /// Carries out an operation on a share partition. The log of the shard ends at `log_end`.
    ///
    /// # Errors
    /// Kafka's errors: FENCED_LEADER_EPOCH and FENCED_STATE_EPOCH for an old epoch, INVALID_REQUEST for a negative
    /// partition or a read or write before the initialization, and UNKNOWN_TOPIC_OR_PARTITION. An operation that comes
    /// after a later initialization or deletion gets COORDINATOR_NOT_AVAILABLE. Nothing has changed.
    pub fn run(
        &mut self,
        step: &mut ShareStateStep<'_>,
        key: &SharePartitionKey,
        operation: &StateOperation,
        log_end: Offset,
    ) -> Result<StateOutcome, KafkaError> {
        if key.partition.0 < 0 {
            return Err(KafkaError::new(ErrorCode::INVALID_REQUEST, "The partition id cannot be a negative number."));
        }
        let recent_changes = self.recent_changes.get_or_insert_with(|| RecentChanges::new(log_end));
        // A late copy of either would wipe out the progress that the group has made since (ADR 57).
        if let StateOperation::Initialize { seen: Some(seen), .. } | StateOperation::Delete { seen: Some(seen) } =
            operation
            && recent_changes.has_changed_since(key, *seen)
        {
            let text = "The state has changed since the request was sent.";
            return Err(KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, text));
        }

        match operation {
            StateOperation::Initialize { state_epoch, start, .. } => {
                self.initialize(step, key, *state_epoch, *start)?;
                self.note_change(key, log_end);
            }
            StateOperation::Read(epoch) => return self.read(step, key, *epoch).map(StateOutcome::State),
            StateOperation::Write(update) => self.write(step, key, update)?,
            StateOperation::Delete { .. } => self.delete(step, key, log_end)?,
            StateOperation::Summary => {
                check_exists(step.image, key)?;
                let stored = self.partitions.get(key).map(PartitionState::summary);
                let summary = stored.unwrap_or_else(|| PartitionState::default().summary());
                return Ok(StateOutcome::Summary { summary, log_end: Some(log_end) });
            }
        }
        Ok(StateOutcome::Done)
    }

    /// Returns the number of share partitions, and the number of their ranges.
    pub fn counts(&self) -> (usize, usize) {
        (self.partitions.len(), self.partitions.values().map(PartitionState::range_count).sum())
    }

    /// Writes a snapshot of each share partition. Once these are committed, the log needs no earlier record.
    ///
    /// # Errors
    /// The log has a record that this version can't read, and that no snapshot would replace. Nothing is written.
    pub fn snapshot_all(&mut self, step: &mut ShareStateStep<'_>) -> Result<(), DecodeError> {
        self.unreadable.map_or(Ok(()), Err)?;
        for (key, state) in &mut self.partitions {
            write_snapshot(step, key, state);
        }
        Ok(())
    }

    fn initialize(
        &mut self,
        step: &mut ShareStateStep<'_>,
        key: &SharePartitionKey,
        state_epoch: i32,
        start: Option<Offset>,
    ) -> Result<(), ErrorCode> {
        self.partitions.get(key).map_or(Ok(()), |state| state.check_state_epoch(state_epoch))?;
        check_exists(step.image, key)?;
        let state = self.partitions.entry(key.clone()).or_default();
        let snapshot = state.initialization(state_epoch, start, step.now.wall);
        state.apply_snapshot(&snapshot);
        step.write(ShareStateRecord::Snapshot(key.clone(), Some(snapshot)));
        Ok(())
    }

    fn read(
        &mut self,
        step: &mut ShareStateStep<'_>,
        key: &SharePartitionKey,
        leader_epoch: LeaderEpoch,
    ) -> Result<StoredState, KafkaError> {
        let state = self.partitions.get_mut(key).ok_or_else(|| uninitialized("Read"))?;
        state.check_leader_epoch(leader_epoch)?;
        // A group coordinator, which has no leader epoch, reads the state of a deleted topic after an undelete.
        if leader_epoch != LeaderEpoch::NONE {
            check_exists(step.image, key)?;
        }
        if let Some(fencing) = state.fencing(leader_epoch) {
            write_change(step, &self.settings, key, state, fencing);
        }
        Ok(state.stored())
    }

    fn write(
        &mut self,
        step: &mut ShareStateStep<'_>,
        key: &SharePartitionKey,
        write: &StateUpdate,
    ) -> Result<(), KafkaError> {
        let state = self.partitions.get_mut(key).ok_or_else(|| uninitialized("Write"))?;
        state.check_leader_epoch(write.leader_epoch)?;
        state.check_written_state_epoch(write.state_epoch)?;
        check_exists(step.image, key)?;
        let update = state.update(write);
        write_change(step, &self.settings, key, state, update);
        Ok(())
    }

    /// Removes the state also if its topic is gone, unlike Kafka. Nothing else would, if the topic was deleted while
    /// the shard had no coordinator.
    fn delete(
        &mut self,
        step: &mut ShareStateStep<'_>,
        key: &SharePartitionKey,
        log_end: Offset,
    ) -> Result<(), ErrorCode> {
        let Some((key, _)) = self.partitions.remove_entry(key) else { return check_exists(step.image, key) };
        self.note_change(&key, log_end);
        step.write(ShareStateRecord::Snapshot(key, None));
        Ok(())
    }

    /// Notes that the record at `offset` replaces or removes the state of a share partition.
    fn note_change(&mut self, key: &SharePartitionKey, offset: Offset) {
        self.recent_changes.as_mut().expect("each operation creates them").note([key.clone()], offset);
    }
}

impl CoordinatorStateMachine for ShareStates {
    type Record = ShareStateRecord;
    type Response = Infallible;
    type Settings = Settings;
    const CONTENT: &'static str = "share partitions";

    fn create(settings: Arc<Settings>) -> ShareStates {
        ShareStates { settings, partitions: BTreeMap::new(), unreadable: None, recent_changes: None }
    }

    fn configure(&mut self, settings: Arc<Settings>) {
        self.settings = settings;
    }

    fn replay(&mut self, record: &ShareStateRecord) {
        match record {
            ShareStateRecord::Snapshot(key, Some(snapshot)) => {
                self.partitions.entry(key.clone()).or_default().apply_snapshot(snapshot);
            }
            ShareStateRecord::Snapshot(key, None) => drop(self.partitions.remove(key)),
            // The snapshot before an update may be deleted. A later snapshot then follows.
            ShareStateRecord::Update(key, update) => {
                self.partitions.entry(key.clone()).or_default().apply_update(update);
            }
            ShareStateRecord::Unreadable(error) => self.unreadable = Some(*error),
        }
    }

    /// Nobody writes to `__share_group_state` in a transaction.
    fn replay_pending(&mut self, _producer: ProducerId, _record: &ShareStateRecord) {}

    fn replay_end(&mut self, _producer: ProducerId, _result: TransactionResult) {}

    /// Keeps share partitions whose topic the metadata lacks: the metadata of this node may be behind.
    fn loaded(&mut self, _step: &mut ShareStateStep<'_>) {}

    fn tick(&mut self, _step: &mut ShareStateStep<'_>) {}

    fn next_due(&self) -> Option<Duration> {
        None
    }

    /// Keeps the states of topics that are kept or undeleted. The caller names a kept topic again when it is discarded.
    fn topics_deleted(&mut self, step: &mut ShareStateStep<'_>, topics: &[(Arc<str>, TopicId)]) {
        let with_state: BTreeSet<TopicId> = self.partitions.keys().map(|key| key.topic).collect();
        let ids = topics.iter().map(|(_, id)| *id).filter(|id| with_state.contains(id));
        let deleted: BTreeSet<TopicId> = ids.filter(|id| !step.image.is_kept_or_undeleted(*id)).collect();
        self.partitions.retain(|key, _| {
            let is_deleted = deleted.contains(&key.topic);
            if is_deleted {
                step.write(ShareStateRecord::Snapshot(key.clone(), None));
            }
            !is_deleted
        });
    }
}

fn check_exists(image: &Image, key: &SharePartitionKey) -> Result<(), ErrorCode> {
    let partition = image.topic_by_id(key.topic).and_then(|topic| topic.partition(key.partition));
    partition.map(|_| ()).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

/// Returns Kafka's error, with its message, for an `operation` on a share partition that has no state.
fn uninitialized(operation: &str) -> KafkaError {
    let message = format!("{operation} operation on uninitialized share partition not allowed.");
    KafkaError::new(ErrorCode::INVALID_REQUEST, message)
}

/// Applies an update, and writes it or the snapshot that results from it.
fn write_change(
    step: &mut ShareStateStep<'_>,
    settings: &Settings,
    key: &SharePartitionKey,
    state: &mut PartitionState,
    update: ShareUpdate,
) {
    let is_snapshot_due = state.is_snapshot_due(settings.updates_per_snapshot);
    state.apply_update(&update);
    match is_snapshot_due {
        true => write_snapshot(step, key, state),
        false => step.write(ShareStateRecord::Update(key.clone(), update)),
    }
}

fn write_snapshot(step: &mut ShareStateStep<'_>, key: &SharePartitionKey, state: &mut PartitionState) {
    let snapshot = state.snapshot(step.now.wall);
    state.apply_snapshot(&snapshot);
    step.write(ShareStateRecord::Snapshot(key.clone(), Some(snapshot)));
}

//! Applies acknowledgements to a share partition, and takes its changes to the share coordinator.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use coordinator::share_state::StateUpdate;
use net::wake::Wake;
use record::Offset;
use share::{Acknowledgements, StateVersion, StateWrite, StateWriteId};
use wire::{ErrorCode, KafkaError};

use super::HostedSharePartition;
use super::state::HostedState;

/// The pause after a failed write. The client of the share coordinator has retried already.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Acknowledgements that have taken effect in memory. The member may learn of that once they are stored.
pub struct PendingAcknowledgements {
    pub(super) hosted: Arc<HostedSharePartition>,
    pub(super) generation: u64,
    pub(super) version: StateVersion,
}

impl PendingAcknowledgements {
    /// Returns `Ready` once the acknowledgements are stored. Until then, the task of `cx` is woken when that may be so.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER if the share partition was fenced. The acknowledgements may be stored all the same.
    pub fn poll_stored(&self, cx: &Context<'_>) -> Poll<Result<(), KafkaError>> {
        self.hosted.update(|state| match state.records_of(self.generation) {
            None => Poll::Ready(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER.into())),
            Some(records) if records.is_stored(self.version) => Poll::Ready(Ok(())),
            Some(_) => {
                state.store_waiters.push((self.version, Wake::of(cx)));
                Poll::Pending
            }
        })
    }
}

impl HostedSharePartition {
    /// Applies all of a member's acknowledgements, or none.
    ///
    /// # Errors
    /// The error for the member.
    pub fn acknowledge(
        self: &Arc<Self>,
        member: &str,
        acknowledgements: Acknowledgements<'_, '_>,
    ) -> Result<PendingAcknowledgements, KafkaError> {
        self.update(|state| {
            let Some(records) = &mut state.records else {
                return Err(match (&state.closed, &state.kept_locks) {
                    (Some(error), _) => error.clone(),
                    // The member may hold the records again once they are loaded.
                    (None, Some(_)) => ErrorCode::NOT_LEADER_OR_FOLLOWER.into(),
                    (None, None) => share::AcknowledgeError::NotHeld.into(),
                });
            };
            let now = self.context.clock.monotonic();
            records.pass_time(now);
            let damaged =
                acknowledgements.rejected().and_then(|rejected| state.deliveries.damage_near(member, &rejected));
            let acknowledged = records.acknowledge(member, acknowledgements.sparing(damaged.as_ref()), now);
            // Other members need not wait for the write: if it is lost, the records are only delivered again.
            self.call_fetcher(state);
            Ok(PendingAcknowledgements {
                hosted: Arc::clone(self),
                generation: state.generation,
                version: acknowledged?,
            })
        })
    }

    /// Returns a write that stores only `start`.
    pub(super) fn empty_update(&self, state_epoch: i32, start: Offset) -> StateUpdate {
        StateUpdate {
            state_epoch,
            leader_epoch: self.leader_epoch,
            start: Some(start),
            delivery_complete_count: 0,
            batches: Vec::new(),
            log_epoch: self.partition.leader_epoch(),
        }
    }

    /// Writes all changes that have gathered, and waits for the result. Meanwhile the next write may begin.
    pub(super) async fn write_state(self: Arc<Self>) {
        let begun =
            self.update(|state| Some((state.records.as_mut()?.begin_write()?, state.generation, state.state_epoch)));
        let began_at = self.context.clock.monotonic();
        let submitted =
            begun.map(|(StateWrite { id, start, delivery_complete_count, batches }, generation, state_epoch)| {
                let update = StateUpdate { delivery_complete_count, batches, ..self.empty_update(state_epoch, start) };
                (id, generation, self.context.state.write(&self.key, update))
            });
        self.update(|state| state.running.submission = false);
        let Some((id, generation, written)) = submitted else { return };
        match written.await {
            Ok(()) => self.update(|state| self.write_succeeded(state, generation, id, began_at)),
            Err(error) if error.code == ErrorCode::FENCED_LEADER_EPOCH => self.close(),
            Err(error) => {
                tokio::time::sleep(RETRY_PAUSE).await;
                self.update(|state| self.write_failed(state, generation, id, &error));
            }
        }
    }

    fn write_succeeded(&self, state: &mut HostedState, generation: u64, id: StateWriteId, began_at: Duration) {
        let Some(records) = state.records.as_mut().filter(|_| state.generation == generation) else { return };
        let was_blocked = records.next_offset().is_none();
        records.end_write(id, true);
        let stored = state.store_waiters.extract_if(.., |(version, _)| records.is_stored(*version));
        stored.for_each(|(_, wake)| wake.wake());
        state.confirmed_at = state.confirmed_at.max(began_at);
        if was_blocked {
            self.call_fetcher(state);
        }
    }

    fn write_failed(&self, state: &mut HostedState, generation: u64, id: StateWriteId, error: &KafkaError) {
        let Some(records) = state.records_of(generation) else { return };
        match error.code {
            // The group's offsets were reset or deleted, or the topic was. The stored state tells which.
            ErrorCode::FENCED_STATE_EPOCH
            | ErrorCode::INVALID_REQUEST
            | ErrorCode::GROUP_ID_NOT_FOUND
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
                tracing::info!(share_partition = %self.key, %error, "the stored state has changed and is read again");
                state.drop_records();
                state.wants_read = true;
            }
            _ => {
                tracing::warn!(
                    share_partition = %self.key,
                    %error,
                    "acknowledgements could not be stored; the group gets no records of the partition until they are"
                );
                records.end_write(id, false);
                // Those whose requests have given up would pile up otherwise.
                state.wake_store_waiters();
            }
        }
    }
}

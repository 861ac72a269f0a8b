//! The background task that keeps a share consumer in its group with ShareGroupHeartbeat requests.
//!
//! Members may share partitions, so a new assignment applies at once and the member confirms nothing.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use net::outgoing::ResponseFrame;
use record::PartitionIndex;
use tokio::time::{Instant, timeout};
use wire::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::record::PartitionId;
use super::state::ShareState;
use super::state_lock::SharedShareState;
use crate::coordinator::error_action::{CoordinatorErrorAction, GroupRequestKind, action_for};
use crate::group::poll_interval::PollIntervalWatch;
use crate::{ErrorCode, Refusal, RequestError};

/// The member epoch in a heartbeat by which a member joins its group.
const JOINS: i32 = 0;
/// The member epoch in a heartbeat by which a member leaves its group.
const LEAVES: i32 = -1;
/// The number of further attempts to leave. They are few, because the caller waits for them in `close`.
const LEAVE_RETRIES: u32 = 3;
/// The first pause between the heartbeats of a member without partitions. It doubles up to the broker's interval. Kafka
/// assigns a new partition only in a later heartbeat, when its state is initialized.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// The time between two checks whether the caller of a member that has left the group is back.
const RECHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The content of a response to a heartbeat that has no error.
struct HeartbeatResult {
    epoch: i32,
    interval: Duration,
    /// `None` if the assignment has not changed.
    assignment: Option<BTreeSet<PartitionId>>,
}

struct ShareMember {
    shared: Arc<SharedShareState>,
    epoch: i32,
    /// `true` if the broker may know the member, even if no response has come yet, so that the member must leave.
    has_joined: bool,
    /// The subscription that the broker has confirmed; `None` if the next heartbeat must contain all fields.
    confirmed: Option<BTreeSet<String>>,
    /// The pause before the next heartbeat while the member has no partitions.
    early_pause: Option<Duration>,
    failures: u32,
}

/// Keeps the consumer in its group until it is closed or the broker refuses it permanently.
pub(super) async fn run(shared: Arc<SharedShareState>) {
    let (epoch, early_pause) = (JOINS, Some(FIRST_PAUSE));
    let mut member = ShareMember {
        shared: Arc::clone(&shared),
        epoch,
        has_joined: false,
        confirmed: None,
        early_pause,
        failures: 0,
    };
    if let Err(error) = member.stay().await {
        shared.state().failed = Some(Arc::new(error));
        shared.caller.notify_one();
    } else {
        // Offsets can be reset as soon as the group is empty, so the last acknowledgements come first.
        until(&shared, ShareState::is_settled).await;
    }
    member.leave().await;
}

impl ShareMember {
    /// Sends heartbeats while the consumer has a subscription and a caller. Returns when the consumer is closed.
    async fn stay(&mut self) -> Result<(), RequestError> {
        let shared = Arc::clone(&self.shared);
        let mut watch = PollIntervalWatch::new(Instant::now());
        loop {
            let (topics, is_overdue) = {
                let (state, longest) = (shared.state(), shared.config.max_poll_interval);
                if state.is_closing {
                    return Ok(());
                }
                (state.topics.clone(), watch.is_overdue(state.calls, state.is_waiting, Instant::now(), longest))
            };
            let pause = if topics.is_empty() || is_overdue {
                self.leave().await;
                RECHECK_INTERVAL
            } else {
                tokio::select! {
                    pause = self.heartbeat(topics.clone()) => pause?,
                    () = until(&shared, |state| state.is_closing) => return Ok(()),
                }
            };
            // The end of the pause and a change both lead to the next round.
            let _ = timeout(pause, until(&shared, |state| state.is_closing || state.topics != topics)).await;
        }
    }

    /// Sends one heartbeat and takes its result. Returns the pause before the next one.
    async fn heartbeat(&mut self, topics: BTreeSet<String>) -> Result<Duration, RequestError> {
        // Both before the request: the broker may carry it out even if the response is lost.
        let is_confirmed = self.confirmed.take().is_some_and(|confirmed| confirmed == topics);
        self.has_joined = true;
        let result = match self.exchange(self.epoch, (!is_confirmed).then_some(&topics)).await {
            Ok(result) => result,
            Err(error) => return self.recover(error),
        };
        (self.epoch, self.confirmed, self.failures) = (result.epoch, Some(topics), 0);
        if let Some(assignment) = result.assignment {
            self.assign(&assignment);
        }
        let pause = self.early_pause.map_or(result.interval, |early| early.min(result.interval));
        self.early_pause = self.early_pause.map(|_| pause * 2);
        Ok(pause)
    }

    /// Returns the pause after a failed heartbeat, or the error if no later one can succeed.
    fn recover(&mut self, error: RequestError) -> Result<Duration, RequestError> {
        let action = match error.code() {
            // The group was deleted after it had removed this member. For a joining member it is of another type.
            Some(ErrorCode::GROUP_ID_NOT_FOUND) if self.epoch != JOINS => CoordinatorErrorAction::RejoinEmpty,
            Some(code) => action_for(GroupRequestKind::ConsumerHeartbeat, code),
            None if error.is_retriable() => CoordinatorErrorAction::FindCoordinator,
            None => CoordinatorErrorAction::Fail,
        };
        match action {
            CoordinatorErrorAction::Retry => {}
            CoordinatorErrorAction::FindCoordinator => self.shared.coordinator.forget(),
            CoordinatorErrorAction::RejoinEmpty => self.forget_membership(),
            _ => return Err(error),
        }
        tracing::debug!(%error, "repeating a request to the coordinator");
        self.failures = self.failures.saturating_add(1);
        Ok(self.shared.client().next_pause(self.failures - 1))
    }

    fn assign(&mut self, assignment: &BTreeSet<PartitionId>) {
        self.early_pause = assignment.is_empty().then(|| self.early_pause.unwrap_or(FIRST_PAUSE));
        self.shared.state().leaders.assign(assignment);
        self.shared.sessions.notify_one();
    }

    /// Makes the next heartbeat a join. Held records stay locked, because leaders do not check the membership.
    fn forget_membership(&mut self) {
        (self.epoch, self.confirmed, self.early_pause) = (JOINS, None, None);
        self.assign(&BTreeSet::new());
    }

    async fn leave(&mut self) {
        if !std::mem::take(&mut self.has_joined) {
            return;
        }
        self.forget_membership();
        let mut left = self.exchange(LEAVES, None).await;
        for tries in 0..LEAVE_RETRIES {
            if !left.as_ref().is_err_and(RequestError::is_retriable) {
                break;
            }
            // The coordinator may have moved since the last heartbeat.
            self.shared.coordinator.forget();
            self.shared.client().pause(tries).await;
            left = self.exchange(LEAVES, None).await;
        }
        // Without a response the member's session times out, which has the same effect.
        if let Err(error) = left {
            tracing::debug!(group = self.shared.config.group_id, %error, "the member left without a response");
        }
    }

    async fn exchange(&self, epoch: i32, topics: Option<&BTreeSet<String>>) -> Result<HeartbeatResult, RequestError> {
        let SharedShareState { config, coordinator, member_id, .. } = &*self.shared;
        let request = ShareGroupHeartbeatRequest {
            group_id: &config.group_id,
            member_id,
            member_epoch: epoch,
            rack_id: config.rack.as_deref().filter(|_| topics.is_some()),
            subscribed_topic_names: topics.map(|topics| topics.iter().map(String::as_str).collect()),
        };
        coordinator.ask_once(i16::MAX, &request, |frame| read(frame, || coordinator.subject())).await
    }
}

/// Waits until `is_ready` holds for the consumer's state. Safe to cancel.
async fn until(shared: &SharedShareState, is_ready: impl Fn(&ShareState) -> bool) {
    while !is_ready(&shared.state()) {
        shared.member.notified().await;
    }
}

fn read(frame: &ResponseFrame, subject: impl FnOnce() -> String) -> Result<HeartbeatResult, RequestError> {
    let response = frame.read::<ShareGroupHeartbeatResponse<'_>>()?;
    Refusal::check_with(response.error_code, response.error_message, subject)?;
    let assignment = response.assignment.map(|assignment| {
        let mut ids = BTreeSet::new();
        for topic in &assignment.topic_partitions {
            let id = |index| PartitionId { topic_id: topic.topic_id, index: PartitionIndex(index) };
            ids.extend(topic.partitions.iter().map(id));
        }
        ids
    });
    let interval = Duration::from_millis(u64::try_from(response.heartbeat_interval_ms).unwrap_or(0)).max(FIRST_PAUSE);
    Ok(HeartbeatResult { epoch: response.member_epoch, interval, assignment })
}

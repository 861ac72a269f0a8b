//! The lifecycle of a broker as the controllers see it: registration, heartbeats, fencing and the controlled stop
//! (KIP-631).
//!
//! ```text
//! register --> fenced <--> unfenced --> permission to stop
//!     ^           |            |
//!     '-----------+------------'   the controllers don't know the epoch any more
//! ```
//!
//! The broker asks to be unfenced when its logs are open and the metadata that it has applied include its own
//! registration. A node that sees older metadata doesn't know which partitions it has.

mod registration_error;

use std::time::Duration;

use metadata::Image;
use record::{BrokerId, Offset, Uuid};

pub use registration_error::RegistrationError;

use crate::error_codes::{
    BROKER_ID_NOT_REGISTERED, DUPLICATE_BROKER_REGISTRATION, NONE, NOT_CONTROLLER, REQUEST_TIMED_OUT,
    STALE_BROKER_EPOCH,
};

/// The epoch of a broker that isn't registered.
const NO_EPOCH: i64 = -1;
/// The pause after the first failure. It doubles with each further one, up to a quarter of the heartbeat interval.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
/// The time between heartbeats while the broker waits for the controller's permission to serve or to stop.
const SHORT_INTERVAL: Duration = Duration::from_millis(100);

/// The times that decide when a broker sends requests and when it gives up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BrokerLifecycleTimeouts {
    /// The time between two heartbeats (`broker.heartbeat.interval.ms`).
    pub heartbeat_interval: Duration,
    /// The time without heartbeats after which the controllers fence the broker (`broker.session.timeout.ms`).
    pub session_timeout: Duration,
    /// The longest duration of the first registration (`initial.broker.registration.timeout.ms`).
    pub registration_timeout: Duration,
    /// `true` if that time begins again whenever no active controller responds. A node that gave up could not help to
    /// elect one.
    pub awaits_controller: bool,
    /// The longest time that the broker waits for the permission to stop.
    pub stop_timeout: Duration,
}

impl Default for BrokerLifecycleTimeouts {
    fn default() -> BrokerLifecycleTimeouts {
        BrokerLifecycleTimeouts {
            heartbeat_interval: Duration::from_secs(2),
            session_timeout: Duration::from_secs(9),
            registration_timeout: Duration::from_secs(60),
            awaits_controller: true,
            stop_timeout: Duration::from_secs(300),
        }
    }
}

/// The next step of the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BrokerLifecycleAction {
    /// Send a BrokerRegistration request to the active controller.
    Register(Registration),
    /// Send a BrokerHeartbeat request to the active controller.
    Heartbeat(Heartbeat),
    /// Call [`BrokerLifecycleStateMachine::next`] again at this time, and earlier after each other call.
    Wait(Duration),
    /// End the process, or continue to end it.
    End(BrokerLifecycleOutcome),
}

/// The fields of a BrokerRegistration request that follow from the lifecycle of the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Registration {
    /// The random id of this process.
    pub incarnation: Uuid,
    /// The epoch in which the broker last had all its records; -1 if it didn't shut down gracefully
    /// (`previous_broker_epoch`).
    pub previous_epoch: i64,
}

/// The fields of a BrokerHeartbeat request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heartbeat {
    /// The epoch of the broker's registration.
    pub epoch: i64,
    /// The offset of the last metadata record that the broker has applied (`current_metadata_offset`).
    pub metadata_offset: Offset,
    /// `true` if the broker must not lead partitions yet.
    pub want_fence: bool,
    /// `true` if the broker asks for permission to stop.
    pub want_shut_down: bool,
    /// The ids of the log directories that have failed since the start of the process.
    pub offline_log_dirs: Vec<Uuid>,
    /// The ids of the log directories that get no new partitions; `None` until the broker has read its settings.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

/// The result of a request that [`BrokerLifecycleStateMachine::next`] returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BrokerLifecycleResponse {
    /// The response to a BrokerRegistration request.
    Registration {
        /// Kafka's error code.
        error_code: i16,
        /// The epoch of the registration, -1 if it was refused.
        epoch: i64,
    },
    /// The response to a BrokerHeartbeat request.
    Heartbeat {
        /// The epoch in the request, so that the response to an older one has no effect.
        epoch: i64,
        /// Kafka's error code.
        error_code: i16,
        /// `true` if the broker is fenced.
        is_fenced: bool,
        /// `true` if the broker may stop.
        should_shut_down: bool,
    },
    /// No response: no controller could be reached, or none responded in time.
    Nothing,
}

impl BrokerLifecycleResponse {
    /// Returns whether no active controller has decided on a registration.
    fn lacks_controller(self) -> bool {
        matches!(self, Self::Nothing | Self::Registration { error_code: NOT_CONTROLLER | REQUEST_TIMED_OUT, .. })
    }
}

/// The reason why the lifecycle of the broker is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BrokerLifecycleOutcome {
    /// The process was asked to stop.
    Stopped {
        /// `true` if a controller has moved all leaderships away. `false` if none did so in time.
        is_permitted: bool,
    },
    /// The controllers don't accept this broker.
    Refused(RegistrationError),
}

/// The registration and the heartbeats of one process. It has one request in flight.
#[derive(Debug)]
pub struct BrokerLifecycleStateMachine {
    node: BrokerId,
    incarnation: Uuid,
    timing: BrokerLifecycleTimeouts,
    stage: BrokerLifecycleState,
    /// The epoch of the last registration, of this process or of one that shut down gracefully.
    epoch: i64,
    /// The end of the applied metadata, and the epoch of this node's registration in them.
    applied: (Offset, i64),
    logs_open: bool,
    offline_log_dirs: Vec<Uuid>,
    cordoned_log_dirs: Option<Vec<Uuid>>,
    stopping_since: Option<Duration>,
    sent_at: Option<Duration>,
    /// The last heartbeat that the controller accepted.
    accepted: Option<Heartbeat>,
    /// The last heartbeat that was sent.
    sent: Option<Heartbeat>,
    accepted_at: Duration,
    failures: u32,
    next_at: Duration,
}

#[derive(Debug, Clone, Copy)]
enum BrokerLifecycleState {
    Registering { since: Duration, is_first: bool, last_error: i16 },
    Registered { is_fenced: bool },
    Ended(BrokerLifecycleOutcome),
}

impl BrokerLifecycleStateMachine {
    /// Begins the lifecycle of a process with the random id `incarnation`. `previous_epoch` is the epoch of the process
    /// before it, if that shut down gracefully (`.kafka_cleanshutdown`), otherwise -1.
    pub fn new(
        node: BrokerId,
        incarnation: Uuid,
        previous_epoch: i64,
        timing: BrokerLifecycleTimeouts,
        now: Duration,
    ) -> BrokerLifecycleStateMachine {
        BrokerLifecycleStateMachine {
            node,
            incarnation,
            timing,
            stage: BrokerLifecycleState::Registering { since: now, is_first: true, last_error: NONE },
            epoch: previous_epoch,
            applied: (Offset(0), NO_EPOCH),
            logs_open: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: None,
            stopping_since: None,
            sent_at: None,
            accepted: None,
            sent: None,
            accepted_at: now,
            failures: 0,
            next_at: now,
        }
    }

    /// Takes note of the metadata that the node has applied.
    pub fn applied(&mut self, image: &Image) {
        self.applied = (image.end().offset, image.broker(self.node).map_or(NO_EPOCH, |broker| broker.epoch));
    }

    /// Takes note that all logs of the node are open, as far as their directories work.
    pub fn logs_opened(&mut self) {
        self.logs_open = true;
    }

    /// Takes note that a log directory has failed. The controllers move the leaderships of its partitions.
    pub fn directory_failed(&mut self, directory: Uuid) {
        if !self.offline_log_dirs.contains(&directory) {
            self.offline_log_dirs.push(directory);
        }
    }

    /// Takes note of the log directories that get no new partitions (`cordoned.log.dirs`).
    pub fn directories_cordoned(&mut self, directories: Vec<Uuid>) {
        self.cordoned_log_dirs = Some(directories);
    }

    /// Changes the time between two heartbeats, from the next accepted one on.
    pub fn set_heartbeat_interval(&mut self, interval: Duration) {
        self.timing.heartbeat_interval = interval;
    }

    /// Lets the next request leave now, because the connection to the active controller has ended or another one is
    /// active.
    pub fn hurry(&mut self, now: Duration) {
        self.next_at = self.next_at.min(now);
    }

    /// Begins the controlled stop: the controllers move all leaderships away. The lifecycle ends when that is done, or
    /// when no controller responds.
    pub fn stop(&mut self, now: Duration) {
        match self.stage {
            // A broker that isn't registered has no leaderships to hand over.
            BrokerLifecycleState::Registering { .. } => {
                self.stage = BrokerLifecycleState::Ended(BrokerLifecycleOutcome::Stopped { is_permitted: false })
            }
            BrokerLifecycleState::Registered { .. } => self.stopping_since = self.stopping_since.or(Some(now)),
            BrokerLifecycleState::Ended(_) => {}
        }
    }

    /// Returns the epoch of the broker's registration; `None` if it isn't registered.
    pub fn epoch(&self) -> Option<i64> {
        matches!(self.stage, BrokerLifecycleState::Registered { .. }).then_some(self.epoch)
    }

    /// Returns whether the applied metadata include the registration of this process. Before that, a log without a
    /// partition in the metadata may belong to a partition that the node hasn't heard of, so it must stay where it is.
    pub fn registration_applied(&self) -> bool {
        self.epoch() == Some(self.applied.1)
    }

    /// Returns the time from which the broker is fenced, as far as it can know: the end of its session, unless another
    /// heartbeat is accepted before.
    pub fn fenced_from(&self) -> Duration {
        match self.stage {
            BrokerLifecycleState::Registered { is_fenced: false } => self.accepted_at + self.timing.session_timeout,
            _ => Duration::ZERO,
        }
    }

    /// Returns the next step. The caller passes the result of a request to [`BrokerLifecycleStateMachine::received`].
    pub fn next(&mut self, now: Duration) -> BrokerLifecycleAction {
        self.give_up(now);
        if let BrokerLifecycleState::Ended(end) = self.stage {
            return BrokerLifecycleAction::End(end);
        }
        let heartbeat = self.heartbeat();
        let due = match self.sent_at {
            // One request is in flight. The next one leaves only when that counts as lost.
            Some(sent_at) => sent_at + self.time_limit(),
            // News doesn't wait for the heartbeat interval, but it does wait for the back-off after a failure.
            None if self.failures == 0 && self.is_urgent(&heartbeat) => now,
            None => self.next_at,
        };
        if due > now {
            return BrokerLifecycleAction::Wait(due);
        }
        self.sent_at = Some(now);
        match self.stage {
            BrokerLifecycleState::Registered { .. } => {
                self.sent = Some(heartbeat.clone());
                BrokerLifecycleAction::Heartbeat(heartbeat)
            }
            _ => BrokerLifecycleAction::Register(Registration {
                incarnation: self.incarnation,
                previous_epoch: self.epoch,
            }),
        }
    }

    /// Evaluates the result of a request.
    pub fn received(&mut self, answer: BrokerLifecycleResponse, now: Duration) {
        match (answer, self.stage) {
            (
                BrokerLifecycleResponse::Registration { error_code, epoch },
                BrokerLifecycleState::Registering { since, is_first, .. },
            ) => {
                self.sent_at = None;
                match error_code {
                    NONE => self.registered(epoch, now),
                    code => match RegistrationError::of(code) {
                        Some(refusal) => {
                            self.stage = BrokerLifecycleState::Ended(BrokerLifecycleOutcome::Refused(refusal))
                        }
                        None => {
                            self.stage = BrokerLifecycleState::Registering { since, is_first, last_error: code };
                            self.failed(now);
                        }
                    },
                }
            }
            (
                BrokerLifecycleResponse::Heartbeat { epoch, error_code, is_fenced, should_shut_down },
                BrokerLifecycleState::Registered { .. },
            ) if epoch == self.epoch => {
                self.sent_at = None;
                match error_code {
                    NONE => self.accepted(is_fenced, should_shut_down, now),
                    // Another heartbeat with this epoch would be refused too.
                    STALE_BROKER_EPOCH | BROKER_ID_NOT_REGISTERED => self.forgotten(now),
                    _ => self.failed(now),
                }
            }
            (BrokerLifecycleResponse::Nothing, _) => {
                self.sent_at = None;
                self.failed(now);
            }
            // The response to a request of an earlier stage.
            _ => {}
        }
        if let BrokerLifecycleState::Registering { since, .. } = &mut self.stage
            && self.timing.awaits_controller
            && answer.lacks_controller()
        {
            *since = now;
        }
    }

    fn registered(&mut self, epoch: i64, now: Duration) {
        self.epoch = epoch;
        // Each registration begins fenced (KIP-631).
        self.stage = BrokerLifecycleState::Registered { is_fenced: true };
        (self.accepted, self.accepted_at, self.failures) = (None, now, 0);
    }

    fn accepted(&mut self, is_fenced: bool, should_shut_down: bool, now: Duration) {
        let sent = self.sent.take();
        let waits = sent.as_ref().is_some_and(|sent| sent.want_shut_down || (is_fenced && !sent.want_fence));
        // The permission counts only if this process has asked for it.
        if should_shut_down && self.stopping_since.is_some() {
            self.stage = BrokerLifecycleState::Ended(BrokerLifecycleOutcome::Stopped { is_permitted: true });
            return;
        }
        self.stage = BrokerLifecycleState::Registered { is_fenced };
        (self.accepted, self.accepted_at, self.failures) = (sent, now, 0);
        self.next_at = now + if waits { SHORT_INTERVAL } else { self.timing.heartbeat_interval };
    }

    /// Registers again, because the controllers don't know this registration. A broker that stops has nothing left to
    /// hand over.
    fn forgotten(&mut self, now: Duration) {
        self.stage = match self.stopping_since {
            Some(_) => BrokerLifecycleState::Ended(BrokerLifecycleOutcome::Stopped { is_permitted: false }),
            None => BrokerLifecycleState::Registering { since: now, is_first: false, last_error: NONE },
        };
        self.failed(now);
    }

    fn failed(&mut self, now: Duration) {
        let pause = FIRST_PAUSE.saturating_mul(1 << self.failures.min(8));
        self.failures = self.failures.saturating_add(1);
        // The cap leaves room for several attempts before the session ends.
        self.next_at = now + pause.min(self.timing.heartbeat_interval / 4);
    }

    /// Ends the lifecycle if the time for the registration or for the stop is over.
    fn give_up(&mut self, now: Duration) {
        let is_over = |since: Duration, limit: Duration| now >= since + limit;
        match (self.stage, self.stopping_since) {
            // Later the broker waits for as long as there is no controller, unless another process has taken its id.
            (BrokerLifecycleState::Registering { since, is_first, last_error }, _)
                if is_over(since, self.timing.registration_timeout)
                    && (is_first || last_error == DUPLICATE_BROKER_REGISTRATION) =>
            {
                self.stage = BrokerLifecycleState::Ended(BrokerLifecycleOutcome::Refused(RegistrationError::in_time(
                    self.node, last_error,
                )));
            }
            (BrokerLifecycleState::Registered { .. }, Some(since))
                if is_over(since, self.timing.stop_timeout)
                    || is_over(since.max(self.accepted_at), self.time_limit()) =>
            {
                self.stage = BrokerLifecycleState::Ended(BrokerLifecycleOutcome::Stopped { is_permitted: false });
            }
            _ => {}
        }
    }

    /// Returns the time after which a request without a response counts as lost. Two of them fit into a session.
    fn time_limit(&self) -> Duration {
        self.timing.session_timeout / 2
    }

    fn heartbeat(&self) -> Heartbeat {
        Heartbeat {
            epoch: self.epoch,
            // Kafka wants the offset of the last record, not the end of the log.
            metadata_offset: Offset(self.applied.0.0 - 1),
            // With older metadata than its registration, the broker doesn't know which partitions it has.
            want_fence: !(self.logs_open && self.registration_applied()),
            want_shut_down: self.stopping_since.is_some(),
            offline_log_dirs: self.offline_log_dirs.clone(),
            cordoned_log_dirs: self.cordoned_log_dirs.clone(),
        }
    }

    /// Returns whether `heartbeat` tells the controller more than a newer metadata offset, so that it can't wait.
    fn is_urgent(&self, heartbeat: &Heartbeat) -> bool {
        match (&self.accepted, self.stage) {
            (Some(last), BrokerLifecycleState::Registered { .. }) => {
                *last != Heartbeat { metadata_offset: last.metadata_offset, ..heartbeat.clone() }
            }
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests;

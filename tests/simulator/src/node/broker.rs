//! The broker of a node: its lifecycle, its metadata and its logs.

use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{FollowerFetchResponse, QUICK_LEASE, frames};
use controller::{ControllerResponse, Heartbeat, LogSize, RequestError, SizeReport};
use metadata::balance::{DiskSpace, marks};
use metadata::decide::{AssignReplicasToDirs, DirAssignment, RecoverPartitions, RegisterBroker};
use metadata::{Image, MetadataOp, Refusal, Reply, reserved_directory_ids};
use observer::{
    BrokerLifecycleAction, BrokerLifecycleOutcome, BrokerLifecycleResponse, BrokerLifecycleStateMachine,
    BrokerLifecycleTimeouts, Registration,
};
use record::{BrokerId, Uuid};

use super::hosted_logs::HostedLogs;
use super::process_exit::ProcessExit;
use super::replication::Replication;
use super::request_handlers::{RequestHandlers, RequestKind};
use super::request_ids::RequestIds;
use crate::invariants::balancer_moves::{SMALL_DISK_NODE, SMALL_DISK_REPLICAS, replicas_on};
use crate::invariants::metadata_history::MetadataHistory;
use crate::network::packet::{MachineId, Outbox, Packet, Request};
use crate::protocol_rules;
use crate::protocol_rules::ProtocolRule;

/// The time after which a request without a response counts as lost.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The time between two reports of the log directories of replicas, of logs without a leader, and of sizes.
const REPORT_INTERVAL: Duration = Duration::from_millis(300);

/// The number of bytes that each log seems to have in addition, so that the balancer moves only a few at a time.
const PADDING_BYTES: u64 = 1 << 20;
/// The size of the disk of [`SMALL_DISK_NODE`] in bytes. One replica more than it may have would fill 80 % of it.
const SMALL_DISK_BYTES: u64 = (SMALL_DISK_REPLICAS as u64 + 1) * PADDING_BYTES * 100 / 80;

/// A simulated broker: its registration, its lifecycle, its copy of the metadata and its logs.
pub(crate) struct SimBroker {
    registration: RegisterBroker,
    pub(crate) lifecycle: BrokerLifecycleStateMachine,
    pub(crate) image: Arc<Image>,
    pub(crate) logs: HostedLogs,
    replication: Replication,
    handlers: RequestHandlers,
    /// `true` if the logs don't follow `image` yet.
    is_behind: bool,
    /// `true` once the process was asked to shut down.
    pub(crate) is_stopping: bool,
    call: Option<LifecycleRequest>,
    reports_at: Duration,
}

/// The request of the broker's lifecycle that is in flight.
#[derive(Clone, Copy, Debug)]
struct LifecycleRequest {
    id: u64,
    sent_at: Duration,
    /// The epoch in a heartbeat; `None` for a registration.
    epoch: Option<i64>,
}

impl SimBroker {
    pub(crate) fn new(
        registration: RegisterBroker,
        timing: BrokerLifecycleTimeouts,
        logs: HostedLogs,
        now: Duration,
    ) -> SimBroker {
        let continued_epoch = logs.replicas.continued_epoch();
        let registration = RegisterBroker { continued_epoch, ..registration };
        let lifecycle = BrokerLifecycleStateMachine::new(
            registration.id,
            registration.incarnation,
            logs.previous_epoch(),
            timing,
            now,
        );
        let (image, replication) = (Arc::new(Image::new(registration.cluster_id)), Replication::default());
        SimBroker {
            registration,
            lifecycle,
            image,
            logs,
            replication,
            handlers: RequestHandlers::default(),
            is_behind: false,
            is_stopping: false,
            call: None,
            reports_at: now,
        }
    }

    pub(crate) fn id(&self) -> BrokerId {
        self.registration.id
    }

    /// Returns the id of this process in its registration.
    pub(crate) fn incarnation(&self) -> Uuid {
        self.registration.incarnation
    }

    /// Begins a graceful shutdown.
    pub(crate) fn stop(&mut self, now: Duration) {
        self.is_stopping = true;
        self.lifecycle.stop(now);
    }

    /// Takes the newest cluster metadata.
    pub(crate) fn apply(&mut self, image: Arc<Image>) {
        self.lifecycle.applied(&image);
        self.image = image;
        self.is_behind = true;
    }

    /// Does what is due. `active` is the active controller as far as the node knows.
    pub(crate) fn work(
        &mut self,
        now: Duration,
        active: Option<MachineId>,
        request_ids: &mut RequestIds,
        history: &MetadataHistory,
        out: &mut Outbox,
    ) -> Result<(), ProcessExit> {
        // Older metadata may lack partitions of this broker, whose logs would be set aside as strays.
        let may_open_logs = self.lifecycle.registration_applied()
            || protocol_rules::is_broken(ProtocolRule::LogsAreJudgedAfterTheOwnRegistration);
        if self.is_behind && may_open_logs {
            self.logs.follow(&self.image, self.incarnation_for_logs(), history)?;
            self.lifecycle.logs_opened();
            self.is_behind = false;
        }
        if let Some(active) = active.filter(|_| may_open_logs && now >= self.reports_at) {
            self.reports_at = now + REPORT_INTERVAL;
            let reports = self.directory_report().into_iter().chain(self.log_report()).chain(self.size_report());
            // Request 0 matches no response: the reports are repeated until the metadata show their effect.
            out.extend(reports.map(|report| (active, Packet::Request(0, Request::Controller(report)))));
        }
        if self.call.is_some_and(|call| now >= call.sent_at + TIMEOUT) {
            self.call = None;
            self.lifecycle.received(BrokerLifecycleResponse::Nothing, now);
        }
        let (request, epoch) = match self.lifecycle.next(now) {
            BrokerLifecycleAction::Wait(_) => return Ok(()),
            BrokerLifecycleAction::End(BrokerLifecycleOutcome::Stopped { .. }) => return Err(ProcessExit::Stopped),
            BrokerLifecycleAction::End(BrokerLifecycleOutcome::Refused(refusal)) => {
                return Err(ProcessExit::Refused(refusal.to_string()));
            }
            BrokerLifecycleAction::Register(registration) => (self.registration(registration), None),
            BrokerLifecycleAction::Heartbeat(heartbeat) => {
                let epoch = heartbeat.epoch;
                let heartbeat = Heartbeat {
                    broker: self.id(),
                    epoch,
                    applied: heartbeat.metadata_offset,
                    wants_fence: heartbeat.want_fence,
                    wants_shut_down: heartbeat.want_shut_down,
                };
                (controller::Request::Heartbeat(heartbeat), Some(epoch))
            }
        };
        match active {
            Some(node) => {
                let id = request_ids.next();
                self.call = Some(LifecycleRequest { id, sent_at: now, epoch });
                out.push((node, Packet::Request(id, Request::Controller(request))));
            }
            None => self.lifecycle.received(BrokerLifecycleResponse::Nothing, now),
        }
        Ok(())
    }

    /// Returns the id of the process whose registration the metadata must have before the logs open.
    fn incarnation_for_logs(&self) -> Uuid {
        match self.image.broker(self.id()) {
            Some(any) if protocol_rules::is_broken(ProtocolRule::LogsAreJudgedAfterTheOwnRegistration) => {
                any.incarnation
            }
            _ => self.registration.incarnation,
        }
    }

    /// Passes the response to a request of this broker to its lifecycle.
    pub(crate) fn receive(&mut self, id: u64, response: &Result<ControllerResponse, RequestError>, now: Duration) {
        if self.replication.altered(&mut self.logs, id, response) {
            return;
        }
        let Some(call) = self.call.take_if(|call| call.id == id) else { return };
        self.renew_lease(response, call.sent_at);
        let answer = match (response, call.epoch) {
            (Ok(ControllerResponse::Change(Reply::RegisterBroker(epoch))), None) => {
                BrokerLifecycleResponse::Registration { error_code: 0, epoch: epoch.0 }
            }
            (Ok(ControllerResponse::Heartbeat(reply)), Some(epoch)) => BrokerLifecycleResponse::Heartbeat {
                epoch,
                error_code: 0,
                is_fenced: reply.is_fenced,
                should_shut_down: reply.should_shut_down,
            },
            (response, epoch) => {
                let error_code = response.as_ref().map_or_else(error_code, |_| UNKNOWN_SERVER_ERROR);
                match epoch {
                    None => BrokerLifecycleResponse::Registration { error_code, epoch: -1 },
                    Some(epoch) => BrokerLifecycleResponse::Heartbeat {
                        epoch,
                        error_code,
                        is_fenced: true,
                        should_shut_down: false,
                    },
                }
            }
        };
        self.lifecycle.received(answer, now);
    }

    /// Renews or ends the lease by the response to a heartbeat. With each setting, a real lease is at least as long.
    fn renew_lease(&self, response: &Result<ControllerResponse, RequestError>, sent_at: Duration) {
        let lease = self.logs.replicas.peers().lease();
        match response {
            Ok(ControllerResponse::Heartbeat(reply)) if reply.is_caught_up && !reply.is_fenced => {
                lease.renew(sent_at + QUICK_LEASE);
            }
            _ => lease.end(),
        }
    }

    /// Does what is due for the replicas of partitions.
    pub(crate) fn replicate(
        &mut self,
        active: Option<MachineId>,
        request_ids: &mut RequestIds,
        out: &mut Outbox,
    ) -> Result<(), ProcessExit> {
        self.logs.replicas.peers().set_session_end(self.lifecycle.fenced_from());
        self.handlers.work(&self.logs, out)?;
        self.replication.work(&mut self.logs, active, request_ids, out)
    }

    /// Takes a request of a producer, a transaction coordinator, a consumer or a follower.
    pub(crate) fn serve(&mut self, call: (MachineId, u64), request: Request) {
        match request {
            Request::Produce(records) => self.handlers.produce(&self.logs, call, &records),
            Request::Consume(fetch) => {
                self.handlers.request(&self.logs, call, RequestKind::Consume, &frames::fetch(&fetch))
            }
            Request::Replicate(fetch) => {
                self.handlers.request(&self.logs, call, RequestKind::Replicate, &frames::fetch(&fetch))
            }
            Request::Marker(frame) => self.handlers.request(&self.logs, call, RequestKind::Marker, &frame),
            other => unreachable!("{other:?} is no request about records"),
        }
    }

    /// Takes the response of a leader to the fetch with the number `id`.
    pub(crate) fn fetched(&mut self, id: u64, answer: &FollowerFetchResponse) {
        self.replication.fetched(&mut self.logs, id, answer);
    }

    /// Returns the report of the replicas for which the metadata name the wrong directory (KIP-858). That of a
    /// replica which has withdrawn counts as lost.
    fn directory_report(&self) -> Option<controller::Request> {
        let broker = self.id();
        let mut assignments = Vec::new();
        for topic in self.image.topics().iter() {
            for (index, partition) in topic.partitions() {
                let Some(known) = partition.directory(broker) else { continue };
                let replica = self.logs.replicas.partition((topic.id, index));
                let is_withdrawn = replica.is_some_and(|replica| replica.follower_status().is_withdrawn());
                let directory = if is_withdrawn { reserved_directory_ids::LOST } else { self.registration.log_dirs[0] };

                let is_unchosen =
                    matches!(known, reserved_directory_ids::UNASSIGNED | reserved_directory_ids::MIGRATING);
                if known != directory && (is_withdrawn || !is_unchosen) {
                    assignments.push(DirAssignment { topic_id: topic.id, index, directory });
                }
            }
        }
        let broker_epoch = self.lifecycle.epoch().filter(|_| !assignments.is_empty())?;
        let report = AssignReplicasToDirs { broker, broker_epoch, assignments };
        Some(controller::Request::Change(MetadataOp::AssignReplicasToDirs(report)))
    }

    /// Returns the description of the broker's logs of partitions without a leader, by which the controller elects one.
    fn log_report(&self) -> Option<controller::Request> {
        let logs = self.image.broker(self.id())?.is_ottla().then(|| self.logs.replicas.leaderless_logs())?;
        let report = RecoverPartitions { logs, ..Default::default() };
        (!report.logs.is_empty()).then_some(controller::Request::Change(MetadataOp::RecoverPartitions(report)))
    }

    /// Returns the sizes of the broker's logs, if the balancer wants them.
    fn size_report(&self) -> Option<controller::Request> {
        marks::report_interval(&self.image)?;
        let logs = self.logs.replicas.partitions().into_iter().map(|(key, partition)| {
            let reader = partition.reader();
            (key, LogSize { bytes: reader.size_bytes() + PADDING_BYTES, end: reader.end().offset })
        });
        let (broker, epoch, metadata_offset) = (self.id(), self.lifecycle.epoch()?, self.image.end().offset);
        let disk = (broker == SMALL_DISK_NODE).then(|| DiskSpace {
            total_bytes: SMALL_DISK_BYTES,
            usable_bytes: SMALL_DISK_BYTES.saturating_sub(replicas_on(&self.image, broker) as u64 * PADDING_BYTES),
        });
        Some(controller::Request::Sizes(SizeReport { broker, epoch, metadata_offset, disk, logs: logs.collect() }))
    }

    fn registration(&self, registration: Registration) -> controller::Request {
        let known = self.image.broker(self.id()).map(|broker| broker.epoch);
        let previous_epoch =
            match known.filter(|_| protocol_rules::is_broken(ProtocolRule::CrashedReplicasAreNotEligible)) {
                Some(epoch) => epoch,
                None => registration.previous_epoch,
            };
        let registration = RegisterBroker { previous_epoch, previous_is_gone: false, ..self.registration.clone() };
        controller::Request::Change(MetadataOp::RegisterBroker(registration))
    }
}

const UNKNOWN_SERVER_ERROR: i16 = -1;
const NOT_CONTROLLER: i16 = 41;
const STALE_BROKER_EPOCH: i16 = 77;
const DUPLICATE_BROKER_REGISTRATION: i16 = 101;
const BROKER_ID_NOT_REGISTERED: i16 = 102;

/// Returns Kafka's error code for a refused request, as the node sends it.
fn error_code(refused: &RequestError) -> i16 {
    match refused {
        RequestError::NotController | RequestError::Late => NOT_CONTROLLER,
        RequestError::Refusal(_) if protocol_rules::is_broken(ProtocolRule::ForgottenBrokersRegisterAgain) => {
            NOT_CONTROLLER
        }
        RequestError::Refusal(Refusal::StaleBrokerEpoch { .. } | Refusal::EpochOfUnknownBroker(_)) => {
            STALE_BROKER_EPOCH
        }
        RequestError::Refusal(Refusal::BrokerIdNotRegistered(_)) => BROKER_ID_NOT_REGISTERED,
        RequestError::Refusal(Refusal::DuplicateBrokerRegistration(_)) => DUPLICATE_BROKER_REGISTRATION,
        _ => UNKNOWN_SERVER_ERROR,
    }
}

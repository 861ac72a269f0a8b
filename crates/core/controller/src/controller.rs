//! Handles requests to the controller in order: decides on each, commits the decision and answers.

mod liveness;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use host::Disk;
use metadata::decide::{
    CreatePartitions, CreateTopics, FenceBroker, RegisterBroker, ReplaceSuspectedBrokers, ShutDownBroker,
    TopicReplicationDefaults, UnfenceBroker, refuted_elections, unclean_elections,
};
use metadata::events::{self, Event};
use metadata::features::{LATEST_LEVEL, is_too_old, ottla_level};
use metadata::late_requests::{RecentChanges, Subject};
use metadata::records::{RegisterControllerRecord, VotersRecord};
use metadata::rollback::AppliedPosition;
use metadata::{
    Broker, ControllerDecision, Image, LogEnd, MetadataOp, Record, Refusal, Reply, Voter, VoterEndpoint, checkpoint,
};
use quorum::{MembershipChange, ProposeError, Quorum, RaftMessage};
use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, Offset};

use crate::balancer::{Balancer, BalancerSummary};
use crate::error::ControllerError;
use crate::failure_detection::broker_sessions::{BrokerSessions, BrokerTransition};
use crate::failure_detection::controller_failover::ControllerFailover;
use crate::failure_detection::detector::FailureDetector;
use crate::metadata_log::{MetadataLog, MetadataLogReader};
use crate::partition_maintenance::{PartitionMaintenance, PartitionMaintenanceOptions};
use crate::pending_answers::{PendingRequest, PendingResponse, UnconfirmedRequests};
use crate::quorum_members::QuorumMemberChanges;
use crate::request::{ControllerRequestId, ControllerResponse, Request, RequestError};
use crate::request_queue::{RequestQueue, WaitingRequest};
use crate::unclean_recovery_reports::ReportedReplicaLogs;

/// The time between two calls of [`Controller::tick`].
const TICK: Duration = Duration::from_millis(100);

/// The present time, which the owner of a controller passes with each call.
#[derive(Debug, Clone, Copy, Default)]
pub struct CurrentTime {
    /// The time on a clock that never goes back, for sessions.
    pub monotonic: Duration,
    /// The time in milliseconds since the Unix epoch, for the timestamps of records.
    pub unix_ms: i64,
}

/// The settings of a controller.
#[derive(Debug, Clone, Default)]
pub struct ControllerSettings {
    /// The time without a heartbeat after which a broker is fenced (`broker.session.timeout.ms`).
    pub session_timeout: Duration,
    /// The settings for topics that have no values of their own.
    pub replicas: TopicReplicationDefaults,
    /// The settings of the changes that the controller makes without a request.
    pub upkeep: PartitionMaintenanceOptions,
}

/// The results of [`Controller::work`], which its owner carries out.
#[derive(Debug, Default)]
pub struct ControllerEffects {
    /// The answers to requests. Those with a change are in the order of their decisions.
    pub answers: Vec<(ControllerRequestId, Result<ControllerResponse, RequestError>)>,
    /// The messages to controllers on other nodes.
    pub messages: Vec<RaftMessage>,
    /// The cluster metadata, if it has changed since the last call.
    pub image: Option<Arc<Image>>,
    /// The events of the committed decisions, each with the request that has caused it.
    pub events: Vec<(Option<ControllerRequestId>, Event)>,
    /// The number of partitions that got a leader which may lack acknowledged records.
    pub unclean_elections: u64,
    /// `true` if [`Controller::work_briefly`] has left decisions undone that are possible now.
    pub has_more: bool,
}

/// The controller of one node. The documentation of the crate describes how to drive it.
pub struct Controller {
    quorum: Quorum,
    log: MetadataLog,
    sessions: BrokerSessions,
    members: QuorumMemberChanges,
    replicas: TopicReplicationDefaults,
    upkeep: PartitionMaintenance,
    balancer: Balancer,
    detector: FailureDetector,
    /// The suspects whose partitions were looked at last, and the end of the log with the resulting changes.
    replaced: (ReplaceSuspectedBrokers, LogEnd),
    failover: ControllerFailover,
    next_tick: Duration,
    waiting: RequestQueue,
    /// The changes since this controller became the active one, by which it recognizes late requests.
    recent_changes: RecentChanges<Subject>,
    reported_logs: ReportedReplicaLogs,
    /// `true` unless the cluster was bootstrapped by this process. Its metadata may then come from a backup.
    has_past: bool,
    in_flight: Option<UncommittedDecision>,
    unconfirmed: UnconfirmedRequests,
    /// The epoch of the quorum in which this controller became the active one; `None` while it isn't.
    active_since: Option<LeaderEpoch>,
    /// The node of the latest other active controller, with the time at which this one last heard from it.
    former: Option<(BrokerId, Duration)>,
    /// The end of the log in the image that the owner got last.
    shown: Option<LogEnd>,
    /// The unclean elections that the owner doesn't know yet.
    unclean_elections: u64,
    /// The events of the decision that is being committed. The owner gets them once it is committed.
    events: Vec<Event>,
}

/// The decision that is being committed. There is at most one, because the next one must be decided from its result.
#[derive(Debug)]
struct UncommittedDecision {
    /// The end of the log if the decision is committed as it was proposed.
    end: LogEnd,
    /// The request to answer; `None` for a decision of the controller's own, such as fencing a broker.
    asked: Option<PendingRequest>,
}

impl Controller {
    /// Creates the controller of a node with its opened quorum. `own` is the id of the node's broker, which needs no
    /// heartbeats; [`BrokerId::NONE`] if the node is only a controller. The readable log lies in the directory
    /// `parent`; it is created, or brought up to date with the quorum.
    pub fn open(
        disk: &Disk,
        parent: &Path,
        quorum: Quorum,
        own: BrokerId,
        options: &ControllerSettings,
        now: CurrentTime,
    ) -> Result<Controller, ControllerError> {
        let failed = |source| ControllerError::Log { dir: parent.to_path_buf(), source };
        let has_past = quorum.image().brokers().next().is_some() || !quorum.is_leader();
        let log = MetadataLog::open(disk, parent, quorum.stored_end()).map_err(failed)?;
        let sessions = BrokerSessions::new(own, options.session_timeout);
        let recent_changes = RecentChanges::new(quorum.image().end().offset);
        let mut controller = Controller {
            quorum,
            log,
            sessions,
            members: QuorumMemberChanges::default(),
            replicas: options.replicas,
            upkeep: PartitionMaintenance::new(options.upkeep.clone()),
            balancer: Balancer::new(options.replicas, options.upkeep.balancer_configs.clone()),
            detector: FailureDetector::new(options.upkeep.suspects_silent),
            replaced: Default::default(),
            failover: ControllerFailover::default(),
            next_tick: now.monotonic + TICK,
            waiting: RequestQueue::default(),
            recent_changes,
            reported_logs: ReportedReplicaLogs::default(),
            has_past,
            in_flight: None,
            unconfirmed: UnconfirmedRequests::default(),
            active_since: None,
            former: None,
            shown: None,
            unclean_elections: 0,
            events: Vec::new(),
        };
        controller.extend_log(now);
        Ok(controller)
    }

    /// Returns the quorum, for its state.
    pub fn quorum(&self) -> &Quorum {
        &self.quorum
    }

    /// Returns the quorum, to change its members or to transfer the leadership. [`Controller::work`] must follow.
    pub fn quorum_mut(&mut self) -> &mut Quorum {
        &mut self.quorum
    }

    /// Returns a reader of the metadata log, from which other nodes fetch.
    pub fn log(&self) -> MetadataLogReader {
        self.log.reader()
    }

    /// Returns whether this is the active controller, which has applied all earlier decisions. Only then other nodes
    /// may read its log: a controller that is behind would make them truncate theirs.
    pub fn is_active(&self) -> bool {
        self.quorum.is_leader()
    }

    /// Returns whether the controller needs [`Controller::tick`] every 100 ms. A single node doesn't: nobody else
    /// votes, and no other broker can fall silent.
    pub fn needs_ticks(&self) -> bool {
        let status = self.quorum.status();
        status.voters.len() != 1 || !status.learners.is_empty() || !self.is_active() || self.sessions.has_others()
    }

    /// Returns whether `broker` has sent a heartbeat within its session, as far as this active controller knows.
    pub fn is_alive(&self, broker: BrokerId, now: CurrentTime) -> bool {
        self.sessions.is_alive(broker, now.monotonic)
    }

    /// Returns the state and the numbers of the balancer; `None` unless this is the active controller.
    pub fn balancer(&self) -> Option<BalancerSummary> {
        self.is_active().then(|| self.balancer.summary())
    }

    /// Adds a request. [`Controller::work`] returns its answer, maybe only after messages of other controllers.
    pub fn request(&mut self, ticket: ControllerRequestId, request: Request) {
        match request {
            Request::Members(change) => self.members.request(ticket, change),
            request => self.waiting.push(WaitingRequest { ticket, request, seen: None }),
        }
    }

    /// Adds a request like [`Controller::request`], whose sender has `seen` the metadata log end at this offset. The
    /// answer is [`RequestError::Late`] if anything that the request would change has changed since.
    pub fn request_after(&mut self, seen: Offset, ticket: ControllerRequestId, request: Request) {
        match request {
            // A node that joins takes no vote from anybody, and others may join at the same time.
            Request::Members(change @ MembershipChange::AddLearner(_)) => self.members.request(ticket, change),
            Request::Members(change) if !self.recent_changes.has_changed_since(&Subject::Voters, seen) => {
                self.members.request(ticket, change);
            }
            request => self.waiting.push(WaitingRequest { ticket, request, seen: Some(seen) }),
        }
    }

    /// Advances the clock of the quorum by 100 ms.
    pub fn tick(&mut self) {
        self.failover.tick(&mut self.quorum, &self.detector);
    }

    /// Does everything that is possible now: commits and applies, decides on waiting requests, and fences silent
    /// brokers. After an error the controller must not be used any more.
    pub fn work(&mut self, now: CurrentTime) -> Result<ControllerEffects, ControllerError> {
        self.work_briefly(now, usize::MAX)
    }

    /// Works like [`Controller::work`], but makes at most `decisions_max` decisions that can wait: those for clients,
    /// and the upkeep. Between two calls the owner can send messages and take heartbeats.
    pub fn work_briefly(
        &mut self,
        now: CurrentTime,
        mut decisions_max: usize,
    ) -> Result<ControllerEffects, ControllerError> {
        let mut effects = ControllerEffects::default();
        self.failover.advance(&mut self.quorum, &self.detector, now.monotonic);
        loop {
            self.prolong_waiting_sessions(now);
            // Before the steps below, so that they see the result of the previous decision.
            self.commit(&mut effects)?;
            self.extend_log(now);
            self.watch_brokers(now);
            self.follow_leadership(&mut effects, now);
            // Before any broker is fenced: its heartbeat may be waiting in the queue.
            if self.take_signs_of_life(&mut effects, now) {
                continue;
            }
            if self.quorum.is_leader() && self.members.advance(&mut self.quorum, &mut effects.answers) {
                continue;
            }
            // The next decision must be made from the result of this one.
            if self.in_flight.is_some() || !self.quorum.is_leader() {
                break;
            }
            // Urgent decisions don't count against the limit, so a flood of clients can't delay a failover.
            if self.decide_urgent(&mut effects, now) {
                continue;
            }
            let has_upkeep = self.upkeep.is_due(now.monotonic) || self.balancer.is_due(now.monotonic);
            effects.has_more = has_upkeep || !self.waiting.of_clients.is_empty();
            if !effects.has_more || decisions_max == 0 {
                break;
            }
            (effects.has_more, decisions_max) = (false, decisions_max - 1);
            self.decide_next(&mut effects, now);
        }
        // After the loop, which has brought the readable log up to the image.
        self.renew_checkpoint(now);
        if self.quorum.is_compaction_due() {
            self.compact(now)?;
        }
        let image = self.quorum.image();
        if self.shown != Some(image.end()) {
            self.shown = Some(image.end());
            effects.image = Some(image);
        }
        effects.unclean_elections = std::mem::take(&mut self.unclean_elections);
        Ok(effects)
    }

    /// Lets the quorum make one turn, and answers the requests whose decisions were confirmed, committed or lost.
    fn commit(&mut self, effects: &mut ControllerEffects) -> Result<(), ControllerError> {
        let progress = self.quorum.ready()?;
        effects.messages.extend(progress.messages);
        while let Some((request, is_confirmed)) = self.unconfirmed.release(&self.quorum) {
            self.conclude(request, is_confirmed, effects);
        }
        let Some(in_flight) = &self.in_flight else { return Ok(()) };
        // The end includes the epoch, so another leader's batch at the same offset doesn't match.
        let is_committed =
            progress.committed.iter().any(|committed| committed.applied && committed.end == in_flight.end);
        // In another epoch another leader may have filled its place in the log.
        let is_lost = !is_committed && self.quorum.epoch() != in_flight.end.epoch;
        if !is_committed && !is_lost {
            return Ok(());
        }
        let ticket = in_flight.asked.as_ref().map(|request| request.ticket);
        effects.events.extend(self.events.drain(..).filter(|_| is_committed).map(|event| (ticket, event)));
        if let Some(request) = self.in_flight.take().and_then(|in_flight| in_flight.asked) {
            self.conclude(request, is_committed, effects);
        }
        Ok(())
    }

    /// Answers `request`, or refuses it unless a majority has agreed.
    fn conclude(&mut self, request: PendingRequest, is_agreed: bool, effects: &mut ControllerEffects) {
        // A lost proposal may still be committed by the next leader. The client must ask that one.
        let answer = if is_agreed { Ok(self.answer(request.outcome)) } else { Err(RequestError::NotController) };
        effects.answers.push((request.ticket, answer));
    }

    fn answer(&mut self, outcome: PendingResponse) -> ControllerResponse {
        match outcome {
            PendingResponse::Reply(reply) => ControllerResponse::Change(reply),
            // Computed only now, so that the broker never hears of a state that isn't committed.
            PendingResponse::Heartbeat(heartbeat) => {
                let mut reply = self.sessions.reply(&self.quorum.image(), &heartbeat);
                // This ends the lease of the broker, whose next report then lets others take over.
                reply.is_caught_up &= !self.detector.stalled.is_denied_lease(heartbeat.broker);
                reply.is_caught_up &= !self.gets_no_metadata(heartbeat.broker);
                ControllerResponse::Heartbeat(reply)
            }
            PendingResponse::Balancer => {
                ControllerResponse::Balancer(Box::new(self.balancer.status(&self.quorum.image())))
            }
            PendingResponse::Sizes => ControllerResponse::Sizes,
        }
    }

    /// Begins new sessions when this controller has become the active one, and refuses waiting requests while it isn't.
    fn follow_leadership(&mut self, effects: &mut ControllerEffects, now: CurrentTime) {
        let epoch = self.quorum.epoch();
        match self.quorum.is_leader() {
            // The epoch is compared, because this node may have lost and won the leadership between two calls.
            true if self.active_since != Some(epoch) => {
                effects.events.extend(self.takeover().map(|event| (None, event)));
                // A former leader that still answers probes gets a fresh session like any other broker.
                let former = match planted::is(Bug::FormerLeaderStaysSilent) {
                    true => self.former,
                    false => self.former.take().filter(|(node, _)| !self.detector.runs(*node)),
                };
                self.sessions.begin(&self.quorum.image(), former, now.monotonic);
                self.reported_logs.begin(&self.quorum.image());
                self.recent_changes = RecentChanges::new(self.quorum.image().end().offset);
                self.upkeep.begin(now.monotonic);
                self.balancer.begin(now.monotonic);
                self.active_since = Some(epoch);
            }
            true => {}
            false => {
                self.active_since = None;
                if let Some((leader, ticks)) = self.quorum.followed_leader() {
                    // If this controller takes over, the session of the leader's broker counts from its last message.
                    let silence = TICK * u32::try_from(ticks).unwrap_or(u32::MAX);
                    self.former = Some((leader, now.monotonic.saturating_sub(silence)));
                }
                let refused = self.waiting.drain().map(|ticket| (ticket, Err(RequestError::NotController)));
                effects.answers.extend(refused);
                self.members.give_up(&mut effects.answers);
            }
        }
    }

    /// Returns the event that this controller has become the active one; `None` if it is the only voter.
    fn takeover(&self) -> Option<Event> {
        let is_stopping = |node| self.quorum.image().broker(node).is_some_and(|one| one.in_controlled_shutdown);
        let cause = match self.former {
            Some((node, _)) if is_stopping(node) => format!("node {node} is stopping"),
            Some((node, _)) => {
                self.detector.symptom(node).unwrap_or_else(|| format!("node {node} has handed over, or was too slow"))
            }
            None => "no controller was active".to_owned(),
        };
        let text = format!("node {} has the active controller now", self.quorum.member().node);
        (self.quorum.voters().len() > 1).then(|| Event::new(events::kind::CONTROLLER, text, cause))
    }

    /// Makes the next decision on which the availability of partitions depends. Returns `false` if there is nothing to
    /// decide.
    fn decide_urgent(&mut self, effects: &mut ControllerEffects, now: CurrentTime) -> bool {
        // Failed brokers go first, so that no later decision elects one of them.
        if let Some((id, epoch)) = self.sessions.expired(&self.quorum.image(), now.monotonic) {
            tracing::warn!(broker = id.0, "the broker sent no heartbeat within its session and is fenced");
            // After a failure, the next tick tries again.
            let (fence, cause) =
                (FenceBroker { id, epoch }, format!("node {id} has sent no heartbeat within its session"));
            if let Ok((_, Some(end))) = self.change_because(&MetadataOp::FenceBroker(fence), &cause, now) {
                self.sessions.depose(id, end.offset);
                self.in_flight = Some(UncommittedDecision { end, asked: None });
                return true;
            }
        }
        if let Some(end) = self.replace_suspects(now) {
            self.in_flight = Some(UncommittedDecision { end, asked: None });
            return true;
        }
        if let Some(end) = self.name_voters(now).or_else(|| self.retire_registration(now)) {
            self.in_flight = Some(UncommittedDecision { end, asked: None });
            return true;
        }
        let Some(waiting) = self.waiting.of_nodes.pop_front() else { return false };
        self.decide_on(waiting, effects, now);
        true
    }

    /// Makes the next change of the upkeep or the balancer, or decides on the next request of a client.
    fn decide_next(&mut self, effects: &mut ControllerEffects, now: CurrentTime) {
        if let Some(intent) = self.upkeep.next(&self.quorum.image(), now.monotonic) {
            // After a failure, such as a full disk, a later check finds the change again.
            if let Ok((reply, end)) = self.change(&intent, now) {
                self.upkeep.decided(intent, &reply);
                self.in_flight = end.map(|end| UncommittedDecision { end, asked: None });
            }
        } else if let Some(end) = self.balance(now) {
            self.in_flight = Some(UncommittedDecision { end, asked: None });
        } else if let Some(waiting) = self.waiting.of_clients.pop_front() {
            self.decide_on(waiting, effects, now);
        }
    }

    /// Lets the balancer look at the cluster if that is due. Returns the end of the log with its changes; `None` if
    /// nothing changes.
    fn balance(&mut self, now: CurrentTime) -> Option<LogEnd> {
        if !self.balancer.is_due(now.monotonic) {
            return None;
        }
        let image = self.quorum.image();
        let records = self.balancer.tick(&image, &self.detector.unfit(&image), now.monotonic);
        // After a failure, such as a full disk, the marks are not as the balancer expects them, and it plans again.
        self.propose(&image, records, "the balancer", now).ok()?
    }

    fn decide_on(&mut self, waiting: WaitingRequest, effects: &mut ControllerEffects, now: CurrentTime) {
        let WaitingRequest { ticket, request, seen } = waiting;
        match self.handle(request, seen, now) {
            Ok((outcome, Some(end))) => {
                self.in_flight = Some(UncommittedDecision { end, asked: Some(PendingRequest { ticket, outcome }) });
            }
            Ok((outcome, None)) => self.unconfirmed.hold(&mut self.quorum, PendingRequest { ticket, outcome }),
            Err(refused) => effects.answers.push((ticket, Err(refused))),
        }
    }

    /// Writes the members of the quorum to the log if it names others. Brokers of Apache Kafka find the active
    /// controller by them.
    fn name_voters(&mut self, now: CurrentTime) -> Option<LogEnd> {
        let voters = self.named_voters();
        // A readable log that is behind may lack the record which was proposed last.
        let is_current = self.log.end() != self.quorum.image().end() || self.log.names(&voters);
        if is_current {
            return None;
        }
        // Without space on the disk, the next request tries again.
        let offset = self.quorum.image().end().offset;
        let end = self.quorum.propose(vec![VotersRecord { version: 0, voters }.into()], now.unix_ms).ok()?;
        self.recent_changes.note([Subject::Voters], offset);
        Some(end)
    }

    /// Removes the listeners from the registration of a controller of Apache Kafka or of an older release that has left
    /// the quorum. The cluster would otherwise keep to what that controller can do for ever, because no record removes
    /// such a registration.
    fn retire_registration(&mut self, now: CurrentTime) -> Option<LogEnd> {
        let image = self.quorum.image();
        let has_left = |node: BrokerId| {
            let status = self.quorum.status();
            status.voters.iter().chain(&status.learners).all(|replica| replica.member.node != node)
        };
        let mut listening = image.controllers().filter(|known| !known.end_points.is_empty());
        let known =
            listening.find(|known| ottla_level(&known.features) < LATEST_LEVEL && has_left(known.controller_id))?;
        let retired = RegisterControllerRecord { end_points: Vec::new(), ..RegisterControllerRecord::clone(known) };
        self.quorum.propose(vec![retired.into()], now.unix_ms).ok()
    }

    /// Returns the members of the quorum as the log names them. A broker of Apache Kafka connects to the listener that
    /// its own `controller.listener.names` has, which is CONTROLLER by custom. Without a listener of this name, it gets
    /// the first one.
    fn named_voters(&self) -> Vec<Voter> {
        const CUSTOMARY: &str = "CONTROLLER";
        let mut voters = self.quorum.voters();
        for Voter { endpoints, .. } in &mut voters {
            let first = endpoints.first().filter(|_| endpoints.iter().all(|endpoint| &*endpoint.listener != CUSTOMARY));
            let named = first.map(|first| VoterEndpoint { listener: CUSTOMARY.into(), ..first.clone() });
            endpoints.extend(named);
        }
        voters
    }

    /// Decides on a request. Returns the answer to give, and the end of the log that must be committed first; `None` if
    /// the request changes nothing.
    fn handle(
        &mut self,
        request: Request,
        seen: Option<Offset>,
        now: CurrentTime,
    ) -> Result<(PendingResponse, Option<LogEnd>), RequestError> {
        let heartbeat = match request {
            Request::Change(mut intent) => {
                let image = self.quorum.image();
                self.complete(&mut intent, &image, now);
                let ControllerDecision { records, reply } = self.decide(&image, &intent)?;
                self.check_in_time(&image, &records, seen)?;
                let end = self.propose(&image, records, &events::cause(&image, &intent), now)?;
                return Ok((PendingResponse::Reply(reply), end));
            }
            Request::RuledChange(intent, requester) => return self.change_by_rules(intent, &requester, seen, now),
            Request::Balancer(command) => {
                let image = self.quorum.image();
                let records = self.balancer.command(&image, command)?;
                self.check_in_time(&image, &records, seen)?;
                return Ok((PendingResponse::Balancer, self.propose(&image, records, "a request", now)?));
            }
            Request::Sizes(report) => {
                let image = self.quorum.image();
                check_epoch(&image, report.broker, report.epoch)?;
                self.balancer.take_report(&image, report);
                return Ok((PendingResponse::Sizes, None));
            }
            Request::Heartbeat(heartbeat) => heartbeat,
            // Changes of the quorum's members that are in time have a queue of their own.
            Request::Members(_) => return Err(RequestError::Late),
        };
        let image = self.quorum.image();
        let (id, epoch) = (heartbeat.broker, heartbeat.epoch);
        // Before the session is renewed: a former process must not keep its successor's session alive (KIP-631).
        check_epoch(&image, id, epoch)?;
        let intent = match self.sessions.beat(&image, &heartbeat, now.monotonic) {
            BrokerTransition::None => return Ok((PendingResponse::Heartbeat(heartbeat), None)),
            BrokerTransition::Fence => MetadataOp::FenceBroker(FenceBroker { id, epoch }),
            BrokerTransition::Unfence => MetadataOp::UnfenceBroker(UnfenceBroker { id, epoch }),
            BrokerTransition::BeginShutDown => MetadataOp::ShutDownBroker(ShutDownBroker { id, epoch }),
        };
        let (_, end) = self.change(&intent, now)?;
        Ok((PendingResponse::Heartbeat(heartbeat), end))
    }

    /// Adds to `intent` what only this controller knows, because a decision reads nothing but the image and the intent.
    fn complete(&mut self, intent: &mut MetadataOp, image: &Image, now: CurrentTime) {
        match intent {
            MetadataOp::RegisterBroker(registration) => {
                registration.previous_is_gone |= self.is_gone(registration, now);
                registration.rollback_noticed_ms = self.is_behind(registration).then_some(now.unix_ms);
            }
            MetadataOp::AlterPartitions(alterations) => {
                self.upkeep.note_alterations(alterations, now.monotonic);
                // A leader would otherwise add a suspect to the in-sync replicas again at once.
                alterations.bar(image, &self.replicas, &self.detector.to_replace(image));
            }
            MetadataOp::CreateTopics(CreateTopics { unfit, .. })
            | MetadataOp::CreatePartitions(CreatePartitions { unfit, .. }) => *unfit = self.detector.unfit(image),
            MetadataOp::AllocateProducerIds(allocation) if self.has_past => allocation.follow_clock(now.unix_ms),
            _ => {}
        }
        self.reported_logs.complete(intent, image, |broker| self.sessions.is_alive(broker, now.monotonic));
    }

    /// Refuses `records` if their request relies on anything that has changed since its sender has `seen` the log.
    fn check_in_time(&self, image: &Image, records: &[Record], seen: Option<Offset>) -> Result<(), RequestError> {
        let Some(seen) = seen else { return Ok(()) };
        if planted::is(Bug::LateRegistrationsCount)
            && records.iter().any(|record| matches!(record, Record::RegisterBroker(_)))
        {
            return Ok(());
        }
        let mut subjects = records.iter().flat_map(|record| Subject::relied_on_by(record, image));
        if subjects.any(|subject| self.recent_changes.has_changed_since(&subject, seen)) {
            return Err(RequestError::Late);
        }
        Ok(())
    }

    /// Returns whether the process that registered the broker before has ended: its session has expired, or the new
    /// process has one of its log directories, whose lock only one process can hold.
    fn is_gone(&self, registration: &RegisterBroker, now: CurrentTime) -> bool {
        let image = self.quorum.image();
        let has_its_dirs = |known: &Arc<Broker>| known.log_dirs.iter().any(|dir| registration.log_dirs.contains(dir));
        image.broker(registration.id).is_some_and(has_its_dirs)
            || !self.sessions.is_alive(registration.id, now.monotonic)
    }

    /// Returns whether the metadata lacks changes that the broker of `registration` has applied.
    fn is_behind(&self, registration: &RegisterBroker) -> bool {
        let image = self.quorum.image();
        let is_lost = |applied: AppliedPosition| {
            applied.is_missing_from(&image) || (self.log.end() == image.end() && self.log.contradicts(applied))
        };
        registration.applied.as_deref().copied().is_some_and(is_lost)
    }

    /// Decides on the parts of a change that keep the rules for topics, and refuses the others.
    fn change_by_rules(
        &mut self,
        mut intent: MetadataOp,
        requester: &metadata::decide::Requester,
        seen: Option<Offset>,
        now: CurrentTime,
    ) -> Result<(PendingResponse, Option<LogEnd>), RequestError> {
        let image = self.quorum.image();
        let refusals = metadata::decide::enforce_rules(&image, &mut intent, requester, |trial| {
            let mut records = metadata::decide(&image, &self.replicas, trial)?.records;
            records.extend(self.upkeep.consequences(&image, &records));
            Ok(records)
        })?;
        let (mut response, end) = self.handle(Request::Change(intent), seen, now)?;
        if let PendingResponse::Reply(reply) = &mut response {
            refusals.add_to(reply);
        }
        Ok((response, end))
    }

    /// Decides on a change, and proposes its records to the quorum.
    fn change(&mut self, intent: &MetadataOp, now: CurrentTime) -> Result<(Reply, Option<LogEnd>), RequestError> {
        self.change_because(intent, &events::cause(&self.quorum.image(), intent), now)
    }

    /// Works like [`Controller::change`], for a `cause` that the intent doesn't tell.
    fn change_because(
        &mut self,
        intent: &MetadataOp,
        cause: &str,
        now: CurrentTime,
    ) -> Result<(Reply, Option<LogEnd>), RequestError> {
        let image = self.quorum.image();
        let decision = self.decide(&image, intent)?;
        Ok((decision.reply, self.propose(&image, decision.records, cause, now)?))
    }

    fn decide(&self, image: &Image, intent: &MetadataOp) -> Result<ControllerDecision<Reply>, Refusal> {
        let mut decision = metadata::decide(image, &self.replicas, intent)?;
        if let MetadataOp::RegisterBroker(registration) = intent {
            // In the same batch: afterwards nothing shows that the broker is new.
            decision.records.extend(self.balancer.with_registration(image, registration.id));
        }
        Ok(decision)
    }

    /// Proposes `records`, which were decided from `image`, to the quorum. Returns the end of the log with them; `None`
    /// if there are none.
    fn propose(
        &mut self,
        image: &Image,
        mut records: Vec<Record>,
        cause: &str,
        now: CurrentTime,
    ) -> Result<Option<LogEnd>, RequestError> {
        if records.is_empty() {
            return Ok(None);
        }
        // Found now, because the proposal takes the records, and counted only if it is accepted.
        let unclean: Vec<_> = unclean_elections(image, &records).collect();
        let refuted: Vec<_> = refuted_elections(&records).collect();
        let mut events = events::describe(image, &records, cause);
        // In the same batch, so that whoever waits for the end of the moves finds the config.
        let following = self.upkeep.consequences(image, &records);
        events.extend(events::describe(image, &following, "all partitions have three replicas in sync"));
        records.extend(following);
        let subjects: Vec<_> = records.iter().filter_map(|record| Subject::changed_by(record, image)).collect();
        let proposed = self.quorum.propose(records, now.unix_ms).map_err(|error| match error {
            ProposeError::StorageFull => RequestError::StorageFull,
            // The engine takes no batch while it hands the leadership over, as before a stop.
            ProposeError::NotLeader | ProposeError::Engine(_) => RequestError::NotController,
            error => RequestError::NotCommitted(error.to_string()),
        })?;
        self.recent_changes.note(subjects, image.end().offset);
        for election in &unclean {
            tracing::warn!(
                topic = &*election.topic,
                partition = election.index.0,
                "no replica with all records can lead; the new leader may lack acknowledged ones"
            );
        }
        for election in &refuted {
            tracing::warn!(
                topic = image.topic_by_id(election.topic_id).map(|topic| &*topic.name),
                partition = election.index.0,
                leader_epoch = election.leader_epoch.0,
                "an election was unclean after all: a replica that was absent has records that the leader lacks"
            );
        }
        self.events = events;
        self.unclean_elections += (unclean.len() + refuted.len()) as u64;
        Ok(Some(proposed))
    }

    /// Appends the committed batches to the readable log that it lacks. A failure delays other nodes, but loses
    /// nothing: the next call tries again.
    fn extend_log(&mut self, now: CurrentTime) {
        let (end, image) = (self.log.end(), self.quorum.image());
        // After a restart the log can be ahead of the image, until the leader has said how much is committed.
        if (end == image.end() && self.log.has_checkpoint()) || end.offset > image.end().offset {
            return;
        }
        let missing = (end.offset < image.end().offset).then(|| self.quorum.committed_from(end.offset)).flatten();
        let extended = match missing.filter(|_| self.log.has_checkpoint()) {
            Some(batches) => batches.iter().try_for_each(|batch| self.log.append(batch)),
            // The log is new or damaged, or the quorum got the metadata as a whole from another controller.
            None => self.log.begin_at(image.end(), &self.checkpoint(&image, now)),
        };
        if let Err(error) = extended {
            tracing::error!(%error, "the readable metadata log could not be written; other nodes wait for it");
        }
    }

    /// Writes a new checkpoint when the log names new members of the quorum. A broker of Apache Kafka that is restarted
    /// after it has read the checkpoint, but not the log, ends itself if the checkpoint lacks the active controller.
    fn renew_checkpoint(&mut self, now: CurrentTime) {
        let image = self.quorum.image();
        if self.log.has_new_voters() && self.log.end() == image.end() {
            let checkpoint = self.checkpoint(&image, now);
            if let Err(error) = self.log.begin_at(image.end(), &checkpoint) {
                tracing::warn!(%error, "the readable metadata log got no checkpoint with the present controllers");
            }
        }
    }

    fn checkpoint(&self, image: &Image, now: CurrentTime) -> Vec<u8> {
        checkpoint::encode(image, &self.named_voters(), now.unix_ms)
    }

    /// Replaces the applied entries of the quorum's journal by a snapshot, once the readable log has them on disk with
    /// a checkpoint of its own.
    fn compact(&mut self, now: CurrentTime) -> Result<(), ControllerError> {
        let image = self.quorum.image();
        // The journal is the only other copy of these batches, so the log is durable before the journal drops them.
        let stored = self.log.flush().and_then(|()| match self.log.end() == image.end() {
            true => self.log.begin_at(image.end(), &self.checkpoint(&image, now)),
            false => Err(std::io::Error::other("the readable metadata log is behind")),
        });
        match stored {
            Ok(()) => Ok(self.quorum.compact()?),
            Err(error) => {
                // A journal above its size limit does no harm.
                tracing::warn!(%error, "the journal of the cluster metadata was not compacted");
                Ok(())
            }
        }
    }
}

/// Refuses a heartbeat or a report of a broker that isn't registered, or has registered again since.
fn check_epoch(image: &Image, id: BrokerId, given: i64) -> Result<(), Refusal> {
    // A broker from before 0.41.0 that has outlived the upgrade of its controllers registers again, and is refused.
    match image.broker(id).filter(|broker| !is_too_old(&broker.features)).map(|broker| broker.epoch) {
        None => Err(Refusal::EpochOfUnknownBroker(id)),
        Some(current) if current != given => Err(Refusal::StaleBrokerEpoch { id, given, current }),
        Some(_) => Ok(()),
    }
}

//! The thread `controller`: passes requests, messages of other controllers and the time to the node's controller, and
//! carries out the effects.

use std::collections::HashMap;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::thread::{self, JoinHandle};

use controller::{
    BalancerSummary, Controller, ControllerEffects, ControllerRequestId, ControllerResponse, CurrentTime, ProbeResult,
    ProbeTarget, Request,
};
use host::Clock;
use metadata::decide::{AllocateProducerIds, AlterScramCredentials, BrokerEpoch, RegisterBroker, UnfenceBroker};
use metadata::events::Event;
use metadata::records::UserScramCredentialRecord;
use metadata::{Broker, LogEnd, MetadataOp, Reply, VoterEndpoint};
use metrics::{Metrics, ThreadExitFlagGuard};
use record::{BrokerId, Offset};
use replica_runtime::hosting::LogsLoadedFlag;
use replica_runtime::log_dirs::LogDirs;
use security::authentication::ScramUser;
use tokio::sync::{Semaphore, watch};

use super::controller_inbox::{ControllerCommand, RaftDeliveryReport};
use super::error::ControllerCommandError;
use super::hosting_inbox::MetadataApplierInbox;
use super::reply::{ControllerAnswer, ControllerReply};
use super::{DEFAULT_TIMEOUT, MetadataControlHandle};
use crate::events::EventJournal;

/// The largest number of requests of clients that wait for the controller. Beyond it clients get NOT_CONTROLLER and
/// retry; no event loop blocks.
const CLIENTS_MAX: usize = 1024;

/// The largest number of orders that wait for the thread. Clients can't take all places.
const QUEUED_MAX: usize = CLIENTS_MAX + 512;

/// The state of the metadata quorum, as this node knows it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct QuorumState {
    /// The leader, the voters and the progress of the quorum.
    pub status: quorum::QuorumStatus,
    /// `true` if this node has the active controller.
    pub is_active: bool,
    /// The end of the readable metadata log.
    pub log_end: LogEnd,
}

impl QuorumState {
    /// Returns whether this node decides alone, because nobody else votes.
    pub fn is_alone(&self) -> bool {
        self.is_active && self.status.voters.len() == 1
    }

    /// Returns an address at which other nodes reach the voter `node`, with the node's id; `None` if the quorum doesn't
    /// know one.
    pub fn endpoint_of(&self, node: BrokerId) -> Option<(BrokerId, VoterEndpoint)> {
        let voter = self.status.voters.iter().find(|voter| voter.member.node == node)?;
        voter.member.endpoints.first().cloned().map(|endpoint| (node, endpoint))
    }
}

/// The state of the thread `controller`.
pub struct ControllerDriver {
    /// The controller, which decides and commits.
    pub controller: Controller,
    /// The id of this node.
    pub broker: BrokerId,
    /// The log directories, which may have no room for new partitions.
    pub dirs: Arc<LogDirs>,
    /// The clock for sessions and for the timestamps of records.
    pub clock: Clock,
    /// The metrics of the node. The thread reports there that the metadata log failed.
    pub metrics: Arc<Metrics>,
    /// The journal that gets the events of committed decisions.
    pub events: EventJournal,
    /// The state of the quorum for request handlers, which the thread replaces.
    pub state: watch::Sender<Arc<QuorumState>>,
    /// Tells whether the logs of this node are open.
    pub logs_open: Arc<LogsLoadedFlag>,
    /// The way to the controllers of other nodes.
    pub outgoing: SendToController,
    /// Stops the node because its metadata log failed, for the given reason. Must not block.
    pub leave: Box<dyn Fn(String) + Send>,
}

/// Sends messages to the controllers of other nodes. Must not block.
pub type SendToController = Box<dyn Fn(Vec<quorum::RaftMessage>) + Send>;

/// The running thread `controller`, as a handle to stop it.
pub struct ControllerThread {
    orders: SyncSender<ControllerCommand>,
    thread: JoinHandle<()>,
}

/// The loop of the thread `controller`, with the requests that wait for answers.
struct ControllerLoop {
    driver: ControllerDriver,
    hosting: MetadataApplierInbox,
    /// The channel for the reply to each request, and its user.
    waiting: HashMap<ControllerRequestId, (ControllerReply, Option<String>)>,
    next_ticket: u64,
    probe_targets: watch::Sender<Vec<ProbeTarget>>,
    balancer: watch::Sender<Option<BalancerSummary>>,
    /// `true` if the controller has left decisions undone, so that the thread must not wait for orders.
    has_more: bool,
    has_failed: bool,
}

impl ControllerThread {
    /// Starts the thread. New states of the metadata and the answers go to the thread `hosting`.
    pub fn start(
        driver: ControllerDriver,
        hosting: MetadataApplierInbox,
    ) -> std::io::Result<(MetadataControlHandle, ControllerThread)> {
        let (orders, received) = mpsc::sync_channel(QUEUED_MAX);
        let probe_targets = watch::Sender::new(driver.controller.probe_targets());
        let balancer = watch::Sender::new(driver.controller.balancer());
        let control = MetadataControlHandle {
            requester: None,
            to_controller: Some(orders.clone()),
            client_places: Arc::new(Semaphore::new(CLIENTS_MAX)),
            probe_targets: probe_targets.subscribe(),
            balancer: balancer.subscribe(),
            hosting: hosting.clone(),
            disk: driver.controller.quorum().disk().clone(),
            timeout: DEFAULT_TIMEOUT,
        };
        let thread = thread::Builder::new().name("controller".to_owned()).spawn(move || {
            let _guard =
                ThreadExitFlagGuard { metrics: Arc::clone(&driver.metrics), flag: |metrics| &metrics.control_ended };
            let (waiting, next_ticket, has_more, has_failed) = (HashMap::new(), 0, false, false);
            let controller =
                ControllerLoop { driver, hosting, waiting, next_ticket, probe_targets, balancer, has_more, has_failed };
            // A write to the metadata log that fails ends the controller.
            host::awaiting_descriptors(|| host::with_clients_waiting(|| controller.run(&received)));
        })?;
        Ok((control, ControllerThread { orders, thread }))
    }

    /// Waits until the thread has carried out the orders that were sent before, and has ended.
    pub fn stop(self) {
        // Fails when the thread has ended already, after a panic. Joining it reports that.
        let _ = self.orders.send(ControllerCommand::Stop);
        if self.thread.join().is_err() {
            tracing::error!("the thread that changes the cluster metadata panicked");
        }
    }
}

impl ControllerDriver {
    /// Returns the present time for the controller.
    pub fn now(&self) -> CurrentTime {
        CurrentTime { monotonic: self.clock.monotonic(), unix_ms: self.clock.now_ms() }
    }

    /// Gives request handlers the present state of the quorum.
    pub fn publish_state(&self) {
        let (status, log_end) = (self.controller.quorum().status(), self.controller.log().end());
        let state = QuorumState { status, is_active: self.controller.is_active(), log_end };
        self.state.send_if_modified(|published| {
            let is_new = **published != state;
            if is_new {
                *published = Arc::new(state);
            }
            is_new
        });
    }

    /// Sends the present cluster metadata to the thread `hosting`.
    pub fn send_image(&self, hosting: &MetadataApplierInbox) {
        let quorum = self.controller.quorum();
        // The logs open only after the node has caught up, so it has noticed the loss by then.
        if quorum.has_lost_entries() && !self.logs_open.is_open() {
            self.dirs.lost.set_rolled_back(true);
        }
        hosting.add(|orders| {
            orders.image = Some(quorum.image());
            if !self.logs_open.is_open() {
                orders.removed_topics = quorum.removed_topics().collect();
            }
        });
    }

    /// Registers this node's broker in the cluster metadata, and lets it lead partitions. Works only while this node
    /// alone decides.
    pub fn register(&mut self, registration: RegisterBroker) -> Result<(), ControllerCommandError> {
        let id = registration.id;
        let reply = self.decide(MetadataOp::RegisterBroker(registration))?;
        let Reply::RegisterBroker(BrokerEpoch(epoch)) = reply else {
            unreachable!("the reply does not match the request: {reply:?}")
        };
        // A broker registers as fenced (KIP-631), and a single node sends no heartbeat that would unfence it.
        self.decide(MetadataOp::UnfenceBroker(UnfenceBroker { id, epoch })).map(drop)
    }

    /// Adds users who authenticate by SCRAM to a new cluster. Works only while this node alone decides.
    pub fn add_users(&mut self, users: Vec<ScramUser>) -> Result<(), ControllerCommandError> {
        if users.is_empty() {
            return Ok(());
        }
        let record = |ScramUser { name, hash, credential }: ScramUser| UserScramCredentialRecord {
            name: name.into(),
            mechanism: hash.number(),
            salt: credential.salt,
            stored_key: credential.keys.stored,
            server_key: credential.keys.server,
            iterations: i32::try_from(credential.iterations).unwrap_or(i32::MAX),
        };
        let upsertions = users.into_iter().map(record).collect();
        let wanted = AlterScramCredentials { upsertions, only_new: true, ..AlterScramCredentials::default() };
        match self.decide(MetadataOp::AlterScramCredentials(wanted))? {
            Reply::AlterScramCredentials(results) => {
                for (user, result) in results {
                    result.map_err(|refusal| {
                        ControllerCommandError::Failed(format!("--add-scram: user {user}: {refusal}"))
                    })?;
                    tracing::info!(user, "added a user (--add-scram)");
                }
                Ok(())
            }
            other => unreachable!("the reply does not match the request: {other:?}"),
        }
    }

    /// Begins the sessions of brokers, on a node that decides alone and has no broker. It may have had one before,
    /// which is then fenced.
    pub fn begin_sessions(&mut self) -> Result<(), ControllerCommandError> {
        self.controller.work(self.now()).map(drop).map_err(|error| ControllerCommandError::Failed(text(&error)))
    }

    fn decide(&mut self, intent: MetadataOp) -> Result<Reply, ControllerCommandError> {
        self.controller.request(ControllerRequestId(0), Request::Change(intent));
        let effects = self.controller.work(self.now()).map_err(|error| ControllerCommandError::Failed(text(&error)))?;
        effects.events.into_iter().for_each(|(_, event)| self.events.info(event));
        match effects.answers.into_iter().next() {
            Some((_, Ok(ControllerResponse::Change(reply)))) => Ok(reply),
            Some((_, Err(refused))) => Err(refused.into()),
            Some((_, Ok(other))) => unreachable!("the answer does not match the request: {other:?}"),
            None => Err(ControllerCommandError::Failed("the decision was not committed".to_owned())),
        }
    }
}

impl ControllerLoop {
    /// Takes all waiting orders before each decision for a client. So ticks, heartbeats and messages of the quorum wait
    /// for one such decision at most.
    fn run(mut self, orders: &Receiver<ControllerCommand>) {
        while let Some(first) = self.next(orders) {
            // The results of most probes change nothing, so they can wait for the next tick.
            let mut needs_work = first.is_none();
            // Bounded, so that a steady stream of orders can't keep the controller from its work.
            for order in first.into_iter().chain(orders.try_iter().take(QUEUED_MAX)) {
                needs_work |= !matches!(order, ControllerCommand::Probed(_, ProbeResult::Answered));
                if self.take(order).is_break() {
                    // All requests that came before the stop are still decided.
                    return self.work(usize::MAX);
                }
            }
            let now = self.driver.now();
            if self.driver.controller.pass_time(now) || needs_work {
                self.work(0);
            }
            if self.has_more {
                self.work(1);
            }
        }
    }

    /// Returns the next order. Returns `Some(None)` when the controller has work without one, and `None` when nobody
    /// can send orders any more.
    fn next(&mut self, orders: &Receiver<ControllerCommand>) -> Option<Option<ControllerCommand>> {
        if self.has_more {
            return Some(None);
        }
        let Some(due_at) = self.driver.controller.due_at().filter(|_| !self.has_failed) else {
            return orders.recv().ok().map(Some);
        };
        match orders.recv_timeout(due_at.saturating_sub(self.driver.clock.monotonic())) {
            Ok(order) => Some(Some(order)),
            Err(RecvTimeoutError::Disconnected) => None,
            Err(RecvTimeoutError::Timeout) => Some(None),
        }
    }

    fn take(&mut self, order: ControllerCommand) -> ControlFlow<()> {
        let now = self.driver.now();
        match order {
            ControllerCommand::Request { request, user, seen, answered } => {
                self.request(*request, user, seen, answered)
            }
            ControllerCommand::AllocateProducerIds { answered } => {
                let intent = self.producer_ids_intent();
                self.request(Request::Change(intent), None, None, answered);
            }
            ControllerCommand::Received(message) => {
                if let Err(error) = self.driver.controller.receive(*message, now) {
                    tracing::debug!(%error, "refused a message from another controller");
                }
            }
            ControllerCommand::Delivery(report) => self.report(report),
            ControllerCommand::Probed(node, probe) => self.driver.controller.probed(node, probe, now),
            ControllerCommand::Stalled(report) => self.driver.controller.stalled(report),
            ControllerCommand::Greeted => self.driver.controller.quorum_mut().send_heartbeats(),
            ControllerCommand::Met(roster) => self.driver.controller.quorum_mut().meet(&roster),
            ControllerCommand::Resign => self.resign(),
            ControllerCommand::Stop => return ControlFlow::Break(()),
        }
        ControlFlow::Continue(())
    }

    fn resign(&mut self) {
        let quorum = self.driver.controller.quorum_mut();
        let status = quorum.status();
        let answers = |node| status.standing.silent.iter().all(|silent| silent.node != node);
        let others = status.voters.iter().filter(|voter| voter.member.node != self.driver.broker);
        // The voter with the longest log has the least to catch up on before it can lead.
        if let Some(next) = others.max_by_key(|voter| (answers(voter.member.node), voter.log_end)) {
            quorum.transfer_leader(next.member.node);
        }
    }

    fn report(&mut self, RaftDeliveryReport { to, is_snapshot, has_arrived }: RaftDeliveryReport) {
        let quorum = self.driver.controller.quorum_mut();
        if is_snapshot {
            quorum.report_snapshot(to, has_arrived);
        } else if !has_arrived {
            quorum.report_unreachable(to);
        }
    }

    fn request(&mut self, request: Request, user: Option<String>, seen: Option<Offset>, answered: ControllerReply) {
        if let Err(error) = self.check(&request) {
            self.answer(vec![(answered, Err(error))]);
            return;
        }
        let ticket = ControllerRequestId(self.next_ticket);
        self.next_ticket += 1;
        self.waiting.insert(ticket, (answered, user));
        match seen {
            Some(seen) => self.driver.controller.request_after(seen, ticket, request),
            None => self.driver.controller.request(ticket, request),
        }
    }

    fn check(&self, request: &Request) -> Result<(), ControllerCommandError> {
        if self.has_failed {
            return Err(ControllerCommandError::Failed("it failed earlier; restart the broker".to_owned()));
        }
        // The request of a client that has left waits on, but has given its place back.
        if self.waiting.len() >= if request.is_of_client() { QUEUED_MAX } else { 2 * QUEUED_MAX } {
            return Err(ControllerCommandError::Busy);
        }
        // Only new partitions need disk space. Deletions and changed settings must work on a full disk, because they
        // free space. With other brokers, these may have room.
        let makes_logs = matches!(
            request,
            Request::Change(intent) | Request::RuledChange(intent, _)
                if matches!(intent, MetadataOp::CreateTopics(_) | MetadataOp::CreatePartitions(_))
        );
        let is_own = |broker: &Arc<Broker>| broker.id == self.driver.broker;
        if makes_logs && self.driver.controller.quorum().image().brokers().all(is_own) {
            self.driver.dirs.check_new_logs()?;
        }
        Ok(())
    }

    fn producer_ids_intent(&self) -> MetadataOp {
        let broker = self.driver.broker;
        let broker_epoch = self.driver.controller.quorum().image().broker(broker).map_or(0, |broker| broker.epoch);
        MetadataOp::AllocateProducerIds(AllocateProducerIds::new(broker, broker_epoch))
    }

    fn work(&mut self, decisions_max: usize) {
        self.has_more = false;
        if self.has_failed {
            return;
        }
        let now = self.driver.now();
        match self.driver.controller.work_briefly(now, decisions_max) {
            Ok(effects) => self.carry_out(effects),
            Err(error) => {
                let reason = text(&error);
                self.has_failed = true;
                self.driver.metrics.metadata_failed.store(true, Ordering::Relaxed);
                tracing::error!(
                    reason,
                    "the metadata log failed; topics and configs cannot be changed until the broker is restarted"
                );
                let failed = |(_, (answered, _))| (answered, Err(ControllerCommandError::Failed(reason.clone())));
                let answers = self.waiting.drain().map(failed).collect();
                self.answer(answers);
                // A single node serves on: without other nodes, its metadata can't become outdated.
                if self.has_other_nodes() {
                    self.leave(reason);
                }
            }
        }
    }

    /// Stops this node. It would never learn of another change, and clients would take it for the leader of partitions
    /// that others lead.
    fn leave(&self, reason: String) {
        self.driver.state.send_if_modified(|state| {
            // Another controller decides soon, but this node won't hear which one.
            let was_active = state.is_active;
            if was_active {
                let status = quorum::QuorumStatus { leader: None, ..state.status.clone() };
                *state = Arc::new(QuorumState { status, is_active: false, log_end: state.log_end });
            }
            was_active
        });
        (self.driver.leave)(reason);
    }

    fn has_other_nodes(&self) -> bool {
        let (quorum, own) = (self.driver.controller.quorum(), self.driver.broker);
        quorum.status().voters.len() > 1 || quorum.image().brokers().any(|broker| broker.id != own)
    }

    fn carry_out(&mut self, effects: ControllerEffects) {
        self.has_more = effects.has_more;
        self.driver.publish_state();
        let targets = self.driver.controller.probe_targets();
        if *self.probe_targets.borrow() != targets {
            self.probe_targets.send_replace(targets);
        }
        let balancer = self.driver.controller.balancer();
        if *self.balancer.borrow() != balancer {
            self.balancer.send_replace(balancer);
        }
        self.driver.metrics.unclean_elections.fetch_add(effects.unclean_elections, Ordering::Relaxed);
        if !effects.messages.is_empty() {
            (self.driver.outgoing)(effects.messages);
        }
        for (ticket, event) in effects.events {
            let user = ticket.and_then(|ticket| self.waiting.get(&ticket)?.1.clone());
            self.driver.events.info(Event { user, ..event });
        }
        let mut answers = Vec::new();
        for (ticket, answer) in effects.answers {
            let Some((answered, _)) = self.waiting.remove(&ticket) else { continue };
            let answer = answer.map_err(ControllerCommandError::from);
            if needs_hosting(&answer) {
                answers.push((answered, answer));
            } else {
                drop(answered.send(answer));
            }
        }
        // The image goes first, or the thread `hosting` could send the answers before it is in force.
        if effects.image.is_some() {
            self.driver.send_image(&self.hosting);
        }
        self.answer(answers);
    }

    /// Sends answers that wait until the thread `hosting` has put the metadata in force on which they are based.
    fn answer(&self, answers: Vec<(ControllerReply, ControllerAnswer)>) {
        if !answers.is_empty() {
            let holds = answers.into_iter().map(|(answered, answer)| answered.send(answer));
            self.hosting.add(|orders| orders.answers.extend(holds));
        }
    }
}

/// Returns whether an answer must wait until its metadata are in force on this node. That takes seconds when many logs
/// are opened, in which a broker without the response to its heartbeat would send no further one.
fn needs_hosting(answer: &ControllerAnswer) -> bool {
    match answer {
        // Clients of a broker that stops ask this node for the new leaders.
        Ok(ControllerResponse::Heartbeat(reply)) => reply.should_shut_down,
        Ok(
            ControllerResponse::Change(Reply::ReportLogDirs | Reply::AllocateProducerIds(_))
            | ControllerResponse::Sizes,
        )
        | Err(ControllerCommandError::NotController | ControllerCommandError::Late) => false,
        _ => true,
    }
}

/// Returns the text of an error with that of its cause.
fn text(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}

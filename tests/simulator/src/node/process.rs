//! The process of one node: a broker, and beside it a controller or an observer of the controllers.

use std::path::Path;
use std::time::Duration;

use broker::simulated::SimulatedStartedNode;
use controller::{
    Controller, ControllerResponse, ControllerSettings, CurrentTime, PartitionMaintenanceOptions,
    Request as ControllerRequest,
};
use host::{Disk, Rng, SimDisk};
use metadata::decide::TopicReplicationDefaults;
use metadata::{MetadataOp, Refusal};
use observer::{BrokerLifecycleTimeouts, MetadataFetchResult as ObserverAnswer, NextMetadataFetch, Observer};
use quorum::{MemberId, MembershipChange, Quorum, QuorumBootstrapMode, QuorumReplica, RaftMessage};
use record::{BrokerId, Offset, Uuid};

use super::broker::SimBroker;
use super::controller_thread;
use super::controller_thread::ControllerThread;
use super::hosted_logs::HostedLogs;
use super::liveness_probes::LivenessProbes;
use super::metadata_fetch;
use super::preformed_cluster;
use super::process_exit::ProcessExit;
use super::quorum_membership::{MemberContext, QuorumMembership, address_of};
use super::request_ids::RequestIds;
use super::roster_exchange::RosterExchange;
use crate::invariants::metadata_history::MetadataHistory;
use crate::invariants::violation::Violation;
use crate::network::packet::{MachineId, Outbox, Packet, Request, Response, address};
use crate::protocol_rules;
use crate::protocol_rules::ProtocolRule;
use crate::topic_settings::MIN_IN_SYNC;

/// The time for which a fetch without news waits at the controller.
const LONG_POLL: Duration = Duration::from_millis(500);
/// The time after which a fetch without a response counts as lost.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The time between two requests to become a member of the quorum.
const JOIN_INTERVAL: Duration = Duration::from_millis(400);
/// The time between two searches for partitions whose leader isn't the preferred one.
const BALANCE_INTERVAL: Duration = Duration::from_secs(5);

/// A running node.
pub(crate) struct Process {
    node: MachineId,
    pub(crate) controller: Option<Controller>,
    observer: Option<MetadataObserver>,
    pub(crate) broker: SimBroker,
    /// The part of the node in founding and joining; `None` in a cluster that was bootstrapped before the simulation.
    membership: Option<QuorumMembership>,
    roster_exchange: Option<RosterExchange>,
    pub(crate) controller_thread: ControllerThread,
    probes: LivenessProbes,
    request_ids: RequestIds,
    parked: Vec<ParkedMetadataFetch>,
    /// The end of the readable log that was compared with the others.
    compared: Offset,
    /// The time at which the node asks again to become a member of the quorum, if it isn't one.
    joins_at: Duration,
    /// The number of these requests so far. They go to the two other controllers in turn.
    joins: MachineId,
}

/// The observer of a node without a controller, with the number and the time of its request in flight.
struct MetadataObserver {
    observer: Observer,
    call: Option<(u64, Duration)>,
}

/// A fetch that waits for news.
struct ParkedMetadataFetch {
    from: MachineId,
    id: u64,
    position: NextMetadataFetch,
    until: Duration,
}

impl Process {
    /// Starts the process of a node in a cluster that was bootstrapped before the simulation. `boot` is the number of
    /// its start.
    pub(crate) fn founded(
        node: MachineId,
        cluster: Uuid,
        disk: &SimDisk,
        boot: u64,
        now: CurrentTime,
    ) -> Result<Process, ProcessExit> {
        let disk = Disk::sim(disk.clone());
        let is_controller = preformed_cluster::CONTROLLERS.contains(&node);
        let controller = if is_controller { Some(open_controller(node, &disk, boot, now)?) } else { None };
        let observer = (!is_controller)
            .then(|| MetadataObserver { observer: Observer::new(cluster, vec![address(1), address(2)]), call: None });
        let logs = HostedLogs::open(BrokerId(node), &disk, preformed_cluster::LOGS, now.monotonic)?;
        let broker = SimBroker::new(
            preformed_cluster::registration(node, cluster, boot),
            BrokerLifecycleTimeouts::default(),
            logs,
            now.monotonic,
        );
        Ok(Process { observer, ..Process::new(node, controller, broker, boot, now) })
    }

    /// Continues the process of a node that has bootstrapped or found its cluster.
    pub(crate) fn started(
        node: MachineId,
        parts: SimulatedStartedNode,
        disk: &SimDisk,
        boot: u64,
        now: CurrentTime,
    ) -> Result<Process, ProcessExit> {
        let SimulatedStartedNode { controller, registration, timing, origin } = parts;
        let logs = HostedLogs::open(registration.id, &Disk::sim(disk.clone()), preformed_cluster::DATA, now.monotonic)?;
        let membership = Some(QuorumMembership::new(registration.cluster_id));
        let roster_exchange = Some(RosterExchange::new(registration.cluster_id, origin));
        let broker = SimBroker::new(registration, timing, logs, now.monotonic);
        Ok(Process { membership, roster_exchange, ..Process::new(node, Some(controller), broker, boot, now) })
    }

    fn new(
        node: MachineId,
        controller: Option<Controller>,
        mut broker: SimBroker,
        boot: u64,
        now: CurrentTime,
    ) -> Process {
        if let Some(controller) = &controller {
            broker.apply(controller.quorum().image());
        }
        Process {
            node,
            controller,
            observer: None,
            membership: None,
            broker,
            request_ids: RequestIds::of_process(boot),
            roster_exchange: None,
            controller_thread: ControllerThread::default(),
            probes: LivenessProbes::default(),
            parked: Vec::new(),
            compared: Offset(0),
            joins_at: now.monotonic,
            joins: 0,
        }
    }

    /// Returns the state of the node in words.
    pub(crate) fn describe(&self, now: Duration) -> String {
        let fenced = if self.broker.lifecycle.fenced_from() <= now { "fenced" } else { "serving" };
        let broker =
            format!("broker {}, {fenced}, metadata up to {}", self.broker.id(), self.broker.image.end().offset);
        let Some(controller) = &self.controller else { return broker };
        let status = controller.quorum().status();
        let members = |members: &[QuorumReplica]| {
            let name = |QuorumReplica { member, .. }: &QuorumReplica| {
                format!("{}/{}@{}", member.node, member.directory.0[0], address_of(member))
            };
            members.iter().map(name).collect::<Vec<_>>().join(" ")
        };
        let (voters, learners) = (members(&status.voters), members(&status.learners));
        let leader = status.leader.unwrap_or(BrokerId::NONE);
        format!("{broker}, epoch {} led by {leader}, voters {voters}, learners {learners}", status.epoch)
    }

    /// Tells the quorum whether the network took a message.
    pub(crate) fn report(&mut self, message: &RaftMessage, is_sent: bool) {
        self.controller.iter_mut().for_each(|controller| controller_thread::report(controller, message, is_sent));
    }

    /// Takes a message from the network.
    pub(crate) fn receive(
        &mut self,
        from: MachineId,
        packet: Packet,
        now: CurrentTime,
        history: &mut MetadataHistory,
        out: &mut Outbox,
    ) -> Result<(), ProcessExit> {
        self.broker.logs.set_time(now.monotonic);
        if let (Packet::Response(id, response), Some(membership)) = (&packet, &mut self.membership)
            && membership.receive(*id, response, out)
        {
            return Ok(());
        }
        match packet {
            Packet::Request(id, Request::Join(request)) => {
                self.as_member(now.monotonic, out, |membership, own| membership.serve((from, id), request, own));
            }
            Packet::Request(id, Request::Probe) => out.push((from, Packet::Response(id, Response::Probe(true)))),
            Packet::Request(id, Request::Fetch(position)) => {
                self.parked.push(ParkedMetadataFetch { from, id, position, until: now.monotonic + LONG_POLL });
            }
            Packet::Request(id, Request::Controller(request)) => self.decide((from, id), None, request, out),
            Packet::Request(id, Request::ControllerAfter(seen, request)) => {
                self.decide((from, id), Some(seen), request, out)
            }
            Packet::Request(id, request) if request.is_data() => self.broker.serve((from, id), request),
            Packet::Response(id, Response::Replicate(answer)) => self.broker.fetched(id, &answer),
            Packet::Response(id, Response::Controller(response)) => self.broker.receive(id, &response, now.monotonic),
            Packet::Response(id, Response::Fetch(fetched)) => {
                let is_expected = |call: &mut (u64, Duration)| call.0 == id;
                if self.observer.as_mut().is_some_and(|observer| observer.call.take_if(is_expected).is_some()) {
                    self.observed(&fetched.answer(), now.monotonic, history)?;
                }
            }
            packet => self.receive_as_member(from, packet, now, out)?,
        }
        Ok(())
    }

    /// Takes a message between the members of the quorum.
    fn receive_as_member(
        &mut self,
        from: MachineId,
        packet: Packet,
        now: CurrentTime,
        out: &mut Outbox,
    ) -> Result<(), ProcessExit> {
        let Some(controller) = &mut self.controller else { return Ok(()) };
        match (packet, &mut self.roster_exchange) {
            (Packet::Quorum(_), Some(roster_exchange)) if !roster_exchange.admits(from, out) => {}
            (Packet::Quorum(message), _) => {
                // The message takes the way through its encoding, as between real nodes. One for an earlier member is
                // refused.
                let _ = RaftMessage::decode(&message.encode()).map(|message| controller.receive(message, now));
            }
            (Packet::Response(_, Response::Probe(runs)), _) => self.probes.answered(controller, from, runs, now),
            (Packet::Request(id, Request::State(greeting)), Some(roster_exchange)) => {
                roster_exchange.serve(controller, (from, id), greeting, out)?;
            }
            (Packet::Response(_, Response::State(_, greeting)), Some(roster_exchange)) => {
                roster_exchange.answered(controller, from, greeting, out)?;
            }
            (Packet::Response(_, Response::Refused), Some(roster_exchange)) => {
                roster_exchange.answered(controller, from, None, out)?;
            }
            _ => {}
        }
        Ok(())
    }

    fn as_member(
        &mut self,
        now: Duration,
        out: &mut Outbox,
        work: impl FnOnce(&mut QuorumMembership, &mut MemberContext<'_>),
    ) {
        let active = self.active();
        if let (Some(membership), Some(controller)) = (&mut self.membership, &self.controller) {
            work(membership, &mut MemberContext { controller, active, now, request_ids: &mut self.request_ids, out });
        }
    }

    fn decide(
        &mut self,
        (from, id): (MachineId, u64),
        seen: Option<Offset>,
        mut request: ControllerRequest,
        out: &mut Outbox,
    ) {
        let Some(controller) = &mut self.controller else { return };
        if let ControllerRequest::Change(MetadataOp::RegisterBroker(broker)) = &mut request
            && broker.id == self.broker.id()
        {
            if from != self.node {
                let refusal = Refusal::DuplicateBrokerRegistration(broker.id);
                return out.push((from, Packet::Response(id, Response::Controller(Err(refusal.into())))));
            }
            // The lock on the data directory proves it.
            broker.previous_is_gone = true;
        }
        if let ControllerRequest::Change(intent) = &request
            && protocol_rules::is_broken(ProtocolRule::AnswersFollowTheCommit)
            && controller.is_active()
            && let Ok(decision) = metadata::decide(&controller.quorum().image(), &Default::default(), intent)
        {
            out.push((
                from,
                Packet::Response(id, Response::Controller(Ok(ControllerResponse::Change(decision.reply)))),
            ));
        }
        self.controller_thread.request(controller, (from, id), seen, request);
    }

    /// Does everything that is due, and collects the messages to send.
    pub(crate) fn work(
        &mut self,
        now: CurrentTime,
        rng: &Rng,
        history: &mut MetadataHistory,
        out: &mut Outbox,
    ) -> Result<(), ProcessExit> {
        self.broker.logs.set_time(now.monotonic);
        self.control(now, rng, history, out)?;
        match self.membership {
            Some(_) => self.as_member(now.monotonic, out, QuorumMembership::announce),
            None => self.join(now.monotonic, out),
        }
        self.serve(now.monotonic, out);
        self.observe(now.monotonic, history, out)?;
        let active = self.active();
        self.broker.work(now.monotonic, active, &mut self.request_ids, history, out)?;
        self.replicate(out)
    }

    /// Does everything that is due after a message about records.
    pub(crate) fn replicate(&mut self, out: &mut Outbox) -> Result<(), ProcessExit> {
        let active = self.active();
        self.broker.replicate(active, &mut self.request_ids, out)
    }

    /// Returns the address of the active controller, as far as the node knows.
    fn active(&self) -> Option<MachineId> {
        match (&self.controller, &self.observer) {
            (Some(controller), _) if controller.is_active() => Some(self.node),
            (Some(controller), _) => {
                let quorum = controller.quorum();
                quorum.endpoints_of(quorum.leader()?).first().map(|endpoint| MachineId::from(endpoint.port))
            }
            (_, Some(follower)) => follower.observer.controller().map(|(id, _)| id.0),
            _ => None,
        }
    }

    fn control(
        &mut self,
        now: CurrentTime,
        rng: &Rng,
        history: &mut MetadataHistory,
        out: &mut Outbox,
    ) -> Result<(), ProcessExit> {
        let Some(controller) = &mut self.controller else { return Ok(()) };
        self.probes.work(controller, now, &mut self.request_ids, out);
        if let Some(roster_exchange) = &mut self.roster_exchange {
            roster_exchange.work(controller, now.monotonic, &mut self.request_ids, out);
        }
        let effects = self.controller_thread.work(controller, (now, rng), out)?;
        history.check_active(self.node, controller)?;
        for message in effects.messages {
            match &mut self.roster_exchange {
                Some(roster_exchange) => roster_exchange.send(controller, message, &mut self.request_ids, out),
                None => out.push((address_of(message.to()), Packet::Quorum(message))),
            }
        }
        if let Some(image) = effects.image {
            history.check_image(self.node, &image)?;
            self.compared = history.check_log(self.node, controller, self.compared)?;
            self.broker.apply(image);
        }
        Ok(())
    }

    /// Asks to become a member of the quorum, if the node has lost its copy of the metadata. The controllers then let
    /// it vote in place of the member that it was.
    fn join(&mut self, now: Duration, out: &mut Outbox) {
        let Some(controller) = self.controller.as_ref().filter(|_| now >= self.joins_at) else { return };
        let (own, status) = (controller.quorum().member(), controller.quorum().status());
        let mut members = status.voters.iter().chain(&status.learners);
        if !members.any(|replica| MemberId::from(&replica.member) == MemberId::from(&own)) {
            let id = self.request_ids.next();
            self.joins += 1;
            let other = (self.node + self.joins % 2) % 3 + 1;
            out.push((
                other,
                Packet::Request(id, Request::Controller(ControllerRequest::Members(MembershipChange::AddLearner(own)))),
            ));
        }
        self.joins_at = now + JOIN_INTERVAL;
    }

    /// Answers the fetches that have waited long enough, or for which there is news.
    fn serve(&mut self, now: Duration, out: &mut Outbox) {
        let Some(controller) = &self.controller else { return };
        self.parked.retain(|parked| {
            let (fetched, is_update) = metadata_fetch::fetch(controller, &parked.position);
            let is_answered = is_update || now >= parked.until;
            if is_answered {
                out.push((parked.from, Packet::Response(parked.id, Response::Fetch(fetched))));
            }
            !is_answered
        });
    }

    /// Sends the observer's next request, if none is in flight.
    fn observe(&mut self, now: Duration, history: &mut MetadataHistory, out: &mut Outbox) -> Result<(), ProcessExit> {
        let Some(follower) = &mut self.observer else { return Ok(()) };
        if follower.call.take_if(|(_, sent_at)| now >= *sent_at + TIMEOUT).is_some() {
            self.observed(&ObserverAnswer::Nothing, now, history)?;
        }
        let Some(follower) = &mut self.observer else { return Ok(()) };
        let position = follower.observer.next_request();
        if follower.call.is_none() && now >= position.not_before {
            let id = self.request_ids.next();
            follower.call = Some((id, now));
            out.push((MachineId::from(position.controller.port), Packet::Request(id, Request::Fetch(position))));
        }
        Ok(())
    }

    fn observed(
        &mut self,
        answer: &ObserverAnswer<'_>,
        now: Duration,
        history: &mut MetadataHistory,
    ) -> Result<(), ProcessExit> {
        let Some(follower) = &mut self.observer else { return Ok(()) };
        let progress = follower.observer.receive(answer, now);
        let progress = progress.map_err(|fatal| Violation(format!("node {} ends itself: {fatal}", self.node)))?;
        if let Some(image) = progress.image {
            history.check_image(self.node, &image)?;
            self.broker.apply(image);
        }
        Ok(())
    }
}

fn open_controller(node: MachineId, disk: &Disk, boot: u64, now: CurrentTime) -> Result<Controller, ProcessExit> {
    let options = quorum::QuorumOptions {
        compact_after_bytes: 6_000,
        start: QuorumBootstrapMode::Join,
        ..preformed_cluster::options(node)
    };
    // A node needs a new directory id only after it has lost the directory.
    let new_id = || match protocol_rules::is_broken(ProtocolRule::ALostDirectoryMakesANewMember) {
        true => preformed_cluster::directory(node),
        false => Uuid([200 + boot as u8; 16]),
    };
    disk.create_dir_all(Path::new(preformed_cluster::DATA))?;
    disk.sync_dir(Path::new("/"))?;
    let quorum = Quorum::open(disk, &Path::new(preformed_cluster::DATA).join("cluster-metadata"), &options, new_id)?;
    let replicas =
        TopicReplicationDefaults { node: BrokerId(node), min_insync_replicas: MIN_IN_SYNC, ..Default::default() };
    let upkeep = PartitionMaintenanceOptions { balance_interval: Some(BALANCE_INTERVAL), ..Default::default() };
    let options = ControllerSettings { session_timeout: Duration::from_secs(9), replicas, upkeep };
    Ok(Controller::open(disk, Path::new(preformed_cluster::DATA), quorum, BrokerId(node), &options, now)?)
}

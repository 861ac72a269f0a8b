//! The world of one seed: machines, the network between them, and a queue of events in virtual time.

pub(crate) mod fault_injection;
pub(crate) mod health_checks;
pub(crate) mod operator_steps;
pub(crate) mod replica_checks;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{PartitionKey, SimulatedStartingNode};
use controller::CurrentTime;
use host::{Clock, Disk, Rng, SimClock};
use metadata::Image;
use record::{Offset, Uuid};

use crate::client::Client;
use crate::invariants::committed_records::{CommittedRecords, describe};
use crate::invariants::metadata_history::MetadataHistory;
use crate::invariants::process_order::ProcessOrder;
use crate::invariants::replaced_leaders::ReplacedLeaders;
use crate::invariants::unclean_stops::{RecordLoss, UncleanStops};
use crate::invariants::violation::Violation;
use crate::network::packet::{CLIENT, MachineId, Outbox, Packet, PacketKind, RecordContent, Request, Response};
use crate::network::{Network, PacketFilters, refusal};
use crate::node::cluster_discovery::ClusterDiscovery;
use crate::node::machine::{Machine, socket_address};
use crate::node::preformed_cluster::{NODES, PreformedCluster};
use crate::node::process::Process;
use crate::node::process_exit::ProcessExit;
use crate::node::scrubber_thread::ReachableBrokers;
use crate::report::SimulationReport;
use crate::topic_settings::is_compacted;

/// The time between two turns of an idle process.
const TURN: Duration = Duration::from_millis(50);
/// The wall-clock time at which each simulation begins, in milliseconds since the Unix epoch.
const BEGINNING_MS: i64 = 1_800_000_000_000;

/// The longest time between two records that the client writes, in milliseconds.
const WRITE_PAUSE_MS: u64 = 80;

/// The number of events that a violation comes with.
const EVENTS_SHOWN: usize = 30;

/// An event at a point in virtual time.
#[derive(Debug)]
enum Event {
    Arrive {
        from: MachineId,
        to: MachineId,
        packet: Box<Packet>,
    },
    /// A process does what is due. `boot` is the number of its start, so that nothing wakes its successor.
    Turn {
        node: MachineId,
        boot: u64,
    },
    Start(MachineId),
    /// The client asks for something.
    Ask,
    /// The client writes a record.
    Write,
    /// A fault strikes. The number is that of the period of faults, so that none strikes in a later one.
    Strike(u64),
    Repair(FaultRepair),
}

/// The end of a fault.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FaultRepair {
    Link(MachineId, MachineId),
    /// The network is as fast and reliable as before.
    Network,
    Disk(MachineId),
    Firewall(MachineId),
    /// No further faults strike.
    All,
}

/// All that exists in one simulation.
pub(crate) struct World {
    pub(crate) rng: Rng,
    pub(crate) now: Duration,
    events: BTreeMap<(Duration, u64), Event>,
    sequence: u64,
    /// The number of starts of processes so far.
    boots: u64,
    /// The id of the cluster if it was bootstrapped before the simulation.
    founded: Option<Uuid>,
    pub(crate) machines: BTreeMap<MachineId, Machine>,
    pub(crate) network: Network,
    pub(crate) filters: PacketFilters,
    pub(crate) client: Client,
    pub(crate) history: MetadataHistory,
    pub(crate) report: SimulationReport,
    pub(crate) committed: CommittedRecords,
    pub(crate) stops: UncleanStops,
    pub(crate) replaced: ReplacedLeaders,
    pub(crate) processes: ProcessOrder,
    /// The newest metadata whose partitions were checked.
    pub(crate) checked: Option<Arc<Image>>,
    /// The last notable events, in words.
    recent_events: VecDeque<String>,
    /// `true` while new faults strike.
    pub(crate) has_faults: bool,
    /// The number of periods in which faults have struck.
    fault_periods: u64,
    /// `true` once a controller has lost its copy of the cluster metadata. Losing two of three could lose decisions.
    pub(crate) has_lost_metadata: bool,
    /// `true` while the client sends requests.
    pub(crate) has_requests: bool,
    /// `true` if only the balancer moves replicas. The client then creates and deletes no topics.
    pub(crate) balances: bool,
    /// `true` if the client sends only the requests of a script.
    pub(crate) is_scripted: bool,
}

impl World {
    /// Creates a world without machines and faults.
    pub(crate) fn new(seed: u64) -> World {
        let mut world = World {
            rng: Rng::seeded(seed),
            now: Duration::ZERO,
            events: BTreeMap::new(),
            sequence: 0,
            boots: 0,
            founded: None,
            machines: BTreeMap::new(),
            filters: PacketFilters::default(),
            network: Network::default(),
            client: Client::default(),
            history: MetadataHistory::default(),
            report: SimulationReport::default(),
            committed: CommittedRecords::default(),
            stops: UncleanStops::default(),
            replaced: ReplacedLeaders::default(),
            processes: ProcessOrder::default(),
            checked: None,
            recent_events: VecDeque::new(),
            has_faults: false,
            fault_periods: 0,
            has_lost_metadata: false,
            has_requests: true,
            balances: false,
            is_scripted: false,
        };
        world.after(Duration::from_secs(1), Event::Ask);
        world.after(Duration::from_secs(1), Event::Write);
        world
    }

    /// Creates a world in which the nodes of a bootstrapped cluster start, and faults strike.
    pub(crate) fn founded(seed: u64, founded: &PreformedCluster) -> World {
        let mut world = World { founded: Some(founded.cluster_id), ..World::new(seed) };
        for node in NODES {
            world.machines.insert(node, Machine::new(founded.disk(node), None));
            world.start_after(Duration::from_millis(10 * node as u64), node);
        }
        world.begin_faults(Duration::from_secs(2));
        world
    }

    /// Lets faults strike after `delay`, until they are all repaired.
    pub(crate) fn begin_faults(&mut self, delay: Duration) {
        self.has_faults = true;
        self.fault_periods += 1;
        self.filters.late = [5, 20, 50][self.rng.below(3) as usize];
        self.after(delay, Event::Strike(self.fault_periods));
    }

    /// Returns the addresses of the nodes that belong to the cluster and should run.
    pub(crate) fn nodes(&self) -> Vec<MachineId> {
        let wanted = self.machines.iter().filter(|(_, machine)| !machine.is_off && !machine.is_copy);
        wanted.map(|(node, _)| *node).collect()
    }

    pub(crate) fn machine(&mut self, node: MachineId) -> &mut Machine {
        self.machines.get_mut(&node).expect("the node exists")
    }

    /// Returns the addresses of the nodes whose controllers are active.
    pub(crate) fn active(&self) -> impl Iterator<Item = MachineId> {
        let is_active = |process: &Process| process.controller.as_ref().is_some_and(|one| one.is_active());
        let active = self.machines.iter().filter(move |(_, machine)| machine.process.as_ref().is_some_and(is_active));
        active.map(|(node, _)| *node)
    }

    /// Remembers an event, in case the simulation ends with a violation.
    pub(crate) fn note(&mut self, event: &str) {
        tracing::info!(at = ?self.now, "{event}");
        if self.recent_events.len() == EVENTS_SHOWN {
            self.recent_events.pop_front();
        }
        self.recent_events.push_back(format!("{:>7.3} s  {event}", self.now.as_secs_f64()));
    }

    /// Returns the violation with the events before it.
    pub(crate) fn explain(&self, violation: &Violation) -> Violation {
        let mut lines: Vec<String> = self.recent_events.iter().cloned().collect();
        lines.push(format!("{:>7.3} s  violation", self.now.as_secs_f64()));
        for (node, machine) in &self.machines {
            lines.push(format!("    node {node}: {}", machine.describe(self.now)));
        }
        for topic in self.history.newest().iter().flat_map(|image| image.topics().iter()) {
            for (index, partition) in topic.partitions().filter(|(_, of)| of.isr.len() < of.replicas.len()) {
                lines.push(format!("    {}-{index}: {}", topic.name, describe(partition)));
            }
        }
        Violation(format!("{violation}\n{}", lines.join("\n")))
    }

    fn after(&mut self, delay: Duration, event: Event) {
        // The sequence number orders events of equal time, so that a seed has exactly one course.
        self.sequence += 1;
        self.events.insert((self.now + delay, self.sequence), event);
    }

    /// Ends a fault after a while.
    pub(crate) fn repair_after(&mut self, delay: Duration, repair: FaultRepair) {
        self.after(delay, Event::Repair(repair));
    }

    /// Lets the world run until `end`.
    pub(crate) fn run_until(&mut self, end: Duration) -> Result<(), Violation> {
        while let Some(entry) = self.events.first_entry().filter(|entry| entry.key().0 <= end) {
            let ((time, _), event) = entry.remove_entry();
            self.now = time;
            self.happen(event)?;
        }
        self.now = end;
        Ok(())
    }

    fn happen(&mut self, event: Event) -> Result<(), Violation> {
        match event {
            Event::Arrive { to: CLIENT, packet, .. } => {
                if let Packet::Response(id, response) = *packet {
                    if let Response::Produce(Some(_)) = response {
                        self.replaced.check_acknowledged(id)?;
                    }
                    self.client.receive(id, response, &self.committed, (&self.rng, self.now))?;
                }
            }
            Event::Arrive { from, to, packet } => match self.frozen_for(to) {
                Some(pause) => self.after(pause, Event::Arrive { from, to, packet }),
                None => {
                    self.note_late_records(to, &packet);
                    self.let_work(to, Some((from, *packet)))?;
                }
            },
            Event::Turn { node, boot } if self.machines.get(&node).is_some_and(|at| at.boot == boot && at.runs()) => {
                match self.frozen_for(node) {
                    Some(pause) => self.after(pause, Event::Turn { node, boot }),
                    None => {
                        self.let_work(node, None)?;
                        self.let_scrub(node);
                        self.after(TURN, Event::Turn { node, boot });
                    }
                }
            }
            Event::Turn { .. } => {}
            Event::Start(node) => self.start(node)?,
            Event::Ask | Event::Write if self.is_scripted => {}
            Event::Ask => {
                self.ask();
                let pause = Duration::from_millis(20 + self.rng.below(300));
                self.after(pause, Event::Ask);
            }
            Event::Strike(period) if self.has_faults && period == self.fault_periods => {
                self.strike();
                let pause = Duration::from_millis(200 + self.rng.below(2_500));
                self.after(pause, Event::Strike(period));
            }
            Event::Strike(_) => {}
            Event::Write => {
                self.write();
                let pause = Duration::from_millis(1 + self.rng.below(WRITE_PAUSE_MS));
                self.after(pause, Event::Write);
            }
            Event::Repair(repair) => self.repair(repair),
        }
        Ok(())
    }

    fn ask(&mut self) {
        let Some(image) = self.history.newest().cloned().filter(|_| self.has_requests && !self.balances) else {
            return;
        };
        let active = self.active().next();
        let request = match self.founded {
            Some(_) => self.client.ask(&self.rng, &image, self.has_faults),
            None => active.and_then(|active| Some((active, self.client.ask_modestly(&self.rng, &image)?))),
        };
        self.send(CLIENT, request.into_iter().collect());
    }

    fn write(&mut self) {
        let Some(image) = self.history.newest().cloned().filter(|_| self.has_requests) else { return };
        let request = match self.founded.is_none() && self.rng.below(3) > 0 {
            true => self.client.write_keyed(&self.rng, &image, self.now),
            false => self.client.write(&self.rng, &image),
        };
        let fetch = (self.rng.below(4) == 0).then(|| self.client.read(&self.rng, &image, &self.committed)).flatten();
        self.send(CLIENT, request.into_iter().chain(fetch).collect());
    }

    /// Writes a record to a partition of `topic`, if the partition has a leader.
    pub(crate) fn write_to(&mut self, image: &Image, topic: &str, key: PartitionKey) {
        let value = self.rng.next_u64();
        let content = match is_compacted(topic) {
            true => RecordContent::Keyed { key: 0, value: Some(value), transaction: None },
            false => RecordContent::Plain(value),
        };
        let request = self.client.write_to(image, key, content);
        self.send(CLIENT, request.into_iter().collect());
    }

    /// Returns the time for which a process still stands still; `None` if it runs.
    fn frozen_for(&self, node: MachineId) -> Option<Duration> {
        let until = self.machines.get(&node)?.frozen_until;
        (until > self.now).then(|| until - self.now)
    }

    /// Lets a process take a message and do what is due.
    fn let_work(&mut self, node: MachineId, message: Option<(MachineId, Packet)>) -> Result<(), Violation> {
        let _span = tracing::error_span!("node", %node, at = ?self.now).entered();
        let now = self.now_of(node);
        let Some(machine) = self.machines.get_mut(&node) else { return Ok(()) };
        let Some(process) = &mut machine.process else { return self.let_search(node, message) };
        let (mut out, is_data) = (Outbox::new(), message.as_ref().is_some_and(|(_, packet)| packet.is_data()));
        let is_routine = message.as_ref().is_some_and(|(_, packet)| packet.is_routine());
        let received = match message {
            Some((from, packet)) => process.receive(from, packet, now, &mut self.history, &mut out),
            None => Ok(()),
        };
        let epochs = self.history.epochs();
        let worked = received.and_then(|()| match is_data {
            _ if is_routine => Ok(()),
            true => process.replicate(&mut out),
            false => process.work(now, &self.rng, &mut self.history, &mut out),
        });
        machine.frozen_until = machine.frozen_until.max(self.now + machine.slowness);
        if self.history.epochs() != epochs {
            self.note(&format!("node {node} becomes the active controller"));
        }
        // A process that fails has sent its messages, and its replicas are checked before they are gone.
        self.send(node, out);
        self.check_replicas(node)?;
        worked.or_else(|exit| self.end(node, exit))
    }

    /// Lets the scrubber of a process work, if that is due.
    fn let_scrub(&mut self, node: MachineId) {
        let now = self.now;
        if !self.machine(node).scrubber().is_some_and(|scrubber| scrubber.is_due(now)) {
            return;
        }

        let mut reachable = ReachableBrokers::new();
        for (other, machine) in self.machines.iter().filter(|(_, machine)| !machine.is_copy) {
            let is_cut = self.network.cut.contains(&(node, *other)) || self.network.cut.contains(&(*other, node));
            if let Some(process) = machine.process.as_ref().filter(|_| !is_cut && machine.frozen_until <= now) {
                reachable.insert(process.broker.id(), process.broker.logs.replicas.listener());
            }
        }
        if self.machine(node).scrubber().is_some_and(|scrubber| scrubber.search(reachable, now) > 0) {
            self.note(&format!("node {node} repairs segments"));
        }
    }

    /// Lets a process that has no cluster yet take a message and do what is due.
    fn let_search(&mut self, node: MachineId, message: Option<(MachineId, Packet)>) -> Result<(), Violation> {
        let (now, mut out) = (self.now_of(node), Outbox::new());
        let machine = self.machine(node);
        let Some(discovery) = &mut machine.discovery else {
            let refusal = message.and_then(|(from, packet)| Some((from, refusal(&packet)?)));
            self.send(node, refusal.into_iter().collect());
            return Ok(());
        };
        let received = message.map_or(Ok(()), |(from, packet)| discovery.receive(from, packet, &mut out));
        let worked = received.and_then(|()| discovery.work(now.monotonic, &mut out));
        let opened = match discovery.place() {
            Some(place) if worked.is_ok() => {
                let discovery = machine.discovery.take().expect("the process has just found its place");
                let clock = SimClock::at(now.unix_ms - now.monotonic.as_millis() as i64);
                clock.advance(now.monotonic);
                let parts = discovery.node.open(place, &Clock::sim(clock)).map_err(ProcessExit::from);
                let process = parts.and_then(|parts| Process::started(node, parts, &machine.disk, machine.boot, now));
                process.map(|process| self.run(node, process))
            }
            _ => worked,
        };
        self.send(node, out);
        opened.or_else(|exit| self.end(node, exit))
    }

    fn run(&mut self, node: MachineId, process: Process) {
        let id = process.broker.id();
        self.note(&format!("node {node} starts as broker {id}"));
        self.processes.started(process.broker.incarnation(), node, self.machines[&node].boot);
        let machine = self.machine(node);
        (machine.process, machine.id) = (Some(process), Some(id));
    }

    fn end(&mut self, node: MachineId, exit: ProcessExit) -> Result<(), Violation> {
        match exit {
            ProcessExit::Wrong(violation) => return Err(violation),
            ProcessExit::Stopped => self.finish(node),
            ProcessExit::Refused(reason) if !self.machines[&node].is_copy => {
                return Err(Violation(format!("node {node} ends itself: {reason}")));
            }
            ProcessExit::Crashed(failure) | ProcessExit::Refused(failure) => self.fail(node, failure),
        }
        Ok(())
    }

    fn now_of(&self, node: MachineId) -> CurrentTime {
        let ms = i64::try_from(self.now.as_millis()).expect("simulations are short");
        CurrentTime {
            monotonic: self.now,
            unix_ms: BEGINNING_MS + ms + self.machines.get(&node).map_or(0, |machine| machine.ahead_ms),
        }
    }

    pub(crate) fn send(&mut self, from: MachineId, out: Outbox) {
        for (to, packet) in out {
            let packet = self.with_seen_offset(from, to, self.filters.rewrite(from, packet));
            let mut delays = Vec::new();
            if to == CLIENT || self.machines.contains_key(&to) {
                delays = self.network.delays(&self.rng, from, to, &packet);
                self.filters.apply(&self.rng, (from, to), &packet, &mut delays);
            }
            if let Packet::Request(_, request) = &packet
                && from != to
                && let Some(delay) = self.filters.keep_late(&self.rng, &packet, &mut delays)
            {
                // The sender has closed the connection. Request 0 matches no response.
                self.after(delay, Event::Arrive { from, to, packet: Box::new(Packet::Request(0, request.clone())) });
            }
            let sender = self.machines.get_mut(&from).and_then(|machine| machine.process.as_mut());
            if let (Packet::Quorum(message), Some(process)) = (&packet, sender) {
                process.report(message, !delays.is_empty());
            }
            // Only duplicates are cloned, because a packet may hold a whole fetch response.
            let Some(last) = delays.pop() else { continue };
            for delay in delays {
                self.after(delay, Event::Arrive { from, to, packet: Box::new(packet.clone()) });
            }
            self.after(last, Event::Arrive { from, to, packet: Box::new(packet) });
        }
    }

    /// Adds the end of the receiver's metadata log to a request that names it (ADR 57). The sender's question for that
    /// offset takes no time, so that the controller refuses as few requests as possible. The client's requests count as
    /// forwarded by a broker.
    fn with_seen_offset(&self, from: MachineId, to: MachineId, packet: Packet) -> Packet {
        let names_offset = from != to && matches!(packet.kind(), Some(PacketKind::Registration | PacketKind::Change));
        match packet {
            Packet::Request(id, Request::Controller(request)) if names_offset => {
                let process = self.machines.get(&to).and_then(|machine| machine.process.as_ref());
                let controller = process.and_then(|process| process.controller.as_ref());
                let seen = controller.map_or(Offset(0), |controller| controller.quorum().image().end().offset);
                Packet::Request(id, Request::ControllerAfter(seen, request))
            }
            packet => packet,
        }
    }

    /// Lets the messages arrive that are held back, and returns them.
    pub(crate) fn deliver_held(&mut self) -> Vec<(MachineId, MachineId, Packet)> {
        let held = std::mem::take(&mut self.filters.held);
        for (from, to, packet) in held.clone() {
            self.after(Duration::ZERO, Event::Arrive { from, to, packet: Box::new(packet) });
        }
        held
    }

    /// Starts a process, unless the machine has one or must stay without one.
    fn start(&mut self, node: MachineId) -> Result<(), Violation> {
        let now = self.now_of(node);
        let Some(machine) = self.machines.get_mut(&node).filter(|machine| !machine.runs() && !machine.is_off) else {
            return Ok(());
        };
        self.boots += 1;
        let boot = self.boots;
        machine.boot = boot;
        let started = match &machine.settings {
            Some(settings) => {
                let (disk, rng) = (Disk::sim(machine.disk.clone()), Rng::seeded(self.rng.next_u64()));
                let starting = SimulatedStartingNode::new(disk, &settings.sources(node), socket_address(node), rng);
                starting
                    .map(|starting| {
                        machine.discovery = Some(ClusterDiscovery::new(node, starting, boot, now.monotonic))
                    })
                    .map_err(ProcessExit::from)
            }
            None => {
                let cluster = self.founded.expect("only the nodes of a founded cluster have no settings");
                Process::founded(node, cluster, &machine.disk, boot, now).map(|process| self.run(node, process))
            }
        };
        self.after(Duration::ZERO, Event::Turn { node, boot });
        started.or_else(|exit| self.end(node, exit))
    }

    /// Ends a process that can't continue.
    fn fail(&mut self, node: MachineId, failure: String) {
        self.report.count("process ended by a failure");
        self.note(&format!("node {node} ends: {failure}"));
        self.machine(node).failure = failure;
        self.crash(node);
    }

    /// Ends a process that was asked to stop, in order.
    fn finish(&mut self, node: MachineId) {
        let process = self.machine(node).process.take().expect("a process has stopped");
        if !process.broker.logs.close() {
            self.note_stop(node, RecordLoss::Nothing);
        }
        self.start_after_a_while(node);
    }

    /// Kills a process. The page cache survives.
    pub(crate) fn crash(&mut self, node: MachineId) {
        let machine = self.machine(node);
        (machine.process, machine.discovery) = (None, None);
        machine.disk = machine.disk.fork_after_process_crash();
        self.note_stop(node, RecordLoss::Nothing);
        self.start_after_a_while(node);
    }

    /// Returns whether all records survive the sudden end of the process on `node`.
    pub(crate) fn is_survived(&self, node: MachineId, loss: RecordLoss) -> bool {
        let known = self.history.newest().zip(self.machines[&node].id);
        known.is_none_or(|(image, id)| self.stops.are_survived(image, id, loss))
    }

    /// Notes the sudden end of a process.
    pub(crate) fn note_stop(&mut self, node: MachineId, loss: RecordLoss) {
        let machine = &self.machines[&node];
        let Some((image, id)) = self.history.newest().zip(machine.id).filter(|_| !machine.is_copy) else { return };
        let lost = self.stops.note(image, id, loss);
        self.give_up(lost);
    }

    /// Forgets all decisions, because a controller continues alone with those that it has. Returns the newest metadata
    /// before.
    pub(crate) fn forget_metadata(&mut self) -> Arc<Image> {
        let newest = Arc::clone(self.history.newest().expect("the cluster has metadata"));
        self.history.forget_metadata();
        self.client.forget_decisions();
        self.checked = None;
        // The messages that are under way belong to connections of processes that have ended.
        self.events.retain(|_, event| !matches!(event, Event::Arrive { .. }));
        newest
    }

    /// Promises nothing for the present records of these partitions.
    pub(crate) fn give_up(&mut self, partitions: Vec<PartitionKey>) {
        for key in partitions {
            self.report.given_up += u64::from(self.committed.given_up.insert(key));
        }
    }

    pub(crate) fn start_after_a_while(&mut self, node: MachineId) {
        let pause = Duration::from_millis(10 + self.rng.below(1_000) * self.rng.below(7));
        self.start_after(pause, node);
    }

    pub(crate) fn start_after(&mut self, pause: Duration, node: MachineId) {
        self.after(pause, Event::Start(node));
    }
}

//! The three nodes of the partition: their work, their faults and their elections.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::Partition;
use config::TopicConfig;
use host::sim::PowerLossOutcome;
use host::{Clock, Disk, Rng, SimClock, SimDisk};
use record::{BrokerId, Offset};
use wire::ErrorCode;

use super::consumer::{self, Reading};
use super::history::History;
use super::{disk_faults, producers};
use crate::client::any;
use crate::invariants::violation::Violation;
use crate::node::scrubber_thread::ScrubberThread;
use crate::one_partition::broker::{Broker, log_path};
use crate::one_partition::controller::Controller;
use crate::report::SimulationReport;

pub(super) const NODES: [BrokerId; 3] = [BrokerId(1), BrokerId(2), BrokerId(3)];
const TICK: Duration = Duration::from_millis(500);
/// The number of events that a violation comes with.
const EVENTS_SHOWN: usize = 20;

pub(super) type Check = Result<(), Violation>;

/// All that exists in one simulation of damage.
pub(super) struct Cluster {
    pub(super) rng: Rng,
    pub(super) controller: Controller,
    pub(super) history: History,
    pub(super) report: SimulationReport,
    pub(super) has_producers: bool,
    pub(super) has_node_faults: bool,
    /// `true` while a batch is damaged in all replicas, so that consumers may get an error.
    pub(super) has_disaster: bool,
    /// The node that has last lost a segment's file, or its end. A power failure could take its `sealed-segments`
    /// too, and then nothing would show that loss.
    without_file: Option<BrokerId>,
    clock: SimClock,
    ticks: u64,
    scrub_interval: Duration,
    nodes: BTreeMap<BrokerId, Node>,
    events: Vec<String>,
}

struct Node {
    disk: SimDisk,
    process: Option<Process>,
    /// The tick at which a dead node starts again.
    returns_at: u64,
}

struct Process {
    broker: Broker,
    scrubber: ScrubberThread,
}

impl Cluster {
    pub(super) fn new(rng: Rng, settings: TopicConfig, scrub_interval: Duration) -> Cluster {
        Cluster {
            rng,
            controller: Controller::new(NODES.into(), settings),
            history: History::default(),
            report: SimulationReport::default(),
            has_producers: true,
            has_node_faults: false,
            has_disaster: false,
            without_file: None,
            clock: SimClock::at(1_800_000_000_000),
            ticks: 0,
            scrub_interval,
            nodes: NODES.map(|id| (id, Node { disk: SimDisk::new(), process: None, returns_at: 0 })).into(),
            events: Vec::new(),
        }
    }

    pub(super) fn disk(&self, id: BrokerId) -> Disk {
        Disk::sim(self.nodes[&id].disk.clone())
    }

    fn broker(&self, id: BrokerId) -> Option<&Broker> {
        Some(&self.nodes.get(&id)?.process.as_ref()?.broker)
    }

    /// Returns the replica of the broker `id` if it runs and is in sync.
    pub(super) fn in_sync(&self, id: BrokerId) -> Option<&Arc<Partition>> {
        self.broker(id)?.partition().filter(|_| self.controller.partition.isr.contains(&id))
    }

    /// Lets `ticks` moments pass, in which clients, followers, cleaners and scrubbers work.
    pub(super) fn run(&mut self, ticks: u64) -> Check {
        for _ in 0..ticks {
            self.ticks += 1;
            self.clock.advance(TICK);
            self.report.duration += TICK;
            NODES.into_iter().try_for_each(|id| self.bring_back(id))?;
            NODES.into_iter().try_for_each(|id| self.follow(id))?;
            self.produce()?;
            for id in NODES {
                self.replicate(id);
                self.maintain(id)?;
                self.scrub(id);
            }
            self.consume()?;
            if self.rng.below(12) == 0 && self.may_lose_node() {
                self.strike(self.any_node());
            }
        }
        Ok(())
    }

    pub(super) fn any_node(&self) -> BrokerId {
        any(&self.rng, NODES.into_iter()).expect("there are nodes")
    }

    fn bring_back(&mut self, id: BrokerId) -> Check {
        let node = self.nodes.get_mut(&id).expect("the node exists");
        if node.process.is_some() || self.ticks < node.returns_at {
            return Ok(());
        }
        self.controller.register(id);
        let clock = Clock::sim(self.clock.clone());
        let broker = Broker::start(id, &node.disk, clock, &self.controller, None).map_err(Violation::unexpected)?;
        let scrubber = ScrubberThread::new(&broker.replicas, self.scrub_interval);
        node.process = Some(Process { broker, scrubber });
        self.note(id, "node starts", "");
        Ok(())
    }

    fn follow(&mut self, id: BrokerId) -> Check {
        let Some(Process { broker, .. }) = self.nodes.get_mut(&id).and_then(|node| node.process.as_mut()) else {
            return Ok(());
        };
        let is_withdrawn = broker.partition().is_some_and(|replica| replica.follower_status().is_withdrawn());
        if is_withdrawn {
            self.report.count("tick with a withdrawn replica");
        }
        self.controller.report_lost(id, is_withdrawn);
        broker.follow(&self.controller).map_err(Violation::unexpected)?;
        // Renews the lease.
        broker.led();
        if let Some(wanted) = broker.replicas.next_alterations() {
            let results = wanted.partitions.iter().map(|change| Ok(self.controller.alter(change)));
            broker.replicas.altered(Some(results.collect()));
        }
        Ok(())
    }

    fn produce(&mut self) -> Check {
        let Some(leader) = self.broker(self.controller.partition.leader) else { return Ok(()) };
        let written = match self.has_producers {
            true => producers::write(leader, &self.rng),
            false => producers::end_oldest(leader),
        };
        let epoch = self.controller.partition.leader_epoch;
        written.map_or(Ok(()), |(offset, records)| self.history.append(epoch, offset, records).map_err(Violation))
    }

    fn replicate(&mut self, id: BrokerId) -> Option<()> {
        // Some followers are behind, so that elections truncate logs.
        for _ in 0..self.rng.below(4) {
            let replicas = &mut self.nodes.get_mut(&id)?.process.as_mut()?.broker.replicas;
            for (leader, number, request) in replicas.next_fetches(|| self.rng.next_u64()) {
                let leader = self.broker(leader)?;
                let (response, replica) = (leader.serve(request)?, Arc::clone(leader.partition()?));
                self.history.commit(&replica);
                self.nodes.get_mut(&id)?.process.as_mut()?.broker.replicas.fetched(number, &response);
            }
        }
        Some(())
    }

    fn maintain(&mut self, id: BrokerId) -> Check {
        self.in_sync(id).cloned().inspect(|replica| self.history.commit(replica));
        let Some(broker) = self.broker(id) else { return Ok(()) };
        match self.rng.below(24) {
            0..3 => return broker.maintain().map_err(Violation::unexpected),
            3 => _ = broker.replicas.compact(&self.rng),
            4 => broker.partition().into_iter().for_each(|replica| replica.reader().age_trust()),
            _ => {}
        }
        Ok(())
    }

    /// Lets the scrubber of `id` work if it is due. Now and then the node dies in the middle of a repair.
    fn scrub(&mut self, id: BrokerId) {
        let now = self.clock.monotonic();
        let running = NODES.iter().filter_map(|id| Some((*id, self.broker(*id)?.replicas.listener()))).collect();
        let node = self.nodes.get_mut(&id).expect("the node exists");
        let Some(Process { scrubber, .. }) = &mut node.process else { return };

        let operations_before = node.disk.op_count();
        if scrubber.is_due(now) && scrubber.search(running, now) > 0 {
            let done = operations_before + self.rng.below((node.disk.op_count() - operations_before) as u64) as usize;
            self.note(id, "segment repaired", "");
            if self.rng.below(3) == 0 && self.may_lose_node() {
                self.kill(id, &self.nodes[&id].disk.state_after(done), " during a repair");
            }
        }
    }

    /// Reads a few records, and now and then all, from any replica in sync.
    fn consume(&mut self) -> Check {
        let (id, committed) = (self.any_node(), self.history.committed);
        let from = Offset(self.rng.below(committed.0.unsigned_abs() + 1) as i64);
        let (from, until) = if self.rng.below(16) == 0 { (Offset(0), committed) } else { (from, from + 1) };
        if self.in_sync(id).is_none_or(|replica| replica.high_watermark().offset < from) {
            return Ok(());
        }
        self.read(id, from, until).map(drop)
    }

    /// Reads from the running broker `id`, and checks what a consumer gets there.
    pub(super) fn read(&self, id: BrokerId, from: Offset, until: Offset) -> Result<Reading, Violation> {
        let checked = consumer::read(self.broker(id).expect("the broker runs"), from, until).and_then(|reading| {
            self.history.check(reading.offsets.clone(), &reading.records, self.controller.settings.cleanup.compacts)?;
            let is_shown = reading.error == ErrorCode::CORRUPT_MESSAGE || !reading.error.is_retriable();
            match !reading.error.is_none() && is_shown && !self.has_disaster && self.controller.partition.isr != [id] {
                true => Err(format!("it gets {} at offset {}", reading.error, reading.offsets.end)),
                false => Ok(reading),
            }
        });
        checked.map_err(|reason| Violation(format!("a consumer reads node {id} from offset {from} on: {reason}")))
    }

    fn may_lose_node(&self) -> bool {
        self.has_node_faults && self.controller.partition.isr.len() == NODES.len()
    }

    fn strike(&mut self, id: BrokerId) {
        if self.rng.below(3) == 0 {
            self.controller.elect(id);
            self.note(id, "election", "");
        } else {
            self.kill(id, &self.nodes[&id].disk.fork_after_process_crash(), "");
        }
    }

    /// Ends the process of `id`, which has written `disk`.
    fn kill(&mut self, id: BrokerId, disk: &SimDisk, when: &str) {
        let (disk, name) = match self.rng.below(2) == 0 || self.without_file == Some(id) {
            true => (disk.clone(), "process killed"),
            false => (disk.power_failure(PowerLossOutcome::Random(self.rng.next_u64())), "power failure"),
        };
        self.note(id, &format!("{name}{when}"), "");
        self.nodes.insert(id, Node { disk, process: None, returns_at: self.ticks + self.rng.below(12) });
        self.controller.fence(id);
    }

    /// Damages committed records on any node. All nodes must be in sync.
    pub(super) fn damage(&mut self) -> Check {
        let id = self.any_node();
        self.leave_page_cache(id)?;
        let committed = NODES.iter().filter_map(|id| Some(self.in_sync(*id)?.high_watermark().offset)).min();
        let struck = disk_faults::strike(&self.disk(id), committed.unwrap_or_default(), &self.rng);
        if let Some((name, place)) = struck.map_err(Violation::unexpected)? {
            self.without_file = name.starts_with("segment").then_some(id);
            self.note(id, name, &place);
        }
        Ok(())
    }

    /// Makes the log of `id` old: on the disk, in the inventory, and no longer trusted.
    pub(super) fn leave_page_cache(&self, id: BrokerId) -> Check {
        let replica = self.in_sync(id).expect("all nodes are in sync");
        replica.flush();
        (0..2).for_each(|_| replica.reader().age_trust());
        self.broker(id).expect("the broker runs").maintain().map_err(Violation::unexpected)?;
        self.disk(id).open_filesystem(&log_path()).and_then(|all| all.sync()).map_err(Violation::unexpected)
    }

    /// Counts an event, and remembers it in case the simulation ends with a violation.
    pub(super) fn note(&mut self, id: BrokerId, event: &str, place: &str) {
        self.report.count(event);
        self.events.push(format!("tick {:>4}  node {id}: {event} {place}", self.ticks));
    }

    /// Returns the violation with the events before it.
    pub(super) fn explain(&self, violation: &Violation) -> Violation {
        let (of, settings) = (&self.controller.partition, &self.controller.settings);
        let mut lines = self.events[self.events.len().saturating_sub(EVENTS_SHOWN)..].to_vec();
        lines.push(format!("tick {:>4}  leader {}, ISR {:?}, {:?}", self.ticks, of.leader, of.isr, settings.cleanup));
        let describe = |id: &BrokerId| {
            let of = self.broker(*id)?.partition()?;
            let (end, stable, damaged) =
                (of.reader().end().offset, of.last_stable().offset, of.reader().damaged_segments());
            Some(format!("    node {id}: {}..{end}, LSO {stable}, {damaged} damaged segments", of.log_start_offset()))
        };
        lines.extend(NODES.iter().filter_map(describe));
        Violation(format!("{violation}\n{}", lines.join("\n")))
    }
}

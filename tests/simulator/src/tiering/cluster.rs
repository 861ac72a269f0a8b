//! The nodes of a tiered partition: their faults, their elections, and all their work but that on the store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::Partition;
use config::{TopicConfig, TopicTiering};
use host::sim::PowerLossOutcome;
use host::{Clock, Rng, SimClock, SimDisk};
use record::{BrokerId, Offset};

use super::bucket::Bucket;
use super::process::Process;
use super::promises::Promises;
use crate::client::any;
use crate::invariants::violation::Violation;
use crate::one_partition::controller::Controller;

const TICK: Duration = Duration::from_millis(200);
/// The number of events that a violation comes with.
const EVENTS_SHOWN: usize = 20;

/// All that exists in one simulation of tiered storage.
pub(super) struct Cluster {
    pub(super) rng: Rng,
    pub(super) clock: SimClock,
    pub(super) ticks: u64,
    pub(super) controller: Controller,
    pub(super) bucket: Arc<Bucket>,
    pub(super) nodes: BTreeMap<BrokerId, Node>,
    pub(super) promises: Promises,
    pub(super) has_producers: bool,
    /// `true` while clients send DeleteRecords, and an operator begins and cancels downloads.
    pub(super) has_operator: bool,
    /// `true` if the last replica in sync may have lost records.
    has_lost_records: bool,
    events: Vec<String>,
}

/// A machine. One whose process runs although it is fenced reaches only the store and its producers.
pub(super) struct Node {
    disk: SimDisk,
    pub(super) process: Option<Process>,
    /// The tick at which a dead or isolated node returns.
    returns_at: u64,
}

impl Cluster {
    pub(super) fn new(seed: u64, replicas: i32) -> Cluster {
        let (rng, ids) = (Rng::seeded(seed), (1..=replicas).map(BrokerId));
        Cluster {
            controller: Controller::new(ids.clone().collect(), topic_settings(&rng)),
            nodes: ids.map(|id| (id, Node { disk: SimDisk::new(), process: None, returns_at: 0 })).collect(),
            rng,
            clock: SimClock::at(1_800_000_000_000),
            ticks: 0,
            bucket: Arc::new(Bucket::new()),
            promises: Promises::default(),
            has_producers: true,
            has_operator: false,
            has_lost_records: false,
            events: Vec::new(),
        }
    }

    pub(super) fn has_faults(&self) -> bool {
        self.bucket.faults().percent > 0
    }

    pub(super) fn process(&self, id: BrokerId) -> Option<&Process> {
        self.nodes.get(&id)?.process.as_ref()
    }

    /// Returns the replica of the broker `id` if it is in sync and knows the present leader.
    pub(super) fn in_sync(&self, id: BrokerId) -> Option<Arc<Partition>> {
        let (replica, of) = (self.process(id)?.partition()?, &self.controller.partition);
        let has_role = replica.leader_epoch() == of.leader_epoch && replica.is_led_here() == (of.leader == id);
        (has_role && of.isr.contains(&id) && of.leader != BrokerId::NONE).then(|| Arc::clone(replica))
    }

    pub(super) fn leader(&self) -> Option<Arc<Partition>> {
        self.in_sync(self.controller.partition.leader)
    }

    /// Lets a moment pass, in which clients, followers and the controller work.
    pub(super) fn tick(&mut self) -> Result<(), Violation> {
        self.ticks += 1;
        self.clock.advance(TICK);
        self.bucket.tick();
        for id in self.controller.partition.replicas.clone() {
            self.bring_back(id)?;
            self.work(id)?;
            self.replicate(id);
        }
        self.consume()?;
        self.elect();
        if self.has_faults() && self.rng.below(25) == 0 {
            self.strike(self.any_node());
        }
        if self.has_operator && self.rng.below(40) == 0 { self.operate() } else { Ok(()) }
    }

    fn any_node(&self) -> BrokerId {
        BrokerId(1 + self.rng.below(self.nodes.len() as u64) as i32)
    }

    fn bring_back(&mut self, id: BrokerId) -> Result<(), Violation> {
        let node = self.nodes.get_mut(&id).expect("the node exists");
        if self.controller.active.contains_key(&id) || self.ticks < node.returns_at {
            return Ok(());
        }
        self.controller.register(id);
        if node.process.is_none() {
            let clock = Clock::sim(self.clock.clone());
            let started = Process::start((id, &node.disk), &self.controller, &self.bucket, (clock, &self.rng));
            node.process = Some(started.map_err(Violation::unexpected)?);
        }
        self.note(id, "node returns");
        Ok(())
    }

    fn work(&mut self, id: BrokerId) -> Result<(), Violation> {
        let Some(process) = self.nodes.get_mut(&id).and_then(|node| node.process.as_mut()) else { return Ok(()) };
        if self.controller.active.contains_key(&id) && self.rng.below(3) > 0 {
            process.follow(&self.controller).map_err(Violation::unexpected)?;
            if let Some(wanted) = process.broker.replicas.next_alterations() {
                let results = wanted.partitions.iter().map(|change| Ok(self.controller.alter(change)));
                process.broker.replicas.altered(Some(results.collect()));
            }
        }
        if self.has_producers {
            process.produce(&self.rng);
        }
        if self.rng.below(3) == 0 {
            process.end_transaction();
        }
        if let Some(partition) = process.partition() {
            self.promises.expire(partition.reader().end().offset, &process.broker.settings, self.clock.monotonic());
        }
        if self.rng.below(10) == 0 { process.maintain().map_err(Violation::unexpected) } else { Ok(()) }
    }

    fn replicate(&mut self, id: BrokerId) -> Option<()> {
        self.controller.active.get(&id).filter(|_| self.rng.below(4) > 0)?;
        let fetches = self.nodes.get_mut(&id)?.process.as_mut()?.broker.replicas.next_fetches(|| self.rng.next_u64());
        for (leader, number, request) in fetches {
            let leader = self.process(leader).filter(|_| self.controller.active.contains_key(&leader));
            if let Some(response) = leader.and_then(|leader| leader.broker.serve(request)) {
                self.nodes.get_mut(&id)?.process.as_mut()?.broker.replicas.fetched(number, &response);
            }
        }
        Some(())
    }

    /// Notes the newly committed records, and reads older ones from any replica in sync.
    fn consume(&mut self) -> Result<(), Violation> {
        let Some(leader) = self.leader() else { return Ok(()) };
        self.promises.extend(&leader)?;
        let id = self.any_node();
        let Some(replica) = self.in_sync(id).filter(|_| self.rng.below(3) == 0) else { return Ok(()) };
        let (start, end) = (self.promises.start, self.promises.end.min(replica.high_watermark().offset));
        let from = start + self.rng.below((end - start).max(1) as u64) as i64;
        let compared = self.promises.compare(&replica, from..end.min(from + 1));
        compared.map(drop).map_err(|violation| Violation(format!("node {id}: {violation}")))
    }

    /// Gives a partition without a leader its last replica in sync, or now and then any other.
    fn elect(&mut self) {
        let (id, of) = (self.any_node(), &self.controller.partition);
        if of.leader != BrokerId::NONE || !self.controller.active.contains_key(&id) {
            return;
        }
        // Consumers stop at the damage that a power failure has left, with tiered storage or without.
        let replica = self.process(id).and_then(Process::partition);
        let is_whole = replica.is_some_and(|replica| replica.reader().damaged_segments() == 0);
        if of.isr == [id] && !self.has_lost_records {
            self.controller.elect(id);
            self.note(id, "clean election");
        } else if of.isr == [id] || is_whole && self.rng.below(3) == 0 {
            self.has_lost_records = false;
            self.promises.keep_only_uploaded(self.bucket.manifest().end);
            self.controller.elect_uncleanly(id);
            self.note(id, "unclean election");
        }
    }

    /// Lets a random fault strike the node `id` or the store.
    pub(super) fn strike(&mut self, id: BrokerId) {
        match self.rng.below(8) {
            0..2 => self.kill(id, 0),
            2..5 => {
                self.note(id, "node isolated");
                self.take_away(id);
            }
            5 => {
                self.note(id, "store away");
                self.bucket.faults().outage = self.rng.below(30);
            }
            _ if self.controller.partition.leader == BrokerId::NONE => {}
            _ => {
                let next = any(&self.rng, self.controller.partition.isr.iter().copied()).expect("a leader is in sync");
                self.controller.elect(next);
                self.note(next, "clean election");
            }
        }
    }

    /// Ends a process, at a moment before up to `undone_max` of its latest disk operations.
    pub(super) fn kill(&mut self, id: BrokerId, undone_max: usize) {
        let Some(process) = self.process(id) else { return };
        process.store.disconnect();
        let disk = match (&self.nodes[&id].disk, self.rng.below(undone_max as u64 + 1) as usize) {
            (disk, 0) => disk.fork_after_process_crash(),
            (disk, undone) => disk.state_after(disk.op_count() - undone),
        };
        let is_last = self.controller.partition.isr == [id];
        // No other replica could repair a torn write.
        let outcome = if is_last { PowerLossOutcome::None } else { PowerLossOutcome::Random(self.rng.next_u64()) };
        let (disk, loses, name) = match self.rng.below(5) {
            0..2 => (disk, false, "process killed"),
            2..4 => (disk.power_failure(outcome), true, "power failure"),
            _ => (SimDisk::new(), true, "disk replaced"),
        };
        self.note(id, name);
        self.has_lost_records |= loses && is_last;
        self.nodes.insert(id, Node { disk, process: None, returns_at: 0 });
        self.take_away(id);
    }

    fn take_away(&mut self, id: BrokerId) {
        self.nodes.get_mut(&id).expect("the node exists").returns_at = self.ticks + self.rng.below(30);
        self.controller.fence(id);
    }

    fn operate(&mut self) -> Result<(), Violation> {
        let is_downloading = &mut self.controller.settings.tiering.is_downloading;
        if *is_downloading || self.rng.below(3) == 0 {
            *is_downloading = !*is_downloading;
            self.controller.publish();
            self.note(self.controller.partition.leader, "download begun or cancelled");
            return Ok(());
        }
        let Promises { start, end, .. } = self.promises;
        self.delete_records(start + self.rng.below((end - start).max(1) as u64) as i64)
    }

    /// Sends DeleteRecords to the leader, if there is one.
    pub(super) fn delete_records(&mut self, before: Offset) -> Result<(), Violation> {
        let (id, Some(leader)) = (self.controller.partition.leader, self.leader()) else { return Ok(()) };
        let before = before.min(leader.high_watermark().offset);
        self.promises.start = self.promises.start.max(before);
        self.process(id)
            .expect("the leader runs")
            .broker
            .delete_records(&leader, before)
            .map_err(Violation::unexpected)?;
        self.note(id, "records deleted");
        Ok(())
    }

    /// Counts an event, and remembers it in case the simulation ends with a violation.
    pub(super) fn note(&mut self, id: BrokerId, event: &str) {
        self.bucket.faults().report.count(event);
        self.events.push(format!("tick {:>4}  {event}: {}", self.ticks, self.describe(id)));
    }

    fn describe(&self, id: BrokerId) -> String {
        format!("node {id}: {}", self.process(id).map_or("down".to_owned(), Process::describe))
    }

    /// Returns the violation with the events before it.
    pub(super) fn explain(&self, violation: &Violation) -> Violation {
        let (of, manifest) = (&self.controller.partition, self.bucket.manifest());
        let mut lines = self.events[self.events.len().saturating_sub(EVENTS_SHOWN)..].to_vec();
        lines.push(format!("tick {:>4}  violation: leader {}, ISR {:?}", self.ticks, of.leader, of.isr));
        lines.push(format!("    manifest: epoch {}, {}..{}", manifest.owner, manifest.start, manifest.end));
        lines.extend(self.nodes.keys().map(|id| format!("    {}", self.describe(*id))));
        Violation(format!("{violation}\n{}", lines.join("\n")))
    }
}

fn topic_settings(rng: &Rng) -> TopicConfig {
    let local_retention_bytes = rng.below(4) as i64 * 600;
    TopicConfig {
        segment_bytes: 400,
        segment_index_bytes: 100,
        min_insync_replicas: 1,
        retention_ms: -1,
        producer_id_expiration_ms: 5_000,
        file_delete_delay: Duration::from_secs(rng.below(3)),
        tiering: TopicTiering { is_enabled: true, local_retention_bytes, ..Default::default() },
        ..Default::default()
    }
}

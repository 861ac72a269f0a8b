//! The checks of a cluster that has had time to recover.

use std::sync::Arc;
use std::time::Duration;

use broker::simulated::PartitionKey;
use metadata::{Image, Partition, Topic};
use record::{BrokerId, Offset};

use crate::invariants::committed_records::describe;
use crate::invariants::violation::Violation;
use crate::network::packet::MachineId;
use crate::report::SimulationReport;
use crate::world::World;

/// The number of times that the client tries to write to all partitions at the end.
const ATTEMPTS: usize = 3;

impl World {
    /// Checks that exactly one controller is active, all nodes serve, and all replicas are in sync. The error is the
    /// first problem.
    pub(crate) fn healthy(&self) -> Result<(), String> {
        let active: Vec<_> = self.active().collect();
        let Some(image) = self.history.newest().filter(|_| active.len() == 1) else {
            return Err(format!("the nodes with an active controller are {active:?}"));
        };
        self.nodes().into_iter().try_for_each(|node| self.serves(node))?;
        for (key, topic, partition) in partitions(image).filter(|(key, _, of)| !self.is_damaged(image, *key, of)) {
            if partition.leader.is_none()
                || partition.isr.len() != partition.replicas.len()
                || partition.is_reassigning()
            {
                return Err(format!("{}-{} is not in sync: {}", topic.name, key.1, describe(partition)));
            }
        }
        Ok(())
    }

    /// Checks that the broker on `node` is in service.
    pub(crate) fn serves(&self, node: MachineId) -> Result<(), String> {
        let machine = &self.machines[&node];
        let (Some(process), Some(image)) = (&machine.process, self.history.newest()) else {
            return Err(format!("node {node} is {}", machine.describe(self.now)));
        };
        if process.broker.is_stopping {
            return Err(format!("node {node} shuts down"));
        }

        let registered = image.broker(process.broker.id()).filter(|known| known.is_active());
        let is_registered = registered.is_some_and(|known| Some(known.epoch) == process.broker.lifecycle.epoch());
        match is_registered && process.broker.lifecycle.fenced_from() > self.now {
            true => Ok(()),
            false => Err(format!("node {node} is fenced")),
        }
    }

    /// Checks that the cluster is healthy, and that all nodes have the newest metadata, exactly their logs, and all
    /// records.
    pub(crate) fn settled(&self) -> Result<(), String> {
        self.healthy()?;
        let image = self.history.newest().expect("a healthy cluster has metadata");
        for node in self.nodes() {
            let broker = &self.machines[&node].process.as_ref().expect("all nodes run").broker;
            let wanted = partitions(image).filter(|(.., partition)| partition.replicas.contains(&broker.id())).count();
            if broker.image.end() != image.end() {
                return Err(format!("node {node} has old metadata"));
            }
            if broker.logs.len() != wanted {
                return Err(format!("node {node} has {} open logs instead of {wanted}", broker.logs.len()));
            }
        }
        for (id, key) in self.committed.lost_files.iter().filter(|(_, key)| !self.committed.given_up.contains(key)) {
            if self.replica(image, *id, *key).is_some_and(|replica| replica.reader().damaged_segments() > 0) {
                return Err(format!("node {id} doesn't repair the replica that has lost files"));
            }
        }
        for (key, topic, partition) in partitions(image).filter(|(key, _, of)| !self.is_damaged(image, *key, of)) {
            let replicas = partition.replicas.iter().map(|id| self.replica(image, *id, key));
            let ends = replicas.map(|open| open.map(|open| (open.reader().end().offset, open.high_watermark().offset)));
            let ends: Vec<_> = ends.collect();
            if ends.iter().any(|one| one.is_none_or(|(end, high_watermark)| end != high_watermark) || *one != ends[0]) {
                return Err(format!("the replicas of {}-{} end at other offsets: {ends:?}", topic.name, key.1));
            }
        }
        Ok(())
    }

    /// Returns whether no follower can copy a partition, because its leader was elected uncleanly and has damaged
    /// records.
    ///
    /// A disk writes whole sectors, so a power failure leaves missing records, where recovery ends the log. The
    /// simulated disk also cuts a write within a sector and keeps a later one there. That looks like damage, which
    /// recovery keeps.
    fn is_damaged(&self, image: &Image, key: PartitionKey, partition: &Partition) -> bool {
        let leader = partition.leader.filter(|_| partition.leader_recovery_state() == 1);
        leader.is_some_and(|leader| self.has_damage(image, leader, key))
    }

    fn has_damage(&self, image: &Image, id: BrokerId, key: PartitionKey) -> bool {
        let watched = self.registered(image, id).and_then(|process| process.broker.logs.watched.get(&key));
        watched.is_some_and(|watched| watched.is_damaged(watched.partition.reader().end().offset))
    }

    /// Checks that consumers get the committed records from each replica of a settled cluster. The replicas of a
    /// partition that was given up must agree with their leader, whose records are the committed ones from now on.
    pub(crate) fn check_consumers(&mut self) -> Result<(), Violation> {
        let image = Arc::clone(self.history.newest().expect("a settled cluster has metadata"));
        for (key, topic, partition) in partitions(&image) {
            // A failed sync and a later power failure leave damage that only the scrubber's periodic checks find, which
            // take days.
            let is_lost = self.committed.given_up.contains(&key)
                && partition.replicas.iter().any(|id| self.has_damage(&image, *id, key));
            if is_lost || self.is_damaged(&image, key, partition) {
                continue;
            }
            // The leader comes first.
            for id in partition.leader.iter().chain(partition.replicas.iter()) {
                let replica = Arc::clone(self.replica(&image, *id, key).expect("all logs are open"));
                let wrong = |text| Violation(format!("a consumer of {}-{} at node {id}: {text}", topic.name, key.1));
                if self.committed.given_up.contains(&key) {
                    self.committed.adopt(key, &topic.name, &replica).map_err(wrong)?;
                    self.watch_anew(key);
                }
                self.committed.check_consumer(&key, &replica).map_err(wrong)?;
            }
        }
        self.committed.lost_files.clear();
        Ok(())
    }

    /// Forgets what the client and the checks knew of a partition's records.
    fn watch_anew(&mut self, key: PartitionKey) {
        self.client.forget_records(key);
        let processes = self.machines.values_mut().filter_map(|machine| machine.process.as_mut());
        for watched in processes.filter_map(|process| process.broker.logs.watched.get_mut(&key)) {
            (watched.compared, watched.led_in) = (Offset(0), None);
        }
    }

    /// Checks that a settled cluster has all topics and records that it has confirmed, and takes new records.
    pub(crate) fn check_end(&mut self) -> Result<(), Violation> {
        let image = Arc::clone(self.history.newest().expect("a settled cluster has metadata"));
        self.client.check_topics(&image)?;
        self.check_consumers()?;
        // A partition may just be returning to its preferred leader. Producers send their records again then.
        let mut refused = self.write_everywhere()?;
        for _ in 1..ATTEMPTS {
            refused = if refused == 0 { 0 } else { self.write_everywhere()? };
        }
        if refused > 0 {
            return Err(Violation(format!("{refused} partitions take no records at the end")));
        }

        // A late request may have deleted a topic meanwhile.
        let image = Arc::clone(self.history.newest().expect("a settled cluster has metadata"));
        let damaged = partitions(&image).filter(|(key, _, partition)| self.is_damaged(&image, *key, partition));
        self.report.damaged += damaged.count() as u64;
        self.check_records(&image)
    }

    /// Writes a record to each partition. Returns the number of records that are not acknowledged within a second.
    fn write_everywhere(&mut self) -> Result<usize, Violation> {
        let image = Arc::clone(self.history.newest().expect("a settled cluster has metadata"));
        self.client.abandon_writes();
        let (before, mut written) = (self.client.written, 0);
        for (key, topic, partition) in partitions(&image) {
            if self.is_damaged(&image, key, partition) {
                self.committed.given_up.insert(key);
            } else {
                self.write_to(&image, &topic.name, key);
                written += 1;
            }
        }
        self.run_until(self.now + Duration::from_secs(1))?;
        Ok(written - (self.client.written - before))
    }

    /// Checks that each confirmed record is on all replicas of its partition.
    fn check_records(&mut self, image: &Arc<Image>) -> Result<(), Violation> {
        let mut read = 0;
        for (key, offset, value) in
            self.client.records(image).filter(|(key, ..)| !self.committed.given_up.contains(key))
        {
            let topic = image.topic_by_id(key.0).expect("the topic exists");
            for id in topic.partition(key.1).expect("partitions are never removed").replicas.iter() {
                let found = self.registered(image, *id).and_then(|process| process.broker.logs.value(key, offset));
                if found != Some(value) {
                    return Err(Violation(format!(
                        "node {id} has lost a record of {}-{} at {offset}",
                        topic.name, key.1
                    )));
                }
            }
            read += 1;
        }
        self.report.records += read;
        Ok(())
    }

    /// Returns the report of a simulation that has ended with `result`, or the violation with the events before it.
    pub(crate) fn conclude(mut self, result: Result<(), Violation>) -> Result<SimulationReport, Violation> {
        result.map_err(|violation| self.explain(&violation))?;
        self.report.duration = self.now;
        self.report.epochs = self.history.epochs();
        self.report.confirmed = self.client.confirmed;
        Ok(self.report)
    }
}

/// Returns all partitions of the cluster, with their keys and topics.
pub(crate) fn partitions(image: &Image) -> impl Iterator<Item = (PartitionKey, &Topic, &Partition)> {
    let topics = image.topics().iter();
    topics.flat_map(|topic| topic.partitions().map(move |(index, of)| ((topic.id, index), &**topic, of)))
}

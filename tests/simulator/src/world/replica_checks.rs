//! The invariants of replication (KIP-966), which are checked after each step of a broker.

use std::sync::Arc;

use broker::simulated::{Partition as Replica, PartitionKey};
use metadata::Image;
use record::BrokerId;

use crate::invariants::balancer_moves;
use crate::invariants::committed_records::{check_metadata, describe};
use crate::invariants::violation::Violation;
use crate::network::packet::{MachineId, Packet, Request};
use crate::node::process::Process;
use crate::world::World;

impl World {
    /// Checks the replicas of `node`, and those of all nodes where more records are committed or the metadata have
    /// changed.
    pub(crate) fn check_replicas(&mut self, node: MachineId) -> Result<(), Violation> {
        let process = self.machines.get_mut(&node).and_then(|machine| machine.process.as_mut());
        let Some(process) = process else { return Ok(()) };
        let logs = &mut process.broker.logs;
        let mut changed = self.committed.check(logs.id, &mut logs.watched)?;
        let Some(image) = self.history.newest().cloned() else { return Ok(()) };
        if self.checked.as_ref().is_none_or(|checked| checked.end() != image.end()) {
            let before = self.checked.replace(Arc::clone(&image));
            check_metadata(before.as_deref(), &image)?;
            self.replaced.update(&image, self.now);
            if let Some(before) = &before {
                self.processes.check(before, &image)?;
            }
            before.iter().filter(|_| self.balances).try_for_each(|before| balancer_moves::check(before, &image))?;
            let mut stops = std::mem::take(&mut self.stops);
            stops.forget(&image, |id| self.registered(&image, id).is_some());
            self.stops = stops;
            let topics = image.topics().iter();
            changed = topics.flat_map(|topic| topic.partitions().map(|(index, _)| (topic.id, index))).collect();
        }
        changed.iter().try_for_each(|key| self.check_members(&image, key))
    }

    /// Notes the records in `packet` that reach `node` while it takes itself for their leader, which it may not be.
    pub(crate) fn note_late_records(&mut self, node: MachineId, packet: &Packet) {
        let Packet::Request(first, Request::Produce(records)) = packet else { return };
        let Some(process) = self.machines.get(&node).and_then(|machine| machine.process.as_ref()) else { return };
        for (id, record) in (*first..).zip(records) {
            let leads = process.broker.logs.replicas.partition(record.partition).is_some_and(|one| one.is_led_here());
            if leads && !self.committed.given_up.contains(&record.partition) {
                self.replaced.arrives(id, record.partition, process.broker.id(), self.now);
            }
        }
    }

    /// Checks that all replicas which are in sync, or may lead, have the committed records of a partition.
    fn check_members(&self, image: &Image, key: &PartitionKey) -> Result<(), Violation> {
        let Some(topic) = image.topic_by_id(key.0).filter(|_| !self.committed.given_up.contains(key)) else {
            return Ok(());
        };
        let partition = topic.partition(key.1).expect("partitions are never removed");
        for id in partition.isr.iter().chain(partition.elr()) {
            // The controller doesn't hear of lost files, but compares the logs before it elects an eligible replica.
            if self.committed.lost_files.contains(&(*id, *key)) && !partition.isr.contains(id) {
                continue;
            }
            // A process that has not registered yet is out of sync as soon as it does.
            let Some(replica) = self.replica(image, *id, *key) else { continue };
            let (end, committed) = (replica.reader().end().offset, self.committed.end(key));
            if end < committed {
                return Err(Violation(format!(
                    "node {id} may lead {}-{}, but ends at {end} and lacks committed records up to {committed}: {}",
                    topic.name,
                    key.1,
                    describe(partition)
                )));
            }
        }
        Ok(())
    }

    /// Returns the running process that has the registration of the broker `id` in `image`.
    pub(crate) fn registered(&self, image: &Image, id: BrokerId) -> Option<&Process> {
        let epoch = image.broker(id)?.epoch;
        let mut processes = self.machines.values().filter_map(|machine| machine.process.as_ref());
        processes.find(|process| process.broker.id() == id && process.broker.lifecycle.epoch() == Some(epoch))
    }

    /// Returns the open replica of a partition on the registered process of the broker `id`.
    pub(crate) fn replica(&self, image: &Image, id: BrokerId, key: PartitionKey) -> Option<&Arc<Replica>> {
        self.registered(image, id)?.broker.logs.replicas.partition(key)
    }
}

//! The steps of an operator who follows the manual. Each returns when it is done, and the world runs meanwhile.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use broker::simulated::PartitionKey;
use controller::Request as ControllerRequest;
use host::{Disk, Rng, SimDisk};
use metadata::decide::{ReassignReplicas, Reassignment, UnregisterBroker};
use metadata::{MetadataOp, Voter};
use quorum::{MemberId, MembershipChange, QuorumStatus};
use record::BrokerId;

use super::health_checks::partitions;
use crate::client::{any, creation};
use crate::invariants::unclean_stops::RecordLoss;
use crate::invariants::violation::Violation;
use crate::network::packet::{CLIENT, MachineId, Packet, Request};
use crate::node::machine::{Machine, NodeSettings, empty_disk};
use crate::node::preformed_cluster::DATA;
use crate::node::quorum_membership::{address_of, members};
use crate::removed_files;
use crate::topic_settings::is_compacted;
use crate::world::World;

/// The time in which a cluster must do what the operator waits for, beside the time in which faults strike.
const RECOVERY: Duration = Duration::from_secs(25);
/// The time between two checks of the operator at the cluster.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The topics that all clusters have, with the numbers of their partitions.
const TOPICS: [(&str, i32); 4] = [("c.plain", 2), ("d.plain", 2), ("c.compacted", 1), ("d.compacted", 1)];

impl World {
    pub(crate) fn wait(&mut self, time: Duration) -> Result<(), Violation> {
        self.run_until(self.now + time)
    }

    /// Waits for a random time below `ms` milliseconds.
    pub(crate) fn wait_up_to(&mut self, ms: u64) -> Result<(), Violation> {
        self.wait(Duration::from_millis(self.rng.below(ms)))
    }

    /// Waits until `check` finds no problem.
    pub(crate) fn until(&mut self, mut check: impl FnMut(&mut World) -> Result<(), String>) -> Result<(), Violation> {
        let mut deadline = self.now + RECOVERY;
        while let Err(problem) = check(self) {
            if self.has_faults {
                deadline = self.now + RECOVERY;
            } else if self.now >= deadline {
                return Err(Violation(format!("after {RECOVERY:?} without faults, {problem}")));
            }
            self.wait(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// Waits for `time`, in which `check` must never find a problem.
    pub(crate) fn watch(
        &mut self,
        time: Duration,
        mut check: impl FnMut(&mut World) -> Result<(), String>,
    ) -> Result<(), Violation> {
        let end = self.now + time;
        while self.now < end {
            self.wait(POLL_INTERVAL / 4)?;
            check(self).map_err(Violation)?;
        }
        Ok(())
    }

    /// Sends the requests that `next` returns to the active controller, until it returns none.
    pub(crate) fn request_until_done(
        &mut self,
        next: impl Fn(&World, &QuorumStatus) -> Option<ControllerRequest>,
    ) -> Result<(), Violation> {
        self.until(|world| {
            let (active, status) = world.quorum().ok_or("no controller is active")?;
            let Some(request) = next(world, &status) else { return Ok(()) };
            let problem = format!("the controller has not carried out {request:?}");
            world.send(CLIENT, vec![(active, Packet::Request(0, Request::Controller(request)))]);
            Err(problem)
        })
    }

    /// Returns the address of the active controller, and the quorum as that one knows it.
    pub(crate) fn quorum(&self) -> Option<(MachineId, QuorumStatus)> {
        let of = |node| Some((node, self.machines[&node].process.as_ref()?.controller.as_ref()?.quorum().status()));
        self.active().filter_map(of).max_by_key(|(_, status)| status.epoch)
    }

    /// Returns one of the nodes that should run.
    pub(crate) fn some_node(&self) -> MachineId {
        any(&self.rng, self.nodes().into_iter()).expect("a cluster has nodes")
    }

    /// Sets up a machine at an address that none has had, and starts its node.
    pub(crate) fn add(&mut self, disk: SimDisk, settings: NodeSettings) -> MachineId {
        let node = self.machines.last_key_value().map_or(1, |(last, _)| last + 1);
        self.machines.insert(node, Machine::new(disk, Some(settings)));
        self.resume(node);
        node
    }

    /// Lets the service manager start a node.
    pub(crate) fn resume(&mut self, node: MachineId) {
        self.machine(node).is_off = false;
        self.start_after(Duration::from_millis(self.rng.below(500)), node);
    }

    /// Kills a node, which stays down.
    pub(crate) fn switch_off(&mut self, node: MachineId) {
        self.note(&format!("node {node} is killed"));
        self.machine(node).is_off = true;
        self.kill(node);
    }

    /// Stops a node in order or kills it. The node stays down.
    pub(crate) fn stop(&mut self, node: MachineId) -> Result<(), Violation> {
        if self.rng.below(2) == 0 {
            self.stop_in_order(node)?;
        }
        self.switch_off(node);
        Ok(())
    }

    /// Shuts a node down gracefully. The node stays down.
    pub(crate) fn stop_in_order(&mut self, node: MachineId) -> Result<(), Violation> {
        self.note(&format!("node {node} is stopped in order"));
        self.machine(node).is_off = true;
        self.until(|world| {
            let now = world.now;
            let Some(process) = &mut world.machine(node).process else { return Ok(()) };
            process.broker.stop(now);
            Err(format!("node {node} doesn't stop"))
        })
    }

    /// Removes random files of one replica on a stopped node. Another node must have a replica too.
    pub(crate) fn remove_any_files(&mut self, node: MachineId) -> Result<(), Violation> {
        let id = self.machine(node).id.expect("the node has run");
        let image = self.history.newest().expect("the cluster has metadata");
        let replicated = partitions(image).filter(|(.., of)| of.replicas.contains(&id) && of.replicas.len() > 1);
        let Some((key, topic, _)) = any(&self.rng, replicated) else { return Ok(()) };
        let is_compacted = is_compacted(&topic.name);

        let rng = Rng::seeded(self.rng.next_u64());
        self.remove_files(node, key, |disk, log| removed_files::remove_any_files(disk, log, is_compacted, &rng))
    }

    /// Calls `remove` with the disk of a stopped node, and the directory of its replica of the partition `key`.
    pub(crate) fn remove_files(
        &mut self,
        node: MachineId,
        key: PartitionKey,
        remove: impl FnOnce(&Disk, &Path) -> io::Result<Vec<String>>,
    ) -> Result<(), Violation> {
        let topic = self.history.newest().and_then(|image| image.topic_by_id(key.0)).expect("the topic exists");
        let log = Path::new(DATA).join(format!("{}-{}", topic.name, key.1));
        let disk = Disk::sim(self.machine(node).disk.clone());
        if !disk.exists(&log).map_err(Violation::unexpected)? {
            // The node has stopped before it heard of the replica.
            return Ok(());
        }

        let id = self.machine(node).id.expect("the node has run");
        self.committed.lost_files.insert((id, key));
        self.note_stop(node, RecordLoss::Any);
        let removed = remove(&disk, &log).map_err(Violation::unexpected)?;
        self.note(&format!("node {node} loses files of {}: {removed:?}", log.display()));
        Ok(())
    }

    /// Gives a stopped node another disk.
    pub(crate) fn change_disk(&mut self, node: MachineId, disk: SimDisk) {
        self.note_stop(node, RecordLoss::Any);
        self.machine(node).disk = disk;
    }

    /// Gives a stopped node an empty disk, and its old id.
    pub(crate) fn replace_disk(&mut self, node: MachineId) {
        self.note(&format!("node {node} gets an empty disk"));
        self.change_disk(node, empty_disk());
        let id = self.machine(node).id;
        self.settings(node).id = id;
    }

    /// Gives a stopped node one of its snapshots.
    pub(crate) fn restore_disk(&mut self, node: MachineId) {
        let snapshots = self.machines[&node].snapshots.iter();
        let (taken_at, snapshot) = any(&self.rng, snapshots).expect("each node of a settled cluster has a snapshot");
        let (event, disk) = (format!("node {node} gets its disk of {taken_at:?}"), snapshot.fork_after_process_crash());
        self.note(&event);
        self.change_disk(node, disk);
    }

    /// Takes a snapshot of each node's disk while the nodes run.
    pub(crate) fn take_snapshots(&mut self) {
        for node in self.nodes() {
            let (now, machine) = (self.now, self.machine(node));
            machine.snapshots.push((now, machine.disk.fork_after_process_crash()));
        }
    }

    /// Copies the disk of a stopped node to a machine with another address, and starts the node there. Returns the
    /// address.
    pub(crate) fn relocate(&mut self, node: MachineId) -> MachineId {
        let (disk, settings) = (self.machine(node).disk.fork_after_process_crash(), self.settings(node).clone());
        let moved = self.add(disk, settings);
        self.note(&format!("node {node} moves to the address {moved}"));
        let old = self.machine(node);
        old.is_copy = true;
        let kept = (old.id, std::mem::take(&mut old.snapshots));
        let new = self.machine(moved);
        (new.id, new.snapshots) = kept;
        let all = self.machines.values_mut().filter_map(|machine| machine.settings.as_mut());
        for NodeSettings { join, voters, .. } in all {
            let named = join.iter_mut().chain(voters.iter_mut().map(|(_, address)| address));
            named.filter(|address| **address == node).for_each(|address| *address = moved);
        }
        moved
    }

    pub(crate) fn settings(&mut self, node: MachineId) -> &mut NodeSettings {
        self.machine(node).settings.as_mut().expect("an operator has set up the node")
    }

    /// Names all nodes in the settings of each one, unless these name the voters.
    pub(crate) fn name_all(&mut self) {
        let nodes = self.nodes();
        for node in &nodes {
            let settings = self.settings(*node);
            if settings.voters.is_empty() {
                settings.join.clone_from(&nodes);
            }
        }
    }

    pub(crate) fn create_topics(&mut self) -> Result<(), Violation> {
        self.request_until_done(|world, _| {
            let image = world.history.newest()?;
            let (name, partitions) = TOPICS.into_iter().find(|(name, _)| image.topic(name).is_none())?;
            Some(ControllerRequest::Change(MetadataOp::CreateTopics(creation(&world.rng, name, partitions, 3))))
        })
    }

    /// Moves all replicas from the broker `id` to other nodes, as `ottla cluster drain` does.
    pub(crate) fn drain(&mut self, id: BrokerId) -> Result<(), Violation> {
        self.request_until_done(|world, _| {
            let image = world.history.newest()?;
            let held: Vec<_> = partitions(image).filter(|(.., partition)| partition.replicas.contains(&id)).collect();
            let resting = held.iter().filter(|(.., partition)| !partition.is_reassigning());
            let moves = resting.filter_map(|(key, topic, partition)| {
                let free = image.brokers().find(|broker| !partition.replicas.contains(&broker.id))?.id;
                let replicas = partition.replicas.iter().map(|other| if *other == id { free } else { *other });
                Some(Reassignment { topic: topic.name.clone(), index: key.1, replicas: Some(replicas.collect()) })
            });
            let reassign =
                ReassignReplicas { partitions: moves.collect(), may_change_factor: false, chooses_factor: false };
            (!held.is_empty()).then_some(ControllerRequest::Change(MetadataOp::ReassignReplicas(reassign)))
        })
    }

    /// Waits until the stopped broker `id` is fenced.
    pub(crate) fn until_fenced(&mut self, id: BrokerId) -> Result<(), Violation> {
        self.until(|world| match world.history.newest().and_then(|image| image.broker(id)) {
            Some(broker) if !broker.fenced => Err(format!("the stopped broker {id} is not fenced")),
            _ => Ok(()),
        })
    }

    /// Removes the stopped node with the broker `id` from the cluster, as `ottla cluster remove` does.
    pub(crate) fn remove(&mut self, id: BrokerId) -> Result<(), Violation> {
        self.until_fenced(id)?;
        // The broker may have got new partitions before it was fenced.
        while self.history.newest().is_some_and(|image| image.broker(id).is_some()) {
            self.drain(id)?;
            self.request_until_done(|world, status| {
                let image = world.history.newest()?;
                let is_drained = partitions(image).all(|(.., partition)| !partition.replicas.contains(&id));
                let unregister = ControllerRequest::Change(MetadataOp::UnregisterBroker(UnregisterBroker { id }));
                let voter = status.voters.iter().map(|voter| &voter.member).find(|voter| voter.node == id);
                voter.map(removal).or((is_drained && image.broker(id).is_some()).then_some(unregister))
            })?;
        }
        self.request_until_done(|_, status| members(status).find(|member| member.node == id).map(removal))
    }

    /// Waits until the cluster has recovered without help, and checks what consumers get from each replica.
    pub(crate) fn heal(&mut self) -> Result<(), Violation> {
        let is_whole = |world: &World| match world.has_faults {
            true => Err("faults strike".to_owned()),
            false => world.healthy().and_then(|()| world.has_its_voters()),
        };
        self.until(|world| is_whole(world))?;
        self.has_requests = true;
        self.client.transactions.fence(&self.committed.given_up);
        self.until(|world| match world.client.transactions.is_fencing() {
            true => Err("a partition takes no markers".to_owned()),
            false => Ok(()),
        })?;
        self.has_requests = false;
        self.wait(POLL_INTERVAL)?;
        self.until(|world| is_whole(world).and_then(|()| world.settled()))?;
        self.has_requests = true;
        self.check_consumers()
    }

    /// Checks that the right number of running nodes vote, at their present addresses and on as many racks as possible.
    fn has_its_voters(&self) -> Result<(), String> {
        let (_, status) = self.quorum().ok_or("no controller is active")?;
        let (nodes, voters) = (self.nodes(), status.voters.iter().map(|voter| &voter.member));
        let own = |node: &MachineId| Some(self.machines[node].process.as_ref()?.controller.as_ref()?.quorum().member());
        for voter in voters.clone() {
            let runs = nodes.contains(&address_of(voter))
                && own(&address_of(voter)).is_some_and(|own| MemberId::from(&own) == MemberId::from(voter));
            if !runs {
                return Err(format!("the voter {} doesn't run at the address {}", voter.node, address_of(voter)));
            }
        }
        let settings =
            |node: MachineId| self.machines[&node].settings.as_ref().expect("an operator has set up the node");
        let named = nodes.iter().map(|node| settings(*node).voters.len()).max().unwrap_or(0);
        let wanted = if nodes.len() < 3 { 1 } else { named.max(3) };
        if status.voters.len() != wanted {
            return Err(format!("the cluster has {} voters instead of {wanted}", status.voters.len()));
        }
        let racks: BTreeSet<_> = nodes.iter().map(|node| settings(*node).rack).collect();
        let used: BTreeSet<_> = voters.map(|voter| settings(address_of(voter)).rack).collect();
        match used.len() >= racks.len().min(wanted) {
            true => Ok(()),
            false => Err(format!("the voters are on {} of {} racks", used.len(), racks.len())),
        }
    }
}

fn removal(member: &Voter) -> ControllerRequest {
    ControllerRequest::Members(MembershipChange::Remove(member.into()))
}

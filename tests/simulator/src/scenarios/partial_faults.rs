//! Load and faults that hit one part of a cluster, after which the other parts must not be taken for dead or for
//! healthy.

use std::collections::BTreeSet;
use std::time::Duration;

use controller::Request as ControllerRequest;
use metadata::MetadataOp;
use metadata::decide::CreateTopics;

use crate::client::creation;
use crate::invariants::violation::Violation;
use crate::network::packet::{CLIENT, MachineId, NewRecord, Packet, PacketKind, RecordContent, Request};
use crate::topic_settings::{MAX_LAG, is_compacted};
use crate::world::World;
use crate::world::health_checks::partitions;

/// The duration of a storm of requests.
const STORM: Duration = Duration::from_secs(10);
/// The number of clients in a storm. Each has one request under way.
const CLIENTS: usize = 8;
/// The time at the start of a storm in which the messages between the controllers are lost.
const LOSS: Duration = Duration::from_millis(200);
/// The time for which a controller is frozen. The others replace it and its broker in far less.
const FREEZE: Duration = Duration::from_secs(8);

/// Keeps the active controller busy. All nodes must keep following it, and it must fence nobody.
pub(crate) fn storm(world: &mut World) -> Result<(), Violation> {
    let (active, before) = world.quorum().expect("a healthy cluster has an active controller");
    // Each decision would be a sign of life for the other controllers.
    world.has_requests = false;
    // So is each check of the leadership, until its messages are lost. Only a tick repeats them.
    let loss_ends_at = world.now + LOSS;
    world.watch(STORM, |world| {
        world.filters.cuts_quorum = world.now < loss_ends_at;
        let validation = CreateTopics { validate_only: true, ..creation(&world.rng, "storm", 1, 1) };
        let request = Request::Controller(ControllerRequest::Change(MetadataOp::CreateTopics(validation)));
        let backlog = world.machines[&active].process.as_ref().map_or(0, |process| process.controller_thread.backlog());
        world.send(CLIENT, vec![(active, Packet::Request(0, request)); CLIENTS.saturating_sub(backlog)]);
        let mut controllers =
            world.machines.values().filter_map(|machine| machine.process.as_ref()?.controller.as_ref());
        if controllers.any(|one| (one.quorum().leader(), one.quorum().epoch()) != (before.leader, before.epoch)) {
            return Err(format!("a voter has given up the busy controller on node {active}"));
        }
        fences_nobody(world, None)
    })
}

/// Lets the active controller lose its majority for some seconds. No broker on another node may be fenced for that.
pub(crate) fn lose_majority(world: &mut World) -> Result<(), Violation> {
    // The next controller has followed another one, long ago.
    let (first, _) = world.quorum().expect("a healthy cluster has an active controller");
    world.stop(first)?;
    world.wait(Duration::from_secs(3))?;
    world.resume(first);
    world.heal()?;
    world.wait(Duration::from_secs(6))?;
    let (active, _) = world.quorum().expect("a healthy cluster has an active controller");
    world.note(&format!("node {active} loses its majority"));
    for (cuts_quorum, seconds) in [(true, 7), (false, 4)] {
        world.filters.cuts_quorum = cuts_quorum;
        world.watch(Duration::from_secs(seconds), |world| fences_nobody(world, Some(active)))?;
    }
    Ok(())
}

/// Freezes the active controller until others lead its partitions. It wakes before its connections to them are back,
/// and producers with old metadata send it records with `acks=1`.
pub(crate) fn freeze_controller(world: &mut World) -> Result<(), Violation> {
    let (active, _) = world.quorum().expect("a healthy cluster has an active controller");
    let (id, image) = (world.machine(active).id, world.history.newest().expect("the cluster has metadata"));
    let led = partitions(image).filter(|(_, topic, partition)| partition.leader == id && !is_compacted(&topic.name));
    let led: Vec<_> = led.map(|(key, ..)| key).collect();
    world.note(&format!("node {active} is frozen"));
    world.machine(active).frozen_until = world.now + FREEZE;
    world.network.cut.extend(world.nodes().into_iter().flat_map(|other| [(active, other), (other, active)]));
    world.wait(FREEZE)?;
    world.watch(Duration::from_secs(2), |world| {
        for partition in led.iter().copied() {
            let content = RecordContent::Plain(world.rng.next_u64());
            let packet = world.client.produce(vec![NewRecord { partition, content, waits_for_all: false }]);
            world.send(CLIENT, vec![(active, packet)]);
        }
        Ok(())
    })?;
    world.network.cut.clear();
    Ok(())
}

fn fences_nobody(world: &World, but: Option<MachineId>) -> Result<(), String> {
    let image = world.history.newest().expect("the cluster has metadata");
    let is_fenced =
        |node: &MachineId| world.machines[node].id.and_then(|id| image.broker(id)).is_none_or(|one| one.fenced);
    let fenced = world.nodes().into_iter().filter(|node| Some(*node) != but).find(is_fenced);
    fenced.map_or(Ok(()), |node| Err(format!("the healthy node {node} is fenced")))
}

/// Loses all fetches of the nodes but `spared`. A follower that leaves an ISR for that must stay out.
pub(crate) fn silence_followers(world: &mut World, spared: MachineId) -> Result<(), Violation> {
    let silent = world.nodes().into_iter().filter(|node| *node != spared);
    world.filters.lost = silent.map(|node| (node, PacketKind::ReplicaFetch)).collect();
    let (leader, mut out) = (world.machine(spared).id, BTreeSet::new());
    // Fetches that were under way arrive.
    world.wait(MAX_LAG / 2)?;
    world.watch(MAX_LAG * 3, |world| {
        let image = world.history.newest().expect("the cluster has metadata");
        for (key, topic, partition) in partitions(image).filter(|(.., partition)| partition.leader == leader) {
            if let Some(id) = partition.isr.iter().find(|id| out.contains(&(key, **id))) {
                return Err(format!("node {id} is in sync for {}-{} again without a fetch", topic.name, key.1));
            }
            out.extend(partition.replicas.iter().filter(|id| !partition.isr.contains(id)).map(|id| (key, *id)));
        }
        Ok(())
    })?;
    world.filters.lost.clear();
    Ok(())
}

/// Holds back the requests that take the followers on `node` into ISRs, and lets them arrive twice: when the node is
/// fenced, and when it is back with an older disk.
pub(crate) fn delay_alterations(world: &mut World, node: MachineId) -> Result<(), Violation> {
    world.stop(node)?;
    world.wait(MAX_LAG * 2)?;
    world.filters.holding = world.nodes().into_iter().map(|leader| (leader, PacketKind::IsrChange)).collect();
    world.resume(node);
    world.until(|world| world.serves(node))?;
    world.wait(Duration::from_secs(1))?;
    world.switch_off(node);
    let id = world.machine(node).id.expect("the node has run");
    world.until_fenced(id)?;
    world.filters.held = world.deliver_held();
    world.wait(Duration::from_millis(100))?;
    world.restore_disk(node);
    world.filters.lost.insert((node, PacketKind::ReplicaFetch));
    world.resume(node);
    world.until(|world| world.serves(node))?;
    world.wait(Duration::from_secs(1))?;
    world.filters.holding.clear();
    world.deliver_held();
    world.wait(Duration::from_secs(1))?;
    world.filters.lost.clear();
    Ok(())
}

/// Moves the logs of `node` to another directory while nothing is written, and no follower's fetch waits there. No
/// follower may leave an ISR for that.
pub(crate) fn move_logs(world: &mut World, node: MachineId) -> Result<(), Violation> {
    world.has_requests = false;
    world.until(|world| world.settled())?;
    let followers: Vec<MachineId> = world.nodes().into_iter().filter(|other| *other != node).collect();
    let thaw = world.now + Duration::from_millis(800);
    followers.iter().for_each(|follower| world.machine(*follower).frozen_until = thaw);
    world.wait(Duration::from_millis(700))?;
    world.machine(node).process.iter_mut().for_each(|process| process.broker.logs.move_logs());
    world.watch(MAX_LAG * 2, |world| world.healthy())?;
    world.has_requests = true;
    Ok(())
}

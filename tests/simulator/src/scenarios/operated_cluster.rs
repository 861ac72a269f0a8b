//! One simulation of a cluster that an operator bootstraps and looks after: a few operations, and recovery after each.

use std::path::Path;
use std::time::Duration;

use host::Disk;
use host::sim::PowerLossOutcome;
use record::{BrokerId, Uuid};

use super::operation::Operation;
use super::{cluster_formation, partial_faults, topic_copies, unclean_election};
use crate::client::any;
use crate::invariants::violation::Violation;
use crate::network::packet::MachineId;
use crate::node::machine::{NodeSettings, empty_disk};
use crate::node::preformed_cluster::DATA;
use crate::node::quorum_membership::{address_of, members};
use crate::report::SimulationReport;
use crate::topic_settings::is_durable;
use crate::world::health_checks::partitions;
use crate::world::{FaultRepair, World};

/// The number of operations in the life of one cluster, after its beginning.
const OPERATIONS: usize = 3;
/// The time for which faults strike during an operation.
const FAULT_PERIOD: Duration = Duration::from_secs(8);
/// The time for which a copy of a node runs beside the node.
const COPY_LIFETIME: Duration = Duration::from_secs(5);

/// Simulates one cluster. The seed chooses its operations, unless all are to be `only` one.
pub(crate) fn simulate(seed: u64, only: Option<Operation>) -> Result<SimulationReport, Violation> {
    let mut world = World::new(seed);
    let checked = run(&mut world, only);
    world.conclude(checked)
}

fn run(world: &mut World, only: Option<Operation>) -> Result<(), Violation> {
    let beginning = match only {
        Some(only) => Some(only).filter(|only| Operation::BEGINNINGS.contains(only)),
        None => Operation::BEGINNINGS.get(world.rng.below(10) as usize).copied(),
    };
    beginning.into_iter().for_each(|beginning| world.report.count(format!("{beginning:?}")));
    world.filters.repeats_alterations = true;
    cluster_formation::begin(world, beginning)?;
    world.heal()?;
    world.create_topics()?;
    if beginning == Some(Operation::RestoreFounder) {
        cluster_formation::restore_founder(world)?;
    }
    for _ in 0..if only.is_some() && only == beginning { 0 } else { OPERATIONS } {
        world.name_all();
        world.wait_up_to(1_000)?;
        world.take_snapshots();
        world.wait_up_to(2_000)?;
        let operation = only.or_else(|| any(&world.rng, Operation::LATER.into_iter())).expect("there are operations");
        world.report.count(format!("{operation:?}"));
        world.note(&format!("the operation {operation:?} begins"));
        if operation == Operation::Faults || (operation.meets_faults() && world.rng.below(2) == 0) {
            world.begin_faults(Duration::ZERO);
            world.repair_after(FAULT_PERIOD, FaultRepair::All);
        }
        carry_out(world, operation)?;
        world.heal()?;
    }
    world.heal()?;
    world.has_requests = false;
    world.check_end()
}

fn carry_out(world: &mut World, operation: Operation) -> Result<(), Violation> {
    let node = world.some_node();
    match operation {
        Operation::JoinOrLeave => join_or_leave(world, node),
        Operation::ReplaceDisk | Operation::RestoreDisk => {
            world.switch_off(node);
            if operation == Operation::ReplaceDisk {
                world.replace_disk(node)
            } else {
                world.restore_disk(node)
            }
            world.wait_up_to(4_000)?;
            world.resume(node);
            Ok(())
        }
        Operation::RemoveFiles => {
            world.stop(node)?;
            world.remove_any_files(node)?;
            world.resume(node);
            Ok(())
        }
        Operation::CloneDisk => {
            let (disk, settings) = (world.machine(node).disk.fork_after_process_crash(), world.settings(node).clone());
            let copy = world.add(disk, settings);
            world.machine(copy).is_copy = true;
            displace_nobody(world, copy, node)
        }
        Operation::MoveNode => {
            world.stop(node)?;
            let moved = world.relocate(node);
            world.heal()?;
            world.resume(node);
            displace_nobody(world, node, moved)
        }
        Operation::MoveAll => {
            let nodes = world.nodes();
            nodes.iter().try_for_each(|node| world.stop(*node))?;
            nodes.into_iter().for_each(|node| _ = world.relocate(node));
            Ok(())
        }
        Operation::AllDie => all_die_and_return(world, node),
        Operation::AllDieAndOneIsLate => all_die_and_one_is_late(world, node),
        Operation::LongAbsence => {
            world.stop(node)?;
            world.wait(Duration::from_secs(12))?;
            world.resume(node);
            Ok(())
        }
        Operation::ElectUncleanly => unclean_election::elect(world),
        Operation::Recover => recover(world),
        Operation::Storm => partial_faults::storm(world),
        Operation::LoseMajority => partial_faults::lose_majority(world),
        Operation::FreezeController => partial_faults::freeze_controller(world),
        Operation::SilenceFollowers => partial_faults::silence_followers(world, node),
        Operation::DelayAlterations => partial_faults::delay_alterations(world, node),
        Operation::MoveLogs => partial_faults::move_logs(world, node),
        Operation::ForkAndUndelete => topic_copies::fork_and_undelete(world),
        Operation::Faults => Ok(()),
        beginning => unreachable!("{beginning:?} is no operation on a cluster that runs"),
    }
}

fn join_or_leave(world: &mut World, node: MachineId) -> Result<(), Violation> {
    let (nodes, settings) = (world.nodes(), world.settings(node).clone());
    let is_named_voter = settings.voters.iter().any(|(_, voter)| *voter == node);
    if nodes.len() == 3 || is_named_voter || (nodes.len() < 5 && world.rng.below(2) == 0) {
        let rack = settings.rack.map(|_| world.rng.below(3));
        let new = world.add(empty_disk(), NodeSettings { join: nodes, rack, ..NodeSettings::default() });
        world.note(&format!("node {new} joins"));
        return Ok(());
    }
    let id = world.machine(node).id.expect("the node has run");
    world.note(&format!("node {node} leaves"));
    if world.rng.below(2) == 0 {
        world.drain(id)?;
    }
    let has_faults = world.has_faults;
    world.stop(node)?;
    if has_faults {
        unclean_election::go_on_without(world, id)?;
    }
    world.remove(id)
}

/// Lets the node on the machine `copy` run for a while, whose disk is a copy of that of `original`. The original must
/// keep its place.
fn displace_nobody(world: &mut World, copy: MachineId, original: MachineId) -> Result<(), Violation> {
    world.note(&format!("node {copy} has a copy of the disk of node {original}"));
    world.watch(COPY_LIFETIME, |world| {
        let displaced = |problem| format!("a copy of node {original} has displaced it: {problem}");
        world.serves(original).map_err(displaced)?;
        match world.quorum().is_some_and(|(_, status)| members(&status).any(|member| address_of(member) == copy)) {
            true => Err(displaced(format!("the quorum has a member at the address {copy}"))),
            false => Ok(()),
        }
    })?;
    world.switch_off(copy);
    Ok(())
}

/// Ends all processes at the same time, and keeps them down. Returns `true` if the machines have lost power.
fn all_die(world: &mut World) -> bool {
    let loses_power = world.rng.below(2) == 0;
    world.note(if loses_power { "all machines lose power" } else { "all processes are killed" });
    for node in world.nodes() {
        world.machine(node).is_off = true;
        match loses_power {
            true => world
                .cut_power(node, if world.rng.below(3) == 0 { PowerLossOutcome::All } else { PowerLossOutcome::None }),
            false => world.kill(node),
        }
    }
    loses_power
}

fn all_die_and_return(world: &mut World, unlucky: MachineId) -> Result<(), Violation> {
    // A voter with an older disk denies what it has acknowledged, so a decision that only one other voter has could get
    // lost.
    world.until(|world| {
        let processes = world.machines.values().filter_map(|machine| machine.process.as_ref());
        let mut ends = processes.map(|process| process.broker.image.end());
        let newest = world.history.newest().map(|image| image.end());
        if ends.all(|end| Some(end) == newest) { Ok(()) } else { Err("a node has old metadata".to_owned()) }
    })?;
    let mut nodes = world.nodes();
    all_die(world);
    match world.rng.below(3) {
        0 => world.replace_disk(unlucky),
        1 => world.restore_disk(unlucky),
        _ => {}
    }
    while !nodes.is_empty() {
        world.resume(nodes.swap_remove(world.rng.below(nodes.len() as u64) as usize));
        world.wait_up_to(2_000)?;
    }
    Ok(())
}

/// Checks that partitions get leaders without the node `late`, unless only that node may have committed records.
fn all_die_and_one_is_late(world: &mut World, late: MachineId) -> Result<(), Violation> {
    let nodes = world.nodes();
    let loses_power = all_die(world);
    nodes.into_iter().filter(|node| *node != late).for_each(|node| world.resume(node));
    world.until(|world| {
        world.nodes().into_iter().try_for_each(|node| world.serves(node))?;
        let image = world.history.newest().expect("nodes serve");
        let promised = partitions(image).filter(|(_, topic, _)| !loses_power || is_durable(&topic.name));
        let is_running = |id: BrokerId| world.registered(image, id).is_some();
        let mut waiting = promised.filter(|(.., of)| of.replicas.len() == 3 && !of.leader.is_some_and(is_running));
        waiting.next().map_or(Ok(()), |(key, topic, _)| Err(format!("{}-{} has no leader", topic.name, key.1)))
    })?;
    world.wait_up_to(2_000)?;
    world.resume(late);
    Ok(())
}

/// Lets a voter miss elections of leaders, and then continue as the only one.
fn recover(world: &mut World) -> Result<(), Violation> {
    let (_, status) = world.quorum().expect("a healthy cluster has an active controller");
    let survivor = address_of(&any(&world.rng, status.voters.iter()).expect("a quorum has voters").member);
    world.stop(survivor)?;
    let others = world.nodes();
    for node in others.iter().cycle().take(others.len() * (1 + world.rng.below(3) as usize)) {
        world.wait_up_to(2_000)?;
        world.stop(*node)?;
        world.resume(*node);
        world.until(|world| world.serves(*node))?;
    }
    world.wait_up_to(2_000)?;
    others.iter().for_each(|node| world.switch_off(*node));
    let (disk, mut directory) = (Disk::sim(world.machine(survivor).disk.clone()), [0; 16]);
    world.rng.fill(&mut directory);
    let recovered = quorum::recover(&disk, &Path::new(DATA).join("cluster-metadata"), Uuid(directory));
    recovered.map_err(|error| Violation(format!("node {survivor} can't continue alone: {error}")))?;
    world.note(&format!("node {survivor} continues alone"));
    let before = world.forget_metadata();
    world.resume(survivor);
    world.until(|world| world.serves(survivor))?;
    // The other nodes have removed the logs of topics whose deletion the survivor has missed.
    let image = world.history.newest().expect("a node serves");
    let deleted = partitions(image).map(|(key, ..)| key).filter(|key| before.topic_by_id(key.0).is_none()).collect();
    world.give_up(deleted);
    for node in others {
        world.resume(node);
        world.wait_up_to(2_000)?;
    }
    Ok(())
}

//! Measures with default settings what clients get while one node is sick: its disk hangs or freezes again and again,
//! its links are cut, or it has no file descriptors. That node leads one partition, and follows in another.

mod freezable_disk;
mod links;
mod system_tools;
mod writers;

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use rustix::process::{Pid, Resource, Rlimit, getgid, getrlimit, prlimit};

use super::nodes::{COUNT, Nodes, leader_of, partitions};
use super::results::Figures;
use freezable_disk::FreezableDisk;
use links::Links;
use writers::{FAULT, during};

/// The topics, each with the role of the sick node in it.
const TOPICS: [&str; 2] = ["leader", "follower"];
/// The time for which the sick node has no file descriptors.
const SHORTAGE: Duration = Duration::from_secs(15);
/// The time between two looks at the state of a partition.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Three nodes, of which one is made sick.
struct Scene {
    nodes: Nodes,
    /// The id of the sick node. It doesn't have the active controller at first.
    sick: i32,
    /// The addresses of the other nodes.
    healthy: Vec<String>,
}

/// Moves a node to a disk of its own, and measures one fault after the other.
pub fn measure(mut nodes: Nodes) -> Result<Figures> {
    let links = Links::between(&mut nodes)?;
    let sick = next(nodes.controller()?);
    nodes.node_mut(sick).stop()?;
    let disk = FreezableDisk::under(&nodes.node_mut(sick).data())?;
    nodes.node_mut(sick).restart_in_cluster(sick)?;
    nodes.until_complete()?;
    nodes.create(TOPICS[0], 1, &[sick, next(sick), next(next(sick))])?;
    nodes.create(TOPICS[1], 1, &[next(sick), sick, next(next(sick))])?;
    let mut healthy = nodes.addresses();
    healthy.remove(sick as usize - 1);
    let mut scene = Scene { nodes, sick, healthy };
    // The shortage comes last, because a node of Apache Kafka doesn't survive it.
    let figures = [scene.disk_faults(&disk)?, scene.link_faults(&links)?, scene.shortage()?].concat();
    scene.nodes.node_mut(sick).kill()?;
    // Before the nodes, which remove the directory in which it is mounted.
    drop(disk);
    Ok(figures)
}

impl Scene {
    fn disk_faults(&self, disk: &FreezableDisk) -> Result<Figures> {
        let ms = Duration::from_millis;
        // A failing disk usually stalls for a moment before it hangs.
        let hang = || [(ms(300), ms(1000)), (FAULT, ms(0))].into_iter().try_for_each(|turn| disk.freeze(turn));
        let (hangs, ()) = during(&self.healthy, TOPICS, hang)?;
        self.restore()?;
        let freeze = || (0..FAULT.as_millis() / 1700).try_for_each(|_| disk.freeze((ms(1500), ms(200))));
        let (freezes, ()) = during(&self.healthy, TOPICS, freeze)?;
        self.restore()?;
        let mut figures = Figures::new();
        for ((role, hang), freezes) in TOPICS.into_iter().zip(hangs).zip(freezes) {
            figures.push((format!("a {role}'s disk hangs: longest time without a write"), "s", hang.longest_gap()));
            let name = format!("a {role}'s disk freezes again and again: rate after a minute");
            figures.push((name, "%", freezes.final_rate()));
        }
        Ok(figures)
    }

    fn link_faults(&self, links: &Links) -> Result<Figures> {
        let (sick, address) = (self.sick, &self.nodes.addresses()[self.sick as usize - 1..][..1]);
        let cut_from = |peers: &[i32]| {
            peers.iter().try_for_each(|peer| links.cut(&self.nodes, sick, *peer))?;
            let end = Instant::now() + FAULT;
            let gave_up = seconds_until(|| leader_of(address, TOPICS[0], 0).as_ref() != address.first());
            sleep(end.saturating_duration_since(Instant::now()));
            links.heal().map(|()| gave_up)
        };
        let ([follower], _) = during(&self.healthy, [TOPICS[1]], || cut_from(&[next(sick)]))?;
        self.restore()?;
        let ([leader], gave_up) = during(&self.healthy, [TOPICS[0]], || cut_from(&[next(sick), next(next(sick))]))?;
        self.restore()?;
        Ok(vec![
            ("a follower is cut from its leader: longest time without a write".to_owned(), "s", follower.longest_gap()),
            ("a leader is cut from its peers: longest time without a write".to_owned(), "s", leader.longest_gap()),
            ("a leader is cut from its peers: time until it stops naming itself".to_owned(), "s", gave_up),
        ])
    }

    /// Takes all descriptors from a follower whose log needs a new segment each second.
    fn shortage(&mut self) -> Result<Figures> {
        let (sick, topic) = (self.sick, "rolling");
        // In a container, even root may change only the limits of a process in its own group.
        let node = self.nodes.node_mut(sick);
        node.stop()?;
        node.set_group(getgid().as_raw());
        node.restart_in_cluster(sick)?;
        self.nodes.until_complete()?;
        self.nodes.create_with(topic, 1, &[next(sick), sick, next(next(sick))], &[("segment.ms", "1000")])?;
        let process = Pid::from_raw(self.nodes.node(sick).pid()?.try_into()?);
        let is_in_sync = || partitions(&self.healthy[0], topic).is_ok_and(|all| all[0].isr_nodes.len() == COUNT);
        let (_, until_in_sync) = during(&self.healthy, [topic], || {
            let none = Rlimit { current: Some(0), ..getrlimit(Resource::Nofile) };
            let before = prlimit(process, Resource::Nofile, none)?;
            sleep(SHORTAGE);
            // The process may have ended.
            let _ = prlimit(process, Resource::Nofile, before);
            Ok(seconds_until(is_in_sync))
        })?;
        Ok(vec![(format!("no descriptors for {SHORTAGE:?}: time after it until in sync"), "s", until_in_sync)])
    }

    fn restore(&self) -> Result<()> {
        TOPICS.iter().try_for_each(|topic| self.nodes.restore(topic).and_then(|()| self.nodes.until_agreed(topic)))
    }
}

/// Returns the id of the node after `id`.
fn next(id: i32) -> i32 {
    id % COUNT as i32 + 1
}

/// Returns the seconds until `is_reached`, at most those of a fault.
fn seconds_until(is_reached: impl Fn() -> bool) -> f64 {
    let begin = Instant::now();
    while begin.elapsed() < FAULT && !is_reached() {
        sleep(LOOK_AGAIN);
    }
    begin.elapsed().min(FAULT).as_secs_f64()
}

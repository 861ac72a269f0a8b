//! Measures with default settings what producers with `acks=all` get while the disk of one node hangs, or freezes again
//! and again. That node leads one partition, and follows in another.

mod freezable_disk;

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use anyhow::Result;
use kafka_protocol::messages::ProduceRequest;

use super::nodes::{COUNT, Nodes, leader_of};
use super::outages::RETRY;
use super::results::Figures;
use crate::load::record_values::{batch, random};
use crate::protocol_client::calls::{PRODUCE, base_offset, produce_request};
use crate::protocol_client::raw::{Connection, framed};
use freezable_disk::FreezableDisk;

/// The topics, each with the role of the sick node in it.
const TOPICS: [&str; 2] = ["leader", "follower"];
/// The time for which each fault lasts.
const FAULT: Duration = Duration::from_secs(60);
/// The time for which the rate is measured before a fault, and at its end.
const SAMPLE: Duration = Duration::from_secs(10);
/// The time after which a producer gives up on a node, and asks the healthy ones for the leader.
const PATIENCE: Duration = Duration::from_secs(2);
/// The pause of a producer after each acknowledgement.
const PACE: Duration = Duration::from_millis(10);

/// The times of one producer's acknowledgements, and the time at which the fault began.
struct Acknowledgements {
    times: Vec<Instant>,
    fault_began: Instant,
}

/// Moves a node without the active controller to a disk of its own, and measures both faults of that disk.
pub fn measure(mut nodes: Nodes) -> Result<Figures> {
    let next = |id: i32| id % COUNT as i32 + 1;
    let sick = next(nodes.controller()?);
    nodes.node_mut(sick).stop()?;
    let disk = FreezableDisk::under(&nodes.node_mut(sick).data())?;
    nodes.node_mut(sick).restart_in_cluster(sick)?;
    nodes.until_complete()?;
    nodes.create(TOPICS[0], 1, &[sick, next(sick), next(next(sick))])?;
    nodes.create(TOPICS[1], 1, &[next(sick), sick, next(next(sick))])?;
    let mut healthy = nodes.addresses();
    healthy.remove(sick as usize - 1);
    let ms = Duration::from_millis;
    // A failing disk usually stalls for a moment before it hangs.
    let hang =
        during(&healthy, || [(ms(300), ms(1000)), (FAULT, ms(0))].into_iter().try_for_each(|turn| disk.freeze(turn)))?;
    TOPICS.iter().try_for_each(|topic| nodes.restore(topic))?;
    let freezes =
        during(&healthy, || (0..FAULT.as_millis() / 1700).try_for_each(|_| disk.freeze((ms(1500), ms(200)))))?;
    nodes.node_mut(sick).kill()?;
    // Before the nodes, which remove the directory in which it is mounted.
    drop(disk);
    let mut figures = Figures::new();
    for ((role, hang), freezes) in TOPICS.into_iter().zip(hang).zip(freezes) {
        figures.push((
            format!("a {role}'s disk hangs for {FAULT:?}: longest time without a write"),
            "s",
            hang.longest_gap(),
        ));
        figures.push((
            format!("a {role}'s disk freezes again and again: rate after a minute"),
            "%",
            freezes.final_rate(),
        ));
    }
    Ok(figures)
}

/// Runs `fault` beside one producer for each of the [`TOPICS`].
fn during(healthy: &[String], fault: impl FnOnce() -> Result<()>) -> Result<[Acknowledgements; 2]> {
    let is_over = &AtomicBool::new(false);
    scope(|scope| {
        let producers = TOPICS.map(|topic| scope.spawn(move || produce(healthy, topic, is_over)));
        sleep(SAMPLE);
        let (fault_began, struck) = (Instant::now(), fault());
        is_over.store(true, Relaxed);
        let all = producers.map(|producer| producer.join().expect("a producer panicked"));
        struck.map(|()| all.map(|times| Acknowledgements { times, fault_began }))
    })
}

/// Writes one record at a time until `is_over`, and returns the times of the acknowledgements.
fn produce(healthy: &[String], topic: &str, is_over: &AtomicBool) -> Vec<Instant> {
    let request = framed(PRODUCE, 1, &produce_request(topic, 0, batch(&random(100), 100)));
    let (mut times, mut leader) = (Vec::new(), None);
    while !is_over.load(Relaxed) {
        leader = leader.or_else(|| Connection::try_to(&leader_of(healthy, topic, 0)?).ok());
        leader = leader.and_then(|mut connection| is_acknowledged(&mut connection, &request).then_some(connection));
        times.extend(leader.is_some().then(Instant::now));
        sleep(if leader.is_some() { PACE } else { RETRY });
    }
    times
}

fn is_acknowledged(connection: &mut Connection, request: &[u8]) -> bool {
    let deadline = Instant::now() + PATIENCE;
    if connection.send(request).is_err() {
        return false;
    }
    while !connection.has_answer() {
        if Instant::now() >= deadline {
            return false;
        }
        sleep(Duration::from_millis(1));
    }
    connection.answer::<ProduceRequest>(PRODUCE).is_some_and(|(_, response)| base_offset(&response).is_ok())
}

impl Acknowledgements {
    /// Returns the longest time in seconds without an acknowledgement, at most that of the fault.
    fn longest_gap(&self) -> f64 {
        let within = self.times.iter().filter_map(|time| time.checked_duration_since(self.fault_began));
        let times: Vec<Duration> =
            [Duration::ZERO].into_iter().chain(within.filter(|time| *time < FAULT)).chain([FAULT]).collect();
        times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default().as_secs_f64()
    }

    /// Returns the rate at the end of the fault, in percent of that before the fault.
    fn final_rate(&self) -> f64 {
        let before = |end: Instant| self.times.iter().filter(|time| (end - SAMPLE..end).contains(time)).count() as f64;
        100.0 * before(self.fault_began + FAULT) / before(self.fault_began)
    }
}

//! Producers with `acks=all` that write during a fault, and note when they get their acknowledgements.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use anyhow::Result;
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::{Connection, framed};
use kafka_protocol::messages::ProduceRequest;

use crate::load::record_values::{batch, random};
use crate::programs::cluster::outages::RETRY;
use crate::servers::nodes::leader_of;

/// The time for which each fault lasts.
pub const FAULT: Duration = Duration::from_secs(60);
/// The time for which the rate is measured before a fault, and at its end.
const SAMPLE: Duration = Duration::from_secs(10);
/// The time after which a producer gives up on a node, and asks the healthy ones for the leader.
const PATIENCE: Duration = Duration::from_secs(2);
/// The pause of a producer after each acknowledgement.
const PACE: Duration = Duration::from_millis(10);

/// The times of one producer's acknowledgements, and the time at which the fault began.
pub struct Acknowledgements {
    times: Vec<Instant>,
    fault_began: Instant,
}

/// Runs `fault` beside one producer for each of the `topics`. They ask the `healthy` nodes for leaders.
pub fn during<const N: usize, T>(
    healthy: &[String],
    topics: [&str; N],
    fault: impl FnOnce() -> Result<T>,
) -> Result<([Acknowledgements; N], T)> {
    let is_over = &AtomicBool::new(false);
    scope(|scope| {
        let producers = topics.map(|topic| scope.spawn(move || produce(healthy, topic, is_over)));
        sleep(SAMPLE);
        let (fault_began, struck) = (Instant::now(), fault());
        is_over.store(true, Relaxed);
        let all = producers.map(|producer| producer.join().expect("a producer panicked"));
        Ok((all.map(|times| Acknowledgements { times, fault_began }), struck?))
    })
}

/// Writes one record at a time until `is_over`, and returns the times of the acknowledgements.
fn produce(healthy: &[String], topic: &str, is_over: &AtomicBool) -> Vec<Instant> {
    let (mut times, mut leader) = (Vec::new(), None);
    while !is_over.load(Relaxed) {
        // A new batch each time, because the times of records decide when a segment ends.
        let request = framed(PRODUCE, 1, &produce_request(topic, 0, batch(&random(100), 100)));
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
    pub fn longest_gap(&self) -> f64 {
        let within = self.times.iter().filter_map(|time| time.checked_duration_since(self.fault_began));
        let times: Vec<Duration> =
            [Duration::ZERO].into_iter().chain(within.filter(|time| *time < FAULT)).chain([FAULT]).collect();
        times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default().as_secs_f64()
    }

    /// Returns the rate at the end of the fault, in percent of that before the fault.
    pub fn final_rate(&self) -> f64 {
        let before = |end: Instant| self.times.iter().filter(|&time| (end - SAMPLE..end).contains(time)).count() as f64;
        100.0 * before(self.fault_began + FAULT) / before(self.fault_began)
    }
}

//! Measures the time from the start of a process to its first responses: without data, and with many partitions after a
//! clean stop and after `kill -9`.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::json;

use super::servers::start_floor;
use super::summary::Results;
use crate::load::cpu_meter::RunResult;
use crate::load::topic_fill;
use crate::load::topic_fill::{BatchTemplate, now_ms};
use crate::load::workload::Unit;
use crate::protocol_client::raw::Connection;
use crate::report::seconds;
use crate::servers::broker_process::{Broker, PATIENCE, Setup};
use crate::servers::measured_server::MeasuredServer;

const FIRST_RESPONSE: Unit = Unit::Own("ms to response");
const ALL: Unit = Unit::Own("ms to all");
/// The number of records that are written to each partition before the broker is restarted to measure its start.
const RECORDS: usize = 10;

/// Measures the time from the start of a broker's process to its first responses, for Ottla and, if requested, for
/// Kafka. With 0 `partitions`, the floor is measured too.
pub fn run(setup: &Setup, kafka: Option<&Path>, partitions: usize, results: &mut Results) -> Result<()> {
    if partitions == 0 {
        let begin = Instant::now();
        let (_process, floor) = start_floor(setup)?;
        let first = first_response(&floor.address, begin)?;
        results.add("start-0", FIRST_RESPONSE, &floor, RunResult::of(&floor, millis(first))?);
    }
    case(Broker::start(setup, &[])?, partitions, results)?;
    kafka.map_or(Ok(()), |dist| case(Broker::kafka(setup, dist, &[])?, partitions, results))
}

fn case(mut broker: Broker, partitions: usize, results: &mut Results) -> Result<()> {
    let topics = topic_fill::topics(partitions);
    let mut connection = Connection::open(&broker);
    topics.iter().for_each(|(name, count)| connection.create_topic(name, *count));
    let target = MeasuredServer::of(&broker)?;
    topics.iter().try_for_each(|(name, count)| target.log_end_offsets(name, *count).map(drop))?;
    let batch = BatchTemplate::of(RECORDS).at(now_ms());
    let targets = topic_fill::partitions_of(&topics).map(|(topic, partition)| (topic, partition, batch.clone()));
    topic_fill::send(&mut connection, targets)?;
    if partitions == 0 {
        broker.stop()?;
        return measure(&mut broker, &topics, "start-0", results, Duration::ZERO);
    }
    broker.kill()?;
    measure(&mut broker, &topics, &format!("start-{partitions}-kill"), results, Duration::ZERO)?;
    let stop = broker.stop()?;
    measure(&mut broker, &topics, &format!("start-{partitions}-clean"), results, stop)
}

fn measure(
    broker: &mut Broker,
    topics: &[(String, i32)],
    name: &str,
    results: &mut Results,
    stop: Duration,
) -> Result<()> {
    let begin = Instant::now();
    broker.spawn()?;
    let first = first_response(broker.bootstrap(), begin)?;
    let target = MeasuredServer::of(broker)?;
    for (topic, count) in topics {
        let ends = target.log_end_offsets(topic, *count)?;
        ensure!(ends.iter().all(|&end| end == RECORDS as i64), "{topic} has lost records");
    }
    let all = begin.elapsed();
    results.add(name, FIRST_RESPONSE, &target, RunResult::of(&target, millis(first))?);
    if !topics.is_empty() {
        let run = RunResult::of(&target, millis(all))?;
        let run = run.noted("descriptors", json!(broker.descriptors()?)).noted("stop s", seconds(stop));
        results.add(&format!("{name}-all"), ALL, &target, run);
    }
    // The broker must be ready before it can be stopped cleanly.
    broker.wait_until_ready()
}

/// Returns the time from `begin` until the server at `address` responds to an ApiVersions request.
pub fn first_response(address: &str, begin: Instant) -> Result<Duration> {
    let request = kafka_protocol::messages::ApiVersionsRequest::default();
    loop {
        let response = Connection::try_to(address).ok().and_then(|mut connection| connection.try_call(0, &request));
        if response.is_some() {
            return Ok(begin.elapsed());
        }
        ensure!(begin.elapsed() < PATIENCE, "{address} does not respond");
        std::thread::sleep(Duration::from_micros(200));
    }
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

//! Measures the CPU time of Metadata requests to a broker with many topics.

use std::path::Path;
use std::time::Instant;

use anyhow::{Context as _, Result};
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use serde_json::json;

use super::summary::Results;
use crate::load::cpu_meter::{CpuMeter, RunResult};
use crate::load::setup_requests::create_many;
use crate::load::workload::Unit;
use crate::protocol_client::calls::topic_name;
use crate::protocol_client::raw::{Connection, framed};
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;

const VERSION: i16 = 12;
/// The numbers of Metadata requests to measure: those for all topics, and those for a single topic. A fifth as many
/// precede the measurement to warm up the broker.
const REQUESTS: [usize; 2] = [200, 5_000];
const PER_REQUEST: Unit = Unit::Own("CPU us/request");

/// Measures the CPU time of Metadata requests to a broker with `topics` topics: first to Ottla and then, if requested,
/// to Kafka. Each broker is started for this measurement alone.
pub fn run(setup: &Setup, kafka: Option<&Path>, topics: usize, results: &mut Results) -> Result<()> {
    case(&Broker::start(setup, &[])?, topics, results)?;
    kafka.map_or(Ok(()), |dist| case(&Broker::kafka(setup, dist, &[])?, topics, results))
}

fn case(broker: &Broker, topics: usize, results: &mut Results) -> Result<()> {
    let target = MeasuredServer::of(broker)?;
    let names: Vec<String> = (0..topics).map(|n| format!("topic-{n}")).collect();
    let mut connection = Connection::to(&target.address);
    create_many(&mut connection, &names)?;
    let last = names.last().context("at least one topic")?;
    target.log_end_offsets(last, 1)?;
    let one = MetadataRequestTopic::default().with_name(Some(topic_name(last)));
    for ((requested, list), count) in [("all", None), ("one", Some(vec![one]))].into_iter().zip(REQUESTS) {
        let request = framed(VERSION, 1, &MetadataRequest::default().with_topics(list));
        let (mut latencies, mut bytes) = (Vec::new(), 0);
        let mut call = || -> Result<u64> {
            let begin = Instant::now();
            connection.send(&request)?;
            bytes = connection.frame().context("the server closed the connection")?.len();
            Ok(begin.elapsed().as_nanos() as u64)
        };
        (0..count / 5).try_for_each(|_| call().map(drop))?;
        let meter = CpuMeter::begin(&target)?;
        for _ in 0..count {
            latencies.push(call()?);
        }
        let run = meter.end(0, 0, latencies)?;
        let figure = run.cpu_ns as f64 / 1e3 / count as f64;
        let run = RunResult { figure, ..run }.noted("bytes", json!(bytes));
        results.add(&format!("metadata-{topics}-{requested}"), PER_REQUEST, &target, run);
    }
    Ok(())
}

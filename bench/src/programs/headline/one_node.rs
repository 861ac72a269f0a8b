//! The cases on one node. Each broker is started once for all of them.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};

use super::recorder::{Figures, Plan, Recorder, running, start_shared};
use super::results::Server;
use super::steady_loads::{SteadyLoads, Variant};
use crate::load::setup_requests::{REMOVAL, create, delete};
use crate::load::tls_certificate::Certificate;
use crate::load::tls_connection::ClientTls;
use crate::load::workload::{BULK, HOT, PER_SECOND, Unit, Workload};
use crate::load::{consumer, end_to_end_latency, producer};
use crate::programs::cluster::replication_cost::SMALL;
use crate::programs::encryption;
use crate::programs::everyday::brokers::NO_DELAYS;
use crate::programs::everyday::keyed_records::backlog;
use crate::programs::everyday::{WARM_UP, neighbour};
use crate::programs::speed::servers::{SplitCores, start_floor};
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::MeasuredServer;

const WITH_LIBRDKAFKA: [&str; 3] = ["one-node", "one-node-no-consumer", "neighbour"];
const ON_ONE_PARTITION: [&str; 4] = ["one-record", "bulk-100", "bulk-1k", "tls"];

/// The brokers, each with an unencrypted and an encrypted listener.
struct Brokers {
    ottla: Result<Broker>,
    kafka: Option<Result<Broker>>,
    certificate: Certificate,
}

impl Brokers {
    /// Returns the broker that is `server`; `None` for the floor.
    fn of(&self, server: Server) -> Result<Option<&Broker>> {
        match server {
            Server::Floor => Ok(None),
            Server::Ottla => running(&self.ottla).map(Some),
            Server::Kafka => running(self.kafka.as_ref().context("Kafka is not measured")?).map(Some),
        }
    }
}

/// Measures the cases with librdkafka on one server after the other, then those on one partition in turns.
pub fn measure(plan: &Plan<'_>, recorder: &mut Recorder<'_>) -> Result<()> {
    if !recorder.wants(&WITH_LIBRDKAFKA) && !recorder.wants(&ON_ONE_PARTITION) {
        return Ok(());
    }
    let rounds = plan.lengths.rounds;
    let variants = [
        Variant { case: "one-node", has_consumer: true, rounds },
        Variant { case: "one-node-no-consumer", has_consumer: false, rounds },
    ];
    let loads = SteadyLoads { plan, variants, jvm_warm_up: Duration::from_secs(plan.lengths.kafka_one_node_warm_up) };
    loads.on_floor(recorder, 1)?;
    let certificate = Certificate::make()?;
    let keystore = format!("ssl.keystore.location={}", certificate.keystore.display());
    let settings = [&NO_DELAYS[..], &["ssl.keystore.type=PEM", &keystore]].concat();
    let mut start_and_load = |server: Server, kafka: Option<&Path>| {
        let broker = start_shared(|| Broker::start_beside(plan.setup, kafka, "SSL", &settings));
        let node = || MeasuredServer::of(running(&broker)?);
        loads.on_broker(recorder, server, || Ok(vec![node()?]))?;
        let warm_up = kafka.map_or(WARM_UP, |_| Duration::from_secs(plan.lengths.kafka_warm_up));
        let (gigabytes, rounds) = (plan.lengths.neighbour_gigabytes, plan.lengths.neighbour_rounds);
        let load = neighbour::Plan { python: plan.python, gigabytes, warm_up, rounds };
        recorder.record("neighbour", server, || neighbour::measure(&node()?, &load))?;
        anyhow::Ok(broker)
    };
    let ottla = start_and_load(Server::Ottla, None)?;
    let kafka = plan.kafka.map(|dist| start_and_load(Server::Kafka, Some(dist))).transpose()?;
    on_one_partition(plan, recorder, &Brokers { ottla, kafka, certificate })
}

fn on_one_partition(plan: &Plan<'_>, recorder: &mut Recorder<'_>, brokers: &Brokers) -> Result<()> {
    let (servers, lengths) = (plan.servers(), plan.lengths);
    let (_process, floor) = start_floor(plan.setup)?;
    let target = |server| brokers.of(server)?.map_or_else(|| Ok(floor.clone()), MeasuredServer::of);
    let cores = SplitCores::new(servers.iter().filter_map(|&server| Some(target(server).ok()?.pid)))?;
    recorder.in_turns("one-record", servers, lengths.noisy_turns, |server, round| {
        // A higher rate lets the JVM compile this path sooner.
        let (per_second, seconds) = match (round, server) {
            (0, Server::Kafka) => (5 * PER_SECOND, lengths.kafka_warm_up),
            (0, _) => (5 * PER_SECOND, 1),
            _ => (PER_SECOND, lengths.single_seconds),
        };
        one_record(&target(server)?, round, per_second, seconds)
    })?;
    let small = SMALL.with_records(lengths.bulk_millions * 1e6);
    for (case, workload) in [("bulk-100", small), ("bulk-1k", BULK.with_bytes(lengths.bulk_gigabytes * 1e9))] {
        recorder.in_turns(case, servers, lengths.turns, |server, round| {
            bulk(&target(server)?, &format!("{case}-{round}"), &workload, lengths.reads)
        })?;
    }
    let requests = BULK.with_bytes(lengths.tls_gigabytes * 1e9).requests;
    let trust = ClientTls::trusting(&brokers.certificate)?;
    // The floor of this case starts in each round, and would inherit the load generator's core.
    drop(cores);
    recorder.in_turns("tls", servers, lengths.turns, |server, _| {
        let transfer = match brokers.of(server)? {
            Some(broker) => encryption::round(&target(server)?, broker.second_listener()?, Some(&trust), requests)?,
            None => encryption::floor_round(plan.setup, &brokers.certificate, requests)?,
        };
        Ok(vec![
            ("write", transfer.produce.cost(Unit::PerGigabyte)),
            ("read", transfer.consume.cost(Unit::PerGigabyte)),
        ])
    })
}

fn one_record(server: &MeasuredServer, round: usize, per_second: u64, seconds: u64) -> Result<Figures> {
    let topic = &format!("one-record-{round}");
    create(server, topic)?;
    let run = end_to_end_latency::run(server, topic, &HOT, per_second, seconds)?;
    delete(server, topic)?;
    let us = |share| run.latency_ns(share).map(|ns| ns as f64 / 1e3).context("too few records arrived");
    if let Some(evidence) = backlog(us(0.5)? / 1e3).filter(|_| round > 0) {
        bail!("overloaded: {evidence}");
    }
    // Seconds for a million records are microseconds for one.
    Ok(vec![("CPU us", run.cost(Unit::PerMillion)), ("p50 us", us(0.5)?), ("p99 us", us(0.99)?)])
}

fn bulk(server: &MeasuredServer, topic: &str, workload: &Workload, reads: usize) -> Result<Figures> {
    create(server, topic)?;
    server.wait_until_idle(REMOVAL)?;
    let written = producer::run(server, topic, workload)?;
    let read = |_| Ok(consumer::run(server, topic, workload)?.cost(workload.unit));
    let read = (0..reads).map(read).sum::<Result<f64>>()? / reads as f64;
    delete(server, topic)?;
    let rate = written.bytes as f64 / 1e6 / written.wall.as_secs_f64();
    Ok(vec![("write", written.cost(workload.unit)), ("read", read), ("write MB/s", rate)])
}

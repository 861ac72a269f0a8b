//! The cases on one node. Each broker is started once for all of them.

use anyhow::{Context as _, Result, bail};

use super::contents::{WITH_THREE_NODES, cases};
use super::runner::{Overload, Plan, Runner, Started};
use super::server::Server;
use super::steady_loads::ON_ONE_NODE;
use super::{disk, rates, tls};
use crate::load::setup_requests::{REMOVAL, create, delete};
use crate::load::tls_certificate::Certificate;
use crate::load::workload::{BULK, HOT, PER_SECOND, Unit, Workload};
use crate::load::{consumer, end_to_end_latency, producer};
use crate::programs::cluster::replication_cost::SMALL;
use crate::programs::everyday::brokers::NO_DELAYS;
use crate::programs::everyday::keyed_records::backlog;
use crate::programs::everyday::{WARM_UP, neighbour};
use crate::results::Figures;
use crate::servers::broker_process::Broker;
use crate::servers::floor::FloorCluster;
use crate::servers::measured_server::MeasuredServer;
use crate::servers::split_cores::SplitCores;

/// Measures the cases with real clients on one server after the other, then those on one partition in turns.
pub fn measure(plan: &Plan<'_>, runner: &mut Runner<'_>) -> Result<()> {
    ON_ONE_NODE.on_floor(plan, runner, 1)?;
    let certificate = Certificate::make()?;
    let keystore = format!("ssl.keystore.location={}", certificate.keystore.display());
    let retention = format!("log.retention.check.interval.ms={}", plan.lengths.sustained_seconds * 1000 / 20);
    let settings = [&NO_DELAYS[..], &["ssl.keystore.type=PEM", &keystore, &retention]].concat();
    let mut brokers = Started::none();
    for server in plan.brokers() {
        let mut own_cases = cases().into_iter().filter(|case| !WITH_THREE_NODES.contains(case) && *case != "start");
        if own_cases.any(|case| runner.wants(case, server)) {
            let kafka = plan.kafka.filter(|_| server == Server::Kafka);
            brokers.add(server, || Broker::start_beside(plan.setup_of(server), kafka, "SSL", &settings));
            ON_ONE_NODE.on_broker(plan, runner, server, || Ok(vec![MeasuredServer::of(brokers.of(server)?)?]))?;
        }
    }
    rates::measure(plan, runner, &brokers)?;
    let (gigabytes, rounds) = (plan.lengths.neighbour_gigabytes, plan.lengths.rounds);
    let load = neighbour::Plan { python: plan.python, gigabytes, warm_up: WARM_UP, rounds };
    for server in plan.brokers() {
        runner.record("neighbour", server, || neighbour::measure(&MeasuredServer::of(brokers.of(server)?)?, &load))?;
    }
    disk::measure(plan, runner, &brokers)?;
    on_one_partition(plan, runner, &brokers, &certificate)?;
    super::wide_requests::measure(plan, runner, &brokers)?;
    // Last, because the disk needs a while to recover from the sustained load.
    super::standard_loads::measure(plan, runner, &brokers)
}

fn on_one_partition(
    plan: &Plan<'_>,
    runner: &mut Runner<'_>,
    brokers: &Started<Broker>,
    certificate: &Certificate,
) -> Result<()> {
    let (servers, lengths) = (&plan.servers(), plan.lengths);
    let floor = FloorCluster::start_single_log(&plan.setup.dir)?;
    let target = |server| match server {
        Server::Floor => Ok(floor.servers().remove(0)),
        _ => MeasuredServer::of(brokers.of(server)?),
    };
    let cores = SplitCores::new(servers.iter().filter_map(|&server| Some(target(server).ok()?.pid)))?;
    runner.in_turns("one-record", servers, lengths.single_rounds, |server, round| {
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
        runner.in_turns(case, servers, lengths.rounds, |server, round| {
            bulk(&target(server)?, &format!("{case}-{round}"), &workload, lengths.reads)
        })?;
    }
    let workload = BULK.with_bytes(lengths.tls_gigabytes * 1e9);
    // The floor of this case starts in each round, and would inherit the load generator's core.
    drop(cores);
    runner.in_turns("tls", servers, lengths.rounds, |server, _| match server {
        Server::Floor => tls::floor_round(plan.setup, certificate, &workload),
        _ => tls::round(brokers.of(server)?, certificate, &workload),
    })
}

fn one_record(server: &MeasuredServer, round: usize, per_second: u64, seconds: u64) -> Result<Figures> {
    let topic = &format!("one-record-{round}");
    create(server, topic)?;
    let run = end_to_end_latency::run(server, topic, &HOT, per_second, seconds)?;
    delete(server, topic)?;
    let us = |share| run.latency_ns(share).map(|ns| ns as f64 / 1e3).context("too few records arrived");
    if let Some(evidence) = backlog(us(0.5)? / 1e3).filter(|_| round > 0) {
        bail!(Overload(evidence));
    }
    // Seconds for a million records are microseconds for one.
    Ok(Figures::of([("CPU", "us", run.cost(Unit::PerMillion)), ("p50", "us", us(0.5)?), ("p99", "us", us(0.99)?)]))
}

fn bulk(server: &MeasuredServer, topic: &str, workload: &Workload, reads: usize) -> Result<Figures> {
    create(server, topic)?;
    server.wait_until_idle(REMOVAL)?;
    let written = producer::run(server, topic, workload)?;
    let read = |_| Ok(consumer::run(server, topic, workload)?.cost(workload.unit));
    let read = (0..reads).map(read).sum::<Result<f64>>()? / reads as f64;
    delete(server, topic)?;
    let rate = written.bytes as f64 / 1e6 / written.wall.as_secs_f64();
    Ok(Figures::of([("write", "", written.cost(workload.unit)), ("read", "", read), ("write", "MB/s", rate)]))
}

//! Measures the CPU time of heartbeats, and the memory of groups, members and committed offsets.

use anyhow::Result;

use super::classic_members::ClassicMembers;
use super::consumer_members::ConsumerMembers;
use super::offsets;
use super::table_row::row;
use crate::report::Report;
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::{ExternalBroker, MeasuredServer};

const COLUMNS: &[&str] = &["broker", "what", "count", "figure", "unit"];
const TOPIC: &str = "costs";
const PARTITIONS: i32 = 100;
const HEARTBEATS: usize = 10_000;
const GROUPS: usize = 2_000;
const MEMBERS: usize = 1_000;

/// Measures Ottla, started with `settings`, and the running brokers `beside`. Only Ottla is also measured after a
/// restart.
pub fn run(setup: &Setup, settings: &[&str], beside: &[ExternalBroker]) -> Result<Report> {
    let mut report = Report::new("group-costs", COLUMNS).plotted(&["what", "count", "unit"], "broker", "figure");
    let mut broker = Broker::start(setup, &[settings, offsets::SETTINGS].concat())?;
    let ottla = MeasuredServer::of(&broker)?;
    for target in std::iter::once(ottla).chain(beside.iter().map(MeasuredServer::beside)) {
        target.create_topic(TOPIC, PARTITIONS);
        heartbeats(&target, &mut report)?;
        memory(&target, &mut report)?;
        offsets::commit(&target, &mut report)?;
    }
    offsets::restart(&mut broker, &mut report)?;
    Ok(report)
}

fn heartbeats(target: &MeasuredServer, report: &mut Report) -> Result<()> {
    for protocol in ["classic", "consumer"] {
        let group = format!("heartbeats-{protocol}");
        let mut send_heartbeats: Box<dyn FnMut()> = match protocol {
            "classic" => {
                let mut members = ClassicMembers::join(target, &group, TOPIC, 100, PARTITIONS);
                Box::new(move || members.heartbeats(HEARTBEATS))
            }
            _ => {
                let mut members = ConsumerMembers::join(target, &group, TOPIC, 100, PARTITIONS);
                Box::new(move || members.heartbeats(HEARTBEATS))
            }
        };
        // The first heartbeats are not measured, because they also pay for initialization.
        send_heartbeats();
        let before = target.cpu_ns()?;
        send_heartbeats();
        let cpu_ms = (target.cpu_ns()? - before) as f64 / 1e6;
        row(report, &target.name, &format!("heartbeats, {protocol}, of 100 members"), HEARTBEATS, cpu_ms, "CPU ms");
    }
    Ok(())
}

fn memory(target: &MeasuredServer, report: &mut Report) -> Result<()> {
    let kib = |bytes: u64| bytes as f64 / 1024.0;
    let before = target.resident_bytes()?;
    // Each member has its own connection, whose memory is included. The program `connections` measures connections
    // alone.
    let names: Vec<_> = (0..GROUPS).map(|at| format!("one-{at}")).collect();
    let groups = ClassicMembers::join_separately(target, &names, TOPIC);
    let with_groups = target.resident_bytes()?;
    let each = kib(with_groups.saturating_sub(before)) / GROUPS as f64;
    row(report, &target.name, "a group of one member, with its connection", GROUPS, each, "KiB");
    let members = ClassicMembers::join(target, "many-classic", TOPIC, MEMBERS, PARTITIONS);
    let with_members = target.resident_bytes()?;
    let each = kib(with_members.saturating_sub(with_groups)) / MEMBERS as f64;
    row(report, &target.name, "a classic member, with its connection", MEMBERS, each, "KiB");
    let consumers = ConsumerMembers::join(target, "many-consumer", TOPIC, MEMBERS, PARTITIONS);
    let each = kib(target.resident_bytes()?.saturating_sub(with_members)) / MEMBERS as f64;
    row(report, &target.name, "a consumer member, with its connection", MEMBERS, each, "KiB");
    drop((groups, members, consumers));
    Ok(())
}

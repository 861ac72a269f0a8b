//! Measures the CPU time of a leader and of its followers while a producer with `acks=all` writes as fast as possible,
//! beside that of three nodes of the floor.

mod call_counter;

use anyhow::{Result, ensure};

use super::nodes::{COUNT, Nodes};
use super::results::Figures;
use crate::load::cpu_meter::RunResult;
use crate::load::setup_requests::REMOVAL;
use crate::load::workload::{BULK, HOT, Kind, Unit, Workload};
use crate::load::{producer, setup_requests};
use crate::servers::broker_process::Setup;
use crate::servers::floor::{FloorCluster, Layout};
use crate::servers::measured_server::MeasuredServer;
use call_counter::CallCounter;

/// 1 GB of values of 1 KiB, in one partition.
pub const LARGE: Workload = Workload { name: "1 KiB", requests: 10_000, ..BULK };
/// Three million values of 100 B in one partition, in batches like those of a producer with default settings.
pub const SMALL: Workload =
    Workload { name: "100 B", unit: Unit::PerMillion, value_bytes: 100, batch_records: 150, requests: 20_000, ..BULK };
/// The batches of [`LARGE`], for each of 300 partitions in turn.
pub const LARGE_SPREAD: Workload = Workload { name: "1 KiB, 300 partitions", kind: SPREAD, ..LARGE };
/// The batches of [`SMALL`], for each of 300 partitions in turn.
pub const SMALL_SPREAD: Workload = Workload { name: "100 B, 300 partitions", kind: SPREAD, ..SMALL };
/// Batches with one record, of which each is sent when the one before is acknowledged.
const ONE_AT_A_TIME: Workload = Workload { name: "one batch at a time", in_flight: 1, requests: 2_000, ..HOT };

const SPREAD: Kind = Kind::Partitions { count: 300 };
const TOPIC: &str = "replicated";

/// The CPU time of one round, in the unit of its workload.
#[derive(Clone, Copy)]
pub struct Costs {
    /// The cost of the node that leads all partitions.
    pub leader: f64,
    /// The mean cost of the two other nodes.
    pub follower: f64,
}

/// Runs each workload `rounds` times on the floor and on `nodes` in turn. Returns the lowest of each cost, because
/// other load can only increase it. `quick` reduces the records to a tenth.
pub fn measure(setup: &Setup, nodes: &Nodes, rounds: usize, quick: bool) -> Result<Figures> {
    let sized = |workload: Workload| if quick { workload.tenth() } else { workload };
    let mut figures = Vec::new();
    for workload in [LARGE, SMALL, LARGE_SPREAD, SMALL_SPREAD].map(sized) {
        let both = |_| Ok((floor_round(setup, &workload)?, round(nodes, &workload)?));
        let (floors, owns): (Vec<_>, Vec<_>) = (0..rounds).map(both).collect::<Result<_>>()?;
        let [floor, own] = [floors, owns].map(|costs| least(&costs[usize::from(rounds > 2)..]));
        for (role, own, floor) in [("leader", own.leader, floor.leader), ("follower", own.follower, floor.follower)] {
            figures.extend(beside_floor(&format!("{}, {role}", workload.name), workload.unit.name(), own, floor));
        }
    }
    let workload = sized(ONE_AT_A_TIME);
    let floor = on_floor(setup, &workload, leader_calls)?;
    if let Some((own, floor)) = on_nodes(nodes, &workload, leader_calls)?.zip(floor) {
        figures.extend(beside_floor(&format!("{}, leader", workload.name), "system calls", own, floor));
    }
    Ok(figures)
}

/// Runs `workload` once on a new topic of `nodes`, whose first node leads all partitions.
pub fn round(nodes: &Nodes, workload: &Workload) -> Result<Costs> {
    on_nodes(nodes, workload, costs)
}

/// Runs `workload` once on three new nodes of the floor, of which the first leads all partitions.
pub fn floor_round(setup: &Setup, workload: &Workload) -> Result<Costs> {
    on_floor(setup, workload, costs)
}

/// A measurement of a workload on three servers, of which the first one leads.
type Measurement<T> = fn(&[MeasuredServer], &Workload) -> Result<T>;

fn on_nodes<T>(nodes: &Nodes, workload: &Workload, measurement: Measurement<T>) -> Result<T> {
    let servers = [nodes.target(1)?, nodes.target(2)?, nodes.target(3)?];
    nodes.create(TOPIC, partitions(workload), &[1, 2, 3])?;
    let result = checked(&servers, workload, measurement)?;
    setup_requests::delete(&servers[0], TOPIC)?;
    // The next run may be that of another server, which needs the cores and the memory of these files.
    servers[0].wait_until_idle(REMOVAL)?;
    Ok(result)
}

fn on_floor<T>(setup: &Setup, workload: &Workload, measurement: Measurement<T>) -> Result<T> {
    let layout = Layout { nodes: COUNT, leaders: 1, topic: TOPIC, partitions: partitions(workload) as usize };
    let floor = FloorCluster::start(&setup.dir, layout)?;
    let result = checked(&floor.servers(), workload, measurement)?;
    floor.check_replicas()?;
    Ok(result)
}

/// Runs `measurement`, and checks that all records are committed. Each partition gets a batch before, because a broker
/// may open its log, and a follower may begin to fetch it, only then.
fn checked<T>(servers: &[MeasuredServer], workload: &Workload, measurement: Measurement<T>) -> Result<T> {
    let (leader, partitions) = (&servers[0], partitions(workload));
    let first = Workload { requests: partitions as u64, ..*workload };
    leader.log_end_offsets(TOPIC, partitions)?;
    producer::send(leader, TOPIC, &first, partitions)?;
    leader.wait_until_idle(REMOVAL)?;
    let result = measurement(servers, workload)?;
    let committed = leader.log_end_offsets(TOPIC, partitions)?.iter().sum::<i64>();
    let sent = first.records() + workload.records();
    ensure!(committed as u64 == sent, "{committed} records are in the logs of {sent}");
    Ok(result)
}

fn costs(servers: &[MeasuredServer], workload: &Workload) -> Result<Costs> {
    let followers = &servers[1..];
    let used = || followers.iter().map(MeasuredServer::cpu_ns).sum::<Result<u64>>();
    let before = used()?;
    let (led, _) = producer::send(&servers[0], TOPIC, workload, partitions(workload))?;
    let (leader, cpu_ns) = (led.cost(workload.unit), (used()? - before) / followers.len() as u64);
    Ok(Costs { leader, follower: RunResult { cpu_ns, ..led }.cost(workload.unit) })
}

/// Returns the number of system calls of the leader for each request; `None` without strace.
fn leader_calls(servers: &[MeasuredServer], workload: &Workload) -> Result<Option<f64>> {
    let counter = CallCounter::attach(servers[0].pid)?;
    producer::send(&servers[0], TOPIC, workload, partitions(workload))?;
    counter.map(|counter| Ok(counter.count()? as f64 / workload.requests as f64)).transpose()
}

fn partitions(workload: &Workload) -> i32 {
    if let Kind::Partitions { count } = workload.kind { count } else { 1 }
}

fn least(costs: &[Costs]) -> Costs {
    let least = |cost: fn(&Costs) -> f64| costs.iter().map(cost).fold(f64::INFINITY, f64::min);
    Costs { leader: least(|costs| costs.leader), follower: least(|costs| costs.follower) }
}

fn beside_floor(name: &str, unit: &'static str, own: f64, floor: f64) -> Figures {
    let (of_floor, ratio) = (format!("{name} of the floor"), format!("{name} / floor"));
    vec![(name.to_owned(), unit, own), (of_floor, unit, floor), (ratio, "times", own / floor)]
}

//! Measures the CPU time of the nodes while a producer with `acks=all` writes as fast as possible, beside that of the
//! same leader without followers.

use anyhow::Result;

use super::nodes::Nodes;
use super::results::Figures;
use crate::load::cpu_meter::RunResult;
use crate::load::setup_requests::REMOVAL;
use crate::load::workload::{BULK, Unit, Workload};
use crate::load::{consumer, producer, setup_requests};
use crate::servers::measured_server::MeasuredServer;

/// 1 GB of values of 1 KiB.
const LARGE: Workload = Workload { name: "1 KiB", requests: 10_000, ..BULK };
/// Three million values of 100 B, in batches like those of a producer with default settings.
const SMALL: Workload =
    Workload { name: "100 B", unit: Unit::PerMillion, value_bytes: 100, batch_records: 150, requests: 20_000, ..BULK };

/// The costs of one round, in the unit of the workload.
struct Costs {
    leader: f64,
    followers: [f64; 2],
    /// The cost of the same records in a partition with one replica.
    alone: f64,
    /// The cost of one consumer that reads the records.
    consumer: f64,
}

/// Runs both workloads `rounds` times, and returns the lowest of each cost, because other load can only increase it.
pub fn measure(nodes: &Nodes, rounds: usize) -> Result<Figures> {
    let mut figures = Vec::new();
    for workload in [LARGE, SMALL] {
        let costs = (0..rounds).map(|_| run(nodes, &workload)).collect::<Result<Vec<_>>>()?;
        let counted = &costs[usize::from(rounds > 2)..];
        let least = |cost: fn(&Costs) -> f64| counted.iter().map(cost).fold(f64::INFINITY, f64::min);
        let (leader, alone) = (least(|costs| costs.leader), least(|costs| costs.alone));
        let consumer = least(|costs| costs.consumer);
        let all = [
            ("leader", leader),
            ("follower", least(|costs| costs.followers.iter().sum::<f64>() / 2.0)),
            ("all three nodes", least(|costs| costs.leader + costs.followers.iter().sum::<f64>())),
            ("one replica", alone),
            ("one consumer", consumer),
        ];
        let named = |text: &str| format!("{}, {text}", workload.name);
        figures.extend(all.map(|(text, cost)| (named(text), workload.unit.name(), cost)));
        figures.push((named("leader without a consumer / one replica"), "times", (leader - consumer) / alone));
    }
    Ok(figures)
}

fn run(nodes: &Nodes, workload: &Workload) -> Result<Costs> {
    const REPLICATED: &str = "replicated";
    const ALONE: &str = "alone";
    let leader = nodes.target(1)?;
    let followers = [nodes.target(2)?, nodes.target(3)?];
    nodes.create(REPLICATED, 1, &[1, 2, 3])?;
    nodes.create(ALONE, 1, &[1])?;
    leader.wait_until_idle(REMOVAL)?;
    let used =
        |followers: &[MeasuredServer; 2]| Ok::<_, anyhow::Error>([followers[0].cpu_ns()?, followers[1].cpu_ns()?]);
    let before = used(&followers)?;
    let led = producer::run(&leader, REPLICATED, workload)?;
    let after = used(&followers)?;
    let cost = |cpu_ns| {
        RunResult { cpu_ns, records: led.records, bytes: led.bytes, ..RunResult::default() }.cost(workload.unit)
    };
    let costs = Costs {
        leader: led.cost(workload.unit),
        followers: [cost(after[0] - before[0]), cost(after[1] - before[1])],
        alone: producer::run(&leader, ALONE, workload)?.cost(workload.unit),
        consumer: consumer::run(&leader, ALONE, workload)?.cost(workload.unit),
    };
    setup_requests::delete(&leader, REPLICATED)?;
    setup_requests::delete(&leader, ALONE)?;
    Ok(costs)
}

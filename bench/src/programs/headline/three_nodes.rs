//! The cases on three nodes. Each broker's cluster is started once for all of them.

use std::time::Duration;

use anyhow::Result;

use super::recorder::{Plan, Recorder, running, start_shared};
use super::results::Server;
use super::steady_loads::{SteadyLoads, Variant};
use crate::load::workload::Workload;
use crate::programs::cluster::nodes::{COUNT, Nodes};
use crate::programs::cluster::replication_cost::{self, LARGE, SMALL};
use crate::programs::everyday::brokers;

/// Measures the everyday load with and without its consumer, and the bulk writes with three replicas.
pub fn measure(plan: &Plan<'_>, recorder: &mut Recorder<'_>) -> Result<()> {
    if !recorder.wants(&["everyday", "no-consumer", "replicas-100", "replicas-1k"]) {
        return Ok(());
    }
    let lengths = plan.lengths;
    let variants = [
        Variant { case: "everyday", has_consumer: true, rounds: lengths.everyday_rounds },
        Variant { case: "no-consumer", has_consumer: false, rounds: lengths.rounds },
    ];
    let loads = SteadyLoads { plan, variants, jvm_warm_up: Duration::from_secs(lengths.kafka_three_nodes_warm_up) };
    loads.on_floor(recorder, COUNT)?;
    let ottla = start_shared(|| brokers::start_three(plan.setup, None));
    loads.on_broker(recorder, Server::Ottla, || running(&ottla)?.targets())?;
    // Kafka starts only now, because even its idle nodes would disturb the latencies above.
    let kafka = plan.kafka.map(|dist| start_shared(|| brokers::start_three(plan.setup, Some(dist))));
    if let Some(kafka) = &kafka {
        loads.on_broker(recorder, Server::Kafka, || running(kafka)?.targets())?;
    }
    let small = SMALL.with_records(lengths.replicated_millions * 1e6);
    let large = LARGE.with_bytes(lengths.replicated_gigabytes * 1e9);
    let on = |nodes: &Result<Nodes>, workload: &Workload| replication_cost::round(running(nodes)?, workload);
    for (case, workload) in [("replicas-100", small), ("replicas-1k", large)] {
        recorder.in_turns(case, plan.servers(), lengths.noisy_turns, |server, _| {
            let costs = match (server, &kafka) {
                (Server::Floor, _) => replication_cost::floor_round(plan.setup, &workload)?,
                (Server::Kafka, Some(kafka)) => on(kafka, &workload)?,
                _ => on(&ottla, &workload)?,
            };
            Ok(vec![("leader", costs.leader), ("follower", costs.follower)])
        })?;
    }
    Ok(())
}

//! Measures how much more CPU time the same batches cost on many partitions than on one.

use anyhow::{Result, ensure};

use crate::load::cpu_meter::RunResult;
use crate::load::producer;
use crate::load::setup_requests::create;
use crate::load::workload::Workload;
use crate::servers::measured_server::MeasuredServer;

/// The minimum number of requests that are sent before the measurement, to warm up the server.
const WARM_LEAST: u64 = 1_000;

/// Measures the CPU time that the server needs for the workload on a topic with `partitions` partitions, with a request
/// to each partition in turn. Each partition gets a request before the measurement, because a broker may open its log
/// only then.
pub fn run(server: &MeasuredServer, topic: &str, workload: &Workload, partitions: i32) -> Result<RunResult> {
    if server.is_floor() {
        create(server, topic)?;
    } else {
        server.create_topic(topic, partitions);
    }
    server.log_end_offsets(topic, partitions)?;
    let warm = Workload { requests: WARM_LEAST.max(partitions as u64), ..*workload };
    producer::send(server, topic, &warm, partitions)?;
    let (run, _) = producer::send(server, topic, workload, partitions)?;
    let (there, sent) =
        (server.log_end_offsets(topic, partitions)?.iter().sum::<i64>(), warm.records() + workload.records());
    ensure!(there as u64 == sent, "{there} records are in the logs of {sent}");
    Ok(run)
}

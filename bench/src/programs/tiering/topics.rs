//! Fills and reads the partition with the old records.

use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use harness::calls::topic_name;
use harness::connection::Connection;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{BrokerId, ListOffsetsRequest};

use crate::load::consumer::Consumer;
use crate::load::workload::Workload;
use crate::load::{producer, setup_requests};
pub use crate::programs::headline::cold_reads::COLD;
use crate::servers::broker_process::{Broker, Setup};
use crate::servers::measured_server::MeasuredServer;

/// The time after which a case stops waiting for uploads or records, and fails.
pub const PATIENCE: Duration = Duration::from_secs(300);
/// The timestamp with which ListOffsets asks for the local start (KIP-405).
const EARLIEST_LOCAL: i64 = -4;

/// Returns the setup of brokers that have the store `url`, and upload and release segments promptly.
pub fn with_store(setup: &Setup, url: &str) -> Setup {
    let store = format!("ottla.tier.url={url}");
    let settings = [&store, "remote.log.manager.task.interval.ms=500", "log.segment.delete.delay.ms=0"];
    Setup { settings: [&setup.settings[..], &settings.map(str::to_owned)].concat(), ..setup.clone() }
}

/// Returns the configs of a topic that keeps `local_bytes` on the disks if it is tiered.
pub fn configs<'a>(is_tiered: bool, segment_bytes: &'a str, local_bytes: &'a str) -> Vec<(&'a str, &'a str)> {
    let mut configs = vec![("segment.bytes", segment_bytes), ("min.insync.replicas", "1")];
    if is_tiered {
        configs.extend([("remote.storage.enable", "true"), ("local.retention.bytes", local_bytes)]);
    }
    configs
}

/// Starts a broker, writes `workload` to a tiered topic, and waits until only the store has those records.
pub fn start_filled(setup: &Setup, segment_bytes: u64, workload: &Workload) -> Result<Broker> {
    let broker = Broker::start(setup, &[])?;
    let server = MeasuredServer::of(&broker)?;
    setup_requests::create_with(&server, COLD, &configs(true, &segment_bytes.to_string(), "0"))?;
    producer::run(&server, COLD, workload)?;
    await_local_start(&server, workload.records())?;
    Ok(broker)
}

/// Waits until the local start has reached `offset`, and returns it.
pub fn await_local_start(server: &MeasuredServer, offset: u64) -> Result<i64> {
    let partition = ListOffsetsPartition::default().with_timestamp(EARLIEST_LOCAL);
    let topic = ListOffsetsTopic::default().with_name(topic_name(COLD)).with_partitions(vec![partition]);
    let request = ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(vec![topic]);
    let mut connection = Connection::to(&server.address);
    testkit::poll_ok(PATIENCE, || {
        let start = connection.call(8, &request).topics[0].partitions[0].offset;
        ensure!(start >= offset as i64, "the local start has reached only {start} of {offset}");
        Ok(start)
    })
}

/// Reads the records with these `offsets` over a new connection.
pub fn read(server: &MeasuredServer, offsets: Range<u64>) -> Result<()> {
    let (mut consumer, begin) = (Consumer::open(server, COLD)?, Instant::now());
    consumer.offset = offsets.start as i64;
    while consumer.offset < offsets.end as i64 {
        ensure!(begin.elapsed() < PATIENCE, "a consumer of {offsets:?} has reached only {}", consumer.offset);
        consumer.fetch_headers()?;
    }
    Ok(())
}

//! Measures committed offsets: their CPU time and memory, and the start of a broker that has many.

use std::time::Instant;

use anyhow::{Result, ensure};
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use kafka_protocol::messages::{GroupId, OffsetCommitRequest, OffsetFetchRequest};

use super::classic_members::{find_coordinator, text};
use super::table_row::row;
use crate::protocol_client::calls::topic_name;
use crate::protocol_client::raw::Connection;
use crate::report::Report;
use crate::servers::broker_process::{Broker, PATIENCE};
use crate::servers::measured_server::MeasuredServer;

/// The settings with which Ottla compacts the committed offsets soon.
pub const SETTINGS: &[&str] = &["--set", "offsets.topic.segment.bytes=1048576", "--set", "log.cleaner.backoff.ms=100"];
/// The number of committed offsets of each group, and the number of groups.
const OFFSETS: (i32, usize) = (1_000, 1_000);
/// The number of times that each offset is committed. A compaction leaves the last record.
const COMMITS: usize = 10;

fn group(at: usize) -> GroupId {
    GroupId(text(&format!("offsets-{at}")))
}

/// Commits offsets, and measures the CPU time and the memory of each.
pub fn commit(target: &MeasuredServer, report: &mut Report) -> Result<()> {
    let (partitions, groups) = OFFSETS;
    let mut connection = Connection::to(&target.address);
    connection.create_topic("many-partitions", partitions);
    find_coordinator(&mut connection, "offsets-0");
    let partition = |partition| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(partition)
            .with_committed_offset(i64::from(partition))
    };
    let topic = OffsetCommitRequestTopic::default()
        .with_name(topic_name("many-partitions"))
        .with_partitions((0..partitions).map(partition).collect());
    let (before, memory) = (target.cpu_ns()?, target.resident_bytes()?);
    let mut commit_all = || {
        (0..groups).try_for_each(|at| {
            let request = OffsetCommitRequest::default()
                .with_group_id(group(at))
                .with_generation_id_or_member_epoch(-1)
                .with_topics(vec![topic.clone()]);
            let response = connection.call(8, &request);
            ensure!(response.topics[0].partitions.iter().all(|partition| partition.error_code == 0), "a commit failed");
            Ok(())
        })
    };
    commit_all()?;
    let count = partitions as usize * groups;
    let cpu_us = (target.cpu_ns()? - before) as f64 / 1e3 / count as f64;
    row(report, &target.name, "an offset committed, 1,000 at a time", count, cpu_us, "CPU us");
    let bytes = target.resident_bytes()?.saturating_sub(memory) as f64 / count as f64;
    row(report, &target.name, "an offset in memory", count, bytes, "bytes");
    (1..COMMITS).try_for_each(|_| commit_all())
}

/// Kills the broker when it has compacted the offsets, starts it again, and measures the time from the start of the
/// process until the broker returns the committed offsets of all groups.
pub fn restart(broker: &mut Broker, report: &mut Report) -> Result<()> {
    MeasuredServer::of(broker)?.wait_until_idle(PATIENCE)?;
    broker.kill()?;
    let begin = Instant::now();
    broker.restart()?;
    let ready = begin.elapsed();
    let mut connection = Connection::open(broker);
    let deadline = begin + PATIENCE;
    for at in 0..OFFSETS.1 {
        loop {
            let group = OffsetFetchRequestGroup::default().with_group_id(group(at)).with_topics(None);
            let response = connection.call(8, &OffsetFetchRequest::default().with_groups(vec![group]));
            if response.groups[0].error_code == 0 {
                let count: usize = response.groups[0].topics.iter().map(|topic| topic.partitions.len()).sum();
                ensure!(count == OFFSETS.0 as usize, "{count} offsets of a group");
                break;
            }
            ensure!(Instant::now() < deadline, "the offsets are not loaded");
        }
    }
    let count = OFFSETS.0 as usize * OFFSETS.1;
    row(report, "ottla", "start after kill -9 until ready", count, ready.as_secs_f64() * 1e3, "ms");
    row(
        report,
        "ottla",
        "until the offsets of all groups are returned",
        count,
        begin.elapsed().as_secs_f64() * 1e3,
        "ms",
    );
    Ok(())
}

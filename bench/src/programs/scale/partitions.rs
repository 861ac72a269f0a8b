//! Measures how much memory and how many file descriptors an idle partition takes in a broker.

use std::time::Instant;

use anyhow::Result;

use super::setup::{Brokers, Figures};
use crate::load::topic_fill;
use crate::load::topic_fill::{BatchTemplate, now_ms};
use crate::protocol_client::raw::Connection;
use crate::servers::broker_process::Broker;
use crate::servers::measured_server::MeasuredServer;

/// Measures the memory and the open files that idle partitions take in each broker, for each number of partitions from
/// the options: when they are new, after one write to each, and after a restart.
pub fn run(brokers: &Brokers<'_>, table: &mut Figures) -> Result<()> {
    for &count in &brokers.options.partitions {
        let max = brokers.options.kafka_partitions_max;
        brokers.each(&[], |broker| {
            if broker.name() == "kafka" && count > max {
                eprintln!("partitions: Kafka is measured with at most {max} partitions, not with {count}");
                return Ok(());
            }
            case(broker, count, table)
        })?;
    }
    Ok(())
}

fn case(mut broker: Broker, count: usize, table: &mut Figures) -> Result<()> {
    drop(Connection::open(&broker).topics());
    let (memory, descriptors) = (broker.resident_bytes()?, broker.descriptors()?);
    let mut note = |broker: &Broker, state: &str| -> Result<()> {
        let each = |now: u64, before: u64| now.saturating_sub(before) as f64 / count as f64;
        let kib = each(broker.resident_bytes()?, memory) / 1024.0;
        table.note(&format!("partitions, {state}"), count as u64, broker, kib, "KiB each");
        let each = each(broker.descriptors()?, descriptors);
        table.note(&format!("partitions, {state}"), count as u64, broker, each, "descriptors each");
        Ok(())
    };
    let topics = topic_fill::topics(count);
    let begin = Instant::now();
    let mut connection = Connection::open(&broker);
    topics.iter().for_each(|(name, count)| connection.create_topic(name, *count));
    let target = MeasuredServer::of(&broker)?;
    topics.iter().try_for_each(|(name, count)| target.log_end_offsets(name, *count).map(drop))?;
    let created = begin.elapsed();
    note(&broker, "created")?;
    let batch = BatchTemplate::of(1).at(now_ms());
    let targets = topic_fill::partitions_of(&topics).map(|(topic, partition)| (topic, partition, batch.clone()));
    topic_fill::send(&mut connection, targets)?;
    note(&broker, "each written once")?;
    let stopped = broker.stop()?;
    let begin = Instant::now();
    broker.restart()?;
    let target = MeasuredServer::of(&broker)?;
    topics.iter().try_for_each(|(name, count)| target.log_end_offsets(name, *count).map(drop))?;
    let started = begin.elapsed();
    note(&broker, "after a restart")?;
    for (what, time) in [("create all", created), ("clean stop", stopped), ("start until all are led", started)] {
        table.note(&format!("partitions, {what}"), count as u64, &broker, time.as_secs_f64(), "s");
    }
    Ok(())
}

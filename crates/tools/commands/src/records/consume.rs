//! `ottla consume`: prints records, one line each.

mod args;
mod decoding;
mod format;
mod group;
mod last_records;
mod latest;
mod open_transactions;
mod queue;
mod search;
mod stdout_writer;

use std::io::{self, BufWriter, Write};

use admin::records::start_position::StartPosition;
use client::{Client, ConsumerConfig, PartitionIndex, Reset, Start, TopicPartition};

use crate::command_error::CommandError;
use crate::connection::options::ConnectionArgs;
use crate::output::OutputFormat;
pub use args::ConsumeArgs;
use decoding::RecordDecoding;
use open_transactions::HeldBack;

/// Prints records of the topics until the end of the partitions, the largest number of records, or Ctrl-C.
/// Without a group, fails at the end if an open transaction has held records back.
pub async fn run(args: ConsumeArgs, connect: &ConnectionArgs, output: OutputFormat) -> Result<(), CommandError> {
    let (formatter, mut search) = (args.formatter(output)?, args.search()?);
    let mut partitions: Vec<PartitionIndex> = args.partition.iter().copied().map(PartitionIndex).collect();
    partitions.sort_unstable();
    partitions.dedup();
    if let Some(group) = args.group.as_ref().or(args.queue.as_ref()) {
        args.progress_loss.check(group)?;
    }
    if let Some(name) = &args.group {
        return group::run(&args, name, &formatter, search, connect).await;
    }
    if let Some(name) = &args.queue {
        return queue::run(&args, name, &formatter, connect).await;
    }
    let isolation = args.isolation();
    let config = ConsumerConfig { until_end: !args.follow, reset: Reset::Fail, isolation, ..ConsumerConfig::default() };
    let (client, registry) = connect.client_and_registry().await?;
    let mut decoding = RecordDecoding::new(args.decoding(&formatter), registry);
    let mut consumer = client.consumer(config);
    let partitions = (!partitions.is_empty()).then_some(&*partitions);
    let held = wait_for_transactions(&client, partitions, &args).await?;
    if args.latest {
        latest::print(&client, &args, partitions, (&formatter, &mut search, &mut decoding)).await?;
        return open_transactions::require_none(&client.admin(), &held).await;
    }
    for topic in &args.topics {
        match args.from {
            StartPosition::At(start) => consumer.assign(topic, partitions, start).await?,
            StartPosition::Last(count) => {
                for (partition, start) in last_records::starts(&client, topic, partitions, count, isolation).await? {
                    consumer.assign(topic, Some(&[partition]), Start::Offset(start)).await?;
                }
            }
        }
    }
    consumer.skip_outside(args.times());
    let mut out = BufWriter::with_capacity(256 << 10, io::stdout().lock());
    while search.matched() < args.max.unwrap_or(u64::MAX) {
        let record = match consumer.next_now() {
            Some(record) => Some(record),
            None => {
                // No record is waiting, so this is the time to show the earlier ones.
                out.flush()?;
                if !args.follow {
                    search.show_progress();
                }
                consumer.next().await?
            }
        };
        let Some(record) = record else { break };
        if let Some(decoded) = search.take(&record, &mut decoding).await? {
            formatter.write(&mut out, &record, &decoded)?;
        }
    }
    out.flush()?;
    search.report("");
    if args.max == Some(search.matched()) {
        return Ok(());
    }
    let unread = |held: HeldBack| consumer.position(&held.partition).and_then(|position| held.after(position));
    let unread: Vec<HeldBack> = held.into_iter().filter_map(unread).collect();
    open_transactions::require_none(&client.admin(), &unread).await
}

/// Waits briefly for the open transactions in the `chosen` partitions of the topics, or in all of them. Returns what
/// they still hold back, and fails if the offset of `--from` lies in it.
async fn wait_for_transactions(
    client: &Client,
    chosen: Option<&[PartitionIndex]>,
    args: &ConsumeArgs,
) -> Result<Vec<HeldBack>, CommandError> {
    if matches!(args.from, StartPosition::At(Start::End) | StartPosition::Last(0)) {
        return Ok(Vec::new());
    }
    let admin = &client.admin();
    let topics: Vec<&str> = args.topics.iter().map(String::as_str).collect();
    let mut partitions = Vec::new();
    // The assignment reports a topic or partition that doesn't exist.
    for (topic, described) in admin.describe_topics(&topics).await? {
        let indexes = described.iter().flat_map(|described| &described.partitions).map(|partition| partition.index);
        let indexes = indexes.filter(|index| chosen.is_none_or(|chosen| chosen.contains(index)));
        partitions.extend(indexes.map(|partition| TopicPartition { topic: topic.clone(), partition }));
    }
    let held = open_transactions::wait_for_end(client, &partitions, args).await?;
    // The consumer would say that the partition has no such offset.
    if let StartPosition::At(Start::Offset(start)) = args.from
        && held.iter().any(|held| held.offsets.start < start && start <= held.offsets.end)
    {
        open_transactions::require_none(admin, &held).await?;
    }
    Ok(held)
}

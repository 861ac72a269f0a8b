//! `ottla consume --latest`: prints the present value of each key, one partition after the other.

use std::io::{self, BufWriter, Write};

use admin::records::latest::{KEYS_MAX, LatestRecords};
use admin::records::split_keys::SplitKeys;
use client::{Client, PartitionIndex, RequestError, TopicPartition};

use super::args::ConsumeArgs;
use super::decoding::RecordDecoding;
use super::format::RecordFormatter;
use super::search::RecordSearch;
use crate::command_error::CommandError;

/// Prints the present values in the `chosen` partitions of the topics, or in all of them, that match the search.
pub async fn print(
    client: &Client,
    args: &ConsumeArgs,
    chosen: Option<&[PartitionIndex]>,
    (formatter, search, decoding): (&RecordFormatter, &mut RecordSearch, &mut RecordDecoding),
) -> Result<(), CommandError> {
    let names: Vec<&str> = args.topics.iter().map(String::as_str).collect();
    let mut topics = Vec::new();
    for (topic, described) in client.admin().describe_topics(&names).await? {
        let all = described.map_err(RequestError::from)?.partitions.into_iter().map(|partition| partition.index);
        topics.push((topic, chosen.map_or_else(|| all.collect(), <[_]>::to_vec)));
    }

    let mut out = BufWriter::with_capacity(256 << 10, io::stdout().lock());
    let max = args.max.unwrap_or(u64::MAX);
    for (topic, partitions) in topics {
        let mut split_keys = (partitions.len() > 1).then(|| SplitKeys::new(KEYS_MAX));
        for partition in partitions {
            let partition = TopicPartition { topic: topic.clone(), partition };
            let mut latest = LatestRecords::new(client, partition, args.isolation());
            while search.matched() < max
                && let Some(record) = latest.next(split_keys.as_mut()).await?
            {
                if let Some(decoded) = search.take(&record, decoding).await? {
                    formatter.write(&mut out, &record, &decoded)?;
                }
            }
            out.flush()?;
        }

        if let Some(warning) = split_keys.and_then(|split_keys| split_keys.warning(&topic)) {
            // A closed stderr must not fail the command.
            let _ = writeln!(io::stderr(), "warning: {warning}");
        }
    }
    search.report("");
    Ok(())
}

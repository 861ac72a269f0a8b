//! `ottla consume --latest`: prints the present value of each key, one partition after the other.

use std::io::{self, BufWriter, Write};

use admin::records::latest::LatestRecords;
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
    let (names, mut partitions) = (Vec::from_iter(args.topics.iter().map(String::as_str)), Vec::new());
    for (topic, described) in client.admin().describe_topics(&names).await? {
        let all = described.map_err(RequestError::from)?.partitions.into_iter().map(|partition| partition.index);
        let indexes = chosen.map_or_else(|| all.collect(), <[_]>::to_vec);
        partitions.extend(indexes.into_iter().map(|partition| TopicPartition { topic: topic.clone(), partition }));
    }
    let (mut out, max) = (BufWriter::with_capacity(256 << 10, io::stdout().lock()), args.max.unwrap_or(u64::MAX));
    for partition in partitions {
        let mut latest = LatestRecords::new(client, partition, args.isolation());
        while search.matched() < max
            && let Some(record) = latest.next().await?
        {
            if let Some(decoded) = search.take(&record, decoding).await? {
                formatter.write(&mut out, &record, &decoded)?;
            }
        }
        out.flush()?;
    }
    search.report("");
    Ok(())
}

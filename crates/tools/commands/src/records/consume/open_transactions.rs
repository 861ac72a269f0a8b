//! Open transactions, at which a reader of committed records stops before the end of a partition.

use std::collections::HashMap;
use std::ops::Range;
use std::time::Duration;

use client::{
    Admin, Client, ConsumerConfig, Isolation, Offset, OffsetSpec, OpenTransaction, RequestError, Start, TimeRange,
    TopicPartition,
};
use tokio::time::{Instant, sleep, timeout};

use super::args::ConsumeArgs;
use crate::command_error::CommandError;

/// The longest wait for open transactions to end, and the time between two checks.
const LONGEST_WAIT: Duration = Duration::from_secs(3);
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The longest search for the transactional ids. The offsets are reported without them, too.
const NAMING_TIMEOUT: Duration = Duration::from_secs(3);

/// The offsets of a partition that the command is to read, but that an open transaction holds back.
pub struct HeldBack {
    pub partition: TopicPartition,
    /// From the first offset of the transaction to the end at which the command stops.
    pub offsets: Range<Offset>,
}

impl HeldBack {
    /// Returns the part that a reader at `position` has not read; `None` if it has reached the end.
    pub fn after(self, position: Offset) -> Option<HeldBack> {
        let offsets = position.max(self.offsets.start)..self.offsets.end;
        (!offsets.is_empty()).then_some(HeldBack { offsets, ..self })
    }
}

/// Waits briefly for the transactions that are open in `partitions` now, and returns what they still hold back.
/// Transactions that begin meanwhile don't count, so that a busy producer delays nothing.
pub async fn wait_for_end(
    client: &Client,
    partitions: &[TopicPartition],
    args: &ConsumeArgs,
) -> Result<Vec<HeldBack>, CommandError> {
    if args.follow || args.isolation() == Isolation::ReadUncommitted || partitions.is_empty() {
        return Ok(Vec::new());
    }
    let deadline = Instant::now() + LONGEST_WAIT;
    let admin = &client.admin();
    let mut ends = look_up(admin, partitions, OffsetSpec::Latest, Isolation::ReadUncommitted).await?;
    if args.until.is_some() {
        for (partition, stable) in look_up(admin, partitions, OffsetSpec::Latest, Isolation::ReadCommitted).await? {
            if let Some(end) = ends.get_mut(&partition) {
                *end = end_of_wanted(client, &partition, stable..*end, args.times()).await?;
            }
        }
    }

    let mut waiting = partitions.to_vec();
    loop {
        let stable = look_up(admin, &waiting, OffsetSpec::Latest, Isolation::ReadCommitted).await?;
        let held_back = |partition: TopicPartition| {
            let offsets = *stable.get(&partition)?..*ends.get(&partition)?;
            (!offsets.is_empty()).then_some(HeldBack { partition, offsets })
        };
        let held: Vec<HeldBack> = waiting.into_iter().filter_map(held_back).collect();
        if held.is_empty() || Instant::now() >= deadline {
            return Ok(held);
        }
        waiting = held.into_iter().map(|held| held.partition).collect();
        sleep(CHECK_INTERVAL).await;
    }
}

/// Returns the offset after the last record in `offsets` whose timestamp lies in `times`, committed or not. Returns
/// the start of `offsets` if there is none.
async fn end_of_wanted(
    client: &Client,
    partition: &TopicPartition,
    offsets: Range<Offset>,
    times: TimeRange,
) -> Result<Offset, CommandError> {
    let mut end = offsets.start;
    if offsets.is_empty() {
        return Ok(end);
    }

    let mut consumer = client.consumer(ConsumerConfig { until_end: true, ..ConsumerConfig::default() });
    consumer.assign(&partition.topic, Some(&[partition.partition]), Start::Offset(offsets.start)).await?;
    consumer.skip_outside(times);
    while let Some(record) = consumer.next().await?
        && record.offset < offsets.end
    {
        end = record.offset + 1;
    }
    Ok(end)
}

/// Returns the offset that `spec` means for each of the partitions that has one.
pub async fn look_up(
    admin: &Admin,
    partitions: &[TopicPartition],
    spec: OffsetSpec,
    isolation: Isolation,
) -> Result<HashMap<TopicPartition, Offset>, RequestError> {
    let specs: Vec<_> = partitions.iter().map(|partition| (partition.clone(), spec)).collect();
    let mut offsets = HashMap::new();
    for (partition, found) in admin.list_offsets_as(&specs, isolation).await? {
        offsets.extend(found?.offset.map(|offset| (partition, offset)));
    }
    Ok(offsets)
}

/// Fails if records are held back, because a script would take the output for all that the partitions have.
pub async fn require_none(admin: &Admin, held: &[HeldBack]) -> Result<(), CommandError> {
    let hint = "the output lacks these offsets. Run the command again when the transaction has ended, or add \
                --follow or --read-uncommitted; `ottla txn list --topic TOPIC` shows open transactions";
    let failures = describe(admin, held).await.into_iter().map(|text| CommandError::failed(text).with_hint(Some(hint)));
    CommandError::of_all(failures)
}

/// Returns a sentence for each partition, with the transaction's name as far as the user may know it.
pub async fn describe(admin: &Admin, held: &[HeldBack]) -> Vec<String> {
    if held.is_empty() {
        return Vec::new();
    }
    let open = timeout(NAMING_TIMEOUT, open_transactions(admin, held)).await.unwrap_or_default();
    let listed = timeout(NAMING_TIMEOUT, admin.list_transactions()).await.ok().and_then(Result::ok).unwrap_or_default();
    let name = |open: &OpenTransaction| match listed.iter().find(|listed| listed.producer_id == open.producer_id) {
        Some(listed) => format!("the open transaction of `{}`", listed.transactional_id),
        None => format!("the open transaction of producer {}", open.producer_id),
    };
    let sentence = |HeldBack { partition, offsets }: &HeldBack| {
        let first = open.iter().find(|open| open.partition == *partition && open.start_offset <= offsets.start);
        let name = first.map_or_else(|| "an open transaction".to_owned(), name);
        match (offsets.start.0, offsets.end.0 - 1) {
            (first, last) if first == last => format!("{name} holds back offset {first} of {partition}"),
            (first, last) => format!("{name} holds back offsets {first} to {last} of {partition}"),
        }
    };
    held.iter().map(sentence).collect()
}

/// Returns the open transactions of the topics in `held`, by partition and offset. Leaves out a topic that fails.
async fn open_transactions(admin: &Admin, held: &[HeldBack]) -> Vec<OpenTransaction> {
    let mut topics: Vec<&str> = held.iter().map(|held| held.partition.topic.as_str()).collect();
    topics.sort_unstable();
    topics.dedup();
    let mut open = Vec::new();
    for topic in admin.describe_topics(&topics).await.into_iter().flatten().filter_map(|(_, topic)| topic.ok()) {
        open.extend(admin.open_transactions(&topic).await.unwrap_or_default());
    }
    open
}

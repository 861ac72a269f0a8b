//! The records in ranges of offsets. Transaction markers, aborted transactions and compaction take offsets too, so
//! only the batches show which record comes next, and how many follow.

use std::collections::HashMap;
use std::ops::Range;
use std::time::Duration;

use futures_util::future::try_join_all;
use net::outgoing::Connection;
use record::{Batch, DecompressionLimits};
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic};

use super::Survey;
use super::groups::{OffsetRange, PartitionProgress};
use super::offsets::{by_leader, leader_of};
use super::requests::Role;
use crate::consumer::{LAST_BY_NAME, whole_batches};
use crate::{
    BrokerId, Client, Isolation, Offset, Operation, PartitionBatches, RequestError, Timestamp, TopicPartition,
};

/// The sizes of the fetches that search for a first record, in bytes. The first one reaches past a few transaction
/// markers, the others past aborted transactions. A larger batch comes whole.
const SEARCH_BYTES: [usize; 3] = [1 << 10, 64 << 10, 1 << 20];
/// The number of fetches with the last of these sizes after which a search ends.
const LARGE_SEARCHES_MAX: usize = 32;

/// The first record of a partition that a group has not read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FirstUnread {
    /// The offset of the record.
    pub offset: Offset,
    /// The timestamp of the record.
    pub timestamp: Timestamp,
    /// `true` if an open transaction keeps the record from consumers of committed records.
    pub is_held: bool,
}

/// The records in a range of offsets, as far as a survey has read it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RangeContent {
    /// The first record that is not aborted; `None` if none was found.
    pub first: Option<FirstUnread>,
    /// The first aborted record, if it comes before `first`. Consumers of uncommitted records get it.
    pub first_aborted: Option<FirstUnread>,
    /// The number of records that all consumers get.
    pub committed: u64,
    /// The number of records in aborted transactions.
    pub aborted: u64,
    /// The number of offsets that were not read, or that an open transaction holds back.
    pub uncounted: u64,
}

impl RangeContent {
    /// Returns the largest number of records that a consumer can get from the range.
    pub fn records_max(&self) -> u64 {
        self.committed.saturating_add(self.aborted).saturating_add(self.uncounted)
    }

    fn unread(offsets: &Range<Offset>) -> RangeContent {
        RangeContent { uncounted: length(offsets), ..RangeContent::default() }
    }
}

impl Survey {
    /// Returns the content of each of `ranges`. Reads the first `ranges_max` that have offsets up to their first
    /// records, and counts the records in about `counted_bytes` of all. Skips topics that the client may not read.
    pub async fn examine(
        &mut self,
        ranges: &[OffsetRange],
        ranges_max: usize,
        counted_bytes: usize,
    ) -> Vec<RangeContent> {
        let mut contents = Vec::from_iter(ranges.iter().map(|(_, offsets)| RangeContent::unread(offsets)));
        let Ok(readable) = self.readable(ranges, ranges_max).await else { return contents };
        let share = counted_bytes / readable.len().max(1);
        let leader = |(named, _): &OffsetRange| leader_of(&self.topics, (&named.topic, named.partition));
        let led = by_leader(readable.into_iter().map(|place| (leader(&ranges[place]), place)));
        let ask = |client, leader, places| ask_leader(client, leader, ranges, Vec::as_slice(places), share);
        for (places, found) in self.requests.ask_each(Role::Leader, &led, ask).await {
            places.iter().zip(found).for_each(|(&place, content)| contents[place] = content);
        }
        contents
    }

    /// Returns the first unread record of each of `partitions`, which this survey has returned. Each costs a fetch of
    /// one batch. Leaves out partitions in which no record is found, and topics that the client may not read.
    pub async fn first_unread(&mut self, partitions: &[&PartitionProgress]) -> HashMap<TopicPartition, FirstUnread> {
        let ranges = Vec::from_iter(partitions.iter().filter_map(|progress| progress.unread()));
        let contents = self.examine(&ranges, ranges.len(), 0).await;
        ranges.into_iter().zip(contents).filter_map(|((named, _), content)| Some((named, content.first?))).collect()
    }

    /// Returns the places of the first `ranges` that have offsets, in topics that the client may read. A fetch that is
    /// refused would be audited as a denial.
    async fn readable(&mut self, ranges: &[OffsetRange], count_max: usize) -> Result<Vec<usize>, RequestError> {
        let mut places = Vec::from_iter((0..ranges.len()).filter(|&place| !ranges[place].1.is_empty()).take(count_max));
        let mut topics = Vec::from_iter(places.iter().map(|&place| ranges[place].0.topic.as_str()));
        topics.sort_unstable();
        topics.dedup();
        if topics.iter().any(|topic| !self.topics.contains_key(*topic)) {
            self.load_topics(Some(&topics)).await?;
        }
        if !topics.is_empty() {
            let admin = self.requests.client.admin();
            let denied =
                self.requests.in_time("the topics", admin.unauthorized_topics(&topics, Operation::Read)).await?;
            places.retain(|&place| !denied.contains(&ranges[place].0.topic));
        }
        Ok(places)
    }
}

async fn ask_leader(
    client: Client,
    leader: BrokerId,
    ranges: &[OffsetRange],
    places: &[usize],
    counted_bytes: usize,
) -> Result<Vec<RangeContent>, RequestError> {
    let connection = client.broker_connection(leader).await?;
    // Only the first partition of a fetch is sure to get a batch, so each range has requests of its own.
    try_join_all(places.iter().map(|&place| read(&connection, &ranges[place], counted_bytes))).await
}

async fn read(connection: &Connection, range: &OffsetRange, mut budget: usize) -> Result<RangeContent, RequestError> {
    let (partition, mut walk) = (&range.0, RangeWalk { left: range.1.clone(), content: RangeContent::default() });
    let [small @ .., large] = SEARCH_BYTES;
    let mut searches = small.into_iter().chain([large; LARGE_SEARCHES_MAX]);
    while !walk.left.is_empty() {
        let max_bytes = searches.next().filter(|_| walk.content.first.is_none()).unwrap_or(0).max(budget);
        let from = walk.left.start;
        let Some(fetched) = fetch(connection, partition, from, Isolation::ReadCommitted, max_bytes).await? else {
            break;
        };
        walk.left.end = walk.left.end.min(fetched.high_watermark);
        if fetched.read.batches.is_empty() && from >= fetched.last_stable && !walk.left.is_empty() {
            if walk.content.first.is_none()
                && let Some(held) = fetch(connection, partition, from, Isolation::ReadUncommitted, 1).await?
            {
                let mut beyond = RangeWalk { left: walk.left.clone(), content: RangeContent::default() };
                beyond.take(&held.read);
                walk.content.first = beyond.content.first.map(|first| FirstUnread { is_held: true, ..first });
            }
            break;
        }
        walk.take(&fetched.read);
        budget = budget.saturating_sub(fetched.read.bytes.len());
        if walk.left.start == from {
            break;
        }
    }
    Ok(RangeContent { uncounted: length(&walk.left), ..walk.content })
}

/// The part of a range that is left to read, and the records before it.
struct RangeWalk {
    left: Range<Offset>,
    content: RangeContent,
}

impl RangeWalk {
    /// Passes the batches in `read`, up to the first one that is damaged.
    fn take(&mut self, read: &PartitionBatches) {
        for span in &read.batches {
            let batch = Batch::parse(&read.bytes[span.bytes.clone()]).ok().filter(Batch::crc_ok);
            if self.left.is_empty() || batch.and_then(|batch| self.add(&batch, span.is_visible)).is_none() {
                return;
            }
            self.left.start = self.left.start.max(span.offsets.end);
        }
    }

    /// Adds the records of `batch` that lie in the range. Returns `None` if they can't be decoded.
    fn add(&mut self, batch: &Batch<'_>, is_committed: bool) -> Option<()> {
        let (header, content) = (batch.header(), &mut self.content);
        if header.attributes.is_control() {
            return Some(());
        }
        let wants_first = content.first.is_none() && (is_committed || content.first_aborted.is_none());
        let is_inside = self.left.start <= header.base_offset && header.next_offset() <= self.left.end;
        let (mut count, mut first) = (u64::try_from(header.record_count).ok()?, None);
        if wants_first || !is_inside {
            count = 0;
            for record in batch.records(&DecompressionLimits::default(), &mut Vec::new()).ok()? {
                let (offset, timestamp) = record.ok().map(|record| (record.offset, record.timestamp))?;
                if self.left.contains(&offset) {
                    count += 1;
                    first.get_or_insert(FirstUnread { offset, timestamp, is_held: false });
                }
            }
        }
        let (sum, slot) = match is_committed {
            true => (&mut content.committed, &mut content.first),
            false => (&mut content.aborted, &mut content.first_aborted),
        };
        *sum += count;
        if wants_first {
            *slot = first;
        }
        Some(())
    }
}

/// The response for one partition.
struct Fetched {
    read: PartitionBatches,
    last_stable: Offset,
    high_watermark: Offset,
}

/// Fetches the batches from the offset `from` on. Returns `None` if `max_bytes` is 0, or if the leader refuses.
async fn fetch(
    connection: &Connection,
    partition: &TopicPartition,
    from: Offset,
    isolation: Isolation,
    max_bytes: usize,
) -> Result<Option<Fetched>, RequestError> {
    let Ok(max_bytes @ 1..) = i32::try_from(max_bytes) else { return Ok(None) };
    let wanted = FetchPartition {
        partition: partition.partition.0,
        fetch_offset: from.0,
        partition_max_bytes: max_bytes,
        ..FetchPartition::default()
    };
    let topics = vec![FetchTopic { topic: &partition.topic, partitions: vec![wanted].into(), ..FetchTopic::default() }];
    let request =
        FetchRequest { isolation_level: isolation.code(), max_bytes, topics: topics.into(), ..FetchRequest::default() };
    let frame = connection.call_up_to(LAST_BY_NAME, &request, Duration::ZERO).await?;
    let response = frame.read::<FetchResponse<'_>>()?;
    let data = response.responses.iter().find_map(|topic| topic.partitions.iter().next());
    Ok(data.filter(|data| data.error_code.is_none()).map(|data| Fetched {
        read: whole_batches(&frame, &data, from),
        last_stable: Offset(data.last_stable_offset),
        high_watermark: Offset(data.high_watermark),
    }))
}

fn length(offsets: &Range<Offset>) -> u64 {
    u64::try_from(offsets.end.0.saturating_sub(offsets.start.0)).unwrap_or(0)
}

//! The lag of one group by topic and by partition, in records and in time.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

use client::{GroupMember, PartitionProgress, RangeContent, Standstill, Survey, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::summary::{self, GroupSummary};
use crate::links;
use crate::ui::{self, Column};
use crate::web::{Call, Url};

/// The number of partitions whose next record is read for one page. Each costs a fetch of one batch.
pub const EXAMINED_PARTITIONS_MAX: usize = 50;
/// The larger number for the partitions in which a group stands still, because any of them may have the cause.
const STANDING_PARTITIONS_MAX: usize = 1000;
/// The largest number of offsets that may be only transaction markers, which many consumers never commit.
const MARKERS_MAX: u64 = 10;
const TOPIC_ROWS_MAX: usize = 50;

/// The progress of a group in one partition.
#[derive(Default, Serialize, JsonSchema)]
pub struct GroupPartitionLag {
    /// The name of the topic.
    pub topic: String,
    /// The number of the partition.
    pub partition: i32,
    /// The committed offset, or the start offset of a queue; null if the group has none.
    pub committed_offset: Option<i64>,
    /// The offset of the first record that the group has not read; null if there is none, or if it is unknown.
    pub first_unread_offset: Option<i64>,
    /// The offset that the next record will get; null if no leader has told it.
    pub end_offset: Option<i64>,
    /// The offsets that the group has still to read, or the records for a queue; null if the number is unknown.
    pub lag_records: Option<i64>,
    /// The age of the first unread record by its timestamp; 0 without lag. Null if the user may not read the topic,
    /// and for all partitions but those that stand still, and 50 others with the largest lag.
    pub lag_ms: Option<i64>,
    /// The offsets that were deleted before the group had read them.
    pub lost_records: i64,
    /// True if an open transaction keeps the first unread record from consumers of committed records.
    pub is_held_by_transaction: bool,
    /// The members that read the partition, each by its instance id or else its client id.
    pub readers: Vec<String>,
    /// The time for which the committed offset has had lag and has not moved, as far as the coordinator has seen.
    #[serde(skip)]
    pub standstill: Duration,
    /// The first records that the group has not read, as far as they were looked for.
    #[serde(skip)]
    pub unread: RangeContent,
}

/// The progress of a group in one topic.
#[derive(Serialize, JsonSchema)]
pub struct GroupTopicLag {
    /// The name of the topic.
    pub topic: String,
    /// The number of the topic's partitions.
    pub partitions: usize,
    /// The records that the group has still to read; null if the number is unknown in a partition.
    pub lag_records: Option<i64>,
    /// The lag in the partitions in which it is known.
    pub known_lag_records: i64,
    /// The largest `lag_ms` that is known of a partition with lag; 0 without lag.
    pub lag_ms: Option<i64>,
    /// True if a member reads a partition of the topic.
    pub is_read: bool,
    /// True if the group has an offset in a partition of the topic.
    pub has_offsets: bool,
}

/// Returns whether a record is known to wait in a range of offsets, or if the range is too long for only markers.
/// A record that an open transaction holds back doesn't wait for its consumer.
pub fn has_record(content: &RangeContent) -> bool {
    content.first.map_or(content.uncounted > MARKERS_MAX, |first| !first.is_held)
}

/// Returns the lag of each of `partitions`, in their order, without their next records.
pub fn by_partition(
    partitions: &[PartitionProgress],
    members: &[GroupMember],
    standstills: &[Standstill],
) -> Vec<GroupPartitionLag> {
    let mut readers: HashMap<&TopicPartition, Vec<String>> = HashMap::new();
    for member in members {
        let name = member.instance_id.as_ref().unwrap_or(&member.client_id);
        member.assigned.iter().for_each(|partition| readers.entry(partition).or_default().push(name.clone()));
    }
    let stood: HashMap<_, _> = standstills.iter().map(|one| ((&one.partition, one.offset), one.duration)).collect();
    let row = |progress: &PartitionProgress| GroupPartitionLag {
        topic: progress.partition.topic.clone(),
        partition: progress.partition.partition.0,
        committed_offset: progress.committed.map(|offset| offset.0),
        first_unread_offset: progress.first_unread().filter(|_| progress.lag > Some(0)).map(|offset| offset.0),
        end_offset: progress.end.map(|offset| offset.0),
        lag_records: progress.lag,
        lag_ms: progress.lag.filter(|lag| *lag == 0),
        lost_records: progress.start.zip(progress.committed).map_or(0, |(start, committed)| (start - committed).max(0)),
        standstill: progress
            .committed
            .and_then(|offset| stood.get(&(&progress.partition, offset)).copied())
            .unwrap_or_default(),
        readers: readers.remove(&progress.partition).unwrap_or_default(),
        ..GroupPartitionLag::default()
    };
    partitions.iter().map(row).collect()
}

/// Adds the next records to the `rows` of `partitions` that have lag. If they are too many, those are read for which
/// `is_standing` holds, and then those for which `is_listed` does, by their lag.
pub async fn add_next_records(
    survey: &mut Survey,
    rows: &mut [GroupPartitionLag],
    partitions: &[PartitionProgress],
    is_standing: impl Fn(&GroupPartitionLag) -> bool,
    is_listed: impl Fn(&GroupPartitionLag) -> bool,
    now_ms: i64,
) {
    let behind = rows.iter_mut().zip(partitions).filter(|(row, _)| row.lag_records > Some(0));
    let mut behind = Vec::from_iter(behind.filter_map(|(row, progress)| Some((row, progress.unread()?))));
    behind.sort_by_key(|(row, _)| Reverse((is_standing(row), is_listed(row), row.lag_records)));
    let standing = behind.iter().filter(|(row, _)| is_standing(row)).count().min(STANDING_PARTITIONS_MAX);
    let (rows, ranges): (Vec<_>, Vec<_>) = behind.into_iter().unzip();
    for (row, unread) in rows.into_iter().zip(survey.examine(&ranges, standing + EXAMINED_PARTITIONS_MAX, 0).await) {
        row.unread = unread;
        if let Some(first) = unread.first {
            (row.first_unread_offset, row.is_held_by_transaction) = (Some(first.offset.0), first.is_held);
            row.lag_ms = (first.timestamp.0 >= 0).then(|| now_ms.saturating_sub(first.timestamp.0).max(0));
        } else if unread.uncounted == 0 {
            (row.first_unread_offset, row.lag_ms) = (None, Some(0));
        }
    }
}

/// Sums up `partitions`, which are sorted by topic. Returns the topic with the largest lag first.
pub fn by_topic(partitions: &[GroupPartitionLag]) -> Vec<GroupTopicLag> {
    let sum_up = |of_topic: &[GroupPartitionLag]| {
        let known = of_topic.iter().filter_map(|one| one.lag_records).fold(0, i64::saturating_add);
        GroupTopicLag {
            topic: of_topic[0].topic.clone(),
            partitions: of_topic.len(),
            lag_records: of_topic.iter().all(|one| one.lag_records.is_some()).then_some(known),
            known_lag_records: known,
            lag_ms: oldest_ms(of_topic),
            is_read: of_topic.iter().any(|one| !one.readers.is_empty()),
            has_offsets: of_topic.iter().any(|one| one.committed_offset.is_some()),
        }
    };
    let mut topics: Vec<GroupTopicLag> = partitions.chunk_by(|a, b| a.topic == b.topic).map(sum_up).collect();
    topics.sort_by_key(|topic| Reverse(topic.known_lag_records));
    topics
}

/// Returns the largest known lag in time. Partitions without lag count only if no partition has any.
pub fn oldest_ms(partitions: &[GroupPartitionLag]) -> Option<i64> {
    let is_caught_up = partitions.iter().all(|one| one.lag_records == Some(0));
    partitions.iter().filter(|one| is_caught_up || one.lag_records != Some(0)).filter_map(|one| one.lag_ms).max()
}

/// Shows a lag in time.
pub fn age(lag_ms: Option<i64>) -> Html {
    ui::optional(lag_ms, |ms| ui::duration(Duration::from_millis(ms.unsigned_abs())))
}

/// Shows the lag by topic, with the actions on the offsets in each. `filter` names the parameter that selects a topic.
pub fn topic_table(call: &Call, group: &GroupSummary, topics: &[GroupTopicLag], filter: &str) -> Html {
    let [lag, time] = lag_columns(group);
    let columns = [Column::text("Topic"), lag, time, Column::number("Partitions"), Column::buttons()];
    let row = |one: &GroupTopicLag| {
        let action = |name: &str| Url::action(name).with("group", &group.id);
        let partitions = call.url().without(ui::PAGE.name).with(filter, &one.topic);
        let buttons = html! {
            @if !group.internal {
                (ui::button("Reset", action("reset-offsets").with("topics", &one.topic)))
                @if one.has_offsets { (ui::button("Delete offsets", action("delete-offsets").with("topic", &one.topic))) }
            }
        };
        vec![
            ui::link(&one.topic, links::topic(&one.topic)),
            group.figure(one.lag_records, one.known_lag_records),
            age(one.lag_ms),
            html! { a href=(partitions) title="Show only these partitions" { (ui::count(one.partitions as u64)) } },
            buttons,
        ]
    };
    html! {
        (ui::table("Lag by topic", &columns, topics.iter().take(TOPIC_ROWS_MAX).map(row).collect()))
        (summary::cut_off(topics.len(), TOPIC_ROWS_MAX))
    }
}

/// Shows the lag by partition.
pub fn partition_table(group: &GroupSummary, partitions: &[GroupPartitionLag]) -> Html {
    let [lag, time] = lag_columns(group);
    let committed = Column::number(if group.is_queue() { "Finished up to" } else { "Committed" });
    let columns = [
        Column::text("Topic"),
        Column::number("Partition"),
        lag,
        time,
        committed,
        Column::number("End"),
        Column::text("Read by"),
    ];
    let row = |one: &GroupPartitionLag| {
        let committed = ui::optional(one.committed_offset, ui::offset);
        let next = one.unread.first.filter(|_| one.committed_offset.is_some());
        let next = next.map(|next| links::record(&one.topic, one.partition, next.offset.0));
        vec![
            ui::name(&one.topic),
            ui::offset(one.partition.into()),
            group.figure(one.lag_records, 0),
            age(one.lag_ms),
            match next {
                Some(url) => html! { a href=(url) title="Show the first unread record" { (committed) } },
                None => committed,
            },
            one.end_offset.map_or_else(ui::unknown, ui::offset),
            html! { (ui::optional(one.readers.first(), |name| ui::name(name))) (summary::more(one.readers.len(), 1)) },
        ]
    };
    ui::table("Lag by partition", &columns, partitions.iter().map(row).collect())
}

/// Returns the words for the lag in records and in time, which differ for a queue.
pub fn lag_labels(group: &GroupSummary) -> [&'static str; 2] {
    if group.is_queue() { ["Unfinished", "Oldest"] } else { ["Lag", "Time behind"] }
}

fn lag_columns(group: &GroupSummary) -> [Column; 2] {
    lag_labels(group).map(Column::number)
}

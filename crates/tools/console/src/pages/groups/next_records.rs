//! The records at which a group stands, of which one may be the reason.

use admin::schemas::Side;
use client::{FirstUnread, Offset, PartitionIndex, Timestamp, TopicPartition};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::lag::GroupPartitionLag;
use super::{skip, summary};
use crate::links;
use crate::pages::records::{on_one_line, read_briefly, time};
use crate::records::FoundRecord;
use crate::ui::{self, Column, Tone};
use crate::web::Call;

/// The largest number of records in the table of one finding. The JSON has all.
const ROWS_MAX: usize = 20;
/// The largest number of records whose key and value a page reads.
const CONTENTS_MAX: usize = 10;

/// The first record of a partition that a group has not committed.
#[derive(Serialize, JsonSchema)]
pub struct NextRecord {
    /// The name of the topic.
    topic: String,
    /// The number of the partition.
    partition: i32,
    /// The offset of the record; null if the record was not read.
    offset: Option<i64>,
    /// The timestamp of the record; null if the record was not read.
    time_ms: Option<i64>,
    /// True for a record of an aborted transaction, which only consumers of uncommitted records get. The partition's
    /// next record for other consumers has an entry of its own.
    is_aborted: bool,
    /// The key and the value, for the page.
    #[serde(skip)]
    content: Option<[Html; 2]>,
}

/// Returns the next records of `partitions`, the oldest first.
pub fn of<'p>(partitions: impl IntoIterator<Item = &'p GroupPartitionLag>) -> Vec<NextRecord> {
    let mut records = Vec::new();
    for one in partitions {
        let next = |found: Option<FirstUnread>, is_aborted| NextRecord {
            topic: one.topic.clone(),
            partition: one.partition,
            offset: found.map(|found| found.offset.0),
            time_ms: found.map(|found| found.timestamp.0),
            is_aborted,
            content: None,
        };
        records.extend(one.unread.first_aborted.map(|aborted| next(Some(aborted), true)));
        records.push(next(one.unread.first, false));
    }
    records.sort_by_key(|record| record.time_ms.unwrap_or(i64::MAX));
    records
}

/// Reads the keys and values of the first `records`. One that can't be read keeps only its link.
pub async fn add_contents(call: &Call, records: impl Iterator<Item = &mut NextRecord>) {
    let show = |found: &FoundRecord| [Side::Key, Side::Value].map(|side| on_one_line(found, side));
    for record in records.filter(|record| record.offset.is_some()).take(CONTENTS_MAX) {
        let partition = TopicPartition { topic: record.topic.clone(), partition: PartitionIndex(record.partition) };
        let place = record.offset.map(|offset| (&partition, Offset(offset)));
        record.content = read_briefly(call, place, show).await.unwrap_or_default().pop();
    }
}

/// Shows `records`, each with the button that lets `group` skip it.
pub fn table(group: &str, records: &[NextRecord]) -> Html {
    let row = |NextRecord { topic, partition, offset, time_ms, is_aborted, content }: &NextRecord| {
        let place = match offset {
            Some(offset) => {
                ui::link(&format!("{topic} / {partition} / {offset}"), links::record(topic, *partition, *offset))
            }
            None => html! { (ui::name(&format!("{topic} / {partition} / "))) (ui::unknown()) },
        };
        let part = |side: usize| ui::optional(content.as_ref(), |parts| html! { div.record-line { (parts[side]) } });
        let skip = offset.map(|offset| ui::button("Skip", skip::form_url(group, topic, *partition, offset)));
        vec![
            html! {
                (place)
                @if *is_aborted { " " (ui::badge(Tone::Neutral, "Aborted")) (ui::note("Only with read_uncommitted")) }
            },
            ui::optional(time_ms.map(Timestamp), time),
            part(0),
            part(1),
            skip.unwrap_or_default(),
        ]
    };
    let mut columns = Vec::from(["Next record", "Time", "Key", "Value"].map(Column::text));
    columns.push(Column::buttons());
    html! {
        (ui::table("Next records", &columns, records.iter().take(ROWS_MAX).map(row).collect()))
        (summary::cut_off(records.len(), ROWS_MAX))
    }
}

//! The rows of a list of records. Each is one line that opens to the record, also without a script.

use admin::dead_letters::origin_of;
use admin::formatting::{self, plural};
use admin::schemas::Side;
use client::{ConsumerRecord, Timestamp};
use maud::{Html, html};

use super::columns::Columns;
use super::shown_bytes::{block, line};
use super::{shown_guess, shown_schema};
use crate::links;
use crate::records::{DeletedOffsets, FoundRecord, UnreadPartition, content_len};
use crate::ui::{self, Tone};
use crate::web::Url;

/// The number of bytes of a key or value in a closed row.
const LINE_BYTES: usize = 240;
/// The number of bytes of a key or value in an open row, and in a preview.
const BLOCK_BYTES: usize = 8 << 10;
/// The number of headers in an open row, and in a preview.
const HEADERS_MAX: usize = 20;
/// The number of partitions that get a notice of their own. Further ones are only listed.
const NOTICES_MAX: usize = 3;

/// Returns the labels above the rows. Screen readers get them within each row.
pub(super) fn heading(columns: &Columns) -> Html {
    html! {
        div.record-heading aria-hidden="true" {
            span.record-time { "Time" } span.record-partition { "Partition" } span.record-offset { "Offset" }
            span.record-key { "Key" }
            span.record-value { @if columns.is_empty() { "Value" } @else { (columns.headings()) } }
            span.record-size { "Size" }
        }
    }
}

pub(super) fn rows(records: &[FoundRecord], columns: &Columns) -> Html {
    html! { @for found in records { (row(found, columns)) } }
}

/// Shows the key or the value of `found` on one line, behind the name of its format.
pub fn on_one_line(found: &FoundRecord, side: Side) -> Html {
    let (bytes, decoded, null) = match side {
        Side::Key => (found.readable().0, &found.decoded.key, "null"),
        Side::Value => (found.readable().1, &found.decoded.value, "tombstone"),
    };
    html! {
        @if let Some((format, text)) = shown_guess::text(found, side) {
            span.record-format title="Read without a schema" { (format) } " "
            (line(Some(text.as_bytes()), null, LINE_BYTES))
        } @else {
            (shown_schema::mark(decoded.as_ref())) (line(bytes, null, LINE_BYTES))
        }
    }
}

/// Shows a link to `found`, its time, and the beginnings of its key and value.
pub fn in_brief(found: &FoundRecord) -> Html {
    let ConsumerRecord { topic, partition, offset, timestamp, .. } = &found.record;
    let place = ui::link(&format!("{topic} / {partition} / {offset}"), links::record(topic, partition.0, offset.0));
    html! {
        dl.record-content {
            dt { "Record" } dd { (place) " of " (time(*timestamp)) }
            dt { "Key" } dd.record-line { (on_one_line(found, Side::Key)) }
            dt { "Value" } dd.record-line { (on_one_line(found, Side::Value)) }
        }
    }
}

fn row(found: &FoundRecord, columns: &Columns) -> Html {
    let record = &found.record;
    let label = |text: &str| html! { span.record-label { (text) " " } };
    html! {
        details.record {
            summary {
                span.record-time { (time(record.timestamp)) } " "
                span.record-partition { (label("partition")) (record.partition.0) } " "
                span.record-offset { (label("offset")) (record.offset.0) } " "
                span.record-key { (label("key")) (on_one_line(found, Side::Key)) } " "
                span.record-value {
                    @if columns.is_empty() || record.value.is_none() {
                        (label("value")) (on_one_line(found, Side::Value))
                    } @else {
                        (columns.cells(found))
                    }
                } " "
                span.record-size { (formatting::size(content_len(record) as u64)) }
            }
            div.record-body {
                (content(found))
                div.buttons {
                    (ui::button("Open record", links::record(&record.topic, record.partition.0, record.offset.0)))
                    (produce_buttons(record))
                }
            }
        }
    }
}

/// Shows the key, the value and the headers of `found`, each up to a limit.
pub(super) fn content(found: &FoundRecord) -> Html {
    let (record, (key, value)) = (&found.record, found.readable());
    html! {
        dl.record-content {
            dt { "Key" }
            dd {
                (shown_guess::above_bytes(found, Side::Key, BLOCK_BYTES / 8))
                div.record-line { (line(key, "null", BLOCK_BYTES / 8)) }
                (shown_schema::note(found.decoded.key.as_ref()))
            }
            dt { "Value" }
            dd {
                (shown_guess::above_bytes(found, Side::Value, BLOCK_BYTES))
                (block(value, "tombstone", BLOCK_BYTES)) (shown_schema::note(found.decoded.value.as_ref()))
            }
            @if !record.headers.is_empty() { dt { "Headers" } dd { (headers(record, HEADERS_MAX, LINE_BYTES)) } }
        }
    }
}

/// Shows up to `count_max` headers of `record`, and up to `len_max` bytes of each name and value.
pub(super) fn headers(record: &ConsumerRecord, count_max: usize, len_max: usize) -> Html {
    html! {
        dl.record-headers {
            @for (name, value) in record.headers.iter().take(count_max) {
                dt.record-line { (line(Some(name), "", len_max)) }
                dd.record-line { (line(value.as_deref(), "null", len_max)) }
            }
        }
        @if record.headers.len() > count_max {
            p.note { "The first " (count_max) " of " (plural(record.headers.len() as u64, "header")) " are shown." }
        }
    }
}

/// Returns the links to the actions that produce `record` again, as it is or with changes. The job in a dead letter
/// goes back to its queue.
pub(super) fn produce_buttons(record: &ConsumerRecord) -> Html {
    let (topic, partition, offset) = (&record.topic, record.partition, record.offset);
    let again = Url::action("produce-again").with("topic", topic).with("partition", partition).with("offset", offset);
    let edit =
        Url::action("produce").with("topic", topic).with("like_partition", partition).with("like_offset", offset);
    let (again, edit) = match origin_of(record) {
        Some((queue, source)) => (
            links::redrive(queue, topic).with("letter", format!("{partition}:{offset}")),
            edit.with("topic", source.topic).with("like_topic", topic),
        ),
        None => (again, edit),
    };
    html! { (ui::button("Produce again", again)) (ui::button("Edit and produce", edit)) }
}

/// Shows the time of a record with its milliseconds, in UTC until the script changes it to the viewer's zone.
pub fn time(timestamp: Timestamp) -> Html {
    if timestamp == Timestamp::NONE {
        return ui::dash();
    }
    let utc = formatting::time(timestamp);
    let shown = utc.trim_end_matches('Z').replace('T', " ");
    html! { time datetime=(utc) title=(utc) data-time=(utc) data-show="milliseconds" { (shown) " +00:00" } }
}

/// Names the partitions whose records are missing from a list, with the reasons.
pub(super) fn notices(unread: &[UnreadPartition], deleted: &[DeletedOffsets]) -> Html {
    let (named, others) = unread.split_at(unread.len().min(NOTICES_MAX));
    let others: Vec<String> = others.iter().map(|one| one.partition.to_string()).collect();
    html! {
        @for UnreadPartition { partition, problem } in named {
            @let message = format!("Records of partition {partition} are missing here. {}", problem.message);
            (ui::callout(Tone::Warning, ui::text(&message), problem.advice.as_deref().map(ui::prose)))
        }
        @if !others.is_empty() {
            @let message = format!("Records of these partitions are missing too: {}.", others.join(", "));
            (ui::callout(Tone::Warning, message, None))
        }
        @if let [DeletedOffsets { partition, first_offset, last_offset }, others @ ..] = deleted {
            @let message = html! {
                "Offsets " (first_offset) " to " (last_offset) " of partition " (partition) " are deleted"
                @if !others.is_empty() { ", as are offsets of " (plural(others.len() as u64, "other partition")) }
                "."
            };
            (ui::callout(Tone::Neutral, message, None))
        }
    }
}

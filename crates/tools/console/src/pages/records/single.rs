//! One record: its page, and the download of its value.

use admin::schemas::{Decoded, Side};
use client::Isolation;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::delete_key::{self, LINKED_KEY_BYTES};
use super::json::RecordJson;
use super::params::{FROM, ITS_PARTITION, KEY, KEY_HEX, OFFSET, PARTITION, TOPIC, UNTIL, place};
use super::rows;
use super::shown_bytes::{block, hex_block, hex_digits, is_hidden};
use super::{shown_guess, shown_schema};
use crate::links;
use crate::records::{Decoding, FoundRecord, content_len, read_one};
use crate::route::{Endpoint, View};
use crate::ui::{self, Page, Section, Tone};
use crate::web::{Call, Param, Problem, Reply, Url};

/// The number of bytes of a key or value that the page shows.
const SHOWN_BYTES: usize = 256 << 10;

pub(super) const VALUE: Endpoint = Endpoint {
    method: http::Method::GET,
    path: "/api/v1/topics/{topic}/records/{partition}/{offset}/value",
    summary: "Downloads the value of a record, byte for byte. A tombstone has none.",
    params: &[TOPIC, ITS_PARTITION, OFFSET],
    media_type: "application/octet-stream",
    handle: |call| Box::pin(download(call)),
};

/// One record.
#[derive(Serialize, JsonSchema)]
pub struct SingleRecord {
    /// The record, whole.
    #[schemars(with = "RecordJson")]
    record: Option<RecordJson>,
    /// False if the record's transaction is open or aborted, or if an earlier one is still open.
    is_committed: bool,
    /// The number of bytes in the key, the value and the headers.
    size_bytes: usize,
    /// The body of the page and its buttons.
    #[serde(skip)]
    shown: (Html, Html),
}

impl View for SingleRecord {
    const PATH: &'static str = "/topics/{topic}/records/{partition}/{offset}";
    const SUMMARY: &'static str = "Reads the record at one offset.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, ITS_PARTITION, OFFSET];

    async fn load(call: &Call) -> Result<SingleRecord, Problem> {
        let is_page = call.is_page();
        let finish = move |found: FoundRecord, isolation: Isolation| {
            let is_committed = isolation == Isolation::ReadCommitted;
            SingleRecord {
                record: (!is_page).then(|| RecordJson::whole(&found)),
                is_committed,
                size_bytes: content_len(&found.record),
                shown: if is_page {
                    (body(&found, is_committed), rows::produce_buttons(&found.record))
                } else {
                    Default::default()
                },
            }
        };
        read_one(call, place(call)?, Decoding::of(call), finish).await
    }

    fn page(&self, call: &Call) -> Page {
        let (topic, partition, offset) = (call.required(&TOPIC), call.required(&ITS_PARTITION), call.required(&OFFSET));
        let command =
            call.schema_command(&["consume"]).arg(topic).option("--partition", partition).option("--from", offset);
        Page::new(&format!("Offset {offset} of partition {partition}"), self.shown.0.clone())
            .parent("Topics", links::topics())
            .parent(topic, links::records(topic))
            .actions(self.shown.1.clone())
            .command(command.option("--max", 1).flag("--read-uncommitted", !self.is_committed).flag("--json", true))
    }
}

fn body(found: &FoundRecord, is_committed: bool) -> Html {
    let (record, decoded, (key, value)) = (&found.record, &found.decoded, found.readable());
    let key = part(key, record.key.as_deref(), decoded.key.as_ref(), "null");
    let value = part(value, record.value.as_deref(), decoded.value.as_ref(), "tombstone");
    let [key, value] = [(Side::Key, key), (Side::Value, value)]
        .map(|(side, bytes)| html! { (shown_guess::above_bytes(found, side, SHOWN_BYTES)) (bytes) });
    let (topic, partition, offset) = (&*record.topic, record.partition.0, record.offset.0);
    let from_here = |bound: &Param| links::records(topic).with(PARTITION.name, partition).with(bound.name, offset);
    let (older, newer) = (ui::link("Older records", from_here(&UNTIL)), ui::link("Newer records", from_here(&FROM)));
    let facts = vec![
        ("Time", rows::time(record.timestamp)),
        ("Timestamp", ui::offset(record.timestamp.0)),
        ("Size", ui::size(content_len(record) as u64)),
        ("From here", html! { (older) " · " (newer) }),
    ];
    let same_key = record.key.as_deref().and_then(|key| search_for(topic, key));
    let download = record.value.is_some().then(|| links::record(topic, partition, offset).segment("value").api());
    let button = |label, url: Option<Url>| url.map(|url| ui::button(label, url)).unwrap_or_default();
    html! {
        @if !is_committed {
            @let reason = html! { "Its transaction is open or aborted, or an earlier one is still open." };
            (ui::callout(Tone::Warning, "Consumers of committed records don't get this record now.", Some(reason)))
        }
        (ui::card("Record", ui::facts(facts)))
        (ui::card_with("Key", html! { (button("Find this key", same_key)) (delete_key::button(found)) }, key))
        (ui::card_with("Value", button("Download", download), value))
        @if !record.headers.is_empty() { (ui::card("Headers", rows::headers(record, 200, 4 << 10))) }
    }
}

/// Shows a key or value in its `readable` form. The `stored` bytes of a text can be opened as a hex dump too, because
/// binary formats are often valid UTF-8.
fn part(readable: Option<&[u8]>, stored: Option<&[u8]>, decoded: Option<&Decoded>, null: &str) -> Html {
    let is_text = readable.is_some_and(|bytes| std::str::from_utf8(bytes).is_ok());
    html! {
        (block(readable, null, SHOWN_BYTES))
        (shown_schema::note(decoded))
        @if let Some(bytes) = stored.filter(|bytes| is_text && !bytes.is_empty()) {
            details.record-more { summary { "Bytes in hex" } (hex_block(bytes, SHOWN_BYTES / 16)) }
        }
    }
}

/// Returns the address of the search for `key`; `None` if the key is too long.
fn search_for(topic: &str, key: &[u8]) -> Option<Url> {
    let text = std::str::from_utf8(key).ok().filter(|text| !text.is_empty() && !text.contains(is_hidden));
    (key.len() <= LINKED_KEY_BYTES).then(|| match text {
        Some(text) => links::records(topic).with(KEY.name, text),
        None => links::records(topic).with(KEY_HEX.name, format!("0x{}", hex_digits(key))),
    })
}

async fn download(call: &Call) -> Result<Reply, Problem> {
    let (topic, partition, offset) = place(call)?;
    let value = read_one(call, (topic, partition, offset), Decoding::Off, |found, _| found.record.value).await?;
    let value = value.ok_or_else(|| Problem::not_found("The record is a tombstone, which has no value."))?;
    Ok(Reply::bytes(200, VALUE.media_type, value).attachment(&format!("{topic}-{partition}-{offset}.bin")))
}

/// Reads the records at `places` one after the other, also aborted ones, and returns what `show` makes of each.
pub async fn read_briefly<'p, T: Send + 'static>(
    call: &Call,
    places: impl IntoIterator<Item = (&'p client::TopicPartition, client::Offset)>,
    show: fn(&FoundRecord) -> T,
) -> Result<Vec<T>, Problem> {
    let mut shown = Vec::new();
    for (named, offset) in places {
        let place = (named.topic.as_str(), named.partition, offset);
        shown.push(read_one(call, place, Decoding::of(call), move |found, _| show(&found)).await?);
    }
    Ok(shown)
}

//! The action that deletes a key from a compacted topic, in whichever partitions it is.

use std::time::Duration;

use admin::escape::escaped_json;
use admin::formatting::plural;
use admin::records::hex;
use admin::records::key_deletion::{KeyDeletion, KeyDeletionError, StoredKey, WantedKey};
use admin::schemas::Registry;
use client::Client;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::params::{TOPIC, invalid};
use super::record_form::one_line;
use super::shown_bytes::line;
use super::shown_schema;
use crate::links;
use crate::records::{self, FoundRecord};
use crate::route::{Action, Done};
use crate::ui::{self, Column, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem, Url, sentence};

/// The longest search. With the delivery of the tombstones it must fit into the time for a response.
const SEARCH_TIME: Duration = Duration::from_secs(30);
/// The length of the longest key that a link has, in bytes. The key must fit a URL.
pub(super) const LINKED_KEY_BYTES: usize = 1 << 10;
/// The number of bytes of a key that the preview shows.
const SHOWN_BYTES: usize = 240;

const KEY: Param = Param::new(
    "key",
    "Key",
    ParamKind::Text,
    "The whole key as it is shown: text, a number, a UUID, or JSON in any layout and under any schema id.",
)
.required();
const ENCODING: Param = Param::new(
    "key_encoding",
    "Key is",
    ParamKind::Choice(&[("text", "Text or JSON"), ("hex", "Hexadecimal")]),
    "The form of the key. Hexadecimal digits stand for exactly these bytes, and 0x for the empty key.",
)
.default("text");

/// The plan to delete a key.
#[derive(Serialize, JsonSchema)]
pub struct DeleteKey {
    /// The name of the topic.
    topic: String,
    /// The partitions that have the key, once for each form of its bytes.
    places: Vec<KeyPlace>,
    /// Sentences on the time at which the tombstones take effect.
    notes: Vec<String>,
    #[serde(skip)]
    key: WantedKey,
    #[serde(skip)]
    deletion: KeyDeletion,
}

/// One form of a key in one partition.
#[derive(Serialize, JsonSchema)]
struct KeyPlace {
    /// The number of the partition.
    partition: i32,
    /// The offset of the latest record with the key.
    offset: i64,
    /// The stored bytes of the key, in hexadecimal digits.
    key_hex: String,
    /// True if the latest record is a tombstone, so that none is written.
    is_deleted: bool,
}

impl Action for DeleteKey {
    const NAME: &'static str = "delete-key";
    const TITLE: &'static str = "Delete key";
    const SUMMARY: &'static str =
        "Searches a compacted topic for a key, and writes a tombstone into each partition that has it.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[TOPIC, KEY, ENCODING];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<DeleteKey, Problem> {
        let (topic, text) = (call.required(&TOPIC), call.required(&KEY));
        let key = match call.required(&ENCODING) {
            "hex" => WantedKey::from_hex(text).map_err(|why| invalid(&KEY, &why))?,
            _ => WantedKey::Text(text.as_bytes().to_vec()),
        };
        let deletion = search(call, topic, &key).await?;
        Problem::check(&deletion.missing_keys())?;
        let place = |stored: &StoredKey| KeyPlace {
            partition: stored.partition.0,
            offset: stored.offset.0,
            key_hex: hex::literal(&stored.bytes),
            is_deleted: stored.is_deleted,
        };
        let (places, notes) = (deletion.found.iter().map(place), deletion.notes.iter().map(|note| sentence(note)));
        Ok(DeleteKey { topic: topic.to_owned(), places: places.collect(), notes: notes.collect(), key, deletion })
    }

    fn basis(&self) -> serde_json::Value {
        let places = Vec::from_iter(self.places.iter().map(|one| (one.partition, &one.key_hex, one.is_deleted)));
        serde_json::json!([self.deletion.topic().id.to_string(), places])
    }

    fn command(&self, call: &Call) -> Command {
        command(call, &self.topic, &self.key)
    }

    fn preview(&self) -> Html {
        let row = |stored: &StoredKey| {
            let (partition, offset) = (stored.partition.0, stored.offset.0);
            let json = stored.decoded.as_ref().and_then(|decoded| decoded.json.as_deref().ok());
            let key = line(Some(json.map_or(stored.bytes.as_slice(), str::as_bytes)), "", SHOWN_BYTES);
            vec![
                html! { (partition) },
                ui::link(&format!("offset {offset}"), links::record(&self.topic, partition, offset)),
                html! {
                    div.record-line { (key) }
                    (shown_schema::note(stored.decoded.as_ref()))
                    @if stored.decoded.is_none() && stored.bytes != self.key.bytes() { (stored.plain_type()) }
                },
                html! { @if stored.is_deleted { "Has a tombstone" } @else { "Gets a tombstone" } },
            ]
        };
        let columns = ["Partition", "Latest record", "Stored key", "Plan"].map(Column::text);
        html! {
            (ui::table("The partitions that have the key", &columns, self.deletion.found.iter().map(row).collect()))
            @for note in &self.notes { (ui::callout(Tone::Neutral, ui::prose(note), None)) }
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let (topic, admin) = (&self.topic, call.admin());
        let results = self.deletion.apply(&admin, call.producer()).await?;
        let (needed, written) = (results.len() as u64, results.iter().flatten().count());
        if let Some((stored, error)) =
            self.deletion.live().zip(results).find_map(|(one, sent)| Some((one, sent.err()?)))
        {
            let (problem, partition) = (Problem::from(error), stored.partition);
            let stored = format!("Wrote {written} of {}", plural(needed, "tombstone"));
            let message = format!("{stored}, and the key may remain in partition {partition}. {}", problem.message);
            return Err(Problem { message, ..problem }.advice("Delete the key again when the cause is gone."));
        }
        let message = match needed {
            0 => "The key has a tombstone in each of its partitions already, so nothing was written.".to_owned(),
            _ => format!("Wrote {} to {topic}. Older records stay until compaction.", plural(needed, "tombstone")),
        };
        Ok(Done { message, next: links::records(topic) })
    }
}

/// Returns the button that leads to the deletion of the key of `found`. A key that doesn't fit a URL must be entered.
pub(super) fn button(found: &FoundRecord) -> Html {
    let Some(bytes) = found.record.key.as_deref() else { return Html::default() };
    let (url, json) = (form_url(&found.record.topic), found.decoded.parts().key.map(escaped_json));
    let text = json.as_deref().or(one_line(bytes)).filter(|text| (1..=LINKED_KEY_BYTES).contains(&text.len()));
    let url = match text {
        Some(text) => url.with(KEY.name, text),
        None if bytes.len() <= LINKED_KEY_BYTES => url.with(KEY.name, hex::literal(bytes)).with(ENCODING.name, "hex"),
        None => url,
    };
    ui::danger_button(DeleteKey::TITLE, url)
}

/// Returns the address of the empty form for `topic`.
pub(super) fn form_url(topic: &str) -> Url {
    Url::action(DeleteKey::NAME).with(TOPIC.name, topic)
}

/// Reads the whole topic on a thread of low priority.
async fn search(call: &Call, topic: &str, key: &WantedKey) -> Result<KeyDeletion, Problem> {
    let message =
        format!("The search of the topic takes more than {} s, so nothing was written.", SEARCH_TIME.as_secs());
    let too_long =
        Problem::new(504, message).advice(format!("The command has no limit: `{}`", command(call, topic, key)));
    let (remote, topic, keys) = (call.remote_registry().cloned(), topic.to_owned(), [key.clone()]);
    let job = move |client: Client| async move {
        let registry = Registry::of(&client, remote.as_ref());
        let planned = tokio::time::timeout(SEARCH_TIME, KeyDeletion::plan(&client, &registry, &topic, &keys)).await;
        planned.map_err(|_| too_long)?.map_err(Problem::from)
    };
    let planned = records::search(call, move |client| Box::pin(job(client))).await;
    planned.map_err(|problem| problem.needing("Read and Write on the topic"))
}

fn command(call: &Call, topic: &str, key: &WantedKey) -> Command {
    let command = call.schema_command(&["topic", "delete-key"]).arg(topic);
    match key {
        WantedKey::Text(text) => command.arg(String::from_utf8_lossy(text)),
        WantedKey::Bytes(bytes) => command.option("--key-hex", hex::literal(bytes)),
    }
}

impl From<KeyDeletionError> for Problem {
    fn from(error: KeyDeletionError) -> Problem {
        let status = match error {
            KeyDeletionError::Request(error) => return error.into(),
            KeyDeletionError::Registry(error) => return error.into(),
            KeyDeletionError::Unread(_) => 503,
            KeyDeletionError::Damaged { .. } => 502,
            KeyDeletionError::Recreated(_) | KeyDeletionError::BeingRestored(_) => 409,
            _ => 400,
        };
        Problem::new(status, sentence(&error.to_string()))
    }
}

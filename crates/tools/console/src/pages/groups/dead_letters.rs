//! The newest dead letters of a queue: the records that its workers have rejected or could not finish (KIP-1191).

use std::time::Duration;

use admin::dead_letters::{ENABLE_KEY, LetterId, Redrive, TOPIC_KEY, topic_warning};
use admin::escape::{KeptControlChars, escaped};
use client::{ConsumerRecord, Offset, Operation, PartitionIndex, RecordFilter, ResourceType};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::advice::GroupFinding;
use super::summary::{self, GroupSummary};
use crate::links;
use crate::records::{self, Findings, RecordQuery, ScanLimits, StopReason};
use crate::ui::{self, Column, Tone};
use crate::web::{Call, PART_DEADLINE, Part, Problem, sentence, within};

/// The config of a group that gives dead letters a copy of their record.
pub const COPY_KEY: &str = "errors.deadletterqueue.copy.record.enable";
const GROUP_HEADER: &str = "__dlq.errors.group";
/// The number of bytes of a value or a header that the page shows.
const EXCERPT_BYTES: usize = 120;

/// The topic for the dead letters of a queue.
#[derive(Serialize, JsonSchema)]
pub struct DeadLetters {
    /// The name of the topic.
    topic: String,
    /// False if the topic is missing, has an unfit name or doesn't allow dead letters; null if that is unknown.
    is_usable: Option<bool>,
    #[serde(skip)]
    fault: Option<String>,
    /// The newest dead letters of this queue in the topic.
    newest: Part<NewestDeadLetters>,
}

/// The result of a short search for the dead letters of one queue.
#[derive(Serialize, JsonSchema)]
struct NewestDeadLetters {
    /// At most 10 dead letters, the newest first.
    letters: Vec<DeadLetter>,
    /// True if the search has not reached the beginning of the topic.
    may_have_more: bool,
    /// The partitions of the topic that could not be read.
    gaps: Vec<Problem>,
}

/// A record that a queue has given up.
#[derive(Serialize, JsonSchema)]
struct DeadLetter {
    /// The partition of the dead letter in the dead-letter topic.
    partition: i32,
    /// The offset of the dead letter in the dead-letter topic.
    offset: i64,
    /// The time at which the dead letter was written.
    time_ms: i64,
    /// The broker's sentence about the reason.
    cause: Option<String>,
    /// The number of times that the record was delivered.
    delivery_count: Option<i64>,
    /// The record that was given up; null if the headers don't name it.
    origin: Option<DeadLetterOrigin>,
    /// The beginning of the copied value as text, with escapes; null without a copy.
    value_excerpt: Option<String>,
    /// True if a redrive is known to have sent the letter back, or to have left it out.
    #[serde(skip)]
    is_handled: bool,
}

/// The place of a record that a queue has given up.
#[derive(Serialize, JsonSchema)]
struct DeadLetterOrigin {
    /// The topic of the record.
    topic: String,
    /// The partition of the record.
    partition: i32,
    /// The offset of the record.
    offset: i64,
}

impl DeadLetters {
    /// Reads the newest dead letters of `queue` in `topic`, which other queues may use too.
    pub async fn load(call: &Call, queue: &str, topic: &str) -> DeadLetters {
        let filter = RecordFilter::default().header(GROUP_HEADER, Some(queue.as_bytes().to_vec()));
        let limits = ScanLimits { records: 10, time: Duration::from_millis(100), ..ScanLimits::PAGE };
        let search = async {
            call.check_allowed(Operation::Read, ResourceType::Topic, topic)?;
            records::read(call, RecordQuery { filter, ..RecordQuery::newest(topic) }, limits, newest_of).await
        };
        let check = async {
            call.check_allowed(Operation::Describe, ResourceType::Topic, topic)?;
            Ok::<_, Problem>(topic_warning(topic, &call.admin()).await)
        };
        let (fault, mut newest) = tokio::join!(within(PART_DEADLINE, check), within(PART_DEADLINE * 2, search));
        if let Ok(newest) = &mut newest
            && call.is_page()
            && !newest.letters.is_empty()
        {
            mark_handled(call, queue, topic, &mut newest.letters).await;
        }
        let is_checked =
            fault.is_ok() && call.check_allowed(Operation::DescribeConfigs, ResourceType::Topic, topic).is_ok();
        let fault = fault.unwrap_or_default();
        let is_usable = (is_checked || fault.is_some()).then_some(fault.is_none());
        DeadLetters { topic: topic.to_owned(), is_usable, fault, newest: newest.into() }
    }

    /// Returns a finding if the broker can't write dead letters to the topic.
    pub fn finding(&self) -> Option<GroupFinding> {
        self.fault.as_deref().map(|fault| GroupFinding {
            kind: "unusable_dead_letter_topic",
            tone: Tone::Bad,
            message: sentence(fault),
            advice: "Give the queue a topic that has an allowed name and `errors.deadletterqueue.group.enable=true`. No \
                     worker can finish a failed record until then, and enough of them stop their partition.",
            records: Vec::new(),
        })
    }
}

async fn mark_handled(call: &Call, queue: &str, topic: &str, letters: &mut [DeadLetter]) {
    if call.permissions().allow(Operation::Describe, ResourceType::Group, Some(&Redrive::name_for(queue)))
        && let Ok(redrive) = within(PART_DEADLINE, Redrive::plan(call.client(), queue, Some(topic))).await
    {
        letters.iter_mut().for_each(|letter| letter.is_handled = !redrive.is_waiting(letter.id()));
    }
}

impl DeadLetter {
    fn id(&self) -> LetterId {
        LetterId { partition: PartitionIndex(self.partition), offset: Offset(self.offset) }
    }
}

fn newest_of(found: Findings) -> NewestDeadLetters {
    NewestDeadLetters {
        letters: found.records.iter().map(|found| letter(&found.record)).collect(),
        may_have_more: !matches!(found.stop, StopReason::End),
        gaps: found.unread.into_iter().map(|unread| unread.problem).collect(),
    }
}

fn letter(record: &ConsumerRecord) -> DeadLetter {
    let bytes = |name: &str| {
        let is_named = |key: &[u8]| key.strip_prefix(b"__dlq.errors.") == Some(name.as_bytes());
        record.headers.iter().rfind(|(key, _)| is_named(key))?.1.as_deref()
    };
    let header = |name: &str| std::str::from_utf8(bytes(name)?).ok();
    let origin = || {
        let (partition, offset) = (header("partition")?.parse().ok()?, header("offset")?.parse().ok()?);
        Some(DeadLetterOrigin {
            topic: header("topic").filter(|topic| topic.len() < 250)?.to_owned(),
            partition,
            offset,
        })
    };
    DeadLetter {
        partition: record.partition.0,
        offset: record.offset.0,
        time_ms: record.timestamp.0,
        cause: bytes("message").map(excerpt),
        delivery_count: header("delivery.count").and_then(|count| count.parse().ok()),
        origin: origin(),
        value_excerpt: record.value.as_deref().map(excerpt),
        is_handled: false,
    }
}

fn excerpt(bytes: &[u8]) -> String {
    // A cut before a continuation byte would show a character of UTF-8 as invalid bytes.
    let is_boundary = |end: &usize| bytes.get(*end).is_none_or(|byte| byte & 0xc0 != 0x80);
    let end = (EXCERPT_BYTES - 3..=EXCERPT_BYTES).rfind(is_boundary).unwrap_or(EXCERPT_BYTES).min(bytes.len());
    format!("{}{}", escaped(&bytes[..end], KeptControlChars::Nothing), if end < bytes.len() { "…" } else { "" })
}

/// Shows the newest dead letters, or how to get a topic for them.
pub fn card(call: &Call, queue: &GroupSummary, letters: &Part<Option<DeadLetters>>) -> Html {
    let all =
        letters.known().and_then(Option::as_ref).filter(|letters| letters.newest.known().is_some()).map(|letters| {
            let all = links::records(&letters.topic).with("header", format!("{GROUP_HEADER}={}", queue.id));
            let back = links::redrive(&queue.id, &letters.topic);
            html! { (ui::button("All dead letters", all)) (ui::button("Send all back", back)) }
        });
    let body = ui::part(letters, |letters| match letters {
        Some(letters) => ui::part(&letters.newest, |newest| table(&queue.id, &letters.topic, newest)),
        None => ui::empty("Failed records are skipped without a trace", how_to_begin(call, queue)),
    });
    ui::card_with("Dead letters", all.unwrap_or_default(), body)
}

fn how_to_begin(call: &Call, queue: &GroupSummary) -> Html {
    let topic = format!("dlq.{}", queue.topics.first().map_or("jobs", String::as_str));
    let create = call.command(&["topic", "create"]).arg(&topic).option("--config", format!("{ENABLE_KEY}=true"));
    let alter = call.command(&["config", "alter"]).option("--group", &queue.id);
    let alter = alter.option("--set", format!("{TOPIC_KEY}={topic}")).option("--set", format!("{COPY_KEY}=true"));
    html! {
        p { "With a dead-letter topic, the queue keeps each record that is rejected or has used up its attempts:" }
        (ui::command(&create))
        (ui::command(&alter))
    }
}

fn table(queue: &str, topic: &str, newest: &NewestDeadLetters) -> Html {
    let row = |letter: &DeadLetter| {
        let origin = ui::optional(letter.origin.as_ref(), |DeadLetterOrigin { topic, partition, offset }| {
            ui::link(&format!("{topic} / {partition} / {offset}"), links::record(topic, *partition, *offset))
        });
        vec![
            html! { a href=(links::record(topic, letter.partition, letter.offset)) { (ui::time(letter.time_ms)) } },
            ui::optional(letter.cause.as_deref(), ui::text),
            ui::optional(letter.delivery_count, ui::count),
            origin,
            ui::optional(letter.value_excerpt.as_deref(), ui::code),
            match letter.is_handled {
                true => ui::badge(Tone::Neutral, "Handled"),
                false => ui::button("Send back", links::redrive(queue, topic).with("letter", letter.id())),
            },
        ]
    };
    let columns = [
        Column::text("Time"),
        Column::text("Cause"),
        Column::number("Attempts"),
        Column::text("Origin"),
        Column::text("Value"),
        Column::buttons(),
    ];
    html! {
        (summary::gaps(&newest.gaps))
        @if !newest.letters.is_empty() {
            (ui::table("Newest dead letters", &columns, newest.letters.iter().map(row).collect()))
        } @else if newest.may_have_more || !newest.gaps.is_empty() {
            (ui::note("None among the newest records of the topic. “All dead letters” searches further."))
        } @else {
            (ui::note(html! { "None in " (ui::link(topic, links::topic(topic))) "." }))
        }
    }
}

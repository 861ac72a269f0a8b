//! The actions that produce a record: one that the user writes, or a copy of a stored one.

use admin::dead_letters::{HEADER_PREFIX, origin_of};
use admin::escape::escaped_json;
use admin::formatting::{plural, size};
use client::{
    ErrorCode, Header, Offset, Operation, PartitionIndex, ProducerConfig, ProducerRecord, Refusal, partition_of,
};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::delete_key;
use super::json::RecordJson;
use super::params::{self, ITS_PARTITION, OFFSET, place};
use super::record_form::{self, HEADERS, HEADERS_ENCODING, KEY, KEY_ENCODING, TOMBSTONE, VALUE, VALUE_ENCODING};
use super::rows;
use super::schema_form::{self, OF_KEY, OF_VALUE, SchemaChoice};
use crate::links;
use crate::pages::topics::{LOSE_SCHEMAS, check_writable};
use crate::records::{Decoding, FoundRecord, content_len, read_one};
use crate::route::{Action, Done};
use crate::ui::{self, Section, Tone};
use crate::web::{Call, Command, Param, ParamKind, Problem};

const TOPIC: Param =
    Param::new("topic", "Topic", ParamKind::Text, "The topic that gets the record. It must exist.").required();
const PARTITION: Param = Param::new(
    "partition",
    "Partition",
    ParamKind::Integer,
    "The partition that gets the record. Without one, the key decides as in Java's producer.",
);
const ORIGINAL: Param = Param::new(
    "original",
    "Edited record",
    ParamKind::Fixed,
    "A record as TOPIC/PARTITION/OFFSET. An unchanged key keeps its bytes, and in the same topic its partition.",
);
const TO_TOPIC: Param = Param::new(
    "to_topic",
    "To topic",
    ParamKind::Text,
    "The topic that gets the copy. The default is that of the record.",
);
const TO_PARTITION: Param = Param::new(
    "to_partition",
    "To partition",
    ParamKind::Integer,
    "The partition that gets the copy. The default is that of the record; in another topic, the key decides.",
);

/// A record that is to be produced, with the present time as its timestamp.
#[derive(Serialize, JsonSchema)]
pub struct ProduceRecord {
    /// The topic that gets the record.
    topic: String,
    /// The id of that topic.
    id: String,
    /// The partition that gets the record; null for any, if neither the user nor a key has chosen one.
    partition: Option<i32>,
    /// The key, the value and the headers.
    record: RecordJson,
    #[serde(skip)]
    content: FoundRecord,
    /// The schemas that have encoded the key or the value.
    #[serde(skip)]
    choices: Vec<SchemaChoice>,
    /// The input from which the command encodes the record; `None` without a schema.
    #[serde(skip)]
    unencoded: Option<String>,
    /// `true` if the record is an edited one of another topic, such as a dead letter.
    #[serde(skip)]
    is_of_other_topic: bool,
    /// The warning about the topic.
    #[serde(skip)]
    warning: Html,
}

/// A copy of a stored record that is to be produced.
#[derive(Serialize, JsonSchema)]
#[serde(transparent)]
pub struct ProduceAgain(ProduceRecord);

impl Action for ProduceRecord {
    const NAME: &'static str = "produce";
    const TITLE: &'static str = "Produce record";
    const SUMMARY: &'static str = "Appends one record to a topic, and waits until all in-sync replicas have it.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[
        TOPIC,
        KEY,
        KEY_ENCODING,
        OF_KEY.subject,
        OF_KEY.version,
        OF_KEY.message,
        VALUE,
        VALUE_ENCODING,
        OF_VALUE.subject,
        OF_VALUE.version,
        OF_VALUE.message,
        TOMBSTONE,
        HEADERS,
        HEADERS_ENCODING,
        PARTITION,
        ORIGINAL,
        LOSE_SCHEMAS,
    ];

    async fn prefill(call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        // The link "Edit and produce" names the record. These names are no fields of the form.
        let like = |name| call.request().query.first(name);
        let partition = like("like_partition").and_then(|text| text.parse().ok());
        match (call.text(&TOPIC), partition, like("like_offset").and_then(|text| text.parse().ok())) {
            (Some(topic), Some(partition), Some(offset)) => {
                let place = (like("like_topic").unwrap_or(topic), PartitionIndex(partition), Offset(offset));
                let mut found = read_one(call, place, Decoding::of(call), |found, _| found).await?;
                found.record.headers.retain(|(name, _)| !name.starts_with(HEADER_PREFIX));
                let original = (ORIGINAL.name, format!("{}/{partition}/{offset}", place.0));
                Ok([schema_form::fill(call, &found).await?, vec![original]].concat())
            }
            (Some(topic), ..) => Ok(schema_form::defaults(call, topic).await),
            _ => Ok(Vec::new()),
        }
    }

    async fn plan(call: &Call) -> Result<ProduceRecord, Problem> {
        let topic = call.required(&TOPIC);
        let mut record = record_form::read(call, topic)?;
        let (mut choices, chosen) = (schema_form::choices(call, &record)?, call.number(&PARTITION)?);
        let advice = match schema_form::encodes_key(&choices) {
            true => Some("Without the edited record, the bytes of its key are unknown. Begin again with “Produce”."),
            false => chosen.is_none().then_some("Without the edited record, name the partition yourself."),
        };
        let original = match call.text(&ORIGINAL).zip(advice) {
            Some((place, advice)) => Some(read_original(call, place, advice).await?),
            None => None,
        };
        if let Some(original) = &original {
            schema_form::keep_stored_key(call, original, &mut record, &mut choices).await;
        }
        let unencoded = (!choices.is_empty()).then(|| schema_form::command_input(&record, &choices));
        let content = schema_form::encode(call, record, choices.clone()).await?;
        let partition = chosen.or_else(|| kept_partition(original.as_ref()?, &content));
        let plan = ProduceRecord::new(topic.to_owned(), partition, content)?;
        let is_of_other_topic = call.text(&ORIGINAL).is_some_and(|original| original.split('/').next() != Some(topic));
        ProduceRecord { choices, unencoded, is_of_other_topic, ..plan }.checked(call, &TOPIC, &PARTITION).await
    }

    fn command(&self, call: &Call) -> Command {
        let command =
            if self.choices.is_empty() { call.command(&["produce"]) } else { call.schema_command(&["produce"]) };
        let command = command.arg(&self.topic).option("--input", "json");
        let command = self.choices.iter().fold(command, |command, choice| choice.add_to(command));
        let input = self.unencoded.as_deref().unwrap_or(self.record.text());
        command.option_some("--partition", self.partition).stdin(&format!("{}\n", escaped_json(input)))
    }

    fn preview(&self) -> Html {
        html! {
            p {
                "One record of " (size(content_len(&self.content.record) as u64)) " goes to "
                @match self.partition {
                    Some(partition) => { "partition " (partition) }
                    None => { "any partition" }
                }
                " in " (ui::link(&self.topic, links::records(&self.topic))) "."
            }
            (self.warning)
            (rows::content(&self.content))
            @if self.content.record.key.is_some() && self.content.record.value.is_none() {
                @let message = "A tombstone deletes only these exact bytes, in this one partition. To delete the key \
                                wherever producers have put it, use “Delete key”.";
                (ui::callout(Tone::Warning, message, Some(delete_key::button(&self.content))))
            }
            @if self.is_of_other_topic {
                @let message = "The edited record stays. If it is a dead letter, “Send all back” still sends it.";
                (ui::callout(Tone::Warning, message, Some(ui::prose("`ottla group redrive --skip` leaves it out."))))
            }
        }
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        let (topic, content) = (&self.topic, &self.content.record);
        let headers: Vec<_> =
            content.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() }).collect();
        let record = ProducerRecord {
            partition: self.partition.map(PartitionIndex),
            key: content.key.as_deref(),
            value: content.value.as_deref(),
            headers: &headers,
            ..ProducerRecord::to(topic)
        };
        let delivery = call.producer().send(record).await?;
        call.producer().end_batches(topic);
        let delivered = delivery.await.map_err(Problem::of_sent)?;
        let partition = delivered.partition.0;
        Ok(match delivered.offset {
            Some(offset) => Done {
                message: format!("Produced a record to {topic}, partition {partition}, offset {offset}."),
                next: links::record(topic, partition, offset.0),
            },
            None => Done {
                message: format!("Produced a record to {topic}, partition {partition}."),
                next: links::records(topic),
            },
        })
    }
}

/// Reads the record at the place `original`. The problem of a failed read has the `advice`.
async fn read_original(call: &Call, original: &str, advice: &str) -> Result<FoundRecord, Problem> {
    let mut parts = original.splitn(3, '/');
    let mut place =
        || Some((parts.next()?, PartitionIndex(parts.next()?.parse().ok()?), Offset(parts.next()?.parse().ok()?)));
    let place = place().ok_or_else(|| Problem::invalid(&ORIGINAL, "TOPIC/PARTITION/OFFSET is expected."))?;
    read_one(call, place, Decoding::of(call), |found, _| found).await.map_err(|problem| problem.advice(advice))
}

/// Returns the partition of `original`, if `edited` has its topic and its key. Other producers may hash keys in another
/// way, as librdkafka does. For a dead letter, the place of its job counts.
fn kept_partition(original: &FoundRecord, edited: &FoundRecord) -> Option<i32> {
    let own = (original.record.topic.to_string(), original.record.partition);
    let of_job = origin_of(&original.record).map(|(_, source)| (source.topic, source.partition));
    let home = [own].into_iter().chain(of_job).find(|(topic, _)| **topic == *edited.record.topic);
    let has_same_key = original.record.key == edited.record.key || original.readable().0 == edited.readable().0;
    home.filter(|_| has_same_key).map(|(_, partition)| partition.0)
}

impl ProduceRecord {
    fn new(topic: String, partition: Option<i32>, content: FoundRecord) -> Result<ProduceRecord, Problem> {
        let len_max = ProducerConfig::default().max_request_bytes;
        if content_len(&content.record) > len_max {
            return Err(Problem::new(413, format!("The record is larger than {}.", size(len_max as u64))));
        }
        Ok(ProduceRecord {
            topic,
            partition,
            record: RecordJson::content(&content.record),
            content,
            choices: Vec::new(),
            unencoded: None,
            is_of_other_topic: false,
            id: String::new(),
            warning: Html::default(),
        })
    }

    /// Checks the topic, the partition and the permission to write, and chooses the partition of the key. A producer
    /// would create a missing topic, and wait for a missing partition.
    async fn checked(
        mut self,
        call: &Call,
        topic_param: &Param,
        partition_param: &Param,
    ) -> Result<ProduceRecord, Problem> {
        let (admin, names) = (call.admin(), [self.topic.as_str()]);
        let (described, denied) =
            tokio::join!(admin.describe_topics(&names), admin.unauthorized_topics(&names, Operation::Write));
        for (name, topic) in described? {
            let topic =
                topic.map_err(|refusal| Problem { parameter: Some(topic_param.name), ..Problem::from(refusal) })?;
            let count = topic.partitions.len();
            if self.partition.is_some_and(|partition| topic.partition(PartitionIndex(partition)).is_none()) {
                let count = plural(count as u64, "partition");
                return Err(Problem::invalid(partition_param, format!("Topic `{name}` has {count}, numbered from 0.")));
            }
            self.warning = check_writable(call, &topic).await?;
            self.id = topic.id.to_string();
            let key = self.content.record.key.as_deref().filter(|_| count > 0);
            self.partition = self.partition.or(key.map(|key| partition_of(key, count as i32).0));
        }
        if denied?.is_empty() {
            return Ok(self);
        }
        let (subject, code) = (format!("writing to topic `{}`", self.topic), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
        Err(Problem::from(Refusal { subject, code, message: None }).needing("Write on the topic"))
    }
}

impl Action for ProduceAgain {
    const NAME: &'static str = "produce-again";
    const TITLE: &'static str = "Produce again";
    const SUMMARY: &'static str =
        "Appends a copy of a record, with the same key, value and headers, and the present time.";
    const SECTION: Section = Section::Topics;
    const PARAMS: &'static [Param] = &[params::TOPIC, ITS_PARTITION, OFFSET, TO_TOPIC, TO_PARTITION, LOSE_SCHEMAS];

    async fn plan(call: &Call) -> Result<ProduceAgain, Problem> {
        let (source, source_partition, offset) = place(call)?;
        let topic = call.text(&TO_TOPIC).unwrap_or(source).to_owned();
        let partition = call.number(&TO_PARTITION)?.or((topic == source).then_some(source_partition.0));
        let copy = move |found, _| ProduceRecord::new(topic, partition, found);
        let plan = read_one(call, (source, source_partition, offset), Decoding::of(call), copy).await??;
        plan.checked(call, &TO_TOPIC, &TO_PARTITION).await.map(ProduceAgain)
    }

    fn command(&self, call: &Call) -> Command {
        self.0.command(call)
    }

    fn preview(&self) -> Html {
        self.0.preview()
    }

    async fn apply(self, call: &Call) -> Result<Done, Problem> {
        self.0.apply(call).await
    }
}

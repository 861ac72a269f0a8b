//! The fields that choose the schema of a key or a value, and the conversion between its JSON and its bytes.

use admin::escape::escaped_json;
use admin::json_layout::{compact, indented};
use admin::records::key_deletion::is_same_json;
use admin::schemas::{Decoded, Decoder, Encoder, FramedRecord, Registry, Side};
use bytes::Bytes;
use client::ConsumerRecord;
use schema::SchemaId;

use super::json::RecordJson;
use super::params::invalid;
use super::record_form::{self, BY_SCHEMA, EDITED_BYTES_MAX, HEADERS, KEY, KEY_ENCODING, VALUE, VALUE_ENCODING};
use crate::records::{self, FoundRecord};
use crate::web::{Call, Command, PART_DEADLINE, Param, ParamKind, Problem, within};

/// The size of the largest decoded key that the form is filled with, in bytes. The field of a key is one line.
const EDITED_KEY_BYTES_MAX: usize = 16 << 10;
const VERSION_HELP: &str = "The version of the subject. The default is the latest one.";
const MESSAGE_HELP: &str = "The message of a Protobuf schema. The default is its first one.";

/// The fields for a key.
pub(super) const OF_KEY: SchemaFields = SchemaFields {
    side: Side::Key,
    json: KEY,
    encoding: KEY_ENCODING,
    subject: Param::new(
        "key_subject",
        "Key subject",
        ParamKind::Text,
        "The subject whose schema encodes the key. The default is TOPIC-key.",
    ),
    version: Param::new("key_version", "Key version", ParamKind::Integer, VERSION_HELP),
    message: Param::new("key_message", "Key message", ParamKind::Text, MESSAGE_HELP),
};
/// The fields for a value.
pub(super) const OF_VALUE: SchemaFields = SchemaFields {
    side: Side::Value,
    json: VALUE,
    encoding: VALUE_ENCODING,
    subject: Param::new(
        "value_subject",
        "Value subject",
        ParamKind::Text,
        "The subject whose schema encodes the value. The default is TOPIC-value.",
    ),
    version: Param::new("value_version", "Value version", ParamKind::Integer, VERSION_HELP),
    message: Param::new("value_message", "Value message", ParamKind::Text, MESSAGE_HELP),
};

/// The fields that say how a key, or a value, is encoded. The last three are named like options of `ottla produce`.
#[derive(Clone, Copy)]
pub(super) struct SchemaFields {
    side: Side,
    json: Param,
    encoding: Param,
    pub(super) subject: Param,
    pub(super) version: Param,
    pub(super) message: Param,
}

/// The schema that a request has chosen for a key or a value.
#[derive(Clone)]
pub(super) struct SchemaChoice {
    fields: SchemaFields,
    subject: String,
    version: Option<i32>,
    message: Option<String>,
}

/// Returns the schemas that the request has chosen for the parts of `record`.
pub(super) fn choices(call: &Call, record: &ConsumerRecord) -> Result<Vec<SchemaChoice>, Problem> {
    let mut choices = Vec::new();
    for fields in [OF_KEY, OF_VALUE] {
        let SchemaFields { side, encoding, subject, version, message, .. } = fields;
        if call.required(&encoding) != BY_SCHEMA {
            // A form hides these fields then. A program that sends one expects encoded bytes.
            match [subject, version, message].iter().find(|param| !call.is_page() && call.text(param).is_some()) {
                Some(param) => return Err(invalid(param, &format!("`{}` must be `{BY_SCHEMA}`", encoding.name))),
                None => continue,
            }
        }
        if record.headers.iter().any(|(name, _)| name == side.header().as_bytes()) {
            return Err(invalid(&HEADERS, &format!("`{}` would replace the id of the chosen schema", side.header())));
        }
        choices.push(SchemaChoice {
            fields,
            subject: call.text(&subject).map_or_else(|| side.subject(&record.topic), str::to_owned),
            version: call.number(&version)?,
            message: call.text(&message).map(str::to_owned),
        });
    }
    Ok(choices)
}

/// Returns whether one of `choices` encodes the key.
pub(super) fn encodes_key(choices: &[SchemaChoice]) -> bool {
    choices.iter().any(|choice| choice.fields.side == Side::Key)
}

/// Gives `record` the stored key of `original` in place of its JSON, unless the user has changed that or its schema.
/// Encoding the JSON again may give other bytes, which compaction takes for another key.
pub(super) async fn keep_stored_key(
    call: &Call,
    original: &FoundRecord,
    record: &mut ConsumerRecord,
    choices: &mut Vec<SchemaChoice>,
) {
    let Some(position) = choices.iter().position(|choice| choice.fields.side == Side::Key) else { return };
    let (Some(decoded), Some(typed)) = (&original.decoded.key, &record.key) else { return };
    if !decoded.json.as_ref().is_ok_and(|json| is_same_json(json, &String::from_utf8_lossy(typed))) {
        return;
    }
    let choice = &choices[position];
    let offered = find_version(&call.registry(), decoded.id, &Side::Key.subject(&original.record.topic)).await;
    let has_same_version = offered.is_none_or(|(subject, version)| {
        choice.subject == subject && choice.version.is_none_or(|chosen| chosen == version)
    });
    if has_same_version && (choice.message.is_none() || choice.message == decoded.message) {
        choices.remove(position);
        record.key.clone_from(&original.record.key);
        let ids = original.record.headers.iter().filter(|(name, _)| name == Side::Key.header().as_bytes());
        record.headers.extend(ids.cloned());
    }
}

/// Returns the line from which `ottla produce --input json` encodes `record` by the chosen schemas.
pub(super) fn command_input(record: &ConsumerRecord, choices: &[SchemaChoice]) -> String {
    let (mut rest, mut decoded) = (record.clone(), String::new());
    for side in choices.iter().map(|choice| choice.fields.side) {
        if let Some(json) = part_of(&mut rest, side).take() {
            decoded += &format!("\"{}_decoded\":{},", side.name(), compact(&String::from_utf8_lossy(&json)));
        }
    }
    format!("{{{decoded}{}", &RecordJson::content(&rest).text()[1..])
}

/// Returns `record` with its JSON encoded by the chosen schemas, and with what a consumer will decode.
pub(super) async fn encode(
    call: &Call,
    mut record: ConsumerRecord,
    choices: Vec<SchemaChoice>,
) -> Result<FoundRecord, Problem> {
    if choices.is_empty() && FramedRecord::of(&record).key.is_none() {
        return Ok(FoundRecord::of(record, None).await);
    }
    let job = move |registry: Registry| async move {
        for choice in &choices {
            // A null key and a tombstone have no schema.
            if let Some(part) = part_of(&mut record, choice.fields.side) {
                *part = choice.encode(&registry, part).await?;
            }
        }
        Ok(FoundRecord::of(record, Some(&mut Decoder::new(registry))).await)
    };
    records::compute(call, move |registry| Box::pin(job(registry))).await
}

impl SchemaChoice {
    /// Returns `command` with the options of `ottla produce` that choose this schema.
    pub(super) fn add_to(&self, command: Command) -> Command {
        let option = |param: Param| format!("--{}", param.name.replace('_', "-"));
        command
            .option(&option(self.fields.subject), &self.subject)
            .option_some(&option(self.fields.version), self.version)
            .option_some(&option(self.fields.message), self.message.as_deref())
    }

    async fn encode(&self, registry: &Registry, json: &[u8]) -> Result<Bytes, Problem> {
        let encoder = Encoder::new(registry, &self.subject, self.version, self.message.as_deref()).await;
        let encoder = encoder.map_err(|error| Problem { parameter: Some(self.fields.subject.name), ..error.into() })?;
        if json.is_empty() {
            return Err(Problem::invalid(&self.fields.json, format!("Enter JSON that fits `{}`.", self.subject)));
        }
        encoder.encode(&String::from_utf8_lossy(json)).map(Bytes::from).map_err(|why| invalid(&self.fields.json, &why))
    }
}

fn part_of(record: &mut ConsumerRecord, side: Side) -> &mut Option<Bytes> {
    match side {
        Side::Key => &mut record.key,
        Side::Value => &mut record.value,
    }
}

/// Returns the values with which an empty form for `topic` opens: a part that has a subject is encoded by its schema.
pub(super) async fn defaults(call: &Call, topic: &str) -> Vec<(&'static str, String)> {
    let registry = call.registry();
    let default = async |fields: SchemaFields| {
        let subject = fields.side.subject(topic);
        let has_subject = call.text(&fields.json).is_none()
            && within(PART_DEADLINE, registry.versions(&subject, false)).await.is_ok();
        has_subject.then(|| (fields.encoding.name, BY_SCHEMA.to_owned()))
    };
    let (key, value) = tokio::join!(default(OF_KEY), default(OF_VALUE));
    key.into_iter().chain(value).collect()
}

/// Returns the values of all fields for editing `found`. A decoded part is offered as JSON if the form can encode it
/// with its schema again.
pub(super) async fn fill(call: &Call, found: &FoundRecord) -> Result<Vec<(&'static str, String)>, Problem> {
    let (registry, mut rest, mut offered) = (call.registry(), found.record.clone(), Vec::new());
    for (fields, decoded) in [(OF_KEY, &found.decoded.key), (OF_VALUE, &found.decoded.value)] {
        let Some(decoded) = decoded else { continue };
        let Some(json) = editable_json(fields.side, decoded) else { continue };
        let Some((subject, version)) = find_version(&registry, decoded.id, &fields.side.subject(&rest.topic)).await
        else {
            continue;
        };
        *part_of(&mut rest, fields.side) = Some(Bytes::new());
        // A part that is encoded anew has the id in its first bytes.
        rest.headers.retain(|(name, _)| name != fields.side.header().as_bytes());
        offered.extend([
            (fields.json.name, json),
            (fields.encoding.name, BY_SCHEMA.to_owned()),
            (fields.subject.name, subject),
            (fields.version.name, version.to_string()),
        ]);
        offered.extend(decoded.message.clone().map(|message| (fields.message.name, message)));
    }
    let mut values = record_form::fill(&rest)?;
    values.retain(|(name, _)| offered.iter().all(|(other, _)| other != name));
    values.extend(offered);
    Ok(values)
}

/// Returns the JSON for the field of a part; `None` if the part wasn't decoded, or is too long.
fn editable_json(side: Side, decoded: &Decoded) -> Option<String> {
    let json = decoded.json.as_ref().ok()?;
    let json = (json.len() <= EDITED_BYTES_MAX).then(|| escaped_json(json))?;
    match side {
        Side::Key => (json.len() <= EDITED_KEY_BYTES_MAX).then_some(json),
        Side::Value => Some(indented(json.as_bytes()).unwrap_or(json)),
    }
}

/// Returns a subject and a version that have the schema `id`: the subject `usual`, if that is one of them.
async fn find_version(registry: &Registry, id: SchemaId, usual: &str) -> Option<(String, i32)> {
    match id {
        SchemaId::Number(number) => {
            registry.uses_of(number).await.ok()?.into_iter().min_by_key(|(subject, _)| subject != usual)
        }
        SchemaId::Guid(_) => {
            let found = registry.look_up(usual, &registry.by_id(id).await.ok()?).await.ok()??;
            Some((found.subject, found.version))
        }
    }
}

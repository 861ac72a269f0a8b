//! Encodes the keys and values of `ottla produce` by the schemas of subjects.

use std::borrow::Cow;

use admin::escape::on_one_line;
use admin::records::json_input::record::UnencodedJson;
use admin::schemas::{Encoder, Registry, Side};
use clap::builder::NonEmptyStringValueParser;
use serde_json::Value;

use crate::command_error::CommandError;

/// The options that choose the schemas of keys and values.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Schemas")]
#[command(group(clap::ArgGroup::new("value_schema").args(["encode", "value_subject"]).multiple(true)))]
pub struct EncodingArgs {
    /// Read values as JSON, and write them with the latest schema of the subject TOPIC-value
    #[arg(long)]
    encode: bool,
    /// Like --encode, with the schema of this subject
    #[arg(long, value_name = "SUBJECT", value_parser = NonEmptyStringValueParser::new())]
    value_subject: Option<String>,
    /// Version of the subject for values [default: the latest one]
    #[arg(long, value_name = "N", requires = "value_schema", value_parser = clap::value_parser!(i32).range(1..))]
    value_version: Option<i32>,
    /// Message of a Protobuf schema for values [default: that of a decoded record, or else the first one]
    #[arg(long, value_name = "NAME", requires = "value_schema")]
    value_message: Option<String>,
    /// Read keys as JSON, and write them with the schema of this subject, such as TOPIC-key
    #[arg(long, value_name = "SUBJECT", value_parser = NonEmptyStringValueParser::new())]
    key_subject: Option<String>,
    /// Version of the subject for keys [default: the latest one]
    #[arg(long, value_name = "N", requires = "key_subject", value_parser = clap::value_parser!(i32).range(1..))]
    key_version: Option<i32>,
    /// Message of a Protobuf schema for keys [default: that of a decoded record, or else the first one]
    #[arg(long, value_name = "NAME", requires = "key_subject")]
    key_message: Option<String>,
    /// Read a string for an Avro decimal, UUID or duration as its bytes, as Avro's own JSON has them
    #[arg(long)]
    avro_json: bool,
}

/// The encoders for keys and values.
pub struct RecordEncoders {
    key: Option<Encoder>,
    value: Option<Encoder>,
}

impl EncodingArgs {
    /// Returns whether the options choose a schema for `side`.
    pub fn encodes(&self, side: Side) -> bool {
        match side {
            Side::Key => self.key_subject.is_some(),
            Side::Value => self.encode || self.value_subject.is_some(),
        }
    }

    /// Fetches the schemas for the records of `topic`. Sends no request if the options choose none.
    pub async fn encoders(&self, topic: &str, registry: &Registry) -> Result<RecordEncoders, CommandError> {
        let (mut key, mut value) = (None, None);
        if let Some(subject) = &self.key_subject {
            key = Some(Encoder::new(registry, subject, self.key_version, self.key_message.as_deref()).await?);
        }
        if self.encodes(Side::Value) {
            let subject = self.value_subject.clone().unwrap_or_else(|| Side::Value.subject(topic));
            let message = self.value_message.as_deref();
            value = Some(Encoder::new(registry, &subject, self.value_version, message).await?);
        }
        let [key, value] = [key, value].map(|one| Some(one?.with_avro_json(self.avro_json)));
        Ok(RecordEncoders { key, value })
    }
}

impl RecordEncoders {
    /// Returns the bytes for a key or a value of a line. Null stays null, and a side without a schema stays as it is.
    /// A text that is no JSON of the schema counts as a string, if the schema takes that.
    pub fn encode_text<'t>(&self, side: Side, text: Option<&'t [u8]>) -> Result<Option<Cow<'t, [u8]>>, CommandError> {
        let (Some(encoder), Some(text)) = (self.of(side), text) else { return Ok(text.map(Cow::Borrowed)) };
        let text =
            std::str::from_utf8(text).map_err(|_| CommandError::failed(format!("the {} is not UTF-8", side.name())))?;
        // Damaged JSON must not pass as a string.
        let as_string = || (!text.trim_start().starts_with(['{', '[', '"'])).then(|| Value::from(text).to_string());
        encode(encoder, side, text, None, &as_string).map(|bytes| Some(Cow::Owned(bytes)))
    }

    /// Returns whether an input that begins with the lines `start` has its values as the objects of an array, or as
    /// indented objects. An input whose first line is a value of the schema has one value in each line.
    pub fn reads_objects(&self, start: &[u8]) -> bool {
        let Some(encoder) = &self.value else { return false };
        let line = start.trim_ascii_start().split(|&byte| byte == b'\n').next().unwrap_or_default().trim_ascii();
        match line {
            b"[" | b"{" => true,
            [b'[', rest @ ..] if matches!(rest.trim_ascii_start(), [b'{' | b']', ..]) => {
                // With a schema for arrays, a first line that doesn't fit is only a bad line.
                encoder.encode("[]").is_err() && self.encode_text(Side::Value, Some(line)).is_err()
            }
            _ => false,
        }
    }

    /// Returns the bytes for a value that should be a JSON object.
    pub fn encode_object<'t>(&self, text: &'t [u8]) -> Result<Option<Cow<'t, [u8]>>, CommandError> {
        match text.starts_with(b"{") {
            true => self.encode_text(Side::Value, Some(text)),
            false => {
                Err(CommandError::failed("expected an object; write other values one in a line, without an array"))
            }
        }
    }

    /// Returns the encoder for `side`; `None` if the options choose no schema for that side.
    pub fn of(&self, side: Side) -> Option<&Encoder> {
        match side {
            Side::Key => self.key.as_ref(),
            Side::Value => self.value.as_ref(),
        }
    }
}

/// Returns the bytes for the `json` of a key or a value. A string that the schema doesn't take counts as the object or
/// array in it, which is how `ottla consume --json` prints records without a schema.
pub fn encode_json(encoder: &Encoder, side: Side, json: &UnencodedJson<'_>) -> Result<Vec<u8>, CommandError> {
    let inner =
        || serde_json::from_str::<String>(json.text).ok().filter(|text| text.trim_start().starts_with(['{', '[']));
    encode(encoder, side, json.text, json.message.as_deref(), &inner)
}

/// Encodes `json`, or if that fails the JSON that `other_reading` returns.
fn encode(
    encoder: &Encoder,
    side: Side,
    json: &str,
    message: Option<&str>,
    other_reading: &dyn Fn() -> Option<String>,
) -> Result<Vec<u8>, CommandError> {
    let mismatch = match encoder.encode_as(json, message) {
        Ok(bytes) => return Ok(bytes),
        Err(first) => match other_reading().map(|other| (encoder.encode_as(&other, message), other)) {
            Some((Ok(bytes), _)) => return Ok(bytes),
            // The reason for an object names a field, so it helps more than that for the string around the object.
            Some((Err(second), other)) if other.starts_with('{') => second,
            _ => first,
        },
    };
    let (side, id) = (side.name(), encoder.id());
    Err(CommandError::failed(format!("the {side} doesn't match schema {id}: {}", on_one_line(&mismatch.reason))))
}

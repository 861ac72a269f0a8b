//! [`JsonRecord`]: a record that is read from the JSON that `ottla consume --json` prints, or that people write.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::{Header, PartitionIndex, ProducerRecord, Timestamp};
use schema::Framed;

use super::fields::{JsonFields, WrittenValue};
use crate::datetime;
use crate::invalid_input::InvalidInput;
use crate::records::hex;
use crate::schemas::Side;

/// The names of the fields with a key: as text, in base64, and in hexadecimal digits.
const KEY: [&str; 3] = ["key", "key_base64", "key_hex"];
/// The names of the fields with a value: as text, in base64, and in hexadecimal digits.
pub const VALUE: [&str; 3] = ["value", "value_base64", "value_hex"];

/// The bytes of a key or value; `None` for null.
type Nullable = Option<Vec<u8>>;

/// A record of the input.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct JsonRecord {
    /// The topic that the record names; `None` without the field.
    pub topic: Option<String>,
    /// The partition that the record names; `None` without the field.
    pub partition: Option<PartitionIndex>,
    /// The key of the record; `None` for null.
    pub key: Nullable,
    value: Nullable,
    headers: Vec<(Vec<u8>, Nullable)>,
    timestamp: Option<Timestamp>,
    /// `true` if the timestamp was written as a number, also after `@`, whose unit the input doesn't name.
    has_numeric_timestamp: bool,
}

impl JsonRecord {
    /// Returns the record that the fields of an object describe.
    ///
    /// # Errors
    /// A field is unknown or has the wrong type, or the value is missing. Otherwise a file of other objects would
    /// become tombstones.
    pub fn from_fields(mut fields: JsonFields<'_>) -> Result<JsonRecord, InvalidInput> {
        // The broker assigns these two.
        fields.take("offset")?;
        fields.take("delivery_count")?;
        // These fields only describe the bytes.
        for name in ["key_decoded", "value_decoded", "key_schema", "value_schema"] {
            fields.take(name)?;
        }
        let value = take_bytes(&mut fields, VALUE)?;
        let time = "milliseconds since 1970, or a string such as \"2026-11-21T14:00:00Z\"";
        let mut has_numeric_timestamp = false;
        let timestamp = fields.take_as("timestamp", time, |written| {
            let is_epoch = written.string.as_deref().is_some_and(|text| text.trim_start().starts_with('@'));
            has_numeric_timestamp = is_epoch || written.as_i64().is_some();
            timestamp(&written)
        })?;
        let record = JsonRecord {
            topic: fields.take_string("topic")?,
            partition: fields.take_number("partition", 0)?.map(PartitionIndex),
            key: take_bytes(&mut fields, KEY)?.flatten(),
            value: None,
            headers: fields.take("headers")?.map(|written| headers(&written)).transpose()?.unwrap_or_default(),
            timestamp,
            has_numeric_timestamp,
        };
        fields.refuse_others("a record has `value`, and may have `key`, `headers`, `timestamp` and `partition`")?;
        let value = value.ok_or_else(|| InvalidInput::new("the field `value` is missing; null makes a tombstone"))?;
        Ok(JsonRecord { value, ..record })
    }

    /// Returns the timestamp if the input has it as a number, so that the caller can apply its unit.
    pub fn numeric_timestamp_mut(&mut self) -> Option<&mut Timestamp> {
        if self.has_numeric_timestamp { self.timestamp.as_mut() } else { None }
    }

    /// Replaces the key or the value by `bytes` that begin with the id of their schema. Removes the headers that name
    /// another schema for that side, because readers would prefer them.
    pub fn set_encoded(&mut self, side: Side, bytes: Vec<u8>) {
        self.headers.retain(|(key, _)| key != side.header().as_bytes());
        *(if side == Side::Key { &mut self.key } else { &mut self.value }) = Some(bytes);
    }

    /// Returns the headers of the record, in order.
    pub fn headers(&self) -> impl Iterator<Item = Header<'_>> {
        self.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() })
    }

    /// Returns the record for a producer, with `headers` and without a partition.
    pub fn to<'a>(&'a self, topic: &'a str, headers: &'a [Header<'a>]) -> ProducerRecord<'a> {
        let (key, value) = (self.key.as_deref(), self.value.as_deref());
        ProducerRecord { key, value, headers, timestamp: self.timestamp, ..ProducerRecord::to(topic) }
    }

    /// Returns the number of bytes in the key, the value and the headers.
    pub fn content_len(&self) -> usize {
        let len = |bytes: &Nullable| bytes.as_ref().map_or(0, Vec::len);
        let headers: usize = self.headers.iter().map(|(key, value)| key.len() + len(value)).sum();
        len(&self.key) + len(&self.value) + headers
    }
}

/// The JSON of a key or a value that a schema is to encode.
pub struct UnencodedJson<'t> {
    /// The JSON as the input has it.
    pub text: &'t str,
    /// `true` if the JSON is the decoded form of bytes.
    pub is_decoded: bool,
    /// The Protobuf message from which the JSON was decoded; `None` if the input names none.
    pub message: Option<String>,
}

/// Removes the field with the key or the value that a schema is to encode, and returns its JSON; `None` for null. The
/// decoded form goes first. Afterwards the fields describe a record in which that side is null.
///
/// # Errors
/// The side has only bytes, or a field is repeated.
pub fn take_json<'t>(fields: &mut JsonFields<'t>, side: Side) -> Result<Option<UnencodedJson<'t>>, InvalidInput> {
    let names @ [name, base64, digits] = if side == Side::Key { KEY } else { VALUE };
    let schema = fields.take(&format!("{name}_schema"))?;
    let message = schema.and_then(|schema| schema.fields()?.take_string("message").ok()?);
    let written = fields.0.iter().find(|(found, written)| found == name && !written.is_null());
    let written = written.map(|(_, written)| (written.text, written.string.as_deref().is_some_and(has_schema_id)));
    let json = match (fields.take(&format!("{name}_decoded"))?, written) {
        (Some(decoded), _) => UnencodedJson { text: decoded.text, is_decoded: true, message },
        (None, _) if fields.has(base64) || fields.has(digits) => return Err(only_bytes(side)),
        (None, Some((_, true))) => return Err(only_bytes(side)),
        (None, Some((text, false))) => UnencodedJson { text, is_decoded: false, message },
        (None, None) => return Ok(None),
    };
    for name in names {
        fields.take(name)?;
    }
    fields.0.push((name.into(), WrittenValue::NULL));
    Ok(Some(json))
}

/// Returns the error for a side that a schema is to encode, and that the input has only as bytes.
pub fn only_bytes(side: Side) -> InvalidInput {
    let name = side.name();
    InvalidInput::new(format!("the {name} has only bytes; a schema needs JSON in `{name}` or `{name}_decoded`"))
}

/// Returns whether `text` begins like bytes that a schema has encoded already.
fn has_schema_id(text: &str) -> bool {
    Framed::of(text.as_bytes(), None).is_some()
}

/// Removes the field that has one of three names, and returns its bytes; `None` if there is no such field.
fn take_bytes(fields: &mut JsonFields<'_>, names: [&str; 3]) -> Result<Option<Nullable>, InvalidInput> {
    let [text, base64, digits] = names;
    let mut present = names.into_iter().filter(|name| fields.has(name));
    let bytes = match (present.next(), present.next()) {
        (None, _) => return Ok(None),
        (Some(one), Some(other)) => return Err(InvalidInput::new(format!("`{one}` and `{other}` exclude each other"))),
        (Some(name), None) if name == base64 => {
            fields.take_as(base64, "a string in base64", |written| STANDARD.decode(written.string.as_deref()?).ok())?
        }
        (Some(name), None) if name == digits => {
            let expected = "a string with two hexadecimal digits for each byte";
            fields.take_as(digits, expected, |written| hex::decode(written.string.as_deref()?).ok())?
        }
        (Some(_), None) => fields.take(text)?.and_then(text_bytes),
    };
    Ok(Some(bytes))
}

fn text_bytes(written: WrittenValue<'_>) -> Nullable {
    written.into_string().map(String::into_bytes)
}

/// Returns the headers of an array of objects with key and value, or of an object with a field for each header.
fn headers(written: &WrittenValue<'_>) -> Result<Vec<(Vec<u8>, Nullable)>, InvalidInput> {
    let wrong = || InvalidInput::new(r#"`headers` must be like [{"key":"a","value":"b"}] or {"a":"b"}"#);
    let header = |element: &WrittenValue<'_>| {
        let mut fields = element.fields().ok_or_else(wrong)?;
        let (key, value) = (take_bytes(&mut fields, KEY)?, take_bytes(&mut fields, VALUE)?);
        fields.refuse_others("a header has `key` and `value`")?;
        key.flatten().zip(value).ok_or_else(wrong)
    };
    match written.elements() {
        Some(elements) => elements.iter().map(header).collect(),
        None if written.is_null() => Ok(Vec::new()),
        None => {
            let fields = written.fields().ok_or_else(wrong)?.0.into_iter();
            Ok(fields.map(|(name, value)| (name.into_owned().into_bytes(), text_bytes(value))).collect())
        }
    }
}

fn timestamp(written: &WrittenValue<'_>) -> Option<Timestamp> {
    written.as_i64().or_else(|| datetime::parse(written.string.as_deref()?).ok()).map(Timestamp)
}

#[cfg(test)]
mod tests;

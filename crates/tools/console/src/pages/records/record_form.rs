//! The fields in which a user writes a record, and their conversion from and to its bytes.

use admin::records::hex;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::{ConsumerRecord, Offset, PartitionIndex, Timestamp};

use super::params::{invalid, split_header};
use super::shown_bytes::{hex_digits, is_hidden};
use crate::records::content_len;
use crate::web::{Call, Param, ParamKind, Problem};

/// The size of the largest record that the form is filled with, in bytes. A larger one wouldn't fit a request.
pub(super) const EDITED_BYTES_MAX: usize = 128 << 10;

const ENCODINGS: ParamKind = ParamKind::Choice(&[("text", "Text"), ("hex", "Hexadecimal"), ("base64", "Base64")]);
/// The encoding of a key or value that is JSON for a schema.
pub(super) const BY_SCHEMA: &str = "schema";
const PART_ENCODINGS: ParamKind = ParamKind::Choice(&[
    ("text", "Text"),
    ("hex", "Hexadecimal"),
    ("base64", "Base64"),
    (BY_SCHEMA, "JSON, encoded by a schema"),
]);

pub(super) const KEY: Param =
    Param::new("key", "Key", ParamKind::Text, "The key, which chooses the partition. Without one, the key is null.");
pub(super) const VALUE: Param =
    Param::new("value", "Value", ParamKind::Multiline, "The value of the record.").example(r#"{"id": 17}"#);
pub(super) const HEADERS: Param = Param::new(
    "headers",
    "Headers",
    ParamKind::Lines,
    "One header in each line: NAME=VALUE, or NAME for a null value.",
);
pub(super) const TOMBSTONE: Param = Param::new(
    "tombstone",
    "Tombstone",
    ParamKind::Flag,
    "Makes the value null, in one partition. “Delete key” finds all partitions that have the key.",
);
pub(super) const KEY_ENCODING: Param =
    Param::new("key_encoding", "Key is", PART_ENCODINGS, "The form of the key. In hexadecimal, 0x is the empty key.")
        .default("text");
pub(super) const VALUE_ENCODING: Param =
    Param::new("value_encoding", "Value is", PART_ENCODINGS, "The form of the value.").default("text");
pub(super) const HEADERS_ENCODING: Param =
    Param::new("headers_encoding", "Header values are", ENCODINGS, "The form of the values of the headers.")
        .default("text");

/// Returns the record for `topic` that the fields describe. It has no place and no time yet, and JSON
/// for a schema is not yet encoded.
pub(super) fn read(call: &Call, topic: &str) -> Result<ConsumerRecord, Problem> {
    let decode = |text: &str, param: &Param, encoding: &Param| match call.required(encoding) {
        "hex" => hex::decode(text).map(Bytes::from).map_err(|why| invalid(param, &why)),
        "base64" => {
            let digits: String = text.split_ascii_whitespace().collect();
            STANDARD.decode(digits).map(Bytes::from).map_err(|_| invalid(param, &"base64 with padding is expected"))
        }
        _ => Ok(Bytes::copy_from_slice(text.as_bytes())),
    };
    let value = match (call.flag(&TOMBSTONE), call.text(&VALUE).unwrap_or_default()) {
        (false, text) => Some(decode(text, &VALUE, &VALUE_ENCODING)?),
        (true, "") => None,
        (true, _) => return Err(Problem::invalid(&VALUE, "A tombstone has no value.")),
    };
    let mut headers = Vec::new();
    for (name, value) in call.lines(&HEADERS).into_iter().map(split_header) {
        let value = value.map(|text| decode(text, &HEADERS, &HEADERS_ENCODING)).transpose()?;
        headers.push((Bytes::copy_from_slice(name.as_bytes()), value));
    }
    Ok(ConsumerRecord {
        topic: topic.into(),
        partition: PartitionIndex(0),
        offset: Offset(0),
        timestamp: Timestamp::NONE,
        key: call.text(&KEY).map(|text| decode(text, &KEY, &KEY_ENCODING)).transpose()?,
        value,
        headers,
    })
}

/// Returns the values of the fields for which [`read`] returns the bytes of `record`. Parts that a browser would change
/// or hide are in hexadecimal digits.
pub(super) fn fill(record: &ConsumerRecord) -> Result<Vec<(&'static str, String)>, Problem> {
    let refused = |reason: &str| {
        let problem = Problem::new(400, format!("The record can't be edited here, because {reason}."));
        problem.advice("Produce it again as it is, or edit the output of `ottla consume --json`.")
    };
    if content_len(record) > EDITED_BYTES_MAX {
        return Err(refused("it has more than 128 KiB"));
    }
    let (mut fields, as_hex) = (Vec::new(), |encoding: Param| (encoding.name, "hex".to_owned()));
    match record.key.as_deref().map(|key| (key, one_line(key))) {
        None => {}
        Some((_, Some(text))) if !text.is_empty() => fields.push((KEY.name, text.to_owned())),
        Some((key, _)) => fields.extend([(KEY.name, format!("0x{}", hex_digits(key))), as_hex(KEY_ENCODING)]),
    }
    let is_plain = |text: &str| !text.contains(|one| is_hidden(one) && !matches!(one, '\n' | '\t'));
    match record.value.as_deref().map(|value| (value, std::str::from_utf8(value))) {
        None => fields.push((TOMBSTONE.name, "true".to_owned())),
        Some((_, Ok(text))) if is_plain(text) => fields.push((VALUE.name, text.to_owned())),
        Some((value, _)) => fields.extend([(VALUE.name, hex_digits(value)), as_hex(VALUE_ENCODING)]),
    }
    let is_hex =
        record.headers.iter().any(|(_, value)| value.as_deref().is_some_and(|value| one_line(value).is_none()));
    let mut lines = Vec::new();
    for (name, value) in &record.headers {
        let name = one_line(name).filter(|name| !name.is_empty() && !name.contains('='));
        let name = name.ok_or_else(|| refused("the name of a header doesn't fit the form"))?;
        lines.push(match value {
            None => name.to_owned(),
            Some(value) if is_hex => format!("{name}={}", hex_digits(value)),
            Some(value) => format!("{name}={}", String::from_utf8_lossy(value)),
        });
    }
    fields.push((HEADERS.name, lines.join("\n")));
    fields.extend(is_hex.then(|| as_hex(HEADERS_ENCODING)));
    Ok(fields)
}

/// Returns `bytes` as text if a line of a form keeps and shows all of them.
pub(super) fn one_line(bytes: &[u8]) -> Option<&str> {
    std::str::from_utf8(bytes).ok().filter(|text| !text.contains(is_hidden) && text.trim() == *text)
}

//! Reads binary keys and values that name no schema, by the formats that their bytes fit.

mod consumer_offsets;
mod input;
mod protobuf;

use serde_json::Value;
use uuid::{Uuid, Variant};

pub use consumer_offsets::TOPIC as OFFSETS_TOPIC;

use crate::schemas::Side;
pub(super) use input::as_text;

/// A legible form of binary data.
#[derive(Debug, PartialEq, Eq)]
pub struct Guess {
    /// The name of the format, such as `UUID`.
    pub format: &'static str,
    /// The key or the value, decoded in that format.
    pub json: Value,
}

/// Returns the legible form of one side of a record of `topic`; `None` for text, and for bytes that fit no format.
pub fn of_record(topic: &str, side: Side, key: Option<&[u8]>, value: Option<&[u8]>) -> Option<Guess> {
    let of_group = |json| Guess { format: "Group", json };
    match (side, topic) {
        (Side::Key, OFFSETS_TOPIC) => consumer_offsets::key(key?).map(of_group),
        (Side::Value, OFFSETS_TOPIC) => consumer_offsets::value(key?, value?).map(of_group),
        (Side::Key, _) => of_key(key?),
        (Side::Value, _) => of_bytes(value?),
    }
}

/// Returns the legible form of a key that an application has written.
pub fn of_key(key: &[u8]) -> Option<Guess> {
    // Many numbers happen to be valid messages, and keys are more often numbers.
    as_integer(key).or_else(|| of_bytes(key))
}

/// Returns the legible form of `bytes`; `None` for text, and for bytes that fit no format.
fn of_bytes(bytes: &[u8]) -> Option<Guess> {
    // Such a line feed is the tag of a message's first field, whose length may be a printable character.
    if as_text(bytes).is_some_and(|text| !text.starts_with('\n') || text.trim_end().ends_with(['}', ']'])) {
        return None;
    }
    let guess = |format, json: Option<Value>| Some(Guess { format, json: json? });
    // A message can't begin with 0 or 255, as small numbers do.
    guess("UUID", uuid(bytes).map(Value::from))
        .or_else(|| guess("Protobuf", protobuf::message(bytes)))
        .or_else(|| as_integer(bytes))
        .or_else(|| guess("Protobuf", protobuf::behind_schema_id(bytes)))
}

/// Reads the output of Kafka's `IntegerSerializer` or `LongSerializer`.
fn as_integer(bytes: &[u8]) -> Option<Guess> {
    let number = bytes
        .try_into()
        .map(i64::from_be_bytes)
        .or_else(|_| bytes.try_into().map(|four| i32::from_be_bytes(four).into()));
    number.ok().filter(|_| as_text(bytes).is_none()).map(|number| Guess { format: "Integer", json: number.into() })
}

/// Reads 16 bytes with a version and the variant of RFC 9562.
fn uuid(bytes: &[u8]) -> Option<String> {
    let id = Uuid::from_slice(bytes).ok()?;
    (matches!(id.get_version_num(), 1..=8) && id.get_variant() == Variant::RFC4122).then(|| id.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_data_is_read_by_its_shape_and_text_stays_text() {
        let uuid = 0x0191_0b2c_3d4e_7f60_8123_4567_89ab_cdef_u128.to_be_bytes();
        for (bytes, expected) in [
            (&b"abcd"[..], ""),
            (b"", ""),
            (b"\nabc", ""),
            (b"\xff\xfe\xfd", ""),
            (b"\0\0\0\x11", "Integer 17"),
            (&i64::MIN.to_be_bytes(), "Integer -9223372036854775808"),
            (&uuid, r#"UUID "01910b2c-3d4e-7f60-8123-456789abcdef""#),
            (
                b"\x08\x96\x01\x12\x02hi\x1a\x02\x08\x01\x1a\x02\x08\x02",
                r#"Protobuf {"1":150,"2":"hi","3":[{"1":1},{"1":2}]}"#,
            ),
            (b"\0\0\0\0\x07\0\x12\x02hi", r#"Protobuf {"2":"hi"}"#),
            (b"\x12\x09cut", ""),
        ] {
            let shown = of_bytes(bytes).map(|guess| format!("{} {}", guess.format, guess.json));
            assert_eq!(shown.unwrap_or_default(), expected, "{bytes:?}");
        }
        assert_eq!(of_record("t", Side::Key, Some(&[8, 1, 8, 1]), None).unwrap().json, 0x0801_0801);
    }
}

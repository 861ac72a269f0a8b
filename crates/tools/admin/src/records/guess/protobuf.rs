//! Reads a message of Protobuf without its schema, like `protoc --decode_raw`: fields have numbers in place of names.

use std::collections::BTreeMap;

use serde_json::Value;

use super::input::{Input, as_text};
use crate::records::hex;

/// The size of the largest message that is read, in bytes. Its JSON takes up to some hundred times the memory.
const BYTES_MAX: usize = 64 << 10;
const DEPTH_MAX: u32 = 16;
/// The largest number of a field. Higher ones are valid, but more often a sign of other data.
const NUMBER_MAX: u64 = 10_000;

/// Returns the fields of the message that fills `bytes`. A field that occurs several times is an array.
pub(super) fn message(bytes: &[u8]) -> Option<Value> {
    (1..=BYTES_MAX).contains(&bytes.len()).then(|| fields(bytes, DEPTH_MAX))?
}

/// Returns the message behind the id of a schema and the indexes of its type, as Confluent's serializers write them.
pub(super) fn behind_schema_id(bytes: &[u8]) -> Option<Value> {
    let mut input = Input(bytes.strip_prefix(&[0])?.get(4..)?);
    (0..input.varint()? / 2).try_for_each(|_| input.varint().map(drop))?;
    message(input.0)
}

fn fields(bytes: &[u8], depth_left: u32) -> Option<Value> {
    let (mut input, mut fields) = (Input(bytes), BTreeMap::<u64, Vec<Value>>::new());
    while !input.0.is_empty() {
        let tag = input.varint().filter(|tag| (1..=NUMBER_MAX).contains(&(tag >> 3)))?;
        let value = match tag & 7 {
            0 => input.varint()?.cast_signed().into(),
            1 => input.array().map(|bits| fixed(f64::from_le_bytes(bits), i64::from_le_bytes(bits)))?,
            2 => input.varint().and_then(|len| input.take(len)).map(|bytes| nested(bytes, depth_left))?,
            5 => input.array().map(|bits| fixed(f32::from_le_bytes(bits).into(), i32::from_le_bytes(bits).into()))?,
            _ => return None,
        };
        fields.entry(tag >> 3).or_default().push(value);
    }
    let joined = |mut values: Vec<Value>| if values.len() == 1 { values.remove(0) } else { values.into() };
    Some(fields.into_iter().map(|(number, values)| (number.to_string(), joined(values))).collect())
}

/// Chooses between the two readings of a field with a fixed size. Integers seldom have the bits of an everyday float.
fn fixed(float: f64, integer: i64) -> Value {
    if (1e-6..1e15).contains(&float.abs()) { float.into() } else { integer.into() }
}

fn nested(bytes: &[u8], depth_left: u32) -> Value {
    let (text, as_message) = (as_text(bytes), || fields(bytes, depth_left.checked_sub(1)?));
    let in_hex = || hex::literal(bytes).into();
    let plain = text.filter(|text| !text.starts_with('\n')).map(Value::from);
    plain.or_else(as_message).unwrap_or_else(|| text.map_or_else(in_hex, Value::from))
}

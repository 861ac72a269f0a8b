//! Writes a record as the JSON object that `ottla consume --json` prints and `ottla produce --input json` reads.
//!
//! Bytes that aren't UTF-8 are written in base64, in a field whose name ends with `_base64`. No JSON value is built
//! first, because a consumer prints up to a million records per second.

use core::fmt::NumBuffer;
use std::io::{self, Write};

use base64::display::Base64Display;
use base64::engine::general_purpose::STANDARD;
use client::ConsumerRecord;

use super::hex;
use crate::schemas::DecodedRecord;

/// The parts of a record that are written in hexadecimal digits, in a field whose name ends with `_hex`.
#[derive(Clone, Copy, Default)]
pub struct HexParts {
    /// `true` for a key in hexadecimal digits.
    pub key: bool,
    /// `true` for a value in hexadecimal digits.
    pub value: bool,
    /// `true` for values of headers in hexadecimal digits.
    pub headers: bool,
}

/// Writes the object for `record`, without a line end. Only a record of a queue has a `delivery_count`.
pub fn write_record(
    out: &mut impl Write,
    record: &ConsumerRecord,
    delivery_count: Option<i16>,
    hex: HexParts,
) -> io::Result<()> {
    write_decoded_record(out, record, delivery_count, hex, &DecodedRecord::default())
}

/// Writes the object like [`write_record`], with further fields for the `decoded` key and value.
pub fn write_decoded_record(
    out: &mut impl Write,
    record: &ConsumerRecord,
    delivery_count: Option<i16>,
    hex: HexParts,
    decoded: &DecodedRecord,
) -> io::Result<()> {
    out.write_all(b"{\"topic\":")?;
    serde_json::to_writer(&mut *out, &*record.topic)?;
    write_number(out, b",\"partition\":", record.partition.0.into())?;
    write_number(out, b",\"offset\":", record.offset.0)?;
    write_number(out, b",\"timestamp\":", record.timestamp.0)?;
    out.write_all(b",")?;
    if let Some(count) = delivery_count {
        write!(out, "\"delivery_count\":{count},")?;
    }
    write_content(out, record, hex)?;
    decoded.write_json_fields(out)?;
    out.write_all(b"}")
}

/// Writes the fields with the key, the value and the headers of `record`, without braces around them.
pub fn write_content(out: &mut impl Write, record: &ConsumerRecord, hex: HexParts) -> io::Result<()> {
    write_bytes(out, "key", record.key.as_deref(), hex.key)?;
    out.write_all(b",")?;
    write_bytes(out, "value", record.value.as_deref(), hex.value)?;
    out.write_all(b",\"headers\":[")?;
    for (index, (key, value)) in record.headers.iter().enumerate() {
        out.write_all(if index == 0 { b"{" } else { b",{" })?;
        write_bytes(out, "key", Some(key), false)?;
        out.write_all(b",")?;
        write_bytes(out, "value", value.as_deref(), hex.headers)?;
        out.write_all(b"}")?;
    }
    out.write_all(b"]")
}

/// Writes `number` in decimal digits after `prefix`, several times faster than `write!`.
pub fn write_number(out: &mut impl Write, prefix: &[u8], number: i64) -> io::Result<()> {
    out.write_all(prefix)?;
    out.write_all(number.format_into(&mut NumBuffer::new()).as_bytes())
}

/// Writes `bytes` as the JSON field `name`, `name_hex` or `name_base64`.
fn write_bytes(out: &mut impl Write, name: &str, bytes: Option<&[u8]>, is_hex: bool) -> io::Result<()> {
    out.write_all(b"\"")?;
    out.write_all(name.as_bytes())?;
    let Some(bytes) = bytes else { return out.write_all(b"\":null") };
    if is_hex {
        out.write_all(b"_hex\":\"")?;
        out.write_all(&hex::encode(bytes))?;
        return out.write_all(b"\"");
    }
    match std::str::from_utf8(bytes) {
        Ok(text) => {
            out.write_all(b"\":")?;
            Ok(serde_json::to_writer(out, text)?)
        }
        Err(_) => write!(out, "_base64\":\"{}\"", Base64Display::new(bytes, &STANDARD)),
    }
}

//! The formats in which `ottla consume` prints records.

use std::io::{self, Write};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::{ConsumerRecord, ShareRecord};
use tooling::escape::{KeptControlChars, escaped, escaped_json};
use tooling::formatting::time;

use crate::records::hex;
use crate::records::json::layout::indented;

/// The format of the line that is printed for each record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum RecordFormat {
    /// Only the value
    Value,
    /// The key and the value
    KeyValue,
    /// All fields, for people, with control characters escaped
    Full,
    /// All fields as JSON, for scripts
    Json,
}

/// A part of a record that has bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum RecordPart {
    /// The key
    Key,
    /// The value
    Value,
    /// The values of the headers
    Headers,
}

/// A writer that prints records in one format.
pub struct RecordFormatter {
    /// The format of the line that is printed for each record.
    pub format: RecordFormat,
    /// `true` if lines of [`RecordFormat::Full`] begin with the topic, because several topics are read.
    pub with_topic: bool,
    /// The text that is printed between a record's key and value.
    pub key_separator: Vec<u8>,
    /// The text that is printed for a key or value that is null.
    pub null: Vec<u8>,
    /// `true` if the lines go to a terminal. Files and pipes get keys and values byte for byte, except in
    /// [`RecordFormat::Full`].
    pub is_terminal: bool,
    /// The parts of a record that are printed in hexadecimal digits.
    pub hex: Vec<RecordPart>,
    /// `true` to indent values that are JSON objects or arrays.
    pub indents_json: bool,
}

impl RecordFormatter {
    /// Writes the line for a record, with its line end.
    pub fn write(&self, out: &mut impl Write, record: &ConsumerRecord) -> io::Result<()> {
        match self.format {
            RecordFormat::Value => self.write_part(out, RecordPart::Value, record.value.as_deref())?,
            RecordFormat::KeyValue => {
                self.write_part(out, RecordPart::Key, record.key.as_deref())?;
                out.write_all(&self.key_separator)?;
                self.write_part(out, RecordPart::Value, record.value.as_deref())?;
            }
            RecordFormat::Full => self.write_full(out, record)?,
            RecordFormat::Json => self.write_json(out, record, None)?,
        }
        out.write_all(b"\n")
    }

    /// Writes the line for a record of a queue, with its line end. In JSON it also has the delivery count.
    pub fn write_delivery(&self, out: &mut impl Write, delivery: &ShareRecord) -> io::Result<()> {
        if self.format != RecordFormat::Json {
            return self.write(out, &delivery.record);
        }
        self.write_json(out, &delivery.record, Some(delivery.delivery_count))?;
        out.write_all(b"\n")
    }

    fn write_part(&self, out: &mut impl Write, part: RecordPart, bytes: Option<&[u8]>) -> io::Result<()> {
        if let Some(bytes) = bytes.filter(|_| self.hex.contains(&part)) {
            return out.write_all(&hex::encode(bytes));
        }
        match bytes.filter(|_| self.indents_json && part == RecordPart::Value).and_then(indented) {
            Some(json) => out.write_all(escaped_json(&json).as_bytes()),
            None => self.write_field(out, bytes),
        }
    }

    fn write_field(&self, out: &mut impl Write, bytes: Option<&[u8]>) -> io::Result<()> {
        match bytes {
            None => out.write_all(&self.null),
            Some(bytes) if self.format == RecordFormat::Full => {
                out.write_all(escaped(bytes, KeptControlChars::Nothing).as_bytes())
            }
            Some(bytes) if self.is_terminal => out.write_all(escaped(bytes, KeptControlChars::Layout).as_bytes()),
            Some(bytes) => out.write_all(bytes),
        }
    }

    fn write_full(&self, out: &mut impl Write, record: &ConsumerRecord) -> io::Result<()> {
        if self.with_topic {
            write!(out, "{}\t", record.topic)?;
        }
        write!(out, "{}\t{}\t{}\t", record.partition, record.offset, time(record.timestamp))?;
        self.write_part(out, RecordPart::Key, record.key.as_deref())?;
        out.write_all(b"\t")?;
        self.write_part(out, RecordPart::Value, record.value.as_deref())?;
        for (index, (key, value)) in record.headers.iter().enumerate() {
            out.write_all(if index == 0 { b"\t" } else { b"," })?;
            self.write_field(out, Some(key))?;
            out.write_all(b"=")?;
            self.write_part(out, RecordPart::Headers, value.as_deref())?;
        }
        Ok(())
    }

    fn write_json(&self, out: &mut impl Write, record: &ConsumerRecord, delivery_count: Option<i16>) -> io::Result<()> {
        if !self.is_terminal {
            return self.write_object(out, record, delivery_count);
        }
        let mut json = Vec::new();
        self.write_object(&mut json, record, delivery_count)?;
        out.write_all(escaped_json(&String::from_utf8_lossy(&json)).as_bytes())
    }

    /// Writes a record as JSON. Bytes that aren't UTF-8 are written in base64, in a field whose name ends with
    /// `_base64`.
    ///
    /// Builds no JSON value first, because a consumer prints up to a million records per second.
    fn write_object(
        &self,
        out: &mut impl Write,
        record: &ConsumerRecord,
        delivery_count: Option<i16>,
    ) -> io::Result<()> {
        out.write_all(b"{\"topic\":")?;
        serde_json::to_writer(&mut *out, &*record.topic)?;
        let (partition, offset, timestamp) = (record.partition, record.offset, record.timestamp);
        write!(out, ",\"partition\":{partition},\"offset\":{offset},\"timestamp\":{timestamp},")?;
        if let Some(count) = delivery_count {
            write!(out, "\"delivery_count\":{count},")?;
        }
        self.write_json_part(out, RecordPart::Key, record.key.as_deref())?;
        out.write_all(b",")?;
        self.write_json_part(out, RecordPart::Value, record.value.as_deref())?;
        out.write_all(b",\"headers\":[")?;
        for (index, (key, value)) in record.headers.iter().enumerate() {
            out.write_all(if index == 0 { b"{" } else { b",{" })?;
            write_bytes(out, "key", Some(key))?;
            out.write_all(b",")?;
            self.write_json_part(out, RecordPart::Headers, value.as_deref())?;
            out.write_all(b"}")?;
        }
        out.write_all(b"]}")
    }

    fn write_json_part(&self, out: &mut impl Write, part: RecordPart, bytes: Option<&[u8]>) -> io::Result<()> {
        let name = if part == RecordPart::Key { "key" } else { "value" };
        let Some(bytes) = bytes.filter(|_| self.hex.contains(&part)) else { return write_bytes(out, name, bytes) };
        write!(out, "\"{name}_hex\":\"")?;
        out.write_all(&hex::encode(bytes))?;
        out.write_all(b"\"")
    }
}

/// Writes `bytes` as the JSON field `name`: as text, or as base64 in `name_base64` if they aren't UTF-8.
fn write_bytes(out: &mut impl Write, name: &str, bytes: Option<&[u8]>) -> io::Result<()> {
    match bytes.map(|bytes| std::str::from_utf8(bytes).map_err(|_| bytes)) {
        None => write!(out, "\"{name}\":null"),
        Some(Ok(text)) => {
            write!(out, "\"{name}\":")?;
            Ok(serde_json::to_writer(out, text)?)
        }
        Some(Err(bytes)) => write!(out, "\"{name}_base64\":\"{}\"", STANDARD.encode(bytes)),
    }
}

#[cfg(test)]
mod tests;

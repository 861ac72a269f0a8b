//! The formats in which `ottla consume` prints records.

use std::io::{self, Write};

use admin::escape::{KeptControlChars, escaped, escaped_json};
use admin::formatting::time;
use admin::json_layout::indented;
use admin::records::hex;
use admin::records::json::{HexParts, write_decoded_record, write_number};
use admin::schemas::DecodedRecord;
use client::{ConsumerRecord, ShareRecord};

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
    /// Writes the line for a record, with its line end. The JSON of `decoded` parts takes the place of their bytes,
    /// except in [`RecordFormat::Json`], which has both.
    pub fn write(&self, out: &mut impl Write, record: &ConsumerRecord, decoded: &DecodedRecord) -> io::Result<()> {
        let json = decoded.parts();
        let key = json.key.map(str::as_bytes).or(record.key.as_deref());
        let value = json.value.map(str::as_bytes).or(record.value.as_deref());
        match self.format {
            RecordFormat::Value => self.write_part(out, RecordPart::Value, value)?,
            RecordFormat::KeyValue => {
                self.write_part(out, RecordPart::Key, key)?;
                out.write_all(&self.key_separator)?;
                self.write_part(out, RecordPart::Value, value)?;
            }
            RecordFormat::Full => self.write_full(out, record, key, value)?,
            RecordFormat::Json => self.write_json(out, record, decoded, None)?,
        }
        out.write_all(b"\n")
    }

    /// Writes the line for a record of a queue, with its line end. In JSON it also has the delivery count.
    pub fn write_delivery(
        &self,
        out: &mut impl Write,
        delivery: &ShareRecord,
        decoded: &DecodedRecord,
    ) -> io::Result<()> {
        if self.format != RecordFormat::Json {
            return self.write(out, &delivery.record, decoded);
        }
        self.write_json(out, &delivery.record, decoded, Some(delivery.delivery_count))?;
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

    fn write_full(
        &self,
        out: &mut impl Write,
        record: &ConsumerRecord,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> io::Result<()> {
        if self.with_topic {
            write!(out, "{}\t", record.topic)?;
        }
        write_number(out, b"", record.partition.0.into())?;
        write_number(out, b"\t", record.offset.0)?;
        ["\t", &time(record.timestamp), "\t"].iter().try_for_each(|text| out.write_all(text.as_bytes()))?;
        self.write_part(out, RecordPart::Key, key)?;
        out.write_all(b"\t")?;
        self.write_part(out, RecordPart::Value, value)?;
        for (index, (key, value)) in record.headers.iter().enumerate() {
            out.write_all(if index == 0 { b"\t" } else { b"," })?;
            self.write_field(out, Some(key))?;
            out.write_all(b"=")?;
            self.write_part(out, RecordPart::Headers, value.as_deref())?;
        }
        Ok(())
    }

    fn write_json(
        &self,
        out: &mut impl Write,
        record: &ConsumerRecord,
        decoded: &DecodedRecord,
        delivery_count: Option<i16>,
    ) -> io::Result<()> {
        let is_hex = |part| self.hex.contains(&part);
        let hex = HexParts {
            key: is_hex(RecordPart::Key),
            value: is_hex(RecordPart::Value),
            headers: is_hex(RecordPart::Headers),
        };
        if !self.is_terminal {
            return write_decoded_record(out, record, delivery_count, hex, decoded);
        }
        let mut json = Vec::new();
        write_decoded_record(&mut json, record, delivery_count, hex, decoded)?;
        out.write_all(escaped_json(&String::from_utf8_lossy(&json)).as_bytes())
    }
}

#[cfg(test)]
mod tests;

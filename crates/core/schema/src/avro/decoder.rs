//! Turns Avro's binary encoding into JSON for people and for searches, in one pass and without a tree of values.
//!
//! The JSON differs from Avro's own JSON encoding in two ways. A logical type has a readable form. A value of a union
//! has no wrapper `{"branch": value}`, unless the encoder would otherwise choose another branch.

use std::fmt::Write;

use super::binary::Input;
use super::decimal::{BYTES_MAX, Decimal};
use super::fault::Fault;
use super::logical::{DURATION_PARTS, Logical};
use super::types::{Kind, Record, Shape, Type, TypeId, Types, Union};
use crate::decoded_json::DecodedJson;
use crate::json_text::{DEPTH_MAX, write_string};
use crate::limits::DECODED_BYTES_MAX;

/// Returns `payload` as JSON on one line.
pub fn decode(types: &Types, payload: &[u8]) -> Result<DecodedJson, Fault> {
    let out = String::with_capacity(payload.len().min(1 << 16) * 4);
    let mut decoder = Decoder { types, input: Input(payload), depth: 0, out, decimal_starts: Vec::new() };
    let root = &types[types.root];
    if matches!(root.kind, Kind::Bytes) {
        // Serializers write the bytes of this schema without a length.
        let bytes = decoder.input.fixed(payload.len())?;
        decoder.bytes(bytes, root.logical)?;
        decoder.check_size(0)?;
    } else {
        decoder.value(types.root)?;
    }
    match decoder.input.0.len() {
        0 => Ok(DecodedJson { text: decoder.out, decimal_starts: decoder.decimal_starts }),
        left => Err(Fault::new(format!("the value ends after {} of {} bytes", payload.len() - left, payload.len()))),
    }
}

struct Decoder<'a> {
    types: &'a Types,
    input: Input<'a>,
    /// The number of values around the present one. A union counts, because it may need a wrapper.
    depth: usize,
    out: String,
    decimal_starts: Vec<usize>,
}

impl Decoder<'_> {
    fn value(&mut self, id: TypeId) -> Result<(), Fault> {
        if self.depth == DEPTH_MAX {
            return Err(Fault::new(format!("the value has more than {DEPTH_MAX} levels")));
        }
        self.depth += 1;
        let written = &self.types[id];
        match &written.kind {
            Kind::Record(record) => self.record(record),
            Kind::Union(union) => self.union(union),
            Kind::Array(items) => self.array(*items),
            Kind::Map(values) => self.map(*values),
            _ => self.scalar(written),
        }?;
        self.depth -= 1;
        // Each value adds to the JSON, also one without bytes. So this limit bounds the time too.
        self.check_size(0)
    }

    fn check_size(&self, more_bytes: u64) -> Result<(), Fault> {
        if more_bytes.saturating_add(self.out.len() as u64) > DECODED_BYTES_MAX as u64 {
            return Err(Fault::new(format!("the JSON would have more than {DECODED_BYTES_MAX} bytes")));
        }
        Ok(())
    }

    fn record(&mut self, record: &Record) -> Result<(), Fault> {
        self.out.push('{');
        for (index, field) in record.fields.iter().enumerate() {
            self.out.push_str(if index == 0 { "\"" } else { ",\"" });
            self.out.push_str(&field.name);
            self.out.push_str("\":");
            self.value(field.type_id).map_err(|fault| fault.in_member(&field.name))?;
        }
        self.out.push('}');
        Ok(())
    }

    fn union(&mut self, union: &Union) -> Result<(), Fault> {
        let branch = *self.choose(&union.branches, "the union has no branch")?;
        let written = &self.types[branch.id];
        let start = self.out.len();
        if branch.is_ambiguous || self.looks_like_wrapper(written, union) {
            self.open_wrapper(written);
            self.value(branch.id)?;
            self.out.push('}');
            return Ok(());
        }
        self.value(branch.id)?;
        // NaN is a string, and a date far away is a number. Such a value may have the shape of another branch.
        let is_string = self.out.as_bytes()[start] == b'"';
        if is_string != (written.shape() == Shape::String) && has_choice(union) {
            let value = self.out.split_off(start);
            self.open_wrapper(written);
            self.out.extend([&value, "}"]);
        }
        Ok(())
    }

    fn open_wrapper(&mut self, branch: &Type) {
        self.out.push('{');
        write_string(branch.full_name(), &mut self.out);
        self.out.push(':');
    }

    /// Returns whether the next value, of the type `written`, may be an object whose only key names a branch.
    fn looks_like_wrapper(&self, written: &Type, union: &Union) -> bool {
        let mut ahead = self.input;
        let first_key = match &written.kind {
            Kind::Record(record) if record.fields.len() == 1 => Some(record.fields[0].name.as_str()),
            Kind::Map(_) if ahead.block().is_ok_and(|count| count > 0) => ahead.string().ok(),
            _ => None,
        };
        first_key.is_some_and(|key| union.positions.contains_key(key))
    }

    /// Reads an index, and returns that one of `choices`. `lack` begins the message about a wrong index.
    fn choose<'c, T>(&mut self, choices: &'c [T], lack: &str) -> Result<&'c T, Fault> {
        let index = self.input.long()?;
        let chosen = usize::try_from(index).ok().and_then(|index| choices.get(index));
        chosen.ok_or_else(|| Fault::new(format!("{lack} with the index {index}")))
    }

    fn array(&mut self, items: TypeId) -> Result<(), Fault> {
        self.out.push('[');
        let (mut index, mut left_in_block) = (0, 0);
        while self.next_element(&mut left_in_block, index == 0)? {
            self.value(items).map_err(|fault| fault.in_item(index))?;
            index += 1;
        }
        self.out.push(']');
        Ok(())
    }

    fn map(&mut self, values: TypeId) -> Result<(), Fault> {
        self.out.push('{');
        let (mut is_first, mut left_in_block) = (true, 0);
        while self.next_element(&mut left_in_block, is_first)? {
            let key = self.input.string()?;
            self.string(key)?;
            self.out.push(':');
            self.value(values).map_err(|fault| fault.in_member(key))?;
            is_first = false;
        }
        self.out.push('}');
        Ok(())
    }

    /// Returns whether an array or a map has another element, and appends the comma before that element.
    fn next_element(&mut self, left_in_block: &mut u64, is_first: bool) -> Result<bool, Fault> {
        if *left_in_block == 0 {
            *left_in_block = self.input.block()?;
            if *left_in_block == 0 {
                return Ok(false);
            }
            self.check_size(left_in_block.saturating_mul(2))?;
        }
        *left_in_block -= 1;
        if !is_first {
            self.out.push(',');
        }
        Ok(true)
    }

    fn scalar(&mut self, written: &Type) -> Result<(), Fault> {
        match &written.kind {
            Kind::Boolean => match self.input.array()? {
                [0] => self.out.push_str("false"),
                [1] => self.out.push_str("true"),
                [other] => return Err(Fault::new(format!("the byte {other} is no boolean"))),
            },
            Kind::Int => self.input.int().map(|number| self.integer(number.into(), written.logical))?,
            Kind::Long => self.input.long().map(|number| self.integer(number, written.logical))?,
            Kind::Float => {
                self.input.array().map(f32::from_le_bytes).map(|number| self.real(number.into(), &number))?
            }
            Kind::Double => self.input.array().map(f64::from_le_bytes).map(|number| self.real(number, &number))?,
            Kind::String => self.input.string().and_then(|text| self.string(text))?,
            Kind::Bytes => self.input.bytes().and_then(|bytes| self.bytes(bytes, written.logical))?,
            Kind::Fixed(fixed) => self.input.fixed(fixed.size).and_then(|bytes| self.bytes(bytes, written.logical))?,
            Kind::Enum(enumeration) => {
                let symbol = self.choose(&enumeration.symbols, "the enum has no symbol")?;
                self.out.extend(["\"", symbol, "\""]);
            }
            _ => self.out.push_str("null"),
        }
        Ok(())
    }

    fn integer(&mut self, number: i64, logical: Option<Logical>) {
        if !matches!(logical, Some(Logical::Temporal(temporal)) if temporal.write(number, &mut self.out)) {
            let _ = write!(self.out, "{number}");
        }
    }

    /// Appends `number`. `original` is the same number in its own type, whose precision decides on the digits.
    fn real(&mut self, number: f64, original: &dyn std::fmt::Debug) {
        if number.is_nan() {
            self.out.push_str("\"NaN\"");
        } else if number.is_infinite() {
            self.out.push_str(if number > 0.0 { "\"Infinity\"" } else { "\"-Infinity\"" });
        } else {
            let _ = write!(self.out, "{original:?}");
        }
    }

    fn string(&mut self, text: &str) -> Result<(), Fault> {
        self.check_size(text.len() as u64)?;
        write_string(text, &mut self.out);
        Ok(())
    }

    fn decimal(&mut self, decimal: &Decimal) {
        self.decimal_starts.push(self.out.len());
        decimal.write(&mut self.out);
    }

    fn bytes(&mut self, bytes: &[u8], logical: Option<Logical>) -> Result<(), Fault> {
        self.check_size(bytes.len() as u64)?;
        match logical {
            Some(Logical::Decimal { scale, .. }) => self.decimal(&decimal_of(bytes, scale.into())?),
            Some(Logical::BigDecimal) => self.decimal(&big_decimal_of(bytes)?),
            Some(Logical::Uuid) => write_uuid(bytes, &mut self.out),
            Some(Logical::Duration) => write_duration(bytes, &mut self.out),
            Some(Logical::Temporal(_)) | None => write_byte_string(bytes, &mut self.out),
        }
        Ok(())
    }
}

/// Returns whether `union` has several branches besides `null`.
fn has_choice(union: &Union) -> bool {
    union.branches.len() > 1 + usize::from(union.positions.contains_key("null"))
}

fn decimal_of(bytes: &[u8], scale: i32) -> Result<Decimal, Fault> {
    Decimal::from_bytes(bytes, scale).ok_or_else(|| Fault::new(format!("a decimal has more than {BYTES_MAX} bytes")))
}

fn big_decimal_of(bytes: &[u8]) -> Result<Decimal, Fault> {
    let mut input = Input(bytes);
    let decimal = decimal_of(input.bytes()?, input.int()?)?;
    if input.0.is_empty() { Ok(decimal) } else { Err(Fault::new("a big-decimal has bytes after its scale")) }
}

fn write_uuid(bytes: &[u8], out: &mut String) {
    let id = uuid::Uuid::from_slice(bytes).expect("only a `fixed` of 16 bytes has this logical type");
    let _ = write!(out, "\"{id}\"");
}

fn write_duration(bytes: &[u8], out: &mut String) {
    for ((name, part), before) in DURATION_PARTS.iter().zip(bytes.as_chunks().0).zip(['{', ',', ',']) {
        let _ = write!(out, "{before}\"{name}\":{}", u32::from_le_bytes(*part));
    }
    out.push('}');
}

/// Appends a string with one character for each byte, as in Avro's JSON encoding. Text in ASCII stays readable.
fn write_byte_string(bytes: &[u8], out: &mut String) {
    out.push('"');
    for &byte in bytes {
        match byte {
            b'"' | b'\\' => out.extend(['\\', byte.into()]),
            b' '..=b'~' => out.push(byte.into()),
            _ => {
                out.push_str("\\u00");
                write_hex(byte, out);
            }
        }
    }
    out.push('"');
}

fn write_hex(byte: u8, out: &mut String) {
    out.extend([byte >> 4, byte & 15].map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)])));
}

//! Converts the parts of a record to values of CEL, and such values to JSON.

use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::fmt;

use cel::Value;
use client::RecordParts;
use expression::{Decimal, Wanted};
use serde::de::{DeserializeSeed, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::records::guess;
use crate::schemas::Side;

/// The names of the variables.
pub(super) const NAMES: [&str; 5] = ["key", "value", "headers", "offset", "timestamp"];
/// The largest number of values in one variable, which bounds its memory. A megabyte of JSON can't have more.
const VALUES_MAX: usize = 1 << 19;

/// The depth down to which decimals are exact. Each level reads the text of the levels below it once more.
const EXACT_LEVELS: u8 = 32;

/// Returns the `wanted` part of the variable `name`; `None` if it has too many values.
pub(super) fn value_of(name: &str, wanted: &Wanted, topic: &str, record: &RecordParts<'_>) -> Option<Value> {
    let builder = Builder { wanted, room: &Cell::new(VALUES_MAX), decimals: None };
    let part = |side, bytes: Option<&[u8]>, decoded: Option<&str>, decimal_starts: &[usize]| {
        // Other JSON counts as text, so that the key `17` has the type of the key `17a`.
        let document = bytes.filter(|bytes| matches!(bytes.trim_ascii_start(), [b'{' | b'[', ..]));
        let guessed = || builder.deserialize(guess::of_record(topic, side, record.key, record.value)?.json).ok();
        let decimals = decoded.and_then(|json| DecimalPlaces::new(json, decimal_starts));
        let built =
            decoded.map(str::as_bytes).or(document).and_then(|json| Builder { decimals, ..builder }.parse(json));
        built.or_else(guessed).or_else(|| (builder.room.get() > 0).then(|| text_or_bytes(bytes)))
    };
    match name {
        "key" => part(Side::Key, record.key, record.decoded.key, record.decoded.key_decimals),
        "value" => part(Side::Value, record.value, record.decoded.value, record.decoded.value_decimals),
        "headers" => (record.headers.len() <= VALUES_MAX).then(|| {
            let headers = record
                .headers
                .iter()
                .map(|one| (String::from_utf8_lossy(one.key).into_owned(), text_or_bytes(one.value)));
            headers.collect::<HashMap<_, _>>().into()
        }),
        "offset" => Some(Value::Int(record.offset.0)),
        _ => Some(Value::Int(record.timestamp.0)),
    }
}

fn text_or_bytes(bytes: Option<&[u8]>) -> Value {
    bytes.map_or(Value::Null, |bytes| str::from_utf8(bytes).map_or_else(|_| bytes.to_vec().into(), Value::from))
}

pub(super) fn to_json(value: &Value) -> serde_json::Value {
    match value {
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => (*number).into(),
        Value::UInt(number) => (*number).into(),
        Value::Float(number) => (*number).into(),
        Value::String(text) => text.as_str().into(),
        Value::Bytes(bytes) => bytes.escape_ascii().to_string().into(),
        Value::List(items) => items.iter().map(to_json).collect(),
        Value::Map(fields) => {
            let sorted: BTreeMap<_, _> =
                fields.map.iter().map(|(name, value)| (name.to_string(), to_json(value))).collect();
            sorted.into_iter().collect()
        }
        other => Decimal::in_value(other).map(Decimal::to_f64).into(),
    }
}

/// Builds the wanted part of a JSON value, and skips the rest.
#[derive(Clone, Copy)]
struct Builder<'w> {
    wanted: &'w Wanted,
    /// The number of values that may still be built.
    room: &'w Cell<usize>,
    /// The numbers that keep all their digits; `None` without any. All others are doubles, as in CEL.
    decimals: Option<DecimalPlaces<'w>>,
}

/// The places of the decimals in the JSON of a key or a value.
#[derive(Clone, Copy)]
struct DecimalPlaces<'d> {
    json: &'d str,
    /// The byte offsets of the decimals in `json`, ascending.
    starts: &'d [usize],
    /// The number of further levels that are searched for them.
    levels: u8,
}

impl<'d> DecimalPlaces<'d> {
    fn new(json: &'d str, starts: &'d [usize]) -> Option<DecimalPlaces<'d>> {
        (!starts.is_empty()).then_some(DecimalPlaces { json, starts, levels: EXACT_LEVELS })
    }

    fn one_level_down(self) -> Option<DecimalPlaces<'d>> {
        Some(DecimalPlaces { levels: self.levels.checked_sub(1)?, ..self })
    }

    /// Returns the decimal that `part` of the JSON is; `None` for another value, and for a whole number that CEL has.
    fn decimal(self, part: &str) -> Option<Decimal> {
        let start = part.as_ptr().addr() - self.json.as_ptr().addr();
        let is_whole = part.parse::<i64>().is_ok() || part.parse::<u64>().is_ok();
        if is_whole || self.starts.binary_search(&start).is_err() { None } else { Decimal::parse(part) }
    }
}

impl Builder<'_> {
    fn parse(self, json: &[u8]) -> Option<Value> {
        let mut parser = serde_json::Deserializer::from_slice(json);
        self.deserialize(&mut parser).ok().filter(|_| parser.end().is_ok())
    }
}

impl<'de> DeserializeSeed<'de> for Builder<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<Value, D::Error> {
        self.room.set(self.room.get().checked_sub(1).ok_or_else(|| D::Error::custom("too many values"))?);
        let Some(decimals) = self.decimals else { return source.deserialize_any(self) };

        // The parser gives a visitor only the double.
        let text = <&RawValue>::deserialize(source)?.get();
        if let Some(decimal) = decimals.decimal(text) {
            return Ok(decimal.into());
        }
        let mut parser = serde_json::Deserializer::from_str(text);
        parser.deserialize_any(Builder { decimals: decimals.one_level_down(), ..self }).map_err(D::Error::custom)
    }
}

impl<'de> Visitor<'de> for Builder<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, truth: bool) -> Result<Value, E> {
        Ok(Value::Bool(truth))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Int(number))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value, E> {
        Ok(i64::try_from(number).map_or(Value::UInt(number), Value::Int))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value, E> {
        Ok(Value::Float(number))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        std::iter::from_fn(|| items.next_element_seed(self).transpose()).collect::<Result<Vec<_>, _>>().map(Value::from)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut built = HashMap::new();
        while let Some(name) = fields.next_key::<String>()? {
            match if self.wanted.is_whole { Some(self.wanted) } else { self.wanted.fields.get(&name) } {
                Some(wanted) => _ = built.insert(name, fields.next_value_seed(Builder { wanted, ..self })?),
                None => _ = fields.next_value::<IgnoredAny>()?,
            }
        }
        Ok(built.into())
    }
}

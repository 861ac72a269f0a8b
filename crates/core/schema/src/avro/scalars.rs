//! Encodes the JSON values of primitive types, enums and fixed types.
//!
//! The form of each logical type differs from Avro's own JSON for the underlying type. Both are taken for times. But
//! any short text is bytes in Avro's JSON, so that "n/a" would pass as a decimal: that form counts only if it was asked
//! for.

use super::binary::{write_bytes, write_long};
use super::decimal::{DIGITS_MAX, Decimal};
use super::fault::{Fault, excerpt, list};
use super::logical::{DURATION_PARTS, Logical};
use super::types::{Kind, Type};
use crate::json_text::{Number, Value};

/// The source of a JSON value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// The value is part of the text to encode.
    Input,
    /// The value is part of a text to encode in which a string may have the bytes of a logical type.
    AvroJson,
    /// The value is part of a default in the schema.
    Default,
}

/// Appends `json` as a value of `wanted`. Fails for a record, an array, a map and a union.
pub fn write(wanted: &Type, json: &Value<'_>, origin: Origin, out: &mut Vec<u8>) -> Result<(), Fault> {
    let wrong = || unexpected(&expectation(wanted), json, origin);
    match (&wanted.kind, json) {
        (Kind::Null, Value::Null) => {}
        (Kind::Boolean, Value::Boolean(value)) => out.push(u8::from(*value)),
        (Kind::Int | Kind::Long, _) => write_long(integer_of(wanted, json).ok_or_else(wrong)?, out),
        (Kind::Float, _) => out.extend(real_of::<f32>(json).ok_or_else(wrong)?.to_le_bytes()),
        (Kind::Double, _) => out.extend(real_of::<f64>(json).ok_or_else(wrong)?.to_le_bytes()),
        (Kind::String, Value::String(text))
            if origin == Origin::Input && wanted.is_uuid_text() && uuid_of(text).is_none() =>
        {
            return Err(unexpected("a UUID", json, origin));
        }
        (Kind::String, Value::String(text)) => write_bytes(text.as_bytes(), out),
        (Kind::Bytes, _) => write_bytes(&bytes_of(wanted, json, origin)?, out),
        (Kind::Fixed(_), _) => out.extend(bytes_of(wanted, json, origin)?),
        (Kind::Enum(enumeration), Value::String(symbol)) => {
            write_long(*enumeration.positions.get(symbol.as_ref()).ok_or_else(wrong)? as i64, out);
        }
        _ => return Err(wrong()),
    }
    Ok(())
}

/// Returns the bytes for `json`, without a length. `wanted` is `bytes` or a fixed type.
pub fn bytes_of(wanted: &Type, json: &Value<'_>, origin: Origin) -> Result<Vec<u8>, Fault> {
    let size = wanted.kind.fixed_size();
    let bytes = match (wanted.logical, json) {
        (Some(Logical::Decimal { precision, scale }), Value::Number(Number(text))) => Decimal::parse(text)
            .and_then(|decimal| decimal.to_bytes(precision.into(), scale.into()))
            .map(|bytes| sign_extended(bytes, size.unwrap_or(0))),
        (Some(Logical::BigDecimal), Value::Number(Number(text))) => big_decimal_of(text),
        (Some(Logical::Decimal { .. } | Logical::BigDecimal), Value::String(text))
            if origin == Origin::Input && Decimal::parse(text).is_some() =>
        {
            return Err(unexpected("a decimal as a number without quotes", json, origin));
        }
        (Some(Logical::Uuid), Value::String(text)) if text.len() == 36 => uuid_of(text),
        (Some(Logical::Duration), Value::Object(members)) if members.len() == DURATION_PARTS.len() => duration_of(json),
        (Some(_), Value::String(_)) if origin == Origin::Input => None,
        (_, Value::String(text)) => text.chars().map(|character| u8::try_from(character).ok()).collect(),
        _ => None,
    };
    let bytes = bytes.filter(|bytes| size.is_none_or(|size| size == bytes.len()));
    bytes.ok_or_else(|| unexpected(&expectation(wanted), json, origin))
}

/// Returns the fault that `json` is not what `expected` describes.
pub fn unexpected(expected: &str, json: &Value<'_>, origin: Origin) -> Fault {
    let found = match json {
        Value::Null => "null".to_owned(),
        Value::Boolean(value) => value.to_string(),
        Value::Number(Number(text)) => excerpt(text),
        Value::String(text) => format!("\"{}\"", excerpt(text)),
        Value::Array(_) => "an array".to_owned(),
        Value::Object(_) => "an object".to_owned(),
    };
    let place = if origin == Origin::Default { " in the default of the missing field" } else { "" };
    Fault::new(format!("expected {expected}, found {found}{place}"))
}

fn expectation(wanted: &Type) -> String {
    match (wanted.logical, &wanted.kind) {
        (Some(Logical::Decimal { precision, scale }), _) => {
            format!("a number with at most {} digits before the point and {scale} after it", precision - scale)
        }
        (Some(Logical::BigDecimal), _) => format!("a number with at most {DIGITS_MAX} digits"),
        (Some(Logical::Uuid), _) => "a UUID".to_owned(),
        (Some(Logical::Duration), _) => format!("an object with the whole numbers {}", list(DURATION_PARTS)),
        (Some(Logical::Temporal(temporal)), _) => format!("a text like {}, or a whole number", temporal.example()),
        (None, Kind::Null) => "null".to_owned(),
        (None, Kind::Boolean) => "true or false".to_owned(),
        (None, Kind::Int) => "a whole number of 32 bits".to_owned(),
        (None, Kind::Long) => "a whole number of 64 bits".to_owned(),
        (None, kind @ (Kind::Float | Kind::Double)) => format!("a number that fits a {}", kind.keyword()),
        (None, Kind::String) => "a string".to_owned(),
        (None, Kind::Bytes) => "a string with one character up to \\u00ff for each byte".to_owned(),
        (None, Kind::Fixed(fixed)) => format!("a string of {} characters up to \\u00ff, one for each byte", fixed.size),
        (None, Kind::Enum(enumeration)) => {
            format!("one of the symbols {}", list(enumeration.symbols.iter().map(String::as_str)))
        }
        (None, Kind::Array(_)) => "an array".to_owned(),
        (None, Kind::Map(_) | Kind::Record(_) | Kind::Union(_)) => format!("an object ({})", wanted.description()),
    }
}

fn integer_of(wanted: &Type, json: &Value<'_>) -> Option<i64> {
    let number = match (wanted.logical, json) {
        (_, Value::Number(number)) => number.0.parse().ok().or_else(|| number.to_integer()?.try_into().ok())?,
        (Some(Logical::Temporal(temporal)), Value::String(text)) => temporal.parse(text)?,
        _ => return None,
    };
    (matches!(wanted.kind, Kind::Long) || i32::try_from(number).is_ok()).then_some(number)
}

fn real_of<T: std::str::FromStr + Into<f64> + Copy>(json: &Value<'_>) -> Option<T> {
    match json {
        Value::Number(Number(text)) => text.parse().ok().filter(|&number: &T| number.into().is_finite()),
        Value::String(text) if matches!(text.as_ref(), "NaN" | "Infinity" | "-Infinity") => text.parse().ok(),
        _ => None,
    }
}

/// Returns the integer `bytes` with at least `size` bytes.
fn sign_extended(mut bytes: Vec<u8>, size: usize) -> Vec<u8> {
    let sign = if bytes[0] < 0x80 { 0 } else { 0xff };
    bytes.splice(..0, std::iter::repeat_n(sign, size.saturating_sub(bytes.len())));
    bytes
}

fn big_decimal_of(text: &str) -> Option<Vec<u8>> {
    let decimal = Decimal::parse(text)?;
    let scale = i32::try_from(decimal.scale()).ok()?;
    let mut bytes = Vec::new();
    write_bytes(&decimal.to_bytes(DIGITS_MAX, scale)?, &mut bytes);
    write_long(scale.into(), &mut bytes);
    Some(bytes)
}

fn uuid_of(text: &str) -> Option<Vec<u8>> {
    // The parser also takes forms without hyphens or with braces, which have other lengths.
    uuid::Uuid::try_parse(text).ok().filter(|_| text.len() == 36).map(|id| id.as_bytes().to_vec())
}

fn duration_of(json: &Value<'_>) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for part in DURATION_PARTS {
        bytes.extend(json.get(part)?.as_number()?.parse::<u32>().ok()?.to_le_bytes());
    }
    Some(bytes)
}

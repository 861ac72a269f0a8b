//! [`Decimal`]: a number with all its digits, as a value of CEL.

use std::fmt;
use std::sync::Arc;

use bigdecimal::{BigDecimal, ToPrimitive};
use cel::Value;
use cel::objects::Opaque;

/// The largest number of digits of a decimal. It bounds the time of an operation.
const DIGITS_MAX: u64 = 200;
/// The largest power of ten by which the digits of a decimal are shifted.
const SCALE_MAX: u64 = 1_000;

/// An exact decimal number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decimal(pub(crate) BigDecimal);

impl Decimal {
    /// Parses a number of JSON; `None` if `text` is none, or is too long or too large.
    pub fn parse(text: &str) -> Option<Decimal> {
        if text.len() as u64 > DIGITS_MAX { None } else { Decimal::bounded(text.parse().ok()?) }
    }

    /// Returns the decimal in `value`; `None` if it is another value.
    pub fn in_value(value: &Value) -> Option<&Decimal> {
        if let Value::Opaque(opaque) = value { opaque.downcast_ref() } else { None }
    }

    /// Returns whether `value` is a decimal, or has one at any depth.
    pub(crate) fn is_anywhere_in(value: &Value) -> bool {
        match value {
            Value::List(items) => items.iter().any(Decimal::is_anywhere_in),
            Value::Map(fields) => fields.map.values().any(Decimal::is_anywhere_in),
            other => Decimal::in_value(other).is_some(),
        }
    }

    /// Returns the nearest double.
    pub fn to_f64(&self) -> f64 {
        self.0.to_f64().unwrap_or(f64::NAN)
    }

    /// Returns any number as a decimal. A double stands for the shortest digits that spell it.
    pub(crate) fn of_number(value: &Value) -> Option<Decimal> {
        match value {
            Value::Int(number) => Some(Decimal((*number).into())),
            Value::UInt(number) => Some(Decimal((*number).into())),
            Value::Float(number) => Decimal::parse(&format!("{number:?}")),
            other => Decimal::in_value(other).cloned(),
        }
    }

    /// Returns `number`, rounded if it has too many digits; `None` if it is too large or too small.
    pub(crate) fn bounded(number: BigDecimal) -> Option<Decimal> {
        let number = if number.digits() > DIGITS_MAX { number.with_prec(DIGITS_MAX) } else { number };
        (number.fractional_digit_count().unsigned_abs() <= SCALE_MAX).then_some(Decimal(number))
    }
}

impl Opaque for Decimal {
    fn runtime_type_name(&self) -> &str {
        "decimal"
    }
}

impl From<Decimal> for Value {
    fn from(decimal: Decimal) -> Value {
        Value::Opaque(Arc::new(decimal))
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.write_plain_string(f)
    }
}

//! Expressions over records in the Common Expression Language (CEL), for filters and columns (ADR 40).
//!
//! Crate `expression` checks and evaluates them, and `variables` builds only the fields that an expression reads.

mod failures;
mod stored_field;
mod variables;

use std::panic::AssertUnwindSafe;

use cel::Value;
use client::{RecordFilter, RecordParts};
use expression::{CheckedExpression, Decimal, Dialect, Wanted};

use crate::invalid_input::InvalidInput;
use crate::json_layout;
pub use failures::ExpressionFailures;
use stored_field::stored_field;

const DIALECT: Dialect = Dialect {
    variables: &variables::NAMES,
    main_variable: "value",
    example: r#"value.total > 800 && !(key == "a" || has(headers.test))"#,
};

/// A checked expression over the records of one topic.
pub struct Expression {
    checked: CheckedExpression,
    topic: String,
}

/// The value of an expression for one record.
#[derive(Debug, PartialEq, Eq)]
pub enum ExpressionValue {
    /// JSON's `null`, or a null key or value.
    Null,
    /// A string, without quotes and escapes.
    Text(String),
    /// The JSON of any other value.
    Json(String),
}

impl Expression {
    /// Parses and checks `text`.
    ///
    /// # Errors
    /// The text is no CEL, has an unknown name, or may cost too much.
    pub fn parse(text: &str, topic: &str) -> Result<Expression, InvalidInput> {
        let checked = CheckedExpression::parse(text, &DIALECT).map_err(InvalidInput::new)?;
        Ok(Expression { checked, topic: topic.to_owned() })
    }

    /// Returns `filter` with the further demand that this expression is true. A record for which it fails, such as
    /// one that lacks a field, doesn't match and counts in `failures`. A record with too many values matches, so that
    /// none is hidden untested.
    ///
    /// # Errors
    /// The expression can't be true, such as a number.
    pub fn added_to(self, filter: RecordFilter, failures: &ExpressionFailures) -> Result<RecordFilter, InvalidInput> {
        if !self.checked.may_be_true() {
            return Err(InvalidInput::new(r#"a condition is expected, such as value.status == "paid""#));
        }
        // An evaluation changes nothing.
        let (expression, failures) = (AssertUnwindSafe(self), failures.clone());
        Ok(filter.predicate(move |record| match expression.evaluate(record) {
            None => true,
            Some(Ok(Value::Bool(is_true))) => is_true,
            Some(failed) => {
                failures.add(&failed);
                false
            }
        }))
    }

    /// Returns the value of the expression for `record`; `None` if it has none, as for a missing field. The numbers in
    /// a field keep all their digits.
    pub fn value_for(&self, record: &RecordParts<'_>) -> Option<ExpressionValue> {
        let value = self.evaluate(record)?.ok()?;
        if let Some(decimal) = Decimal::in_value(&value) {
            let stored = stored_field(self.checked.tree(), record).map(|stored| stored.get().to_owned());
            return Some(ExpressionValue::Json(stored.unwrap_or_else(|| decimal.to_string())));
        }

        let value = variables::to_json(&value);
        let may_be_rounded = value.is_f64() || value.is_array() || value.is_object();
        Some(match (may_be_rounded.then(|| stored_field(self.checked.tree(), record)).flatten(), value) {
            (Some(stored), _) => ExpressionValue::Json(json_layout::compact(stored.get())),
            (None, serde_json::Value::String(text)) => ExpressionValue::Text(text),
            (None, serde_json::Value::Null) => ExpressionValue::Null,
            (None, other) => ExpressionValue::Json(other.to_string()),
        })
    }

    /// Returns `None` if the record has too many values.
    fn evaluate(&self, record: &RecordParts<'_>) -> Option<cel::ResolveResult> {
        self.checked.evaluate(|name: &str, wanted: &Wanted| variables::value_of(name, wanted, &self.topic, record))
    }
}

/// Returns advice if `field`, a condition `PATH=VALUE`, looks like an expression, and so probably matches nothing.
/// `option` names the option for expressions.
pub fn hint_for_field(field: &str, option: &str) -> Option<String> {
    let (path, value) = field.split_once('=').unwrap_or((field, ""));
    let joins = ["&&", "||", " and ", " or "].iter().any(|word| value.to_ascii_lowercase().contains(word));
    let has_operator = path.contains(['<', '>', '!', '[', '(', ' ', '"', '~']) || path.starts_with("$.");
    (joins || has_operator || value.starts_with(['=', '"', '\'', ' ', '<', '>', '~'])).then(|| {
        format!(
            "a field is compared letter by letter, as in status=paid or items.0.sku=A7; quotes and operators need \
             {option}, such as value.status == \"paid\" && value.total > 800"
        )
    })
}

#[cfg(test)]
mod tests {
    use client::{Header, Offset};

    use super::*;

    #[test]
    fn expressions_read_fields_the_key_and_headers() {
        let mut record = RecordParts::default();
        record.value = Some(
            br#" {"status":"paid","total":985.6906946328695,"id":9007199254740993,"items":[{"sku":"A7"}],"a-b":null,
                "n":{"qty":3,"big":[1234567890123456.78, 18446744073709551615]}}"#,
        );
        (record.key, record.offset) = (Some(b"\0\0\0\x11".as_slice()), Offset(3));
        record.headers = vec![Header { key: b"trace-id", value: Some(b"t1") }];
        for (text, expected) in [
            (r#"value.status == "paid" && value.total > 800"#, "true"),
            ("value.total < 800 || !(value.status in ['new', 'paid'])", "false"),
            ("value.id == 9007199254740992", "false"),
            ("value.total == 985.6906946328695", "true"),
            (r"value.status.matches(r'^\b[\w-]{1,64}\D?$')", "true"),
            ("value.id", "9007199254740993"),
            ("value.items.exists(item, item.sku.startsWith('A')) && value.items[0].sku.matches('^A[0-9]$')", "true"),
            ("key == 17 && offset == 3 && headers['trace-id'] == 't1' && !has(headers.other)", "true"),
            ("value['a-b'] == null && size(value) == 6", "true"),
            ("value.missing == 1 || has(value.items)", "true"),
            ("value.missing != 1", ""),
            ("value.status > 1", ""),
            ("value.items", r#"[{"sku":"A7"}]"#),
            ("value.n.big[0]", "1234567890123456.78"),
            ("value['n'].big", "[1234567890123456.78,18446744073709551615]"),
            ("value.n.qty * value.total > 2957 && 0.5 + value.n.qty == 3.5 && offset * 1.5 == 4.5", "true"),
            ("value.n.big.exists(one, one - 1 == 18446744073709551614u) && value.status + '!' == 'paid!'", "true"),
            ("value.id + 2", "9007199254740995"),
            ("value.id * value.id > 8e31 && value.total % 1 > 0.69", "true"),
            ("value.n.qty / 2", "1.5"),
            ("value.n.qty / 3", "1"),
            ("int(value.n.qty) / 2 + (offset + 2) / 2", "3"),
            ("value.n.qty / 0", ""),
            ("value.status * 2", ""),
        ] {
            let value = Expression::parse(text, "t").unwrap().value_for(&record);
            assert_eq!(value, (!expected.is_empty()).then(|| ExpressionValue::Json(expected.to_owned())), "{text}");
        }
    }

    #[test]
    fn decimals_of_a_schema_are_exact() {
        let mut record = RecordParts::default();
        let json = r#"{"net":0.10,"tax":0.20,"total":0.30,"cents":30,"big":12345678901234567.89,"all":[1.50,2],"to":"Bern",
            "doubles":{"net":0.1,"tax":0.2,"total":0.30000000000000004,"one":1.0}}"#;
        let starts = ["0.10", "0.20", "0.30", "12345", "1.50"].map(|digits| json.find(digits).unwrap());
        record.decoded.value = Some(json);
        record.decoded.value_decimals = &starts;
        for (text, expected) in [
            ("value.net + value.tax == value.total && value.total == 0.1 + 0.2", "true"),
            ("value.total - value.tax", "0.10"),
            ("value.cents / 100 == value.total && value.total * 100 == value.cents", "true"),
            ("value.big > 12345678901234567.88 && value.big < 12345678901234567.90", "true"),
            ("value.big == 12345678901234567.88 || -value.big != -12345678901234567.89", "false"),
            ("value.big + 0.01", "12345678901234567.90"),
            ("value.big", "12345678901234567.89"),
            ("value.tax in [0.2, 3] && 1.5 in value.all && value.all == [1.5, 2.0] && 'to' in value", "true"),
            ("value.all.exists(one, one > 1 && one < 1.6) && value.to >= 'B' && value.to + '1.5' == 'Bern1.5'", "true"),
            ("int(value.big) == 12345678901234567 && string(value.net) == '0.1' && double(value.tax) == 0.2", "true"),
            ("value.total % 0.25", "0.05"),
            ("value.doubles.net + value.doubles.tax == value.doubles.total && value.net > 0", "true"),
            ("value.doubles.net + 0.2 == value.doubles.total && string(value.doubles.one) == '1'", "true"),
            ("value.net / 3 > 0.0333 && offset / 2 == 0 && -value.cents == -30", "true"),
            ("value.all", "[1.50,2]"),
            ("value.net / 0", ""),
            ("value.net > 'a'", ""),
            ("value.big * 1e300 * 1e300 * 1e300 * 1e300", ""),
        ] {
            let value = Expression::parse(text, "t").unwrap().value_for(&record);
            assert_eq!(value, (!expected.is_empty()).then(|| ExpressionValue::Json(expected.to_owned())), "{text}");
        }
    }

    #[test]
    fn mistakes_and_costly_expressions_are_refused() {
        for (text, reason) in [
            ("total > 800", "write value.total"),
            ("value.status = 'paid'", "at character 14"),
            ("value.a AND value.b", "CEL is expected"),
            ("value.a.lower() == 'a'", "no function `lower`"),
            ("value.a.contains()", "no function `contains`"),
            ("value.a.matches('(')", "unclosed group"),
            ("value.matches('a[ab]{9000}c')", "too large"),
            ("value.a + 1", "a condition is expected"),
            ("value.a.matches(key)", "a pattern in quotes"),
            ("value.a.exists(x, x in value.a)", "only `x`"),
            ("[1].all(x, [1].all(y, true))", "only a field"),
            ("size(value.a.map(x, x)) > 0", "only exists and all"),
            ("key in [value, value]", "only constants"),
            ("'paid'", "a condition is expected"),
            (&format!("{}true{}", "(".repeat(1_900), ")".repeat(1_900)), "CEL is expected"),
            (&format!("value{}", ".a".repeat(1_900)), ""),
            (&format!("key{} == ''", "+key".repeat(9)), "at most 8"),
        ] {
            let (filter, failures) = (RecordFilter::default(), ExpressionFailures::default());
            let filter = Expression::parse(text, "t").and_then(|one| one.added_to(filter, &failures));
            let error = filter.unwrap_err().to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }
}

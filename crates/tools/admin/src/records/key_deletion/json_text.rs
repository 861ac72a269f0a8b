//! Compares the JSON of keys, however it is spelled.

use std::collections::BTreeMap;

use serde_json::Value;
use serde_json::value::RawValue;

/// The depth below which JSON is compared as it is written. It bounds the recursion.
const DEPTH_MAX: usize = 32;

/// The meaning of a field whose value is null.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NullFields {
    /// The field makes it another key.
    Count,
    /// The field doesn't count, because a later version of a schema adds such fields to the same key.
    Ignore,
}

/// Returns whether `left` and `right` are the same JSON apart from layout, the order of fields, and null fields.
/// Keys with a schema are compared in this way.
pub fn is_same_json(left: &str, right: &str) -> bool {
    canonical(left, NullFields::Ignore).is_some_and(|left| Some(left) == canonical(right, NullFields::Ignore))
}

/// Returns one text for all spellings of `json`; `None` if it is no JSON. Numbers keep their digits, because long ones
/// would round to the same float.
pub(super) fn canonical(json: &str, nulls: NullFields) -> Option<String> {
    canonical_at(serde_json::from_str(json).ok()?, nulls, 0)
}

fn canonical_at(json: &RawValue, nulls: NullFields, depth: usize) -> Option<String> {
    let json = json.get();
    let mut parts = Vec::new();
    match json.as_bytes().first()? {
        b'{' if depth < DEPTH_MAX => {
            for (name, value) in serde_json::from_str::<BTreeMap<String, &RawValue>>(json).ok()? {
                if nulls == NullFields::Count || value.get() != "null" {
                    parts.push(format!("{}:{}", Value::from(name), canonical_at(value, nulls, depth + 1)?));
                }
            }
            Some(format!("{{{}}}", parts.join(",")))
        }
        b'[' if depth < DEPTH_MAX => {
            for item in serde_json::from_str::<Vec<&RawValue>>(json).ok()? {
                parts.push(canonical_at(item, nulls, depth + 1)?);
            }
            Some(format!("[{}]", parts.join(",")))
        }
        b'"' => Some(serde_json::from_str::<Value>(json).ok()?.to_string()),
        _ => Some(json.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_spelling_of_json_may_differ() {
        assert!(is_same_json(r#" {"b": [1, "\u00fc"], "a": {"x": null}} "#, r#"{"a":{},"b":[1,"ü"],"c":null}"#));
        for (one, other) in [
            ("123456789012345678901234567890", "123456789012345678901234567891"),
            (r#"{"id":1}"#, r#"{"id":"1"}"#),
            (r#"{"id":1}"#, r#"{"id":1,"region":""}"#),
            ("[1,2]", "[2,1]"),
            ("[null]", "[]"),
            ("no json", "no json"),
        ] {
            assert!(!is_same_json(one, other), "{one} {other}");
        }
        let deep = "[".repeat(20_000) + &"]".repeat(20_000);
        assert!(is_same_json(&deep, &deep));
    }
}

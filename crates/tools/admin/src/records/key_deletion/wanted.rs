//! The keys that a user names, and their comparison with stored ones.

use std::collections::{BTreeMap, HashMap};
use std::fmt;

use serde_json::Value;
use serde_json::value::RawValue;

use crate::escape::{KeptControlChars, escaped};
use crate::records::hex;

/// The depth below which JSON is compared as it is written. It bounds the recursion.
const DEPTH_MAX: usize = 32;

/// A key as a user names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WantedKey {
    /// The key with these bytes, and each key with a schema whose JSON is this text or a string with this content.
    Text(Vec<u8>),
    /// Only the key with these bytes.
    Bytes(Vec<u8>),
}

impl fmt::Display for WantedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WantedKey::Text(text) => f.write_str(&escaped(text, KeptControlChars::Nothing)),
            WantedKey::Bytes(bytes) => f.write_str(&hex::literal(bytes)),
        }
    }
}

/// The positions of wanted keys in their list, by the forms that they may have in a record.
#[derive(Default)]
pub(super) struct KeyIndex<'k> {
    by_bytes: HashMap<&'k [u8], Vec<usize>>,
    by_json: HashMap<String, Vec<usize>>,
}

impl<'k> KeyIndex<'k> {
    pub fn of(keys: &'k [WantedKey]) -> KeyIndex<'k> {
        let mut index = KeyIndex::default();
        for (position, key) in keys.iter().enumerate() {
            let (WantedKey::Text(bytes) | WantedKey::Bytes(bytes)) = key;
            index.by_bytes.entry(bytes.as_slice()).or_default().push(position);
            if let (WantedKey::Text(_), Ok(text)) = (key, std::str::from_utf8(bytes)) {
                for json in canonical(text, 0).into_iter().chain([Value::from(text).to_string()]) {
                    index.by_json.entry(json).or_default().push(position);
                }
            }
        }
        index
    }

    /// Returns whether a key may match by its decoded JSON.
    pub fn reads_json(&self) -> bool {
        !self.by_json.is_empty()
    }

    /// Returns the positions of the keys that fit the stored `bytes`, or the `json` to which those decode.
    pub fn matches(&self, bytes: &[u8], json: Option<&str>) -> Vec<usize> {
        let by_json = json.and_then(|json| self.by_json.get(&canonical(json, 0)?));
        self.by_bytes.get(bytes).into_iter().chain(by_json).flatten().copied().collect()
    }
}

/// Returns whether two texts are JSON of the same key. Layout, the order of fields, and null fields don't count.
pub fn is_same_json(one: &str, other: &str) -> bool {
    canonical(one, 0).is_some_and(|one| Some(one) == canonical(other, 0))
}

/// Returns one text for all spellings of `json`; `None` if it is no JSON. Null fields are left out, because a later
/// version of a schema adds them to the same key. Numbers keep their digits, because long ones would round to the same
/// float.
fn canonical(json: &str, depth: usize) -> Option<String> {
    let json = serde_json::from_str::<&RawValue>(json).ok()?.get();
    let inner = |value: &RawValue| canonical(value.get(), depth + 1);
    Some(match json.as_bytes().first()? {
        b'{' if depth < DEPTH_MAX => {
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(json).ok()?;
            let fields = fields.into_iter().filter(|(_, value)| value.get() != "null");
            let fields = fields.map(|(name, value)| Some(format!("{}:{}", Value::from(name), inner(value)?)));
            format!("{{{}}}", fields.collect::<Option<Vec<_>>>()?.join(","))
        }
        b'[' if depth < DEPTH_MAX => {
            let items: Vec<&RawValue> = serde_json::from_str(json).ok()?;
            format!("[{}]", items.into_iter().map(inner).collect::<Option<Vec<_>>>()?.join(","))
        }
        b'"' => serde_json::from_str::<Value>(json).ok()?.to_string(),
        _ => json.to_owned(),
    })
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

//! The keys that a user names, and their comparison with stored ones. A key is found as Ottla shows it.

use std::collections::{BTreeSet, HashMap};
use std::fmt;

use serde_json::Value;
use uuid::Uuid;

use super::json_text::{NullFields, canonical};
use crate::escape::{KeptControlChars, escaped};
use crate::invalid_input::InvalidInput;
use crate::json_layout;
use crate::records::{guess, hex};

/// A key as a user names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WantedKey {
    /// Each key that Ottla shows as this text: these bytes, a binary number or UUID, JSON in any layout, or a key with
    /// a schema.
    Text(Vec<u8>),
    /// Only the key with these bytes.
    Bytes(Vec<u8>),
}

impl WantedKey {
    /// Parses a key in hexadecimal digits.
    pub fn from_hex(digits: &str) -> Result<WantedKey, InvalidInput> {
        hex::decode(digits).map(WantedKey::Bytes)
    }

    /// Returns the bytes that the user has given.
    pub fn bytes(&self) -> &[u8] {
        let (WantedKey::Text(bytes) | WantedKey::Bytes(bytes)) = self;
        bytes
    }

    /// Returns the text that other bytes may be shown as; `None` if only the given bytes are meant.
    pub fn text(&self) -> Option<&str> {
        match self {
            WantedKey::Text(text) => str::from_utf8(text).ok(),
            WantedKey::Bytes(_) => None,
        }
    }

    /// Returns the given bytes, and those of each binary number or UUID that Ottla shows as this key.
    pub fn plain_forms(&self) -> Vec<Vec<u8>> {
        let mut forms = Vec::new();
        if let Some(text) = self.text() {
            forms.extend(text.parse::<i64>().map(|number| number.to_be_bytes().to_vec()));
            forms.extend(text.parse::<i32>().map(|number| number.to_be_bytes().to_vec()));
            forms.extend(Uuid::try_parse(text).map(|id| id.as_bytes().to_vec()));
            // The bytes of 1094861636 are the text `ABCD`, which is another key.
            forms.retain(|bytes| is_shown_as(bytes, text));
        }
        forms.push(self.bytes().to_vec());
        forms
    }

    /// Returns the layouts in which the usual libraries write this key, if it is a JSON object or array.
    pub fn usual_layouts(&self) -> Vec<String> {
        let json = self.text().filter(|text| plain_json(text).is_some());
        json.into_iter().flat_map(|json| [json_layout::compact(json), json_layout::spaced(json)]).collect()
    }
}

impl fmt::Display for WantedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WantedKey::Text(text) => f.write_str(&escaped(text, KeptControlChars::Nothing)),
            WantedKey::Bytes(bytes) => f.write_str(&hex::literal(bytes)),
        }
    }
}

fn is_shown_as(bytes: &[u8], text: &str) -> bool {
    match guess::of_key(bytes).map(|guess| guess.json) {
        Some(Value::String(id)) => id.eq_ignore_ascii_case(text),
        Some(Value::Number(number)) => number.to_string() == text,
        _ => false,
    }
}

/// The positions of wanted keys in their list, by the forms that they may have in a record.
#[derive(Default)]
pub(super) struct KeyIndex {
    by_bytes: HashMap<Vec<u8>, Vec<usize>>,
    /// The keys that are JSON objects or arrays, for stored keys without a schema.
    by_plain_json: HashMap<String, Vec<usize>>,
    by_decoded_json: HashMap<String, Vec<usize>>,
    /// The positions of the keys that were given as exact bytes.
    exact: BTreeSet<usize>,
    /// `true` if a key may be a binary number or UUID.
    pub has_binary_forms: bool,
}

impl KeyIndex {
    pub fn new(keys: &[WantedKey]) -> KeyIndex {
        let has_binary_forms = keys.iter().any(|key| key.plain_forms().len() > 1);
        let mut index = KeyIndex { has_binary_forms, ..KeyIndex::default() };
        for (position, key) in keys.iter().enumerate() {
            for bytes in key.plain_forms() {
                index.by_bytes.entry(bytes).or_default().push(position);
            }

            let Some(text) = key.text() else {
                index.exact.insert(position);
                continue;
            };
            if let Some(json) = plain_json(text) {
                index.by_plain_json.entry(json).or_default().push(position);
            }
            for json in canonical(text, NullFields::Ignore).into_iter().chain([Value::from(text).to_string()]) {
                index.by_decoded_json.entry(json).or_default().push(position);
            }
        }
        index
    }

    /// Returns whether the key at `position` was given as exact bytes.
    pub fn is_exact(&self, position: usize) -> bool {
        self.exact.contains(&position)
    }

    /// Returns whether a key may match by the JSON that its schema gives.
    pub fn reads_schemas(&self) -> bool {
        !self.by_decoded_json.is_empty()
    }

    /// Returns the positions of the keys that fit the stored `bytes` without a schema.
    pub fn matches_plain(&self, bytes: &[u8]) -> Vec<usize> {
        let mut positions = self.by_bytes.get(bytes).cloned().unwrap_or_default();
        if !self.by_plain_json.is_empty() {
            let json = match guess::of_key(bytes) {
                Some(guess) => plain_json(&guess.json.to_string()),
                None => guess::as_text(bytes).and_then(plain_json),
            };
            positions.extend(json.and_then(|json| self.by_plain_json.get(&json)).into_iter().flatten());
            positions.sort_unstable();
            positions.dedup();
        }
        positions
    }

    /// Returns the positions of the keys that fit the `json` to which a stored key with a schema decodes.
    pub fn matches_decoded(&self, json: &str) -> Vec<usize> {
        let positions = canonical(json, NullFields::Ignore).and_then(|json| self.by_decoded_json.get(&json));
        positions.cloned().unwrap_or_default()
    }
}

/// Returns the canonical form of a JSON object or array; `None` for any other text.
fn plain_json(text: &str) -> Option<String> {
    if text.trim_start().starts_with(['{', '[']) { canonical(text, NullFields::Count) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_found_as_it_is_shown_and_no_other_is() {
        let id = "01910b2c-3d4e-7f60-8123-456789abcdef";
        let cases: [(&str, &[u8], bool); 11] = [
            ("17", b"17", true),
            ("17", &17_i64.to_be_bytes(), true),
            ("-17", &(-17_i32).to_be_bytes(), true),
            ("017", &17_i64.to_be_bytes(), false),
            ("17", b" 17", false),
            ("1094861636", b"ABCD", false),
            (id, &Uuid::try_parse(id).unwrap().into_bytes(), true),
            (r#"{"id":17,"a":1}"#, br#"{"a": 1, "id": 17}"#, true),
            (r#"{"id":17}"#, br#"{"id":17,"shop":null}"#, false),
            (r#"{"id":17}"#, br#"{"id":"17"}"#, false),
            (r#"{"1":150,"2":"hi"}"#, b"\x08\x96\x01\x12\x02hi", true),
        ];
        for (typed, stored, is_found) in cases {
            let index = KeyIndex::new(&[WantedKey::Text(typed.into()), WantedKey::Bytes(b"other".into())]);
            assert_eq!(index.matches_plain(stored) == [0], is_found, "{typed} {stored:?}");
        }
        assert!(KeyIndex::new(&[WantedKey::Bytes(b"17".into())]).matches_plain(&17_i64.to_be_bytes()).is_empty());
    }
}

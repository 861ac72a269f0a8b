//! The condition that finds the records on which a consumer's deserializer would fail.

use client::{RecordFilter, RecordParts};
use serde::de::IgnoredAny;

/// The part of a record that must decode, and by what.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Undecodable {
    /// The value, by a registered schema.
    Value,
    /// The key, by a registered schema.
    Key,
    /// The value, as JSON or by a registered schema.
    Json,
}

impl Undecodable {
    /// All conditions.
    pub const ALL: [Undecodable; 3] = [Undecodable::Value, Undecodable::Key, Undecodable::Json];

    /// Returns the word by which users choose the condition.
    pub fn name(self) -> &'static str {
        match self {
            Undecodable::Value => "value",
            Undecodable::Key => "key",
            Undecodable::Json => "json",
        }
    }

    /// Returns `filter` with this condition. Null always decodes.
    pub fn added_to(self, filter: RecordFilter) -> RecordFilter {
        filter.predicate(move |RecordParts { key, value, decoded, .. }| match self {
            Undecodable::Value => value.is_some() && decoded.value.is_none(),
            Undecodable::Key => key.is_some() && decoded.key.is_none(),
            Undecodable::Json => decoded.value.is_none() && value.is_some_and(|value| !is_json(value)),
        })
    }
}

fn is_json(bytes: &[u8]) -> bool {
    str::from_utf8(bytes).is_ok_and(|text| serde_json::from_str::<IgnoredAny>(text).is_ok())
}

//! The JSON of keys and values that were written with a schema, or the reason why there is none.

use std::io::{self, Write};
use std::sync::Arc;

use client::DecodedParts;
use schema::{Format, Mismatch, SchemaId};

use super::Side;
use super::error::RegistryError;

/// The outcome of decoding a key or a value.
#[derive(Clone, Debug)]
pub struct Decoded {
    /// The schema that the record names.
    pub id: SchemaId,
    /// The language of the schema; `None` if the schema isn't available.
    pub format: Option<Format>,
    /// The full name of the Protobuf message that the data is; `None` for the other formats.
    pub message: Option<String>,
    /// The full name of another message that the data may be, because writers count maps differently.
    pub or_message: Option<String>,
    /// The data as JSON on one line, or the reason why the bytes are shown instead.
    pub json: Result<String, NotDecoded>,
    /// The byte offsets in the JSON at which decimals begin, ascending.
    pub decimal_starts: Vec<usize>,
}

/// The reason why a key or a value that names a schema is shown as bytes.
#[derive(Clone, Debug, thiserror::Error)]
pub enum NotDecoded {
    /// The bytes are no value of the schema.
    #[error("the bytes don't match the schema: {0}")]
    Mismatch(Mismatch),
    /// The registry hasn't given the schema.
    #[error("{0}")]
    NoSchema(Arc<RegistryError>),
    /// The decoder hasn't asked for the schema, because the data probably only looks as if it had one.
    #[error("the registry wasn't asked for the schema, because it lacks those of many other records")]
    NotRequested,
}

/// The outcomes of decoding the key and the value of a record.
#[derive(Clone, Debug, Default)]
pub struct DecodedRecord {
    /// The outcome for the key; `None` if the key names no schema.
    pub key: Option<Decoded>,
    /// The outcome for the value; `None` if the value names no schema.
    pub value: Option<Decoded>,
}

impl NotDecoded {
    /// Returns whether the schema is known, and the bytes don't fit it.
    pub fn is_mismatch(&self) -> bool {
        matches!(self, NotDecoded::Mismatch(_))
    }
}

impl DecodedRecord {
    /// Returns the JSON of the key and of the value, as far as they were decoded.
    pub fn parts(&self) -> DecodedParts<'_> {
        DecodedParts {
            key: self.key.as_ref().and_then(|key| key.json.as_deref().ok()),
            value: self.value.as_ref().and_then(|value| value.json.as_deref().ok()),
            key_decimals: self.key.as_ref().map_or(&[], |key| &key.decimal_starts),
            value_decimals: self.value.as_ref().map_or(&[], |value| &value.decimal_starts),
        }
    }

    /// Returns each outcome with its side.
    pub fn sides(&self) -> impl Iterator<Item = (Side, &Decoded)> {
        let sides = [(Side::Key, &self.key), (Side::Value, &self.value)];
        sides.into_iter().filter_map(|(side, decoded)| Some((side, decoded.as_ref()?)))
    }

    /// Writes the JSON fields `key_decoded`, `key_schema`, `value_decoded` and `value_schema`, each after a comma.
    /// Writes nothing for a side that names no schema.
    pub fn write_json_fields(&self, out: &mut impl Write) -> io::Result<()> {
        self.sides().try_for_each(|(side, decoded)| decoded.write_json_fields(side.name(), out))
    }
}

impl Decoded {
    fn write_json_fields(&self, side: &str, out: &mut dyn Write) -> io::Result<()> {
        if let Ok(json) = &self.json {
            write!(out, ",\"{side}_decoded\":{json}")?;
        }
        match self.id {
            SchemaId::Number(id) => write!(out, ",\"{side}_schema\":{{\"id\":{id}")?,
            guid @ SchemaId::Guid(_) => write!(out, ",\"{side}_schema\":{{\"guid\":\"{guid}\"")?,
        }
        if let Some(format) = self.format {
            write!(out, ",\"format\":\"{}\"", format.name())?;
        }
        if let Some(message) = &self.message {
            write!(out, ",\"message\":")?;
            serde_json::to_writer(&mut *out, message)?;
        }
        if let Some(message) = &self.or_message {
            write!(out, ",\"or_message\":")?;
            serde_json::to_writer(&mut *out, message)?;
        }
        if let Err(reason) = &self.json {
            write!(out, ",\"error\":{}", serde_json::Value::from(reason.to_string()))?;
        }
        out.write_all(b"}")
    }
}

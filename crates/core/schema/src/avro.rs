//! Avro: parsing, the stored text, compatibility, and records as JSON.
//!
//! The reference is Apache Avro 1.12 for Java, which other registries use. `avro/tests/java.rs` compares texts,
//! verdicts and data with that library. The parser also takes what older registries have stored: any namespace, and
//! defaults that don't fit their field.
//!
//! The crate `apache-avro` 0.23 can't do this work for a registry:
//!
//! - Its parser drops the properties of primitive and logical types, which Kafka Connect needs, and the order of all
//!   others. It refuses invalid defaults, `error` types and forward references, and takes conflicting definitions.
//! - Its checker ignores aliases of types and compares referenced types only by name.
//! - Its decoder builds a tree of values, loses the order of maps, and allocates the lengths that the data declares.
//!
//! | module | holds |
//! |---|---|
//! | `types`, `name`, `logical` | the types of a parsed schema |
//! | `parser`, `printer` | from text to types, and back |
//! | `defaults` | the check of the defaults in a new schema |
//! | `compatibility`, `resolution` | the search for incompatibilities, and the rules for one pair of types |
//! | `decoder`, `encoder` | from Avro's binary encoding to JSON, and back |
//! | `scalars`, `binary`, `decimal`, `calendar` | the forms of single values |
//! | `fault` | errors with the path of a field |

mod binary;
mod calendar;
mod compatibility;
mod decimal;
mod decoder;
mod defaults;
mod encoder;
mod fault;
mod logical;
mod name;
mod parser;
mod printer;
mod resolution;
mod scalars;
#[cfg(test)]
mod tests;
mod types;

use crate::decoded_json::DecodedJson;
use crate::error::{Incompatibility, InvalidSchema, Mismatch};
use crate::json_text::Order;
use crate::source::Source;
use scalars::Origin;
use types::Types;

/// A valid Avro schema with the types of its references.
pub struct AvroSchema(Types);

impl AvroSchema {
    /// Parses `text`, which may use each named type of `references`.
    pub fn parse(text: &str, references: &[Source<'_>]) -> Result<AvroSchema, InvalidSchema> {
        parser::parse(text, references).map(AvroSchema)
    }

    /// Returns the text that Java's `Schema.toString()` prints. The types of references stay names.
    pub fn canonical(&self) -> String {
        printer::print(&self.0, Order::Written)
    }

    /// Returns the canonical text with sorted properties and aliases.
    pub fn normalized(&self) -> String {
        printer::print(&self.0, Order::Sorted)
    }

    /// Returns the text with the types of references written out; `None` if that text would be nested too deeply.
    pub fn resolved(&self, order: Order) -> Option<String> {
        printer::print_resolved(&self.0, order)
    }

    /// Refuses the schema if a default doesn't fit its field.
    pub fn check_defaults(&self) -> Result<(), InvalidSchema> {
        defaults::check(&self.0)
    }

    /// Returns the reasons why this schema can't read all data of `writer`.
    pub fn incompatibilities_with(&self, writer: &AvroSchema) -> Vec<Incompatibility> {
        compatibility::incompatibilities(&self.0, &writer.0)
    }

    /// Returns `payload` as JSON on one line.
    pub fn decode(&self, payload: &[u8]) -> Result<String, Mismatch> {
        self.decode_with_decimals(payload).map(|json| json.text)
    }

    /// Returns `payload` as JSON on one line, with the places of its decimals.
    pub fn decode_with_decimals(&self, payload: &[u8]) -> Result<DecodedJson, Mismatch> {
        decoder::decode(&self.0, payload).map_err(|fault| Mismatch::new(fault.to_string()))
    }

    /// Returns the payload for `json`, which has the form of [`AvroSchema::decode`] or Avro's JSON encoding, but
    /// no bytes for a logical type.
    pub fn encode(&self, json: &str) -> Result<Vec<u8>, Mismatch> {
        encoder::encode(&self.0, json, Origin::Input).map_err(|fault| Mismatch::new(fault.to_string()))
    }

    /// Returns the payload like [`AvroSchema::encode`], but takes a string for the bytes of a logical type.
    pub fn encode_avro_json(&self, json: &str) -> Result<Vec<u8>, Mismatch> {
        encoder::encode(&self.0, json, Origin::AvroJson).map_err(|fault| Mismatch::new(fault.to_string()))
    }
}

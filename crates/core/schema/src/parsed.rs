//! [`Schema`]: a parsed schema of any format.

use record::framing::Framed;

use crate::avro::AvroSchema;
use crate::decoded_json::DecodedJson;
use crate::error::{Incompatibility, InvalidSchema, Mismatch};
use crate::json::JsonSchema;
use crate::json_text::Order;
use crate::limits::{REFERENCES_MAX, SCHEMA_BYTES_MAX, TOTAL_BYTES_MAX};
use crate::policy::Policy;
use crate::protobuf::ProtobufSchema;
use crate::source::Source;

/// The language of a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Format {
    /// Apache Avro.
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema.
    Json,
}

impl Format {
    /// The list of all formats.
    pub const ALL: [Format; 3] = [Format::Avro, Format::Json, Format::Protobuf];

    /// Returns the format with this `name`, in any case.
    pub fn from_name(name: &str) -> Option<Format> {
        Format::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(name))
    }

    /// Returns the `schemaType` of the format in a registry's API.
    pub fn name(self) -> &'static str {
        match self {
            Format::Avro => "AVRO",
            Format::Protobuf => "PROTOBUF",
            Format::Json => "JSON",
        }
    }
}

/// A valid schema, together with all that it refers to.
pub struct Schema(Parsed);

enum Parsed {
    Avro(Box<AvroSchema>),
    Protobuf(Box<ProtobufSchema>),
    Json(Box<JsonSchema>),
}

/// Evaluates `$call` with `$schema` as the schema of whichever format `$parsed` has.
macro_rules! of_any_format {
    ($parsed:expr, $schema:ident => $call:expr) => {
        match &$parsed {
            Parsed::Avro($schema) => $call,
            Parsed::Protobuf($schema) => $call,
            Parsed::Json($schema) => $call,
        }
    };
}

impl Schema {
    /// Parses `text`. `references` has all schemas that it refers to, directly or through others, each name once and
    /// after the schemas that it needs. A Protobuf schema may also be a file descriptor in base64.
    ///
    /// # Errors
    /// The text is no schema of the format, needs a schema that `references` lacks, or is beyond a limit.
    pub fn parse(format: Format, text: &str, references: &[Source<'_>]) -> Result<Schema, InvalidSchema> {
        check_sizes(text, references)?;
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        Ok(Schema(match format {
            Format::Avro => Parsed::Avro(Box::new(AvroSchema::parse(text, references)?)),
            Format::Protobuf => Parsed::Protobuf(Box::new(ProtobufSchema::parse(text, references)?)),
            Format::Json => Parsed::Json(Box::new(JsonSchema::parse(text, references)?)),
        }))
    }

    /// Returns the language of the schema.
    pub fn format(&self) -> Format {
        match self.0 {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Protobuf(_) => Format::Protobuf,
            Parsed::Json(_) => Format::Json,
        }
    }

    /// Returns the text that a registry stores. Texts that differ only in their layout give the same one.
    pub fn canonical(&self) -> String {
        of_any_format!(self.0, schema => schema.canonical())
    }

    /// Returns the text that a registry stores with `normalize`. Orders and spellings that mean nothing are gone too.
    pub fn normalized(&self) -> String {
        of_any_format!(self.0, schema => schema.normalized())
    }

    /// Returns the canonical text of an Avro schema with the types of its references written out. Returns `None` for
    /// the other formats, and for a text that would be nested too deeply.
    pub fn resolved(&self) -> Option<String> {
        if let Parsed::Avro(schema) = &self.0 { schema.resolved(Order::Written) } else { None }
    }

    /// Returns [`Schema::resolved`] in normalized form. Schemas that are equal for Java have the same text.
    pub fn resolved_and_normalized(&self) -> Option<String> {
        if let Parsed::Avro(schema) = &self.0 { schema.resolved(Order::Sorted) } else { None }
    }

    /// Returns the texts that earlier releases have stored for a Protobuf schema in which a message follows the entry
    /// of a map: the canonical one and the normalized one. Each map is a `map<>` field there. Other schemas have none.
    pub fn former_texts(&self) -> Vec<String> {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.former_texts(),
            Parsed::Avro(_) | Parsed::Json(_) => Vec::new(),
        }
    }

    /// Returns the full names of the nested Protobuf messages that follow a map. Serializers disagree on their indexes.
    pub fn messages_after_maps(&self) -> &[String] {
        if let Parsed::Protobuf(schema) = &self.0 { schema.messages_after_maps() } else { &[] }
    }

    /// Returns the file descriptor of a Protobuf schema in base64; `None` for the other formats.
    pub fn serialized(&self) -> Option<String> {
        match &self.0 {
            Parsed::Protobuf(schema) => Some(schema.serialized()),
            Parsed::Avro(_) | Parsed::Json(_) => None,
        }
    }

    /// Checks what only a new schema must satisfy, because older registries have stored others.
    ///
    /// # Errors
    /// A default of an Avro schema doesn't fit its field.
    pub fn check_as_new(&self) -> Result<(), InvalidSchema> {
        match &self.0 {
            Parsed::Avro(schema) => schema.check_defaults(),
            Parsed::Protobuf(_) | Parsed::Json(_) => Ok(()),
        }
    }

    /// Returns the reasons why this schema can't read all data of `writer`. The list is empty if it can.
    pub fn incompatibilities_with(&self, writer: &Schema) -> Vec<Incompatibility> {
        match (&self.0, &writer.0) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.incompatibilities_with(writer),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => reader.incompatibilities_with(writer),
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.incompatibilities_with(writer),
            _ => vec![Incompatibility {
                path: "schemaType".to_owned(),
                rule: "FORMAT_CHANGED",
                reason: format!("the reader is {} and the writer {}", self.format().name(), writer.format().name()),
            }],
        }
    }

    /// Returns the incompatibilities with `writer` that `policy` doesn't allow.
    pub fn incompatibilities_under(&self, policy: Policy, writer: &Schema) -> Vec<Incompatibility> {
        match (&self.0, &writer.0) {
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.incompatibilities_under(policy, writer),
            _ => self.incompatibilities_with(writer),
        }
    }

    /// Returns the payload of `data` as JSON on one line.
    ///
    /// # Errors
    /// The payload is no value of this schema, or is beyond a limit.
    pub fn decode(&self, data: &Framed<'_>) -> Result<String, Mismatch> {
        match &self.0 {
            Parsed::Avro(schema) => schema.decode(data.payload),
            Parsed::Protobuf(schema) => schema.decode(data.indexes, data.payload),
            Parsed::Json(schema) => schema.decode(data.payload),
        }
    }

    /// Returns the JSON of [`Schema::decode`], with the places of its decimals. Only Avro has such numbers.
    ///
    /// # Errors
    /// The payload does not match the schema, or [`Schema::decode`] fails for another reason.
    pub fn decode_with_decimals(&self, data: &Framed<'_>) -> Result<DecodedJson, Mismatch> {
        match &self.0 {
            Parsed::Avro(schema) => schema.decode_with_decimals(data.payload),
            _ => Ok(DecodedJson { text: self.decode(data)?, decimal_starts: Vec::new() }),
        }
    }

    /// Returns the full name of the Protobuf message that `data` is; `None` for other formats and for invalid indexes.
    pub fn message_name(&self, data: &Framed<'_>) -> Option<&str> {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.message_name(data.indexes, data.payload),
            Parsed::Avro(_) | Parsed::Json(_) => None,
        }
    }

    /// Returns the full name of another Protobuf message that `data` may be, because writers count maps differently.
    pub fn other_message_name(&self, data: &Framed<'_>) -> Option<&str> {
        let Parsed::Protobuf(schema) = &self.0 else { return None };
        schema.other_message_name(data.indexes, data.payload)
    }

    /// Returns the payload for `json`, which follows the id. `message` names a message of a Protobuf schema; without it
    /// the first one is taken. What [`Schema::decode`] returns is valid input.
    ///
    /// # Errors
    /// `json` is no value of this schema, or the schema has no such message.
    pub fn encode(&self, json: &str, message: Option<&str>) -> Result<Vec<u8>, Mismatch> {
        match (&self.0, message) {
            (Parsed::Protobuf(schema), _) => schema.encode(json, message),
            (_, Some(_)) => Err(Mismatch::new("only a Protobuf schema has messages to choose from")),
            (Parsed::Avro(schema), None) => schema.encode(json),
            (Parsed::Json(schema), None) => schema.encode(json),
        }
    }

    /// Returns the payload like [`Schema::encode`]. In Avro, a string for a decimal, a UUID or a duration may also have
    /// its bytes, as in Avro's own JSON.
    ///
    /// # Errors
    /// Fails like [`Schema::encode`] if `json` is no value of the schema.
    pub fn encode_avro_json(&self, json: &str, message: Option<&str>) -> Result<Vec<u8>, Mismatch> {
        match (&self.0, message) {
            (Parsed::Avro(schema), None) => schema.encode_avro_json(json),
            _ => self.encode(json, message),
        }
    }
}

fn check_sizes(text: &str, references: &[Source<'_>]) -> Result<(), InvalidSchema> {
    let total = text.len() + references.iter().map(|source| source.text.len()).sum::<usize>();
    let reason = if text.len() > SCHEMA_BYTES_MAX {
        format!("the schema has {} bytes, and the limit is {SCHEMA_BYTES_MAX}", text.len())
    } else if references.len() > REFERENCES_MAX {
        format!("the schema refers to {} others, and the limit is {REFERENCES_MAX}", references.len())
    } else if total > TOTAL_BYTES_MAX {
        format!("the schema and its references have {total} bytes, and the limit is {TOTAL_BYTES_MAX}")
    } else {
        return Ok(());
    };
    Err(InvalidSchema::new(reason))
}

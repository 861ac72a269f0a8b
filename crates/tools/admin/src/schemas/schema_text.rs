//! Schemas and their versions as a registry stores them, and their JSON in Confluent's API.

use std::fmt;
use std::str::FromStr;

use schema::Format;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Value, json};

use crate::invalid_input::InvalidInput;
use crate::json_layout::indented;

/// The text of a schema, with the names of the schemas that the text refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaText {
    /// The language of the schema.
    pub format: Format,
    pub text: String,
    /// The schemas that the text names.
    pub references: Vec<Reference>,
}

/// A reference from one schema to another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "SchemaReference")]
pub struct Reference {
    /// The name under which the schema uses the other one: a type, the path of an import, or a `$ref`.
    pub name: String,
    /// The subject of the other schema.
    pub subject: String,
    /// The version of that subject.
    // A request to register a schema may have -1 for the latest version.
    pub version: i32,
}

/// One version of a subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    pub subject: String,
    /// The number of the version in its subject, from 1.
    pub version: i32,
    /// The id by which records name the schema.
    pub id: i32,
    pub schema: SchemaText,
}

impl SchemaText {
    /// Returns the body of a request that registers, looks up or checks the schema.
    pub(super) fn to_json(&self) -> Value {
        json!({"schemaType": self.format.name(), "schema": self.text, "references": self.references})
    }

    /// Reads the schema in a response; `None` if a field is missing or the format is unknown.
    pub fn from_json(response: &Value) -> Option<SchemaText> {
        let reference = |one: &Value| {
            let (name, subject) = (one["name"].as_str()?.to_owned(), one["subject"].as_str()?.to_owned());
            Some(Reference { name, subject, version: number(&one["version"])? })
        };
        Some(SchemaText {
            format: response["schemaType"].as_str().map_or(Some(Format::Avro), Format::from_name)?,
            text: response["schema"].as_str()?.to_owned(),
            references: response["references"]
                .as_array()
                .into_iter()
                .flatten()
                .map(reference)
                .collect::<Option<_>>()?,
        })
    }
}

impl Version {
    /// Reads the version in a response; `None` if a field is missing.
    pub(super) fn from_json(response: &Value) -> Option<Version> {
        Some(Version {
            subject: response["subject"].as_str()?.to_owned(),
            version: number(&response["version"])?,
            id: number(&response["id"])?,
            schema: SchemaText::from_json(response)?,
        })
    }
}

impl FromStr for Reference {
    type Err = InvalidInput;

    fn from_str(text: &str) -> Result<Reference, InvalidInput> {
        let parts = || {
            let (name, rest) = text.split_once('=')?;
            // The name of a subject may have colons.
            let (subject, version) = rest.rsplit_once(':')?;
            let version = parse_version(version).ok()?;
            let reference = Reference { name: name.to_owned(), subject: subject.to_owned(), version };
            (!name.is_empty() && !subject.is_empty()).then_some(reference)
        };
        parts().ok_or_else(|| InvalidInput::new("NAME=SUBJECT:VERSION is expected, such as shop.Address=address:1"))
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}={}:{}", self.name, self.subject, self.version)
    }
}

/// Parses the number of a version, or `latest`, for which registries have the number -1.
///
/// # Errors
/// The text is neither.
pub fn parse_version(text: &str) -> Result<i32, InvalidInput> {
    match text.parse() {
        Ok(number @ (-1 | 1..)) => Ok(number),
        _ if text == "latest" => Ok(-1),
        _ => Err(InvalidInput::new("expected a number from 1 on, or `latest`")),
    }
}

/// Returns the text of `schema` in lines for people, without a line end after the last one.
pub fn pretty(schema: &SchemaText) -> String {
    let json = (schema.format != Format::Protobuf).then(|| indented(schema.text.as_bytes())).flatten();
    json.unwrap_or_else(|| schema.text.trim_end().to_owned())
}

/// Returns the id or the version in `value`; `None` for other JSON.
pub(super) fn number(value: &Value) -> Option<i32> {
    value.as_i64()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_read_and_written() {
        let reference: Reference = "https://a/b.json=:.shop:address:12".parse().unwrap();
        assert_eq!(
            (&*reference.name, &*reference.subject, reference.version),
            ("https://a/b.json", ":.shop:address", 12)
        );
        assert_eq!(reference.to_string(), "https://a/b.json=:.shop:address:12");
        assert_eq!("a=b:latest".parse::<Reference>().unwrap().version, -1);
        for wrong in ["", "a=b", "a:1", "=b:1", "a=:1", "a=b:0", "a=b:-2"] {
            assert!(wrong.parse::<Reference>().is_err(), "{wrong}");
        }
    }
}

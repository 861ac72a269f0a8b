//! Protobuf: `.proto` text and file descriptors, compatibility, and records as JSON.
//!
//! `protox` parses text, and `prost-reflect` resolves names and options. Both trust their input, so `source_text`,
//! `file` and `budget` check it first. Both libraries lack editions, so the descriptor of one is read as proto2.
//!
//! | module | holds |
//! |---|---|
//! | `loader`, `file`, `built_in` | the way from a text and its imports to resolved descriptors |
//! | `symbols`, `uses`, `field_names`, `package_names` | the names that Confluent takes and the libraries refuse |
//! | `source_text`, `budget` | the limits that protect the libraries |
//! | `printer`, `literals`, `range_options`, `unknown_options`, `aggregate`, `spelling` | the way back to text |
//! | `model` | the messages in the form that the following modules read |
//! | `compatibility` | the rules for changes |
//! | `decoder`, `encoder`, `indexes`, `wire`, `fault` | records |

mod aggregate;
mod budget;
mod built_in;
mod compatibility;
mod decoder;
mod encoder;
mod fault;
mod field_names;
mod file;
mod indexes;
mod literals;
mod loader;
mod model;
mod package_names;
mod printer;
mod range_options;
mod source_text;
mod spelling;
mod symbols;
#[cfg(test)]
mod tests;
mod unknown_options;
mod uses;
mod wire;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use self::budget::Budget;
use self::loader::Loaded;
use self::model::{Message, Model};
use self::printer::{Maps, Style};
use crate::error::{Incompatibility, InvalidSchema, Mismatch};
use crate::source::Source;

/// A valid Protobuf file, together with its imports.
pub struct ProtobufSchema {
    loaded: Loaded,
    canonical: String,
    model: Model,
    messages_after_maps: Vec<String>,
}

impl ProtobufSchema {
    /// Parses `text`, which is `.proto` text or a file descriptor in base64, as each of `references` is.
    pub fn parse(text: &str, references: &[Source<'_>]) -> Result<ProtobufSchema, InvalidSchema> {
        let mut loaded = loader::load(text, references)?;
        let messages_after_maps = messages_after_maps(&loaded);
        let canonical = printer::print(&loaded, Style::Canonical, Maps::AsDeclared)?;
        // The records of a text from an earlier release count each entry at the position of its field.
        let is_former = !loaded.implied_entries.is_empty() && former_texts(&loaded).any(|old| old == text);
        // A registry stores the canonical text, so that text must be valid. The grammar also refuses what only a
        // descriptor can express, such as a required field in proto3.
        if canonical != text && !is_former {
            drop(loaded);
            loaded = loader::load(&canonical, references)
                .map_err(|error| InvalidSchema::new(format!("the schema is invalid in its canonical form: {error}")))?;
        }
        let mut model = Model::of(&loaded)?;
        for message in model.messages.iter_mut().filter(|_| !is_former) {
            message.is_counted = !loaded.implied_entries.contains(&message.name);
        }
        Ok(ProtobufSchema { loaded, canonical, model, messages_after_maps })
    }

    /// Returns the schema as `.proto` text without comments.
    pub fn canonical(&self) -> String {
        self.canonical.clone()
    }

    /// Returns the schema as `.proto` text with full type names, and with everything sorted but the messages.
    pub fn normalized(&self) -> String {
        // Full names can take a text beyond the limits, and nobody could parse that text again.
        printer::print(&self.loaded, Style::Normalized, Maps::AsDeclared)
            .ok()
            .filter(|text| source_text::clean(text, &mut Budget::default()).is_ok())
            .unwrap_or_else(|| self.canonical())
    }

    /// Returns the canonical and the normalized texts that 0.16.0 has stored, if they differ from those of this
    /// version. They have each map as a `map<>` field at its position.
    pub fn former_texts(&self) -> Vec<String> {
        former_texts(&self.loaded).collect()
    }

    /// Returns the full names of the nested messages that follow a map in the parsed source.
    pub fn messages_after_maps(&self) -> &[String] {
        &self.messages_after_maps
    }

    /// Returns the file descriptor in base64.
    pub fn serialized(&self) -> String {
        BASE64_STANDARD.encode(self.loaded.descriptor_bytes())
    }

    /// Returns the reasons why this schema can't read all data of `writer`.
    pub fn incompatibilities_with(&self, writer: &ProtobufSchema) -> Vec<Incompatibility> {
        compatibility::check(&self.model, &writer.model)
    }

    /// Returns `payload` as JSON. Without `indexes` from a header, the message indexes begin the payload.
    pub fn decode(&self, indexes: Option<&[u8]>, mut payload: &[u8]) -> Result<String, Mismatch> {
        let message = self.take_messages(indexes, &mut payload)?[0];
        decoder::decode(&self.model, message, payload).map_err(|fault| fault.into_mismatch(&message.name))
    }

    /// Returns the full name of the message that the indexes of a record choose; `None` if they choose no message.
    pub fn message_name(&self, indexes: Option<&[u8]>, mut payload: &[u8]) -> Option<&str> {
        Some(&self.take_messages(indexes, &mut payload).ok()?[0].name)
    }

    /// Returns the full name of another message that a record may be, because writers count maps differently.
    pub fn other_message_name(&self, indexes: Option<&[u8]>, mut payload: &[u8]) -> Option<&str> {
        Some(&self.take_messages(indexes, &mut payload).ok()?.get(1)?.name)
    }

    /// Returns the indexes of `message`, or of the first message, followed by `json` in Protobuf's encoding.
    pub fn encode(&self, json: &str, message: Option<&str>) -> Result<Vec<u8>, Mismatch> {
        let mut out = Vec::new();
        let message = indexes::write(&self.model, message, &mut out)?;
        out.extend(encoder::encode(&self.model, message, json).map_err(|fault| fault.into_mismatch(&message.name))?);
        Ok(out)
    }

    /// Returns the one or more messages that `indexes` may choose, or else those that are taken from `payload`. Leaves
    /// out the messages that the payload doesn't fit, unless it fits none.
    fn take_messages(&self, indexes: Option<&[u8]>, payload: &mut &[u8]) -> Result<Vec<&Message>, Mismatch> {
        let mut named = match indexes {
            Some([]) => indexes::read(&self.model, &mut &[0][..]),
            Some(mut header) => indexes::read(&self.model, &mut header),
            None => indexes::read(&self.model, payload),
        }?;
        if named.len() > 1 {
            let first = named[0];
            named.retain(|message| decoder::fits(&self.model, message, payload));
            named.extend(named.is_empty().then_some(first));
        }
        Ok(named)
    }
}

fn messages_after_maps(loaded: &Loaded) -> Vec<String> {
    let mut names = Vec::new();
    for parent in loaded.file.parent_pool().all_messages().filter(|message| message.parent_file() == loaded.file) {
        let after = parent.child_messages().skip_while(|child| !child.is_map_entry());
        names.extend(after.filter(|child| !child.is_map_entry()).map(|child| child.full_name().to_owned()));
    }
    names
}

fn former_texts(loaded: &Loaded) -> impl Iterator<Item = String> {
    let has_message_after_map = !messages_after_maps(loaded).is_empty();
    [Style::Canonical, Style::Normalized].into_iter().filter(move |_| has_message_after_map).filter_map(|style| {
        let [former, present] = [Maps::AsFields, Maps::AsDeclared].map(|maps| printer::print(loaded, style, maps).ok());
        if former == present { None } else { former }
    })
}

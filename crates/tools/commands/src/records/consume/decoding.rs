//! Decodes the records of `ottla consume` by their schemas, for the search and for the output.

use std::collections::HashSet;
use std::io::{self, Write};
use std::time::Duration;

use admin::escape::on_one_line;
use admin::schemas::{Decoded, DecodedRecord, Decoder, FramedRecord, NotDecoded, Registry, RegistryError, Side};
use client::{ConsumerRecord, RecordFilter};
use schema::SchemaId;

use crate::command_error::CommandError;

/// The longest wait for a schema with `--decode`. Another registry's servers have 20 s together, and a member of a
/// queue must renew its locks within 30 s.
const TIMEOUT_IF_DEMANDED: Duration = Duration::from_secs(25);
/// The longest wait for a schema that is needed only for the hint to `--decode`.
const TIMEOUT_FOR_HINT: Duration = Duration::from_secs(1);
/// The largest number of warnings about records that are shown as bytes.
const WARNINGS_MAX: usize = 10;

/// The treatment of keys and values that name a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecodingMode {
    /// No registry is asked (`--no-decode`).
    Never,
    /// The output has the bytes, as scripts expect. Only a search decodes.
    OnlyForSearch,
    /// A terminal gets JSON where that is possible.
    ForTerminal,
    /// The objects of `--json` get further fields for each schema that the registry has.
    ForJson,
    /// The output has JSON, and a registry that fails ends the command (`--decode`).
    Demanded,
}

/// The wishes of the user for decoding.
#[derive(Clone, Copy, Debug)]
pub struct DecodingPlan {
    /// The treatment of keys and values that name a schema.
    pub mode: DecodingMode,
    /// `true` if a registry that fails ends the command, because the output would be wrong without it.
    pub needs_registry: bool,
    /// `true` if the output has keys, other than in hexadecimal digits.
    pub shows_keys: bool,
    /// `true` if the output has values, other than in hexadecimal digits.
    pub shows_values: bool,
}

/// A decoder that tells the user about records that stay bytes.
pub struct RecordDecoding {
    plan: DecodingPlan,
    decoder: Decoder,
    /// The registry, until a record was examined for the hint to `--decode`.
    for_hint: Option<Registry>,
    /// The reasons that were reported so far.
    warnings: HashSet<String>,
}

impl RecordDecoding {
    /// Creates the decoder, which asks `registry` only when a record names a schema.
    pub fn new(plan: DecodingPlan, registry: Registry) -> RecordDecoding {
        let decoder = Decoder::new(registry.clone());
        let decoder = if plan.needs_registry { decoder.with_patience(TIMEOUT_IF_DEMANDED) } else { decoder };
        RecordDecoding { plan, decoder, for_hint: Some(registry), warnings: HashSet::new() }
    }

    /// Returns the decoded parts for the output of `record`; `None` if the record doesn't match `filter`.
    ///
    /// # Errors
    /// The user has demanded decoding, and the registry fails.
    pub async fn examine(
        &mut self,
        record: &ConsumerRecord,
        filter: Option<&RecordFilter>,
    ) -> Result<Option<DecodedRecord>, CommandError> {
        let framed =
            if self.plan.mode == DecodingMode::Never { FramedRecord::default() } else { FramedRecord::of(record) };
        if framed.is_empty() {
            return Ok(filter.is_none_or(|filter| filter.matches(record)).then(DecodedRecord::default));
        }
        let mut searched = DecodedRecord::default();
        if let Some(filter) = filter {
            searched = self.decode(record, framed.read_by(filter)).await?;
            if !filter.matches_decoded(record, searched.parts()) {
                return Ok(None);
            }
        }
        let DecodingPlan { mode, shows_keys, shows_values, .. } = self.plan;
        let shown =
            FramedRecord { key: framed.key.filter(|_| shows_keys), value: framed.value.filter(|_| shows_values) };
        if mode == DecodingMode::OnlyForSearch {
            self.hint_once(shown).await;
            return Ok(Some(DecodedRecord::default()));
        }
        let (key, value) = (searched.key.filter(|_| shows_keys), searched.value.filter(|_| shows_values));
        let others =
            FramedRecord { key: shown.key.filter(|_| key.is_none()), value: shown.value.filter(|_| value.is_none()) };
        let others = self.decode(record, others).await?;
        // Binary data that only looks as if it named a schema gets no further fields in JSON.
        let is_kept = |decoded: &Decoded| mode == DecodingMode::Demanded || decoded.format.is_some();
        Ok(Some(DecodedRecord {
            key: key.or(others.key).filter(is_kept),
            value: value.or(others.value).filter(is_kept),
        }))
    }

    /// Returns the decoded parts for the output of `record`, like [`RecordDecoding::examine`] without a search.
    pub async fn for_output(&mut self, record: &ConsumerRecord) -> Result<DecodedRecord, CommandError> {
        Ok(self.examine(record, None).await?.unwrap_or_default())
    }

    async fn decode(
        &mut self,
        record: &ConsumerRecord,
        framed: FramedRecord<'_>,
    ) -> Result<DecodedRecord, CommandError> {
        let decoded = self.decoder.load_and_decode_record(&framed).await;
        for (side, one) in decoded.sides() {
            match &one.json {
                Ok(_) => self.warn_of_other_message(one),
                // Small numbers in eight bytes begin like the id 0, which registries don't give.
                Err(_) if one.id == SchemaId::Number(0) && one.format.is_none() => {}
                Err(NotDecoded::NoSchema(error)) if self.plan.needs_registry && error.is_outage() => {
                    return Err(CommandError::from(&**error));
                }
                Err(reason) => self.warn(record, side, one.id, reason),
            }
        }
        Ok(decoded)
    }

    /// Writes the reason why a part of `record` stays bytes to stderr, unless an earlier record had the same reason.
    fn warn_of_other_message(&mut self, decoded: &Decoded) {
        let (Some(shown), Some(other)) = (&decoded.message, &decoded.or_message) else { return };
        if self.warnings.len() < WARNINGS_MAX && self.warnings.insert(format!("{shown} or {other}")) {
            tracing::warn!(
                "records that are shown as `{}` may be `{}`: both follow a map in schema {}, which writers count \
                 differently",
                on_one_line(shown),
                on_one_line(other),
                decoded.id
            );
        }
    }

    fn warn(&mut self, record: &ConsumerRecord, side: Side, id: SchemaId, reason: &NotDecoded) {
        let is_absent = matches!(reason, NotDecoded::NoSchema(error) if matches!(**error, RegistryError::Absent));
        let is_expected = is_absent && self.plan.mode != DecodingMode::ForTerminal;
        if is_expected || self.warnings.len() == WARNINGS_MAX {
            return;
        }
        let kind = match reason {
            _ if reason.is_mismatch() || self.plan.mode == DecodingMode::Demanded => reason.to_string(),
            // A search may miss such a value although the registry has its schema.
            NotDecoded::NotRequested if side == Side::Value => reason.to_string(),
            // Binary data may look as if it named many schemas, and gets only one warning.
            _ => side.name().to_owned(),
        };
        if !self.warnings.insert(kind) {
            return;
        }
        let (name, ConsumerRecord { topic, partition, offset, .. }) = (side.name(), record);
        let advice = if is_absent { "; --schema-registry URL names another one" } else { "" };
        let text =
            format!("the {name} at offset {offset} of {topic}-{partition} is not decoded by schema {id}: {reason}");
        let end = if self.warnings.len() == WARNINGS_MAX { "; no further records are reported" } else { "" };
        // A closed stderr must not fail the command.
        let _ = writeln!(io::stderr(), "warning: {}{advice}{end}", on_one_line(&text));
    }

    /// Tells the user of `--decode` if the first record that names a schema can be decoded.
    async fn hint_once(&mut self, shown: FramedRecord<'_>) {
        let Some(framed) = shown.value.or(shown.key).filter(|framed| framed.id != SchemaId::Number(0)) else { return };
        let Some(registry) = self.for_hint.take() else { return };
        let mut decoder = Decoder::new(registry).with_patience(TIMEOUT_FOR_HINT);
        if decoder.load_and_decode(Side::Value, &framed).await.json.is_ok() {
            // A closed stderr must not fail the command.
            let _ = writeln!(io::stderr(), "hint: these records have a schema, and --decode prints them as JSON");
        }
    }
}

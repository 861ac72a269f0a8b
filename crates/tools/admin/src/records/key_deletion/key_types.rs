//! Refuses JSON that fits keys of several types. A topic may have a `CustomerKey` and an `OrderKey` that both decode to
//! `{"id":1}`, and the user means only one of them.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use schema::{Format, SchemaId};
use serde_json::Value;

use super::error::KeyDeletionError;
use super::search::StoredKey;
use super::wanted::WantedKey;
use crate::records::hex;
use crate::schemas::{Registry, RegistryError};

/// Fails if the `found` forms of one of `keys` have types with different names.
pub(super) async fn check(
    registry: &Registry,
    keys: &[WantedKey],
    found: &[StoredKey],
) -> Result<(), KeyDeletionError> {
    let mut names = HashMap::new();
    let mut forms: BTreeMap<usize, BTreeSet<(String, &[u8])>> = BTreeMap::new();
    // Deleted keys count too, or a repeated command would delete the key of the other type.
    for stored in found {
        let Some(decoded) = &stored.decoded else { continue };
        if let Entry::Vacant(entry) = names.entry(decoded.id) {
            entry.insert(type_name(registry, decoded.id).await?);
        }
        let Some(name) = decoded.message.as_ref().or(names[&decoded.id].as_ref()) else { continue };
        // A type stays the same if it moves to another namespace or package.
        let name = name.rsplit('.').next().unwrap_or(name);
        for &position in &stored.matches {
            forms.entry(position).or_default().insert((name.to_owned(), &stored.bytes));
        }
    }
    let is_mixed =
        |forms: &BTreeSet<(String, &[u8])>| forms.first().map(|one| &one.0) != forms.last().map(|one| &one.0);
    forms.into_iter().find(|(_, forms)| is_mixed(forms)).map_or(Ok(()), |(position, forms)| {
        let forms = forms.iter().map(|(name, bytes)| format!("{name} {}", hex::literal(bytes))).collect();
        Err(KeyDeletionError::SeveralTypes { key: keys[position].to_string(), forms })
    })
}

/// Returns the name of an Avro type or the title of a JSON Schema, which Confluent's `RecordNameStrategy` takes too.
async fn type_name(registry: &Registry, id: SchemaId) -> Result<Option<String>, RegistryError> {
    let schema = registry.by_id(id).await?;
    let field = if schema.format == Format::Avro { "name" } else { "title" };
    let parsed: Value = serde_json::from_str(&schema.text).unwrap_or_default();
    Ok(parsed[field].as_str().map(str::to_owned))
}

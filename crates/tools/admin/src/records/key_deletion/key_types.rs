//! Refuses a text that fits keys of several types. A topic may have the text `17` and the Long 17, or a `CustomerKey`
//! and an `OrderKey` that both decode to `{"id":1}`. The user may mean only one of them.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use schema::{Format, SchemaId};
use serde_json::Value;

use super::error::KeyDeletionError;
use super::search::StoredKey;
use super::wanted::WantedKey;
use crate::records::hex;
use crate::schemas::{Registry, RegistryError};

/// The type of a stored key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum KeyType {
    /// A type without a schema, such as `Long`.
    Plain(&'static str),
    /// A schema whose type has this name.
    Named(String),
    /// A schema whose type has no name, so that it may be any of the named ones.
    Unnamed,
}

/// Fails if the `found` forms of one of `keys` have different types.
pub(super) async fn check(
    registry: &Registry,
    keys: &[WantedKey],
    found: &[StoredKey],
) -> Result<(), KeyDeletionError> {
    let mut names = HashMap::new();
    let mut forms: BTreeMap<usize, BTreeSet<(KeyType, &[u8])>> = BTreeMap::new();
    // Deleted keys count too, or a repeated command would delete the key of the other type.
    for stored in found {
        let key_type = type_of(stored, registry, &mut names).await?;
        for &position in &stored.matches {
            forms.entry(position).or_default().insert((key_type.clone(), &stored.bytes));
        }
    }

    for (position, forms) in forms {
        if are_different(forms.iter().map(|(key_type, _)| key_type).collect()) {
            let forms = forms.iter().map(|(key_type, bytes)| format!("{} {}", key_type.name(), hex::literal(bytes)));
            return Err(KeyDeletionError::SeveralTypes { key: keys[position].to_string(), forms: forms.collect() });
        }
    }
    Ok(())
}

impl KeyType {
    fn name(&self) -> &str {
        match self {
            KeyType::Plain(name) => name,
            KeyType::Named(name) => name,
            KeyType::Unnamed => "with a schema",
        }
    }
}

fn are_different(mut types: BTreeSet<&KeyType>) -> bool {
    if types.iter().any(|key_type| matches!(key_type, KeyType::Named(_))) {
        types.remove(&KeyType::Unnamed);
    }
    types.len() > 1
}

/// Returns the type of `stored`. `names` caches the names of the schemas.
async fn type_of(
    stored: &StoredKey,
    registry: &Registry,
    names: &mut HashMap<SchemaId, Option<String>>,
) -> Result<KeyType, RegistryError> {
    let Some(decoded) = &stored.decoded else { return Ok(KeyType::Plain(stored.plain_type())) };
    if let Entry::Vacant(entry) = names.entry(decoded.id) {
        entry.insert(type_name(registry, decoded.id).await?);
    }

    let Some(name) = decoded.message.as_ref().or(names[&decoded.id].as_ref()) else { return Ok(KeyType::Unnamed) };
    // A type stays the same if it moves to another namespace or package.
    Ok(KeyType::Named(name.rsplit('.').next().unwrap_or(name).to_owned()))
}

/// Returns the name of an Avro type or the title of a JSON Schema, which Confluent's `RecordNameStrategy` takes too.
async fn type_name(registry: &Registry, id: SchemaId) -> Result<Option<String>, RegistryError> {
    let schema = registry.by_id(id).await?;
    let field = if schema.format == Format::Avro { "name" } else { "title" };
    let parsed: Value = serde_json::from_str(&schema.text).unwrap_or_default();
    Ok(parsed[field].as_str().map(str::to_owned))
}

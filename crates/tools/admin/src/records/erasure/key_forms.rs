//! Finds the bytes that the wanted keys may have in the files of a topic, also in records that no consumer gets.

use std::collections::{BTreeMap, BTreeSet};

use schema::Framed;
use serde_json::Value;

use crate::records::key_deletion::{StoredKey, WantedKey, is_same_json};
use crate::schemas::{Decoder, Encoder, Registry, RegistryError, Side};

/// Bytes for which the nodes search their files.
#[derive(Clone, Debug)]
pub struct KeyForm {
    /// The bytes of the key in a record.
    pub bytes: Vec<u8>,
    /// The positions of the wanted keys that these bytes stand for.
    pub matches: BTreeSet<usize>,
}

/// Returns the forms of `keys` in `topic`: those that were `found`, those without a schema, and those under each schema
/// of the topic's keys. Nodes compare only bytes, so no form is one of the `lookalikes` unless it was found.
pub(super) async fn forms(
    registry: &Registry,
    topic: &str,
    keys: &[WantedKey],
    found: &[StoredKey],
    lookalikes: &BTreeSet<Vec<u8>>,
) -> Result<Vec<KeyForm>, RegistryError> {
    let mut forms: BTreeMap<Vec<u8>, BTreeSet<usize>> = BTreeMap::new();
    for stored in found {
        forms.entry(stored.bytes.clone()).or_default().extend(&stored.matches);
    }

    let encoders = key_encoders(registry, topic, keys).await?;
    let mut decoder = Decoder::new(registry.clone());
    for (position, key) in keys.iter().enumerate() {
        let mut of_key = key.plain_forms();
        of_key.extend(key.usual_layouts().into_iter().map(String::into_bytes));
        if let Some(text) = key.text() {
            of_key.extend(encoded_forms(text, &encoders, &mut decoder).await);
        }
        for bytes in of_key.into_iter().filter(|bytes| !lookalikes.contains(bytes)) {
            forms.entry(bytes).or_default().insert(position);
        }
    }
    Ok(forms.into_iter().map(|(bytes, matches)| KeyForm { bytes, matches }).collect())
}

/// Returns an encoder for each version of the subject of the topic's keys; none if all `keys` are exact bytes.
async fn key_encoders(registry: &Registry, topic: &str, keys: &[WantedKey]) -> Result<Vec<Encoder>, RegistryError> {
    if keys.iter().all(|key| key.text().is_none()) {
        return Ok(Vec::new());
    }

    let subject = Side::Key.subject(topic);
    let versions = match registry.versions(&subject, true).await {
        Ok(versions) => versions,
        Err(error) if error.is_outage() => return Err(error),
        Err(_) => Vec::new(),
    };

    let mut encoders = Vec::new();
    for version in versions {
        encoders.push(Encoder::new(registry, &subject, Some(version), None).await?);
    }
    Ok(encoders)
}

/// Returns the bytes of `text` under each schema that it fits, as JSON or as the content of a string.
async fn encoded_forms(text: &str, encoders: &[Encoder], decoder: &mut Decoder) -> Vec<Vec<u8>> {
    let mut forms = Vec::new();
    for json in [text.to_owned(), Value::from(text).to_string()] {
        for bytes in encoders.iter().filter_map(|encoder| encoder.encode(&json).ok()) {
            let Some(framed) = Framed::of(&bytes, None) else { continue };
            let decoded = decoder.load_and_decode(Side::Key, &framed).await;
            // A default that the schema adds makes it another key.
            if decoded.json.is_ok_and(|decoded| is_same_json(&decoded, &json)) {
                forms.push(bytes);
            }
        }
    }
    forms
}

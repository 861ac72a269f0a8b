//! Erases keys from compacted topics: deletes them, has each replica compact at once, and has the nodes search their
//! files for the values (ADR 56).

mod places;
mod replicas;

use std::collections::BTreeSet;

use client::{Client, RequestError, Topic};
use schema::Framed;
use serde_json::Value;

use super::key_deletion::{self, KeyDeletion, KeyDeletionError, StoredKey, WantedKey, is_same_json};
use crate::schemas::{Decoder, Encoder, Registry, RegistryError, Side};
use crate::topics::configs::TopicConfigs;
use crate::topics::registry_topic::SchemaLoss;
pub use places::{Place, PlaceKind, other_places};
pub use replicas::{Obstacle, ReplicaErasure};

/// The result of searching one topic for the keys.
pub struct TopicSearch {
    /// The topic that was searched.
    pub topic: Topic,
    /// The stored forms of the keys, sorted by partition.
    pub found: Vec<StoredKey>,
    /// The way in which the keys can leave the topic.
    pub remedy: Remedy,
    /// The bytes for which the nodes search their files.
    pub forms: Vec<Vec<u8>>,
}

/// The way in which an erasure treats a topic.
pub enum Remedy {
    /// The erasure writes these tombstones, and compacts.
    Delete(KeyDeletion),
    /// The erasure only compacts, because the topic is a mirror that has copied the tombstones.
    Compact,
    /// Nothing changes, because the topic is not compacted, or a mirror whose source still has the keys.
    None,
}

impl TopicSearch {
    /// Searches all partitions of the topic `name` for `keys`, and changes nothing.
    ///
    /// # Errors
    /// The topic is one of the cluster's own, or a part of it can't be searched.
    pub async fn run(
        client: &Client,
        registry: &Registry,
        name: &str,
        keys: &[WantedKey],
    ) -> Result<TopicSearch, KeyDeletionError> {
        let (admin, mut reader) = (client.admin(), client.batch_reader(name, key_deletion::READER).await?);
        let topic = reader.topic().clone();
        if topic.is_internal {
            return Err(KeyDeletionError::Internal(topic.name));
        }
        SchemaLoss::DeletedRecords.refuse(&admin, &[name]).await?;
        let configs = admin.describe_topic_configs(&[name]).await?.remove(0).1.map_err(RequestError::from)?;
        let configs = TopicConfigs(&configs);
        if configs.is_compacted() && !configs.is_mirror() {
            let deletion = KeyDeletion::plan(client, registry, name, keys).await?;
            let (topic, found) = (deletion.topic().clone(), deletion.found.clone());
            let forms = forms(registry, name, keys, &found).await?;
            return Ok(TopicSearch { topic, found, remedy: Remedy::Delete(deletion), forms });
        }
        let found = key_deletion::find(&mut reader, registry, keys).await?;
        let has_tombstones = configs.is_compacted() && found.iter().all(|stored| stored.is_deleted);
        let (remedy, forms) = match has_tombstones {
            true => (Remedy::Compact, forms(registry, name, keys, &found).await?),
            false => (Remedy::None, Vec::new()),
        };
        Ok(TopicSearch { topic, found, remedy, forms })
    }
}

/// Returns the bytes that `keys` may have in the files of `topic`, also in records that no consumer gets: those that
/// were `found`, the given ones, and those under each schema of the topic's keys.
async fn forms(
    registry: &Registry,
    topic: &str,
    keys: &[WantedKey],
    found: &[StoredKey],
) -> Result<Vec<Vec<u8>>, RegistryError> {
    let given = keys.iter().map(|(WantedKey::Text(bytes) | WantedKey::Bytes(bytes))| bytes);
    let mut all: BTreeSet<_> = given.chain(found.iter().map(|stored| &stored.bytes)).cloned().collect();
    let texts =
        keys.iter().filter_map(|key| if let WantedKey::Text(text) = key { str::from_utf8(text).ok() } else { None });
    let jsons: Vec<String> = texts.flat_map(|text| [text.to_owned(), Value::from(text).to_string()]).collect();
    let (subject, mut decoder) = (Side::Key.subject(topic), Decoder::new(registry.clone()));
    let versions = match jsons.is_empty() {
        true => Vec::new(),
        false => registry
            .versions(&subject, true)
            .await
            .or_else(|error| if error.is_outage() { Err(error) } else { Ok(Vec::new()) })?,
    };
    for version in versions {
        let encoder = Encoder::new(registry, &subject, Some(version), None).await?;
        for (json, bytes) in jsons.iter().filter_map(|json| Some((json, encoder.encode(json).ok()?))) {
            let Some(framed) = Framed::of(&bytes, None) else { continue };
            // A default that the schema adds makes it another key.
            if decoder.load_and_decode(Side::Key, &framed).await.json.is_ok_and(|decoded| is_same_json(&decoded, json))
            {
                all.insert(bytes);
            }
        }
    }
    Ok(all.into_iter().collect())
}

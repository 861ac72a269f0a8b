//! Erases keys from compacted topics: deletes them, has each replica compact at once, and has the nodes search their
//! files for the values (ADR 56).

mod key_forms;
mod places;
mod replicas;
mod results;

use client::{Client, RequestError, Topic};

use super::key_deletion::{self, KeyDeletion, KeyDeletionError, StoredKey, WantedKey};
use crate::schemas::Registry;
use crate::topics::configs::TopicConfigs;
use crate::topics::registry_topic::SchemaLoss;
pub use key_forms::KeyForm;
use key_forms::forms;
pub use places::{Place, PlaceKind, other_places};
pub use replicas::{Obstacle, ReplicaErasure};
pub use results::{TOPIC, results, unfinished};

/// The result of searching one topic for the keys.
pub struct TopicSearch {
    /// The topic that was searched.
    pub topic: Topic,
    /// The stored forms of the keys, sorted by partition.
    pub found: Vec<StoredKey>,
    /// The way in which the keys can leave the topic.
    pub remedy: Remedy,
    /// The bytes for which the nodes search their files.
    pub forms: Vec<KeyForm>,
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
            let topic = deletion.topic().clone();
            let found = deletion.found.clone();
            let forms = forms(registry, name, keys, &found, &deletion.lookalikes).await?;
            return Ok(TopicSearch { topic, found, remedy: Remedy::Delete(deletion), forms });
        }

        let key_deletion::FoundKeys { stored: found, lookalikes } =
            key_deletion::find(&mut reader, registry, keys).await?;
        let has_tombstones = configs.is_compacted() && found.iter().all(|stored| stored.is_deleted);
        if !has_tombstones {
            return Ok(TopicSearch { topic, found, remedy: Remedy::None, forms: Vec::new() });
        }
        let forms = forms(registry, name, keys, &found, &lookalikes).await?;
        Ok(TopicSearch { topic, found, remedy: Remedy::Compact, forms })
    }
}

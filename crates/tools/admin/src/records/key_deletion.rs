//! Deletes keys from a compacted topic.
//!
//! Compaction removes a record only for a later one with the same bytes as its key, in the same partition. Neither
//! follows from a key as people know it: producers hash in different ways, topics get more partitions, and one value
//! has other bytes under each schema id. So a deletion reads the whole topic, and copies both from the records.

mod error;
mod json_text;
mod key_types;
mod search;
mod wanted;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::{
    Admin, BatchReader, BatchReaderConfig, BoxedFuture, Client, Delivered, ErrorCode, Header, Isolation, OffsetSpec,
    Operation, Producer, ProducerRecord, Refusal, RequestError, SendError, Topic, TopicConfig,
};

use crate::results::{ItemResult, Results};
use crate::schemas::{Registry, Side};
use crate::topics::configs::{TopicConfigs, span};
use crate::topics::registry_topic::SchemaLoss;
pub use error::KeyDeletionError;
pub use json_text::is_same_json;
pub(super) use search::FoundKeys;
pub use search::StoredKey;
pub use wanted::WantedKey;

/// The settings of the search. It reads open and aborted transactions too, because most consumers do.
pub(super) const READER: BatchReaderConfig = BatchReaderConfig {
    isolation: Isolation::ReadUncommitted,
    timeout: Duration::from_secs(20),
    retry_time: Duration::from_secs(5),
};

/// The plan to delete keys from one topic.
#[derive(Debug)]
pub struct KeyDeletion {
    topic: Topic,
    /// The stored forms of the keys, sorted by partition.
    pub found: Vec<StoredKey>,
    /// The bytes of other keys that would be wanted ones without their schemas.
    pub(super) lookalikes: BTreeSet<Vec<u8>>,
    /// The keys that no record has.
    pub missing: Vec<WantedKey>,
    /// Sentences on the time at which the tombstones take effect; none if no tombstone is needed.
    pub notes: Vec<String>,
}

impl KeyDeletion {
    /// Searches all partitions of `topic` for `keys`, and changes nothing. Safe to cancel.
    ///
    /// # Errors
    /// Tombstones can't delete from the topic, or a part of it can't be searched.
    pub fn plan<'a>(
        client: &'a Client,
        registry: &'a Registry,
        topic: &'a str,
        keys: &'a [WantedKey],
    ) -> BoxedFuture<'a, Result<KeyDeletion, KeyDeletionError>> {
        Box::pin(async move {
            let (admin, mut reader) = (client.admin(), client.batch_reader(topic, READER).await?);
            let topic = reader.topic().clone();
            check_access(&admin, &topic).await?;
            let configs = visible_configs(&admin, &topic.name).await?;
            let configs = configs.as_deref().map(TopicConfigs);
            configs.map_or(Ok(()), |configs| check_configs(&topic.name, configs))?;
            let FoundKeys { stored: found, lookalikes } = find(&mut reader, registry, keys).await?;
            let matched: BTreeSet<usize> = found.iter().flat_map(|stored| &stored.matches).copied().collect();
            let missing = keys.iter().enumerate().filter(|(index, _)| !matched.contains(index));
            let missing = missing.map(|(_, key)| key.clone()).collect();
            let mut plan = KeyDeletion { topic, found, lookalikes, missing, notes: Vec::new() };
            if plan.live().next().is_some() {
                plan.notes = plan.open_transactions(client).await?;
                plan.notes.push(compaction_note(configs));
            }
            Ok(plan)
        })
    }

    /// Returns the topic that was searched.
    pub fn topic(&self) -> &Topic {
        &self.topic
    }

    /// Returns the stored keys that need a tombstone.
    pub fn live(&self) -> impl Iterator<Item = &StoredKey> {
        self.found.iter().filter(|stored| !stored.is_deleted)
    }

    /// Returns a failure for each key that no record has.
    pub fn missing_keys(&self) -> Results {
        let topic = &self.topic.name;
        let missing = self.missing.iter();
        missing.map(|key| ItemResult::not_found("key", key, format!("topic `{topic}` has no key `{key}`"))).collect()
    }

    /// Returns the result for each of `keys` that a record has. `written` is what [`KeyDeletion::apply`] has returned.
    pub fn results(&self, keys: &[WantedKey], written: &[Result<Delivered, SendError>]) -> Results {
        let mut by_position = BTreeMap::new();
        for position in self.found.iter().flat_map(|stored| &stored.matches) {
            by_position.insert(*position, ItemResult::done("key", &keys[*position]));
        }

        for (stored, result) in self.live().zip(written) {
            let Err(error) = result else { continue };
            for position in &stored.matches {
                let key = &keys[*position];
                let reason = format!("key `{key}` may remain in partition {}: {error}", stored.partition);
                by_position.insert(*position, ItemResult::left("key", key, reason));
            }
        }
        by_position.into_values().collect()
    }

    /// Writes the tombstones, and returns the result for each of [`KeyDeletion::live`].
    ///
    /// # Errors
    /// The topic is no longer the one that was searched. Nothing was written.
    pub async fn apply(
        &self,
        admin: &Admin,
        producer: &Producer,
    ) -> Result<Vec<Result<Delivered, SendError>>, KeyDeletionError> {
        let name = self.topic.name.as_str();
        // A producer would create a missing topic.
        for (_, topic) in admin.describe_topics(&[name]).await? {
            if topic.map_err(RequestError::from)?.id != self.topic.id {
                return Err(KeyDeletionError::Recreated(name.to_owned()));
            }
        }
        let mut deliveries = Vec::new();
        for stored in self.live() {
            // Without the header, consumers could not decode the key of the tombstone.
            let header = |id| Header { key: Side::Key.header().as_bytes(), value: Some(id) };
            let headers = Vec::from_iter(stored.schema_header.as_deref().map(header));
            let record = ProducerRecord::to(name).partition(stored.partition).key(&stored.bytes);
            deliveries.push(producer.send(ProducerRecord { headers: &headers, ..record }).await);
        }
        producer.end_batches(name);
        let mut results = Vec::new();
        for delivery in deliveries {
            results.push(async { delivery?.await }.await);
        }
        Ok(results)
    }

    /// Returns a note for each partition in which an open transaction holds a tombstone back. The tombstone still
    /// deletes the key, because it follows the records that the transaction has written so far.
    async fn open_transactions(&self, client: &Client) -> Result<Vec<String>, KeyDeletionError> {
        let config = BatchReaderConfig { isolation: Isolation::ReadCommitted, ..READER };
        let mut reader = client.batch_reader(&self.topic.name, config).await?;
        let partitions = Vec::from_iter(self.live().map(|stored| stored.partition).collect::<BTreeSet<_>>());
        // In this order, so that a record that arrives between both doesn't look like an open transaction.
        let ends = reader.high_watermarks(&partitions).await;
        let stable = reader.offsets(&partitions, OffsetSpec::Latest).await;
        let mut notes = Vec::new();
        for ((partition, end), stable) in partitions.iter().zip(ends).zip(stable) {
            let end = end.map_err(KeyDeletionError::Unread)?;
            if let Some(since) = stable.map_err(KeyDeletionError::Unread)?.filter(|&stable| Some(stable) < end) {
                notes.push(format!(
                    "partition {partition} has an open transaction from offset {since}: compaction and consumers of \
                     committed records reach the tombstone only after it has ended; see `ottla txn list`"
                ));
            }
        }
        Ok(notes)
    }
}

/// Returns the stored forms of `keys` in the topic of `reader`.
pub(super) async fn find(
    reader: &mut BatchReader,
    registry: &Registry,
    keys: &[WantedKey],
) -> Result<FoundKeys, KeyDeletionError> {
    let found = search::find(reader, registry, keys).await?;
    key_types::check(registry, keys, &found.stored).await.map(|()| found)
}

/// Refuses the topics that the cluster itself writes, and a user who may not read or write.
async fn check_access(admin: &Admin, topic: &Topic) -> Result<(), KeyDeletionError> {
    let names = [topic.name.as_str()];
    if topic.is_internal {
        return Err(KeyDeletionError::Internal(topic.name.clone()));
    }
    for (operation, verb) in [(Operation::Read, "reading"), (Operation::Write, "writing to")] {
        if !admin.unauthorized_topics(&names, operation).await?.is_empty() {
            let (subject, code) = (format!("{verb} topic `{}`", topic.name), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
            return Err(RequestError::from(Refusal { subject, code, message: None }).into());
        }
    }
    Ok(SchemaLoss::DeletedRecords.refuse(admin, &names).await?)
}

/// Returns the configs of `topic`; `None` if the user may not see them. Writing a tombstone needs no such permission.
async fn visible_configs(admin: &Admin, topic: &str) -> Result<Option<Vec<TopicConfig>>, RequestError> {
    match admin.describe_topic_configs(&[topic]).await?.pop() {
        Some((_, Err(refusal))) if refusal.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED => Ok(None),
        described => Ok(described.map(|(_, configs)| configs).transpose()?),
    }
}

fn check_configs(topic: &str, configs: TopicConfigs<'_>) -> Result<(), KeyDeletionError> {
    if !configs.is_compacted() {
        Err(KeyDeletionError::NotCompacted(topic.to_owned()))
    } else if configs.is_mirror() {
        Err(KeyDeletionError::Mirror(topic.to_owned()))
    } else if configs.is_being_restored() {
        Err(KeyDeletionError::BeingRestored(topic.to_owned()))
    } else {
        Ok(())
    }
}

/// Returns the note on the time for which the records of a deleted key stay.
fn compaction_note(configs: Option<TopicConfigs<'_>>) -> String {
    let Some(configs) = configs else {
        return "the older records are removed only if the topic is compacted, which is unknown without the permission \
                DescribeConfigs"
            .to_owned();
    };
    let lag = configs.value("max.compaction.lag.ms").parse::<u64>().ok().filter(|&lag| lag < i64::MAX.unsigned_abs());
    let limit = match lag {
        Some(lag) => format!("which is due within {}", span(lag)),
        None => "which has no deadline without `max.compaction.lag.ms`".to_owned(),
    };
    format!("the older records stay readable until compaction, {limit}")
}

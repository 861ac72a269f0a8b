//! The state of tiered storage, and topics that only its store has. Only Ottla has these requests.

use std::ops::Range;
use std::time::Duration;

use record::{Offset, PartitionIndex, Timestamp, Uuid};
use wire::ApiKey;
use wire::messages::attach_topic::{AttachTopicRequest, AttachTopicResponse};
use wire::messages::copy_topic::CopyConfig;
use wire::messages::describe_tiering::{self, DescribeTieringRequest, DescribeTieringResponse};

use crate::{Address, Admin, Refusal, RequestError};

const SUBJECT: &str = "tiered storage";
/// The time that a broker may take for its requests to the store.
const STORE_TIME: Duration = Duration::from_secs(10 * 60);

/// The state of tiered storage on one broker.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TieringStatus {
    /// The URL or the path of the store.
    pub store: String,
    /// The reason why the broker can't use the store.
    pub store_problem: Option<String>,
    /// The broker's replicas of tiered partitions.
    pub replicas: Vec<TieredReplica>,
    /// The names of the deleted or no longer tiered topics whose objects are still in the store.
    pub pending_removals: Vec<String>,
}

/// One replica of a tiered partition. A follower's figures about the store may be outdated.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TieredReplica {
    /// The name of the topic.
    pub topic: String,
    /// The number of the partition.
    pub partition: PartitionIndex,
    /// `true` if the replica serves clients as the leader.
    pub is_leader: bool,
    /// `false` until the replica has read the manifest. The figures about the store may be too low until then.
    pub is_known: bool,
    /// The log start offset.
    pub earliest: Offset,
    /// The first offset on the broker's disk.
    pub earliest_local: Offset,
    /// The offset after the last uploaded record.
    pub uploaded_end: Offset,
    /// The log end offset.
    pub latest: Offset,
    /// The size of the records on the broker's disk.
    pub local_bytes: u64,
    /// The size of the records in the store.
    pub remote_bytes: u64,
    /// The size of the records that are not uploaded.
    pub pending_bytes: u64,
    /// The timestamp of the first batch that is not uploaded.
    pub oldest_pending: Option<Timestamp>,
    /// The size of the records that a fork or an attached topic has not copied from its source yet.
    pub borrowed_bytes: u64,
    /// `true` if the topic has `ottla.tier.download`, and the replica has all records on its disk.
    pub is_downloaded: bool,
    /// The reason why uploads, deletions or reads fail.
    pub problem: Option<String>,
}

/// The objects of one topic in the store, of this cluster or of another one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredTopic {
    /// The id of the cluster and that of the remote log, which make the prefix of the objects.
    pub ids: (Uuid, Uuid),
    /// The name in the manifests; empty if none can be read.
    pub name: String,
    /// The number of partitions.
    pub partitions: u32,
    /// The size of the records.
    pub bytes: u64,
    /// The largest timestamp of the records.
    pub newest: Option<Timestamp>,
    /// The use that this cluster makes of the objects: `in use`, `deleted`, `unknown` or `other cluster`.
    pub state: String,
}

/// A topic to create from the objects of a [`StoredTopic`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attachment {
    /// The [`StoredTopic::ids`] of the source.
    pub source: (Uuid, Uuid),
    /// The name of the new topic.
    pub name: String,
    /// The number of replicas; `None` for the cluster's default.
    pub replication_factor: Option<i16>,
    /// The configs in which the new topic differs from the stored one.
    pub configs: Vec<(String, String)>,
}

impl Admin {
    /// Returns the state of tiered storage on the broker at `address`, for one topic or for all.
    ///
    /// # Errors
    /// The broker refused, did not respond, or has no tiered storage.
    pub async fn describe_tiering(
        &self,
        address: &Address,
        topic: Option<&str>,
    ) -> Result<TieringStatus, RequestError> {
        let frame =
            self.client.call_own(address, &DescribeTieringRequest { topic, lists_store: false }, SUBJECT).await?;
        let response = frame.read::<DescribeTieringResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || SUBJECT.to_owned())?;
        Ok(TieringStatus {
            store: response.store.to_owned(),
            store_problem: response.store_problem.map(str::to_owned),
            replicas: response.replicas.iter().map(replica).collect(),
            pending_removals: response.pending_removals.iter().map(str::to_owned).collect(),
        })
    }

    /// Returns the topics of all clusters in the brokers' store.
    ///
    /// # Errors
    /// The broker refused, did not respond, or can't read its store.
    pub async fn list_stored_topics(&self) -> Result<Vec<StoredTopic>, RequestError> {
        self.check_tiering().await?;
        let frame = self.call_own(&DescribeTieringRequest { topic: None, lists_store: true }, STORE_TIME).await?;
        let response = frame.read::<DescribeTieringResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || "the topics in the store".to_owned())?;
        let topics = response.stored_topics.iter().map(|topic| StoredTopic {
            ids: (topic.cluster_id, topic.remote_log_id),
            name: topic.name.to_owned(),
            partitions: topic.partitions.try_into().unwrap_or(0),
            bytes: topic.bytes.try_into().unwrap_or(0),
            newest: timestamp(topic.newest_timestamp),
            state: topic.state.to_owned(),
        });
        Ok(topics.collect())
    }

    /// Creates a topic with the records of a stored one, at their offsets. Returns the offsets of each partition.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response the topic may exist.
    pub async fn attach_topic(&self, attachment: &Attachment) -> Result<Vec<Range<Offset>>, RequestError> {
        self.check_tiering().await?;
        let request = AttachTopicRequest {
            cluster_id: attachment.source.0,
            remote_log_id: attachment.source.1,
            name: &attachment.name,
            replication_factor: attachment.replication_factor.unwrap_or(-1),
            configs: attachment.configs.iter().map(|(name, value)| CopyConfig { name, value }).collect(),
        };
        let frame = self.call_own(&request, STORE_TIME).await?;
        let response = frame.read::<AttachTopicResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || format!("topic `{}`", attachment.name))?;
        Ok(response.partitions.iter().map(|one| Offset(one.log_start_offset)..Offset(one.log_end_offset)).collect())
    }

    async fn check_tiering(&self) -> Result<(), RequestError> {
        let address = self.client.any_connection().await?.address().clone();
        self.client.check_own_api(&address, ApiKey::DESCRIBE_TIERING, SUBJECT).await
    }
}

fn replica(replica: describe_tiering::TieredReplica<'_>) -> TieredReplica {
    let size = |bytes: i64| bytes.try_into().unwrap_or(0);
    TieredReplica {
        topic: replica.topic.to_owned(),
        partition: PartitionIndex(replica.partition_index),
        is_leader: replica.is_leader,
        is_known: replica.is_known,
        earliest: Offset(replica.log_start_offset),
        earliest_local: Offset(replica.local_start_offset),
        uploaded_end: Offset(replica.uploaded_end_offset),
        latest: Offset(replica.log_end_offset),
        local_bytes: size(replica.local_bytes),
        remote_bytes: size(replica.remote_bytes),
        pending_bytes: size(replica.pending_bytes),
        oldest_pending: timestamp(replica.pending_timestamp),
        borrowed_bytes: size(replica.borrowed_bytes),
        is_downloaded: replica.is_downloaded,
        problem: replica.problem.map(str::to_owned),
    }
}

fn timestamp(ms: i64) -> Option<Timestamp> {
    (ms >= 0).then_some(Timestamp(ms))
}

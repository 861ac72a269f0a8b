//! Administration of topics, groups, configs, ACLs and records, and descriptions of the cluster.

mod acls;
mod authorized_operations;
mod backup;
mod balance;
mod clients;
mod configs;
mod create_partitions;
mod delete_records;
mod deleted_topics;
mod events;
mod features;
mod fork_and_undelete;
mod groups;
mod log_sizes;
mod nodes;
mod offset_lookup;
mod quorum;
mod quotas;
mod reassignments;
mod registry_topic;
mod replica_sizes_and_lag;
mod scram_users;
mod tiering;
mod topic_configs;
mod transactions;

use wire::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};

pub use acls::{AccessDecision, AccessQuestion};
pub use backup::links;
pub use backup::{
    BACKUP_GROUP, BatchRange, BatchTransfer, CommittedBatches, FetchedBatches, HAS_OFFSETS, IdentifiedPartition,
    LAST_COMPLETE_BACKUP, ScramCredential, UNFINISHED_RESTORE,
};
pub use balance::{
    BalanceError, BalanceGoal, BalanceObstacle, BalancePlan, BalanceProgress, BalanceRun, BalancerAction, BalancerMove,
    BalancerStatus, DEFAULT_COPY_RATE, MoveReason, NodeShare, PlannedMove,
};
pub use clients::{
    ClientActivity, ClientConnection, ClientFilter, ClientIdentity, ClientLoad, ClientMonitor, ClosedConnection,
    ConnectionFailure, ConnectionRates, ConnectionTotals, GroupLoad, NodeCoverage, TopicLoad, TopicRates, TopicUse,
    UnknownClients,
};
pub use clients::{RefusedAttempt, RefusedAttempts, RefusedStep};
pub use configs::{Config, ConfigOrigin, ConfigResource};
pub use delete_records::DeleteBefore;
pub use deleted_topics::{DeletedTopic, KeptReplicas};
pub use events::{ClusterEvent, ClusterEvents, EventFilter};
pub use features::Features;
pub use fork_and_undelete::{CopiedPartition, CopiedTopic, TopicCopy};
pub use groups::{
    AnyGroup, GroupDescription, GroupHappening, GroupListing, GroupMember, LagTrend, MemberToRemove, PartitionLag,
    SharePartitionLag, StreamsApplication, StreamsMember, StreamsTask, Subtopology, UnreadRecords,
};
pub use log_sizes::{CachedLog, LogDescription, LogReads};
pub use nodes::{
    AdoptedPartition, Adoption, BrokenLink, HistoryStep, Latencies, NodeHistory, StandingGroup, Standstill, StrayLog,
    TopicThroughput,
};
pub use nodes::{
    DroppedJobs, NodeDescription, NodeStatus, OverriddenSetting, RecordLoss, RecordLossKind, RegisteredBroker,
    StalledDisk, StopBlocker,
};
pub use nodes::{ErasureProgress, UnerasedReplica};
pub use nodes::{Salvage, SalvageLoss, SalvageState, SalvagedResult, TransactionAtLoss};
pub use offset_lookup::{OffsetFound, OffsetSpec};
pub use quorum::{Quorum, QuorumReplica};
pub use quotas::{QuotaOwner, Quotas};
pub use reassignments::Reassignment;
pub use replica_sizes_and_lag::{Follower, LogCompaction, LogDirSpace, Replica};
pub use scram_users::{ScramCredentialInfo, ScramUser};
pub use tiering::{Attachment, StoredTopic, TieredReplica, TieringStatus};
pub use topic_configs::{ConfigSource, TopicConfig};
pub use transactions::{OpenTransaction, TransactionDescription, TransactionListing};

use crate::{Broker, Client, Cluster, Outcomes, Refusal, RequestError, Topic};

/// A client for administration requests: about topics, groups, configs, ACLs, records and the cluster. Clones are
/// cheap.
#[derive(Clone)]
pub struct Admin {
    client: Client,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    /// The name of the topic to create.
    pub name: String,
    /// The number of partitions of the new topic; `None` for the broker's default.
    pub partitions: Option<i32>,
    /// The number of replicas of each partition; `None` for the broker's default.
    pub replication_factor: Option<i16>,
    /// The configs of the new topic that differ from the defaults, under Kafka's keys.
    pub configs: Vec<(String, String)>,
}

impl NewTopic {
    /// Creates the description of a topic to create, with the broker's default for all settings.
    pub fn new(name: impl Into<String>) -> NewTopic {
        NewTopic { name: name.into(), partitions: None, replication_factor: None, configs: Vec::new() }
    }
}

/// A topic that was just created (KIP-525). Values are `None` if the client may not describe the topic's configs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CreatedTopic {
    /// The number of partitions.
    pub partitions: Option<u32>,
    /// The number of replicas of each partition.
    pub replication_factor: Option<u16>,
    /// The value of `min.insync.replicas` that applies to the topic.
    pub min_insync_replicas: Option<u32>,
    /// The value of `retention.ms` that applies to the topic.
    pub retention_ms: Option<i64>,
}

impl CreatedTopic {
    fn from_wire(topic: &CreatableTopicResult<'_>) -> CreatedTopic {
        let value = |key| Some(topic.configs.iter().flatten().find(|config| config.name == key)?.value?.trim());
        CreatedTopic {
            partitions: u32::try_from(topic.num_partitions).ok(),
            replication_factor: u16::try_from(topic.replication_factor).ok(),
            min_insync_replicas: value("min.insync.replicas").and_then(|min| min.parse().ok()),
            retention_ms: value("retention.ms").and_then(|ms| ms.parse().ok()),
        }
    }
}

impl Client {
    /// Returns a client for administration that shares the connections of this client.
    pub fn admin(&self) -> Admin {
        Admin::new(self.clone())
    }
}

impl Admin {
    pub(crate) fn new(client: Client) -> Admin {
        Admin { client }
    }

    /// Returns a client that sends to `broker` all requests that any broker could take. It shows whether that broker
    /// has learned of a change.
    pub fn through_broker(&self, broker: &Broker) -> Admin {
        Admin::new(self.client.pinned(&broker.address))
    }

    /// Creates topics. Each has a result of its own.
    ///
    /// # Errors
    /// The broker did not respond. Some of the topics may have been created.
    pub async fn create_topics(&self, topics: &[NewTopic]) -> Result<Outcomes<String, ()>, RequestError> {
        let outcomes = self.create_and_describe_topics(topics).await?.into_iter();
        Ok(outcomes.map(|(name, outcome)| (name, outcome.map(drop))).collect())
    }

    /// Creates topics like [`Admin::create_topics`], and returns the values that the cluster has chosen for each.
    ///
    /// # Errors
    /// The broker did not respond. Some of the topics may have been created.
    pub async fn create_and_describe_topics(
        &self,
        topics: &[NewTopic],
    ) -> Result<Outcomes<String, CreatedTopic>, RequestError> {
        self.send_new_topics(topics, false).await
    }

    /// Returns what [`Admin::create_and_describe_topics`] would return, and creates nothing.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn validate_topics(&self, topics: &[NewTopic]) -> Result<Outcomes<String, CreatedTopic>, RequestError> {
        self.send_new_topics(topics, true).await
    }

    async fn send_new_topics(
        &self,
        topics: &[NewTopic],
        validate_only: bool,
    ) -> Result<Outcomes<String, CreatedTopic>, RequestError> {
        let request = CreateTopicsRequest {
            user: "",
            topics: topics.iter().map(creatable).collect(),
            timeout_ms: self.timeout_ms(),
            validate_only,
        };
        // The request is not repeated when the connection ends, because the topics may exist already.
        let frame = self.client.any_connection().await?.call(&request).await?;
        let response = frame.read::<CreateTopicsResponse<'_>>()?;
        let created = |topic: CreatableTopicResult<'_>| {
            let (name, checked) = outcome(topic.name, topic.error_code, topic.error_message);
            (name, checked.map(|()| CreatedTopic::from_wire(&topic)))
        };
        Ok(response.topics.iter().map(created).collect())
    }

    /// Deletes topics with their records. Each has a result of its own.
    ///
    /// # Errors
    /// The broker did not respond. Some of the topics may have been deleted.
    pub async fn delete_topics(&self, topics: &[&str]) -> Result<Outcomes<String, ()>, RequestError> {
        let outcomes = self.delete_and_identify_topics(topics).await?.into_iter();
        Ok(outcomes.map(|(name, outcome)| (name, outcome.map(drop))).collect())
    }

    /// Returns all topics, sorted by name.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn list_topics(&self) -> Result<Vec<Topic>, RequestError> {
        let answered = self.client.metadata(None, false).await?;
        let mut topics: Vec<Topic> = answered.topics.into_iter().filter_map(|(_, topic)| topic.ok()).collect();
        topics.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        Ok(topics)
    }

    /// Returns the metadata of these topics. A missing topic is not created.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn describe_topics(&self, topics: &[&str]) -> Result<Outcomes<String, Topic>, RequestError> {
        Ok(self.client.ready_metadata(Some(topics), false).await?.topics)
    }

    /// Returns the id and the brokers of the cluster.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn describe_cluster(&self) -> Result<Cluster, RequestError> {
        Ok(self.client.metadata(Some(&[]), false).await?.cluster)
    }

    fn timeout_ms(&self) -> i32 {
        i32::try_from(self.client.config().request_timeout.as_millis()).unwrap_or(i32::MAX)
    }
}

fn creatable(topic: &NewTopic) -> CreatableTopic<'_> {
    CreatableTopic {
        name: &topic.name,
        num_partitions: topic.partitions.unwrap_or(-1),
        replication_factor: topic.replication_factor.unwrap_or(-1),
        configs: topic.configs.iter().map(|(name, value)| CreatableTopicConfig { name, value: Some(value) }).collect(),
        ..CreatableTopic::default()
    }
}

fn outcome(name: &str, code: wire::ErrorCode, message: Option<&str>) -> (String, Result<(), Refusal>) {
    (name.to_owned(), Refusal::check_with(code, message, || format!("topic `{name}`")))
}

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
mod features;
mod fork_and_undelete;
mod groups;
mod log_sizes;
mod node_status;
mod nodes;
mod quorum;
mod quotas;
mod reassignments;
mod replica_sizes_and_lag;
mod scram_users;
mod stop_safety;
mod topic_configs;
mod transactions;

use std::collections::BTreeMap;
use std::time::Duration;

use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp};
use tokio::time::Instant;
use wire::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use wire::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};

pub use acls::{AccessDecision, AccessQuestion};
pub use backup::{
    BatchRange, BatchTransfer, CommittedBatches, FetchedBatches, IdentifiedPartition, ScramCredential,
    UNFINISHED_RESTORE,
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
pub use configs::{Config, ConfigOrigin, ConfigResource};
pub use delete_records::DeleteBefore;
pub use deleted_topics::DeletedTopic;
pub use features::Features;
pub use fork_and_undelete::{CopiedPartition, CopiedTopic, TopicCopy};
pub use groups::{
    AnyGroup, GroupDescription, GroupHappening, GroupListing, GroupMember, LagTrend, MemberToRemove, PartitionLag,
    SharePartitionLag, StreamsApplication, StreamsMember, StreamsTask, Subtopology, UnreadRecords,
};
pub use log_sizes::{CachedLog, LogDescription, LogReads};
pub use node_status::{NodeDescription, NodeStatus, OverriddenSetting};
pub use nodes::RegisteredBroker;
pub use quorum::{Quorum, QuorumReplica};
pub use quotas::{QuotaOwner, Quotas};
pub use reassignments::Reassignment;
pub use replica_sizes_and_lag::{Follower, LogCompaction, LogDirSpace, Replica};
pub use scram_users::{ScramCredentialInfo, ScramUser};
pub use stop_safety::StopBlocker;
pub use topic_configs::{ConfigSource, TopicConfig};
pub use transactions::{OpenTransaction, TransactionDescription, TransactionListing};

use crate::boxed_future::BoxedFuture;
use crate::topic_partition::{no_leader, no_such_partition};
use crate::{CallError, Client, Cluster, Isolation, Outcomes, Refusal, RequestError, Topic, TopicPartition};

/// The time after which a lookup of offsets checks whether it waits for an unfinished restore. An election is usually
/// over by then, and all brokers know of a restore that has just finished.
const RESTORE_CHECK_AFTER: Duration = Duration::from_secs(1);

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
}

impl CreatedTopic {
    fn from_wire(topic: &CreatableTopicResult<'_>) -> CreatedTopic {
        let min = topic.configs.iter().flatten().find(|config| config.name == "min.insync.replicas");
        CreatedTopic {
            partitions: u32::try_from(topic.num_partitions).ok(),
            replication_factor: u16::try_from(topic.replication_factor).ok(),
            min_insync_replicas: min.and_then(|config| config.value?.trim().parse().ok()),
        }
    }
}

/// The kind of offset that [`Admin::list_offsets`] looks up in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The first offset of the partition.
    Earliest,
    /// The offset that the next record will get.
    Latest,
    /// The offset of the record with the highest timestamp (KIP-734).
    MaxTimestamp,
    /// The offset of the first record with this timestamp or a later one.
    At(Timestamp),
}

impl OffsetSpec {
    fn timestamp(self) -> i64 {
        match self {
            OffsetSpec::Earliest => -2,
            OffsetSpec::Latest => -1,
            OffsetSpec::MaxTimestamp => -3,
            OffsetSpec::At(timestamp) => timestamp.0,
        }
    }
}

/// The result of looking up an offset by a timestamp, or at an end of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetFound {
    /// The offset that was looked up; `None` if no record matches the timestamp.
    pub offset: Option<Offset>,
    /// The timestamp of the record at the offset; [`Timestamp::NONE`] unless the lookup was by time.
    pub timestamp: Timestamp,
    /// The leader epoch of the record at the offset.
    pub leader_epoch: LeaderEpoch,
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
        let request = CreateTopicsRequest {
            topics: topics.iter().map(creatable).collect(),
            timeout_ms: self.timeout_ms(),
            validate_only: false,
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

    /// Looks up one offset for each entry of `wanted`. A partition may occur more than once. Waits for partitions whose
    /// leader moves or is being elected, but not for a topic that is known to have an unfinished restore.
    ///
    /// # Errors
    /// A broker did not respond, or a topic or partition does not exist.
    pub async fn list_offsets(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
    ) -> Result<Outcomes<TopicPartition, OffsetFound>, RequestError> {
        self.list_offsets_as(wanted, Isolation::ReadUncommitted).await
    }

    /// Looks up offsets as a consumer with this isolation level sees them: with [`Isolation::ReadCommitted`], a
    /// partition ends before its first open transaction.
    ///
    /// # Errors
    /// A broker did not respond, or a topic or partition does not exist.
    pub async fn list_offsets_as(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
        isolation: Isolation,
    ) -> Result<Outcomes<TopicPartition, OffsetFound>, RequestError> {
        self.look_up_offsets(wanted, isolation).await
    }

    fn look_up_offsets<'a>(
        &'a self,
        wanted: &'a [(TopicPartition, OffsetSpec)],
        isolation: Isolation,
    ) -> BoxedFuture<'a, Result<Outcomes<TopicPartition, OffsetFound>, RequestError>> {
        Box::pin(async move {
            let (began, mut has_read_configs) = (Instant::now(), false);
            let deadline = began + self.client.config().request_timeout;
            let mut found: Vec<Option<Result<OffsetFound, Refusal>>> = wanted.iter().map(|_| None).collect();
            loop {
                let missing: Vec<usize> = (0..wanted.len()).filter(|&index| found[index].is_none()).collect();
                for ((leader, _), indices) in self.by_leader(wanted, &missing).await? {
                    let asked: Vec<_> = indices.iter().map(|&index| &wanted[index]).collect();
                    match self.ask_leader(leader, &asked, isolation).await {
                        Ok(mut outcomes) => {
                            indices.iter().for_each(|&index| found[index] = outcomes.remove(&wanted[index].0));
                        }
                        Err(error) if error.is_retriable() && Instant::now() < deadline => {}
                        Err(error) => return Err(error.into()),
                    }
                }
                if !has_read_configs && began.elapsed() >= RESTORE_CHECK_AFTER {
                    has_read_configs = self.explain_unfinished_restores(wanted, &mut found).await;
                }
                let in_time = Instant::now() < deadline;
                let is_temporary =
                    |refusal: &Refusal| refusal.code.is_retriable() && !backup::is_unfinished_restore(refusal);
                let passes =
                    |outcome: &Result<OffsetFound, Refusal>| in_time && outcome.as_ref().is_err_and(is_temporary);
                // Temporary errors are removed, so that the next round repeats their lookups.
                found.iter_mut().for_each(|outcome| *outcome = outcome.take().filter(|outcome| !passes(outcome)));
                if found.iter().all(Option::is_some) || !in_time {
                    let outcome = |((partition, _), found): (&(TopicPartition, _), Option<_>)| {
                        (partition.clone(), found.unwrap_or_else(|| Err(no_leader(partition))))
                    };
                    return Ok(wanted.iter().zip(found).map(outcome).collect());
                }
                // The cached leaders may be the cause, so the next round requests them again.
                wanted.iter().for_each(|(partition, _)| self.client.forget_topic(&partition.topic));
                self.client.back_off().await;
            }
        })
    }

    /// Divides the lookups that have no result yet, the entries of `wanted` at the indices `missing`, into requests to
    /// the leaders of their partitions. A request names a partition only once, so further lookups in the same partition
    /// go into further requests.
    async fn by_leader(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
        missing: &[usize],
    ) -> Result<BTreeMap<(BrokerId, usize), Vec<usize>>, RequestError> {
        let repeats = repeats(wanted, missing);
        let mut by_leader: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (&index, repeat) in missing.iter().zip(repeats) {
            let named = &wanted[index].0;
            let topic = self.client.topic_with(&named.topic, &[named.partition]).await?;
            let partition = topic.partition(named.partition).ok_or_else(|| no_such_partition(named))?;
            if partition.leader != BrokerId::NONE {
                by_leader.entry((partition.leader, repeat)).or_default().push(index);
            }
        }
        Ok(by_leader)
    }

    async fn ask_leader(
        &self,
        leader: BrokerId,
        wanted: &[&(TopicPartition, OffsetSpec)],
        isolation: Isolation,
    ) -> Result<BTreeMap<TopicPartition, Result<OffsetFound, Refusal>>, CallError> {
        let topics = wanted.chunk_by(|a, b| a.0.topic == b.0.topic).map(|wanted| ListOffsetsTopic {
            name: &wanted[0].0.topic,
            partitions: wanted.iter().map(|wanted| looked_up(wanted)).collect(),
        });
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: isolation.code(),
            topics: topics.collect(),
            timeout_ms: self.timeout_ms(),
        };
        let frame = self.client.broker_connection(leader).await?.call(&request).await?;
        let response = frame.read::<ListOffsetsResponse<'_>>()?;
        let of_topic = response.topics.iter().flat_map(|topic| {
            let found = |partition| offset_found(topic.name, &partition);
            topic.partitions.iter().map(found).collect::<Vec<_>>()
        });
        Ok(of_topic.collect())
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

/// Returns for each of `indices` how many earlier ones name the same partition in `wanted`. Lookups with equal numbers
/// fit into one request.
fn repeats(wanted: &[(TopicPartition, OffsetSpec)], indices: &[usize]) -> Vec<usize> {
    let mut named: BTreeMap<&TopicPartition, usize> = BTreeMap::new();
    let repeat = |&index: &usize| {
        let count = named.entry(&wanted[index].0).or_default();
        *count += 1;
        *count - 1
    };
    indices.iter().map(repeat).collect()
}

fn looked_up(wanted: &(TopicPartition, OffsetSpec)) -> ListOffsetsPartition {
    ListOffsetsPartition {
        partition_index: wanted.0.partition.0,
        timestamp: wanted.1.timestamp(),
        ..ListOffsetsPartition::default()
    }
}

fn offset_found(topic: &str, found: &ListOffsetsPartitionResponse) -> (TopicPartition, Result<OffsetFound, Refusal>) {
    let partition = TopicPartition { topic: topic.to_owned(), partition: PartitionIndex(found.partition_index) };
    let checked = Refusal::check(found.error_code, || partition.to_string());
    let found = checked.map(|()| OffsetFound {
        offset: (found.offset >= 0).then_some(Offset(found.offset)),
        timestamp: Timestamp(found.timestamp),
        leader_epoch: LeaderEpoch(found.leader_epoch),
    });
    (partition, found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_partition_goes_into_another_request() {
        let named = |partition| TopicPartition { topic: "t".to_owned(), partition: PartitionIndex(partition) };
        let wanted = [(0, OffsetSpec::Earliest), (1, OffsetSpec::Latest), (0, OffsetSpec::Latest)]
            .map(|(partition, spec)| (named(partition), spec));
        assert_eq!(repeats(&wanted, &[0, 1, 2]), [0, 0, 1]);
        assert_eq!(repeats(&wanted, &[1, 2]), [0, 0], "the first is known already");
    }
}

//! Creates a topic with the records of another one: of one that exists (fork), or of a deleted one (undelete).

use std::time::Duration;

use record::{BrokerId, Offset, PartitionIndex, Timestamp, TopicId};
use tokio::time::Instant;
use wire::ErrorCode;
use wire::messages::copy_topic::{self, AT_OFFSETS, CopyConfig, CopyTopicRequest, CopyTopicResponse};

use super::{Admin, DeletedTopic, OffsetSpec};
use crate::{CallError, Refusal, RequestError, TopicPartition};

/// The time beyond the request timeout for which a response is awaited, because replicas may have to copy segments.
const STAGING_TIME: Duration = Duration::from_secs(6 * 60);

/// The number of times that a copy is requested from a broker that doesn't know the source yet.
const UNKNOWN_SOURCE_TRIES: usize = 5;

/// The topic that an undelete or a fork is to create.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicCopy {
    /// The name of the new topic.
    pub name: String,
    /// The configs in which the new topic differs from its source, under Kafka's keys.
    pub configs: Vec<(String, String)>,
    /// `true` to return what would be created, and to change nothing.
    pub dry_run: bool,
}

impl TopicCopy {
    /// Creates the description of a copy with this name and the configs of its source.
    pub fn new(name: impl Into<String>) -> TopicCopy {
        TopicCopy { name: name.into(), configs: Vec::new(), dry_run: false }
    }
}

/// The topic that an undelete or a fork has created, or would create.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CopiedTopic {
    /// The id of the new topic; `None` after a dry run.
    pub id: Option<TopicId>,
    /// `true` if the topic is an unfinished restore from a backup. Such a topic serves no producers or consumers.
    pub is_being_restored: bool,
    /// The partitions of the new topic, sorted by number.
    pub partitions: Vec<CopiedPartition>,
    /// `true` if share groups continue where they were in the deleted topic. A fork has no progress of groups, and
    /// neither has a topic that 0.16.0 has deleted.
    pub restores_share_groups: bool,
}

/// A partition of a [`CopiedTopic`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CopiedPartition {
    /// The number of the partition within its topic, from 0.
    pub index: PartitionIndex,
    /// The first offset of the partition.
    pub earliest: Offset,
    /// The offset that the next record will get.
    pub latest: Offset,
    /// The size of the records in one replica.
    pub bytes: u64,
    /// The size of the records that a fork copies within the store of tiered storage.
    pub remote_bytes: u64,
    /// `true` if all records are older than `retention.ms` of the new topic, so that retention removes them at once.
    pub is_past_retention: bool,
    /// The number of transactions whose abort marker the copy adds, because the copied records don't end them.
    pub aborted_transactions: u32,
    /// The brokers that have a replica of the partition.
    pub replicas: Vec<BrokerId>,
    /// The number of replicas that the partition had on brokers that have left the cluster, and that no other running
    /// broker can take.
    pub missing_replicas: u32,
}

impl Admin {
    /// Brings a deleted topic back with its records, its configs and the progress of its groups. The topic gets a new
    /// id. Transactions in it that are still undecided are aborted. Waits until its partitions have leaders, at most
    /// for the request timeout. Needs Read and Delete on the old name, and Create on the new one.
    ///
    /// # Errors
    /// The broker refused, with REPLICA_NOT_AVAILABLE if a partition is incomplete. If the broker did not respond, or
    /// with NOT_CONTROLLER, the topic may have been created.
    pub async fn undelete_topic(&self, deleted: &DeletedTopic, copy: &TopicCopy) -> Result<CopiedTopic, RequestError> {
        let request = CopyTopicRequest { is_undelete: true, ..request(deleted.id, copy) };
        self.copy_topic(&request, format!("the undelete of `{}`", deleted.name)).await
    }

    /// Creates an independent topic with the configs of `source`, and with its records below the last stable offset.
    /// With `until`, each partition ends before its first batch that has a later timestamp. Waits until the
    /// partitions have leaders, at most for the request timeout.
    ///
    /// # Errors
    /// The broker refused, with REPLICA_NOT_AVAILABLE if a partition has no leader, and with UNSUPPORTED_VERSION if a
    /// node can't fork. If the broker did not respond, or with NOT_CONTROLLER, the topic may have been created.
    pub async fn fork_topic(
        &self,
        source: &str,
        until: Option<Timestamp>,
        copy: &TopicCopy,
    ) -> Result<CopiedTopic, RequestError> {
        let source_id = self.client.refresh_topic(source, false).await?.id;
        let until_timestamp = until.map_or(-1, |until| until.0.max(0));
        let request = CopyTopicRequest { until_timestamp, ..request(source_id, copy) };
        self.copy_topic(&request, format!("the fork of `{source}`")).await
    }

    /// Creates a topic like [`Admin::fork_topic`], whose partitions end at the offsets `ends`. These are in the order
    /// of the partitions, and each is the first offset of a batch or the end of the log.
    ///
    /// # Errors
    /// The fork fails as in [`Admin::fork_topic`], or a node runs a version before 0.42.0.
    pub async fn fork_topic_at(
        &self,
        source: &str,
        ends: &[Offset],
        copy: &TopicCopy,
    ) -> Result<CopiedTopic, RequestError> {
        let source_id = self.client.refresh_topic(source, false).await?.id;
        let end_offsets = ends.iter().map(|end| end.0).collect();
        let request = CopyTopicRequest { until_timestamp: AT_OFFSETS, end_offsets, ..request(source_id, copy) };
        self.copy_topic(&request, format!("the fork of `{source}`")).await
    }

    async fn copy_topic(&self, request: &CopyTopicRequest<'_>, subject: String) -> Result<CopiedTopic, RequestError> {
        let mut tries = UNKNOWN_SOURCE_TRIES;
        let copied = loop {
            tries -= 1;
            match self.request_copy(request, &subject).await {
                Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_ID) && tries > 0 => {}
                // The broker has either crashed or doesn't know the request. A harmless request tells which.
                Err(error @ RequestError::Call(CallError::Closed { .. })) => {
                    return Err(match self.list_deleted_topics(Some(request.name)).await {
                        Err(RequestError::Refused(refusal)) if refusal.code == ErrorCode::UNSUPPORTED_VERSION => {
                            Refusal { subject, ..refusal }.into()
                        }
                        _ => error,
                    });
                }
                copied => break copied?,
            }
            self.client.back_off().await;
        };
        if !request.validate_only && !copied.is_being_restored {
            self.wait_for_leaders(request.name, &copied).await;
        }
        Ok(copied)
    }

    async fn request_copy(&self, request: &CopyTopicRequest<'_>, subject: &str) -> Result<CopiedTopic, RequestError> {
        let frame = self.call_own(request, STAGING_TIME).await?;
        let response = frame.read::<CopyTopicResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || subject.to_owned())?;
        let partition = |(index, partition): (i32, copy_topic::CopiedPartition<'_>)| CopiedPartition {
            index: PartitionIndex(index),
            earliest: Offset(partition.log_start_offset),
            latest: Offset(partition.log_end_offset),
            bytes: u64::try_from(partition.bytes).unwrap_or(0),
            remote_bytes: u64::try_from(partition.remote_bytes).unwrap_or(0),
            is_past_retention: partition.is_past_retention,
            aborted_transactions: u32::try_from(partition.aborted_transactions).unwrap_or(0),
            replicas: partition.replicas.iter().map(BrokerId).collect(),
            missing_replicas: u32::try_from(partition.missing_replicas).unwrap_or(0),
        };
        let partitions = (0..).zip(response.partitions.iter()).map(partition).collect();
        let id = Some(response.topic_id).filter(|id| *id != TopicId::ZERO);
        let CopyTopicResponse { is_being_restored, restores_share_groups, .. } = response;
        Ok(CopiedTopic { id, is_being_restored, partitions, restores_share_groups })
    }

    /// Waits until the leaders serve the new topic. The topic exists in any case, so a failure is no error.
    async fn wait_for_leaders(&self, name: &str, copied: &CopiedTopic) {
        let end = |one: &CopiedPartition| {
            (TopicPartition { topic: name.to_owned(), partition: one.index }, OffsetSpec::Latest)
        };
        let ends: Vec<_> = copied.partitions.iter().map(end).collect();
        let deadline = Instant::now() + self.client.config().request_timeout;
        self.client.forget_topic(name);
        while self.list_offsets(&ends).await.is_err_and(|error| error.is_retriable()) && Instant::now() < deadline {
            self.client.back_off().await;
        }
    }
}

fn request(source_id: TopicId, copy: &TopicCopy) -> CopyTopicRequest<'_> {
    CopyTopicRequest {
        source_id,
        name: &copy.name,
        configs: copy.configs.iter().map(|(name, value)| CopyConfig { name, value }).collect(),
        validate_only: copy.dry_run,
        ..CopyTopicRequest::default()
    }
}

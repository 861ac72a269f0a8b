//! Deletes topics, and lists and discards the deleted topics that an Ottla cluster keeps for an undelete.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use net::outgoing::ResponseFrame;
use record::{BrokerId, PartitionIndex, Timestamp, TopicId};
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::messages::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};
use wire::messages::discard_deleted_topic::{DiscardDeletedTopicRequest, DiscardDeletedTopicResponse};
use wire::messages::list_deleted_topics::{ListDeletedTopicsRequest, ListDeletedTopicsResponse, ListedDeletedTopic};
use wire::{ErrorCode, Message, Request};

use super::{Admin, outcome};
use crate::{Address, CallError, Outcomes, Refusal, RequestError, Topic};

/// The longest time for which a broker's report of its kept logs is awaited.
const REPORT_WITHIN: Duration = Duration::from_secs(5);

/// A deleted topic that the cluster keeps for an undelete.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DeletedTopic {
    /// The name that the topic had. Several deleted topics may have had one name.
    pub name: String,
    /// The id that the topic had.
    pub id: TopicId,
    /// The number of partitions.
    pub partitions: u32,
    /// The time of the deletion.
    pub deleted: Timestamp,
    /// The time from which the topic is no longer kept. A broker whose disk runs low on space removes its logs earlier.
    pub expires: Timestamp,
}

/// The replicas that a deleted topic had on one broker.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeptReplicas {
    /// The deleted topic.
    pub topic: DeletedTopic,
    /// The number of partitions that had a replica on the broker; `None` if the response doesn't tell.
    pub replicas: Option<u32>,
    /// The number of partitions that can't be undeleted without the broker, because no other one was in sync.
    pub only_replicas: u32,
}

impl Admin {
    /// Deletes topics like [`Admin::delete_topics`], and returns the id that each one had; zero if the broker is
    /// older than topic ids (KIP-516).
    ///
    /// # Errors
    /// The broker did not respond. Some of the topics may have been deleted.
    pub async fn delete_and_identify_topics(&self, topics: &[&str]) -> Result<Outcomes<String, TopicId>, RequestError> {
        let by_name = |&name| DeleteTopicState { name: Some(name), ..DeleteTopicState::default() };
        let request = DeleteTopicsRequest {
            topics: topics.iter().map(by_name).collect(),
            topic_names: topics.into(),
            timeout_ms: self.timeout_ms(),
        };
        let frame = self.client.any_connection().await?.call(&request).await?;
        // A new topic of the same name has another id and other leaders.
        topics.iter().for_each(|topic| self.client.forget_topic(topic));
        let deleted = |topic: DeletableTopicResult<'_>| {
            let (name, checked) = outcome(topic.name.unwrap_or_default(), topic.error_code, topic.error_message);
            (name, checked.map(|()| topic.topic_id))
        };
        Ok(frame.read::<DeleteTopicsResponse<'_>>()?.responses.iter().map(deleted).collect())
    }

    /// Deletes `topic` by its id, so that a new topic of the same name is safe. A broker that is older than topic ids
    /// (KIP-516) deletes by the name.
    ///
    /// # Errors
    /// The broker refused, with UNKNOWN_TOPIC_ID if the topic is gone. Without a response it may have been deleted.
    pub async fn delete_topic_by_id(&self, topic: &Topic) -> Result<(), RequestError> {
        let name = topic.name.as_str();
        let by_id = DeleteTopicState { name: (topic.id == TopicId::ZERO).then_some(name), topic_id: topic.id };
        let request = DeleteTopicsRequest {
            topics: vec![by_id].into(),
            topic_names: vec![name].into(),
            timeout_ms: self.timeout_ms(),
        };
        let frame = self.client.any_connection().await?.call(&request).await?;
        self.client.forget_topic(name);
        let response = frame.read::<DeleteTopicsResponse<'_>>()?;
        for result in response.responses.iter() {
            outcome(name, result.error_code, result.error_message).1?;
        }
        Ok(())
    }

    /// Returns the deleted topics that can be undeleted: all, or those with this name. They are sorted by name, and
    /// then by the time of the deletion, the latest first.
    ///
    /// # Errors
    /// The broker did not respond. UNSUPPORTED_VERSION if a node of the cluster runs Apache Kafka, unless
    /// topics from before that node registered are still kept.
    pub async fn list_deleted_topics(&self, name: Option<&str>) -> Result<Vec<DeletedTopic>, RequestError> {
        let listed = self.list_deleted(ListDeletedTopicsRequest { name, ..Default::default() }).await?;
        Ok(listed.into_iter().map(|kept| kept.topic).collect())
    }

    /// Returns the deleted topics that can be undeleted and had replicas on `broker`, in the order of
    /// [`Admin::list_deleted_topics`]. The broker may be down.
    ///
    /// # Errors
    /// The broker did not respond. UNSUPPORTED_VERSION if a node of the cluster runs Apache Kafka, and no topics
    /// are kept.
    pub async fn list_kept_replicas(&self, broker: BrokerId) -> Result<Vec<KeptReplicas>, RequestError> {
        let request = ListDeletedTopicsRequest { name: None, replicas_of_broker: broker.0, ..Default::default() };
        Ok(self.list_deleted(request).await?.into_iter().filter(|kept| kept.replicas != Some(0)).collect())
    }

    async fn list_deleted(&self, request: ListDeletedTopicsRequest<'_>) -> Result<Vec<KeptReplicas>, RequestError> {
        let subject = || "deleted topics".to_owned();
        let mut frame = self.call_own(&request, Duration::ZERO).await;
        // A broker that stops closes connections too, and the caller must not conclude that nothing is kept.
        if matches!(frame, Err(CallError::Closed { .. })) {
            frame = self.call_own(&request, Duration::ZERO).await;
        }
        let frame = match frame {
            Err(CallError::Closed { address, .. }) => {
                let message = format!(
                    "undelete and fork need Ottla on all nodes, but {address} has closed the connection, as Apache \
                     Kafka does"
                );
                let code = ErrorCode::UNSUPPORTED_VERSION;
                return Err(Refusal { subject: subject(), code, message: Some(message) }.into());
            }
            frame => frame?,
        };
        let response = frame.read::<ListDeletedTopicsResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, subject)?;
        let listed = |topic: ListedDeletedTopic<'_>| KeptReplicas {
            topic: DeletedTopic {
                name: topic.name.to_owned(),
                id: topic.topic_id,
                partitions: u32::try_from(topic.partitions).unwrap_or(0),
                deleted: Timestamp(topic.deleted_timestamp),
                expires: Timestamp(topic.expiry_timestamp),
            },
            replicas: u32::try_from(topic.replicas_on_broker).ok(),
            only_replicas: u32::try_from(topic.only_replicas_on_broker).unwrap_or(0),
        };
        let mut topics: Vec<_> = response.topics.iter().map(listed).collect();
        topics.sort_by_cached_key(|kept| (kept.topic.name.clone(), Reverse(kept.topic.deleted)));
        Ok(topics)
    }

    /// Returns the partitions of the deleted `topics` whose logs no broker offers, each with the id of its topic. The
    /// usual causes are a disk that is low on space, and a broker that is down. A broker that doesn't respond within
    /// five seconds is left out, although it may still have the logs. The result is empty if no broker responds.
    ///
    /// # Errors
    /// No broker told which brokers the cluster has.
    pub async fn find_incomplete_partitions(
        &self,
        topics: &[TopicId],
    ) -> Result<BTreeSet<(TopicId, PartitionIndex)>, RequestError> {
        self.find_incomplete_partitions_without(topics, &[]).await
    }

    /// Returns what [`Admin::find_incomplete_partitions`] would return once the brokers `leaving` are gone.
    ///
    /// # Errors
    /// No broker told which brokers the cluster has.
    pub async fn find_incomplete_partitions_without(
        &self,
        topics: &[TopicId],
        leaving: &[BrokerId],
    ) -> Result<BTreeSet<(TopicId, PartitionIndex)>, RequestError> {
        if topics.is_empty() {
            return Ok(BTreeSet::new());
        }
        let (ids, mut tasks) = (topics.iter().copied().collect::<BTreeSet<_>>(), JoinSet::new());
        for broker in self.describe_cluster().await?.brokers.into_iter().filter(|one| !leaving.contains(&one.id)) {
            let (admin, ids) = (self.clone(), ids.clone());
            tasks.spawn(async move { timeout(REPORT_WITHIN, admin.report_of_logs(&broker.address, &ids)).await.ok()? });
        }
        let (mut kept, mut missing): (BTreeSet<(TopicId, PartitionIndex)>, BTreeSet<_>) = Default::default();
        for frame in tasks.join_all().await.into_iter().flatten() {
            for topic in frame.read::<ListDeletedTopicsResponse<'_>>()?.topics.iter() {
                let of_topic = |index| (topic.topic_id, PartitionIndex(index));
                kept.extend(topic.kept_partitions.iter().map(of_topic));
                missing.extend(topic.missing_partitions.iter().map(of_topic));
            }
        }
        Ok(&missing - &kept)
    }

    /// Returns the response in which the broker at `address` reports its logs of the deleted topics `ids`; `None` after
    /// a failure. Repeats the request until the broker knows of all these deletions, so the caller sets a time limit.
    async fn report_of_logs(&self, address: &Address, ids: &BTreeSet<TopicId>) -> Option<ResponseFrame> {
        let logs_of_topics = ids.iter().copied().collect();
        let request = ListDeletedTopicsRequest { name: None, logs_of_topics, ..Default::default() };
        let connection = self.client.open_connection(address).await.ok()?;
        loop {
            let frame = connection.call_unlisted(&request).await.ok()?;
            if frame.read::<ListDeletedTopicsResponse<'_>>().ok()?.topics.len() == ids.len() {
                return Some(frame);
            }
            self.client.back_off().await;
        }
    }

    /// Makes the deletion of the topic that had this id final: the brokers remove its records and the offsets of its
    /// groups. A topic that is not kept is no error.
    ///
    /// # Errors
    /// The broker refused, or did not respond.
    pub async fn discard_deleted_topic(&self, id: TopicId) -> Result<(), RequestError> {
        let frame = self.call_own(&DiscardDeletedTopicRequest { topic_id: id }, Duration::ZERO).await?;
        let response = frame.read::<DiscardDeletedTopicResponse<'_>>()?;
        match response.error_code {
            ErrorCode::UNKNOWN_TOPIC_ID => Ok(()),
            code => Ok(Refusal::check_with(code, response.error_message, || format!("the deleted topic {id}"))?),
        }
    }

    /// Sends a request that only Ottla has to any broker. `extra_time` is added to the request timeout.
    pub(super) async fn call_own<'q, Q: Request + Message<'q>>(
        &self,
        request: &Q,
        extra_time: Duration,
    ) -> Result<ResponseFrame, CallError> {
        // A broker that does not support the request closes the connection, so no other request may share it.
        let address = self.client.any_connection().await?.address().clone();
        self.client.open_connection(&address).await?.call_in(Q::VERSIONS.min, request, extra_time).await
    }
}

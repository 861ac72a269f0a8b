//! Moves of replicas to other brokers (KIP-455), and elections of leaders (KIP-183).

use std::collections::{BTreeMap, HashMap};

use record::{BrokerId, PartitionIndex};
use wire::Array;
use wire::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition, ReassignableTopic,
};
use wire::messages::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse, TopicPartitions};
use wire::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};

use super::Admin;
use crate::boxed_future::BoxedFuture;
use crate::{ErrorCode, Outcomes, Refusal, RequestError, Topic, TopicPartition};

/// The largest number of partitions in one request to move replicas.
const REQUEST_MAX: usize = 1000;

/// The changes of a partition's number of replicas that a request allows (KIP-860).
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReplicaCount {
    MayChange,
    /// The number is the user's choice for the whole topic.
    Chosen,
    /// The controller refuses another number, unless the broker is older than the KIP.
    Stays,
}

/// A partition whose replicas are moving to other brokers. The move ends when all new replicas are in sync.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reassignment {
    /// The partition whose replicas are moving.
    pub partition: TopicPartition,
    /// All brokers that have a replica now, including those in `adding` and `removing`.
    pub replicas: Vec<BrokerId>,
    /// The brokers that get a replica of the partition.
    pub adding: Vec<BrokerId>,
    /// The brokers that lose their replica at the end of the move.
    pub removing: Vec<BrokerId>,
}

impl Admin {
    /// Starts to move partitions to other brokers, or to give them more or fewer replicas. Each partition in `targets`
    /// gets replicas on these brokers; the first one is the preferred leader. A broker loses its replica only when all
    /// new ones are in sync. Returns a result for each partition, before any records are copied:
    /// [`Admin::list_reassignments`] shows the moves.
    ///
    /// # Errors
    /// The cluster refused the whole request, or nobody responded. Some of the moves may have begun.
    pub async fn reassign(
        &self,
        targets: &[(TopicPartition, Vec<BrokerId>)],
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        self.alter_reassignments(targets.iter().map(as_change), ReplicaCount::MayChange).await
    }

    /// Starts any number of moves like [`Admin::reassign`]. If the cluster refuses some, cancels the others that are
    /// not complete yet, and returns the refusals.
    ///
    /// # Errors
    /// The cluster refused a whole request, or nobody responded. Some of the moves may have begun.
    pub async fn reassign_all(
        &self,
        targets: &[(TopicPartition, Vec<BrokerId>)],
    ) -> Result<Vec<Refusal>, RequestError> {
        self.begin_all(targets, ReplicaCount::MayChange).await
    }

    /// Starts moves like [`Admin::reassign_all`], and tells a cluster of Ottla that they set the replication factor of
    /// their topics. Such a topic no longer grows by itself. With three or more replicas in sync it gets
    /// `min.insync.replicas=2`, unless somebody has chosen a value.
    ///
    /// # Errors
    /// The cluster refused a whole request, or nobody responded. Some of the moves may have begun.
    pub async fn set_replication_factor(
        &self,
        targets: &[(TopicPartition, Vec<BrokerId>)],
    ) -> Result<Vec<Refusal>, RequestError> {
        self.begin_all(targets, ReplicaCount::Chosen).await
    }

    /// Starts moves like [`Admin::reassign_all`], which must not change the number of replicas.
    pub(super) async fn move_all(
        &self,
        targets: &[(TopicPartition, Vec<BrokerId>)],
    ) -> Result<Vec<Refusal>, RequestError> {
        self.begin_all(targets, ReplicaCount::Stays).await
    }

    async fn begin_all(
        &self,
        targets: &[(TopicPartition, Vec<BrokerId>)],
        count: ReplicaCount,
    ) -> Result<Vec<Refusal>, RequestError> {
        let (mut begun, mut refused) = (Vec::new(), Vec::new());
        for targets in targets.chunks(REQUEST_MAX) {
            for (partition, outcome) in self.alter_reassignments(targets.iter().map(as_change), count).await? {
                match outcome {
                    Ok(()) => begun.push(partition),
                    Err(refusal) => refused.push(refusal),
                }
            }
            if !refused.is_empty() {
                // A move that is complete already can't be cancelled, and the refusal is the error to report.
                for begun in begun.chunks(REQUEST_MAX) {
                    self.cancel_reassignments(begun).await?;
                }
                break;
            }
        }
        Ok(refused)
    }

    /// Cancels moves to other brokers. The partitions keep the replicas that they had before. Returns a result for each
    /// partition; NO_REASSIGNMENT_IN_PROGRESS for one that isn't moving.
    ///
    /// # Errors
    /// The cluster refused the whole request, or nobody responded. Some of the moves may be cancelled.
    pub async fn cancel_reassignments(
        &self,
        partitions: &[TopicPartition],
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        self.alter_reassignments(partitions.iter().map(|partition| (partition, None)), ReplicaCount::MayChange).await
    }

    async fn alter_reassignments<'p>(
        &self,
        targets: impl Iterator<Item = (&'p TopicPartition, Option<&'p [BrokerId]>)>,
        count: ReplicaCount,
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        let partition = |(partition, replicas): (&TopicPartition, Option<&[BrokerId]>)| ReassignablePartition {
            partition_index: partition.partition.0,
            replicas: replicas.map(|replicas| replicas.iter().map(|broker| broker.0).collect()),
        };
        let mut by_topic: BTreeMap<&str, Vec<ReassignablePartition<'_>>> = BTreeMap::new();
        for target in targets {
            by_topic.entry(&target.0.topic).or_default().push(partition(target));
        }
        let topics = by_topic.into_iter();
        let connection = self.client.any_connection().await?;
        let is_older = connection.version_of::<AlterPartitionReassignmentsRequest<'_>>(i16::MAX)? == 0;
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: self.timeout_ms(),
            allow_replication_factor_change: count != ReplicaCount::Stays || is_older,
            chooses_replication_factor: count == ReplicaCount::Chosen,
            topics: topics.map(|(name, all)| ReassignableTopic { name, partitions: all.into() }).collect(),
        };
        let frame = self.client.call_any(&request).await?;
        let response = frame.read::<AlterPartitionReassignmentsResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || "the move of replicas".to_owned())?;
        let mut outcomes = Vec::new();
        for topic in &response.responses {
            for result in &topic.partitions {
                outcomes.push(outcome(topic.name, result.partition_index, result.error_code, result.error_message));
            }
        }
        Ok(outcomes)
    }

    /// Returns all topics, and the moves that were running while they were listed. In a topic, a moving partition looks
    /// like one with more replicas, so moves that end or begin meanwhile count too.
    pub(super) async fn list_topics_and_moves(
        &self,
    ) -> Result<(Vec<Topic>, HashMap<TopicPartition, Reassignment>), RequestError> {
        let before = self.list_reassignments().await?;
        let topics = self.list_topics().await?;
        let running = before.into_iter().chain(self.list_reassignments().await?);
        Ok((topics, running.map(|one| (one.partition.clone(), one)).collect()))
    }

    /// Returns all partitions whose replicas are moving.
    ///
    /// # Errors
    /// The cluster refused, or nobody responded.
    pub fn list_reassignments(&self) -> BoxedFuture<'_, Result<Vec<Reassignment>, RequestError>> {
        Box::pin(async move {
            let request = ListPartitionReassignmentsRequest { timeout_ms: self.timeout_ms(), topics: None };
            let frame = self.client.call_any(&request).await?;
            let response = frame.read::<ListPartitionReassignmentsResponse<'_>>()?;
            Refusal::check_with(response.error_code, response.error_message, || "the moves of replicas".to_owned())?;
            let brokers = |ids: &Array<'_, i32>| ids.iter().map(BrokerId).collect();
            let mut moving = Vec::new();
            for topic in &response.topics {
                moving.extend(topic.partitions.iter().map(|partition| Reassignment {
                    partition: named(topic.name, partition.partition_index),
                    replicas: brokers(&partition.replicas),
                    adding: brokers(&partition.adding_replicas),
                    removing: brokers(&partition.removing_replicas),
                }));
            }
            Ok(moving)
        })
    }

    /// Makes the preferred replica the leader of each partition, or of all with `None`: the first in the list of
    /// replicas, if it is in sync. Returns a result for each partition; ELECTION_NOT_NEEDED for one that has its
    /// preferred leader.
    ///
    /// # Errors
    /// The cluster refused the whole request, or nobody responded.
    pub async fn elect_preferred_leaders(
        &self,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        const PREFERRED: i8 = 0;
        self.elect_leaders(PREFERRED, partitions).await
    }

    /// Gives each partition without a leader one, or all such partitions with `None`, even if records are lost that
    /// only absent replicas have. Returns a result for each partition; ELIGIBLE_LEADERS_NOT_AVAILABLE for one without a
    /// live replica.
    ///
    /// # Errors
    /// The cluster refused the whole request, or nobody responded.
    pub async fn elect_unclean_leaders(
        &self,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        const UNCLEAN: i8 = 1;
        self.elect_leaders(UNCLEAN, partitions).await
    }

    async fn elect_leaders(
        &self,
        election_type: i8,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        let by_topic = partitions.map(|partitions| {
            let mut by_topic: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
            for partition in partitions {
                by_topic.entry(&partition.topic).or_default().push(partition.partition.0);
            }
            let topics = by_topic.into_iter();
            topics.map(|(topic, partitions)| TopicPartitions { topic, partitions: partitions.into() }).collect()
        });
        let request = ElectLeadersRequest { election_type, topic_partitions: by_topic, timeout_ms: self.timeout_ms() };
        let frame = self.client.call_any(&request).await?;
        let response = frame.read::<ElectLeadersResponse<'_>>()?;
        Refusal::check(response.error_code, || "the election of leaders".to_owned())?;
        let mut outcomes = Vec::new();
        for topic in &response.replica_election_results {
            for result in &topic.partition_result {
                outcomes.push(outcome(topic.topic, result.partition_id, result.error_code, result.error_message));
            }
        }
        Ok(outcomes)
    }
}

fn as_change((partition, replicas): &(TopicPartition, Vec<BrokerId>)) -> (&TopicPartition, Option<&[BrokerId]>) {
    (partition, Some(replicas))
}

fn named(topic: &str, partition: i32) -> TopicPartition {
    TopicPartition { topic: topic.to_owned(), partition: PartitionIndex(partition) }
}

fn outcome(
    topic: &str,
    partition: i32,
    code: ErrorCode,
    message: Option<&str>,
) -> (TopicPartition, Result<(), Refusal>) {
    let partition = named(topic, partition);
    let message = message.filter(|message| !message.is_empty());
    let checked = Refusal::check_with(code, message, || partition.to_string());
    (partition, checked)
}

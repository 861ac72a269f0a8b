//! Transactions: the transactional ids of the cluster, and the open transactions of partitions.

use std::collections::BTreeMap;
use std::time::Duration;

use record::{BrokerId, Offset, PartitionIndex, Timestamp};
use wire::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, TopicRequest,
};
use wire::messages::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TransactionState,
};
use wire::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use wire::messages::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};
use wire::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use super::Admin;
use crate::coordinator::{CoordinatorClient, by_topic, check_partitions};
use crate::{ErrorCode, Outcomes, Refusal, RequestError, Topic, TopicPartition};

/// The states in which a transaction has begun, and not all of its partitions have a marker.
const RUNNING_STATES: [&str; 4] = ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

/// A transactional id with the state of its last transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionListing {
    /// The transactional id.
    pub transactional_id: String,
    /// The producer id that the transactional id has.
    pub producer_id: i64,
    /// The state as Kafka names it, such as `Ongoing` or `CompleteCommit`.
    pub state: String,
    /// The broker that coordinates the transactional id.
    pub coordinator: BrokerId,
}

/// The last transaction of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionDescription {
    /// The state as Kafka names it, such as `Ongoing` or `CompleteCommit`.
    pub state: String,
    /// The broker that coordinates the transactional id.
    pub coordinator: BrokerId,
    /// The producer id that the transactional id has.
    pub producer_id: i64,
    /// The epoch of the producer id.
    pub producer_epoch: i16,
    /// The time after which the coordinator aborts an open transaction.
    pub timeout: Duration,
    /// The time at which the transaction began; `None` if there was none yet.
    pub started: Option<Timestamp>,
    /// The partitions of the open transaction.
    pub partitions: Vec<TopicPartition>,
}

/// An open transaction in a partition. Consumers of committed records wait for its end.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OpenTransaction {
    /// The partition with records of the transaction.
    pub partition: TopicPartition,
    /// The offset at which the transaction begins.
    pub start_offset: Offset,
    /// The time of the producer's last record in the partition.
    pub last_write: Timestamp,
    /// The id of the producer.
    pub producer_id: i64,
    /// The epoch of the producer.
    pub producer_epoch: i16,
    /// The epoch of the coordinator that last ended a transaction of the producer here; -1 if there was none.
    pub coordinator_epoch: i32,
}

impl Admin {
    /// Returns all transactional ids of the cluster, sorted.
    ///
    /// # Errors
    /// A broker refused or did not respond.
    pub async fn list_transactions(&self) -> Result<Vec<TransactionListing>, RequestError> {
        let mut listed = Vec::new();
        // Each broker knows only the transactional ids that it coordinates.
        for broker in self.describe_cluster().await?.brokers {
            listed.extend(self.transactions_at(broker.id, &[]).await?);
        }
        listed.sort_by(|a, b| a.transactional_id.cmp(&b.transactional_id));
        Ok(listed)
    }

    /// Describes the last transaction of a transactional id.
    ///
    /// # Errors
    /// The transactional id doesn't exist, or the broker refused or did not respond.
    pub async fn describe_transaction(&self, transactional_id: &str) -> Result<TransactionDescription, RequestError> {
        let coordinator = CoordinatorClient::of_transactions(self.client.clone(), transactional_id);
        let request = DescribeTransactionsRequest { transactional_ids: vec![transactional_id].into() };
        let described = coordinator.ask(i16::MAX, &request, |frame| {
            let response = frame.read::<DescribeTransactionsResponse<'_>>()?;
            let state = response.transaction_states.iter().next().unwrap_or_default();
            Refusal::check(state.error_code, || coordinator.subject())?;
            Ok(description(&state, BrokerId::NONE))
        });
        let described = described.await?;
        Ok(TransactionDescription { coordinator: coordinator.find().await?.id, ..described })
    }

    /// Returns whether the client may describe each of `transactional_ids`, which need not exist.
    ///
    /// # Errors
    /// No broker responded.
    pub async fn may_describe_transactions(&self, transactional_ids: &[String]) -> Result<bool, RequestError> {
        let request =
            DescribeTransactionsRequest { transactional_ids: transactional_ids.iter().map(String::as_str).collect() };
        // Any broker can tell, because it checks the permission before it checks whether it is the coordinator.
        let frame = self.client.call_any(&request).await?;
        let response = frame.read::<DescribeTransactionsResponse<'_>>()?;
        let denied = ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        let is_allowed = response.transaction_states.iter().all(|state| state.error_code != denied);
        Ok(is_allowed)
    }

    /// Returns the open transactions in all partitions of a topic, by partition and offset. The first one of a
    /// partition holds back its last stable offset.
    ///
    /// # Errors
    /// A broker refused or did not respond.
    pub async fn open_transactions(&self, topic: &Topic) -> Result<Vec<OpenTransaction>, RequestError> {
        let mut by_leader: BTreeMap<BrokerId, Vec<TopicPartition>> = BTreeMap::new();
        for partition in topic.partitions.iter().filter(|partition| partition.leader != BrokerId::NONE) {
            let named = TopicPartition { topic: topic.name.clone(), partition: partition.index };
            by_leader.entry(partition.leader).or_default().push(named);
        }
        let mut open = Vec::new();
        for (leader, partitions) in by_leader {
            for (_, found) in self.open_transactions_at(leader, &partitions).await? {
                open.extend(found?);
            }
        }
        open.sort_unstable_by(|a, b| (&a.partition, a.start_offset).cmp(&(&b.partition, b.start_offset)));
        Ok(open)
    }

    /// Returns the open transactions of `partitions`, which `leader` leads. Each partition has a result of its own.
    pub(crate) async fn open_transactions_at(
        &self,
        leader: BrokerId,
        partitions: &[TopicPartition],
    ) -> Result<Outcomes<TopicPartition, Vec<OpenTransaction>>, RequestError> {
        let topics = by_topic(partitions).into_iter();
        let request = DescribeProducersRequest {
            topics: topics.map(|(name, indexes)| TopicRequest { name, partition_indexes: indexes.into() }).collect(),
        };
        let frame = self.client.broker_connection(leader).await?.call(&request).await?;
        let mut outcomes = Vec::new();
        for topic in frame.read::<DescribeProducersResponse<'_>>()?.topics.iter() {
            outcomes.extend(topic.partitions.iter().map(|found| open_in(topic.name, &found)));
        }
        Ok(outcomes)
    }

    /// Returns the transactions that `broker` coordinates and that are not complete, each with its transactional id.
    pub(crate) async fn running_transactions_at(
        &self,
        broker: BrokerId,
    ) -> Result<Vec<(String, TransactionDescription)>, RequestError> {
        let listed = self.transactions_at(broker, &RUNNING_STATES).await?;
        if listed.is_empty() {
            return Ok(Vec::new());
        }
        let request = DescribeTransactionsRequest {
            transactional_ids: listed.iter().map(|listing| listing.transactional_id.as_str()).collect(),
        };
        let frame = self.client.broker_connection(broker).await?.call(&request).await?;
        let mut running = Vec::new();
        for state in frame.read::<DescribeTransactionsResponse<'_>>()?.transaction_states.iter() {
            // The transaction may have ended since it was listed, and its id may even have expired.
            if state.error_code != ErrorCode::TRANSACTIONAL_ID_NOT_FOUND {
                Refusal::check(state.error_code, || format!("transactional id `{}`", state.transactional_id))?;
            }
            if RUNNING_STATES.contains(&state.transaction_state) {
                running.push((state.transactional_id.to_owned(), description(&state, broker)));
            }
        }
        Ok(running)
    }

    /// Returns the transactional ids that `broker` coordinates and that are in one of `states`; all for an empty list.
    async fn transactions_at(
        &self,
        broker: BrokerId,
        states: &[&str],
    ) -> Result<Vec<TransactionListing>, RequestError> {
        let request = ListTransactionsRequest { state_filters: states.into(), ..ListTransactionsRequest::default() };
        let frame = self.client.broker_connection(broker).await?.call(&request).await?;
        let response = frame.read::<ListTransactionsResponse<'_>>()?;
        Refusal::check(response.error_code, || format!("the transactions of broker {broker}"))?;
        let listed = response.transaction_states.iter().map(|state| TransactionListing {
            transactional_id: state.transactional_id.to_owned(),
            producer_id: state.producer_id,
            state: state.transaction_state.to_owned(),
            coordinator: broker,
        });
        Ok(listed.collect())
    }

    /// Aborts the open transaction of a transactional id, and fences its producer.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn abort_transaction(&self, transactional_id: &str) -> Result<(), RequestError> {
        let coordinator = CoordinatorClient::of_transactions(self.client.clone(), transactional_id);
        // As Kafka's tools do: a producer that continues with this id sets its own timeout.
        let request = InitProducerIdRequest {
            transactional_id: Some(transactional_id),
            transaction_timeout_ms: 1,
            producer_id: -1,
            producer_epoch: -1,
        };
        let fenced = coordinator.ask(i16::MAX, &request, |frame| {
            let response = frame.read::<InitProducerIdResponse>()?;
            Ok(Refusal::check(response.error_code, || coordinator.subject())?)
        });
        fenced.await
    }

    /// Ends a transaction that its coordinator doesn't know, in one partition (KIP-664). Use
    /// [`Admin::abort_transaction`] for all others: this would tear them apart.
    ///
    /// # Errors
    /// The transaction has ended, or the broker refused or did not respond.
    pub async fn abort_hanging_transaction(&self, open: &OpenTransaction) -> Result<(), RequestError> {
        let partition = &open.partition;
        let topic = self.client.refresh_topic(&partition.topic, false).await?;
        let leader = topic.leader(partition.partition).ok_or_else(|| crate::topic_partition::no_leader(partition))?;
        let topic = WritableTxnMarkerTopic {
            name: &partition.topic,
            partition_indexes: vec![partition.partition.0].into(),
            ..Default::default()
        };
        let marker = WritableTxnMarker {
            producer_id: open.producer_id,
            producer_epoch: open.producer_epoch,
            transaction_result: false,
            topics: vec![topic].into(),
            coordinator_epoch: open.coordinator_epoch.max(0),
            transaction_version: 0,
            base_timestamp: -1,
        };
        let request = WriteTxnMarkersRequest { markers: vec![marker].into() };
        let frame = self.client.broker_connection(leader).await?.call(&request).await?;
        let response = frame.read::<WriteTxnMarkersResponse<'_>>()?;
        for topic in response.markers.iter().flat_map(|marker| marker.topics.to_vec()) {
            let results = topic.partitions.iter().map(|result| (result.partition_index, result.error_code));
            check_partitions(topic.name, results)?;
        }
        Ok(())
    }
}

fn description(state: &TransactionState<'_>, coordinator: BrokerId) -> TransactionDescription {
    let partitions = state.topics.iter().flat_map(|topic| {
        let name = |index| TopicPartition { topic: topic.topic.to_owned(), partition: PartitionIndex(index) };
        topic.partitions.iter().map(name).collect::<Vec<_>>()
    });
    TransactionDescription {
        state: state.transaction_state.to_owned(),
        coordinator,
        producer_id: state.producer_id,
        producer_epoch: state.producer_epoch,
        timeout: Duration::from_millis(u64::try_from(state.transaction_timeout_ms).unwrap_or(0)),
        started: Some(state.transaction_start_time_ms).filter(|time| *time >= 0).map(Timestamp),
        partitions: partitions.collect(),
    }
}

/// Returns the open transactions of one partition of `topic` in a DescribeProducers response.
fn open_in(topic: &str, found: &PartitionResponse<'_>) -> (TopicPartition, Result<Vec<OpenTransaction>, Refusal>) {
    let partition = TopicPartition { topic: topic.to_owned(), partition: PartitionIndex(found.partition_index) };
    let producers = found.active_producers.iter().filter(|producer| producer.current_txn_start_offset >= 0);
    let open = producers.map(|producer| OpenTransaction {
        partition: partition.clone(),
        start_offset: Offset(producer.current_txn_start_offset),
        last_write: Timestamp(producer.last_timestamp),
        producer_id: producer.producer_id,
        producer_epoch: i16::try_from(producer.producer_epoch).unwrap_or(-1),
        coordinator_epoch: producer.coordinator_epoch,
    });
    let open =
        Refusal::check_with(found.error_code, found.error_message, || partition.to_string()).map(|()| open.collect());
    (partition, open)
}

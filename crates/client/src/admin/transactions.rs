//! Transactions: the transactional ids of the cluster, and the open transactions of partitions.

use std::collections::BTreeMap;
use std::time::Duration;

use record::{BrokerId, Offset, PartitionIndex, Timestamp};
use wire::messages::describe_producers::{DescribeProducersRequest, DescribeProducersResponse, TopicRequest};
use wire::messages::describe_transactions::{DescribeTransactionsRequest, DescribeTransactionsResponse};
use wire::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use wire::messages::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};
use wire::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use super::Admin;
use crate::coordinator::{CoordinatorClient, check_partitions};
use crate::{Refusal, RequestError, Topic, TopicPartition};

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
            let connection = self.client.broker_connection(broker.id).await?;
            let frame = connection.call(&ListTransactionsRequest::default()).await?;
            let response = frame.read::<ListTransactionsResponse<'_>>()?;
            Refusal::check(response.error_code, || format!("the transactions of broker {}", broker.id))?;
            listed.extend(response.transaction_states.iter().map(|state| TransactionListing {
                transactional_id: state.transactional_id.to_owned(),
                producer_id: state.producer_id,
                state: state.transaction_state.to_owned(),
                coordinator: broker.id,
            }));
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
            let partitions = state.topics.iter().flat_map(|topic| {
                let name = |index| TopicPartition { topic: topic.topic.to_owned(), partition: PartitionIndex(index) };
                topic.partitions.iter().map(name).collect::<Vec<_>>()
            });
            Ok(TransactionDescription {
                state: state.transaction_state.to_owned(),
                coordinator: BrokerId::NONE,
                producer_id: state.producer_id,
                producer_epoch: state.producer_epoch,
                timeout: Duration::from_millis(u64::try_from(state.transaction_timeout_ms).unwrap_or(0)),
                started: Some(state.transaction_start_time_ms).filter(|time| *time >= 0).map(Timestamp),
                partitions: partitions.collect(),
            })
        });
        let described = described.await?;
        Ok(TransactionDescription { coordinator: coordinator.find().await?.id, ..described })
    }

    /// Returns the open transactions in all partitions of a topic, by partition and offset. The first one of a
    /// partition holds back its last stable offset.
    ///
    /// # Errors
    /// A broker refused or did not respond.
    pub async fn open_transactions(&self, topic: &Topic) -> Result<Vec<OpenTransaction>, RequestError> {
        let mut by_leader: BTreeMap<BrokerId, Vec<i32>> = BTreeMap::new();
        for partition in topic.partitions.iter().filter(|partition| partition.leader != BrokerId::NONE) {
            by_leader.entry(partition.leader).or_default().push(partition.index.0);
        }
        let mut open = Vec::new();
        for (leader, partitions) in by_leader {
            let wanted = TopicRequest { name: &topic.name, partition_indexes: partitions.into() };
            let request = DescribeProducersRequest { topics: vec![wanted].into() };
            let frame = self.client.broker_connection(leader).await?.call(&request).await?;
            let response = frame.read::<DescribeProducersResponse<'_>>()?;
            for found in response.topics.iter().flat_map(|topic| topic.partitions.to_vec()) {
                let index = PartitionIndex(found.partition_index);
                let partition = TopicPartition { topic: topic.name.clone(), partition: index };
                Refusal::check_with(found.error_code, found.error_message, || partition.to_string())?;
                let producers = found.active_producers.iter().filter(|producer| producer.current_txn_start_offset >= 0);
                open.extend(producers.map(|producer| OpenTransaction {
                    partition: partition.clone(),
                    start_offset: Offset(producer.current_txn_start_offset),
                    last_write: Timestamp(producer.last_timestamp),
                    producer_id: producer.producer_id,
                    producer_epoch: i16::try_from(producer.producer_epoch).unwrap_or(-1),
                    coordinator_epoch: producer.coordinator_epoch,
                }));
            }
        }
        open.sort_unstable_by(|a, b| (&a.partition, a.start_offset).cmp(&(&b.partition, b.start_offset)));
        Ok(open)
    }

    /// Aborts the open transaction of a transactional id, and fences its producer.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn abort_transaction(&self, transactional_id: &str) -> Result<(), RequestError> {
        let coordinator = CoordinatorClient::of_transactions(self.client.clone(), transactional_id);
        // As Kafka's tools do: a producer that goes on with this id sets its own timeout.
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
        let topic =
            WritableTxnMarkerTopic { name: &partition.topic, partition_indexes: vec![partition.partition.0].into() };
        let marker = WritableTxnMarker {
            producer_id: open.producer_id,
            producer_epoch: open.producer_epoch,
            transaction_result: false,
            topics: vec![topic].into(),
            coordinator_epoch: open.coordinator_epoch.max(0),
            transaction_version: 0,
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

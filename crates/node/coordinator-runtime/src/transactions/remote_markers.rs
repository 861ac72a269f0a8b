//! Has another broker write the markers of a transaction to the partitions that it leads.
//!
//! Without KIP-890, a producer runs many transactions in one epoch, and a late copy of a marker would end the next one.
//! The coordinator therefore sends each log's end offset with the marker. The leader doesn't let the marker end a
//! transaction that began at or after that offset (ADR 57).

use std::sync::Arc;

use coordinator::transactions::TransactionPartitions;
use metadata::Image;
use metadata::features::{LEVEL_0_42, OTTLA_FEATURE};
use record::{BrokerId, PartitionIndex, TransactionResult};
use replica_runtime::broker_connections::BrokerConnections;
use storage::TransactionEnd;
use wire::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic,
    OffsetForLeaderTopicResult,
};
use wire::messages::write_txn_markers::{
    SeenLogEnd, WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use super::markers::is_done;

/// The markers of one transaction for the partitions of one other broker.
#[derive(Clone, Debug)]
pub struct RemoteMarkers {
    /// The metadata in which `leader` leads all `partitions`.
    pub image: Arc<Image>,
    pub coordinator: BrokerId,
    pub leader: BrokerId,
    pub end: TransactionEnd,
    pub partitions: TransactionPartitions,
}

impl RemoteMarkers {
    /// Makes one attempt to write the markers. Returns the partitions that need none any longer.
    pub(super) async fn write(self, connections: Arc<BrokerConnections>) -> TransactionPartitions {
        self.try_write(&connections).await.unwrap_or_default()
    }

    async fn try_write(&self, connections: &BrokerConnections) -> Option<TransactionPartitions> {
        let response = if self.needs_log_ends() {
            let log_ends = connections.call(self.leader, &self.request_for_log_ends()).await?;
            connections.call(self.leader, &self.request(Some(&log_ends.read().ok()?))).await?
        } else {
            connections.call(self.leader, &self.request(None)).await?
        };
        Some(marked_in(&response.read().ok()?))
    }

    /// Returns whether the markers must name the ends of their logs, and the leader understands that.
    pub fn needs_log_ends(&self) -> bool {
        let checks_ends =
            self.image.broker(self.leader).is_some_and(|leader| leader.supports(OTTLA_FEATURE, LEVEL_0_42));
        checks_ends && !self.end.has_own_epoch
    }

    /// Returns the request for the ends of the present leader epochs, which are the ends of the logs.
    pub fn request_for_log_ends(&self) -> OffsetForLeaderEpochRequest<'_> {
        let mut topics = Vec::new();
        for (name, indexes) in &self.partitions {
            let topic = self.image.topic(name);
            let partitions = indexes.iter().filter_map(|&partition| {
                let epoch = topic?.partition(PartitionIndex(partition))?.leader_epoch.0;
                Some(OffsetForLeaderPartition { partition, current_leader_epoch: epoch, leader_epoch: epoch })
            });
            topics.push(OffsetForLeaderTopic { topic: name, partitions: partitions.collect() });
        }
        OffsetForLeaderEpochRequest { replica_id: self.coordinator.0, topics: topics.into() }
    }

    /// Returns the request with the markers. With `log_ends`, it has only the partitions whose ends the leader has
    /// told. The others wait for the next attempt.
    pub fn request<'r>(&'r self, log_ends: Option<&OffsetForLeaderEpochResponse<'r>>) -> WriteTxnMarkersRequest<'r> {
        let topics = match log_ends {
            Some(log_ends) => log_ends.topics.iter().filter_map(|topic| self.topic_with_log_ends(&topic)).collect(),
            None => self.topics(),
        };
        let end = &self.end;
        let marker = WritableTxnMarker {
            producer_id: end.producer_id.0,
            producer_epoch: end.producer_epoch.0,
            transaction_result: end.marker.result == TransactionResult::Commit,
            topics: topics.into(),
            coordinator_epoch: end.marker.coordinator_epoch,
            transaction_version: if end.has_own_epoch { 2 } else { 0 },
            base_timestamp: end.base_timestamp.0,
        };
        WriteTxnMarkersRequest { markers: vec![marker].into() }
    }

    fn topics(&self) -> Vec<WritableTxnMarkerTopic<'_>> {
        let topics = self.partitions.iter().map(|(name, indexes)| WritableTxnMarkerTopic {
            name,
            partition_indexes: indexes.iter().copied().collect(),
            ..Default::default()
        });
        topics.collect()
    }

    fn topic_with_log_ends<'t>(&self, ends: &OffsetForLeaderTopicResult<'t>) -> Option<WritableTxnMarkerTopic<'t>> {
        let topic_id = self.image.topic(ends.topic)?.id;
        let known: Vec<_> =
            ends.partitions.iter().filter(|end| end.error_code.is_none() && end.end_offset >= 0).collect();
        let seen_ends =
            known.iter().map(|end| SeenLogEnd { topic_id, leader_epoch: end.leader_epoch, end_offset: end.end_offset });
        Some(WritableTxnMarkerTopic {
            name: ends.topic,
            partition_indexes: known.iter().map(|end| end.partition).collect(),
            seen_ends: seen_ends.collect(),
        })
    }
}

/// Returns the partitions in the response of another broker that need no marker any longer.
pub fn marked_in(response: &WriteTxnMarkersResponse<'_>) -> TransactionPartitions {
    let mut marked = TransactionPartitions::new();
    for topic in response.markers.iter().flat_map(|marker| marker.topics) {
        let done = topic.partitions.iter().filter(|partition| is_done(Some(partition.error_code)));
        marked.entry(topic.name.into()).or_default().extend(done.map(|partition| partition.partition_index));
    }
    marked
}

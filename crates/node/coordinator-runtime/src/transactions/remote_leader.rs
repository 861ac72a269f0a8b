//! Asks the leader of a partition, on another node, for the transactions that may hang there.
//!
//! Apache Kafka, and Ottla before 0.22, answer DescribeProducers only with Read on the topic, which nodes need not
//! have. With Describe they still report offsets, which show whether any transaction is older than the loss of metadata.

use std::collections::HashSet;

use metadata::decide::skipped_epoch;
use record::{BrokerId, Offset, ProducerId};
use replica_runtime::broker_connections::BrokerConnections;
use wire::ErrorCode;
use wire::messages::describe_producers::{DescribeProducersRequest, DescribeProducersResponse, TopicRequest};
use wire::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic};
use wire::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use super::inherited::Doubt;

const CONSUMER: i32 = -1;
const LATEST: i64 = -1;
const READ_COMMITTED: i8 = 1;

/// The leader of the partition in `doubt`.
pub(super) struct RemoteLeader<'a> {
    pub connections: &'a BrokerConnections,
    pub id: BrokerId,
    pub doubt: &'a Doubt,
}

/// The transactions that may hang in a partition.
pub(super) enum OpenTransactions {
    Of(HashSet<ProducerId>),
    /// There may be some, and this node lacks the permission to learn their producers.
    Hidden,
}

impl RemoteLeader<'_> {
    /// Returns the transactions that may hang; `None` if the leader can't answer at present.
    pub(super) async fn open_transactions(&self) -> Option<OpenTransactions> {
        let topic = TopicRequest { name: &self.doubt.topic, partition_indexes: vec![self.doubt.tenure.1.0].into() };
        let frame = self.connections.call(self.id, &DescribeProducersRequest { topics: vec![topic].into() }).await?;
        let response: DescribeProducersResponse<'_> = frame.read().ok()?;
        let partition = response.topics.iter().next()?.partitions.iter().next()?;
        match partition.error_code {
            ErrorCode::NONE => {
                let open = partition.active_producers.iter().filter(|one| one.current_txn_start_offset >= 0);
                Some(OpenTransactions::Of(open.map(|one| ProducerId(one.producer_id)).collect()))
            }
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => Some(judge(self.last_stable().await, self.end_at_loss().await)),
            _ => None,
        }
    }

    async fn last_stable(&self) -> Option<Offset> {
        let (_, index, epoch) = self.doubt.tenure;
        let partition =
            ListOffsetsPartition { partition_index: index.0, current_leader_epoch: epoch.0, timestamp: LATEST };
        let topics = vec![ListOffsetsTopic { name: &self.doubt.topic, partitions: vec![partition].into() }].into();
        let request =
            ListOffsetsRequest { replica_id: CONSUMER, isolation_level: READ_COMMITTED, topics, timeout_ms: 0 };
        let frame = self.connections.call(self.id, &request).await?;
        let response: ListOffsetsResponse<'_> = frame.read().ok()?;
        let partition = response.topics.iter().next()?.partitions.iter().next()?;
        known(partition.error_code, partition.offset)
    }

    /// Returns the end of the records that were written before the latest loss of metadata.
    async fn end_at_loss(&self) -> Option<Offset> {
        let (_, index, epoch) = self.doubt.tenure;
        let leader_epoch = skipped_epoch(epoch).0;
        let partition = OffsetForLeaderPartition { partition: index.0, current_leader_epoch: epoch.0, leader_epoch };
        let topics = vec![OffsetForLeaderTopic { topic: &self.doubt.topic, partitions: vec![partition].into() }].into();
        let request = OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics };
        let frame = self.connections.call(self.id, &request).await?;
        let response: OffsetForLeaderEpochResponse<'_> = frame.read().ok()?;
        let partition = response.topics.iter().next()?.partitions.iter().next()?;
        known(partition.error_code, partition.end_offset)
    }
}

fn known(error: ErrorCode, offset: i64) -> Option<Offset> {
    (error == ErrorCode::NONE && offset >= 0).then_some(Offset(offset))
}

fn judge(last_stable: Option<Offset>, end_at_loss: Option<Offset>) -> OpenTransactions {
    match last_stable.zip(end_at_loss) {
        Some((stable, end)) if stable >= end => OpenTransactions::Of(HashSet::new()),
        _ => OpenTransactions::Hidden,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stable_offset_beyond_the_loss_proves_that_no_transaction_hangs() {
        let (at, denied) = (|offset| known(ErrorCode::NONE, offset), known(ErrorCode::TOPIC_AUTHORIZATION_FAILED, 0));
        assert!(matches!(judge(at(7), at(7)), OpenTransactions::Of(open) if open.is_empty()));
        for (stable, end) in [(at(6), at(7)), (at(7), at(-1)), (denied, at(0)), (at(7), denied)] {
            assert!(matches!(judge(stable, end), OpenTransactions::Hidden), "{stable:?} {end:?}");
        }
    }
}

//! Asks the leader of a partition, on another node, for the transactions that may hang there.
//!
//! Apache Kafka answers DescribeProducers only with Read on the topic, which nodes need not have. With Describe it
//! still reports offsets, which show whether any transaction is old enough to hang.

use std::collections::HashSet;

use record::{BrokerId, LeaderEpoch, Offset, ProducerId};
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
const READ_UNCOMMITTED: i8 = 0;
const READ_COMMITTED: i8 = 1;

/// The leader of the partition in `doubt`.
pub(super) struct RemoteLeader<'a> {
    pub connections: &'a BrokerConnections,
    pub id: BrokerId,
    pub doubt: &'a Doubt,
}

/// The transactions that may hang in a partition.
#[derive(Debug, PartialEq)]
pub(super) enum OpenTransactions {
    Of(HashSet<ProducerId>),
    /// There may be some below `end`, and this node lacks the permission to learn their producers.
    Hidden {
        end: Option<Offset>,
    },
}

/// The leader's answer to a request for an offset.
type Answer = Result<Offset, ErrorCode>;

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
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => judge(self.end().await?, self.latest(READ_COMMITTED).await?),
            _ => None,
        }
    }

    /// Returns the offset below which the transactions that may hang have begun.
    async fn end(&self) -> Option<Answer> {
        match (self.doubt.end, self.doubt.skipped_epoch) {
            (Some(end), _) => Some(Ok(end)),
            (None, Some(epoch)) => self.end_of(epoch).await,
            // Each transaction that is open at the first check must end first.
            (None, None) => self.latest(READ_UNCOMMITTED).await,
        }
    }

    async fn latest(&self, isolation_level: i8) -> Option<Answer> {
        let (_, index, epoch) = self.doubt.tenure;
        let partition =
            ListOffsetsPartition { partition_index: index.0, current_leader_epoch: epoch.0, timestamp: LATEST };
        let topics = vec![ListOffsetsTopic { name: &self.doubt.topic, partitions: vec![partition].into() }].into();
        let request = ListOffsetsRequest { replica_id: CONSUMER, isolation_level, topics, timeout_ms: 0 };
        let frame = self.connections.call(self.id, &request).await?;
        let response: ListOffsetsResponse<'_> = frame.read().ok()?;
        let partition = response.topics.iter().next()?.partitions.iter().next()?;
        Some(answer(partition.error_code, partition.offset))
    }

    async fn end_of(&self, LeaderEpoch(leader_epoch): LeaderEpoch) -> Option<Answer> {
        let (_, index, epoch) = self.doubt.tenure;
        let partition = OffsetForLeaderPartition { partition: index.0, current_leader_epoch: epoch.0, leader_epoch };
        let topics = vec![OffsetForLeaderTopic { topic: &self.doubt.topic, partitions: vec![partition].into() }].into();
        let request = OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics };
        let frame = self.connections.call(self.id, &request).await?;
        let response: OffsetForLeaderEpochResponse<'_> = frame.read().ok()?;
        let partition = response.topics.iter().next()?.partitions.iter().next()?;
        Some(answer(partition.error_code, partition.end_offset))
    }
}

fn answer(error: ErrorCode, offset: i64) -> Answer {
    (error == ErrorCode::NONE).then_some(Offset(offset)).ok_or(error)
}

fn judge(end: Answer, last_stable: Answer) -> Option<OpenTransactions> {
    match (end, last_stable) {
        (_, Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)) | (Ok(Offset(..0)), _) => {
            Some(OpenTransactions::Hidden { end: None })
        }
        (Ok(end), Ok(stable)) if stable >= end => Some(OpenTransactions::Of(HashSet::new())),
        (Ok(end), Ok(_)) => Some(OpenTransactions::Hidden { end: Some(end) }),
        // Other errors are usual after an election, and pass.
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stable_offset_at_the_end_proves_that_no_transaction_hangs() {
        let (at, hidden) = (|offset| Ok(Offset(offset)), |end| Some(OpenTransactions::Hidden { end }));
        assert_eq!(judge(at(7), at(7)), Some(OpenTransactions::Of(HashSet::new())));
        assert_eq!(judge(at(7), at(6)), hidden(Some(Offset(7))));
        assert_eq!(judge(at(-1), at(7)), hidden(None));
        assert_eq!(judge(at(0), Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)), hidden(None));
        assert_eq!(judge(at(0), Err(ErrorCode::OFFSET_NOT_AVAILABLE)), None);
    }
}

//! Errors for the requests that commit offsets, acknowledge records, and add partitions to a transaction.

use wire::ErrorCode;
use wire::messages::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
    AddPartitionsToTxnTopicResult,
};
use wire::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use wire::messages::share_acknowledge::{
    PartitionData, ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareAcknowledgeTopicResponse,
};
use wire::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitResponse, TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};

use super::{Refusable, Refusal, Subjects, TopicName};

/// Implements [`Refusable`] for a commit with or without a transaction. Their fields have the same names.
macro_rules! commit {
    ($request:ident, $response:ident, $topic:ident, $partition:ident) => {
        impl<'a> Refusable<'a> for $request<'a> {
            type Response = $response<'a>;
            const NAMES_TOPICS: bool = true;
            const NAMES_GROUPS: bool = true;

            fn subjects(&self) -> Subjects<'a> {
                let topics = self.topics.iter().map(|topic| TopicName(topic.name, topic.topic_id));
                Subjects { groups: vec![self.group_id], member: self.member_id, ..Subjects::of_topics(topics) }
            }

            fn rest(&self, refusal: &Refusal) -> Option<Self> {
                let others = self.topics.iter().filter(|topic| !refusal.covers(TopicName(topic.name, topic.topic_id)));
                Some($request { topics: others.collect(), ..self.clone() }).filter(|rest| !rest.topics.is_empty())
            }

            fn refuse(&self, refusal: &Refusal, response: &mut $response<'a>) {
                let refused = |partition_index| $partition { partition_index, error_code: refusal.code };
                let topics = self.topics.iter().filter(|topic| refusal.covers(TopicName(topic.name, topic.topic_id)));
                let topics = topics.map(|topic| $topic {
                    name: topic.name,
                    topic_id: topic.topic_id,
                    partitions: topic.partitions.iter().map(|partition| refused(partition.partition_index)).collect(),
                });
                response.topics = response.topics.iter().chain(topics).collect();
            }
        }
    };
}

commit!(OffsetCommitRequest, OffsetCommitResponse, OffsetCommitResponseTopic, OffsetCommitResponsePartition);
commit!(
    TxnOffsetCommitRequest,
    TxnOffsetCommitResponse,
    TxnOffsetCommitResponseTopic,
    TxnOffsetCommitResponsePartition
);

/// Clients send versions up to 3. The coordinator adds all partitions of a request, or none.
impl<'a> Refusable<'a> for AddPartitionsToTxnRequest<'a> {
    type Response = AddPartitionsToTxnResponse<'a>;
    const NAMES_TOPICS: bool = true;
    const NAMES_GROUPS: bool = false;

    fn subjects(&self) -> Subjects<'a> {
        Subjects::of_topics(self.v3_and_below_topics.iter().map(|topic| TopicName::only(topic.name)))
    }

    fn rest(&self, _: &Refusal) -> Option<Self> {
        None
    }

    fn refuse(&self, refusal: &Refusal, response: &mut AddPartitionsToTxnResponse<'a>) {
        let refused = |topic: AddPartitionsToTxnTopic<'a>| {
            let is_covered = refusal.covers(TopicName::only(topic.name));
            let partition_error_code = if is_covered { refusal.code } else { ErrorCode::OPERATION_NOT_ATTEMPTED };
            let result = |partition_index| AddPartitionsToTxnPartitionResult { partition_index, partition_error_code };
            let results_by_partition = topic.partitions.iter().map(result).collect();
            AddPartitionsToTxnTopicResult { name: topic.name, results_by_partition }
        };
        response.results_by_topic_v3_and_below = self.v3_and_below_topics.iter().map(refused).collect();
    }
}

impl<'a> Refusable<'a> for ShareAcknowledgeRequest<'a> {
    type Response = ShareAcknowledgeResponse<'a>;
    const NAMES_TOPICS: bool = true;
    const NAMES_GROUPS: bool = true;

    fn subjects(&self) -> Subjects<'a> {
        let topics = self.topics.iter().map(|topic| TopicName("", topic.topic_id));
        Subjects { groups: Vec::from_iter(self.group_id), ..Subjects::of_topics(topics) }
    }

    /// The node gets even a request without topics, because the client counts it in its share session.
    fn rest(&self, refusal: &Refusal) -> Option<Self> {
        let others = self.topics.iter().filter(|topic| !refusal.covers(TopicName("", topic.topic_id)));
        Some(ShareAcknowledgeRequest { topics: others.collect(), ..self.clone() })
    }

    fn refuse(&self, refusal: &Refusal, response: &mut ShareAcknowledgeResponse<'a>) {
        let refused =
            |partition_index| PartitionData { partition_index, error_code: refusal.code, ..Default::default() };
        let topics = self.topics.iter().filter(|topic| refusal.covers(TopicName("", topic.topic_id)));
        let topics = topics.map(|topic| ShareAcknowledgeTopicResponse {
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(|partition| refused(partition.partition_index)).collect(),
        });
        response.responses = response.responses.iter().chain(topics).collect();
    }
}

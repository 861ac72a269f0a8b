//! Errors for the requests that write and read records.

use wire::messages::fetch::{FetchRequest, FetchResponse, PartitionData};
use wire::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceResponse,
};

use super::{Refusable, Refusal, Subjects, TopicName, edit};

impl<'a> Refusable<'a> for ProduceRequest<'a> {
    type Response = ProduceResponse<'a>;
    const NAMES_TOPICS: bool = true;
    const NAMES_GROUPS: bool = false;

    fn subjects(&self) -> Subjects<'a> {
        Subjects {
            is_answered: self.acks != 0,
            ..Subjects::of_topics(self.topic_data.iter().map(|topic| TopicName(topic.name, topic.topic_id)))
        }
    }

    fn rest(&self, refusal: &Refusal) -> Option<Self> {
        let others = self.topic_data.iter().filter(|topic| !refusal.covers(TopicName(topic.name, topic.topic_id)));
        Some(ProduceRequest { topic_data: others.collect(), ..self.clone() }).filter(|rest| !rest.topic_data.is_empty())
    }

    fn refuse(&self, refusal: &Refusal, response: &mut ProduceResponse<'a>) {
        let refused = |partition: PartitionProduceData<'a>| PartitionProduceResponse {
            index: partition.index,
            error_code: refusal.code,
            base_offset: -1,
            ..PartitionProduceResponse::default()
        };
        let topics = self.topic_data.iter().filter(|topic| refusal.covers(TopicName(topic.name, topic.topic_id)));
        let topics = topics.map(|topic| TopicProduceResponse {
            name: topic.name,
            topic_id: topic.topic_id,
            partition_responses: topic.partition_data.iter().map(refused).collect(),
        });
        response.responses = response.responses.iter().chain(topics).collect();
    }
}

/// The nodes keep no fetch sessions, so each request and each response has all its topics.
impl<'a> Refusable<'a> for FetchRequest<'a> {
    type Response = FetchResponse<'a>;
    const NAMES_TOPICS: bool = true;
    const NAMES_GROUPS: bool = false;

    fn subjects(&self) -> Subjects<'a> {
        Subjects::of_topics(self.topics.iter().map(|topic| TopicName(topic.topic, topic.topic_id)))
    }

    fn rest(&self, _: &Refusal) -> Option<Self> {
        // A broker doesn't wait for records if a partition has an error.
        Some(FetchRequest { max_wait_ms: 0, ..self.clone() })
    }

    fn refuse(&self, refusal: &Refusal, response: &mut FetchResponse<'a>) {
        edit(&mut response.responses, |topic| {
            if refusal.covers(TopicName(topic.topic, topic.topic_id)) {
                edit(&mut topic.partitions, |partition| {
                    *partition = PartitionData {
                        partition_index: partition.partition_index,
                        error_code: refusal.code,
                        high_watermark: -1,
                        records: Some(wire::Records::default()),
                        ..PartitionData::default()
                    };
                });
            }
        });
    }
}

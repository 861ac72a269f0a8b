//! Errors for the requests that look something up. The node gets them whole, and its response is changed.

use wire::Array;
use wire::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use wire::messages::list_offsets::{ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse};
use wire::messages::metadata::{MetadataRequest, MetadataResponse};
use wire::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchResponse};

use super::{Refusable, Refusal, Subjects, TopicName, edit};

impl<'a> Refusable<'a> for ListOffsetsRequest<'a> {
    type Response = ListOffsetsResponse<'a>;
    const NAMES_TOPICS: bool = true;
    const NAMES_GROUPS: bool = false;

    fn subjects(&self) -> Subjects<'a> {
        Subjects::of_topics(self.topics.iter().map(|topic| TopicName::only(topic.name)))
    }

    fn rest(&self, _: &Refusal) -> Option<Self> {
        Some(self.clone())
    }

    fn refuse(&self, refusal: &Refusal, response: &mut ListOffsetsResponse<'a>) {
        let refused = ListOffsetsPartitionResponse { error_code: refusal.code, ..Default::default() };
        edit(&mut response.topics, |topic| {
            if refusal.covers(TopicName::only(topic.name)) {
                edit(&mut topic.partitions, |partition| {
                    *partition = ListOffsetsPartitionResponse { partition_index: partition.partition_index, ..refused };
                });
            }
        });
    }
}

impl<'a> Refusable<'a> for MetadataRequest<'a> {
    type Response = MetadataResponse<'a>;
    const NAMES_TOPICS: bool = true;
    const NAMES_GROUPS: bool = false;

    fn subjects(&self) -> Subjects<'a> {
        let topics = self.topics.iter().flatten();
        let name = |text: Option<wire::Text<'a>>| text.and_then(|text| text.as_str()).unwrap_or_default();
        Subjects::of_topics(topics.map(|topic| TopicName(name(topic.name), topic.topic_id)))
    }

    fn rest(&self, _: &Refusal) -> Option<Self> {
        Some(MetadataRequest { allow_auto_topic_creation: false, ..self.clone() })
    }

    fn refuse(&self, refusal: &Refusal, response: &mut MetadataResponse<'a>) {
        edit(&mut response.topics, |topic| {
            if refusal.covers(TopicName(topic.name.unwrap_or_default(), topic.topic_id)) {
                (topic.error_code, topic.partitions) = (refusal.code, Array::EMPTY);
            }
        });
    }
}

/// The coordinator of a transaction is selected by its transactional id, in place of a group.
impl<'a> Refusable<'a> for FindCoordinatorRequest<'a> {
    type Response = FindCoordinatorResponse<'a>;
    const NAMES_TOPICS: bool = false;
    const NAMES_GROUPS: bool = true;

    fn subjects(&self) -> Subjects<'a> {
        Subjects::of_groups(self.coordinator_keys.iter().chain([self.key]))
    }

    fn rest(&self, _: &Refusal) -> Option<Self> {
        Some(self.clone())
    }

    fn refuse(&self, refusal: &Refusal, response: &mut FindCoordinatorResponse<'a>) {
        // A version has either these fields or the list.
        (response.error_code, response.node_id, response.host, response.port) = (refusal.code, -1, "", -1);
        let refused =
            Coordinator { key: "", node_id: -1, host: "", port: -1, error_code: refusal.code, error_message: None };
        edit(&mut response.coordinators, |coordinator| {
            if refusal.covers_group(coordinator.key) {
                *coordinator = Coordinator { key: coordinator.key, ..refused };
            }
        });
    }
}

impl<'a> Refusable<'a> for OffsetFetchRequest<'a> {
    type Response = OffsetFetchResponse<'a>;
    const NAMES_TOPICS: bool = false;
    const NAMES_GROUPS: bool = true;

    fn subjects(&self) -> Subjects<'a> {
        Subjects::of_groups(self.groups.iter().map(|group| group.group_id).chain([self.group_id]))
    }

    fn rest(&self, _: &Refusal) -> Option<Self> {
        Some(self.clone())
    }

    fn refuse(&self, refusal: &Refusal, response: &mut OffsetFetchResponse<'a>) {
        // Version 1 has errors only at the partitions, and versions from 8 only at the groups.
        response.error_code = refusal.code;
        edit(&mut response.topics, |topic| {
            edit(&mut topic.partitions, |one| (one.error_code, one.committed_offset) = (refusal.code, -1));
        });
        edit(&mut response.groups, |group| {
            if refusal.covers_group(group.group_id) {
                (group.error_code, group.topics) = (refusal.code, Array::EMPTY);
            }
        });
    }
}

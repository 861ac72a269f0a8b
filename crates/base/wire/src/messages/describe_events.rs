//! DescribeEvents: returns the events that a node keeps, and those of the nodes that are only controllers. The API is
//! an extension of Ottla. ApiVersions does not list it, and Apache Kafka's brokers close the connection.

use record::Uuid;

use crate::{Array, ErrorCode, Message};

/// A request for the latest events in a range of time. Timestamps are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20026, versions = 0..=0, flexible = 0..)]
pub struct DescribeEventsRequest<'a> {
    /// The earliest time of an event.
    pub since: i64,
    /// The latest time of an event.
    pub until: i64,
    /// The topic that the events must concern; null for all events.
    pub topic: Option<&'a str>,
    /// The most events of one node in the response.
    pub max_events: i32,
}

/// The events that the client may see.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20026, versions = 0..=0, flexible = 0..)]
pub struct DescribeEventsResponse<'a> {
    /// The time for which the client must pause because of a quota, in milliseconds.
    pub throttle_time_ms: i32,
    /// The reason why no events are described; `NONE` means success.
    pub error_code: ErrorCode,
    /// The responding node, and then the nodes that are only controllers.
    pub nodes: Array<'a, NodeEvents<'a>>,
}

/// The events of one node.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct NodeEvents<'a> {
    pub node_id: i32,
    /// The reason why the events of the node are unknown; null if they are known.
    pub error_message: Option<&'a str>,
    /// The events, the oldest first.
    pub events: Array<'a, DescribedEvent<'a>>,
    /// `true` if the node has earlier events that match the request.
    pub has_more: bool,
    /// The time of the node's oldest event, if it may have dropped earlier ones for lack of room; otherwise -1.
    pub kept_since: i64,
}

/// Something that has happened in the cluster.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct DescribedEvent<'a> {
    /// The time of the event on the clock of its node.
    pub timestamp: i64,
    /// The kind of the event, such as `leader`. Later releases may add kinds.
    pub kind: &'a str,
    /// The beginning of a sentence, which the names of the topics complete.
    pub text: &'a str,
    /// The topics that the event concerns.
    pub topics: Array<'a, EventTopic<'a>>,
    /// The group that the event concerns; null without one.
    pub group: Option<&'a str>,
    /// The cause of the event, in words.
    pub cause: &'a str,
    /// The principal whose request has caused the event; null without one.
    pub user: Option<&'a str>,
}

/// A topic that an event concerns.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct EventTopic<'a> {
    pub name: &'a str,
    /// The indexes of the partitions; none if the event concerns the whole topic.
    pub partitions: Array<'a, i32>,
    /// The id of a topic that was created or deleted; otherwise zero.
    #[kafka(tag = 0)]
    pub topic_id: Uuid,
}

impl DescribedEvent<'_> {
    /// Returns the names and ids of the topics whose ids the event has.
    pub fn topic_ids(&self) -> impl Iterator<Item = (String, Uuid)> {
        self.topics
            .iter()
            .filter(|topic| topic.topic_id != Uuid::ZERO)
            .map(|topic| (topic.name.to_owned(), topic.topic_id))
    }
}

//! Sends requests with the messages of the crate `wire`, for the APIs and versions that `kafka_protocol` lacks. Apache
//! Kafka reads and writes the same bytes in these tests, so they check `wire` too.

use std::fmt::Debug;

use bytes::Bytes;
use harness::connection::Connection;
use record::Uuid;
use wire::messages::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use wire::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use wire::messages::list_offsets::{ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic};
use wire::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};
use wire::messages::read_share_group_state_summary as summary;
use wire::messages::share_group_describe::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};
use wire::{Array, ErrorCode, Message, Request, Response};

use crate::normalization;

/// The response to a request, not yet decoded.
pub struct Frame {
    /// The bytes of the response; `None` if the broker has closed the connection.
    bytes: Option<Bytes>,
    version: i16,
}

/// Sends `request` in `version`, and waits for the response.
pub fn call<'a>(connection: &mut Connection, version: i16, request: &(impl Request + Message<'a>)) -> Frame {
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, 7, Some("words"), version, request);
    Frame { bytes: connection.send(&frame).ok().and_then(|()| connection.frame()), version }
}

impl Frame {
    /// Decodes the response. Panics if there is none.
    pub fn read<'a, R: Response + Message<'a>>(&'a self) -> R {
        let bytes = self.bytes.as_ref().unwrap_or_else(|| panic!("{} has closed the connection", R::API_KEY));
        let (_, body) = wire::decode_response_header(bytes, R::API_KEY, self.version).unwrap();
        wire::decode_body(body, self.version).unwrap()
    }

    /// Returns the response as a text to compare, or says that the broker has closed the connection.
    pub fn text<'a, R: Response + Message<'a> + Debug>(&'a self) -> String {
        match self.bytes {
            Some(_) => normalization::wire_response(&format!("{:#?}", self.read::<R>())),
            None => "closed".to_owned(),
        }
    }
}

/// Returns an array with one element.
pub fn one<'a, T>(element: T) -> Array<'a, T> {
    Array::Vec(vec![element])
}

/// Creates a topic with one partition, and waits until the broker serves it. Returns the id of the topic.
pub fn create_topic(connection: &mut Connection, name: &str, configs: &[(&str, &str)]) -> Uuid {
    let configs = configs.iter().map(|&(name, value)| CreatableTopicConfig { name, value: Some(value) }).collect();
    let topics = one(CreatableTopic { name, num_partitions: 1, replication_factor: 1, configs, ..Default::default() });
    call(connection, 7, &CreateTopicsRequest { topics, ..Default::default() });
    let topics = one(ListOffsetsTopic { name, partitions: one(Default::default()) });
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    testkit::wait_until("the broker serves the topic", || {
        let frame = call(connection, 7, &request);
        let topics = frame.read::<ListOffsetsResponse<'_>>().topics.to_vec();
        topics[0].partitions.iter().all(|partition| partition.error_code.is_none())
    });
    topic_id(connection, name)
}

/// Returns the id of the topic `name`, which must exist.
pub fn topic_id(connection: &mut Connection, name: &str) -> Uuid {
    let topic = MetadataRequestTopic { name: Some(name.into()), ..Default::default() };
    let request = MetadataRequest { topics: Some(one(topic)), allow_auto_topic_creation: false, ..Default::default() };
    let frame = call(connection, 12, &request);
    frame.read::<MetadataResponse<'_>>().topics.to_vec()[0].topic_id
}

/// Has the broker create the topics of the group coordinator and of the share coordinator, and waits until it has
/// loaded them. Each has one partition. `topic` is the id of any topic.
pub fn await_coordinators(connection: &mut Connection, topic: Uuid) {
    let share_key = format!("any:{topic}:0");
    for (key_type, key) in [(0, "any"), (2, &*share_key)] {
        let request = FindCoordinatorRequest { key_type, coordinator_keys: one(key), ..Default::default() };
        testkit::wait_until("the broker names a coordinator", || {
            let frame = call(connection, 6, &request);
            frame.read::<FindCoordinatorResponse<'_>>().coordinators.iter().all(|found| found.error_code.is_none())
        });
    }
    let describe = ShareGroupDescribeRequest { group_ids: one("any"), ..Default::default() };
    testkit::wait_until("the group coordinator is loaded", || {
        let frame = call(connection, 1, &describe);
        frame.read::<ShareGroupDescribeResponse<'_>>().groups.to_vec()[0].error_code == ErrorCode::GROUP_ID_NOT_FOUND
    });
    let topics = one(summary::ReadStateSummaryData { topic_id: topic, partitions: one(Default::default()) });
    let read = summary::ReadShareGroupStateSummaryRequest { group_id: "any", topics, ..Default::default() };
    testkit::wait_until("the share coordinator is loaded", || {
        let frame = call(connection, 1, &read);
        let results = frame.read::<summary::ReadShareGroupStateSummaryResponse<'_>>().results.to_vec();
        results[0].partitions.iter().all(|partition| partition.error_code.is_none())
    });
}

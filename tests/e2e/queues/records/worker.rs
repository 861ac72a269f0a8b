//! A share partition whose state the test initializes itself, and members that fetch from it without a group
//! coordinator. They use the broker's own messages, because the foreign crate lacks version 2; `foreign_clients` tests
//! the encoding.

use std::fmt::Debug;

use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::Connection;
use harness::{Broker, unique};
use kafka_protocol::messages::MetadataRequest;
use record::Uuid;
use wire::messages::find_coordinator::FindCoordinatorRequest;
use wire::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
};
use wire::messages::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, ShareFetchRequest, ShareFetchResponse,
};
use wire::messages::{
    alter_share_group_offsets as reset, find_coordinator, incremental_alter_configs as alter,
    initialize_share_group_state as initialize, read_share_group_state_summary as summary,
};
use wire::{Array, ErrorCode, Message, Request, Response};

pub const GAP: i8 = 0;
pub const ACCEPT: i8 = 1;
pub const RELEASE: i8 = 2;
pub const REJECT: i8 = 3;
pub const RENEW: i8 = 4;

/// A `MaxWaitMs` that no test outlasts.
pub const FOR_EVER: i32 = 600_000;

/// The first offset, the last offset and the type of an acknowledgement.
pub type Acknowledged = (i64, i64, i8);
/// The first offset, the last offset and the delivery count of an acquired range.
pub type Delivered = (i64, i64, i16);

/// Partition 0 of a topic, as a new group sees it.
#[derive(Clone)]
pub struct Jobs {
    pub group: String,
    pub topic: String,
    pub topic_id: Uuid,
}

/// One member with its connection and its share session.
pub struct Worker {
    jobs: Jobs,
    id: String,
    pub connection: Connection,
    pub epoch: i32,
}

/// The content of the response to a ShareFetch.
#[derive(Debug, Default)]
pub struct Fetched {
    pub error: ErrorCode,
    pub partition_error: ErrorCode,
    pub acknowledge_error: ErrorCode,
    pub leader: i32,
    pub throttle_time_ms: i32,
    pub ranges: Vec<Delivered>,
    /// The base offsets of the batches.
    pub batches: Vec<i64>,
}

impl Jobs {
    /// Creates a topic, and a state that starts at offset 0.
    pub fn create(broker: &Broker) -> Jobs {
        let topic = unique("jobs");
        Connection::open(broker).create_topic(&topic, 1);
        let jobs = Jobs::of(broker, &topic);
        jobs.initialize(broker, 1, 0);
        jobs
    }

    /// Returns partition 0 of `topic` in a group without a state.
    pub fn of(broker: &Broker, topic: &str) -> Jobs {
        let topics = Connection::open(broker).call(12, &MetadataRequest::default().with_topics(None)).topics;
        let id = topics.iter().find(|one| one.name == Some(topic_name(topic))).unwrap().topic_id;
        Jobs { group: unique("workers"), topic: topic.to_owned(), topic_id: Uuid(id.into_bytes()) }
    }

    /// Appends one batch for each of these numbers of records.
    pub fn produce(&self, broker: &Broker, batches: &[usize]) {
        let mut connection = Connection::open(broker);
        for len in batches {
            connection.produce(&self.topic, 0, batch::encode(Identity::NONE, &vec![Record::of("job"); *len])).unwrap();
        }
    }

    pub fn set(&self, broker: &Broker, configs: &[(&str, &str)]) {
        let configs = configs.iter().map(|&(name, value)| alter::AlterableConfig {
            name,
            config_operation: 0,
            value: Some(value),
        });
        let group =
            alter::AlterConfigsResource { resource_type: 32, resource_name: &self.group, configs: configs.collect() };
        let request = alter::IncrementalAlterConfigsRequest { resources: one(group), validate_only: false };
        let frame = call(&mut Connection::open(broker), 1, &request);
        let response: alter::IncrementalAlterConfigsResponse<'_> = decoded(&frame, 1);
        assert_eq!(only(&response.responses).error_code, ErrorCode::NONE, "{response:?}");
    }

    /// Replaces the stored state, as the group coordinator does for a new partition or a reset.
    pub fn initialize(&self, broker: &Broker, state_epoch: i32, start_offset: i64) {
        let partitions = one(initialize::PartitionData { partition: 0, state_epoch, start_offset, seen_offset: -1 });
        let topics = one(initialize::InitializeStateData { topic_id: self.topic_id, partitions });
        let request = initialize::InitializeShareGroupStateRequest { group_id: &self.group, topics };
        testkit::wait_for_ok(|| {
            let frame = call(&mut self.coordinator(broker)?, 0, &request);
            let response: initialize::InitializeShareGroupStateResponse<'_> = decoded(&frame, 0);
            checked(only(&only(&response.results).partitions).error_code)
        });
    }

    /// Has the group coordinator create the group without members, by setting its start offset.
    pub fn create_group(&self, broker: &Broker, start_offset: i64) {
        let mut connection = Connection::open(broker);
        let find = FindCoordinatorRequest { coordinator_keys: one(&*self.group), ..Default::default() };
        let partitions = one(reset::AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset });
        let topics = one(reset::AlterShareGroupOffsetsRequestTopic { topic_name: &self.topic, partitions });
        let request = reset::AlterShareGroupOffsetsRequest { group_id: &self.group, topics };
        testkit::wait_for_ok(|| {
            // This creates the topic of the coordinators.
            call(&mut connection, 6, &find);
            checked(
                decoded::<reset::AlterShareGroupOffsetsResponse<'_>>(&call(&mut connection, 0, &request), 0).error_code,
            )
        });
    }

    /// Returns the stored start offset and the number of finished records above it.
    pub fn stored(&self, broker: &Broker) -> (i64, i32) {
        let partitions = one(summary::PartitionData { partition: 0, leader_epoch: -1 });
        let topics = one(summary::ReadStateSummaryData { topic_id: self.topic_id, partitions });
        let request =
            summary::ReadShareGroupStateSummaryRequest { group_id: &self.group, topics, include_log_end: false };
        testkit::wait_for_ok(|| {
            let frame = call(&mut self.coordinator(broker)?, 1, &request);
            let response: summary::ReadShareGroupStateSummaryResponse<'_> = decoded(&frame, 1);
            let found = only(&only(&response.results).partitions);
            checked(found.error_code).map(|()| (found.start_offset, found.delivery_complete_count))
        })
    }

    fn coordinator(&self, broker: &Broker) -> Result<Connection, ErrorCode> {
        let key = format!("{}:{}:0", self.group, self.topic_id);
        let request = FindCoordinatorRequest { key_type: 2, coordinator_keys: one(&*key), ..Default::default() };
        let frame = call(&mut Connection::open(broker), 6, &request);
        let response: find_coordinator::FindCoordinatorResponse<'_> = decoded(&frame, 6);
        let found = only(&response.coordinators);
        checked(found.error_code)?;
        Connection::try_to(&format!("{}:{}", found.host, found.port)).map_err(|_| ErrorCode::NETWORK_EXCEPTION)
    }

    pub fn worker(&self, broker: &Broker) -> Worker {
        Worker { jobs: self.clone(), id: unique("m"), connection: Connection::open(broker), epoch: 0 }
    }
}

impl Worker {
    /// Sends the next ShareFetch of the session, which `change` may alter. It doesn't wait and has no limits.
    pub fn send_fetch(&mut self, acknowledged: &[Acknowledged], change: impl FnOnce(&mut ShareFetchRequest<'_>)) {
        let partitions = one(FetchPartition { partition_index: 0, acknowledgement_batches: batches(acknowledged) });
        let mut request = ShareFetchRequest {
            group_id: Some(&self.jobs.group),
            member_id: Some(&self.id),
            share_session_epoch: self.epoch,
            max_records: i32::MAX,
            batch_size: i32::MAX,
            topics: one(FetchTopic { topic_id: self.jobs.topic_id, partitions }),
            ..Default::default()
        };
        change(&mut request);
        send(&mut self.connection, 2, &request);
    }

    pub fn receive(&mut self) -> Fetched {
        let frame = self.connection.frame().unwrap();
        let response: ShareFetchResponse<'_> = decoded(&frame, 2);
        self.epoch += i32::from(response.error_code.is_none());
        let ShareFetchResponse { error_code: error, throttle_time_ms, .. } = response;
        let fetched = Fetched { error, throttle_time_ms, ..Default::default() };
        let Some(partition) = response.responses.iter().next().map(|topic| only(&topic.partitions)) else {
            return fetched;
        };
        let ranges =
            partition.acquired_records.iter().map(|one| (one.first_offset, one.last_offset, one.delivery_count));
        let bytes = partition.records.bytes().unwrap();
        let batches = batch::split(bytes);
        assert_eq!(batches.concat().len(), bytes.len(), "clients take the offsets of a batch that is cut for a gap");
        Fetched {
            partition_error: partition.error_code,
            acknowledge_error: partition.acknowledge_error_code,
            leader: partition.current_leader.leader_id,
            ranges: ranges.collect(),
            batches: batches.into_iter().map(batch::base_offset).collect(),
            ..fetched
        }
    }

    pub fn fetch_with(
        &mut self,
        acknowledged: &[Acknowledged],
        change: impl FnOnce(&mut ShareFetchRequest<'_>),
    ) -> Fetched {
        self.send_fetch(acknowledged, change);
        self.receive()
    }

    /// Acknowledges, and returns what is available at once. Neither may fail.
    pub fn fetch(&mut self, acknowledged: &[Acknowledged]) -> Vec<Delivered> {
        self.fetch_with(acknowledged, |_| ()).succeeded()
    }

    /// Waits until there are records.
    pub fn await_records(&mut self) -> Vec<Delivered> {
        self.fetch_with(&[], |request| request.max_wait_ms = FOR_EVER).succeeded()
    }

    /// Sends a ShareAcknowledge. Returns the error of the request, or else that of the partition.
    pub fn acknowledge(&mut self, acknowledged: &[Acknowledged]) -> ErrorCode {
        let partitions =
            one(AcknowledgePartition { partition_index: 0, acknowledgement_batches: batches(acknowledged) });
        let request = ShareAcknowledgeRequest {
            group_id: Some(&self.jobs.group),
            member_id: Some(&self.id),
            share_session_epoch: self.epoch,
            is_renew_ack: acknowledged.iter().any(|(_, _, kind)| *kind == RENEW),
            topics: one(AcknowledgeTopic { topic_id: self.jobs.topic_id, partitions }),
        };
        let frame = call(&mut self.connection, 2, &request);
        let response: ShareAcknowledgeResponse<'_> = decoded(&frame, 2);
        self.epoch += i32::from(response.error_code.is_none());
        response.responses.iter().next().map_or(response.error_code, |topic| only(&topic.partitions).error_code)
    }

    /// Closes the session with these acknowledgements.
    pub fn close(&mut self, acknowledged: &[Acknowledged]) {
        self.epoch = -1;
        assert_eq!(self.acknowledge(acknowledged), ErrorCode::NONE);
    }
}

impl Fetched {
    pub fn succeeded(self) -> Vec<Delivered> {
        assert_eq!([self.error, self.partition_error, self.acknowledge_error], [ErrorCode::NONE; 3]);
        self.ranges
    }
}

/// Makes a fetch acquire exactly `count` records, if there are as many.
pub fn strictly(count: i32) -> impl FnOnce(&mut ShareFetchRequest<'_>) {
    move |request| (request.max_records, request.share_acquire_mode) = (count, 1)
}

pub fn one<'a, T>(value: T) -> Array<'a, T> {
    Array::Vec(vec![value])
}

fn only<'a, T: wire::Field<'a> + Clone + Debug>(array: &Array<'a, T>) -> T {
    assert_eq!(array.len(), 1, "{array:?}");
    array.iter().next().unwrap()
}

fn checked(code: ErrorCode) -> Result<(), ErrorCode> {
    if code.is_none() { Ok(()) } else { Err(code) }
}

fn batches<'a>(acknowledged: &[Acknowledged]) -> Array<'a, AcknowledgementBatch<'a>> {
    let batch = |&(first_offset, last_offset, kind): &Acknowledged| AcknowledgementBatch {
        first_offset,
        last_offset,
        acknowledge_types: one(kind),
    };
    acknowledged.iter().map(batch).collect()
}

fn send<'a>(connection: &mut Connection, version: i16, request: &(impl Request + Message<'a>)) {
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, 1, Some("e2e"), version, request);
    connection.send(&frame).unwrap();
}

fn call<'a>(connection: &mut Connection, version: i16, request: &(impl Request + Message<'a>)) -> Vec<u8> {
    send(connection, version, request);
    connection.frame().unwrap().into()
}

fn decoded<'a, R: Response + Message<'a>>(frame: &'a [u8], version: i16) -> R {
    wire::decode_body(wire::decode_response_header(frame, R::API_KEY, version).unwrap().1, version).unwrap()
}

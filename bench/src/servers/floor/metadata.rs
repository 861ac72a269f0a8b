//! The floor's responses to the requests with which a client begins. They are rare, so they use the broker's codec.

use anyhow::{Context as _, Result, bail, ensure};
use record::Uuid;
use wire::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use wire::messages::create_topics::{CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse};
use wire::messages::delete_topics::{DeletableTopicResult, DeleteTopicsRequest, DeleteTopicsResponse};
use wire::messages::find_coordinator::FindCoordinatorResponse;
use wire::messages::init_producer_id::InitProducerIdResponse;
use wire::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
    ListOffsetsTopicResponse,
};
use wire::messages::metadata::{
    MetadataRequest, MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use wire::{ApiKey, ErrorCode, Message, Reader, RequestHeader, Response};

use super::topic::Topic;

/// The APIs that the floor offers, with their oldest and newest versions.
const APIS: [(ApiKey, i16, i16); 13] = [
    // As in Ottla and Kafka, Produce begins with 0, by which librdkafka decides that it may compress.
    (ApiKey::PRODUCE, 0, 13),
    (ApiKey::FETCH, 4, 18),
    (ApiKey::LIST_OFFSETS, 1, 7),
    (ApiKey::METADATA, 1, 13),
    (ApiKey::OFFSET_COMMIT, 2, 9),
    (ApiKey::OFFSET_FETCH, 1, 7),
    (ApiKey::FIND_COORDINATOR, 0, 3),
    (ApiKey::JOIN_GROUP, 0, 5),
    (ApiKey::HEARTBEAT, 0, 4),
    (ApiKey::LEAVE_GROUP, 0, 2),
    (ApiKey::SYNC_GROUP, 0, 3),
    (ApiKey::API_VERSIONS, 0, 4),
    (ApiKey::INIT_PRODUCER_ID, 0, 5),
];
const TOPIC_ID: Uuid = Uuid(*b"the floor's log.");
/// The timestamp with which ListOffsets asks for the log start offset.
const EARLIEST: i64 = -2;

/// A request whose header is decoded, and the buffer for its response.
pub struct Call<'a> {
    pub header: RequestHeader<'a>,
    pub body: Reader<'a>,
    pub out: &'a mut Vec<u8>,
}

impl<'a> Call<'a> {
    /// Decodes the body of the request.
    pub fn request<M: Message<'a>>(&mut self) -> Result<M> {
        Ok(M::decode(&mut self.body, self.header.api_version)?)
    }

    /// Encodes the response.
    pub fn respond<'r>(self, response: &(impl Response + Message<'r>)) {
        wire::encode_response(self.out, &mut Vec::new(), self.header.correlation_id, self.header.api_version, response);
    }
}

/// Responds to a request about the cluster or the topic. Fails for all other requests.
pub fn handle(mut call: Call<'_>, topic: &mut Topic) -> Result<()> {
    match ApiKey(call.header.api_key) {
        ApiKey::API_VERSIONS => {
            let api = |(key, min_version, max_version): (ApiKey, i16, i16)| ApiVersion {
                api_key: key.0,
                min_version,
                max_version,
            };
            call.respond(&ApiVersionsResponse { api_keys: APIS.into_iter().map(api).collect(), ..Default::default() });
        }
        ApiKey::METADATA => describe(call, topic)?,
        ApiKey::LIST_OFFSETS => list_offsets(call, topic)?,
        ApiKey::FIND_COORDINATOR => {
            let MetadataResponseBroker { node_id, host, port, .. } = broker(0, &topic.nodes[0])?;
            call.respond(&FindCoordinatorResponse { node_id, host, port, ..Default::default() });
        }
        ApiKey::INIT_PRODUCER_ID => {
            // The nodes share no counter, and no two producers ask in the same nanosecond.
            let producer_id = std::time::UNIX_EPOCH.elapsed()?.as_nanos() as i64;
            call.respond(&InitProducerIdResponse { producer_id, ..Default::default() });
        }
        ApiKey::CREATE_TOPICS => {
            let request: CreateTopicsRequest = call.request()?;
            clear(topic)?;
            let names = request.topics.iter().map(|topic| topic.name);
            let topics = names.map(|name| CreatableTopicResult { name, ..Default::default() }).collect();
            call.respond(&CreateTopicsResponse { topics, ..Default::default() });
        }
        ApiKey::DELETE_TOPICS => {
            let request: DeleteTopicsRequest = call.request()?;
            clear(topic)?;
            let deleted = |name| DeletableTopicResult { name: Some(name), ..Default::default() };
            let responses = request.topic_names.iter().map(deleted).collect();
            call.respond(&DeleteTopicsResponse { responses, ..Default::default() });
        }
        key => bail!("the floor does not serve {key}"),
    }
    Ok(())
}

fn describe(mut call: Call<'_>, topic: &Topic) -> Result<()> {
    let request: MetadataRequest = call.request()?;
    let nodes = topic.nodes.len();
    let partition = |number: usize| {
        let leader = number % topic.leaders;
        let replicas = || (leader..leader + nodes).map(|node| (node % nodes) as i32).collect();
        MetadataResponsePartition {
            partition_index: number as i32,
            leader_id: leader as i32,
            leader_epoch: 0,
            replica_nodes: replicas(),
            isr_nodes: replicas(),
            ..Default::default()
        }
    };
    let own = topic.name.as_deref();
    let names: Vec<&str> = match &request.topics {
        Some(topics) => topics.iter().filter_map(|asked| asked.name.and_then(|name| name.as_str()).or(own)).collect(),
        None => own.into_iter().collect(),
    };
    let described = |name| {
        let named = MetadataResponseTopic { name: Some(name), ..Default::default() };
        if own.is_some_and(|own| own != name) {
            return MetadataResponseTopic { error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ..named };
        }
        MetadataResponseTopic {
            topic_id: TOPIC_ID,
            partitions: (0..topic.logs.len()).map(partition).collect(),
            ..named
        }
    };
    call.respond(&MetadataResponse {
        brokers: (0..).zip(&topic.nodes).map(|(id, address)| broker(id, address)).collect::<Result<_>>()?,
        cluster_id: Some("floor"),
        controller_id: 0,
        topics: names.into_iter().map(described).collect(),
        ..Default::default()
    });
    Ok(())
}

fn broker(node_id: i32, address: &str) -> Result<MetadataResponseBroker<'_>> {
    let (host, port) = address.rsplit_once(':').context("the address has no port")?;
    Ok(MetadataResponseBroker { node_id, host, port: port.parse()?, rack: None })
}

/// Responds with the start or the end of each partition that has a log of its own.
fn list_offsets<'a>(mut call: Call<'a>, topic: &Topic) -> Result<()> {
    let request: ListOffsetsRequest = call.request()?;
    let partition = |ListOffsetsPartition { partition_index, timestamp, .. }| {
        let log = topic.logs.get(usize::try_from(partition_index).ok()?)?;
        let offset = if timestamp == EARLIEST { 0 } else { log.high_watermark.offset };
        Some(ListOffsetsPartitionResponse { partition_index, offset, leader_epoch: 0, ..Default::default() })
    };
    let listed = |asked: ListOffsetsTopic<'a>| ListOffsetsTopicResponse {
        name: asked.name,
        partitions: asked.partitions.iter().filter_map(partition).collect(),
    };
    call.respond(&ListOffsetsResponse { topics: request.topics.iter().map(listed).collect(), ..Default::default() });
    Ok(())
}

fn clear(topic: &mut Topic) -> Result<()> {
    ensure!(topic.name.is_none(), "the topic of --topic is neither created nor deleted");
    topic.logs[0].clear()
}

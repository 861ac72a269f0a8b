//! The frames of Produce and Fetch that simulated clients and followers exchange with the real handlers.

use std::time::Duration;

use record::Offset;
use replica_runtime::replica_fetcher::PartitionKey;
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic};
use wire::messages::produce::{PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData};
use wire::{ApiKey, ErrorCode, Message, Records, Request, decode_body, decode_response_header, encode_request};

const FETCH_VERSION: i16 = 18;
const PRODUCE_VERSION: i16 = 13;
/// The length of the size field before each frame, in bytes.
const SIZE_FIELD_LEN: usize = 4;
/// The time for which a producer waits for its acknowledgement.
const PRODUCE_TIMEOUT_MS: i32 = 5_000;

/// Returns the frame of a Produce request with one `batch`.
pub fn produce(partition: PartitionKey, batch: &[u8], acks: i16) -> Vec<u8> {
    let data = PartitionProduceData { index: partition.1.0, records: Some(Records::Bytes(batch)) };
    let topic = TopicProduceData { name: "", topic_id: partition.0, partition_data: vec![data].into() };
    let request = ProduceRequest {
        transactional_id: Some("simulated"),
        acks,
        timeout_ms: PRODUCE_TIMEOUT_MS,
        topic_data: vec![topic].into(),
    };
    encode(PRODUCE_VERSION, &request)
}

/// Returns the offset that the response in `frame` gives to the batch of [`produce`], or its error.
pub fn produced(frame: &[u8]) -> Result<Offset, ErrorCode> {
    let response: ProduceResponse<'_> = decode(frame, ApiKey::PRODUCE, PRODUCE_VERSION);
    let partition = response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
    let partition = partition.expect("a response has the partition of its request");
    if partition.error_code.is_none() { Ok(Offset(partition.base_offset)) } else { Err(partition.error_code) }
}

/// Returns the request of a consumer without a session, which waits up to `max_wait` for records from `offset` on.
pub fn consumer_fetch(partition: PartitionKey, offset: Offset, max_wait: Duration) -> FetchRequest<'static> {
    let wanted = FetchPartition {
        partition: partition.1.0,
        fetch_offset: offset.0,
        partition_max_bytes: 1_000,
        ..Default::default()
    };
    let topic = FetchTopic { topic: "", topic_id: partition.0, partitions: vec![wanted].into() };
    let max_wait_ms = i32::try_from(max_wait.as_millis()).unwrap_or(i32::MAX);
    FetchRequest { max_wait_ms, min_bytes: 1, topics: vec![topic].into(), ..Default::default() }
}

/// Returns the frame of a Fetch request.
pub fn fetch(request: &FetchRequest<'_>) -> Vec<u8> {
    encode(FETCH_VERSION, request)
}

/// Decodes the response to a request of [`fetch`].
pub fn fetch_response(frame: &[u8]) -> FetchResponse<'_> {
    decode(frame, ApiKey::FETCH, FETCH_VERSION)
}

/// Returns the batches in the response to a request of [`fetch`], those of all partitions one after the other.
pub fn fetched(frame: &[u8]) -> Vec<u8> {
    let mut batches = Vec::new();
    for topic in &fetch_response(frame).responses {
        for partition in &topic.partitions {
            batches.extend(partition.records.as_ref().and_then(Records::bytes).unwrap_or_default());
        }
    }
    batches
}

/// Splits the bytes that a connection has written into the frames of single responses.
pub fn split(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let size = u32::from_be_bytes(*bytes.first_chunk()?);
        bytes.split_off(..SIZE_FIELD_LEN + size as usize)
    })
}

pub(super) fn encode<'r, R: Request + Message<'r>>(version: i16, request: &R) -> Vec<u8> {
    let mut frame = Vec::new();
    encode_request(&mut frame, 0, None, version, request);
    frame
}

pub(super) fn decode<'f, M: Message<'f>>(frame: &'f [u8], api: ApiKey, version: i16) -> M {
    let body = decode_response_header(&frame[SIZE_FIELD_LEN..], api, version);
    body.and_then(|(_, body)| decode_body(body, version)).expect("the handlers write valid responses")
}

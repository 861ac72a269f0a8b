//! ShareFetch and ShareAcknowledge on the wire: the requests of a share session, and their responses as values.

use std::collections::BTreeMap;
use std::time::Duration;

use net::outgoing::{Connection, ResponseFrame};
use record::{Offset, PartitionIndex};
use wire::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
};
use wire::messages::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, ForgottenTopic, ShareFetchRequest, ShareFetchResponse,
};
use wire::{Array, ErrorCode};

use super::config::ShareConfig;
use super::decode::{AcquiredRange, decode_acquired};
use super::held_records::{AcknowledgedRange, PartitionAcknowledgements};
use super::record::{Acknowledgement, PartitionId};
use super::session::{FetchPlan, Purpose, SessionRequest, SessionResponse};
use crate::{Refusal, RequestError};

/// Kafka's default of `share.record.lock.duration.ms`, for responses that name no duration.
const DEFAULT_LOCK_DURATION: Duration = Duration::from_secs(30);

/// Sends one request of a share session and decodes the response, records included.
pub(super) async fn send(
    connection: &Connection,
    config: &ShareConfig,
    member_id: &str,
    request: &SessionRequest,
) -> Result<SessionResponse, RequestError> {
    let subject = || format!("group `{}`", config.group_id);
    match &request.purpose {
        Purpose::Fetch(plan) => {
            let fetch = fetch_request(config, member_id, request, plan);
            read_fetched(&connection.call_up_to(i16::MAX, &fetch, plan.limits.wait).await?, plan, subject)
        }
        Purpose::Acknowledge | Purpose::Renew | Purpose::Close => {
            let frame = connection.call(&acknowledge_request(config, member_id, request)).await?;
            read_acknowledged(&frame, &request.acknowledgements, subject)
        }
    }
}

fn fetch_request<'a>(
    config: &'a ShareConfig,
    member_id: &'a str,
    request: &SessionRequest,
    plan: &FetchPlan,
) -> ShareFetchRequest<'a> {
    let mut named: BTreeMap<PartitionId, &[AcknowledgedRange]> = plan.added.iter().map(|id| (*id, &[][..])).collect();
    named.extend(request.acknowledgements.iter().map(|sent| (sent.id, sent.ranges.as_slice())));
    let named: Vec<(PartitionId, &[AcknowledgedRange])> = named.into_iter().collect();
    let topics = named.chunk_by(|a, b| a.0.topic_id == b.0.topic_id).map(|of_topic| {
        let partitions = of_topic.iter().map(|(id, ranges)| FetchPartition {
            partition_index: id.index.0,
            acknowledgement_batches: batches(ranges),
        });
        FetchTopic { topic_id: of_topic[0].0.topic_id, partitions: partitions.collect() }
    });
    let forgotten = plan.forgotten.chunk_by(|a, b| a.topic_id == b.topic_id).map(|of_topic| ForgottenTopic {
        topic_id: of_topic[0].topic_id,
        partitions: of_topic.iter().map(|id| id.index.0).collect(),
    });
    let max_records = i32::try_from(plan.limits.records.max(1)).unwrap_or(i32::MAX);
    ShareFetchRequest {
        group_id: Some(&config.group_id),
        member_id: Some(member_id),
        share_session_epoch: request.epoch,
        max_wait_ms: i32::try_from(plan.limits.wait.as_millis()).unwrap_or(i32::MAX),
        min_bytes: 1,
        max_bytes: config.max_bytes,
        max_records,
        batch_size: max_records,
        share_acquire_mode: config.strict_limit.into(),
        is_renew_ack: false,
        topics: topics.collect(),
        forgotten_topics_data: forgotten.collect(),
        wants_dropping_count: true,
    }
}

fn acknowledge_request<'a>(
    config: &'a ShareConfig,
    member_id: &'a str,
    request: &SessionRequest,
) -> ShareAcknowledgeRequest<'a> {
    let topics = request.acknowledgements.chunk_by(|a, b| a.id.topic_id == b.id.topic_id).map(|of_topic| {
        let partitions = of_topic.iter().map(|sent| AcknowledgePartition {
            partition_index: sent.id.index.0,
            acknowledgement_batches: batches(&sent.ranges),
        });
        AcknowledgeTopic { topic_id: of_topic[0].id.topic_id, partitions: partitions.collect() }
    });
    ShareAcknowledgeRequest {
        group_id: Some(&config.group_id),
        member_id: Some(member_id),
        share_session_epoch: request.epoch,
        is_renew_ack: request.purpose == Purpose::Renew,
        topics: topics.collect(),
    }
}

fn batches<'a>(ranges: &[AcknowledgedRange]) -> Array<'a, AcknowledgementBatch<'a>> {
    let batch = |range: &AcknowledgedRange| {
        // A single type stands for all offsets of the range.
        let types: &[i8] = match range.kind {
            None => &[0],
            Some(Acknowledgement::Accept) => &[1],
            Some(Acknowledgement::Release) => &[2],
            Some(Acknowledgement::Reject) => &[3],
            Some(Acknowledgement::Renew) => &[4],
        };
        AcknowledgementBatch { first_offset: range.first.0, last_offset: range.last.0, acknowledge_types: types.into() }
    };
    ranges.iter().map(batch).collect()
}

fn read_fetched(
    frame: &ResponseFrame,
    plan: &FetchPlan,
    subject: impl FnOnce() -> String,
) -> Result<SessionResponse, RequestError> {
    let response = frame.read::<ShareFetchResponse<'_>>()?;
    let mut read = begin(response.error_code, response.error_message, response.acquisition_lock_timeout_ms, subject)?;
    read.dropping_delivery_count = Some(response.dropping_delivery_count).filter(|count| *count > 0);
    for topic in &response.responses {
        for data in &topic.partitions {
            let id = PartitionId { topic_id: topic.topic_id, index: PartitionIndex(data.partition_index) };
            let Some(name) = plan.partitions.get(&id) else { continue };
            let subject = || id.named(name).to_string();
            let acknowledged =
                Refusal::check_with(data.acknowledge_error_code, data.acknowledge_error_message, subject);
            read.acknowledged.insert(id, acknowledged);
            let ranges = data.acquired_records.iter().map(|range| AcquiredRange {
                first: Offset(range.first_offset),
                last: Offset(range.last_offset),
                delivery_count: range.delivery_count,
            });
            let fetched = Refusal::check_with(data.error_code, data.error_message, subject)
                .map(|()| decode_acquired(data.records.bytes().unwrap_or_default(), ranges, (name, id.index)));
            read.fetched.push((id, fetched));
        }
    }
    Ok(read)
}

fn read_acknowledged(
    frame: &ResponseFrame,
    sent: &[PartitionAcknowledgements],
    subject: impl FnOnce() -> String,
) -> Result<SessionResponse, RequestError> {
    let response = frame.read::<ShareAcknowledgeResponse<'_>>()?;
    let mut read = begin(response.error_code, response.error_message, response.acquisition_lock_timeout_ms, subject)?;
    for topic in &response.responses {
        for data in &topic.partitions {
            let id = PartitionId { topic_id: topic.topic_id, index: PartitionIndex(data.partition_index) };
            let Ok(index) = sent.binary_search_by_key(&id, |sent| sent.id) else { continue };
            let subject = || id.named(&sent[index].topic).to_string();
            read.acknowledged.insert(id, Refusal::check_with(data.error_code, data.error_message, subject));
        }
    }
    Ok(read)
}

/// Returns a response without partitions, or the error of the whole request.
fn begin(
    code: ErrorCode,
    message: Option<&str>,
    lock_ms: i32,
    subject: impl FnOnce() -> String,
) -> Result<SessionResponse, Refusal> {
    Refusal::check_with(code, message, subject)?;
    let lock_duration = u64::try_from(lock_ms).ok().filter(|&ms| ms > 0).map(Duration::from_millis);
    Ok(SessionResponse { lock_duration: lock_duration.unwrap_or(DEFAULT_LOCK_DURATION), ..SessionResponse::default() })
}

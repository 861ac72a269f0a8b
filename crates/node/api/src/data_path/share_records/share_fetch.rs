//! ShareFetch (key 78), versions 1-2: acquires records for a member of a share group, and acknowledges those that it
//! got before (KIP-932). v2 has a strict limit on records (KIP-1206) and renews locks (KIP-1222).
//!
//! The request first waits until its acknowledgements are stored, and only then acquires records. So no record is
//! locked for a response that can't leave yet. The connection sends the batches from the segment files.

use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource};
use net::{DeferredResponse, Outbox, Timer};
use record::PartitionIndex;
use replica_runtime::view::View;
use share::{AcquireLimits, FINAL_EPOCH, INITIAL_EPOCH, SessionError};
use share_runtime::{FetchLimits, FetchedPartition, PartitionId, RequestTimers, SessionRequest, ShareFetchError};
use wire::messages::share_fetch::{
    AcquiredRecords, PartitionData, ShareFetchRequest, ShareFetchResponse, ShareFetchableTopicResponse,
};
use wire::{ErrorCode, Records};

use super::acknowledgements::{AcknowledgeResults, AppliedAcknowledgements, code_and_message, leader_beside};
use super::member::ShareMember;
use crate::call::{Call, HandlerResult, Responder};
use crate::listener_view::{CurrentLeaderHints, ListenerClusterView};
use crate::node::Node;

/// The acquire mode `record_limit` (KIP-1206).
const RECORD_LIMIT: i8 = 1;

/// The values that the response needs beside the results of the partitions.
struct ShareFetchResponder {
    node: Arc<Node>,
    responder: Responder,
    listener: usize,
    lock_duration_ms: i32,
    dropping_delivery_count: i16,
}

/// Decodes the request in `body`, and handles it.
pub fn decode_and_handle(
    call: &Call<'_>,
    body: wire::Reader<'_>,
    outbox: &mut Outbox,
) -> Result<HandlerResult, wire::DecodeError> {
    Ok(handle(call, wire::decode_request(body, call.version())?, outbox))
}

/// Applies the acknowledgements, and responds when they are stored and the fetch has records or has waited enough.
fn handle(call: &Call<'_>, request: ShareFetchRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let max_wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
    let error_code = match begin(call, &request, max_wait) {
        Ok(result) => return result,
        Err(error_code) => error_code,
    };
    let (responder, response) = (call.responder(), ShareFetchResponse { error_code, ..Default::default() });
    if error_code == ErrorCode::SHARE_SESSION_LIMIT_REACHED {
        // Clients try again at once, so Kafka lets them wait first.
        return HandlerResult::later(async move {
            Timer::after(max_wait).await;
            move |outbox: &mut Outbox| responder.respond(outbox, &response)
        });
    }
    responder.respond(outbox, &response);
    HandlerResult::Done
}

fn begin(call: &Call<'_>, request: &ShareFetchRequest<'_>, max_wait: Duration) -> Result<HandlerResult, ErrorCode> {
    let named = request.topics.iter().map(|topic| topic.partitions.len());
    let partition_count = named.chain(request.forgotten_topics_data.iter().map(|topic| topic.partitions.len())).sum();
    let member = ShareMember::check(call, request.group_id, request.member_id, partition_count)?;
    let has_acknowledgements =
        request.topics.iter().any(|topic| topic.partitions.iter().any(|one| !one.acknowledgement_batches.is_empty()));
    // A renewal that waited for records could come back after the new lock has expired.
    let renews_and_fetches = request.is_renew_ack
        && [request.max_bytes, request.min_bytes, request.max_records, request.max_wait_ms] != [0; 4];
    if renews_and_fetches || (has_acknowledgements && request.share_session_epoch == INITIAL_EPOCH) {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let session = enter_session(call, request, member).map_err(SessionError::code)?;
    let mut applied = AppliedAcknowledgements::default();
    for topic in request.topics.iter().filter(|_| has_acknowledgements) {
        for partition in topic.partitions.iter() {
            let id = PartitionId { topic: topic.topic_id, index: PartitionIndex(partition.partition_index) };
            applied.apply(call, &session, id, &partition.acknowledgement_batches, request.is_renew_ack);
        }
    }
    let responder = call.responder();
    let limits = limits(request, responder.fetch_bytes_max(call.node.config.fetch_max_bytes));
    let fetching = (request.share_session_epoch != FINAL_EPOCH && !request.is_renew_ack).then_some(session);
    if let Some(session) = &fetching {
        let (authorization, wants_records) = (call.authorization(), request.max_records > 0 && request.max_bytes > 0);
        session.prepare_fetch(call.view, wants_records, |topic| {
            authorization.check(Operation::Read, Resource::topic(topic))
        });
    }
    let responder = ShareFetchResponder {
        node: Arc::clone(call.node),
        responder,
        listener: call.connection.listener,
        lock_duration_ms: member.lock_duration_ms(call),
        dropping_delivery_count: if request.wants_dropping_count { member.dropping_delivery_count(call) } else { 0 },
    };
    let mut timers = RequestTimers::start(max_wait);
    Ok(HandlerResult::Later(Box::pin(async move {
        let acknowledged = applied.stored(&mut timers).await;
        let fetched = match fetching {
            Some(session) => session.fetch(limits, timers, || responder.responder.is_in_debt()).await,
            None => Ok(Vec::new()),
        };
        responder.finish(acknowledged, fetched)
    })))
}

/// Opens or continues the member's share session, and changes its partitions as the request says.
fn enter_session(
    call: &Call<'_>,
    request: &ShareFetchRequest<'_>,
    member: ShareMember<'_>,
) -> Result<SessionRequest, SessionError> {
    let (queues, epoch) = (&call.node.queues, request.share_session_epoch);
    let session = match epoch {
        INITIAL_EPOCH => queues.open_session(member.group, member.id, &call.connection.share_sessions)?,
        FINAL_EPOCH => return queues.resume_session(member.group, member.id, epoch),
        _ => queues.resume_session(member.group, member.id, epoch)?,
    };
    let (mut named, mut forgotten) = (Vec::new(), Vec::new());
    for topic in request.topics.iter() {
        let id = |index| PartitionId { topic: topic.topic_id, index: PartitionIndex(index) };
        named.extend(topic.partitions.iter().map(|partition| id(partition.partition_index)));
    }
    for topic in request.forgotten_topics_data.iter().filter(|_| epoch != INITIAL_EPOCH) {
        let id = |index| PartitionId { topic: topic.topic_id, index: PartitionIndex(index) };
        forgotten.extend(topic.partitions.iter().map(id));
    }
    session.change_partitions(call.view, named, forgotten)?;
    Ok(session)
}

/// Returns the limits of `request`, which gets at most `bytes_max` bytes whatever it asks for.
fn limits(request: &ShareFetchRequest<'_>, bytes_max: u32) -> FetchLimits {
    let max_bytes = u32::try_from(request.max_bytes).unwrap_or(0).min(bytes_max.max(1));
    let records = AcquireLimits {
        max_records: request.max_records.into(),
        batch_size: request.batch_size.into(),
        is_strict: request.share_acquire_mode == RECORD_LIMIT,
    };
    FetchLimits { records, min_bytes: u32::try_from(request.min_bytes).unwrap_or(0).min(max_bytes), max_bytes }
}

impl ShareFetchResponder {
    fn finish(
        self,
        acknowledged: AcknowledgeResults,
        fetched: Result<Vec<FetchedPartition>, ShareFetchError>,
    ) -> DeferredResponse {
        match fetched {
            Ok(fetched) => DeferredResponse::write(move |outbox| self.respond(&acknowledged, fetched, false, outbox)),
            Err(ShareFetchError::InDebt) => {
                DeferredResponse::write(move |outbox| self.respond(&acknowledged, Vec::new(), true, outbox))
            }
            Err(ShareFetchError::Session(error)) => DeferredResponse::write(move |outbox| {
                self.responder.respond(outbox, &ShareFetchResponse { error_code: error.code(), ..Default::default() });
            }),
            Err(ShareFetchError::Lookup(unfinished)) => unfinished.close(),
        }
    }

    fn respond(
        &self,
        acknowledged: &AcknowledgeResults,
        mut fetched: Vec<FetchedPartition>,
        is_in_debt: bool,
        outbox: &mut Outbox,
    ) {
        // Each partition with acknowledgements must be in the response. The sort keeps its fetched entry in front.
        fetched.extend(acknowledged.iter().map(|(id, _)| FetchedPartition { id: *id, result: Ok(None) }));
        fetched.sort_by_key(|partition| partition.id);
        fetched.dedup_by_key(|partition| partition.id);
        // The latest view, because the leader may have changed while the fetch was parked.
        let view = self.node.view();
        let mut leaders = CurrentLeaderHints::new(ListenerClusterView::new(&view, &self.node, self.listener));
        let topics = fetched.chunk_by(|one, next| one.id.topic == next.id.topic).map(|of_topic| {
            let partitions = of_topic.iter().map(|partition| partition_data(partition, acknowledged, &mut leaders));
            ShareFetchableTopicResponse { topic_id: of_topic[0].id.topic, partitions: partitions.collect() }
        });
        let (responses, acquisition_lock_timeout_ms) = (topics.collect(), self.lock_duration_ms);
        let node_endpoints = leaders.into_endpoints();
        let response = ShareFetchResponse {
            acquisition_lock_timeout_ms,
            responses,
            node_endpoints,
            dropping_delivery_count: self.dropping_delivery_count,
            ..Default::default()
        };
        if is_in_debt {
            return self.responder.respond_in_debt_with(&response, outbox);
        }
        // In the order of the response: each range fills the next place that the encoder leaves for records.
        let records = fetched.iter().filter_map(|partition| partition.result.as_ref().ok()?.as_ref());
        self.responder.respond_with_files(outbox, &response, records.map(|records| records.batches.clone()));
        note_topics(&view, &fetched, outbox);
    }
}

/// Notes for the member's connection the bytes of each partition in a response, by the name of its topic.
fn note_topics(view: &View, fetched: &[FetchedPartition], outbox: &mut Outbox) {
    for FetchedPartition { id, result } in fetched {
        if let (Ok(records), Some(topic)) = (result, view.topic_by_id(id.topic)) {
            outbox.notes().add_read(&topic.name, records.as_ref().map_or(0, |records| records.batches.len.into()));
        }
    }
}

fn partition_data<'r>(
    FetchedPartition { id, result }: &'r FetchedPartition,
    acknowledged: &'r AcknowledgeResults,
    leaders: &mut CurrentLeaderHints<'_>,
) -> PartitionData<'r> {
    let (error_code, error_message) = code_and_message(result);
    let (acknowledge_error_code, acknowledge_error_message) = match acknowledged.binary_search_by_key(id, |(id, _)| *id)
    {
        Ok(position) => code_and_message(&acknowledged[position].1),
        Err(_) => (ErrorCode::NONE, None),
    };
    let records = result.as_ref().ok().and_then(Option::as_ref);
    let acquired = records.iter().flat_map(|records| &records.acquired.ranges).map(|range| AcquiredRecords {
        first_offset: range.offsets.start.0,
        last_offset: range.offsets.end.0 - 1,
        delivery_count: range.delivery_count,
    });
    PartitionData {
        partition_index: id.index.0,
        error_code,
        error_message,
        acknowledge_error_code,
        acknowledge_error_message,
        current_leader: leader_beside(&[error_code, acknowledge_error_code], *id, leaders),
        // Empty, not null, which librdkafka can't read.
        records: records.map_or(Records::Bytes(&[]), |records| Records::Hole(records.batches.len as usize)),
        acquired_records: acquired.collect(),
    }
}

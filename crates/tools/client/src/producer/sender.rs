//! The background task that sends a producer's batches. Whenever batches are due, it starts one task per leader.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;

use net::outgoing::{Connection, PendingResponse};
use parking_lot::MutexGuard;
use record::{BrokerId, PartitionIndex, ProducerEpoch, ProducerId, TopicId};
use tokio::time::{Instant, sleep_until, timeout_at};
use wire::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use wire::messages::produce::ProduceRequest;
use wire::{Api, ErrorCode};

use super::accumulator::RecordAccumulator;
use super::batch::{ProducerBatch, ProducerIdentity, ReadyBatch};
use super::partition_queue::expired;
use super::produce_request::{self, BatchFailure, BatchResult, BatchWithTopicId, batch_results, count_of_request};
use super::request_order::{ProduceOrderTicket, ProduceRequestOrder};
use super::shared_state::SharedProducerState;
use super::transaction::ProducerTransactionState;
use super::{Acks, SendError};
use crate::{CallError, Refusal, RequestError, TopicPartition};

/// The last version of Produce that names topics. Later versions use topic ids.
const LAST_BY_NAME: i16 = 12;

/// Sends batches until the producer is dropped and each batch has a result.
pub(super) async fn run(shared: Arc<SharedProducerState>) {
    let mut request_order = ProduceRequestOrder::default();
    let max_age = shared.client.config().metadata_max_age;
    let mut refresh = Instant::now() + max_age;
    while !shared.queues().is_done() {
        let now = Instant::now();
        // Before `take_ready`, so that no batch is sent after its delivery timeout.
        expire(&shared, now);
        if now >= refresh {
            refresh = now + max_age;
            tokio::spawn(refresh_topics(Arc::clone(&shared)));
        }
        let ready = shared.queues().take_ready(now);
        dispatch(&shared, &mut request_order, ready);
        // `take_ready` may have found that an identity is used up.
        if shared.queues().wants_identity() {
            shared.queues().is_identity_requested = true;
            tokio::spawn(renew_identity(Arc::clone(&shared)));
        }
        let due = shared.queues().next_due().unwrap_or(refresh).min(refresh);
        tokio::select! {
            // A notification that came since the queues were read is kept, so no wake-up is lost.
            () = shared.work.notified() => {}
            () = sleep_until(due) => {}
        }
    }
}

/// Fails the waiting batches whose delivery timeout has passed.
fn expire(shared: &SharedProducerState, now: Instant) {
    let expired_batches = shared.queues().take_expired(now);
    let after = shared.config.delivery_timeout;
    fail(shared, expired_batches, |batch| expired(batch, after));
}

fn fail(shared: &SharedProducerState, batches: Vec<ProducerBatch>, why: impl Fn(&ProducerBatch) -> SendError) {
    for batch in batches {
        shared.queues().complete(&batch, Err(why(&batch)));
        shared.room.add_permits(batch.reserved);
    }
}

async fn renew_identity(shared: Arc<SharedProducerState>) {
    let mut tries = 0;
    while !shared.queues().is_done() {
        match fetch_identity(&shared).await {
            Ok(identity) => shared.queues().set_identity(identity),
            Err(error) if error.is_retriable() => {
                shared.client.pause(tries).await;
                tries += 1;
                continue;
            }
            Err(error) => {
                let error = SendError::from(error);
                let unnumbered = shared.queues().take_unnumbered(Instant::now());
                fail(&shared, unnumbered, |_| error.clone());
                shared.queues().is_identity_requested = false;
            }
        }
        return shared.work.notify_one();
    }
}

async fn fetch_identity(shared: &SharedProducerState) -> Result<ProducerIdentity, RequestError> {
    // A new id would put the records outside of the transaction.
    if let Some(transaction) = &shared.transaction {
        return Err(transaction.broken());
    }
    let request = InitProducerIdRequest { transaction_timeout_ms: i32::MAX, ..InitProducerIdRequest::default() };
    let frame = shared.client.call_any(&request).await?;
    let response = frame.read::<InitProducerIdResponse>()?;
    // The error code names the cluster, but Write on any topic is enough.
    let is_denied = response.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let message = is_denied.then_some("Not authorized, because the user may write to no topic");
    Refusal::check_with(response.error_code, message, || "a producer id".to_owned())?;
    let (id, epoch) = (ProducerId(response.producer_id), ProducerEpoch(response.producer_epoch));
    Ok(ProducerIdentity { id, epoch, is_transactional: false })
}

/// Requests the metadata of all topics of the producer again, because partitions may have been added. A failure is left
/// to the next refresh.
async fn refresh_topics(shared: Arc<SharedProducerState>) {
    let names = shared.queues().topics();
    for name in names {
        match shared.client.refresh_topic(&name, false).await {
            Ok(topic) => shared.queues().update_topic(&topic),
            Err(error) => tracing::debug!(%error, topic = %name, "the metadata of a topic was not refreshed"),
        }
    }
}

/// Starts to send batches to the leaders of their partitions. Batches without a known leader wait while it is looked
/// up.
fn dispatch(shared: &Arc<SharedProducerState>, request_order: &mut ProduceRequestOrder, ready: Vec<ReadyBatch>) {
    let mut by_leader: HashMap<BrokerId, Vec<BatchWithTopicId>> = HashMap::new();
    let mut lost: HashMap<Arc<str>, Vec<ReadyBatch>> = HashMap::new();
    for ready in ready {
        let topic = shared.client.known_topic(&ready.topic);
        match topic.and_then(|topic| Some((topic.id, topic.leader(ready.partition)?))) {
            Some((topic_id, leader)) => by_leader.entry(leader).or_default().push(BatchWithTopicId { topic_id, ready }),
            None => lost.entry(Arc::clone(&ready.topic)).or_default().push(ready),
        }
    }
    for (leader, batches) in by_leader {
        // The ticket is taken here, in the order of the sequence numbers; tasks may run in any order.
        tokio::spawn(send(Arc::clone(shared), leader, batches, request_order.next_ticket(leader)));
    }
    for (topic, batches) in lost {
        let partitions = batches.iter().map(|ready| ready.partition).collect();
        let mut queues = shared.queues();
        batches.into_iter().for_each(|ready| queues.await_leader(ready, Instant::now()));
        drop(queues);
        tokio::spawn(find(Arc::clone(shared), topic, partitions));
    }
}

/// Requests the metadata of a topic for these partitions, whose leaders are unknown, and has the batches that waited
/// for it sent. If there still is no leader, the attempt to send the batches counts as failed.
async fn find(shared: Arc<SharedProducerState>, topic: Arc<str>, partitions: Vec<PartitionIndex>) {
    let asked = shared.client.refresh_topic(&topic, false).await;
    if let Ok(found) = &asked {
        shared.queues().update_topic(found);
    }
    // Batches that have failed meanwhile are no longer in the queue.
    let batches = shared.queues().take_leaderless(&topic, &partitions);
    match asked {
        Ok(found) => {
            for ready in batches {
                match found.leader(ready.partition) {
                    // A closed producer has completed the batch with an error.
                    Some(_) if ready.batch.is_pending() => shared.queues().retry(ready, Instant::now()),
                    _ => {
                        let failure = BatchFailure::not_sent(found.no_leader(ready.partition).into());
                        settle(&shared, ready, Err(failure));
                    }
                }
            }
        }
        Err(error) => {
            let failure = BatchFailure::not_sent(error);
            batches.into_iter().for_each(|ready| settle(&shared, ready, Err(failure.clone())));
        }
    }
    shared.work.notify_one();
}

/// Sends batches to their leader, in as many requests as their sizes need, and handles the responses.
async fn send(
    shared: Arc<SharedProducerState>,
    leader: BrokerId,
    mut batches: Vec<BatchWithTopicId>,
    mut ticket: ProduceOrderTicket,
) {
    // Compression runs in this task, without the lock of the queues, and before the wait for its turn.
    batches.iter_mut().for_each(|batch| batch.ready.batch.build());
    batches.sort_by(|a, b| a.ready.topic.cmp(&b.ready.topic));
    let unsent = |ready| end_unsent(&shared, ready);
    let mut under_way = Vec::new();
    let partitions: Vec<TopicPartition> = batches.iter().map(|batch| batch.ready.topic_partition()).collect();
    let connected = match in_time(&shared, &mut batches, unsent, ticket.wait()).await {
        Some(()) => in_time(&shared, &mut batches, unsent, prepare(&shared, leader, &partitions)).await,
        None => None,
    };
    match connected {
        Some(Ok(connection)) => under_way = submit_all(&shared, &connection, batches).await,
        Some(Err(error)) => fail_all(&shared, batches, &BatchFailure::not_sent(error)),
        None => {}
    }
    // Before the responses are awaited, so that the next request is pipelined behind these.
    drop(ticket);
    for (batches, submitted) in under_way {
        match submitted {
            Ok(Some(pending)) => handle_response(&shared, pending, batches).await,
            Ok(None) => {
                for batch in batches {
                    let sent = produce_request::stored_without_offset(&batch.ready);
                    settle(&shared, batch.ready, Ok(sent));
                }
            }
            Err(error) => fail_all(&shared, batches, &BatchFailure::of_call(error)),
        }
    }
    shared.work.notify_one();
}

/// Returns the connection to a leader, once the transaction of the producer, if there is one, has the partitions to
/// write to.
async fn prepare(
    shared: &SharedProducerState,
    leader: BrokerId,
    partitions: &[TopicPartition],
) -> Result<Arc<Connection>, RequestError> {
    if let Some(transaction) = &shared.transaction {
        // Without KIP-890, the coordinator must know a partition before its first batch, to write its marker.
        transaction.announce(partitions).await?;
    }
    Ok(shared.client.broker_connection(leader).await?)
}

fn fail_all(shared: &SharedProducerState, batches: Vec<BatchWithTopicId>, failure: &BatchFailure) {
    batches.into_iter().for_each(|batch| settle(shared, batch.ready, Err(failure.clone())));
}

/// Waits for `needed`, such as a connection, without which the batches cannot be sent. Removes each batch whose
/// delivery timeout passes meanwhile and calls `end` for it. Returns `None` when no batch is left.
async fn in_time<T>(
    shared: &SharedProducerState,
    batches: &mut Vec<BatchWithTopicId>,
    end: impl Fn(ReadyBatch),
    needed: impl Future<Output = T>,
) -> Option<T> {
    let mut needed = pin!(needed);
    loop {
        let opened = batches.iter().map(|batch| batch.ready.batch.opened).min()?;
        if let Ok(had) = timeout_at(opened + shared.config.delivery_timeout, &mut needed).await {
            return Some(had);
        }
        end_expired(shared, batches, &end);
    }
}

fn end_expired(shared: &SharedProducerState, batches: &mut Vec<BatchWithTopicId>, end: impl Fn(ReadyBatch)) {
    let (now, timeout) = (Instant::now(), shared.config.delivery_timeout);
    let expired = batches.extract_if(.., |batch| batch.ready.batch.opened + timeout <= now);
    expired.for_each(|batch| end(batch.ready));
    shared.work.notify_one();
}

/// Fails a batch whose delivery timeout passed before the batch was sent.
fn end_unsent(shared: &SharedProducerState, ready: ReadyBatch) {
    let reserved = ready.batch.reserved;
    let error = expired(&ready.batch, shared.config.delivery_timeout);
    shared.queues().finish(ready, Err(error));
    shared.room.add_permits(reserved);
}

/// The batches of one Produce request, and the result of handing the request to the connection; `Ok(None)` if it has no
/// response.
type SubmittedRequest = (Vec<BatchWithTopicId>, Result<Option<PendingResponse>, CallError>);

/// Hands the Produce requests for all batches to the connection. Returns the batches of each request with its pending
/// response.
async fn submit_all(
    shared: &SharedProducerState,
    connection: &Arc<Connection>,
    mut batches: Vec<BatchWithTopicId>,
) -> Vec<SubmittedRequest> {
    let mut under_way = Vec::new();
    while !batches.is_empty() {
        let rest = batches.split_off(count_of_request(&batches, shared.config.max_request_bytes));
        if let Some(submitted) = submit(shared, connection, &mut batches).await {
            under_way.push((batches, submitted));
        }
        batches = rest;
    }
    under_way
}

/// Hands one Produce request to the connection, without the batches whose delivery timeout passes before the connection
/// takes it. Returns `None` if no batch is left.
async fn submit(
    shared: &SharedProducerState,
    connection: &Arc<Connection>,
    batches: &mut Vec<BatchWithTopicId>,
) -> Option<Result<Option<PendingResponse>, CallError>> {
    let timeout = shared.client.config().request_timeout;
    let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
    loop {
        let opened = batches.iter().map(|batch| batch.ready.batch.opened).min()?;
        let transactional_id = shared.transaction.as_deref().map(ProducerTransactionState::transactional_id);
        let request = produce_request::request(batches, transactional_id, shared.config.acks.code(), timeout_ms);
        let by_name = batches.iter().any(|batch| batch.topic_id == TopicId::ZERO);
        let ceiling = if by_name { LAST_BY_NAME } else { i16::MAX };
        let ceiling = shared.transaction.as_ref().map_or(ceiling, |transaction| transaction.ceiling(ceiling));
        if shared.config.acks == Acks::None {
            return Some(connection.send_without_response(ceiling, &request).await.map(|()| None));
        }
        let submitting = connection.submit(ceiling, &request, timeout);
        match timeout_at(opened + shared.config.delivery_timeout, submitting).await {
            Ok(submitted) => return Some(submitted.map(Some)),
            Err(_) => end_expired(shared, batches, |ready| end_unsent(shared, ready)),
        }
    }
}

/// Waits for the response to a Produce request and settles its batches. A batch waits only until its delivery timeout.
async fn handle_response(
    shared: &SharedProducerState,
    mut pending: PendingResponse,
    mut batches: Vec<BatchWithTopicId>,
) {
    let address = pending.address().clone();
    let after = shared.config.delivery_timeout;
    let late = |ready| {
        let (address, api) = (address.clone(), ProduceRequest::API_KEY);
        settle(shared, ready, Err(BatchFailure::of_call(CallError::TimedOut { address, api, after })));
    };
    let Some(frame) = in_time(shared, &mut batches, late, pending.response()).await else {
        return pending.abandon(shared.client.config().request_timeout.min(after / 2));
    };
    let batch_results = frame.and_then(|frame| Ok(batch_results(&frame.read()?, &batches)));
    let batch_results = batch_results.unwrap_or_else(|error| vec![Err(BatchFailure::of_call(error)); batches.len()]);
    for (batch, result) in batches.into_iter().zip(batch_results) {
        settle(shared, batch.ready, result);
    }
}

/// Handles the result of a request for one batch: completes the batch, or puts it back to be sent again.
fn settle(shared: &SharedProducerState, mut ready: ReadyBatch, result: BatchResult) {
    let now = Instant::now();
    let reserved = ready.batch.reserved;
    let mut queues = shared.queues();
    match result {
        Ok(stored) => queues.finish(ready, Ok(stored)),
        Err(failure) if failure.is_too_large() && ready.batch.record_count() > 1 && ready.batch.is_pending() => {
            tracing::debug!(error = %failure.error, "a batch is split and sent again");
            // The parts keep their room in the buffer.
            return queues.split(ready, now);
        }
        Err(failure) => {
            // Never reset here: a refusal of this attempt says nothing about earlier ones.
            ready.batch.may_be_stored |= failure.may_be_stored;
            let again = match failure.sequence_error() {
                Some(code) => queues.sequence_error(&ready, code),
                None => {
                    // The leader may have changed, so the next attempt looks it up.
                    shared.client.forget_topic(&ready.topic);
                    failure.error.is_retriable()
                }
            };
            // A closed producer has completed the batch with an error.
            let again = again && ready.batch.is_pending();
            if again && now < ready.batch.opened + shared.config.delivery_timeout {
                return retry(shared, queues, ready, failure);
            }
            // After an error about the sequence number, the broker's numbers may differ from the producer's.
            ready.batch.may_be_stored |= failure.sequence_error().is_some();
            queues.finish(ready, Err(SendError::Request(failure.error)));
        }
    }
    drop(queues);
    shared.room.add_permits(reserved);
}

fn retry(
    shared: &SharedProducerState,
    mut queues: MutexGuard<'_, RecordAccumulator>,
    mut ready: ReadyBatch,
    failure: BatchFailure,
) {
    tracing::debug!(error = %failure.error, tries = ready.batch.tries, "a batch is sent again");
    let pause = shared.client.next_pause(ready.batch.tries);
    ready.batch.tries += 1;
    ready.batch.last_error = Some(failure.error);
    queues.retry(ready, Instant::now() + pause);
}

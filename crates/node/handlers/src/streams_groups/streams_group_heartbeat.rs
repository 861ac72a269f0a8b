//! StreamsGroupHeartbeat (key 88), versions 0-1: a thread of a Kafka Streams application reports that it is alive, and
//! gets its tasks (KIP-1071). v1 the status for missing client tags, and a recovery lag of 64 bits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use coordinator::records::streams::TaskRole;
use coordinator::streams::{
    EndpointPartitions, StatusCode, StreamsGroupError, StreamsHeartbeatResponse, check_topic_names, topic_names,
};
use coordinator_runtime::shards::CoordinatorStepResult;
use metrics::requests::WaitingRequestTimer;
use net::Outbox;
use record::Uuid;
use replica_runtime::internal_topics::is_internal;
use wire::messages::streams_group_heartbeat::{
    Endpoint, EndpointToPartitions, Status, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, TopicPartition,
};
use wire::{ApiKey, Array, ErrorCode, KafkaError};

use super::feature_gate::check_served;
use super::internal_topics;
use super::task_ids::task_ids;
use crate::groups;

type HeartbeatResult = Result<StreamsHeartbeatResponse, StreamsGroupError>;

/// Records that the member is alive, and creates the internal topics that its application lacks.
pub fn handle(call: &Call<'_>, request: StreamsGroupHeartbeatRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if let Err(error) = check_served(call).and_then(|()| authorize(call, &request)) {
        write_error(&call.responder(), error.code, error.message.as_deref(), outbox);
        return HandlerResult::Done;
    }
    let (authorization, version) = (call.authorization(), call.version());
    let may_describe = groups::may_describe(&authorization);
    let client = groups::client(call, &may_describe);
    let ran = groups::writable_coordinator(call, request.group_id).and_then(|coordinator| {
        coordinator.run(Uuid::ZERO, |shard, step| shard.streams_group_heartbeat(step, client, version, &request))
    });
    match ran {
        Ok(CoordinatorStepResult { value: Ok(value), commit }) if !value.missing_topics.is_empty() => {
            create_topics_then_respond(call, CoordinatorStepResult { value, commit })
        }
        ran => groups::respond(call, outbox, ran, write_result),
    }
}

/// Checks that the client may be a member of the group, and may know the topics of its topology.
fn authorize(call: &Call<'_>, request: &StreamsGroupHeartbeatRequest<'_>) -> Result<(), KafkaError> {
    let authorization = call.authorization();
    authorization.check(Operation::Read, Resource::group(request.group_id))?;
    let Some(topology) = &request.topology else { return Ok(()) };
    // Before the topics are authorized, so that the audit log gets only valid names.
    check_topic_names(topology, is_internal).map_err(|error| KafkaError::new(error.code(), error.to_string()))?;
    Ok(topic_names(topology).try_for_each(|name| authorization.check(Operation::Describe, Resource::topic(name)))?)
}

/// Creates the missing internal topics. The status in the response says why that has failed, if so.
fn create_topics_then_respond(call: &Call<'_>, ran: CoordinatorStepResult<StreamsHeartbeatResponse>) -> HandlerResult {
    let prepared = internal_topics::prepare(call, &ran.value.missing_topics);
    let (node, responder, user) = (Arc::clone(call.node), call.responder(), call.user());
    let waiting = WaitingRequestTimer::begin(ApiKey(call.header.api_key));
    HandlerResult::later(async move {
        let mut committed = ran.committed().await;
        if let Ok(response) = &mut committed
            && let Err(error) = async { internal_topics::create(node, prepared?, user).await }.await
            && let Some(status) = response.statuses.iter_mut().find(|it| it.code == StatusCode::MissingInternalTopics)
        {
            status.detail = format!("{}; {error}", status.detail);
        }
        drop(waiting);
        move |outbox: &mut Outbox| write_result(&responder, committed.map(Ok), outbox)
    })
}

fn write_result(responder: &Responder, result: Result<HeartbeatResult, ErrorCode>, outbox: &mut Outbox) {
    match result {
        Ok(Ok(response)) => write_response(responder, &response, outbox),
        Ok(Err(error)) => write_error(responder, error.code(), Some(&error.to_string()), outbox),
        Err(code) => write_error(responder, code, None, outbox),
    }
}

fn write_error(responder: &Responder, error_code: ErrorCode, error_message: Option<&str>, outbox: &mut Outbox) {
    responder.respond(outbox, &StreamsGroupHeartbeatResponse { error_code, error_message, ..Default::default() });
}

fn write_response(responder: &Responder, result: &StreamsHeartbeatResponse, outbox: &mut Outbox) {
    let millis = |time: Duration| i32::try_from(time.as_millis()).unwrap_or(i32::MAX);
    let [active_tasks, standby_tasks, warmup_tasks] =
        TaskRole::ALL.map(|role| result.tasks.as_ref().map(|tasks| task_ids(tasks, role)));
    let statuses = result.statuses.iter().map(|it| Status { status_code: it.code as i8, status_detail: &it.detail });
    let response = StreamsGroupHeartbeatResponse {
        member_id: &result.member_id,
        member_epoch: result.member_epoch,
        heartbeat_interval_ms: millis(result.heartbeat_interval),
        task_offset_interval_ms: millis(result.task_offset_interval),
        acceptable_recovery_lag: result.acceptable_recovery_lag.unwrap_or(-1),
        status: Some(statuses.collect()),
        active_tasks,
        standby_tasks,
        warmup_tasks,
        endpoint_information_epoch: result.endpoints_epoch,
        partitions_by_user_endpoint: result.endpoints.as_ref().map(|all| all.iter().map(endpoint).collect()),
        ..Default::default()
    };
    responder.respond(outbox, &response);
}

fn endpoint(partitions: &EndpointPartitions) -> EndpointToPartitions<'_> {
    EndpointToPartitions {
        user_endpoint: Endpoint { host: &partitions.endpoint.host, port: partitions.endpoint.port },
        active_partitions: topic_partitions(&partitions.active),
        standby_partitions: topic_partitions(&partitions.standby),
    }
}

fn topic_partitions(topics: &BTreeMap<Arc<str>, BTreeSet<i32>>) -> Array<'_, TopicPartition<'_>> {
    topics
        .iter()
        .map(|(topic, numbers)| TopicPartition { topic, partitions: numbers.iter().copied().collect() })
        .collect()
}

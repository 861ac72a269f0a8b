//! DescribeHistory (key 20021, Ottla's own), version 0: the last hour of this node, and the lag of its groups.
//!
//! The figures of the node need Describe on the cluster. The lag of a group needs Describe on the group, and counts
//! only the topics that the client may describe, as OffsetFetch shows only those.

use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use api::node::Node;
use metrics::histogram::BOUNDS_US;
use metrics::history::standstills::Standstills;
use metrics::history::steps::{LatencyCounts, STEP_MS, Step};
use net::Outbox;
use security::authorization::ClientAuthorization;
use wire::messages::describe_history::{
    DescribeHistoryRequest, DescribeHistoryResponse, GROUPS_MAX, GroupLagHistory, HistoryStep, LagPoint, StandingGroup,
    Standstill, TOPICS_MAX, TopicTraffic,
};
use wire::{Array, ErrorCode};

/// The most standstills of one group, and the most standing groups, in a response.
const STANDSTILLS_MAX: usize = 2_000;
const TURNED_OFF: &str = "the coordinator measures no lag, because its ottla.metrics.lag.max.series is 0";
const LEFT_OUT: &str = "the coordinator has too many groups to keep the history of all, and keeps those with the \
                        highest lag";

/// Responds with the steps of this node, and with the lag of each requested group.
pub fn handle(call: &Call<'_>, request: DescribeHistoryRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let standstills = Arc::clone(&call.node.metrics.lock_history().standstills);
    let described = describe(call.node, &request, &standstills, &call.authorization());
    let refused = |error_code| DescribeHistoryResponse { error_code, ..Default::default() };
    call.respond(outbox, &described.unwrap_or_else(refused));
    HandlerResult::Done
}

fn describe<'s>(
    node: &Node,
    request: &DescribeHistoryRequest<'_>,
    standstills: &'s Standstills,
    authorization: &ClientAuthorization,
) -> Result<DescribeHistoryResponse<'s>, ErrorCode> {
    if request.groups.len() > GROUPS_MAX || request.topics.len() > TOPICS_MAX {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let mut response = DescribeHistoryResponse::default();
    if request.include_node {
        authorization.check(Operation::Describe, Resource::CLUSTER)?;
        response.step_ms = STEP_MS as i32;
        response.latency_bounds_us = BOUNDS_US.iter().map(|bound| bound.cast_signed()).collect();
        response.steps = node.metrics.lock_history().steps.iter().map(describe_step).collect();
    }
    response.groups =
        request.groups.iter().map(|group| describe_group(node, group, standstills, authorization)).collect();
    response.topics = request.topics.iter().map(|topic| describe_topic(node, topic, authorization)).collect();
    if request.standing_for_ms > 0 {
        response.standing_groups = standing_groups(node, standstills, request.standing_for_ms, authorization).into();
    }
    Ok(response)
}

/// Returns the groups with an offset that has stood for `duration_ms_min`, those first that have stood the shortest.
fn standing_groups<'s>(
    node: &Node,
    standstills: &'s Standstills,
    duration_ms_min: i64,
    authorization: &ClientAuthorization,
) -> Vec<StandingGroup<'s>> {
    let (now, mut groups) = (node.clock.monotonic(), Vec::<StandingGroup<'s>>::new());
    let may_describe = |resource| authorization.may(Operation::Describe, resource);
    for (group_id, topic, one) in standstills.all() {
        let duration_ms = now.saturating_sub(one.since).as_millis() as i64;
        let is_exceeded = groups.last().is_some_and(|last| last.group_id == group_id && last.lag >= one.lag);
        if duration_ms >= duration_ms_min
            && !is_exceeded
            && may_describe(Resource::group(group_id))
            && may_describe(Resource::topic(topic))
        {
            groups.pop_if(|last| last.group_id == group_id);
            let (partition_index, offset, lag) = (one.partition, one.offset, one.lag);
            groups.push(StandingGroup { group_id, topic, partition_index, offset, lag, duration_ms });
        }
    }
    groups.sort_by_key(|group| group.duration_ms);
    groups.truncate(STANDSTILLS_MAX);
    groups
}

fn describe_step(step: &Step) -> HistoryStep<'static> {
    let counts = |latencies: &LatencyCounts| -> Array<'static, i32> {
        latencies.used().iter().map(|count| i32::try_from(*count).unwrap_or(i32::MAX)).collect()
    };
    HistoryStep {
        timestamp: step.start_ms,
        measured_ms: step.measured_ms,
        records_in: step.traffic.records_in.cast_signed(),
        bytes_in: step.traffic.bytes_in.cast_signed(),
        bytes_out: step.traffic.bytes_out.cast_signed(),
        produce_latencies: counts(&step.produces),
        commit_latencies: counts(&step.commits),
        lag: step.lag.map_or(-1, |lag| lag.records),
        is_lag_partial: step.lag.is_some_and(|lag| lag.is_partial),
    }
}

fn describe_topic(node: &Node, topic: &str, authorization: &ClientAuthorization) -> TopicTraffic {
    if !authorization.may(Operation::Describe, Resource::topic(topic)) {
        return TopicTraffic::default();
    }
    let (measured_ms, traffic) = node.metrics.lock_history().topics.of(topic);
    let [records_in, bytes_in, bytes_out] =
        [traffic.records_in, traffic.bytes_in, traffic.bytes_out].map(u64::cast_signed);
    TopicTraffic { measured_ms, records_in, bytes_in, bytes_out }
}

fn describe_group<'s>(
    node: &Node,
    group: &str,
    standstills: &'s Standstills,
    authorization: &ClientAuthorization,
) -> GroupLagHistory<'s> {
    let refused = |error_code, error_message| GroupLagHistory { error_code, error_message, ..Default::default() };
    let checked = authorization.check(Operation::Describe, Resource::group(group));
    if let Err(error_code) = checked.and_then(|()| node.coordinators.groups.shard_of_group(group)) {
        return refused(error_code, None);
    }
    let history = node.metrics.lock_history();
    let is_shown = |topic: &str| authorization.may(Operation::Describe, Resource::topic(topic));
    let point = |(timestamp, lag): (i64, Option<i64>)| LagPoint { timestamp, lag: lag.unwrap_or(-1) };
    let lags = match history.group_lags.of_group(group, &is_shown) {
        Some(points) => GroupLagHistory { points: points.into_iter().map(point).collect(), ..Default::default() },
        None if node.config.lag_series_max == 0 => refused(ErrorCode::POLICY_VIOLATION, Some(TURNED_OFF)),
        None if history.group_lags.omits_groups() => refused(ErrorCode::POLICY_VIOLATION, Some(LEFT_OUT)),
        None => GroupLagHistory::default(),
    };
    let (now, mut longest) = (node.clock.monotonic(), Vec::new());
    for (topic, offsets) in standstills.of_group(group).filter(|(topic, _)| is_shown(topic)) {
        longest.extend(offsets.iter().map(|one| Standstill {
            topic,
            partition_index: one.partition,
            offset: one.offset,
            duration_ms: now.saturating_sub(one.since).as_millis() as i64,
        }));
    }
    longest.sort_by_key(|one| -one.duration_ms);
    longest.truncate(STANDSTILLS_MAX);
    GroupLagHistory { standstills: longest.into(), ..lags }
}

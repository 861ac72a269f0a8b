//! ReadShareGroupStateSummary (key 87), versions 0-1: tells the group coordinator the start offsets of share partitions
//! (KIP-932). v1 the number of finished records, for the lag (KIP-1226).

use api::call::{Call, HandlerResult, Responder};
use coordinator::share_state::{StateOperation, StateOutcome, encode_offset};
use coordinator_runtime::share_state::StateResult;
use net::Outbox;
use wire::messages::read_share_group_state_summary::{
    PartitionData, PartitionResult, ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse,
    ReadStateSummaryResult,
};

use super::operations::{self, Results, error_of};

/// Responds with the committed state of the share partitions, without its ranges.
pub fn handle(call: &Call<'_>, request: ReadShareGroupStateSummaryRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let operation = |data: PartitionData| (data.partition, Ok(StateOperation::Summary));
    let counts = request.topics.iter().map(|topic| topic.partitions.len());
    let topics = request.topics.iter().map(|topic| (topic.topic_id, topic.partitions.iter().map(operation).collect()));
    let include_log_end = request.include_log_end;
    operations::run(call, request.group_id, (counts, topics), outbox, move |responder, results, outbox| {
        respond(responder, results, include_log_end, outbox);
    })
}

fn respond(responder: &Responder, results: &Results, include_log_end: bool, outbox: &mut Outbox) {
    let results = results.encode(
        |partition, result| partition_result(partition, result, include_log_end),
        |topic_id, partitions| ReadStateSummaryResult { topic_id, partitions },
    );
    responder.respond(outbox, &ReadShareGroupStateSummaryResponse { results });
}

fn partition_result(partition: i32, result: &StateResult, include_log_end: bool) -> PartitionResult<'_> {
    let (error_code, error_message) = error_of(result);
    let empty = PartitionResult { partition, error_code, error_message, ..Default::default() };
    let Ok(StateOutcome::Summary { summary, log_end }) = result else { return empty };
    PartitionResult {
        state_epoch: summary.state_epoch,
        leader_epoch: summary.leader_epoch.0,
        start_offset: encode_offset(summary.start),
        delivery_complete_count: summary.delivery_complete_count,
        log_end_offset: if include_log_end { encode_offset(*log_end) } else { -1 },
        ..empty
    }
}

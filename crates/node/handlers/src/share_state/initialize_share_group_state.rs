//! InitializeShareGroupState (key 83), version 0: gives share partitions an empty state, before the group coordinator
//! first assigns them or when their offsets are reset (KIP-932).

use api::call::{Call, HandlerResult, Responder};
use coordinator::share_state::{StateOperation, decode_offset};
use coordinator_runtime::share_state::StateResult;
use net::Outbox;
use wire::messages::initialize_share_group_state::{
    InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, InitializeStateResult, PartitionData,
    PartitionResult,
};

use super::operations::{self, Results, error_of};

/// Replaces the state of the share partitions, and responds when that is committed.
pub fn handle(call: &Call<'_>, request: InitializeShareGroupStateRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let operation = |data: PartitionData| {
        let start = decode_offset(data.start_offset);
        let seen = decode_offset(data.seen_offset);
        (data.partition, Ok(StateOperation::Initialize { state_epoch: data.state_epoch, start, seen }))
    };
    let counts = request.topics.iter().map(|topic| topic.partitions.len());
    let topics = request.topics.iter().map(|topic| (topic.topic_id, topic.partitions.iter().map(operation).collect()));
    operations::run(call, request.group_id, (counts, topics), outbox, respond)
}

fn respond(responder: &Responder, results: &Results, outbox: &mut Outbox) {
    let results =
        results.encode(partition_result, |topic_id, partitions| InitializeStateResult { topic_id, partitions });
    responder.respond(outbox, &InitializeShareGroupStateResponse { results });
}

fn partition_result(partition: i32, result: &StateResult) -> PartitionResult<'_> {
    let (error_code, error_message) = error_of(result);
    PartitionResult { partition, error_code, error_message }
}

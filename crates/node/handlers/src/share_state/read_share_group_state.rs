//! ReadShareGroupState (key 84), version 0: gives the leader of a partition the state of a share group in it, and
//! fences earlier leaders (KIP-932).

use api::call::{Call, HandlerResult, Responder};
use coordinator::share_state::{StateBatch, StateOperation, StateOutcome, encode_offset};
use coordinator_runtime::share_state::StateResult;
use net::Outbox;
use record::LeaderEpoch;
use wire::messages::read_share_group_state::{
    PartitionData, PartitionResult, ReadShareGroupStateRequest, ReadShareGroupStateResponse, ReadStateResult,
};

use super::operations::{self, Results, error_of};

/// Responds with the state of the share partitions, when that and the new leader epochs are committed.
pub fn handle(call: &Call<'_>, request: ReadShareGroupStateRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let operation = |data: PartitionData| (data.partition, Ok(StateOperation::Read(LeaderEpoch(data.leader_epoch))));
    let counts = request.topics.iter().map(|topic| topic.partitions.len());
    let topics = request.topics.iter().map(|topic| (topic.topic_id, topic.partitions.iter().map(operation).collect()));
    operations::run(call, request.group_id, (counts, topics), outbox, respond)
}

fn respond(responder: &Responder, results: &Results, outbox: &mut Outbox) {
    let results = results.encode(partition_result, |topic_id, partitions| ReadStateResult { topic_id, partitions });
    responder.respond(outbox, &ReadShareGroupStateResponse { results });
}

fn partition_result(partition: i32, result: &StateResult) -> PartitionResult<'_> {
    let (error_code, error_message) = error_of(result);
    let empty = PartitionResult { partition, error_code, error_message, ..Default::default() };
    let Ok(StateOutcome::State(state)) = result else { return empty };
    PartitionResult {
        state_epoch: state.state_epoch,
        start_offset: encode_offset(state.start),
        state_batches: state.batches.iter().map(StateBatch::encode).collect(),
        log_epoch: state.log_epoch.0,
        ..empty
    }
}

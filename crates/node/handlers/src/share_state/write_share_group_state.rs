//! WriteShareGroupState (key 85), versions 0-1: stores which records of share partitions are finished or were delivered
//! (KIP-932). v1 the number of finished records, for the lag (KIP-1226).

use api::call::{Call, HandlerResult, Responder};
use coordinator::share_state::{StateBatch, StateOperation, StateUpdate, decode_offset};
use coordinator_runtime::share_state::StateResult;
use net::Outbox;
use record::LeaderEpoch;
use wire::messages::write_share_group_state::{
    PartitionData, PartitionResult, WriteShareGroupStateRequest, WriteShareGroupStateResponse, WriteStateResult,
};
use wire::{ErrorCode, KafkaError};

use super::operations::{self, Results, error_of};

/// Changes the state of the share partitions, and responds when that is committed.
pub fn handle(call: &Call<'_>, request: WriteShareGroupStateRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let operation = |data: PartitionData<'_>| (data.partition, update(&data).map(StateOperation::Write));
    let counts = request.topics.iter().map(|topic| topic.partitions.len());
    let topics = request.topics.iter().map(|topic| (topic.topic_id, topic.partitions.iter().map(operation).collect()));
    operations::run(call, request.group_id, (counts, topics), outbox, respond)
}

/// Converts the change of one share partition. Rejects unknown states, which no leader could read.
fn update(data: &PartitionData<'_>) -> Result<StateUpdate, KafkaError> {
    let batches: Option<Vec<_>> = data.state_batches.iter().map(|batch| StateBatch::decode(&batch)).collect();
    Ok(StateUpdate {
        state_epoch: data.state_epoch,
        leader_epoch: LeaderEpoch(data.leader_epoch),
        start: decode_offset(data.start_offset),
        delivery_complete_count: data.delivery_complete_count,
        batches: batches.ok_or(KafkaError::new(ErrorCode::INVALID_REQUEST, "A delivery state is unknown."))?,
        log_epoch: LeaderEpoch(data.log_epoch),
    })
}

fn respond(responder: &Responder, results: &Results, outbox: &mut Outbox) {
    let results = results.encode(partition_result, |topic_id, partitions| WriteStateResult { topic_id, partitions });
    responder.respond(outbox, &WriteShareGroupStateResponse { results });
}

fn partition_result(partition: i32, result: &StateResult) -> PartitionResult<'_> {
    let (error_code, error_message) = error_of(result);
    PartitionResult { partition, error_code, error_message }
}

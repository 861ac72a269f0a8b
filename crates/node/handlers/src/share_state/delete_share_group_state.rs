//! DeleteShareGroupState (key 86), version 0: removes the state of share partitions, when the offsets of a share group
//! or the group itself are deleted (KIP-932).

use api::call::{Call, HandlerResult, Responder};
use coordinator::share_state::{StateOperation, decode_offset};
use coordinator_runtime::share_state::StateResult;
use net::Outbox;
use wire::messages::delete_share_group_state::{
    DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, DeleteStateResult, PartitionData, PartitionResult,
};

use super::operations::{self, Results, error_of};

/// Removes the state of the share partitions, and responds when that is committed.
pub fn handle(call: &Call<'_>, request: DeleteShareGroupStateRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let operation =
        |data: PartitionData| (data.partition, Ok(StateOperation::Delete { seen: decode_offset(data.seen_offset) }));
    let counts = request.topics.iter().map(|topic| topic.partitions.len());
    let topics = request.topics.iter().map(|topic| (topic.topic_id, topic.partitions.iter().map(operation).collect()));
    operations::run(call, request.group_id, (counts, topics), outbox, respond)
}

fn respond(responder: &Responder, results: &Results, outbox: &mut Outbox) {
    let results = results.encode(partition_result, |topic_id, partitions| DeleteStateResult { topic_id, partitions });
    responder.respond(outbox, &DeleteShareGroupStateResponse { results });
}

fn partition_result(partition: i32, result: &StateResult) -> PartitionResult<'_> {
    let (error_code, error_message) = error_of(result);
    PartitionResult { partition, error_code, error_message }
}

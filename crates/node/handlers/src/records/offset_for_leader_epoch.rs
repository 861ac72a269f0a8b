//! OffsetForLeaderEpoch (key 23), versions 2-4: the end offsets of leader epochs (KIP-101, KIP-279). v2 current leader
//! epoch (KIP-320), v3 replica id, v4 flexible.

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use net::Outbox;
use record::{LeaderEpoch, Offset, PartitionIndex};
use replica_runtime::error_codes::append_failure;
use wire::ErrorCode;
use wire::messages::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition,
    OffsetForLeaderTopicResult,
};

/// Responds with the end offset of the requested leader epoch for each partition. Consumers and followers get the same.
pub fn handle(call: &Call<'_>, request: OffsetForLeaderEpochRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if request.replica_id >= 0 {
        call.exempt_node();
    }
    let authorization = call.authorization();
    let is_node = authorization.may(Operation::ClusterAction, Resource::CLUSTER);
    let topics = request.topics.iter().map(|topic| {
        let checked =
            if is_node { Ok(()) } else { authorization.check(Operation::Describe, Resource::topic(topic.topic)) };
        let partitions = topic.partitions.iter().map(|partition| response(call, topic.topic, checked, &partition));
        OffsetForLeaderTopicResult { topic: topic.topic, partitions: partitions.collect() }
    });
    let response = OffsetForLeaderEpochResponse { topics: topics.collect(), ..Default::default() };
    call.respond(outbox, &response);
    HandlerResult::Done
}

fn response(
    call: &Call<'_>,
    topic: &str,
    checked: Result<(), ErrorCode>,
    requested: &OffsetForLeaderPartition,
) -> EpochEndOffset {
    let partition = requested.partition;
    let unknown = EpochEndOffset { partition, leader_epoch: -1, end_offset: -1, ..Default::default() };
    match checked.and_then(|()| end_of_epoch(call, topic, requested)) {
        Ok(Some((epoch, end))) => EpochEndOffset { leader_epoch: epoch.0, end_offset: end.0, ..unknown },
        Ok(None) => unknown,
        Err(error_code) => EpochEndOffset { error_code, ..unknown },
    }
}

/// Returns the partition's largest leader epoch up to the requested one, and its end offset; `None` if the log knows no
/// such epoch.
fn end_of_epoch(
    call: &Call<'_>,
    topic: &str,
    requested: &OffsetForLeaderPartition,
) -> Result<Option<(LeaderEpoch, Offset)>, ErrorCode> {
    let topic = call.view.topic(topic).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
    let partition = topic.replica(PartitionIndex(requested.partition)).map_err(|error| error.code)?;
    partition.check_leader(LeaderEpoch(requested.current_leader_epoch))?;
    // The epoch may be that of a successor. Without an end for it, a consumer would reset its position.
    if LeaderEpoch(requested.leader_epoch) > partition.leader_epoch() && call.node.may_have_successor(partition) {
        return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    }
    let found =
        partition.end_of_epoch(LeaderEpoch(requested.leader_epoch)).map_err(|error| append_failure(&error).code)?;
    Ok(found.map(|found| (found.epoch, found.end)))
}

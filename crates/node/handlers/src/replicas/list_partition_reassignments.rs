//! ListPartitionReassignments (key 46), version 0: partitions whose replicas move to other brokers (KIP-455).

use api::call::{Call, HandlerResult};
use api::listings;
use metadata::{Partition, Topic};
use net::Outbox;
use record::{BrokerId, PartitionIndex};
use wire::Array;
use wire::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, OngoingPartitionReassignment,
    OngoingTopicReassignment,
};

/// Responds with the requested partitions whose replicas are moving; with all of them if the request names no topics.
pub fn handle(call: &Call<'_>, request: ListPartitionReassignmentsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let Some(topics) = &request.topics else {
        return listings::respond(call, outbox, |_, view, responder| {
            let topics = view.image().topics().iter().filter_map(|topic| reassignments(topic, topic.partitions()));
            responder.encode(&ListPartitionReassignmentsResponse { topics: topics.collect(), ..Default::default() })
        });
    };
    let topics = topics.iter().filter_map(|requested| {
        let topic = call.view.image().topic(requested.name)?;
        let indexes = requested.partition_indexes.iter().map(PartitionIndex);
        reassignments(topic, indexes.filter_map(|index| Some((index, topic.partition(index)?))))
    });
    call.respond(outbox, &ListPartitionReassignmentsResponse { topics: topics.collect(), ..Default::default() });
    HandlerResult::Done
}

/// Returns those of a topic's `partitions` whose replicas are moving; `None` without any.
fn reassignments<'t>(
    topic: &'t Topic,
    partitions: impl Iterator<Item = (PartitionIndex, &'t Partition)>,
) -> Option<OngoingTopicReassignment<'t>> {
    let is_moving =
        |partition: &Partition| !partition.adding_replicas().is_empty() || !partition.removing_replicas().is_empty();
    let moving = partitions.filter(|(_, partition)| is_moving(partition));
    let moving: Vec<_> = moving.map(|(index, partition)| reassignment(index, partition)).collect();
    (!moving.is_empty()).then(|| OngoingTopicReassignment { name: &topic.name, partitions: moving.into() })
}

fn reassignment(index: PartitionIndex, partition: &Partition) -> OngoingPartitionReassignment<'static> {
    let ids = |brokers: &[BrokerId]| -> Array<'static, i32> { brokers.iter().map(|id| id.0).collect() };
    OngoingPartitionReassignment {
        partition_index: index.0,
        replicas: ids(&partition.replicas),
        adding_replicas: ids(partition.adding_replicas()),
        removing_replicas: ids(partition.removing_replicas()),
    }
}

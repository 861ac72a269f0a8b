//! Encodes operations on share partitions as requests of the APIs 83 to 87, and decodes their responses.

use std::collections::HashMap;

use coordinator::share_state::{
    SharePartitionKey, StateBatch, StateOperation, StateOutcome, StateSummary, StoredState, decode_offset,
    encode_offset,
};
use record::{BrokerId, LeaderEpoch, PartitionIndex, TopicId};
use replica_runtime::broker_connections::BrokerConnections;
use wire::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize, read_share_group_state as read,
    read_share_group_state_summary as summary, write_share_group_state as write,
};
use wire::{Array, ErrorCode, KafkaError};

use super::coordinators::StateResult;

/// Operations of one kind on share partitions of one group, sorted by topic.
type Operations<'o> = [(&'o SharePartitionKey, &'o StateOperation)];
/// The results in a response.
type Results = HashMap<(TopicId, PartitionIndex), StateResult>;

/// Returns the results in a response, of which the five APIs have one shape in five types. `$outcome` converts the
/// result of a partition without an error.
macro_rules! results {
    ($response:expr, $outcome:expr) => {{
        let mut results = Results::new();
        for topic in $response.results.iter() {
            for partition in topic.partitions.iter() {
                let result = check(partition.error_code, partition.error_message).map(|()| &partition).map($outcome);
                results.insert((topic.topic_id, PartitionIndex(partition.partition)), result);
            }
        }
        Some(results)
    }};
}

/// Sends `operations` to a broker in one request. Returns the results that its response has; none without a response.
pub(super) async fn exchange(to: &BrokerConnections, broker: BrokerId, operations: &Operations<'_>) -> Results {
    let Some((key, first)) = operations.first() else { return Results::new() };
    let results = match first {
        StateOperation::Initialize { .. } => initialize(to, broker, &key.group, operations).await,
        StateOperation::Read(_) => read(to, broker, &key.group, operations).await,
        StateOperation::Write(_) => write(to, broker, &key.group, operations).await,
        StateOperation::Delete { .. } => delete(to, broker, &key.group, operations).await,
        StateOperation::Summary => summary(to, broker, &key.group, operations).await,
    };
    results.unwrap_or_default()
}

async fn initialize(to: &BrokerConnections, broker: BrokerId, group_id: &str, all: &Operations<'_>) -> Option<Results> {
    let partition = |partition, operation: &StateOperation| {
        let StateOperation::Initialize { state_epoch, start, seen } = *operation else { return None };
        Some(initialize::PartitionData {
            partition,
            state_epoch,
            start_offset: encode_offset(start),
            seen_offset: encode_offset(seen),
        })
    };
    let topics =
        by_topic(all, partition, |topic_id, partitions| initialize::InitializeStateData { topic_id, partitions });
    let frame = to.call(broker, &initialize::InitializeShareGroupStateRequest { group_id, topics }).await?;
    let response: initialize::InitializeShareGroupStateResponse<'_> = frame.read().ok()?;
    results!(response, |_| StateOutcome::Done)
}

async fn read(to: &BrokerConnections, broker: BrokerId, group_id: &str, all: &Operations<'_>) -> Option<Results> {
    let partition = |partition, operation: &StateOperation| {
        let StateOperation::Read(leader_epoch) = operation else { return None };
        Some(read::PartitionData { partition, leader_epoch: leader_epoch.0 })
    };
    let topics = by_topic(all, partition, |topic_id, partitions| read::ReadStateData { topic_id, partitions });
    let frame = to.call(broker, &read::ReadShareGroupStateRequest { group_id, topics }).await?;
    let response: read::ReadShareGroupStateResponse<'_> = frame.read().ok()?;
    results!(response, |found| StateOutcome::State(StoredState {
        state_epoch: found.state_epoch,
        start: decode_offset(found.start_offset),
        batches: found.state_batches.iter().filter_map(|batch| StateBatch::decode(&batch)).collect(),
        log_epoch: LeaderEpoch(found.log_epoch),
    }))
}

async fn write(to: &BrokerConnections, broker: BrokerId, group_id: &str, all: &Operations<'_>) -> Option<Results> {
    let partition = |partition, operation: &StateOperation| {
        let StateOperation::Write(update) = operation else { return None };
        Some(write::PartitionData {
            partition,
            state_epoch: update.state_epoch,
            leader_epoch: update.leader_epoch.0,
            start_offset: encode_offset(update.start),
            delivery_complete_count: update.delivery_complete_count,
            state_batches: update.batches.iter().map(StateBatch::encode).collect(),
            log_epoch: update.log_epoch.0,
        })
    };
    let topics = by_topic(all, partition, |topic_id, partitions| write::WriteStateData { topic_id, partitions });
    let frame = to.call(broker, &write::WriteShareGroupStateRequest { group_id, topics }).await?;
    let response: write::WriteShareGroupStateResponse<'_> = frame.read().ok()?;
    results!(response, |_| StateOutcome::Done)
}

async fn delete(to: &BrokerConnections, broker: BrokerId, group_id: &str, all: &Operations<'_>) -> Option<Results> {
    let partition = |partition, operation: &StateOperation| {
        let StateOperation::Delete { seen } = *operation else { return None };
        Some(delete::PartitionData { partition, seen_offset: encode_offset(seen) })
    };
    let topics = by_topic(all, partition, |topic_id, partitions| delete::DeleteStateData { topic_id, partitions });
    let frame = to.call(broker, &delete::DeleteShareGroupStateRequest { group_id, topics }).await?;
    let response: delete::DeleteShareGroupStateResponse<'_> = frame.read().ok()?;
    results!(response, |_| StateOutcome::Done)
}

async fn summary(to: &BrokerConnections, broker: BrokerId, group_id: &str, all: &Operations<'_>) -> Option<Results> {
    let partition = |partition, _: &StateOperation| Some(summary::PartitionData { partition, leader_epoch: -1 });
    let topics =
        by_topic(all, partition, |topic_id, partitions| summary::ReadStateSummaryData { topic_id, partitions });
    let frame = to
        .call(broker, &summary::ReadShareGroupStateSummaryRequest { group_id, topics, include_log_end: true })
        .await?;
    let response: summary::ReadShareGroupStateSummaryResponse<'_> = frame.read().ok()?;
    results!(response, |found| StateOutcome::Summary {
        summary: StateSummary {
            state_epoch: found.state_epoch,
            leader_epoch: LeaderEpoch(found.leader_epoch),
            start: decode_offset(found.start_offset),
            delivery_complete_count: found.delivery_complete_count,
        },
        log_end: decode_offset(found.log_end_offset),
    })
}

/// Returns the topics of a request. `partition` encodes one operation, and `topic` those of one topic.
fn by_topic<'a, P: 'a, T>(
    operations: &Operations<'_>,
    partition: impl Fn(i32, &StateOperation) -> Option<P>,
    topic: impl Fn(TopicId, Array<'a, P>) -> T,
) -> Array<'a, T> {
    let of_topic = |of_topic: &Operations<'_>| {
        let partitions = of_topic.iter().filter_map(|(key, operation)| partition(key.partition.0, operation));
        topic(of_topic[0].0.topic, partitions.collect())
    };
    operations.chunk_by(|one, next| one.0.topic == next.0.topic).map(of_topic).collect()
}

fn check(code: ErrorCode, message: Option<&str>) -> Result<(), KafkaError> {
    match message {
        _ if code.is_none() => Ok(()),
        Some(message) => Err(KafkaError::new(code, message.to_owned())),
        None => Err(code.into()),
    }
}

//! Turns the changes of ISRs that leaders on this node want into a request, and the response into results for them.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::decide::{AlterPartitions, AlteredPartition, ProposedIsrChange};
use metadata::{Image, Refusal};
use record::{BrokerId, PartitionIndex, Uuid};
use replica::{IsrAlteration, IsrAlterationOutcome};
use replica_runtime::error_codes::refusal_code;
use replica_runtime::partition::{IsrChangeQueue, Partition};
use wire::ErrorCode;
use wire::messages::alter_partition::{AlterPartitionRequest, AlterPartitionResponse, request};

/// A partition with the change that its leader requests.
pub type IsrChange = (Arc<Partition>, IsrAlteration);

/// The results of a request by partition. One without a result must be requested again.
pub type IsrChangeResults = HashMap<(Uuid, PartitionIndex), IsrAlterationOutcome>;

/// Returns the changes that the leaders of `partitions` want now. `image` is the newest cluster metadata, and `max_lag`
/// is `replica.lag.time.max.ms`.
pub fn wanted(partitions: Vec<Arc<Partition>>, image: &Image, max_lag: Duration, now: Duration) -> Vec<IsrChange> {
    let alteration = |partition: Arc<Partition>| {
        let alteration = partition.alteration(image, max_lag, now)?;
        Some((partition, alteration))
    };
    partitions.into_iter().filter_map(alteration).collect()
}

/// Returns the request of `broker` to a controller on the same node.
pub fn intent(wanted: &[IsrChange], broker: BrokerId, broker_epoch: i64) -> AlterPartitions {
    let partitions = wanted.iter().map(|(partition, alteration)| proposal(partition, alteration)).collect();
    AlterPartitions { broker, broker_epoch, partitions }
}

/// Returns the request of `broker` to a controller on another node.
pub fn request(wanted: &[IsrChange], broker: BrokerId, broker_epoch: i64) -> AlterPartitionRequest<'static> {
    AlterPartitionRequest { broker_id: broker.0, broker_epoch, topics: by_topic(wanted).into() }
}

/// Returns the results in the reply to [`intent`].
pub fn outcomes_of_reply(results: Vec<Result<AlteredPartition, Refusal>>, wanted: &[IsrChange]) -> IsrChangeResults {
    let outcomes = wanted.iter().zip(results).map(|((partition, alteration), result)| {
        ((partition.topic_id(), partition.index()), outcome_of_result(result, alteration))
    });
    outcomes.collect()
}

/// Returns what the controller's `result` for one partition means to the leader that has requested `alteration`.
pub fn outcome_of_result(
    result: Result<AlteredPartition, Refusal>,
    alteration: &IsrAlteration,
) -> IsrAlterationOutcome {
    match result {
        Ok(altered) if altered.leader_epoch == alteration.leader_epoch => {
            IsrAlterationOutcome::Accepted { isr: altered.isr, partition_epoch: altered.partition_epoch }
        }
        Ok(_) => IsrAlterationOutcome::Unknown,
        Err(refusal) => IsrAlterationOutcome::from_error(refusal_code(&refusal)),
    }
}

/// Tells the leaders the results. Those that may want another change come to `queue`. Returns `false` if some of the
/// changes were not made and may work later.
pub fn settle(wanted: &[IsrChange], mut outcomes: IsrChangeResults, queue: &IsrChangeQueue<Partition>) -> bool {
    let mut is_done = true;
    for (partition, alteration) in wanted {
        let key = (partition.topic_id(), partition.index());
        let outcome = outcomes.remove(&key).unwrap_or(IsrAlterationOutcome::Retry);
        match outcome {
            // Another follower may wait to join.
            IsrAlterationOutcome::Accepted { .. } => {
                partition.altered(alteration, outcome);
                queue.add(partition);
            }
            IsrAlterationOutcome::NotApplied | IsrAlterationOutcome::Retry => {
                partition.altered(alteration, outcome);
                is_done = false;
            }
            IsrAlterationOutcome::Unknown => partition.altered(alteration, outcome),
        }
    }
    is_done
}

fn proposal(partition: &Partition, alteration: &IsrAlteration) -> ProposedIsrChange {
    ProposedIsrChange {
        topic_id: partition.topic_id(),
        index: partition.index(),
        leader_epoch: alteration.leader_epoch,
        partition_epoch: alteration.partition_epoch,
        isr: alteration.isr.clone(),
        leader_recovery_state: 0,
    }
}

/// Groups the changes by topic, as the request needs them.
fn by_topic(wanted: &[IsrChange]) -> Vec<request::TopicData<'static>> {
    let mut topics: HashMap<Uuid, Vec<request::PartitionData<'static>>> = HashMap::new();
    for (partition, alteration) in wanted {
        let member = |&(id, epoch): &(BrokerId, i64)| request::BrokerState { broker_id: id.0, broker_epoch: epoch };
        topics.entry(partition.topic_id()).or_default().push(request::PartitionData {
            partition_index: partition.index().0,
            leader_epoch: alteration.leader_epoch.0,
            new_isr: alteration.isr.iter().map(|(id, _)| id.0).collect(),
            // By the broker epochs the controller refuses a follower that has restarted since it caught up (KIP-903).
            new_isr_with_epochs: alteration.isr.iter().map(member).collect(),
            leader_recovery_state: 0,
            partition_epoch: alteration.partition_epoch,
        });
    }
    let topic = |(topic_id, partitions): (Uuid, Vec<_>)| request::TopicData { topic_id, partitions: partitions.into() };
    topics.into_iter().map(topic).collect()
}

/// Returns the results in the response to [`request`](fn@request).
pub fn outcomes_of_response(response: &AlterPartitionResponse<'_>, wanted: &[IsrChange]) -> IsrChangeResults {
    let epochs: HashMap<_, _> = wanted
        .iter()
        .map(|(partition, alteration)| ((partition.topic_id(), partition.index()), alteration.leader_epoch))
        .collect();
    let mut outcomes = HashMap::new();
    for topic in response.topics.iter() {
        for partition in topic.partitions.iter() {
            let key = (topic.topic_id, PartitionIndex(partition.partition_index));
            let is_same_term = epochs.get(&key).is_some_and(|epoch| epoch.0 == partition.leader_epoch);
            let outcome = match partition.error_code {
                ErrorCode::NONE if is_same_term => IsrAlterationOutcome::Accepted {
                    isr: partition.isr.iter().map(BrokerId).collect(),
                    partition_epoch: partition.partition_epoch,
                },
                error => IsrAlterationOutcome::from_error(error),
            };
            outcomes.insert(key, outcome);
        }
    }
    outcomes
}

//! The common part of the share coordinator's five APIs: each names a group, and an operation for each of some
//! partitions.

use std::collections::BTreeMap;
use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use coordinator::share_state::{SharePartitionKey, StateOperation};
use coordinator_runtime::shards::CoordinatorStepResult;
use coordinator_runtime::share_state::{StateResult, UncommittedResult};
use net::Outbox;
use record::{PartitionIndex, TopicId};
use wire::{Array, ErrorCode, KafkaError};

/// The partitions of a topic in a request, each with its operation or the reason why that is invalid.
pub type TopicOperations = (TopicId, Vec<(i32, Result<StateOperation, KafkaError>)>);

/// The results of a request. A partition that it names twice has the result of the second operation, as in Kafka.
#[derive(Default)]
pub struct Results(BTreeMap<TopicId, BTreeMap<i32, UncommittedResult>>);

/// Carries out the operations of a request, and calls `respond` when all are committed. `counts` has the number of
/// partitions of each of the `topics`.
pub fn run(
    call: &Call<'_>,
    group: &str,
    (counts, topics): (impl Iterator<Item = usize>, impl Iterator<Item = TopicOperations>),
    outbox: &mut Outbox,
    respond: impl FnOnce(&Responder, &Results, &mut Outbox) + 'static,
) -> HandlerResult {
    call.exempt_node();
    let allowed = call.authorization().check(Operation::ClusterAction, Resource::CLUSTER);
    let (named, has_empty_topic) = counts.fold((0, false), |(sum, empty), count| (sum + count, empty || count == 0));
    // Apache Kafka answers an incomplete request without results.
    let is_incomplete = allowed.is_ok() && (group.is_empty() || has_empty_topic);
    let (mut results, responder) = (Results::default(), call.responder());
    if !is_incomplete && !call.view.are_too_many_partitions(named) {
        let group: Arc<str> = group.into();
        topics.for_each(|topic| results.add(call, &group, topic, allowed));
    }
    if results.all().all(|result| result.commit.is_none()) {
        respond(&responder, &results, outbox);
        return HandlerResult::Done;
    }
    HandlerResult::later(async move {
        results.until_committed().await;
        move |outbox: &mut Outbox| respond(&responder, &results, outbox)
    })
}

impl Results {
    /// Returns the topics of a response. `partition` encodes one result, and `topic` those of one topic.
    pub fn encode<'r, P: 'r, T>(
        &'r self,
        partition: impl Fn(i32, &'r StateResult) -> P,
        topic: impl Fn(TopicId, Array<'r, P>) -> T,
    ) -> Array<'r, T> {
        let of_topic = |(id, results): (&TopicId, &'r BTreeMap<i32, UncommittedResult>)| {
            topic(*id, results.iter().map(|(index, result)| partition(*index, &result.value)).collect())
        };
        self.0.iter().map(of_topic).collect()
    }

    fn add(&mut self, call: &Call<'_>, group: &Arc<str>, operations: TopicOperations, allowed: Result<(), ErrorCode>) {
        let (topic, partitions) = operations;
        for (partition, operation) in partitions {
            let key = SharePartitionKey { group: Arc::clone(group), topic, partition: PartitionIndex(partition) };
            let result = match allowed.map_err(KafkaError::from).and(operation) {
                Ok(operation) => call.node.coordinators.share_state.run(&key, &operation),
                Err(error) => CoordinatorStepResult { value: Err(error), commit: None },
            };
            self.0.entry(topic).or_default().insert(partition, result);
        }
    }

    fn all(&mut self) -> impl Iterator<Item = &mut UncommittedResult> {
        self.0.values_mut().flat_map(BTreeMap::values_mut)
    }

    async fn until_committed(&mut self) {
        // All partitions share one deadline, so waiting for one after the other takes no longer.
        let mut deadline = None;
        for result in self.all() {
            let Some(commit) = result.commit.take() else { continue };
            let deadline = *deadline.get_or_insert_with(|| commit.deadline());
            if let Err(code) = commit.wait_until(deadline).await {
                result.value = Err(code.into());
            }
        }
    }
}

/// Returns the error code and the message of a result, for a response.
pub fn error_of(result: &StateResult) -> (ErrorCode, Option<&str>) {
    match result {
        Ok(_) => (ErrorCode::NONE, None),
        Err(error) => (error.code, Some(error.message.as_deref().unwrap_or(error.code.message()))),
    }
}

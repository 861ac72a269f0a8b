//! CreatePartitions (key 37), versions 0-3: adds partitions to topics (KIP-195). v2 flexible.

use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use api::node::Node;
use api::topic_rules::requester;
use metadata::decide::{CreatePartitions, PartitionCountIncrease, PartitionCreationResult, has_outlived_a_quorum};
use net::Outbox;
use record::BrokerId;
use replica_runtime::cluster_strays::ClusterStrays;
use replica_runtime::error_codes::refusal_error;
use wire::messages::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic, CreatePartitionsTopicResult,
};
use wire::{ErrorCode, KafkaError};

/// The first version of CreatePartitions whose clients know the error for a used-up quota (KIP-599).
const STRICT_FROM: i16 = 3;

const HAS_STRAYS: &str = "the topic had further partitions, which the cluster's metadata has lost: adopt any strays \
                          with `ottla topic adopt`, or move them away and restart their nodes";

/// Adds partitions to the requested topics, and responds when the logs of the new partitions are open.
pub fn handle(call: &Call<'_>, request: CreatePartitionsRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let (authorization, mut refused) = (call.authorization(), Vec::new());
    let mut topics = Vec::new();
    let mutations = call.mutations(STRICT_FROM);
    let added = |topic: &CreatePartitionsTopic<'_>| {
        let present = call.view.image().topic(topic.name).map_or(0, |topic| topic.partitions().count());
        usize::try_from(topic.count).unwrap_or(0).saturating_sub(present)
    };
    let check = |topic: &CreatePartitionsTopic<'_>| {
        authorization.check(Operation::Alter, Resource::topic(topic.name))?;
        if request.validate_only { Ok(()) } else { mutations.spend(added(topic)) }
    };
    for topic in &request.topics {
        match check(&topic) {
            Ok(()) => topics.push(more_partitions(&topic)),
            Err(error) => refused.push(CreatePartitionsOutcome { name: topic.name.to_owned(), error: Some(error) }),
        }
    }
    let mut creation = CreatePartitions { topics, unfit: Vec::new(), validate_only: request.validate_only };
    let control = call.node.cluster.control.within(request.timeout_ms).ruled(requester(call.node, &call.user()));
    let responder = call.responder();
    let node = Arc::clone(call.node);
    HandlerResult::later(async move {
        refused.extend(refuse_beside_strays(&node, &mut creation.topics).await);
        let names: Vec<String> = creation.topics.iter().map(|topic| topic.name.clone()).collect();
        let mut results: Vec<CreatePartitionsOutcome> = match control.create_partitions(creation).await {
            Ok(results) => results.into_iter().map(CreatePartitionsOutcome::new).collect(),
            Err(error) => {
                let failed = KafkaError::new(error.code(), error.to_string());
                names.into_iter().map(|name| CreatePartitionsOutcome { name, error: Some(failed.clone()) }).collect()
            }
        };
        results.extend(refused);
        move |outbox: &mut Outbox| {
            let results = results.iter().map(CreatePartitionsOutcome::response).collect();
            responder.respond(outbox, &CreatePartitionsResponse { results, ..Default::default() });
        }
    })
}

/// Takes those out of `topics` whose next partitions exist as strays. A partition that starts over can't adopt them any
/// more, and groups would apply their offsets to other records.
async fn refuse_beside_strays(node: &Node, topics: &mut Vec<PartitionCountIncrease>) -> Vec<CreatePartitionsOutcome> {
    let view = node.partitions.published.load_full();
    let in_doubt = |wanted: &PartitionCountIncrease| {
        let topic = view.image().topic(&wanted.name)?;
        let grows = usize::try_from(wanted.count).is_ok_and(|count| count > topic.partitions.len());
        (grows && topic.partitions.iter().any(has_outlived_a_quorum)).then_some(topic)
    };
    if topics.iter().all(|wanted| in_doubt(wanted).is_none()) {
        return Vec::new();
    }
    let connections = Arc::new(node.coordinators.background.new_connections());
    let mut strays = ClusterStrays::default();
    strays.update(&view, node.config.node_id, &connections).await;
    let refused = topics.extract_if(.., |wanted| in_doubt(wanted).is_some_and(|of| strays.has_further_partition(of)));
    let error = || Some(KafkaError::new(ErrorCode::POLICY_VIOLATION, HAS_STRAYS));
    refused.map(|wanted| CreatePartitionsOutcome { name: wanted.name, error: error() }).collect()
}

fn more_partitions(topic: &CreatePartitionsTopic<'_>) -> PartitionCountIncrease {
    let assignments = topic.assignments.as_ref().map(|assignments| {
        assignments.iter().map(|assignment| assignment.broker_ids.iter().map(BrokerId).collect()).collect()
    });
    PartitionCountIncrease { name: topic.name.to_owned(), count: topic.count, assignments }
}

struct CreatePartitionsOutcome {
    name: String,
    error: Option<KafkaError>,
}

impl CreatePartitionsOutcome {
    fn new(creation: PartitionCreationResult) -> CreatePartitionsOutcome {
        CreatePartitionsOutcome { error: creation.result.err().as_ref().map(refusal_error), name: creation.name }
    }

    fn response(&self) -> CreatePartitionsTopicResult<'_> {
        CreatePartitionsTopicResult {
            name: &self.name,
            error_code: self.error.as_ref().map_or(ErrorCode::NONE, |error| error.code),
            error_message: self.error.as_ref().and_then(|error| error.message.as_deref()),
        }
    }
}

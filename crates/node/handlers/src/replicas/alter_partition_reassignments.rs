//! AlterPartitionReassignments (key 45), versions 0-1: moves replicas to other brokers (KIP-455). v1 may require that
//! the replication factor stays (KIP-860).

use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use api::topic_rules::requester;
use metadata::decide::{MAX_PARTITIONS_PER_BATCH, ReassignReplicas, Reassignment, ReassignmentOutcome};
use metadata::{Image, MetadataOp, Reply};
use net::Outbox;
use record::{BrokerId, PartitionIndex};
use replica_runtime::error_codes::refusal_error;
use wire::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignablePartitionResponse, ReassignableTopic, ReassignableTopicResponse,
};
use wire::{ErrorCode, KafkaError};

/// Begins or cancels the moves, and responds when that is in the cluster metadata. The new replicas copy the partitions
/// afterwards. Rejects a request for more partitions than one metadata batch can change.
pub fn handle(call: &Call<'_>, request: AlterPartitionReassignmentsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if let Err(code) = call.authorization().check(Operation::Alter, Resource::CLUSTER) {
        refuse(call, code, &request, outbox);
        return HandlerResult::Done;
    }
    let may_change_factor = request.allow_replication_factor_change;
    let partitions = match checked(call, &request) {
        Ok(partitions) => partitions,
        Err(error) => {
            respond(call.responder(), may_change_factor, &Err(error), outbox);
            return HandlerResult::Done;
        }
    };
    let chooses_factor = request.chooses_replication_factor;
    let intent = MetadataOp::ReassignReplicas(ReassignReplicas { partitions, may_change_factor, chooses_factor });
    let control = call.node.cluster.control.within(request.timeout_ms).ruled(requester(call.node, &call.user()));
    let responder = call.responder();
    HandlerResult::later(async move {
        let results = match control.ask(intent).await {
            Ok(Reply::ReassignReplicas(outcomes)) => Ok(outcomes),
            Ok(other) => unreachable!("the reply does not match the request: {other:?}"),
            Err(error) => Err(KafkaError::new(error.code(), error.to_string())),
        };
        move |outbox: &mut Outbox| respond(responder, may_change_factor, &results, outbox)
    })
}

/// Returns the reassignments of a request, or the reason why they are too many. Kafka has the same limit for moves.
fn checked(call: &Call<'_>, request: &AlterPartitionReassignmentsRequest<'_>) -> Result<Vec<Reassignment>, KafkaError> {
    let too_many = |text: String| KafkaError::new(ErrorCode::POLICY_VIOLATION, text);
    let named: usize = request.topics.iter().map(|topic| topic.partitions.len()).sum();
    if call.view.are_too_many_partitions(named) {
        return Err(too_many(format!("the request names {named} partitions, far more than the cluster has")));
    }
    let partitions: Vec<Reassignment> = request.topics.iter().flat_map(reassignments).collect();
    let moves = partitions.iter().filter(|wanted| is_move(call.view.image(), wanted)).count();
    if moves > MAX_PARTITIONS_PER_BATCH {
        return Err(too_many(format!(
            "the request moves {moves} partitions; at most {MAX_PARTITIONS_PER_BATCH} are moved at once"
        )));
    }
    Ok(partitions)
}

/// Returns whether a reassignment gives an existing partition other replicas.
fn is_move(image: &Image, wanted: &Reassignment) -> bool {
    let known = image.topic(&wanted.topic).and_then(|topic| topic.partition(wanted.index));
    known.zip(wanted.replicas.as_ref()).is_some_and(|(known, replicas)| !known.replicas.iter().eq(replicas.iter()))
}

/// Refuses a whole request, with the same error for each partition. Apache Kafka's client looks for all of them.
fn refuse(
    call: &Call<'_>,
    error_code: ErrorCode,
    request: &AlterPartitionReassignmentsRequest<'_>,
    outbox: &mut Outbox,
) {
    let error_message = Some(error_code.message());
    let refused = |partition: ReassignablePartition<'_>| ReassignablePartitionResponse {
        partition_index: partition.partition_index,
        error_code,
        error_message,
    };
    let responses = request.topics.iter().map(|topic| ReassignableTopicResponse {
        name: topic.name,
        partitions: topic.partitions.iter().map(refused).collect(),
    });
    let responses = responses.collect();
    let response = AlterPartitionReassignmentsResponse { error_code, error_message, responses, ..Default::default() };
    call.respond(outbox, &response);
}

fn reassignments(topic: ReassignableTopic<'_>) -> Vec<Reassignment> {
    let name: Arc<str> = topic.name.into();
    let reassignment = |partition: ReassignablePartition<'_>| Reassignment {
        topic: Arc::clone(&name),
        index: PartitionIndex(partition.partition_index),
        replicas: partition.replicas.map(|replicas| replicas.iter().map(BrokerId).collect()),
    };
    topic.partitions.iter().map(reassignment).collect()
}

fn respond(
    responder: Responder,
    allow_replication_factor_change: bool,
    results: &Result<Vec<ReassignmentOutcome>, KafkaError>,
    outbox: &mut Outbox,
) {
    let (outcomes, error) = match results {
        Ok(outcomes) => (&**outcomes, None),
        Err(error) => (&[][..], Some(error)),
    };
    let errors: Vec<Option<KafkaError>> =
        outcomes.iter().map(|outcome| outcome.result.as_ref().err().map(refusal_error)).collect();
    let all: Vec<_> = outcomes.iter().zip(&errors).collect();
    let topics = all.chunk_by(|one, next| one.0.topic == next.0.topic).map(|chunk| ReassignableTopicResponse {
        name: &chunk[0].0.topic,
        partitions: chunk.iter().map(|(outcome, error)| response(outcome, error.as_ref())).collect(),
    });
    let response = AlterPartitionReassignmentsResponse {
        allow_replication_factor_change,
        error_code: error.map_or(ErrorCode::NONE, |error| error.code),
        error_message: error.and_then(|error| error.message.as_deref()),
        responses: topics.collect(),
        ..Default::default()
    };
    responder.respond(outbox, &response);
}

fn response<'r>(outcome: &ReassignmentOutcome, error: Option<&'r KafkaError>) -> ReassignablePartitionResponse<'r> {
    ReassignablePartitionResponse {
        partition_index: outcome.index.0,
        error_code: error.map_or(ErrorCode::NONE, |error| error.code),
        error_message: error.and_then(|error| error.message.as_deref()),
    }
}

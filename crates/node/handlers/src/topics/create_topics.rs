//! CreateTopics (key 19), versions 2-7: creates topics. v4 default counts (KIP-464), v5 flexible, with counts and
//! configs in the response (KIP-525), v7 topic ids (KIP-516).

use std::sync::Arc;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use api::node::Node;
use api::topic_rules::requester;
use config::describe::{ConfigLayers, DescribedConfig};
use controller_runtime::control::ControllerCommandError;
use controller_runtime::peers::is_client_id;
use controller_runtime::{default_replication_factor, peers};
use metadata::decide::{CreateTopics, CreatedTopic, NewTopic, ReplicaAssignment, TopicCreationResult};
use net::Outbox;
use record::{BrokerId, PartitionIndex, Uuid};
use replica_runtime::error_codes::refusal_error;
use replica_runtime::internal_topics::is_internal;
use security::authorization::ClientAuthorization;
use security::listeners::audience::ListenerAudience;
use security::quotas::ControllerMutationQuota;
use wire::messages::create_topics::{
    CreatableTopic, CreatableTopicConfigs, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use wire::{ErrorCode, KafkaError};

/// The first version of CreateTopics whose response contains the configs of the new topics.
const CONFIGS_FROM: i16 = 5;
/// The first version of CreateTopics whose clients know the error for a used-up quota (KIP-599).
const STRICT_FROM: i16 = 6;

/// Creates the requested topics, and responds when their logs are open.
pub fn handle(call: &Call<'_>, request: CreateTopicsRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let authorization = call.authorization();
    let topics = request.topics.iter().map(|topic| new_topic(call.node, &topic));
    let mutations = mutations(call, &request);
    let is_of_node = is_of_node(call);
    let defaults = call.node.topic_defaults(call.view.image());
    let check = |topic: &NewTopic| {
        if !is_of_node && authorization.check_topic_or_cluster(Operation::Create, &topic.name).is_err() {
            return Err(KafkaError::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, "Authorization failed."));
        }
        let configs = topic.configs.iter().map(|(key, value)| (key.as_str(), value.as_deref()));
        config::topic::check_with_defaults(&defaults, configs).map_err(|refusal| refusal_error(&refusal.into()))?;
        // After the authorization, so that only partitions that may be created use up the quota (KIP-599).
        if request.validate_only { Ok(()) } else { mutations.spend(partitions(topic, call.node)) }
    };
    let (mut allowed, mut refused) = (Vec::new(), Vec::new());
    for topic in topics {
        match check(&topic) {
            Ok(()) => allowed.push(topic),
            Err(error) => refused.push((topic.name, error)),
        }
    }
    let creation = CreateTopics { topics: allowed, ..call.node.topic_creation(request.validate_only) };
    // Another node asks again. Its request must not wait here, because those of joining nodes would queue behind it.
    let is_too_early = is_client_id(call.client_id) && call.node.cluster.peers.first_nodes().are_awaited();
    let (responder, node) = (call.responder(), Arc::clone(call.node));
    let user = if is_of_node { request.user.to_owned() } else { call.user() };
    let requester = Some(user).filter(|user| !user.is_empty()).and_then(|user| requester(&node, &user));
    let control = node.cluster.control.within(request.timeout_ms).ruled(requester);
    HandlerResult::later(async move {
        let names: Vec<String> = creation.topics.iter().map(|topic| topic.name.clone()).collect();
        let results = if is_too_early {
            Err(ControllerCommandError::NotController)
        } else {
            node.cluster.peers.first_nodes().joined().await;
            let creation = default_replication_factor::decided_here(creation, &node.config, node.view().image());
            control.create_topics(creation).await
        };
        move |outbox: &mut Outbox| {
            let view = node.view();
            let layers = ConfigLayers::new(&node.config, view.image().as_ref());
            let mut answers: Vec<CreateTopicOutcome<'_>> = match &results {
                Ok(results) => {
                    let answer =
                        |creation| CreateTopicOutcome::new(creation, &layers, &authorization, responder.version());
                    results.iter().map(answer).collect()
                }
                Err(error) => {
                    let error = KafkaError::new(error.code(), error.to_string());
                    names.iter().map(|name| CreateTopicOutcome { name, result: Err(error.clone()) }).collect()
                }
            };
            answers.extend(refused.iter().map(|(name, error)| CreateTopicOutcome { name, result: Err(error.clone()) }));
            respond(responder, &answers, outbox);
        }
    })
}

/// Returns whether another broker needs the topics, as internal ones or for a client whose permissions it has checked.
/// The controller's own broker needs no permission for that. ClusterAction gives the sender nothing new here: at this
/// listener it could send Envelope as any user.
fn is_of_node(call: &Call<'_>) -> bool {
    !call.is_forwarded
        && is_client_id(call.client_id)
        && call.node.cluster.peer_admission.audience(call.connection.listener) != ListenerAudience::Clients
        && call.authorization().may(Operation::ClusterAction, Resource::CLUSTER)
}

/// Prepares to count the partitions of the request. Nodes send it too, for topics that their clients need but don't
/// create themselves.
fn mutations(call: &Call<'_>, request: &CreateTopicsRequest<'_>) -> ControllerMutationQuota {
    if request.topics.iter().all(|topic| is_internal(topic.name)) {
        call.exempt_node();
    }
    let mutations = call.mutations(STRICT_FROM);
    // A pause would hold up all requests that the node forwards. Refusals keep the rate without one, so the client id
    // gains nothing.
    if call.version() >= STRICT_FROM && !call.is_forwarded && peers::is_client_id(call.client_id) {
        call.exempt_node();
    }
    mutations
}

fn new_topic(node: &Node, topic: &CreatableTopic<'_>) -> NewTopic {
    let assignments = topic.assignments.iter().map(|assignment| ReplicaAssignment {
        index: PartitionIndex(assignment.partition_index),
        replicas: assignment.broker_ids.iter().map(BrokerId).collect(),
    });
    let configs = topic.configs.iter().map(|config| (config.name.to_owned(), config.value.map(str::to_owned)));
    NewTopic {
        num_partitions: topic.num_partitions,
        replication_factor: topic.replication_factor,
        assignments: assignments.collect(),
        configs: configs.collect(),
        ..node.new_topic(topic.name)
    }
}

/// Returns the number of partitions that a new topic gets.
fn partitions(topic: &NewTopic, node: &Node) -> usize {
    let wanted = if topic.num_partitions < 0 { node.config.num_partitions } else { topic.num_partitions };
    match topic.assignments.len() {
        0 => usize::try_from(wanted).unwrap_or(0),
        assigned => assigned,
    }
}

struct CreateTopicOutcome<'r> {
    name: &'r str,
    /// The new topic with its configs, or the error for the client if it wasn't created. The configs are `None` if the
    /// client may not read them.
    result: Result<(&'r CreatedTopic, Option<Vec<DescribedConfig<'r>>>), KafkaError>,
}

impl<'r> CreateTopicOutcome<'r> {
    fn new(
        creation: &'r TopicCreationResult,
        layers: &ConfigLayers<'r>,
        authorization: &ClientAuthorization,
        version: i16,
    ) -> CreateTopicOutcome<'r> {
        let described = |created: &'r CreatedTopic| {
            // Permission to create a topic doesn't include reading its configs (KIP-525).
            let may_read = authorization.may(Operation::DescribeConfigs, Resource::topic(&creation.name));
            let configs = (version >= CONFIGS_FROM && may_read).then(|| layers.new_topic(&created.configs));
            (created, configs)
        };
        CreateTopicOutcome {
            name: &creation.name,
            result: creation.result.as_ref().map(described).map_err(refusal_error),
        }
    }

    fn response(&self) -> CreatableTopicResult<'_> {
        let result = CreatableTopicResult { name: self.name, error_message: None, ..Default::default() };
        match &self.result {
            Ok((created, None)) => CreatableTopicResult {
                topic_id: created.id,
                topic_config_error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                ..result
            },
            Ok((created, Some(configs))) => CreatableTopicResult {
                topic_id: created.id,
                configs: Some(configs.iter().map(config).collect()),
                num_partitions: created.num_partitions,
                replication_factor: created.replication_factor,
                ..result
            },
            Err(error) => CreatableTopicResult {
                error_code: error.code,
                error_message: error.message.as_deref(),
                topic_id: Uuid::ZERO,
                ..result
            },
        }
    }
}

fn config<'r>(described: &'r DescribedConfig<'_>) -> CreatableTopicConfigs<'r> {
    CreatableTopicConfigs {
        name: described.name,
        value: described.value.as_deref(),
        read_only: described.read_only,
        config_source: described.source as i8,
        is_sensitive: described.is_sensitive(),
    }
}

fn respond(responder: Responder, results: &[CreateTopicOutcome<'_>], outbox: &mut Outbox) {
    let topics = results.iter().map(CreateTopicOutcome::response).collect();
    responder.respond(outbox, &CreateTopicsResponse { topics, ..Default::default() });
}

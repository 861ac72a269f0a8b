//! AlterConfigs (key 33), versions 0-2: replaces all configs of resources (KIP-133). v2 flexible.
//!
//! IncrementalAlterConfigs shares [`ConfigAlteration`].
//!
//! The node that a client asks changes its loggers, and checks the configs that only its own files can confirm. The
//! active controller decides on the rest. Clients send changes for one broker to that broker.

use std::sync::Arc;

use access::Operation;
use api::call::{Call, HandlerResult};
use api::node::Node;
use api::topic_rules::requester;
use config::dynamic;
use controller_runtime::default_replication_factor::chooses_min_in_sync;
use controller_runtime::peers::ForwardedClient;
use metadata::ConfigResource;
use metadata::decide::{AlterConfigs, ConfigChange, ConfigOperation, ResourceConfigChanges};
use net::Outbox;
use record::BrokerId;
use replica_runtime::error_codes::refusal_error;
use security::audit::AuditedChange;
use security::authorization::ClientAuthorization;
use wire::messages::alter_configs::{
    AlterConfigsRequest, AlterConfigsResource, AlterConfigsResourceResponse, AlterConfigsResponse,
};
use wire::{ErrorCode, KafkaError};

use super::broker_loggers::BROKER_LOGGER;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;

/// Changes the configs of the requested resources, and responds when the changes are in force.
pub fn handle(call: &Call<'_>, request: AlterConfigsRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let resources = request.resources.iter().map(|resource| requested_changes(&resource)).collect();
    let options = AlterConfigsOptions { replaces_all: true, validate_only: request.validate_only };
    let alteration = ConfigAlteration::new(call, resources, options);
    let responder = call.responder();
    HandlerResult::later(async move {
        let results = alteration.apply().await;
        move |outbox: &mut Outbox| {
            let responses = results.iter().map(AlterConfigsResult::response).collect();
            responder.respond(outbox, &AlterConfigsResponse { responses, ..Default::default() });
        }
    })
}

fn requested_changes(resource: &AlterConfigsResource<'_>) -> RequestedConfigChanges {
    let changes = resource.configs.iter().map(|config| ConfigChange {
        key: config.name.to_owned(),
        operation: ConfigOperation::Set,
        value: config.value.map(str::to_owned),
    });
    RequestedConfigChanges {
        resource_type: resource.resource_type,
        resource_name: resource.resource_name.to_owned(),
        changes: changes.collect(),
    }
}

/// The config changes that a request contains for one resource, such as a topic or a broker.
pub struct RequestedConfigChanges {
    /// The number that Apache Kafka gives to the type of the resource, for example 2 for a topic.
    pub resource_type: i8,
    /// The name of the resource, for example that of a topic or the id of a broker.
    pub resource_name: String,
    /// The changes of the resource's configs, one for each key.
    pub changes: Vec<ConfigChange>,
}

/// The options of a request that changes configs.
pub struct AlterConfigsOptions {
    /// `true` to reset all configs that the request doesn't name to their defaults, as AlterConfigs does.
    pub replaces_all: bool,
    /// `true` to check the config changes without applying them.
    pub validate_only: bool,
}

/// The result of changing the configs of one resource.
pub struct AlterConfigsResult {
    resource_type: i8,
    resource_name: String,
    /// The reason why no config of the resource was changed; `None` after a success.
    error: Option<KafkaError>,
}

impl AlterConfigsResult {
    /// Returns the result for the resource as a part of the response.
    pub fn response(&self) -> AlterConfigsResourceResponse<'_> {
        AlterConfigsResourceResponse {
            error_code: self.error.as_ref().map_or(ErrorCode::NONE, |error| error.code),
            error_message: self.error.as_ref().and_then(|error| error.message.as_deref()),
            resource_type: self.resource_type,
            resource_name: &self.resource_name,
        }
    }
}

/// The config changes of one request while they are made: the levels of loggers are changed at once, and the other
/// changes wait for the controller.
pub struct ConfigAlteration {
    node: Arc<Node>,
    /// The results for the resources, in the order of the request. Those that the controller still has to decide have
    /// no error yet.
    results: Vec<AlterConfigsResult>,
    /// The config changes that the controller has to make in the cluster metadata.
    for_controller: AlterConfigs,
    /// The index in `results` of each resource whose changes the controller makes.
    result_indexes: Vec<usize>,
    /// The client that has sent the request, which the controller gets to know.
    client: ForwardedClient,
    authorization: ClientAuthorization,
}

impl ConfigAlteration {
    /// Changes the levels of loggers at once, and checks the types and names of all other resources in `requested`.
    /// Refuses resources whose configs the client may not alter.
    pub fn new(
        call: &Call<'_>,
        requested: Vec<RequestedConfigChanges>,
        options: AlterConfigsOptions,
    ) -> ConfigAlteration {
        let AlterConfigsOptions { replaces_all: replace, validate_only } = options;
        let (mut results, mut result_indexes, mut resources) = (Vec::new(), Vec::new(), Vec::new());
        let authorization = call.authorization();
        for RequestedConfigChanges { resource_type, resource_name, changes } in requested {
            if let Err(error) = authorization.check_configs(Operation::AlterConfigs, resource_type, &resource_name) {
                results.push(AlterConfigsResult { resource_type, resource_name, error: Some(error) });
                continue;
            }
            // Only IncrementalAlterConfigs changes the levels of loggers (KIP-412).
            if resource_type == BROKER_LOGGER && !replace {
                let altered = super::broker_loggers::alter(call.node, &resource_name, &changes, validate_only);
                results.push(AlterConfigsResult { resource_type, resource_name, error: altered.err() });
                continue;
            }
            // Another node has compared the id of the broker with its own.
            let this = (!call.is_forwarded).then_some(call.node.config.node_id);
            let found = resource(this, resource_type, &resource_name);
            let found = found.and_then(|resource| check_protection(call, &resource, &changes).map(|()| resource));
            let checked = found.map(|resource| {
                result_indexes.push(results.len());
                resources.push(ResourceConfigChanges { resource, changes });
            });
            results.push(AlterConfigsResult { resource_type, resource_name, error: checked.err() });
        }
        let chooses_min_isr = chooses_min_in_sync(&call.node.config, call.view.image());
        let for_controller =
            AlterConfigs { resources, replace, validate_only, chooses_min_isr, rules: call.node.config_rules() };
        let client = call.connection.forwarded();
        ConfigAlteration {
            node: Arc::clone(call.node),
            results,
            for_controller,
            result_indexes,
            client,
            authorization: authorization.clone(),
        }
    }

    /// Sends the config changes to the controller and waits for them. Returns one result for each resource, in the
    /// order of the request.
    pub async fn apply(mut self) -> Vec<AlterConfigsResult> {
        // Before the controller stores the configs: with an unusable certificate the listener would not open at the
        // next start.
        let changes_certificates = self.check_certificates().await;
        let errors = self.decide().await;
        if changes_certificates {
            // Before the response, so that the client's next connection meets the new certificate. This also reads a
            // file again whose path stays the same.
            let certificates = Arc::clone(&self.node.security.certificates);
            let _ = self.node.pools.blocking_work.run(move || certificates.update()).await;
        }
        for (index, &result) in self.result_indexes.iter().enumerate() {
            self.results[result].error = match &errors {
                Ok(errors) => errors[index].clone(),
                Err(error) => Some(error.clone()),
            };
        }
        self.results
    }
}

impl ConfigAlteration {
    /// Has the active controller make the changes that are left. Returns the error of each resource in order; `None`
    /// for changed ones.
    async fn decide(&self) -> Result<Vec<Option<KafkaError>>, KafkaError> {
        if self.for_controller.resources.is_empty() {
            return Ok(Vec::new());
        }
        if !self.node.cluster.quorum.state().is_active {
            return self.node.cluster.peers.alter_configs(&self.for_controller, &self.client).await;
        }
        let control = self.node.cluster.control.clone().ruled(requester(&self.node, self.client.principal.as_str()));
        let decided = control.alter_configs(self.for_controller.clone()).await;
        let decided = decided.map_err(|error| KafkaError::new(error.code(), error.to_string()))?;
        let AlterConfigs { resources, replace, validate_only, .. } = &self.for_controller;
        let made = resources.iter().zip(&decided).filter(|(_, alteration)| alteration.result.is_ok() && !validate_only);
        self.authorization.note_changes(made.map(|(changes, _)| AuditedChange::of_configs(changes, *replace)));
        Ok(decided.iter().map(|alteration| alteration.result.as_ref().err().map(refusal_error)).collect())
    }

    /// Refuses the changes of this broker's configs if an encrypted listener could not use a certificate in them. The
    /// check reads files of this node, so the controller, which may be another node, cannot make it. Returns whether
    /// certificates are to change.
    async fn check_certificates(&mut self) -> bool {
        let this = ConfigResource::Broker(self.node.config.node_id);
        let mut own = self.for_controller.resources.iter().enumerate().filter(|(_, wanted)| wanted.resource == this);
        // The controller refuses a resource that occurs twice.
        let (Some((index, wanted)), None) = (own.next(), own.next()) else { return false };
        let (certificates, replace) = (Arc::clone(&self.node.security.certificates), self.for_controller.replace);
        if !certificates.are_changed_by(&wanted.changes, replace) {
            return false;
        }
        let changes = wanted.changes.clone();
        let error = match self.node.pools.blocking_work.run(move || certificates.check(&changes, replace)).await {
            Ok(Ok(())) => return !self.for_controller.validate_only,
            Ok(Err(refusal)) => refusal_error(&refusal),
            Err(unfinished) => KafkaError::new(ErrorCode::UNKNOWN_SERVER_ERROR, unfinished.to_string()),
        };
        self.for_controller.resources.remove(index);
        // Both lists lose the entry, because the controller's results are matched by position.
        let result = self.result_indexes.remove(index);
        self.results[result].error = Some(error);
        false
    }
}

/// Returns the resource with this type and name, or the error for the client if clients cannot change its configs. A
/// broker must be `this` one, unless that is `None`.
fn resource(this: Option<BrokerId>, resource_type: i8, name: &str) -> Result<ConfigResource, KafkaError> {
    let invalid = |text: String| Err(KafkaError::new(ErrorCode::INVALID_REQUEST, text));
    match (resource_type, name) {
        (TOPIC, name) => Ok(ConfigResource::Topic(name.into())),
        (BROKER, "") => Ok(ConfigResource::DefaultBroker),
        (BROKER, name) => match name.parse::<i32>() {
            Ok(id) => match this {
                Some(this) if this.0 != id => {
                    invalid(format!("Unexpected broker id, expected {this}, but received {name}"))
                }
                _ => Ok(ConfigResource::Broker(BrokerId(id))),
            },
            Err(_) => invalid(format!("Node id must be an integer, but it is: {name}")),
        },
        (CLIENT_METRICS, name) => Ok(ConfigResource::ClientMetrics(name.into())),
        (GROUP, name) => Ok(ConfigResource::Group(name.into())),
        (other, _) => invalid(format!("Unknown resource type {other}")),
    }
}

/// Refuses configs of TLS and SASL that the listeners of this broker would use, but read only at the start.
fn check_protection(call: &Call<'_>, resource: &ConfigResource, changes: &[ConfigChange]) -> Result<(), KafkaError> {
    let config = &call.node.config;
    if *resource != ConfigResource::Broker(config.node_id) {
        return Ok(());
    }
    let set = changes.iter().filter(|change| change.operation != ConfigOperation::Delete);
    let mut set = set.filter_map(|change| Some((&change.key, change.value.as_ref()?)));
    set.try_for_each(|(name, value)| dynamic::check_protection(config, name, value))
        .map_err(|refusal| refusal_error(&refusal.into()))
}

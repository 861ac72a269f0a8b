//! DescribeConfigs (key 32), versions 1-4: the configs in force and their sources. v1 synonyms (KIP-226), v3 types
//! (KIP-569), v4 flexible.

use std::collections::{BTreeSet, HashSet};

use access::Operation;
use api::call::{Call, HandlerResult};
use config::describe::{ConfigLayers, DescribedConfig};
use controller_runtime::default_replication_factor::chooses_min_in_sync;
use metadata::topic_growth::{self, GROWING_KEY};
use metadata::{Topic, check_topic_name};
use net::Outbox;
use wire::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult, DescribeConfigsResponse,
    DescribeConfigsResult, DescribeConfigsSynonym,
};
use wire::{Array, ErrorCode, KafkaError};

use super::broker_loggers::BROKER_LOGGER;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;

/// The number of configs after which a DescribeConfigs response contains no further resources, except for topics that
/// it doesn't have yet. The resource that reaches the number is complete.
///
/// A short request could otherwise name the same resource, or resources that don't exist, often enough for a response
/// of any size.
const CONFIGS_MAX: usize = 10_000;
/// The numbers of the resource types that have configs.
const RESOURCE_TYPES: [i8; 5] = [TOPIC, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP];
const TOO_MANY: &str = "a response has at most 10000 configs: request fewer resources at once";

/// The configs of a resource, or the error for the client if they cannot be described.
type ResourceConfigs<'a> = Result<Vec<DescribedConfig<'a>>, KafkaError>;

/// Responds with the configs of the requested resources, and with their sources.
pub fn handle(call: &Call<'_>, request: DescribeConfigsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if request.resources.iter().any(|resource| !RESOURCE_TYPES.contains(&resource.resource_type)) {
        return reject(call, &request, outbox);
    }
    let layers = ConfigLayers::new(&call.node.config, call.view.image().as_ref());
    let mut seen = HashSet::new();
    let mut configs_left = CONFIGS_MAX;
    let described: Vec<(DescribeConfigsResource<'_>, ResourceConfigs<'_>)> = request
        .resources
        .iter()
        .map(|resource| {
            let is_repeated = !seen.insert((resource.resource_type, resource.resource_name));
            let configs = match resource.resource_type {
                // Existing topics bound the size of this part.
                TOPIC if !is_repeated => find(call, &layers, &resource),
                _ => find_limited(&mut configs_left, call, &layers, &resource),
            };
            (resource, configs)
        })
        .collect();
    let details =
        IncludedConfigFields { synonyms: request.include_synonyms, documentation: request.include_documentation };
    let results = described.iter().map(|(resource, configs)| result(resource, configs, details));
    call.respond(outbox, &DescribeConfigsResponse { results: results.collect(), ..Default::default() });
    HandlerResult::Done
}

/// Rejects all resources of a DescribeConfigs request, because one has an unknown type. Only the first [`CONFIGS_MAX`]
/// results have the message, which is longer than a resource in the request.
fn reject(call: &Call<'_>, request: &DescribeConfigsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let error_code = ErrorCode::INVALID_REQUEST;
    let results = request.resources.iter().enumerate().map(|(index, resource)| DescribeConfigsResult {
        error_code,
        error_message: (index < CONFIGS_MAX).then_some(error_code.message()),
        resource_type: resource.resource_type,
        resource_name: resource.resource_name,
        ..Default::default()
    });
    call.respond(outbox, &DescribeConfigsResponse { results: results.collect(), ..Default::default() });
    HandlerResult::Done
}

/// Returns the configs of a resource, or an error if the response has no room for any. Subtracts their number from
/// `configs_left`, the number of configs that the response still has room for.
fn find_limited<'a>(
    configs_left: &mut usize,
    call: &'a Call<'_>,
    layers: &ConfigLayers<'a>,
    resource: &DescribeConfigsResource<'_>,
) -> ResourceConfigs<'a> {
    if *configs_left == 0 {
        return Err(KafkaError::new(ErrorCode::POLICY_VIOLATION, TOO_MANY));
    }
    let configs = find(call, layers, resource);
    // The search takes time even if it finds nothing.
    *configs_left = configs_left.saturating_sub(configs.as_ref().map_or(1, |configs| configs.len().max(1)));
    configs
}

fn find<'a>(
    call: &'a Call<'_>,
    layers: &ConfigLayers<'a>,
    resource: &DescribeConfigsResource<'_>,
) -> ResourceConfigs<'a> {
    let (this, name) = (call.node.config.node_id.0, resource.resource_name);
    call.authorization().check_configs(Operation::DescribeConfigs, resource.resource_type, name)?;
    // A tree compares a name with a single key faster than a table hashes it.
    let keys: BTreeSet<&str> = resource.configuration_keys.iter().flatten().collect();
    let is_wanted = |name: &str| keys.is_empty() || keys.contains(name);
    let mut all = match (resource.resource_type, name) {
        (TOPIC, name) => {
            check_topic_name(name)
                .map_err(|error| KafkaError::new(ErrorCode::INVALID_TOPIC_EXCEPTION, error.kafka_message(name)))?;
            let topic = call.view.image().topic(name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
            let mut configs = layers_of_topic(call, *layers, topic).topic(&topic.configs, is_wanted);
            if keys.contains(GROWING_KEY) {
                let is_growing = topic_growth::is_growing(call.view.image(), topic);
                configs.push(DescribedConfig::read_only_flag(GROWING_KEY, is_growing));
            }
            configs
        }
        (BROKER, "") => layers.default_broker(),
        (BROKER, name) => match name.parse::<i32>() {
            Ok(id) if id == this => layers.broker(),
            Ok(_) => {
                let text = format!("Unexpected broker id, expected {this} or empty string, but received {name}");
                return Err(invalid_request(&text));
            }
            Err(_) => return Err(invalid_request(&format!("Broker id must be an integer, but it is: {name}"))),
        },
        (BROKER_LOGGER, name) => super::broker_loggers::describe(call.node, name)?,
        (CLIENT_METRICS, "") => return Err(invalid_request("Client metrics subscription name must not be empty")),
        (CLIENT_METRICS, name) => layers.client_metrics(name),
        (GROUP, "") => return Err(invalid_request("Group name must not be empty")),
        (GROUP, name) => layers.group(name),
        _ => return Err(invalid_request(ErrorCode::INVALID_REQUEST.message())),
    };
    all.retain(|described| is_wanted(described.name));
    Ok(all)
}

/// Returns `layers` with the default that only `topic` has.
fn layers_of_topic<'a>(call: &Call<'_>, layers: ConfigLayers<'a>, topic: &Topic) -> ConfigLayers<'a> {
    let image = call.view.image();
    if topic_growth::resets_to_automatic_min_isr(image, topic) && chooses_min_in_sync(&call.node.config, image) {
        layers.with_automatic_min_isr()
    } else {
        layers
    }
}

fn invalid_request(text: &str) -> KafkaError {
    KafkaError::new(ErrorCode::INVALID_REQUEST, text.to_owned())
}

/// The optional fields of a DescribeConfigs response that the client has requested: the synonyms and the documentation
/// of each config.
#[derive(Clone, Copy)]
struct IncludedConfigFields {
    synonyms: bool,
    documentation: bool,
}

fn result<'r>(
    resource: &DescribeConfigsResource<'r>,
    configs: &'r ResourceConfigs<'_>,
    details: IncludedConfigFields,
) -> DescribeConfigsResult<'r> {
    let (resource_type, resource_name) = (resource.resource_type, resource.resource_name);
    // Like Apache Kafka, sends an empty message instead of none, whatever the error code is.
    let result = DescribeConfigsResult { resource_type, resource_name, error_message: Some(""), ..Default::default() };
    match configs {
        Ok(all) => {
            let configs = all.iter().map(|described| config(described, details)).collect();
            DescribeConfigsResult { configs, ..result }
        }
        Err(error) => {
            let error_message = Some(error.message.as_deref().unwrap_or_default());
            DescribeConfigsResult { error_code: error.code, error_message, ..result }
        }
    }
}

fn config<'r>(described: &'r DescribedConfig<'_>, details: IncludedConfigFields) -> DescribeConfigsResourceResult<'r> {
    let synonyms = described.synonyms.iter().map(|synonym| DescribeConfigsSynonym {
        name: synonym.name,
        value: synonym.value.as_deref(),
        source: synonym.source as i8,
    });
    DescribeConfigsResourceResult {
        name: described.name,
        value: described.value.as_deref(),
        read_only: described.read_only,
        config_source: described.source as i8,
        is_sensitive: described.is_sensitive(),
        synonyms: if details.synonyms { synonyms.collect() } else { Array::EMPTY },
        config_type: described.kind.map_or(0, |kind| kind as i8),
        documentation: if details.documentation { Some(&*described.doc) } else { None },
    }
}

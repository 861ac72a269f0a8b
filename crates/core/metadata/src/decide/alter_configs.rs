//! Decides on AlterConfigs and IncrementalAlterConfigs. The configs of a resource are changed together or not at all.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use config_types::dynamic::{ConfigRefusal, ConfigRules};
use wire::messages::restore_batches::UNFINISHED_RESTORE;

use super::decision::ControllerDecision;
use super::leadership::eligible_leaders;
use super::leadership::partition_change::MIN_IN_SYNC;
use crate::decide::{ottla_configs, tiering};
use crate::records::ConfigRecord;
use crate::{ConfigResource, Configs, Image, Record, Refusal, check_topic_name, mirror_rules, rollback, topic_growth};

/// The maximum number of configs that one request may change, which limits the size of its batch in the metadata log.
pub const MAX_CONFIGS_PER_BATCH: usize = 10_000;

/// The maximum length of a config's value in bytes, which is that of a string in Kafka's protocol.
pub const CONFIG_BYTES_MAX: usize = i16::MAX as usize;

/// The maximum number of client metrics subscriptions. Each client is compared with all of them.
pub const MAX_SUBSCRIPTIONS: usize = 256;

/// The topic configs that Apache Kafka 4.0 removed. Topics from the time of Kafka 3 may still have them.
const REMOVED_TOPIC_CONFIGS: [&str; 3] =
    ["message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"];

/// A request to change the configs of topics, brokers and other resources.
#[derive(Debug, Clone)]
pub struct AlterConfigs {
    /// The changes of configs, one entry for each resource.
    pub resources: Vec<ResourceConfigChanges>,
    /// If set, all keys without a change return to their defaults, as in AlterConfigs. Otherwise they keep their
    /// values, as in IncrementalAlterConfigs.
    pub replace: bool,
    /// If set, the controller only validates the request and changes nothing.
    pub validate_only: bool,
    /// `true` if the settings of the controller's node let a topic get the automatic `min.insync.replicas=2` when the
    /// request resets that config.
    pub chooses_min_isr: bool,
    /// The rules by which the controller checks keys and values of configs.
    pub rules: Arc<dyn ConfigRules>,
}

impl AlterConfigs {
    /// The broker config that lets new topics with three replicas get `min.insync.replicas=2`. A request that sets
    /// `min.insync.replicas=1` for all brokers also sets this config to `false`.
    pub const AUTO_MIN_IN_SYNC: &str = config_types::keys::AUTO_MIN_IN_SYNC;
}

/// The changes of one resource's configs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResourceConfigChanges {
    /// The resource whose configs change, such as a topic.
    pub resource: ConfigResource,
    /// The changes of the resource's configs, each with another key.
    pub changes: Vec<ConfigChange>,
}

/// The change of one config of a resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigChange {
    /// The key of the config, such as `retention.ms`.
    pub key: String,
    /// The kind of change, such as setting the value or adding items to a list.
    pub operation: ConfigOperation,
    /// The new value, or the list items to add or remove; `None` for [`ConfigOperation::Delete`].
    pub value: Option<String>,
}

/// The kind of change of a config (KIP-339).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConfigOperation {
    /// Sets the config to the given value.
    Set,
    /// Resets the config to its default.
    Delete,
    /// Adds items to a config whose value is a list, without duplicates.
    Append,
    /// Removes items from a config whose value is a list.
    Subtract,
    /// A code that Kafka does not define for the kind of change; the request is refused.
    Unknown(i8),
}

impl ConfigOperation {
    /// Returns the kind of change for its code in IncrementalAlterConfigs requests.
    pub fn from_code(code: i8) -> ConfigOperation {
        match code {
            0 => ConfigOperation::Set,
            1 => ConfigOperation::Delete,
            2 => ConfigOperation::Append,
            3 => ConfigOperation::Subtract,
            other => ConfigOperation::Unknown(other),
        }
    }

    /// Returns the code of the kind of change in IncrementalAlterConfigs requests.
    pub fn code(self) -> i8 {
        match self {
            ConfigOperation::Set => 0,
            ConfigOperation::Delete => 1,
            ConfigOperation::Append => 2,
            ConfigOperation::Subtract => 3,
            ConfigOperation::Unknown(code) => code,
        }
    }
}

impl From<ConfigRefusal> for Refusal {
    fn from(refusal: ConfigRefusal) -> Refusal {
        match refusal {
            ConfigRefusal::InvalidConfig(message) => Refusal::InvalidConfig(message),
            ConfigRefusal::InvalidRequest(message) => Refusal::InvalidRequest(message),
            ConfigRefusal::PolicyViolation(message) => Refusal::PolicyViolation(message),
        }
    }
}

/// The result of changing the configs of one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigAlterationResult {
    /// The resource whose configs the request changes.
    pub resource: ConfigResource,
    /// Success, or the reason why none of the resource's configs was changed.
    pub result: Result<(), Refusal>,
}

pub(super) fn decide(
    image: &Image,
    intent: &AlterConfigs,
) -> Result<ControllerDecision<Vec<ConfigAlterationResult>>, Refusal> {
    let mut occurrences = HashMap::new();
    for ResourceConfigChanges { resource, .. } in &intent.resources {
        *occurrences.entry(resource).or_insert(0) += 1;
    }
    let (mut records, mut reply) = (Vec::new(), Vec::new());
    let mut subscriptions = image.client_metrics().count();
    for wanted in &intent.resources {
        // Each resource is decided from the same image, so a second entry wouldn't see the first one's changes.
        let decided = match occurrences[&wanted.resource] {
            1 => alter(image, intent, wanted).and_then(|changed| within(&mut subscriptions, image, wanted, changed)),
            _ => Err(Refusal::InvalidRequest("Each resource must appear at most once.".into())),
        };
        let result = decided.map(|changed| records.extend(changed));
        reply.push(ConfigAlterationResult { resource: wanted.resource.clone(), result });
    }
    if records.len() > MAX_CONFIGS_PER_BATCH {
        let text = format!(
            "the request changes {} configs; at most {MAX_CONFIGS_PER_BATCH} are changed at once",
            records.len()
        );
        return Err(Refusal::PolicyViolation(text));
    }
    // In the same batch: no image may have the new minimum together with the old eligible leaders (KIP-966).
    records.extend(eligible_leaders::after_configs(image, &records));
    // Only now, so that a validation gets the same errors as the real request.
    if intent.validate_only {
        records.clear();
    }
    Ok(ControllerDecision { records, reply })
}

/// Returns the records that set `configs` for `resource`, without the values that a client could not set.
pub(super) fn set_valid(
    image: &Image,
    rules: &Arc<dyn ConfigRules>,
    resource: ConfigResource,
    configs: BTreeMap<&str, &str>,
) -> Vec<Record> {
    let intent = AlterConfigs {
        resources: Vec::new(),
        replace: false,
        validate_only: false,
        chooses_min_isr: false,
        rules: Arc::clone(rules),
    };
    let set = |(key, value): (&str, &str)| ConfigChange {
        key: key.into(),
        operation: ConfigOperation::Set,
        value: Some(value.into()),
    };
    let mut wanted = ResourceConfigChanges { resource, changes: configs.into_iter().map(set).collect() };
    // First all together, because a value may be valid only beside another one.
    alter(image, &intent, &wanted).unwrap_or_else(|_| {
        let mut records = Vec::new();
        for change in std::mem::take(&mut wanted.changes) {
            wanted.changes.push(change);
            match alter(image, &intent, &wanted) {
                Ok(valid) => records = valid,
                Err(_) => drop(wanted.changes.pop()),
            }
        }
        records
    })
}

/// Returns the records in `changed`, which change the configs of one resource. Refuses them if they would create more
/// than [`MAX_SUBSCRIPTIONS`] client metrics subscriptions. `subscriptions` counts these, the new one included.
fn within(
    subscriptions: &mut usize,
    image: &Image,
    wanted: &ResourceConfigChanges,
    changed: Vec<Record>,
) -> Result<Vec<Record>, Refusal> {
    let ConfigResource::ClientMetrics(name) = &wanted.resource else { return Ok(changed) };
    if image.client_metrics().of(name).is_none() && !changed.is_empty() {
        if *subscriptions >= MAX_SUBSCRIPTIONS {
            let text = format!("there are {subscriptions} subscriptions; at most {MAX_SUBSCRIPTIONS} are kept");
            return Err(Refusal::PolicyViolation(text));
        }
        *subscriptions += 1;
    }
    Ok(changed)
}

/// Returns the records that change the configs of one resource.
fn alter(image: &Image, intent: &AlterConfigs, wanted: &ResourceConfigChanges) -> Result<Vec<Record>, Refusal> {
    check_shape(&wanted.changes)?;
    check_name(&wanted.resource)?;
    let nothing = Configs::default();
    let current = configs(image, &wanted.resource).unwrap_or(&nothing);
    let mut next: BTreeMap<&str, Option<String>> = BTreeMap::new();
    // AlterConfigs resets every key that it doesn't name. IncrementalAlterConfigs keeps them (KIP-339).
    if intent.replace {
        // Removing the mark of a rollback lets retention delete records, so an operator must name it.
        let keys = current.iter().map(|(key, _)| &**key).filter(|key| *key != rollback::NOTICED_MS);
        next.extend(keys.map(|key| (key, None)));
    }
    for change in &wanted.changes {
        let value = new_value(intent, &wanted.resource, change, current.value(&change.key))?;
        check_len(&change.key, value.as_deref().unwrap_or_default())?;
        next.insert(&change.key, value);
    }
    if let Some(value @ None) = next.get_mut(MIN_IN_SYNC) {
        *value = min_isr_after_reset(image, intent, &wanted.resource);
    }
    check_unfinished_restore(&wanted.resource, current, &next)?;
    mirror_rules::check_configs(image, &wanted.resource, &next)?;
    // The result is checked as a whole, because one config can limit another.
    check_whole(intent, &wanted.resource, current, &next)?;
    check_existence(image, &wanted.resource)?;
    ottla_configs::check_changes(image, &wanted.resource, current, &next)?;
    let remote_log = match &wanted.resource {
        ConfigResource::Topic(name) => image.topic(name).map_or(Ok(None), |topic| {
            tiering::after_change(image, topic, |key| next.get(key).map_or(current.value(key), Option::as_deref))
        })?,
        _ => None,
    };
    // A request that replaces all configs must repeat the stored value, so it chooses nothing by that.
    let only_repeats = intent.replace && current.value(MIN_IN_SYNC) == Some("1");
    if chooses_one_in_sync(&wanted.resource, &next) && !only_repeats {
        next.entry(AlterConfigs::AUTO_MIN_IN_SYNC).or_default().get_or_insert_with(|| "false".to_owned());
    }
    // A request that changes nothing gets no records, and so needs no commit.
    let changed = next.into_iter().filter(|(key, value)| current.value(key) != value.as_deref());
    let changes: Vec<Record> = changed.map(|(key, value)| record(&wanted.resource, key, value)).collect();
    eligible_leaders::check_configs(image, &wanted.resource, &changes)?;
    Ok(changes.into_iter().chain(remote_log).collect())
}

/// Returns the `min.insync.replicas` that `resource` stores after a request has omitted or deleted the key.
fn min_isr_after_reset(image: &Image, intent: &AlterConfigs, resource: &ConfigResource) -> Option<String> {
    let ConfigResource::Topic(name) = resource else { return None };
    let topic = image.topic(name)?;
    if intent.chooses_min_isr && topic_growth::resets_to_automatic_min_isr(image, topic) {
        Some(topic_growth::SAFE_IN_SYNC.to_owned())
    } else {
        None
    }
}

/// Returns whether the changes `next` set `min.insync.replicas=1` for all brokers. The value alone doesn't show that an
/// operator wants it, because the controller stores the same one when the second broker joins.
fn chooses_one_in_sync(resource: &ConfigResource, next: &BTreeMap<&str, Option<String>>) -> bool {
    let value = next.get(MIN_IN_SYNC).and_then(Option::as_deref);
    *resource == ConfigResource::DefaultBroker && value.is_some_and(|value| value.trim().parse() == Ok(1))
}

/// Refuses to mark an existing topic as being restored, which would let a client write to it at offsets of its choice.
fn check_unfinished_restore(
    resource: &ConfigResource,
    current: &Configs,
    next: &BTreeMap<&str, Option<String>>,
) -> Result<(), Refusal> {
    let wanted = next.get(UNFINISHED_RESTORE).and_then(Option::as_deref);
    if matches!(resource, ConfigResource::Topic(_)) && wanted.is_some() && current.value(UNFINISHED_RESTORE).is_none() {
        return Err(Refusal::InvalidConfig(format!("{UNFINISHED_RESTORE} can only be set when a topic is created")));
    }
    Ok(())
}

/// Refuses a config value that is longer than [`CONFIG_BYTES_MAX`]. Lists grow with each APPEND, and a longer value
/// would fit in no response.
fn check_len(key: &str, value: &str) -> Result<(), Refusal> {
    match value.len() {
        0..=CONFIG_BYTES_MAX => Ok(()),
        len => Err(Refusal::InvalidConfig(format!(
            "the value of {key} would have {len} bytes; at most {CONFIG_BYTES_MAX} are taken"
        ))),
    }
}

/// Checks the changes of a resource without its current configs: no key may occur twice, and no value may be missing.
fn check_shape(changes: &[ConfigChange]) -> Result<(), Refusal> {
    let mut seen = HashSet::new();
    if !changes.iter().all(|change| seen.insert(&change.key)) {
        return Err(Refusal::InvalidRequest("Error due to duplicate config keys".into()));
    }
    let lacks_value = |change: &&ConfigChange| change.value.is_none() && change.operation != ConfigOperation::Delete;
    let nulls: Vec<&str> = changes.iter().filter(lacks_value).map(|change| &*change.key).collect();
    match nulls.is_empty() {
        true => Ok(()),
        false => Err(Refusal::InvalidRequest(format!("Null value not supported for : {}", nulls.join(", ")))),
    }
}

fn check_name(resource: &ConfigResource) -> Result<(), Refusal> {
    match resource {
        ConfigResource::Topic(name) if name.is_empty() => {
            Err(Refusal::InvalidRequest("Default topic resources are not allowed.".into()))
        }
        ConfigResource::Topic(name) => check_topic_name(name).map_err(|e| Refusal::InvalidTopic(e.kafka_message(name))),
        ConfigResource::ClientMetrics(name) if name.is_empty() => {
            Err(Refusal::InvalidRequest("Subscription name can't be empty".into()))
        }
        ConfigResource::Group(name) if name.is_empty() => {
            Err(Refusal::InvalidRequest("Default group resources are not allowed.".into()))
        }
        _ => Ok(()),
    }
}

fn configs<'i>(image: &'i Image, resource: &ConfigResource) -> Option<&'i Configs> {
    match resource {
        ConfigResource::Topic(name) => image.topic(name).map(|topic| &*topic.configs),
        ConfigResource::Broker(id) => image.broker_configs(*id).map(Arc::as_ref),
        ConfigResource::DefaultBroker => Some(image.default_broker_configs()),
        ConfigResource::ClientMetrics(name) => image.client_metrics().of(name).map(Arc::as_ref),
        ConfigResource::Group(name) => image.group_configs().of(name).map(Arc::as_ref),
    }
}

fn new_value(
    intent: &AlterConfigs,
    resource: &ConfigResource,
    change: &ConfigChange,
    current: Option<&str>,
) -> Result<Option<String>, Refusal> {
    let parts = change.value.as_deref().unwrap_or_default();
    let list = || {
        let default = intent.rules.list_default(resource, &change.key).ok_or_else(|| not_a_list(resource, change))?;
        // A list that isn't set starts from its default, not empty.
        Ok::<_, Refusal>(current.unwrap_or(default).split(',').filter(|part| !part.is_empty()))
    };
    match change.operation {
        ConfigOperation::Set => Ok(change.value.clone()),
        ConfigOperation::Delete => Ok(None),
        ConfigOperation::Append => {
            let mut seen = HashSet::new();
            Ok(Some(joined(list()?.chain(parts.split(',')).filter(|part| seen.insert(*part)))))
        }
        ConfigOperation::Subtract => {
            let gone: HashSet<&str> = parts.split(',').collect();
            Ok(Some(joined(list()?.filter(|part| !gone.contains(part)))))
        }
        ConfigOperation::Unknown(code) => Err(Refusal::InvalidRequest(format!("Unknown operations type {code}"))),
    }
}

fn not_a_list(resource: &ConfigResource, change: &ConfigChange) -> Refusal {
    let operation = if change.operation == ConfigOperation::Append { "APPEND" } else { "SUBTRACT" };
    let key = &change.key;
    Refusal::InvalidConfig(match resource {
        ConfigResource::Broker(_) | ConfigResource::DefaultBroker => {
            format!("Config value {} is not allowed for config key: {key}", operation.to_ascii_lowercase())
        }
        _ => format!("Can't {operation} to key {key} because its type is not LIST."),
    })
}

fn joined<'p>(parts: impl Iterator<Item = &'p str>) -> String {
    parts.collect::<Vec<_>>().join(",")
}

/// Checks all configs that a resource would have after a change against the rules of the request. `next` has the new
/// values by key; `None` resets a config to its default.
fn check_whole(
    intent: &AlterConfigs,
    resource: &ConfigResource,
    current: &Configs,
    next: &BTreeMap<&str, Option<String>>,
) -> Result<(), Refusal> {
    let mut whole: BTreeMap<&str, &str> = current.iter().map(|(key, value)| (&**key, &**value)).collect();
    for (key, value) in next {
        match value {
            Some(value) => whole.insert(key, value),
            None => whole.remove(key),
        };
    }
    // A removed config that the request leaves as it is must not stand in the way of other changes.
    if matches!(resource, ConfigResource::Topic(_)) {
        whole.retain(|key, value| !REMOVED_TOPIC_CONFIGS.contains(key) || current.value(key) != Some(*value));
    }
    Ok(intent.rules.check(resource, &whole)?)
}

fn check_existence(image: &Image, resource: &ConfigResource) -> Result<(), Refusal> {
    match resource {
        ConfigResource::Topic(name) if image.topic(name).is_none() => {
            Err(Refusal::UnknownTopicOrPartition(format!("The topic '{name}' does not exist.")))
        }
        ConfigResource::Broker(id) if image.broker(*id).is_none() => Err(Refusal::BrokerIdNotRegistered(*id)),
        _ => Ok(()),
    }
}

fn record(resource: &ConfigResource, key: &str, value: Option<String>) -> Record {
    ConfigRecord::new(resource, key, value.map(Arc::from)).into()
}

#[cfg(test)]
mod tests;

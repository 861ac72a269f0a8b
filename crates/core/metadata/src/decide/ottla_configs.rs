//! Checks the configs that Apache Kafka doesn't enforce: rules for topics, and the validation of schema ids.

use std::collections::BTreeMap;

use config_types::keys::{KEY_SCHEMA_VALIDATION, VALUE_SCHEMA_VALIDATION};

use crate::topic_rules::{MESSAGE_SUFFIX, PREFIX, RULES_MAX, TopicRule};
use crate::{ConfigResource, Configs, Image, Refusal};

/// Refuses to switch on the config `key` while a node would ignore it.
pub(crate) fn check_support(image: &Image, key: &str, value: &str) -> Result<(), Refusal> {
    let validates = [KEY_SCHEMA_VALIDATION, VALUE_SCHEMA_VALIDATION].contains(&key);
    let is_needed = key.starts_with(PREFIX) || (validates && value.trim().eq_ignore_ascii_case("true"));
    if is_needed && let Some(node) = image.kafka_node() {
        let text = format!("{key} needs Ottla on all nodes, but node {node} runs Apache Kafka");
        return Err(Refusal::InvalidConfig(text));
    }
    Ok(())
}

/// Checks the values in `next`, by which the `current` configs of `resource` change. A removal always passes.
pub(crate) fn check_changes(
    image: &Image,
    resource: &ConfigResource,
    current: &Configs,
    next: &BTreeMap<&str, Option<String>>,
) -> Result<(), Refusal> {
    let is_condition = |name: &&str| !name.ends_with(MESSAGE_SUFFIX);
    let mut count = current.below(PREFIX).map(|(name, _)| name).filter(is_condition).count();
    for (key, value) in next.iter().filter_map(|(key, value)| Some((*key, value.as_deref()?))) {
        check_support(image, key, value)?;
        let Some(name) = key.strip_prefix(PREFIX).filter(is_condition) else { continue };
        if *resource != ConfigResource::DefaultBroker {
            return Err(Refusal::InvalidConfig(format!("{key} can be set only for all brokers")));
        }
        TopicRule::parse(name, value, "")?;
        count += usize::from(current.value(key).is_none());
        if count > RULES_MAX {
            return Err(Refusal::InvalidConfig(format!("there can be at most {RULES_MAX} rules")));
        }
    }
    Ok(())
}

//! The changes of a mirror that only its link may make.

use std::collections::BTreeMap;

use wire::messages::commit_link::MIRROR;

use crate::features::is_ottla;
use crate::records::FeatureRange;
use crate::{ConfigResource, Image, Refusal, Topic};

/// The beginnings of the topic configs that describe a cluster's own replicas, disks and tiers.
const LOCAL_CONFIGS: [&str; 9] = [
    "flush.",
    "follower.replication.",
    "internal.",
    "leader.replication.",
    "local.retention.",
    "min.insync.replicas",
    "ottla.",
    "remote.",
    "unclean.leader.",
];

/// Returns whether a mirror takes the topic config `key` from its source.
pub fn follows_source(key: &str) -> bool {
    !LOCAL_CONFIGS.iter().any(|local| key.starts_with(local))
}

/// Returns the refusal for a client that sets the mark of a mirror.
pub(crate) fn reserved_mark() -> Refusal {
    Refusal::InvalidConfig(format!("only links set or remove {MIRROR}; see `ottla link`"))
}

/// Refuses if `topic` is a mirror. `part` names the thing that a client wants to change.
pub(crate) fn check_not_mirror(image: &Image, topic: &Topic, part: &str) -> Result<(), Refusal> {
    let Some(link) = image.links().filling(topic.id) else { return Ok(()) };
    Err(Refusal::PolicyViolation(format!(
        "the topic is a mirror of the link `{}`, and takes {part} from its source",
        link.name
    )))
}

/// Refuses a client's `changes` of configs if a link would undo them, or if they make or end a mirror.
pub(crate) fn check_configs(
    image: &Image,
    resource: &ConfigResource,
    changes: &BTreeMap<&str, Option<String>>,
) -> Result<(), Refusal> {
    let ConfigResource::Topic(name) = resource else { return Ok(()) };
    let Some(topic) = image.topic(name) else { return Ok(()) };
    for (key, value) in changes.iter().filter(|(key, value)| topic.configs.value(key) != value.as_deref()) {
        // A checkpoint of Apache Kafka has the mark without its link. An operator may remove such a mark.
        if *key == MIRROR && (value.is_some() || image.links().filling(topic.id).is_some()) {
            return Err(reserved_mark());
        }
        if follows_source(key) {
            check_not_mirror(image, topic, key)?;
        }
    }
    Ok(())
}

/// Refuses a broker with these `features` if it would let producers write to mirrors.
pub(crate) fn check_broker(image: &Image, features: &[FeatureRange]) -> Result<(), Refusal> {
    match image.links().iter().find(|link| !is_ottla(features) && !link.state.has_ended()) {
        Some(link) => Err(Refusal::UnsupportedVersion(format!("the link `{}` needs Ottla on all nodes", link.name))),
        None => Ok(()),
    }
}

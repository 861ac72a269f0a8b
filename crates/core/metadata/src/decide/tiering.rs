//! Decides when a topic gets a remote log, and when it gives it up (KIP-405, KIP-950, ADR 44).

use config_types::keys::tiering::{DELETE_ON_DISABLE, ENABLE};
use record::{TopicId, Uuid};

use crate::controller_rejection::Refusal;
use crate::features::{HAS_STORE, is_ottla};
use crate::image::{Image, Topic};
use crate::records::{FeatureRange, Record, RemoteLogRecord};

/// The topics that brokers replay from their own disks.
const LOCAL_TOPICS: [&str; 4] = ["__consumer_offsets", "__share_group_state", "__transaction_state", "_schemas"];

/// Returns whether a topic asks for tiered storage. `config` returns the values of its configs.
pub fn asks_for_tiering<'c>(config: impl Fn(&str) -> Option<&'c str>) -> bool {
    is_true(config(ENABLE))
}

fn is_true(value: Option<&str>) -> bool {
    value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Returns the record that gives a new topic a remote log with the topic's id, if its configs ask for one.
pub(super) fn of_new_topic<'c>(
    image: &Image,
    (id, name): (TopicId, &str),
    config: impl Fn(&str) -> Option<&'c str>,
) -> Result<Option<Record>, Refusal> {
    if !asks_for_tiering(&config) {
        return Ok(None);
    }
    check_possible(image, name, config)?;
    Ok(Some(RemoteLogRecord { id, topic_id: id, topic_name: name.into() }.into()))
}

/// Returns the record that follows from the next configs of `topic`, whose values `config` returns.
pub(super) fn after_change<'c>(
    image: &Image,
    topic: &Topic,
    config: impl Fn(&str) -> Option<&'c str>,
) -> Result<Option<Record>, Refusal> {
    let (id, topic_id) = match (image.remote_logs().of_topic(topic.id), asks_for_tiering(&config)) {
        (None, false) | (Some(_), true) => return Ok(None),
        (None, true) => {
            check_possible(image, &topic.name, config)?;
            // The objects of an earlier time with tiered storage may still be being removed.
            let unique = u128::from_be_bytes(topic.id.0) ^ u128::from(image.end().offset.0.unsigned_abs());
            (Uuid(unique.to_be_bytes()), topic.id)
        }
        (Some(id), false) if is_true(config(DELETE_ON_DISABLE)) => (id, TopicId::ZERO),
        (Some(_), false) => {
            return Err(Refusal::InvalidConfig(format!(
                "It is invalid to disable remote storage without deleting remote data. To keep the records, run `ottla \
                 tier download {}`, or set `{ENABLE}=true,remote.log.copy.disable=true`. To delete all remote data, \
                 set `{ENABLE}=false,{DELETE_ON_DISABLE}=true`.",
                topic.name
            )));
        }
    };
    Ok(Some(RemoteLogRecord { id, topic_id, topic_name: topic.name.clone() }.into()))
}

fn check_possible<'c>(image: &Image, name: &str, config: impl Fn(&str) -> Option<&'c str>) -> Result<(), Refusal> {
    let refuse =
        |reason: String| Err(Refusal::InvalidConfig(format!("The topic can't have tiered storage: {reason}.")));
    if LOCAL_TOPICS.contains(&name) {
        return refuse("the brokers need all its records on their disks".to_owned());
    }
    let default_policy = image.default_broker_configs().value("log.cleanup.policy");
    if config("cleanup.policy").or(default_policy).is_some_and(|policy| policy.contains("compact")) {
        return refuse("it is compacted".to_owned());
    }
    if let Some(node) = image.kafka_node() {
        return refuse(format!("node {node} runs Apache Kafka"));
    }
    let brokers = || image.brokers().filter(|broker| !image.is_only_controller(broker.id));
    match brokers().find(|broker| !broker.supports(HAS_STORE, 1)) {
        Some(broker) if brokers().count() > 1 => {
            refuse(format!("broker {} was started without ottla.tier.url", broker.id))
        }
        _ => Ok(()),
    }
}

/// Refuses a broker with these `features` if it would take the local part of a tiered log for all of it.
pub(super) fn check_broker(image: &Image, features: &[FeatureRange]) -> Result<(), Refusal> {
    match image.remote_logs().iter().next() {
        Some(log) if !is_ottla(features) => Err(Refusal::UnsupportedVersion(format!(
            "the topic {} has records in tiered storage, which only brokers of Ottla can read",
            log.topic_name
        ))),
        _ => Ok(()),
    }
}

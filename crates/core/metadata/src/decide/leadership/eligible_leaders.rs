//! The feature of eligible leader replicas (KIP-966), and what it demands of `min.insync.replicas`.
//!
//! A leader commits no records while fewer replicas are in sync than `min.insync.replicas` says, and the controller
//! remembers who was in sync then. Both must count to the same number. With the feature, the config therefore has one
//! value for all brokers, which only topics may replace, and a change of it makes the controller forget.

use std::collections::HashSet;
use std::sync::Arc;

use config_types::automatic_min_isr;

use super::partition_change::{MIN_IN_SYNC, PartitionRef, TopicReplicationDefaults, partitions};
use crate::features::ELR_VERSION;
use crate::records::{ConfigRecord, FeatureLevelRecord, PartitionChangeRecord, RegisterBrokerRecord};
use crate::{ConfigResource, Image, Record, Refusal, metadata_version};

/// The level of the feature in which it is on.
const ON: i16 = 1;

/// Returns the records that switch the feature on when a cluster gets its second broker, which is `new`. A single
/// broker has no use for it. Returns none if a broker does not support the feature, or the cluster's
/// `metadata.version` is older than the feature.
pub(crate) fn with_second_broker(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    new: &RegisterBrokerRecord,
) -> Vec<Record> {
    let is_supported = new.features.iter().any(|range| &*range.name == ELR_VERSION && range.contains(ON));
    let is_second = image.brokers().count() == 1
        && image.brokers().all(|broker| broker.id != new.broker_id && broker.supports(ELR_VERSION, ON));
    let is_too_old = image.metadata_version() < metadata_version::ELIGIBLE_LEADERS_BY_DEFAULT;
    if !is_supported || !is_second || is_too_old || image.feature(ELR_VERSION) != 0 {
        return Vec::new();
    }
    let mut records = common_min_in_sync(image, defaults);
    records.push(FeatureLevelRecord { name: ELR_VERSION.into(), feature_level: ON }.into());
    records
}

/// Returns the records that give `min.insync.replicas` one value for all brokers. They must come with those that switch
/// the feature on.
pub(crate) fn common_min_in_sync(image: &Image, defaults: &TopicReplicationDefaults) -> Vec<Record> {
    let all = ConfigResource::DefaultBroker;
    let common = match image.default_broker_configs().value(MIN_IN_SYNC) {
        Some(_) => None,
        None => Some(defaults.min_insync_replicas.to_string()),
    };
    let of_one = image
        .brokers()
        .map(|broker| broker.id)
        .filter(|id| image.broker_configs(*id).is_some_and(|configs| configs.value(MIN_IN_SYNC).is_some()));
    // With a value of its own, a leader could commit records while the controller takes that for impossible.
    let of_one = of_one.map(|id| ConfigRecord::new(&ConfigResource::Broker(id), MIN_IN_SYNC, None));
    let common = common.map(|value| ConfigRecord::new(&all, MIN_IN_SYNC, Some(value.into())));
    common.into_iter().chain(of_one).map(Record::from).collect()
}

/// Returns the records that remove all eligible leaders. They must come with those that switch the feature off. If no
/// replica of a partition is in sync, those that may lead count as in sync from then on, because otherwise none ever
/// could again.
pub(crate) fn without_feature(image: &Image) -> Vec<Record> {
    let change = |known: PartitionRef<'_>| match (known.partition.elr(), known.partition.last_known_elr()) {
        ([], []) => None,
        ([], leaders) | (leaders, _) => {
            let isr = known.partition.isr.is_empty().then(|| leaders.to_vec());
            Some(PartitionChangeRecord { isr, ..without_leaders(&known) }.into())
        }
    };
    partitions(image).filter_map(change).collect()
}

fn without_leaders(known: &PartitionRef<'_>) -> PartitionChangeRecord {
    PartitionChangeRecord {
        topic_id: known.topic.id,
        partition_id: known.index,
        eligible_leader_replicas: Some(Vec::new()),
        last_known_elr: Some(Vec::new()),
        ..Default::default()
    }
}

/// Refuses changes of `min.insync.replicas` after which it would differ between brokers.
pub(crate) fn check_configs(image: &Image, resource: &ConfigResource, changes: &[Record]) -> Result<(), Refusal> {
    let change = changes.iter().find_map(|record| match record {
        Record::Config(config) if &*config.name == MIN_IN_SYNC => Some(config),
        _ => None,
    });
    let text = match (change, resource) {
        _ if image.feature(ELR_VERSION) == 0 => return Ok(()),
        (Some(_), ConfigResource::Broker(_)) => {
            "Broker-level min.insync.replicas cannot be altered while ELR is enabled."
        }
        (Some(ConfigRecord { value: None, .. }), ConfigResource::DefaultBroker) => {
            "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
        }
        _ => return Ok(()),
    };
    Err(Refusal::InvalidConfig(text.to_owned()))
}

/// Returns the records that remove the eligible leaders which `changes` of `min.insync.replicas` make doubtful: the
/// leader may now commit records without them. A partition whose replicas are all out of sync keeps them, because
/// nothing is committed there.
///
/// Apache Kafka removes these too, with a [`ClearElrRecord`](crate::records::ClearElrRecord), after which only an
/// unclean election can help.
pub(crate) fn after_configs(image: &Image, changes: &[Record]) -> Vec<Record> {
    if image.feature(ELR_VERSION) == 0 {
        return Vec::new();
    }
    let changed = changes.iter().filter_map(|record| match record {
        Record::Config(config) if &*config.name == MIN_IN_SYNC && !keeps_number(image, config) => config.resource(),
        _ => None,
    });
    let changed: HashSet<ConfigResource> = changed.collect();
    if changed.is_empty() {
        return Vec::new();
    }
    let is_doubtful = |known: &PartitionRef<'_>| {
        let has_leaders = !known.partition.elr().is_empty() || !known.partition.last_known_elr().is_empty();
        // Without a replica in sync nothing is committed, so the eligible leaders stay complete.
        !known.partition.isr.is_empty()
            && has_leaders
            && (changed.contains(&ConfigResource::DefaultBroker)
                || changed.contains(&ConfigResource::Topic(Arc::clone(&known.topic.name))))
    };
    partitions(image).filter(is_doubtful).map(|known| without_leaders(&known).into()).collect()
}

/// Returns whether `config` gives a topic the `min.insync.replicas` that it has already, as when a chosen 2 replaces
/// the automatic one.
fn keeps_number(image: &Image, config: &ConfigRecord) -> bool {
    let Some(ConfigResource::Topic(name)) = config.resource() else { return false };
    let before = image.topic(&name).and_then(|topic| topic.configs.value(MIN_IN_SYNC));
    let (Some(before), Some(after)) = (before, config.value.as_deref()) else { return false };
    automatic_min_isr::displayed(MIN_IN_SYNC, before) == automatic_min_isr::displayed(MIN_IN_SYNC, after)
}

#[cfg(test)]
mod tests;

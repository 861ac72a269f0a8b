//! The topics that are on their way to three replicas, and get `min.insync.replicas=2` when they have them (ADR 16).
//!
//! Each has the mark `growth.TOPIC_ID` among the configs of the broker -2, like the
//! [balancer's](crate::balance::marks). A topic without a mark never changes by itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use config_types::automatic_min_isr;
use config_types::keys::AUTO_MIN_IN_SYNC;
use record::TopicId;

use crate::balance::marks::OWNER;
use crate::records::{ConfigRecord, PartitionChangeRecord};
use crate::{ConfigResource, Image, Partition, Record, Topic};

/// The smallest number of replicas with which a partition both keeps its records and takes more when a node fails.
pub const SAFE_REPLICAS: usize = 3;
/// The value of `min.insync.replicas` for a topic with at least [`SAFE_REPLICAS`], as the metadata stores it.
pub const SAFE_IN_SYNC: &str = automatic_min_isr::STORED;

/// The key for which DescribeConfigs reports whether a topic [is growing](is_growing), as `true` or `false`. It is no
/// config, so a response has it only if the request names it.
pub const GROWING_KEY: &str = "ottla.replicas.growing";

const MIN_IN_SYNC: &str = "min.insync.replicas";
const PREFIX: &str = "growth.";

/// The way in which a topic gets its third replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Growth {
    /// Nobody has chosen the replication factor, so the controller adds replicas as brokers join.
    Automatic,
    /// `ottla topic replicas` has begun the moves.
    Requested,
}

impl Growth {
    /// Returns the mark of the topic with this id, which may be a kept one; `None` if it has none.
    pub(crate) fn of(image: &Image, topic: TopicId) -> Option<Growth> {
        let value = image.broker_configs(OWNER)?.value(&format!("{PREFIX}{topic}"))?;
        [Growth::Automatic, Growth::Requested].into_iter().find(|growth| growth.name() == value)
    }

    fn name(self) -> &'static str {
        match self {
            Growth::Automatic => "automatic",
            Growth::Requested => "requested",
        }
    }
}

/// Returns the record that gives a topic the mark `wanted`, or removes its mark; `None` if nothing changes. No topic
/// gets a mark while a node doesn't know the marks.
pub(crate) fn mark(image: &Image, topic: TopicId, wanted: Option<Growth>) -> Option<Record> {
    let wanted = wanted.filter(|_| is_supported(image));
    (wanted != Growth::of(image, topic)).then(|| mark_record(topic, wanted))
}

/// Returns the topics to which the controller adds replicas as brokers join.
pub fn growing_topics(image: &Image) -> impl Iterator<Item = &Topic> {
    let marks = image.broker_configs(OWNER).filter(|_| is_supported(image)).into_iter();
    let automatic = marks.flat_map(|all| all.below(PREFIX)).filter(|(_, value)| *value == Growth::Automatic.name());
    automatic.filter_map(|(id, _)| Some(&**image.topic_by_id(id.parse().ok()?)?))
}

/// Returns whether the controller adds replicas to `topic` as brokers join.
pub fn is_growing(image: &Image, topic: &Topic) -> bool {
    Growth::of(image, topic.id) == Some(Growth::Automatic)
}

/// Returns whether the cluster metadata has nobody's choice of `min.insync.replicas` for `topic`.
pub fn has_open_min_in_sync(image: &Image, topic: &Topic) -> bool {
    topic.configs.value(MIN_IN_SYNC).is_none() && has_open_cluster_min_isr(image)
}

/// Returns whether a reset of the `min.insync.replicas` of `topic` leads to [`SAFE_IN_SYNC`] instead of the value for
/// all brokers, if the settings of the controller's node allow that.
pub fn resets_to_automatic_min_isr(image: &Image, topic: &Topic) -> bool {
    // A topic without a value, such as one from Apache Kafka, has nothing to reset, and stays as it is.
    topic.configs.value(MIN_IN_SYNC).is_some()
        && has_open_cluster_min_isr(image)
        && topic.partitions.iter().all(|partition| lasting_replicas(partition) >= SAFE_REPLICAS)
}

/// Returns the number of replicas that `partition` has before or after its running reassignment, whichever is lower.
fn lasting_replicas(partition: &Partition) -> usize {
    partition.replicas.len() - partition.adding_replicas().len().max(partition.removing_replicas().len())
}

/// Returns whether the cluster metadata has nobody's choice of `min.insync.replicas` for all brokers.
fn has_open_cluster_min_isr(image: &Image) -> bool {
    let for_all = image.default_broker_configs();
    // The controller itself stores 1 for all brokers when the second one joins, so that value is nobody's choice.
    for_all.value(MIN_IN_SYNC) == Some("1")
        && for_all.value(AUTO_MIN_IN_SYNC).is_none_or(|flag| flag.trim().eq_ignore_ascii_case("true"))
}

/// Returns the records that must follow `records`, which were decided from `image`, in their batch. They end the growth
/// of each topic that then has three replicas in sync, pass marks on to forks and undeleted topics, and remove those of
/// topics that are gone. `chooses_min_in_sync` is `false` if the settings of the controller's node forbid the config.
pub fn consequences(image: &Image, records: &[Record], chooses_min_in_sync: bool) -> Vec<Record> {
    let (mut changes, mut marked) = (BTreeMap::<TopicId, Vec<&PartitionChangeRecord>>::new(), BTreeMap::new());
    let (mut gone, mut following) = (BTreeSet::new(), Vec::new());
    for record in records {
        match record {
            Record::PartitionChange(change) => changes.entry(change.topic_id).or_default().push(change),
            Record::Config(config) if config.resource() == Some(ConfigResource::Broker(OWNER)) => {
                let Some(id) = marked_topic(&config.name) else { continue };
                marked.insert(id, config.value.is_some());
                changes.entry(id).or_default();
            }
            Record::TopicOrigin(copy) => {
                let inherited = Growth::of(image, copy.source_id).filter(|growth| *growth == Growth::Automatic);
                following.extend(mark(image, copy.topic_id, inherited));
            }
            Record::RemoveTopic(removed) => drop(gone.insert(removed.topic_id)),
            Record::DiscardKeptTopic(discarded) => drop(gone.insert(discarded.topic_id)),
            Record::KeptTopic(kept) => drop(gone.remove(&kept.topic_id)),
            _ => {}
        }
    }
    following.extend(gone.into_iter().filter_map(|id| mark(image, id, None)));
    for (id, changes) in changes {
        let has_mark = marked.get(&id).copied().unwrap_or_else(|| Growth::of(image, id).is_some());
        let Some(topic) = image.topic_by_id(id).filter(|topic| has_mark && is_grown(topic, &changes)) else { continue };
        // No partition has eligible leaders that the new value could make doubtful, because all have a full ISR.
        if chooses_min_in_sync && has_open_min_in_sync(image, topic) {
            let resource = ConfigResource::Topic(Arc::clone(&topic.name));
            following.push(ConfigRecord::new(&resource, MIN_IN_SYNC, Some(SAFE_IN_SYNC.into())).into());
        }
        following.push(mark_record(id, None));
    }
    following
}

/// Returns whether each partition of `topic` has three replicas in sync after `changes`, and none is moving.
fn is_grown(topic: &Topic, changes: &[&PartitionChangeRecord]) -> bool {
    let is_safe = |partition: &Partition| partition.isr.len() >= SAFE_REPLICAS && !partition.is_reassigning();
    let mut changed = BTreeMap::new();
    for change in changes {
        let before = changed.get(&change.partition_id).or_else(|| topic.partition(change.partition_id));
        let after = before.map(|before| before.after(change));
        changed.extend(after.map(|after| (change.partition_id, after)));
    }
    topic.partitions().all(|(index, partition)| is_safe(changed.get(&index).unwrap_or(partition)))
}

fn is_supported(image: &Image) -> bool {
    image.kafka_node().is_none()
}

fn marked_topic(key: &str) -> Option<TopicId> {
    key.strip_prefix(PREFIX)?.parse().ok()
}

fn mark_record(topic: TopicId, growth: Option<Growth>) -> Record {
    let value = growth.map(|growth| growth.name().into());
    ConfigRecord::new(&ConfigResource::Broker(OWNER), format!("{PREFIX}{topic}"), value).into()
}

#[cfg(test)]
mod tests;

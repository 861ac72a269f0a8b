//! Decides which mirrors stop because of their topic at the source, and which configs they take.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use backup::cut::configs::CopiedConfigs;
pub use backup::cut::decisions::is_repartition;
use client::{Config, ConfigOrigin, Refusal, Topic};
use metadata::Image;
use metadata::mirror_rules::follows_source;
use metadata::records::{LinkRecord, MirrorRecord};
use record::{Offset, PartitionIndex, TopicId};
use wire::ErrorCode;
use wire::messages::commit_link::{GivenUpOffsets, MirrorConfig, MirrorStop, stop_kind};

/// The value of [`MirrorRecord::tombstones_ms`] after an operator has accepted that tombstones are missing.
pub const NEEDS_NO_TOMBSTONES: i64 = i64::MAX;

/// The limits for the timestamps of new records. Kafka 4.0 has lowered the default of the second one (KIP-1030).
const TIMESTAMP_LIMITS: [&str; 2] = ["message.timestamp.before.max.ms", "message.timestamp.after.max.ms"];
/// The one config that has both limits before Kafka 3.6.
const OLD_TIMESTAMP_LIMIT: &str = "message.timestamp.difference.max.ms";
/// The configs with which the registry creates its topic, so that it loses no id.
const OF_SCHEMA_TOPIC: [(&str, &str); 2] = [("flush.messages", "1"), ("unclean.leader.election.enable", "false")];

/// Returns a stop of the kind `kind`.
pub fn stop(kind: &str, reason: impl Into<Arc<str>>) -> MirrorStop {
    MirrorStop { kind: kind.into(), reason: reason.into(), is_acknowledged: false }
}

/// Returns the accident that the source's description of a mirror's topic shows. A denial or an outage is none.
pub fn accident(mirror: &MirrorRecord, described: Result<&Topic, &Refusal>) -> Option<MirrorStop> {
    match described {
        // A broker with ZooKeeper may know a topic before its id.
        Ok(topic) if ![mirror.source_id, TopicId::ZERO].contains(&topic.id) => {
            Some(stop(stop_kind::RECREATED, "the source has deleted the topic, and has another one of its name"))
        }
        Err(refusal) if refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
            Some(stop(stop_kind::DELETED, "the source no longer has the topic"))
        }
        _ => None,
    }
}

/// Returns whether `mirror` has stopped because the source lacked its topic. A source broker with old metadata causes
/// that too, so such a mirror resumes when its topic is back.
pub fn misses_topic(mirror: &MirrorRecord) -> bool {
    mirror.stop.as_ref().is_some_and(|stop| [stop_kind::DELETED, stop_kind::RECREATED].contains(&&*stop.kind))
}

/// Returns whether `mirror` is a compacted topic in `image`.
pub fn compacts(image: &Image, mirror: &MirrorRecord) -> bool {
    let policy = image.topic_by_id(mirror.topic_id).and_then(|own| own.configs.value("cleanup.policy"));
    policy.is_some_and(|policy| policy.contains("compact"))
}

/// Returns the offset up to which the record of `mirror` covers the gaps of a partition.
pub fn noted_gaps_end(mirror: &MirrorRecord, index: PartitionIndex) -> Offset {
    mirror.gaps.iter().find(|gap| gap.index == index).map_or(Offset(0), |gap| gap.covered_end)
}

/// Returns the noted offsets that the source of `mirror` has given up in one partition.
pub fn given_up_in(mirror: &MirrorRecord, index: PartitionIndex) -> impl Iterator<Item = &GivenUpOffsets> {
    mirror.given_up.iter().filter(move |noted| noted.index == index)
}

/// Returns whether `mirror` has never resumed after a stop. Only its creation gives both times the same value.
pub fn is_in_first_run(mirror: &MirrorRecord) -> bool {
    mirror.running_since_ms == mirror.tombstones_ms
}

/// Returns the time up to which `mirror` is known to have all tombstones, in milliseconds since 1970.
pub fn tombstones_ms(link: &LinkRecord, mirror: &MirrorRecord) -> i64 {
    let is_in_checkpoint = mirror.stop.is_none() && link.checkpoint_ms >= mirror.running_since_ms;
    if is_in_checkpoint { link.checkpoint_ms } else { mirror.tombstones_ms }
}

/// Returns the configs for the mirror of a topic that the source has `described`, and adds the keys of the topic's
/// other configs to `ignored`.
pub fn mirror_configs(
    described: Vec<Config>,
    is_schema_topic: bool,
    ignored: &mut BTreeSet<Arc<str>>,
) -> Vec<MirrorConfig> {
    let fits =
        |key: &str, value: &str| follows_source(key) && config::topic::check(&BTreeMap::from([(key, value)])).is_ok();
    let mut taken = inherited_configs(&described);
    taken.retain(|key, value| fits(key, value));
    taken
        .extend(OF_SCHEMA_TOPIC.into_iter().filter(|_| is_schema_topic).map(|(key, value)| (key.into(), value.into())));
    // The source's defaults become configs, so that those of this cluster never delete what the source keeps.
    let CopiedConfigs { configs, defaults } = CopiedConfigs::of(described);
    for (key, value) in configs.into_iter().chain(defaults) {
        if fits(&key, &value) {
            taken.insert(key, value);
        } else if !taken.contains_key(&key) && key != OLD_TIMESTAMP_LIMIT {
            ignored.insert(key.into());
        }
    }
    taken.into_iter().map(|(key, value)| MirrorConfig { name: key.into(), value: value.into() }).collect()
}

/// Returns the configs that a topic has from the settings or the release of its brokers. Its producers rely on them.
fn inherited_configs(described: &[Config]) -> BTreeMap<String, String> {
    let (mut inherited, unlimited) = (BTreeMap::new(), i64::MAX.to_string());
    let value_of = |key| described.iter().find(|config| config.key == key)?.value.clone();
    match value_of(OLD_TIMESTAMP_LIMIT) {
        Some(limit) if limit == unlimited => inherited.extend([(TIMESTAMP_LIMITS[1].to_owned(), limit)]),
        Some(limit) => inherited.extend(TIMESTAMP_LIMITS.map(|key| (key.to_owned(), limit.clone()))),
        None => {}
    }
    let of_brokers = described
        .iter()
        .filter(|one| matches!(one.origin, ConfigOrigin::Broker | ConfigOrigin::AllBrokers | ConfigOrigin::Start));
    inherited.extend(of_brokers.filter_map(|one| Some((one.key.clone(), one.value.clone()?))));
    inherited
}

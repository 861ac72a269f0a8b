//! Decides which mirrors stop because of their topic at the source, and which configs they take.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use backup::cut::configs::CopiedConfigs;
use client::{Refusal, Topic};
use metadata::mirror_rules::follows_source;
use metadata::records::{LinkRecord, MirrorRecord};
use record::TopicId;
use wire::ErrorCode;
use wire::messages::commit_link::{MirrorConfig, MirrorStop, stop_kind};

/// The value of [`MirrorRecord::tombstones_ms`] after an operator has accepted that tombstones are missing.
pub const NEEDS_NO_TOMBSTONES: i64 = i64::MAX;

/// Returns a stop of the kind `kind`.
pub fn stop(kind: &str, reason: impl Into<Arc<str>>) -> MirrorStop {
    MirrorStop { kind: kind.into(), reason: reason.into() }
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

/// Returns whether `topic` is a repartition topic of Kafka Streams, which deletes records as soon as it has processed
/// them. A link that is a moment behind misses some, and that is no accident: until a checkpoint has their results, it
/// has the offsets from which the application writes them again.
pub fn is_repartition(topic: &str) -> bool {
    topic.ends_with("-repartition")
}

/// Returns the time up to which `mirror` is known to have all tombstones, in milliseconds since 1970.
pub fn tombstones_ms(link: &LinkRecord, mirror: &MirrorRecord) -> i64 {
    let is_in_checkpoint = mirror.stop.is_none() && link.checkpoint_ms >= mirror.running_since_ms;
    if is_in_checkpoint { link.checkpoint_ms } else { mirror.tombstones_ms }
}

/// Returns the configs for a mirror, and adds the keys of the other ones to `ignored`.
pub fn mirror_configs(source: CopiedConfigs, ignored: &mut BTreeSet<Arc<str>>) -> Vec<MirrorConfig> {
    let mut taken = Vec::new();
    // The source's defaults become configs, so that those of this cluster never delete what the source keeps.
    for (key, value) in source.configs.into_iter().chain(source.defaults) {
        if follows_source(&key) && config::topic::check(&BTreeMap::from([(&*key, &*value)])).is_ok() {
            taken.push(MirrorConfig { name: key.into(), value: value.into() });
        } else {
            ignored.insert(key.into());
        }
    }
    taken
}

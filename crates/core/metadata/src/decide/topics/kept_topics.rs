//! Decides which deleted topics are kept for an undelete, and for how long.

use std::collections::BTreeSet;
use std::sync::Arc;

use record::TopicId;

use crate::decide::decision::ControllerDecision;
use crate::records::{DiscardKeptTopicRecord, KeptConfig, KeptPartition, KeptTopicRecord};
use crate::topic_copy::check_support;
use crate::{Image, Record, Topic};

/// The largest amount of memory that the deleted topics take in the image, by the estimate of [`memory`]. The limit
/// suffices for about 14,000 topics with one partition, or for 40,000 partitions.
const KEPT_BYTES_MAX: usize = 4 << 20;
/// The number of undeletes in a row over which a kept topic remembers its former ids.
const FORMER_IDS_MAX: usize = 16;

/// The time of a deletion, and the time for which its topics are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeepDeleted {
    /// The present time, in milliseconds since 1970.
    pub now_ms: i64,
    /// `true` if the clock is in doubt, so that no topic expires by it.
    pub is_clock_in_doubt: bool,
    /// The time for which a topic without an own `file.delete.delay.ms` is kept, in milliseconds.
    pub default_delay_ms: i64,
}

/// Returns the records that keep the `deleted` topics, and that discard expired topics. If there is no room for all
/// topics, those that were deleted first are discarded.
pub(super) fn keep<'a>(image: &Image, keep: KeepDeleted, deleted: impl Iterator<Item = &'a Topic>) -> Vec<Record> {
    if check_support(image).is_err() {
        return Vec::new();
    }
    // A topic that is to be kept for no time at all needs no clock to expire.
    let has_expired =
        |kept: &KeptTopicRecord| kept.is_expired(if keep.is_clock_in_doubt { kept.deleted_ms } else { keep.now_ms });
    let mut space = KEPT_BYTES_MAX;
    let mut stays = |kept: &KeptTopicRecord| {
        let left = space.checked_sub(memory(kept)).filter(|_| !has_expired(kept));
        space = left.unwrap_or(space);
        left.is_some()
    };
    let new: Vec<_> = deleted.map(|topic| kept_topic(topic, keep)).filter(&mut stays).collect();
    let mut old: Vec<_> = image.deleted_topics().iter().collect();
    old.sort_by_key(|kept| std::cmp::Reverse(kept.deleted_ms));
    let discarded = old.into_iter().filter(|kept| !stays(kept)).map(|kept| discard_record(kept.topic_id));
    discarded.chain(new.into_iter().map(Record::from)).collect()
}

/// Discards the deleted topics with these ids. An id that is not kept is no error.
pub(crate) fn discard(image: &Image, ids: &[TopicId]) -> ControllerDecision<()> {
    let kept: BTreeSet<_> = ids.iter().copied().filter(|id| image.deleted_topics().by_id(*id).is_some()).collect();
    ControllerDecision { records: kept.into_iter().map(discard_record).collect(), reply: () }
}

fn discard_record(topic_id: TopicId) -> Record {
    DiscardKeptTopicRecord { topic_id }.into()
}

fn kept_topic(topic: &Topic, keep: KeepDeleted) -> KeptTopicRecord {
    let own_delay = topic.configs.value("file.delete.delay.ms").and_then(|value| value.trim().parse().ok());
    let config = |(name, value)| KeptConfig { name: Arc::clone(name), value: Arc::clone(value) };
    KeptTopicRecord {
        topic_id: topic.id,
        name: Arc::clone(&topic.name),
        deleted_ms: keep.now_ms,
        expires_ms: keep.now_ms.saturating_add(own_delay.unwrap_or(keep.default_delay_ms)),
        configs: topic.configs.iter().map(config).collect(),
        partitions: topic.partitions.iter().map(KeptPartition::of).collect(),
        keeps_share_groups: true,
        former_ids: topic.former_ids().take(FORMER_IDS_MAX).collect(),
    }
}

/// Returns an estimate of the bytes that a deleted topic takes in the image.
fn memory(kept: &KeptTopicRecord) -> usize {
    let configs: usize = kept.configs.iter().map(|config| 64 + config.name.len() + config.value.len()).sum();
    160 + kept.name.len() + configs + 100 * kept.partitions.len() + 16 * kept.former_ids.len()
}

#[cfg(test)]
mod tests;

//! Stores the offsets that a link has read from its source.
//!
//! A group may move to this cluster before its topics do. Its offsets at the source then stay behind, and must not set
//! it back while its members restart. So the records show which offsets a link has stored.

use std::sync::Arc;

use metadata::image::Links;
use record::{Offset, PartitionIndex, Uuid};
use wire::ErrorCode;
use wire::messages::commit_link::LinkState;
use wire::messages::sync_link::{LinkedGroup, LinkedOffset};

use crate::records::OffsetCommit;
use crate::shard::Group;
use crate::{CoordinatorStep, Record, Shard};

/// The stored leader epoch of an offset from a link. No client can commit it, and clients get -1 for it.
const FROM_LINK: i32 = -2;
/// The age in milliseconds at which an unchanged offset is stored again, so that it doesn't expire.
const REFRESH_MS: i64 = 60 * 60 * 1000;

impl Shard {
    /// Commits the offsets of a consumer group in mirrors. Returns whether the group keeps offsets of its own instead:
    /// its members read one of the topics, it is a share group, or it has got further in this cluster.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_ID if a topic is no mirror of a link that runs or fails over. Nothing is stored then.
    pub fn commit_linked(&mut self, step: &mut CoordinatorStep<'_>, linked: &LinkedGroup) -> Result<bool, ErrorCode> {
        let (links, now_ms) = (step.image.links(), step.now.wall.0);
        let is_running = |id| {
            links.filling(id).is_some_and(|link| matches!(link.state, LinkState::Running | LinkState::FailingOver))
        };
        let mirrors = linked.offsets.iter().map(|one| links.mirror(one.topic_id).filter(|_| is_running(one.topic_id)));
        let mirrors: Vec<_> = mirrors.collect::<Option<_>>().ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let (group, mut keeps_own) = (Arc::clone(&linked.group), false);
        for (wanted, mirror) in linked.offsets.iter().zip(mirrors) {
            if self.groups.get(&group).is_some_and(|own| controls_offsets(own, &mirror.name)) {
                keeps_own = true;
                continue;
            }
            let (offset, partition, topic_id) = (wanted.offset.0, wanted.index.0, wanted.topic_id);
            let stored = self.offsets.of(&group).and_then(|topics| topics.get(&mirror.name)?.get(&partition));
            if offset < 0 {
                if stored.is_some_and(|stored| stored.leader_epoch == FROM_LINK) {
                    self.delete_offset(step, &group, &mirror.name, partition);
                }
                continue;
            }
            if let Some(stored) = stored.filter(|stored| stored.topic_id == topic_id && stored.offset >= 0) {
                let is_further = stored.leader_epoch != FROM_LINK && stored.offset > offset;
                let is_same = (stored.offset, &stored.metadata) == (offset, &wanted.metadata);
                keeps_own |= is_further;
                // The retention of offsets counts from a failover, however long the source has been away.
                let is_ending = links.filling(topic_id).is_some_and(|link| link.state.is_ending());
                let is_fresh = !is_ending && now_ms - stored.commit_timestamp < REFRESH_MS;
                if linked.only_missing || is_further || is_same && is_fresh {
                    continue;
                }
            }
            let value = Some(OffsetCommit {
                offset,
                leader_epoch: FROM_LINK,
                metadata: Arc::clone(&wanted.metadata),
                commit_timestamp: now_ms,
                expire_timestamp: None,
                topic_id,
            });
            let (group, topic) = (Arc::clone(&group), Arc::clone(&mirror.name));
            self.apply_record(step, Record::OffsetCommit { group, topic, partition, value });
        }
        Ok(keeps_own)
    }

    /// Returns the offsets that `link` has stored, and that no client has replaced.
    pub fn linked_groups(&self, links: &Links, link: Uuid) -> Vec<LinkedGroup> {
        let linked = |(index, stored): (&i32, &OffsetCommit)| {
            let OffsetCommit { topic_id, offset, leader_epoch, ref metadata, .. } = *stored;
            let is_linked = leader_epoch == FROM_LINK && links.mirror(topic_id)?.link_id == link;
            is_linked.then(|| LinkedOffset {
                topic_id,
                index: PartitionIndex(*index),
                offset: Offset(offset),
                metadata: Arc::clone(metadata),
            })
        };
        let groups = self.offsets.groups.iter().map(|(group, topics)| LinkedGroup {
            group: Arc::clone(group),
            offsets: topics.values().flatten().filter_map(linked).collect(),
            ..Default::default()
        });
        groups.filter(|group| !group.offsets.is_empty()).collect()
    }
}

/// Returns whether only `group` itself may change its offsets in `topic`, by the rule of OffsetDelete (KIP-496).
fn controls_offsets(group: &Group, topic: &str) -> bool {
    matches!(group, Group::Share(_))
        || !group.is_empty() && (!group.has_known_subscriptions() || group.is_subscribed_to(topic))
}

//! Stores the offsets that a link has read from its source.
//!
//! A group may move to this cluster before its topics do. Its offsets at the source then stay behind, and must not set
//! it back while its members restart. So the records show which offsets a link has stored.

use std::ops::Range;
use std::sync::Arc;

use metadata::image::Links;
use record::{Offset, PartitionIndex, TopicId, Uuid};
use wire::ErrorCode;
use wire::messages::commit_link::LinkState;
use wire::messages::sync_link::{LinkedGroup, LinkedOffset};

use crate::records::OffsetCommit;
use crate::shard::Group;
use crate::{CoordinatorStep, Record, Shard};

/// The stored leader epoch of an offset from a link. No client can commit it, and clients get -1 for it.
const FROM_LINK: i32 = -2;
/// The largest age in milliseconds at which an unchanged offset is stored again, so that it doesn't expire.
const REFRESH_MS_MAX: i64 = 60 * 60 * 1000;

/// The effect of a link's offsets on a group.
#[derive(Debug, Default)]
pub struct LinkedCommit {
    /// `true` if the group keeps an offset of its own.
    pub keeps_own: bool,
    /// The offsets that the group has passed at the source, and that its members here have not.
    pub lags: Vec<(TopicId, PartitionIndex, Range<Offset>)>,
}

impl LinkedCommit {
    /// Adds the `offsets` from a group's own one up to that at the source, if there are any.
    pub fn note_lag(&mut self, topic: TopicId, index: PartitionIndex, offsets: Range<Offset>) {
        self.lags.extend((!offsets.is_empty()).then_some((topic, index, offsets)));
    }
}

impl Shard {
    /// Commits the offsets of a consumer group in mirrors. The group keeps offsets of its own instead if its members
    /// read the topic, if it is a share group, or if it has got further in this cluster.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_ID if a topic is no mirror of a link that runs or fails over. Nothing is stored then.
    pub fn commit_linked(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        linked: &LinkedGroup,
    ) -> Result<LinkedCommit, ErrorCode> {
        let (links, now_ms) = (step.image.links(), step.now.wall.0);
        let is_running = |id| {
            links.filling(id).is_some_and(|link| matches!(link.state, LinkState::Running | LinkState::FailingOver))
        };
        let mirrors = linked.offsets.iter().map(|one| links.mirror(one.topic_id).filter(|_| is_running(one.topic_id)));
        let mirrors: Vec<_> = mirrors.collect::<Option<_>>().ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let (group, mut effect) = (Arc::clone(&linked.group), LinkedCommit::default());
        for (wanted, mirror) in linked.offsets.iter().zip(mirrors) {
            let (offset, partition, topic_id) = (wanted.offset.0, wanted.index.0, wanted.topic_id);
            let stored = self.offsets.of(&group).and_then(|topics| topics.get(&mirror.name)?.get(&partition));
            if let Some(own) = self.groups.get(&group).filter(|own| controls_offsets(own, &mirror.name)) {
                effect.keeps_own = true;
                if !matches!(own, Group::Share(_)) {
                    effect.note_lag(topic_id, wanted.index, Offset(stored.map_or(0, |own| own.offset))..wanted.offset);
                }
                continue;
            }
            if offset < 0 {
                if stored.is_some_and(|stored| stored.leader_epoch == FROM_LINK) {
                    self.delete_offset(step, &group, &mirror.name, partition);
                }
                continue;
            }
            if let Some(stored) = stored.filter(|stored| stored.topic_id == topic_id && stored.offset >= 0) {
                let is_further = stored.leader_epoch != FROM_LINK && stored.offset > offset;
                let is_same = (stored.offset, &stored.metadata) == (offset, &wanted.metadata);
                effect.keeps_own |= is_further;
                // The retention of offsets counts from a failover, however long the source has been away.
                let is_ending = links.filling(topic_id).is_some_and(|link| link.state.is_ending());
                let is_fresh = !is_ending && now_ms - stored.commit_timestamp < refresh_ms(self.retention_ms());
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
                log_epoch: -1,
            });
            let (group, topic) = (Arc::clone(&group), Arc::clone(&mirror.name));
            self.apply_record(step, Record::OffsetCommit { group, topic, partition, value });
        }
        Ok(effect)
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

    /// Returns the partitions in which share groups have offsets without ever having had a member.
    pub fn unused_share_groups(&self) -> Vec<LinkedGroup> {
        let with_partitions = |group: &Arc<str>| {
            let mut offsets = Vec::new();
            for (topic_id, indexes) in self.initialized_share_partitions(group) {
                let partition = |index| LinkedOffset { topic_id, index: PartitionIndex(index), ..Default::default() };
                offsets.extend(indexes.into_iter().map(partition));
            }
            LinkedGroup { group: Arc::clone(group), is_share: true, only_missing: false, offsets }
        };
        let is_unused = |group: &&Arc<str>| self.has_share_group(group) && self.last_share_assignment(group).is_none();
        self.groups.keys().filter(is_unused).map(with_partitions).collect()
    }
}

/// Returns whether `commit` in a mirror is from its link, whose checkpoints have lacked it for `retention_ms` at the
/// time `clock`. So nothing expires while the source is away, or the mirror is stopped.
pub(super) fn is_forgotten_by_source(commit: &OffsetCommit, links: &Links, clock: i64, retention_ms: i64) -> bool {
    let Some((mirror, link)) = links.mirror(commit.topic_id).zip(links.filling(commit.topic_id)) else { return false };
    let is_compared = mirror.stop.is_none() && link.checkpoint_ms >= mirror.running_since_ms;
    let listed_until = commit.commit_timestamp.saturating_add(refresh_ms(retention_ms));
    let unlisted_ms = clock.min(link.checkpoint_ms).saturating_sub(listed_until);
    commit.leader_epoch == FROM_LINK && is_compared && unlisted_ms >= retention_ms
}

fn refresh_ms(retention_ms: i64) -> i64 {
    REFRESH_MS_MAX.min(retention_ms / 32)
}

/// Returns whether only `group` itself may change its offsets in `topic`, by the rule of OffsetDelete (KIP-496).
fn controls_offsets(group: &Group, topic: &str) -> bool {
    matches!(group, Group::Share(_))
        || !group.is_empty() && (!group.has_known_subscriptions() || group.is_subscribed_to(topic))
}

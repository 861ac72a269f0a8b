//! Stores the offsets that a link has read from its source.
//!
//! A group may move to this cluster before its topics do. Its offsets at the source then stay behind, and must not set
//! it back while its members restart. So the records show which offsets a link has stored.

use std::sync::Arc;

use wire::messages::commit_link::LinkState;
use wire::messages::offset_commit::OffsetCommitRequest;
use wire::messages::sync_link::LinkedGroup;
use wire::{Api as _, ErrorCode};

use crate::records::OffsetCommit;
use crate::{CoordinatorStep, Record, Shard};

/// The stored leader epoch of an offset from a link. No client can commit it, and clients get -1 for it.
const FROM_LINK: i32 = -2;
/// The age in milliseconds at which an unchanged offset is stored again, so that it doesn't expire.
const REFRESH_MS: i64 = 60 * 60 * 1000;

impl Shard {
    /// Commits the offsets of a consumer group in mirrors. Returns whether the group keeps offsets of its own instead:
    /// it has members, is a share group, or has got further in this cluster.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_ID if a topic is no mirror of a running link. Nothing is stored then.
    pub fn commit_linked(&mut self, step: &mut CoordinatorStep<'_>, linked: &LinkedGroup) -> Result<bool, ErrorCode> {
        let (links, now_ms) = (step.image.links(), step.now.wall.0);
        let is_running = |id| links.filling(id).is_some_and(|link| link.state == LinkState::Running);
        let mirrors = linked.offsets.iter().map(|one| links.mirror(one.topic_id).filter(|_| is_running(one.topic_id)));
        let mirrors: Vec<_> = mirrors.collect::<Option<_>>().ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let outsider =
            OffsetCommitRequest { group_id: &linked.group, generation_id_or_member_epoch: -1, ..Default::default() };
        let Ok(group) = self.validate_offset_commit(step, OffsetCommitRequest::VERSIONS.max, &outsider) else {
            return Ok(true);
        };
        let mut keeps_own = false;
        for (wanted, mirror) in linked.offsets.iter().zip(mirrors) {
            let (offset, partition, topic_id) = (wanted.offset.0, wanted.index.0, wanted.topic_id);
            let stored = self.offsets.of(&group).and_then(|topics| topics.get(&mirror.name)?.get(&partition));
            if let Some(stored) = stored.filter(|stored| stored.topic_id == topic_id && stored.offset >= 0) {
                let is_further = stored.leader_epoch != FROM_LINK && stored.offset > offset;
                let is_same = (stored.offset, &stored.metadata) == (offset, &wanted.metadata);
                keeps_own |= is_further;
                if linked.only_missing || is_further || is_same && now_ms - stored.commit_timestamp < REFRESH_MS {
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
}

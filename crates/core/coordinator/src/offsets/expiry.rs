//! Removes the committed offsets that no member needs when `offsets.retention.minutes` have passed since their commit,
//! or since their classic group became empty (KIP-211). Then removes each group that has neither members nor offsets
//! left.
//!
//! A scan of all groups runs in several steps. Each removes a bounded number of offsets, so that it does not block
//! requests for long.

use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

use super::group_state_checks::OffsetExpiryRule;
use super::linked::is_forgotten_by_source;
use crate::groups::committed_offsets::OffsetExpiryCursor;
use crate::records::OffsetCommit;
use crate::runtime::timers::GroupTimer;
use crate::shard::Group;
use crate::{CoordinatorStep, Shard};

/// The maximum number of records that are written at a time to remove expired offsets and empty groups. The last group
/// may add a few more.
pub(super) const DELETED_PER_STEP_MAX: usize = 1_000;

/// The time between the removals of two parts of the expired offsets, in which requests can run.
pub(super) const STEP_INTERVAL: Duration = Duration::from_millis(1);

/// The beginning of the names of the groups in which `ottla group redrive` stores its progress. Their offsets don't
/// expire, or the next incident would send the old dead letters again.
const REDRIVE_PREFIX: &str = "ottla-redrive.";

impl Shard {
    /// Removes the next part of the expired offsets, and sets the timer for the part after it or for the next scan.
    pub(crate) fn expire_offsets(&mut self, step: &mut CoordinatorStep<'_>) {
        self.offsets.expiry_from = self.expire_some(step);
        let pause = match self.offsets.expiry_from {
            Some(_) => STEP_INTERVAL,
            None => self.settings.offsets_retention_check,
        };
        self.timers.set(GroupTimer::OffsetExpiry, step.now.monotonic + pause);
    }

    /// Removes up to [`DELETED_PER_STEP_MAX`] expired offsets. Returns the group and topic with which the next call
    /// continues; `None` when all groups were scanned.
    fn expire_some(&mut self, step: &mut CoordinatorStep<'_>) -> Option<OffsetExpiryCursor> {
        let clock = self.offsets.expiry_clock(step);
        let before = step.records().len();
        let mut from = self.offsets.expiry_from.take();
        let mut past: Option<Arc<str>> = None;
        loop {
            let bound = match (&past, &from) {
                (Some(group), _) => Bound::Excluded(&**group),
                (None, Some(cursor)) => Bound::Included(&*cursor.group),
                (None, None) => Bound::Unbounded,
            };
            let (group, _) = self.groups.range::<str, _>((bound, Bound::Unbounded)).next()?;
            let group = Arc::clone(group);
            let topic = from.take().filter(|cursor| cursor.group == group).and_then(|cursor| cursor.topic);
            let room = DELETED_PER_STEP_MAX.saturating_sub(step.records().len() - before);
            if room == 0 {
                return Some(OffsetExpiryCursor { group, topic });
            }
            let stopped_at = self.expire_group(step, &group, topic.as_deref(), clock, room);
            if stopped_at.is_some() {
                return Some(OffsetExpiryCursor { group, topic: stopped_at });
            }
            past = Some(group);
        }
    }

    /// Removes up to `room` expired offsets of a group, beginning with the topic `from`. Returns the topic to continue
    /// with, or `None` if the group has no more. Also removes a group that has neither members nor offsets left.
    fn expire_group(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        name: &Arc<str>,
        from: Option<&str>,
        clock: i64,
        room: usize,
    ) -> Option<Arc<str>> {
        let group = self.groups.get(name)?;
        // A share group has no offsets here, and stays until somebody deletes it.
        let ends_without_offsets = group.is_empty() && !matches!(group, Group::Share(_));
        let expired = self.expired(step, name, group, from, clock, room);
        for (topic, partition) in &expired {
            self.delete_offset(step, name, topic, *partition);
        }
        if expired.len() >= room {
            return expired.into_iter().last().map(|(topic, _)| topic);
        }
        // An open transaction may still commit offsets of the group.
        if ends_without_offsets && self.offsets.of(name).is_none() && !self.offsets.pending.has_group(name) {
            self.delete_group_records(step, name);
        }
        None
    }

    pub(super) fn retention_ms(&self) -> i64 {
        i64::try_from(self.settings.offsets_retention.as_millis()).unwrap_or(i64::MAX)
    }

    fn expired(
        &self,
        step: &CoordinatorStep<'_>,
        name: &str,
        group: &Group,
        from: Option<&str>,
        clock: i64,
        room: usize,
    ) -> Vec<(Arc<str>, i32)> {
        let emptied = match group.expiry() {
            _ if name.starts_with(REDRIVE_PREFIX) => return Vec::new(),
            OffsetExpiryRule::Never => return Vec::new(),
            OffsetExpiryRule::SinceCommit => None,
            OffsetExpiryRule::SinceEmpty(since) => Some(since),
        };
        let (retention, links) = (self.retention_ms(), step.image.links());
        let is_expired = |commit: &OffsetCommit| match commit.expire_timestamp {
            _ if links.filling(commit.topic_id).is_some() => is_forgotten_by_source(commit, links, clock, retention),
            Some(at) => clock >= at,
            None => clock.saturating_sub(emptied.unwrap_or(commit.commit_timestamp)) >= retention,
        };
        let Some(offsets) = self.offsets.of(name) else { return Vec::new() };
        let from = (from.map_or(Bound::Unbounded, Bound::Included), Bound::Unbounded);
        // The offsets of a subscribed topic never expire, however old their commit is (KIP-211).
        let unused = offsets.range::<str, _>(from).filter(|(topic, _)| !group.is_subscribed_to(topic));
        let expired = unused.flat_map(|(topic, partitions)| {
            // The tombstone would also remove the offset that an open transaction is about to commit.
            let is_pending = |partition: i32| self.offsets.pending.has(name, topic, partition);
            let of_topic =
                partitions.iter().filter(move |(partition, commit)| is_expired(commit) && !is_pending(**partition));
            of_topic.map(|(partition, _)| (Arc::clone(topic), *partition))
        });
        expired.take(room).collect()
    }
}

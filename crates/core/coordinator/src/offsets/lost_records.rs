//! Sets committed offsets back to where their partition has lost records, so that no group skips the new ones (ADR 48).
//!
//! A commit stores the leader epoch that its partition had then: the *log epoch*. A partition loses committed records
//! only if it has been without a leader, which takes an epoch of its own. So the epoch after the log epoch still has
//! all that the group has read, and the one after that may not. That also covers a coordinator that learns of a
//! failover later than the consumer.
//!
//! Once the partition has reached that second epoch, the broker asks its leader where the first one ends. An offset
//! beyond that end is set back. Only memory changes, because the log gives the same answer after each load, and a
//! record would replace the offsets of open transactions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::{Image, Partition};
use record::{LeaderEpoch, Offset, PartitionIndex};
use wire::messages::restore_batches::UNFINISHED_RESTORE;

use crate::groups::committed_offsets::{EpochQuery, LostEnd};
use crate::records::OffsetCommit;
use crate::runtime::local_logs::LostRecords;
use crate::{CoordinatorStep, Shard};

/// The longest time for which OffsetFetch waits for a leader. A consumer that waits reads no other partition either.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// The time after a loss in which consumers may still commit what they read before it: the default of
/// `max.poll.interval.ms`.
const LATE_COMMITS: Duration = Duration::from_secs(300);

/// The group and the kind of client that commit an offset.
pub(super) struct Committer {
    pub(super) group: Arc<str>,
    /// `true` for a member of the group, which commits what it has read.
    pub(super) is_member: bool,
}

impl EpochQuery {
    /// Returns the query that tells whether the log still has the records below a committed offset; `None` if the log
    /// can't have lost them, or has no leader.
    fn of(image: &Image, index: i32, commit: &OffsetCommit) -> Option<EpochQuery> {
        let partition = partition_of(image, index, commit).filter(|partition| partition.leader.is_some())?;
        let (epoch, leader_epoch) = (LeaderEpoch(commit.log_epoch.saturating_add(1)), partition.leader_epoch);
        (epoch < leader_epoch).then_some(EpochQuery {
            topic: commit.topic_id,
            index: PartitionIndex(index),
            epoch,
            leader_epoch,
        })
    }
}

/// Returns the partition of a committed offset that has a log epoch.
fn partition_of<'i>(image: &'i Image, index: i32, commit: &OffsetCommit) -> Option<&'i Partition> {
    if commit.log_epoch < 0 {
        return None;
    }
    image.topic_by_id(commit.topic_id)?.partition(PartitionIndex(index))
}

impl Shard {
    /// Returns the queries whose answers [`Shard::compare_offsets`] needs.
    pub fn epoch_queries(&mut self, image: &Image, now: Duration) -> BTreeSet<EpochQuery> {
        let of_commit = |(_, index, commit): (_, i32, &mut OffsetCommit)| EpochQuery::of(image, index, commit);
        let queries: BTreeSet<EpochQuery> = self.offsets.commits_mut().filter_map(of_commit).collect();
        let since = |query: &EpochQuery| (*query, self.offsets.asked_since.get(query).copied().unwrap_or(now));
        self.offsets.asked_since = queries.iter().map(since).collect();
        queries
    }

    /// Compares the committed and pending offsets with the `ends` of epochs, and sets back those that lie beyond them.
    pub fn compare_offsets(&mut self, step: &mut CoordinatorStep<'_>, ends: &BTreeMap<EpochQuery, Offset>) {
        let mut losses = Vec::new();
        for (group, index, commit) in self.offsets.commits_mut() {
            let query = EpochQuery::of(step.image, index, commit);
            let Some((query, end)) = query.and_then(|query| ends.get_key_value(&query)) else { continue };
            if commit.offset > end.0 {
                let lost = LostEnd { epoch: query.epoch, offset: *end, noticed_at: step.now.monotonic };
                // An idle group shows an old loss after each load, and no consumer is behind with that one.
                let is_latest_election = query.epoch.0 + 1 == query.leader_epoch.0;
                losses.extend(is_latest_election.then_some(((query.topic, query.index), lost)));
                set_back(step, group, query.index, commit, *end);
            }
            commit.log_epoch = query.leader_epoch.0;
        }
        self.offsets.losses.extend(losses);
    }

    /// Returns whether a consumer must wait for a committed offset, because its records may be lost.
    pub(super) fn awaits_comparison(&self, step: &CoordinatorStep<'_>, index: i32, commit: &OffsetCommit) -> bool {
        let is_recent = |since: Duration| step.now.monotonic < since + WAIT_MAX;
        if let Some(query) = EpochQuery::of(step.image, index, commit) {
            return self.offsets.asked_since.get(&query).copied().is_none_or(is_recent);
        }
        // After a power failure, the partition of the shard may get its leader a moment before this one.
        let is_running = |id| step.image.broker(id).is_some_and(|broker| !broker.fenced);
        let is_being_elected =
            |partition: &Partition| partition.leader.is_none() && partition.replicas.iter().copied().all(is_running);
        is_recent(self.offsets.loaded_at) && partition_of(step.image, index, commit).is_some_and(is_being_elected)
    }

    /// Gives a new commit its log epoch, unless the offset is ahead of the records on purpose. Sets it back if it comes
    /// from a consumer that has yet to notice a loss.
    pub(super) fn relate_to_log(
        &self,
        step: &mut CoordinatorStep<'_>,
        committer: &Committer,
        index: PartitionIndex,
        commit: &mut OffsetCommit,
    ) {
        let (image, id) = (step.image, commit.topic_id);
        let Some((topic, partition)) = image.topic_by_id(id).and_then(|topic| Some((topic, topic.partition(index)?)))
        else {
            return;
        };
        // The same records will get these offsets.
        if image.links().mirror(id).is_some() || topic.configs.value(UNFINISHED_RESTORE).is_some() {
            return;
        }
        // New records may have passed the offset already, and then only the client's epoch tells it from theirs.
        if let Some(lost) = self.offsets.losses.get(&(id, index))
            && (0..=lost.epoch.0).contains(&commit.leader_epoch)
            && commit.offset > lost.offset.0
            && step.now.monotonic < lost.noticed_at + LATE_COMMITS
        {
            set_back(step, &committer.group, index, commit, lost.offset);
        }
        let (epoch, has_epoch) = (partition.last_led_epoch().0, commit.leader_epoch >= 0);
        let was_read = match step.logs.and_then(|logs| Some((logs, logs.log(id, index)?))) {
            None => committer.is_member || has_epoch,
            Some((logs, log)) => {
                let is_within = commit.offset <= log.end.0;
                // Either sign alone has other causes too, so it counts only after a power failure.
                let is_suspect = match (has_epoch, is_within) {
                    (true, false) => !log.was_closed,
                    (true, true) => log.may_have_lost,
                    // A follower may have left the ISR without knowing it, so its end proves less than the leader's.
                    (false, false) => log.may_have_lost && committer.is_member && log.is_leader,
                    (false, true) => false,
                };
                let is_late = is_suspect
                    && commit.leader_epoch.max(0) < epoch - 1
                    && step.now.monotonic < self.offsets.loaded_at + LATE_COMMITS;
                // Not the end of the client's epoch: some clients commit 0 for all records.
                let end = is_late.then(|| logs.end_of_epoch(id, index, LeaderEpoch(epoch - 1))).flatten();
                let end = end.filter(|end| end.0 < commit.offset);
                end.inspect(|end| set_back(step, &committer.group, index, commit, *end)).is_some() || is_within
            }
        };
        if was_read {
            commit.log_epoch = epoch;
        }
    }
}

/// Lowers a committed offset to `end`, and reports the loss of the records in between.
fn set_back(
    step: &mut CoordinatorStep<'_>,
    group: &Arc<str>,
    index: PartitionIndex,
    commit: &mut OffsetCommit,
    end: Offset,
) {
    let (group, offsets) = (Arc::clone(group), end..Offset(commit.offset));
    step.note_loss(LostRecords { group, topic: commit.topic_id, index, offsets });
    (commit.offset, commit.leader_epoch) = (end.0, -1);
}

//! Applies the role that the cluster metadata gives to this node's replica, and keeps the leader's side of replication:
//! the fetches of followers, the high watermark and the ISR.

mod log_info_for_election;

use crate::partition::Hosting;
use crate::partition::Leading;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use metadata::Image;
use record::planted::{self, Bug};
use record::{Batch, BrokerId, LeaderEpoch, Offset, ReplicatedBatches};
use replica::{
    FetchError, FollowerFetch, FollowerProgress, IsrAlteration, IsrAlterationOutcome, Leader, PartitionState,
};
use storage::{Log, LogPosition, ReadOptions};
use wire::ErrorCode;

use super::Waiters;
use super::leadership::Leadership;
use super::replication::{FollowerState, ReplicationState, position_in};
use super::{Partition, ReadUpperBound};

/// Settles the lost end of a `log` that is in sync. A follower has got the records back. If the replica `leads`, the
/// operator learns that their offsets may be assigned a second time.
fn settle_lost_end(log: &Log, leads: bool) -> std::io::Result<()> {
    let (dir, name, end) = (log.dir(), log.name(), log.reader().end().offset);
    if leads && dir.losses().has_lost_end(name) {
        tracing::error!(log = name, %end, "the log may have lost its last records, and new ones get their offsets");
        dir.losses().note_rollback(name, end)?;
    }
    dir.losses().withdraw_lost_end(name)
}

impl<'a> Leading<'a> {
    /// Notes a fetch of a follower, which acknowledges all records before the offset of the fetch. Call this after the
    /// log was read for the response. `epoch` is the leader epoch in which the fetch was checked.
    ///
    /// # Errors
    /// The error code for the follower: UNKNOWN_LEADER_EPOCH if this node knows no replica on the follower's broker.
    pub fn fetched_by(self, fetch: &FollowerFetch, epoch: LeaderEpoch, now: Duration) -> Result<(), ErrorCode> {
        // This node may learn of new replicas later than they do.
        let replication = self.0.replication.get().ok_or(ErrorCode::UNKNOWN_LEADER_EPOCH)?;
        let fetched = replication.with_leader(|leader| {
            // A fetch of an older epoch says nothing about the follower's present log.
            if leader.leader_epoch() != epoch {
                return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
            leader.fetched(fetch, now).map_err(|error| fetch_failure(&error))?;
            Ok(leader.wants_alteration())
        });
        let wants_alteration = fetched.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)??;
        if wants_alteration {
            self.0.alterations.add(self.0);
        }
        // After `with_leader` has returned, because this takes the same lock.
        self.0.advance_high_watermark();
        replication.start_waiters.notify(fetch.log_start);
        Ok(())
    }

    /// Returns the change of the ISR that this node, as the leader, must request from the controller now; `None` if
    /// there is none. Pass the result to [`Leading::altered`]. `image` is the newest cluster metadata, `max_lag` is
    /// `replica.lag.time.max.ms`, and `now` the time on the monotonic clock.
    pub fn alteration(self, image: &Image, max_lag: Duration, now: Duration) -> Option<IsrAlteration> {
        let replication = self.0.replication.get().filter(|_| self.0.is_led_here())?;
        let assignment = image.topic_by_id(self.0.topic_id()).and_then(|topic| topic.partition(self.0.index()));
        assignment.into_iter().for_each(|assignment| self.0.hosting().count_like_controllers(assignment, image));
        let may_join = |id| {
            // Only a broker that is neither fenced nor shutting down may join the ISR (KIP-841).
            let broker = image.broker(id).filter(|broker| broker.is_active())?;
            // A follower in a failed log directory no longer fetches. It seems to have all records while nothing is
            // written.
            let directory = assignment.and_then(|assignment| assignment.directory(id));
            directory.is_none_or(|directory| broker.has_online_dir(directory)).then_some(broker.epoch)
        };
        let (end, is_full) = (|| self.0.reader.end().offset, self.0.dir.is_full());
        let alteration = replication.with_leader(|leader| {
            leader.set_full(is_full);
            leader.alteration(end(), &may_join, max_lag, now)
        })?;
        // The high watermark no longer waits for followers that have just turned out to be late.
        self.0.advance_high_watermark();
        alteration
    }

    /// Has the replica of `broker`, which has stopped copying, leave the ISR if the partition can spare it. Returns
    /// whether it will leave.
    pub fn give_up_on(self, broker: BrokerId) -> bool {
        let give_up = |leader: &mut Leader| leader.give_up_on(broker, self.0.needed_in_sync(leader));
        let leaves = self.0.replication.get().and_then(|of| of.with_leader(give_up)) == Some(true);
        if leaves {
            self.0.alterations.add(self.0);
        }
        leaves
    }

    /// Notes that an append was refused because the disk is full. If others are in sync, one of them should lead now.
    pub fn needs_successor(self) {
        if self.0.replication.get().is_some() {
            self.0.alterations.add(self.0);
        }
    }

    /// Applies the result of a request to change the ISR.
    pub fn altered(self, alteration: &IsrAlteration, outcome: IsrAlterationOutcome) {
        if let Some(replication) = self.0.replication.get() {
            replication.with_leader(|leader| leader.altered(alteration, outcome));
            self.0.advance_high_watermark();
            self.0.call_for_fetches();
        }
    }

    /// Returns whether the follower on `broker` must send another fetch before it may join the ISR.
    pub fn awaits_fetch(self, broker: BrokerId) -> bool {
        self.0.replication.get().and_then(|of| of.with_leader(|leader| leader.awaits_fetch(broker))).unwrap_or(false)
    }

    /// Returns the follower from which a consumer should read the record at `offset` (KIP-392): one of the brokers
    /// `nearer` that is in sync and has the record, the one with most records. Returns `None` if there is none, or this
    /// node doesn't lead the partition.
    pub fn closest_of(self, nearer: &[BrokerId], offset: Offset) -> Option<BrokerId> {
        self.0.replication.get()?.with_leader(|leader| {
            let has_record =
                |one: &FollowerProgress| one.end >= Some(offset) && one.log_start.is_some_and(|start| start <= offset);
            let is_in_sync = |one: &FollowerProgress| leader.in_sync().contains(&one.follower);
            let near = leader.followers().filter(|one| nearer.contains(&one.follower));
            let closest = near.filter(has_record).filter(is_in_sync).max_by_key(|one| (one.end, one.caught_up_at));
            closest.map(|one| one.follower)
        })?
    }

    /// Returns whether the replica of `broker` is in sync, as far as this node knows as the leader.
    pub fn is_in_sync(self, broker: BrokerId) -> bool {
        let replication = self.0.replication.get();
        replication.and_then(|of| of.with_leader(|leader| leader.in_sync().contains(&broker))).unwrap_or(false)
    }

    /// Returns whether the configs of the topic limit the rate at which followers copy the partition from this node,
    /// the broker `this`.
    pub fn is_throttled_leader(self, this: BrokerId) -> bool {
        self.0.settings.load().topic.throttled_leaders.contains(self.0.index, this)
    }

    /// Returns the number of replicas that are in sync, if this node leads the partition and it has several replicas.
    pub fn in_sync_count(self) -> Option<usize> {
        self.0.replication.get()?.with_leader(|leader| leader.in_sync().len())
    }

    /// Returns the lowest log start offset of all replicas whose brokers are alive. It is -1 while a follower has not
    /// reported its own.
    pub fn low_watermark(self, is_alive: impl Fn(BrokerId) -> bool) -> Offset {
        let followers = self.0.followers().into_iter().filter(|one| is_alive(one.follower));
        let starts = followers.map(|one| one.log_start.unwrap_or(Offset(-1)));
        starts.chain([self.0.log_start_offset()]).min().unwrap_or_default()
    }

    /// Suspects the segment with `offset` unless up to `max_bytes` of its batches from there are intact, and have the
    /// right leader epochs. No checksum covers those, and other replicas refuse a wrong one. Blocks.
    pub fn verify_from(self, offset: Offset, max_bytes: u32) {
        // The reader suspects a segment that it can't read.
        let Ok(bytes) = self.0.reader.read_bytes(offset, max_bytes) else { return };
        if !ReplicatedBatches::check(&bytes).is_ok_and(|all| all.iter().all(|batch| self.has_epoch_of(&batch))) {
            // Behind a gap, the batches may lie in a later segment than `offset`.
            let found = self.0.reader.read_at(offset, ReadOptions::up_to(self.0.reader.end()));
            self.0.reader.suspect(found.ok().flatten().map_or(offset, |(start, _)| start.segment));
        }
    }

    fn has_epoch_of(self, batch: &Batch<'_>) -> bool {
        batch.header().partition_leader_epoch == self.0.epoch_at(batch.header().last_offset())
    }

    /// Sets the result of [`Partition::may_be_replaced`]. Takes no lock that is held during a wait for a disk.
    pub fn set_may_be_replaced(self, may_be_replaced: bool) {
        if !self.0.may_be_replaced.swap(may_be_replaced, Ordering::Relaxed) && may_be_replaced {
            self.0.wake_all();
        }
    }

    /// Returns whether a leader without a lease can rule out a successor at `now`, on the monotonic clock: it has the
    /// only replica, or its followers have just said that they know none.
    pub fn is_confirmed_leader(self, now: Duration) -> bool {
        now < Duration::from_millis(self.0.confirmed_until_ms.load(Ordering::Relaxed)) || self.0.followers().is_empty()
    }

    /// Sets the time on the monotonic clock until which [`Leading::is_confirmed_leader`] returns `true`.
    pub fn confirm_leader(self, until: Duration) {
        self.0.confirmed_until_ms.store(until.as_millis() as u64, Ordering::Relaxed);
    }

    /// Returns the requests that wait for the followers' log start offsets to rise; `None` without followers.
    pub fn start_waiters(self) -> Option<&'a Waiters> {
        self.0.replication.get().map(|replication| &replication.start_waiters)
    }
}

impl Hosting<'_> {
    /// Applies the newest metadata of the partition, from the next batch on: its leader, its leader epoch and its
    /// replicas. `this` is the id of this node, and `now` the time on the monotonic clock. A change of the leadership
    /// wakes every request that waits for the partition: if this node no longer leads it, they fail, and their clients
    /// look for the new leader.
    pub fn follow(self, assignment: &metadata::Partition, this: BrokerId, now: Duration) {
        match self.0.tiered() {
            Some(tiered) => self.0.follow_tiered(&tiered, assignment, this, now),
            None => self.0.assume(Leadership::of(assignment, this), assignment, this, now),
        }
    }

    /// Continues the work of `moved`, the same replica before its log moved to another log directory. Must be called
    /// before [`Hosting::follow`].
    ///
    /// The leader epoch continues, so the leader must not forget a follower that it has proposed as in sync, nor how
    /// far the followers have got. Their file positions hold in the copy, too.
    pub fn continue_from(self, moved: &Partition) {
        let Some(replication) = moved.replication.get().filter(|_| moved.reader.end() == self.0.reader.end()) else {
            return;
        };
        self.0.replication.get_or_init(|| Box::new(replication.hand_over()));
        // The result of a request in flight goes to the old partition, so this one asks again.
        self.0.alterations.add(self.0);
    }

    /// Decides whether the replicas that `assignment` adds count for `min.insync.replicas`, which depends on the
    /// controllers in `image`. Call this before [`Hosting::follow`]; until then they count, as in Apache Kafka.
    pub fn count_like_controllers(self, assignment: &metadata::Partition, image: &Image) {
        let is_exempt = !assignment.adding_replicas().is_empty() && image.exempts_adding_replicas();
        self.0.exempts_adding.store(is_exempt, Ordering::SeqCst);
    }
}

impl Partition {
    pub(super) fn assume(
        self: &Arc<Self>,
        next: Leadership,
        assignment: &metadata::Partition,
        this: BrokerId,
        now: Duration,
    ) {
        let before = self.leadership.load();
        let is_replicated = assignment.replicas.len() > 1 || self.replication.get().is_some();
        if before == next && !is_replicated {
            return;
        }
        let is_being_added = assignment.adding_replicas().contains(&this) && !assignment.isr.contains(&this);
        self.is_being_added.store(is_being_added, Ordering::Relaxed);
        self.reader.set_replicated(assignment.replicas.len() > 1 + assignment.adding_replicas().len());
        let apply = |log: Option<&mut Log>| {
            if let Some(log) = log.as_deref().filter(|_| assignment.leader.is_some() && assignment.isr.contains(&this))
                && let Err(error) = settle_lost_end(log, assignment.leader == Some(this))
            {
                tracing::warn!(log = log.name(), %error, "a note about lost records could not be changed");
            }
            if is_replicated {
                self.replicate(log.as_deref(), next, assignment, this, now);
            }
            if let Some(log) = log.filter(|_| next.is_here) {
                // Before a consumer finds its offset out of range. After a failure, each append tries again.
                let _ = self.skip_to_floor(log, next.epoch);
            }
            // Stored last: `replicate` compares with the old leadership, and whoever sees the new one finds its state
            // ready.
            self.leadership.store(next);
        };
        // Applied under the lock, so that no batch gets the epoch of a leadership that has ended. Without a log there
        // are no batches.
        self.log.with(|log| apply(Some(log))).unwrap_or_else(|_| apply(None));
        // Even without a new marker: fewer replicas may be in sync, which the high watermark no longer waits for.
        self.log_has_grown();
        self.call_for_fetches();
        if self.reader.damaged_segments() > 0 {
            // The next step of a repair depends on the leader and the ISR.
            self.scrubber.wake();
        }
        if before != next {
            // After the change, so that the woken requests see it.
            self.wake_all();
        } else if !assignment.isr.contains(&this) {
            // The consumers of this follower go back to the leader.
            self.wake_fetches();
        }
    }

    /// Applies the role `next` to the state that the partition has with several replicas. The caller holds the lock of
    /// the log.
    fn replicate(
        self: &Arc<Self>,
        log: Option<&Log>,
        next: Leadership,
        assignment: &metadata::Partition,
        this: BrokerId,
        now: Duration,
    ) {
        let replication = self.replication.get_or_init(|| {
            let copy = FollowerState::new(self.may_be_committed_at_first(log));
            Box::new(ReplicationState::new(self.committed_before_replication(), copy))
        });
        let mut copy = replication.follower_state();
        copy.set_in_sync(assignment.isr.contains(&this));
        copy.doubtful_epoch = assignment.doubtful_election().leader_epoch;
        copy.leader = assignment.leader.unwrap_or(BrokerId::NONE);
        drop(copy);
        if !next.is_here {
            return replication.stop_leading();
        }
        if let Some(log) = log.filter(|_| next != self.leadership.load()) {
            abandon_recopy(log, &mut replication.follower_state());
        }
        // A leader that gets its first followers has committed everything so far on its own.
        let epoch_start = match next == self.leadership.load() {
            true => replication.high_watermark(),
            false => self.reader.end(),
        };
        let term = PartitionState {
            leader_epoch: assignment.leader_epoch,
            partition_epoch: assignment.partition_epoch,
            replicas: assignment.replicas.to_vec(),
            adding: assignment.adding_replicas().to_vec(),
            isr: assignment.isr.to_vec(),
        };
        if replication.lead(this, term, epoch_start, now) {
            // A follower that has all records may not fetch again soon.
            self.alterations.add(self);
        }
    }

    /// Returns the high watermark with which the partition begins to have several replicas: its own if it has served
    /// clients alone, otherwise that of the latest checkpoint.
    fn committed_before_replication(&self) -> LogPosition {
        if self.is_led_here() {
            return self.reader.visible_end(&self.settings.load().log);
        }
        let (start, end) = (self.reader.log_start_offset(), self.reader.end());
        // An older high watermark is right, too, and the lowest one is the start of the log. It only takes longer to
        // catch up.
        let lowest = LogPosition { offset: start, segment: start, position: 0 };
        let noted = self.dir.checkpoints().high_watermark(&self.reader.log_name()).ok().flatten();
        // A crash may have left the log shorter than its checkpoint.
        let known = noted.filter(|noted| *noted > start).map(|noted| noted.min(end.offset));
        known.and_then(|known| position_in(&self.reader, known, end).ok()).unwrap_or(lowest)
    }

    /// Returns the end of the records that may be committed although the first high watermark is lower. That is the end
    /// of the log, unless the last process has stored its high watermark when it stopped.
    fn may_be_committed_at_first(&self, log: Option<&Log>) -> Offset {
        let is_stored =
            |log: &Log| log.was_closed() && matches!(self.dir.checkpoints().high_watermark(log.name()), Ok(Some(_)));
        if log.is_some_and(is_stored) { Offset(0) } else { self.reader.end().offset }
    }

    /// Publishes the end of the log after it has risen: wakes the fetches that can read more now, and raises the high
    /// watermark if no other replica holds it back.
    pub(super) fn log_has_grown(&self) {
        if let Some(replication) = self.replication.get() {
            replication.follower_waiters.notify(self.reader.end().offset);
        }
        self.advance_high_watermark();
    }

    /// Raises the high watermark if the replicas in sync allow it, and wakes the requests that wait for that.
    pub(super) fn advance_high_watermark(&self) {
        if let Some(replication) = self.replication.get() {
            let settings = self.settings.load();
            replication.advance(|| self.reader.visible_end(&settings.log), |leader| self.needed_in_sync(leader));
        }
        let high_watermark = self.high_watermark().offset;
        // A transaction holds the last stable offset back until its marker is committed. Done before consumers are
        // woken.
        self.reader.forget_ended(high_watermark);
        if !planted::is(Bug::CommitsWakeNobody) {
            self.fetch_waiters.notify(high_watermark);
        }
    }

    /// Applies the leader's high watermark to this follower, which never shows clients more than its own log has. Must
    /// also be called after the end of the log was removed.
    pub fn leaders_high_watermark(&self, of_leader: Offset) {
        let Some(replication) = self.replication.get() else { return };
        if let Err(error) = replication.follow(of_leader, &self.reader) {
            tracing::warn!(
                log = self.reader.log_name(),
                %error,
                "the position of the high watermark could not be read; consumers of this follower read less for now"
            );
        }
        self.fetch_waiters.notify(self.high_watermark().offset);
    }

    /// Has the fetch sessions of followers look at this partition, if [`Leading::awaits_fetch`] for one of them.
    fn call_for_fetches(&self) {
        if let Some(replication) = self.replication.get()
            && replication.with_leader(|leader| leader.awaits_fetches()) == Some(true)
        {
            replication.follower_waiters.notify_all();
        }
    }

    /// Returns the progress of each follower; nothing if there are none, or this node doesn't lead the partition.
    pub fn followers(&self) -> Vec<FollowerProgress> {
        let replication = self.replication.get();
        replication.and_then(|of| of.with_leader(|leader| leader.followers().collect())).unwrap_or_default()
    }

    /// Checks whether enough replicas are in sync for records that all of them have to acknowledge
    /// (`min.insync.replicas`).
    ///
    /// # Errors
    /// NOT_ENOUGH_REPLICAS when fewer replicas are in sync.
    pub fn check_in_sync(&self) -> Result<(), ErrorCode> {
        let Some(replication) = self.replication.get() else { return Ok(()) };
        let enough = replication.with_leader(|leader| leader.in_sync().len() >= self.needed_in_sync(leader));
        match enough {
            Some(false) => Err(ErrorCode::NOT_ENOUGH_REPLICAS),
            // Without the leadership, the append fails with an error of its own.
            Some(true) | None => Ok(()),
        }
    }

    /// Returns the number of replicas that must be in sync for `leader` to commit records.
    fn needed_in_sync(&self, leader: &Leader) -> usize {
        self.min_in_sync(match self.exempts_adding.load(Ordering::SeqCst) {
            true => leader.established_replicas(),
            false => leader.followers().count() + 1,
        })
    }

    /// Returns the number of replicas that must be in sync before a producer with `acks=all` may write, if the
    /// partition has this many. As in Apache Kafka, `min.insync.replicas` never demands more than there are.
    pub fn min_in_sync(&self, replicas: usize) -> usize {
        replicas.min(self.settings.load().topic.min_insync_replicas as usize)
    }

    /// Returns the latest offset for a client that reads up to `end`.
    ///
    /// # Errors
    /// OFFSET_NOT_AVAILABLE while a new leader doesn't know yet which records of earlier leaders are committed
    /// (KIP-207), and while the topic is being restored. Followers need not wait for either.
    pub fn latest_offset(&self, end: ReadUpperBound) -> Result<Offset, ErrorCode> {
        if end == ReadUpperBound::LogEnd {
            return Ok(self.reader.end().offset);
        }
        if self.is_being_restored() {
            return Err(ErrorCode::OFFSET_NOT_AVAILABLE);
        }
        let high_watermark = self.high_watermark().offset;
        let epoch_start = self.replication.get().and_then(|of| of.with_leader(|leader| leader.epoch_start()));
        match epoch_start {
            // The previous leader may have reported a higher offset, and offsets must not go back for clients.
            Some(start) if high_watermark < start => Err(ErrorCode::OFFSET_NOT_AVAILABLE),
            _ if end == ReadUpperBound::LastStable => Ok(self.last_stable().offset),
            _ => Ok(high_watermark),
        }
    }
}

/// Ends the copy of a replica that leads before it has copied its log again. Only an unclean election does that.
fn abandon_recopy(log: &Log, copy: &mut FollowerState) {
    let previous = copy.may_have_previous.then(|| log.previous_dir()).flatten();
    copy.may_have_previous = previous.is_some();
    if let Some(previous) = previous {
        // In later elections this log must count as a whole one.
        let previous = log.abandon_previous().ok().flatten().unwrap_or(previous);
        tracing::error!(log = log.name(), kept = %previous.display(),
            "a replica leads although it has not copied its log to the end; its old segments have more records");
    }
}

/// Returns the error code for a follower whose fetch doesn't count.
fn fetch_failure(error: &FetchError) -> ErrorCode {
    match error {
        FetchError::UnknownFollower => ErrorCode::UNKNOWN_LEADER_EPOCH,
        FetchError::StaleBrokerEpoch => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        FetchError::BeyondEnd => ErrorCode::OFFSET_OUT_OF_RANGE,
    }
}

#[cfg(test)]
mod tests;

//! Passes the fetches of followers and the results from the controller to the [`Leader`], and publishes its high
//! watermark.

mod log_info_for_election;

use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use record::planted::{self, Bug};
use record::{Batch, BrokerId, LeaderEpoch, Offset, ReplicatedBatches};
use replica::{
    Assignment, FetchError, FollowerFetch, FollowerProgress, IsrAlteration, IsrAlterationOutcome, Leader, MinIsr,
    isr_eligible_epoch,
};
use storage::ReadOptions;
use wire::ErrorCode;

use super::{Partition, ReadUpperBound, Waiters};

impl Partition {
    /// Notes a fetch of a follower, which acknowledges all records before the offset of the fetch. Call this after the
    /// log was read for the response. `epoch` is the leader epoch in which the fetch was checked.
    ///
    /// # Errors
    /// The error code for the follower: UNKNOWN_LEADER_EPOCH if this node knows no replica on the follower's broker.
    pub fn fetched_by(
        self: &Arc<Self>,
        fetch: &FollowerFetch,
        epoch: LeaderEpoch,
        now: Duration,
    ) -> Result<(), ErrorCode> {
        // This node may learn of new replicas later than they do.
        let replication = self.replication.get().ok_or(ErrorCode::UNKNOWN_LEADER_EPOCH)?;
        let fetched = replication.with_leader(|leader| {
            // A fetch of an older epoch says nothing about the follower's present log.
            if leader.leader_epoch() != epoch {
                return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
            }
            leader.fetched(fetch, now).map_err(fetch_failure)?;
            Ok(leader.wants_alteration())
        });
        let wants_alteration = fetched.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)??;

        if wants_alteration {
            self.alterations.add(self);
        }
        // After `with_leader` has returned, because this takes the same lock.
        self.advance_high_watermark();
        replication.start_waiters.notify(fetch.log_start);
        Ok(())
    }

    /// Returns the change of the ISR that this node, as the leader, must request from the controller now; `None` if
    /// there is none. Pass the result to [`Partition::altered`]. `image` is the newest cluster metadata, `max_lag` is
    /// `replica.lag.time.max.ms`, and `now` the time on the monotonic clock.
    pub fn alteration(&self, image: &Image, max_lag: Duration, now: Duration) -> Option<IsrAlteration> {
        if !self.is_led_here() {
            return None;
        }
        let own = self.with_leader(|leader| leader.own_id())?;
        let partition = image.topic_by_id(self.topic_id).and_then(|topic| topic.partition(self.index));
        if let Some(partition) = partition {
            self.count_like_controllers(Assignment { own, partition }, image);
        }

        let is_full = self.dir.is_full();
        let alteration = self.with_leader(|leader| {
            leader.set_full(is_full);
            let may_join = |broker| isr_eligible_epoch(image, partition, broker);
            leader.alteration(self.reader.end().offset, &may_join, max_lag, now)
        })?;

        // The high watermark no longer waits for followers that have just turned out to be late.
        self.advance_high_watermark();
        alteration
    }

    /// Applies the result of a request to change the ISR.
    pub fn altered(&self, alteration: &IsrAlteration, outcome: IsrAlterationOutcome) {
        self.with_leader(|leader| leader.altered(alteration, outcome));
        self.advance_high_watermark();
        self.call_for_fetches();
    }

    /// Has the replica of `broker`, which has stopped copying, leave the ISR if the partition can spare it. Returns
    /// whether it will leave.
    pub fn give_up_on(self: &Arc<Self>, broker: BrokerId) -> bool {
        let leaves = self.with_leader(|leader| leader.give_up_on(broker, leader.required_in_sync(self.min_isr())));
        if leaves != Some(true) {
            return false;
        }
        self.alterations.add(self);
        true
    }

    /// Notes that an append was refused because the disk is full. If others are in sync, one of them should lead now.
    pub fn needs_successor(self: &Arc<Self>) {
        if self.replication.get().is_some() {
            self.alterations.add(self);
        }
    }

    /// Returns whether the follower on `broker` must send another fetch before it may join the ISR.
    pub fn awaits_fetch(&self, broker: BrokerId) -> bool {
        self.with_leader(|leader| leader.awaits_fetch(broker)).unwrap_or(false)
    }

    /// Returns the follower from which a consumer should read the record at `offset` (KIP-392): one of the brokers
    /// `nearer` that is in sync and has the record, the one with most records. Returns `None` if there is none, or this
    /// node doesn't lead the partition.
    pub fn closest_of(&self, nearer: &[BrokerId], offset: Offset) -> Option<BrokerId> {
        let can_serve = |progress: &FollowerProgress| {
            let has_record = progress.end >= Some(offset) && progress.log_start.is_some_and(|start| start <= offset);
            nearer.contains(&progress.follower) && progress.is_in_sync && has_record
        };
        let closest = self.with_leader(|leader| {
            leader.followers().filter(can_serve).max_by_key(|progress| (progress.end, progress.caught_up_at))
        });
        Some(closest??.follower)
    }

    /// Returns whether the replica of `broker` is in sync, as far as this node knows as the leader.
    pub fn is_in_sync(&self, broker: BrokerId) -> bool {
        self.with_leader(|leader| leader.in_sync().contains(&broker)).unwrap_or(false)
    }

    /// Returns the number of replicas that are in sync, if this node leads the partition and it has several replicas.
    pub fn in_sync_count(&self) -> Option<usize> {
        self.with_leader(|leader| leader.in_sync().len())
    }

    /// Returns the progress of each follower; nothing if there are none, or this node doesn't lead the partition.
    pub fn followers(&self) -> Vec<FollowerProgress> {
        self.with_leader(|leader| leader.followers().collect()).unwrap_or_default()
    }

    /// Checks whether enough replicas are in sync for records that all of them have to acknowledge
    /// (`min.insync.replicas`).
    ///
    /// # Errors
    /// NOT_ENOUGH_REPLICAS when fewer replicas are in sync.
    pub fn check_in_sync(&self) -> Result<(), ErrorCode> {
        match self.with_leader(|leader| leader.in_sync().len() >= leader.required_in_sync(self.min_isr())) {
            Some(false) => Err(ErrorCode::NOT_ENOUGH_REPLICAS),
            // Without the leadership, the append fails with an error of its own.
            Some(true) | None => Ok(()),
        }
    }

    /// Returns the number of replicas that must be in sync before a producer with `acks=all` may write, if the
    /// partition has this many. As in Apache Kafka, `min.insync.replicas` never demands more than there are.
    pub fn min_in_sync(&self, replicas: usize) -> usize {
        replicas.min(self.min_isr().configured)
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
        // The previous leader may have reported a higher offset, and offsets must not go back for clients.
        if self.with_leader(|leader| leader.epoch_start()).is_some_and(|start| high_watermark < start) {
            return Err(ErrorCode::OFFSET_NOT_AVAILABLE);
        }
        Ok(if end == ReadUpperBound::LastStable { self.last_stable().offset } else { high_watermark })
    }

    /// Returns whether the configs of the topic limit the rate at which followers copy the partition from this node,
    /// the broker `this`.
    pub fn is_throttled_leader(&self, this: BrokerId) -> bool {
        self.settings.load().topic.throttled_leaders.contains(self.index, this)
    }

    /// Returns the lowest log start offset of all replicas whose brokers are alive. It is -1 while a follower has not
    /// reported its own.
    pub fn low_watermark(&self, is_alive: impl Fn(BrokerId) -> bool) -> Offset {
        let followers = self.followers().into_iter().filter(|progress| is_alive(progress.follower));
        followers.map(|progress| progress.log_start.unwrap_or(Offset(-1))).fold(self.log_start_offset(), Offset::min)
    }

    /// Returns the requests that wait for the followers' log start offsets to rise; `None` without followers.
    pub fn start_waiters(&self) -> Option<&Waiters> {
        self.replication.get().map(|replication| &replication.start_waiters)
    }

    /// Suspects the segment with `offset` unless up to `max_bytes` of its batches from there are intact, and have the
    /// right leader epochs. No checksum covers those, and other replicas refuse a wrong one. Blocks.
    pub fn verify_from(&self, offset: Offset, max_bytes: u32) {
        // The reader suspects a segment that it can't read.
        let Ok(bytes) = self.reader.read_bytes(offset, max_bytes) else { return };
        if ReplicatedBatches::check(&bytes).is_ok_and(|batches| batches.iter().all(|batch| self.has_epoch_of(&batch))) {
            return;
        }

        // Behind a gap, the batches may lie in a later segment than `offset`.
        let found = self.reader.read_at(offset, ReadOptions::up_to(self.reader.end()));
        self.reader.suspect(found.ok().flatten().map_or(offset, |(start, _)| start.segment));
    }

    /// Sets the result of [`Partition::may_be_replaced`]. Takes no lock that is held during a wait for a disk.
    pub fn set_may_be_replaced(&self, may_be_replaced: bool) {
        let was_set = self.role.swap_may_be_replaced(may_be_replaced);
        if may_be_replaced && !was_set {
            self.wake_all();
        }
    }

    /// Returns whether a leader without a lease can rule out a successor at `now`, on the monotonic clock: it has the
    /// only replica, or its followers have just said that they know none.
    pub fn is_confirmed_leader(&self, now: Duration) -> bool {
        now < self.role.confirmed_until() || self.followers().is_empty()
    }

    /// Sets the time on the monotonic clock until which [`Partition::is_confirmed_leader`] returns `true`.
    pub fn confirm_leader(&self, until: Duration) {
        self.role.confirm_until(until);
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
            replication.advance(|| self.reader.visible_end(&self.settings.load().log), || self.min_isr());
        }

        let high_watermark = self.high_watermark().offset;
        // A transaction holds the last stable offset back until its marker is committed. Done before consumers are
        // woken.
        self.reader.forget_ended(high_watermark);
        if !planted::is(Bug::CommitsWakeNobody) {
            self.fetch_waiters.notify(high_watermark);
        }
    }

    /// Has the fetch sessions of followers look at this partition, if [`Partition::awaits_fetch`] for one of them.
    pub(super) fn call_for_fetches(&self) {
        if let Some(replication) = self.replication.get()
            && replication.with_leader(|leader| leader.awaits_fetches()) == Some(true)
        {
            replication.follower_waiters.notify_all();
        }
    }

    /// Calls `work` under the lock of the leader. Returns `None` unless this node leads a partition with followers.
    pub(super) fn with_leader<T>(&self, work: impl FnOnce(&mut Leader) -> T) -> Option<T> {
        self.replication.get()?.with_leader(work)
    }

    fn min_isr(&self) -> MinIsr {
        let configured = self.settings.load().topic.min_insync_replicas as usize;
        MinIsr { configured, exempts_adding: self.role.exempts_adding() }
    }

    fn has_epoch_of(&self, batch: &Batch<'_>) -> bool {
        batch.header().partition_leader_epoch == self.epoch_at(batch.header().last_offset())
    }
}

/// Returns the error code for a follower whose fetch doesn't count.
fn fetch_failure(error: FetchError) -> ErrorCode {
    match error {
        FetchError::UnknownFollower => ErrorCode::UNKNOWN_LEADER_EPOCH,
        FetchError::StaleBrokerEpoch => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        FetchError::BeyondEnd => ErrorCode::OFFSET_OUT_OF_RANGE,
    }
}

#[cfg(test)]
mod tests;

//! Keeps the partitions that are copied from one leader, and decides what the next fetch names.
//!
//! ```text
//!            named in a fetch                  new records, or another end
//! changed --------------------> known to the leader -----------------------> changed
//!    ^                                  | failure, throttled, paced, or not on disk yet
//!    '--------- resting <---------------' the next fetch removes it from the session
//!       pause over
//! ```
//!
//! The leader keeps the known partitions in a fetch session (KIP-227). So the work for a fetch grows with the
//! partitions that have changed, not with all of them.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use foldhash::fast::FixedState;
use metrics::replica_fetchers::StalledPartitionGuard;
use record::Offset;
use replica::{FetchPosition, WithdrawalStep};
use wire::ErrorCode;

use super::appender::FollowerAppender;
use super::backoff::{Backoff, FetchFailureSource};
use super::copy_pace::{CopiedRecords, CopyPace, PacedFetch};
use super::fetch_outcome::{FetchOutcome, LeaderResponse};
use super::followed_partition::{FollowedPartition, PartitionKey};
use super::session::FollowerFetchSession;
use crate::partition::Partition;

/// The partitions that are copied from one leader.
pub struct FetchStates {
    session: FollowerFetchSession,
    /// The epoch of this broker's registration with which the session was opened; -1 before the first one.
    broker_epoch: i64,
    /// The hash has no random seed, so that a simulation repeats. Topic ids are random themselves.
    partitions: HashMap<PartitionKey, PartitionFetchState, FixedState>,
    /// The number of partitions that the leader has in the fetch session.
    known: usize,
    /// The partitions whose position the leader may not know, some perhaps several times.
    changed: Vec<PartitionKey>,
    /// The partitions that are not fetched before a time on the monotonic clock.
    backing_off: BTreeSet<(Duration, PartitionKey)>,
    /// The partitions that the next fetch removes from the session.
    leaving: BTreeSet<PartitionKey>,
    /// The partitions that their pace has allowed into the latest fetch.
    paced: Vec<PartitionKey>,
}

/// A partition that is copied, with its failures.
struct PartitionFetchState {
    followed: FollowedPartition,
    /// The position that the leader knows; `None` if the partition is not in the fetch session.
    known: Option<FetchPosition>,
    /// The time until which the partition isn't fetched; `None` if it doesn't rest.
    backoff_until: Option<Duration>,
    backoff: Option<Backoff>,
    stalled: Option<StalledPartitionGuard>,
    /// The pace of a replica that is being added; `None` for all others.
    pace: Option<Box<CopyPace>>,
}

/// The content of the next fetch from a leader.
#[derive(Debug, PartialEq, Eq)]
pub struct NextFetch {
    /// The fetch session, with the number of this fetch in it.
    pub session: FollowerFetchSession,
    /// The partitions that are new for the leader or have another position, with the high watermarks that this node
    /// knows.
    pub named: Vec<(PartitionKey, FetchPosition, Offset)>,
    /// The named partitions of which the leader sends only a small part, because they are paced.
    pub small: BTreeSet<PartitionKey>,
    /// The partitions that the leader removes from the session.
    pub forgotten: Vec<PartitionKey>,
    /// The longest time that the leader waits for records.
    pub max_wait: Duration,
}

/// The next step of copying from a leader.
#[derive(Debug, PartialEq, Eq)]
pub enum NextFetcherStep {
    /// A fetch, which may be sent now.
    Fetch(NextFetch),
    /// A pause until this time on the monotonic clock, or until new partitions come.
    Wait(Duration),
    /// The end: no partition is left to copy from the leader.
    Nothing,
}

/// The state of a partition just before a fetch.
enum PartitionFetchReadiness {
    /// The partition continues at this position, with the high watermark that the leader gets to know.
    Ready(FetchPosition, Offset),
    BacksOff(Duration),
    /// Another leader, or none, has the partition now, or its log is out of service.
    Gone,
}

/// The time until a partition is looked at again whose records are not on disk yet, or that is about to start over.
const SYNC_PAUSE: Duration = Duration::from_millis(20);
/// The time until a partition is looked at again whose log directory has failed. It works again after a restart at the
/// earliest.
const FAILED_DIR_PAUSE: Duration = Duration::from_secs(60);

impl FetchStates {
    /// Creates the state without partitions, for fetches in `session`.
    pub fn new(session: FollowerFetchSession) -> FetchStates {
        FetchStates {
            session,
            broker_epoch: -1,
            partitions: HashMap::default(),
            known: 0,
            changed: Vec::new(),
            backing_off: BTreeSet::new(),
            leaving: BTreeSet::new(),
            paced: Vec::new(),
        }
    }

    /// Adds partitions to copy. Each replaces the one with the same key, which belongs to an earlier leader epoch or
    /// log directory.
    pub fn add(&mut self, partitions: impl IntoIterator<Item = FollowedPartition>) {
        for followed in partitions {
            let key = followed.key;
            self.wake(&key);
            self.changed.push(key);
            let known = self.fetched(&key);
            let state =
                PartitionFetchState { followed, known, backoff_until: None, backoff: None, stalled: None, pace: None };
            self.partitions.insert(key, state);
        }
    }

    /// Notes the epoch of this broker's registration. A new one begins a new session: the leader takes only brokers
    /// into the ISR whose fetches have the registered epoch, also where there is nothing to copy.
    pub fn registered(&mut self, broker_epoch: i64) {
        if std::mem::replace(&mut self.broker_epoch, broker_epoch) != broker_epoch {
            self.session = self.session.after_failure();
        }
    }

    /// Removes and returns all partitions, so that another task copies them.
    pub fn take(&mut self) -> Vec<FollowedPartition> {
        if self.partitions.is_empty() {
            return Vec::new();
        }
        let taken = std::mem::replace(self, FetchStates::new(self.session.after_failure()));
        taken.partitions.into_values().map(|copied| copied.followed).collect()
    }

    /// Returns the partition with this key; `None` if it isn't copied from this leader any more.
    pub fn partition(&self, key: &PartitionKey) -> Option<&FollowedPartition> {
        self.partitions.get(key).map(|copied| &copied.followed)
    }

    /// Returns the position from which the leader was last asked for a partition; `None` if it isn't in the session.
    pub fn fetched(&self, key: &PartitionKey) -> Option<FetchPosition> {
        self.partitions.get(key)?.known
    }

    /// Returns the changed partitions whose last records must be on disk before the next fetch acknowledges them.
    pub fn unsafe_partitions(&self) -> Vec<Arc<Partition>> {
        let changed = self.changed.iter().filter_map(|key| self.partition(key)?.partition());
        changed.filter(|partition| !partition.can_report_log_end()).collect()
    }

    /// Returns the next step at `now`. A fetch counts as sent: call [`FetchStates::responded`] or
    /// [`FetchStates::failed`] after it.
    pub fn next(&mut self, appender: &FollowerAppender, now: Duration) -> NextFetcherStep {
        while let Some(&(_, key)) = self.backing_off.first().filter(|(until, _)| *until <= now) {
            self.wake(&key);
            self.changed.push(key);
        }
        // A turn is for one fetch, even if the response had no room for the partition. Otherwise the leader would send
        // records of all partitions in the session, one response after the other.
        self.changed.append(&mut self.paced);
        if self.session.names_all() {
            // A fetch that opens a session, or has none, names every partition again.
            (self.known, self.leaving) = Default::default();
            self.partitions.values_mut().for_each(|copied| copied.known = None);
            let awake = self.partitions.iter().filter(|(_, copied)| copied.backoff_until.is_none());
            self.changed = awake.map(|(key, _)| *key).collect();
        }
        let mut small = BTreeSet::new();
        let named = self.name_changed(&mut small, appender, now);
        if self.known == 0 && self.leaving.is_empty() {
            return self
                .backing_off
                .first()
                .map_or(NextFetcherStep::Nothing, |(until, _)| NextFetcherStep::Wait(*until));
        }
        // The leader must respond by then, or a resting partition would wait longer than its pause.
        let until_rested = self.backing_off.first().map_or(Duration::MAX, |(until, _)| until.saturating_sub(now));
        // Without partitions the fetch only closes the session.
        let longest = if self.known == 0 { Duration::ZERO } else { appender.settings.max_wait };
        NextFetcherStep::Fetch(NextFetch {
            session: self.session,
            named,
            small,
            forgotten: std::mem::take(&mut self.leaving).into_iter().collect(),
            max_wait: longest.min(until_rested),
        })
    }

    /// Returns the changed partitions that the next fetch names, in the order of their keys. Lets the others rest, or
    /// removes them. Adds the partitions to `small` that may fetch only a small part.
    fn name_changed(
        &mut self,
        small: &mut BTreeSet<PartitionKey>,
        appender: &FollowerAppender,
        now: Duration,
    ) -> Vec<(PartitionKey, FetchPosition, Offset)> {
        let mut changed = std::mem::take(&mut self.changed);
        changed.sort_unstable();
        changed.dedup();
        let mut named = Vec::with_capacity(changed.len());
        for key in changed.drain(..) {
            // A paced partition is looked at again although its response may have begun a pause.
            let awake = self.partitions.get_mut(&key).filter(|copied| copied.backoff_until.is_none());
            let Some(copied) = awake else { continue };
            let mut readiness = readiness(&copied.followed, self.session, appender, now);
            if matches!(readiness, PartitionFetchReadiness::Ready(..)) {
                match copied.paced_fetch(appender, now) {
                    None => {}
                    Some(PacedFetch::NotBefore(turn)) => readiness = PartitionFetchReadiness::BacksOff(turn),
                    Some(size) => {
                        self.paced.push(key);
                        small.extend((size == PacedFetch::Small).then_some(key));
                    }
                }
            }
            match readiness {
                PartitionFetchReadiness::Ready(from, _) if copied.known == Some(from) => {}
                PartitionFetchReadiness::Ready(from, high_watermark) => {
                    self.known += usize::from(copied.known.replace(from).is_none());
                    self.leaving.remove(&key);
                    named.push((key, from, high_watermark));
                }
                PartitionFetchReadiness::BacksOff(until) => self.rest(key, until),
                PartitionFetchReadiness::Gone => self.remove(&key),
            }
        }
        // Empty now, and its memory is used again.
        self.changed = changed;
        named
    }

    /// Notes the error code and the session id in the leader's response to a fetch.
    pub fn responded(&mut self, error: ErrorCode, session_id: i32) {
        self.session = self.session.after(error, session_id);
    }

    /// Notes that a fetch has got no readable response.
    pub fn failed(&mut self) {
        self.session = self.session.after_failure();
    }

    /// Counts the records in `response` for the pace of a partition, if it has one. The response must be applied.
    pub fn count_for_pace(&mut self, key: &PartitionKey, response: LeaderResponse<'_>, appender: &FollowerAppender) {
        if let LeaderResponse::Records(records, leader) = response
            && let Some(PartitionFetchState { pace: Some(pace), known: Some(from), followed, .. }) =
                self.partitions.get_mut(key)
            && let Some(partition) = followed.partition()
        {
            let offsets = u64::try_from(partition.reader().end().offset.0 - from.end.0).unwrap_or(0);
            let copied = CopiedRecords { offsets, bytes: records.len() as u64, high_watermark: leader.high_watermark };
            pace.count(copied, &appender.throttles.reassignment);
        }
    }

    /// Notes the outcome of a response for one partition at `now`.
    pub fn note(&mut self, key: PartitionKey, outcome: FetchOutcome, appender: &FollowerAppender, now: Duration) {
        let Some(copied) = self.partitions.get_mut(&key) else { return };
        match outcome {
            FetchOutcome::Continue => {
                copied.end_backoff();
                self.changed.push(key);
            }
            FetchOutcome::SamePosition => copied.end_backoff(),
            // The caller looks up the range of the leader's log, and notes the outcome of that.
            FetchOutcome::OutOfRange => {}
            FetchOutcome::Gone => self.remove(&key),
            FetchOutcome::Failed(cause, reason) => {
                let pause = copied.begin_pause(cause, &reason, appender, now);
                self.rest(key, now + pause);
            }
        }
    }

    /// Stops fetching a partition until `until`.
    fn rest(&mut self, key: PartitionKey, until: Duration) {
        // Out of the session, or the leader would keep sending its records or its error.
        self.forget(&key);
        self.wake(&key);
        if let Some(copied) = self.partitions.get_mut(&key) {
            copied.backoff_until = Some(until);
            self.backing_off.insert((until, key));
        }
    }

    fn wake(&mut self, key: &PartitionKey) {
        if let Some(until) = self.partitions.get_mut(key).and_then(|copied| copied.backoff_until.take()) {
            self.backing_off.remove(&(until, *key));
        }
    }

    fn remove(&mut self, key: &PartitionKey) {
        self.forget(key);
        self.wake(key);
        self.partitions.remove(key);
    }

    /// Has the next fetch remove a partition from the session.
    fn forget(&mut self, key: &PartitionKey) {
        if self.partitions.get_mut(key).and_then(|copied| copied.known.take()).is_some() {
            self.known -= 1;
            self.leaving.insert(*key);
        }
    }
}

fn readiness(
    followed: &FollowedPartition,
    session: FollowerFetchSession,
    appender: &FollowerAppender,
    now: Duration,
) -> PartitionFetchReadiness {
    let Some(partition) = followed.partition() else { return PartitionFetchReadiness::Gone };
    let Some(from) = partition.fetch_position().filter(|from| from.epoch == followed.epoch) else {
        return PartitionFetchReadiness::Gone;
    };
    if partition.dir().failed() {
        return PartitionFetchReadiness::BacksOff(now + FAILED_DIR_PAUSE);
    }
    // In the session of an idle partition, nothing would tell the leader of the new log end.
    if partition.follower_status().withdrawal == WithdrawalStep::Left {
        return PartitionFetchReadiness::BacksOff(now + SYNC_PAUSE);
    }
    // A fetch acknowledges all records before its offset, so it waits until they are on disk where that is
    // promised.
    if !partition.request_required_flush() {
        return PartitionFetchReadiness::BacksOff(now + SYNC_PAUSE);
    }
    // A follower that has all records isn't throttled, or it would fall out of sync.
    let may_be_throttled = partition.traffic().lag() != Some(0) && partition.is_throttled_follower(appender.this);
    if let Some(pause) = appender.throttles.follower.pause(now).filter(|_| may_be_throttled) {
        return PartitionFetchReadiness::BacksOff(now + pause);
    }
    // The leader responds at once if it has a higher high watermark. Without a session it would do so again and
    // again, because a follower that lacks records can't take over the leader's.
    let is_in_session = session != FollowerFetchSession::NONE;
    PartitionFetchReadiness::Ready(
        from,
        if is_in_session { partition.high_watermark().offset } else { Offset(i64::MAX) },
    )
}

impl PartitionFetchState {
    /// Decides on the next fetch of a replica that is being added; `None` if the partition has no pace to keep.
    fn paced_fetch(&mut self, appender: &FollowerAppender, now: Duration) -> Option<PacedFetch> {
        let partition = self.followed.partition()?;
        if !appender.is_paced(&partition) {
            self.pace = None;
            return None;
        }
        // The next fetch of a replica with all records brings it into the ISR.
        let lacks_records = partition.traffic().lag() != Some(0);
        let pace = self.pace.get_or_insert_default();
        lacks_records.then(|| pace.next(&appender.throttles.reassignment, now))
    }

    /// Notes a failure at `now`, logs it if it is news, and returns the pause after it.
    fn begin_pause(
        &mut self,
        cause: FetchFailureSource,
        reason: &str,
        appender: &FollowerAppender,
        now: Duration,
    ) -> Duration {
        let backoff = self.backoff.get_or_insert_with(|| Backoff::new(now));
        let decision = backoff.note(cause, now, appender.settings.backoff);
        if decision.is_reported {
            tracing::error!(
                topic = &*self.followed.topic,
                partition = self.followed.key.1.0,
                leader = self.followed.leader.0,
                reason,
                "a replica cannot be copied from its leader; the broker tries again"
            );
            self.stalled.get_or_insert_with(|| StalledPartitionGuard::new(appender.counters()));
        }
        decision.pause
    }

    fn end_backoff(&mut self) {
        if self.backoff.take().is_some_and(|backoff| backoff.was_reported()) {
            self.stalled = None;
            tracing::info!(
                topic = &*self.followed.topic,
                partition = self.followed.key.1.0,
                leader = self.followed.leader.0,
                "the replica is copied from its leader again"
            );
        }
    }
}

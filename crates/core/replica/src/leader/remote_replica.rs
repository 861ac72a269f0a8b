//! The leader's knowledge of one follower.

use std::time::Duration;

use record::{BrokerId, Offset};
use storage::LogPosition;

use crate::compaction_gaps::DELETIONS_WAIT;

/// The pause before a follower is proposed for the ISR again after its second refusal in a row. It doubles with each
/// further one, because each refusal costs a record in the metadata log.
const REFUSAL_PAUSE: Duration = Duration::from_millis(250);
const REFUSAL_PAUSE_MAX: Duration = Duration::from_secs(8);

/// A follower's fetch, after the leader has read its log for the response. It acknowledges all records before its
/// offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerFetch {
    /// The broker that has the follower.
    pub follower: BrokerId,
    /// The broker epoch in the request; -1 if there is none. Such a fetch doesn't count.
    pub broker_epoch: i64,
    /// The offset in the request, which is the end of the follower's log, with its position in the leader's log.
    pub position: LogPosition,
    /// The first offset of the follower's log.
    pub log_start: Offset,
    /// The end of the leader's log when it was read.
    pub leader_end: Offset,
}

/// The reason why a fetch doesn't count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FetchError {
    /// The sender has no replica of the partition, as far as the leader knows: UNKNOWN_LEADER_EPOCH.
    #[error("the broker has no replica of the partition")]
    UnknownFollower,
    /// The broker has registered again since it sent the request, and may have lost records: NOT_LEADER_OR_FOLLOWER
    /// (KIP-903).
    #[error("the broker has registered again since it sent the request")]
    StaleBrokerEpoch,
    /// The follower claims to have records that the leader doesn't have: OFFSET_OUT_OF_RANGE.
    #[error("the follower's log ends after that of the leader")]
    BeyondEnd,
}

/// The progress of a follower, for people and metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerProgress {
    /// The broker that has the follower.
    pub follower: BrokerId,
    /// The end of the follower's log; `None` if it has not fetched in this leader epoch.
    pub end: Option<Offset>,
    /// The first offset of the follower's log; `None` if it has not fetched in this leader epoch.
    pub log_start: Option<Offset>,
    /// The last time at which the follower is known to have had all records of the leader, or at which it began to
    /// count as in sync; `None` if there was none in this leader epoch. A follower whose log ends with that of the
    /// leader has caught up now.
    pub caught_up_at: Option<Duration>,
    /// `true` if the follower is in sync, as the controller has committed it.
    pub is_in_sync: bool,
}

impl FollowerProgress {
    /// Returns the time since the follower had all records of the leader, whose log ends at `leader_end`; `None` if
    /// that is unknown. `now` is the time on the monotonic clock.
    pub fn time_behind(&self, leader_end: Offset, now: Duration) -> Option<Duration> {
        match self.end {
            Some(end) if end >= leader_end => Some(Duration::ZERO),
            _ => self.caught_up_at.map(|caught_up| now.saturating_sub(caught_up)),
        }
    }
}

/// The state of one follower in one leader epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct RemoteReplica {
    pub(super) id: BrokerId,
    /// The broker epoch of the latest fetch; -1 before the first one.
    pub(super) broker_epoch: i64,
    /// The end of the follower's log; `None` before the first fetch.
    pub(super) end: Option<LogPosition>,
    log_start: Option<Offset>,
    /// The time of the latest fetch, and the end of the leader's log at that time.
    latest_fetch: Option<(Duration, Offset)>,
    caught_up_at: Option<Duration>,
    /// `true` if the follower had all records when it was last judged, and has not fetched since. In a fetch session
    /// (KIP-227) it only fetches partitions with new records.
    is_idle: bool,
    /// `true` if the follower has not caught up for `replica.lag.time.max.ms`.
    pub(super) is_late: bool,
    /// `true` if the controller has removed or refused the follower, and it has not fetched since, or only during the
    /// pause after a refusal. Its broker may be dead or cut off, whatever the follower had before.
    pub(super) awaits_fetch: bool,
    /// `true` if the follower's latest fetch had more records than the one before, and is not older than
    /// `replica.lag.time.max.ms`.
    is_advancing: bool,
    /// The time of the latest fetch that got on, while the follower was out of sync and lacked committed
    /// records; `None` if that is longer ago than [`DELETIONS_WAIT`].
    pub(super) catching_up: Option<Duration>,
    /// The offset of the latest fetch, even if that was lower than `end`.
    fetch_offset: Option<Offset>,
    /// The broker epoch in which the follower may not become in sync, according to the cluster metadata.
    barred_epoch: Option<i64>,
    /// The number of times in a row that the controller has refused to take the follower into the ISR.
    pub(super) refusals: u32,
    /// The time at which the follower has last been about to join the ISR.
    joined_at: Duration,
}

impl RemoteReplica {
    /// Creates the state of a follower that has not fetched yet. One that is in sync has time to catch up from `now`
    /// on.
    pub(super) fn new(id: BrokerId, in_sync_since: Option<Duration>) -> RemoteReplica {
        RemoteReplica {
            id,
            broker_epoch: -1,
            end: None,
            log_start: None,
            latest_fetch: None,
            caught_up_at: in_sync_since,
            is_idle: false,
            is_late: in_sync_since.is_none(),
            awaits_fetch: false,
            is_advancing: false,
            catching_up: None,
            fetch_offset: None,
            barred_epoch: None,
            refusals: 0,
            joined_at: Duration::ZERO,
        }
    }

    /// Notes a fetch of the follower at `now`. One that is older than another, but has arrived later, changes nothing.
    ///
    /// A fetch without a broker epoch changes nothing either. A broker of Apache Kafka sends such fetches until it has
    /// registered. Nobody knows whether the present process has sent one, or an earlier process whose records are lost.
    /// Apache Kafka counts them.
    pub(super) fn fetched(&mut self, fetch: &FollowerFetch, now: Duration) -> Result<(), FetchError> {
        if fetch.broker_epoch == -1 {
            return Ok(());
        }
        let end = fetch.position.offset;
        // The fetch comes from an earlier process of the broker, whose records may be lost (KIP-903).
        if fetch.broker_epoch < self.broker_epoch {
            return Err(FetchError::StaleBrokerEpoch);
        }
        if end > fetch.leader_end {
            return Err(FetchError::BeyondEnd);
        }
        let is_same_process = fetch.broker_epoch == self.broker_epoch;
        // A lower offset comes from an older fetch that has arrived later, for example over a connection that the
        // follower has given up. While a process follows one leader epoch, the offsets of its log only rise. A log
        // loses records when a process opens it, and where it diverges from the leader's, but a fetch from beyond such
        // a place is never noted. Apache Kafka does note lower offsets. It can, because there each fetch of a session
        // repeats the offsets of all its partitions. Here a follower that has all records tells its offsets only once.
        let has_fewer_records = self.end.is_some_and(|noted| end < noted.offset);
        if has_fewer_records && is_same_process {
            return Ok(());
        }
        // Otherwise the high watermark would wait for this process because the one before had caught up.
        if has_fewer_records {
            self.forget_catching_up();
        }
        // Under load the leader's log grows between two fetches. A follower that has all records of the time of its
        // previous fetch was caught up then.
        let caught_up_at = match self.latest_fetch {
            _ if end == fetch.leader_end => Some(now),
            Some((at, leader_end)) if end >= leader_end => Some(at),
            _ => None,
        };
        if caught_up_at.is_some() {
            self.is_late = false;
        }
        self.caught_up_at = self.caught_up_at.max(caught_up_at);
        self.is_idle = false;
        if !is_same_process {
            self.refusals = 0;
        }
        self.awaits_fetch &= now < self.joined_at + self.pause_after_refusals();
        self.is_advancing = !is_same_process || self.end.is_none_or(|noted| end > noted.offset);
        self.latest_fetch = Some((now, fetch.leader_end));
        self.broker_epoch = fetch.broker_epoch;
        self.end = Some(fetch.position);
        // A new process may begin with another log, so only the start of the same process never falls.
        self.log_start = self.log_start.filter(|_| is_same_process).max(Some(fetch.log_start));
        Ok(())
    }

    /// Notes a fetch at `offset` of a follower that is out of sync and lacks committed records.
    pub(super) fn fetched_behind(&mut self, offset: Offset, now: Duration) {
        // A follower that repeats its offset is stuck, and must not hold back compactions forever.
        if self.fetch_offset.replace(offset) != Some(offset) {
            self.catching_up = Some(now);
        }
    }

    /// Decides whether the follower is late, and whether it may become in sync. `registered_epoch` is the epoch of its
    /// broker if that is neither fenced nor about to stop.
    pub(super) fn judge(
        &mut self,
        leader_end: Offset,
        registered_epoch: Option<i64>,
        max_lag: Duration,
        now: Duration,
    ) {
        let has_all = self.end.is_some_and(|end| end.offset == leader_end);
        // An idle follower was caught up until the leader's log grew. That was after the last judgement.
        if has_all || self.is_idle {
            self.caught_up_at = Some(now);
        }
        self.is_idle = has_all;
        self.is_late = self.caught_up_at.is_none_or(|at| now.saturating_sub(at) > max_lag);
        self.is_advancing &= self.latest_fetch.is_some_and(|(at, _)| now.saturating_sub(at) <= max_lag);
        self.catching_up = self.catching_up.filter(|at| now.saturating_sub(*at) <= DELETIONS_WAIT);
        // The progress belongs to the process that has fetched. It says nothing about a later one (KIP-903).
        self.barred_epoch = Some(self.broker_epoch).filter(|epoch| registered_epoch != Some(*epoch));
    }

    /// Returns whether the follower may become in sync, as far as is known.
    pub(super) fn may_join(&self) -> bool {
        !self.awaits_fetch && self.barred_epoch != Some(self.broker_epoch)
    }

    /// Returns whether the follower still copies the log: it has caught up lately, or it gets on. While too few
    /// replicas are in sync the high watermark stands, so a follower that has stopped has all committed records, too.
    pub(super) fn is_copying(&self) -> bool {
        !self.is_late || self.is_advancing
    }

    /// Makes the follower late until it has caught up again.
    pub(super) fn forget_catching_up(&mut self) {
        (self.caught_up_at, self.latest_fetch, self.is_idle, self.is_late) = (None, None, false, true);
    }

    /// Resets the fields that decide when the follower is late, whether it may join all the same, and what compactions
    /// keep for it.
    #[cfg(feature = "search")]
    pub(super) fn forget_pace(&mut self, now: Duration) {
        self.caught_up_at = (!self.is_late).then_some(now);
        self.latest_fetch = None;
        self.is_idle = false;
        self.is_advancing = false;
        self.catching_up = None;
        self.fetch_offset = None;
        // The bar of a process that has not fetched, or no longer does, has no effect.
        self.barred_epoch = self.barred_epoch.filter(|epoch| *epoch == self.broker_epoch && self.end.is_some());
    }

    /// Gives the follower time to catch up, because it becomes in sync at `now`.
    pub(super) fn joins(&mut self, now: Duration) {
        self.caught_up_at = self.caught_up_at.max(Some(now));
        self.is_late = false;
        self.joined_at = now;
    }

    /// Notes that the controller has refused to take the follower into the ISR.
    pub(super) fn refused(&mut self) {
        self.refusals = self.refusals.saturating_add(1);
        self.awaits_fetch = true;
    }

    fn pause_after_refusals(&self) -> Duration {
        match self.refusals.checked_sub(2) {
            Some(doublings) => REFUSAL_PAUSE.saturating_mul(2_u32.saturating_pow(doublings)).min(REFUSAL_PAUSE_MAX),
            // One refusal is usual: the leader learns of a fenced follower later than the controller.
            None => Duration::ZERO,
        }
    }

    /// Returns the progress of the follower for people and metrics.
    pub(super) fn progress(&self, is_in_sync: bool) -> FollowerProgress {
        FollowerProgress {
            follower: self.id,
            end: self.end.map(|end| end.offset),
            log_start: self.log_start,
            caught_up_at: self.caught_up_at,
            is_in_sync,
        }
    }
}

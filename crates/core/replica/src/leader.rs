//! The leader of a partition in one leader epoch.

mod isr_alteration;
mod remote_replica;

use std::time::Duration;

use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, Offset, invariant};
use storage::LogPosition;

pub use isr_alteration::{IsrAlteration, IsrAlterationOutcome};
use remote_replica::RemoteReplica;
pub use remote_replica::{FetchError, FollowerFetch, FollowerProgress};

/// The state of a partition in the cluster metadata.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionState {
    /// The leader epoch, which rises with each election.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch, which rises with each change of the partition.
    pub partition_epoch: i32,
    /// The brokers that have replicas of the partition.
    pub replicas: Vec<BrokerId>,
    /// The members of `replicas` that a reassignment adds (KIP-455).
    pub adding: Vec<BrokerId>,
    /// The brokers whose replicas are in sync.
    pub isr: Vec<BrokerId>,
}

impl From<&metadata::Partition> for PartitionState {
    fn from(partition: &metadata::Partition) -> PartitionState {
        PartitionState {
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            replicas: partition.replicas.to_vec(),
            adding: partition.adding_replicas().to_vec(),
            isr: partition.isr.to_vec(),
        }
    }
}

/// The rule for the number of replicas that must be in sync before records are committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MinIsr {
    /// The topic's `min.insync.replicas`.
    pub configured: usize,
    /// `true` if the replicas that a reassignment adds don't raise the number.
    pub exempts_adding: bool,
}

/// The leader of a partition in one leader epoch: the progress of its followers, the high watermark and the ISR.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Leader {
    own: BrokerId,
    term: PartitionState,
    /// The end of the log at the beginning of the leader epoch.
    epoch_start: Offset,
    high_watermark: LogPosition,
    followers: Vec<RemoteReplica>,
    request: Option<PendingIsrAlteration>,
    /// The change of the ISR that the controller has refused in this partition epoch.
    /// A late copy of the request may still pass, so the high watermark waits for the followers that it names.
    refused_request: Option<IsrAlteration>,
    resignation: LeaderResignation,
}

/// The wish of a leader that another replica leads, because its own disk is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum LeaderResignation {
    /// The leader can write.
    Unneeded,
    /// The leader can't write, and leaves the ISR as soon as its followers have all records.
    Wanted,
    /// The controller doesn't let leaders resign. Those of Apache Kafka don't.
    Refused,
}

/// A requested change of the ISR whose result is not known yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PendingIsrAlteration {
    alteration: IsrAlteration,
    /// `false` if the request must be sent again.
    is_sent: bool,
}

impl Leader {
    /// Creates the state of the new leader on the broker `own`. Its log ends at `end`, and as a follower it knew
    /// `high_watermark`.
    pub fn new(
        own: BrokerId,
        term: PartitionState,
        end: LogPosition,
        high_watermark: LogPosition,
        now: Duration,
    ) -> Leader {
        invariant!(high_watermark.offset <= end.offset, "a new leader has all records that it takes for committed");
        let followers = term.replicas.iter().filter(|id| **id != own);
        let followers = followers.map(|id| RemoteReplica::new(*id, term.isr.contains(id).then_some(now))).collect();
        Leader {
            own,
            term,
            epoch_start: end.offset,
            high_watermark,
            followers,
            request: None,
            refused_request: None,
            resignation: LeaderResignation::Unneeded,
        }
    }

    /// Returns the broker of this leader.
    pub fn own_id(&self) -> BrokerId {
        self.own
    }

    /// Returns the leader epoch in which this leader was elected.
    pub fn leader_epoch(&self) -> LeaderEpoch {
        self.term.leader_epoch
    }

    /// Applies newer metadata of the same leader epoch. An older partition epoch changes nothing.
    pub fn update(&mut self, term: PartitionState, now: Duration) {
        if term.leader_epoch != self.term.leader_epoch || term.partition_epoch < self.term.partition_epoch {
            return;
        }
        // The controller applies a request only to the partition epoch that the request names. With the same epoch, the
        // metadata say nothing about a request that is in flight.
        if term.partition_epoch > self.term.partition_epoch {
            self.request = None;
            self.refused_request = None;
        }
        self.followers.retain(|follower| term.replicas.contains(&follower.id));
        for id in term.replicas.iter().filter(|id| **id != self.own) {
            if !self.followers.iter().any(|follower| follower.id == *id) {
                self.followers.push(RemoteReplica::new(*id, None));
            }
        }
        for follower in &mut self.followers {
            if term.isr.contains(&follower.id) && !self.term.isr.contains(&follower.id) {
                follower.joins(now);
            }
        }
        self.replace_in_sync(&term.isr);
        self.term = term;
        debug_assert!(self.followers.iter().all(|one| one.id != self.own && self.term.replicas.contains(&one.id)));
    }

    /// Notes the progress of a follower. Call [`Leader::high_watermark`] and [`Leader::wants_alteration`] afterwards.
    ///
    /// # Errors
    /// The fetch doesn't count, and has changed nothing.
    pub fn fetched(&mut self, fetch: &FollowerFetch, now: Duration) -> Result<(), FetchError> {
        let follower = self.followers.iter_mut().find(|follower| follower.id == fetch.follower);
        let follower = follower.ok_or(FetchError::UnknownFollower)?;
        follower.fetched(fetch, now)?;
        let (offset, committed) = (fetch.position.offset, self.high_watermark.offset.max(self.epoch_start));
        if offset < committed && !self.term.isr.contains(&follower.id) {
            follower.fetched_behind(offset, now);
        }
        Ok(())
    }

    /// Returns whether a follower that is out of sync copies the log and gets on. Compactions must then keep tombstones
    /// and markers, because the follower may have the records that they end. One that is gone holds nothing back.
    pub fn has_copying_follower(&self) -> bool {
        self.followers.iter().any(|follower| follower.catching_up.is_some())
    }

    /// Returns the high watermark, below which all records are committed. It never goes back. `own_end` is the end of
    /// the own log, or its durable end if acknowledged records must be on disk. `min_in_sync` is the topic's
    /// `min.insync.replicas`.
    ///
    /// Records are committed when all replicas have them that are in sync, or will be if the controller accepts the
    /// requested change, or a late copy of a refused one. The high watermark also waits for followers that have caught
    /// up and are about to join: under load they would never reach it otherwise. It doesn't move while fewer than
    /// `min_in_sync` replicas are in sync (KIP-966).
    pub fn high_watermark(&mut self, own_end: LogPosition, min_in_sync: usize) -> LogPosition {
        // With too few replicas in sync nothing is committed. So those that have left still have all committed records
        // (KIP-966).
        let has_enough = self.term.isr.len() >= min_in_sync.min(self.term.replicas.len());
        if has_enough || planted::is(Bug::TooFewReplicasCommit) {
            let counting = self.followers.iter().filter(|follower| self.counts(follower));
            // A follower that has not fetched may have nothing.
            let ends = counting.map(|follower| follower.end.unwrap_or_default());
            let lowest = ends.fold(own_end, |lowest, end| if end.offset < lowest.offset { end } else { lowest });
            // A follower that begins to count may be behind the high watermark, which never goes back.
            if lowest.offset > self.high_watermark.offset {
                self.high_watermark = lowest;
            }
        }
        self.high_watermark
    }

    /// Returns whether the high watermark must not pass the end of `follower`.
    fn counts(&self, follower: &RemoteReplica) -> bool {
        // A follower that is being removed counts until the controller agrees, because it may still be elected.
        self.term.isr.contains(&follower.id)
            // The controller may have accepted the request already, and may then elect this follower (KIP-497).
            || self.is_proposed(follower.id) && !planted::is(Bug::ProposedFollowersDoNotCount)
            || self.refused_request.as_ref().is_some_and(|request| request.contains(follower.id))
            || !follower.is_late && follower.may_join()
    }

    fn is_proposed(&self, follower: BrokerId) -> bool {
        self.request.as_ref().is_some_and(|request| request.alteration.contains(follower))
    }

    /// Returns the end of the log at the beginning of the leader epoch. While the high watermark is below it, the
    /// latest offset is not available to clients (KIP-207).
    pub fn epoch_start(&self) -> Offset {
        self.epoch_start
    }

    /// Returns whether a follower is ready to become in sync, so that [`Leader::alteration`] should be called soon.
    pub fn wants_alteration(&self) -> bool {
        self.request.is_none() && self.isr_candidate().is_some()
    }

    /// Returns whether `follower` must fetch again before it may become in sync, even if it has all records. In a
    /// fetch session (KIP-227), the caller then takes its next request for a fetch of this partition, too.
    pub fn awaits_fetch(&self, follower: BrokerId) -> bool {
        self.followers.iter().any(|one| one.id == follower && one.awaits_fetch)
    }

    /// Returns whether [`Leader::awaits_fetch`] for any follower.
    pub fn awaits_fetches(&self) -> bool {
        self.followers.iter().any(|follower| follower.awaits_fetch)
    }

    /// Notes that the result of a request that is in flight will not reach this leader, so it is sent again.
    pub fn repeat_request(&mut self) {
        if let Some(request) = &mut self.request {
            request.is_sent = false;
        }
    }

    /// Notes whether the disk of this leader is full. While it is, another replica should lead.
    pub fn set_full(&mut self, is_full: bool) {
        self.resignation = match (is_full, self.resignation) {
            (_, LeaderResignation::Refused) => LeaderResignation::Refused,
            (true, _) => LeaderResignation::Wanted,
            (false, _) => LeaderResignation::Unneeded,
        };
    }

    /// Lets the follower `stuck`, which has stopped copying, leave the ISR with the next [`Leader::alteration`], unless
    /// fewer than `min_in_sync` replicas would stay. Returns whether it will leave.
    pub fn give_up_on(&mut self, stuck: BrokerId, min_in_sync: usize) -> bool {
        let stays = |one: &&RemoteReplica| one.id != stuck && !one.is_late && self.term.isr.contains(&one.id);
        let can_be_spared = 1 + self.followers.iter().filter(stays).count() >= min_in_sync;
        let leaves = |one: &&mut RemoteReplica| can_be_spared && one.id == stuck && !one.is_late;
        self.followers.iter_mut().find(leaves).map(RemoteReplica::forget_catching_up).is_some()
    }

    /// Returns the change of the ISR that the caller must request from the controller now. At most one is in flight.
    /// Pass its result to [`Leader::altered`]. The high watermark may rise afterwards, because late followers no longer
    /// count.
    ///
    /// `own_end` is the end of the own log. `may_join` returns the registered epoch of a broker that is neither fenced
    /// nor about to stop, and `None` for others. `max_lag` is `replica.lag.time.max.ms`.
    pub fn alteration(
        &mut self,
        own_end: Offset,
        may_join: &dyn Fn(BrokerId) -> Option<i64>,
        max_lag: Duration,
        now: Duration,
    ) -> Option<IsrAlteration> {
        for follower in &mut self.followers {
            follower.judge(own_end, may_join(follower.id), max_lag, now);
        }
        // One request at a time: each names the partition epoch that the one before would change.
        if let Some(request) = &mut self.request {
            let is_sent = std::mem::replace(&mut request.is_sent, true);
            return (!is_sent).then(|| request.alteration.clone());
        }
        let alteration = match self.refused_request {
            Some(_) => self.alteration_to_raise_epoch(),
            None => self.wanted_alteration(own_end, may_join, now)?,
        };
        self.request = Some(PendingIsrAlteration { alteration: alteration.clone(), is_sent: true });
        Some(alteration)
    }

    /// Returns a request for the present ISR, which only raises the partition epoch and so outdates all earlier ones.
    ///
    /// The members are in another order, because the controllers of Apache Kafka and of 0.41.0 store nothing for the
    /// same list. They need no broker epochs: a member that has restarted has changed the partition epoch.
    fn alteration_to_raise_epoch(&self) -> IsrAlteration {
        IsrAlteration {
            leader_epoch: self.term.leader_epoch,
            partition_epoch: self.term.partition_epoch,
            isr: self.term.isr.iter().rev().map(|id| (*id, -1)).collect(),
        }
    }

    /// Returns the change of the ISR that the state of the replicas calls for; `None` if the ISR is right.
    fn wanted_alteration(
        &mut self,
        own_end: Offset,
        may_join: &dyn Fn(BrokerId) -> Option<i64>,
        now: Duration,
    ) -> Option<IsrAlteration> {
        // Late followers leave before others join, because they hold back the high watermark.
        let isr = self.successors(own_end).or_else(|| self.without_late()).or_else(|| self.with_isr_candidate(now))?;
        let epoch_of = |id| match self.followers.iter().find(|follower| follower.id == id) {
            Some(follower) => follower.broker_epoch,
            None => may_join(id).unwrap_or(-1),
        };
        let alteration = IsrAlteration {
            leader_epoch: self.term.leader_epoch,
            partition_epoch: self.term.partition_epoch,
            isr: isr.into_iter().map(|id| (id, epoch_of(id))).collect(),
        };
        invariant!(
            !alteration.isr.is_empty()
                && alteration.isr.iter().all(|(id, _)| self.term.replicas.contains(id) || self.term.isr.contains(id)),
            "an ISR consists of replicas: {alteration:?}"
        );
        invariant!(
            alteration.isr.iter().filter(|(id, _)| !self.term.isr.contains(id)).count() <= 1,
            "followers join one at a time: {alteration:?}"
        );
        Some(alteration)
    }

    /// Applies the result of a request to change the ISR. The result of an older request changes nothing.
    pub fn altered(&mut self, alteration: &IsrAlteration, outcome: IsrAlterationOutcome) {
        let Some(request) = self.request.as_mut().filter(|request| request.alteration == *alteration) else { return };
        match outcome {
            // The metadata may have overtaken the response, and an older set must not replace a newer one.
            IsrAlterationOutcome::Accepted { isr, partition_epoch } if partition_epoch >= self.term.partition_epoch => {
                self.request = None;
                // The partition epoch has risen, unless the ISR has one member and the controller can't raise it for
                // that. Counting on would then stop the high watermark until the follower returns.
                self.refused_request = None;
                self.replace_in_sync(&isr);
                // The controller may have ended the reassignment with this change, and counts all replicas then.
                if self.term.adding.iter().all(|id| isr.contains(id)) {
                    self.term.adding.clear();
                }
                self.term = PartitionState { partition_epoch, isr, ..self.term.clone() };
            }
            IsrAlterationOutcome::NotApplied => self.refused(alteration),
            // An earlier copy of the request may have been applied. Its replicas count until the metadata tell the
            // result.
            IsrAlterationOutcome::Accepted { .. } | IsrAlterationOutcome::Unknown => {}
            IsrAlterationOutcome::Retry => request.is_sent = false,
        }
    }

    /// Notes that the controller has refused `alteration`. That holds only for the present, and raises no epoch.
    fn refused(&mut self, alteration: &IsrAlteration) {
        self.request = None;

        let resigns = !alteration.contains(self.own);
        if resigns {
            self.resignation = LeaderResignation::Refused;
        }
        let mut followers = self.followers.iter_mut();
        let joining =
            followers.find(|follower| alteration.contains(follower.id) && !self.term.isr.contains(&follower.id));
        // A request that only removes followers does no harm if it passes later.
        if (resigns || joining.is_some()) && !planted::is(Bug::RefusedIsrChangesAreForgotten) {
            self.refused_request = Some(alteration.clone());
        }
        if let Some(follower) = joining {
            follower.refused();
        }
    }

    /// Returns the replicas that are in sync, the leader among them, as the controller has committed them.
    pub fn in_sync(&self) -> &[BrokerId] {
        &self.term.isr
    }

    /// Returns the number of replicas that must be in sync for this leader to commit records. As in Apache Kafka,
    /// `min.insync.replicas` never demands more replicas than there are.
    pub fn required_in_sync(&self, min_isr: MinIsr) -> usize {
        let replicas = if min_isr.exempts_adding {
            self.term.replicas.len().saturating_sub(self.term.adding.len()).max(1)
        } else {
            self.followers.len() + 1
        };
        replicas.min(min_isr.configured)
    }

    /// Returns the progress of each follower.
    pub fn followers(&self) -> impl Iterator<Item = FollowerProgress> {
        self.followers.iter().map(|follower| follower.progress(self.term.isr.contains(&follower.id)))
    }

    /// Forgets when and how fast the followers have fetched, but not whether they are late.
    #[cfg(feature = "search")]
    pub fn forget_pace(&mut self, now: Duration) {
        for follower in &mut self.followers {
            follower.forget_pace(now);
        }
    }

    /// Notes that now the replicas in `isr` are in sync. Those that leave hold nothing back until they have caught
    /// up again, and don't return without a new fetch.
    fn replace_in_sync(&mut self, isr: &[BrokerId]) {
        let has_shrunk = isr.len() < self.term.isr.len();
        for follower in &mut self.followers {
            // The controller takes a follower with a slow disk as soon as the partition needs it.
            if has_shrunk || isr.contains(&follower.id) {
                follower.refusals = 0;
            }
            if self.term.isr.contains(&follower.id) && !isr.contains(&follower.id) {
                (follower.is_late, follower.awaits_fetch) = (true, true);
            }
            if isr.contains(&follower.id) {
                (follower.awaits_fetch, follower.catching_up) = (false, None);
            }
        }
    }

    /// Returns the ISR without this leader, if it wants to resign. Waits for the followers that are not late, so that
    /// no record is lost that a producer with `acks=1` takes for safe.
    fn successors(&self, own_end: Offset) -> Option<Vec<BrokerId>> {
        let in_sync = |follower: &&RemoteReplica| self.term.isr.contains(&follower.id) && !follower.is_late;
        let successors: Vec<&RemoteReplica> = self.followers.iter().filter(in_sync).collect();
        let have_all = successors.iter().all(|follower| follower.end.is_some_and(|end| end.offset >= own_end));
        let can_resign = self.resignation == LeaderResignation::Wanted && have_all && !successors.is_empty();
        can_resign.then(|| successors.iter().map(|follower| follower.id).collect())
    }

    /// Returns the ISR without the followers that are late; `None` if there are none.
    fn without_late(&self) -> Option<Vec<BrokerId>> {
        let is_late = |id: BrokerId| self.followers.iter().any(|follower| follower.id == id && follower.is_late);
        let isr: Vec<BrokerId> = self.term.isr.iter().copied().filter(|id| !is_late(*id)).collect();
        (isr.len() < self.term.isr.len()).then_some(isr)
    }

    /// Returns the ISR with one more follower; `None` if no follower is ready.
    fn with_isr_candidate(&mut self, now: Duration) -> Option<Vec<BrokerId>> {
        let id = self.isr_candidate()?;
        // The follower gets the full time to lag from now on, or it could be removed as soon as it has joined.
        self.followers.iter_mut().find(|follower| follower.id == id)?.joins(now);
        Some(self.term.isr.iter().copied().chain([id]).collect())
    }

    /// Returns the follower that is the next one to become in sync; `None` if no follower is ready.
    ///
    /// A follower needs all records below the high watermark, and below the start of the leader epoch: some of these
    /// may be committed although the new leader doesn't know that yet. The controller may refuse one follower again and
    /// again. The others then take turns with it.
    fn isr_candidate(&self) -> Option<BrokerId> {
        let needed = self.high_watermark.offset.max(self.epoch_start);
        let is_ready = |follower: &&RemoteReplica| {
            !self.term.isr.contains(&follower.id)
                && (follower.may_join() && follower.is_copying() || planted::is(Bug::SilentFollowersRejoin))
                && follower.end.is_some_and(|end| end.offset >= needed)
        };
        self.followers.iter().filter(is_ready).min_by_key(|follower| follower.refusals).map(|follower| follower.id)
    }
}

#[cfg(test)]
mod randomized_model;
#[cfg(test)]
mod tests;

//! A replica of the model: an abstract log, and its role as the node knows it.

use std::time::Duration;

use record::{BrokerId, LeaderEpoch, Offset};
use storage::LogPosition;

use super::controller::ModelMetadata;
use super::safety_rules::SafetyRule;
use crate::divergence::truncation_offset;
use crate::leader::{Leader, PendingIsrAlteration};
use crate::{EpochEnd, FollowerFetch, IsrAlteration, LogComparison, compare_logs};

/// A record with its leader epoch. Its offset is its index in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ModelRecord {
    pub(super) epoch: LeaderEpoch,
    pub(super) value: u32,
}

#[derive(Clone, Debug)]
pub(super) struct Fetch {
    pub(super) from: BrokerId,
    /// The number of the request, which the response repeats.
    number: u32,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) broker_epoch: i64,
    /// The epoch of the last record, and the end of the log.
    pub(super) fetched: EpochEnd,
}

#[derive(Clone, Debug)]
pub(super) struct FetchResponse {
    number: u32,
    records: Vec<ModelRecord>,
    diverging: Option<EpochEnd>,
    high_watermark: usize,
}

#[derive(Debug)]
pub(super) struct ModelReplica {
    pub(super) id: BrokerId,
    pub(super) log: Vec<ModelRecord>,
    /// The number of records on disk.
    pub(super) synced: usize,
    pub(super) high_watermark: usize,
    pub(super) is_running: bool,
    /// `true` if the last process shut down gracefully.
    pub(super) is_clean: bool,
    /// The epoch of the running process.
    pub(super) broker_epoch: i64,
    /// The number of the metadata that the node has applied last.
    pub(super) applied: usize,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) leader: Option<Leader>,
    /// The number of the latest fetch. The node takes no response to an earlier one.
    pub(super) fetches: u32,
    /// The request to the controller whose answer the node waits for.
    pub(super) request: Option<IsrAlteration>,
    broken: Option<SafetyRule>,
}

impl ModelReplica {
    pub(super) fn new(id: BrokerId, broken: Option<SafetyRule>) -> ModelReplica {
        ModelReplica {
            id,
            log: Vec::new(),
            synced: 0,
            high_watermark: 0,
            is_running: true,
            is_clean: false,
            broker_epoch: 0,
            applied: 0,
            leader_epoch: LeaderEpoch::NONE,
            leader: None,
            fetches: 0,
            request: None,
            broken,
        }
    }

    pub(super) fn apply(&mut self, number: usize, metadata: &ModelMetadata, now: Duration) {
        self.applied = number;
        let term = metadata.term.clone();
        if term.leader_epoch == self.leader_epoch {
            if let Some(leader) = &mut self.leader {
                if self.broken == Some(SafetyRule::GreaterPartitionEpochWins) {
                    leader.term.partition_epoch = term.partition_epoch;
                }
                leader.update(term, now);
            }
            return;
        }
        self.leader_epoch = term.leader_epoch;
        self.fetches += 1;
        if self.broken == Some(SafetyRule::EpochsDecideTruncation) && metadata.leader != Some(self.id) {
            self.truncate(self.high_watermark);
        }
        self.leader = (metadata.leader == Some(self.id))
            .then(|| Leader::new(self.id, term, position(self.log.len()), position(self.high_watermark), now));
    }

    /// Raises the high watermark of the leader.
    pub(super) fn commit(&mut self, min_in_sync: usize) {
        let Some(leader) = &mut self.leader else { return };
        let end = position(self.log.len());
        let committed = match self.broken {
            Some(SafetyRule::TooFewCommitNothing) => leader.high_watermark(end, 0),
            Some(SafetyRule::RequestedReplicasCount) => {
                let request = leader.request.take();
                let followers = leader.followers.clone();
                leader.followers.iter_mut().for_each(|follower| follower.is_late = true);
                let committed = leader.high_watermark(end, min_in_sync);
                (leader.request, leader.followers) = (request, followers);
                committed
            }
            Some(SafetyRule::RemovedReplicasCountUntilTheAnswer) => {
                let isr = leader.term.isr.clone();
                if let Some(PendingIsrAlteration { alteration, .. }) = &leader.request {
                    leader.term.isr = alteration.isr.iter().map(|(id, _)| *id).collect();
                }
                let committed = leader.high_watermark(end, min_in_sync);
                leader.term.isr = isr;
                committed
            }
            _ => leader.high_watermark(end, min_in_sync),
        };
        self.high_watermark = committed.offset.0 as usize;
    }

    /// Returns the request for another ISR, if the leader wants one.
    pub(super) fn alteration(
        &mut self,
        metadata: &ModelMetadata,
        max_lag: Duration,
        now: Duration,
    ) -> Option<IsrAlteration> {
        let leader = self.leader.as_mut()?;
        let (high_watermark, epoch_start) = (leader.high_watermark, leader.epoch_start);
        match self.broken {
            Some(SafetyRule::JoiningFollowersHaveCommittedRecords) => leader.high_watermark = position(0),
            Some(SafetyRule::JoiningFollowersHaveOlderEpochs) => leader.epoch_start = Offset(0),
            _ => {}
        }
        let end = Offset(self.log.len() as i64);
        let alteration = leader.alteration(end, &|id| metadata.active(id), max_lag, now);
        (leader.high_watermark, leader.epoch_start) = (high_watermark, epoch_start);
        self.request.clone_from(&alteration);
        alteration
    }

    /// Returns the next fetch, if the node follows a leader.
    pub(super) fn fetch(&mut self) -> Option<Fetch> {
        self.fetches += 1;
        let ModelReplica { id, fetches: number, leader_epoch, broker_epoch, .. } = *self;
        let fetched = latest(&self.log);
        let follows = self.is_running && self.leader.is_none();
        follows.then_some(Fetch { from: id, number, leader_epoch, broker_epoch, fetched })
    }

    /// Serves a follower. `registered` is the present epoch of its broker.
    pub(super) fn serve(&mut self, fetch: &Fetch, registered: i64, now: Duration) -> Option<FetchResponse> {
        let leader = self.leader.as_mut().filter(|_| self.is_running)?;
        if fetch.leader_epoch != self.leader_epoch && self.broken != Some(SafetyRule::FetchesBelongToOneEpoch) {
            return None;
        }
        let (from, end) = (fetch.fetched.end.0 as usize, self.log.len());
        let own = end_of_epoch(&self.log, fetch.fetched.epoch).unwrap_or_else(|| latest(&self.log));
        // Without records, the leader only knows where its log ends.
        let own = if own.epoch == LeaderEpoch::NONE { EpochEnd { end: own.end, ..fetch.fetched } } else { own };
        // Before KIP-279, a leader told only where the follower's epoch ends, whether it had that epoch or not.
        let is_old = self.broken == Some(SafetyRule::EarlierEpochsAreCompared);
        let lacks_all_later = latest(&self.log).epoch < fetch.fetched.epoch;
        let own = if is_old && !lacks_all_later { EpochEnd { epoch: fetch.fetched.epoch, ..own } } else { own };
        let diverging = match compare_logs(fetch.fetched, Some(own), Offset(0)) {
            LogComparison::Agree => None,
            LogComparison::Diverge(diverging) => Some(diverging),
            LogComparison::OutOfRange => return None,
        };
        let mut records = Vec::new();
        if diverging.is_none() {
            let is_broken = self.broken == Some(SafetyRule::StaleBrokersAreIgnored);
            let fetch = FollowerFetch {
                follower: fetch.from,
                broker_epoch: if is_broken { registered } else { fetch.broker_epoch },
                position: position(from),
                log_start: Offset(0),
                leader_end: Offset(end as i64),
            };
            leader.fetched(&fetch, now).ok()?;
            records = self.log[from..end.min(from + 3)].to_vec();
        }
        Some(FetchResponse { number: fetch.number, records, diverging, high_watermark: self.high_watermark })
    }

    /// Appends fetched records, or truncates the log.
    pub(super) fn receive(&mut self, fetched: FetchResponse) {
        if fetched.number != self.fetches {
            return;
        }
        self.fetches += 1;
        if let Some(diverging) = fetched.diverging {
            let own = end_of_epoch(&self.log, diverging.epoch);
            self.truncate(truncation_offset(diverging, own, position(self.log.len()).offset).0 as usize);
            return;
        }
        self.log.extend(fetched.records);
        self.high_watermark = fetched.high_watermark.min(self.log.len());
    }

    /// Removes the records from `end` on.
    pub(super) fn truncate(&mut self, end: usize) {
        self.log.truncate(end);
        self.synced = self.synced.min(end);
        self.high_watermark = self.high_watermark.min(end);
    }
}

fn position(offset: usize) -> LogPosition {
    LogPosition { offset: Offset(offset as i64), ..LogPosition::default() }
}

fn latest(log: &[ModelRecord]) -> EpochEnd {
    let epoch = log.last().map_or(LeaderEpoch::NONE, |record| record.epoch);
    EpochEnd { epoch, end: Offset(log.len() as i64) }
}

/// Returns the end of the largest epoch up to `epoch`, as `storage::Log::end_of_epoch` does.
fn end_of_epoch(log: &[ModelRecord], epoch: LeaderEpoch) -> Option<EpochEnd> {
    let after = log.partition_point(|record| record.epoch <= epoch);
    let floor = log[..after].last().map(|record| record.epoch);
    let end = Offset(after as i64);
    match after == log.len() {
        true => floor.filter(|floor| *floor == epoch).map(|epoch| EpochEnd { epoch, end }),
        false => Some(EpochEnd { epoch: floor.unwrap_or(epoch), end }),
    }
}

//! The share session with one leader: its epoch, its partitions, the records that it holds, and its next request.
//!
//! A session has one request under way at a time, because each carries the next epoch. The broker releases the records
//! of a session when its connection ends, so an error of a whole request ends the session and all its locks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use record::BrokerId;
use tokio::time::Instant;

use super::decode::Acquired;
use super::held_records::{HeldRecords, PartitionAcknowledgements};
use super::leaders::NamedPartitions;
use super::record::PartitionId;
use crate::Refusal;

/// The epoch of the request that opens a share session.
const OPENS: i32 = 0;
/// The epoch of the request that closes a share session.
const CLOSES: i32 = -1;

/// One request of a share session.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SessionRequest {
    pub(super) leader: BrokerId,
    pub(super) epoch: i32,
    pub(super) purpose: Purpose,
    /// Sorted by partition.
    pub(super) acknowledgements: Vec<PartitionAcknowledgements>,
}

/// The job of a request. All but `Fetch` are ShareAcknowledge requests.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Fetch(FetchPlan),
    Acknowledge,
    Renew,
    Close,
}

/// The longest wait of a fetch, and the number of records that it acquires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FetchLimits {
    pub(super) wait: Duration,
    pub(super) records: u32,
}

/// The partitions of a ShareFetch request.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FetchPlan {
    pub(super) limits: FetchLimits,
    /// All partitions of the session, including those that the request does not name.
    pub(super) partitions: NamedPartitions,
    pub(super) added: Vec<PartitionId>,
    pub(super) forgotten: Vec<PartitionId>,
}

/// The content of the response to a [`SessionRequest`] that has no error as a whole.
#[derive(Debug, Default)]
pub(super) struct SessionResponse {
    pub(super) lock_duration: Duration,
    /// The delivery count from which a released record is dropped; `None` with dead letters, or if that is unknown.
    pub(super) dropping_delivery_count: Option<i16>,
    pub(super) acknowledged: BTreeMap<PartitionId, Result<(), Refusal>>,
    /// In the order of the response. Partitions without news may be missing.
    pub(super) fetched: Vec<(PartitionId, Result<Acquired, Refusal>)>,
}

/// The needs of the consumer, from which a session chooses its next request.
#[derive(Debug)]
pub(super) enum Demand {
    /// The caller asks for records from these partitions.
    Records(NamedPartitions, FetchLimits),
    /// No records are needed from this leader now.
    Nothing,
    /// The leader has no assigned partition, so the session ends when it holds no records.
    Unassigned,
    /// The consumer is being closed.
    Close,
}

/// The client's side of one share session.
#[derive(Default)]
pub(super) struct ShareSession {
    /// The epoch of the next request.
    epoch: i32,
    /// The partitions that the broker has in the session.
    partitions: BTreeSet<PartitionId>,
    /// The partitions that have failed in the last fetch. The next one names them, so that it hears of lasting damage.
    pub(super) failed: BTreeSet<PartitionId>,
    pub(super) held: BTreeMap<PartitionId, HeldRecords>,
    /// The time at which unsent acknowledgements no longer wait for a fetch.
    send_at: Option<Instant>,
    pub(super) under_way: Option<Arc<SessionRequest>>,
}

impl ShareSession {
    /// Has the unsent acknowledgements leave at `latest` or earlier. Returns whether that is earlier than before.
    pub(super) fn send_by(&mut self, latest: Instant) -> bool {
        let is_earlier = self.send_at.is_none_or(|send_at| latest < send_at);
        if is_earlier {
            self.send_at = Some(latest);
        }
        is_earlier
    }

    /// Returns the time at which acknowledgements must leave; `None` while a request is under way.
    pub(super) fn next_send(&self) -> Option<Instant> {
        self.send_at.filter(|_| self.under_way.is_none())
    }

    /// Returns the request to send now, and counts it as under way.
    pub(super) fn next_request(
        &mut self,
        leader: BrokerId,
        demand: Demand,
        now: Instant,
    ) -> Option<Arc<SessionRequest>> {
        if self.under_way.is_some() {
            return None;
        }
        let (purpose, acknowledgements) = self.choose(demand, now)?;
        let epoch = if purpose == Purpose::Close { CLOSES } else { self.epoch };
        self.epoch = self.epoch.checked_add(1).unwrap_or(OPENS + 1);
        self.under_way = Some(Arc::new(SessionRequest { leader, epoch, purpose, acknowledgements }));
        self.under_way.clone()
    }

    fn choose(&mut self, demand: Demand, now: Instant) -> Option<(Purpose, Vec<PartitionAcknowledgements>)> {
        if self.held.values().any(HeldRecords::has_renewals) {
            return Some((Purpose::Renew, self.held.values_mut().filter_map(HeldRecords::take_renewals).collect()));
        }
        let unsent: Vec<PartitionId> = self.held.iter().filter(|(_, it)| it.has_unsent()).map(|(id, _)| *id).collect();
        if unsent.is_empty() {
            self.send_at = None;
        }
        match demand {
            // A fetch adds each partition that it names to the session, so it can't carry those of other partitions.
            Demand::Records(partitions, limits) if unsent.iter().all(|id| partitions.contains_key(id)) => {
                Some((Purpose::Fetch(self.plan_fetch(partitions, limits)), self.take_unsent()))
            }
            Demand::Nothing if self.send_at.is_none_or(|send_at| now < send_at) => None,
            Demand::Close if unsent.is_empty() => Some((Purpose::Close, self.release_forgotten(now))),
            Demand::Unassigned if unsent.is_empty() => {
                self.expire(now);
                self.held.is_empty().then(|| (Purpose::Close, Vec::new()))
            }
            _ => Some((Purpose::Acknowledge, self.take_unsent())),
        }
    }

    fn plan_fetch(&mut self, partitions: NamedPartitions, limits: FetchLimits) -> FetchPlan {
        let wanted: BTreeSet<PartitionId> = partitions.keys().copied().collect();
        let added =
            wanted.iter().filter(|id| !self.partitions.contains(id) || self.failed.contains(id)).copied().collect();
        let forgotten = self.partitions.difference(&wanted).copied().collect();
        self.partitions = wanted;
        FetchPlan { limits, partitions, added, forgotten }
    }

    fn take_unsent(&mut self) -> Vec<PartitionAcknowledgements> {
        self.send_at = None;
        self.held.values_mut().filter_map(HeldRecords::take_unsent).collect()
    }

    /// Returns releases for the records of partitions that have left the session. At the end of a session, Kafka
    /// releases only the records of the partitions in it.
    fn release_forgotten(&mut self, now: Instant) -> Vec<PartitionAcknowledgements> {
        self.expire(now);
        let forgotten = self.held.iter_mut().filter(|(id, _)| !self.partitions.contains(id));
        forgotten.filter_map(|(_, held)| held.take_releases()).collect()
    }

    /// Forgets expired locks, and partitions of which nothing is held.
    pub(super) fn expire(&mut self, now: Instant) {
        self.held.retain(|_, held| {
            held.expire(now);
            !held.is_empty()
        });
    }

    /// Returns the partitions with an acknowledgement of the caller that has no result yet, each with its topic.
    pub(super) fn unsettled(&self) -> impl Iterator<Item = (PartitionId, &str)> {
        let sent = self.under_way.iter().flat_map(|request| &request.acknowledgements).filter(|sent| sent.by_caller);
        let unsent = self.held.iter().filter(|(_, held)| held.owes_result());
        sent.map(|sent| (sent.id, &*sent.topic)).chain(unsent.map(|(id, held)| (*id, &*held.topic)))
    }
}

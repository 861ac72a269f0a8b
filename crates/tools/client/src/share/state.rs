//! The state of a share consumer: which requests it sends next, and what their responses change. No I/O.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use record::{BrokerId, TopicId};
use tokio::time::Instant;

use super::config::ShareConfig;
use super::decode::Acquired;
use super::held_records::{AcknowledgedRange, HeldRecords, RecordLock};
use super::leaders::{Leaders, NamedPartitions, Pause};
use super::record::{Acknowledgement, PartitionId, ShareRecord};
use super::session::{Demand, FetchLimits, FetchPlan, Purpose, SessionRequest, SessionResponse, ShareSession};
use crate::{ErrorCode, GroupError, Outcomes, PollError, Refusal, RequestError, Topic, TopicPartition};

/// The longest time that an acknowledgement waits for a fetch to carry it.
const LINGER: Duration = Duration::from_millis(100);
/// The longest wait for records at one of several leaders that are asked in turn. Records at the others wait meanwhile.
const WAIT_IN_TURN: Duration = Duration::from_millis(100);

/// The state that the caller of a share consumer and its tasks share.
pub(super) struct ShareState {
    max_wait: Duration,
    pub(super) max_records: u32,
    strict_limit: bool,
    pub(super) topics: BTreeSet<String>,
    pub(super) leaders: Leaders,
    sessions: BTreeMap<BrokerId, ShareSession>,
    /// The acquired records that the caller has not taken yet.
    arrived: VecDeque<ShareRecord>,
    /// The number of fetches that got a response.
    fetches: u64,
    /// The leader that got the last fetch, and the number of fetches without records since the last one with some.
    last_asked: Option<BrokerId>,
    empty_fetches: usize,
    /// The results of the caller's acknowledgements since the last commit. The first error of a partition stays.
    results: BTreeMap<TopicPartition, Result<(), Refusal>>,
    /// An error that the caller gets once, after the records that have arrived.
    error: Option<PollError>,
    /// The reason why the member cannot stay in its group.
    pub(super) failed: Option<Arc<RequestError>>,
    /// `true` if records are to be fetched. It outlasts a cancelled call by one fetch, so that short calls get records.
    is_asked: bool,
    /// `true` while the caller waits for records.
    pub(super) is_waiting: bool,
    /// The number of calls so far, which shows that the caller is alive.
    pub(super) calls: u64,
    pub(super) is_closing: bool,
    /// `true` if there may be a request to send that the session task does not know of.
    pub(super) has_new_work: bool,
}

impl ShareState {
    pub(super) fn new(config: &ShareConfig, metadata_max_age: Duration) -> ShareState {
        ShareState {
            max_wait: config.max_wait,
            max_records: config.max_records,
            strict_limit: config.strict_limit,
            topics: BTreeSet::new(),
            leaders: Leaders::new(config.retry_timeout, metadata_max_age),
            sessions: BTreeMap::new(),
            arrived: VecDeque::new(),
            fetches: 0,
            last_asked: None,
            empty_fetches: 0,
            results: BTreeMap::new(),
            error: None,
            failed: None,
            is_asked: false,
            is_waiting: false,
            calls: 0,
            is_closing: false,
            has_new_work: false,
        }
    }

    pub(super) fn subscribe(&mut self, topics: BTreeSet<String>, now: Instant) {
        self.topics = topics;
        self.calls += 1;
        self.release_unsubscribed(now);
    }

    /// Releases the arrived records of topics to which the member no longer subscribes.
    fn release_unsubscribed(&mut self, now: Instant) {
        for record in std::mem::take(&mut self.arrived) {
            if self.topics.contains(&*record.record.topic) {
                self.arrived.push_back(record);
            } else if let Some(held) = self.holder_of(&record, now) {
                let offset = record.record.offset;
                held.queue(AcknowledgedRange { first: offset, last: offset, kind: Some(Acknowledgement::Release) });
                self.send_by(record.leader, now);
            }
        }
    }

    /// Returns the next arrived record that is still locked. The others may be with other members by now.
    pub(super) fn take_record(&mut self, now: Instant) -> Option<ShareRecord> {
        self.calls += 1;
        loop {
            let record = self.arrived.pop_front()?;
            if self.holder_of(&record, now).is_some() {
                return Some(record);
            }
        }
    }

    /// Returns the next record or error for the caller. Without one, has records fetched.
    pub(super) fn take_or_ask(&mut self, now: Instant) -> Option<Result<ShareRecord, GroupError>> {
        if let Some(record) = self.take_record(now) {
            return Some(Ok(record));
        }
        let error = self.failed.clone().map(GroupError::Group).or_else(|| self.error.take().map(GroupError::Poll));
        if error.is_none() && !self.is_asked {
            (self.is_asked, self.has_new_work) = (true, true);
        }
        error.map(Err)
    }

    /// Returns whether [`ShareState::take_or_ask`] has something to do for a caller that waits.
    pub(super) fn has_updates(&self) -> bool {
        !self.is_asked || self.error.is_some()
    }

    /// Queues the caller's acknowledgement. Returns `false` if the record is not held. Such an acknowledgement is not
    /// sent, because the broker would refuse the others of its partition with it.
    pub(super) fn acknowledge(&mut self, record: &ShareRecord, kind: Acknowledgement, now: Instant) -> bool {
        self.calls += 1;
        let Some(held) = self.holder_of(record, now) else {
            let partition = record.partition_id().named(&record.record.topic);
            let message = format!("the consumer no longer holds the record at offset {}", record.record.offset);
            self.refuse(partition, ErrorCode::INVALID_RECORD_STATE, message);
            return false;
        };
        held.acknowledge(record.record.offset, kind);
        match kind {
            Acknowledgement::Renew => self.has_new_work = true,
            _ => self.send_by(record.leader, now + LINGER),
        }
        true
    }

    fn holder_of(&mut self, record: &ShareRecord, now: Instant) -> Option<&mut HeldRecords> {
        let held = self.sessions.get_mut(&record.leader)?.held.get_mut(&record.partition_id())?;
        held.holds(record.record.offset, record.fetch, now).then_some(held)
    }

    fn send_by(&mut self, leader: BrokerId, latest: Instant) {
        self.has_new_work |= self.sessions.get_mut(&leader).is_some_and(|session| session.send_by(latest));
    }

    /// Has all acknowledgements leave without waiting for a fetch.
    pub(super) fn send_acknowledgements(&mut self, now: Instant) {
        for session in self.sessions.values_mut() {
            session.send_by(now);
        }
    }

    /// Returns whether each acknowledgement of the caller has a result.
    pub(super) fn is_settled(&self) -> bool {
        self.sessions.values().all(|session| session.unsettled().next().is_none())
    }

    /// Returns the results since the last call. Acknowledgements without a response count as timed out.
    pub(super) fn take_results(&mut self) -> Outcomes<TopicPartition, ()> {
        let unsettled = self.sessions.values().flat_map(ShareSession::unsettled);
        for partition in unsettled.map(|(id, topic)| id.named(topic)).collect::<Vec<_>>() {
            self.refuse(partition, ErrorCode::REQUEST_TIMED_OUT, "the leader has not responded yet".to_owned());
        }
        std::mem::take(&mut self.results).into_iter().collect()
    }

    fn refuse(&mut self, partition: TopicPartition, code: ErrorCode, message: String) {
        let refusal = Refusal { subject: partition.to_string(), code, message: Some(message) };
        self.report(partition, Err(refusal));
    }

    fn report(&mut self, partition: TopicPartition, result: Result<(), Refusal>) {
        let reported = self.results.entry(partition).or_insert(Ok(()));
        if reported.is_ok() {
            *reported = result;
        }
    }

    /// Returns whether the consumer is closed and all its sessions have ended.
    pub(super) fn has_ended(&self) -> bool {
        self.is_closing && self.sessions.is_empty()
    }

    fn wants_records(&self) -> bool {
        self.is_asked && !self.is_closing
    }

    /// Returns the topics whose metadata must be requested now.
    pub(super) fn begin_lookup(&mut self, now: Instant) -> Option<Vec<TopicId>> {
        if self.wants_records() { self.leaders.begin_lookup(now) } else { None }
    }

    pub(super) fn take_lookup(&mut self, found: Result<Vec<Topic>, RequestError>, now: Instant, pause: Pause<'_>) {
        let error = self.leaders.take_lookup(found, now, pause);
        self.keep_error(error.map(PollError::Request));
    }

    fn keep_error(&mut self, error: Option<PollError>) {
        self.error = self.error.take().or(error);
    }

    /// Returns the next time at which a request is due without any other change.
    pub(super) fn next_due(&self) -> Option<Instant> {
        let lookup = self.leaders.next_lookup().filter(|_| self.wants_records());
        self.sessions.values().filter_map(ShareSession::next_send).chain(lookup).min()
    }

    /// Returns the requests to send now, at most one for each leader.
    pub(super) fn next_requests(&mut self, now: Instant) -> Vec<Arc<SessionRequest>> {
        let mut by_leader = self.leaders.by_leader(&self.topics);
        let (asked, wait) = self.leaders_to_ask(&by_leader);
        let limits = FetchLimits { wait, records: self.max_records };
        for leader in &asked {
            self.sessions.entry(*leader).or_default();
        }
        let mut requests = Vec::new();
        for (&leader, session) in &mut self.sessions {
            let demand = match by_leader.remove(&leader) {
                _ if self.is_closing => Demand::Close,
                Some(partitions) if asked.contains(&leader) => Demand::Records(partitions, limits),
                Some(_) => Demand::Nothing,
                None => Demand::Unassigned,
            };
            requests.extend(session.next_request(leader, demand, now));
        }
        self.last_asked = requests.iter().find(|it| is_fetch(it)).map(|it| it.leader).or(self.last_asked);
        requests
    }

    /// Returns the leaders that may get a fetch now, and the time for which they may wait for records.
    fn leaders_to_ask(&self, by_leader: &BTreeMap<BrokerId, NamedPartitions>) -> (Vec<BrokerId>, Duration) {
        let mut leaders = by_leader.keys().copied();
        let is_fetching = || self.sessions.values().any(|session| session.under_way.as_deref().is_some_and(is_fetch));
        if !self.wants_records() || self.strict_limit && is_fetching() {
            return (Vec::new(), Duration::ZERO);
        }
        if !self.strict_limit || by_leader.len() == 1 {
            return (leaders.collect(), self.max_wait);
        }
        // Several fetches at a time could acquire more than the limit, and releasing the rest would use up deliveries.
        let next = leaders.clone().find(|leader| Some(*leader) > self.last_asked).or_else(|| leaders.next());
        // No leader waits while another one may have records.
        let is_idle = self.empty_fetches >= by_leader.len();
        (next.into_iter().collect(), if is_idle { self.max_wait.min(WAIT_IN_TURN) } else { Duration::ZERO })
    }

    /// Takes the result of a request. Returns whether its session continues; if not, its connection must be closed.
    pub(super) fn take_response(
        &mut self,
        request: &SessionRequest,
        response: Result<SessionResponse, RequestError>,
        now: Instant,
        pause: Pause<'_>,
    ) -> bool {
        let Some(mut session) = self.sessions.remove(&request.leader) else { return false };
        self.is_asked &= self.is_waiting || !is_fetch(request);
        let mut response = match response {
            Ok(response) => response,
            Err(error) => {
                self.lose_session(request.leader, &session, error, now, pause);
                return false;
            }
        };
        session.under_way = None;
        self.take_acknowledged(&mut session, request, &mut response, now);
        match &request.purpose {
            Purpose::Close => return false,
            Purpose::Fetch(plan) => self.take_fetched((request.leader, &mut session), plan, response, now, pause),
            Purpose::Acknowledge | Purpose::Renew => {}
        }
        self.sessions.insert(request.leader, session);
        if self.arrived.iter().any(|record| !self.topics.contains(&*record.record.topic)) {
            self.release_unsubscribed(now);
        }
        true
    }

    fn lose_session(
        &mut self,
        leader: BrokerId,
        lost: &ShareSession,
        error: RequestError,
        now: Instant,
        pause: Pause<'_>,
    ) {
        let code = error.code().unwrap_or(ErrorCode::NETWORK_EXCEPTION);
        for (id, topic) in lost.unsettled() {
            self.refuse(id.named(topic), code, error.to_string());
        }
        let led = self.leaders.by_leader(&self.topics).remove(&leader).unwrap_or_default();
        let error = self.leaders.fail(&led.into_keys().collect::<Vec<_>>(), error, now, pause);
        self.keep_error(error.map(PollError::Request));
    }

    fn take_acknowledged(
        &mut self,
        session: &mut ShareSession,
        request: &SessionRequest,
        response: &mut SessionResponse,
        now: Instant,
    ) {
        for sent in &request.acknowledgements {
            let partition = sent.id.named(&sent.topic);
            let result = response.acknowledged.remove(&sent.id).unwrap_or_else(|| {
                let message = Some("the leader's response lacks the partition".to_owned());
                Err(Refusal { subject: partition.to_string(), code: ErrorCode::UNKNOWN_SERVER_ERROR, message })
            });
            match (&result, session.held.get_mut(&sent.id)) {
                (Ok(()), Some(held)) if request.purpose == Purpose::Renew => {
                    held.renewed(&sent.ranges, now + response.lock_duration);
                }
                (Err(refusal), _) => self.drop_lost_locks(session, sent.id, refusal),
                _ => {}
            }
            if sent.by_caller {
                self.report(partition, result);
            }
        }
    }

    /// Forgets the records of a partition if `refusal` means that the broker no longer has their locks.
    fn drop_lost_locks(&mut self, session: &mut ShareSession, id: PartitionId, refusal: &Refusal) {
        let has_lost = matches!(
            refusal.code,
            ErrorCode::NOT_LEADER_OR_FOLLOWER
                | ErrorCode::FENCED_LEADER_EPOCH
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::UNKNOWN_TOPIC_ID
        );
        if has_lost && let Some(held) = session.held.remove(&id).filter(HeldRecords::owes_result) {
            self.report(id.named(&held.topic), Err(refusal.clone()));
        }
    }

    fn take_fetched(
        &mut self,
        (leader, session): (BrokerId, &mut ShareSession),
        plan: &FetchPlan,
        response: SessionResponse,
        now: Instant,
        pause: Pause<'_>,
    ) {
        self.fetches += 1;
        self.empty_fetches = self.empty_fetches.saturating_add(1);
        session.expire(now);
        let mut failed = BTreeSet::new();
        for (id, fetched) in response.fetched {
            let Some(topic) = plan.partitions.get(&id) else { continue };
            match fetched {
                Ok(acquired) if acquired.ranges.is_empty() => {}
                Ok(acquired) => {
                    if !acquired.without_records.is_empty() {
                        session.send_by(now + LINGER);
                    }
                    let held = session.held.entry(id).or_insert_with(|| HeldRecords::new(id, Arc::clone(topic)));
                    self.take_acquired(
                        (leader, id, held),
                        acquired,
                        response.lock_duration,
                        response.dropping_delivery_count,
                        now,
                    );
                }
                Err(refusal) => {
                    failed.insert(id);
                    self.drop_lost_locks(session, id, &refusal);
                    let error = self.leaders.fail(&[id], refusal.into(), now, pause);
                    self.keep_error(error.map(PollError::Request));
                }
            }
        }
        plan.partitions.keys().filter(|id| !failed.contains(id)).for_each(|id| self.leaders.succeed(*id));
        session.failed = failed;
        self.is_asked &= self.arrived.is_empty();
    }

    fn take_acquired(
        &mut self,
        (leader, id, held): (BrokerId, PartitionId, &mut HeldRecords),
        acquired: Acquired,
        lock_duration: Duration,
        dropping_delivery_count: Option<i16>,
        now: Instant,
    ) {
        self.empty_fetches = 0;
        for range in &acquired.ranges {
            if held.forget_earlier(range.first..=range.last) {
                let message = "a lock had expired before its record was acknowledged".to_owned();
                self.refuse(id.named(&held.topic), ErrorCode::INVALID_RECORD_STATE, message);
            }
        }
        acquired.without_records.into_iter().for_each(|range| held.queue(range));
        let (fetch, topic_id) = (self.fetches, id.topic_id);
        for (record, delivery_count) in acquired.records {
            held.lock(record.offset, RecordLock { fetch, expires: now + lock_duration });
            let is_dropped_if_released = dropping_delivery_count.is_some_and(|count| delivery_count >= count);
            self.arrived.push_back(ShareRecord {
                record,
                delivery_count,
                lock_duration,
                is_dropped_if_released,
                leader,
                topic_id,
                fetch,
            });
        }
        let corrupt = |(offset, damage)| PollError::Corrupt { partition: id.named(&held.topic), offset, damage };
        self.keep_error(acquired.damage.map(corrupt));
    }
}

fn is_fetch(request: &SessionRequest) -> bool {
    matches!(request.purpose, Purpose::Fetch(_))
}

#[cfg(test)]
mod tests;

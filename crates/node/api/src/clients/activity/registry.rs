//! The records of a node's open connections, and of the latest closed ones.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;

use access::Principal;
use host::Clock;
use metrics::history::topic_traffic::TopicTraffic;
use parking_lot::{Mutex, MutexGuard};
use record::Timestamp;
use tokio::sync::Semaphore;

use super::record::ConnectionRecord;
use super::user_totals::UserTotals;

/// The number of closed connections of one kind that a node remembers.
pub(super) const CLOSED_MAX: usize = 256;
/// The most topics in the closed connections of one kind. With more topics, the oldest connections are forgotten.
const CLOSED_TOPICS_MAX: usize = 50_000;
/// The most topics that all open connections together count beyond the first 100 of each. One takes about 150 bytes.
pub(super) const SHARED_TOPICS_MAX: usize = 200_000;

/// The records of the connections of one node.
pub struct ConnectionRegistry {
    clock: Clock,
    /// One permit for each further topic that an open connection may count.
    pub(super) shared_topics: Arc<Semaphore>,
    /// The traffic of closed connections that the history of the node has not taken yet.
    pub(super) closed_traffic: Mutex<TopicTraffic>,
    user_totals: Mutex<UserTotals>,
    state: Mutex<RegistryState>,
}

#[derive(Default)]
struct RegistryState {
    next_id: u64,
    open: BTreeMap<u64, Arc<ConnectionRecord>>,
    /// The closed connections that have used topics. Each kind has a ring of its own, so that a client which retries a
    /// wrong password doesn't displace the writers.
    closed_with_topics: ClosedConnections,
    closed_with_errors: ClosedConnections,
    /// The connections that have failed before a request. Each check of an encrypted port is one.
    closed_without_requests: ClosedConnections,
    closed_others: ClosedConnections,
    /// The number of connections that were ever added to a ring.
    closed_count: u64,
}

/// The latest closed connections of one kind, the oldest first, each with its number of topics.
#[derive(Default)]
struct ClosedConnections {
    records: VecDeque<(Arc<ConnectionRecord>, usize)>,
    topics: usize,
}

/// The connections that a registry had at one moment.
pub(super) struct RegistrySnapshot {
    pub open: Vec<Arc<ConnectionRecord>>,
    pub closed: Vec<Arc<ConnectionRecord>>,
    /// The id of the first connection that began later.
    pub next_id: u64,
    /// The number of connections that had ended so far, without the silent ones.
    pub closed_count: u64,
}

impl ConnectionRegistry {
    /// Creates a registry without connections, whose records have the times of `clock`.
    pub fn new(clock: Clock) -> ConnectionRegistry {
        ConnectionRegistry {
            clock,
            shared_topics: Arc::new(Semaphore::new(SHARED_TOPICS_MAX)),
            closed_traffic: Mutex::default(),
            user_totals: Mutex::default(),
            state: Mutex::default(),
        }
    }

    pub(super) fn clock(&self) -> &Clock {
        &self.clock
    }

    pub(super) fn now(&self) -> Timestamp {
        Timestamp(self.clock.now_ms())
    }

    /// Creates the record of a connection that begins now.
    pub(super) fn open(&self, peer: SocketAddr, listener: usize, principal: Principal) -> Arc<ConnectionRecord> {
        let now = self.now();
        let mut state = self.lock();
        let record = Arc::new(ConnectionRecord::new(state.next_id, peer, listener, now, principal));
        state.next_id += 1;
        state.open.insert(record.id, Arc::clone(&record));
        record
    }

    /// Moves the record of a connection that has ended to the closed ones, or forgets it if its client was silent.
    pub(super) fn close(&self, record: &ConnectionRecord) {
        record.add_to_user(&self.user_totals);
        let details = record.details();
        let (is_silent, topics, has_error) =
            (record.is_silent(&details), details.topics.len(), details.last_error().is_some());
        let mut traffic = self.closed_traffic.lock();
        details.topics.iter().for_each(|topic| traffic.add(&topic.name, topic.take_traffic()));
        drop((traffic, details));
        let mut state = self.lock();
        let Some(record) = state.open.remove(&record.id).filter(|_| !is_silent) else { return };
        state.closed_count += 1;
        let ring = match (topics, has_error) {
            (1.., _) => &mut state.closed_with_topics,
            (0, true) if record.requests.value() == 0 => &mut state.closed_without_requests,
            (0, true) => &mut state.closed_with_errors,
            (0, false) => &mut state.closed_others,
        };
        ring.push(record, topics);
    }

    /// Returns the records of the connections that are open.
    pub fn open_records(&self) -> Vec<Arc<ConnectionRecord>> {
        self.lock().open.values().cloned().collect()
    }

    /// Returns the traffic of each user since the start of the node.
    pub fn user_totals(&self) -> UserTotals {
        self.open_records().iter().for_each(|record| record.add_to_user(&self.user_totals));
        self.user_totals.lock().clone()
    }

    pub(super) fn snapshot(&self) -> RegistrySnapshot {
        let state = self.lock();
        let rings = [
            &state.closed_with_topics,
            &state.closed_with_errors,
            &state.closed_without_requests,
            &state.closed_others,
        ];
        RegistrySnapshot {
            open: state.open.values().cloned().collect(),
            closed: rings.into_iter().flat_map(|ring| &ring.records).map(|(record, _)| Arc::clone(record)).collect(),
            next_id: state.next_id,
            closed_count: state.closed_count,
        }
    }

    fn lock(&self) -> MutexGuard<'_, RegistryState> {
        self.state.lock()
    }
}

impl ClosedConnections {
    fn push(&mut self, record: Arc<ConnectionRecord>, topics: usize) {
        self.records.push_back((record, topics));
        self.topics += topics;
        while self.records.len() > CLOSED_MAX || self.topics > CLOSED_TOPICS_MAX {
            self.topics -= self.records.pop_front().map_or(0, |(_, topics)| topics);
        }
    }
}

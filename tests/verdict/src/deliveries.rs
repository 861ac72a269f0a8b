//! The deliveries of records to the workers of share groups, with their acknowledgements, and the dead letters. The
//! verdict collects them in its first pass over the recorded requests and responses.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::event::{Entry, Event, Kind, MARKER, Phase, flags};
use crate::{Violation, ViolationClass};

/// The number of a partition, and an offset in it.
type RecordKey = (u32, i64);

/// One delivery of a record, as its worker knows it. The broker acquired the record between `asked_ns` and
/// `received_ns`.
pub struct Delivery {
    pub worker: u16,
    pub count: i32,
    pub asked_ns: u64,
    pub received_ns: u64,
    /// The earliest time at which the lock can expire.
    expires_ns: u64,
    /// The earliest time at which the worker can have lost the record, unless the leader epoch ended before.
    pub held_until_ns: u64,
    /// The leader epoch before the request. The broker may have served the request in a later one.
    pub epoch: i32,
    /// True if the broker served the request in `epoch`.
    is_epoch_exact: bool,
    pub acknowledgement: Option<Acknowledgement>,
}

impl Delivery {
    /// Returns true if both deliveries are known to be from one leader epoch.
    pub fn shares_epoch_with(&self, other: &Delivery) -> bool {
        self.is_epoch_exact && other.is_epoch_exact && self.epoch == other.epoch
    }
}

/// The acknowledgement of one delivery.
#[derive(Clone, Copy)]
pub struct Acknowledgement {
    /// One of [`crate::acknowledge_types`].
    pub kind: i8,
    /// The result; [`Phase::Invoke`] without a response.
    pub outcome: Phase,
    pub answered_ns: u64,
    /// True if the broker confirmed the acknowledgement while the worker must still have held the record. A
    /// confirmation alone doesn't prove that: brokers ignore acknowledgements below the group's start offset.
    pub is_by_holder: bool,
}

/// The fate of one record in its share group.
#[derive(Default)]
pub struct QueuedRecord {
    pub value: u64,
    pub deliveries: Vec<Delivery>,
    pub has_dead_letter: bool,
    /// True if a dead letter names the offset, but has no copy of the record.
    pub has_empty_dead_letter: bool,
}

/// The share session of the worker whose events are being read.
#[derive(Default)]
pub struct ShareSession {
    /// The time of the last request for records.
    asked_ns: u64,
    /// The records that the session has acquired, each with the index of its last delivery.
    acquired: HashMap<RecordKey, usize>,
    /// True if the worker has ended the session. The result of its last acknowledgements may still follow.
    is_ended: bool,
}

/// All records that workers have acquired, or that have dead letters.
#[derive(Default)]
pub struct Deliveries {
    pub records: BTreeMap<RecordKey, QueuedRecord>,
    /// The partitions whose share group has reached the end of the log, and whose dead letters were read then.
    pub drained: BTreeSet<u32>,
}

impl Deliveries {
    /// Stores what an event says about deliveries. Returns a violation if a worker acknowledges a record that it has
    /// not acquired, because that is a bug of the test's clients.
    pub fn note(&mut self, event: &Event, entries: &[Entry], session: &mut ShareSession) -> Result<(), Violation> {
        match (event.kind, event.phase) {
            (Kind::Acquire, Phase::Invoke) => {
                if session.is_ended {
                    *session = ShareSession::default();
                }
                session.asked_ns = event.time_ns;
            }
            (Kind::Acquire, Phase::Ok) => entries.iter().for_each(|entry| self.acquire(event, entry, session)),
            (Kind::Acknowledge, _) => entries.iter().try_for_each(|entry| self.acknowledge(event, entry, session))?,
            (Kind::EndSession, _) => {
                session.is_ended = true;
                for (key, index) in &session.acquired {
                    let delivery = self.delivery(*key, *index);
                    delivery.held_until_ns = delivery.held_until_ns.min(event.time_ns);
                }
            }
            (Kind::DeadLetters, Phase::Ok) => {
                self.drained.insert(event.partition);
                for entry in entries {
                    let record = self.records.entry((event.partition, entry.offset)).or_default();
                    record.has_dead_letter = true;
                    record.has_empty_dead_letter |= entry.value == MARKER;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn acquire(&mut self, event: &Event, entry: &Entry, session: &mut ShareSession) {
        let key = (event.partition, entry.offset);
        let record = self.records.entry(key).or_default();
        let expires_ns = session.asked_ns.saturating_add_signed(event.aux);
        session.acquired.insert(key, record.deliveries.len());
        record.value = entry.value;
        record.deliveries.push(Delivery {
            worker: event.client,
            count: event.sequence,
            asked_ns: session.asked_ns,
            received_ns: event.time_ns,
            expires_ns,
            held_until_ns: expires_ns,
            epoch: event.leader_epoch,
            is_epoch_exact: event.has(flags::SAME_EPOCH),
            acknowledgement: None,
        });
    }

    fn acknowledge(&mut self, event: &Event, entry: &Entry, session: &ShareSession) -> Result<(), Violation> {
        let key = (event.partition, entry.offset);
        let Some(index) = session.acquired.get(&key) else {
            let what = "a worker acknowledged a record that its session has not acquired".to_owned();
            return Err(Violation::new(ViolationClass::BadLedger, event.partition, entry.offset, entry.value, what));
        };
        let delivery = self.delivery(key, *index);
        delivery.held_until_ns = delivery.held_until_ns.min(event.time_ns);
        let is_in_time = event.has(flags::SAME_EPOCH) && event.time_ns < delivery.expires_ns;
        delivery.acknowledgement = Some(Acknowledgement {
            kind: event.aux as i8,
            outcome: event.phase,
            answered_ns: event.time_ns,
            is_by_holder: event.phase == Phase::Ok && is_in_time,
        });
        Ok(())
    }

    fn delivery(&mut self, key: RecordKey, index: usize) -> &mut Delivery {
        &mut self.records.get_mut(&key).expect("a session names only stored deliveries").deliveries[index]
    }
}

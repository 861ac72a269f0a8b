//! The transactional producers of compacted topics, and the coordinator that ends their transactions.
//!
//! A producer runs one transaction after the other in one epoch, as those without KIP-890 do. It repeats each record
//! until that is acknowledged, and the coordinator does so with each marker.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker::simulated::{MarkerAttempt, MarkerStep, PartitionKey};
use host::Rng;
use metadata::Image;
use record::{BrokerId, Offset, ProducerEpoch, ProducerId, TransactionResult};

use crate::invariants::committed_records::CommittedRecords;
use crate::invariants::violation::Violation;
use crate::network::packet::{NewRecord, RecordContent, Response, TransactionalWrite};

/// The number of keys that change all the time.
const BUSY_KEYS: u64 = 4;
/// The number of all keys. Most change seldom, so that an old value that returns stays visible.
const KEYS: u64 = 40;
/// The number of transactional producers that write to one partition at a time.
const PRODUCERS_PER_PARTITION: usize = 2;
/// The longest pause between two requests of a producer, in milliseconds.
const PAUSE_MS: u64 = 500;
/// The time after which a request without a response is sent again.
const TIMEOUT: Duration = Duration::from_millis(500);
/// The number of attempts for one record after which its transaction times out.
const ATTEMPTS_MAX: u32 = 20;

/// All transactional producers that have written so far.
#[derive(Debug, Default)]
pub(crate) struct TransactionalProducers(BTreeMap<ProducerId, Producer>);

#[derive(Debug)]
struct Producer {
    partition: PartitionKey,
    /// The sequence number of the next record.
    sequence: i32,
    /// The offsets of the acknowledged records in the open transaction.
    offsets: Vec<Offset>,
    phase: Phase,
    /// The time at which the next request is sent.
    due_at: Duration,
    /// The attempt to write a marker that is under way, with the frame that it sends next.
    marker: Option<(MarkerAttempt, Option<Vec<u8>>)>,
    /// The number of the latest request. Responses to earlier ones are dropped.
    request: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The producer sends this record until it is acknowledged.
    Writing {
        content: RecordContent,
        attempts: u32,
    },
    Ending(TransactionResult),
    /// The coordinator aborts the open transaction in a new epoch, which fences the producer.
    Fencing,
    Fenced,
}

/// The next request of a producer or its coordinator.
pub(crate) enum TransactionRequest {
    Produce(NewRecord),
    /// A frame of the coordinator for this leader.
    Marker(BrokerId, Vec<u8>),
}

/// Returns a random value or tombstone for a compacted topic.
pub(crate) fn keyed_record(rng: &Rng, transaction: Option<TransactionalWrite>) -> RecordContent {
    let key = rng.below(if rng.below(2) == 0 { BUSY_KEYS } else { KEYS }) as u8;
    let value = (rng.below(3) > 0).then(|| rng.below(1_000_000));
    RecordContent::Keyed { key, value, transaction }
}

impl TransactionalProducers {
    /// Starts another producer for `partition`, unless that has enough.
    pub(crate) fn start(&mut self, rng: &Rng, partition: PartitionKey, now: Duration) {
        let running = self.0.values().filter(|producer| producer.partition == partition && producer.is_running());
        if running.count() >= PRODUCERS_PER_PARTITION {
            return;
        }
        let id = ProducerId(self.0.len() as i64 + 1);
        let phase = Phase::writing(rng, id, 0);
        let producer =
            Producer { partition, sequence: 0, offsets: Vec::new(), phase, due_at: now, marker: None, request: 0 };
        self.0.insert(id, producer);
    }

    /// Returns the request that has been due for the longest time, with its producer. It gets the number `request`.
    pub(crate) fn next(
        &mut self,
        image: &Arc<Image>,
        now: Duration,
        request: u64,
    ) -> Option<(ProducerId, TransactionRequest)> {
        let due = self.0.iter_mut().filter(|(_, producer)| producer.phase != Phase::Fenced && producer.due_at <= now);
        let (id, producer) = due.min_by_key(|(_, producer)| producer.due_at)?;
        producer.due_at = now + TIMEOUT;
        producer.request = request;
        Some((*id, producer.next_request(*id, image)?))
    }

    /// Takes the `response` to the request of the producer `id` with the number `request`.
    pub(crate) fn receive(
        &mut self,
        (id, request): (ProducerId, u64),
        response: &Response,
        committed: &CommittedRecords,
        (rng, now): (&Rng, Duration),
    ) -> Result<(), Violation> {
        let Some(producer) = self.0.get_mut(&id).filter(|producer| producer.request == request) else { return Ok(()) };
        match (response, producer.phase, &mut producer.marker) {
            (Response::Produce(Some(offset)), Phase::Writing { .. }, _) => {
                producer.acknowledged(id, *offset, rng);
                producer.due_at = now + Duration::from_millis(rng.below(PAUSE_MS));
            }
            (Response::Marker(frame), _, Some((attempt, next_frame))) => match attempt.responded(frame) {
                MarkerStep::Send(frame) => {
                    *next_frame = Some(frame);
                    producer.due_at = Duration::ZERO;
                }
                MarkerStep::Done => {
                    producer.ended(id, committed, rng)?;
                    producer.due_at = now;
                }
                MarkerStep::Failed => {}
            },
            _ => {}
        }
        Ok(())
    }

    /// Fences the producers of these partitions, which have lost acknowledged records. Without its marker a transaction
    /// never ends, and an operator must abort it.
    pub(crate) fn fence(&mut self, partitions: &BTreeSet<PartitionKey>) {
        for producer in self.0.values_mut().filter(|producer| partitions.contains(&producer.partition)) {
            producer.phase = Phase::Fencing;
            producer.marker = None;
        }
    }

    /// Returns whether the marker that fences a producer is not acknowledged yet.
    pub(crate) fn is_fencing(&self) -> bool {
        self.0.values().any(|producer| producer.phase == Phase::Fencing)
    }
}

impl Producer {
    fn is_running(&self) -> bool {
        matches!(self.phase, Phase::Writing { .. } | Phase::Ending(_))
    }

    fn next_request(&mut self, id: ProducerId, image: &Arc<Image>) -> Option<TransactionRequest> {
        if let Phase::Writing { content, attempts } = &mut self.phase
            && *attempts < ATTEMPTS_MAX
        {
            *attempts += 1;
            let record = NewRecord { partition: self.partition, content: *content, waits_for_all: true };
            return Some(TransactionRequest::Produce(record));
        }
        if let Some((attempt, next_frame)) = &mut self.marker
            && let Some(frame) = next_frame.take()
        {
            return Some(TransactionRequest::Marker(attempt.leader(), frame));
        }

        let (epoch, result) = match self.phase {
            Phase::Ending(result) => (ProducerEpoch(0), result),
            Phase::Writing { .. } | Phase::Fencing | Phase::Fenced => {
                self.phase = Phase::Fencing;
                (ProducerEpoch(1), TransactionResult::Abort)
            }
        };
        let attempt = MarkerAttempt::new(image, self.partition, id, epoch, result)?;
        let request = TransactionRequest::Marker(attempt.leader(), attempt.first_request());
        self.marker = Some((attempt, None));
        Some(request)
    }

    fn acknowledged(&mut self, id: ProducerId, offset: Offset, rng: &Rng) {
        self.offsets.push(offset);
        self.sequence += 1;
        self.phase = match rng.below(4) {
            0 => Phase::Ending(TransactionResult::Commit),
            1 => Phase::Ending(TransactionResult::Abort),
            _ => Phase::writing(rng, id, self.sequence),
        };
    }

    /// Takes note that the marker is acknowledged, and checks that it has ended the whole transaction.
    fn ended(&mut self, id: ProducerId, committed: &CommittedRecords, rng: &Rng) -> Result<(), Violation> {
        self.marker = None;
        let offsets = std::mem::take(&mut self.offsets);
        let Phase::Ending(result) = self.phase else {
            self.phase = Phase::Fenced;
            return Ok(());
        };
        self.phase = Phase::writing(rng, id, self.sequence);
        committed.check_transaction(&self.partition, id, &offsets, result)
    }
}

impl Phase {
    fn writing(rng: &Rng, producer: ProducerId, sequence: i32) -> Phase {
        Phase::Writing { content: keyed_record(rng, Some(TransactionalWrite { producer, sequence })), attempts: 0 }
    }
}

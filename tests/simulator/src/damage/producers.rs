//! The producers: one without transactions, and a few that have one transaction after the other.

use broker::simulated::{confirm_transaction, frames};
use host::Rng;
use record::{BatchBuilder, Compression, Offset, ProducerEpoch, ProducerId};

use super::history::result_of;
use crate::network::packet::KeyedRecord;
use crate::one_partition::broker::Broker;
use crate::one_partition::controller::PARTITION;

const TRANSACTIONAL_PRODUCERS: u64 = 3;
const KEYS: u64 = 24;

/// Appends a batch or a marker at `leader`. Returns its offset and its records; `None` if the leader has refused it.
pub(super) fn write(leader: &Broker, rng: &Rng) -> Option<(Offset, Vec<KeyedRecord>)> {
    let producers = leader.led()?.active_producers().ok()?;
    let id = ProducerId(rng.below(TRANSACTIONAL_PRODUCERS) as i64);
    let known = producers.iter().find(|producer| producer.id == id);
    match (rng.below(5), known.and_then(|known| known.transaction_start)) {
        (0..2, _) => write_batch(leader, None, rng),
        (2..4, Some(start)) => end(leader, id, start),
        _ => write_batch(leader, Some((id, known.map_or(0, |known| known.last_sequence + 1))), rng),
    }
}

/// Ends the oldest open transaction, like [`write`].
pub(super) fn end_oldest(leader: &Broker) -> Option<(Offset, Vec<KeyedRecord>)> {
    let producers = leader.led()?.active_producers().ok()?;
    let (start, id) = producers.iter().filter_map(|one| Some((one.transaction_start?, one.id))).min()?;
    end(leader, id, start)
}

fn end(leader: &Broker, id: ProducerId, start: Offset) -> Option<(Offset, Vec<KeyedRecord>)> {
    let result = result_of(start);
    Some((leader.end_transaction(id, result)?, vec![KeyedRecord::Marker(id, result)]))
}

/// Appends a few records, for a `producer` with its next sequence number in a transaction.
fn write_batch(leader: &Broker, producer: Option<(ProducerId, i32)>, rng: &Rng) -> Option<(Offset, Vec<KeyedRecord>)> {
    let (mut batch, mut records) = (BatchBuilder::new(Compression::None), Vec::new());
    if let Some((id, sequence)) = producer {
        confirm_transaction(leader.led()?, id, sequence, leader.now());
        batch.producer(id, ProducerEpoch(0), sequence).transactional(true);
    }
    for _ in 0..=rng.below(3) {
        let (key, value) = (rng.below(KEYS) as u8, (rng.below(3) > 0).then(|| rng.next_u64()));
        batch.append(leader.now(), Some(&[key]), value.map(u64::to_be_bytes).as_ref().map(|bytes| &bytes[..]), &[]);
        records.push(KeyedRecord::Value { key, value, transaction: producer.map(|(id, _)| id) });
    }
    Some((frames::produced(&leader.respond(&frames::produce(PARTITION, &batch.build(), 1))).ok()?, records))
}

//! The records that clients have sent, with their results and offsets. The verdict collects them in its first pass over
//! the recorded requests and responses.

use std::collections::HashMap;

use crate::event::{Event, Phase, client_of, counter_of, flags, value_of};
use crate::{Entry, Violation, ViolationClass};

/// The maximum difference between the numbers of two successive records of a client. A larger one means that the
/// client's file with its requests is corrupt.
const COUNTER_JUMP_MAX: u64 = 1 << 20;

/// A batch that a client sent, with the result as the client knows it.
pub struct SentBatch {
    pub partition: u32,
    pub first_value: u64,
    pub count: u32,
    pub producer: (i64, i16),
    pub sequence: i32,
    pub invoked_ns: u64,
    /// The time when the client knew the result, in ns on the clock of the run; `u64::MAX` until then.
    pub done_ns: u64,
    pub outcome: Phase,
    /// The base offset with which the broker acknowledged the batch, else -1.
    pub offset: i64,
    pub incarnation: u16,
    pub acks_all: bool,
    /// The number of the transaction that the batch belongs to.
    pub transaction: Option<u32>,
}

/// A record that a client sent: its batch, the fingerprint by which a changed record is recognized, and the offset at
/// which it was found.
pub struct SentRecord {
    pub batch: u32,
    pub checksum: u32,
    pub identity: u32,
    pub timestamp: i64,
    /// The first offset that an acknowledgement or a read has shown for the record; -1 if none has.
    pub offset: i64,
}

/// All records that clients have sent, with their batches. A record is found by its value, the identity that its client
/// gave it.
#[derive(Default)]
pub struct SentRecords {
    pub batches: Vec<SentBatch>,
    clients: HashMap<u16, Vec<Option<SentRecord>>>,
    /// All offsets of the records that were found at more than one offset. The key is the record's `value`, the number
    /// that identifies it.
    pub elsewhere: HashMap<u64, Vec<i64>>,
}

impl SentRecords {
    pub fn find(&self, value: u64) -> Option<&SentRecord> {
        self.clients.get(&client_of(value))?.get(usize::try_from(counter_of(value)).ok()?)?.as_ref()
    }

    pub fn batch_of(&self, sent: &SentRecord) -> &SentBatch {
        &self.batches[sent.batch as usize]
    }

    pub fn records(&self) -> usize {
        self.batches.iter().map(|batch| batch.count as usize).sum()
    }

    /// Stores the records that a client begins to send, which `entries` describes, as a part of `transaction`. Returns
    /// a violation if one of them was already sent, because that is a bug of the test's clients.
    pub fn invoke(&mut self, event: &Event, entries: &[Entry], transaction: Option<u32>) -> Result<(), Violation> {
        let batch = u32::try_from(self.batches.len()).expect("fewer than 2^32 batches");
        let records = self.clients.entry(client_of(event.value)).or_default();
        for entry in entries {
            let at = counter_of(entry.value);
            if at > records.len() as u64 + COUNTER_JUMP_MAX {
                return Err(bad_ledger(event, "the counter of a record is far above the last one"));
            }
            let at = at as usize;
            if records.len() <= at {
                records.resize_with(at + 1, || None);
            }
            if records[at].is_some() {
                return Err(bad_ledger(event, "two operations sent the same value"));
            }
            let Entry { checksum, identity, timestamp, .. } = *entry;
            records[at] = Some(SentRecord { batch, checksum, identity, timestamp, offset: -1 });
        }
        self.batches.push(SentBatch {
            partition: event.partition,
            first_value: event.value,
            count: event.count,
            producer: (event.aux, event.producer_epoch),
            sequence: event.sequence,
            invoked_ns: event.time_ns,
            done_ns: u64::MAX,
            outcome: Phase::Info,
            offset: -1,
            incarnation: event.incarnation,
            acks_all: event.has(flags::ACKS_ALL),
            transaction,
        });
        Ok(())
    }

    /// Stores the result of a send. Returns a violation if the batch was acknowledged before with another offset.
    pub fn complete(&mut self, event: &Event) -> Result<(), Violation> {
        let Some(index) = self.find(event.value).map(|sent| sent.batch as usize) else {
            return Err(bad_ledger(event, "a response has no invocation"));
        };
        let batch = &mut self.batches[index];
        let twice = batch.outcome == Phase::Ok && batch.offset >= 0 && event.phase == Phase::Ok && event.offset >= 0;
        if twice && batch.offset != event.offset {
            let what = format!("acknowledged at offset {} and at {}", batch.offset, event.offset);
            return Err(Violation::new(ViolationClass::Duplicate, event.partition, event.offset, event.value, what));
        }
        if batch.outcome != Phase::Ok {
            (batch.outcome, batch.done_ns) = (event.phase, event.time_ns);
            (batch.offset, batch.incarnation) = (event.offset, event.incarnation);
        }
        Ok(())
    }

    /// Stores that the record with the identity `value` was found at `offset`. If it was found elsewhere before, both
    /// offsets are kept, because a record may have only one.
    pub fn place(&mut self, value: u64, offset: i64) {
        let record = self.clients.get_mut(&client_of(value)).and_then(|all| all.get_mut(counter_of(value) as usize));
        let Some(Some(sent)) = record else { return };
        if sent.offset < 0 {
            sent.offset = offset;
        } else if sent.offset != offset {
            let first = sent.offset;
            let places = self.elsewhere.entry(value).or_insert_with(|| vec![first]);
            if !places.contains(&offset) {
                places.push(offset);
            }
        }
    }

    /// Returns the values of a batch's records, the identities that their client gave them, in order.
    pub fn values(batch: &SentBatch) -> impl Iterator<Item = u64> {
        let (client, first) = (client_of(batch.first_value), counter_of(batch.first_value));
        (0..u64::from(batch.count)).map(move |nth| value_of(client, first + nth))
    }
}

fn bad_ledger(event: &Event, what: &str) -> Violation {
    Violation::new(ViolationClass::BadLedger, event.partition, event.offset, event.value, what.to_owned())
}

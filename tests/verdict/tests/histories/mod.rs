//! Builds histories of requests and responses for tests, event by event, with one ledger for each client and one clock.

pub mod workers;

use std::collections::BTreeMap;

use verdict::event::value_of;
use verdict::{Entry, Event, Kind, Ledger, MARKER, Options, Phase, Verdict, flags, judge};

/// The number of the partition that most histories use.
pub const P: u32 = 0;
/// The number of a second partition, for histories with two.
pub const Q: u32 = 1;

/// The number of the group in all histories.
const GROUP: u64 = 7;

/// A history of requests and responses that a test builds event by event. Each event takes a microsecond on its clock.
#[derive(Default)]
pub struct HistoryBuilder {
    ledgers: BTreeMap<u16, Vec<(Event, Vec<Entry>)>>,
    now_ns: u64,
    operations: u32,
    /// The number of the broker's process that gets the next requests. It grows with each crash.
    pub incarnation: u16,
}

/// Returns the description of a record at `offset`, as the client that sent or read it would record it. The identity
/// `value` determines all other fields.
pub fn entry(offset: i64, value: u64) -> Entry {
    let mixed = value.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    Entry { offset, value, timestamp: (value & 0xffff) as i64, checksum: mixed as u32, identity: (mixed >> 32) as u32 }
}

/// Returns the identity of a record, which consists of the number of its client and the record's number among those of
/// the client.
pub fn v(client: u16, counter: u64) -> u64 {
    value_of(client, counter)
}

/// Returns the descriptions of the records with the identities `values` at consecutive offsets from `first_offset` on.
pub fn run(first_offset: i64, values: &[u64]) -> Vec<Entry> {
    values.iter().enumerate().map(|(nth, value)| entry(first_offset + nth as i64, *value)).collect()
}

impl HistoryBuilder {
    /// Adds an event to the history of a client, at the next time of the clock. An event of the phase `Invoke` starts a
    /// new operation.
    pub fn event(&mut self, client: u16, mut event: Event, entries: Vec<Entry>) {
        self.now_ns += 1_000;
        if event.phase == Phase::Invoke {
            self.operations += 1;
        }
        (event.time_ns, event.client, event.operation) = (self.now_ns, client, self.operations);
        (event.incarnation, event.count) = (self.incarnation, event.count.max(entries.len() as u32));
        self.ledgers.entry(client).or_default().push((event, entries));
    }

    /// Advances the clock of the history by `ns` nanoseconds.
    pub fn wait(&mut self, ns: u64) {
        self.now_ns += ns;
    }

    /// Adds to the history that a client begins to send `count` records in one batch. `first` is the number of the
    /// first record among those of the client, and `pid` the producer id, or -1 without one.
    pub fn sending(&mut self, client: u16, partition: u32, pid: i64, first: u64, count: u64) {
        let values: Vec<u64> = (first..first + count).map(|counter| v(client, counter)).collect();
        let mut event = Event::new(Kind::Send, Phase::Invoke);
        (event.partition, event.value, event.aux, event.flags) = (partition, values[0], pid, flags::ACKS_ALL);
        (event.sequence, event.producer_epoch) = (first as i32, 0);
        self.event(client, event, run(0, &values));
    }

    /// Adds the result of a send to the history: `phase` is `Ok` for success, `Fail` for failure, and `Info` if the
    /// result is unknown. `first` is the number of the first record among those of the client, and `offset` the base
    /// offset that the broker returned, or -1 without one.
    pub fn sent(&mut self, client: u16, partition: u32, phase: Phase, first: u64, offset: i64) {
        let mut event = Event::new(Kind::Send, phase);
        (event.partition, event.value, event.offset) = (partition, v(client, first), offset);
        self.event(client, event, Vec::new());
    }

    /// Adds a send of `count` records, from the client's record number `first` on, that the broker acknowledges with
    /// the base offset `offset`.
    pub fn send(&mut self, client: u16, partition: u32, first: u64, count: u64, offset: i64) {
        self.sending(client, partition, -1, first, count);
        self.sent(client, partition, Phase::Ok, first, offset);
    }

    /// Adds a client's request to the history, without a response. The meaning of `offset` and `aux` depends on `kind`,
    /// the operation that the client begins.
    pub fn ask(&mut self, client: u16, kind: Kind, partition: u32, offset: i64, aux: i64) {
        let mut event = Event::new(kind, Phase::Invoke);
        (event.partition, event.offset, event.aux) = (partition, offset, aux);
        self.event(client, event, Vec::new());
    }

    /// Adds the successful response to a client's last request to the history, with `entries` for the records in it.
    /// The meaning of `offset` and `aux` depends on `kind`, the operation that the client has begun.
    pub fn hear(&mut self, client: u16, kind: Kind, partition: u32, offset: i64, aux: i64, entries: Vec<Entry>) {
        let mut event = Event::new(kind, Phase::Ok);
        (event.partition, event.offset, event.aux) = (partition, offset, aux);
        self.event(client, event, entries);
    }

    /// Adds a poll from `offset` that returns the records `entries`, without a high watermark.
    pub fn poll(&mut self, client: u16, partition: u32, offset: i64, entries: Vec<Entry>) {
        self.ask(client, Kind::Poll, partition, offset, -1);
        self.hear(client, Kind::Poll, partition, offset, -1, entries);
    }

    /// Adds a lookup of an offset by the timestamp `requested`, and its response: the offset and timestamp of the found
    /// record.
    pub fn lookup(&mut self, client: u16, partition: u32, requested: i64, offset: i64, timestamp: u64) {
        self.ask(client, Kind::ListOffsets, partition, -1, requested);
        let mut event = Event::new(Kind::ListOffsets, Phase::Ok);
        (event.partition, event.offset, event.aux, event.value) = (partition, offset, requested, timestamp);
        self.event(client, event, Vec::new());
    }

    /// Adds a successful DeleteRecords for all records before `offset`.
    pub fn delete(&mut self, client: u16, partition: u32, offset: i64) {
        self.ask(client, Kind::DeleteRecords, partition, offset, -1);
        self.hear(client, Kind::DeleteRecords, partition, offset, -1, Vec::new());
    }

    /// Adds the read of a whole partition at the end of the run. The partition has the log start offset `start`, and
    /// from there on the records with the identities `values`.
    pub fn last(&mut self, partition: u32, start: i64, values: &[u64]) {
        let end = start + values.len() as i64;
        self.hear(999, Kind::FinalRead, partition, start, end, run(start, values));
    }

    /// Adds to the history that a client begins a transaction, to which its next records belong.
    pub fn begin(&mut self, client: u16) {
        self.ask(client, Kind::Begin, 0, -1, -1);
        self.hear(client, Kind::Begin, 0, -1, -1, Vec::new());
    }

    /// Adds to the history that a client's transaction has processed the records of the partition from `from` on,
    /// before `to`, for group 7.
    pub fn process(&mut self, client: u16, partition: u32, from: i64, to: i64) {
        let mut event = Event::new(Kind::TransactionOffsets, Phase::Invoke);
        (event.partition, event.value, event.aux, event.offset) = (partition, GROUP, from, to);
        self.event(client, event, Vec::new());
        self.event(client, Event { phase: Phase::Ok, ..event }, Vec::new());
    }

    /// Adds to the history that a client commits or aborts its transaction, as `kind` says, with the result `phase`.
    pub fn end(&mut self, client: u16, kind: Kind, phase: Phase) {
        self.ask(client, kind, 0, -1, -1);
        self.event(client, Event::new(kind, phase), Vec::new());
    }

    /// Adds a poll by a consumer of committed records from `offset` on, which returns the records `entries`.
    pub fn poll_committed(&mut self, client: u16, partition: u32, offset: i64, entries: Vec<Entry>) {
        let mut event = Event::new(Kind::Poll, Phase::Invoke);
        (event.partition, event.offset, event.flags) = (partition, offset, flags::READ_COMMITTED);
        self.event(client, event, Vec::new());
        self.event(client, Event { phase: Phase::Ok, ..event }, entries);
    }

    /// Adds two reads of a whole partition at the end of the run. The first finds the records with the identities
    /// `all`, in which [`MARKER`] stands for the marker of a transaction. The second, of committed records only, leaves
    /// out the markers and the records in `hidden`, and ends at the last stable offset `stable`.
    pub fn last_committed(&mut self, partition: u32, all: &[u64], hidden: &[u64], stable: i64) {
        self.last(partition, 0, all);
        let entries = run(0, all).into_iter().filter(|entry| entry.value != MARKER && !hidden.contains(&entry.value));
        let entries: Vec<Entry> = entries.filter(|entry| entry.offset < stable).collect();
        let mut event = Event::new(Kind::FinalRead, Phase::Ok);
        (event.partition, event.offset, event.aux, event.flags) = (partition, 0, stable, flags::READ_COMMITTED);
        self.event(999, event, entries);
    }

    /// Adds the committed offset of group 7 for a partition at the end of the run.
    pub fn last_offset(&mut self, partition: u32, offset: i64) {
        let mut event = Event::new(Kind::CommittedOffset, Phase::Ok);
        (event.partition, event.value, event.offset) = (partition, GROUP, offset);
        self.event(999, event, Vec::new());
    }

    /// Adds the end of the broker's process to the history, by a kill or a power cut as `kind` says, and the start of
    /// the next process.
    pub fn crash(&mut self, kind: Kind) {
        self.hear(1000, kind, 0, -1, -1, Vec::new());
        self.incarnation += 1;
        self.hear(1000, Kind::Start, 0, -1, 0, Vec::new());
    }

    /// Returns the history as the recorded requests and responses of each client.
    pub fn ledgers(&self) -> Vec<Ledger> {
        self.ledgers.values().map(|events| Ledger::of(events)).collect()
    }

    /// Checks the history against `options` with [`judge`], and returns the verdict.
    pub fn judge(&self, options: &Options) -> Verdict {
        judge(&self.ledgers(), options).unwrap()
    }
}

//! The history of a run, which the verdict builds in two passes over the clients' recorded requests and responses: the
//! first collects all sends, deletions and faults, and the second checks every response.

use std::collections::HashMap;
use std::io;

use crate::deliveries::{Deliveries, ShareSession};
use crate::event::{Entry, Event, Kind, MARKER, Phase, flags};
use crate::partition_facts::{
    ACKED, COMMITTED, FINAL, PartitionFacts, PowerCutEra, ReportedOffset, SEEN, SkippedOffsets, TimestampLookup,
};
use crate::sent_records::SentRecords;
use crate::transactions::{TransactionOutcome, Transactions};
use crate::{Durability, Ledger, Options, Violation, ViolationClass};

/// The code of Kafka's error OFFSET_OUT_OF_RANGE.
const OFFSET_OUT_OF_RANGE: i16 = 1;
/// The maximum number of violations that are kept. More would say nothing new.
const FOUND_MAX: usize = 10_000;

/// The size of the history that was checked: the numbers of events, records and faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HistoryCounts {
    /// The number of recorded events: starts and results of operations, and faults.
    pub events: u64,
    /// The number of records that clients sent.
    pub sent: u64,
    /// The number of records that the broker acknowledged.
    pub acked: u64,
    /// The number of records that clients read, counting each read.
    pub read: u64,
    /// The number of acknowledged or read records that are missing because of power cuts, as the options allow.
    pub lost_to_cuts: u64,
    /// The number of times that the broker was killed or lost its power.
    pub faults: u64,
    /// The number of transactions that clients began.
    pub transactions: u64,
    /// The number of transactions whose commit was confirmed.
    pub committed: u64,
    /// The number of records that workers of share groups acquired, counting each delivery.
    pub delivered: u64,
    /// The number of records whose acceptance was confirmed.
    pub accepted: u64,
    /// The number of records that have a dead letter.
    pub dead_letters: u64,
}

/// The sends, deletions, faults and responses from all ledgers, and the violations found so far.
#[derive(Default)]
pub struct History {
    pub sends: SentRecords,
    pub transactions: Transactions,
    pub deliveries: Deliveries,
    /// The committed offset of each group (its number) for each partition at the end of the run.
    pub committed_offsets: HashMap<(u64, u32), i64>,
    pub logs: HashMap<u32, PartitionFacts>,
    pub found: Vec<Violation>,
    pub counts: HistoryCounts,
    pub progress: HashMap<u16, ClientProgress>,
    /// The time when the broker was last started or the last other fault ended, in ns on the clock of the run. From
    /// then on, clients must get responses again.
    pub healed_ns: u64,
    /// The numbers of the broker's processes that ended with a power cut that may lose records, in order.
    cuts: Vec<u16>,
    /// The time when each power cut began, in ns, by the number of the broker's process.
    power_cut_from: HashMap<u16, u64>,
}

/// The operations of one client after the last fault: whether it has tried any, when the first succeeded, and when the
/// last was recorded. They show whether the client still gets responses.
#[derive(Default)]
pub struct ClientProgress {
    pub tried: bool,
    pub first_ok_ns: Option<u64>,
    pub last_ns: u64,
}

/// The position in one client's recorded events while they are read: its last operation, and the offset that it must
/// read next in each partition.
#[derive(Default)]
struct LedgerCursor {
    /// The number and the start time of the client's last operation, whose result comes next. Except for sends, a
    /// client has one operation at a time.
    invoked: (u32, u64),
    /// The offset that the consumer must read next, by the number of the partition.
    next: HashMap<u32, i64>,
    /// The number of the transaction that the client has begun last.
    transaction: Option<u32>,
    session: ShareSession,
}

impl History {
    /// Reads the requests and responses of all clients twice, and returns the history with the violations that a single
    /// response shows.
    pub fn read(ledgers: &[Ledger], options: &Options) -> io::Result<History> {
        let mut history = History::default();
        for ledger in ledgers {
            let (mut reader, mut reading) = (ledger.open()?, LedgerCursor::default());
            while let Some((event, entries)) = reader.next_event()? {
                history.first_pass(&event, entries, &mut reading, options);
            }
        }
        history.cuts.sort_unstable();
        history.note_acknowledged();
        history.note_deleted();
        for ledger in ledgers {
            let (mut reader, mut reading) = (ledger.open()?, LedgerCursor::default());
            while let Some((event, entries)) = reader.next_event()? {
                history.second_pass(&event, entries, &mut reading, options);
            }
        }
        Ok(history)
    }

    pub fn report(&mut self, class: ViolationClass, partition: u32, offset: i64, value: u64, what: String) {
        if self.found.len() < FOUND_MAX {
            self.found.push(Violation::new(class, partition, offset, value, what));
        }
    }

    /// Returns the era in which the broker's process with the number `incarnation` ran. Eras are counted by power cuts
    /// that may lose records: before the first one it is 0.
    pub fn era(&self, incarnation: u16) -> PowerCutEra {
        self.cuts.iter().filter(|cut| **cut < incarnation).count() as PowerCutEra
    }

    /// Returns the last era, the time after all power cuts that may lose records. Its number is the number of these
    /// power cuts.
    pub fn last_era(&self) -> PowerCutEra {
        self.cuts.len() as PowerCutEra
    }

    /// Returns true if, at `time_ns`, the power cut of the broker's machine had begun. A simulated cut takes a moment,
    /// in which syncs may succeed although their data is lost. A real machine without power would send no response, so
    /// those responses are ignored.
    fn is_without_power(&self, incarnation: u16, time_ns: u64) -> bool {
        self.power_cut_from.get(&incarnation).is_some_and(|from| time_ns >= *from)
    }

    /// Notes in the history what the second pass needs from this event: a send or its result, a deletion of records or
    /// of a topic, a power cut, or the end of a fault. Also counts events and faults.
    fn first_pass(&mut self, event: &Event, entries: &[Entry], reading: &mut LedgerCursor, options: &Options) {
        self.counts.events += 1;
        let noted = match (event.kind, event.phase) {
            (Kind::Send, Phase::Invoke) => self.sends.invoke(event, entries, reading.transaction),
            (Kind::Send, _) => self.sends.complete(event),
            _ => Ok(()),
        };
        self.found.extend(noted.err());
        self.transactions.note(event, &mut reading.transaction);
        self.found.extend(self.deliveries.note(event, entries, &mut reading.session).err());
        if event.phase == Phase::Invoke {
            reading.invoked = (event.operation, event.time_ns);
        }
        match event.kind {
            Kind::PowerCut if event.phase == Phase::Invoke => {
                _ = self.power_cut_from.insert(event.incarnation, event.time_ns)
            }
            Kind::PowerCut if event.phase == Phase::Ok => {
                self.counts.faults += 1;
                if options.durability == Durability::PageCache {
                    self.cuts.push(event.incarnation);
                }
            }
            Kind::Kill if event.phase == Phase::Ok => self.counts.faults += 1,
            Kind::Start | Kind::Fault if event.phase == Phase::Ok => self.healed_ns = self.healed_ns.max(event.time_ns),
            Kind::DeleteTopic => self.log(event).topic_deleted = true,
            Kind::FinalRead if event.has(flags::COMPACTED) => self.log(event).is_compacted = true,
            Kind::DeleteRecords => self.note_deletion(event, reading),
            Kind::CommittedOffset if event.phase == Phase::Ok => {
                self.committed_offsets.insert((event.value, event.partition), event.offset);
            }
            _ => {}
        }
    }

    fn note_deletion(&mut self, event: &Event, reading: &LedgerCursor) {
        // The power cuts are not all known yet, so the field holds the incarnation until [`History::note_deleted`] sets
        // the era.
        let era = event.incarnation;
        let observed =
            ReportedOffset { invoked_ns: reading.invoked.1, answered_ns: event.time_ns, era, offset: event.offset };
        let log = self.log(event);
        let requested = if event.offset < 0 { i64::MAX } else { event.offset };
        match event.phase {
            Phase::Invoke => log.start_asked = log.start_asked.max(requested),
            Phase::Ok => log.deleted.push(observed),
            Phase::Fail | Phase::Info => {}
        }
    }

    fn log(&mut self, event: &Event) -> &mut PartitionFacts {
        self.logs.entry(event.partition).or_default()
    }

    fn note_acknowledged(&mut self) {
        self.counts.sent = self.sends.records() as u64;
        for index in 0..self.sends.batches.len() {
            let (incarnation, done_ns) = (self.sends.batches[index].incarnation, self.sends.batches[index].done_ns);
            if self.is_without_power(incarnation, done_ns) {
                self.sends.batches[index].outcome = Phase::Info;
            }
            let batch = &self.sends.batches[index];
            if batch.outcome != Phase::Ok {
                continue;
            }
            self.counts.acked += u64::from(batch.count);
            let (offset, partition, era) = (batch.offset, batch.partition, self.era(batch.incarnation));
            let values: Vec<u64> = SentRecords::values(batch).collect();
            let log = self.logs.entry(partition).or_default();
            for (nth, value) in values.into_iter().enumerate().filter(|_| offset >= 0) {
                log.note(offset + nth as i64, value, era, ACKED);
                self.sends.place(value, offset + nth as i64);
            }
        }
    }

    /// Removes the deletions of records that a broker confirmed after its power cut had begun. Stores in the others
    /// their era, the number of earlier power cuts that may lose records.
    fn note_deleted(&mut self) {
        let mut logs = std::mem::take(&mut self.logs);
        for log in logs.values_mut() {
            log.deleted.retain(|observed| !self.is_without_power(observed.era, observed.answered_ns));
            log.deleted.iter_mut().for_each(|observed| observed.era = self.era(observed.era));
        }
        self.logs = logs;
    }

    /// Checks the records in this event's response against the records that clients sent, which the first pass has
    /// collected. Notes the offsets and epochs in other responses for the later checks.
    fn second_pass(&mut self, event: &Event, entries: &[Entry], reading: &mut LedgerCursor, options: &Options) {
        self.note_progress(event);
        if event.phase == Phase::Invoke {
            reading.invoked = (event.operation, event.time_ns);
            return;
        }
        if self.is_without_power(event.incarnation, event.time_ns) {
            if event.kind == Kind::Poll {
                reading.next.insert(event.partition, entries.last().map_or(event.offset, |entry| entry.offset + 1));
            }
            return;
        }
        let era = self.era(event.incarnation);
        let observed =
            |offset| ReportedOffset { invoked_ns: reading.invoked.1, answered_ns: event.time_ns, era, offset };
        match (event.kind, event.phase) {
            (Kind::Poll, Phase::Ok) => {
                if event.aux >= 0 {
                    let end = observed(event.aux);
                    let log = self.log(event);
                    if event.aux == event.offset { &mut log.idle_ends } else { &mut log.ends }.push(end);
                }
                self.note_poll(event, entries, reading, options);
            }
            (Kind::Poll, Phase::Fail) => {
                let before = observed(event.offset - 1);
                self.note_refused_poll(event, before, options);
            }
            (Kind::ListOffsets, Phase::Ok) => {
                let answer = observed(event.offset);
                let log = self.log(event);
                match event.aux {
                    -1 => log.ends.push(answer),
                    -2 => log.starts.push(answer),
                    requested => {
                        log.lookups.push(TimestampLookup { observed: answer, requested, timestamp: event.value as i64 })
                    }
                }
            }
            (Kind::Metadata, Phase::Ok) => {
                let epoch = observed(i64::from(event.leader_epoch));
                self.log(event).epochs.push(epoch);
            }
            (Kind::FinalRead, Phase::Ok) if event.has(flags::READ_COMMITTED) => self.note_committed(event, entries),
            (Kind::FinalRead, Phase::Ok) => self.note_final(event, entries, options),
            (Kind::Acquire | Kind::DeadLetters, Phase::Ok) => self.note_delivered(event, entries),
            _ => {}
        }
    }

    fn note_progress(&mut self, event: &Event) {
        if !matches!(event.kind, Kind::Send | Kind::Poll | Kind::ListOffsets) || event.time_ns <= self.healed_ns {
            return;
        }
        let progress = self.progress.entry(event.client).or_default();
        progress.tried |= event.phase == Phase::Invoke;
        progress.last_ns = progress.last_ns.max(event.time_ns);
        if event.phase == Phase::Ok && progress.first_ok_ns.is_none() {
            progress.first_ok_ns = Some(event.time_ns);
        }
    }

    fn note_refused_poll(&mut self, event: &Event, before: ReportedOffset, options: &Options) {
        if event.has(flags::BAD_CHECKSUM) && !options.damage.is_in(event.partition) {
            let what = "the client received a batch with a wrong checksum".to_owned();
            self.report(ViolationClass::BadChecksum, event.partition, event.offset, 0, what);
        }
        let start_may_have_moved = options.retention || self.log(event).start_asked > event.offset;
        if event.error == OFFSET_OUT_OF_RANGE && !start_may_have_moved {
            self.log(event).end_bounds.push(before);
        }
    }

    fn note_poll(&mut self, event: &Event, entries: &[Entry], reading: &mut LedgerCursor, options: &Options) {
        let partition = event.partition;
        let mut expected = event.offset;
        if let Some(next) = reading.next.get(&partition).filter(|_| !event.has(flags::RESET))
            && *next != expected
        {
            let what = format!("the consumer polled from {expected}, although {next} came next");
            self.report(ViolationClass::BadLedger, partition, expected, 0, what);
        }
        for entry in entries {
            self.check_place(event, entry, expected, options);
            expected = entry.offset + 1;
        }
        if event.has(flags::READ_COMMITTED) {
            self.check_committed(event, entries);
        }
        reading.next.insert(partition, expected);
        self.check_deleted(event, entries, reading.invoked.1);
        let era = self.era(event.incarnation);
        self.counts.read += entries.len() as u64;
        entries.iter().for_each(|entry| self.note_record(partition, entry, era, SEEN));
    }

    /// Checks that the broker serves no record that was deleted before the request, which was sent at `asked_ns`. A
    /// power cut that loses records may lose a deletion too.
    fn check_deleted(&mut self, event: &Event, entries: &[Entry], asked_ns: u64) {
        let era = if event.kind == Kind::FinalRead { self.last_era() } else { self.era(event.incarnation) };
        let deleted =
            self.log(event).deleted.iter().filter(|observed| observed.era == era && observed.answered_ns < asked_ns);
        let start = deleted.map(|observed| observed.offset).max().unwrap_or(0);
        if let Some(entry) = entries.iter().find(|entry| entry.offset < start) {
            let what = format!("served after the deletion of all records before {start}");
            self.report(ViolationClass::DeletedServed, event.partition, entry.offset, entry.value, what);
        }
    }

    fn check_place(&mut self, event: &Event, entry: &Entry, expected: i64, options: &Options) {
        let (partition, era, committed) =
            (event.partition, self.era(event.incarnation), event.has(flags::READ_COMMITTED));
        let start = self.logs.entry(partition).or_default().start_asked;
        let explained = options.retention || options.damage.is_in(partition) || entry.offset <= start;
        if entry.offset < expected {
            let what = format!("the poll returned {} when {expected} came next", entry.offset);
            self.report(ViolationClass::PollNonmonotonic, partition, entry.offset, entry.value, what);
        } else if entry.offset > expected && !explained {
            self.log(event).skips.push(SkippedOffsets { from: expected, to: entry.offset, era, committed });
        }
    }

    /// Checks that each of these records, which a consumer of committed records got, belongs to no transaction, or to
    /// one that the client had asked to commit before.
    fn check_committed(&mut self, event: &Event, entries: &[Entry]) {
        for entry in entries {
            let batch = self.sends.find(entry.value).map(|sent| self.sends.batch_of(sent));
            let Some(number) = batch.and_then(|batch| batch.transaction) else { continue };
            let transaction = &self.transactions.0[number as usize];
            let (class, what) = match transaction.outcome {
                TransactionOutcome::NotCommitted => (ViolationClass::AbortedRead, "its transaction was not committed"),
                _ if transaction.asked_ns > event.time_ns => {
                    (ViolationClass::EarlyRead, "its transaction was still open")
                }
                _ => continue,
            };
            self.report(class, event.partition, entry.offset, entry.value, what.to_owned());
        }
    }

    /// Checks the records that a worker of a share group has acquired, or that dead letters have copied.
    fn note_delivered(&mut self, event: &Event, entries: &[Entry]) {
        if event.has(flags::READ_COMMITTED) {
            self.check_committed(event, entries);
        }
        let era = self.era(event.incarnation);
        for entry in entries.iter().filter(|entry| entry.value != MARKER) {
            self.note_record(event.partition, entry, era, SEEN);
        }
    }

    /// Stores what a consumer of committed records gets at the end of the run.
    fn note_committed(&mut self, event: &Event, entries: &[Entry]) {
        let era = self.last_era();
        self.check_committed(event, entries);
        self.log(event).final_stable = Some(event.aux);
        self.counts.read += entries.len() as u64;
        entries.iter().for_each(|entry| self.note_record(event.partition, entry, era, COMMITTED));
    }

    /// Stores that a client has read a record in `era`, a period between two power cuts. `how` is a bit of
    /// `KnownRecord::how`: read by a consumer, or there at the end of the run. Reports a violation if the record
    /// differs from the one that was sent.
    fn note_record(&mut self, partition: u32, entry: &Entry, era: PowerCutEra, how: u8) {
        if entry.value == MARKER {
            return self.logs.entry(partition).or_default().note(entry.offset, MARKER, era, how);
        }
        let Some(sent) = self.sends.find(entry.value) else {
            let what = format!("no client sent {:#x}", entry.value);
            return self.report(ViolationClass::Phantom, partition, entry.offset, entry.value, what);
        };
        let batch = self.sends.batch_of(sent);
        let same = (sent.checksum, sent.identity, sent.timestamp) == (entry.checksum, entry.identity, entry.timestamp);
        let wrong = if batch.partition != partition {
            Some((ViolationClass::Misrouted, format!("sent to partition {}", batch.partition & 0xffff)))
        } else if !same {
            Some((ViolationClass::Corrupt, "the record differs from the one that was sent".to_owned()))
        } else if batch.outcome == Phase::Fail {
            Some((ViolationClass::FailedWriteRead, "the broker had refused this record".to_owned()))
        } else {
            None
        };
        if let Some((class, what)) = wrong {
            return self.report(class, partition, entry.offset, entry.value, what);
        }
        self.logs.entry(partition).or_default().note(entry.offset, entry.value, era, how);
        self.sends.place(entry.value, entry.offset);
    }

    fn note_final(&mut self, event: &Event, entries: &[Entry], options: &Options) {
        let partition = event.partition;
        let (start, mut end) = self.log(event).final_range.unwrap_or((event.offset, event.offset));
        let is_compacted = self.log(event).is_compacted;
        let unexplained = |from, to| options.damage.unexplained(partition, from, to).filter(|_| !is_compacted);
        for entry in entries {
            if entry.offset < end {
                let what = format!("the final read has {} where {end} comes next", entry.offset);
                self.report(ViolationClass::Gap, partition, end, entry.value, what);
            } else if let Some(missing) = unexplained(end, entry.offset) {
                let what = format!("the final read has {} where {missing} comes next", entry.offset);
                self.report(ViolationClass::Gap, partition, missing, entry.value, what);
            }
            end = entry.offset + 1;
        }
        if let Some(missing) = unexplained(end, event.aux).filter(|_| entries.is_empty()) {
            self.report(
                ViolationClass::Gap,
                partition,
                missing,
                0,
                format!("the final read has no records up to the end {}", event.aux),
            );
        }
        self.check_deleted(event, entries, u64::MAX);
        self.log(event).final_range = Some((start, end));
        let era = self.last_era();
        self.counts.read += entries.len() as u64;
        entries.iter().for_each(|entry| self.note_record(partition, entry, era, FINAL));
    }
}

//! Adds the workers of a share group to histories. They all get the record at offset 0 of the partition [`P`].

use verdict::{Entry, Event, Kind, Phase, flags};

use super::{HistoryBuilder, P, entry, run, v};

/// The time for which a worker holds a record.
pub const LOCK_NS: u64 = 1_000_000;

/// The leader epoch in which a broker has served a request, as far as the worker knows it.
#[derive(Clone, Copy)]
pub enum Epoch {
    Exactly(i32),
    AtLeast(i32),
}

fn event(kind: Kind, phase: Phase, epoch: Epoch) -> Event {
    let (leader_epoch, same) = match epoch {
        Epoch::Exactly(epoch) => (epoch, flags::SAME_EPOCH),
        Epoch::AtLeast(epoch) => (epoch, 0),
    };
    Event { leader_epoch, flags: flags::READ_COMMITTED | same, ..Event::new(kind, phase) }
}

fn job() -> Vec<Entry> {
    run(0, &[v(1, 0)])
}

impl HistoryBuilder {
    /// Adds the send of one record, and the final reads that find it.
    pub fn one_job(&mut self) {
        self.send(1, P, 0, 1, 0);
        self.last_committed(P, &[v(1, 0)], &[], 1);
    }

    /// Adds a request that acquires the record with the delivery count `count`, and its response.
    pub fn acquire(&mut self, worker: u16, epoch: Epoch, count: i32) {
        self.ask(worker, Kind::Acquire, P, -1, -1);
        self.acquired(worker, epoch, count);
    }

    /// Adds a response in which the worker gets the record with the delivery count `count`.
    pub fn acquired(&mut self, worker: u16, epoch: Epoch, count: i32) {
        let event = Event { sequence: count, aux: LOCK_NS as i64, ..event(Kind::Acquire, Phase::Ok, epoch) };
        self.event(worker, event, job());
    }

    /// Adds a request that acknowledges the record with the type `kind`, without a response.
    pub fn acknowledging(&mut self, worker: u16, kind: i8) {
        self.event(worker, Event { aux: kind.into(), ..Event::new(Kind::Acknowledge, Phase::Invoke) }, job());
    }

    /// Adds a request that acknowledges the record with the type `kind`, and its `result`.
    pub fn acknowledge(&mut self, worker: u16, kind: i8, result: Phase, epoch: Epoch) {
        self.acknowledging(worker, kind);
        self.event(worker, Event { aux: kind.into(), ..event(Kind::Acknowledge, result, epoch) }, job());
    }

    /// Adds the final reads of a compacted partition, which find `entries`.
    pub fn last_compacted(&mut self, entries: &[Entry]) {
        let end = entries.last().map_or(0, |last| last.offset + 1);
        for flags in [flags::COMPACTED, flags::READ_COMMITTED] {
            let event = Event { offset: 0, aux: end, flags, ..Event::new(Kind::FinalRead, Phase::Ok) };
            self.event(999, event, entries.to_vec());
        }
    }

    /// Adds the final read of the dead letters, which copy the records of client 1 at `offsets`.
    pub fn dead_letters(&mut self, offsets: &[i64]) {
        let entries = offsets.iter().map(|offset| entry(*offset, v(1, *offset as u64))).collect();
        self.hear(999, Kind::DeadLetters, P, -1, -1, entries);
    }
}

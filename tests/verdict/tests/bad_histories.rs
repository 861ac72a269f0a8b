//! Tests with one invalid history for each kind of violation. The checker must report that kind, and must accept the
//! corrected history.
#![allow(clippy::disallowed_methods, clippy::print_stdout, reason = "tests use clocks directly and print figures")]

#[allow(dead_code, reason = "each test binary uses a part of the module")]
mod histories;

use histories::workers::{Epoch::AtLeast, Epoch::Exactly, LOCK_NS};
use histories::{HistoryBuilder, P, Q, entry, run, v};
use verdict::acknowledge_types::{ACCEPT, REJECT, RELEASE};
use verdict::{Damage, Durability, Event, Kind, MARKER, Options, Phase, ViolationClass, flags};

/// A test case: the violation, the options to check with, and a function that makes the history, either invalid
/// (`true`) or corrected.
type Case = (ViolationClass, Options, fn(&mut HistoryBuilder, bool));

const STRICT: Options = Options {
    durability: Durability::Synced,
    retention: false,
    recovered_is_durable: false,
    damage: Damage::None,
    progress_within_ns: None,
};
const CACHED: Options = Options { durability: Durability::PageCache, ..STRICT };
/// Options that allow the loss of offset 1, the second of three records.
const DAMAGED: Options = Options { damage: Damage::Batch { partition: P, first: 1, next: 2 }, ..STRICT };

fn cases() -> Vec<Case> {
    let mut cases = of_records();
    cases.extend(of_loss());
    cases.extend(of_damage());
    cases.extend(of_deletion());
    cases.extend(of_order());
    cases.extend(of_answers());
    cases.extend(of_transactions());
    cases.extend(of_processing());
    cases.extend(of_locks());
    cases.extend(of_acknowledgements());
    cases.extend(of_dead_letters());
    cases
}

fn of_records() -> Vec<Case> {
    vec![
        (ViolationClass::InconsistentOffsets, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.send(2, P, 0, 1, 1);
            h.poll(3, P, 0, run(0, &[v(if bad { 2 } else { 1 }, 0)]));
            h.last(P, 0, &[v(1, 0), v(2, 0)]);
        }),
        (ViolationClass::Duplicate, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.send(1, P, 1, 1, if bad { 2 } else { 1 });
            h.last(P, 0, &(if bad { vec![v(1, 0), v(1, 0), v(1, 1)] } else { vec![v(1, 0), v(1, 1)] }));
        }),
        (ViolationClass::Duplicate, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.sent(1, P, Phase::Ok, 0, i64::from(bad));
            h.last(P, 0, &[v(1, 0)]);
        }),
        (ViolationClass::FailedWriteRead, STRICT, |h, bad| {
            h.sending(1, P, -1, 0, 1);
            h.sent(1, P, if bad { Phase::Fail } else { Phase::Info }, 0, -1);
            h.last(P, 0, &[v(1, 0)]);
        }),
        (ViolationClass::Phantom, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.last(P, 0, &(if bad { vec![v(1, 0), v(7, 7)] } else { vec![v(1, 0)] }));
        }),
        (ViolationClass::Misrouted, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.send(1, Q, 1, 1, 0);
            h.poll(2, Q, 0, run(0, &[v(1, u64::from(!bad))]));
            h.last(P, 0, &[v(1, 0)]);
            h.last(Q, 0, &[v(1, 1)]);
        }),
        (ViolationClass::Corrupt, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            let mut read = entry(0, v(1, 0));
            read.checksum ^= u32::from(bad);
            h.poll(2, P, 0, vec![read]);
            h.last(P, 0, &[v(1, 0)]);
        }),
        (ViolationClass::Corrupt, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            let mut read = entry(0, v(1, 0));
            read.identity ^= u32::from(bad);
            h.poll(2, P, 0, vec![read]);
            h.last(P, 0, &[v(1, 0)]);
        }),
        (ViolationClass::BadChecksum, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.ask(2, Kind::Poll, P, 0, -1);
            let mut event = Event::new(Kind::Poll, Phase::Fail);
            (event.offset, event.error, event.flags) = (0, 2, if bad { flags::BAD_CHECKSUM } else { 0 });
            h.event(2, event, Vec::new());
            h.last(P, 0, &[v(1, 0)]);
        }),
    ]
}

fn of_loss() -> Vec<Case> {
    vec![
        (ViolationClass::LostWrite, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.crash(Kind::Kill);
            h.last(P, 0, &(if bad { vec![v(1, 0)] } else { vec![v(1, 0), v(1, 1)] }));
        }),
        (ViolationClass::LostWrite, CACHED, |h, bad| {
            h.crash(Kind::PowerCut);
            h.send(1, P, 0, 2, 0);
            h.last(P, 0, &(if bad { vec![v(1, 0)] } else { vec![v(1, 0), v(1, 1)] }));
        }),
        (ViolationClass::LostWrite, STRICT, |h, bad| {
            h.sending(1, P, 5, 0, 1);
            h.sent(1, P, Phase::Ok, 0, -1);
            h.last(P, 0, &(if bad { vec![] } else { vec![v(1, 0)] }));
        }),
        (ViolationClass::UnstableRead, STRICT, |h, bad| {
            h.sending(1, P, -1, 0, 1);
            h.sent(1, P, Phase::Info, 0, -1);
            h.poll(2, P, 0, run(0, &[v(1, 0)]));
            h.crash(Kind::PowerCut);
            h.last(P, 0, &(if bad { vec![] } else { vec![v(1, 0)] }));
        }),
        (ViolationClass::UnstableRead, Options { recovered_is_durable: true, ..CACHED }, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.crash(Kind::PowerCut);
            h.poll(2, P, 0, run(0, &[v(1, 0)]));
            h.crash(Kind::PowerCut);
            h.last(P, 0, &(if bad { vec![] } else { vec![v(1, 0)] }));
        }),
        (ViolationClass::HoleAfterCut, CACHED, |h, bad| {
            h.send(1, P, 0, 3, 0);
            h.crash(Kind::PowerCut);
            h.send(1, P, 3, 1, 1);
            // The cut lost record 1, so it must have lost record 2 too.
            h.poll(2, P, 0, if bad { run(2, &[v(1, 2)]) } else { run(0, &[v(1, 0), v(1, 3)]) });
            h.last(P, 0, &(if bad { vec![v(1, 0), v(1, 3), v(1, 2)] } else { vec![v(1, 0), v(1, 3)] }));
        }),
        (ViolationClass::Gap, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            if !bad {
                h.send(2, P, 0, 1, 1);
            }
            h.send(1, P, 1, 1, 2);
            let mut read = run(0, &[v(1, 0), v(2, 0), v(1, 1)]);
            if bad {
                read.remove(1);
            }
            h.hear(999, Kind::FinalRead, P, 0, 3, read);
        }),
    ]
}

fn of_damage() -> Vec<Case> {
    vec![
        (ViolationClass::LostWrite, DAMAGED, |h, bad| {
            (0..3).for_each(|nth| h.send(1, P, nth, 1, nth as i64));
            h.last(P, 0, &[v(1, 0)]);
            if !bad {
                h.last(P, 2, &[v(1, 2)]);
            }
        }),
        (ViolationClass::Gap, DAMAGED, |h, bad| {
            (0..4).for_each(|nth| h.send(1, P, nth, 1, nth as i64));
            h.last(P, 0, &[v(1, 0)]);
            let from = if bad { 3 } else { 2 };
            h.last(P, from, &(from as u64..4).map(|nth| v(1, nth)).collect::<Vec<_>>());
        }),
        (ViolationClass::LostWrite, DAMAGED, |h, bad| {
            let of = if bad { Q } else { P };
            (0..3).for_each(|nth| h.send(1, of, nth, 1, nth as i64));
            h.last(of, 0, &[v(1, 0)]);
            h.last(of, 2, &[v(1, 2)]);
        }),
    ]
}

fn of_deletion() -> Vec<Case> {
    vec![
        (ViolationClass::UnaskedDeletion, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            if !bad {
                h.delete(1, P, 1);
            }
            h.last(P, 1, &[v(1, 1)]);
        }),
        (ViolationClass::DeletedServed, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.delete(1, P, 1);
            let from = i64::from(!bad);
            h.poll(2, P, from, run(from, &[v(1, from as u64)]));
            h.last(P, 1, &[v(1, 1)]);
        }),
        (ViolationClass::DeletedServed, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.delete(1, P, 1);
            h.last(P, i64::from(!bad), &[v(1, 0), v(1, 1)][usize::from(!bad)..]);
        }),
        (ViolationClass::Unread, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            if !bad {
                h.last(P, 0, &[v(1, 0)]);
            }
        }),
    ]
}

fn of_order() -> Vec<Case> {
    vec![
        (ViolationClass::PollSkip, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.poll(2, P, 0, if bad { run(1, &[v(1, 1)]) } else { run(0, &[v(1, 0), v(1, 1)]) });
            h.last(P, 0, &[v(1, 0), v(1, 1)]);
        }),
        (ViolationClass::PollNonmonotonic, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.poll(2, P, 0, run(0, &[v(1, 0)]));
            h.poll(2, P, 1, if bad { run(0, &[v(1, 0), v(1, 1)]) } else { run(1, &[v(1, 1)]) });
            h.last(P, 0, &[v(1, 0), v(1, 1)]);
        }),
        (ViolationClass::SendReordered, STRICT, |h, bad| {
            h.sending(1, P, 5, 0, 1);
            h.sending(1, P, 5, 1, 1);
            h.sent(1, P, Phase::Ok, 0, i64::from(bad));
            h.sent(1, P, Phase::Ok, 1, i64::from(!bad));
            h.last(P, 0, &[v(1, u64::from(bad)), v(1, u64::from(!bad))]);
        }),
        (ViolationClass::SendReordered, STRICT, |h, bad| {
            // The result of the first batch is unknown, but the second one can only be stored after it.
            h.sending(1, P, 5, 0, 1);
            h.sending(1, P, 5, 1, 1);
            h.sent(1, P, Phase::Info, 0, -1);
            h.sent(1, P, Phase::Ok, 1, i64::from(!bad));
            h.last(P, 0, &(if bad { vec![v(1, 1)] } else { vec![v(1, 0), v(1, 1)] }));
        }),
        (ViolationClass::SendReordered, STRICT, |h, bad| {
            h.sending(1, P, -1, 0, 2);
            h.sent(1, P, Phase::Info, 0, -1);
            h.last(P, 0, &(if bad { vec![v(1, 1), v(1, 0)] } else { vec![v(1, 0), v(1, 1)] }));
        }),
        (ViolationClass::RealTime, STRICT, |h, bad| {
            h.send(1, P, 0, 1, i64::from(bad));
            h.send(2, P, 0, 1, i64::from(!bad));
            h.last(P, 0, &(if bad { vec![v(2, 0), v(1, 0)] } else { vec![v(1, 0), v(2, 0)] }));
        }),
        (ViolationClass::BadLedger, STRICT, |h, bad| {
            h.send(1, P, 0, 1, 0);
            if bad {
                h.sending(1, P, -1, 0, 1);
            }
            h.last(P, 0, &[v(1, 0)]);
        }),
    ]
}

fn of_answers() -> Vec<Case> {
    vec![
        (ViolationClass::EndWentBack, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.lookup(2, P, -1, if bad { 1 } else { 2 }, 0);
            h.last(P, 0, &[v(1, 0), v(1, 1)]);
        }),
        (ViolationClass::EndWentBack, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.ask(2, Kind::Poll, P, 2, -1);
            let mut event = Event::new(Kind::Poll, Phase::Fail);
            (event.offset, event.error) = (if bad { 2 } else { 3 }, 1);
            h.event(2, event, Vec::new());
            h.last(P, 0, &[v(1, 0), v(1, 1)]);
        }),
        (ViolationClass::EndWentBack, STRICT, |h, bad| {
            // A fetch without records may lag behind another client's view only until the acknowledgement.
            h.sending(1, P, -1, 0, 2);
            h.lookup(2, P, -1, 2, 0);
            bad.then(|| h.sent(1, P, Phase::Ok, 0, 0));
            h.ask(3, Kind::Poll, P, 0, -1);
            h.hear(3, Kind::Poll, P, 0, 0, Vec::new());
            (!bad).then(|| h.sent(1, P, Phase::Ok, 0, 0));
            h.last(P, 0, &[v(1, 0), v(1, 1)]);
        }),
        (ViolationClass::StartWentBack, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.delete(2, P, 1);
            h.lookup(2, P, -2, i64::from(!bad), 0);
            h.last(P, 1, &[v(1, 1)]);
        }),
        (ViolationClass::EpochWentBack, STRICT, |h, bad| {
            for epoch in [3, if bad { 2 } else { 3 }] {
                h.ask(2, Kind::Metadata, P, -1, -1);
                let mut event = Event::new(Kind::Metadata, Phase::Ok);
                event.leader_epoch = epoch;
                h.event(2, event, Vec::new());
            }
        }),
        (ViolationClass::WrongLookup, STRICT, |h, bad| {
            h.send(1, P, 0, 3, 0);
            h.lookup(2, P, 1, if bad { 2 } else { 1 }, if bad { 2 } else { 1 });
            h.last(P, 0, &[v(1, 0), v(1, 1), v(1, 2)]);
        }),
        (ViolationClass::WrongLookup, STRICT, |h, bad| {
            h.send(1, P, 0, 3, 0);
            h.lookup(2, P, if bad { 2 } else { 3 }, -1, u64::MAX);
            h.last(P, 0, &[v(1, 0), v(1, 1), v(1, 2)]);
        }),
        (ViolationClass::WrongLookup, STRICT, |h, bad| {
            h.send(1, P, 0, 3, 0);
            h.lookup(2, P, -3, 2, if bad { 1 } else { 2 });
            h.last(P, 0, &[v(1, 0), v(1, 1), v(1, 2)]);
        }),
        (ViolationClass::Stuck, Options { progress_within_ns: Some(1_000_000), ..STRICT }, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.crash(Kind::Kill);
            h.ask(2, Kind::Poll, P, 0, -1);
            h.wait(if bad { 2_000_000 } else { 0 });
            h.hear(2, Kind::Poll, P, 0, -1, run(0, &[v(1, 0)]));
            h.last(P, 0, &[v(1, 0)]);
        }),
    ]
}

/// Returns cases in which client 1 writes transactions to the partitions `P` and `Q`.
fn of_transactions() -> Vec<Case> {
    vec![
        (ViolationClass::AbortedRead, STRICT, |h, bad| {
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.end(1, if bad { Kind::Abort } else { Kind::Commit }, Phase::Ok);
            h.poll_committed(2, P, 0, run(0, &[v(1, 0)]));
            h.last_committed(P, &[v(1, 0), MARKER], &(if bad { vec![v(1, 0)] } else { vec![] }), 2);
        }),
        (ViolationClass::AbortedRead, STRICT, |h, bad| {
            // The client ended without asking to commit its transaction.
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.last_committed(P, &[v(1, 0), MARKER], &(if bad { vec![] } else { vec![v(1, 0)] }), 2);
        }),
        (ViolationClass::EarlyRead, STRICT, |h, bad| {
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.poll_committed(2, P, 0, if bad { run(0, &[v(1, 0)]) } else { vec![] });
            h.end(1, Kind::Commit, Phase::Ok);
            h.last_committed(P, &[v(1, 0), MARKER], &[], 2);
        }),
        (ViolationClass::TornTransaction, STRICT, |h, bad| {
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.send(1, Q, 1, 1, 0);
            h.end(1, Kind::Commit, Phase::Info);
            let hidden = if bad { vec![v(1, 1)] } else { vec![v(1, 0), v(1, 1)] };
            h.last_committed(P, &[v(1, 0), MARKER], &hidden, 2);
            h.last_committed(Q, &[v(1, 1), MARKER], &hidden, 2);
        }),
        (ViolationClass::LostTransaction, STRICT, |h, bad| {
            h.begin(1);
            h.send(1, P, 0, 2, 0);
            h.end(1, Kind::Commit, Phase::Ok);
            h.last_committed(P, &[v(1, 0), v(1, 1), MARKER], &(if bad { vec![v(1, 0), v(1, 1)] } else { vec![] }), 3);
        }),
        (ViolationClass::HeldBack, STRICT, |h, bad| {
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.end(1, Kind::Abort, Phase::Ok);
            h.last_committed(P, &[v(1, 0), MARKER], &[v(1, 0)], if bad { 0 } else { 2 });
        }),
        (ViolationClass::PollSkip, STRICT, |h, bad| {
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.end(1, if bad { Kind::Commit } else { Kind::Abort }, Phase::Ok);
            h.send(2, P, 0, 1, 2);
            h.poll_committed(3, P, 0, run(2, &[v(2, 0)]));
            h.last_committed(P, &[v(1, 0), MARKER, v(2, 0)], &(if bad { vec![] } else { vec![v(1, 0)] }), 3);
        }),
        (ViolationClass::PollSkip, STRICT, |h, bad| {
            // A record that belongs to no transaction, between those of one that was aborted.
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.send(2, P, 0, 1, 1);
            h.end(1, Kind::Abort, Phase::Ok);
            h.last_committed(P, &[v(1, 0), v(2, 0), MARKER], &[v(1, 0), v(if bad { 2 } else { 1 }, 0)], 3);
        }),
        (ViolationClass::PollSkip, STRICT, |h, bad| {
            // Other consumers get the records of aborted transactions.
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.end(1, Kind::Abort, Phase::Ok);
            h.send(2, P, 0, 1, 2);
            h.poll(3, P, i64::from(!bad), run(2, &[v(2, 0)]));
            h.last_committed(P, &[v(1, 0), MARKER, v(2, 0)], &[v(1, 0)], 3);
        }),
    ]
}

/// Returns cases in which transactions process the records of partition `P` for a group, and write to `Q`.
fn of_processing() -> Vec<Case> {
    /// Adds three records to `P`, and a transaction of client 2 that processes the first two.
    fn given(h: &mut HistoryBuilder, ends: Kind) {
        h.send(1, P, 0, 3, 0);
        h.begin(2);
        h.process(2, P, 0, 2);
        h.send(2, Q, 0, 1, 0);
        h.end(2, ends, Phase::Ok);
    }
    fn last(h: &mut HistoryBuilder, hidden: &[u64], offset: i64) {
        h.last_committed(P, &[v(1, 0), v(1, 1), v(1, 2)], &[], 3);
        h.last_committed(Q, &[v(2, 0), MARKER, v(3, 0), MARKER], hidden, 4);
        h.last_offset(P, offset);
    }
    vec![
        (ViolationClass::ProcessedTwice, STRICT, |h, bad| {
            given(h, Kind::Commit);
            h.begin(3);
            h.process(3, P, if bad { 1 } else { 2 }, 3);
            h.send(3, Q, 0, 1, 2);
            h.end(3, Kind::Commit, Phase::Ok);
            last(h, &[], 3);
        }),
        (ViolationClass::NeverProcessed, STRICT, |h, bad| {
            given(h, Kind::Abort);
            h.begin(3);
            h.process(3, P, if bad { 2 } else { 0 }, 3);
            h.send(3, Q, 0, 1, 2);
            // The result is unknown, but its record is visible.
            h.end(3, Kind::Commit, Phase::Info);
            last(h, &[v(2, 0)], 3);
        }),
        (ViolationClass::TornTransaction, STRICT, |h, bad| {
            given(h, Kind::Commit);
            h.begin(3);
            h.process(3, P, 2, 3);
            h.send(3, Q, 0, 1, 2);
            // The records are dropped, but the offset counts.
            h.end(3, Kind::Abort, Phase::Ok);
            last(h, &[v(3, 0)], if bad { 3 } else { 2 });
        }),
        (ViolationClass::TornTransaction, STRICT, |h, bad| {
            given(h, Kind::Commit);
            h.begin(3);
            h.process(3, P, 2, 3);
            h.send(3, Q, 0, 1, 2);
            // The records count, but the offset does not.
            h.end(3, Kind::Commit, Phase::Info);
            last(h, &[], if bad { 2 } else { 3 });
        }),
    ]
}

/// Returns histories in which worker 2 has acquired the only record, and worker 3 gets it too.
fn of_locks() -> Vec<Case> {
    fn held(h: &mut HistoryBuilder) {
        h.one_job();
        h.acquire(2, Exactly(4), 1);
    }
    vec![
        (ViolationClass::HeldTwice, STRICT, |h, bad| {
            held(h);
            h.wait(if bad { LOCK_NS / 2 } else { LOCK_NS });
            h.acquire(3, Exactly(4), 2);
        }),
        (ViolationClass::HeldTwice, STRICT, |h, bad| {
            held(h);
            h.acquire(3, Exactly(if bad { 4 } else { 5 }), 2);
        }),
        (ViolationClass::HeldTwice, STRICT, |h, bad| {
            held(h);
            h.acquire(3, if bad { Exactly(4) } else { AtLeast(4) }, 2);
        }),
        (ViolationClass::HeldTwice, STRICT, |h, bad| {
            held(h);
            h.ask(if bad { 4 } else { 2 }, Kind::EndSession, P, -1, -1);
            h.acquire(3, Exactly(4), 2);
        }),
        // A release may take effect before its response.
        (ViolationClass::HeldTwice, STRICT, |h, bad| {
            held(h);
            if !bad {
                h.acknowledging(2, RELEASE);
            }
            h.acquire(3, Exactly(4), 2);
            h.acknowledge(2, RELEASE, Phase::Ok, Exactly(4));
        }),
        // The lock may have begun long before the response arrived.
        (ViolationClass::HeldTwice, STRICT, |h, bad| {
            h.one_job();
            h.ask(2, Kind::Acquire, P, -1, -1);
            h.wait(if bad { 0 } else { LOCK_NS });
            h.acquired(2, Exactly(4), 1);
            h.acquire(3, Exactly(4), 2);
        }),
        (ViolationClass::WrongDeliveryCount, STRICT, |h, bad| {
            held(h);
            h.wait(LOCK_NS);
            h.acquire(3, Exactly(if bad { 4 } else { 5 }), 1);
        }),
    ]
}

fn of_acknowledgements() -> Vec<Case> {
    fn acknowledged(h: &mut HistoryBuilder, kind: i8, result: Phase) {
        h.one_job();
        h.acquire(2, Exactly(4), 1);
        h.acknowledge(2, kind, result, AtLeast(4));
    }
    vec![
        (ViolationClass::Redelivered, STRICT, |h, bad| {
            acknowledged(h, ACCEPT, if bad { Phase::Ok } else { Phase::Info });
            h.acquire(3, Exactly(5), 1);
        }),
        (ViolationClass::Redelivered, STRICT, |h, bad| {
            acknowledged(h, if bad { REJECT } else { RELEASE }, Phase::Ok);
            h.acquire(3, AtLeast(4), 2);
        }),
        // A leader that doesn't know of its successor yet continues to deliver, because acquiring writes nothing.
        (ViolationClass::Redelivered, STRICT, |h, bad| {
            acknowledged(h, ACCEPT, Phase::Ok);
            h.acquire(3, Exactly(if bad { 5 } else { 3 }), 1);
        }),
        // A late response has an earlier delivery; one with a higher count is from after the acceptance.
        (ViolationClass::Redelivered, STRICT, |h, bad| {
            h.one_job();
            h.ask(3, Kind::Acquire, P, -1, -1);
            h.wait(LOCK_NS);
            h.acquire(2, Exactly(4), 2);
            h.acknowledge(2, ACCEPT, Phase::Ok, Exactly(4));
            h.acquired(3, Exactly(4), if bad { 3 } else { 1 });
        }),
        // A leader ignores the late acceptance of a record that retention has removed; its successor may still have it.
        (ViolationClass::Redelivered, Options { retention: true, ..STRICT }, |h, bad| {
            h.send(1, P, 0, 1, 0);
            h.acquire(2, Exactly(4), 1);
            h.wait(if bad { 0 } else { LOCK_NS });
            h.acknowledge(2, ACCEPT, Phase::Ok, Exactly(4));
            h.acquire(3, Exactly(5), 1);
            h.last(P, 1, &[]);
        }),
        // The request that closes a session may acknowledge records; the next session can't.
        (ViolationClass::BadLedger, STRICT, |h, bad| {
            acknowledged(h, ACCEPT, Phase::Invoke);
            h.ask(2, Kind::EndSession, P, -1, -1);
            if bad {
                h.ask(2, Kind::Acquire, P, -1, -1);
            }
            h.acknowledge(2, ACCEPT, Phase::Ok, Exactly(4));
        }),
        (ViolationClass::Unfinished, STRICT, |h, bad| {
            acknowledged(h, ACCEPT, if bad { Phase::Fail } else { Phase::Info });
            h.dead_letters(&[]);
        }),
        (ViolationClass::AbortedRead, STRICT, |h, bad| {
            h.begin(1);
            h.send(1, P, 0, 1, 0);
            h.end(1, Kind::Commit, Phase::Info);
            h.acquire(2, Exactly(4), 1);
            h.last_committed(P, &[v(1, 0), MARKER], &[v(1, u64::from(!bad))], 2);
        }),
    ]
}

fn of_dead_letters() -> Vec<Case> {
    vec![
        (ViolationClass::Unfinished, STRICT, |h, bad| {
            h.one_job();
            h.acquire(2, Exactly(4), 1);
            h.acknowledge(2, REJECT, Phase::Ok, Exactly(4));
            h.dead_letters(if bad { &[] } else { &[0] });
        }),
        // Compaction excuses only the records that are gone.
        (ViolationClass::Unfinished, STRICT, |h, bad| {
            h.send(1, P, 0, 2, 0);
            h.last_compacted(&run(0, &[v(1, 0), v(1, 1)])[usize::from(!bad)..]);
            h.dead_letters(&[1]);
        }),
        // A leader ignores the late acceptance of a record that is finished.
        (ViolationClass::NeedlessDeadLetter, STRICT, |h, bad| {
            h.one_job();
            h.acquire(2, Exactly(4), 5);
            h.wait(if bad { 0 } else { LOCK_NS });
            h.acknowledge(2, ACCEPT, Phase::Ok, Exactly(4));
            h.dead_letters(&[0]);
        }),
        (ViolationClass::Corrupt, STRICT, |h, bad| {
            h.one_job();
            h.hear(999, Kind::DeadLetters, P, -1, -1, run(0, &[if bad { MARKER } else { v(1, 0) }]));
        }),
    ]
}

#[test]
fn each_violation_is_reported_and_its_corrected_history_is_valid() {
    for (index, (class, options, make)) in cases().into_iter().enumerate() {
        let mut bad = HistoryBuilder::default();
        make(&mut bad, true);
        let verdict = bad.judge(&options);
        assert!(verdict.found.contains_key(&class), "case {index}, {class}:\n{verdict}");
        assert!(
            !verdict.around.is_empty() || class == ViolationClass::Stuck || class == ViolationClass::EpochWentBack,
            "{index}: {class}"
        );

        let mut right = HistoryBuilder::default();
        make(&mut right, false);
        let verdict = right.judge(&options);
        assert!(verdict.is_valid(), "case {index}, {class} put right:\n{verdict}");
    }
}

#[test]
fn every_class_has_an_invalid_history() {
    let mut classes: Vec<ViolationClass> = cases().into_iter().map(|(class, ..)| class).collect();
    classes.sort();
    classes.dedup();
    assert_eq!(classes.len(), 36, "expected a history for each of the 36 classes, got {classes:?}");
}

#[test]
fn a_ledger_ends_before_a_partly_written_event() {
    let mut history = HistoryBuilder::default();
    history.send(1, P, 0, 2, 0);
    history.last(P, 0, &[v(1, 0), v(1, 1)]);
    let ledgers = history.ledgers();
    let verdict::Ledger::Bytes(whole) = &ledgers[0] else { unreachable!("the ledgers of a test are in memory") };
    for len in 0..whole.len() {
        let torn = verdict::Ledger::Bytes(whole[..len].to_vec());
        let mut reader = torn.open().unwrap();
        let mut events = 0;
        while reader.next_event().unwrap().is_some() {
            events += 1;
        }
        assert_eq!(events, usize::from(len >= 128), "{len} bytes: the first event has 64 bytes and two entries of 32");
    }
}

#[test]
fn a_power_cut_may_lose_the_last_records_in_page_cache_mode_only() {
    let mut history = HistoryBuilder::default();
    history.send(1, P, 0, 2, 0);
    history.crash(Kind::PowerCut);
    history.send(1, P, 2, 1, 1);
    history.last(P, 0, &[v(1, 0), v(1, 2)]);
    let verdict = history.judge(&CACHED);
    assert!(verdict.is_valid() && verdict.counts.lost_to_cuts == 1, "{verdict}");
    assert!(history.judge(&STRICT).found.contains_key(&ViolationClass::InconsistentOffsets));
}

#[test]
fn a_record_sent_again_after_a_power_cut_may_get_another_offset() {
    let mut history = HistoryBuilder::default();
    history.sending(1, P, 5, 0, 1);
    history.send(2, P, 0, 1, 0);
    history.poll(3, P, 0, run(0, &[v(2, 0), v(1, 0)]));
    // The cut loses both records. The first one had no acknowledgement, so its producer sends it again, after another
    // record that now has its old offset.
    history.crash(Kind::PowerCut);
    history.send(2, P, 1, 1, 0);
    history.sent(1, P, Phase::Ok, 0, 1);
    history.last(P, 0, &[v(2, 1), v(1, 0)]);
    let verdict = history.judge(&CACHED);
    assert!(verdict.is_valid() && verdict.counts.lost_to_cuts == 1, "{verdict}");
}

#[test]
fn a_record_sent_again_may_get_its_old_offset_back_after_a_second_power_cut() {
    for is_again in [true, false] {
        let mut history = HistoryBuilder::default();
        history.sending(1, P, if is_again { 5 } else { -1 }, 0, 1);
        history.poll(3, P, 0, run(0, &[v(1, 0)]));
        history.crash(Kind::PowerCut);
        history.send(2, P, 0, 1, 0);
        history.crash(Kind::PowerCut);
        history.sent(1, P, Phase::Ok, 0, 0);
        history.last(P, 0, &[v(1, 0)]);
        let verdict = history.judge(&CACHED);
        assert_eq!(verdict.is_valid(), is_again, "{verdict}");
    }
}

#[test]
fn a_power_cut_may_undo_a_deletion_in_page_cache_mode() {
    let mut history = HistoryBuilder::default();
    history.send(1, P, 0, 2, 0);
    history.delete(1, P, 1);
    history.crash(Kind::PowerCut);
    history.last(P, 0, &[v(1, 0), v(1, 1)]);
    let verdict = history.judge(&CACHED);
    assert!(verdict.is_valid(), "{verdict}");
    assert!(history.judge(&STRICT).found.contains_key(&ViolationClass::DeletedServed));
}

#[test]
fn a_refused_fetch_far_above_the_end_does_not_limit_the_end() {
    let mut history = HistoryBuilder::default();
    history.send(1, P, 0, 2, 0);
    history.ask(2, Kind::Poll, P, 500, -1);
    let mut event = Event::new(Kind::Poll, Phase::Fail);
    (event.offset, event.error) = (500, 1);
    history.event(2, event, Vec::new());
    history.lookup(2, P, -1, 2, 0);
    history.last(P, 0, &[v(1, 0), v(1, 1)]);
    let verdict = history.judge(&STRICT);
    assert!(verdict.is_valid(), "{verdict}");
}

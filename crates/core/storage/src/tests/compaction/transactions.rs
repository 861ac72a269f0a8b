//! Tests that consumers of committed records get the last committed record of each key, whatever a compaction has
//! removed. Markers of transactions went too early once, and then the records of later transactions counted as aborted
//! (KAFKA-13727).

use std::collections::{BTreeMap, BTreeSet};

use host::sim::PowerLossOutcome;
use host::{Disk, SimDisk};
use parking_lot::Mutex;
use proptest::prelude::*;
use record::{BatchBuilder, Compression, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionResult};

use super::{MEMORY, RULES, begin_segment, compact, header, keyed, put, records, try_compact};
use crate::tests::support::*;
use crate::tests::transactions::{committed, end, verify_transaction};
use crate::{CompactionError, CompactionMemory, CompactionOptions, LastShutdown, Log, LogConfig, LogReader};

#[derive(Clone, Copy, Debug)]
enum Action {
    /// A producer writes a key in its transaction.
    Write(i64, u8),
    End(i64, TransactionResult),
    /// Somebody writes a key outside of a transaction.
    Plain(u8),
    /// The log is compacted after so many milliseconds, with a map of this many bytes for the keys.
    Compact(i64, usize),
    /// The log start offset rises by so many offsets, mostly to the inside of a segment.
    Delete(i64),
    /// The log start offset rises by so many offsets while a compaction reads the keys.
    DeleteWhileCompacting(i64),
}

fn action() -> impl Strategy<Value = Action> {
    let result = prop_oneof![Just(TransactionResult::Commit), Just(TransactionResult::Abort)];
    // Room for one key, for two, and for all.
    let map_bytes = prop_oneof![Just(0), Just(72), Just(MEMORY.map_bytes)];
    prop_oneof![
        6 => (1..4_i64, 0..4_u8).prop_map(|(id, key)| Action::Write(id, key)),
        4 => (1..4_i64, result).prop_map(|(id, result)| Action::End(id, result)),
        2 => (0..4_u8).prop_map(Action::Plain),
        2 => (0..1_500_i64, map_bytes).prop_map(|(ms, map_bytes)| Action::Compact(ms, map_bytes)),
        1 => (1..6_i64).prop_map(Action::Delete),
        1 => (1..16_i64).prop_map(Action::DeleteWhileCompacting),
    ]
}

/// The records that were committed, by offset, and those of open transactions.
#[derive(Default)]
struct TransactionModel {
    start: i64,
    next: i64,
    now: i64,
    sequences: BTreeMap<i64, i32>,
    open: BTreeMap<i64, Vec<(i64, u8)>>,
    visible: BTreeMap<i64, u8>,
}

impl TransactionModel {
    fn run(&mut self, log: &mut Log, action: Action) {
        let mut builder = BatchBuilder::new(Compression::None);
        match action {
            Action::Write(id, key) => {
                let sequence = self.sequences.entry(id).or_default();
                verify_transaction(log, id, *sequence);
                builder.producer(ProducerId(id), ProducerEpoch(0), *sequence).transactional(true);
                put(&mut builder, &[(&key.to_string(), Some("value"))]);
                append(log, &[builder.build()]);
                *sequence += 1;
                self.open.entry(id).or_default().push((self.next, key));
            }
            Action::End(id, result) => {
                log.end_transaction(&end(id, result), EPOCH, NOW).unwrap();
                let written = self.open.remove(&id).unwrap_or_default();
                if result == TransactionResult::Commit {
                    self.visible.extend(written);
                }
            }
            Action::Plain(key) => {
                put(&mut builder, &[(&key.to_string(), Some("value"))]);
                append(log, &[builder.build()]);
                self.visible.insert(self.next, key);
            }
            Action::Compact(ms, map_bytes) => {
                self.now += ms;
                log.flush().unwrap();
                let outcome = try_compact(log, Timestamp(self.now), CompactionMemory { map_bytes, ..MEMORY }).unwrap();
                outcome.inspect(|outcome| assert_keys_differ(&log.reader(), outcome.compacted_to));
                return;
            }
            Action::Delete(offsets) => {
                self.start = (self.start + offsets).min(self.next);
                log.advance_start(Offset(self.start)).unwrap();
                return;
            }
            Action::DeleteWhileCompacting(offsets) => {
                compact_and_delete(log, Timestamp(self.now), Offset((self.start + offsets).min(self.next)));
                self.start = log.reader().log_start_offset().0;
                return;
            }
        }
        self.next += 1;
    }

    /// Checks that a consumer of committed records gets the last one of each key, and none that was not committed.
    fn check(&self, reader: &LogReader) -> Result<(), TestCaseError> {
        let emptied: BTreeSet<i64> = read_all(reader)
            .unwrap()
            .iter()
            .filter(|batch| header(batch).record_count == 0)
            .map(|batch| batch.base)
            .collect();
        let (seen, stable) = committed(reader);
        let seen: BTreeSet<i64> = seen.into_iter().filter(|base| !emptied.contains(base)).collect();
        prop_assert!(seen.iter().all(|offset| self.visible.contains_key(offset)), "{seen:?} of {:?}", self.visible);
        let last: BTreeMap<u8, i64> =
            self.visible.range(self.start..stable).map(|(offset, key)| (*key, *offset)).collect();
        prop_assert!(last.values().all(|offset| seen.contains(offset)), "{seen:?} lack some of {last:?}");
        Ok(())
    }
}

/// Compacts the log, if it is dirty, and raises its start to `start` when the compaction first reads a segment.
fn compact_and_delete(log: &mut Log, now: Timestamp, start: Offset) {
    log.flush().unwrap();
    let (reader, compaction) = (log.reader(), log.compaction());
    let (compacted_to, stable) =
        (log.dir().checkpoints().compacted_to(NAME).unwrap(), reader.last_stable(reader.end()).offset);
    let part = reader.dirty_part(compacted_to, stable, &RULES, now).unwrap();
    let log = Mutex::new(Some(log));
    let pace = |_| {
        log.lock().take().into_iter().for_each(|log| _ = log.advance_start(start).unwrap());
        Ok(())
    };
    if part.dirty_bytes > 0 {
        let ran = compaction.run(&CompactionOptions {
            part,
            rules: RULES,
            memory: MEMORY,
            now,
            secret: [3; 16],
            pace: &pace,
        });
        assert!(matches!(ran, Ok(_) | Err(CompactionError::GivenUp)), "{ran:?}");
    }
}

/// Asserts that the log has at most one record of each key below `end`.
fn assert_keys_differ(reader: &LogReader, end: Offset) {
    let found = records(reader);
    let mut keys = BTreeSet::new();
    assert!(found.iter().filter(|(offset, ..)| *offset < end.0).all(|(_, key, _)| keys.insert(key)), "{found:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(30, 300)))]

    #[test(long)]
    fn consumers_get_the_last_committed_record_of_each_key(actions in prop::collection::vec(action(), 1..120)) {
        let sim = SimDisk::new();
        let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
        for action in actions {
            model.run(&mut log, action);
            model.check(&log.reader())?;
        }
        model.check(&open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash).reader())?;
        log.flush().unwrap();
        model.check(&open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure).reader())?;
        log.close().unwrap();
        model.check(&open(&sim, small(), LastShutdown::Clean).reader())?;
    }
}

/// Recovers the log after a crash at each operation of a compaction, and after a second crash at each operation of some
/// of those recoveries. All records were on disk before, so each state must have them.
fn check_crashes(sim: &SimDisk, model: &TransactionModel) -> Result<(), TestCaseError> {
    let recovered = |disk: &SimDisk, stop| model.check(&open(disk, small(), stop).reader());
    for (ops, crashed) in sim.crash_points().enumerate() {
        for subset in [PowerLossOutcome::None, PowerLossOutcome::All, PowerLossOutcome::Random(ops as u64)] {
            let disk = crashed.power_failure(subset);
            recovered(&disk, LastShutdown::PowerFailure)?;
            for (again, crashed) in disk.crash_points().enumerate().skip(ops % 16).step_by(16) {
                recovered(&crashed.power_failure(PowerLossOutcome::Random(again as u64)), LastShutdown::PowerFailure)?;
            }
        }
        recovered(&crashed, LastShutdown::ProcessCrash)?;
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(3, 24)))]

    #[test(long)]
    fn no_crash_of_a_compaction_changes_what_is_committed(actions in prop::collection::vec(action(), 20..70)) {
        let sim = SimDisk::new();
        let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
        for action in actions {
            log.flush().unwrap();
            log.dir().checkpoints().write_checkpoints().unwrap();
            sim.forget_history();
            model.run(&mut log, action);
            if let Action::Compact(..) = action {
                check_crashes(&sim, &model)?;
            }
        }
    }
}

/// Without its entry in the index, an aborted record would count as the last one of its key, and take the committed one
/// away permanently. Earlier versions left no note by which a start notices the loss.
#[test]
fn a_lost_index_of_aborted_transactions_costs_no_committed_record() {
    for (has_note, ends_in_next_segment) in [(true, false), (false, false), (true, true), (false, true)] {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        append(&mut log, &[keyed(Compression::None, &[("key", Some("committed"))])]);
        verify_transaction(&mut log, 1, 0);
        let mut aborted = BatchBuilder::new(Compression::None);
        aborted.producer(ProducerId(1), ProducerEpoch(0), 0).transactional(true);
        put(&mut aborted, &[("key", Some("aborted"))]);
        append(&mut log, &[aborted.build()]);
        if ends_in_next_segment {
            begin_segment(&mut log);
        }
        log.end_transaction(&end(1, TransactionResult::Abort), EPOCH, NOW).unwrap();
        if !ends_in_next_segment {
            begin_segment(&mut log);
        }
        log.close().unwrap();
        let (disk, mut lost) = (Disk::sim(sim.clone()), files(&sim, ".txnindex"));
        assert_eq!(lost.len(), 1);
        lost.extend(files(&sim, ".aborted").into_iter().filter(|_| !has_note));
        lost.iter().for_each(|path| disk.remove_file(path).unwrap());

        let log = open(&sim, small(), LastShutdown::Clean);
        try_compact(&log, NOW, MEMORY).unwrap().expect("the log is dirty");
        let context = format!("has note: {has_note}, ends in the next segment: {ends_in_next_segment}");
        assert_eq!(records(&log.reader()), [(0, "key".to_owned(), Some("committed".to_owned()))], "{context}");
        assert!(committed(&log.reader()).0.contains(&0), "{context}");
    }
}

/// Appends a record of the key `key` to the transaction of producer 1.
fn write(log: &mut Log, sequence: i32, key: &str) {
    verify_transaction(log, 1, sequence);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.producer(ProducerId(1), ProducerEpoch(0), sequence).transactional(true);
    put(&mut builder, &[(key, Some("value"))]);
    append(log, &[builder.build()]);
}

#[test]
fn a_read_of_a_compacted_segment_lists_only_the_aborted_transactions_nearby() {
    let mut log = create(&SimDisk::new(), LogConfig { index_interval_bytes: 100, ..LogConfig::default() });
    for number in 0..200 {
        write(&mut log, number, "aborted");
        append(&mut log, &[keyed(Compression::None, &[(&number.to_string(), Some("value"))])]);
        log.end_transaction(&end(1, TransactionResult::Abort), EPOCH, NOW).unwrap();
    }
    begin_segment(&mut log);
    assert_eq!(compact(&mut log, NOW.0), 1);
    let (reader, options) = (log.reader(), ReadOptions { max_bytes: 500, ..ReadOptions::up_to(log.reader().end()) });
    for from in [0, 300] {
        let (_, aborted) = reader.read_committed(Offset(from), options).unwrap().unwrap();
        assert!((3..8).contains(&aborted.len()), "{aborted:?}");
    }
}

/// A coordinator writes the offsets of a transaction without sequence numbers. Before KIP-890 all its markers have the
/// same epoch.
#[test]
fn only_the_last_marker_of_a_producer_without_sequence_numbers_stays() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    for ms in 0..20 {
        log.end_transaction(&end(1, TransactionResult::Commit), EPOCH, Timestamp(NOW.0 + ms)).unwrap();
    }
    for now in [NOW.0, NOW.0 + 1_000] {
        begin_segment(&mut log);
        log.close().unwrap();
        log = open(&sim, LogConfig::default(), LastShutdown::Clean);
        compact(&mut log, now);
    }
    let batches = read_all(&log.reader()).unwrap();
    let markers = batches.iter().filter(|batch| header(batch).attributes.is_control());
    assert_eq!(markers.map(|batch| batch.base).collect::<Vec<_>>(), [19]);
}

#[test]
fn an_aborted_transaction_that_leaves_the_log_during_a_compaction_takes_no_committed_one_along() {
    let mut log = create(&SimDisk::new(), LogConfig { segment_bytes: 1, ..LogConfig::default() });
    write(&mut log, 0, "aborted");
    log.end_transaction(&end(1, TransactionResult::Abort), EPOCH, NOW).unwrap();
    write(&mut log, 1, "committed");
    log.end_transaction(&end(1, TransactionResult::Commit), EPOCH, NOW).unwrap();
    begin_segment(&mut log);
    compact_and_delete(&mut log, NOW, Offset(2));
    assert_eq!(log.dir().checkpoints().compacted_to(NAME).unwrap(), Some(Offset(4)));
    assert_eq!(records(&log.reader()), [(2, "committed".to_owned(), Some("value".to_owned()))]);
}

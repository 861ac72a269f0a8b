//! Tests that truncating the end of a log, as a follower does, removes exactly the records from an offset on, with
//! their producers and leader epochs.

use host::SimDisk;
use host::sim::PowerLossOutcome;
use proptest::collection::vec;
use proptest::prelude::*;
use record::{Compression, LeaderEpoch, Offset, Timestamp};

use crate::tests::support::*;
use crate::{AppendOutcome, LastShutdown, Log};

/// Returns `count` batches of three records each. The timestamp of the records is the index of their batch.
fn batches(count: usize) -> Vec<Vec<u8>> {
    (0..count).map(|index| batch(Compression::None, &[index as i64; 3], 30)).collect()
}

/// Returns the timestamps of all records in the log, ordered by offset.
fn times(log: &Log) -> Vec<i64> {
    record_times(&read_all(&log.reader()).unwrap()).into_iter().map(|(_, time)| time.0).collect()
}

#[test]
fn the_batch_that_holds_the_offset_goes_with_all_behind_it_and_appends_go_on_there() {
    for to in 0..60 {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        append(&mut log, &batches(20));
        log.flush().unwrap();
        let end = to / 3 * 3;
        log.truncate_to(Offset(to)).unwrap();
        let reader = log.reader();
        assert_eq!((reader.end().offset, reader.durable_end().offset), (Offset(end), Offset(end)));
        let kept = batches((end / 3) as usize);
        assert_eq!(read_all(&reader).unwrap(), expected(&kept, 0), "{to}");
        let cut = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
        assert_eq!(read_all(&cut.reader()).unwrap(), expected(&kept, 0), "it is durable");
        let more = vec![batch(Compression::None, &[7, 8], 50); 9];
        assert_eq!(append(&mut log, &more), Offset(end));
        let wanted = expected(&[kept, more].concat(), 0);
        assert_eq!(read_all(&reader).unwrap(), wanted);
        for wanted_time in [0, 7, 8, 19] {
            let brute = times(&log).iter().position(|time| *time >= wanted_time).map(|at| Offset(at as i64));
            let found = reader.offset_for_timestamp(Timestamp(wanted_time), reader.end().offset).unwrap();
            assert_eq!(found.map(|(offset, _)| offset), brute);
        }
        log.close().unwrap();
        assert_eq!(read_all(&open(&sim, small(), LastShutdown::Clean).reader()).unwrap(), wanted);
    }
}

#[test]
fn truncating_after_a_process_crash_lowers_the_recovery_point() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches(2));
    log.flush().unwrap();
    log.dir().checkpoints().write_checkpoints().unwrap();
    append(&mut log, &batches(1));
    drop(log);
    let crashed = sim.fork_after_process_crash();
    let mut log = open(&crashed, small(), LastShutdown::ProcessCrash);
    assert_eq!(
        log.dir().checkpoints().recovery_point(NAME).unwrap(),
        Some(Offset(6)),
        "the records above were not synced"
    );
    log.truncate_to(Offset(3)).unwrap();
    assert_eq!(log.dir().checkpoints().recovery_point(NAME).unwrap(), Some(Offset(3)));
    append(&mut log, &batches(2));
    log.dir().checkpoints().write_checkpoints().unwrap();
    let cut = open(&crashed.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
    assert!(cut.damage().is_empty());
}

#[test]
fn truncating_at_or_beyond_the_end_does_nothing() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches(3));
    let ops = sim.op_count();
    assert!(log.truncate_to(Offset(9)).unwrap().is_empty() && log.truncate_to(Offset(100)).unwrap().is_empty());
    assert_eq!((sim.op_count(), log.reader().end().offset), (ops, Offset(9)));
}

#[test]
fn truncating_below_the_start_restarts_the_log() {
    for stop in [LastShutdown::PowerFailure, LastShutdown::ProcessCrash, LastShutdown::Clean] {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        append(&mut log, &batches(20));
        log.advance_start(Offset(40)).unwrap();
        let retired = log.truncate_to(Offset(4)).unwrap();
        assert!(retired.iter().any(|path| path.to_str().unwrap().ends_with(".log.deleted")));
        assert_eq!((log.reader().log_start_offset(), log.reader().end().offset), (Offset(4), Offset(4)));
        assert_eq!(log.end_of_epoch(EPOCH), None);
        assert_eq!(append(&mut log, &batches(2)), Offset(4));
        log.flush().unwrap();
        let found = match stop {
            LastShutdown::ProcessCrash => sim.fork_after_process_crash(),
            LastShutdown::PowerFailure | LastShutdown::Unknown => sim.power_failure(PowerLossOutcome::None),
            LastShutdown::Clean => {
                log.close().unwrap();
                sim
            }
        };
        assert_eq!(read_all(&open(&found, small(), stop).reader()).unwrap(), expected(&batches(2), 4));
    }
}

#[test]
fn offsets_of_deleted_records_are_not_reused_after_a_power_failure() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches(2));
    log.flush().unwrap();
    append(&mut log, &batches(2));
    log.advance_start(Offset(9)).unwrap();
    let cut = sim.power_failure(PowerLossOutcome::None);
    for _ in 0..2 {
        let reader = open(&cut, small(), LastShutdown::PowerFailure).reader();
        assert_eq!((reader.log_start_offset(), reader.end().offset), (Offset(9), Offset(9)));
    }
}

#[test]
fn truncating_removes_the_epochs_above_the_end() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    for (bytes, epoch) in batches(6).iter().zip([1, 1, 2, 2, 5, 5]) {
        log.append(&[produced(bytes)], LeaderEpoch(epoch), NOW, &mut crate::AppendOutcomes::new()).unwrap();
    }
    log.truncate_to(Offset(12)).unwrap();
    let crashed = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
    for log in [&log, &crashed] {
        let two = Some((LeaderEpoch(2), Offset(12)));
        assert_eq!([log.end_of_epoch(LeaderEpoch(2)), log.end_of_epoch(LeaderEpoch(5))], [two, None]);
    }
    log.append(&[produced(&batches(1)[0])], LeaderEpoch(3), NOW, &mut crate::AppendOutcomes::new()).unwrap();
    assert_eq!(log.end_of_epoch(LeaderEpoch(2)), Some((LeaderEpoch(2), Offset(12))));
}

#[test]
fn a_flush_from_before_a_truncation_makes_nothing_durable() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches(2));
    let flush = log.begin_flush().unwrap();
    flush.run().unwrap();
    log.truncate_to(Offset(3)).unwrap();
    append(&mut log, &batches(4));
    log.end_flush(flush);
    assert_eq!(log.reader().durable_end().offset, Offset(0));
    log.flush().unwrap();
    assert_eq!(log.reader().durable_end(), log.reader().end());
}

#[test]
fn readers_see_no_bytes_behind_a_truncation() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches(20));
    let (reader, upper) = (log.reader(), log.reader().end());
    log.truncate_to(Offset(9)).unwrap();
    for from in 0..9 {
        assert!(reader.read(Offset(from), ReadOptions::up_to(upper)).unwrap().is_some());
    }
    assert!(reader.read(Offset(9), ReadOptions::up_to(upper)).unwrap().is_none());
    assert!(reader.read(Offset(10), ReadOptions::up_to(upper)).is_err());
    assert!(reader.size_bytes() < 600);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    /// After a truncation, and after a restart, the state of the producers is that of a log that never had the removed
    /// batches. Kafka lost producers in truncations (KAFKA-5435, KAFKA-12520).
    #[test]
    fn producers_are_restored_to_their_state_at_the_new_end(
        turns in vec(0..3i64, 4..40), to in 0..80i64, flush in any::<bool>(),
    ) {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        let mut sequences = [0; 3];
        let batches: Vec<_> = turns.iter().map(|id| {
            let sequence = &mut sequences[*id as usize];
            *sequence += 2;
            sequenced(*id, 0, *sequence - 2, 2)
        }).collect();
        append(&mut log, &batches);
        if flush {
            log.flush().unwrap();
        }
        log.truncate_to(Offset(to)).unwrap();
        let kept = (to as usize / 2).min(batches.len());
        let mut model = create(&SimDisk::new(), small());
        if kept > 0 {
            append(&mut model, &batches[..kept]);
        }
        prop_assert_eq!(log.producers(), model.producers());
        let again = open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure);
        prop_assert_eq!(again.producers(), model.producers());
        // All removed batches are sent again and must count as new.
        for bytes in &batches[kept..] {
            let wanted = try_append(&mut model, std::slice::from_ref(bytes)).unwrap();
            prop_assert!(matches!(wanted[..], [AppendOutcome::Appended { .. }]), "it is new");
            prop_assert_eq!(try_append(&mut log, std::slice::from_ref(bytes)).unwrap(), wanted);
        }
    }
}

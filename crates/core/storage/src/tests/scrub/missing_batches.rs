//! Tests of segments that were removed, or shortened by whole batches.

use super::*;
use crate::LogConfig;

fn remove(sim: &SimDisk, numbers: Range<usize>) {
    files(sim, ".log")[numbers].iter().for_each(|path| Disk::sim(sim.clone()).remove_file(path).unwrap());
}

fn close_files(log: &Log) {
    log.reader().segment_list().all().iter().for_each(|segment| segment.close_files());
}

#[track_caller]
fn assert_stops_until_repaired(sim: &SimDisk, log: &Log) {
    let (other, batches) = filled(&SimDisk::new());
    log.reader().stop_at_missing_batches(true);
    assert!(matches!(read_all(&log.reader()), Err(ReadError::Corrupt { .. })));
    check_all(log);
    repair_all(log, &other.reader()).unwrap();
    let again = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
    for reader in [log.reader(), again.reader()] {
        assert_eq!((&read_all(&reader).unwrap(), reader.damaged_segments()), (&batches, 0));
    }
}

#[test]
fn a_start_finds_missing_batches_and_a_repair_brings_them_back() {
    for stop in [LastShutdown::Clean, LastShutdown::ProcessCrash, LastShutdown::PowerFailure] {
        for removed in [1..1, 1..2, 1..3] {
            let sim = SimDisk::new();
            let (log, batches) = filled(&sim);
            log.dir().write_checkpoints().unwrap();
            log.close().unwrap();
            if removed.is_empty() {
                Disk::sim(sim.clone()).write_atomic(&files(&sim, ".log")[0], &batches[0].bytes).unwrap();
            }
            remove(&sim, removed);
            let log = open(&sim, small(), stop);
            assert_eq!(log.reader().damaged_segments(), 1, "{stop:?}");
            assert_stops_until_repaired(&sim, &log);
        }
    }
}

#[test]
fn files_that_are_removed_from_an_open_log_come_back() {
    let sim = SimDisk::new();
    let (log, _) = filled(&sim);
    remove(&sim, 1..3);
    close_files(&log);
    assert_stops_until_repaired(&sim, &log);
}

#[test]
fn the_oldest_files_may_be_removed() {
    let sim = SimDisk::new();
    let (log, batches) = filled(&sim);
    log.reader().stop_at_missing_batches(true);
    remove(&sim, 0..2);
    close_files(&log);
    assert_eq!(read_all(&log.reader()).unwrap().last(), batches.last());
    assert_eq!((check_all(&log), log.reader().damaged_segments()), (vec![], 0));
}

#[test]
fn a_gap_that_another_programs_compaction_may_have_left_is_no_damage() {
    let sim = SimDisk::new();
    filled(&sim).0.close().unwrap();
    remove(&sim, 1..2);
    assert_eq!(open(&sim, LogConfig { is_compacted: true, ..small() }, LastShutdown::Clean).damage(), []);
}

#[test]
fn readers_keep_passing_a_gap_that_a_new_replica_has_copied() {
    let sim = SimDisk::new();
    let (log, _) = filled(&sim);
    remove(&sim, 1..2);
    close_files(&log);
    let rest = read_all(&log.reader()).unwrap();
    log.reader().stop_at_missing_batches(false);
    log.reader().stop_at_missing_batches(true);
    assert_eq!((read_all(&log.reader()).unwrap(), log.reader().damaged_segments()), (rest, 1));
}

#[test]
fn committed_records_are_not_read_while_their_markers_may_be_missing() {
    let sim = SimDisk::new();
    filled(&sim).0.close().unwrap();
    let reader = open(&sim, small(), LastShutdown::Clean).reader();
    reader.stop_at_missing_batches(true);
    remove(&sim, 1..2);
    let read = reader.read_committed(Offset(0), ReadOptions::up_to(reader.end()));
    assert!(matches!(read, Err(ReadError::Corrupt { .. })));
}

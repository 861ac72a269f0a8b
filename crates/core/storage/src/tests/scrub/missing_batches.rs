//! Tests of segments that were removed, or shortened by whole batches.

use super::*;
use crate::files::inventory::Inventory;
use crate::tests::compaction::{begin_segment, compact, keyed};
use crate::{LogConfig, ReadPurpose};

fn remove(sim: &SimDisk, numbers: Range<usize>) {
    files(sim, ".log")[numbers].iter().for_each(|path| Disk::sim(sim.clone()).remove_file(path).unwrap());
}

fn close_files(log: &Log) {
    log.reader().segment_list().all().iter().for_each(|segment| segment.close_files());
}

#[track_caller]
fn assert_stops_until_repaired(sim: &SimDisk, log: &mut Log) {
    let (other, batches) = filled(&SimDisk::new());
    log.reader().set_replicated(true);
    assert!(matches!(read_all(&log.reader()), Err(ReadError::Corrupt { .. })));
    check_all(log);
    repair_all(log, &other.reader()).unwrap();
    assert_eq!(files(sim, ".index").len(), files(sim, ".log").len());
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
            log.dir().checkpoints().write_checkpoints().unwrap();
            log.close().unwrap();
            if removed.is_empty() {
                Disk::sim(sim.clone()).write_atomic(&files(&sim, ".log")[0], &batches[0].bytes).unwrap();
            }
            remove(&sim, removed);
            let mut log = open(&sim, small(), stop);
            assert_eq!(log.reader().damaged_segments(), 1, "{stop:?}");
            assert_stops_until_repaired(&sim, &mut log);
        }
    }
}

#[test]
fn files_that_are_removed_from_an_open_log_come_back() {
    let sim = SimDisk::new();
    let (mut log, _) = filled(&sim);
    remove(&sim, 1..3);
    close_files(&log);
    assert_stops_until_repaired(&sim, &mut log);
}

#[test]
fn the_oldest_files_of_an_only_replica_may_be_removed() {
    let sim = SimDisk::new();
    let (log, batches) = filled(&sim);
    log.reader().update_inventory().unwrap();
    remove(&sim, 0..2);
    close_files(&log);
    assert_eq!(read_all(&log.reader()).unwrap().last(), batches.last());
    assert_eq!((check_all(&log), log.reader().damaged_segments()), (vec![], 0));
    let dir = log_dir(&sim.fork_after_process_crash());
    dir.checkpoints().accept_late_start(NAME);
    assert_eq!(Log::open(&dir, NAME, small(), LastShutdown::ProcessCrash).unwrap().damage(), []);
}

#[test]
fn a_gap_that_another_programs_compaction_may_have_left_is_no_damage() {
    let sim = SimDisk::new();
    filled(&sim).0.close().unwrap();
    remove(&sim, 1..2);
    let damage = || open(&sim, LogConfig { is_compacted: true, ..small() }, LastShutdown::Clean).damage();
    assert_eq!(damage().len(), 1);
    Inventory::remove(&Disk::sim(sim.clone()), first_segment().parent().unwrap()).unwrap();
    assert_eq!(damage(), []);
}

#[test]
fn consumers_pass_only_the_oldest_files_of_an_only_replica() {
    for (removed, stops) in [(1, [true, true]), (0, [false, true])] {
        let sim = SimDisk::new();
        let (log, _) = filled(&sim);
        let (reader, gap) = (log.reader(), log.reader().sealed_segments()[removed].base_offset);
        remove(&sim, removed..removed + 1);
        close_files(&log);
        let stops_for = |purpose| match reader.read(gap, ReadOptions { purpose, ..ReadOptions::up_to(reader.end()) }) {
            Ok(Some(_)) => false,
            Err(ReadError::Corrupt { .. }) => true,
            other => panic!("{other:?}"),
        };
        assert_eq!([ReadPurpose::Consume, ReadPurpose::Copy].map(stops_for), stops);
    }
}

#[test]
fn committed_records_are_not_read_while_their_markers_may_be_missing() {
    let sim = SimDisk::new();
    filled(&sim).0.close().unwrap();
    let reader = open(&sim, small(), LastShutdown::Clean).reader();
    reader.set_replicated(true);
    remove(&sim, 1..2);
    let read = reader.read_committed(Offset(0), ReadOptions::up_to(reader.end()));
    assert!(matches!(read, Err(ReadError::Corrupt { .. })));
}

fn replicated(sim: &SimDisk) -> Log {
    let (log, _) = filled(sim);
    log.reader().set_replicated(true);
    log.reader().update_inventory().unwrap();
    log.dir().checkpoints().write_checkpoints().unwrap();
    log
}

#[test]
fn the_oldest_files_of_one_of_several_replicas_come_back() {
    for stop in [None, Some(LastShutdown::Clean), Some(LastShutdown::ProcessCrash), Some(LastShutdown::PowerFailure)] {
        let sim = SimDisk::new();
        let mut log = replicated(&sim);
        // A tiered log may not have uploaded them.
        log.reader().store_remote_log_file(b"state").unwrap();
        remove(&sim, 0..2);
        close_files(&log);
        for stop in [stop, stop].into_iter().flatten() {
            log.close().unwrap();
            log = open(&sim, small(), stop);
        }
        assert!(log.truncate_damage().unwrap().is_empty());
        assert_stops_until_repaired(&sim, &mut log);
    }
}

#[test]
fn missing_batches_expire_only_with_a_later_record() {
    for removed in [0..2, 1..2] {
        let sim = SimDisk::new();
        let log = replicated(&sim);
        let (behind, end) = (log.reader().sealed_segments()[2].base_offset, log.reader().end().offset);
        log.close().unwrap();
        remove(&sim, removed);
        let reader = open(&sim, small(), LastShutdown::Clean).reader();
        reader.set_replicated(true);
        let config = LogConfig { retention_ms: 1, ..small() };
        let starts: Vec<_> =
            (0..30).map(|now| reader.retained_from(&config, Timestamp(now), end, end).unwrap()).collect();
        assert!(!starts.contains(&behind) && starts.contains(&end), "{starts:?}");
    }
}

#[test]
fn segments_that_expired_without_a_checkpoint_are_not_missed() {
    let sim = SimDisk::new();
    let mut log = replicated(&sim);
    log.expire_to(log.reader().sealed_segments()[2].base_offset).unwrap();
    let again = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    assert_eq!((again.damage(), again.reader().log_start_offset()), (vec![], log.reader().log_start_offset()));
}

fn compacted(sim: &SimDisk) -> Log {
    let mut log = create(sim, small());
    for n in 0..60 {
        let key = if n % 3 == 0 { "hot".to_owned() } else { n.to_string() };
        append(&mut log, &[keyed(Compression::None, &[(&key, Some("value"))])]);
    }
    begin_segment(&mut log);
    assert!(compact(&mut log, NOW.0) > 0);
    log.dir().checkpoints().write_checkpoints().unwrap();
    log
}

#[test]
fn a_compacted_segment_that_was_removed_or_emptied_is_damaged_and_never_patched() {
    for is_emptied in [false, true] {
        let (sim, other) = (SimDisk::new(), compacted(&SimDisk::new()).reader());
        drop(compacted(&sim));
        match is_emptied {
            true => Disk::sim(sim.clone()).write_atomic(&files(&sim, ".log")[1], &[]).unwrap(),
            false => remove(&sim, 1..2),
        }
        open(&sim, small(), LastShutdown::ProcessCrash).close().unwrap();
        let mut log = open(&sim, small(), LastShutdown::Clean);
        assert_eq!(log.damage().len(), 1);
        let refused = repair_all(&mut log, &other).unwrap_err();
        assert_eq!(refused.to_string(), "a compaction has changed the segment");
    }
}

#[test]
fn a_full_disk_does_not_hide_the_loss_of_a_compacted_segment() {
    let sim = SimDisk::new();
    drop(compacted(&sim));
    remove(&sim, 3..4);
    let mut log = open(&sim, small(), LastShutdown::ProcessCrash);
    log.reader().set_replicated(true);
    let refuse_file = || sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    let damage = || open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash).damage();
    refuse_file();
    log.reader().update_inventory().unwrap();
    assert_eq!((damage(), log.damage().len()), (log.damage(), 1));
    refuse_file();
    log.expire_to(log.reader().sealed_segments()[1].base_offset).unwrap();
    assert_eq!(damage(), log.damage());
}

#[test]
fn segments_enter_the_inventory_once_there_is_room() {
    let sim = SimDisk::new();
    let reader = filled(&sim).0.reader();
    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    (0..2).for_each(|_| reader.update_inventory().unwrap());
    let inventory = Inventory::load(&Disk::sim(sim), first_segment().parent().unwrap()).unwrap();
    assert_eq!(inventory.entries.len(), reader.sealed_segments().len());
}

#[test]
fn no_crash_of_a_compaction_looks_like_a_loss() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    // Most segments lose their last batch, which leaves a gap.
    (0..60).for_each(|n| _ = append(&mut log, &[keyed(Compression::None, &[(&(n % 9).to_string(), Some("value"))])]));
    begin_segment(&mut log);
    log.flush().unwrap();
    sim.forget_history();
    assert!(compact(&mut log, NOW.0) > 0);
    for crashed in sim.crash_points() {
        assert_eq!(open(&crashed.fork_after_process_crash(), small(), LastShutdown::ProcessCrash).damage(), []);
    }
}

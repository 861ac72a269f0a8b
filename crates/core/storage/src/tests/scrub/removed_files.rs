//! Tests that a log never takes missing oldest segments for a deletion, and never a deletion for missing segments.

use std::sync::Arc;

use record::LeaderEpoch;

use super::*;
use crate::files::checkpoint;
use crate::tests::compaction::{begin_segment, compact, keyed};
use crate::{AppendOutcomes, FutureLog, LeftoverPartitionDirKind, LogDir};

const STOPS: [LastShutdown; 3] = [LastShutdown::Clean, LastShutdown::ProcessCrash, LastShutdown::PowerFailure];
const STARTS: &str = "/data/log-start-offset-checkpoint";
const STARTS_COPY: &str = "/data/.ottla-log-start-offsets";

/// The ends of the names of the files that a clean-up may take besides segments, in groups.
const OTHER_FILES: [&[&str]; 6] = [
    &["sealed-segments"],
    &["leader-epoch-checkpoint"],
    &["partition.metadata", "partition.metadata.copy"],
    &[".index", ".timeindex"],
    &[".snapshot", ".windows", "offset-gaps"],
    &["-offset-checkpoint"],
];

/// Removes the files of the log and of its log directory whose names end with `suffix`.
fn remove_all(sim: &SimDisk, suffix: &str) {
    let disk = Disk::sim(sim.clone());
    for dir in [PathBuf::from("/data"), Path::new("/data").join(NAME)] {
        for entry in disk.read_dir(&dir).unwrap().iter().filter(|entry| entry.name.ends_with(suffix)) {
            disk.remove_file(&dir.join(&entry.name)).unwrap();
        }
    }
}

fn remove_oldest(sim: &SimDisk, count: usize) {
    for path in &files(sim, ".log")[..count] {
        Disk::sim(sim.clone()).remove_file(path).unwrap();
    }
}

/// Opens the log as a node does, which creates it again if it has no topic id.
fn reopen(sim: &SimDisk, stop: LastShutdown) -> Log {
    if log_dir(sim).topic_id(NAME).unwrap().is_some() { open(sim, small(), stop) } else { create(sim, small()) }
}

fn base_of_segment(log: &Log, number: usize) -> Offset {
    log.reader().segment_list().all()[number].base_offset
}

/// Returns the disk of a replica that has stopped, and the batches of its log, which begins at `start`.
fn stopped(start: Offset, stop: LastShutdown) -> (SimDisk, Vec<ExpectedBatch>) {
    let sim = SimDisk::new();
    let (mut log, _) = filled(&sim);
    log.reader().set_replicated(true);
    log.advance_start(start).unwrap();
    let batches = read_all(&log.reader()).unwrap();

    // A crash comes before the first inventory, and before the first regular checkpoint.
    if stop == LastShutdown::Clean {
        let dir = Arc::clone(log.dir());
        log.close().unwrap();
        dir.checkpoints().write_checkpoints().unwrap();
    }
    (sim, batches)
}

#[track_caller]
fn assert_is_intact_from(log: &Log, start: Offset) {
    assert_eq!((log.damage(), log.reader().log_start_offset()), (vec![], start));
    read_all(&log.reader()).unwrap();
}

#[track_caller]
fn assert_notices_removal(sim: &SimDisk, start: Offset) {
    let sim = sim.fork_after_process_crash();
    remove_oldest(&sim, 1);
    remove_all(&sim, "sealed-segments");
    let log = open(&sim, small(), LastShutdown::ProcessCrash);
    assert_eq!((log.damage().len(), log.reader().log_start_offset()), (1, start));
}

#[test]
fn the_oldest_segments_are_repaired_whatever_other_files_go_with_them() {
    let (other, all) = filled(&SimDisk::new());
    let within_batch =
        all.iter().find(|batch| batch.base > base_of_segment(&other, 1).0 && batch.next > batch.base + 1);
    for start in [Offset(0), Offset(within_batch.unwrap().base + 1)] {
        for stop in STOPS {
            let (whole, batches) = stopped(start, stop);
            for groups in 0..1 << OTHER_FILES.len() {
                let sim = whole.fork_after_process_crash();
                let removed = (0..OTHER_FILES.len()).filter(|group| groups & (1 << group) != 0);
                let removed: Vec<&str> = removed.flat_map(|group| OTHER_FILES[group]).copied().collect();
                for suffix in &removed {
                    remove_all(&sim, suffix);
                }
                remove_oldest(&sim, 2);
                let case = format!("from {start} after {stop:?} without {removed:?}");

                // The second start finds what the first one has left.
                drop(reopen(&sim, stop));
                let mut log = reopen(&sim, LastShutdown::ProcessCrash);
                assert_eq!(log.reader().log_start_offset(), start, "{case}");
                assert!(matches!(read_all(&log.reader()), Err(ReadError::Corrupt { .. })), "{case}");
                assert!(log.truncate_damage().unwrap().is_empty(), "{case}");

                log.flush().unwrap();
                repair_all(&mut log, &other.reader()).expect(&case);
                let again = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
                for log in [log, again] {
                    assert_eq!((check_all(&log), &read_all(&log.reader()).unwrap()), (vec![], &batches), "{case}");
                }
            }
        }
    }
}

#[test]
fn an_open_log_that_loses_all_its_files_takes_records_and_is_repaired() {
    let sim = SimDisk::new();
    let (mut other, _) = filled(&SimDisk::new());
    let (mut log, _) = filled(&sim);
    log.reader().set_replicated(true);
    let later = [batch(Compression::None, &[99], 500)];
    // The last two segments are not on disk yet.
    append(&mut log, &later);
    append(&mut log, &later);
    for path in files(&sim, "") {
        Disk::sim(sim.clone()).remove_file(&path).unwrap();
    }
    for segment in log.reader().segment_list().all() {
        segment.close_files();
    }

    let last = log.reader().end().offset + -1;
    assert!(matches!(read_batch(&log.reader(), last), Err(ReadError::Corrupt { .. })));
    assert!(log.scrub().finds_damage_in_active_segment(NOW, &|_| Ok(())).unwrap());
    append(&mut log, &later);
    log.flush().unwrap();

    for _ in 0..3 {
        append(&mut other, &later);
    }
    repair_all(&mut log, &other.reader()).unwrap();
    assert_eq!(read_all(&log.reader()).unwrap(), read_all(&other.reader()).unwrap());
}

#[test]
fn no_crash_of_a_start_hides_the_loss() {
    let (sim, _) = stopped(Offset(0), LastShutdown::ProcessCrash);
    remove_oldest(&sim, 2);
    Disk::sim(sim.clone()).sync_dir(&Path::new("/data").join(NAME)).unwrap();
    sim.forget_history();
    let end = open(&sim, small(), LastShutdown::ProcessCrash).reader().end().offset;

    for crashed in sim.crash_points() {
        for subset in crashed.subsets(4) {
            let log = open(&crashed.power_failure(subset), small(), LastShutdown::PowerFailure);
            let offsets = log.reader().log_start_offset()..log.reader().end().offset;
            assert_eq!((offsets, log.damage().len()), (Offset(0)..end, 1));
        }
    }
}

#[test]
fn the_inventory_alone_proves_the_loss() {
    let (sim, _) = stopped(Offset(0), LastShutdown::Clean);
    remove_all(&sim, "start-offsets");
    remove_oldest(&sim, 1);
    let log = open(&sim, small(), LastShutdown::Clean);
    assert_eq!((log.damage().len(), log.reader().log_start_offset()), (1, Offset(0)));
}

#[test]
fn the_next_checkpoint_replaces_removed_evidence() {
    let sim = SimDisk::new();
    let (log, _) = filled(&sim);
    remove_all(&sim, "start-offsets");
    log.dir().checkpoints().renew_log_start_offsets();
    log.dir().checkpoints().write_checkpoints().unwrap();
    assert_notices_removal(&sim, Offset(0));
}

#[test]
fn a_salvage_gives_up_oldest_segments_that_no_replica_has() {
    let (sim, batches) = stopped(Offset(1), LastShutdown::ProcessCrash);
    let first_left = base_of_segment(&open(&sim, small(), LastShutdown::ProcessCrash), 2);
    remove_oldest(&sim, 2);
    let mut log = open(&sim, small(), LastShutdown::ProcessCrash);
    append(&mut log, &[batch(Compression::None, &[99], 10)]);
    log.flush().unwrap();

    let plan = salvage(&mut log, &TransactionResults::default()).unwrap();
    assert_eq!(plan.lost, vec![Offset(1)..first_left; 1]);
    let again = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
    assert_is_intact_from(&again, Offset(1));
    let left = batches.iter().filter(|batch| batch.base >= first_left.0).count();
    assert_eq!(read_all(&again.reader()).unwrap().len(), left + 2, "with a marker and the new batch");
}

/// Returns a log on `sim` with several compacted segments.
fn compacted(sim: &SimDisk) -> Log {
    let mut log = create(sim, small());
    for number in 0..60 {
        let key = if number % 3 == 0 { "hot".to_owned() } else { number.to_string() };
        append(&mut log, &[keyed(Compression::None, &[(&key, Some("value"))])]);
    }
    begin_segment(&mut log);
    assert!(compact(&mut log, NOW.0) > 0);
    log.dir().checkpoints().write_checkpoints().unwrap();
    log
}

#[test]
fn a_compacted_log_misses_a_middle_segment_that_goes_with_its_note_of_gaps() {
    let whole = SimDisk::new();
    let log = compacted(&whole);
    log.reader().update_inventory().unwrap();

    for stop in STOPS {
        let sim = whole.fork_after_process_crash();
        remove_all(&sim, "offset-gaps");
        Disk::sim(sim.clone()).remove_file(&files(&sim, ".log")[1]).unwrap();
        assert!(!open(&sim, small(), stop).damage().is_empty(), "{stop:?}");
    }
}

#[test]
fn a_compacted_log_misses_its_oldest_segments_and_is_never_patched() {
    let whole = SimDisk::new();
    let log = compacted(&whole);

    for stop in STOPS {
        let sim = whole.fork_after_process_crash();
        remove_all(&sim, "sealed-segments");
        remove_oldest(&sim, 1);
        drop(open(&sim, small(), stop));
        let mut damaged = open(&sim, small(), LastShutdown::ProcessCrash);
        assert_eq!((damaged.damage().len(), damaged.reader().log_start_offset()), (1, Offset(0)), "{stop:?}");
        let refused = repair_all(&mut damaged, &log.reader()).unwrap_err();
        assert_eq!(refused.to_string(), "a compaction has changed the segment");
    }
}

#[test]
fn a_repair_brings_the_first_leader_epochs_back() {
    let [(sim, original), (_, other)] = [(); 2].map(|()| {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        for number in 0..20 {
            let bytes = batch(Compression::None, &[number], 80);
            log.append(&[produced(&bytes)], LeaderEpoch(number as i32 / 3), NOW, &mut AppendOutcomes::new()).unwrap();
        }
        log.flush().unwrap();
        (sim, log)
    });
    remove_all(&sim, "leader-epoch-checkpoint");
    remove_oldest(&sim, 2);
    let mut log = open(&sim, small(), LastShutdown::PowerFailure);
    assert!(log.scrub().read_first_epochs().unwrap().is_none(), "the batches are still missing");

    repair_all(&mut log, &other.reader()).unwrap();
    let first = log.scrub().read_first_epochs().unwrap().unwrap();
    log.restore_first_epochs(first).unwrap();
    let again = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
    assert_eq!((log.epochs(), again.epochs()), (original.epochs(), original.epochs()));
}

#[test]
fn no_crash_of_a_deletion_looks_like_a_loss() {
    let deletions: [fn(&mut Log, Offset); 4] = [
        |log, offset| drop(log.expire_to(offset).unwrap()),
        |log, offset| drop(log.advance_start(offset + 1).unwrap()),
        |log, offset| drop(log.truncate_fully_and_start_at(offset + 1_000).unwrap()),
        |log, offset| drop(log.start_recopy(offset).unwrap()),
    ];
    for (number, delete) in deletions.into_iter().enumerate() {
        let sim = SimDisk::new();
        let (mut log, _) = filled(&sim);
        log.reader().set_replicated(true);
        log.reader().update_inventory().unwrap();
        log.dir().checkpoints().write_checkpoints().unwrap();
        sim.forget_history();
        let offset = base_of_segment(&log, 3);
        delete(&mut log, offset);

        for (seed, crashed) in (0..).zip(sim.crash_points()) {
            let log = open(&crashed.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
            assert_eq!(log.damage(), [], "deletion {number}");
            for subset in [PowerLossOutcome::None, PowerLossOutcome::Random(seed)] {
                let log = open(&crashed.power_failure(subset), small(), LastShutdown::PowerFailure);
                assert_eq!(log.damage(), [], "deletion {number}");
            }
        }
    }
}

#[test]
fn retention_frees_a_disk_that_has_no_room_for_the_checkpoint() {
    let sim = SimDisk::new();
    let (mut log, _) = filled(&sim);
    let start = base_of_segment(&log, 2);
    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert!(!log.expire_to(start).unwrap().is_empty());
    assert_is_intact_from(&open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash), start);

    log.dir().checkpoints().write_checkpoints().unwrap();
    assert_notices_removal(&sim, start);
}

#[test]
fn a_log_of_kafka_or_an_earlier_release_begins_with_its_first_segment() {
    for has_copy in [false, true] {
        let sim = SimDisk::new();
        let start = base_of_segment(&filled(&sim).0, 2);
        remove_oldest(&sim, 2);
        // Their checkpoint may lag behind the segments.
        let (disk, lagging) = (Disk::sim(sim.clone()), b"0\n1\norders 3 1\n");
        disk.write_atomic(Path::new(STARTS), lagging).unwrap();
        disk.remove_file(Path::new(STARTS_COPY)).unwrap();
        if has_copy {
            disk.write_atomic(Path::new(STARTS_COPY), &checkpoint::with_checksum(lagging)).unwrap();
        }

        // The first process ends before it has opened the log.
        Log::create(&log_dir(&sim), "other-0", TOPIC_ID, small()).unwrap();
        for stop in STOPS {
            assert_is_intact_from(&open(&sim, small(), stop), start);
        }
        assert_notices_removal(&sim, start);
    }
}

fn open_as_only_replica(sim: &SimDisk) -> Log {
    let dir = log_dir(sim);
    dir.checkpoints().accept_late_start(NAME);
    Log::open(&dir, NAME, small(), LastShutdown::ProcessCrash).unwrap()
}

#[test]
fn an_only_replica_keeps_its_late_start_when_it_gets_replicas_and_takes_files_back() {
    let sim = SimDisk::new();
    let (log, batches) = filled(&sim);
    let start = base_of_segment(&log, 1);
    let disk = Disk::sim(sim.clone());
    let bytes = disk.read(&first_segment()).unwrap();
    remove_oldest(&sim, 1);

    assert_is_intact_from(&open_as_only_replica(&sim), start);
    assert_is_intact_from(&open(&sim, small(), LastShutdown::ProcessCrash), start);
    assert_notices_removal(&sim, start);

    disk.write_atomic(&first_segment(), &bytes).unwrap();
    assert_eq!(read_all(&open_as_only_replica(&sim).reader()).unwrap(), batches);
}

#[test]
fn files_that_a_running_only_replica_has_lost_are_no_damage_later() {
    let sim = SimDisk::new();
    let (log, _) = filled(&sim);
    let start = base_of_segment(&log, 2);
    remove_oldest(&sim, 2);
    for segment in log.reader().segment_list().all() {
        segment.close_files();
    }
    read_all(&log.reader()).unwrap();

    let dir = Arc::clone(log.dir());
    log.close().unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    assert_is_intact_from(&open(&sim, small(), LastShutdown::Clean), start);
}

#[test]
fn a_late_start_follows_a_log_that_was_a_stray_or_has_moved() {
    let sim = SimDisk::new();
    let start = base_of_segment(&filled(&sim).0, 1);
    remove_oldest(&sim, 1);
    drop(open_as_only_replica(&sim));

    let dir = log_dir(&sim);
    let stray = dir.set_all_aside(&[NAME], LeftoverPartitionDirKind::Stray).unwrap().remove(0);
    dir.restore_leftover(&stray, NAME).unwrap();
    let log = create(&sim, small());
    assert_is_intact_from(&log, start);

    log.reader().set_replicated(true);
    dir.disk().create_dir_all(Path::new("/other")).unwrap();
    let other = Arc::new(LogDir::new(dir.disk().clone(), PathBuf::from("/other")));
    let future = FutureLog::begin(log.dir(), &other, NAME, log.reader()).unwrap();
    let moved = future.replace_log(log, &Arc::new(small()));
    assert!(moved.error.is_none());
    assert_is_intact_from(&moved.log.unwrap(), start);
}

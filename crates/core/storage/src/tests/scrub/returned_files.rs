//! Tests of old files that somebody puts back after a compaction or an unclean repair.

use std::sync::Arc;

use record::TransactionResult::{Abort, Commit};

use super::lost_markers::give_up;
use super::*;
use crate::tests::compaction::{begin_segment, compact, keyed, records, try_compact};
use crate::tests::forks::stage;
use crate::tests::transactions::Action::{End, Write};
use crate::tests::transactions::{TransactionModel, committed};
use crate::{CompactionError, LogConfig, NewLog, StageError};

const STOPS: [LastShutdown; 3] = [LastShutdown::Clean, LastShutdown::ProcessCrash, LastShutdown::PowerFailure];

/// The path and the content of a file.
type SavedFile = (PathBuf, Vec<u8>);

fn save(sim: &SimDisk) -> Vec<SavedFile> {
    files(sim, ".log").into_iter().map(|path| (path.clone(), Disk::sim(sim.clone()).read(&path).unwrap())).collect()
}

fn put_back(sim: &SimDisk, saved: &[SavedFile]) {
    saved.iter().for_each(|(path, bytes)| Disk::sim(sim.clone()).write_atomic(path, bytes).unwrap());
}

fn remove_inventory(sim: &SimDisk) {
    Disk::sim(sim.clone()).remove_file(&first_segment().with_file_name("sealed-segments")).unwrap();
}

fn compacting() -> LogConfig {
    LogConfig { is_compacted: true, ..LogConfig::default() }
}

fn close(log: Log, is_replicated: bool) {
    log.reader().stop_at_missing_batches(is_replicated);
    log.dir().write_checkpoints().unwrap();
    log.close().unwrap();
}

/// Returns a closed log in which a compaction has merged four segments, and its files from before. Each had a key of
/// its own, and `stale` values of a common one.
fn merged(stale: usize, is_replicated: bool) -> (SimDisk, Vec<SavedFile>) {
    let sim = SimDisk::new();
    let mut log = create(&sim, compacting());
    for own in ["a", "b", "c", "d"] {
        for key in std::iter::repeat_n("common", stale).chain([own]) {
            append(&mut log, &[keyed(Compression::None, &[(key, Some(own))])]);
        }
        log.seal().unwrap();
    }
    begin_segment(&mut log);
    let saved = save(&sim);
    compact(&mut log, NOW.0);
    assert_eq!(log.reader().segment_count(), 2);
    close(log, is_replicated);
    (sim, saved)
}

fn copy_of(sim: &SimDisk) -> Log {
    open(&sim.fork_after_process_crash(), compacting(), LastShutdown::ProcessCrash)
}

/// Repairs all segments of a compacted `log`, and checks that it then has the records of the `other` one.
#[track_caller]
pub(super) fn assert_repairs(log: &Log, other: &Log) {
    let source = replica(other.reader());
    let run = SegmentRepairOptions { is_compacted: true, ..repair_run(log, &source, NOW) };
    log.damage().iter().for_each(|damage| drop(log.scrub().repair(damage.segment, &run).unwrap()));
    assert_eq!((records(&log.reader()), log.damage()), (records(&other.reader()), vec![]));
}

#[test]
fn a_replica_serves_no_file_from_before_a_compaction_and_is_repaired_whatever_crashes() {
    for (stale, count, stop) in [(1, 1, STOPS[0]), (9, 1, STOPS[1]), (9, 2, STOPS[2]), (1, 4, STOPS[0])] {
        let (sim, saved) = merged(stale, true);
        let other = copy_of(&sim);
        put_back(&sim, &saved[..count]);
        let mut log = open(&sim, compacting(), stop);
        log.reader().stop_at_missing_batches(true);
        assert!(matches!(read_batch(&log.reader(), Offset(0)), Err(ReadError::Corrupt { .. })), "{stale} {count}");
        assert!(log.truncate_damage().unwrap().is_empty());
        sim.forget_history();
        assert_repairs(&log, &other);
        assert_eq!(copy_of(&sim).damage(), []);
        sim.crash_points().for_each(|crashed| assert_repairs(&copy_of(&crashed), &other));
        let kept = Path::new("/data/quarantine").join(NAME).join(first_segment().file_name().unwrap());
        assert_eq!(Disk::sim(sim).read(&kept).unwrap(), saved[0].1);
    }
}

#[test]
fn the_scrubber_finds_a_file_that_is_overwritten_in_an_open_log() {
    for stale in [1, 9] {
        let (sim, saved) = merged(stale, true);
        let (other, log) = (copy_of(&sim), open(&sim, compacting(), LastShutdown::Clean));
        log.reader().stop_at_missing_batches(true);
        put_back(&sim, &saved[..1]);
        assert_eq!(check_all(&log).len(), 1);
        assert!(matches!(read_batch(&log.reader(), Offset(0)), Err(ReadError::Corrupt { .. })));
        assert_repairs(&log, &other);
    }
}

/// Writes into the files, as `cp` does, so that open descriptors see the change.
fn copy_over(sim: &SimDisk, (path, bytes): &SavedFile) {
    let file = Disk::sim(sim.clone()).open(path, OpenMode::ReadWrite).unwrap();
    file.set_len(0).and_then(|()| file.write_all_at(bytes, 0)).unwrap();
}

#[test]
fn nobody_reads_a_file_that_is_overwritten_in_an_open_log() {
    type Read = fn(&mut Log) -> bool;
    let refusals: [Read; 4] = [
        |log| matches!(read_batch(&log.reader(), Offset(0)), Err(ReadError::Corrupt { .. })),
        |log| matches!(log.reader().offset_for_timestamp(Timestamp(0), Offset(99)), Err(ReadError::Corrupt { .. })),
        |log| {
            begin_segment(log);
            log.flush().unwrap();
            matches!(try_compact(log, NOW, MEMORY), Err(CompactionError::Damaged { .. }))
        },
        |log| {
            let source = log.source(log.reader().end().offset);
            matches!(stage(&source, &source.prefix(source.summary().end).unwrap()), Err(StageError::Damaged))
        },
    ];
    for (stale, (number, is_refused)) in [1, 9].into_iter().flat_map(|n| [n; 4].into_iter().zip((0..).zip(refusals))) {
        let (sim, old) = merged(stale, false);
        let mut log = open(&sim, compacting(), LastShutdown::Clean);
        copy_over(&sim, &old[0]);
        assert!(is_refused(&mut log), "{stale} {number}");
        assert_eq!(log.reader().damaged_segments(), 1, "{stale} {number}");
        log.scrub().mark_changed_files();
        assert!(log.reader().is_overwritten(Offset(0)), "{stale} {number}");
    }
}

#[test]
fn an_open_log_serves_the_right_file_once_it_is_back() {
    for restore in [copy_over, |sim: &SimDisk, file: &SavedFile| put_back(sim, std::slice::from_ref(file))] {
        let (sim, old) = merged(9, true);
        let log = open(&sim, compacting(), LastShutdown::Clean);
        let (right, wanted) = (save(&sim), records(&log.reader()));
        copy_over(&sim, &old[0]);
        assert!(read_batch(&log.reader(), Offset(0)).is_err());
        restore(&sim, &right[0]);
        log.scrub().mark_changed_files();
        assert_eq!((log.reader().damaged_segments(), records(&log.reader())), (0, wanted));
    }
}

#[test]
fn the_right_file_needs_no_restart_after_the_old_one_was_marked() {
    for (stale, is_marked_by_start) in [(1, false), (9, false), (9, true)] {
        let (sim, old) = merged(stale, false);
        let (right, wanted) = (save(&sim), records(&copy_of(&sim).reader()));
        let early = (!is_marked_by_start).then(|| open(&sim, compacting(), LastShutdown::Clean));
        copy_over(&sim, &old[0]);
        let log = early.unwrap_or_else(|| open(&sim, compacting(), LastShutdown::Clean));
        check_all(&log);
        log.reader().update_inventory().unwrap();
        assert!(log.reader().is_overwritten(Offset(0)) && !log.reader().has_right_file_again(Offset(0)));
        copy_over(&sim, &right[0]);
        log.scrub().mark_changed_files();
        assert!(log.reader().has_right_file_again(Offset(0)));
        log.scrub().repair(Offset(0), &repair_run(&log, &nobody, NOW)).unwrap();
        assert_eq!((log.damage(), records(&log.reader()), copy_of(&sim).damage()), (vec![], wanted, vec![]));
    }
}

/// Restarts gracefully with so many other logs that the shutdown describes them for the next start.
fn restart_among_many(sim: &SimDisk, log: Log) -> Log {
    let dir = Arc::clone(log.dir());
    let new = |index| NewLog { name: format!("other-{index}"), topic_id: TOPIC_ID, config: small().into() };
    let others = dir.create_logs((0..5).map(new).collect(), 1).into_iter().map(Result::unwrap);
    assert!(dir.close_logs(others.chain([log]).collect(), 1).iter().all(Result::is_ok));
    dir.mark_clean_shutdown().unwrap();
    let dir = log_dir(sim);
    let stop = dir.begin_session().unwrap();
    dir.open_logs(&[(NAME.to_owned(), compacting().into())], stop, 1, &|_| {}).remove(0).unwrap()
}

#[test]
fn a_start_after_a_graceful_shutdown_finds_files_that_were_put_back_before_it() {
    for (number, damaged) in [(0, 1), (1, 0)] {
        let (sim, saved) = merged(9, false);
        let (names, log) = (files(&sim, ".log"), open(&sim, compacting(), LastShutdown::Clean));
        put_back(&sim, &saved[number..=number]);
        assert_eq!((restart_among_many(&sim, log).reader().damaged_segments(), files(&sim, ".log")), (damaged, names));
    }
}

#[test]
fn a_start_after_a_graceful_shutdown_rebuilds_indexes_that_were_removed_before_it() {
    let sim = SimDisk::new();
    let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
    [Write(1), End(1, Abort)].into_iter().for_each(|action| model.run(&mut log, action));
    log.seal().unwrap();
    for extension in ["index", "txnindex", "aborted"] {
        Disk::sim(sim.clone()).remove_file(&first_segment().with_extension(extension)).unwrap();
    }
    assert_eq!(committed(&restart_among_many(&sim, log).reader()), model.expected());
}

#[test]
fn an_only_replica_reports_what_an_old_file_lacks_and_an_unclean_repair_keeps_what_it_has() {
    for (stale, config) in [(1, compacting()), (9, compacting()), (9, LogConfig::default())] {
        let (sim, saved) = merged(stale, false);
        put_back(&sim, &saved[..1]);
        close(open(&sim, config.clone(), LastShutdown::Clean), false);
        let log = open(&sim, config.clone(), LastShutdown::Clean);
        assert_eq!(log.reader().damaged_segments(), 1, "{stale}");
        assert_eq!(read_batch(&log.reader(), Offset(0)).is_err(), config.is_compacted, "{stale}");
        give_up(&log).unwrap();
        assert_eq!((records(&log.reader()).len(), copy_of(&sim).damage()), (stale + 1, vec![]));
    }
}

#[test]
fn old_files_hide_nothing_in_a_log_without_an_inventory() {
    for (numbers, stop) in [1..2, 2..3, 1..4].into_iter().zip(STOPS) {
        let (sim, saved) = merged(2, false);
        let wanted = records(&copy_of(&sim).reader());
        remove_inventory(&sim);
        put_back(&sim, &saved[numbers]);
        let log = open(&sim, compacting(), stop);
        assert_eq!((log.damage(), records(&log.reader())), (vec![], wanted));
    }
}

#[test]
fn an_old_file_whose_end_was_compacted_away_brings_nothing_back_without_an_inventory() {
    let sim = SimDisk::new();
    let mut log = create(&sim, compacting());
    for keys in [&["a"][..], &["b", "c", "gone"]] {
        keys.iter().for_each(|key| _ = append(&mut log, &[keyed(Compression::None, &[(key, Some("old"))])]));
        log.seal().unwrap();
    }
    let old = save(&sim);
    // The last segment is too large to be merged.
    append(&mut log, &[keyed(Compression::None, &[("gone", Some(&"new".repeat(400)))])]);
    begin_segment(&mut log);
    log.set_config(LogConfig { segment_bytes: 1000, ..compacting() });
    compact(&mut log, NOW.0);
    let (wanted, names) = (records(&log.reader()), files(&sim, ".log"));
    assert!(!names.contains(&old[1].0) && names.contains(&old[2].0), "{names:?}");
    close(log, false);
    remove_inventory(&sim);
    put_back(&sim, &old[1..2]);
    sim.forget_history();
    drop(open(&sim, compacting(), LastShutdown::Clean));
    for crashed in sim.crash_points().chain([sim.clone()]) {
        let log = copy_of(&crashed);
        // Nothing proves that the last record of the file was compacted away, so the status tells of it.
        assert_eq!((records(&log.reader()), log.reader().damaged_segments()), (wanted.clone(), 1));
    }
}

#[test]
fn neither_a_wrong_offset_nor_a_wrong_name_displaces_other_segments() {
    let healthy = SimDisk::new();
    let (log, batches) = filled(&healthy);
    let second = log.reader().sealed_segments()[1].base_offset.0;
    close(log, false);
    remove_inventory(&healthy);
    crate::files::offset_gaps::allow(&Disk::sim(healthy.clone()), first_segment().parent().unwrap()).unwrap();
    let (saved, (first, later)) = (save(&healthy), batches.split_at(batches.partition_point(|one| one.base < second)));
    let mut flipped = saved[0].1.clone();
    flipped[bytes_of(&first[..first.len() - 1]).len() + 7] ^= 32;
    for bytes in [flipped, saved[2].1.clone()] {
        let sim = healthy.fork_after_process_crash();
        put_back(&sim, &[(first_segment(), bytes), (first_segment().with_extension("index"), Vec::new())]);
        assert_lost(&open(&sim, small(), LastShutdown::Clean).reader(), later, &(0..0));
    }
}

#[test]
fn a_replica_notices_a_given_up_batch_that_returns_whatever_its_size() {
    // One of these batches is as large as the marker that replaces it.
    for value_len in 30..50 {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        append(&mut log, &[batch(Compression::None, &[1], value_len)]);
        begin_segment(&mut log);
        log.flush().unwrap();
        let saved = save(&sim);
        overwrite(&sim, 70, |byte| !byte, 1);
        check_all(&log);
        give_up(&log).unwrap();
        close(log, true);
        put_back(&sim, &saved[..1]);
        assert_eq!(open(&sim, small(), LastShutdown::Clean).reader().damaged_segments(), 1, "{value_len}");
    }
}

#[test]
fn a_commit_that_returns_to_an_only_replica_counts() {
    let sim = SimDisk::new();
    let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
    for action in [Write(1), End(1, Commit)] {
        model.run(&mut log, action);
        log.seal().unwrap();
    }
    close(log, false);
    let saved = save(&sim);
    remove_inventory(&sim);
    put_back(&sim, &[(saved[1].0.clone(), Vec::new())]);
    let log = open(&sim, small(), LastShutdown::Clean);
    give_up(&log).unwrap();
    assert_ne!(committed(&log.reader()), model.expected());
    close(log, false);
    put_back(&sim, &saved[1..2]);
    assert_eq!(committed(&open(&sim, small(), LastShutdown::Clean).reader()), model.expected());
}

#[test]
fn the_right_file_ends_the_damage() {
    for count in [1, 3] {
        let (sim, old) = merged(9, false);
        let (right, wanted) = (save(&sim), records(&copy_of(&sim).reader()));
        put_back(&sim, &old[..count]);
        close(open(&sim, compacting(), LastShutdown::Clean), false);
        put_back(&sim, &right[..1]);
        let log = open(&sim, compacting(), LastShutdown::Clean);
        assert_eq!((log.damage(), records(&log.reader())), (vec![], wanted));
    }
}

#[test]
fn an_old_file_is_no_replacement_for_a_lost_one() {
    let (sim, old) = merged(9, true);
    Disk::sim(sim.clone()).remove_file(&first_segment()).unwrap();
    close(open(&sim, compacting(), LastShutdown::Clean), true);
    put_back(&sim, &old[..4]);
    assert_eq!(open(&sim, compacting(), LastShutdown::Clean).reader().damaged_segments(), 4);
}

#[test]
fn a_shortened_file_of_a_log_with_gaps_stays_readable() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig { index_interval_bytes: 100, ..compacting() });
    (0..20).for_each(|key| _ = append(&mut log, &[keyed(Compression::None, &[(&key.to_string(), Some("value"))])]));
    begin_segment(&mut log);
    compact(&mut log, NOW.0);
    let batches = read_all(&log.reader()).unwrap();
    close(log, true);
    put_back(&sim, &[(first_segment(), bytes_of(&batches[..10]))]);
    for _ in 0..2 {
        let log = open(&sim, compacting(), LastShutdown::Clean);
        log.reader().stop_at_missing_batches(true);
        assert_lost(&log.reader(), &batches, &(10..20));
        close(log, true);
    }
}

/// Repairs all segments of a compacted `log` uncleanly, and returns the offsets that are given up.
fn accept(log: &Log, replica: ReadReplica<'_>) -> Vec<Range<Offset>> {
    let run = SegmentRepairOptions { is_compacted: true, ..repair_run(log, replica, NOW) };
    let repair = |base| log.scrub().repair_uncleanly(base, &run, &|_| Ok(Default::default()), &|_| Ok(())).unwrap().1;
    log.damage().iter().flat_map(|damage| repair(damage.segment)).collect()
}

fn nobody(_: Offset) -> io::Result<RepairSourceRecords> {
    Err(io::ErrorKind::NotFound.into())
}

#[test]
fn old_files_fill_the_holes_of_another_replica_and_are_compacted_again() {
    let (sim, old) = merged(9, true);
    let wanted = records(&copy_of(&sim).reader());
    put_back(&sim, &old[..4]);
    let mut log = open(&sim, compacting(), LastShutdown::Clean);
    let first = record::Batch::parse(&old[0].1).unwrap().bytes();
    let only_first = |from| match from {
        Offset(0) => Ok(RepairSourceRecords { batches: first.to_vec(), ..RepairSourceRecords::default() }),
        _ => nobody(from),
    };
    assert_eq!((accept(&log, &only_first), records(&log.reader()).len()), (vec![], 40));
    compact(&mut log, NOW.0);
    assert_eq!(records(&log.reader()), wanted);
}

#[test]
fn an_accepted_file_brings_back_no_aborted_record() {
    // The first compaction removes the aborted record, and later ones its marker.
    for compactions in 1..4 {
        let sim = SimDisk::new();
        let config = LogConfig { segment_bytes: 100, ..compacting() };
        let (mut log, mut model) = (create(&sim, config.clone()), TransactionModel::default());
        [Write(1), End(1, Abort), Write(1), End(1, Commit)].into_iter().for_each(|one| model.run(&mut log, one));
        let old = save(&sim);
        for round in 0..compactions {
            begin_segment(&mut log);
            compact(&mut log, NOW.0 + round * 2 * RULES.delete_retention_ms);
        }
        close(log, false);
        put_back(&sim, &old[..1]);
        let log = open(&sim, config, LastShutdown::Clean);
        accept(&log, &nobody);
        assert!(!committed(&log.reader()).0.contains(&0), "{compactions}");
    }
}

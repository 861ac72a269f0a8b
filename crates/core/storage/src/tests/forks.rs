//! Tests that a fork has the committed records of its source, shares their files, and is independent all the same.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use host::sim::{CrashModel, DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, OpenMode, SimDisk};
use record::{Compression, LeaderEpoch, Offset, PartitionIndex, ReplicatedBatches, TransactionResult, Uuid};

use super::compaction::{compact, keyed, records};
use super::support::*;
use super::transactions::{committed, end, transactional, verify_transaction};
use crate::{
    AppendError, AppendOutcome, AppendOutcomes, LastShutdown, Log, LogDir, LogPrefix, LogSource, StageError,
    StagedContent, StagingTarget,
};

pub(super) const FORK: &str = "copy-3";
const TARGET: StagingTarget =
    StagingTarget { topic_id: Uuid([9; 16]), index: PartitionIndex(3), marker_epoch: LeaderEpoch(5), marker_time: NOW };

/// Returns a log with `batches` batches of two records each, five in a segment.
pub(super) fn filled(sim: &SimDisk, batches: i64) -> Log {
    let mut log = create(sim, small());
    for index in 0..batches {
        append(&mut log, &[batch(Compression::None, &[NOW.0 + index; 2], 20)]);
    }
    log
}

pub(super) fn stage(source: &LogSource, prefix: &LogPrefix) -> Result<StagedContent, StageError> {
    source.stage(TARGET, prefix, Duration::ZERO)
}

/// Gives the staged log its name, if there is one.
fn place(dir: &LogDir) {
    let staged = dir.staged_logs().take_staged(|_| true);
    dir.place_staged(staged.iter().map(|log| (log.clone(), FORK.to_owned())).collect()).unwrap();
    staged.iter().for_each(|log| dir.disk().remove_dir_all(&log.holder).unwrap());
}

pub(super) fn fork_of(dir: &Arc<LogDir>, source: &LogSource, end: i64) -> Log {
    assert_eq!(stage(source, &source.prefix(Offset(end)).unwrap()).unwrap(), StagedContent::Complete);
    place(dir);
    Log::open(dir, FORK, small(), LastShutdown::ProcessCrash).unwrap()
}

pub(super) fn fork(log: &Log, end: i64) -> Log {
    fork_of(log.dir(), &log.source(log.reader().end().offset), end)
}

fn all(log: &Log) -> Vec<ExpectedBatch> {
    read_all(&log.reader()).unwrap()
}

/// Returns the names and contents of the segments and indexes of a log.
fn contents(sim: &SimDisk, log: &str) -> Vec<(String, Vec<u8>)> {
    let (disk, dir) = (Disk::sim(sim.clone()), Path::new("/data").join(log));
    let names = disk.read_dir(&dir).unwrap().into_iter().map(|entry| entry.name);
    let names = names.filter(|name| name.ends_with("index") || name.ends_with(".log"));
    names.map(|name| (name.clone(), disk.read(&dir.join(name)).unwrap())).collect()
}

fn link_counts(sim: &SimDisk) -> Vec<u64> {
    files(sim, ".log").iter().map(|path| Disk::sim(sim.clone()).link_count(path).unwrap()).collect()
}

#[test]
fn a_fork_links_whole_segments_and_copies_only_the_one_that_is_cut() {
    for (end, batches, links) in
        [(0, 0, [1, 1, 1, 1]), (10, 5, [2, 1, 1, 1]), (15, 7, [2, 1, 1, 1]), (99, 12, [2, 2, 2, 1])]
    {
        let sim = SimDisk::new();
        let mut log = filled(&sim, 12);
        log.seal().unwrap();
        let copy = fork(&log, end);
        assert_eq!(all(&copy), all(&log)[..batches], "up to {end}");
        assert_eq!(link_counts(&sim), links, "up to {end}");
        assert_eq!(log.dir().topic_id(FORK).unwrap(), Some(TARGET.topic_id));
        assert_eq!(log.dir().checkpoints().high_watermark(FORK).unwrap(), Some(Offset(2 * batches as i64)));
    }
}

#[test]
fn a_log_that_was_compacted_since_it_was_sealed_is_forked_with_its_gaps() {
    let mut log = create(&SimDisk::new(), small());
    for key in ["a", "b", "a", "b", "b"] {
        append(&mut log, &[keyed(Compression::None, &[(key, Some("value"))])]);
    }
    log.seal().unwrap();
    assert_eq!(compact(&mut log, NOW.0), 1);
    let copy = fork(&log, 5);
    assert_eq!(records(&copy.reader()).iter().map(|(offset, ..)| *offset).collect::<Vec<_>>(), [2, 4]);
    assert_eq!(log.dir().checkpoints().compacted_to(FORK).unwrap(), Some(Offset(5)));
}

#[test]
fn segments_are_copied_where_they_cannot_be_linked() {
    let sim = SimDisk::new();
    let log = filled(&sim, 12);
    sim.inject(DiskFault::next(DiskOperationKind::Link, InjectedDiskFailure::Io).times(u64::MAX));
    assert_eq!(all(&fork(&log, 99)), all(&log));
    assert_eq!(link_counts(&sim), [1, 1, 1]);
}

#[test]
fn a_fork_reads_like_its_source_wherever_it_cuts_transactions() {
    let history = |sim: &SimDisk| {
        let (mut log, mut sequences) = (create(sim, small()), [0; 4]);
        for step in "1 2 1 3 c1 2 1 a2 3 2 a1 1 c3 c2 2".split(' ') {
            let id = step[step.len() - 1..].parse::<i64>().unwrap();
            match &step[..1] {
                "c" => _ = log.end_transaction(&end(id, TransactionResult::Commit), EPOCH, NOW).unwrap(),
                "a" => _ = log.end_transaction(&end(id, TransactionResult::Abort), EPOCH, NOW).unwrap(),
                _ => {
                    verify_transaction(&mut log, id, sequences[id as usize]);
                    append(&mut log, &[transactional(id, sequences[id as usize])]);
                    sequences[id as usize] += 1;
                }
            }
        }
        log
    };
    // The transactions at 11 and 14 never end.
    let visible = [0, 2, 3, 8, 9];
    for cut in 0..=15 {
        let sim = SimDisk::new();
        let copy = fork(&history(&sim), cut);
        let wanted: Vec<i64> = visible.into_iter().filter(|offset| *offset < cut).collect();
        let wanted = (wanted, copy.reader().end().offset.0);
        assert_eq!(committed(&copy.reader()), wanted, "cut at {cut}");
        let again = log_dir(&sim.power_failure(PowerLossOutcome::None));
        let copy = Log::open(&again, FORK, small(), LastShutdown::PowerFailure).unwrap();
        assert_eq!(committed(&copy.reader()), wanted, "cut at {cut}, after a power failure");
    }
}

#[test]
fn producers_of_the_source_start_over_also_on_a_replica_that_has_copied_the_fork() {
    let mut source = create(&SimDisk::new(), small());
    append(&mut source, &[sequenced(1, 0, 0, 1), sequenced(1, 0, 1, 1)]);
    let (mut staged, mut follower) = (fork(&source, 2), create(&SimDisk::new(), small()));
    staged.set_inherited_end(Offset(2));
    follower.set_inherited_end(Offset(2));
    follower.append_as_follower(&ReplicatedBatches::check(&bytes_of(&all(&staged))).unwrap(), NOW).unwrap();
    for mut log in [staged, follower] {
        let (first, mut outcomes) = (sequenced(1, 0, 0, 1), AppendOutcomes::new());
        for epoch in [6, 7] {
            log.append(&[produced(&first)], LeaderEpoch(epoch), NOW, &mut outcomes).unwrap();
        }
        let base_offset = Offset(2);
        assert_eq!(
            outcomes[..],
            [AppendOutcome::Appended { base_offset }, AppendOutcome::Duplicate { base_offset, timestamp: NOW }]
        );
    }
}

#[test]
fn a_replica_that_is_behind_or_has_diverged_stages_a_partial_log() {
    for (end, last_epoch, staged_end) in [(30, EPOCH, 24), (20, LeaderEpoch(3), 20)] {
        let log = filled(&SimDisk::new(), 12);
        let prefix = LogPrefix { start: Offset(0), end: Offset(end), last_epoch, transactions: Vec::new() };
        assert_eq!(stage(&log.source(Offset(6)), &prefix).unwrap(), StagedContent::Partial);
        place(log.dir());
        let copy = Log::open(log.dir(), FORK, small(), LastShutdown::ProcessCrash).unwrap();
        assert_eq!(copy.reader().end().offset, Offset(staged_end));
        assert_eq!(log.dir().checkpoints().high_watermark(FORK).unwrap(), Some(Offset(6)));
    }
}

#[test]
fn a_replica_leaves_out_the_records_that_another_one_has_deleted() {
    for (start, first_batch) in [(12, 6), (24, 12)] {
        let log = filled(&SimDisk::new(), 12);
        let prefix = LogPrefix { start: Offset(start), end: Offset(24), last_epoch: EPOCH, transactions: Vec::new() };
        assert_eq!(stage(&log.source(Offset(24)), &prefix).unwrap(), StagedContent::Complete);
        place(log.dir());
        let copy = Log::open(log.dir(), FORK, small(), LastShutdown::ProcessCrash).unwrap();
        assert_eq!((copy.reader().log_start_offset(), copy.reader().end().offset), (Offset(start), Offset(24)));
        assert_eq!(all(&copy), all(&log)[first_batch..]);
    }
}

#[test]
fn a_refused_fork_leaves_nothing() {
    let sim = SimDisk::new();
    let mut log = filled(&sim, 12);
    let (source, before) = (log.source(Offset(24)), log.dir().root().contents().unwrap());
    let within_batch = LogPrefix { start: Offset(0), end: Offset(7), last_epoch: EPOCH, transactions: Vec::new() };
    assert!(matches!(stage(&source, &within_batch), Err(StageError::Mismatch)));
    let prefix = source.prefix(Offset(8)).unwrap();
    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert!(matches!(stage(&source, &prefix), Err(StageError::Io(_))));
    log.truncate_to(Offset(20)).unwrap();
    assert!(matches!(stage(&source, &prefix), Err(StageError::Changed)));
    assert_eq!(log.dir().root().contents().unwrap(), before);
    assert!(!log.dir().failed() && log.dir().staged_logs().take_staged(|_| true).is_empty());
}

#[test]
fn no_change_of_one_log_reaches_the_other() {
    fn segment(log: &str, base: i64, extension: &str) -> std::path::PathBuf {
        crate::files::path(&Path::new("/data").join(log), Offset(base), extension)
    }
    fn remove(log: &Log, bases: &[i64], extension: &str) {
        bases.iter().for_each(|base| log.dir().disk().remove_file(&segment(log.name(), *base, extension)).unwrap());
    }
    fn reopen(log: Log, stop: LastShutdown) -> Log {
        log.dir().checkpoints().note_recovery_point(log.name(), Offset(0)).unwrap();
        Log::open(log.dir(), log.name(), crate::LogConfig { index_interval_bytes: 300, ..small() }, stop).unwrap()
    }
    type Change = fn(Log) -> Log;
    let changes: [(&str, Change); 7] = [
        ("a truncation", |mut log| log.truncate_to(Offset(4)).map(|_| log).unwrap()),
        ("a restart at a shared segment", |mut log| log.truncate_fully_and_start_at(Offset(10)).map(|_| log).unwrap()),
        ("rebuilt indexes", |log| reopen(log, LastShutdown::PowerFailure)),
        ("a shared last segment", |log| {
            remove(&log, &[24], "log");
            reopen(log, LastShutdown::ProcessCrash)
        }),
        ("a shared last segment of a closed log", |log| {
            let (dir, name) = (Arc::clone(log.dir()), log.name().to_owned());
            remove(&log, &[24], "log");
            Log::open(&dir, &name, small(), LastShutdown::Clean).unwrap()
        }),
        ("indexes that a crash left without their segment", |log| {
            remove(&log, &[24, 20], "log");
            reopen(log, LastShutdown::ProcessCrash)
        }),
        ("a lost write", |log| reopen(log, LastShutdown::PowerFailure)),
    ];
    for ((what, change), changes_fork) in changes.into_iter().flat_map(|change| [(change, false), (change, true)]) {
        let sim = SimDisk::new();
        let mut source = filled(&sim, 12);
        source.seal().unwrap();
        let copy = fork(&source, 24);
        let (changed, other) = if changes_fork { (copy, NAME) } else { (source, FORK) };
        if what == "a lost write" {
            let file = Disk::sim(sim.clone()).open(&segment(NAME, 10, "log"), OpenMode::ReadWrite).unwrap();
            file.write_all_at(&[0; 512], 0).unwrap();
        }
        let before = contents(&sim, other);
        let mut changed = change(changed);
        for _ in 0..6 {
            let more = batch(Compression::None, &[NOW.0 + 99; 2], 21);
            changed.append(&[produced(&more)], LeaderEpoch(6), NOW, &mut AppendOutcomes::new()).unwrap();
        }
        changed.close().unwrap();
        assert!(contents(&sim, other) == before, "{what} has changed {other}");
    }
}

#[test]
fn a_full_disk_refuses_the_truncation_of_a_shared_segment() {
    let sim = SimDisk::new();
    let log = filled(&sim, 12);
    let mut copy = fork(&log, 24);
    sim.set_capacity(0);
    assert!(matches!(copy.truncate_to(Offset(4)), Err(AppendError::StorageFull)));
    assert!(!log.dir().failed());
    assert_eq!(all(&copy), all(&log));
}

/// Calls `check` with each state in which a crash can leave `sim`, the number of operations before the crash, and the
/// kind of the crash.
pub(super) fn at_each_crash(sim: &SimDisk, check: impl Fn(&Arc<LogDir>, usize, LastShutdown)) {
    for (ops, crashed) in sim.crash_points().enumerate() {
        for outcome in [PowerLossOutcome::None, PowerLossOutcome::Random(ops as u64), PowerLossOutcome::AllBut(0)] {
            check(&log_dir(&crashed.power_failure(outcome)), ops, LastShutdown::PowerFailure);
        }
        check(&log_dir(&crashed), ops, LastShutdown::ProcessCrash);
    }
}

#[test]
fn a_crash_at_any_operation_leaves_the_whole_fork_or_none() {
    for model in [CrashModel::Posix, CrashModel::Ext4] {
        let sim = SimDisk::with_crash_model(model);
        let mut log = filled(&sim, 12);
        log.advance_start(Offset(2)).unwrap();
        let wanted = all(&log)[..10].to_vec();
        sim.forget_history();
        let source = log.source(Offset(24));
        stage(&source, &source.prefix(Offset(22)).unwrap()).unwrap();
        let staged_at = sim.op_count();
        place(log.dir());
        at_each_crash(&sim, |dir, ops, stop| {
            for leftover in dir.root().contents().unwrap().leftovers {
                dir.staged_logs().resume_staged(&leftover, Duration::ZERO).unwrap();
            }
            place(dir);
            // The source has synced nothing, so it may lose its end and be cut.
            drop(Log::open(dir, NAME, small(), stop).unwrap());
            match dir.has(FORK).unwrap() {
                true => assert_eq!(all(&Log::open(dir, FORK, small(), stop).unwrap()), wanted, "after {ops}"),
                false => assert!(ops < staged_at, "the staged log is lost after {ops} operations"),
            }
        });
    }
}

#[test]
fn a_crash_while_a_shared_segment_is_cut_harms_neither_log() {
    let sim = SimDisk::new();
    let mut log = filled(&sim, 12);
    log.flush().unwrap();
    let (mut copy, wanted) = (fork(&log, 20), all(&log));
    sim.forget_history();
    copy.truncate_to(Offset(14)).unwrap();
    let cut_at = sim.op_count();
    at_each_crash(&sim, |dir, ops, stop| {
        assert_eq!(all(&Log::open(dir, NAME, small(), stop).unwrap()), wanted, "after {ops}");
        let left = all(&Log::open(dir, FORK, small(), stop).unwrap());
        assert!(left == wanted[..7] || left == wanted[..10] && ops < cut_at, "{} batches after {ops}", left.len());
    });
}

#[test]
fn a_fork_that_ends_in_a_gap_is_whole_also_with_the_files_of_earlier_versions() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    let batches = [0, 3].map(|offset| placed(&batch(Compression::None, &[NOW.0], 20), offset, EPOCH));
    log.append_as_follower(&ReplicatedBatches::check(&bytes_of(&batches)).unwrap(), NOW).unwrap();
    let forked = fork(&log, 3);
    assert_eq!((forked.reader().end().offset, forked.damage()), (Offset(3), vec![]));
    forked.close().unwrap();
    Disk::sim(sim).write_atomic(&Path::new("/data").join(FORK).join("offset-gaps"), b"").unwrap();
    assert_eq!(Log::open(log.dir(), FORK, small(), LastShutdown::Clean).unwrap().damage(), []);
}

//! Tests that a log keeps all records when it moves to another log directory, even if a crash or a failure interrupts
//! the move.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, SimDisk};
use record::{Compression, Offset};

use super::support::*;
use crate::{FutureLog, LastShutdown, LeftoverPartitionDir, LeftoverPartitionDirKind, Log, LogDir};

fn other_dir(sim: &SimDisk) -> Arc<LogDir> {
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new("/other")).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    Arc::new(LogDir::new(disk, PathBuf::from("/other")))
}

fn batches(from: i64) -> Vec<Vec<u8>> {
    (from..from + 8).map(|index| batch(Compression::None, &[index], 150)).collect()
}

/// Returns a durable log of several segments with a producer. The log start offset lies in the middle of a segment.
fn written(from: &Arc<LogDir>) -> (Log, Vec<ExpectedBatch>) {
    let mut log = Log::create(from, NAME, TOPIC_ID, small()).unwrap();
    let mut all = vec![sequenced(9, 0, 0, 2)];
    all.extend(batches(0));
    append(&mut log, &all);
    log.flush().unwrap();
    log.advance_start(Offset(3)).unwrap();
    (log, expected(&all, 0))
}

fn from_start(all: &[ExpectedBatch], start: Offset) -> Vec<ExpectedBatch> {
    all.iter().filter(|batch| batch.next > start.0).cloned().collect()
}

fn futures(dir: &LogDir) -> Vec<LeftoverPartitionDir> {
    let leftovers = dir.root().contents().unwrap().leftovers.into_iter();
    leftovers.filter(|leftover| leftover.kind == LeftoverPartitionDirKind::Future).collect()
}

fn wanted() -> bool {
    true
}

#[test]
fn a_log_moves_while_it_is_written() {
    let sim = SimDisk::new();
    let (from, to) = (log_dir(&sim), other_dir(&sim));
    let (mut log, mut all) = written(&from);
    let mut future = FutureLog::begin(&from, &to, NAME, log.reader()).unwrap();
    assert!(future.catch_up(&wanted).unwrap() > Some(0));
    assert_eq!(to.root().logs().unwrap(), Vec::<String>::new(), "the copy has no final name yet");
    for round in 1..4 {
        let more = batches(round * 10);
        let base = append(&mut log, &more);
        all.extend(expected(&more, base.0));
        log.expire_to(Offset(3 + 4 * round)).unwrap();
        assert!(future.catch_up(&wanted).unwrap() > Some(0));
        assert_eq!(future.end(), log.reader().end().offset);
    }
    let more = batches(90);
    let base = append(&mut log, &more);
    all.extend(expected(&more, base.0));
    let (producers, start) = (log.active_producers().collect::<Vec<_>>(), log.reader().log_start_offset());

    let replaced = future.replace_log(log, &small().into());
    assert!(replaced.error.is_none());
    let mut log = replaced.log.unwrap();
    assert!(Arc::ptr_eq(log.dir(), &to));
    assert_eq!((log.reader().log_start_offset(), log.active_producers().collect::<Vec<_>>()), (start, producers));
    assert_eq!(read_all(&log.reader()).unwrap(), from_start(&all, start));
    assert_eq!(
        (from.root().logs().unwrap(), from.root().deleted_logs().unwrap()),
        (vec![], vec![replaced.set_aside.unwrap()])
    );
    assert_eq!((to.root().logs().unwrap(), futures(&to)), (vec![NAME.to_owned()], vec![]));
    assert!(!to.move_markers().was_moved_here(NAME).unwrap(), "the other log is gone");
    assert_eq!(to.checkpoints().log_start_offset(NAME).unwrap(), start);

    let more = batches(200);
    let base = append(&mut log, &more);
    all.extend(expected(&more, base.0));
    log.close().unwrap();
    let log = Log::open(&other_dir(&sim), NAME, small(), LastShutdown::Clean).unwrap();
    assert_eq!(read_all(&log.reader()).unwrap(), from_start(&all, start));
}

#[test]
fn a_log_opened_while_a_directory_is_missing_is_marked_once() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    written(&dir).0.close().unwrap();
    drop(Log::open(&dir, NAME, small(), LastShutdown::Clean).unwrap());
    assert!(!dir.move_markers().was_moved_here(NAME).unwrap(), "no directory is missing");
    dir.move_markers().claim_logs();
    let log = Log::open(&dir, NAME, small(), LastShutdown::Unknown).unwrap();
    assert!(log_dir(&sim.power_failure(PowerLossOutcome::None)).move_markers().was_moved_here(NAME).unwrap());
    drop(log);
    let creations = sim.call_count(DiskOperationKind::SyncDir);
    drop(Log::open(&dir, NAME, small(), LastShutdown::Clean).unwrap());
    assert_eq!(sim.call_count(DiskOperationKind::SyncDir), creations, "the mark is there");
}

#[test]
fn a_log_that_cannot_be_marked_is_not_opened() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    written(&dir).0.close().unwrap();
    dir.move_markers().claim_logs();
    sim.inject(DiskFault::next(DiskOperationKind::SyncDir, InjectedDiskFailure::Io));
    assert!(Log::open(&dir, NAME, small(), LastShutdown::Clean).is_err() && dir.failed());
}

#[test]
fn a_log_can_move_back() {
    let sim = SimDisk::new();
    let (from, to) = (log_dir(&sim), other_dir(&sim));
    let (mut log, all) = written(&from);
    for (from, to) in [(&from, &to), (&to, &from), (&from, &to)] {
        let future = FutureLog::begin(from, to, NAME, log.reader()).unwrap();
        log = future.replace_log(log, &small().into()).log.unwrap();
        assert_eq!(read_all(&log.reader()).unwrap(), from_start(&all, Offset(3)));
    }
}

/// After a power failure at any moment of a move, one directory has the log, or both have it and the file
/// `partition.moved` marks the one that counts. That log has everything that was durable before.
#[test(long)]
fn a_power_failure_during_a_move_leaves_one_log_that_counts() {
    let sim = SimDisk::new();
    let (from, to) = (log_dir(&sim), other_dir(&sim));
    let (mut log, durable) = written(&from);
    from.checkpoints().write_checkpoints().unwrap();
    sim.forget_history();
    let mut future = FutureLog::begin(&from, &to, NAME, log.reader()).unwrap();
    future.catch_up(&wanted).unwrap();
    append(&mut log, &batches(50));
    assert!(future.replace_log(log, &small().into()).log.is_ok());
    let (mut old, mut both, mut new) = (0, 0, 0);
    for crashed in sim.crash_points() {
        for subset in [PowerLossOutcome::None, PowerLossOutcome::All, PowerLossOutcome::Random(7)] {
            let cut = crashed.power_failure(subset);
            let (from, to) = (log_dir(&cut), other_dir(&cut));
            let counts = match (from.has(NAME).unwrap(), to.has(NAME).unwrap()) {
                (true, false) => {
                    old += 1;
                    from
                }
                (true, true) => {
                    both += 1;
                    assert!(
                        to.move_markers().was_moved_here(NAME).unwrap()
                            && !from.move_markers().was_moved_here(NAME).unwrap()
                    );
                    to
                }
                (false, true) => {
                    new += 1;
                    to
                }
                (false, false) => panic!("the log is lost"),
            };
            let log = Log::open(&counts, NAME, small(), LastShutdown::PowerFailure).unwrap();
            let found = read_all(&log.reader()).unwrap();
            let durable = from_start(&durable, log.reader().log_start_offset());
            assert_eq!(log.reader().log_start_offset(), Offset(3));
            assert_eq!(&found[..durable.len()], durable);
            assert_eq!(log.active_producers().count(), 1);
        }
    }
    assert!(old > 10 && both > 0 && new > 0, "{old} {both} {new}");
}

/// If any call on the new disk fails, the log continues where it was. If the copy already has its final name, both logs
/// have the file `partition.moved`, so that no start takes the older one for the newer.
#[test]
fn a_failed_move_leaves_the_log_in_use_where_it_was() {
    let mut claimed = 0;
    for kind in [
        DiskOperationKind::Open,
        DiskOperationKind::Write,
        DiskOperationKind::Sync,
        DiskOperationKind::SyncDir,
        DiskOperationKind::Rename,
    ] {
        for after in 0.. {
            let (sim, other) = (SimDisk::new(), SimDisk::new());
            let (from, to) = (log_dir(&sim), other_dir(&other));
            let (log, mut all) = written(&from);
            let mut future = FutureLog::begin(&from, &to, NAME, log.reader()).unwrap();
            let calls = other.call_count(kind);
            other.inject(DiskFault::next(kind, InjectedDiskFailure::Io).after(after));
            if future.catch_up(&wanted).is_err() {
                continue;
            }
            let replaced = future.replace_log(log, &small().into());
            if other.call_count(kind) - calls <= after {
                break;
            }
            let counts = match (replaced.error, replaced.log) {
                (Some(_), Ok(mut log)) => {
                    assert!(Arc::ptr_eq(log.dir(), &from) && !from.failed(), "{kind:?} {after}");
                    if to.has(NAME).unwrap() {
                        claimed += 1;
                        assert!(
                            to.move_markers().was_moved_here(NAME).unwrap()
                                && from.move_markers().was_moved_here(NAME).unwrap()
                        );
                    }
                    let more = batches(70);
                    let base = append(&mut log, &more);
                    all.extend(expected(&more, base.0));
                    log.close().unwrap();
                    log_dir(&sim)
                }
                (None, Ok(_)) => other_dir(&other),
                (error, Err(_)) => panic!("{kind:?} {after}: no log is in use ({error:?})"),
            };
            let log = Log::open(&counts, NAME, small(), LastShutdown::Unknown).unwrap();
            assert_eq!(read_all(&log.reader()).unwrap(), from_start(&all, Offset(3)), "{kind:?} {after}");
        }
    }
    assert!(claimed > 0);
}

/// After a failed move, the durable end of the log covers only records that a power failure leaves, and none that are
/// in the page cache only.
#[test]
fn the_durable_end_after_a_failed_move_survives_a_power_failure() {
    let (sim, other) = (SimDisk::new(), SimDisk::new());
    let (from, to) = (log_dir(&sim), other_dir(&other));
    let (mut log, _) = written(&from);
    append(&mut log, &batches(50));
    let future = FutureLog::begin(&from, &to, NAME, log.reader()).unwrap();
    other.inject(DiskFault::next(DiskOperationKind::Rename, InjectedDiskFailure::Io));
    let replaced = future.replace_log(log, &small().into());
    assert!(replaced.error.is_some());
    let durable = replaced.log.unwrap().reader().durable_end().offset;
    let log =
        Log::open(&log_dir(&sim.power_failure(PowerLossOutcome::None)), NAME, small(), LastShutdown::PowerFailure)
            .unwrap();
    assert_eq!(log.reader().end().offset, durable);
}

#[test]
fn the_copy_of_an_interrupted_move_does_not_hinder_the_next_one() {
    let sim = SimDisk::new();
    let (from, to) = (log_dir(&sim), other_dir(&sim));
    let (log, _) = written(&from);
    let mut left = FutureLog::begin(&from, &to, NAME, log.reader()).unwrap();
    left.catch_up(&wanted).unwrap();
    let futures = futures(&to);
    futures.iter().for_each(|future| drop(to.change_kind(future, LeftoverPartitionDirKind::Deleted).unwrap()));
    let aside = to.root().deleted_logs().unwrap();
    assert_eq!(aside.len(), 1);
    let mut next = FutureLog::begin(&from, &to, NAME, log.reader()).unwrap();
    next.catch_up(&wanted).unwrap();
    aside.iter().for_each(|path| to.disk().remove_dir_all(path).unwrap());
    assert!(next.replace_log(log, &small().into()).error.is_none());
}

#[test]
fn a_copy_ends_if_it_finds_no_room_or_is_cancelled() {
    let sim = SimDisk::new();
    let (from, to) = (log_dir(&sim), other_dir(&sim));
    let (log, _) = written(&from);
    let mut future = FutureLog::begin(&from, &to, NAME, log.reader()).unwrap();
    assert_eq!(future.catch_up(&|| false).unwrap_err().kind(), std::io::ErrorKind::Interrupted);
    sim.set_capacity(1 << 20);
    assert_eq!(future.catch_up(&wanted).unwrap_err().kind(), std::io::ErrorKind::StorageFull);
    assert!(!to.failed() && !from.failed());
    future.abandon();
    assert_eq!(futures(&to), []);
}

//! Tests of a full disk: appends are refused as a whole, everything else continues, and appends succeed again once
//! there is space.

use std::path::PathBuf;
use std::sync::Arc;

use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, SimDisk};
use record::Offset;

use crate::tests::support::*;
use crate::{AppendError, LastShutdown, Log, LogConfig, LogDir};

/// Returns a log in a log directory whose appends leave `bytes` bytes of the disk free.
fn reserving(sim: &SimDisk, bytes: u64, config: LogConfig) -> (Arc<LogDir>, Log) {
    let dir = Arc::into_inner(log_dir(sim)).unwrap().with_reserve_bytes(bytes);
    let dir = Arc::new(dir);
    let log = Log::create(&dir, NAME, TOPIC_ID, config).unwrap();
    (dir, log)
}

fn used(sim: &SimDisk) -> u64 {
    let disk = Disk::sim(sim.clone());
    sim.set_capacity(1 << 30);
    (1 << 30) - disk.available_bytes(&PathBuf::from("/data")).unwrap()
}

/// Returns the batches of two producers in groups of one to three, each for one append.
fn turns() -> Vec<Vec<Vec<u8>>> {
    let next = |index: i32| sequenced(i64::from(index % 2), 0, index / 2 * 2, 2);
    [0..1, 1..3, 3..6, 6..7, 7..10, 10..13, 13..15, 15..18, 18..19, 19..22]
        .map(|turn| turn.map(next).collect())
        .to_vec()
}

/// Appends groups of batches. If a full disk refuses one, calls `make_room` and appends the group again. The log must
/// end up as if nothing had been refused. Returns the number of refusals.
fn appends_come_back(sim: &SimDisk, log: &mut Log, mut make_room: impl FnMut()) -> usize {
    let (mut model, mut done, mut refusals) = (create(&SimDisk::new(), small()), Vec::new(), 0);
    for turn in turns() {
        let before = (log.reader().end(), log.producers().clone());
        if let Err(error) = try_append(log, &turn) {
            assert!(matches!(error, AppendError::StorageFull), "{error}");
            refusals += 1;
            assert_eq!((log.reader().end().offset, log.producers().clone()), (before.0.offset, before.1));
            assert_eq!(read_all(&log.reader()).unwrap(), expected(&done, 0));
            let killed = open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure);
            assert_eq!(read_all(&killed.reader()).unwrap(), expected(&done, 0), "no part of the refused turn is left");
            make_room();
            append(log, &turn);
        }
        append(&mut model, &turn);
        done.extend(turn);
        assert_eq!(read_all(&log.reader()).unwrap(), expected(&done, 0));
        assert_eq!(log.producers(), model.producers());
    }
    log.flush().unwrap();
    let cut = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
    assert_eq!(read_all(&cut.reader()).unwrap(), expected(&done, 0));
    refusals
}

#[test(long)]
fn a_disk_that_is_full_at_any_byte_refuses_the_turn_and_takes_it_when_there_is_room() {
    let probe = SimDisk::new();
    let (_, mut log) = reserving(&probe, 0, small());
    let empty = used(&probe);
    appends_come_back(&probe, &mut log, || ());
    let mut refused = 0;
    for capacity in (empty..used(&probe)).step_by(7) {
        let sim = SimDisk::new();
        let (dir, mut log) = reserving(&sim, 0, small());
        sim.set_capacity(capacity);
        let refusals = appends_come_back(&sim, &mut log, || {
            assert!(dir.is_full());
            sim.set_capacity(1 << 30);
        });
        refused += usize::from(refusals > 0);
        assert!(!dir.failed());
    }
    assert!(refused > 100, "{refused}");
}

#[test]
fn an_append_is_undone_whichever_call_finds_no_room() {
    for kind in [DiskOperationKind::Write, DiskOperationKind::Allocate, DiskOperationKind::Open] {
        for after in 0..60 {
            let sim = SimDisk::new();
            let (dir, mut log) = reserving(&sim, 0, small());
            // Only the files of a new segment need room to be opened.
            let times = if kind == DiskOperationKind::Allocate { 2 } else { 1 };
            sim.inject(DiskFault::next(kind, InjectedDiskFailure::NoSpace).after(after).times(times));
            appends_come_back(&sim, &mut log, || ());
            assert!(!dir.failed(), "{kind:?} after {after}");
        }
    }
}

#[test]
fn a_follower_cuts_or_restarts_its_log_only_when_another_program_leaves_room_for_that() {
    type Change = fn(&mut Log) -> Result<Vec<PathBuf>, AppendError>;
    let changes: [Change; 3] = [
        |log| log.truncate_fully_and_start_at(Offset(100)),
        |log| log.start_recopy(Offset(0)),
        |log| log.truncate_to(Offset(4)),
    ];
    for (change, free_bytes) in changes.into_iter().flat_map(|change| [(change, 0), (change, 50)]) {
        let sim = SimDisk::new();
        let (dir, mut log) = reserving(&sim, 0, small());
        append(&mut log, &turns().concat());
        sim.set_capacity(if free_bytes == 0 { 1 } else { used(&sim) + free_bytes });
        let refused = change(&mut log);
        assert!(matches!(refused, Err(AppendError::StorageFull)) && !dir.failed(), "{refused:?}");
        assert_eq!(read_all(&log.reader()).unwrap(), expected(&turns().concat(), 0));
        sim.set_capacity(1 << 30);
        change(&mut log).unwrap();
    }
}

#[test]
fn the_reserve_is_not_touched_and_a_refusal_changes_nothing_on_the_disk() {
    let sim = SimDisk::new();
    let (dir, mut log) = reserving(&sim, 100_000, LogConfig { segment_bytes: 100_000, ..small() });
    let batches = vec![sequenced(1, 0, 0, 2)];
    append(&mut log, &batches);
    sim.set_capacity(used(&sim) + 160_000);
    let mut next = 2;
    let ops = loop {
        let ops = sim.op_count();
        match try_append(&mut log, &[sequenced(1, 0, next, 500)]) {
            Ok(_) => next += 500,
            Err(error) => break (matches!(error, AppendError::StorageFull), ops),
        }
    };
    assert_eq!(ops, (true, sim.op_count()));
    assert!(Disk::sim(sim.clone()).available_bytes(dir.path()).unwrap() >= 100_000);
    assert!(dir.is_full() && dir.check_space().unwrap());
    // Deleting records must still work, because it frees space.
    let retired = log.advance_start(log.reader().end().offset).unwrap();
    for path in retired {
        Disk::sim(sim.clone()).remove_file(&path).unwrap();
    }
    assert!(dir.check_space().unwrap(), "there is some room, but appends would soon be refused again");
    sim.set_capacity(1 << 30);
    assert!(!dir.check_space().unwrap() && !dir.is_full());
    append(&mut log, &[sequenced(1, 0, next, 500)]);
}

#[test]
fn fetches_deletes_and_checkpoints_continue_while_the_disk_is_full() {
    let sim = SimDisk::new();
    let reserve = 4096;
    let (dir, mut log) = reserving(&sim, reserve, small());
    let all: Vec<_> = turns().concat();
    append(&mut log, &all);
    sim.set_capacity(used(&sim) + reserve);
    assert!(matches!(try_append(&mut log, &[sequenced(5, 0, 0, 400)]), Err(AppendError::StorageFull)));
    assert_eq!(read_all(&log.reader()).unwrap(), expected(&all, 0));
    log.flush().unwrap();
    log.advance_start(Offset(20)).unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    let reader = log.reader();
    let config = LogConfig { retention_bytes: 0, ..small() };
    log.note_written(NOW, 0).unwrap();
    log.expire_to(reader.retained_from(&config, NOW, Offset(0), reader.end().offset).unwrap()).unwrap();
    assert_eq!(reader.size_bytes(), 0);
    let deleted = log.mark_deleted().unwrap();
    Disk::sim(sim.clone()).remove_dir_all(&deleted).unwrap();
    assert!(!dir.failed());
}

#[test]
fn a_checkpoint_without_room_leaves_the_old_one() {
    let sim = SimDisk::new();
    let (dir, mut log) = reserving(&sim, 0, small());
    append(&mut log, &turns().concat());
    log.advance_start(Offset(11)).unwrap();
    let file = PathBuf::from("/data/log-start-offset-checkpoint");
    let before = dir.disk().read(&file).unwrap();
    log.raise_start(Offset(15)).unwrap();
    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    dir.checkpoints().write_checkpoints().unwrap_err();
    assert_eq!(dir.disk().read(&file).unwrap(), before);
    assert!(!dir.failed());
    dir.checkpoints().write_checkpoints().unwrap();
    assert_ne!(dir.disk().read(&file).unwrap(), before);
}

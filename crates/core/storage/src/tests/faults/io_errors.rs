//! Tests that a log loses no acknowledged record when calls of the disk fail, and acknowledges nothing after a failed
//! write.

use host::SimDisk;
use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use record::Compression;

use crate::tests::support::*;
use crate::{AppendError, AppendOutcome, CloseError, LastShutdown, LogConfig};

fn one() -> Vec<Vec<u8>> {
    vec![batch(Compression::None, &[1, 2], 40)]
}

#[test]
fn after_a_failed_write_nothing_is_acknowledged_and_nothing_more_is_written() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &one());
    let (reader, before) = (log.reader(), log.reader().end());
    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::Io));
    assert!(matches!(try_append(&mut log, &one()), Err(AppendError::Io(_))));
    assert_eq!(reader.end(), before);
    let ops = sim.op_count();
    assert!(matches!(try_append(&mut log, &one()), Err(AppendError::Failed(_))));
    assert!(matches!(log.close(), Err(CloseError::Failed(_))));
    assert_eq!(sim.op_count(), ops, "nothing was written");
    assert_eq!(read_all(&reader).unwrap(), expected(&one(), 0), "reads continue");
    assert_eq!(
        read_all(&open(&sim, LogConfig::default(), LastShutdown::PowerFailure).reader()).unwrap(),
        expected(&one(), 0)
    );
}

#[test]
fn a_failure_anywhere_in_a_roll_or_a_write_loses_nothing_acknowledged() {
    let kinds = [
        DiskOperationKind::Open,
        DiskOperationKind::Write,
        DiskOperationKind::SetLen,
        DiskOperationKind::Sync,
        DiskOperationKind::SyncDir,
        DiskOperationKind::Rename,
    ];
    for kind in kinds {
        for after in 0..12 {
            let sim = SimDisk::new();
            let mut log = create(&sim, small());
            sim.inject(DiskFault::next(kind, InjectedDiskFailure::Io).after(after));
            let mut acknowledged = Vec::new();
            while acknowledged.len() < 20 && try_append(&mut log, &one()).is_ok() {
                acknowledged.extend(one());
            }
            drop(log);
            let found =
                read_all(&open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure).reader()).unwrap();
            let wanted = expected(&acknowledged, 0);
            assert_eq!(found[..wanted.len()], wanted, "{kind:?} after {after}");
        }
    }
}

#[test]
fn a_full_disk_refuses_an_append_and_takes_the_next_one_when_there_is_room() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    // The first call asks for more space than needed, the second one only for what is needed.
    sim.inject(DiskFault::next(DiskOperationKind::Allocate, InjectedDiskFailure::NoSpace).times(2));
    assert!(matches!(try_append(&mut log, &[sequenced(1, 0, 0, 2)]), Err(AppendError::StorageFull)));
    let outcomes = try_append(&mut log, &[sequenced(1, 0, 0, 2)]).unwrap();
    assert_eq!(outcomes, [AppendOutcome::Appended { base_offset: record::Offset(0) }]);
}

#[test]
fn short_writes_are_continued() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &one());
    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::Short(7)).times(5));
    append(&mut log, &one());
    assert_eq!(read_all(&log.reader()).unwrap(), expected(&[one(), one()].concat(), 0));
}

#[test]
fn a_failed_sync_is_not_tried_again() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &one());
    sim.inject(DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io));
    assert!(matches!(log.flush(), Err(CloseError::Io(_))));
    assert!(matches!(log.flush(), Err(CloseError::Failed(_))));
}

#[test]
fn records_that_a_start_finds_after_a_failed_sync_reach_the_disk() {
    for (synced, unsynced) in [(0, 1), (2, 1), (2, 20)] {
        let (sim, all) = (SimDisk::new(), vec![one(); synced + unsynced].concat());
        let mut log = create(&sim, small());
        all[..synced].chunks(1).for_each(|batch| _ = append(&mut log, batch));
        log.flush().unwrap();
        log.dir().checkpoints().write_checkpoints().unwrap();
        append(&mut log, &all[synced..]);
        sim.inject(DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io));
        log.flush().unwrap_err();
        let sim = sim.fork_after_process_crash();
        open(&sim, small(), log_dir(&sim).begin_session().unwrap());
        let log = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
        assert_eq!(read_all(&log.reader()).unwrap(), expected(&all, 0), "{synced} and {unsynced} batches");
    }
}

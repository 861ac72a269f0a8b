//! Tests that many logs can be closed and deleted with few syncs, and that no crash on the way loses a record or a log.

use std::path::Path;

use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, SimDisk};
use record::Compression;

use super::support::*;
use crate::{AppendOutcome, LastShutdown, Log, LogDir, NewLog};

const LOGS: usize = 6;

fn batches() -> Vec<Vec<u8>> {
    (0..5).map(|index| batch(Compression::None, &[index], 200)).collect()
}

fn wanted() -> Vec<NewLog> {
    (0..LOGS).map(|index| NewLog { name: format!("t-{index}"), topic_id: TOPIC_ID, config: small().into() }).collect()
}

/// Returns logs of several segments whose records are in the page cache only.
fn written(dir: &std::sync::Arc<LogDir>) -> Vec<Log> {
    let mut logs: Vec<Log> = dir.create_logs(wanted(), 2).into_iter().map(Result::unwrap).collect();
    for log in &mut logs {
        append(log, &batches());
    }
    logs
}

/// After a power failure at any moment of a clean shutdown, a log directory with the mark of a clean shutdown has all
/// appended records.
#[test]
fn the_mark_of_a_clean_shutdown_implies_that_all_records_are_durable() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    dir.begin_session().unwrap();
    let logs = written(&dir);
    sim.forget_history();
    assert!(dir.close_logs(logs, 2).iter().all(Result::is_ok));
    dir.mark_clean_shutdown().unwrap();
    let mut marked = 0;
    for crashed in sim.crash_points() {
        for subset in [PowerLossOutcome::None, PowerLossOutcome::All, PowerLossOutcome::Random(3)] {
            let cut = crashed.power_failure(subset);
            let dir = log_dir(&cut);
            if dir.begin_session().unwrap() != LastShutdown::Clean {
                continue;
            }
            marked += 1;
            let wanted: Vec<_> = wanted().into_iter().map(|new| (new.name, new.config)).collect();
            for log in dir.open_logs(&wanted, LastShutdown::Clean, 1, &|_| {}) {
                assert_eq!(read_all(&log.unwrap().reader()).unwrap(), expected(&batches(), 0));
            }
        }
    }
    assert!(marked >= 3, "at least the last state has the mark");
}

#[test]
fn many_logs_are_durable_on_a_filesystem_that_syncs_only_single_files() {
    let sim = SimDisk::new().without_filesystem_sync();
    let dir = log_dir(&sim);
    let logs = written(&dir);
    let created = log_dir(&sim.power_failure(PowerLossOutcome::None));
    for log in &logs {
        assert_eq!(created.topic_id(log.name()).unwrap(), Some(TOPIC_ID));
    }

    let names: Vec<_> = wanted().into_iter().map(|new| (new.name, new.config)).collect();
    let reopened = sim.fork_after_process_crash().without_filesystem_sync();
    assert!(log_dir(&reopened).open_logs(&names, LastShutdown::Unknown, 2, &|_| {}).iter().all(Result::is_ok));
    assert!(dir.close_logs(logs, 2).iter().all(Result::is_ok));

    for synced in [reopened, sim] {
        let cut = log_dir(&synced.power_failure(PowerLossOutcome::None));
        for log in cut.open_logs(&names, LastShutdown::PowerFailure, 1, &|_| {}) {
            assert_eq!(read_all(&log.unwrap().reader()).unwrap(), expected(&batches(), 0));
        }
    }
}

#[test]
fn closing_an_untouched_log_writes_nothing() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    assert!(dir.close_logs(written(&dir), 2).iter().all(Result::is_ok));
    let wanted: Vec<_> = wanted().into_iter().map(|new| (new.name, new.config)).collect();
    let logs = dir.open_logs(&wanted, LastShutdown::Clean, 1, &|_| {});
    let logs: Vec<Log> = logs.into_iter().map(Result::unwrap).collect();
    let before = sim.call_count(DiskOperationKind::Write);
    assert!(dir.close_logs(logs, 2).iter().all(Result::is_ok));
    assert_eq!(sim.call_count(DiskOperationKind::Write), before);
}

#[test]
fn logs_whose_sync_fails_are_not_closed() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    let logs = written(&dir);
    sim.inject(DiskFault::next(DiskOperationKind::SyncFilesystem, InjectedDiskFailure::Io));
    assert!(dir.close_logs(logs, 2).iter().all(Result::is_err));
    assert!(dir.failed() && dir.mark_clean_shutdown().is_err());
}

#[test]
fn a_power_failure_while_many_logs_are_deleted_leaves_each_under_one_of_its_names() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    let logs = written(&dir);
    assert!(dir.close_logs(logs, 2).iter().all(Result::is_ok));
    let wanted: Vec<_> = wanted().into_iter().map(|new| (new.name, new.config)).collect();
    let logs = dir.open_logs(&wanted, LastShutdown::Clean, 1, &|_| {}).into_iter().map(Result::unwrap).collect();
    sim.forget_history();
    let deleted = dir.delete_logs(logs);
    assert!(deleted.iter().all(Result::is_ok));
    for crashed in sim.crash_points() {
        for subset in [PowerLossOutcome::None, PowerLossOutcome::All, PowerLossOutcome::Random(5)] {
            let cut = log_dir(&crashed.power_failure(subset));
            assert_eq!(cut.root().logs().unwrap().len() + cut.root().deleted_logs().unwrap().len(), LOGS);
        }
    }
    let cut = sim.power_failure(PowerLossOutcome::None);
    assert_eq!(
        (log_dir(&cut).root().logs().unwrap().len(), log_dir(&cut).root().deleted_logs().unwrap().len()),
        (0, LOGS)
    );
    assert!(deleted.iter().flatten().all(|path| Disk::sim(cut.clone()).exists(path).unwrap()));
    assert!(!Disk::sim(cut).exists(Path::new("/data/t-0")).unwrap());
}

/// Returns a log directory as the next process finds it, after a clean shutdown of logs that have a producer each.
fn closed(sim: &SimDisk) -> std::sync::Arc<LogDir> {
    let dir = log_dir(sim);
    dir.begin_session().unwrap();
    let mut logs: Vec<Log> = dir.create_logs(wanted(), 2).into_iter().map(Result::unwrap).collect();
    logs.iter_mut().for_each(|log| _ = append(log, &producers_batches()));
    assert!(dir.close_logs(logs, 2).iter().all(Result::is_ok));
    dir.mark_clean_shutdown().unwrap();
    let dir = log_dir(sim);
    assert_eq!(dir.begin_session().unwrap(), LastShutdown::Clean);
    dir
}

fn producers_batches() -> Vec<Vec<u8>> {
    let mut all = batches();
    all.extend([sequenced(9, 0, 0, 2), sequenced(9, 0, 2, 1)]);
    all
}

fn opened(dir: &std::sync::Arc<LogDir>) -> Vec<Log> {
    let wanted: Vec<_> = wanted().into_iter().map(|new| (new.name, new.config)).collect();
    dir.open_logs(&wanted, LastShutdown::Clean, 1, &|_| {}).into_iter().map(Result::unwrap).collect()
}

#[test]
fn after_a_clean_shutdown_opening_a_log_reads_none_of_its_files() {
    let sim = SimDisk::new();
    let mut dir = closed(&sim);
    // The checkpoints are read on first use.
    dir.checkpoints().log_start_offset("none-0").unwrap();
    dir.checkpoints().recovery_point("none-0").unwrap();
    for round in 1..4 {
        let calls = || {
            [DiskOperationKind::Open, DiskOperationKind::Read, DiskOperationKind::Write]
                .map(|kind| sim.call_count(kind))
        };
        let before = calls();
        let ids = wanted().iter().map(|new| dir.settled_topic_id(&new.name, |_| true).unwrap()).collect::<Vec<_>>();
        assert_eq!(ids, wanted().iter().map(|new| Some(new.topic_id)).collect::<Vec<_>>());
        let mut logs = opened(&dir);
        assert_eq!(calls()[..2], before[..2], "round {round}");
        for log in &mut logs {
            assert_eq!(
                read_all(&log.reader()).unwrap()[..producers_batches().len()],
                expected(&producers_batches(), 0)
            );
            let again = try_append(log, &[sequenced(9, 0, round + 1, 1)]).unwrap();
            assert!(matches!(again[0], AppendOutcome::Duplicate { .. }), "{again:?}");
            append(log, &[sequenced(9, 0, round + 2, 1)]);
        }
        assert!(dir.close_logs(logs, 2).iter().all(Result::is_ok));
        dir.mark_clean_shutdown().unwrap();
        dir = log_dir(&sim);
        assert_eq!(dir.begin_session().unwrap(), LastShutdown::Clean);
        dir.checkpoints().log_start_offset("none-0").unwrap();
        dir.checkpoints().recovery_point("none-0").unwrap();
    }
}

#[test]
fn a_log_whose_files_changed_after_a_clean_shutdown_is_read() {
    let sim = SimDisk::new();
    let dir = closed(&sim);
    let name = wanted()[0].name.clone();
    let segments = crate::files::offsets(dir.disk(), &dir.path().join(&name), "log").unwrap();
    let last = crate::files::path(&dir.path().join(&name), *segments.last().unwrap(), "log");
    dir.disk().open(&last, host::OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
    let logs = opened(&dir);
    assert_eq!(logs[0].reader().end().offset, *segments.last().unwrap());
    assert_eq!(read_all(&logs[1].reader()).unwrap(), expected(&producers_batches(), 0));
}

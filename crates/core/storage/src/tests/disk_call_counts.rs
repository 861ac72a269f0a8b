//! Tests that starts, stops and first appends make few calls of the disk, because thousands of logs make each of them.

use host::sim::{DiskOperationKind, PowerLossOutcome};
use host::{Disk, OpenMode, SimDisk};
use record::{Compression, LeaderEpoch, Offset};

use super::support::*;
use crate::{AppendOutcome, AppendOutcomes, LastShutdown, Log, LogConfig};

const CHANGES: [DiskOperationKind; 6] = [
    DiskOperationKind::Write,
    DiskOperationKind::SetLen,
    DiskOperationKind::Rename,
    DiskOperationKind::Remove,
    DiskOperationKind::Sync,
    DiskOperationKind::SyncDir,
];

fn calls(sim: &SimDisk, kinds: &[DiskOperationKind]) -> u64 {
    kinds.iter().map(|kind| sim.call_count(*kind)).sum()
}

/// Returns a disk with a log of one batch without a producer id.
fn one_batch() -> SimDisk {
    let sim = SimDisk::new();
    append(&mut create(&sim, LogConfig::default()), &[batch(Compression::None, &[1, 2], 3_000)]);
    sim
}

fn in_epoch(log: &mut Log, batch: &[u8], epoch: i32) {
    log.append(&[produced(batch)], LeaderEpoch(epoch), NOW, &mut AppendOutcomes::new()).unwrap();
}

fn ends_of_epochs(log: &Log) -> Vec<Option<(i32, i64)>> {
    let ends = (0..5).map(|epoch| log.end_of_epoch(LeaderEpoch(epoch)));
    ends.map(|end| end.map(|(epoch, offset)| (epoch.0, offset.0))).collect()
}

#[test]
fn a_start_after_a_process_crash_writes_nothing_after_a_short_replay() {
    let sim = one_batch();
    let dir = log_dir(&sim);
    dir.checkpoints().note_recovery_point(NAME, Offset(0)).unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    let crashed = sim.fork_after_process_crash();
    let dir = log_dir(&crashed);
    let before = (calls(&crashed, &CHANGES), crashed.call_count(DiskOperationKind::Open));
    let config = std::sync::Arc::new(LogConfig::default());
    let mut wanted: Vec<_> = vec![(NAME.to_owned(), config.clone())];
    // The other logs make this one of many, which are opened in another way.
    wanted.extend((0..5).map(|index| (format!("away-{index}"), config.clone())));
    let log = dir.open_logs(&wanted, LastShutdown::ProcessCrash, 1, &|_| {}).remove(0).unwrap();
    let away = 2 * 5;
    assert_eq!(calls(&crashed, &CHANGES), before.0, "there is nothing to repair");
    let opens = crashed.call_count(DiskOperationKind::Open) - before.1;
    assert!(opens <= 4 + away, "{opens} files were opened for the log, its epochs and the checkpoints");
    assert_eq!(log.reader().end().offset, Offset(2));
    assert!(files(&crashed, ".snapshot").is_empty());
}

#[test]
fn the_replay_after_a_second_crash_is_bounded() {
    let config = LogConfig { segment_bytes: 1 << 30, ..LogConfig::default() };
    let sim = SimDisk::new();
    let mut log = create(&sim, config.clone());
    append(&mut log, &[sequenced(7, 0, 0, 1)]);
    let plain =
        |range: std::ops::Range<i64>| range.map(|n| batch(Compression::None, &[NOW.0 + n], 1_000)).collect::<Vec<_>>();
    append(&mut log, &plain(0..900));
    drop(log);
    drop(open(&sim, config.clone(), LastShutdown::ProcessCrash));
    assert!(files(&sim, ".snapshot").is_empty(), "less than a MiB");
    append(&mut open(&sim, config.clone(), LastShutdown::ProcessCrash), &plain(900..1_000));
    let mut log = open(&sim, config.clone(), LastShutdown::ProcessCrash);
    assert_eq!(files(&sim, ".snapshot").len(), 1, "more than a MiB");
    append(&mut log, &[sequenced(7, 0, 1, 1)]);
    let second = sim.fork_after_process_crash();
    let before = second.call_count(DiskOperationKind::Read);
    let mut log = open(&second, config, LastShutdown::ProcessCrash);
    let reads = second.call_count(DiskOperationKind::Read) - before;
    assert!(reads < 50, "{reads} reads: the headers before the snapshot are not read");
    let outcomes = try_append(&mut log, &[sequenced(7, 0, 0, 1), sequenced(7, 0, 2, 1)]).unwrap();
    assert_eq!(outcomes[0], AppendOutcome::Duplicate { base_offset: Offset(0), timestamp: NOW });
    assert!(matches!(outcomes[1], AppendOutcome::Appended { .. }));
}

#[test]
fn a_small_log_without_producers_is_closed_without_a_snapshot_and_opened_as_it_is() {
    let sim = one_batch();
    open(&sim, LogConfig::default(), LastShutdown::ProcessCrash).close().unwrap();
    assert!(files(&sim, ".snapshot").is_empty() && files(&sim, ".windows").is_empty());
    let dir = log_dir(&sim);
    let before = calls(&sim, &CHANGES);
    let mut log = Log::open(&dir, NAME, LogConfig::default(), LastShutdown::Clean).unwrap();
    assert_eq!(calls(&sim, &CHANGES), before, "it was closed");
    assert_eq!(log.producers(), &crate::producers::ProducerStates::default());
    append(&mut log, &[sequenced(7, 0, 0, 1)]);
    log.close().unwrap();
    assert_eq!(files(&sim, ".snapshot").len(), 1, "a producer is known");
    let cut = sim.power_failure(PowerLossOutcome::None);
    let mut log = open(&cut, LogConfig::default(), LastShutdown::Clean);
    let outcomes = try_append(&mut log, &[sequenced(7, 0, 0, 1)]).unwrap();
    assert_eq!(outcomes, [AppendOutcome::Duplicate { base_offset: Offset(2), timestamp: NOW }]);
}

#[test]
fn a_log_that_was_never_written_is_opened_and_closed_without_a_change() {
    let sim = SimDisk::new();
    create(&sim, LogConfig::default()).close().unwrap();
    for stop in [LastShutdown::Clean, LastShutdown::ProcessCrash] {
        let copy = sim.fork_after_process_crash();
        let before = calls(&copy, &[DiskOperationKind::Write, DiskOperationKind::Rename, DiskOperationKind::Remove]);
        open(&copy, LogConfig::default(), stop).close().unwrap();
        assert_eq!(
            calls(&copy, &[DiskOperationKind::Write, DiskOperationKind::Rename, DiskOperationKind::Remove]),
            before,
            "{stop:?}"
        );
    }
}

#[test]
fn the_first_append_of_an_epoch_waits_for_no_sync() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    let syncs = [DiskOperationKind::Sync, DiskOperationKind::SyncDir];
    let before = calls(&sim, &syncs);
    in_epoch(&mut log, &at_one(), 1);
    in_epoch(&mut log, &at_one(), 2);
    assert_eq!(calls(&sim, &syncs), before);
    let wanted = ends_of_epochs(&log);
    drop(log);
    assert_eq!(ends_of_epochs(&open(&sim, LogConfig::default(), LastShutdown::ProcessCrash)), wanted);
}

/// The leader epochs that an old checkpoint lacks are restored from the batches. A power failure may keep such a
/// checkpoint together with a newer snapshot, after which the headers of these batches would not be read again.
#[test]
fn epochs_missing_in_the_checkpoint_are_restored_from_the_batches() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    for epoch in [1, 1, 2, 2, 2, 2, 2, 4, 4, 4, 4, 4] {
        in_epoch(&mut log, &at_one(), epoch);
    }
    assert!(files(&sim, ".snapshot").len() > 1, "of rolls");
    let wanted = ends_of_epochs(&log);
    log.flush().unwrap();
    drop(log);
    let path = files(&sim, "leader-epoch-checkpoint").remove(0);
    for older in ["0\n1\n1 0\n", "0\n2\n1 0\n2 2\n", "", "0\n0\n"] {
        let copy = sim.fork_after_process_crash();
        let file = Disk::sim(copy.clone()).open(&path, OpenMode::ReadWrite).unwrap();
        file.set_len(0).unwrap();
        file.write_all_at(older.as_bytes(), 0).unwrap();
        assert_eq!(ends_of_epochs(&open(&copy, small(), LastShutdown::PowerFailure)), wanted, "{older:?}");
        assert_eq!(ends_of_epochs(&open(&copy, small(), LastShutdown::Clean)), wanted, "{older:?} was repaired");
    }
    for subset in sim.subsets(20) {
        let cut = sim.power_failure(subset);
        let log = open(&cut, small(), LastShutdown::PowerFailure);
        assert_eq!(ends_of_epochs(&log), wanted, "all batches were durable");
    }
}

/// A listing or an inventory for each step would make the expiry of a long log grow with the square.
#[test]
fn an_expiry_in_steps_reads_and_writes_as_often_for_many_segments_as_for_few() {
    let [few, many] = [20, 200].map(|segments| {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        (0..segments).for_each(|_| _ = append(&mut log, &[batch(Compression::None, &[1], 500)]));
        log.flush().unwrap();
        let kinds = [DiskOperationKind::Read, DiskOperationKind::Write];
        let before = calls(&sim, &kinds);
        while !log.expire_some(Offset(segments - 1), 2).unwrap().is_empty() {}
        let made = calls(&sim, &kinds) - before;
        assert_eq!(files(&sim, ".log").len(), 1);
        made
    });
    assert_eq!(many, few);
}

fn at_one() -> Vec<u8> {
    batch(Compression::None, &[1], 50)
}

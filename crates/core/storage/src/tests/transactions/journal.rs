//! Tests that transactions keep their results if the disk damages the log before a crash.

use std::ops::Range;

use host::{Disk, OpenMode, SimDisk};
use record::Offset;
use record::TransactionResult::{Abort, Commit};

use super::Action::{End, Plain, Write};
use super::{TransactionModel, committed, end};
use crate::files::open_files::ReadMode;
use crate::tests::support::*;
use crate::{LastShutdown, Log, LogConfig};

/// Returns a log that ends with a marker. The transaction of producer 3 is open.
fn filled(sim: &SimDisk, config: &LogConfig) -> Log {
    let (mut log, mut model) = (create(sim, config.clone()), TransactionModel::default());
    let first = [Write(1), Write(2), Write(1), End(1, Commit), End(2, Abort), Plain];
    let second = [Write(3), Write(1), Write(2), Write(3), End(1, Abort), End(2, Commit)];
    first.into_iter().chain(second).for_each(|action| model.run(&mut log, action));
    log.write_indexes().unwrap();
    log
}

fn change(sim: &SimDisk, extension: &str, change: impl FnOnce(&mut Vec<u8>)) {
    let (disk, path) = (Disk::sim(sim.clone()), files(sim, extension).remove(0));
    let mut bytes = disk.read(&path).unwrap();
    change(&mut bytes);
    disk.open(&path, OpenMode::ReadWrite).unwrap().write_all_at(&bytes, 0).unwrap();
}

/// Aborts the open transaction, checks that none is left, and returns the offsets of all aborted ones.
fn aborted_in_the_end(mut log: Log) -> Option<Vec<Range<i64>>> {
    log.end_transaction(&end(3, Abort), EPOCH, NOW).ok()?;
    let reader = log.reader();
    let all = Offset(0)..reader.end().offset;
    let aborted = reader.aborted_in(&reader.segment_list(), all.start, &all, ReadMode::MayBlock).unwrap();
    let offsets = aborted.iter().map(|one| one.first_offset.0..one.last_offset.0);
    (!reader.has_open_transaction(all.end)).then(|| offsets.collect())
}

#[test(long)]
fn no_damage_before_a_crash_changes_the_result_of_a_transaction() {
    // With the dense index, a start verifies only the last batch.
    for index_interval_bytes in [1, 4096] {
        let (sim, config) = (SimDisk::new(), LogConfig { index_interval_bytes, ..LogConfig::default() });
        let len = filled(&sim, &config).reader().end().position as usize;
        for (at, mask) in (0..len).flat_map(|at| [(at, 0x01), (at, 0x30), (at, 0)]) {
            let crashed = sim.fork_after_process_crash();
            change(&crashed, "log", |bytes| match mask {
                0 => bytes[at..len.min(at + 256)].fill(0),
                _ => bytes[at] ^= mask,
            });
            let log = open(&crashed, config.clone(), LastShutdown::ProcessCrash);
            let case = format!("byte {at} of {len}, mask {mask}, index interval {index_interval_bytes}");
            assert_eq!(aborted_in_the_end(log), Some(vec![1..4, 7..10, 6..12]), "{case}");
        }
    }
}

#[test]
fn a_damaged_journal_changes_nothing() {
    let (sim, config) = (SimDisk::new(), LogConfig::default());
    let expected = read_all(&filled(&sim, &config).reader()).unwrap();
    for at in (0..600).step_by(7) {
        let crashed = sim.fork_after_process_crash();
        change(&crashed, "txnjournal", |bytes| bytes[at] ^= 1);
        let log = open(&crashed, config.clone(), LastShutdown::ProcessCrash);
        assert_eq!(read_all(&log.reader()).unwrap(), expected);
        assert_eq!(aborted_in_the_end(log), Some(vec![1..4, 7..10, 6..12]), "byte {at}");
    }
}

#[test]
fn the_journal_of_truncated_batches_overrules_no_intact_ones() {
    let (sim, config) = (SimDisk::new(), LogConfig::default());
    let mut log = filled(&sim, &config);
    let (disk, path) = (Disk::sim(sim.clone()), files(&sim, "txnjournal").remove(0));
    let outdated = disk.read(&path).unwrap();
    log.truncate_to(Offset(10)).unwrap();
    assert!(!disk.exists(&path).unwrap());
    for (id, result) in [(1, Commit), (2, Abort), (3, Commit)] {
        log.end_transaction(&end(id, result), EPOCH, NOW).unwrap();
    }
    // As after a version that doesn't know the file.
    disk.write_atomic(&path, &outdated).unwrap();
    let recovered = open(&sim.fork_after_process_crash(), config, LastShutdown::ProcessCrash);
    assert_eq!(committed(&recovered.reader()), (vec![0, 2, 5, 6, 7, 9], 13));
    log.close().unwrap();
    assert!(!disk.exists(&path).unwrap());
}

#[test]
fn a_damaged_last_marker_that_a_snapshot_covers_is_no_interrupted_write() {
    let (sim, config) = (SimDisk::new(), LogConfig::default());
    filled(&sim, &config).close().unwrap();
    for (stop, back) in [LastShutdown::Clean, LastShutdown::ProcessCrash]
        .into_iter()
        .flat_map(|stop| (1..=78).map(move |back| (stop, back)))
    {
        let crashed = sim.fork_after_process_crash();
        change(&crashed, "log", |bytes| *bytes.iter_mut().nth_back(back - 1).unwrap() ^= 1);
        drop(open(&crashed, config.clone(), stop));
        let log = open(&crashed.fork_after_process_crash(), config.clone(), LastShutdown::ProcessCrash);
        assert_eq!(aborted_in_the_end(log), Some(vec![1..4, 7..10, 6..12]), "{stop:?}, {back} bytes before the end");
    }
}

#[test]
fn transactions_keep_their_results_if_the_file_loses_its_end() {
    for stop in [LastShutdown::Clean, LastShutdown::ProcessCrash] {
        let (sim, config) = (SimDisk::new(), LogConfig::default());
        let log = filled(&sim, &config);
        let len = u64::from(log.reader().end().position);
        if stop == LastShutdown::Clean {
            log.close().unwrap();
        }
        for lost in [5, 78, 156, 300] {
            let cut = sim.fork_after_process_crash();
            let file = Disk::sim(cut.clone()).open(&files(&cut, "log")[0], OpenMode::ReadWrite).unwrap();
            file.set_len(len - lost).unwrap();
            drop(open(&cut, config.clone(), stop));
            let log = open(&cut, config.clone(), LastShutdown::ProcessCrash);
            assert_eq!(aborted_in_the_end(log), Some(vec![1..4, 7..10, 6..12]), "{stop:?}, without {lost} bytes");
        }
    }
}

//! Tests of flushes that share one sync, with a power failure after every operation of the disk.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::sync_channel;

use host::sim::{CrashModel, DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, Pool, SimDisk};
use record::{Compression, Offset};

use super::compaction::{compact, keyed};
use super::support::*;
use crate::planted_bugs::{self, PlantedBug};
use crate::{LastShutdown, Log, LogConfig, LogDir};

const NAMES: [&str; 3] = ["t-0", "t-1", "t-2"];

type Contents = BTreeMap<String, Vec<ExpectedBatch>>;

fn config() -> LogConfig {
    LogConfig { flush_messages: 1, ..small() }
}

/// Logs of one directory, and what a power failure may leave of them.
struct Story {
    sim: SimDisk,
    dir: Arc<LogDir>,
    logs: Vec<Log>,
    /// The number of operations of the disk after each step, and the batches that all logs durably had then.
    steps: Vec<(usize, Contents)>,
    values: usize,
}

impl Story {
    fn new(model: CrashModel, names: &[&str]) -> Story {
        Story::on(SimDisk::with_crash_model(model), Pool::inline(), names)
    }

    fn on(sim: SimDisk, background: Pool, names: &[&str]) -> Story {
        let dir = Arc::into_inner(log_dir(&sim)).unwrap();
        let dir = Arc::new(dir.with_journal_file_bytes(1200).with_background(background));
        dir.begin_session().unwrap();
        let logs = names.iter().map(|name| Log::create(&dir, name, TOPIC_ID, config()).unwrap()).collect();
        dir.recovery_is_complete().unwrap();
        let mut story = Story { sim, dir, logs, steps: Vec::new(), values: 0 };
        story.step(|_| {});
        story
    }

    fn step(&mut self, step: impl FnOnce(&mut Story)) {
        step(self);
        self.steps.push((self.sim.op_count(), contents(&self.logs)));
    }

    /// Appends a batch to each log, and flushes them as a round of the runtime does.
    fn round(&mut self) {
        self.step(|story| {
            story.append_to_each();
            let flushes = Vec::from_iter(story.logs.iter().map(Log::begin_journaled_flush));
            for (log, flush) in story.logs.iter_mut().zip(flushes) {
                let flush = flush.unwrap_or_else(|| log.begin_flush().unwrap());
                flush.run().unwrap();
                log.end_flush(flush);
                assert!(!log.is_unflushed());
            }
            // A recovery point above the synced part of a segment must do no harm.
            story.dir.checkpoints().write_checkpoints().unwrap();
        });
    }

    fn append_to_each(&mut self) {
        for log in &mut self.logs {
            self.values += 1;
            append(log, &[keyed(Compression::None, &[("key", Some(&self.values.to_string().repeat(40)))])]);
        }
    }

    fn syncs(&self) -> u64 {
        use DiskOperationKind::{Sync, SyncDir, SyncFilesystem};
        [Sync, SyncDir, SyncFilesystem].map(|kind| self.sim.call_count(kind)).iter().sum()
    }

    /// Cuts the power after each operation. A log must have all batches that it had both before and after the running
    /// step, and no other ones than it had at either time.
    fn check(&self, random: u64) -> Result<(), String> {
        for (ops, crashed) in self.sim.crash_points().enumerate().skip(self.steps[0].0) {
            let done = self.steps.partition_point(|(end, _)| *end <= ops) - 1;
            let (before, after) = (&self.steps[done].1, &self.steps.get(done + 1).unwrap_or(&self.steps[done]).1);
            let outcomes = (0..random).map(|seed| PowerLossOutcome::Random(seed * 1000 + ops as u64));
            for outcome in [PowerLossOutcome::None].into_iter().chain(outcomes) {
                let cut = crashed.power_failure(outcome);
                let found = recovered(&cut)?;
                let wrong = |what: &str| Err(format!("{what} after {ops} operations, in step {done}, {outcome:?}"));
                for name in NAMES {
                    let [before, after, found] =
                        [before, after, &found].map(|all| all.get(name).map_or(&[][..], |v| v));
                    if before.iter().any(|batch| after.contains(batch) && !found.contains(batch)) {
                        return wrong(&format!("{name} has lost a durable batch"));
                    }
                    if found.iter().any(|batch| !before.contains(batch) && !after.contains(batch)) {
                        return wrong(&format!("{name} has a removed batch"));
                    }
                }
            }
        }
        Ok(())
    }
}

fn contents(logs: &[Log]) -> Contents {
    logs.iter().map(|log| (log.name().to_owned(), read_all(&log.reader()).unwrap())).collect()
}

fn recovered(sim: &SimDisk) -> Result<Contents, String> {
    let dir = log_dir(sim);
    let stop = dir.begin_session().map_err(|error| error.to_string())?;
    assert!(!has_journal(sim));
    let open = |name: String| {
        let log = Log::open(&dir, &name, config(), stop).map_err(|error| error.to_string())?;
        Ok((name, read_all(&log.reader()).map_err(|error| error.to_string())?))
    };
    dir.root().logs().unwrap().into_iter().map(open).collect()
}

fn has_journal(sim: &SimDisk) -> bool {
    journal_file_count(sim) > 0
}

fn journal_file_count(sim: &SimDisk) -> usize {
    let entries = Disk::sim(sim.clone()).read_dir(Path::new("/data")).unwrap();
    entries.iter().filter(|entry| entry.name.starts_with(".ottla-flushes")).count()
}

/// Returns a story with a truncation, rolls, a deletion, a compaction and a restart of a log between its rounds.
fn eventful(model: CrashModel) -> Story {
    let mut story = Story::new(model, &NAMES);
    (0..2).for_each(|_| story.round());
    story.step(|story| drop(story.logs[0].truncate_to(Offset(1)).unwrap()));
    story.step(|story| drop(story.logs.pop().unwrap().mark_deleted().unwrap()));
    story.step(|story| story.logs.push(Log::create(&story.dir, NAMES[2], TOPIC_ID, config()).unwrap()));
    (0..4).for_each(|_| story.round());
    let before = contents(&story.logs);
    story.step(|story| _ = compact(&mut story.logs[1], NOW.0));
    assert!(contents(&story.logs)[NAMES[1]].len() < before[NAMES[1]].len(), "the compaction removes batches");
    story.step(|story| drop(story.logs[2].truncate_fully_and_start_at(Offset(0)).unwrap()));
    story.round();
    story
}

#[test]
fn no_power_failure_takes_a_flushed_batch_or_brings_back_a_removed_one() {
    assert_eq!(eventful(CrashModel::Posix).check(1), Ok(()));
}

#[test(long)]
fn no_order_of_surviving_writes_takes_a_flushed_batch_or_brings_back_a_removed_one() {
    for model in [CrashModel::Posix, CrashModel::Ext4] {
        assert_eq!(eventful(model).check(testkit::slice_or_full(4, 100)), Ok(()), "{model:?}");
    }
}

#[test]
fn a_truncation_that_stays_in_the_journal_is_found() {
    let story = planted_bugs::with(PlantedBug::TruncationStaysInJournal, || {
        let mut story = Story::new(CrashModel::Posix, &NAMES);
        (0..2).for_each(|_| story.round());
        story.step(|story| drop(story.logs[0].truncate_to(Offset(1)).unwrap()));
        story
    });
    assert!(story.check(0).unwrap_err().contains("t-0 has a removed batch"));
}

#[test]
fn a_power_failure_during_the_replay_loses_nothing() {
    let mut story = Story::new(CrashModel::Posix, &NAMES);
    (0..2).for_each(|_| story.round());
    let restarted = story.sim.power_failure(PowerLossOutcome::None);
    assert_eq!(recovered(&restarted), Ok(contents(&story.logs)));
    for crashed in restarted.crash_points() {
        for outcome in [PowerLossOutcome::None, PowerLossOutcome::Random(1)] {
            assert_eq!(recovered(&crashed.power_failure(outcome)), Ok(contents(&story.logs)));
        }
    }
}

#[test]
fn a_power_failure_after_a_crash_of_the_process_loses_nothing() {
    let mut story = Story::new(CrashModel::Posix, &NAMES);
    story.round();
    let restarted = story.sim.fork_after_process_crash();
    assert_eq!(recovered(&restarted), Ok(contents(&story.logs)));
    assert_eq!(recovered(&restarted.power_failure(PowerLossOutcome::None)), Ok(contents(&story.logs)));
}

#[test]
fn a_filesystem_that_syncs_only_single_files_gets_no_journal() {
    let mut story = Story::on(SimDisk::new().without_filesystem_sync(), Pool::inline(), &NAMES);
    for _ in 0..3 {
        story.round();
        assert!(!has_journal(&story.sim));
    }
    assert_eq!(story.check(0), Ok(()));
}

#[test]
fn a_filesystem_that_syncs_only_single_files_has_the_segments_synced_before_the_journal_goes() {
    let mut story = Story::new(CrashModel::Posix, &NAMES);
    story.round();
    assert!(has_journal(&story.sim));

    for stopped in [story.sim.power_failure(PowerLossOutcome::None), story.sim.fork_after_process_crash()] {
        let restarted = stopped.without_filesystem_sync();
        assert_eq!(recovered(&restarted), Ok(contents(&story.logs)));
        for crashed in restarted.crash_points() {
            let cut = crashed.power_failure(PowerLossOutcome::None).without_filesystem_sync();
            assert_eq!(recovered(&cut), Ok(contents(&story.logs)));
        }
    }
}

#[test]
fn a_file_that_is_not_full_expires_and_an_idle_directory_makes_no_sync() {
    let mut story = Story::new(CrashModel::Posix, &NAMES);
    for _ in 0..2 {
        story.round();
        assert!(has_journal(&story.sim));
        story.step(|story| story.dir.expire_flush_journal());
        assert!(!has_journal(&story.sim.power_failure(PowerLossOutcome::None)));
    }

    let syncs = story.syncs();
    story.dir.expire_flush_journal();
    assert_eq!(story.syncs(), syncs);
    assert_eq!(story.check(1), Ok(()));
}

#[test]
fn one_sync_of_the_filesystem_serves_all_closed_files() {
    let mut story = Story::on(SimDisk::new(), Pool::new("background", 1).unwrap(), &NAMES);
    // The background thread is busy, as with a slow sync, while files fill. A later file voids entries of the first.
    let (resume, resumed) = sync_channel::<()>(0);
    story.dir.in_background(move |_| _ = resumed.recv());
    story.round();
    story.round();
    story.round();
    story.step(|story| drop(story.logs[0].truncate_to(Offset(1)).unwrap()));
    while journal_file_count(&story.sim) < 4 {
        story.round();
    }

    let syncs = story.sim.call_count(DiskOperationKind::SyncFilesystem);
    story.step(|story| {
        let (finish, finished) = sync_channel(1);
        story.dir.in_background(move |_| finish.send(()).unwrap());
        drop(resume);
        finished.recv().unwrap();
    });
    assert_eq!(story.sim.call_count(DiskOperationKind::SyncFilesystem) - syncs, 1);
    assert!(journal_file_count(&story.sim) <= 1, "only the open file stays");
    assert_eq!(story.check(1), Ok(()));
}

#[test]
fn one_sync_covers_many_logs_and_a_graceful_stop_leaves_nothing_to_replay() {
    for count in [2, 50] {
        let names = Vec::from_iter((0..count).map(|index| format!("t-{index}")));
        let mut story = Story::new(CrashModel::Posix, &Vec::from_iter(names.iter().map(String::as_str)));
        story.append_to_each();
        let (syncs, flushes) = (story.syncs(), Vec::from_iter(story.logs.iter().map(Log::begin_journaled_flush)));
        for (log, flush) in story.logs.iter_mut().zip(flushes.into_iter().map(Option::unwrap)) {
            flush.run().unwrap();
            log.end_flush(flush);
        }
        // The new file's name takes one more, and the 50 batches fill the file, whose removal takes two.
        assert_eq!(story.syncs() - syncs, if count == 2 { 2 } else { 4 });
        let written = contents(&story.logs);
        assert!(story.dir.close_logs(std::mem::take(&mut story.logs), 1).iter().all(Result::is_ok));
        story.dir.mark_clean_shutdown().unwrap();
        let cut = story.sim.power_failure(PowerLossOutcome::None);
        assert!(!has_journal(&cut));
        assert_eq!(log_dir(&cut).session().last_use().unwrap().stop, LastShutdown::Clean);
        assert_eq!(recovered(&cut), Ok(written));
    }
}

#[test]
fn large_batches_are_not_written_twice() {
    let mut log = create(&SimDisk::new(), LogConfig { flush_messages: 1, ..LogConfig::default() });
    append(&mut log, &[batch(Compression::None, &[1], 70_000)]);
    assert!(log.begin_journaled_flush().is_none());
}

#[test]
fn a_log_whose_rolls_make_no_sync_stays_out_of_the_journal() {
    let mut log = create(&SimDisk::new(), LogConfig { flush_messages: 5, ..LogConfig::default() });
    append(&mut log, &[batch(Compression::None, &[1], 70)]);
    assert!(log.begin_journaled_flush().is_none());
}

#[test]
fn flushes_need_neither_space_nor_a_descriptor_for_the_journal() {
    use {DiskOperationKind::*, InjectedDiskFailure::*};
    for (kind, failure) in [(Write, NoSpace), (Open, NoSpace), (Open, NoDescriptors)] {
        let mut story = Story::new(CrashModel::Posix, &NAMES);
        story.append_to_each();
        let flushes = Vec::from_iter(story.logs.iter().map(|log| log.begin_journaled_flush().unwrap()));
        story.sim.inject(DiskFault::next(kind, failure).times(u64::MAX));
        flushes.iter().for_each(|flush| flush.run().unwrap());
        assert!(!story.dir.failed() && !has_journal(&story.sim));
        assert_eq!(recovered(&story.sim.power_failure(PowerLossOutcome::None)), Ok(contents(&story.logs)));
    }
}

#[test]
fn a_failed_sync_of_the_journal_fails_all_its_flushes() {
    let mut story = Story::new(CrashModel::Posix, &NAMES);
    story.round();
    story.append_to_each();
    let flushes = Vec::from_iter(story.logs.iter().map(|log| log.begin_journaled_flush().unwrap()));
    story.sim.inject(DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io));
    assert!(flushes.iter().all(|flush| flush.run().is_err()) && story.dir.failed());
    let found = recovered(&story.sim.power_failure(PowerLossOutcome::None)).unwrap();
    assert_eq!(found, story.steps.last().unwrap().1);
}

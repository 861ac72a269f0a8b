//! Tests with a crash after every operation of the disk. A broker once lost acknowledged records in a power failure.
//! The records that it served after the next start were not durable either, and a second power failure took some of
//! them (KAFKA-10101). So the tests recover every state, cut the power again, and recover once more.
//!
//! The checks return what is wrong, and must find something with each planted bug.

use host::sim::CrashModel;
use host::{Disk, SimDisk};
use record::Compression;

use crate::planted_bugs::{self, PlantedBug};
use crate::tests::support::*;
use crate::{AppendOutcome, LastShutdown, Log, LogDir, ReadError};

type CheckResult = Result<(), String>;

/// The number of batches that must survive a crash after the first `ops` operations of the disk.
struct Acknowledgement {
    ops: usize,
    batches: usize,
}

struct CrashScenario {
    sim: SimDisk,
    batches: Vec<Vec<u8>>,
    /// For each acknowledged append, the number of batches that must survive the death of the process from then on.
    acknowledged: Vec<Acknowledgement>,
    /// For each flush, the number of batches that must survive a power failure from then on.
    durable: Vec<Acknowledgement>,
}

/// Appends nine batches over several segments to a log on a disk with the guarantees `promises`, with a flush after
/// every `flush_every` batches. Returns the disk and the batches, with the number of those that must survive a crash at
/// each moment.
fn story(promises: CrashModel, flush_every: usize) -> CrashScenario {
    let sim = SimDisk::with_crash_model(promises);
    let mut log = create(&sim, small());
    let (mut acknowledged, mut durable) = (vec![Acknowledgement { ops: sim.op_count(), batches: 0 }], Vec::new());
    durable.push(Acknowledgement { ops: sim.op_count(), batches: 0 });
    let batches: Vec<_> = (0..9).map(|index| batch(Compression::None, &[index], 60 + 20 * index as usize)).collect();
    for (index, bytes) in batches.iter().enumerate() {
        append(&mut log, std::slice::from_ref(bytes));
        acknowledged.push(Acknowledgement { ops: sim.op_count(), batches: index + 1 });
        if (index + 1) % flush_every == 0 {
            log.flush().unwrap();
            durable.push(Acknowledgement { ops: sim.op_count(), batches: index + 1 });
        }
    }
    CrashScenario { sim, batches, acknowledged, durable }
}

fn promised(promises: &[Acknowledgement], ops: usize) -> Option<usize> {
    promises.iter().rev().find(|promise| promise.ops <= ops).map(|promise| promise.batches)
}

/// Opens the log on the disk `sim` as after a power failure, and returns all batches that it serves, or `None` if there
/// is no log.
fn recovered(sim: &SimDisk) -> Result<Option<Vec<ExpectedBatch>>, String> {
    recovered_after(sim, LastShutdown::PowerFailure)
}

fn recovered_after(sim: &SimDisk, stop: LastShutdown) -> Result<Option<Vec<ExpectedBatch>>, String> {
    if !Disk::sim(sim.clone()).exists(std::path::Path::new("/data").join(NAME).as_path()).unwrap() {
        return Ok(None);
    }
    let log = Log::open(&log_dir(sim), NAME, small(), stop).map_err(|error| error.to_string())?;
    let reader = log.reader();
    let (mut found, mut from) = (Vec::new(), reader.log_start_offset());
    while from < reader.end().offset {
        match read_batch(&reader, from) {
            Ok(Some(slice)) => {
                let mut bytes = Vec::new();
                slice.read_into(&mut bytes).unwrap();
                let header = *record::Batch::parse(&bytes).map_err(|error| error.to_string())?.header();
                if header.base_offset != from {
                    return Err(format!("a hidden gap: asked for {from}, got {}", header.base_offset));
                }
                from = header.next_offset();
                found.push(ExpectedBatch { base: header.base_offset.0, next: from.0, bytes });
            }
            // Damage is reported, not hidden. The batches behind it are found by trying one offset after the other.
            Err(ReadError::Corrupt { .. }) => from = from + 1,
            other => return Err(format!("{from}: {other:?}")),
        }
    }
    Ok(Some(found))
}

/// Checks that every served batch in `found` was appended, and that the first `promised` batches are served.
fn is_faithful(found: &[ExpectedBatch], wanted: &[ExpectedBatch], promised: usize) -> CheckResult {
    if let Some(wrong) = found.iter().find(|batch| !wanted.contains(batch)) {
        return Err(format!("the batch at {} was never written like this", wrong.base));
    }
    match wanted[..promised].iter().find(|batch| !found.contains(batch)) {
        Some(lost) => Err(format!("offset {} was promised and is lost", lost.base)),
        None => Ok(()),
    }
}

/// Checks that a killed process loses no acknowledged record.
fn check_process_crash() -> CheckResult {
    let story = story(CrashModel::Posix, 4);
    let wanted = expected(&story.batches, 0);
    for (ops, crashed) in story.sim.crash_points().enumerate() {
        let Some(promised) = promised(&story.acknowledged, ops) else { continue };
        let found = recovered_after(&crashed.fork_after_process_crash(), LastShutdown::ProcessCrash)?
            .ok_or("the log is gone")?;
        if recovered(&crashed)?.as_ref() != Some(&found) {
            return Err(format!("after {ops} operations the result depends on the kind of the stop"));
        }
        is_faithful(&found, &wanted, promised)?;
        if found != wanted[..found.len()] {
            return Err(format!("after {ops} operations batches are missing in the middle"));
        }
    }
    Ok(())
}

/// Checks, on a disk with the guarantees `promises`, that a power failure takes no flushed record, and that a second
/// one takes nothing that was served after the first.
fn check_power_failure(promises: CrashModel) -> CheckResult {
    let story = story(promises, 2);
    let wanted = expected(&story.batches, 0);
    for (ops, crashed) in story.sim.crash_points().enumerate() {
        let Some(promised) = promised(&story.durable, ops) else { continue };
        for subset in crashed.subsets(6) {
            let cut = crashed.power_failure(subset);
            let found = recovered(&cut)?.ok_or("the log is gone")?;
            is_faithful(&found, &wanted, promised).map_err(|wrong| format!("{wrong}: {ops} operations, {subset:?}"))?;
            for second in [host::sim::PowerLossOutcome::None, host::sim::PowerLossOutcome::Random(ops as u64)] {
                let again = recovered(&cut.power_failure(second))?.ok_or("the log is gone")?;
                if again != found {
                    return Err(format!(
                        "served after the first crash and lost after the second: \
                         {ops} operations, {subset:?}, {second:?}"
                    ));
                }
            }
        }
    }
    Ok(())
}

/// Checks that the last five batches of a producer are recognised when they are sent again, and the one before is not.
fn check_window() -> CheckResult {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    for index in 0..8 {
        append(&mut log, &[sequenced(1, 0, index, 1)]);
    }
    let outcomes = try_append(&mut log, &(2..8).map(|index| sequenced(1, 0, index, 1)).collect::<Vec<_>>()).unwrap();
    let known = outcomes.iter().filter(|outcome| matches!(outcome, AppendOutcome::Duplicate { .. })).count();
    if known == 5 { Ok(()) } else { Err(format!("{known} batches were recognised, not 5")) }
}

#[test]
fn a_killed_process_loses_nothing_acknowledged() {
    assert_eq!(check_process_crash(), Ok(()));
}

#[test(long)]
fn a_power_cut_takes_nothing_durable() {
    assert_eq!(check_power_failure(CrashModel::Ext4), Ok(()));
    assert_eq!(check_power_failure(CrashModel::Posix), Ok(()));
}

#[test]
fn the_last_five_batches_of_a_producer_are_recognised() {
    assert_eq!(check_window(), Ok(()));
}

#[test]
fn planted_bugs_are_found() {
    let found = planted_bugs::with(PlantedBug::AckBeforeWrite, check_process_crash);
    assert!(found.is_err(), "acknowledged before written");
    let found = planted_bugs::with(PlantedBug::SkipDirectoryFsync, || check_power_failure(CrashModel::Posix));
    assert!(found.is_err(), "names are not durable");
    let found = planted_bugs::with(PlantedBug::DedupWindowOffByOne, check_window);
    assert!(found.is_err(), "one batch too few is recognised");
}

#[test]
fn the_mark_of_a_clean_shutdown_is_removed_before_anything_is_written() {
    let sim = SimDisk::new();
    let log = create(&sim, small());
    log.close().unwrap();
    let dir = log_dir(&sim);
    dir.mark_clean_shutdown().unwrap();
    let cut = || LogDir::new(Disk::sim(sim.power_failure(host::sim::PowerLossOutcome::None)), "/data".into());
    assert_eq!(cut().begin_session().unwrap(), LastShutdown::Clean);
    assert_eq!(dir.begin_session().unwrap(), LastShutdown::Clean);
    assert_eq!(cut().begin_session().unwrap(), LastShutdown::PowerFailure);
    assert_eq!(dir.begin_session().unwrap(), LastShutdown::ProcessCrash);
}

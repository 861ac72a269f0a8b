//! Tests that the scrubber finds each damaged byte of an old segment, that everything else stays readable, and that a
//! repair gives the log the records of another replica, whatever crashes on the way.

mod lost_markers;
mod missing_batches;
mod rebuilt_indexes;
mod removed_files;
mod replicas;

use std::cell::{Cell, RefCell};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use host::sim::{CrashModel, DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, OpenMode, SimDisk};
use record::{Compression, Offset, STAMP_LEN, Timestamp};

use super::support::*;
use crate::{
    DamagedSegment, LastShutdown, Log, LogReader, LogScrub, ReadError, RepairError, RepairOptions, RepairSource,
    SalvagePlan, TransactionResults,
};

fn source<'a>(read: impl Fn(Offset) -> io::Result<Vec<u8>> + 'a) -> RepairSource<'a> {
    RepairSource { name: "node 2".to_owned(), read: Box::new(read) }
}

/// Reads the records of a log as other brokers get them, a few batches at a time.
fn fetch(reader: &LogReader, from: Offset) -> io::Result<Vec<u8>> {
    reader.read_bytes(from, 300).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Calls `repair` with the damaged segments of `log`, as the scrubber does.
fn with_damaged<T>(
    log: &mut Log,
    sources: &[RepairSource<'_>],
    repair: impl FnOnce(&LogScrub, &[DamagedSegment], &RepairOptions<'_>) -> Result<T, RepairError>,
) -> Result<T, RepairError> {
    let (scrub, known) = (log.scrub(), log.reader().sealed_segments().into_iter());
    let checked = known.filter_map(|segment| scrub.check(segment.base_offset, &|_| Ok(())).transpose());
    let (damaged, log) = (checked.collect::<io::Result<Vec<_>>>()?, RefCell::new(log));
    let rebuild_transactions = &|rebuild| log.borrow_mut().rebuild_transactions(rebuild);
    repair(&scrub, &damaged, &RepairOptions { sources, pace: &|_| Ok(()), rebuild_transactions })
}

/// Checks all old segments of a log. Returns the base offsets of the damaged ones, with the offsets that they have
/// lost.
pub(super) fn check_all(log: &Log) -> Vec<(Offset, Vec<Range<Offset>>)> {
    let (scrub, segments) = (log.scrub(), log.reader().sealed_segments());
    let damaged = segments.iter().filter_map(|segment| scrub.check(segment.base_offset, &|_| Ok(())).unwrap());
    damaged.map(|damaged| (damaged.base_offset(), damaged.lost_offsets().collect())).collect()
}

fn patch_all(log: &mut Log, sources: &[RepairSource<'_>]) -> Result<Vec<PathBuf>, RepairError> {
    with_damaged(log, sources, |scrub, damaged, options| damaged.iter().map(|one| scrub.patch(one, options)).collect())
}

fn repair_all(log: &mut Log, from: &LogReader) -> Result<Vec<PathBuf>, RepairError> {
    patch_all(log, &[source(|offset| fetch(from, offset))])
}

/// Gives up all that `log` is known to have lost.
fn salvage(log: &mut Log, chosen: &TransactionResults) -> Result<SalvagePlan, RepairError> {
    with_damaged(log, &[], |scrub, damaged, options| {
        let lost = damaged.iter().flat_map(DamagedSegment::lost_offsets).collect();
        let plan = scrub.plan_salvage(damaged, lost, chosen, options)?;
        scrub.salvage(damaged, &plan, options).map(|_| plan)
    })
}

/// Returns a log on `sim` with several segments on disk, and its batches.
pub(super) fn filled(sim: &SimDisk) -> (Log, Vec<ExpectedBatch>) {
    let mut log = create(sim, small());
    let one =
        |n: usize| batch([Compression::None, Compression::Lz4][n % 2], &vec![n as i64; 1 + n % 3], 20 + n * 7 % 90);
    for n in 0..24 {
        append(&mut log, &[one(n)]);
    }
    log.flush().unwrap();
    assert!(log.reader().segment_count() > 4);
    let batches = read_all(&log.reader()).unwrap();
    (log, batches)
}

fn first_segment() -> PathBuf {
    Path::new("/data").join(NAME).join("00000000000000000000.log")
}

/// Replaces bytes of the first segment's file of batches.
fn overwrite(sim: &SimDisk, position: u64, change: impl Fn(u8) -> u8, len: usize) {
    let file = Disk::sim(sim.clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap();
    let mut bytes = vec![0; len];
    file.read_exact_at(&mut bytes, position).unwrap();
    bytes.iter_mut().for_each(|byte| *byte = change(*byte));
    file.write_all_at(&bytes, position).unwrap();
    file.sync_data().unwrap();
}

/// Checks that exactly the records at `lost` can't be read, with the error of damaged records.
fn assert_lost(reader: &LogReader, batches: &[ExpectedBatch], lost: &Range<i64>) {
    for wanted in batches {
        for offset in wanted.base..wanted.next {
            let read = read_batch(reader, Offset(offset));
            if lost.contains(&offset) {
                assert!(matches!(read, Err(ReadError::Corrupt { .. })), "{offset} of {lost:?}: {read:?}");
            } else {
                let mut bytes = Vec::new();
                read.unwrap().unwrap().read_into(&mut bytes).unwrap();
                assert!(bytes == wanted.bytes, "{offset} of {lost:?}");
            }
        }
    }
}

#[test(long)]
fn each_flipped_bit_is_found_and_only_its_batch_is_lost_until_it_is_repaired() {
    let healthy = SimDisk::new();
    let (good, batches) = filled(&healthy);
    let (mut position, mut flipped) = (0, 0);
    for wanted in batches.iter().take_while(|batch| batch.base < good.reader().sealed_segments()[1].base_offset.0) {
        for at in 0..wanted.bytes.len() {
            // No checksum covers the leader epoch.
            if (12..STAMP_LEN).contains(&at) {
                continue;
            }
            let sim = healthy.fork_after_process_crash();
            let mut log = open(&sim, small(), LastShutdown::ProcessCrash);
            overwrite(&sim, (position + at) as u64, |byte| byte ^ (1 << (at % 8)), 1);
            let lost = Offset(wanted.base)..Offset(wanted.next);
            assert_eq!(check_all(&log), [(Offset(0), vec![lost])], "byte {at} of {}", wanted.base);
            assert_lost(&log.reader(), &batches, &(wanted.base..wanted.next));
            let damaged = Disk::sim(sim.clone()).read(&first_segment()).unwrap();
            let kept = repair_all(&mut log, &good.reader()).unwrap();
            assert_eq!(read_all(&log.reader()).unwrap(), batches);
            assert_eq!(Disk::sim(sim.clone()).read(&kept[0]).unwrap(), damaged);
            assert_eq!((check_all(&log), log.damage()), (vec![], vec![]));
            flipped += 1;
        }
        position += wanted.bytes.len();
    }
    assert!(flipped > 400, "{flipped}");
}

#[test]
fn a_salvage_gives_up_only_the_damaged_batch_and_outlasts_a_crash() {
    let healthy = SimDisk::new();
    let ((good, batches), mut position) = (filled(&healthy), 0);
    for lost in batches.iter().take_while(|batch| batch.base < good.reader().sealed_segments()[1].base_offset.0) {
        let sim = healthy.fork_after_process_crash();
        let mut log = open(&sim, small(), LastShutdown::ProcessCrash);
        position += lost.bytes.len() as u64;
        overwrite(&sim, position - 1, |byte| !byte, 1);
        check_all(&log);
        let given_up = salvage(&mut log, &TransactionResults::new()).unwrap().lost;
        assert_eq!(given_up, Vec::from_iter(Some(Offset(lost.base)..Offset(lost.next))));
        for log in [log, open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash)] {
            let read = read_all(&log.reader()).unwrap();
            assert!(read.iter().filter(|one| one.next != lost.next).eq(batches.iter().filter(|one| *one != lost)));
            assert_eq!((check_all(&log), log.damage()), (vec![], vec![]));
        }
    }
    assert!(position > 0);
}

#[test]
fn a_file_that_is_cut_in_an_open_log_keeps_its_whole_batches() {
    let healthy = SimDisk::new();
    let (good, batches) = filled(&healthy);
    let second = good.reader().sealed_segments()[1].base_offset;
    for len in [0, 1, batches[1].bytes.len() - 1].map(|part| batches[0].bytes.len() + part) {
        let sim = healthy.fork_after_process_crash();
        let mut log = open(&sim, small(), LastShutdown::ProcessCrash);
        Disk::sim(sim).open(&first_segment(), OpenMode::ReadWrite).unwrap().set_len(len as u64).unwrap();
        check_all(&log);
        assert_lost(&log.reader(), &batches, &(batches[1].base..second.0));
        let given_up = salvage(&mut log, &TransactionResults::new()).unwrap().lost;
        assert_eq!(given_up, Vec::from_iter(Some(Offset(batches[1].base)..second)));
        assert_eq!(read_all(&log.reader()).unwrap()[0], batches[0]);
    }
}

#[test]
fn a_flipped_leader_epoch_spreads_to_no_other_batch_and_is_repaired_without_help() {
    let healthy = SimDisk::new();
    let (good, batches) = filled(&healthy);
    for position in [0, batches[0].bytes.len() as u64] {
        let sim = healthy.fork_after_process_crash();
        overwrite(&sim, position + 13, |byte| byte ^ 1, 1);
        let mut log = open(&sim, small(), LastShutdown::ProcessCrash);
        assert_eq!((log.epochs(), check_all(&log)), (good.epochs(), vec![(Offset(0), vec![])]));
        patch_all(&mut log, &[]).unwrap();
        assert_eq!(read_all(&log.reader()).unwrap(), batches);
    }
}

/// Without another replica, the log keeps what it has. The next start knows the damage.
#[test]
fn damage_without_another_replica_is_known_after_a_restart() {
    let sim = SimDisk::new();
    let (mut log, batches) = filled(&sim);
    overwrite(&sim, 70, |byte| !byte, 1);
    check_all(&log);
    let refused = patch_all(&mut log, &[]).unwrap_err();
    assert_eq!(refused.to_string(), "no other replica has sent offset 0");
    assert_eq!(check_all(&log).len(), 1, "a damaged segment stays damaged");
    log.close().unwrap();
    for stop in [LastShutdown::Clean, LastShutdown::ProcessCrash, LastShutdown::PowerFailure] {
        let log = open(&sim.fork_after_process_crash(), small(), stop);
        assert!(log.reader().sealed_segments()[0].is_damaged);
        assert_lost(&log.reader(), &batches, &(0..batches[0].next));
    }
    let kept = Disk::sim(sim.clone()).read_dir(&Path::new("/data/quarantine").join(NAME)).unwrap();
    assert_eq!(kept.len(), 1, "{kept:?}");
}

#[test]
fn large_damage_is_repaired_as_a_whole() {
    let healthy = SimDisk::new();
    let (good, batches) = filled(&healthy);
    let size = u64::from(good.reader().sealed_segments()[0].bytes);
    let cut =
        |sim: &SimDisk, len| Disk::sim(sim.clone()).open(&first_segment(), OpenMode::ReadWrite).unwrap().set_len(len);
    let damages: [&dyn Fn(&SimDisk); 5] = [
        &|sim| overwrite(sim, 0, |_| 0, size as usize),
        &|sim| overwrite(sim, 100, |_| 2, size as usize - 200),
        &|sim| overwrite(sim, size - 1, |byte| byte ^ 1, 1),
        &|sim| cut(sim, size - 10).unwrap(),
        &|sim| cut(sim, 0).unwrap(),
    ];
    for (number, damage) in damages.iter().enumerate() {
        let sim = healthy.fork_after_process_crash();
        let mut log = open(&sim, small(), LastShutdown::ProcessCrash);
        damage(&sim);
        assert_eq!(check_all(&log).len(), 1, "{number}");
        repair_all(&mut log, &good.reader()).unwrap();
        assert_eq!(read_all(&log.reader()).unwrap(), batches, "{number}");
        log.close().unwrap();
        assert_eq!(read_all(&open(&sim, small(), LastShutdown::Clean).reader()).unwrap(), batches, "{number}");
    }
}

/// The page cache may still have what the disk has lost. Then nobody else is needed.
#[test]
fn a_segment_that_only_the_disk_has_lost_is_rewritten() {
    let sim = SimDisk::new();
    let (mut log, batches) = filled(&sim);
    // The first read finds out whether the file can be read past the page cache. Then the read of the whole segment
    // fails, and that of its only page.
    sim.inject(DiskFault::next(DiskOperationKind::Read, InjectedDiskFailure::Io).times(3));
    let kept = patch_all(&mut log, &[]).unwrap();
    assert!(Disk::sim(sim).exists(&kept[0]).unwrap());
    assert_eq!(read_all(&log.reader()).unwrap(), batches);
}

#[test]
fn a_replica_that_lacks_records_or_sends_others_changes_nothing() {
    let sim = SimDisk::new();
    let (mut log, batches) = filled(&sim);
    let healthy = sim.fork_after_process_crash();
    let good = open(&healthy, small(), LastShutdown::ProcessCrash);
    overwrite(&sim, 70, |byte| !byte, 400);
    let lost = check_all(&log).remove(0).1[0].clone();
    let from = |offset: i64| fetch(&good.reader(), Offset(offset));
    let damaged = |offset: Offset| {
        let mut batches = from(offset.0)?;
        batches[65] ^= 1;
        Ok(batches)
    };
    let wrong = [
        ("nothing", source(|_| Ok(Vec::new()))),
        ("later records", source(|_| from(lost.end.0 - 1))),
        ("the same records for ever", source(|_| from(0))),
        ("a part of a batch", source(|_| Ok(from(0)?[..50].to_vec()))),
        ("damaged batches", source(damaged)),
    ];
    for (what, source) in wrong {
        let refused = patch_all(&mut log, &[source]).unwrap_err();
        assert!(matches!(refused, RepairError::Lacking(_)), "{what}: {refused}");
        assert_lost(&log.reader(), &batches, &(lost.start.0..lost.end.0));
        assert!(files(&sim, ".cleaned").is_empty(), "{what}");
    }
    repair_all(&mut log, &good.reader()).unwrap();
    assert_eq!(read_all(&log.reader()).unwrap(), batches);
}

/// A log that is truncated, copied or closed while a repair runs wins: the repair ends and changes nothing.
#[test]
fn a_repair_ends_if_the_log_changes() {
    let sim = SimDisk::new();
    let (mut log, batches) = filled(&sim);
    let good = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
    overwrite(&sim, 70, |byte| !byte, 1);
    check_all(&log);
    let (scrub, end) = (log.scrub(), log.reader().end().offset);
    let damaged = scrub.check(Offset(0), &|_| Ok(())).unwrap().unwrap();
    let (shared, truncated) = (RefCell::new(&mut log), Cell::new(false));
    let truncates = source(|from| {
        if !truncated.replace(true) {
            shared.borrow_mut().truncate_to(end + -1).unwrap();
        }
        fetch(&good.reader(), from)
    });
    for source in [truncates, source(|_| Err(io::ErrorKind::Interrupted.into()))] {
        let options = RepairOptions { sources: &[source], pace: &|_| Ok(()), rebuild_transactions: &|_| Ok(()) };
        let ended = scrub.patch(&damaged, &options);
        assert!(matches!(ended, Err(RepairError::Interrupted)), "{ended:?}");
    }
    assert_lost(&log.reader(), &batches[..3], &(0..batches[0].next));
    repair_all(&mut log, &good.reader()).unwrap();
}

#[test]
fn each_batch_of_a_hole_comes_from_any_source_that_has_it() {
    let sim = SimDisk::new();
    let (mut log, batches) = filled(&sim);
    let good = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash).reader();
    overwrite(&sim, 0, |_| 0, batches[0].bytes.len() + 70);
    check_all(&log);
    let only = |wanted: &ExpectedBatch| {
        let (base, bytes) = (Offset(wanted.base), wanted.bytes.clone());
        source(move |from| Ok(if from == base { bytes.clone() } else { Vec::new() }))
    };
    let silent = || source(|_| Err(io::ErrorKind::TimedOut.into()));
    let refused = patch_all(&mut log, &[silent(), only(&batches[0])]);
    assert!(matches!(refused, Err(RepairError::Unanswered(_))), "{refused:?}");
    patch_all(&mut log, &[silent(), only(&batches[1]), only(&batches[0])]).unwrap();
    assert_eq!(read_all(&log.reader()).unwrap(), read_all(&good).unwrap());
}

/// Returns whether any file on the disk has these bytes.
fn has_bytes(disk: &Disk, dir: &Path, wanted: &[u8]) -> bool {
    disk.read_dir(dir).unwrap().iter().any(|entry| {
        let path = dir.join(&entry.name);
        match entry.is_dir {
            true => has_bytes(disk, &path, wanted),
            false => disk.read(&path).unwrap().windows(wanted.len()).any(|bytes| bytes == wanted),
        }
    })
}

/// Recovers the log after a crash. It has all records but the lost ones, or those as well, and a second repair
/// completes it. The damaged bytes are somewhere, because nothing is deleted.
fn check_after_crash(sim: &SimDisk, batches: &[ExpectedBatch], good: &LogReader, damaged: &[u8]) {
    let dir = log_dir(sim);
    let stop = dir.begin_session().unwrap();
    let mut log = Log::open(&dir, NAME, small(), stop).unwrap();
    assert_eq!(log.reader().end().offset.0, batches.last().unwrap().next);
    assert!(has_bytes(dir.disk(), Path::new("/data"), damaged));
    check_all(&log);
    let lost = if log.damage().is_empty() { 0..0 } else { batches[1].base..batches[1].next };
    assert_lost(&log.reader(), batches, &lost);
    repair_all(&mut log, good).unwrap();
    assert_eq!(read_all(&log.reader()).unwrap(), batches);
}

#[test(long)]
fn no_crash_of_a_repair_loses_a_record_or_the_damaged_bytes() {
    for model in [CrashModel::Posix, CrashModel::Ext4] {
        let sim = SimDisk::with_crash_model(model);
        let dir = log_dir(&sim);
        dir.begin_session().unwrap();
        dir.recovery_is_complete().unwrap();
        let (mut log, batches) = filled(&sim);
        log.dir().checkpoints().write_checkpoints().unwrap();
        let healthy = sim.fork_after_process_crash();
        let good = open(&healthy, small(), LastShutdown::ProcessCrash).reader();
        let position = batches[0].bytes.len() as u64 + 65;
        overwrite(&sim, position, |byte| !byte, 1);
        let mut damaged = batches[1].bytes.clone();
        damaged[65] = !damaged[65];
        sim.forget_history();
        check_all(&log);
        repair_all(&mut log, &good).unwrap();
        for (ops, crashed) in sim.crash_points().enumerate() {
            let subsets = [
                PowerLossOutcome::None,
                PowerLossOutcome::All,
                PowerLossOutcome::Random(ops as u64),
                PowerLossOutcome::Random(!ops as u64),
            ];
            for subset in subsets {
                check_after_crash(&crashed.power_failure(subset), &batches, &good, &damaged);
            }
            check_after_crash(&crashed, &batches, &good, &damaged);
        }
    }
}

/// Fails each call of a repair once. Whatever it was, the log has all its records afterwards, or can be recovered.
#[test]
fn no_failed_call_of_a_repair_loses_a_record() {
    use DiskOperationKind::{CreateDir, Open as OpenFile, Read, Remove, Rename, SetLen, Sync, SyncDir, Write};
    for kind in [OpenFile, Read, Write, SetLen, Sync, SyncDir, Rename, Remove, CreateDir] {
        for after in 0..12 {
            let sim = SimDisk::new();
            let (mut log, batches) = filled(&sim);
            let good = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash).reader();
            overwrite(&sim, 70, |byte| !byte, 1);
            check_all(&log);
            for failure in [InjectedDiskFailure::Io, InjectedDiskFailure::NoSpace] {
                sim.inject(DiskFault::next(kind, failure).after(after));
                let _ = repair_all(&mut log, &good);
            }
            drop(log);
            let crashed = sim.fork_after_process_crash();
            let log = open(&crashed, small(), LastShutdown::ProcessCrash);
            let lost = if log.damage().is_empty() && check_all(&log).is_empty() { 0..0 } else { 0..batches[0].next };
            assert_lost(&log.reader(), &batches, &lost);
        }
    }
}

#[test]
fn the_progress_is_stored() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    assert_eq!(dir.scrubbed_until().unwrap(), None);
    dir.note_scrubbed_until(Timestamp(5)).unwrap();
    dir.note_scrubbed_until(Timestamp(7)).unwrap();
    assert_eq!(log_dir(&sim).scrubbed_until().unwrap(), Some(Timestamp(7)));
    Disk::sim(sim).write_atomic("/data/.ottla-scrubbed".as_ref(), b"garbage").unwrap();
    assert_eq!(dir.scrubbed_until().unwrap(), None);
}

//! Tests that the scrubber finds each damaged byte of an old segment, that everything else stays readable, and that a
//! repair gives the log the records of another replica, whatever crashes on the way.

mod both_damaged;
mod compacted_logs;
mod deleted_keys;
mod lost_markers;
mod missed_repairs;
mod missing_batches;
mod rebuilt_indexes;
mod returned_files;
mod returned_records;
mod unseen_batches;

use std::cell::{Cell, RefCell};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use host::sim::{CrashModel, DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, OpenMode, SimDisk};
use record::{Compression, GivenUpAnnouncement, Offset, STAMP_LEN, Timestamp};

use super::compaction::{MEMORY, RULES};
use super::support::*;
use crate::{
    LastShutdown, Log, LogReader, LogScrub, LostRecords, ReadError, ReadReplica, RepairSourceRecords,
    SegmentRepairError, SegmentRepairOptions,
};

/// Returns a function that reads the records of a log as other brokers get them, a few batches at a time.
pub(super) fn replica(reader: LogReader) -> impl Fn(Offset) -> io::Result<RepairSourceRecords> {
    move |from| {
        let end = reader.last_stable(reader.end());
        let options = ReadOptions { max_bytes: 300, ..ReadOptions::up_to(end) };
        let Some((slice, aborted)) = reader.read_committed(from, options).map_err(io::Error::other)? else {
            return Ok(RepairSourceRecords { end: end.offset, ..RepairSourceRecords::default() });
        };
        let mut batches = Vec::new();
        slice.read_into(&mut batches)?;
        Ok(RepairSourceRecords { batches, aborted, end: end.offset })
    }
}

pub(super) fn repair_run<'a>(log: &Log, replica: ReadReplica<'a>, now: Timestamp) -> SegmentRepairOptions<'a> {
    SegmentRepairOptions {
        replica,
        stable: log.reader().last_stable(log.reader().end()).offset,
        is_compacted: false,
        delete_retention_ms: RULES.delete_retention_ms,
        memory: MEMORY,
        now,
        is_clock_in_doubt: false,
        secret: [5; 16],
        pace: &|_| Ok(()),
        expect_markers: &|_| Ok(()),
        expect_records: &|_| Ok(()),
        correct_transactions: &|_| panic!("only `repair_as_follower` corrects transactions"),
    }
}

/// Calls `repair` with options that change `log` as the scrubber of a follower does.
fn repair_as_follower<T>(
    log: &mut Log,
    run: SegmentRepairOptions<'_>,
    repair: impl FnOnce(&LogScrub, &SegmentRepairOptions<'_>) -> T,
) -> T {
    let (scrub, log) = (log.scrub(), RefCell::new(log));
    let correct_transactions = &|audit| log.borrow_mut().correct_transactions(audit);
    let expect_records =
        &|offsets: &_| log.borrow_mut().revoke_markers(offsets).then_some(()).ok_or(SegmentRepairError::GivenUp);
    repair(&scrub, &SegmentRepairOptions { correct_transactions, expect_records, ..run })
}

/// Checks all old segments of a log. Returns the base offsets of the damaged ones, with the records that they have
/// lost.
pub(super) fn check_all(log: &Log) -> Vec<(Offset, Vec<LostRecords>)> {
    let scrub = log.scrub();
    let segments = log.reader().sealed_segments().into_iter().map(|segment| segment.base_offset);
    segments.filter_map(|base| Some((base, scrub.check(base, &|_| Ok(())).unwrap()?))).collect()
}

fn repair_all(log: &Log, from: &LogReader) -> Result<Vec<PathBuf>, SegmentRepairError> {
    let damaged = log.reader().sealed_segments().into_iter().filter(|segment| segment.is_damaged);
    let (scrub, replica) = (log.scrub(), replica(from.clone()));
    damaged.map(|segment| scrub.repair(segment.base_offset, &repair_run(log, &replica, NOW))).collect()
}

/// Appends the announcement that the records at `offsets` are given up.
fn announce(log: &mut Log, offsets: Range<Offset>) {
    let compacted_to = log.dir().compacted_to(NAME).unwrap().unwrap_or_default();
    log.announce_given_up(&[GivenUpAnnouncement { offsets, compacted_to }], EPOCH, NOW).unwrap();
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
            let log = open(&sim, small(), LastShutdown::ProcessCrash);
            overwrite(&sim, (position + at) as u64, |byte| byte ^ (1 << (at % 8)), 1);
            let positions = position as u32..(position + wanted.bytes.len()) as u32;
            let lost = LostRecords { positions, offsets: Offset(wanted.base)..Offset(wanted.next) };
            assert_eq!(check_all(&log), [(Offset(0), vec![lost])], "byte {at} of {}", wanted.base);
            assert_lost(&log.reader(), &batches, &(wanted.base..wanted.next));
            let damaged = Disk::sim(sim.clone()).read(&first_segment()).unwrap();
            let kept = repair_all(&log, &good.reader()).unwrap();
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
fn an_unclean_repair_gives_up_only_the_damaged_batch_and_outlasts_a_crash() {
    let healthy = SimDisk::new();
    let ((good, batches), mut position) = (filled(&healthy), 0);
    for lost in batches.iter().take_while(|batch| batch.base < good.reader().sealed_segments()[1].base_offset.0) {
        let sim = healthy.fork_after_process_crash();
        let log = open(&sim, small(), LastShutdown::ProcessCrash);
        position += lost.bytes.len() as u64;
        overwrite(&sim, position - 1, |byte| !byte, 1);
        check_all(&log);
        let nobody = |_| Err(io::ErrorKind::NotFound.into());
        let (_, given_up) = log
            .scrub()
            .repair_uncleanly(Offset(0), &repair_run(&log, &nobody, NOW), &|_| Ok(Default::default()), &|_| Ok(()))
            .unwrap();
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
        let log = open(&sim, small(), LastShutdown::ProcessCrash);
        Disk::sim(sim).open(&first_segment(), OpenMode::ReadWrite).unwrap().set_len(len as u64).unwrap();
        check_all(&log);
        assert_lost(&log.reader(), &batches, &(batches[1].base..second.0));
        let nobody = |_| Err(io::ErrorKind::NotFound.into());
        let (_, given_up) = log
            .scrub()
            .repair_uncleanly(Offset(0), &repair_run(&log, &nobody, NOW), &|_| Ok(Default::default()), &|_| Ok(()))
            .unwrap();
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
        let log = open(&sim, small(), LastShutdown::ProcessCrash);
        assert_eq!((log.epochs(), check_all(&log)), (good.epochs(), vec![(Offset(0), vec![])]));
        let nobody = |_| Err(io::Error::other("there is no other replica"));
        log.scrub().repair(Offset(0), &repair_run(&log, &nobody, NOW)).unwrap();
        assert_eq!(read_all(&log.reader()).unwrap(), batches);
    }
}

/// Without another replica, the log keeps what it has. The next start knows the damage.
#[test]
fn damage_without_another_replica_is_known_after_a_restart() {
    let sim = SimDisk::new();
    let (log, batches) = filled(&sim);
    overwrite(&sim, 70, |byte| !byte, 1);
    check_all(&log);
    let nobody = |_| Err(io::Error::other("there is no other replica"));
    let refused = log.scrub().repair(Offset(0), &repair_run(&log, &nobody, NOW)).unwrap_err();
    assert_eq!(refused.to_string(), "there is no other replica");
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
        let log = open(&sim, small(), LastShutdown::ProcessCrash);
        damage(&sim);
        assert_eq!(check_all(&log).len(), 1, "{number}");
        repair_all(&log, &good.reader()).unwrap();
        assert_eq!(read_all(&log.reader()).unwrap(), batches, "{number}");
        log.close().unwrap();
        assert_eq!(read_all(&open(&sim, small(), LastShutdown::Clean).reader()).unwrap(), batches, "{number}");
    }
}

/// The page cache may still have what the disk has lost. Then nobody else is needed.
#[test]
fn a_segment_that_only_the_disk_has_lost_is_rewritten() {
    let sim = SimDisk::new();
    let (log, batches) = filled(&sim);
    // The first read finds out whether the file can be read past the page cache. Then the read of the whole segment
    // fails, and that of its only page.
    sim.inject(DiskFault::next(DiskOperationKind::Read, InjectedDiskFailure::Io).times(3));
    assert_eq!(check_all(&log), [(Offset(0), vec![])]);
    assert_lost(&log.reader(), &batches, &(0..0));
    let nobody = |_| panic!("no records are lost");
    let kept = log.scrub().repair(Offset(0), &repair_run(&log, &nobody, NOW)).unwrap();
    assert!(Disk::sim(sim).exists(&kept).unwrap());
    assert_eq!(read_all(&log.reader()).unwrap(), batches);
}

#[test]
fn a_replica_that_lacks_records_or_sends_others_changes_nothing() {
    let sim = SimDisk::new();
    let (log, batches) = filled(&sim);
    let healthy = sim.fork_after_process_crash();
    let good = open(&healthy, small(), LastShutdown::ProcessCrash);
    overwrite(&sim, 70, |byte| !byte, 400);
    let lost = check_all(&log).remove(0).1[0].offsets.clone();
    let right = replica(good.reader());
    let from = |offset: i64| right(Offset(offset));
    let damaged = |from| {
        let mut records = right(from)?;
        records.batches[65] ^= 1;
        Ok(records)
    };
    let wrong: [(&str, ReadReplica<'_>); 6] = [
        ("nothing", &|_| Ok(RepairSourceRecords { end: Offset(1_000), ..RepairSourceRecords::default() })),
        ("the end of a log that lags", &|_| Ok(RepairSourceRecords::default())),
        ("later records", &|_| from(lost.end.0 - 1)),
        ("the same records for ever", &|_| from(0)),
        ("a part of a batch", &|_| Ok(RepairSourceRecords { batches: from(0)?.batches[..50].to_vec(), ..from(0)? })),
        ("damaged batches", &damaged),
    ];
    for (what, replica) in wrong {
        let refused = log.scrub().repair(Offset(0), &repair_run(&log, replica, NOW)).unwrap_err();
        assert!(matches!(refused, SegmentRepairError::Replica(_)), "{what}: {refused}");
        assert_lost(&log.reader(), &batches, &(lost.start.0..lost.end.0));
        assert!(files(&sim, ".cleaned").is_empty(), "{what}");
    }
    repair_all(&log, &good.reader()).unwrap();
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
    let (scrub, end): (LogScrub, i64) = (log.scrub(), log.reader().end().offset.0);
    let (right, truncated) = (replica(good.reader()), Cell::new(false));
    let run = repair_run(&log, &right, NOW);
    let log = std::cell::RefCell::new(&mut log);
    let truncates = |from| {
        if !truncated.replace(true) {
            log.borrow_mut().truncate_to(Offset(end - 1)).unwrap();
        }
        right(from)
    };
    let ended = scrub.repair(Offset(0), &SegmentRepairOptions { replica: &truncates, ..run });
    assert!(matches!(ended, Err(SegmentRepairError::GivenUp)), "{ended:?}");
    assert_lost(&log.borrow().reader(), &batches[..3], &(0..batches[0].next));
    let stopped = |_| Err(io::ErrorKind::Interrupted.into());
    assert!(matches!(
        scrub.repair(Offset(0), &SegmentRepairOptions { replica: &stopped, ..run }),
        Err(SegmentRepairError::GivenUp)
    ));
    scrub.repair(Offset(0), &run).unwrap();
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
    let log = Log::open(&dir, NAME, small(), stop).unwrap();
    assert_eq!(log.reader().end().offset.0, batches.last().unwrap().next);
    assert!(has_bytes(dir.disk(), Path::new("/data"), damaged));
    check_all(&log);
    let lost = if log.damage().is_empty() { 0..0 } else { batches[1].base..batches[1].next };
    assert_lost(&log.reader(), batches, &lost);
    repair_all(&log, good).unwrap();
    assert_eq!(read_all(&log.reader()).unwrap(), batches);
}

#[test(long)]
fn no_crash_of_a_repair_loses_a_record_or_the_damaged_bytes() {
    for model in [CrashModel::Posix, CrashModel::Ext4] {
        let sim = SimDisk::with_crash_model(model);
        let dir = log_dir(&sim);
        dir.begin_session().unwrap();
        dir.recovery_is_complete().unwrap();
        let (log, batches) = filled(&sim);
        log.dir().write_checkpoints().unwrap();
        let healthy = sim.fork_after_process_crash();
        let good = open(&healthy, small(), LastShutdown::ProcessCrash).reader();
        let position = batches[0].bytes.len() as u64 + 65;
        overwrite(&sim, position, |byte| !byte, 1);
        let mut damaged = batches[1].bytes.clone();
        damaged[65] = !damaged[65];
        sim.forget_history();
        check_all(&log);
        repair_all(&log, &good).unwrap();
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
            let (log, batches) = filled(&sim);
            let good = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash).reader();
            overwrite(&sim, 70, |byte| !byte, 1);
            check_all(&log);
            for failure in [InjectedDiskFailure::Io, InjectedDiskFailure::NoSpace] {
                sim.inject(DiskFault::next(kind, failure).after(after));
                let _ = repair_all(&log, &good);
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

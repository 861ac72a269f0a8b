//! Tests that a log loses nothing durable when it is opened with files of interrupted operations, with start offsets or
//! recovery points that don't fit, on a full disk, or with known damage.

use std::path::{Path, PathBuf};

use host::sim::{CrashModel, DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, OpenMode, SimDisk};
use record::{Compression, Offset};

use super::support::*;
use crate::{Damage, LastShutdown, Log, LogConfig, NewLog, OpenError, ReadError};

const STOPS: [LastShutdown; 3] = [LastShutdown::Clean, LastShutdown::ProcessCrash, LastShutdown::PowerFailure];

fn batches() -> Vec<Vec<u8>> {
    (0..12).map(|index| batch(Compression::None, &[index, index + 1], 20 + index as usize)).collect()
}

fn written() -> SimDisk {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches());
    sim
}

fn closed() -> SimDisk {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches());
    log.close().unwrap();
    sim
}

fn path(name: &str) -> PathBuf {
    Path::new("/data").join(NAME).join(name)
}

fn write(sim: &SimDisk, name: &str, bytes: &[u8]) {
    let file = Disk::sim(sim.clone()).open(&path(name), OpenMode::Create).unwrap();
    file.set_len(0).unwrap();
    file.write_all_at(bytes, 0).unwrap();
}

fn assert_whole(sim: &SimDisk, stop: LastShutdown) {
    assert_eq!(read_all(&open(sim, small(), stop).reader()).unwrap(), expected(&batches(), 0), "{stop:?}");
}

#[test]
fn after_a_process_crash_only_what_follows_the_last_index_entry_is_verified() {
    let sim = SimDisk::new();
    let config = LogConfig { index_interval_bytes: 100, ..LogConfig::default() };
    let mut log = create(&sim, config.clone());
    append(&mut log, &batches());
    log.write_indexes().unwrap();
    drop(log);
    let log_file = files(&sim, ".log").remove(0);
    let flip = |position: u64| {
        let copy = sim.fork_after_process_crash();
        let disk = Disk::sim(copy.clone());
        disk.open(&log_file, OpenMode::ReadWrite).unwrap().write_all_at(&[0xEE], position).unwrap();
        copy
    };
    let first_body = batches()[0].len() as u64 - 1;
    assert_eq!(
        open(&flip(first_body), config.clone(), LastShutdown::ProcessCrash).damage(),
        [],
        "the records are not read"
    );
    assert_eq!(open(&flip(first_body), config.clone(), LastShutdown::PowerFailure).damage().len(), 1);
    let last = Disk::sim(sim.clone()).metadata_len(&log_file).unwrap() - 1;
    assert_eq!(open(&flip(last), config.clone(), LastShutdown::ProcessCrash).damage().len(), 1);
    assert_eq!(open(&flip(last), config.clone(), LastShutdown::PowerFailure).reader().end().offset, Offset(22));
}

#[test]
fn every_kind_of_recovery_gives_the_same_indexes() {
    let index_bytes = |sim: &SimDisk| {
        let names = files(sim, "index");
        names.iter().map(|name| Disk::sim(sim.clone()).read(name).unwrap()).collect::<Vec<_>>()
    };
    let sim = written();
    let wanted = index_bytes(&sim);
    for stop in [LastShutdown::ProcessCrash, LastShutdown::PowerFailure] {
        for (name, garbage) in files(&sim, "index").iter().flat_map(|name| (0..3).map(move |garbage| (name, garbage))) {
            let copy = sim.fork_after_process_crash();
            let disk = Disk::sim(copy.clone());
            let file = disk.open(name, OpenMode::ReadWrite).unwrap();
            let len = file.len().unwrap();
            match garbage {
                0 => file.set_len(len / 2).unwrap(),
                // Kafka leaves an index like this, because it reserves space for it.
                1 => file.set_len(len + 1200).unwrap(),
                _ => file.write_all_at(&[0x7F; 500], len).unwrap(),
            }
            let log = open(&copy, small(), stop);
            assert_eq!(read_all(&log.reader()).unwrap(), expected(&batches(), 0));
            log.close().unwrap();
            let reference = sim.fork_after_process_crash();
            open(&reference, small(), stop).close().unwrap();
            let last = name == files(&sim, "index").last().unwrap();
            if stop == LastShutdown::PowerFailure || last {
                assert_eq!(index_bytes(&copy).last(), index_bytes(&reference).last(), "{stop:?} {name:?} {garbage}");
            }
        }
    }
    assert_eq!(index_bytes(&sim), wanted);
}

#[test]
fn after_a_power_failure_only_what_is_above_the_recovery_point_is_verified() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    let mut log = Log::create(&dir, NAME, TOPIC_ID, LogConfig::default()).unwrap();
    append(&mut log, &batches()[..6]);
    log.flush().unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    append(&mut log, &batches()[6..]);
    drop(log);
    let log_file = files(&sim, ".log").remove(0);
    let sizes: Vec<u64> = batches().iter().map(|batch| batch.len() as u64).collect();
    let damage_at = |batch: usize, point: Option<&str>| {
        let copy = sim.fork_after_process_crash();
        let disk = Disk::sim(copy.clone());
        let position = sizes[..=batch].iter().sum::<u64>() - 1;
        disk.open(&log_file, OpenMode::ReadWrite).unwrap().write_all_at(&[0xEE], position).unwrap();
        if let Some(text) = point {
            disk.write_atomic(Path::new("/data/recovery-point-offset-checkpoint"), text.as_bytes()).unwrap();
        }
        open(&copy, LogConfig::default(), LastShutdown::PowerFailure).damage().len()
    };
    assert_eq!((damage_at(5, None), damage_at(6, None)), (0, 1));
    for other in
        ["garbage", "0\n1\norders 3 25\n", "0\n1\norders 3 9223372036854775807\n", "0\n1\norders 3 11\n", "0\n0\n"]
    {
        assert_eq!(damage_at(5, Some(other)), 1, "everything is verified: {other:?}");
    }
}

#[test]
fn a_log_starts_at_the_offset_in_the_checkpoint() {
    for stop in STOPS {
        let sim = closed();
        let dir = log_dir(&sim);
        dir.checkpoints().note_log_start_offset(NAME, Offset(7)).unwrap();
        dir.checkpoints().write_checkpoints().unwrap();
        let log = open(&sim, small(), stop);
        let reader = log.reader();
        assert_eq!(reader.log_start_offset(), Offset(7));
        assert!(matches!(read_batch(&reader, Offset(6)), Err(ReadError::OffsetOutOfRange { .. })));
        assert_eq!(read_all(&reader).unwrap(), expected(&batches(), 0)[3..]);
    }
}

/// A log whose start offset lies beyond its end continues at its start. Offsets below were assigned once and are not
/// assigned again, as in Kafka's `LogLoader`.
#[test]
fn a_log_whose_start_lies_beyond_its_end_continues_at_its_start() {
    for stop in STOPS {
        let sim = closed();
        let dir = log_dir(&sim);
        dir.checkpoints().note_log_start_offset(NAME, Offset(30)).unwrap();
        dir.checkpoints().write_checkpoints().unwrap();
        let mut log = open(&sim, small(), stop);
        assert_eq!((log.reader().log_start_offset(), log.reader().end().offset), (Offset(30), Offset(30)));
        assert_eq!(append(&mut log, &batches()[..2]), Offset(30));
        log.close().unwrap();
        for stop in STOPS {
            let log = open(&sim, small(), stop);
            assert_eq!(read_all(&log.reader()).unwrap(), expected(&batches()[..2], 30), "{stop:?}");
            assert_eq!(log.damage(), []);
        }
    }
}

#[test]
fn files_of_interrupted_operations_are_removed_and_unknown_ones_stay() {
    let gone = [
        "00000000000000000000.log.deleted",
        "00000000000000000000.index.deleted",
        "00000000000000000004.log.cleaned",
        "00000000000000000004.timeindex.cleaned",
        "leader-epoch-checkpoint.tmp",
        "00000000000000000004.snapshot.tmp",
    ];
    let kept = ["notes.txt", "notes.tmp", "0.log", "00000000000000000000.log.bak", "lost+found", "x.deleted"];
    for stop in STOPS {
        let sim = closed();
        gone.iter().chain(&kept).for_each(|name| write(&sim, name, b"anything"));
        assert_whole(&sim, stop);
        let is_there = |name: &&str| Disk::sim(sim.clone()).exists(&path(name)).unwrap();
        assert!(!gone.iter().any(is_there) && kept.iter().all(is_there), "{stop:?}");
    }
}

/// When a log is opened, a complete `.swap` file replaces the segments that it covers. Kafka's log cleaner leaves such
/// a file if it dies after renaming `.cleaned` to `.swap` (KAFKA-6264 is about the names).
#[test]
fn a_complete_swap_file_replaces_the_segments_that_it_covers() {
    let wanted = expected(&batches(), 0);
    for stop in STOPS {
        let sim = closed();
        let logs = files(&sim, ".log");
        let disk = Disk::sim(sim.clone());
        let both = [disk.read(&logs[0]).unwrap(), disk.read(&logs[1]).unwrap()].concat();
        write(&sim, "00000000000000000000.log.swap", &both);
        // The original segments were being deleted, the first one first.
        disk.rename(&logs[0], &logs[0].with_extension("log.deleted")).unwrap();
        let log = open(&sim, small(), stop);
        assert_eq!(read_all(&log.reader()).unwrap(), wanted, "{stop:?}");
        assert_eq!(log.damage(), []);
        assert!(
            !disk.exists(&logs[1]).unwrap() && files(&sim, ".swap").is_empty() && files(&sim, ".deleted").is_empty()
        );
    }
}

#[test]
fn an_incomplete_swap_file_replaces_nothing() {
    let sim = closed();
    let disk = Disk::sim(sim.clone());
    let mut bytes = disk.read(&files(&sim, ".log")[0]).unwrap();
    bytes.pop();
    write(&sim, "00000000000000000000.log.swap", &bytes);
    write(&sim, "00000000000000000000.log.deleted", &bytes);
    assert_whole(&sim, LastShutdown::PowerFailure);
    assert_eq!((files(&sim, ".swap").len(), files(&sim, ".deleted").len()), (1, 1), "both files are kept");
}

#[test]
fn an_empty_or_missing_last_segment_is_no_damage() {
    for stop in [LastShutdown::ProcessCrash, LastShutdown::PowerFailure] {
        for is_missing in [false, true] {
            let sim = written();
            let last = files(&sim, ".log").pop().unwrap();
            let disk = Disk::sim(sim.clone());
            match is_missing {
                true => disk.remove_file(&last).unwrap(),
                false => disk.open(&last, OpenMode::ReadWrite).unwrap().set_len(0).unwrap(),
            }
            let mut log = open(&sim, small(), stop);
            let found = read_all(&log.reader()).unwrap();
            assert_eq!(found, expected(&batches(), 0)[..found.len()]);
            assert_eq!(append(&mut log, &batches()[..1]).0, found.last().unwrap().next);
        }
    }
}

#[test]
fn an_emptied_sealed_segment_is_told_after_any_stop() {
    for stop in STOPS {
        let sim = closed();
        let log_file = &files(&sim, ".log")[1];
        Disk::sim(sim.clone()).open(log_file, OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
        // No checkpoint tells what was synced.
        let log = open(&sim, small(), stop);
        let [damage] = log.damage()[..] else { panic!("{:?}", log.damage()) };
        let reader = log.reader();
        assert!(matches!(read_batch(&reader, damage.segment), Err(ReadError::Corrupt { .. })));
        assert_eq!(reader.end().offset, Offset(24), "{stop:?}: later segments stay");
    }
}

#[test]
fn a_segment_under_another_name_and_overlapping_ones_lose_no_other_record() {
    let wanted = expected(&batches(), 0);
    for stop in STOPS {
        for name in ["00000000000000000002.log", "00000000000000000001.log", "00000000000000000003.log"] {
            let sim = closed();
            let disk = Disk::sim(sim.clone());
            let first = disk.read(&files(&sim, ".log")[0]).unwrap();
            // Nothing else tells which of the files belongs to the log.
            write(&sim, "sealed-segments", &[]);
            write(&sim, name, &first);
            let log = open(&sim, small(), stop);
            let reader = log.reader();
            assert_eq!(reader.end().offset, Offset(24));
            for batch in wanted.iter().skip(8) {
                let slice = read_batch(&reader, Offset(batch.base)).unwrap().unwrap();
                let mut bytes = Vec::new();
                slice.read_into(&mut bytes).unwrap();
                assert_eq!(bytes, batch.bytes, "{stop:?} {name}");
            }
            assert_eq!(disk.read(&path(name)).unwrap(), first, "it is kept");
        }
    }
}

#[test]
fn a_file_within_a_segment_of_the_inventory_is_damage_and_stays() {
    for stop in STOPS {
        let (sim, name) = (closed(), "00000000000000000002.log");
        write(&sim, name, &batches()[1]);
        assert!(!open(&sim, small(), stop).damage().is_empty(), "{stop:?}");
        assert_eq!(Disk::sim(sim.clone()).read(&Path::new("/data").join(NAME).join(name)).unwrap(), batches()[1]);
    }
}

#[test]
fn damage_is_copied_and_remembered() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &batches());
    drop(log);
    let disk = Disk::sim(sim.clone());
    let log_file = files(&sim, ".log").remove(0);
    let (position, len) = (batches()[0].len(), batches()[1].len());
    disk.open(&log_file, OpenMode::ReadWrite).unwrap().write_all_at(&[0xEE], (position + len - 1) as u64).unwrap();
    let bytes = disk.read(&log_file).unwrap()[position..position + len].to_vec();
    let wanted = [Damage { segment: Offset(0), position: position as u32, len: len as u32 }];
    let log = open(&sim, LogConfig::default(), LastShutdown::PowerFailure);
    assert_eq!(log.damage(), wanted);
    let copy = format!("/data/quarantine/{NAME}/{:020}-{position}-{len}", 0);
    assert_eq!(disk.read(Path::new(&copy)).unwrap(), bytes);
    log.close().unwrap();
    for stop in STOPS {
        let log = open(&sim, LogConfig::default(), stop);
        assert_eq!(log.damage(), wanted, "{stop:?}");
        let reader = log.reader();
        assert!(matches!(read_batch(&reader, Offset(2)), Err(ReadError::Corrupt { .. })));
        assert!(read_batch(&reader, Offset(4)).unwrap().is_some());
    }
    let sidecar = files(&sim, ".damage").remove(0);
    let text = disk.read(&sidecar).unwrap();
    for bit in 0..text.len() * 8 {
        let copy = sim.fork_after_process_crash();
        let flipped = [text[bit / 8] ^ (1 << (bit % 8))];
        Disk::sim(copy.clone())
            .open(&sidecar, OpenMode::ReadWrite)
            .unwrap()
            .write_all_at(&flipped, bit as u64 / 8)
            .unwrap();
        assert_eq!(open(&copy, LogConfig::default(), LastShutdown::Clean).damage(), wanted, "bit {bit}");
    }
}

/// A start on a full disk succeeds or reports that the disk is full, and never leaves the mark of a clean shutdown
/// (KAFKA-13773).
#[test]
fn a_full_disk_at_any_write_of_a_start_is_told_and_never_becomes_a_clean_stop() {
    let source = written();
    let kinds = [
        DiskOperationKind::Open,
        DiskOperationKind::Write,
        DiskOperationKind::SetLen,
        DiskOperationKind::Rename,
        DiskOperationKind::CreateDir,
        DiskOperationKind::Remove,
    ];
    for kind in kinds {
        for after in 0..40 {
            let sim = source.power_failure(PowerLossOutcome::Random(after)).fork_after_process_crash();
            let dir = log_dir(&sim);
            if dir.begin_session().is_err() || !dir.root().logs().unwrap().contains(&NAME.to_owned()) {
                continue;
            }
            sim.inject(DiskFault::next(kind, InjectedDiskFailure::NoSpace).after(after).times(u64::MAX));
            let opened = Log::open(&dir, NAME, small(), LastShutdown::PowerFailure);
            match &opened {
                Ok(_) => {}
                Err(OpenError::Io(error)) => {
                    assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
                    assert!(dir.mark_clean_shutdown().is_err(), "{kind:?} after {after}");
                    assert!(!dir.failed(), "{kind:?} after {after}: a full disk is no failure");
                }
                Err(error) => panic!("{error}"),
            }
            assert!(!Disk::sim(sim.clone()).exists(Path::new("/data/.kafka_cleanshutdown")).unwrap());
        }
    }
}

fn wanted_logs(count: usize) -> Vec<NewLog> {
    (0..count).map(|index| NewLog { name: format!("t-{index}"), topic_id: TOPIC_ID, config: small().into() }).collect()
}

fn opened(sim: &SimDisk, count: usize, stop: LastShutdown) -> Vec<Result<Log, OpenError>> {
    opened_with(sim, count, stop, &small())
}

fn opened_with(sim: &SimDisk, count: usize, stop: LastShutdown, config: &LogConfig) -> Vec<Result<Log, OpenError>> {
    let wanted: Vec<_> = wanted_logs(count).into_iter().map(|new| (new.name, config.clone().into())).collect();
    log_dir(sim).open_logs(&wanted, stop, 2, &|_| {})
}

/// Returns settings with which a log must be flushed, so that starts make it durable, too.
fn flushed() -> LogConfig {
    LogConfig { flush_messages: 1000, ..small() }
}

#[test]
fn many_logs_are_durable_when_they_are_created_and_when_they_are_opened() {
    for promises in [CrashModel::Posix, CrashModel::Ext4] {
        let sim = SimDisk::with_crash_model(promises);
        let dir = log_dir(&sim);
        dir.begin_session().unwrap();
        let logs = dir.create_logs(wanted_logs(7), 1);
        let mut logs: Vec<Log> = logs.into_iter().map(Result::unwrap).collect();
        let cut = sim.power_failure(PowerLossOutcome::None);
        assert!(opened(&cut, 7, LastShutdown::PowerFailure).iter().all(Result::is_ok), "they were created durably");
        for log in &mut logs {
            append(log, &batches()[..3]);
        }
        drop(logs);
        let crashed = sim.fork_after_process_crash();
        let logs = opened_with(&crashed, 7, LastShutdown::ProcessCrash, &flushed());
        assert_eq!(log_dir(&crashed).begin_session().unwrap(), LastShutdown::ProcessCrash, "all are open");
        let after_cut = crashed.power_failure(PowerLossOutcome::None);
        for (log, again) in logs.into_iter().zip(opened(&after_cut, 7, LastShutdown::PowerFailure)) {
            let found = read_all(&log.unwrap().reader()).unwrap();
            assert_eq!(found, expected(&batches()[..3], 0));
            assert_eq!(read_all(&again.unwrap().reader()).unwrap(), found, "what was served is durable");
        }
    }
}

#[test]
fn records_of_a_dead_process_are_served_at_once_and_durable_after_a_flush() {
    for promises in [CrashModel::Posix, CrashModel::Ext4] {
        let sim = SimDisk::with_crash_model(promises);
        let dir = log_dir(&sim);
        // Every start calls this.
        dir.recovery_is_complete().unwrap();
        for log in dir.create_logs(wanted_logs(7), 1) {
            append(&mut log.unwrap(), &batches()[..3]);
        }
        let crashed = sim.fork_after_process_crash();
        let mut logs: Vec<Log> =
            opened(&crashed, 7, LastShutdown::ProcessCrash).into_iter().map(Result::unwrap).collect();
        for log in &mut logs {
            assert_eq!(read_all(&log.reader()).unwrap(), expected(&batches()[..3], 0));
            assert_eq!(log.reader().durable_end().offset, Offset(0), "nobody has synced it");
            assert!(log.has_unflushed_roll(), "the next checkpoint flushes it");
        }
        for log in opened(&crashed.power_failure(PowerLossOutcome::None), 7, LastShutdown::PowerFailure) {
            assert_eq!(read_all(&log.unwrap().reader()).unwrap(), [], "as if the process had not died");
        }
        let (one_by_one, together) = logs.split_at_mut(3);
        one_by_one.iter_mut().for_each(|log| log.flush().unwrap());
        let begun: Vec<_> = together.iter().map(Log::begin_common_flush).collect();
        together[0].dir().sync_all().unwrap();
        together.iter_mut().zip(begun).for_each(|(log, flush)| log.end_flush(flush));
        for log in &logs {
            assert_eq!((log.reader().durable_end(), log.has_unflushed_roll()), (log.reader().end(), false));
        }
        for log in opened(&crashed.power_failure(PowerLossOutcome::None), 7, LastShutdown::PowerFailure) {
            assert_eq!(read_all(&log.unwrap().reader()).unwrap(), expected(&batches()[..3], 0));
        }
    }
}

/// A start makes the name of an empty last segment durable, even if all records are. Otherwise a power failure could
/// take the records that are flushed to this segment later.
#[test]
fn the_name_of_an_empty_segment_is_synced_even_if_all_records_are_durable() {
    for config in [small(), flushed()] {
        let sim = SimDisk::with_crash_model(CrashModel::Posix);
        let dir = log_dir(&sim);
        dir.begin_session().unwrap();
        let mut log = dir.create_logs(wanted_logs(7), 1).remove(0).unwrap();
        append(&mut log, &batches()[..2]);
        log.flush().unwrap();
        dir.checkpoints().write_checkpoints().unwrap();
        let end = log.reader().end().offset;
        drop(log);
        let crashed = sim.fork_after_process_crash();
        let next = Path::new("/data/t-0").join(format!("{:020}.log", end.0));
        Disk::sim(crashed.clone()).open(&next, OpenMode::CreateNew).unwrap();
        let mut log = opened_with(&crashed, 7, LastShutdown::ProcessCrash, &config).remove(0).unwrap();
        assert_eq!(log.reader().end().offset, end);
        append(&mut log, &batches()[2..3]);
        log.flush().unwrap();
        let found = read_all(&log.reader()).unwrap();
        let again =
            opened(&crashed.power_failure(PowerLossOutcome::None), 7, LastShutdown::PowerFailure).remove(0).unwrap();
        assert_eq!(read_all(&again.reader()).unwrap(), found, "what was flushed is durable");
    }
}

#[test]
fn a_failed_sync_fails_the_directory_and_a_bad_log_only_itself() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    for log in dir.create_logs(wanted_logs(6), 1) {
        append(&mut log.unwrap(), &batches()[..2]);
    }
    let copy = sim.fork_after_process_crash();
    Disk::sim(copy.clone()).remove_dir_all(Path::new("/data/t-3")).unwrap();
    let logs = opened(&copy, 6, LastShutdown::PowerFailure);
    assert_eq!(logs.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, true, true, false, true, true]);
    sim.inject(DiskFault::next(DiskOperationKind::SyncFilesystem, InjectedDiskFailure::NoSpace));
    let failed = log_dir(&sim);
    let wanted: Vec<_> = wanted_logs(6).into_iter().map(|new| (new.name, new.config)).collect();
    let logs = failed.open_logs(&wanted, LastShutdown::PowerFailure, 2, &|_| {});
    assert!(logs.iter().all(|log| matches!(log, Err(OpenError::Failed(_)))) && failed.failed());
    assert!(failed.mark_clean_shutdown().is_err());
}

#[test]
fn logs_whose_creation_a_crash_interrupted_can_be_created_again() {
    let sim = SimDisk::new();
    let before = sim.op_count();
    drop(log_dir(&sim).create_logs(wanted_logs(5), 1));
    for crashed in sim.crash_points().skip(before) {
        for subset in
            [PowerLossOutcome::All, PowerLossOutcome::None, PowerLossOutcome::Random(1), PowerLossOutcome::Random(2)]
        {
            let logs = log_dir(&crashed.power_failure(subset)).create_logs(wanted_logs(5), 1);
            let mut logs: Vec<Log> = logs.into_iter().map(Result::unwrap).collect();
            logs.iter_mut().for_each(|log| assert_eq!(append(log, &batches()[..1]), Offset(0)));
        }
    }
}

/// A recovery that a crash interrupts after any operation is repeated with the same result.
#[test]
fn a_recovery_that_is_cut_at_any_operation_is_made_again_with_the_same_answer() {
    let states = std::env::var("OTTLA_CRASH_STATES").ok().and_then(|text| text.parse().ok()).unwrap_or(400_u64);
    let source = written();
    source.forget_history();
    let rounds = (states / 100).max(4);
    for seed in 0..rounds {
        for (stop, config) in [
            (LastShutdown::ProcessCrash, small()),
            (LastShutdown::ProcessCrash, flushed()),
            (LastShutdown::PowerFailure, small()),
        ] {
            let served = |sim: &SimDisk, stop: LastShutdown| served(sim, &config, stop);
            let sim = match stop {
                LastShutdown::PowerFailure => source.power_failure(PowerLossOutcome::Random(seed)),
                _ => torn(&source, seed),
            };
            if !Disk::sim(sim.clone()).exists(&path("")).unwrap() {
                continue;
            }
            log_dir(&sim);
            sim.forget_history();
            let whole = sim.fork_after_process_crash();
            let wanted = served(&whole, stop);
            let _ = served(&sim, stop);
            for crashed in sim.crash_points() {
                assert!(served(&crashed.fork_after_process_crash(), stop) == wanted, "seed {seed}, {stop:?}");
                let cut = crashed.power_failure(PowerLossOutcome::Random(seed));
                if stop == LastShutdown::PowerFailure {
                    assert!(served(&cut, LastShutdown::PowerFailure) == wanted, "seed {seed}, {stop:?}");
                }
            }
            let again = served(&sim.power_failure(PowerLossOutcome::None), LastShutdown::PowerFailure);
            if stop == LastShutdown::ProcessCrash && config == small() {
                assert!(wanted.starts_with(&again), "seed {seed}: the rest of the log is a prefix");
            } else {
                assert!(again == wanted, "seed {seed}, {stop:?}: it was served");
            }
        }
    }
}

/// Returns a copy of the disk on which the last segment lacks up to 59 bytes at its end, as if a process had died in
/// the middle of a write. `seed` decides how many.
fn torn(source: &SimDisk, seed: u64) -> SimDisk {
    let sim = source.fork_after_process_crash();
    let last = files(&sim, ".log").pop().unwrap();
    let file = Disk::sim(sim.clone()).open(&last, OpenMode::ReadWrite).unwrap();
    file.set_len(file.len().unwrap() - seed % 60).unwrap();
    sim
}

/// Opens the log as after the kind of stop `stop`, and returns the bytes of each batch that can be read.
fn served(sim: &SimDisk, config: &LogConfig, stop: LastShutdown) -> Vec<Vec<u8>> {
    let log = open(sim, config.clone(), stop);
    let reader = log.reader();
    let mut found = Vec::new();
    for offset in 0..reader.end().offset.0 {
        if let Ok(Some(slice)) = read_batch(&reader, Offset(offset)) {
            let mut bytes = Vec::new();
            slice.read_into(&mut bytes).unwrap();
            found.push(bytes);
        }
    }
    found
}

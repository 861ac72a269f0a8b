//! Tests of fixed bugs. Each of them once lost, hid or kept records.

use std::path::Path;

use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, OpenMode, SimDisk};
use record::{BatchBuilder, Compression, Offset, Timestamp, Uuid};

use super::support::*;
use crate::{AppendOutcome, LastShutdown, Log, LogConfig};

fn at(times: &[i64]) -> Vec<Vec<u8>> {
    times.iter().map(|time| batch(Compression::None, &[*time, *time], 40)).collect()
}

/// A new log begins at offset 0. It once got the log start offset of a deleted log of its name, which hid its records.
#[test]
fn a_new_log_never_inherits_the_start_of_a_deleted_one() {
    for failure in [InjectedDiskFailure::NoSpace, InjectedDiskFailure::NoDescriptors] {
        for nth in 0..6 {
            let sim = SimDisk::new();
            let dir = log_dir(&sim);
            let mut log = Log::create(&dir, NAME, TOPIC_ID, small()).unwrap();
            append(&mut log, &at(&[1; 20]));
            log.flush().unwrap();
            log.advance_start(Offset(30)).unwrap();
            sim.inject(DiskFault::next(DiskOperationKind::Open, failure).after(nth));
            if log.mark_deleted().is_err() {
                assert!(!dir.failed());
                dir.set_aside(NAME).unwrap();
            }
            // Uses up a planned failure that has not happened yet.
            (0..10).for_each(|_| drop(dir.disk().open(Path::new("/nothing"), OpenMode::Read)));
            let mut log = Log::create(&dir, NAME, Uuid([9; 16]), small()).unwrap();
            append(&mut log, &at(&[1; 3]));
            log.flush().unwrap();
            drop(log);
            let log = open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure);
            assert_eq!(read_all(&log.reader()).unwrap(), expected(&at(&[1; 3]), 0), "{failure:?} {nth}");
        }
    }
}

fn rot(sim: &SimDisk) {
    let path = files(sim, ".log")[0].clone();
    Disk::sim(sim.clone()).open(&path, OpenMode::ReadWrite).unwrap().write_all_at(&[0; 30], 0).unwrap();
}

/// Records behind a header that the disk has changed expire with their segment. Retention once stopped there forever.
#[test]
fn records_behind_a_damaged_header_expire_with_their_segment() {
    let config = LogConfig { retention_ms: 10, ..small() };
    let sim = SimDisk::new();
    let mut log = create(&sim, config.clone());
    append(&mut log, &at(&[1; 20]));
    rot(&sim);
    let reader = log.reader();
    let end = reader.end().offset;
    assert_eq!(reader.retained_from(&config, NOW, end, end).unwrap(), end, "all are old");
    assert_eq!(reader.retained_from(&config, Timestamp(5), end, end).unwrap(), Offset(0), "no record is old");
    let young = at(&[NOW.0 - 5; 20]);
    let sim = SimDisk::new();
    let mut log = create(&sim, config.clone());
    append(&mut log, &at(&[1; 2]));
    append(&mut log, &young);
    rot(&sim);
    assert_eq!(log.reader().retained_from(&config, NOW, end, end).unwrap(), Offset(0), "records of unknown age stay");
}

/// Records behind a removed segment expire. Retention once failed there after an administrator had removed a segment to
/// free space.
#[test]
fn records_behind_a_removed_segment_expire_with_it() {
    let config = LogConfig { retention_ms: 10, ..small() };
    let sim = SimDisk::new();
    let mut log = create(&sim, config.clone());
    append(&mut log, &at(&[1; 20]));
    log.close().unwrap();
    let mut log = open(&sim, config.clone(), LastShutdown::Clean);
    Disk::sim(sim.clone()).remove_file(&files(&sim, ".log")[1]).unwrap();
    let reader = log.reader();
    let end = reader.end().offset;
    let second = log.reader().segment_list().all()[1].base_offset;
    assert_eq!(reader.retained_from(&config, Timestamp(5), end, end).unwrap(), Offset(0), "no record is old");
    assert_eq!(reader.retained_from(&config, NOW, end, second + 1).unwrap(), second, "records of unknown age stay");
    log.expire_to(reader.retained_from(&config, NOW, end, end).unwrap()).unwrap();
    assert_eq!((reader.log_start_offset(), files(&sim, ".log").len()), (end, 1));
}

/// A log has no damage after a power failure that took the end of a segment while the next one began. Consumers that
/// reached that end once got the error of a damaged log forever.
#[test]
fn a_power_failure_during_a_roll_leaves_no_damage() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &at(&[1; 2]));
    log.flush().unwrap();
    let before = files(&sim, ".log").len();
    while files(&sim, ".log").len() == before {
        append(&mut log, &at(&[1]));
    }
    // The journal of the filesystem has stored the names, but not the data.
    Disk::sim(sim.clone()).sync_dir(&Path::new("/data").join(NAME)).unwrap();
    drop(log);
    let cut = sim.power_failure(PowerLossOutcome::None);
    for _ in 0..2 {
        let mut log = open(&cut, small(), LastShutdown::PowerFailure);
        assert!(log.damage().is_empty());
        assert_eq!(read_all(&log.reader()).unwrap()[..2], expected(&at(&[1; 2]), 0));
        let end = log.reader().end().offset;
        assert_eq!(append(&mut log, &at(&[1])), end);
    }
}

/// A batch in the value of a record whose write was torn is not served. It was once taken for a batch of the log.
#[test]
fn a_batch_inside_a_torn_record_is_no_batch_of_the_log() {
    let config = LogConfig { segment_bytes: 1 << 20, ..small() };
    let mut inner = batch(Compression::None, &[5, 5], 40);
    inner[..8].copy_from_slice(&1000_i64.to_be_bytes());
    inner.extend_from_slice(&[7; 500]);
    let mut outer = BatchBuilder::new(Compression::None);
    outer.append(Timestamp(3), None, Some(&inner), &[]);
    let outer = outer.build();
    for zeros in [false, true] {
        let sim = SimDisk::new();
        let mut log = create(&sim, config.clone());
        append(&mut log, &at(&[1; 2]));
        append(&mut log, std::slice::from_ref(&outer));
        drop(log);
        let file = Disk::sim(sim.clone()).open(&files(&sim, ".log")[0], OpenMode::ReadWrite).unwrap();
        let torn_at = file.len().unwrap() - 100;
        match zeros {
            true => file.write_all_at(&[0; 100], torn_at).unwrap(),
            false => file.set_len(torn_at).unwrap(),
        }
        let log = open(&sim, config.clone(), LastShutdown::PowerFailure);
        assert_eq!((log.reader().end().offset, log.damage()), (Offset(4), vec![]), "zeros: {zeros}");
    }
}

/// A flipped bit in the header of a batch, behind its length, hides no other batch. One in the last offset or in the
/// magic byte once hid all batches up to the next index entry.
#[test]
fn a_header_that_the_disk_changed_hides_no_other_batch() {
    let config = LogConfig { segment_bytes: 1 << 20, ..LogConfig::default() };
    let sim = SimDisk::new();
    let mut log = create(&sim, config);
    let batches = at(&[1; 6]);
    append(&mut log, &batches);
    let wanted = expected(&batches, 0);
    let second = wanted[0].bytes.len();
    let file = Disk::sim(sim.clone()).open(&files(&sim, ".log")[0], OpenMode::ReadWrite).unwrap();
    let reader = log.reader();
    for (byte, bit) in (12..record::HEADER_LEN).flat_map(|byte| (0..8).map(move |bit| (byte, bit))) {
        let (position, intact) = ((second + byte) as u64, wanted[1].bytes[byte]);
        file.write_all_at(&[intact ^ 1 << bit], position).unwrap();
        for (offset, batch) in (0..12).map(|offset| (offset, offset as usize / 2)).filter(|(_, batch)| *batch != 1) {
            let context = format!("bit {bit} of byte {byte}, offset {offset}");
            let slice = read_batch(&reader, Offset(offset)).unwrap_or_else(|error| panic!("{context}: {error}"));
            let mut bytes = Vec::new();
            slice.unwrap().read_into(&mut bytes).unwrap();
            assert_eq!(bytes, wanted[batch].bytes, "{context}");
        }
        file.write_all_at(&[intact], position).unwrap();
    }
    // The magic bytes of two batches in a row.
    [second, second + wanted[1].bytes.len()]
        .into_iter()
        .for_each(|at| file.write_all_at(&[9], at as u64 + 16).unwrap());
    assert!(read_batch(&reader, Offset(5)).is_err());
    let mut bytes = Vec::new();
    read_batch(&reader, Offset(7)).unwrap().unwrap().read_into(&mut bytes).unwrap();
    assert_eq!(bytes, wanted[3].bytes);
}

/// A start restores the producers with few reads. It once read the headers of a whole segment from the disk.
#[test(long)]
fn a_start_reads_few_headers_to_restore_the_producers() {
    let config = LogConfig { segment_bytes: 1 << 30, ..LogConfig::default() };
    let sim = SimDisk::new();
    let mut log = create(&sim, config.clone());
    for part in 0..3 {
        append(&mut log, &[sequenced(7, 0, part, 1)]);
        for index in 0..140 {
            append(&mut log, &[batch(Compression::None, &[NOW.0 + i64::from(part * 140 + index)], 1 << 19)]);
        }
        sim.forget_history();
    }
    assert_eq!(files(&sim, ".snapshot").len(), 1, "the snapshot before is removed");
    append(&mut log, &[sequenced(7, 0, 3, 1)]);
    let crashed = sim.fork_after_process_crash();
    let mut log = open(&crashed, config, LastShutdown::ProcessCrash);
    let read = crashed.call_count(DiskOperationKind::Read);
    assert!(read < 140, "{read} reads for three times 140 batches");
    let outcomes = try_append(&mut log, &[sequenced(7, 0, 0, 1), sequenced(7, 0, 4, 1)]).unwrap();
    let known = AppendOutcome::Duplicate { base_offset: Offset(0), timestamp: NOW };
    assert!(outcomes[0] == known && matches!(outcomes[1], AppendOutcome::Appended { .. }), "{outcomes:?}");
}

/// A flush succeeds although its log was deleted in the meantime. It once found no directory, and that failed the log
/// directory.
#[test]
fn a_log_may_be_deleted_while_it_is_flushed() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    let mut log = Log::create(&dir, NAME, TOPIC_ID, small()).unwrap();
    append(&mut log, &at(&[1; 20]));
    assert!(log.has_unflushed_roll());
    let flush = log.begin_flush().unwrap();
    log.mark_deleted().unwrap();
    flush.run().unwrap();
    assert!(!dir.failed());
}

/// Retention keeps the log start offset that DeleteRecords has just noted. It once replaced that by a lower one.
#[test]
fn retention_never_lowers_a_noted_log_start_offset() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    let mut log = Log::create(&dir, NAME, TOPIC_ID, small()).unwrap();
    append(&mut log, &at(&[1; 20]));
    dir.checkpoints().raise_log_start_offset(NAME, Offset(20)).unwrap();
    log.expire_to(Offset(10)).unwrap();
    assert_eq!(
        (log.reader().log_start_offset(), dir.checkpoints().log_start_offset(NAME).unwrap()),
        (Offset(10), Offset(20))
    );
}

/// A batch whose header the disk has zeroed is damage, because the rest of its sector shows that the batch was written.
/// It once counted as a lost write after a power failure: the log ended there, and all later records went to
/// `quarantine/`.
#[test]
fn zeros_inside_a_sector_end_no_log() {
    let sim = SimDisk::new();
    let dir = log_dir(&sim);
    let mut log = Log::create(&dir, NAME, TOPIC_ID, small()).unwrap();
    let batches = at(&[1; 20]);
    append(&mut log, &batches[..2]);
    log.flush().unwrap();
    dir.checkpoints().write_checkpoints().unwrap();
    append(&mut log, &batches[2..]);
    // No checkpoint says that these are on disk.
    log.flush().unwrap();
    drop(log);
    let file = Disk::sim(sim.clone()).open(&files(&sim, ".log")[0], OpenMode::ReadWrite).unwrap();
    file.write_all_at(&[0; 70], 2 * batches[0].len() as u64).unwrap();
    let log = open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure);
    assert_eq!((log.damage().len(), log.reader().end().offset), (1, Offset(40)));
    let served = (6..40).filter(|offset| read_batch(&log.reader(), Offset(*offset)).unwrap().is_some());
    assert_eq!(served.count(), 34);
}

//! Tests that a log has its records and producers again when it is opened after a stop, and what becomes of damaged
//! bytes.

use host::{Disk, OpenMode, SimDisk};
use record::{Compression, Offset, Uuid};

use super::support::*;
use crate::{AppendOutcome, Damage, LastShutdown, Log, LogConfig, ReadError};

fn batches() -> Vec<Vec<u8>> {
    (0..12).map(|index| batch(Compression::None, &[index, index + 1], 20 + index as usize)).collect()
}

fn written(stop: LastShutdown) -> SimDisk {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    append(&mut log, &batches());
    if stop == LastShutdown::Clean {
        log.close().unwrap()
    } else {
        drop(log)
    }
    sim
}

#[test]
fn a_log_keeps_all_batches_over_a_restart() {
    for stop in [LastShutdown::Clean, LastShutdown::PowerFailure] {
        let sim = written(stop);
        let mut log = open(&sim, small(), stop);
        assert_eq!(read_all(&log.reader()).unwrap(), expected(&batches(), 0));
        assert_eq!(append(&mut log, &batches()), Offset(24));
        drop(log);
        let log = open(&sim, small(), LastShutdown::PowerFailure);
        assert_eq!(read_all(&log.reader()).unwrap(), expected(&[batches(), batches()].concat(), 0), "{stop:?}");
    }
}

#[test]
fn a_start_after_a_clean_shutdown_reads_no_records() {
    let sim = written(LastShutdown::Clean);
    let log_file = files(&sim, ".log").pop().unwrap();
    let dir = log_dir(&sim);
    let ops = sim.op_count();
    Log::open(&dir, NAME, small(), LastShutdown::Clean).unwrap();
    assert_eq!(sim.op_count(), ops, "nothing is written");
    // Only recovery finds a flipped byte in the records.
    let disk = Disk::sim(sim.clone());
    let last = disk.metadata_len(&log_file).unwrap() - 1;
    disk.open(&log_file, OpenMode::ReadWrite).unwrap().write_all_at(&[0xEE], last).unwrap();
    let end = |stop| open(&sim.fork_after_process_crash(), small(), stop).reader().end().offset;
    assert_eq!((end(LastShutdown::Clean), end(LastShutdown::PowerFailure)), (Offset(24), Offset(22)));
}

#[test]
fn a_batch_torn_at_any_byte_is_removed_and_its_offsets_are_reused() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &batches()[..3]);
    drop(log);
    let path = files(&sim, ".log").pop().unwrap();
    let len = Disk::sim(sim.clone()).metadata_len(&path).unwrap();
    let last = batches()[2].len() as u64;
    for torn in (len - last)..len {
        for garbage in [0, 100] {
            let copy = sim.fork_after_process_crash();
            let file = Disk::sim(copy.clone()).open(&path, OpenMode::ReadWrite).unwrap();
            file.set_len(torn).unwrap();
            file.write_all_at(&vec![0xA5; garbage], torn).unwrap();
            let mut log = open(&copy, LogConfig::default(), LastShutdown::PowerFailure);
            assert_eq!(log.damage(), []);
            assert_eq!(append(&mut log, &batches()[2..]), Offset(4), "torn at {torn}");
            assert_eq!(read_all(&log.reader()).unwrap(), expected(&batches(), 0), "torn at {torn}");
        }
    }
}

#[test]
fn damage_with_batches_after_it_is_kept_and_reading_it_is_an_error() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &batches());
    drop(log);
    let wanted = expected(&batches(), 0);
    let path = files(&sim, ".log").pop().unwrap();
    let victim = 4;
    let position: usize = wanted[..victim].iter().map(|batch| batch.bytes.len()).sum();
    for at in 0..wanted[victim].bytes.len() {
        // No checksum covers the leader epoch in the stamp.
        if (12..16).contains(&at) {
            continue;
        }
        let copy = sim.fork_after_process_crash();
        let byte = wanted[victim].bytes[at] ^ 0x55;
        let file = Disk::sim(copy.clone()).open(&path, OpenMode::ReadWrite).unwrap();
        file.write_all_at(&[byte], (position + at) as u64).unwrap();
        let log = open(&copy, LogConfig::default(), LastShutdown::PowerFailure);
        let len = wanted[victim].bytes.len() as u32;
        assert_eq!(log.damage(), [Damage { segment: Offset(0), position: position as u32, len }], "byte {at}");
        let reader = log.reader();
        for (index, batch) in wanted.iter().enumerate() {
            let read = read_batch(&reader, Offset(batch.base));
            match index == victim {
                true => assert!(matches!(read, Err(ReadError::Corrupt { .. })), "byte {at}"),
                false => {
                    let mut bytes = Vec::new();
                    read.unwrap().unwrap().read_into(&mut bytes).unwrap();
                    assert_eq!(bytes, batch.bytes, "byte {at}");
                }
            }
        }
        let before = reader.read(Offset(0), ReadOptions::up_to(reader.end())).unwrap().unwrap();
        assert_eq!(before.len, position as u32, "a slice ends before the damage");
    }
}

#[test]
fn a_sealed_segment_without_its_end_is_reported_as_damaged() {
    let sim = written(LastShutdown::PowerFailure);
    let path = files(&sim, ".log").remove(0);
    let disk = Disk::sim(sim.clone());
    let len = disk.metadata_len(&path).unwrap();
    disk.open(&path, OpenMode::ReadWrite).unwrap().set_len(len - 10).unwrap();
    let log = open(&sim, small(), LastShutdown::PowerFailure);
    let [damage] = log.damage()[..] else { panic!("{:?}", log.damage()) };
    assert_eq!(damage.segment, Offset(0));
    let reader = log.reader();
    let next = expected(&batches(), 0)
        .into_iter()
        .find(|batch| matches!(read_batch(&reader, Offset(batch.base)), Err(ReadError::Corrupt { .. })));
    assert_eq!(reader.end().offset, Offset(24));
    let next = next.expect("the lost batch is an error");
    assert!(read_batch(&reader, Offset(next.next)).unwrap().is_some());
}

#[test]
fn the_window_of_each_producer_survives_either_stop() {
    for stop in [LastShutdown::Clean, LastShutdown::PowerFailure] {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        for index in 0..9 {
            append(&mut log, &[sequenced(1, 0, index * 2, 2), sequenced(2, 3, index, 1)]);
        }
        if stop == LastShutdown::Clean {
            log.close().unwrap()
        } else {
            drop(log)
        }
        let mut log = open(&sim, small(), stop);
        let again: Vec<_> = (4..9).map(|index| sequenced(1, 0, index * 2, 2)).collect();
        let known =
            (4..9).map(|index| AppendOutcome::Duplicate { base_offset: Offset(i64::from(index) * 3), timestamp: NOW });
        assert_eq!(try_append(&mut log, &again).unwrap(), known.collect::<Vec<_>>(), "{stop:?}");
        let others =
            try_append(&mut log, &[sequenced(1, 0, 6, 2), sequenced(2, 2, 9, 1), sequenced(2, 3, 9, 1)]).unwrap();
        assert!(matches!(others[0], AppendOutcome::Rejected(crate::SequenceError::OutOfOrder { .. })), "{others:?}");
        assert!(matches!(others[1], AppendOutcome::Rejected(crate::SequenceError::StaleEpoch { .. })), "{others:?}");
        assert_eq!(others[2], AppendOutcome::Appended { base_offset: Offset(27) });
    }
}

#[test]
fn checkpoints_and_snapshots_may_be_garbage() {
    for name in ["leader-epoch-checkpoint", ".snapshot", ".windows", "partition.metadata"] {
        for stop in [LastShutdown::Clean, LastShutdown::PowerFailure] {
            let sim = written(stop);
            for path in files(&sim, name) {
                let file = Disk::sim(sim.clone()).open(&path, OpenMode::ReadWrite).unwrap();
                file.set_len(0).unwrap();
                file.write_all_at(b"\0\xFFgarbage", 0).unwrap();
            }
            let log = open(&sim, small(), stop);
            assert_eq!(read_all(&log.reader()).unwrap(), expected(&batches(), 0), "{name} {stop:?}");
        }
    }
}

#[test]
fn a_deleted_log_is_renamed_and_its_name_is_free() {
    let sim = written(LastShutdown::Clean);
    let dir = log_dir(&sim);
    let log = Log::open(&dir, NAME, small(), LastShutdown::Clean).unwrap();
    let reader = log.reader();
    let path = log.mark_deleted().unwrap();
    assert_eq!(path.to_str().unwrap(), format!("/data/{NAME}.{}-delete", "07".repeat(16)));
    assert_eq!(dir.root().deleted_logs().unwrap(), std::slice::from_ref(&path));
    assert_eq!(read_all(&reader).unwrap(), expected(&batches(), 0), "existing readers can continue");
    assert_eq!(dir.topic_id(NAME).unwrap(), None);
    let log = Log::create(&dir, NAME, Uuid([8; 16]), small()).unwrap();
    assert_eq!((log.reader().end().offset, dir.topic_id(NAME).unwrap()), (Offset(0), Some(Uuid([8; 16]))));
    dir.disk().remove_dir_all(&path).unwrap();
    assert!(dir.root().deleted_logs().unwrap().is_empty());
}

/// A log has the same end after a power failure, even if the header of a compressed batch claims as many offsets as a
/// segment can hold. Appending doesn't decode such a batch.
#[test]
fn the_last_offset_that_fits_a_segment_survives_a_hard_stop() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    let one = batch(Compression::Gzip, &[1], 10);
    append(&mut log, &[claiming(&one, i32::MAX), batch(Compression::None, &[2], 10)]);
    let end = log.reader().end();
    assert_eq!(end.offset, Offset(1 << 31));
    drop(log);
    assert_eq!(open(&sim, LogConfig::default(), LastShutdown::PowerFailure).reader().end(), end);
}

/// Returns `batch` with `record_count` in its header and a correct checksum, but with the same records.
fn claiming(batch: &[u8], record_count: i32) -> Vec<u8> {
    let (header, body) = batch.split_first_chunk::<{ record::HEADER_LEN }>().unwrap();
    let mut header = record::BatchHeader {
        record_count,
        last_offset_delta: record_count - 1,
        ..record::BatchHeader::decode(header)
    };
    let crc_covers_from = 21;
    header.crc = record::crc32c(&[&header.encode()[crc_covers_from..], body].concat());
    [&header.encode()[..], body].concat()
}

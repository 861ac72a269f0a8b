//! Tests that a log continues without a segment whose file somebody removed: the other segments are served and expire.

use host::{Disk, OpenMode, SimDisk};
use record::{Compression, Offset, Timestamp};

use crate::tests::support::*;
use crate::{LastShutdown, Log, LogConfig};

#[test]
fn the_remaining_segments_are_served_and_expire() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    let all: Vec<_> = (0..30).map(|time| batch(Compression::None, &[time, time + 5], 60)).collect();
    append(&mut log, &all);
    let segments = files(&sim, ".log");
    let base = |index: usize| segments[index].file_stem().unwrap().to_str().unwrap().parse::<i64>().unwrap();
    let (lost, next) = (base(1), base(2));
    Disk::sim(sim.clone()).remove_file(&segments[1]).unwrap();
    let reader = log.reader();
    reader.shared().segments.load().all().iter().for_each(|segment| segment.close_files());

    let slice = reader.read(Offset(lost), ReadOptions::up_to(reader.end())).unwrap().unwrap();
    let mut base_offset = [0; 8];
    slice.file.read_exact_at(&mut base_offset, slice.position).unwrap();
    assert_eq!(i64::from_be_bytes(base_offset), next);
    let expected: Vec<_> =
        expected(&all, 0).into_iter().filter(|batch| batch.next <= lost || batch.next > next).collect();
    assert_eq!(read_all(&reader).unwrap(), expected);
    assert!(reader.offset_for_timestamp(Timestamp(lost / 2 + 1), reader.end().offset).unwrap().is_some());

    // Each start finds the gap and serves the same records.
    drop(log);
    for stop in [LastShutdown::ProcessCrash, LastShutdown::Clean, LastShutdown::Clean] {
        let log = open(&sim, small(), stop);
        assert_eq!(read_all(&log.reader()).unwrap(), expected, "{stop:?}");
        log.close().unwrap();
    }

    let log = open(&sim, small(), LastShutdown::Clean);
    let reader = log.reader();
    let (retention, end) = (LogConfig { retention_ms: 1, ..small() }, reader.end().offset);
    assert_eq!(reader.retained_from(&retention, Timestamp(1_000), end, end).unwrap(), end);
}

/// Somebody removes the last full segment, and no record follows it yet. Readers wait at the gap, and get the next
/// record.
#[test]
fn readers_at_a_gap_without_records_behind_continue_with_the_next_one() {
    let (sim, config) = (SimDisk::new(), LogConfig { segment_bytes: 100, ..small() });
    let mut log = create(&sim, config.clone());
    (0..3).for_each(|_| _ = append(&mut log, &[batch(Compression::None, &[1], 60)]));
    log.close().unwrap();
    let segments = files(&sim, ".log");
    assert_eq!(segments.len(), 3);
    let disk = Disk::sim(sim.clone());
    disk.open(&segments[0].with_file_name("00000000000000000003.log"), OpenMode::CreateNew).unwrap();
    disk.remove_file(&segments[2]).unwrap();
    for stop in [LastShutdown::ProcessCrash, LastShutdown::Clean] {
        let sim = sim.fork_after_process_crash();
        let dir = log_dir(&sim);
        dir.checkpoints().note_recovery_point(NAME, Offset(3)).unwrap();
        let mut log = Log::open(&dir, NAME, config.clone(), stop).unwrap();
        let reader = log.reader();
        assert_eq!(reader.end().offset, Offset(3), "offsets are not used twice");
        assert!(reader.read(Offset(2), ReadOptions::up_to(reader.end())).unwrap().is_none());
        append(&mut log, &[batch(Compression::None, &[7], 60)]);
        let (at, _) = reader.read_at(Offset(2), ReadOptions::up_to(reader.end())).unwrap().unwrap();
        assert_eq!(at.segment, Offset(3), "{stop:?}");
    }
}

//! Tests of an only replica that lacks a segment in the middle: readers stop there, and the others are served and
//! expire.

use host::{Disk, OpenMode, SimDisk};
use record::{Compression, Offset, Timestamp};

use crate::tests::support::*;
use crate::{LastShutdown, Log, LogConfig, ReadError};

#[test]
fn readers_stop_at_the_hole_and_the_remaining_segments_are_served_and_expire() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    // The timestamps of the records are their offsets.
    let all: Vec<_> = (0..30).map(|number| batch(Compression::None, &[2 * number, 2 * number + 1], 60)).collect();
    append(&mut log, &all);
    let segments = files(&sim, ".log");
    let base = |index: usize| segments[index].file_stem().unwrap().to_str().unwrap().parse::<i64>().unwrap();
    let hole = base(1)..base(2);
    Disk::sim(sim.clone()).remove_file(&segments[1]).unwrap();
    for segment in log.reader().segment_list().all() {
        segment.close_files();
    }

    for stop in [LastShutdown::ProcessCrash, LastShutdown::Clean, LastShutdown::Clean] {
        let reader = log.reader();
        for offset in 0..60 {
            let found = reader.offset_for_timestamp(Timestamp(offset), reader.end().offset);
            // The hole may have had a record with the same timestamp as the first one behind it.
            if hole.contains(&offset) || offset == hole.end {
                assert!(matches!(found, Err(ReadError::Corrupt { .. })), "time {offset}: {found:?}");
            } else {
                assert_eq!(found.unwrap(), Some((Offset(offset), Timestamp(offset))));
            }

            let read = read_batch(&reader, Offset(offset));
            assert_eq!(matches!(read, Err(ReadError::Corrupt { .. })), hole.contains(&offset), "offset {offset}");
        }
        log.close().unwrap();
        log = open(&sim, small(), stop);
    }

    let reader = log.reader();
    let (retention, end) = (LogConfig { retention_ms: 1, ..small() }, reader.end().offset);
    let start_at = |now| reader.retained_from(&retention, Timestamp(now), end, end).unwrap();
    assert!(start_at(hole.end).0 <= hole.start, "the hole expires only with a later record");
    assert_eq!(start_at(1_000), end);
}

/// Somebody removes the last full segment, and no record follows it yet. The log keeps its end, and takes records.
#[test]
fn a_hole_without_records_behind_keeps_its_offsets() {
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
        append(&mut log, &[batch(Compression::None, &[7], 60)]);
        assert!(matches!(read_batch(&reader, Offset(2)), Err(ReadError::Corrupt { .. })));
        let (at, _) = reader.read_at(Offset(3), ReadOptions::up_to(reader.end())).unwrap().unwrap();
        assert_eq!(at.segment, Offset(3), "{stop:?}");
    }
}

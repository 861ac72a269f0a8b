//! Tests that the first record that has not expired is found, and that lookups by timestamp succeed although a batch
//! can't be decoded.

use std::path::PathBuf;

use host::{Disk, OpenMode, SimDisk};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use record::{Compression, Offset, Timestamp};

use super::first_unexpired;
use crate::retention::RetentionCutoff;
use crate::tests::support::*;
use crate::{LastShutdown, Log, LogConfig, LogReader};

/// Returns the offset of the first record from `from` on that stays if all records with a timestamp before `cutoff`
/// expire. Returns `upper` if none stays.
fn unexpired(reader: &LogReader, cutoff: i64, from: i64, upper: i64) -> i64 {
    let end = reader.end();
    let list = reader.shared().segments.load();
    let cutoff = RetentionCutoff { time: Timestamp(cutoff), written_before: end.offset };
    first_unexpired(list.all(), cutoff, &(Offset(from)..Offset(upper)), end).unwrap().0
}

/// Returns a log with one batch for each list of timestamps, each appended alone.
fn written(sim: &SimDisk, batches: &[&[i64]]) -> Log {
    let mut log = create(sim, small());
    for times in batches {
        append(&mut log, &[batch(Compression::Lz4, times, 30)]);
    }
    log
}

/// Flips a bit in the records of the batch at `position` of the first segment.
fn damage_body(sim: &SimDisk, position: u64) {
    let path: PathBuf = files(sim, ".log")[0].clone();
    let file = Disk::sim(sim.clone()).open(&path, OpenMode::ReadWrite).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, position + 70).unwrap();
    file.write_all_at(&[byte[0] ^ 4], position + 70).unwrap();
}

#[test]
fn the_first_unexpired_record_may_be_inside_a_batch() {
    let sim = SimDisk::new();
    let log = written(&sim, &[&[1, 2, 3], &[4, 5, 6]]);
    let reader = log.reader();
    assert_eq!(unexpired(&reader, 0, 0, 6), 0);
    assert_eq!(unexpired(&reader, 2, 0, 6), 1);
    assert_eq!(unexpired(&reader, 6, 0, 6), 5);
    assert_eq!(unexpired(&reader, 7, 0, 6), 6, "all have expired");
    assert_eq!(unexpired(&reader, 7, 0, 4), 4, "but not beyond the bound");
    assert_eq!(unexpired(&reader, 2, 4, 6), 4, "the offset is never lowered");
}

#[test]
fn records_without_timestamps_expire_with_the_others() {
    let sim = SimDisk::new();
    let log = written(&sim, &[&[1, 1], &[-1, -1], &[2, 2]]);
    assert_eq!(unexpired(&log.reader(), 100, 0, 6), 6);
    assert_eq!(unexpired(&log.reader(), 2, 0, 6), 4);
}

#[test]
fn the_header_decides_for_a_batch_that_cannot_be_decoded() {
    let sim = SimDisk::new();
    let log = written(&sim, &[&[1, 9, 3], &[4, 5, 6], &[20]]);
    damage_body(&sim, 0);
    let reader = log.reader();
    let upper = reader.end().offset;
    assert_eq!(reader.offset_for_timestamp(Timestamp(7), upper).unwrap(), Some((Offset(0), Timestamp(9))));
    assert_eq!(reader.offset_for_timestamp(Timestamp(10), upper).unwrap(), Some((Offset(6), Timestamp(20))));
    assert_eq!(reader.max_timestamp(Offset(6)).unwrap(), Some((Offset(0), Timestamp(9))));
    assert_eq!(unexpired(&reader, 9, 0, 7), 0);
    assert_eq!(unexpired(&reader, 10, 0, 7), 6);
    reader.shared().plant_log_start_offset(Offset(2));
    assert_eq!(reader.offset_for_timestamp(Timestamp(7), upper).unwrap(), Some((Offset(2), Timestamp(9))));
}

/// Lookups by time find the records on both sides of a damaged batch, here one whose header is lost.
#[test]
fn lookups_by_time_skip_damage() {
    let sim = SimDisk::new();
    let config = LogConfig { index_interval_bytes: 1, ..LogConfig::default() };
    let mut log = create(&sim, config.clone());
    for times in [[10, 20], [90, 90], [30, 40], [80, 50]] {
        append(&mut log, &[batch(Compression::Lz4, &times, 30)]);
    }
    drop(log);
    let second = batch(Compression::Lz4, &[10, 20], 30).len() as u64;
    let file = Disk::sim(sim.clone()).open(&files(&sim, ".log")[0], OpenMode::ReadWrite).unwrap();
    file.write_all_at(&[0xFF; 40], second).unwrap();
    let log = open(&sim, config, LastShutdown::PowerFailure);
    assert_eq!(log.damage().len(), 1);
    let (reader, end) = (log.reader(), Offset(8));
    let find = |time| reader.offset_for_timestamp(Timestamp(time), end).unwrap().map(|(offset, _)| offset.0);
    assert_eq!([15, 25, 60, 85].map(find), [Some(1), Some(4), Some(6), None]);
    assert_eq!(reader.max_timestamp(end).unwrap(), Some((Offset(6), Timestamp(80))));
    // The age of the damaged records is unknown, so they expire with the record after them.
    assert_eq!([(25, 0), (35, 0), (45, 2)].map(|(time, from)| unexpired(&reader, time, from, 8)), [2, 5, 6]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn the_first_unexpired_record_is_that_of_a_search_through_all(
        batches in vec((select(Compression::ALL.as_slice()), vec(0..40i64, 1..5), prop::bool::weighted(0.1)), 1..20),
        from in 0..30i64,
        upper in 0..60i64,
    ) {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        // The timestamps of all records. Some batches have none.
        let mut records = Vec::new();
        for (codec, times, is_untimed) in &batches {
            let times: Vec<i64> = times.iter().map(|time| if *is_untimed { -1 } else { *time }).collect();
            append(&mut log, &[batch(*codec, &times, 20)]);
            records.extend(times);
        }
        let upper = upper.min(records.len() as i64);
        for cutoff in 0..42 {
            let is_kept = |time: i64| time >= cutoff;
            let brute = (from..upper).find(|offset| is_kept(records[*offset as usize])).unwrap_or(upper.max(from));
            let found = unexpired(&log.reader(), cutoff, from, upper);
            prop_assert_eq!(found, brute, "from {} to {}, {}", from, upper, cutoff);
        }
    }
}

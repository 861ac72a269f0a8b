//! Reads from every offset of a log, with several end offsets, byte limits and position hints, and compares the
//! returned bytes with those of a plain list of the batches. Also tests how many writes an append needs, and when a
//! segment ends.

use host::{Disk, OpenMode, SimDisk};
use proptest::collection::vec;
use proptest::prelude::*;
use record::{Compression, Offset};

use crate::tests::support::*;
use crate::{LastShutdown, LogConfig, LogPosition, LogReader, ReadError};

/// Returns the bytes that a read from the offset `from` should return: those of the batches in `log` up to the offset
/// `upper` or the end of the segment, at most `max` bytes, but with `at_least_one` the whole first batch. `None` means
/// that the read returns nothing.
fn model_read(
    log: &[ExpectedBatch],
    segments: &[i64],
    from: i64,
    upper: i64,
    max: u32,
    at_least_one: bool,
) -> Option<Vec<u8>> {
    let first = log.iter().position(|batch| batch.base <= from && from < batch.next && batch.base < upper)?;
    let segment_end = segments.iter().copied().find(|base| *base > log[first].base).unwrap_or(i64::MAX);
    let rest = log[first..].iter().take_while(|batch| batch.base < upper.min(segment_end));
    let bytes: Vec<u8> = rest.flat_map(|batch| batch.bytes.clone()).collect();
    let first_len = log[first].bytes.len();
    let max = match max as usize {
        small if small < first_len && !at_least_one => return None,
        max => max.max(first_len).min(bytes.len()),
    };
    Some(bytes[..max].to_vec())
}

fn read(
    reader: &LogReader,
    from: i64,
    hint: Option<LogPosition>,
    upper: LogPosition,
    max: u32,
    one: bool,
) -> Option<Vec<u8>> {
    let options = ReadOptions { max_bytes: max, at_least_one_batch: one, hint, ..ReadOptions::up_to(upper) };
    let slice = reader.read(Offset(from), options).unwrap()?;
    let mut bytes = Vec::new();
    slice.read_into(&mut bytes).unwrap();
    Some(bytes)
}

fn check(reader: &LogReader, log: &[ExpectedBatch], segments: &[i64], uppers: &[LogPosition]) {
    for upper in uppers {
        for from in 0..upper.offset.0 {
            let hints = uppers.iter().copied().map(Some).chain([None]);
            for (index, hint) in hints.enumerate() {
                for max in [0, 1, 100, 250 + index as u32, u32::MAX] {
                    let at_least_one = (from + i64::from(max)) % 2 == 0;
                    let wanted = model_read(log, segments, from, upper.offset.0, max, at_least_one);
                    let got = read(reader, from, hint, *upper, max, at_least_one);
                    assert_eq!(got, wanted, "from {from} hint {hint:?} upper {upper:?} max {max} {at_least_one}");
                }
            }
        }
    }
    let end = reader.end().offset;
    for upper in uppers {
        assert!(
            reader.read(end, ReadOptions { max_bytes: 1000, ..ReadOptions::up_to(*upper) }).unwrap().is_none(),
            "there are no records at the end"
        );
        for outside in [Offset(-1), end + 1] {
            let error =
                reader.read(outside, ReadOptions { max_bytes: 1000, ..ReadOptions::up_to(*upper) }).unwrap_err();
            assert!(matches!(error, ReadError::OffsetOutOfRange { .. }), "{error}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn every_read_returns_the_same_bytes_as_the_model(turns in vec(vec((1..4usize, 0..120usize), 1..6), 1..5)) {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        let reader = log.reader();
        let mut batches = Vec::new();
        let mut uppers = vec![reader.end()];
        for turn in &turns {
            let turn: Vec<_> =
                turn.iter().map(|(records, len)| batch(Compression::None, &vec![5; *records], *len)).collect();
            append(&mut log, &turn);
            batches.extend(turn);
            uppers.push(reader.end());
        }
        let expected = expected(&batches, 0);
        prop_assert_eq!(&read_all(&reader).unwrap(), &expected);
        let segments: Vec<i64> = files(&sim, ".log").iter()
            .map(|path| path.file_stem().unwrap().to_str().unwrap().parse().unwrap()).collect();
        check(&reader, &expected, &segments, &uppers);
        let bytes: usize = expected.iter().map(|batch| batch.bytes.len()).sum();
        prop_assert_eq!(reader.size_bytes(), bytes as u64);

        log.close().unwrap();
        let log = open(&sim, small(), LastShutdown::Clean);
        check(&log.reader(), &expected, &segments, &uppers);
    }
}

#[test]
fn a_turn_is_one_write_per_segment() {
    let sim = SimDisk::new();
    let mut log = create(&sim, crate::LogConfig { index_interval_bytes: 1 << 20, ..Default::default() });
    let ops = sim.op_count();
    append(&mut log, &[batch(Compression::None, &[1], 10)]);
    // The first batch of an epoch also writes the checkpoint of epochs.
    assert!(sim.op_count() > ops + 1);
    let ops = sim.op_count();
    append(&mut log, &vec![batch(Compression::None, &[1], 10); 40]);
    assert_eq!(sim.op_count(), ops + 1);
}

#[test]
fn a_segment_ends_by_size_by_time_and_by_its_index() {
    let configs = [
        (crate::LogConfig { segment_bytes: 200, ..Default::default() }, 0),
        (crate::LogConfig { segment_ms: 10, ..Default::default() }, 11),
        (crate::LogConfig { segment_index_bytes: 24, index_interval_bytes: 1, ..Default::default() }, 0),
        (crate::LogConfig::default(), 11),
    ];
    let counts = configs.map(|(config, step_ms)| {
        let sim = SimDisk::new();
        let mut log = create(&sim, config);
        for turn in 0..6 {
            let now = record::Timestamp(NOW.0 + turn * step_ms);
            let bytes = batch(Compression::None, &[now.0], 60);
            log.append(&[produced(&bytes)], EPOCH, now, &mut crate::AppendOutcomes::new()).unwrap();
        }
        assert_eq!(read_all(&log.reader()).unwrap().len(), 6);
        files(&sim, ".log").len()
    });
    assert_eq!(counts, [6, 6, 3, 1]);
}

/// No checksum covers the offset of a batch, so bytes from the file are never sent without checking their header.
#[test]
fn a_recent_write_is_checked_in_the_file() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &[batch(Compression::None, &[1], 100)]);
    let reader = log.reader();
    let read = || reader.read(Offset(0), crate::ReadOptions::up_to(reader.end()));
    assert!(read().unwrap().is_some());

    let file = Disk::sim(sim.clone()).open(&files(&sim, ".log")[0], OpenMode::ReadWrite).unwrap();
    file.write_all_at(&[1], 2).unwrap();
    assert!(matches!(read(), Err(ReadError::Corrupt { .. })));
}

//! Tests which records a compaction keeps, that readers and lookups find them, and mistakes that other log cleaners
//! made.

mod crashes;
mod transactions;
mod truncations;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use host::SimDisk;
use parking_lot::Mutex;
use proptest::collection::vec;
use proptest::prelude::*;
use record::{
    Batch, BatchBuilder, BatchHeader, Compression, DecompressionLimits, Offset, ProducerEpoch, ProducerId,
    ReplicatedBatches, Timestamp,
};

use super::support::*;
use crate::{
    AppendOutcome, CompactionError, CompactionMemory, CompactionOptions, CompactionOutcome, CompactionSettings,
    LastShutdown, Log, LogConfig, LogReader,
};

pub(crate) const RULES: CompactionSettings =
    CompactionSettings { min_lag_ms: 0, max_lag_ms: i64::MAX, delete_retention_ms: 1_000 };
pub(crate) const MEMORY: CompactionMemory =
    CompactionMemory { map_bytes: 1 << 20, load_factor: 0.9, buffer_bytes: 256 };

/// A record with a key: its offset, key and value.
pub(crate) type Keyed = (i64, String, Option<String>);

/// Returns a batch of records with these keys and values. The value of a tombstone is `None`.
pub(crate) fn keyed(codec: Compression, records: &[(&str, Option<&str>)]) -> Vec<u8> {
    let mut builder = BatchBuilder::new(codec);
    put(&mut builder, records);
    builder.build()
}

pub(crate) fn put(builder: &mut BatchBuilder, records: &[(&str, Option<&str>)]) {
    for (key, value) in records {
        builder.append(NOW, Some(key.as_bytes()), value.map(str::as_bytes), &[]);
    }
}

/// Compacts as much of the log as possible at the time `now`. Returns `None` if there is nothing to do.
pub(crate) fn try_compact(
    log: &Log,
    now: Timestamp,
    memory: CompactionMemory,
) -> Result<Option<CompactionOutcome>, CompactionError> {
    let (reader, dir) = (log.reader(), log.dir());
    let stable = reader.last_stable(reader.end()).offset;
    let part = reader.dirty_part(dir.checkpoints().compacted_to(log.name())?, stable, &RULES, now)?;
    if part.dirty_bytes == 0 {
        return Ok(None);
    }
    let run = CompactionOptions { part, rules: RULES, memory, now, secret: [3; 16], pace: &|_| Ok(()) };
    log.compaction().run(&run).map(Some)
}

/// Flushes and compacts the log until nothing is dirty, and returns the number of compactions that this took.
pub(crate) fn compact(log: &mut Log, now: i64) -> usize {
    log.flush().unwrap();
    std::iter::from_fn(|| try_compact(log, Timestamp(now), MEMORY).unwrap()).count()
}

/// Begins a new segment, so that all records so far can be compacted.
pub(crate) fn begin_segment(log: &mut Log) {
    let age_ms = (log.reader().end().offset.0 % 1_000_000 + 1) * 8 * 24 * 60 * 60 * 1000;
    append(log, &[batch(Compression::None, &[NOW.0 + age_ms], 0)]);
}

pub(crate) fn header(batch: &ExpectedBatch) -> BatchHeader {
    *Batch::parse(&batch.bytes).unwrap().header()
}

/// Returns all records with a key that the log serves, without markers of transactions.
pub(crate) fn records(reader: &LogReader) -> Vec<Keyed> {
    read_all(reader).unwrap().iter().flat_map(records_of).collect()
}

pub(crate) fn records_of(batch: &ExpectedBatch) -> Vec<Keyed> {
    let (batch, mut scratch) = (Batch::parse(&batch.bytes).unwrap(), Vec::new());
    if batch.header().attributes.is_control() {
        return Vec::new();
    }
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    let records = batch.records(&DecompressionLimits::default(), &mut scratch).unwrap().map(|record| record.unwrap());
    records.filter_map(|record| Some((record.offset.0, text(record.key?), record.value.map(text)))).collect()
}

fn at(offset: i64, key: &str, value: Option<&str>) -> Keyed {
    (offset, key.to_owned(), value.map(str::to_owned))
}

#[test]
fn the_last_record_of_each_key_stays_at_its_offset() {
    for codec in Compression::ALL {
        let sim = SimDisk::new();
        let mut log = create(&sim, LogConfig::default());
        append(&mut log, &[keyed(codec, &[("a", Some("1")), ("b", Some("1"))]), keyed(codec, &[("a", Some("2"))])]);
        append(&mut log, &[keyed(codec, &[("c", Some("1")), ("c", Some("2")), ("b", Some("2"))])]);
        begin_segment(&mut log);
        assert_eq!(compact(&mut log, NOW.0), 1);
        let wanted = [at(2, "a", Some("2")), at(4, "c", Some("2")), at(5, "b", Some("2"))];
        assert_eq!(records(&log.reader()), wanted);
        let batches = read_all(&log.reader()).unwrap();
        assert_eq!(batches.iter().map(|batch| (batch.base, batch.next)).collect::<Vec<_>>(), [(2, 3), (3, 6), (6, 7)]);
        assert_eq!(log.dir().checkpoints().compacted_to(NAME).unwrap(), Some(Offset(6)));
        assert_eq!(compact(&mut log, NOW.0), 0, "nothing is dirty");
    }
}

#[test]
fn a_tombstone_stays_for_delete_retention_ms_after_the_first_compaction() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    append(&mut log, &[keyed(Compression::None, &[("a", Some("1")), ("b", Some("1"))])]);
    append(&mut log, &[keyed(Compression::None, &[("a", None)]), keyed(Compression::None, &[("c", Some("1"))])]);
    let round = |log: &mut Log, now: i64| {
        begin_segment(log);
        compact(log, now);
        records(&log.reader())
    };
    let (b, c) = (at(1, "b", Some("1")), at(3, "c", Some("1")));
    let with_tombstone = [b.clone(), at(2, "a", None), c.clone()];
    assert_eq!(round(&mut log, 5_000), with_tombstone);
    let horizon = read_all(&log.reader()).unwrap().iter().find_map(|batch| header(batch).delete_horizon());
    assert_eq!(horizon, Some(Timestamp(6_000)));
    assert_eq!(round(&mut log, 5_999), with_tombstone);
    assert_eq!(round(&mut log, 6_000), [b, c]);
}

#[test]
fn segments_that_lose_nothing_stay_and_batches_are_copied_byte_for_byte() {
    let sim = SimDisk::new();
    let config = LogConfig { segment_bytes: 200, ..LogConfig::default() };
    let mut log = create(&sim, config);
    for index in 0..6 {
        append(&mut log, &[keyed(Compression::None, &[(&format!("key {index}"), Some(&"x".repeat(60)))])]);
    }
    let before = read_all(&log.reader()).unwrap();
    log.flush().unwrap();
    let ops = sim.op_count();
    assert_eq!(compact(&mut log, NOW.0), 1);
    // The files `offset-gaps` and `sealed-segments`, and the syncs before that.
    assert!(sim.op_count() - ops < 15, "{} operations", sim.op_count() - ops);
    assert_eq!(read_all(&log.reader()).unwrap(), before);
    append(&mut log, &[keyed(Compression::None, &[("key 2", Some(&"y".repeat(60)))])]);
    append(&mut log, &[keyed(Compression::None, &[("key 6", Some(&"y".repeat(60)))])]);
    compact(&mut log, NOW.0);
    let after = read_all(&log.reader()).unwrap();
    assert_eq!(after.len(), 7);
    assert!(before.iter().enumerate().all(|(index, batch)| index == 2 || after.contains(batch)));
}

#[test]
fn small_segments_are_merged() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    let write = |log: &mut Log, values: std::ops::Range<i32>| {
        for value in values {
            append(log, &[keyed(Compression::None, &[(&(value % 5).to_string(), Some(&value.to_string()))])]);
        }
        compact(log, NOW.0);
    };
    // As in Kafka, the sizes before the compaction decide what is merged. So the second one merges what the first one
    // has left.
    write(&mut log, 0..80);
    let before = log.reader().segment_count();
    write(&mut log, 80..100);
    let after = log.reader().segment_count();
    assert!(before >= 10 && after <= 5, "{before} segments before, {after} after");
    assert_eq!(files(&sim, ".log").len(), after);
    assert_eq!(files(&sim, "").len(), files(&sim, "").iter().filter(|path| !path.ends_with(".deleted")).count());
    log.close().unwrap();
    let log = open(&sim, small(), LastShutdown::Clean);
    assert_eq!(
        records(&log.reader()).iter().rev().take(5).map(|(_, _, value)| value.clone().unwrap()).collect::<Vec<_>>(),
        ["99", "98", "97", "96", "95"]
    );
}

#[test]
fn keys_that_do_not_fit_into_the_memory_take_several_compactions() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    for index in 0..60 {
        let records = [(&*format!("{}", index % 20), Some("v")), (&*format!("{}", (index + 7) % 20), Some("w"))];
        append(&mut log, &[keyed(Compression::Lz4, &records)]);
    }
    log.flush().unwrap();
    let wanted = last_of_each(&records(&log.reader()));
    let memory = CompactionMemory { map_bytes: 24 * 4, ..MEMORY };
    let rounds = std::iter::from_fn(|| try_compact(&log, NOW, memory).unwrap()).count();
    assert!(rounds > 5, "{rounds}");
    let found = records(&log.reader());
    assert!(wanted.iter().all(|record| found.contains(record)));
    assert!(found.len() < 100, "{}", found.len());
}

/// Returns the last record of each key, without tombstones, in the order of their offsets.
fn last_of_each(records: &[Keyed]) -> Vec<Keyed> {
    let last: BTreeMap<&str, &Keyed> = records.iter().map(|record| (&*record.1, record)).collect();
    let mut last: Vec<Keyed> = last.into_values().filter(|(_, _, value)| value.is_some()).cloned().collect();
    last.sort_unstable();
    last
}

fn marker(producer: i64, kind: u8) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.producer(ProducerId(producer), ProducerEpoch(0), -1).transactional(true).control(true);
    builder.append(NOW, Some(&[0, 0, 0, kind]), Some(&[0; 6]), &[]);
    builder.build()
}

fn in_transaction(producer: i64, sequence: i32, records: &[(&str, Option<&str>)]) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.producer(ProducerId(producer), ProducerEpoch(0), sequence).transactional(true);
    put(&mut builder, records);
    builder.build()
}

/// Appends batches as a follower does, because no client may send markers.
fn copy(log: &mut Log, batches: &[Vec<u8>]) {
    let placed = expected(batches, log.reader().end().offset.0);
    log.append_as_follower(&ReplicatedBatches::check(&bytes_of(&placed)).unwrap(), NOW).unwrap();
}

const COMMIT: u8 = 1;

/// Markers were compared by key with each other and with records (KAFKA-14055, and another broker's cleaner removed all
/// but the last).
#[test]
fn kafka_14055_markers_are_no_records_with_keys() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    copy(&mut log, &[in_transaction(1, 0, &[("a", Some("1"))]), marker(1, COMMIT)]);
    copy(&mut log, &[in_transaction(2, 0, &[("b", Some("1"))]), marker(2, COMMIT)]);
    copy(&mut log, &[keyed(Compression::None, &[("\0\0\0\u{1}", Some("the key of a marker"))])]);
    begin_segment(&mut log);
    let before = read_all(&log.reader()).unwrap();
    compact(&mut log, NOW.0);
    assert_eq!(read_all(&log.reader()).unwrap(), before);
}

/// A marker went together with the last records of its transaction, although a slow consumer still needed it
/// (KAFKA-8522, KIP-534).
#[test]
fn kafka_8522_a_marker_stays_for_delete_retention_ms_after_its_records() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    copy(&mut log, &[in_transaction(1, 0, &[("a", Some("1"))]), marker(1, COMMIT)]);
    copy(&mut log, &[in_transaction(1, 1, &[("a", Some("2"))]), marker(1, COMMIT)]);
    let markers = |log: &Log| {
        let batches = read_all(&log.reader()).unwrap();
        batches.iter().filter(|batch| header(batch).attributes.is_control()).map(|batch| batch.base).collect::<Vec<_>>()
    };
    let mut rounds = Vec::new();
    for now in [1_000, 5_000, 5_999, 6_000] {
        begin_segment(&mut log);
        compact(&mut log, now);
        rounds.push(markers(&log));
    }
    // The first compaction removes the records, the second one sets the delete horizon.
    assert_eq!(rounds, [vec![1, 3], vec![1, 3], vec![1, 3], vec![3]]);
    assert_eq!(records(&log.reader()), [at(2, "a", Some("2"))]);
}

/// The cleaner read batches of a transaction and its marker from different segments (KAFKA-8351).
#[test]
fn kafka_8351_a_transaction_may_span_segments() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig { segment_bytes: 1, ..LogConfig::default() });
    copy(&mut log, &[in_transaction(1, 0, &[("a", Some("1"))]), in_transaction(1, 1, &[("b", Some("1"))])]);
    copy(&mut log, &[marker(1, COMMIT), keyed(Compression::None, &[("c", Some("1"))])]);
    assert_eq!(log.reader().segment_count(), 4);
    let before = read_all(&log.reader()).unwrap();
    compact(&mut log, NOW.0);
    assert_eq!(read_all(&log.reader()).unwrap(), before);
}

/// The cleaner died when a segment had more keys than its map (KAFKA-3587), and went on for ever at a gap (KAFKA-8764).
#[test]
fn kafka_3587_and_8764_each_compaction_gets_ahead() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig { segment_bytes: 400, ..LogConfig::default() });
    let mut base = 0;
    for index in 0..40 {
        let records: Vec<_> = (0..5).map(|key| format!("{key} {index}")).collect();
        let records: Vec<_> = records.iter().map(|key| (&**key, Some("v"))).collect();
        let placed = placed(&keyed(Compression::None, &records), base, EPOCH);
        base = placed.next + [0, 3, 1_000][index % 3];
        log.append_as_follower(&ReplicatedBatches::check(&placed.bytes).unwrap(), NOW).unwrap();
    }
    log.flush().unwrap();
    let (mut compacted_to, before) = (Offset(0), records(&log.reader()));
    let memory = CompactionMemory { map_bytes: 0, ..MEMORY };
    while let Some(outcome) = try_compact(&log, NOW, memory).unwrap() {
        assert!(outcome.compacted_to > compacted_to, "{outcome:?}");
        compacted_to = outcome.compacted_to;
    }
    assert_eq!(records(&log.reader()), before);
}

/// Offsets in a compacted segment exceeded what its indexes can hold (KAFKA-6264, KAFKA-20036).
#[test]
fn kafka_20036_segments_far_apart_are_not_merged() {
    const FAR: i64 = 1 << 31;
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    for base in [0, FAR - 10, FAR + 5, 3 * FAR, 3 * FAR + 2, 8 * FAR] {
        let placed =
            placed(&keyed(Compression::None, &[("same", Some("v")), (&base.to_string(), Some("v"))]), base, EPOCH);
        log.append_as_follower(&ReplicatedBatches::check(&placed.bytes).unwrap(), NOW).unwrap();
    }
    begin_segment(&mut log);
    compact(&mut log, NOW.0);
    let offsets: Vec<i64> = records(&log.reader()).iter().map(|(offset, ..)| *offset).collect();
    assert_eq!(offsets, [1, FAR - 9, FAR + 6, 3 * FAR + 1, 3 * FAR + 3, 8 * FAR, 8 * FAR + 1]);
    for stop in [LastShutdown::ProcessCrash, LastShutdown::PowerFailure, LastShutdown::Unknown] {
        let log = open(&sim.fork_after_process_crash(), LogConfig::default(), stop);
        assert_eq!(records(&log.reader()).len(), 7, "{stop:?}");
        assert_eq!(log.damage(), []);
    }
}

#[test]
fn the_last_batch_of_a_producer_is_recognised_without_its_records() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig::default());
    let of = |producer: i64, sequence: i32, value: &str| {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.producer(ProducerId(producer), ProducerEpoch(0), sequence);
        put(&mut builder, &[("a", Some(value)), ("b", Some(value))]);
        builder.build()
    };
    append(&mut log, &[of(1, 0, "1"), of(1, 2, "2"), of(2, 0, "3")]);
    begin_segment(&mut log);
    compact(&mut log, NOW.0);
    let emptied = read_all(&log.reader()).unwrap().iter().map(|batch| header(batch).record_count).collect::<Vec<_>>();
    assert_eq!(emptied, [0, 2, 1]);
    // Without the snapshots, the batches alone tell the state of the producers.
    let crashed = sim.fork_after_process_crash();
    for path in [files(&crashed, ".snapshot"), files(&crashed, ".windows")].concat() {
        host::Disk::sim(crashed.clone()).remove_file(&path).unwrap();
    }
    let mut log = open(&crashed, LogConfig::default(), LastShutdown::PowerFailure);
    let outcomes = try_append(&mut log, &[of(1, 2, "2"), of(2, 0, "3"), of(1, 4, "4")]).unwrap();
    let known = |base_offset: i64| AppendOutcome::Duplicate { base_offset: Offset(base_offset), timestamp: NOW };
    assert_eq!(outcomes, [known(2), known(4), AppendOutcome::Appended { base_offset: Offset(7) }]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn lookups_agree_with_the_records_that_are_left(
        turns in vec(vec((0..6u8, 0..50i64, any::<bool>()), 1..4), 1..60),
    ) {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        for turn in &turns {
            let mut builder = BatchBuilder::new(Compression::None);
            for (key, timestamp, has_value) in turn {
                builder.append(Timestamp(*timestamp), Some(&[*key]), has_value.then_some(b"value"), &[]);
            }
            append(&mut log, &[builder.build()]);
        }
        compact(&mut log, NOW.0);
        for log in [&log, &open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure)] {
            let (reader, batches) = (log.reader(), read_all(&log.reader()).unwrap());
            let (times, end) = (record_times(&batches), reader.end().offset);
            for timestamp in 0..52 {
                let wanted = times.iter().find(|(_, time)| time.0 >= timestamp).copied();
                prop_assert_eq!(reader.offset_for_timestamp(Timestamp(timestamp), end).unwrap(), wanted);
            }
            let largest = times.iter().map(|(_, time)| *time).max();
            let wanted = times.iter().find(|(_, time)| Some(*time) == largest).copied();
            prop_assert_eq!(reader.max_timestamp(end).unwrap(), wanted);
            for from in 0..end.0 {
                let wanted = batches.iter().find(|batch| batch.next > from).map(|batch| &batch.bytes);
                let mut bytes = Vec::new();
                read_batch(&reader, Offset(from)).unwrap().unwrap().read_into(&mut bytes).unwrap();
                prop_assert_eq!(wanted, Some(&bytes));
            }
        }
    }
}

/// Readers continue while segments are replaced under them: they see no damage, no old offset after a newer one, and
/// never miss the last record of a key.
#[test]
fn readers_and_appends_continue_while_the_log_is_compacted() {
    const KEYS: i64 = 7;
    let sim = SimDisk::new();
    let log = Mutex::new(create(&sim, small()));
    let lock = || log.lock();
    let (reader, is_done) = (lock().reader(), AtomicBool::new(false));
    let write = |from: i64| {
        for index in from..from + 40 {
            let value = index.to_string();
            append(&mut lock(), &[keyed(Compression::None, &[(&(index % KEYS).to_string(), Some(&value))])]);
        }
        lock().flush().unwrap();
    };
    write(0);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !is_done.load(Ordering::Relaxed) {
                    let end = reader.end().offset.0;
                    let found = records(&reader);
                    // Later records may have replaced all those below the end that the read knew. The next read has
                    // them.
                    if found.last().is_none_or(|(last, ..)| *last < end - 1) {
                        assert!(reader.end().offset.0 > end, "the log ends at {end}, but a read found only {found:?}");
                        continue;
                    }
                    assert!(found.is_sorted_by_key(|(offset, ..)| *offset));
                    for offset in end - KEYS..end {
                        let newest = found.iter().rfind(|(_, key, _)| *key == (offset % KEYS).to_string());
                        assert!(newest.is_some_and(|(newest, ..)| *newest >= offset), "{offset} of {end}: {found:?}");
                    }
                }
            });
        }
        for round in 1..60 {
            write(round * 40);
            let compaction = lock().compaction();
            let (dir, reader) = (std::sync::Arc::clone(lock().dir()), &reader);
            let part = reader
                .dirty_part(dir.checkpoints().compacted_to(NAME).unwrap(), reader.end().offset, &RULES, NOW)
                .unwrap();
            let run =
                CompactionOptions { part, rules: RULES, memory: MEMORY, now: NOW, secret: [9; 16], pace: &|_| Ok(()) };
            compaction.run(&run).unwrap();
        }
        is_done.store(true, Ordering::Relaxed);
    });
    assert!(records(&reader).len() < 100);
}

/// Apache Kafka knows keys by their MD5 hashes, so one of these two removes the other there. Marc Stevens found the
/// pair.
#[test]
fn keys_with_the_same_md5_hash_are_different_keys() {
    const KEYS: [&str; 2] = [
        "TEXTCOLLBYfGiJUETHQ4hAcKSMd5zYpgqf1YRDhkmxHkhPWptrkoyz28wnI9V0aHeAuaKnak",
        "TEXTCOLLBYfGiJUETHQ4hEcKSMd5zYpgqf1YRDhkmxHkhPWptrkoyz28wnI9V0aHeAuaKnak",
    ];
    let mut log = create(&SimDisk::new(), LogConfig::default());
    append(&mut log, &KEYS.map(|key| keyed(Compression::None, &[(key, Some("1")), (key, Some("2"))])));
    begin_segment(&mut log);
    compact(&mut log, NOW.0);
    assert_eq!(records(&log.reader()), [at(1, KEYS[0], Some("2")), at(3, KEYS[1], Some("2"))]);
}

//! Tests the dead letters that are built from a log on a simulated disk.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::TopicConfig;
use coordinator::share_state::SharePartitionKey;
use host::{Clock, Disk, Pool, SimClock, SimDisk};
use metrics::Metrics;
use record::{
    Batch, BatchBuilder, Compression, DecompressionLimits, Header, Offset, PartitionIndex, ProducedBatch,
    ProducerEpoch, ProducerId, Timestamp, TransactionMarker, TransactionResult, Uuid,
};
use replica_runtime::partition::testing::led_alone;
use replica_runtime::partition::{FlushQueue, Partition};
use storage::{AppendOutcomes, Log, LogDir, TransactionEnd};

use super::destination::check_name;
use super::letter_batch::{LetterFormat, build_batch};
use super::*;

const NOW: Timestamp = Timestamp(1_000_000);

/// A dead letter with its headers as `key=value`, without the prefix of the broker's keys.
#[derive(Debug)]
struct Letter {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<String>,
}

fn partition(batches: &[Vec<u8>]) -> Arc<Partition> {
    let (disk, topic) = (Disk::sim(SimDisk::new()), TopicConfig::default());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let log = Log::create(&dir, "jobs-0", Uuid([7; 16]), topic.log_config()).unwrap();
    let metrics = Metrics::new(Clock::sim(SimClock::at(NOW.0)));
    let partition =
        led_alone(0, topic, log, FlushQueue::new(&Arc::new(Pool::inline()), metrics, Partition::FLUSH_STEPS));
    for batch in batches {
        let batch = ProducedBatch::of_broker(&Batch::parse(batch).unwrap());
        partition.append(&[batch], NOW, &mut AppendOutcomes::new()).unwrap();
    }
    partition
}

fn batch(codec: Compression, values: &[&[u8]]) -> Vec<u8> {
    let headers = [Header { key: b"own", value: Some(b"1") }, Header { key: b"__dlq.errors.group", value: Some(b"x") }];
    let mut batch = BatchBuilder::new(codec);
    values.iter().for_each(|value| _ = batch.append(Timestamp(5), Some(b"key"), Some(value), &headers));
    batch.build()
}

fn format(bytes_max: usize) -> LetterFormat {
    let source = ("jobs".into(), PartitionIndex(0));
    LetterFormat { group: "g".into(), source, bytes_max, letters_max: usize::MAX, codec: None, needs_keys: false }
}

/// Returns the letters for the offsets 0 to `last`.
fn letters(source: &Arc<Partition>, last: i64, copies_records: bool, format: &LetterFormat) -> Vec<Letter> {
    let key = SharePartitionKey { group: "g".into(), topic: source.topic_id(), partition: PartitionIndex(0) };
    let range = DeadRange { first: Offset(0), last: Offset(last), delivery_count: 2, cause: DeadLetterCause::Rejected };
    let wanted =
        DeadLetters { key, source: Arc::clone(source), topic: "dlq.t".into(), copies_records, ranges: vec![range] };
    let (mut letters, mut next, mut scratch) = (Vec::new(), Some(Offset(0)), Vec::new());
    while let Some(from) = next {
        let built = build_batch(&wanted, format, from, NOW).unwrap();
        let bytes = built.bytes.unwrap();
        assert!(bytes.len() <= format.bytes_max, "{}", bytes.len());
        for record in Batch::parse(&bytes).unwrap().records(&DecompressionLimits::any_ratio(), &mut scratch).unwrap() {
            let record = record.unwrap();
            assert_eq!(record.timestamp, NOW);
            let text = |header: Header<'_>| String::from_utf8([header.key, b"=", header.value.unwrap()].concat());
            let headers = record.headers.map(|header| text(header).unwrap().replace("__dlq.errors.", "")).collect();
            letters.push(Letter { key: record.key.map(Vec::from), value: record.value.map(Vec::from), headers });
        }
        next = built.next;
    }
    letters
}

/// Returns for each letter its offset, and the size of its value or the reason why it has none.
fn outline(letters: &[Letter]) -> Vec<String> {
    let outline = |letter: &Letter| {
        let header = |key| letter.headers.iter().find_map(|header| header.strip_prefix(key));
        let size = letter.value.as_ref().map_or("-".to_owned(), |value| value.len().to_string());
        format!("{} {}", header("offset=").unwrap(), header("ottla.not.copied=").unwrap_or(&size))
    };
    letters.iter().map(outline).collect()
}

#[test]
fn a_letter_has_the_headers_of_its_record_but_none_that_imitates_the_brokers() {
    let source = partition(&[batch(Compression::Zstd, &[b"value"])]);
    let copy = letters(&source, 0, true, &format(1000)).remove(0);
    assert_eq!((copy.key.unwrap(), copy.value.unwrap()), (b"key".to_vec(), b"value".to_vec()));
    let facts = "topic=jobs,partition=0,offset=0,group=g,delivery.count=2,message=Offset rejected by client.";
    assert_eq!(copy.headers.join(","), format!("own=1,{facts}"));
    let bare = letters(&source, 0, false, &format(1000)).remove(0);
    let checksum = record::dead_letter::job_checksum(Timestamp(5), Some(b"key"), Some(b"value"));
    assert_eq!((bare.key, bare.value), (None, None));
    assert_eq!(bare.headers.join(","), format!("{facts},ottla.checksum={checksum}"));
    let keyed = letters(&source, 0, false, &LetterFormat { needs_keys: true, ..format(1000) }).remove(0);
    assert_eq!(keyed.key.unwrap(), b"g:jobs:0:0");
    assert_eq!(keyed.value, Some(Vec::new()), "compaction would remove a tombstone");
}

#[test]
fn deleted_and_damaged_records_get_letters_without_a_copy_and_markers_get_none() {
    let whole = batch(Compression::Lz4, &[b"a", b"bb", b"ccc", b"dddd"]);
    let pieces = Batch::parse(&whole).unwrap().record_pieces(usize::MAX).unwrap();
    let compacted = record::retain_records(pieces, &[true, false, true, false], None).unwrap();
    let mut damaged = batch(Compression::None, &[b"e"]);
    *damaged.last_mut().unwrap() ^= 1;
    let source = partition(&[batch(Compression::None, &[b"expired"]), compacted, damaged]);
    let marker = TransactionMarker { result: TransactionResult::Abort, coordinator_epoch: 0 };
    let end = TransactionEnd {
        producer_id: ProducerId(1),
        producer_epoch: ProducerEpoch(0),
        marker,
        has_own_epoch: false,
        base_timestamp: Timestamp::NONE,
        seen_end: None,
    };
    source.end_transaction(&end, NOW).unwrap();
    source.advance_start(Offset(1), &source.retention()).unwrap();
    let expected = ["0 deleted", "1 1", "2 deleted", "3 3", "4 deleted", "5 unreadable", "7 deleted"];
    assert_eq!(outline(&letters(&source, 7, true, &format(1 << 20))), expected);
    assert_eq!(outline(&letters(&source, 7, true, &format(800))), expected, "in several batches");
}

#[test]
fn a_record_that_is_too_large_is_compressed_or_left_out() {
    let noise: Vec<u8> = (0..2000_u32).flat_map(|at| record::crc32c(&at.pow(2).to_be_bytes()).to_be_bytes()).collect();
    let source = partition(&[batch(Compression::None, &[b"a", &[0; 50_000], &noise, b"b"])]);
    assert_eq!(outline(&letters(&source, 3, true, &format(2000))), ["0 1", "1 50000", "2 too large", "3 1"]);
    let uncompressed = LetterFormat { codec: Some(Compression::None), ..format(10_000) };
    assert_eq!(outline(&letters(&source, 3, true, &uncompressed)), ["0 1", "1 too large", "2 8000", "3 1"]);
}

#[test]
fn an_internal_topic_gets_no_letters_whatever_the_prefix() {
    assert!(matches!(check_name("__consumer_offsets", ""), Err(DeadLetterError::ReservedName)));
    assert!(matches!(check_name("orders", "dlq."), Err(DeadLetterError::Prefix(_))));
    assert!(check_name("orders", "").is_ok() && check_name("dlq.orders", "dlq.").is_ok());
}

//! Tests of retention by age and by size: the broker stops serving expired records and deletes their files, and keeps
//! all others.

use std::fs;
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::{Broker, unique};
use kafka_protocol::messages::IncrementalAlterConfigsRequest;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::protocol::StrBytes;

/// Options with which the broker applies retention ten times a second.
const EAGER: &[&str] = &[
    "--set",
    "log.initial.task.delay.ms=0",
    "--set",
    "log.retention.check.interval.ms=100",
    "--set",
    "log.segment.delete.delay.ms=0",
];

const HOUR_MS: i64 = 60 * 60 * 1000;
const DAY_MS: i64 = 24 * HOUR_MS;

fn now_ms() -> i64 {
    i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap()
}

fn large_batch() -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of(vec![b'x'; 400_000])])
}

/// Returns a small batch whose timestamp is `age_ms` milliseconds before now.
fn aged_batch(age_ms: i64) -> Vec<u8> {
    batch::at(now_ms() - age_ms, &small_batch())
}

fn small_batch() -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of("a small record")])
}

/// Waits until retention has moved the log start offset of a topic's partition 0 to at least `offset`, and returns the
/// log start offset.
fn await_start(connection: &mut Connection, topic: &str, offset: i64) -> i64 {
    testkit::wait_for_ok(|| {
        let start = connection.earliest_offset(topic, 0).unwrap();
        if start >= offset {
            return Ok(start);
        }
        Err(format!("the log start offset of {topic} is {start}, expected at least {offset}"))
    })
}

/// Waits until the broker has applied retention to all topics at least once since the call. For this, the function
/// produces expired records to a topic of its own until they are deleted.
fn await_check(connection: &mut Connection) {
    let topic = unique("expiring");
    connection.create_topic_with(&topic, 1, &[("retention.ms", "1")]);
    // The check that deletes the first record may not have reached the other topics yet. The next one starts after it,
    // so it has.
    for offset in 0..2 {
        assert_eq!(connection.produce(&topic, 0, aged_batch(DAY_MS)), Ok(offset));
        await_start(connection, &topic, offset + 1);
    }
}

fn segments(broker: &Broker, topic: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(broker.data_dir().join(format!("{topic}-0"))).unwrap();
    let logs = entries.map(|entry| entry.unwrap().path()).filter(|path| path.to_string_lossy().contains(".log"));
    let mut logs: Vec<_> = logs.collect();
    logs.sort();
    logs
}

/// Retention keeps old records while their segment has a recent record, as Apache Kafka does. Mirrored clusters and
/// imported history have old timestamps.
#[test]
fn old_records_stay_while_their_segment_has_a_recent_record() {
    let mut broker = Broker::own(EAGER);
    let mut connection = Connection::open(&broker);
    let topic = unique("history");
    let (week, year) = ((7 * DAY_MS).to_string(), (365 * DAY_MS).to_string());
    // With a limit from the start, a check could find only old records and delete the whole segment.
    connection.create_topic_with(&topic, 1, &[("retention.ms", "-1"), ("segment.ms", &year)]);
    for hour in 0..=720 {
        assert_eq!(connection.produce(&topic, 0, aged_batch((720 - hour) * HOUR_MS)), Ok(hour));
    }
    set_retention_ms(&mut connection, &topic, &week);
    await_check(&mut connection);
    assert_eq!(connection.earliest_offset(&topic, 0), Ok(0));
    broker.stop();
    broker.start_again();
    let mut connection = Connection::open(&broker);
    await_check(&mut connection);
    let all = connection.fetch(&topic, 0, 0, 1 << 20);
    assert_eq!((all.error.as_str(), batch::split(&all.records).len()), ("None", 721));
}

/// Creates a topic with `old` expired records and a later one whose timestamp is in the future, so that retention must
/// not delete their common segment. Retention is switched on at the end, with a limit of 300 ms. Returns the topic's
/// name.
fn aging_topic(connection: &mut Connection, name: &str, old: i64) -> String {
    let topic = unique(name);
    connection.create_topic_with(&topic, 1, &[("retention.ms", "-1")]);
    for offset in 0..old {
        assert_eq!(connection.produce(&topic, 0, aged_batch(2 * DAY_MS)), Ok(offset));
    }
    assert_eq!(connection.produce(&topic, 0, aged_batch(-HOUR_MS / 2)), Ok(old));
    set_retention_ms(connection, &topic, "300");
    topic
}

fn set_retention_ms(connection: &mut Connection, topic: &str, value: &str) {
    let text = |text: &str| StrBytes::from_string(text.to_owned());
    let config = AlterableConfig::default().with_name(text("retention.ms")).with_value(Some(text(value)));
    let resource = AlterConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name(text(topic))
        .with_configs(vec![config]);
    let response = connection.call(1, &IncrementalAlterConfigsRequest::default().with_resources(vec![resource]));
    assert_eq!(response.responses[0].error_code, 0);
}

#[test]
fn expired_records_inside_a_segment_are_out_of_range() {
    let broker = Broker::own(EAGER);
    let mut connection = Connection::open(&broker);
    let topic = aging_topic(&mut connection, "by-age", 5);
    assert_eq!(await_start(&mut connection, &topic, 5), 5);
    assert_eq!(connection.fetch(&topic, 0, 4, 1 << 20).error, "OffsetOutOfRange");
    let left = connection.fetch(&topic, 0, 5, 1 << 20);
    assert_eq!((left.error.as_str(), left.high_watermark), ("None", 6));
    assert_eq!(batch::split(&left.records).len(), 1);
    assert_eq!(
        segments(&broker, &topic).len(),
        1,
        "the segment must stay, because it has a record that has not expired"
    );
}

/// Retention deletes records without timestamps, and they do not keep later records. Old versions of Sarama and
/// producers before Kafka 0.10 send such records.
#[test]
fn records_without_timestamps_expire_and_do_not_keep_later_ones() {
    let broker = Broker::own(EAGER);
    let mut connection = Connection::open(&broker);
    let topic = unique("untimed");
    connection.create_topic_with(&topic, 1, &[("retention.ms", "1")]);
    assert_eq!(connection.produce(&topic, 0, batch::at(-1, &small_batch())), Ok(0));
    await_start(&mut connection, &topic, 1);
    assert_eq!(connection.produce(&topic, 0, batch::at(-1, &small_batch())), Ok(1));
    assert_eq!(connection.produce(&topic, 0, aged_batch(DAY_MS)), Ok(2));
    await_start(&mut connection, &topic, 3);
}

#[test]
fn segments_beyond_the_size_limit_are_deleted() {
    let broker = Broker::own(EAGER);
    let mut connection = Connection::open(&broker);
    let topic = unique("by-size");
    connection.create_topic_with(&topic, 1, &[("segment.bytes", "1048576"), ("retention.bytes", "2000000")]);
    (0..20).for_each(|offset| assert_eq!(connection.produce(&topic, 0, large_batch()), Ok(offset)));
    // A segment has two batches, and the last three segments are the fewest that reach the limit.
    let start = await_start(&mut connection, &topic, 14);
    assert_eq!(start, 14);
    assert_eq!(connection.fetch(&topic, 0, 0, 1 << 20).error, "OffsetOutOfRange");
    assert_eq!(connection.fetch(&topic, 0, start, 1 << 20).error, "None");
    assert_eventually!(
        segments(&broker, &topic).len() <= 4,
        "expected at most four segments, got {:?}",
        segments(&broker, &topic)
    );
}

/// The log start offset that retention has set is still there after `kill -9`. The broker stores a log start offset on
/// disk before clients see it, so expired records never come back after a crash.
#[test]
fn the_log_start_offset_survives_kill_9() {
    let mut broker = Broker::own(EAGER);
    let mut connection = Connection::open(&broker);
    let topic = aging_topic(&mut connection, "kept-start", 1);
    await_start(&mut connection, &topic, 1);
    broker.kill();
    // The restarted broker does not apply retention.
    let never = ["--set", "log.initial.task.delay.ms=3600000"].map(str::to_owned);
    broker.set_options(never.to_vec());
    broker.start_again();
    assert_eq!(Connection::open(&broker).earliest_offset(&topic, 0), Ok(1));
}

#[test]
fn a_topic_without_the_delete_policy_keeps_its_records() {
    let broker = Broker::own(EAGER);
    let mut connection = Connection::open(&broker);
    let (kept, expiring) = (unique("kept"), unique("expiring"));
    connection.create_topic_with(&kept, 1, &[("cleanup.policy", ""), ("retention.ms", "1")]);
    connection.create_topic_with(&expiring, 1, &[("retention.ms", "1")]);
    for topic in [&kept, &expiring] {
        assert_eq!(connection.produce(topic, 0, aged_batch(DAY_MS)), Ok(0));
    }
    await_start(&mut connection, &expiring, 1);
    assert_eq!(connection.earliest_offset(&kept, 0), Ok(0));
}

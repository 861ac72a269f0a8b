//! Tests of the page cache figures that the broker reports as metrics and to the command line: how much of a log is in
//! the page cache, and how much had to be read from the disk.

use std::fs::{self, File};

use bytes::Bytes;
use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, BrokerPlacement, unique};
use kafka_protocol::messages::DescribeLogDirsRequest;
use rustix::fs::{Advice, fadvise};
use serde_json::Value;

use super::http::{address_in, get};
use super::prometheus_format::Exposition;
use crate::cli::ottla;

/// The topic config with the smallest allowed segment size, so that the log has several segments.
const SEGMENT_BYTES: (&str, &str) = ("segment.bytes", "1048576");
const BATCHES: usize = 16;
const VALUE_BYTES: usize = 300_000;

/// Removes all files of a partition from the page cache, so that the next reads need the disk.
pub fn evict(broker: &Broker, topic: &str, partition: i32) {
    let dir = broker.data_dir().join(format!("{topic}-{partition}"));
    for entry in fs::read_dir(dir).unwrap() {
        let file = File::open(entry.unwrap().path()).unwrap();
        // The kernel evicts only pages that are already on disk.
        file.sync_all().unwrap();
        fadvise(&file, 0, None, Advice::DontNeed).unwrap();
    }
}

/// The metrics of partition 0 of a topic, from one response of the broker's metrics endpoint.
struct Partition<'t> {
    scraped: Exposition,
    topic: &'t str,
}

impl Partition<'_> {
    fn value(&self, name: &str) -> Option<f64> {
        let labels = [("topic", self.topic), ("partition", "0")];
        self.scraped.value(&format!("ottla_partition_{name}"), &labels)
    }

    fn known(&self, name: &str) -> f64 {
        self.value(name).unwrap_or_else(|| panic!("the metric {name} is missing"))
    }
}

fn filled(connection: &mut Connection) -> String {
    let topic = unique("cached");
    connection.create_topic_with(&topic, 1, &[SEGMENT_BYTES]);
    let batch = batch::encode(Identity::NONE, &[Record::of(vec![b'x'; VALUE_BYTES])]);
    (0..BATCHES).for_each(|offset| assert_eq!(connection.produce(&topic, 0, batch.clone()), Ok(offset as i64)));
    topic
}

#[test]
fn cache_figures_follow_eviction_and_reads() {
    // /tmp may be a tmpfs, whose pages can't be evicted.
    let data = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let place = BrokerPlacement { log_dirs: vec![data.path().to_owned()], network: None };
    let broker = Broker::own_at(place, &["--metrics", "127.0.0.1:0"]);
    let address = address_in(&broker.stderr()).unwrap();
    let mut connection = Connection::open(&broker);
    let topic = filled(&mut connection);
    let scrape = || Partition { scraped: Exposition::parse(&get(&address, "/metrics").1), topic: &topic };
    let described = || -> Value {
        let output = output_of(&mut ottla(&broker, &["topic", "describe", &topic, "--cache", "--json"]), b"");
        serde_json::from_slice::<Value>(&output).unwrap()["partitions"][0]["log"].clone()
    };

    let hot = connection.fetch_all(&topic, 0);
    let before = scrape();
    let size = before.known("log_size_bytes");
    assert!(before.known("segments") > 2.0);
    if before.value("cached_bytes").is_none() {
        testkit::cannot_run("this system does not report which pages are in the page cache");
    }
    assert_eq!(before.known("cached_bytes"), size, "a log that was just written must be in the page cache");
    assert_eq!(before.known("cold_bytes_total"), 0.0);
    assert_eq!(before.scraped.value("ottla_topic_cached_bytes", &[("topic", &topic)]), Some(size));
    let reported = described();
    assert_eq!((&reported["cached_percent"], &reported["hit_percent"]), (&100.0.into(), &100.0.into()), "{reported}");
    assert_eq!((&reported["hot_from"], &reported["from_disk"]), (&0.into(), &0.into()), "{reported}");

    evict(&broker, &topic, 0);
    let evicted = scrape();
    assert_eq!(evicted.known("cached_bytes"), 0.0, "a scrape must not read the log into the page cache");
    assert_eq!(described()["hot_from"], BATCHES);

    assert!(connection.fetch_all(&topic, 0) == hot, "records read from the disk must be the same");
    let read = scrape();
    assert_eq!(read.known("cached_bytes"), size, "a log that was just read must be in the page cache");
    let cold = read.known("cold_bytes_total");
    // The kernel reads ahead, and pages that it has already read count as cached. So the exact number depends on the
    // disk.
    assert!(cold > 0.0 && cold <= size, "expected between 1 and {size} bytes from the disk, got {cold}");
    assert!(read.scraped.sum("ottla_loop_cold_bytes_total") <= cold, "the event loops count only a part");
    let reported = described();
    let percent = reported["hit_percent"].as_f64().unwrap();
    let out = read.known("bytes_out_total");
    assert!((percent - 100.0 * (out - cold) / out).abs() < 1e-6, "{reported}");
    assert_eq!((&reported["from_disk"], &reported["hot_from"]), (&(cold as u64).into(), &0.into()));

    connection.fetch_all(&topic, 0);
    assert_eq!(scrape().known("cold_bytes_total"), cold, "the second fetch must read nothing from the disk");
}

#[test]
fn a_response_covers_a_limited_number_of_segments_and_the_command_line_repeats_the_request() {
    const SEGMENTS_MAX: usize = 1024;
    const PARTITIONS: usize = SEGMENTS_MAX + 6;
    let broker = Broker::own(&[]);
    let mut connection = Connection::open(&broker);
    let topic = unique("many");
    connection.create_topic(&topic, PARTITIONS as i32);
    // The request has a tagged field of ours with the value true. In the response, each partition has one with four
    // numbers, whose first one is -1 if the cached bytes are unknown.
    let request = DescribeLogDirsRequest::default().with_topics(None);
    let request = request.with_unknown_tagged_fields([(20_000, Bytes::from_static(&[1]))].into());
    let response = connection.call(4, &request);
    let partitions = response.results.iter().flat_map(|dir| &dir.topics).flat_map(|topic| &topic.partitions);
    let cached = partitions.map(|partition| partition.unknown_tagged_fields[&20_000].first_chunk().copied());
    let cached: Vec<i64> =
        cached.map(|cached| i64::from_be_bytes(cached.expect("the tag holds four numbers"))).collect();
    let known = cached.iter().filter(|bytes| **bytes >= 0).count();
    assert!(
        cached.len() >= PARTITIONS && known == SEGMENTS_MAX,
        "expected {SEGMENTS_MAX} known partitions, got {known} of {}",
        cached.len()
    );

    let output = output_of(&mut ottla(&broker, &["topic", "describe", &topic, "--cache", "--json"]), b"");
    let described: Value = serde_json::from_slice(&output).unwrap();
    let logs: Vec<&Value> = described["partitions"].as_array().unwrap().iter().map(|one| &one["log"]).collect();
    assert_eq!(logs.iter().filter(|log| log["hot_from"] == 0).count(), PARTITIONS);
}

#[test]
fn the_command_line_prints_one_line_for_each_partition() {
    let broker = Broker::start();
    let mut connection = Connection::open(&broker);
    let topic = unique("shown");
    connection.create_topic(&topic, 2);
    connection.produce(&topic, 1, super::small_batch()).unwrap();
    let output = output_of(&mut ottla(&broker, &["topic", "describe", &topic, "--cache"]), b"");
    let output = String::from_utf8(output).unwrap();
    let table: Vec<Vec<&str>> =
        output.lines().skip_while(|line| !line.contains("HOT FROM")).map(|line| line.split("  ").collect()).collect();
    let cells = |line: usize| -> Vec<&str> {
        table[line].iter().map(|cell| cell.trim()).filter(|cell| !cell.is_empty()).collect()
    };
    assert_eq!(cells(0), ["PARTITION", "SIZE", "CACHED", "CACHED %", "FETCHED", "FROM DISK", "HIT %", "HOT FROM"]);
    let (empty, one) = (cells(1), cells(2));
    assert_eq!((empty[..2].to_vec(), one[0], one.len()), (vec!["0", "0 B"], "1", 8), "{output}");
    if broker.is_ours() {
        assert_eq!(empty[4..7], ["0 B", "0 B", "-"], "{output}");
    } else {
        assert!(one[2..].iter().all(|cell| *cell == "-") && output.contains("unknown, because"), "{output}");
    }
}

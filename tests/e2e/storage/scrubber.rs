//! Tests that damage in old segments is found, and repaired if another node has the records.

mod all_replicas;
mod copies;
mod last_batch;
mod missing_segments;
mod queues;
mod readers;
pub(super) mod removed_files;
mod salvage;

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::run;
use harness::{Broker, ottla_binary, unique};
use ottla_client::{ProducerRecord, TransactionConfig};

use crate::client_library::{block_on, connect};
use crate::operations::links;
use crate::operations::{http, prometheus_format::Exposition};
use crate::replication::{self, Nodes};

/// The settings of a broker that checks all old segments several times a second, as soon as they are on disk.
const SCRUBBING: [&str; 4] = [
    "ottla.scrub.interval.ms=300",
    "log.initial.task.delay.ms=0",
    "log.flush.offset.checkpoint.interval.ms=50",
    "log.cleaner.backoff.ms=50",
];

/// The number of batches of about 100 KB in each topic, so that it has two old segments.
const BATCHES: usize = 25;
const KEYS: usize = 100;

/// Returns the options of `ottla serve` with these settings.
fn options<'s>(settings: impl IntoIterator<Item = &'s &'s str>) -> Vec<&'s str> {
    settings.into_iter().flat_map(|setting| ["--set", setting]).collect()
}

/// Returns a batch of about 100 KB with a value for each key. The first batch has other keys than the rest, so that
/// compaction keeps it.
fn large(number: usize) -> Vec<u8> {
    let record = |key: usize| Record {
        key: Some(format!("{key} {}", number == 0).into()),
        ..Record::of(format!("{key} in batch {number} {}", "x".repeat(1000)))
    };
    batch::encode(Identity::NONE, &(0..KEYS).map(record).collect::<Vec<_>>())
}

fn write(connection: &mut Connection, topic: &str) {
    (0..BATCHES).for_each(|number| _ = connection.produce(topic, 0, large(number)).unwrap());
}

fn first_segment(node: &Broker, topic: &str) -> PathBuf {
    node.data_dir().join(format!("{topic}-0/00000000000000000000.log"))
}

/// Flips a bit in a record of a topic's first batch.
fn flip(node: &Broker, topic: &str) {
    let (file, mut byte) = (File::options().read(true).write(true).open(first_segment(node, topic)).unwrap(), [0]);
    file.read_exact_at(&mut byte, 1_000).unwrap();
    file.write_all_at(&[byte[0] ^ 4], 1_000).unwrap();
}

/// Waits until `is_reached` returns `true`.
#[track_caller]
fn until(what: &str, mut is_reached: impl FnMut() -> bool) {
    assert_eventually!(is_reached(), "{what}");
}

/// Returns whether the broker has logged a line with all these words.
fn has_logged(node: &Broker, words: &[&str]) -> bool {
    node.stderr().lines().any(|line| words.iter().all(|word| line.contains(word)))
}

/// Writes transactions of about 100 KB. Every second one is aborted.
fn write_transactions(nodes: &Nodes, topic: &str) {
    block_on(async {
        let client = connect(&nodes.addresses()).await;
        let mut writer = client.transactional_producer("writer", TransactionConfig::default()).await.unwrap();
        for number in 0..BATCHES {
            let (transaction, value) = (writer.begin().await.unwrap(), format!("{number} {}", "x".repeat(1000)));
            for _ in 0..KEYS {
                transaction.send(ProducerRecord::to(topic).value(value.as_bytes())).await.unwrap();
            }
            if number % 2 == 0 { transaction.commit().await.unwrap() } else { transaction.abort().await.unwrap() }
        }
    });
}

/// A bit flips on the disk of the leader, and the same one on that of a follower. The third node has the records.
#[test(long)]
fn a_damaged_segment_is_repaired_from_another_node_while_clients_continue() {
    let options = options(replication::SETTINGS.iter().chain(&SCRUBBING));
    let first = Broker::own(&options);
    let address = first.bootstrap().to_owned();
    let joining = [&options[..], &["--join", &address]].concat();
    let mut nodes = Nodes::of(vec![first]);
    (0..2).for_each(|_| nodes.add(Broker::own(&joining)));
    let create = |name: &str| nodes.create(name, &["--partitions", "1", "--config", "segment.bytes=1048576"]);
    let (plain, transactional) = (create("plain"), create("tx"));
    let leader_of = |topic: &str| nodes.partitions(topic)[0].leader;
    write(&mut Connection::open(nodes.node(leader_of(&plain))), &plain);
    write_transactions(&nodes, &transactional);

    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        // The clients work with the end of the log that is damaged at its start.
        let clients = scope.spawn(|| {
            let mut connection = Connection::open(nodes.node(leader_of(&plain)));
            while !is_over.load(Relaxed) {
                let batch = batch::encode(Identity::NONE, &[Record::of("at the end")]);
                let offset = connection.produce(&plain, 0, batch).unwrap();
                let fetched = connection.fetch(&plain, 0, offset, 1 << 20);
                assert_eq!((&*fetched.error, batch::base_offset(&fetched.records)), ("None", offset));
            }
        });
        for topic in [&plain, &transactional] {
            let leader = leader_of(topic);
            let damaged = [leader, nodes.others(leader)[0]];
            let before = damaged.map(|id| fs::read(first_segment(nodes.node(id), topic)).unwrap());
            damaged.iter().for_each(|id| flip(nodes.node(*id), topic));
            for (id, before) in damaged.into_iter().zip(before) {
                let node = nodes.node(id);
                until("the segment is repaired", || has_logged(node, &["a damaged segment was repaired", topic]));
                assert!(has_logged(node, &["ERROR", "the disk has damaged a segment", topic, "offsets"]));
                assert!(fs::read(first_segment(node, topic)).unwrap() == before, "{topic} on node {id}");
                let kept = node.data_dir().join(format!("quarantine/{topic}-0/00000000000000000000.log"));
                assert!(fs::read(kept).unwrap() != before, "the damaged file is kept");
            }
        }
        is_over.store(true, Relaxed);
        clients.join().unwrap();
    });
    for topic in [&plain, &transactional] {
        let records = |id| {
            let batches = Connection::open(nodes.node(id)).fetch_all(topic, 0);
            batch::split(&batches).into_iter().flat_map(batch::decode).collect::<Vec<_>>()
        };
        // Followers learn a little later that the last records are committed.
        until("all nodes serve the same records", || {
            let [one, two, three] = [1, 2, 3].map(records);
            one.len() >= KEYS && one == two && two == three
        });
    }
}

#[test]
fn damage_without_another_replica_is_reported_and_everything_else_served() {
    let (mut broker, address) = http::observed(&options(&SCRUBBING));
    let (topic, mut connection) = (unique("alone"), Connection::open(&broker));
    connection.create_topic_with(&topic, 1, &[("segment.bytes", "1048576")]);
    write(&mut connection, &topic);
    flip(&broker, &topic);
    let gauge = |address: &str| {
        Exposition::parse(&http::get(address, "/metrics").1).value("ottla_damaged_segments", &[]).unwrap()
    };
    until("the damage is found", || gauge(&address) == 1.0);
    until("the damage is logged", || has_logged(&broker, &["ERROR", &topic, "ottla topic salvage"]));
    assert!(has_logged(&broker, &["ERROR", &topic, "offsets=\"0 to 99\""]));
    let check = |connection: &mut Connection| {
        assert_eq!(connection.fetch(&topic, 0, 50, 1 << 20).error, "CorruptMessage");
        for number in 1..BATCHES {
            let (offset, wanted) = ((number * KEYS) as i64, large(number));
            let fetched = connection.fetch(&topic, 0, offset, 1);
            assert_eq!((&*fetched.error, fetched.records.len()), ("None", wanted.len()));
            assert_eq!(batch::base_offset(batch::split(&fetched.records)[0]), offset);
        }
    };
    check(&mut connection);
    let data = broker.data_dir();
    assert!(broker.stop().success());
    let doctor = run(
        std::process::Command::new(ottla_binary()).args(["doctor", "--listen", "127.0.0.1:0", "--data"]).arg(data),
        b"",
    );
    let findings = String::from_utf8(doctor.stdout).unwrap();
    assert!(findings.contains("WARN  damage: ") && findings.contains(&topic), "{findings}");
    broker.start_again();
    check(&mut Connection::open(&broker));
}

#[test]
fn a_damaged_segment_expires_only_when_its_file_is_old_too() {
    let mut broker = Broker::own(&options(&["log.initial.task.delay.ms=0", "log.retention.check.interval.ms=50"]));
    let is_deleted = |broker: &Broker, topic, offset| {
        Connection::open(broker).fetch(topic, 0, offset, 1).error == "OffsetOutOfRange"
    };
    links::on(&broker, "topic create damaged -c segment.bytes=1048576");
    links::on(&broker, "topic create expiring -c retention.ms=1");
    (0..2).for_each(|_| links::write(&broker, "damaged", &"x".repeat(700_000)));
    broker.kill();
    let path = broker.partition_dir("damaged", 0).join(format!("{:020}.log", 0));
    let file = File::options().write(true).open(path).unwrap();
    file.set_len(1000).unwrap();
    broker.start_again();
    // The second expiry shows that a whole round of the retention has passed.
    for offset in 0..2 {
        links::write(&broker, "expiring", "x");
        until("the retention has run", || is_deleted(&broker, "expiring", offset));
    }
    assert_eq!(Connection::open(&broker).fetch("damaged", 0, 0, 1).error, "CorruptMessage");
    file.set_modified(std::time::UNIX_EPOCH).unwrap();
    until("the segment expires", || is_deleted(&broker, "damaged", 0));
}

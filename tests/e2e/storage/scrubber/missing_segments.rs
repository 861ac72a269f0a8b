//! Segments whose files are gone.

use std::fs;

use harness::Broker;
use harness::batch::Record;
use harness::calls::{FETCH, fetch_request};
use harness::connection::Connection;
use wire::ErrorCode;

use super::last_batch::checked;
use super::{SCRUBBING, has_logged, options, until};
use crate::cluster::ended;
use crate::operations::links::{on, salvage, write};
use crate::replication::Nodes;
use crate::transactions::writer::Writer;

/// Creates a topic with three segments. The second one begins at offset 3, and aborts a transaction of the first one.
fn filled(nodes: &Nodes) -> String {
    let topic = nodes.create("missing", &["--partitions", "1", "--config", "segment.bytes=1048576"]);
    let mut writer = Writer::start(nodes.node(1), &topic, 600_000);
    let large = [Record::of("x".repeat(600_000))];
    writer.write(&topic, 0, &[Record::of("first")]);
    writer.commit();
    (0..2).for_each(|_| _ = writer.write(&topic, 0, &large));
    writer.abort();
    writer.write(&topic, 0, &[Record::of("middle")]);
    writer.write(&topic, 0, &large);
    writer.commit();
    until("the markers are written", || committed(nodes.node(1), &topic) == [0, 5, 6]);
    topic
}

/// Removes the files of the segment at `base` whose names end with `suffix`.
fn remove(node: &Broker, topic: &str, base: i64, suffix: &str) {
    let dir = node.partition_dir(topic, 0);
    let names = fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let chosen: Vec<_> =
        names.filter(|name| name.starts_with(&format!("{base:020}.")) && name.ends_with(suffix)).collect();
    assert!(!chosen.is_empty());
    chosen.iter().for_each(|name| fs::remove_file(dir.join(name)).unwrap());
}

fn committed(node: &Broker, topic: &str) -> Vec<i64> {
    on(node, &format!("consume {topic} --read-committed")).iter().map(|one| one["offset"].as_i64().unwrap()).collect()
}

/// Returns the producer for whose transaction the salvage of `topic` demands a result.
fn undecided_producer(node: &Broker, topic: &str) -> i64 {
    let lines = on(node, &format!("topic salvage {topic} --dry-run"));
    let producer = lines.iter().find(|line| line["result"] == "unknown").unwrap()["producer_id"].as_i64().unwrap();
    let (status, said) = ended(node, &["topic", "salvage", topic, "--yes"]);
    assert!(status == Some(1) && said.contains(&format!("--commit {producer} or --abort {producer}")), "{said}");
    producer
}

#[test]
fn an_only_replica_serves_the_rest_and_reports_the_loss_until_the_operator_accepts_it() {
    let mut nodes = Nodes::of(vec![Broker::own(&options(&SCRUBBING))]);
    let topics = [(); 2].map(|()| filled(&nodes));
    let node = nodes.node_mut(1);
    node.stop();
    topics.iter().zip([".log", ""]).for_each(|(topic, suffix)| remove(node, topic, 3, suffix));
    for _ in 0..2 {
        node.start_again();
        assert!(checked(node).contains("2 damaged segments"));
        for topic in &topics {
            assert_eq!(Connection::open(node).fetch(topic, 0, 3, 1 << 20).error, "CorruptMessage");
            assert_eq!(Connection::open(node).fetch(topic, 0, 6, 1 << 20).error, "None");
            let response =
                Connection::open(node).call(FETCH, &fetch_request(topic, 0, 2, 1 << 20).with_isolation_level(1));
            assert_eq!(response.responses[0].partitions[0].error_code, ErrorCode::CORRUPT_MESSAGE.0);
        }
        node.stop();
    }
    node.start_again();
    salvage(node, &topics[0]);
    // The index of aborted transactions is gone too.
    salvage(node, &format!("{} --abort {}", topics[1], undecided_producer(node, &topics[1])));
    assert!(topics.iter().all(|topic| has_logged(node, &["given up", topic, "3 to 5"])));
    node.kill();
    node.start_again();
    topics.iter().for_each(|topic| assert_eq!(committed(node, topic), [0, 6]));
    assert!(!checked(node).contains("damaged segment"));
}

#[test(slow)]
fn a_leader_and_a_follower_get_a_removed_segment_back_with_its_transactions() {
    let mut nodes = Nodes::of(vec![Broker::own(&options(&SCRUBBING))]);
    let topics = [(); 5].map(|()| filled(&nodes));
    nodes.add(Broker::own(&[&options(&SCRUBBING)[..], &["--join", &nodes.addresses()]].concat()));
    topics.iter().for_each(|topic| drop(on(nodes.node(1), &format!("topic replicas 2 {topic}"))));
    // The node that stops last leads first.
    for (id, own) in [2, 1].into_iter().zip(topics.chunks(2)) {
        nodes.node_mut(id).stop();
        [(&own[0], 3), (&own[1], 0), (&topics[4], 0)]
            .iter()
            .for_each(|(topic, base)| remove(nodes.node(id), topic, *base, ""));
    }
    nodes.start_together(None);
    topics.iter().for_each(|topic| nodes.until_in_sync(topic));
    // No replica has these.
    on(nodes.running(), &format!("topic delete-records {} --partition 0 --before 3 --yes", topics[4]));
    until("the leader is repaired", || !checked(nodes.running()).contains("damaged segment"));
    for topic in &topics[..4] {
        nodes.assert_equal_logs(topic);
        assert_eq!(committed(nodes.running(), topic), [0, 5, 6]);
    }
}

#[test(slow)]
fn a_new_replica_copies_a_gap_only_with_the_markers_of_its_repair() {
    let mut nodes = Nodes::of(vec![Broker::own(&options(&SCRUBBING))]);
    let topic = filled(&nodes);
    nodes.node_mut(1).stop();
    remove(nodes.node(1), &topic, 3, "");
    nodes.node_mut(1).start_again();
    nodes.add(Broker::own(&[&options(&SCRUBBING)[..], &["--join", &nodes.addresses()]].concat()));
    on(nodes.node(1), &format!("topic replicas 2 {topic} --no-wait"));
    until("the follower stops", || has_logged(nodes.node(2), &[&topic, "CORRUPT_MESSAGE"]));
    salvage(nodes.node(1), &format!("{topic} --abort {}", undecided_producer(nodes.node(1), &topic)));
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
}

#[test]
fn a_read_reports_a_segment_that_was_shortened_while_the_broker_runs() {
    for len in [0, 300_000] {
        let nodes = Nodes::of(vec![Broker::own(&options(&["ottla.scrub.interval.ms=600000"]))]);
        let (topic, node) = (filled(&nodes), nodes.node(1));
        let segment = node.partition_dir(&topic, 0).join(format!("{:020}.log", 3));
        fs::File::options().write(true).open(segment).unwrap().set_len(len).unwrap();
        let response = Connection::open(node).call(FETCH, &fetch_request(&topic, 0, 3, 1 << 20));
        assert_ne!(response.responses[0].partitions[0].error_code, 0);
        until("the damage is found", || checked(node).contains("1 damaged segment"));
    }
}

#[test]
fn a_read_reports_a_shortened_segment_although_another_one_is_damaged() {
    let nodes = Nodes::of(vec![Broker::own(&options(&["ottla.scrub.interval.ms=600000"]))]);
    let node = nodes.node(1);
    let topic = nodes.create("short", &["--partitions", "1", "--config", "segment.bytes=1048576"]);
    (0..3).for_each(|_| write(node, &topic, &"x".repeat(600_000)));
    for (base, finding) in [(0, "1 damaged segment"), (1, "2 damaged segments")] {
        let segment = node.partition_dir(&topic, 0).join(format!("{base:020}.log"));
        fs::File::options().write(true).open(segment).unwrap().set_len(300_000).unwrap();
        until("the damage is found", || {
            let response = Connection::open(node).call(FETCH, &fetch_request(&topic, 0, base, 1 << 20));
            assert_ne!(response.responses[0].partitions[0].error_code, 0);
            checked(node).contains(finding)
        });
    }
}

#[test]
fn a_read_reports_a_shortened_segment_behind_a_removed_one() {
    let mut node = Broker::own(&options(&["ottla.scrub.interval.ms=600000"]));
    on(&node, "topic create short -c segment.bytes=1048576");
    (0..4).for_each(|_| write(&node, "short", &"x".repeat(600_000)));
    node.stop();
    remove(&node, "short", 1, "");
    node.start_again();
    until("the gap is found", || checked(&node).contains("1 damaged segment"));
    let segment = node.partition_dir("short", 0).join(format!("{:020}.log", 2));
    fs::File::options().write(true).open(segment).unwrap().set_len(300_000).unwrap();
    until("the damage is found", || {
        let response = Connection::open(&node).call(FETCH, &fetch_request("short", 0, 2, 1 << 20));
        assert_ne!(response.responses[0].partitions[0].error_code, 0);
        checked(&node).contains("2 damaged segments")
    });
}

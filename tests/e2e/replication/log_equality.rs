//! Tests that all replicas of a partition have the same log.

mod returning_replicas;

use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::Connection;
use harness::signal;
use rustix::process::Signal;

use super::{Nodes, log_bytes};

/// The smallest segments that Kafka allows, so that a test writes several of them.
const SMALL_SEGMENTS: &str = "segment.bytes=1048576";

/// Returns a batch of about 100 KB.
fn large(number: u32) -> Vec<u8> {
    let record = |nth: u32| Record::of(format!("{number} {nth} ").repeat(100));
    batch::encode(Identity::NONE, &(0..100).map(record).collect::<Vec<_>>())
}

#[test(long)]
fn acknowledged_records_are_on_all_nodes_byte_for_byte() {
    let nodes = Nodes::start(3);
    let topic = nodes.create("copied", &["--partitions", "3", "--config", SMALL_SEGMENTS]);
    for partition in nodes.partitions(&topic) {
        assert_eq!(partition.replicas.len(), 3);
        let mut leader = Connection::open(nodes.node(partition.leader));
        for number in 0..25 {
            leader.produce(&topic, partition.index, large(number)).unwrap();
        }
    }
    let lines: String = (0..5_000).map(|line| format!("line {line}\n")).collect();
    for codec in ["gzip", "snappy", "lz4", "zstd"] {
        nodes.ottla(&["produce", &topic, "--compression", codec], &lines);
    }
    nodes.assert_equal_logs(&topic);
}

/// The node misses records, a deletion that takes all that it has, and the records after that.
#[test]
fn a_node_that_was_away_catches_up() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("missed", &["--partitions", "1", "--config", SMALL_SEGMENTS]);
    let leader = nodes.partitions(&topic)[0].leader;
    let away = nodes.others(leader)[0];
    let mut connection = Connection::open(nodes.node(leader));
    let mut write = |count: u32| (0..count).map(|n| connection.produce(&topic, 0, large(n)).unwrap()).last().unwrap();
    write(5);
    nodes.node_mut(away).kill();
    let missed = write(20);
    nodes.node_mut(away).start_again_there();
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);

    nodes.node_mut(away).kill();
    let end = write(30);
    assert!(end > missed);
    let before = end.to_string();
    nodes.ottla(&["topic", "delete-records", &topic, "--partition", "0", "--before", &before, "--yes"], "");
    write(5);
    nodes.node_mut(away).start_again_there();
    nodes.until_in_sync(&topic);
    // The node begins its log again where the leader's now starts, which may be in the middle of a segment.
    let dir = format!("{topic}-0");
    let (all, copied) = (nodes.node(leader).data_dir().join(&dir), nodes.node(away).data_dir().join(&dir));
    let (all, copied) = (log_bytes(&all), log_bytes(&copied));
    assert!(copied.len() >= 5 * large(0).len() && all.ends_with(&copied), "{} of {} bytes", copied.len(), all.len());
}

/// Both followers are stopped, so that a leader has records that nobody else gets before it is killed. The next leader
/// gives their offsets to others (KIP-101).
#[test]
fn records_that_only_a_dead_leader_had_are_cut_from_its_log() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("diverged", &["--partitions", "1"]);
    nodes.ottla(&["produce", &topic], "before\n");
    let old = nodes.partitions(&topic)[0].leader;
    let mut leader = Connection::open(nodes.node(old));
    nodes.others(old).into_iter().for_each(|id| signal(nodes.node(id), Signal::STOP));
    // The first records may still reach the followers, because their fetches wait for them already.
    let written: Vec<String> = (0..10).map(|number| format!("record {number}")).collect();
    for value in &written {
        let batch = batch::encode(Identity::NONE, &[Record::of(value.as_str())]);
        base_offset(&leader.call(PRODUCE, &produce_request(&topic, 0, batch).with_acks(1))).unwrap();
    }
    nodes.node_mut(old).kill();
    nodes.others(old).into_iter().for_each(|id| signal(nodes.node(id), Signal::CONT));
    nodes.until_led_by_another(&topic, 0, old);
    nodes.ottla(&["produce", &topic], "after\n");

    nodes.node_mut(old).start_again_there();
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
    let lines = nodes.ottla(&["consume", &topic], "");
    let kept: Vec<&str> = lines.strip_prefix("before\n").unwrap().strip_suffix("after\n").unwrap().lines().collect();
    assert!(kept.len() < written.len() && written.iter().zip(&kept).all(|(written, kept)| written == kept), "{lines}");
}

/// DeleteRecords is answered when all replicas that are in sync begin at the new offset, so that no next leader returns
/// deleted records.
#[test]
fn deleted_records_stay_deleted_under_the_next_leader() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("deleted", &["--partitions", "1"]);
    let lines: String = (0..100).map(|line| format!("{line}\n")).collect();
    nodes.ottla(&["produce", &topic], &lines);
    nodes.ottla(&["topic", "delete-records", &topic, "--partition", "0", "--before", "60", "--yes"], "");
    let old = nodes.partitions(&topic)[0].leader;
    nodes.node_mut(old).kill();
    let new = nodes.until_led_by_another(&topic, 0, old);
    let mut connection = Connection::open(nodes.node(new));
    connection.await_leader(&topic, 0);
    assert_eq!(connection.earliest_offset(&topic, 0), Ok(60));
    assert_eq!(nodes.ottla(&["consume", &topic], "").lines().next(), Some("60"));
    let line = format!(r#"from=0 before=60 reason="the leader, broker {old}, has deleted them""#);
    assert!(nodes.node(new).stderr().contains(&line), "{}", nodes.node(new).stderr());
}

#[test]
fn deleted_records_stay_deleted_under_a_follower_that_has_crashed() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("deleted", &["--partitions", "1"]);
    nodes.until_in_sync(&topic);
    nodes.ottla(&["produce", &topic], "deleted\nkept\n");
    nodes.ottla(&["topic", "delete-records", &topic, "--partition", "0", "--before", "1", "--yes"], "");
    let old = nodes.partitions(&topic)[0].leader;
    // The followers first, so that they do nothing in response to the leader's death.
    nodes.others(old).into_iter().chain([old]).for_each(|id| nodes.node_mut(id).kill());
    nodes.start_together(Some(old));
    let new = nodes.until_led_by_another(&topic, 0, old);
    Connection::open(nodes.node(new)).await_leader(&topic, 0);
    assert_eq!(nodes.ottla(&["consume", &topic], ""), "kept\n");
}

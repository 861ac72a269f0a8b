//! Nodes that return from a snapshot that is older than an unclean repair.

use std::fs;
use std::path::Path;
use std::process::Command;

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::output_of;
use tempfile::TempDir;

use super::all_replicas::{ALLOW, assert_whole_except, damage, filled};
use super::last_batch::checked;
use super::{BATCHES, KEYS, SCRUBBING, first_segment, has_logged, large, options, until, write};
use crate::cluster::ended;
use crate::operations::links::on;
use crate::replication::{Nodes, log_bytes};

const NO_REPAIRS: &str = "config alter --broker-defaults --set ottla.scrub.interval.ms=0";
const RARE_CHECKS: &str = "config alter --broker-defaults --set ottla.scrub.interval.ms=1209600000";
const THROTTLE: &str = "ottla.reassignment.bytes.per.second";

/// Replaces the directory `to` with a copy of `from`.
fn replace(from: &Path, to: &Path) {
    fs::remove_dir_all(to).unwrap();
    output_of(Command::new("cp").arg("-aT").args([from, to]), b"");
}

fn copy_while_stopped(nodes: &mut Nodes, id: i32, from: &Path, to: &Path) {
    nodes.node_mut(id).stop();
    replace(from, to);
    nodes.node_mut(id).start_again();
}

/// Damages the same batches in all replicas of `topic`, and waits until they are given up.
fn give_up(nodes: &Nodes, topic: &str) {
    nodes.until_in_sync(topic);
    let replicas = nodes.partitions(topic).remove(0).replicas;
    replicas.iter().for_each(|id| damage(nodes.node(*id), topic, 3..5));
    on(nodes.running(), &format!("topic alter {topic} {ALLOW}"));
    until("all are repaired", || replicas.iter().all(|id| has_logged(nodes.node(*id), &["segment was repaired"])));
    on(nodes.running(), &format!("topic alter {topic} --unset ottla.unclean.repair.enable"));
}

#[test(slow)]
fn a_follower_gives_up_the_same_records_and_keeps_its_file() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let (topic, snapshot) = (filled(&nodes), tempfile::tempdir().unwrap());
    let id = nodes.others(nodes.partitions(&topic)[0].leader)[0];
    let data = nodes.node(id).data_dir();
    copy_while_stopped(&mut nodes, id, &data, snapshot.path());
    give_up(&nodes, &topic);
    copy_while_stopped(&mut nodes, id, snapshot.path(), &data);
    assert_whole_except(&nodes, &topic, 3..5);
    nodes.assert_equal_logs(&topic);
    let name = format!("{topic}-0/00000000000000000000.log");
    assert!(fs::read(data.join("quarantine").join(&name)).unwrap() == fs::read(snapshot.path().join(name)).unwrap());
}

/// Gives up records of a topic with two replicas and these `configs`, and calls `meanwhile`. Then elects the follower
/// with its log from before, and checks that both have all records again.
fn assert_takes_records_back(configs: &[&str], meanwhile: impl FnOnce(&Nodes, &str)) {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let is_compacted = configs.contains(&"cleanup.policy=compact");
    let configs = Vec::from_iter(configs.iter().flat_map(|config| ["--config", config]));
    let topic = nodes.create("damaged", &[&["--partitions", "1", "--replication-factor", "2"], &configs[..]].concat());
    let [leader, id] = nodes.partitions(&topic)[0].replicas[..] else { panic!("the topic has two replicas") };
    write(&mut Connection::open(nodes.node(leader)), &topic);
    nodes.until_in_sync(&topic);
    let (data, snapshot) = (nodes.node(id).partition_dir(&topic, 0), tempfile::tempdir().unwrap());
    copy_while_stopped(&mut nodes, id, &data, snapshot.path());
    give_up(&nodes, &topic);
    meanwhile(&nodes, &topic);
    on(nodes.running(), RARE_CHECKS);
    nodes.node_mut(id).stop();
    nodes.until(&topic, "only the leader is in sync", |all| all[0].isr == [leader]);
    nodes.node_mut(leader).kill();
    replace(snapshot.path(), &data);
    nodes.node_mut(id).start_again();
    nodes.until(&topic, "nobody leads", |all| all[0].leader < 0);
    until("the node is elected", || ended(nodes.node(id), &["cluster", "elect", "--yes"]).0 == Some(0));
    nodes.node_mut(leader).start_again();
    nodes.until_in_sync(&topic);
    until_settled(&nodes);
    let [elected, other] = [id, leader].map(|id| log_bytes(&nodes.node(id).partition_dir(&topic, 0)));
    // In front of the given-up records, a compacted replica stays compacted.
    let from = if is_compacted { (0..3).map(|number| large(number).len()).sum() } else { 0 };
    assert!(other.ends_with(&elected[from..]) && other.len() <= elected.len(), "{} bytes", other.len());
    assert_eq!(on(nodes.running(), &format!("consume {topic}")).len(), BATCHES * KEYS);
}

#[test(slow)]
fn the_other_replica_takes_the_records_back_if_the_node_is_elected() {
    assert_takes_records_back(&[], |_, _| ());
}

/// The later segments could have had tombstones or transaction markers for the records.
#[test(slow)]
fn a_compacted_replica_takes_the_records_back_with_all_later_ones() {
    let waits = "min.compaction.lag.ms=3600000";
    let configs = ["cleanup.policy=compact", "segment.bytes=1048576", "min.cleanable.dirty.ratio=0", waits];
    assert_takes_records_back(&configs, |nodes, topic| {
        on(nodes.running(), &format!("topic alter {topic} --set min.compaction.lag.ms=0"));
        until("the leader has compacted", || on(nodes.running(), &format!("consume {topic}")).len() < 10 * KEYS);
        on(nodes.running(), &format!("topic alter {topic} --set {waits}"));
    });
}

/// Gives up records of an only replica. Returns the topic, its leader, and a copy of the log from before.
fn repaired_alone(nodes: &mut Nodes) -> (String, i32, TempDir) {
    let options = ["--partitions", "1", "--replication-factor", "1", "--config", "min.insync.replicas=1"];
    let topic = nodes.create("damaged", &[&options[..], &["--config", "segment.bytes=1048576"]].concat());
    let leader = nodes.partitions(&topic)[0].leader;
    write(&mut Connection::open(nodes.node(leader)), &topic);
    let (data, snapshot) = (nodes.node(leader).partition_dir(&topic, 0), tempfile::tempdir().unwrap());
    copy_while_stopped(nodes, leader, &data, snapshot.path());
    give_up(nodes, &topic);
    (topic, leader, snapshot)
}

/// Lets another node copy the markers of a repair but not their announcement. Then kills the leader, and puts its log
/// from before the repair back. Returns the topic, the leader and the other node.
fn with_markers_alone(nodes: &mut Nodes) -> (String, i32, i32) {
    let (topic, leader, snapshot) = repaired_alone(nodes);
    let data = nodes.node(leader).partition_dir(&topic, 0);
    on(nodes.running(), &format!("config alter --broker-defaults --set {THROTTLE}=1000"));
    on(nodes.running(), &format!("topic replicas 2 {topic} --no-wait"));
    let replicas = nodes.until(&topic, "a replica is added", |all| all[0].replicas.len() == 2).remove(0).replicas;
    let id = replicas.into_iter().find(|id| *id != leader).unwrap();
    let copy = nodes.node(id).partition_dir(&topic, 0);
    until("the markers are copied", || {
        fs::metadata(first_segment(nodes.node(id), &topic)).is_ok_and(|of| of.len() > 0)
    });
    nodes.node_mut(leader).kill();
    assert!(log_bytes(&copy).len() < log_bytes(&data).len());
    replace(snapshot.path(), &data);
    nodes.until(&topic, "nobody leads", |all| all[0].leader < 0);
    on(nodes.running(), &format!("config alter --broker-defaults --unset {THROTTLE}"));
    (topic, leader, id)
}

/// Waits until `ottla cluster` reports nothing that is left to compare or to repair.
fn until_settled(nodes: &Nodes) {
    until("all is compared and repaired", || {
        let said = checked(nodes.running());
        !["damaged segment", "has yet to", "no answer"].iter().any(|words| said.contains(words))
    });
}

/// Starts the node `id`, and checks that all replicas of `topic` are equal as soon as nothing else is reported.
fn assert_equal_with(nodes: &mut Nodes, id: i32, topic: &str) {
    nodes.node_mut(id).start_again();
    nodes.until_in_sync(topic);
    until_settled(nodes);
    nodes.assert_equal_logs(topic);
}

#[test(slow)]
fn a_replica_that_is_elected_without_the_announcement_makes_its_own() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let (topic, former, id) = with_markers_alone(&mut nodes);
    until("the node is elected", || ended(nodes.node(id), &["cluster", "elect", "--yes"]).0 == Some(0));
    nodes.until_led_by_another(&topic, 0, -1);
    let served = on(nodes.node(id), &format!("consume {topic}"));
    assert_equal_with(&mut nodes, former, &topic);
    assert!(on(nodes.running(), &format!("consume {topic}")) == served);
}

#[test(slow)]
fn a_replica_without_the_announcement_takes_the_records_back_from_its_leader() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let (topic, leader, _) = with_markers_alone(&mut nodes);
    on(nodes.running(), RARE_CHECKS);
    assert_equal_with(&mut nodes, leader, &topic);
    assert_eq!(on(nodes.running(), &format!("consume {topic}")).len(), BATCHES * KEYS);
}

/// One replica has the records in spite of the announcement, as after a second repair that has taken them from an old
/// file. Whichever leads, the other follows.
#[test(slow)]
fn replicas_that_both_have_the_announcement_become_equal() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = nodes.create("damaged", &["--partitions", "1", "--replication-factor", "2"]);
    let [first, second] = nodes.partitions(&topic)[0].replicas[..] else { panic!("the topic has two replicas") };
    on(nodes.running(), &format!("topic alter {topic} --set segment.bytes=1048576 --set min.insync.replicas=1"));
    write(&mut Connection::open(nodes.node(first)), &topic);
    let segment = first_segment(nodes.node(first), &topic);
    let original = fs::read(&segment).unwrap();
    give_up(&nodes, &topic);
    nodes.until_in_sync(&topic);
    for leader in [second, first] {
        let follower = first + second - leader;
        nodes.node_mut(follower).stop();
        nodes.until(&topic, "only the leader is in sync", |all| all[0].isr == [leader]);
        nodes.node_mut(leader).stop();
        fs::write(&segment, &original).unwrap();
        for name in ["sealed-segments", "00000000000000000000.index", "00000000000000000000.timeindex"] {
            let _ = fs::remove_file(segment.with_file_name(name));
        }
        let expected = fs::read(first_segment(nodes.node(leader), &topic)).unwrap();
        nodes.node_mut(leader).start_again();
        assert_equal_with(&mut nodes, follower, &topic);
        assert!(fs::read(&segment).unwrap() == expected);
    }
}

#[test]
fn a_coordinator_gets_the_offsets_that_come_back() {
    const OFFSETS: &str = "__consumer_offsets";
    let mut broker = Broker::own(&options(SCRUBBING.iter().chain(&["offsets.topic.num.partitions=1"])));
    on(&broker, "topic create t");
    for group in ["lost", "other"] {
        on(&broker, &format!("group reset {group} --topic t --to-earliest --execute"));
    }
    let segment = first_segment(&broker, OFFSETS);
    let original = fs::read(&segment).unwrap();
    damage(&broker, OFFSETS, 0..1);
    on(&broker, &format!("topic alter {OFFSETS} {ALLOW}"));
    until("the offset is given up", || has_logged(&broker, &["segment was repaired"]));
    broker.stop();
    broker.start_again();
    let is_listed = |group| format!("{:?}", ended(&broker, &["group", "list"])).contains(group);
    until("the groups are loaded", || is_listed("other"));
    assert!(!is_listed("lost"));
    fs::write(segment.with_extension("old"), original).unwrap();
    fs::rename(segment.with_extension("old"), &segment).unwrap();
    until("the group is back", || is_listed("lost"));
}

/// Moves the only replica of `topic` away from the node `from`, and checks that it is served.
fn assert_moves_whole(nodes: &Nodes, topic: &str, from: i32) {
    on(nodes.running(), &format!("cluster drain {from}"));
    assert!(!checked(nodes.running()).contains("damaged segment"));
    assert_eq!(on(nodes.running(), &format!("consume {topic}")).len(), (BATCHES - 2) * KEYS);
}

#[test(slow)]
fn a_replica_is_served_after_a_move_even_if_its_repair_is_never_announced() {
    let mut nodes = Nodes::start_with(2, &options(&SCRUBBING));
    let (topic, leader, _) = repaired_alone(&mut nodes);
    nodes.node_mut(leader).stop();
    fs::remove_file(nodes.node(leader).partition_dir(&topic, 0).join("unclean-repairs")).unwrap();
    nodes.node_mut(leader).start_again();
    on(nodes.running(), NO_REPAIRS);
    assert_moves_whole(&nodes, &topic, leader);
}

#[test(slow)]
fn a_replica_that_is_added_with_an_old_log_copies_it_again_before_the_move_ends() {
    let mut nodes = Nodes::start_with(2, &options(&SCRUBBING));
    let (topic, leader, snapshot) = repaired_alone(&mut nodes);
    let id = nodes.others(leader)[0];
    on(nodes.running(), NO_REPAIRS);
    on(nodes.running(), &format!("config alter --broker-defaults --set {THROTTLE}=1000"));
    on(nodes.running(), &format!("cluster drain {leader} --no-wait"));
    until("the copy has begun", || first_segment(nodes.node(id), &topic).exists());
    let data = nodes.node(id).partition_dir(&topic, 0);
    copy_while_stopped(&mut nodes, id, snapshot.path(), &data);
    on(nodes.running(), &format!("config alter --broker-defaults --unset {THROTTLE}"));
    assert_moves_whole(&nodes, &topic, leader);
    let name = "00000000000000000000.log";
    let kept = nodes.node(id).data_dir().join(format!("quarantine/{topic}-0/{name}"));
    assert!(fs::read(kept).unwrap() == fs::read(snapshot.path().join(name)).unwrap());
}

#[test(slow)]
fn a_follower_that_has_compacted_with_given_up_records_gets_the_older_values_back() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let waits = "min.compaction.lag.ms=3600000";
    let configs = ["cleanup.policy=compact", "segment.bytes=1048576", "min.cleanable.dirty.ratio=0", waits];
    let topic = nodes.create("compacted", &configs.map(|config| ["--config", config]).concat());
    let leader = nodes.partitions(&topic)[0].leader;
    // Each batch fills a segment.
    for (key, value) in [("key", "old"), ("key", "new"), ("other", "end")] {
        let record = Record { key: Some(key.into()), ..Record::of(value.repeat(200_000)) };
        Connection::open(nodes.node(leader)).produce(&topic, 0, batch::encode(Identity::NONE, &[record])).unwrap();
    }
    nodes.until_in_sync(&topic);
    // The snapshot is compacted, and then all nodes go back to the time before.
    let [earlier @ .., snapshot] = [(); 4].map(|()| tempfile::tempdir().unwrap());
    let data = [1, 2, 3].map(|id| nodes.node(id).data_dir());
    let restart_all = |nodes: &mut Nodes, change: &dyn Fn(&Path, &Path)| {
        (1..=3).for_each(|id| nodes.node_mut(id).kill());
        data.iter().zip(&earlier).for_each(|(data, earlier)| change(data, earlier.path()));
        nodes.start_together(None);
        nodes.until_led_by_another(&topic, 0, -1);
    };
    restart_all(&mut nodes, &replace);
    on(nodes.running(), &format!("topic alter {topic} --set min.compaction.lag.ms=0"));
    let log = nodes.node(3).partition_dir(&topic, 0);
    until("the old value is gone", || fs::metadata(first_segment(nodes.node(3), &topic)).unwrap().len() < 1000);
    copy_while_stopped(&mut nodes, 3, &log, snapshot.path());
    let second = "00000000000000000001.log";
    restart_all(&mut nodes, &|data, earlier| {
        replace(earlier, data);
        fs::write(data.join(format!("{topic}-0/{second}")), b"").unwrap();
    });
    on(nodes.running(), &format!("topic alter {topic} {ALLOW}"));
    until("the new value is given up", || (1..=3).any(|id| has_logged(nodes.node(id), &["were given up"])));
    nodes.until_in_sync(&topic);
    // With the damage, the follower gets the markers before their announcement.
    for has_damage in [false, true] {
        if has_damage {
            let mut bytes = fs::read(snapshot.path().join(second)).unwrap();
            bytes[16] ^= 1;
            fs::write(snapshot.path().join(second), bytes).unwrap();
        }
        nodes.node_mut(3).kill();
        replace(snapshot.path(), &log);
        nodes.until(&topic, "the node is out of sync", |all| !all[0].isr.contains(&3));
        nodes.node_mut(3).start_again();
        nodes.until_in_sync(&topic);
        until("the old value is back", || {
            fs::metadata(first_segment(nodes.node(3), &topic)).is_ok_and(|file| file.len() > 1000)
        });
        until("all is repaired", || !checked(nodes.running()).contains("damaged segment"));
        nodes.assert_equal_logs(&topic);
    }
}

//! Damage that no patch mends: the replica leaves the ISR, and copies the partition.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;

use harness::connection::Connection;

use super::all_replicas::damage;
use super::last_batch::checked;
use super::{KEYS, SCRUBBING, first_segment, has_logged, large, options, until, write};
use crate::operations::links::{self, on};
use crate::replication::Nodes;

const COPIED: &str = "is copied from its leader again";

/// Returns a topic whose first segment all replicas have compacted.
fn compacted(nodes: &Nodes) -> String {
    let configs = ["segment.bytes=1048576", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01"];
    let topic = nodes
        .create("compacted", &[&["--partitions", "1"], configs.map(|one| ["--config", one]).as_flattened()].concat());
    write(&mut Connection::open(nodes.node(nodes.partitions(&topic)[0].leader)), &topic);
    until("all replicas are compacted", || {
        (1..=3).all(|id| nodes.node(id).log_bytes(&topic, 0) < 8 * large(0).len() as u64)
    });
    nodes.until_in_sync(&topic);
    topic
}

/// Waits until the replicas on the nodes `ids` have copied `topic`, and checks that they have its first batch again.
#[track_caller]
fn assert_copied(nodes: &Nodes, topic: &str, ids: &[i32]) {
    for id in ids {
        until("the replica copies", || has_logged(nodes.node(*id), &[COPIED, topic]));
    }
    nodes.until_in_sync(topic);
    for id in ids {
        let mut connection = Connection::open(nodes.node(*id));
        until("the replica serves the batch", || connection.fetch(topic, 0, 0, 1).records.len() == large(0).len());
        assert!(record::ReplicatedBatches::check(&fs::read(first_segment(nodes.node(*id), topic)).unwrap()).is_ok());
    }
    until("no damage is left", || !checked(nodes.running()).contains("damaged segment"));
}

#[test(long)]
fn a_leader_and_a_follower_copy_a_compacted_log_one_after_the_other() {
    let nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = compacted(&nodes);
    let leader = nodes.partitions(&topic)[0].leader;
    let damaged = [leader, nodes.others(leader)[0]];
    damaged.iter().for_each(|id| damage(nodes.node(*id), &topic, 0..1));
    let records = on(nodes.running(), &format!("consume {topic}"));
    assert_eq!(records.iter().filter(|one| one["key"].as_str().unwrap().ends_with("true")).count(), KEYS);
    assert_copied(&nodes, &topic, &damaged);
}

#[test(long)]
fn a_replica_keeps_its_log_until_its_source_has_proved_intact() {
    let nodes = Nodes::start_with(3, &options(&SCRUBBING[1..]));
    let topic = compacted(&nodes);
    let before = on(nodes.running(), &format!("consume {topic} --max {KEYS}"));
    let leader = nodes.partitions(&topic)[0].leader;
    for id in nodes.others(leader) {
        let active = first_segment(nodes.node(id), &topic).with_file_name(format!("{:020}.log", 20 * KEYS));
        File::options().write(true).open(active).unwrap().write_all_at(b"damage", 1_000).unwrap();
    }
    damage(nodes.node(leader), &topic, 0..1);
    assert_eq!(on(nodes.running(), &format!("consume {topic} --max {KEYS}")), before);
    assert_copied(&nodes, &topic, &[leader]);
    let fetched = Connection::open(nodes.node(leader)).fetch(&topic, 0, 20 * KEYS as i64, 1);
    assert!(record::ReplicatedBatches::check(&fetched.records).is_ok_and(|batches| !batches.is_empty()));
}

#[test(long)]
fn a_damaged_replica_stays_in_sync_while_producers_need_it() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = compacted(&nodes);
    on(nodes.running(), &format!("topic alter {topic} --set min.insync.replicas=2"));
    nodes.node_mut(3).stop();
    let damaged = 3 - nodes.until_led_by_another(&topic, 0, 3);
    damage(nodes.node(damaged), &topic, 0..1);
    until("the replica waits", || has_logged(nodes.node(damaged), &[&topic, "until node 3 is back"]));
    links::write(nodes.running(), &format!("{topic} -K"), "key:value");
    assert!(!has_logged(nodes.node(damaged), &[COPIED]));
    nodes.start_together(None);
    assert_copied(&nodes, &topic, &[damaged]);
}

#[test(long)]
fn the_other_replicas_of_a_compacted_log_copy_the_salvaged_one() {
    let nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = compacted(&nodes);
    (1..=3).for_each(|id| damage(nodes.node(id), &topic, 0..1));
    until("all know their damage", || (1..=3).all(|id| has_logged(nodes.node(id), &["the disk has damaged", &topic])));
    assert_eq!(links::salvage(nodes.running(), &topic).len(), 1);
    until("no damage is left", || !checked(nodes.running()).contains("damaged segment"));
    nodes.until_in_sync(&topic);
    assert_eq!((1..=3).filter(|id| has_logged(nodes.node(*id), &[COPIED, &topic])).count(), 2);
    assert!(on(nodes.running(), &format!("consume {topic}")).len() >= KEYS);
}

//! With default settings, no reader gets a record that the disk has changed, and the first one starts the repair.

use harness::connection::Connection;
use harness::{Broker, batch};

use super::all_replicas::{damage, filled};
use super::{BATCHES, KEYS, has_logged, until, write};
use crate::cluster::ended;
use crate::operations::links::on;
use crate::operations::page_cache::evict;
use crate::replication::Nodes;

const REPAIRED: &str = "a damaged segment was repaired";

/// Returns a new topic and its leader, on which the fourth batch has changed.
fn damaged(nodes: &Nodes) -> (String, &Broker) {
    let topic = filled(nodes);
    let leader = nodes.node(nodes.partitions(&topic)[0].leader);
    damage(leader, &topic, 3..4);
    (topic, leader)
}

#[test]
fn a_consumer_that_checks_no_checksum_only_waits_for_the_repair() {
    let nodes = Nodes::start(3);
    let (topic, leader) = damaged(&nodes);
    evict(leader, &topic, 0);
    let (mut connection, mut number) = (Connection::open(leader), 0);
    until("all batches have arrived", || {
        let fetched = connection.fetch(&topic, 0, (number * KEYS) as i64, 1 << 20);
        // This fetch waits for no bytes, so it is told to ask again.
        assert!(["None", "OffsetNotAvailable"].contains(&&*fetched.error), "{}", fetched.error);
        for batch in record::batches(&fetched.records) {
            let batch = batch.unwrap();
            assert!(batch.crc_ok() && batch.header().base_offset.0 == (number * KEYS) as i64, "batch {number}");
            number += 1;
        }
        number == BATCHES
    });
    assert!(has_logged(leader, &["ERROR", &topic, "offsets=\"300 to 399\""]));
    until("the repair is logged", || has_logged(leader, &[REPAIRED, &topic]));
}

#[test(long)]
fn each_of_ottlas_readers_has_damage_repaired_that_the_broker_has_sent_unseen() {
    let (mut nodes, backups) = (Nodes::start(3), tempfile::tempdir().unwrap());
    let (topic, leader) = damaged(&nodes);
    assert_eq!(on(leader, &format!("consume {topic}")).len(), BATCHES * KEYS);
    until("a consumer starts a repair", || has_logged(leader, &[REPAIRED, &topic]));

    let (topic, leader) = damaged(&nodes);
    on(leader, &format!("backup {} --topic {topic}", backups.path().join("one").display()));
    until("a backup starts a repair", || has_logged(leader, &[REPAIRED, &topic]));

    let topic = nodes.create("followed", &["--partitions", "1"]);
    let leader = nodes.partitions(&topic)[0].leader;
    let late = nodes.others(leader)[0];
    assert!(nodes.node_mut(late).stop().success());
    write(&mut Connection::open(nodes.node(leader)), &topic);
    damage(nodes.node(leader), &topic, 3..4);
    nodes.node_mut(late).start_again();
    until("a follower starts a repair", || has_logged(nodes.node(leader), &[REPAIRED, &topic]));
    nodes.until_in_sync(&topic);
}

#[test(long)]
fn a_worker_of_a_queue_only_waits_for_the_repair() {
    let nodes = Nodes::start(3);
    let (topic, leader) = damaged(&nodes);
    evict(leader, &topic, 0);
    on(leader, &format!("group reset workers --type share --topic {topic} --to-earliest --execute"));
    let count = BATCHES * KEYS;
    assert_eq!(on(leader, &format!("consume {topic} --queue workers --max {count}")).len(), count);
    until("the repair is logged", || has_logged(leader, &[REPAIRED, &topic]));
}

#[test]
fn without_an_intact_copy_a_reader_gets_an_error_and_the_check_fails() {
    let mut broker = Broker::own(&[]);
    on(&broker, "topic create alone");
    write(&mut Connection::open(&broker), "alone");
    assert!(broker.stop().success());
    // The page cache has the changed byte, and a start after a graceful shutdown reads no record.
    damage(&broker, "alone", 3..4);
    broker.start_again();
    let mut connection = Connection::open(&broker);
    let served = |fetched: &[u8]| batch::split(fetched).len();
    assert_eq!(served(&connection.fetch("alone", 0, 0, 1 << 20).records), 3);
    assert_eq!(connection.fetch("alone", 0, 300, 1 << 20).error, "CorruptMessage");
    assert_eq!(served(&connection.fetch("alone", 0, 400, 1 << 30).records), BATCHES - 4);
    until("the damage is logged", || has_logged(&broker, &["ERROR", "alone", "offsets=\"300 to 399\""]));
    let (status, said) = ended(&broker, &["cluster", "--check"]);
    assert!(status != Some(0) && said.contains("damaged"), "{said}");
}

#[test(long)]
fn a_reader_stops_waiting_if_all_replicas_have_the_damage() {
    let nodes = Nodes::start(3);
    let (topic, leader) = damaged(&nodes);
    let followers = nodes.others(nodes.partitions(&topic)[0].leader);
    followers.iter().for_each(|id| damage(nodes.node(*id), &topic, 3..4));
    let (status, said) = ended(leader, &["consume", &topic]);
    assert!(status != Some(0) && said.contains("CORRUPT_MESSAGE"), "{said}");
}

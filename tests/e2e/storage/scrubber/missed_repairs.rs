//! Nodes that return from a snapshot that is older than an unclean repair.

use std::fs;
use std::path::Path;
use std::process::Command;

use harness::connection::Connection;
use harness::tools::output_of;

use super::all_replicas::{ALLOW, assert_whole_except, damage, filled};
use super::last_batch::checked;
use super::{BATCHES, KEYS, SCRUBBING, has_logged, options, until, write};
use crate::cluster::ended;
use crate::operations::links::on;
use crate::replication::Nodes;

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

#[test]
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

#[test]
fn the_other_replica_takes_the_records_back_if_the_node_is_elected() {
    let mut nodes = Nodes::start_with(3, &options(&SCRUBBING));
    let topic = nodes.create("damaged", &["--partitions", "1", "--replication-factor", "2"]);
    let [leader, id] = nodes.partitions(&topic)[0].replicas[..] else { panic!("the topic has two replicas") };
    write(&mut Connection::open(nodes.node(leader)), &topic);
    nodes.until_in_sync(&topic);
    let (data, snapshot) = (nodes.node(id).partition_dir(&topic, 0), tempfile::tempdir().unwrap());
    copy_while_stopped(&mut nodes, id, &data, snapshot.path());
    give_up(&nodes, &topic);
    nodes.node_mut(id).stop();
    nodes.until(&topic, "only the leader is in sync", |all| all[0].isr == [leader]);
    nodes.node_mut(leader).kill();
    replace(snapshot.path(), &data);
    nodes.node_mut(id).start_again();
    nodes.until(&topic, "nobody leads", |all| all[0].leader < 0);
    until("the node is elected", || ended(nodes.node(id), &["cluster", "elect", "--yes"]).0 == Some(0));
    nodes.node_mut(leader).start_again();
    nodes.until_in_sync(&topic);
    until("the segment is replaced", || !checked(nodes.running()).contains("damaged segment"));
    nodes.assert_equal_logs(&topic);
    assert_eq!(on(nodes.running(), &format!("consume {topic}")).len(), BATCHES * KEYS);
}

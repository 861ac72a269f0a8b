//! A cluster that has lost most of its controllers permanently, and a node that has lost its latest state.

mod members;
mod rollback;

use std::process::Command;

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, BrokerPlacement, ottla_binary, signal};
use serde_json::Value;

use super::Nodes;
use crate::cluster::{shown, until};
use crate::operations::http::{address_in, get};
use rustix::process::Signal;

/// Returns the ids of the nodes that vote on the metadata, in order.
pub fn voters(quorum: &Value) -> Vec<i64> {
    let replicas = quorum["replicas"].as_array().unwrap().iter();
    let mut voters: Vec<i64> =
        replicas.filter(|replica| replica["role"] == "voter").map(|voter| voter["id"].as_i64().unwrap()).collect();
    voters.sort_unstable();
    voters
}

/// Returns all batches of the partitions that `node` leads.
fn led_by(nodes: &Nodes, topic: &str, leaders: &[i32], node: i32) -> Vec<Vec<u8>> {
    let mut connection = Connection::open(nodes.node(node));
    let led = (0..).zip(leaders).filter(|(_, leader)| **leader == node);
    let read = |(partition, _)| {
        connection.await_leader(topic, partition);
        connection.fetch_all(topic, partition)
    };
    led.map(read).collect()
}

/// The nodes that never voted still have their old metadata, which the recovered controller doesn't continue. They must
/// get the new ones, and must not take their logs for those of strangers.
#[test]
fn nodes_keep_their_records_when_one_controller_continues_alone() {
    let mut nodes = Nodes::start(5);
    let topic = nodes.create("left", &["--partitions", "10", "--replication-factor", "1"]);
    let leaders: Vec<i32> = nodes.partitions(&topic).iter().map(|partition| partition.leader).collect();
    for (partition, leader) in (0..).zip(&leaders) {
        let batch = batch::encode(Identity::NONE, &[Record::of(format!("record of partition {partition}").as_str())]);
        assert_eq!(Connection::open(nodes.node(*leader)).produce(&topic, partition, batch), Ok(0));
    }
    let voting = voters(&shown(nodes.node(1), &["cluster", "quorum"]));
    assert_eq!(voting, [1, 2, 3]);
    let before = [1, 4, 5].map(|node| led_by(&nodes, &topic, &leaders, node));
    assert!(before.iter().all(|led| led.len() == 2), "each node leads two partitions");
    (1..=5).for_each(|node| nodes.node_mut(node).kill());

    let mut recover = Command::new(ottla_binary());
    recover.args(["cluster", "recover", "--yes", "--data"]).arg(nodes.node(1).data_dir());
    let said = String::from_utf8(output_of(&mut recover, b"")).unwrap();
    assert!(said.contains("node 1 is now the only controller") && said.contains("the nodes 2, 3, 4, 5."), "{said}");
    // The others have been started with --join and the address of node 1.
    [1, 4, 5].into_iter().for_each(|node| nodes.node_mut(node).start_again_there());
    let after = [1, 4, 5].map(|node| led_by(&nodes, &topic, &leaders, node));
    assert!(before == after, "the records are others than before");
    until(nodes.node(4), &["cluster", "quorum"], |quorum| voters(quorum) == [1, 4, 5]);
}

/// A node that the others can't hear isn't told that it is fenced. Its load balancer must learn it anyway.
#[test]
fn a_node_that_no_controller_hears_is_not_ready() {
    let metrics = |_| (BrokerPlacement::default(), vec!["--metrics".to_owned(), "127.0.0.1:0".to_owned()]);
    let nodes = Nodes::start_at(3, metrics);
    let address = address_in(&nodes.node(3).stderr()).expect("the node logs the address");
    let ready = || get(&address, "/ready");
    assert_eq!(ready().0, 200);
    let until_status = |status: u16| {
        assert_eventually!(ready().0 == status, "/ready responds {:?}", ready());
    };
    let others: Vec<&Broker> = [1, 2].map(|id| nodes.node(id)).into();
    others.iter().for_each(|node| signal(node, Signal::STOP));
    until_status(503);
    assert!(ready().1.starts_with("fenced: "), "{:?}", ready());
    others.iter().for_each(|node| signal(node, Signal::CONT));
    until_status(200);
}

/// The active controller knows that the node had more metadata than its backup has, and the leaders that it had more
/// records.
#[test(long)]
fn a_node_that_is_restored_from_a_backup_catches_up() {
    let mut nodes = Nodes::start(3);
    let active = shown(nodes.node(1), &["cluster"])["controller"].as_i64().unwrap() as i32;
    let (id, old) = (nodes.others(active)[0], nodes.create("old", &["--partitions", "3"]));
    let (data, backup) = (nodes.node(id).data_dir(), nodes.node(id).home().join("backup"));
    assert!(nodes.node_mut(id).stop().success());
    output_of(Command::new("cp").arg("-a").args([&data, &backup]), b"");
    nodes.node_mut(id).start_again_there();
    nodes.until_in_sync(&old);
    let new = nodes.create("new", &["--partitions", "3"]);
    for topic in [&old, &new] {
        nodes.ottla(&["produce", topic, "--partitioner", "round-robin"], "a\nb\nc\n");
    }

    assert!(nodes.node_mut(id).stop().success());
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&backup, &data).unwrap();
    nodes.node_mut(id).start_again_there();
    for topic in [&old, &new] {
        nodes.until_in_sync(topic);
        nodes.assert_equal_logs(topic);
        assert_eq!(nodes.ottla(&["consume", topic], "").lines().count(), 3);
    }
}

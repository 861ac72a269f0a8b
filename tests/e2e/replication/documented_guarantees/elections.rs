//! Tests of the election after all replicas in sync have failed, and of a cluster that continues with outdated
//! metadata.

use std::process::Command;

use harness::tools::output_of;
use harness::{BrokerPlacement, ottla_binary};

use super::{Cluster, ListenerSecurity, TOPIC, ids};
use crate::replication::Nodes;

/// The brokers of a cluster whose first node is its only controller.
const BROKERS: [i32; 3] = [2, 3, 4];

/// The node that registers last is the last one in sync.
#[test(long)]
fn an_empty_disk_does_not_win() {
    let mut cluster = Cluster::start(ListenerSecurity::Open, &[]);
    cluster.kill(&[1, 2, 3]);
    cluster.replace_disk(3);
    cluster.restart(&[1, 2]);
    cluster.restart(&[3]);
    cluster.assert_healed();
}

/// The snapshot has the directory id, the broker epoch and the page cache of the node's last process.
#[test(long)]
fn a_restored_snapshot_does_not_win_by_its_claim() {
    let mut cluster = with_separate_controller();
    cluster.snapshot(4);
    cluster.write();
    stop_in_turn(&mut cluster);
    cluster.restore(4);
    cluster.restart(&[4]);
    cluster.asked = 4;
    until_waiting(&cluster, "3 partitions wait for nodes 2, 3");
    // Node 2 has committed records that the snapshot lacks, and node 3 was in sync for longer.
    cluster.restart(&[2]);
    until_waiting(&cluster, "3 partitions wait for node 3");
    cluster.restart(&[3]);
    cluster.assert_healed();
}

#[test(long)]
fn an_eligible_leader_whose_log_was_removed_does_not_win() {
    let mut cluster = with_separate_controller();
    stop_in_turn(&mut cluster);
    std::fs::remove_dir_all(cluster.node(4).partition_dir(TOPIC, 0)).unwrap();
    cluster.restart(&[4]);
    // The process that finds the log missing must tell the next one.
    assert!(cluster.node(4).stop().success());
    cluster.restart(&[4]);
    cluster.asked = 4;
    until_waiting(&cluster, "1 partition waits for nodes 2, 3");
    cluster.restart(&[2, 3]);
    cluster.assert_healed();
}

/// The broker with the empty disk is the preferred leader of a partition.
#[test(long)]
fn the_operator_continues_without_a_node_and_gets_the_best_log() {
    let mut cluster = with_separate_controller();
    stop_in_turn(&mut cluster);
    cluster.replace_disk(3);
    cluster.restart(&[2, 3]);
    until_waiting(&cluster, "3 partitions wait for node 4");
    assert_eq!(cluster.attempt(&["cluster", "elect", "--topic", "missing"]).status.code(), Some(4));
    cluster.until("all get leaders", &["cluster", "elect"], |_| true);
    cluster.assert_works();
    assert_eq!(cluster.ottla(&["cluster", "elect"]), "every partition has a leader\n");
}

#[test]
fn an_election_names_a_leader_that_does_not_count_as_down_yet() {
    let mut nodes = Nodes::start_with(3, &["--set", "broker.session.timeout.ms=600000"]);
    let topic = nodes.create("single", &["--partitions", "3", "--replication-factor", "1"]);
    nodes.node_mut(3).kill();
    let (code, said) = crate::cluster::ended(nodes.node(1), &["cluster", "elect", "--topic", &topic]);
    assert_eq!(code, Some(1));
    assert!(said.starts_with("elected no leader; the leader of 1 partition doesn't answer"), "{said}");
}

/// The controller has missed elections, new replicas of a partition, and ids of producers.
#[test(long)]
fn records_survive_a_recovery_from_a_controller_that_lagged() {
    let mut cluster = with_separate_controller();
    cluster.ottla(&["topic", "create", "moved", "--replication-factor", "1"]);
    let moved = cluster.until("it exists", &["topic", "describe", "moved"], |_| true);
    let unknown = BROKERS.into_iter().find(|id| !ids(&moved["partitions"][0]["replicas"]).contains(id)).unwrap();
    let lagging = 5;
    cluster.join_at(BrokerPlacement::default(), role("controller"));
    cluster.until("the controller has all metadata", &["cluster", "quorum"], |quorum| {
        quorum["replicas"].as_array().unwrap().iter().any(|node| node["id"] == lagging && node["lag"] == 0)
    });
    assert!(cluster.node(lagging).stop().success());
    cluster.ottla(&["topic", "replicas", "3", "moved"]);
    for id in BROKERS {
        assert!(cluster.node(id).stop().success());
        cluster.restart(&[id]);
        until_in_sync(&cluster);
        cluster.write();
    }

    cluster.kill(&[1, 2, 3, 4]);
    let mut recover = Command::new(ottla_binary());
    output_of(recover.args(["cluster", "recover", "--yes", "--data"]).arg(cluster.node(lagging).data_dir()), b"");
    cluster.node(lagging).set_options(role("controller"));
    cluster.restart(&[lagging]);
    let joining = [role("broker"), vec!["--join".to_owned(), cluster.node(lagging).bootstrap().to_owned()]].concat();
    BROKERS.into_iter().for_each(|id| drop(cluster.node(id).set_options(joining.clone())));
    cluster.restart(&BROKERS);
    until_in_sync(&cluster);
    cluster.assert_works();
    let entries = std::fs::read_dir(cluster.node(unknown).data_dir()).unwrap();
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert_eq!(names.filter(|name| name.starts_with("moved-0") && name.ends_with("-stray")).count(), 1);
}

/// The node decides alone, and names no other one.
#[test(long)]
fn the_last_node_serves_after_a_recovery_and_an_election() {
    let mut cluster = Cluster::start(ListenerSecurity::Open, &[]);
    cluster.kill(&[1, 2, 3]);
    let mut recover = Command::new(ottla_binary());
    output_of(recover.args(["cluster", "recover", "--yes", "--data"]).arg(cluster.node(1).data_dir()), b"");
    cluster.restart(&[1]);
    until_waiting(&cluster, "3 partitions wait for nodes 2, 3");
    cluster.until("all get leaders", &["cluster", "elect"], |_| true);
    cluster.ottla(&["topic", "alter", TOPIC, "--set", "min.insync.replicas=1"]);
    cluster.assert_works();
}

/// Starts a controller and the three [`BROKERS`], all of which can fail while it decides.
fn with_separate_controller() -> Cluster {
    let mut cluster = Cluster::empty(ListenerSecurity::Open);
    for name in ["controller", "broker", "broker", "broker"] {
        cluster.join_at(BrokerPlacement::default(), role(name));
    }
    cluster.asked = BROKERS[0];
    cluster.with_records()
}

fn role(name: &str) -> Vec<String> {
    vec!["--set".to_owned(), format!("process.roles={name}")]
}

/// Stops the brokers one after the other, so that the last two are the eligible leaders.
fn stop_in_turn(cluster: &mut Cluster) {
    BROKERS.into_iter().for_each(|id| assert!(cluster.node(id).stop().success()));
}

fn until_in_sync(cluster: &Cluster) {
    cluster.until_partitions("all replicas are in sync", |partition| ids(&partition["isr"]).len() == 3);
}

/// Waits until `ottla cluster` has a problem that begins with `text`, and names the command that continues.
pub(super) fn until_waiting(cluster: &Cluster, text: &str) {
    let is_it = |problem: &str| problem.starts_with(text) && problem.contains("`ottla cluster elect`");
    cluster.until(text, &["cluster"], |shown| {
        shown["problems"].as_array().unwrap().iter().any(|problem| is_it(problem.as_str().unwrap()))
    });
}

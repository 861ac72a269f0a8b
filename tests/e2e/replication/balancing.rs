//! Tests of clusters that spread their replicas: by themselves, and with `ottla cluster balance`.

use std::process::Stdio;

use client::{BrokerId, PartitionIndex, TopicPartition};
use harness::{Broker, signal};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::load::Load;
use super::{Nodes, SETTINGS, are_preferred};
use crate::cli::ottla;
use crate::client_library::{block_on, connect};
use crate::cluster::{ended, shown, until};
use crate::foreign_clients::clients::Client;
use crate::foreign_clients::members::MemberKind;

/// The settings with which the balancer acts at once, however full the disk of the machine is.
pub const EAGER: [&str; 3] =
    ["ottla.balance.join.delay.ms=0", "ottla.balance.restart.delay.ms=0", "ottla.balance.disk.percent=100"];
/// The size of each partition of a crowded topic in bytes, which is more than one fetch brings.
const BYTES: usize = 1_500_000;
const RATE: &str = "ottla.reassignment.bytes.per.second";

fn set(nodes: &Nodes, settings: &[&str]) {
    let settings: Vec<&str> = settings.iter().flat_map(|setting| ["--set", setting]).collect();
    nodes.ottla(&[&["config", "alter", "--broker-defaults"], &settings[..]].concat(), "");
}

/// Waits until `brokers` brokers run, nothing moves, and their numbers of replicas and leaders differ by one at most.
#[track_caller]
fn until_even(nodes: &Nodes, brokers: usize) {
    until(nodes.running(), &["cluster"], |cluster| {
        let all = cluster["brokers"].as_array().unwrap();
        let is_even = |column: &str| {
            let counts = || all.iter().map(|broker| broker[column].as_u64().unwrap());
            counts().max() <= counts().min().map(|least| least + 1)
        };
        let is_quiet = cluster["moves"].is_null() && cluster["balancer"]["state"] == "idle";
        all.len() == brokers && is_quiet && is_even("replicas") && is_even("leads")
    });
}

/// The nodes have the default of `ottla.balance`. The two that leave have votes, and coordinate the group.
#[test(long, needs_tools)]
fn three_nodes_grow_to_five_and_shrink_to_three_under_load() {
    let settings = SETTINGS.iter().chain(&EAGER);
    let options: Vec<&str> = settings.flat_map(|setting| ["--set", setting]).collect();
    let mut nodes = Nodes::of(vec![Broker::own(&options)]);
    (2..=3).for_each(|_| nodes.join_with(&options));
    let load = Load::start(&nodes, &[], MemberKind::consumer(Client::FranzGo, "sticky"));
    load.await_progress();
    (4..=5).for_each(|_| nodes.join_with(&options));
    until_even(&nodes, 5);
    load.await_progress();
    for id in [2, 3] {
        nodes.ottla(&["cluster", "drain", &id.to_string()], "");
        nodes.ottla(&["cluster", "wait", &id.to_string()], "");
        assert!(nodes.node_mut(id).stop().success());
        until(nodes.node(1), &["cluster"], |cluster| cluster["down"][0]["id"] == id);
        nodes.ottla(&["cluster", "remove", &id.to_string()], "");
        load.await_progress();
    }
    until_even(&nodes, 3);
    load.end(&nodes, "cluster-grows-and-shrinks");
}

/// Returns two nodes that copy one byte per second, and a topic whose four partitions are all on the first node.
fn crowded() -> (Nodes, String) {
    let mut nodes = Nodes::start(1);
    let topic = nodes.create("crowded", &["--partitions", "4", "--replication-factor", "1"]);
    let lines = format!("{}\n", "x".repeat(9_999)).repeat(4 * BYTES / 10_000);
    nodes.ottla(&["produce", &topic, "--partitioner", "round-robin"], &lines);
    set(&nodes, &[&EAGER[..], &[&format!("{RATE}=1")]].concat());
    nodes.join();
    (nodes, topic)
}

fn replicas_on(nodes: &Nodes, topic: &str, id: i32) -> usize {
    nodes.partitions(topic).iter().filter(|partition| partition.replicas.contains(&id)).count()
}

/// Returns whether the process of `node` has a thread whose name begins with `prefix`.
fn has_thread(node: &Broker, prefix: &str) -> bool {
    node.threads().iter().any(|thread| thread.name.starts_with(prefix))
}

#[test]
fn a_plan_is_shown_and_applied_although_the_command_is_killed() {
    let (nodes, topic) = crowded();
    let plan = until(nodes.node(1), &["cluster", "balance"], |plan| plan["moves"] != json!([]));
    let moves = plan["moves"].as_array().unwrap();
    let is_expected = |one: &Value| one["from"] == 1 && one["to"] == 2 && one["reason"] == "topic-replicas";
    assert!(moves.len() == 2 && moves.iter().all(is_expected), "{plan}");
    assert!(plan["bytes"].as_u64() > Some(2 * BYTES as u64) && plan["seconds"] == plan["bytes"], "{plan}");
    let text = nodes.ottla(&["cluster", "balance"], "");
    assert!(text.contains("evens the replicas of the topic") && text.contains("to copy: 2.9 MiB"), "{text}");
    assert_eq!(shown(nodes.node(1), &["cluster", "balance", "--apply", "--exclude", "crowd*"])["moves"], json!([]));
    assert_eq!(replicas_on(&nodes, &topic, 2), 0, "nothing has changed");

    let mut apply = ottla(nodes.node(1), &["cluster", "balance", "--apply"]).stdout(Stdio::null()).spawn().unwrap();
    let begun = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        until(nodes.node(1), &["cluster"], |cluster| cluster["moves"]["copied"].as_u64() > Some(0))
    }));
    apply.kill().unwrap();
    apply.wait().unwrap();
    begun.unwrap();
    // The rate holds the moves back, but no ordinary follower of the same leader.
    let live = nodes.create("live", &["--partitions", "2", "--replication-factor", "2"]);
    nodes.ottla(&["produce", &live, "--partitioner", "round-robin"], "a\nb\n");
    nodes.assert_equal_logs(&live);
    assert_eq!(replicas_on(&nodes, &topic, 1), 4, "no move has ended");
    assert!(has_thread(nodes.node(2), "followers-") && has_thread(nodes.node(2), "additions-"));

    set(&nodes, &[&format!("{RATE}=0")]);
    assert_eq!(shown(nodes.node(1), &["cluster", "balance", "--apply"])["applied"]["moves"], 0);
    assert_eq!([1, 2].map(|id| replicas_on(&nodes, &topic, id)), [2, 2]);
    assert!(nodes.ottla(&["cluster", "balance"], "").contains("the cluster is balanced"));
    assert_eq!(nodes.ottla(&["consume", &topic], "").len(), 4 * BYTES);
}

#[test]
fn the_balancer_is_switched_on_cancelled_and_resumed() {
    let (nodes, topic) = crowded();
    let switch = |switch: &[&str]| shown(nodes.node(1), &[&["cluster", "balance"], switch].concat());
    assert_eq!(switch(&["--mode", "continuous"])["mode"], "continuous");
    let cluster = until(nodes.node(2), &["cluster"], |cluster| cluster["balancer"]["moves"][1]["to"] == 2);
    assert_eq!(cluster["balancer"]["state"], "moving", "{cluster}");

    assert_eq!(switch(&["--cancel"])["paused_by_operator"], true);
    nodes.until(&topic, "the moves are cancelled", |all| all.iter().all(|partition| partition.replicas == [1]));
    assert!(nodes.ottla(&["cluster"], "").contains("balancer (mode continuous): paused"));
    let (code, said) = ended(nodes.node(1), &["cluster", "drain", "1"]);
    assert!(code == Some(1) && said.contains("--resume"), "{said}");

    set(&nodes, &[&format!("{RATE}=0"), "ottla.balance.rest.ms=0"]);
    assert_eq!(switch(&["--resume"])["paused_by_operator"], false);
    until_even(&nodes, 2);
}

/// Puts the only replicas of a new topic on node 1 of three, and spreads them with `ottla cluster balance`. The cluster
/// has a node of Apache Kafka, and therefore no balancer.
pub fn balances_without_a_balancer(nodes: &Nodes) {
    let topic = nodes.create("crowded", &["--partitions", "3", "--replication-factor", "1"]);
    nodes.ottla(&["produce", &topic, "--partitioner", "round-robin"], "a\nb\nc\n");
    let on_first =
        |index| (TopicPartition { topic: topic.clone(), partition: PartitionIndex(index) }, vec![BrokerId(1)]);
    let targets = [0, 1, 2].map(on_first);
    let refusals = block_on(async { connect(&nodes.addresses()).await.admin().reassign_all(&targets).await });
    assert_eq!(refusals.unwrap(), []);
    nodes.until(&topic, "node 1 has all", |all| all.iter().all(|partition| partition.replicas == [1]));
    set(nodes, &["ottla.balance.disk.percent=100"]);
    until(nodes.node(1), &["cluster", "balance"], |plan| plan["moves"] != json!([]) && plan["obstacles"] == json!([]));
    assert_eq!(shown(nodes.node(1), &["cluster", "balance", "--apply"])["balancer"], Value::Null);
    nodes.until(&topic, "each node has one", |all| {
        are_preferred(all) && (1..=3).all(|id| all.iter().any(|partition| partition.replicas == [id]))
    });
    assert_eq!(nodes.ottla(&["consume", &topic], "").lines().count(), 3);
    for id in [1, 2] {
        let (code, said) = ended(nodes.node(id), &["cluster", "balance", "--pause"]);
        assert!(code == Some(1) && said.contains("Apache Kafka"), "{said}");
    }
    let waited = shown(nodes.node(1), &["cluster", "wait", "--allow-outage"]);
    assert!(waited["accepted_outages"].to_string().contains("too-few-replicas"), "{waited}");
}

#[test(long)]
fn a_node_that_hangs_during_a_move_does_not_hang_the_overview() {
    // The node is not fenced, so clients keep its address.
    let nodes = Nodes::start_with(4, &["--set", "broker.session.timeout.ms=300000"]);
    let topic = nodes.create("moving", &["--partitions", "1", "--replication-factor", "1"]);
    set(&nodes, &[&format!("{RATE}=1")]);
    nodes.ottla(&["produce", &topic], &format!("{}\n", "x".repeat(500_000)).repeat(20));
    nodes.ottla(&["topic", "replicas", "4", &topic, "--no-wait"], "");
    signal(nodes.node(4), Signal::STOP);
    let said = format!("{:?}", ended(nodes.node(1), &["cluster", "--check"]));
    signal(nodes.node(4), Signal::CONT);
    assert!(said.contains("1 moving partition") && said.contains("node 4"), "{said}");
}

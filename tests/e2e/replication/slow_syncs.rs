//! Tests of nodes on overloaded storage, where each sync takes seconds.

use harness::Broker;
use harness::connection::Connection;

use super::Nodes;
use crate::cluster::{ended, shown};
use crate::request_cost::strace::{Tracer, require_strace};

/// Lets each sync of `node` take 2.2 s, which is longer than Raft's election timeout, until the tracer finishes.
pub fn slow_down_syncs(node: &Broker) -> Tracer {
    let calls = "fsync,fdatasync,syncfs";
    Tracer::attach_with(node, &["-e", &format!("trace={calls}"), "-e", &format!("inject={calls}:delay_enter=2200ms")])
}

/// Starts three voters, and returns them with the node of the active controller.
fn start() -> (Nodes, i32) {
    require_strace();
    let nodes = Nodes::start(3);
    assert_eventually!(ended(nodes.node(1), &["cluster", "wait"]).0 == Some(0), "the quorum has not grown");
    let active = shown(nodes.node(1), &["cluster", "quorum"])["leader"].as_i64().unwrap() as i32;
    (nodes, active)
}

#[test(needs_tools)]
fn a_controller_is_elected_although_a_vote_takes_longer_than_the_timeout() {
    let (mut nodes, active) = start();
    let others = nodes.others(active);
    let tracers = Vec::from_iter(others.iter().map(|id| slow_down_syncs(nodes.node(*id))));
    let elected = |nodes: &Nodes| -> usize {
        others.iter().map(|id| nodes.node(*id).stderr().matches("has the active controller now").count()).sum()
    };
    let before = elected(&nodes);
    nodes.node_mut(active).kill();
    assert_eventually!(elected(&nodes) > before, "no controller was elected");
    tracers.into_iter().for_each(|tracer| drop(tracer.finish()));
}

/// The node holds the lock of no log while it creates one.
#[test(needs_tools)]
fn a_node_that_creates_logs_slowly_is_named_and_the_others_serve_its_partitions_and_groups() {
    let (nodes, active) = start();
    let (healthy, slow) = (nodes.node(active), active % 3 + 1);
    for topic in ["__consumer_offsets", "old"] {
        Connection::open(nodes.node(slow)).create_topic_on(topic, &[slow, active, slow % 3 + 1], &[]);
    }
    nodes.ottla(&["produce", "old"], "one\n");
    nodes.ottla(&["consume", "old", "--group", "readers"], "");
    let tracer = slow_down_syncs(nodes.node(slow));
    let mut topics = ["new".to_owned()].into_iter().chain((1..).map(|number| format!("new-{number}")));
    let mut creates_a_log = || {
        let topic = topics.next().unwrap();
        assert_eq!(ended(healthy, &["topic", "create", &topic, "-p", "3", "--replication-factor", "3"]).0, Some(0));
        nodes.node(slow).stderr().lines().any(|line| line.contains("the log directory") && line.contains(" stalls "))
    };
    assert_eventually!(creates_a_log(), "the node has not noticed that its log directory stalls");
    let check = || ended(healthy, &["cluster", "--check"]).1;
    assert_eventually!(check().contains(&format!("the disk of node {slow} with")), "{}", check());
    let leads = |topic| Nodes::partitions_at(healthy, topic).iter().any(|one| one.leader == slow);
    assert_eventually!(!leads("new") && !leads("__consumer_offsets"), "the node has not stepped aside");
    let (code, said) = ended(healthy, &["group", "list"]);
    assert!(code == Some(0) && said.matches("readers").count() == 1, "{said}");
    drop(tracer.finish());
    nodes.until_in_sync("new");
}

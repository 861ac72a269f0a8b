//! Tests of deleted topics whose logs are on a node that leaves the cluster.

use harness::calls::topic_name;
use kafka_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use kafka_protocol::messages::{BrokerId, CreateTopicsRequest};

use super::*;
use crate::replication::Nodes;

/// Creates a topic with one record on these nodes, and deletes it.
fn create_and_delete(nodes: &Nodes, name: &str, replicas: &[i32]) {
    let assignment =
        CreatableReplicaAssignment::default().with_broker_ids(replicas.iter().map(|id| BrokerId(*id)).collect());
    let new = CreatableTopic::default().with_name(topic_name(name)).with_num_partitions(-1).with_replication_factor(-1);
    let request = CreateTopicsRequest::default().with_topics(vec![new.with_assignments(vec![assignment])]);
    assert_eq!(nodes.connection().call(7, &request.with_timeout_ms(30_000)).topics[0].error_code, 0);
    nodes.until_in_sync(name);
    nodes.ottla(&["produce", name], "a\n");
    topic(nodes.running(), &["delete", name]);
}

/// Runs `ottla cluster` with `args`. Returns its stderr if it succeeds.
fn warnings_of(nodes: &Nodes, args: &[&str]) -> Result<String, String> {
    let ended = run(&mut ottla(nodes.node(1), &[&["cluster"], args].concat()), b"");
    let said = String::from_utf8(ended.stderr).unwrap();
    if ended.status.success() { Ok(said) } else { Err(said) }
}

#[test(long)]
fn drain_and_remove_name_kept_logs_and_an_undelete_replaces_the_replicas() {
    let mut nodes = Nodes::start_with(4, &["--set", "ottla.balance=off"]);
    for (name, replicas) in [("one", &[4][..]), ("three", &[1, 2, 4]), ("four", &[1, 2, 3, 4]), ("elsewhere", &[1])] {
        create_and_delete(&nodes, name, replicas);
    }
    nodes.ottla(&["topic", "create", "everywhere", "--replication-factor", "4"], "");
    assert!(warnings_of(&nodes, &["drain", "4"]).is_err_and(|said| said.contains("`one`")));
    topic(nodes.node(1), &["delete", "everywhere", "--now", "--yes"]);
    let drained = warnings_of(&nodes, &["drain", "4"]).unwrap();
    assert!(nodes.node_mut(4).stop().success());
    for said in [drained, testkit::wait_for_ok(|| warnings_of(&nodes, &["remove", "4"]))] {
        let line_of = |name: &str| said.lines().find(|line| line.contains(&format!("`{name}`"))).unwrap_or_default();
        assert!(line_of("one").contains("the only logs") && line_of("elsewhere").is_empty(), "{said}");
        assert!(line_of("three").contains("needs the logs of other nodes"), "{said}");
    }

    let (code, said) = attempt(nodes.node(1), &["undelete", "three"]);
    assert!(code == 0 && !said.contains("warning"), "{said}");
    nodes.until_in_sync("three");
    assert_eq!(nodes.partitions("three")[0].replicas, [1, 2, 3]);
    assert_eventually!(!nodes.node(3).segment("three", 0).is_empty(), "the new replica lacks the record");
    assert_says(nodes.node(1), &["undelete", "four"], 0, "fewer replicas in 1 partition (3 instead of 4)");
}

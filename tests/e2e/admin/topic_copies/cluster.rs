//! Tests of undelete and fork on three nodes, of which one is away at times.

use super::*;
use crate::replication::{Nodes, PartitionState};
use crate::transactions::processing::coordinator;

/// Returns the values of all partitions of a topic, sorted.
fn consumed(nodes: &Nodes, topic: &str) -> Vec<String> {
    let mut values: Vec<String> = nodes.ottla(&["consume", topic], "").lines().map(str::to_owned).collect();
    values.sort();
    values
}

/// Writes `value` to each of the three partitions of a topic.
fn produce(nodes: &Nodes, topic: &str, value: &str) {
    for partition in ["0", "1", "2"] {
        nodes.ottla(&["produce", topic, "--partition", partition], &format!("{value}\n"));
    }
}

#[test(long)]
fn replicas_that_miss_a_deletion_a_fork_or_an_undelete_get_the_same_records() {
    let mut nodes = Nodes::start(3);
    let name = nodes.create("t", &["--partitions", "3"]);
    produce(&nodes, &name, "a");
    nodes.ottla(&["group", "reset", "g", "--topic", &name, "--to-latest", "--execute"], "");
    // A replica that leaves the ISR of the second topic joins its ELR.
    let trimmed = ["min.insync.replicas=2", "min.insync.replicas=3"]
        .map(|config| nodes.create("trimmed", &["--partitions", "3", "--config", config]));
    for name in &trimmed {
        // With the second record, each follower learns that the first one is committed.
        produce(&nodes, name, "removed");
        produce(&nodes, name, "left");
    }
    // Two of the three nodes have the controller on another one.
    for id in 1..=3 {
        let copy = format!("copy-{id}");
        topic(nodes.node(id), &["fork", &name, &copy]);
        assert!(nodes.until(&copy, "the fork", |_| true).iter().all(|partition| partition.isr.len() == 3));
    }

    // The coordinator of the group misses the last records and the deletion.
    let (away, _) = coordinator(&nodes, 0, "g");
    nodes.node_mut(away).kill();
    let is_without = |all: &[PartitionState]| all.iter().all(|one| one.leader >= 0 && !one.isr.contains(&away));
    nodes.until(&name, "the loss of a replica", is_without);
    produce(&nodes, &name, "b");
    // The node has all records of these topics, and misses only the new log start offsets.
    for name in &trimmed {
        nodes.until(name, "the loss of a replica", is_without);
        for partition in ["0", "1", "2"] {
            topic(nodes.running(), &["delete-records", name, "--partition", partition, "--before", "1"]);
        }
        topic(nodes.running(), &["delete", name]);
    }
    topic(nodes.running(), &["fork", &name, "late"]);
    topic(nodes.running(), &["delete", &name]);
    nodes.node_mut(away).start_again_there();
    for id in 1..=3 {
        assert_eq!(topic(nodes.node(id), &["list", "--deleted"])[0]["name"], *name);
    }
    topic(nodes.node(away), &["undelete", &name]);
    for topic in [name.as_str(), "late"] {
        nodes.until_in_sync(topic);
        assert_eq!(consumed(&nodes, topic), ["a", "a", "a", "b", "b", "b"], "{topic}");
        nodes.assert_equal_logs(topic);
    }
    for name in &trimmed {
        topic(nodes.node(away), &["undelete", name]);
        nodes.until_in_sync(name);
        assert_eq!(consumed(&nodes, name), ["left"; 3], "{name}");
    }
    assert_eq!(consumed(&nodes, "copy-1"), ["a", "a", "a"]);
    let offsets = || read_committed::offsets(&mut coordinator(&nodes, 0, "g").1, "g", &name, 3);
    assert_eventually!(offsets() == Some(vec![1, 1, 1]), "the group has the offsets {:?}", offsets());
}

#[test]
fn a_partition_is_incomplete_while_its_only_broker_is_down() {
    let mut nodes = Nodes::start(3);
    let name = nodes.create("t", &["--partitions", "1", "--replication-factor", "1"]);
    let away = nodes.partitions(&name)[0].replicas[0];
    assert_says(nodes.node(away), &["delete", &name], 0, "brings it back until");
    nodes.node_mut(away).kill();
    let listed = || attempt(nodes.running(), &["list", "--deleted", "--json"]).1;
    assert_eventually!(listed().contains(r#""incomplete_partitions":[0]"#), "the list is {}", listed());
}

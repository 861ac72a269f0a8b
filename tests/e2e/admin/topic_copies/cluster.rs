//! Tests of undelete and fork on three nodes, of which one is away at times.

use super::*;
use crate::replication::Nodes;
use crate::transactions::processing::coordinator;

/// Returns the values of all partitions of a topic, sorted.
fn consumed(nodes: &Nodes, topic: &str) -> Vec<String> {
    let mut values: Vec<String> = nodes.ottla(&["consume", topic], "").lines().map(str::to_owned).collect();
    values.sort();
    values
}

#[test]
fn replicas_that_miss_a_deletion_a_fork_or_an_undelete_get_the_same_records() {
    let mut nodes = Nodes::start(3);
    let name = nodes.create("t", &["--partitions", "3"]);
    let produce = |nodes: &Nodes, value: &str| {
        for partition in ["0", "1", "2"] {
            nodes.ottla(&["produce", &name, "--partition", partition], &format!("{value}\n"));
        }
    };
    produce(&nodes, "a");
    nodes.ottla(&["group", "reset", "g", "--topic", &name, "--to-latest", "--execute"], "");
    let trimmed = nodes.create("trimmed", &["--partitions", "3"]);
    for partition in ["0", "1", "2"] {
        nodes.ottla(&["produce", &trimmed, "--partition", partition], "removed\nleft\n");
    }
    // Two of the three nodes have the controller on another one.
    for id in 1..=3 {
        let copy = format!("copy-{id}");
        topic(nodes.node(id), &["fork", &name, &copy]);
        assert!(nodes.partitions(&copy).iter().all(|partition| partition.isr.len() == 3));
    }

    // The coordinator of the group misses the last records and the deletion.
    let (away, _) = coordinator(&nodes, 0, "g");
    nodes.node_mut(away).kill();
    nodes
        .until(&name, "the loss of a replica", |all| all.iter().all(|one| one.leader >= 0 && !one.isr.contains(&away)));
    produce(&nodes, "b");
    // The node has all records of this topic, and misses only the new log start offset.
    for partition in ["0", "1", "2"] {
        topic(nodes.running(), &["delete-records", &trimmed, "--partition", partition, "--before", "1"]);
    }
    topic(nodes.running(), &["delete", &trimmed]);
    topic(nodes.running(), &["fork", &name, "late"]);
    topic(nodes.running(), &["delete", &name]);
    nodes.node_mut(away).start_again_there();
    for id in 1..=3 {
        assert_eq!(topic(nodes.node(id), &["list", "--deleted"])[0]["name"], *name);
    }
    topic(nodes.node(away), &["undelete", &name]);
    for topic in [name.as_str(), "late"] {
        assert_eq!(consumed(&nodes, topic), ["a", "a", "a", "b", "b", "b"], "{topic}");
        nodes.until_in_sync(topic);
        nodes.assert_equal_logs(topic);
    }
    topic(nodes.node(away), &["undelete", &trimmed]);
    assert_eq!(consumed(&nodes, &trimmed), ["left"; 3]);
    assert_eq!(consumed(&nodes, "copy-1"), ["a", "a", "a"]);
    let offsets = || read_committed::offsets(&mut coordinator(&nodes, 0, "g").1, "g", &name, 3);
    assert_eventually!(offsets() == Some(vec![1, 1, 1]), "the group has the offsets {:?}", offsets());
}

//! Tests of the replicas that restored topics get.

use std::path::Path;

use harness::Broker;
use serde_json::Value;

use super::{AUTOMATIC, min_isr, run, until_replicas};
use crate::cluster::{cluster_of, ended};

/// The words of the warning for a backup that doesn't say which topics were growing.
const WARNING: &str = "the backup doesn't say whether somebody chose fewer than three replicas";

/// Returns the backup of a single node with two topics: `growing`, and `chosen`, for which somebody chose one replica.
fn backup_of_single_node() -> tempfile::TempDir {
    let node = Broker::own(&[]);
    run(&node, "topic create growing");
    run(&node, "topic create chosen --replication-factor 1");
    let backup = tempfile::tempdir().unwrap();
    run(&node, &format!("backup {}", backup.path().display()));
    backup
}

/// Restores `backup` with the further `options`, and returns all that the command prints.
fn restore(node: &Broker, backup: &Path, options: &[&str]) -> String {
    let (code, said) = ended(node, &[&["restore", backup.to_str().unwrap()], options].concat());
    assert_eq!(code, Some(0), "{said}");
    said
}

/// Makes the manifest of `backup` that of 0.41.0, which doesn't say which topics were growing.
fn remove_growth(backup: &Path) {
    let path = backup.join("manifest.json");
    let mut file: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    for topic in file["backup"]["topics"].as_array_mut().unwrap() {
        topic.as_object_mut().unwrap().remove("is_growing");
    }
    file["crc32c"] = harness::batch::crc32c(file["backup"].to_string().as_bytes()).into();
    std::fs::write(path, file.to_string()).unwrap();
}

#[test]
fn the_growing_topics_of_a_single_node_get_three_replicas_in_a_cluster() {
    let backup = backup_of_single_node();
    let nodes = cluster_of(3);
    let node = &nodes[0];

    let said = restore(node, backup.path(), &[]);
    assert!(!said.contains("warning"), "{said}");
    until_replicas(node, "growing", 3);
    assert_eq!(min_isr(node, "growing"), AUTOMATIC);
    until_replicas(node, "chosen", 1);

    restore(node, backup.path(), &["--topic", "growing", "--to", "two", "--replication-factor", "2"]);
    until_replicas(node, "two", 2);

    // The rule sees the replicas that the topic gets, not those of the copy.
    run(node, "config alter --broker-defaults --set ottla.topic.rule.safe=topic.replication_factor>=3");
    restore(node, backup.path(), &["--topic", "growing", "--to", "ruled"]);
}

#[test]
fn a_growing_topic_goes_on_growing_after_a_restore_on_a_single_node() {
    let backup = backup_of_single_node();
    let node = Broker::own(&[]);
    restore(&node, backup.path(), &[]);

    let _second = Broker::own(&["--join", node.bootstrap()]);
    until_replicas(&node, "growing", 2);
    until_replicas(&node, "chosen", 1);
}

#[test]
fn a_restore_warns_if_the_backup_does_not_say_which_topics_were_growing() {
    let backup = backup_of_single_node();
    remove_growth(backup.path());
    let node = Broker::own(&[]);

    let said = restore(&node, backup.path(), &["--dry-run"]);
    assert!(said.contains(&format!("{WARNING} for `chosen`, `growing`")), "{said}");
    let said = restore(&node, backup.path(), &["--replication-factor", "1"]);
    assert!(!said.contains(WARNING), "{said}");
}

#[test]
fn a_topic_that_a_restore_has_given_fewer_replicas_grows_again() {
    let nodes = cluster_of(2);
    let backup = tempfile::tempdir().unwrap();
    run(&nodes[0], "topic create two --replication-factor 2");
    run(&nodes[0], "topic create one --replication-factor 1");
    run(&nodes[0], &format!("backup {}", backup.path().display()));

    let new = Broker::own(&[]);
    restore(&new, backup.path(), &[]);
    let _second = Broker::own(&["--join", new.bootstrap()]);
    until_replicas(&new, "two", 2);
    until_replicas(&new, "one", 1);
}

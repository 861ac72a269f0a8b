//! Tests of what an operator needs after a mistake: the old records, the old state, and a plan that tells the truth.

use std::process::Command;

use harness::connection::Connection;
use harness::ottla_binary;
use harness::tools::{require, run};
use serde_json::json;

use super::{Backup, assert_warns, broker_with, fields, now_ms, objects, put, states, values, write};
use crate::cluster::ended;

#[test]
fn a_run_keeps_the_copy_from_before_a_compaction_policy_and_each_compacted_one() {
    let (broker, backup) = (broker_with(&["log.cleaner.backoff.ms=20"]), Backup::new());
    let configs = [("min.cleanable.dirty.ratio", "0"), ("segment.ms", "5000"), ("delete.retention.ms", "0")];
    Connection::open(&broker).create_topic_with("events", 1, &configs);
    // Each record is so much younger than the one before that it begins a segment.
    let mut times = (now_ms() - 3_600_000..).step_by(10_000);
    let mut add = |value: &str| put(&broker, "events", times.next().unwrap(), value);
    ["a", "b", "c"].into_iter().for_each(&mut add);
    backup.copy(&broker, &[]);
    objects(&broker, &["topic", "alter", "events", "--set", "cleanup.policy=compact"]);
    // This run finds no gap yet, and adds to the copy.
    backup.copy(&broker, &[]);
    let to_copy = ["--topic", "events", "--to", "copy", "--dry-run"];
    assert_warns(&backup.restore(&broker, &to_copy), "--config cleanup.policy=delete");
    for run in 3..=5 {
        ["obsolete", "obsolete", "old", "new"].into_iter().for_each(&mut add);
        assert_eventually!(values(&broker, "events") == ["old", "new"], "the log is not compacted");
        let copied = backup.copy(&broker, &[]);
        assert_eq!(fields(&copied, "topic", "anew"), [true]);
        assert_eq!(fields(&copied, "warning", "text").len(), usize::from(run == 3), "{copied:?}");
    }
    objects(&broker, &["backup", "prune", &backup.path, "--execute"]);
    let expected =
        json!({"events@1": "replaced", "events@3": "replaced", "events@4": "replaced", "events@5": "current"});
    assert_eq!(states(&backup, &broker), expected);
    backup.restore(&broker, &["--topic", "events@1", "--to", "history", "--config", "cleanup.policy=delete"]);
    assert_eq!(values(&broker, "history"), ["a", "b", "c"]);
    let previous = ["--topic", "events@4", "--to", "copy", "--dry-run"];
    assert_warns(&backup.restore(&broker, &previous), "keys that were deleted after");
}

#[test(needs_tools)]
fn the_plan_warns_of_rescued_records_that_expire_again_and_a_terminal_asks() {
    require("script", &["--version"]);
    let (broker, backup) = (broker_with(&["log.retention.ms=-1"]), Backup::new());
    let mut connection = Connection::open(&broker);
    connection.create_topic_with("t", 1, &[("cleanup.policy", "compact,delete")]);
    put(&broker, "t", now_ms() - 86_400_000, &"old".repeat(1_000));
    put(&broker, "t", now_ms(), "fresh");
    backup.copy(&broker, &[]);
    assert_eq!(connection.delete_records(2, "t", 0, 1), Ok(1));
    objects(&broker, &["topic", "alter", "t", "--set", "retention.ms=3600000", "--set", "retention.bytes=1000"]);
    backup.copy(&broker, &[]);
    let rescue = ["--topic", "t", "--to", "back", "--with-expired"];
    let plan = backup.restore(&broker, &[&rescue[..], &["--dry-run"]].concat());
    for way_out in ["--config retention.ms=-1", "--config retention.bytes=-1", "without --with-expired"] {
        assert_warns(&plan, way_out);
    }
    let kept = ["--dry-run", "--config", "retention.ms=-1", "--config", "retention.bytes=-1"];
    assert_eq!(fields(&backup.restore(&broker, &[&rescue[..], &kept].concat()), "topic", "expiring_bytes"), [0]);

    let line = format!("{} restore {} {} -b {}", ottla_binary(), backup.path, rescue.join(" "), broker.bootstrap());
    let asked = run(Command::new("script").args(["--quiet", "--return", "--command", &line, "/dev/null"]), b"n\n");
    let shown = String::from_utf8_lossy(&asked.stdout);
    assert!(!asked.status.success() && shown.contains("with 3 warnings? [y/N]"), "{shown}");
    assert_eq!(connection.topics(), ["t"]);
}

#[test]
fn a_topic_that_was_created_again_and_is_empty_does_not_hide_the_full_copy() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    Connection::open(&source).create_topic("orders", 1);
    write(&source, "orders", 0, &["valuable"]);
    backup.copy(&source, &[]);
    objects(&source, &["topic", "delete", "orders"]);
    Connection::open(&source).create_topic("orders", 1);
    backup.copy(&source, &[]);
    let list = objects(&source, &["backup", "list", &backup.path]);
    for printed in [list, backup.restore(&target, &["--dry-run"])] {
        assert_warns(&printed, "`orders` is empty, but its earlier copy has 1 record");
    }
    assert_warns(&backup.restore(&target, &["--topic", "orders"]), "comes from copy `orders@1`");
    assert_eq!(values(&target, "orders"), ["valuable"]);
    backup.restore(&target, &["--topic", "orders@2", "--to", "empty"]);
    assert_eq!(values(&target, "empty"), [""; 0]);
}

/// The log continues at its old end, as if its records had expired.
#[test]
fn a_run_keeps_the_copy_of_a_log_that_its_broker_has_lost() {
    let (mut broker, backup) = (broker_with(&[]), Backup::new());
    for topic in ["lost", "emptied"] {
        Connection::open(&broker).create_topic(topic, 1);
        write(&broker, topic, 0, &["valuable"]);
    }
    backup.copy(&broker, &[]);
    assert_eq!(Connection::open(&broker).delete_records(2, "emptied", 0, 1), Ok(1));
    assert!(broker.stop().success());
    std::fs::remove_dir_all(broker.partition_dir("lost", 0)).unwrap();
    broker.start_again();
    assert_warns(&backup.copy(&broker, &[]), "the cluster has lost records of copy `lost@1`");
    assert_warns(&backup.restore(&broker, &["--topic", "emptied", "--to", "new", "--dry-run"]), "--with-expired");
    objects(&broker, &["backup", "prune", &backup.path, "--execute"]);
    backup.restore(&broker, &["--topic", "lost", "--to", "back"]);
    assert_eq!(values(&broker, "back"), ["valuable"]);
}

#[test]
fn a_restore_keeps_the_schemas_compacted_and_their_deletion_fails_the_check() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    Connection::open(&source).create_topic_with("_schemas", 1, &[("cleanup.policy", "compact")]);
    Connection::open(&source).create_topic_with("table", 1, &[("cleanup.policy", "compact")]);
    backup.copy(&source, &[]);
    let plan = backup.restore(&target, &["--config", "cleanup.policy=delete"]);
    assert_eq!(
        fields(&plan, "topic", "configs"),
        ["compact", "delete"].map(|policy| json!({"cleanup.policy": policy}))
    );
    objects(&target, &["topic", "delete", "_schemas", "--lose-schemas"]);
    let (code, said) = ended(&target, &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("`ottla topic undelete _schemas`"), "{said}");
}

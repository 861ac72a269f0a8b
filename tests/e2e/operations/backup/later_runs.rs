//! Tests of the runs after the first one: they add what is new, and notice what else has happened to a topic.

use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::tools::output_of;
use serde_json::{Value, json};

use super::{Backup, assert_warns, broker_with, commit, failure, fields, objects, records, states, values, write};
use crate::groups::member::committed;
use crate::replication::Nodes;

#[test]
fn a_run_fails_while_groups_have_no_coordinator() {
    let settings = ["--set", "offsets.topic.replication.factor=1", "--set", "offsets.topic.num.partitions=3"];
    let (mut nodes, backup) = (Nodes::start_with(3, &settings), Backup::new());
    let topic = nodes.create("orders", &["--replication-factor", "3"]);
    nodes.ottla(&["group", "reset", "readers", "--topic", &topic, "--to-earliest", "--execute"], "");
    // A node may have none of the partitions. Node 1 is spared, so that no election of a controller is needed.
    let led =
        nodes.until("__consumer_offsets", "all partitions have leaders", |all| all.iter().all(|one| one.leader > 0));
    nodes.node_mut(led.iter().map(|one| one.leader).max().unwrap()).kill();
    nodes.until("__consumer_offsets", "a partition has no leader", |all| all.iter().any(|one| one.leader < 0));
    let (code, error) = failure(nodes.running(), &["backup", &backup.path]);
    assert!(code == 1 && error.contains("has no leader") && error.contains("--without offsets"), "{error}");
}

#[test]
fn jobs_in_a_partition_without_a_start_offset_are_neither_hidden_nor_skipped() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    Connection::open(&source).create_topic("jobs", 2);
    objects(
        &source,
        &["group", "reset", "workers", "--type", "share", "--topic", "jobs:0", "--to-earliest", "--execute"],
    );
    write(&source, "jobs", 1, &["a", "b"]);
    let lags = objects(&source, &["group", "lag", "workers"]);
    assert_eq!(fields(&lags, "share", "lag"), [json!(0), Value::Null]);
    backup.copy(&source, &[]);
    backup.restore(&target, &[]);
    assert_eq!(objects(&target, &["consume", "jobs", "--queue", "workers"]).len(), 2);
}

#[test]
fn a_run_adds_what_is_new_and_keeps_what_the_cluster_has_deleted() {
    let (broker, backup) = (broker_with(&[]), Backup::new());
    let mut connection = Connection::open(&broker);
    connection.create_topic("orders", 1);
    // Too large for the next run to write it again with its own records.
    let large = "x".repeat(600_000);
    (0..2).for_each(|_| write(&broker, "orders", 0, &[&large]));
    assert_eq!(fields(&backup.copy(&broker, &[]), "topic", "records"), [2]);
    assert_eq!(fields(&backup.copy(&broker, &[]), "topic", "records"), [0]);
    write(&broker, "orders", 0, &["missed"]);
    assert_eq!(connection.delete_records(2, "orders", 0, 3), Ok(3));
    write(&broker, "orders", 0, &["a"]);
    assert_warns(&backup.copy(&broker, &[]), "offsets 2 to 2 were deleted before they were copied");
    write(&broker, "orders", 0, &["b"]);
    commit(&broker, "orders", 4);
    assert_eq!(fields(&backup.copy(&broker, &[]), "topic", "records"), [1]);
    backup.restore(&broker, &["--topic", "orders", "--to", "whole", "--with-expired", "--without", "offsets"]);
    assert_eq!(values(&broker, "whole"), [&large, &large, "a", "b"]);

    let freed = |more: &[&str]| {
        fields(&objects(&broker, &[&["backup", "prune", &backup.path], more].concat()), "summary", "freed_bytes")
    };
    assert!(freed(&[])[0].as_u64() > Some(1_200_000) && freed(&[]) == freed(&["--execute"]) && freed(&[]) == [0]);

    objects(&broker, &["topic", "delete", "orders", "whole"]);
    connection.create_topic("orders", 1);
    write(&broker, "orders", 0, &["of", "the", "second", "topic", "with", "this", "name"]);
    assert_warns(&backup.copy(&broker, &[]), "no longer has the topic of copy `orders@1`");
    assert_eq!(states(&backup, &broker), json!({"orders@1": "deleted", "orders@5": "current"}));
    backup.restore(&broker, &["--topic", "orders@1", "--to", "first", "--with-offsets"]);
    assert_eq!(values(&broker, "first"), ["a", "b"]);
    assert_eq!(committed(&mut connection, "readers", "first")[0], 4);
    objects(&broker, &["backup", "verify", &backup.path]);
}

#[test]
fn records_that_kafka_streams_has_processed_and_deleted_are_not_missed() {
    let (broker, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    let mut connection = Connection::open(&broker);
    let topics = [("app-repartition", "-1"), ("expiring-repartition", "86400000"), ("orders", "-1")];
    for (topic, retention_ms) in topics {
        connection.create_topic_with(topic, 1, &[("retention.ms", retention_ms)]);
        write(&broker, topic, 0, &["copied"]);
    }
    backup.copy(&broker, &[]);
    for (topic, _) in topics {
        write(&broker, topic, 0, &["processed"]);
        assert_eq!(connection.delete_records(2, topic, 0, 2), Ok(2));
    }
    for printed in [backup.copy(&broker, &[]), backup.restore(&target, &[])] {
        let warnings = Value::from(fields(&printed, "warning", "text")).to_string();
        assert_eq!(topics.map(|(topic, _)| warnings.contains(topic)), [false, true, true], "{warnings}");
    }
    assert_eq!(Connection::open(&target).earliest_offset("app-repartition", 0), Ok(2));
}

/// A node that is put back to a snapshot of its disk gives the same offsets and leader epochs to other records.
#[test]
fn records_that_the_cluster_has_lost_stay_in_a_copy_of_their_own() {
    replace_a_record_by(&["in its place", "later"]);
}

#[test]
fn lost_records_are_noticed_in_a_log_that_has_grown_to_the_same_end() {
    replace_a_record_by(&["in its place"]);
}

fn replace_a_record_by(new: &[&str]) {
    let (mut broker, backup) = (broker_with(&[]), Backup::new());
    let (data, snapshot) = (broker.data_dir(), broker.home().join("snapshot"));
    Connection::open(&broker).create_topic("orders", 1);
    write(&broker, "orders", 0, &["kept"]);
    broker.stop();
    output_of(Command::new("cp").arg("-a").args([&data, &snapshot]), b"");
    broker.start_again();
    write(&broker, "orders", 0, &["lost"]);
    backup.copy(&broker, &[]);
    broker.stop();
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(snapshot, data).unwrap();
    broker.start_again();
    new.iter().for_each(|value| write(&broker, "orders", 0, &[value]));

    assert_warns(&backup.copy(&broker, &[]), "has lost records of copy `orders@1`");
    assert_eq!(states(&backup, &broker), json!({"orders@1": "replaced", "orders@2": "current"}));
    backup.restore(&broker, &["--topic", "orders@1", "--to", "before"]);
    backup.restore(&broker, &["--topic", "orders", "--to", "after"]);
    assert_eq!(values(&broker, "before"), ["kept", "lost"]);
    assert_eq!(values(&broker, "after"), [&["kept"], new].concat());
}

#[test]
fn a_compacted_topic_is_copied_again_only_if_tombstones_may_be_missed() {
    let (broker, backup) = (broker_with(&["log.cleaner.backoff.ms=20"]), Backup::new());
    let mut connection = Connection::open(&broker);
    let mut time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64 - 3_600_000;
    // Each record is so much younger than the one before that it begins a segment.
    let mut put = |topic: &str, key: &str, value: Option<&str>| {
        time += 10_000;
        let record = Record { key: Some(key.into()), value: value.map(Into::into), ..Record::of("") };
        Connection::open(&broker)
            .produce(topic, 0, batch::at(time, &batch::encode(Identity::NONE, &[record])))
            .unwrap();
    };
    let topics = [("hasty", "0"), ("patient", "86400000")];
    for (topic, retention_ms) in topics {
        let configs = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"), ("segment.ms", "5000")];
        connection.create_topic_with(topic, 1, &[&configs[..], &[("delete.retention.ms", retention_ms)]].concat());
        put(topic, "deleted", Some("secret"));
        put(topic, "kept", Some("kept"));
    }
    backup.copy(&broker, &[]);
    for (topic, _) in topics {
        for (key, value) in [("deleted", None), ("other", Some("old")), ("other", Some("new"))] {
            put(topic, key, value);
        }
        // A tombstone leaves with the second compaction that meets it, and each needs new records.
        testkit::wait_until("the log is compacted", || {
            put(topic, "filler", Some("filler"));
            let left = values(&broker, topic);
            !left.contains(&"old".into()) && left.contains(&Value::Null) == (topic == "patient")
        });
    }
    assert_eq!(fields(&backup.copy(&broker, &[]), "topic", "anew"), [true, false]);
    for (topic, _) in topics {
        let copy = format!("{topic}-copy");
        backup.restore(&broker, &["--topic", topic, "--to", &copy]);
        let of_key = records(&broker, &copy).into_iter().rfind(|record| record["key"] == "deleted");
        assert_eq!(of_key.map_or(Value::Null, |record| record["value"].clone()), Value::Null, "{topic}");
        assert!(values(&broker, &copy).contains(&"kept".into()));
    }
}

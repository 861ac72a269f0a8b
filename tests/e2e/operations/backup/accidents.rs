//! Tests of what an operator needs after a mistake: the old records, the old state, and a plan that tells the truth.

use std::process::Command;

use serde_json::json;

use super::{
    Backup, assert_warns, broker_with, commit, commit_as, fields, now_ms, objects, put, secure_broker, states, values,
    write,
};
use crate::cli::ottla;
use crate::cluster::ended;
use crate::groups::member::committed;
use crate::harness::{Broker, ottla_binary};
use crate::raw::Connection;
use crate::tools::{output_of, require, run};

/// Returns a time after all that has happened, and before all that will.
fn moment() -> String {
    let before = now_ms();
    assert_eventually!(now_ms() > before + 1, "the clock stands still");
    format!("@{}", before + 1)
}

#[test]
fn a_run_keeps_the_copy_from_before_a_compaction_policy_and_the_previous_compacted_one() {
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
    let expected = json!({"events@1": "replaced", "events@4": "replaced", "events@5": "current"});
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

#[test]
fn until_brings_the_records_up_to_the_time_with_the_topics_configs_and_offsets_of_the_run_before() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    let mut connection = Connection::open(&source);
    ["orders", "dropped"].into_iter().for_each(|topic| connection.create_topic(topic, 1));
    write(&source, "orders", 0, &["first"]);
    let before_all_runs = moment();
    put(&source, "orders", now_ms() + 3_600_000, "of a fast clock");
    write(&source, "dropped", 0, &["needed"]);
    commit(&source, "orders", 1);
    backup.copy(&source, &[]);
    write(&source, "orders", 0, &["between the runs"]);
    connection.create_topic("young", 1);
    write(&source, "young", 0, &["in time"]);
    commit_as(&source, "newcomers", "orders", 2);
    let before_the_accident = moment();
    write(&source, "orders", 0, &["wrong"]);
    commit(&source, "orders", 4);
    assert_eq!(connection.delete_records(2, "orders", 0, 2), Ok(2));
    objects(&source, &["topic", "alter", "orders", "--partitions", "2", "--set", "retention.bytes=9999999"]);
    objects(&source, &["topic", "delete", "dropped"]);
    connection.create_topic("later", 1);
    write(&source, "later", 0, &["too late"]);
    (0..2).for_each(|_| _ = backup.copy(&source, &[]));

    let plan = backup.restore(&target, &["--until", &before_the_accident]);
    assert_eq!(fields(&plan, "topic", "name"), ["dropped", "orders", "young"]);
    assert_eq!(fields(&plan, "topic", "records"), [1, 3, 1]);
    assert_eq!(fields(&plan, "topic", "partitions"), [1, 1, 1]);
    assert_eq!(fields(&plan, "topic", "configs")[1], json!({}));
    assert_eq!(values(&target, "orders"), ["first", "of a fast clock", "between the runs"]);
    assert_eq!([values(&target, "dropped"), values(&target, "young")], [["needed"], ["in time"]]);
    let mut restored = Connection::open(&target);
    assert_eq!((committed(&mut restored, "readers", "orders")[0], restored.latest_offset("orders", 0)), (1, Ok(3)));
    assert_eq!(committed(&mut restored, "newcomers", "orders")[0], 0, "without an offset the group would skip records");

    let early = backup.restore(&target, &["--topic", "orders", "--to", "early", "--until", &before_all_runs]);
    assert_warns(&early, "the backup has no run before");
    assert_eq!(fields(&early, "topic", "lacks"), [json!([])]);
    assert_eq!((values(&target, "early"), committed(&mut restored, "readers", "early")[0]), (vec!["first".into()], 0));

    let pruned =
        objects(&source, &["backup", "prune", &backup.path, "--runs-before", &before_the_accident, "--execute"]);
    assert_eq!(fields(&pruned, "runs", "runs"), [1]);
    let again = ["--topic", "orders", "--to", "again", "--until", &before_the_accident, "--dry-run"];
    assert_warns(&backup.restore(&target, &again), "the backup has no run before");
    objects(&source, &["backup", "verify", &backup.path]);
}

#[test]
fn until_brings_back_the_acls_of_the_run_before() {
    let (home, backup) = (tempfile::tempdir().unwrap(), Backup::new());
    let password = home.path().join("password").to_str().unwrap().to_owned();
    std::fs::write(&password, "a long password\n").unwrap();
    let (source, target) = (secure_broker(&password), secure_broker(&password));
    let login = ["--as", "admin", "--password-file", password.as_str()];
    let as_admin = |broker: &Broker, args: &str| {
        output_of(&mut ottla(broker, &[&args.split(' ').collect::<Vec<_>>(), &login[..]].concat()), b"")
    };
    as_admin(&source, "acl add --user alice --do write --topic orders");
    let acls = as_admin(&source, "acl list");
    backup.copy(&source, &login);
    let before_the_accident = moment();
    as_admin(&source, "acl add --user mallory --do read --topic orders");
    backup.copy(&source, &login);
    backup.restore(&target, &[&["--until", &before_the_accident], &login[..]].concat());
    assert_eq!(as_admin(&target, "acl list"), acls);
}

/// The log goes on at its old end, as if its records had expired.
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
fn until_warns_of_keys_that_a_compaction_has_taken_before_their_copy() {
    let (broker, backup) = (broker_with(&["log.cleaner.backoff.ms=20"]), Backup::new());
    let configs = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"), ("segment.ms", "1")];
    Connection::open(&broker).create_topic_with("table", 1, &configs);
    put(&broker, "table", now_ms() - 20_000, "copied");
    backup.copy(&broker, &[]);
    put(&broker, "table", now_ms() - 10_000, "good");
    let before_the_accident = moment();
    [10_000, 20_000].into_iter().for_each(|later| put(&broker, "table", now_ms() + later, "bad"));
    assert_eventually!(values(&broker, "table") == ["bad", "bad"], "the log is not compacted");
    backup.copy(&broker, &[]);
    let plan = backup.restore(&broker, &["--topic", "table", "--to", "back", "--until", &before_the_accident]);
    assert_warns(&plan, "may lack keys");
}

#[test]
fn a_restore_keeps_the_schemas_compacted_and_warns_of_those_of_another_cluster() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    Connection::open(&source).create_topic_with("_schemas", 1, &[("cleanup.policy", "compact")]);
    Connection::open(&source).create_topic_with("table", 1, &[("cleanup.policy", "compact")]);
    backup.copy(&source, &[]);
    let plan = backup.restore(&target, &["--config", "cleanup.policy=delete"]);
    assert_eq!(
        fields(&plan, "topic", "configs"),
        ["compact", "delete"].map(|policy| json!({"cleanup.policy": policy}))
    );
    assert_warns(&backup.restore(&target, &["--skip-existing"]), "wrong schemas");
    objects(&target, &["topic", "delete", "_schemas", "--lose-schemas"]);
    let (code, said) = ended(&target, &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("`ottla topic undelete _schemas`"), "{said}");
}

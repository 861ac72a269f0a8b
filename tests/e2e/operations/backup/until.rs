//! Tests of `ottla restore --until`.

use harness::Broker;
use harness::batch::Record;
use harness::connection::Connection;
use harness::tools::output_of;
use serde_json::json;

use super::{
    Backup, assert_warns, broker_with, commit, commit_as, fields, now_ms, objects, put, secure_broker, states, values,
    write,
};
use crate::cli::ottla;
use crate::groups::member::committed;
use crate::replication::Nodes;
use crate::transactions::writer::{Writer, coordinator_of};

/// Returns a time after all that has happened, and before all that will.
fn moment() -> String {
    let before = now_ms();
    assert_eventually!(now_ms() > before + 1, "the clock stands still");
    format!("@{}", before + 1)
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

    let early = ["--topic", "orders", "--to", "early", "--with-offsets", "--until", &before_all_runs];
    let early = backup.restore(&target, &early);
    assert_warns(&early, "the backup has no run before");
    assert_eq!(fields(&early, "topic", "lacks"), [json!([])]);
    assert_eq!((values(&target, "early"), committed(&mut restored, "readers", "early")[0]), (vec!["first".into()], 0));

    let pruned =
        objects(&source, &["backup", "prune", &backup.path, "--runs-before", &before_the_accident, "--execute"]);
    assert_eq!(fields(&pruned, "runs", "runs"), [1]);
    let again = ["--topic", "orders", "--to", "again", "--until", &before_the_accident, "--cut", "late", "--dry-run"];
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
    // The log doesn't end in the gap, where it would need a marker that kafka-go takes for a record.
    assert_eq!(Connection::open(&broker).latest_offset("back", 0), Ok(1));
}

/// Runs a backup after each of four nights, in which the compacted `topic` has lost all earlier records. Returns a time
/// after each run.
fn back_up_four_nights(broker: &Broker, backup: &Backup, topic: &str) -> [String; 4] {
    let configs = [("min.cleanable.dirty.ratio", "0"), ("segment.ms", "5000"), ("delete.retention.ms", "0")];
    Connection::open(broker).create_topic_with(topic, 1, &[&configs[..], &[("cleanup.policy", "compact")]].concat());
    // Each record is so much younger than the one before that it begins a segment.
    let mut times = (now_ms() - 3_600_000..).step_by(10_000);
    ["first", "second", "third", "fourth"].map(|night| {
        ["obsolete", "obsolete", night, night].into_iter().for_each(|it| put(broker, topic, times.next().unwrap(), it));
        assert_eventually!(values(broker, topic) == [night, night], "the log is not compacted");
        backup.copy(broker, &[]);
        moment()
    })
}

#[test]
fn until_takes_the_copy_that_a_compacted_topic_had_then_and_fails_once_that_is_pruned() {
    let (broker, target, backup) = (broker_with(&["log.cleaner.backoff.ms=20"]), broker_with(&[]), Backup::new());
    let [first, second, third, fourth] = back_up_four_nights(&broker, &backup, "table");
    let prune = |option: &str, value: &str| {
        fields(&objects(&broker, &["backup", "prune", &backup.path, option, value, "--execute"]), "topic", "label")
    };
    let assert_gone = |options: &[&str]| {
        let (_, error) = backup.refused_restore(&target, options);
        assert!(error.contains("no longer has `table` as it was at that time"), "{error}");
    };
    assert_warns(&backup.restore(&broker, &["--topic", "table", "--to", "a", "--until", &first]), "may lack keys");
    assert_eq!(values(&broker, "a"), ["first", "first"]);

    assert_eq!(prune("--records-before", &second), ["table@1"]);
    backup.restore(&broker, &["--topic", "table", "--to", "b", "--until", &second]);
    assert_eq!(values(&broker, "b"), ["second", "second"]);
    assert_eq!(prune("--records-before", &third), ["table@2"]);
    assert_gone(&["--until", &second]);
    assert_gone(&["--until", &second, "--topic", "table"]);
    assert_eq!(Connection::open(&target).topics(), [""; 0]);
    assert_warns(&backup.restore(&target, &["--until", &second, "--topic", "table@3", "--dry-run"]), "begun later");
    prune("--runs-before", &second);
    assert_gone(&["--until", &second]);
    backup.restore(&target, &["--until", &third]);
    assert_eq!(values(&target, "table"), ["third", "third"]);

    assert_eq!(prune("--records-before", &fourth), ["table@3"]);
    assert_eq!(states(&backup, &broker), json!({"table@4": "current"}));
    objects(&broker, &["backup", "verify", &backup.path]);
}

#[test]
fn until_takes_the_first_copy_of_the_schemas_that_reaches_the_time() {
    let (broker, target, backup) = (broker_with(&["log.cleaner.backoff.ms=20"]), broker_with(&[]), Backup::new());
    let [first, ..] = back_up_four_nights(&broker, &backup, "_schemas");
    assert_eq!(fields(&backup.restore(&target, &["--until", &first]), "topic", "label"), ["_schemas@2"]);
}

#[test]
fn until_brings_a_transaction_whole_or_not_at_all() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    ["debits", "credits"].into_iter().for_each(|topic| Connection::open(&source).create_topic(topic, 1));
    backup.copy(&source, &[]);
    let (mut open, mut done) = (Writer::start(&source, "open", 60_000), Writer::start(&source, "done", 60_000));
    open.write_at(Some(now_ms()), "debits", 0, &[Record::of("half")]);
    done.write_at(Some(now_ms()), "debits", 0, &[Record::of("whole")]);
    done.write_at(Some(now_ms() + 60_000), "credits", 0, &[Record::of("of a fast clock")]);
    done.commit();
    assert_eventually!(Connection::open(&source).latest_offset("debits", 0) == Ok(3), "a marker is missing");
    assert_eventually!(Connection::open(&source).latest_offset("credits", 0) == Ok(2), "a marker is missing");
    write(&source, "debits", 0, &["plain"]);
    let before_the_accident = moment();
    open.write_at(Some(now_ms()), "credits", 0, &[Record::of("other half")]);
    open.commit();
    backup.copy(&source, &[]);

    let plan = backup.restore(&target, &["--until", &before_the_accident]);
    assert_eq!(values(&target, "debits"), ["whole", "plain"]);
    assert_eq!(values(&target, "credits"), ["of a fast clock"]);
    assert_eq!(fields(&plan, "topic", "records"), [1, 2]);
    assert_eq!(fields(&plan, "warning", "text"), [""; 0]);
    backup.restore(&target, &["--topic", "debits", "--to", "all"]);
    assert_eq!(values(&target, "all"), ["half", "whole", "plain"]);
}

/// The markers are moments apart, like those of one commit. One is written by the coordinator, one by another node.
#[test]
fn until_tells_the_transactions_of_a_producer_apart() {
    let (nodes, target, backup) = (Nodes::start(3), broker_with(&[]), Backup::new());
    let coordinator = coordinator_of(&mut Connection::open(nodes.node(1)), "quick");
    let other = coordinator % 3 + 1;
    let open = |id: i32| Connection::open(nodes.node(id));
    open(coordinator).create_topic_on("first", &[coordinator], &[]);
    open(other).create_topic_on("second", &[other], &[]);
    backup.copy(nodes.node(1), &[]);
    let mut writer = Writer::with(open(coordinator), open(coordinator), "quick", 60_000);
    writer.write_at(Some(now_ms()), "first", 0, &[Record::of("in time")]);
    writer.commit();
    let before_the_accident = moment();
    writer.reconnect(open(coordinator), open(other));
    writer.write_at(Some(now_ms() - 60_000), "second", 0, &[Record::of("too late")]);
    writer.commit();
    backup.copy(nodes.node(1), &[]);

    let plan = backup.restore(&target, &["--until", &before_the_accident]);
    assert_eq!((values(&target, "first"), values(&target, "second")), (vec!["in time".into()], vec![]));
    assert_eq!(fields(&plan, "warning", "text"), [""; 0]);
}

#[test]
fn until_warns_only_of_missed_records_that_may_be_older_than_the_time() {
    let (broker, backup) = (broker_with(&[]), Backup::new());
    let mut connection = Connection::open(&broker);
    connection.create_topic("orders", 1);
    backup.copy(&broker, &[]);
    write(&broker, "orders", 0, &["in time"]);
    let early = moment();
    write(&broker, "orders", 0, &["later"]);
    backup.copy(&broker, &[]);
    write(&broker, "orders", 0, &["missed"]);
    let late = moment();
    assert_eq!(connection.delete_records(2, "orders", 0, 3), Ok(3));
    backup.copy(&broker, &[]);
    let lacks = |until: &str| {
        let plan = backup.restore(&broker, &["--topic", "orders", "--to", "back", "--until", until, "--dry-run"]);
        fields(&plan, "topic", "lacks").remove(0)
    };
    assert_eq!([lacks(&early), lacks(&late)], [json!([]), json!(["missed"])]);
}

#[test]
fn a_restore_warns_if_a_committed_transaction_may_lie_partly_behind_an_open_one() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    ["debits", "credits"].into_iter().for_each(|topic| Connection::open(&source).create_topic(topic, 1));
    let (mut open, mut done) = (Writer::start(&source, "open", 60_000), Writer::start(&source, "done", 60_000));
    open.write("credits", 0, &[Record::of("in the way")]);
    ["debits", "credits"].into_iter().for_each(|topic| _ = done.write(topic, 0, &[Record::of("half")]));
    done.commit();
    assert_eventually!(Connection::open(&source).latest_offset("debits", 0) == Ok(2), "a marker is missing");
    backup.copy(&source, &[]);
    assert_warns(&backup.restore(&target, &["--dry-run"]), "`debits` may get a part of a transaction");

    open.commit();
    assert_eventually!(Connection::open(&source).latest_offset("credits", 0) == Ok(4), "a marker is missing");
    backup.copy(&source, &[]);
    assert_eq!(fields(&backup.restore(&target, &["--dry-run"]), "warning", "text"), [""; 0]);
    backup.copy(&source, &["--topic", "debits"]);
    assert_warns(&backup.restore(&target, &["--dry-run"]), "`debits` may get a part of a transaction");
}

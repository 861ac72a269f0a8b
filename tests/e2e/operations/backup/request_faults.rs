//! Tests of backups and restores behind a proxy that shows the order of their requests, and makes single ones fail.

use std::process::Command;
use std::sync::{Arc, Mutex};
use std::thread;

use client::ErrorCode;
use harness::batch::Record;
use harness::connection::Connection;
use harness::tools::{output_of, run};
use harness::{Broker, ottla_binary};
use serde_json::json;

use super::{Backup, assert_warns, broker_with, commit, commit_as, failure, fields, objects, write};
use crate::cli::ottla;
use crate::client_library::proxy::{Fault, Faults, Proxy};
use crate::transactions::writer::{Writer, coordinator_of};

const LIST_OFFSETS: i16 = 2;
const OFFSET_FETCH: i16 = 9;
const FIND_COORDINATOR: i16 = 10;
const DESCRIBE_CONFIGS: i16 = 32;
const DESCRIBE_SHARE_GROUP_OFFSETS: i16 = 90;
const RESTORE_BATCHES: i16 = 20016;
/// An error for the last partition of a DescribeShareGroupOffsets response. Only empty fields follow its error code.
const UNREADABLE_STATE: Fault = Fault::ErrorCodeAt { from_end: 10, code: ErrorCode::COORDINATOR_NOT_AVAILABLE };

/// Starts a broker with the topics `jobs` and `orders`, and a share group `workers` at the start of `jobs`. Commands
/// send all requests for groups and partitions through a proxy, which causes no faults yet.
fn broker_behind_proxy() -> (Broker, String, Arc<Mutex<Faults>>) {
    let proxy = Proxy::bind();
    let address = proxy.address();
    let broker = broker_with(&[&format!("advertised.listeners=PLAINTEXT://{address}")]);
    let faults = proxy.serve(broker.bootstrap(), Faults::none());
    ["jobs", "orders"].into_iter().for_each(|topic| Connection::open(&broker).create_topic(topic, 1));
    objects(&broker, &["config", "alter", "--group", "workers", "--set", "errors.deadletterqueue.topic.name="]);
    objects(
        &broker,
        &["group", "reset", "workers", "--type", "share", "--topic", "jobs", "--to-earliest", "--execute"],
    );
    (broker, address, faults)
}

#[test]
fn offsets_are_read_before_the_ends_and_a_topic_keeps_its_copy_if_one_is_unreadable() {
    let ((broker, _, faults), backup) = (broker_behind_proxy(), Backup::new());
    commit(&broker, "orders", 0);
    faults.lock().unwrap().seen.clear();
    backup.copy(&broker, &[]);
    let seen = std::mem::take(&mut faults.lock().unwrap().seen);
    let last_of_groups = seen.iter().rposition(|api| [OFFSET_FETCH, DESCRIBE_SHARE_GROUP_OFFSETS].contains(api));
    let first_of_groups = seen.iter().position(|api| [OFFSET_FETCH, DESCRIBE_SHARE_GROUP_OFFSETS].contains(api));
    let lookups = |apis: &[i16]| apis.iter().filter(|api| **api == LIST_OFFSETS).count();

    ["jobs", "orders"].into_iter().for_each(|topic| write(&broker, topic, 0, &["new"]));
    *faults.lock().unwrap() = Faults::first(u32::MAX, DESCRIBE_SHARE_GROUP_OFFSETS, UNREADABLE_STATE);
    let (code, error) = failure(&broker, &["backup", &backup.path]);
    assert!(code == 1 && error.contains("`jobs` was not copied") && error.contains("--without offsets"), "{error}");
    let listed = objects(&broker, &["backup", "list", &backup.path]);
    assert_eq!(fields(&listed, "topic", "groups"), [json!(["workers"]), json!(["readers"])]);
    assert_eq!(fields(&listed, "topic", "records"), [0, 1]);
    // The log start offsets come before the groups; the high watermarks follow, around the last stable offsets.
    let (before, after) = (&seen[..first_of_groups.unwrap()], &seen[last_of_groups.unwrap()..]);
    assert_eq!([lookups(before), lookups(after), lookups(&seen)], [1, 3, 4], "{seen:?}");
}

/// A link's checkpoint reads the offsets in the same way.
#[test]
fn the_offsets_of_many_groups_take_as_many_requests_as_those_of_one() {
    let (broker, _, faults) = broker_behind_proxy();
    let [one, many] = [0..1, 1..150].map(|groups| {
        groups.clone().for_each(|group| commit_as(&broker, &format!("group-{group}"), "orders", 0));
        let backup = Backup::new();
        faults.lock().unwrap().seen.clear();
        backup.copy(&broker, &[]);
        let listed = objects(&broker, &["backup", "list", &backup.path]);
        assert_eq!(fields(&listed, "topic", "groups")[1].as_array().unwrap().len(), groups.end);
        faults.lock().unwrap().seen.iter().filter(|api| [OFFSET_FETCH, FIND_COORDINATOR].contains(api)).count()
    });
    assert_eq!(many, one);
}

#[test]
fn verify_and_restore_name_a_stale_topic_and_a_missing_one() {
    let ((broker, _, faults), backup) = (broker_behind_proxy(), Backup::new());
    let fail_for_jobs = || {
        *faults.lock().unwrap() = Faults::first(u32::MAX, DESCRIBE_SHARE_GROUP_OFFSETS, UNREADABLE_STATE);
        assert_eq!(failure(&broker, &["backup", &backup.path]).0, 1);
        *faults.lock().unwrap() = Faults::none();
    };
    let target = broker_with(&[]);
    let assert_all_say = |text: &str| {
        for command in [&["backup", "list"][..], &["backup", "verify"], &["restore", "--dry-run"]] {
            assert_warns(&objects(&target, &[command, &[&backup.path]].concat()), text);
        }
        let verified = output_of(&mut ottla(&target, &["backup", "verify", &backup.path]), b"");
        assert!(!String::from_utf8(verified).unwrap().contains("intact"));
    };
    fail_for_jobs();
    assert_all_say("the backup has no copy of `jobs`, which could not be read");
    backup.copy(&broker, &[]);
    assert_eq!(fields(&objects(&broker, &["backup", "verify", &backup.path]), "summary", "complete"), [true]);
    fail_for_jobs();
    assert_all_say("`jobs` is older than the rest of the backup");
}

#[test]
fn a_run_waits_for_a_transaction_that_ends_soon() {
    let ((broker, _, faults), backup) = (broker_behind_proxy(), Backup::new());
    coordinator_of(&mut Connection::open(&broker), "writer");
    let mut writer = Writer::with(Connection::open(&broker), Connection::open(&broker), "writer", 60_000);
    writer.write("orders", 0, &[Record::of("in a transaction")]);
    faults.lock().unwrap().seen.clear();
    let copied = thread::scope(|scope| {
        let copying = scope.spawn(|| backup.copy(&broker, &[]));
        let lookups = || faults.lock().unwrap().seen.iter().filter(|api| **api == LIST_OFFSETS).count();
        assert_eventually!(lookups() > 4, "the run doesn't wait");
        writer.commit();
        copying.join().unwrap()
    });
    assert_eq!(fields(&copied, "topic", "records"), [0, 1]);
    assert_eq!(fields(&copied, "summary", "complete"), [true]);
}

#[test]
fn a_queue_with_an_unreadable_offset_does_not_count_as_finished() {
    // The command polls less often before it takes silence for the end of the queue.
    const FAULTS: u32 = 12;
    let (broker, _, faults) = broker_behind_proxy();
    *faults.lock().unwrap() = Faults::first(FAULTS, DESCRIBE_SHARE_GROUP_OFFSETS, UNREADABLE_STATE);
    objects(&broker, &["consume", "jobs", "--queue", "workers"]);
    assert_eq!(faults.lock().unwrap().done, [UNREADABLE_STATE; FAULTS as usize]);
}

/// Apache Kafka closes the connection at each request that it doesn't know.
#[test]
fn a_restore_is_refused_if_the_broker_closes_the_connection_every_time_but_not_once() {
    let ((broker, proxy, faults), backup) = (broker_behind_proxy(), Backup::new());
    backup.copy(&broker, &[]);
    let restore = |fault_count| {
        *faults.lock().unwrap() = Faults::first(fault_count, RESTORE_BATCHES, Fault::Lost);
        let mut command = Command::new(ottla_binary());
        let ended =
            run(command.args(["restore", &backup.path, "--topic", "orders", "--to", "copy", "-b", &proxy]), b"");
        (ended.status.code(), String::from_utf8(ended.stderr).unwrap())
    };
    let (code, error) = restore(u32::MAX);
    assert!(code == Some(1) && error.contains("runs Apache Kafka"), "{error}");
    assert_eq!(restore(1), (Some(0), String::new()));
}

#[test]
fn a_question_about_a_rollback_without_an_answer_stops_the_run() {
    let (proxy, backup) = (Proxy::bind(), Backup::new());
    let address = proxy.address();
    let broker =
        broker_with(&[&format!("advertised.listeners=PLAINTEXT://{address}"), "ottla.metadata.rolled.back.ms=1"]);
    // The first request asks for the time of the last backup, which a run can do without.
    let faults = proxy.serve(broker.bootstrap(), Faults::first(2, DESCRIBE_CONFIGS, Fault::Lost));
    let ended = run(Command::new(ottla_binary()).args(["backup", &backup.path, "--bootstrap", &address]), b"");
    assert_eq!((ended.status.success(), faults.lock().unwrap().done.len()), (false, 2));
}

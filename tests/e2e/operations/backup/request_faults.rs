//! Tests of backups and restores behind a proxy that shows the order of their requests, and makes single ones fail.

use std::process::Command;
use std::sync::{Arc, Mutex};

use client::ErrorCode;
use serde_json::json;

use super::{Backup, broker_with, commit, failure, fields, objects, write};
use crate::client_library::proxy::{Fault, Faults, Proxy};
use crate::harness::{Broker, ottla_binary};
use crate::raw::Connection;
use crate::tools::run;

const LIST_OFFSETS: i16 = 2;
const OFFSET_FETCH: i16 = 9;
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
    objects(
        &broker,
        &["group", "reset", "workers", "--type", "share", "--topic", "jobs", "--to-earliest", "--execute"],
    );
    (broker, address, faults)
}

#[test]
fn offsets_are_read_first_and_a_topic_keeps_its_copy_if_one_is_unreadable() {
    let ((broker, _, faults), backup) = (broker_behind_proxy(), Backup::new());
    commit(&broker, "orders", 0);
    faults.lock().unwrap().seen.clear();
    backup.copy(&broker, &[]);
    let seen = std::mem::take(&mut faults.lock().unwrap().seen);
    let last_of_groups = seen.iter().rposition(|api| [OFFSET_FETCH, DESCRIBE_SHARE_GROUP_OFFSETS].contains(api));
    let first_of_logs = seen.iter().position(|api| *api == LIST_OFFSETS);

    ["jobs", "orders"].into_iter().for_each(|topic| write(&broker, topic, 0, &["new"]));
    *faults.lock().unwrap() = Faults::first(u32::MAX, DESCRIBE_SHARE_GROUP_OFFSETS, UNREADABLE_STATE);
    let (code, error) = failure(&broker, &["backup", &backup.path]);
    assert!(code == 1 && error.contains("`jobs` was not copied") && error.contains("--without offsets"), "{error}");
    let listed = objects(&broker, &["backup", "list", &backup.path]);
    assert_eq!(fields(&listed, "topic", "groups"), [json!(["workers"]), json!(["readers"])]);
    assert_eq!(fields(&listed, "topic", "records"), [0, 1]);
    assert!(last_of_groups.unwrap() < first_of_logs.unwrap(), "{seen:?}");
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

/// Apache Kafka and earlier releases close the connection at each request that they don't know.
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
    assert!(code == Some(1) && error.contains("runs Apache Kafka or a version of Ottla before 0.11"), "{error}");
    assert_eq!(restore(1), (Some(0), String::new()));
}

//! Tests that no group in a backup is ahead of its output, and no record ahead of its schema.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::share_calls::start_offset;
use serde_json::json;

use super::{Backup, assert_warns, broker_with, commit, fields, objects, values, write};
use crate::groups::member::committed;
use crate::transactions::writer::Writer;

/// Restores `input` under the name `to`, and returns the offsets of the group `readers` and the share group `workers`.
fn restored_offsets(backup: &Backup, broker: &Broker, to: &str, options: &[&str]) -> (i64, i64) {
    backup.restore(broker, &[&["--topic", "input", "--to", to, "--with-offsets"], options].concat());
    let mut connection = Connection::open(broker);
    (committed(&mut connection, "readers", to)[0], start_offset(&mut connection, "workers", to, 0).unwrap())
}

#[test(long)]
fn groups_keep_their_consistent_offsets_while_their_output_lies_behind_an_open_transaction() {
    let (source, target, backup) = (broker_with(&[]), broker_with(&[]), Backup::new());
    let mut connection = Connection::open(&source);
    ["input", "output"].into_iter().for_each(|topic| connection.create_topic(topic, 1));
    write(&source, "input", 0, &["a", "b", "c", "d"]);
    commit(&source, "input", 1);
    backup.copy(&source, &[]);

    let [mut first, mut second] = ["first", "second"].map(|id| Writer::start(&source, id, 600_000));
    first.write("output", 0, &[Record::of("slow")]);
    write(&source, "output", 0, &["of b", "of c"]);
    commit(&source, "input", 3);
    let reset = ["group", "reset", "workers", "--type", "share", "--topic", "input", "--to-latest", "--execute"];
    objects(&source, &reset);
    // An application may delete the input that it has processed, as Kafka Streams does.
    assert_eq!(connection.delete_records(2, "input", 0, 3), Ok(3));
    assert_warns(&backup.copy(&source, &[]), "groups keep their last consistent offsets");
    let verified = objects(&source, &["backup", "verify", &backup.path]);
    assert_warns(&verified, "`output` lacks up to 3 records behind a transaction");
    assert_eq!(fields(&verified, "summary", "complete"), [false]);
    assert_eq!(restored_offsets(&backup, &target, "held", &[]), (1, 0));
    assert_eq!(values(&target, "held"), ["a", "b", "c", "d"]);
    assert_eq!(restored_offsets(&backup, &target, "latest", &["--latest-offsets"]), (3, 4));
    assert_eq!(values(&target, "latest"), ["d"]);

    // Another transaction is open at the next run, but that run has everything for the offsets of the one before.
    second.write("output", 0, &[Record::of("slow")]);
    first.commit();
    commit(&source, "input", 4);
    backup.copy(&source, &[]);
    assert_eq!(restored_offsets(&backup, &target, "previous", &[]), (3, 4));
    second.commit();
    assert_eq!(fields(&backup.copy(&source, &[]), "warning", "text"), [""; 0]);
    assert_eq!(restored_offsets(&backup, &target, "own", &[]), (4, 4));
}

#[test]
fn a_run_of_one_topic_gives_its_groups_no_offsets_that_are_ahead_of_the_other_copies() {
    let (broker, backup) = (broker_with(&[]), Backup::new());
    ["input", "output"].into_iter().for_each(|topic| Connection::open(&broker).create_topic(topic, 1));
    write(&broker, "input", 0, &["a", "b"]);
    backup.copy(&broker, &[]);
    commit(&broker, "input", 1);
    backup.copy(&broker, &["--topic", "input"]);
    write(&broker, "output", 0, &["of b"]);
    commit(&broker, "input", 2);
    assert_warns(&backup.copy(&broker, &["--topic", "input"]), "may have written to `output`");
    let listed = objects(&broker, &["backup", "list", &backup.path]);
    assert_eq!(fields(&listed, "topic", "lacks"), [json!(["older_offsets"]), json!(["stale"])]);
    backup.restore(&broker, &["--topic", "input", "--to", "copy", "--with-offsets"]);
    assert_eq!(committed(&mut Connection::open(&broker), "readers", "copy")[0], 1);
}

#[test]
fn no_record_is_copied_without_the_schema_that_was_stored_before_it() {
    let (broker, backup) = (broker_with(&["ottla.registry.topic=ids"]), Backup::new());
    let mut connection = Connection::open(&broker);
    ["ids", "lines", "notes", "orders"].into_iter().for_each(|topic| connection.create_topic(topic, 1));
    ["ids", "orders"].into_iter().for_each(|topic| write(&broker, topic, 0, &["first"]));
    let is_done = AtomicBool::new(false);
    let counts: Vec<_> = thread::scope(|scope| {
        scope.spawn(|| {
            let one = batch::encode(Identity::NONE, &[Record::of("x")]);
            // The bound ends the thread if a run panics.
            for _ in (0..100_000).take_while(|_| !is_done.load(Ordering::Relaxed)) {
                ["ids", "orders"].into_iter().for_each(|topic| _ = connection.produce(topic, 0, one.clone()).unwrap());
            }
        });
        let run = |_| {
            backup.copy(&broker, &[]);
            let records = fields(&objects(&broker, &["backup", "list", &backup.path]), "topic", "records");
            (records[0].as_u64(), records[3].as_u64())
        };
        let counts = (0..8).map(run).collect();
        is_done.store(true, Ordering::Relaxed);
        counts
    });
    assert!(counts.iter().all(|(schemas, orders)| schemas >= orders), "{counts:?}");
    assert_warns(&backup.copy(&broker, &["--topic", "orders"]), "records may lack their schemas");
    assert_warns(&backup.restore(&broker_with(&[]), &["--topic", "orders"]), "records may lack their schemas");
}

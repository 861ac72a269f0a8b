//! Tests that a fork has what a `read_committed` consumer of its source reads, and is independent afterwards.

use std::os::unix::fs::MetadataExt;

use super::*;
use crate::transactions::writer::Writer;

#[test]
fn a_fork_has_the_stable_records_and_no_open_transaction() {
    let broker = Broker::own(&SMALL);
    topic(&broker, &["create", "t"]);
    let [mut committed, mut aborted, mut open] = ["c", "a", "o"].map(|id| Writer::start(&broker, id, 60_000));
    committed.write("t", 0, &[Record::of("committed")]);
    aborted.write("t", 0, &[Record::of("aborted")]);
    open.write("t", 0, &[Record::of("open")]);
    // Both markers lie above the last stable offset.
    committed.commit();
    aborted.abort();
    assert_eventually!(
        read_committed::ends(&mut Connection::open(&broker), "t", 0, 0) == (5, 2),
        "a marker is missing"
    );
    topic(&broker, &["fork", "t", "copy"]);
    assert_eq!(read_committed::ends(&mut Connection::open(&broker), "copy", 0, 0), (4, 4));
    open.commit();
    assert_eventually!(values(&broker, "t") == ["committed", "open"], "the source lacks a commit");
    assert_eq!(values(&broker, "copy"), ["committed"]);
}

#[test]
fn a_fork_shares_files_but_neither_records_nor_producers_nor_offsets() {
    let mut broker = Broker::own(&SMALL);
    topic(&broker, &["create", "t"]);
    let mut connection = Connection::open(&broker);
    let producer = connection.init_producer_id();
    let first = |value: &str| batch::encode(Identity { sequence: 0, ..producer }, &[Record::of(value)]);
    assert_eq!(connection.produce("t", 0, first("both")), Ok(0));
    commit(&broker, "t", 1);
    topic(&broker, &["fork", "t", "copy"]);
    let inode = |topic| broker.partition_dir(topic, 0).join("00000000000000000000.log").metadata().unwrap().ino();
    assert_eq!(inode("t"), inode("copy"));
    assert_eq!(connection.produce("copy", 0, first("copy")), Ok(1), "the batch is no duplicate");
    append(&broker, "t", &["source"]);
    assert_eq!(committed(&broker, "copy"), -1);
    assert_eq!(values(&broker, "t"), ["both", "source"]);

    topic(&broker, &["delete", "t", "--now"]);
    assert_eventually!(kept_logs(&broker, "t").is_empty(), "the source is still on disk");
    broker.kill();
    broker.start_again();
    assert_eq!(values(&broker, "copy"), ["both", "copy"]);
}

#[test]
fn a_fork_ends_at_a_time_and_its_preview_warns_of_retention() {
    let broker = Broker::own(&[]);
    topic(&broker, &["create", "t", "--config", "retention.ms=-1"]);
    let mut connection = Connection::open(&broker);
    for (time, value) in [(1000, "a"), (2000, "b"), (3000, "c"), (1500, "late")] {
        connection.produce("t", 0, batch::at(time, &batch::encode(Identity::NONE, &[Record::of(value)]))).unwrap();
    }
    for (until, expected) in [("@999", &[][..]), ("@2000", &["a", "b"][..]), ("@3000", &["a", "b", "c", "late"][..])] {
        let name = format!("until-{}", &until[1..]);
        let (code, said) = attempt(&broker, &["fork", "t", &name, "--until", until, "--cut", "early"]);
        assert!(code == 0 && !said.contains("retention"), "{said}");
        assert_eq!(values(&broker, &name), expected);
    }
    topic(&broker, &["create", "table", "--config", "cleanup.policy=compact"]);
    assert_says(&broker, &["fork", "table", "old", "--until", "@1", "--dry-run"], 0, "warning: `table` is compacted");
    let short = ["fork", "t", "short", "--config", "retention.ms=3600000", "--dry-run"];
    assert_says(&broker, &short, 0, "retention will empty 1 of 1 partition");
    assert_says(&broker, &["describe", "short"], 4, "short");
}

//! Tests that `ottla erase` leaves no value in any file, and that its receipt claims no more than that.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Command;

use client::{BrokerId, PartitionIndex, TopicPartition};
use harness::Broker;
use harness::batch::Record;
use harness::tools::run;
use serde_json::Value;

use super::{json_lines, ottla};
use crate::client_library::{block_on, connect};
use crate::operations::links::{CREATE, on, pair, write};
use crate::replication::Nodes;
use crate::transactions::writer::Writer;

const CREATE_TABLE: &str = "topic create customers --config cleanup.policy=compact";
const ERASE: &str = "--key alice --topic customers --execute";

/// Returns the files below `dir` that have the word SECRET.
fn files_with_secret(dir: &Path) -> Vec<String> {
    let found = run(Command::new("grep").args(["-rlF", "SECRET"]).arg(dir), b"").stdout;
    String::from_utf8(found).unwrap().lines().map(str::to_owned).collect()
}

/// Runs `ottla erase` with the words of `line`, checks its exit code, and returns the receipt.
#[track_caller]
fn erase(broker: &Broker, line: &str, code: i32) -> Value {
    let ended = run(ottla(broker, &["erase", "--json"]).args(line.split(' ')), b"");
    let said = [&ended.stdout, &ended.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert_eq!(ended.status.code(), Some(code), "{said:?}");
    json_lines(&ended.stdout).pop().unwrap_or_default()
}

/// Returns the kinds and names of the places in `receipt`, one on each line.
fn places(receipt: &Value) -> String {
    let line = |one: &Value| format!("{} {}\n", one["kind"].as_str().unwrap(), one["place"].as_str().unwrap());
    receipt["may_remain"].as_array().unwrap().iter().map(line).collect()
}

#[track_caller]
fn assert_blocked(broker: &Broker, reason: &str) {
    let topic = erase(broker, &format!("{ERASE} --timeout 1s"), 1)["topics"][0].take();
    assert!(topic["erased"] == false && topic["obstacles"].to_string().contains(reason), "{topic}");
}

#[test]
fn the_values_leave_the_segments_and_the_flush_journal() {
    let broker = Broker::own(&["--durable"]);
    crate::durability::durable_mode::require_flush_journal(&broker);
    on(&broker, &format!("{CREATE_TABLE} --partitions 3"));
    // Only a flush of several logs that are durable so far uses the journal.
    let others = Vec::from_iter((0..30).map(|key| format!("{key}:NULL"))).join(" ");
    write(&broker, "customers -K --null-marker NULL", &others);
    write(&broker, "customers -K --null-marker NULL", &format!("alice:SECRET-1 bob:stays {others}"));
    write(&broker, "customers -K --partition 1", "alice:SECRET-2");
    let before = files_with_secret(&broker.data_dir());
    assert!(before.iter().any(|file| file.contains(".ottla-flushes-")), "{before:?}");

    assert_eq!(erase(&broker, "--key alice --topic customers", 0)["executed"], false);
    assert_eq!(files_with_secret(&broker.data_dir()), before);
    let receipt = erase(&broker, ERASE, 0);
    assert_eq!(files_with_secret(&broker.data_dir()), [""; 0]);
    assert!(receipt["topics"][0]["erased"] == true && places(&receipt).starts_with("tombstones "), "{receipt}");
    assert_eq!(
        on(&broker, "consume customers --latest").iter().map(|one| &one["value"]).collect::<Vec<_>>(),
        ["stays"]
    );
    assert_eq!(erase(&broker, ERASE, 0)["topics"][0]["tombstones_written"], 0);
}

#[test]
fn a_value_below_the_log_start_offset_goes_too() {
    let broker = Broker::own(&[]);
    on(&broker, "topic create customers --config cleanup.policy=compact,delete");
    write(&broker, "customers -K", "alice:SECRET bob:stays");
    on(&broker, "topic delete-records customers --partition 0 --before 1");
    assert_eq!(erase(&broker, ERASE, 0)["topics"][0]["found"], serde_json::json!([]));
    assert_eq!(files_with_secret(&broker.data_dir()), [""; 0]);
}

#[test]
fn the_receipt_names_what_was_not_erased() {
    let broker = Broker::own(&[]);
    for line in
        [CREATE_TABLE, "topic create orders --config retention.ms=7d", "topic create clicks", "topic create old"]
    {
        on(&broker, line);
    }
    ["customers -K", "orders -K"].into_iter().for_each(|place| write(&broker, place, "alice:SECRET"));
    on(&broker, "topic fork customers drill");
    on(&broker, "topic delete old");
    let quarantine = broker.data_dir().join("quarantine/customers-0");
    fs::create_dir_all(&quarantine).unwrap();
    fs::write(quarantine.join("00000000000000000000-0-92"), broker.segment("customers", 0)).unwrap();
    let orders = broker.segment("orders", 0);

    let receipt = erase(&broker, "--key alice --topic customers orders --execute", 1);
    let expected = format!(
        "records topic `orders`\ntombstones the tombstones in topic `customers`, which have only the key\n\
         fork fork `drill`\ntopic topic `clicks`\nkept_topic deleted topic `old`\n\
         set_aside {}/00000000000000000000-0-92 on node 1\nbackup backups, if there are any; the cluster knows of none\n",
        quarantine.display()
    );
    assert_eq!(places(&receipt), expected);
    assert!(receipt["may_remain"][0]["ends"].as_str() > receipt["time"].as_str(), "{receipt}");
    assert_eq!((files_with_secret(&broker.data_dir()).len(), broker.segment("orders", 0)), (3, orders));

    // A record that consumers no longer get is still in its segment.
    write(&broker, "orders -K", "bob:stays");
    on(&broker, "topic delete-records orders --partition 0 --before 1");
    assert!(places(&erase(&broker, "--key alice --topic orders --execute", 4)).contains("topic topic `orders`"));
    let remedy = receipt["may_remain"][0]["remedy"].as_str().unwrap();
    on(&broker, remedy.strip_prefix("ottla ").unwrap());
}

#[test]
fn what_blocks_a_compaction_is_named_and_a_later_run_finishes() {
    let broker = Broker::own(&[]);
    on(&broker, &format!("{CREATE_TABLE} --config min.compaction.lag.ms=1h"));
    write(&broker, "customers -K", "alice:SECRET");
    let mut writer = Writer::start(&broker, "slow", 60_000);
    writer.write("customers", 0, &[Record { key: Some(b"bob".to_vec()), ..Record::of("open") }]);
    assert_blocked(&broker, "a transaction is open since offset 1");
    writer.commit();
    assert_blocked(&broker, "min.compaction.lag.ms");
    on(&broker, "topic alter customers --unset min.compaction.lag.ms");
    erase(&broker, ERASE, 0);
    assert_eq!(files_with_secret(&broker.data_dir()), [""; 0]);
}

#[test]
fn a_replica_that_is_down_fails_the_erasure_until_it_is_back() {
    let mut nodes = Nodes::start(3);
    on(nodes.node(1), CREATE_TABLE);
    nodes.until_in_sync("customers");
    write(nodes.node(1), "customers -K", "alice:SECRET");
    nodes.node_mut(3).stop();
    let topic = erase(nodes.node(1), &format!("{ERASE} --timeout 1s"), 1)["topics"][0].take();
    assert!(topic["obstacles"].as_array().unwrap().iter().any(|one| one["node"] == 3), "{topic}");
    nodes.node_mut(3).start_again_there();
    assert_eq!(erase(nodes.node(1), ERASE, 0)["topics"][0]["checked_replicas"].as_array().unwrap().len(), 3);
    assert!((1..=3).all(|id| files_with_secret(&nodes.node(id).data_dir()).is_empty()));
}

#[test]
fn a_mirror_is_only_compacted_and_an_internal_topic_is_refused() {
    let (source, standby, _profiles) = pair();
    on(&source, CREATE_TABLE);
    write(&source, "customers -K", "alice:SECRET");
    on(&standby, CREATE);
    assert_eventually!(!files_with_secret(&standby.data_dir()).is_empty(), "{}", standby.stderr());
    let offsets = || run(&mut ottla(&standby, &["consume", "customers", "-K"]), b"").stdout;
    assert_eventually!(!offsets().is_empty(), "{}", standby.stderr());
    assert!(places(&erase(&standby, ERASE, 1)).starts_with("records topic `customers`\nmirror cluster "));

    assert!(places(&erase(&source, ERASE, 0)).contains("mirror the mirrors of link `old`"));
    assert_eventually!(offsets().ends_with(b"alice:\n"), "{}", standby.stderr());
    assert_eq!(erase(&standby, ERASE, 0)["topics"][0]["tombstones_written"], 0);
    assert_eq!(files_with_secret(&standby.data_dir()), [""; 0]);

    on(&source, "consume customers --group readers");
    assert_eq!(erase(&source, "--key alice --topic customers __consumer_offsets --execute", 1), Value::Null);
}

#[test]
fn a_key_with_a_schema_goes_although_no_consumer_gets_it() {
    let (broker, schema) = (Broker::own(&[]), tempfile::NamedTempFile::with_suffix(".avsc").unwrap());
    fs::write(&schema, r#""string""#).unwrap();
    on(&broker, "topic create customers --config cleanup.policy=compact,delete");
    for subject in ["customers-key", "customers-value"] {
        on(&broker, &format!("schema register {subject} {}", schema.path().display()));
    }
    write(&broker, "customers -K --encode --key-subject customers-key", r#""alice":"SECRET" "bob":"stays""#);
    on(&broker, "topic delete-records customers --partition 0 --before 1");
    erase(&broker, ERASE, 0);
    assert_eq!(files_with_secret(&broker.data_dir()), [""; 0]);
}

#[test]
fn the_journal_of_a_node_that_has_lost_the_replica_goes_too() {
    let nodes = Nodes::start_with(3, &["--durable"]);
    on(nodes.node(1), &format!("{CREATE_TABLE} --partitions 12 --config file.delete.delay.ms=0"));
    nodes.until_in_sync("customers");
    let others = Vec::from_iter((0..30).map(|key| format!("{key}:other"))).join(" ");
    let left = |id: i32| files_with_secret(&nodes.node(id).data_dir());
    // Only a flush of several logs uses the journal.
    let is_journaled = || {
        write(nodes.node(1), "customers -K", &format!("alice:SECRET {others}"));
        left(2).concat().contains(".ottla-flushes-")
    };
    assert_eventually!(is_journaled(), "{:?}", left(2));
    let moves = (0..12).map(|index| {
        (TopicPartition { topic: "customers".into(), partition: PartitionIndex(index) }, vec![BrokerId(1)])
    });
    block_on(async { connect(&nodes.addresses()).await.admin().reassign(&Vec::from_iter(moves)).await.unwrap() });
    assert_eventually!([2, 3].map(left).concat().iter().all(|file| file.contains(".ottla-flushes-")), "{:?}", left(2));
    erase(nodes.node(1), ERASE, 0);
    assert_eq!([1, 2, 3].map(left).concat(), [""; 0]);
}

#[test]
fn damage_that_the_search_meets_is_repaired() {
    let nodes = Nodes::start(3);
    on(nodes.node(1), CREATE_TABLE);
    nodes.until_in_sync("customers");
    write(nodes.node(1), "customers -K", "alice:SECRET bob:stays");
    let follower = nodes.node(nodes.others(nodes.partitions("customers")[0].leader)[0]);
    assert_eventually!(!files_with_secret(&follower.data_dir()).is_empty(), "{}", follower.stderr());
    on(nodes.node(1), "topic alter customers --set file.delete.delay.ms=0");
    let segment = follower.partition_dir("customers", 0).join("00000000000000000000.log");
    fs::File::options().write(true).open(segment).unwrap().write_all_at(b"?", 63).unwrap();
    let named = places(&erase(nodes.node(1), &format!("{ERASE} --timeout 50s"), 0));
    let left = (1..=3).flat_map(|id| files_with_secret(&nodes.node(id).data_dir()));
    left.for_each(|file| assert!(named.contains(&file), "{file} is missing in {named}"));
}

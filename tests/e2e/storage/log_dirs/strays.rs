//! Tests of strays: logs whose topic is missing from the cluster metadata. The broker deletes a log only if the
//! metadata log records the deletion of its topic.

use std::fs;
use std::path::Path;
use std::process::Command;

use harness::batch::Record;
use harness::calls::topic_name;
use harness::connection::Connection;
use harness::tools::{output_of, run};
use harness::{Broker, ottla_binary};
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use serde_json::Value;

use super::{assert_filled, batch_of, filled, other, partitions_in, two};
use crate::admin::topic_recreation::delete_topic;
use crate::cluster::ended;
use crate::replication::Nodes;
use crate::transactions::writer::Writer;

fn copy(from: &Path, to: &Path) {
    output_of(Command::new("cp").arg("-a").arg(from).arg(to), b"");
}

/// Returns the names of the directories in `dir` with strays of `topic`: logs whose topic is missing from the cluster
/// metadata.
fn strays(dir: &Path, topic: &str) -> Vec<String> {
    let names = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut found: Vec<_> = names.filter(|name| name.starts_with(topic) && name.ends_with("-stray")).collect();
    found.sort();
    found
}

/// Returns the advice of `ottla doctor` about strays, the logs whose topic is missing from the cluster metadata.
fn advice(broker: &Broker) -> Vec<String> {
    let mut command = Command::new(ottla_binary());
    command.args(["doctor", "--json", "--listen", "127.0.0.1:0", "--data"]).arg(broker.data_dir());
    let output = String::from_utf8(run(command.arg("--data").arg(other(broker)), b"").stdout).unwrap();
    let findings = output.lines().map(|line| serde_json::from_str::<Value>(line).expect(line));
    let of_strays = findings.filter(|finding| finding["subject"] == "strays");
    of_strays.map(|finding| finding["advice"].as_str().unwrap().to_owned()).collect()
}

/// The broker deletes no log if its metadata log is restored from a backup that is older than a topic. It keeps the
/// topic's logs as strays, and every log can become a partition again. The first of two log directories holds the
/// metadata log.
#[test]
fn an_older_metadata_log_deletes_nothing_and_every_log_can_be_restored() {
    let mut broker = two(&[]);
    let (data, newer, older) = (broker.data_dir(), broker.home().join("newer"), broker.home().join("older"));
    let before = filled(&mut Connection::open(&broker));
    assert!(broker.stop().success());
    copy(&data, &older);
    broker.start_again();
    let late = filled(&mut Connection::open(&broker));
    assert!(broker.stop().success());
    fs::rename(&data, &newer).unwrap();
    copy(&older, &data);

    for _ in 0..2 {
        let reported = broker.stderr().len();
        broker.start_again();
        assert_filled(&mut Connection::open(&broker), &before, &[0, 1, 2, 3]);
        let output = broker.stderr()[reported..].to_owned();
        assert!(output.contains("these logs belong to no partition") && output.contains(&late), "{output}");
        assert_eq!((strays(&other(&broker), &late).len(), partitions_in(&other(&broker), &late).len()), (2, 0));
        let (code, said) = ended(&broker, &["cluster", "--check"]);
        assert!(code == Some(1) && said.contains("node 1 has started with 2 logs of topics that"), "{said}");
        assert_eventually!(ended(&broker, &["events"]).1.contains("keeps logs that it doesn't serve"), "no event");
        assert!(broker.stop().success());
    }
    // A newer backup is found and restored: the strays become partitions again.
    fs::remove_dir_all(&data).unwrap();
    copy(&newer, &data);
    broker.start_again();
    assert_filled(&mut Connection::open(&broker), &late, &[0, 1, 2, 3]);
    assert_eq!(strays(&other(&broker), &late), Vec::<String>::new());
    assert!(!ended(&broker, &["cluster", "--check"]).1.contains("has started with"));
    assert!(broker.stop().success());

    // No newer backup exists: the operator follows the advice of `ottla doctor`.
    fs::remove_dir_all(&data).unwrap();
    copy(&older, &data);
    broker.start_again();
    let output = advice(&broker);
    assert!(output.len() == 2 && output[1].contains(&format!("`ottla topic adopt {late}`")), "{output:?}");
    let is_refused = |reason: &str| {
        let (code, said) = ended(&broker, &["topic", "adopt", &late]);
        assert!(code == Some(1) && said.contains(reason), "{said}");
    };
    let accept = ["config", "alter", "--broker-defaults", "--unset", "ottla.metadata.rolled.back.ms", "--force"];
    assert_eq!(ended(&broker, &accept).0, Some(0));
    Connection::open(&broker).create_topic(&late, 4);
    assert_eq!(Connection::open(&broker).produce(&late, 1, batch_of("new")), Ok(0));
    is_refused("another topic has the name");
    assert_eq!(ended(&broker, &["topic", "delete", &late]).0, Some(0));
    is_refused("no node has a log of partition 0");
    assert_eq!(ended(&broker, &["topic", "adopt", &late, "--force"]).0, Some(0));
    assert_filled(&mut Connection::open(&broker), &late, &[1, 3]);
    assert_eq!(advice(&broker), Vec::<String>::new());
}

#[test]
fn logs_of_a_topic_deleted_while_their_directory_was_missing_are_deleted_later() {
    let mut broker = two(&[]);
    let topic = filled(&mut Connection::open(&broker));
    assert!(broker.stop().success());
    let (there, away) = (other(&broker), broker.home().join("away"));
    fs::rename(&there, &away).unwrap();
    let both = broker.set_options(Vec::new());
    broker.start_again();
    delete_topic(&mut Connection::open(&broker), &topic);
    assert!(broker.stop().success());
    fs::rename(&away, &there).unwrap();
    broker.set_options(both);
    broker.start_again();
    assert_eq!((partitions_in(&there, &topic), strays(&there, &topic)), (vec![], vec![]));
}

/// Stops the broker, saves its metadata as the copy `name`, and starts it with the copy `next`.
/// Both may name the same copy.
fn restart_with_metadata(broker: &mut Broker, name: &str, next: &str) {
    assert!(broker.stop().success());
    let metadata = broker.data_dir().join("cluster-metadata");
    copy(&metadata, &broker.home().join(name));
    if next != name {
        fs::remove_dir_all(&metadata).unwrap();
        copy(&broker.home().join(next), &metadata);
    }
    broker.start_again();
}

#[track_caller]
fn succeed(broker: &Broker, command: &str) {
    let (code, said) = ended(broker, &command.split(' ').collect::<Vec<_>>());
    assert_eq!(code, Some(0), "{command}: {said}");
}

#[test]
fn a_recreated_topic_and_a_kept_one_outlast_a_start_with_older_metadata() {
    let mut broker = Broker::own(&[]);
    ["other", "again"].into_iter().for_each(|topic| Connection::open(&broker).create_topic(topic, 10));
    restart_with_metadata(&mut broker, "older", "older");
    succeed(&broker, "topic delete again --now");
    for topic in ["again", "kept"] {
        Connection::open(&broker).create_topic(topic, 10);
        assert_eq!(Connection::open(&broker).produce(topic, 0, batch_of("new")), Ok(0));
    }
    succeed(&broker, "topic delete kept");
    restart_with_metadata(&mut broker, "newer", "older");
    assert_eq!(Connection::open(&broker).produce("other", 0, batch_of("served")), Ok(0));
    restart_with_metadata(&mut broker, "unused", "newer");
    succeed(&broker, "topic undelete kept");
    assert_eq!(["again", "kept"].map(|topic| Connection::open(&broker).latest_offset(topic, 0)), [Ok(1), Ok(1)]);
}

#[test]
fn a_commit_waits_for_a_stray_and_no_schema_gets_an_id_of_one() {
    let mut broker = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    let mut writer = Writer::start(&broker, "writer", 600_000);
    restart_with_metadata(&mut broker, "older", "older");
    let schema = broker.home().join("schema.avsc");
    fs::write(&schema, r#""string""#).unwrap();
    let register = |broker: &Broker| ended(broker, &["schema", "register", "late-value", schema.to_str().unwrap()]);
    assert_eq!(register(&broker).0, Some(0));
    Connection::open(&broker).create_topic("late", 1);
    writer.reconnect(Connection::open(&broker), Connection::open(&broker));
    writer.write("late", 0, &[Record::of("committed")]);

    restart_with_metadata(&mut broker, "newer", "older");
    writer.reconnect(Connection::open(&broker), Connection::open(&broker));
    let late = MetadataRequestTopic::default().with_name(Some(topic_name("late")));
    let creation = MetadataRequest::default().with_topics(Some(vec![late])).with_allow_auto_topic_creation(true);
    Connection::open(&broker).call(12, &creation);
    assert_eq!(writer.end(true), "None");
    let (code, said) = register(&broker);
    assert!(code != Some(0) && said.contains("has lost the topic `_schemas`"), "{said}");
    restart_with_metadata(&mut broker, "unused", "newer");
    // The coordinator may get a new epoch after the marker, and then writes another one.
    assert_eventually!(Connection::open(&broker).last_stable_offset("late", 0) >= 2, "the transaction hangs");
}

#[test]
fn a_log_whose_topic_was_deleted_during_a_power_failure_is_no_stray() {
    let mut nodes = Nodes::start(3);
    nodes.ottla(&["cluster", "wait"], "");
    for topic in ["undeleted", "gone"] {
        Connection::open(nodes.node(1)).create_topic_on(topic, &[1, 2, 3], &[]);
        nodes.ottla(&["produce", topic], "one\n");
    }
    assert!(nodes.node_mut(3).stop().success());
    // The logs were younger than the checkpoints.
    output_of(Command::new("sh").args(["-c", "rm ./*checkpoint*"]).current_dir(nodes.node(3).data_dir()), b"");
    for command in ["topic delete undeleted", "topic undelete undeleted", "topic delete --now gone"] {
        nodes.ottla(&Vec::from_iter(command.split(' ')), "");
    }
    nodes.node_mut(3).start_again_there();
    assert_eq!(strays(&nodes.node(3).data_dir(), "undeleted"), Vec::<String>::new());
    assert_eq!(nodes.ottla(&["topic", "list", "--strays", "--json"], ""), "");
}

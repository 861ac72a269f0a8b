//! All controllers get their metadata back from an older backup, while the logs stay as they are.

use std::process::Command;
use std::time::Duration;

use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::{Connection, error_name};
use harness::tools::output_of;
use kafka_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{AlterConfigsRequest, CreatePartitionsRequest, FindCoordinatorRequest, MetadataRequest};

use crate::cluster::{ended, shown};
use crate::replication::Nodes;
use crate::transactions::writer::Writer;

const FINDING: &str = "the cluster's metadata has lost changes";
const MARK: &str = "ottla.metadata.rolled.back.ms";
const ACCEPT: &str = "config alter --broker-defaults --unset ottla.metadata.rolled.back.ms";
const ACCEPT_EARLY: &str = "config alter --broker-defaults --unset ottla.metadata.rolled.back.ms --force";
/// A replica that the cluster adds after the backup would be a stray after the restore.
const ONE_STATE_REPLICA: [&str; 2] = ["--set", "transaction.state.log.replication.factor=1"];

fn shell(node: &Broker, script: &str) {
    output_of(Command::new("sh").args(["-ec", script]).env("BACKUP", node.home()).current_dir(node.data_dir()), b"");
}

fn back_up(node: &Broker) {
    shell(node, "cp -a cluster-metadata __cluster_metadata-0 $BACKUP");
}

fn restore(node: &Broker) {
    shell(node, "for dir in cluster-metadata __cluster_metadata-0; do rm -r $dir; cp -a $BACKUP/$dir .; done");
}

/// Returns whether `node` has a log of `partition`, also as a stray or as a kept one.
fn has_log(node: &Broker, partition: &str) -> bool {
    std::fs::read_dir(node.data_dir())
        .unwrap()
        .any(|entry| entry.unwrap().file_name().to_string_lossy().starts_with(partition))
}

fn said(node: &Broker, command: &str) -> String {
    ended(node, &command.split(' ').collect::<Vec<_>>()).1
}

#[track_caller]
fn succeed(node: &Broker, command: &str) {
    let (code, said) = ended(node, &command.split(' ').collect::<Vec<_>>());
    assert_eq!(code, Some(0), "{command}: {said}");
}

#[test]
fn a_former_retention_deletes_nothing_until_an_operator_accepts_the_metadata() {
    let mut nodes = Nodes::start(1);
    let topics = ["raised", "short"];
    topics.iter().for_each(|topic| nodes.connection().create_topic_on(topic, &[1], &[("retention.ms", "1")]));
    back_up(nodes.node(1));
    for topic in topics {
        succeed(nodes.node(1), &format!("config alter --topic {topic} --set retention.ms=-1"));
        nodes.ottla(&["produce", topic], "kept\n");
    }
    let node = nodes.node_mut(1);
    assert!(node.stop().success());
    restore(node);
    for round in 1..3 {
        node.start_again();
        // A changed config makes retention run at once.
        succeed(node, &format!("config alter --topic short --set retention.ms={}", 1 + round));
        assert!(said(node, "cluster --check").contains(FINDING));
        assert!(node.stop().success());
    }
    node.start_again();
    succeed(node, "config alter --topic raised --set retention.ms=-1");
    succeed(node, ACCEPT);
    assert_eventually!(Connection::open(node).earliest_offset("short", 0) == Ok(1), "retention stays held");
    assert_eq!(Connection::open(node).earliest_offset("raised", 0), Ok(0));
    assert!(node.stop().success());
    node.start_again();
    succeed(node, "cluster --check");
}

#[test]
fn a_moved_log_is_kept_and_no_node_replaces_what_is_lost() {
    let mut nodes = Nodes::start(2);
    Connection::open(nodes.node(2)).create_topic_on("moved", &[2], &[]);
    nodes.ottla(&["produce", "moved"], "kept\n");
    nodes.0.iter().for_each(back_up);
    Connection::open(nodes.node(1)).create_topic_on("late", &[1], &[]);
    succeed(nodes.node(1), "cluster drain 2");
    assert_eventually!(!nodes.node(2).data_dir().join("moved-0").exists(), "the former owner keeps its log");
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);

    shell(nodes.node(1), "grep -q kept moved-0.*-stray/*.log");
    let other = nodes.node(2);
    assert!(said(other, "cluster --check").contains("`moved` waits"), "{}", said(other, "cluster"));
    assert!(nodes.0.iter().all(|node| said(node, "cluster").contains("1 without a leader")));
    let late = MetadataRequestTopic::default().with_name(Some(topic_name("late")));
    let creation = MetadataRequest::default().with_topics(Some(vec![late])).with_allow_auto_topic_creation(true);
    assert_eq!(Connection::open(other).call(12, &creation).topics[0].error_code, 3);
    assert!(!said(other, "topic list").contains("late"));
    assert!(!said(nodes.node(1), "topic describe moved --json").contains(r#""leader":2"#));

    succeed(other, "topic adopt --all");
    assert!(said(other, "consume moved").contains("kept\n"));
    assert_eq!(Nodes::partitions_at(other, "moved")[0].replicas, [1]);
    succeed(other, ACCEPT);
    succeed(other, "cluster --check");
}

#[test(long)]
fn an_adopted_topic_has_its_longest_log_and_the_positions_of_its_groups_and_queues() {
    let shards = ["offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"];
    let mut nodes = Nodes::start_with(3, &["--set", shards[0], "--set", shards[1]]);
    succeed(nodes.node(1), "cluster wait");
    nodes.crash();
    nodes.0.iter().for_each(back_up);
    nodes.start_together(None);
    nodes.connection().create_topic_on("late", &[1, 2, 3], &[]);
    nodes.until_in_sync("late");
    nodes.ottla(&["produce", "late"], "deleted\ndone\n");
    succeed(nodes.node(1), "topic delete-records late -p 0 --before 1");
    succeed(nodes.node(1), "group reset workers --type share --topic late --to-earliest --execute");
    let readers = ["consume late --group readers --max 1", "consume late --queue workers --max 1"];
    readers.iter().for_each(|reader| assert!(said(nodes.node(1), reader).contains("done\n")));
    assert!(nodes.node_mut(1).stop().success());
    nodes.ottla(&["produce", "late"], "waiting\n");
    [2, 3].into_iter().for_each(|id| nodes.node_mut(id).kill());
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);

    assert!(nodes.node_mut(3).stop().success());
    assert!(said(nodes.node(1), "topic adopt late").contains("the strays of node 3 are unknown"));
    nodes.node_mut(3).start_again_there();
    let node = nodes.node(1);
    assert!(said(node, "topic list --strays").contains("__share_group_state"));
    succeed(node, "topic adopt --all");
    readers.iter().for_each(|reader| assert!(said(node, reader).contains("waiting\n"), "{reader}"));
    assert_eq!(nodes.ottla(&["consume", "late"], ""), "done\nwaiting\n");
    let configs = said(node, "config describe --topic late");
    assert!(configs.contains("retention.ms") && configs.contains("min.insync.replicas"), "{configs}");
    succeed(node, ACCEPT);
    assert_eventually!(ended(node, &["cluster", "--check"]).0 == Some(0), "{}", said(node, "cluster"));
    nodes.assert_equal_logs("late");
    assert!(!said(node, "events").contains("unclean"));
}

#[test]
fn a_topic_that_was_grown_and_deleted_comes_back_with_all_its_logs() {
    let mut node = Broker::own(&[]);
    Connection::open(&node).create_topic("t", 1);
    back_up(&node);
    succeed(&node, "topic alter t -p 2");
    for partition in 0..2 {
        let batch = batch::encode(Identity::NONE, &[Record::of("deleted"), Record::of("kept")]);
        assert_eq!(Connection::open(&node).produce("t", partition, batch), Ok(0));
        succeed(&node, &format!("topic delete-records t -p {partition} --before 1"));
    }
    succeed(&node, "topic delete t");
    // No checkpoint has this log, which takes the name of a kept one.
    Connection::open(&node).create_topic("t", 1);
    succeed(&node, "config alter --topic t --set retention.ms=-1");
    node.kill();
    restore(&node);
    node.start_again();
    assert!(said(&node, "topic alter t -p 2").contains("adopt any strays"));
    assert!(said(&node, "topic adopt t").contains("adopt one with --id"));
    let id = shown(&node, &["topic", "describe", "t"])["id"].clone();
    succeed(&node, &format!("topic adopt t --id {}", id.as_str().unwrap()));
    let read = said(&node, "consume t");
    assert!(read.contains("kept\nkept\n") && !read.contains("deleted"), "{read}");
}

#[test]
fn a_topic_that_took_the_name_of_another_keeps_its_start_its_offsets_and_its_commit() {
    let options = ["--set", "transaction.state.log.num.partitions=1", "--set", "offsets.topic.num.partitions=1"];
    let mut node = Broker::own(&options);
    let mut writer = Writer::start(&node, "writer", 600_000);
    Connection::open(&node).create_topic("t", 1);
    succeed(&node, "group reset readers --topic t --to-earliest --execute");
    back_up(&node);
    succeed(&node, "topic delete t");
    Connection::open(&node).create_topic("t", 1);
    let batch = batch::encode(Identity::NONE, &[Record::of("deleted"), Record::of("done")]);
    assert_eq!(Connection::open(&node).produce("t", 0, batch), Ok(0));
    succeed(&node, "topic delete-records t -p 0 --before 1");
    succeed(&node, "group reset readers --topic t --to-latest --execute");
    writer.write("t", 0, &[Record::of("committed")]);
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    writer.reconnect(Connection::open(&node), Connection::open(&node));
    assert_eq!(writer.end(true), "None");
    ["topic delete t", "topic adopt t", ACCEPT].into_iter().for_each(|command| succeed(&node, command));
    assert_eventually!(Connection::open(&node).last_stable_offset("t", 0) == 4, "the transaction hangs");
    assert_eq!(Connection::open(&node).earliest_offset("t", 0), Ok(1));
    let read = said(&node, "consume t --group readers --read-committed");
    assert!(read.contains("committed\n") && !read.contains("done"), "{read}");
}

#[test]
fn an_internal_topic_is_adopted_with_all_its_partitions_and_not_created_beside_its_strays() {
    let mut node = Broker::own(&["--set", "offsets.topic.num.partitions=3"]);
    Connection::open(&node).create_topic("t", 1);
    back_up(&node);
    succeed(&node, "group reset readers --topic t --to-earliest --execute");
    assert!(node.stop().success());
    restore(&node);
    shell(&node, "rm -r __consumer_offsets-2");
    node.start_again();
    succeed(&node, ACCEPT_EARLY);
    let search = FindCoordinatorRequest::default().with_key("readers".into());
    assert_eq!(error_name(Connection::open(&node).call(3, &search).error_code), "CoordinatorNotAvailable");
    assert!(said(&node, "topic adopt --all").contains("no node has a log of partition 2"));
    assert!(said(&node, "topic adopt --all --force").contains("with 3 partitions"));
}

#[test]
fn a_replica_that_has_missed_a_deletion_of_records_is_not_elected() {
    let mut nodes = Nodes::start(3);
    succeed(nodes.node(1), "cluster wait");
    nodes.crash();
    nodes.0.iter().for_each(back_up);
    nodes.start_together(None);
    nodes.connection().create_topic_on("late", &[1, 2, 3], &[]);
    nodes.until_in_sync("late");
    nodes.ottla(&["produce", "late"], "deleted\nkept\n");
    assert!(nodes.node_mut(1).stop().success());
    succeed(nodes.node(2), "topic delete-records late -p 0 --before 1");
    [2, 3].into_iter().for_each(|id| nodes.node_mut(id).kill());
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);
    succeed(nodes.node(1), "topic adopt late");
    assert_eq!(nodes.ottla(&["consume", "late"], ""), "kept\n");
}

#[test]
fn a_topic_that_was_created_and_deleted_comes_back_only_by_its_name() {
    let mut node = Broker::own(&["--set", "offsets.topic.num.partitions=1"]);
    Connection::open(&node).create_topic("old", 1);
    back_up(&node);
    Connection::open(&node).create_topic("t", 1);
    let batch = |values: &[&str]| batch::encode(Identity::NONE, &Vec::from_iter(values.iter().map(|v| Record::of(*v))));
    assert_eq!(Connection::open(&node).produce("t", 0, batch(&["erased", "done", "waiting"])), Ok(0));
    succeed(&node, "topic delete-records t -p 0 --before 1");
    succeed(&node, "group reset readers --topic t --to-offset 2 --execute");
    succeed(&node, "topic delete t");
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    assert!(said(&node, "topic list --strays").contains("deleted"));
    assert!(said(&node, "topic adopt --all").contains("left out the deleted topic `t`"));
    succeed(&node, "topic adopt t");
    assert_eq!(Connection::open(&node).earliest_offset("t", 0), Ok(1));
    assert!(said(&node, "consume t --group readers --max 1").contains("waiting\n"));
    succeed(&node, ACCEPT);
    // Nothing of the first deletion may apply to the second.
    assert_eq!(Connection::open(&node).produce("t", 0, batch(&["later"])), Ok(3));
    for command in ["topic delete-records t -p 0 --before 2", "topic delete t", "topic undelete t", "cluster --check"] {
        succeed(&node, command);
    }
    let mut connection = Connection::open(&node);
    assert_eq!([connection.earliest_offset("t", 0), connection.latest_offset("t", 0)], [Ok(2), Ok(4)]);
}

#[test]
fn a_node_that_has_missed_a_deletion_brings_no_topic_back() {
    let mut nodes = Nodes::start(2);
    nodes.0.iter().for_each(back_up);
    for topic in ["kept", "erased", "renewed", "live"] {
        Connection::open(nodes.node(2)).create_topic_on(topic, &[2, 1], &[]);
    }
    assert!(nodes.node_mut(2).stop().success());
    for command in ["topic delete kept", "topic delete erased renewed --now"] {
        succeed(nodes.node(1), command);
    }
    assert_eventually!(!has_log(nodes.node(1), "renewed-0"), "the log stays");
    Connection::open(nodes.node(1)).create_topic_on("renewed", &[1], &[]);
    assert!(nodes.node_mut(1).stop().success());
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);
    for command in ["topic adopt --all", ACCEPT, "topic adopt --all"] {
        succeed(nodes.node(1), command);
    }
    assert_eq!(Connection::open(nodes.node(1)).topics(), ["live", "renewed"]);
    assert_eq!(Nodes::partitions_at(nodes.node(1), "renewed")[0].replicas, [1]);
}

#[test]
fn a_topic_that_was_deleted_permanently_right_before_the_stop_leaves_no_stray() {
    let mut node = Broker::own(&[]);
    back_up(&node);
    Connection::open(&node).create_topic("erased", 1);
    succeed(&node, "topic delete erased --now");
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    assert!(!said(&node, "topic list --strays").contains("erased"));
}

#[test(long)]
fn kept_logs_that_the_metadata_lacks_expire_only_after_the_acceptance() {
    let mut node = Broker::own(&["--set", "log.segment.delete.delay.ms=15000"]);
    back_up(&node);
    Connection::open(&node).create_topic("expired", 1);
    succeed(&node, "topic delete expired");
    assert!(node.stop().success());
    restore(&node);
    testkit::pass_time(Duration::from_secs(15), "the time for an undelete");
    node.start_again();
    assert!(said(&node, "topic list --strays").contains("expired"));
    succeed(&node, ACCEPT);
    assert!(node.stop().success());
    node.start_again();
    assert_eventually!(!has_log(&node, "expired-0"), "the log stays");
}

/// Creates two topics that node 2 leads. Returns a producer whose aborted transaction hangs in `t`.
fn lose_an_abort(nodes: &mut Nodes, coordinator: i32) -> Writer {
    let connect = |nodes: &Nodes| [coordinator, 2].map(|id| Connection::open(nodes.node(id)));
    let [mut to_coordinator, mut to_leader] = connect(nodes);
    to_coordinator.create_topic_on("__transaction_state", &[coordinator], &[]);
    ["t", "other"].into_iter().for_each(|topic| to_leader.create_topic_on(topic, &[2], &[]));
    let mut writer = Writer::with(to_coordinator, to_leader, "writer", 600_000);
    writer.write("t", 0, &[Record::of("aborted")]);
    nodes.0.iter().for_each(back_up);
    // The copy stands for the log of a node that has missed the abort and the deletion.
    shell(nodes.node(2), "cp -a t-0 $BACKUP");
    writer.abort();
    succeed(nodes.node(2), "topic delete t --now");
    assert_eventually!(!nodes.node(2).data_dir().join("t-0").exists(), "the log stays");
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    nodes.0.iter().for_each(restore);
    shell(nodes.node(2), "rm -rf t-0.* .kafka_cleanshutdown; cp -a $BACKUP/t-0 .");
    nodes.start_together(None);
    succeed(nodes.node(1), ACCEPT_EARLY);

    let [to_coordinator, mut to_leader] = connect(nodes);
    to_leader.await_leader("t", 0);
    writer.reconnect(to_coordinator, to_leader);
    writer
}

#[test]
fn the_next_commit_of_a_producer_does_not_decide_on_its_transaction_whose_result_is_lost() {
    for coordinator in [1, 2] {
        let mut nodes = Nodes::start_with(2, &ONE_STATE_REPLICA);
        let mut writer = lose_an_abort(&mut nodes, coordinator);
        writer.write("other", 0, &[Record::of("goes on")]);
        assert_eq!(error_name(writer.try_to_add(&[("t", &[0])])), "ConcurrentTransactions");
        writer.commit();
        let abort = "txn abort --topic t --partition 0 --start-offset 0";
        assert_eventually!(said(nodes.node(1), "cluster --check").contains(abort), "no finding names the transaction");
        succeed(nodes.node(1), abort);
        writer.write("t", 0, &[Record::of("committed")]);
        writer.commit();
        assert_eq!(nodes.ottla(&["consume", "t", "--read-committed"], ""), "committed\n");
    }
}

#[test]
fn a_commit_in_a_lost_topic_does_not_reach_the_older_topic_of_its_name() {
    let mut node = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    Connection::open(&node).create_topic("t", 1);
    let mut writer = Writer::start(&node, "writer", 600_000);
    writer.write("t", 0, &[Record::of("aborted")]);
    back_up(&node);
    shell(&node, "cp -a t-0 $BACKUP");
    writer.abort();
    succeed(&node, "topic delete t --now");
    Connection::open(&node).create_topic("t", 1);
    writer.write("t", 0, &[Record::of("committed")]);
    assert!(node.stop().success());
    restore(&node);
    shell(&node, "rm -rf t-0* .kafka_cleanshutdown; cp -a $BACKUP/t-0 .");
    node.start_again();
    succeed(&node, ACCEPT_EARLY);
    writer.reconnect(Connection::open(&node), Connection::open(&node));
    writer.commit();
    assert_eq!(Connection::open(&node).last_stable_offset("t", 0), 0);
    assert!(said(&node, "cluster --check").contains("txn abort --topic t"));
}

#[test]
fn a_commit_reaches_the_topic_that_was_recreated_during_its_transaction() {
    let mut node = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    Connection::open(&node).create_topic("t", 1);
    let mut writer = Writer::start(&node, "writer", 600_000);
    writer.write("t", 0, &[Record::of("deleted")]);
    succeed(&node, "topic delete t --now");
    Connection::open(&node).create_topic("t", 1);
    writer.write("t", 0, &[Record::of("committed")]);
    back_up(&node);
    succeed(&node, "config alter --topic t --set retention.ms=-1");
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    writer.reconnect(Connection::open(&node), Connection::open(&node));
    assert_eq!(writer.end(true), "None");
    assert!(said(&node, "txn list").contains("PrepareCommit"));
    assert_eq!(Connection::open(&node).last_stable_offset("t", 0), 0, "the marker doesn't wait");
    succeed(&node, ACCEPT);
    assert_eventually!(Connection::open(&node).last_stable_offset("t", 0) == 2, "the transaction hangs");
}

/// Asks for a second partition of the topic `t` on node 2, and returns the name of the error.
fn grow_on_second_node(nodes: &Nodes) -> String {
    let on_second = CreatePartitionsAssignment::default().with_broker_ids(vec![2.into()]);
    let grown = CreatePartitionsTopic::default().with_name(topic_name("t")).with_count(2);
    let growth = CreatePartitionsRequest::default().with_topics(vec![grown.with_assignments(Some(vec![on_second]))]);
    error_name(Connection::open(nodes.node(2)).call(3, &growth.with_timeout_ms(60_000)).results[0].error_code)
}

#[test]
fn no_partition_is_added_beside_its_stray_after_an_early_acceptance() {
    let mut nodes = Nodes::start(2);
    Connection::open(nodes.node(2)).create_topic_on("t", &[2], &[]);
    nodes.0.iter().for_each(back_up);
    assert_eq!(grow_on_second_node(&nodes), "None");
    nodes.ottla(&["produce", "t", "--partition", "1"], "kept\n");
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);
    assert!(said(nodes.node(1), ACCEPT).contains("the stray logs of 1 topic are not adopted"));
    assert!(said(nodes.node(1), "cluster").contains(FINDING));
    succeed(nodes.node(1), ACCEPT_EARLY);
    assert_eq!(grow_on_second_node(&nodes), "PolicyViolation");
    succeed(nodes.node(1), "topic adopt t");
    assert_eq!(nodes.ottla(&["consume", "t"], ""), "kept\n");
    succeed(nodes.node(1), "topic alter t -p 3");
}

#[test]
fn an_abort_waits_for_the_stray_of_another_node_after_an_early_acceptance() {
    let mut nodes = Nodes::start_with(2, &ONE_STATE_REPLICA);
    Connection::open(nodes.node(1)).create_topic_on("__transaction_state", &[1], &[]);
    let mut writer = Writer::with(Connection::open(nodes.node(1)), Connection::open(nodes.node(2)), "writer", 600_000);
    nodes.0.iter().for_each(back_up);
    Connection::open(nodes.node(2)).create_topic_on("late", &[2], &[]);
    writer.write("late", 0, &[Record::of("aborted")]);
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);
    succeed(nodes.node(1), ACCEPT_EARLY);
    writer.reconnect(Connection::open(nodes.node(1)), Connection::open(nodes.node(2)));
    assert_eq!(writer.end(false), "None");
    assert_eventually!(!said(nodes.node(2), "cluster").contains(FINDING), "the acceptance doesn't arrive");
    assert!(said(nodes.node(2), "topic adopt late").contains("aborted records could become visible"));
    succeed(nodes.node(2), "topic adopt late --force");
    assert_eventually!(Connection::open(nodes.node(2)).last_stable_offset("late", 0) == 2, "the marker is missing");
    assert_eq!(nodes.ottla(&["consume", "late", "--read-committed"], ""), "");
}

#[test]
fn a_deletion_after_the_rollback_holds_for_strays_and_keeps_them_like_the_topic() {
    let (mut node, topics) = (Broker::own(&[]), ["kept", "erased"]);
    topics.iter().for_each(|topic| Connection::open(&node).create_topic(topic, 1));
    back_up(&node);
    topics.iter().for_each(|topic| succeed(&node, &format!("topic alter {topic} -p 2")));
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    assert!(said(&node, "topic delete kept").contains("which an undelete would lack"));
    for command in [ACCEPT_EARLY, "topic delete kept", "topic delete erased --now", "topic adopt --all --force"] {
        succeed(&node, command);
    }
    assert!(Connection::open(&node).topics().is_empty());
    assert_eventually!(!said(&node, "topic list --strays").contains("erased"), "the erased topic keeps its stray");
    assert!(node.stop().success());
    node.start_again();
    ["cluster --check", "topic undelete kept"].into_iter().for_each(|command| succeed(&node, command));
    assert!(said(&node, "cluster --check").contains("topic list --strays"));
}

#[test]
fn a_kept_result_reaches_adopted_partitions_and_waits_for_no_stray_of_another_topic() {
    let mut node = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    let mut writer = Writer::start(&node, "writer", 600_000);
    ["renewed", "grown"].into_iter().for_each(|topic| Connection::open(&node).create_topic(topic, 1));
    back_up(&node);
    succeed(&node, "topic alter grown -p 2");
    let partitions = [("renewed", 0), ("grown", 1)];
    for (topic, index) in partitions {
        writer.write(topic, index, &[Record::of("committed")]);
    }
    succeed(&node, "topic delete renewed grown");
    assert_eq!(writer.end(true), "None");
    assert_eventually!(said(&node, "txn list").contains("CompleteCommit"), "the transaction doesn't end");
    Connection::open(&node).create_topic("renewed", 1);
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    // The kept commit goes to all partitions, and would end a later transaction there.
    writer.reconnect(Connection::open(&node), Connection::open(&node));
    let is_loaded = |error: &String| error != "CoordinatorLoadInProgress";
    let error =
        testkit::wait_for("the load", || Some(error_name(writer.try_to_add(&[("grown", &[0])]))).filter(is_loaded));
    assert_eq!(error, "ConcurrentTransactions");
    // The stray of the second topic `renewed` stays.
    ["topic adopt grown", ACCEPT_EARLY].into_iter().for_each(|command| succeed(&node, command));
    for (topic, index) in partitions {
        assert_eventually!(Connection::open(&node).last_stable_offset(topic, index) == 2, "it hangs in {topic}");
        assert!(said(&node, &format!("consume {topic} --read-committed")).contains("committed\n"));
    }
}

#[test]
fn a_transaction_stops_waiting_for_a_stray_that_goes_with_its_topic() {
    let mut nodes = Nodes::start_with(2, &ONE_STATE_REPLICA);
    Connection::open(nodes.node(1)).create_topic_on("__transaction_state", &[1], &[]);
    let mut writer = Writer::with(Connection::open(nodes.node(1)), Connection::open(nodes.node(2)), "writer", 600_000);
    Connection::open(nodes.node(2)).create_topic_on("t", &[2], &[]);
    nodes.0.iter().for_each(back_up);
    assert_eq!(grow_on_second_node(&nodes), "None");
    Connection::open(nodes.node(2)).await_leader("t", 1);
    assert_eq!([0, 1].map(|index| writer.write("t", index, &[Record::of("aborted")])), [0, 0]);
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    nodes.0.iter().for_each(restore);
    nodes.start_together(None);
    succeed(nodes.node(1), ACCEPT_EARLY);
    writer.reconnect(Connection::open(nodes.node(1)), Connection::open(nodes.node(2)));
    assert_eq!(writer.end(false), "None");
    assert_eventually!(Connection::open(nodes.node(2)).latest_offset("t", 0) == Ok(2), "the first marker is missing");
    succeed(nodes.node(1), "topic delete t --now");
    assert_eventually!(said(nodes.node(1), "txn list").contains("CompleteAbort"), "the transaction doesn't end");
}

/// Returns a node whose metadata has lost `__transaction_state`, while a transaction is open in the topic `t`.
fn without_transaction_state() -> (Broker, Writer) {
    let mut node = Broker::own(&["--set", "transaction.state.log.num.partitions=1"]);
    Connection::open(&node).create_topic("t", 1);
    back_up(&node);
    let mut writer = Writer::start(&node, "writer", 600_000);
    writer.write("t", 0, &[Record::of("open")]);
    succeed(&node, "cluster --check");
    assert!(node.stop().success());
    restore(&node);
    (node, writer)
}

#[test]
fn a_transaction_continues_when_its_state_is_adopted() {
    let (mut node, mut writer) = without_transaction_state();
    node.start_again();
    assert!(said(&node, "txn abort --topic t --partition 0 --start-offset 0").contains("may be in a stray"));
    succeed(&node, "topic adopt __transaction_state");
    succeed(&node, ACCEPT);
    succeed(&node, "cluster --check");
    writer.reconnect(Connection::open(&node), Connection::open(&node));
    writer.commit();
    assert_eventually!(said(&node, "consume t --read-committed").contains("open\n"), "the transaction hangs");
}

#[test]
fn the_check_names_a_transaction_whose_state_is_gone() {
    let (mut node, _) = without_transaction_state();
    shell(&node, "rm -r __transaction_state-0");
    node.start_again();
    assert!(said(&node, "cluster").contains("their results wait until you accept the metadata"));
    succeed(&node, ACCEPT);
    let (code, said) = ended(&node, &["cluster", "--check"]);
    let abort = "txn abort --topic t --partition 0 --start-offset 0";
    assert!(code == Some(1) && said.contains(abort), "{said}");
    succeed(&node, "topic delete-records t -p 0 --before 1");
    assert!(ended(&node, &["cluster", "--check"]).1.contains(abort));
    succeed(&node, abort);
    succeed(&node, "cluster --check");
}

#[test]
fn a_broker_returns_to_a_restored_controller_that_has_gone_on() {
    let mut nodes = Nodes::start(2);
    back_up(nodes.node(1));
    Connection::open(nodes.node(2)).create_topic_on("late", &[2], &[]);
    nodes.0.iter_mut().rev().for_each(|node| assert!(node.stop().success()));
    restore(nodes.node(1));
    // Only the forked metadata of the other node can show the rollback, as in directories of earlier releases.
    nodes.0.iter().for_each(|node| shell(node, "rm -f .ottla-metadata"));
    nodes.node_mut(1).start_again_there();
    (0..10).for_each(|number| Connection::open(nodes.node(1)).create_topic_on(&format!("new{number}"), &[1], &[]));
    assert!(!said(nodes.node(1), "cluster").contains(FINDING));
    nodes.node_mut(2).start_again_there();
    assert!(said(nodes.node(2), "cluster").contains(FINDING));
    assert!(said(nodes.node(2), "topic list").contains("new0"));
    shell(nodes.node(2), "test -d late-0.*-stray");
}

#[test]
fn no_topic_is_created_before_the_acceptance_and_existing_ones_take_records() {
    let mut node = Broker::own(&[]);
    Connection::open(&node).create_topic("old", 1);
    back_up(&node);
    Connection::open(&node).create_topic("late", 1);
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    for command in ["topic create late", "topic create new", "topic alter old -p 2"] {
        assert!(said(&node, command).contains(FINDING), "{command}");
    }
    assert_eq!(Connection::open(&node).produce("old", 0, batch::encode(Identity::NONE, &[Record::of("a")])), Ok(0));
    ["topic adopt late", ACCEPT, "topic create new"].into_iter().for_each(|command| succeed(&node, command));
}

#[test]
fn a_rollback_shows_although_the_node_died_right_after_the_lost_change() {
    let mut node = Broker::own(&[]);
    Connection::open(&node).create_topic("t", 1);
    back_up(&node);
    succeed(&node, "config alter --topic t --set retention.ms=-1");
    node.kill();
    restore(&node);
    node.start_again();
    assert!(said(&node, "cluster --check").contains(FINDING));
}

#[test]
fn an_operator_reports_a_rollback_that_no_node_can_notice() {
    let node = Broker::own(&["--set", "ottla.metadata.rolled.back.ms=1"]);
    assert!(said(&node, "cluster --check").contains(FINDING));
    assert!(!said(&node, "cluster").contains("not in effect"));
    // AlterConfigs resets all keys that it doesn't name.
    let other = AlterableConfig::default().with_name("log.cleaner.threads".into()).with_value(Some("2".into()));
    let defaults = AlterConfigsResource::default().with_resource_type(4).with_configs(vec![other]);
    let response = Connection::open(&node).call(2, &AlterConfigsRequest::default().with_resources(vec![defaults]));
    assert_eq!(response.responses[0].error_code, 0);
    assert!(said(&node, "cluster --check").contains(FINDING));
    succeed(&node, ACCEPT);
    succeed(&node, "cluster --check");
}

#[test]
fn a_restored_sole_controller_continues_beside_a_broker_with_newer_metadata() {
    let mut nodes = Nodes::start(2);
    back_up(nodes.node(1));
    (0..10).for_each(|number| Connection::open(nodes.node(2)).create_topic_on(&format!("late{number}"), &[2], &[]));
    nodes.node_mut(1).kill();
    restore(nodes.node(1));
    let options = nodes.node_mut(1).set_options(Vec::new());
    nodes.node_mut(1).set_options([options, vec!["--set".into(), format!("{MARK}=1")]].concat());
    nodes.node_mut(1).start_again_there();
    assert_eq!(nodes.node_mut(2).wait().code(), Some(1));
    nodes.node_mut(2).start_again_there();
    assert!(said(nodes.node(2), "cluster").contains(FINDING));
    shell(nodes.node(2), "test -d late0-0.*-stray");
}

#[test]
fn a_topic_whose_deletion_is_lost_has_its_offsets_and_the_end_of_its_transaction() {
    let options = ["--set", "transaction.state.log.num.partitions=1", "--set", "offsets.topic.num.partitions=1"];
    let mut node = Broker::own(&options);
    Connection::open(&node).create_topic("gone", 1);
    let mut writer = Writer::start(&node, "writer", 600_000);
    writer.write("gone", 0, &[Record::of("read"), Record::of("committed")]);
    succeed(&node, "group reset readers --topic gone --to-earliest --execute");
    assert!(said(&node, "consume gone --group readers --max 1 --read-uncommitted").contains("read\n"));
    back_up(&node);
    succeed(&node, "topic delete gone");
    assert_eq!(writer.end(true), "None");
    assert_eventually!(said(&node, "txn list").contains("CompleteCommit"), "the transaction doesn't end");
    assert!(node.stop().success());
    restore(&node);
    node.start_again();
    succeed(&node, ACCEPT);
    assert_eventually!(Connection::open(&node).last_stable_offset("gone", 0) == 3, "the transaction hangs");
    assert_eventually!(said(&node, "group lag readers").contains("gone"), "the group has no offset");
    let rest = said(&node, "consume gone --group readers --read-committed");
    assert!(rest.contains("committed\n") && !rest.contains("read\n"), "{rest}");
}

#[test]
fn older_metadata_takes_no_topic_from_a_backup_and_no_offsets_from_an_undelete() {
    let mut node = Broker::own(&["--set", "offsets.topic.num.partitions=1"]);
    Connection::open(&node).create_topic("old", 1);
    succeed(&node, "group reset others --topic old --to-earliest --execute");
    back_up(&node);
    Connection::open(&node).create_topic("late", 1);
    succeed(&node, "group reset readers --topic late --to-earliest --execute");
    let backup = format!("backup {}/records", node.home().display());
    succeed(&node, &backup);
    succeed(&node, "topic delete late");
    assert_eventually!(!said(&node, "group lag readers").contains("late"), "the offset stays");
    assert!(node.stop().success());
    shell(&node, "mkdir $BACKUP/newest; cp -a cluster-metadata __cluster_metadata-0 $BACKUP/newest");
    restore(&node);
    node.start_again();
    succeed(&node, "group lag others");
    assert!(said(&node, &backup).contains("would take missing topics for deleted ones"));
    succeed(&node, &format!("{backup}-new --topic old"));
    assert!(node.stop().success());
    shell(&node, "cd $BACKUP; rm -r cluster-metadata __cluster_metadata-0; mv newest/* .");
    restore(&node);
    node.start_again();
    succeed(&node, "topic undelete late");
    assert_eventually!(said(&node, "group lag readers").contains("late"), "the offset is lost");
}

#[test]
fn lists_of_groups_and_transactions_say_that_coordinators_are_missing() {
    // Otherwise the topics would soon get a replica on the node that stays.
    let single = ["offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1"];
    let mut nodes = Nodes::start_with(2, &single.map(|setting| ["--set", setting]).concat());
    for topic in ["__consumer_offsets", "__transaction_state"] {
        Connection::open(nodes.node(2)).create_topic_on(topic, &[2], &[]);
    }
    assert!(nodes.node_mut(2).stop().success());
    for command in ["group list", "group lag", "txn list"] {
        let (code, said) = ended(nodes.node(1), &command.split(' ').collect::<Vec<_>>());
        assert!(code == Some(1) && said.contains("has 1 partition without a leader"), "{command}: {said}");
    }
}

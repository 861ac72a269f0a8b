//! Tests of the replicas that topics get in a cluster without any settings.

use harness::Broker;
use harness::calls::topic_name;
use harness::connection::Connection;
use harness::tools::output_of;
use kafka_protocol::messages::AlterPartitionReassignmentsRequest;
use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use serde_json::Value;

use super::{cluster_of, ended, shown, until};
use crate::cli::ottla;

mod config_resets;
mod restores;

/// Waits until each partition of `topic` has `count` replicas, and none is moving.
fn until_replicas(node: &Broker, topic: &str, count: usize) {
    until(node, &["topic", "describe", topic], |described| {
        let has_count = |partition: &Value| partition["replicas"].as_array().unwrap().len() == count;
        let is_settled = |partition: &Value| partition["moving"].is_null();
        described["partitions"].as_array().unwrap().iter().all(|one| has_count(one) && is_settled(one))
    });
}

/// The results of [`min_isr`] for a topic with the automatic value, and for one without any value.
const AUTOMATIC: &str = "2 from default";
const INHERITED: &str = "1 from all brokers";

/// Returns the `min.insync.replicas` of `topic` with its source, such as `3 from topic`.
fn min_isr(node: &Broker, topic: &str) -> String {
    let config = shown(node, &["config", "describe", "--topic", topic, "min.insync.replicas"]);
    format!("{} from {}", config["value"].as_str().unwrap(), config["from"].as_str().unwrap())
}

/// Runs `ottla` with the words of `line`, which must succeed, and returns its output.
fn run(node: &Broker, line: &str) -> String {
    String::from_utf8(output_of(ottla(node, &[]).args(line.split(' ')), b"")).unwrap()
}

/// Waits until all running nodes know `topic`.
fn until_known(nodes: &[Broker], topic: &str) {
    for node in nodes.iter().filter(|node| node.is_ours()) {
        assert_eventually!(
            Connection::open(node).topics().iter().any(|known| known == topic),
            "{} does not know {topic}",
            node.bootstrap()
        );
    }
}

#[test]
fn topics_get_three_replicas_of_which_two_must_be_in_sync_also_while_a_node_is_stopped() {
    let mut nodes = cluster_of(3);
    let said = String::from_utf8(output_of(&mut ottla(&nodes[1], &["topic", "create", "made"]), b"")).unwrap();
    assert_eq!(said, "created topic `made` with 1 partition and 3 replicas (min.insync.replicas=2)\n");
    assert!(nodes[2].stop().success());
    until(&nodes[0], &["cluster"], |cluster| cluster["down"][0]["id"] == 3);
    assert_eq!(shown(&nodes[1], &["topic", "create", "later"])["replication_factor"], 3);
    output_of(&mut ottla(&nodes[1], &["topic", "alter", "made", "--partitions", "2"]), b"");
    output_of(&mut ottla(&nodes[1], &["produce", "automatic"]), b"a\n");
    for topic in ["made", "later", "automatic"] {
        until_known(&nodes, topic);
        until_replicas(&nodes[1], topic, 3);
        assert_eq!(min_isr(&nodes[1], topic), AUTOMATIC, "{topic}");
    }

    // The cluster has stored the same value by itself.
    let choice = ["config", "alter", "--broker-defaults", "--set", "min.insync.replicas=1"];
    output_of(&mut ottla(&nodes[0], &choice), b"");
    assert_eq!(shown(&nodes[0], &["topic", "create", "chosen"])["min_insync_replicas"], 1);
    let back = ["config", "alter", "--broker-defaults", "--set", "ottla.auto.min.insync.replicas=true"];
    output_of(&mut ottla(&nodes[0], &back), b"");
    assert_eq!(shown(&nodes[0], &["topic", "create", "again"])["min_insync_replicas"], 2);
}

#[test]
fn topics_grow_with_the_cluster_unless_somebody_has_chosen_their_replicas() {
    let small = ["--set", "offsets.topic.num.partitions=2", "--set", "transaction.state.log.num.partitions=2"];
    let first = Broker::own(&small);
    let on_first = |command: &str| output_of(&mut ottla(&first, &Vec::from_iter(command.split(' '))), b"a\n");
    assert_eq!(shown(&first, &["topic", "create", "early", "--partitions", "3"])["replication_factor"], 1);
    for command in [
        "produce automatic",
        "topic create lax --config min.insync.replicas=1",
        "topic create undeleted",
        "topic delete undeleted",
        "topic undelete undeleted",
        "topic create chosen --replication-factor 1",
        "topic create pinned",
        "topic replicas 1 pinned",
    ] {
        on_first(command);
    }
    // Each command asks for a coordinator, which creates its topic.
    for command in ["group", "txn"] {
        harness::tools::run(&mut ottla(&first, &[command, "describe", "unknown"]), b"");
    }
    let join = ["--join", first.bootstrap()];
    let _second = Broker::own(&join);
    until_replicas(&first, "early", 2);
    assert_eq!(min_isr(&first, "early"), INHERITED, "a restart of either node would stop the writes");
    let _third = Broker::own(&join);
    for topic in ["__consumer_offsets", "__transaction_state", "early", "automatic", "undeleted", "lax"] {
        until_replicas(&first, topic, 3);
        let expected = match topic {
            "lax" => "1 from topic",
            "__transaction_state" => "2 from topic",
            _ => AUTOMATIC,
        };
        assert_eq!(min_isr(&first, topic), expected, "{topic}");
    }
    for topic in ["chosen", "pinned"] {
        until_replicas(&first, topic, 1);
        assert_eq!(min_isr(&first, topic), INHERITED, "{topic}");
    }
}

#[test]
fn topic_replicas_sets_min_insync_replicas_and_a_plain_reassignment_does_not() {
    let nodes = cluster_of(3);
    let on_first = |command: &str| output_of(&mut ottla(&nodes[0], &Vec::from_iter(command.split(' '))), b"");
    for topic in ["moved", "raised", "later"] {
        on_first(&format!("topic create {topic} --replication-factor 1"));
    }
    let partition = ReassignablePartition::default().with_replicas(Some([1, 2, 3].map(Into::into).into()));
    let moved = ReassignableTopic::default().with_name(topic_name("moved")).with_partitions(vec![partition]);
    Connection::open(&nodes[0]).call(0, &AlterPartitionReassignmentsRequest::default().with_topics(vec![moved]));
    on_first("topic replicas 3 later --no-wait");
    on_first("topic replicas 3 raised");
    assert_eq!(min_isr(&nodes[0], "raised"), AUTOMATIC);
    for (topic, expected) in [("later", AUTOMATIC), ("moved", INHERITED)] {
        until_replicas(&nodes[0], topic, 3);
        assert_eq!(min_isr(&nodes[0], topic), expected, "{topic}");
    }
    on_first("topic replicas 3 moved");
    assert_eq!(min_isr(&nodes[0], "moved"), AUTOMATIC);
    let (code, said) = ended(&nodes[0], &["topic", "replicas", "2", "moved"]);
    assert!(code == Some(0) && said.contains("ottla topic alter moved --set min.insync.replicas=1"), "{said}");
}

//! Tests that the controller holds clients' changes of topics against an operator's rules.

use client::{BrokerId, NewTopic, PartitionIndex, TopicPartition};
use harness::Broker;
use harness::tools::run;

use super::{apply, printed};
use crate::cli::ottla;
use crate::client_library::{block_on, connect};
use crate::cluster::ended;
use crate::replication::Nodes;

const RULES: &str = "
rules:
  - {name: small, check: topic.partitions <= 4, message: ask the platform team for more than 4 partitions}
  - {name: expires, check: 'topic.configs[\"retention.ms\"] > 0'}
  - {name: prefix, check: '!topic.name.startsWith(\"tmp\")'}
";

/// Runs `ottla` with the words of `line`. It must be refused by `rule`, or succeed if that is empty.
#[track_caller]
fn assert_judged(broker: &Broker, line: &str, rule: &str) {
    let (code, said) = ended(broker, &Vec::from_iter(line.split(' ')));
    let is_refused = code == Some(1) && said.contains("POLICY_VIOLATION") && said.contains(&format!("rule `{rule}`"));
    assert!(if rule.is_empty() { code == Some(0) } else { is_refused }, "`{line}` ended with {code:?}: {said}");
}

#[test]
fn only_a_new_violation_is_refused() {
    let broker = Broker::own(&[]);
    assert_judged(&broker, "topic create old --partitions 9", "");
    apply(&broker, RULES, &[], 0);
    for (line, rule) in [
        ("topic create wide --partitions 5", "small"),
        ("topic create endless --config retention.ms=-1", "expires"),
        ("topic create orders --partitions 4", ""),
        ("topic alter orders --partitions 5", "small"),
        ("topic alter orders --set retention.ms=-1", "expires"),
        ("topic fork orders tmp-copy", "prefix"),
        ("topic alter old --set retention.ms=1d", ""),
        ("topic alter old --set retention.ms=-1", "expires"),
        // The cluster's own topics have many partitions, and no retention.
        ("consume orders --group readers", ""),
    ] {
        assert_judged(&broker, line, rule);
    }
    let created_by_use = run(&mut ottla(&broker, &["produce", "tmp-1"]), b"one\n");
    assert!(String::from_utf8(created_by_use.stderr).unwrap().contains("POLICY_VIOLATION"));
    let listed = printed(&broker, &["topic", "rules"]);
    assert!(
        listed.ends_with("<= 4\ntopic `old` breaks rule `small`: ask the platform team for more than 4 partitions\n"),
        "{listed}"
    );
    for (line, rule) in [
        ("topic delete old", ""),
        ("topic undelete old --config retention.ms=-1", "expires"),
        ("topic undelete old tmp-old", "prefix"),
        ("topic undelete old", ""),
        ("topic create _schemas --config retention.ms=-1 --config cleanup.policy=compact", ""),
    ] {
        assert_judged(&broker, line, rule);
    }
}

#[test]
fn rules_are_exported_pruned_and_checked_before_they_are_stored() {
    let broker = Broker::own(&[]);
    apply(&broker, RULES, &[], 0);
    apply(&broker, &printed(&broker, &["export"]), &["--check"], 0);
    let mistyped = apply(&broker, "rules: [{name: a, check: topic.replicas > 1}]", &[], 1);
    assert!(mistyped[1].contains("a topic has no `replicas`"), "{mistyped:?}");
    let by_hand = ended(&broker, &["config", "alter", "--broker-defaults", "--set", "ottla.topic.rule.a=1 +"]);
    assert!(by_hand.0 == Some(1) && by_hand.1.contains("CEL is expected"), "{by_hand:?}");
    apply(&broker, "rules: [{name: small, delete: true}]", &[], 0);
    assert_judged(&broker, "topic create wide --partitions 5", "");
    apply(&broker, "owns: [{cluster: true}]\ntopics: [{name: wide}]", &["--allow", "prune"], 0);
    assert_eq!(printed(&broker, &["topic", "rules"]), "there are no rules\n");
}

#[test]
fn each_node_obeys_the_rules() {
    let nodes = Nodes::start(3);
    apply(nodes.node(1), &format!("{RULES}  - {{name: safe, check: topic.replication_factor >= 3}}"), &[], 0);
    assert_judged(nodes.node(1), "topic create orders", "");
    for id in 1..=3 {
        assert_judged(nodes.node(id), "topic create single --replication-factor 1", "safe");
        assert_judged(nodes.node(id), "topic replicas 1 orders", "safe");
        assert_eq!(run(&mut ottla(nodes.node(id), &["produce", "tmp-1"]), b"one\n").status.code(), Some(1));
    }
    assert_eq!(nodes.ottla(&["topic", "list", "--json"], "").lines().count(), 1);
}

#[test]
fn a_topic_does_not_hide_behind_one_whose_name_collides() {
    let broker = Broker::own(&[]);
    apply(&broker, RULES, &[], 0);
    let topics = [("a.b", 50), ("a_b", 50), ("fine", 1)];
    let topics = topics.map(|(name, count)| NewTopic { partitions: Some(count), ..NewTopic::new(name) });
    let created = block_on(async { connect(broker.bootstrap()).await.admin().create_topics(&topics).await.unwrap() });
    assert_eq!(Vec::from_iter(created.iter().filter(|(_, result)| result.is_ok()).map(|(name, _)| name)), ["fine"]);
}

#[test]
fn a_reassignment_can_be_cancelled_whatever_the_rules_say() {
    let mut nodes = Nodes::start(3);
    assert_judged(nodes.node(1), "topic create single --replication-factor 1", "");
    apply(nodes.node(1), "rules: [{name: safe, check: topic.replication_factor >= 3}]", &[], 0);
    let leader = nodes.partitions("single")[0].leader;
    let absent = nodes.others(leader)[0];
    nodes.node_mut(absent).stop();
    let partition = TopicPartition { topic: "single".to_owned(), partition: PartitionIndex(0) };
    block_on(async {
        let admin = connect(nodes.node(leader).bootstrap()).await.admin();
        admin.reassign(&[(partition.clone(), [1, 2, 3].map(BrokerId).to_vec())]).await.unwrap().remove(0).1.unwrap();
        admin.cancel_reassignments(&[partition]).await.unwrap().remove(0).1.unwrap();
    });
}

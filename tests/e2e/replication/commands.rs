//! Tests of the commands that show and change where replicas are.

use harness::Broker;
use harness::connection::Connection;
use harness::tools::{output_of, run};
use serde_json::{Value, json};

use super::Nodes;
use crate::cli::ottla;
use crate::cluster::{shown, until};

/// Returns the row of a node in what `ottla cluster` shows.
fn row(cluster: &Value, id: i32) -> &Value {
    let all = ["brokers", "down"].into_iter().flat_map(|list| cluster[list].as_array().unwrap());
    all.into_iter().find(|node| node["id"] == id).unwrap_or_else(|| panic!("no node {id}: {cluster}"))
}

#[test(long)]
fn topics_get_more_replicas_and_a_node_is_emptied_and_removed() {
    let mut nodes = Nodes::start(1);
    let topic = nodes.create("grown", &["--partitions", "4", "--replication-factor", "1"]);
    let lines: String = (0..500).map(|line| format!("{line}\n")).collect();
    for partition in 0..4 {
        nodes.ottla(&["produce", &topic, "--partition", &partition.to_string()], &lines);
    }
    assert_eq!(shown(nodes.node(1), &["cluster"])["topics_with_one_replica"], json!([topic]));
    nodes.join();
    nodes.join();
    let advice = format!("1 topic has one replica, which is lost with its node: {topic}.");
    assert!(nodes.ottla(&["cluster"], "").contains(&advice));
    nodes.ottla(&["topic", "replicas", "3", "--all"], "");
    assert!(nodes.partitions(&topic).iter().all(|partition| partition.isr.len() == 3));
    nodes.assert_equal_logs(&topic);
    let cluster = shown(nodes.node(1), &["cluster"]);
    assert_eq!((&cluster["topics_with_one_replica"], &cluster["moves"]), (&json!([]), &Value::Null));

    // Three replicas don't fit on two nodes.
    let refused = run(&mut ottla(nodes.node(1), &["cluster", "drain", "2"]), b"");
    let said = String::from_utf8(refused.stderr).unwrap();
    assert!(refused.status.code() == Some(1) && said.contains("only 2 other nodes can take them"), "{said}");
    nodes.join();
    let preview = shown(nodes.node(1), &["cluster", "drain", "2", "--dry-run"]);
    let moves = preview["moves"].as_array().unwrap();
    assert!(moves.iter().all(|one| one["from"] == 2 && one["reason"] == "drain"), "{preview}");
    assert_eq!(row(&shown(nodes.node(1), &["cluster"]), 2)["cordoned"], false);
    nodes.ottla(&["cluster", "drain", "2"], "");
    assert_eq!(row(&shown(nodes.node(1), &["cluster"]), 2)["replicas"], 0);
    let later = nodes.create("later", &["--partitions", "4"]);
    assert!(nodes.partitions(&later).iter().all(|partition| !partition.replicas.contains(&2)));
    assert!(nodes.node_mut(2).stop().success());
    nodes.ottla(&["cluster", "remove", "2"], "");
    let consumed = nodes.ottla(&["consume", &topic], "");
    assert_eq!(consumed.lines().count(), 2_000);
    nodes.assert_equal_logs(&topic);
}

#[test(long)]
fn the_highest_nodes_are_drained_and_removed_all_or_none() {
    let mut nodes = Nodes::start(3);
    nodes.ottla(&["cluster", "wait"], "");
    nodes.ottla(&["cluster", "balance", "--mode", "off"], "");
    nodes.join();
    nodes.join();
    let topic = nodes.create("wide", &["--partitions", "5", "--replication-factor", "4"]);
    nodes.ottla(&["produce", &topic], "a\nb\nc\n");
    let assert_refused = |nodes: &Nodes, command: &str, first: &str, reason: &str| {
        let refused = run(&mut ottla(nodes.node(1), &["cluster", command, first, "--and-higher"]), b"");
        let said = String::from_utf8(refused.stderr).unwrap();
        assert!(refused.status.code() == Some(1) && said.contains(reason), "{said}");
    };
    // The cluster could spare either node alone.
    assert_refused(&nodes, "drain", "4", "more replicas than nodes would remain");
    assert_refused(&nodes, "drain", "2", "the quorum would end");
    assert_refused(&nodes, "remove", "4", "whose records would be lost");
    let cluster = shown(nodes.node(1), &["cluster"]);
    assert!((1..=5).all(|id| row(&cluster, id)["cordoned"] == false), "{cluster}");

    nodes.ottla(&["topic", "replicas", "3", &topic], "");
    // The drain may ask any node, and each learns of the change a moment later.
    for id in 1..=5 {
        until(nodes.node(id), &["topic", "describe", &topic], |described| {
            described["partitions"].as_array().unwrap().iter().all(|one| one["replicas"].as_array().unwrap().len() == 3)
        });
    }
    for (name, replicas) in [("lost", [4, 5]), ("shared", [4, 1])] {
        Connection::open(nodes.node(4)).create_topic_on(name, &replicas, &[]);
        nodes.ottla(&["produce", name], "a\n");
        nodes.ottla(&["topic", "delete", name], "");
    }
    let until_kept = |nodes: &Nodes, name: &str, is_kept: bool| {
        let list = |id| String::from_utf8(output_of(&mut ottla(nodes.node(id), &["topic", "list", "--deleted"]), b""));
        assert_eventually!((1..=5).all(|id| list(id).unwrap().contains(name) == is_kept), "a node lags behind");
    };
    until_kept(&nodes, "shared", true);
    assert_refused(&nodes, "drain", "4", "without these nodes: `lost`");
    nodes.ottla(&["topic", "discard", "lost"], "");
    until_kept(&nodes, "lost", false);
    nodes.ottla(&["cluster", "drain", "4", "--and-higher"], "");
    assert!(nodes.node_mut(4).stop().success());
    assert_refused(&nodes, "remove", "4", "is not down");
    nodes.node_mut(5).kill();
    let removed = nodes.ottla(&["cluster", "remove", "4", "--and-higher", "--wait", "1m"], "");
    assert_eq!(removed, "removed node 4 from the cluster\nremoved node 5 from the cluster\n");
    for command in ["drain", "remove"] {
        assert!(nodes.ottla(&["cluster", command, "6", "--and-higher"], "").contains("has no broker"));
    }
    assert_eq!(nodes.ottla(&["consume", &topic], "").lines().count(), 3);
}

#[test]
fn a_user_who_may_not_describe_a_topic_hears_neither_balanced_nor_drained() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let broker = Broker::own(&["--set", authorizer, "--set", "allow.everyone.if.no.acl.found=true"]);
    let succeed = |args: &[&str]| String::from_utf8(output_of(&mut ottla(&broker, args), b"")).unwrap();
    succeed(&["topic", "create", "hidden"]);
    succeed(&["acl", "add", "--user", "owner", "--do", "read", "--topic", "hidden"]);
    until(&broker, &["cluster", "balance"], |plan| plan["hidden_topics"] == json!(["hidden"]));
    assert!(!succeed(&["cluster", "balance"]).contains("is balanced"));
    let id = shown(&broker, &["cluster"])["brokers"][0]["id"].to_string();
    let refused = run(&mut ottla(&broker, &["cluster", "drain", &id]), b"");
    let said = String::from_utf8(refused.stderr).unwrap();
    assert!(refused.status.code() == Some(1) && said.contains("needs Describe on all topics"), "{said}");
}

/// No running node has a log of the topic, so none can name it.
#[test]
fn the_drain_of_a_dead_node_is_refused_if_only_that_node_has_a_hidden_topic() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let mut nodes = Nodes::start_with(3, &["--set", authorizer, "--set", "allow.everyone.if.no.acl.found=true"]);
    Connection::open(nodes.node(3)).create_topic_on("hidden", &[3], &[]);
    nodes.ottla(&["acl", "add", "--user", "owner", "--do", "read", "--topic", "hidden"], "");
    assert!(nodes.node_mut(3).stop().success());
    until(nodes.node(1), &["cluster", "balance"], |plan| plan["unnamed_topics"] == 1);
    let refused = run(&mut ottla(nodes.node(1), &["cluster", "drain", "3"]), b"");
    let said = String::from_utf8(refused.stderr).unwrap();
    assert!(refused.status.code() == Some(1) && said.contains("1 topic that this user may not describe"), "{said}");
}

#[test]
fn the_overview_tells_what_a_dead_node_lacks_and_when_too_few_are_in_sync() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("watched", &["--partitions", "3", "--config", "min.insync.replicas=3"]);
    until(nodes.node(1), &["cluster"], |cluster| cluster["problems"] == json!([]));
    // A leader knows how far a follower is after its first fetch.
    until(nodes.node(1), &["topic", "describe", &topic], |described| {
        let mut followers = described["partitions"].as_array().unwrap().iter().map(|partition| &partition["followers"]);
        followers.all(|followers| followers.as_array().unwrap().iter().all(|follower| follower["lag"] == 0))
    });
    nodes.node_mut(3).kill();
    // The overview asks for the nodes first, and for the partitions a moment later.
    let cluster = until(nodes.node(1), &["cluster"], |cluster| {
        cluster["partitions_with_too_few_in_sync"] == 3 && cluster["down"][0]["id"] == 3
    });
    let problems = cluster["problems"].to_string();
    assert!(problems.contains("node 3 is down") && problems.contains("too few replicas are in sync"), "{problems}");
    assert!(problems.contains("consumers may not get the latest records"), "{problems}");

    nodes.ottla(&["topic", "alter", &topic, "--set", "min.insync.replicas=2"], "");
    nodes.ottla(&["produce", &topic], "a\nb\nc\n");
    let described = shown(nodes.node(1), &["topic", "describe", &topic]);
    let mut known = 0;
    for partition in described["partitions"].as_array().unwrap() {
        assert_eq!((&partition["too_few_in_sync"], partition["isr"].as_array().unwrap().len()), (&json!(false), 2));
        let followers = partition["followers"].as_array().unwrap();
        let dead = followers.iter().find(|follower| follower["broker"] == 3).expect("the leader knows its followers");
        // The next leader of a partition has never heard from the dead node.
        if partition["leader_epoch"] == 0 {
            assert_eq!(dead["lag"], partition["latest"]);
            known += 1;
        }
    }
    assert_eq!(known, 2, "{described}");
    nodes.node_mut(3).start_again_there();
    nodes.until_in_sync(&topic);
    until(nodes.node(1), &["cluster"], |cluster| cluster["problems"] == json!([]));
}

//! The members of the quorum follow what operators do: they restore backups, move and copy nodes, replace disks, and
//! change roles.

use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::thread;

use harness::connection::Connection;
use harness::tools::{output_of, run};
use harness::{Broker, BrokerPlacement, NEEDS_OPERATOR, PATIENCE, lines_of, serve, signal, unique, unused_address};
use rustix::process::Signal;
use serde_json::json;

use super::voters;
use crate::cli::ottla;
use crate::cluster::{shown, until};
use crate::operations::http::{address_in, get};
use crate::replication::{Nodes, options};

fn copy(from: &Path, to: &Path) {
    output_of(Command::new("cp").arg("-a").args([from, to]), b"");
}

fn options_with(more: &[&str]) -> Vec<String> {
    options().iter().chain(more).map(|&option| option.to_owned()).collect()
}

fn start_with(more: &[&str]) -> Broker {
    Broker::own(&[&options()[..], more].concat())
}

/// Runs a node on `data` at `address`, which must end by itself.
fn run_to_its_end(data: &Path, address: &str) -> (Option<i32>, String) {
    let Output { status, stderr, .. } = run(serve(data, &options()).args(["--listen", address]), b"");
    (status.code(), String::from_utf8_lossy(&stderr).into_owned())
}

fn until_voters(node: &Broker, expected: &[i64]) {
    until(node, &["cluster", "quorum"], |quorum| voters(quorum) == expected);
}

/// Returns three nodes with a topic that has one record. Node 1 is stopped, and has the data of the time when it was
/// alone.
fn with_old_backup() -> (Nodes, String) {
    let mut nodes = Nodes::start(1);
    let (data, backup) = (nodes.node(1).data_dir(), nodes.node(1).home().join("backup"));
    assert!(nodes.node_mut(1).stop().success());
    copy(&data, &backup);
    nodes.node_mut(1).start_again_there();
    (0..2).for_each(|_| nodes.join());
    let topic = nodes.create("later", &[]);
    nodes.ottla(&["produce", &topic], "kept\n");
    assert!(nodes.node_mut(1).stop().success());
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&backup, &data).unwrap();
    (nodes, topic)
}

fn assert_whole(nodes: &Nodes, topic: &str) {
    nodes.until_in_sync(topic);
    nodes.assert_equal_logs(topic);
    assert_eq!(nodes.ottla(&["consume", topic], ""), "kept\n");
    until_voters(nodes.node(1), &[1, 2, 3]);
}

#[test]
fn a_backup_from_the_time_alone_asks_the_named_nodes_and_joins_again() {
    let (mut nodes, topic) = with_old_backup();
    let second = nodes.node(2).bootstrap().to_owned();
    nodes.node_mut(1).set_options(options_with(&["--join", &second]));
    nodes.node_mut(1).start_again_there();
    assert_whole(&nodes, &topic);
}

#[test]
fn a_backup_that_names_nobody_stops_when_its_cluster_calls_and_then_joins_again() {
    let (mut nodes, topic) = with_old_backup();
    let (code, log) = run_to_its_end(&nodes.node(1).data_dir(), nodes.node(1).bootstrap());
    assert!(code == Some(1) && log.contains("the cluster has continued without this node"), "{log}");
    nodes.node_mut(1).start_again_there();
    assert_whole(&nodes, &topic);
}

#[test(long)]
fn nodes_move_to_other_addresses_alone_and_all_at_once() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("moved", &[]);
    nodes.ottla(&["produce", &topic], "kept\n");
    nodes.node_mut(3).kill();
    nodes.node_mut(3).set_options(options_with(&[]));
    nodes.node_mut(3).start_again();
    assert_whole(&nodes, &topic);

    // Only the new address of node 1 is known to the others.
    let first = unused_address();
    for (id, node) in (1..).zip(&mut nodes.0) {
        assert!(node.stop().success());
        let listeners = format!("listeners=PLAINTEXT://{first}");
        node.set_options(options_with(&if id == 1 { ["--set", &listeners] } else { ["--join", &first] }));
    }
    thread::scope(|scope| nodes.0.iter_mut().for_each(|node| drop(scope.spawn(|| node.start_again()))));
    assert_whole(&nodes, &topic);
}

#[test]
fn a_node_returns_when_its_advertised_port_for_other_nodes_is_corrected() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("typo", &[]);
    nodes.ottla(&["produce", &topic], "kept\n");
    let (own, outer, wrong) = (nodes.node(3).bootstrap().to_owned(), unused_address(), unused_address());
    let advertising = |address: &str| {
        let listeners = format!("listeners=PLAINTEXT://{own},OUTER://{outer}");
        let advertised = format!("advertised.listeners=PLAINTEXT://{address},OUTER://{outer}");
        let protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTER:PLAINTEXT";
        options_with(&["--set", &listeners, "--set", &advertised, "--set", protocols])
    };
    let is_stored = |nodes: &Nodes, address: &str| shown(nodes.node(1), &["cluster"]).to_string().contains(address);
    assert!(nodes.node_mut(3).stop().success());
    nodes.node_mut(3).set_options(advertising(&own));
    nodes.node_mut(3).start_again();
    assert_whole(&nodes, &topic);

    assert!(nodes.node_mut(3).stop().success());
    let mut mistaken = serve(&nodes.node(3).data_dir(), &advertising(&wrong));
    let mut mistaken = mistaken.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    assert_eventually!(nodes.node(1).stderr().contains(&wrong) || is_stored(&nodes, &wrong), "the port is unknown");
    mistaken.kill().unwrap();
    mistaken.wait().unwrap();
    nodes.node_mut(3).start_again();
    assert_whole(&nodes, &topic);
}

#[test(long)]
fn leader_epochs_rise_above_those_in_the_logs_after_all_nodes_got_older_metadata() {
    let mut nodes = Nodes::start(3);
    let topic = unique("older");
    Connection::open(nodes.node(1)).create_topic_on(&topic, &[1, 2, 3], &[]);
    let paths = |node: &Broker| {
        ["cluster-metadata", "__cluster_metadata-0"].map(|name| (node.data_dir().join(name), node.home().join(name)))
    };
    nodes.until_in_sync(&topic);
    nodes.0.iter_mut().for_each(Broker::kill);
    nodes.0.iter().flat_map(paths).for_each(|(metadata, backup)| copy(&metadata, &backup));
    nodes.start_together(None);
    for _ in 0..3 {
        nodes.until_in_sync(&topic);
        let leader = nodes.partitions(&topic)[0].leader;
        assert!(nodes.node_mut(leader).stop().success());
        nodes.node_mut(leader).start_again_there();
    }
    nodes.ottla(&["produce", &topic], "kept\n");
    nodes.0.iter_mut().for_each(Broker::kill);
    for (metadata, backup) in nodes.0.iter().flat_map(paths) {
        std::fs::remove_dir_all(&metadata).unwrap();
        std::fs::rename(backup, metadata).unwrap();
    }
    nodes.start_together(None);
    assert_whole(&nodes, &topic);
    assert!(nodes.ottla(&["events"], "").contains("the metadata is older than the logs of"));
    nodes.ottla(&["produce", &topic], "later\n");
    nodes.assert_equal_logs(&topic);
}

#[test]
fn an_only_replica_can_be_copied_after_its_node_got_older_metadata() {
    copy_only_replica_after_older_metadata(|node| assert!(node.stop().success()));
}

#[test]
fn an_only_replica_can_be_copied_after_its_crashed_node_got_older_metadata() {
    copy_only_replica_after_older_metadata(Broker::kill);
}

/// No epoch shows that the metadata is older. A producer with the id of the first one would send "duplicates".
#[test]
fn no_producer_id_is_given_again_after_older_metadata() {
    let mut node = Broker::own(&[]);
    Connection::open(&node).create_topic("ids", 1);
    let (metadata, backup) = (node.data_dir().join("cluster-metadata"), node.home().join("backup"));
    copy(&metadata, &backup);
    for value in ["first", "second", "third"] {
        output_of(&mut ottla(&node, &["produce", "ids"]), value.as_bytes());
        node.kill();
        std::fs::remove_dir_all(&metadata).unwrap();
        copy(&backup, &metadata);
        node.start_again();
    }
    assert_eq!(Connection::open(&node).latest_offset("ids", 0), Ok(3));
}

/// Each clean shutdown shows the next start that the metadata is older.
#[test]
fn no_producer_id_is_given_again_after_the_same_correction_of_older_metadata() {
    let mut node = Broker::own(&[]);
    let (metadata, backup) = (node.data_dir().join("cluster-metadata"), node.home().join("backup"));
    let mut ids = Vec::new();
    for round in 0..6 {
        node.stop();
        if round == 1 {
            copy(&metadata, &backup);
        } else if round % 2 == 1 {
            std::fs::remove_dir_all(&metadata).unwrap();
            copy(&backup, &metadata);
        }
        node.start_again();
        ids.push(Connection::open(&node).init_producer_id().producer_id);
    }
    assert!(ids.is_sorted_by(|earlier, later| earlier < later), "{ids:?}");
}

/// `end` ends the last process before the metadata is restored.
fn copy_only_replica_after_older_metadata(end: fn(&mut Broker)) {
    let mut nodes = Nodes::start(1);
    let topic = unique("older");
    nodes.connection().create_topic(&topic, 1);
    let (metadata, backup) = (nodes.node(1).data_dir().join("cluster-metadata"), nodes.node(1).home().join("backup"));
    for round in 0..4 {
        if round == 3 {
            end(nodes.node_mut(1))
        } else {
            assert!(nodes.node_mut(1).stop().success())
        }
        if round == 0 {
            copy(&metadata, &backup);
        } else if round == 3 {
            std::fs::remove_dir_all(&metadata).unwrap();
            std::fs::rename(&backup, &metadata).unwrap();
        }
        nodes.node_mut(1).start_again_there();
        nodes.ottla(&["produce", &topic], "kept\n");
    }
    assert_eventually!(nodes.ottla(&["events"], "").contains("the metadata is older than the logs of"), "no event");
    nodes.join();
    nodes.ottla(&["topic", "replicas", "2", &topic], "");
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
}

#[test(long)]
fn a_backup_from_before_a_move_returns_to_its_address() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("moved", &[]);
    nodes.ottla(&["produce", &topic], "kept\n");
    let (backup, address) = (nodes.node(3).home().join("backup"), nodes.node(3).bootstrap().to_owned());
    assert!(nodes.node_mut(3).stop().success());
    copy(&nodes.node(3).data_dir(), &backup);
    nodes.node_mut(3).set_options(options_with(&[]));
    nodes.node_mut(3).start_again();
    assert_whole(&nodes, &topic);

    nodes.node_mut(3).kill();
    // The home of the moved node has the backup.
    let _moved = std::mem::replace(nodes.node_mut(3), Broker::on_data_of(backup, &address, &options()));
    assert_whole(&nodes, &topic);
}

#[test]
fn a_node_that_waits_for_its_cluster_is_healthy_but_not_ready() {
    let home = tempfile::tempdir().unwrap();
    let options = ["--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0", "--join", &unused_address()];
    let mut node = serve(&home.path().join("data"), &options).stderr(Stdio::piped()).spawn().unwrap();
    let log = lines_of(node.stderr.take().unwrap());
    let http = std::iter::from_fn(|| log.recv_timeout(PATIENCE).ok()).find_map(|line| address_in(&line));
    let statuses = http.map(|http| ["/health", "/ready"].map(|path| get(&http, path).0));
    node.kill().unwrap();
    node.wait().unwrap();
    assert_eq!(statuses, Some([200, 503]));
}

#[test(long)]
fn a_copy_displaces_no_running_node_and_a_displaced_node_stops() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("copied", &[]);
    nodes.ottla(&["produce", &topic], "kept\n");
    let copied = nodes.node(3).home().join("copy");
    signal(nodes.node(3), Signal::STOP);
    copy(&nodes.node(3).data_dir(), &copied);
    signal(nodes.node(3), Signal::CONT);
    let (code, log) = run_to_its_end(&copied, &unused_address());
    let told = format!("this node runs at {} already", nodes.node(3).bootstrap());
    assert!(code == Some(NEEDS_OPERATOR) && log.contains(&told), "{log}");

    signal(nodes.node(3), Signal::STOP);
    let successor = Broker::on_data_of(copied, &unused_address(), &options());
    signal(nodes.node(3), Signal::CONT);
    assert_eq!(nodes.node_mut(3).wait().code(), Some(NEEDS_OPERATOR));
    assert!(nodes.node(3).stderr().contains(&format!("this node runs at {} already", successor.bootstrap())));
    // The home of the original has the data of its successor.
    let _original = std::mem::replace(nodes.node_mut(3), successor);
    assert_whole(&nodes, &topic);
}

#[test]
fn a_node_that_has_stopped_gets_no_vote() {
    let mut nodes = Nodes::start(2);
    assert!(nodes.node_mut(2).stop().success());
    let third = start_with(&["--join", nodes.node(1).bootstrap()]);
    nodes.ottla(&["topic", "create", "after", "--replication-factor", "1"], "");
    assert_eq!(voters(&shown(&third, &["cluster", "quorum"])), [1]);
    let fourth = start_with(&["--join", third.bootstrap()]);
    until_voters(&fourth, &[1, 3, 4]);
}

#[test]
fn votes_move_to_racks_that_join() {
    let rack = |id: i32| format!("broker.rack={}", ["a", "a", "b", "c"][id as usize - 1]);
    let nodes = Nodes::start_at(4, |id| (BrokerPlacement::default(), vec!["--set".to_owned(), rack(id)]));
    until(nodes.node(4), &["cluster", "quorum"], |quorum| matches!(voters(quorum)[..], [1 | 2, 3, 4]));
    nodes.create("after", &[]);
}

#[test]
fn a_first_node_on_an_empty_disk_is_not_ready_and_its_advice_works() {
    let mut nodes = Nodes::start(3);
    let topic = nodes.create("old", &[]);
    nodes.ottla(&["produce", &topic], "kept\n");
    let empty = |node: &mut Broker| {
        node.kill();
        std::fs::remove_dir_all(node.data_dir()).unwrap();
    };
    empty(nodes.node_mut(1));
    nodes.node_mut(1).set_options(options_with(&["--metrics", "127.0.0.1:0"]));
    nodes.node_mut(1).start_again_there();
    let http = address_in(&nodes.node(1).stderr()).expect("the node logs the address");
    let advice = testkit::wait_for_ok(|| match get(&http, "/ready") {
        (503, text) if text.contains("--join") => Ok(text),
        other => Err(format!("/ready responds {other:?}")),
    });
    // The settings of the others name node 1, which must not keep them from starting.
    assert!(nodes.node_mut(2).stop().success());
    nodes.node_mut(2).start_again_there();

    empty(nodes.node_mut(1));
    let advised: Vec<&str> = advice[advice.find("--join").unwrap()..].lines().next().unwrap().split(' ').collect();
    assert_eq!(advised[2..], ["--set", "node.id=1"]);
    nodes.node_mut(1).set_options(options_with(&advised));
    nodes.node_mut(1).start_again_there();
    assert_whole(&nodes, &topic);
}

#[test]
fn a_node_that_replaces_a_running_one_is_told_only_to_wait() {
    let mut nodes = Nodes::start_with(2, &["--set", "broker.session.timeout.ms=4000"]);
    // A frozen process keeps its session, as a machine does that has lost power.
    signal(nodes.node(2), Signal::STOP);
    let new = Broker::own(&["--join", nodes.node(1).bootstrap(), "--set", "node.id=2"]);
    nodes.node_mut(2).kill();
    let logs = new.stderr() + &nodes.node(1).stderr();
    assert!(!logs.contains("another node.id") && !logs.contains("of its own"), "{logs}");
}

#[test]
fn a_broker_that_becomes_only_a_controller_keeps_its_vote_and_is_no_broker_that_is_down() {
    let mut nodes = Nodes::start(3);
    assert!(nodes.node_mut(3).stop().success());
    nodes.node_mut(3).set_options(options_with(&["--set", "process.roles=controller"]));
    nodes.node_mut(3).start_again_there();
    until(nodes.node(1), &["cluster"], |cluster| {
        cluster["controllers_only"][0]["id"] == 3 && cluster["down"] == json!([])
    });
    assert_eq!(voters(&shown(nodes.node(1), &["cluster", "quorum"])), [1, 2, 3]);
}

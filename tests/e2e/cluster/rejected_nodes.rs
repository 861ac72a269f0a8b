//! Tests of nodes that a cluster doesn't take, and of the sentences that tell the operator what to do.

use std::process::{Command, Stdio};

use crate::harness::{Broker, PATIENCE, lines_of, serve, unused_address};
use crate::tools::run;

/// Returns the command that starts a node on an empty directory, which must end by itself.
fn new_node(home: &tempfile::TempDir, options: &[&str]) -> Command {
    let mut command = serve(&home.path().join("data"), options);
    command.args(["--listen", "127.0.0.1:0"]).env("NO_COLOR", "1");
    command
}

/// Starts a node that doesn't get ready, and waits until its log has a line with `text`.
fn assert_waits_with(mut command: Command, text: &str) {
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let lines = lines_of(child.stderr.take().unwrap());
    let mut seen = Vec::new();
    let is_told = loop {
        match lines.recv_timeout(PATIENCE) {
            Ok(line) if line.contains(text) => break true,
            Ok(line) => seen.push(line),
            Err(_) => break false,
        }
    };
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(is_told, "expected {text:?}, got {seen:#?}");
}

#[test]
fn a_node_with_an_id_in_use_is_refused() {
    let broker = Broker::own(&[]);
    let home = tempfile::tempdir().unwrap();
    // A short session, because the node could replace one that has just lost its disk.
    let session = "broker.session.timeout.ms=1000";
    let options = ["--join", broker.bootstrap(), "--set", "node.id=1", "--set", session];
    let ended = run(&mut new_node(&home, &options), b"");
    let stderr = String::from_utf8_lossy(&ended.stderr);
    assert_eq!(ended.status.code(), Some(1), "{stderr}");
    let expected = format!("the node at {} has node.id=1 already", broker.bootstrap());
    assert!(stderr.contains(&expected), "{stderr}");
}

#[test]
fn a_node_with_data_joins_no_other_cluster() {
    let (one, mut other) = (Broker::own(&[]), Broker::own(&[]));
    other.stop();
    let ended = run(other.command().args(["--join", one.bootstrap()]), b"");
    let stderr = String::from_utf8_lossy(&ended.stderr);
    assert!(!ended.status.success() && stderr.contains("choose an empty directory with --data"), "{stderr}");
    let ended = run(other.command().args(["--set", "node.id=7"]), b"");
    let stderr = String::from_utf8_lossy(&ended.stderr);
    assert!(!ended.status.success() && stderr.contains("has the data of node 1, but node.id=7"), "{stderr}");
}

#[test]
fn a_single_broker_on_a_network_address_takes_nodes_only_if_asked_to() {
    let closed = Broker::own(&["--set", "listeners=PLAINTEXT://0.0.0.0:0"]);
    let port = closed.bootstrap().rsplit_once(':').unwrap().1.to_owned();
    let home = tempfile::tempdir().unwrap();
    let address = format!("127.0.0.1:{port}");
    assert_waits_with(new_node(&home, &["--join", &address]), "start it with --cluster");
}

#[test]
fn a_node_that_others_cannot_reach_is_refused() {
    let advertised = "advertised.listeners=PLAINTEXT://kafka.invalid:9092";
    let broker = Broker::own(&["--set", advertised]);
    let home = tempfile::tempdir().unwrap();
    let ended = run(&mut new_node(&home, &["--join", broker.bootstrap()]), b"");
    let stderr = String::from_utf8_lossy(&ended.stderr);
    assert!(!ended.status.success() && stderr.contains("set --listen or advertised.listeners"), "{stderr}");
}

#[test]
fn a_node_waits_for_the_one_that_it_names() {
    let home = tempfile::tempdir().unwrap();
    let nobody = unused_address();
    assert_waits_with(new_node(&home, &["--join", &nobody]), &format!("waiting for {nobody} (nobody listens there)"));
}

//! Tests of nodes that log in at each other: a new cluster with TLS, and a running one that moves from open listeners
//! to logins.

use std::process::Command;

use harness::tools::output_of;
use harness::{Broker, unused_address};
use serde_json::Value;

use super::{ADMIN, ADMIN_PASSWORD, ottla_as, ottla_at, password_file};
use crate::cli::{json_lines, ottla};
use crate::replication::SETTINGS;
use crate::security::tls::certificates::Certificates;

/// Repeats the command that `ask` returns until `is_reached` accepts the list of JSON objects that it prints.
fn until(what: &str, ask: impl Fn() -> Command, is_reached: impl Fn(&Value) -> bool) {
    testkit::wait_for_ok(|| {
        let shown = Value::Array(json_lines(&output_of(ask().arg("--json"), b"")));
        if is_reached(&shown) {
            return Ok(());
        }
        Err(format!("{what}, but {shown}"))
    })
}

fn has_three_in_sync(topics: &Value) -> bool {
    topics[0]["partitions"].as_array().unwrap().iter().all(|partition| partition["isr"].as_array().unwrap().len() == 3)
}

/// Returns the options for these settings, with those that all replicated tests have.
fn options(settings: &[String]) -> Vec<String> {
    let all = SETTINGS.iter().map(|&setting| setting.to_owned()).chain(settings.iter().cloned());
    all.flat_map(|setting| ["--set".to_owned(), setting]).collect()
}

fn start(options: &[String]) -> Broker {
    Broker::own(&options.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn three_nodes_log_in_at_each_other_over_tls() {
    let (certificates, home) = (Certificates::new(), tempfile::tempdir().unwrap());
    let file = password_file(home.path(), "admin", ADMIN_PASSWORD).display().to_string();
    let mut options = options(&[
        "listeners=SASL_SSL://127.0.0.1:0".to_owned(),
        format!("ssl.keystore.location={}", certificates.server_file()),
        format!("ssl.truststore.location={}", certificates.ca_file()),
    ]);
    options.extend(["--as", ADMIN, "--password-file", &file].map(str::to_owned));
    let first = start(&options);
    options.extend(["--join".to_owned(), first.bootstrap().to_owned()]);
    let nodes = [first, start(&options), start(&options)];
    let ask = |user, node: &Broker, words: &[&str]| {
        let mut command = ottla_as(user, node, words);
        command.args(["--ca", &certificates.ca_file()]);
        command
    };
    let admin = (ADMIN, ADMIN_PASSWORD);
    output_of(&mut ask(admin, &nodes[2], &["topic", "create", "t"]), b"");
    until("all replicas are in sync", || ask(admin, &nodes[1], &["topic", "describe", "t"]), has_three_in_sync);
    // Node 3 forwards the new user to the active controller, and all nodes learn it.
    output_of(&mut ask(admin, &nodes[2], &["user", "add", "alice"]), b"s3cret-of-alice");
    let alice = ("alice", "s3cret-of-alice");
    for node in &nodes {
        until("each node knows the user", || ask(admin, node, &["user", "list"]), |users| users[0]["name"] == "alice");
        output_of(&mut ask(alice, node, &["produce", "t", "--acks", "all"]), b"a record\n");
    }
    let read = output_of(&mut ask(alice, &nodes[0], &["consume", "t", "--max", "3"]), b"");
    assert_eq!(String::from_utf8(read).unwrap(), "a record\n".repeat(3));
    assert!(nodes.iter().all(|node| !node.stderr().contains("s3cret")), "a log has a password");
}

/// The operator restarts the nodes one after the other, three times: the first round adds a listener with logins, the
/// second one lets the nodes use it, and the third one removes the old listener. The cluster takes records all the
/// time.
#[test(long)]
fn a_running_cluster_moves_to_logins_without_a_stop() {
    let (addresses, home) = ([(); 6].map(|()| unused_address()), tempfile::tempdir().unwrap());
    let file = password_file(home.path(), "admin", ADMIN_PASSWORD).display().to_string();
    let (open, secure) = (|at: usize| addresses[at].clone(), |at: usize| addresses[at + 3].clone());
    let mut nodes: Vec<Broker> = Vec::new();
    for at in 0..3 {
        let mut options = options(&[format!("listeners=PLAINTEXT://{}", open(at))]);
        options.extend(nodes.first().iter().flat_map(|first| ["--join".to_owned(), first.bootstrap().to_owned()]));
        let node = start(&options);
        nodes.push(node);
    }
    output_of(&mut ottla(&nodes[0], &["topic", "create", "t"]), b"");
    let both = |at| format!("listeners=PLAINTEXT://{},SASL_PLAINTEXT://{}", open(at), secure(at));
    let between = |name: &str| format!("inter.broker.listener.name={name}");
    let rounds: [&dyn Fn(usize) -> Vec<String>; 3] =
        [&|at| vec![both(at), between("PLAINTEXT")], &|at| vec![both(at), between("SASL_PLAINTEXT")], &|at| {
            vec![format!("listeners=SASL_PLAINTEXT://{}", secure(at)), between("SASL_PLAINTEXT")]
        }];
    let mut expected = String::new();
    for (round, settings) in rounds.iter().enumerate() {
        // In the last round, only the new listener is still on all nodes.
        let ask = |at: usize, words: &[&str]| match round {
            2 => ottla_at((ADMIN, ADMIN_PASSWORD), &secure(at), words),
            _ => ottla_at(("", ""), &open(at), words),
        };
        for (at, node) in nodes.iter_mut().enumerate() {
            until("all replicas are in sync", || ask(at, &["topic", "describe", "t"]), has_three_in_sync);
            assert!(node.stop().success());
            let mut options = options(&settings(at));
            options.extend(["--as", ADMIN, "--password-file", &file].map(str::to_owned));
            node.set_options(options);
            node.start_again();
            let record = format!("round {round}, node {at}\n");
            output_of(&mut ask(at, &["produce", "t", "--acks", "all"]), record.as_bytes());
            expected += &record;
        }
    }
    let mut read = ottla_at((ADMIN, ADMIN_PASSWORD), &secure(0), &["consume", "t", "--max", "9"]);
    assert_eq!(String::from_utf8(output_of(&mut read, b"")).unwrap(), expected);
}

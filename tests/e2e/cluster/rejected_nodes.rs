//! Tests of nodes that a cluster doesn't take, and of the sentences that tell the operator what to do.

use std::process::{Command, Stdio};

use harness::connection::{Connection, framed};
use harness::tools::run;
use harness::{Broker, PATIENCE, lines_of, serve, unused_address};
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest};

use super::{cluster_of, ended};

/// Returns the command that starts a node on an empty directory, which must end by itself.
pub fn new_node(home: &tempfile::TempDir, options: &[&str]) -> Command {
    let mut command = serve(&home.path().join("data"), options);
    command.args(["--listen", "127.0.0.1:0"]).env("NO_COLOR", "1");
    command
}

/// Starts a node that doesn't get ready, and waits until its log has a line with `text`.
pub fn assert_waits_with(mut command: Command, text: &str) {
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

#[test]
fn a_removed_node_joins_again_only_with_an_empty_directory() {
    let mut nodes = cluster_of(2);
    assert!(nodes[1].stop().success());
    assert_eventually!(ended(&nodes[0], &["cluster", "remove", "2"]).0 == Some(0), "the node is not removed");
    let again = run(serve(&nodes[1].data_dir(), &["--listen", nodes[1].bootstrap()]).env("NO_COLOR", "1"), b"");
    let said = String::from_utf8_lossy(&again.stderr);
    assert!(!again.status.success() && said.contains("this node was removed"), "{said}");
    let _new = Broker::own(&["--join", nodes[0].bootstrap(), "--set", "node.id=2"]);
}

#[test]
fn rejoin_sets_the_directory_aside_only_after_a_removal() {
    let mut nodes = cluster_of(2);
    let options = ["--rejoin", "--join", nodes[0].bootstrap(), "--set", "node.id=2"].map(str::to_owned);
    let aside = nodes[1].data_dir().with_added_extension("removed-1");
    assert!(nodes[1].stop().success());
    nodes[1].set_options(options.to_vec());
    nodes[1].start_again_there();
    assert!(nodes[1].stop().success() && !aside.exists());
    assert_eventually!(ended(&nodes[0], &["cluster", "remove", "2"]).0 == Some(0), "the node is not removed");

    let alone = run(&mut serve(&nodes[1].data_dir(), &["--listen", nodes[1].bootstrap(), "--rejoin"]), b"");
    let said = String::from_utf8_lossy(&alone.stderr);
    assert!(said.contains("--rejoin needs --join") && !aside.exists(), "{said}");
    nodes[1].start_again_there();
    assert!(aside.join("meta.properties").exists());
    assert_eventually!(
        ended(&nodes[0], &["topic", "create", "both", "--replication-factor", "2"]).0 == Some(0),
        "node 2 is missing"
    );
}

#[test]
fn unusable_listeners_stop_a_new_node_and_are_a_finding_of_one_that_has_run() {
    let mut old = Broker::own(&[]);
    for (setting, cause) in [
        ("advertised.listeners=PLAINTEXT://${HOST_IP}:9092", "a variable was not expanded"),
        ("advertised.listeners=PLAINTEXT://http://localhost:9092", "a host name has no scheme"),
        ("advertised.listeners=PLAINTEXT://127.0.0.3 127.0.0.2:9092", "a listener has only one address"),
        ("inter.broker.listener.name=INTERNL", "no listener has this name"),
    ] {
        let refused = run(&mut new_node(&tempfile::tempdir().unwrap(), &["--set", setting]), b"");
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(refused.status.code() == Some(1) && said.contains(&format!("{setting}: {cause}")), "{said}");
    }
    assert!(old.stop().success());
    old.set_options(["--set", "inter.broker.listener.name=INTERNL"].map(str::to_owned).into());
    old.start_again();
    let (code, said) = ended(&old, &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("node 1 runs with inter.broker.listener.name=INTERNL"), "{said}");
    assert!(old.stderr().lines().any(|line| line.contains("ERROR") && line.contains("INTERNL")));
}

#[test]
fn the_check_finds_an_advertised_port_at_which_nobody_listens() {
    let (listening, advertised) = (unused_address(), unused_address());
    let settings =
        [format!("listeners=PLAINTEXT://{listening}"), format!("advertised.listeners=PLAINTEXT://{advertised}")];
    let _node = Broker::own(&["--set", &settings[0], "--set", &settings[1]]);
    let (code, said) = ended(&Broker::at(listening), &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains(&format!("can't be reached at {advertised}")), "{said}");
}

#[test]
fn the_check_and_the_events_name_a_node_that_lacks_their_listener() {
    let (inner, outer) = (unused_address(), unused_address());
    let listeners = format!("listeners=PLAINTEXT://{inner},OUTER://{outer}");
    let protocols = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTER:PLAINTEXT";
    let _first = Broker::own(&["--set", &listeners, "--set", protocols]);
    let _second = Broker::own(&["--join", &inner]);
    let (code, said) = ended(&Broker::at(outer.clone()), &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("node 2 has no listener with the name of this one"), "{said}");
    let (code, said) = ended(&Broker::at(outer), &["events"]);
    assert!(code != Some(0) && said.contains("the events of node 2 are unknown"), "{said}");
}

/// librdkafka may fail the requests of its application if the connection closes, so it must not get as far as those.
#[test]
fn a_node_that_waits_to_join_answers_nothing_to_librdkafka() {
    let (home, own, first) = (tempfile::tempdir().unwrap(), unused_address(), unused_address());
    let mut command = serve(&home.path().join("data"), &["--listen", &own, "--join", &first]);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let connect = || testkit::wait_for_ok(|| Connection::try_to(&own).map_err(|error| error.to_string()));
    let (mut held, mut later) = (connect(), connect());
    let request = ApiVersionsRequest::default().with_client_software_name("librdkafka".into());
    held.send(&framed(3, 1, &request.with_client_software_version("2.12.1".into()))).unwrap();
    // One event loop reads both connections, in the order in which their requests have come.
    later.call(0, &ApiVersionsRequest::default());
    later.call(0, &ApiVersionsRequest::default());
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(held.frame().is_none());
}

/// Some clients give up on a broker that lists no Metadata.
#[test]
fn a_node_that_waits_to_join_lists_its_apis_to_clients() {
    let (home, own) = (tempfile::tempdir().unwrap(), unused_address());
    let mut command = serve(&home.path().join("data"), &["--listen", &own, "--join", &unused_address()]);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let mut connection = testkit::wait_for_ok(|| Connection::try_to(&own).map_err(|error| error.to_string()));
    let listed = connection.call(0, &ApiVersionsRequest::default()).api_keys;
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(listed.iter().any(|api| api.api_key == ApiKey::Metadata as i16), "{listed:?}");
}

//! Tests that no node from before 0.41.0 runs beside one of this version, and that its cluster upgrades all at once.

use std::path::Path;
use std::process::Command;

use harness::connection::Connection;
use harness::tools::run;
use harness::{Broker, BrokerPlacement, ottla_binary, revision, serve};
use wire::messages::node_state::{NodeStateRequest, NodeStateResponse};
use wire::{Api as _, ErrorCode};

use super::rejected_nodes::{assert_waits_with, new_node};
use super::shown;
use crate::replication::{Nodes, SETTINGS};

const STEP: &str = "before 0.41.0: upgrade all nodes to 0.41.0 first, or stop all nodes and start them all with";

/// Returns `command` with another `binary`.
fn with_binary(binary: &Path, command: &Command) -> Command {
    let mut other = Command::new(binary);
    other.args(command.get_args());
    other
}

#[track_caller]
fn assert_ends_with_step(mut command: Command) {
    let ended = run(&mut command, b"");
    let stderr = String::from_utf8_lossy(&ended.stderr);
    assert!(ended.status.code() == Some(1) && stderr.contains(STEP), "{stderr}");
}

/// Starts three nodes of `binary`. Returns them, and a topic with the record `old`.
fn cluster_with(binary: &Path) -> (Nodes, String) {
    let mut options = Vec::from_iter(SETTINGS.iter().flat_map(|setting| ["--set", setting]).map(str::to_owned));
    let mut nodes = Nodes::of(Vec::new());
    for id in 1..=3 {
        let mut node = Broker::unstarted(BrokerPlacement::default());
        node.set_binary(binary.to_owned());
        node.set_options(options.clone());
        node.start_again();
        if id == 1 {
            options.extend(["--join".to_owned(), node.bootstrap().to_owned()]);
        }
        nodes.add(node);
    }
    let topic = nodes.create("kept", &[]);
    nodes.ottla(&["produce", &topic], "old\n");
    (nodes, topic)
}

#[test]
fn a_running_node_without_a_roster_is_told_to_upgrade_and_a_starting_one_is_not() {
    let broker = Broker::own(&[]);
    let cluster_id = shown(&broker, &["cluster"])["cluster"].as_str().unwrap().parse().unwrap();
    let request = NodeStateRequest { protocol_version: 1, cluster_id, node_id: 2, ..Default::default() };
    for (client_id, code) in [("ottla-node-2", ErrorCode::UNSUPPORTED_VERSION), ("ottla-node", ErrorCode::NONE)] {
        let (mut frame, mut connection) = (Vec::new(), Connection::open(&broker));
        wire::encode_request(&mut frame, 1, Some(client_id), 0, &request);
        connection.send(&frame).unwrap();
        let frame = connection.frame().expect("the broker responds");
        let (_, body) = wire::decode_response_header(&frame, NodeStateResponse::API_KEY, 0).unwrap();
        let response: NodeStateResponse<'_> = wire::decode_body(body, 0).unwrap();
        assert_eq!(response.error_code, code);
        assert_eq!(response.error_message.is_some_and(|text| text.contains(STEP)), !code.is_none());
    }
}

#[test(needs_tools)]
fn no_node_starts_beside_those_of_an_older_release() {
    for version in ["0.5.0", "0.16.0", "0.40.0"] {
        let (mut nodes, topic) = cluster_with(&revision::release(version));
        let home = tempfile::tempdir().unwrap();
        assert_ends_with_step(new_node(&home, &["--join", nodes.node(2).bootstrap()]));
        // The first node has no `--join`, so only its data names the others.
        let replaced = nodes.node_mut(1);
        assert!(replaced.stop().success());
        assert_ends_with_step(serve(&replaced.data_dir(), &["--listen", replaced.bootstrap()]));
        replaced.start_again_there();
        nodes.until_in_sync(&topic);
        assert_eq!(nodes.ottla(&["consume", &topic], ""), "old\n", "{version}");
    }
}

#[test(needs_tools)]
fn a_killed_cluster_of_an_older_release_continues_and_takes_its_last_node_only_after_the_upgrade() {
    for version in ["0.5.0", "0.16.0"] {
        let older = revision::release(version);
        let (mut nodes, topic) = cluster_with(&older);
        // After a crash of 0.5.0 no replica can show that it has lost nothing, so all that were in sync must return.
        nodes.node_mut(3).kill();
        nodes.until(&topic, "node 3 is out of sync", |partitions| !partitions[0].isr.contains(&3));
        (1..=2).for_each(|id| nodes.node_mut(id).kill());
        (1..=3).for_each(|id| nodes.node_mut(id).set_binary(ottla_binary().into()));
        nodes.start_together(Some(3));
        nodes.ottla(&["produce", &topic], "new\n");

        let (home, last) = (tempfile::tempdir().unwrap(), nodes.node(3));
        assert_ends_with_step(with_binary(&older, &new_node(&home, &["--join", nodes.node(1).bootstrap()])));
        assert_waits_with(with_binary(&older, &serve(&last.data_dir(), &["--listen", last.bootstrap()])), STEP);
        nodes.node_mut(3).start_again_there();
        nodes.until_in_sync(&topic);
        assert_eq!(nodes.ottla(&["consume", &topic], ""), "old\nnew\n", "{version}");
    }
}

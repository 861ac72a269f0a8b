//! Tests of a node that has bootstrapped a cluster at an address that the nodes of another cluster call.

use std::process::{Child, Stdio};

use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, signal};
use kafka_protocol::messages::MetadataRequest;
use rustix::process::Signal;

use super::cluster_of;
use super::status::http;
use crate::cli::ottla;
use crate::operations::http::get;
use crate::replication::Nodes;

/// A node that never gets ready, and ends with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[track_caller]
fn assert_serves_no_client(node: &Broker) {
    let ready = || get(&http(node), "/ready");
    assert_eventually!(matches!(ready(), (503, text) if text.contains("--set node.id=1")), "{}", node.stderr());
    assert!(Connection::open(node).try_call(12, &MetadataRequest::default()).is_none());
    // A supervisor would restart the node, which takes clients until the next call.
    assert_eq!(get(&http(node), "/health").0, 200);
}

#[test]
fn a_first_node_with_a_new_disk_serves_no_client() {
    let mut nodes = Nodes::start_with(3, &["--metrics", "127.0.0.1:0"]);
    let topic = nodes.create("orders", &[]);
    nodes.node_mut(1).kill();
    std::fs::remove_dir_all(nodes.node(1).data_dir()).unwrap();
    // A client of the old cluster may be quicker than its nodes.
    [2, 3].into_iter().for_each(|id| signal(nodes.node(id), Signal::STOP));
    nodes.node_mut(1).start_again_there();
    output_of(&mut ottla(nodes.node(1), &["topic", "create", &topic, "--replication-factor", "1"]), b"");
    [2, 3].into_iter().for_each(|id| signal(nodes.node(id), Signal::CONT));
    assert_serves_no_client(nodes.node(1));
    nodes.node_mut(1).stop();
    nodes.node_mut(1).start_again_there();
    let (first, second) = (nodes.node(1), nodes.node(2));
    assert_serves_no_client(first);

    let both = Broker::at(format!("{},{}", first.bootstrap(), second.bootstrap()));
    output_of(&mut ottla(&both, &["produce", &topic]), b"kept\n");
    assert_eq!(output_of(&mut ottla(second, &["consume", &topic]), b""), b"kept\n");
}

#[test]
fn a_node_that_is_left_over_from_an_earlier_cluster_stops_none_that_is_in_use() {
    let mut nodes = cluster_of(2);
    nodes.iter_mut().for_each(Broker::kill);
    std::fs::remove_dir_all(nodes[0].data_dir()).unwrap();
    nodes[0].start_again_there();
    output_of(&mut ottla(&nodes[0], &["produce", "orders"]), b"a\n");
    let mut command = harness::serve(&nodes[1].data_dir(), &["--listen", nodes[1].bootstrap()]);
    let _stray = Running(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    assert_eventually!(nodes[0].stderr().contains("takes this node for one of its own"), "{}", nodes[0].stderr());
    assert_eq!(output_of(&mut ottla(&nodes[0], &["consume", "orders"]), b""), b"a\n");
}

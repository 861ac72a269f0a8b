//! Tests of a node that has bootstrapped a cluster at an address that the nodes of another cluster call.

use std::process::{Child, Stdio};

use harness::Broker;
use harness::calls::topic_name;
use harness::connection::Connection;
use harness::tools::output_of;
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;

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

#[test]
fn a_first_node_with_a_new_disk_serves_no_client() {
    let mut nodes = Nodes::start_with(3, &["--metrics", "127.0.0.1:0"]);
    let topic = nodes.create("orders", &[]);
    nodes.node_mut(1).kill();
    std::fs::remove_dir_all(nodes.node(1).data_dir()).unwrap();
    nodes.node_mut(1).start_again_there();
    let (first, second) = (nodes.node(1), nodes.node(2));
    // A client of the old cluster may be quicker than its nodes.
    let wanted = MetadataRequestTopic::default().with_name(Some(topic_name(&topic)));
    Connection::open(first).try_call(12, &MetadataRequest::default().with_topics(Some(vec![wanted])));
    assert_eventually!(first.stderr().contains("but it is in a new cluster"), "{}", first.stderr());

    assert!(Connection::open(first).try_call(12, &MetadataRequest::default()).is_none());
    for path in ["/ready", "/health"] {
        let (status, text) = get(&http(first), path);
        assert!(status == 503 && text.contains("--set node.id=1"), "{path}: {status} {text}");
    }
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

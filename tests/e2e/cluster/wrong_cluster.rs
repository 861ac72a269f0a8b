//! Tests of a node that has bootstrapped a cluster at an address that the nodes of another cluster call.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use harness::calls::{commit_request, produce_request};
use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, signal};
use kafka_protocol::messages::{CreateTopicsRequest, MetadataRequest};
use rustix::process::Signal;

use super::status::http;
use super::{cluster_of, until};
use crate::cli::ottla;
use crate::operations::http::{get, scrape};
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

/// The response may have an error: only its time matters, because the old nodes call within that time.
#[test]
fn a_node_that_has_bootstrapped_a_cluster_holds_each_kind_of_write_for_half_a_second() {
    type Write = fn(&mut Connection);

    let writes: [(&str, Write); 3] = [
        ("Produce", |connection| drop(connection.call(9, &produce_request("orders", 0, Vec::new())))),
        ("OffsetCommit", |connection| drop(connection.call(8, &commit_request("billing", "orders", 0, 0)))),
        ("CreateTopics", |connection| drop(connection.call(7, &CreateTopicsRequest::default()))),
    ];
    for (name, write) in writes {
        let node = Broker::own(&[]);
        write(&mut Connection::open(&node));
        // The node writes this file shortly before it opens its logs, so the time of a slow start doesn't count.
        let bootstrapped = node.data_dir().join("meta.properties").metadata().unwrap().modified().unwrap();
        let elapsed = bootstrapped.elapsed().unwrap();
        assert!(elapsed >= Duration::from_millis(500), "{name} got its response after {elapsed:?}");
    }
}

#[test]
fn the_old_nodes_call_a_node_with_a_new_disk_several_times_a_second() {
    /// The number of calls after which the pauses between them grow no more.
    const FIRST_CALLS: f64 = 10.0;
    /// The time for 8 calls. Half of it is reserve for a busy machine, and one call a second stays far below them.
    const WINDOW: Duration = Duration::from_secs(4);

    let mut nodes = Nodes::start_with(3, &["--metrics", "127.0.0.1:0"]);
    nodes.node_mut(1).kill();
    // During an election the nodes call each other for another reason.
    until(nodes.node(2), &["cluster"], |cluster| cluster["controller"] == 2 || cluster["controller"] == 3);
    std::fs::remove_dir_all(nodes.node(1).data_dir()).unwrap();
    nodes.node_mut(1).start_again_there();

    let endpoint = http(nodes.node(1));
    let mut earlier: Vec<(Instant, f64)> = Vec::new();
    testkit::wait_until("8 calls arrive within 4 s", || {
        let asked = Instant::now();
        let calls = scrape(&endpoint).value("ottla_requests_total", &[("api", "NodeState")]).unwrap_or_default();
        if calls >= FIRST_CALLS {
            earlier.push((asked, calls));
        }
        earlier.iter().any(|(then, calls_then)| then.elapsed() <= WINDOW && calls - calls_then >= 8.0)
    });
}

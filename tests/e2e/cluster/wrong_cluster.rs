//! Tests of a node that has bootstrapped a cluster at an address that the nodes of another cluster call.

use std::net::TcpListener;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use harness::calls::{commit_request, produce_request};
use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, signal};
use kafka_protocol::messages::{CreateTopicsRequest, MetadataRequest};
use rustix::process::Signal;

use super::status::http;
use super::{cluster_of, shown};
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

/// The response may have an error: only its time matters, because the old nodes call within that time.
#[test]
fn a_node_that_has_bootstrapped_a_cluster_holds_each_kind_of_write_for_half_a_second() {
    let writes: [(&str, fn(&mut Connection)); 3] = [
        ("Produce", |connection| drop(connection.call(9, &produce_request("orders", 0, Vec::new())))),
        ("OffsetCommit", |connection| drop(connection.call(8, &commit_request("billing", "orders", 0, 0)))),
        ("CreateTopics", |connection| drop(connection.call(7, &CreateTopicsRequest::default()))),
    ];
    for (name, write) in writes {
        let before_start = Instant::now();
        let node = Broker::own(&[]);
        write(&mut Connection::open(&node));
        let elapsed = before_start.elapsed();
        assert!(elapsed >= Duration::from_millis(500), "{name} got its response after {elapsed:?}");
    }
}

#[test]
fn a_member_that_is_gone_is_called_four_times_a_second() {
    /// The number of calls after which the pauses between them grow no more.
    const FIRST_CALLS: usize = 12;
    const WINDOW: Duration = Duration::from_secs(2);

    let mut nodes = cluster_of(3);
    output_of(&mut ottla(&nodes[0], &["cluster", "wait", "3"]), b"");
    // An election would make the other nodes call for another reason.
    let active = &shown(&nodes[0], &["cluster"])["controller"];
    let gone = if *active == 3 { &mut nodes[1] } else { &mut nodes[2] };
    gone.kill();
    let listener = TcpListener::bind(gone.bootstrap()).unwrap();

    // A thread of its own closes each connection at once, because a caller waits for that before it calls again.
    let (report, reports) = std::sync::mpsc::sync_channel(1024);
    std::thread::spawn(move || while listener.accept().is_ok() && report.send(Instant::now()).is_ok() {});
    let mut calls = Vec::new();
    testkit::wait_until("8 calls arrive within 2 s", || {
        calls.extend(reports.try_iter());
        calls.iter().skip(FIRST_CALLS).filter(|call| call.elapsed() < WINDOW).count() >= 8
    });
}

//! Tests of nodes that start at the same time with empty directories and name each other.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use harness::calls::topic_name;
use harness::connection::Connection;
use harness::{Broker, unused_port};
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use serde_json::Value;

use super::{broker_ids, shown, until};
use crate::replication::Nodes;

fn unused_ports() -> [u16; 3] {
    [(); 3].map(|()| unused_port())
}

/// Starts a node for each of `ports` at the same time. All nodes name all ports; `options` returns further options for
/// the node with this index.
fn start_together(ports: &[u16], options: impl Fn(usize) -> Vec<String>) -> Vec<Broker> {
    let names: Vec<String> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    start_with(&format!("controller.quorum.bootstrap.servers={}", names.join(",")), ports, options)
}

/// Starts nodes like [`start_together`], with the setting `named` that names them all.
fn start_with(named: &str, ports: &[u16], options: impl Fn(usize) -> Vec<String>) -> Vec<Broker> {
    let start = |(at, port): (usize, &u16)| {
        let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{port}");
        let options = options(at);
        let named = named.to_owned();
        thread::spawn(move || {
            let mut all = vec!["--set", &listeners, "--set", &named];
            all.extend(options.iter().map(String::as_str));
            Broker::own(&all)
        })
    };
    let starting: Vec<_> = ports.iter().enumerate().map(start).collect();
    starting.into_iter().map(|node| node.join().unwrap()).collect()
}

#[test]
fn three_empty_nodes_with_the_same_settings_make_one_cluster() {
    let nodes = start_together(&unused_ports(), |_| Vec::new());
    let cluster = until(&nodes[0], &["cluster"], |cluster| cluster["brokers"].as_array().unwrap().len() == 3);
    assert_eq!(broker_ids(&cluster), [1, 2, 3]);
    for node in &nodes {
        assert_eq!(shown(node, &["cluster"])["cluster"], cluster["cluster"]);
    }
}

/// Asks the node at `port` for a topic until it exists, as a producer does. Returns the number of its first replicas.
fn first_replicas(port: u16) -> usize {
    let topic = MetadataRequestTopic::default().with_name(Some(topic_name(&format!("by-{port}"))));
    let request = MetadataRequest::default().with_topics(Some(vec![topic])).with_allow_auto_topic_creation(true);
    let replicas = || {
        let response = Connection::try_to(&format!("127.0.0.1:{port}")).ok()?.try_call(12, &request)?;
        Some(response.topics[0].partitions.first()?.replica_nodes.len())
    };
    testkit::wait_for_ok(|| replicas().ok_or_else(|| format!("the node at {port} has no topic")))
}

#[test]
fn the_first_node_counts_those_that_have_waited_with_it() {
    let ports = unused_ports();
    let names = ports.map(|port| format!("127.0.0.1:{port}"));
    let start = |id: usize| {
        let (listeners, id) = (format!("listeners=PLAINTEXT://{}", names[id - 1]), format!("node.id={id}"));
        Broker::own(&["--join", &names.join(","), "--set", &listeners, "--set", &id])
    };
    thread::scope(|scope| {
        let producers = ports.map(|port| scope.spawn(move || first_replicas(port)));
        let others = [2, 3].map(|id| scope.spawn(move || start(id)));
        let first = start(1);
        let listed = Connection::open(&first).call(12, &MetadataRequest::default()).brokers.len();
        let _others = others.map(|node| node.join().unwrap());
        assert_eq!((listed, producers.map(|producer| producer.join().unwrap())), (3, [3; 3]));
    });
}

/// After a power failure, all brokers are fenced for a moment.
#[test]
fn nodes_that_start_together_never_list_zero_brokers() {
    let (mut nodes, is_done) = (Nodes::start(3), AtomicBool::new(false));
    let fewest_listed = |address: String| {
        let mut fewest = usize::MAX;
        while !is_done.load(Ordering::Relaxed) {
            let mut connection = testkit::wait_for_ok(|| Connection::try_to(&address).map_err(|e| e.to_string()));
            while let Some(response) = connection.try_call(12, &MetadataRequest::default())
                && !is_done.load(Ordering::Relaxed)
            {
                fewest = fewest.min(response.brokers.len());
            }
        }
        fewest
    };
    let addresses = [1, 2, 3].map(|id| nodes.node(id).bootstrap().to_owned());
    thread::scope(|scope| {
        let clients = addresses.map(|address| scope.spawn(|| fewest_listed(address)));
        (0..2).for_each(|_| nodes.crash());
        is_done.store(true, Ordering::Relaxed);
        let fewest = clients.map(|client| client.join().unwrap());
        assert!(fewest.iter().all(|count| (1..=3).contains(count)), "{fewest:?}");
    });
}

/// Files of older clusters of Apache Kafka have this setting.
#[test]
fn nodes_that_are_named_as_voters_make_one_cluster() {
    let ports = unused_ports();
    let voters: Vec<String> = (1..).zip(&ports).map(|(id, port)| format!("{id}@127.0.0.1:{port}")).collect();
    let id = |at: usize| vec!["--set".to_owned(), format!("node.id={}", at + 1)];
    let named = format!("controller.quorum.voters={}", voters.join(","));
    let nodes = start_with(&named, &ports, id);
    let cluster = until(&nodes[2], &["cluster"], |cluster| cluster["brokers"].as_array().unwrap().len() == 3);
    let ports_by_id = |broker: &Value| (broker["id"].as_i64().unwrap(), broker["address"].as_str().unwrap().to_owned());
    let mut found: Vec<_> = cluster["brokers"].as_array().unwrap().iter().map(ports_by_id).collect();
    found.sort();
    let expected = (1..).zip(&ports).map(|(id, port)| (id, format!("127.0.0.1:{port}")));
    assert_eq!(found, expected.collect::<Vec<_>>());
}

#[test]
fn the_node_with_the_lowest_id_bootstraps_and_the_others_keep_their_ids() {
    let id = |at: usize| vec!["--set".to_owned(), format!("node.id={}", [30, 10, 20][at])];
    let mut nodes = start_together(&unused_ports(), id);
    let cluster = until(&nodes[0], &["cluster"], |cluster| cluster["brokers"].as_array().unwrap().len() == 3);
    assert_eq!(broker_ids(&cluster), [10, 20, 30]);
    assert!(nodes[1].stderr().contains("a node joins the cluster"), "node 10 founded the cluster");
    // The first node that lost its disk finds its old cluster, because its settings name the others.
    until(&nodes[0], &["cluster", "quorum"], |quorum| {
        quorum["replicas"].as_array().unwrap().iter().filter(|replica| replica["role"] == "voter").count() == 3
    });
    nodes[1].kill();
    std::fs::remove_dir_all(nodes[1].data_dir()).unwrap();
    nodes[1].start_again_there();
    assert_eq!(shown(&nodes[1], &["cluster"])["cluster"], cluster["cluster"]);
}

#[test]
fn all_named_voters_vote_and_are_reached_by_their_names() {
    let ports = [(); 5].map(|()| unused_port());
    let names: Vec<String> = ports.iter().map(|port| format!("localhost:{port}")).collect();
    let voters: Vec<String> = (1..).zip(&names).map(|(id, name)| format!("{id}@{name}")).collect();
    let logs_connections = "--log-level=info,ottla_net::outgoing=debug";
    let id = |at: usize| vec!["--set".to_owned(), format!("node.id={}", at + 1), logs_connections.to_owned()];
    let nodes = start_with(&format!("controller.quorum.voters={}", voters.join(",")), &ports, id);
    until(&nodes[0], &["cluster", "quorum"], |quorum| {
        quorum["replicas"].as_array().unwrap().iter().filter(|replica| replica["role"] == "voter").count() == 5
    });
    let log = nodes[0].stderr();
    assert!(names[1..].iter().all(|name| log.contains(&format!("address={name}"))), "{log}");
}

//! Tests of consumers that read from the replica in their own rack (KIP-392).

use std::process::{Command, Stdio};

use harness::connection::Connection;
use harness::tools::{output_of, require};
use harness::{BrokerPlacement, PATIENCE, lines_of};

use super::Nodes;
use super::disks::Disks;
use super::failure_detection::ENDLESS_SESSION;
use crate::operations::http::{address_in, scrape};

#[test(needs_tools)]
fn librdkafka_reads_from_the_follower_in_its_rack() {
    require("kcat", &["-V"]);
    let nodes = Nodes::start_at(3, |id| {
        let options = ["--metrics", "127.0.0.1:0", "--set", &format!("broker.rack=rack-{id}")];
        // The leader sends no consumer to a follower that was fenced because the machine is busy.
        (BrokerPlacement::default(), options.into_iter().chain(ENDLESS_SESSION).map(str::to_owned).collect())
    });
    let topic = nodes.create("near", &["--partitions", "1"]);
    let lines: String = (0..100).map(|line| format!("{line}\n")).collect();
    nodes.ottla(&["produce", &topic], &lines);
    let followers = nodes.others(nodes.partitions(&topic)[0].leader);

    let mut kcat = Command::new("kcat");
    kcat.args(["-C", "-b", &nodes.addresses(), "-t", &topic, "-o", "beginning", "-c", "100"]);
    let read = output_of(kcat.args(["-X", &format!("client.rack=rack-{}", followers[0])]), b"");
    assert_eq!(String::from_utf8(read).unwrap(), lines);
    let sent = |id: i32| scrape(&address_in(&nodes.node(id).stderr()).unwrap()).sum("ottla_topic_bytes_out_total");
    assert!(sent(followers[0]) > 0.0 && sent(followers[1]) == 0.0, "{}, {}", sent(followers[0]), sent(followers[1]));
}

#[test(needs_root, needs_tools)]
fn a_follower_that_has_left_the_isr_sends_its_consumers_back_to_the_leader() {
    require("kcat", &["-V"]);
    let disks = Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason));
    let nodes = Nodes::start_at(3, |id| {
        let log_dirs = Vec::from_iter((id == 3).then(|| disks.path(0).join("data")));
        let options = ["--metrics", "127.0.0.1:0", "--set", &format!("broker.rack=rack-{id}")].map(str::to_owned);
        (BrokerPlacement { log_dirs, network: None }, options.into())
    });
    Connection::open(nodes.node(1)).create_topic_on("near", &[1, 2, 3], &[]);
    nodes.ottla(&["produce", "near"], "first\n");
    let mut kcat = Command::new("kcat");
    kcat.args(["-Cu", "-b", &nodes.addresses(), "-t", "near", "-o", "beginning", "-c", "2"]);
    let mut kcat = kcat.args(["-X", "client.rack=rack-3"]).stdout(Stdio::piped()).spawn().unwrap();
    let lines = lines_of(kcat.stdout.take().unwrap());
    let first = lines.recv_timeout(PATIENCE);
    let sent_by_follower = scrape(&address_in(&nodes.node(3).stderr()).unwrap()).sum("ottla_topic_bytes_out_total");

    let _ballast = disks.fill(0);
    // More than the space that the follower's segment has reserved.
    let large = "x".repeat(200_000);
    nodes.ottla(&["produce", "near"], &large);
    let second = lines.recv_timeout(PATIENCE);
    let _ = kcat.kill();
    kcat.wait().unwrap();
    assert!(first.is_ok_and(|line| line == "first") && sent_by_follower > 0.0);
    assert!(second.is_ok_and(|line| line == large), "the consumer stays at the follower");
}

//! Tests of nodes whose disks are full.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use client::{Client, DeleteBefore, Offset, PartitionIndex, TopicPartition};
use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::Connection;
use harness::{Broker, BrokerPlacement};
use rustix::fs::{FallocateFlags, fallocate, statvfs};

use super::Nodes;
use super::disks::Disks;
use crate::cli::ottla;
use crate::client_library::block_on;
use crate::cluster::{ended, until};
use crate::request_cost::strace::{Tracer, require_strace};

/// The producer doesn't notice more than a change of the leader. The old leader comes back when its disk has room.
#[test(needs_tools)]
fn another_replica_leads_while_the_disk_of_the_leader_is_full() {
    require_strace();
    // The filesystem reports room, so the old leader may be in sync again before the producer's retry. It then holds
    // the record back until it is late, and must not get its leadership back meanwhile.
    let nodes = Nodes::start_with(3, &["--set", "replica.lag.time.max.ms=3000"]);
    let topic = nodes.create("full", &["--partitions", "1"]);
    nodes.ottla(&["produce", &topic], "before\n");
    let old = nodes.partitions(&topic)[0].leader;
    let segment = nodes.node(old).partition_dir(&topic, 0).join("00000000000000000000.log");
    let options = ["-P", segment.to_str().unwrap(), "-e", "inject=pwritev:error=ENOSPC"];
    let tracer = Tracer::attach_with(nodes.node(old), &options);
    nodes.ottla(&["produce", &topic], "meanwhile\n");
    nodes.until_led_by_another(&topic, 0, old);
    drop(tracer.finish());
    nodes.until_in_sync(&topic);
    nodes.ottla(&["produce", &topic], "after\n");
    assert_eq!(nodes.ottla(&["consume", &topic, "--max", "3"], ""), "before\nmeanwhile\nafter\n");
    nodes.until_in_sync(&topic);
    nodes.assert_equal_logs(&topic);
}

#[test(needs_root)]
fn the_overview_warns_of_the_full_disk_of_a_single_node() {
    let disks = Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason));
    let log_dirs = vec![disks.path(0).join("data"), disks.path(1).join("data")];
    let node = Broker::own_at(BrokerPlacement { log_dirs: log_dirs.clone(), network: None }, &[]);
    let (code, said) = ended(&node, &["cluster", "--check"]);
    assert_eq!(code, Some(0), "{said}");
    let _ballast = disks.fill(1);
    let (code, said) = ended(&node, &["cluster", "--check"]);
    assert!(code == Some(1) && said.contains("warning: the disk of node 1 is full"), "{said}");
    let named: Vec<bool> = log_dirs.iter().map(|dir| said.contains(dir.to_str().unwrap())).collect();
    assert_eq!(named, [false, true], "{said}");
}

#[test(needs_root)]
fn no_stop_is_safe_while_the_disk_of_another_node_is_full() {
    let disks = Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason));
    let log_dirs = |id: i32| Vec::from_iter((id == 2).then(|| disks.path(0).join("data")));
    let nodes = Nodes::start_at(3, |id| (BrokerPlacement { log_dirs: log_dirs(id), network: None }, Vec::new()));
    nodes.ottla(&["cluster", "wait", "1"], "");
    let _ballast = disks.fill(0);
    let (code, said) = ended(nodes.node(1), &["cluster", "wait", "1", "--timeout", "0s"]);
    assert!(code == Some(1) && said.contains("not in service: node 2"), "{said}");
}

/// Small records still fit into the space that a segment has reserved. By its lag the follower would leave after 30 s.
#[test(needs_root)]
fn a_full_follower_leaves_early_and_deletes_what_its_leader_deletes() {
    let disks = Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason));
    let log_dirs = |id: i32| Vec::from_iter((id == 3).then(|| disks.path(0).join("data")));
    let nodes = Nodes::start_at(3, |id| (BrokerPlacement { log_dirs: log_dirs(id), network: None }, Vec::new()));
    let append = |topic: &str, bytes: usize| {
        let batch = batch::encode(Identity::NONE, &[Record::of("x".repeat(bytes))]);
        let request = produce_request(topic, 0, batch).with_timeout_ms(20_000);
        base_offset(&Connection::open(nodes.node(1)).call(PRODUCE, &request))
    };
    for topic in ["small", "large"] {
        Connection::open(nodes.node(1)).create_topic_on(topic, &[1, 2, 3], &[]);
        assert_eq!(append(topic, 1), Ok(0));
    }
    let _ballast = disks.fill(0);
    thread::scope(|scope| {
        let large = scope.spawn(|| append("large", 200_000));
        while !large.is_finished() {
            append("small", 1).unwrap();
            testkit::pass_time(Duration::from_millis(200), "the pace of the small records");
        }
        assert_eq!(large.join().unwrap(), Ok(1));
    });

    // The response waits for all running replicas.
    let large = TopicPartition { topic: "large".into(), partition: PartitionIndex(0) };
    let deleted = block_on(async {
        let admin = Client::connect(nodes.node(1).bootstrap()).await.unwrap().admin();
        admin.delete_records(&large, DeleteBefore::Offset(Offset(1))).await
    });
    assert_eq!(deleted.unwrap(), Offset(1));
}

/// Each partition has more than 1 MiB, so one moves at a time. Its files stay on the old node for a minute.
#[test(needs_root)]
fn the_relief_of_a_disk_waits_for_the_deletion_of_moved_replicas() {
    let disks = Disks::mount().unwrap_or_else(|reason| testkit::cannot_run(reason));
    let place = |id: i32| BrokerPlacement { log_dirs: vec![disks.path(id as usize - 1).join("data")], network: None };
    let nodes =
        Nodes::start_at(2, |id| (place(id), ["--set", "ottla.balance.moves.per.node=1"].map(Into::into).into()));
    let topic = nodes.create("even", &["--partitions", "4", "--replication-factor", "1"]);
    let lines = format!("{}\n", "x".repeat(9_999)).repeat(480);
    nodes.ottla(&["produce", &topic, "--partitioner", "round-robin"], &lines);
    let space = statvfs(disks.path(0)).unwrap();
    let ballast = File::create(disks.path(0).join("ballast")).unwrap();
    fallocate(ballast, FallocateFlags::empty(), 0, space.f_bavail * space.f_frsize - (40 << 20)).unwrap();
    until(nodes.node(1), &["cluster", "balance"], |plan| plan["moves"][1]["reason"] == "disk");

    let mut apply = ottla(nodes.node(1), &["cluster", "balance", "--apply"]);
    let mut apply = apply.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(apply.stderr.take().unwrap()).lines().map_while(Result::ok);
    let waits = said.any(|line| line == "waiting: the files of moved replicas are being deleted");
    apply.kill().unwrap();
    apply.wait().unwrap();
    let left = nodes.partitions(&topic).iter().filter(|partition| partition.replicas == [1]).count();
    assert_eq!((waits, left), (true, 1));
}

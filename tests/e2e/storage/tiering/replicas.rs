//! Tests of a tiered partition with replicas on the nodes 2 and 3 of three.

use super::*;
use crate::replication::Nodes;

/// Starts a cluster with the topic `t`, which has the records `0..3`. Node 3 is then down and outside the ISR.
fn without_follower(store: &DirectoryStore) -> Nodes {
    let mut nodes = store.nodes();
    let configs = [("remote.storage.enable", "true"), ("min.insync.replicas", "1")];
    Connection::open(nodes.node(2)).create_topic_on("t", &[2, 3], &configs);
    nodes.until_in_sync("t");
    write(nodes.node(2), "t", 0..3);
    assert!(nodes.node_mut(3).stop().success());
    nodes.until("t", "node 3 has left the ISR", |all| all[0].isr == [2]);
    nodes
}

#[test(long)]
fn a_replaced_node_copies_only_the_local_part_and_serves_all() {
    let store = DirectoryStore::new();
    let mut nodes = without_follower(&store);
    let mut leader = Connection::open(nodes.node(2));
    let idempotent = batch::encode(leader.init_producer_id(), &[Record::of("3")]);
    assert_eq!(leader.produce("t", 0, idempotent.clone()), Ok(3));
    move_to_store(nodes.node(2), "t");
    write(nodes.node(2), "t", 4..6);
    std::fs::remove_dir_all(nodes.node(3).data_dir()).unwrap();
    nodes.node_mut(3).start_again_there();
    nodes.until_in_sync("t");
    nodes.assert_equal_logs("t");

    succeed(nodes.node(1), "cluster wait 2");
    assert!(nodes.node_mut(2).stop().success());
    write(nodes.node(3), "t", 6..7);
    assert_eq!(status(nodes.node(3), "t")["earliest_local"], 4);
    assert_eq!(Connection::open(nodes.node(3)).produce("t", 0, idempotent), Ok(3), "the producer's state is lost");
    move_to_store(nodes.node(3), "t");
    assert_reads(nodes.node(3), "t", 0..7);

    nodes.node_mut(2).start_again_there();
    succeed(nodes.node(1), "tier download t");
    store.await_empty();
    nodes.assert_equal_logs("t");
    assert_reads(nodes.node(1), "t", 0..7);
}

#[test(long)]
fn an_unclean_leader_waits_for_the_store_and_continues_after_the_uploaded_records() {
    let store = DirectoryStore::new();
    let mut nodes = without_follower(&store);
    write(nodes.node(2), "t", 3..6);
    move_to_store(nodes.node(2), "t");
    // The election loses these records.
    write(nodes.node(2), "t", 20..22);
    succeed(nodes.node(1), "topic alter t --set unclean.leader.election.enable=true");
    nodes.node_mut(2).kill();
    store.unmount();
    nodes.node_mut(3).start_again_there();
    testkit::wait_until("node 3 is elected", || Nodes::partitions_at(nodes.node(3), "t")[0].leader == 3);
    let early = Connection::open(nodes.node(3)).produce("t", 0, batch::encode(Identity::NONE, &[Record::of("30")]));
    assert_eq!(early, Err("NotLeaderOrFollower".to_owned()));
    assert_eq!(fetch_error(nodes.node(3), 5), "KafkaStorageError");

    store.mount();
    write(nodes.node(3), "t", 6..9);
    assert_reads(nodes.node(3), "t", 0..9);
    nodes.node_mut(2).start_again_there();
    nodes.until_in_sync("t");
    nodes.assert_equal_logs("t");
}

#[test(long)]
fn a_follower_catches_up_with_a_leader_that_keeps_releasing_segments() {
    let store = DirectoryStore::new();
    let mut nodes = without_follower(&store);
    succeed(nodes.node(2), "topic alter t --set local.retention.ms=1");
    write(nodes.node(2), "t", 3..6);
    await_status(nodes.node(2), "t", "earliest_local", 6);
    nodes.node_mut(3).start_again_there();
    let mut end = 6;
    testkit::wait_until("node 3 is in sync", || {
        write(nodes.node(2), "t", end..end + 1);
        end += 1;
        nodes.partitions("t")[0].isr.len() == 2
    });
    assert_reads(nodes.node(2), "t", 0..end);
}

#[test(long)]
fn a_follower_that_crashes_remembers_a_deletion_beyond_the_uploads() {
    let store = DirectoryStore::new();
    let mut nodes = without_follower(&store);
    // No round of node 3 notes the new start, and none of the leader writes it to the manifest.
    let mut options = nodes.node_mut(3).set_options(Vec::new());
    options.extend(["--set", "remote.log.manager.task.interval.ms=600000"].map(str::to_owned));
    nodes.node_mut(3).set_options(options);
    succeed(nodes.node(1), "topic alter t --set unclean.leader.election.enable=true");
    write(nodes.node(2), "t", 3..4);
    move_to_store(nodes.node(2), "t");
    nodes.node_mut(3).start_again_there();
    write(nodes.node(2), "t", 4..9);
    nodes.until_in_sync("t");
    store.unmount();
    succeed(nodes.node(2), "topic delete-records t -p 0 --before 9");
    [3, 2].into_iter().for_each(|id| nodes.node_mut(id).kill());
    store.mount();
    nodes.node_mut(3).start_again_there();
    write(nodes.node(3), "t", 9..12);
    assert_eq!(Connection::open(nodes.node(3)).earliest_offset("t", 0), Ok(9));
    assert_reads(nodes.node(3), "t", 9..12);
}

//! Tests that no group skips the new records which get the offsets of lost ones. A power failure is a killed node whose
//! segment lacks its end, while all commits have reached the disk.

use std::fs::{self, File};

use client::{ConsumerConfig, Reset, Start};
use harness::Broker;
use harness::batch::{self, Identity, Record};
use harness::calls::{commit_request, topic_name};
use harness::connection::{Connection, error_name};
use kafka_protocol::messages::OffsetFetchRequest;
use kafka_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use record::Offset;

use crate::client_library::{block_on, connect};
use crate::cluster::ended;
use crate::groups::find_coordinator;
use crate::groups::member::{Member, group_id};
use crate::replication::Nodes;
use crate::transactions::writer::{Writer, settled};

const TOPIC: &str = "orders";
const OPTIONS: [&str; 6] = [
    "--set",
    "offsets.topic.num.partitions=1",
    "--set",
    "transaction.state.log.num.partitions=1",
    "--set",
    "group.initial.rebalance.delay.ms=0",
];
const FINDING: &str = "has lost records from offset 10 on that a group had read";

/// A single node whose topic has 30 records, of which a power failure leaves 10.
struct Node {
    broker: Broker,
    synced_bytes: u64,
}

impl Node {
    fn start() -> Node {
        let broker = Broker::own(&OPTIONS);
        Connection::open(&broker).create_topic(TOPIC, 1);
        find_coordinator(&mut Connection::open(&broker), "any");
        let synced_bytes = fill(&broker, TOPIC);
        Node { broker, synced_bytes }
    }

    fn lose_power(&mut self) {
        self.broker.kill();
        cut(&self.broker, TOPIC, self.synced_bytes);
        // The session no longer names this boot of the machine.
        fs::write(self.broker.data_dir().join(".ottla-session"), "0\nnone\n").unwrap();
        self.broker.start_again_there();
    }

    fn committed(&self, group: &str) -> i64 {
        committed(&self.broker, group, TOPIC)
    }
}

fn produce(broker: &Broker, topic: &str, count: usize) {
    let batch = batch::encode(Identity::NONE, &vec![Record::of("order"); count]);
    testkit::wait_for_ok(|| Connection::open(broker).produce(topic, 0, batch.clone()));
}

/// Writes 30 records, and returns the size of the first 10.
fn fill(leader: &Broker, topic: &str) -> u64 {
    produce(leader, topic, 10);
    let bytes = leader.log_bytes(topic, 0);
    produce(leader, topic, 20);
    bytes
}

fn cut(broker: &Broker, topic: &str, bytes: u64) {
    let segment = broker.partition_dir(topic, 0).join("00000000000000000000.log");
    File::options().write(true).open(segment).unwrap().set_len(bytes).unwrap();
}

/// Commits as a client that is no member of the group.
fn commit(coordinator: &Broker, group: &str, topic: &str, offset: i64, leader_epoch: i32) {
    let mut request = commit_request(group, topic, 0, offset);
    request.topics[0].partitions[0].committed_leader_epoch = leader_epoch;
    assert_eq!(settled(|| Connection::open(coordinator).call(8, &request).topics[0].partitions[0].error_code), "None");
}

/// Returns the first offset that the coordinator gives to a consumer.
fn committed(coordinator: &Broker, group: &str, topic: &str) -> i64 {
    let topic = OffsetFetchRequestTopics::default().with_name(topic_name(topic)).with_partition_indexes(vec![0]);
    let asked = OffsetFetchRequestGroup::default().with_group_id(group_id(group)).with_topics(Some(vec![topic]));
    let request = OffsetFetchRequest::default().with_groups(vec![asked]);
    testkit::wait_for_ok(|| {
        let group = Connection::open(coordinator).call(9, &request).groups.remove(0);
        if group.error_code == 0 {
            Ok(group.topics[0].partitions[0].committed_offset)
        } else {
            Err(error_name(group.error_code))
        }
    })
}

fn reports_loss(broker: &Broker) -> bool {
    let (code, said) = ended(broker, &["cluster", "--check"]);
    code == Some(1) && said.contains(FINDING)
}

#[test]
fn groups_continue_at_the_first_lost_record_however_late_they_return() {
    let mut node = Node::start();
    for (group, offset, epoch) in [("with-epoch", 30, 0), ("without", 25, -1), ("behind", 7, 0), ("ahead", 500, -1)] {
        commit(&node.broker, group, TOPIC, offset, epoch);
    }
    let offsets = |node: &Node| ["with-epoch", "without", "behind", "ahead"].map(|group| node.committed(group));
    node.lose_power();
    produce(&node.broker, TOPIC, 40);
    assert_eventually!(reports_loss(&node.broker), "the loss is no finding before a group returns");
    assert_eq!(offsets(&node), [10, 10, 7, 500]);

    node.broker.kill();
    node.broker.start_again_there();
    assert_eq!(offsets(&node), [10, 10, 7, 500]);
    assert!(reports_loss(&node.broker));

    // The same offsets now stand for new records.
    commit(&node.broker, "with-epoch", TOPIC, 30, 2);
    commit(&node.broker, "without", TOPIC, 25, -1);
    assert!(node.broker.stop().success());
    node.broker.start_again_there();
    assert_eq!(offsets(&node), [30, 25, 7, 500]);
    commit(&node.broker, "ahead", TOPIC, 600, 0);
    assert_eq!(node.committed("ahead"), 600, "a graceful shutdown loses nothing");
    let (code, said) = ended(&node.broker, &["cluster", "--check"]);
    assert_eq!(code, Some(0), "{said}");
}

#[test]
fn the_offsets_of_ended_and_open_transactions_are_set_back() {
    let mut node = Node::start();
    let mut writer = Writer::start(&node.broker, "billing", 60_000);
    writer.commit_offset("ended", TOPIC, 30);
    writer.commit();
    commit(&node.broker, "open", TOPIC, 5, -1);
    writer.commit_offset("open", TOPIC, 30);
    node.lose_power();
    produce(&node.broker, TOPIC, 40);
    assert_eq!([node.committed("ended"), node.committed("open")], [10, 5]);
    writer.reconnect(Connection::open(&node.broker), Connection::open(&node.broker));
    writer.commit();
    assert_eventually!(node.committed("open") != 5, "the transaction does not end");
    assert_eq!(node.committed("open"), 10);
}

#[test]
fn a_consumer_that_outlives_the_failure_cannot_commit_lost_records() {
    let mut node = Node::start();
    let mut member = Member::open(&node.broker, "member");
    member.join();
    member.sync(&[]).unwrap();
    commit(&node.broker, "assigned", TOPIC, 20, 0);
    node.lose_power();
    assert_eq!(node.committed("assigned"), 10);

    produce(&node.broker, TOPIC, 5);
    member.reconnect(&node.broker);
    assert_eq!(member.commit(TOPIC, 0, 30), "None");
    commit(&node.broker, "ahead", TOPIC, 30, -1);
    // Behind new records, only the leader epoch shows that the consumer means the old ones.
    produce(&node.broker, TOPIC, 40);
    commit(&node.broker, "assigned", TOPIC, 30, 0);
    assert_eq!(["member", "assigned", "ahead"].map(|group| node.committed(group)), [10, 10, 30]);
}

#[test]
fn a_late_commit_is_set_back_although_no_earlier_one_has_shown_the_loss() {
    let mut node = Node::start();
    node.lose_power();
    produce(&node.broker, TOPIC, 40);
    for (group, epoch) in [("late", 0), ("late", 0), ("current", 2)] {
        commit(&node.broker, group, TOPIC, 30, epoch);
    }
    assert_eq!([node.committed("late"), node.committed("current")], [10, 30]);
    assert!(reports_loss(&node.broker));
}

#[test]
fn the_death_of_the_process_sets_no_offset_back() {
    let mut node = Node::start();
    node.broker.kill();
    node.broker.start_again_there();
    produce(&node.broker, TOPIC, 10);
    let mut member = Member::open(&node.broker, "off-by-one");
    member.join();
    member.sync(&[]).unwrap();
    assert_eq!(member.commit(TOPIC, 0, 41), "None");
    commit(&node.broker, "always-zero", TOPIC, 40, 0);
    assert_eq!([node.committed("off-by-one"), node.committed("always-zero")], [41, 40]);
    assert!(!reports_loss(&node.broker));
}

#[test]
fn our_consumer_that_waits_at_the_end_goes_back_to_the_new_records() {
    let mut node = Node::start();
    Connection::open(&node.broker).create_topic("other", 1);
    produce(&node.broker, "other", 1);
    block_on(async {
        let client = connect(node.broker.bootstrap()).await;
        let mut consumer = client.consumer(ConsumerConfig { reset: Reset::Latest, ..ConsumerConfig::default() });
        consumer.assign(TOPIC, None, Start::Offset(Offset(30))).await.unwrap();
        // This record shows that the broker has answered a fetch for both topics.
        consumer.assign("other", None, Start::Beginning).await.unwrap();
        assert_eq!(consumer.next().await.unwrap().unwrap().offset, Offset(0));
        node.lose_power();
        produce(&node.broker, TOPIC, 40);
        assert_eq!(consumer.next().await.unwrap().unwrap().offset, Offset(10));
    });
}

#[test]
fn after_a_power_failure_of_all_nodes_a_coordinator_asks_the_leaders_on_other_nodes() {
    let mut nodes = Nodes::start(3);
    let coordinator = find_coordinator(&mut nodes.connection(), "billing");
    nodes.until_in_sync("__consumer_offsets");
    let (everywhere, elsewhere) = (nodes.create("everywhere", &["--partitions", "1"]), "elsewhere");
    let other = nodes.others(coordinator)[0];
    Connection::open(nodes.node(other)).create_topic_on(elsewhere, &[other], &[]);
    assert_eventually!(Connection::open(nodes.node(coordinator)).topics().contains(&elsewhere.to_owned()), "no topic");
    let leader = nodes.partitions(&everywhere)[0].leader;
    let synced = [fill(nodes.node(leader), &everywhere), fill(nodes.node(other), elsewhere)];
    let coordinator = find_coordinator(&mut nodes.connection(), "billing");
    commit(nodes.node(coordinator), "billing", &everywhere, 30, -1);
    commit(nodes.node(coordinator), "billing", elsewhere, 30, 0);

    (1..=3).for_each(|id| nodes.node_mut(id).kill());
    (1..=3).for_each(|id| cut(nodes.node(id), &everywhere, synced[0]));
    cut(nodes.node(other), elsewhere, synced[1]);
    nodes.start_together(None);
    nodes.until_in_sync(&everywhere);
    nodes.until_in_sync("__consumer_offsets");
    produce(nodes.node(other), elsewhere, 40);
    let coordinator = nodes.node(find_coordinator(&mut nodes.connection(), "billing"));
    assert_eq!([&*everywhere, elsewhere].map(|topic| committed(coordinator, "billing", topic)), [10, 10]);
    assert!(reports_loss(coordinator));
}

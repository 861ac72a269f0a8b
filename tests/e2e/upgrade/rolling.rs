//! Restarts of a cluster, one node after the other, while clients write, copy records and change settings.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use client::{
    ConsumerConfig, GroupConfig, GroupProtocol, Isolation, PartitionIndex, ProducerConfig, ProducerRecord, Reset,
};
use harness::{Broker, BrokerPlacement, PATIENCE, ottla_binary, revision};

use crate::admin::topic_recreation::SetOnDrop;
use crate::client_library::{block_on, connect, try_read};
use crate::configs::dynamic::ConfigCalls as _;
use crate::replication::Nodes;

/// The number of partitions of each topic, so that each node leads one.
const PARTITIONS: i32 = 3;
/// The groups that copy the topic `load`, each to the topic of its name.
const COPIERS: [(&str, GroupProtocol); 2] =
    [("classic", GroupProtocol::Classic), ("consumer", GroupProtocol::Consumer)];
/// The number of records that each client must have written between two restarts.
const BETWEEN: usize = 30;
/// The time between two steps of a client, so that the nodes get the CPU.
const PACE: Duration = Duration::from_millis(20);

#[test]
fn three_nodes_restart_one_by_one_under_load() {
    let present = Path::new(ottla_binary());
    under_load(present, |nodes, load| roll(nodes, load, present));
}

#[test(long)]
fn three_nodes_of_an_older_release_are_upgraded_and_rolled_back_under_load() {
    let (older, present) = (revision::release(revision::last()), PathBuf::from(ottla_binary()));
    under_load(&older, |nodes, load| {
        for binary in [&present, &older, &present] {
            roll(nodes, load, binary);
        }
        // The last node may still be registering as a controller.
        let raise = || crate::cluster::ended(nodes.node(1), &["cluster", "features", "raise"]).1;
        assert_eventually!(raise().contains("raised metadata.version from "), "{}", raise());
        load.await_progress();
    });
}

/// Restarts each node with `binary`, as the manual says.
fn roll(nodes: &mut Nodes, load: &Load, binary: &Path) {
    for id in 1..=3 {
        nodes.ottla(&["cluster", "wait", &id.to_string()], "");
        let node = nodes.node_mut(id);
        assert!(node.stop().success());
        node.set_binary(binary.to_owned());
        node.start_again_there();
        load.await_progress();
    }
}

/// Starts three nodes of `binary`, and runs `steps` while clients use them. No client may see an error, no record may
/// be lost or doubled, and the last change of a setting must count.
fn under_load(binary: &Path, steps: impl FnOnce(&mut Nodes, &Load)) {
    let mut nodes = start(binary);
    let load = Load { addresses: nodes.addresses(), ..Load::default() };
    let (rounds, last_setting) = thread::scope(|scope| {
        let (end, load) = (SetOnDrop(&load.is_over), &load);
        let producer = scope.spawn(|| load.produce());
        (0..COPIERS.len()).for_each(|index| drop(scope.spawn(move || load.copy(index))));
        let administrator = scope.spawn(|| load.change_setting());
        load.await_progress();
        steps(&mut nodes, load);
        drop(end);
        (producer.join().unwrap(), administrator.join().unwrap())
    });
    for topic in ["load", COPIERS[0].0, COPIERS[1].0] {
        assert_has_numbers(&nodes, topic, rounds);
        nodes.until_in_sync(topic);
        nodes.assert_equal_logs(topic);
    }
    let setting = || nodes.connection().config("load", "retention.ms").0;
    assert_eventually!(setting() == last_setting.to_string(), "the setting is {}, not {last_setting}", setting());
}

fn start(binary: &Path) -> Nodes {
    let settings = [
        "offsets.topic.num.partitions=3",
        "transaction.state.log.num.partitions=3",
        "group.initial.rebalance.delay.ms=0",
    ];
    let mut nodes = Nodes::of(Vec::new());
    for id in 1..=3 {
        let mut options = Vec::from_iter(settings.iter().flat_map(|setting| ["--set", setting]).map(str::to_owned));
        if id > 1 {
            options.extend(["--join".to_owned(), nodes.addresses()]);
        }
        let mut node = Broker::unstarted(BrokerPlacement::default());
        node.set_binary(binary.to_owned());
        node.set_options(options);
        node.start_again();
        nodes.add(node);
    }
    for topic in ["load", COPIERS[0].0, COPIERS[1].0] {
        nodes.ottla(&["topic", "create", topic, "--partitions", &PARTITIONS.to_string()], "");
    }
    nodes
}

/// The state that the clients share with the test.
#[derive(Default)]
struct Load {
    addresses: String,
    is_over: AtomicBool,
    /// The number of records that the producer has written so far.
    produced: AtomicUsize,
    /// The number of records that the producer has written when it ends.
    total: OnceLock<usize>,
    /// The number of records that each of [`COPIERS`] has committed.
    copied: [AtomicUsize; 2],
}

impl Load {
    /// Waits until each client has written [`BETWEEN`] more records.
    fn await_progress(&self) {
        let goal = self.produced.load(Relaxed) + BETWEEN;
        let is_reached = || self.copied.iter().all(|copied| copied.load(Relaxed) >= goal);
        assert_eventually!(is_reached(), "{:?} of {:?} records are copied, not {goal}", self.copied, self.produced);
    }

    /// Writes the numbers from 0 on to each partition with an idempotent producer. Returns how many there are.
    fn produce(&self) -> usize {
        block_on(async {
            let producer = connect(&self.addresses).await.producer(ProducerConfig::default());
            let mut rounds = 0;
            while !self.is_over.load(Relaxed) {
                let (value, mut sent) = (rounds.to_string(), Vec::new());
                for partition in (0..PARTITIONS).map(PartitionIndex) {
                    let record = ProducerRecord::to("load").partition(partition).value(value.as_bytes());
                    sent.push(producer.send(record).await.unwrap());
                }
                producer.flush().await.unwrap();
                for delivery in sent {
                    delivery.await.unwrap();
                    self.produced.fetch_add(1, Relaxed);
                }
                rounds += 1;
                testkit::pass_time(PACE, "the pace of the load");
            }
            self.total.set(self.produced.load(Relaxed)).unwrap();
            rounds
        })
    }

    /// Copies all records as the member of a group, in transactions that also commit its offsets. Aborts every fourth.
    fn copy(&self, index: usize) {
        let ((name, protocol), copied) = (COPIERS[index], &self.copied[index]);
        block_on(async {
            let client = connect(&self.addresses).await;
            let consumer = ConsumerConfig { reset: Reset::Earliest, ..ConsumerConfig::default() };
            let config = GroupConfig { protocol, auto_commit: None, consumer, ..GroupConfig::new(name) };
            let mut member = client.group_consumer(config);
            member.subscribe(&["load"]);
            let mut producer = client.transactional_producer(name, <_>::default()).await.unwrap();
            let (mut transactions, mut last_read) = (0, Instant::now());
            while self.total.get().is_none_or(|total| copied.load(Relaxed) < *total) {
                let records = member.poll(500, Duration::from_millis(100)).await.unwrap();
                if records.is_empty() {
                    assert!(last_read.elapsed() < PATIENCE, "the group {name} gets no records");
                    continue;
                }
                (transactions, last_read) = (transactions + 1, Instant::now());
                let mut transaction = producer.begin().await.unwrap();
                for record in &records {
                    let copy = ProducerRecord::to(name).partition(record.partition);
                    transaction.send(copy.value(record.value.as_deref().unwrap())).await.unwrap();
                }
                transaction.commit_positions(&member).await.unwrap();
                if transactions % 4 == 0 {
                    transaction.abort().await.unwrap();
                    member.rewind().await.unwrap();
                } else {
                    transaction.commit().await.unwrap();
                    copied.fetch_add(records.len(), Relaxed);
                }
                testkit::pass_time(PACE, "the pace of the load");
            }
            // The coordinator responds before it writes the markers. A new producer waits for them.
            client.transactional_producer(name, <_>::default()).await.unwrap();
        });
    }

    /// Raises a setting of the topic again and again, and returns its last value.
    fn change_setting(&self) -> u64 {
        block_on(async {
            let client = connect(&self.addresses).await;
            let mut value = 1_000_000_000_000;
            while !self.is_over.load(Relaxed) {
                value += 1;
                let change = [("retention.ms".to_owned(), Some(value.to_string()))];
                let begun = Instant::now();
                // A node may stop before it responds. The library leaves it to the caller whether the change can be
                // repeated.
                while let Err(error) = client.admin().alter_topic_configs("load", &change).await {
                    assert!(error.is_retriable() && begun.elapsed() < PATIENCE, "{error}");
                }
                testkit::pass_time(PACE, "the pace of the load");
            }
            value
        })
    }
}

/// Asserts that the committed records of each partition of `topic` are the numbers below `count`, in order and once.
fn assert_has_numbers(nodes: &Nodes, topic: &str, count: usize) {
    let read = async { try_read(&connect(&nodes.addresses()).await, topic, Isolation::ReadCommitted).await };
    let records = block_on(read).unwrap();
    for partition in 0..PARTITIONS {
        let own = records.iter().filter(|record| record.partition.0 == partition);
        let values = own.map(|record| String::from_utf8_lossy(record.value.as_deref().unwrap()).into_owned());
        let equal = values.clone().zip(0..count).take_while(|(value, number)| *value == number.to_string()).count();
        let next: Vec<String> = values.skip(equal).take(5).collect();
        assert!(
            equal == count && next.is_empty(),
            "{topic}-{partition} has the first {equal} of its {count} records, and then {next:?}"
        );
    }
}

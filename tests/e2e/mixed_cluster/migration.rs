//! A cluster of Apache Kafka becomes one of Ottla while clients keep running (docs/guides/migrate-from-kafka.md): a new
//! broker takes partitions and gives them back, then each broker of Kafka is replaced on its own disk, and in the end
//! the controller. Each step is also taken back.
//!
//! The whole way runs with one release ([`KafkaRelease::chosen`]). A short one with a single broker of Kafka runs with
//! the oldest and the newest release that Ottla replaces.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::Output;

use harness::tools::run;
use harness::{Broker, serve, unused_address};
use serde_json::{Value, json};

use super::kafka_controllers::{join, joining};
use super::kafka_node::{CLUSTER, KafkaNode};
use super::kafka_release::KafkaRelease;
use super::leader_changes::{elect_preferred, lead, move_replicas};
use super::producers::{
    HELD, PARTITIONS, Writer, assert_committed, committed_values, open_transaction, rows, write_rows,
    write_transactions,
};
use super::share_worker::{work_in_new_group, work_off_queue};
use super::{eventually, lines_in, produce};
use crate::cli::ottla;
use crate::cluster::features::level_of;
use crate::cluster::until;
use crate::foreign_clients::clients::Client;
use crate::foreign_clients::members::MemberKind;
use crate::replication::load::Load;
use crate::replication::{Nodes, PartitionState, SETTINGS, log_bytes};

/// The node id of the controller.
const CONTROLLER: i64 = 100;
/// The ids of Apache Kafka's brokers, which Ottla replaces. The next id is that of the broker of Ottla that joins
/// first.
const KAFKAS: [i32; 3] = [1, 2, 3];
const NEW_NODE: i32 = 4;
/// The settings of all nodes besides [`SETTINGS`]. The internal topics survive the loss of a node, and compactions come
/// soon. Sessions last longer, because Kafka's controller drops all heartbeats for seconds on a busy machine.
const MORE_SETTINGS: [&str; 9] = [
    "broker.session.timeout.ms=6000",
    "offsets.topic.replication.factor=3",
    "transaction.state.log.replication.factor=3",
    "log.cleaner.backoff.ms=1000",
    "log.initial.task.delay.ms=0",
    "share.coordinator.state.topic.replication.factor=3",
    "share.coordinator.state.topic.num.partitions=3",
    "group.share.min.heartbeat.interval.ms=500",
    "group.share.heartbeat.interval.ms=500",
];
/// The topics in which the coordinators store groups and transactions.
const INTERNAL: [&str; 2] = ["__consumer_offsets", "__transaction_state"];
/// The topic in which the share coordinators store the state of share partitions.
const SHARE_STATE: &str = "__share_group_state";

struct Cluster {
    release: KafkaRelease,
    controller: KafkaNode,
    kafkas: Vec<KafkaNode>,
    nodes: Nodes,
    /// The lock that lets one replacement run at a time. The JVMs of several would starve each other and other tests.
    _turn: File,
}

/// The topics and the clients that continue while nodes are replaced.
struct Clients {
    /// The topic whose records were all written before, and the number of them.
    archive: (String, usize),
    load: Load,
    transactions: (String, Writer<Vec<usize>>),
    rows: (String, Writer<BTreeMap<usize, usize>>),
    /// The topic of a share group, and its worker; `None` if the cluster has no share groups.
    queue: Option<(String, Writer<usize>)>,
}

impl Cluster {
    /// Starts a controller and `kafkas` brokers of `release`, and then brokers of Ottla up to the id `last`.
    fn start(release: KafkaRelease, kafkas: i64, last: i64) -> Cluster {
        let turn = File::create(Path::new(env!("CARGO_TARGET_TMPDIR")).join("replacement.lock")).unwrap();
        turn.lock().unwrap();
        let address = unused_address();
        // Most clusters from the time of Kafka 3 name their controllers in the settings.
        let quorum = match release.has_features_of(4, 0) {
            true => format!("controller.quorum.bootstrap.servers={address}"),
            false => format!("controller.quorum.voters={CONTROLLER}@{address}"),
        };
        let settings = [&SETTINGS[..], &MORE_SETTINGS].concat();
        let controller = KafkaNode::controller(&release, CONTROLLER, &address, &quorum, &settings);
        let ours = (kafkas + 1..=last).map(|id| join(&joining(id, &quorum, &settings)));
        let start = |id| KafkaNode::broker_of(&release, CLUSTER, id, &quorum, &settings);
        let kafkas: Vec<KafkaNode> = (1..=kafkas).map(start).collect();
        kafkas.iter().for_each(KafkaNode::await_port);
        let nodes = Nodes::of(kafkas.iter().map(KafkaNode::as_broker).chain(ours).collect());
        Cluster { release, controller, kafkas, nodes, _turn: turn }
    }

    /// Stops the broker of Apache Kafka with this id, and continues as that broker with Ottla.
    fn replace(&mut self, id: i32) {
        let kafka = &mut self.kafkas[id as usize - 1];
        kafka.stop();
        self.nodes.put(id, kafka.continue_as_ottla());
    }

    /// Stops the broker of Ottla with this id, and continues with Apache Kafka.
    fn take_back(&mut self, id: i32) {
        assert!(self.nodes.node_mut(id).stop().success());
        let kafka = &mut self.kafkas[id as usize - 1];
        // Kafka may have left records that its successor as the leader never got. It doesn't start with this directory.
        let quarantine = kafka.data_dir().join("quarantine");
        if quarantine.exists() {
            fs::remove_dir_all(quarantine).unwrap();
        }
        kafka.start_again();
        kafka.await_port();
        self.nodes.put(id, kafka.as_broker());
    }
}

impl Clients {
    /// Writes `records` old records, and starts the clients. `foreign` names the libraries of further producers.
    fn start(Cluster { release, nodes, .. }: &Cluster, records: usize, foreign: &[Client]) -> Clients {
        let members = if release.has_features_of(4, 0) { MemberKind::consumer } else { MemberKind::classic };
        let archive = nodes.create("archive", &["--partitions", "6"]);
        produce(nodes.running(), &archive, 0..records);
        let partitions = PARTITIONS.to_string();
        let transactions = nodes.create("transactions", &["--partitions", &partitions]);
        let compacted = [
            "--config",
            "cleanup.policy=compact",
            "--config",
            "segment.ms=1000",
            "--config",
            "min.cleanable.dirty.ratio=0.01",
        ];
        let rows = nodes.create("rows", &[&["--partitions", "1"], &compacted[..]].concat());
        Clients {
            archive: (archive, records),
            load: Load::start(nodes, foreign, members(Client::FranzGo, "sticky")),
            transactions: (transactions.clone(), write_transactions(nodes.addresses(), transactions)),
            rows: (rows.clone(), write_rows(nodes.addresses(), rows)),
            queue: release.has_features_of(4, 2).then(|| work_off_queue(nodes)),
        }
    }

    /// Returns the topics that the clients use, with those of the coordinators.
    fn topics(&self) -> Vec<&str> {
        let own = [self.load.topic(), &self.archive.0, &self.transactions.0, &self.rows.0];
        let of_queue = self.queue.iter().flat_map(|(topic, _)| [topic, SHARE_STATE]);
        own.into_iter().chain(INTERNAL).chain(of_queue).collect()
    }

    /// Waits until all replicas are in sync and each client has done more work.
    #[track_caller]
    fn go_on(&self, nodes: &Nodes) {
        for topic in self.topics() {
            nodes.until_in_sync(topic);
        }
        self.load.await_progress();
        self.transactions.1.await_progress();
        self.rows.1.await_progress();
        self.queue.iter().for_each(|(_, worker)| worker.await_progress());
    }

    /// Ends the clients, and checks that nothing is lost or doubled.
    fn end(self, nodes: &Nodes) {
        let addresses = nodes.addresses();
        let (committed, last_rows) = (self.transactions.1.end(), self.rows.1.end());
        assert_committed(&addresses, &self.transactions.0, &committed);
        assert_eq!(rows(&addresses, &self.rows.0).1, last_rows);
        assert_eq!(lines_in(nodes.running(), &self.archive.0), self.archive.1);
        if let Some((_, worker)) = self.queue {
            assert!(worker.end() > 0, "no acceptance was confirmed");
        }
        self.load.end(nodes, "replacing-kafka");
    }
}

/// Returns the bytes of all logs of a topic in a data directory, by partition.
fn logs(data: &Path, topic: &str) -> Vec<Vec<u8>> {
    (0..6).map(|partition| log_bytes(&data.join(format!("{topic}-{partition}")))).collect()
}

/// `OTTLA_RECORDS` sets the number of records that the cluster has before.
#[test(slow, needs_tools)]
fn apache_kafkas_brokers_and_controllers_are_replaced_one_by_one() {
    let records = std::env::var("OTTLA_RECORDS").map_or(20_000, |count| count.parse().unwrap());
    let mut cluster = Cluster::start(KafkaRelease::chosen(), KAFKAS.len() as i64, NEW_NODE.into());
    let clients = Clients::start(&cluster, records, &[Client::Confluent]);
    clients.go_on(&cluster.nodes);
    eventually("Apache Kafka has compacted the topic", || {
        let (count, last) = rows(&cluster.nodes.addresses(), &clients.rows.0);
        last.values().max().is_some_and(|newest| count < newest / 2)
    });

    // The new broker leads every partition and coordinates all groups and transactions, and gives them back.
    move_replicas(&cluster.nodes, &clients.topics(), |_| vec![NEW_NODE, KAFKAS[0]]);
    elect_preferred(&cluster.nodes, &clients.topics());
    clients.go_on(&cluster.nodes);
    let back =
        |partition: &PartitionState| (0..3).map(|place| KAFKAS[(partition.index as usize + place) % 3]).collect();
    move_replicas(&cluster.nodes, &clients.topics(), back);
    elect_preferred(&cluster.nodes, &clients.topics());
    clients.go_on(&cluster.nodes);

    replace_brokers(&mut cluster, &clients);
    let _controller = replace_controller(&mut cluster, &clients);
    clients.end(&cluster.nodes);
}

#[test(slow, needs_tools)]
fn a_cluster_of_apache_kafka_3_9_is_replaced_and_gets_new_features() {
    let (cluster, _controller) = replace_small_cluster(KafkaRelease::of("3.9.1"));
    let broker = cluster.nodes.running();
    let off = ["group.version", "share.version", "streams.version", "transaction.version"];
    until(broker, &["cluster"], |shown| shown["features_to_raise"] == json!(off));
    cluster.nodes.ottla(&["cluster", "features", "raise"], "");
    until(broker, &["cluster", "features"], |shown| {
        ["metadata.version", "eligible.leader.replicas.version"].map(|name| level_of(shown, name)) == [33, 1]
    });
    let (_, worker) = work_off_queue(&cluster.nodes);
    worker.await_progress();
    worker.end();
}

#[test(slow, needs_tools)]
fn a_cluster_of_apache_kafka_4_4_is_replaced() {
    replace_small_cluster(KafkaRelease::of("4.4.0"));
}

/// Replaces a controller and one broker of `release`, beside two brokers of Ottla. Each is taken back once, and Kafka's
/// broker works under Ottla's controller. Returns the cluster, and the controller of Ottla that runs at the end.
fn replace_small_cluster(release: KafkaRelease) -> (Cluster, Broker) {
    let mut cluster = Cluster::start(release, 1, 3);
    let clients = Clients::start(&cluster, 1_000, &[]);
    clients.go_on(&cluster.nodes);
    split_roles_of_share_groups(&cluster.nodes, &clients);
    let lead_on_kafka = |nodes: &Nodes| {
        clients.go_on(nodes);
        lead(nodes, &clients.topics(), KAFKAS[0]);
        clients.go_on(nodes);
    };
    lead_on_kafka(&cluster.nodes);
    cluster.replace(KAFKAS[0]);
    clients.go_on(&cluster.nodes);
    // Kafka's coordinators load what those of Ottla have written.
    cluster.take_back(KAFKAS[0]);
    lead_on_kafka(&cluster.nodes);

    let controller = replace_controller(&mut cluster, &clients);
    if !cluster.release.has_features_of(4, 4) {
        let raise = run(&mut ottla(cluster.nodes.running(), &["cluster", "features", "raise", "share.version=2"]), b"");
        let reason = String::from_utf8(raise.stderr).unwrap();
        assert!(!raise.status.success() && reason.contains("Broker 1 "), "{reason}");
    }
    // Kafka's broker reads the registration of a broker of Ottla, and the elections that follow it.
    assert!(cluster.nodes.node_mut(3).stop().success());
    cluster.nodes.node_mut(3).start_again_there();
    clients.go_on(&cluster.nodes);
    cluster.replace(KAFKAS[0]);
    clients.go_on(&cluster.nodes);
    clients.end(&cluster.nodes);
    (cluster, controller)
}

/// Puts the share coordinators on Kafka's broker and the other two roles on one of Ottla, and then the other way round.
/// Each kind of broker thus sends the requests for the state of share partitions to the other one.
fn split_roles_of_share_groups(nodes: &Nodes, clients: &Clients) {
    let Some((queue, worker)) = &clients.queue else { return };
    let second = nodes.create("second-queue", &["--partitions", &PARTITIONS.to_string()]);
    for (of_state, of_others) in [(KAFKAS[0], 2), (2, KAFKAS[0])] {
        lead(nodes, &[SHARE_STATE], of_state);
        lead(nodes, &[INTERNAL[0], queue, &second], of_others);
        worker.await_progress();
        // Only for a new group does its coordinator send such a request.
        let new = work_in_new_group(nodes, second.clone());
        new.await_progress();
        new.end();
    }
}

/// Replaces each broker. The first one becomes a broker of Apache Kafka once more in between.
fn replace_brokers(cluster: &mut Cluster, clients: &Clients) {
    // This topic has its only replica on the first broker, and its transaction stays open meanwhile.
    let held = cluster.nodes.create("held", &["--partitions", "1"]);
    move_replicas(&cluster.nodes, &[&*held], |_| vec![KAFKAS[0]]);
    let open = open_transaction(cluster.nodes.addresses(), held.clone());
    let archived = logs(&cluster.kafkas[0].data_dir(), &clients.archive.0);

    cluster.replace(KAFKAS[0]);
    clients.go_on(&cluster.nodes);
    cluster.take_back(KAFKAS[0]);
    clients.go_on(&cluster.nodes);
    refuses_without_the_option(&mut cluster.kafkas[0]);
    cluster.nodes.put(KAFKAS[0], cluster.kafkas[0].continue_as_ottla());
    clients.go_on(&cluster.nodes);
    open.commit();
    assert_eq!(committed_values(&cluster.nodes.addresses(), &held), HELD);
    assert!(logs(&cluster.kafkas[0].data_dir(), &clients.archive.0) == archived, "old records have changed");

    for id in &KAFKAS[1..] {
        cluster.replace(*id);
        clients.go_on(&cluster.nodes);
    }
}

/// Stops a broker of Apache Kafka that was one of Ottla before. Without the option, Ottla doesn't take the directory
/// again.
fn refuses_without_the_option(kafka: &mut KafkaNode) {
    kafka.stop();
    let Output { status, stderr, .. } = run(&mut serve(&kafka.data_dir(), &["--listen", "127.0.0.1:0"]), b"");
    let reason = String::from_utf8(stderr).unwrap();
    assert!(!status.success() && reason.contains("--replace-kafka"), "{reason}");
}

/// Replaces the controller, returns to that of Apache Kafka, and replaces it again. Each keeps the decisions of the
/// others. Returns the Ottla controller that runs at the end.
fn replace_controller(cluster: &mut Cluster, clients: &Clients) -> Broker {
    let decide = |cluster: &Cluster| {
        clients.load.await_progress();
        let is_ready = |shown: &Value| shown["controller"] == CONTROLLER && shown["down"] == json!([]);
        until(cluster.nodes.running(), &["cluster"], is_ready);
        cluster.nodes.create("decided", &[])
    };
    cluster.controller.stop();
    let mut ours = cluster.controller.continue_as_ottla();
    let first = decide(cluster);
    assert!(ours.stop().success());
    cluster.controller.start_again();
    cluster.controller.await_port();
    let second = decide(cluster);
    cluster.controller.stop();
    let data = cluster.controller.data_dir();
    fs::rename(data.join("cluster-metadata"), data.join("outdated")).unwrap();
    let ours = cluster.controller.continue_as_ottla();
    let third = decide(cluster);
    for topic in [first, second, third] {
        cluster.nodes.until_in_sync(&topic);
    }
    clients.go_on(&cluster.nodes);
    ours
}

//! A campaign of faults: they strike one node after the other, while clients of several libraries write and read, and
//! partitions move from node to node.
//!
//! The campaign goes through clusters, each with its own seed. The faults of a cluster come in an order that the seed
//! decides.
//!
//! - `OTTLA_CRASH_CYCLES` sets the number of faults. By default one cluster meets each fault once.
//! - `OTTLA_SEED` repeats the choices of a run.
//! - `OTTLA_NODES` sets the number of nodes. With three of them no partitions move, because each node has them all.
//! - `OTTLA_RIVAL=kafka` starts nodes of Apache Kafka instead of Ottla's.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use harness::calls::topic_name;
use harness::campaign::{cycles, percentile, seed};
use harness::connection::error_name;
use kafka_protocol::messages::AlterPartitionReassignmentsRequest;
use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use testkit::Random;

use super::Nodes;
use super::faults::Fault;
use super::load::Load;
use super::machines::{BrokerSoftware, Machines};
use super::network::Network;
use crate::foreign_clients::clients::Client;
use crate::foreign_clients::members::MemberKind;

/// The number of nodes in CI: one more than each partition has replicas, so that partitions can move.
const NODES: i32 = 4;
/// The number of replicas of each partition.
const REPLICAS: usize = 3;
/// The libraries that write, beside Ottla's own.
const PRODUCERS: [Client; 3] = [Client::Java, Client::Confluent, Client::FranzGo];
/// The members of the groups that read. Each cluster has one of these groups.
const GROUPS: [MemberKind; 3] = [
    MemberKind::classic(Client::FranzGo, "cooperative-sticky"),
    MemberKind::classic(Client::Confluent, "range"),
    MemberKind::consumer(Client::Java, "uniform"),
];

#[derive(Default)]
struct Report {
    acknowledged: u64,
    /// The longest time in milliseconds that a producer had to wait in each round, by fault.
    waits: BTreeMap<Fault, Vec<u64>>,
}

#[test(long, needs_root, needs_tools)]
fn no_record_is_lost_whatever_fails() {
    let count = std::env::var("OTTLA_NODES").map_or(NODES, |count| count.parse().expect("OTTLA_NODES is a number"));
    let software = match std::env::var("OTTLA_RIVAL").as_deref() {
        Ok("kafka") => BrokerSoftware::Kafka,
        Ok(other) => panic!("OTTLA_RIVAL is {other}, but only kafka is known"),
        Err(_) => BrokerSoftware::Ottla,
    };
    Network::run(count as usize, |network| {
        let (mut seed, mut left, mut report) = (seed("cluster-faults"), cycles(Fault::ALL.len()), Report::default());
        while left > 0 {
            let rounds = left.min(Fault::ALL.len());
            eprintln!("{rounds} faults for {count} nodes of {software:?}, with seed {seed}");
            let machines = Machines::start(network, software, count);
            meet_faults(machines, Random::new(seed), rounds, &mut report);
            (left, seed) = (left - rounds, seed + 1);
            eprintln!("{report}");
        }
    });
}

/// Lets faults strike the nodes of a new cluster, and checks in the end that no record was lost, doubled or moved.
fn meet_faults(mut machines: Machines<'_>, mut random: Random, rounds: usize, report: &mut Report) {
    let mut faults = Fault::ALL.to_vec();
    let load = Load::start(&machines.nodes, &PRODUCERS, GROUPS[random.index(GROUPS.len())]);
    load.await_progress();
    let count = machines.nodes.others(0).len();
    for _ in 0..rounds {
        let fault = faults.swap_remove(random.index(faults.len()));
        let any = |random: &mut Random| 1 + random.below(count as u64) as i32;
        let id = any(&mut random);
        let spared = (count > REPLICAS).then_some(any(&mut random));
        eprintln!("{fault:?} strikes node {id} while partitions leave {spared:?}");
        load.take_longest_wait();
        if let Some(spared) = spared {
            move_away(&machines.nodes, load.topic(), spared);
        }
        fault.strike(&mut machines, id, &load);
        load.await_progress();
        if let Some(spared) = spared {
            machines.nodes.until(load.topic(), "all partitions have moved", |all| {
                all.iter().all(|state| state.replicas.len() == REPLICAS && !state.replicas.contains(&spared))
            });
        }
        load.until_in_sync(&machines.nodes);
        report.waits.entry(fault).or_default().push(load.take_longest_wait().as_millis() as u64);
    }
    report.acknowledged += load.end(&machines.nodes, "cluster-faults").counts.acked;
}

/// Begins to move all partitions of a topic to nodes other than `spared`.
fn move_away(nodes: &Nodes, topic: &str, spared: i32) {
    let targets = nodes.others(spared);
    let partition = |index: i32| {
        let mut replicas = targets.clone();
        replicas.rotate_left(index as usize % targets.len());
        let replicas = replicas.into_iter().take(REPLICAS).map(Into::into).collect();
        ReassignablePartition::default().with_partition_index(index).with_replicas(Some(replicas))
    };
    let count = nodes.partitions(topic).len() as i32;
    let topic = ReassignableTopic::default().with_name(topic_name(topic));
    let topics = vec![topic.with_partitions((0..count).map(partition).collect())];
    let request = AlterPartitionReassignmentsRequest::default().with_topics(topics).with_timeout_ms(30_000);
    let response = nodes.connection().call(0, &request);
    for partition in &response.responses[0].partitions {
        assert_eq!(error_name(partition.error_code), "None", "{:?}", partition.error_message);
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rounds: usize = self.waits.values().map(Vec::len).sum();
        writeln!(f, "{rounds} faults, {} records acknowledged, none lost or doubled", self.acknowledged)?;
        for (fault, waits) in &self.waits {
            let (mut waits, count) = (waits.clone(), waits.len());
            let (median, longest) = (percentile(&mut waits, 50), percentile(&mut waits, 100));
            let [median, longest] = [median, longest].map(Duration::from_millis);
            writeln!(
                f,
                "{count:4} x {:18} a producer waited for {median:?}, at most {longest:?}",
                format!("{fault:?}")
            )?;
        }
        Ok(())
    }
}

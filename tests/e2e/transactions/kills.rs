//! Tests in which `kill -9` ends nodes, leaders, coordinators and clients while records are processed in transactions.
//! `OTTLA_CRASH_CYCLES` sets the number of kills, and `OTTLA_SEED` repeats the choices of a run.

use harness::Broker;
use harness::campaign::{cycles, seed};
use testkit::Random;

use super::processing::{LIBRARY, LIBRDKAFKA, Load, coordinator};
use crate::replication::Nodes;

/// The numbers of kills in CI, 50 together.
const ON_ONE_NODE: usize = 30;
const ON_THREE_NODES: usize = 20;

#[test(long, needs_tools)]
fn records_are_processed_once_while_one_node_and_its_clients_are_killed() {
    let settings = ["--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=3"];
    let more = ["--set", "transaction.state.log.num.partitions=3"];
    let broker = Broker::own(&[&settings[..], &more].concat());
    kill(Nodes::of(vec![broker]), "transactions-one", ON_ONE_NODE);
}

#[test(long, needs_tools)]
fn records_are_processed_once_while_leaders_coordinators_and_clients_are_killed() {
    let nodes = Nodes::start(3);
    kill(nodes, "transactions-three", ON_THREE_NODES);
}

/// A process that is killed.
#[derive(Clone, Copy, Debug)]
enum Victim {
    Library,
    Librdkafka,
    /// The leader of an output partition.
    Leader,
    /// The coordinator of a processor's transactions.
    Coordinator,
    /// The coordinator of a processor's group, whose offsets belong to the transactions.
    GroupCoordinator,
}

fn kill(mut nodes: Nodes, name: &str, in_full: usize) {
    use Victim::{Coordinator, GroupCoordinator, Leader, Library, Librdkafka};
    let seed = seed(name);
    let mut random = Random::new(seed);
    let mut load = Load::start(&nodes, seed);
    load.await_progress();
    let (kills, has_others) = (cycles(in_full), nodes.others(1).len() > 1);
    for round in 0..kills {
        let victim = [Library, Librdkafka, Leader, Coordinator, GroupCoordinator][random.below(5) as usize];
        let processor = [LIBRARY, LIBRDKAFKA][random.below(2) as usize];
        let node = match victim {
            Library => {
                load.kill_library();
                None
            }
            Librdkafka => {
                load.kill_librdkafka();
                None
            }
            Leader => Some(nodes.until(load.outputs(), "there is a leader", |all| all[0].leader >= 0)[0].leader),
            Coordinator => Some(coordinator(&nodes, 1, processor).0),
            GroupCoordinator => Some(coordinator(&nodes, 0, processor).0),
        };
        // Others take over if the node stays away, and only then.
        let stays_away = has_others && random.below(2) == 0;
        eprintln!("{name}, kill {round}: {victim:?}, node {node:?}, stays away: {stays_away}");
        if let Some(id) = node {
            nodes.node_mut(id).kill();
            if stays_away {
                load.await_progress();
            }
            nodes.node_mut(id).start_again_there();
        }
        load.note_kill();
        load.await_progress();
    }
    let committed = load.end(&nodes, name);
    eprintln!("{name}: {kills} kills, {committed} transactions committed");
}

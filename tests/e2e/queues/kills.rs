//! A campaign in which `kill -9` ends leaders and coordinators of a share group on three nodes, while its workers die
//! too. `OTTLA_CRASH_CYCLES` sets the number of killed nodes, and `OTTLA_SEED` repeats the choices of a run.

mod final_reads;
mod library_worker;
mod load;
mod producers;
mod queue;
mod share_session;
mod worker;

use harness::campaign::{cycles, expect_valid, seed};
use harness::connection::error_name;
use kafka_protocol::messages::FindCoordinatorRequest;
use kafka_protocol::protocol::StrBytes;
use testkit::Random;
use verdict::Options;

use crate::replication::Nodes;
use crate::transactions::processing::coordinator;
use load::Load;
use queue::{GROUP, Queue, QueuePartition};

const NAME: &str = "share-groups";
/// The number of kills in a full campaign: each role once for a moment, and once until another node has taken over.
const KILLS: usize = 6;

/// The settings with which locks, sessions, segments and the state's snapshots turn over within seconds.
const SETTINGS: [&str; 13] = [
    "group.share.min.record.lock.duration.ms=1000",
    "group.share.min.heartbeat.interval.ms=500",
    "group.share.heartbeat.interval.ms=500",
    "group.share.min.session.timeout.ms=3000",
    "group.share.session.timeout.ms=3000",
    "group.share.assignment.interval.ms=0",
    "group.share.max.size=1000",
    "share.coordinator.state.topic.num.partitions=3",
    "share.coordinator.snapshot.update.records.per.snapshot=20",
    "share.coordinator.state.topic.prune.interval.ms=500",
    "log.cleaner.backoff.ms=100",
    "log.initial.task.delay.ms=0",
    "log.retention.check.interval.ms=200",
];

/// The role for which a node is killed.
#[derive(Clone, Copy, Debug)]
enum Victim {
    Leader,
    GroupCoordinator,
    ShareCoordinator,
}

#[test(long)]
fn each_record_is_accepted_or_a_dead_letter_while_workers_leaders_and_coordinators_are_killed() {
    let seed = seed(NAME);
    let mut random = Random::new(seed);
    let options: Vec<&str> = SETTINGS.iter().flat_map(|setting| ["--set", setting]).collect();
    let mut nodes = Nodes::start_with(3, &options);
    let ledgers = tempfile::tempdir().unwrap();
    let mut load = Load::start(Queue::create(&nodes), ledgers.path(), seed);
    load.await_progress();
    for round in 0..cycles(KILLS) {
        let victim = [Victim::Leader, Victim::GroupCoordinator, Victim::ShareCoordinator][round % 3];
        let partitions = &load.queue().partitions;
        let id = node_of(&nodes, victim, &partitions[random.index(partitions.len())]);
        let stays_away = round % 2 == 0;
        eprintln!("{NAME}, kill {round}: {victim:?}, node {id}, stays away: {stays_away}");
        nodes.node_mut(id).kill();
        load.note_kill();
        if stays_away {
            load.await_progress();
        }
        nodes.node_mut(id).start_again_there();
        load.await_progress();
    }
    load.end(&nodes);
    let counts = expect_valid(NAME, ledgers.path(), &Options { retention: true, ..Options::default() }).counts;
    let has_all = counts.accepted > 0 && counts.dead_letters > 0 && counts.committed > 0;
    assert!(has_all && counts.transactions > counts.committed, "the load lacked a kind of records: {counts:?}");
}

/// Returns the id of the node that has a role for `partition`.
fn node_of(nodes: &Nodes, victim: Victim, partition: &QueuePartition) -> i32 {
    match victim {
        Victim::Leader => partition.leader(nodes),
        Victim::GroupCoordinator => coordinator(nodes, 0, GROUP).0,
        Victim::ShareCoordinator => {
            let keys = vec![StrBytes::from_string(partition.state_key())];
            let request = FindCoordinatorRequest::default().with_key_type(2).with_coordinator_keys(keys);
            testkit::wait_for_ok(|| {
                let found = nodes.connection().call(6, &request).coordinators.remove(0);
                if found.error_code == 0 { Ok(*found.node_id) } else { Err(error_name(found.error_code)) }
            })
        }
    }
}

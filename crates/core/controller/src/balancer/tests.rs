//! The balancer of a cluster whose replicas catch up when a test says so. The simulator tests it under faults.

use metadata::balance::{DiskSpace, marks, settings};
use metadata::decide::{ReassignReplicas, Reassignment};
use metadata::features::{OLDEST_OTTLA_LEVEL, OTTLA_FEATURE};
use metadata::records::{
    ConfigRecord, FeatureRange, PartitionChangeRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord,
};
use metadata::{Batch, ConfigResource, MetadataOp};
use record::{Offset, PartitionIndex, Uuid};

use super::*;

const TOPIC: Uuid = Uuid([7; 16]);
const GIB: u64 = 1 << 30;

struct Fixture {
    image: Image,
    balancer: Balancer,
    now: Duration,
    /// `true` while new replicas catch up within a second.
    copies: bool,
    /// The share of each disk that is in use, in percent.
    used: u64,
    /// The percentage points by which the disk of node 1 is fuller than the others.
    ballast: u64,
}

impl Fixture {
    /// Returns a new cluster of the nodes 1 and 2, which both have all six partitions of a topic. Node 1 leads them.
    fn new() -> Fixture {
        let (image, balancer) = (Image::new(Uuid([1; 16])), Balancer::default());
        let mut fixture = Fixture { image, balancer, now: Duration::ZERO, copies: true, used: 10, ballast: 0 };
        fixture.apply(vec![marks::bootstrap_record()]);
        (1..=2).for_each(|id| fixture.register(id, false));
        let (replicas, leader) = (vec![BrokerId(1), BrokerId(2)], BrokerId(1));
        let first = PartitionRecord { topic_id: TOPIC, isr: replicas.clone(), replicas, leader, ..Default::default() };
        let partition = |index| PartitionRecord { partition_id: PartitionIndex(index), ..first.clone() }.into();
        fixture.apply(vec![TopicRecord { name: "t".into(), topic_id: TOPIC }.into()]);
        fixture.apply((0..6).map(partition).collect());
        fixture
    }

    fn apply(&mut self, records: Vec<Record>) {
        if !records.is_empty() {
            let LogEnd { offset: base_offset, epoch } = self.image.end();
            self.image = self.image.after(&Batch { base_offset, epoch, timestamp_ms: 0, records }).unwrap().unwrap();
        }
    }

    fn register(&mut self, id: i32, fenced: bool) {
        self.register_with_level(id, fenced, OLDEST_OTTLA_LEVEL);
    }

    fn register_with_level(&mut self, id: i32, fenced: bool, max_supported_version: i16) {
        let (broker_id, broker_epoch) = (BrokerId(id), self.image.end().offset.0);
        let features =
            vec![FeatureRange { name: OTTLA_FEATURE.into(), min_supported_version: 0, max_supported_version }];
        let record = RegisterBrokerRecord { broker_id, broker_epoch, fenced, features, ..Default::default() };
        self.apply([vec![record.into()], self.balancer.with_registration(&self.image, broker_id)].concat());
    }

    fn set(&mut self, key: &str, value: &str) {
        self.apply(vec![ConfigRecord::new(&ConfigResource::DefaultBroker, key, Some(value.into())).into()]);
    }

    fn command(&mut self, command: BalancerCommand) {
        let records = self.balancer.command(&self.image, command).unwrap();
        self.apply(records);
    }

    /// Reassigns a partition as a user does.
    fn reassign(&mut self, index: i32, replicas: [i32; 2]) {
        let replicas = Some(replicas.map(BrokerId).into());
        let partitions = vec![Reassignment { topic: "t".into(), index: PartitionIndex(index), replicas }];
        let intent = MetadataOp::ReassignReplicas(ReassignReplicas {
            partitions,
            may_change_factor: false,
            chooses_factor: false,
        });
        self.apply(metadata::decide(&self.image, &Default::default(), &intent).unwrap().records);
    }

    fn run(&mut self, seconds: u32) {
        for _ in 0..seconds {
            self.now += PAUSE;
            self.finish_moves();
            self.report();
            let records = self.balancer.tick(&self.image, &[], self.now);
            self.apply(records);
        }
    }

    fn finish_moves(&mut self) {
        let moving = self.image.topic("t").unwrap().partitions().filter(|(_, of)| of.is_reassigning() && self.copies);
        let finished = moving.map(|(partition_id, of)| {
            let replicas: Vec<_> =
                of.replicas.iter().filter(|id| !of.removing_replicas().contains(id)).copied().collect();
            Record::from(PartitionChangeRecord {
                topic_id: TOPIC,
                partition_id,
                leader: replicas[0],
                isr: Some(replicas.clone()),
                replicas: Some(replicas),
                adding_replicas: Some(Vec::new()),
                removing_replicas: Some(Vec::new()),
                ..Default::default()
            })
        });
        self.apply(finished.collect());
    }

    fn report(&mut self) {
        for broker in self.image.brokers().filter(|broker| !broker.fenced) {
            let log = |(index, of): (PartitionIndex, &Partition)| {
                ((TOPIC, index), LogSize { bytes: GIB, end: Offset(if of.isr.contains(&broker.id) { 100 } else { 0 }) })
            };
            let used = self.used + if broker.id == BrokerId(1) { self.ballast } else { 0 };
            let report = SizeReport {
                broker: broker.id,
                epoch: broker.epoch,
                metadata_offset: self.image.end().offset,
                disk: Some(DiskSpace { total_bytes: 100 * GIB, usable_bytes: (100 - used) * GIB }),
                logs: self.image.topic("t").unwrap().partitions().map(log).collect(),
            };
            self.balancer.take_report(&self.image, report);
        }
    }

    /// Returns the numbers of replicas and of leaders on each broker.
    fn counts(&self) -> Vec<(usize, usize)> {
        let count = |has: &dyn Fn(&Partition) -> bool| partitions(&self.image).filter(|of| has(of)).count();
        let of = |id| (count(&|of| of.replicas.contains(&id)), count(&|of| of.leader == Some(id)));
        self.image.brokers().map(|broker| of(broker.id)).collect()
    }

    fn replicas(&self) -> Vec<Vec<BrokerId>> {
        partitions(&self.image).map(|partition| partition.replicas.to_vec()).collect()
    }

    fn state(&self) -> String {
        let status = self.balancer.status(&self.image);
        format!("{} {}: {}", status.summary.state.name(), status.moves.len(), status.reason)
    }

    /// Checks that the balancer writes nothing for three of its intervals.
    fn assert_quiet(&mut self) {
        let end = self.image.end();
        self.run(180);
        assert_eq!(self.image.end(), end, "{}", self.state());
    }
}

#[test]
fn a_node_that_joins_gets_its_share_and_then_nothing_is_left_behind() {
    let mut fixture = Fixture::new();
    fixture.register(2, false);
    fixture.assert_quiet();
    fixture.register(3, false);
    assert_eq!(fixture.state(), "moving 0: the next moves are being planned");
    fixture.run(9);
    assert!(fixture.state().starts_with("paused 0: the nodes or the active controller have changed"));
    fixture.run(15);
    assert_eq!((fixture.counts(), fixture.state()), (vec![(4, 2); 3], "idle 0: ".to_owned()));
    assert_eq!(BalancerMarks::read(&fixture.image), BalancerMarks::default());
    fixture.assert_quiet();
}

#[test]
fn nothing_moves_while_a_node_is_down_or_runs_kafka_or_a_topic_is_excluded() {
    let mut fixture = Fixture::new();
    let before = fixture.replicas();
    fixture.register(3, true);
    fixture.assert_quiet();
    assert_eq!(fixture.state(), "paused 0: node 3 is down");
    fixture.register_with_level(3, false, 0);
    fixture.assert_quiet();
    assert!(fixture.state().starts_with("paused 0: node 3 runs Apache Kafka"));
    assert!(fixture.balancer.command(&fixture.image, BalancerCommand::Drain(BrokerId(1))).is_err());
    fixture.register(3, false);
    let isr = |isr| PartitionChangeRecord { topic_id: TOPIC, isr: Some(isr), ..Default::default() }.into();
    fixture.apply(vec![isr(vec![BrokerId(1)])]);
    fixture.assert_quiet();
    assert_eq!(fixture.state(), "paused 0: t-0 has replicas that are not in sync");
    fixture.set(settings::EXCLUDED_TOPICS, "t*");
    fixture.apply(vec![isr(before[0].clone())]);
    fixture.run(5);
    assert_eq!((fixture.replicas(), fixture.state()), (before, "idle 0: ".to_owned()));
}

#[test]
fn a_full_node_gets_its_share_when_it_has_room() {
    let mut fixture = Fixture::new();
    fixture.used = 80;
    fixture.register(3, false);
    fixture.run(20);
    let stuck = "stuck 0: node 3 has no space for its share of replicas: its disk is 80 % full";
    assert_eq!(fixture.state(), stuck);
    fixture.assert_quiet();

    // Meanwhile a user's choice of preferred leaders stays, also under a new controller.
    let chosen = vec![vec![BrokerId(1), BrokerId(2)]; 6];
    (0..6).for_each(|index| fixture.reassign(index, [1, 2]));
    fixture.run(75);
    fixture.balancer.begin(fixture.now);
    fixture.run(75);
    assert_eq!((fixture.replicas(), &*fixture.state()), (chosen, stuck));

    fixture.used = 10;
    fixture.run(75);
    assert_eq!(fixture.counts(), [(4, 2); 3]);
    assert_eq!(BalancerMarks::read(&fixture.image), BalancerMarks::default());
}

#[test]
fn the_relief_of_a_disk_waits_until_the_files_of_moved_replicas_are_deleted() {
    let mut fixture = Fixture::new();
    fixture.ballast = 77;
    fixture.set(settings::INTERVAL, "1000");
    fixture.register(3, false);
    // The reports show the disk as full as before, as they do until the files are deleted.
    fixture.run(73);
    assert_eq!(fixture.counts()[0].0, 4);
    assert_eq!(fixture.state(), "paused 0: the files of moved replicas are being deleted");
    fixture.ballast = 75;
    fixture.run(20);
    assert_eq!(fixture.counts(), [(4, 2); 3]);
}

#[test]
fn a_balancer_that_was_switched_off_is_idle_at_once() {
    let mut fixture = Fixture::new();
    fixture.register(3, false);
    fixture.set(settings::MODE, "off");
    assert_eq!(fixture.state(), "idle 0: ");
}

#[test]
fn a_new_controller_cancels_a_stalled_move_and_tries_again_later() {
    let mut fixture = Fixture::new();
    fixture.copies = false;
    fixture.register(3, false);
    fixture.run(20);
    fixture.balancer.begin(fixture.now);
    fixture.run(590);
    assert_eq!(fixture.state(), "moving 2: ");
    let stalled = BalancerMarks::read(&fixture.image).moves;
    fixture.run(20);
    let topic = fixture.image.topic("t").unwrap();
    assert!(stalled.keys().all(|(_, index)| *topic.partition(*index).unwrap().replicas == [BrokerId(1), BrokerId(2)]));
    fixture.copies = true;
    fixture.run(620);
    assert_eq!(fixture.counts(), [(4, 2); 3]);
}

#[test]
fn a_drain_that_stalls_says_why() {
    let mut fixture = Fixture::new();
    let before = fixture.replicas();
    fixture.set(settings::MODE, "off");
    fixture.set(settings::MOVES_PER_NODE, "6");
    fixture.register(3, false);
    fixture.copies = false;
    fixture.command(BalancerCommand::Drain(BrokerId(1)));
    fixture.run(610);
    let reason = "the move of t-0 to node 3 was cancelled, because its lag had not shrunk for 600s";
    assert_eq!((fixture.replicas(), fixture.state()), (before, format!("stuck 0: {reason}")));
}

#[test]
fn a_cancellation_restores_the_replicas_and_spares_other_reassignments() {
    let mut fixture = Fixture::new();
    fixture.copies = false;
    fixture.register(3, false);
    fixture.reassign(5, [1, 3]);
    let before = fixture.replicas();
    fixture.run(20);
    assert_eq!(fixture.state(), "moving 1: ");
    fixture.command(BalancerCommand::Cancel);
    fixture.balancer.begin(fixture.now);
    fixture.run(20);
    assert_eq!((fixture.replicas(), fixture.state()), (before, "paused 0: an operator has paused the balancer".into()));
    fixture.copies = true;
    fixture.command(BalancerCommand::Resume);
    fixture.run(10);
    assert_eq!(fixture.counts(), [(4, 2); 3]);
}

#[test]
fn a_node_that_is_down_is_emptied_by_a_drain_or_by_opt_in() {
    for drains in [true, false] {
        let mut fixture = Fixture::new();
        fixture.register(3, false);
        fixture.register(2, true);
        fixture.assert_quiet();
        match drains {
            true => fixture.command(BalancerCommand::Drain(BrokerId(2))),
            false => fixture.set(settings::REPLACE_AFTER, "100000"),
        }
        fixture.run(30);
        assert_eq!(fixture.counts().iter().map(|(replicas, _)| *replicas).collect::<Vec<_>>(), [6, 0, 6]);
        fixture.assert_quiet();
    }
}

#[test]
fn continuous_balancing_waits_after_a_restart() {
    let mut fixture = Fixture::new();
    fixture.set(settings::MODE, "continuous");
    fixture.run(200);
    fixture.register(2, false);
    fixture.assert_quiet();
    fixture.run(130);
    assert_eq!(fixture.counts(), [(6, 3); 2]);
    fixture.assert_quiet();
}

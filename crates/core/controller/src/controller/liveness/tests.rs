//! Controllers with brokers and probes in virtual time: who is replaced when, and who isn't.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use host::{Disk, SimDisk};
use metadata::Partition;
use metadata::decide::{CreateTopics, NewTopic, RegisterBroker, ReplicaAssignment, TopicDefaults};
use metadata::features::{OLDEST_OTTLA_LEVEL, OTTLA_FEATURE};
use metadata::records::FeatureRange;
use quorum::{MembershipChange, Quorum, QuorumBootstrapMode};
use record::{Offset, PartitionIndex, Uuid};

use super::*;
use crate::{
    ControllerRequestId, ControllerSettings, Heartbeat, HeartbeatReply, PROBE_INTERVAL, PartitionMaintenanceOptions,
};

const STEP: Duration = Duration::from_millis(10);
const VOTERS: [i32; 3] = [1, 2, 3];

/// Three controllers and some brokers, whose messages take one [`STEP`]. The brokers 1 to 3 share their processes with
/// the controllers.
struct Cluster {
    controllers: BTreeMap<i32, Controller>,
    brokers: Vec<i32>,
    /// The nodes that send and receive nothing.
    silent: BTreeSet<i32>,
    /// The nodes that answer probes, but whose controller does no work.
    stuck: BTreeSet<i32>,
    in_transit: Vec<RaftMessage>,
    now: CurrentTime,
}

impl Cluster {
    /// Starts a cluster with the brokers 1 to `count`. All but `plain` announce quick failover.
    fn start(count: i32, plain: Option<i32>, suspects_silent: bool) -> Cluster {
        let controllers = VOTERS.iter().map(|node| (*node, open(*node, suspects_silent))).collect();
        let (silent, stuck, in_transit, now) = Default::default();
        let mut cluster = Cluster { controllers, brokers: Vec::new(), silent, stuck, in_transit, now };
        for node in [2, 3] {
            let member = cluster.controllers[&node].quorum().member();
            cluster.ask(Request::Members(MembershipChange::AddLearner(member.clone())));
            cluster.ask(Request::Members(MembershipChange::AddVoter(member)));
        }
        for id in 1..=count {
            let cluster_id = cluster.active().quorum().image().cluster_id();
            cluster.ask(Request::Change(MetadataOp::RegisterBroker(registration(id, cluster_id, plain != Some(id)))));
            cluster.brokers.push(id);
        }
        cluster.run_for(4000);
        cluster
    }

    fn leader(&self) -> Option<i32> {
        let is_heard = |node: &i32| !self.silent.contains(node) && !self.stuck.contains(node);
        self.controllers.iter().find(|(node, one)| is_heard(node) && one.is_active()).map(|(node, _)| *node)
    }

    fn active(&mut self) -> &mut Controller {
        let leader = self.leader().expect("a controller is active");
        self.controllers.get_mut(&leader).unwrap()
    }

    fn ask(&mut self, request: Request) -> ControllerResponse {
        self.step();
        self.active().request(ControllerRequestId(1), request);
        let answer =
            (0..500).find_map(|_| self.step().into_iter().find(|(ticket, _)| *ticket == ControllerRequestId(1)));
        answer.expect("the controller answers").1.unwrap()
    }

    fn heartbeat(&mut self, id: i32) -> Heartbeat {
        let image = self.active().quorum().image();
        let (epoch, applied) = (image.broker(BrokerId(id)).unwrap().epoch, Offset(image.end().offset.0 - 1));
        Heartbeat { broker: BrokerId(id), epoch, applied, wants_fence: false, wants_shut_down: false }
    }

    fn step(&mut self) -> Vec<(ControllerRequestId, Result<ControllerResponse, RequestError>)> {
        self.now.monotonic += STEP;
        let (now, is_due) = (self.now, |every: u128| self.now.monotonic.as_millis().is_multiple_of(every));
        let (probes, beats) = (is_due(PROBE_INTERVAL.as_millis()), is_due(500) && self.leader().is_some());
        for id in self.brokers.clone() {
            if beats && !self.silent.contains(&id) {
                let heartbeat = self.heartbeat(id);
                self.active().request(ControllerRequestId(0), Request::Heartbeat(heartbeat));
            }
        }
        let (arrived, mut answers) = (std::mem::take(&mut self.in_transit), Vec::new());
        for (node, controller) in &mut self.controllers {
            if self.silent.contains(node) || self.stuck.contains(node) {
                continue;
            }
            for message in arrived.iter().filter(|message| message.to().node.0 == *node) {
                controller.receive(message.clone(), now).unwrap();
            }
            for target in controller.probe_targets().into_iter().filter(|_| probes) {
                let probe =
                    if self.silent.contains(&target.node.0) { ProbeResult::Unanswered } else { ProbeResult::Answered };
                controller.probed(target.node, probe, now);
            }
            controller.pass_time(now);
            let effects = controller.work(now).unwrap();
            for snapshot in effects.messages.iter().filter(|message| message.is_snapshot()) {
                controller.quorum_mut().report_snapshot(snapshot.to().into(), true);
            }
            self.in_transit.extend(effects.messages);
            answers.extend(effects.answers);
        }
        answers
    }

    fn run_for(&mut self, ms: u32) {
        (0..ms / 10).for_each(|_| drop(self.step()));
    }

    /// Returns the time in milliseconds until the state is reached.
    fn until(&mut self, is_reached: impl Fn(&mut Cluster) -> bool) -> u32 {
        let reached = (0..60_000).find(|_| {
            self.step();
            self.leader().is_some() && is_reached(self)
        });
        reached.expect("the state is reached") * 10
    }

    fn kill(&mut self, id: i32) {
        self.silent.insert(id);
        for (_, controller) in self.controllers.iter_mut().filter(|(node, _)| !self.silent.contains(node)) {
            controller.probed(BrokerId(id), ProbeResult::Refused, self.now);
        }
    }

    /// Creates the topic `t` with these replicas of its partitions.
    fn create(&mut self, partitions: &[&[i32]]) {
        self.ask(creation(partitions, false));
    }

    fn partition(&mut self, index: i32) -> Partition {
        self.active().quorum().image().topic("t").unwrap().partition(PartitionIndex(index)).unwrap().clone()
    }

    fn leads(&mut self, id: i32, index: i32) -> bool {
        self.partition(index).leader == Some(BrokerId(id))
    }

    fn is_fenced(&mut self, id: i32) -> bool {
        self.active().quorum().image().broker(BrokerId(id)).unwrap().fenced
    }

    /// Lets the node `id` run again, and has the leader of the first partition take it into the ISR.
    fn bring_back(&mut self, id: i32) {
        use metadata::decide::{AlterPartitions, ProposedIsrChange};
        self.silent.remove(&id);
        self.run_for(250);
        let partition = self.partition(0);
        let leader = self.heartbeat(partition.leader.unwrap().0);
        let wanted = ProposedIsrChange {
            topic_id: Uuid([9; 16]),
            index: PartitionIndex(0),
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: partition.replicas.iter().map(|id| (*id, -1)).collect(),
            leader_recovery_state: 0,
        };
        let intent = AlterPartitions { broker: leader.broker, broker_epoch: leader.epoch, partitions: vec![wanted] };
        self.ask(Request::Change(MetadataOp::AlterPartitions(intent)));
    }
}

fn open(node: i32, suspects_silent: bool) -> Controller {
    let (disk, data) = (Disk::sim(SimDisk::new()), Path::new("/data"));
    disk.create_dir_all(data).unwrap();
    let start = if node == 1 { QuorumBootstrapMode::Bootstrap } else { QuorumBootstrapMode::Join };
    let options = quorum::QuorumOptions { start, ..quorum::QuorumOptions::new(BrokerId(node), Vec::new()) };
    let quorum = Quorum::open(&disk, &data.join("cluster-metadata"), &options, || Uuid([node as u8; 16])).unwrap();
    let upkeep = PartitionMaintenanceOptions {
        suspects_silent,
        returns_leaders: true,
        ..PartitionMaintenanceOptions::default()
    };
    let options =
        ControllerSettings { session_timeout: Duration::from_secs(9), upkeep, ..ControllerSettings::default() };
    Controller::open(&disk, data, quorum, BrokerId(node), &options, CurrentTime::default()).unwrap()
}

fn registration(id: i32, cluster_id: Uuid, is_ottla: bool) -> RegisterBroker {
    let feature =
        |name: &str, max| FeatureRange { name: name.into(), min_supported_version: 0, max_supported_version: max };
    let mut features: Vec<_> =
        metadata::features::BOOTSTRAP_FEATURES.iter().map(|(name, max)| feature(name, *max)).collect();
    features.push(feature("eligible.leader.replicas.version", 1));
    features.extend(is_ottla.then(|| feature(OTTLA_FEATURE, OLDEST_OTTLA_LEVEL)));
    RegisterBroker {
        features,
        ..crate::tests::registration(id, cluster_id, (Uuid([id as u8; 16]), Uuid([100 + id as u8; 16])))
    }
}

fn creation(partitions: &[&[i32]], validate_only: bool) -> Request {
    let assignment = |(index, replicas): (i32, &&[i32])| ReplicaAssignment {
        index: PartitionIndex(index),
        replicas: replicas.iter().copied().map(BrokerId).collect(),
    };
    let topic = NewTopic {
        name: "t".to_owned(),
        id: Uuid([9; 16]),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..).zip(partitions).map(assignment).collect(),
        configs: Vec::new(),
    };
    let defaults = TopicDefaults { num_partitions: 1, replication_factor: 1, grows: false };
    let creation =
        CreateTopics { topics: vec![topic], validate_only, unfit: Vec::new(), defaults, check_configs: |_| Ok(()) };
    Request::Change(MetadataOp::CreateTopics(creation))
}

#[test]
fn a_dead_process_is_replaced_at_once_and_fenced_after_its_session() {
    for dead in [1, 2, 4] {
        let mut cluster = Cluster::start(4, None, true);
        cluster.create(&[&[dead, 3]]);
        cluster.kill(dead);
        let took = cluster.until(|cluster| cluster.leads(3, 0));
        assert!(took <= 200, "node {dead}: {took} ms");
        let took = cluster.until(|cluster| cluster.is_fenced(dead));
        assert!((8000..=9100).contains(&took), "node {dead}: {took} ms");
    }
}

#[test]
fn a_silent_machine_is_replaced_within_three_seconds_unless_a_session_is_set() {
    for (silent, suspects_silent, expected) in [(1, true, 1500..3000), (4, true, 1500..3000), (4, false, 8400..9100)] {
        let mut cluster = Cluster::start(4, None, suspects_silent);
        cluster.create(&[&[silent, 3]]);
        cluster.silent.insert(silent);
        let took = cluster.until(|cluster| cluster.leads(3, 0));
        // Raft's timeouts are random, and the votes may split.
        let has_split_votes = cluster.active().quorum().epoch().0 > 2;
        assert!(expected.contains(&took) || has_split_votes, "node {silent}: {took} ms");
    }
}

#[test]
fn a_broker_that_announces_nothing_keeps_its_whole_session() {
    let mut cluster = Cluster::start(4, Some(4), true);
    cluster.create(&[&[4, 3]]);
    cluster.kill(4);
    assert!(cluster.until(|cluster| cluster.leads(3, 0)) > 8400);
}

#[test]
fn many_silent_brokers_get_more_time() {
    let mut cluster = Cluster::start(5, None, true);
    cluster.create(&[&[4, 3]]);
    cluster.silent.extend([4, 5]);
    let took = cluster.until(|cluster| cluster.leads(3, 0));
    assert!((5500..6500).contains(&took), "{took} ms");
}

#[test]
fn a_new_partition_does_not_wait_for_a_suspect() {
    let mut cluster = Cluster::start(4, None, true);
    cluster.kill(4);
    cluster.create(&[&[4, 3]]);
    assert!(cluster.until(|cluster| cluster.leads(3, 0)) <= 100);
}

#[test]
fn a_heartbeat_ends_a_wrong_suspicion_but_gives_no_lease_before_the_broker_knows_its_loss() {
    let mut cluster = Cluster::start(4, None, true);
    cluster.create(&[&[4, 3]]);
    let unaware = cluster.heartbeat(4);
    cluster.kill(4);
    cluster.run_for(300);
    let reply = |is_caught_up| {
        ControllerResponse::Heartbeat(HeartbeatReply { is_caught_up, is_fenced: false, should_shut_down: false })
    };
    assert_eq!(cluster.ask(Request::Heartbeat(unaware)), reply(false));
    let aware = cluster.heartbeat(4);
    assert_eq!(cluster.ask(Request::Heartbeat(aware)), reply(true));
    cluster.run_for(4000);
    let image = cluster.active().quorum().image();
    assert_eq!(cluster.active().detector.suspects(&image), [], "its probes still fail, and no longer count");
}

#[test]
fn a_broker_that_fails_again_and_again_leads_later_each_time() {
    let mut cluster = Cluster::start(4, None, true);
    cluster.create(&[&[4, 3]]);
    for expected in [2, 10, 20] {
        cluster.kill(4);
        cluster.until(|cluster| cluster.leads(3, 0));
        // A return that ends at once belongs to the same failure.
        cluster.bring_back(4);
        cluster.kill(4);
        cluster.run_for(100);
        cluster.bring_back(4);
        let took = cluster.until(|cluster| cluster.leads(4, 0));
        assert!(took.abs_diff(expected * 1000) <= 1100, "{took} ms instead of {expected} s");
    }
}

#[test]
fn a_stall_of_the_controller_does_not_count_against_sessions() {
    let mut cluster = Cluster::start(4, None, true);
    cluster.now.monotonic += Duration::from_secs(20);
    let end = cluster.active().quorum().image().end();
    cluster.run_for(1000);
    assert_eq!(cluster.active().quorum().image().end(), end);
}

#[test]
fn a_busy_controller_stays_and_one_that_is_stuck_is_replaced() {
    let mut cluster = Cluster::start(3, None, true);
    let epoch = cluster.active().quorum().epoch();
    for stuck in [&[1][..], &[2, 3]] {
        cluster.stuck.extend(stuck);
        cluster.run_for(3000);
        cluster.stuck.clear();
        cluster.run_for(6000);
        assert_eq!(cluster.active().quorum().epoch(), epoch, "{stuck:?} were busy");
    }
    cluster.stuck.insert(1);
    assert!(cluster.until(|_| true) > 4000);
    cluster.run_for(1000);
    assert!(!cluster.is_fenced(1));
}

#[test]
fn a_controller_that_is_elected_again_gives_its_predecessor_a_fresh_session() {
    let mut cluster = Cluster::start(3, Some(1), true);
    cluster.active().quorum_mut().transfer_leader(BrokerId(2));
    cluster.run_for(20_000);
    cluster.active().quorum_mut().step_down();
    let end = cluster.controllers[&2].quorum().image().end();
    cluster.silent.insert(1);
    cluster.controllers.get_mut(&2).unwrap().quorum_mut().campaign().unwrap();
    cluster.run_for(1000);
    assert_eq!((cluster.leader(), cluster.active().quorum().image().end()), (Some(2), end));
}

#[test]
fn a_controller_without_a_majority_steps_down_at_once() {
    let mut cluster = Cluster::start(3, None, true);
    cluster.kill(2);
    assert_eq!(cluster.leader(), Some(1));
    cluster.kill(3);
    assert_eq!(cluster.leader(), None);
}

#[test]
fn heartbeats_overtake_clients_and_a_decision_that_is_being_committed() {
    let mut cluster = Cluster::start(4, None, true);
    let (heartbeat, now) = (cluster.heartbeat(4), cluster.now);
    let active = cluster.active();
    active.request(ControllerRequestId(1), creation(&[&[1]], true));
    active.request(ControllerRequestId(2), creation(&[&[1]], false));
    active.request(ControllerRequestId(3), Request::Heartbeat(heartbeat.clone()));
    let round = active.work_briefly(now, 0).unwrap().messages;
    // The messages with the creation get lost, so it is committed only after the leader has sent them again.
    assert!(!active.work(now).unwrap().messages.is_empty());
    active.request(ControllerRequestId(4), Request::Heartbeat(heartbeat));
    cluster.in_transit.extend(round);
    let answers = (0..20).flat_map(|_| cluster.step());
    assert_eq!(answers.map(|(ticket, _)| ticket.0).filter(|ticket| *ticket != 0).collect::<Vec<_>>(), [3, 1, 4, 2]);
}

#[test]
fn a_controller_that_was_frozen_and_replaced_gives_no_lease_and_no_other_answer() {
    let mut cluster = Cluster::start(3, None, true);
    cluster.create(&[&[1, 3]]);
    let heartbeat = Request::Heartbeat(cluster.heartbeat(1));
    // The responses to the round for this heartbeat arrive during the freeze, and are read after it.
    cluster.active().request(ControllerRequestId(0), heartbeat.clone());
    cluster.run_for(20);
    let unread = cluster.in_transit.clone();
    assert!(unread.iter().any(|message| message.to().node == BrokerId(1)));
    cluster.silent.insert(1);
    cluster.until(|cluster| cluster.leads(3, 0));

    let woken = cluster.controllers.get_mut(&1).unwrap();
    assert!(woken.is_active());
    woken.request(ControllerRequestId(1), heartbeat);
    woken.request(ControllerRequestId(2), creation(&[&[1]], true));
    cluster.in_transit.extend(unread);
    cluster.silent.clear();
    let answers: Vec<_> = (0..20).flat_map(|_| cluster.step()).filter(|(ticket, _)| ticket.0 != 0).collect();
    assert_eq!(answers, [1, 2].map(|ticket| (ControllerRequestId(ticket), Err(RequestError::NotController))));
}

#[test]
fn the_session_of_a_broker_counts_from_the_answer_that_slow_voters_have_delayed() {
    let mut cluster = Cluster::start(4, None, false);
    cluster.brokers.retain(|id| *id != 4);
    cluster.stuck.extend([2, 3]);
    let heartbeat = Request::Heartbeat(cluster.heartbeat(4));
    cluster.active().request(ControllerRequestId(1), heartbeat);
    assert!((0..200).flat_map(|_| cluster.step()).all(|(ticket, _)| ticket.0 != 1));
    cluster.stuck.clear();
    assert!((0..100).flat_map(|_| cluster.step()).any(|(ticket, answer)| ticket.0 == 1 && answer.is_ok()));
    let fenced_after = cluster.until(|cluster| cluster.is_fenced(4));
    assert!((8900..9200).contains(&fenced_after), "{fenced_after}");
}

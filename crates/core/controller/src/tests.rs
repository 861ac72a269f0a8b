//! A single node's controller, and three controllers that pass each other messages.

mod late_requests;
mod quorum_growth;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use host::{Disk, SimDisk};
use metadata::decide::{CreateTopics, NewTopic, RegisterBroker, TopicDefaults};
use metadata::features::{BOOTSTRAP_FEATURES, LATEST_LEVEL, OTTLA_FEATURE};
use metadata::records::{FeatureRange, RegisterControllerRecord};
use metadata::{Endpoint, MetadataOp, Refusal, Reply, SecurityProtocol};
use quorum::Quorum;
use record::{BrokerId, Offset, Uuid};

use crate::{
    Controller, ControllerRequestId, ControllerResponse, ControllerSettings, CurrentTime, Heartbeat, Request,
    RequestError,
};

const DATA: &str = "/data";

struct Fixture {
    disk: Disk,
    controller: Controller,
    now: CurrentTime,
    ids: u128,
    tickets: u64,
}

fn open(disk: &Disk, now: CurrentTime) -> Controller {
    let mut ids = 1000u128;
    let new_id = || {
        ids += 1;
        Uuid(ids.to_be_bytes())
    };
    let options = quorum::QuorumOptions::new(BrokerId(1), Vec::new());
    let quorum = Quorum::open(disk, &Path::new(DATA).join("cluster-metadata"), &options, new_id).unwrap();
    let options = ControllerSettings { session_timeout: Duration::from_secs(9), ..ControllerSettings::default() };
    Controller::open(disk, Path::new(DATA), quorum, BrokerId(1), &options, now).unwrap()
}

impl Fixture {
    fn new() -> Fixture {
        let disk = Disk::sim(SimDisk::new());
        disk.create_dir_all(Path::new(DATA)).unwrap();
        let now = CurrentTime { monotonic: Duration::from_secs(100), unix_ms: 1_000 };
        Fixture { controller: open(&disk, now), disk, now, ids: 0, tickets: 0 }
    }

    fn id(&mut self) -> Uuid {
        self.ids += 1;
        Uuid((self.ids << 64).to_be_bytes())
    }

    fn ask(&mut self, request: Request) -> Result<ControllerResponse, RequestError> {
        self.tickets += 1;
        let ticket = ControllerRequestId(self.tickets);
        self.controller.request(ticket, request);
        let mut answers: BTreeMap<_, _> = self.controller.work(self.now).unwrap().answers.into_iter().collect();
        answers.remove(&ticket).expect("a single node answers at once")
    }

    fn register(&mut self, id: i32) -> i64 {
        let cluster_id = self.controller.quorum().image().cluster_id();
        let registration = registration(id, cluster_id, (self.id(), self.id()));
        match self.ask(Request::Change(MetadataOp::RegisterBroker(registration))) {
            Ok(ControllerResponse::Change(Reply::RegisterBroker(epoch))) => epoch.0,
            other => panic!("{other:?}"),
        }
    }

    fn beat(&mut self, id: i32, epoch: i64) -> crate::HeartbeatReply {
        let applied = Offset(self.controller.quorum().image().end().offset.0 - 1);
        let beat = Heartbeat { broker: BrokerId(id), epoch, applied, wants_fence: false, wants_shut_down: false };
        match self.ask(Request::Heartbeat(beat)) {
            Ok(ControllerResponse::Heartbeat(reply)) => reply,
            other => panic!("{other:?}"),
        }
    }

    fn create_topic(&mut self, name: &str) -> Result<ControllerResponse, RequestError> {
        let topic = NewTopic {
            name: name.to_owned(),
            id: self.id(),
            num_partitions: 2,
            replication_factor: 1,
            assignments: Vec::new(),
            configs: Vec::new(),
        };
        let defaults = TopicDefaults { num_partitions: 1, replication_factor: 1, grows: false };
        let creation = CreateTopics {
            topics: vec![topic],
            validate_only: false,
            unfit: Vec::new(),
            defaults,
            check_configs: |_| Ok(()),
        };
        self.ask(Request::Change(MetadataOp::CreateTopics(creation)))
    }
}

/// Returns the registration of a process with the id `incarnation` and one log directory.
pub(crate) fn registration(id: i32, cluster_id: Uuid, (incarnation, directory): (Uuid, Uuid)) -> RegisterBroker {
    let endpoint = Endpoint {
        listener: "PLAINTEXT".into(),
        host: "localhost".into(),
        port: 9092,
        security_protocol: SecurityProtocol::Plaintext,
    };
    let range =
        |name: &str, max| FeatureRange { name: name.into(), min_supported_version: 0, max_supported_version: max };
    RegisterBroker {
        id: BrokerId(id),
        cluster_id,
        incarnation,
        endpoints: vec![endpoint],
        features: BOOTSTRAP_FEATURES.iter().map(|(name, level)| range(name, *level)).collect(),
        log_dirs: vec![directory],
        previous_epoch: -1,
        rack: None,
        continued_epoch: -1,
        applied: None,
        rollback_noticed_ms: None,
        previous_is_gone: true,
        is_other_controller: false,
    }
}

#[test]
fn a_controller_of_kafka_that_has_left_the_quorum_no_longer_counts() {
    let mut fixture = Fixture::new();
    let end_points = registration(1, Uuid::ZERO, (Uuid::ZERO, Uuid::ZERO)).endpoints;
    let ours = FeatureRange { name: OTTLA_FEATURE.into(), min_supported_version: 0, max_supported_version: 1 };
    for (node, features) in [(1, vec![ours]), (4, Vec::new())] {
        let (controller_id, end_points) = (BrokerId(node), end_points.clone());
        let record = RegisterControllerRecord { controller_id, end_points, features, ..Default::default() };
        fixture.ask(Request::Change(MetadataOp::RegisterController(record))).unwrap();
    }
    let image = fixture.controller.quorum().image();
    assert!(image.exempts_adding_replicas());
    assert_eq!(image.kafka_node(), None);
}

#[test]
fn a_node_that_was_removed_under_an_older_release_holds_back_no_feature() {
    let mut fixture = Fixture::new();
    let end_points = registration(1, Uuid::ZERO, (Uuid::ZERO, Uuid::ZERO)).endpoints;
    for (node, max_supported_version) in [(1, LATEST_LEVEL), (4, LATEST_LEVEL - 1)] {
        let features =
            vec![FeatureRange { name: OTTLA_FEATURE.into(), min_supported_version: 0, max_supported_version }];
        let (controller_id, end_points) = (BrokerId(node), end_points.clone());
        let record = RegisterControllerRecord { controller_id, end_points, features, ..Default::default() };
        fixture.ask(Request::Change(MetadataOp::RegisterController(record))).unwrap();
    }
    assert_eq!(fixture.controller.quorum().image().node_below_ottla_level(LATEST_LEVEL), None);
}

#[test]
fn a_single_node_decides_and_its_readable_log_has_every_decision() {
    let mut fixture = Fixture::new();
    let epoch = fixture.register(1);
    assert!(!fixture.beat(1, epoch).is_fenced);
    fixture.create_topic("a").unwrap();
    let image = fixture.controller.quorum().image();
    assert!(image.topic("a").is_some());
    assert_eq!(fixture.controller.log().end(), image.end());
    assert!(!fixture.controller.needs_ticks(), "nobody else can fall silent");
    let reopened = open(&fixture.disk, fixture.now);
    assert_eq!(reopened.log().end(), reopened.quorum().image().end());
    assert!(reopened.quorum().image().topic("a").is_some());
}

#[test]
fn a_broker_without_heartbeats_is_fenced_and_comes_back_with_the_next_one() {
    let mut fixture = Fixture::new();
    let own = fixture.register(1);
    fixture.beat(1, own);
    let epoch = fixture.register(2);
    assert!(!fixture.beat(2, epoch).is_fenced);
    assert!(fixture.controller.needs_ticks());
    fixture.now.monotonic += Duration::from_secs(9);
    let image = fixture.controller.work(fixture.now).unwrap().image.expect("fencing changes the metadata");
    assert!(image.broker(BrokerId(2)).unwrap().fenced && !image.broker(BrokerId(1)).unwrap().fenced);
    assert!(!fixture.beat(2, epoch).is_fenced);
}

#[test]
fn a_heartbeat_with_the_epoch_of_an_earlier_registration_is_refused() {
    let mut fixture = Fixture::new();
    let epoch = fixture.register(2);
    fixture.register(2);
    let beat =
        Heartbeat { broker: BrokerId(2), epoch, applied: Offset(99), wants_fence: false, wants_shut_down: false };
    let refused = fixture.ask(Request::Heartbeat(beat)).unwrap_err();
    assert!(matches!(refused, RequestError::Refusal(Refusal::StaleBrokerEpoch { .. })), "{refused:?}");
}

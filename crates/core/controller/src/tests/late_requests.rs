//! A request that names an offset takes effect only if its subjects have not changed since (ADR 57).

use metadata::decide::{DeleteTopics, TopicSelector};
use quorum::MembershipChange;

use super::*;

impl Fixture {
    fn end(&self) -> Offset {
        self.controller.quorum().image().end().offset
    }

    fn ask_after(&mut self, seen: Offset, request: Request) -> Result<ControllerResponse, RequestError> {
        self.controller.request_after(seen, ControllerRequestId(0), request);
        self.controller.work(self.now).unwrap().answers.pop().expect("a single node answers at once").1
    }

    /// Returns a controller with the broker 2 in service.
    fn with_broker() -> Fixture {
        let mut fixture = Fixture::new();
        let epoch = fixture.register(2);
        fixture.beat(2, epoch);
        fixture
    }
}

fn deletion(topic: &str) -> Request {
    Request::Change(MetadataOp::DeleteTopics(DeleteTopics {
        topics: vec![TopicSelector { name: Some(topic.into()), id: Uuid::ZERO }],
        keep: None,
    }))
}

#[test]
fn a_late_deletion_spares_the_next_topic_of_its_name() {
    let mut fixture = Fixture::with_broker();
    fixture.create_topic("orders").unwrap();
    let seen = fixture.end();
    fixture.create_topic("unrelated").unwrap();
    fixture.ask_after(seen, deletion("orders")).unwrap();
    fixture.create_topic("orders").unwrap();

    assert_eq!(fixture.ask_after(seen, deletion("orders")), Err(RequestError::Late));
    assert!(fixture.controller.quorum().image().topic("orders").is_some());
}

#[test]
fn a_new_controller_takes_all_earlier_offsets_for_outdated() {
    let mut fixture = Fixture::with_broker();
    let seen = fixture.end();
    fixture.create_topic("orders").unwrap();
    fixture.controller = open(&fixture.disk, fixture.now);

    assert_eq!(fixture.ask_after(seen, deletion("orders")), Err(RequestError::Late));
    fixture.ask_after(fixture.end(), deletion("orders")).unwrap();
    assert!(fixture.controller.quorum().image().topic("orders").is_none());
}

#[test]
fn the_registration_of_a_dead_process_does_not_replace_that_of_its_successor() {
    let mut fixture = Fixture::new();
    fixture.register(1);
    let cluster_id = fixture.controller.quorum().image().cluster_id();
    let directory = fixture.id();
    let [dead, successor] = [fixture.id(), fixture.id()];
    let register =
        |process| Request::Change(MetadataOp::RegisterBroker(registration(2, cluster_id, (process, directory))));
    let seen = fixture.end();

    fixture.ask_after(seen, register(successor)).unwrap();
    assert_eq!(fixture.ask_after(seen, register(dead)), Err(RequestError::Late));
    assert_eq!(fixture.controller.quorum().image().broker(BrokerId(2)).unwrap().incarnation, successor);
}

#[test]
fn a_late_change_of_the_voters_is_refused() {
    let mut fixture = Fixture::with_broker();
    let seen = fixture.end();
    let own = fixture.controller.quorum().member();
    let update = |max_supported_version| {
        let kraft_versions = metadata::records::KRaftVersionRange { min_supported_version: 0, max_supported_version };
        Request::Members(MembershipChange::Update(metadata::Voter { kraft_versions, ..own.clone() }))
    };

    assert_eq!(fixture.ask_after(seen, update(2)), Ok(ControllerResponse::Members));
    assert_eq!(fixture.ask_after(seen, update(1)), Err(RequestError::Late));
    assert_eq!(fixture.ask_after(fixture.end(), update(1)), Ok(ControllerResponse::Members));
}

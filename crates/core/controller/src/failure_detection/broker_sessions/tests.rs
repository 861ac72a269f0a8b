//! Transitions that follow from heartbeats, and brokers that are silent for too long.

use metadata::features::OTTLA_FEATURE;
use metadata::records::{FeatureRange, RegisterBrokerRecord, TopicRecord};
use metadata::{LogEnd, Record};
use record::{LeaderEpoch, PartitionIndex, Uuid};

use super::*;

const OWN: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);
const TIMEOUT: Duration = Duration::from_secs(9);
const TOPIC: Uuid = Uuid([7; 16]);

fn image(other: BrokerState, leader: BrokerId) -> Image {
    let broker = |broker_id, state| RegisterBrokerRecord {
        broker_id,
        broker_epoch: i64::from(broker_id.0) * 10,
        fenced: state == BrokerState::Fenced,
        in_controlled_shutdown: state == BrokerState::ShuttingDown,
        ..Default::default()
    };
    let partition = metadata::records::PartitionRecord {
        partition_id: PartitionIndex(0),
        topic_id: TOPIC,
        replicas: vec![leader],
        isr: vec![leader],
        leader,
        ..Default::default()
    };
    let records = [
        Record::from(broker(OWN, BrokerState::Serving)),
        broker(OTHER, other).into(),
        TopicRecord { name: "t".into(), topic_id: TOPIC }.into(),
        partition.into(),
    ];
    let end = LogEnd { offset: Offset(100), epoch: LeaderEpoch(1) };
    Image::restore(Uuid([1; 16]), end, &records).unwrap()
}

fn heartbeat(applied: i64) -> Heartbeat {
    Heartbeat { broker: OTHER, epoch: 20, applied: Offset(applied), wants_fence: false, wants_shut_down: false }
}

#[test]
fn each_heartbeat_has_its_transition() {
    use BrokerState::{Fenced, Serving, ShuttingDown};
    let fence = |beat: Heartbeat| Heartbeat { wants_fence: true, ..beat };
    let stop = |beat: Heartbeat| Heartbeat { wants_shut_down: true, ..beat };
    for (state, beat, expected) in [
        (Fenced, heartbeat(20), BrokerTransition::Unfence),
        (Fenced, heartbeat(19), BrokerTransition::None),
        (Fenced, fence(heartbeat(20)), BrokerTransition::None),
        (Fenced, stop(heartbeat(20)), BrokerTransition::None),
        (Serving, heartbeat(20), BrokerTransition::None),
        (Serving, fence(heartbeat(20)), BrokerTransition::Fence),
        (Serving, stop(heartbeat(20)), BrokerTransition::BeginShutDown),
        (ShuttingDown, stop(heartbeat(20)), BrokerTransition::Fence),
        (ShuttingDown, fence(heartbeat(20)), BrokerTransition::Fence),
    ] {
        let mut sessions = BrokerSessions::new(OWN, TIMEOUT);
        assert_eq!(sessions.beat(&image(state, OWN), &beat, Duration::ZERO), expected, "{state:?} {beat:?}");
    }
}

#[test]
fn a_late_heartbeat_from_its_start_fences_no_broker_of_ottla() {
    let mut image = image(BrokerState::Serving, OWN);
    let features =
        vec![FeatureRange { name: OTTLA_FEATURE.into(), min_supported_version: 0, max_supported_version: 10 }];
    for (broker, expected) in [(OTHER, BrokerTransition::None), (OWN, BrokerTransition::Fence)] {
        let features = features.clone();
        let registration =
            RegisterBrokerRecord { broker_id: broker, broker_epoch: 20, fenced: false, features, ..Default::default() };
        image.apply(&registration.into()).unwrap();
        let beat = Heartbeat { broker, wants_fence: true, ..heartbeat(19) };
        assert_eq!(BrokerSessions::new(OWN, TIMEOUT).beat(&image, &beat, Duration::ZERO), expected);
    }
}

#[test]
fn a_broker_stops_only_when_it_leads_nothing_and_the_others_know() {
    let third = BrokerId(3);
    let mut sessions = BrokerSessions::new(OWN, TIMEOUT);
    let stop = Heartbeat { wants_shut_down: true, ..heartbeat(99) };
    let may_stop = |sessions: &mut BrokerSessions, image: &Image| {
        sessions.beat(image, &stop, Duration::ZERO) == BrokerTransition::Fence
    };
    assert!(!may_stop(&mut sessions, &image(BrokerState::ShuttingDown, OTHER)), "it leads a partition");
    let mut moved = image(BrokerState::ShuttingDown, OWN);
    moved
        .apply(&RegisterBrokerRecord { broker_id: third, broker_epoch: 30, fenced: false, ..Default::default() }.into())
        .unwrap();
    let beat = |applied| Heartbeat { broker: third, epoch: 30, ..heartbeat(applied) };
    sessions.beat(&moved, &beat(98), Duration::ZERO);
    assert!(!may_stop(&mut sessions, &moved), "broker 3 does not know the new leader yet");
    sessions.beat(&moved, &beat(99), Duration::ZERO);
    assert!(may_stop(&mut sessions, &moved));
    assert!(sessions.reply(&image(BrokerState::Fenced, OWN), &stop).should_shut_down);
}

#[test]
fn silent_brokers_expire_and_the_own_one_never_does() {
    let image = image(BrokerState::Serving, OWN);
    let mut sessions = BrokerSessions::new(OWN, TIMEOUT);
    sessions.begin(&image, None, Duration::from_secs(100));
    assert_eq!(sessions.expired(&image, Duration::from_secs(108)), None);
    assert_eq!(sessions.expired(&image, Duration::from_secs(109)), Some((OTHER, 20)));
    sessions.beat(&image, &heartbeat(20), Duration::from_secs(109));
    assert_eq!(sessions.expired(&image, Duration::from_secs(117)), None);
    assert!(sessions.is_alive(OWN, Duration::from_secs(999)) && !sessions.is_alive(OTHER, Duration::from_secs(999)));
}

//! Brokers get a new epoch when they register, and lead partitions only while they are not fenced.

use super::*;
use crate::features::{OLDEST_OTTLA_LEVEL, OTTLA_FEATURE, bootstrap_records};
use crate::testing::{DEFAULTS, add_topic, after, brokers, committed, uuid};

/// Returns a request that is accepted, of a broker whose log directory is that in [`brokers`].
fn registration(id: i32, incarnation: u8) -> RegisterBroker {
    let endpoint = Endpoint { listener: "PLAINTEXT".into(), host: "a".into(), port: 9092, ..Default::default() };
    RegisterBroker {
        id: BrokerId(id),
        cluster_id: uuid(40),
        incarnation: uuid(incarnation),
        endpoints: vec![endpoint],
        features: vec![range("metadata.version", 7, 30)],
        log_dirs: vec![uuid(id as u8 + 200)],
        previous_epoch: -1,
        rack: Some("r1".into()),
        continued_epoch: -1,
        applied: None,
        rollback_noticed_ms: None,
        previous_is_gone: false,
        is_other_controller: false,
    }
}

fn range(name: &str, min_supported_version: i16, max_supported_version: i16) -> FeatureRange {
    FeatureRange { name: name.into(), min_supported_version, max_supported_version }
}

#[test]
fn a_new_broker_starts_fenced_and_is_then_let_in() {
    let image = brokers(&[], &[]);
    let decision = register(&image, &DEFAULTS, &registration(4, 1)).unwrap();
    let BrokerEpoch(epoch) = decision.reply;
    let image = committed(&image, &decision);
    let broker = image.broker(BrokerId(4)).unwrap();
    assert_eq!((broker.fenced, broker.epoch, broker.rack.as_deref()), (true, epoch, Some("r1")));
    let image = committed(&image, &unfence(&image, &DEFAULTS, &UnfenceBroker { id: BrokerId(4), epoch }).unwrap());
    assert!(!image.broker(BrokerId(4)).unwrap().fenced);
}

#[test]
fn a_broker_from_before_0_41_is_refused_with_the_step_to_take() {
    let with_level = |level| {
        let mut intent = registration(4, 1);
        intent.features.push(range(OTTLA_FEATURE, 0, level));
        register(&brokers(&[], &[]), &DEFAULTS, &intent).map(drop)
    };
    assert!(with_level(OLDEST_OTTLA_LEVEL).is_ok());
    let refused = with_level(OLDEST_OTTLA_LEVEL - 1);
    assert!(matches!(&refused, Err(Refusal::UnsupportedVersion(text)) if text.contains(UPGRADE_STEP)), "{refused:?}");
}

#[test]
fn a_process_that_registers_again_keeps_its_epoch() {
    let image = brokers(&[4], &[]);
    let amended = register(&image, &DEFAULTS, &registration(4, 4)).unwrap();
    assert_eq!((amended.records.len(), amended.reply), (1, BrokerEpoch(104)));
    let image = committed(&image, &amended);
    let broker = image.broker(BrokerId(4)).unwrap();
    assert_eq!((broker.fenced, broker.endpoints.len()), (false, 1));
    let repeated = register(&image, &DEFAULTS, &registration(4, 4)).unwrap();
    assert_eq!((repeated.records, repeated.reply), (Vec::new(), BrokerEpoch(104)));
}

#[test]
fn two_processes_cannot_be_one_broker() {
    let other = registration(4, 9);
    let duplicate = Err(Refusal::DuplicateBrokerRegistration(BrokerId(4)));
    assert_eq!(register(&brokers(&[4], &[]), &DEFAULTS, &other), duplicate);
    assert_eq!(register(&brokers(&[], &[4]), &DEFAULTS, &other), duplicate, "a fenced one may be starting");
    assert!(
        register(&brokers(&[4], &[]), &DEFAULTS, &RegisterBroker { previous_is_gone: true, ..other.clone() }).is_ok()
    );
    let stopped_gracefully = RegisterBroker { previous_epoch: 104, ..other };
    assert!(register(&brokers(&[4], &[]), &DEFAULTS, &stopped_gracefully).is_ok());
}

#[test]
fn registrations_are_refused_as_kafka_refuses_them() {
    let good = || registration(4, 1);
    let levels = bootstrap_records(&[("metadata.version", 30), ("group.version", 1)]);
    let image = after(&brokers(&[5], &[]), levels);
    let ranges = |group: Option<(i16, i16)>| {
        let group = group.map(|(min, max)| range("group.version", min, max));
        [range("metadata.version", 7, 30)].into_iter().chain(group).collect::<Vec<_>>()
    };
    let table = [
        (RegisterBroker { features: ranges(Some((0, 1))), ..good() }, "accepted"),
        (RegisterBroker { features: ranges(None), ..good() }, "UnsupportedVersion"),
        (RegisterBroker { features: ranges(Some((2, 3))), ..good() }, "UnsupportedVersion"),
        (
            RegisterBroker { features: [ranges(Some((0, 1))), vec![range("x.version", 1, 2)]].concat(), ..good() },
            "UnsupportedVersion",
        ),
        (RegisterBroker { features: vec![range("metadata.version", 7, 29)], ..good() }, "UnsupportedVersion"),
        (RegisterBroker { features: vec![range("group.version", 0, 1)], ..good() }, "InvalidRegistration"),
        (RegisterBroker { log_dirs: Vec::new(), ..good() }, "InvalidRegistration"),
        (RegisterBroker { log_dirs: vec![reserved_directory_ids::UNASSIGNED], ..good() }, "InvalidRegistration"),
        (RegisterBroker { log_dirs: vec![uuid(1), uuid(1)], ..good() }, "InvalidRegistration"),
        (RegisterBroker { log_dirs: vec![uuid(205)], ..good() }, "InvalidRegistration"),
        (RegisterBroker { endpoints: Vec::new(), ..good() }, "InvalidRegistration"),
        (RegisterBroker { cluster_id: uuid(1), ..good() }, "InconsistentClusterId"),
        (RegisterBroker { is_other_controller: true, ..good() }, "IdOfController"),
    ];
    for (intent, expected) in table {
        let verdict =
            register(&image, &DEFAULTS, &intent).map_or_else(|refusal| format!("{refusal:?}"), |_| "accepted".into());
        assert!(verdict.starts_with(expected), "{verdict} instead of {expected}: {intent:?}");
    }
}

#[test]
fn epochs_of_registrations_grow() {
    let image = brokers(&[], &[]);
    let first = register(&image, &DEFAULTS, &registration(4, 1)).unwrap();
    assert_eq!(first.reply.0, image.end().offset.0, "the epoch is the offset of the record");
    let image = committed(&image, &first);
    let second = register(&image, &DEFAULTS, &RegisterBroker { previous_is_gone: true, ..registration(4, 2) }).unwrap();
    assert!(second.reply.0 > first.reply.0);
}

#[test]
fn a_sole_replica_that_restarts_is_elected_again_in_a_new_epoch() {
    let mut image = brokers(&[0], &[]);
    add_topic(&mut image, "t", uuid(50), &[(&[0], &[0], Some(0))]);
    let gone = RegisterBroker { previous_is_gone: true, ..registration(0, 9) };
    let decision = register(&image, &DEFAULTS, &gone).unwrap();
    let epoch = decision.reply.0;
    let image = committed(&image, &decision);
    assert_eq!(image.topic("t").unwrap().partitions[0].leader, None);
    let image = committed(&image, &unfence(&image, &DEFAULTS, &UnfenceBroker { id: BrokerId(0), epoch }).unwrap());
    let partition = &image.topic("t").unwrap().partitions[0];
    assert_eq!((partition.leader, partition.leader_epoch.0), (Some(BrokerId(0)), 6));
}

#[test]
fn an_old_epoch_moves_nothing() {
    let image = brokers(&[4], &[5]);
    let id = BrokerId(4);
    let stale = Refusal::StaleBrokerEpoch { id, given: 1, current: 104 };
    assert_eq!(fence(&image, &DEFAULTS, &FenceBroker { id, epoch: 1 }), Err(stale.clone()));
    assert_eq!(unfence(&image, &DEFAULTS, &UnfenceBroker { id, epoch: 1 }), Err(stale));
    let id = BrokerId(6);
    assert_eq!(fence(&image, &DEFAULTS, &FenceBroker { id, epoch: 1 }), Err(Refusal::EpochOfUnknownBroker(id)));
}

#[test]
fn what_is_so_already_needs_no_record() {
    let image = brokers(&[4], &[5]);
    assert_eq!(unfence(&image, &DEFAULTS, &UnfenceBroker { id: BrokerId(4), epoch: 104 }).unwrap().records, []);
    assert_eq!(fence(&image, &DEFAULTS, &FenceBroker { id: BrokerId(5), epoch: 105 }).unwrap().records, []);
}

#[test]
fn a_broker_that_shuts_down_gracefully_gives_its_leaderships_away_and_gets_none_back() {
    let mut image = brokers(&[0, 1], &[]);
    add_topic(&mut image, "t", uuid(50), &[(&[0, 1], &[0, 1], Some(0)), (&[0], &[0], Some(0))]);
    let stop = ShutDownBroker { id: BrokerId(0), epoch: 100 };
    let image = committed(&image, &shut_down(&image, &DEFAULTS, &stop).unwrap());
    let leaders: Vec<_> = image.topic("t").unwrap().partitions.iter().map(|partition| partition.leader).collect();
    assert_eq!(leaders, [Some(BrokerId(1)), None]);
    let broker = image.broker(BrokerId(0)).unwrap();
    assert_eq!((broker.in_controlled_shutdown, broker.is_active()), (true, false));
    assert_eq!(shut_down(&image, &DEFAULTS, &stop).unwrap().records, [], "a repeated request changes nothing");
}

#[test]
fn only_a_broker_without_partitions_is_removed() {
    let mut image = brokers(&[0, 1], &[2]);
    add_topic(&mut image, "t", uuid(50), &[(&[0, 1], &[0, 1], Some(0)), (&[1], &[1], Some(1))]);
    let refusal = unregister(&image, &UnregisterBroker { id: BrokerId(1) }).unwrap_err().to_string();
    let expected = "broker 1 still has 2 partition(s), such as t-0: move them to other brokers or delete them first";
    assert_eq!(refusal, expected);
    let removed = committed(&image, &unregister(&image, &UnregisterBroker { id: BrokerId(2) }).unwrap());
    assert!(removed.broker(BrokerId(2)).is_none());
    let again = unregister(&removed, &UnregisterBroker { id: BrokerId(2) });
    assert_eq!(again, Err(Refusal::BrokerIdNotRegistered(BrokerId(2))));
}

#[test]
fn the_cordon_of_a_broker_ends_with_its_removal() {
    let (id, key) = (BrokerId(2), "cordoned.log.dirs");
    let cordon = ConfigRecord::new(&ConfigResource::Broker(id), key, Some("*".into()));
    let image = crate::testing::after(&brokers(&[1], &[2]), vec![cordon.into()]);
    let removed = committed(&image, &unregister(&image, &UnregisterBroker { id }).unwrap());
    assert_eq!(removed.broker_configs(id).and_then(|configs| configs.value(key)), None);
}

#[test]
fn a_cluster_gets_eligible_leaders_with_its_second_broker() {
    let supports = |id, max| RegisterBroker {
        features: vec![range("metadata.version", 7, 30), range("eligible.leader.replicas.version", 0, max)],
        ..registration(id, 9)
    };
    let defaults = TopicReplicationDefaults { min_insync_replicas: 2, ..DEFAULTS };
    let level = |image: &Image| image.feature("eligible.leader.replicas.version");
    let first = committed(&brokers(&[], &[]), &register(&brokers(&[], &[]), &defaults, &supports(0, 1)).unwrap());
    assert_eq!(level(&first), 0, "a single broker has no use for them");
    let again = RegisterBroker { incarnation: uuid(10), previous_is_gone: true, ..supports(0, 1) };
    let restarted = committed(&first, &register(&first, &defaults, &again).unwrap());
    assert_eq!(level(&restarted), 0, "it is still the only one");
    let old = committed(&first, &register(&first, &defaults, &supports(1, 0)).unwrap());
    assert_eq!(level(&old), 0, "the second broker does not know the feature");
    let second = committed(&first, &register(&first, &defaults, &supports(1, 1)).unwrap());
    assert_eq!(level(&second), 1);
    assert_eq!(second.default_broker_configs().value("min.insync.replicas"), Some("2"));
    let third = committed(&old, &register(&old, &defaults, &supports(2, 1)).unwrap());
    assert_eq!(level(&third), 0, "somebody else decides that later");
}

//! A copy is created in one batch, and only replicas that still have its logs are in sync.

use record::{Offset, ProducerId};
use wire::{Message, Reader};

use super::*;
use crate::decide::KeepDeleted;
use crate::decide::topics::delete_topics::{self, DeleteTopics, TopicSelector};
use crate::features::OLDEST_OTTLA_LEVEL;
use crate::records::NoOpRecord;
use crate::testing::{add_described, after, brokers, committed, described, ids, uuid, with_ottla_level};
use crate::topic_copy::CutTransaction;

/// Returns a cluster with the topic `t`, in which broker 3 is fenced.
fn cluster() -> Image {
    let mut image = with_ottla_level(&brokers(&[0, 1, 2], &[3]), OLDEST_OTTLA_LEVEL);
    add_described(&mut image, &["on 0,1,2 isr 0,1,2 leader 0"]);
    let set = |key, value: &str| ConfigRecord::new(&ConfigResource::Topic("t".into()), key, Some(value.into())).into();
    let throttled = set("leader.replication.throttled.replicas", "*");
    after(&image, vec![set("retention.ms", "5"), set("segment.ms", "6"), throttled])
}

fn after_deletion() -> Image {
    let topics = vec![TopicSelector { name: None, id: uuid(50) }];
    let keep = Some(KeepDeleted { now_ms: 0, is_clock_in_doubt: false, default_delay_ms: 100 });
    committed(&cluster(), &delete_topics::decide(&cluster(), &DeleteTopics { topics, keep }))
}

fn fork(holders: &[(i32, i64)]) -> CopyTopic {
    let transactions = vec![CutTransaction { producer_id: ProducerId(1), producer_epoch: 0, is_committed: false }];
    let (last_epoch, marker_epoch) = (LeaderEpoch(3), LeaderEpoch(5));
    let cut = LogCut { start: Offset(0), end: Offset(10), last_epoch, marker_epoch, transactions };
    let holders = holders.iter().map(|(id, epoch)| (BrokerId(*id), *epoch)).collect();
    CopyTopic {
        source_id: uuid(50),
        is_undelete: false,
        name: "copy".into(),
        id: uuid(60),
        config_overrides: vec![("retention.ms".into(), "7".into())],
        check_configs: |_| Ok(()),
        partitions: vec![StagedPartition { cut, replicas: ids(&[0, 1, 2, 3, 9]), holders }],
    }
}

fn undelete() -> CopyTopic {
    CopyTopic { is_undelete: true, name: "t".into(), ..fork(&[(0, 100)]) }
}

#[test]
fn only_brokers_that_still_have_the_staged_log_are_in_sync() {
    // Broker 0 has started again, and broker 1 has staged nothing.
    let intent = fork(&[(0, 99), (2, 102), (3, 103)]);
    let image = committed(&cluster(), &decide(&cluster(), &intent).unwrap());
    let copy = image.topic("copy").unwrap();
    assert_eq!(described(&copy.partitions[0]), "on 0,1,2,3 isr 2 leader 2 @6/0");
    assert_eq!(copy.origin.as_ref().unwrap().partitions, [PartitionOrigin { end: Offset(11), holders: ids(&[2]) }]);
    let configs: Vec<_> = copy.configs.iter().map(|(key, value)| format!("{key}={value}")).collect();
    assert_eq!(configs, ["retention.ms=7", "segment.ms=6"]);
    assert_eq!(decide(&image, &intent).unwrap().records, [], "a repeated request changes nothing");
}

#[test]
fn a_topic_is_undeleted_once() {
    let deleted = after_deletion();
    assert!(undelete().check(&deleted, 99).is_ok());
    assert_eq!(undelete().check(&deleted, 100), Err(Refusal::UnknownTopicId(uuid(50))));
    let image = committed(&deleted, &decide(&deleted, &undelete()).unwrap());
    assert_eq!(image.topic("t").unwrap().configs.value("segment.ms"), Some("6"));
    let again = CopyTopic { name: "u".into(), id: uuid(61), ..undelete() };
    assert_eq!(decide(&image, &again), Err(Refusal::UnknownTopicId(uuid(50))));
}

#[test]
fn invalid_copies_are_refused() {
    let valid = || fork(&[(0, 100)]);
    let table = [
        (cluster(), fork(&[(0, 99)]), "InvalidReplicaAssignment"),
        (cluster(), CopyTopic { name: "t".into(), ..valid() }, "TopicAlreadyExists"),
        (cluster(), CopyTopic { name: "a b".into(), ..valid() }, "InvalidTopic"),
        (cluster(), CopyTopic { id: uuid(50), ..valid() }, "InvalidRequest"),
        (cluster(), CopyTopic { partitions: Vec::new(), ..valid() }, "InvalidPartitions"),
        (
            cluster(),
            CopyTopic { check_configs: |_| Err(crate::decide::ConfigRefusal::InvalidConfig("".into())), ..valid() },
            "InvalidConfig",
        ),
        (cluster(), undelete(), "UnknownTopicId"),
        (after_deletion(), valid(), "UnknownTopicId"),
        (with_ottla_level(&cluster(), 0), valid(), "UnsupportedVersion"),
    ];
    for (image, intent, expected) in table {
        let refusal = format!("{:?}", decide(&image, &intent).unwrap_err());
        assert!(refusal.starts_with(expected), "{refusal} for {intent:?}");
    }
}

#[test]
fn checkpoints_have_deleted_topics_and_origins_as_records_without_effect_for_kafka() {
    let deleted = after_deletion();
    let undeletion = decide(&deleted, &undelete()).unwrap();
    let mut own = 0;
    for image in [committed(&deleted, &undeletion), deleted] {
        let mut decoded = Vec::new();
        for record in image.records() {
            let mut value = Vec::new();
            record.encode(&mut value);
            decoded.push(Record::decode(&value).unwrap());
            if let [1, 20, 0, fields @ ..] = &value[..] {
                let mut r = Reader::new(fields);
                r.set_flexible(true);
                assert_eq!((NoOpRecord::decode(&mut r, 0), r.finish()), (Ok(NoOpRecord {}), Ok(())));
                own += 1;
            }
        }
        assert_eq!(Image::restore(image.cluster_id(), image.end(), &decoded), Ok(image));
    }
    assert_eq!(own, 2);
}

//! The life of a topic's mark.

use super::*;
use crate::records::{DiscardKeptTopicRecord, KeptTopicRecord, RemoveTopicRecord, TopicOriginRecord};
use crate::testing::{add_described, after, brokers, ids, uuid, with_ottla_level};

/// Returns a cluster whose topic `t` has these `partitions` and grows by itself, and the id of the topic.
fn growing(partitions: &[&str]) -> (Image, TopicId) {
    let mut image = with_ottla_level(&brokers(&[1, 2, 3], &[]), crate::features::OLDEST_OTTLA_LEVEL);
    add_described(&mut image, partitions);
    let id = image.topic("t").unwrap().id;
    let stored = ConfigRecord::new(&ConfigResource::DefaultBroker, MIN_IN_SYNC, Some("1".into())).into();
    (after(&image, vec![stored, mark(&image, id, Some(Growth::Automatic)).unwrap()]), id)
}

fn decided(image: &Image, mut records: Vec<Record>, chooses_min_in_sync: bool) -> Image {
    records.extend(consequences(image, &records, chooses_min_in_sync));
    after(image, records)
}

#[test]
fn the_config_comes_with_the_last_replica_that_gets_in_sync() {
    let (image, topic_id) = growing(&["on 1,2,3 isr 1,2 leader 1"; 2]);
    let in_sync = |index| {
        let (partition_id, isr) = (record::PartitionIndex(index), Some(ids(&[1, 2, 3])));
        vec![PartitionChangeRecord { topic_id, partition_id, isr, ..Default::default() }.into()]
    };
    let state = |image: &Image| {
        (Growth::of(image, topic_id), image.topic("t").unwrap().configs.value(MIN_IN_SYNC).map(str::to_owned))
    };
    let half = decided(&image, in_sync(0), true);
    assert_eq!(state(&half), (Some(Growth::Automatic), None));
    assert_eq!(state(&decided(&half, in_sync(1), true)), (None, Some(SAFE_IN_SYNC.to_owned())));
    assert_eq!(state(&decided(&half, in_sync(1), false)), (None, None));
}

#[test]
fn a_mark_lasts_while_its_topic_can_be_undeleted_and_passes_to_the_copy() {
    let (image, topic_id) = growing(&["on 1 isr 1 leader 1"]);
    let removal = || Record::from(RemoveTopicRecord { topic_id });
    assert_eq!(Growth::of(&decided(&image, vec![removal()], true), topic_id), None);
    let kept = decided(&image, vec![removal(), KeptTopicRecord { topic_id, ..Default::default() }.into()], true);
    let origin = TopicOriginRecord { topic_id: uuid(99), source_id: topic_id, ..Default::default() };
    let following = consequences(&kept, &[origin.into(), DiscardKeptTopicRecord { topic_id }.into()], true);
    assert_eq!(following, [mark_record(uuid(99), Some(Growth::Automatic)), mark_record(topic_id, None)]);
}

#[test]
fn nothing_grows_beside_a_node_of_kafka() {
    let (image, _) = growing(&["on 1 isr 1 leader 1"]);
    assert_eq!(growing_topics(&image).count(), 1);
    let mixed = with_ottla_level(&image, 0);
    assert_eq!(growing_topics(&mixed).count(), 0);
    assert_eq!(mark(&mixed, uuid(99), Some(Growth::Automatic)), None);
}

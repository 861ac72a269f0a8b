//! Deleted topics are kept for their time, in bounded memory, and only if all nodes know how.

use record::Uuid;

use super::*;
use crate::decide::topics::delete_topics::{self, DeleteTopics, TopicSelector};
use crate::features::OLDEST_OTTLA_LEVEL;
use crate::records::{ConfigRecord, ConfigResource};
use crate::testing::{add_topic, after, brokers, committed, uuid, with_ottla_level};

fn cluster(level: i16) -> Image {
    with_ottla_level(&brokers(&[0, 1], &[]), level)
}

/// Creates a topic whose id is `uuid(number)`, and deletes it at `now_ms`. The default delay is 100 ms.
fn create_and_delete(image: &mut Image, number: u8, partitions: usize, delay: Option<&str>, now_ms: i64) {
    add_topic(image, "t", uuid(number), &vec![(&[0, 1][..], &[1][..], Some(1)); partitions]);
    let config = ConfigRecord::new(&ConfigResource::Topic("t".into()), "file.delete.delay.ms", delay.map(Arc::from));
    *image = after(image, vec![config.into()]);
    let topics = vec![TopicSelector { name: Some("t".into()), id: Uuid::ZERO }];
    let keep = Some(KeepDeleted { now_ms, is_clock_in_doubt: false, default_delay_ms: 100 });
    *image = committed(image, &delete_topics::decide(image, &DeleteTopics { topics, keep }));
    assert!(image.topic("t").is_none());
}

fn expiries(image: &Image) -> Vec<(u8, i64)> {
    image.deleted_topics().iter().map(|kept| (kept.topic_id.0[0], kept.expires_ms)).collect()
}

#[test]
fn a_topic_is_kept_until_a_deletion_after_its_expiry() {
    let mut image = cluster(OLDEST_OTTLA_LEVEL);
    create_and_delete(&mut image, 1, 1, None, 1000);
    create_and_delete(&mut image, 2, 1, Some("500"), 1099);
    create_and_delete(&mut image, 3, 1, Some("0"), 1099);
    assert_eq!(expiries(&image), [(1, 1100), (2, 1599)]);
    create_and_delete(&mut image, 4, 1, Some("9223372036854775807"), 1100);
    assert_eq!(expiries(&image), [(2, 1599), (4, i64::MAX)]);
    let image = committed(&image, &discard(&image, &[uuid(4), uuid(4), uuid(9)]));
    assert_eq!(expiries(&image), [(2, 1599)]);
}

#[test]
fn nothing_is_kept_beside_a_broker_of_kafka_but_beside_a_registration_from_before_an_upgrade() {
    for (level, kept) in [(0, 0), (2, 1)] {
        let mut image = cluster(level);
        create_and_delete(&mut image, 1, 1, None, 1000);
        assert_eq!(expiries(&image).len(), kept, "level {level}");
    }
}

#[test]
fn the_oldest_topic_makes_room() {
    let mut image = cluster(OLDEST_OTTLA_LEVEL);
    for (number, now_ms) in [(2, 1000), (1, 1001), (3, 1002)] {
        create_and_delete(&mut image, number, 15_000, None, now_ms);
    }
    assert_eq!(expiries(&image), [(1, 1101), (3, 1102)]);
}

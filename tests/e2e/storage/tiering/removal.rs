//! Tests that objects are removed with their records, and no earlier.

use super::*;

#[test(long)]
fn delete_records_removes_the_objects_below_the_new_start() {
    let (store, mut broker) = in_both_tiers();
    assert_eq!(Connection::open(&broker).delete_records(2, "t", 0, 4), Ok(4));
    crash(&mut broker);
    assert_eq!(fetch_error(&broker, 3), "OffsetOutOfRange");
    store.await_count(".log", 1);
    assert_reads(&broker, "t", 4..9);
    assert_eq!(Connection::open(&broker).listed("t", 0, 0), Ok((4, time_of(4))));
    assert_eq!(Connection::open(&broker).delete_records(2, "t", 0, 7), Ok(7));
    store.await_count(".log", 0);
    store.await_count(".meta", 0);
    assert_reads(&broker, "t", 7..9);
}

#[test(long)]
fn retention_by_size_and_by_time_covers_both_tiers() {
    let (store, broker) = in_both_tiers();
    let two_segments = 2 * broker.log_bytes("t", 0);
    succeed(&broker, &format!("topic alter t --set retention.bytes={two_segments}"));
    store.await_count(".log", 1);
    assert_reads(&broker, "t", 3..9);
    succeed(&broker, "topic alter t --set retention.ms=1");
    await_status(&broker, "t", "earliest", 9);
    store.await_count(".log", 0);
    store.await_count(".meta", 0);
}

#[test(long)]
fn an_undeleted_topic_has_both_tiers_and_a_discarded_one_leaves_no_object() {
    let (store, mut broker) = in_both_tiers();
    succeed(&broker, "topic alter t --set file.delete.delay.ms=3600000");
    succeed(&broker, "topic delete t");
    crash(&mut broker);
    succeed(&broker, "topic undelete t back");
    assert_reads(&broker, "back", 0..9);
    move_to_store(&broker, "back");
    // The kept log now has no record.
    succeed(&broker, "topic delete back");
    succeed(&broker, "topic undelete back");
    write(&broker, "back", 9..10);
    assert_reads(&broker, "back", 0..10);
    succeed(&broker, "topic delete back");
    succeed(&broker, "topic delete --now back");
    store.await_empty();
}

/// KAFKA-16511.
#[test(long)]
fn a_deletion_during_an_outage_removes_the_objects_later() {
    let (store, mut broker) = in_both_tiers();
    broker.kill();
    store.unmount();
    broker.start_again();
    succeed(&broker, "topic delete --now t");
    crash(&mut broker);
    let (_, said) = ended(&broker, &["tier", "status"]);
    assert!(said.contains("the store still has objects of `t`"), "{said}");
    store.mount();
    store.await_empty();
}

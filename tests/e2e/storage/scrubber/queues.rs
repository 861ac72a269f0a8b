//! Queues lose no records to damage that their workers meet first.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;

use harness::{Broker, batch};
use ottla_client::ErrorCode;

use super::all_replicas::damage;
use super::{SCRUBBING, first_segment, options, until};
use crate::cluster::ended;
use crate::operations::links::{self, on};
use crate::operations::page_cache::evict;
use crate::queues::records::worker::{FOR_EVER, Jobs, REJECT, RELEASE, strictly};

#[test]
fn unknown_damage_takes_no_last_delivery_of_a_queue_and_a_requested_check_is_reported() {
    let broker = Broker::own(&options(&["ottla.scrub.interval.ms=0", "group.share.delivery.count.limit=2"]));
    let jobs = Jobs::create(&broker);
    jobs.create_group(&broker, 0);
    jobs.produce(&broker, &[2]);
    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.await_records(), [(0, 1, 1)]);
    damage(&broker, &jobs.topic, 0..1);
    assert!(worker.acknowledge(&[(0, 1, RELEASE)]).is_none());
    assert_eq!(
        worker.fetch_with(&[], |request| request.max_wait_ms = FOR_EVER).partition_error,
        ErrorCode::CORRUPT_MESSAGE
    );
    assert!(format!("{:?}", ended(&broker, &["cluster", "--check"])).contains("has yet to check 1 log"));
    // The same change again restores the byte.
    damage(&broker, &jobs.topic, 0..1);
    assert_eq!(worker.await_records(), [(0, 1, 2)]);
}

#[test(long)]
fn a_queue_whose_state_was_given_up_fails_until_it_is_reset() {
    const STATES: &str = "__share_group_state";
    let mut broker = Broker::own(&options(SCRUBBING.iter().chain(&["share.coordinator.state.topic.num.partitions=1"])));
    let reset = |group| format!("group reset {group} --type share --topic t --to-earliest --execute");
    on(&broker, "topic create t");
    links::write(&broker, "t", "a b");
    ["lost", "other"].into_iter().for_each(|group| drop(on(&broker, &reset(group))));
    damage(&broker, STATES, 0..1);
    assert_eq!(links::salvage(&broker, STATES).len(), 1);
    broker.stop();
    broker.start_again();
    let said = format!("{:?}", ended(&broker, &["consume", "t", "--queue", "lost"]));
    assert!(said.contains("has no state for the partition"), "{said}");
    on(&broker, &reset("lost"));
    assert_eq!(on(&broker, "consume t --queue lost").len(), 2);
}

#[test]
fn a_queue_keeps_the_records_of_a_damaged_batch_that_a_worker_rejects() {
    let broker = Broker::own(&options(&["ottla.scrub.interval.ms=0"]));
    let jobs = Jobs::create(&broker);
    jobs.create_group(&broker, 0);
    jobs.produce(&broker, &[2, 2, 2]);
    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.await_records(), [(0, 5, 1)]);
    // Only now, because this worker takes no wrong checksum. The broker can't tell when it happened.
    damage(&broker, &jobs.topic, 1..2);
    assert!(worker.acknowledge(&[(0, 5, REJECT)]).is_none());
    assert_eq!(jobs.stored(&broker), (2, 2));
    assert_eq!(
        worker.fetch_with(&[], |request| request.max_wait_ms = FOR_EVER).partition_error,
        ErrorCode::CORRUPT_MESSAGE
    );
    // The same change again restores the byte.
    damage(&broker, &jobs.topic, 1..2);
    assert_eq!(worker.await_records(), [(2, 3, 2)]);
    assert!(worker.acknowledge(&[(2, 3, REJECT)]).is_none());
    assert_eq!(jobs.stored(&broker), (6, 0));
}

#[test]
fn a_queue_skips_no_record_for_a_damaged_header_and_tells_a_worker_once() {
    let broker = Broker::own(&options(&["ottla.scrub.interval.ms=0"]));
    // The base offset, the magic byte and the last offset delta, in the second or the last batch.
    let changes = [(5, 1), (7, 2), (7, 1), (7, 4), (16, 1), (24, 1), (26, 4), (26, 8)];
    for (number, (at, mask)) in [1, 2].into_iter().flat_map(|number| changes.map(|change| (number, change))) {
        let jobs = Jobs::create(&broker);
        jobs.create_group(&broker, 0);
        jobs.produce(&broker, &[5, 5, 5]);
        let path = first_segment(&broker, &jobs.topic);
        let (bytes, file) = (fs::read(&path).unwrap(), File::options().write(true).open(&path).unwrap());
        let position = batch::split(&bytes)[..number].concat().len() + at;
        file.write_all_at(&[bytes[position] ^ mask], position as u64).unwrap();
        let (mut worker, mut got) = (jobs.worker(&broker), Vec::new());
        let case = format!("byte {at} of batch {number}, mask {mask}");
        until(&case, || {
            let fetched = worker.fetch_with(&[], |_| ());
            got.extend(fetched.ranges);
            fetched.partition_error == ErrorCode::CORRUPT_MESSAGE
        });
        assert_eq!(worker.fetch_with(&[], |request| request.topics = Vec::new().into()).succeeded(), [], "{case}");
        file.write_all_at(&[bytes[position]], position as u64).unwrap();
        got.extend(worker.await_records());
        assert!(got.iter().flat_map(|(first, last, _)| *first..=*last).eq(0..15), "{case}: {got:?}");
    }
}

#[test(long)]
fn a_command_that_reads_a_queue_fails_at_lasting_damage() {
    let broker = Broker::own(&options(&["ottla.scrub.interval.ms=0"]));
    on(&broker, "topic create t");
    ["a", "b"].into_iter().for_each(|value| links::write(&broker, "t", value));
    on(&broker, "group reset q --type share --topic t --to-earliest --execute");
    File::options().write(true).open(first_segment(&broker, "t")).unwrap().write_all_at(&[9], 16).unwrap();
    let said = format!("{:?}", ended(&broker, &["consume", "t", "--queue", "q"]));
    assert!(said.contains("CORRUPT_MESSAGE"), "{said}");
}

#[test]
fn a_rejection_of_bytes_that_have_left_the_page_cache_counts_once_they_are_verified() {
    let broker = Broker::own(&options(&["ottla.scrub.interval.ms=0"]));
    let jobs = Jobs::create(&broker);
    jobs.create_group(&broker, 0);
    jobs.produce(&broker, &[2]);
    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.await_records(), [(0, 1, 1)]);
    damage(&broker, &jobs.topic, 0..1);
    evict(&broker, &jobs.topic, 0);
    assert!(worker.acknowledge(&[(0, 1, REJECT)]).is_none());
    assert_eq!(jobs.stored(&broker), (0, 0));
    // The same change again restores the byte.
    damage(&broker, &jobs.topic, 0..1);
    assert_eq!(worker.await_records(), [(0, 1, 2)]);
    evict(&broker, &jobs.topic, 0);
    assert!(worker.acknowledge(&[(0, 1, REJECT)]).is_none());
    assert_eq!(jobs.stored(&broker), (2, 0));
}

#[test]
fn no_number_of_later_deliveries_lets_the_rejection_of_a_damaged_batch_count() {
    let broker = Broker::own(&options(&["ottla.scrub.interval.ms=0"]));
    let jobs = Jobs::create(&broker);
    jobs.create_group(&broker, 0);
    jobs.produce(&broker, &[1]);
    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.await_records(), [(0, 0, 1)]);
    jobs.produce(&broker, &[50; 21]);
    (1..=1050).for_each(|at| assert_eq!(worker.fetch_with(&[], strictly(1)).succeeded(), [(at, at, 1)]));
    damage(&broker, &jobs.topic, 0..1);
    assert!(worker.acknowledge(&[(0, 0, REJECT)]).is_none());
    assert_eq!(jobs.stored(&broker), (0, 0));
}

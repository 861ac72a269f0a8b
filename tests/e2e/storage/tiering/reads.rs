//! Tests that clients read records in the store like local ones.

use harness::calls::topic_name;
use harness::connection::framed;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{BrokerId, ListOffsetsRequest};

use super::*;
use crate::operations::http::{address_in, get};

/// Returns the offset that ListOffsets finds in `t` for `timestamp`.
fn listed(broker: &Broker, timestamp: i64) -> i64 {
    let partition = ListOffsetsPartition::default().with_timestamp(timestamp);
    let topic = ListOffsetsTopic::default().with_name(topic_name("t")).with_partitions(vec![partition]);
    let request = ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(vec![topic]);
    let (mut frame, mut connection) = (framed(10, 1, &request), Connection::open(broker));
    // Version 11 adds the timestamp -6 and no field (KIP-1023). The foreign crate doesn't know it.
    frame[7] = 11;
    connection.send(&frame).unwrap();
    let found = &connection.answer::<ListOffsetsRequest>(10).unwrap().1.topics[0].partitions[0];
    assert_eq!(error_name(found.error_code), "None", "{timestamp}");
    found.offset
}

#[test]
fn reads_and_lookups_cover_both_tiers_also_after_a_crash() {
    let (_store, mut broker) = in_both_tiers();
    let check = |broker: &Broker| {
        assert_eq!([-1, -2, -3, -4, -5, -6].map(|special| listed(broker, special)), [9, 0, 8, 6, 5, 6]);
        for number in 0..9 {
            assert_eq!([-1, 0].map(|ms| listed(broker, time_of(number) + ms)), [number; 2]);
        }
        assert_eq!(listed(broker, time_of(9)), -1);
        assert_reads(broker, "t", 0..9);
        assert_reads(broker, "t --from 4", 4..9);
        assert_eq!(fetch_error(broker, 10), "OffsetOutOfRange");
    };
    check(&broker);
    crash(&mut broker);
    check(&broker);
}

#[test(long)]
fn the_largest_timestamp_may_be_in_the_store() {
    let (_store, broker) = in_both_tiers();
    write(&broker, "t", 0..2);
    move_to_store(&broker, "t");
    assert_eq!(listed(&broker, -3), 8);
    write(&broker, "t", 0..2);
    assert_eq!(listed(&broker, -3), 8);
}

#[test(long)]
fn a_segment_of_several_objects_returns_unchanged_through_a_smaller_cache() {
    let store = DirectoryStore::new();
    let broker = store.broker(&["ottla.tier.cache.bytes=16777216"]);
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", 1);
    for number in 0..24 {
        connection.produce("t", 0, batch::encode(Identity::NONE, &[Record::of(vec![number; 900_000])])).unwrap();
    }
    let written = broker.segment("t", 0);
    move_to_store(&broker, "t");
    assert_eq!((broker.log_bytes("t", 0), store.objects(".log").len()), (0, 2));
    for (offset, batch) in (0..).zip(batch::split(&written)) {
        let fetched = testkit::wait_for("the download", || {
            Some(connection.fetch("t", 0, offset, 1)).filter(|fetched| fetched.error != "OffsetNotAvailable")
        });
        assert!(fetched.records == batch, "{} bytes at {offset}: {}", fetched.records.len(), fetched.error);
    }
}

#[test(long)]
fn a_replay_of_more_partitions_than_the_cache_holds_downloads_each_byte_once() {
    const PARTITIONS: i32 = 12;
    const RECORDS: i64 = 8;
    const VALUE_BYTES: usize = 500_000;
    let store = DirectoryStore::new();
    let options = store.options(&["ottla.tier.cache.bytes=33554432"]);
    let broker = Broker::own(&Vec::from_iter(options.iter().map(String::as_str).chain(["--metrics", "127.0.0.1:0"])));
    let mut connection = Connection::open(&broker);
    connection.create_topic("t", PARTITIONS);
    let batch = batch::encode(Identity::NONE, &[Record::of(vec![7; VALUE_BYTES])]);
    for partition in (0..PARTITIONS).flat_map(|partition| [partition; RECORDS as usize]) {
        connection.produce("t", partition, batch.clone()).unwrap();
    }
    succeed(&broker, "topic alter t --set remote.storage.enable=true --set local.retention.ms=1");
    assert_eventually!((0..PARTITIONS).all(|partition| broker.log_bytes("t", partition) == 0), "not in the store");
    // As Java's consumer does, this one moves the partitions that got records to the end of its list.
    let mut request = fetch_request("t", 0, 0, 1 << 20).with_min_bytes(1).with_max_wait_ms(500).with_max_bytes(2 << 20);
    let first = request.topics[0].partitions[0].clone();
    request.topics[0].partitions = (0..PARTITIONS).map(|index| first.clone().with_partition(index)).collect();
    let mut read_up_to = |total: i64| {
        testkit::wait_until("the records are read", || {
            for data in connection.call(FETCH, &request).responses.remove(0).partitions {
                let (wanted, count) = (&mut request.topics[0].partitions, data.records.unwrap().len() / batch.len());
                if let Some(at) = wanted.iter().position(|one| one.partition == data.partition_index && count > 0) {
                    wanted[at].fetch_offset += count as i64;
                    wanted[at..].rotate_left(1);
                }
            }
            request.topics[0].partitions.iter().map(|one| one.fetch_offset).sum::<i64>() >= total
        });
        let (_, page) = get(&address_in(&broker.stderr()).unwrap(), "/metrics");
        let bytes = page.lines().find_map(|line| line.strip_prefix("ottla_tier_download_bytes_total ")).unwrap();
        bytes.parse::<usize>().unwrap() / (RECORDS as usize * VALUE_BYTES)
    };
    let begun = read_up_to(RECORDS);
    assert!(begun < 8, "the chunks of {begun} partitions leave no room for other readers");
    assert_eq!(read_up_to(i64::from(PARTITIONS) * RECORDS), PARTITIONS as usize);
}

#[test(long)]
fn read_committed_skips_a_transaction_whose_abort_is_in_a_later_segment() {
    let store = DirectoryStore::new();
    let mut broker = store.broker(&[]);
    Connection::open(&broker).create_topic_with("t", 1, &TIERED);
    write(&broker, "t", 0..1);
    await_status(&broker, "t", "earliest_local", 1);
    let [mut commits, mut aborts] = ["commits", "aborts"].map(|id| Writer::start(&broker, id, 600_000));
    for number in [1, 3] {
        write_in(&mut aborts, "t", number);
        write_in(&mut commits, "t", number + 1);
        let next = broker.partition_dir("t", 0).join(format!("{:020}.log", number + 2));
        testkit::wait_until("the segment is sealed", || next.exists());
    }
    commits.commit();
    assert_eq!(status(&broker, "t")["uploaded_end"], 1, "an open transaction was uploaded");
    aborts.abort();
    await_status(&broker, "t", "earliest_local", 7);
    let check = |broker: &Broker| {
        assert_reads(broker, "t --read-uncommitted", 0..5);
        assert_reads(broker, "t --read-committed", [0, 2, 4]);
        assert_reads(broker, "t --read-committed --from 3", [4]);
    };
    check(&broker);
    succeed(&broker, "tier download t");
    check(&broker);
    crash(&mut broker);
    check(&broker);
}

#[test(long)]
fn a_queue_delivers_records_from_the_store_and_copies_them_into_dead_letters() {
    let (_store, broker) = in_both_tiers();
    succeed(&broker, "topic create dlq.t -c errors.deadletterqueue.group.enable=true");
    succeed(
        &broker,
        "config alter --group workers --set share.auto.offset.reset=earliest \
         --set errors.deadletterqueue.topic.name=dlq.t --set errors.deadletterqueue.copy.record.enable=true",
    );
    assert_reads(&broker, "t --queue workers --ack reject", 0..9);
    testkit::wait_until("all letters", || Connection::open(&broker).latest_offset("dlq.t", 0) == Ok(9));
    let mut letters: Vec<i64> = succeed(&broker, "consume dlq.t").lines().map(|line| line.parse().unwrap()).collect();
    letters.sort_unstable();
    assert_eq!(letters, Vec::from_iter(0..9));
}

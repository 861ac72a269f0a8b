//! Tests of the time for which the requests of a producer that lingers gather (ADR 24).

use std::time::{Duration, Instant};

use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::{Connection, framed};
use harness::signal;
use kafka_protocol::messages::ProduceRequest;
use rustix::process::Signal;

use crate::replication::Nodes;

/// Much longer than a useful value, so that a busy machine changes neither the linger nor the wait by much.
const GATHERING: Duration = Duration::from_millis(500);

#[test]
fn the_request_after_two_that_have_lingered_waits_and_is_then_served() {
    let setting = format!("ottla.produce.gather.ms={}", GATHERING.as_millis());
    let nodes = Nodes::start_with(2, &["--set", &setting]);
    let topic = nodes.create("gathered", &["--partitions", "1", "--replication-factor", "2"]);
    nodes.until_in_sync(&topic);
    let leader = nodes.partitions(&topic)[0].leader;
    let (leader, follower) = (nodes.node(leader), nodes.node(nodes.others(leader)[0]));
    let mut producer = Connection::open(leader);
    let fresh = batch::encode(Identity::NONE, &[Record::of("x")]);
    let lingered = batch::at(batch::max_timestamp(&fresh) - 2 * GATHERING.as_millis() as i64, &fresh);
    let request = framed(PRODUCE, 1, &produce_request(&topic, 0, lingered));

    let began = Instant::now();
    // Only requests that wait make the next ones gather, and a disk or a running follower may be too quick for that.
    signal(follower, Signal::STOP);
    producer.send(&request.repeat(2)).unwrap();
    testkit::wait_until("the leader has appended the batches", || leader.log_bytes(&topic, 0) > 0);
    signal(follower, Signal::CONT);
    for offset in 0..2 {
        assert_eq!(base_offset(&producer.answer::<ProduceRequest>(PRODUCE).unwrap().1), Ok(offset));
    }
    assert_eq!(producer.produce(&topic, 0, fresh.clone()), Ok(2));
    assert!(began.elapsed() >= GATHERING);
    // A few bytes wake the event loop again.
    assert_eq!(producer.produce(&topic, 0, fresh), Ok(3));
}

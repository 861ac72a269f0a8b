//! Tests of the fetches of a consumer that has all records, which stay unread until there are new ones (ADR 33).

use kafka_protocol::messages::FetchRequest;
use kafka_protocol::messages::fetch_request::FetchPartition;

use super::strace::{Call, Trace, Tracer, require_strace};
use crate::batch::{self, Identity, Record};
use crate::calls::{FETCH, fetch_request};
use crate::harness::{Broker, unique};
use crate::raw::{Connection, framed};

/// More records than a consumer needs until its fetches are postponed.
const RECORDS: usize = 40;
/// Much longer than the default, so that the records follow each other sooner on a busy machine, too.
const POSTPONING: &str = "ottla.fetch.postpone.ms=1000";

/// A broker with one event loop, a producer, and a consumer that has fetched each record as it came.
struct Tail {
    broker: Broker,
    topic: String,
    producer: Connection,
    consumer: Connection,
    /// A response on this connection shows that the event loop has seen what the others sent before. The producer's
    /// own connection might be read again before the consumer's.
    bystander: Connection,
    /// The next fetch of the consumer.
    fetch: FetchRequest,
}

impl Tail {
    /// The consumer begins with `session_epoch`: 0 opens a fetch session, and -1 does not.
    fn start(setting: &str, session_epoch: i32) -> Tail {
        let settings = ["num.network.threads=1", "ottla.slow.disk.ms=3600000", setting];
        let (broker, topic) = (Broker::own(&settings.map(|one| ["--set", one]).concat()), unique("postponed"));
        let [mut producer, consumer, bystander] = [(); 3].map(|()| Connection::open(&broker));
        producer.create_topic(&topic, 2);
        let fetch = fetch_request(&topic, 0, 0, 1 << 20).with_min_bytes(1).with_max_wait_ms(600_000);
        let mut tail =
            Tail { broker, topic, producer, consumer, bystander, fetch: fetch.with_session_epoch(session_epoch) };
        (0..RECORDS).for_each(|_| tail.pass_record());
        tail
    }

    /// Sends the next fetch, produces a record, and checks that the consumer gets it.
    fn pass_record(&mut self) {
        self.consumer.send(&framed(FETCH, 1, &self.fetch)).unwrap();
        self.bystander.api_versions();
        self.producer.produce(&self.topic, 0, one_record()).unwrap();
        let (_, response) = self.consumer.answer::<FetchRequest>(FETCH).unwrap();
        let (fetched, offset) =
            (&response.responses[0].partitions[0], &mut self.fetch.topics[0].partitions[0].fetch_offset);
        assert_eq!(batch::base_offset(fetched.records.as_ref().unwrap()), *offset);
        *offset = fetched.high_watermark;
        if response.session_id != 0 {
            (self.fetch.session_id, self.fetch.session_epoch) = (response.session_id, self.fetch.session_epoch + 1);
        }
    }

    /// Passes further records. Returns the number of fetches that were read after their record was appended, with the
    /// trace that shows it.
    fn postponed_fetches(&mut self) -> (usize, Trace) {
        require_strace();
        let tracer = Tracer::attach(&self.broker);
        (0..RECORDS).for_each(|_| self.pass_record());
        let trace = tracer.finish_behind(&mut self.producer);
        let fetch_bytes = framed(FETCH, 1, &self.fetch).len() as i64;
        let is_fetch = |call: &Call| call.is_receive() && call.result == fetch_bytes;
        let steps = trace.serving().filter(|call| is_fetch(call) || call.is_write_to(".log")).collect::<Vec<_>>();
        assert_eq!(steps.len(), 2 * RECORDS, "{trace}");
        (steps.chunks(2).filter(|steps| is_fetch(steps[1])).count(), trace)
    }
}

fn one_record() -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of("x")])
}

#[test(needs_tools)]
fn the_fetch_of_a_consumer_that_keeps_up_is_read_when_its_records_are_there() {
    for session_epoch in [-1, 0] {
        let (postponed, trace) = Tail::start(POSTPONING, session_epoch).postponed_fetches();
        // Not all: a postponement may expire while strace attaches, and a timer that nobody uses wakes its last task.
        assert!(postponed > RECORDS * 3 / 4, "{postponed} fetches were postponed\n{trace}");
        assert!(trace.serving().filter(|call| call.name == "setsockopt").count() < RECORDS / 4, "{trace}");
    }
}

#[test(needs_tools)]
fn the_setting_0_postpones_nothing() {
    let (postponed, trace) = Tail::start("ottla.fetch.postpone.ms=0", -1).postponed_fetches();
    assert_eq!(postponed, 0, "{trace}");
}

#[test(needs_tools)]
fn another_request_is_served_without_new_records_and_ends_the_postponements() {
    let mut tail = Tail::start(POSTPONING, -1);
    tail.consumer.api_versions();
    let (postponed, trace) = tail.postponed_fetches();
    assert_eq!(postponed, 0, "{trace}");
}

#[test(needs_tools)]
fn a_seek_that_a_new_record_wakes_ends_the_postponements() {
    for session_epoch in [-1, 0] {
        let mut tail = Tail::start(POSTPONING, session_epoch);
        tail.fetch.topics[0].partitions[0].fetch_offset -= 3;
        tail.pass_record();
        let (postponed, trace) = tail.postponed_fetches();
        assert_eq!(postponed, 0, "{trace}");
    }
}

#[test(needs_tools)]
fn a_resumed_partition_with_older_records_ends_the_postponements() {
    let mut tail = Tail::start(POSTPONING, -1);
    let paused = FetchPartition::default().with_partition(1).with_partition_max_bytes(1 << 20);
    let fetch_both = |tail: &mut Tail| {
        tail.fetch.topics[0].partitions.push(paused.clone());
        tail.pass_record();
        tail.fetch.topics[0].partitions.pop();
    };
    fetch_both(&mut tail);
    tail.pass_record();
    tail.producer.produce(&tail.topic, 1, one_record()).unwrap();
    (0..RECORDS).for_each(|_| tail.pass_record());
    fetch_both(&mut tail);
    let (postponed, trace) = tail.postponed_fetches();
    assert_eq!(postponed, 0, "{trace}");
}

#[test]
fn a_fetch_that_comes_after_its_records_is_served() {
    let mut tail = Tail::start(POSTPONING, -1);
    let offset = tail.producer.produce(&tail.topic, 0, one_record()).unwrap();
    tail.bystander.api_versions();
    let response = tail.consumer.call(FETCH, &tail.fetch);
    assert_eq!(batch::base_offset(response.responses[0].partitions[0].records.as_ref().unwrap()), offset);
}

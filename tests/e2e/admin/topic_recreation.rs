//! Tests with a topic that is deleted and created again without a pause, while clients write to it. A flush, a
//! retention check or a Produce request that meets deleted files may cost a client an error, but never the whole log
//! directory (KAFKA-15391, KAFKA-16157).

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::{Connection, error_name};
use harness::{Broker, unique};
use kafka_protocol::messages::DeleteTopicsRequest;

const WRITERS: usize = 2;
/// The errors that a producer may get while the topic is deleted and created again.
const RETRIABLE: [&str; 2] = ["UnknownTopicOrPartition", "NotLeaderOrFollower"];

#[test(long)]
fn a_topic_comes_and_goes_again_and_again_under_load() {
    storm(&[]);
}

#[test(long)]
fn a_topic_comes_and_goes_again_and_again_while_every_batch_is_flushed() {
    storm(&["--durable"]);
}

fn incarnations() -> usize {
    testkit::slice_or_full(40, 200)
}

fn storm(options: &[&str]) {
    let mut broker = Broker::own(options);
    let (topic, witness) = (unique("storm"), unique("witness"));
    let mut connection = Connection::open(&broker);
    connection.create_topic(&witness, 1);
    let over = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..WRITERS {
            scope.spawn(|| write_until(&over, &broker, &topic));
        }
        // The writers also have to end if an assertion fails.
        let _end = SetOnDrop(&over);
        for n in 0..incarnations() {
            connection.create_topic(&topic, 1);
            connection.produce(&topic, 0, one(&format!("incarnation {n}"))).unwrap();
            assert_eq!(connection.produce(&witness, 0, one(&format!("witness {n}"))), Ok(n as i64));
            delete_topic(&mut connection, &topic);
        }
    });

    connection.create_topic(&topic, 1);
    assert_eq!(connection.produce(&topic, 0, one("the last incarnation")), Ok(0));
    check(&mut connection, &topic, &witness);
    assert!(broker.stop().success(), "the broker must close every log and exit with success");
    broker.start_again();
    check(&mut Connection::open(&broker), &topic, &witness);
    assert!(!broker.stderr().contains("I/O error"), "{}", broker.stderr());
}

/// Produces records to `topic` until `over` is true. Fails the test at any error that is not in [`RETRIABLE`].
fn write_until(over: &AtomicBool, broker: &Broker, topic: &str) {
    let mut connection = Connection::open(broker);
    while !over.load(Ordering::Relaxed) {
        if let Err(error) = connection.produce(topic, 0, one("noise")) {
            assert!(RETRIABLE.contains(&error.as_str()), "a producer got the error {error}");
        }
    }
}

/// Deletes a topic, and panics if the broker refuses.
pub fn delete_topic(connection: &mut Connection, topic: &str) {
    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name(topic)]).with_timeout_ms(30_000);
    let response = connection.call(5, &request);
    assert_eq!(error_name(response.responses[0].error_code), "None");
}

fn check(connection: &mut Connection, topic: &str, witness: &str) {
    assert_eq!(values(connection, topic), ["the last incarnation"]);
    let expected: Vec<_> = (0..incarnations()).map(|n| format!("witness {n}")).collect();
    assert_eq!(values(connection, witness), expected);
}

fn values(connection: &mut Connection, topic: &str) -> Vec<String> {
    let all = connection.fetch_all(topic, 0);
    let records = batch::split(&all).into_iter().flat_map(batch::decode);
    records.map(|(_, record)| String::from_utf8(record.value.unwrap()).unwrap()).collect()
}

fn one(value: &str) -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of(value)])
}

/// A guard for a flag that ends the clients of a test. When the value is dropped, the flag becomes true, so that the
/// clients end even if the test fails.
pub struct SetOnDrop<'a>(pub &'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

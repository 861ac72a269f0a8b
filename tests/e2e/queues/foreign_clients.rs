//! Tests of the unmodified share consumers of Java, librdkafka and franz-go. They also pass on Apache Kafka, with
//! `OTTLA_TEST_BOOTSTRAP`. `tests/foreign/README.md` describes the programs.

use std::collections::BTreeMap;
use std::process::Command;

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::share_calls::{has_group_configs, set_group_configs, start_offset};
use harness::tools::{python, require};
use harness::{Broker, codecs, unique};
use serde_json::{Value, json};

use crate::foreign_clients::clients::{Client, require_fresh};
use crate::foreign_clients::session::{Process, Reply, Session, installed, java_client, source};
use crate::transactions::writer::Writer;

/// The configs of the group. No lock expires while a test waits, so each delivery count is certain.
const CONFIGS: [(&str, &str); 4] = [
    ("share.auto.offset.reset", "earliest"),
    ("share.isolation.level", "read_committed"),
    ("share.delivery.count.limit", "3"),
    ("share.record.lock.duration.ms", "60000"),
];

#[test(needs_tools)]
fn the_share_consumer_of_java_works_and_franz_go_takes_over() {
    work_and_hand_over(Client::Java, Client::FranzGo);
}

#[test(needs_tools)]
fn the_share_consumer_of_librdkafka_works_and_java_takes_over() {
    work_and_hand_over(Client::Confluent, Client::Java);
}

#[test(needs_tools)]
fn the_share_consumer_of_franz_go_works_and_librdkafka_takes_over() {
    work_and_hand_over(Client::FranzGo, Client::Confluent);
}

/// Lets a worker of `first` finish records of all kinds. Then it holds some while a worker of `second` works on the
/// same partition, and is killed.
fn work_and_hand_over(first: Client, second: Client) {
    let commands = [first, second].map(command);
    let broker = Broker::start();
    let mut queue = Queue::create(&broker);
    queue.write_all_kinds(&broker);
    let [mut command, mut other_command] = commands;
    let mut worker = queue.worker(first, &mut command);
    queue.finish_with(&mut worker);

    queue.write(codecs::NONE, &[Job::Accept; 3]);
    let held = testkit::wait_for("the first worker gets records", || Some(worker.poll()).filter(|all| !all.is_empty()));
    queue.note(&held);
    let mut other = queue.worker(second, &mut other_command);
    // A client may fetch ahead of its polls, so the first worker may acquire more records than it shows.
    let unseen_from = queue.connection.latest_offset(&queue.topic, 0).unwrap();
    testkit::wait_until("the second worker gets records while the first one holds others", || {
        queue.write(codecs::NONE, &[Job::Accept]);
        queue.work(&mut other) > 0
    });
    assert!(held.iter().all(|one| queue.delivered[&one.offset] == [1]), "held by two workers: {:?}", queue.delivered);
    drop(worker);
    for one in &held {
        queue.expected.insert(one.offset, vec![1, 2]);
    }
    queue.may_be_second_from = unseen_from;
    queue.finish_with(&mut other);
    other.call(&json!({"op": "close"})).ok("the worker closes");
}

/// The treatment that a record asks for with its value.
#[derive(Clone, Copy, Debug)]
enum Job {
    Accept,
    ReleaseOnce,
    /// The worker releases the record until the broker gives up.
    Release,
    Reject,
    /// The worker renews its lock, if its library can, and then accepts the record.
    Renew,
}

impl Job {
    const ALL: [Job; 5] = [Job::Accept, Job::ReleaseOnce, Job::Release, Job::Reject, Job::Renew];

    fn value(self) -> String {
        format!("{self:?}")
    }

    /// Returns the delivery counts with which a worker gets the record.
    fn deliveries(self) -> Vec<i64> {
        match self {
            Job::Accept | Job::Reject | Job::Renew => vec![1],
            Job::ReleaseOnce => vec![1, 2],
            Job::Release => vec![1, 2, 3],
        }
    }
}

/// A record as a worker got it.
struct Delivery {
    offset: i64,
    job: Job,
    count: i64,
}

impl Delivery {
    fn acknowledgement(&self) -> &'static str {
        match (self.job, self.count) {
            (Job::Release, _) | (Job::ReleaseOnce, 1) => "release",
            (Job::Reject, _) => "reject",
            _ => "accept",
        }
    }
}

/// A topic with one partition, its share group, and the delivery counts of each offset.
struct Queue {
    bootstrap: String,
    connection: Connection,
    topic: String,
    group: String,
    expected: BTreeMap<i64, Vec<i64>>,
    delivered: BTreeMap<i64, Vec<i64>>,
    /// The offset from which on a killed worker may have had the first delivery without showing it.
    may_be_second_from: i64,
}

impl Queue {
    fn create(broker: &Broker) -> Queue {
        let (mut connection, topic, group) = (Connection::open(broker), unique("jobs"), unique("workers"));
        connection.create_topic(&topic, 1);
        set_group_configs(&mut connection, &group, &CONFIGS);
        testkit::wait_until("the group has its configs", || has_group_configs(&mut connection, &group, &CONFIGS));
        let (expected, delivered) = Default::default();
        let bootstrap = broker.bootstrap().to_owned();
        Queue { bootstrap, connection, topic, group, expected, delivered, may_be_second_from: i64::MAX }
    }

    fn worker(&self, client: Client, command: &mut Command) -> Worker {
        let process = Process::start(command.args([&self.bootstrap, &self.group, &self.topic]));
        Worker { client, session: Session::Process(process) }
    }

    /// Writes each job with each codec, in a committed transaction, and in an aborted one.
    fn write_all_kinds(&mut self, broker: &Broker) {
        let mut writer = Writer::start(broker, &self.group, 60_000);
        let first = writer.write(&self.topic, 0, &records(&Job::ALL));
        self.expect(first, &Job::ALL);
        writer.commit();
        writer.write(&self.topic, 0, &records(&Job::ALL));
        writer.abort();
        for codec in codecs::ALL {
            self.write(codec, &Job::ALL);
        }
    }

    /// Writes one batch, and returns its base offset.
    fn write(&mut self, codec: u8, jobs: &[Job]) -> i64 {
        let batch = codecs::encoded(codec, &batch::encode(Identity::NONE, &records(jobs)));
        let first = self.connection.produce(&self.topic, 0, batch).unwrap();
        self.expect(first, jobs);
        first
    }

    fn expect(&mut self, first: i64, jobs: &[Job]) {
        self.expected.extend((first..).zip(jobs.iter().map(|job| job.deliveries())));
    }

    fn note(&mut self, deliveries: &[Delivery]) {
        for one in deliveries {
            let count = if one.offset >= self.may_be_second_from && one.count == 2 { 1 } else { one.count };
            self.delivered.entry(one.offset).or_default().push(count);
        }
    }

    /// Lets the worker poll once and acknowledge its records. Returns their number.
    fn work(&mut self, worker: &mut Worker) -> usize {
        let deliveries = worker.poll();
        self.note(&deliveries);
        if deliveries.iter().any(|one| matches!(one.job, Job::Renew)) {
            worker.renew();
        }
        if !deliveries.is_empty() {
            let types: Vec<&str> = deliveries.iter().map(Delivery::acknowledgement).collect();
            worker.call(&json!({"op": "acknowledge", "types": types})).ok("the broker takes the acknowledgements");
        }
        deliveries.len()
    }

    /// Lets the worker finish all records, and checks that each had the expected deliveries and can have no more.
    fn finish_with(&mut self, worker: &mut Worker) {
        self.work_off(worker);
        // Kafka stores the start offset as it was before an acknowledgement, so one more record must follow.
        let last = self.write(codecs::NONE, &[Job::Accept]);
        self.work_off(worker);
        let start = start_offset(&mut self.connection, &self.group, &self.topic, 0);
        assert!(start.as_ref().is_ok_and(|start| *start >= last), "the group is at {start:?}, not at {last}");
    }

    fn work_off(&mut self, worker: &mut Worker) {
        let count = |all: &BTreeMap<i64, Vec<i64>>| all.values().map(Vec::len).sum::<usize>();
        testkit::poll(testkit::PATIENCE, || {
            self.work(worker);
            (count(&self.delivered) >= count(&self.expected)).then_some(())
        });
        assert_eq!(self.delivered, self.expected, "the delivery counts of each offset, with {:?}", worker.client);
    }
}

fn records(jobs: &[Job]) -> Vec<Record> {
    jobs.iter().map(|job| Record::of(job.value())).collect()
}

/// The process of a share consumer. Dropping the value kills it.
struct Worker {
    client: Client,
    session: Session,
}

impl Worker {
    fn call(&mut self, job: &Value) -> Reply {
        self.session.call(job)
    }

    fn poll(&mut self) -> Vec<Delivery> {
        let delivery = |record: &Value| Delivery {
            offset: record["offset"].as_i64().unwrap(),
            job: Job::ALL.into_iter().find(|job| record["value"] == job.value()).expect("each value names a job"),
            count: record["deliveries"].as_i64().unwrap(),
        };
        self.call(&json!({"op": "poll"})).ok("the worker polls").as_array().unwrap().iter().map(delivery).collect()
    }

    fn renew(&mut self) {
        match self.call(&json!({"op": "renew"})) {
            Reply::Unsupported(_) => {
                assert_eq!(self.client, Client::Confluent, "docs/reference/tested-clients.md says that it renews")
            }
            reply => _ = reply.ok("the broker renews the locks"),
        }
    }
}

/// Returns the command that runs a worker. Ends the test as not run unless its library is installed.
fn command(client: Client) -> Command {
    match client {
        Client::Java => {
            require_fresh("share/java", &["Worker.java"]);
            require("java", &["-version"]);
            java_client("share/java", "Worker")
        }
        Client::FranzGo => {
            require_fresh("share/go", &["go.sum", "main.go"]);
            Command::new(installed("share/go/serve"))
        }
        Client::Confluent => {
            client.require();
            let mut command = Command::new(python());
            command.arg(source("share/worker.py"));
            command
        }
        _ => unreachable!("this client has no share consumer"),
    }
}

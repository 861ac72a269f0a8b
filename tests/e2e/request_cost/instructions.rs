//! Tests that a request of each kind costs the broker no more instructions than a limit. Callgrind counts them.
//!
//! Other load on the machine changes the result by up to 3,000 instructions: an event loop that finds the next request
//! waiting doesn't go to sleep. System calls are not counted here but in the other tests of this folder.

use std::fs;
use std::process::Command;

use harness::batch::{self, Identity, Record};
use harness::broker_process::BrokerProcess;
use harness::calls::{FETCH, fetch_request, topic_name};
use harness::connection::Connection;
use harness::tools::{output_of, require};
use harness::{PATIENCE, ottla_binary, require_optimized_binary};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::{CreateAclsRequest, CreateTopicsRequest, IncrementalAlterConfigsRequest};
use tempfile::TempDir;

/// A kind of request, and the maximum number of user-mode instructions that the broker may need for one. The limits are
/// a quarter above the numbers of a release build, because compilers and processors differ.
struct RequestBudget {
    name: &'static str,
    most: u64,
    send: fn(&mut Connection),
}

const KINDS: [RequestBudget; 4] = [
    RequestBudget { name: "produce one record", most: 14_400, send: |to| produce(to, 1) },
    RequestBudget { name: "produce a thousand records", most: 93_500, send: |to| produce(to, 1000) },
    RequestBudget { name: "fetch one batch", most: 20_800, send: |to| fetch(to, 0, 1) },
    RequestBudget { name: "fetch from 100 idle partitions", most: 95_000, send: fetch_idle },
];
const AUTHORIZER: [&str; 2] =
    ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"];
const TOPIC: &str = "counted";
const IDLE_TOPIC: &str = "idle";
const IDLE_PARTITIONS: i32 = 100;
/// The number of requests of each kind that come before the counted ones and pay the one-time costs.
const WARM_UP: usize = 30;
/// The number of requests of one kind whose instructions are counted. It is large, so that the work of timers hardly
/// counts.
const COUNTED: usize = 500;

#[test(needs_tools, needs_optimized)]
fn requests_stay_within_their_instruction_limits() {
    require_optimized_binary();
    if !cfg!(target_arch = "x86_64") {
        testkit::cannot_run("the limits are for x86-64");
    }
    require("valgrind", &["--version"]);
    let (mut broker, mut connection) = CountedBroker::start(&[]);
    connection.create_topic(TOPIC, 1);
    connection.create_topic(IDLE_TOPIC, IDLE_PARTITIONS);
    broker.tell_callgrind(&["instrumentation", "on"]);
    let mut above = Vec::new();
    for kind in &KINDS {
        (0..WARM_UP).for_each(|_| (kind.send)(&mut connection));
        let each = broker.instructions(|| (0..COUNTED).for_each(|_| (kind.send)(&mut connection))) / COUNTED as u64;
        eprintln!("{}: {each} instructions, limit {}", kind.name, kind.most);
        assert!(each > kind.most / 4, "{}: callgrind has counted only {each} instructions", kind.name);
        if each > kind.most {
            above.push(format!("{}: {each} instructions, expected at most {}", kind.name, kind.most));
        }
    }
    assert!(above.is_empty(), "{}", above.join("\n"));
}

#[test(needs_tools, needs_optimized)]
fn a_change_of_the_metadata_costs_no_more_beside_many_topics_and_acls() {
    require_optimized_binary();
    require("valgrind", &["--version"]);
    let (mut broker, mut connection) = CountedBroker::start(&AUTHORIZER);
    let [few, many] = [0..100, 100..5_000].map(|numbers| {
        broker.tell_callgrind(&["instrumentation", "off"]);
        let names = Vec::from_iter(numbers.map(|number| format!("idle-{number}")));
        for names in names.chunks(1_000) {
            create_topics(&mut connection, names);
            allow_reads(&mut connection, names);
        }
        broker.tell_callgrind(&["instrumentation", "on"]);
        // The cheapest, because the work of timers grows with the cluster.
        let changes = names[..10].iter().map(|name| broker.instructions(|| change_all(&mut connection, name)));
        changes.min().unwrap()
    });
    assert!(many < 2 * few, "{many} instructions beside 5,000 topics and ACLs, and {few} beside 100");
}

/// Alters the topic `name`, creates another topic, and adds an ACL. The node applies changes in order, so it has
/// applied all when the new topic has a leader.
fn change_all(to: &mut Connection, name: &str) {
    let config = AlterableConfig::default().with_name("retention.ms".into()).with_value(Some("123456789".into()));
    let topic = AlterConfigsResource::default().with_resource_type(2).with_resource_name(topic_name(name).0);
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![topic.with_configs(vec![config])]);
    assert_eq!(to.call(1, &request).responses[0].error_code, 0);
    let new = [format!("beside-{name}")];
    allow_reads(to, &new);
    create_topics(to, &new);
}

fn create_topics(to: &mut Connection, names: &[String]) {
    let topic = CreatableTopic::default().with_num_partitions(1).with_replication_factor(1);
    let topics = names.iter().map(|name| topic.clone().with_name(topic_name(name))).collect();
    let response = to.call(7, &CreateTopicsRequest::default().with_topics(topics).with_timeout_ms(60_000));
    assert!(response.topics.iter().all(|topic| topic.error_code == 0), "{:?}", response.topics[0]);
    to.await_leader(names.last().unwrap(), 0);
}

fn allow_reads(to: &mut Connection, topics: &[String]) {
    // Kafka's numbers for a topic, its whole name, Read and Allow.
    let acl = AclCreation::default().with_resource_type(2).with_resource_pattern_type(3).with_operation(3);
    let acl = acl.with_permission_type(3).with_principal("User:alice".into()).with_host("*".into());
    let creations = topics.iter().map(|topic| acl.clone().with_resource_name(topic_name(topic).0)).collect();
    let response = to.call(2, &CreateAclsRequest::default().with_creations(creations));
    assert!(response.results.iter().all(|result| result.error_code == 0), "{:?}", response.results[0]);
}

/// A broker that runs under valgrind, which counts its instructions. The process is killed when the value is dropped.
struct CountedBroker {
    process: BrokerProcess,
    home: TempDir,
    /// The number of files with counts that callgrind has written.
    dumps: u32,
}

impl CountedBroker {
    /// Starts a broker and connects to it. Counting is off, because it would make the start several times slower.
    fn start(settings: &[&str]) -> (CountedBroker, Connection) {
        let home = tempfile::tempdir().unwrap();
        let mut valgrind = Command::new("valgrind");
        valgrind
            .args(["--tool=callgrind", "--instr-atstart=no", "--callgrind-out-file=counts", ottla_binary(), "serve"])
            // Valgrind makes the first appends so slow that their connection would move to another thread.
            .args(["--set", "ottla.slow.disk.ms=3600000"])
            .args(["--set", "num.network.threads=1", "--listen", "127.0.0.1:0", "--data", "data"])
            .args(settings.iter().flat_map(|setting| ["--set", setting]))
            .current_dir(&home)
            // The pipes to vgdb lie there, and a killed valgrind doesn't remove them.
            .env("TMPDIR", home.path());
        let process = BrokerProcess::spawn(&mut valgrind, &home.path().join("stderr")).unwrap();
        let broker = CountedBroker { process, home, dumps: 0 };
        let ready = broker.process.wait_until_ready(PATIENCE).unwrap();
        (broker, Connection::to(&ready.address))
    }

    /// Returns the number of instructions that the broker executes during `work`.
    fn instructions(&mut self, work: impl FnOnce()) -> u64 {
        self.tell_callgrind(&["zero"]);
        work();
        self.tell_callgrind(&["dump"]);
        self.dumps += 1;
        let text = fs::read_to_string(self.home.path().join(format!("counts.{}", self.dumps))).unwrap();
        let total = text.lines().find_map(|line| line.strip_prefix("totals: "));
        total.expect("a file of callgrind ends with its totals").trim().parse().unwrap()
    }

    /// Sends a monitor command to callgrind, and waits until it is carried out.
    fn tell_callgrind(&self, command: &[&str]) {
        let mut vgdb = Command::new("vgdb");
        vgdb.arg(format!("--pid={}", self.process.pid())).args(command).env("TMPDIR", self.home.path());
        output_of(&mut vgdb, b"");
    }
}

impl Drop for CountedBroker {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let stderr = fs::read_to_string(self.home.path().join("stderr")).unwrap_or_default();
            eprintln!("--- stderr of the broker:\n{stderr}---");
        }
    }
}

fn produce(to: &mut Connection, records: usize) {
    let batch = batch::encode(Identity::NONE, &vec![Record::of(vec![b'x'; 100]); records]);
    to.produce(TOPIC, 0, batch).unwrap();
}

fn fetch(to: &mut Connection, offset: i64, max_bytes: i32) {
    assert!(!to.fetch(TOPIC, 0, offset, max_bytes).records.is_empty());
}

/// Fetches from all partitions of a topic without records, as a client does that opens no fetch session.
fn fetch_idle(to: &mut Connection) {
    let mut request = fetch_request(IDLE_TOPIC, 0, 0, 1 << 20);
    let first = request.topics[0].partitions[0].clone();
    request.topics[0].partitions = (0..IDLE_PARTITIONS).map(|index| first.clone().with_partition(index)).collect();
    let partitions = to.call(FETCH, &request).responses.remove(0).partitions;
    assert_eq!(partitions.iter().filter(|partition| partition.error_code == 0).count(), IDLE_PARTITIONS as usize);
}

//! Tests of Kafka Streams, which reads, counts and writes in transactions: each record counts exactly once, whoever is
//! killed.

use std::process::{Child, Stdio};

use harness::Broker;
use harness::connection::Connection;
use harness::tools::output_of;

use super::librdkafka;
use crate::cli::ottla;
use crate::foreign_clients::clients::require_java;
use crate::foreign_clients::session::java_client;
use crate::operations::links::{self, on};
use crate::replication::Nodes;
use crate::streams_groups::streams_groups;

const KEYS: usize = 5;
/// The number of words in each of the pieces that a test writes.
const PIECE: usize = 2000;

/// The application in `tests/foreign/java/Counter.java` at work.
struct StreamsCounter {
    bootstrap: String,
    /// The value of `group.protocol`.
    protocol: &'static str,
    application: Child,
    state: tempfile::TempDir,
    written: usize,
}

impl StreamsCounter {
    /// Creates the topics and starts the application.
    fn start(bootstrap: String, broker: &Broker, protocol: &'static str) -> StreamsCounter {
        require_java();
        for (topic, partitions) in [("words", "3"), ("counts", "1")] {
            output_of(&mut ottla(broker, &["topic", "create", topic, "--partitions", partitions]), b"");
        }
        librdkafka("counts.py", &[&bootstrap, "counts", "0"]);
        let state = tempfile::tempdir().unwrap();
        let application = StreamsCounter::launch(&bootstrap, &state, protocol);
        StreamsCounter { bootstrap, protocol, application, state, written: 0 }
    }

    fn launch(bootstrap: &str, state: &tempfile::TempDir, protocol: &str) -> Child {
        let log = std::fs::File::options().create(true).append(true).open(state.path().join("log")).unwrap();
        let mut command = java_client("java", "Counter");
        command.args([bootstrap, state.path().to_str().unwrap(), protocol]).stdin(Stdio::null());
        command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap()
    }

    /// Writes another piece of words.
    fn write(&mut self, broker: &Broker) {
        let words: String = (self.written..self.written + PIECE).map(|n| format!("{}:{n}\n", n % KEYS)).collect();
        output_of(&mut ottla(broker, &["produce", "words", "-K"]), words.as_bytes());
        self.written += PIECE;
    }

    /// Kills the application, and starts it again.
    fn restart(&mut self) {
        self.application.kill().unwrap();
        self.application.wait().unwrap();
        self.application = StreamsCounter::launch(&self.bootstrap, &self.state, self.protocol);
    }

    /// Waits until all words are counted, and checks that no count is missing or doubled.
    #[track_caller]
    fn assert_exact(&mut self) {
        let ended = self.application.try_wait().unwrap();
        assert!(ended.is_none(), "the application has ended");
        let counts = librdkafka("counts.py", &[&self.bootstrap, "counts", &self.written.to_string()]);
        let expected: Vec<usize> = (1..=self.written / KEYS).collect();
        for key in 0..KEYS {
            assert_eq!(counts[key.to_string()], serde_json::json!(expected), "key {key}");
        }
    }
}

impl Drop for StreamsCounter {
    fn drop(&mut self) {
        let _ = self.application.kill();
        let _ = self.application.wait();
        if std::thread::panicking() {
            let log = std::fs::read_to_string(self.state.path().join("log")).unwrap_or_default();
            eprintln!("the log of the application:\n{log}");
        }
    }
}

/// Counts words while first the broker and then the application is killed.
fn count_through_kills(broker: &mut Broker, protocol: &'static str) -> StreamsCounter {
    let mut counting = StreamsCounter::start(broker.bootstrap().to_owned(), broker, protocol);
    counting.write(broker);
    counting.assert_exact();
    counting.write(broker);
    broker.kill();
    broker.start_again_there();
    counting.write(broker);
    counting.restart();
    counting.write(broker);
    counting.assert_exact();
    counting
}

#[test(needs_tools)]
fn streams_count_exactly_once_through_kills_of_the_broker_and_the_application() {
    count_through_kills(&mut Broker::own(&["--set", "group.initial.rebalance.delay.ms=0"]), "classic");
}

/// KIP-1071. The tasks of the killed application move when its sessions end, so these are short.
#[test(needs_tools)]
fn a_streams_group_counts_exactly_once_through_kills_of_the_broker_and_the_application() {
    let settings = [
        "group.streams.initial.rebalance.delay.ms=0",
        "group.streams.min.heartbeat.interval.ms=200",
        "group.streams.heartbeat.interval.ms=200",
        "group.streams.min.session.timeout.ms=5000",
        "group.streams.session.timeout.ms=5000",
    ];
    let mut broker = Broker::own(settings.map(|setting| ["--set", setting]).as_flattened());
    let _counting = count_through_kills(&mut broker, "streams");
    let mut connection = Connection::open(&broker);
    assert_eq!(streams_groups(&mut connection, &[]), ["counter"]);
    let topics = connection.topics();
    for internal in ["counter-seen-changelog", "counter-seen-repartition"] {
        assert!(topics.iter().any(|topic| topic == internal), "{topics:?}");
    }
}

#[test(needs_tools)]
fn streams_count_exactly_once_while_each_node_is_killed() {
    let mut nodes = Nodes::start(3);
    let mut counting = StreamsCounter::start(nodes.addresses(), nodes.running(), "classic");
    for id in 1..=3 {
        counting.write(nodes.running());
        nodes.node_mut(id).kill();
        counting.write(nodes.running());
        nodes.node_mut(id).start_again_there();
        for topic in ["words", "counts", "__transaction_state", "__consumer_offsets"] {
            nodes.until_in_sync(topic);
        }
    }
    counting.assert_exact();
}

#[test(needs_tools)]
fn streams_count_exactly_once_across_the_promotion_of_a_link() {
    let (source, target, _profiles) = links::pair();
    on(&target, links::CREATE);
    let mut counting = StreamsCounter::start(source.bootstrap().to_owned(), &source, "classic");
    (0..10).for_each(|_| counting.write(&source));
    let mut connection = Connection::open(&source);
    assert_eventually!(connection.last_stable_offset("counts", 0) > 0, "the application counts nothing");
    counting.application.kill().unwrap();
    counting.write(&source);
    // The killed application stays a member for its session. Its open transaction ends after ten seconds.
    on(&target, "link promote old --ignore-members --quiet-time 500ms");
    counting.bootstrap = target.bootstrap().to_owned();
    counting.restart();
    counting.write(&target);
    counting.assert_exact();
}

//! Tests of durable mode: the broker acknowledges a batch after it is on disk, and one `fdatasync` serves many batches.

use std::time::Duration;
use std::{fs, thread};

use harness::batch::{self, Identity, Record};
use harness::calls::{PRODUCE, base_offset, produce_request};
use harness::connection::{Connection, framed};
use harness::{Broker, unique};
use kafka_protocol::messages::ProduceRequest;

use crate::request_cost::strace::{Call, Trace, Tracer, require_strace};

fn small_batch() -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of("a small record")])
}

/// Starts a broker that has already served ten batches, so that a trace shows only the system calls of the requests
/// that follow. Returns the broker, the topic's name and a connection.
fn warm_broker(options: &[&str]) -> (Broker, String, Connection) {
    require_strace();
    let broker = Broker::own(options);
    let topic = unique("durable");
    let mut connection = Connection::open(&broker);
    connection.create_topic(&topic, 1);
    (0..10).for_each(|offset| assert_eq!(connection.produce(&topic, 0, small_batch()), Ok(offset)));
    (broker, topic, connection)
}

fn is_sync_of_log(call: &Call) -> bool {
    matches!(call.name.as_str(), "fdatasync" | "fsync") && call.arguments.contains(".log>")
}

/// Returns the index in `trace` of the first system call from index `from` on for which `is_it` returns true. Panics if
/// there is none.
fn position_of(trace: &Trace, from: usize, is_it: impl Fn(&Call) -> bool) -> usize {
    let later = trace.calls[from..].iter().position(is_it);
    from + later.unwrap_or_else(|| panic!("no such system call after call {from} of the trace:\n{trace}"))
}

#[test(needs_tools)]
fn an_acknowledgement_is_sent_after_the_records_are_synced() {
    let (broker, topic, mut connection) = warm_broker(&["--durable"]);
    let tracer = Tracer::attach(&broker);
    for offset in 10..30 {
        assert_eq!(connection.produce(&topic, 0, small_batch()), Ok(offset));
    }
    let trace = tracer.finish_behind(&mut connection);
    let mut at = 0;
    for _ in 10..30 {
        at = position_of(&trace, at, |call| call.is_write_to(".log"));
        at = position_of(&trace, at, is_sync_of_log);
        let answer = position_of(&trace, at, Call::is_send);
        let next_write = trace.calls[at..answer].iter().find(|call| call.is_write_to(".log"));
        assert!(next_write.is_none(), "the broker must respond before it writes the next batch\n{trace}");
        at = answer;
    }
}

#[test(needs_tools)]
fn one_sync_serves_the_batches_of_many_producers() {
    const PRODUCERS: i32 = 10;
    const BATCHES: i32 = 8;
    let (broker, topic, _) = warm_broker(&["--durable"]);
    // Each sync takes so long that the batches of other producers arrive meanwhile, even on a busy machine.
    let tracer = Tracer::attach_with(&broker, &["-e", "inject=fdatasync:delay_enter=100000"]);
    thread::scope(|scope| {
        for _ in 0..PRODUCERS {
            scope.spawn(|| {
                let mut connection = Connection::open(&broker);
                (0..BATCHES).for_each(|_| assert!(connection.produce(&topic, 0, small_batch()).is_ok()));
            });
        }
    });
    let trace = tracer.finish();
    let syncs = trace.calls.iter().filter(|call| is_sync_of_log(call)).count();
    let batches = (PRODUCERS * BATCHES) as usize;
    assert!(
        syncs >= 1 && syncs < batches / 2,
        "expected fewer than one sync for two batches, got {syncs} syncs for {batches} batches"
    );
}

/// Sends one request with a batch for each partition of `topic`, and checks that all get `offset`.
fn produce_to_all(connection: &mut Connection, topic: &str, partitions: i32, offset: i64) {
    produce_batch_to_all(connection, topic, partitions, small_batch(), offset);
}

/// Sends one request with `batch` for each partition of `topic`, and checks that all get `offset`.
pub fn produce_batch_to_all(connection: &mut Connection, topic: &str, partitions: i32, batch: Vec<u8>, offset: i64) {
    let mut request = produce_request(topic, 0, batch);
    let first = request.topic_data[0].partition_data[0].clone();
    request.topic_data[0].partition_data = (0..partitions).map(|index| first.clone().with_index(index)).collect();
    let response = connection.call(PRODUCE, &request);
    let stored = response.responses[0].partition_responses.iter().map(|one| (one.error_code, one.base_offset));
    assert_eq!(Vec::from_iter(stored), vec![(0, offset); partitions as usize]);
}

/// Ends the test as not run if the filesystem of `broker` can't have a flush journal.
pub fn require_flush_journal(broker: &Broker) {
    if let Err(error) = host::Disk::real().open_filesystem(&broker.data_dir()) {
        testkit::cannot_run(format!("{}: {error}; set TMPDIR", broker.data_dir().display()));
    }
}

/// Returns whether the first log directory of `broker` has a file of the flush journal.
pub fn has_flush_journal(broker: &Broker) -> bool {
    let mut names = fs::read_dir(broker.data_dir()).unwrap().map(|entry| entry.unwrap().file_name());
    names.any(|name| name.to_string_lossy().starts_with(".ottla-flushes-"))
}

#[test(needs_tools)]
fn one_sync_serves_all_partitions_of_a_request() {
    let (broker, _, mut connection) = warm_broker(&["--durable"]);
    require_flush_journal(&broker);
    connection.create_topic("wide", 100);
    produce_to_all(&mut connection, "wide", 100, 0);
    let tracer = Tracer::attach(&broker);
    (1..=10).for_each(|offset| produce_to_all(&mut connection, "wide", 100, offset));
    let trace = tracer.finish_behind(&mut connection);
    let is_sync_of_journal = |call: &Call| call.name == "fdatasync" && call.arguments.contains(".ottla-flushes-");
    let counts =
        [is_sync_of_journal, is_sync_of_log].map(|is_it| trace.calls.iter().filter(|call| is_it(call)).count());
    // A thread that has just synced looks for more work, and so may take the first partitions of the next request.
    assert!(matches!(counts, [10..20, 0]), "{counts:?}\n{trace}");
    let mut at = 0;
    for _ in 0..10 {
        let written = position_of(&trace, at, |call| call.is_write_to(".log"));
        at = position_of(&trace, written, Call::is_send);
        assert!(trace.calls[written..at].iter().any(is_sync_of_journal), "the response doesn't wait\n{trace}");
    }
}

#[test]
fn a_start_after_a_power_failure_takes_the_records_of_many_partitions_from_the_flush_journal() {
    let mut broker = Broker::own(&["--durable"]);
    require_flush_journal(&broker);
    let mut connection = Connection::open(&broker);
    connection.create_topic("wide", 10);
    (0..3).for_each(|offset| produce_to_all(&mut connection, "wide", 10, offset));
    let read_all =
        |broker: &Broker| Vec::from_iter((0..10).map(|index| Connection::open(broker).fetch_all("wide", index)));
    let written = read_all(&broker);
    broker.kill();
    for index in 0..10 {
        fs::write(broker.data_dir().join(format!("wide-{index}/00000000000000000000.log")), "").unwrap();
    }
    // The session no longer names this boot of the machine.
    fs::write(broker.data_dir().join(".ottla-session"), "0\nnone\n").unwrap();
    broker.start_again();
    assert_eq!(read_all(&broker), written);
    produce_to_all(&mut Connection::open(&broker), "wide", 10, 3);
    assert!(has_flush_journal(&broker));
    assert!(broker.stop().success());
    assert!(!has_flush_journal(&broker));
}

#[test]
fn a_graceful_shutdown_removes_the_flush_journal_although_a_partition_is_offline() {
    let mut broker = Broker::own(&["--durable"]);
    require_flush_journal(&broker);
    Connection::open(&broker).create_topic("wide", 10);
    Connection::open(&broker).create_topic("offline", 1);
    broker.kill();
    let segment = broker.data_dir().join("offline-0/00000000000000000000.log");
    fs::remove_file(&segment).unwrap();
    std::os::unix::fs::symlink("nowhere/at-all", &segment).unwrap();
    broker.start_again();
    produce_to_all(&mut Connection::open(&broker), "wide", 10, 0);
    assert!(has_flush_journal(&broker));
    assert!(broker.stop().success());
    assert!(!broker.data_dir().join(".kafka_cleanshutdown").exists() && !has_flush_journal(&broker));
}

#[test(long)]
fn the_flush_journal_of_an_idle_node_ends_within_about_a_minute() {
    let broker = Broker::own(&["--durable"]);
    require_flush_journal(&broker);
    let mut connection = Connection::open(&broker);
    connection.create_topic("wide", 10);
    produce_to_all(&mut connection, "wide", 10, 0);
    assert!(has_flush_journal(&broker));

    let ended = testkit::poll(Duration::from_secs(100), || (!has_flush_journal(&broker)).then_some(()));
    assert!(ended.is_some(), "the flush journal still has the records");

    produce_to_all(&mut connection, "wide", 10, 1);
    assert!(has_flush_journal(&broker));
}

#[test(needs_tools)]
fn without_flushes_another_thread_starts_the_write_back_and_nobody_waits_for_it() {
    let (broker, topic, mut connection) = warm_broker(&[]);
    let tracer = Tracer::attach(&broker);
    let large = batch::encode(Identity::NONE, &[Record::of("x".repeat(500_000))]);
    (10..30).for_each(|offset| assert_eq!(connection.produce(&topic, 0, large.clone()), Ok(offset)));
    let trace = tracer.finish_behind(&mut connection);
    let writer = trace.calls[position_of(&trace, 0, |call| call.is_write_to(".log"))].thread;
    let started = Vec::from_iter(trace.calls.iter().filter(|call| call.name == "sync_file_range"));
    assert!((1..=5).contains(&started.len()), "{trace}");
    let only_starts = |call: &&Call| call.thread != writer && !call.arguments.contains("WAIT");
    assert!(started.iter().all(only_starts) && !trace.calls.iter().any(is_sync_of_log), "{trace}");
    assert!(!has_flush_journal(&broker));
}

#[test(needs_tools)]
fn an_error_of_the_write_back_fails_the_log_directory() {
    let (broker, topic, mut connection) = warm_broker(&[]);
    let _tracer = Tracer::attach_with(&broker, &["-e", "inject=sync_file_range:error=EIO"]);
    let large = batch::encode(Identity::NONE, &[Record::of("x".repeat(500_000))]);
    // A piece has at most 2 MiB.
    (0..5).for_each(|_| _ = connection.try_call(PRODUCE, &produce_request(&topic, 0, large.clone())));
    assert_eventually!(broker.stderr().contains("the log directory failed after an I/O error"), "nobody notices");
}

#[test]
fn pipelined_requests_are_answered_in_order_although_some_wait_for_a_flush() {
    let broker = Broker::own(&["--durable"]);
    let mut connection = Connection::open(&broker);
    let topic = unique("pipelined");
    connection.create_topic(&topic, 1);
    let good = |correlation_id| framed(PRODUCE, correlation_id, &produce_request(&topic, 0, small_batch()));
    let unknown = |correlation_id| framed(PRODUCE, correlation_id, &produce_request("no-such", 0, small_batch()));
    let frames: Vec<u8> = (0..20).flat_map(|id| if id % 3 == 0 { unknown(id) } else { good(id) }).collect();
    connection.send(&frames).unwrap();
    let mut next = 0;
    for id in 0..20 {
        let (answered, response) = connection.answer::<ProduceRequest>(PRODUCE).unwrap();
        assert_eq!(answered, id);
        match id % 3 {
            0 => assert_eq!(base_offset(&response).unwrap_err(), "UnknownTopicOrPartition"),
            _ => {
                assert_eq!(base_offset(&response), Ok(next));
                next += 1;
            }
        }
    }
    let read = connection.fetch_all(&topic, 0);
    assert_eq!(batch::split(&read).len() as i64, next);
}

#[test]
fn a_fetch_after_a_produce_that_waits_for_its_flush_returns_the_records() {
    let broker = Broker::own(&["--durable"]);
    let mut connection = Connection::open(&broker);
    let topic = unique("behind");
    connection.create_topic(&topic, 1);
    let mut frames = framed(PRODUCE, 1, &produce_request(&topic, 0, small_batch()));
    frames.extend(framed(harness::calls::FETCH, 2, &harness::calls::fetch_request(&topic, 0, 0, 1 << 20)));
    connection.send(&frames).unwrap();
    let (_, produced) = connection.answer::<ProduceRequest>(PRODUCE).unwrap();
    assert_eq!(base_offset(&produced), Ok(0));
    let fetch = connection.answer::<kafka_protocol::messages::FetchRequest>(harness::calls::FETCH).unwrap();
    let data = &fetch.1.responses[0].partitions[0];
    assert_eq!((data.error_code, data.high_watermark), (0, 1));
    assert!(!data.records.as_ref().unwrap().is_empty());
}

#[test(needs_tools)]
fn a_topic_can_opt_out_of_durable_mode() {
    let (broker, topic, mut connection) = warm_broker(&["--durable"]);
    let cached = unique("cached");
    connection.create_topic_with(&cached, 1, &[("flush.messages", "9223372036854775807")]);
    assert_eq!(connection.produce(&cached, 0, small_batch()), Ok(0));
    let tracer = Tracer::attach(&broker);
    (1..20).for_each(|offset| assert_eq!(connection.produce(&cached, 0, small_batch()), Ok(offset)));
    let trace = tracer.finish();
    assert_eq!(trace.calls.iter().filter(|call| is_sync_of_log(call)).count(), 0, "{trace}");
    assert_eq!(connection.produce(&topic, 0, small_batch()), Ok(10));
}

#[test]
fn the_ready_line_names_the_durability_mode() {
    for (options, output) in [
        (&["--durable"][..], "durability: disk (group commit)"),
        (&["--set", "log.flush.interval.messages=100"][..], "durability: flush every 100 messages"),
        (&[][..], "durability: page cache"),
    ] {
        let broker = Broker::own(options);
        assert!(broker.ready_line().contains(output), "{}", broker.ready_line());
    }
}

/// A fetch returns all records even if `preadv2` reports the end of the file too early. Linux 5.9 and 5.10 sometimes
/// return 0 there (see BUGS in its manual page).
#[test(needs_tools)]
fn a_read_that_reports_the_end_of_the_file_too_early_hides_no_records() {
    let (broker, topic, mut connection) = warm_broker(&[]);
    let all = connection.fetch(&topic, 0, 0, 1 << 20);
    let tracer = Tracer::attach_with(&broker, &["-e", "inject=preadv2:retval=0"]);
    let fetched = connection.fetch(&topic, 0, 0, 1 << 20);
    let trace = tracer.finish();
    assert_eq!((fetched.error.as_str(), fetched.records), ("None", all.records));
    assert!(trace.calls.iter().any(|call| call.name == "preadv2" && call.result == 0), "{trace}");
}

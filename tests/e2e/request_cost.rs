//! Tests of the system calls that requests cause, traced by strace: a request wakes no other thread, the requests that
//! arrive together cause at most one write for each partition, and large fetches use `sendfile`.

mod cold_reads;
mod instructions;
mod keeping_up;
pub mod strace;

use std::time::{Duration, Instant};

use harness::batch::{self, Identity, Record};
use harness::calls::{FETCH, PRODUCE, base_offset, fetch_request, produce_request};
use harness::connection::{Connection, framed};
use harness::{Broker, unique};
use kafka_protocol::messages::ProduceRequest;

use strace::{Tracer, require_strace};

/// The maximum number of wake-ups that the test allows for each second that a trace has begun, because timers cause
/// some. The tests send many more requests, so a wake-up for each request would exceed it.
const BACKGROUND_CALLS_PER_SECOND: usize = 5;

#[test(needs_tools)]
fn pipelined_produces_cause_one_write_per_partition_and_turn() {
    let (broker, topic, mut connection) = warm_broker();
    let batch = batch::encode(Identity::NONE, &[Record::of("a small record")]);
    let pipelined: Vec<u8> = (0..20)
        .flat_map(|correlation_id| framed(PRODUCE, correlation_id, &produce_request(&topic, 0, batch.clone())))
        .collect();

    let began = Instant::now();
    let tracer = Tracer::attach(&broker);
    connection.send(&pipelined).unwrap();
    let answers: Vec<_> = (0..20).map(|_| connection.answer::<ProduceRequest>(PRODUCE).unwrap()).collect();
    let (trace, traced_for) = (tracer.finish(), began.elapsed());

    for (correlation_id, (answered, response)) in answers.iter().enumerate() {
        assert_eq!(*answered, correlation_id as i32);
        assert_eq!(base_offset(response), Ok(WARM_UP + correlation_id as i64));
    }
    let turns = trace.serving().filter(|call| call.is_receive() && call.result > 0).count();
    let appends = trace.calls.iter().filter(|call| call.is_write_to(".log")).count();
    let sends = trace.serving().filter(|call| call.is_send()).count();
    assert!(turns >= 1, "{trace}");
    assert!(
        appends <= turns,
        "expected at most one write to the log in each turn, got {appends} in {turns} turns\n{trace}"
    );
    assert!(sends <= turns, "expected at most one send in each turn, got {sends} in {turns} turns\n{trace}");
    assert_no_hand_off(&trace, traced_for);
}

#[test(needs_tools)]
fn a_request_wakes_no_thread() {
    let (broker, topic, mut connection) = warm_broker();
    let batch = batch::encode(Identity::NONE, &[Record::of("a small record")]);

    let tracer = Tracer::attach(&broker);
    for offset in WARM_UP..WARM_UP + 100 {
        assert_eq!(connection.produce(&topic, 0, batch.clone()), Ok(offset));
        assert!(!connection.fetch(&topic, 0, offset, 1 << 20).records.is_empty());
    }
    let trace = tracer.finish();

    let appends = trace.calls.iter().filter(|call| call.is_write_to(".log")).count();
    assert_eq!(appends, 100, "{trace}");
    assert!(trace.serving().filter(|call| call.is_send()).count() <= 200, "{trace}");
    // Timers cause some wake-ups, and more the longer a busy machine takes. A hand-off would cause 100 at least.
    let wakes = trace.calls.iter().filter(|call| is_wake_up(call)).count();
    assert!(wakes < 50, "{wakes} wake-ups for 200 requests\n{trace}");
}

#[test(needs_tools)]
fn a_large_fetch_uses_sendfile() {
    const VALUE_LEN: usize = 500_000;
    let (broker, topic, mut connection) = warm_broker();
    let batch = batch::encode(Identity::NONE, &[Record::of(vec![b'x'; VALUE_LEN])]);
    (0..16).for_each(|_| assert!(connection.produce(&topic, 0, batch.clone()).is_ok()));

    let tracer = Tracer::attach(&broker);
    let fetched = connection.fetch(&topic, 0, WARM_UP, 16 << 20).records.len();
    let trace = tracer.finish_behind(&mut connection);

    assert!(fetched > 16 * VALUE_LEN);
    let by_sendfile: i64 =
        trace.calls.iter().filter(|call| call.name == "sendfile" && call.result > 0).map(|call| call.result).sum();
    assert!(
        by_sendfile >= fetched as i64,
        "expected all {fetched} bytes to be sent by sendfile, got {by_sendfile}\n{trace}"
    );
    let copied: i64 = trace.calls.iter().filter(|call| call.is_read_of(".log")).map(|call| call.result).sum();
    assert!(copied < 64 * 1024, "expected less than 64 KiB to be copied from the log, got {copied} bytes\n{trace}");
}

#[test(needs_tools)]
fn a_refused_sendfile_is_replaced_by_reads_and_logged_once() {
    let (broker, topic, mut connection) = warm_broker();
    // The response is larger than the buffers of a socket, and no part of it equals another.
    for first in (0..16).map(|index| index * 125_000_u32) {
        let value = Vec::from_iter((first..first + 125_000).flat_map(u32::to_be_bytes));
        assert!(connection.produce(&topic, 0, batch::encode(Identity::NONE, &[Record::of(value)])).is_ok());
    }
    let stored = broker.segment(&topic, 0);

    for error in ["EINVAL", "ENOSYS", "EOPNOTSUPP", "EPERM"] {
        let tracer = Tracer::attach_with(&broker, &["-e", &format!("inject=sendfile:error={error}")]);
        let fetched = connection.fetch(&topic, 0, 0, 16 << 20).records;
        let trace = tracer.finish_behind(&mut connection);
        assert!(trace.calls.iter().any(|call| call.name == "sendfile"), "{trace}");
        assert!(fetched == stored, "with {error}, the response differs from the segment");
    }
    assert_eq!(broker.stderr().matches("refuses sendfile").count(), 1);
}

#[test(needs_tools)]
fn a_fetch_in_a_long_log_finds_its_position_with_three_reads() {
    let (broker, _, mut connection) = warm_broker();
    let topic = unique("long");
    connection.create_topic(&topic, 1);
    // Each batch is larger than `index.interval.bytes`, so that it gets an index entry. The index has many more entries
    // than one read returns.
    let batch = batch::encode(Identity::NONE, &[Record::of(vec![b'x'; 5_000])]);
    (0..600).for_each(|_| assert!(connection.produce(&topic, 0, batch.clone()).is_ok()));

    let tracer = Tracer::attach(&broker);
    let offsets: Vec<i64> = (0..10).map(|n| 10 + n * 50).collect();
    for &offset in &offsets {
        assert!(!connection.fetch(&topic, 0, offset, 5_000).records.is_empty());
    }
    let trace = tracer.finish_behind(&mut connection);

    let reads_of = |name: &str| trace.serving().filter(|call| call.is_read_of(name)).count();
    assert!(reads_of(".index") <= 2 * offsets.len(), "{trace}");
    // One read returns the header of the batch. A second one copies the batch, which is too small for `sendfile`.
    assert!(reads_of(".log") <= 2 * offsets.len(), "{trace}");
}

/// The number of batches that [`warm_broker`] produces before the trace begins, so that the trace has no one-time
/// costs.
const WARM_UP: i64 = 50;

/// Starts a broker and sends produces and fetches on the returned connection, so that the trace has no one-time costs.
/// Returns `None` if strace doesn't work.
fn warm_broker() -> (Broker, String, Connection) {
    require_strace();
    // Under strace on a busy machine an append may take so long that its connection would move to another thread.
    let broker = Broker::own(&["--set", "ottla.slow.disk.ms=3600000"]);
    let topic = unique("syscalls");
    let mut connection = Connection::open(&broker);
    connection.create_topic(&topic, 1);
    let batch = batch::encode(Identity::NONE, &[Record::of("a small record")]);
    for offset in 0..WARM_UP {
        assert_eq!(connection.produce(&topic, 0, batch.clone()), Ok(offset));
        connection.call(FETCH, &fetch_request(&topic, 0, offset, 1 << 20));
    }
    (broker, topic, connection)
}

/// Fails if an event loop has woken another thread or waited for a lock during the trace: every request must be served
/// by the thread that received it.
fn assert_no_hand_off(trace: &strace::Trace, traced_for: Duration) {
    let wakes = |call: &&strace::Call| is_wake_up(call);
    assert_eq!(trace.serving().filter(wakes).count(), 0, "{trace}");
    let elsewhere = trace.calls.iter().filter(wakes).count();
    let most = BACKGROUND_CALLS_PER_SECOND * (1 + traced_for.as_secs() as usize);
    assert!(elsewhere <= most, "expected at most {most} wake-ups in other threads, got {elsewhere}\n{trace}");
}

fn is_wake_up(call: &strace::Call) -> bool {
    call.name == "futex" || call.is_write_to("[eventfd]")
}

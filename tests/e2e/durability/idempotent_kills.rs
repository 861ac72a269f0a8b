//! Tests with `kill -9` while an idempotent producer sends up to five batches at once to each partition. The process is
//! killed at a random moment and restarted on the same data. The producer then repeats all unacknowledged batches with
//! their old sequence numbers. At the end, every record must be there exactly once, in order and without a gap.

mod load;

use std::collections::HashSet;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use harness::campaign::{cycles, seed};
use harness::connection::Connection;
use harness::{Broker, batch, unique};
use testkit::Random;

use load::IdempotentLoad;

const PARTITIONS: usize = 4;
const KILLS: usize = 20;
const MAX_ANSWERS_BEFORE_KILL: u64 = 400;
const MAX_MICROS_BEFORE_KILL: u64 = 2_000;

#[test(long)]
fn every_record_is_there_once_after_kills_under_load() {
    let mut broker = Broker::own(&[]);
    let seed = seed("idempotent-kills");
    let mut random = Random::new(seed);
    let topic = unique("crash");
    let mut connection = Connection::open(&broker);
    connection.create_topic(&topic, PARTITIONS as i32);
    let mut load = IdempotentLoad::new(&topic, PARTITIONS, connection.init_producer_id());
    let mut producer_ids = HashSet::from([load.producer_id()]);

    for _ in 0..cycles(KILLS) {
        let mut connection = Connection::open(&broker);
        assert!(
            producer_ids.insert(connection.init_producer_id().producer_id),
            "the broker returned the same producer id twice"
        );
        load.resume(&mut connection);
        kill_under_load(&mut broker, &mut load, &mut connection, &mut random);
        broker.start_again();
    }
    let mut connection = Connection::open(&broker);
    load.resume(&mut connection);
    load.drain(&mut connection);
    (0..PARTITIONS).for_each(|partition| verify(&load, &mut connection, &topic, partition));

    // The producer's state survives a clean shutdown too: the broker recognizes its last batch, and accepts the next
    // one.
    assert!(broker.stop().success());
    broker.start_again();
    let mut connection = Connection::open(&broker);
    load.repeat_last(&mut connection);
    load.resume(&mut connection);
    (0..100).for_each(|_| assert!(load.step(&mut connection, &mut random), "the broker closed the connection"));
    load.drain(&mut connection);
    (0..PARTITIONS).for_each(|partition| verify(&load, &mut connection, &topic, partition));
}

/// Sends batches without a pause, and kills the broker at a random moment: after a random number of responses and a
/// random delay.
fn kill_under_load(broker: &mut Broker, load: &mut IdempotentLoad, connection: &mut Connection, random: &mut Random) {
    let answers = random.below(MAX_ANSWERS_BEFORE_KILL);
    let delay = Duration::from_micros(random.below(MAX_MICROS_BEFORE_KILL));
    let (due, is_due) = mpsc::channel();
    thread::scope(|scope| {
        // The thread owns the sender, so that a panic of the load drops it and ends the other thread.
        let due = due;
        scope.spawn(move || {
            // An error means that the load has panicked, and its own message names the reason.
            if is_due.recv().is_ok() {
                spin(delay);
                broker.kill();
            }
        });
        for answer in 0.. {
            if answer == answers {
                due.send(()).expect("the thread that kills the broker waits for this message");
            }
            if !load.step(connection, random) {
                assert!(answer >= answers, "the broker closed the connection");
                break;
            }
        }
    });
    load.take_remaining_answers(connection);
}

/// Fails unless a partition holds exactly the records that the producer `load` has sent, with offset n for record n.
fn verify(load: &IdempotentLoad, connection: &mut Connection, topic: &str, partition: usize) {
    let all = connection.fetch_all(topic, partition as i32);
    let stored: Vec<_> = batch::split(&all).into_iter().flat_map(batch::decode).collect();
    assert_eq!(stored.len(), load.sent(partition), "records in partition {partition}");
    for (n, (offset, record)) in stored.into_iter().enumerate() {
        assert_eq!(offset, n as i64, "offsets of partition {partition}");
        assert_eq!(record, IdempotentLoad::record(partition, n), "partition {partition} at offset {offset}");
    }
}

/// Waits for `time` without yielding the core, so that the process can be killed between any two of its instructions.
fn spin(time: Duration) {
    let start = Instant::now();
    while start.elapsed() < time {
        std::hint::spin_loop();
    }
}

//! Runs the threads that meet on the data path in many interleavings, which `shuttle` chooses.
//!
//! A thread may lose its turn before each use of a lock or an atomic of [`record::sync`]. The clock stands still, so no
//! time-out makes up for a lost wake-up. All interleavings are sequentially consistent: a missing fence isn't found.

use std::cell::Cell;
use std::panic::catch_unwind;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use config::TopicConfig;
use host::{Clock, Disk, SimClock, SimDisk};
use metadata::records::{PartitionRecord, RegisterBrokerRecord, TopicRecord};
use metadata::{Image, LogEnd};
use record::planted::{self, Bug};
use record::sync::{Scheduler, set_scheduler};
use record::{BatchBuilder, BrokerId, Compression, LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};
use shuttle::scheduler::{PctScheduler, RandomScheduler};
use shuttle::{FailurePersistence, Runner, thread};
use storage::{LastShutdown, LogDir};
use wire::ErrorCode;
use wire::messages::fetch::{FetchRequest, ReplicaState};

use super::{PartitionKey, SimulatedBrokerOptions, SimulatedConnection, SimulatedReplicas, frames};

const THIS: BrokerId = BrokerId(1);
const FOLLOWER: BrokerId = BrokerId(2);
const PARTITION: PartitionKey = (Uuid([7; 16]), PartitionIndex(0));
const NOW: Timestamp = Timestamp(1_000_000);
const NOT_WOKEN: &str = "nobody has woken the request";
const LONG: Duration = Duration::from_secs(30);

#[test]
fn a_record_is_not_acknowledged_when_its_leader_is_replaced() {
    explore_with_and_without(Bug::DecidedBatchesAreAcknowledged, "left: Ok(", || {
        let mut broker = Broker::leading(&[THIS, FOLLOWER], TopicConfig::default());
        let mut producer = broker.producer();
        let response = beside(&mut producer, move || broker.follow(&image(&[THIS, FOLLOWER], FOLLOWER, 1)));
        assert_eq!(frames::produced(&response), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
    });
}

#[test]
fn a_commit_wakes_the_producer() {
    let race = || {
        let broker = Broker::leading(&[THIS, FOLLOWER], TopicConfig::default());
        let mut producer = broker.producer();
        let response = beside(&mut producer, move || {
            while broker.replicas.partition(PARTITION).unwrap().reader().end().offset == Offset(0) {
                thread::yield_now();
            }
            broker.fetcher(&follower_fetch(Offset(1))).work().unwrap();
        });
        assert_eq!(frames::produced(&response), Ok(Offset(0)));
    };
    explore_with_and_without(Bug::WaitersCheckOnce, NOT_WOKEN, race);
}

#[test]
fn a_record_wakes_the_consumer() {
    explore_with_and_without(Bug::CommitsWakeNobody, NOT_WOKEN, || {
        let broker = Broker::leading(&[THIS], TopicConfig::default());
        let mut consumer = broker.fetcher(&frames::consumer_fetch(PARTITION, Offset(0), LONG));
        let response = beside(&mut consumer, move || drop(broker.producer().work().unwrap()));
        assert_eq!(frames::fetched(&response).len(), batch().len());
    });
}

#[test]
fn a_record_wakes_the_session_of_a_follower() {
    explore(|| {
        let broker = Broker::leading(&[THIS, FOLLOWER], TopicConfig::default());
        let opening = FetchRequest { session_epoch: 0, max_wait_ms: 0, ..follower_fetch(Offset(0)) };
        let session_id = frames::fetch_response(&broker.fetcher(&opening).work().unwrap()).session_id;
        let next =
            FetchRequest { session_id, session_epoch: 1, topics: Default::default(), ..follower_fetch(Offset(0)) };
        let mut follower = broker.fetcher(&next);
        let response = beside(&mut follower, move || drop(broker.producer().work().unwrap()));
        assert_eq!(frames::fetched(&response).len(), batch().len());
    });
}

#[test]
fn a_new_leader_or_a_deletion_ends_the_wait_of_a_follower() {
    let without_topic = Image::new(Uuid([1; 16])).at(LogEnd { offset: Offset(9), epoch: LeaderEpoch(0) });
    for next in [image(&[THIS, FOLLOWER], FOLLOWER, 1), Arc::new(without_topic)] {
        explore(move || {
            let mut broker = Broker::leading(&[THIS, FOLLOWER], TopicConfig::default());
            let (mut follower, next) = (broker.fetcher(&follower_fetch(Offset(0))), Arc::clone(&next));
            let response = beside(&mut follower, move || broker.follow(&next));
            let topic = frames::fetch_response(&response).responses.iter().next().unwrap();
            assert_ne!(topic.partitions.iter().next().unwrap().error_code, ErrorCode::NONE);
        });
    }
}

#[test]
fn an_append_during_a_flush_gets_a_flush_of_its_own() {
    explore(|| {
        let broker = Broker::leading(&[THIS], TopicConfig { flush_messages: 1, ..TopicConfig::default() });
        let (mut producer, partition) = (broker.producer(), Arc::clone(broker.replicas.partition(PARTITION).unwrap()));
        let response = beside(&mut producer, move || drop(broker.producer().work().unwrap()));
        assert!(frames::produced(&response).is_ok());
        assert_eq!(partition.reader().durable_end().offset, Offset(2));
    });
}

#[test]
fn a_reader_sees_the_offset_and_the_position_of_one_end() {
    explore(|| {
        let broker = Broker::leading(&[THIS], TopicConfig::default());
        let (mut producer, partition) = (broker.producer(), Arc::clone(broker.replicas.partition(PARTITION).unwrap()));
        beside(&mut producer, move || {
            while partition.high_watermark().offset == Offset(0) {
                for end in [partition.reader().end(), partition.high_watermark()] {
                    assert_eq!(i64::from(end.position), end.offset.0 * batch().len() as i64);
                }
                thread::yield_now();
            }
        });
    });
}

/// A broker with one partition.
struct Broker {
    replicas: SimulatedReplicas,
}

impl Broker {
    /// Returns a broker that leads an empty partition, all of whose `replicas` are in sync.
    fn leading(replicas: &[BrokerId], settings: TopicConfig) -> Broker {
        let disk = Disk::sim(SimDisk::new());
        disk.create_dir_all(Path::new("/data")).unwrap();
        let dir = Arc::new(LogDir::new(disk, "/data".into()));
        let options = SimulatedBrokerOptions {
            id: THIS,
            dir,
            stop: LastShutdown::Clean,
            clock: Clock::sim(SimClock::at(NOW.0)),
            max_lag: LONG,
            topic_defaults: settings,
            store: None,
        };
        let mut broker = Broker { replicas: SimulatedReplicas::new(options) };
        broker.follow(&image(replicas, THIS, 0));
        broker
    }

    /// Does the work of the thread `hosting`.
    fn follow(&mut self, image: &Arc<Image>) {
        self.replicas.apply(image, Uuid::ZERO);
    }

    fn producer(&self) -> SimulatedConnection {
        self.replicas.connect(&frames::produce(PARTITION, &batch(), -1))
    }

    fn fetcher(&self, request: &FetchRequest<'_>) -> SimulatedConnection {
        self.replicas.connect(&frames::fetch(request))
    }
}

fn image(replicas: &[BrokerId], leader: BrokerId, epoch: i32) -> Arc<Image> {
    let (replicas, isr) = (replicas.to_vec(), replicas.to_vec());
    let (topic_id, leader_epoch) = (PARTITION.0, LeaderEpoch(epoch));
    let partition =
        PartitionRecord { topic_id, replicas, isr, leader, leader_epoch, partition_epoch: epoch, ..Default::default() };
    let registration = RegisterBrokerRecord { broker_id: THIS, ..Default::default() };
    let records = [registration.into(), TopicRecord { name: "t".into(), topic_id }.into(), partition.into()];
    let end = LogEnd { offset: Offset(2 + i64::from(epoch)), epoch: LeaderEpoch(0) };
    Arc::new(Image::restore(Uuid([1; 16]), end, &records).unwrap())
}

fn batch() -> Vec<u8> {
    let mut batch = BatchBuilder::new(Compression::None);
    batch.append(NOW, None, Some(b"value"), &[]);
    batch.build()
}

fn follower_fetch(offset: Offset) -> FetchRequest<'static> {
    let replica_state = ReplicaState { replica_id: FOLLOWER.0, replica_epoch: 1 };
    FetchRequest { replica_state, ..frames::consumer_fetch(PARTITION, offset, LONG) }
}

/// Serves the one request of `connection` while another thread does `work`. Returns the response, which must be
/// there when that thread has ended.
fn beside(connection: &mut SimulatedConnection, work: impl FnOnce() + Send + 'static) -> Vec<u8> {
    // Until here only one thread has run, so a choice of the scheduler would be wasted.
    set_scheduler(Some(Scheduler { preempt, wait: thread::yield_now }));
    let other = thread::spawn(work);
    let mut response = connection.work().unwrap();
    other.join().unwrap();
    set_scheduler(None);
    response.extend(connection.work().unwrap());
    assert!(connection.is_idle(), "{NOT_WOKEN}");
    response
}

/// Lets the scheduler switch threads. Now and then it must, or PCT would never end the spin of a sequence lock.
fn preempt() {
    thread_local!(static STEPS: Cell<u32> = const { Cell::new(0) });
    STEPS.set(STEPS.get().wrapping_add(1));
    if STEPS.get().is_multiple_of(500) { thread::yield_now() } else { thread::sleep(Duration::ZERO) }
}

/// Runs `race` with random switches of threads, and with a few switches at random steps (PCT).
fn explore(race: impl Fn() + Clone + Send + Sync + 'static) {
    let number = |name, default| std::env::var(name).map_or(default, |value| value.parse().expect("a number"));
    let (seed, schedules) = (number("OTTLA_SEED", 1) as u64, number("OTTLA_SCHEDULES", 500));
    let mut config = shuttle::Config::new();
    // The handlers of a development build need more than the default.
    (config.stack_size, config.failure_persistence) = (1 << 20, FailurePersistence::None);
    Runner::new(RandomScheduler::new_from_seed(seed, schedules), config.clone()).run(race.clone());
    Runner::new(PctScheduler::new_from_seed(seed, 3, schedules), config).run(race);
}

/// Checks that `race` passes, and that with `bug` it fails with this `message`.
fn explore_with_and_without(bug: Bug, message: &str, race: fn()) {
    explore(race);
    let planted = planted::with(bug, || catch_unwind(|| explore(race)));
    set_scheduler(None);
    let panic = planted.expect_err("no interleaving shows the bug");
    let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
    assert!(text.is_some_and(|text| text.contains(message)), "{text:?}");
}

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering;
use std::sync::mpsc;
use std::task::Context;

use config::TopicConfig;
use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use host::{Disk, Pool, SimDisk};
use metrics::Metrics;
use net::wake::Wake;
use record::{BatchBuilder, Compression, Uuid};
use storage::LogDir;

use super::testing::{lead_alone, lead_elsewhere, led_alone};
use super::*;

const NOW: Timestamp = Timestamp(1_000_000);

/// A partition on a simulated disk, with the pool of threads that flush it, for the tests.
struct PartitionFixture {
    /// The sender of a channel for which the only flush thread waits, so that it flushes nothing until the sender is
    /// dropped. The field order matters: the pool waits for that thread when it is dropped.
    held: Option<mpsc::SyncSender<()>>,
    partition: Arc<Partition>,
    _pool: Arc<Pool>,
}

impl std::ops::Deref for PartitionFixture {
    type Target = Arc<Partition>;

    fn deref(&self) -> &Arc<Partition> {
        &self.partition
    }
}

fn partition(sim: &SimDisk, topic: TopicConfig, pool: Pool) -> PartitionFixture {
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let log = Log::create(&dir, "t-0", Uuid([7; 16]), topic.log_config()).unwrap();
    let pool = Arc::new(pool);
    let flush_queue = FlushQueue::new(&pool, Metrics::new(host::Clock::real()), Partition::FLUSH_STEPS);
    PartitionFixture { held: None, partition: led_alone(0, topic, log, flush_queue), _pool: pool }
}

fn flush_messages(flush_messages: i64) -> TopicConfig {
    TopicConfig { flush_messages, ..TopicConfig::default() }
}

/// Appends one batch of `records` records to the partition. Returns the state that the partition must reach before the
/// acknowledgement.
fn append(partition: &Arc<Partition>, records: usize) -> AckCondition {
    let mut builder = BatchBuilder::new(Compression::None);
    (0..records).for_each(|_| _ = builder.append(NOW, None, Some(b"value"), &[]));
    let bytes = builder.build();
    let batch = record::validate(&bytes, &partition.rules(NOW)).unwrap();
    partition.append(&[batch], NOW, &mut storage::AppendOutcomes::new()).unwrap()
}

/// Returns a partition whose only flush thread is busy until the field `held` is dropped.
fn held_partition(sim: &SimDisk, topic: TopicConfig) -> PartitionFixture {
    let pool = Pool::new("held", 1).unwrap();
    let (release, held) = mpsc::sync_channel::<()>(1);
    pool.run(Box::new(move || _ = held.recv()));
    PartitionFixture { held: Some(release), ..partition(sim, topic, pool) }
}

#[test]
fn a_hold_delays_only_the_flushes_that_its_own_thread_requests() {
    let partition = partition(&SimDisk::new(), flush_messages(1), Pool::inline());
    let mut hold = FlushHold::default();
    hold.include(&partition);
    let held = append(&partition, 1);
    std::thread::scope(|scope| _ = scope.spawn(|| partition.flush_if_due(Timestamp(0))));
    assert!(partition.acknowledgement(&held).is_none());
    // The holder may hang in an append to another disk.
    let other = std::thread::scope(|scope| scope.spawn(|| append(&partition, 1)).join().unwrap());
    assert!(matches!(partition.acknowledgement(&other), Some(Ok(()))));
    let last = append(&partition, 1);
    drop(hold);
    assert!(matches!(partition.acknowledgement(&last), Some(Ok(()))));
}

/// A waker that counts its wake-ups and sends a message for each.
struct TestWaker {
    woken: mpsc::SyncSender<()>,
    count: AtomicUsize,
}

impl std::task::Wake for TestWaker {
    fn wake(self: Arc<Self>) {
        self.count.fetch_add(1, Ordering::SeqCst);
        let _ = self.woken.try_send(());
    }
}

fn test_waker() -> (Arc<TestWaker>, mpsc::Receiver<()>) {
    let (woken, receiver) = mpsc::sync_channel(1);
    (Arc::new(TestWaker { woken, count: AtomicUsize::new(0) }), receiver)
}

fn register(waiters: &Waiters, beyond: Offset, waker: &Arc<TestWaker>) {
    let waker = Arc::clone(waker).into();
    waiters.register(beyond, Wake::of(&Context::from_waker(&waker)));
}

fn is_safe(partition: &Partition, point: AckCondition) -> Option<bool> {
    partition.acknowledgement(&point).map(|reached| reached.is_ok())
}

#[test]
fn without_flush_messages_an_acknowledgement_waits_for_no_sync() {
    let sim = SimDisk::new();
    let partition = partition(&sim, TopicConfig::default(), Pool::inline());
    // The first batch of an epoch syncs the epochs' checkpoint.
    append(&partition, 1);
    sim.inject(DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io));
    let until = append(&partition, 2);
    assert_eq!(is_safe(&partition, until), Some(true));
    assert_eq!(partition.high_watermark().offset, Offset(3));
    assert_eq!(partition.reader().durable_end().offset, Offset(0));
}

#[test]
fn a_durable_append_is_neither_acknowledged_nor_read_before_it_is_on_disk() {
    let mut partition = held_partition(&SimDisk::new(), flush_messages(1));
    let (waker, woken) = test_waker();
    let until = append(&partition, 3);
    assert_eq!((until.durable, is_safe(&partition, until)), (Offset(3), None));
    assert_eq!(partition.high_watermark().offset, Offset(0));
    register(partition.flusher.waiters(), Offset(2), &waker);
    partition.held = None;
    woken.recv().unwrap();
    assert_eq!(is_safe(&partition, until), Some(true));
    assert_eq!(partition.high_watermark().offset, Offset(3));
}

#[test]
fn one_flush_serves_all_appends_that_came_before_it() {
    let sim = SimDisk::new();
    let mut partition = held_partition(&sim, flush_messages(1));
    let (waker, woken) = test_waker();
    let untils: Vec<AckCondition> = (0..10).map(|_| append(&partition, 1)).collect();
    register(partition.flusher.waiters(), Offset(9), &waker);
    let before = sim.op_count();
    partition.held = None;
    woken.recv().unwrap();
    assert_eq!(sim.op_count() - before, 1, "one sync");
    assert!(untils.iter().all(|until| is_safe(&partition, *until) == Some(true)));
}

#[test]
fn fetches_are_woken_when_records_become_durable() {
    let mut partition = held_partition(&SimDisk::new(), flush_messages(1));
    let (waker, woken) = test_waker();
    register(&partition.fetch_waiters, Offset(0), &waker);
    append(&partition, 1);
    assert_eq!(waker.count.load(Ordering::SeqCst), 0, "consumers cannot read the records yet");
    partition.held = None;
    woken.recv().unwrap();
}

#[test]
fn an_acknowledgement_leaves_fewer_records_than_flush_messages_undurable() {
    let partition = partition(&SimDisk::new(), flush_messages(5), Pool::inline());
    let until = append(&partition, 4);
    assert_eq!((until.durable, partition.reader().durable_end().offset), (Offset(0), Offset(0)));
    assert_eq!(partition.high_watermark().offset, Offset(4), "consumers read records that are not durable");
    let until = append(&partition, 4);
    assert_eq!((until.durable, partition.reader().durable_end().offset), (Offset(4), Offset(8)));
}

#[test]
fn records_that_the_disk_fails_to_sync_are_never_acknowledged_nor_read() {
    let sim = SimDisk::new();
    let partition = partition(&sim, flush_messages(1), Pool::inline());
    let first = append(&partition, 1);
    sim.inject(DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io));
    let second = append(&partition, 1);
    assert_eq!(is_safe(&partition, first), Some(true));
    assert_eq!(is_safe(&partition, second), Some(false));
    assert_eq!(partition.high_watermark().offset, Offset(1));
    partition.request_flush();
    assert_eq!(is_safe(&partition, second), Some(false), "a failed sync is not tried again");
}

#[test]
fn requests_that_wait_for_the_disk_fail_when_the_partition_is_deleted() {
    let partition = held_partition(&SimDisk::new(), flush_messages(1));
    let (waker, woken) = test_waker();
    let until = append(&partition, 1);
    register(partition.flusher.waiters(), Offset(0), &waker);
    partition.retire();
    woken.recv().unwrap();
    assert!(matches!(partition.acknowledgement(&until), Some(Err(PartitionAppendError::Deleted))));
}

#[test]
fn a_log_whose_append_panicked_cannot_be_moved() {
    let partition = partition(&SimDisk::new(), TopicConfig::default(), Pool::new("flush", 1).unwrap());
    let broken = Arc::clone(&partition);
    let append = std::thread::spawn(move || {
        let _ = broken.log.with(|_| panic!("an append panicked"));
    });
    assert!(append.join().is_err());
    assert!(partition.retire_to_move().is_none() && !partition.is_retired());
    assert!(matches!(partition.retire(), OutOfServiceLog::Broken), "a stop learns that the log is not closed");
}

#[test]
fn a_moved_partition_gives_its_log_away_once_and_stays_moved() {
    let partition = partition(&SimDisk::new(), TopicConfig::default(), Pool::inline());
    assert!(!partition.is_retired());
    assert!(partition.retire_to_move().is_some() && partition.is_retired());
    assert!(partition.retire_to_move().is_none());
    assert!(matches!(partition.retire(), OutOfServiceLog::Already));
    assert!(matches!(partition.retired_error(), PartitionAppendError::Moved));
}

#[test]
fn the_high_watermark_stays_when_a_topic_becomes_durable() {
    let partition = partition(&SimDisk::new(), TopicConfig::default(), Pool::inline());
    append(&partition, 4);
    partition.set_config(TopicSettings::new(flush_messages(1)));
    assert_eq!(partition.high_watermark().offset, Offset(4));
    assert_eq!(append(&partition, 1).durable, Offset(5));
}

#[test]
fn changed_settings_hold_for_the_next_batch() {
    let partition = partition(&SimDisk::new(), TopicConfig::default(), Pool::inline());
    partition.set_config(TopicSettings::new(TopicConfig { max_message_bytes: 10, ..TopicConfig::default() }));
    assert_eq!(partition.rules(NOW).max_message_bytes, 10);
}

#[test]
fn the_only_replica_is_always_enough() {
    let topic = TopicConfig { min_insync_replicas: 3, ..TopicConfig::default() };
    let partition = partition(&SimDisk::new(), topic, Pool::new("test", 1).unwrap());
    assert_eq!(partition.check_in_sync(), Ok(()));
}

#[test]
fn a_partition_serves_clients_only_while_this_node_leads_it_and_in_the_epoch_that_they_know() {
    let partition = partition(&SimDisk::new(), TopicConfig::default(), Pool::inline());
    let check = |known| partition.check_leader(LeaderEpoch(known)).err();
    lead_alone(&partition, 3);
    let fenced = Some(ErrorCode::FENCED_LEADER_EPOCH);
    assert_eq!([-1, 2, 3, 4].map(check), [None, fenced, None, Some(ErrorCode::UNKNOWN_LEADER_EPOCH)]);
    lead_elsewhere(&partition, 4);
    let elsewhere = Some(ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!([-1, 3, 4].map(check), [elsewhere, fenced, elsewhere]);
}

#[test]
fn batches_get_the_epoch_of_the_present_leadership_and_are_refused_without_one() {
    let partition = partition(&SimDisk::new(), TopicConfig::default(), Pool::inline());
    append(&partition, 1);
    lead_alone(&partition, 2);
    append(&partition, 1);
    assert_eq!([0, 1].map(|offset| partition.epoch_at(Offset(offset)).0), [0, 2]);
    lead_elsewhere(&partition, 3);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(NOW, None, Some(b"value"), &[]);
    let bytes = builder.build();
    let batch = record::validate(&bytes, &partition.rules(NOW)).unwrap();
    let appended = partition.append(&[batch], NOW, &mut storage::AppendOutcomes::new());
    assert!(matches!(appended, Err(PartitionAppendError::NotLeader)));
    assert_eq!(partition.reader().end().offset, Offset(2));
}

#[test]
fn requests_that_wait_learn_of_a_new_leader_at_once() {
    let partition = held_partition(&SimDisk::new(), flush_messages(1));
    let ((fetch, fetch_woken), (produce, produce_woken)) = (test_waker(), test_waker());
    let until = append(&partition, 1);
    register(&partition.fetch_waiters, Offset(0), &fetch);
    register(partition.flusher.waiters(), Offset(0), &produce);
    lead_elsewhere(&partition, 1);
    fetch_woken.recv().unwrap();
    produce_woken.recv().unwrap();
    assert!(matches!(partition.acknowledgement(&until), Some(Err(PartitionAppendError::NotLeader))));
}

#[test]
fn a_follower_that_joins_during_a_flush_is_awaited() {
    let partition = held_partition(&SimDisk::new(), flush_messages(1));
    let until = append(&partition, 1);
    let both = [testing::THIS, 2];
    testing::follow(&partition, &testing::assignment(&both, &both, Some(testing::THIS), 0));
    partition.flush();
    assert_eq!(is_safe(&partition, until), None);
    testing::fetched(&partition, 2, 1, 0).unwrap();
    assert_eq!(is_safe(&partition, until), Some(true));
}

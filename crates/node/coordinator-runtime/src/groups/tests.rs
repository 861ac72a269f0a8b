use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use arc_swap::ArcSwap;
use config::TopicConfig;
use coordinator::transactions::ProducerIdentity;
use coordinator::{ClientIdentity, PartitionCommittedOffset, Response};
use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use host::{Clock, Disk, Pool, SimClock, SimDisk};
use record::{Compression, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionMarker, TransactionResult, Uuid};
use replica_runtime::partition::testing::{THIS, assignment, fetched, follow, lead_alone, lead_elsewhere, led_alone};
use replica_runtime::partition::{FlushQueue, Partition, TopicSettings};
use replica_runtime::view::{HostedPartition, HostedTopic};
use storage::{Log, LogDir, ReadOptions, TransactionEnd};
use wire::Array;
use wire::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use wire::messages::offset_commit::{OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use wire::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};

use super::*;
use crate::shards::{CoordinatorStepResult, PendingCommit, PendingResponse, append};

/// A shard of `__consumer_offsets` on a simulated disk, in simulated time, for the tests.
struct ShardFixture {
    /// The sender of a channel for which the only flush thread waits, so that it flushes nothing until the sender is
    /// dropped. The field order matters: the pool waits for that thread when it is dropped.
    held: Option<mpsc::SyncSender<()>>,
    sim: SimDisk,
    sim_clock: SimClock,
    partition: Arc<Partition>,
    context: Arc<ShardContext<Shard>>,
    shard: Arc<HostedShard>,
    _pools: [Arc<Pool>; 2],
}

impl ShardFixture {
    fn new() -> ShardFixture {
        ShardFixture::of(TopicConfig::default(), Pool::inline())
    }

    /// Returns a shard whose commits must wait for the disk. The flush thread is busy until the field `held` is
    /// dropped.
    fn durable() -> ShardFixture {
        let pool = Pool::new("held", 1).unwrap();
        let (release, held) = mpsc::sync_channel::<()>(1);
        pool.run(Box::new(move || _ = held.recv()));
        ShardFixture {
            held: Some(release),
            ..ShardFixture::of(TopicConfig { flush_messages: 1, ..TopicConfig::default() }, pool)
        }
    }

    fn of(topic: TopicConfig, flush_pool: Pool) -> ShardFixture {
        let (sim, sim_clock) = (SimDisk::new(), SimClock::at(1_000_000));
        let disk = Disk::sim(sim.clone());
        disk.create_dir_all(Path::new("/data")).unwrap();
        let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
        let log = Log::create(&dir, "__consumer_offsets-0", Uuid([7; 16]), topic.log_config()).unwrap();
        let (flush_pool, metrics) = (Arc::new(flush_pool), Metrics::new(Clock::sim(sim_clock.clone())));
        let flush_queue = FlushQueue::new(&flush_pool, Arc::clone(&metrics), Partition::FLUSH_STEPS);
        let partition = led_alone(0, topic, log, flush_queue);
        let load_pool = Arc::new(Pool::inline());
        let dependencies = CoordinatorDependencies {
            published: Arc::new(ArcSwap::from_pointee(View::default())),
            pool: Arc::downgrade(&load_pool),
            metrics,
            config: GroupCoordinatorConfig::default(),
            broker: BrokerId(1),
        };
        let context = Arc::clone(GroupCoordinators::new(dependencies).shards.context());
        let shard = HostedShard::open(Arc::clone(&partition), Arc::clone(&context));
        ShardFixture { held: None, sim, sim_clock, partition, context, shard, _pools: [flush_pool, load_pool] }
    }

    /// Returns a second shard that loads its groups from the same log, as another start of the broker would.
    fn loaded_again(&self) -> Arc<HostedShard> {
        HostedShard::open(Arc::clone(&self.partition), Arc::clone(&self.context))
    }

    /// Advances the clock by `time`, then runs the work of the shard's timer, whether it is due or not.
    fn pass(&self, time: Duration) {
        self.sim_clock.advance(time);
        self.shard.timer_expired();
    }

    /// Advances the clock by `time`, then runs the work of the shard's timer if it is due.
    fn pass_to_timer(&self, time: Duration) {
        self.sim_clock.advance(time);
        if self.shard.timer_at().is_some_and(|at| at <= self.context.clock.monotonic()) {
            self.shard.timer_expired();
        }
    }
}

/// Commits `offset` for partition 0 of topic `t` to the group `g`, which has no members.
fn commit(shard: &Arc<HostedShard>, offset: i64) -> Result<CoordinatorStepResult<Vec<ErrorCode>>, ErrorCode> {
    let partitions = [OffsetCommitRequestPartition { committed_offset: offset, ..Default::default() }];
    let topics = [OffsetCommitRequestTopic { name: "t", partitions: Array::from(&partitions), ..Default::default() }];
    let request = OffsetCommitRequest { group_id: "g", topics: Array::from(&topics), ..Default::default() };
    shard.run(Uuid::ZERO, |state, step| state.offset_commit(step, 8, &request))
}

fn committed(shard: &Arc<HostedShard>) -> Result<i64, ErrorCode> {
    let fetched = shard.run(Uuid::ZERO, |state, step| state.offset_fetch(step, "g", None, Some(&[("t", 0)]), true))?;
    let fetched: Vec<PartitionCommittedOffset> = fetched.value?;
    Ok(fetched[0].offset)
}

/// Joins the group `g` with version 3 of JoinGroup, in which the first request needs no member id yet. `id` makes the
/// new member id unique.
fn join(shard: &Arc<HostedShard>, id: u8) -> Result<PendingResponse, ErrorCode> {
    let protocols = [JoinGroupRequestProtocol { name: "range", metadata: b"" }];
    let request = JoinGroupRequest {
        group_id: "g",
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        protocol_type: "consumer",
        protocols: Array::from(&protocols),
        ..Default::default()
    };
    let client = ClientIdentity { id: "c", host: "/127.0.0.1", may_describe: &|_| true };
    shard.run_deferred(Uuid([id; 16]), |state, step, ticket| state.join_group(step, ticket, client, 3, &request))
}

/// Returns the error code of the response to a waiting request, if there is a response by now.
fn response_error(waiting: &PendingResponse) -> Option<Result<ErrorCode, ErrorCode>> {
    waiting.at_once().map(|result| {
        result.map(|outcome| match outcome.value {
            Response::Join(response) => response.error,
            Response::Sync(response) => response.error,
        })
    })
}

#[test]
fn committed_offsets_survive_a_restart() {
    let fixture = ShardFixture::new();
    for offset in [3, 5] {
        assert_eq!(commit(&fixture.shard, offset).unwrap().value, [ErrorCode::NONE]);
    }
    assert_eq!(committed(&fixture.shard), Ok(5));
    assert_eq!(committed(&fixture.loaded_again()), Ok(5));
}

/// The request arrives after the end of its transaction, and the next transaction of the producer must not commit its
/// offset.
#[test]
fn an_offset_for_an_ended_transaction_is_refused() {
    let fixture = ShardFixture::new();
    let producer = |epoch| ProducerIdentity { id: ProducerId(7), epoch: ProducerEpoch(epoch) };
    let commit = |epoch: i16, offset| {
        let partitions = [TxnOffsetCommitRequestPartition { committed_offset: offset, ..Default::default() }];
        let topics =
            [TxnOffsetCommitRequestTopic { name: "t", partitions: Array::from(&partitions), ..Default::default() }];
        let request = TxnOffsetCommitRequest {
            transactional_id: "writer",
            group_id: "g",
            producer_id: 7,
            producer_epoch: epoch,
            generation_id: -1,
            topics: Array::from(&topics),
            ..Default::default()
        };
        let ran =
            fixture.shard.run_in_transaction(producer(epoch), |state, step| state.txn_offset_commit(step, &request));
        ran.map(|ran| ran.value)
    };
    let verify = |epoch| {
        let ProducerIdentity { id, epoch } = producer(epoch);
        let guard = fixture.partition.begin_verification(id, epoch, 0, Timestamp(0)).unwrap().unwrap();
        fixture.partition.complete_verification(id, guard);
    };
    let end = |epoch: i16, result| {
        let ProducerIdentity { id: producer_id, epoch: producer_epoch } = producer(epoch + 1);
        let marker = TransactionMarker { result, coordinator_epoch: 0 };
        fixture
            .shard
            .end_transaction(&TransactionEnd {
                producer_id,
                producer_epoch,
                marker,
                has_own_epoch: true,
                base_timestamp: Timestamp::NONE,
                seen_end: None,
            })
            .unwrap();
    };
    assert_eq!(commit(0, 3), Err(ErrorCode::INVALID_TXN_STATE), "nobody has asked the coordinator");
    verify(0);
    assert_eq!(commit(0, 3), Ok(vec![ErrorCode::NONE]));
    end(0, TransactionResult::Abort);
    assert_eq!(commit(0, 3), Err(ErrorCode::INVALID_PRODUCER_EPOCH));
    end(1, TransactionResult::Commit);
    assert_eq!(committed(&fixture.shard), Ok(-1));
}

#[test]
fn a_commit_that_the_log_refuses_is_dropped_and_the_shard_is_loaded_again() {
    let fixture = ShardFixture::new();
    commit(&fixture.shard, 5).unwrap();
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert_eq!(commit(&fixture.shard, 6).err(), Some(ErrorCode::COORDINATOR_NOT_AVAILABLE));
    assert_eq!(committed(&fixture.shard), Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
    fixture.pass(Duration::from_secs(1));
    assert_eq!(committed(&fixture.shard), Ok(5));
}

#[test]
fn check_writable_reports_a_full_disk() {
    let fixture = ShardFixture::new();
    assert_eq!(fixture.shard.check_writable(), Ok(()));
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert!(commit(&fixture.shard, 6).is_err());
    assert_eq!(fixture.shard.check_writable(), Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));
}

#[test]
fn a_request_that_waits_is_answered_by_a_later_step() {
    let fixture = ShardFixture::new();
    let waiting = join(&fixture.shard, 1).unwrap();
    assert_eq!(response_error(&waiting), None);
    fixture.pass(Duration::from_secs(3));
    assert_eq!(response_error(&waiting), Some(Ok(ErrorCode::NONE)));
}

#[test]
fn the_response_to_a_closed_connection_is_dropped() {
    let fixture = ShardFixture::new();
    let (gone, waiting) = (join(&fixture.shard, 1).unwrap(), join(&fixture.shard, 2).unwrap());
    drop(gone);
    fixture.pass(Duration::from_secs(3));
    fixture.pass(Duration::from_secs(3));
    assert_eq!(response_error(&waiting), Some(Ok(ErrorCode::NONE)));
}

#[test]
fn requests_that_wait_fail_when_the_state_is_dropped_or_the_shard_unloaded() {
    let fixture = ShardFixture::new();
    let waiting = join(&fixture.shard, 1).unwrap();
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert!(commit_to_other(&fixture.shard).is_err());
    assert_eq!(response_error(&waiting), Some(Err(ErrorCode::NOT_COORDINATOR)));
    fixture.pass(Duration::from_secs(1));
    let waiting = join(&fixture.shard, 2).unwrap();
    fixture.shard.unload();
    assert_eq!(response_error(&waiting), Some(Err(ErrorCode::NOT_COORDINATOR)));
    assert_eq!(committed(&fixture.shard), Err(ErrorCode::NOT_COORDINATOR));
}

/// Commits an offset to the group `other`.
fn commit_to_other(shard: &Arc<HostedShard>) -> Result<(), ErrorCode> {
    let partitions = [OffsetCommitRequestPartition::default()];
    let topics = [OffsetCommitRequestTopic { name: "t", partitions: Array::from(&partitions), ..Default::default() }];
    let request = OffsetCommitRequest { group_id: "other", topics: Array::from(&topics), ..Default::default() };
    shard.run(Uuid::ZERO, |state, step| state.offset_commit(step, 8, &request)).map(|_| ())
}

#[test]
fn a_response_waits_until_the_records_that_it_depends_on_are_durable() {
    let mut fixture = ShardFixture::durable();
    let outcome = commit(&fixture.shard, 5).unwrap();
    let commit = outcome.commit.expect("the commit is not durable");
    let fetched =
        fixture.shard.run(Uuid::ZERO, |shard, step| shard.offset_fetch(step, "g", None, None, false)).unwrap();
    assert!(fetched.commit.is_some(), "the fetched offset is not durable");
    fixture.held = None;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    assert_eq!(runtime.block_on(commit.wait()), Ok(()));
    assert_eq!(committed(&fixture.shard), Ok(5));
}

#[test]
fn offsets_that_the_disk_failed_to_sync_are_never_returned() {
    let fixture = ShardFixture::of(TopicConfig { flush_messages: 1, ..TopicConfig::default() }, Pool::inline());
    commit(&fixture.shard, 5).unwrap();
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io));
    assert_eq!(commit(&fixture.shard, 6).err(), Some(ErrorCode::NOT_COORDINATOR));
    // The record is in the log, so the shard loads it, but it stays undurable.
    fixture.pass(Duration::from_secs(1));
    assert!(committed(&fixture.shard).is_err());
    assert!(committed(&fixture.loaded_again()).is_err());
}

#[test]
fn offsets_that_were_loaded_are_returned_only_when_they_are_durable() {
    let mut fixture = ShardFixture::durable();
    commit(&fixture.shard, 5).unwrap();
    let again = fixture.loaded_again();
    let fetched = again.run(Uuid::ZERO, |shard, step| shard.offset_fetch(step, "g", None, None, false)).unwrap();
    let commit = fetched.commit.expect("the commit is not durable");
    fixture.held = None;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    assert_eq!(runtime.block_on(commit.wait()), Ok(()));
    assert_eq!(committed(&again), Ok(5));
}

#[test]
fn on_a_failed_disk_check_writable_fails_and_no_group_gets_a_generation() {
    let fixture = ShardFixture::new();
    let waiting = join(&fixture.shard, 1).unwrap();
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::Io));
    assert!(commit_to_other(&fixture.shard).is_err());
    assert_eq!(response_error(&waiting), Some(Err(ErrorCode::NOT_COORDINATOR)));
    assert_eq!(fixture.shard.check_writable(), Err(ErrorCode::NOT_COORDINATOR));
    fixture.pass(Duration::from_secs(1));
    let waiting = join(&fixture.shard, 1).unwrap();
    for _ in 0..100 {
        fixture.pass(Duration::from_secs(3));
        assert_eq!(response_error(&waiting), None, "the record of the new generation cannot be written");
    }
}

#[test]
fn offsets_of_topics_deleted_while_the_disk_is_full_are_removed_later() {
    let fixture = ShardFixture::new();
    commit(&fixture.shard, 5).unwrap();
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert!(commit(&fixture.shard, 6).is_err());
    fixture.pass(Duration::from_secs(1));
    assert!(fixture.shard.check_writable().is_err());
    fixture.shard.topics_deleted(&[("t".into(), Uuid([9; 16]))]);
    assert_eq!(committed(&fixture.shard), Ok(5));
    assert!(!fixture.partition.dir().check_space().unwrap());
    fixture.pass(Duration::from_secs(1));
    assert_eq!(committed(&fixture.shard), Ok(-1));
}

#[test]
fn a_shard_that_keeps_failing_is_loaded_less_and_less_often() {
    let fixture = ShardFixture::of(TopicConfig { flush_messages: 1, ..TopicConfig::default() }, Pool::inline());
    commit(&fixture.shard, 5).unwrap();
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Sync, InjectedDiskFailure::Io));
    assert!(commit(&fixture.shard, 6).is_err());
    let loads = || fixture.shard.loads();
    let before = loads();
    for _ in 0..10 * 60 {
        fixture.pass_to_timer(Duration::from_secs(1));
    }
    let loads = loads() - before;
    assert!((6..=20).contains(&loads), "{loads} loads in ten minutes");
}

#[test]
fn a_panic_fails_the_requests_that_wait_at_once() {
    let fixture = ShardFixture::new();
    let waiting = join(&fixture.shard, 1).unwrap();
    fixture.shard.contain_panic(|shard| _ = shard.run(Uuid::ZERO, |_, _| panic!("in a step")));
    assert_eq!(response_error(&waiting), Some(Err(ErrorCode::NOT_COORDINATOR)));
    fixture.pass(Duration::from_secs(1));
    assert_eq!(committed(&fixture.shard), Ok(-1));
}

#[test]
fn an_unloaded_shard_is_never_loaded_again() {
    let fixture = ShardFixture::new();
    let outcome = commit(&fixture.shard, 5).unwrap();
    assert!(outcome.commit.is_none());
    fixture.shard.unload();
    fixture.pass(Duration::from_secs(60));
    assert_eq!(committed(&fixture.shard), Err(ErrorCode::NOT_COORDINATOR));
}

/// Returns coordinators without shards, and the topic `__consumer_offsets` with the partition of `fixture` and one that
/// only other brokers have.
fn coordinators(fixture: &ShardFixture) -> (GroupCoordinators, HostedTopic) {
    let dependencies = CoordinatorDependencies {
        published: Arc::clone(&fixture.context.published),
        pool: Weak::new(),
        metrics: Metrics::new(Clock::sim(fixture.sim_clock.clone())),
        config: GroupCoordinatorConfig::default(),
        broker: BrokerId(1),
    };
    let partitions = vec![HostedPartition::Open(Arc::clone(&fixture.partition)), HostedPartition::Elsewhere];
    let topic = HostedTopic { name: OFFSETS_TOPIC.into(), id: Uuid([7; 16]), partitions };
    (GroupCoordinators::new(dependencies), topic)
}

/// The names of groups that are stored in partition 0 and 1 of two partitions.
const GROUPS: [&str; 2] = ["b", "a"];

#[test]
fn stopped_coordinators_open_no_shards() {
    let fixture = ShardFixture::new();
    let (coordinators, topic) = coordinators(&fixture);
    coordinators.shards.host(Some(&topic));
    assert!(coordinators.has_coordinator(GROUPS[0]));
    coordinators.shards.unload();
    coordinators.shards.host(Some(&topic));
    assert!(!coordinators.has_coordinator(GROUPS[0]));
}

#[test]
fn a_node_coordinates_the_groups_whose_partition_it_leads() {
    let fixture = ShardFixture::new();
    let (coordinators, topic) = coordinators(&fixture);
    assert_eq!(coordinators.partition_of("a"), None, "the topic does not exist");
    coordinators.shards.host(Some(&topic));
    assert_eq!(GROUPS.map(|group| coordinators.partition_of(group)), [0, 1].map(|index| Some(PartitionIndex(index))));
    assert_eq!(GROUPS.map(|group| coordinators.has_coordinator(group)), [true, false]);

    let shard = coordinators.shard_of_group(GROUPS[0]).unwrap();
    let waiting = join(&shard, 1).unwrap();
    lead_elsewhere(&fixture.partition, 1);
    coordinators.shards.host(Some(&topic));
    assert_eq!(response_error(&waiting), Some(Err(ErrorCode::NOT_COORDINATOR)));
    assert!(!coordinators.has_coordinator(GROUPS[0]));
    assert_eq!(coordinators.partition_of(GROUPS[0]), Some(PartitionIndex(0)), "clients learn who leads it now");

    lead_alone(&fixture.partition, 2);
    coordinators.shards.host(Some(&topic));
    assert_eq!(committed(&coordinators.shard_of_group(GROUPS[0]).unwrap()), Ok(-1));
}

/// Tests that a shard is loaded again if another broker may have led its partition since: each election raises the
/// leader epoch by one, and metadata that arrives late may contain several.
#[test]
fn a_shard_is_loaded_again_unless_the_leader_has_stayed() {
    let fixture = ShardFixture::new();
    let (coordinators, topic) = coordinators(&fixture);
    let present = || {
        coordinators.shards.host(Some(&topic));
        coordinators.shard_of_group(GROUPS[0]).unwrap()
    };
    let first = present();
    for epoch in [1, 2] {
        lead_alone(&fixture.partition, epoch);
        assert!(Arc::ptr_eq(&first, &present()), "epoch {epoch}");
    }
    lead_alone(&fixture.partition, 4);
    assert!(!Arc::ptr_eq(&first, &present()));
    assert_eq!(committed(&first), Err(ErrorCode::NOT_COORDINATOR));
}

#[test]
fn offsets_are_committed_when_all_replicas_in_sync_have_them() {
    let fixture = ShardFixture::new();
    follow(&fixture.partition, &assignment(&[THIS, 2], &[THIS, 2], Some(THIS), 1));
    let is_committed = || commit_point(&fixture.shard).is_none();
    assert!(commit(&fixture.shard, 5).unwrap().commit.is_some());
    assert!(!is_committed(), "another group member must not see the offset either");
    fetched(&fixture.partition, 2, fixture.partition.reader().end().offset.0, 1).unwrap();
    assert!(is_committed());
    lead_elsewhere(&fixture.partition, 2);
    assert_eq!(commit(&fixture.shard, 6).err(), Some(ErrorCode::NOT_COORDINATOR));
    assert_eq!(committed(&fixture.shard), Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
}

/// Returns the records that a client has to wait for before it may see the present groups.
fn commit_point(shard: &Arc<HostedShard>) -> Option<PendingCommit> {
    shard.read(|_| ()).unwrap().commit
}

#[test]
fn after_a_panic_in_a_step_the_shard_is_loaded_again() {
    let fixture = ShardFixture::new();
    commit(&fixture.shard, 5).unwrap();
    let step = || fixture.shard.run(Uuid::ZERO, |_, _| panic!("in a step"));
    assert!(catch_unwind(AssertUnwindSafe(step)).is_err());
    assert_eq!(committed(&fixture.shard), Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
    fixture.pass(Duration::from_secs(1));
    assert_eq!(committed(&fixture.shard), Ok(5));
}

#[test]
fn offsets_of_topics_deleted_before_a_load_are_removed_after_it() {
    let fixture = ShardFixture::new();
    commit(&fixture.shard, 5).unwrap();
    fixture.sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert!(commit(&fixture.shard, 6).is_err());
    fixture.shard.topics_deleted(&[("t".into(), Uuid([9; 16]))]);
    fixture.pass(Duration::from_secs(1));
    assert_eq!(committed(&fixture.shard), Ok(-1));
    assert_eq!(committed(&fixture.loaded_again()), Ok(-1));
}

#[test]
fn the_records_of_a_step_are_one_batch_unless_that_would_be_too_large() {
    let record =
        |partition| coordinator::Record::OffsetCommit { group: "g".into(), topic: "t".into(), partition, value: None };
    let records: Vec<_> = (0..100).map(record).collect();
    let fixture = ShardFixture::new();
    let batches = || {
        let (end, reader) = (fixture.partition.reader().end(), fixture.partition.reader());
        let slice = reader.read(Offset(0), ReadOptions::up_to(end)).unwrap().unwrap();
        let mut bytes = Vec::new();
        slice.read_into(&mut bytes).unwrap();
        record::batches(&bytes).map(|batch| batch.unwrap().header().record_count).collect::<Vec<_>>()
    };
    let append = || append::append(&fixture.partition, &records, Compression::None, None, Timestamp(1)).unwrap();
    append();
    assert_eq!(batches(), [100]);
    fixture
        .partition
        .set_config(TopicSettings::new(TopicConfig { max_message_bytes: 2_000, ..TopicConfig::default() }));
    append();
    let split = batches();
    assert!(split.len() > 2 && split.iter().sum::<i32>() == 200, "{split:?}");
}

#[test]
fn the_timers_thread_runs_the_timers_of_a_shard() {
    let metrics = Metrics::new(Clock::real());
    let fixture = ShardFixture::new();
    let pool = Arc::new(Pool::inline());
    let dependencies = CoordinatorDependencies {
        published: Arc::clone(&fixture.context.published),
        pool: Arc::downgrade(&pool),
        metrics: Arc::clone(&metrics),
        config: GroupCoordinatorConfig {
            settings: coordinator::Settings { initial_rebalance_delay: Duration::from_millis(1), ..Default::default() },
            ..GroupCoordinatorConfig::default()
        },
        broker: BrokerId(1),
    };
    let coordinators = Arc::new(GroupCoordinators::new(dependencies));
    let thread = GroupCoordinatorThreads::start(&coordinators, pool, &metrics).unwrap();
    let shard = HostedShard::open(Arc::clone(&fixture.partition), Arc::clone(coordinators.shards.context()));
    let waiting = join(&shard, 1).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    assert!(matches!(runtime.block_on(waiting.wait()), Ok(Response::Join(response)) if response.error.is_none()));
    thread.stop();
}

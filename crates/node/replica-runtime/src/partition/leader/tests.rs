use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Wake as WakeTask, Waker};

use config::TopicConfig;
use host::{Disk, Pool, SimDisk};
use metadata::LogEnd;
use metadata::records::{PartitionRecord, RegisterBrokerRecord, TopicRecord};
use metrics::Metrics;
use record::{BatchBuilder, Compression, Timestamp, Uuid};
use storage::{AppendOutcomes, LastShutdown, Log, LogDir};

use super::*;
use crate::partition::ChangedPartitions;
use crate::partition::FlushQueue;
use crate::partition::ack_point::AckCondition;
use crate::partition::errors::PartitionAppendError;
use crate::partition::log_lock::OutOfServiceLog;
use crate::partition::testing::{THIS, assignment, fetched, follow, led_alone, without_role};

const NOW: Timestamp = Timestamp(1_000_000);
/// The brokers that have replicas of the partition. This node is the first one.
const ALL: [i32; 3] = [THIS, 2, 3];

fn flush_queue() -> FlushQueue<Partition> {
    FlushQueue::new(&Arc::new(Pool::inline()), Metrics::new(host::Clock::real()), Partition::FLUSH_STEPS)
}

/// Returns an empty partition that this node leads in epoch 0, with the only replica.
fn alone(topic: TopicConfig) -> Arc<Partition> {
    let disk = Disk::sim(SimDisk::new());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let log = Log::create(&dir, "t-0", Uuid([7; 16]), topic.log_config()).unwrap();
    led_alone(0, topic, log, flush_queue())
}

/// Returns an empty partition that this node leads in epoch 1. All of its replicas are in sync.
fn replicated(topic: TopicConfig) -> Arc<Partition> {
    let partition = alone(topic);
    follow(&partition, &assignment(&ALL, &ALL, Some(THIS), 1));
    partition
}

/// Reports a fetch of each follower at `offset`, in the leader epoch `epoch`.
fn all_fetched(partition: &Arc<Partition>, offset: i64, epoch: i32) {
    [2, 3].iter().for_each(|follower| fetched(partition, *follower, offset, epoch).unwrap());
}

/// Stops the partition as a node does, and returns what the next start makes of its files. It has no role yet.
fn restarted(partition: &Arc<Partition>) -> Arc<Partition> {
    partition.note_high_watermark();
    let OutOfServiceLog::Log(log) = partition.retire() else { panic!("the partition has its log") };
    let dir = Arc::clone(log.dir());
    log.close().unwrap();
    let topic = TopicConfig::default();
    let log = Log::open(&dir, "t-0", topic.log_config(), LastShutdown::Clean).unwrap();
    without_role(topic, log, flush_queue())
}

/// Appends one record to the partition. Returns the state that the partition must reach before the acknowledgement.
fn append(partition: &Arc<Partition>) -> AckCondition {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(NOW, None, Some(b"value"), &[]);
    let bytes = builder.build();
    let batch = record::validate(&bytes, &partition.rules(NOW)).unwrap();
    partition.append(&[batch], NOW, &mut AppendOutcomes::new()).unwrap()
}

fn high_watermark(partition: &Partition) -> i64 {
    partition.high_watermark().offset.0
}

/// Returns whether the partition has reached `point`; `None` while that is not decided.
fn is_safe(partition: &Partition, point: &AckCondition) -> Option<bool> {
    partition.acknowledgement(point).map(|reached| reached.is_ok())
}

/// A waker that counts its wake-ups.
#[derive(Default)]
struct CountingWaker(AtomicUsize);

impl WakeTask for CountingWaker {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, Ordering::SeqCst);
    }
}

#[test]
fn records_are_safe_when_all_replicas_in_sync_have_them() {
    let partition = replicated(TopicConfig::default());
    let point = append(&partition);
    assert_eq!(is_safe(&partition, &point.of_leader()), Some(true), "acks=1 waits for nobody");
    let counter = Arc::<CountingWaker>::default();
    partition.wake_at(&point, &Context::from_waker(&Waker::from(Arc::clone(&counter))));
    fetched(&partition, 2, 1, 1).unwrap();
    assert_eq!((high_watermark(&partition), is_safe(&partition, &point)), (0, None));
    assert_eq!(counter.0.load(Ordering::SeqCst), 0);
    fetched(&partition, 3, 1, 1).unwrap();
    assert_eq!((high_watermark(&partition), is_safe(&partition, &point)), (1, Some(true)));
    assert_eq!(counter.0.load(Ordering::SeqCst), 1, "the request that waits learns of it");
}

#[test]
fn followers_are_woken_by_new_records_and_at_most_once_by_higher_high_watermarks() {
    let partition = replicated(TopicConfig::default());
    let (counter, changes) = (Arc::<CountingWaker>::default(), Arc::<ChangedPartitions>::default());
    let waker = Waker::from(Arc::clone(&counter));
    let wait = |responds_soon| {
        changes.take(|_, _| {});
        changes.wake_on_change(&Context::from_waker(&waker), responds_soon);
    };
    let commit = |end| [2, 3].map(|follower| fetched(&partition, follower, end, 1).unwrap());
    append(&partition);
    append(&partition);
    partition.report_next_change(ReadUpperBound::LogEnd, &changes, 0).expect("the partition has followers");
    wait(false);
    commit(1);
    assert_eq!(counter.0.load(Ordering::SeqCst), 1);
    wait(true);
    commit(2);
    assert_eq!(counter.0.load(Ordering::SeqCst), 1, "the response that is due will have this high watermark");
    append(&partition);
    assert_eq!(counter.0.load(Ordering::SeqCst), 2, "the registration for records has lasted");
}

/// Tests that a producer gets no acknowledgement of records that another leader may have removed, even if this node
/// leads again and the high watermark passes their offsets.
#[test]
fn a_lost_leadership_acknowledges_nothing_any_more() {
    let partition = replicated(TopicConfig::default());
    let point = append(&partition);
    let is_lost = || matches!(partition.acknowledgement(&point), Some(Err(PartitionAppendError::NotLeader)));
    follow(&partition, &assignment(&ALL, &ALL, Some(2), 2));
    assert!(is_lost());
    follow(&partition, &assignment(&ALL, &ALL, Some(THIS), 3));
    all_fetched(&partition, 1, 3);
    assert_eq!(high_watermark(&partition), 1);
    assert!(is_lost());
}

#[test]
fn a_new_epoch_of_the_same_leader_keeps_the_records_and_forgets_the_followers() {
    let partition = replicated(TopicConfig::default());
    let point = append(&partition);
    fetched(&partition, 2, 1, 1).unwrap();
    follow(&partition, &assignment(&ALL, &ALL, Some(THIS), 2));
    assert_eq!(fetched(&partition, 3, 1, 1), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER), "a fetch of the old epoch");
    fetched(&partition, 3, 1, 2).unwrap();
    assert_eq!(is_safe(&partition, &point), None, "broker 2 has not fetched in the new epoch");
    fetched(&partition, 2, 1, 2).unwrap();
    assert_eq!(is_safe(&partition, &point), Some(true));
}

#[test]
fn a_broker_without_a_replica_is_no_follower() {
    let partition = replicated(TopicConfig::default());
    assert_eq!(fetched(&partition, 9, 0, 1), Err(ErrorCode::UNKNOWN_LEADER_EPOCH));
    follow(&partition, &assignment(&ALL, &ALL, Some(2), 2));
    assert_eq!(fetched(&partition, 3, 0, 2), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
}

/// Tests that a new leader tells no latest offset until it knows all committed records (KIP-207).
#[test]
fn a_new_leader_begins_with_the_high_watermark_that_it_knew() {
    let partition = replicated(TopicConfig::default());
    append(&partition);
    all_fetched(&partition, 1, 1);
    append(&partition);
    let partition = restarted(&partition);
    follow(&partition, &assignment(&ALL, &ALL, Some(THIS), 2));
    assert_eq!((high_watermark(&partition), partition.reader().end().offset), (1, Offset(2)));
    assert_eq!(partition.latest_offset(ReadUpperBound::HighWatermark), Err(ErrorCode::OFFSET_NOT_AVAILABLE));
    assert_eq!(partition.latest_offset(ReadUpperBound::LogEnd), Ok(Offset(2)));
    all_fetched(&partition, 2, 2);
    assert_eq!(partition.latest_offset(ReadUpperBound::HighWatermark), Ok(Offset(2)));
}

#[test]
fn a_follower_never_shows_more_than_its_own_log() {
    let partition = replicated(TopicConfig::default());
    (0..3).for_each(|_| _ = append(&partition));
    let partition = restarted(&partition);
    follow(&partition, &assignment(&ALL, &ALL, Some(2), 2));
    let after = |of_leader| {
        partition.follow_high_watermark(Offset(of_leader));
        high_watermark(&partition)
    };
    assert_eq!([0, 2, 1, 10].map(after), [0, 2, 2, 3]);
    partition.log.with(|log| log.delete_for(&deletion::Reason::Unfinished).truncate_to(Offset(1))).unwrap().unwrap();
    assert_eq!(after(0), 1);
}

/// Tests that the high watermark stands still, and that no producer with `acks=all` may write, while too few replicas
/// are in sync (KIP-966).
#[test]
fn too_few_replicas_in_sync_commit_nothing() {
    let partition = replicated(TopicConfig { min_insync_replicas: 2, ..TopicConfig::default() });
    assert_eq!(partition.check_in_sync(), Ok(()));
    follow(&partition, &assignment(&ALL, &[THIS], Some(THIS), 2));
    assert_eq!(partition.check_in_sync(), Err(ErrorCode::NOT_ENOUGH_REPLICAS));
    let point = append(&partition);
    assert_eq!(is_safe(&partition, &point), None);
    follow(&partition, &assignment(&[THIS], &[THIS], Some(THIS), 3));
    assert_eq!((partition.check_in_sync(), is_safe(&partition, &point)), (Ok(()), Some(true)), "one replica is enough");
}

#[test]
fn a_leader_alone_in_sync_commits_at_once() {
    let partition = replicated(TopicConfig::default());
    follow(&partition, &assignment(&ALL, &[THIS], Some(THIS), 2));
    let point = append(&partition);
    assert_eq!((high_watermark(&partition), is_safe(&partition, &point)), (1, Some(true)));
}

#[test]
fn a_partition_that_gets_its_first_followers_keeps_its_high_watermark() {
    let partition = alone(TopicConfig::default());
    assert_eq!(append(&partition).committed, None, "no other replica matters");
    follow(&partition, &assignment(&ALL, &[THIS], Some(THIS), 0));
    assert_eq!(partition.latest_offset(ReadUpperBound::HighWatermark), Ok(Offset(1)));
}

#[test]
fn consumers_read_from_a_close_replica_that_is_in_sync_and_has_their_record() {
    let partition = replicated(TopicConfig::default());
    follow(&partition, &assignment(&ALL, &[THIS, 2], Some(THIS), 2));
    append(&partition);
    fetched(&partition, 2, 1, 2).unwrap();
    let closest = |nearer: &[i32], offset| {
        let nearer: Vec<BrokerId> = nearer.iter().copied().map(BrokerId).collect();
        partition.closest_of(&nearer, Offset(offset)).map(|id| id.0)
    };
    assert_eq!(closest(&[2, 3], 1), Some(2));
    assert_eq!(closest(&[2, 3], 2), None, "broker 2 lacks the record");
    assert_eq!(closest(&[3], 0), None, "broker 3 is not in sync");
}

#[test]
fn records_are_deleted_when_all_living_followers_have_deleted_them() {
    let partition = replicated(TopicConfig::default());
    append(&partition);
    let low = |is_alive: &dyn Fn(BrokerId) -> bool| partition.low_watermark(is_alive).0;
    assert_eq!(low(&|_| true), -1, "no follower has fetched yet");
    all_fetched(&partition, 1, 1);
    partition.advance_start(Offset(1), &partition.retention()).unwrap();
    assert_eq!(low(&|_| true), 0);
    fetched(&partition, 2, 1, 1).unwrap();
    assert_eq!((low(&|_| true), low(&|id| id == BrokerId(2))), (0, 1));
    fetched(&partition, 3, 1, 1).unwrap();
    assert_eq!(low(&|_| true), 1);
}

#[test]
fn replicas_that_are_being_added_count_unless_all_controllers_leave_them_out() {
    use metadata::features::{OLDEST_OTTLA_LEVEL, OTTLA_FEATURE};
    use metadata::records::{FeatureRange, PartitionRecord, RegisterControllerRecord, TopicRecord};
    // The highest level of each controller; those of Apache Kafka have 0.
    for (levels, takes_records) in
        [(&[OLDEST_OTTLA_LEVEL; 2][..], true), (&[OLDEST_OTTLA_LEVEL, 0], false), (&[], false)]
    {
        let partition = alone(TopicConfig { min_insync_replicas: 2, ..TopicConfig::default() });
        let (topic_id, ids) = (partition.topic_id(), |ids: &[i32]| ids.iter().copied().map(BrokerId).collect());
        let raised = PartitionRecord {
            topic_id,
            replicas: ids(&[THIS, 2, 3]),
            adding_replicas: ids(&[2, 3]),
            isr: ids(&[THIS]),
            leader: BrokerId(THIS),
            leader_epoch: partition.leader_epoch(),
            ..Default::default()
        };
        let mut image = Image::default();
        image.apply(&TopicRecord { name: "t".into(), topic_id }.into()).unwrap();
        image.apply(&raised.into()).unwrap();
        for (id, level) in (0..).zip(levels) {
            let range =
                FeatureRange { name: OTTLA_FEATURE.into(), min_supported_version: 0, max_supported_version: *level };
            let end_points = vec![metadata::Endpoint {
                listener: "CONTROLLER".into(),
                host: "node".into(),
                port: 9093,
                security_protocol: metadata::SecurityProtocol::Plaintext,
            }];
            let controller = RegisterControllerRecord {
                controller_id: BrokerId(id),
                end_points,
                features: vec![range],
                ..Default::default()
            };
            image.apply(&controller.into()).unwrap();
        }
        let assignment = &image.topic("t").unwrap().partitions[0];
        partition.count_like_controllers(replica::Assignment { own: BrokerId(THIS), partition: assignment }, &image);
        follow(&partition, assignment);
        assert_eq!(partition.check_in_sync().is_ok(), takes_records, "{levels:?}");
    }
}

#[test]
fn min_insync_replicas_never_demands_more_replicas_than_the_partition_has() {
    for (min_insync_replicas, replicas, needed) in [(1, 1, 1), (2, 1, 1), (2, 3, 2), (5, 3, 3), (u32::MAX, 1, 1)] {
        let partition = alone(TopicConfig { min_insync_replicas, ..TopicConfig::default() });
        assert_eq!(partition.min_in_sync(replicas), needed, "{min_insync_replicas} demanded of {replicas}");
    }
}

#[test]
fn a_follower_in_a_failed_log_directory_does_not_join() {
    let partition = replicated(TopicConfig::default());
    follow(&partition, &assignment(&ALL, &[THIS, 3], Some(THIS), 2));
    all_fetched(&partition, 0, 2);
    let (working, failed) = (Uuid([8; 16]), Uuid([9; 16]));
    let joins = |directory| {
        // The controllers have removed the failed directory from the list.
        let log_dirs = vec![working];
        let broker = RegisterBrokerRecord {
            broker_id: BrokerId(2),
            broker_epoch: 1,
            log_dirs,
            fenced: false,
            ..Default::default()
        };
        let replicas = PartitionRecord {
            topic_id: partition.topic_id(),
            replicas: ALL.map(BrokerId).into(),
            isr: vec![BrokerId(THIS), BrokerId(3)],
            leader: BrokerId(THIS),
            directories: vec![directory; ALL.len()],
            ..Default::default()
        };
        let topic = TopicRecord { name: "t".into(), topic_id: partition.topic_id() };
        let end = LogEnd { offset: Offset(3), epoch: LeaderEpoch(0) };
        let image = Image::restore(Uuid([1; 16]), end, &[topic.into(), replicas.into(), broker.into()]).unwrap();
        partition.alteration(&image, Duration::from_secs(30), Duration::ZERO).is_some()
    };
    assert!(!joins(failed));
    assert!(joins(working));
}

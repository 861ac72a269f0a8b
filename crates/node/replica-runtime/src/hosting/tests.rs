use std::path::{Path, PathBuf};

use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use host::{Clock, Disk, SimClock, SimDisk};
use metadata::records::{
    ConfigRecord, ConfigResource, KeptPartition, KeptTopicRecord, PartitionOrigin, PartitionRecord,
    RegisterBrokerRecord, TopicOriginRecord, TopicRecord,
};
use metadata::topic_copy::LogCut;
use metadata::{LogEnd, Record};
use metrics::Metrics;
use record::{BatchBuilder, Compression, LeaderEpoch, Offset, Timestamp, Uuid};
use storage::{LastShutdown, LogDir};
use wire::ErrorCode;

use super::*;
use crate::replica_fetcher::testing::replica_fetchers;
use crate::topic_copies::TopicCopies;

const BROKER: BrokerId = BrokerId(1);
const TOPIC: Uuid = Uuid([7; 16]);
const INCARNATION: Uuid = Uuid([1; 16]);

fn hosting(sim: &SimDisk) -> HostedLogs {
    let disk = Disk::sim(sim.clone());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let pool = Arc::new(Pool::inline());
    let opener = LogOpener {
        dirs: Arc::new(LogDirs::new(vec![Arc::new(LogDir::new(disk.clone(), PathBuf::from("/data")))], Some(0), false)),
        stops: vec![LastShutdown::PowerFailure],
        threads: 2,
        clock: Clock::sim(SimClock::at(0)),
        metrics: Metrics::new(Clock::sim(SimClock::at(0))),
    };
    let trash = Trash::new(disk, Arc::clone(&pool));
    let replication = ReplicationContext {
        remote_store: Arc::new(RemoteStore::new(&config::Config::default(), record::Uuid::ZERO, host::Clock::real())),
        followers: replica_fetchers(trash.clone()),
        alterations: IsrChangeQueue::default(),
        throttles: Arc::default(),
        scrubber: Arc::default(),
        rates: ThrottledRates::default(),
    };
    HostedLogs::new(opener, BROKER, TopicConfig::default(), Vec::new(), vec![pool], trash, replication)
}

/// Returns cluster metadata with the topic `t`, which has `partitions` partitions on this node, and with `configs`:
/// each is a resource, a key and its value.
fn image(partitions: i32, configs: &[(ConfigResource, &str, &str)]) -> Image {
    let mut records = topic(&vec![(&[1][..], Some(1), 0); partitions as usize]);
    let config = |(resource, key, value): &(ConfigResource, &str, &str)| {
        Record::from(ConfigRecord::new(resource, *key, Some((*value).into())))
    };
    records.extend(configs.iter().map(config));
    Image::restore(Uuid::ZERO, LogEnd::START, &records).unwrap()
}

/// A partition in the cluster metadata: the ids of the brokers that have a replica, the leader, and the leader epoch.
type ReplicaAssignment<'a> = (&'a [i32], Option<i32>, i32);

/// Returns cluster metadata with the topic `t`, which has these partitions.
fn cluster(partitions: &[ReplicaAssignment<'_>]) -> Image {
    Image::restore(Uuid::ZERO, LogEnd::START, &topic(partitions)).unwrap()
}

/// Returns the records that register this node and create the topic `t` with these partitions.
fn topic(partitions: &[ReplicaAssignment<'_>]) -> Vec<Record> {
    let partition = |(index, &(replicas, leader, leader_epoch)): (i32, &ReplicaAssignment<'_>)| {
        let replicas: Vec<BrokerId> = replicas.iter().copied().map(BrokerId).collect();
        Record::from(PartitionRecord {
            topic_id: TOPIC,
            partition_id: PartitionIndex(index),
            isr: replicas.clone(),
            replicas,
            leader: leader.map_or(BrokerId::NONE, BrokerId),
            leader_epoch: LeaderEpoch(leader_epoch),
            ..Default::default()
        })
    };
    let this = RegisterBrokerRecord { broker_id: BROKER, incarnation_id: INCARNATION, ..Default::default() };
    let mut records = vec![this.into(), TopicRecord { name: "t".into(), topic_id: TOPIC }.into()];
    records.extend((0..).zip(partitions).map(partition));
    records
}

/// Returns a partition of the topic `t` whose log is open on this node.
fn partition(view: &View, index: i32) -> &Arc<Partition> {
    view.topic("t").unwrap().open_partition(PartitionIndex(index)).unwrap()
}

/// Returns the error for a client that wants to use a partition of the topic `t`; `NONE` if this node serves the
/// partition.
fn error(view: &View, index: i32) -> ErrorCode {
    let found = view.topic("t").unwrap().partition(PartitionIndex(index));
    found.map_or_else(|error| error.code, |_| ErrorCode::NONE)
}

fn max_message_bytes(view: &View) -> Vec<u32> {
    let topic = view.topic("t").unwrap();
    topic.open_partitions().map(|partition| partition.rules(Timestamp(0)).max_message_bytes).collect()
}

fn open_partitions(view: &View) -> usize {
    view.topic("t").unwrap().open_partitions().count()
}

/// Applies `image` as the thread `hosting` does, and returns the view that the thread would publish.
fn publish(hosting: &mut HostedLogs, view: &View, image: Image) -> View {
    let image = Arc::new(image);
    if !hosting.is_compared {
        compare(hosting, &image);
    }
    hosting.configure(view, &image);
    hosting.retire(view, &image, Duration::ZERO);
    let opened = hosting.open(view, &image);
    let next = view.next(image, opened);
    hosting.assign_roles(view, &next);
    next
}

fn compare(hosting: &mut HostedLogs, image: &Image) {
    let known = KnownTopics::new(image, BROKER, INCARNATION, []).expect("the image has the registration");
    hosting.compare_with_metadata(&known, Duration::ZERO).unwrap();
}

#[test]
fn changed_settings_reach_open_partitions_with_kafkas_precedence() {
    use ConfigResource::{Broker, DefaultBroker, Topic};
    let mut hosting = hosting(&SimDisk::new());
    let view = publish(&mut hosting, &View::default(), image(2, &[]));
    assert_eq!(max_message_bytes(&view), [1_048_588, 1_048_588]);

    let mut configs = vec![(DefaultBroker, "message.max.bytes", "1000")];
    let view = publish(&mut hosting, &view, image(2, &configs));
    assert_eq!(max_message_bytes(&view), [1000, 1000], "the default of the cluster");

    configs.push((Broker(BrokerId(2)), "message.max.bytes", "1500"));
    configs.push((Broker(BROKER), "message.max.bytes", "2000"));
    let view = publish(&mut hosting, &view, image(2, &configs));
    assert_eq!(max_message_bytes(&view), [2000, 2000], "the broker's own");

    configs.push((Topic("t".into()), "max.message.bytes", "3000"));
    let view = publish(&mut hosting, &view, image(2, &configs));
    assert_eq!(max_message_bytes(&view), [3000, 3000], "the topic's own");

    let view = publish(&mut hosting, &view, image(2, &[]));
    assert_eq!(max_message_bytes(&view), [1_048_588, 1_048_588], "all removed again");
}

#[test]
fn configure_reports_whether_settings_changed() {
    let mut hosting = hosting(&SimDisk::new());
    let view = publish(&mut hosting, &View::default(), image(1, &[]));
    assert!(!hosting.configure(&view, &image(1, &[])));
    let topic = ConfigResource::Topic("t".into());
    assert!(hosting.configure(&view, &image(1, &[(topic, "retention.ms", "1000")])));
}

#[test]
fn a_new_topic_gets_the_changed_defaults() {
    let mut hosting = hosting(&SimDisk::new());
    let configs = [(ConfigResource::DefaultBroker, "message.max.bytes", "1000")];
    let view = publish(&mut hosting, &View::default(), image(1, &configs));
    assert_eq!(max_message_bytes(&view), [1000]);
}

#[test]
fn a_partition_that_could_not_be_opened_is_opened_later_beside_the_others() {
    let sim = SimDisk::new();
    publish(&mut hosting(&sim), &View::default(), image(3, &[]));
    let mut hosting = hosting(&sim);
    compare(&mut hosting, &image(3, &[]));
    // Without the list of logs, six opens read the checkpoints and one the topic id of a log. The next one is for a
    // single log.
    hosting.listed = LogsFoundAtStartup::default();
    sim.inject(DiskFault::next(DiskOperationKind::Open, InjectedDiskFailure::Io).after(7));
    let view = publish(&mut hosting, &View::default(), image(3, &[]));
    assert_eq!(open_partitions(&view), 2);
    let before = Arc::clone(partition(&view, 0));

    let opened = hosting.open_offline(&view);
    let view = view.next(Arc::clone(view.image()), opened);
    assert_eq!(open_partitions(&view), 3);
    let after = Arc::clone(partition(&view, 0));
    assert!(Arc::ptr_eq(&before, &after), "partitions that were open stay as they are");
    assert!(hosting.open_offline(&view).is_empty());
}

/// Tests that a start of the node opens one file for each log, to read the topic id, and few others: with thousands of
/// logs each file counts.
#[test]
fn a_start_reads_the_topic_id_of_each_log_once() {
    let opens = |partitions: i32| {
        let sim = SimDisk::new();
        publish(&mut hosting(&sim), &View::default(), image(partitions, &[]));
        let before = sim.call_count(DiskOperationKind::Open);
        let mut hosting = hosting(&sim);
        compare(&mut hosting, &image(partitions, &[]));
        let listing = sim.call_count(DiskOperationKind::Open) - before;
        let view = publish(&mut hosting, &View::default(), image(partitions, &[]));
        assert_eq!(open_partitions(&view), partitions as usize);
        (listing, sim.call_count(DiskOperationKind::Open) - before - listing)
    };
    let ((listing, opened), (listing_more, opened_more)) = (opens(10), opens(20));
    assert_eq!(listing_more - listing, 10, "one for the topic id of each log");
    assert!(opened_more - opened <= 3 * 10, "{} opens of files of ten logs", opened_more - opened);
}

const ELSEWHERE: ErrorCode = ErrorCode::NOT_LEADER_OR_FOLLOWER;

/// Returns the names of the logs in the log directory of `hosting`.
fn logs(hosting: &HostedLogs) -> Vec<String> {
    hosting.opener.dirs.all()[0].root().logs().unwrap()
}

#[test]
fn a_node_opens_its_own_replicas_and_serves_those_that_it_leads() {
    let mut hosting = hosting(&SimDisk::new());
    let partitions: [ReplicaAssignment<'_>; 4] =
        [(&[1], Some(1), 0), (&[2], Some(2), 0), (&[2, 1], Some(2), 0), (&[1], None, 0)];
    let view = publish(&mut hosting, &View::default(), cluster(&partitions));
    assert_eq!(logs(&hosting), ["t-0", "t-2", "t-3"]);
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(
        [0, 1, 2, 3, 4].map(|index| error(&view, index)),
        [ErrorCode::NONE, ELSEWHERE, ELSEWHERE, ELSEWHERE, unknown]
    );
}

#[test]
fn new_leaders_and_epochs_reach_open_partitions() {
    let mut hosting = hosting(&SimDisk::new());
    let view = publish(&mut hosting, &View::default(), cluster(&[(&[1, 2], Some(1), 0), (&[2, 1], Some(2), 0)]));
    let before = Arc::clone(partition(&view, 1));
    let view = publish(&mut hosting, &view, cluster(&[(&[1, 2], Some(2), 1), (&[2, 1], Some(1), 4)]));
    assert_eq!([0, 1].map(|index| error(&view, index)), [ELSEWHERE, ErrorCode::NONE]);
    assert!(Arc::ptr_eq(&before, partition(&view, 1)), "the partition stays open");
    append(&before);
    assert_eq!(before.epoch_at(Offset(0)), LeaderEpoch(4));
}

fn append(partition: &Arc<Partition>) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(Timestamp(1), None, Some(b"value"), &[]);
    let bytes = builder.build();
    let batch = record::validate(&bytes, &partition.rules(Timestamp(1))).unwrap();
    partition.append(&[batch], Timestamp(1), &mut storage::AppendOutcomes::new()).unwrap();
}

#[test]
fn a_replica_that_moves_leaves_its_log_to_the_trash_and_begins_an_empty_one_when_it_returns() {
    let mut hosting = hosting(&SimDisk::new());
    let view = publish(&mut hosting, &View::default(), cluster(&[(&[1], Some(1), 0), (&[2], Some(2), 0)]));
    let moved = Arc::clone(partition(&view, 0));
    append(&moved);
    let view = publish(&mut hosting, &view, cluster(&[(&[2], Some(2), 1), (&[1], Some(1), 1)]));
    assert_eq!(logs(&hosting), ["t-1"]);
    assert_eq!([0, 1].map(|index| error(&view, index)), [ELSEWHERE, ErrorCode::NONE]);
    assert!(matches!(moved.retired_error(), crate::partition::PartitionAppendError::Moved));
    let view = publish(&mut hosting, &view, cluster(&[(&[1], Some(1), 2), (&[1], Some(1), 1)]));
    assert_eq!(partition(&view, 0).reader().end().offset, Offset(0));
}

#[test]
fn a_log_is_kept_while_the_metadata_names_no_other_replica() {
    let mut hosting = hosting(&SimDisk::new());
    let view = publish(&mut hosting, &View::default(), cluster(&[(&[1], Some(1), 0)]));
    let view = publish(&mut hosting, &view, cluster(&[(&[], None, 1)]));
    assert_eq!((logs(&hosting), error(&view, 0)), (vec!["t-0".to_owned()], ELSEWHERE));
    assert!(!partition(&view, 0).is_retired());
}

#[test]
fn a_start_removes_the_log_of_a_replica_that_has_moved_meanwhile() {
    let sim = SimDisk::new();
    publish(&mut hosting(&sim), &View::default(), cluster(&[(&[1], Some(1), 0), (&[1], Some(1), 0)]));
    let mut hosting = hosting(&sim);
    publish(&mut hosting, &View::default(), cluster(&[(&[1], Some(1), 0), (&[2], Some(2), 1)]));
    assert_eq!(logs(&hosting), ["t-0"]);
}

/// The process was killed after it had made the directory of a log and before the topic's id was in it. Then the topic
/// was deleted.
#[test]
fn a_start_removes_a_log_whose_creation_was_interrupted_if_its_topic_is_gone() {
    let sim = SimDisk::new();
    publish(&mut hosting(&sim), &View::default(), cluster(&[(&[1], Some(1), 0)]));
    let mut hosting = hosting(&sim);
    let dir = Arc::clone(&hosting.opener.dirs.all()[0]);
    for unfinished in ["gone-0", "t-1", "t-2", "anybodys-0"] {
        dir.disk().create_dir_all(&dir.path().join(unfinished)).unwrap();
    }
    dir.disk().write_atomic(&dir.path().join("gone-0/partition.metadata.copy"), b"").unwrap();
    compare(&mut hosting, &cluster(&[(&[1], Some(1), 0), (&[1], Some(1), 0), (&[2], Some(2), 0)]));
    assert_eq!(logs(&hosting), ["anybodys-0", "t-0", "t-1"]);
    hosting.trash.remove_due(Duration::MAX);
    assert_eq!(dir.root().contents().unwrap().leftovers, []);
}

#[test]
#[should_panic(expected = "the logs on disk are compared with the metadata before one is opened")]
fn no_log_is_opened_before_the_comparison() {
    hosting(&SimDisk::new()).open(&View::default(), &image(1, &[]));
}

/// Tests that metadata which arrives late deletes nothing: a topic that it lacks is new, and its log has live data.
#[test]
#[should_panic(expected = "only newer metadata says that a topic was deleted")]
fn older_metadata_retires_no_partition() {
    let mut hosting = hosting(&SimDisk::new());
    let end = |offset| LogEnd { offset: Offset(offset), ..LogEnd::START };
    let view = publish(&mut hosting, &View::default(), image(1, &[]).at(end(2)));
    hosting.retire(&view, &Image::default().at(end(1)), Duration::ZERO);
}

const COPY: Uuid = Uuid([8; 16]);

/// Returns cluster metadata in which the topic `t` is deleted and kept. The brokers `in_sync` had its one partition.
fn deleted(in_sync: &[i32]) -> Image {
    let in_sync: Vec<BrokerId> = in_sync.iter().copied().map(BrokerId).collect();
    let (replicas, eligible, leader) = (in_sync.clone(), Vec::new(), BrokerId::NONE);
    let partitions = vec![KeptPartition { replicas, in_sync, eligible, leader, leader_epoch: LeaderEpoch(0) }];
    let (name, configs) = ("t".into(), Vec::new());
    let kept = KeptTopicRecord {
        topic_id: TOPIC,
        name,
        deleted_ms: 0,
        expires_ms: 1000,
        configs,
        partitions,
        keeps_share_groups: true,
        former_ids: Vec::new(),
    };
    Image::restore(Uuid::ZERO, LogEnd::START, &[topic(&[]).swap_remove(0), kept.into()]).unwrap()
}

/// Returns cluster metadata in which the topic `t` is undeleted with one record. This node has staged it, and is in
/// sync if `is_in_sync`.
fn undeleted(is_in_sync: bool) -> Image {
    let (replicas, leader_epoch) = (vec![BrokerId(2), BROKER], LeaderEpoch(2));
    let isr = if is_in_sync { replicas.clone() } else { vec![BrokerId(2)] };
    let partitions = vec![PartitionOrigin { end: Offset(1), holders: replicas.clone() }];
    let records = [
        topic(&[]).swap_remove(0),
        TopicRecord { name: "t".into(), topic_id: COPY }.into(),
        PartitionRecord { topic_id: COPY, replicas, isr, leader: BrokerId(2), leader_epoch, ..Default::default() }
            .into(),
        TopicOriginRecord { topic_id: COPY, source_id: TOPIC, is_undelete: true, partitions, former_ids: Vec::new() }
            .into(),
    ];
    Image::restore(Uuid::ZERO, LogEnd::START, &records).unwrap()
}

/// Returns a running node whose topic `t` has one record.
fn with_one_record(sim: &SimDisk) -> (HostedLogs, View) {
    let mut hosting = hosting(sim);
    let view = publish(&mut hosting, &View::default(), image(1, &[]));
    append(partition(&view, 0));
    (hosting, view)
}

/// Starts a node whose metadata log has the deletion of the topic `t`.
fn restart(sim: &SimDisk, image: Image) -> (HostedLogs, View) {
    let mut hosting = hosting(sim);
    let known = KnownTopics::new(&image, BROKER, INCARNATION, [TOPIC]).expect("the image has the registration");
    hosting.compare_with_metadata(&known, Duration::ZERO).unwrap();
    let view = publish(&mut hosting, &View::default(), image);
    (hosting, view)
}

fn copies(hosting: &HostedLogs) -> TopicCopies {
    TopicCopies::new(Arc::clone(&hosting.opener.dirs), hosting.opener.clock.clone())
}

/// Returns the end of the kept log of the topic `t`, or the error for an undelete.
fn kept_end(hosting: &HostedLogs, view: &View) -> Result<Offset, ErrorCode> {
    hosting.trash.remove_due(Duration::MAX);
    let log = copies(hosting).inspect(view, TOPIC, PartitionIndex(0), metadata::topic_copy::CopyEnd::All);
    log.map(|log| log.end).map_err(|error| error.code)
}

fn stage_undelete(hosting: &HostedLogs, view: &View) {
    let (last_epoch, marker_epoch) = (LeaderEpoch(0), LeaderEpoch(1));
    let cut = LogCut { start: Offset(0), end: Offset(1), last_epoch, marker_epoch, transactions: Vec::new() };
    copies(hosting).stage(view, TOPIC, COPY, &[(PartitionIndex(0), cut)], Timestamp(0)).remove(0).unwrap();
}

/// Returns the number of directories that are no logs, after all that are unused were removed.
fn leftovers(hosting: &HostedLogs) -> usize {
    let dir = &hosting.opener.dirs.all()[0];
    dir.kept_logs()
        .give_up_kept(Timestamp(0))
        .unwrap()
        .into_iter()
        .for_each(|path| hosting.trash.add(path, Duration::ZERO));
    hosting.trash.remove_due(Duration::MAX);
    dir.root().contents().unwrap().leftovers.len()
}

#[test]
fn the_logs_of_a_deleted_topic_are_kept_as_long_as_the_metadata_lists_it() {
    for forgets_at_start in [false, true] {
        let sim = SimDisk::new();
        let (mut hosting, view) = with_one_record(&sim);
        let view = publish(&mut hosting, &view, deleted(&[1]));
        assert_eq!((kept_end(&hosting, &view), logs(&hosting)), (Ok(Offset(1)), vec![]));
        let (mut hosting, view) = restart(&sim, deleted(&[1]));
        assert_eq!(kept_end(&hosting, &view), Ok(Offset(1)));
        let unlisted = Image::restore(Uuid::ZERO, LogEnd::START, &topic(&[])[..1]).unwrap();
        match forgets_at_start {
            true => hosting = restart(&sim, unlisted).0,
            false => drop(publish(&mut hosting, &view, unlisted)),
        }
        assert_eq!((leftovers(&hosting), hosting.opener.dirs.all()[0].kept_logs().kept_bytes()), (0, 0));
    }
}

#[test]
fn a_node_that_lost_power_before_the_deletion_keeps_its_log_but_vouches_for_it_only_as_the_only_replica() {
    for (in_sync, end) in [(&[1][..], Ok(Offset(1))), (&[1, 2], Err(ErrorCode::KAFKA_STORAGE_ERROR))] {
        let sim = SimDisk::new();
        with_one_record(&sim);
        let (hosting, view) = restart(&sim, deleted(in_sync));
        assert_eq!((kept_end(&hosting, &view), leftovers(&hosting)), (end, 1));
    }
}

#[test]
fn a_staged_log_gets_its_name_with_its_topic_also_after_a_restart() {
    for restarts in [false, true] {
        let sim = SimDisk::new();
        let (mut hosting, view) = with_one_record(&sim);
        let mut view = publish(&mut hosting, &view, deleted(&[1]));
        stage_undelete(&hosting, &view);
        match restarts {
            true => (hosting, view) = restart(&sim, undeleted(true)),
            false => view = publish(&mut hosting, &view, undeleted(true)),
        }
        assert_eq!((partition(&view, 0).high_watermark().offset, leftovers(&hosting)), (Offset(1), 0));
    }
}

#[test]
fn a_start_removes_staged_logs_without_a_topic_and_no_empty_log_replaces_one_that_is_relied_on() {
    let sim = SimDisk::new();
    let (mut hosting, view) = with_one_record(&sim);
    let view = publish(&mut hosting, &view, deleted(&[1]));
    stage_undelete(&hosting, &view);
    let (mut hosting, view) = restart(&sim, deleted(&[1]));
    assert_eq!(leftovers(&hosting), 1, "only the kept log");
    let view = publish(&mut hosting, &view, undeleted(true));
    assert_eq!(error(&view, 0), ErrorCode::KAFKA_STORAGE_ERROR);
    let view = publish(&mut hosting, &view, undeleted(false));
    let view = view.next(Arc::clone(view.image()), hosting.open_offline(&view));
    assert_eq!(partition(&view, 0).reader().end().offset, Offset(0), "it copies from the leader now");
}

//! Tests that a fetch session learns that another broker has begun to lead one of its partitions.

use std::path::{Path, PathBuf};

use config::TopicConfig;
use host::{Clock, Disk, Pool, SimDisk};
use metadata::Image;
use metrics::Metrics;
use record::{BatchBuilder, BrokerId, Compression, Timestamp, Uuid};
use security::authorization::ClientAuthorization;
use storage::{Log, LogDir};
use wire::messages::fetch::FetchPartition;

use super::*;
use crate::fetch::requester::{FollowerBroker, LeaderFetchContext};
use crate::partition::FlushQueue;
use crate::partition::testing::{THIS, assignment, fetched, follow, lead_elsewhere, led_alone};
use crate::view::{HostedPartition, HostedTopic};

const TOPIC: Uuid = Uuid([7; 16]);
const LIMITS: FetchLimits = FetchLimits { min_bytes: 1, max_bytes: 1000, read_committed: false };
/// The version of Fetch in the tests. Its clients read only from leaders.
const VERSION: i16 = 10;

/// Returns an empty partition that this node leads.
fn partition() -> Arc<Partition> {
    let disk = Disk::sim(SimDisk::new());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let topic = TopicConfig::default();
    let log = Log::create(&dir, "t-0", TOPIC, topic.log_config()).unwrap();
    let flush_queue = FlushQueue::new(&Arc::new(Pool::inline()), Metrics::new(Clock::real()), Partition::FLUSH_STEPS);
    led_alone(0, topic, log, flush_queue)
}

fn consumer() -> FetchRequester {
    FetchRequester::Consumer {
        leaseless_at: None,
        is_copy: false,
        is_node: false,
        nearer: Box::default(),
        has_rack: false,
        read_committed: false,
        authorization: ClientAuthorization::default(),
    }
}

fn view(partition: &Arc<Partition>) -> View {
    let partitions = vec![HostedPartition::Open(Arc::clone(partition))];
    View::default().next(Arc::new(Image::default()), vec![HostedTopic { name: "t".into(), id: TOPIC, partitions }])
}

/// Opens a fetch session with `partition`, whose client has all records. Calls `between` after the partition was read,
/// before the session is opened.
fn session(view: &View, partition: &Arc<Partition>, between: impl FnOnce()) -> SessionPartitions {
    let request = FetchPartition { partition_max_bytes: 1000, ..Default::default() };
    open(view, partition, PartitionFetchRequest::new(&request, VERSION, false), &consumer(), between)
}

/// Opens a fetch session of `sender` with `partition` as [`session`] does.
fn open(
    view: &View,
    partition: &Arc<Partition>,
    request: PartitionFetchRequest,
    sender: &FetchRequester,
    between: impl FnOnce(),
) -> SessionPartitions {
    let options = ReadAttemptOptions {
        sender,
        is_first: true,
        position: None,
        max_bytes: 1000,
        before: &Default::default(),
        mode: ReadMode::CachedOnly,
    };
    let read = PartitionRead::new(partition, &request, options);
    between();
    let topic = FetchedTopic::new(view, VERSION, "t", Uuid::ZERO);
    let partition = Ok(Arc::clone(partition));
    SessionPartitions::new([NewSessionPartition { topic, request, partition, read }].into_iter())
}

fn errors(session: &mut SessionPartitions, view: &View) -> Vec<ErrorCode> {
    let read = session.read(view, &consumer(), &LIMITS, ReadMode::CachedOnly);
    session.take_changes(read, &consumer()).iter().map(|change| change.read.error_code).collect()
}

#[test]
fn an_idle_partition_reports_its_new_leader() {
    let partition = partition();
    let view = view(&partition);
    let mut session = session(&view, &partition, || {});
    assert!(session.queue.is_empty(), "the client knows everything about the partition");
    lead_elsewhere(&partition, 1);
    assert_eq!(errors(&mut session, &view), [ErrorCode::NOT_LEADER_OR_FOLLOWER]);
}

#[test]
fn a_leader_that_changes_while_the_session_is_opened_is_not_missed() {
    let partition = partition();
    let view = view(&partition);
    let mut session = session(&view, &partition, || lead_elsewhere(&partition, 1));
    assert_eq!(errors(&mut session, &view), [ErrorCode::NOT_LEADER_OR_FOLLOWER]);
}

/// Tests that a follower which has all records gets a response as soon as the high watermark rises, so that its
/// consumers see the records.
#[test]
fn a_follower_learns_of_a_higher_high_watermark_at_once() {
    let partition = partition();
    let view = view(&partition);
    follow(&partition, &assignment(&[THIS, 2, 3], &[THIS, 2, 3], Some(THIS), 1));
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(Timestamp(1), None, Some(b"value"), &[]);
    let bytes = builder.build();
    let batch = record::validate(&bytes, &partition.rules(Timestamp(1))).unwrap();
    partition.append(&[batch], Timestamp(1), &mut storage::AppendOutcomes::new()).unwrap();

    let requested = FetchPartition {
        current_leader_epoch: 1,
        fetch_offset: 1,
        log_start_offset: 0,
        high_watermark: 0,
        partition_max_bytes: 1000,
        ..Default::default()
    };
    let request = PartitionFetchRequest::new(&requested, 18, true);
    let leader = LeaderFetchContext { id: BrokerId(THIS), clock: Clock::real(), throttles: Arc::default() };
    let sender = FetchRequester::Follower(FollowerBroker { id: BrokerId(2), epoch: 1, leader });
    let mut session = open(&view, &partition, request, &sender, || {});
    let is_due = |session: &mut SessionPartitions| {
        let read = session.read(&view, &sender, &LIMITS, ReadMode::CachedOnly);
        read.is_response_due(&LIMITS).then(|| session.take_changes(read, &sender)[0].read.high_watermark.0)
    };
    assert_eq!(is_due(&mut session), None);
    assert!(!session.has_only_high_watermarks());
    fetched(&partition, 3, 1, 1).unwrap();
    assert!(session.has_only_high_watermarks(), "the partition need not be read before the response is due");
    assert_eq!(is_due(&mut session), Some(1));
    assert_eq!(is_due(&mut session), None, "the follower knows it now");
    lead_elsewhere(&partition, 2);
    assert!(!session.has_only_high_watermarks(), "a new leader is read at once");
}

/// Opens the session of the follower on broker 2 with an empty partition, which this node leads in epoch 1.
fn idle_follower(view: &View, partition: &Arc<Partition>) -> (SessionPartitions, FetchRequester) {
    follow(partition, &assignment(&[THIS, 2], &[THIS, 2], Some(THIS), 1));
    let requested = FetchPartition { current_leader_epoch: 1, partition_max_bytes: 1000, ..Default::default() };
    let leader = LeaderFetchContext { id: BrokerId(THIS), clock: Clock::real(), throttles: Arc::default() };
    let sender = FetchRequester::Follower(FollowerBroker { id: BrokerId(2), epoch: 1, leader });
    let mut session = open(view, partition, PartitionFetchRequest::new(&requested, 18, true), &sender, || {});
    respond(&mut session, view, &sender);
    assert!(session.queue.is_empty(), "an idle partition costs nothing");
    (session, sender)
}

fn respond(session: &mut SessionPartitions, view: &View, sender: &FetchRequester) {
    let read = session.read(view, sender, &LIMITS, ReadMode::CachedOnly);
    session.take_changes(read, sender);
}

#[test]
fn an_idle_follower_that_has_left_the_isr_is_heard_with_its_next_request() {
    let partition = partition();
    let view = view(&partition);
    let (mut session, sender) = idle_follower(&view, &partition);
    let mut without = assignment(&[THIS, 2], &[THIS], Some(THIS), 1);
    without.partition_epoch += 1;
    follow(&partition, &without);
    respond(&mut session, &view, &sender);
    assert!(partition.awaits_fetch(BrokerId(2)), "a request from before says nothing about the follower now");
    session.update(&view, 18, &FetchRequest::default());
    respond(&mut session, &view, &sender);
    assert!(!partition.awaits_fetch(BrokerId(2)));
    assert!(session.queue.is_empty());
}

#[test]
fn a_partition_that_replaces_another_one_learns_the_offset_of_an_idle_follower() {
    let (old, new) = (partition(), partition());
    let (mut session, sender) = idle_follower(&view(&old), &old);
    old.retire_to_move().unwrap();
    follow(&new, &assignment(&[THIS, 2], &[THIS, 2], Some(THIS), 1));
    respond(&mut session, &view(&new), &sender);
    assert_eq!(new.followers()[0].end, Some(Offset(0)));
}

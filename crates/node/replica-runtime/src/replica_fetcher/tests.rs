use std::time::Duration;

use config::{ReplicationConfig, ThrottledRates, ThrottledReplicas, TopicConfig};
use host::{Clock, Pool, SimClock, SimDisk};
use metadata::Image;
use metadata::records::{PartitionRecord, TopicRecord};
use record::{LeaderEpoch, Offset, PartitionIndex, Uuid};
use storage::ReadMode;
use wire::messages::fetch::FetchPartition;
use wire::{ErrorCode, Records};

use super::fetch_outcome::{FetchOutcome, LeaderResponse};
use super::fetch_states::{FetchStates, NextFetch, NextFetcherStep};
use super::followed_partition::PartitionKey;
use super::requests::{FetchSizeLimits, fetch_request};
use super::session::FollowerFetchSession;
use super::testing::{OTHER, TestReplica, appender};
use super::*;
use crate::fetch::{
    FetchRequester, FollowerBroker, LeaderFetchContext, PartitionFetchRequest, PartitionRead, ReadAttemptOptions,
};
use crate::partition::testing::{THIS, follow};

const START: Duration = Duration::ZERO;
const SIZES: FetchSizeLimits = FetchSizeLimits { min: 1, max: 10 << 20, partition_max: 1 << 20 };

fn key(index: i32) -> PartitionKey {
    (Uuid([7; 16]), PartitionIndex(index))
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Returns an empty replica of the partition `index` that follows the other broker in epoch 1.
fn follower(index: i32, topic: TopicConfig) -> TestReplica {
    let replica = TestReplica::of(PartitionIndex(index), &SimDisk::new(), topic, Pool::inline());
    replica.follow(1);
    replica
}

fn followed(replica: &TestReplica) -> FollowedPartition {
    FollowedPartition::new(&"t".into(), replica, BrokerId(OTHER), replica.leader_epoch())
}

/// Returns the next fetch, in short: the session, the numbers of the named and of the forgotten partitions, and the
/// wait in milliseconds.
fn next(
    states: &mut FetchStates,
    appender: &FollowerAppender,
    now: Duration,
) -> ((i32, i32), Vec<i32>, Vec<i32>, u128) {
    match states.next(appender, now) {
        NextFetcherStep::Fetch(NextFetch { session, named, forgotten, max_wait, .. }) => (
            (session.id, session.epoch),
            named.iter().map(|((_, index), ..)| index.0).collect(),
            forgotten.iter().map(|(_, index)| index.0).collect(),
            max_wait.as_millis(),
        ),
        other => panic!("a fetch was due, not {other:?}"),
    }
}

#[test]
fn a_fetch_names_only_partitions_that_have_changed() {
    let appender = appender(ReplicationConfig::default(), &SimClock::at(0));
    let replicas = [follower(0, TopicConfig::default()), follower(1, TopicConfig::default())];
    let mut states = FetchStates::new(FollowerFetchSession::NEW);
    assert_eq!(states.next(&appender, START), NextFetcherStep::Nothing);
    states.add(replicas.iter().map(followed));
    assert_eq!(next(&mut states, &appender, START), ((0, 0), vec![0, 1], vec![], 500));
    states.responded(ErrorCode::NONE, 7);
    states.note(key(0), FetchOutcome::Continue, &appender, START);
    assert_eq!(next(&mut states, &appender, START), ((7, 1), vec![], vec![], 500), "nothing was copied");
    states.responded(ErrorCode::NONE, 7);
    replicas[1].realign(LeaderEpoch(1), Offset(5)..Offset(5)).unwrap();
    states.note(key(1), FetchOutcome::Continue, &appender, START);
    assert_eq!(next(&mut states, &appender, START), ((7, 2), vec![1], vec![], 500));
    states.failed();
    assert_eq!(
        next(&mut states, &appender, START),
        ((7, 0), vec![0, 1], vec![], 500),
        "the leader may have forgotten all"
    );
}

#[test]
fn a_broker_that_has_registered_again_names_all_partitions() {
    let appender = appender(ReplicationConfig::default(), &SimClock::at(0));
    let replica = follower(0, TopicConfig::default());
    let mut states = FetchStates::new(FollowerFetchSession::NEW);
    states.add([followed(&replica)]);
    for (broker_epoch, session, named) in [(5, (0, 0), vec![0]), (5, (7, 1), vec![]), (6, (7, 0), vec![0])] {
        states.registered(broker_epoch);
        assert_eq!(next(&mut states, &appender, START), (session, named, vec![], 500), "{broker_epoch}");
        states.responded(ErrorCode::NONE, 7);
    }
}

#[test]
fn a_partition_that_fails_rests_while_others_continue() {
    let appender = appender(ReplicationConfig::default(), &SimClock::at(0));
    let replicas = [follower(0, TopicConfig::default()), follower(1, TopicConfig::default())];
    let mut states = FetchStates::new(FollowerFetchSession::NEW);
    states.add(replicas.iter().map(followed));
    next(&mut states, &appender, START);
    states.responded(ErrorCode::NONE, 7);
    let refused = || FetchOutcome::refused(ErrorCode::UNKNOWN_LEADER_EPOCH);
    states.note(key(1), refused(), &appender, START);
    // The fetch ends when the pause is over.
    assert_eq!(next(&mut states, &appender, START), ((7, 1), vec![], vec![1], 20));
    states.responded(ErrorCode::NONE, 7);
    assert_eq!(next(&mut states, &appender, ms(20)), ((7, 2), vec![1], vec![], 500));
    states.responded(ErrorCode::NONE, 7);
    states.note(key(0), refused(), &appender, ms(20));
    states.note(key(1), refused(), &appender, ms(20));
    assert_eq!(next(&mut states, &appender, ms(20)), ((7, 3), vec![], vec![0, 1], 0), "this closes the session");
    states.responded(ErrorCode::NONE, 0);
    assert_eq!(states.next(&appender, ms(20)), NextFetcherStep::Wait(ms(40)));
}

#[test]
fn a_partition_with_another_leader_leaves_without_a_message() {
    let appender = appender(ReplicationConfig::default(), &SimClock::at(0));
    let replica = follower(0, TopicConfig::default());
    let mut states = FetchStates::new(FollowerFetchSession::NEW);
    states.add([followed(&replica)]);
    next(&mut states, &appender, START);
    states.responded(ErrorCode::NONE, 7);
    replica.follow(2);
    states.note(key(0), FetchOutcome::refused(ErrorCode::NOT_LEADER_OR_FOLLOWER), &appender, START);
    assert_eq!(next(&mut states, &appender, START), ((7, 1), vec![], vec![0], 0));
    states.responded(ErrorCode::NONE, 0);
    assert_eq!(states.next(&appender, ms(20)), NextFetcherStep::Nothing);
    // The same leader was elected again.
    states.add([followed(&replica)]);
    assert_eq!(next(&mut states, &appender, ms(20)), ((0, 0), vec![0], vec![], 500));
}

#[test]
fn a_throttled_replica_waits_unless_it_has_all_records() {
    let appender = appender(ReplicationConfig::default(), &SimClock::at(0));
    let topic = TopicConfig { throttled_followers: ThrottledReplicas::All, ..TopicConfig::default() };
    let replica = follower(0, topic);
    appender.throttles.set_rates(ThrottledRates { follower: 1000, ..ThrottledRates::default() });
    appender.throttles.follower.spend(300, START);
    let mut states = FetchStates::new(FollowerFetchSession::NEW);
    states.add([followed(&replica)]);
    assert_eq!(states.next(&appender, START), NextFetcherStep::Wait(ms(300)));
    replica.traffic().set_lag(Some(0));
    states.add([followed(&replica)]);
    assert_eq!(next(&mut states, &appender, START), ((0, 0), vec![0], vec![], 500));
}

/// Returns an empty replica of the partition `index` that a reassignment adds.
fn added(index: i32, topic: TopicConfig) -> TestReplica {
    let replica = follower(index, topic);
    follow(&replica, &being_added(&[OTHER]));
    replica
}

#[test]
fn only_replicas_that_are_being_added_wait_for_the_rate_of_reassignments() {
    let appender = appender(ReplicationConfig::default(), &SimClock::at(0));
    appender.throttles.set_rates(ThrottledRates { reassignment: 1000, follower: 5000, ..ThrottledRates::default() });
    let throttled = TopicConfig { throttled_followers: ThrottledReplicas::All, ..TopicConfig::default() };
    let replicas = [added(0, TopicConfig::default()), follower(1, TopicConfig::default()), added(2, throttled)];
    let mut states = FetchStates::new(FollowerFetchSession::NEW);
    states.add(replicas.iter().map(followed));
    assert_eq!(next(&mut states, &appender, START), ((0, 0), vec![0, 1, 2], vec![], 500));
    states.responded(ErrorCode::NONE, 7);
    // The response had no records of these partitions, but another replica has used the rate.
    appender.throttles.reassignment.spend(300, START);
    assert_eq!(next(&mut states, &appender, START), ((7, 1), vec![], vec![0], 300));
    states.responded(ErrorCode::NONE, 7);
    appender.throttles.reassignment.spend(300, ms(299));
    assert_eq!(next(&mut states, &appender, ms(300)), ((7, 2), vec![0], vec![], 500), "the turn has come");
    states.responded(ErrorCode::NONE, 7);
    follow(&replicas[0], &being_added(&[OTHER, THIS]));
    assert_eq!(next(&mut states, &appender, ms(300)), ((7, 3), vec![], vec![], 500), "the replica is in sync");
}

/// Returns the metadata of a partition that the other broker leads in epoch 1, while a reassignment adds this node.
fn being_added(isr: &[i32]) -> metadata::Partition {
    let (topic_id, index) = key(0);
    let partition = PartitionRecord {
        topic_id,
        replicas: vec![BrokerId(OTHER), BrokerId(THIS)],
        adding_replicas: vec![BrokerId(THIS)],
        isr: isr.iter().copied().map(BrokerId).collect(),
        leader: BrokerId(OTHER),
        leader_epoch: LeaderEpoch(1),
        ..Default::default()
    };
    let mut image = Image::default();
    image.apply(&TopicRecord { name: "t".into(), topic_id }.into()).unwrap();
    image.apply(&partition.into()).unwrap();
    image.topic_by_id(topic_id).unwrap().partition(index).unwrap().clone()
}

/// Has `leader` respond to the fetch of a partition, and applies the response.
fn exchange(leader: &TestReplica, states: &mut FetchStates, appender: &FollowerAppender, fetch: &NextFetch) {
    let request = fetch_request(fetch, (BrokerId(OTHER), 5), SIZES);
    let side = LeaderFetchContext { id: BrokerId(THIS), clock: Clock::real(), throttles: Arc::default() };
    let sender = FetchRequester::Follower(FollowerBroker { id: BrokerId(OTHER), epoch: 5, leader: side });
    let options = ReadAttemptOptions {
        sender: &sender,
        is_first: true,
        position: None,
        max_bytes: SIZES.max,
        before: &Default::default(),
        mode: ReadMode::MayBlock,
    };
    let partitions: Vec<FetchPartition> = request.topics.iter().flat_map(|topic| topic.partitions.to_vec()).collect();
    for partition in partitions {
        let read = PartitionRead::new(leader, &PartitionFetchRequest::new(&partition, 18, true), options);
        let mut records = Vec::new();
        read.records.iter().for_each(|slice| slice.read_into(&mut records).unwrap());
        let mut data = read.response(PartitionIndex(partition.partition), false);
        data.records = Some(Records::Bytes(&records));
        let key = key(partition.partition);
        let (followed, fetched) = (states.partition(&key).unwrap().clone(), states.fetched(&key).unwrap());
        let outcome = appender.apply(&followed, &fetched, LeaderResponse::of(&data), &mut Default::default());
        states.note(key, outcome, appender, START);
    }
    states.responded(ErrorCode::NONE, 7);
}

#[test]
fn a_follower_agrees_with_its_leader_after_few_fetches() {
    // Each number is the leader epoch of a batch with two records.
    for (own, leaders, fetches) in
        [(&[][..], &[1, 1, 2][..], 2), (&[1, 1], &[1, 1, 2], 2), (&[1, 1, 1], &[1, 2], 3), (&[1, 3, 5], &[1, 2, 4], 4)]
    {
        let appender = appender(ReplicationConfig::default(), &SimClock::at(0));
        let (leader, follower) = (TestReplica::leading(leaders), TestReplica::leading(own));
        leader.lead(9);
        follower.follow(9);
        let mut states = FetchStates::new(FollowerFetchSession::NEW);
        states.add([followed(&follower)]);
        for _ in 0..fetches {
            let NextFetcherStep::Fetch(fetch) = states.next(&appender, START) else { panic!("{own:?} {leaders:?}") };
            exchange(&leader, &mut states, &appender, &fetch);
        }
        assert_eq!(follower.records(Offset(0)), leader.records(Offset(0)), "{own:?} {leaders:?}");
        assert_eq!(leader.high_watermark().offset, leader.end(), "{own:?} {leaders:?}");
        assert_eq!(follower.high_watermark().offset, leader.end(), "{own:?} {leaders:?}");
    }
}

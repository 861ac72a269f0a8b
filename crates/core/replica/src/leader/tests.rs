use super::*;
use crate::IsrAlterationOutcome::{Accepted, NotApplied, Retry, Unknown};

const MAX_LAG: Duration = Duration::from_secs(30);
/// The start of the leader epoch in all tests.
const EPOCH_START: i64 = 10;

fn at(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn position(offset: i64) -> LogPosition {
    LogPosition { offset: Offset(offset), ..LogPosition::default() }
}

fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

fn term(partition_epoch: i32, isr: &[i32]) -> PartitionState {
    PartitionState {
        leader_epoch: LeaderEpoch(5),
        partition_epoch,
        replicas: ids(&[1, 2, 3]),
        adding: Vec::new(),
        isr: ids(isr),
    }
}

/// Returns the leader on broker 1, with followers on the brokers 2 and 3. It is elected at 0 s, in partition epoch 7.
fn leader(isr: &[i32]) -> Leader {
    Leader::new(BrokerId(1), term(7, isr), position(EPOCH_START), position(4), at(0))
}

/// Returns the fetch of a follower whose log ends at `end`, while the leader's ends at `leader_end`. Broker `n` has the
/// epoch `100 + n`.
fn fetch(follower: i32, end: i64, leader_end: i64) -> FollowerFetch {
    FollowerFetch {
        follower: BrokerId(follower),
        broker_epoch: 100 + i64::from(follower),
        position: position(end),
        log_start: Offset(0),
        leader_end: Offset(leader_end),
    }
}

fn all_may_join(id: BrokerId) -> Option<i64> {
    Some(100 + i64::from(id.0))
}

/// Returns the set that the leader wants to have at `now`, if it wants another one.
fn wanted(leader: &mut Leader, own_end: i64, now: Duration) -> Option<Vec<i32>> {
    let alteration = leader.alteration(Offset(own_end), &all_may_join, MAX_LAG, now)?;
    Some(alteration.isr.iter().map(|(id, _)| id.0).collect())
}

#[test]
fn the_high_watermark_is_the_smallest_end_of_the_replicas_in_sync() {
    /// In-sync set, ends of the followers, own end, `min.insync.replicas`: high watermark.
    type Case<'a> = (&'a [i32], [Option<i64>; 2], i64, usize, i64);
    let cases: [Case<'_>; 9] = [
        (&[1, 2, 3], [Some(20), Some(30)], 40, 2, 20),
        (&[1, 2, 3], [Some(40), Some(40)], 40, 2, 40),
        (&[1, 2, 3], [Some(40), None], 40, 2, 4),
        (&[1, 2, 3], [Some(3), Some(40)], 40, 2, 4),
        (&[1, 2], [Some(20), Some(12)], 40, 2, 20),
        (&[1, 2], [Some(20), Some(12)], 15, 2, 15),
        (&[1], [Some(20), Some(12)], 40, 1, 40),
        (&[1], [Some(20), Some(12)], 40, 2, 4),
        (&[1, 2, 3], [Some(20), Some(30)], 40, 9, 20),
    ];
    for (isr, ends, own_end, min_in_sync, expected) in cases {
        let mut leader = leader(isr);
        for (follower, end) in [2, 3].into_iter().zip(ends) {
            if let Some(end) = end {
                leader.fetched(&fetch(follower, end, 40), at(1)).unwrap();
            }
        }
        let high_watermark = leader.high_watermark(position(own_end), min_in_sync).offset;
        assert_eq!(high_watermark, Offset(expected), "{isr:?} {ends:?} {own_end} {min_in_sync}");
    }
}

#[test]
fn the_high_watermark_never_goes_back() {
    let mut leader = leader(&[1, 2]);
    leader.fetched(&fetch(2, 40, 40), at(1)).unwrap();
    assert_eq!(leader.high_watermark(position(40), 2), position(40));
    leader.fetched(&fetch(2, 20, 40), at(2)).unwrap();
    assert_eq!(leader.high_watermark(position(40), 2), position(40));
}

#[test]
fn the_high_watermark_waits_for_the_larger_of_both_sets_until_the_controller_has_decided() {
    let mut leader = leader(&[1, 2]);
    leader.fetched(&fetch(2, 20, 20), at(1)).unwrap();
    leader.fetched(&fetch(3, 20, 20), at(1)).unwrap();
    let joining = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(1)).unwrap();
    assert_eq!(joining.isr, [(BrokerId(1), 101), (BrokerId(2), 102), (BrokerId(3), 103)]);
    leader.fetched(&fetch(2, 30, 30), at(2)).unwrap();
    // Broker 3 is silent for so long that nothing but the request counts.
    assert_eq!(wanted(&mut leader, 30, at(50)), None);
    assert_eq!(wanted(&mut leader, 30, at(90)), None);
    assert_eq!(leader.high_watermark(position(30), 2), position(20));
    refuse(&mut leader, &joining, 30, at(90));
    assert_eq!(leader.high_watermark(position(30), 2), position(30));

    leader.fetched(&fetch(2, 30, 30), at(90)).unwrap();
    leader.update(term(9, &[1, 2, 3]), at(91));
    let leaving = leader.alteration(Offset(30), &all_may_join, MAX_LAG, at(122)).unwrap();
    assert_eq!(leaving.isr, [(BrokerId(1), 101), (BrokerId(2), 102)]);
    leader.fetched(&fetch(2, 40, 40), at(122)).unwrap();
    assert_eq!(leader.high_watermark(position(40), 2), position(30));
    leader.altered(&leaving, Accepted { isr: ids(&[1, 2]), partition_epoch: 10 });
    assert_eq!(leader.high_watermark(position(40), 2), position(40));
}

#[test]
fn the_high_watermark_does_not_wait_for_a_follower_that_has_restarted_with_fewer_records() {
    let mut leader = leader(&[1, 2]);
    leader.fetched(&fetch(3, 30, 30), at(1)).unwrap();
    leader.fetched(&FollowerFetch { broker_epoch: 200, ..fetch(3, 12, 30) }, at(2)).unwrap();
    leader.fetched(&fetch(2, 40, 40), at(2)).unwrap();
    assert_eq!(leader.high_watermark(position(40), 2), position(40));
}

#[test]
fn a_follower_under_load_reaches_the_high_watermark_because_that_waits() {
    let mut leader = leader(&[1]);
    let mut joined = None;
    for fetches in 0..4 {
        // The leader appends 10 records between two fetches.
        let leader_end = 100 + 10 * fetches;
        leader.fetched(&fetch(2, leader_end - 10, leader_end), at(1)).unwrap();
        leader.high_watermark(position(leader_end), 1);
        joined = joined.or(leader.wants_alteration().then_some(fetches));
    }
    assert_eq!(joined, Some(1));
}

#[test]
fn a_follower_joins_once_it_has_all_records_that_may_be_committed() {
    // End of the follower, high watermark, registered epoch of its broker: whether it joins.
    let cases = [
        ("has everything", 40, 30, Some(103), true),
        ("has the committed records", 30, 30, Some(103), true),
        ("lacks a committed record", 29, 30, Some(103), false),
        ("lacks a record from before the epoch", 9, 4, Some(103), false),
        ("has the records from before the epoch", 10, 4, Some(103), true),
        ("is fenced, or about to stop", 40, 30, None, false),
        ("has registered again", 40, 30, Some(200), false),
    ];
    for (case, end, high_watermark, registered, joins) in cases {
        let mut leader = leader(&[1, 2]);
        leader.fetched(&fetch(2, high_watermark, 40), at(1)).unwrap();
        leader.high_watermark(position(40), 2);
        leader.fetched(&fetch(3, end, 40), at(1)).unwrap();
        let may_join = |id| if id == BrokerId(3) { registered } else { all_may_join(id) };
        let alteration = leader.alteration(Offset(40), &may_join, MAX_LAG, at(1));
        assert_eq!(alteration.is_some(), joins, "{case}");
        assert!(!leader.wants_alteration(), "{case}: the caller need not ask again before something changes");
    }
}

#[test]
fn a_fenced_follower_holds_nothing_back_and_joins_later_without_another_fetch() {
    let mut leader = leader(&[1, 2]);
    leader.fetched(&fetch(3, 20, 20), at(1)).unwrap();
    leader.fetched(&fetch(2, 40, 40), at(1)).unwrap();
    assert_eq!(leader.high_watermark(position(40), 2), position(20));
    let fenced = |id| all_may_join(id).filter(|_| id != BrokerId(3));
    assert_eq!(leader.alteration(Offset(40), &fenced, MAX_LAG, at(1)), None);
    assert_eq!(leader.high_watermark(position(40), 2), position(40));

    leader.fetched(&fetch(3, 40, 40), at(2)).unwrap();
    assert_eq!(leader.alteration(Offset(40), &fenced, MAX_LAG, at(2)), None);
    assert_eq!(wanted(&mut leader, 40, at(500)), Some(vec![1, 2, 3]));
}

#[test]
fn a_follower_leaves_if_it_has_not_caught_up_for_too_long() {
    // Fetches as (second, end of the follower, end of the leader), then the time and the end of the leader: whether it
    // leaves.
    type Fetches<'a> = &'a [(u64, i64, i64)];
    let cases: [(&str, Fetches<'_>, u64, i64, bool); 8] = [
        ("never fetched, elected a short time ago", &[], 30, 40, false),
        ("never fetched", &[], 31, 40, true),
        ("caught up a short time ago", &[(5, 40, 40)], 35, 50, false),
        ("silent since it caught up", &[(5, 40, 40)], 36, 50, true),
        ("silent, but there is nothing to fetch", &[(5, 40, 40)], 500, 40, false),
        ("fetches, but lags more and more", &[(5, 20, 40), (20, 30, 60), (31, 35, 80)], 32, 80, true),
        ("is always behind, by less than one fetch", &[(5, 20, 40), (20, 40, 60), (31, 60, 80)], 45, 80, false),
        ("was so, but stopped", &[(5, 20, 40), (20, 40, 60), (31, 60, 80)], 51, 80, true),
    ];
    for (case, fetches, now, own_end, leaves) in cases {
        let mut leader = leader(&[1, 2]);
        for (second, end, leader_end) in fetches {
            leader.fetched(&fetch(2, *end, *leader_end), at(*second)).unwrap();
        }
        let expected = leaves.then(|| vec![1]);
        assert_eq!(wanted(&mut leader, own_end, at(now)), expected, "{case}");
    }
}

#[test]
fn an_idle_follower_has_time_to_catch_up_once_there_is_something_new() {
    let mut leader = leader(&[1, 2]);
    leader.fetched(&fetch(2, 40, 40), at(1)).unwrap();
    assert_eq!(wanted(&mut leader, 40, at(1_000)), None);
    assert_eq!(wanted(&mut leader, 50, at(1_015)), None);
    assert_eq!(wanted(&mut leader, 50, at(1_045)), None);
    assert_eq!(wanted(&mut leader, 50, at(1_046)), Some(vec![1]));
}

/// While too few replicas are in sync, the high watermark stands, and a silent follower has all committed records.
#[test]
fn a_late_follower_returns_only_when_it_gets_on() {
    let mut leader = leader(&[1, 2]);
    leader.fetched(&fetch(2, 40, 40), at(1)).unwrap();
    leader.high_watermark(position(40), 2);
    let leaving = leader.alteration(Offset(60), &all_may_join, MAX_LAG, at(40)).unwrap();
    leader.altered(&leaving, Accepted { isr: ids(&[1]), partition_epoch: 8 });
    assert_eq!(wanted(&mut leader, 60, at(40)), None, "it is silent");
    leader.fetched(&fetch(2, 40, 60), at(41)).unwrap();
    assert_eq!(wanted(&mut leader, 60, at(41)), None, "it fetches, but can't store the records");
    leader.fetched(&fetch(2, 50, 60), at(42)).unwrap();
    assert_eq!(wanted(&mut leader, 60, at(42)), Some(vec![1, 2]));
}

#[test]
fn a_follower_that_the_controller_removes_or_refuses_counts_again_after_its_next_fetch() {
    let mut leader = leader(&[1, 2, 3]);
    [2, 3].into_iter().for_each(|id| leader.fetched(&fetch(id, 40, 40), at(1)).unwrap());
    leader.update(term(8, &[1, 2]), at(2));
    assert!(leader.awaits_fetch(BrokerId(3)) && !leader.awaits_fetch(BrokerId(2)));
    assert_eq!(wanted(&mut leader, 40, at(2)), None, "although it has all records");
    leader.fetched(&fetch(3, 40, 40), at(3)).unwrap();
    let joining = leader.alteration(Offset(40), &all_may_join, MAX_LAG, at(3)).unwrap();
    refuse(&mut leader, &joining, 20, at(3));
    assert_eq!(wanted(&mut leader, 40, at(3)), None);
    leader.fetched(&fetch(2, 50, 50), at(4)).unwrap();
    assert_eq!(leader.high_watermark(position(50), 2), position(50));
}

/// Returns a leader with the ISR `isr` whose request to take in broker 3 was refused.
fn leader_with_refused_request(isr: &[i32]) -> Leader {
    let mut leader = leader(isr);
    for follower in isr[1..].iter().chain(&[3]) {
        leader.fetched(&fetch(*follower, 20, 20), at(1)).unwrap();
    }
    let joining = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(1)).unwrap();
    assert!(joining.contains(BrokerId(3)));
    leader.altered(&joining, NotApplied);
    leader
}

/// Has the controller refuse `request`, and then raise the partition epoch as the leader asks it to.
fn refuse(leader: &mut Leader, request: &IsrAlteration, own_end: i64, now: Duration) {
    leader.altered(request, NotApplied);
    let raising = leader.alteration(Offset(own_end), &all_may_join, MAX_LAG, now).unwrap();
    let isr: Vec<_> = leader.in_sync().iter().rev().copied().collect();
    assert!(raising.isr.iter().map(|(id, _)| id).eq(&isr));
    leader.altered(&raising, Accepted { isr, partition_epoch: raising.partition_epoch + 1 });
}

#[test]
fn a_follower_that_stays_refused_is_proposed_ever_more_seldom() {
    let mut leader = leader(&[1]);
    let mut proposed_at = Vec::new();
    for now in (0..=32_000).step_by(250).map(Duration::from_millis) {
        leader.fetched(&fetch(3, 20, 20), now).unwrap();
        if let Some(joining) = leader.alteration(Offset(20), &all_may_join, MAX_LAG, now) {
            proposed_at.push(now.as_millis());
            refuse(&mut leader, &joining, 20, now);
        }
    }
    assert_eq!(proposed_at, [0, 250, 500, 1000, 2000, 4000, 8000, 16_000, 24_000, 32_000]);

    leader.fetched(&FollowerFetch { broker_epoch: 200, ..fetch(3, 20, 20) }, at(33)).unwrap();
    assert!(!leader.awaits_fetch(BrokerId(3)), "a new process begins without a pause");
}

#[test]
fn a_refused_follower_counts_until_no_late_copy_of_the_request_can_pass() {
    let mut leader = leader_with_refused_request(&[1, 2]);
    leader.fetched(&fetch(2, 30, 30), at(2)).unwrap();
    assert_eq!(leader.high_watermark(position(30), 2), position(20));

    for outcome in [Retry, NotApplied, NotApplied] {
        let raising = leader.alteration(Offset(30), &all_may_join, MAX_LAG, at(2)).unwrap();
        assert_eq!((raising.partition_epoch, &raising.isr[..]), (7, &[(BrokerId(2), -1), (BrokerId(1), -1)][..]));
        leader.altered(&raising, outcome);
        assert_eq!(leader.high_watermark(position(30), 2), position(20));
    }

    let raising = leader.alteration(Offset(30), &all_may_join, MAX_LAG, at(2)).unwrap();
    leader.altered(&raising, Accepted { isr: ids(&[2, 1]), partition_epoch: 8 });
    assert_eq!(leader.high_watermark(position(30), 2), position(30));
    assert_eq!(wanted(&mut leader, 30, at(2)), None);
}

#[test]
fn any_new_partition_epoch_outdates_a_late_request() {
    let mut leader = leader_with_refused_request(&[1, 2]);
    leader.fetched(&fetch(2, 30, 30), at(2)).unwrap();
    leader.update(term(7, &[1, 2]), at(2));
    assert_eq!(leader.high_watermark(position(30), 2), position(20));

    leader.update(term(8, &[1, 2]), at(2));
    assert_eq!(leader.high_watermark(position(30), 2), position(30));
    assert_eq!(wanted(&mut leader, 30, at(2)), None);
}

#[test]
fn a_leader_that_is_alone_in_sync_goes_on_if_its_controller_raises_no_epoch() {
    let mut leader = leader_with_refused_request(&[1]);
    assert_eq!(leader.high_watermark(position(30), 1), position(20));

    let raising = leader.alteration(Offset(30), &all_may_join, MAX_LAG, at(2)).unwrap();
    leader.altered(&raising, Accepted { isr: ids(&[1]), partition_epoch: 7 });
    assert_eq!(leader.high_watermark(position(30), 1), position(30));
    assert_eq!(wanted(&mut leader, 30, at(2)), None);
}

#[test]
fn one_change_at_a_time_is_in_flight() {
    // What follows after each outcome of a request to take in broker 3: the committed set, and the next request.
    let cases = [
        (Accepted { isr: ids(&[1, 3]), partition_epoch: 8 }, vec![1, 3], Some((8, vec![1, 3, 2]))),
        (Accepted { isr: ids(&[1]), partition_epoch: 6 }, vec![1], None),
        (NotApplied, vec![1], Some((7, vec![1]))),
        (Unknown, vec![1], None),
        (Retry, vec![1], Some((7, vec![1, 3]))),
    ];
    for (outcome, in_sync, next) in cases {
        let mut leader = leader(&[1]);
        leader.fetched(&fetch(3, 20, 20), at(1)).unwrap();
        let request = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(1)).unwrap();
        leader.fetched(&fetch(2, 20, 20), at(1)).unwrap();
        assert!(!leader.wants_alteration());
        assert_eq!(wanted(&mut leader, 20, at(1)), None);
        leader.altered(&request, outcome.clone());
        assert_eq!(leader.in_sync(), ids(&in_sync), "{outcome:?}");
        let request = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(1));
        let request = request.map(|next| (next.partition_epoch, next.isr.iter().map(|(id, _)| id.0).collect()));
        assert_eq!(request, next, "{outcome:?}");
    }
}

#[test]
fn the_greater_partition_epoch_wins_in_either_order() {
    let accepted = Accepted { isr: ids(&[1, 2]), partition_epoch: 8 };
    let (of_before, of_request, of_later) = (term(7, &[1]), term(8, &[1, 2]), term(9, &[1]));
    for metadata_comes_first in [false, true] {
        let mut leader = leader(&[1]);
        leader.fetched(&fetch(2, 20, 20), at(1)).unwrap();
        let request = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(1)).unwrap();
        // The same metadata again, because another topic has changed.
        leader.update(of_before.clone(), at(1));
        assert_eq!(wanted(&mut leader, 20, at(1)), None, "the request is still in flight");
        if metadata_comes_first {
            leader.update(of_request.clone(), at(1));
            leader.altered(&request, accepted.clone());
        } else {
            leader.altered(&request, accepted.clone());
            leader.update(of_before.clone(), at(1));
            leader.update(of_request.clone(), at(1));
        }
        assert_eq!(leader.in_sync(), ids(&[1, 2]));
        leader.update(of_later.clone(), at(2));
        leader.update(of_request.clone(), at(2));
        leader.altered(&request, accepted.clone());
        assert_eq!(leader.in_sync(), ids(&[1]));
        leader.update(PartitionState { leader_epoch: LeaderEpoch(4), ..term(99, &[3]) }, at(2));
        assert_eq!(leader.in_sync(), ids(&[1]), "metadata of another leader epoch are for another leader");
    }
}

#[test]
fn replicas_are_added_and_removed() {
    let mut leader = leader(&[1, 2, 3]);
    leader.fetched(&fetch(2, 40, 40), at(1)).unwrap();
    let replicas = ids(&[4, 1, 2]);
    leader.update(PartitionState { replicas, ..term(8, &[1, 2]) }, at(1));
    assert_eq!(leader.high_watermark(position(40), 2), position(40));
    assert_eq!(leader.fetched(&fetch(3, 40, 40), at(1)), Err(FetchError::UnknownFollower));
    assert_eq!(leader.fetched(&fetch(4, 40, 40), at(1)), Ok(()));
    assert_eq!(wanted(&mut leader, 40, at(1)), Some(vec![1, 2, 4]));
}

#[test]
fn a_fetch_that_cannot_be_true_changes_nothing() {
    let cases = [
        (fetch(9, 40, 40), FetchError::UnknownFollower),
        (fetch(1, 40, 40), FetchError::UnknownFollower),
        (fetch(2, 41, 40), FetchError::BeyondEnd),
        (fetch(2, i64::MAX, 40), FetchError::BeyondEnd),
        (FollowerFetch { broker_epoch: 101, ..fetch(2, 40, 40) }, FetchError::StaleBrokerEpoch),
    ];
    for (lie, error) in cases {
        let mut leader = leader(&[1, 2]);
        leader.fetched(&fetch(2, 20, 40), at(1)).unwrap();
        let before: Vec<FollowerProgress> = leader.followers().collect();
        assert_eq!(leader.fetched(&lie, at(2)), Err(error));
        assert!(leader.followers().eq(before));
        assert_eq!(leader.high_watermark(position(40), 2), position(20));
    }
}

/// An idle follower would not tell its offsets again.
#[test]
fn an_older_fetch_that_arrives_late_changes_nothing() {
    let mut leader = leader(&[1, 2]);
    let with_start = |fetch, log_start| FollowerFetch { log_start: Offset(log_start), ..fetch };
    leader.fetched(&with_start(fetch(2, 40, 40), 5), at(1)).unwrap();
    let before: Vec<FollowerProgress> = leader.followers().collect();
    leader.fetched(&with_start(fetch(2, 20, 40), 0), at(2)).unwrap();
    assert!(leader.followers().eq(before));
    assert_eq!(wanted(&mut leader, 40, at(1_000)), None);
    // The late one was sent after the last record came, but before the first ones were deleted.
    leader.fetched(&with_start(fetch(2, 40, 40), 0), at(1_001)).unwrap();
    assert_eq!(leader.followers().next().unwrap().log_start, Some(Offset(5)));
}

#[test]
fn a_broker_that_has_started_again_may_have_lost_records() {
    let mut leader = leader(&[1, 2]);
    let mut fetched = |broker_epoch, end, log_start| {
        let fetch = FollowerFetch { broker_epoch, log_start: Offset(log_start), ..fetch(2, end, 40) };
        leader.fetched(&fetch, at(1)).unwrap();
        leader.followers().next().map(|follower| (follower.end, follower.log_start))
    };
    fetched(102, 40, 5);
    assert_eq!(fetched(103, 20, 0), Some((Some(Offset(20)), Some(Offset(0)))));
}

#[test]
fn a_follower_that_the_controller_refuses_keeps_no_other_out() {
    let mut leader = leader(&[1]);
    leader.fetched(&fetch(2, 20, 20), at(1)).unwrap();
    leader.fetched(&fetch(3, 20, 20), at(1)).unwrap();
    let mut wishes = Vec::new();
    for second in 1..=4 {
        let request = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(second)).unwrap();
        wishes.push(request.isr[1].0.0);
        refuse(&mut leader, &request, 20, at(second));
        leader.fetched(&fetch(request.isr[1].0.0, 20, 20), at(second + 1)).unwrap();
    }
    assert_eq!(wishes, [2, 3, 2, 3]);
}

/// A broker of Apache Kafka doesn't know its epoch yet when it begins to fetch. Its fetches may arrive after later
/// ones, and after its next process has registered.
#[test]
fn a_fetch_without_a_broker_epoch_does_not_count() {
    let without_epoch = |end| FollowerFetch { broker_epoch: -1, ..fetch(2, end, 40) };
    for (noted, late) in [(None, 40), (Some(20), 40), (Some(40), 20)] {
        let mut leader = leader(&[1, 3]);
        leader.fetched(&fetch(3, 40, 40), at(1)).unwrap();
        noted.into_iter().for_each(|end| leader.fetched(&fetch(2, end, 40), at(1)).unwrap());
        let before: Vec<FollowerProgress> = leader.followers().collect();
        leader.fetched(&without_epoch(late), at(2)).unwrap();
        assert!(leader.followers().eq(before), "{noted:?} {late}");
        assert_eq!(wanted(&mut leader, 40, at(2)), noted.map(|_| vec![1, 3, 2]), "{noted:?} {late}");
    }
}

#[test]
fn a_follower_joins_with_its_first_fetch_that_has_the_registered_epoch() {
    let mut leader = leader(&[1, 2]);
    leader.fetched(&fetch(2, 20, 20), at(1)).unwrap();
    for (broker_epoch, isr) in [(-1, None), (99, None), (103, Some(vec![1, 2, 3]))] {
        leader.fetched(&FollowerFetch { broker_epoch, ..fetch(3, 20, 20) }, at(1)).unwrap();
        assert_eq!(wanted(&mut leader, 20, at(1)), isr, "{broker_epoch}");
    }
}

#[test]
fn a_leader_that_cannot_write_resigns_once_its_followers_have_all_records() {
    let mut full = leader(&[1, 2, 3]);
    full.set_full(true);
    full.fetched(&fetch(2, 100, 100), at(1)).unwrap();
    full.fetched(&fetch(3, 99, 100), at(1)).unwrap();
    assert_eq!(wanted(&mut full, 100, at(1)), None, "follower 3 lacks a record");
    full.fetched(&fetch(3, 100, 100), at(2)).unwrap();
    let asked = full.alteration(Offset(100), &all_may_join, at(30), at(2)).unwrap();
    assert_eq!(asked.isr.iter().map(|(id, _)| id.0).collect::<Vec<_>>(), [2, 3]);
    // The controllers of Apache Kafka refuse. The leader asks only once.
    refuse(&mut full, &asked, 20, at(2));
    full.set_full(true);
    assert_eq!(wanted(&mut full, 100, at(2)), None);

    let mut alone = leader(&[1]);
    alone.set_full(true);
    assert_eq!(wanted(&mut alone, 100, at(1)), None, "nobody else is in sync");
}

#[test]
fn tombstones_wait_for_a_follower_only_while_it_copies_the_log() {
    let mut leader = leader(&[1, 2]);
    let holds_at = |leader: &mut Leader, seconds| {
        leader.alteration(Offset(40), &|_| None, MAX_LAG, at(seconds));
        leader.has_copying_follower()
    };
    leader.fetched(&fetch(2, 0, 40), at(1)).unwrap();
    assert!(!holds_at(&mut leader, 1), "one follower is in sync, and the other one is gone");
    leader.fetched(&fetch(3, 8, 40), at(2)).unwrap();
    // The follower starts over, and then can't store what it gets.
    leader.fetched(&fetch(3, 0, 40), at(500)).unwrap();
    leader.fetched(&fetch(3, 0, 40), at(1_000)).unwrap();
    assert_eq!([holds_at(&mut leader, 1_100), holds_at(&mut leader, 1_101)], [true, false]);
    leader.fetched(&fetch(3, 5, 40), at(1_200)).unwrap();
    assert!(holds_at(&mut leader, 1_200));
    leader.update(term(8, &[1, 2, 3]), at(1_201));
    assert!(!leader.has_copying_follower());
}

#[test]
fn added_replicas_count_as_soon_as_the_controller_may_have_ended_the_reassignment() {
    let mut leader = leader(&[1]);
    leader.update(PartitionState { adding: ids(&[2, 3]), ..term(8, &[1]) }, at(1));
    for (follower, isr, partition_epoch, established) in [(2, &[1, 2][..], 9, 1), (3, &[1, 2, 3], 10, 3)] {
        leader.fetched(&fetch(follower, 20, 20), at(1)).unwrap();
        let joining = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(1)).unwrap();
        leader.altered(&joining, Accepted { isr: ids(isr), partition_epoch });
        assert_eq!(leader.required_in_sync(MinIsr { configured: 9, exempts_adding: true }), established);
    }
}

#[test]
fn a_stuck_follower_leaves_at_once_but_never_the_last_one_that_is_needed() {
    let mut leader = leader(&[1, 2, 3]);
    leader.fetched(&fetch(2, 10, 10), at(1)).unwrap();
    leader.fetched(&fetch(3, 10, 10), at(1)).unwrap();
    assert_eq!([3, 2].map(|id| leader.give_up_on(BrokerId(id), 2)), [true, false]);
    // A follower with a full disk fetches the same records again and again.
    leader.fetched(&fetch(3, 10, 20), at(2)).unwrap();
    let alteration = leader.alteration(Offset(20), &all_may_join, MAX_LAG, at(2)).unwrap();
    assert_eq!(alteration.isr.iter().map(|(id, _)| id.0).collect::<Vec<_>>(), [1, 2]);
}

//! Tests of the findings about groups.

use super::*;
use crate::pages::groups::lag;

const NOW_MS: i64 = 1_000 * MINUTE_MS;

fn group(members: usize, lag: i64) -> GroupSummary {
    GroupSummary {
        id: "g".to_owned(),
        group_type: "classic".to_owned(),
        protocol: "consumer".to_owned(),
        state: if members == 0 { "Empty" } else { "Stable" }.to_owned(),
        coordinator: 1,
        member_count: Some(members),
        topics: vec!["t".to_owned()],
        lag_records: Some(lag),
        known_lag_records: lag,
        is_lag_upper_bound: false,
        internal: false,
        problem: None,
    }
}

fn partition(committed: i64, end: i64) -> GroupPartitionLag {
    GroupPartitionLag {
        committed_offset: Some(committed),
        first_unread_offset: (committed < end).then_some(committed),
        end_offset: Some(end),
        lag_records: Some((end - committed).max(0)),
        ..GroupPartitionLag::default()
    }
}

fn found(summary: &GroupSummary, partitions: &[GroupPartitionLag], events: &[GroupEventView]) -> Vec<GroupFinding> {
    findings(&GroupFacts {
        summary,
        members: &[],
        topics: &lag::by_topic(partitions),
        partitions,
        events,
        now_ms: NOW_MS,
    })
}

#[test]
fn each_state_of_a_partition_has_its_finding() {
    let held = |lag_ms| GroupPartitionLag { is_held_by_transaction: true, lag_ms: Some(lag_ms), ..partition(1, 5) };
    let rows: [(_, _, &[&str]); 8] = [
        (group(0, 0), partition(5, 5), &[]),
        (group(0, 4), partition(1, 5), &["no_members"]),
        (group(1, 4), partition(1, 5), &[]),
        (group(1, 0), partition(9, 5), &["beyond_the_end"]),
        (group(1, 4), GroupPartitionLag { lost_records: 3, ..partition(1, 5) }, &["lost_records"]),
        (group(1, 0), GroupPartitionLag { end_offset: None, lag_records: None, ..partition(1, 5) }, &["unknown_lag"]),
        (group(1, 4), held(100), &[]),
        (group(1, 4), held(2 * MINUTE_MS), &["held_by_transaction"]),
    ];
    for (summary, partition, expected) in rows {
        let kinds: Vec<&str> = found(&summary, &[partition], &[]).iter().map(|finding| finding.kind).collect();
        assert_eq!(kinds, expected);
    }
}

#[test]
fn rebalances_are_a_problem_only_if_they_continue_and_the_advice_follows_their_cause() {
    let advice = |apart_ms: i64, cause: &str| {
        let rebalance =
            |index| GroupEventView::new(NOW_MS - index * apart_ms, "The group epoch is 9 because ...".to_owned());
        let mut events: Vec<GroupEventView> = (0..20).map(rebalance).collect();
        events.push(GroupEventView::new(NOW_MS, cause.to_owned()));
        found(&group(1, 0), &[], &events).pop().map(|finding| finding.advice)
    };
    assert_eq!(advice(1_000, ""), None, "twenty members start");
    assert_eq!(advice(10 * MINUTE_MS, ""), None, "most rebalances are old");
    let says = |cause, setting| advice(MINUTE_MS, cause).is_some_and(|advice| advice.contains(setting));
    assert!(says("Member m was removed: no heartbeat came within the session timeout of 45 s.", "session.timeout.ms"));
    assert!(says("Member m left: consumer poll timeout has expired.", "max.poll.interval.ms"));
    assert!(says("Member m left.", "group.instance.id"));
}

#[test]
fn lag_that_only_swings_between_commits_does_not_grow() {
    let grows = |minutes: i64, lag: fn(i64) -> i64| {
        let point = |minute| (NOW_MS - (minutes - minute) * MINUTE_MS, Some(lag(minute)));
        growing(&(0..minutes).map(point).collect::<Vec<_>>(), &group(1, 1), NOW_MS).is_some()
    };
    assert!(grows(60, |minute| minute * 100 + minute % 2 * 50));
    assert!(!grows(60, |minute| minute % 3 * 500));
    assert!(!grows(60, |minute| if minute > 55 { 9_000 } else { 0 }), "one burst");
    assert!(!grows(5, |minute| minute * 100), "too short to tell");
}

//! Replicas move to other brokers, as clients want it.

use super::*;
use crate::testing::{DEFAULTS, add_described, after, brokers, described, ids};

/// Requests other replicas for the partition that `before` describes; none cancel the reassignment. Returns the new
/// state, or the refusal.
fn reassigned(
    before: &str,
    replicas: Option<&[i32]>,
    may_change_factor: bool,
    defaults: &TopicReplicationDefaults,
) -> String {
    let mut image = brokers(&[0, 1, 2, 3, 4], &[]);
    add_described(&mut image, &[before]);
    let reassignment = Reassignment { topic: "t".into(), index: PartitionIndex(0), replicas: replicas.map(ids) };
    let decision = decide(
        &image,
        defaults,
        &ReassignReplicas { partitions: vec![reassignment], may_change_factor, chooses_factor: false },
    );
    match &decision.reply[0].result {
        Err(refusal) => format!("{refusal}"),
        Ok(()) if decision.records.is_empty() => "unchanged".to_owned(),
        Ok(()) => described(&after(&image, decision.records).topic("t").unwrap().partitions[0]),
    }
}

#[test]
fn replicas_move() {
    let moving = "on 2,3,0,1 isr 0,1 leader 0 adding 2,3 removing 0,1";
    let table: [(&str, &[i32], &str); 12] = [
        ("on 0,1 isr 0,1 leader 0", &[2, 1], "on 2,1,0 isr 0,1 leader 0 adding 2 removing 0 @4/10"),
        ("on 0,1 isr 0,1 leader 0", &[0, 1, 2], "on 0,1,2 isr 0,1 leader 0 adding 2 @4/10"),
        ("on 0,1 isr 0,1 leader 0", &[1, 0], "on 1,0 isr 0,1 leader 0 @4/10"),
        ("on 0,1 isr 0,1 leader 0", &[1], "on 1 isr 1 leader 1 @5/10"),
        ("on 0,1 isr 0 leader 0", &[1], "on 1,0 isr 0 leader 0 removing 0 @4/10"),
        ("on 0,1 isr 0,1 leader 0", &[0, 1], "unchanged"),
        (moving, &[2, 3], "unchanged"),
        (moving, &[2, 3, 0, 1], "on 2,3,0,1 isr 0,1 leader 0 adding 2,3 @4/10"),
        // Replicas that aren't in sync yet leave at once, the others when the new ones are in sync.
        (moving, &[4, 3], "on 4,3,0,1 isr 0,1 leader 0 adding 3,4 removing 0,1 @5/10"),
        (
            "on 2,3,0,1 isr 0,1,2 leader 0 adding 2,3 removing 0,1",
            &[4],
            "on 4,0,1,2 isr 0,1,2 leader 0 adding 4 removing 0,1,2 @5/10",
        ),
        (moving, &[0, 1], "on 0,1 isr 0,1 leader 0 @5/10"),
        (moving, &[9], "The manual partition assignment includes broker 9, but no such broker is registered."),
    ];
    for (before, target, expected) in table {
        assert_eq!(reassigned(before, Some(target), true, &DEFAULTS), expected, "{before} to {target:?}");
    }
}

#[test]
fn the_number_of_replicas_can_be_held_fixed() {
    let moving = "on 2,3,0,1 isr 0,1 leader 0 adding 2,3 removing 0,1";
    for (target, expected) in [
        (&[1, 4][..], "on 1,4,0 isr 0,1 leader 0 adding 4 removing 0 @5/10"),
        (&[1, 3, 4], "The replication factor is changed from 2 to 3"),
        (&[1], "The replication factor is changed from 2 to 1"),
    ] {
        assert_eq!(reassigned(moving, Some(target), false, &DEFAULTS), expected, "{target:?}");
    }
}

#[test]
fn a_reassignment_is_cancelled() {
    let accepting = TopicReplicationDefaults { unclean_leader_election: true, ..DEFAULTS };
    let only_new_in_sync = "on 2,0,1 isr 2 leader 2 adding 2 removing 0,1";
    for (before, defaults, expected) in [
        ("on 2,0,1 isr 0,1 leader 0 adding 2 removing 0,1", &DEFAULTS, "on 0,1 isr 0,1 leader 0 @5/10"),
        ("on 0,1,2 isr 0,1,2 leader 0 removing 1,2", &DEFAULTS, "on 0,1,2 isr 0,1,2 leader 0 @4/10"),
        (
            only_new_in_sync,
            &DEFAULTS,
            "Unable to revert partition assignment for t:0 because it would require an unclean leader election.",
        ),
        (only_new_in_sync, &accepting, "on 0,1 isr 0 leader 0 recovers @5/10"),
        ("on 0,1 isr 0,1 leader 0", &DEFAULTS, "No partition reassignment is in progress."),
    ] {
        assert_eq!(reassigned(before, None, true, defaults), expected, "{before}");
    }
}

#[test]
fn each_partition_has_its_own_result() {
    let mut image = brokers(&[0, 1], &[]);
    add_described(&mut image, &["on 0 isr 0 leader 0"]);
    let wanted = |topic: &str, index| Reassignment {
        topic: topic.into(),
        index: PartitionIndex(index),
        replicas: Some(ids(&[1])),
    };
    let partitions = vec![wanted("t", 0), wanted("t", 7), wanted("u", 0), wanted("t", 0)];
    let decision =
        decide(&image, &DEFAULTS, &ReassignReplicas { partitions, may_change_factor: true, chooses_factor: false });
    let texts = decision.reply.iter().map(|outcome| match &outcome.result {
        Ok(()) => "moves".to_owned(),
        Err(refusal) => refusal.to_string(),
    });
    let expected = [
        "moves",
        "Unable to find partition t:7.",
        "Unable to find a topic named u.",
        "Each partition must appear at most once.",
    ];
    assert_eq!(texts.collect::<Vec<_>>(), expected);
    assert_eq!(decision.records.len(), 1);
}

//! Leaders change the in-sync replicas of their partitions, or get the error that tells them what to do.

use super::*;
use crate::testing::{DEFAULTS, add_described, brokers, committed, described, uuid};

/// Returns a proposal for partition 0 of topic `t` that is accepted if its members are eligible. Their broker epochs
/// are right.
fn proposal(isr: &[i32]) -> ProposedIsrChange {
    ProposedIsrChange {
        topic_id: uuid(50),
        index: PartitionIndex(0),
        leader_epoch: LeaderEpoch(4),
        partition_epoch: 9,
        isr: isr.iter().map(|id| (BrokerId(*id), i64::from(*id) + 100)).collect(),
        leader_recovery_state: 0,
    }
}

/// Sends a proposal of broker `from` for the partition that `before` describes. Returns the new state, or the refusal.
fn altered(before: &str, from: i32, wanted: ProposedIsrChange) -> String {
    let mut image = brokers(&[0, 1, 2], &[3]);
    add_described(&mut image, &[before]);
    let broker_epoch = i64::from(from) + 100;
    let intent = AlterPartitions { broker: BrokerId(from), broker_epoch, partitions: vec![wanted] };
    let decision = decide(&image, &DEFAULTS, &intent).unwrap();
    let image = committed(&image, &decision);
    let partition = &image.topic("t").unwrap().partitions[0];
    match &decision.reply[0] {
        Err(refusal) if decision.records.is_empty() => format!("{refusal:?}").split('(').next().unwrap().to_owned(),
        Err(refusal) => format!("{refusal:?}: {}", described(partition)),
        Ok(altered) => {
            assert_eq!((altered.leader, &*altered.isr), (partition.leader, &*partition.isr));
            assert_eq!(
                (altered.leader_epoch, altered.partition_epoch),
                (partition.leader_epoch, partition.partition_epoch)
            );
            assert_eq!(altered.leader_recovery_state, partition.leader_recovery_state());
            described(partition)
        }
    }
}

#[test]
fn each_proposal_has_kafkas_result() {
    let before = "on 0,1,3 isr 0,1 leader 0";
    let recovering = "on 0,1 isr 0 leader 0 recovers";
    let table = [
        (before, 0, proposal(&[0]), "on 0,1,3 isr 0 leader 0 @4/10"),
        // Kafka raises no epoch for this one.
        (before, 0, proposal(&[0, 1]), "on 0,1,3 isr 0,1 leader 0 @4/10"),
        (before, 0, ProposedIsrChange { topic_id: uuid(51), ..proposal(&[0]) }, "UnknownTopicId"),
        (before, 0, ProposedIsrChange { index: PartitionIndex(1), ..proposal(&[0]) }, "UnknownTopicOrPartition"),
        (before, 0, ProposedIsrChange { leader_epoch: LeaderEpoch(5), ..proposal(&[0]) }, "ControllerIsBehind"),
        (before, 0, ProposedIsrChange { partition_epoch: 10, ..proposal(&[0]) }, "ControllerIsBehind"),
        (before, 0, ProposedIsrChange { leader_epoch: LeaderEpoch(3), ..proposal(&[0]) }, "FencedLeaderEpoch"),
        (before, 0, ProposedIsrChange { partition_epoch: 8, ..proposal(&[0]) }, "InvalidUpdateVersion"),
        (before, 1, proposal(&[1]), "InvalidRequest"),
        (before, 0, proposal(&[1]), "NewLeaderElected: on 0,1,3 isr 1 leader 1 @5/10"),
        (before, 0, proposal(&[]), "InvalidRequest"),
        (before, 0, proposal(&[0, 2]), "InvalidRequest"),
        (before, 0, proposal(&[0, 1, 1]), "InvalidRequest"),
        (before, 0, proposal(&[0, 1, 3]), "IneligibleReplica"),
        (
            before,
            0,
            ProposedIsrChange { isr: vec![(BrokerId(0), 100), (BrokerId(1), 7)], ..proposal(&[]) },
            "IneligibleReplica",
        ),
        (
            before,
            0,
            ProposedIsrChange { isr: vec![(BrokerId(0), -1)], ..proposal(&[]) },
            "on 0,1,3 isr 0 leader 0 @4/10",
        ),
        (before, 0, ProposedIsrChange { leader_recovery_state: 1, ..proposal(&[0]) }, "InvalidRequest"),
        (before, 0, ProposedIsrChange { leader_recovery_state: 5, ..proposal(&[0]) }, "InvalidRequest"),
        (recovering, 0, ProposedIsrChange { leader_recovery_state: 1, ..proposal(&[0, 1]) }, "InvalidRequest"),
        (recovering, 0, proposal(&[0, 1]), "on 0,1 isr 0,1 leader 0 @4/10"),
        (
            "on 1,2,0 isr 0,1 leader 0 adding 1 removing 0",
            0,
            proposal(&[0, 1, 2]),
            "NewLeaderElected: on 1,2 isr 1,2 leader 1 @5/10",
        ),
        ("on 0,2,1 isr 0,1 leader 0 adding 2 removing 1", 0, proposal(&[0, 1, 2]), "on 0,2 isr 0,2 leader 0 @5/10"),
    ];
    for (before, from, wanted, expected) in table {
        assert_eq!(altered(before, from, wanted.clone()), expected, "{before}: {wanted:?}");
    }
}

#[test]
fn a_request_counts_only_from_the_present_process_and_once_for_each_partition() {
    let mut image = brokers(&[0, 1], &[]);
    add_described(&mut image, &["on 0,1 isr 0,1 leader 0"]);
    let partitions = vec![proposal(&[0]), proposal(&[0, 1])];
    let intent = AlterPartitions { broker: BrokerId(0), broker_epoch: 100, partitions };
    let decision = decide(&image, &DEFAULTS, &intent).unwrap();
    assert!(decision.reply[0].is_ok() && matches!(decision.reply[1], Err(Refusal::InvalidRequest(_))));
    let stale = decide(&image, &DEFAULTS, &AlterPartitions { broker_epoch: 99, ..intent });
    assert!(matches!(stale, Err(Refusal::StaleBrokerEpoch { .. })));
}

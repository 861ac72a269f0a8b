//! The plan of a copy asks the right replicas and takes the best of their logs.

use super::*;
use crate::testing::{add_described, brokers, ids, uuid};

fn log(last_epoch: i32, end: i64, high_watermark: i64) -> SourceLog {
    SourceLog {
        remote_offsets: 0,
        start: Offset(0),
        end: Offset(end),
        last_epoch: LeaderEpoch(last_epoch),
        high_watermark: Offset(high_watermark),
        bytes: 0,
        newest: Timestamp::NONE,
        transactions: Vec::new(),
    }
}

/// Returns a deleted partition on three brokers. Brokers 0 and 1 had all committed records.
fn deleted_partition(eligible: &[i32]) -> SourcePartition {
    let (replicas, in_sync, eligible) = (ids(&[0, 1, 2]), ids(&[0, 1]), ids(eligible));
    let (leader, leader_epoch) = (BrokerId::NONE, LeaderEpoch(4));
    SourcePartition { replicas, missing_replicas: 0, asked: in_sync.clone(), in_sync, eligible, leader, leader_epoch }
}

#[test]
fn the_longest_log_of_the_latest_epoch_is_copied() {
    let partition = deleted_partition(&[]);
    let lost = IncompletePartition::LostRecords { end: Offset(7), committed: Offset(8) };
    let table = [
        (vec![(0, log(3, 9, 8)), (1, log(3, 10, 8))], Ok(10)),
        (vec![(0, log(3, 9, 8)), (1, log(2, 10, 8))], Ok(9)),
        // Broker 2 was not in sync.
        (vec![(0, log(3, 9, 8)), (2, log(4, 20, 20))], Ok(9)),
        (vec![(2, log(4, 20, 20))], Err(IncompletePartition::NoLog)),
        (vec![(0, log(3, 7, 7)), (1, log(2, 10, 8))], Err(lost)),
        // A fork up to a time.
        (vec![(0, log(3, 5, 8))], Ok(5)),
    ];
    for (logs, expected) in table {
        let logs: Vec<_> = logs.into_iter().map(|(broker, log)| (BrokerId(broker), log)).collect();
        let chosen = partition.choose_cut(&logs, &[]).map(|chosen| (chosen.cut.end.0, chosen.cut.marker_epoch.0));
        assert_eq!(chosen, expected.map(|end| (end, 5)), "{logs:?}");
    }
}

#[test]
fn a_replica_that_has_missed_a_deletion_of_records_does_not_decide_the_start() {
    let unknown = |broker| Err(IncompletePartition::UnknownStart(BrokerId(broker)));
    // The brokers in the ELR, the log start offsets that brokers describe, the silent brokers, and the copy's start.
    let table = [
        (vec![1], vec![(0, 7), (1, 0)], vec![], Ok(7)),
        (vec![0], vec![(0, 0), (1, 7)], vec![], Ok(7)),
        (vec![1], vec![(0, 7)], vec![1], Ok(7)),
        (vec![1], vec![(1, 0)], vec![0], unknown(0)),
        (vec![0, 1], vec![(0, 0)], vec![1], unknown(1)),
        // Broker 0 has responded that its log is gone.
        (vec![1], vec![(1, 0)], vec![], Ok(0)),
    ];
    for (eligible, starts, silent, expected) in table {
        let described = |(broker, start)| (BrokerId(broker), SourceLog { start: Offset(start), ..log(3, 10, 10) });
        let logs: Vec<_> = starts.into_iter().map(described).collect();
        let chosen = deleted_partition(&eligible).choose_cut(&logs, &ids(&silent));
        assert_eq!(chosen.map(|chosen| chosen.cut.start.0), expected, "{eligible:?} {logs:?} {silent:?}");
    }
}

#[test]
fn the_retention_of_a_follower_removes_no_records_that_the_leader_served() {
    let logs = [(BrokerId(0), log(3, 10, 10)), (BrokerId(1), SourceLog { start: Offset(7), ..log(3, 10, 10) })];
    for (leader, start) in [(0, 0), (1, 7), (-1, 7)] {
        let partition = SourcePartition { leader: BrokerId(leader), ..deleted_partition(&[]) };
        assert_eq!(partition.choose_cut(&logs, &[]).unwrap().cut.start, Offset(start), "leader {leader}");
    }
}

#[test]
fn a_copy_has_the_replicas_from_before_a_reassignment() {
    let table: [(&str, &[i32], &[i32]); 4] = [
        ("on 0,1,2 isr 0,2 leader 0 adding 2 removing 1", &[0, 1], &[0]),
        ("on 0,2 isr 2 leader 2 adding 2 removing 0", &[0, 2], &[2]),
        ("on 0,1,2 isr - leader - elr 1 last 0", &[0, 1, 2], &[1]),
        ("on 1 isr - leader - last 1", &[1], &[1]),
    ];
    for (text, replicas, in_sync) in table {
        let mut image = brokers(&[0, 1, 2], &[]);
        add_described(&mut image, &[text]);
        let kept = KeptPartition::of(&image.topic_by_id(uuid(50)).unwrap().partitions[0]);
        assert_eq!((kept.replicas, kept.in_sync), (ids(replicas), ids(in_sync)), "{text}");
        assert_eq!(kept.leader, if text.contains("leader -") { BrokerId::NONE } else { BrokerId(in_sync[0]) });
        assert_eq!(kept.eligible, ids(if text.contains("isr -") { in_sync } else { &[] }), "{text}");
    }
}

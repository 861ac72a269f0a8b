use std::path::Path;
use std::sync::mpsc;

use config::TopicConfig;
use host::sim::{DiskFault, DiskOperationKind, InjectedDiskFailure};
use host::{Disk, OpenMode, Pool, SimDisk};
use storage::LastShutdown;

use super::*;
use crate::partition::testing::{THIS, assignment, follow};
use crate::replica_fetcher::testing::{NOW, OTHER, TestReplica};

/// Returns the bounds that `leader` has in its responses.
fn bounds(leader: &TestReplica) -> LeaderOffsets {
    LeaderOffsets { high_watermark: leader.end(), log_start: leader.log_start_offset() }
}

/// Copies everything from `leader` that the follower lacks.
fn copy(follower: &TestReplica, leader: &TestReplica) -> Result<RemovedSegmentFiles, FollowerAppendError> {
    let from = follower.fetch_position().expect("the node follows");
    follower.append_fetched(&from, &leader.records(from.end), bounds(leader), NOW)
}

#[test]
fn copies_are_equal_byte_for_byte_and_take_over_the_leaders_offsets() {
    let (leader, follower) = (TestReplica::leading(&[1, 1, 3]), TestReplica::following(3));
    let from = |end, last_epoch| {
        let (end, last_epoch) = (Offset(end), LeaderEpoch(last_epoch));
        Some(FetchPosition { epoch: LeaderEpoch(3), end, last_epoch, log_start: Offset(0), needs_verification: false })
    };
    assert_eq!(follower.fetch_position(), from(0, -1));
    let records = leader.records(Offset(0));
    let committed = LeaderOffsets { high_watermark: Offset(4), log_start: Offset(0) };
    follower.append_fetched(&follower.fetch_position().unwrap(), &records, committed, NOW).unwrap();
    assert_eq!(follower.records(Offset(0)), records);
    assert_eq!(follower.high_watermark().offset, Offset(4));
    assert_eq!(follower.fetch_position(), from(6, 3));
    copy(&follower, &leader).unwrap();
    assert_eq!((follower.high_watermark().offset, follower.traffic().lag()), (Offset(6), Some(0)));
}

#[test]
fn nothing_of_an_earlier_leader_gets_into_the_log() {
    let (leader, follower) = (TestReplica::leading(&[1]), TestReplica::following(1));
    let (from, records) = (follower.fetch_position().unwrap(), leader.records(Offset(0)));
    let append = || follower.append_fetched(&from, &records, bounds(&leader), NOW);
    follower.follow(2);
    assert!(matches!(append(), Err(FollowerAppendError::Response(ResponseError::OtherEpoch))));
    assert!(matches!(
        follower.realign(from.epoch, Offset(5)..Offset(9)),
        Err(FollowerAppendError::Response(ResponseError::OtherEpoch))
    ));
    follower.lead(3);
    assert!(matches!(append(), Err(FollowerAppendError::Response(ResponseError::OtherEpoch))));
    assert_eq!((follower.fetch_position(), follower.end()), (None, Offset(0)));
    follower.retire();
    assert!(matches!(append(), Err(FollowerAppendError::Unavailable(_))));
}

#[test]
fn a_repeated_response_adds_no_record_twice() {
    let (leader, follower) = (TestReplica::leading(&[1, 1]), TestReplica::following(1));
    let (from, records) = (follower.fetch_position().unwrap(), leader.records(Offset(0)));
    let append = |from: &FetchPosition| follower.append_fetched(from, &records, bounds(&leader), NOW);
    append(&from).unwrap();
    assert!(matches!(
        append(&from),
        Err(FollowerAppendError::Response(ResponseError::OtherEnd { fetched: Offset(0), end: Offset(4) }))
    ));
    // A leader that sends other offsets than it was asked for.
    assert!(matches!(append(&follower.fetch_position().unwrap()), Err(FollowerAppendError::Misplaced(_))));
    assert_eq!(follower.records(Offset(0)), records);
}

#[test]
fn gaps_of_a_compacted_log_are_copied() {
    let (leader, follower) = (TestReplica::leading(&[1, 1, 1]), TestReplica::following(1));
    let records = leader.records(Offset(0));
    let batch = records.len() / 3;
    let compacted = [&records[..batch], &records[2 * batch..]].concat();
    follower.append_fetched(&follower.fetch_position().unwrap(), &compacted, bounds(&leader), NOW).unwrap();
    assert_eq!((follower.records(Offset(0)), follower.end()), (compacted, Offset(6)));
}

#[test]
fn records_that_could_harm_the_log_are_refused() {
    let (leader, follower) = (TestReplica::leading(&[1, 1]), TestReplica::following(1));
    let records = leader.records(Offset(0));
    let append = |records: &[u8]| {
        follower.append_fetched(&follower.fetch_position().unwrap(), records, bounds(&leader), NOW).unwrap_err()
    };
    let mut damaged = records.clone();
    *damaged.last_mut().unwrap() ^= 1;
    assert!(matches!(append(&damaged), FollowerAppendError::Response(ResponseError::Invalid(_))));
    assert!(matches!(
        append(&records[..records.len() / 2 - 1]),
        FollowerAppendError::Response(ResponseError::PartialBatch(Offset(0)))
    ));
    leader.append_in(&[2]);
    assert!(matches!(
        append(&leader.records(Offset(0))),
        FollowerAppendError::Response(ResponseError::LaterEpoch(LeaderEpoch(2)))
    ));
    assert_eq!(follower.end(), Offset(0));
}

#[test]
fn a_full_disk_changes_nothing_and_the_copying_continues_later() {
    let sim = SimDisk::new();
    let follower = TestReplica::new(&sim, TopicConfig::default(), Pool::inline());
    follower.follow(1);
    let leader = TestReplica::leading(&[1]);
    copy(&follower, &leader).unwrap();
    leader.append(3);
    sim.inject(DiskFault::next(DiskOperationKind::Write, InjectedDiskFailure::NoSpace));
    assert!(matches!(copy(&follower, &leader), Err(FollowerAppendError::Log(AppendError::StorageFull))));
    assert_eq!(follower.end(), Offset(2));
    copy(&follower, &leader).unwrap();
    assert_eq!(follower.records(Offset(0)), leader.records(Offset(0)));
}

#[test]
fn with_durable_acknowledgements_the_leader_learns_of_copies_when_they_are_on_disk() {
    let (pool, leader) = (Pool::new("held", 1).unwrap(), TestReplica::leading(&[1]));
    let (release, held) = mpsc::sync_channel::<()>(1);
    pool.run(Box::new(move || _ = held.recv()));
    let follower = TestReplica::new(&SimDisk::new(), TopicConfig { flush_messages: 1, ..TopicConfig::default() }, pool);
    follower.follow(1);
    assert!(follower.can_report_log_end(), "there are none yet");
    copy(&follower, &leader).unwrap();
    assert!(!follower.can_report_log_end());
    drop(release);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(follower.wait_for_required_flush());
    assert!(follower.can_report_log_end());
}

#[test]
fn deletions_of_the_leader_are_followed_as_far_as_records_are_committed() {
    let (leader, follower) = (TestReplica::leading(&[1, 1, 1]), TestReplica::following(1));
    copy(&follower, &leader).unwrap();
    let end = |high_watermark, log_start| {
        let bounds = LeaderOffsets { high_watermark: Offset(high_watermark), log_start: Offset(log_start) };
        follower.append_fetched(&follower.fetch_position().unwrap(), &[], bounds, NOW).unwrap();
        follower.log_start_offset().0
    };
    assert_eq!([end(6, 0), end(6, 3), end(6, 1)], [0, 3, 3], "it never goes back");
    assert_eq!(end(6, 50), 6);
}

/// Follows a leader whose log has other epochs, until both logs agree. Returns the ends to which the follower truncates
/// its log.
fn agree(own: &[i32], leaders: &[i32]) -> Vec<i64> {
    let (follower, leader) = (TestReplica::leading(own), TestReplica::leading(leaders));
    let epoch = 1 + own.iter().chain(leaders).max().unwrap();
    leader.lead(epoch);
    follower.follow(epoch);
    let mut ends = Vec::new();
    loop {
        let from = follower.fetch_position().unwrap();
        // The leader's rule for a diverging epoch (KIP-595).
        let known = leader.end_of_epoch(from.last_epoch).unwrap();
        match known.filter(|known| known.epoch < from.last_epoch || known.end < from.end) {
            Some(diverging) => {
                let truncated = follower.truncate_diverging(&from, diverging).unwrap();
                assert_eq!(truncated.to, follower.end());
                ends.push(truncated.to.0);
            }
            None => break,
        }
    }
    copy(&follower, &leader).unwrap();
    assert_eq!(follower.records(Offset(0)), leader.records(Offset(0)), "{own:?} {leaders:?}");
    ends
}

#[test]
fn a_log_that_diverges_is_truncated_by_epochs_until_it_agrees() {
    // Each batch has two records. The cases are those of KIP-101 and KIP-279.
    for (own, leaders, ends) in [
        (&[1, 1][..], &[1, 1, 2][..], &[][..]),
        (&[1, 1, 1], &[1, 2], &[2]),
        (&[1, 2, 2], &[1, 1, 3], &[2]),
        (&[1, 3, 5], &[1, 2, 4], &[4, 2]),
        (&[1, 1, 2], &[1, 3], &[2]),
        (&[2, 2], &[3], &[0]),
    ] {
        assert_eq!(agree(own, leaders), ends, "{own:?} {leaders:?}");
    }
}

#[test]
fn a_log_outside_of_the_leaders_range_is_truncated_or_begins_again() {
    for ((start, end), (log_start, log_end), lost_committed) in
        [((0, 10), (0, 4), false), ((0, 2), (0, 2), true), ((7, 9), (7, 7), false)]
    {
        let (leader, follower) = (TestReplica::leading(&[1, 1]), TestReplica::following(1));
        copy(&follower, &leader).unwrap();
        let truncated = follower.realign(LeaderEpoch(1), Offset(start)..Offset(end)).unwrap();
        assert_eq!((truncated.from, truncated.to), (Offset(4), Offset(log_end)));
        assert_eq!(truncated.lost_committed, lost_committed);
        assert_eq!(truncated.removed.quarantined.is_some(), lost_committed);
        assert_eq!((follower.log_start_offset(), follower.end()), (Offset(log_start), Offset(log_end)));
        assert_eq!(follower.truncations(), u64::from(log_end != 4));
    }
}

#[test]
fn a_log_begins_again_although_its_committed_end_is_unreadable() {
    let sim = SimDisk::new();
    let follower = TestReplica::new(&sim, TopicConfig::default(), Pool::inline());
    follower.follow(1);
    follower.dir().checkpoints().compacted_to(&follower.reader().log_name()).unwrap();
    follower.log.with(|log| log.note_may_be_committed(Offset(0))).unwrap().unwrap();

    sim.inject(DiskFault::next(DiskOperationKind::Read, InjectedDiskFailure::Io));
    follower.realign(LeaderEpoch(1), Offset(7)..Offset(9)).unwrap();
    assert_eq!(follower.end(), Offset(7));
}

#[test]
fn an_empty_log_continues_in_the_middle_of_a_batch() {
    let (leader, follower) = (TestReplica::leading(&[1, 1]), TestReplica::following(1));
    follower.realign(LeaderEpoch(1), Offset(3)..Offset(4)).unwrap();
    let bounds = LeaderOffsets { high_watermark: Offset(4), log_start: Offset(3) };
    let records = leader.records(Offset(3));
    follower.append_fetched(&follower.fetch_position().unwrap(), &records, bounds, NOW).unwrap();
    assert_eq!((follower.log_start_offset(), follower.end()), (Offset(3), Offset(4)));
    assert_eq!(follower.records(Offset(3)), records);
}

/// A fetch from the end of the log would acknowledge the records that the damage took.
#[test]
fn a_damaged_replica_is_copied_from_the_damage_on_once_nobody_relies_on_it() {
    let (sim, leader) = (SimDisk::new(), TestReplica::leading(&[1, 1, 1]));
    let follower = TestReplica::new(&sim, TopicConfig::default(), Pool::inline());
    follower.follow(1);
    copy(&follower, &leader).unwrap();
    drop(follower);
    let batch = leader.records(Offset(0)).len() / 3;
    let file =
        Disk::sim(sim.clone()).open(Path::new("/data/t-0/00000000000000000000.log"), OpenMode::ReadWrite).unwrap();
    file.write_all_at(&vec![0; batch], batch as u64).unwrap();
    let follower = TestReplica::reopened(&sim);
    for (isr, end) in [(&[THIS, OTHER][..], 6), (&[OTHER], 2)] {
        let assignment = assignment(&[THIS, OTHER], isr, Some(OTHER), 1);
        follow(&follower, &assignment);
        follower.begin_following(Assignment { own: BrokerId(THIS), partition: &assignment });
        assert_eq!(follower.end(), Offset(end), "{isr:?}");
    }
    assert!(has_previous(&sim), "the leader may lack the records behind the damage");
    assert_eq!(copy(&follower, &leader).unwrap().quarantined, None);
    assert_eq!(follower.records(Offset(0)), leader.records(Offset(0)));
    assert!(!has_previous(&sim));
}

#[test]
fn a_follower_passes_the_damage_of_its_leader_with_its_own_records_or_keeps_them() {
    for is_same_batch in [false, true] {
        let (sim, leader) = (SimDisk::new(), TestReplica::leading(&[1, 1, 1, 1]));
        let follower = TestReplica::new(&sim, TopicConfig::default(), Pool::inline());
        follower.follow(1);
        copy(&follower, &leader).unwrap();
        drop(follower);
        let (all, path) = (leader.records(Offset(0)), Path::new("/data/t-0/00000000000000000000.log"));
        let batch = all.len() / 4;
        let file = Disk::sim(sim.clone()).open(path, OpenMode::ReadWrite).unwrap();
        file.write_all_at(&vec![0; batch], batch as u64).unwrap();
        let (follower, assignment) =
            (TestReplica::reopened(&sim), assignment(&[THIS, OTHER], &[OTHER], Some(OTHER), 1));
        follow(&follower, &assignment);
        follower.begin_following(Assignment { own: BrokerId(THIS), partition: &assignment });
        let readable = if is_same_batch { &[] } else { &all[batch..2 * batch] };
        let bounds = LeaderOffsets { high_watermark: Offset(8), log_start: Offset(0) };
        follower.append_fetched(&follower.fetch_position().unwrap(), readable, bounds, Timestamp(0)).unwrap();
        follower.apply_leader_damage(LeaderEpoch(1), Timestamp(0)).unwrap();
        assert_eq!(follower.records(Offset(0)), if is_same_batch { &all[..batch] } else { &all });
        assert_eq!(copy(&follower, &leader).unwrap().quarantined.is_some(), is_same_batch);
    }
}

#[test]
fn the_offsets_that_a_new_leader_skips_belong_to_its_own_epoch() {
    let replica = TestReplica::leading(&[1]);
    replica.follow(2);
    replica.set_offset_floor(Offset(100));
    assert_eq!(replica.end(), Offset(2));
    follow(&replica, &assignment(&[THIS, OTHER], &[THIS], Some(THIS), 3));
    assert_eq!(replica.end(), Offset(100));
    assert_eq!(replica.end_of_epoch(LeaderEpoch(1)).unwrap(), Some((LeaderEpoch(1), Offset(2)).into()));
}

fn has_previous(sim: &SimDisk) -> bool {
    Disk::sim(sim.clone()).exists(Path::new("/data/t-0/previous")).unwrap()
}

#[test]
fn records_that_may_be_committed_go_to_quarantine() {
    use LastShutdown::{Clean, ProcessCrash};
    // The log ends at 6, and the follower knows that the records below 2 are committed.
    for (stops, to, is_kept) in [
        (&[][..], 2, false),
        (&[], 0, true),
        (&[Clean], 2, false),
        (&[Clean], 0, true),
        (&[ProcessCrash], 4, true),
        (&[Clean, ProcessCrash], 4, true),
        (&[Clean, ProcessCrash, Clean, Clean], 4, true),
    ] {
        let (sim, leader) = (SimDisk::new(), TestReplica::leading(&[1, 1, 1]));
        let mut follower = TestReplica::new(&sim, TopicConfig::default(), Pool::inline());
        follower.follow(1);
        let bounds = LeaderOffsets { high_watermark: Offset(2), log_start: Offset(0) };
        follower.append_fetched(&follower.fetch_position().unwrap(), &leader.records(Offset(0)), bounds, NOW).unwrap();
        for stop in stops {
            follower = follower.restarted(&sim, *stop, 1);
        }
        follower.follow(2);
        let leaders = EpochEnd { epoch: LeaderEpoch(1), end: Offset(to) };
        let fetched = follower.fetch_position().unwrap();
        let kept = follower.truncate_diverging(&fetched, leaders).unwrap().removed.quarantined;
        let kept = kept.map(|dir| Disk::sim(sim.clone()).read(&dir.join(format!("{to:020}.log"))).unwrap());
        assert_eq!(kept, is_kept.then(|| leader.records(Offset(to))), "{stops:?} {to}");
        assert_eq!(follower.end(), Offset(to));
    }
}

/// The leader refuses a follower with a later epoch than its own, whether its log is longer or shorter.
#[test]
fn records_of_epochs_that_the_metadata_has_lost_go_to_quarantine() {
    for leaders_end in [3, 20] {
        let follower = TestReplica::leading(&[1, 2, 5]);
        follower.follow(2);
        let truncated = follower.realign(LeaderEpoch(2), Offset(0)..Offset(leaders_end)).unwrap();
        assert!(truncated.removed.quarantined.is_some());
        assert_eq!(follower.end(), Offset(2));
    }
}

#[test]
fn a_follower_of_a_compacted_topic_starts_over_at_a_gap_and_then_passes_it() {
    let (sim, leader) = (SimDisk::new(), TestReplica::leading(&[1, 1, 1, 1]));
    let mut topic = TopicConfig::default();
    topic.cleanup.compacts = true;
    let follower = TestReplica::new(&sim, topic, Pool::inline());
    follower.follow(1);
    let records = leader.records(Offset(0));
    let batches: Vec<&[u8]> = records.chunks(records.len() / 4).collect();
    // The high watermark of a leader that has just started says nothing about how far the copy is.
    let bounds = LeaderOffsets { high_watermark: Offset(0), log_start: Offset(0) };
    let append = |index: usize| {
        let removed =
            follower.append_fetched(&follower.fetch_position().unwrap(), batches[index], bounds, NOW).unwrap();
        (removed.is_recopied, follower.end().0, has_previous(&sim))
    };
    assert_eq!([append(0), append(1)], [(false, 2, false), (false, 4, false)]);
    assert_eq!(append(3), (true, 0, true));
    assert_eq!([append(0), append(3)], [(false, 2, true), (false, 8, false)]);
    assert_eq!(follower.records(Offset(0)), [batches[0], batches[3]].concat());
}

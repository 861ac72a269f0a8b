use record::{LeaderEpoch, Offset};

use super::*;
use crate::PartitionState;
use crate::testing::{OWN, partition, record};

fn leadership(epoch: i32, is_here: bool) -> Leadership {
    Leadership { epoch: LeaderEpoch(epoch), is_here }
}

#[test]
fn a_node_has_open_replicas_of_the_partitions_that_it_is_assigned() {
    use RetireReason::{Moved, TopicDeleted};
    for (case, is_open, replicas, expected) in [
        ("newly assigned", false, Some(&[1, 2][..]), Placement::Open),
        ("still assigned", true, Some(&[1, 2]), Placement::Keep),
        ("never assigned", false, Some(&[2]), Placement::Elsewhere),
        ("moved away", true, Some(&[2]), Placement::Retire(Moved)),
        ("the last trace of a partition without replicas", true, Some(&[]), Placement::Keep),
        ("deleted", true, None, Placement::Retire(TopicDeleted)),
        ("deleted elsewhere", false, None, Placement::Elsewhere),
    ] {
        let partition = replicas.map(|replicas| partition(record(replicas, &[], -1, 0)));
        assert_eq!(Placement::decide(OWN, is_open, partition.as_ref()), expected, "{case}");
    }
}

#[test]
fn a_leader_keeps_the_progress_of_its_followers_only_within_one_epoch() {
    let alone = |epoch| CurrentRole { leadership: leadership(epoch, true), is_replicated: false, leader_epoch: None };
    let leader = |epoch| CurrentRole { is_replicated: true, leader_epoch: Some(LeaderEpoch(epoch)), ..alone(epoch) };
    let follower = CurrentRole { leadership: leadership(4, false), is_replicated: true, leader_epoch: None };
    let moved = CurrentRole { leadership: Leadership::UNKNOWN, ..leader(5) };
    type Expected = fn(PartitionState) -> RoleChange;
    // The new leader epoch is 5.
    let cases: [(&str, CurrentRole, &[i32], i32, Expected); 9] = [
        ("the only replica goes on", alone(5), &[1], 1, |_| RoleChange::Keep),
        ("the only replica is elected again", alone(4), &[1], 1, |_| RoleChange::ChangeEpochAlone),
        ("the only replica gets a follower", alone(5), &[1, 2], 1, RoleChange::AddFirstFollowers),
        ("a follower is elected", follower, &[1, 2], 1, RoleChange::BecomeLeader),
        ("a leader is elected again", leader(4), &[1, 2], 1, RoleChange::BecomeLeader),
        ("a leader goes on", leader(5), &[1, 2], 1, RoleChange::UpdateIsr),
        ("a leader loses its last follower", leader(5), &[1], 1, RoleChange::UpdateIsr),
        ("the log of a leader has moved", moved, &[1, 2], 1, RoleChange::UpdateIsr),
        ("a leader is replaced", leader(4), &[1, 2], 2, |_| RoleChange::BecomeFollower),
    ];
    for (case, current, replicas, leader, expected) in cases {
        let partition = partition(record(replicas, replicas, leader, 5));
        let assignment = Assignment { own: OWN, partition: &partition };
        let change = assignment.role_change(current, assignment.leadership());
        assert_eq!(change, expected(PartitionState::from(&partition)), "{case}");
    }
}

#[test]
fn a_lost_end_is_settled_when_the_replica_is_in_sync() {
    for (isr, leader, expected) in [
        (&[2][..], 2, LostEnd::Undecided),
        (&[1], -1, LostEnd::Undecided),
        (&[1, 2], 2, LostEnd::Recovered),
        (&[1, 2], 1, LostEnd::Final),
    ] {
        let partition = partition(record(&[1, 2], isr, leader, 5));
        assert_eq!(Assignment { own: OWN, partition: &partition }.lost_end(), expected, "{isr:?} led by {leader}");
    }
}

#[test]
fn a_follower_begins_to_fetch_once_for_each_leader_epoch_and_log() {
    for (case, epoch_before, has_moved, is_withdrawn, leader, begins_epoch, fetches_from) in [
        ("a log that was just opened", None, false, false, 2, true, Some(2)),
        ("a new leader", Some(4), false, false, 2, true, Some(2)),
        ("another ISR", Some(5), false, false, 2, false, None),
        ("a log in another directory", Some(5), true, false, 2, false, Some(2)),
        ("a damaged replica that leaves the ISR", Some(5), false, true, 2, false, Some(2)),
        ("this node leads", Some(4), false, false, 1, false, None),
        ("nobody leads", Some(4), false, false, -1, false, None),
    ] {
        let before = epoch_before.map(|epoch| partition(record(&[1, 2], &[1, 2], 2, epoch)));
        let partition = partition(record(&[1, 2], &[1, 2], leader, 5));
        let change =
            Assignment { own: OWN, partition: &partition }.fetch_change(before.as_ref(), has_moved, is_withdrawn);
        assert_eq!(change, FetchChange { begins_epoch, fetches_from: fetches_from.map(BrokerId) }, "{case}");
    }
}

#[test]
fn a_tiered_replica_leads_at_once_only_if_it_has_all_uploaded_records() {
    let whole = TieredLog { end: Offset(9), known_end: Offset(9), last_written_epoch: LeaderEpoch(3), is_new: false };
    let new = TieredLog { end: Offset(0), known_end: Offset(0), is_new: true, ..whole };
    for (case, log, replicas, unclean_epoch, waits) in [
        ("a whole log", whole, &[1, 2][..], -1, false),
        ("a short log", TieredLog { end: Offset(8), ..whole }, &[1, 2], -1, true),
        ("an unclean election since its last write", whole, &[1, 2], 4, true),
        ("an unclean election before its last write", whole, &[1, 2], 3, false),
        ("a new log beside other replicas", new, &[1, 2], -1, false),
        ("a new log as the only replica", new, &[1], -1, true),
    ] {
        let mut record = record(replicas, &[1], 1, 5);
        record.doubtful_election.leader_epoch = LeaderEpoch(unclean_epoch);
        assert_eq!(Assignment { own: OWN, partition: &partition(record) }.may_lack_uploads(log), waits, "{case}");
    }
}

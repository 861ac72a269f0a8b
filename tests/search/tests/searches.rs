//! Tries every order of events in a small cluster ([docs/internals/testing.md]).
//!
//! [docs/internals/testing.md]: ../../../docs/internals/testing.md

#![expect(clippy::print_stdout, reason = "the figures show what the searches went through")]

#[macro_use]
extern crate testkit;

use ottla_search::{Bounds, Bug, Message, Promise, search};

fn main() -> std::process::ExitCode {
    testkit::main()
}

/// Two records and no faults. Each search adds its own.
const CALM: Bounds = Bounds {
    records: 2,
    elections: 0,
    leader_moves: 0,
    log_comparisons: 0,
    partition_changes: 0,
    isr_shrinks: 0,
    isr_expansions: 0,
    crashes: 0,
    late: None,
};

/// The leader changes twice, because it fails or an operator moves it.
const TWO_ELECTIONS: Bounds = Bounds { partition_changes: 2, elections: 2, leader_moves: 2, ..CALM };

/// All replicas leave the ISR, one of them by a crash, and the controller compares their logs.
const EMPTY_ISR: Bounds =
    Bounds { records: 1, partition_changes: 4, elections: 1, log_comparisons: 1, crashes: 1, ..CALM };

/// A follower may crash while its leader asks to take it into the ISR.
const RESTART: Bounds = Bounds { records: 1, partition_changes: 3, isr_expansions: 1, crashes: 1, ..CALM };

/// A follower leaves the ISR, and the request to take it back may arrive after its own repetition.
const LATE_EXPANSION: Bounds =
    Bounds { partition_changes: 2, isr_expansions: 1, late: Some(Message::AlterPartition), ..CALM };

/// Checks that all states within `bounds` keep all promises.
fn assert_safe(bounds: Bounds) {
    let result = search(bounds, &Promise::ALL, None);
    println!("{} states within {bounds:?}", result.states);
    if let Some((promise, events)) = result.violation {
        panic!("{promise:?} is broken after these events:\n{events}");
    }
    assert!(result.has_reached_bounds, "no history has all faults of {bounds:?}");
}

/// Checks that the search within `bounds` finds how `bug` breaks `promise`.
fn assert_found(bug: Bug, promise: Promise, bounds: Bounds) {
    let result = search(bounds, &[promise], Some(bug));
    let (_, events) = result.violation.unwrap_or_else(|| panic!("{} states don't show {bug:?}", result.states));
    println!("{bug:?} breaks {promise:?} after these events:\n{events}");
}

#[test]
fn two_elections() {
    assert_safe(TWO_ELECTIONS);
}

#[test(long)]
fn two_elections_by_failures_and_a_crash() {
    assert_safe(Bounds { leader_moves: 0, crashes: 1, ..TWO_ELECTIONS });
}

#[test(long)]
fn an_election_and_a_repeated_request() {
    assert_safe(Bounds { elections: 1, ..LATE_EXPANSION });
}

#[test(long, needs_optimized)]
fn two_elections_and_a_crash() {
    assert_safe(Bounds { crashes: 1, ..TWO_ELECTIONS });
}

#[test(long, needs_optimized)]
fn two_elections_and_a_repeated_request() {
    assert_safe(Bounds { partition_changes: 3, elections: 2, ..LATE_EXPANSION });
}

#[test(long, needs_optimized)]
fn a_crash_and_a_repeated_request() {
    assert_safe(Bounds { elections: 1, crashes: 1, ..LATE_EXPANSION });
}

#[test(long, needs_optimized)]
fn a_crash_and_a_follower_that_joins() {
    assert_safe(RESTART);
}

#[test(long, needs_optimized)]
fn a_crash_and_an_empty_isr() {
    assert_safe(EMPTY_ISR);
}

#[test(long, needs_optimized)]
fn an_election_and_a_follower_that_lags() {
    for late in [Message::AlterPartition, Message::AlterPartitionResponse] {
        assert_safe(Bounds { elections: 1, isr_shrinks: 1, isr_expansions: 0, late: Some(late), ..LATE_EXPANSION });
    }
}

#[test(long, needs_optimized)]
fn two_elections_and_other_late_messages() {
    for late in [Message::Fetch, Message::FetchResponse, Message::Metadata] {
        assert_safe(Bounds { late: Some(late), ..TWO_ELECTIONS });
    }
}

#[test]
fn the_loss_by_a_late_alter_partition_is_found() {
    let bounds = Bounds { records: 1, partition_changes: 3, elections: 1, ..LATE_EXPANSION };
    assert_found(Bug::RefusedIsrChangesAreForgotten, Promise::CommittedRecordsSurvive, bounds);
}

#[test]
fn the_loss_by_a_truncation_to_the_high_watermark_is_found() {
    assert_found(Bug::FollowersTruncateToTheHighWatermark, Promise::CommittedRecordsSurvive, TWO_ELECTIONS);
}

/// Each of these bounds lies within those of a search without the bug.
#[test(long)]
fn the_bugs_of_the_other_kips_are_found() {
    let late_fetch = Bounds { records: 1, late: Some(Message::Fetch), ..TWO_ELECTIONS };
    let expansion = Bounds { records: 1, late: None, ..LATE_EXPANSION };

    assert_found(Bug::OnlyEndOffsetsAreCompared, Promise::LogsAgree, TWO_ELECTIONS);
    assert_found(Bug::LeaderEpochsAreNotChecked, Promise::CandidatesAreComplete, late_fetch);
    assert_found(Bug::ProposedFollowersDoNotCount, Promise::CandidatesAreComplete, expansion);
    assert_found(Bug::RestartedBrokersJoin, Promise::CandidatesAreComplete, RESTART);
    assert_found(Bug::TooFewReplicasCommit, Promise::CommittedRecordsSurvive, EMPTY_ISR);
}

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
    partition_changes: 0,
    isr_shrinks: 0,
    isr_expansions: 0,
    crashes: 0,
    late: None,
};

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
    assert_safe(Bounds { elections: 2, partition_changes: 2, ..CALM });
}

#[test(long)]
fn two_elections_and_a_crash() {
    assert_safe(Bounds { elections: 2, partition_changes: 2, crashes: 1, ..CALM });
}

#[test(long)]
fn an_election_and_a_repeated_request() {
    assert_safe(Bounds { elections: 1, ..LATE_EXPANSION });
}

#[test(long)]
fn two_elections_and_a_late_response_to_a_follower() {
    assert_safe(Bounds { elections: 2, partition_changes: 2, late: Some(Message::FetchResponse), ..CALM });
}

#[test(long, needs_optimized)]
fn two_elections_and_a_crash_beside_another_change() {
    assert_safe(Bounds { elections: 2, partition_changes: 3, crashes: 1, ..CALM });
}

#[test(long, needs_optimized)]
fn two_elections_and_a_repeated_request() {
    assert_safe(Bounds { elections: 2, partition_changes: 3, ..LATE_EXPANSION });
}

#[test(long, needs_optimized)]
fn two_elections_a_crash_and_a_repeated_request() {
    assert_safe(Bounds { elections: 2, crashes: 1, ..LATE_EXPANSION });
}

#[test(long, needs_optimized)]
fn an_election_and_a_follower_that_lags() {
    for late in [Message::AlterPartition, Message::AlterPartitionResponse] {
        assert_safe(Bounds { elections: 1, isr_shrinks: 1, late: Some(late), ..LATE_EXPANSION });
    }
}

#[test(long, needs_optimized)]
fn two_elections_and_late_fetches_or_metadata() {
    for late in [Message::Fetch, Message::Metadata] {
        assert_safe(Bounds { elections: 2, partition_changes: 2, late: Some(late), ..CALM });
    }
}

#[test]
fn the_loss_by_a_late_alter_partition_is_found() {
    let bounds = Bounds { records: 1, elections: 1, partition_changes: 3, ..LATE_EXPANSION };
    assert_found(Bug::RefusedIsrChangesAreForgotten, Promise::CommittedRecordsSurvive, bounds);
}

#[test]
fn the_loss_by_a_truncation_to_the_high_watermark_is_found() {
    let bounds = Bounds { elections: 2, partition_changes: 2, ..CALM };
    assert_found(Bug::FollowersTruncateToTheHighWatermark, Promise::CommittedRecordsSurvive, bounds);
}

#[test]
fn the_other_planted_bugs_of_replication_are_found() {
    let two_changes = Bounds { partition_changes: 2, ..CALM };
    let expansion = Bounds { records: 1, isr_expansions: 1, ..two_changes };

    assert_found(Bug::OnlyEndOffsetsAreCompared, Promise::LogsAgree, Bounds { elections: 2, ..two_changes });
    assert_found(Bug::ProposedFollowersDoNotCount, Promise::CandidatesAreComplete, expansion);
    assert_found(Bug::RestartedBrokersJoin, Promise::CandidatesAreComplete, Bounds { crashes: 1, ..expansion });
    assert_found(Bug::TooFewReplicasCommit, Promise::CandidatesAreComplete, two_changes);
}

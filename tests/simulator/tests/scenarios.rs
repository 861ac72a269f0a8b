//! The rules of replication, each as a short story in the deterministic cluster.
//!
//! A partition has replicas on the nodes A, B and C, and `min.insync.replicas=2`. A leads, and all are in sync. Each
//! story runs twice: the product must get through it, and the product with a planted bug must break a promise in it.

#[macro_use]
extern crate testkit;

use ottla_simulator::script::Messages::{FetchResponsesOf, FetchesOf, IsrChangesOf, RegistrationsOf};
use ottla_simulator::script::Node::{A, B, C};
use ottla_simulator::script::{Script, Step};
use ottla_simulator::{Bug, ProtocolRule, with, without};
use record::TransactionResult::{Abort, Commit};

fn main() -> std::process::ExitCode {
    ottla_simulator::log_as_asked();
    testkit::main()
}

/// Checks that the cluster gets through `story`, and that with `bug` the story ends in a violation with this `text`.
fn scenario(bug: Bug, text: &str, story: fn(&mut Script) -> Step) {
    Script::run(story).unwrap_or_else(|violation| panic!("{violation}"));
    assert_violation(with(bug, || Script::run(story)), text);
}

fn assert_violation(result: Step, text: &str) {
    let violation = result.expect_err("the story doesn't show the bug");
    assert!(violation.0.lines().next().is_some_and(|line| line.contains(text)), "{violation}");
}

/// Lets the leader commit `a` without C, and hold its request to take C back into the ISR.
fn propose_c_for_the_isr(cluster: &mut Script) -> Step {
    cluster.lose(&[FetchesOf(C)])?;
    cluster.append('a')?;
    cluster.await_isr(&[A, B])?;
    cluster.hold(&[IsrChangesOf(A)]);
    cluster.pass(&[FetchesOf(C)]);
    cluster.await_held()
}

/// A follower learns of a commit only with the next response. So it must not truncate its log to its high watermark
/// when the leader changes: it may be the next leader.
#[test]
fn kip_101_a_follower_keeps_committed_records_above_its_high_watermark() {
    scenario(Bug::FollowersTruncateToTheHighWatermark, "lacks committed records", |cluster| {
        // The followers get the record and acknowledge it, but never hear that it is committed.
        cluster.hold(&[FetchesOf(B), FetchesOf(C)]);
        cluster.append('a')?;
        cluster.lose(&[FetchResponsesOf(A)])?;
        cluster.deliver_held()?;

        // The fetches stay held, so C can't copy the record again before B dies.
        cluster.kill(A);
        cluster.await_leader(B)?;
        cluster.kill(B);
        cluster.await_leader(C)?;
        cluster.heal_and_expect("a")
    });
}

/// After quick elections, two logs can end at the same offset with records of different epochs. The leader must name
/// the last epoch that both have.
#[test]
fn kip_279_a_follower_removes_records_of_an_epoch_that_the_leader_lacks() {
    scenario(Bug::OnlyEndOffsetsAreCompared, "another batch than the committed one", |cluster| {
        cluster.lose(&[FetchesOf(A), FetchesOf(B), FetchesOf(C)])?;
        cluster.append('a')?;
        cluster.elect(B)?;
        cluster.append('b')?;
        cluster.elect(A)?;
        cluster.heal_and_expect("a")
    });
}

/// A fetch acknowledges records only in its own leader epoch. In a later one the follower may have truncated them.
#[test]
fn kip_320_a_fetch_of_an_earlier_epoch_acknowledges_nothing() {
    scenario(Bug::LeaderEpochsAreNotChecked, "lacks committed records", |cluster| {
        cluster.lose(&[FetchesOf(A), FetchesOf(C)])?;
        cluster.hold(&[FetchesOf(B)]);
        cluster.append('a')?;
        cluster.await_held()?;
        cluster.pass(&[FetchesOf(B)]);

        // C lacks the record, so B removes it. A still has it when it leads again.
        cluster.elect(C)?;
        cluster.lose(&[FetchesOf(B)])?;
        cluster.pass(&[FetchesOf(C)]);
        cluster.elect(A)?;

        cluster.deliver_held()?;
        cluster.heal_and_expect("a")
    });
}

/// The controller may accept a follower before the leader hears of that, and may elect it from then on. So a proposed
/// follower counts from the moment of the request.
#[test]
fn kip_497_no_record_is_committed_without_a_follower_that_is_proposed_for_the_isr() {
    scenario(Bug::ProposedFollowersDoNotCount, "lacks committed records", |cluster| {
        propose_c_for_the_isr(cluster)?;
        cluster.lose(&[FetchesOf(C)])?;
        cluster.append('b')?;
        cluster.let_followers_lag()?;
        cluster.deliver_held()?;
        cluster.heal_and_expect("ab")
    });
}

/// The progress of a follower belongs to the process that has fetched. Its successor may have lost those records.
#[test]
fn kip_903_a_follower_that_has_restarted_does_not_join_by_its_earlier_fetches() {
    scenario(Bug::RestartedBrokersJoin, "lacks committed records", |cluster| {
        propose_c_for_the_isr(cluster)?;
        cluster.cut_power(C);
        cluster.lose(&[FetchesOf(C)])?;
        cluster.start(C);
        cluster.await_service(C)?;
        cluster.deliver_held()?;
        cluster.heal_and_expect("a")
    });
}

/// Nothing is committed while too few replicas are in sync. So those that have left last can replace a leader that
/// loses its records, and that leader must wait.
#[test]
fn kip_966_the_last_replica_in_sync_loses_power_and_no_committed_record() {
    fn story(cluster: &mut Script) -> Step {
        cluster.commit("a")?;
        cluster.lose(&[FetchesOf(B), FetchesOf(C)])?;
        cluster.append('b')?;
        cluster.await_isr(&[A])?;

        cluster.cut_power(A);
        cluster.start(A);
        cluster.await_service(A)?;
        cluster.heal_and_expect("a")
    }
    scenario(Bug::TooFewReplicasCommit, "lacks committed records", story);
    let believes_crashed_replicas = without(ProtocolRule::CrashedReplicasAreNotEligible, || Script::run(story));
    assert_violation(believes_crashed_replicas, "lacks committed records");
}

/// A refusal raises no epoch, so an earlier copy of the refused request may still pass. The leader outdates that copy
/// before it commits records without the follower.
#[test]
fn a_late_alter_partition_adds_no_follower_that_lacks_records() {
    scenario(Bug::RefusedIsrChangesAreForgotten, "lacks committed records", |cluster| {
        propose_c_for_the_isr(cluster)?;
        // C is fenced, so the controller refuses the repeated request.
        cluster.isolate(C)?;
        cluster.pass(&[IsrChangesOf(A)]);
        cluster.commit("b")?;

        cluster.lose(&[FetchesOf(C)])?;
        cluster.reconnect(C)?;
        cluster.deliver_held()?;
        cluster.heal_and_expect("ab")
    });
}

/// A marker names the end of the log at the time of its decision, and ends no transaction that began later.
#[test]
fn a_late_marker_does_not_end_the_next_transaction() {
    scenario(Bug::LateMarkersCount, "gets \"c\", not \"bc\"", |cluster| {
        cluster.write_in_transaction('a')?;
        cluster.hold_marker(Abort)?;
        cluster.end_transaction(Abort)?;

        cluster.write_in_transaction('b')?;
        cluster.deliver_held()?;
        cluster.write_in_transaction('c')?;
        cluster.end_transaction(Commit)?;
        cluster.heal_and_expect("bc")
    });
}

/// The end that a marker names holds only in its leader epoch. Later the log may have been truncated below it.
#[test]
fn a_late_marker_of_an_earlier_leader_epoch_does_not_end_the_next_transaction() {
    scenario(Bug::LateMarkersCount, "gets \"c\", not \"bc\"", |cluster| {
        cluster.write_in_transaction('a')?;
        cluster.lose(&[FetchesOf(B), FetchesOf(C)])?;
        for key in "wxyz".chars() {
            cluster.append(key)?;
        }
        cluster.hold_marker(Abort)?;

        cluster.elect(B)?;
        cluster.pass(&[FetchesOf(B), FetchesOf(C)]);
        cluster.end_transaction(Abort)?;
        cluster.write_in_transaction('b')?;
        cluster.await_isr(&[A, B, C])?;

        cluster.elect(A)?;
        cluster.deliver_held()?;
        cluster.write_in_transaction('c')?;
        cluster.end_transaction(Commit)?;
        cluster.heal_and_expect("bc")
    });
}

/// A registration names the end of the metadata log that its sender has seen, and replaces no later registration.
#[test]
fn a_late_registration_does_not_depose_the_next_process() {
    scenario(Bug::LateRegistrationsCount, "has deposed its successor", |cluster| {
        cluster.kill(C);
        cluster.hold(&[RegistrationsOf(C)]);
        cluster.start(C);
        cluster.await_held()?;
        cluster.kill(C);

        cluster.pass(&[RegistrationsOf(C)]);
        cluster.start(C);
        cluster.await_service(C)?;
        cluster.deliver_held()?;
        cluster.heal_and_expect("")
    });
}

/// Missing files are damage, and no deletion. The log directory knows where each log begins, also when the list of its
/// segments has vanished with them.
#[test]
fn a_replica_whose_oldest_files_have_vanished_copies_them_again() {
    const RECORDS: &str = "abcdefghijklmnopqrstuvwxyz";
    scenario(Bug::MissingSegmentsCountAsDeleted, "offset 0", |cluster| {
        cluster.commit(RECORDS)?;
        cluster.stop(C)?;
        cluster.remove_files(C, |name| name.starts_with("00000000000000000000.") || name == "sealed-segments")?;
        cluster.heal_and_expect(RECORDS)
    });
}

/// A graceful shutdown keeps a replica eligible, but its files may vanish while it is down. So it is elected only after
/// a comparison of the logs.
#[test]
fn an_eligible_replica_whose_files_have_vanished_is_not_elected() {
    scenario(Bug::LogsAreNotCompared, "lacks committed records", |cluster| {
        cluster.commit("ab")?;
        cluster.stop(C)?;
        cluster.stop(B)?;
        cluster.remove_files(B, |_| true)?;

        cluster.lose(&[FetchesOf(B)])?;
        cluster.start(B);
        cluster.await_service(B)?;
        cluster.stop(A)?;
        cluster.heal_and_expect("ab")
    });
}

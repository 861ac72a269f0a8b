//! A random model of one partition: replicas with abstract logs, a controller, elections, lost and late messages, and
//! crashes that take the records which were not synced.
//!
//! Fewer than `min.insync.replicas` replicas may have lost records at any time. After each step, KIP-966 demands:
//!
//! * Leader completeness: the newest leader has all committed records.
//! * Log matching: all replicas have the same records below their high watermarks.
//! * The high watermark of a leader never goes back.
//! * Each replica in sync has all committed records, and its broker is not fenced.
//!
//! Once the faults end, all replicas must become in sync, with equal logs. A second test breaks each rule in turn and
//! fails if no seed notices.

mod controller;
mod replica;
mod safety_rules;
mod simulation;

use safety_rules::SafetyRule;
use simulation::{ReplicationSimulation, SafetyViolation};

/// All rules, each with a seed that is known to notice when it is broken.
const RULES: [(SafetyRule, u64); 16] = [
    (SafetyRule::RequestedReplicasCount, 8186),
    (SafetyRule::RemovedReplicasCountUntilTheAnswer, 110),
    (SafetyRule::TooFewCommitNothing, 7),
    (SafetyRule::JoiningFollowersHaveCommittedRecords, 1557),
    (SafetyRule::JoiningFollowersHaveOlderEpochs, 175),
    (SafetyRule::StaleBrokersAreIgnored, 33_633),
    (SafetyRule::FetchesBelongToOneEpoch, 651),
    (SafetyRule::UnclearRequestsStayOpen, 64_555),
    (SafetyRule::GreaterPartitionEpochWins, 27),
    (SafetyRule::EpochsDecideTruncation, 30),
    (SafetyRule::EarlierEpochsAreCompared, 19),
    (SafetyRule::OnlyThePresentLeaderAlters, 489),
    (SafetyRule::AlterationsNameThePresentState, 8141),
    (SafetyRule::FencedBrokersDoNotJoin, 9),
    (SafetyRule::RestartedBrokersDoNotJoin, 9945),
    (SafetyRule::UncleanReplicasAreNotEligible, 562),
];

/// The number of seeds that are tried for each rule if the known one notices nothing.
const SEARCHED: u64 = 100_000;

/// Runs the partition of one seed. Returns the number of committed records, or the violation.
fn run(seed: u64, broken: Option<SafetyRule>) -> Result<usize, SafetyViolation> {
    let mut world = ReplicationSimulation::new(seed, broken);
    for _ in 0..1000 {
        world.step()?;
    }
    world.heal()
}

#[test(long)]
fn no_committed_record_is_lost_and_all_replicas_recover() {
    let (mut committed, seeds) = (0, testkit::slice_or_full(200, 5_000));
    for seed in 0..seeds {
        committed += run(seed, None).unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
    }
    assert!(committed as u64 > seeds * 10, "the partitions are too idle to test anything: {committed} records");
}

#[test(long, needs_optimized)]
fn every_rule_is_needed() {
    for (rule, known) in RULES {
        // After a change of the model, others may notice.
        let mut seeds = std::iter::once(known).chain(0..SEARCHED);
        assert!(seeds.any(|seed| run(seed, Some(rule)).is_err()), "nobody notices that {rule:?} is broken");
    }
}

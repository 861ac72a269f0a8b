//! Simulates many clusters, each with another seed ([docs/testing.md]).
//!
//! [docs/testing.md]: ../../../docs/testing.md

#![expect(clippy::print_stdout, reason = "the figures show what the simulations went through")]

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;

use ottla_simulator::{Operation, Report, Rule, Violation, operate, simulate, without};

/// Returns a number from the environment.
fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|value| value.parse().unwrap_or_else(|_| panic!("{variable} must be a number")))
}

#[test]
fn clusters_keep_their_promises_whatever_happens() {
    let (first, seeds) = match number("OTTLA_SEED") {
        Some(seed) => (seed, number("OTTLA_SIMULATIONS").unwrap_or(1)),
        None => (1, number("OTTLA_SIMULATIONS").unwrap_or(2_000)),
    };
    let (next, total) = (AtomicU64::new(first), Mutex::new(Report::default()));
    let work = || loop {
        let seed = next.fetch_add(1, Ordering::Relaxed);
        if seed >= first + seeds {
            return;
        }
        match simulate(seed) {
            Ok(report) => total.lock().expect("no thread has failed").add(&report),
            Err(violation) => panic!(
                "seed {seed}: {violation}\nrepeat it with\n  OTTLA_SEED={seed} cargo test --release -p ottla-simulator promises"
            ),
        }
    };
    on_all_cores(work);
    let total = total.into_inner().expect("no thread has failed");
    println!("{seeds} clusters\n{total}");
    let fewest = total.faults().values().min().copied().unwrap_or_default();
    assert!(seeds < 100 || fewest > seeds / 10, "a fault strikes too seldom to test anything");
}

#[test]
fn equal_seeds_give_equal_clusters() {
    for seed in 1..5 {
        assert_eq!(simulate(seed), simulate(seed));
    }
}

/// Returns the first seed whose simulation notices that nodes break `rule`. A change of the simulation may move it, so the test searches
/// from there on.
fn first_seed(rule: Rule) -> u64 {
    match rule {
        Rule::LogsAreJudgedAfterTheOwnRegistration
        | Rule::AnswersFollowTheCommit
        | Rule::EachProcessRegistersAnew
        | Rule::SilentBrokersAreFenced
        | Rule::TooFewReplicasCommitNothing => 1,
        Rule::AcknowledgementsWaitForReplicas => 2,
        Rule::CrashedReplicasAreNotEligible | Rule::EpochsDecideTruncation => 3,
        Rule::PromisesAreOnDisk => 4,
        Rule::OnlyTheActiveControllerServesTheLog | Rule::ForgottenBrokersRegisterAgain => 24,
        Rule::FetchesBelongToOneEpoch => 62,
        Rule::ALostDirectoryMakesANewMember => 130,
        _ => 1,
    }
}

/// Simulates a cluster that meets what `rule` protects it from.
fn put_to_the_test(rule: Rule, seed: u64) -> Result<Report, Violation> {
    match rule {
        Rule::OnlyThePresentLeaderAlters | Rule::AlterationsNameThePresentState => {
            operate(seed, Some(Operation::Faults))
        }
        Rule::RestartedBrokersDoNotJoin => operate(seed, Some(Operation::DelayAlterations)),
        _ => simulate(seed),
    }
}

#[test]
fn every_rule_is_needed() {
    let next = AtomicUsize::new(0);
    let work = || {
        while let Some(rule) = Rule::ALL.get(next.fetch_add(1, Ordering::Relaxed)) {
            let first = first_seed(*rule);
            let seeds = first..first + 3_000;
            let found = without(*rule, || {
                seeds.into_iter().find_map(|seed| put_to_the_test(*rule, seed).err().map(|violation| (seed, violation)))
            });
            let (seed, violation) = found.unwrap_or_else(|| panic!("nobody notices that {rule:?} is broken"));
            println!("{rule:?}: seed {seed}: {}", violation.0.lines().next().unwrap_or_default());
            let kept = put_to_the_test(*rule, seed);
            assert!(kept.is_ok(), "seed {seed} ends with a violation although no rule is broken: {kept:?}");
        }
    };
    on_all_cores(work);
}

fn on_all_cores(work: impl Fn() + Sync) {
    let threads = thread::available_parallelism().map_or(1, |threads| threads.get());
    thread::scope(|scope| (0..threads).for_each(|_| _ = scope.spawn(&work)));
}

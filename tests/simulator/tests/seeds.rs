//! Simulates many clusters, each with another seed ([docs/internals/testing.md]).
//!
//! [docs/internals/testing.md]: ../../../docs/internals/testing.md

#![expect(clippy::print_stdout, reason = "the figures show what the simulations went through")]

#[macro_use]
extern crate testkit;

use std::fmt::Debug;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;

use ottla_simulator::{
    Bug, Operation, ProtocolRule, SimulationReport, Violation, balance, damage_disks, operate, simulate, tier_records,
    with, without,
};
use testkit::slice_or_full;

type Outcome = Result<SimulationReport, Violation>;

fn main() -> std::process::ExitCode {
    ottla_simulator::log_as_asked();
    testkit::main()
}

/// The number of clusters in a campaign. With fewer, the rarest faults may strike too seldom by chance.
const CLUSTERS: u64 = 300;
/// The number of failed simulations after which a campaign ends.
const FAILURES_MAX: usize = 10;

/// Returns a number from the environment.
fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|value| value.parse().unwrap_or_else(|_| panic!("{variable} must be a number")))
}

/// Simulates `clusters` clusters, unless the environment asks for others. `test` is a word that selects the calling
/// test.
fn campaign(test: &str, clusters: u64, simulation: impl Fn(u64) -> Outcome + Sync) {
    let (first, seeds) = match number("OTTLA_SEED") {
        Some(seed) => (seed, number("OTTLA_SIMULATIONS").unwrap_or(1)),
        None => (1, number("OTTLA_SIMULATIONS").unwrap_or(clusters)),
    };
    let (next, total) = (AtomicU64::new(first), Mutex::new(SimulationReport::default()));
    let failed = Mutex::new(Vec::new());
    let work = || loop {
        let seed = next.fetch_add(1, Ordering::Relaxed);
        if seed >= first + seeds || failed.lock().expect("no thread has failed").len() >= FAILURES_MAX {
            return;
        }
        match simulation(seed) {
            Ok(report) => total.lock().expect("no thread has failed").add(&report),
            Err(violation) => {
                println!("seed {seed}: {violation}");
                failed.lock().expect("no thread has failed").push(seed);
            }
        }
    };
    on_all_cores(work);
    let failed = failed.into_inner().expect("no thread has failed");
    assert!(
        failed.is_empty(),
        "the seeds {failed:?} have failed; repeat one with\n  \
         OTTLA_SEED=N OTTLA_SUITE=all cargo test --release -p ottla-simulator {test}"
    );
    let total = total.into_inner().expect("no thread has failed");
    println!("{seeds} clusters\n{total}");
    let fewest = total.faults().values().min().copied().unwrap_or_default();
    assert!(seeds < CLUSTERS || fewest > seeds / 20, "a fault strikes too seldom to test anything");
}

#[test]
fn one_cluster_survives_random_faults() {
    simulate(1).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test]
fn one_cluster_grows_from_a_single_node() {
    operate(1, Some(Operation::GrowOverRacks)).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test]
fn one_cluster_spreads_its_replicas_over_new_nodes() {
    balance(2).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test]
fn one_cluster_forks_and_undeletes_topics() {
    let seed = number("OTTLA_SEED").unwrap_or(1);
    operate(seed, Some(Operation::ForkAndUndelete)).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test]
fn tiered_partitions_keep_their_records_and_leave_no_objects() {
    campaign("leave_no_objects", slice_or_full(3, 48), tier_records);
}

#[test(long)]
fn equal_seeds_give_equal_tiered_partitions() {
    assert_eq!(tier_records(1), tier_records(1));
}

#[test(long, needs_optimized)]
fn every_bug_planted_in_tiered_storage_is_found() {
    let bugs = [
        Bug::SegmentsGoBeforeUpload,
        Bug::ManifestsAreOverwritten,
        Bug::FailedUploadsStay,
        Bug::RestartsForgetRemoteRecords,
        Bug::ElectionsIgnoreTheStore,
    ];
    for_each(&bugs, |&bug| find(bug, 1, |seed| with(bug, || tier_records(seed)), tier_records));
}

#[test]
fn damaged_replicas_heal_and_no_consumer_notices() {
    campaign("damaged_replicas", slice_or_full(6, 2000), damage_disks);
}

/// A follower refuses a leader epoch that has changed in the first batch behind a gap.
#[test]
fn damage_behind_a_gap_holds_up_no_follower() {
    damage_disks(1651).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test(long)]
fn equal_seeds_give_equal_damage() {
    assert_eq!(damage_disks(1), damage_disks(1));
}

#[test(long, needs_optimized)]
fn every_bug_planted_in_reads_and_repairs_is_found() {
    let bugs = [
        Bug::ReadsAreNotVerified,
        Bug::ReadersPassMissingBatches,
        Bug::SuspectsAreIgnored,
        Bug::RepairsKeepOldTransactions,
        Bug::SalvageWritesNoMarkers,
    ];
    for_each(&bugs, |&bug| find(bug, 1, |seed| with(bug, || damage_disks(seed)), damage_disks));
}

#[test(long)]
fn clusters_keep_their_promises_whatever_happens() {
    campaign("promises", slice_or_full(3, CLUSTERS), simulate);
}

#[test(long)]
fn clusters_follow_what_operators_do() {
    campaign("operators", slice_or_full(2, CLUSTERS), |seed| operate(seed, None));
}

#[test(long)]
fn clusters_balance_themselves_while_nodes_die() {
    campaign("balance", slice_or_full(1, 16), balance);
}

#[test(long)]
fn equal_seeds_give_equal_clusters() {
    for seed in 1..=slice_or_full(1, 4) {
        assert_eq!(simulate(seed), simulate(seed));
        assert_eq!(operate(seed, None), operate(seed, None));
    }
}

/// Returns the first seed whose simulation notices that nodes break `rule`. A change of the simulation may move it, so
/// the test searches from there on. The search takes minutes: copy the seeds that the test prints to here.
fn first_seed(rule: ProtocolRule) -> u64 {
    match rule {
        ProtocolRule::LogsAreJudgedAfterTheOwnRegistration
        | ProtocolRule::EachProcessRegistersAnew
        | ProtocolRule::SilentBrokersAreFenced
        | ProtocolRule::TicksWaitForNoRequest => 1,
        ProtocolRule::AnswersFollowTheCommit => 2,
        ProtocolRule::AcknowledgementsWaitForReplicas => 5,
        ProtocolRule::CrashedReplicasAreNotEligible => 9,
        ProtocolRule::ForgottenBrokersRegisterAgain => 24,
        ProtocolRule::OnlyTheActiveControllerServesTheLog => 34,
        ProtocolRule::PromisesAreOnDisk => 93,
        ProtocolRule::ALostDirectoryMakesANewMember => 1067,
    }
}

#[test(long, needs_optimized)]
fn every_rule_is_needed() {
    for_each(&ProtocolRule::ALL, |&rule| {
        let simulation = |seed| match rule {
            ProtocolRule::TicksWaitForNoRequest => operate(seed, Some(Operation::Storm)),
            _ => simulate(seed),
        };
        find(rule, first_seed(rule), |seed| without(rule, || simulation(seed)), simulation);
    });
}

/// The bugs that can be planted in the product, each with an operation that brings it out.
const BUGS: &[(Bug, Operation)] = &[
    (Bug::LogsAreNotCompared, Operation::AllDie),
    (Bug::LogsAreNotCompared, Operation::AllDieAndOneIsLate),
    (Bug::KilledProcessesVouchForNothing, Operation::AllDieAndOneIsLate),
    (Bug::ClaimsDecideAlone, Operation::AllDie),
    (Bug::NothingIsQuarantined, Operation::ElectUncleanly),
    (Bug::CompactionOutrunsReplicas, Operation::LongAbsence),
    (Bug::RecoveryKeepsEpochs, Operation::Recover),
    (Bug::OwnVotersAreTrusted, Operation::RestoreFounder),
    (Bug::SilentMembersGetVotes, Operation::GrowBesideDeadNode),
    (Bug::AddressesNeverChange, Operation::MoveNode),
    (Bug::AddressesNeverChange, Operation::MoveAll),
    (Bug::CopiesAreTaken, Operation::CloneDisk),
    (Bug::NamedVotersAreIgnored, Operation::NameFiveVoters),
    (Bug::RacksAreIgnored, Operation::GrowOverRacks),
    (Bug::FormerLeaderStaysSilent, Operation::LoseMajority),
    (Bug::SilentFollowersRejoin, Operation::SilenceFollowers),
    (Bug::MovedLogsForgetFollowers, Operation::MoveLogs),
    (Bug::FormerLeadersAlter, Operation::Faults),
    (Bug::OutdatedAlterationsCount, Operation::SilenceFollowers),
    (Bug::FencedBrokersJoin, Operation::DelayAlterations),
    (Bug::RestartedBrokersJoin, Operation::DelayAlterations),
    (Bug::WokenControllersGiveLeases, Operation::FreezeController),
    (Bug::CommitsWakeNobody, Operation::Storm),
    (Bug::FollowersTruncateToTheHighWatermark, Operation::Faults),
    (Bug::TooFewReplicasCommit, Operation::SilenceFollowers),
    (Bug::MissingSegmentsCountAsDeleted, Operation::RemoveFiles),
];

#[test(long, needs_optimized)]
fn every_planted_bug_is_found() {
    for_each(BUGS, |&(bug, operation)| {
        let simulation = |seed| operate(seed, Some(operation));
        find((bug, operation), 1, |seed| with(bug, || simulation(seed)), simulation);
    });
}

/// Only random faults strike. No operation aims at these bugs.
#[test(long, needs_optimized)]
fn late_requests_are_found_unaided() {
    let bugs = [Bug::RefusedIsrChangesAreForgotten, Bug::LateMarkersCount, Bug::LateRegistrationsCount];
    let simulation = |seed| operate(seed, Some(Operation::Faults));
    for_each(&bugs, |&bug| find(bug, 1, |seed| with(bug, || simulation(seed)), simulation));
}

/// Searches from the seed `first` on for one with which `broken` ends in a violation, and checks that `whole` has none
/// with it.
fn find(fault: impl Debug, first: u64, broken: impl Fn(u64) -> Outcome, whole: impl Fn(u64) -> Outcome) {
    let found = (first..first + 3_000).find_map(|seed| broken(seed).err().map(|violation| (seed, violation)));
    let (seed, violation) = found.unwrap_or_else(|| panic!("nobody notices {fault:?}"));
    println!("{fault:?}: seed {seed}: {}", violation.0.lines().next().unwrap_or_default());
    if let Err(violation) = whole(seed) {
        panic!("seed {seed} ends with a violation also without {fault:?}: {violation}");
    }
}

fn for_each<T: Sync>(items: &[T], work: impl Fn(&T) + Sync) {
    let next = AtomicUsize::new(0);
    on_all_cores(|| std::iter::from_fn(|| items.get(next.fetch_add(1, Ordering::Relaxed))).for_each(&work));
}

fn on_all_cores(work: impl Fn() + Sync) {
    let threads = thread::available_parallelism().map_or(1, |threads| threads.get());
    thread::scope(|scope| (0..threads).for_each(|_| _ = scope.spawn(&work)));
}

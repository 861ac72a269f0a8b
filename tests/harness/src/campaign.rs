//! The parts that all crash campaigns share: their length, their random choices, and the verdict at the end.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use testkit::slice_or_full;
use verdict::{Ledger, Options, Verdict, judge};

/// Returns the number of faults in a campaign, such as kills or flipped bits: `OTTLA_CRASH_CYCLES`, or else `full` in a
/// full campaign, and a fifth of that in a slice.
pub fn cycles(full: usize) -> usize {
    let given = std::env::var("OTTLA_CRASH_CYCLES").ok();
    given
        .map_or(slice_or_full(full.div_ceil(5), full), |cycles| cycles.parse().expect("OTTLA_CRASH_CYCLES is a number"))
}

/// Returns the seed for the random choices of this run, and prints it: `OTTLA_SEED`, or else the current time
/// in a full campaign, and 1 in a slice.
pub fn seed(campaign: &str) -> u64 {
    let given = std::env::var("OTTLA_SEED").ok().map(|seed| seed.parse().expect("OTTLA_SEED is a number"));
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() as u64;
    let seed = given.unwrap_or(slice_or_full(1, now));
    eprintln!("{campaign}: seed {seed}: OTTLA_SEED={seed} repeats the choices of this run");
    seed
}

/// Returns all ledgers in the directory `dir`, sorted by name.
pub fn ledgers(dir: &Path) -> Vec<Ledger> {
    let mut paths: Vec<_> = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths.into_iter().map(Ledger::File).collect()
}

/// Checks the ledgers of a campaign with [`judge`], and prints the result. After a violation it copies the ledgers to a
/// directory that stays, and fails the test.
pub fn expect_valid(campaign: &str, dir: &Path, options: &Options) -> Verdict {
    let verdict = judge(&ledgers(dir), options).unwrap();
    eprintln!("{campaign}: {}", verdict.to_string().lines().next().unwrap_or_default());
    if !verdict.is_valid() {
        let kept = std::env::temp_dir().join(format!("ottla-ledgers-{campaign}-{}", std::process::id()));
        let _ = std::fs::create_dir_all(&kept);
        for entry in std::fs::read_dir(dir).unwrap() {
            let entry = entry.unwrap();
            let _ = std::fs::copy(entry.path(), kept.join(entry.file_name()));
        }
        panic!("{campaign}: the ledgers are kept in {}\n{verdict}", kept.display());
    }
    verdict
}

/// Sorts `values` and returns their percentile `share`, which is between 0 and 100; 0 without values.
pub fn percentile(values: &mut [u64], share: usize) -> u64 {
    values.sort_unstable();
    values.get(values.len().saturating_sub(1) * share / 100).copied().unwrap_or(0)
}

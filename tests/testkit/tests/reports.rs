//! Tests of what the harness reports. Each one starts this program again, for one of the tests in [`samples`].

#[macro_use]
extern crate testkit;

use std::process::{Command, ExitCode};
use std::time::Duration;

/// The variable that tells the sample `quick` what to do.
const BEHAVIOUR: &str = "SAMPLE_BEHAVIOUR";

fn main() -> ExitCode {
    testkit::main()
}

mod samples {
    use std::process::Command;

    #[test]
    fn quick() {
        match std::env::var(super::BEHAVIOUR).unwrap_or_default().as_str() {
            "panics" => panic!("the sample's message"),
            "exits" => std::process::exit(0),
            "cannot run" => std::thread::spawn(|| testkit::cannot_run("no moon")).join().unwrap(),
            "needs a tool" => testkit::require(&mut Command::new("true")),
            _ => {}
        }
    }

    #[test(long, needs_root)]
    fn extended() {}
}

/// Runs the tests that `filter` selects, which may have flags too, and asserts whether the program succeeds and that it
/// prints each of `expected`.
#[track_caller]
fn check(filter: &str, variables: &[(&str, &str)], succeeds: bool, expected: &[&str]) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(filter.split(' ')).env_remove("CI").env_remove("OTTLA_SUITE").envs(variables.iter().copied());
    let output = command.output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.status.success(), succeeds, "{printed}");
    assert!(expected.iter().all(|text| printed.contains(text)), "{printed}");
}

#[test]
fn each_suite_runs_its_tests_and_reports_the_others_as_not_run() {
    let one = "1 passed; 0 failed; 1 ignored";
    check("samples::", &[("CI", "true")], true, &[one, "not run: takes long, needs root; tests/extended runs it"]);
    check("samples::", &[("OTTLA_SUITE", "extended")], true, &[one, "not run: cargo test runs it"]);
    check("samples::", &[("OTTLA_SUITE", "all")], true, &["2 passed; 0 failed; 0 ignored"]);
    check("samples:: --ignored", &[], true, &[one, "not run: cargo test runs it"]);
}

#[test]
fn a_whole_program_is_skipped_by_the_name_of_its_crate() {
    check("samples:: --skip crate=reports", &[], true, &["running 0 tests"]);
}

#[test]
fn a_test_runs_if_it_is_named() {
    check("samples::extended", &[], true, &["1 passed"]);
    check("samples::extende", &[], true, &["0 passed"]);
}

#[test]
fn a_test_that_cannot_run_does_not_pass_and_fails_in_ci() {
    let unable = (BEHAVIOUR, "cannot run");
    check("samples::quick", &[unable], true, &["0 passed; 0 failed; 1 ignored", "not run: no moon"]);
    check("samples::quick", &[unable, ("CI", "true")], false, &["0 passed; 1 failed", "no moon"]);
}

#[test]
fn a_test_fails_if_it_panics_or_exits_early() {
    let repeated = ["exit status: 1, after a panic at tests/testkit/tests/reports.rs:", ": the sample's message"];
    check("samples::quick", &[(BEHAVIOUR, "panics")], false, &[&["1 failed"], &repeated[..]].concat());
    check("samples::quick", &[(BEHAVIOUR, "exits")], false, &["1 failed"]);
}

#[test]
fn a_quick_test_fails_if_it_needs_a_tool() {
    check("samples::quick", &[(BEHAVIOUR, "needs a tool")], false, &["1 failed", "must be marked"]);
}

#[test]
fn polling_ends_with_the_first_value_or_at_the_limit() {
    let mut attempts = [None, None, Some(3), Some(4)].into_iter();
    assert_eq!(testkit::wait_for("a value", || attempts.next().unwrap()), 3);
    assert_eq!(testkit::poll(Duration::from_millis(10), || None::<()>), None);
}

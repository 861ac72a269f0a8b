//! The main function of a test program: selects the tests, runs each in a process of its own, and reports the results.

use std::process::ExitCode;
use std::{env, thread};

use libtest_mimic::{Arguments, Completion, Failed, Trial};
use parking_lot::Mutex;

use crate::campaign::is_full_campaign;
use crate::registry::{Mark, Test};
use crate::test_process::{self, Outcome};

/// The selected tests that could not run on this machine, each with its reason.
static UNABLE: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Runs the tests of this program. Takes the arguments of Rust's own harness, with at most one filter.
pub fn main() -> ExitCode {
    if let Some(code) = test_process::run_if_child() {
        return code;
    }
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert_with(default_threads);
    let mut tests = Test::all();
    assert!(!tests.is_empty(), "no test is registered: the root file lacks `#[macro_use] extern crate testkit;`");
    // This lets `tests/extended` leave out the programs that it runs by other calls of cargo.
    tests.retain(|test| !arguments.skip.contains(&format!("crate={}", test.crate_name())));
    // A long test that started last would leave the cores idle.
    tests.sort_by_key(|test| !test.marks.iter().any(|mark| matches!(mark, Mark::Long | Mark::Slow)));
    let suite = Suite::selected_by(&arguments);
    // With this flag the library would drop all tests, because none is ignored before it begins.
    arguments.ignored = false;
    let trials = tests.into_iter().map(|test| trial(test, suite, &arguments)).collect();
    let conclusion = libtest_mimic::run(&arguments, trials);
    let unable = UNABLE.lock();
    if !unable.is_empty() {
        println!("not run, because they can't run here:\n{}\n", unable.join("\n"));
    }
    conclusion.exit_code()
}

/// Returns the number of tests that run at the same time unless an argument gives it.
fn default_threads() -> usize {
    let given = env::var("RUST_TEST_THREADS").ok().and_then(|threads| threads.parse().ok());
    // Most tests wait for other processes most of the time, so it takes more tests than cores to keep the cores busy.
    given.unwrap_or_else(|| thread::available_parallelism().map_or(1, usize::from) + 6)
}

/// The kinds of tests that run.
#[derive(Clone, Copy)]
enum Suite {
    Quick,
    Extended,
    All,
}

impl Suite {
    fn selected_by(arguments: &Arguments) -> Suite {
        match env::var("OTTLA_SUITE").unwrap_or_default().as_str() {
            _ if arguments.include_ignored => Suite::All,
            _ if arguments.ignored => Suite::Extended,
            "" | "quick" => Suite::Quick,
            "extended" => Suite::Extended,
            "all" => Suite::All,
            other => panic!("OTTLA_SUITE must be `quick`, `extended` or `all`, not `{other}`"),
        }
    }

    /// Returns the reason why `test` is no part of this suite; `None` if it is.
    fn excludes(self, test: &Test) -> Option<String> {
        let marks = || Vec::from_iter(test.marks.iter().map(|mark| mark.text())).join(", ");
        match self {
            Suite::Quick | Suite::Extended if test.needs_full_run() && !is_full_campaign() => {
                Some(format!("{}; tests/extended --full runs it", marks()))
            }
            Suite::Quick if test.is_extended() => Some(format!("{}; tests/extended runs it", marks())),
            Suite::Extended if !test.is_extended() => Some("cargo test runs it".to_owned()),
            _ => None,
        }
    }
}

fn trial(test: &'static Test, suite: Suite, arguments: &Arguments) -> Trial {
    let is_named = arguments.filter.as_ref().is_some_and(|filter| test.path.ends_with(&format!("::{filter}")));
    let excluded = suite.excludes(test).filter(|_| !is_named);
    let captures = !arguments.nocapture;
    Trial::ignorable_test(test.name(), move || match excluded {
        Some(reason) => Ok(not_run(&reason)),
        None => run(test, captures),
    })
}

fn run(test: &Test, captures: bool) -> Result<Completion, Failed> {
    match test_process::spawn(test, captures)? {
        Outcome::Passed => Ok(Completion::Completed),
        Outcome::Failed { output } => Err(output.into()),
        Outcome::CannotRun { reason } if env::var("CI").as_deref() == Ok("true") => {
            Err(format!("with CI=true every test must run, and this one can't: {reason}").into())
        }
        Outcome::CannotRun { reason } => {
            UNABLE.lock().push(format!("    {}: {reason}", test.name()));
            Ok(not_run(&reason))
        }
    }
}

fn not_run(reason: &str) -> Completion {
    Completion::ignored_with(format!("not run: {reason}"))
}

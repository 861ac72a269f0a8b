//! Tests in which strace makes the n-th system call of one kind fail in the broker. The broker must never panic, and
//! after a start without faults no acknowledged record may be missing.

use std::fmt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use harness::campaign::{cycles, expect_valid, seed};
use harness::recorder::LedgerDirectory;
use testkit::Random;
use verdict::{Kind, Options};

use crate::connection::FallibleConnection;
use crate::load::{DamageCounts, Load, LoadShape, SMALL_SEGMENTS, Topic, read_all};
use crate::recorded_broker::RecordedBroker;

const CASES: usize = 80;
const SYNC_CASES: usize = 24;
const LOAD_TIME: Duration = Duration::from_millis(250);
/// The number of calls, by system call, that the dynamic loader and Rust's runtime make before any code of the broker
/// runs. Tests make only later calls fail.
const FOREIGN_CALLS: &[(&str, u64)] = &[("openat", 11), ("pread64", 2), ("read", 20)];

/// A list of system calls, each with the number of times that a thread makes it in a test run, roughly, and the errors
/// to inject.
type SystemCalls = &'static [(&'static str, u64, &'static [&'static str])];

const CALLS: SystemCalls = &[
    ("pwritev", 40, &["EIO", "ENOSPC", "EDQUOT", "EINTR"]),
    ("pwritev", 40, &["EIO", "ENOSPC", "EDQUOT", "EINTR"]),
    ("fdatasync", 8, &["EIO", "ENOSPC"]),
    ("fsync", 20, &["EIO", "ENOSPC"]),
    ("openat", 30, &["EMFILE", "EIO", "ENOSPC", "EINTR"]),
    ("rename", 10, &["EIO", "ENOSPC"]),
    ("ftruncate", 8, &["EIO", "ENOSPC"]),
    ("fallocate", 3, &["ENOSPC", "EOPNOTSUPP"]),
    ("unlink", 2, &["EIO"]),
    ("mkdir", 3, &["ENOSPC"]),
    ("sendfile", 5, &["EIO", "EINTR"]),
    ("pread64", 20, &["EIO", "EINTR"]),
    ("getdents64", 6, &["EIO"]),
    ("statx", 20, &["EIO"]),
    ("epoll_wait", 40, &["EINTR"]),
];
const SYNCS: SystemCalls = &[("fdatasync", 30, &["EIO"]), ("fsync", 20, &["EIO"]), ("syncfs", 1, &["EIO"])];
/// System calls whose failure the broker must report: the operation did not happen, and the broker doesn't retry it.
const REPORTED: &[&str] = &["pwritev", "fdatasync", "fsync", "syncfs", "ftruncate"];

#[test(long, needs_tools)]
fn a_refused_system_call_is_neither_a_panic_nor_a_lost_record() {
    campaign("inject", &[], CALLS, CASES);
}

#[test(long, needs_tools)]
fn a_failed_sync_is_logged_and_acknowledges_no_record_in_durable_mode() {
    campaign("inject-durable", &["--durable"], SYNCS, SYNC_CASES);
}

fn campaign(name: &str, options: &[&str], calls: SystemCalls, in_full: usize) {
    // A container may have strace but forbid tracing.
    testkit::require(Command::new("strace").args(["-o", "/dev/null", "true"]));
    let seed = seed(name);
    let (mut random, home) = (Random::new(seed), tempfile::tempdir().unwrap());
    let ledgers = home.path().join("ledgers");
    std::fs::create_dir(&ledgers).unwrap();
    let ledger_dir = LedgerDirectory::new(&ledgers);
    let mut node = RecordedBroker::new(&home.path().join("data"), options, home.path(), &ledger_dir);
    node.start();
    let topic = Topic { name: "inject".to_owned(), number: 1, partitions: 2 };
    assert_eq!(topic.create(&mut FallibleConnection::to(&node.address()).unwrap(), SMALL_SEGMENTS).unwrap(), 0);
    let load = Load::start(&node, &ledger_dir, &topic, LoadShape::FEW, 1, seed);
    let (mut not_started, mut injected) = (0, 0);
    for round in 0..cycles(in_full).max(in_full) {
        // A case may name a call that the broker doesn't reach, so a slice goes on until one has struck.
        if round >= cycles(in_full) && injected > 0 {
            break;
        }
        node.kill(Kind::Kill);
        let (case, trace) = (InjectedError::choose(calls, &mut random), home.path().join("trace"));
        let started = node.try_start(&case.wrapper(&trace)).is_ok();
        if started {
            // The creation and deletion of a topic need metadata, directories and files.
            let _ = FallibleConnection::to(&node.address())
                .and_then(|mut connection| churn(&mut connection, random.below(1 << 32)));
            testkit::pass_time(LOAD_TIME, "the load runs while the call may fail");
        } else {
            not_started += 1;
        }
        let trace = std::fs::read_to_string(&trace).unwrap_or_default();
        let fault = injected_call(&trace);
        injected += u32::from(fault.is_some());
        eprintln!("{name}: {case}: started {started}, injected {}", fault.is_some());
        if let Some(fault) = fault.filter(|fault| case.must_be_reported(fault)) {
            await_logged_error(&node, &fault);
        }
        node.assert_no_panic();
        node.kill(Kind::Kill);
        node.start();
    }
    testkit::pass_time(LOAD_TIME, "the load runs on the broker without faults");
    load.stop();
    let mut connection = FallibleConnection::to(&node.address()).unwrap();
    let damage = read_all(&mut connection, &mut ledger_dir.recorder(50_000), &topic, node.incarnation()).unwrap();
    assert_eq!(damage, DamageCounts::default());
    node.assert_no_panic();
    expect_valid(name, &ledgers, &Options::default());
    eprintln!("{name}: {injected} faults injected, {not_started} starts failed because of them");
    assert!(injected > 0, "strace made no call fail, so nothing was tested");
}

/// Finds the system call that strace made fail in its output, and returns it with its arguments. If calls of other
/// threads came in between, strace prints the arguments on an earlier line.
fn injected_call(trace: &str) -> Option<String> {
    let lines: Vec<&str> = trace.lines().collect();
    let at = lines.iter().position(|line| line.ends_with("(INJECTED)"))?;
    let process = |line: &str| line.split(' ').next().unwrap_or_default().to_owned();
    let begun = |line: &&&str| process(line) == process(lines[at]) && line.ends_with("<unfinished ...>");
    let begun = lines[..at].iter().rev().find(begun).filter(|_| lines[at].contains("resumed>"));
    Some(format!("{}{}", begun.unwrap_or(&""), lines[at]))
}

/// Waits until the broker has logged an error after strace made a system call fail. `fault` describes the failed call
/// in the message.
fn await_logged_error(node: &RecordedBroker, fault: &str) {
    let is_error =
        |line: &str| line.contains("error=") || line.starts_with("error:") || line.contains("the disk is full");
    let logged = testkit::poll(testkit::PATIENCE, || node.stderr_since_start().lines().any(is_error).then_some(()));
    assert!(logged.is_some(), "the broker logged no error for {fault}:\n{}", node.stderr_since_start());
}

fn churn(connection: &mut FallibleConnection, number: u64) -> std::io::Result<()> {
    let topic = Topic { name: format!("churn-{number}"), number: 2, partitions: 1 };
    topic.create(connection, &[])?;
    topic.delete(connection).map(drop)
}

/// A failure that strace injects into the broker: the name of a system call, the error that the call returns, and the
/// number of the call that fails.
struct InjectedError {
    call: &'static str,
    error: &'static str,
    nth: u64,
}

impl InjectedError {
    fn choose(calls: SystemCalls, random: &mut Random) -> InjectedError {
        let (call, often, errors) = calls[random.index(calls.len())];
        let error = errors[random.index(errors.len())];
        // Small numbers are more likely, because the broker makes few calls when it starts and recovers.
        let bound = 1 + random.below(often);
        let foreign = FOREIGN_CALLS.iter().find(|(foreign, _)| *foreign == call).map_or(0, |(_, calls)| *calls);
        InjectedError { call, error, nth: foreign + 1 + random.below(bound) }
    }

    /// Returns whether the broker must report the fault, which strace printed as `fault`. It needn't if it can retry an
    /// interrupted call, or if an index has no space for an entry and works without it.
    fn must_be_reported(&self, fault: &str) -> bool {
        let is_index = [".index>", ".timeindex>"].iter().any(|index| fault.contains(index));
        REPORTED.contains(&self.call) && self.error != "EINTR" && (self.error == "EIO" || !is_index)
    }

    fn wrapper(&self, trace: &Path) -> Vec<String> {
        let mut words: Vec<String> = ["strace", "-f", "-y", "-qq", "-o"].iter().map(|&word| word.to_owned()).collect();
        let (filter, inject) = (format!("trace={}", self.call), format!("inject={self}"));
        words.extend([trace.display().to_string(), "-e".to_owned(), filter, "-e".to_owned(), inject]);
        words
    }
}

impl fmt::Display for InjectedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:error={}:when={}", self.call, self.error, self.nth)
    }
}

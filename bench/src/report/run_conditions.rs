//! The conditions of a measurement, which are reported with its figures: commit, date, machine, and other load.

use std::fs::{self, File};
use std::process::Command;
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};
use serde_json::{Value, json};

/// The share of idle CPU time, from 0 to 1, below which a machine counts as noisy before a measurement.
const IDLE_LEAST: f64 = 0.9;
const OBSERVATION: Duration = Duration::from_secs(5);

/// The commit, the machine and its other load, recorded before the first measurement.
pub struct RunConditions {
    /// The commit of the working directory.
    pub commit: String,
    /// The time of the observation in UTC, as in ISO 8601.
    pub date: String,
    /// The name of the CPU's model.
    pub cpu: String,
    /// The number of cores.
    pub cores: usize,
    /// The size of the memory, as `/proc/meminfo` has it.
    pub memory: String,
    /// The version of Linux.
    pub kernel: String,
    /// The TCP congestion control of connections that do not choose their own. Within one machine these are the
    /// connections of all servers except Ottla and the floor.
    pub congestion: String,
    /// The share of idle CPU time during the observation, from 0 to 1.
    pub idle: f64,
    is_alone: bool,
    /// The lock on a file that shows other benchmarks that one is running; `None` if the file cannot be created.
    _lock: Option<File>,
}

impl RunConditions {
    /// Records the commit, the date, the machine and its load, which is observed for five seconds.
    pub fn observe() -> RunConditions {
        let lock = File::create(std::env::temp_dir().join("ottla-bench.lock")).ok();
        let is_alone = lock.as_ref().is_some_and(|file| flock(file, FlockOperation::NonBlockingLockExclusive).is_ok());
        let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
        let (cpu, memory) = (read("/proc/cpuinfo"), read("/proc/meminfo"));
        let conditions = RunConditions {
            commit: commit(),
            date: output_of("date", &["-u", "+%Y-%m-%dT%H:%M:%SZ"]).unwrap_or_else(|| "unknown".to_owned()),
            // All cores of the machine count, not only those that this process may use.
            cores: cpu.lines().filter(|line| line.starts_with("processor")).count(),
            cpu: value(&cpu, "model name"),
            memory: value(&memory, "MemTotal"),
            kernel: read("/proc/sys/kernel/osrelease").trim().to_owned(),
            congestion: read("/proc/sys/net/ipv4/tcp_congestion_control").trim().to_owned(),
            idle: idle_share(),
            is_alone,
            _lock: lock,
        };
        if conditions.is_noisy() {
            eprintln!("{}", conditions.noise());
        }
        conditions
    }

    /// Returns whether other load on the machine may have affected the figures.
    pub fn is_noisy(&self) -> bool {
        self.idle < IDLE_LEAST || !self.is_alone
    }

    /// Returns one or two lines about the conditions of the measurement, which are printed with the table of results:
    /// commit, machine, date and, if there was any, other load.
    pub fn line(&self) -> String {
        let system = format!("Linux {}, {}", self.kernel, self.congestion);
        let machine = format!("{} cores of {}, {}, {system}", self.cores, self.cpu, self.memory);
        let noise = if self.is_noisy() { format!("\n{}", self.noise()) } else { String::new() };
        format!("at {} on {machine}, {}{noise}", self.commit, self.date)
    }

    fn noise(&self) -> String {
        let other = if self.is_alone { "" } else { ", and another measurement ran" };
        format!("NOISY: the machine was {:.0} % idle before the start{other}", self.idle * 100.0)
    }

    /// Returns the conditions of the measurement for the JSON report, as names and values: the commit, the date, the
    /// machine, and whether other load disturbed it.
    pub fn json(&self) -> [(&'static str, Value); 4] {
        let machine = json!({
            "cpu": self.cpu,
            "cores": self.cores,
            "memory": self.memory,
            "kernel": self.kernel,
            "congestion_control": self.congestion,
        });
        let quiet = json!({
            "noisy": self.is_noisy(),
            "idle_percent": (self.idle * 1000.0).round() / 10.0,
            "alone": self.is_alone,
        });
        [("commit", json!(self.commit)), ("date", json!(self.date)), ("machine", machine), ("quiet", quiet)]
    }
}

/// Observes the machine for five seconds, and returns the share of idle CPU time on all cores, from 0 to 1.
fn idle_share() -> f64 {
    let (before, total_before) = ticks();
    std::thread::sleep(OBSERVATION);
    let (after, total_after) = ticks();
    (after - before) as f64 / (total_after - total_before).max(1) as f64
}

/// Returns the CPU time on all cores that the host of a virtual machine has taken away since the machine's start, in
/// milliseconds.
pub fn stolen_ms() -> u64 {
    const STEAL: usize = 7;
    // Linux counts in hundredths of a second.
    times().get(STEAL).map_or(0, |ticks| ticks * 10)
}

/// Returns the idle and the total CPU time of all cores since the machine's start, in ticks of 10 ms. Idle time
/// includes neither waiting for disks nor the time that the host took away.
fn ticks() -> (u64, u64) {
    let times = times();
    (times.get(3).copied().unwrap_or(0), times.iter().sum())
}

/// Returns the CPU times of all cores in the order of `/proc/stat` (user, nice, system, idle, ...), in ticks of 10 ms.
fn times() -> Vec<u64> {
    let text = fs::read_to_string("/proc/stat").unwrap_or_default();
    let line = text.lines().next().unwrap_or_default();
    // The times of users already include those of guests.
    line.split_whitespace().skip(1).take(8).filter_map(|n| n.parse().ok()).collect()
}

fn value(text: &str, key: &str) -> String {
    let line = text.lines().find(|line| line.starts_with(key)).and_then(|line| line.split_once(':'));
    line.map_or_else(|| "unknown".to_owned(), |(_, value)| value.trim().to_owned())
}

fn commit() -> String {
    let dirty =
        output_of("git", &["status", "--porcelain", "--untracked-files=no"]).is_some_and(|output| !output.is_empty());
    let commit = output_of("git", &["rev-parse", "--short", "HEAD"]).unwrap_or_else(|| "unknown".to_owned());
    if dirty { format!("{commit} with changes") } else { commit }
}

fn output_of(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

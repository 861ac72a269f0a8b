//! Measures the CPU time and the duration of an operation, and records them.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;

use crate::results::{Figures, OTTLA, Recorder};
use crate::servers::broker_process::{Broker, Setup};

/// The time for which a server must be nearly idle before an operation counts as finished.
const QUIET: Duration = Duration::from_millis(30);
/// The longest wait for that. A JVM is rarely idle.
const QUIET_WAIT_MAX: Duration = Duration::from_secs(3);

/// The size of a cluster or an input.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Size {
    Usual,
    TenTimes,
}

/// The way in which the work of an operation depends on the size.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// The operation concerns as much in a large cluster as in a small one.
    Constant,
    /// The operation concerns all topics, groups, records or segments.
    Linear,
}

/// An operation on one subject.
#[derive(Clone, Copy)]
pub struct Operation<'a> {
    pub name: &'a str,
    pub work: Work,
    /// Ottla, or the rival with which it is compared.
    pub subject: &'a str,
    /// The processes whose CPU time counts, besides the commands that the operation runs.
    pub pids: &'a [u32],
    /// The number of times that a round repeats the operation, because one would be too short to measure.
    pub repeats: usize,
}

/// The access to the results for one size.
pub struct Meter<'a> {
    pub setup: &'a Setup,
    pub recorder: &'a mut Recorder,
    pub size: Size,
    pub rounds: usize,
}

impl Size {
    pub fn factor(self) -> usize {
        if self == Size::Usual { 1 } else { 10 }
    }

    /// Returns the name of the figure `what` at this size.
    pub fn figure(self, what: &str) -> String {
        format!("{what} x{}", self.factor())
    }
}

impl<'a> Operation<'a> {
    /// Returns an operation of Ottla that each round runs once.
    pub fn new(name: &'a str, work: Work, pids: &'a [u32]) -> Operation<'a> {
        Operation { name, work, subject: OTTLA, pids, repeats: 1 }
    }
}

impl Meter<'_> {
    /// Measures all rounds. `run` gets the number of its call, from 0.
    pub fn measure(&mut self, operation: Operation<'_>, mut run: impl FnMut(usize) -> Result<()>) -> Result<()> {
        let mut calls = 0..;
        for _ in 0..self.rounds {
            self.round(operation, || calls.by_ref().take(operation.repeats).try_for_each(&mut run))?;
        }
        Ok(())
    }

    /// Measures one round, with the work that the servers do after their responses.
    pub fn round(&mut self, operation: Operation<'_>, run: impl FnOnce() -> Result<()>) -> Result<()> {
        let Operation { name, work, subject, pids, repeats } = operation;
        let (before, begin) = (await_quiet(pids)? + cpu_of_children()?, Instant::now());
        run().with_context(|| format!("{name} has failed on {subject}"))?;
        let (time, cpu) = (begin.elapsed(), await_quiet(pids)? + cpu_of_children()? - before);
        let mut figures = Figures::default();
        for (what, spent) in [("CPU", cpu), ("time", time)] {
            figures.add(self.size.figure(what), "ms", spent.as_secs_f64() * 1e3 / repeats as f64);
        }
        figures.add(self.size.figure("work"), "", if work == Work::Linear { self.size.factor() as f64 } else { 1.0 });
        self.recorder.record(name, subject, figures)
    }

    /// Returns the command of `ottla` that has the words of `line`, for `broker`.
    pub fn ottla(&self, broker: &Broker, line: &str) -> Command {
        let mut command = Command::new(&self.setup.ottla);
        command.args(line.split(' ')).args(["--bootstrap", broker.bootstrap()]).stdin(Stdio::null());
        command
    }

    /// Measures a command of `ottla` together with its broker. The number of the round replaces each `#` in `line`.
    pub fn command(&mut self, broker: &Broker, name: &str, work: Work, line: &str) -> Result<()> {
        let commands = (0..self.rounds).map(|round| self.ottla(broker, &line.replace('#', &round.to_string())));
        let (mut commands, pids) = (commands.collect::<Vec<_>>(), [broker.pid()?]);
        self.measure(Operation::new(name, work, &pids), |round| succeed(&mut commands[round]))
    }
}

/// Runs `command` without its output, and fails unless it succeeds.
pub fn succeed(command: &mut Command) -> Result<()> {
    let ended = command.stdout(Stdio::null()).output().with_context(|| format!("{command:?} can't start"))?;
    ensure!(ended.status.success(), "{command:?}: {}", String::from_utf8_lossy(&ended.stderr));
    Ok(())
}

/// Waits until the processes use less than a twentieth of a core, and returns their CPU time so far.
fn await_quiet(pids: &[u32]) -> Result<Duration> {
    let used = || pids.iter().map(|pid| cpu_of(*pid)).sum::<Result<Duration>>();
    let (begin, mut before) = (Instant::now(), used()?);
    loop {
        std::thread::sleep(QUIET);
        let now = used()?;
        if now - before < QUIET / 20 || begin.elapsed() > QUIET_WAIT_MAX {
            return Ok(now);
        }
        before = now;
    }
}

/// Returns the CPU time of a process, including its threads that have ended.
/// Reads the CPU clock of the process, because `/proc` has that time only in steps of 10 ms.
fn cpu_of(pid: u32) -> Result<Duration> {
    Ok(clock_getcpuclockid(Pid::from_raw(pid.cast_signed()))?.now()?.into())
}

/// Returns the CPU time of the commands that have ended.
fn cpu_of_children() -> Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok(Duration::from_micros((usage.user_time() + usage.system_time()).num_microseconds().cast_unsigned()))
}

//! `--exec`: a shell command that runs once for each record of a queue. Its exit status is the acknowledgement.

use std::ffi::OsStr;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus, Stdio};

use admin::schemas::DecodedRecord;
use client::{Acknowledgement, ShareRecord};
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::time::{Instant, sleep_until};

use super::failures::{Backoff, FailureStreak, JobId, TRIAL_RUNS};
use super::member::{QueueMember, renewal_interval, warn};
use crate::command_error::{CommandError, CommandFailureKind};
use crate::input::signals::StopSignal;
use crate::records::consume::format::{RecordFormat, RecordFormatter};

const SHELL: &str = "/bin/sh";
/// The exit status that rejects a record: EX_DATAERR of BSD's `sysexits.h`.
const REJECTS: i32 = 65;
/// The exit statuses of a shell for a program that cannot be executed, and for one that is not found.
const CANNOT_RUN: [i32; 2] = [126, 127];
const KEY_VARIABLE: &str = "OTTLA_RECORD_KEY";
/// The length of the longest key that is passed in a variable. Linux starts no program with one of 128 KiB.
const MAX_KEY_BYTES: usize = 64 << 10;

/// The command of `--exec`.
pub struct RecordCommand<'a> {
    script: &'a str,
    queue: &'a str,
    formatter: &'a RecordFormatter,
    streak: FailureStreak,
    /// The failed records that are not released yet.
    held: Vec<FinishedRun>,
    /// The time at which the locks of `held` and of the running record are next renewed.
    renew_at: Instant,
}

/// A delivery for which the command has run.
struct FinishedRun {
    delivery: ShareRecord,
    status: ExitStatus,
}

impl<'a> RecordCommand<'a> {
    /// Returns the command after a check of its syntax, because a script that always fails uses up all records.
    pub fn new(script: &'a str, queue: &'a str, formatter: &'a RecordFormatter) -> Result<Self, CommandError> {
        // An unset variable in `--exec "$COMMAND"` would accept all records without any work.
        if script.trim().is_empty() {
            return Err(CommandError::usage("the command of --exec is empty"));
        }
        let checked = Command::new(SHELL).args(["-n", "-c", "--", script]).output().map_err(cannot_start)?;
        if !checked.status.success() {
            let reason = String::from_utf8_lossy(&checked.stderr);
            return Err(CommandError::usage(format!("the command of --exec is invalid: {}", reason.trim())));
        }
        let (streak, renew_at) = (FailureStreak::default(), Instant::now());
        Ok(RecordCommand { script, queue, formatter, streak, held: Vec::new(), renew_at })
    }

    /// Runs the command for one record, and commits the acknowledgement that its exit status means. The release of
    /// a failed record comes later.
    pub async fn run(
        &mut self,
        delivery: &ShareRecord,
        decoded: &DecodedRecord,
        member: &mut QueueMember,
    ) -> Result<(), CommandError> {
        let job = JobId::from(&delivery.record);
        // A held record comes again if its lock was lost.
        self.held.retain(|held| JobId::from(&held.delivery.record) != job);
        if self.held.is_empty() {
            self.renew_at = Instant::now() + renewal_interval(delivery);
        }
        let status = self.run_to_end(delivery, decoded, member).await?;
        let run = FinishedRun { delivery: delivery.clone(), status };
        if acknowledgement_for(status) == Acknowledgement::Release {
            self.streak.fail(job, delivery.delivery_count, Instant::now());
            self.hold(run, member);
        } else {
            self.acknowledge(&run, member);
            self.streak.succeed(self.held.iter().map(|held| JobId::from(&held.delivery.record)).collect());
            self.release_held(member);
        }
        member.commit().await;
        if status.code().is_some_and(|code| CANNOT_RUN.contains(&code)) {
            let hint = "check the name and the permissions of each program in --exec";
            let message = format!("the command cannot be run ({status}), so this worker takes no further records");
            return Err(CommandError::failed(message).with_hint(Some(hint)));
        }
        if self.streak.is_broken() {
            let hint = "repair the command before the next start, because each failure uses up a delivery of a record";
            let message =
                format!("the command has failed in all its {TRIAL_RUNS} runs, so this worker takes no further records");
            return Err(CommandError::failed(message).with_hint(Some(hint)));
        }
        Ok(())
    }

    /// Holds a failed record, unless that was its last delivery.
    fn hold(&mut self, run: FinishedRun, member: &mut QueueMember) {
        if member.is_last(&run.delivery) {
            self.acknowledge(&run, member);
        } else {
            self.held.push(run);
        }
        if self.streak.backoff().is_some_and(|backoff| backoff.pauses_worker) {
            // Other workers may be healthy, so only the record with the fewest deliveries left stays.
            self.held.sort_by_key(|held| held.delivery.delivery_count);
            let kept = self.held.pop();
            self.release_held(member);
            self.held.extend(kept);
        }
    }

    /// Queues the acknowledgement that the exit status means, with a warning unless it accepts the record.
    fn acknowledge(&self, FinishedRun { delivery, status }: &FinishedRun, member: &mut QueueMember) {
        let acknowledgement = acknowledgement_for(*status);
        member.acknowledge(delivery, acknowledgement);
        let verb = match acknowledgement {
            Acknowledgement::Accept => return,
            Acknowledgement::Reject => "rejected",
            _ if member.is_last(delivery) => "gave up",
            _ => "released",
        };
        let (record, count) = (&delivery.record, delivery.delivery_count);
        let place = format!("offset {} of {}-{}", record.offset, record.topic, record.partition);
        warn(&format!("{verb} {place} in delivery {count}: the command ended with {status}"));
    }

    /// Returns whether a failed record waits for its release.
    pub fn holds_records(&self) -> bool {
        !self.held.is_empty()
    }

    /// Waits after failures in a row, and renews the lock of the held record meanwhile. A signal ends the wait.
    pub async fn pause(&mut self, member: &mut QueueMember) {
        let is_due = |backoff: &Backoff| backoff.pauses_worker && Instant::now() < backoff.until;
        let Some(Backoff { length, until, .. }) = self.streak.backoff().filter(is_due) else { return };
        warn(&format!("pausing for {} s, because several records have failed in a row", length.as_secs()));
        while !member.signals.is_stopping {
            tokio::select! {
                () = member.signals.next() => {}
                () = sleep_until(until) => return,
                () = sleep_until(self.renew_at), if !self.held.is_empty() => self.renew(None, member).await,
            }
        }
    }

    /// Releases the held records if their wait is over, and else keeps their locks. For a worker that gets no other.
    pub async fn release_if_due(&mut self, member: &mut QueueMember) {
        if self.held.is_empty() {
            return;
        }
        if self.streak.backoff().is_none_or(|backoff| Instant::now() >= backoff.until) {
            self.release_held(member);
            member.commit().await;
        } else if Instant::now() >= self.renew_at {
            self.renew(None, member).await;
        }
    }

    /// Releases the held records with the member's next commit.
    pub fn release_held(&mut self, member: &mut QueueMember) {
        for held in std::mem::take(&mut self.held) {
            self.acknowledge(&held, member);
        }
    }

    /// Renews the locks of the held records and of the `running` one.
    async fn renew(&mut self, running: Option<&ShareRecord>, member: &mut QueueMember) {
        let records: Vec<ShareRecord> = self.held.iter().map(|held| &held.delivery).chain(running).cloned().collect();
        self.renew_at = Instant::now() + records.iter().map(renewal_interval).min().unwrap_or_default();
        member.renew(&records).await;
    }

    /// Starts the command and renews the locks until it exits. A second signal kills the command.
    async fn run_to_end(
        &mut self,
        delivery: &ShareRecord,
        decoded: &DecodedRecord,
        member: &mut QueueMember,
    ) -> Result<ExitStatus, CommandError> {
        let mut child =
            self.command(delivery, decoded).and_then(|mut command| command.spawn()).map_err(cannot_start)?;
        let group = Pid::from_child(&child);
        let mut exited = tokio::task::spawn_blocking(move || child.wait());
        let mut has_warned = false;
        loop {
            tokio::select! {
                biased;
                status = &mut exited => return Ok(status.map_err(io::Error::other)??),
                () = member.signals.next() => {}
                () = sleep_until(self.renew_at) => self.renew(Some(delivery), member).await,
            }
            if let Some(signal) = member.signals.repeated {
                // Fails if the command has just exited.
                let _ = kill_process_group(group, Signal::KILL);
                member.note_release(delivery);
                return Err(killed_by(signal));
            }
            if member.signals.is_stopping && !std::mem::replace(&mut has_warned, true) {
                warn("stopping when the command has ended; a second signal kills it");
            }
        }
    }

    fn command(&self, delivery: &ShareRecord, decoded: &DecodedRecord) -> io::Result<Command> {
        let record = &delivery.record;
        let (mut line, json) = (Vec::new(), decoded.parts());
        let input = match self.formatter.format {
            RecordFormat::Value => {
                json.value.map(str::as_bytes).or(record.value.as_deref()).unwrap_or(&self.formatter.null)
            }
            _ => self.formatter.write_delivery(&mut line, delivery, decoded).map(|()| line.as_slice())?,
        };
        let mut command = Command::new(SHELL);
        // In a process group of its own, the command does not get the Ctrl-C that is meant for the worker.
        command.args(["-c", "--", self.script]).stdin(Stdio::from(in_memory(input)?)).process_group(0);
        command.envs([
            ("OTTLA_RECORD_QUEUE", self.queue.to_owned()),
            ("OTTLA_RECORD_TOPIC", record.topic.to_string()),
            ("OTTLA_RECORD_PARTITION", record.partition.to_string()),
            ("OTTLA_RECORD_OFFSET", record.offset.to_string()),
            ("OTTLA_RECORD_TIMESTAMP", record.timestamp.to_string()),
            ("OTTLA_RECORD_DELIVERY_COUNT", delivery.delivery_count.to_string()),
        ]);
        match record.key.as_deref().filter(|key| key.len() <= MAX_KEY_BYTES && !key.contains(&0)) {
            Some(key) => command.env(KEY_VARIABLE, OsStr::from_bytes(key)),
            None => command.env_remove(KEY_VARIABLE),
        };
        Ok(command)
    }
}

/// Returns a file in memory with `bytes`, for the standard input of the command.
/// Unlike a pipe, the file keeps the whole input even if the worker is killed.
fn in_memory(bytes: &[u8]) -> io::Result<OwnedFd> {
    let file = memfd_create("record", MemfdFlags::CLOEXEC)?;
    let mut written = 0;
    while written < bytes.len() {
        written += rustix::io::pwrite(&file, &bytes[written..], written as u64)?;
    }
    Ok(file)
}

fn acknowledgement_for(status: ExitStatus) -> Acknowledgement {
    match status.code() {
        Some(0) => Acknowledgement::Accept,
        Some(REJECTS) => Acknowledgement::Reject,
        _ => Acknowledgement::Release,
    }
}

fn cannot_start(error: io::Error) -> CommandError {
    CommandError::failed(format!("cannot start {SHELL} for --exec: {error}"))
}

fn killed_by(signal: StopSignal) -> CommandError {
    let kind = match signal {
        StopSignal::Interrupt => CommandFailureKind::Interrupted,
        StopSignal::Terminate => CommandFailureKind::Terminated,
    };
    CommandError::of(kind, "the command was killed, and its record is released")
}

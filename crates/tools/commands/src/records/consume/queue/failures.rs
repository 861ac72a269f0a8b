//! The reaction of a worker to jobs whose command fails. No I/O.
//!
//! A released job comes back at once, and each delivery counts. So a worker holds a failed job, and tries another one
//! to find out where the fault lies. If that one succeeds, the failed job is released without any pause. If it fails
//! too, something that all jobs need is probably down, and the worker pauses.

use std::time::Duration;

use client::{ConsumerRecord, Offset, PartitionIndex};
use tokio::time::Instant;

/// The first and the longest time for which a failed job is held.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// The number of runs after which a command that has only failed counts as broken.
pub const TRIAL_RUNS: u32 = 10;

/// The identity of a job, which is the same in all its deliveries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobId {
    topic: String,
    partition: PartitionIndex,
    offset: Offset,
}

impl From<&ConsumerRecord> for JobId {
    fn from(record: &ConsumerRecord) -> JobId {
        JobId { topic: record.topic.to_string(), partition: record.partition, offset: record.offset }
    }
}

/// The wait that follows a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backoff {
    pub length: Duration,
    pub until: Instant,
    /// `true` if the worker takes no job meanwhile. Otherwise only the failed jobs wait.
    pub pauses_worker: bool,
}

/// The failures of a command since it last accepted or rejected a job.
#[derive(Default)]
pub struct FailureStreak {
    failures: u32,
    /// The first job that has failed, apart from `suspects`.
    first: Option<JobId>,
    backoff: Option<Backoff>,
    /// The jobs that had failed before the last success. Their next failures say nothing about other jobs.
    suspects: Vec<JobId>,
    has_succeeded: bool,
}

impl FailureStreak {
    /// Starts over, because a job was accepted or rejected. `held` has the failed jobs that now go back to the queue.
    pub fn succeed(&mut self, held: Vec<JobId>) {
        *self = FailureStreak { suspects: held, has_succeeded: true, ..FailureStreak::default() };
    }

    /// Counts a failure of `job`, and returns the wait that begins with it.
    pub fn fail(&mut self, job: JobId, delivery_count: i16, now: Instant) -> Backoff {
        self.failures = self.failures.saturating_add(1);
        let is_second = !self.suspects.contains(&job) && *self.first.get_or_insert_with(|| job.clone()) != job;
        let pauses_worker = is_second || self.backoff.is_some_and(|last| last.pauses_worker);
        let doubled = self.backoff.map(|last| if now >= last.until { last.length * 2 } else { last.length });
        // A job that goes from worker to worker would otherwise get the first pause of each.
        let of_job = FIRST_PAUSE * (1 << (delivery_count.clamp(1, 16) - 1));
        let length = doubled.unwrap_or_default().max(of_job).min(LONGEST_PAUSE);
        *self.backoff.insert(Backoff { length, until: now + length, pauses_worker })
    }

    /// Returns the wait after the last run, if that has failed.
    pub fn backoff(&self) -> Option<Backoff> {
        self.backoff
    }

    /// Returns whether the command has failed in each of its first [`TRIAL_RUNS`] runs.
    pub fn is_broken(&self) -> bool {
        !self.has_succeeded && self.failures >= TRIAL_RUNS
    }
}

#[cfg(test)]
mod tests;

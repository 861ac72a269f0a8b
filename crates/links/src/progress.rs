//! The progress of links on this broker. It lives in memory, and outlasts the tasks that write it.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use metadata::image::Links;
use parking_lot::Mutex;
use record::{Offset, PartitionIndex, TopicId, Uuid};
use tokio::sync::Notify;
use tokio::time::Instant;
use wire::messages::describe_links::{LinkReport, MirrorPartition};

use crate::error::LinkError;

/// The time after a fetch from which the lag counts as unknown.
const CURRENT_FOR: Duration = Duration::from_secs(15);
/// The time for which one request makes a link hurry.
const HURRY_FOR: Duration = Duration::from_secs(5);

/// The progress of all links, by their ids.
#[derive(Default)]
pub struct AllProgress(Mutex<HashMap<Uuid, Arc<LinkProgress>>>);

/// The progress of one link.
#[derive(Default)]
pub struct LinkProgress {
    partitions: Mutex<HashMap<(TopicId, PartitionIndex), SharedProgress>>,
    /// The findings of the coordinator's task, without the age of the checkpoint.
    pub report: Mutex<LinkReport>,
    /// The time at which the last applied checkpoint was read.
    pub checkpoint_at: Mutex<Option<Instant>>,
    hurried_at: Mutex<Option<Instant>>,
    /// The signal that ends the coordinator's pause.
    pub wake: Notify,
    pub fetched_bytes: AtomicU64,
}

/// The progress of one partition, for the task that copies it and for readers of the status.
pub type SharedProgress = Arc<Mutex<PartitionProgress>>;

/// The knowledge of a mirror partition's leader about the source.
#[derive(Default)]
pub struct PartitionProgress {
    source_end: Option<Offset>,
    confirmed_at: Option<Instant>,
    /// The last moment of which the log has all records.
    pub complete_at: Option<Instant>,
    /// An end that the source had at a time, and that the log has not reached yet.
    goal: Option<(Offset, Instant)>,
    awaits_transaction: bool,
    problem: Option<Arc<str>>,
    /// The latest known cause of a long time between two fetches, and the time until which it has lasted or will last.
    delay: Option<(Delay, Instant)>,
}

/// A cause of a long time between two fetches, other than a silent source.
#[derive(Clone, Copy)]
pub enum Delay {
    SlowResponse,
    RateLimit,
    Quota,
}

/// The ends of a partition at the source.
#[derive(Clone, Copy)]
pub struct SourceEnds {
    pub last_stable: Offset,
    pub high_watermark: Offset,
}

impl Delay {
    fn text(self) -> &'static str {
        match self {
            Delay::SlowResponse => "the source's responses arrive slowly",
            Delay::RateLimit => "the link's rate limit delays the next fetch",
            Delay::Quota => "a quota of the source delays the next fetch",
        }
    }
}

impl AllProgress {
    /// Returns the progress of a link.
    pub fn of(&self, link: Uuid) -> Arc<LinkProgress> {
        Arc::clone(self.0.lock().entry(link).or_default())
    }

    /// Forgets the links and mirrors that no longer exist.
    pub fn retain(&self, links: &Links) {
        self.0.lock().retain(|id, progress| {
            progress.partitions.lock().retain(|(topic, _), _| links.mirror(*topic).is_some());
            links.by_id(*id).is_some()
        });
    }
}

impl LinkProgress {
    /// Returns the progress of a partition.
    pub fn partition(&self, topic: TopicId, index: PartitionIndex) -> SharedProgress {
        Arc::clone(self.partitions.lock().entry((topic, index)).or_default())
    }

    /// Makes the lag of all partitions unknown until their next fetch.
    pub fn interrupt(&self) {
        self.partitions.lock().values().for_each(|partition| partition.lock().interrupt());
    }

    /// Returns the coordinator's report as of now.
    pub fn present_report(&self) -> LinkReport {
        let report = self.report.lock().clone();
        LinkReport { checkpoint_age_ms: age_ms(*self.checkpoint_at.lock()), ..report }
    }

    /// Has the coordinator take checkpoints without a pause for a few seconds.
    pub fn hurry(&self) {
        if !self.is_hurried() {
            self.wake.notify_one();
        }
        *self.hurried_at.lock() = Some(Instant::now());
    }

    /// Returns whether an operator waits to promote the link.
    pub fn is_hurried(&self) -> bool {
        self.hurried_at.lock().is_some_and(|at| at.elapsed() < HURRY_FOR)
    }
}

impl PartitionProgress {
    /// Notes that the source's log has continued this one, which ends at `end`, at some time after `sent`.
    pub fn confirm(&mut self, sent: Instant, end: Offset, source: SourceEnds) {
        if end >= source.high_watermark {
            (self.complete_at, self.goal) = (Some(sent), None);
        } else {
            // Under steady load the log never has the source's present end, but it reaches earlier ones.
            self.complete_at = self.goal.take_if(|(goal, _)| end >= *goal).map(|(_, at)| at).or(self.complete_at);
            self.goal.get_or_insert((source.high_watermark, sent));
        }
        self.awaits_transaction = (source.last_stable..source.high_watermark).contains(&end);
        (self.source_end, self.confirmed_at, self.problem) = (Some(source.high_watermark), Some(sent), None);
    }

    /// Makes the lag unknown until the next fetch.
    fn interrupt(&mut self) {
        (self.confirmed_at, self.problem, self.delay) = (None, None, None);
    }

    /// Notes why the partition copies nothing.
    pub fn fail(&mut self, error: &LinkError) {
        self.problem = Some(error.text());
    }

    /// Notes that `cause` delays the next fetch until `end`.
    pub fn delay(&mut self, cause: Delay, end: Instant) {
        // The source responds again, and the next fetch will show whether the partition still has a problem.
        self.problem = self.problem.take().map(|_| cause.text().into());
        self.delay = Some((cause, end));
    }

    /// Returns why no fetch has succeeded lately; `None` before the first one, unless that is delayed.
    fn silence(&self) -> Option<&'static str> {
        let delay = self.delay.filter(|(_, end)| end.elapsed() < CURRENT_FOR).map(|(cause, _)| cause.text());
        delay.or(self.confirmed_at.map(|_| "no recent response of the source"))
    }

    /// Returns the fields of the status that concern the source. `is_running` is `false` after a pause or stop.
    pub fn status(&self, is_running: bool) -> MirrorPartition {
        let is_recent = self.confirmed_at.is_some_and(|at| at.elapsed() < CURRENT_FOR);
        let is_current = is_running && is_recent && self.problem.is_none();
        let silence = self.silence().filter(|_| !is_recent).map(Arc::from);
        MirrorPartition {
            source_end: self.source_end.unwrap_or(Offset(-1)),
            is_current,
            confirmed_age_ms: age_ms(self.confirmed_at),
            complete_age_ms: age_ms(self.complete_at),
            awaits_transaction: is_current && self.awaits_transaction,
            problem: self.problem.clone().or(silence).filter(|_| is_running),
            ..MirrorPartition::default()
        }
    }
}

/// Returns the milliseconds since `at`; -1 for `None`.
pub fn age_ms(at: Option<Instant>) -> i64 {
    at.map_or(-1, |at| at.elapsed().as_millis() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    const END: Offset = Offset(7);

    /// Returns a partition that had all records at its last fetch, which was sent `age` ago.
    fn confirmed(age: Duration) -> PartitionProgress {
        let mut progress = PartitionProgress::default();
        progress.confirm(Instant::now() - age, END, SourceEnds { last_stable: END, high_watermark: END });
        progress
    }

    #[test]
    fn records_may_have_waited_since_the_last_fetch() {
        let status = confirmed(Duration::from_secs(3)).status(true);
        let status = MirrorPartition { end: END, is_current: true, ..status };
        assert!(status.lag_records() == Some(0) && status.lag_ms() >= Some(3_000), "{status:?}");
        assert_eq!(MirrorPartition { confirmed_age_ms: 500, ..status }.lag_ms(), Some(0));
    }

    #[test]
    fn a_delay_replaces_an_earlier_error_and_leaves_the_lag_unknown() {
        let mut progress = confirmed(Duration::ZERO);
        progress.fail(&LinkError::new("connection refused"));
        progress.delay(Delay::SlowResponse, Instant::now());
        let status = progress.status(true);
        assert_eq!((status.problem.as_deref(), status.lag_records()), (Some(Delay::SlowResponse.text()), None));
    }
}

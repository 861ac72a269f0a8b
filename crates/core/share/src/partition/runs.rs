//! The unfinished records of a share partition, as runs of offsets with the same state.
//!
//! Finished records have no entry. So memory depends on the number of unfinished records, and not on the distance
//! between them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use record::Offset;
use smallvec::SmallVec;

/// The reason why a group has given up a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GiveUpCause {
    /// A member has rejected the record.
    Rejected,
    /// The record was delivered `share.delivery.count.limit` times.
    DeliveryLimit,
}

/// The numbers of unfinished records in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordCounts {
    /// The records that wait for a delivery, also during their back-off.
    pub waiting: i64,
    /// The records that members hold.
    pub acquired: i64,
    /// The records that are given up, and whose dead letters are not written yet.
    pub given_up: i64,
}

/// The state of an unfinished record. Times are those of the monotonic clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum RunState {
    Available,
    BackingOff { until: Duration },
    Acquired { member: Arc<str>, until: Duration },
    GivenUp(GiveUpCause),
}

/// Unfinished records that follow each other and have the same state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub offsets: Range<Offset>,
    pub state: RunState,
    pub delivery_count: i16,
    /// The number of records with which these were first delivered. The last deliveries take a part of that number.
    pub first_delivery_len: i64,
}

/// The runs of a share partition, which never overlap.
#[derive(Debug, Default)]
pub(super) struct UnfinishedRuns {
    by_first: BTreeMap<Offset, Run>,
    /// The first offsets of the available runs.
    available: BTreeSet<Offset>,
    /// The ends of all locks and back-offs, with the first offsets of their runs.
    deadlines: BTreeSet<(Duration, Offset)>,
    counts: RecordCounts,
}

impl RecordCounts {
    /// Returns the number of all unfinished records.
    pub fn total(&self) -> i64 {
        self.waiting + self.acquired + self.given_up
    }

    fn of(&mut self, state: &RunState) -> &mut i64 {
        match state {
            RunState::Available | RunState::BackingOff { .. } => &mut self.waiting,
            RunState::Acquired { .. } => &mut self.acquired,
            RunState::GivenUp(_) => &mut self.given_up,
        }
    }
}

impl Run {
    /// Returns a run of available records.
    pub fn available(offsets: Range<Offset>, delivery_count: i16) -> Run {
        Run { first_delivery_len: offsets.end - offsets.start, offsets, state: RunState::Available, delivery_count }
    }

    pub fn len(&self) -> i64 {
        self.offsets.end - self.offsets.start
    }

    pub fn is_held_by(&self, holder: &str) -> bool {
        matches!(&self.state, RunState::Acquired { member, .. } if **member == *holder)
    }

    /// Returns the end of the run's lock or back-off, with its first offset.
    pub fn deadline(&self) -> Option<(Duration, Offset)> {
        match self.state {
            RunState::BackingOff { until } | RunState::Acquired { until, .. } => Some((until, self.offsets.start)),
            RunState::Available | RunState::GivenUp(_) => None,
        }
    }

    fn is_continued_by(&self, next: &Run) -> bool {
        self.offsets.end == next.offsets.start
            && (self.delivery_count, self.first_delivery_len) == (next.delivery_count, next.first_delivery_len)
            && self.state == next.state
    }
}

impl UnfinishedRuns {
    pub fn counts(&self) -> RecordCounts {
        self.counts
    }

    pub fn run_count(&self) -> usize {
        self.by_first.len()
    }

    /// Returns all runs in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = &Run> {
        self.by_first.values()
    }

    /// Returns the available runs in ascending order.
    pub fn available(&self) -> impl Iterator<Item = &Run> {
        self.available.iter().map(|first| &self.by_first[first])
    }

    /// Returns the runs that have one of `offsets`, in ascending order.
    pub fn overlapping(&self, offsets: Range<Offset>) -> impl Iterator<Item = &Run> {
        let before =
            self.by_first.range(..offsets.start).next_back().filter(|(_, run)| run.offsets.end > offsets.start);
        let runs = before.into_iter().chain(self.by_first.range(offsets.start..)).map(|(_, run)| run);
        runs.take_while(move |run| run.offsets.start.max(offsets.start) < offsets.end)
    }

    /// Returns the earliest end of a lock or a back-off.
    pub fn next_deadline(&self) -> Option<Duration> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    /// Removes and returns a run whose lock or back-off has ended at `now`.
    pub fn take_due(&mut self, now: Duration) -> Option<Run> {
        let (_, first) = *self.deadlines.first().filter(|(deadline, _)| *deadline <= now)?;
        Some(self.remove(first))
    }

    /// Removes and returns the runs for which `is_meant` returns `true`.
    pub fn take_where(&mut self, is_meant: impl Fn(&Run) -> bool) -> Vec<Run> {
        let firsts: Vec<Offset> = self.iter().filter(|run| is_meant(run)).map(|run| run.offsets.start).collect();
        firsts.into_iter().map(|first| self.remove(first)).collect()
    }

    /// Removes and returns the records with these `offsets`. The rest of a run that has other offsets too stays.
    pub fn take(&mut self, offsets: Range<Offset>) -> SmallVec<Run, 1> {
        let firsts: SmallVec<Offset, 4> = self.overlapping(offsets.clone()).map(|run| run.offsets.start).collect();
        let take_part = |first| {
            let run = self.remove(first);
            let part = run.offsets.start.max(offsets.start)..run.offsets.end.min(offsets.end);
            for rest in [run.offsets.start..part.start, part.end..run.offsets.end] {
                if !rest.is_empty() {
                    self.add(Run { offsets: rest, ..run.clone() });
                }
            }
            Run { offsets: part, ..run }
        };
        firsts.into_iter().map(take_part).collect()
    }

    /// Adds a run whose offsets no other run has, and joins it with equal neighbours.
    pub fn insert(&mut self, mut run: Run) {
        debug_assert!(self.overlapping(run.offsets.clone()).next().is_none(), "a record has one state");
        if let Some((&first, before)) = self.by_first.range(..run.offsets.start).next_back()
            && before.is_continued_by(&run)
        {
            run.offsets.start = self.remove(first).offsets.start;
        }
        if self.by_first.get(&run.offsets.end).is_some_and(|after| run.is_continued_by(after)) {
            run.offsets.end = self.remove(run.offsets.end).offsets.end;
        }
        self.add(run);
    }

    fn add(&mut self, run: Run) {
        *self.counts.of(&run.state) += run.len();
        self.deadlines.extend(run.deadline());
        if run.state == RunState::Available {
            self.available.insert(run.offsets.start);
        }
        self.by_first.insert(run.offsets.start, run);
    }

    fn remove(&mut self, first: Offset) -> Run {
        let run = self.by_first.remove(&first).expect("the offset was just found among the runs or in their indexes");
        *self.counts.of(&run.state) -= run.len();
        if let Some(deadline) = run.deadline() {
            self.deadlines.remove(&deadline);
        }
        if run.state == RunState::Available {
            self.available.remove(&first);
        }
        run
    }
}

//! The state of one share partition: which records wait, which are held by whom, and how often each was delivered.
//!
//! ```text
//!                 fetch                       Accept, Gap
//!   Available ------------> Acquired ---------------------------------------> finished
//!       ^                    |     | Reject, or the last delivery fails          ^
//!       |  Release, the lock |     v                                             |
//!   Backing off <------------+   Given up ----- its dead letter is written ------+
//!        expires or the session ends
//! ```
//!
//! Without a back-off or a dead-letter topic, a record passes those states at once. The state is kept by offset, so it
//! need not match the batches of the log. `acquisition` hands out records, `completion` takes them back, and
//! `stored_state` converts the state to and from that of the share coordinator.

mod acquisition;
mod completion;
mod delivery_delay;
mod locks;
mod log_excerpt;
mod runs;
mod selection;
mod stored_state;
mod write_progress;

use std::ops::Range;
use std::time::Duration;

use coordinator::share_state::{DeliveryState, StateBatch};
use record::Offset;

use crate::group_settings::GroupSettings;
use delivery_delay::DeliveryDelay;
pub use delivery_delay::Now;
pub use locks::Locks;
pub use log_excerpt::{LogBatch, LogExcerpt};
pub use runs::{GiveUpCause, RecordCounts};
use runs::{Run, RunState, UnfinishedRuns};
pub use selection::{AcquireLimits, Acquired, AcquiredRange};
use write_progress::WriteProgress;
pub use write_progress::{StateVersion, StateWriteId};

/// One partition as one share group sees it, on the partition's leader.
#[derive(Debug)]
pub struct SharePartition {
    settings: GroupSettings,
    runs: UnfinishedRuns,
    /// The offset from which all records are new: never delivered, and not finished.
    end: Offset,
    /// The log start offset, as far as it is known.
    log_start: Offset,
    delay: DeliveryDelay,
    writes: WriteProgress,
    /// The numbers of records that have passed each step.
    pub totals: DeliveryTotals,
}

/// The numbers of records of a share partition that have passed each step. A record may count several times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeliveryTotals {
    /// The records that members have acquired.
    pub delivered: i64,
    /// The records that members have accepted.
    pub accepted: i64,
    /// The records that members have released.
    pub released: i64,
    /// The records that members have rejected.
    pub rejected: i64,
    /// The records whose locks members have renewed.
    pub renewed: i64,
    /// The records whose locks have expired, or have ended with the member's share session.
    pub abandoned: i64,
    /// The records that were given up after their last delivery.
    pub exhausted: i64,
    /// The exhausted records that have got no dead letter, because the group has no topic for them.
    pub dropped: i64,
    /// The records whose dead letters were written.
    pub dead_letters: i64,
}

/// A write to the share coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateWrite {
    /// The id with which [`SharePartition::end_write`] gets the result.
    pub id: StateWriteId,
    /// The offset below which all records are finished.
    pub start: Offset,
    /// The number of finished offsets from `start` on (KIP-1226).
    pub delivery_complete_count: i32,
    /// The ranges to store.
    pub batches: Vec<StateBatch>,
}

/// Records that are given up and need dead letters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GivenUpRange {
    /// The offsets of the records.
    pub offsets: Range<Offset>,
    /// The number of times that each record was delivered.
    pub delivery_count: i16,
    /// The reason why the records were given up.
    pub cause: GiveUpCause,
}

impl SharePartition {
    /// Returns the settings of the group that apply now.
    pub fn settings(&self) -> &GroupSettings {
        &self.settings
    }

    /// Returns the offset below which all records are finished.
    pub fn start(&self) -> Offset {
        self.runs.iter().next().map_or(self.end, |run| run.offsets.start)
    }

    /// Returns the numbers of unfinished records in a log that the group may read up to `read_end`.
    pub fn counts(&self, read_end: Offset) -> RecordCounts {
        let counts = self.runs.counts();
        RecordCounts { waiting: counts.waiting + (read_end - self.end).max(0), ..counts }
    }

    /// Returns the first offset whose record waits for a delivery or is held. The log may not have it yet.
    pub fn first_undone(&self) -> Offset {
        let undone = self.runs.iter().find(|run| !matches!(run.state, RunState::GivenUp(_)));
        undone.map_or(self.end, |run| run.offsets.start)
    }

    /// Returns the time on the monotonic clock at which [`SharePartition::pass_time`] has something to do.
    pub fn next_deadline(&self) -> Option<Duration> {
        self.runs.next_deadline().into_iter().chain(self.delay.until).min()
    }

    /// Ends the locks, back-offs and delays that are over at `now`, on the monotonic clock.
    pub fn pass_time(&mut self, now: Duration) {
        self.delay.until.take_if(|until| *until <= now);
        while let Some(run) = self.runs.take_due(now) {
            if let RunState::Acquired { .. } = run.state {
                self.totals.abandoned += run.len();
                self.fail_delivery(run, now);
            } else {
                self.runs.insert(Run { state: RunState::Available, ..run });
            }
        }
    }

    /// Applies changed settings of the group at `now`, on the monotonic clock. Locks keep their ends.
    pub fn change_settings(&mut self, settings: GroupSettings, now: Duration) {
        if settings == self.settings {
            return;
        }
        self.settings = settings;
        self.delay.until = None;
        for run in self.runs.take_where(|run| matches!(run.state, RunState::BackingOff { .. } | RunState::GivenUp(_))) {
            match run.state {
                // A back-off that was set too long by mistake must not outlast its correction.
                RunState::BackingOff { until } => {
                    let until = until.min(now.saturating_add(self.settings.backoff_after(run.delivery_count)));
                    self.runs.insert(Run { state: RunState::BackingOff { until }, ..run });
                }
                RunState::GivenUp(cause) => self.give_up(run, cause),
                RunState::Available | RunState::Acquired { .. } => unreachable!("such runs were not taken"),
            }
        }
    }

    /// Finishes the records below `log_start`, which retention has removed. Those that may get dead letters stay: the
    /// ones that are given up, and the ones that members hold and can still reject.
    pub fn follow_log_start(&mut self, log_start: Offset) {
        if log_start <= self.log_start {
            return;
        }
        self.log_start = log_start;
        if self.first_undone() < log_start {
            self.finish_removed(self.start()..log_start);
            self.end = self.end.max(log_start);
        }
    }

    /// Finishes the records at `offsets`, which the log no longer has, unless they may get dead letters.
    fn finish_removed(&mut self, offsets: Range<Offset>) {
        for run in self.runs.take(offsets) {
            let is_waiting = matches!(run.state, RunState::Available | RunState::BackingOff { .. });
            if !is_waiting && self.settings.dead_letters.is_some() {
                self.runs.insert(run);
            }
        }
        self.writes.note_whole_state();
    }

    /// Handles records whose delivery has ended without a result: they wait for the next one, or are given up.
    fn fail_delivery(&mut self, run: Run, now: Duration) {
        if run.delivery_count >= self.settings.delivery_count_limit {
            self.totals.exhausted += run.len();
            return self.give_up(run, GiveUpCause::DeliveryLimit);
        }
        // A back-off is not stored. A new leader only ends it early.
        self.writes.note(&run.offsets, DeliveryState::Available, run.delivery_count);
        let wait = self.settings.backoff_after(run.delivery_count);
        let until = now.saturating_add(wait);
        let removed = run.offsets.start..run.offsets.end.min(self.log_start);
        self.runs.insert(Run {
            state: if wait.is_zero() { RunState::Available } else { RunState::BackingOff { until } },
            ..run
        });
        if !removed.is_empty() {
            self.finish_removed(removed);
        }
    }

    fn give_up(&mut self, run: Run, cause: GiveUpCause) {
        if self.settings.dead_letters.is_none() {
            if cause == GiveUpCause::DeliveryLimit {
                self.totals.dropped += run.len();
            }
            return self.archive(&run);
        }
        let run = Run { state: RunState::GivenUp(cause), ..run };
        let (state, delivery_count) = self.stored_form(&run);
        self.writes.note(&run.offsets, state, delivery_count);
        self.runs.insert(run);
    }

    /// Stores that the records of `run`, which was removed, are finished without having been accepted.
    fn archive(&mut self, run: &Run) {
        // The stored count of such records may be above their own, and the higher one would win.
        let was_given_up = matches!(run.state, RunState::GivenUp(_));
        let delivery_count = if was_given_up { self.writes.highest_count() } else { run.delivery_count };
        self.writes.note(&run.offsets, DeliveryState::Archived, delivery_count);
    }

    /// Returns the state and the delivery count that the share coordinator has for unfinished records.
    fn stored_form(&self, run: &Run) -> (DeliveryState, i16) {
        match run.state {
            RunState::Available | RunState::BackingOff { .. } => (DeliveryState::Available, run.delivery_count),
            RunState::Acquired { .. } => (DeliveryState::Available, run.delivery_count - 1),
            RunState::GivenUp(_) if self.settings.may_store_archiving => (DeliveryState::Archiving, run.delivery_count),
            // An Ottla leader gives such records up again. An older Kafka delivers them one last time (ADR 25).
            RunState::GivenUp(_) => {
                (DeliveryState::Available, run.delivery_count.max(self.settings.delivery_count_limit))
            }
        }
    }
}

#[cfg(test)]
mod tests;

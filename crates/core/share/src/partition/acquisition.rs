//! Hands out the records of a share partition: says which part of the log a fetch needs, and locks the records in it.

use std::ops::Range;
use std::sync::Arc;

use record::{Offset, invariant};
use smallvec::SmallVec;

use super::SharePartition;
use super::delivery_delay::Now;
use super::log_excerpt::{LogBatch, LogExcerpt};
use super::runs::{Run, RunState};
use super::selection::{AcquireLimits, Acquired, Selection};

/// Ranges of offsets that have no records for the group, ascending.
type VoidRanges = SmallVec<Range<Offset>, 1>;

impl SharePartition {
    /// Returns the first offset that a fetch would acquire once the log has it; `None` if a fetch gets nothing,
    /// whatever the log has.
    pub fn next_offset(&self) -> Option<Offset> {
        // Whatever members finished now, a new leader would deliver again.
        if self.writes.is_failing() {
            return None;
        }
        let again = self.runs.available().next().map(|run| run.offsets.start);
        again.or_else(|| (self.room_for_new() > 0).then_some(self.end))
    }

    /// Returns the part of the log that a fetch for `max_records` needs; `None` if it would get nothing.
    pub fn wanted(&self, max_records: i64) -> Option<Range<Offset>> {
        let from = self.next_offset()?;
        let new = self.end..Offset(self.end.0.saturating_add(self.room_for_new()));
        let (mut until, mut left, mut skipped) = (from, max_records, 0);
        for range in self.runs.available().map(|run| run.offsets.clone()).chain([new]) {
            // A response is one range of a file, so it also has the records between the acquired ones.
            skipped += range.start - until;
            if left <= 0 || range.is_empty() || skipped > i64::from(self.settings.record_locks_max) {
                break;
            }
            until = range.start + left.min(range.end - range.start);
            left -= until - range.start;
        }
        Some(from..until)
    }

    /// Returns whether a record at `offsets` has failed twice, or once if only one delivery is left.
    pub fn keeps_failing_in(&self, offsets: &Range<Offset>) -> bool {
        let mut again = self.runs.available().take_while(|run| run.offsets.start < offsets.end);
        again.any(|run| run.delivery_count >= (self.settings.delivery_count_limit - 1).clamp(1, 2))
    }

    /// Locks available records of `log` for `member`, and archives the offsets that it passes without finding a record
    /// for the group. `log` may have been read for an earlier state.
    pub fn acquire(
        &mut self,
        member: &Arc<str>,
        limits: AcquireLimits,
        log: LogExcerpt<impl Iterator<Item = LogBatch>>,
        now: Now,
    ) -> Acquired {
        // New records are taken in order, or `end` would pass some.
        if self.writes.is_failing() || log.offsets.start > self.end {
            return Acquired::default();
        }
        let (acquired, void) = self.select(limits, log, now);
        let ends =
            acquired.ranges.last().map(|range| range.offsets.end).into_iter().chain(void.last().map(|void| void.end));
        if let Some(end) = ends.max().filter(|end| *end > self.end) {
            self.runs.insert(Run::available(self.end..end, 0));
            self.end = end;
        }
        for run in void.into_iter().flat_map(|offsets| self.runs.take(offsets)).collect::<Vec<Run>>() {
            match run.state {
                RunState::Available | RunState::BackingOff { .. } => self.archive(&run),
                RunState::Acquired { .. } | RunState::GivenUp(_) => self.runs.insert(run),
            }
        }
        let until = now.monotonic.saturating_add(self.settings.lock_duration);
        for range in &acquired.ranges {
            let runs = self.runs.take(range.offsets.clone());
            let available = runs.iter().filter(|run| run.state == RunState::Available).map(Run::len).sum::<i64>();
            invariant!(
                available == range.offsets.end - range.offsets.start,
                "no record of {:?} is finished or held when it is delivered",
                range.offsets
            );
            for run in runs {
                self.runs.insert(Run {
                    state: RunState::Acquired { member: Arc::clone(member), until },
                    delivery_count: range.delivery_count,
                    first_delivery_len: if run.delivery_count == 0 { run.len() } else { run.first_delivery_len },
                    offsets: run.offsets,
                });
            }
        }
        self.totals.delivered += acquired.count;
        acquired
    }

    /// Returns the number of new records that may be delivered now. The limit counts unfinished records, so one that
    /// takes long doesn't hold up those far behind it.
    fn room_for_new(&self) -> i64 {
        match self.delay.until {
            Some(_) => 0,
            None => (i64::from(self.settings.record_locks_max) - self.runs.counts().total()).max(0),
        }
    }

    /// Returns the records of `log` that a fetch gets, and the offsets without records up to where it stops.
    fn select(
        &mut self,
        limits: AcquireLimits,
        log: LogExcerpt<impl Iterator<Item = LogBatch>>,
        now: Now,
    ) -> (Acquired, VoidRanges) {
        let mut selection = Selection::new(limits, self.settings.delivery_count_limit);
        let (mut void, mut passed, mut room) = (VoidRanges::new(), log.offsets.start, self.room_for_new());
        for (index, batch) in log.batches.enumerate().filter(|(_, batch)| !batch.is_void) {
            let offsets = batch.offsets.start.max(passed)..batch.offsets.end.max(passed);
            void.extend(Some(passed..offsets.start).filter(|skipped| !skipped.is_empty()));
            passed = offsets.end;
            if selection.is_full() || !self.offer_again(&mut selection, index, &offsets) {
                return (selection.chosen, void);
            }
            let new = offsets.start.max(self.end)..offsets.end;
            if new.is_empty() {
                continue;
            }
            let delay = self.settings.delivery_delay;
            if room <= 0 || self.delay.holds_back(new.start, batch.max_timestamp, log.read_end, delay, now) {
                return (selection.chosen, void);
            }
            let len = if limits.is_strict { room.min(new.end - new.start) } else { new.end - new.start };
            if !selection.offer(index, new.start..new.start + len, 0, len) || new.start + len < new.end {
                return (selection.chosen, void);
            }
            room -= len;
        }
        void.extend(Some(passed..log.offsets.end).filter(|skipped| !skipped.is_empty()));
        (selection.chosen, void)
    }

    /// Offers `selection` the available records at `offsets` that are not new. Returns whether it has taken all.
    fn offer_again(&self, selection: &mut Selection, batch: usize, offsets: &Range<Offset>) -> bool {
        self.runs.overlapping(offsets.clone()).filter(|run| run.state == RunState::Available).all(|run| {
            let part = run.offsets.start.max(offsets.start)..run.offsets.end.min(offsets.end);
            selection.offer(batch, part, run.delivery_count, run.first_delivery_len)
        })
    }
}

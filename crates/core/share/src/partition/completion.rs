//! Ends the deliveries of a share partition's records: by acknowledgements, with a share session, and by dead letters.

use std::ops::Range;
use std::time::Duration;

use coordinator::share_state::DeliveryState;
use record::Offset;

use super::runs::{GiveUpCause, Run, RunState};
use super::write_progress::StateVersion;
use super::{GivenUpRange, SharePartition};
use crate::acknowledgement::{AcknowledgeError, AcknowledgeType, Acknowledgements};

impl SharePartition {
    /// Applies all of a member's `acknowledgements` at `now`, on the monotonic clock. Those of finished records below
    /// the start offset are ignored. Returns the version that must be stored before the member learns of the success.
    ///
    /// # Errors
    /// One of the acknowledgements is refused, and none has taken effect.
    pub fn acknowledge(
        &mut self,
        member: &str,
        acknowledgements: Acknowledgements<'_, '_>,
        now: Duration,
    ) -> Result<StateVersion, AcknowledgeError> {
        let floor = self.start().max(self.log_start);
        self.check(member, acknowledgements, floor)?;
        self.check_removed(member, acknowledgements)?;
        let (start, mut only_renews) = (self.start(), true);
        acknowledgements.for_each_run(|offsets, kind| {
            only_renews &= kind == AcknowledgeType::Renew;
            if *offsets.end() >= start {
                for run in self.runs.take(start.max(*offsets.start())..*offsets.end() + 1) {
                    // Below the log start offset, the checks let records of others pass.
                    if run.is_held_by(member) { self.apply(run, kind, now) } else { self.runs.insert(run) }
                }
            }
        });
        // Also an ignored acknowledgement waits: the start offset that has passed its record may not be stored yet.
        Ok(if only_renews { StateVersion::default() } else { self.writes.latest() })
    }

    /// Releases all records that `member` holds, because its share session has ended at `now`, on the monotonic clock.
    pub fn release_all(&mut self, member: &str, now: Duration) {
        for run in self.runs.take_where(|run| run.is_held_by(member)) {
            self.totals.abandoned += run.len();
            self.fail_delivery(run, now);
        }
    }

    /// Returns whether a member holds a record.
    pub fn is_any_held(&self) -> bool {
        self.runs.counts().acquired > 0
    }

    /// Returns whether `member` holds a record at `offsets`.
    pub fn holds_any(&self, member: &str, offsets: Range<Offset>) -> bool {
        self.runs.overlapping(offsets).any(|run| run.is_held_by(member))
    }

    /// Returns whether records wait for their dead letters.
    pub fn has_given_up(&self) -> bool {
        self.runs.counts().given_up > 0
    }

    /// Returns the first records that wait for their dead letters, at most `records_max`.
    pub fn given_up(&self, records_max: i64) -> Vec<GivenUpRange> {
        let (mut ranges, mut left) = (Vec::new(), records_max);
        for run in self.runs.iter() {
            if let RunState::GivenUp(cause) = run.state
                && left > 0
            {
                let offsets = run.offsets.start..run.offsets.start + left.min(run.len());
                ranges.push(GivenUpRange { offsets, delivery_count: run.delivery_count, cause });
                left -= run.len();
            }
        }
        ranges
    }

    /// Archives records that [`SharePartition::given_up`] has returned, because their dead letters are written.
    pub fn dead_letters_written(&mut self, written: &[GivenUpRange]) {
        self.totals.dead_letters += written.iter().map(|range| range.offsets.end - range.offsets.start).sum::<i64>();
        self.archive_given_up(written);
    }

    /// Archives records that [`SharePartition::given_up`] has returned, and counts no dead letters for them.
    pub fn archive_given_up(&mut self, given_up: &[GivenUpRange]) {
        for range in given_up {
            // A record that is given up takes no other state, so all of these runs still are.
            self.runs.take(range.offsets.clone()).iter().for_each(|run| self.archive(run));
        }
    }

    /// Checks that `member` holds all acknowledged records from `floor` on, with the errors of Kafka's
    /// `SharePartition.acknowledge`.
    fn check(
        &self,
        member: &str,
        acknowledgements: Acknowledgements<'_, '_>,
        floor: Offset,
    ) -> Result<(), AcknowledgeError> {
        let mut checked = floor;
        for offsets in acknowledgements.offsets().filter(|offsets| *offsets.end() >= floor) {
            if *offsets.end() >= self.end && self.start() < self.end {
                return Err(AcknowledgeError::NeverAcquired);
            }
            let first = floor.max(*offsets.start());
            if *offsets.end() >= self.end || first < checked || !self.holds(member, first..*offsets.end() + 1) {
                return Err(AcknowledgeError::NotHeld);
            }
            checked = *offsets.end() + 1;
        }
        let is_refused = acknowledgements.renews() && !self.settings.allows_renewal && checked > floor;
        if is_refused { Err(AcknowledgeError::RenewalDisabled) } else { Ok(()) }
    }

    /// Refuses the rejection of records below the log start offset whose locks have ended. Its confirmation would
    /// promise dead letters that nobody writes.
    fn check_removed(&self, member: &str, acknowledgements: Acknowledgements<'_, '_>) -> Result<(), AcknowledgeError> {
        let mut is_held = true;
        if self.settings.dead_letters.is_some() {
            acknowledgements.for_each_run(|offsets, kind| {
                let removed = Offset(0).max(*offsets.start())..self.log_start.min(*offsets.end() + 1);
                is_held &= kind != AcknowledgeType::Reject || removed.is_empty() || self.holds(member, removed);
            });
        }
        if is_held { Ok(()) } else { Err(AcknowledgeError::NotHeld) }
    }

    fn holds(&self, member: &str, offsets: Range<Offset>) -> bool {
        let held = self.runs.overlapping(offsets.clone()).filter(|run| run.is_held_by(member));
        let len = |run: &Run| run.offsets.end.min(offsets.end) - run.offsets.start.max(offsets.start);
        held.map(len).sum::<i64>() == offsets.end - offsets.start
    }

    fn apply(&mut self, mut run: Run, kind: AcknowledgeType, now: Duration) {
        match kind {
            AcknowledgeType::Gap => self.archive(&run),
            AcknowledgeType::Accept => {
                self.totals.accepted += run.len();
                self.writes.note(&run.offsets, DeliveryState::Acknowledged, run.delivery_count);
            }
            AcknowledgeType::Release => {
                self.totals.released += run.len();
                self.fail_delivery(run, now);
            }
            AcknowledgeType::Reject => {
                self.totals.rejected += run.len();
                self.give_up(run, GiveUpCause::Rejected);
            }
            AcknowledgeType::Renew => {
                self.totals.renewed += run.len();
                if let RunState::Acquired { until, .. } = &mut run.state {
                    *until = now.saturating_add(self.settings.lock_duration);
                }
                self.runs.insert(run);
            }
        }
    }
}

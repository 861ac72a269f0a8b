//! The leader removes objects, `file.delete.delay.ms` after the manifest has ceased to list them (KAFKA-15352).

use std::time::Duration;

use record::Offset;
use store::StoreError;
use tier::TierError;

use super::{Round, Step};

const RECONCILE_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

impl Round<'_> {
    /// Plans the next sweep. Returns the offset below which objects go, if that or a comparison of all is due.
    pub(super) fn due_sweep(&self) -> Option<Offset> {
        let (now, start) = (self.monotonic(), self.tiered.records().manifest.first_needed());
        let mut work = self.tiered.work();
        if !self.leads || work.owned_in != Some(self.epoch) {
            work.planned_sweep = None;
            return None;
        }
        if start > work.swept_below {
            let (_, at) = work.planned_sweep.get_or_insert((start, Duration::MAX));
            *at = now.saturating_add(self.partition.file_delete_delay()).min(*at);
        }
        let due = work.planned_sweep.filter(|(_, at)| now >= *at).map(|(start, _)| start);
        due.or((now >= work.reconcile_at).then_some(work.swept_below))
    }

    /// Removes expired objects if `error` says that the store is full.
    /// The stored manifest still lists these objects, because a full store refuses the updated manifest.
    pub(super) fn make_room_after(&self, error: &TierError) -> Step {
        if !matches!(error, TierError::Store { error: StoreError::Full(_), .. }) || !self.leads || !self.may_remove()? {
            return Ok(());
        }
        self.tiered.write_note(self.partition.reader(), Offset(0))?;
        let next = self.updated(&self.stored.manifest);
        self.objects.discard_below(&next, next.first_needed())
    }

    fn may_remove(&self) -> Result<bool, TierError> {
        self.check_claim()?;
        Ok(self.tiering.has_current_metadata() && !self.objects.is_held(&|holder| self.tiering.is_gone(holder))?)
    }

    pub(super) fn sweep(&self, start: Offset) -> Step {
        if !self.may_remove()? {
            return Ok(());
        }
        let (manifest, now) = (&self.stored.manifest, self.monotonic());
        let start = start.min(manifest.first_needed());
        self.objects.discard_below(manifest, start)?;
        self.tiered.work().swept_below = start;
        self.tiered.work().planned_sweep.take_if(|(_, at)| now >= *at);
        let is_due = now >= self.tiered.work().reconcile_at;
        if is_due {
            let differences = self.objects.reconcile(manifest, start)?;
            if let Some(segment) = differences.incomplete {
                // The comparison stays due, so that the finding lasts.
                return self.verify(manifest, &segment).and(Err(TierError::Interrupted));
            }
            let mut work = self.tiered.work();
            (work.reconcile_at, work.unlisted_end) = (now + RECONCILE_INTERVAL, differences.unlisted_end);
        }
        Ok(())
    }
}

//! The leader removes objects, `file.delete.delay.ms` after the manifest has ceased to list them (KAFKA-15352).

use std::time::Duration;

use record::Offset;
use tier::TierError;

use super::{Round, Step};

const RECONCILE_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

impl Round<'_> {
    /// Plans the next sweep. Returns the offset below which objects go, once the delay has passed.
    pub(super) fn due_sweep(&self) -> Option<Offset> {
        let (now, start) = (self.monotonic(), self.tiered.records().manifest.first_needed());
        let mut work = self.tiered.work();
        if !self.leads || work.owned_in != Some(self.epoch) {
            work.planned_sweep = None;
        } else if start > work.swept_below || now >= work.reconcile_at {
            let (_, at) = work.planned_sweep.get_or_insert((start, Duration::MAX));
            *at = now.saturating_add(self.partition.file_delete_delay()).min(*at);
        }
        work.planned_sweep.filter(|(_, at)| now >= *at).map(|(start, _)| start)
    }

    pub(super) fn sweep(&self, start: Offset) -> Step {
        if !self.tiering.has_current_metadata() || self.objects.is_held(&|holder| self.tiering.is_gone(holder))? {
            return Ok(());
        }
        let (manifest, now) = (&self.stored.manifest, self.monotonic());
        let start = start.min(manifest.first_needed());
        self.objects.discard_below(manifest, start)?;
        self.tiered.work().swept_below = start;
        let is_due = now >= self.tiered.work().reconcile_at;
        if is_due {
            let differences = self.objects.reconcile(manifest, start)?;
            if let Some(segment) = differences.incomplete {
                // The sweep stays due, so that the finding lasts. Its start must still follow the retention.
                self.tiered.work().planned_sweep = Some((manifest.first_needed(), now));
                return self.verify(manifest, &segment).and(Err(TierError::Interrupted));
            }
            let mut work = self.tiered.work();
            (work.reconcile_at, work.unlisted_end) = (now + RECONCILE_INTERVAL, differences.unlisted_end);
        }
        self.tiered.work().planned_sweep = None;
        Ok(())
    }
}

//! Carries out an operator's order to give up the records that no replica has.
//!
//! One replica is salvaged, and is intact from then on. The others lack the same offsets, so they are repaired from it
//! by the first two rules, and no log changes in any other way under a follower.

use std::ops::Range;
use std::sync::Arc;

use record::Offset;
use replica::{RepairObstacle, lost_in_both};
use storage::{DamagedSegment, RepairError, SalvagePlan};

use super::other_replicas::{DamageReport, OtherReplicas};
use super::{FailedRepairs, RepairFailure};
use crate::maintenance::scrubber::{Scrubber, listed};
use crate::partition::{Partition, SalvageOrder, SalvageOutcome};

impl From<RepairError> for SalvageOutcome {
    fn from(error: RepairError) -> SalvageOutcome {
        match error {
            RepairError::Interrupted
            | RepairError::Unanswered(_)
            | RepairError::Lacking(_)
            | RepairError::MoreDamage { .. } => SalvageOutcome::Busy(error.to_string()),
            RepairError::StorageFull | RepairError::Undecided(_) | RepairError::NoRoom(_) | RepairError::Io(_) => {
                SalvageOutcome::Refused(error.to_string())
            }
        }
    }
}

impl Scrubber {
    /// Carries out the orders that wait, without a limit on the rate.
    pub(in crate::maintenance::scrubber) fn salvage_as_ordered(&self, failures: &mut FailedRepairs) {
        for partition in self.all_partitions() {
            let Some(job) = partition.take_salvage() else { continue };
            let salvaged = self.at_full_rate(|| self.salvage(&partition, &job.order, failures));
            let _ = job.outcome.send(salvaged.map_or_else(|other| other, SalvageOutcome::Salvaged));
        }
    }

    fn salvage(
        &self,
        partition: &Arc<Partition>,
        order: &SalvageOrder,
        failures: &mut FailedRepairs,
    ) -> Result<SalvagePlan, SalvageOutcome> {
        if partition.dir().failed() {
            return Err(refused("its log directory has failed"));
        }
        let damaged = self.unrepairable_segments(partition, failures)?;
        if partition.mirror_phase().is_some() {
            return Err(refused(
                "a mirror gives up nothing, because it would seem complete; delete it to copy it anew",
            ));
        }
        if !partition.cleaning().claim_for_repair() {
            return Err(RepairError::Interrupted.into());
        }
        let salvaged = self.salvage_claimed(partition, &damaged, order);
        partition.cleaning().release();
        salvaged
    }

    /// Tries the other two rules on all known damage. Returns the segments that are left for lack of an intact replica.
    fn unrepairable_segments(
        &self,
        partition: &Arc<Partition>,
        failures: &mut FailedRepairs,
    ) -> Result<Vec<DamagedSegment>, SalvageOutcome> {
        let mut left = Vec::new();
        // With `ottla.scrub.interval.ms=0`, nothing else checks them.
        for segment in partition.reader().suspects() {
            self.check_suspect(partition, segment, failures);
        }
        for base_offset in partition.seal_damaged() {
            let scrub = partition.scrub().ok_or(RepairError::Interrupted)?;
            let checked = scrub.check(base_offset, &|bytes| self.pace(bytes, &self.repairs));
            let Some(damaged) = checked.map_err(RepairError::from)? else { continue };
            match self.repair(partition, &damaged, failures) {
                Ok(()) => {}
                Err(RepairFailure::Waits(RepairObstacle::NoIntactReplica)) => left.push(damaged),
                // The patch may need a segment in front of it that only the salvage mends.
                Err(RepairFailure::Failed(RepairError::MoreDamage { .. })) if !left.is_empty() => left.push(damaged),
                Err(RepairFailure::Failed(error)) => return Err(error.into()),
                Err(reason) => return Err(SalvageOutcome::Copying(reason.to_string())),
            }
        }
        match left.is_empty() {
            true if partition.reader().damaged_segments() > 0 => Err(RepairError::Interrupted.into()),
            true => Err(SalvageOutcome::Intact),
            false => Ok(left),
        }
    }

    fn salvage_claimed(
        &self,
        partition: &Partition,
        damaged: &[DamagedSegment],
        SalvageOrder { accepted, chosen }: &SalvageOrder,
    ) -> Result<SalvagePlan, SalvageOutcome> {
        let (scrub, others) = self.prepare(partition)?;
        if !others.assignment().isr.contains(&self.broker) {
            return Err(refused("its replica is out of sync"));
        }
        let mut is_compacted = partition.cleanup().compacts;
        for segment in damaged {
            is_compacted |= !scrub.is_patchable(segment).map_err(RepairError::from)?;
        }
        let holes = Vec::from_iter(damaged.iter().flat_map(DamagedSegment::lost_offsets));
        let lost = lost_everywhere(partition, &others, holes, is_compacted)?;
        let plan =
            self.with_options(partition, &others, |options| scrub.plan_salvage(damaged, lost, chosen, options))?;
        let Some(accepted) = accepted else { return Ok(plan) };
        if *accepted != plan.lost {
            return Err(refused("the lost offsets have changed since they were shown"));
        }
        let kept = self.with_options(partition, &others, |options| scrub.salvage(damaged, &plan, options))?;
        kept.iter().for_each(|kept| self.note_rewritten(partition, kept));
        tracing::error!(
            log = partition.reader().log_name(),
            offsets = listed(plan.lost.iter().cloned()),
            "damaged records were given up, as an operator has ordered"
        );
        Ok(plan)
    }
}

/// Returns the parts of this replica's `holes` that a salvage gives up: in a compacted log all of them, and otherwise
/// those that neither another replica nor tiered storage has.
fn lost_everywhere(
    partition: &Partition,
    others: &OtherReplicas<'_>,
    mut holes: Vec<Range<Offset>>,
    is_compacted: bool,
) -> Result<Vec<Range<Offset>>, SalvageOutcome> {
    for id in others.brokers() {
        let (is_damaged, lacking) = match others.damage_of(id) {
            // A replica that is being removed counts only as long as it works.
            DamageReport::Away if others.assignment().removing_replicas().contains(&id) => continue,
            DamageReport::Away => {
                return Err(refused(&format!("node {id} may have the records; start it, or remove its replica")));
            }
            DamageReport::Unsupported => {
                return Err(refused(&format!(
                    "node {id} runs Apache Kafka; replace it with Ottla, or remove its replica"
                )));
            }
            DamageReport::Known { awaits_check: true, .. } => {
                return Err(SalvageOutcome::Busy(format!("node {id} is still checking its replica")));
            }
            DamageReport::Known { is_damaged, lacking, .. } => (is_damaged, lacking),
        };
        let both = lost_in_both(&holes, &lacking);
        if !is_compacted {
            holes = both;
        } else if !is_damaged && both.is_empty() {
            return Err(refused(&format!("node {id} has the records, and is not in sync yet")));
        }
    }
    let uploaded_end = partition.tiered().map_or(Offset(0), |tiered| tiered.records().manifest.end);
    Ok(lost_in_both(&holes, std::slice::from_ref(&(uploaded_end..Offset(i64::MAX)))))
}

fn refused(reason: &str) -> SalvageOutcome {
    SalvageOutcome::Refused(reason.to_owned())
}

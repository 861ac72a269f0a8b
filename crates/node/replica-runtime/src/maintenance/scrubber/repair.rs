//! Repairs damaged replicas by three rules: patch, copy, salvage (ADR 49).
//!
//! [`replica::repair_step`] decides between the first two, and only an operator's order leads to a `salvage`.
//! `other_replicas` asks the other brokers along a `route`, and `uploaded_records` asks tiered storage.
//! `failed_repairs` decides on the next attempt. `expired_holes` need no repair.

mod expired_holes;
mod failed_repairs;
mod other_replicas;
mod route;
mod salvage;
mod uploaded_records;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use record::Offset;
use replica::{Assignment, Health, RepairObstacle, RepairStep, ReplicaRoles, repair_step};
use storage::{DamagedSegment, LogScrub, RepairError, RepairOptions};

use super::Scrubber;
use crate::partition::Partition;
pub(super) use failed_repairs::{FailedRepairs, RepairFailure, SegmentKey, key};
use other_replicas::OtherReplicas;
pub use route::{RepairRoute, SimulatedExchange};

impl Scrubber {
    /// Tries again to repair the segments that are known to be damaged, as far as that is due.
    pub(super) fn repair_known(&self, failures: &mut FailedRepairs, interval: Duration) {
        let mut known = Vec::new();
        for partition in self.partitions().into_iter().filter(|partition| partition.reader().damaged_segments() > 0) {
            let damaged = partition.seal_damaged();
            known.extend(damaged.into_iter().map(|base_offset| (key(&partition, base_offset), Arc::clone(&partition))));
        }
        failures.keep_only(|key| known.iter().any(|(known, _)| known == key));
        for (key @ (.., base_offset), partition) in known {
            let Some(assignment) = self.assignment(&partition).filter(|_| !partition.follower_status().is_leaving())
            else {
                continue;
            };
            if !failures.is_due(&key, assignment.partition_epoch, self.clock.monotonic(), interval) {
                continue;
            }
            // The damage may have grown since the last check.
            let Some(scrub) = partition.scrub() else { continue };
            match scrub.check(base_offset, &|bytes| self.pace(bytes, &self.repairs)) {
                Ok(damaged) => damaged.into_iter().for_each(|damaged| _ = self.repair(&partition, &damaged, failures)),
                Err(error) => self.note_failure(&partition, key, &RepairError::from(error).into(), failures),
            }
        }
    }

    /// Repairs a segment that a check has just found, and logs the result unless it is that of the last attempt.
    pub(super) fn repair(
        &self,
        partition: &Arc<Partition>,
        damaged: &DamagedSegment,
        failures: &mut FailedRepairs,
    ) -> Result<(), RepairFailure> {
        // A compaction of the same log would write files of the same names.
        if !partition.cleaning().claim_for_repair() {
            return Err(RepairError::Interrupted.into());
        }
        let mut repaired = self.take_steps(partition, damaged);
        if matches!(repaired, Err(RepairFailure::Waits(RepairObstacle::NoIntactReplica)))
            && self.expire_hole(partition, damaged)
        {
            repaired = self.repair_rest(partition, damaged.base_offset());
        }
        partition.cleaning().release();
        let key = key(partition, damaged.base_offset());
        match &repaired {
            Ok(()) => failures.forget(&key),
            Err(failure) => self.note_failure(partition, key, failure, failures),
        }
        repaired
    }

    /// Repairs what is left of the segment at `base_offset` after the log start offset has risen.
    fn repair_rest(&self, partition: &Arc<Partition>, base_offset: Offset) -> Result<(), RepairFailure> {
        let scrub = partition.scrub().ok_or(RepairError::Interrupted)?;
        match scrub.check(base_offset, &|bytes| self.pace(bytes, &self.repairs)).map_err(RepairError::from)? {
            Some(damaged) => self.take_steps(partition, &damaged),
            None => Ok(()),
        }
    }

    fn take_steps(&self, partition: &Arc<Partition>, damaged: &DamagedSegment) -> Result<(), RepairFailure> {
        let (scrub, others) = self.prepare(partition)?;
        let assignment = others.assignment();
        let roles = ReplicaRoles {
            own: self.broker,
            leader: assignment.leader,
            isr: &assignment.isr,
            min_in_sync: partition.min_in_sync(assignment.replicas.len()),
        };
        let is_patchable = scrub.is_patchable(damaged).map_err(RepairError::from)?;
        let mut health = if is_patchable { Health::Patchable } else { Health::Damaged };
        loop {
            match repair_step(health, roles, || others.health_after_reading(damaged)) {
                RepairStep::Patch => match self.with_options(partition, &others, |it| scrub.patch(damaged, it)) {
                    Err(RepairError::Lacking(reason)) => {
                        tracing::debug!(log = partition.reader().log_name(), reason, "a segment can't be patched");
                        health = Health::Damaged;
                    }
                    patched => return Ok(patched.map(|kept| self.note_rewritten(partition, &kept))?),
                },
                RepairStep::Copy => {
                    partition.withdraw_from_isr();
                    self.dirs.withdrawals.notify_one();
                    return Err(RepairFailure::Copying);
                }
                RepairStep::Wait(obstacle) => return Err(obstacle.into()),
            }
        }
    }

    fn prepare<'a>(&'a self, partition: &'a Partition) -> Result<(LogScrub, OtherReplicas<'a>), RepairError> {
        let (scrub, assignment) = partition.scrub().zip(self.assignment(partition)).ok_or(RepairError::Interrupted)?;
        Ok((scrub, OtherReplicas::new(self, partition, assignment)?))
    }

    /// Calls `work` with the options of a repair from `others`.
    fn with_options<T>(
        &self,
        partition: &Partition,
        others: &OtherReplicas<'_>,
        work: impl FnOnce(&RepairOptions<'_>) -> T,
    ) -> T {
        work(&RepairOptions {
            sources: &others.sources(),
            pace: &|bytes| self.pace(bytes, &self.repairs),
            rebuild_transactions: &|rebuild| partition.rebuild_transactions(rebuild),
        })
    }

    /// Notes that a segment has been written again, whose damaged file is at the path `kept`.
    fn note_rewritten(&self, partition: &Partition, kept: &Path) {
        if let Err(error) = partition.restore_first_epochs() {
            tracing::warn!(log = partition.reader().log_name(), %error,
                "the leader epochs of repaired records could not be restored");
        }
        partition.cleaning().note_repaired();
        partition.wake_fetches();
        self.metrics.repaired_segments.fetch_add(1, Relaxed);
        let (log, kept) = (partition.reader().log_name(), kept.display());
        tracing::warn!(log, %kept, "a damaged segment was repaired; the damaged file is kept");
    }

    fn note_failure(
        &self,
        partition: &Partition,
        key: SegmentKey,
        failure: &RepairFailure,
        failures: &mut FailedRepairs,
    ) {
        let epoch = self.assignment(partition).map_or(-1, |assignment| assignment.partition_epoch);
        if !failures.note(key, failure, epoch, self.clock.monotonic()) {
            return;
        }
        let (log, base_offset) = (partition.reader().log_name(), key.2.0);
        match failure {
            RepairFailure::Failed(RepairError::Interrupted) | RepairFailure::Copying => {}
            RepairFailure::Waits(RepairObstacle::NoIntactReplica) => tracing::error!(
                log,
                base_offset,
                "a damaged segment can't be repaired, because no intact replica is in sync; consumers get \
                 CORRUPT_MESSAGE at the damage until one returns, or `ottla topic salvage` gives the records up"
            ),
            reason => tracing::error!(log, base_offset, %reason,
                "a damaged segment can't be repaired yet; the broker tries again"),
        }
    }

    /// Checks that the leader is intact, before a replica that has left the ISR empties its log. Until then the leader
    /// can patch its own damage from that log.
    fn verify_source(&self, partition: &Partition, assignment: &metadata::Partition) -> std::io::Result<()> {
        let Some(leader) = assignment.leader.filter(|_| !assignment.isr.contains(&self.broker)) else { return Ok(()) };
        self.at_full_rate(|| OtherReplicas::new(self, partition, assignment.clone())?.verify_log_of(leader))
    }

    /// Has the replicas copy their logs that have withdrawn, and that the controller has taken out of the ISR.
    pub(super) fn copy_withdrawn(&self) {
        for partition in self.partitions().iter().filter(|partition| partition.follower_status().is_leaving()) {
            let Some(assignment) = self.assignment(partition) else { continue };
            let log = partition.reader().log_name();
            if let Err(reason) = self.verify_source(partition, &assignment) {
                tracing::debug!(log, %reason, "a damaged replica keeps its log until its leader is intact");
                continue;
            }
            match partition.recopy_if_withdrawn(Assignment { own: self.broker, partition: &assignment }) {
                Ok(None) => {}
                Ok(Some(files)) => {
                    let due = self.clock.monotonic() + partition.file_delete_delay();
                    files.into_iter().for_each(|path| self.trash.add(path, due));
                    partition.cleaning().note_repaired();
                    self.metrics.followers.recopied();
                    tracing::warn!(log, "a damaged replica has left the ISR, and is copied from its leader again");
                }
                Err(error) => tracing::warn!(log, %error, "a damaged replica can't begin its copy yet"),
            }
        }
    }
}

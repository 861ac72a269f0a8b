//! Appends a batch only if the log is as its writer has read it. The schema registry decides on the content of a topic
//! to which other clients may write, too.

use std::sync::Arc;

use record::{Offset, ProducedBatch, Timestamp};
use replica::Leadership;
use storage::AppendOutcomes;

use super::Partition;
use super::ack_point::AckCondition;
use super::errors::PartitionAppendError;
use super::leadership::LeadershipTenure;

impl Partition {
    /// Appends `batch`, which has no producer id, if the log ends at `log_end` and this node has led the partition
    /// without a break since `tenure`. Returns the state in which the batch is on all replicas in sync and on this
    /// node's disk, whatever `flush.messages` says. Returns `None`, and appends nothing, if the log has another end.
    /// The call blocks its thread while it writes to the log.
    ///
    /// # Errors
    /// The tenure has ended, or the log did not take the batch.
    pub fn append_at(
        self: &Arc<Self>,
        batch: ProducedBatch<'_>,
        tenure: LeadershipTenure,
        log_end: Offset,
        now: Timestamp,
    ) -> Result<Option<AckCondition>, PartitionAppendError> {
        let (batches, mut outcomes) = ([batch], AppendOutcomes::new());
        let written = self.log.with(|log| {
            // Checked under the lock of the log, which each other append and each change of the leadership hold too.
            let Leadership { epoch, is_here } = self.role.leadership();
            if !is_here || self.role.tenure() != tenure {
                return Err(PartitionAppendError::NotLeader);
            }
            self.check_writable()?;
            self.skip_to_floor(log, self.leader_epoch())?;
            if self.reader.end().offset != log_end {
                return Ok(None);
            }
            let appended = log.append(&batches, epoch, now, &mut outcomes);
            self.traffic.appended(&batches, outcomes.iter().map(storage::AppendOutcome::is_appended));
            Ok(Some((appended, self.reader.end().offset)))
        })??;
        let Some((appended, end)) = written else { return Ok(None) };
        self.log_has_grown();
        appended?;
        self.request_flush();
        Ok(Some(AckCondition { durable: end, committed: self.replication.get().map(|_| end), tenure }))
    }
}

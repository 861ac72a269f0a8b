//! Fills a partition from a backup: the leader appends batches at their own offsets, and followers copy them as usual.
//!
//! Only a topic with the config `ottla.unfinished.restore` takes such batches. It serves no producers or consumers, so
//! nothing else takes offsets in its logs, and nobody mistakes a part of its records for all.

use std::sync::Arc;

use record::{
    Batch, BatchHeader, LeaderEpoch, Offset, ProducerId, ReplicatedBatchError, ReplicatedBatches, STAMP_LEN, Timestamp,
};
use replica::Leadership;
use storage::AppendAsFollowerError;

use super::Partition;
use super::ack_point::AckCondition;
use super::errors::PartitionAppendError;

/// Batches from a backup for one partition.
pub struct RestoredBatches {
    /// The offset at which the log must end. Otherwise nothing is appended.
    pub log_end: Offset,
    /// Whole batches without a producer id, in ascending order.
    pub bytes: Vec<u8>,
    /// `true` if the whole log must be on this node's disk before the acknowledgement.
    pub flush: bool,
}

/// The reason why a partition took no batches from a backup or a link.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The topic lacks the config that marks an unfinished restore.
    #[error("the topic is not being restored")]
    NotBeingRestored,
    /// The promotion or failover of the mirror has begun.
    #[error("the topic takes no more records from its link")]
    NotMirroring,
    /// The batches are damaged or in the wrong order.
    #[error(transparent)]
    Invalid(#[from] ReplicatedBatchError),
    /// The bytes end within a batch.
    #[error("the last batch is incomplete")]
    Incomplete,
    /// The batch at this offset could collide with a producer or a transaction of this cluster, or nobody can read it.
    #[error("the batch at offset {0} has a producer id, belongs to a transaction, or has an unknown codec")]
    Unfit(Offset),
    /// The first batch begins at this offset, which the log has already.
    #[error("the batch at offset {0} begins below the end of the log")]
    BelowEnd(Offset),
    /// The partition takes no writes, for the reason in the error.
    #[error(transparent)]
    Partition(#[from] PartitionAppendError),
}

impl Partition {
    /// Appends `batches` at their own offsets, in the present leader epoch. Returns the end of the log, and the state
    /// that the partition must reach before a client may learn of that end. Blocks.
    ///
    /// # Errors
    /// The log is unchanged, except after an error of the disk.
    pub fn append_restored(
        self: &Arc<Self>,
        batches: RestoredBatches,
        now: Timestamp,
    ) -> Result<(Offset, AckCondition), RestoreError> {
        let RestoredBatches { log_end, mut bytes, flush } = batches;
        let check = || self.is_being_restored().then_some(()).ok_or(RestoreError::NotBeingRestored);
        let (end, mut point) = self.append_at_own_offsets(log_end, &mut bytes, now, &check)?;
        if flush {
            point.durable = end;
            self.request_flush();
        }
        Ok((end, point))
    }

    /// Returns whether the topic is being restored from a backup, and so serves no producers or consumers.
    pub fn is_being_restored(&self) -> bool {
        self.settings.is_being_restored()
    }

    /// Appends the batches in `bytes` if the log ends at `log_end`, and if `check` passes under the lock of the log.
    pub(super) fn append_at_own_offsets(
        self: &Arc<Self>,
        log_end: Offset,
        bytes: &mut [u8],
        now: Timestamp,
        check: &dyn Fn() -> Result<(), RestoreError>,
    ) -> Result<(Offset, AckCondition), RestoreError> {
        let epoch = self.leader_epoch();
        // Before the lock of the log is taken, because the check computes all checksums.
        stamp_all(bytes, epoch)?;
        let batches = ReplicatedBatches::check(bytes)?;
        let (appended, end, tenure) = self.log.with(|log| {
            if self.role.leadership() != (Leadership { epoch, is_here: true }) {
                return Err(PartitionAppendError::NotLeader.into());
            }
            check()?;
            let appended = match batches.first() {
                _ if self.reader.end().offset != log_end => Ok(()),
                Some(first) if first.base_offset < log_end => return Err(RestoreError::BelowEnd(first.base_offset)),
                _ => log.append_as_follower(&batches, now),
            };
            Ok((appended, self.reader.end().offset, self.role.tenure()))
        })??;
        // Before the error is returned: some batches may have been written.
        self.log_has_grown();
        appended.map_err(append_error)?;
        Ok((end, self.ack_point_in(tenure)))
    }
}

/// Gives each batch in `bytes` the leader epoch `epoch`, and refuses batches that don't belong in a restored log.
pub(super) fn stamp_all(mut bytes: &mut [u8], epoch: LeaderEpoch) -> Result<(), RestoreError> {
    while !bytes.is_empty() {
        let header = *Batch::parse(bytes).map_err(|_| RestoreError::Incomplete)?.header();
        let BatchHeader { base_offset, attributes, producer_id, .. } = header;
        let is_plain = producer_id == ProducerId::NONE && !attributes.is_transactional();
        let is_placeholder = || bytes[STAMP_LEN..].starts_with(&record::placeholder_marker(base_offset)[STAMP_LEN..]);
        if !is_plain || attributes.compression().is_err() || attributes.is_control() && !is_placeholder() {
            return Err(RestoreError::Unfit(base_offset));
        }
        bytes[..STAMP_LEN].copy_from_slice(&record::stamp(&header, base_offset, epoch));
        bytes = &mut bytes[header.total_len()..];
    }
    Ok(())
}

fn append_error(error: AppendAsFollowerError) -> RestoreError {
    match error {
        AppendAsFollowerError::BelowEnd { base_offset, .. } => RestoreError::BelowEnd(base_offset),
        AppendAsFollowerError::OldEpoch { .. } => PartitionAppendError::NotLeader.into(),
        AppendAsFollowerError::Append(error) => PartitionAppendError::Log(error).into(),
    }
}

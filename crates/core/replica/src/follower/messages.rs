//! The fetch of a follower, and the parts of its leader's response.

use record::{LeaderEpoch, Offset, ReplicatedBatchError, ReplicatedBatches};

use crate::divergence::EpochEnd;

/// The position from which a follower fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FetchPosition {
    /// The leader epoch that the follower knows.
    pub epoch: LeaderEpoch,
    /// The end of the follower's log. A fetch from there acknowledges all records before.
    pub end: Offset,
    /// The leader epoch of the last record in the follower's log; -1 if there is none. It shows the leader whether the
    /// logs diverge.
    pub last_epoch: LeaderEpoch,
    /// The first offset of the follower's log.
    pub log_start: Offset,
    /// `true` if the leader must verify its batches from `end` on, because the follower has refused them.
    pub needs_verification: bool,
}

/// The offsets of a leader's log that its followers take over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LeaderOffsets {
    /// The offset below which all records are committed.
    pub high_watermark: Offset,
    /// The first offset of the leader's log. The records before are deleted.
    pub log_start: Offset,
}

/// A leader's response with whole and intact batches, perhaps none.
pub struct FetchedRecords<'a> {
    pub batches: ReplicatedBatches<'a>,
    pub leader: LeaderOffsets,
}

/// The reason why a follower doesn't apply a response of its leader.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ResponseError {
    /// The leader or its epoch has changed since the fetch.
    #[error("the leader epoch has changed since the fetch")]
    OtherEpoch,
    /// The follower's log has changed since the fetch, so the response doesn't continue it.
    #[error("the log has changed since the fetch from offset {fetched}, and now ends at {end}")]
    OtherEnd {
        /// The offset of the fetch.
        fetched: Offset,
        /// The present end of the log.
        end: Offset,
    },
    /// The leader has records of a later leader epoch, which the follower doesn't know yet.
    #[error("the leader has records of epoch {0}, which this node doesn't know yet")]
    LaterEpoch(LeaderEpoch),
    /// The leader's records are damaged or in the wrong order.
    #[error(transparent)]
    Invalid(#[from] ReplicatedBatchError),
    /// The leader's response has bytes, but no whole batch.
    #[error("the leader sent only a part of the batch at offset {0}")]
    PartialBatch(Offset),
    /// The leader claims that the logs diverge, but names no difference.
    #[error(
        "the leader names epoch {} and offset {} as the place where the logs diverge, but they agree up to there",
        .0.epoch,
        .0.end
    )]
    NoDivergence(EpochEnd),
}

impl<'a> FetchedRecords<'a> {
    /// Checks `records`, the response to a fetch from `fetched`. Computes all checksums, so call this before the log is
    /// locked.
    ///
    /// # Errors
    /// The follower must not append the records.
    pub fn check(
        fetched: &FetchPosition,
        records: &'a [u8],
        leader: LeaderOffsets,
    ) -> Result<FetchedRecords<'a>, ResponseError> {
        let batches = ReplicatedBatches::check(records)?;
        match batches.last() {
            // The follower must learn of that epoch from the metadata first, or its log would be ahead of them.
            Some(last) if last.partition_leader_epoch > fetched.epoch => {
                Err(ResponseError::LaterEpoch(last.partition_leader_epoch))
            }
            // Every response holds the first batch as a whole, or nothing.
            None if !records.is_empty() => Err(ResponseError::PartialBatch(fetched.end)),
            _ => Ok(FetchedRecords { batches, leader }),
        }
    }

    /// Returns whether one of the batches stands in the place of records that a salvage has given up.
    pub(super) fn has_salvage_marker(&self) -> bool {
        self.batches.iter().any(|batch| record::given_up_offsets(&batch).is_some())
    }
}

impl ResponseError {
    /// Returns whether damage in the leader's log may have caused this error.
    pub fn may_be_leader_damage(&self) -> bool {
        matches!(self, ResponseError::Invalid(_) | ResponseError::PartialBatch(_) | ResponseError::LaterEpoch(_))
    }
}

//! Decides what follows from a leader's response for one partition, and from the attempt to apply it.

use record::{LeaderEpoch, Offset};
use replica::{EpochEnd, LeaderOffsets, ResponseError};
use wire::ErrorCode;
use wire::messages::fetch::PartitionData;

use super::backoff::FetchFailureSource;
use crate::partition::FollowerAppendError;

/// A leader's response to the fetch of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderResponse<'a> {
    /// The next records, perhaps none, and the offsets of the leader's log.
    Records(&'a [u8], LeaderOffsets),
    /// The leader epoch after which the follower's log differs from that of the leader (KIP-595).
    Diverging(EpochEnd),
    /// The follower's log ends outside of the leader's log, or its last leader epoch is unknown to the leader.
    OutOfRange,
    /// Only tiered storage has the next records. The leader has those from this offset on (KIP-405).
    MovedToStore(Offset),
    /// Another error, without records.
    Refused(ErrorCode),
}

/// The result of applying a leader's response to one partition, which decides on the next fetch.
#[derive(Debug, PartialEq, Eq)]
pub enum FetchOutcome {
    /// The partition continues. The next fetch names it if the end of its log has changed.
    Continue,
    /// The partition continues at the position that the leader knows, because the response had only a high watermark.
    SamePosition,
    /// The follower must learn where the leader's log begins and ends.
    OutOfRange,
    /// The node no longer copies the partition from this leader.
    Gone,
    /// The partition pauses for this reason, while others continue.
    Failed(FetchFailureSource, String),
}

impl<'a> LeaderResponse<'a> {
    /// Returns the content of `data`, one partition's part of a Fetch response.
    pub fn of(data: &PartitionData<'a>) -> LeaderResponse<'a> {
        match data.error_code {
            ErrorCode::NONE => {}
            ErrorCode::OFFSET_OUT_OF_RANGE => return LeaderResponse::OutOfRange,
            ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE => {
                return LeaderResponse::MovedToStore(Offset(data.log_start_offset));
            }
            code => return LeaderResponse::Refused(code),
        }
        let (epoch, end) = (data.diverging_epoch.epoch, data.diverging_epoch.end_offset);
        if epoch >= 0 && end >= 0 {
            return LeaderResponse::Diverging(EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) });
        }
        let records = data.records.and_then(|records| records.bytes()).unwrap_or_default();
        let (high_watermark, log_start) = (Offset(data.high_watermark), Offset(data.log_start_offset));
        LeaderResponse::Records(records, LeaderOffsets { high_watermark, log_start })
    }
}

impl FetchOutcome {
    /// Returns the outcome after the leader has refused a fetch with `code`. Directly after an election that is normal,
    /// because the leader and this node don't read the newest metadata at the same time.
    pub fn refused(code: ErrorCode) -> FetchOutcome {
        FetchOutcome::Failed(FetchFailureSource::Leader, format!("the leader responds {code}"))
    }

    /// Returns the outcome after a response could not be applied to the log.
    pub fn after(error: &FollowerAppendError) -> FetchOutcome {
        let cause = match error {
            // If the partition has another leader now, its fetches are another task's work.
            FollowerAppendError::Response(ResponseError::OtherEpoch) | FollowerAppendError::Unavailable(_) => {
                return FetchOutcome::Gone;
            }
            // Only the position of the next fetch changes.
            FollowerAppendError::Response(ResponseError::OtherEnd { .. }) => return FetchOutcome::Continue,
            FollowerAppendError::Response(ResponseError::LaterEpoch(_)) => FetchFailureSource::Leader,
            FollowerAppendError::Response(
                ResponseError::Invalid(_) | ResponseError::PartialBatch(_) | ResponseError::NoDivergence(_),
            )
            | FollowerAppendError::Misplaced(_) => FetchFailureSource::Response,
            FollowerAppendError::Log(_) => FetchFailureSource::Log,
        };
        FetchOutcome::Failed(cause, error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use storage::AppendError;
    use wire::Records;
    use wire::messages::fetch::{EpochEndOffset, SnapshotId};
    use wire::messages::produce::LeaderIdAndEpoch;

    use super::*;
    use crate::partition::PartitionAppendError;

    fn data(error_code: ErrorCode, (epoch, end_offset): (i32, i64)) -> PartitionData<'static> {
        PartitionData {
            partition_index: 0,
            error_code,
            high_watermark: 7,
            last_stable_offset: 7,
            log_start_offset: 3,
            diverging_epoch: EpochEndOffset { epoch, end_offset },
            current_leader: LeaderIdAndEpoch { leader_id: -1, leader_epoch: -1 },
            snapshot_id: SnapshotId { end_offset: -1, epoch: -1 },
            aborted_transactions: None,
            preferred_read_replica: -1,
            records: Some(Records::Bytes(b"records")),
        }
    }

    #[test]
    fn errors_and_divergence_come_before_records() {
        let bounds = LeaderOffsets { high_watermark: Offset(7), log_start: Offset(3) };
        let diverging = EpochEnd { epoch: LeaderEpoch(2), end: Offset(5) };
        let refused = LeaderResponse::Refused(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        for (code, divergence, response) in [
            (ErrorCode::NONE, (-1, -1), LeaderResponse::Records(b"records", bounds)),
            (ErrorCode::NONE, (2, 5), LeaderResponse::Diverging(diverging)),
            (ErrorCode::NONE, (2, -1), LeaderResponse::Records(b"records", bounds)),
            (ErrorCode::OFFSET_OUT_OF_RANGE, (-1, -1), LeaderResponse::OutOfRange),
            (ErrorCode::NOT_LEADER_OR_FOLLOWER, (2, 5), refused),
        ] {
            assert_eq!(LeaderResponse::of(&data(code, divergence)), response, "{code} {divergence:?}");
        }
    }

    #[test]
    fn each_error_stops_what_it_concerns() {
        let cause = |error: FollowerAppendError| match FetchOutcome::after(&error) {
            FetchOutcome::Failed(cause, reason) => {
                assert!(!reason.is_empty());
                Some(cause)
            }
            _ => None,
        };
        assert_eq!(FetchOutcome::after(&FollowerAppendError::Response(ResponseError::OtherEpoch)), FetchOutcome::Gone);
        assert_eq!(
            FetchOutcome::after(&FollowerAppendError::Unavailable(PartitionAppendError::Moved)),
            FetchOutcome::Gone
        );
        let other_end = FollowerAppendError::Response(ResponseError::OtherEnd { fetched: Offset(1), end: Offset(2) });
        assert_eq!(FetchOutcome::after(&other_end), FetchOutcome::Continue);
        assert_eq!(
            cause(FollowerAppendError::Response(ResponseError::LaterEpoch(LeaderEpoch(3)))),
            Some(FetchFailureSource::Leader)
        );
        assert_eq!(
            cause(FollowerAppendError::Response(ResponseError::PartialBatch(Offset(1)))),
            Some(FetchFailureSource::Response)
        );
        assert_eq!(cause(FollowerAppendError::Log(AppendError::StorageFull)), Some(FetchFailureSource::Log));
    }
}

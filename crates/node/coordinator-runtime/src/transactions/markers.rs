//! Writes transaction markers to partitions that this node leads.

use std::sync::Arc;

use record::{PartitionIndex, Timestamp};
use replica_runtime::error_codes::{append_failure, end_transaction_failure};
use replica_runtime::partition::{AckCondition, Partition};
use replica_runtime::view::View;
use storage::TransactionEnd;
use wire::ErrorCode;

use crate::groups::{GroupCoordinators, OFFSETS_TOPIC};

/// A marker that was written, but that other replicas may still lack.
pub struct WrittenTxnMarker {
    partition: Arc<Partition>,
    point: AckCondition,
}

/// Writes the marker that ends a producer's transaction to one partition. The markers of `__consumer_offsets` go
/// through the coordinator of the groups in it, which then counts or drops the transaction's offsets.
///
/// # Errors
/// The error code for the coordinator of the transaction.
pub fn mark(
    groups: &GroupCoordinators,
    view: &View,
    (topic, index): (&str, PartitionIndex),
    end: &TransactionEnd,
    now: Timestamp,
) -> Result<WrittenTxnMarker, ErrorCode> {
    let hosted = view.topic(topic).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
    let partition = Arc::clone(hosted.partition(index).map_err(|error| error.code)?);
    // Through the shard, which must replay the marker under the same lock with which it is appended.
    let point = if topic == OFFSETS_TOPIC {
        let shard = groups.shard(index).ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
        shard.end_transaction(end).map_err(as_leader)?
    } else {
        partition.end_transaction(end, now).map_err(|error| end_transaction_failure(&error))?
    };
    Ok(WrittenTxnMarker { partition, point })
}

impl WrittenTxnMarker {
    /// Waits until the marker is safe.
    ///
    /// # Errors
    /// The error code for the coordinator of the transaction.
    pub async fn committed(self) -> Result<(), ErrorCode> {
        self.partition.reached(self.point).await.map_err(|error| append_failure(&error).code)
    }
}

/// Returns whether a partition that has responded to a marker with `error` needs the marker no longer.
/// A newer epoch of the producer shows that the transaction has already ended in that partition.
pub(super) fn is_done(error: Option<ErrorCode>) -> bool {
    matches!(
        error,
        None | Some(ErrorCode::NONE | ErrorCode::INVALID_PRODUCER_EPOCH | ErrorCode::TRANSACTION_COORDINATOR_FENCED)
    )
}

/// Converts the error code of a group coordinator to that of a partition's leader: coordinators of transactions know no
/// other.
fn as_leader(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::COORDINATOR_NOT_AVAILABLE | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS | ErrorCode::NOT_COORDINATOR => {
            ErrorCode::NOT_LEADER_OR_FOLLOWER
        }
        other => other,
    }
}

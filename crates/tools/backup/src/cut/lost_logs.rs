//! Asks the brokers which logs they have lost. Such a log continues at its old end, and so looks as if all its records
//! had expired. A restore would leave them out, and `prune` would remove their last copy.

use std::collections::BTreeSet;
use std::time::Duration;

use client::{Admin, BrokerId, ErrorCode, RecordLossKind, Refusal, RequestError, TopicPartition};
use record::Offset;
use tokio::time::timeout;

/// The time for which a broker may take to tell its status.
const STATUS_WITHIN: Duration = Duration::from_secs(5);

/// Returns the partitions that have continued without their logs, each with the offset at which it did. Brokers of
/// Apache Kafka tell none. Fails if one of the `required` brokers doesn't respond.
pub async fn read(
    admin: &Admin,
    mut required: BTreeSet<BrokerId>,
) -> Result<BTreeSet<(TopicPartition, Offset)>, RequestError> {
    let mut lost = BTreeSet::new();
    for node in admin.describe_node_briefly().await?.brokers.iter().filter(|node| !node.is_fenced) {
        let Ok(Ok(losses)) = timeout(STATUS_WITHIN, admin.at(&node.broker.address).record_losses()).await else {
            continue;
        };
        required.remove(&node.broker.id);
        let gone_on =
            losses.into_iter().filter(|loss| matches!(loss.kind, RecordLossKind::Replaced | RecordLossKind::Accepted));
        lost.extend(gone_on.map(|loss| (loss.partition, loss.end)));
    }
    let silent = |id| Refusal { subject: format!("node {id}"), code: ErrorCode::BROKER_NOT_AVAILABLE, message: None };
    required.first().map_or(Ok(lost), |id| Err(silent(id).into()))
}

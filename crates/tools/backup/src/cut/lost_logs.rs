//! Asks the brokers which logs they have lost. Such a log continues at its old end, and so looks as if all its records
//! had expired. A restore would leave them out, and `prune` would remove their last copy.

use std::collections::BTreeSet;
use std::time::Duration;

use client::{Admin, RecordLossKind, RequestError, TopicPartition};
use record::Offset;
use tokio::time::timeout;

/// The time for which a broker may take to tell its status.
const STATUS_WITHIN: Duration = Duration::from_secs(5);

/// Returns the partitions that have continued without their logs, each with the offset at which it did. Brokers of
/// Apache Kafka and of earlier releases tell none.
pub async fn read(admin: &Admin) -> Result<BTreeSet<(TopicPartition, Offset)>, RequestError> {
    let mut lost = BTreeSet::new();
    for node in admin.describe_node().await?.brokers.iter().filter(|node| !node.is_fenced) {
        // The only replicas of a broker that doesn't answer can't be copied either.
        let Ok(Ok(described)) = timeout(STATUS_WITHIN, admin.at(&node.broker.address).describe_node()).await else {
            continue;
        };
        let losses = described.status.into_iter().flat_map(|status| status.losses);
        let gone_on = losses.filter(|loss| matches!(loss.kind, RecordLossKind::Replaced | RecordLossKind::Accepted));
        lost.extend(gone_on.map(|loss| (loss.partition, loss.end)));
    }
    Ok(lost)
}

//! The part of `ottla cluster elect` for partitions whose only replica has lost its log.

use std::collections::BTreeSet;
use std::time::Duration;

use admin::cluster::node_statuses::NodeStatuses;
use client::{Address, Admin, BrokerId, NodeStatus, RecordLossKind, TopicPartition};
use tokio::time::{Instant, sleep};

use crate::command_error::CommandError;

/// The longest time for which the command waits until the partitions have their leaders.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The time between two checks of the partitions.
const PAUSE: Duration = Duration::from_millis(50);

/// Partitions that wait because their logs are lost.
pub struct LostLogs {
    /// The partitions of all nodes.
    pub partitions: BTreeSet<TopicPartition>,
    by_node: Vec<(Address, Vec<TopicPartition>)>,
}

impl LostLogs {
    /// Returns the partitions that `nodes` report as waiting, of the topics for which `is_meant` is `true`.
    pub fn of(nodes: &NodeStatuses, is_meant: impl Fn(&str) -> bool) -> LostLogs {
        let by_node = nodes.0.values().filter_map(|node| {
            let lost: Vec<_> = waiting(node.status()?).filter(|lost| is_meant(&lost.topic)).cloned().collect();
            (!lost.is_empty()).then(|| (node.address.clone(), lost))
        });
        let by_node: Vec<_> = by_node.collect();
        LostLogs { partitions: by_node.iter().flat_map(|(_, lost)| lost).cloned().collect(), by_node }
    }

    /// Lets the partitions continue with empty logs, and waits until they are served.
    pub async fn accept(&self, admin: &Admin) -> Result<(), CommandError> {
        for (address, partitions) in &self.by_node {
            admin.accept_lost_logs(address, partitions).await?;
        }
        let deadline = Instant::now() + TIMEOUT;
        for (address, partitions) in &self.by_node {
            while let Some(partition) = first_unserved(&admin.at(address), partitions).await? {
                if Instant::now() >= deadline {
                    let hint = Some("read the log of its node");
                    return Err(CommandError::failed(format!("{partition} is still offline")).with_hint(hint));
                }
                sleep(PAUSE).await;
            }
        }
        Ok(())
    }
}

/// Returns one of `partitions` that still waits on `node`, or has no leader yet.
async fn first_unserved(node: &Admin, partitions: &[TopicPartition]) -> Result<Option<TopicPartition>, CommandError> {
    let status = node.describe_node_briefly().await?.status.unwrap_or_default();
    let mut unserved: BTreeSet<_> = waiting(&status).cloned().collect();
    for topic in node.list_topics().await? {
        let leaderless = topic.partitions.iter().filter(|partition| partition.leader == BrokerId::NONE);
        unserved.extend(leaderless.map(|one| TopicPartition { topic: topic.name.clone(), partition: one.index }));
    }
    Ok(partitions.iter().find(|partition| unserved.contains(partition)).cloned())
}

fn waiting(status: &NodeStatus) -> impl Iterator<Item = &TopicPartition> {
    status.losses.iter().filter(|loss| loss.kind == RecordLossKind::Missing).map(|loss| &loss.partition)
}

//! The state of all replicas in a cluster: how far they are behind, which are too few, and which move.

use std::collections::HashMap;
use std::time::Duration;

use client::{Admin, BalancerStatus, BrokerId, Partition, RequestError, Topic, TopicPartition};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::move_progress::ReassignmentProgress;
use crate::follower_lag::FollowerLag;
use crate::formatting::plural;
use crate::min_isr_warning;

/// The time for which the command waits for the leaders' reports. A frozen node must not hide the rest of the overview.
const REPORTS_WITHIN: Duration = Duration::from_secs(3);
/// The largest number of topics that a sentence names.
const NAMES_MAX: usize = 10;

/// The replicas that lack records, and the partitions that have too few replicas.
#[derive(Debug, Default)]
pub struct ReplicationSummary {
    /// The number of partitions that refuse records with `acks=all`, because fewer replicas than `min.insync.replicas`
    /// are in sync.
    pub too_few_in_sync: usize,
    /// The names of the topics whose partitions have one replica each. Internal topics are left out.
    pub single: Vec<String>,
    /// The records that the replicas of each broker lack, as far as the leaders report them.
    pub behind: HashMap<BrokerId, FollowerLag>,
    /// The moves of replicas to other brokers; `None` if there are none.
    pub moves: Option<ReassignmentProgress>,
    /// The state of the controller's balancer; `None` if the cluster has none, or doesn't tell it.
    pub balancer: Option<BalancerStatus>,
}

impl ReplicationSummary {
    /// Returns what the metadata of `topics` alone tells.
    pub fn of_metadata(topics: &[Topic]) -> ReplicationSummary {
        let is_single =
            |topic: &&Topic| !topic.is_internal && topic.partitions.iter().all(|one| one.replicas.len() == 1);
        let single = topics.iter().filter(is_single).map(|topic| topic.name.clone()).collect();
        ReplicationSummary { single, ..ReplicationSummary::default() }
    }

    /// Returns what the metadata and the configs of `topics` tell.
    pub async fn load(topics: &[Topic], admin: &Admin) -> Result<ReplicationSummary, RequestError> {
        let too_few_in_sync = too_few_in_sync(topics, admin).await?;
        Ok(ReplicationSummary { too_few_in_sync, ..ReplicationSummary::of_metadata(topics) })
    }

    /// Adds the lag of all followers as `brokers` report it, the moves, and the state of the balancer.
    pub(super) async fn add_reports(&mut self, brokers: &[BrokerId], topics: &[Topic], admin: &Admin) {
        if topics.iter().flat_map(|topic| &topic.partitions).any(|partition| partition.replicas.len() > 1) {
            let replicas = admin.describe_replicas_within(brokers, None, REPORTS_WITHIN).await;
            for follower in replicas.values().flat_map(|replica| &replica.followers) {
                if let Some(behind) = FollowerLag::of(follower) {
                    let sum = self.behind.entry(follower.broker).or_default();
                    *sum = sum.and(behind);
                }
            }
        }
        // Brokers of other kinds may lack this request.
        self.moves = ReassignmentProgress::in_progress(admin).await.ok().flatten();
        let balancer = timeout(REPORTS_WITHIN, admin.describe_balancer()).await;
        self.balancer = balancer.ok().and_then(Result::ok).flatten();
    }

    /// Returns advice for topics that have a single replica in a cluster of several `brokers`, of which
    /// `running` are not down; `None` if there is nothing to say.
    pub fn advice(&self, brokers: usize, running: usize) -> Option<String> {
        if self.single.is_empty() || brokers < 2 {
            return None;
        }
        let named = &self.single[..self.single.len().min(NAMES_MAX)];
        let more = self.single.len() - named.len();
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        let (topics, replicas) = (plural(self.single.len() as u64, "topic"), brokers.min(3));
        let verb = if self.single.len() == 1 { "has" } else { "have" };
        let when = if running < replicas { " when the nodes run again" } else { "" };
        Some(format!(
            "{topics} {verb} one replica, which is lost with its node: {}{more}. `ottla topic replicas {replicas} --all` adds more{when}",
            named.join(", ")
        ))
    }

    /// Returns the progress of the moves for scripts; null if there are none.
    pub fn moves_json(&self) -> Value {
        self.moves.as_ref().map_or(json!(null), ReassignmentProgress::json)
    }
}

/// Counts the partitions that have fewer replicas in sync than `min.insync.replicas` demands, which counts as at most
/// all replicas.
async fn too_few_in_sync(topics: &[Topic], admin: &Admin) -> Result<usize, RequestError> {
    let is_incomplete = |partition: &Partition| partition.isr.len() < partition.replicas.len();
    let incomplete: Vec<&Topic> = topics.iter().filter(|topic| topic.partitions.iter().any(is_incomplete)).collect();
    if incomplete.is_empty() {
        return Ok(0);
    }
    let names: Vec<&str> = incomplete.iter().map(|topic| topic.name.as_str()).collect();
    let configured = admin.min_in_sync_replicas(&names).await?;
    let exempt = min_isr_warning::exempt_replicas(admin).await;
    let count = |topic: &&Topic| {
        let min = configured.get(&topic.name).copied().unwrap_or(1);
        let has_too_few = |partition: &&Partition| {
            let exempt = exempt.get(&TopicPartition { topic: topic.name.clone(), partition: partition.index });
            partition.isr.len()
                < partition.replicas.len().saturating_sub(exempt.copied().unwrap_or(0)).clamp(1, min.max(1))
        };
        topic.partitions.iter().filter(has_too_few).count()
    };
    Ok(incomplete.iter().map(count).sum())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_with_one_replica_are_named_where_more_are_possible() {
        let mut replication = ReplicationSummary { single: vec!["orders".to_owned()], ..ReplicationSummary::default() };
        assert_eq!(replication.advice(1, 1), None);
        let advice = replication.advice(5, 5).unwrap();
        assert!(advice.starts_with("1 topic has one replica") && advice.contains(": orders. "), "{advice}");
        assert!(advice.contains("`ottla topic replicas 3 --all`"), "{advice}");
        assert!(replication.advice(3, 2).unwrap().ends_with("3 --all` adds more when the nodes run again"));
        replication.single = (0..12).map(|n| format!("t{n}")).collect();
        assert!(replication.advice(2, 2).unwrap().contains("t8, t9 and 2 more. `ottla topic replicas 2 --all`"));
    }
}

//! The state of tiered topics, from all brokers.

use std::collections::{BTreeMap, BTreeSet};

use client::{Admin, BrokerId, Partition, PartitionIndex, RequestError, TieredReplica, Topic};
use tokio::task::JoinSet;

/// The reports of the brokers about their tiered replicas.
#[derive(Debug, Default)]
pub struct TieringSurvey {
    /// The replicas by the name of their topic, and then by partition and broker.
    pub topics: BTreeMap<String, BTreeMap<(PartitionIndex, BrokerId), TieredReplica>>,
    /// The faults of brokers and replicas as sentences, also that a broker has not responded.
    pub problems: Vec<String>,
    /// The reason why a broker can't use the store.
    pub store_problems: BTreeMap<BrokerId, String>,
    /// The names of the deleted or no longer tiered topics whose objects are still in the store.
    pub pending_removals: BTreeSet<String>,
}

impl TieringSurvey {
    /// Asks all brokers at the same time, about one topic or about all.
    ///
    /// # Errors
    /// No broker has responded.
    pub async fn take(admin: &Admin, topic: Option<&str>) -> Result<TieringSurvey, RequestError> {
        let mut tasks = JoinSet::new();
        for broker in admin.describe_cluster().await?.brokers {
            let (admin, topic) = (admin.clone(), topic.map(str::to_owned));
            tasks.spawn(async move { (broker.id, admin.describe_tiering(&broker.address, topic.as_deref()).await) });
        }
        let mut answers = tasks.join_all().await;
        answers.sort_by_key(|(id, _)| *id);
        if answers.iter().all(|(_, answer)| answer.is_err()) {
            answers.pop().map(|(_, answer)| answer).transpose()?;
        }
        let mut survey = TieringSurvey::default();
        for (id, answer) in answers {
            let Ok(status) = answer.inspect_err(|error| survey.problems.push(format!("node {id}: {error}"))) else {
                continue;
            };
            survey.store_problems.extend(status.store_problem.clone().map(|problem| (id, problem)));
            survey.problems.extend(status.store_problem.map(|problem| format!("node {id}: {problem}")));
            survey.pending_removals.extend(status.pending_removals);
            for replica in status.replicas {
                let TieredReplica { topic, partition, problem, .. } = &replica;
                survey
                    .problems
                    .extend(problem.iter().map(|problem| format!("node {id}: {topic}-{partition}: {problem}")));
                survey.topics.entry(topic.clone()).or_default().insert((*partition, id), replica);
            }
        }
        Ok(survey)
    }

    pub fn replica(&self, topic: &Topic, partition: &Partition, broker: BrokerId) -> Option<&TieredReplica> {
        self.topics.get(&topic.name)?.get(&(partition.index, broker))
    }

    /// Returns the figures of a partition; `None` while no leader knows them.
    pub fn leader(&self, topic: &Topic, partition: &Partition) -> Option<&TieredReplica> {
        self.replica(topic, partition, partition.leader).filter(|replica| replica.is_leader && replica.is_known)
    }
}

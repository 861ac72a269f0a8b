//! Asks a cluster where its replicas are, how large they are, and which brokers may get more.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use metadata::balance::DiskSpace;
use record::BrokerId;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::balancer::BalancerStatus;
use crate::{
    Admin, Broker, ConfigResource, ErrorCode, NodeDescription, Reassignment, RequestError, Topic, TopicPartition,
};

/// The default of `ottla.reassignment.bytes.per.second`. Brokers list that config only if somebody has set it.
pub const DEFAULT_COPY_RATE: u64 = 32 << 20;

/// The time after which a broker that doesn't list its configs counts as down.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// The answers of a cluster from which a plan is made.
#[derive(Debug, Default)]
pub(super) struct ClusterSurvey {
    /// The registered brokers, each with its report; `None` for one that is fenced or doesn't answer.
    pub(super) brokers: Vec<(Broker, Option<BrokerReport>)>,
    /// The brokers that get no new partitions, as far as the cluster metadata tell.
    pub(super) cordoned: Vec<BrokerId>,
    pub(super) topics: Vec<Topic>,
    /// The names of the topics that running brokers store, and that the client may not describe.
    pub(super) hidden_topics: Vec<String>,
    /// The number of further topics that the client may not describe. Their brokers are down, so nobody names them.
    pub(super) unnamed_topics: usize,
    /// The reassignments that were running while the topics were listed.
    pub(super) running: HashMap<TopicPartition, Reassignment>,
    pub(super) balancer: Option<BalancerStatus>,
}

/// The answers of one running broker. A field is empty if the broker has refused the request for it.
#[derive(Debug, Default)]
pub(super) struct BrokerReport {
    /// The values of the broker's configs, by key.
    pub(super) configs: BTreeMap<String, String>,
    pub(super) disk: Option<DiskSpace>,
    /// The size of each replica on the broker in bytes.
    pub(super) sizes: HashMap<TopicPartition, u64>,
}

impl ClusterSurvey {
    pub(super) async fn take(admin: &Admin) -> Result<ClusterSurvey, RequestError> {
        let described = admin.describe_node_briefly().await?;
        // Teaches the client the addresses of brokers that have joined.
        admin.describe_cluster().await?;
        let mut tasks = JoinSet::new();
        for id in described.brokers.iter().filter(|one| !one.is_fenced).map(|one| one.broker.id) {
            let admin = admin.clone();
            tasks.spawn(async move { Some((id, BrokerReport::of(id, &admin).await?)) });
        }
        let mut reports: HashMap<BrokerId, BrokerReport> = tasks.join_all().await.into_iter().flatten().collect();
        let balancer = admin.describe_balancer().await?;
        let (topics, running) = admin.list_topics_and_moves().await?;
        let hidden_topics = hidden_topics(&reports, &topics, admin).await?;
        let named = topics.len() + hidden_topics.len();
        let unnamed_topics = match reports.len() < described.brokers.len() && topics_beyond(named, &described) > 0 {
            // Counted again, because a topic may have been deleted before the listing.
            true => topics_beyond(named, &described).min(topics_beyond(named, &admin.describe_node_briefly().await?)),
            false => 0,
        };
        let with_report = |broker: Broker| {
            let report = reports.remove(&broker.id);
            (broker, report)
        };
        Ok(ClusterSurvey {
            brokers: described.brokers.into_iter().map(|one| one.broker).map(with_report).collect(),
            cordoned: described.status.map(|status| status.cordoned).unwrap_or_default(),
            topics,
            hidden_topics,
            unnamed_topics,
            running,
            balancer,
        })
    }

    /// Returns the report of a broker; `None` if the broker is down or unknown.
    pub(super) fn report(&self, id: BrokerId) -> Option<&BrokerReport> {
        self.brokers.iter().find(|(broker, _)| broker.id == id)?.1.as_ref()
    }

    /// Returns the value of a config for the whole cluster, from the first broker that lists the config.
    pub(super) fn config(&self, key: &str) -> Option<&str> {
        self.brokers.iter().find_map(|(_, report)| report.as_ref()?.configs.get(key)).map(|value| value.trim())
    }

    /// Returns the brokers that have a replica of `partition`; `None` if there is no such partition.
    pub(super) fn replicas(&self, partition: &TopicPartition) -> Option<&[BrokerId]> {
        let at = self.topics.binary_search_by(|topic| topic.name.cmp(&partition.topic)).ok()?;
        Some(&self.topics[at].partition(partition.partition)?.replicas)
    }

    /// Returns whether the broker `id` has a replica of a partition that isn't moving.
    pub(super) fn has_staying_replica(&self, id: BrokerId) -> bool {
        self.topics.iter().any(|topic| {
            let mut stored = topic.partitions.iter().filter(|one| one.replicas.contains(&id));
            stored.any(|one| {
                !self.running.contains_key(&TopicPartition { topic: topic.name.clone(), partition: one.index })
            })
        })
    }

    /// Returns the number of bytes per second at which a broker copies new replicas; `None` if the broker has no such
    /// limit, or if that is unknown.
    pub(super) fn copy_rate(&self, id: BrokerId) -> Option<u64> {
        match self.report(id)?.configs.get("ottla.reassignment.bytes.per.second") {
            Some(rate) => rate.trim().parse().ok().filter(|rate| *rate > 0),
            None => self.balancer.as_ref().map(|_| DEFAULT_COPY_RATE),
        }
    }
}

impl BrokerReport {
    /// Asks the broker `id`. Returns `None` if it doesn't answer.
    async fn of(id: BrokerId, admin: &Admin) -> Option<BrokerReport> {
        let configs = timeout(ANSWER_WITHIN, admin.describe_configs(&ConfigResource::Broker(id))).await.ok()?;
        let configs = unless_silent(configs)?;
        let logs = unless_silent(admin.logs_of_broker(id, None).await)?;
        let takers = logs.dirs.iter().filter(|dir| !dir.is_cordoned);
        let disks = takers.map(|dir| DiskSpace { total_bytes: dir.total_bytes, usable_bytes: dir.usable_bytes });
        Some(BrokerReport {
            configs: configs.into_iter().filter_map(|config| Some((config.key, config.value?))).collect(),
            disk: DiskSpace::sum(disks),
            sizes: logs.replicas.into_iter().map(|(partition, replica)| (partition, replica.size_bytes)).collect(),
        })
    }
}

/// Returns the topics in `reports` that are missing in `listed` because the client may not describe them.
async fn hidden_topics(
    reports: &HashMap<BrokerId, BrokerReport>,
    listed: &[Topic],
    admin: &Admin,
) -> Result<Vec<String>, RequestError> {
    let stored = reports.values().flat_map(|report| report.sizes.keys());
    let mut unlisted: BTreeSet<&str> = stored.map(|partition| partition.topic.as_str()).collect();
    for topic in listed {
        unlisted.remove(topic.name.as_str());
    }
    if unlisted.is_empty() {
        return Ok(Vec::new());
    }
    // A topic that has just been deleted is not listed either.
    let mut hidden = Vec::new();
    for (name, topic) in admin.describe_topics(&Vec::from_iter(unlisted)).await? {
        if topic.is_err_and(|refusal| refusal.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
            hidden.push(name);
        }
    }
    Ok(hidden)
}

/// Returns how many more topics than `named` the cluster has; 0 if the node doesn't tell their number.
fn topics_beyond(named: usize, described: &NodeDescription) -> usize {
    described.status.as_ref().map_or(0, |status| status.topic_count.saturating_sub(named))
}

/// Returns the answer of a broker, an empty one if it refused, and `None` if it didn't respond.
fn unless_silent<T: Default>(answer: Result<T, RequestError>) -> Option<T> {
    match answer {
        Ok(answer) => Some(answer),
        Err(RequestError::Refused(_)) => Some(T::default()),
        Err(RequestError::Call(_)) => None,
    }
}

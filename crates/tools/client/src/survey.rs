//! A [`Survey`] reads the groups and transactions of a whole cluster with few requests, also while brokers hang.
//!
//! [`Admin`](crate::Admin) asks about one group at a time, and retries until the request timeout. A survey asks all
//! brokers side by side about all that they coordinate or lead, and reports those that don't respond in time.

mod groups;
mod offsets;
mod range_content;
mod requests;
mod transactions;

use std::collections::HashMap;
use std::time::Duration;

use crate::{Broker, BrokerId, Client, ErrorCode, Refusal, RequestError, Topic};
use requests::BrokerRequests;

pub use groups::{GroupScope, OffsetRange, PartitionProgress, SurveyedGroup};
pub use range_content::{FirstUnread, RangeContent};
pub use requests::SurveyGap;
pub use transactions::HeldPartition;

/// One look at a cluster. A survey keeps the metadata that it has read, and doesn't ask a broker again that was silent,
/// so it is meant to be used at once and dropped.
pub struct Survey {
    requests: BrokerRequests,
    brokers: Vec<Broker>,
    topics: HashMap<String, Topic>,
    /// `true` if `topics` has all topics that the client may describe.
    has_all_topics: bool,
    /// `true` if a group was listed whose offsets the client may not read.
    has_denied_groups: bool,
}

impl Client {
    /// Begins a survey, in which each broker has the time `patience` for each question.
    pub fn survey(&self, patience: Duration) -> Survey {
        let requests = BrokerRequests::new(self.clone(), patience);
        Survey {
            requests,
            brokers: Vec::new(),
            topics: HashMap::new(),
            has_all_topics: false,
            has_denied_groups: false,
        }
    }
}

impl Survey {
    /// Ends the survey, and returns the brokers whose part is missing from its results.
    pub fn into_gaps(self) -> Vec<SurveyGap> {
        self.requests.gaps
    }

    /// Reads the metadata of the topics `names`, or with `None` of all topics.
    async fn load_topics(&mut self, names: Option<&[&str]>) -> Result<(), RequestError> {
        if self.has_all_topics {
            return Ok(());
        }
        let answered =
            self.requests.in_time("the cluster's metadata", self.requests.client.metadata(names, false)).await?;
        self.brokers = answered.cluster.brokers;
        self.topics.extend(answered.topics.into_iter().filter_map(|(name, topic)| Some((name, topic.ok()?))));
        self.has_all_topics = names.is_none();
        Ok(())
    }

    /// Returns the brokers to ask for the state that the internal topic `name` stores. Records a gap for each broker
    /// that has, or may have, a partition of that topic without a leader, because no broker reports the state in it.
    async fn coordinators(&mut self, name: &str) -> Result<Vec<(BrokerId, Broker)>, RequestError> {
        // A request that names the internal topic would be audited as a denial for most users.
        self.load_topics(None).await?;
        let (mut offline, message): (Vec<BrokerId>, String) = if let Some(topic) = self.topics.get(name) {
            let leaderless = topic.partitions.iter().filter(|partition| partition.leader == BrokerId::NONE);
            let replicas = leaderless.filter_map(|partition| partition.replicas.first().copied());
            (replicas.collect(), format!("its partitions of {name} have no leader"))
        } else {
            let fenced = self.requests.in_time("the cluster's brokers", self.fenced_if_hidden(name)).await?;
            (fenced, format!("it is out of service, and may have partitions of {name} without a leader"))
        };
        offline.sort_unstable();
        offline.dedup();
        for broker in offline {
            let (subject, message) = (format!("node {broker}"), Some(message.clone()));
            let refusal = Refusal { subject, code: ErrorCode::COORDINATOR_NOT_AVAILABLE, message };
            self.requests.gaps.push(SurveyGap { broker, is_coordinator: true, error: refusal.into() });
        }
        Ok(self.brokers.iter().map(|broker| (broker.id, broker.clone())).collect())
    }

    /// Returns the fenced brokers, unless the internal topic `name`, which the metadata lacks, is known not to exist.
    async fn fenced_if_hidden(&self, name: &str) -> Result<Vec<BrokerId>, RequestError> {
        let client = &self.requests.client;
        let described = client.admin().describe_node_briefly().await?;
        let former = described.status.map(|status| status.former_brokers).unwrap_or_default();
        let mut fenced: Vec<BrokerId> =
            described.brokers.iter().filter(|one| one.is_fenced).map(|one| one.broker.id).collect();
        fenced.retain(|id| !former.contains(id));
        if fenced.is_empty() {
            return Ok(fenced);
        }
        let names = [name];
        let answered = client.metadata(Some(&names), false).await?;
        let is_unknown = |refusal: &Refusal| refusal.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        let is_absent = answered.topics.iter().any(|(_, topic)| topic.as_ref().is_err_and(is_unknown));
        Ok(if is_absent { Vec::new() } else { fenced })
    }
}

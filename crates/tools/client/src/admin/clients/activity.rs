//! The result of one measurement: the connections and topics of all brokers, and what is unknown.

use std::collections::BTreeMap;

use record::BrokerId;

use super::connection::{ClientConnection, TopicRates};
use crate::{Address, RequestError};

/// The connections that match a filter, with their traffic during a measurement.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ClientActivity {
    /// The connections, the busiest first.
    pub connections: Vec<ClientConnection>,
    /// The topics that the connections have written to or got records of during the measurement, the busiest first.
    pub topics: Vec<TopicLoad>,
    /// The brokers that were asked, sorted by id.
    pub nodes: Vec<NodeCoverage>,
}

/// The traffic of clients with one topic. The copies of followers don't count.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicLoad {
    /// The name of the topic.
    pub topic: String,
    /// The number of connections that have written to the topic during the measurement.
    pub writers: u64,
    /// The number of connections that have got records of the topic during the measurement.
    pub readers: u64,
    /// The traffic of all connections together.
    pub rates: TopicRates,
}

/// The report on whether one broker has described all, some or none of its connections.
#[derive(Debug)]
#[non_exhaustive]
pub struct NodeCoverage {
    /// The id of the broker.
    pub node: BrokerId,
    /// The address at which the broker was asked.
    pub address: Address,
    /// The reason why nothing is known of the broker's clients; `None` if the broker has described them.
    pub unknown: Option<UnknownClients>,
    /// The number of missing connections. A full response leaves out the least busy ones, and a broker remembers only a
    /// limited number of connections that began and ended during the measurement.
    pub missing_connections: u64,
    /// The number of the least busy topics that are missing, because the response had no room for all.
    pub missing_topics: u64,
}

/// The reason why nothing is known of the clients of a broker.
#[derive(Debug, thiserror::Error)]
pub enum UnknownClients {
    /// The broker refused or did not respond.
    #[error(transparent)]
    Request(#[from] RequestError),
    /// The broker serves clients and doesn't show itself as a node of Ottla.
    #[error("it runs Apache Kafka, which doesn't describe its clients")]
    OtherSoftware,
}

impl ClientActivity {
    /// Keeps only the connections of `group`, and their share of the topics.
    pub(super) fn retain_group(&mut self, group: &str) {
        self.connections.retain(|connection| connection.groups.iter().any(|own| own == group));
        let used = self.connections.iter().flat_map(|connection| &connection.topics);
        let loads = used.filter(|used| used.rates.bytes() > 0.0).map(|used| TopicLoad {
            topic: used.topic.clone(),
            writers: (used.rates.bytes_written > 0.0).into(),
            readers: (used.rates.bytes_read > 0.0).into(),
            rates: used.rates,
        });
        self.topics = loads.collect();
    }

    /// Joins the entries of each topic, and puts the busiest topics and connections first.
    pub(super) fn sum_and_sort(&mut self) {
        let mut sums: BTreeMap<String, TopicLoad> = BTreeMap::new();
        for TopicLoad { topic, writers, readers, rates } in self.topics.drain(..) {
            let sum = sums.entry(topic.clone()).or_insert_with(|| TopicLoad { topic, ..TopicLoad::default() });
            sum.writers += writers;
            sum.readers += readers;
            sum.rates += rates;
        }
        self.topics.extend(sums.into_values());
        self.topics.sort_by(|a, b| b.rates.bytes().total_cmp(&a.rates.bytes()));
        // Of equally busy connections, the open ones come first, and then those that were closed last.
        let place = |one: &ClientConnection| (one.closed.as_ref().map(|closed| closed.ago), one.node, one.age);
        self.connections.sort_by(|a, b| b.rates.bytes().total_cmp(&a.rates.bytes()).then(place(a).cmp(&place(b))));
        self.nodes.sort_by_key(|coverage| coverage.node);
    }
}

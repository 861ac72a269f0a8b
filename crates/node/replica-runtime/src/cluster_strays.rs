//! Asks all brokers for their strays, before a step that would make an adoption wrong or impossible.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::Topic;
use record::{BrokerId, PartitionIndex, TopicId};
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};

use crate::broker_connections::BrokerConnections;
use crate::log_dirs::is_name_of;
use crate::view::View;

/// The longest wait for a broker. One that doesn't answer counts as down, and may never return.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The strays that the brokers of a cluster have named.
#[derive(Default)]
pub struct ClusterStrays {
    /// The strays by the id of their broker and the epoch of its registration.
    named: HashMap<(BrokerId, i64), BrokerStrays>,
    /// The topics of strays that the metadata had at any update. One that it lacks later was deleted.
    seen_topics: HashSet<TopicId>,
}

type BrokerStrays = HashMap<(TopicId, PartitionIndex), NamedStray>;

struct NamedStray {
    /// The name of the topic, which may be cut.
    topic: String,
    is_deleted: bool,
}

impl ClusterStrays {
    /// Takes the strays of the node `this` from its `view`, and asks the other brokers in service. A stray counts until
    /// its broker starts without it or is removed, because that broker may learn of an adoption before this node does.
    pub async fn update(&mut self, view: &View, this: BrokerId, connections: &Arc<BrokerConnections>) {
        let mut tasks = JoinSet::new();
        for broker in view.image().brokers().filter(|broker| !broker.fenced && broker.id != this) {
            let (id, epoch, connections) = (broker.id, broker.epoch, Arc::clone(connections));
            tasks.spawn(async move { Some(((id, epoch), ask(&connections, id).await?)) });
        }
        self.named.retain(|(id, _), _| view.image().broker(*id).is_some());
        for ((id, epoch), strays) in tasks.join_all().await.into_iter().flatten() {
            self.named.retain(|earlier, _| earlier.0 != id || earlier.1 == epoch);
            self.named.entry((id, epoch)).or_default().extend(strays);
        }
        let own = view.strays().iter().map(|stray| {
            ((stray.topic_id, stray.index), NamedStray { topic: stray.topic.clone(), is_deleted: stray.is_deleted })
        });
        self.named.insert((this, -1), own.collect());
        // A broker removes the strays of a topic that is deleted permanently, and so may never name them as deleted.
        for ((id, _), stray) in self.named.values_mut().flatten() {
            let exists = view.image().topic_by_id(*id).is_some();
            self.seen_topics.extend(exists.then_some(*id));
            stray.is_deleted |= !exists && self.seen_topics.contains(id);
        }
    }

    /// Returns whether a stray belongs to a topic that nobody has deleted: that with `id`, or else of this name.
    pub fn has_topic(&self, topic: &str, id: Option<TopicId>) -> bool {
        let mut live = self.named.values().flatten().filter(|(_, stray)| !stray.is_deleted);
        live.any(|((of, _), stray)| id.map_or_else(|| is_name_of(&stray.topic, topic), |id| id == *of))
    }

    /// Returns whether a stray belongs to a partition of `topic` that the metadata lacks.
    pub fn has_further_partition(&self, topic: &Topic) -> bool {
        self.named.values().flatten().any(|((id, index), _)| *id == topic.id && topic.partition(*index).is_none())
    }
}

async fn ask(connections: &BrokerConnections, broker: BrokerId) -> Option<BrokerStrays> {
    let request = DescribeClusterRequest { include_status: true, is_brief: true, ..Default::default() };
    let frame = timeout(TIMEOUT, connections.call(broker, &request)).await.ok()??;
    let status = frame.read::<DescribeClusterResponse<'_>>().ok()?.status;
    let strays = status.strays.iter().map(|stray| {
        let named = NamedStray { topic: stray.topic.to_owned(), is_deleted: stray.is_deleted };
        ((stray.topic_id, PartitionIndex(stray.partition_index)), named)
    });
    (!status.is_starting).then(|| strays.collect())
}

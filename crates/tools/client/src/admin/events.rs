//! Collects the events of all nodes: what has happened in the cluster, when, and why.

use std::collections::BTreeMap;
use std::time::Duration;

use record::{BrokerId, PartitionIndex, Timestamp, TopicId};
use tokio::task::JoinSet;
use tokio::time::timeout;
use wire::messages::describe_events::{DescribeEventsRequest, DescribeEventsResponse, DescribedEvent, NodeEvents};
use wire::{ApiKey, ErrorCode};

use super::clients::FENCED_PATIENCE;
use crate::admin::{Admin, RegisteredBroker};
use crate::{Address, CallError, Refusal, RequestError};

/// The subject of errors.
const SUBJECT: &str = "the events";

/// The events that are wanted.
#[derive(Clone, Debug)]
pub struct EventFilter {
    /// The earliest time of an event; `None` for no limit.
    pub since: Option<Timestamp>,
    /// The latest time of an event; `None` for no limit.
    pub until: Option<Timestamp>,
    /// The topic that the events must concern; `None` for all events.
    pub topic: Option<String>,
    /// The largest number of events. The latest ones are returned.
    pub limit: usize,
}

/// The events that the nodes of a cluster keep.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ClusterEvents {
    /// The events, sorted by their times.
    pub events: Vec<ClusterEvent>,
    /// `true` if earlier events match, but are beyond the limit.
    pub has_more: bool,
    /// The nodes that may have dropped wanted events for lack of room, each with the time of its oldest one.
    pub kept_since: Vec<(BrokerId, Timestamp)>,
    /// The nodes that have told their events, sorted by id.
    pub known: Vec<BrokerId>,
    /// The nodes whose events are unknown, sorted by id, each with the reason.
    pub unknown: Vec<(BrokerId, RequestError)>,
}

/// Something that has happened in a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterEvent {
    /// The node that has seen the event.
    pub node: BrokerId,
    /// The time on the clock of that node.
    pub time: Timestamp,
    /// The kind of the event, such as `leader`. Later releases may add kinds.
    pub kind: String,
    /// The beginning of a sentence, which the names of the topics complete.
    pub text: String,
    /// The partitions that the event concerns, by topic. A topic without any is concerned as a whole.
    pub topics: BTreeMap<String, Vec<PartitionIndex>>,
    /// The ids of the topics that were created or deleted, by name.
    pub topic_ids: BTreeMap<String, TopicId>,
    /// The group that the event concerns.
    pub group: Option<String>,
    /// The cause in words.
    pub cause: String,
    /// The principal whose request has caused the event.
    pub user: Option<String>,
}

/// The events of one node, or the reason why they are unknown.
type NodeResult = (BrokerId, Result<ClusterEvents, RequestError>);

impl Admin {
    /// Returns the latest events of all nodes that match `filter`, as far as the user may describe their topics, their
    /// groups or the cluster. The result names the nodes that keep no events, or don't respond within `patience`.
    ///
    /// # Errors
    /// No broker has listed the brokers.
    pub async fn describe_events(
        &self,
        filter: &EventFilter,
        patience: Duration,
    ) -> Result<ClusterEvents, RequestError> {
        let mut tasks = JoinSet::new();
        let described = self.describe_node_briefly().await?;
        for RegisteredBroker { broker, is_fenced } in described.brokers {
            let after = if is_fenced { patience.min(FENCED_PATIENCE) } else { patience };
            let (admin, filter) = (self.clone(), filter.clone());
            tasks.spawn(async move {
                let asked = timeout(after, admin.events_at(&broker.address, &filter)).await;
                let late = CallError::TimedOut { address: broker.address, api: ApiKey::DESCRIBE_EVENTS, after };
                asked.unwrap_or_else(|_| Err(late.into())).unwrap_or_else(|error| vec![(broker.id, Err(error))])
            });
        }
        let mut results: Vec<NodeResult> = tasks.join_all().await.into_iter().flatten().collect();
        let unlisted = described.status.into_iter().flat_map(|status| status.unlisted_brokers);
        results.extend(unlisted.map(|node| (node, Err(without_listener().into()))));
        // Each broker tells the events of the nodes that are only controllers. One success is enough.
        results.sort_by_key(|(node, result)| (*node, result.is_err()));
        results.dedup_by_key(|(node, _)| *node);
        let mut all = ClusterEvents::default();
        for (node, result) in results {
            match result {
                Ok(ClusterEvents { events, has_more, kept_since, .. }) => {
                    all.events.extend(events);
                    all.kept_since.extend(kept_since);
                    all.has_more |= has_more;
                    all.known.push(node);
                }
                Err(error) => all.unknown.push((node, error)),
            }
        }
        all.events.sort_by_key(|event| event.time);
        all.has_more |= all.events.drain(..all.events.len().saturating_sub(filter.limit)).count() > 0;
        Ok(all)
    }

    async fn events_at(&self, address: &Address, filter: &EventFilter) -> Result<Vec<NodeResult>, RequestError> {
        let request = DescribeEventsRequest {
            since: filter.since.map_or(i64::MIN, |time| time.0),
            until: filter.until.map_or(i64::MAX, |time| time.0),
            topic: filter.topic.as_deref(),
            max_events: i32::try_from(filter.limit).unwrap_or(i32::MAX),
        };
        let frame = self.client.call_own(address, &request, SUBJECT).await?;
        let response = frame.read::<DescribeEventsResponse<'_>>()?;
        Refusal::check(response.error_code, || SUBJECT.to_owned())?;
        Ok(response.nodes.iter().map(|node| (BrokerId(node.node_id), of_node(&node, request.since))).collect())
    }
}

/// Returns the refusal for a node that the client can't ask.
fn without_listener() -> Refusal {
    let message = Some("the node has no listener with the name of the one that this client uses".to_owned());
    Refusal { subject: SUBJECT.to_owned(), code: ErrorCode::LISTENER_NOT_FOUND, message }
}

fn of_node(described: &NodeEvents<'_>, since: i64) -> Result<ClusterEvents, RequestError> {
    let code = described.error_message.map_or(ErrorCode::NONE, |_| ErrorCode::BROKER_NOT_AVAILABLE);
    Refusal::check_with(code, described.error_message, || SUBJECT.to_owned())?;
    let node = BrokerId(described.node_id);
    let may_lack = described.kept_since >= 0 && described.kept_since > since && !described.has_more;
    Ok(ClusterEvents {
        events: described.events.iter().map(|one| event(node, &one)).collect(),
        has_more: described.has_more,
        kept_since: Vec::from_iter(may_lack.then_some((node, Timestamp(described.kept_since)))),
        ..ClusterEvents::default()
    })
}

fn event(node: BrokerId, described: &DescribedEvent<'_>) -> ClusterEvent {
    let topics = described.topics.iter();
    ClusterEvent {
        node,
        time: Timestamp(described.timestamp),
        kind: described.kind.to_owned(),
        text: described.text.to_owned(),
        topics: topics.map(|of| (of.name.to_owned(), of.partitions.iter().map(PartitionIndex).collect())).collect(),
        topic_ids: described.topic_ids().collect(),
        group: described.group.map(str::to_owned),
        cause: described.cause.to_owned(),
        user: described.user.map(str::to_owned),
    }
}

//! Asks all brokers at the same time to measure the traffic of their clients.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use net::outgoing::{Connection, ResponseFrame};
use record::BrokerId;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use wire::ApiKey;
use wire::messages::describe_clients::{
    CLIENT_IDS_MAX, DescribeClientsRequest, DescribeClientsResponse, TopicTotal, WINDOW_MS_MAX,
};

use super::activity::{ClientActivity, NodeCoverage, TopicLoad, UnknownClients};
use super::connection::{ClientConnection, NodeWindow, unsigned};
use super::filter::ClientFilter;
use super::membership::Members;
use crate::admin::{Admin, RegisteredBroker};
use crate::{Address, CallError, ConnectError, Refusal, RequestError};

/// The time beyond the measurement for which a broker's response is awaited by default.
const PATIENCE: Duration = Duration::from_secs(10);
/// The time beyond the measurement for which the response of a fenced broker is awaited, which is probably down.
pub(in crate::admin) const FENCED_PATIENCE: Duration = Duration::from_secs(1);
/// The time for which a broker that doesn't describe its clients is not asked again. Each request leaves a warning or
/// an error in its log.
const UNSUPPORTED_FOR: Duration = Duration::from_secs(60);

/// A client that measures the traffic of a cluster's clients, once or again and again. It keeps a connection of its own
/// to each broker, and needs Describe on the cluster.
pub struct ClientMonitor {
    admin: Admin,
    patience: Duration,
    links: HashMap<Address, BrokerLink>,
}

/// The state that a monitor keeps for one broker between two requests.
#[derive(Default)]
enum BrokerLink {
    #[default]
    Unconnected,
    Open(Connection),
    /// The broker doesn't describe its clients, as was found at the time `since`.
    Unsupported {
        since: Instant,
    },
}

/// The content of the DescribeClients request that each broker gets.
struct Question {
    filter: ClientFilter,
    window: Duration,
    only_members: bool,
    /// The client ids of which a connection must have one; empty for no such filter.
    client_ids: BTreeSet<String>,
}

impl Admin {
    /// Returns a client that measures the traffic of the cluster's clients.
    pub fn client_monitor(&self) -> ClientMonitor {
        ClientMonitor { admin: self.clone(), patience: PATIENCE, links: HashMap::new() }
    }

    /// Returns the client id under which brokers list the connections of this client.
    pub fn client_id(&self) -> &str {
        &self.client.config().client_id
    }
}

impl ClientMonitor {
    /// The longest time that one measurement can take.
    pub const WINDOW_MAX: Duration = Duration::from_millis(WINDOW_MS_MAX as u64);

    /// Returns a monitor that awaits a broker's response for `patience` beyond the measurement, instead of 10 seconds.
    pub fn with_patience(self, patience: Duration) -> ClientMonitor {
        ClientMonitor { patience, ..self }
    }

    /// Returns the connections that match `filter` at once, without a measurement. Their rates are averages since each
    /// connection began. Open connections come first, and the result has no sums for topics.
    ///
    /// # Errors
    /// Those of [`ClientMonitor::measure`].
    pub async fn snapshot(&mut self, filter: &ClientFilter) -> Result<ClientActivity, RequestError> {
        let mut activity = self.measure(filter, Duration::ZERO).await?;
        activity.topics.clear();
        activity.connections.iter_mut().for_each(ClientConnection::average_rates);
        activity.sum_and_sort();
        activity.connections.sort_by_key(|connection| connection.closed.as_ref().map(|closed| closed.ago));
        Ok(activity)
    }

    /// Lets all brokers measure for the time `window`, and returns the connections that match `filter`. The result
    /// names the brokers that refuse or don't respond.
    ///
    /// # Errors
    /// No broker has listed the brokers, or the cluster doesn't have the filter's node.
    pub async fn measure(&mut self, filter: &ClientFilter, window: Duration) -> Result<ClientActivity, RequestError> {
        let mut brokers = self.admin.describe_node_briefly().await?.brokers;
        self.links.retain(|address, _| brokers.iter().any(|one| one.broker.address == *address));
        if let Some(node) = filter.node.filter(|node| brokers.iter().all(|one| one.broker.id != *node)) {
            return Err(ConnectError::UnknownBroker { id: node.0 }.into());
        }
        // All brokers are asked for members, because any of them may coordinate the group of a reader.
        let mut of_members = self.ask_all(&brokers, Question::for_members(filter)).await;
        let mut members = Members::default();
        members.add(&of_members.connections, window);
        // A broker that has just failed would only make the caller wait a second time.
        of_members.nodes.retain(|coverage| coverage.unknown.is_some());
        let is_wanted = |node: BrokerId| filter.node.is_none_or(|wanted| wanted == node);
        let has_failed = |node: BrokerId| of_members.nodes.iter().any(|coverage| coverage.node == node);
        brokers.retain(|one| is_wanted(one.broker.id) && !has_failed(one.broker.id));
        let mut activity = self.ask_all(&brokers, Question::for_traffic(filter, window, &members)).await;
        activity.nodes.extend(of_members.nodes.into_iter().filter(|coverage| is_wanted(coverage.node)));
        members.add(&activity.connections, Duration::ZERO);
        activity.connections.iter_mut().for_each(|connection| members.infer_groups(connection));
        if let Some(group) = &filter.group {
            activity.retain_group(group);
        }
        activity.sum_and_sort();
        Ok(activity)
    }

    async fn ask_all(&mut self, brokers: &[RegisteredBroker], question: Question) -> ClientActivity {
        let (question, mut tasks) = (Arc::new(question), JoinSet::new());
        for RegisteredBroker { broker, is_fenced } in brokers {
            let (admin, question, broker) = (self.admin.clone(), Arc::clone(&question), broker.clone());
            let mut link = self.links.remove(&broker.address).unwrap_or_default();
            let after = question.window + if *is_fenced { self.patience.min(FENCED_PATIENCE) } else { self.patience };
            tasks.spawn(async move {
                let asked = timeout(after, link.ask(&admin, &broker.address, &question)).await;
                let (address, api) = (broker.address.clone(), ApiKey::DESCRIBE_CLIENTS);
                (broker, link, asked.unwrap_or_else(|_| Err(unknown(CallError::TimedOut { address, api, after }))))
            });
        }
        let mut activity = ClientActivity::default();
        for (broker, link, frame) in tasks.join_all().await {
            self.links.insert(broker.address.clone(), link);
            let (node, address) = (broker.id, broker.address);
            let mut coverage = NodeCoverage { node, address, unknown: None, missing_connections: 0, missing_topics: 0 };
            coverage.unknown = frame.and_then(|frame| Ok(add_response(&mut activity, &mut coverage, &frame)?)).err();
            activity.nodes.push(coverage);
        }
        activity
    }
}

impl BrokerLink {
    /// Sends `question` to the broker at `address`. If the future is dropped, the link is left unconnected.
    async fn ask(
        &mut self,
        admin: &Admin,
        address: &Address,
        question: &Question,
    ) -> Result<ResponseFrame, UnknownClients> {
        let (connection, is_new) = match std::mem::take(self) {
            BrokerLink::Unsupported { since } if since.elapsed() < UNSUPPORTED_FOR => {
                return Err(self.mark_unsupported(since));
            }
            BrokerLink::Open(connection) if connection.is_open() => (connection, false),
            // A broker that doesn't know the request closes the connection, so no other request may share it.
            _ => (admin.client.open_connection(address).await.map_err(unknown)?, true),
        };
        match question.send(&connection).await {
            Ok(frame) => {
                *self = BrokerLink::Open(connection);
                Ok(frame)
            }
            // A broker that is stopping closes the connection too, but then it responds to no other request either.
            Err(closed @ CallError::Closed { .. }) if is_new => match admin.at(address).describe_node_briefly().await {
                Ok(node) if node.status.is_none() => Err(self.mark_unsupported(Instant::now())),
                _ => Err(unknown(closed)),
            },
            Err(error) => Err(unknown(error)),
        }
    }

    /// Stores that the broker doesn't describe its clients, and returns the reason.
    fn mark_unsupported(&mut self, since: Instant) -> UnknownClients {
        *self = BrokerLink::Unsupported { since };
        UnknownClients::OtherSoftware
    }
}

impl Question {
    /// Returns the question for the connections on which the clients that `filter` may match have named their groups.
    fn for_members(filter: &ClientFilter) -> Question {
        let ClientFilter { user, host, closed_within, .. } = filter.clone();
        let client_ids = filter.client_id.iter().cloned().collect();
        let filter = ClientFilter { user, host, closed_within, ..ClientFilter::default() };
        Question { filter, window: Duration::ZERO, only_members: true, client_ids }
    }

    /// Returns the question for the traffic of the connections that match `filter`.
    fn for_traffic(filter: &ClientFilter, window: Duration, members: &Members) -> Question {
        // A broker can't know the group of a connection that only fetches, but the members' client ids narrow it down.
        let of_group = filter.group.as_deref().map(|group| members.client_ids(group)).unwrap_or_default();
        let mut filter = filter.clone();
        if !of_group.is_empty() {
            filter.group = None;
        }
        let is_usable = (1..=CLIENT_IDS_MAX).contains(&of_group.len());
        let client_ids = if is_usable { of_group } else { filter.client_id.iter().cloned().collect() };
        Question { filter, window, only_members: false, client_ids }
    }

    async fn send(&self, connection: &Connection) -> Result<ResponseFrame, CallError> {
        let Question { filter, window, only_members, client_ids } = self;
        let host = filter.host.map(|host| host.to_string());
        let request = DescribeClientsRequest {
            window_ms: i32::try_from(window.as_millis()).unwrap_or(i32::MAX),
            max_connections: i32::MAX,
            closed_within_ms: i64::try_from(filter.closed_within.as_millis()).unwrap_or(i64::MAX),
            include_nodes: filter.include_nodes,
            only_with_errors: filter.only_with_errors,
            only_writers: filter.only_writers,
            only_readers: filter.only_readers,
            only_members: *only_members,
            topic: filter.topic.as_deref().map(sendable),
            group: filter.group.as_deref().map(sendable),
            user: filter.user.as_deref().map(sendable),
            host: host.as_deref(),
            client_ids: client_ids.iter().map(|id| sendable(id)).collect(),
        };
        connection.call_in(0, &request, *window).await
    }
}

/// Cuts a name to the longest string of the protocol.
fn sendable(name: &str) -> &str {
    &name[..name.floor_char_boundary(i16::MAX as usize)]
}

fn unknown(error: impl Into<CallError>) -> UnknownClients {
    UnknownClients::Request(RequestError::Call(error.into()))
}

/// Adds the connections and topics in a broker's response to `activity`, and what it lacks to `coverage`.
fn add_response(
    activity: &mut ClientActivity,
    coverage: &mut NodeCoverage,
    frame: &ResponseFrame,
) -> Result<(), RequestError> {
    let response = frame.read::<DescribeClientsResponse<'_>>()?;
    Refusal::check_with(response.error_code, response.error_message, || "the clients of the cluster".to_owned())?;
    let window = NodeWindow { node: coverage.node, end_ms: response.timestamp, length_ms: response.window_ms };
    let connections = response.connections.iter().map(|described| window.connection(&described));
    activity.connections.extend(connections);
    let load = |total: TopicTotal<'_>| TopicLoad {
        topic: total.name.to_owned(),
        writers: unsigned(total.writers),
        readers: unsigned(total.readers),
        rates: window.topic_rates(&total.in_window),
    };
    activity.topics.extend(response.topics.iter().map(load));
    coverage.missing_connections = unsigned(response.omitted_connections) + unsigned(response.forgotten_connections);
    coverage.missing_topics = unsigned(response.omitted_topics);
    Ok(())
}

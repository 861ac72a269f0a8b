//! Asks other nodes for their state, and for a place in their cluster.

use std::time::Duration;

use controller_runtime::membership::quorum_roster_request::is_kafkas_controller;
use net::outgoing::{Address, CallError, ClientSecurity, ConnectError, ConnectOptions, Connection};
use record::{BrokerId, Uuid};
use wire::ErrorCode;
use wire::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use wire::messages::join_cluster::{JoinClusterRequest, JoinClusterResponse};
use wire::messages::node_state::{Controller, NodeStateRequest, NodeStateResponse};

use crate::start::bootstrap_decision::{NO_ANSWER, SeedNodeState, StoredClusterMembership};

/// The size of the largest response that another node may send at a start, in bytes.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// The answer to a request to join a cluster.
#[derive(Debug)]
pub enum JoinResult {
    /// The cluster takes the node.
    Taken {
        /// The cluster, and the id that the node has in it.
        membership: StoredClusterMembership,
        /// The addresses of the cluster's controllers.
        controllers: Vec<Address>,
    },
    /// The cluster doesn't take the node. The text says why, and what to do.
    Refused {
        /// A sentence for the operator.
        reason: String,
        /// `true` if the cluster may take the node a moment later.
        is_retriable: bool,
    },
    /// No answer came. The text is the reason.
    Nothing(String),
}

/// Returns the options of connections that last for one or two requests. Each step may take `time_limit`.
pub fn connect_options(protection: ClientSecurity, time_limit: Duration) -> ConnectOptions {
    ConnectOptions {
        client_id: "ottla-node".to_owned(),
        software: "ottla",
        connect_timeout: time_limit,
        request_timeout: time_limit,
        max_response_bytes: RESPONSE_BYTES_MAX,
        protection,
    }
}

/// Returns the state of the node at `address`.
pub async fn ask_state(address: Address, options: ConnectOptions, request: NodeStateRequest<'_>) -> SeedNodeState {
    let ask = || async {
        let connection = Connection::open(&address, &options).await?;
        if is_kafkas_controller(&connection) {
            return Ok(None);
        }
        let response = connection.call_unlisted(&request).await?;
        response.read::<NodeStateResponse<'_>>().map(|response| Some(state_in(&response)))
    };
    let answer = match ask().await {
        // A node of Ottla closes its connections once, when it joins a cluster.
        Err(CallError::Closed { .. }) => ask().await,
        answer => answer,
    };
    match answer {
        Ok(Some(state)) => state,
        // A broker of Apache Kafka closes each connection, because it doesn't know the request.
        Ok(None) | Err(CallError::Closed { .. }) => match kafkas_cluster(&address, &options).await {
            Ok(Ok(cluster)) => SeedNodeState::Member { cluster, gives_ids: false },
            Ok(Err(reason)) => SeedNodeState::Unreachable(reason.to_owned()),
            Err(error) => SeedNodeState::Unreachable(short(&error)),
        },
        Err(error) => SeedNodeState::Unreachable(short(&error)),
    }
}

/// Asks the node at `address` to take this one into its cluster.
pub async fn ask_to_join(address: &Address, options: &ConnectOptions, request: &JoinClusterRequest<'_>) -> JoinResult {
    let answer = async {
        let connection = Connection::open(address, options).await?;
        let response = connection.call_unlisted(request).await?;
        response.read::<JoinClusterResponse<'_>>().map(|response| join_answer(&response))
    };
    answer.await.unwrap_or_else(|error| JoinResult::Nothing(error.to_string()))
}

fn state_in(response: &NodeStateResponse<'_>) -> SeedNodeState {
    if !response.error_code.is_none() {
        return SeedNodeState::Unreachable(refusal(response.error_message, response.error_code));
    }
    let id = |id: Uuid| (id != Uuid::ZERO).then_some(id);
    match id(response.cluster_id) {
        Some(cluster) => SeedNodeState::Member { cluster, gives_ids: true },
        None => SeedNodeState::Empty {
            id: Some(BrokerId(response.node_id)).filter(|node| *node != BrokerId::NONE),
            directory: response.directory_id,
            first_node: id(response.founder_directory_id),
        },
    }
}

fn join_answer(response: &JoinClusterResponse<'_>) -> JoinResult {
    if !response.error_code.is_none() {
        let reason = refusal(response.error_message, response.error_code);
        return JoinResult::Refused { reason, is_retriable: response.is_retriable };
    }
    let membership = StoredClusterMembership { cluster: response.cluster_id, node: BrokerId(response.node_id) };
    JoinResult::Taken {
        membership,
        controllers: response.controllers.iter().flat_map(|node| addresses(&node)).collect(),
    }
}

fn addresses(controller: &Controller<'_>) -> Vec<Address> {
    let listeners = controller.listeners.iter();
    listeners.map(|listener| Address { host: listener.host.to_owned(), port: listener.port }).collect()
}

fn refusal(message: Option<&str>, code: ErrorCode) -> String {
    message.map_or_else(|| code.to_string(), str::to_owned)
}

/// Returns the id of the cluster whose controller, one of Apache Kafka, is at `address`; or a clause that says why
/// there is none.
async fn kafkas_cluster(address: &Address, options: &ConnectOptions) -> Result<Result<Uuid, &'static str>, CallError> {
    const CONTROLLERS: i8 = 2;
    let connection = Connection::open(address, options).await?;
    let request = DescribeClusterRequest { endpoint_type: CONTROLLERS, ..Default::default() };
    let response = connection.call(&request).await?;
    let response = response.read::<DescribeClusterResponse<'_>>()?;
    Ok(match response.error_code {
        // A node of Ottla closes its connections when it joins a cluster.
        ErrorCode::NONE if !is_kafkas_controller(&connection) => Err("it has just started"),
        ErrorCode::NONE => response.cluster_id.parse().map_err(|_| "it belongs to no cluster"),
        _ => Err("it is a broker of Apache Kafka and no controller: name the listener of a controller"),
    })
}

/// Returns a clause on the reason why a node didn't answer, for a sentence that names the node.
fn short(error: &CallError) -> String {
    match error {
        CallError::Connect(ConnectError::NobodyListens { .. }) => "nobody listens there".to_owned(),
        CallError::Connect(ConnectError::UnknownHost { .. }) => "its name has no address".to_owned(),
        CallError::Connect(ConnectError::TimedOut { .. }) | CallError::TimedOut { .. } => NO_ANSWER.to_owned(),
        CallError::Connect(ConnectError::Io { source, .. }) => source.to_string(),
        error => error.to_string(),
    }
}

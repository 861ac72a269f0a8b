//! The questions of a starting node to the nodes that its settings name: the state of each, and a place in their
//! cluster.

use std::net::ToSocketAddrs;
use std::sync::Arc;
use std::time::Duration;

use config::Config;
use controller_runtime::membership::advertised_addresses::OwnAddresses;
use controller_runtime::membership::fatal_error::ClusterError;
use controller_runtime::membership::join_decision::{PROTOCOL_VERSIONS, with_last_advice};
use controller_runtime::membership::quorum_roster_request::{self, QuorumRosterAnswer};
use metadata::Endpoint;
use net::outgoing::{Address, ClientSecurity};
use record::Uuid;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, timeout};
use wire::messages::broker_registration::Listener;
use wire::messages::join_cluster::JoinClusterRequest;
use wire::messages::node_state::NodeStateRequest;

use super::peer_requests::{JoinResult, ask_state, ask_to_join, connect_options};
use crate::start::bootstrap_decision::{BootstrapFacts, SeedNodeState, StoredClusterMembership};
use crate::start::error::StartError;

/// The longest time that a node which has no cluster waits for each answer.
pub const TIMEOUT: Duration = Duration::from_secs(2);

/// The facts that each question to the named nodes needs.
pub struct SeedQueryContext<'a> {
    /// The settings of this node, which name the others.
    pub config: &'a Config,
    /// The addresses of this node itself.
    pub own: Arc<OwnAddresses>,
    /// The protection of connections to the named nodes.
    pub protection: ClientSecurity,
    /// The `directory.id` of the data directory, by which the cluster recognizes a node that returns; `None` if the
    /// directory is empty.
    pub directory: Option<Uuid>,
}

/// The refusals of a cluster to take this node, which may pass.
#[derive(Default)]
pub struct ClusterJoinRefusals {
    since: Option<Instant>,
}

impl ClusterJoinRefusals {
    /// Takes a refusal. Returns a sentence for the log if the node is to ask again, or the error with which it gives
    /// up.
    pub fn handle_refusal(
        &mut self,
        config: &Config,
        reason: String,
        is_retriable: bool,
    ) -> Result<String, StartError> {
        // The session of a replaced node ends in time, also if a new active controller has begun it again.
        let time_limit = 2 * config.cluster.times.session_timeout + TIMEOUT;
        match is_retriable {
            false => Err(StartError::NotTaken(reason)),
            true if self.since.get_or_insert_with(Instant::now).elapsed() > time_limit => {
                Err(StartError::NotTaken(with_last_advice(reason)))
            }
            true => Ok(format!("the cluster doesn't take this node yet: {reason}")),
        }
    }
}

/// Asks all named nodes for their states at the same time, and stores the answers in `starting`.
pub async fn ask_all(seed_query: &SeedQueryContext<'_>, starting: &mut BootstrapFacts, time_limit: Duration) {
    let request = state_request(starting, starting.stored.map(|stored| stored.cluster).unwrap_or_default());
    let mut answers = JoinSet::new();
    for (at, node) in seed_query.config.cluster.named.iter().enumerate() {
        if starting.named[at].state != SeedNodeState::Itself {
            let options = connect_options(seed_query.protection.clone(), time_limit);
            let (own, address, request) = (Arc::clone(&seed_query.own), address(&node.address), request.clone());
            answers.spawn(async move {
                match is_own(own, address.clone(), time_limit).await {
                    true => (at, SeedNodeState::Itself),
                    false => (at, ask_state(address, options, request).await),
                }
            });
        }
    }
    while let Some(Ok((at, state))) = answers.join_next().await {
        starting.named[at].state = state;
    }
}

/// Fails if a seed node of `cluster` runs a release before 0.41.0.
/// A node tells its release only to a request that names the node's cluster.
pub async fn check_releases(
    seed_query: &SeedQueryContext<'_>,
    starting: &BootstrapFacts,
    cluster: Uuid,
) -> Result<(), StartError> {
    let (request, options) =
        (state_request(starting, cluster), connect_options(seed_query.protection.clone(), TIMEOUT));
    let named = seed_query.config.cluster.named.iter().zip(&starting.named);
    for (node, _) in named.filter(|(_, asked)| asked.state == SeedNodeState::Member { cluster, gives_ids: true }) {
        let answer = quorum_roster_request::ask(&address(&node.address), &options, &request).await;
        if let QuorumRosterAnswer::TooOld(node) = answer {
            return Err(StartError::Cluster(ClusterError::OlderNode(node)));
        }
    }
    Ok(())
}

fn state_request(starting: &BootstrapFacts, cluster_id: Uuid) -> NodeStateRequest<'static> {
    NodeStateRequest {
        protocol_version: *PROTOCOL_VERSIONS.end(),
        cluster_id,
        node_id: starting.own_id().unwrap_or_default().0,
        directory_id: starting.directory,
        roster: &[],
    }
}

/// Returns whether the name in `address` has an IP address of this machine, and one of the node's ports. Without an
/// answer of DNS within `time_limit`, the address counts as that of another node.
pub async fn is_own(own: Arc<OwnAddresses>, Address { host, port }: Address, time_limit: Duration) -> bool {
    let resolve = move || (host, port).to_socket_addrs().is_ok_and(|mut all| all.any(|one| own.has_resolved(one)));
    matches!(timeout(time_limit, spawn_blocking(resolve)).await, Ok(Ok(true)))
}

/// Returns the place of a broker that doesn't become a member of the quorum. Controllers take it when it registers.
pub fn follow(
    seed_query: &SeedQueryContext<'_>,
    starting: &BootstrapFacts,
    (cluster, through): (Uuid, &[Address]),
) -> JoinResult {
    let node = starting.own_id().expect("a node without an id is refused before");
    let controllers = through.iter().map(Address::to_string).collect::<Vec<_>>().join(",");
    let role = match starting.finds_kafka() {
        true => "the controllers are those of Apache Kafka: this node is only a broker",
        false => "this broker fetches the metadata, so that the controllers need no access to its listeners",
    };
    tracing::info!(%cluster, %node, controllers, "{role}");
    let controllers = seed_query.config.cluster.named.iter().map(|node| address(&node.address)).collect();
    JoinResult::Taken { membership: StoredClusterMembership { cluster, node }, controllers }
}

/// Asks the members of the cluster, one after the other, to take this node. Returns the first answer.
pub async fn join(
    seed_query: &SeedQueryContext<'_>,
    starting: &BootstrapFacts,
    endpoints: &[Endpoint],
    (cluster, through): (Uuid, &[Address]),
) -> JoinResult {
    if starting.finds_kafka() {
        return follow(seed_query, starting, (cluster, through));
    }
    let roles = seed_query.config.cluster.roles;
    let listeners = endpoints.iter().map(|endpoint| Listener {
        name: &endpoint.listener,
        host: &endpoint.host,
        port: endpoint.port,
        security_protocol: endpoint.security_protocol.id(),
    });
    let request = JoinClusterRequest {
        protocol_version: *PROTOCOL_VERSIONS.end(),
        cluster_id: cluster,
        node_id: starting.own_id().unwrap_or_default().0,
        directory_ids: std::iter::once(starting.directory).chain(seed_query.directory).collect(),
        roles: i8::from(roles.broker) + 2 * i8::from(roles.controller),
        listeners: listeners.collect(),
        software_version: env!("CARGO_PKG_VERSION"),
        certificate_request: None,
    };
    let options = connect_options(seed_query.protection.clone(), TIMEOUT);
    let mut answer = JoinResult::Nothing("no member was asked".to_owned());
    for member in through {
        answer = ask_to_join(member, &options, &request).await;
        if !matches!(answer, JoinResult::Nothing(_)) {
            break;
        }
    }
    answer
}

/// Returns an address from the settings in the form that connections need.
pub fn address(endpoint: &config::Endpoint) -> Address {
    Address { host: endpoint.host.clone(), port: endpoint.port }
}

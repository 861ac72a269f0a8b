//! Asks another node for its roster: the members of the quorum, as it knows them.

use std::sync::Arc;

use access::Acl;
use metadata::Voter;
use net::outgoing::{Address, CallError, ConnectError, ConnectOptions, Connection};
use quorum::Roster;
use record::{BrokerId, Uuid};
use wire::ApiKey;
use wire::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use wire::messages::node_state::{NodeStateRequest, NodeStateResponse};

use super::cluster_acls;
use super::join_decision::PROTOCOL_VERSIONS;
use super::peer_addresses::addresses;

/// The result of asking an address for a roster.
#[derive(Debug, Clone)]
pub enum QuorumRosterAnswer {
    /// A node of the same cluster has sent its roster, and the ACLs on the cluster as far as it knows them.
    Roster(Box<Roster>, Vec<Arc<Acl>>),
    /// The node with this id belongs to the same cluster, and runs a release before 0.41.0.
    TooOld(BrokerId),
    /// A node of another cluster or of none has responded.
    OtherCluster,
    /// Nobody listens at the address.
    Vacant,
    /// Nothing is known about the address.
    Unknown,
}

impl QuorumRosterAnswer {
    /// Returns the answer in the `response` to a node of `cluster`.
    pub fn of(response: &NodeStateResponse<'_>, cluster: Uuid) -> QuorumRosterAnswer {
        match Roster::decode(response.roster) {
            _ if !response.error_code.is_none() => QuorumRosterAnswer::Unknown,
            _ if response.cluster_id != cluster => QuorumRosterAnswer::OtherCluster,
            Ok(roster) => QuorumRosterAnswer::Roster(Box::new(roster), cluster_acls::decode(&response.cluster_acls)),
            // The response names no release. But 0.5.0 sends no roster, and 0.16.0 a shorter one.
            Err(_) => QuorumRosterAnswer::TooOld(BrokerId(response.node_id)),
        }
    }

    /// Returns the roster, if a node of the same cluster has answered.
    pub fn roster(&self) -> Option<&Roster> {
        match self {
            QuorumRosterAnswer::Roster(roster, _) => Some(roster),
            QuorumRosterAnswer::TooOld(_)
            | QuorumRosterAnswer::OtherCluster
            | QuorumRosterAnswer::Vacant
            | QuorumRosterAnswer::Unknown => None,
        }
    }
}

/// Returns the request of the member `own` of `cluster`. `roster` is its encoded roster, or empty.
pub fn request<'r>(cluster: Uuid, own: &Voter, roster: &'r [u8]) -> NodeStateRequest<'r> {
    let (protocol_version, node_id) = (*PROTOCOL_VERSIONS.end(), own.node.0);
    NodeStateRequest { protocol_version, cluster_id: cluster, node_id, directory_id: own.directory, roster }
}

/// Sends `request` to the node at `address`, on a connection of its own.
pub async fn ask(address: &Address, options: &ConnectOptions, request: &NodeStateRequest<'_>) -> QuorumRosterAnswer {
    let answer = async {
        let connection = Connection::open(address, options).await?;
        if is_kafkas_controller(&connection) {
            return Ok(QuorumRosterAnswer::OtherCluster);
        }
        let response = connection.call_unlisted(request).await?;
        let response = response.read()?;
        let answer = QuorumRosterAnswer::of(&response, request.cluster_id);
        // Only a starting node sends no roster. Once it runs, the controllers refuse what is too old.
        if request.roster.is_empty() && answer.roster().is_some() && is_before_0_41(&connection, &response).await {
            return Ok(QuorumRosterAnswer::TooOld(BrokerId(response.node_id)));
        }
        Ok(answer)
    };
    match answer.await {
        Ok(answer) => answer,
        Err(CallError::Connect(ConnectError::NobodyListens { .. })) => QuorumRosterAnswer::Vacant,
        Err(_) => QuorumRosterAnswer::Unknown,
    }
}

/// Returns whether the node with this `state` lacks the requests of 0.41.0. The roster of 0.40.0 doesn't show that.
async fn is_before_0_41(connection: &Connection, state: &NodeStateResponse<'_>) -> bool {
    // A node that is still looking for its cluster responds to nothing else.
    if state.controllers.is_empty() {
        return false;
    }
    let request = DescribeClusterRequest { include_status: true, is_brief: true, ..Default::default() };
    let Ok(response) = connection.call(&request).await else { return false };
    let response = response.read::<DescribeClusterResponse<'_>>();
    response.is_ok_and(|response| (1..ApiKey::ERASE_KEYS.0).contains(&response.last_own_api_key))
}

/// Returns whether the node serves the elections among Apache Kafka's controllers. It would write an error with a stack
/// trace to its log for each request that it doesn't know.
pub fn is_kafkas_controller(connection: &Connection) -> bool {
    const VOTE: i16 = 52;
    connection.versions().iter().any(|api| api.api_key == VOTE)
}

/// Returns the addresses that the node with the roster `own` has to ask, by the roster `known`, which may be the same:
/// those of the other voters, and any other one that is listed for the node itself. A sole voter asks its learners.
/// `listener` is the name of the node's listener for nodes.
pub fn peers_to_query(own: &Roster, known: &Roster, listener: &str) -> Vec<Address> {
    let members = if own.votes_alone() { known.members().collect() } else { known.voters.iter().collect::<Vec<_>>() };
    let others = members.into_iter().filter(|member| member.node != own.own.node);
    let twins =
        known.members().filter(|member| member.node == own.own.node && !quorum::is_same_place(member, &own.own));
    others.chain(twins).flat_map(|member| addresses(&member.endpoints, listener)).collect()
}

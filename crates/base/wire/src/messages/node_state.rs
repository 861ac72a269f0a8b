//! NodeState: returns which cluster a node belongs to, and the controllers that the node knows. The API is an extension
//! of Ottla. ApiVersions does not list it, and Apache Kafka's nodes close the connection.
//!
//! A node that starts with empty directories sends this request to the nodes that its configuration names. It creates a
//! cluster only if all of them are empty too and expect the same node to do so.

use record::Uuid;

use crate::messages::broker_registration::Listener;
use crate::messages::create_acls::AclCreation;
use crate::{Array, ErrorCode, Message};

/// A request of a starting node for the state of another node.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20003, versions = 0..=0, flexible = 0..)]
pub struct NodeStateRequest<'a> {
    /// The highest version of the protocol between nodes that the starting node supports.
    pub protocol_version: i16,
    /// The id of the cluster that the starting node belongs to; zero if its directories are empty.
    pub cluster_id: Uuid,
    /// The id of the starting node; -1 if it has none yet.
    #[kafka(default = -1)]
    pub node_id: i32,
    /// The id of the log directory in which the starting node has its metadata log.
    pub directory_id: Uuid,
    /// The members of the quorum as the asking node knows them, in the encoding of the consensus; empty from a node
    /// that doesn't run yet.
    #[kafka(tag = 0)]
    pub roster: &'a [u8],
}

/// The cluster that a node belongs to, and the controllers that the node knows.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20003, versions = 0..=0, flexible = 0..)]
pub struct NodeStateResponse<'a> {
    /// The reason why the state is not returned; `NONE` means success.
    pub error_code: ErrorCode,
    /// A text that describes the error in `error_code` in more detail; null if there is none.
    pub error_message: Option<&'a str>,
    /// The lowest version of the protocol between nodes that the responding node supports.
    pub min_protocol_version: i16,
    /// The highest version of the protocol between nodes that the responding node supports.
    pub max_protocol_version: i16,
    /// The id of the node that responds; -1 if it has none yet.
    #[kafka(default = -1)]
    pub node_id: i32,
    /// The id of the log directory in which the responding node has its metadata log. A node that finds its own
    /// directory id here has asked itself.
    pub directory_id: Uuid,
    /// The id of the cluster that the responding node belongs to; zero if its directories are empty.
    pub cluster_id: Uuid,
    /// The directory id of the node that shall create the cluster, as an empty node expects it; zero if it does not
    /// know, or if it belongs to a cluster.
    pub founder_directory_id: Uuid,
    /// The node id of the active controller, whose addresses are in `controllers`; -1 if unknown.
    #[kafka(default = -1)]
    pub active_controller_id: i32,
    /// The controllers that the responding node knows.
    pub controllers: Array<'a, Controller<'a>>,
    /// The members of the quorum as the responding node knows them, in the encoding of the consensus; empty for a node
    /// of another cluster.
    #[kafka(tag = 0)]
    pub roster: &'a [u8],
    /// The ACLs on the cluster, by which a member without metadata knows who may send it some.
    #[kafka(tag = 1)]
    pub cluster_acls: Array<'a, AclCreation<'a>>,
}

/// A controller of the cluster, with its addresses.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct Controller<'a> {
    pub node_id: i32,
    /// The id of the log directory in which the controller has its metadata log; zero if unknown.
    pub directory_id: Uuid,
    /// The addresses of the controller, one entry for each listener.
    pub listeners: Array<'a, Listener<'a>>,
}

//! The messages that travel through the simulated network.

use std::sync::Arc;

use broker::simulated::{
    ClusterJoinRequest, FollowerFetchResponse, PartitionKey, SeedNodeState, StoredClusterMembership,
};
use controller::RequestError;
use metadata::{LogEnd, MetadataOp};
use observer::{
    ControllerAddress, MetadataFetchResult, NextMetadataFetch, ObserverFetchResponse, ReportedActiveController,
    SnapshotChunkResponse,
};
use quorum::Roster;
use record::{Offset, ProducerId, TransactionResult, Uuid};
use wire::messages::fetch::FetchRequest;

/// The number of a machine, which is also the port of its address. The client has number 0.
pub(crate) type MachineId = i32;

/// The number of the client.
pub(crate) const CLIENT: MachineId = 0;

/// One message on the network.
#[derive(Clone, Debug)]
pub(crate) enum Packet {
    /// A message between two members of the quorum.
    Quorum(quorum::RaftMessage),
    /// A request, with a number that its response repeats.
    Request(u64, Request),
    /// The response to the request with this number.
    Response(u64, Response),
}

impl Packet {
    /// Returns whether the message is about records, so that it doesn't concern the controllers.
    pub(crate) fn is_data(&self) -> bool {
        match self {
            Packet::Request(_, request) => request.is_data(),
            Packet::Response(_, response) => matches!(response, Response::Replicate(_)),
            Packet::Quorum(_) => false,
        }
    }

    /// Returns whether the message is a probe or a good answer to one, after which a process has nothing more to do.
    pub(crate) fn is_routine(&self) -> bool {
        matches!(self, Packet::Request(_, Request::Probe) | Packet::Response(_, Response::Probe(true)))
    }

    /// Returns the kind of the message; `None` for those that no filter treats on their own.
    pub(crate) fn kind(&self) -> Option<PacketKind> {
        match self {
            Packet::Request(_, Request::Replicate(_)) => Some(PacketKind::ReplicaFetch),
            Packet::Response(_, Response::Replicate(_)) => Some(PacketKind::ReplicaFetchResponse),
            Packet::Request(_, Request::Marker(_)) => Some(PacketKind::Marker),
            Packet::Request(_, Request::Controller(request) | Request::ControllerAfter(_, request)) => {
                Some(match request {
                    controller::Request::Change(MetadataOp::RegisterBroker(_)) => PacketKind::Registration,
                    controller::Request::Change(MetadataOp::AlterPartitions(_)) => PacketKind::IsrChange,
                    controller::Request::Change(MetadataOp::RecoverPartitions(_))
                    | controller::Request::Heartbeat(_)
                    | controller::Request::Sizes(_) => PacketKind::Report,
                    _ => PacketKind::Change,
                })
            }
            _ => None,
        }
    }
}

/// A kind of messages between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PacketKind {
    /// The fetch of a follower.
    ReplicaFetch,
    ReplicaFetchResponse,
    /// A request of a transaction coordinator.
    Marker,
    Registration,
    /// An AlterPartition request.
    IsrChange,
    /// A heartbeat, or another report that a broker repeats all the time.
    Report,
    /// Any other request to the controller.
    Change,
}

/// A request to a node.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    Fetch(NextMetadataFetch),
    Controller(controller::Request),
    /// A request whose sender has seen the controller's log end at this offset (ADR 57).
    ControllerAfter(Offset, controller::Request),
    /// Produce requests that arrive together, one for each record. They have successive numbers.
    Produce(Vec<NewRecord>),
    /// The frame of a request with which a coordinator ends a transaction.
    Marker(Vec<u8>),
    /// A fetch of a consumer.
    Consume(FetchRequest<'static>),
    /// A fetch of a follower.
    Replicate(FetchRequest<'static>),
    /// The question for the state of a node. A running node sends its greeting with it.
    State(Option<RosterGreeting>),
    Probe,
    Join(ClusterJoinRequest),
}

impl Request {
    /// Returns whether the request is about records.
    pub(crate) fn is_data(&self) -> bool {
        matches!(self, Request::Produce(_) | Request::Marker(..) | Request::Consume(_) | Request::Replicate(_))
    }
}

/// A record that a client sends to the leader of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NewRecord {
    pub(crate) partition: PartitionKey,
    pub(crate) content: RecordContent,
    /// `false` for `acks=1`.
    pub(crate) waits_for_all: bool,
}

/// The content of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecordContent {
    /// A value without a key.
    Plain(u64),
    /// The new value of a key, or its tombstone.
    Keyed { key: u8, value: Option<u64>, transaction: Option<TransactionalWrite> },
}

/// The producer of a record in a transaction, with the record's sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TransactionalWrite {
    pub(crate) producer: ProducerId,
    pub(crate) sequence: i32,
}

/// A record in the log of a compacted topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyedRecord {
    /// The new value of a key, or its tombstone. `transaction` is the producer whose transaction has the record.
    Value { key: u8, value: Option<u64>, transaction: Option<ProducerId> },
    /// The end of a producer's transaction.
    Marker(ProducerId, TransactionResult),
}

/// The response of a node.
#[derive(Clone, Debug)]
pub(crate) enum Response {
    Fetch(MetadataFetchResponse),
    Controller(Result<controller::ControllerResponse, RequestError>),
    /// The offset of the acknowledged record; `None` if the node refuses it.
    Produce(Option<Offset>),
    /// The frame of the response to a transaction coordinator.
    Marker(Vec<u8>),
    /// The batches that a consumer gets.
    Consume(Vec<u8>),
    /// The response of a leader to a follower.
    Replicate(FollowerFetchResponse),
    /// The state of a node, with its greeting if it has a cluster.
    State(SeedNodeState, Option<RosterGreeting>),
    /// The answer to a probe: `true` from a process, `false` if the machine refuses the connection.
    Probe(bool),
    Join(JoinResponse),
    /// The answer of a machine on which no process listens.
    Refused,
}

/// The knowledge of a running node about the members of its cluster.
#[derive(Clone, Debug)]
pub(crate) struct RosterGreeting {
    pub(crate) cluster: Uuid,
    pub(crate) roster: Box<Roster>,
}

/// The answer to a node that asks to join a cluster.
#[derive(Clone, Debug)]
pub(crate) enum JoinResponse {
    Taken(StoredClusterMembership),
    /// The node may ask again. The text is the reason.
    Later(String),
    /// The node must end. The text is the reason.
    Never(String),
}

/// The response to a fetch of the metadata log, with bytes of its own.
#[derive(Clone, Debug)]
pub(crate) struct MetadataFetchResponse {
    pub(crate) error_code: i16,
    pub(crate) leader: ReportedActiveController,
    pub(crate) content: MetadataLogPart,
}

/// The part of the metadata log in a response.
#[derive(Clone, Debug)]
pub(crate) enum MetadataLogPart {
    Records { high_watermark: Offset, records: Vec<u8> },
    Diverging(LogEnd),
    Checkpoint(LogEnd),
    Part { id: LogEnd, size: u64, position: u64, bytes: Vec<u8> },
}

impl MetadataFetchResponse {
    /// Returns the response in the type of the observer.
    pub(crate) fn answer(&self) -> MetadataFetchResult<'_> {
        let (error_code, leader) = (self.error_code, self.leader.clone());
        let mut fetched = ObserverFetchResponse {
            error_code,
            leader: leader.clone(),
            high_watermark: Offset(-1),
            diverging_epoch: None,
            snapshot_id: None,
            records: &[],
        };
        match &self.content {
            MetadataLogPart::Records { high_watermark, records } => {
                (fetched.high_watermark, fetched.records) = (*high_watermark, records);
            }
            MetadataLogPart::Diverging(end) => fetched.diverging_epoch = Some(*end),
            MetadataLogPart::Checkpoint(id) => fetched.snapshot_id = Some(*id),
            MetadataLogPart::Part { id, size, position, bytes } => {
                let (id, size, position) = (*id, *size, *position);
                return MetadataFetchResult::Snapshot(SnapshotChunkResponse {
                    error_code,
                    leader,
                    id,
                    size,
                    position,
                    bytes,
                });
            }
        }
        MetadataFetchResult::Fetch(fetched)
    }
}

/// Returns the address of a node.
pub(crate) fn address(node: MachineId) -> ControllerAddress {
    ControllerAddress { host: Arc::from("node"), port: port(node) }
}

/// Returns the port of a node.
pub(crate) fn port(node: MachineId) -> u16 {
    u16::try_from(node).expect("nodes have small numbers")
}

/// The messages that a node sends, each with its receiver.
pub(crate) type Outbox = Vec<(MachineId, Packet)>;

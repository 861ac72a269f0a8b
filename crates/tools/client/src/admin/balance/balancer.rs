//! The state and the switches of the balancer in Ottla's active controller.

use record::{BrokerId, PartitionIndex};
use wire::messages::balancer::{self, BalancerRequest, BalancerResponse};

use crate::{Admin, CallError, ErrorCode, Refusal, RequestError, TopicPartition};

/// A durable change of what the balancer does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BalancerAction {
    /// The balancer begins no more moves. Running moves continue.
    Pause,
    /// The balancer ends a pause.
    Resume,
    /// The balancer pauses, and cancels its running moves.
    Cancel,
    /// The balancer empties this node and keeps it empty, in every mode.
    Drain(BrokerId),
    /// The balancer ends the drain of this node, and cancels its moves away from the node.
    CancelDrain(BrokerId),
}

/// The state of the balancer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BalancerStatus {
    /// The value of `ottla.balance` that is in force: `off`, `join` or `continuous`.
    pub mode: String,
    /// The activity of the balancer: `idle`, `moving`, `paused` or `stuck`.
    pub state: String,
    /// The reason for the state, as a phrase for people; empty if the state needs none.
    pub reason: String,
    /// `true` after [`BalancerAction::Pause`] or [`BalancerAction::Cancel`]. Other pauses end by themselves.
    pub is_paused_by_operator: bool,
    /// The nodes that the balancer keeps empty.
    pub draining: Vec<BrokerId>,
    /// The value of `ottla.balance.exclude.topics` that is in force.
    pub excluded_topics: String,
    /// The value of `ottla.balance.disk.percent` that is in force.
    pub disk_percent: u8,
    /// The value of `ottla.balance.moves.per.node` that is in force.
    pub moves_per_node: usize,
    /// The number of moves in the balancer's latest plan that have not begun.
    pub planned_moves: u64,
    /// The number of bytes that the moves in `planned_moves` copy.
    pub planned_bytes: u64,
    /// The running moves that the balancer has begun.
    pub moves: Vec<BalancerMove>,
}

/// The running move of one replica, which the balancer has begun.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BalancerMove {
    /// The partition whose replica moves.
    pub partition: TopicPartition,
    /// The node that loses its replica.
    pub from: BrokerId,
    /// The node that gets a replica.
    pub to: BrokerId,
    /// The goal of the move, as [`MoveReason::name`](crate::MoveReason::name) returns it.
    pub reason: String,
    /// The size of the leader's log in bytes; `None` if unknown.
    pub bytes: Option<u64>,
    /// The size of the new replica in bytes; `None` if unknown.
    pub copied_bytes: Option<u64>,
}

impl Admin {
    /// Returns the state of the balancer; `None` if the cluster has none, because a node is one of Apache Kafka.
    ///
    /// # Errors
    /// The cluster refused, or nobody responded.
    pub async fn describe_balancer(&self) -> Result<Option<BalancerStatus>, RequestError> {
        match self.call_balancer(&BalancerRequest { action: BalancerRequest::DESCRIBE, node_id: -1 }).await {
            Err(error) if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => Ok(None),
            status => status.map(Some),
        }
    }

    /// Changes what the balancer does, and returns its state afterwards.
    ///
    /// # Errors
    /// The cluster refused, with UNSUPPORTED_VERSION if it has no balancer, or nobody responded.
    pub async fn alter_balancer(&self, action: BalancerAction) -> Result<BalancerStatus, RequestError> {
        let (action, BrokerId(node_id)) = match action {
            BalancerAction::Pause => (BalancerRequest::PAUSE, BrokerId::NONE),
            BalancerAction::Resume => (BalancerRequest::RESUME, BrokerId::NONE),
            BalancerAction::Cancel => (BalancerRequest::CANCEL, BrokerId::NONE),
            BalancerAction::Drain(node) => (BalancerRequest::DRAIN, node),
            BalancerAction::CancelDrain(node) => (BalancerRequest::CANCEL_DRAIN, node),
        };
        self.call_balancer(&BalancerRequest { action, node_id }).await
    }

    async fn call_balancer(&self, request: &BalancerRequest) -> Result<BalancerStatus, RequestError> {
        let subject = || "the balancer".to_owned();
        let unsupported = || {
            let message = "the cluster has none while a node is one of Apache Kafka";
            Refusal { subject: subject(), code: ErrorCode::UNSUPPORTED_VERSION, message: Some(message.to_owned()) }
        };
        let address = self.client.any_connection().await?.address().clone();
        // Apache Kafka logs an error for each request that it doesn't know. Only Ottla's nodes tell their status, and
        // only to clients that may describe the cluster, so the list of moves shows which of the two is missing.
        if self.at(&address).describe_node_briefly().await?.status.is_none() {
            self.list_reassignments().await?;
            return Err(unsupported().into());
        }
        // A broker under the controllers of Apache Kafka closes the connection, so no other request may share it.
        let frame = match self.client.open_connection(&address).await?.call_unlisted(request).await {
            // A node that has stopped closes its connections too, but answers no further request.
            Err(CallError::Closed { .. }) => {
                self.at(&address).describe_node_briefly().await?;
                return Err(unsupported().into());
            }
            frame => frame?,
        };
        let response = frame.read::<BalancerResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, subject)?;
        Ok(BalancerStatus::from_wire(&response))
    }
}

impl BalancerStatus {
    fn from_wire(response: &BalancerResponse<'_>) -> BalancerStatus {
        let running = |one: balancer::BalancerMove<'_>| BalancerMove {
            partition: TopicPartition { topic: one.topic.to_owned(), partition: PartitionIndex(one.partition_index) },
            from: BrokerId(one.from_node),
            to: BrokerId(one.to_node),
            reason: one.reason.to_owned(),
            bytes: u64::try_from(one.bytes).ok(),
            copied_bytes: u64::try_from(one.copied_bytes).ok(),
        };
        BalancerStatus {
            mode: response.mode.to_owned(),
            state: response.state.to_owned(),
            reason: response.reason.to_owned(),
            is_paused_by_operator: response.is_paused_by_operator,
            draining: response.draining_nodes.iter().map(BrokerId).collect(),
            excluded_topics: response.excluded_topics.to_owned(),
            disk_percent: u8::try_from(response.disk_percent).unwrap_or(0),
            moves_per_node: usize::try_from(response.moves_per_node).unwrap_or(0).max(1),
            planned_moves: u64::try_from(response.planned_moves).unwrap_or(0),
            planned_bytes: u64::try_from(response.planned_bytes).unwrap_or(0),
            moves: response.moves.iter().map(running).collect(),
        }
    }
}

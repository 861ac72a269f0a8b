//! The state of the balancer, as operators and metrics see it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use metadata::balance::marks::{BalancerMarks, MarkedMove};
use metadata::balance::settings::{BalanceMode, BalanceSettings};
use record::{BrokerId, PartitionIndex};

/// The state of the balancer with its reason, and the running moves.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BalancerStatus {
    /// The state of the balancer, and its numbers.
    pub summary: BalancerSummary,
    /// The reason for the state, as a phrase for people; empty if the state needs none.
    pub reason: String,
    /// The settings that are in force.
    pub settings: BalanceSettings,
    /// `true` if an operator has paused the balancer.
    pub is_paused_by_operator: bool,
    /// The nodes that the balancer keeps empty at the request of an operator.
    pub draining: Vec<BrokerId>,
    /// The running moves that the balancer has begun.
    pub moves: Vec<BalancerMove>,
}

/// The state of the balancer, and its numbers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BalancerSummary {
    /// The activity of the balancer.
    pub state: BalancerState,
    /// The number of running moves that the balancer has begun.
    pub running_moves: usize,
    /// The number of moves in the latest plan that have not begun.
    pub planned_moves: usize,
    /// The number of bytes that the planned moves copy.
    pub planned_bytes: u64,
}

/// The activity of the balancer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum BalancerState {
    /// The balancer has nothing to do.
    #[default]
    Idle,
    /// The balancer plans, or its moves run.
    Moving,
    /// The balancer begins no moves, because an operator has paused it or the cluster isn't steady.
    Paused,
    /// The balancer can't reach a goal, or has had to cancel a move.
    Stuck,
}

impl BalancerState {
    /// Returns the word for the state in responses and metrics.
    pub fn name(self) -> &'static str {
        match self {
            BalancerState::Idle => "idle",
            BalancerState::Moving => "moving",
            BalancerState::Paused => "paused",
            BalancerState::Stuck => "stuck",
        }
    }
}

/// A running move of the balancer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BalancerMove {
    pub topic: Arc<str>,
    /// The number of the partition in its topic.
    pub index: PartitionIndex,
    /// The brokers and the reason of the move.
    pub marked: MarkedMove,
    /// The size of the leader's log in bytes; `None` if unknown.
    pub bytes: Option<u64>,
    /// The size of the new replica in bytes; `None` if unknown.
    pub copied_bytes: Option<u64>,
}

/// The result of the balancer's latest review of the cluster.
#[derive(Debug, Default)]
pub(super) enum ReviewResult {
    #[default]
    NoTask,
    /// The balancer has a task that it has not reviewed yet.
    Planning,
    Held(Hold),
    AwaitsReport(BrokerId),
    /// Moves run. The fields count those that have not begun.
    Moving {
        moves: usize,
        bytes: u64,
    },
    /// No move is possible, for the reason in the text.
    Stuck(String),
    Balanced,
}

/// A reason why the balancer begins no moves for now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Hold {
    KafkaNode(BrokerId),
    NodeDown(BrokerId),
    UnderReplicated(Arc<str>, PartitionIndex),
    /// The nodes or the active controller have changed within this time.
    RecentChange(Duration),
    /// The files of replicas that have left a full disk may not be deleted yet.
    Deletion,
    OtherReassignments,
}

impl ReviewResult {
    /// Returns whether moves run, or only wait for a report.
    pub(super) fn is_busy(&self) -> bool {
        matches!(self, ReviewResult::AwaitsReport(_) | ReviewResult::Moving { .. })
    }

    /// Returns whether the balancer must plan again although the marks are unchanged: reports were missing, or the
    /// latest plan has only changed leaders.
    pub(super) fn needs_review(&self, marks: &BalancerMarks) -> bool {
        matches!(self, ReviewResult::AwaitsReport(_)) || (self.is_busy() && marks.moves.is_empty())
    }

    /// Returns whether the next review will probably plan. Brokers then continue reporting, so that the mark for
    /// reports doesn't change with each review.
    pub(super) fn needs_reports(&self, mode: BalanceMode) -> bool {
        match self {
            ReviewResult::Stuck(_) | ReviewResult::Held(Hold::OtherReassignments) => true,
            ReviewResult::Balanced => mode == BalanceMode::Continuous,
            _ => false,
        }
    }

    pub(super) fn summary(&self, marks: &BalancerMarks) -> BalancerSummary {
        let state = match self {
            _ if marks.is_paused => BalancerState::Paused,
            ReviewResult::Held(_) => BalancerState::Paused,
            ReviewResult::Stuck(_) => BalancerState::Stuck,
            ReviewResult::NoTask | ReviewResult::Balanced if marks.moves.is_empty() => BalancerState::Idle,
            _ => BalancerState::Moving,
        };
        let (planned_moves, planned_bytes) = match *self {
            ReviewResult::Moving { moves, bytes } => (moves, bytes),
            _ => (0, 0),
        };
        BalancerSummary { state, running_moves: marks.moves.len(), planned_moves, planned_bytes }
    }

    pub(super) fn reason(&self, marks: &BalancerMarks) -> String {
        match self {
            _ if marks.is_paused => "an operator has paused the balancer".to_owned(),
            ReviewResult::Held(hold) => hold.to_string(),
            ReviewResult::Stuck(reason) => reason.clone(),
            ReviewResult::Planning => "the next moves are being planned".to_owned(),
            ReviewResult::AwaitsReport(node) => format!("the next plan waits for the sizes of the logs on node {node}"),
            ReviewResult::NoTask | ReviewResult::Moving { .. } | ReviewResult::Balanced => String::new(),
        }
    }
}

impl fmt::Display for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Hold::KafkaNode(node) => write!(f, "node {node} runs Apache Kafka"),
            Hold::NodeDown(node) => write!(f, "node {node} is down"),
            Hold::UnderReplicated(topic, index) => write!(f, "{topic}-{index} has replicas that are not in sync"),
            Hold::RecentChange(delay) => {
                write!(f, "the nodes or the active controller have changed in the last {delay:?}")
            }
            Hold::Deletion => f.write_str("the files of moved replicas are being deleted"),
            Hold::OtherReassignments => f.write_str("other reassignments are running"),
        }
    }
}

//! Decides on the commands of operators to the balancer.

use metadata::balance::marks::{BalancerMarks, MarkedMove};
use metadata::balance::settings::BalanceMode;
use metadata::decide::TopicReplicationDefaults;
use metadata::{Image, Record, Refusal};
use record::BrokerId;

use super::running_moves;

/// The command of an operator to the balancer. Its effect outlasts restarts and changes of the active controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BalancerCommand {
    /// Changes nothing.
    Describe,
    /// Lets the balancer begin no moves. Running moves continue.
    Pause,
    /// Ends a pause.
    Resume,
    /// Pauses the balancer, and cancels its running moves.
    Cancel,
    /// Has the balancer keep a node empty, in all modes.
    Drain(BrokerId),
    /// Ends the drain of a node, and cancels the balancer's moves away from the node.
    CancelDrain(BrokerId),
}

/// Returns the records that carry out `command`. A repeated command changes nothing.
pub(super) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    mode: BalanceMode,
    command: BalancerCommand,
) -> Result<Vec<Record>, Refusal> {
    let before = BalancerMarks::read(image);
    let mut marks = before.clone();
    match command {
        BalancerCommand::Describe => {}
        BalancerCommand::Pause | BalancerCommand::Cancel => marks.is_paused = true,
        BalancerCommand::Resume => marks.is_paused = false,
        BalancerCommand::Drain(node) => {
            check_drain(image, node)?;
            if marks.draining.insert(node) && mode != BalanceMode::Off {
                marks.due.insert(node);
            }
        }
        BalancerCommand::CancelDrain(node) => {
            if marks.draining.remove(&node) {
                marks.due.remove(&node);
            }
        }
    }
    let is_cancelled = |marked: &MarkedMove| match command {
        BalancerCommand::Cancel => true,
        BalancerCommand::Drain(node) => marked.to == node,
        BalancerCommand::CancelDrain(node) => marked.from == node && before.draining.contains(&node),
        BalancerCommand::Describe | BalancerCommand::Pause | BalancerCommand::Resume => false,
    };
    let cancelled: Vec<_> = marks.moves.extract_if(.., |_, marked| is_cancelled(marked)).collect();
    Ok([running_moves::cancel(image, defaults, &cancelled), before.records_toward(&marks)].concat())
}

fn check_drain(image: &Image, node: BrokerId) -> Result<(), Refusal> {
    image.broker(node).ok_or(Refusal::BrokerIdNotRegistered(node))?;
    image.kafka_node().map_or(Ok(()), |other| {
        Err(Refusal::UnsupportedVersion(format!(
            "the balancer needs Ottla on all nodes, but node {other} runs Apache Kafka"
        )))
    })
}

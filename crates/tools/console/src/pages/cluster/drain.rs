//! The actions that begin and cancel the drain of a node.

use admin::cluster::drain::{self, DrainError};
use admin::cluster::kept_logs;
use admin::formatting::plural;
use client::{Admin, BalanceError, RegisteredBroker};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::plan::MovePlan;
use super::survey::{self, CHANGE_DEADLINE, NODE};
use crate::links;
use crate::route::{Action, Done};
use crate::ui::Section;
use crate::web::{Call, Command, PART_DEADLINE, Param, Problem, sentence, within};

impl From<DrainError> for Problem {
    fn from(error: DrainError) -> Problem {
        let message = sentence(&error.to_string());
        match error {
            DrainError::NoSuchNode(_) => Problem::not_found(message),
            DrainError::Impossible { hint, .. } => Problem { advice: hint.map(sentence), ..Problem::new(409, message) },
            DrainError::NotCancelled(refusals) => Problem::from(&refusals[0]),
            DrainError::Request(error) | DrainError::Balance(BalanceError::Request(error)) => error.into(),
            DrainError::Balance(_) => Problem::new(409, message),
        }
    }
}

/// Returns the node that the request names, and a client for a node that is in contact with the active controller.
async fn find_node(call: &Call) -> Result<(RegisteredBroker, Admin), Problem> {
    let (id, status) = (survey::node_of(call)?, survey::working_status(call).await?);
    // Teaches the client the addresses of the brokers.
    within(PART_DEADLINE, status.admin.describe_cluster()).await?;
    let broker = within(PART_DEADLINE, drain::find_node(id, &status.admin, &status.answers)).await?;
    Ok((broker, status.admin))
}

/// The drain of a node.
#[derive(Serialize, JsonSchema)]
pub struct DrainNode {
    /// The id of the node.
    node: i32,
    #[serde(flatten)]
    plan: MovePlan,
    #[serde(skip)]
    broker: RegisteredBroker,
    #[serde(skip)]
    admin: Admin,
}

impl Action for DrainNode {
    const NAME: &'static str = "drain-node";
    const TITLE: &'static str = "Drain node";
    const SUMMARY: &'static str =
        "Begins to move all partitions of a node to the others, so that the node can be removed.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[NODE];
    const IS_DESTRUCTIVE: bool = true;

    async fn plan(call: &Call) -> Result<DrainNode, Problem> {
        let (broker, admin) = find_node(call).await?;
        let plan = within(CHANGE_DEADLINE, drain::plan(broker.broker.id, &admin)).await?;
        let mut plan = MovePlan::of(&plan);
        plan.warnings.extend(kept_logs::warnings(broker.broker.id, &admin).await.iter().map(|text| sentence(text)));
        Ok(DrainNode { node: broker.broker.id.0, plan, broker, admin })
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!(self.node)
    }

    fn command(&self, call: &Call) -> Command {
        call.command(&["cluster", "drain"]).arg(self.node).flag("--no-wait", true)
    }

    fn preview(&self) -> Html {
        let partitions = plural(self.plan.total_moves + self.plan.running_moves, "partition");
        html! {
            p { (partitions) " will leave node " (self.node) ". It gets no new ones until the drain is cancelled." }
            (self.plan.show_warnings())
            (self.plan.show_shares())
            @if self.plan.total_moves > 0 { (self.plan.show_moves()) }
        }
    }

    async fn apply(self, _call: &Call) -> Result<Done, Problem> {
        // Without a deadline, because a refused drain has to take its cordon back.
        drain::begin(&self.broker, &self.admin).await?;
        Ok(Done { message: format!("Began to drain node {}.", self.node), next: links::cluster() })
    }
}

/// The end of a node's drain.
#[derive(Serialize, JsonSchema)]
pub struct CancelDrain {
    /// The id of the node.
    node: i32,
    /// The number of running moves away from the node.
    running_moves: u64,
    #[serde(skip)]
    broker: RegisteredBroker,
    #[serde(skip)]
    admin: Admin,
}

impl Action for CancelDrain {
    const NAME: &'static str = "cancel-drain";
    const TITLE: &'static str = "Cancel drain";
    const SUMMARY: &'static str = "Cancels the moves away from a node, and lets it get new partitions again.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[NODE];

    async fn plan(call: &Call) -> Result<CancelDrain, Problem> {
        let (broker, admin) = find_node(call).await?;
        let leaving = within(PART_DEADLINE, drain::leaving(broker.broker.id, &admin)).await?;
        Ok(CancelDrain { node: broker.broker.id.0, running_moves: leaving.len() as u64, broker, admin })
    }

    fn basis(&self) -> serde_json::Value {
        serde_json::json!(self.node)
    }

    fn command(&self, call: &Call) -> Command {
        call.command(&["cluster", "drain"]).arg(self.node).flag("--cancel", true)
    }

    fn preview(&self) -> Html {
        html! {
            p {
                (plural(self.running_moves, "move")) " away from node " (self.node) " will end. "
                "Partitions that have left it stay where they are."
            }
        }
    }

    async fn apply(self, _call: &Call) -> Result<Done, Problem> {
        let moves = drain::cancel(&self.broker, &self.admin).await?;
        Ok(Done { message: sentence(&drain::cancelled_text(&self.broker, moves)), next: links::node(self.node) })
    }
}

//! The moves that would balance the cluster or drain a node.

use admin::cluster::balance::{hidden_topics, is_balanced, summary, warnings};
use admin::cluster::status_poll::ClusterStatus;
use admin::formatting::plural;
use client::{BalanceGoal, BalancePlan, NodeShare, PlannedMove};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::moves::{self, LISTED_MAX};
use super::tabs::tabs;
use super::{nodes, survey};
use crate::route::View;
use crate::ui::{self, Column, Page, Section, Tone};
use crate::web::{Call, Problem, Url, sentence, within};

/// The moves that reach a goal. Running moves count as finished.
#[derive(Serialize, JsonSchema)]
pub struct MovePlan {
    /// The number of planned moves.
    pub total_moves: u64,
    /// The number of running moves.
    pub running_moves: u64,
    /// The bytes that the planned moves copy; null if a size is unknown.
    copy_bytes: Option<u64>,
    /// The time that the copies need at the brokers' rates; null if unknown.
    duration_ms: Option<u64>,
    /// The first 100 of the planned moves.
    moves: Vec<MovePlanEntry>,
    /// The share of each broker before and after the moves.
    nodes: Vec<MovePlanShare>,
    /// The things that the plan leaves out or can't reach, for people.
    pub warnings: Vec<String>,
    #[serde(skip)]
    summary: String,
    /// `true` if the shares lack the topics that the user may not describe.
    #[serde(skip)]
    has_hidden_topics: bool,
}

/// The planned move of one replica, or of a partition's preferred leader.
#[derive(Serialize, JsonSchema)]
struct MovePlanEntry {
    /// The name of the topic.
    topic: String,
    /// The number of the partition.
    partition: i32,
    /// The node that loses its replica, or its place as the preferred leader.
    from: i32,
    /// The node that gets a replica, or becomes the preferred leader.
    to: i32,
    /// The bytes that the move copies; null if unknown.
    copy_bytes: Option<u64>,
    /// The goal: `drain`, `racks`, `disk`, `topic-replicas`, `replicas` or `leaders`.
    reason: &'static str,
    #[serde(skip)]
    reason_words: String,
}

/// The numbers of replicas and of preferred leaders on one broker.
#[derive(Serialize, JsonSchema)]
struct MovePlanShare {
    /// The id of the broker.
    node: i32,
    /// The number of replicas before the moves.
    replicas: usize,
    /// The number of replicas after the moves.
    planned_replicas: usize,
    /// The number of partitions that prefer the broker as their leader, before the moves.
    leaders: usize,
    /// The number of partitions that prefer the broker as their leader, after the moves.
    planned_leaders: usize,
}

impl MovePlan {
    /// Returns the parts of `plan` that pages show.
    pub fn of(plan: &BalancePlan) -> MovePlan {
        let entry = |one: &PlannedMove| MovePlanEntry {
            topic: one.topic.to_string(),
            partition: one.index.0,
            from: one.from.0,
            to: one.to.0,
            copy_bytes: one.bytes,
            reason: one.reason.name(),
            reason_words: one.reason.to_string(),
        };
        let share = |&NodeShare { id, replicas, planned_replicas, leaders, planned_leaders, .. }: &NodeShare| {
            MovePlanShare { node: id.0, replicas, planned_replicas, leaders, planned_leaders }
        };
        MovePlan {
            total_moves: plan.moves.len() as u64,
            running_moves: plan.running as u64,
            copy_bytes: plan.bytes,
            duration_ms: plan.duration.map(|time| time.as_millis() as u64),
            moves: plan.moves.iter().take(LISTED_MAX).map(entry).collect(),
            nodes: plan.nodes.iter().map(share).collect(),
            warnings: warnings(plan).iter().map(|warning| sentence(warning)).collect(),
            summary: sentence(&summary(plan)),
            has_hidden_topics: hidden_topics(plan).is_some(),
        }
    }

    /// Shows the warnings.
    pub fn show_warnings(&self) -> Html {
        html! { @for warning in &self.warnings { (ui::callout(Tone::Warning, ui::prose(warning), None)) } }
    }

    /// Shows the shares of the brokers before and after the moves.
    pub fn show_shares(&self) -> Html {
        let change = |before: usize, after: usize| {
            let count = |count: usize| html! { @if self.has_hidden_topics { "≥ " } (ui::count(count as u64)) };
            html! { (count(before)) @if after != before { " → " strong { (count(after)) } } }
        };
        let row = |of: &MovePlanShare| {
            vec![nodes::link(of.node), change(of.replicas, of.planned_replicas), change(of.leaders, of.planned_leaders)]
        };
        let columns = [Column::text("Node"), Column::number("Replicas"), Column::number("Preferred leaders")];
        ui::table("Shares of the nodes", &columns, self.nodes.iter().map(row).collect())
    }

    /// Shows the moves, with their bytes and their time.
    pub fn show_moves(&self) -> Html {
        let row = |one: &MovePlanEntry| {
            let (link, size) = (moves::partition_link(&one.topic, one.partition), one.copy_bytes.map(ui::size));
            let size = size.unwrap_or_else(ui::unknown);
            vec![link, ui::nodes(&[one.from]), ui::nodes(&[one.to]), size, ui::text(&one.reason_words)]
        };
        let [partition, from, to, reason] = ["Partition", "From", "To", "Reason"].map(Column::text);
        let columns = [partition, from, to, Column::number("To copy"), reason];
        html! {
            (ui::table("Planned moves", &columns, self.moves.iter().map(row).collect()))
            (moves::more(self.total_moves, self.moves.len()))
            (ui::note(&self.summary))
        }
    }
}

/// Plans the moves that spread replicas and leaders evenly.
pub async fn even(status: &ClusterStatus) -> Result<BalancePlan, Problem> {
    let goal = BalanceGoal::Even { excluded_topics: Vec::new() };
    within(survey::CHANGE_DEADLINE, status.admin.plan_balance(&goal)).await
}

/// Returns whether `ottla cluster balance --apply` would do nothing but elect preferred leaders.
pub fn needs_only_elections(plan: &BalancePlan) -> bool {
    plan.moves.is_empty() && plan.running == 0 && plan.is_complete()
}

/// The answer to the question whether replicas and leaders are spread evenly.
#[derive(Serialize, JsonSchema)]
pub struct BalanceView {
    /// True if no replica needs to move, and all partitions have their preferred leaders.
    is_balanced: bool,
    /// The number of partitions that their preferred replica could lead now, and doesn't.
    elections: u64,
    /// The moves that would balance the cluster.
    plan: MovePlan,
    #[serde(skip)]
    needs_only_elections: bool,
    #[serde(skip)]
    has_balancer: bool,
}

impl View for BalanceView {
    const PATH: &'static str = "/cluster/balance";
    const SUMMARY: &'static str = "The moves that would spread replicas and leaders evenly. Nothing is changed.";
    const SECTION: Section = Section::Cluster;

    async fn load(call: &Call) -> Result<BalanceView, Problem> {
        let plan = even(&survey::working_status(call).await?).await?;
        Ok(BalanceView {
            is_balanced: is_balanced(&plan),
            elections: plan.elections.len() as u64,
            plan: MovePlan::of(&plan),
            needs_only_elections: needs_only_elections(&plan),
            has_balancer: plan.balancer.is_some(),
        })
    }

    fn page(&self, call: &Call) -> Page {
        let body = html! {
            (self.verdict(call))
            (self.plan.show_warnings())
            (ui::card("Shares", self.plan.show_shares()))
            @if self.plan.total_moves > 0 { (ui::card("Planned moves", self.plan.show_moves())) }
        };
        let run = Url::action("set-balancer-mode").with("mode", "continuous");
        let buttons = html! {
            @if self.plan.total_moves > 0 && self.has_balancer {
                (ui::primary_button("Let the balancer run", run))
            }
            @if self.needs_only_elections && self.elections > 0 {
                (ui::primary_button("Elect preferred leaders", Url::action("elect-preferred-leaders")))
            }
        };
        Page::new("Cluster", body).tabs(tabs("Balance")).actions(buttons).command(call.command(&["cluster", "balance"]))
    }
}

impl BalanceView {
    fn verdict(&self, call: &Call) -> Html {
        let (moves, running) = (plural(self.plan.total_moves, "move"), plural(self.plan.running_moves, "running move"));
        let (tone, text) = match (self.plan.total_moves, self.plan.running_moves) {
            (0, 1..) if self.is_balanced => (Tone::Neutral, format!("The cluster is balanced after {running}.")),
            (0, _) if self.is_balanced => (Tone::Good, "The cluster is balanced.".to_owned()),
            (0, _) if self.needs_only_elections && self.elections > 0 => {
                let partitions = plural(self.elections, "partition");
                (Tone::Neutral, format!("No replica needs to move, but the preferred replica could lead {partitions}."))
            }
            (0, _) => (Tone::Unknown, "Nothing can be moved now.".to_owned()),
            _ => (Tone::Neutral, format!("{moves} would balance the cluster.")),
        };
        let apply = call.command(&["cluster", "balance"]).flag("--apply", true);
        let advice = html! { p { "This command runs the moves once, and waits for them." } (ui::command(&apply)) };
        ui::callout(tone, text, (self.plan.total_moves > 0).then_some(advice))
    }
}

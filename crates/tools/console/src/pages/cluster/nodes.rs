//! The nodes of the cluster with their states and their shares of the partitions.

use admin::cluster::node_summary::{NodeState, NodeSummary};
use admin::cluster::overview::ClusterOverview;
use admin::cluster::status_poll::ClusterStatus;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::links;
use crate::ui::{self, Column, Tone};
use crate::web::sentence;

/// A broker or controller. Its numbers of partitions are null for a user who may not describe the cluster
/// and all its topics, and without a quorum.
#[derive(Serialize, JsonSchema)]
pub struct ClusterNode {
    /// The id of the node.
    pub id: i32,
    /// The address under which clients reach a broker, or other nodes a controller.
    pub address: String,
    /// The rack of the node (`broker.rack`).
    pub rack: Option<String>,
    /// The state: `running`, `no answer`, `fenced` or `down`.
    state: &'static str,
    /// True if the node is in service and answers.
    #[serde(skip)]
    pub is_running: bool,
    /// The part of the node in the quorum: `active controller`, `controller` or `broker`; null if unknown.
    pub role: Option<&'static str>,
    /// False for a node that is only a controller.
    pub is_broker: bool,
    /// True if the node gets no new partitions.
    pub is_cordoned: bool,
    /// The number of partitions that the node leads.
    pub leaders: Option<u64>,
    /// The number of partitions of which the node has a replica.
    pub replicas: Option<u64>,
    /// The number of the node's replicas that are not in sync.
    pub replicas_out_of_sync: Option<u64>,
    /// The reason why the numbers are null, if it lies in the topics that the user may not describe.
    #[serde(skip)]
    unknown_reason: Option<String>,
    #[serde(skip)]
    tone: Tone,
}

impl ClusterNode {
    /// Returns all nodes, sorted by id.
    pub fn all(status: &ClusterStatus, overview: &ClusterOverview) -> Vec<ClusterNode> {
        let has_counts = status.denial().is_none() && overview.health.is_some();
        let reason = overview.hidden_topics().map(|reason| sentence(&reason));
        overview.nodes.iter().map(|node| ClusterNode::of(node, has_counts, reason.clone())).collect()
    }

    fn of(node: &NodeSummary, has_counts: bool, unknown_reason: Option<String>) -> ClusterNode {
        let count = |count: usize| node.whole(count).filter(|_| has_counts).map(|count| count as u64);
        ClusterNode {
            id: node.broker.id.0,
            address: node.broker.address.to_string(),
            rack: node.broker.rack.clone(),
            state: node.state.word(),
            is_running: node.state == NodeState::Running,
            role: node.role,
            is_broker: node.has_partitions,
            is_cordoned: node.is_cordoned,
            leaders: count(node.leads),
            replicas: count(node.replicas),
            replicas_out_of_sync: count(node.out_of_sync),
            unknown_reason,
            tone: match node.state {
                NodeState::Running => Tone::Good,
                NodeState::Fenced => Tone::Warning,
                NodeState::Silent | NodeState::Down => Tone::Bad,
            },
        }
    }

    /// Says why the numbers of partitions are unknown, if topics are hidden from the user.
    pub fn unknown_note(&self) -> Html {
        self.unknown_reason.as_deref().map(ui::note).unwrap_or_default()
    }

    /// Shows the state, and whether the node is cordoned.
    pub fn badges(&self) -> Html {
        html! {
            (state_badge(self.tone, self.state))
            @if self.is_cordoned { " " (ui::badge(Tone::Warning, "Cordoned")) }
        }
    }
}

/// Shows a state that JSON has in lower case, such as `running`.
pub fn state_badge(tone: Tone, state: &str) -> Html {
    ui::badge(tone, sentence(state).trim_end_matches('.'))
}

/// Shows a number that may be unknown.
pub fn count_or_unknown(count: Option<u64>) -> Html {
    count.map_or_else(ui::unknown, ui::count)
}

/// Returns a link to the page of a node.
pub fn link(id: i32) -> Html {
    ui::link(&format!("Node {id}"), links::node(id))
}

/// Shows the nodes in a table. Racks and shares have columns only where they tell something.
pub fn table(nodes: &[ClusterNode]) -> Html {
    let has_racks = nodes.iter().any(|node| node.rack.is_some());
    let all_replicas: u64 = nodes.iter().filter_map(|node| node.replicas).sum();
    let has_shares = nodes.len() > 1 && all_replicas > 0;
    let mut columns = Vec::from(["Node", "State", "Role", "Address"].map(Column::text));
    columns.extend(has_racks.then(|| Column::text("Rack")));
    columns.extend(["Leaders", "Replicas", "Out of sync"].map(Column::number));
    columns.extend(has_shares.then(|| Column::text("Share of replicas")));
    let row = |node: &ClusterNode| {
        let role = node.role.map_or_else(ui::unknown, ui::text);
        let mut cells = vec![link(node.id), node.badges(), role, ui::name(&node.address)];
        cells.extend(has_racks.then(|| ui::optional(node.rack.as_deref(), ui::name)));
        cells.extend([node.leaders, node.replicas, node.replicas_out_of_sync].map(count_or_unknown));
        let share = || node.replicas.unwrap_or(0) as f64 / all_replicas as f64;
        cells.extend(has_shares.then(|| ui::meter(share(), Tone::Neutral)));
        cells
    };
    html! {
        (ui::table("Nodes", &columns, nodes.iter().map(row).collect()))
        (nodes.first().map(ClusterNode::unknown_note).unwrap_or_default())
    }
}

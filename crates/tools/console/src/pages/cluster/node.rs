//! The page of one node: its state, its last hour, its disks and its changed settings.

use std::time::Duration;

use admin::cluster::finding::{Finding, FindingSubject};
use admin::cluster::status_poll::ClusterStatus;
use client::{BrokerId, Config, ConfigOrigin, ConfigResource};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::disks::{self, BrokerDisks};
use super::health::ClusterFinding;
use super::history::LastHour;
use super::nodes::{ClusterNode, count_or_unknown};
use super::survey::{self, NODE};
use crate::links;
use crate::route::View;
use crate::ui::{self, Column, Page, Section};
use crate::web::{Call, PART_DEADLINE, Param, Part, Problem, Url, within};

/// One broker or controller.
#[derive(Serialize, JsonSchema)]
pub struct NodeView {
    #[serde(flatten)]
    node: ClusterNode,
    /// The problems of this node, and a lost quorum.
    problems: Vec<ClusterFinding>,
    /// The traffic of the node's clients, and the lag of the groups that it coordinates.
    history: Part<LastHour>,
    /// The disks of the node.
    disks: Part<BrokerDisks>,
    /// The settings that don't have their defaults, sorted by key.
    settings: Part<Vec<NodeSetting>>,
    #[serde(skip)]
    has_other_brokers: bool,
}

/// A setting of a node.
#[derive(Serialize, JsonSchema)]
struct NodeSetting {
    /// Kafka's key, such as `log.retention.ms`.
    key: String,
    /// The value; null if there is none, or if it is a secret.
    value: Option<String>,
    /// True for a secret, whose value brokers never send.
    is_sensitive: bool,
    /// The source of the value: `start`, `broker` or `all brokers`.
    origin: String,
}

impl View for NodeView {
    const PATH: &'static str = "/nodes/{node}";
    const SUMMARY: &'static str = "The state, the last hour, the disks and the changed settings of one node.";
    const SECTION: Section = Section::Cluster;
    const PARAMS: &'static [Param] = &[NODE];

    async fn load(call: &Call) -> Result<NodeView, Problem> {
        let (id, status) = (survey::node_of(call)?, survey::status(call).await?);
        let overview = survey::overview(&status).await?;
        let node = ClusterNode::all(&status, &overview).into_iter().find(|node| node.id == id.0);
        let node = node.ok_or_else(|| Problem::not_found(format!("The cluster has no node {id}.")))?;
        let is_broker = || match node.is_broker {
            true => survey::check_right(&status),
            false => Err(Problem::new(501, format!("Node {id} is only a controller, and serves no clients."))),
        };
        let (history, settings) = match is_broker() {
            Ok(()) => tokio::join!(LastHour::load(&status, std::slice::from_ref(&id)), settings(&status, id)),
            Err(problem) => (Err(problem.clone()), Err(problem)),
        };
        let concerns =
            |finding: &&Finding| [FindingSubject::Node(id), FindingSubject::LostQuorum].contains(&finding.subject);
        Ok(NodeView {
            problems: overview.problems.iter().filter(concerns).map(ClusterFinding::of).collect(),
            history: history.into(),
            disks: is_broker().map(|()| BrokerDisks::of(id, &overview)).into(),
            settings: settings.into(),
            has_other_brokers: survey::brokers(&status).iter().any(|other| *other != id),
            node,
        })
    }

    fn page(&self, call: &Call) -> Page {
        let node = &self.node;
        let figures = vec![
            ("Leaders", count_or_unknown(node.leaders)),
            ("Replicas", count_or_unknown(node.replicas)),
            ("Out of sync", count_or_unknown(node.replicas_out_of_sync)),
            ("Role", node.role.map_or_else(ui::unknown, ui::text)),
            ("Rack", ui::optional(node.rack.as_deref(), ui::name)),
        ];
        let body = html! {
            @for problem in &self.problems { (problem.show()) }
            (ui::stats(figures))
            (node.unknown_note())
            (ui::part(&self.history, |history| history.show_all(call.now().0)))
            @if node.is_broker {
                (ui::card("Disks", ui::part(&self.disks, |of| disks::table(std::slice::from_ref(of)))))
                (ui::card("Changed settings", ui::part(&self.settings, |all| show_settings(all, node.id, call))))
            }
        };
        let action = |name: &str| Url::action(name).with(NODE.name, node.id);
        let buttons = html! {
            @if node.is_cordoned {
                (ui::button("Cancel drain", action("cancel-drain")))
            } @else if self.has_other_brokers && (node.is_broker || node.replicas > Some(0)) {
                (ui::danger_button("Drain node", action("drain-node")))
            }
        };
        Page::new(&format!("Node {}", node.id), body)
            .parent("Cluster", links::cluster())
            .subtitle(html! { (node.badges()) " " (ui::name(&node.address)) })
            .actions(buttons)
            .command(call.command(&["config", "describe"]).option("--broker", node.id))
            .refreshing(Duration::from_secs(10))
    }
}

async fn settings(status: &ClusterStatus, id: BrokerId) -> Result<Vec<NodeSetting>, Problem> {
    survey::check_serving(status, id)?;
    let configs = within(PART_DEADLINE, status.admin.describe_configs(&ConfigResource::Broker(id))).await?;
    let setting = |Config { key, value, is_sensitive, origin, .. }| NodeSetting {
        key,
        value,
        is_sensitive,
        origin: origin.to_string(),
    };
    Ok(configs.into_iter().filter(|config| config.origin != ConfigOrigin::Default).map(setting).collect())
}

fn show_settings(settings: &[NodeSetting], node: i32, call: &Call) -> Html {
    let row = |setting: &NodeSetting| {
        let value = match setting.is_sensitive {
            true => html! { span.muted { "secret" } },
            false => ui::optional(setting.value.as_deref(), ui::name),
        };
        vec![ui::name(&setting.key), value, ui::text(&setting.origin)]
    };
    let columns = ["Setting", "Value", "Origin"].map(Column::text);
    html! {
        (ui::table("Changed settings", &columns, settings.iter().map(row).collect()))
        (ui::note("This command changes a setting while the node runs."))
        (ui::command(&call.command(&["config", "alter"]).option("--broker", node).option("--set", "KEY=VALUE")))
    }
}

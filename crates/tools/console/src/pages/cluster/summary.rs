//! The page of the cluster: nodes, moves, the balancer, the quorum and features.

use std::time::Duration;

use admin::cluster::feature_levels::FeatureLevels;
use maud::html;
use schemars::JsonSchema;
use serde::Serialize;

use super::balancer::BalancerState;
use super::features;
use super::health::ClusterHealth;
use super::moves::RunningMoves;
use super::nodes::{self, ClusterNode};
use super::quorum::MetadataQuorum;
use super::survey;
use super::tabs::tabs;
use crate::route::View;
use crate::ui::{self, Page, Section, Tone};
use crate::web::{Call, Part, Problem};

/// The nodes of the cluster, and the work of its controllers.
#[derive(Serialize, JsonSchema)]
pub struct ClusterSummary {
    /// The id of the cluster.
    cluster_id: String,
    /// The verdict, and the problems with their remedies.
    health: ClusterHealth,
    /// The brokers and controllers, sorted by id.
    nodes: Part<Vec<ClusterNode>>,
    /// The running moves of replicas.
    moves: Part<RunningMoves>,
    /// The state of the balancer.
    balancer: Part<BalancerState>,
    /// The quorum of the controllers.
    quorum: Part<MetadataQuorum>,
    /// The features, sorted by name.
    features: Part<Vec<FeatureLevels>>,
    /// The setting with which a node finds the cluster again after the loss of its data; null for a single node.
    rejoin_setting: Option<String>,
}

impl View for ClusterSummary {
    const PATH: &'static str = "/cluster";
    const SUMMARY: &'static str = "The nodes, the running moves, the balancer, the quorum and the features.";
    const SECTION: Section = Section::Cluster;

    async fn load(call: &Call) -> Result<ClusterSummary, Problem> {
        let status = survey::status(call).await?;
        let (overview, balancer, features) =
            tokio::join!(survey::overview(&status), BalancerState::load(&status), features::load(&status));
        // After the overview, from whose list of topics the client has learned the addresses of the brokers.
        let moves = RunningMoves::load(&status).await;
        Ok(ClusterSummary {
            cluster_id: status.description.cluster_id.clone(),
            health: ClusterHealth::of(&status, overview.as_ref()),
            rejoin_setting: overview.as_ref().ok().and_then(|overview| overview.setting.clone()),
            nodes: overview.map(|overview| ClusterNode::all(&status, &overview)).into(),
            moves: moves.into(),
            balancer: balancer.into(),
            quorum: MetadataQuorum::of(&status).into(),
            features: features.into(),
        })
    }

    fn page(&self, call: &Call) -> Page {
        let nodes = html! {
            (ui::part(&self.nodes, |all| nodes::table(all)))
            @if let Some(setting) = &self.rejoin_setting {
                (ui::note(html! { "A node that loses its data finds the cluster again with " (ui::code(setting)) "." }))
            } @else if self.nodes.known().is_some_and(|all| all.len() == 1) {
                (ui::note(html! { "To add a node, start it with " (ui::code("ottla serve --join HOST:PORT")) "." }))
            }
        };
        let buttons = self.balancer.known().map(BalancerState::buttons).unwrap_or_default();
        let cards = html! {
            (ui::card_with("Balancer", buttons, ui::part(&self.balancer, BalancerState::show)))
            (ui::card("Moves", ui::part(&self.moves, RunningMoves::show)))
            (ui::card("Quorum", ui::part(&self.quorum, |quorum| quorum.show(call.now().0))))
            (ui::card("Features", ui::part(&self.features, |all| features::show(all, call))))
        };
        let body = html! {
            @if self.health.tone != Tone::Good { (self.health.show()) }
            (ui::card("Nodes", nodes))
            (ui::columns(cards))
        };
        Page::new("Cluster", body)
            .tabs(tabs("State"))
            .command(call.command(&["cluster"]))
            .refreshing(Duration::from_secs(10))
    }
}

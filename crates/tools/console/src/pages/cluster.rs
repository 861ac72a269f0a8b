//! The overview, and the pages and actions for nodes, the quorum and moves of replicas.
//!
//! Each of them begins with [`survey`], which finds the nodes that answer. Later requests go only to those nodes, so a
//! frozen node delays a page once.

mod balancer;
mod disks;
mod drain;
mod elect;
mod events;
mod features;
mod health;
mod history;
mod mirrors;
mod moves;
mod node;
mod nodes;
mod overview;
mod plan;
mod quorum;
mod summary;
mod survey;
mod tabs;

use crate::route::Route;

/// Returns the routes of the overview and of the section "Cluster".
pub fn routes() -> Vec<Route> {
    vec![
        Route::view::<overview::Overview>(),
        Route::view::<summary::ClusterSummary>(),
        Route::view::<plan::BalanceView>(),
        Route::view::<events::EventsView>(),
        Route::view::<mirrors::LinksView>(),
        Route::view::<node::NodeView>(),
        Route::action::<balancer::SetBalancerMode>(),
        Route::action::<balancer::PauseBalancer>(),
        Route::action::<balancer::ResumeBalancer>(),
        Route::action::<balancer::CancelMoves>(),
        Route::action::<elect::ElectLeaders>(),
        Route::action::<drain::DrainNode>(),
        Route::action::<drain::CancelDrain>(),
    ]
}

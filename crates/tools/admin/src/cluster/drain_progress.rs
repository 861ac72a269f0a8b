//! [`Drains`]: the nodes that are being emptied, and how far they are.

use client::{Admin, BalancerStatus, BrokerId};

use super::node_summary::NodeSummary;
use crate::formatting::{plural, size};
use crate::moves::Moves;

/// The facts that tell a node which is being drained from one that is only cordoned or down.
#[derive(Default)]
pub(super) struct Drains {
    pub moves: Moves,
    balancer: Option<BalancerStatus>,
}

impl Drains {
    /// Asks the active controller, unless all `nodes` are in service and in sync.
    pub async fn load(nodes: &[NodeSummary], admin: &Admin) -> Drains {
        if nodes.iter().all(|node| !node.is_cordoned && !node.is_down() && node.out_of_sync == 0) {
            return Drains::default();
        }
        let (moves, balancer) = tokio::join!(Moves::load(admin), admin.describe_balancer());
        Drains { moves, balancer: balancer.ok().flatten() }
    }

    /// Returns the progress of the drain of `node` and the next step; `None` unless one is under way.
    pub fn progress(&self, node: &NodeSummary) -> Option<(String, String)> {
        let (id, leaving) = (node.broker.id, self.moves.leaving(node.broker.id));
        let balancer = self.balancer.as_ref().filter(|balancer| balancer.draining.contains(&id));
        let is_under_way = balancer.is_some() || (node.is_cordoned && leaving > 0);
        if !is_under_way || node.is_empty() {
            return None;
        }
        let at_least = if node.hidden_topics > 0 { "at least " } else { "" };
        let left = plural(node.replicas.max(leaving) as u64, "partition");
        let copied = balancer.and_then(|balancer| copied(balancer, id)).unwrap_or_default();
        let text = format!("it has {at_least}{left} left, of which {leaving} moving now{copied}");
        let step = match balancer.filter(|balancer| matches!(balancer.state.as_str(), "paused" | "stuck")) {
            Some(BalancerStatus { state, reason, .. }) => format!("the balancer is {state} ({reason})"),
            None => "wait until it is empty".to_owned(),
        };
        Some((text, format!("{step}; `ottla cluster drain {id} --cancel` ends the drain")))
    }
}

/// Returns the bytes of the running moves away from `node`, in words; `None` without moves, or if a size is unknown.
fn copied(balancer: &BalancerStatus, node: BrokerId) -> Option<String> {
    let moves = || balancer.moves.iter().filter(|one| one.from == node);
    let done = moves().map(|one| one.copied_bytes).sum::<Option<u64>>()?;
    let all = moves().map(|one| one.bytes).sum::<Option<u64>>().filter(|all| *all > 0)?;
    Some(format!(" ({} of {} copied)", size(done.min(all)), size(all)))
}

//! Checks, begins and cancels the drain of a node, which moves all its partitions to the others.

use client::{
    Admin, BalanceError, BalanceGoal, BalanceObstacle, BalancePlan, BalanceRun, BalancerAction, BrokerId, ConfigOrigin,
    ConfigResource, ErrorCode, Refusal, RegisteredBroker, RequestError, TopicPartition,
};

use super::balance::hidden_topics;
use super::kept_logs;
use super::node_statuses::NodeStatuses;
use super::placement::{CORDONED, ReplicaPlacer};
use crate::formatting::plural;

/// The reason why a drain can't begin, finish, or be cancelled.
#[derive(Debug, thiserror::Error)]
pub enum DrainError {
    /// No broker with this id is registered.
    #[error("the cluster has no node {0}")]
    NoSuchNode(BrokerId),
    /// The state of the cluster doesn't allow the drain.
    #[error("{reason}")]
    Impossible {
        /// The reason in words, which may contain the remedy.
        reason: String,
        /// The remedy, if `reason` has none.
        hint: Option<&'static str>,
    },
    /// The cluster has refused to cancel some moves. The list is not empty.
    #[error("{}", .0[0])]
    NotCancelled(Vec<Refusal>),
    /// A request has failed.
    #[error(transparent)]
    Request(#[from] RequestError),
    /// The moves could not begin.
    #[error(transparent)]
    Balance(#[from] BalanceError),
}

/// Returns the registration of the node `id`, which counts as fenced if the node is silent in `answers`.
pub async fn find_node(id: BrokerId, admin: &Admin, answers: &NodeStatuses) -> Result<RegisteredBroker, DrainError> {
    let known = admin.list_registered_brokers().await?.into_iter().find(|registered| registered.broker.id == id);
    let mut node = known.ok_or_else(|| match answers.0.contains_key(&id) {
        true => DrainError::Impossible {
            reason: format!("node {id} is only a controller, and has no partitions"),
            hint: None,
        },
        false => DrainError::NoSuchNode(id),
    })?;
    // A dead node is fenced only when its session has ended.
    node.is_fenced |= answers.is_silent(id);
    Ok(node)
}

/// Returns the moves that empty the node `id`, and changes nothing. Fails if the drain can't end as planned.
pub async fn plan(id: BrokerId, admin: &Admin) -> Result<BalancePlan, DrainError> {
    let plan = admin.plan_balance(&BalanceGoal::Drain(id)).await?;
    check(id, &plan, admin).await?;
    Ok(plan)
}

/// Returns the ids of the registered brokers from `first` on, sorted.
pub async fn brokers_from(first: BrokerId, admin: &Admin) -> Result<Vec<BrokerId>, RequestError> {
    let ids = admin.list_registered_brokers().await?.into_iter().map(|registered| registered.broker.id);
    Ok(ids.filter(|id| *id >= first).collect())
}

/// Returns the moves that empty each of the nodes `ids`, and changes nothing. Fails unless the cluster can spare all
/// these nodes at once.
pub async fn plan_together(ids: &[BrokerId], admin: &Admin) -> Result<Vec<BalancePlan>, DrainError> {
    let voters = admin.describe_quorum().await?.voters;
    let leaving = voters.iter().filter(|voter| ids.contains(&voter.id)).count();
    if 2 * leaving >= voters.len() {
        let reason =
            format!("the quorum would end: these nodes have {leaving} of {}", plural(voters.len() as u64, "vote"));
        return Err(DrainError::Impossible { reason, hint: Some("drain and remove one node at a time") });
    }
    let plans = admin.plan_drains(ids).await?;
    for (id, plan) in ids.iter().zip(&plans) {
        for obstacle in &plan.obstacles {
            if let BalanceObstacle::TooFewNodes { topic, index, .. } = obstacle {
                let reason = format!("{topic}-{index} has more replicas than nodes would remain in service");
                let hint = Some("start any node that is down, keep more nodes, or run `ottla topic replicas`");
                return Err(DrainError::Impossible { reason, hint });
            }
        }
        refuse_any(*id, &plan.obstacles.iter().collect::<Vec<_>>(), admin).await?;
        check(*id, plan, admin).await?;
    }
    // A warning is not enough, because nobody reads the output of a hook that succeeds.
    if let Some(names) = kept_logs::lost_with(ids, admin).await? {
        let reason = format!("deleted topics couldn't be undeleted without these nodes: {names}");
        let hint = Some("run `ottla topic undelete NAME` or `ottla topic discard NAME` first");
        return Err(DrainError::Impossible { reason, hint });
    }
    Ok(plans)
}

/// Fails if the drain of node `id` can't end as planned. Partitions without a leader count only if nothing else is
/// left, so that they don't keep the others from getting their replicas back.
async fn check(id: BrokerId, plan: &BalancePlan, admin: &Admin) -> Result<(), DrainError> {
    if let Some(topics) = hidden_topics(plan) {
        let reason = format!("what node {id} has is unknown: the cluster has {topics}");
        return Err(DrainError::Impossible { reason, hint: Some("a drain needs Describe on all topics") });
    }
    let has_work = !plan.moves.is_empty() || plan.running > 0;
    let counts = |obstacle: &&BalanceObstacle| !has_work || !matches!(obstacle, BalanceObstacle::NoLeader { .. });
    refuse_any(id, &plan.obstacles.iter().filter(counts).collect::<Vec<_>>(), admin).await?;
    if !plan.moves.is_empty() && plan.balancer.as_ref().is_some_and(|balancer| balancer.is_paused_by_operator) {
        let hint = Some("`ottla cluster balance --resume` ends the pause");
        let reason = "the balancer, which carries out drains, is paused".to_owned();
        return Err(DrainError::Impossible { reason, hint });
    }
    Ok(())
}

/// Fails with the reason and its remedy if `obstacles` keep partitions on node `id`.
pub async fn refuse_any(id: BrokerId, obstacles: &[&BalanceObstacle], admin: &Admin) -> Result<(), DrainError> {
    let has_leader = |obstacle: &&&BalanceObstacle| !matches!(obstacle, BalanceObstacle::NoLeader { .. });
    let reason = match obstacles.iter().find(has_leader) {
        Some(BalanceObstacle::TooFewNodes { topic, index, .. }) => {
            let placer = ReplicaPlacer::load(admin).await?;
            format!(
                "{topic}-{index} can't keep all its replicas, because only {} can take them: {}, or lower the \
                 number with `ottla topic replicas`{}",
                plural(placer.brokers_without(id) as u64, "other node"),
                placer.remedy(id),
                kept_logs::warnings(id, admin).await.iter().map(|warning| format!("; {warning}")).collect::<String>()
            )
        }
        Some(obstacle) => {
            let kept = kept_logs::space_advice(admin).await.map(|advice| format!("; {advice}"));
            format!("{obstacle}: add a node, or free disk space{}", kept.unwrap_or_default())
        }
        None if obstacles.is_empty() => return Ok(()),
        None => format!(
            "no other replica of {} is in sync: start node {id} again, continue without its records with \
             `ottla cluster elect`, or delete the topics",
            plural(obstacles.len() as u64, "partition")
        ),
    };
    Err(DrainError::Impossible { reason, hint: None })
}

/// Cordons the node and begins its drain. After a refusal nothing is changed.
pub async fn begin(node: &RegisteredBroker, admin: &Admin) -> Result<BalanceRun, DrainError> {
    let id = node.broker.id;
    // A fenced node cannot change its configs, and brokers older than KIP-1066 lack this one.
    let configs = if node.is_fenced { Vec::new() } else { admin.describe_configs(&ConfigResource::Broker(id)).await? };
    let Some(before) = configs.into_iter().find(|config| config.key == CORDONED) else {
        return Ok(admin.begin_balance(BalanceGoal::Drain(id)).await?);
    };
    // The cordon comes before the moves, so that no new partition lands on the node meanwhile.
    cordon(id, Some("*"), admin).await?;
    let run = admin.begin_balance(BalanceGoal::Drain(id)).await;
    if run.is_err() {
        // Only a dynamic value is written back; removing the cordon restores any other.
        cordon(id, before.value.as_deref().filter(|_| before.origin == ConfigOrigin::Broker), admin).await?;
    }
    Ok(run?)
}

/// Returns the partitions that are moving away from a node.
pub async fn leaving(id: BrokerId, admin: &Admin) -> Result<Vec<TopicPartition>, RequestError> {
    let moving = admin.list_reassignments().await?.into_iter();
    Ok(moving.filter(|found| found.removing.contains(&id)).map(|found| found.partition).collect())
}

/// Ends the drain and the cordon of a node, and returns the number of moves that were cancelled.
pub async fn cancel(node: &RegisteredBroker, admin: &Admin) -> Result<usize, DrainError> {
    let id = node.broker.id;
    let resource = ConfigResource::Broker(id);
    let configs = if node.is_fenced { Vec::new() } else { admin.describe_configs(&resource).await? };
    // Other values are the operator's own, and name single directories.
    let drained = configs.iter().find(|config| config.key == CORDONED && config.value.as_deref() == Some("*"));
    // Only an empty value replaces one from the node's file.
    let change =
        drained.map(|config| [(CORDONED.to_owned(), (config.origin != ConfigOrigin::Broker).then(String::new))]);
    if let Some(change) = &change {
        // Checked before the moves are cancelled, so that a refusal changes nothing.
        admin.validate_configs(&resource, change).await?;
    }
    let leaving = leaving(id, admin).await?;
    // First, or the balancer would begin the cancelled moves again.
    match admin.alter_balancer(BalancerAction::CancelDrain(id)).await {
        Err(error) if error.code() != Some(ErrorCode::UNSUPPORTED_VERSION) => return Err(error.into()),
        _ => {}
    }
    if !leaving.is_empty() {
        let outcomes = admin.cancel_reassignments(&leaving).await?;
        let refusals = outcomes.into_iter().filter_map(|(_, outcome)| outcome.err());
        // A move may have ended meanwhile.
        let refusals: Vec<_> = refusals.filter(|one| one.code != ErrorCode::NO_REASSIGNMENT_IN_PROGRESS).collect();
        if !refusals.is_empty() {
            return Err(DrainError::NotCancelled(refusals));
        }
    }
    if let Some(change) = &change {
        admin.alter_configs(&resource, change).await?;
    }
    Ok(leaving.len())
}

/// Returns the sentence that reports the end of the drain of `node`, for which `moves` were cancelled.
pub fn cancelled_text(node: &RegisteredBroker, moves: usize) -> String {
    let (id, moves) = (node.broker.id, plural(moves as u64, "move"));
    match node.is_fenced {
        true => {
            format!("{moves} away from node {id} cancelled; if it is cordoned, run this command again when it runs")
        }
        false => format!("node {id} can get new partitions again; {moves} away from it cancelled"),
    }
}

/// Sets the directories of a node that get no new partitions.
async fn cordon(id: BrokerId, directories: Option<&str>, admin: &Admin) -> Result<(), RequestError> {
    admin.alter_configs(&ConfigResource::Broker(id), &[(CORDONED.to_owned(), directories.map(str::to_owned))]).await
}

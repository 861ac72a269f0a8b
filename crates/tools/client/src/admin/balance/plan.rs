//! Turns the survey of a cluster into a plan, with the planner that the active controller uses too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::balance::{
    self, ClusterLayout, Move, MoveReason, NodeLayout, NodeState, Obstacle, PartitionLayout, PlanOptions, TopicLayout,
    settings,
};
use record::BrokerId;

use super::balancer::BalancerStatus;
use super::survey::ClusterSurvey;
use crate::{Admin, Broker, Partition, RequestError, Topic, TopicPartition};

/// The state that a plan leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BalanceGoal {
    /// Replicas and leaders are spread over racks, disks and brokers.
    Even {
        /// The topics that stay where they are, beside those in `ottla.balance.exclude.topics`. A name that ends with
        /// `*` is a prefix.
        excluded_topics: Vec<String>,
    },
    /// The node ends up without replicas, and no other replica moves.
    Drain(BrokerId),
}

/// The moves that reach a [`BalanceGoal`]. Running reassignments count as finished.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BalancePlan {
    /// All moves, in an order in which they can run one after the other.
    pub moves: Vec<Move>,
    /// The members of `moves` that may begin now and together.
    pub next: Vec<Move>,
    /// The partitions that their preferred replica could lead now, and doesn't.
    pub elections: Vec<TopicPartition>,
    /// The reasons why the goal is still missed after all moves.
    pub obstacles: Vec<Obstacle>,
    /// The share of each broker before and after the moves, sorted by id.
    pub nodes: Vec<NodeShare>,
    /// The brokers that have replicas, are down, and are not being drained.
    pub down: Vec<BrokerId>,
    /// The partitions that lack a leader or a replica in sync. Only a drain moves them, so a later plan may have more
    /// moves. Replicas that are being added or drained don't count.
    pub out_of_sync: Vec<TopicPartition>,
    /// The topics that running brokers store, and that the plan leaves out because the client may not describe them.
    pub hidden_topics: Vec<String>,
    /// The number of further topics that the client may not describe. Their brokers are down, so nobody names them.
    pub unnamed_topics: usize,
    /// The number of running reassignments; for a drain, only of partitions on the drained node.
    pub running: usize,
    /// The number of bytes that `moves` copy; `None` if the size of a partition is unknown.
    pub bytes: Option<u64>,
    /// The time that the copies need at the brokers' rates; `None` if a size or a rate is unknown, or has no limit.
    pub duration: Option<Duration>,
    /// The state of the controller's balancer; `None` if the cluster has none.
    pub balancer: Option<BalancerStatus>,
}

/// The numbers of replicas and of preferred leaders on one broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeShare {
    /// The id of the broker.
    pub id: BrokerId,
    /// The number of replicas before the planned moves.
    pub replicas: usize,
    /// The number of replicas after the planned moves.
    pub planned_replicas: usize,
    /// The number of partitions that prefer the broker as their leader, before the planned moves.
    pub leaders: usize,
    /// The number of partitions that prefer the broker as their leader, after the planned moves.
    pub planned_leaders: usize,
}

impl Admin {
    /// Returns the moves that reach `goal`, and changes nothing. Needs only Kafka's requests. Topics that the client
    /// may not describe are left out, and named in [`BalancePlan::hidden_topics`].
    ///
    /// # Errors
    /// The cluster refused, or nobody responded.
    pub async fn plan_balance(&self, goal: &BalanceGoal) -> Result<BalancePlan, RequestError> {
        Ok(BalancePlan::new(&ClusterSurvey::take(self).await?, goal))
    }

    /// Returns the plan of a drain for each of `nodes`, in which none of the others takes a replica. Changes nothing.
    ///
    /// # Errors
    /// The cluster refused, or nobody responded.
    pub async fn plan_drains(&self, nodes: &[BrokerId]) -> Result<Vec<BalancePlan>, RequestError> {
        let survey = ClusterSurvey::take(self).await?;
        let plan = |id: &BrokerId| {
            let goal = BalanceGoal::Drain(*id);
            let mut layout = layout(&survey, &goal);
            let leaving = layout.nodes.iter_mut().filter(|node| nodes.contains(&node.id));
            leaving.for_each(|node| node.state = NodeState::Draining);
            // The planner skips moving partitions, and would miss that they don't fit on the other nodes.
            layout.topics.iter_mut().flat_map(|topic| &mut topic.partitions).for_each(finish_move);
            BalancePlan::of_layout(&survey, &goal, &layout)
        };
        Ok(nodes.iter().map(plan).collect())
    }
}

impl BalancePlan {
    pub(super) fn new(survey: &ClusterSurvey, goal: &BalanceGoal) -> BalancePlan {
        BalancePlan::of_layout(survey, goal, &layout(survey, goal))
    }

    fn of_layout(survey: &ClusterSurvey, goal: &BalanceGoal, layout: &ClusterLayout) -> BalancePlan {
        let mut plan = balance::plan(layout, &options(survey, goal));
        let mut running = survey.running.len();
        if let BalanceGoal::Drain(node) = goal {
            // The planner also empties the nodes of earlier drains.
            plan.moves.retain(|one| one.from == *node);
            plan.next.retain(|one| one.from == *node);
            plan.obstacles.retain(|obstacle| node_of(obstacle) == *node);
            running = survey.running.values().filter(|one| one.replicas.contains(node)).count();
        }
        let nodes = shares(layout, &plan.moves);
        let is_draining = |id| layout.nodes.iter().any(|node| node.id == id && node.state == NodeState::Draining);
        let holders = nodes.iter().filter(|node| node.replicas > 0).map(|node| node.id);
        BalancePlan {
            elections: if matches!(goal, BalanceGoal::Drain(_)) { Vec::new() } else { elections(survey, layout) },
            down: holders.filter(|id| survey.report(*id).is_none() && !is_draining(*id)).collect(),
            out_of_sync: out_of_sync(layout, is_draining),
            hidden_topics: survey.hidden_topics.clone(),
            unnamed_topics: survey.unnamed_topics,
            bytes: plan.moves.iter().map(|one| one.bytes).sum(),
            duration: duration(survey, &plan.moves),
            balancer: survey.balancer.clone(),
            moves: plan.moves,
            next: plan.next,
            obstacles: plan.obstacles,
            nodes,
            running,
        }
    }

    /// Returns whether all brokers with replicas run, and all replicas are in sync. Otherwise a plan without moves
    /// doesn't show that the cluster is balanced.
    pub fn is_complete(&self) -> bool {
        self.down.is_empty() && self.out_of_sync.is_empty()
    }
}

/// Gives `partition` the replicas that it has after its running move.
fn finish_move(partition: &mut PartitionLayout) {
    let removing = std::mem::take(&mut partition.removing);
    let staying: Vec<BrokerId> = partition.replicas.iter().copied().filter(|id| !removing.contains(id)).collect();
    let is_in_sync = |id: &BrokerId| partition.isr.contains(id) || partition.adding.contains(id);
    let isr: Vec<BrokerId> = staying.iter().copied().filter(is_in_sync).collect();
    partition.replicas = staying.as_slice().into();
    partition.isr = isr.as_slice().into();
    partition.adding.clear();
}

fn out_of_sync(layout: &ClusterLayout, is_draining: impl Fn(BrokerId) -> bool) -> Vec<TopicPartition> {
    let is_whole = |one: &PartitionLayout| {
        let is_fine = |id: &BrokerId| one.isr.contains(id) || one.adding.contains(id) || is_draining(*id);
        one.has_leader && one.replicas.iter().all(is_fine)
    };
    let mut found = Vec::new();
    for topic in layout.topics.iter().filter(|topic| !topic.is_excluded) {
        let lacking = topic.partitions.iter().filter(|one| !is_whole(one));
        found.extend(lacking.map(|one| TopicPartition { topic: topic.name.to_string(), partition: one.index }));
    }
    found
}

fn node_of(obstacle: &Obstacle) -> BrokerId {
    match obstacle {
        Obstacle::TooFewNodes { node, .. }
        | Obstacle::NoRoom { node, .. }
        | Obstacle::NoLeader { node, .. }
        | Obstacle::FullDisk { node, .. } => *node,
    }
}

fn options(survey: &ClusterSurvey, goal: &BalanceGoal) -> PlanOptions {
    let (only_drains, defaults) = (matches!(goal, BalanceGoal::Drain(_)), PlanOptions::default());
    if let Some(BalancerStatus { moves_per_node, disk_percent, .. }) = survey.balancer {
        return PlanOptions { only_drains, moves_per_node, disk_percent };
    }
    let number = |key| survey.config(key)?.parse::<u8>().ok();
    PlanOptions {
        only_drains,
        moves_per_node: number(settings::MOVES_PER_NODE).map_or(defaults.moves_per_node, |moves| moves.max(1).into()),
        disk_percent: number(settings::DISK_PERCENT).unwrap_or(defaults.disk_percent),
    }
}

fn layout(survey: &ClusterSurvey, goal: &BalanceGoal) -> ClusterLayout {
    let (mut draining, mut excluded) = match &survey.balancer {
        Some(balancer) => (balancer.draining.clone(), vec![balancer.excluded_topics.as_str()]),
        None => (Vec::new(), survey.config(settings::EXCLUDED_TOPICS).into_iter().collect()),
    };
    match goal {
        BalanceGoal::Even { excluded_topics } => excluded.extend(excluded_topics.iter().map(String::as_str)),
        BalanceGoal::Drain(node) => draining.push(*node),
    }
    let topic = |topic: &Topic| TopicLayout {
        name: topic.name.as_str().into(),
        is_excluded: excluded.iter().any(|patterns| settings::is_excluded(patterns, &topic.name)),
        partitions: topic.partitions.iter().map(|partition| partition_layout(survey, topic, partition)).collect(),
    };
    ClusterLayout {
        nodes: survey.brokers.iter().map(|(broker, _)| node_layout(survey, broker, &draining)).collect(),
        topics: survey.topics.iter().map(topic).collect(),
    }
}

fn node_layout(survey: &ClusterSurvey, broker: &Broker, draining: &[BrokerId]) -> NodeLayout {
    let (id, report) = (broker.id, survey.report(broker.id));
    let cordoned_dirs = report.and_then(|report| report.configs.get("cordoned.log.dirs"));
    let is_cordoned = survey.cordoned.contains(&id) || cordoned_dirs.is_some_and(|dirs| dirs == "*");
    let state = match report {
        _ if draining.contains(&id) => NodeState::Draining,
        Some(_) if !is_cordoned => NodeState::Available,
        _ => NodeState::Unavailable,
    };
    NodeLayout { id, rack: broker.rack.as_deref().map(Arc::from), state, disk: report.and_then(|report| report.disk) }
}

fn partition_layout(survey: &ClusterSurvey, topic: &Topic, partition: &Partition) -> PartitionLayout {
    let named = TopicPartition { topic: topic.name.clone(), partition: partition.index };
    let running = survey.running.get(&named);
    PartitionLayout {
        index: partition.index,
        replicas: running.map_or(&partition.replicas, |running| &running.replicas).as_slice().into(),
        isr: partition.isr.as_slice().into(),
        adding: running.map(|running| running.adding.clone()).unwrap_or_default(),
        removing: running.map(|running| running.removing.clone()).unwrap_or_default(),
        has_leader: partition.leader != BrokerId::NONE,
        bytes: partition.isr.iter().filter_map(|id| survey.report(*id)?.sizes.get(&named).copied()).max(),
        is_in_cooldown: false,
    }
}

fn shares(layout: &ClusterLayout, moves: &[Move]) -> Vec<NodeShare> {
    // The last move of a partition wins.
    let planned: BTreeMap<_, _> = moves.iter().map(|one| ((&one.topic, one.index), &one.replicas)).collect();
    let empty = |id| NodeShare { id, ..NodeShare::default() };
    let mut shares: BTreeMap<BrokerId, NodeShare> = layout.nodes.iter().map(|node| (node.id, empty(node.id))).collect();
    for (topic, partition) in layout.topics.iter().flat_map(|of| of.partitions.iter().map(move |one| (of, one))) {
        let before: Vec<_> = partition.replicas.iter().copied().filter(|id| !partition.removing.contains(id)).collect();
        for (place, id) in before.iter().enumerate() {
            let share = shares.entry(*id).or_insert(empty(*id));
            share.replicas += 1;
            share.leaders += usize::from(place == 0);
        }
        for (place, id) in planned.get(&(&topic.name, partition.index)).copied().unwrap_or(&before).iter().enumerate() {
            let share = shares.entry(*id).or_insert(empty(*id));
            share.planned_replicas += 1;
            share.planned_leaders += usize::from(place == 0);
        }
    }
    shares.into_values().collect()
}

fn elections(survey: &ClusterSurvey, layout: &ClusterLayout) -> Vec<TopicPartition> {
    let available = layout.nodes.iter().filter(|node| node.state == NodeState::Available);
    let available: BTreeSet<BrokerId> = available.map(|node| node.id).collect();
    let could_lead =
        |one: &Partition, id: &BrokerId| one.leader != *id && one.isr.contains(id) && available.contains(id);
    let mut elections = Vec::new();
    for (topic, _) in survey.topics.iter().zip(&layout.topics).filter(|(_, layout)| !layout.is_excluded) {
        let due = topic.partitions.iter().filter(|one| one.replicas.first().is_some_and(|id| could_lead(one, id)));
        let due = due.map(|one| TopicPartition { topic: topic.name.clone(), partition: one.index });
        elections.extend(due.filter(|partition| !survey.running.contains_key(partition)));
    }
    elections
}

/// Returns the longest time that one broker needs to copy its new replicas, because all brokers copy in parallel.
fn duration(survey: &ClusterSurvey, moves: &[Move]) -> Option<Duration> {
    let mut incoming: BTreeMap<BrokerId, u64> = BTreeMap::new();
    for one in moves.iter().filter(|one| one.reason != MoveReason::Leaders) {
        let bytes = incoming.entry(one.to).or_default();
        *bytes = bytes.saturating_add(one.bytes?);
    }
    let mut seconds = incoming.into_iter().map(|(id, bytes)| Some(bytes.div_ceil(survey.copy_rate(id)?)));
    seconds.try_fold(0, |longest: u64, seconds| Some(longest.max(seconds?))).map(Duration::from_secs)
}

#[cfg(test)]
mod tests;

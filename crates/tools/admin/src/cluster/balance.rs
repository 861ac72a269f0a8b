//! The words for a plan of moves, and the switch for the mode of the balancer.

use client::{Admin, BalancePlan, BalancerStatus, ConfigResource, MoveReason, RequestError};

use crate::formatting::{duration, plural, size};

/// The reason why a cluster has no balancer.
pub const NO_BALANCER: &str = "the cluster has no balancer while a node is one of Apache Kafka";
/// The advice for a cluster without a balancer.
pub const APPLY_HINT: &str = "`ottla cluster balance --apply` works in every cluster";

/// The largest number of obstacles among the warnings of a plan.
const OBSTACLES_MAX: usize = 50;

/// Sets `ottla.balance` for the cluster, and returns the state of the balancer; `None` if the cluster has none.
pub async fn set_mode(mode: &str, admin: &Admin) -> Result<Option<BalancerStatus>, RequestError> {
    // Controllers without a balancer would store the config, and ignore it.
    if admin.describe_balancer().await?.is_none() {
        return Ok(None);
    }
    admin.alter_configs(&ConfigResource::AllBrokers, &[("ottla.balance".to_owned(), Some(mode.to_owned()))]).await?;
    admin.describe_balancer().await
}

/// Returns whether `plan` shows that nothing needs to move, and that all partitions have their preferred leaders.
pub fn is_balanced(plan: &BalancePlan) -> bool {
    let sees_all = plan.is_complete() && hidden_topics(plan).is_none();
    sees_all && plan.moves.is_empty() && plan.elections.is_empty() && plan.obstacles.is_empty()
}

/// Returns the numbers of moves, their bytes and their time in one line.
pub fn summary(plan: &BalancePlan) -> String {
    let leaders = plan.moves.iter().filter(|one| one.reason == MoveReason::Leaders).count();
    let (replicas, leaders) =
        (plural((plan.moves.len() - leaders) as u64, "replica"), plural(leaders as u64, "preferred leader"));
    let time = match (plan.duration, plan.bytes) {
        (Some(time), _) => format!("about {}", duration(time)),
        (None, Some(_)) => "unknown, because a node has no known limit for its rate".to_owned(),
        (None, None) => "unknown".to_owned(),
    };
    format!("to move: {replicas} and {leaders}; to copy: {}; time: {time}", size_or_unknown(plan.bytes))
}

/// Formats the size of a move, which may be unknown.
pub fn size_or_unknown(bytes: Option<u64>) -> String {
    bytes.map_or("unknown".to_owned(), size)
}

/// Returns a sentence for each thing that `plan` leaves out or can't reach.
pub fn warnings(plan: &BalancePlan) -> Vec<String> {
    let down = plan.down.iter().map(|id| format!("node {id} is down, so its partitions stay as they are"));
    let lacking = plan.out_of_sync.len() as u64;
    let lacking = (lacking > 0 && plan.down.is_empty())
        .then(|| format!("the plan leaves out {} with replicas that are out of sync", plural(lacking, "partition")));
    let hidden = hidden_topics(plan).map(|topics| format!("the plan leaves out {topics}"));
    let obstacles = plan.obstacles.iter().take(OBSTACLES_MAX).map(ToString::to_string);
    down.chain(lacking).chain(hidden).chain(obstacles).collect()
}

/// Returns the words for the topics that `plan` can't see; `None` if it sees all.
pub fn hidden_topics(plan: &BalancePlan) -> Option<String> {
    let count = plan.hidden_topics.len() + plan.unnamed_topics;
    let example = plan.hidden_topics.first().map(|first| format!(", such as `{first}`")).unwrap_or_default();
    (count > 0).then(|| format!("{} that this user may not describe{example}", plural(count as u64, "topic")))
}

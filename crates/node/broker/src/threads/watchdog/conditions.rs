//! Turns the beginning and the end of lasting faults of this node into events. Whoever finds such a fault logs it.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api::node::Node;
use host::ClockDoubt;
use metadata::events::{Event, kind};
use record::BrokerId;
use tokio::time::sleep;

/// The time between two checks.
const INTERVAL: Duration = Duration::from_secs(1);

/// A fault that lasts. A number is the index of a directory in `log.dirs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Full(usize),
    Failed(usize),
    WrongClock,
    LostSession,
    StrayLogs,
    RolledBackMetadata,
    FailingTiering,
    /// A voter that is no broker doesn't answer this node's active controller. A broker would be fenced.
    SilentController(BrokerId),
}

/// Looks for changes of the conditions, for ever.
pub async fn watch(node: &Node) {
    let mut before = BTreeSet::new();
    loop {
        sleep(INTERVAL).await;
        node.cluster.events.correct_clock(clock_error_ms(node).unwrap_or(0));
        let now = present(node);
        for condition in now.symmetric_difference(&before) {
            let event = condition.event(node, now.contains(condition));
            event.into_iter().for_each(|event| node.cluster.events.keep(event));
        }
        before = now;
    }
}

fn present(node: &Node) -> BTreeSet<Condition> {
    let mut present = BTreeSet::new();
    for (index, dir) in node.partitions.log_dirs.all().iter().enumerate() {
        present.extend(dir.is_full().then_some(Condition::Full(index)));
        present.extend(dir.failed().then_some(Condition::Failed(index)));
    }
    present.extend(clock_error_ms(node).map(|_| Condition::WrongClock));
    present.extend((node.metrics.stray_logs.load(Relaxed) > 0).then_some(Condition::StrayLogs));
    present.extend(node.cluster.peers.has_lost_session(node.clock.monotonic()).then_some(Condition::LostSession));
    let (view, health) = (node.view(), node.cluster.peers.quorum_health(node.clock.monotonic()));
    present.extend(view.is_rolled_back().then_some(Condition::RolledBackMetadata));
    present.extend(tiering_problem(node).map(|_| Condition::FailingTiering));
    let silent = health.silent_voters.into_iter().chain(health.silent_learners);
    let controllers = silent.filter(|id| view.image().is_only_controller(*id));
    present.extend(controllers.map(Condition::SilentController));
    present
}

fn tiering_problem(node: &Node) -> Option<String> {
    tier_runtime::status::problems(&node.view(), &node.partitions.remote_store).into_iter().next()
}

/// Returns the milliseconds by which the clock is known to be ahead, or behind if negative.
fn clock_error_ms(node: &Node) -> Option<i64> {
    match node.clock.doubt()? {
        ClockDoubt::Jumped(ms) | ClockDoubt::Differs(ms) => Some(ms),
        ClockDoubt::Unconfirmed => None,
    }
}

impl Condition {
    /// Returns the event that the condition has begun, or else that it has ended; `None` if its end proves nothing.
    fn event(self, node: &Node, has_begun: bool) -> Option<Event> {
        let (id, dirs) = (node.config.node_id, node.partitions.log_dirs.all());
        let of_dir = |index: usize, state: &str, cause: &str| {
            let text = format!("the log directory {} of node {id} {state}", dirs[index].path().display());
            Event::new(kind::DISK, text, cause)
        };
        let of_node = |state: &str, cause: &str| Event::new(kind::NODE, format!("node {id} {state}"), cause);
        Some(match (self, has_begun) {
            (Condition::Full(index), true) => of_dir(index, "refuses records", "its disk is full"),
            (Condition::Full(index), false) => of_dir(index, "takes records again", "its disk has room"),
            (Condition::Failed(index), _) => of_dir(index, "has failed", "an I/O error, which the node's log names"),
            (Condition::WrongClock, true) => {
                of_node("expires nothing", "its clock has jumped, or is not the majority's")
            }
            (Condition::WrongClock, false) => of_node("expires data again", "it trusts its clock"),
            (Condition::StrayLogs, false) => of_node("serves all its logs again", "an operator has adopted them"),
            (Condition::StrayLogs, true) => {
                of_node("keeps logs that it doesn't serve", "the metadata lacks them; see `ottla topic list --strays`")
            }
            (Condition::RolledBackMetadata, true) => {
                of_node("holds retention and compaction", "the metadata has lost changes; see `ottla cluster`")
            }
            (Condition::RolledBackMetadata, false) => {
                of_node("applies retention and compaction again", "an operator has accepted the metadata")
            }
            (Condition::FailingTiering, true) => of_node("has a fault in tiered storage", &tiering_problem(node)?),
            (Condition::FailingTiering, false) => {
                of_node("has no fault in tiered storage", "its requests succeed again")
            }
            (Condition::LostSession, true) => of_node("has lost its session", "it reaches no active controller"),
            (Condition::LostSession, false) => of_node("has a session again", "it reaches the active controller"),
            (Condition::SilentController(silent), true) => {
                let text = format!("node {silent}, which is only a controller, doesn't answer");
                Event::new(kind::NODE, text, "it has stopped, crashed, is frozen or is cut off")
            }
            // The node may have been removed, or this node's controller is no longer the active one.
            (Condition::SilentController(_), false) => return None,
        })
    }
}

//! Everything that is wrong with a cluster, each in a sentence with its remedy. `ottla cluster --check` fails on any.

use std::collections::BTreeMap;

use client::{BrokerId, NodeStatus, OverriddenSetting, Partition, Topic};
use serde_json::{Value, json};

use super::drain_progress::Drains;
use super::finding::FindingSubject::{Cluster, Node, Partitions};
use super::finding::{Finding, Severity};
use super::node_statuses::NodeStatuses;
use super::node_summary::{NodeState, NodeSummary};
use crate::formatting::plural;
use crate::moves::Moves;

/// The number of metadata records that a node may lack before `ottla cluster` warns.
const LAG_MAX: i64 = 1000;
/// The remedy for writes that wait. They also do if the node has no file descriptor left.
const OF_DISK: &str = "check the disk and the limit of open files; other replicas in sync take over by themselves";

/// Returns the problems of `nodes`. `voters` is the number of controllers, 0 if unknown.
pub(super) fn of_nodes(nodes: &[NodeSummary], voters: usize, drains: &Drains) -> Vec<Finding> {
    let mut problems: Vec<Finding> =
        nodes.iter().flat_map(|node| [state(node, drains), cordon(node, drains), offline(node)]).flatten().collect();
    let is_absent = |node: &&NodeSummary| matches!(node.state, NodeState::Down | NodeState::Silent);
    let absent =
        nodes.iter().filter(is_absent).filter(|node| node.role.is_some_and(|role| role.contains("controller")));
    if voters > 2 && voters.checked_sub(absent.count()) == Some(voters / 2 + 1) {
        let text = format!("only {} of {voters} controllers are known to run", voters / 2 + 1);
        problems.push(Finding::warning(Cluster, text, "one more failure ends the quorum"));
    }
    if voters == 2 {
        problems.push(Finding::warning(Cluster, "the cluster has two controllers, and needs both", "add a third node"));
    }
    problems
}

fn state(node: &NodeSummary, drains: &Drains) -> Option<Finding> {
    let (id, address) = (node.broker.id, &node.broker.address);
    let partitions = plural(node.replicas as u64, "partition");
    let if_it_runs = "If it runs, check its advertised.listeners and its log";
    if let Some((progress, step)) = drains.progress(node).filter(|_| node.state == NodeState::Down) {
        return Some(Finding::warning(Node(id), format!("node {id} is down and is being drained: {progress}"), step));
    }
    let (text, remedy) = match (node.state, node.replicas) {
        (NodeState::Down, _) if node.hidden_topics > 0 => {
            (format!("node {id} is down, and {}", unknown_replicas(node)), format!("start it. {if_it_runs}"))
        }
        (NodeState::Down, 0) => (
            format!("node {id} is down"),
            format!("start it, or remove it with `ottla cluster remove {id}`. {if_it_runs}"),
        ),
        (NodeState::Down, _) => (
            format!("node {id} is down and has {partitions}"),
            format!(
                "start it, or move them to other nodes with `ottla cluster drain {id}`; add a node first if all others \
                 have these partitions already. {if_it_runs}"
            ),
        ),
        (NodeState::Fenced, _) => (
            format!("node {id} runs but is not in service"),
            "wait if it is starting, and otherwise read its log".to_owned(),
        ),
        (NodeState::Silent, _) => (
            format!("node {id} doesn't answer at {address}"),
            "check that it runs, that this machine can reach it, and its advertised.listeners".to_owned(),
        ),
        (NodeState::Running, 1..) if !node.has_partitions => (
            format!("node {id} is only a controller, but has {partitions} from its time as a broker"),
            format!(
                "move them to other nodes with `ottla cluster drain {id}`, or start it with \
                 process.roles=broker,controller"
            ),
        ),
        (NodeState::Running, _) if node.lag.is_some_and(|lag| lag > LAG_MAX) => {
            (format!("node {id} is late"), "it lacks the latest changes of topics and settings".to_owned())
        }
        (NodeState::Running, _) => return None,
    };
    Some(Finding::warning(Node(id), text, remedy))
}

fn unknown_replicas(node: &NodeSummary) -> String {
    format!(
        "its partitions are unknown, because this user may not describe {}",
        plural(node.hidden_topics as u64, "topic")
    )
}

/// Returns the problem of a broker in service that lacks the listener at which the cluster was asked.
pub fn of_unlisted_broker(id: BrokerId) -> Finding {
    let text = format!("node {id} has no listener with the name of this one, so clients here can't use its partitions");
    let remedy = "give the listener the same name on all nodes; to see other problems, ask at another listener";
    Finding::outage(Node(id), text, remedy)
}

/// Returns the problems that a node reports of its disks, its logs and its listeners.
pub fn of_status(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let id = status.node;
    let hung = status.hung_log_dirs.iter().map(move |path| {
        let text = format!("the disk of node {id} with {path} hangs");
        Finding::outage(Node(id), text, OF_DISK)
    });
    let failed = status.failed_log_dirs.iter().map(move |path| {
        let text = format!("the log directory {path} of node {id} has failed");
        Finding::warning(Node(id), text, "the node's log names the error; repair the disk, and restart the node")
    });
    let strays = (status.stray_logs > 0).then(|| {
        let logs = plural(status.stray_logs as u64, "log");
        let text =
            format!("node {id} has started with {logs} of topics that the cluster doesn't have, or has on other nodes");
        let remedy = "`ottla topic list --strays` lists them, and `ottla topic adopt` brings them back. They may be the \
                      only copies, and transactions with them wait; move away those that nobody needs, and restart the \
                      node";
        Finding::warning(Node(id), text, remedy)
    });
    hung.chain(failed).chain(strays).chain(status.listener_mistakes.iter().map(move |mistake| {
        Finding::warning(
            Node(id),
            format!("node {id} runs with {mistake}"),
            "correct the setting, and restart the node",
        )
    }))
}

/// Returns the disks that stall, unless their own nodes have named them as hanging.
pub fn of_stalled_disks(answers: &NodeStatuses) -> Vec<Finding> {
    let is_named = |id| answers.statuses().any(|status| status.node == id && !status.hung_log_dirs.is_empty());
    let reported = answers.statuses().flat_map(|status| &status.stalled_disks);
    let stalled = reported.filter(|disk| !disk.is_only_slow && !is_named(disk.node));
    let finding = |(id, path): (BrokerId, &String)| {
        let text = format!("the disk of node {id} with {path} stalls");
        Finding::warning(Node(id), text, OF_DISK)
    };
    BTreeMap::from_iter(stalled.map(|disk| (disk.node, &disk.path))).into_iter().map(finding).collect()
}

fn cordon(node: &NodeSummary, drains: &Drains) -> Option<Finding> {
    let id = node.broker.id;
    (node.is_cordoned && !node.is_down()).then(|| {
        // The metadata say that all log directories of a node have failed by cordoning them.
        if node.offline > 0 {
            let text = format!("node {id} is cordoned, or all its disks have failed");
            return Finding::warning(Node(id), text, "it gets no new partitions");
        }
        if let Some((progress, step)) = drains.progress(node) {
            return Finding::warning(Node(id), format!("node {id} is being drained: {progress}"), step);
        }
        let next_step = match node.replicas {
            0 if !node.is_empty() => format!("{}: have another user check that it is empty", unknown_replicas(node)),
            0 => format!("stop it and run `ottla cluster remove {id}`"),
            _ => format!("empty it with `ottla cluster drain {id}`"),
        };
        let remedy = format!("{next_step}, or end the cordon with `ottla cluster drain {id} --cancel`");
        Finding::warning(Node(id), format!("node {id} is cordoned, so it gets no new partitions"), remedy)
    })
}

fn offline(node: &NodeSummary) -> Option<Finding> {
    let (id, replicas) = (node.broker.id, plural(node.offline as u64, "replica"));
    let text = format!("node {id} can't open the logs of {replicas}");
    (node.offline > 0).then(|| Finding::warning(Node(id), text, "read its log, and check its disks"))
}

/// Returns the problems of the partitions. `too_few_in_sync` is the number of those that refuse `acks=all`.
pub fn of_partitions(nodes: &[NodeSummary], topics: &[Topic], too_few_in_sync: usize, moves: &Moves) -> Vec<Finding> {
    let runs = |id: &BrokerId| {
        nodes.iter().any(|node| node.broker.id == *id && node.has_partitions && node.state == NodeState::Running)
    };
    let all_run = |partition: &Partition| partition.replicas.iter().all(runs);
    let count = |is_counted: &dyn Fn(&Partition) -> bool| {
        topics.iter().flat_map(|topic| &topic.partitions).filter(|partition| is_counted(partition)).count()
    };
    let is_led = |partition: &Partition| partition.leader != BrokerId::NONE;
    let is_out = |node: &NodeSummary| node.replicas > 0 && (!node.has_partitions || node.state != NodeState::Running);
    let remedy = match nodes.iter().any(|node| node.has_partitions && node.state == NodeState::Down) {
        true => "start the nodes that are down",
        false if nodes.iter().any(is_out) => "see the nodes above",
        false => "wait until the followers have caught up; if they don't, read the logs of their nodes",
    };
    let lost_disk = "wait if one is starting. If a disk failed or was replaced, bring it back, or continue without its \
                     records with `ottla cluster elect`";
    let finding = |severity, count: usize, before: &str, after: &str, remedy: &str| {
        let text = format!("{before} {}{after}", plural(count as u64, "partition"));
        (count > 0).then(|| Finding { severity, text, remedy: remedy.to_owned(), subject: Partitions })
    };
    let lacking_replicas = |topic: &Topic| {
        topic.partitions.iter().filter(|one| is_led(one) && moves.is_under_replicated(&topic.name, one)).count()
    };
    let (abandoned, stuck, out_of_sync) = (
        count(&|one| !is_led(one) && !one.replicas.iter().any(runs)),
        count(&|one| !is_led(one) && all_run(one)),
        topics.iter().map(lacking_replicas).sum(),
    );
    let refused = ", so producers with acks=all get errors, and consumers may not get the latest records";
    let fragile = ", so no further node should be stopped";
    let found = [
        waiting(topics, runs),
        finding(Severity::Outage, abandoned, "no broker leads", "", remedy),
        finding(Severity::Outage, stuck, "no broker leads", " although the nodes run", lost_disk),
        finding(Severity::Outage, too_few_in_sync, "too few replicas are in sync in", refused, remedy),
        finding(Severity::Warning, out_of_sync, "replicas are out of sync in", fragile, remedy),
    ];
    found.into_iter().flatten().collect()
}

/// Describes the partitions that have no leader although some of their replicas run: they wait for the others.
fn waiting(topics: &[Topic], runs: impl Fn(&BrokerId) -> bool) -> Option<Finding> {
    let is_waiting = |one: &&Partition| {
        one.leader == BrokerId::NONE && one.replicas.iter().any(&runs) && !one.replicas.iter().all(&runs)
    };
    let waiting: Vec<&Partition> = topics.iter().flat_map(|topic| &topic.partitions).filter(is_waiting).collect();
    let mut absent: Vec<BrokerId> =
        waiting.iter().flat_map(|one| &one.replicas).copied().filter(|id| !runs(id)).collect();
    absent.sort_unstable();
    absent.dedup();
    let ids: Vec<String> = absent.iter().map(ToString::to_string).collect();
    let (nodes, them) = if ids.len() == 1 { ("node", "it") } else { ("nodes", "them") };
    let wait = if waiting.len() == 1 { "waits" } else { "wait" };
    (!waiting.is_empty()).then(|| {
        let (partitions, ids) = (plural(waiting.len() as u64, "partition"), ids.join(", "));
        Finding::outage(
            Partitions,
            format!("{partitions} {wait} for {nodes} {ids}, which may have records that the running nodes lack"),
            format!("start {them}, or continue without these records with `ottla cluster elect`"),
        )
    })
}

/// A setting that is not in force, with the nodes that were started with it.
#[derive(Debug)]
pub struct IneffectiveSetting {
    setting: OverriddenSetting,
    nodes: Vec<BrokerId>,
}

impl IneffectiveSetting {
    /// Returns the settings that the nodes have reported, each one once.
    pub fn all(answers: &NodeStatuses) -> Vec<IneffectiveSetting> {
        let mut nodes: BTreeMap<&OverriddenSetting, Vec<BrokerId>> = BTreeMap::new();
        for status in answers.statuses() {
            status.overridden.iter().for_each(|setting| nodes.entry(setting).or_default().push(status.node));
        }
        nodes.into_iter().map(|(setting, nodes)| IneffectiveSetting { setting: setting.clone(), nodes }).collect()
    }

    /// Returns whether the setting is a problem. The cluster stores `min.insync.replicas` by itself, and records depend
    /// on it; other configs are stored because an operator wanted to override the files.
    pub fn is_problem(&self) -> bool {
        self.setting.key == "min.insync.replicas"
    }

    /// Describes the setting for people.
    pub fn finding(&self) -> Finding {
        let OverriddenSetting { key, value, in_force, command } = &self.setting;
        let ids: Vec<String> = self.nodes.iter().map(BrokerId::to_string).collect();
        let nodes = format!("{} {}", if ids.len() == 1 { "node" } else { "nodes" }, ids.join(", "));
        let text = format!(
            "{key}={value} in the settings of {nodes} is not in effect, because the cluster has stored {in_force}"
        );
        Finding::warning(Cluster, text, format!("run `{command}`, or remove the setting"))
    }

    /// Describes the setting for scripts.
    pub fn json(&self) -> Value {
        let OverriddenSetting { key, value, in_force, command } = &self.setting;
        let nodes: Vec<i32> = self.nodes.iter().map(|node| node.0).collect();
        json!({"key": key, "value": value, "nodes": nodes, "in_force": in_force, "command": command})
    }
}

#[cfg(test)]
mod tests {
    use client::{LeaderEpoch, PartitionIndex, TopicId};

    use super::*;

    #[track_caller]
    fn assert_begin(found: &[Finding], expected: &[&str]) {
        let all_begin = found.iter().zip(expected).all(|(found, expected)| found.to_string().starts_with(expected));
        assert!(found.len() == expected.len() && all_begin, "{found:#?}");
    }

    #[test]
    fn each_problem_of_a_node_has_a_remedy() {
        let idle = Drains::default();
        let nodes = [
            NodeSummary::example(1, NodeState::Running, 3),
            NodeSummary::example(2, NodeState::Down, 3),
            NodeSummary { is_cordoned: true, ..NodeSummary::example(3, NodeState::Down, 0) },
            NodeSummary { lag: Some(5000), ..NodeSummary::example(4, NodeState::Running, 0) },
            NodeSummary::example(5, NodeState::Fenced, 0),
            NodeSummary::example(6, NodeState::Silent, 3),
            NodeSummary { is_cordoned: true, offline: 2, ..NodeSummary::example(7, NodeState::Running, 3) },
        ];
        let expected = [
            "node 2 is down and has 3 partitions: start it",
            "node 3 is down: start it, or remove it with `ottla cluster remove 3`",
            "node 4 is late",
            "node 5 runs but is not in service",
            "node 6 doesn't answer at host-6:9092",
            "node 7 is cordoned",
            "node 7 can't open the logs of 2 replicas",
        ];
        assert_begin(&of_nodes(&nodes, 3, &idle), &expected);
        for (replicas, step) in [(3, "empty it"), (0, "stop it and run `ottla cluster remove 1`")] {
            let drained = NodeSummary { is_cordoned: true, ..NodeSummary::example(1, NodeState::Running, replicas) };
            assert!(cordon(&drained, &idle).unwrap().remedy.contains(step));
        }
        assert_begin(&of_nodes(&nodes[..1], 1, &idle), &[]);
        assert_begin(&of_nodes(&nodes[..1], 2, &idle), &["the cluster has two controllers"]);
        let absent = NodeSummary { role: Some("controller"), ..NodeSummary::example(2, NodeState::Down, 0) };
        assert_begin(&of_nodes(&[absent], 3, &idle), &["node 2 is down", "only 2 of 3 controllers are known to run"]);
    }

    #[test]
    fn operators_are_told_to_start_nodes_only_if_some_are_down() {
        let found = |second: NodeState, leader: i32, isr: &[i32], too_few| {
            let partition = Partition {
                index: PartitionIndex(0),
                leader: BrokerId(leader),
                leader_epoch: LeaderEpoch(0),
                replicas: vec![BrokerId(1), BrokerId(2)],
                isr: isr.iter().copied().map(BrokerId).collect(),
                offline_replicas: Vec::new(),
            };
            let topic = Topic { name: "t".into(), id: TopicId::ZERO, is_internal: false, partitions: vec![partition] };
            of_partitions(
                &[NodeSummary::example(1, NodeState::Running, 1), NodeSummary::example(2, second, 1)],
                &[topic],
                too_few,
                &Moves::default(),
            )
        };
        let out_of_sync = "replicas are out of sync in 1 partition, so no further node should be stopped";
        assert_begin(&found(NodeState::Running, 1, &[1, 2], 0), &[]);
        assert_begin(&found(NodeState::Running, 1, &[1], 0), &[&format!("{out_of_sync}: wait")]);
        assert_begin(&found(NodeState::Down, 1, &[1], 1), &["too few replicas", &format!("{out_of_sync}: start")]);
        assert_begin(&found(NodeState::Down, -1, &[2], 0), &["1 partition waits for node 2, which may have records"]);
        assert_begin(&found(NodeState::Running, -1, &[2], 0), &["no broker leads 1 partition although the nodes run"]);
    }
}

//! Judges the partitions of a topic, and says what to do about those with a problem.

use std::collections::BTreeMap;
use std::time::Duration;

use admin::formatting::count;
use admin::moves::Moves;
use admin::topics::configs::TopicConfigs;
use admin::topics::replication::outdated_metadata_warning;
use client::{Admin, BrokerId, Topic};
use maud::Html;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::timeout;

use super::findings::TopicFinding;
use super::reports::{NamedPartition, Replicas};
use crate::ui::{self, Tone};
use crate::web::{Call, PART_DEADLINE, Problem, sentence, within};

/// The longest time that a page waits for the controller's list of moves.
const MOVES_WITHIN: Duration = Duration::from_secs(1);
/// The largest number of partitions that a finding names.
const NAMED_MAX: usize = 8;

/// The state of a partition. A topic has the worst state of its partitions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TopicHealth {
    /// The partition has a leader, and all replicas are in sync.
    Healthy,
    /// The partition is being copied to other brokers, and its other replicas are in sync.
    Moving,
    /// The metadata shows no problem, but may be outdated, because its node has no contact with an active controller.
    Unknown,
    /// The restore of the topic is unfinished, so it serves no clients.
    Restoring,
    /// The metadata shows no problem, but the leader doesn't respond.
    Unresponsive,
    /// A replica is out of sync.
    UnderReplicated,
    /// A replica can't be compacted, because a part of its log is damaged.
    Damaged,
    /// Fewer replicas than `min.insync.replicas` are in sync, so records with `acks=all` are refused.
    TooFewInSync,
    /// The partition has no leader.
    Offline,
}

impl TopicHealth {
    /// Returns whether the state needs attention. A move is no problem.
    pub fn is_problem(self) -> bool {
        self > TopicHealth::Moving
    }

    /// Shows the state in a word or two.
    pub fn badge(self) -> Html {
        let words = match self {
            TopicHealth::Healthy => "Healthy",
            TopicHealth::Moving => "Moving",
            TopicHealth::Unknown => "Unknown",
            TopicHealth::Restoring => "Restoring",
            TopicHealth::Unresponsive => "No response",
            TopicHealth::UnderReplicated => "Under-replicated",
            TopicHealth::Damaged => "Damaged",
            TopicHealth::TooFewInSync => "Too few in sync",
            TopicHealth::Offline => "Offline",
        };
        ui::badge(self.tone(), words)
    }

    fn tone(self) -> Tone {
        match self {
            TopicHealth::Healthy => Tone::Good,
            TopicHealth::Moving => Tone::Neutral,
            TopicHealth::Unknown | TopicHealth::Unresponsive => Tone::Unknown,
            TopicHealth::Restoring | TopicHealth::UnderReplicated => Tone::Warning,
            TopicHealth::Damaged | TopicHealth::TooFewInSync | TopicHealth::Offline => Tone::Bad,
        }
    }

    /// Returns the finding for the `partitions` that are in this state.
    fn finding(self, partitions: &[NamedPartition<'_>]) -> TopicFinding {
        let (subject, lagging) = (named(partitions), lagging_nodes(partitions));
        let (message, advice) = match self {
            TopicHealth::Healthy => {
                return TopicFinding::new(Tone::Good, "Each partition has a leader, and all replicas are in sync.");
            }
            TopicHealth::Moving => (
                format!("Replicas of {subject} are moving to other nodes."),
                "Clients keep running meanwhile. The Cluster page shows the progress.".to_owned(),
            ),
            TopicHealth::Unknown => (
                format!("The state of {subject} is unknown."),
                "Writes may fail until a majority of the controllers runs and is in contact again.".to_owned(),
            ),
            TopicHealth::Restoring => (
                "The restore of the topic is unfinished, so it serves no clients.".to_owned(),
                "Wait for `ottla restore`, or run it again to continue.".to_owned(),
            ),
            TopicHealth::Unresponsive => (
                format!("The leader of {subject} does not respond."),
                "If its node stays silent, the cluster elects another replica that is in sync.".to_owned(),
            ),
            TopicHealth::UnderReplicated => (
                format!("Replicas of {subject} are out of sync, on {lagging}."),
                "Start a node that is down. A running node catches up by itself; the Partitions tab shows its lag."
                    .to_owned(),
            ),
            TopicHealth::Damaged => (
                format!("A log of {subject} is damaged, and can't be compacted."),
                "The node's log names the segment. A node repairs it from another replica, if there is one.".to_owned(),
            ),
            TopicHealth::TooFewInSync => (
                format!("Records with acks=all are refused in {subject}: too few replicas are in sync."),
                format!("Bring {lagging} back, or lower min.insync.replicas at the risk of losing records."),
            ),
            TopicHealth::Offline => (
                format!("Nobody can write or read {subject}, because there is no leader."),
                "Start the nodes that have the replicas, and check their disks. The Partitions tab names them."
                    .to_owned(),
            ),
        };
        TopicFinding::new(self.tone(), &message).advice(&advice)
    }
}

/// The facts by which the partitions of one topic are judged. Facts that were not read are empty.
#[derive(Clone, Copy)]
pub struct Evidence<'a> {
    /// The moves of replicas in the cluster.
    pub moves: &'a Moves,
    pub configs: TopicConfigs<'a>,
    /// The replicas that their brokers have described.
    pub replicas: &'a Replicas,
    /// `true` if leaders and replicas in sync may have changed since the metadata: see [`outdated_metadata`].
    pub is_outdated: bool,
}

impl Evidence<'_> {
    /// Returns the state of a partition.
    pub fn health(self, named: NamedPartition<'_>) -> TopicHealth {
        let NamedPartition { topic, partition } = named;
        if partition.leader == BrokerId::NONE {
            return TopicHealth::Offline;
        }
        let adding = self.moves.of(topic, partition).map(|found| &found.adding);
        let is_new = |broker: &BrokerId| adding.is_some_and(|adding| adding.contains(broker));
        let mut compactions = self.replicas.all(named).into_iter().filter_map(|replica| replica.compaction);
        if partition.isr.len() < self.moves.min_in_sync(topic, partition, self.configs.min_insync_replicas()) {
            TopicHealth::TooFewInSync
        } else if compactions.any(|compaction| compaction.is_uncleanable) {
            TopicHealth::Damaged
        } else if partition.replicas.iter().any(|broker| !partition.isr.contains(broker) && !is_new(broker)) {
            TopicHealth::UnderReplicated
        } else if self.replicas.is_silent(partition.leader) {
            TopicHealth::Unresponsive
        } else if self.configs.is_being_restored() {
            TopicHealth::Restoring
        } else if self.is_outdated && partition.replicas.len() > 1 {
            TopicHealth::Unknown
        } else if adding.is_some() {
            TopicHealth::Moving
        } else {
            TopicHealth::Healthy
        }
    }

    /// Returns the worst state of `partitions`.
    pub fn worst(self, partitions: &[NamedPartition<'_>]) -> TopicHealth {
        partitions.iter().map(|named| self.health(*named)).max().unwrap_or(TopicHealth::Healthy)
    }

    /// Returns a finding for each state that some of `partitions` are in, the worst first. Only a topic that is healthy
    /// as a whole gets a finding that says so.
    pub fn findings(self, partitions: &[NamedPartition<'_>]) -> Vec<TopicFinding> {
        let mut by_state: BTreeMap<TopicHealth, Vec<NamedPartition<'_>>> = BTreeMap::new();
        for named in partitions {
            by_state.entry(self.health(*named)).or_default().push(*named);
        }
        // A worse state of all partitions must not hide the restore.
        if self.configs.is_being_restored() {
            by_state.entry(TopicHealth::Restoring).or_default();
        }
        if by_state.len() > 1 {
            by_state.remove(&TopicHealth::Healthy);
        }
        by_state.iter().rev().map(|(state, partitions)| state.finding(partitions)).collect()
    }
}

/// Returns the moves of replicas, if `topics` have a replica that is not in sync. A move ends when all replicas are.
pub async fn moves(call: &Call, topics: &[Topic]) -> Moves {
    let are_in_sync = topics.iter().flat_map(|topic| &topic.partitions).all(|one| one.isr.len() >= one.replicas.len());
    if are_in_sync || call.check_sees_cluster().is_err() {
        return Moves::default();
    }
    // The request waits while there is no active controller, and would hold up all others on a shared connection.
    let admin = call.connector().client().admin();
    timeout(MOVES_WITHIN, Moves::load(&admin)).await.unwrap_or_default()
}

/// Returns the reason if the node that answers has no contact with an active controller.
pub async fn outdated_metadata(admin: &Admin) -> Option<Problem> {
    let node = within(PART_DEADLINE, admin.describe_node_briefly()).await.ok()?;
    Some(Problem::new(503, sentence(&outdated_metadata_warning(&node)?)).advice("The Cluster page shows the quorum."))
}

/// Returns words such as `partitions 0, 1`.
fn named(partitions: &[NamedPartition<'_>]) -> String {
    let numbers: Vec<i32> = partitions.iter().map(|named| named.partition.index.0).collect();
    listed("partition", &numbers)
}

/// Returns words such as `node 2` for the nodes whose replica of one of `partitions` is out of sync.
fn lagging_nodes(partitions: &[NamedPartition<'_>]) -> String {
    let mut nodes = Vec::new();
    for NamedPartition { partition, .. } in partitions {
        nodes.extend(partition.replicas.iter().filter(|broker| !partition.isr.contains(broker)).map(|broker| broker.0));
    }
    nodes.sort_unstable();
    nodes.dedup();
    listed("node", &nodes)
}

fn listed(noun: &str, numbers: &[i32]) -> String {
    let first: Vec<String> = numbers.iter().take(NAMED_MAX).map(i32::to_string).collect();
    let more = match numbers.len() - first.len() {
        0 => String::new(),
        more => format!(" and {} more", count(more as u64)),
    };
    format!("{noun}{} {}{more}", if numbers.len() == 1 { "" } else { "s" }, first.join(", "))
}

#[cfg(test)]
mod tests {
    use client::{ConfigSource, LeaderEpoch, Partition, PartitionIndex, TopicConfig, TopicId, UNFINISHED_RESTORE};

    use super::super::reports::partitions_of;
    use super::*;

    /// Returns the findings for a topic with three replicas. Each partition has the given replicas in sync, and the
    /// first of them leads.
    fn findings(in_sync: &[&[i32]], configs: &[(&str, &str)]) -> Vec<String> {
        let partition = |(index, isr): (i32, &&[i32])| Partition {
            index: PartitionIndex(index),
            leader: isr.first().map_or(BrokerId::NONE, |id| BrokerId(*id)),
            leader_epoch: LeaderEpoch(0),
            replicas: [1, 2, 3].map(BrokerId).to_vec(),
            isr: isr.iter().copied().map(BrokerId).collect(),
            offline_replicas: Vec::new(),
        };
        let partitions = (0..).zip(in_sync).map(partition).collect();
        let topic = Topic { name: "t".to_owned(), id: TopicId::ZERO, is_internal: false, partitions };
        let config = |&(key, value): &(&str, &str)| TopicConfig {
            key: key.to_owned(),
            value: Some(value.to_owned()),
            source: ConfigSource::Topic,
        };
        let configs: Vec<TopicConfig> = configs.iter().map(config).collect();
        let (moves, replicas) = (Moves::default(), Replicas::default());
        let evidence =
            Evidence { moves: &moves, configs: TopicConfigs(&configs), replicas: &replicas, is_outdated: false };
        evidence.findings(&partitions_of(&topic)).into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn the_worst_partitions_come_first_and_healthy_ones_are_left_out() {
        let found = findings(&[&[1, 2, 3], &[1, 2], &[1], &[], &[1, 3]], &[("min.insync.replicas", "2")]);
        let expected = [
            "Nobody can write or read partition 3, because there is no leader.",
            "Records with acks=all are refused in partition 2: too few replicas are in sync.",
            "Replicas of partitions 1, 4 are out of sync, on nodes 2, 3.",
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn min_insync_replicas_demands_at_most_all_replicas() {
        let found = findings(&[&[1, 2, 3]], &[("min.insync.replicas", "5")]);
        assert_eq!(found, ["Each partition has a leader, and all replicas are in sync."]);
    }

    #[test]
    fn an_unfinished_restore_is_told_beside_worse_problems() {
        let found = findings(&[&[]], &[(UNFINISHED_RESTORE, "backup")]);
        assert!(found.len() == 2 && found[1].contains("restore"), "{found:?}");
    }

    #[test]
    fn a_finding_names_only_a_few_partitions() {
        assert_eq!(listed("partition", &Vec::from_iter(0..10_000)), "partitions 0, 1, 2, 3, 4, 5, 6, 7 and 9,992 more");
    }
}

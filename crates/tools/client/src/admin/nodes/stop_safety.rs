//! Decides whether a node can stop without an outage, as between the steps of a rolling restart.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use record::BrokerId;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::{Admin, BrokenLink, NodeDescription, Partition, Quorum, Reassignment, RequestError, Topic, TopicPartition};

/// The time after which a node that doesn't describe itself counts as out of service.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// The time within which each running voter contacts the active controller. Kafka's do so twice a second.
const CONTACT_WITHIN: Duration = Duration::from_secs(2);
/// The time between two questions for the contacts of the voters.
const ASK_EVERY: Duration = Duration::from_millis(100);

/// A reason not to stop a node now.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StopBlocker {
    /// The node to stop is neither a broker nor a controller of the cluster.
    NoSuchNode(BrokerId),
    /// No active controller has answered, so nothing else is known.
    NoQuorum,
    /// The brokers are fenced, starting or silent, or have a disk that is slow, hangs or is full.
    BrokersOut(Vec<BrokerId>),
    /// Brokers that are to stay can't connect to each other.
    LinksDown(Vec<BrokenLink>),
    /// The controllers are down, or lack metadata records.
    ControllersBehind(Vec<BrokerId>),
    /// Brokers have logs of these topics, but the client can't see their state or their configs.
    UnknownTopics(Vec<String>),
    /// The partitions have no leader.
    NoLeader(Vec<TopicPartition>),
    /// The partitions have a replica that is not in sync. Replicas that a move still adds don't count.
    OutOfSync(Vec<TopicPartition>),
    /// The cluster has only this number of controllers, and needs each of them.
    TooFewControllers(usize),
    /// The partitions need each of their replicas: they have only one, or as many as `min.insync.replicas`, now or
    /// at the end of their running move.
    TooFewReplicas(Vec<TopicPartition>),
}

impl StopBlocker {
    /// Returns whether the blocker follows from the way in which the cluster is set up, so that no wait ends it.
    pub fn is_permanent(&self) -> bool {
        matches!(self, StopBlocker::TooFewControllers(_) | StopBlocker::TooFewReplicas(_))
    }
}

/// The answers of a cluster with a quorum.
#[derive(Debug, Default)]
struct ClusterHealth {
    /// The registered brokers, each with `true` if it is in service.
    brokers: Vec<(BrokerId, bool)>,
    /// The voters, each with `true` if it has had all metadata records since the first question.
    voters: Vec<(BrokerId, bool)>,
    topics: Vec<Topic>,
    /// The value of `min.insync.replicas` of each topic whose configs the client may read.
    min_in_sync: HashMap<String, usize>,
    moves: HashMap<TopicPartition, Reassignment>,
    /// The topics of which each broker in service has logs.
    stored: Vec<(BrokerId, BTreeSet<String>)>,
}

impl Admin {
    /// Returns the reasons not to stop `node` now, or not to stop any one node with `None`. Without any, the quorum and
    /// all partitions keep working without the node, also for producers with `acks=all`. Works with Kafka's brokers.
    ///
    /// # Errors
    /// The cluster refused, or nobody responded. Whether the stop is safe is unknown then.
    pub async fn stop_blockers(&self, node: Option<BrokerId>) -> Result<Vec<StopBlocker>, RequestError> {
        let Ok(described) = timeout(ANSWER_WITHIN, self.describe_node_briefly()).await else {
            // The next question goes to another broker.
            self.client.back_off().await;
            return Ok(vec![StopBlocker::NoQuorum]);
        };
        let described = described?;
        if let Some(status) = described.status.as_ref().filter(|status| status.is_starting) {
            return Ok(vec![StopBlocker::BrokersOut(vec![status.node])]);
        }
        let mut brokers = self.brokers_in_service(&described).await;
        let serving = described.brokers.iter().map(|one| &one.broker).filter(|one| brokers.contains(&(one.id, true)));
        let active = described.status.as_ref().and_then(|status| status.active_controller);
        // The node with the active controller has the newest metadata.
        let source =
            serving.clone().min_by_key(|broker| Some(broker.id) != active).map(|broker| self.at(&broker.address));
        let Some(source) = source else { return Ok(vec![StopBlocker::NoQuorum]) };
        let Ok(voters) = timeout(ANSWER_WITHIN + CONTACT_WITHIN, source.current_voters()).await else {
            return Ok(vec![StopBlocker::NoQuorum]);
        };
        let Some(voters) = voters? else { return Ok(vec![StopBlocker::NoQuorum]) };
        let staying: Vec<_> = serving.filter(|broker| Some(broker.id) != node).collect();
        let broken = self.check_links(&staying).await?;
        let status = described.status.unwrap_or_default();
        brokers.retain(|(id, _)| !status.former_brokers.contains(id));
        let mut health = source.health(brokers, voters).await?;
        // A controller without a vote is a node, too, and nothing depends on it.
        health
            .brokers
            .extend(status.observing_controllers.iter().filter(|(id, _)| Some(*id) == node).map(|(id, _)| (*id, true)));
        let mut blockers = health.blockers(node);
        blockers.extend((!broken.is_empty()).then_some(StopBlocker::LinksDown(broken)));
        Ok(blockers)
    }

    /// Asks all brokers, and returns each with `true` if it answers and no broker knows it as fenced.
    async fn brokers_in_service(&self, described: &NodeDescription) -> Vec<(BrokerId, bool)> {
        let mut tasks = JoinSet::new();
        for one in described.brokers.iter().filter(|one| !one.is_fenced) {
            let (id, admin) = (one.broker.id, self.at(&one.broker.address));
            tasks.spawn(
                async move { Some((id, timeout(ANSWER_WITHIN, admin.describe_node_briefly()).await.ok()?.ok()?)) },
            );
        }
        let mut answers: Vec<(BrokerId, NodeDescription)> = tasks.join_all().await.into_iter().flatten().collect();
        answers.retain(|(id, answer)| {
            let works = answer.status.as_ref().is_none_or(|status| {
                let is_in_contact = !status.is_starting && status.active_controller.is_some();
                let is_slow = status.stalled_disks.iter().any(|disk| disk.node == *id);
                status.node == *id && is_in_contact && status.hung_log_dirs.is_empty() && !is_slow
            });
            works && answer.cluster_id == described.cluster_id
        });
        let is_in_service = |id: BrokerId| {
            let lists =
                |answer: &NodeDescription| answer.brokers.iter().any(|one| one.broker.id == id && !one.is_fenced);
            answers.iter().any(|(of, _)| *of == id) && answers.iter().all(|(_, answer)| lists(answer))
        };
        described.brokers.iter().map(|one| (one.broker.id, is_in_service(one.broker.id))).collect()
    }

    /// Returns the value of [`ClusterHealth::voters`]; `None` without an active controller.
    async fn current_voters(&self) -> Result<Option<Vec<(BrokerId, bool)>>, RequestError> {
        let caught_up =
            |quorum: &Quorum| quorum.voters.iter().find(|one| Some(one.id) == quorum.leader)?.last_caught_up_ms;
        let (mut quorum, deadline) = (self.describe_quorum().await?, Instant::now() + CONTACT_WITHIN);
        // A voter that has just died still has all records. So only a contact after this time counts, by the clock of
        // the active controller.
        let (leader, Some(asked_ms)) = (quorum.leader, caught_up(&quorum)) else { return Ok(None) };
        let mut current = BTreeSet::new();
        while quorum.leader == leader {
            let heard = quorum.voters.iter().filter(|voter| voter.last_caught_up_ms >= Some(asked_ms));
            current.extend(heard.map(|voter| voter.id));
            let voters: Vec<_> = quorum.voters.iter().map(|voter| (voter.id, current.contains(&voter.id))).collect();
            if voters.iter().all(|(_, is_current)| *is_current) || Instant::now() >= deadline {
                return Ok(Some(voters));
            }
            sleep(ASK_EVERY).await;
            quorum = self.describe_quorum().await?;
        }
        Ok(None)
    }

    async fn health(
        &self,
        mut brokers: Vec<(BrokerId, bool)>,
        voters: Vec<(BrokerId, bool)>,
    ) -> Result<ClusterHealth, RequestError> {
        // Teaches the client the addresses of the brokers.
        self.describe_cluster().await?;
        let mut stored = Vec::new();
        for (id, is_in_service) in brokers.iter_mut().filter(|(_, is_in_service)| *is_in_service) {
            let logs = self.logs_of_broker(*id, None).await?;
            // A cordoned directory may have been emptied for that reason.
            *is_in_service = !logs.dirs.iter().any(|dir| dir.is_full() && !dir.is_cordoned);
            stored.push((*id, logs.replicas.into_iter().map(|(partition, _)| partition.topic).collect()));
        }
        let (topics, moves) = self.list_topics_and_moves().await?;
        let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
        let min_in_sync = self.min_in_sync_replicas(&names).await?;
        Ok(ClusterHealth { brokers, voters, topics, min_in_sync, moves, stored })
    }

    /// Returns `min.insync.replicas` of each of `topics` whose configs the client may read.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn min_in_sync_replicas(&self, topics: &[&str]) -> Result<HashMap<String, usize>, RequestError> {
        let configs = self.describe_topic_configs(topics).await?.into_iter();
        let set = configs.filter_map(|(name, configs)| {
            let config = configs.ok()?.into_iter().find(|config| config.key == "min.insync.replicas")?;
            Some((name, config.value?.parse().ok()?))
        });
        Ok(set.collect())
    }
}

impl ClusterHealth {
    fn blockers(&self, node: Option<BrokerId>) -> Vec<StopBlocker> {
        let is_among = |nodes: &[(BrokerId, bool)]| node.is_none_or(|node| nodes.iter().any(|(id, _)| *id == node));
        if let Some(node) = node.filter(|_| !is_among(&self.brokers) && !is_among(&self.voters)) {
            return vec![StopBlocker::NoSuchNode(node)];
        }
        let failing = |nodes: &[(BrokerId, bool)]| -> Vec<BrokerId> {
            nodes.iter().filter(|(id, is_well)| !is_well && Some(*id) != node).map(|(id, _)| *id).collect()
        };
        let (out, behind) = (failing(&self.brokers), failing(&self.voters));
        let mut blockers = Vec::new();
        // The logs of a broker that is out are unknown, so nothing proves that it shares no partition with the node.
        blockers.extend((!out.is_empty()).then_some(StopBlocker::BrokersOut(out)));
        if is_among(&self.voters) {
            blockers.extend((!behind.is_empty()).then_some(StopBlocker::ControllersBehind(behind)));
            blockers.extend((self.voters.len() < 3).then_some(StopBlocker::TooFewControllers(self.voters.len())));
        }
        blockers.extend(self.of_partitions(node));
        blockers
    }

    fn of_partitions(&self, node: Option<BrokerId>) -> impl Iterator<Item = StopBlocker> {
        let stored = self.stored.iter().filter(|(id, _)| node.is_none_or(|node| node == *id));
        let unknown = stored.flat_map(|(_, topics)| topics).filter(|topic| !self.min_in_sync.contains_key(*topic));
        let mut unknown: BTreeSet<String> = unknown.cloned().collect();
        let (mut no_leader, mut out_of_sync, mut too_few) = (Vec::new(), Vec::new(), Vec::new());
        let is_affected = |partition: &&Partition| node.is_none_or(|node| partition.replicas.contains(&node));
        for topic in &self.topics {
            for partition in topic.partitions.iter().filter(is_affected) {
                let Some(&min_in_sync) = self.min_in_sync.get(&topic.name) else {
                    unknown.insert(topic.name.clone());
                    continue;
                };
                let named = TopicPartition { topic: topic.name.clone(), partition: partition.index };
                let (adding, removing) =
                    self.moves.get(&named).map_or((&[][..], &[][..]), |one| (&one.adding, &one.removing));
                let replicas = || partition.replicas.iter().copied();
                let present = || replicas().filter(|id| !adding.contains(id) || partition.isr.contains(id));
                // The move may end between this check and the stop.
                let target = replicas().filter(|id| !removing.contains(id));
                if partition.leader == BrokerId::NONE {
                    no_leader.push(named);
                } else if !present().all(|id| Some(id) == node || partition.isr.contains(&id)) {
                    out_of_sync.push(named);
                } else if needs_node(present(), node, min_in_sync) || needs_node(target, node, min_in_sync) {
                    too_few.push(named);
                }
            }
        }
        let blockers = [
            (!unknown.is_empty()).then(|| StopBlocker::UnknownTopics(unknown.into_iter().collect())),
            (!no_leader.is_empty()).then_some(StopBlocker::NoLeader(no_leader)),
            (!out_of_sync.is_empty()).then_some(StopBlocker::OutOfSync(out_of_sync)),
            (!too_few.is_empty()).then_some(StopBlocker::TooFewReplicas(too_few)),
        ];
        blockers.into_iter().flatten()
    }
}

/// Returns whether a partition with `replicas` in sync can't spare `node`, or any one node with `None`.
fn needs_node(replicas: impl Iterator<Item = BrokerId>, node: Option<BrokerId>, min_in_sync: usize) -> bool {
    let replicas: Vec<BrokerId> = replicas.collect();
    node.is_none_or(|node| replicas.contains(&node)) && replicas.len() <= min_in_sync.max(1)
}

#[cfg(test)]
mod tests {
    use record::{LeaderEpoch, PartitionIndex, TopicId};

    use super::StopBlocker::*;
    use super::*;

    fn ids(ids: &[i32]) -> Vec<BrokerId> {
        ids.iter().copied().map(BrokerId).collect()
    }

    fn named() -> TopicPartition {
        TopicPartition { topic: "t".to_owned(), partition: PartitionIndex(0) }
    }

    /// Returns four running brokers, of which three vote, with one partition that needs two replicas in sync.
    fn cluster(replicas: &[i32], isr: &[i32]) -> ClusterHealth {
        let partition = Partition {
            index: PartitionIndex(0),
            leader: isr.first().map_or(BrokerId::NONE, |id| BrokerId(*id)),
            leader_epoch: LeaderEpoch(0),
            replicas: ids(replicas),
            isr: ids(isr),
            offline_replicas: Vec::new(),
        };
        ClusterHealth {
            brokers: (1..=4).map(|id| (BrokerId(id), true)).collect(),
            voters: (1..=3).map(|id| (BrokerId(id), true)).collect(),
            topics: vec![Topic {
                name: "t".into(),
                id: TopicId::ZERO,
                is_internal: false,
                partitions: vec![partition],
            }],
            min_in_sync: [("t".to_owned(), 2)].into(),
            ..ClusterHealth::default()
        }
    }

    #[test]
    fn a_partition_blocks_the_nodes_that_it_needs() {
        for (replicas, isr, node, expected) in [
            (&[1, 2, 3][..], &[1, 2, 3][..], None, None),
            (&[1, 2, 3], &[1, 2], None, Some(OutOfSync(vec![named()]))),
            (&[1, 2, 3], &[1, 2], Some(2), Some(OutOfSync(vec![named()]))),
            (&[1, 2, 3], &[1, 2], Some(3), None),
            (&[1, 2, 3], &[1, 2], Some(4), None),
            (&[1, 2, 3], &[], Some(3), Some(NoLeader(vec![named()]))),
            (&[1, 2], &[1, 2], None, Some(TooFewReplicas(vec![named()]))),
            (&[1], &[1], Some(1), Some(TooFewReplicas(vec![named()]))),
            (&[1], &[1], Some(2), None),
            (&[1], &[1], Some(9), Some(NoSuchNode(BrokerId(9)))),
        ] {
            let blockers = cluster(replicas, isr).blockers(node.map(BrokerId));
            assert_eq!(blockers, Vec::from_iter(expected), "{replicas:?} {isr:?} {node:?}");
        }
    }

    /// Returns a cluster whose partition is getting a replica on broker 4.
    fn moving(isr: &[i32], removing: &[i32]) -> ClusterHealth {
        let replicas = [&[4], isr].concat();
        let running =
            Reassignment { partition: named(), replicas: ids(&replicas), adding: ids(&[4]), removing: ids(removing) };
        ClusterHealth { moves: [(named(), running)].into(), ..cluster(&replicas, isr) }
    }

    #[test]
    fn a_replica_that_is_being_added_neither_blocks_nor_helps() {
        assert_eq!(moving(&[1, 2, 3], &[3]).blockers(None), []);
        assert_eq!(moving(&[1, 2], &[]).blockers(None), [TooFewReplicas(vec![named()])]);
        assert_eq!(moving(&[1, 2], &[]).blockers(Some(BrokerId(4))), []);
    }

    #[test]
    fn a_node_blocks_if_the_end_of_a_move_would_make_a_partition_need_it() {
        assert_eq!(moving(&[1], &[1]).blockers(Some(BrokerId(4))), [TooFewReplicas(vec![named()])]);
        assert_eq!(moving(&[1, 2, 3], &[2, 3]).blockers(Some(BrokerId(1))), [TooFewReplicas(vec![named()])]);
        assert_eq!(moving(&[1, 2, 3], &[2, 3]).blockers(Some(BrokerId(2))), []);
    }

    #[test]
    fn a_dead_node_blocks_the_others_although_the_metadata_have_it_in_sync() {
        let mut health = cluster(&[1, 2, 3], &[1, 2, 3]);
        (health.brokers[2].1, health.voters[2].1) = (false, false);
        assert_eq!(health.blockers(None), [BrokersOut(ids(&[3])), ControllersBehind(ids(&[3]))]);
        assert_eq!(health.blockers(Some(BrokerId(4))), [BrokersOut(ids(&[3]))]);
        assert_eq!(health.blockers(Some(BrokerId(3))), []);
        health.voters.truncate(2);
        assert_eq!(health.blockers(Some(BrokerId(1))), [BrokersOut(ids(&[3])), TooFewControllers(2)]);
    }

    #[test]
    fn topics_that_the_client_cannot_see_block() {
        let mut health = cluster(&[1, 2, 3], &[1, 2, 3]);
        health.stored = vec![(BrokerId(1), ["hidden".to_owned(), "t".to_owned()].into())];
        assert_eq!(health.blockers(None), [UnknownTopics(vec!["hidden".to_owned()])]);
        health.min_in_sync.clear();
        assert_eq!(health.blockers(Some(BrokerId(2))), [UnknownTopics(vec!["t".to_owned()])]);
    }
}

//! The offsets and the replicas of many partitions, with one request for each broker.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;

use client::{Admin, BrokerId, Offset, OffsetFound, OffsetSpec, Partition, Refusal, Replica, Topic, TopicPartition};
use futures_util::future::join_all;

use crate::web::{Call, PART_DEADLINE, Problem, within};

/// A partition with the name of its topic.
#[derive(Clone, Copy)]
pub struct NamedPartition<'t> {
    pub topic: &'t str,
    /// The metadata of the partition.
    pub partition: &'t Partition,
}

impl NamedPartition<'_> {
    fn key(self) -> TopicPartition {
        TopicPartition { topic: self.topic.to_owned(), partition: self.partition.index }
    }

    fn leader(self) -> Result<BrokerId, Problem> {
        let leader = Some(self.partition.leader).filter(|leader| *leader != BrokerId::NONE);
        leader.ok_or_else(|| Problem::new(503, "Partitions without a leader report no offsets and no size."))
    }
}

/// Returns all partitions of `topic`.
pub fn partitions_of(topic: &Topic) -> Vec<NamedPartition<'_>> {
    topic.partitions.iter().map(|partition| NamedPartition { topic: &topic.name, partition }).collect()
}

/// The replicas of partitions, as their brokers describe them.
#[derive(Default)]
pub struct Replicas {
    found: HashMap<(TopicPartition, BrokerId), Replica>,
    failures: BTreeMap<BrokerId, Problem>,
}

impl Replicas {
    /// Asks each running broker that has a replica of one of `partitions`.
    pub async fn load(call: &Call, partitions: &[NamedPartition<'_>]) -> Replicas {
        let mut by_broker: BTreeMap<BrokerId, Vec<TopicPartition>> = BTreeMap::new();
        for named in partitions {
            let Partition { replicas, offline_replicas, .. } = named.partition;
            for broker in replicas.iter().filter(|broker| !offline_replicas.contains(broker)) {
                by_broker.entry(*broker).or_default().push(named.key());
            }
        }
        Replicas::ask(call, by_broker).await
    }

    /// Asks the leaders of `topics` for no replica, only to learn which of them are [silent](Replicas::is_silent).
    pub async fn probe_leaders(call: &Call, topics: &[Topic]) -> Replicas {
        let leaders = topics.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.leader);
        let leaders: BTreeSet<BrokerId> = leaders.filter(|leader| *leader != BrokerId::NONE).collect();
        Replicas::ask(call, leaders.into_iter().map(|leader| (leader, Vec::new())).collect()).await
    }

    async fn ask(call: &Call, by_broker: BTreeMap<BrokerId, Vec<TopicPartition>>) -> Replicas {
        let admin = &call.admin();
        let requests = by_broker.iter().map(|(broker, wanted)| async move {
            call.check_sees_cluster()?;
            within(PART_DEADLINE, admin.replicas_of_broker(*broker, Some(wanted.as_slice()))).await
        });
        let mut replicas = Replicas::default();
        for (&broker, response) in by_broker.keys().zip(join_all(requests).await) {
            match response {
                Ok(found) => replicas.found.extend(found.into_iter().map(|(key, replica)| ((key, broker), replica))),
                Err(problem) => _ = replicas.failures.insert(broker, failure_of(broker, problem)),
            }
        }
        replicas
    }

    /// Returns the replicas of a partition that their brokers have described.
    pub fn all(&self, named: NamedPartition<'_>) -> Vec<&Replica> {
        named.partition.replicas.iter().filter_map(|broker| self.found.get(&(named.key(), *broker))).collect()
    }

    /// Returns the replica of a partition's leader.
    pub fn of_leader(&self, named: NamedPartition<'_>) -> Result<&Replica, Problem> {
        let leader = named.leader()?;
        self.found.get(&(named.key(), leader)).ok_or_else(|| not_reported(&self.failures, leader))
    }

    /// Returns whether `broker` was asked and did not respond.
    pub fn is_silent(&self, broker: BrokerId) -> bool {
        self.failures.get(&broker).is_some_and(|problem| matches!(problem.status, 503 | 504))
    }

    /// Returns the size of the leaders' logs of `partitions`.
    pub fn size(&self, partitions: &[NamedPartition<'_>]) -> Result<u64, Problem> {
        partitions.iter().map(|named| self.of_leader(*named).map(|replica| replica.size_bytes)).sum()
    }

    /// Returns the size of all replicas of `partitions`; `None` if a broker has not described its replica.
    pub fn size_on_disks(&self, partitions: &[NamedPartition<'_>]) -> Option<u64> {
        let size = |named: &NamedPartition<'_>| {
            let all = self.all(*named);
            (all.len() == named.partition.replicas.len()).then(|| all.iter().map(|one| one.size_bytes).sum::<u64>())
        };
        partitions.iter().map(size).sum()
    }
}

/// The results of one kind of offset lookup in many partitions.
pub struct Offsets {
    found: BTreeMap<TopicPartition, Result<OffsetFound, Refusal>>,
    failures: BTreeMap<BrokerId, Problem>,
}

impl Offsets {
    /// Asks the leader of each of `partitions` for the offset that `spec` describes.
    pub async fn load(admin: &Admin, partitions: &[NamedPartition<'_>], spec: OffsetSpec) -> Offsets {
        let mut by_leader: BTreeMap<BrokerId, Vec<TopicPartition>> = BTreeMap::new();
        for named in partitions.iter().filter(|named| named.partition.leader != BrokerId::NONE) {
            by_leader.entry(named.partition.leader).or_default().push(named.key());
        }
        let requests = by_leader
            .iter()
            .map(|(leader, wanted)| within(PART_DEADLINE, admin.list_offsets_of_leader(*leader, wanted, spec)));
        let mut offsets = Offsets { found: BTreeMap::new(), failures: BTreeMap::new() };
        for (&leader, response) in by_leader.keys().zip(join_all(requests).await) {
            match response {
                Ok(mut found) => offsets.found.append(&mut found),
                Err(problem) => _ = offsets.failures.insert(leader, failure_of(leader, problem)),
            }
        }
        offsets
    }

    /// Returns the offset that was found in a partition; `None` if no record matches the time of the lookup.
    pub fn of(&self, named: NamedPartition<'_>) -> Result<Option<Offset>, Problem> {
        let leader = named.leader()?;
        let found = self.found.get(&named.key()).ok_or_else(|| not_reported(&self.failures, leader))?;
        found.as_ref().map(|found| found.offset).map_err(Problem::from)
    }
}

/// The log start offsets and the high watermarks of many partitions.
pub struct Bounds {
    earliest: Offsets,
    latest: Offsets,
}

impl Bounds {
    /// Asks the leader of each of `partitions` for both ends.
    pub async fn load(admin: &Admin, partitions: &[NamedPartition<'_>]) -> Bounds {
        let (earliest, latest) = tokio::join!(
            Offsets::load(admin, partitions, OffsetSpec::Earliest),
            Offsets::load(admin, partitions, OffsetSpec::Latest),
        );
        Bounds { earliest, latest }
    }

    /// Returns the offsets that a consumer can read in a partition.
    pub fn of(&self, named: NamedPartition<'_>) -> Result<Range<i64>, Problem> {
        let ends = self.earliest.of(named)?.zip(self.latest.of(named)?);
        let (earliest, latest) = ends.ok_or_else(|| Problem::new(503, "A leader does not know its offsets yet."))?;
        Ok(earliest.0..latest.0)
    }

    /// Returns the number of offsets in `partitions`. Compaction and transactions make the number of records lower.
    pub fn records(&self, partitions: &[NamedPartition<'_>]) -> Result<u64, Problem> {
        partitions.iter().try_fold(0, |sum: u64, named| Ok(sum.saturating_add(length(&self.of(*named)?))))
    }
}

/// Returns the number of offsets in `range`.
pub fn length(range: &Range<i64>) -> u64 {
    u64::try_from(range.end.saturating_sub(range.start)).unwrap_or(0)
}

/// Returns `problem` with words on what is missing because `broker` has failed.
pub fn failure_of(broker: BrokerId, problem: Problem) -> Problem {
    let message = if problem.is_denied() {
        "Sizes, the page cache and the lag of followers need the Describe permission on the cluster.".to_owned()
    } else {
        format!("Node {broker} has not reported on its partitions. {}", problem.message)
    };
    Problem { message, ..problem }
}

fn not_reported(failures: &BTreeMap<BrokerId, Problem>, broker: BrokerId) -> Problem {
    failures.get(&broker).cloned().unwrap_or_else(|| {
        Problem::new(503, format!("Node {broker} has not opened all its logs yet, or one of its disks has failed."))
    })
}

//! Plans the copy of a topic, for an undelete or a fork: which replicas to ask, and where to cut their logs (ADR 27).

use std::collections::BTreeMap;
use std::sync::Arc;

use config_types::keys::tiering;
use record::{BrokerId, LeaderEpoch, Offset, ProducerId, Timestamp, TopicId};

use crate::records::{KeptPartition, KeptTopicRecord};
use crate::{Image, Partition, Refusal, Topic};

/// The configs that list the throttled replicas of one topic. A copy doesn't get these configs.
const THROTTLED_REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// The place at which the copy of one partition ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyEnd {
    /// The copy has all stable records.
    All,
    /// The copy ends before the first batch that has a later timestamp.
    Time(Timestamp),
    /// The copy ends at this offset, which is the first one of a batch.
    Offset(Offset),
}

/// Checks that all nodes of the cluster take part in undelete and fork.
///
/// # Errors
/// [`Refusal::UnsupportedVersion`], which names a node that runs Apache Kafka.
pub fn check_support(image: &Image) -> Result<(), Refusal> {
    match image.kafka_node() {
        None => Ok(()),
        Some(node) => Err(Refusal::UnsupportedVersion(format!(
            "undelete and fork need Ottla on all nodes, but node {node} runs Apache Kafka"
        ))),
    }
}

/// The topic that is copied: a deleted one for an undelete, or one that exists for a fork.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopySource {
    pub name: Arc<str>,
    /// `true` if the topic is deleted.
    pub is_deleted: bool,
    /// `true` if the topic is deleted, and the progress of its share groups is kept.
    pub keeps_share_groups: bool,
    /// The configs that the copy gets from the topic, by key.
    pub configs: BTreeMap<Arc<str>, Arc<str>>,
    /// The partitions of the topic, sorted by partition number.
    pub partitions: Vec<SourcePartition>,
}

impl CopySource {
    /// Returns the topic with this id; `None` if it neither exists nor is kept at `now_ms`, in milliseconds since 1970.
    pub fn find(image: &Image, id: TopicId, now_ms: i64) -> Option<CopySource> {
        let kept = || image.deleted_topics().by_id(id).filter(|kept| !kept.is_expired(now_ms));
        let mut source = match image.topic_by_id(id) {
            Some(topic) => CopySource::existing(topic),
            None => CopySource::deleted(image, kept()?),
        };
        source.configs.retain(|key, _| !THROTTLED_REPLICAS.contains(&&**key) && &**key != tiering::DOWNLOAD);
        Some(source)
    }

    /// Returns the value of a config that the copy gets.
    pub fn config(&self, key: &str) -> Option<&str> {
        self.configs.get(key).map(|value| &**value)
    }

    fn existing(topic: &Topic) -> CopySource {
        let partition = |partition: &Partition| {
            let KeptPartition { replicas, in_sync, eligible, leader, leader_epoch } = KeptPartition::of(partition);
            let asked = partition.leader.into_iter().collect();
            SourcePartition { replicas, missing_replicas: 0, in_sync, eligible, asked, leader, leader_epoch }
        };
        CopySource {
            name: Arc::clone(&topic.name),
            is_deleted: false,
            keeps_share_groups: false,
            configs: topic.configs.iter().map(|(key, value)| (Arc::clone(key), Arc::clone(value))).collect(),
            partitions: topic.partitions.iter().map(partition).collect(),
        }
    }

    fn deleted(image: &Image, kept: &KeptTopicRecord) -> CopySource {
        let registered = |ids: &[BrokerId]| ids.iter().copied().filter(|id| image.broker(*id).is_some()).collect();
        let partition = |partition: &KeptPartition| SourcePartition {
            replicas: registered(&partition.replicas),
            missing_replicas: partition.replicas.iter().filter(|id| image.broker(**id).is_none()).count(),
            in_sync: registered(&partition.in_sync),
            eligible: registered(&partition.eligible),
            asked: registered(&partition.in_sync),
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
        };
        CopySource {
            name: Arc::clone(&kept.name),
            is_deleted: true,
            keeps_share_groups: kept.keeps_share_groups,
            configs: kept.configs.iter().map(|config| (Arc::clone(&config.name), Arc::clone(&config.value))).collect(),
            partitions: kept.partitions.iter().map(partition).collect(),
        }
    }
}

impl KeptPartition {
    /// Returns the replicas of `partition` that a copy gets. A reassignment counts as cancelled, unless only its new
    /// replicas have all records.
    pub(crate) fn of(partition: &Partition) -> KeptPartition {
        // The only replica is the partition, also while its broker is away.
        let is_alone = partition.replicas.len() == 1;
        let is_in_sync = |id: &BrokerId| is_alone || partition.isr.contains(id) || partition.elr().contains(id);
        let mut replicas = partition.replicas.to_vec();
        let is_old = |id: &BrokerId| !partition.adding_replicas().contains(id);
        if replicas.iter().any(|id| is_old(id) && is_in_sync(id)) {
            replicas.retain(is_old);
        }
        let in_sync: Vec<BrokerId> = replicas.iter().copied().filter(is_in_sync).collect();
        let eligible = in_sync.iter().copied().filter(|id| !partition.isr.contains(id)).collect();
        let leader = partition.leader.unwrap_or(BrokerId::NONE);
        KeptPartition { replicas, in_sync, eligible, leader, leader_epoch: partition.leader_epoch }
    }
}

/// One partition of the topic that is copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourcePartition {
    /// The ids of the brokers that get a replica of the copy, the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The number of replicas that the partition had beyond `replicas`, on brokers that have left the cluster.
    pub missing_replicas: usize,
    /// The ids of the brokers whose replica has every committed record. Only these replicas may be in the first ISR of
    /// the copy; the others join it as followers.
    pub in_sync: Vec<BrokerId>,
    /// The ids among `in_sync` that are not in the ISR. These replicas may have missed a DeleteRecords request.
    pub eligible: Vec<BrokerId>,
    /// The ids of the brokers whose logs decide what is copied: the leader, or the replicas that were in sync when the
    /// topic was deleted.
    pub asked: Vec<BrokerId>,
    /// The id of the latest leader; -1 if the partition has none, or had none when it was deleted.
    pub leader: BrokerId,
    /// The latest leader epoch of the partition.
    pub leader_epoch: LeaderEpoch,
}

impl SourcePartition {
    /// Chooses the log to copy from the `logs` that brokers have described: the one that an election would prefer.
    /// The copy begins at the leader's log start offset, or without the leader's log at the highest one. `silent` are
    /// the brokers that were asked and did not respond.
    ///
    /// # Errors
    /// No log is known to have all committed records, or only a silent broker may know the log start offset.
    pub fn choose_cut(
        &self,
        logs: &[(BrokerId, SourceLog)],
        silent: &[BrokerId],
    ) -> Result<ChosenCut, IncompletePartition> {
        if self.asked.is_empty() {
            return Err(IncompletePartition::NoReplicaInSync);
        }
        let in_sync = logs.iter().filter(|(broker, _)| self.asked.contains(broker)).map(|(_, log)| log);
        let best = in_sync.clone().max_by_key(|log| (log.last_epoch, log.end)).ok_or(IncompletePartition::NoLog)?;
        let was_in_isr = |broker: &BrokerId| self.asked.contains(broker) && !self.eligible.contains(broker);
        // A broker that has responded without a log will never tell more, so only a silent one is worth waiting for.
        if let Some(broker) = silent.first().filter(|_| !logs.iter().any(|(broker, _)| was_in_isr(broker))) {
            return Err(IncompletePartition::UnknownStart(*broker));
        }
        let highest_start = in_sync.clone().map(|log| log.start).fold(best.start, Offset::max);
        // A follower's own retention may have removed records that the leader still served.
        let of_leader = logs.iter().find(|(broker, _)| *broker == self.leader);
        let start = of_leader.map_or(highest_start, |(_, log)| log.start).min(best.end);
        // The log of a fork ends below its own high watermark on purpose.
        let others = in_sync.filter(|log| !std::ptr::eq(*log, best));
        if let Some(committed) = others.map(|log| log.high_watermark).max().filter(|committed| *committed > best.end) {
            return Err(IncompletePartition::LostRecords { end: best.end, committed });
        }
        // Above all epochs of the source, so that a replica with other records notices that its log differs.
        let marker_epoch = LeaderEpoch(self.leader_epoch.max(best.last_epoch).0.saturating_add(1));
        let transactions = best.transactions.clone();
        let cut = LogCut { start, end: best.end, last_epoch: best.last_epoch, marker_epoch, transactions };
        Ok(ChosenCut { cut, log: best.clone() })
    }
}

/// The reason why a partition can't be copied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IncompletePartition {
    /// The partition has no leader, or its in-sync replicas have left the cluster since the deletion.
    #[error("no broker of the cluster is known to have all its records")]
    NoReplicaInSync,
    /// No replica that was in sync has described a log.
    #[error("no replica that was in sync offers its log")]
    NoLog,
    /// Only replicas outside of the ISR have described a log, and the broker with this id has not responded.
    #[error(
        "the replicas that offer a log were not in the ISR, and may have records that were deleted since; start \
         broker {0}, or remove it from the cluster"
    )]
    UnknownStart(BrokerId),
    /// The best log ends below the high watermark that another replica knows.
    #[error("its records end at offset {end}, but were committed up to offset {committed}")]
    LostRecords {
        /// The log end offset of the best log.
        end: Offset,
        /// The largest high watermark of the other replicas.
        committed: Offset,
    },
}

/// The part of a replica's log that can be copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceLog {
    /// The first offset on the replica's disk.
    pub start: Offset,
    /// The number of offsets below `start` whose records only tiered storage has.
    pub remote_offsets: i64,
    /// The offset after the last batch that can be copied.
    pub end: Offset,
    /// The leader epoch of the record before `end`; -1 if there is none.
    pub last_epoch: LeaderEpoch,
    /// The high watermark as the replica knows it.
    pub high_watermark: Offset,
    /// The size of the batches below `end`.
    pub bytes: u64,
    /// The largest timestamp below `end`, or a later one; [`Timestamp::NONE`] if there are no records.
    pub newest: Timestamp,
    /// The transactions that have records below `end` and no marker there, sorted by producer id.
    pub transactions: Vec<CutTransaction>,
}

/// A transaction whose marker is not among the copied records. The copy gets a marker of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CutTransaction {
    pub producer_id: ProducerId,
    pub producer_epoch: i16,
    /// `true` if the source has committed the transaction; `false` if it is aborted or was never finished.
    pub is_committed: bool,
}

/// The offsets at which the replicas cut their logs for a copy, and the markers that the replicas append.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogCut {
    /// The log start offset of the copy. A replica that has missed a DeleteRecords request leaves earlier records out.
    pub start: Offset,
    /// The offset after the last batch that is copied.
    pub end: Offset,
    /// The leader epoch of the record before `end`; -1 if there is none.
    pub last_epoch: LeaderEpoch,
    /// The leader epoch of the markers. The first leader of the copy has the next epoch.
    pub marker_epoch: LeaderEpoch,
    /// The transactions that get a marker. The markers take one offset each, from `end` on.
    pub transactions: Vec<CutTransaction>,
}

impl LogCut {
    /// Returns the log end offset with which the copy begins: after the markers.
    pub fn end_after_markers(&self) -> Offset {
        Offset(self.end.0.saturating_add(self.transactions.len() as i64))
    }
}

/// The cut of a partition, with the log that has decided the end of the cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChosenCut {
    /// The offsets at which all replicas cut their logs.
    pub cut: LogCut,
    /// The description of the longest log of the latest leader epoch.
    pub log: SourceLog,
}

/// The state of a log that a replica has prepared for a copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StagedLog {
    /// The log has all records below the cut, and the markers. A replica that was in sync joins the first ISR.
    Complete,
    /// The log is shorter or differs. The replica gets the rest from the leader.
    Partial,
}

#[cfg(test)]
mod tests;

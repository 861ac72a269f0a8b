//! [`ReplicaErasure`]: asks the nodes in rounds until no replica of a topic has a value of the keys.

use std::collections::{BTreeMap, BTreeSet};

use client::{
    Admin, Broker, BrokerId, Client, ErasureProgress, Offset, PartitionIndex, Producer, ProducerRecord, RequestError,
    Topic, UnerasedReplica,
};

use super::{Remedy, TopicSearch};
use crate::records::key_deletion::{self, KeyDeletionError};

/// The reason why a replica may still have a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The node with the replica.
    pub node: BrokerId,
    /// The partition of the replica.
    pub partition: PartitionIndex,
    /// The reason in words.
    pub reason: String,
}

/// The erasure of keys from the replicas of one topic.
pub struct ReplicaErasure {
    /// The topic with its replicas, as the last round has found it.
    pub topic: Topic,
    /// The bytes of the keys for which the nodes search.
    pub keys: Vec<Vec<u8>>,
    /// The number of tombstones that the erasure has written.
    pub tombstones: usize,
    /// The replicas whose files were searched, and have no value.
    pub erased: BTreeSet<(BrokerId, PartitionIndex)>,
    /// The files outside of the logs that may have a value, for each node that was searched.
    pub set_aside: BTreeMap<BrokerId, Vec<String>>,
    /// The topics that began as a copy of this one.
    pub forks: BTreeSet<String>,
    /// The offset behind the tombstones of each partition.
    ends: BTreeMap<PartitionIndex, Offset>,
    /// The partitions and keys that have got a tombstone for a value that the search couldn't see; `None` in a mirror.
    mended: Option<BTreeSet<(PartitionIndex, usize)>>,
    reasons: BTreeMap<(BrokerId, PartitionIndex), String>,
}

impl ReplicaErasure {
    /// Begins the erasure from a topic that has got its `tombstones`.
    ///
    /// # Errors
    /// The leader of a partition refused or did not respond.
    pub async fn begin(
        client: &Client,
        search: &TopicSearch,
        tombstones: usize,
    ) -> Result<ReplicaErasure, KeyDeletionError> {
        let mut reader = client.batch_reader(&search.topic.name, key_deletion::READER).await?;
        let partitions: Vec<_> = reader.topic().partitions.iter().map(|partition| partition.index).collect();
        let mut ends = BTreeMap::new();
        for (partition, end) in partitions.iter().zip(reader.high_watermarks(&partitions).await) {
            ends.insert(*partition, end.map_err(KeyDeletionError::Unread)?.unwrap_or_default());
        }
        Ok(ReplicaErasure {
            topic: search.topic.clone(),
            keys: search.forms.clone(),
            tombstones,
            erased: BTreeSet::new(),
            set_aside: BTreeMap::new(),
            forks: BTreeSet::new(),
            ends,
            mended: matches!(search.remedy, Remedy::Delete(_)).then(BTreeSet::new),
            reasons: BTreeMap::new(),
        })
    }

    /// Returns the replicas that may still have a value.
    pub fn obstacles(&self) -> Vec<Obstacle> {
        let replicas = self.topic.partitions.iter().flat_map(|of| of.replicas.iter().map(|node| (*node, of.index)));
        let obstacle = |(node, partition)| {
            let reason = self.reasons.get(&(node, partition)).map_or("the node has not responded", String::as_str);
            Obstacle { node, partition, reason: reason.to_owned() }
        };
        replicas.filter(|replica| !self.erased.contains(replica)).map(obstacle).collect()
    }

    /// Asks each node that is not finished. Safe to cancel.
    ///
    /// # Errors
    /// No broker tells where the replicas are, or the topic is gone.
    pub async fn round(&mut self, admin: &Admin, producer: &Producer) -> Result<(), KeyDeletionError> {
        let topic = admin.describe_topics(&[&self.topic.name]).await?.remove(0).1.map_err(RequestError::from)?;
        if topic.id != self.topic.id {
            return Err(KeyDeletionError::Recreated(topic.name));
        }
        self.topic = topic;
        let nodes = admin.describe_cluster().await?.brokers.into_iter().map(|node| (self.unerased_on(node.id), node));
        let nodes: Vec<_> =
            nodes.filter(|(left, node)| !left.is_empty() || !self.set_aside.contains_key(&node.id)).collect();
        let mut steps = tokio::task::JoinSet::new();
        for (replicas, Broker { id, address, .. }) in nodes {
            let (admin, topic, keys) = (admin.clone(), self.topic.id, self.keys.clone());
            steps.spawn(async move { (id, admin.erase_keys(&address, topic, &keys, &replicas).await, replicas) });
        }
        while let Some(step) = steps.join_next().await {
            let (node, progress, replicas) = step.expect("a request doesn't panic");
            let partitions = replicas.into_iter().map(|(partition, _)| partition);
            match progress {
                Ok(progress) => self.note(node, partitions.collect(), progress, producer).await,
                Err(error) => self.reasons.extend(partitions.map(|partition| ((node, partition), error.to_string()))),
            }
        }
        Ok(())
    }

    fn unerased_on(&self, node: BrokerId) -> Vec<(PartitionIndex, Offset)> {
        let hosted = self.topic.partitions.iter().filter(|of| of.replicas.contains(&node)).map(|of| of.index);
        let left = hosted.filter(|partition| !self.erased.contains(&(node, *partition)));
        left.map(|partition| (partition, self.ends.get(&partition).copied().unwrap_or_default())).collect()
    }

    async fn note(
        &mut self,
        node: BrokerId,
        mut asked: BTreeSet<PartitionIndex>,
        progress: ErasureProgress,
        producer: &Producer,
    ) {
        self.forks.extend(progress.forks);
        if progress.unfinished.is_empty() {
            self.set_aside.insert(node, progress.set_aside);
        }
        for replica in progress.unfinished {
            asked.remove(&replica.partition);
            let (partition, reason) = (replica.partition, self.mend(replica, producer).await);
            self.reasons.insert((node, partition), reason);
        }
        self.erased.extend(asked.into_iter().map(|partition| (node, partition)));
    }

    /// Writes the tombstone for a value that only the files have: it is below the log start offset, or the leader has
    /// compacted it away. Returns the obstacle of `replica` in words.
    async fn mend(&mut self, replica: UnerasedReplica, producer: &Producer) -> String {
        let UnerasedReplica { partition, reason, undeleted, .. } = replica;
        let Some((key, offset)) = undeleted.filter(|(key, _)| *key < self.keys.len()) else { return reason };
        let end = self.ends.entry(partition).or_default();
        if offset >= *end {
            return format!(
                "a producer has written the key again, at offset {offset}; stop it, and repeat the command"
            );
        }
        let Some(mended) = self.mended.as_mut().filter(|mended| !mended.contains(&(partition, key))) else {
            return format!("the value at offset {offset} has no tombstone");
        };
        let tombstone = ProducerRecord::to(&self.topic.name).partition(partition).key(&self.keys[key]);
        match async { producer.send(tombstone).await?.await }.await {
            Ok(delivered) => {
                mended.insert((partition, key));
                self.tombstones += 1;
                *end = delivered.offset.map_or(*end, |offset| offset + 1);
                "the replica has not yet copied the tombstone from its leader".to_owned()
            }
            Err(error) => format!("the value at offset {offset} needs a tombstone: {error}"),
        }
    }
}

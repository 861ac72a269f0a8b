//! [`ReplicaErasure`]: asks the nodes in rounds until no replica of a topic has a value of the keys.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::{
    Admin, Broker, BrokerId, Client, ErasureProgress, Offset, PartitionIndex, Producer, ProducerRecord, RequestError,
    Topic, UnerasedReplica,
};

use super::{KeyForm, Remedy, TopicSearch};
use crate::records::key_deletion::{self, KeyDeletionError};

/// The time in which a node must take the announcement of an erasure, before the next one is asked.
const ANNOUNCEMENT_TIME: Duration = Duration::from_secs(2);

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
    pub forms: Vec<KeyForm>,
    /// The positions of the wanted keys that the nodes have found in their files.
    pub found_keys: BTreeSet<usize>,
    /// The reason why the topic has not taken one of the tombstones. The nodes don't search for that key.
    pub refusal: Option<String>,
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
    /// Begins the erasure from a topic: has a node keep an event, and writes the tombstones.
    ///
    /// # Errors
    /// The topic is gone, or the leader of a partition refused or did not respond.
    pub async fn begin(
        client: &Client,
        producer: &Producer,
        search: &TopicSearch,
    ) -> Result<ReplicaErasure, KeyDeletionError> {
        let admin = client.admin();
        announce(&admin, &search.topic).await?;

        let mut forms = search.forms.clone();
        let mut tombstones = 0;
        let mut refusal = None;
        if let Remedy::Delete(deletion) = &search.remedy {
            for (stored, written) in deletion.live().zip(deletion.apply(&admin, producer).await?) {
                match written {
                    Ok(_) => tombstones += 1,
                    Err(error) => {
                        forms.retain(|form| form.bytes != stored.bytes);
                        refusal = Some(error.to_string());
                    }
                }
            }
        }

        let mut reader = client.batch_reader(&search.topic.name, key_deletion::READER).await?;
        let partitions: Vec<_> = reader.topic().partitions.iter().map(|partition| partition.index).collect();
        let mut ends = BTreeMap::new();
        for (partition, end) in partitions.iter().zip(reader.high_watermarks(&partitions).await) {
            ends.insert(*partition, end.map_err(KeyDeletionError::Unread)?.unwrap_or_default());
        }
        Ok(ReplicaErasure {
            topic: search.topic.clone(),
            forms,
            found_keys: BTreeSet::new(),
            refusal,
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

    /// Asks each node that is not finished. A failure becomes the obstacle of all their replicas. Safe to cancel.
    pub async fn round(&mut self, admin: &Admin, producer: &Producer) {
        if let Err(error) = self.ask_nodes(admin, producer).await {
            for Obstacle { node, partition, .. } in self.obstacles() {
                self.reasons.insert((node, partition), error.to_string());
            }
        }
    }

    async fn ask_nodes(&mut self, admin: &Admin, producer: &Producer) -> Result<(), KeyDeletionError> {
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
            let admin = admin.clone();
            let topic = self.topic.id;
            let keys: Vec<Vec<u8>> = self.forms.iter().map(|form| form.bytes.clone()).collect();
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
        let undeleted = progress.unfinished.iter().filter_map(|replica| replica.undeleted).map(|(key, _)| key);
        for form in progress.found_keys.into_iter().chain(undeleted).filter_map(|key| self.forms.get(key)) {
            self.found_keys.extend(&form.matches);
        }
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
        let Some((key, offset)) = undeleted.filter(|(key, _)| *key < self.forms.len()) else { return reason };
        let end = self.ends.entry(partition).or_default();
        if offset >= *end {
            return format!(
                "a producer has written the key again, at offset {offset}; stop it, and repeat the command"
            );
        }
        let Some(mended) = self.mended.as_mut().filter(|mended| !mended.contains(&(partition, key))) else {
            return format!("the value at offset {offset} has no tombstone");
        };
        let tombstone = ProducerRecord::to(&self.topic.name).partition(partition).key(&self.forms[key].bytes);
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

/// Has one node keep the event of the erasure from `topic`.
async fn announce(admin: &Admin, topic: &Topic) -> Result<(), RequestError> {
    for node in admin.describe_cluster().await?.brokers {
        let announced = tokio::time::timeout(ANNOUNCEMENT_TIME, admin.announce_erasure(&node.address, topic.id));
        if matches!(announced.await, Ok(Ok(true))) {
            break;
        }
    }
    Ok(())
}

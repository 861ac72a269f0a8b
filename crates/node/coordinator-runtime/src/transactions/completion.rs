//! Ends the transactions whose result is decided: all their partitions get a marker, on whichever broker they are.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use coordinator::transactions::{DecidedTransaction, TransactionPartitions};
use metadata::{Image, Topic, rollback};
use record::{BrokerId, PartitionIndex, Timestamp, TransactionMarker, TransactionResult, Uuid};
use replica_runtime::cluster_strays::ClusterStrays;
use replica_runtime::view::View;
use storage::TransactionEnd;
use tokio::time::sleep;
use wire::ErrorCode;

use super::markers::{is_done, mark};
use super::remote_markers::RemoteMarkers;
use super::{TransactionCoordinators, TransactionShard};

/// The pause before partitions without a marker are tried again. It doubles up to [`PAUSE_MAX`].
const PAUSE: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The interval at which a transaction from before a rollback of the metadata checks for the acceptance.
const ACCEPTANCE_POLL: Duration = Duration::from_millis(250);

/// Ends all decided transactions of the shards on this node, until the node stops.
pub async fn complete_all(coordinators: Arc<TransactionCoordinators>, published: Arc<ArcSwap<View>>) {
    loop {
        let partitions = coordinators.completion_queue.next().await;
        for shard in partitions.into_iter().filter_map(|partition| coordinators.shards.shard(partition)) {
            let (mut endings, view) = (Vec::new(), published.load_full());
            shard.if_active(|state| {
                endings.extend(state.take_decided().into_iter().map(|ending| (None, ending)));
                endings.extend(state.take_revived_markers(view.image()).into_iter().map(|(id, one)| (Some(id), one)));
            });
            for (revived, ending) in endings {
                let completion = TransactionCompletion {
                    coordinators: Arc::clone(&coordinators),
                    published: Arc::clone(&published),
                    shard: Arc::clone(&shard),
                    ending,
                    revived,
                };
                // A task of its own, so that a partition without a leader delays no other transaction.
                tokio::spawn(completion.run());
            }
        }
    }
}

/// A decided transaction on its way to its end.
struct TransactionCompletion {
    coordinators: Arc<TransactionCoordinators>,
    published: Arc<ArcSwap<View>>,
    shard: Arc<TransactionShard>,
    ending: DecidedTransaction,
    /// The id of the one topic that lacks the marker, if the transaction has ended while that topic was deleted.
    revived: Option<Uuid>,
}

impl TransactionCompletion {
    /// Writes markers until all partitions have one. Gives up when this node no longer coordinates the transaction: the
    /// next coordinator begins again.
    async fn run(self) {
        if self.wait_for_decision().await.is_err() {
            return;
        }
        let DecidedTransaction { producer, result, has_own_epoch, started_at, .. } = self.ending;
        // Partitions refuse a marker whose coordinator epoch is older than the last one, which fences a former
        // coordinator.
        let coordinator_epoch = self.shard.partition().leader_epoch().0;
        // By this time a restore finds the markers of one commit. It is before the start, so that it differs from the
        // time of each marker.
        let needs_base = result == TransactionResult::Commit && !has_own_epoch && started_at.0 > 0;
        let end = TransactionEnd {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            marker: TransactionMarker { result, coordinator_epoch },
            has_own_epoch,
            base_timestamp: if needs_base { Timestamp(started_at.0 - 1) } else { Timestamp::NONE },
            seen_end: None,
        };
        self.wait_for_acceptance().await;
        let mut left = match self.revived {
            Some(topic) => self.revived_partitions(topic),
            None => self.ending.partitions.clone(),
        };
        let (mut strays, mut pause) = (ClusterStrays::default(), PAUSE);
        loop {
            self.update_strays(&mut strays, &left).await;
            let marked = self.mark_all(&end, &left, &strays).await;
            let noted = self.shard.run(Uuid::ZERO, |state, step| state.marked(step, &self.ending, &marked));
            // The shard has lost its state. Whoever loads it next finds the decision in the log, and begins again.
            if noted.is_err() {
                return;
            }
            remove(&mut left, &marked);
            if left.is_empty() {
                if let Some(topic) = self.revived {
                    // After a failure the next coordinator writes the markers again.
                    let _ = self
                        .shard
                        .run(Uuid::ZERO, |state, step| state.revived_topic_marked(step, (topic, producer.id)));
                }
                return self.coordinators.ended.notify_waiters();
            }
            sleep(pause).await;
            pause = PAUSE_MAX.min(pause * 2);
            // A node may have shown a rollback meanwhile.
            self.wait_for_acceptance().await;
        }
    }

    /// Waits while the transaction is from before a rollback of the metadata that nobody has accepted.
    async fn wait_for_acceptance(&self) {
        while rollback::holds_transaction(self.published.load().image(), self.ending.started_at) {
            sleep(ACCEPTANCE_POLL).await;
        }
    }

    /// Waits until the decision is safe. Nobody may see a marker of a decision that could get lost.
    async fn wait_for_decision(&self) -> Result<(), ErrorCode> {
        loop {
            // A read waits for all uncommitted records of the shard, and so for that of the decision.
            match self.shard.read(|_| ())?.commit {
                None => return Ok(()),
                Some(commit) => match commit.wait().await {
                    // The replicas in sync take long.
                    Ok(()) | Err(ErrorCode::COORDINATOR_NOT_AVAILABLE) => {}
                    Err(code) => return Err(code),
                },
            }
        }
    }

    /// Returns all partitions of the revived topic `id`.
    fn revived_partitions(&self, id: Uuid) -> TransactionPartitions {
        let all =
            |topic: &Arc<Topic>| (Arc::clone(&topic.name), topic.partitions().map(|(index, _)| index.0).collect());
        self.published.load().image().topic_by_id(id).map(all).into_iter().collect()
    }

    /// Returns a partition of the transaction; `None` if `image` lacks it, or has an older topic under its name.
    fn find<'i>(&self, image: &'i Image, topic: &str, index: i32) -> Option<&'i metadata::Partition> {
        image
            .topic(topic)
            .filter(|_| !self.ending.topic_ids.is_replaced(topic, image))?
            .partition(PartitionIndex(index))
    }

    /// Asks the brokers for their strays if the metadata lacks any of `partitions`.
    async fn update_strays(&self, strays: &mut ClusterStrays, partitions: &TransactionPartitions) {
        let view = self.published.load_full();
        if each(partitions).any(|(topic, index)| self.find(view.image(), topic, index).is_none()) {
            let connections = self.coordinators.marker_connections.of(self.ending.producer.id);
            strays.update(&view, self.coordinators.broker, connections).await;
        }
    }

    /// Writes a marker to each of `partitions`. Returns those that need none any longer.
    async fn mark_all(
        &self,
        end: &TransactionEnd,
        partitions: &TransactionPartitions,
        strays: &ClusterStrays,
    ) -> TransactionPartitions {
        // Loaded for each round, because leaders change between the attempts.
        let view = self.published.load_full();
        // The topic is deleted again, and another one may have its name.
        if self.revived.is_some_and(|id| view.image().topic_by_id(id).is_none()) {
            return partitions.clone();
        }
        let now = Timestamp(self.coordinators.shards.context().clock.stamp_ms());
        let mut done = TransactionPartitions::new();
        let (mut here, mut elsewhere) = (Vec::new(), BTreeMap::<BrokerId, TransactionPartitions>::new());
        for (topic, index) in each(partitions) {
            let Some(found) = self.find(view.image(), topic, index) else {
                // The shard stores the marker of a deleted topic for an undelete. A stray may come back too, and its
                // part of this transaction would then hang.
                if !strays.has_topic(topic, self.ending.topic_ids.of(topic)) {
                    done.entry(Arc::clone(topic)).or_default().insert(index);
                }
                continue;
            };
            match found.leader {
                Some(leader) if leader == self.coordinators.broker => {
                    let marked = mark(&self.coordinators.groups, &view, (topic, PartitionIndex(index)), end, now);
                    here.push((Arc::clone(topic), index, marked));
                }
                Some(leader) => {
                    elsewhere.entry(leader).or_default().entry(Arc::clone(topic)).or_default().insert(index);
                }
                // Without a leader, the partition stays for the next round.
                None => {}
            }
        }
        // The requests leave before the local markers are awaited, so that all partitions replicate at the same time.
        let mut asked = Vec::new();
        for (leader, partitions) in elsewhere {
            let markers = RemoteMarkers {
                image: Arc::clone(view.image()),
                coordinator: self.coordinators.broker,
                leader,
                end: *end,
                partitions,
            };
            let connections = Arc::clone(self.coordinators.marker_connections.of(end.producer_id));
            asked.push(tokio::spawn(markers.write(connections)));
        }
        for (topic, index, marked) in here {
            let result = match marked {
                Ok(marked) => marked.committed().await,
                Err(code) => Err(code),
            };
            if is_done(result.err()) {
                done.entry(topic).or_default().insert(index);
            }
        }
        for answer in asked {
            for (topic, partitions) in answer.await.unwrap_or_default() {
                done.entry(topic).or_default().extend(partitions);
            }
        }
        done
    }
}

fn each(partitions: &TransactionPartitions) -> impl Iterator<Item = (&Arc<str>, i32)> {
    partitions.iter().flat_map(|(topic, indexes)| indexes.iter().map(move |index| (topic, *index)))
}

fn remove(partitions: &mut TransactionPartitions, done: &TransactionPartitions) {
    for (topic, done) in done {
        if let Some(left) = partitions.get_mut(topic) {
            left.retain(|index| !done.contains(index));
        }
    }
    partitions.retain(|_, left| !left.is_empty());
}

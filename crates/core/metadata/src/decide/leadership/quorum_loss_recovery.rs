//! Corrects cluster metadata that has missed decisions: that of a controller which continues alone, or an older backup.

use std::collections::HashSet;

use record::planted::{self, Bug};
use record::{BrokerId, LeaderEpoch, ProducerId};

use super::partition_change::{PartitionChangeRules, PartitionRef, TopicReplicationDefaults, partitions};
use crate::image::partition_record;
use crate::records::{PartitionRecord, ProducerIdsRecord};
use crate::{Image, Partition, Record, rollback};

/// The step by which the epochs of each partition rise. It is far more than the elections that a controller can have
/// missed, and an epoch has room for 2,000 such steps.
pub(crate) const EPOCH_STEP: i32 = 1_000_000;
/// The number of producer ids that are skipped: a million blocks.
const PRODUCER_ID_STEP: i64 = 1_000_000_000;
/// The producer id from which ids follow the clock. Those need no step, which would only take them ahead of the clock.
const PRODUCER_IDS_OF_CLOCK: ProducerId = ProducerId(1_000_000_000_000_000);

/// Returns the records with which a controller must begin to decide alone, after the majority of the quorum was lost.
///
/// Logs may have leader epochs and producer ids that `image` doesn't know, so both skip ahead. Replicas that `image`
/// has in sync may have fallen behind since, so none counts as complete, and leaders are elected by comparing all logs.
pub fn after_lost_quorum(image: &Image) -> Vec<Record> {
    let defaults = TopicReplicationDefaults::default();
    let stale = partitions(image).filter(|_| !planted::is(Bug::RecoveryKeepsEpochs));
    after_missed_decisions(
        image,
        &PartitionChangeRules::new(image, &defaults),
        stale.map(|known| (known, LeaderEpoch::NONE)),
    )
}

/// Returns the records for a `broker` that has applied changes which the metadata lacks. The epochs of its
/// partitions skip ahead even if their logs have no later one, because clients ignore a lower epoch than they know.
/// A replicated partition skips once for each rollback: each further broker would take its leader away again.
///
/// `of_restart` has the changes for the broker's restart, which were decided from the same metadata. They follow in
/// the result, unless they would bring back a leader and in-sync replicas that are outdated. `mark` is the record that
/// marks a new rollback.
pub(crate) fn after_rollback(
    rules: &PartitionChangeRules<'_>,
    broker: BrokerId,
    mark: Option<Record>,
    of_restart: impl Iterator<Item = Record>,
) -> Vec<Record> {
    let image = rules.image;
    // The first sign of older metadata concerns all partitions: any may have moved to the broker, which must keep its
    // log.
    let is_first_sign = mark.is_some() || !partitions(image).any(|known| has_outlived_a_quorum(known.partition));
    let is_stale = |PartitionRef { partition, .. }: &PartitionRef<'_>| {
        let is_due = partition.replicas.len() == 1 || !has_outlived_a_quorum(partition);
        (is_first_sign || (is_due && partition.replicas.contains(&broker))) && !planted::is(Bug::RecoveryKeepsEpochs)
    };
    let stale = || partitions(image).filter(is_stale);
    let compared = stale().filter(|known| rules.compares_logs(&known.partition.replicas));
    let compared: HashSet<_> = compared.map(|known| (known.topic.id, known.index)).collect();
    let is_outdated = |record: &Record| matches!(record, Record::PartitionChange(change) if compared.contains(&(change.topic_id, change.partition_id)));
    let mut records = after_missed_decisions(image, rules, stale().map(|known| (known, LeaderEpoch::NONE)));
    records.extend(of_restart.filter(|record| !is_outdated(record)).chain(mark));
    records
}

/// Returns the records of [`after_lost_quorum`] for the `stale` partitions alone. Each comes with the latest epoch
/// that one of its logs is known to have.
pub(super) fn after_missed_decisions<'a>(
    image: &Image,
    rules: &PartitionChangeRules<'_>,
    stale: impl Iterator<Item = (PartitionRef<'a>, LeaderEpoch)>,
) -> Vec<Record> {
    let next_producer_id = ProducerId(image.next_producer_id().0.saturating_add(PRODUCER_ID_STEP));
    let producer_ids = ProducerIdsRecord { broker_id: BrokerId::NONE, broker_epoch: -1, next_producer_id };
    let producer_ids = (next_producer_id < PRODUCER_IDS_OF_CLOCK).then(|| producer_ids.into());
    stale.map(|(known, in_log)| corrected(rules, known, in_log).into()).chain(producer_ids).collect()
}

fn corrected(rules: &PartitionChangeRules<'_>, known: PartitionRef<'_>, in_log: LeaderEpoch) -> PartitionRecord {
    let partition = known.partition;
    let mut record = PartitionRecord {
        // An epoch that was used twice would let replicas take different records for equal (KIP-101).
        leader_epoch: LeaderEpoch(partition.leader_epoch.max(in_log).0.saturating_add(EPOCH_STEP)),
        partition_epoch: partition.partition_epoch.saturating_add(EPOCH_STEP),
        ..partition_record(known.topic, known.index, partition)
    };
    // Without a leader and in-sync replicas, the next election waits for all logs.
    if rules.compares_logs(&partition.replicas) {
        (record.leader, record.isr) = (BrokerId::NONE, Vec::new());
        (record.eligible_leader_replicas, record.last_known_elr) = (None, None);
    }
    record
}

/// Returns whether decisions on `partition` may have been lost with a quorum. A broker may then have a replica that the
/// metadata don't know.
pub fn has_outlived_a_quorum(partition: &Partition) -> bool {
    partition.leader_epoch.0 >= EPOCH_STEP
}

/// Returns an epoch between those of the records before and after the latest loss of decisions. Returns `None` unless
/// the logs of `partition` are compared: a second restore of the same metadata then uses the same epochs again.
pub fn skipped_epoch(image: &Image, partition: &Partition) -> Option<LeaderEpoch> {
    let is_compared =
        PartitionChangeRules::new(image, &TopicReplicationDefaults::default()).compares_logs(&partition.replicas);
    is_compared.then_some(LeaderEpoch(partition.leader_epoch.0 / EPOCH_STEP * EPOCH_STEP - 1))
}

/// Returns whether a pending rollback of `image` may have lost a move of `partition` to other brokers.
pub fn may_have_moved(image: &Image, partition: &Partition) -> bool {
    has_outlived_a_quorum(partition) && rollback::is_pending(image)
}

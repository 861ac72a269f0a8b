//! The committed records of all partitions, and the invariants of KIP-966: who has them, and who may lead.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use broker::simulated::{Partition as Replica, PartitionKey};
use metadata::topic_copy::LogCut;
use metadata::{Image, Partition, Topic};
use record::{BrokerId, LeaderEpoch, Offset, ProducerId, TransactionResult};
use storage::ReadOptions;

use super::compacted_records::{ConsumedRecords, RecordHistory};
use super::violation::Violation;
use super::watched_replica::WatchedReplica;
use crate::topic_settings::{MIN_IN_SYNC, is_compacted};

/// The committed records of all partitions: those below the highest high watermark that any leader has had.
#[derive(Debug, Default)]
pub(crate) struct CommittedRecords {
    partitions: BTreeMap<PartitionKey, CommittedBatches>,
    /// The partitions that more replicas have failed at a time than they can survive. Nothing is promised for them any
    /// more.
    pub(crate) given_up: BTreeSet<PartitionKey>,
    /// The partitions that were given up once. A restored disk may bring their lost records back until it has met the
    /// leader.
    adopted: BTreeSet<PartitionKey>,
    /// The replicas that have lost files. Until the cluster has healed, only their new records are compared.
    pub(crate) lost_files: BTreeSet<(BrokerId, PartitionKey)>,
}

/// The committed batches of a partition.
#[derive(Debug, Default)]
struct CommittedBatches {
    /// The checksum of each batch, with its header, by base offset.
    sums: BTreeMap<Offset, u32>,
    /// The records of a compacted partition, whose batches change. Such a partition has no checksums here.
    history: Option<RecordHistory>,
    end: Offset,
    /// The leader epoch in which the last of them were committed.
    epoch: LeaderEpoch,
}

impl CommittedRecords {
    /// Compares what has changed on a node with the committed records. Returns the partitions with newly committed
    /// records.
    ///
    /// * Log matching: all replicas have the same batches below their high watermarks.
    /// * Leader completeness: a new leader has all committed records.
    /// * No replica removes records below its high watermark.
    pub(crate) fn check(
        &mut self,
        node: BrokerId,
        replicas: &mut BTreeMap<PartitionKey, WatchedReplica>,
    ) -> Result<Vec<PartitionKey>, Violation> {
        let mut grown = Vec::new();
        for (key, watched) in replicas {
            let high_watermark = watched.partition.high_watermark().offset;
            let leads_in = watched.partition.is_led_here().then(|| watched.partition.leader_epoch());
            if high_watermark == watched.compared && leads_in == watched.led_in || self.given_up.contains(key) {
                continue;
            }
            if leads_in.is_none() && self.adopted.contains(key) {
                // Consumers are checked on this follower when the cluster has settled.
                continue;
            }
            let has_lost_files = self.lost_files.contains(&(node, *key));
            if leads_in.is_none() && (is_compacted(&watched.topic) || has_lost_files) {
                // A follower that has missed a compaction, or is damaged, copies its log again. Only replicas that
                // nobody relies on may do so.
                watched.compared = watched.compared.min(high_watermark);
            }
            let batches = self.partitions.entry(*key).or_insert_with(|| CommittedBatches::of(&watched.topic));
            let before = batches.end;
            if leads_in.is_none() && watched.is_damaged(high_watermark) {
                // A follower removes the damage as soon as there is a leader from which it can copy the records again.
                continue;
            }
            let from = if has_lost_files { batches.end } else { watched.compared };
            let checked = check_replica(batches, watched, from, high_watermark, leads_in);
            checked.map_err(|text| {
                let role = if leads_in.is_some() { "leader" } else { "follower" };
                Violation(format!("node {node}, {role} of {}-{}: {text}", watched.topic, key.1))
            })?;
            (watched.compared, watched.led_in) = (high_watermark, leads_in);
            if batches.end > before {
                grown.push(*key);
            }
        }
        Ok(grown)
    }

    /// Promises the records of a partition again that was given up. Those of its `leader` are the committed ones from
    /// now on.
    pub(crate) fn adopt(&mut self, key: PartitionKey, topic: &str, leader: &Replica) -> Result<(), String> {
        let (mut batches, end) = (CommittedBatches::of(topic), leader.high_watermark().offset);
        batches.compare(leader, Offset(0), end)?;
        (batches.end, batches.epoch) = (end, leader.leader_epoch());
        self.partitions.insert(key, batches);
        self.given_up.remove(&key);
        self.adopted.insert(key);
        Ok(())
    }

    /// Makes the records of `source` below `cut` the committed ones of its fork or undeleted successor `copy`.
    pub(crate) fn inherit(&mut self, source: PartitionKey, copy: PartitionKey, cut: &LogCut) {
        if self.given_up.contains(&source) {
            self.given_up.insert(copy);
        }
        let Some(source) = self.partitions.get(&source) else { return };
        let sums = source.sums.range(..cut.end).map(|(offset, sum)| (*offset, *sum)).collect();
        let history = source.history.as_ref().map(|history| history.copied(cut));
        let batches = CommittedBatches { sums, history, end: cut.end_after_markers(), epoch: cut.marker_epoch };
        self.partitions.insert(copy, batches);
    }

    /// Checks that a consumer gets the committed records from a replica that has all of them.
    pub(crate) fn check_consumer(&mut self, key: &PartitionKey, replica: &Replica) -> Result<(), String> {
        let Some(batches) = self.partitions.get_mut(key) else { return Ok(()) };
        let end = replica.high_watermark().offset;
        if end != batches.end {
            return Err(format!("the high watermark is {end}, not {}", batches.end));
        }
        match &batches.history {
            Some(history) => {
                let Some(difference) = ConsumedRecords::of(replica)?.difference(&history.consumed(end)) else {
                    return Ok(());
                };
                tracing::info!("the committed records are {history:?}");
                Err(difference)
            }
            None => batches.compare(replica, Offset(0), end),
        }
    }

    /// Checks that a record which was acknowledged for `acks=all` is committed.
    pub(crate) fn check_acknowledged(&self, key: &PartitionKey, offset: Offset) -> Result<(), Violation> {
        match self.promised(key).filter(|batches| offset >= batches.end) {
            Some(batches) => {
                Err(Violation(format!("{offset} is acknowledged, and committed records end at {}", batches.end)))
            }
            None => Ok(()),
        }
    }

    /// Checks that one marker with `result` has ended the transaction of `producer` whose records have these `offsets`.
    pub(crate) fn check_transaction(
        &self,
        key: &PartitionKey,
        producer: ProducerId,
        offsets: &[Offset],
        result: TransactionResult,
    ) -> Result<(), Violation> {
        let Some(history) = self.promised(key).and_then(|batches| batches.history.as_ref()) else { return Ok(()) };
        let marker = history.marker_after(producer, offsets[0]);
        if marker.is_some_and(|(offset, found)| found == result && offsets.iter().all(|record| *record < offset)) {
            return Ok(());
        }
        Err(Violation(format!("the transaction at {offsets:?} must end with {result:?}, but its marker is {marker:?}")))
    }

    /// Checks that a consumer of a partition without compaction has `fetched` only committed batches.
    pub(crate) fn check_fetched(&self, key: &PartitionKey, fetched: &[u8]) -> Result<(), Violation> {
        let Some(batches) = self.promised(key) else { return Ok(()) };
        for batch in record::batches(fetched).flatten() {
            let offset = batch.header().base_offset;
            if batches.sums.get(&offset) != Some(&record::crc32c(batch.bytes())) {
                return Err(Violation(format!("a consumer gets a batch at {offset} that is not committed")));
            }
        }
        Ok(())
    }

    /// Returns the committed batches of a partition that is watched, and that has never been given up.
    fn promised(&self, key: &PartitionKey) -> Option<&CommittedBatches> {
        self.partitions.get(key).filter(|_| !self.given_up.contains(key) && !self.adopted.contains(key))
    }

    /// Returns the end of a partition's committed records.
    pub(crate) fn end(&self, key: &PartitionKey) -> Offset {
        self.partitions.get(key).map_or(Offset(0), |batches| batches.end)
    }
}

/// Checks a replica whose state has changed, and compares its records `from` an offset on.
fn check_replica(
    batches: &mut CommittedBatches,
    of: &WatchedReplica,
    from: Offset,
    high_watermark: Offset,
    leads_in: Option<LeaderEpoch>,
) -> Result<(), String> {
    let end = of.partition.reader().end().offset;
    if high_watermark < of.compared {
        return Err(format!("committed records are removed: {} to {high_watermark}", of.compared));
    }
    if leads_in.is_none() && high_watermark > batches.end {
        return Err(format!("a follower calls {high_watermark} its high watermark, beyond {}", batches.end));
    }
    // A node with old metadata may still believe that it leads. It commits nothing, because no follower knows its epoch
    // any more.
    if leads_in != of.led_in && leads_in.is_some_and(|epoch| epoch >= batches.epoch) {
        if end < batches.end {
            return Err(format!("the new leader ends at {end} and lacks committed records up to {}", batches.end));
        }
        batches.compare(&of.partition, from, batches.end)?;
    }
    batches.compare(&of.partition, from, high_watermark)?;
    if let Some(epoch) = leads_in.filter(|_| high_watermark > batches.end) {
        (batches.end, batches.epoch) = (high_watermark, epoch);
    }
    Ok(())
}

impl CommittedBatches {
    fn of(topic: &str) -> CommittedBatches {
        CommittedBatches { history: is_compacted(topic).then(RecordHistory::default), ..CommittedBatches::default() }
    }

    /// Compares the batches between two offsets of a replica with the committed ones, and adds those that are new.
    fn compare(&mut self, replica: &Replica, from: Offset, to: Offset) -> Result<(), String> {
        if let Some(history) = &mut self.history {
            return history.compare(replica, from, to, self.end);
        }
        let (reader, mut next) = (replica.reader(), from);
        while next < to {
            let mut bytes = Vec::new();
            let slice = reader.read(next, ReadOptions::up_to(reader.end())).map_err(|error| error.to_string())?;
            let Some(slice) = slice else { return Err(format!("nothing can be read at offset {next}")) };
            slice.read_into(&mut bytes).map_err(|error| error.to_string())?;
            for batch in record::batches(&bytes).flatten().take_while(|batch| batch.header().base_offset < to) {
                let base = batch.header().base_offset;
                let sum = record::crc32c(batch.bytes());
                if *self.sums.entry(base).or_insert(sum) != sum {
                    return Err(format!("another batch than the committed one lies at offset {base}"));
                }
                next = batch.header().next_offset();
            }
        }
        Ok(())
    }
}

/// Checks the ISR and the eligible leaders of each partition that has changed since `before` (KIP-966).
pub(crate) fn check_metadata(before: Option<&Image>, image: &Image) -> Result<(), Violation> {
    let is_known = |topic: &&Arc<Topic>| {
        before.and_then(|before| before.topic_by_id(topic.id)).is_some_and(|known| Arc::ptr_eq(known, topic))
    };
    for topic in image.topics().iter().filter(|topic| !is_known(topic)) {
        for (index, partition) in topic.partitions() {
            let checked = check_partition(image, partition);
            checked.map_err(|text| Violation(format!("{}-{index}: {text}: {}", topic.name, describe(partition))))?;
        }
    }
    Ok(())
}

/// Returns the replicas of a partition and their states in words.
pub(crate) fn describe(partition: &Partition) -> String {
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|id| id.0).collect::<Vec<_>>();
    let (replicas, isr, leader) = (ids(&partition.replicas), ids(&partition.isr), partition.leader.map(|id| id.0));
    let (elr, last_known) = (ids(partition.elr()), ids(partition.last_known_elr()));
    format!("replicas {replicas:?}, isr {isr:?}, elr {elr:?}, last known {last_known:?}, leader {leader:?}")
}

fn check_partition(image: &Image, partition: &Partition) -> Result<(), &'static str> {
    let (isr, elr) = (&*partition.isr, partition.elr());
    let enough = partition.replicas.len().min(MIN_IN_SYNC as usize);
    let is_active = |id: &BrokerId| image.broker(*id).is_some_and(|broker| broker.is_active());
    let members: BTreeSet<&BrokerId> = isr.iter().chain(elr).collect();
    if members.len() != isr.len() + elr.len() || !members.iter().all(|id| partition.replicas.contains(id)) {
        return Err("the in-sync replicas and the eligible leaders must be different replicas");
    }
    if !elr.is_empty() && isr.len() >= enough {
        return Err("there are eligible leaders although enough replicas are in sync");
    }
    if partition.leader.is_some_and(|leader| !isr.contains(&leader)) {
        return Err("the leader is out of sync");
    }
    if !isr.iter().all(is_active) {
        return Err("a fenced replica is in sync");
    }
    Ok(())
}

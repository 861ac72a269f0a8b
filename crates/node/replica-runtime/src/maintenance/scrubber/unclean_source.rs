//! Asks all running replicas for the records of an unclean repair, and decides when they are lost for good.

use std::io::{self, ErrorKind};

use metadata::Image;
use record::{Batch, BrokerId, Offset, ReplicatedBatches};
use storage::RepairSourceRecords;

use super::remote_replicas::RepairReplicas;
use crate::partition::Partition;

/// The other replicas of a partition, read as one.
pub struct UncleanSource<'a> {
    partition: &'a Partition,
    replicas: &'a RepairReplicas<'a>,
    /// The other brokers with a replica that are not fenced, each with whether it is in sync.
    brokers: Vec<(BrokerId, bool)>,
}

impl<'a> UncleanSource<'a> {
    /// Chooses the replicas in `image` besides that of the broker `this`.
    pub fn new(partition: &'a Partition, replicas: &'a RepairReplicas<'a>, image: &Image, this: BrokerId) -> Self {
        let assigned = image.topic_by_id(partition.topic_id()).and_then(|topic| topic.partition(partition.index()));
        let all = assigned.into_iter().flat_map(|of| of.replicas.iter().map(|id| (*id, of.isr.contains(id))));
        let runs = |id| image.broker(id).is_some_and(|broker| broker.is_active());
        let brokers = all.filter(|(id, is_in_sync)| *id != this && (*is_in_sync || runs(*id))).collect();
        UncleanSource { partition, replicas, brokers }
    }

    /// Returns the records from `from` on of the first replica that has them.
    ///
    /// # Errors
    /// `NotFound` if the records are to be given up. Only the leader decides that, and not while a running replica may
    /// still send them.
    pub fn read(&self, from: Offset) -> io::Result<RepairSourceRecords> {
        let partition = self.partition;
        let mut doubt = None;
        for &(broker, is_in_sync) in &self.brokers {
            let reason = match self.replicas.read(broker, (partition.topic_id(), partition.index()), from) {
                // A replica shows no records behind an open transaction.
                Ok(records) if records.batches.is_empty() => {
                    (is_in_sync && records.end <= from && from < partition.high_watermark().offset)
                        .then(|| "its records are not stable yet".to_owned())
                }
                Ok(mut records) => {
                    records.batches.truncate(self.usable_len(&records.batches));
                    if !records.batches.is_empty() {
                        return Ok(records);
                    }
                    None
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => return Err(error),
                Err(error) => (error.kind() != ErrorKind::InvalidData).then(|| error.to_string()),
            };
            doubt = doubt.or(reason.map(|reason| format!("broker {broker}: {reason}")));
        }
        let may_give_up = partition.is_led_here() && partition.allows_unclean_repair();
        let doubt = doubt.or((!may_give_up).then(|| "the leader has not given up the records".to_owned()));
        Err(doubt.map_or_else(|| ErrorKind::NotFound.into(), io::Error::other))
    }

    /// Returns the size of the first batches that are intact and of this log's history. A replica may not know its
    /// damage yet, and one that is out of sync may have other records at the same offsets.
    fn usable_len(&self, bytes: &[u8]) -> usize {
        let is_usable = |batch: &Batch<'_>| {
            batch.header().partition_leader_epoch == self.partition.epoch_at(batch.header().last_offset())
                && ReplicatedBatches::check(batch.bytes()).is_ok()
        };
        record::batches(bytes).map_while(Result::ok).take_while(is_usable).map(|batch| batch.bytes().len()).sum()
    }
}

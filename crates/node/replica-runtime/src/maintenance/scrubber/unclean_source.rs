//! Asks all replicas for the records of an unclean repair, and decides when they are lost for good.

use std::io::{self, ErrorKind};
use std::ops::Range;

use metadata::Image;
use record::{Batch, BrokerId, Offset};
use storage::{RepairSourceRecords, SalvagedBatches};

use super::remote_replicas::{READ_BYTES, RepairReplicas};
use crate::partition::Partition;
use crate::replica_fetcher::PartitionKey;

/// The other replicas of a partition, read as one.
pub struct UncleanSource<'a> {
    partition: &'a Partition,
    replicas: &'a RepairReplicas<'a>,
    /// The other brokers with a replica that are not fenced.
    brokers: Vec<BrokerId>,
    /// A fenced broker, which may return with the only intact copy.
    awaited: Option<BrokerId>,
    /// The brokers whose replicas are being removed. They count only as long as they work.
    removing: Vec<BrokerId>,
}

impl<'a> UncleanSource<'a> {
    /// Chooses the replicas in `image` besides that of the broker `this`.
    pub fn new(partition: &'a Partition, replicas: &'a RepairReplicas<'a>, image: &Image, this: BrokerId) -> Self {
        let assigned = image.topic_by_id(partition.topic_id()).and_then(|topic| topic.partition(partition.index()));
        let removing = assigned.map_or_else(Vec::new, |of| of.removing_replicas().to_vec());
        let others = assigned.into_iter().flat_map(|of| of.replicas.iter()).filter(|id| **id != this);
        let others = others.filter_map(|id| image.broker(*id));
        let awaited = others.clone().find(|one| one.fenced && !removing.contains(&one.id)).map(|one| one.id);
        let brokers = others.filter(|one| !one.fenced).map(|one| one.id).collect();
        UncleanSource { partition, replicas, brokers, awaited, removing }
    }

    /// Returns the records from `from` on of the first replica that serves them.
    ///
    /// # Errors
    /// `NotFound` if none does, and `Interrupted` if the node stops.
    pub fn read(&self, from: Offset) -> io::Result<RepairSourceRecords> {
        for broker in &self.brokers {
            // A compacted log may have forgotten the results of transactions.
            let records = match self.partition.cleanup().compacts {
                true => self.replicas.read(*broker, self.key(), from),
                false => self.replicas.read_uncommitted(*broker, self.key(), from, READ_BYTES),
            };
            match records {
                Ok(mut records) => {
                    records.batches = self.usable(record::batches(&records.batches).map_while(Result::ok));
                    if !records.batches.is_empty() {
                        return Ok(records);
                    }
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => return Err(error),
                // Nothing is given up before `salvage` has an answer of this broker.
                Err(_) => {}
            }
        }
        Err(ErrorKind::NotFound.into())
    }

    /// Returns the first intact batches that any replica has at `offsets`. The offsets before them are lost for good.
    ///
    /// # Errors
    /// This node doesn't lead the partition, the topic allows no unclean repair, or a replica that may have the records
    /// is down or has not answered.
    pub fn salvage(&self, offsets: &Range<Offset>) -> io::Result<SalvagedBatches> {
        let may_give_up = || self.partition.is_led_here() && self.partition.allows_unclean_repair();
        let mut found = Vec::new();
        for broker in self.brokers.iter().take_while(|_| may_give_up()) {
            let named = |error: io::Error| io::Error::new(error.kind(), format!("broker {broker}: {error}"));
            match self.salvage_from(*broker, offsets.clone()) {
                Err(error) if error.kind() == ErrorKind::InvalidData && self.removing.contains(broker) => {}
                salvaged => found.push(salvaged.map_err(named)?),
            }
        }
        if !may_give_up() {
            return Err(io::Error::other("the leader has not given up the records"));
        }
        let first = |bytes: &[u8]| Batch::parse(bytes).map_or(offsets.end, |batch| batch.header().base_offset);
        let end =
            |bytes: &[u8]| record::batches(bytes).map_while(Result::ok).last().map(|one| one.header().next_offset());
        // The shortest ones, because their replica may serve the next offsets, and an overwritten file have others.
        let earliest = SalvagedBatches::best(found, |bytes| (first(bytes), end(bytes)));
        let is_unclean =
            first(&earliest.bytes) > offsets.start || self.partition.reader().is_overwritten(offsets.start);
        match self.awaited.filter(|_| is_unclean) {
            Some(broker) => Err(io::Error::other(format!("broker {broker} is down; start it, or remove its replica"))),
            None => Ok(earliest),
        }
    }

    fn salvage_from(&self, broker: BrokerId, mut offsets: Range<Offset>) -> io::Result<SalvagedBatches> {
        loop {
            let SalvagedBatches { bytes, results } = self.replicas.salvage(broker, self.key(), &offsets)?;
            let batches = || record::batches(&bytes).map_while(Result::ok);
            let usable = self.usable(batches().skip_while(|batch| !self.partition.is_of_same_history(batch)));
            match batches().last().map(|last| last.header().next_offset()) {
                Some(next) if usable.is_empty() && offsets.start < next && next < offsets.end => offsets.start = next,
                _ => return Ok(SalvagedBatches { bytes: usable, results }),
            }
        }
    }

    /// Returns the bytes of `batches` up to the first one that is damaged, or of another history.
    fn usable<'b>(&self, batches: impl Iterator<Item = Batch<'b>>) -> Vec<u8> {
        batches
            .take_while(|batch| self.partition.is_of_same_history(batch))
            .map(|batch| batch.bytes())
            .collect::<Vec<_>>()
            .concat()
    }

    fn key(&self) -> PartitionKey {
        (self.partition.topic_id(), self.partition.index())
    }
}

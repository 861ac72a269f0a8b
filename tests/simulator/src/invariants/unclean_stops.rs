//! The processes that have ended without a proper stop, and whose replicas are not in sync again.
//!
//! A partition survives the loss of records on `min.insync.replicas` - 1 replicas at a time. Controllers can't tell
//! whether a broker that announces nothing was killed or its machine lost power. With such brokers, one loss beside
//! another end may be too much.

use std::collections::BTreeMap;

use broker::simulated::PartitionKey;
use metadata::{Image, Topic};
use record::BrokerId;

use crate::topic_settings::is_durable;

/// The records that the end of a process takes with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecordLoss {
    /// No records: the machine keeps running.
    Nothing,
    /// The records that no sync has covered.
    Unsynced,
    /// Any records, because the disk is replaced.
    Any,
}

/// The processes that have ended without a proper stop, for each partition. The value is `true` if records may be lost.
#[derive(Debug, Default)]
pub(crate) struct UncleanStops(BTreeMap<PartitionKey, BTreeMap<BrokerId, bool>>);

impl RecordLoss {
    fn hits(self, topic: &Topic) -> bool {
        self == RecordLoss::Any || (self == RecordLoss::Unsynced && !is_durable(&topic.name))
    }
}

impl UncleanStops {
    /// Returns whether all partitions survive the sudden end of the broker `id`.
    pub(crate) fn are_survived(&self, image: &Image, id: BrokerId, loss: RecordLoss) -> bool {
        replicas_on(image, id).all(|(key, topic)| self.is_survived(image, &key, id, loss.hits(topic)))
    }

    fn is_survived(&self, image: &Image, key: &PartitionKey, id: BrokerId, loses: bool) -> bool {
        let mut others = self.0.get(key).into_iter().flatten().filter(|(other, _)| **other != id).peekable();
        match image.brokers().all(|broker| broker.is_ottla()) {
            true => !(loses && others.any(|(_, loses)| *loses)),
            false => others.peek().is_none() || !(loses || others.any(|(_, loses)| *loses)),
        }
    }

    /// Notes the sudden end of the broker `id`. Returns the partitions that may not survive it.
    pub(crate) fn note(&mut self, image: &Image, id: BrokerId, loss: RecordLoss) -> Vec<PartitionKey> {
        let mut lost = Vec::new();
        for (key, topic) in replicas_on(image, id) {
            if !self.is_survived(image, &key, id, loss.hits(topic)) {
                lost.push(key);
            }
            *self.0.entry(key).or_default().entry(id).or_default() |= loss.hits(topic);
        }
        lost
    }

    /// Forgets the ends of processes whose successors are in sync. `is_registered` returns whether the process that
    /// runs now has the registration of a broker.
    pub(crate) fn forget(&mut self, image: &Image, is_registered: impl Fn(BrokerId) -> bool) {
        self.0.retain(|(topic, index), stops| {
            let Some(partition) = image.topic_by_id(*topic).and_then(|topic| topic.partition(*index)) else {
                return false;
            };
            stops
                .retain(|id, _| partition.replicas.contains(id) && !(partition.isr.contains(id) && is_registered(*id)));
            !stops.is_empty()
        });
    }
}

/// Returns the partitions with several replicas of which one is on the broker `id`.
fn replicas_on(image: &Image, id: BrokerId) -> impl Iterator<Item = (PartitionKey, &Topic)> {
    let partitions =
        image.topics().iter().flat_map(|topic| topic.partitions().map(move |(index, of)| (index, topic, of)));
    partitions
        .filter(move |(_, _, of)| of.replicas.len() > 1 && of.replicas.contains(&id))
        .map(|(index, topic, _)| ((topic.id, index), &**topic))
}

//! Facts that all nodes together have established, and that must hold at every moment.

use std::collections::BTreeMap;
use std::sync::Arc;

use controller::Controller;
use metadata::Image;
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Uuid};

use super::violation::Violation;
use crate::network::packet::MachineId;

/// The committed metadata and the active controllers, as far as any node has shown them.
#[derive(Debug, Default)]
pub(crate) struct MetadataHistory {
    /// The active controller of each epoch.
    active: BTreeMap<LeaderEpoch, MachineId>,
    /// The number of epochs with an active controller before the latest recovery of the quorum.
    forgotten_epochs: u64,
    /// The images that nodes had, by their end.
    images: BTreeMap<Offset, Arc<Image>>,
    /// The checksum of each batch in a readable log, by its base offset.
    batches: BTreeMap<Offset, u32>,
}

impl MetadataHistory {
    /// Returns the newest cluster metadata that any node has applied.
    pub(crate) fn newest(&self) -> Option<&Arc<Image>> {
        self.images.last_key_value().map(|(_, image)| image)
    }

    /// Forgets all metadata, because a controller continues alone with those that it has.
    pub(crate) fn forget_metadata(&mut self) {
        self.forgotten_epochs += self.active.len() as u64;
        self.active.clear();
        self.images.clear();
        self.batches.clear();
    }

    /// Returns the number of epochs that had an active controller.
    pub(crate) fn epochs(&self) -> u64 {
        self.forgotten_epochs + self.active.len() as u64
    }

    /// Checks that an epoch has one active controller.
    pub(crate) fn check_active(&mut self, node: MachineId, controller: &Controller) -> Result<(), Violation> {
        if !controller.is_active() {
            return Ok(());
        }
        let epoch = controller.quorum().epoch();
        let known = *self.active.entry(epoch).or_insert(node);
        if known == node {
            Ok(())
        } else {
            Err(Violation(format!("the nodes {known} and {node} are active in epoch {epoch}")))
        }
    }

    /// Checks that nodes with the same part of the log have the same metadata.
    pub(crate) fn check_image(&mut self, node: MachineId, image: &Arc<Image>) -> Result<(), Violation> {
        let end = image.end().offset;
        if end == Offset(0) {
            // A new member doesn't even know the cluster id yet.
            return Ok(());
        }
        let known = self.images.entry(end).or_insert_with(|| Arc::clone(image));
        if Arc::ptr_eq(known, image) || known == image {
            Ok(())
        } else {
            Err(Violation(format!("node {node} has other metadata at offset {end}")))
        }
    }

    /// Checks that all readable logs have the same batches. Returns the end of what was checked.
    pub(crate) fn check_log(
        &mut self,
        node: MachineId,
        controller: &Controller,
        from: Offset,
    ) -> Result<Offset, Violation> {
        let log = controller.log();
        let mut next = from.max(log.start());
        while let Some(slice) = log.read(next, 1 << 20) {
            let mut bytes = Vec::new();
            slice
                .read_into(&mut bytes)
                .map_err(|error| Violation(format!("node {node} can't read its log: {error}")))?;
            for batch in record::batches(&bytes).flatten() {
                let header = batch.header();
                let sum = record::crc32c(batch.bytes());
                if *self.batches.entry(header.base_offset).or_insert(sum) != sum {
                    return Err(Violation(format!("node {node} has another batch at offset {}", header.base_offset)));
                }
                next = header.next_offset();
            }
        }
        Ok(next)
    }

    /// Checks that `node` has no replica of a partition whose log it is about to take out of service.
    pub(crate) fn check_unwanted(
        &self,
        node: BrokerId,
        topic: Uuid,
        partition: PartitionIndex,
    ) -> Result<(), Violation> {
        let known = self.newest().and_then(|image| image.topic_by_id(topic));
        match known.and_then(|topic| topic.partition(partition)) {
            Some(existing) if existing.replicas.contains(&node) => {
                let name = &known.expect("the partition has a topic").name;
                Err(Violation(format!("node {node} sets the log {name}-{partition} aside, which it needs")))
            }
            _ => Ok(()),
        }
    }
}

//! An open replica, with the part of its log that the checks have compared with the committed records.

use std::sync::Arc;

use broker::simulated::Partition;
use record::{LeaderEpoch, Offset};
use storage::{ReadError, ReadOptions};

/// An open partition, with what the simulation has seen of it.
pub(crate) struct WatchedReplica {
    pub(crate) topic: Arc<str>,
    pub(crate) partition: Arc<Partition>,
    /// The offset below which the records are known to be the committed ones.
    pub(crate) compared: Offset,
    /// The leader epoch in which the node led the partition when it was last looked at; `None` if it followed.
    pub(crate) led_in: Option<LeaderEpoch>,
}

impl WatchedReplica {
    /// Returns whether a power failure has damaged batches below `end` that were not compared yet.
    pub(crate) fn is_damaged(&self, end: Offset) -> bool {
        let (reader, mut next) = (self.partition.reader(), self.compared);
        while next < end {
            let mut bytes = Vec::new();
            let read = match reader.read(next, ReadOptions::up_to(reader.end())) {
                Err(ReadError::Corrupt { .. }) => return true,
                Ok(Some(slice)) => slice.read_into(&mut bytes),
                _ => return false,
            };
            let last = record::batches(&bytes).flatten().last();
            let Some(last) = last.filter(|_| read.is_ok()) else { return false };
            next = last.header().next_offset();
        }
        false
    }
}

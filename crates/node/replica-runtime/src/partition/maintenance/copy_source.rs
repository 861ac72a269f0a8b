//! Seals the log of a partition for a fork, and returns it as the source of the fork.

use crate::partition::Partition;
use storage::LogSource;

use crate::partition::errors::PartitionAppendError;

impl Partition {
    /// Seals the active segment of the log unless it is empty, so that a fork can share it instead of copying it.
    pub fn seal(&self) -> Result<(), PartitionAppendError> {
        Ok(self.log.with(|log| log.seal())??)
    }

    /// Returns the log as the source of a fork. The fork reads the log without holding its lock.
    pub fn copy_source(&self) -> Result<LogSource, PartitionAppendError> {
        self.log.with(|log| log.source(self.high_watermark().offset))
    }
}

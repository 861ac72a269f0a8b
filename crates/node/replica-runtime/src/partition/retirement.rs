//! Takes a partition out of service. Each way wakes every request that waits for the partition, after the change of its
//! state, so that the request fails instead of waiting again.

use storage::Log;

use super::log_lock::LogState;
use super::{OutOfServiceLog, Partition};

impl Partition {
    /// Takes the partition out of service, because its topic is deleted or the node is stopping.
    pub fn retire(&self) -> OutOfServiceLog {
        let retired = self.log.retire(LogState::Retired);
        self.wake_all();
        retired
    }

    /// Takes the partition out of service, because now only other brokers have replicas of it. Clients refresh their
    /// metadata, and find the partition there.
    pub fn retire_replica(&self) -> OutOfServiceLog {
        let retired = self.log.retire(LogState::Moved);
        self.wake_all();
        retired
    }

    /// Takes the partition out of service and returns its log, to be replaced by the copy in another log directory.
    /// Clients refresh their metadata, and find the partition again. Returns `None`, and changes nothing, when the log
    /// is broken or already taken away.
    pub fn retire_to_move(&self) -> Option<Log> {
        // First, because only a log in use notes its high watermark.
        self.note_high_watermark();
        let log = self.log.take_to_move()?;
        self.wake_all();
        Some(log)
    }
}

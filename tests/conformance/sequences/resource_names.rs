//! The names under which a sequence runs on a broker.

use std::time::Duration;

use kafka_protocol::messages::{GroupId, TopicName, TransactionalId};
use kafka_protocol::protocol::StrBytes;

/// The short transaction time-out in each attempt to play a sequence. A player gives an attempt up if the machine was
/// so slow that a transaction may have timed out before the step that waits for that.
pub const SHORT_TIMEOUTS: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(30)];

/// One attempt to play a sequence, which shares no name with another one.
#[derive(Clone, Copy)]
pub struct ResourceNames {
    pub seed: u64,
    /// An index of [`SHORT_TIMEOUTS`].
    pub attempt: usize,
}

impl ResourceNames {
    pub fn topic(self) -> TopicName {
        TopicName(self.of("topic"))
    }

    pub fn group(self) -> GroupId {
        GroupId(self.of("group"))
    }

    pub fn transactional_id(self, producer: usize) -> TransactionalId {
        TransactionalId(self.of(&format!("producer{producer}")))
    }

    /// Returns the name of `what` in this attempt.
    pub fn of(self, what: &str) -> StrBytes {
        StrBytes::from_string(format!("{what}-{}-{}", self.seed, self.attempt))
    }
}

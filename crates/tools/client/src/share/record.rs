//! A record that a share consumer has acquired, and the ways to acknowledge it.

use std::time::Duration;

use record::{BrokerId, PartitionIndex, TopicId};

use crate::{ConsumerRecord, TopicPartition};

/// One delivery of a record to a [`ShareConsumer`](crate::ShareConsumer).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareRecord {
    /// The record with its partition and offset.
    pub record: ConsumerRecord,
    /// The number of deliveries of the record to the group, including this one. It may fall when the leader changes.
    pub delivery_count: i16,
    /// The time for which the record is locked, from its acquisition or its last renewal on
    /// (`share.record.lock.duration.ms`).
    pub lock_duration: Duration,
    /// `true` if this is the last delivery, and the group has no dead-letter topic. Only Ottla tells that.
    pub is_dropped_if_released: bool,
    pub(super) leader: BrokerId,
    pub(super) topic_id: TopicId,
    /// The number of the fetch that acquired the record, which tells this delivery from a later one.
    pub(super) fetch: u64,
}

impl ShareRecord {
    pub(super) fn partition_id(&self) -> PartitionId {
        PartitionId { topic_id: self.topic_id, index: self.record.partition }
    }
}

/// The result of the work on a record, which a share consumer reports to the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acknowledgement {
    /// The record is done, and is not delivered again.
    Accept,
    /// The attempt has failed. The record is delivered again, unless it has reached `share.delivery.count.limit`.
    Release,
    /// The record cannot be processed, and is not delivered again.
    /// The broker writes the record to the dead-letter topic if the group has one.
    Reject,
    /// The work continues, and the lock starts over (KIP-1222, from Kafka 4.2 on). Another acknowledgement must follow.
    Renew,
}

/// A partition as the requests of share groups name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PartitionId {
    pub(super) topic_id: TopicId,
    pub(super) index: PartitionIndex,
}

impl PartitionId {
    pub(super) fn named(self, topic: &str) -> TopicPartition {
        TopicPartition { topic: topic.to_owned(), partition: self.index }
    }
}

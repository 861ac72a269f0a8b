//! Stores the committed offsets of all groups, and removes those that are deleted or expired.
//!
//! Only [`Shard::replay`] changes offsets, with records of type [`Record::OffsetCommit`]. Those of a transaction are
//! pending until it is committed. The exception is `lost_records`, which sets offsets back in memory.

mod all_offsets;
mod commit;
mod delete;
mod expiry;
mod fetch;
mod group_state_checks;
mod linked;
mod list_groups;
mod lost_records;
mod transactional;
mod undelete;

#[cfg(test)]
pub(crate) mod tests;

use std::sync::Arc;

use record::TopicId;
use wire::ErrorCode;

pub use crate::groups::committed_offsets::EpochQuery;
use crate::{CoordinatorStep, Record, Shard};
pub use linked::LinkedCommit;

/// The committed offset of one partition, as an OffsetFetch response contains it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionCommittedOffset {
    pub topic: Arc<str>,
    /// The id of the topic that the partition belongs to; zero if unknown.
    pub topic_id: TopicId,
    pub partition: i32,
    /// The committed offset, which is that of the next record to read; -1 if the group has committed none.
    pub offset: i64,
    /// The leader epoch of the last record that the group has read; -1 if unknown.
    pub leader_epoch: i32,
    /// The text that the client committed with the offset.
    pub metadata: Arc<str>,
    /// The error of this partition; `NONE` for success.
    pub error: ErrorCode,
}

/// A group with its type and state, as a ListGroups response contains it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedGroup {
    /// The name of the group, which is its `group.id`.
    pub group: Arc<str>,
    /// The protocol type of the group, such as `consumer`; empty for a group that only stores offsets.
    pub protocol_type: Arc<str>,
    /// The state of the group as Kafka names it, such as `Stable` or `Empty`.
    pub state: &'static str,
    /// The type of the group: `classic`, `consumer`, `share` or `streams`.
    pub group_type: &'static str,
}

impl Shard {
    /// Applies a record to the state of the shard, and adds the record to those that the caller appends to the log.
    pub(crate) fn apply_record(&mut self, step: &mut CoordinatorStep<'_>, record: Record) {
        self.replay(&record);
        step.write(record);
    }
}

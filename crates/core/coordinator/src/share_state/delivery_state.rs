//! The values that the share coordinator stores for a share partition, and that its callers read and write.

use record::{LeaderEpoch, Offset};
use wire::messages::read_share_group_state::StateBatch as EncodedBatch;

/// The stored state of a record in a share group. The numbers are Kafka's.
/// The state Acquired is missing, because locks are never stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i8)]
pub enum DeliveryState {
    /// The record may be delivered.
    Available = 0,
    /// A member has accepted the record.
    Acknowledged = 2,
    /// The record is not delivered again, and its dead letter may not be written yet (KIP-1191).
    Archiving = 3,
    /// The record is not delivered again, although no member has accepted it.
    Archived = 4,
}

impl DeliveryState {
    /// Returns the state with Kafka's number `code`; `None` for an unknown number. An acquired record (1) counts as
    /// available, because no lock outlives its leader.
    pub fn from_code(code: i8) -> Option<DeliveryState> {
        match code {
            0 | 1 => Some(DeliveryState::Available),
            2 => Some(DeliveryState::Acknowledged),
            3 => Some(DeliveryState::Archiving),
            4 => Some(DeliveryState::Archived),
            _ => None,
        }
    }
}

/// A range of offsets whose records have the same state and delivery count. It need not match a record batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    /// The first offset of the range.
    pub first: Offset,
    /// The last offset of the range, which belongs to it.
    pub last: Offset,
    /// The state of the records.
    pub state: DeliveryState,
    /// The number of times that each record was delivered.
    pub delivery_count: i16,
}

impl StateBatch {
    /// Converts a range from the form that it has in messages and records. Returns `None` if its state is unknown.
    pub fn decode(encoded: &EncodedBatch) -> Option<StateBatch> {
        Some(StateBatch {
            first: Offset(encoded.first_offset),
            last: Offset(encoded.last_offset),
            state: DeliveryState::from_code(encoded.delivery_state)?,
            delivery_count: encoded.delivery_count,
        })
    }

    /// Returns the number of offsets in `batches` that a share group never gets again.
    pub fn finished_count(batches: &[StateBatch]) -> i32 {
        let is_finished =
            |batch: &&StateBatch| matches!(batch.state, DeliveryState::Acknowledged | DeliveryState::Archived);
        let count: i64 = batches.iter().filter(is_finished).map(|batch| batch.last - batch.first + 1).sum();
        i32::try_from(count).unwrap_or(i32::MAX)
    }

    /// Returns the range in the form that it has in messages and records.
    pub fn encode(&self) -> EncodedBatch {
        EncodedBatch {
            first_offset: self.first.0,
            last_offset: self.last.0,
            delivery_state: self.state as i8,
            delivery_count: self.delivery_count,
        }
    }
}

/// Converts an offset from the form that it has in messages and records, where -1 stands for none.
pub fn decode_offset(encoded: i64) -> Option<Offset> {
    (encoded >= 0).then_some(Offset(encoded))
}

/// Returns an offset in the form that it has in messages and records, where -1 stands for none.
pub fn encode_offset(offset: Option<Offset>) -> i64 {
    offset.map_or(-1, |offset| offset.0)
}

/// The stored state of a share partition, as its leader reads it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredState {
    /// The epoch with which the group coordinator has initialized the state. Each write must name it.
    pub state_epoch: i32,
    /// The offset below which all records are finished; `None` until the group has begun to read the partition.
    pub start: Option<Offset>,
    /// The ranges from `start` on, ascending and without overlap. Offsets in no range are available.
    pub batches: Vec<StateBatch>,
    /// The leader epoch of the partition at the last write. The state covers no record of a later epoch. It is -1 after
    /// an initialization, and if the leader or the coordinator was Kafka.
    pub log_epoch: LeaderEpoch,
}

/// A change of the stored state, which the leader of the partition writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateUpdate {
    /// The state epoch that the leader has read; -1 skips the check.
    pub state_epoch: i32,
    /// The leader epoch of the partition; -1 skips the check.
    pub leader_epoch: LeaderEpoch,
    /// The new start offset; `None` keeps the stored one. Ranges below it are dropped. A leader can't lower the start
    /// offset that it has written in the same leader epoch.
    pub start: Option<Offset>,
    /// The number of finished offsets from the start offset on, for the lag (KIP-1226); -1 if unknown.
    pub delivery_complete_count: i32,
    /// The ranges that have changed, in any order. Where ranges overlap with each other or with stored ones, the higher
    /// delivery count wins, then the higher state.
    pub batches: Vec<StateBatch>,
    /// The present leader epoch of the partition; -1 if unknown. It is above `leader_epoch` if the epoch has risen
    /// while the leader stayed.
    pub log_epoch: LeaderEpoch,
}

/// The stored state of a share partition without its ranges, from which the lag is computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateSummary {
    /// The epoch with which the group coordinator has initialized the state; 0 without a state.
    pub state_epoch: i32,
    /// The epoch of the last leader that has read the state; 0 if none has.
    pub leader_epoch: LeaderEpoch,
    /// The offset below which all records are finished; `None` until the group has begun to read the partition.
    pub start: Option<Offset>,
    /// The number of finished offsets from `start` on (KIP-1226); -1 if unknown.
    pub delivery_complete_count: i32,
}

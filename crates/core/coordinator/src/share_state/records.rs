//! The records of `__share_group_state` in Kafka's format. The state of a share partition is its last snapshot with
//! the updates that follow it.

use record::{LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};
use wire::messages::read_share_group_state::StateBatch as EncodedBatch;
use wire::{Array, Message, Reader};

use super::delivery_state::{StateBatch, decode_offset, encode_offset};
use super::key::SharePartitionKey;
use crate::records::key_and_value::{EncodedOffsetsRecordValue, flexible, record};
use crate::records::{DecodeError, EncodedRecord, StoredRecord};

/// A record of `__share_group_state`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShareStateRecord {
    /// The whole state of a share partition; `None` removes the state.
    Snapshot(SharePartitionKey, Option<ShareSnapshot>),
    /// A change of the state of a share partition.
    Update(SharePartitionKey, ShareUpdate),
    /// A snapshot or an update that this version can't read. It is never written.
    Unreadable(DecodeError),
}

/// The whole state of a share partition: Kafka's ShareSnapshotValue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareSnapshot {
    /// The epoch with which the group coordinator has initialized the state.
    pub state_epoch: i32,
    /// The time of the last snapshot that changed the state.
    pub created_at: Timestamp,
    /// The time of this snapshot.
    pub written_at: Timestamp,
    /// The rest of the state, as the update that leads to it from an empty one.
    pub content: ShareUpdate,
}

/// A change of the state of a share partition: Kafka's ShareUpdateValue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareUpdate {
    /// The number of the share partition's last snapshot.
    pub snapshot_epoch: i32,
    /// The epoch of the last leader that has read the state; -1 keeps the stored one.
    pub leader_epoch: LeaderEpoch,
    /// The start offset; `None` keeps the stored one.
    pub start: Option<Offset>,
    /// The number of finished offsets from the start offset on (KIP-1226); -1 if unknown.
    pub delivery_complete_count: i32,
    /// The ranges that have changed.
    pub batches: Vec<StateBatch>,
    /// The leader epoch of the partition at the last write; -1 if unknown. Kafka ignores this tagged field.
    pub log_epoch: LeaderEpoch,
}

#[derive(Clone, Debug, PartialEq, Message)]
struct ShareKeySchema<'a> {
    group: &'a str,
    topic: Uuid,
    partition: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
struct ShareSnapshotSchema<'a> {
    snapshot_epoch: i32,
    state_epoch: i32,
    leader_epoch: i32,
    start_offset: i64,
    #[kafka(tag = 0, default = -1)]
    delivery_complete_count: i32,
    create_timestamp: i64,
    write_timestamp: i64,
    state_batches: Array<'a, EncodedBatch>,
    #[kafka(tag = 20000, default = -1)]
    log_epoch: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
struct ShareUpdateSchema<'a> {
    snapshot_epoch: i32,
    leader_epoch: i32,
    start_offset: i64,
    #[kafka(tag = 0, default = -1)]
    delivery_complete_count: i32,
    state_batches: Array<'a, EncodedBatch>,
    #[kafka(tag = 20000, default = -1)]
    log_epoch: i32,
}

/// The types of records, with which their keys begin.
const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;

impl StoredRecord for ShareStateRecord {
    fn encode(&self) -> EncodedRecord {
        let (kind, key, value) = match self {
            ShareStateRecord::Snapshot(key, value) => (SNAPSHOT, key, value.as_ref().map(encode_snapshot)),
            ShareStateRecord::Update(key, value) => (UPDATE, key, Some(encode_update(value))),
            ShareStateRecord::Unreadable(_) => unreachable!("only decoding makes such a record"),
        };
        record(kind, &ShareKeySchema { group: &key.group, topic: key.topic, partition: key.partition.0 }, value)
    }

    /// Returns a record that can't be decoded as [`ShareStateRecord::Unreadable`], so that the state knows of it.
    fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Option<ShareStateRecord>, DecodeError> {
        Ok(decode_record(key, value).unwrap_or_else(|error| Some(ShareStateRecord::Unreadable(error))))
    }
}

fn encode_snapshot(snapshot: &ShareSnapshot) -> Vec<u8> {
    let content = &snapshot.content;
    let schema = ShareSnapshotSchema {
        snapshot_epoch: content.snapshot_epoch,
        state_epoch: snapshot.state_epoch,
        leader_epoch: content.leader_epoch.0,
        start_offset: encode_offset(content.start),
        delivery_complete_count: content.delivery_complete_count,
        create_timestamp: snapshot.created_at.0,
        write_timestamp: snapshot.written_at.0,
        state_batches: content.batches.iter().map(StateBatch::encode).collect(),
        log_epoch: content.log_epoch.0,
    };
    flexible(0, &schema)
}

fn encode_update(update: &ShareUpdate) -> Vec<u8> {
    let schema = ShareUpdateSchema {
        snapshot_epoch: update.snapshot_epoch,
        leader_epoch: update.leader_epoch.0,
        start_offset: encode_offset(update.start),
        delivery_complete_count: update.delivery_complete_count,
        state_batches: update.batches.iter().map(StateBatch::encode).collect(),
        log_epoch: update.log_epoch.0,
    };
    flexible(0, &schema)
}

fn decode_record(key: &[u8], bytes: Option<&[u8]>) -> Result<Option<ShareStateRecord>, DecodeError> {
    let mut reader = Reader::new(key);
    let kind: i16 = reader.field("kind", 0).map_err(DecodeError::Key)?;
    if !matches!(kind, SNAPSHOT | UPDATE) {
        return Ok(None);
    }
    let key = ShareKeySchema::decode(&mut reader, 0).map_err(DecodeError::Key)?;
    let key = SharePartitionKey { group: key.group.into(), topic: key.topic, partition: PartitionIndex(key.partition) };
    let value = EncodedOffsetsRecordValue { kind, bytes };
    Ok(match kind {
        SNAPSHOT => Some(ShareStateRecord::Snapshot(key, value.read(0, 0, decode_snapshot)?)),
        _ => value.read(0, 0, decode_update)?.map(|update| ShareStateRecord::Update(key, update)),
    })
}

fn decode_snapshot(schema: ShareSnapshotSchema<'_>) -> ShareSnapshot {
    let content = ShareUpdateSchema {
        snapshot_epoch: schema.snapshot_epoch,
        leader_epoch: schema.leader_epoch,
        start_offset: schema.start_offset,
        delivery_complete_count: schema.delivery_complete_count,
        state_batches: schema.state_batches,
        log_epoch: schema.log_epoch,
    };
    ShareSnapshot {
        state_epoch: schema.state_epoch,
        created_at: Timestamp(schema.create_timestamp),
        written_at: Timestamp(schema.write_timestamp),
        content: decode_update(content),
    }
}

fn decode_update(schema: ShareUpdateSchema<'_>) -> ShareUpdate {
    ShareUpdate {
        snapshot_epoch: schema.snapshot_epoch,
        leader_epoch: LeaderEpoch(schema.leader_epoch),
        start: decode_offset(schema.start_offset),
        delivery_complete_count: schema.delivery_complete_count,
        // Offsets in no range are available. So records in an unknown state are delivered again, and not lost.
        batches: schema.state_batches.iter().filter_map(|batch| StateBatch::decode(&batch)).collect(),
        log_epoch: LeaderEpoch(schema.log_epoch),
    }
}

//! Converts the values of a manifest to JSON and back.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use client::{Acl, Operation, Pattern, Permission, QuotaOwner, ResourceType, ScramCredential, ScramHash};
use record::{LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId};
use serde_json::{Map, Value};

use super::{
    ClusterState, CopyState, DataFile, EarlierRun, FailedTopic, GroupOffset, HeldOffsets, LastBatch, Manifest,
    MirrorCheckpoint, PartitionCopy, Quota, Setting, TopicCopy,
};

/// The error for a value that is missing or has a wrong type. It holds the names of the fields that lead to the value.
#[derive(Debug, Default, thiserror::Error)]
#[error("the field `{}` is missing or invalid", .0.join("."))]
pub struct InvalidField(Vec<&'static str>);

type OffsetRange = Range<Offset>;

/// A value with a form as JSON.
pub trait Json: Sized {
    fn to_json(&self) -> Value;
    fn from_json(json: &Value) -> Result<Self, InvalidField>;
}

/// Converts structs to objects with the names of their fields. The fields after a semicolon are missing in manifests
/// of earlier versions, and then have their defaults.
macro_rules! objects {
    ($($type:ident { $($field:ident),* $(; $($added:ident),*)? })*) => {$(
        impl Json for $type {
            fn to_json(&self) -> Value {
                Value::Object(Map::from_iter([
                    $((stringify!($field).to_owned(), self.$field.to_json()),)*
                    $($((stringify!($added).to_owned(), self.$added.to_json()),)*)?
                ]))
            }

            fn from_json(json: &Value) -> Result<$type, InvalidField> {
                Ok($type {
                    $($field: field(json, stringify!($field))?,)*
                    $($($added: field::<Option<_>>(json, stringify!($added))?.unwrap_or_default(),)*)?
                })
            }
        }
    )*};
}

/// Converts single values with two functions, of which the second returns `None` for an invalid value.
macro_rules! scalars {
    ($($($type:ty),+: $to:expr, $from:expr;)*) => {$($(
        impl Json for $type {
            fn to_json(&self) -> Value {
                let convert: fn(&$type) -> Value = $to;
                convert(self)
            }

            fn from_json(json: &Value) -> Result<$type, InvalidField> {
                let convert: fn(&Value) -> Option<$type> = $from;
                convert(json).ok_or_else(InvalidField::default)
            }
        }
    )+)*};
}

objects! {
    Manifest {
        cluster_id, run, time, topics, cluster;
        read_by, failures, left_out, has_limited_rights, schema_topic, is_cut_pending, earlier_runs,
        names_all_hidden, hidden_topics, hidden_groups
    }
    FailedTopic { name, reason }
    EarlierRun { run, time, read_by }
    TopicCopy {
        name, id, state, first_run, time, replication_factor, configs, defaults, partitions, offsets;
        held, was_uncompacted, is_superseded, mirror, is_growing
    }
    MirrorCheckpoint { time, is_fresh }
    HeldOffsets { time, starts, latest }
    PartitionCopy {
        start, end, last_batch, may_lack_tombstones, files;
        high_watermark, missed_end, markers_from, has_late_commit, given_up
    }
    OffsetRange { start, end }
    LastBatch { start, end, leader_epoch, records, crc32c }
    DataFile { run, start, end, bytes, records, max_timestamp, crc32c; markers }
    GroupOffset { group, is_share, partition, offset, metadata }
    ClusterState { settings, quotas, users, acls }
    Setting { group, key, value }
    Quota { owner, key, value }
    ScramCredential { user, hash, iterations, salt, stored_key, server_key }
    Acl { resource_type, pattern, resource_name, principal, host, operation, permission }
}

scalars! {
    bool: |flag| Value::from(*flag), Value::as_bool;
    i16, i32, u32: |number| Value::from(*number), |json| json.as_i64()?.try_into().ok();
    Offset: |offset| offset.0.into(), |json| json.as_i64().map(Offset);
    Timestamp: |time| time.0.into(), |json| json.as_i64().map(Timestamp);
    LeaderEpoch: |epoch| epoch.0.into(), |json| i32::from_json(json).ok().map(LeaderEpoch);
    PartitionIndex: |index| index.0.into(), |json| i32::from_json(json).ok().map(PartitionIndex);
    String, Arc<str>: |text| Value::from(&**text), |json| json.as_str().map(Into::into);
    // A fraction is a text, because the checksum needs the same digits after it was read and written again.
    f64, TopicId, ResourceType, Pattern, Operation, Permission:
        |value| value.to_string().into(), |json| json.as_str()?.parse().ok();
    Vec<u8>: |bytes| STANDARD.encode(bytes).into(), |json| STANDARD.decode(json.as_str()?).ok();
    ScramHash: |hash| hash.mechanism_name().into(),
        |json| ScramHash::ALL.into_iter().find(|hash| json.as_str() == Some(hash.mechanism_name()));
    CopyState: |state| state.name().into(), |json| {
        let all = [CopyState::Current, CopyState::Deleted, CopyState::Replaced];
        all.into_iter().find(|state| json.as_str() == Some(state.name()))
    };
    QuotaOwner: |owner| BTreeMap::from_iter(owner.properties.iter().cloned()).to_json(),
        |json| Some(QuotaOwner { properties: BTreeMap::from_json(json).ok()?.into_iter().collect() });
}

impl<T: Json> Json for Option<T> {
    fn to_json(&self) -> Value {
        self.as_ref().map_or(Value::Null, T::to_json)
    }

    fn from_json(json: &Value) -> Result<Option<T>, InvalidField> {
        (!json.is_null()).then(|| T::from_json(json)).transpose()
    }
}

impl<T: Json> Json for Vec<T> {
    fn to_json(&self) -> Value {
        self.iter().map(T::to_json).collect()
    }

    fn from_json(json: &Value) -> Result<Vec<T>, InvalidField> {
        json.as_array().ok_or_else(InvalidField::default)?.iter().map(T::from_json).collect()
    }
}

impl<T: Json> Json for BTreeMap<String, T> {
    fn to_json(&self) -> Value {
        Value::Object(self.iter().map(|(key, value)| (key.clone(), value.to_json())).collect())
    }

    fn from_json(json: &Value) -> Result<BTreeMap<String, T>, InvalidField> {
        let entries = json.as_object().ok_or_else(InvalidField::default)?.iter();
        entries.map(|(key, value)| Ok((key.clone(), T::from_json(value)?))).collect()
    }
}

fn field<T: Json>(object: &Value, name: &'static str) -> Result<T, InvalidField> {
    T::from_json(&object[name]).map_err(|InvalidField(inner)| InvalidField([&[name], &inner[..]].concat()))
}

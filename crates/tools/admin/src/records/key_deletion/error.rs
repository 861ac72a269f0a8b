//! The errors of the deletion of keys.

use client::{Damage, Offset, PartitionIndex, Refusal, RequestError};

use crate::schemas::{NotDecoded, RegistryError};
use crate::topics::registry_topic::SchemaLossError;

/// The reason why no tombstone was written.
#[derive(Debug, thiserror::Error)]
pub enum KeyDeletionError {
    /// The `cleanup.policy` of the topic lacks `compact`.
    #[error(
        "topic `{0}` is not compacted, so a tombstone would delete nothing; its records go only by retention or by \
         `ottla topic delete-records`"
    )]
    NotCompacted(String),
    /// A link writes the topic.
    #[error("topic `{0}` is a read-only mirror; delete the key at its source, from which the link copies tombstones")]
    Mirror(String),
    /// A restore has not yet written all records of the topic.
    #[error("the restore of topic `{0}` is unfinished; delete the key after it")]
    BeingRestored(String),
    /// The topic is one such as `__consumer_offsets`.
    #[error("topic `{0}` is internal, and only brokers write to it")]
    Internal(String),
    /// The topic stores the schemas of a registry.
    #[error("the schema registry stores its schemas in `{0}`; use `ottla schema delete`")]
    RegistryTopic(String),
    /// The topic was deleted and created again after the search.
    #[error("topic `{0}` was deleted and created again meanwhile")]
    Recreated(String),
    /// The leader of a partition refused or did not respond.
    #[error("the key may be in a partition that can't be read: {0}")]
    Unread(Refusal),
    /// A batch is damaged.
    #[error("the key may be in partition {partition}, which is damaged at offset {offset}: {damage}")]
    Damaged {
        /// The partition of the batch.
        partition: PartitionIndex,
        /// The first offset of the batch.
        offset: Offset,
        /// The kind of damage.
        damage: Damage,
    },
    /// The key of a record names a schema that isn't available.
    #[error(
        "the key at offset {offset} of partition {partition} may be the wanted one, but can't be decoded: {reason}; a \
         key in hexadecimal digits needs no schema"
    )]
    Undecoded {
        /// The partition of the record.
        partition: PartitionIndex,
        /// The offset of the record.
        offset: Offset,
        /// The reason why the schema isn't available.
        reason: NotDecoded,
    },
    /// Keys of several types are shown as the wanted text.
    #[error("`{key}` fits keys of several types: {}; give the right ones in hexadecimal digits", .forms.join(", "))]
    SeveralTypes {
        /// The key as the user has given it.
        key: String,
        /// The name of the type and the digits of each stored key.
        forms: Vec<String>,
    },
    /// The registry has not given a schema.
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// A broker refused a request or did not respond.
    #[error(transparent)]
    Request(#[from] RequestError),
}

impl From<SchemaLossError> for KeyDeletionError {
    fn from(error: SchemaLossError) -> KeyDeletionError {
        match error {
            SchemaLossError::Refused(topic, _) => KeyDeletionError::RegistryTopic(topic),
            SchemaLossError::Request(error) => error.into(),
        }
    }
}

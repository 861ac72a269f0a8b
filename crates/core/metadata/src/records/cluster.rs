//! Records about the cluster as a whole.

use std::sync::Arc;

use record::{BrokerId, ProducerId, Uuid};
use wire::Message;

/// The new level of a feature, such as `metadata.version`, in the whole cluster.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct FeatureLevelRecord {
    /// Kafka's name for the feature, such as `metadata.version`.
    pub name: Arc<str>,
    /// The new level of the feature; 0 switches it off.
    pub feature_level: i16,
}

/// The allocation of a block of producer ids to a broker. The block ends before `next_producer_id`.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct ProducerIdsRecord {
    /// The id of the broker that gets the block, and gives its ids to producers.
    pub broker_id: BrokerId,
    /// The epoch of that broker's registration.
    #[kafka(default = -1)]
    pub broker_epoch: i64,
    /// The first producer id of the next block, which is not yet allocated.
    pub next_producer_id: ProducerId,
}

/// A record without effect. It advances the log and thus shows that the controller works.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct NoOpRecord {}

/// The state of a cluster's migration from ZooKeeper (KIP-866).
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct ZkMigrationStateRecord {
    /// Kafka's number for the state of the migration.
    pub zk_migration_state: i8,
}

impl ZkMigrationStateRecord {
    /// The state in which the controllers write the metadata to ZooKeeper too.
    pub const MIGRATION: i8 = 1;
    /// The state in which the controllers wait for the metadata from ZooKeeper.
    pub const PRE_MIGRATION: i8 = 2;
}

/// The beginning of a transaction, whose records take effect together at its [`EndTransactionRecord`], or never
/// (KIP-868).
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct BeginTransactionRecord {
    /// The purpose of the transaction, for people who read the log.
    #[kafka(tag = 0)]
    pub name: Option<Arc<str>>,
}

/// The end of a transaction, whose records take effect now.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct EndTransactionRecord {}

/// The end of a transaction whose records have no effect.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct AbortTransactionRecord {
    /// The reason why the transaction was aborted, for people who read the log.
    #[kafka(tag = 0)]
    pub reason: Option<Arc<str>>,
}

/// The highest id that the schema registry has given to a schema. The id outlasts the registry's topic (ADR 30).
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct HighestSchemaIdRecord {
    /// The id up to which no schema id is free. A lower one than that of an earlier record changes nothing.
    pub schema_id: i32,
}

/// The data directories of a node that was removed after it had stopped. No node may join with one of them.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct RemovedLogDirsRecord {
    /// The `directory.id` of each directory. Those of earlier records stay removed.
    pub log_dirs: Vec<Uuid>,
}

/// The deletion of a link to another cluster.
#[derive(Debug, Clone, PartialEq, Eq, Message)]
pub struct RemoveLinkRecord {
    pub id: Uuid,
}

//! The records of the metadata log, which are those of Apache Kafka 4.4 in its encoding. The declaration of each struct
//! is its schema (see [`wire::Message`]).
//!
//! ```text
//! metadata record   key null; value = 1 | type | version (unsigned varints) | the fields, in the flexible encoding (KIP-482)
//! control record    key = version i16 | type i16; value = the fields, in the flexible encoding; only in control batches
//! own record        a NoOpRecord whose only tagged field is the record; Kafka and earlier releases skip the field
//! ```
//!
//! A record is written in the lowest version that has all its fields, so every node can read it whose
//! `metadata.version` has these fields. The decisions of the controller set no others.
//!
//! An unknown type or version stops the node, which must then be upgraded. If a node skipped a record, its metadata
//! would differ from that of the others.

mod broker;
mod cluster;
mod config;
mod control;
mod controller;
mod remote_log;
mod security;
mod topic;
mod topic_copy;

pub use broker::{
    BrokerRegistrationChangeRecord, Endpoint, FeatureRange, FenceBrokerRecord, RegisterBrokerRecord,
    UnfenceBrokerRecord, UnregisterBrokerRecord,
};
pub use cluster::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, FeatureLevelRecord, HighestSchemaIdRecord,
    NoOpRecord, ProducerIdsRecord, RemoveLinkRecord, RemovedLogDirsRecord, ZkMigrationStateRecord,
};
pub use config::ConfigRecord;
pub use config_types::dynamic::ConfigResource;
pub use control::{
    KRaftVersionRange, KRaftVersionRecord, LeaderChangeRecord, LeaderChangeVoter, SnapshotFooterRecord,
    SnapshotHeaderRecord, Voter, VoterEndpoint, VotersRecord,
};
pub use controller::{RegisterControllerRecord, UnregisterControllerRecord};
pub use remote_log::{RemoteLogRecord, RemoteStoreRecord, RemoveRemoteLogRecord};
pub use security::{
    AccessControlEntryRecord, ClientQuotaRecord, DelegationTokenRecord, QuotaEntity, RemoveAccessControlEntryRecord,
    RemoveDelegationTokenRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
pub use topic::{
    ClearElrRecord, DoubtfulElection, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
};
pub use topic_copy::{
    DiscardKeptTopicRecord, KeptConfig, KeptPartition, KeptTopicRecord, PartitionOrigin, TopicOriginRecord,
};
pub use wire::SecurityProtocol;
pub use wire::messages::commit_link::{CheckpointEndsRecord, LinkRecord, MirrorRecord};

use wire::{Message, Reader, Writer};

use crate::DecodeError;

/// The first number in the value of a metadata record, which is the version of the framing.
const FRAME_VERSION: u32 = 1;

/// The type of [`NoOpRecord`], which carries the records that only Ottla has.
const NO_OP: u32 = 20;

/// Generates the enum of all records, with their types and versions, from one table. `versions` are those that Apache
/// Kafka 4.4 decodes.
macro_rules! records {
    (
        metadata { $($(#[$doc:meta])* $kind:literal => $name:ident($body:ident), versions $oldest:literal..=$newest:literal;)* }
        own { $($(#[$own_doc:meta])* $tag:literal => $own:ident($own_body:ident);)* }
        control { $($(#[$control_doc:meta])* $control_kind:literal => $control:ident($control_body:ident);)* }
    ) => {
        /// One record of the metadata log. Most records change the cluster metadata; [`crate::Image::apply`] defines
        /// how.
        #[derive(Debug, Clone, PartialEq)]
        pub enum Record {
            $($(#[$doc])* $name($body),)*
            $($(#[$own_doc])* $own($own_body),)*
            $($(#[$control_doc])* $control($control_body),)*
        }

        $(impl From<$body> for Record {
            fn from(body: $body) -> Record {
                Record::$name(body)
            }
        })*

        $(impl From<$own_body> for Record {
            fn from(body: $own_body) -> Record {
                Record::$own(body)
            }
        })*

        $(impl From<$control_body> for Record {
            fn from(body: $control_body) -> Record {
                Record::$control(body)
            }
        })*

        impl Record {
            /// Returns the name of the record's type, such as `TopicRecord`.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Record::$name(_) => stringify!($body),)*
                    $(Record::$own(_) => stringify!($own_body),)*
                    $(Record::$control(_) => stringify!($control_body),)*
                }
            }

            /// Returns the type of a control record; `None` for a record about the cluster metadata.
            fn control_kind(&self) -> Option<i16> {
                match self {
                    $(Record::$control(_) => Some($control_kind),)*
                    _ => None,
                }
            }

            /// Appends the value of the record, with its framing unless it is a control record.
            fn write(&self, w: &mut Writer<'_>) {
                match self {
                    $(Record::$name(body) => {
                        let version = self.lowest_version().unwrap_or($newest);
                        [FRAME_VERSION, $kind, version as u32].into_iter().for_each(|number| w.unsigned_varint(number));
                        body.encode(w, version);
                    })*
                    $(Record::$own(body) => {
                        [FRAME_VERSION, NO_OP, 0].into_iter().for_each(|number| w.unsigned_varint(number));
                        w.tag_count(1);
                        w.tagged($tag, body, 0);
                    })*
                    $(Record::$control(body) => body.encode(w, 0),)*
                }
            }

            fn read(kind: u32, version: u32, r: &mut Reader<'_>) -> Result<Record, DecodeError> {
                if (kind, version) == (NO_OP, 0) {
                    return Record::read_own(r);
                }
                match (kind, version) {
                    $(($kind, $oldest..=$newest) => Ok(Record::$name($body::decode(r, version as i16)?)),)*
                    _ => Err(DecodeError::UnknownRecord { kind, version }),
                }
            }

            /// Decodes the fields of a [`NoOpRecord`]. Returns the record that it carries, or the record itself.
            fn read_own(r: &mut Reader<'_>) -> Result<Record, DecodeError> {
                let mut record = Record::NoOp(NoOpRecord {});
                for _ in 0..r.tag_count()? {
                    let (tag, mut field) = r.tagged()?;
                    match tag {
                        $($tag => record = Record::$own($own_body::decode(&mut field, 0)?),)*
                        _ => {}
                    }
                }
                Ok(record)
            }

            fn read_control(kind: i16, r: &mut Reader<'_>) -> Result<Record, DecodeError> {
                match kind {
                    $($control_kind => Ok(Record::$control($control_body::decode(r, 0)?)),)*
                    _ => Err(DecodeError::UnknownControlRecord(kind)),
                }
            }
        }
    };
}

records! {
    metadata {
        /// Registers a broker, or replaces its registration.
        0 => RegisterBroker(RegisterBrokerRecord), versions 0..=4;
        /// Removes a broker from the cluster.
        1 => UnregisterBroker(UnregisterBrokerRecord), versions 0..=0;
        /// Creates a topic without partitions.
        2 => Topic(TopicRecord), versions 0..=0;
        /// Creates a partition, or replaces its whole state.
        3 => Partition(PartitionRecord), versions 0..=2;
        /// Sets a config of a topic, broker or other resource, or resets the config to its default.
        4 => Config(ConfigRecord), versions 0..=0;
        /// Changes the leader, the replicas or the log directories of a partition.
        5 => PartitionChange(PartitionChangeRecord), versions 0..=2;
        /// Fences a broker, in the form of old Kafka versions.
        7 => FenceBroker(FenceBrokerRecord), versions 0..=0;
        /// Ends the fencing of a broker, in the form of old Kafka versions.
        8 => UnfenceBroker(UnfenceBrokerRecord), versions 0..=0;
        /// Deletes a topic with its partitions and configs.
        9 => RemoveTopic(RemoveTopicRecord), versions 0..=0;
        /// Creates or renews a delegation token.
        10 => DelegationToken(DelegationTokenRecord), versions 0..=0;
        /// Sets the SCRAM credential of a user.
        11 => UserScramCredential(UserScramCredentialRecord), versions 0..=0;
        /// Sets the level of a feature.
        12 => FeatureLevel(FeatureLevelRecord), versions 0..=0;
        /// Sets or removes a quota of clients.
        14 => ClientQuota(ClientQuotaRecord), versions 0..=0;
        /// Allocates a block of producer ids to a broker.
        15 => ProducerIds(ProducerIdsRecord), versions 0..=0;
        /// Fences or unfences a broker, announces that it stops, or changes its log directories.
        17 => BrokerRegistrationChange(BrokerRegistrationChangeRecord), versions 0..=3;
        /// Adds an entry to an access control list.
        18 => AccessControlEntry(AccessControlEntryRecord), versions 0..=0;
        /// Removes an entry from an access control list.
        19 => RemoveAccessControlEntry(RemoveAccessControlEntryRecord), versions 0..=0;
        /// Changes nothing. The record advances the log and thus shows that the controller works.
        20 => NoOp(NoOpRecord), versions 0..=0;
        /// Sets the state of the migration from ZooKeeper.
        21 => ZkMigrationState(ZkMigrationStateRecord), versions 0..=0;
        /// Removes the SCRAM credential of a user.
        22 => RemoveUserScramCredential(RemoveUserScramCredentialRecord), versions 0..=0;
        /// Begins a transaction, whose records take effect together or never.
        23 => BeginTransaction(BeginTransactionRecord), versions 0..=0;
        /// Ends a transaction, whose records take effect.
        24 => EndTransaction(EndTransactionRecord), versions 0..=0;
        /// Ends a transaction, whose records have no effect.
        25 => AbortTransaction(AbortTransactionRecord), versions 0..=0;
        /// Removes a delegation token.
        26 => RemoveDelegationToken(RemoveDelegationTokenRecord), versions 0..=0;
        /// Registers a controller with its listeners.
        27 => RegisterController(RegisterControllerRecord), versions 0..=0;
        /// Removes all eligible leader replicas from the partitions of one topic, or of all.
        28 => ClearElr(ClearElrRecord), versions 0..=0;
        /// Removes the registration of a controller.
        29 => UnregisterController(UnregisterControllerRecord), versions 0..=0;
    }
    own {
        /// Keeps a deleted topic for an undelete.
        20000 => KeptTopic(KeptTopicRecord);
        /// Ends the keeping of a deleted topic.
        20001 => DiscardKeptTopic(DiscardKeptTopicRecord);
        /// Sets the origin of a topic that an undelete or a fork has created.
        20002 => TopicOrigin(TopicOriginRecord);
        /// Raises the highest id that a schema has had.
        20003 => HighestSchemaId(HighestSchemaIdRecord);
        /// Shuts out the log directories of a removed broker.
        20004 => RemovedLogDirs(RemovedLogDirsRecord);
        20005 => RemoteLog(RemoteLogRecord);
        20006 => RemoveRemoteLog(RemoveRemoteLogRecord);
        20007 => RemoteStore(RemoteStoreRecord);
        /// Creates or changes a link to another cluster.
        20008 => Link(LinkRecord);
        /// Makes a topic a mirror of a link, or changes the mirror.
        20009 => Mirror(MirrorRecord);
        /// Deletes a link. Its topics stay.
        20010 => RemoveLink(RemoveLinkRecord);
        /// Stores the ends that a mirror had at a checkpoint.
        20011 => CheckpointEnds(CheckpointEndsRecord);
    }
    control {
        /// Begins a leadership of the metadata log.
        2 => LeaderChange(LeaderChangeRecord);
        /// Begins a checkpoint.
        3 => SnapshotHeader(SnapshotHeaderRecord);
        /// Ends a checkpoint.
        4 => SnapshotFooter(SnapshotFooterRecord);
        /// Sets the level of the feature `kraft.version`.
        5 => KRaftVersion(KRaftVersionRecord);
        /// Sets the members of the quorum.
        6 => Voters(VotersRecord);
    }
}

impl Record {
    /// Returns whether this is a control record, which describes the log or a checkpoint, and not the cluster. Such
    /// records stand in batches of their own.
    pub fn is_control(&self) -> bool {
        self.control_kind().is_some()
    }

    /// Replaces the contents of `value` by the encoded value of the record. Returns its key, which is null unless this
    /// is a control record.
    pub(crate) fn encode(&self, value: &mut Vec<u8>) -> Option<[u8; 4]> {
        value.clear();
        let mut cuts = Vec::new();
        let mut w = Writer::new(value, &mut cuts);
        w.set_flexible(true);
        self.write(&mut w);
        // The version of the key, in the upper half, is always 0.
        self.control_kind().map(|kind| i32::from(kind).to_be_bytes())
    }

    /// Decodes the value of a record about the cluster metadata.
    pub(crate) fn decode(value: &[u8]) -> Result<Record, DecodeError> {
        let mut r = Reader::new(value);
        r.set_flexible(true);
        let frame = r.unsigned_varint()?;
        if frame != FRAME_VERSION {
            return Err(DecodeError::UnknownFrame(frame));
        }
        let (kind, version) = (r.unsigned_varint()?, r.unsigned_varint()?);
        let record = Record::read(kind, version, &mut r)?;
        r.finish()?;
        Ok(record)
    }

    /// Decodes a control record from its key and its value.
    pub(crate) fn decode_control(key: &[u8], value: &[u8]) -> Result<Record, DecodeError> {
        let Some([_, _, kind @ ..]) = key.first_chunk::<4>() else { return Err(DecodeError::Key) };
        let mut r = Reader::new(value);
        r.set_flexible(true);
        // Bytes after the last field are ignored, as in Apache Kafka.
        Record::read_control(i16::from_be_bytes(*kind), &mut r)
    }

    /// Returns the version in which a record is encoded whose fields decide on it; `None` for all others.
    /// The versions without log directories are never written, because every supported `metadata.version` has them.
    fn lowest_version(&self) -> Option<i16> {
        match self {
            Record::RegisterBroker(broker) => Some(if broker.cordoned_log_dirs.is_some() { 4 } else { 3 }),
            Record::Partition(PartitionRecord { eligible_leader_replicas, last_known_elr, .. })
            | Record::PartitionChange(PartitionChangeRecord { eligible_leader_replicas, last_known_elr, .. }) => {
                Some(if eligible_leader_replicas.is_some() || last_known_elr.is_some() { 2 } else { 1 })
            }
            Record::BrokerRegistrationChange(change) => Some(change.version()),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests;

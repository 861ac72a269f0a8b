//! All reasons for which something is deleted.

use std::fmt;

use record::BrokerId;

/// The reason for a deletion. Its text follows what went in the node's log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// A client has sent DeleteRecords.
    DeleteRecords {
        /// The user of the connection, such as `User:alice`.
        principal: String,
        /// The client id in the request.
        client_id: String,
        /// The address of the client, without its port.
        host: String,
    },
    /// The cluster metadata records the deletion of the topic. The controller logs whose request that was.
    TopicDeleted,
    /// The cluster metadata assigns the partition to other brokers.
    ReplicaMoved,
    /// A move between log directories has left this copy unused: the old log, or an unfinished new one.
    LogMoved,
    /// The log that was staged for a fork or an undelete is not needed.
    StagedLogUnused,
    /// The user has asked to remove a profile of the command line.
    ProfileRemoved,
    /// The manifest of a backup no longer names the file, after a run or a `prune`, or has never named it.
    BackupOutdated,
    /// The process of a temporary cluster ends, or has ended.
    TemporaryClusterEnded,

    /// The records have expired by the topic's settings. A negative value is no limit.
    Retention {
        /// `retention.ms`.
        ms: i64,
        /// `retention.bytes`.
        bytes: i64,
    },
    /// The store of tiered storage has the records, and the local retention is over or the disk is low on space.
    InStore,
    /// The records in the store lie below the log start offset, which has risen for a reason that was reported then.
    BelowLogStart,
    /// An operator has turned tiered storage off for the topic, with `remote.log.delete.on.disable=true`.
    TieringDisabled,
    /// A compaction or a repair has written a segment that replaces this one.
    Compaction,
    /// Later snapshots replace the records, in the metadata log or in `__share_group_state`.
    Snapshot,

    /// The log of the leader with this id starts after the records.
    LeaderDeleted(BrokerId),
    /// The source of the link with this name no longer has the records.
    SourceDeleted(String),
    /// The leader with this id lacks the records.
    LeaderLacks(BrokerId),
    /// The replica copies the records from this leader again, because of damage or a compaction that it has missed.
    CopyAgain(BrokerId),

    /// A crash or an error has interrupted the operation that wrote the file or the bytes.
    Unfinished,
    /// The file has left its log earlier, for a reason that was reported then, or the log has its records again.
    Retired,
    /// The file is a mark, an index or a snapshot that no longer applies.
    Outdated,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::DeleteRecords { principal, client_id, host } => {
                write!(f, "DeleteRecords of {principal} from {host} with client id {client_id:.100}")
            }
            Reason::TopicDeleted => f.write_str("the topic was deleted"),
            Reason::ReplicaMoved => f.write_str("the replica has moved to other brokers"),
            Reason::LogMoved => f.write_str("a move between log directories has left this copy unused"),
            Reason::StagedLogUnused => f.write_str("the fork or the undelete doesn't need this copy"),
            Reason::ProfileRemoved => f.write_str("the user has removed the profile"),
            Reason::BackupOutdated => f.write_str("the backup no longer needs them"),
            Reason::TemporaryClusterEnded => f.write_str("the temporary cluster has ended"),
            Reason::Retention { ms, bytes: ..0 } => write!(f, "retention.ms={ms}"),
            Reason::Retention { ms: ..0, bytes } => write!(f, "retention.bytes={bytes}"),
            Reason::Retention { ms, bytes } => write!(f, "retention.ms={ms} or retention.bytes={bytes}"),
            Reason::InStore => f.write_str("tiered storage has them"),
            Reason::BelowLogStart => f.write_str("they lie below the log start offset"),
            Reason::TieringDisabled => f.write_str("tiered storage was turned off for the topic"),
            Reason::Compaction => f.write_str("a compacted or repaired segment replaces them"),
            Reason::Snapshot => f.write_str("later snapshots replace them"),
            Reason::LeaderDeleted(leader) => write!(f, "the leader, broker {leader}, has deleted them"),
            Reason::SourceDeleted(link) => write!(f, "the source of the link `{link}` has deleted them"),
            Reason::LeaderLacks(leader) => write!(f, "the leader, broker {leader}, lacks them"),
            Reason::CopyAgain(leader) => write!(f, "they are copied again from the leader, broker {leader}"),
            Reason::Unfinished => f.write_str("a crash or an error has left them unfinished"),
            Reason::Retired => f.write_str("the log no longer needs them"),
            Reason::Outdated => f.write_str("they no longer apply"),
        }
    }
}

//! The errors of the quorum for the metadata log, with one enum for each operation.

use std::io;
use std::path::PathBuf;

use metadata::RecordApplyError;
use metadata::checkpoint::CheckpointError;
use metadata::codec::DecodeError;
use metadata::legacy_format_v1::Format1ConversionError;
use record::BrokerId;

use crate::membership::member::MemberId;

/// The reason why the cluster metadata could not be opened. All files are unchanged, so that the operator can examine
/// them.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// A file or directory could not be read or written.
    #[error("cannot open the cluster metadata in {}", path.display())]
    Io {
        /// The path of the file or directory that could not be read or written.
        path: PathBuf,
        /// The error that the operating system returned.
        #[source]
        source: io::Error,
    },
    /// A file of the cluster metadata is damaged: it differs from what was written and synced.
    #[error(
        "the cluster metadata in {} is damaged: {what}; restore the file or the whole directory from a copy, or start \
         this node with an empty directory and `--join`",
        path.display()
    )]
    Damaged {
        /// The path of the damaged file.
        path: PathBuf,
        /// A description of the damage, for the operator.
        what: String,
    },
    /// A file of the cluster metadata has data in a format that this version does not know.
    #[error("cannot read the cluster metadata in {}", path.display())]
    Decode {
        /// The path of the file with the unknown data.
        path: PathBuf,
        /// The reason why the data cannot be restored.
        #[source]
        source: SnapshotError,
    },
    /// The directory with the cluster metadata belongs to another node, which has another broker id.
    #[error("the cluster metadata in {} belongs to node {found}, but this is node {given}: set node.id={found}, or choose another \
             directory with --data", path.display())]
    WrongNode {
        /// The path of the directory with the cluster metadata.
        path: PathBuf,
        /// The id of the node that tried to open the directory.
        given: BrokerId,
        /// The id of the node that created the directory.
        found: BrokerId,
    },
    /// The Raft engine rejected its configuration or the state in the files.
    #[error("the consensus engine cannot start")]
    Engine(#[source] raft::Error),
    /// The only voter of the quorum failed while it elected itself.
    #[error(transparent)]
    Quorum(#[from] QuorumError),
}

/// An error after which the node stops taking part in the quorum until it is restarted. The disk may lack data that the
/// node has acknowledged to others.
#[derive(Debug, thiserror::Error)]
pub enum QuorumError {
    /// A write to or a sync of a file of the cluster metadata failed.
    #[error("cannot write the cluster metadata in {}", path.display())]
    Io {
        /// The path of the file that could not be written.
        path: PathBuf,
        /// The error that the operating system returned.
        #[source]
        source: io::Error,
    },
    /// A committed batch of the metadata log is damaged or has an unknown format.
    #[error("cannot read a committed batch of cluster metadata")]
    Batch(#[from] metadata::DecodeError),
    /// A committed change of the quorum's members has an unknown format.
    #[error("cannot read a committed change of the metadata quorum")]
    Decode(#[from] DecodeError),
    /// A committed batch of the metadata log contradicts the cluster metadata.
    #[error("cannot apply a committed batch of cluster metadata")]
    Apply(#[from] RecordApplyError),
    /// A snapshot from the leader cannot be read, although it was checked when it arrived.
    #[error("cannot install the leader's snapshot")]
    Snapshot(#[from] SnapshotError),
    /// The Raft engine returned an error, after which its state is unknown.
    #[error("the consensus engine failed")]
    Engine(#[from] raft::Error),
    /// The node has stopped after an earlier error and does nothing until it is restarted.
    #[error("the metadata quorum stopped after an earlier failure")]
    Stopped,
}

impl QuorumError {
    /// Returns whether the write failed because the disk or the user's quota is full.
    pub(crate) fn is_storage_full(&self) -> bool {
        matches!(self, QuorumError::Io { source, .. } if is_full(source))
    }
}

/// Returns whether the error of a write means that the disk or the user's quota is full.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// The reason why the cluster metadata cannot be restored from a snapshot or from a file with the same content.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// A part outside the checkpoint has an unknown format.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// The checkpoint, which contains the records of the cluster metadata, is damaged or contradicts itself.
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// The records of an older version, which stored cluster metadata in another format, are damaged or contradict each
    /// other.
    #[error(transparent)]
    Convert(#[from] Format1ConversionError),
    /// The converted records contradict each other.
    #[error(transparent)]
    Apply(#[from] RecordApplyError),
}

/// The reason why a batch of records was not proposed to the quorum.
#[derive(Debug, thiserror::Error)]
pub enum ProposeError {
    /// The node is not the leader of the quorum, or has not yet applied all batches of earlier leaders.
    #[error("this node does not lead the metadata quorum")]
    NotLeader,
    /// The batch that was proposed before is not yet applied. Only one batch can be in progress.
    #[error("another batch of metadata is being committed")]
    InFlight,
    /// The records cannot be applied to the current cluster metadata. Every node would stop if they were committed.
    #[error("the batch cannot be applied")]
    Apply(#[from] RecordApplyError),
    /// The disk has no space for the batch. The node continues, and accepts batches when there is space again.
    #[error("no space is left on the disk for cluster metadata")]
    StorageFull,
    /// The free space on the disk could not be determined.
    #[error("cannot reserve space for cluster metadata")]
    Io(#[source] io::Error),
    /// The Raft engine rejected the proposal, for example while it transfers the leadership.
    #[error("the consensus engine dropped the batch")]
    Engine(#[source] raft::Error),
}

/// The reason why the members of the quorum were not changed.
#[derive(Debug, thiserror::Error)]
pub enum MembershipChangeError {
    /// The node is not the leader of the quorum, which alone can change its members.
    #[error("this node does not lead the metadata quorum")]
    NotLeader,
    /// An earlier change is not yet applied. Only one change can be in progress.
    #[error("another change of the members is in progress")]
    InProgress,
    /// The change would remove the leader, which must first transfer its leadership. The field has the leader's id.
    #[error("node {0} is the leader: transfer the leadership before you remove it")]
    LeaderLeaves(BrokerId),
    /// The node already votes with another directory, for example one that it has lost. The field has the member with
    /// that directory, which must be removed first.
    #[error("node {0} already votes: remove that member before you add another one with the same node id")]
    NodeVotes(MemberId),
    /// The change removes or updates a member that the quorum does not have. The field has the identity of that member.
    #[error("node {0} is not a member of the quorum")]
    UnknownMember(MemberId),
    /// The Raft engine rejected the change, for example while it transfers the leadership.
    #[error("the consensus engine dropped the change")]
    Engine(#[source] raft::Error),
}

/// The reason why a quorum that has lost its majority was not recovered. All files are unchanged.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// The cluster metadata cannot be read or written.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The node, whose id is in the field, is the only member of its quorum, so the quorum has lost nobody.
    #[error("node {0} is the only member of its quorum, so there is nothing to recover: start the node")]
    SoleVoter(BrokerId),
    /// The node has joined a cluster, but never got its metadata.
    #[error("this node never got the metadata of its cluster: recover the cluster with another node")]
    NoMetadata,
}

/// The reason why a message from another node was rejected. The receiver continues to work.
#[derive(Debug, thiserror::Error)]
pub enum RaftMessageError {
    /// The message is addressed to another member, whose identity is in the field. After the loss of its directory, a
    /// node rejects all messages to the member that it was before.
    #[error("the message is for node {0}")]
    NotForMe(MemberId),
    /// The sender, whose identity is in the field, is known at another address. It may run on a copy of the member's
    /// directory.
    #[error("node {0} has another address")]
    OtherAddress(MemberId),
    /// The sender, whose identity is in the field, leads or asks for votes by a list of voters that doesn't count here.
    #[error("node {0} has another list of voters")]
    NoVoter(MemberId),
    /// The disk has no space for the entries or the snapshot in the message. The sender sends them again, so the member
    /// catches up when there is space.
    #[error("no space is left on the disk for the cluster metadata that another node sends")]
    StorageFull,
    /// The free space on the disk could not be determined.
    #[error("cannot reserve space for cluster metadata")]
    Io(#[source] io::Error),
    /// The entries or indexes in the message contradict each other.
    #[error("the message contradicts itself")]
    Contradiction,
    /// The snapshot in the message cannot be restored.
    #[error("the message's snapshot cannot be applied")]
    Snapshot(#[from] SnapshotError),
    /// The Raft engine rejected the message.
    #[error("the consensus engine refuses the message")]
    Engine(#[source] raft::Error),
}

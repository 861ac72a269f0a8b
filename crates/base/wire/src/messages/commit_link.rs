//! CommitLink: a broker has the active controller change a link to another cluster (ADR 45). The API is an extension of
//! Ottla. The metadata log stores the records as they are here, so a new field needs a tag.

use std::sync::Arc;

use record::{Offset, PartitionIndex, TopicId, Uuid};

use crate::{DecodeError, Deferred, ErrorCode, Field, Message, Reader, Writer};

/// The topic config that marks a mirror. Its value is the name of the link, and only links set or remove it.
pub const MIRROR: &str = "ottla.mirror";
/// The end of the value of [`MIRROR`] while the mirror takes no more records from its source, and is not writable yet.
pub const ENDING: &str = "+ending";
/// The size of the largest request about links, in bytes.
pub const REQUEST_BYTES_MAX: usize = 4 << 20;
/// The number of bytes at the start of its id that a copied ACL shares with the id of its link.
pub const LINK_BYTES_OF_ACL_ID: usize = 8;

/// Returns whether the ACL with the id `acl` was created by the link with the id `link`.
pub fn is_acl_of_link(acl: Uuid, link: Uuid) -> bool {
    acl.0[..LINK_BYTES_OF_ACL_ID] == link.0[..LINK_BYTES_OF_ACL_ID]
}

/// A request to create, change or delete one link. All changes take effect together.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20035, versions = 0..=0, flexible = 0..)]
pub struct CommitLinkRequest<'a> {
    pub change: Deferred<'a, LinkChange>,
}

/// A change of one link, its mirrors and its ACLs.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkChange {
    /// The link as it shall be, with the epoch on which the change is based; 0 for a new link.
    pub link: LinkRecord,
    pub deletes: bool,
    pub mirrors: Vec<MirrorChange>,
    /// All ACLs of the source that the link copies; null leaves them as they are. The controller narrows the allows.
    pub acls: Option<Vec<LinkedAcl>>,
    /// The number of schema ids that the cluster never gives out, because the source may have.
    pub skipped_schema_ids: i32,
    /// The principal that has asked for the change; null if the link makes it by itself.
    pub user: Option<Arc<str>>,
    /// The configs to set for share groups. The controller skips each one that it would refuse from a client.
    #[kafka(tag = 0)]
    pub group_configs: Vec<GroupConfigs>,
    /// The ends that have changed with a checkpoint. They alone don't raise the epoch of the link.
    #[kafka(tag = 1)]
    pub checkpoint_ends: Vec<CheckpointEndsRecord>,
}

/// The result of a [`CommitLinkRequest`]. INVALID_UPDATE_VERSION means that the link has another epoch.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20035, versions = 0..=0, flexible = 0..)]
pub struct CommitLinkResponse<'a> {
    pub error_code: ErrorCode,
    pub error_message: Option<&'a str>,
    pub outcome: Deferred<'a, LinkChangeOutcome>,
}

/// The effect of a [`LinkChange`] that the controller has accepted.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkChangeOutcome {
    /// The epoch of the link after the change.
    pub epoch: i64,
    /// The mirrors that were not created or changed.
    pub refused: Vec<TopicNote>,
}

/// A link, which copies topics of another cluster into mirrors.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct LinkRecord {
    pub name: Arc<str>,
    pub id: Uuid,
    /// The number of changes of the link and its mirrors so far.
    pub epoch: i64,
    /// The id of the cluster that the link copies.
    pub source_cluster: Arc<str>,
    pub state: LinkState,
    pub settings: LinkSettings,
    /// The time of the creation, in milliseconds since 1970.
    pub created_ms: i64,
    /// The time of a recent checkpoint, in milliseconds since 1970; -1 before the first one.
    #[kafka(default = -1)]
    pub checkpoint_ms: i64,
    /// The number of offsets that a failover leaves unused in each partition.
    pub gap: i64,
    /// The patterns of the source's allows that were copied only for the mirrors. A failover can't ask the source.
    #[kafka(tag = 0)]
    pub narrowed_acls: Vec<NarrowedAcl>,
}

/// A pattern of topics on which the source allows something to a principal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Message)]
pub struct NarrowedAcl {
    /// The beginning of the names; empty for `*`.
    pub prefix: Arc<str>,
    pub principal: Arc<str>,
}

/// The choices of the operator for one link.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct LinkSettings {
    /// The name of the file on the brokers that has the source's address and login, without its extension.
    pub profile: Arc<str>,
    /// The regular expressions for the whole names of the copied topics.
    pub topics: Vec<Arc<str>>,
    /// The regular expressions for the topics that are left out.
    pub excluded_topics: Vec<Arc<str>>,
    /// The regular expressions for the groups whose offsets are copied.
    pub groups: Vec<Arc<str>>,
    pub copies_acls: bool,
    pub copies_schemas: bool,
    /// The bytes per second that each broker fetches at most; 0 for no limit.
    pub rate: i64,
    #[kafka(default = 5_000)]
    pub checkpoint_interval_ms: i32,
    /// The replication factor of new mirrors; -1 for the cluster's default.
    #[kafka(default = -1)]
    pub replication_factor: i16,
    /// The timestamp at which new mirrors without compaction begin; -1 for all records.
    #[kafka(default = -1)]
    pub since_ms: i64,
}

/// The state of a link. No state leads back from a promotion or a failover.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LinkState {
    #[default]
    Running = 0,
    Paused = 1,
    Promoting = 2,
    FailingOver = 3,
    Promoted = 4,
    FailedOver = 5,
}

impl LinkState {
    /// The list of all states that a link can have.
    pub const ALL: [LinkState; 6] =
        [Self::Running, Self::Paused, Self::Promoting, Self::FailingOver, Self::Promoted, Self::FailedOver];

    /// Returns the name of the state in the output of commands and in metrics.
    pub fn name(self) -> &'static str {
        ["running", "paused", "promoting", "failing-over", "promoted", "failed-over"][self as usize]
    }

    /// Returns whether neither a promotion nor a failover has begun.
    pub fn is_mirroring(self) -> bool {
        matches!(self, LinkState::Running | LinkState::Paused)
    }

    /// Returns whether the mirrors take records neither from the source nor from producers.
    pub fn is_ending(self) -> bool {
        matches!(self, LinkState::Promoting | LinkState::FailingOver)
    }

    /// Returns whether the mirrors have become ordinary topics.
    pub fn has_ended(self) -> bool {
        matches!(self, LinkState::Promoted | LinkState::FailedOver)
    }
}

impl Field<'_> for LinkState {
    fn read(r: &mut Reader<'_>, version: i16) -> Result<Self, DecodeError> {
        let code = i8::read(r, version)?;
        // A link in a state of a later release must copy nothing.
        Ok(LinkState::ALL.into_iter().find(|state| *state as i8 == code).unwrap_or(LinkState::Paused))
    }

    fn write(&self, w: &mut Writer<'_>, version: i16) {
        (*self as i8).write(w, version);
    }
}

/// A topic that a link fills, or has filled.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct MirrorRecord {
    /// The name of the topic in both clusters.
    pub name: Arc<str>,
    pub topic_id: TopicId,
    pub link_id: Uuid,
    /// The id of the topic at the source.
    pub source_id: TopicId,
    /// The offset in each partition below which the mirror needs no records.
    pub begins: Vec<Offset>,
    /// The end of each partition at the promotion or failover, -1 if unknown; empty before.
    pub ends: Vec<Offset>,
    /// The reason why the mirror copies nothing; null while it runs.
    pub stop: Option<MirrorStop>,
    /// The time at which the mirror was created or resumed, in milliseconds since 1970. Later checkpoints include it.
    pub running_since_ms: i64,
    /// The time up to which the mirror has all tombstones that it needs, in milliseconds since 1970. It counts until a
    /// checkpoint includes the mirror.
    pub tombstones_ms: i64,
    // Tag 0 is taken: 0.40.0 stores the text of one of `gaps` there.
    /// The offset in each partition below which `--since` has left out records of the source, or 0; may be empty.
    #[kafka(tag = 1)]
    pub chosen_begins: Vec<Offset>,
    /// The latest noted gap of each partition that has one.
    #[kafka(tag = 2)]
    pub gaps: Vec<SourceGap>,
    /// `true` if the source had older records than the mirror at the last checkpoint, and no operator has chosen that.
    #[kafka(tag = 3)]
    pub is_shorter: bool,
    /// The offsets at which the source must still lack records.
    #[kafka(tag = 4)]
    pub given_up: Vec<GivenUpOffsets>,
}

impl MirrorRecord {
    /// Returns whether the mirror only keeps the records of a topic that the source has deleted, and an operator knows
    /// that.
    pub fn is_acknowledged(&self) -> bool {
        self.stop.as_ref().is_some_and(|stop| stop.is_acknowledged)
    }
}

/// Offsets whose records the source has given up before their copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Message)]
pub struct GivenUpOffsets {
    pub index: PartitionIndex,
    pub first: Offset,
    pub last: Offset,
}

/// Offsets at which the source may have lost records, and at which the link doesn't look for them again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Message)]
pub struct SourceGap {
    pub index: PartitionIndex,
    pub first: Offset,
    pub last: Offset,
    /// The source's high watermark when the gap was found. This entry also stands for all further gaps below it.
    pub covered_end: Offset,
}

impl SourceGap {
    /// Returns the partition and the offsets as text.
    pub fn place(&self, topic: &str) -> Arc<str> {
        format!("{topic}-{} at offsets {} to {}", self.index, self.first, self.last).into()
    }
}

/// The offsets up to which a mirror must have records for the last checkpoint to hold.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct CheckpointEndsRecord {
    pub topic_id: TopicId,
    pub link_id: Uuid,
    /// The name of the mirror. The record outlasts a deleted mirror until the next checkpoint.
    pub name: Arc<str>,
    /// The end of each partition; none removes the record.
    pub ends: Vec<Offset>,
}

/// The accident at the source that a mirror doesn't follow.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct MirrorStop {
    /// One of the names in [`stop_kind`].
    pub kind: Arc<str>,
    pub reason: Arc<str>,
    /// `true` if an operator knows that the source has deleted the topic, so that the stop is no problem.
    #[kafka(tag = 0)]
    pub is_acknowledged: bool,
}

/// The kinds of accidents that stop a mirror. Programs rely on these names.
pub mod stop_kind {
    /// The source has lost or replaced records that the mirror has.
    pub const DIVERGED: &str = "diverged";
    /// The source no longer has the topic.
    pub const DELETED: &str = "deleted";
    /// The source has another topic of the same name.
    pub const RECREATED: &str = "re-created";
    /// The source has deleted records before they were copied.
    pub const EXPIRED: &str = "expired";
    /// A compaction at the source may have removed tombstones before they were copied.
    pub const COMPACTED: &str = "compacted";
    /// The mirror has lost records that it had copied.
    pub const LOST: &str = "lost";
    /// The source has messages from before Kafka 0.11.
    pub const OLD_FORMAT: &str = "old-format";
}

/// A mirror as it shall be. The topic gets as many partitions as the mirror has `begins`.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct MirrorChange {
    pub mirror: MirrorRecord,
    /// `true` if the topic is to be created.
    pub is_new: bool,
    /// All configs that the mirror takes from its source; null leaves them as they are.
    pub configs: Option<Vec<MirrorConfig>>,
}

/// Some configs of one group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct GroupConfigs {
    pub group: Arc<str>,
    pub configs: Vec<MirrorConfig>,
}

/// One config of a mirror or a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct MirrorConfig {
    pub name: Arc<str>,
    pub value: Arc<str>,
}

/// An ACL of the source, with Kafka's numbers for its parts.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkedAcl {
    /// Random bytes for the id of the ACL, if it is new.
    pub id: Uuid,
    pub resource_type: i8,
    pub resource_name: Arc<str>,
    pub pattern_type: i8,
    pub principal: Arc<str>,
    pub host: Arc<str>,
    pub operation: i8,
    pub permission_type: i8,
}

/// A sentence about one topic.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct TopicNote {
    pub topic: Arc<str>,
    pub text: Arc<str>,
}

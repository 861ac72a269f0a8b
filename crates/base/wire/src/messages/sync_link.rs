//! SyncLink: a broker asks another one for its part of a link's state, and the link's coordinator has it apply a
//! checkpoint. The API is an extension of Ottla.

use std::sync::Arc;

use record::{BrokerId, Offset, PartitionIndex, TopicId, Uuid};

use super::describe_links::{LinkReport, MirrorPartition};
use crate::{Deferred, ErrorCode, Message};

/// A request to one broker.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20036, versions = 0..=0, flexible = 0..)]
pub struct SyncLinkRequest<'a> {
    pub work: Deferred<'a, LinkWork>,
}

/// The work for one broker. Only the link's coordinator may send `groups`, `starts` and `leaves_gap`.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkWork {
    pub link_id: Uuid,
    pub sender: BrokerId,
    /// `true` if the coordinator shall take checkpoints without a pause for a few seconds, and the leaders shall look
    /// for removed segment files.
    pub hurries: bool,
    /// `true` if the coordinator shall take its next checkpoint now.
    pub wakes: bool,
    /// `true` if the response shall have `linked_groups` and the lists of share groups.
    pub lists_groups: bool,
    /// The offsets of groups that the broker coordinates. The offset -1 deletes one that the link has stored.
    pub groups: Vec<LinkedGroup>,
    /// The new log start offsets of partitions that the broker leads.
    pub starts: Vec<LinkedOffset>,
    /// `true` if the broker shall move the ends of its partitions past the gap of a failover.
    pub leaves_gap: bool,
    /// The partitions that the broker shall begin to sync to disk, each with the end that a checkpoint needs.
    #[kafka(tag = 0)]
    pub syncs: Vec<LinkedOffset>,
    /// The groups that the broker coordinates, and whose configs the link wants to set.
    #[kafka(tag = 1)]
    pub configured_groups: Vec<Arc<str>>,
}

/// The offsets of one group in mirrors.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkedGroup {
    pub group: Arc<str>,
    pub is_share: bool,
    /// `true` if the offsets count only for partitions in which the group has none.
    pub only_missing: bool,
    pub offsets: Vec<LinkedOffset>,
}

/// An offset in one partition of a mirror.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkedOffset {
    pub topic_id: TopicId,
    #[kafka(default = PartitionIndex(0))]
    pub index: PartitionIndex,
    pub offset: Offset,
    /// The text that a consumer has committed with the offset.
    pub metadata: Arc<str>,
}

/// The result of a [`SyncLinkRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20036, versions = 0..=0, flexible = 0..)]
pub struct SyncLinkResponse<'a> {
    pub error_code: ErrorCode,
    pub error_message: Option<&'a str>,
    pub part: Deferred<'a, LinkPart>,
}

/// The part of a link's state that one broker knows.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkPart {
    /// The epoch of the link in the broker's metadata.
    pub epoch: i64,
    /// The partitions of mirrors that the broker leads.
    pub partitions: Vec<MirrorPartition>,
    /// The coordinator's report; null from other brokers.
    pub report: Option<LinkReport>,
    /// The groups of the request that keep offsets of their own.
    pub local_groups: Vec<Arc<str>>,
    /// The offsets that the link has stored for the consumer groups which the broker coordinates.
    pub linked_groups: Vec<LinkedGroup>,
    /// The groups among `local_groups` that have unread records below the offsets in the request.
    #[kafka(tag = 0)]
    pub trailing_groups: Vec<Arc<str>>,
    /// The partitions in which share groups have offsets without ever having had a member. The offsets are left out.
    #[kafka(tag = 1)]
    pub unused_share_groups: Vec<LinkedGroup>,
    /// The groups among the request's `configured_groups` that are known never to have had a member as a queue.
    #[kafka(tag = 3)]
    pub configurable_groups: Vec<Arc<str>>,
    /// The groups of the request whose names belong to groups of the other kind.
    #[kafka(tag = 4)]
    pub conflicting_groups: Vec<Arc<str>>,
}

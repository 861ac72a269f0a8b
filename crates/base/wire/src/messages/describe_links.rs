//! DescribeLinks: the state of the links to other clusters, which one broker collects from all. The API is an extension
//! of Ottla. Ages are durations on one machine, so they don't depend on the agreement of clocks.

use std::sync::Arc;

use record::{BrokerId, Offset, PartitionIndex, TopicId};

use super::commit_link::{LinkRecord, MirrorRecord, TopicNote};
use crate::{Deferred, ErrorCode, Message};

/// A request for the state of links.
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request, key = 20034, versions = 0..=0, flexible = 0..)]
pub struct DescribeLinksRequest<'a> {
    /// The name of one link; null for all.
    pub name: Option<&'a str>,
}

/// The result of a [`DescribeLinksRequest`].
#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response, key = 20034, versions = 0..=0, flexible = 0..)]
pub struct DescribeLinksResponse<'a> {
    pub throttle_time_ms: i32,
    pub error_code: ErrorCode,
    pub links: Deferred<'a, Vec<LinkStatus>>,
}

/// The state of one link.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkStatus {
    pub link: LinkRecord,
    /// The time of the status on the broker's clock, in milliseconds since 1970.
    pub now_ms: i64,
    /// The broker that takes the checkpoints.
    pub coordinator: BrokerId,
    /// `true` if all brokers that have responded know the present state of the link.
    pub is_known_to_all: bool,
    /// The name of the schema registry's topic in this cluster.
    pub schema_topic: Arc<str>,
    pub report: LinkReport,
    /// The mirrors, sorted by name.
    pub mirrors: Vec<MirrorStatus>,
    /// The mirrors of the last checkpoint that were deleted since, while the link had not ended.
    #[kafka(tag = 0)]
    pub deleted_mirrors: Vec<Arc<str>>,
}

/// The part of a link's state that only its coordinator knows.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LinkReport {
    /// `true` once the coordinator has compared the topics of both clusters.
    pub has_listed_topics: bool,
    /// The time since the last checkpoint was read from the source; -1 if this coordinator has applied none.
    #[kafka(default = -1)]
    pub checkpoint_age_ms: i64,
    /// The time before that checkpoint in which no end and no group has moved at the source; -1 if one has moved since.
    /// The coordinator measures this quiet time only while `ottla link promote` waits.
    #[kafka(default = -1)]
    pub quiet_ms: i64,
    /// The reason why the last attempt at a checkpoint has failed.
    pub problem: Option<Arc<str>>,
    /// The reason why ACLs or configs are out of date, which doesn't hold up checkpoints.
    pub outdated: Option<Arc<str>>,
    /// The chosen topics that have no mirror, with the reasons.
    pub skipped: Vec<TopicNote>,
    /// The keys of the configs that topics have at the source, and that mirrors don't take.
    pub ignored_configs: Vec<Arc<str>>,
    /// The groups of mirrored topics that have members at the source. Only known while the link hurries.
    pub source_groups: Vec<Arc<str>>,
    /// The groups that keep their own offsets, because they have consumed in this cluster.
    pub local_groups: Vec<Arc<str>>,
    /// The chosen groups that the source lists, but whose offsets the link may not read.
    pub denied_groups: Vec<Arc<str>>,
    /// The share groups that may have finished records beyond their start offsets, and would get those again.
    pub repeating_groups: Vec<Arc<str>>,
    /// The principals with ACLs for mirrors that the source lacks, if the link copies ACLs.
    pub local_principals: Vec<Arc<str>>,
    /// The topics that have the offsets in `uncopied_records`.
    pub uncopied_topics: Vec<Arc<str>>,
    /// The number of offsets that the source has beyond the ends of a link that has ended; -1 if unknown.
    #[kafka(default = -1)]
    pub uncopied_records: i64,
    /// The groups whose members read mirrors in this cluster, at lower offsets than the groups have at the source.
    #[kafka(tag = 0)]
    pub trailing_groups: Vec<Arc<str>>,
    /// The share groups whose configs differ from the source's or can't be read, or whose dead-letter topic is missing.
    #[kafka(tag = 1)]
    pub differing_share_groups: Vec<Arc<str>>,
    /// The share groups with offsets in mirrors that the source lacks. Only known while the link hurries.
    #[kafka(tag = 2)]
    pub leftover_share_groups: Vec<Arc<str>>,
    /// `true` if the coordinator has compared the configs of all share groups, also of those without offsets.
    #[kafka(tag = 3)]
    pub knows_share_configs: bool,
    /// The share groups for which the source has stored no start offset in a partition with records.
    #[kafka(tag = 4)]
    pub unstarted_share_groups: Vec<Arc<str>>,
    /// The groups that get no offsets, because they are share groups in only one of the two clusters.
    #[kafka(tag = 5)]
    pub conflicting_groups: Vec<Arc<str>>,
    /// The groups that have yet to read records which `--since` has left out.
    #[kafka(tag = 7)]
    pub skipping_groups: Vec<Arc<str>>,
    /// The topics that match the patterns and are not copied by design, each with the name of its kind.
    #[kafka(tag = 8)]
    pub left_out: Vec<TopicNote>,
    /// The partitions of the source that have the offsets in `uncopied_records`, in order.
    #[kafka(tag = 9)]
    pub uncopied_starts: Vec<UncopiedStart>,
    /// The chosen topics that the source lists for the link, but doesn't let it describe.
    #[kafka(tag = 10)]
    pub hidden_topics: Vec<Arc<str>>,
    /// `true` if the source lets the link list all topics and groups, so that ACLs hide none without its knowledge.
    #[kafka(tag = 11)]
    pub lists_all: bool,
    /// The number of names that are missing in `hidden_topics`, because the client may not see them.
    #[kafka(tag = 12)]
    pub unnamed_topics: i32,
    /// The number of names that are missing in `denied_groups`, because the client may not see them.
    #[kafka(tag = 13)]
    pub unnamed_groups: i32,
}

/// The first offset of a partition at the source that a link has not copied.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct UncopiedStart {
    pub topic: Arc<str>,
    pub partition: i32,
    pub offset: i64,
}

/// The state of one mirror.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct MirrorStatus {
    pub mirror: MirrorRecord,
    /// All partitions, in order.
    pub partitions: Vec<MirrorPartition>,
}

/// The state of one partition of a mirror, as its leader knows it. -1 means unknown.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct MirrorPartition {
    pub topic_id: TopicId,
    #[kafka(default = PartitionIndex(0))]
    pub index: PartitionIndex,
    /// The log start offset.
    #[kafka(default = Offset(-1))]
    pub start: Offset,
    /// The high watermark.
    #[kafka(default = Offset(-1))]
    pub end: Offset,
    /// `true` if the partition takes no more records from the source, and the ISR and the leader's disk have its log.
    pub is_final: bool,
    /// The source's high watermark at the last contact.
    #[kafka(default = Offset(-1))]
    pub source_end: Offset,
    /// `true` if the last fetch has succeeded and is recent, so that `source_end` gives the lag.
    pub is_current: bool,
    /// The time since the source has last shown that its log continues the mirror's.
    #[kafka(default = -1)]
    pub confirmed_age_ms: i64,
    /// The time since the last moment of which the partition has all records.
    #[kafka(default = -1)]
    pub complete_age_ms: i64,
    /// `true` if the next record at the source belongs to an open transaction.
    pub awaits_transaction: bool,
    /// The reason why the partition copies nothing at present.
    pub problem: Option<Arc<str>>,
    /// The number of offsets before `end` that the leader has not synced to its disk.
    #[kafka(tag = 0)]
    pub unsynced_offsets: i64,
    /// `true` if the leader's log lacks records of the last checkpoint.
    #[kafka(tag = 1)]
    pub has_lost_records: bool,
    /// `true` if the leader's log has a segment that is known to be damaged.
    #[kafka(tag = 2)]
    pub is_damaged: bool,
}

impl LinkStatus {
    /// Returns the mirrors that should follow the source: all except the acknowledged ones.
    pub fn following(&self) -> impl Iterator<Item = &MirrorStatus> {
        self.mirrors.iter().filter(|of| !of.mirror.is_acknowledged())
    }
}

impl MirrorStatus {
    /// Returns whether a partition lacks records of the last checkpoint.
    pub fn has_lost_records(&self) -> bool {
        self.partitions.iter().any(|one| one.has_lost_records)
    }
}

impl MirrorPartition {
    /// Returns the number of offsets by which the source is ahead; `None` if unknown.
    pub fn lag_records(&self) -> Option<u64> {
        self.is_current.then(|| self.source_end.0.saturating_sub(self.end.0).max(0).unsigned_abs())
    }

    /// Returns the longest time in milliseconds for which a record may have waited for its copy; `None` if unknown.
    pub fn lag_ms(&self) -> Option<u64> {
        // Two fetches without records take less. After that, the source may have got some.
        const JUST_NOW_MS: i64 = 2_000;
        if self.lag_records()? == 0 && self.confirmed_age_ms < JUST_NOW_MS {
            Some(0)
        } else {
            self.complete_age_ms.try_into().ok()
        }
    }
}

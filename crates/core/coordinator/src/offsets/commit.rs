//! Commits offsets for OffsetCommit requests, and restores them from their records.

use std::sync::Arc;

use metadata::Image;
use record::{PartitionIndex, TopicId};
use wire::ErrorCode;
use wire::messages::offset_commit::{OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use wire::messages::restore_batches::UNFINISHED_RESTORE;

use super::lost_records::Committer;
use crate::groups::classic_group::ClassicGroup;
use crate::records::OffsetCommit;
use crate::shard::Group;
use crate::{CoordinatorStep, Record, Shard};

/// The values of an OffsetCommit request that apply to all its partitions, such as the group.
pub(super) struct OffsetCommitContext {
    pub(super) committer: Committer,
    pub(super) expire_timestamp: Option<i64>,
}

/// Returns the id of a topic in an OffsetCommit request: the one in the request, which exists from version 10 on, or
/// the current id of the topic with this name.
pub(super) fn topic_id_of(image: &Image, topic: &OffsetCommitRequestTopic<'_>) -> TopicId {
    match topic.topic_id {
        TopicId::ZERO => image.topic(topic.name).map_or(TopicId::ZERO, |topic| topic.id),
        id => id,
    }
}

/// Returns whether the topic with this name is being restored from a backup.
fn has_unfinished_restore(image: &Image, topic: &str) -> bool {
    image.topic(topic).is_some_and(|topic| topic.configs.value(UNFINISHED_RESTORE).is_some())
}

/// Returns whether a client that is no member commits only offsets of topics that are being restored.
fn is_from_restore(image: &Image, request: &OffsetCommitRequest<'_>) -> bool {
    request.member_id.is_empty()
        && request.generation_id_or_member_epoch < 0
        && request.topics.iter().all(|topic| has_unfinished_restore(image, topic.name))
}

impl Shard {
    /// Commits the offsets in an OffsetCommit request. Returns one error code for each partition, in the order of the
    /// request. The caller must have removed unknown topics and partitions, and added missing topic names.
    pub fn offset_commit(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        version: i16,
        request: &OffsetCommitRequest<'_>,
    ) -> Vec<ErrorCode> {
        let partitions = request.topics.iter().map(|topic| topic.partitions.len()).sum();
        let group = match self.validate_offset_commit(step, version, request) {
            Ok(group) => group,
            // The members wait for these offsets, so the restore must not wait for the members to leave.
            Err(ErrorCode::UNKNOWN_MEMBER_ID) if is_from_restore(step.image, request) => request.group_id.into(),
            Err(error) => return vec![error; partitions],
        };
        // Version 5 has removed the retention time from the request (KIP-211).
        let retention = Some(request.retention_time_ms).filter(|retention| version <= 4 && *retention != -1);
        let expire_timestamp = retention.map(|retention| step.now.wall.0.saturating_add(retention));
        let committer = Committer { group, is_member: request.generation_id_or_member_epoch >= 0 };
        let commit = OffsetCommitContext { committer, expire_timestamp };
        let mut errors = Vec::with_capacity(partitions);
        for topic in &request.topics {
            self.commit_topic(step, &commit, &topic, &mut errors);
        }
        errors
    }

    fn commit_topic(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        commit: &OffsetCommitContext,
        topic: &OffsetCommitRequestTopic<'_>,
        errors: &mut Vec<ErrorCode>,
    ) {
        let topic_id = topic_id_of(step.image, topic);
        let name = match self.offsets.of(&commit.committer.group).and_then(|topics| topics.get_key_value(topic.name)) {
            Some((name, _)) => Arc::clone(name),
            None => topic.name.into(),
        };
        for partition in &topic.partitions {
            let error = self.offset_error(&partition);
            errors.push(error);
            if error.is_none() {
                let value = Some(self.committed(step, commit, topic_id, &partition));
                let (group, topic) = (Arc::clone(&commit.committer.group), Arc::clone(&name));
                let partition = partition.partition_index;
                self.apply_record(step, Record::OffsetCommit { group, topic, partition, value });
            }
        }
    }

    /// Returns an error if the text that a client commits with an offset is too long, which Kafka counts in UTF-16 code
    /// units. Every offset is valid, as in Kafka: some clients commit -1 to remove an offset, and read a negative
    /// offset as none.
    pub(super) fn offset_error(&self, partition: &OffsetCommitRequestPartition<'_>) -> ErrorCode {
        let metadata = partition.committed_metadata.unwrap_or_default().to_str();
        let max = self.settings.offset_metadata_bytes_max;
        // A text never has more UTF-16 code units than UTF-8 bytes, so most need no counting.
        if metadata.len() > max && metadata.encode_utf16().count() > max {
            return ErrorCode::OFFSET_METADATA_TOO_LARGE;
        }
        ErrorCode::NONE
    }

    pub(super) fn committed(
        &self,
        step: &mut CoordinatorStep<'_>,
        commit: &OffsetCommitContext,
        topic_id: TopicId,
        partition: &OffsetCommitRequestPartition<'_>,
    ) -> OffsetCommit {
        let metadata = match &*partition.committed_metadata.unwrap_or_default().to_str() {
            "" => Arc::clone(self.offsets.no_metadata()),
            metadata => metadata.into(),
        };
        // Records with an expiry time use a version without these two fields. The state in memory must equal the
        // record.
        let (leader_epoch, topic_id) = match commit.expire_timestamp {
            None => (partition.committed_leader_epoch.max(-1), topic_id),
            Some(_) => (-1, TopicId::ZERO),
        };
        let mut stored = OffsetCommit {
            offset: partition.committed_offset,
            leader_epoch,
            metadata,
            commit_timestamp: step.now.wall.0,
            expire_timestamp: commit.expire_timestamp,
            topic_id,
            log_epoch: -1,
        };
        self.relate_to_log(step, &commit.committer, PartitionIndex(partition.partition_index), &mut stored);
        stored
    }

    /// Applies the record of a committed offset to the state of the shard. Creates an empty classic group if the group
    /// is unknown.
    pub(crate) fn replay_offset(&mut self, record: &Record) {
        let Record::OffsetCommit { group, topic, partition, value } = record else { return };
        let Some(value) = value else {
            // A tombstone also removes pending offsets, as a compaction of the log would.
            self.offsets.pending.remove(group, topic, *partition);
            return self.offsets.remove(group, topic, *partition);
        };
        // This record is later in the log, so it wins even if their transactions commit afterwards.
        self.offsets.pending.supersede(group, topic, *partition);
        self.offsets.put(group, topic, *partition, value);
        self.keep_group(group);
    }

    /// Creates an empty classic group for offsets whose group is unknown.
    pub(super) fn keep_group(&mut self, group: &Arc<str>) {
        if !self.groups.contains_key(group) {
            self.groups.insert(Arc::clone(group), Group::Classic(ClassicGroup::simple()));
        }
    }
}

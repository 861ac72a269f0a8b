//! Commits offsets as a part of a transaction, for TxnOffsetCommit requests (KIP-98, KIP-447).

use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use record::{ProducerEpoch, ProducerId, TopicId, TransactionResult};
use wire::ErrorCode;
use wire::messages::offset_commit::OffsetCommitRequestPartition;
use wire::messages::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};

use super::commit::OffsetCommitContext;
use super::lost_records::Committer;
use crate::groups::consumer_group::ConsumerGroup;
use crate::groups::pending_transactional_offsets::CommittedOffset;
use crate::runtime::timers::GroupTimer;
use crate::shard::Group;
use crate::transactions::ProducerIdentity;
use crate::{CoordinatorStep, Record, Shard};

impl Shard {
    /// Stores the offsets in a TxnOffsetCommit request until the transaction of the producer ends. Returns one error
    /// code for each partition, in the order of the request. The caller must have removed unknown topics and
    /// partitions. Before version 6 it must report GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH as ILLEGAL_GENERATION.
    pub fn txn_offset_commit(
        &mut self,
        step: &mut CoordinatorStep<'_>,
        request: &TxnOffsetCommitRequest<'_>,
    ) -> Vec<ErrorCode> {
        let partitions = request.topics.iter().map(|topic| topic.partitions.len()).sum();
        let group = match self.validate_txn_offset_commit(step.image, request) {
            Ok(group) => group,
            Err(error) => return vec![error; partitions],
        };
        let producer =
            ProducerIdentity { id: ProducerId(request.producer_id), epoch: ProducerEpoch(request.producer_epoch) };
        // The records get the producer's id and epoch, so that the marker of its transaction decides on them (KIP-98).
        step.in_transaction(producer);
        let committer = Committer { group, is_member: request.generation_id >= 0 };
        let (scope, mut errors) =
            (OffsetCommitContext { committer, expire_timestamp: None }, Vec::with_capacity(partitions));
        for topic in &request.topics {
            let name: Arc<str> = topic.name.into();
            let topic_id = step.image.topic(topic.name).map_or(TopicId::ZERO, |topic| topic.id);
            for partition in topic.partitions.iter().map(plain) {
                let error = self.offset_error(&partition);
                errors.push(error);
                if error.is_none() {
                    let value = Some(self.committed(step, &scope, topic_id, &partition));
                    let (group, topic) = (Arc::clone(&scope.committer.group), Arc::clone(&name));
                    let record = Record::OffsetCommit { group, topic, partition: partition.partition_index, value };
                    self.replay_pending_offset(producer.id, &record);
                    step.write(record);
                }
            }
        }
        errors
    }

    /// Checks that the sender of a TxnOffsetCommit request may commit offsets. Producers that don't name a member
    /// always may, as before KIP-447. Returns the name of the group, shared if the group exists.
    fn validate_txn_offset_commit(
        &self,
        image: &Image,
        request: &TxnOffsetCommitRequest<'_>,
    ) -> Result<Arc<str>, ErrorCode> {
        let (member, instance, generation) = (request.member_id, request.group_instance_id, request.generation_id);
        let Some((name, group)) = self.groups.get_key_value(request.group_id) else {
            let is_free = generation < 0;
            return is_free.then(|| request.group_id.into()).ok_or(ErrorCode::GROUP_ID_NOT_FOUND);
        };
        match group {
            Group::Share(_) => return Err(ErrorCode::GROUP_ID_NOT_FOUND),
            _ if generation < 0 && member.is_empty() && instance.is_none() => {}
            Group::Classic(group) => match group.validate_offset_commit(member, instance, generation) {
                // A member has the generation from JoinGroup. Its producer would have to abort after this error.
                Ok(()) | Err(ErrorCode::REBALANCE_IN_PROGRESS) => {}
                Err(code) => return Err(code),
            },
            Group::Consumer(group) => validate_in_consumer_group(group, image, request)?,
            Group::Streams(group) => {
                let partitions = request.topics.iter().flat_map(|topic| {
                    topic.partitions.into_iter().map(move |partition| (topic.name, partition.partition_index))
                });
                group.validate_offset_commit(member, generation, i16::MAX, partitions)?;
            }
        }
        Ok(Arc::clone(name))
    }

    /// Applies an offset that a transaction will commit to the state of the shard.
    pub(crate) fn replay_pending_offset(&mut self, producer: ProducerId, record: &Record) {
        let Record::OffsetCommit { group, topic, partition, value: Some(value) } = record else { return };
        self.offsets.pending.put(producer, group, topic, *partition, value.clone());
        self.keep_group(group);
    }

    /// Applies the end of a producer's transaction. An abort drops the producer's pending offsets.
    /// A commit stores each pending offset, unless a later record of the same partition is committed already.
    pub(crate) fn replay_transaction_end(&mut self, producer: ProducerId, result: TransactionResult) {
        for CommittedOffset { group, topic, partition, commit } in self.offsets.pending.end(producer, result) {
            self.offsets.put(&group, &topic, partition, &commit);
            self.keep_group(&group);
        }
        let deleted = &mut self.offsets.deleted;
        if !deleted.in_transactions.is_empty() {
            deleted.next.extend(std::mem::take(&mut deleted.in_transactions));
            self.timers.set(GroupTimer::DeletedTopics, Duration::ZERO);
        }
    }
}

/// Checks that a member of a consumer group may commit offsets. It may do so in an earlier epoch if it has owned all
/// partitions of the request since then (KIP-1251).
fn validate_in_consumer_group(
    group: &ConsumerGroup,
    image: &Image,
    request: &TxnOffsetCommitRequest<'_>,
) -> Result<(), ErrorCode> {
    let (member, epoch) = (request.member_id, request.generation_id);
    let accepts = |topic: TxnOffsetCommitRequestTopic<'_>| {
        let id = image.topic(topic.name).map_or(TopicId::ZERO, |topic| topic.id);
        let mut partitions = topic.partitions.iter();
        partitions.all(|partition| group.accepts_older_commit(member, epoch, id, partition.partition_index))
    };
    match group.validate_offset_commit(member, epoch, i16::MAX) {
        Err(ErrorCode::STALE_MEMBER_EPOCH | ErrorCode::ILLEGAL_GENERATION) if request.topics.iter().all(accepts) => {
            Ok(())
        }
        result => result,
    }
}

/// Returns the partition as OffsetCommit names it.
fn plain(partition: TxnOffsetCommitRequestPartition<'_>) -> OffsetCommitRequestPartition<'_> {
    OffsetCommitRequestPartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        committed_metadata: partition.committed_metadata,
    }
}

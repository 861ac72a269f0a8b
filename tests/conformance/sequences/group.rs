//! The group of a sequence, and its offsets.

use harness::connection::error_name;
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::offset_fetch_response::OffsetFetchResponsePartition;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    DeleteGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::classic_group::ClassicMembers;
use super::consumer_group::ConsumerMembers;
use super::resource_names::ResourceNames;
use super::retrying_connection::{Coordinator, RetryingConnection};
use super::steps::{Commit, GroupStep, PARTITIONS};

/// The state that the members of a group have learned from one broker.
pub struct Group {
    names: ResourceNames,
    has_coordinator: bool,
    classic: ClassicMembers,
    consumer: ConsumerMembers,
    /// `true` if the last step of a member had the classic protocol.
    is_classic: bool,
}

impl Group {
    pub fn new(address: &str, names: ResourceNames) -> Group {
        let (classic, consumer) = (ClassicMembers::new(address, names), ConsumerMembers::new(names));
        Group { names, has_coordinator: false, classic, consumer, is_classic: false }
    }

    /// Takes the step with the number `number`, and returns its answer.
    pub fn take(&mut self, link: &mut RetryingConnection, step: GroupStep, number: i64) -> String {
        self.find_coordinator(link);
        match step {
            GroupStep::Classic(step) => {
                self.is_classic = true;
                self.classic.take(link, step, number)
            }
            GroupStep::Consumer(step) => {
                self.is_classic = false;
                self.consumer.take(link, step)
            }
            GroupStep::CommitOffset(commit) => self.commit(link, commit, number),
            GroupStep::FetchOffsets { require_stable } => self.fetch_offsets(link, require_stable),
            GroupStep::DeleteOffset(partition) => self.delete_offset(link, partition),
            GroupStep::DeleteGroup => {
                let request = DeleteGroupsRequest::default().with_groups_names(vec![self.names.group()]);
                link.outcome(2, &request, |response| response.results[0].error_code)
            }
        }
    }

    /// Returns the request that commits `offset` in a transaction, without the fields of the producer.
    pub fn transactional_commit(
        &mut self,
        link: &mut RetryingConnection,
        commit: Commit,
        offset: i64,
    ) -> TxnOffsetCommitRequest {
        self.find_coordinator(link);
        let (member_id, epoch) = self.committer(commit);
        let partition = TxnOffsetCommitRequestPartition::default()
            .with_partition_index(commit.partition as i32)
            .with_committed_offset(offset);
        let topic = TxnOffsetCommitRequestTopic::default().with_name(self.names.topic());
        TxnOffsetCommitRequest::default()
            .with_group_id(self.names.group())
            .with_member_id(member_id)
            .with_generation_id_or_member_epoch(epoch)
            .with_topics(vec![topic.with_partitions(vec![partition])])
    }

    fn find_coordinator(&mut self, link: &mut RetryingConnection) {
        if !std::mem::replace(&mut self.has_coordinator, true) {
            link.find(Coordinator::Group);
        }
    }

    fn committer(&self, commit: Commit) -> (StrBytes, i32) {
        match commit.member {
            None => (StrBytes::default(), -1),
            Some((member, epoch)) if self.is_classic => self.classic.identity(member, epoch),
            Some((member, epoch)) => self.consumer.identity(member, epoch),
        }
    }

    fn commit(&self, link: &mut RetryingConnection, commit: Commit, offset: i64) -> String {
        let (member_id, epoch) = self.committer(commit);
        let partition = OffsetCommitRequestPartition::default()
            .with_partition_index(commit.partition as i32)
            .with_committed_offset(offset);
        let topic = OffsetCommitRequestTopic::default().with_name(self.names.topic()).with_partitions(vec![partition]);
        let request = OffsetCommitRequest::default()
            .with_group_id(self.names.group())
            .with_member_id(member_id)
            .with_generation_id_or_member_epoch(epoch)
            .with_topics(vec![topic]);
        link.outcome(9, &request, |response| response.topics[0].partitions[0].error_code)
    }

    fn fetch_offsets(&self, link: &mut RetryingConnection, require_stable: bool) -> String {
        let topic = OffsetFetchRequestTopic::default()
            .with_name(self.names.topic())
            .with_partition_indexes((0..PARTITIONS as i32).collect());
        let request = OffsetFetchRequest::default()
            .with_group_id(self.names.group())
            .with_topics(Some(vec![topic]))
            .with_require_stable(require_stable);
        let response = link.ask(7, &request, |response| response.error_code);
        let show = |partition: &OffsetFetchResponsePartition| match partition.error_code {
            0 => partition.committed_offset.to_string(),
            code => error_name(code),
        };
        let offsets: Vec<String> = response.topics.iter().flat_map(|topic| &topic.partitions).map(show).collect();
        format!("{}: {}", error_name(response.error_code), offsets.join(", "))
    }

    fn delete_offset(&self, link: &mut RetryingConnection, partition: usize) -> String {
        let partition = OffsetDeleteRequestPartition::default().with_partition_index(partition as i32);
        let topic = OffsetDeleteRequestTopic::default().with_name(self.names.topic()).with_partitions(vec![partition]);
        let request = OffsetDeleteRequest::default().with_group_id(self.names.group()).with_topics(vec![topic]);
        link.outcome(0, &request, |response| match response.error_code {
            0 => response.topics[0].partitions[0].error_code,
            code => code,
        })
    }
}

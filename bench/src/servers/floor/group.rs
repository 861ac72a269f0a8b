//! The floor's only consumer group. Whoever joins is its only member, and gets the assignment that it has computed.

use std::collections::HashMap;
use std::fs::File;
use std::io::Write as _;

use anyhow::{Context as _, Result};
use wire::ApiKey;
use wire::messages::heartbeat::HeartbeatResponse;
use wire::messages::join_group::{JoinGroupRequest, JoinGroupResponse, JoinGroupResponseMember};
use wire::messages::leave_group::LeaveGroupResponse;
use wire::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use wire::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestTopic, OffsetFetchResponse, OffsetFetchResponsePartition,
    OffsetFetchResponseTopic,
};
use wire::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};

use super::metadata::Call;
use super::options::Options;

const MEMBER: &str = "member";

/// The generation and the committed offsets of the group.
pub struct Group {
    generation: i32,
    /// The committed offset of each partition.
    committed: HashMap<i32, i64>,
    /// The file to which each commit is appended. It is not replicated.
    file: File,
}

impl Group {
    /// Creates a group without committed offsets.
    pub fn create(options: &Options) -> Result<Group> {
        Ok(Group { generation: 0, committed: HashMap::new(), file: File::create(options.file_with("commits"))? })
    }

    /// Responds to `call` if it is a request for the group, and returns it otherwise.
    pub fn handle<'a>(&mut self, mut call: Call<'a>) -> Result<Option<Call<'a>>> {
        match ApiKey(call.header.api_key) {
            ApiKey::JOIN_GROUP => self.join(call)?,
            ApiKey::SYNC_GROUP => {
                let request: SyncGroupRequest = call.request()?;
                let assignment = request.assignments.iter().next().context("the member has no assignment")?.assignment;
                call.respond(&SyncGroupResponse { assignment, ..Default::default() });
            }
            ApiKey::HEARTBEAT => call.respond(&HeartbeatResponse::default()),
            ApiKey::LEAVE_GROUP => call.respond(&LeaveGroupResponse::default()),
            ApiKey::OFFSET_COMMIT => self.commit(call)?,
            ApiKey::OFFSET_FETCH => self.fetch_offsets(call)?,
            _ => return Ok(Some(call)),
        }
        Ok(None)
    }

    fn join(&mut self, mut call: Call<'_>) -> Result<()> {
        let request: JoinGroupRequest = call.request()?;
        let protocol = request.protocols.iter().next().context("the member has no protocol")?;
        self.generation += 1;
        let member =
            JoinGroupResponseMember { member_id: MEMBER, group_instance_id: None, metadata: protocol.metadata };
        call.respond(&JoinGroupResponse {
            generation_id: self.generation,
            protocol_name: Some(protocol.name),
            leader: MEMBER,
            member_id: MEMBER,
            members: vec![member].into(),
            ..Default::default()
        });
        Ok(())
    }

    fn commit(&mut self, mut call: Call<'_>) -> Result<()> {
        let request: OffsetCommitRequest = call.request()?;
        let (mut entries, mut topics) = (Vec::new(), Vec::new());
        for topic in &request.topics {
            let mut partitions = Vec::with_capacity(topic.partitions.len());
            for partition in &topic.partitions {
                let (partition_index, offset) = (partition.partition_index, partition.committed_offset);
                self.committed.insert(partition_index, offset);
                entries.extend(partition_index.to_be_bytes());
                entries.extend(offset.to_be_bytes());
                partitions.push(OffsetCommitResponsePartition { partition_index, ..Default::default() });
            }
            let partitions = partitions.into();
            topics.push(OffsetCommitResponseTopic { name: topic.name, partitions, ..Default::default() });
        }
        self.file.write_all(&entries)?;
        call.respond(&OffsetCommitResponse { topics: topics.into(), ..Default::default() });
        Ok(())
    }

    fn fetch_offsets<'a>(&self, mut call: Call<'a>) -> Result<()> {
        let request: OffsetFetchRequest = call.request()?;
        let partition = |partition_index| OffsetFetchResponsePartition {
            partition_index,
            committed_offset: self.committed.get(&partition_index).copied().unwrap_or(-1),
            ..Default::default()
        };
        let topic = |asked: OffsetFetchRequestTopic<'a>| OffsetFetchResponseTopic {
            name: asked.name,
            partitions: asked.partition_indexes.iter().map(partition).collect(),
        };
        let topics = request.topics.unwrap_or_default().into_iter().map(topic).collect();
        call.respond(&OffsetFetchResponse { topics, ..Default::default() });
        Ok(())
    }
}

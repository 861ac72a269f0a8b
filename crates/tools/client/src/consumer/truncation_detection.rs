//! Detection of lost records (KIP-320): whenever the leader epoch has changed, the consumer checks that the new leader
//! has the records that were read.

use record::{BrokerId, LeaderEpoch, Offset};
use wire::messages::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, OffsetForLeaderPartition,
    OffsetForLeaderTopic,
};

use super::background_task_result::{ConsumerTaskResult, LeaderChange};
use super::partition_reader::PartitionReader;
use super::{Consumer, PollError, Reset};
use crate::{Client, Refusal, RequestError, TopicPartition};

/// The end offset with which a leader says that it does not know the requested leader epoch.
const UNKNOWN_EPOCH: Offset = Offset(-1);

impl Consumer {
    /// Starts to check that a partition's new leader has the records that were read: requests the offset at which the
    /// last leader epoch that was read ends there.
    pub(super) fn validate(&mut self, changed: LeaderChange) {
        let is_it = |reader: &&mut PartitionReader| reader.token == changed.token;
        let Some(reader) = self.partitions.iter_mut().find(is_it) else { return };
        reader.busy = true;
        let (client, partition, last_epoch) =
            (self.client.clone(), reader.topic_partition(), reader.epoch_to_validate());
        self.tasks.spawn(async move {
            let end = end_of_epoch(&client, &partition, (changed.leader, changed.epoch), last_epoch).await;
            ConsumerTaskResult::Validated(changed, end)
        });
    }

    /// Handles the end offset of a leader epoch that a partition's new leader returned. If the leader lacks records
    /// that were fetched, the consumer goes back to that offset; with [`Reset::Fail`] it returns an error if the caller
    /// already has such records.
    pub(super) fn take_validated(
        &mut self,
        changed: &LeaderChange,
        end: Result<Option<Offset>, RequestError>,
    ) -> Result<(), PollError> {
        let is_it = |reader: &PartitionReader| reader.token == changed.token;
        let Some(index) = self.partitions.iter().position(is_it) else { return Ok(()) };
        self.partitions[index].busy = false;
        // A log may not know an epoch in which nothing was written, and in which the reader has only waited.
        let has_only_waited = self.partitions[index].epoch_to_validate() != self.partitions[index].last_epoch();
        match end {
            Ok(Some(UNKNOWN_EPOCH)) if !has_only_waited => self.reset_all(index),
            Ok(Some(end)) if end != UNKNOWN_EPOCH && end < self.partitions[index].fetch_offset() => {
                self.truncate(index, end)
            }
            Ok(_) => {
                self.partitions[index].leader_epoch = changed.epoch;
                Ok(())
            }
            Err(error) => self.retry_later(&[changed.token], error),
        }
    }

    fn truncate(&mut self, index: usize, end: Offset) -> Result<(), PollError> {
        let (partition, position) = (self.partitions[index].topic_partition(), self.position_of(index));
        if end < position && self.config.reset == Reset::Fail {
            return Err(PollError::Truncated { partition, offset: position, end });
        }
        if end < position {
            tracing::warn!(%partition, offset = %position, %end, "the partition was truncated; the position was reset");
        }
        self.drop_decoded(index);
        let token = self.token();
        // Records that were fetched but not returned are fetched again.
        self.partitions[index].seek(token, position.min(end));
        Ok(())
    }

    /// Handles a leader that does not know the epoch of the last record read: any of the records that were read may
    /// differ. The consumer continues at the offset that the setting [`Reset`] demands, or returns an error with
    /// [`Reset::Fail`].
    fn reset_all(&mut self, index: usize) -> Result<(), PollError> {
        let reader = &self.partitions[index];
        if self.config.reset == Reset::Fail {
            let (partition, offset) = (reader.topic_partition(), self.position_of(index));
            return Err(PollError::Truncated { partition, offset, end: UNKNOWN_EPOCH });
        }
        self.reset(reader.token)
    }
}

/// Returns the offset after the leader's last record of `leader_epoch`, or [`UNKNOWN_EPOCH`]. Returns `None` if the
/// response does not name the partition. `leader` must lead it in the epoch `present`.
pub(super) async fn end_of_epoch(
    client: &Client,
    partition: &TopicPartition,
    (leader, present): (BrokerId, LeaderEpoch),
    leader_epoch: LeaderEpoch,
) -> Result<Option<Offset>, RequestError> {
    let wanted = OffsetForLeaderPartition {
        partition: partition.partition.0,
        current_leader_epoch: present.0,
        leader_epoch: leader_epoch.0,
    };
    let topic = OffsetForLeaderTopic { topic: &partition.topic, partitions: vec![wanted].into() };
    let request = OffsetForLeaderEpochRequest { replica_id: -1, topics: vec![topic].into() };
    let frame = client.broker_connection(leader).await?.call(&request).await?;
    let response = frame.read::<OffsetForLeaderEpochResponse<'_>>()?;
    let found: Option<EpochEndOffset> = response.topics.iter().flat_map(|topic| topic.partitions.to_vec()).next();
    let Some(found) = found else { return Ok(None) };
    Refusal::check(found.error_code, || partition.to_string())?;
    Ok(Some(Offset(found.end_offset.max(UNKNOWN_EPOCH.0))))
}

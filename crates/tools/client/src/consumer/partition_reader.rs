//! The state of one partition that is read: its position, and the batches that were fetched.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use record::{Batch, LeaderEpoch, Offset, PartitionIndex, TopicId, batches};
use tokio::time::Instant;

use super::decode::{WantedOffsetRange, decode_batch};
use super::retries::Retries;
use super::{ConsumerRecord, Damage};
use crate::aborted_transactions::AbortedTransactions;
use crate::{BrokerId, Partition, TimeRange, Topic, TopicPartition};

/// The position of a partition reader whose start offset is not known yet.
pub(super) const NO_POSITION: Offset = Offset(-1);

/// The state of one partition that a consumer reads: its position, and the batches that were fetched.
pub(super) struct PartitionReader {
    /// A number that identifies the reader. It changes with each seek, so that responses to earlier requests are
    /// recognized and dropped.
    pub(super) token: u64,
    pub(super) topic: Arc<str>,
    pub(super) partition: PartitionIndex,
    pub(super) paused: bool,
    /// The offset at which to stop reading; `None` to wait for new records.
    pub(super) end: Option<Offset>,
    /// The timestamps of the records that the caller gets.
    pub(super) times: TimeRange,
    /// The high watermark of the partition in the latest response: the offset after the last record that consumers can
    /// read.
    pub(super) high_watermark: Offset,
    /// The epoch of the last leader that was known to have the records that were read so far.
    pub(super) leader_epoch: LeaderEpoch,
    /// The id of the topic in the latest Fetch request; zero before the first. A new topic of the same name has other
    /// leader epochs.
    pub(super) topic_id: TopicId,
    /// The leader epoch that was committed with the offset at which the reader began; [`LeaderEpoch::NONE`] without
    /// one, and after a seek.
    pub(super) committed_epoch: LeaderEpoch,
    /// `true` until a fetch has succeeded, if the user has asked for the first record that exists at all or since
    /// some time. A deletion after the lookup of that record then only moves the start.
    pub(super) follows_log_start: bool,
    /// The offset of the next record to decode.
    position: Offset,
    /// The offset of the next record to fetch. Records before it are fetched, but perhaps not decoded yet.
    fetch_offset: Offset,
    /// The leader epoch of the last batch that was fetched; [`LeaderEpoch::NONE`] before the first.
    last_epoch: LeaderEpoch,
    /// The epoch of the last leader that accepted a fetch at the position; [`LeaderEpoch::NONE`] before the first.
    pub(super) accepted_epoch: LeaderEpoch,
    arrived: VecDeque<FetchedBatches>,
    /// The offset at which a batch has arrived damaged. The broker verifies its response to the next fetch from there.
    pub(super) doubted_at: Option<Offset>,
    /// `true` while an offset is being looked up or checked without which the reader cannot continue.
    pub(super) busy: bool,
    /// The temporary errors of the partition since its last success.
    pub(super) retries: Retries,
}

/// The fetched batches of one response for a partition, not decoded yet.
struct FetchedBatches {
    bytes: Bytes,
    aborted: AbortedTransactions,
}

impl PartitionReader {
    pub(super) fn new(token: u64, topic: Arc<str>, partition: PartitionIndex, position: Offset) -> PartitionReader {
        PartitionReader {
            token,
            topic,
            partition,
            paused: false,
            end: None,
            times: TimeRange::default(),
            high_watermark: Offset::default(),
            leader_epoch: LeaderEpoch::NONE,
            topic_id: TopicId::ZERO,
            committed_epoch: LeaderEpoch::NONE,
            follows_log_start: false,
            position,
            fetch_offset: position,
            last_epoch: LeaderEpoch::NONE,
            accepted_epoch: LeaderEpoch::NONE,
            arrived: VecDeque::new(),
            doubted_at: None,
            busy: false,
            retries: Retries::default(),
        }
    }

    /// Moves the reader to any offset and drops the fetched batches. `token` identifies the reader from now on.
    pub(super) fn seek(&mut self, token: u64, position: Offset) {
        self.rewind(token, position);
        (self.last_epoch, self.committed_epoch) = (LeaderEpoch::NONE, LeaderEpoch::NONE);
        self.accepted_epoch = LeaderEpoch::NONE;
        self.follows_log_start = false;
    }

    /// Moves the reader to an offset within the records that were read or fetched, and drops the fetched batches.
    /// `token` identifies the reader from now on.
    pub(super) fn rewind(&mut self, token: u64, position: Offset) {
        (self.token, self.position, self.fetch_offset) = (token, position, position);
        self.arrived.clear();
        self.busy = false;
    }

    /// Returns whether the reader has reached the offset at which to stop.
    pub(super) fn is_done(&self) -> bool {
        self.end.is_some_and(|end| self.position >= end)
    }

    /// Returns whether further records of the partition should be fetched: it is not paused, and the end at which to
    /// stop is not fetched yet.
    pub(super) fn is_wanted(&self) -> bool {
        !self.paused && self.end.is_none_or(|end| self.fetch_offset < end)
    }

    /// Returns whether a request for the partition may be sent now: further records are wanted, no offset is being
    /// looked up or checked, and the pause after an error has passed.
    pub(super) fn may_be_asked(&self, now: Instant) -> bool {
        self.is_wanted() && !self.busy && self.retries.not_before().is_none_or(|not_before| not_before <= now)
    }

    /// Returns the reader's partition in the metadata `topic`; `None` if it has no leader there, or an earlier one than
    /// the records that were read. Such metadata come from a broker that is behind. The earlier leader would say that
    /// it lacks these records.
    pub(super) fn led_in<'t>(&self, topic: &'t Topic) -> Option<&'t Partition> {
        let is_same_topic = topic.id == self.topic_id && topic.id != TopicId::ZERO;
        let is_outdated = |partition: &Partition| is_same_topic && partition.leader_epoch < self.last_epoch;
        topic
            .partition(self.partition)
            .filter(|partition| partition.leader != BrokerId::NONE && !is_outdated(partition))
    }

    /// Returns whether the reader takes the response to a fetch in the leader epoch `epoch`. It takes none once it has
    /// begun to check the next leader, because that check covers only the records up to then.
    pub(super) fn awaits(&self, epoch: LeaderEpoch) -> bool {
        !self.busy && epoch == self.leader_epoch
    }

    /// Returns whether there are fetched batches to decode.
    pub(super) fn has_arrived(&self) -> bool {
        !self.arrived.is_empty()
    }

    /// Returns the number of fetched bytes that are not decoded yet.
    pub(super) fn arrived_len(&self) -> usize {
        self.arrived.iter().map(|arrived| arrived.bytes.len()).sum()
    }

    pub(super) fn position(&self) -> Offset {
        self.position
    }

    pub(super) fn fetch_offset(&self) -> Offset {
        self.fetch_offset
    }

    pub(super) fn last_epoch(&self) -> LeaderEpoch {
        self.last_epoch
    }

    /// Returns the leader epoch that must reach up to the fetch offset in the log of a new leader;
    /// [`LeaderEpoch::NONE`] if there is nothing to check. A reader that waits at the end has fetched no batch, but the
    /// log can lose the records before it all the same.
    pub(super) fn epoch_to_validate(&self) -> LeaderEpoch {
        let is_waiting = self.last_epoch == LeaderEpoch::NONE && self.fetch_offset > Offset(0);
        if is_waiting { self.accepted_epoch } else { self.last_epoch }
    }

    /// Returns the leader epoch of the last fetched batch, or `committed_epoch` before the first batch.
    pub(super) fn position_epoch(&self) -> LeaderEpoch {
        if self.last_epoch == LeaderEpoch::NONE { self.committed_epoch } else { self.last_epoch }
    }

    pub(super) fn topic_partition(&self) -> TopicPartition {
        TopicPartition { topic: self.topic.to_string(), partition: self.partition }
    }

    /// Takes the batches of a Fetch response, to decode them later. Only their headers are read. The last batch may be
    /// incomplete.
    pub(super) fn take(&mut self, bytes: Bytes, aborted: AbortedTransactions) {
        self.follows_log_start = false;
        let mut is_update = false;
        for batch in batches(&bytes) {
            // An invalid batch is reported when it is decoded.
            let Ok(batch) = batch else {
                is_update = true;
                break;
            };
            let header = batch.header();
            // By the header, not by the records: compaction may have removed the last ones of a batch.
            if header.next_offset() > self.fetch_offset {
                self.fetch_offset = header.next_offset();
                self.last_epoch = header.partition_leader_epoch;
                is_update = true;
            }
        }
        if is_update {
            self.arrived.push_back(FetchedBatches { bytes, aborted });
        }
    }

    /// Decodes the next fetched batch that has wanted records, and appends the records to `out`. Returns `false` if
    /// there is none.
    pub(super) fn decode(
        &mut self,
        check_crc: bool,
        scratch: &mut Vec<u8>,
        out: &mut VecDeque<ConsumerRecord>,
    ) -> Result<bool, Damage> {
        while let Some(arrived) = self.arrived.front_mut() {
            let Some(next) = batches(&arrived.bytes).next() else {
                self.arrived.pop_front();
                continue;
            };
            let batch: Batch<'_> = next?;
            let (len, next_offset) = (batch.bytes().len(), batch.header().next_offset());
            if next_offset > self.position && self.end.is_none_or(|end| self.position < end) {
                let span = WantedOffsetRange { from: self.position, end: self.end, times: self.times, check_crc };
                if !arrived.aborted.skips(&batch, scratch) {
                    decode_batch(&batch, span, (&self.topic, self.partition), scratch, out)?;
                }
                // Also behind aborted batches and markers, which give the caller no records.
                self.position = next_offset;
            }
            // The decoded batch is no longer borrowed from here on, so the bytes can be replaced by the rest.
            let rest = arrived.bytes.slice(len..);
            arrived.bytes = rest;
            if !out.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests;

//! The [`Consumer`] reads partitions that the caller assigns, without a group.
//!
//! `partition_reader` and `fetch_session` decide what to request, without I/O. `fetch`, `offset_lookup` and
//! `truncation_detection` send requests, each in a background task, so that a cancelled call cancels no request.
//! `batch_reader` reads without a consumer, for searches.

mod background_task_result;
mod background_tasks;
mod batch_reader;
mod config;
pub(crate) mod decode;
mod fetch;
mod fetch_session;
mod filter;
mod log_fetcher;
mod offset_lookup;
mod partition_reader;
mod record;
pub(crate) mod retries;
mod truncation_detection;

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use ::record::{BrokerId, Offset, PartitionIndex};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use crate::topic_partition::no_such_partition;
use crate::{Client, CommittedOffset, RequestError, TimeRange, TopicPartition};
use background_task_result::ConsumerTaskResult;
use fetch_session::FetchSession;
use partition_reader::PartitionReader;

pub(crate) use batch_reader::whole_batches;
pub use batch_reader::{BatchReader, BatchReaderConfig, BatchRequest, BatchSpan, PartitionBatches};
pub use config::{ConsumerConfig, Reset, Start};
pub(crate) use fetch::LAST_BY_NAME;
pub use filter::{DecodedParts, JsonField, JsonFieldError, RecordFilter, RecordParts};
pub use log_fetcher::{FetchedLog, FetchedLogs, LogFetch, LogFetcher};
pub use record::{ConsumerRecord, Damage, PollError};

/// A consumer of the partitions that the caller assigns to it. The records of each partition come in order.
///
/// All methods are safe to cancel: a record that was not returned comes with the next call. Between any two records,
/// partitions may be assigned, paused, moved to another offset, and removed.
pub struct Consumer {
    client: Client,
    config: ConsumerConfig,
    partitions: Vec<PartitionReader>,
    next_token: u64,
    /// The background tasks that send the consumer's requests. They continue when [`Consumer::next`] is cancelled.
    tasks: JoinSet<ConsumerTaskResult>,
    /// The leaders that have not yet responded to the consumer's last Fetch request. Each gets at most one at a time.
    fetching_from: Vec<BrokerId>,
    /// The topics whose metadata is being requested, so that it is not requested twice at a time.
    looking_up: Vec<Arc<str>>,
    /// The time at which the consumer next requests the metadata of all its topics again.
    refresh: Instant,
    sessions: HashMap<BrokerId, FetchSession>,
    /// The index of the partition with which the last round of Fetch requests began. The next round begins with another
    /// one.
    first: usize,
    /// The tokens of the partition readers that have batches to decode, in the order of arrival.
    arrived: VecDeque<u64>,
    /// The records of the batch that was decoded last and that are not returned yet.
    decoded: VecDeque<ConsumerRecord>,
    /// The token of the partition reader that the records in `decoded` come from.
    decoded_of: u64,
    damaged: Option<PollError>,
    scratch: Vec<u8>,
}

impl Client {
    /// Creates a consumer. It reads nothing until partitions are assigned with [`Consumer::assign`].
    pub fn consumer(&self, config: ConsumerConfig) -> Consumer {
        Consumer::new(self.clone(), config)
    }
}

impl Consumer {
    pub(crate) fn new(client: Client, config: ConsumerConfig) -> Consumer {
        Consumer {
            refresh: Instant::now() + client.config().metadata_max_age,
            client,
            config,
            partitions: Vec::new(),
            next_token: 1,
            tasks: JoinSet::new(),
            fetching_from: Vec::new(),
            looking_up: Vec::new(),
            sessions: HashMap::new(),
            first: 0,
            arrived: VecDeque::new(),
            decoded: VecDeque::new(),
            decoded_of: 0,
            damaged: None,
            scratch: Vec::new(),
        }
    }

    /// Assigns partitions of a topic, or with `None` all that the topic has now, to be read from `start` on. A
    /// partition that is assigned already moves to `start`.
    ///
    /// # Errors
    /// The topic or a partition does not exist, a broker did not respond, or the start offset lies beyond the end at
    /// which to stop. Nothing was assigned.
    pub async fn assign(
        &mut self,
        topic: &str,
        partitions: Option<&[PartitionIndex]>,
        start: Start,
    ) -> Result<(), RequestError> {
        let described = match partitions {
            Some(named) => self.client.topic_with(topic, named).await?,
            None => self.client.refresh_topic(topic, false).await?,
        };
        let all = || described.partitions.iter().map(|partition| partition.index).collect();
        let mut partitions: Vec<PartitionIndex> = partitions.map_or_else(all, <[_]>::to_vec);
        partitions.sort_unstable();
        partitions.dedup();
        let named = |partition| TopicPartition { topic: topic.to_owned(), partition };
        if let Some(&missing) = partitions.iter().find(|&&partition| described.partition(partition).is_none()) {
            return Err(no_such_partition(&named(missing)).into());
        }
        let partitions: Vec<TopicPartition> = partitions.into_iter().map(named).collect();
        // The last wait: nothing is changed before it, so that an error or a cancellation assigns nothing.
        let found = self.positions(&partitions, start).await?;
        let topic: Arc<str> = topic.into();
        for (partition, (position, end)) in partitions.iter().zip(found) {
            self.unassign(partition);
            let token = self.token();
            let mut reader = PartitionReader::new(token, Arc::clone(&topic), partition.partition, position);
            reader.end = self.config.until_end.then_some(end);
            reader.high_watermark = end;
            reader.follows_log_start = matches!(start, Start::Beginning | Start::Timestamp(_));
            self.partitions.push(reader);
        }
        Ok(())
    }

    /// Stops reading a partition and drops its fetched records. Returns `false` if it was not assigned.
    pub fn unassign(&mut self, partition: &TopicPartition) -> bool {
        let Some(index) = self.index_of(partition) else { return false };
        self.drop_decoded(index);
        self.partitions.remove(index);
        true
    }

    /// Assigns partitions, each with the committed offset from which to read. Without an offset, the setting `reset`
    /// decides where to start when the partition is read.
    pub(crate) fn add(&mut self, partitions: &[(TopicPartition, Option<CommittedOffset>)]) {
        let names: Vec<TopicPartition> = partitions.iter().map(|(partition, _)| partition.clone()).collect();
        self.remove(&names);
        for (partition, committed) in partitions {
            let token = self.token();
            // Neighbouring partitions of one topic share its name.
            let last = self.partitions.last().filter(|last| *last.topic == *partition.topic);
            let topic = last.map_or_else(|| partition.topic.as_str().into(), |last| Arc::clone(&last.topic));
            let none = partition_reader::NO_POSITION.into();
            let from = committed.as_ref().unwrap_or(&none);
            let mut reader = PartitionReader::new(token, topic, partition.partition, from.offset);
            reader.committed_epoch = from.leader_epoch;
            self.partitions.push(reader);
        }
    }

    /// Stops reading these partitions and drops their fetched records.
    pub(crate) fn remove(&mut self, partitions: &[TopicPartition]) {
        let removed: HashSet<&TopicPartition> = partitions.iter().collect();
        // Backwards, because `swap_remove` moves the last reader to `index`.
        for index in (0..self.partitions.len()).rev() {
            if removed.contains(&self.partitions[index].topic_partition()) {
                self.drop_decoded(index);
                self.partitions.swap_remove(index);
            }
        }
    }

    /// Returns the next offset and its leader epoch for each partition whose start offset is known, ready to commit.
    pub(crate) fn known_positions(&self) -> impl Iterator<Item = (TopicPartition, CommittedOffset)> {
        let position = |(index, reader): (usize, &PartitionReader)| {
            let position = CommittedOffset { leader_epoch: reader.position_epoch(), ..self.position_of(index).into() };
            (reader.topic_partition(), position)
        };
        self.partitions.iter().enumerate().map(position).filter(|(_, at)| at.offset != partition_reader::NO_POSITION)
    }

    /// Returns whether there are records to wait for: some are decoded already, or a partition is neither paused nor at
    /// the end at which to stop.
    pub(crate) fn has_wanted(&self) -> bool {
        !self.decoded.is_empty() || self.partitions.iter().any(|reader| !reader.paused && !reader.is_done())
    }

    /// Returns the partitions that are assigned to the consumer.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.partitions.iter().map(PartitionReader::topic_partition).collect()
    }

    /// Moves a partition to another offset, forwards or backwards, and drops its fetched records. The end at which to
    /// stop stays the same.
    ///
    /// # Errors
    /// The partition is not assigned, a broker did not respond, or the offset lies beyond the end at which to stop. The
    /// position did not change.
    pub async fn seek(&mut self, partition: &TopicPartition, start: Start) -> Result<(), RequestError> {
        let missing = || no_such_partition(partition);
        self.index_of(partition).ok_or_else(missing)?;
        let found = self.positions(std::slice::from_ref(partition), start).await?;
        let position = found.first().map_or_else(Offset::default, |(position, _)| *position);
        let index = self.index_of(partition).ok_or_else(missing)?;
        self.drop_decoded(index);
        let token = self.token();
        self.partitions[index].seek(token, position);
        Ok(())
    }

    /// Returns the offset of the next record that [`Consumer::next`] can return from a partition; `None` if the
    /// partition is not assigned.
    pub fn position(&self, partition: &TopicPartition) -> Option<Offset> {
        self.index_of(partition).map(|index| self.position_of(index))
    }

    /// Skips the records whose timestamps lie outside of `times`, in the partitions that are assigned now. A batch
    /// whose header rules it out is not decompressed.
    pub fn skip_outside(&mut self, times: TimeRange) {
        for reader in &mut self.partitions {
            reader.times = times;
        }
    }

    /// Pauses a partition: no call returns its records until it is resumed. Returns `false` if the partition is not
    /// assigned.
    pub fn pause(&mut self, partition: &TopicPartition) -> bool {
        let Some(index) = self.index_of(partition) else { return false };
        // Read before the decoded records are dropped, so that they are fetched again after `resume`.
        let (position, token) = (self.position_of(index), self.token());
        self.drop_decoded(index);
        self.partitions[index].rewind(token, position);
        self.partitions[index].paused = true;
        true
    }

    /// Resumes a paused partition where it was paused. Returns `false` if the partition is not assigned.
    pub fn resume(&mut self, partition: &TopicPartition) -> bool {
        let index = self.index_of(partition);
        index.map(|index| self.partitions[index].paused = false).is_some()
    }

    /// Returns the number of records that are left to read in all partitions, as far as their ends are known.
    pub fn lag(&self) -> i64 {
        let lag = |index: usize| (self.partitions[index].high_watermark - self.position_of(index)).max(0);
        (0..self.partitions.len()).map(lag).sum()
    }

    /// Waits for the next record. Returns `None` when all partitions are paused or at the end at which to stop.
    ///
    /// # Errors
    /// Records cannot be read. All records before the error were returned. The position of a damaged partition stays at
    /// the damage.
    pub async fn next(&mut self) -> Result<Option<ConsumerRecord>, PollError> {
        loop {
            if let Some(record) = self.next_now() {
                return Ok(Some(record));
            }
            // Only after all records before the damage were returned.
            if let Some(damaged) = self.damaged.take() {
                return Err(damaged);
            }
            if !self.fetch().await? {
                return Ok(None);
            }
        }
    }

    /// Returns the next record if it has arrived already, without waiting.
    pub fn next_now(&mut self) -> Option<ConsumerRecord> {
        while self.decoded.is_empty() && self.damaged.is_none() {
            let token = self.arrived.pop_front()?;
            self.decode(token);
        }
        self.decoded.pop_front()
    }

    /// Returns up to `max` records (`max.poll.records`). Waits for the first one for at most `wait`, and adds those
    /// that have arrived by then. The result is empty if no record came in time, or none will come.
    ///
    /// # Errors
    /// Records cannot be read, as with [`Consumer::next`].
    pub async fn poll(&mut self, max: usize, wait: Duration) -> Result<Vec<ConsumerRecord>, PollError> {
        let mut records = Vec::new();
        if let Ok(first) = timeout_at(Instant::now() + wait, self.next()).await {
            records.extend(first?);
        }
        while !records.is_empty() && records.len() < max {
            let Some(record) = self.next_now() else { break };
            records.push(record);
        }
        Ok(records)
    }

    /// Decodes the next fetched batch of the partition reader with this token. Does nothing if the reader is gone or
    /// has no batch.
    fn decode(&mut self, token: u64) {
        let Some(reader) = self.partitions.iter_mut().find(|reader| reader.token == token) else { return };
        match reader.decode(self.config.check_crcs, &mut self.scratch, &mut self.decoded) {
            Ok(_) => {
                self.decoded_of = token;
                if reader.has_arrived() {
                    self.arrived.push_front(token);
                }
            }
            Err(damage) => {
                let (partition, offset) = (reader.topic_partition(), reader.position());
                // The new token drops responses under way, which would continue behind the damage.
                reader.rewind(self.next_token, offset);
                self.next_token += 1;
                // A broker of Ottla then finds its damage, and sends the batch after the repair.
                let tries_again = !matches!(damage, Damage::Records(_)) && reader.doubted_at != Some(offset);
                reader.doubted_at = tries_again.then_some(offset);
                self.damaged = (!tries_again).then_some(PollError::Corrupt { partition, offset, damage });
            }
        }
    }

    fn index_of(&self, partition: &TopicPartition) -> Option<usize> {
        let is_it =
            |reader: &PartitionReader| *reader.topic == *partition.topic && reader.partition == partition.partition;
        self.partitions.iter().position(is_it)
    }

    fn position_of(&self, index: usize) -> Offset {
        let reader = &self.partitions[index];
        let decoded = self.decoded.front().filter(|_| self.decoded_of == reader.token);
        // The reader is ahead of the caller by the records that are decoded but not returned.
        decoded.map_or(reader.position(), |record| record.offset)
    }

    /// Drops the decoded records of the partition with this index, and the error about a damaged batch that would have
    /// followed them.
    fn drop_decoded(&mut self, index: usize) {
        let dropped = self.partitions[index].topic_partition();
        self.damaged
            .take_if(|damaged| matches!(damaged, PollError::Corrupt { partition, .. } if *partition == dropped));
        if self.decoded_of == self.partitions[index].token {
            self.decoded.clear();
        }
    }

    /// Returns a new token for a reader that is created or moved. Responses to requests with the reader's old token are
    /// dropped.
    fn token(&mut self) -> u64 {
        self.next_token += 1;
        self.next_token - 1
    }
}

#[cfg(test)]
mod tests;

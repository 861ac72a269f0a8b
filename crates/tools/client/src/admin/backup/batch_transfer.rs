//! Reads and writes the whole batches of one partition at a time, without decoding their records.

use std::collections::HashMap;
use std::ops::Range;

use bytes::Bytes;
use net::outgoing::ResponseFrame;
use record::{BatchHeader, BrokerId, LeaderEpoch, Offset, ProducerId, ReplicatedBatches, TopicId};
use tokio::time::Instant;
use wire::ErrorCode;
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};
use wire::messages::restore_batches::{RestoreBatchesRequest, RestoreBatchesResponse};

use crate::aborted_transactions::{AbortedTransactions, is_abort};
use crate::copy_connection::CopyConnection;
use crate::topic_partition::no_such_partition;
use crate::{Admin, Isolation, Refusal, RequestError, TopicPartition};

/// A reader and writer of whole batches. It has connections of its own, so that several transfers run side by side.
pub struct BatchTransfer {
    admin: Admin,
    connections: HashMap<BrokerId, CopyConnection>,
    given_up: Vec<Range<Offset>>,
}

/// A partition with the id of its topic. The id distinguishes topics that had the same name at different times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdentifiedPartition {
    /// The name of the partition.
    pub name: TopicPartition,
    /// The id of the partition's topic.
    pub topic_id: TopicId,
}

/// The part of a log that one fetch reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchRange {
    /// The offset of the first record.
    pub from: Offset,
    /// The leader epoch of the record before `from`, with which the leader detects a divergence of its log (KIP-595);
    /// [`LeaderEpoch::NONE`] for no check.
    pub last_epoch: LeaderEpoch,
    /// The exclusive end of the range, at most the last stable offset. Batches that begin there or later are left out.
    pub until: Offset,
    /// The maximum number of bytes to fetch. The first batch is returned whole, even if it is larger.
    pub max_bytes: i32,
}

/// The result of [`BatchTransfer::fetch`].
#[derive(Debug)]
pub enum FetchedBatches {
    /// The next batches of the log.
    Batches(Box<CommittedBatches>),
    /// The log doesn't have the first offset of the range, or doesn't know the leader epoch before it.
    OutOfRange,
    /// The log has lost or replaced records below the range.
    Diverged,
    /// The topic was deleted.
    Deleted,
}

/// Consecutive batches of a log, whose checksums are right.
#[derive(Debug)]
pub struct CommittedBatches {
    /// The batches with records that a `read_committed` consumer gets, byte for byte.
    pub batches: Vec<Bytes>,
    /// The commit markers of producers among those batches, byte for byte.
    pub commit_markers: Vec<Bytes>,
    /// The number of records in `batches`.
    pub records: u64,
    /// The header of the last batch that was read, which may be a marker or aborted; `None` without batches.
    pub last: Option<BatchHeader>,
    /// The offset at which the next fetch begins.
    pub next: Offset,
    /// `true` if offsets have no records, as after a compaction. Markers and aborted records count as records.
    pub has_gap: bool,
    /// The first offsets without a batch, if the broker would skip a lost segment silently, as Apache Kafka does.
    pub skipped: Option<Range<Offset>>,
}

impl Admin {
    /// Returns a reader and writer of whole batches, which has no connections yet.
    pub fn batch_transfer(&self) -> BatchTransfer {
        BatchTransfer { admin: self.clone(), connections: HashMap::new(), given_up: Vec::new() }
    }
}

impl BatchTransfer {
    /// Fetches committed batches from the leader of a partition. Uses only Kafka's protocol, and retries temporary
    /// errors until the request timeout.
    ///
    /// # Errors
    /// The broker refused or did not respond, or the batches are damaged.
    pub async fn fetch(
        &mut self,
        partition: &IdentifiedPartition,
        range: BatchRange,
    ) -> Result<FetchedBatches, RequestError> {
        let deadline = Instant::now() + self.admin.client.config().request_timeout;
        loop {
            match self.fetch_once(partition, range).await {
                Ok(fetched) => return Ok(fetched),
                Err(error) => self.pause_or_fail(partition, error, deadline).await?,
            }
        }
    }

    /// Returns the offsets that a salvage has given up, once for each of its markers in the last fetch.
    pub fn given_up(&self) -> &[Range<Offset>] {
        &self.given_up
    }

    async fn fetch_once(
        &mut self,
        partition: &IdentifiedPartition,
        range: BatchRange,
    ) -> Result<FetchedBatches, RequestError> {
        if let Some(fetched) = self.fetch_at(Isolation::ReadCommitted, partition, range).await? {
            return Ok(fetched);
        }
        // Kafka also sends nothing if a gap reaches up to an open transaction. Only its first batch shows that.
        match self.fetch_at(Isolation::ReadUncommitted, partition, BatchRange { max_bytes: 1, ..range }).await? {
            Some(FetchedBatches::Batches(gap)) if gap.last.is_none() => Ok(FetchedBatches::Batches(gap)),
            // Kafka responds alike for both causes, so the offsets can't be skipped.
            _ => {
                let message = Some(format!(
                    "the broker sends no records from offset {} on; its tiered storage is slow, or it has lost its \
                     last segments and needs a new record",
                    range.from
                ));
                Err(Refusal { subject: partition.name.to_string(), code: ErrorCode::OFFSET_NOT_AVAILABLE, message }
                    .into())
            }
        }
    }

    /// Makes one fetch, and another one if the batches are damaged: a broker of Ottla then begins their repair. Returns
    /// `None` if Apache Kafka sends no batch for a range that has offsets.
    async fn fetch_at(
        &mut self,
        isolation: Isolation,
        partition: &IdentifiedPartition,
        range: BatchRange,
    ) -> Result<Option<FetchedBatches>, RequestError> {
        match self.exchange(isolation, partition, range, false).await {
            Err(error) if error.code() == Some(ErrorCode::CORRUPT_MESSAGE) => {
                self.exchange(isolation, partition, range, true).await
            }
            fetched => fetched,
        }
    }

    async fn exchange(
        &mut self,
        isolation: Isolation,
        partition: &IdentifiedPartition,
        range: BatchRange,
        is_doubted: bool,
    ) -> Result<Option<FetchedBatches>, RequestError> {
        let Some(leader) = self.leader(partition).await? else { return Ok(Some(FetchedBatches::Deleted)) };
        let wanted = FetchPartition {
            partition: partition.name.partition.0,
            fetch_offset: range.from.0,
            last_fetched_epoch: range.last_epoch.0,
            partition_max_bytes: range.max_bytes,
            is_doubted,
            ..FetchPartition::default()
        };
        let topic =
            FetchTopic { topic: &partition.name.topic, topic_id: partition.topic_id, partitions: vec![wanted].into() };
        let request = FetchRequest {
            max_bytes: range.max_bytes,
            isolation_level: isolation.code(),
            topics: vec![topic].into(),
            is_copy: true,
            ..FetchRequest::default()
        };
        let frame = leader.connection.call(&request).await?;
        let skips_lost_segments = leader.skips_lost_segments;
        read_fetched(&frame, &partition.name, range, skips_lost_segments, &mut self.given_up)
    }

    /// Appends `batches` at their own offsets to a topic that is being restored, if the log ends at `log_end`. Returns
    /// the offset at which the log ends afterwards on all replicas in sync. With `flush` the leader also syncs the log
    /// to its disk. Retries temporary errors until the request timeout.
    ///
    /// # Errors
    /// The broker refused or did not respond. The log may have got the batches.
    pub async fn restore(
        &mut self,
        partition: &IdentifiedPartition,
        log_end: Offset,
        batches: &[u8],
        flush: bool,
    ) -> Result<Offset, RequestError> {
        let deadline = Instant::now() + self.admin.client.config().request_timeout;
        let request = RestoreBatchesRequest {
            topic_id: partition.topic_id,
            partition_index: partition.name.partition.0,
            log_end_offset: log_end.0,
            batches,
            flush,
            // The response must arrive before this client gives up.
            timeout_ms: self.admin.timeout_ms() / 3,
        };
        loop {
            match self.restore_once(partition, &request).await {
                Ok(end) => return Ok(end),
                Err(error) => self.pause_or_fail(partition, error, deadline).await?,
            }
        }
    }

    async fn restore_once(
        &mut self,
        partition: &IdentifiedPartition,
        request: &RestoreBatchesRequest<'_>,
    ) -> Result<Offset, RequestError> {
        // The error is temporary, because the broker that was asked may not know the new topic yet.
        let leader = self.leader(partition).await?.ok_or_else(|| no_such_partition(&partition.name))?;
        let frame = leader.connection.call_unlisted(request).await?;
        let response = frame.read::<RestoreBatchesResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || partition.name.to_string())?;
        Ok(Offset(response.log_end_offset))
    }

    /// Returns the connection to the leader of a partition; `None` if no topic has its name and its id.
    async fn leader(&mut self, partition: &IdentifiedPartition) -> Result<Option<&CopyConnection>, RequestError> {
        let (client, index) = (&self.admin.client, partition.name.partition);
        let topic = match client.topic_with(&partition.name.topic, &[index]).await {
            Ok(topic) if topic.id == partition.topic_id => topic,
            Err(error) if error.code() != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => return Err(error),
            _ => return Ok(None),
        };
        let leader = topic.leader(index).ok_or_else(|| topic.no_leader(index))?;
        if !self.connections.get(&leader).is_some_and(|leader| leader.connection.is_open()) {
            self.connections.insert(leader, CopyConnection::open(client, leader).await?);
        }
        Ok(self.connections.get(&leader))
    }

    /// Pauses before the retry after a temporary error. Returns `error` if it is final or `deadline` has passed.
    async fn pause_or_fail(
        &self,
        partition: &IdentifiedPartition,
        error: RequestError,
        deadline: Instant,
    ) -> Result<(), RequestError> {
        self.admin.client.forget_topic(&partition.name.topic);
        if !error.is_retriable() || Instant::now() >= deadline {
            return Err(error);
        }
        self.admin.client.back_off().await;
        Ok(())
    }
}

fn read_fetched(
    frame: &ResponseFrame,
    name: &TopicPartition,
    range: BatchRange,
    skips_lost_segments: bool,
    given_up: &mut Vec<Range<Offset>>,
) -> Result<Option<FetchedBatches>, RequestError> {
    let refusal = |code, message| RequestError::from(Refusal { subject: name.to_string(), code, message });
    let response = frame.read::<FetchResponse<'_>>()?;
    Refusal::check(response.error_code, || name.to_string())?;
    // A client that has used up its quota gets no partitions.
    let data = response.responses.iter().find_map(|topic| topic.partitions.iter().next());
    let data = data.ok_or_else(|| refusal(ErrorCode::THROTTLING_QUOTA_EXCEEDED, None))?;
    match data.error_code {
        ErrorCode::NONE if data.diverging_epoch.end_offset >= 0 => return Ok(Some(FetchedBatches::Diverged)),
        ErrorCode::NONE => {}
        ErrorCode::OFFSET_OUT_OF_RANGE => return Ok(Some(FetchedBatches::OutOfRange)),
        code @ ErrorCode::CORRUPT_MESSAGE => {
            let text = format!(
                "the broker can't read offset {}; `ottla cluster` reports a damaged segment or a lost object there or \
                 behind it, and the remedy. If only the oldest files were removed, `ottla topic delete-records` gives \
                 them up",
                range.from
            );
            return Err(refusal(code, Some(text)));
        }
        code => return Err(refusal(code, None)),
    }
    let bytes = data.records.and_then(|records| records.bytes()).unwrap_or_default();
    let batches = ReplicatedBatches::check(bytes)
        .map_err(|error| refusal(ErrorCode::CORRUPT_MESSAGE, Some(error.to_string())))?;
    // No batches may only mean that the rest of the range has none. A new leader may not serve the whole range yet.
    let is_withheld = !bytes.is_empty() || data.last_stable_offset < range.until.0 || data.preferred_read_replica >= 0;
    if batches.is_empty() && is_withheld {
        return Err(refusal(ErrorCode::OFFSET_NOT_AVAILABLE, None));
    }
    if batches.is_empty() && skips_lost_segments && range.from < range.until {
        return Ok(None);
    }
    let mut read = committed(frame, &data, &batches, range);
    read.skipped.take_if(|_| !skips_lost_segments);
    let in_range = batches.iter().take_while(|batch| batch.header().base_offset < range.until);
    *given_up = in_range.filter_map(|batch| record::given_up_offsets(&batch)).collect();
    Ok(Some(FetchedBatches::Batches(Box::new(read))))
}

fn committed(
    frame: &ResponseFrame,
    data: &PartitionData<'_>,
    batches: &ReplicatedBatches<'_>,
    range: BatchRange,
) -> CommittedBatches {
    let aborted = data.aborted_transactions.iter().flat_map(|aborted| aborted.iter());
    let mut aborted =
        AbortedTransactions::new(aborted.map(|one| (Offset(one.first_offset), ProducerId(one.producer_id))));
    let mut read = CommittedBatches {
        batches: Vec::new(),
        commit_markers: Vec::new(),
        records: 0,
        last: None,
        next: range.from,
        has_gap: false,
        skipped: None,
    };
    let mut scratch = Vec::new();
    for batch in batches.iter().take_while(|batch| batch.header().base_offset < range.until) {
        let header = *batch.header();
        read.has_gap |= header.base_offset > read.next || header.record_count <= header.last_offset_delta;
        if header.base_offset > read.next {
            read.skipped.get_or_insert(read.next..header.base_offset);
        }
        let is_kept = !aborted.skips(&batch, &mut scratch) && header.record_count > 0;
        if is_kept && !header.attributes.is_control() {
            read.batches.push(frame.share(batch.bytes()));
            read.records += u64::from(header.record_count.unsigned_abs());
        } else if is_kept && header.producer_id.0 >= 0 && !is_abort(&batch, &mut scratch) {
            read.commit_markers.push(frame.share(batch.bytes()));
        }
        (read.last, read.next) = (Some(header), header.next_offset());
    }
    if read.last.is_none() && read.next < range.until {
        read.skipped = Some(read.next..range.until);
        (read.next, read.has_gap) = (range.until, true);
    }
    read
}

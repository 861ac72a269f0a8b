//! The [`BatchReader`] fetches batches of one topic from any offsets, without decoding or copying them.

mod quota_pauses;

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use net::outgoing::ResponseFrame;
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerId, TopicId};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use wire::ErrorCode;
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};

use super::fetch::LAST_BY_NAME;
use super::truncation_detection::end_of_epoch;
use crate::aborted_transactions::AbortedTransactions;
use crate::boxed_future::BoxedFuture;
use crate::{Client, Isolation, OffsetSpec, Refusal, RequestError, Topic, TopicPartition};
use quota_pauses::QuotaPauses;

/// A reader for searches, which jump between offsets and skip most records. It has no position and never waits for new
/// records. It asks all leaders at the same time, and each partition has a result of its own, so a broker that is down
/// fails only the partitions that it leads. All methods are safe to cancel.
pub struct BatchReader {
    client: Client,
    config: BatchReaderConfig,
    topic: Arc<Topic>,
    pauses: QuotaPauses,
}

/// Settings of a [`BatchReader`].
#[derive(Clone, Copy, Debug)]
pub struct BatchReaderConfig {
    /// The isolation level, which decides where partitions end and whether aborted batches are visible.
    pub isolation: Isolation,
    /// The longest time to wait for a connection and a response.
    pub timeout: Duration,
    /// The time for which temporary errors, such as those during an election, are retried.
    pub retry_time: Duration,
}

/// The batches that are wanted from one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchRequest {
    /// The partition to read.
    pub partition: PartitionIndex,
    /// The first wanted offset. The first batch may begin before it.
    pub from: Offset,
    /// The largest number of bytes to fetch. One partition of each leader gets its first batch even if that is larger.
    pub max_bytes: i32,
}

/// Consecutive batches of one partition. The caller verifies their checksums.
#[derive(Clone, Debug, Default)]
pub struct PartitionBatches {
    /// The bytes that the broker sent.
    pub bytes: Bytes,
    /// The whole batches in `bytes`, in order.
    pub batches: Vec<BatchSpan>,
    /// The log start offset. Records below it are deleted, also those that are still in the first batch.
    pub start: Offset,
    /// The offset after the last batch. Without batches: the end of the offsets that are known to have no records.
    pub next: Offset,
    /// `true` if the response had no room for the first batch. A request with more bytes gets it.
    pub needs_more_bytes: bool,
}

/// The place of one batch among [`PartitionBatches`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchSpan {
    /// The range of the batch in [`PartitionBatches::bytes`].
    pub bytes: Range<usize>,
    /// The offsets that the batch covers, also those whose records a compaction has removed.
    pub offsets: Range<Offset>,
    /// `false` for a transaction marker, and for a batch of an aborted transaction under
    /// [`Isolation::ReadCommitted`].
    pub is_visible: bool,
}

/// The leader of some partitions, with all that a request to it needs.
struct PartitionLeader {
    client: Client,
    id: BrokerId,
    topic: Arc<Topic>,
    config: BatchReaderConfig,
    pauses: QuotaPauses,
}

/// The results of one request to a leader, by partition.
type LeaderResults<T> = Result<HashMap<PartitionIndex, Result<T, Refusal>>, RequestError>;
/// A function that sends one request with a question `Q` for each partition.
type LeaderCall<Q, T> = fn(PartitionLeader, Vec<(PartitionIndex, Q)>) -> BoxedFuture<'static, LeaderResults<T>>;

impl Client {
    /// Creates a reader for the topic that has the name `topic` now. The reader never reads a later topic of that name.
    ///
    /// # Errors
    /// The topic does not exist, or no broker responded.
    pub async fn batch_reader(&self, topic: &str, config: BatchReaderConfig) -> Result<BatchReader, RequestError> {
        let topic = describe(self, topic, config.timeout).await?;
        Ok(BatchReader { client: self.clone(), config, topic, pauses: QuotaPauses::default() })
    }
}

impl BatchReader {
    /// Returns the metadata of the topic that the reader has requested last.
    pub fn topic(&self) -> &Topic {
        &self.topic
    }

    /// Requests the metadata of the topic again, which may have more partitions or other leaders.
    ///
    /// # Errors
    /// No broker responded, or the topic was deleted (UNKNOWN_TOPIC_OR_PARTITION).
    pub async fn refresh(&mut self) -> Result<(), RequestError> {
        let topic = describe(&self.client, &self.topic.name, self.config.timeout).await?;
        if topic.id != self.topic.id {
            let (subject, message) = (format!("topic `{}`", topic.name), Some("it was deleted".to_owned()));
            return Err(Refusal { subject, code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message }.into());
        }
        self.topic = topic;
        Ok(())
    }

    /// Looks up an offset in each of `partitions`, which must differ, and returns the results in their order. A result
    /// is `None` if no record matches the timestamp.
    pub fn offsets<'a>(
        &'a mut self,
        partitions: &'a [PartitionIndex],
        spec: OffsetSpec,
    ) -> BoxedFuture<'a, Vec<Result<Option<Offset>, Refusal>>> {
        let questions = partitions.iter().map(|&partition| (partition, spec)).collect();
        Box::pin(self.ask(questions, list_offsets))
    }

    /// Looks up the high watermark of each of `partitions`, which must differ, whatever the isolation level is. Returns
    /// the results in their order.
    pub fn high_watermarks<'a>(
        &'a mut self,
        partitions: &'a [PartitionIndex],
    ) -> BoxedFuture<'a, Vec<Result<Option<Offset>, Refusal>>> {
        self.uncommitted_offsets(partitions, OffsetSpec::Latest)
    }

    /// Looks up offsets like [`BatchReader::offsets`], but also in and behind open transactions.
    pub fn uncommitted_offsets<'a>(
        &'a mut self,
        partitions: &'a [PartitionIndex],
        spec: OffsetSpec,
    ) -> BoxedFuture<'a, Vec<Result<Option<Offset>, Refusal>>> {
        let questions = partitions.iter().map(|&partition| (partition, spec)).collect();
        Box::pin(self.ask(questions, list_uncommitted_offsets))
    }

    /// Looks up the offset at which the records of `epoch` and of earlier leader epochs end in `partition` (KIP-320).
    /// The result is -1 if the leader doesn't know that epoch.
    pub fn end_of_epoch(
        &mut self,
        partition: PartitionIndex,
        epoch: LeaderEpoch,
    ) -> BoxedFuture<'_, Result<Offset, Refusal>> {
        Box::pin(async move { self.ask(vec![(partition, epoch)], ends_of_epochs).await.swap_remove(0) })
    }

    /// Fetches batches of different partitions, and returns the results in the order of `wanted`. The result for an
    /// offset below the log start offset has no batches, and continues at the log start offset.
    pub fn fetch<'a>(
        &'a mut self,
        wanted: &'a [BatchRequest],
    ) -> BoxedFuture<'a, Vec<Result<PartitionBatches, Refusal>>> {
        Box::pin(async move {
            let questions = wanted.iter().map(|one| (one.partition, *one)).collect();
            let mut fetched = self.ask(questions, |leader, wanted| fetch(leader, wanted, false)).await;
            let mut outside: Vec<_> = wanted.iter().zip(&mut fetched).collect();
            outside.retain(|(_, result)| matches!(result, Err(Refusal { code: ErrorCode::OFFSET_OUT_OF_RANGE, .. })));
            let partitions: Vec<_> = outside.iter().map(|(request, _)| request.partition).collect();
            let starts = self.offsets(&partitions, OffsetSpec::Earliest).await;
            for ((request, result), start) in outside.into_iter().zip(starts) {
                if let Some(start) = start.ok().flatten().filter(|&start| start > request.from) {
                    *result = Ok(PartitionBatches { start, next: start, ..PartitionBatches::default() });
                }
            }
            fetched
        })
    }

    /// Tells the leader that it has sent damaged batches for `request`.
    /// A broker of Ottla then verifies the batches, and starts a repair.
    pub fn report_damage(&mut self, request: BatchRequest) -> BoxedFuture<'_, ()> {
        let doubt = |leader, wanted| fetch(leader, wanted, true);
        Box::pin(async move { drop(self.ask(vec![(request.partition, request)], doubt).await) })
    }

    /// Sends each question to the leader of its partition, and repeats those with temporary errors.
    async fn ask<Q: Copy + Send + 'static, T: Send + 'static>(
        &mut self,
        questions: Vec<(PartitionIndex, Q)>,
        call: LeaderCall<Q, T>,
    ) -> Vec<Result<T, Refusal>> {
        let deadline = Instant::now() + self.config.retry_time;
        let (mut results, mut open) = (HashMap::new(), questions.clone());
        loop {
            let mut by_leader: BTreeMap<BrokerId, Vec<_>> = BTreeMap::new();
            for &(partition, question) in &open {
                match self.topic.leader(partition) {
                    Some(leader) => by_leader.entry(leader).or_default().push((partition, question)),
                    None => drop(results.insert(partition, Err(self.topic.no_leader(partition)))),
                }
            }
            let mut calls = JoinSet::new();
            for (id, asked) in by_leader {
                let (client, topic) = (self.client.clone(), Arc::clone(&self.topic));
                let partitions: Vec<_> = asked.iter().map(|(partition, _)| *partition).collect();
                let leader = PartitionLeader { client, id, topic, config: self.config, pauses: self.pauses.clone() };
                let response = timeout(self.config.timeout, async move {
                    leader.pauses.check(id, leader.config.timeout)?;
                    call(leader, asked).await
                });
                calls.spawn(async move { (id, partitions, response.await) });
            }
            for (id, partitions, response) in calls.join_all().await {
                let response = response.inspect_err(|_| self.client.note_held_up());
                let mut response = response.unwrap_or_else(|_| Err(timed_out(format!("broker {id}"))));
                for partition in partitions {
                    let result = response.as_mut().ok().and_then(|results| results.remove(&partition));
                    let missing = || Err(unanswered(&self.topic, partition, response.as_ref().err()));
                    results.insert(partition, result.unwrap_or_else(missing));
                }
            }
            open.retain(|(partition, _)| results[partition].as_ref().is_err_and(is_temporary));
            if open.is_empty() || !self.prepare_retry(deadline).await {
                let result = |(partition, _): &(_, Q)| results.remove(partition).expect("the partitions differ");
                return questions.iter().map(result).collect();
            }
        }
    }

    /// Pauses and looks for new leaders. Returns `false` if `deadline` has passed or the topic is gone.
    async fn prepare_retry(&mut self, deadline: Instant) -> bool {
        if Instant::now() >= deadline {
            return false;
        }
        self.client.back_off().await;
        !self.refresh().await.is_err_and(|error| error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))
    }
}

fn describe<'a>(
    client: &'a Client,
    name: &'a str,
    limit: Duration,
) -> BoxedFuture<'a, Result<Arc<Topic>, RequestError>> {
    Box::pin(async move {
        let described = timeout(limit, client.refresh_topic(name, false)).await;
        described.unwrap_or_else(|_| Err(timed_out("the cluster".to_owned())))
    })
}

fn timed_out(subject: String) -> RequestError {
    Refusal { subject, code: ErrorCode::REQUEST_TIMED_OUT, message: Some("it did not respond in time".to_owned()) }
        .into()
}

/// Returns whether a retry may overcome `refusal`. Kafka counts damage as temporary, but a log keeps it for long.
fn is_temporary(refusal: &Refusal) -> bool {
    match refusal.code {
        ErrorCode::CORRUPT_MESSAGE => false,
        // Only a pause that outlasts the timeout has a message.
        ErrorCode::THROTTLING_QUOTA_EXCEEDED => refusal.message.is_none(),
        code => code.is_retriable(),
    }
}

fn refusal(topic: &Topic, partition: PartitionIndex, code: ErrorCode, message: Option<String>) -> Refusal {
    Refusal { subject: TopicPartition { topic: topic.name.clone(), partition }.to_string(), code, message }
}

/// Returns the refusal for a partition whose request failed with `error`, or that is missing from a response.
fn unanswered(topic: &Topic, partition: PartitionIndex, error: Option<&RequestError>) -> Refusal {
    let (code, message) = match error {
        Some(RequestError::Refused(Refusal { subject, code, message })) => {
            (*code, Some(format!("{subject}: {}", message.as_deref().unwrap_or(code.message()))))
        }
        Some(error) => (ErrorCode::NETWORK_EXCEPTION, Some(error.to_string())),
        // A client that has used up its quota gets no partitions.
        None => (ErrorCode::THROTTLING_QUOTA_EXCEEDED, None),
    };
    refusal(topic, partition, code, message)
}

fn list_offsets(
    leader: PartitionLeader,
    wanted: Vec<(PartitionIndex, OffsetSpec)>,
) -> BoxedFuture<'static, LeaderResults<Option<Offset>>> {
    Box::pin(async move {
        let named = |(partition, spec)| (TopicPartition { topic: leader.topic.name.clone(), partition }, spec);
        let wanted: Vec<_> = wanted.into_iter().map(named).collect();
        let found =
            leader.client.admin().ask_leader(leader.id, &Vec::from_iter(&wanted), leader.config.isolation).await?;
        Ok(found.into_iter().map(|(named, found)| (named.partition, found.map(|found| found.offset))).collect())
    })
}

fn list_uncommitted_offsets(
    mut leader: PartitionLeader,
    wanted: Vec<(PartitionIndex, OffsetSpec)>,
) -> BoxedFuture<'static, LeaderResults<Option<Offset>>> {
    leader.config.isolation = Isolation::ReadUncommitted;
    list_offsets(leader, wanted)
}

fn ends_of_epochs(
    leader: PartitionLeader,
    wanted: Vec<(PartitionIndex, LeaderEpoch)>,
) -> BoxedFuture<'static, LeaderResults<Offset>> {
    Box::pin(async move {
        let mut results = HashMap::new();
        for (partition, epoch) in wanted {
            let named = TopicPartition { topic: leader.topic.name.clone(), partition };
            let present = leader.topic.partition(partition).map_or(LeaderEpoch::NONE, |found| found.leader_epoch);
            let end = end_of_epoch(&leader.client, &named, (leader.id, present), epoch).await?;
            results.extend(end.map(|end| (partition, Ok(end))));
        }
        Ok(results)
    })
}

fn fetch(
    leader: PartitionLeader,
    wanted: Vec<(PartitionIndex, BatchRequest)>,
    is_doubted: bool,
) -> BoxedFuture<'static, LeaderResults<PartitionBatches>> {
    Box::pin(async move {
        let topic = &leader.topic;
        let partition = |(index, request): &(PartitionIndex, BatchRequest)| FetchPartition {
            partition: index.0,
            // With the epoch, a broker that no longer leads the partition refuses, instead of serving an outdated log.
            current_leader_epoch: topic.partition(*index).map_or(-1, |partition| partition.leader_epoch.0),
            fetch_offset: request.from.0,
            partition_max_bytes: request.max_bytes,
            is_doubted,
            ..FetchPartition::default()
        };
        let partitions = wanted.iter().map(partition).collect();
        let request = FetchRequest {
            isolation_level: leader.config.isolation.code(),
            topics: vec![FetchTopic { topic: &topic.name, topic_id: topic.id, partitions }].into(),
            ..FetchRequest::default()
        };
        let ceiling = if topic.id == TopicId::ZERO { LAST_BY_NAME } else { i16::MAX };
        let connection = leader.client.broker_connection(leader.id).await?;
        let frame = connection.call_up_to(ceiling, &request, Duration::ZERO).await?;
        read_response(&leader, &wanted.iter().copied().collect(), &frame)
    })
}

fn read_response(
    leader: &PartitionLeader,
    wanted: &HashMap<PartitionIndex, BatchRequest>,
    frame: &ResponseFrame,
) -> LeaderResults<PartitionBatches> {
    let response = frame.read::<FetchResponse<'_>>()?;
    Refusal::check(response.error_code, || format!("broker {}", leader.id))?;
    let all: Vec<PartitionData<'_>> = response.responses.iter().flat_map(|topic| topic.partitions.to_vec()).collect();
    leader.pauses.note(leader.id, response.throttle_time_ms);
    if response.throttle_time_ms > 0 {
        leader.client.note_held_up();
    }
    if all.is_empty() {
        leader.pauses.check(leader.id, leader.config.timeout)?;
    }
    let first_with_bytes = all.iter().position(|data| !records_of(data).is_empty());
    let mut results = HashMap::new();
    for (position, data) in all.iter().enumerate() {
        let Some(request) = wanted.get(&PartitionIndex(data.partition_index)) else { continue };
        let refused = |code, message| Err(refusal(&leader.topic, request.partition, code, message));
        let mut read = whole_batches(frame, data, request.from);
        let result = match data.error_code {
            ErrorCode::NONE if data.preferred_read_replica >= 0 => refused(ErrorCode::OFFSET_NOT_AVAILABLE, None),
            ErrorCode::NONE if !read.batches.is_empty() => Ok(read),
            // The first partition with records gets a whole batch, whatever its size (KIP-74).
            ErrorCode::NONE if first_with_bytes == Some(position) => {
                refused(ErrorCode::CORRUPT_MESSAGE, Some(format!("offset {} is in no valid batch", request.from)))
            }
            ErrorCode::NONE if first_with_bytes.is_some() => Ok(PartitionBatches { needs_more_bytes: true, ..read }),
            ErrorCode::NONE => {
                let is_committed = leader.config.isolation == Isolation::ReadCommitted;
                let end = if is_committed { data.last_stable_offset } else { data.high_watermark };
                read.next = read.next.max(Offset(end));
                Ok(read)
            }
            code => refused(code, None),
        };
        results.insert(request.partition, result);
    }
    Ok(results)
}

fn records_of<'a>(data: &PartitionData<'a>) -> &'a [u8] {
    data.records.and_then(|records| records.bytes()).unwrap_or_default()
}

/// Finds the batches of `data`, a part of `frame`, up to the first one that is cut or has an invalid header.
pub(crate) fn whole_batches(frame: &ResponseFrame, data: &PartitionData<'_>, from: Offset) -> PartitionBatches {
    let bytes = frame.share(records_of(data));
    let aborted = data.aborted_transactions.iter().flat_map(|aborted| aborted.iter());
    let mut aborted =
        AbortedTransactions::new(aborted.map(|one| (Offset(one.first_offset), ProducerId(one.producer_id))));
    let (mut batches, mut position, mut next, mut scratch) = (Vec::new(), 0, from, Vec::new());
    for batch in record::batches(&bytes).map_while(Result::ok) {
        let (header, end) = (batch.header(), position + batch.bytes().len());
        let is_hidden = aborted.skips(&batch, &mut scratch) || header.attributes.is_control();
        // Damage may have changed the flags, so the caller must see a batch with a wrong checksum.
        let is_visible = !is_hidden || !batch.crc_ok();
        batches.push(BatchSpan { bytes: position..end, offsets: header.base_offset..header.next_offset(), is_visible });
        (position, next) = (end, next.max(header.next_offset()));
    }
    PartitionBatches { bytes, batches, start: Offset(data.log_start_offset), next, needs_more_bytes: false }
}

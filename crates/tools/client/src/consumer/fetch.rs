//! Fetch requests of a consumer: at most one per leader at a time, for all partitions that it leads and that are read.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use net::outgoing::ResponseFrame;
use record::{BrokerId, LeaderEpoch, Offset, ProducerId, TopicId};
use tokio::time::Instant;
use wire::ErrorCode;
use wire::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, ForgottenTopic, PartitionData};

use super::background_task_result::{ConsumerTaskResult, FetchResult, LeaderChange};
use super::fetch_session::{FetchSessionRequest, ForgottenPartition, PartitionFetchParams};
use super::partition_reader::PartitionReader;
use super::{Consumer, ConsumerConfig, PollError};
use crate::aborted_transactions::AbortedTransactions;
use crate::{CallError, Client, Refusal, RequestError};

/// The last version of Fetch that names topics. Later versions use topic ids.
pub(crate) const LAST_BY_NAME: i16 = 12;

/// The requests that a consumer must send next.
#[derive(Default)]
struct FetchPlan {
    /// The partitions to fetch, by leader. Leaders with a request under way are left out.
    by_leader: BTreeMap<BrokerId, Vec<PartitionFetchParams>>,
    /// The partitions whose leader epoch has changed. Their new leader may have other records than those that were
    /// read.
    changed: Vec<LeaderChange>,
    /// The topics whose metadata must be requested, because it is missing or a partition has no known leader.
    unknown: Vec<Arc<str>>,
}

/// A partition for which a Fetch response has an error instead of records.
struct PartitionFetchError {
    token: u64,
    subject: String,
    code: ErrorCode,
}

impl Consumer {
    /// Sends a Fetch request to each leader that has none under way, and the requests for metadata and offsets that are
    /// needed to continue.
    pub(super) fn ask(&mut self, now: Instant) -> Result<(), PollError> {
        self.refresh_topics(now);
        self.begin(now)?;
        let waiting: usize = self.partitions.iter().map(PartitionReader::arrived_len).sum();
        if waiting > self.config.prefetch_bytes {
            return Ok(());
        }
        let FetchPlan { by_leader, changed, unknown } = self.wanted_by_leader(now);
        for (leader, wanted) in by_leader {
            let plan = self.sessions.entry(leader).or_default().plan(&wanted);
            self.fetching_from.push(leader);
            self.tasks.spawn(ask(self.client.clone(), self.config.clone(), leader, wanted, plan));
        }
        unknown.iter().for_each(|topic| self.look_up_topic(topic));
        changed.into_iter().for_each(|changed| self.validate(changed));
        Ok(())
    }

    /// Returns the requests that must be sent now. Each round starts with another partition, so that none is left out
    /// when the first ones fill the response.
    fn wanted_by_leader(&mut self, now: Instant) -> FetchPlan {
        let mut found = FetchPlan::default();
        let count = self.partitions.len();
        self.first = (self.first + 1) % count.max(1);
        for index in (self.first..count).chain(0..self.first) {
            let reader = &mut self.partitions[index];
            if !reader.may_be_asked(now) {
                continue;
            }
            let topic = self.client.known_topic(&reader.topic);
            let led = topic.as_ref().and_then(|topic| reader.led_in(topic));
            let (Some(topic), Some(partition)) = (&topic, led) else {
                found.unknown.push(Arc::clone(&reader.topic));
                continue;
            };
            let (token, leader, epoch) = (reader.token, partition.leader, partition.leader_epoch);
            // A new leader may lack records that were read, so it is checked before the next fetch (KIP-320).
            if epoch != reader.leader_epoch && reader.epoch_to_validate() != LeaderEpoch::NONE {
                found.changed.push(LeaderChange { token, leader, epoch });
            } else if !self.fetching_from.contains(&leader) {
                reader.topic_id = topic.id;
                found.by_leader.entry(leader).or_default().push(PartitionFetchParams {
                    token,
                    topic: Arc::clone(&reader.topic),
                    topic_id: topic.id,
                    partition: reader.partition,
                    offset: reader.fetch_offset(),
                    leader_epoch: epoch,
                    max_bytes: self.config.max_partition_bytes,
                    is_doubted: reader.doubted_at == Some(reader.fetch_offset()),
                });
            }
            if reader.epoch_to_validate() == LeaderEpoch::NONE {
                reader.leader_epoch = epoch;
            }
        }
        found
    }

    pub(super) fn take_fetched(&mut self, fetched: FetchResult) -> Result<(), PollError> {
        let FetchResult { leader, wanted, frame } = fetched;
        self.fetching_from.retain(|&asked| asked != leader);
        let tokens = || wanted.iter().map(|wanted| wanted.token).collect::<Vec<_>>();
        let frame = match frame {
            Ok(frame) => frame,
            Err(error) => {
                self.sessions.entry(leader).or_default().failed();
                return self.retry_later(&tokens(), error.into());
            }
        };
        match self.read_response(leader, &wanted, &frame) {
            Ok(refused) => self.handle(&wanted, refused),
            Err(error) => self.retry_later(&tokens(), error),
        }
    }

    /// Hands the batches in a Fetch response to the readers of their partitions. Returns the partitions that have an
    /// error instead.
    fn read_response(
        &mut self,
        leader: BrokerId,
        wanted: &[PartitionFetchParams],
        frame: &ResponseFrame,
    ) -> Result<Vec<PartitionFetchError>, RequestError> {
        let session = self.sessions.entry(leader).or_default();
        let response = frame.read::<FetchResponse<'_>>().inspect_err(|_| session.failed())?;
        if let Err(refusal) = Refusal::check(response.error_code, || "the fetch".to_owned()) {
            return if session.refused(refusal.code) { Ok(Vec::new()) } else { Err(refusal.into()) };
        }
        session.answered(response.session_id);
        // The response has either names or ids of topics, depending on its version.
        let by_name = wanted.iter().map(|wanted| ((&*wanted.topic, TopicId::ZERO, wanted.partition.0), wanted));
        let by_id = wanted.iter().map(|wanted| (("", wanted.topic_id, wanted.partition.0), wanted));
        let wanted: HashMap<(&str, TopicId, i32), &PartitionFetchParams> = by_name.chain(by_id).collect();
        let mut refused = Vec::new();
        for topic in &response.responses {
            for data in &topic.partitions {
                let Some(&wanted) = wanted.get(&(topic.topic, topic.topic_id, data.partition_index)) else { continue };
                if data.error_code.is_none() {
                    self.take_records(wanted, &data, frame);
                } else {
                    refused.push(PartitionFetchError {
                        token: wanted.token,
                        subject: format!("partition {} of topic `{}`", wanted.partition, wanted.topic),
                        code: data.error_code,
                    });
                }
            }
        }
        Ok(refused)
    }

    fn take_records(&mut self, wanted: &PartitionFetchParams, data: &PartitionData<'_>, frame: &ResponseFrame) {
        let is_it = |reader: &&mut PartitionReader| reader.token == wanted.token && reader.awaits(wanted.leader_epoch);
        // Without such a reader, the partition was moved or removed meanwhile, and the records are stale.
        let Some(reader) = self.partitions.iter_mut().find(is_it) else { return };
        (reader.high_watermark, reader.accepted_epoch) = (Offset(data.high_watermark), wanted.leader_epoch);
        let bytes = data.records.and_then(|records| records.bytes()).unwrap_or_default();
        let aborted = data.aborted_transactions.iter().flat_map(|aborted| aborted.iter());
        let aborted =
            AbortedTransactions::new(aborted.map(|one| (Offset(one.first_offset), ProducerId(one.producer_id))));
        let had_some = reader.has_arrived();
        reader.take(frame.share(bytes), aborted);
        if !had_some && reader.has_arrived() {
            self.arrived.push_back(wanted.token);
        }
    }

    /// Handles the errors of partitions in a Fetch response, and ends the retries of partitions without an error.
    /// Returns the first error that the caller must see.
    fn handle(&mut self, wanted: &[PartitionFetchParams], refused: Vec<PartitionFetchError>) -> Result<(), PollError> {
        for reader in self.partitions.iter_mut().filter(|reader| reader.retries.not_before().is_some()) {
            let is_it = wanted.iter().any(|wanted| wanted.token == reader.token);
            if is_it && refused.iter().all(|refused| refused.token != reader.token) {
                reader.retries.succeed();
            }
        }
        let mut first_error = Ok(());
        for PartitionFetchError { token, subject, code } in refused {
            let handled = match code {
                // Records that arrived before the error are read first.
                ErrorCode::OFFSET_OUT_OF_RANGE if self.has_unread(token) => Ok(()),
                ErrorCode::OFFSET_OUT_OF_RANGE => self.leave_missing_offset(token, subject),
                code => self.retry_later(&[token], Refusal { subject, code, message: None }.into()),
            };
            first_error = first_error.and(handled);
        }
        first_error
    }

    /// Handles a leader that lacks a reader's offset. One with an earlier epoch than the offset's commit was replaced
    /// and doesn't know it yet, so the reader looks for the new one. It resets its position only if none appears,
    /// because the commit may be from another cluster.
    fn leave_missing_offset(&mut self, token: u64, subject: String) -> Result<(), PollError> {
        let is_replaced =
            |reader: &PartitionReader| reader.token == token && reader.leader_epoch < reader.position_epoch();
        let not_leader = Refusal { subject, code: ErrorCode::NOT_LEADER_OR_FOLLOWER, message: None };
        if self.partitions.iter().any(is_replaced) && self.retry_later(&[token], not_leader.into()).is_ok() {
            return Ok(());
        }
        self.reset(token)
    }

    fn has_unread(&self, token: u64) -> bool {
        let is_it = |reader: &&PartitionReader| reader.token == token && reader.has_arrived();
        self.partitions.iter().any(|reader| is_it(&reader)) || self.decoded_of == token && !self.decoded.is_empty()
    }
}

/// Sends one Fetch request and returns its response or its error as the result of a background task.
async fn ask(
    client: Client,
    config: ConsumerConfig,
    leader: BrokerId,
    wanted: Vec<PartitionFetchParams>,
    plan: FetchSessionRequest,
) -> ConsumerTaskResult {
    let frame = exchange(&client, &config, leader, &wanted, &plan).await;
    ConsumerTaskResult::Fetched(FetchResult { leader, wanted, frame })
}

async fn exchange(
    client: &Client,
    config: &ConsumerConfig,
    leader: BrokerId,
    wanted: &[PartitionFetchParams],
    plan: &FetchSessionRequest,
) -> Result<ResponseFrame, CallError> {
    let request = fetch_request(config, plan);
    let by_name = wanted.iter().any(|wanted| wanted.topic_id == TopicId::ZERO);
    let ceiling = if by_name { LAST_BY_NAME } else { i16::MAX };
    client.fetch_connection(leader).await?.call_up_to(ceiling, &request, config.max_wait).await
}

pub(super) fn fetch_request<'a>(config: &ConsumerConfig, plan: &'a FetchSessionRequest) -> FetchRequest<'a> {
    let FetchSessionRequest { id, epoch, named, forgotten } = plan;
    let same_topic = |a: &ForgottenPartition, b: &ForgottenPartition| (&a.topic, a.topic_id) == (&b.topic, b.topic_id);
    FetchRequest {
        max_wait_ms: i32::try_from(config.max_wait.as_millis()).unwrap_or(i32::MAX),
        min_bytes: config.min_bytes,
        max_bytes: config.max_bytes,
        isolation_level: config.isolation.code(),
        session_id: *id,
        session_epoch: *epoch,
        topics: named.chunk_by(|a, b| a.topic == b.topic).map(fetch_topic).collect(),
        forgotten_topics_data: forgotten.chunk_by(same_topic).map(forgotten_topic).collect(),
        ..FetchRequest::default()
    }
}

fn fetch_topic(wanted: &[PartitionFetchParams]) -> FetchTopic<'_> {
    let partition = |wanted: &PartitionFetchParams| FetchPartition {
        partition: wanted.partition.0,
        current_leader_epoch: wanted.leader_epoch.0,
        fetch_offset: wanted.offset.0,
        partition_max_bytes: wanted.max_bytes,
        is_doubted: wanted.is_doubted,
        ..FetchPartition::default()
    };
    FetchTopic {
        topic: &wanted[0].topic,
        topic_id: wanted[0].topic_id,
        partitions: wanted.iter().map(partition).collect(),
    }
}

fn forgotten_topic(forgotten: &[ForgottenPartition]) -> ForgottenTopic<'_> {
    let partition = |forgotten: &ForgottenPartition| forgotten.partition.0;
    ForgottenTopic {
        topic: &forgotten[0].topic,
        topic_id: forgotten[0].topic_id,
        partitions: forgotten.iter().map(partition).collect(),
    }
}

//! [`LogFetcher`] fetches whole batches of many partitions from one leader, for a caller that copies logs.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use net::outgoing::{Connection, ResponseFrame};
use record::{Batch, BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerId, TopicId};
use wire::ErrorCode;
use wire::messages::fetch::{FetchRequest, FetchResponse, PartitionData};

use super::config::ConsumerConfig;
use super::fetch::{LAST_BY_NAME, fetch_request};
use super::fetch_session::{FetchSession, PartitionFetchParams};
use crate::aborted_transactions::AbortedTransactions;
use crate::copy_connection::CopyConnection;
use crate::{Client, Refusal, RequestError};

/// A fetch session on a connection of its own. It never connects again, so all its responses come from one process.
pub struct LogFetcher {
    connection: Connection,
    skips_lost_segments: bool,
    session: FetchSession,
}

/// The offset from which one partition is fetched.
#[derive(Clone, Debug)]
pub struct LogFetch {
    /// The name of the topic.
    pub topic: Arc<str>,
    /// The id of the topic, which must not be zero.
    pub topic_id: TopicId,
    /// The index of the partition.
    pub partition: PartitionIndex,
    /// The offset of the first record.
    pub offset: Offset,
    /// The leader epoch in which the partition must be.
    pub leader_epoch: LeaderEpoch,
    /// The size of the records that the response may have for this partition, in bytes.
    pub max_bytes: i32,
}

/// The result of [`LogFetcher::fetch`].
#[derive(Debug, Default)]
pub struct FetchedLogs {
    /// The result for each partition, in the order of the request; `None` if nothing has changed since the last one.
    /// The list is empty if the broker has read no partition, because of a quota or a lost session.
    pub logs: Vec<Option<Result<FetchedLog, ErrorCode>>>,
    /// The time for which a quota forbids further requests.
    pub throttle: Duration,
}

/// The response for one partition.
#[derive(Debug)]
pub struct FetchedLog {
    /// The high watermark of the partition.
    pub high_watermark: Offset,
    /// The last stable offset of the partition.
    pub last_stable: Offset,
    /// The batches, unchecked. The last one may be incomplete.
    pub batches: Bytes,
    aborted: AbortedTransactions,
}

impl FetchedLog {
    /// Returns whether `batch` has records of an aborted transaction. Must be called for each batch in order.
    pub fn is_aborted(&mut self, batch: &Batch<'_>) -> bool {
        self.aborted.skips(batch, &mut Vec::new())
    }

    fn read(frame: &ResponseFrame, data: &PartitionData<'_>) -> Result<FetchedLog, ErrorCode> {
        if !data.error_code.is_none() {
            return Err(data.error_code);
        }
        let aborted = data.aborted_transactions.iter().flat_map(|aborted| aborted.iter());
        Ok(FetchedLog {
            high_watermark: Offset(data.high_watermark),
            last_stable: Offset(data.last_stable_offset),
            batches: frame.share(data.records.and_then(|records| records.bytes()).unwrap_or_default()),
            aborted: AbortedTransactions::new(
                aborted.map(|one| (Offset(one.first_offset), ProducerId(one.producer_id))),
            ),
        })
    }
}

impl Client {
    /// Connects to the broker `leader` for fetches of whole batches.
    ///
    /// # Errors
    /// The broker is unknown or can't be reached.
    pub async fn log_fetcher(&self, leader: BrokerId) -> Result<LogFetcher, RequestError> {
        let CopyConnection { connection, skips_lost_segments } = CopyConnection::open(self, leader).await?;
        Ok(LogFetcher { connection, skips_lost_segments, session: FetchSession::default() })
    }
}

impl LogFetcher {
    /// Returns whether the broker refuses a fetch from a topic that has another id by now, as Kafka does from 3.1 on.
    pub fn checks_topic_ids(&self) -> bool {
        self.connection.version_of::<FetchRequest<'_>>(i16::MAX).is_ok_and(|version| version > LAST_BY_NAME)
    }

    /// Returns whether the broker would skip a lost segment silently, as Apache Kafka does. Ottla responds with
    /// CORRUPT_MESSAGE.
    pub fn skips_lost_segments(&self) -> bool {
        self.skips_lost_segments
    }

    /// Returns a function whose result grows whenever bytes arrive, also during a fetch.
    pub fn read_count(&self) -> impl Fn() -> u64 + use<> {
        self.connection.read_count()
    }

    /// Makes the next fetch begin a new session, so that its response has all partitions.
    pub fn end_session(&mut self) {
        self.session.failed();
    }

    /// Sends one Fetch request, with the total size, the wait and the isolation of `config`.
    ///
    /// # Errors
    /// The broker refused the whole request or did not respond. The fetcher is then of no further use.
    pub async fn fetch(&mut self, wanted: &[LogFetch], config: &ConsumerConfig) -> Result<FetchedLogs, RequestError> {
        let params = |LogFetch { topic, topic_id, partition, offset, leader_epoch, max_bytes }| PartitionFetchParams {
            token: 0,
            // The caller leaves a partition out after a failure, whose cause may be damage.
            is_doubted: !self.session.has_read(&topic, partition),
            topic,
            topic_id,
            partition,
            offset,
            leader_epoch,
            max_bytes,
        };
        let params = Vec::from_iter(wanted.iter().cloned().map(params));
        let plan = self.session.plan(&params);
        let request = FetchRequest { is_copy: true, ..fetch_request(config, &plan) };
        let frame = self.connection.call_up_to(i16::MAX, &request, config.max_wait).await?;
        let response = frame.read::<FetchResponse<'_>>()?;
        if let Err(refusal) = Refusal::check(response.error_code, || "the fetch".to_owned()) {
            return if self.session.refused(refusal.code) { Ok(FetchedLogs::default()) } else { Err(refusal.into()) };
        }
        self.session.answered(response.session_id);
        let throttle = Duration::from_millis(response.throttle_time_ms.try_into().unwrap_or(0));
        if response.responses.is_empty() && (!throttle.is_zero() || plan.epoch == 0) {
            return Ok(FetchedLogs { logs: Vec::new(), throttle });
        }
        let mut found = HashMap::new();
        for topic in &response.responses {
            for data in &topic.partitions {
                found.insert((topic.topic, topic.topic_id, data.partition_index), FetchedLog::read(&frame, &data));
            }
        }
        let by_id = self.checks_topic_ids();
        let logs = wanted.iter().map(|LogFetch { topic, topic_id, partition, .. }| {
            found.remove(&if by_id { ("", *topic_id, partition.0) } else { (&**topic, TopicId::ZERO, partition.0) })
        });
        Ok(FetchedLogs { logs: logs.collect(), throttle })
    }
}

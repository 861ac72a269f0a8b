//! Looks up offsets of partitions by time or at an end, and repeats the lookups while leaders change.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use record::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp};
use tokio::time::Instant;
use wire::ErrorCode;
use wire::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};

use super::Admin;
use crate::boxed_future::BoxedFuture;
use crate::topic_partition::{no_leader, no_such_partition};
use crate::{CallError, Isolation, Outcomes, Refusal, RequestError, TopicPartition};

/// The time after which a lookup of offsets checks whether it waits for an unfinished restore. An election is usually
/// over by then, and all brokers know of a restore that has just finished.
const RESTORE_CHECK_AFTER: Duration = Duration::from_secs(1);
/// The message of a lookup's refusal that no retry overcomes.
const UNFINISHED_RESTORE_REASON: &str =
    "the restore of the topic is unfinished; wait for `ottla restore`, or run it again to continue";

/// The kind of offset that [`Admin::list_offsets`] looks up in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The first offset of the partition.
    Earliest,
    /// The offset that the next record will get.
    Latest,
    /// The offset of the record with the highest timestamp (KIP-734).
    MaxTimestamp,
    /// The offset of the first record with this timestamp or a later one.
    At(Timestamp),
}

impl OffsetSpec {
    fn timestamp(self) -> i64 {
        match self {
            OffsetSpec::Earliest => -2,
            OffsetSpec::Latest => -1,
            OffsetSpec::MaxTimestamp => -3,
            OffsetSpec::At(timestamp) => timestamp.0,
        }
    }
}

/// The result of looking up an offset by a timestamp, or at an end of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetFound {
    /// The offset that was looked up; `None` if no record matches the timestamp.
    pub offset: Option<Offset>,
    /// The timestamp of the record at the offset; [`Timestamp::NONE`] unless the lookup was by time.
    pub timestamp: Timestamp,
    /// The leader epoch of the record at the offset.
    pub leader_epoch: LeaderEpoch,
}

impl Admin {
    /// Looks up one offset for each entry of `wanted`. A partition may occur more than once. Waits for partitions whose
    /// leader moves or is being elected, but not for a topic that is known to have an unfinished restore.
    ///
    /// # Errors
    /// A broker did not respond, or a topic or partition does not exist.
    pub async fn list_offsets(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
    ) -> Result<Outcomes<TopicPartition, OffsetFound>, RequestError> {
        self.list_offsets_as(wanted, Isolation::ReadUncommitted).await
    }

    /// Looks up offsets as a consumer with this isolation level sees them: with [`Isolation::ReadCommitted`], a
    /// partition ends before its first open transaction.
    ///
    /// # Errors
    /// A broker did not respond, or a topic or partition does not exist.
    pub async fn list_offsets_as(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
        isolation: Isolation,
    ) -> Result<Outcomes<TopicPartition, OffsetFound>, RequestError> {
        self.look_up_offsets(wanted, isolation).await
    }

    /// Looks up one kind of offset in `partitions` with a single request to their `leader`, and repeats nothing. Each
    /// partition has a result of its own, and may be named only once.
    ///
    /// # Errors
    /// The broker did not respond.
    pub async fn list_offsets_of_leader(
        &self,
        leader: BrokerId,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
    ) -> Result<BTreeMap<TopicPartition, Result<OffsetFound, Refusal>>, RequestError> {
        let wanted: Vec<_> = partitions.iter().map(|partition| (partition.clone(), spec)).collect();
        let asked: Vec<_> = wanted.iter().collect();
        Ok(self.ask_leader(leader, &asked, Isolation::ReadUncommitted).await?)
    }

    fn look_up_offsets<'a>(
        &'a self,
        wanted: &'a [(TopicPartition, OffsetSpec)],
        isolation: Isolation,
    ) -> BoxedFuture<'a, Result<Outcomes<TopicPartition, OffsetFound>, RequestError>> {
        Box::pin(async move {
            let (began, mut has_read_configs) = (Instant::now(), false);
            let deadline = began + self.client.config().request_timeout;
            let mut found: Vec<Option<Result<OffsetFound, Refusal>>> = wanted.iter().map(|_| None).collect();
            loop {
                let missing: Vec<usize> = (0..wanted.len()).filter(|&index| found[index].is_none()).collect();
                let (requests, mut calls) = (self.by_leader(wanted, &missing).await?, Vec::new());
                for (&(leader, _), indices) in &requests {
                    let asked: Vec<_> = indices.iter().map(|&index| &wanted[index]).collect();
                    calls.push(async move { self.ask_leader(leader, &asked, isolation).await });
                }
                for (indices, response) in requests.values().zip(join_all(calls).await) {
                    match response {
                        Ok(mut outcomes) => {
                            indices.iter().for_each(|&index| found[index] = outcomes.remove(&wanted[index].0));
                        }
                        Err(error) if error.is_retriable() && Instant::now() < deadline => {}
                        Err(error) => return Err(error.into()),
                    }
                }
                if !has_read_configs && began.elapsed() >= RESTORE_CHECK_AFTER {
                    has_read_configs = self.explain_unfinished_restores(wanted, &mut found).await;
                }
                let in_time = Instant::now() < deadline;
                let is_temporary = |refusal: &Refusal| refusal.code.is_retriable() && !is_unfinished_restore(refusal);
                let passes =
                    |outcome: &Result<OffsetFound, Refusal>| in_time && outcome.as_ref().is_err_and(is_temporary);
                // Temporary errors are removed, so that the next round repeats their lookups.
                found.iter_mut().for_each(|outcome| *outcome = outcome.take().filter(|outcome| !passes(outcome)));
                if found.iter().all(Option::is_some) || !in_time {
                    let outcome = |((partition, _), found): (&(TopicPartition, _), Option<_>)| {
                        (partition.clone(), found.unwrap_or_else(|| Err(no_leader(partition))))
                    };
                    return Ok(wanted.iter().zip(found).map(outcome).collect());
                }
                // The cached leaders may be the cause, so the next round requests them again.
                wanted.iter().for_each(|(partition, _)| self.client.forget_topic(&partition.topic));
                self.client.back_off().await;
            }
        })
    }

    /// Divides the lookups that have no result yet, the entries of `wanted` at the indices `missing`, into requests to
    /// the leaders of their partitions. A request names a partition only once, so further lookups in the same partition
    /// go into further requests.
    async fn by_leader(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
        missing: &[usize],
    ) -> Result<BTreeMap<(BrokerId, usize), Vec<usize>>, RequestError> {
        let repeats = repeats(wanted, missing);
        let mut by_leader: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (&index, repeat) in missing.iter().zip(repeats) {
            let named = &wanted[index].0;
            let topic = self.client.topic_with(&named.topic, &[named.partition]).await?;
            let partition = topic.partition(named.partition).ok_or_else(|| no_such_partition(named))?;
            if partition.leader != BrokerId::NONE {
                by_leader.entry((partition.leader, repeat)).or_default().push(index);
            }
        }
        Ok(by_leader)
    }

    pub(crate) async fn ask_leader(
        &self,
        leader: BrokerId,
        wanted: &[&(TopicPartition, OffsetSpec)],
        isolation: Isolation,
    ) -> Result<BTreeMap<TopicPartition, Result<OffsetFound, Refusal>>, CallError> {
        let topics = wanted.chunk_by(|a, b| a.0.topic == b.0.topic).map(|wanted| ListOffsetsTopic {
            name: &wanted[0].0.topic,
            partitions: wanted.iter().map(|wanted| looked_up(wanted)).collect(),
        });
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: isolation.code(),
            topics: topics.collect(),
            timeout_ms: self.timeout_ms(),
        };
        let frame = self.client.broker_connection(leader).await?.call(&request).await?;
        let response = frame.read::<ListOffsetsResponse<'_>>()?;
        let of_topic = response.topics.iter().flat_map(|topic| {
            let found = |partition| offset_found(topic.name, &partition);
            topic.partitions.iter().map(found).collect::<Vec<_>>()
        });
        Ok(of_topic.collect())
    }

    /// Adds the reason to each refusal in `found` that an unfinished restore has caused. `found` has the results of the
    /// lookups in `wanted`. Returns whether a refusal could have that cause, so that configs were requested.
    ///
    /// Leaders refuse the latest offset of such a topic with OFFSET_NOT_AVAILABLE, as they do for a moment after an
    /// election. ListOffsets has no error message, so only the configs of the topic tell the two causes apart.
    async fn explain_unfinished_restores(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
        found: &mut [Option<Result<OffsetFound, Refusal>>],
    ) -> bool {
        let mut refused = Vec::new();
        for ((partition, _), outcome) in wanted.iter().zip(found) {
            if let Some(Err(refusal)) = outcome
                && refusal.code == ErrorCode::OFFSET_NOT_AVAILABLE
            {
                refused.push((partition.topic.as_str(), refusal));
            }
        }
        let topics: BTreeSet<&str> = refused.iter().map(|(topic, _)| *topic).collect();
        if topics.is_empty() {
            return false;
        }
        let unfinished = self.unfinished_restores(&Vec::from_iter(topics)).await;
        for (topic, refusal) in refused {
            if unfinished.iter().any(|name| name == topic) {
                refusal.message = Some(UNFINISHED_RESTORE_REASON.to_owned());
            }
        }
        true
    }
}

/// Returns whether [`Admin::explain_unfinished_restores`] has found an unfinished restore to be the cause of `refusal`.
fn is_unfinished_restore(refusal: &Refusal) -> bool {
    refusal.message.as_deref() == Some(UNFINISHED_RESTORE_REASON)
}

/// Returns for each of `indices` how many earlier ones name the same partition in `wanted`. Lookups with equal numbers
/// fit into one request.
fn repeats(wanted: &[(TopicPartition, OffsetSpec)], indices: &[usize]) -> Vec<usize> {
    let mut named: BTreeMap<&TopicPartition, usize> = BTreeMap::new();
    let repeat = |&index: &usize| {
        let count = named.entry(&wanted[index].0).or_default();
        *count += 1;
        *count - 1
    };
    indices.iter().map(repeat).collect()
}

fn looked_up(wanted: &(TopicPartition, OffsetSpec)) -> ListOffsetsPartition {
    ListOffsetsPartition {
        partition_index: wanted.0.partition.0,
        timestamp: wanted.1.timestamp(),
        ..ListOffsetsPartition::default()
    }
}

fn offset_found(topic: &str, found: &ListOffsetsPartitionResponse) -> (TopicPartition, Result<OffsetFound, Refusal>) {
    let partition = TopicPartition { topic: topic.to_owned(), partition: PartitionIndex(found.partition_index) };
    let checked = Refusal::check(found.error_code, || partition.to_string());
    let found = checked.map(|()| OffsetFound {
        offset: (found.offset >= 0).then_some(Offset(found.offset)),
        timestamp: Timestamp(found.timestamp),
        leader_epoch: LeaderEpoch(found.leader_epoch),
    });
    (partition, found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_partition_goes_into_another_request() {
        let named = |partition| TopicPartition { topic: "t".to_owned(), partition: PartitionIndex(partition) };
        let wanted = [(0, OffsetSpec::Earliest), (1, OffsetSpec::Latest), (0, OffsetSpec::Latest)]
            .map(|(partition, spec)| (named(partition), spec));
        assert_eq!(repeats(&wanted, &[0, 1, 2]), [0, 0, 1]);
        assert_eq!(repeats(&wanted, &[1, 2]), [0, 0], "the first is known already");
    }
}

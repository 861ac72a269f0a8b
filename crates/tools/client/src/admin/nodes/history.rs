//! The last hour of a node, and of the lag of groups, which only Ottla's nodes keep.

use std::time::Duration;

use record::{BrokerId, Offset, PartitionIndex, Timestamp};
use wire::Array;
use wire::messages::describe_history::{self, DescribeHistoryRequest, DescribeHistoryResponse, GroupLagHistory};

use crate::{Address, Admin, Outcomes, Refusal, RequestError, TopicPartition};

/// The lag of a group over time, the oldest first. `None` stands for a time at which the lag was unknown.
type LagPoints = Vec<(Timestamp, Option<i64>)>;

/// The last hour of one node. It begins at the node's start, if that is later.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeHistory {
    /// The length of a step.
    pub step: Duration,
    /// The steps in which the node has measured, the oldest first.
    pub steps: Vec<HistoryStep>,
    /// The lag of each requested group, as [`Admin::lag_history`] returns it.
    pub groups: Outcomes<String, LagPoints>,
}

/// The figures of a node in one step of time. Replication doesn't count.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HistoryStep {
    /// The beginning of the step. The steps of all nodes begin at the same times of their clocks.
    pub start: Timestamp,
    /// The time that the counts cover. It may differ from the length of a step, for example after the node's start.
    pub measured: Duration,
    /// The number of records that producers have sent.
    pub records_in: u64,
    /// The bytes of the batches that producers have sent.
    pub bytes_in: u64,
    /// The bytes of the batches that consumers have got.
    pub bytes_out: u64,
    /// The times from the arrival of Produce requests to their responses.
    pub produces: Latencies,
    /// The times from the arrival of OffsetCommit requests to their responses.
    pub commits: Latencies,
    /// The records that the groups of the node had not committed; `None` if the node measures no lag.
    pub lag: Option<u64>,
    /// `true` if `lag` lacks groups or topics whose lag was unknown.
    pub is_lag_partial: bool,
}

/// The latencies of requests, counted in buckets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Latencies {
    /// The lower and the upper bound of each bucket that isn't empty, in microseconds, and its number of requests.
    /// Sorted by the bounds.
    buckets: Vec<(u64, u64, u64)>,
}

/// A committed offset that has not moved although records follow it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Standstill {
    /// The partition of the offset.
    pub partition: TopicPartition,
    /// The committed offset at the coordinator's latest measurement, which may be a minute old.
    pub offset: Offset,
    /// The time since the coordinator has first seen the offset with lag.
    pub duration: Duration,
}

/// A group that has not moved on in some of its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StandingGroup {
    /// The id of the group.
    pub group: String,
    /// The offset with the largest lag among those that have not moved.
    pub standstill: Standstill,
    /// The number of offsets from that one to the end of its partition.
    pub lag: i64,
}

/// The traffic of clients with one topic per second, in about the last minute.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct TopicThroughput {
    /// The records that producers have sent.
    pub records_in: f64,
    /// The bytes of the batches that producers have sent.
    pub bytes_in: f64,
    /// The bytes of the batches that consumers have got.
    pub bytes_out: f64,
}

impl Admin {
    /// Returns the last hour of `node`, with the lag of at most 100 `groups` that the node coordinates. Needs Describe
    /// on the cluster.
    ///
    /// # Errors
    /// The node refused, with UNSUPPORTED_VERSION if it keeps no history, or did not respond.
    pub async fn describe_history(&self, node: BrokerId, groups: &[&str]) -> Result<NodeHistory, RequestError> {
        if self.client.address_of(node).is_err() {
            self.describe_cluster().await?;
        }
        let request = DescribeHistoryRequest { include_node: true, groups: groups.into(), ..Default::default() };
        self.history_at(&self.client.address_of(node)?, &request, &format!("the history of node {node}")).await
    }

    /// Returns the lag of a group in each minute of the last hour, the oldest first, with `None` where it was unknown.
    /// The list begins when the present coordinator first saw an offset of the group. Only topics count that the client
    /// may describe, and numbers above 16 million are rounded. Needs Describe on the group.
    ///
    /// # Errors
    /// The coordinator did not respond, or refused: with UNSUPPORTED_VERSION if it keeps no history, and with
    /// POLICY_VIOLATION if it leaves this group out.
    pub async fn lag_history(&self, group: &str) -> Result<Vec<(Timestamp, Option<i64>)>, RequestError> {
        let coordinator = self.find_coordinator(group).await?;
        let request = DescribeHistoryRequest { groups: vec![group].into(), ..Default::default() };
        let mut history = self.history_at(&coordinator.address, &request, "the history of lag").await?;
        Ok(history.groups.pop().map_or(Ok(Vec::new()), |(_, points)| points)?)
    }

    /// Returns the committed offsets of `group` that have lag, those first that have not moved for the longest time.
    ///
    /// # Errors
    /// The coordinator keeps no history, or did not respond.
    pub async fn standstills(&self, group: &str) -> Result<Vec<Standstill>, RequestError> {
        let coordinator = self.find_coordinator(group).await?;
        let request = DescribeHistoryRequest { groups: vec![group].into(), ..Default::default() };
        let frame = self.client.call_own(&coordinator.address, &request, "the history of lag").await?;
        let reported = frame.read::<DescribeHistoryResponse<'_>>()?.groups.iter().next().unwrap_or_default();
        let standstill = |one: describe_history::Standstill<'_>| {
            Standstill::from_wire(one.topic, one.partition_index, one.offset, one.duration_ms)
        };
        Ok(reported.standstills.iter().map(standstill).collect())
    }

    /// Returns the groups of `node` that have a committed offset with lag which has not moved for the time `standing`.
    /// Omits groups and topics that this client may not describe. The client must have listed or described a topic.
    ///
    /// # Errors
    /// The node keeps no history, or did not respond.
    pub async fn standing_groups(
        &self,
        node: BrokerId,
        standing: Duration,
    ) -> Result<Vec<StandingGroup>, RequestError> {
        let standing_for_ms = i64::try_from(standing.as_millis()).unwrap_or(i64::MAX).max(1);
        let request = DescribeHistoryRequest { standing_for_ms, ..Default::default() };
        let frame = self.client.call_own(&self.client.address_of(node)?, &request, "the history of lag").await?;
        let group = |one: describe_history::StandingGroup<'_>| StandingGroup {
            group: one.group_id.to_owned(),
            standstill: Standstill::from_wire(one.topic, one.partition_index, one.offset, one.duration_ms),
            lag: one.lag,
        };
        Ok(frame.read::<DescribeHistoryResponse<'_>>()?.standing_groups.iter().map(group).collect())
    }

    /// Returns the rates of each of `topics` at one node; `None` where the node has measured nothing yet, or doesn't
    /// let this client describe the topic. The client must have listed or described a topic.
    ///
    /// # Errors
    /// The node keeps no history, or did not respond.
    pub async fn topic_throughput(
        &self,
        node: BrokerId,
        topics: &[&str],
    ) -> Result<Vec<Option<TopicThroughput>>, RequestError> {
        let request = DescribeHistoryRequest { topics: topics.into(), ..Default::default() };
        let frame = self.client.call_own(&self.client.address_of(node)?, &request, "the rates of topics").await?;
        let rates = |one: describe_history::TopicTraffic| {
            let per_second = |count: i64| count as f64 * 1000.0 / one.measured_ms as f64;
            let [records_in, bytes_in, bytes_out] = [one.records_in, one.bytes_in, one.bytes_out].map(per_second);
            (one.measured_ms > 0).then_some(TopicThroughput { records_in, bytes_in, bytes_out })
        };
        let mut reported: Vec<_> = frame.read::<DescribeHistoryResponse<'_>>()?.topics.iter().map(rates).collect();
        reported.resize(topics.len(), None);
        Ok(reported)
    }

    async fn history_at(
        &self,
        address: &Address,
        request: &DescribeHistoryRequest<'_>,
        subject: &str,
    ) -> Result<NodeHistory, RequestError> {
        let frame = self.client.call_own(address, request, subject).await?;
        let response = frame.read::<DescribeHistoryResponse<'_>>()?;
        Refusal::check(response.error_code, || subject.to_owned())?;
        let bounds_us: Vec<u64> = response.latency_bounds_us.iter().map(unsigned).collect();
        let groups = request.groups.iter().zip(&response.groups);
        Ok(NodeHistory {
            step: Duration::from_millis(unsigned(response.step_ms.into())),
            steps: response.steps.iter().map(|step| HistoryStep::from_wire(&step, &bounds_us)).collect(),
            groups: groups.map(|(group, reported)| (group.to_owned(), lag_points(group, &reported))).collect(),
        })
    }
}

impl Standstill {
    fn from_wire(topic: &str, partition: i32, offset: i64, duration_ms: i64) -> Standstill {
        let partition = TopicPartition { topic: topic.to_owned(), partition: PartitionIndex(partition) };
        Standstill { partition, offset: Offset(offset), duration: Duration::from_millis(unsigned(duration_ms)) }
    }
}

impl HistoryStep {
    fn from_wire(step: &describe_history::HistoryStep<'_>, bounds_us: &[u64]) -> HistoryStep {
        HistoryStep {
            start: Timestamp(step.timestamp),
            measured: Duration::from_millis(unsigned(step.measured_ms)),
            records_in: unsigned(step.records_in),
            bytes_in: unsigned(step.bytes_in),
            bytes_out: unsigned(step.bytes_out),
            produces: Latencies::from_wire(&step.produce_latencies, bounds_us),
            commits: Latencies::from_wire(&step.commit_latencies, bounds_us),
            lag: u64::try_from(step.lag).ok(),
            is_lag_partial: step.is_lag_partial,
        }
    }
}

impl Latencies {
    /// Adds the requests of `other`, such as those of another node.
    pub fn add(&mut self, other: &Latencies) {
        for &(low, high, count) in &other.buckets {
            match self.buckets.binary_search_by_key(&(low, high), |bucket| (bucket.0, bucket.1)) {
                Ok(at) => self.buckets[at].2 += count,
                Err(at) => self.buckets.insert(at, (low, high, count)),
            }
        }
    }

    /// Returns the latency that the share `quantile` of the requests didn't exceed, such as 0.99; `None` without
    /// requests. The result is an estimate that takes the requests of a bucket to be spread evenly, as Prometheus does.
    pub fn quantile(&self, quantile: f64) -> Option<Duration> {
        let mut rank = quantile.clamp(0.0, 1.0) * self.buckets.iter().map(|bucket| bucket.2).sum::<u64>() as f64;
        for &(low, high, count) in &self.buckets {
            if rank <= count as f64 {
                let within = high.saturating_sub(low) as f64 * rank / count as f64;
                return Some(Duration::from_micros(low.saturating_add(within.round() as u64)));
            }
            rank -= count as f64;
        }
        None
    }

    fn from_wire(counts: &Array<'_, i32>, bounds_us: &[u64]) -> Latencies {
        // The last bucket has no upper bound, so its requests count as lying at its lower one.
        let bound = |at: usize| bounds_us.get(at).or(bounds_us.last()).copied().unwrap_or(0);
        let bucket =
            |(at, count): (usize, i32)| (at.checked_sub(1).map_or(0, bound), bound(at), unsigned(count.into()));
        Latencies { buckets: counts.iter().enumerate().map(bucket).filter(|bucket| bucket.2 > 0).collect() }
    }
}

fn lag_points(group: &str, reported: &GroupLagHistory<'_>) -> Result<LagPoints, Refusal> {
    Refusal::check_with(reported.error_code, reported.error_message, || format!("group `{group}`"))?;
    Ok(reported
        .points
        .iter()
        .map(|point| (Timestamp(point.timestamp), Some(point.lag).filter(|lag| *lag >= 0)))
        .collect())
}

fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_of_several_nodes_come_from_the_sum_of_their_buckets() {
        let of = |counts: &[i32]| Latencies::from_wire(&counts.into(), &[100, 200, 1000]);
        let micros = |latencies: &Latencies, quantile| latencies.quantile(quantile).map(|time| time.as_micros());
        let mut sum = of(&[0, 0]);
        assert_eq!(micros(&sum, 0.5), None);
        sum.add(&of(&[0, 10, 2]));
        sum.add(&of(&[80, 7, 0, 1]));
        assert_eq!([0.4, 0.98, 1.0].map(|quantile| micros(&sum, quantile)), [50, 600, 1000].map(Some));
    }
}

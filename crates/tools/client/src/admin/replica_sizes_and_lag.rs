//! Sizes of replicas and disks, and the progress of followers.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use record::{BrokerId, PartitionIndex, Timestamp};
use tokio::time::timeout;
use wire::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, FollowerProgress,
};

use super::Admin;
use crate::{Refusal, RequestError, TopicPartition};

/// A replica of a partition, as its broker describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Replica {
    /// The size of the replica's log, in bytes.
    pub size_bytes: u64,
    /// The followers of the partition, if the broker leads it and reports them. Only Ottla's brokers do.
    pub followers: Vec<Follower>,
    /// The progress of the log cleaner, if the topic is compacted and the broker reports it. Only Ottla's brokers do.
    pub compaction: Option<LogCompaction>,
}

/// The progress of the log cleaner in a replica's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogCompaction {
    /// The number of bytes that could be compacted now and were not yet.
    pub dirty_bytes: u64,
    /// The time of the last compaction; `None` if there was none since the broker opened the log.
    pub compacted_at: Option<Timestamp>,
    /// `true` if the log can't be compacted, because a part of it is damaged.
    pub is_uncleanable: bool,
}

/// A follower of a partition, as the leader knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Follower {
    /// The broker that has the follower.
    pub broker: BrokerId,
    /// The number of records that the follower lacks; `None` if it has not fetched from this leader.
    pub lag: Option<u64>,
    /// The time since the follower last had all records of the leader; `None` if it never had them under this leader.
    pub behind: Option<Duration>,
}

/// The logs and the disks of one broker.
#[derive(Debug, Default)]
pub(super) struct BrokerLogs {
    pub(super) replicas: Vec<(TopicPartition, Replica)>,
    /// The working log directories whose sizes the broker reports.
    pub(super) dirs: Vec<LogDirSpace>,
}

/// The size and the free space of the volume on which a log directory lies.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogDirSpace {
    /// The path of the log directory on its broker.
    pub path: String,
    /// The size of the volume in bytes.
    pub total_bytes: u64,
    /// The free space of the volume in bytes.
    pub usable_bytes: u64,
    /// `true` if the log directory gets no new partitions (KIP-1066).
    pub is_cordoned: bool,
}

impl LogDirSpace {
    /// The free space in bytes below which a disk counts as full: the reserve of a log directory, and the space that it
    /// needs to accept appends again.
    pub const FULL_BELOW_BYTES: u64 = 32 << 20;

    /// Returns whether the disk is full. Some network and FUSE filesystems report no size, and are never full.
    pub fn is_full(&self) -> bool {
        self.total_bytes > 0 && self.usable_bytes < Self::FULL_BELOW_BYTES
    }
}

impl Admin {
    /// Returns the replicas that each of `brokers` has of these partitions, or of all partitions with `None`. Brokers
    /// that don't respond, and replicas on failed disks, are left out.
    pub async fn describe_replicas(
        &self,
        brokers: &[BrokerId],
        partitions: Option<&[TopicPartition]>,
    ) -> BTreeMap<(TopicPartition, BrokerId), Replica> {
        self.describe_replicas_within(brokers, partitions, Duration::MAX).await
    }

    /// Returns the replicas like [`Admin::describe_replicas`], without the brokers that take longer than `time_limit`.
    /// All are asked at once, so one that hangs hides nothing of the others.
    pub async fn describe_replicas_within(
        &self,
        brokers: &[BrokerId],
        partitions: Option<&[TopicPartition]>,
        time_limit: Duration,
    ) -> BTreeMap<(TopicPartition, BrokerId), Replica> {
        let asked = brokers.iter().map(|broker| timeout(time_limit, self.replicas_of_broker(*broker, partitions)));
        let mut described = BTreeMap::new();
        for (answer, &broker) in join_all(asked).await.into_iter().zip(brokers) {
            if let Ok(Ok(replicas)) = answer {
                described.extend(replicas.into_iter().map(|(partition, replica)| ((partition, broker), replica)));
            }
        }
        described
    }

    /// Returns the replicas that `broker` has of these partitions, or of all partitions with `None`. Replicas on failed
    /// disks are left out.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn replicas_of_broker(
        &self,
        broker: BrokerId,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Vec<(TopicPartition, Replica)>, RequestError> {
        Ok(self.logs_of_broker(broker, partitions).await?.replicas)
    }

    /// Returns the free space of each working log directory of `broker`. Brokers older than KIP-827 report none.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn describe_log_dirs(&self, broker: BrokerId) -> Result<Vec<LogDirSpace>, RequestError> {
        Ok(self.logs_of_broker(broker, Some(&[])).await?.dirs)
    }

    /// Returns the replicas that `broker` has of these partitions, or of all partitions with `None`, and its disks.
    pub(super) async fn logs_of_broker(
        &self,
        broker: BrokerId,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<BrokerLogs, RequestError> {
        let topics = partitions.map(|partitions| {
            let mut by_topic: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
            for partition in partitions {
                by_topic.entry(&partition.topic).or_default().push(partition.partition.0);
            }
            let topics = by_topic.into_iter();
            topics.map(|(topic, all)| DescribableLogDirTopic { topic, partitions: all.into() }).collect()
        });
        let request = DescribeLogDirsRequest {
            topics,
            include_followers: true,
            include_compaction: true,
            ..DescribeLogDirsRequest::default()
        };
        let frame = self.client.broker_connection(broker).await?.call(&request).await?;
        let response = frame.read::<DescribeLogDirsResponse<'_>>()?;
        Refusal::check(response.error_code, || format!("the logs of broker {broker}"))?;
        let dirs = response.results.iter().filter(|dir| dir.error_code.is_none()).filter_map(|dir| {
            let (total_bytes, usable_bytes) = (dir.total_bytes.try_into().ok()?, dir.usable_bytes.try_into().ok()?);
            Some(LogDirSpace { path: dir.log_dir.to_owned(), total_bytes, usable_bytes, is_cordoned: dir.is_cordoned })
        });
        let mut replicas = Vec::new();
        for topic in response.results.iter().flat_map(|dir| dir.topics.to_vec()) {
            for found in topic.partitions.iter().filter(|found| !found.is_future_key) {
                let partition = PartitionIndex(found.partition_index);
                replicas.push((TopicPartition { topic: topic.name.to_owned(), partition }, Replica::from_wire(&found)));
            }
        }
        Ok(BrokerLogs { replicas, dirs: dirs.collect() })
    }
}

impl Replica {
    fn from_wire(found: &DescribeLogDirsPartition<'_>) -> Replica {
        let follower = |follower: FollowerProgress| Follower {
            broker: BrokerId(follower.broker_id),
            lag: u64::try_from(follower.lag).ok(),
            behind: u64::try_from(follower.behind_ms).ok().map(Duration::from_millis),
        };
        let reported = &found.compaction;
        let compaction = u64::try_from(reported.dirty_bytes).ok().map(|dirty_bytes| LogCompaction {
            dirty_bytes,
            compacted_at: Some(Timestamp(reported.compacted_at_ms)).filter(|at| *at > Timestamp::NONE),
            is_uncleanable: reported.is_uncleanable,
        });
        Replica {
            compaction,
            size_bytes: u64::try_from(found.partition_size).unwrap_or(0),
            followers: found.followers.iter().map(follower).collect(),
        }
    }
}

//! Holds the settings of replication: how this broker copies the partitions that other brokers lead, when its own
//! followers count as in sync, and which replicas are copied at a limited rate.

#[cfg(test)]
mod tests;

use std::time::Duration;

use record::{BrokerId, PartitionIndex};

use crate::error::InvalidConfigValue;

/// The name of the configuration key for the rate at which leaders on a broker send to throttled replicas.
pub(crate) const LEADER_RATE: &str = "leader.replication.throttled.rate";
/// The name of the configuration key for the rate at which throttled replicas on a broker fetch.
pub(crate) const FOLLOWER_RATE: &str = "follower.replication.throttled.rate";
/// The name of the configuration key for the rate at which a broker copies the replicas that reassignments add to it.
pub(crate) const REASSIGNMENT_RATE: &str = "ottla.reassignment.bytes.per.second";

/// The settings of replication between brokers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicationConfig {
    /// The number of threads per log directory that copy partitions from other brokers (`num.replica.fetchers`).
    pub threads: usize,
    /// The number of bytes of one partition that a follower fetches at a time (`replica.fetch.max.bytes`).
    pub partition_max_bytes: u32,
    /// The number of bytes of records that a follower fetches from one leader at a time
    /// (`replica.fetch.response.max.bytes`).
    pub response_max_bytes: u32,
    /// The number of bytes of records for which a follower's fetch waits (`replica.fetch.min.bytes`).
    pub min_bytes: u32,
    /// The longest time that a follower's fetch waits for records (`replica.fetch.wait.max.ms`). At most half of
    /// [`ReplicationConfig::max_lag`] and less than [`ReplicationConfig::response_timeout`].
    pub max_wait: Duration,
    /// The longest pause between a failed fetch of a follower and the next one (`replica.fetch.backoff.ms`).
    pub backoff: Duration,
    /// The longest time that a follower waits for the response of its leader (`replica.socket.timeout.ms`).
    pub response_timeout: Duration,
    /// The time after which a follower that hasn't caught up with its leader is no longer in sync
    /// (`replica.lag.time.max.ms`).
    pub max_lag: Duration,
    /// `true` unless `replica.lag.time.max.ms` is set: a follower that copies nothing at all then leaves earlier.
    pub drops_stuck_followers: bool,
    /// `true` if consumers should read from a replica in their own rack (`replica.selector.class`, KIP-392).
    pub reads_from_closest: bool,
    /// `true` if the active controller moves leaderships back to the preferred replicas
    /// (`auto.leader.rebalance.enable`).
    pub balances_leaders: bool,
    /// The time between two searches for partitions whose leader isn't the preferred replica
    /// (`leader.imbalance.check.interval.seconds`).
    pub balance_interval: Duration,
    /// `true` unless `leader.imbalance.check.interval.seconds` is set: a broker that was away then needn't wait for the
    /// next search.
    pub returns_leaders: bool,
    /// The limits on the copying of throttled replicas.
    pub rates: ThrottledRates,
}

/// The largest numbers of bytes per second that this broker copies for throttled replicas; `i64::MAX` for no limit.
/// Kafka's tools set `leader` and `follower` for the time of a reassignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ThrottledRates {
    /// The limit on the bytes that leaders on this broker send (`leader.replication.throttled.rate`).
    pub leader: u64,
    /// The limit on the bytes that followers on this broker fetch (`follower.replication.throttled.rate`).
    pub follower: u64,
    /// The limit on the bytes that this broker fetches for other replicas that are being added to it
    /// (`ottla.reassignment.bytes.per.second`); 0 for no limit.
    pub reassignment: u64,
}

/// The replicas of one topic that are copied at a limited rate.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum ThrottledReplicas {
    /// No replica of the topic is throttled.
    #[default]
    None,
    /// All replicas of the topic are throttled.
    All,
    /// The listed replicas are throttled, each given by its partition and its broker.
    Listed(Vec<(PartitionIndex, BrokerId)>),
}

impl Default for ReplicationConfig {
    /// Returns Kafka's defaults.
    fn default() -> ReplicationConfig {
        ReplicationConfig {
            threads: 1,
            partition_max_bytes: 1 << 20,
            response_max_bytes: 10 << 20,
            min_bytes: 1,
            max_wait: Duration::from_millis(500),
            backoff: Duration::from_secs(1),
            response_timeout: Duration::from_secs(30),
            max_lag: Duration::from_secs(30),
            drops_stuck_followers: true,
            reads_from_closest: true,
            balances_leaders: true,
            balance_interval: Duration::from_secs(300),
            returns_leaders: true,
            rates: ThrottledRates::default(),
        }
    }
}

impl Default for ThrottledRates {
    fn default() -> ThrottledRates {
        let no_limit = i64::MAX.unsigned_abs();
        ThrottledRates { leader: no_limit, follower: no_limit, reassignment: 32 << 20 }
    }
}

impl ReplicationConfig {
    /// Shortens the wait of a follower's fetch if it is too long for the other settings: followers that have all
    /// records would lose their connection, or count as out of sync. Returns a warning for the operator then.
    pub(crate) fn limit_wait(&mut self) -> Option<String> {
        let longest = (self.max_lag / 2).min(self.response_timeout / 2).max(Duration::from_millis(1));
        let wanted = self.max_wait;
        self.max_wait = wanted.min(longest);
        (wanted > longest).then(|| {
            format!(
                "replica.fetch.wait.max.ms={} is more than half of replica.lag.time.max.ms or replica.socket.timeout.ms: {} ms are \
                 used",
                wanted.as_millis(),
                longest.as_millis()
            )
        })
    }
}

impl ThrottledReplicas {
    /// Returns whether the replica of `partition` on `broker` is throttled.
    pub fn contains(&self, partition: PartitionIndex, broker: BrokerId) -> bool {
        match self {
            ThrottledReplicas::None => false,
            ThrottledReplicas::All => true,
            ThrottledReplicas::Listed(replicas) => replicas.contains(&(partition, broker)),
        }
    }

    /// Parses a valid list of replicas: `*` for all, or `partition:broker` entries.
    pub(crate) fn parse(value: &str) -> Result<ThrottledReplicas, InvalidConfigValue> {
        let replica = |entry: &str| {
            let (partition, broker) = entry.split_once(':')?;
            Some((PartitionIndex(partition.trim().parse().ok()?), BrokerId(broker.trim().parse().ok()?)))
        };
        let entries = value.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        match value.trim() {
            "" => Ok(ThrottledReplicas::None),
            "*" => Ok(ThrottledReplicas::All),
            _ => {
                let listed: Option<Vec<_>> = entries.map(replica).collect();
                listed
                    .map(ThrottledReplicas::Listed)
                    .ok_or_else(|| InvalidConfigValue::new("Expected partition:broker entries"))
            }
        }
    }
}

/// Parses the name of the Java class that chooses the replica from which a consumer reads. Returns `true` for the one
/// that prefers the consumer's rack. With an empty name, consumers read from the leader.
pub(crate) fn selector(class: &str) -> Result<bool, InvalidConfigValue> {
    match class.trim() {
        "" => Ok(false),
        "org.apache.kafka.common.replica.RackAwareReplicaSelector" => Ok(true),
        _ => Err(InvalidConfigValue::new(
            "Ottla loads no Java classes. It has org.apache.kafka.common.replica.RackAwareReplicaSelector, and with an \
             empty value all consumers read from the leader",
        )),
    }
}

/// Parses a number of milliseconds. Returns at least one millisecond: a shorter wait, which Kafka accepts, would make a
/// follower fetch without a pause.
pub(crate) fn wait(value: &str) -> Result<Duration, InvalidConfigValue> {
    let millis: i64 = crate::definition::value_parsers::number(value)?;
    Ok(Duration::from_millis(millis.max(1).unsigned_abs()))
}

/// Parses a number of bytes. A negative one, which Kafka accepts, means 0.
pub(crate) fn bytes(value: &str) -> Result<u32, InvalidConfigValue> {
    let bytes: i64 = crate::definition::value_parsers::number(value)?;
    Ok(u32::try_from(bytes.max(0)).unwrap_or(u32::MAX))
}

/// Parses a number of seconds, at least one.
pub(crate) fn seconds(value: &str) -> Result<Duration, InvalidConfigValue> {
    let seconds: i64 = crate::definition::value_parsers::number(value)?;
    Ok(Duration::from_secs(seconds.max(1).unsigned_abs()))
}

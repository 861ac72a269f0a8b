//! Lists the configuration keys of replication and leadership between brokers.

use crate::definition::key::{ConfigKey, ConfigUpdateMode, flag, int, long, text};
use crate::definition::unsupported_reasons::{NO_CALLS, OTHER_CHECKPOINTS, SYSTEM_BUFFERS, UNCLEAN_AT_ONCE};
use crate::definition::value_parsers::{boolean, millis, number, put};
use crate::settings::Config;
use crate::settings::replication::{bytes, seconds, selector, wait};

/// All configuration keys of replication and leadership between brokers, with Kafka's defaults.
pub const KEYS: &[ConfigKey<Config>] = &[
    flag("auto.leader.rebalance.enable")
        .default("true")
        .obeyed(|c: &mut Config, v| put(&mut c.replication.balances_leaders, boolean(v)))
        .doc("Moves leadership back to the preferred replicas."),
    long("leader.imbalance.check.interval.seconds")
        .default("300")
        .at_least(1)
        .obeyed(|c: &mut Config, v| {
            c.replication.returns_leaders = false;
            put(&mut c.replication.balance_interval, seconds(v))
        })
        .doc("The time between two elections of preferred replicas. Unless set, a restart brings one, too."),
    flag("controlled.shutdown.enable")
        .default("true")
        .obeyed(|c: &mut Config, v| put(&mut c.cluster.has_controlled_shutdown, boolean(v)))
        .doc("Lets a broker hand over its leaderships in a graceful shutdown."),
    int("controller.socket.timeout.ms")
        .default("30000")
        .no_effect(NO_CALLS)
        .doc("The longest time that the controller waits for a broker's response."),
    int("num.replica.fetchers")
        .default("1")
        .at_least(1)
        .scope(ConfigUpdateMode::ClusterWide)
        .obeyed(|c: &mut Config, v| put(&mut c.replication.threads, number(v)))
        .doc("The number of threads per log directory that fetch from other brokers, each with its own connections."),
    int("replica.fetch.backoff.ms")
        .default("1000")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.replication.backoff, wait(v)))
        .doc("The longest pause between a failed fetch of a replica and the next one. The first pauses are shorter."),
    int("replica.fetch.max.bytes")
        .default("1048576")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.replication.partition_max_bytes, number(v)))
        .doc("The number of bytes of one partition that a replica fetches at a time."),
    int("replica.fetch.min.bytes")
        .default("1")
        .obeyed(|c: &mut Config, v| put(&mut c.replication.min_bytes, bytes(v)))
        .doc("The number of bytes for which a replica's fetch waits."),
    int("replica.fetch.response.max.bytes")
        .default("10485760")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.replication.response_max_bytes, number(v)))
        .doc("The size of the largest response to a replica's fetch."),
    int("replica.fetch.wait.max.ms")
        .default("500")
        .obeyed(|c: &mut Config, v| put(&mut c.replication.max_wait, wait(v)))
        .doc("The longest time that a replica's fetch waits for records."),
    long("replica.high.watermark.checkpoint.interval.ms")
        .default("5000")
        .no_effect(OTHER_CHECKPOINTS)
        .doc("The time between two writes of the high watermarks."),
    long("replica.lag.time.max.ms")
        .default("30000")
        .obeyed(|c: &mut Config, v| {
            c.replication.drops_stuck_followers = false;
            put(&mut c.replication.max_lag, wait(v))
        })
        .doc("The time after which a lagging replica leaves the ISR. Unless set, a stuck one leaves after 7 s."),
    text("replica.selector.class")
        .obeyed(|c: &mut Config, v| put(&mut c.replication.reads_from_closest, selector(v)))
        .doc(
            "The way to choose the replica from which a consumer reads. Unless set, a consumer with `client.rack` reads \
             in that rack. If empty, all read from the leader.",
        ),
    int("replica.socket.receive.buffer.bytes")
        .default("65536")
        .no_effect(SYSTEM_BUFFERS)
        .doc("The size of the receive buffer of a replica's connection."),
    int("replica.socket.timeout.ms")
        .default("30000")
        .obeyed(|c: &mut Config, v| put(&mut c.replication.response_timeout, wait(v)))
        .doc("The longest time that a replica waits for its leader's response."),
    long("unclean.leader.election.interval.ms")
        .default("300000")
        .at_least(1)
        .internal()
        .no_effect(UNCLEAN_AT_ONCE)
        .doc("The time between two searches for partitions that need an unclean leader election."),
    int("add.partitions.to.txn.retry.backoff.ms")
        .default("20")
        .at_least(1)
        .obeyed(|c: &mut Config, v| put(&mut c.transactions.retry_backoff, millis(v)))
        .doc("The time after which the broker retries to add a partition to a transaction."),
    int("add.partitions.to.txn.retry.backoff.max.ms")
        .default("100")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.transactions.retry_max, millis(v)))
        .doc("The longest time for which the broker retries to add a partition to a transaction."),
];

//! Lists the configuration keys of the metadata quorum, and of brokers that register with it.

use crate::definition::key::{ConfigKey, flag, int, list, long};
use crate::definition::unsupported_reasons::{
    AUTO_JOIN, NO_QUORUM_LINGER, NO_TIMING_LOGS, ONE_ELECTION_TIMEOUT, OWN_METADATA, PART_SIZES,
};
use crate::definition::value_parsers::{number, put};
use crate::settings::Config;
use crate::settings::cluster::{addresses, period, voters};

/// All configuration keys of the metadata quorum, with Kafka's defaults.
pub const KEYS: &[ConfigKey<Config>] = &[
    int("broker.heartbeat.interval.ms")
        .default("2000")
        .obeyed(|c: &mut Config, v| put(&mut c.cluster.times.heartbeat_interval, period(v)))
        .doc("The time between two heartbeats of a broker. At most 500 ms, unless broker.session.timeout.ms is set."),
    int("broker.session.timeout.ms")
        .default("9000")
        .obeyed(|c: &mut Config, v| {
            c.cluster.times.suspects_silent = false;
            put(&mut c.cluster.times.session_timeout, period(v))
        })
        .doc("The time without a heartbeat after which a broker is fenced. Unless set, a silent one is replaced after 2 s."),
    int("initial.broker.registration.timeout.ms")
        .default("60000")
        .obeyed(|c: &mut Config, v| {
            c.cluster.times.awaits_controller = false;
            put(&mut c.cluster.times.registration_timeout, period(v))
        })
        .doc("The longest time for a broker's first registration. Unless set, time without a controller doesn't count."),
    long("controller.performance.always.log.threshold.ms")
        .default("2000")
        .at_least(0)
        .internal()
        .no_effect(NO_TIMING_LOGS)
        .doc("The duration from which on a controller event is logged."),
    long("controller.performance.sample.period.ms")
        .default("60000")
        .at_least(100)
        .internal()
        .no_effect(NO_TIMING_LOGS)
        .doc("The time between two log lines on the duration of controller events."),
    int("controller.quorum.append.linger.ms")
        .default("25")
        .at_least(0)
        .no_effect(NO_QUORUM_LINGER)
        .doc("The time for which the leader of the quorum collects records before it writes them."),
    flag("controller.quorum.auto.join.enable")
        .default("false")
        .no_effect(AUTO_JOIN)
        .doc("Lets a new controller join the quorum by itself."),
    list("controller.quorum.bootstrap.servers")
        .default("")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.naming.bootstrap, addresses(v)))
        .doc("The addresses at which a node looks for its cluster: HOST:PORT entries. --join replaces them."),
    int("controller.quorum.election.backoff.max.ms")
        .default("1000")
        .at_least(0)
        .no_effect(ONE_ELECTION_TIMEOUT)
        .doc("The longest time between a failed election and the next one."),
    int("controller.quorum.election.timeout.ms")
        .default("1000")
        .at_least(0)
        .no_effect(ONE_ELECTION_TIMEOUT)
        .doc("The longest time without a majority after which a candidate starts a new election."),
    int("controller.quorum.fetch.max.bytes")
        .default("1048576")
        .at_least(1)
        .no_effect(PART_SIZES)
        .doc("The size of the largest fetch from the metadata log."),
    int("controller.quorum.fetch.snapshot.max.bytes")
        .default("1048576")
        .at_least(1)
        .no_effect(PART_SIZES)
        .doc("The size of the largest fetch from a metadata snapshot."),
    int("controller.quorum.fetch.timeout.ms")
        .default("2000")
        .at_least(0)
        .no_effect(ONE_ELECTION_TIMEOUT)
        .doc("The time without a successful fetch from the leader after which a voter starts an election."),
    int("controller.quorum.request.timeout.ms")
        .default("2000")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.cluster.times.metadata_request_timeout, period(v)))
        .doc("The longest time that a voter waits for a response."),
    int("controller.quorum.retry.backoff.ms")
        .default("20")
        .at_least(0)
        .obeyed(|c: &mut Config, v| put(&mut c.cluster.times.metadata_retry_backoff, period(v)))
        .doc("The time between a failed request of a voter and its repetition."),
    list("controller.quorum.voters")
        .default("")
        .obeyed(|c: &mut Config, v| put(&mut c.unresolved.naming.voters, voters(v)))
        .doc("The nodes that bootstrap a cluster together: ID@HOST:PORT entries."),
    long("metadata.log.max.record.bytes.between.snapshots")
        .default("20971520")
        .own_default(|| "8388608".to_owned())
        .at_least(1)
        .obeyed(|c: &mut Config, v| put(&mut c.cluster.checkpoint_after_bytes, number(v)))
        .doc("The number of metadata bytes after which a new snapshot is written."),
    long("metadata.log.max.snapshot.interval.ms")
        .default("3600000")
        .at_least(0)
        .no_effect(OWN_METADATA)
        .doc("The time after which a new snapshot is written, if the metadata has changed."),
    int("metadata.log.segment.bytes")
        .default("1073741824")
        .at_least(8_388_608)
        .no_effect(OWN_METADATA)
        .doc("The largest size of a segment of the metadata log."),
    long("metadata.log.segment.ms")
        .default("604800000")
        .no_effect(OWN_METADATA)
        .doc("The age at which a segment of the metadata log rolls, even if it isn't full."),
    int("metadata.max.idle.interval.ms")
        .default("500")
        .at_least(0)
        .no_effect(OWN_METADATA)
        .doc("The time after which the leader writes an empty record to an idle metadata log."),
    long("metadata.max.retention.bytes")
        .default("104857600")
        .no_effect(OWN_METADATA)
        .doc("The size of the metadata log and its snapshots above which the oldest are deleted."),
    long("metadata.max.retention.ms")
        .default("604800000")
        .no_effect(OWN_METADATA)
        .doc("The time for which metadata segments and snapshots are kept."),
];

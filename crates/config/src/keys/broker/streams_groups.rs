//! Lists the configuration keys of streams groups (KIP-1071), which Ottla doesn't have yet.

use crate::definition::key::{ConfigKey, ConfigUpdateMode, int};
use crate::definition::unsupported_reasons::NO_STREAMS;
use crate::settings::Config;

/// All configuration keys of streams groups, with Kafka's defaults.
pub const KEYS: &[ConfigKey<Config>] = &[
    int("group.streams.assignment.interval.ms")
        .default("1000")
        .at_least(0)
        .scope(ConfigUpdateMode::ClusterWide)
        .no_effect(NO_STREAMS)
        .doc("The shortest time between two assignments of a streams group's tasks."),
    int("group.streams.max.assignment.interval.ms")
        .default("15000")
        .at_least(0)
        .no_effect(NO_STREAMS)
        .doc("The largest value that a group may set for streams.assignment.interval.ms."),
    int("group.streams.min.assignment.interval.ms")
        .default("0")
        .at_least(0)
        .no_effect(NO_STREAMS)
        .doc("The smallest value that a group may set for streams.assignment.interval.ms."),
    int("group.streams.heartbeat.interval.ms")
        .default("5000")
        .at_least(1)
        .no_effect(NO_STREAMS)
        .doc("The time between two heartbeats of a member of a streams group."),
    int("group.streams.max.heartbeat.interval.ms")
        .default("15000")
        .at_least(1)
        .no_effect(NO_STREAMS)
        .doc("The largest value that a group may set for streams.heartbeat.interval.ms."),
    int("group.streams.min.heartbeat.interval.ms")
        .default("5000")
        .at_least(1)
        .no_effect(NO_STREAMS)
        .doc("The smallest value that a group may set for streams.heartbeat.interval.ms."),
    int("group.streams.initial.rebalance.delay.ms")
        .default("3000")
        .at_least(0)
        .no_effect(NO_STREAMS)
        .doc("The time for which a new streams group waits for more members."),
    int("group.streams.session.timeout.ms")
        .default("45000")
        .at_least(1)
        .no_effect(NO_STREAMS)
        .doc("The time without a heartbeat after which a member is removed from a streams group."),
    int("group.streams.max.session.timeout.ms")
        .default("60000")
        .at_least(1)
        .no_effect(NO_STREAMS)
        .doc("The largest value that a group may set for streams.session.timeout.ms."),
    int("group.streams.min.session.timeout.ms")
        .default("45000")
        .at_least(1)
        .no_effect(NO_STREAMS)
        .doc("The smallest value that a group may set for streams.session.timeout.ms."),
    int("group.streams.max.size")
        .default("2147483647")
        .at_least(1)
        .no_effect(NO_STREAMS)
        .doc("The largest number of members of a streams group."),
    int("group.streams.num.standby.replicas")
        .default("0")
        .at_least(0)
        .no_effect(NO_STREAMS)
        .doc("The number of standby copies of each task."),
    int("group.streams.max.standby.replicas")
        .default("2")
        .at_least(0)
        .no_effect(NO_STREAMS)
        .doc("The largest value that a group may set for streams.num.standby.replicas."),
];

//! Lists the configuration keys for the creation and deletion of topics.

use crate::definition::key::{ConfigKey, class, flag, int, long};
use crate::definition::unsupported_reasons::{NO_POLICIES, REPORTED_BY_HEARTBEATS};
use crate::definition::value_parsers::{boolean, bounded, number, put};
use crate::settings::Config;

/// All configuration keys for the creation and deletion of topics, with Kafka's defaults.
pub const KEYS: &[ConfigKey<Config>] = &[
    flag("auto.create.topics.enable")
        .default("true")
        .obeyed(|c: &mut Config, v| put(&mut c.auto_create_topics, boolean(v)))
        .doc("Allows Metadata requests to create the topics that they name."),
    class("create.topic.policy.class.name")
        .only_default(NO_POLICIES)
        .doc("A Java class that accepts or refuses new topics."),
    class("alter.config.policy.class.name")
        .only_default(NO_POLICIES)
        .doc("A Java class that accepts or refuses changes of configs."),
    int("default.replication.factor")
        .default("1")
        .obeyed(|c: &mut Config, v| put(&mut c.default_replication_factor, bounded(v, 1, 32_767)))
        .doc(
            "The number of replicas of a topic that is created with -1. The cluster needs as many brokers. Without this \
             key, a topic gets as many replicas as there are brokers, and more as brokers join, up to three.",
        ),
    flag("delete.topic.enable")
        .default("true")
        .obeyed(|c: &mut Config, v| put(&mut c.delete_topics, boolean(v)))
        .doc("Allows clients to delete topics."),
    int("num.partitions")
        .default("1")
        .at_least(1)
        .obeyed(|c: &mut Config, v| put(&mut c.num_partitions, number(v)))
        .doc("The number of partitions of a topic that is created with -1."),
    long("log.dir.failure.timeout.ms")
        .default("30000")
        .at_least(1)
        .no_effect(REPORTED_BY_HEARTBEATS)
        .doc("The time after which a broker stops if it can't report a failed log directory to the controller."),
];

//! The names of the configs that nodes read or write in the metadata. The tables of crate `config` describe them.

pub const AUTO_MIN_IN_SYNC: &str = "ottla.auto.min.insync.replicas";
pub const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
pub const ROLLBACK_NOTICED_MS: &str = "ottla.metadata.rolled.back.ms";

/// The configs of the balancer. All names begin with `MODE`.
pub mod balance {
    pub const MODE: &str = "ottla.balance";
    pub const EXCLUDED_TOPICS: &str = "ottla.balance.exclude.topics";
    pub const MOVES_PER_NODE: &str = "ottla.balance.moves.per.node";
    pub const DISK_PERCENT: &str = "ottla.balance.disk.percent";
    pub const INTERVAL: &str = "ottla.balance.interval.ms";
    pub const JOIN_DELAY: &str = "ottla.balance.join.delay.ms";
    pub const RESTART_DELAY: &str = "ottla.balance.restart.delay.ms";
    pub const REST: &str = "ottla.balance.rest.ms";
    pub const STALL_TIMEOUT: &str = "ottla.balance.stall.timeout.ms";
    pub const REPLACE_AFTER: &str = "ottla.balance.replace.after.ms";
}

/// The topic configs that turn tiered storage on and off.
pub mod tiering {
    pub const ENABLE: &str = "remote.storage.enable";
    pub const DELETE_ON_DISABLE: &str = "remote.log.delete.on.disable";
    pub const DOWNLOAD: &str = "ottla.tier.download";
}

/// The beginning of the configs for all brokers that hold the rules for topics. The name of a rule follows.
pub const TOPIC_RULE: &str = "ottla.topic.rule.";

/// The topic config with which the leader refuses keys without the id of a registered schema.
pub const KEY_SCHEMA_VALIDATION: &str = "confluent.key.schema.validation";
/// The topic config with which the leader refuses values without the id of a registered schema.
pub const VALUE_SCHEMA_VALIDATION: &str = "confluent.value.schema.validation";
/// The strategy by which validation names subjects unless a topic has another.
pub const DEFAULT_SUBJECT_STRATEGY: &str = "io.confluent.kafka.serializers.subject.TopicNameStrategy";
/// The defaults of the configs for validation. DescribeConfigs leaves them out, because Apache Kafka has none.
pub const VALIDATION_DEFAULTS: [(&str, &str); 4] = [
    (KEY_SCHEMA_VALIDATION, "false"),
    (VALUE_SCHEMA_VALIDATION, "false"),
    ("confluent.key.subject.name.strategy", DEFAULT_SUBJECT_STRATEGY),
    ("confluent.value.subject.name.strategy", DEFAULT_SUBJECT_STRATEGY),
];

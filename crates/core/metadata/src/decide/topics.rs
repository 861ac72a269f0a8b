//! Decisions on which topics and partitions exist, and which brokers have their replicas.

pub(super) mod adopt_strays;
pub(super) mod copy_topic;
pub(super) mod create_partitions;
pub(super) mod create_topics;
pub(super) mod delete_topics;
pub(super) mod kept_topics;
pub(super) mod reassignment;
pub(super) mod remote_logs;
pub(super) mod replica_placement;
pub(super) mod replication_factor_increase;

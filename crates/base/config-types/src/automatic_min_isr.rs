//! The `min.insync.replicas=2` that the cluster gives a topic with three or more replicas (ADR 16).
//!
//! The metadata has it as a config of the topic, so that each broker enforces it, also one of Apache Kafka. But clients
//! see a default: tools that compare a topic with its definition remove each config that the definition lacks.

/// The key of the config.
pub const KEY: &str = "min.insync.replicas";

/// The value that clients see.
pub const VALUE: &str = "2";

/// The value in the metadata. Each broker reads it as 2. The leading zero tells it from a 2 that somebody has chosen,
/// and stays with the value through forks, undeletes, and the time under any other controller.
pub const STORED: &str = "02";

/// Returns whether a config in the metadata of a topic is the automatic one.
pub fn is_stored(key: &str, value: &str) -> bool {
    key == KEY && value == STORED
}

/// Returns the value of a config in the metadata of a topic as clients see it.
pub fn displayed<'v>(key: &str, value: &'v str) -> &'v str {
    if is_stored(key, value) { VALUE } else { value }
}

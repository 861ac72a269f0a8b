//! Chooses the configs that belong to the copy of a topic.

use std::collections::BTreeMap;

use client::links::MIRROR;
use client::{Config, ConfigOrigin};

/// The configs that decide when records are removed. A copy keeps their values where its cluster has other defaults.
const REMOVAL_CONFIGS: [&str; 5] =
    ["cleanup.policy", "delete.retention.ms", "min.compaction.lag.ms", "retention.bytes", "retention.ms"];
/// The configs of a reassignment, a download or a link that is under way. They don't fit another cluster.
const OF_ONE_CLUSTER: [&str; 4] =
    ["follower.replication.throttled.replicas", "leader.replication.throttled.replicas", "ottla.tier.download", MIRROR];

/// The configs that the copy of a topic needs.
#[derive(Default)]
pub struct CopiedConfigs {
    /// The configs that were set for the topic.
    pub configs: BTreeMap<String, String>,
    /// The cluster's values for the other configs that decide when records are removed.
    pub defaults: BTreeMap<String, String>,
}

impl CopiedConfigs {
    /// Chooses among all configs of a topic.
    pub fn of(described: Vec<Config>) -> CopiedConfigs {
        let mut copied = CopiedConfigs::default();
        for config in described {
            let (key, Some(value)) = (config.key, config.value) else { continue };
            match config.origin {
                ConfigOrigin::Topic if !OF_ONE_CLUSTER.contains(&key.as_str()) => copied.configs.insert(key, value),
                _ if REMOVAL_CONFIGS.contains(&key.as_str()) => copied.defaults.insert(key, value),
                _ => None,
            };
        }
        copied
    }
}
